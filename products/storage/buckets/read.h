/* read.h: the index of a bucket as encoded values, tombstones included.  AGAIN is as in space.h.
 *
 * With `commit` NULL it is the head's index under the spool, and the caller has just called index_ready. */
#ifndef DSDN_STORAGE_BUCKETS_READ_H
#define DSDN_STORAGE_BUCKETS_READ_H

#include "products/storage/buckets/space.h"

enum { INDEX_STEP_SKIPS = 65536 /* entries that a listing passes before it lets other work run */ };

/* Follows the head.  NOT_FOUND: the bucket has been deleted. */
int index_ready(struct bucket *b, struct dsdn_error *error);

/* *value is empty if there is no such key, and valid until the next read. */
int index_find(struct bucket *b, const struct bucket_commit *commit, struct dsdn_view key,
               struct dsdn_view *value, struct dsdn_error *error);

/* For bucket_cursor_seek and bucket_cursor_free.  The commit outlives it.  NULL: no memory. */
struct bucket_cursor *index_cursor_new(struct bucket *b, const struct bucket_commit *commit);
/* Both are empty at the end, and valid until the cursor moves or the space changes. */
int index_cursor_peek(struct bucket_cursor *c, struct dsdn_view *key, struct dsdn_view *value,
                      struct dsdn_error *error);
/* Passes the entry that has just been peeked. */
void index_cursor_skip(struct bucket_cursor *c);

/* That run has all that the commit has changed. */
static inline void index_keep_newest_run(struct bucket_commit *commit)
{
    if (commit->run_cnt < 2) return;
    commit->runs[0] = commit->runs[commit->run_cnt - 1];
    commit->run_cnt = 1;
}

static inline bool index_is_object(struct dsdn_view value)
{
    return value.len && value.bytes[0] != BUCKET_DELETED;
}

/* As bucket_key_compare, but the end of a listing sorts last. */
static inline int index_order(struct dsdn_view a, struct dsdn_view b)
{
    return a.len && b.len ? bucket_key_compare(a, b) : !a.len - !b.len;
}

static inline bool index_has_prefix(struct dsdn_view key, struct dsdn_view prefix)
{
    return key.len && key.len >= prefix.len && (!prefix.len || !memcmp(key.bytes, prefix.bytes, prefix.len));
}

#endif
