/* batch_group.h: batches that a worker prepares together (prepare.h), so that their hashes and signatures fill vector lanes.
 *
 * Replays and followers both use it: fill a group, start it, and take its batches in order.  The verdict on a batch does not depend on
 * the others in its group or on the number of threads.  It is the first fault in the order checksum, form, body hash, signatures. */
#ifndef DSDN_STATEMACHINE_BATCH_GROUP_H
#define DSDN_STATEMACHINE_BATCH_GROUP_H

#include "statemachine/listed.h"
#include "statemachine/workers.h"

#define DSDN_BATCH_GROUP_MAX 128u

struct dsdn_batch_slot {
    /* Set by whoever fills the group.  An `rc` other than 0 stays. */
    struct dsdn_buffer buffer; /* may hold the record's bytes; the group keeps it for reuse */
    struct dsdn_record record;
    bool hashes, signatures; /* to check, as far as the group's `checks` say; signatures inside payloads are always verified */
    bool held;               /* nothing is verified before dsdn_batch_group_release */
    /* The result. */
    int rc;
    struct dsdn_error error;
    struct dsdn_prepared prepared;
    /* Private. */
    struct dsdn_portion *portions;
    uint32_t portion_cnt, portion_cap;
};

struct dsdn_batch_group {
    struct dsdn_task task;
    struct dsdn_workers *workers;
    const struct dsdn_catalogue *catalogue;
    uint64_t seed;   /* the engine's */
    uint32_t checks; /* DSDN_CHECK_* */
    /* Anybody may have made these batches.  The batch signature is checked first and the body hash next, so that only a publisher can
     * cause further work.  Of several faults, another one may then be named. */
    bool strangers;
    struct dsdn_approvers approvers; /* whose approvals are verified; the owner updates it while the group is empty */
    /* What it holds. */
    uint32_t cnt, signature_cnt;
    uint32_t used; /* slots that have ever been filled; the memory of the others is untouched */
    size_t bytes;
    struct dsdn_batch_slot slots[DSDN_BATCH_GROUP_MAX];
};

/* How many groups keep all workers busy. */
static inline unsigned dsdn_batch_groups_for(const struct dsdn_workers *w)
{
    return dsdn_workers_jobs(w) == 1 ? 2 : dsdn_workers_jobs(w) + 2;
}

/* g is zeroed memory. */
void dsdn_batch_group_init(struct dsdn_batch_group *g, struct dsdn_workers *workers, const struct dsdn_catalogue *catalogue, uint64_t seed,
                           uint32_t checks);

/* _slot gives the next slot to fill, and _add counts it.  True: the group is full.  That takes about 200 signatures or 1 MiB,
 * and more until its bodies fill the lanes of SHA-256, up to 2 MiB. */
struct dsdn_batch_slot *dsdn_batch_group_slot(struct dsdn_batch_group *g);
bool dsdn_batch_group_add(struct dsdn_batch_group *g);

/* Hands the group to the workers. */
void dsdn_batch_group_start(struct dsdn_batch_group *g);

/* Waits until the group is prepared, apart from the signatures of held and of large batches. */
void dsdn_batch_group_wait(struct dsdn_batch_group *g);

/* The following two need a group that has been waited for. */
void dsdn_batch_group_release(struct dsdn_batch_group *g, struct dsdn_batch_slot *s);
/* Waits for the rest of the work on one batch, and returns its `rc`.  No worker reads its bytes afterwards. */
int dsdn_batch_group_finish(struct dsdn_batch_group *g, struct dsdn_batch_slot *s);

/* Empties the group; work on it that has not begun is dropped.  _free also releases the memory of its slots. */
void dsdn_batch_group_clear(struct dsdn_batch_group *g);
void dsdn_batch_group_free(struct dsdn_batch_group *g);

#endif
