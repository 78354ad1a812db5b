/* layer.h: a layer of an image, which is an uncompressed EROFS file (docs/formats/image.md). */
#ifndef DSDN_COMPUTE_IMAGES_LAYER_H
#define DSDN_COMPUTE_IMAGES_LAYER_H

#include "log/base.h"
#include "log/error.h"

#define DSDN_LAYER_BLOCK      4096u
#define DSDN_LAYER_BYTES_MAX  ((uint64_t)4 << 30)
#define DSDN_LAYER_INODES_MAX 1000000u

struct dsdn_layer {
    uint8_t object[32]; /* the key of its row in table `object`; zero if it is not stored */
    uint8_t hash[32];   /* SHA-256 of the file, as in struct dsdn_file */
    uint64_t size;
    uint8_t key[32]; /* zero if it is public; otherwise the seed of a key that is a reader of the file */
};

static inline bool dsdn_layer_is_private(const struct dsdn_layer *layer)
{
    return !dsdn_zero32(layer->key);
}

/* The checks fail with FORMAT, MALFORMED or TOO_LARGE.  They read only the superblock: the rest is for the
 * guest's kernel or a sandboxed fsck.erofs to judge. */
int dsdn_layer_check_size(uint64_t size, struct dsdn_error *error);
/* `head` is the start of a file of `size` bytes. */
int dsdn_layer_check_head(struct dsdn_view head, uint64_t size, struct dsdn_error *error);
int dsdn_layer_check(const char *path, struct dsdn_error *error);

/* Sets layer->hash and layer->size from any regular file. */
int dsdn_layer_hash(const char *path, struct dsdn_layer *layer, struct dsdn_error *error);

#endif
