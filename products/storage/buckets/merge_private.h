/* merge_private.h: the jobs that upkeep and gatherings share.  AGAIN is as in space.h. */
#ifndef DSDN_STORAGE_BUCKETS_MERGE_PRIVATE_H
#define DSDN_STORAGE_BUCKETS_MERGE_PRIVATE_H

#include "products/storage/buckets/fill.h"
#include "products/storage/buckets/map.h"
#include "products/storage/buckets/merge.h"

/* A failed fetch is reported for a second to all who want one of its leaves. */
enum { MERGE_RETRY_MS = 1500 };
/* How long the last copies and the checks are waited for.  One sick holder must not stop merges and locks. */
enum { MERGE_PATIENCE_MS = 60000 };

/* A merge writes volumes with odd numbers.  They hold only copies, so deleting one that no map names loses nothing. */
static inline bool volume_is_merged(uint64_t id)
{
    return id & 1;
}

static inline bool volume_has_enough(const struct remote_volume *row)
{
    return !row->deleted && row->live >= volume_data_cnt(row->code);
}

static inline int merge_fail_memory(struct dsdn_error *error)
{
    dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the upkeep of a bucket");
    return DSDN_E_NO_MEMORY;
}

/* These two are false if the log lacks the row, or it is deleted. */
static inline bool merge_find_volume(const struct bucket *b, uint64_t id, struct remote_volume *row)
{
    const struct bucket_remote *remote = b->space->options.remote;
    return remote->volume(remote->self, &b->id, id, row) && !row->deleted;
}

static inline bool merge_find_loose(const struct bucket *b, uint64_t id, struct remote_pack *row)
{
    const struct bucket_remote *remote = b->space->options.remote;
    return remote->pack(remote->self, &b->id, id, row) && !row->deleted;
}

/* ---- merge.c ---- */

struct merge_item {
    uint64_t pack;
    struct pack_place from;
    bool first;      /* it begins a volume */
    bool unreadable; /* set by the merge, which has left it where it is */
};

/* Copies packs into new volumes, one volume at a time, and puts their places into the map.  It starts zeroed but for the
 * first group.  Callers may read the second. */
struct merge {
    struct bucket *bucket;
    enum merge_slot slot;

    struct merge_item *items;
    size_t cnt, cap;
    uint64_t moved_packs, moved_bytes, volumes, unreadable;

    size_t next; /* to copy */
    struct merge_output *output;
    struct pack_place failed; /* the last that could not be read */
    uint32_t failures;        /* in a row, in different leaves of that volume */
};

/* The bucket's policy, within what a merge may take of the spool. */
struct volume_policy merge_policy(struct bucket *b);
/* Whether a volume of `size` bytes may grow to `grown`. */
bool merge_fits(const struct volume_policy *policy, uint64_t size, uint64_t grown);
/* False: no memory. */
bool merge_add(struct merge *m, struct merge_item item);
/* merge_step returns 0 once all its moves are in the spool. */
int merge_step(struct merge *m, struct dsdn_error *error);
/* It can be used again afterwards. */
void merge_reset(struct merge *m);
/* True if a merge of this space is writing the volume. */
bool merge_is_writing(const struct space *s, uint64_t volume);
/* 0 once the head has all changes of the map that upkeep and gatherings have made. */
int merge_await_published(struct bucket *b, struct dsdn_error *error);

/* ---- merge_checks.c ---- */

enum { CHECKS_AT_ONCE = 4 };

/* Runs a remote_check for each member of the two sets.  It starts zeroed, and stays in place. */
struct checks {
    struct pack_set packs, volumes;
    struct remote_check running[CHECKS_AT_ONCE];
    struct pack_set failed; /* volumes, and 0 for any pack */
    struct dsdn_error why;  /* of the last failure */
};

/* 0: all have ended. */
int checks_step(struct bucket *b, struct checks *c, struct dsdn_error *error);
void checks_reset(struct bucket *b, struct checks *c);

/* ---- merge_gather.c ---- */

bool gatherings_have_pack(const struct bucket *b, uint64_t pack);
bool gatherings_have_volume(const struct bucket *b, uint64_t volume);

#endif
