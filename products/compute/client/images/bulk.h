/* bulk.h: gives the large files of a folder, such as a model, a layer of their own.
 *
 * A layer is stored under its hash, so one that is unchanged is neither sent nor paid for again.  A folder is
 * therefore divided into its bulk and its rest, which is what people edit.  Code is always part of the rest,
 * and has no say in the division, so an edit of a script never changes the bulk.  Of the other files, the
 * bulk has none if all of them are small together, else the large ones if that leaves little, and else all.
 *
 * The cache knows a layer by the names, sizes, inodes and change times of its files, and so does not read an
 * unchanged model again.  Its hash depends only on names, contents and execute bits. */
#ifndef DSDN_COMPUTE_CLIENT_IMAGES_BULK_H
#define DSDN_COMPUTE_CLIENT_IMAGES_BULK_H

#include "products/compute/client/images/image.h"

enum {
    BULK_FILE_BYTES = 64 << 10,  /* a file of this size is large */
    BULK_REST_BYTES = 256 << 10, /* files with their names are little up to this size */
};

struct bulk_file {
    char *name;   /* relative to the tree's target */
    char *source; /* its path on this machine; NULL: it is an empty folder */
    uint64_t size;
    uint64_t version[5]; /* changes with its content */
    bool is_bulk;
};

/* Set `target`, and zero the rest. */
struct bulk_tree {
    const char *target; /* absolute, in the image */
    struct bulk_file *files;
    size_t cnt, cap;
    uint64_t bytes;
};

/* `source` is as in struct bulk_file.  TOO_LARGE: the tree no longer fits into a layer. */
int bulk_tree_add(struct bulk_tree *tree, const char *name, const char *source, struct dsdn_error *error);
void bulk_tree_free(struct bulk_tree *tree);

bool bulk_is_code(const char *name);

/* Sorts the files by name and chooses the bulk.  The functions below follow it. */
void bulk_tree_divide(struct bulk_tree *tree);
bool bulk_tree_has_bulk(const struct bulk_tree *tree, const char *name);

/* Adds the bulk to the image, if there is any. */
int bulk_add_layer(struct image_builder *b, const struct bulk_tree *tree, struct local_image *image,
                   struct dsdn_error *error);

/* Gives a tree to a run: it copies the rest into the empty `folder`, which is to be a --dir of the run, and
 * adds the bulk to the image.  So does a rest that is too large to be sent with each run.  Without an image,
 * all files are copied. */
int bulk_place(struct image_builder *b, struct bulk_tree *tree, struct local_image *image, const char *folder,
               struct dsdn_error *error);

/* merge.c.  Merges neighbouring layers, the lowest first, until the image has at most `most`.  The base and
 * the code stay as they are, so it may keep more. */
int local_image_fit(struct image_builder *b, struct local_image *image, size_t most,
                    struct dsdn_error *error);

#endif
