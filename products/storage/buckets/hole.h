/* hole.h: an extent of zeros that takes no room (docs/formats/bucket.md).  It is always a part of its own, so
 * that the MD5 of its entry does not take time in proportion to its size. */
#ifndef DSDN_STORAGE_BUCKETS_HOLE_H
#define DSDN_STORAGE_BUCKETS_HOLE_H

#include "products/storage/buckets/entry.h"

static inline bool bucket_is_hole(const struct bucket_extent *extent)
{
    return extent->size && extent->part && !extent->enc && !extent->span_cnt;
}

/* What stands for the MD5 of such a part. */
static inline void bucket_hole_digest(uint64_t size, uint8_t digest[16])
{
    memset(digest, 0, 16);
    dsdn_store64(digest, size);
}

#endif
