/* image.h: a tree of files as one canonical byte string (docs/formats/wasi.md).  /data is such an image, and an envelope has one. */
#ifndef DSDN_COMPUTE_WASI_IMAGE_H
#define DSDN_COMPUTE_WASI_IMAGE_H

#include "log/base.h"
#include "log/error.h"
#include "products/compute/wasi/format.h"

struct dsdn_wasi_file {
    const char *path; /* relative, such as "in/tables/a.csv" */
    bool is_directory;
    struct dsdn_view content;
};

/* Files that are collected for an image.  Start with zeros and set `bytes_max`. */
struct dsdn_wasi_files {
    size_t bytes_max; /* of the image */
    struct dsdn_wasi_file *items;
    size_t cnt, cap, bytes;
};

/* dsdn_wasi_files_add copies a file.  The order does not matter, and parent directories are implied.  USAGE: the path is absolute,
 * too long or too deep, or has an empty component, "." or "..".  TOO_LARGE: too many files or bytes. */
int dsdn_wasi_files_add(struct dsdn_wasi_files *files, const struct dsdn_wasi_file *file, struct dsdn_error *error);
/* dsdn_wasi_path_check has its refusals of a path. */
int dsdn_wasi_path_check(const char *path, struct dsdn_error *error);
void dsdn_wasi_files_free(struct dsdn_wasi_files *files);

/* dsdn_wasi_image_pack sorts the files and writes their image, which the caller frees.  `alignment` is DSDN_WASI_BLOCK for /data and
 * 1 in an envelope.  The image of no files is empty.  USAGE: two files have the same path.  TOO_LARGE: it exceeds `bytes_max`. */
int dsdn_wasi_image_pack(struct dsdn_wasi_files *files, uint32_t alignment, uint8_t **image, size_t *len, struct dsdn_error *error);

/* dsdn_wasi_image_read checks a whole untrusted image of /data, and only then reports its files, each directory first.  It stops
 * at the first call of `each` that fails.  `each` may be NULL.  MALFORMED: the image is not canonical. */
typedef int dsdn_wasi_file_fn(void *self, const struct dsdn_wasi_file *file, struct dsdn_error *error);
int dsdn_wasi_image_read(struct dsdn_view image, dsdn_wasi_file_fn *each, void *self, struct dsdn_error *error);
/* The same for an image of any alignment, such as that of an envelope. */
int dsdn_wasi_image_read_aligned(struct dsdn_view image, uint32_t alignment, dsdn_wasi_file_fn *each, void *self, struct dsdn_error *error);

#endif
