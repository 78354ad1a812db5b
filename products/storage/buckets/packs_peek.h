/* packs_peek.h: uses fetched bytes without copying them. */
#ifndef DSDN_STORAGE_BUCKETS_PACKS_PEEK_H
#define DSDN_STORAGE_BUCKETS_PACKS_PEEK_H

#include "products/storage/buckets/packs.h"

/* Returns the span if it lies in memory in one piece, and otherwise NULL.  It is valid until the next call
 * for these packs.  The caller must then read the span with `out` NULL, which does all else that a read does,
 * and may use what it has seen only if that succeeds. */
const uint8_t *packs_peek(const struct packs *packs, const struct bucket_id *bucket, struct bucket_span span);

#endif
