/* deleted.h: the keys that a bucket lacks, and that its versions or kept commits still have.  AGAIN is as in
 * space.h. */
#ifndef DSDN_STORAGE_BUCKETS_DELETED_H
#define DSDN_STORAGE_BUCKETS_DELETED_H

#include "products/storage/buckets/restore.h"

struct deleted_key {
    struct bucket_entry *entry; /* its last object, for free().  NULL: the end */
    uint64_t generation;        /* of a kept commit that has it; 0: the head has it below a delete marker */
};

/* Finds each such key of a path (bucket_path_has) once, in no particular order.  It reads the index of all
 * kept commits within the path, and holds the keys that it has found in memory.  NULL: no memory. */
struct deleted_search;
struct deleted_search *deleted_search_new(struct bucket *bucket, const char *path);
void deleted_search_free(struct deleted_search *search);
int deleted_search_next(struct deleted_search *search, struct deleted_key *found, struct dsdn_error *error);

/* These two fail as bucket_write does, but are accepted even if a gateway is the bucket's writer.
 * bucket_undelete_key brings back such an entry.  EXISTS: the key has an object again. */
int bucket_undelete_key(struct bucket *bucket, const struct bucket_entry *entry, struct dsdn_error *error);
/* bucket_revert_key makes a copy of a version the latest. */
int bucket_revert_key(struct bucket *bucket, const struct bucket_entry *version, struct dsdn_error *error);

#endif
