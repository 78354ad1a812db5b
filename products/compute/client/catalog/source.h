/* source.h: builds images on the bases of a network's catalog, and stores them.
 *
 *     image_source_open(&source, &(struct image_settings){0}, &client->options, client, error);
 *     local_image_of_project(&source.builder, &project, &image, error);
 *     image_source_store(&source, &image, &terms, &manifest, error);     or image_run_submit (run.h)
 *     image_source_close(&source);
 *
 * On the user's own development network, a base or machine that is missing is built and published first.  The
 * functions work inside and outside a call, and with a light client. */
#ifndef DSDN_COMPUTE_CLIENT_CATALOG_SOURCE_H
#define DSDN_COMPUTE_CLIENT_CATALOG_SOURCE_H

#include "products/compute/client/images/image.h"
#include "products/compute/client/work/layers.h"
#include "products/compute/images/catalog.h"

/* What the user may choose.  Zeros select the defaults. */
struct image_settings {
    const char *publisher; /* a key; default: DSDN_IMAGE_PUBLISHER, else that of the network */
    const char *base;      /* NAME or KEY/NAME, in place of the base that a builder asks for */
    bool refresh;          /* see struct image_builder */
};

enum { IMAGE_SOURCE_FILES_MAX = 32 };

/* It must not move while it is open. */
struct image_source {
    struct image_builder builder;
    struct dsdn *client; /* NULL: bases and machines are built on this machine */
    struct image_settings settings;
    struct dsdn_layer published[IMAGE_SOURCE_FILES_MAX]; /* that it has handed to the builder */
    uint32_t published_cnt;
    struct dsdn_catalog *catalog; /* the last one that was read */
    uint8_t catalog_object[32];
};

/* It does not use the network yet.  Close it after a failure too. */
int image_source_open(struct image_source *source, const struct image_settings *settings,
                      const struct dsdn_options *options, struct dsdn *client, struct dsdn_error *error);
void image_source_close(struct image_source *source);

/* image_source_manifest checks an image and describes it.  The strings stay the image's.  Layers that are not
 * published have no object yet; client_layer_store gives them one. */
int image_source_manifest(const struct image_source *source, const struct local_image *image,
                          struct dsdn_image_manifest *manifest, struct dsdn_error *error);

/* image_source_store also stores those layers, as lasting files of the client's key. */
int image_source_store(struct image_source *source, const struct local_image *image,
                       const struct layer_terms *terms, struct dsdn_image_manifest *manifest,
                       struct dsdn_error *error);

/* image_source_enable makes the nodes of a development network take images, and waits until they do and sell
 * slots for them.  Elsewhere it does nothing.  Call it before buying or submitting. */
int image_source_enable(struct image_source *source, struct dsdn_error *error);

/* image_source_machine finds the machine of a size.  With a client it may have no path yet. */
int image_source_machine(struct image_source *source, uint32_t memory_mib, struct local_layer *machine,
                         struct dsdn_error *error);

/* image_source_fetch gets any public layer or machine, from the cache or else from nodes. */
int image_source_fetch(struct image_source *source, const struct dsdn_layer *stored,
                       struct local_layer *local, struct dsdn_error *error);

/* Within a call: image_source_publisher resolves the settings, and image_source_read sets source->catalog,
 * which is empty if that account has none. */
int image_source_publisher(const struct image_source *source, uint8_t publisher[32],
                           struct dsdn_error *error);
int image_source_read(struct image_source *source, const uint8_t publisher[32], struct dsdn_error *error);
/* image_source_load does so by the catalog's row key, which may be zero. */
int image_source_load(struct image_source *source, const uint8_t object[32], struct dsdn_error *error);
/* image_source_quote is image_source_manifest, and then client_layer_afford for what is not stored. */
int image_source_quote(const struct image_source *source, const struct local_image *image,
                       const struct layer_terms *terms, struct dsdn_image_manifest *manifest,
                       struct dsdn_error *error);

/* It is one of local_base_names. */
bool image_source_can_build(const char *name);

#endif
