/* draft.h: changes in memory on top of an index, which later lookups see.  AGAIN is as in space.h. */
#ifndef DSDN_STORAGE_BUCKETS_DRAFT_H
#define DSDN_STORAGE_BUCKETS_DRAFT_H

#include "products/storage/buckets/private.h"

struct draft_change {
    struct change change;
    struct draft_change *before;
    uint8_t bytes[];
};

/* The caller sets the first group, and zeroes the rest. */
struct draft {
    struct bucket *bucket;
    const struct bucket_commit *commit; /* whose index it changes; NULL: the bucket with its spool */
    struct bucket_version version;      /* that draft_put gives to entries */
    uint64_t time_ms;
    const struct change *likely; /* may be NULL.  An equal change shares its memory */

    struct pending keys;
    struct draft_change *last;
    uint32_t cnt;
    size_t bytes; /* of their values */
};

/* Takes back the changes after `last`.  With NULL, that frees the draft. */
void draft_undo(struct draft *d, const struct draft_change *last);

/* Both write under `key`, whatever the entry's own is. */
int draft_put(struct draft *d, struct dsdn_view key, const struct bucket_entry *entry,
              struct dsdn_error *error);
int draft_delete(struct draft *d, struct dsdn_view key, struct dsdn_error *error);
/* Key and value outlive the draft. */
int draft_borrow(struct draft *d, struct dsdn_view key, struct dsdn_view value, struct dsdn_error *error);

/* *entry is for free(), or NULL if there is none.  It has `name` as its key. */
int draft_get(struct draft *d, struct dsdn_view key, struct dsdn_view name, struct bucket_entry **entry,
              struct dsdn_error *error);
/* Likewise the first entry from `from` on whose key begins with the same prefix_len bytes. */
int draft_first(struct draft *d, struct dsdn_view from, size_t prefix_len, struct dsdn_view name,
                struct bucket_entry **entry, struct dsdn_error *error);

#endif
