/* hold.h: decides when the output that a program has written after a sync may leave its node, and what the
 * lease says about that (docs/explanation/services.md).  A pure state machine.
 *
 * The lease says where the writes are that were synced and then confirmed.  Output leaves only if that stays
 * true, both of the lease in the log and of the one on its way there:
 *
 *     SYNCED_ON_STANDBY ──the standby is silent, leaves or is another──▶ SYNCED_ON_HOLDER
 *     output waits for it ◀─────────────it has caught up─────────────── output does not wait
 *
 * At most one such change is on its way at a time.  A node that the lease does not vouch for is outdated, and
 * starts the service only at the owner's command.  The lease names a journal and not a node, so a standby
 * that has lost its disk is outdated too. */
#ifndef DSDN_COMPUTE_SERVICE_HOLD_H
#define DSDN_COMPUTE_SERVICE_HOLD_H

#include "products/compute/service/request.h"

enum {
    HOLD_TRIAL_SHARE = 4,  /* of the patience, for which output waits for a standby that is catching up */
    HOLD_RETRY_MS = 10000, /* after that was too short */
};

enum hold_guest {
    HOLD_GUEST_NONE,  /* or it has not said yet */
    HOLD_GUEST_BLIND, /* it cannot see syncs */
    HOLD_GUEST_GATED,
};

struct hold_facts {
    uint64_t now_ms, patience_ms;
    struct service_synced published, spooled;
    bool current; /* as in struct failover_facts */
    enum hold_guest guest;
    bool on_trial; /* what the guest writes may still be undone, and is not copied */

    bool has_peer, peer_is_silent;
    uint64_t standby;      /* its journal; 0: it has not answered lately */
    bool standby_is_level; /* it has just had all patches */
    bool standby_leaves;   /* it is stopping, or has lost its place */
};

/* Zero at the start of a guest.  Its questions are numbered from 1, and one is open at a time. */
struct hold {
    uint64_t asked, asked_ms, answered;
    uint64_t copied, copied_to; /* that journal has a patch that was begun after that question; 0: none has */
    uint64_t retry_ms;
    bool is_alone; /* the log has shown SYNCED_ON_HOLDER, and the spool has not changed that */
};

struct hold_decision {
    bool passes;                  /* the output of the open question */
    bool wants_copy;              /* it waits for a patch to reach the standby */
    struct service_synced synced; /* for the lease; write it before the next step, or not at all */
};

void hold_ask(struct hold *h, uint64_t now_ms);
/* Only for the holder of the lease. */
struct hold_decision hold_step(struct hold *h, const struct hold_facts *facts);

static inline bool hold_is_waiting(const struct hold *h)
{
    return h->asked > h->answered;
}

/* ---- other changes of the lease ---- */

/* Whether a node that is not the holder, or has lost its files, may lack confirmed writes. */
bool hold_is_outdated(struct service_synced synced, bool released, uint64_t journal);
/* A new holder has no standby that has caught up. */
struct service_synced hold_after_claim(struct service_synced synced);
/* `is_saved`: the holder's disk has nothing that the bucket lacks. */
struct service_synced hold_after_release(struct service_synced synced, bool is_saved);

#endif
