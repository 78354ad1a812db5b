/* needs.h: the loose packs and volumes that a new machine needs to read some entries of a bucket's head.
 *
 * These hold the entries' bytes, the head's record, its index and its map.  AGAIN is as in space.h. */
#ifndef DSDN_STORAGE_BUCKETS_NEEDS_H
#define DSDN_STORAGE_BUCKETS_NEEDS_H

#include "products/storage/buckets/space.h"

struct bucket_needs;
/* The bucket outlives it.  NULL: no memory. */
struct bucket_needs *bucket_needs_new(struct bucket *bucket);
void bucket_needs_free(struct bucket_needs *needs);

int bucket_needs_add(struct bucket_needs *needs, const struct bucket_entry *entry, struct dsdn_error *error);

struct needed_place {
    uint64_t volume; /* 0: the pack is loose */
    uint64_t pack;
};
/* After all entries are added, bucket_needs_next gives each place once.  NOT_FOUND: the end.  INCOMPLETE: the
 * log lacks a pack. */
int bucket_needs_next(struct bucket_needs *needs, struct needed_place *place, struct dsdn_error *error);

#endif
