/* failover.h: decides which of a service's nodes is active (docs/explanation/services.md).  A pure state
 * machine.
 *
 * The lease in the service's bucket names the active node.  Every write to it is conditional, so the log lets
 * only one node hold it. This machine decides when to write it, and when to believe it.
 *
 * The holder serves only for FAILOVER_STALE_MS after it has read the lease, or after it has sent a probe that
 * the standby answered without a claim.  A node that has taken the lease by force waits longer than that, or
 * for the word of the one that had it.  So the two never serve at the same time. */
#ifndef DSDN_COMPUTE_SERVICE_FAILOVER_H
#define DSDN_COMPUTE_SERVICE_FAILOVER_H

#include "products/compute/service/request.h"

enum {
    FAILOVER_STALE_MS = 10000, /* for which a lease that was current still counts as such */
    FAILOVER_FENCE_MS = FAILOVER_STALE_MS + 3000, /* the rest is for the log to reach both nodes */
    FAILOVER_FORGOT_TIMEOUTS = 4, /* for which a holder without its files waits to be replaced */
    FAILOVER_FAULTY_MS =
        3600000,                /* for which a node that could not start the service is not handed it again */
    FAILOVER_ASK_TIMEOUTS = 10, /* between two questions to a node that answers only through the log */
};

enum failover_holder { FAILOVER_NOBODY, FAILOVER_SELF, FAILOVER_PEER };

struct failover_facts {
    uint64_t now_ms; /* never 0 */
    uint64_t timeout_ms;
    uint64_t described_ms; /* when the newest description came, which may name another peer */

    bool listed, first, has_peer; /* by the newest description */
    bool paid;                    /* our contract runs */
    bool paused;                  /* the node is stopping, or a workload has the slot */
    bool prepared;                /* it has the layers */
    bool broken;                  /* the last attempt to start failed, and not because of the program */
    bool listening;

    /* The lease in the log, as it was last read. */
    bool current; /* it has just been read from the newest state */
    uint64_t read_ms; /* when the source of that state last answered; 0: `current` implies that */
    enum failover_holder holder;
    bool released; /* by that holder */
    bool alone;    /* the holder cannot reach its standby */
    bool asked;    /* the standby waits for the holder to write it again */
    uint64_t term, version;
    bool forced; /* we took it from a node that had not released it, and have not run the service since */
    bool forgot; /* it is ours, but this node has lost the files that it had then */
    bool outdated; /* this node may lack confirmed writes (hold.h), and the owner has not given them up */
    bool is_sole;  /* only the disk of this holder has some */

    /* What our spool has on its way to the log. */
    bool claiming, releasing, asking;
    bool rolled_back; /* the log has had that claim before, so saves may follow it */

    /* The last answer of the holder, or else of the other node, and when that probe was sent; 0: there is
     * none. */
    struct service_probe peer;
    uint64_t peer_ms;
    bool peer_was_holder; /* with `forced`: we took the lease from that node */
    bool peer_has_disk;   /* and it still has the /data of its term */
};

enum failover_action {
    FAILOVER_WAIT,
    FAILOVER_ASK,      /* the holder, through the log, whether it is alive */
    FAILOVER_CLAIM,    /* the lease */
    FAILOVER_WITHDRAW, /* the claim that is in the spool */
    FAILOVER_FENCE,    /* the lease is ours, but its last holder may still serve */
    FAILOVER_RETURN,   /* release it unused, because that node is back with newer data */
    /* Only the holder gets these.  Any other node discards the program and its /data. */
    FAILOVER_RUN,
    FAILOVER_PAUSE,   /* stop the program, and save */
    FAILOVER_RELEASE, /* the same, and give up the lease */
};

struct failover_decision {
    enum failover_action action;
    enum service_role role; /* requests are passed to the program only in SERVICE_SERVING */
    bool alone;             /* for the lease */
    bool faulty;            /* for probes */
    bool has_standby;
    bool awaits_owner;      /* it would start the service, if it were not outdated */
    uint64_t sure_until_ms; /* the holder passes on no request from then on, unless a later step allows it */
};

/* Zero at the start.  Nothing of it has to survive a restart. */
struct failover {
    uint64_t stepped_ms, awake_ms; /* the last step, and the first after a gap */
    uint64_t current_ms, read_ms;
    uint64_t term, version, written_ms; /* of the lease, and when that version was first seen */
    uint64_t silent_ms;                 /* since when the holder has not answered, while we had the log */
    uint64_t vacant_ms, asked_ms, broken_ms, forced_ms, forgot_ms; /* since when each has been so; 0: it is not */
    uint64_t faulty_until_ms;
    bool answered; /* the holder has answered a question during this silence */
};

/* Long enough for a few probes, and short enough for a commit to get ahead of a takeover. */
static inline uint64_t failover_notice_ms(uint64_t timeout_ms)
{
    return timeout_ms / 3;
}

/* Call it at least once a second. */
struct failover_decision failover_step(struct failover *f, const struct failover_facts *facts);

#endif
