/* layer_files.h: the regular files of a finished layer, and their times.
 *
 * A layer may come from the cache or from nodes, so only the layer itself says what it holds.  This module
 * reads it in place, because an extraction needs a sandbox, the time and the room for a copy.  It knows
 * only the form that layer.c asks of mkfs.erofs: uncompressed files, with inodes that have their own time.
 *
 * MALFORMED: the layer is damaged, or has another form. */
#ifndef DSDN_COMPUTE_CLIENT_IMAGES_LAYER_FILES_H
#define DSDN_COMPUTE_CLIENT_IMAGES_LAYER_FILES_H

#include "client/file_content.h"
#include "products/compute/client/images/image.h"

struct layer_file {
    char *path; /* absolute */
    struct file_content content;
    uint64_t inode_at, time_s;
};

/* It starts zeroed, and is closed after a failure too. */
struct layer_files {
    struct layer_file *files; /* sorted by path */
    size_t cnt, cap;
    int fd;
    bool is_open;
};

int layer_files_open(struct layer_files *list, const char *path, struct dsdn_error *error);
void layer_files_close(struct layer_files *list);

/* NULL: there is no such file. */
const struct layer_file *layer_files_find(const struct layer_files *list, const char *path);
/* Whether a path is in a folder of installed packages. */
bool layer_path_is_installed(const char *path);

/* Replaces *layer with a copy whose files have the time `now_s`, as after a checkout.  A file that `earlier`
 * has with the same content gets its time from there.  `earlier` may be NULL.  Installed packages keep their
 * times, because Python checks their compiled files against these. */
int local_layer_date(struct image_builder *b, struct local_layer *layer, const struct layer_files *earlier,
                     uint64_t now_s, struct dsdn_error *error);

#endif
