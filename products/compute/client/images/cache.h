/* cache.h: the layers and machines that this user has built or fetched, in $XDG_CACHE_HOME/dsdn/images.
 *
 *     files/HASH        a layer or machine.  Commands that use it hold a shared lock
 *     files/HASH.tree   its extracted copy, if one was needed
 *     recipes/KEY       JSON that names the file built from inputs with that hash.  Its builder locks it
 *     work/XXXXXX       a command's temporary files.  It is removed once nobody holds its lock
 *
 * A file is hashed once.  It then gets a fixed modification time, so a later write shows.  Its access time
 * orders the eviction. */
#ifndef DSDN_COMPUTE_CLIENT_IMAGES_CACHE_H
#define DSDN_COMPUTE_CLIENT_IMAGES_CACHE_H

#include "products/compute/client/images/image.h"

#include <jansson.h>

/* The path of `name` in the cache folder. */
int build_cache_path(struct image_builder *b, const char *name, char path[PATH_MAX],
                     struct dsdn_error *error);

/* Makes an empty folder, which lasts at most until the builder is closed. */
int build_cache_scratch(struct image_builder *b, char path[PATH_MAX], struct dsdn_error *error);

/* Moves a file from a scratch folder into the cache, and evicts what exceeds the limit. */
int build_cache_add(struct image_builder *b, const char *path, struct local_layer *layer,
                    struct dsdn_error *error);

struct built {
    struct local_layer layer;
    json_t *facts; /* an object with whatever else the recipe found out */
};

struct layer_recipe {
    const char *title; /* "the base python" */
    uint8_t key[32];   /* the hash of all that decides the result */
    bool again;        /* ignore an earlier result */
    /* `work` is a scratch folder. */
    int (*make)(struct image_builder *b, const void *input, const char *work, struct built *out,
                struct dsdn_error *error);
    const void *input;
};

/* Mixes one more input into the key. */
void recipe_depends_on(struct layer_recipe *recipe, const void *bytes, size_t len);
void recipe_depends_on_text(struct layer_recipe *recipe, const char *text);

/* Returns an earlier result, or makes one while other commands wait for it.  The caller releases out->facts,
 * after a failure too. */
int build_cache_make(struct image_builder *b, const struct layer_recipe *recipe, struct built *out,
                     struct dsdn_error *error);

#endif
