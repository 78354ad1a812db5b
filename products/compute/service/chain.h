/* chain.h: the order of the patches that lead from a saved state of /data to the newest one, and when they
 * are taken, merged and saved (docs/explanation/services.md).  Pure functions.
 *
 * Each state of /data has a random ID, and the lease names the one that the bucket has.  A patch holds the
 * changes from one state to a later one.  The active node and the standby each have a chain:
 *
 *     base ──patch──▶ state ──patch──▶ state ──patch──▶ head
 *
 * A patch that begins before the head replaces those after that state.  A patch is applied only to the state
 * from which it was taken, so merges must keep every state that the bucket may get.  The active node names
 * the latest of those, the pin, and only what follows the pin is merged. */
#ifndef DSDN_COMPUTE_SERVICE_CHAIN_H
#define DSDN_COMPUTE_SERVICE_CHAIN_H

#include "log/base.h"

enum {
    CHAIN_MAX = 256,
    CHAIN_MERGE_CNT = 64,
    CHAIN_MERGE_BYTES = 64 << 20,
    CHAIN_SAVE_PATHS = 20000, /* after which a save is due, because one transaction holds about 100,000 */
    CHAIN_TAKE_MS = 2000,     /* between two patches, while there is a standby to send them to */
    CHAIN_LAG_MS = 10000,     /* after which a standby counts as silent, or as behind */
};

struct patch {
    uint64_t from, to;
    uint64_t time_ms; /* time of day at which /data was last known to be in the state `to` */
    uint64_t bytes;   /* of its records */
    uint32_t paths;
    bool full;       /* it holds all of /data */
    uint64_t serial; /* of its file */
};

/* Zero at the start. */
struct chain_of_patches {
    uint64_t base;
    uint32_t cnt;
    struct patch patches[CHAIN_MAX];
};

/* States are numbered from 0, the base, to cnt, the head.  Patch n begins at state n. */
static inline uint64_t chain_state_at(const struct chain_of_patches *c, uint32_t n)
{
    return n ? c->patches[n - 1].to : c->base;
}

static inline uint64_t chain_head(const struct chain_of_patches *c)
{
    return chain_state_at(c, c->cnt);
}

/* -1: the chain does not have that state. */
int chain_find(const struct chain_of_patches *c, uint64_t state);

/* False: there is no such state to begin at, the chain has the new state already, or it is full. */
bool chain_append(struct chain_of_patches *c, const struct patch *patch);
/* False: it does not end at the base of a chain that has patches, or that is full. */
bool chain_prepend(struct chain_of_patches *c, const struct patch *patch);
/* Puts a merged patch in place of those that it covers.  False: the chain no longer has them. */
bool chain_replace(struct chain_of_patches *c, const struct patch *merged);
/* Makes a state of the chain its head. */
void chain_cut(struct chain_of_patches *c, uint64_t state);

/* Drops what the log has.  `saved` is the same state, or for the holder the one in its spool.  A chain
 * without that state begins anew, but only if `is_current`: a node that has just started may be behind. */
void chain_follow(struct chain_of_patches *c, uint64_t published, uint64_t saved, bool is_current);

/* The number of the latest state that is one of the other chain's; -1: there is none. */
int chain_common(const struct chain_of_patches *c, const uint64_t *states, size_t cnt);

/* What one patch in place of those from state n on would be, with the sums of their sizes. */
struct patch chain_sum(const struct chain_of_patches *c, uint32_t n);
bool chain_wants_merge(const struct chain_of_patches *c, uint64_t pin);
/* The state from which on to merge then. */
uint64_t chain_merge_start(const struct chain_of_patches *c, uint64_t pin);

/* ---- the active node's schedule ---- */

struct save_times {
    uint64_t taken_ms; /* the last patch; 0: this guest has given none */
    uint64_t tried_ms; /* the last at which a save was due */
    uint64_t saved_ms; /* the last with which the spool got everything */
};

struct save_facts {
    uint64_t now_ms;
    uint32_t save_s, copied_save_s; /* between two saves: without a standby that has the changes, and with */
    uint64_t answered_ms;           /* the standby's last answer to a patch or a question; 0: none */
    uint64_t level_ms;              /* when it last had all patches */
    uint32_t paths;                 /* in the patches that are not saved */
};

uint64_t save_next_take_ms(const struct save_times *t, const struct save_facts *x);
bool save_is_due(const struct save_times *t, const struct save_facts *x);

#endif
