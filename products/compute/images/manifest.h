/* manifest.h: the manifest of an image: its layers and its command (docs/formats/image.md).  It is the module
 * of a workload of kind 5.  Equal manifests have equal bytes. */
#ifndef DSDN_COMPUTE_IMAGES_MANIFEST_H
#define DSDN_COMPUTE_IMAGES_MANIFEST_H

#include "products/compute/images/layer.h"

#define DSDN_IMAGE_LAYERS_MAX   8u
#define DSDN_IMAGE_STRINGS_MAX  256u         /* in each list */
#define DSDN_IMAGE_MANIFEST_MAX (128u << 10) /* bytes */

enum dsdn_image_preference { DSDN_IMAGE_PREFERS_NONE, DSDN_IMAGE_PREFERS_EXACT, DSDN_IMAGE_PREFERS_FAST };

/* What a client requests unless its user says otherwise; 0: no preference.  Nodes ignore these. */
struct dsdn_image_defaults {
    uint8_t mode; /* enum dsdn_image_preference */
    uint8_t nodes;
    uint32_t memory_mb, processes, seconds;
};

/* It owns nothing, and may be copied.  Each list ends with NULL. */
struct dsdn_image_manifest {
    /* The command is the entrypoint, and then the arguments of the run or, if it has none, these. */
    const char *entrypoint[DSDN_IMAGE_STRINGS_MAX + 1];
    const char *arguments[DSDN_IMAGE_STRINGS_MAX + 1];
    const char *environment[DSDN_IMAGE_STRINGS_MAX + 1]; /* NAME=VALUE */
    const char *folder;                                  /* the working directory, absolute; NULL means "/" */
    struct dsdn_layer layers[DSDN_IMAGE_LAYERS_MAX];     /* the base first */
    uint32_t layer_cnt;
    uint8_t secret[32]; /* random in a private manifest, so that its hash reveals nothing; otherwise zero */
    struct dsdn_image_defaults defaults;
};

/* Appends a string, which is not copied, to one of the three lists.  Fails with TOO_LARGE. */
int dsdn_image_list_add(const char *list[DSDN_IMAGE_STRINGS_MAX + 1], const char *string,
                        struct dsdn_error *error);

/* Whether these bytes start like a manifest of any version. */
bool dsdn_is_image_manifest(struct dsdn_view bytes);

/* The strings point into `bytes`, and `folder` is never NULL.  Fails with FORMAT, MALFORMED or TOO_LARGE. */
int dsdn_image_manifest_read(struct dsdn_view bytes, struct dsdn_image_manifest *out,
                             struct dsdn_error *error);

/* Refuses what dsdn_image_manifest_read would refuse.  The caller frees *bytes. */
int dsdn_image_manifest_write(const struct dsdn_image_manifest *m, uint8_t **bytes, size_t *len,
                              struct dsdn_error *error);

#endif
