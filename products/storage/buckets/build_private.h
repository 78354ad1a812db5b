/* build_private.h: what the steps of building a commit share.
 *
 *     build_judge.c   which changes hold              map_build.c   the map
 *     build_run.c     the new run of the index        build.c       their order, and the record
 *
 * A call with `done` does a bounded amount of work, and is repeated until it sets that. */
#ifndef DSDN_STORAGE_BUCKETS_BUILD_PRIVATE_H
#define DSDN_STORAGE_BUCKETS_BUILD_PRIVATE_H

#include "products/storage/buckets/map_private.h"
#include "products/storage/buckets/restore_private.h"

enum { BUILD_STEP_ENTRIES = 4096 };

struct build_item {
    struct dsdn_view key, value;
    size_t order;
    void *memory; /* that it owns */
};

struct builder {
    struct transaction *next; /* to judge; NULL: all have been */
    uint64_t cleared;         /* the serial of the last deletion of the bucket that holds */
    bool merge_all, forgets;
    bool only_history;     /* of the head's entries: the bucket is or was deleted */
    bool history_lost;     /* ... and the rest of those cannot be read */
    struct pack_set packs; /* of one change */

    struct draft
        versions; /* takes all changes of users' keys once there is versioning; before, its bucket is NULL */
    struct build_item *items;
    size_t cnt, cap, merged;
    uint64_t bytes;

    struct run_writer *writer;
    struct run_cursor *older;
    struct restoring *restoring; /* its changes hide those of `older` */
    struct packs_lane own_lane, *lane;
    uint8_t *value;
    size_t value_cap;

    uint64_t horizon_ms;                   /* commits that were replaced by then have expired */
    uint8_t oldest[HISTORY_KEY_LEN + 256]; /* see write_entry */
    size_t oldest_len;
};

static inline int build_no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a commit");
}

/* ---- build.c ---- */

/* It takes `memory`, even if it fails. */
int build_add_item(struct builder *u, struct dsdn_view key, struct dsdn_view value, void *memory,
                   struct dsdn_error *error);
/* `entry` has key, version and time. */
int build_add_head_entry(struct bucket *b, struct bucket_entry entry, struct dsdn_error *error);

/* ---- build_judge.c ---- */

int build_judge(struct bucket *b, bool *done, struct dsdn_error *error);
/* It adds the packs of a change to those that the commit needs. */
int build_judge_packs(struct bucket *b, const struct change *c, bool *there, struct dsdn_error *error);

/* ---- build_run.c ---- */

int build_begin_merge(struct bucket *b, struct dsdn_error *error);
int build_merge(struct bucket *b, bool *done, struct dsdn_error *error);
/* These two write to loose packs, after build_begin_merge. */
int build_append(struct bucket *b, struct dsdn_view bytes, enum packs_how how, struct bucket_span *span,
                 struct dsdn_error *error);
int build_append_block(void *self, struct dsdn_view block, struct bucket_span *span,
                       struct dsdn_error *error);

#endif
