/* layers.h: brings the layers of an image into the node's cache, DATA/layers, for a workload or a service.
 * A layer that is a listing (products/storage/buckets/listing.h) is ready once the files that it names are there.
 * Everything here is called on the loop's thread and returns at once.
 *
 *     layers_acquire(p, owner, manifest.layers, manifest.layer_cnt, form, &set, &error);
 *     in every turn, until it is not AGAIN:   layers_status(set, &error);
 *     run with layers_path(set, 0), ...
 *     layers_release(set); */
#ifndef DSDN_COMPUTE_NODE_LAYERS_H
#define DSDN_COMPUTE_NODE_LAYERS_H

#include "products/compute/images/manifest.h"

struct node_service;
struct layer_set;

enum layer_form {
    LAYERS_UNCHECKED, /* files of any type, such as machines */
    LAYERS_FILES,     /* EROFS files, for a virtual machine */
    LAYERS_EXTRACTED  /* directories, for the sandbox */
};

/* Copies the list.  The layers stay in the cache until the set is released.  The sets of one `owner` may hold
 * half of the cache, and one that exceeds that gets the status NO_SPACE.  NULL: the node itself. */
int layers_acquire(struct node_service *p, const uint8_t *owner, const struct dsdn_layer *layers,
                   uint32_t cnt, enum layer_form form, struct layer_set **out, struct dsdn_error *error);

/* OK once all are there and verified, and AGAIN until then.  A failure is final for this set.  FORMAT,
 * MALFORMED, CHECKSUM and TOO_LARGE blame the image; after any other, a new set may succeed. */
int layers_status(const struct layer_set *set, struct dsdn_error *error);

/* An absolute path, valid until the set is released. */
const char *layers_path(const struct layer_set *set, uint32_t index);

/* The layers that are ready stay until this contract ends, even private ones, unless the cache needs their room. */
void layers_keep(struct layer_set *set, const uint8_t contract[32]);

/* Accepts NULL. */
void layers_release(struct layer_set *set);

/* ---- for images.c ---- */

struct dsdn_client_out;
struct layers;

struct layers_usage {
    uint64_t bytes, limit, fetched_bytes;
};

/* Sets p->layers, unless the node neither runs images nor has a cache to empty. */
int layers_open(struct node_service *p, struct dsdn_error *error);
/* All sets must have been released. */
void layers_close(struct layers *l);
void layers_step(struct layers *l);
bool layers_take(struct layers *l, const struct dsdn_client_out *out);
struct layers_usage layers_usage(const struct layers *l);

/* Whether anybody holds a set for the sandbox. */
bool layers_any_extracted(const struct layers *layers);

#endif
