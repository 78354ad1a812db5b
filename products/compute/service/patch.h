/* patch.h: writes a new version of a file from the old one and the ranges that changed.  AGAIN is as in
 * data.h.
 *
 * A file is stored like a multipart upload with parts of one size, so that the new version can share the
 * unchanged ones. */
#ifndef DSDN_COMPUTE_SERVICE_PATCH_H
#define DSDN_COMPUTE_SERVICE_PATCH_H

#include "products/storage/buckets/stream.h"

#define FILE_PATCH_MAX ((uint64_t)BUCKET_EXTENTS_MAX * BUCKET_FEED_MAX)

struct file_patch;

/* It takes `old`, which may be NULL.  What neither that nor a write covers is zeros.  NULL: no memory. */
struct file_patch *file_patch_new(struct bucket *bucket, struct bucket_entry *old, uint64_t size);
void file_patch_free(struct file_patch *patch);

/* Blocks are of DSDN_GUEST_BLOCK bytes, in ascending order.  MALFORMED. */
int file_patch_write(struct file_patch *patch, uint32_t index, struct dsdn_view block, bool *busy,
                     struct dsdn_error *error);
/* As bucket_upload_finish. */
int file_patch_finish(struct file_patch *patch, struct bucket_entry *entry, bool *busy,
                      struct dsdn_error *error);

#endif
