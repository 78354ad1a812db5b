/* liveness.h: what one coordinator knows about the health of the storage nodes, and whom to probe next
 * (docs/explanation/placement.md, "Failure detection").
 *
 * A probe connects to the node's registered address, authenticates it, and requests one random block of one
 * random live replica.  It costs nothing in the log.  The caller does the I/O:
 *
 *     dsdn_liveness_step(l, state, clock, &error);
 *     while (there is room && dsdn_liveness_next(l, state, &probe)) start it;
 *     ... and when one ends:  dsdn_liveness_done(l, &probe, result);
 *
 * A node can pass its probes and yet have stopped following the log, for example without access to Celestia.  It is *stalled*,
 * and its probes count as failed, if it submits nothing
 *   - for half of liveness_timeout_ms, in which four heartbeats are due; or
 *   - while it has been assigned a replica for a grace period.  That alone may be the fault of the uploader, so after half of
 *     this time it is asked for a proof through the log, and the second half counts only while that request is open.
 *     A node without replicas cannot be asked; its time counts while another node has the chunk.
 * Neither happens while no other node submits anything.
 *
 * repair.h turns the results into events.  Only downtime is persistent: after a restart every node is unknown.
 * Nodes and chunks are kept by key, so the functions may be given different copies of the state. */
#ifndef DSDN_ROLES_AUTHORITY_LIVENESS_H
#define DSDN_ROLES_AUTHORITY_LIVENESS_H

#include "roles/authority/decline.h"
#include "roles/authority/downtime.h"
#include "roles/authority/isolation.h"
#include "roles/authority/transfers.h"

#define DSDN_LIVENESS_STRIKES 3u /* failures in a row that confirm a failure of a node or of a replica */
#define DSDN_LIVENESS_DOUBTS  8u /* failed replicas that are tracked for one node */

struct dsdn_liveness_clock {
    uint64_t ticks_ms; /* monotonic, never 0 */
    uint64_t log_ms;   /* the network's clock; it stands still while no DA layer makes progress */
    uint64_t unix_ms;  /* only for display */
};

enum dsdn_probe_result {
    DSDN_PROBE_PASSED,
    DSDN_PROBE_BAD_REPLICA, /* the node answered, but did not return the block */
    DSDN_PROBE_UNREACHABLE,
    DSDN_PROBE_SKIPPED /* a local failure, which says nothing about the node */
};

struct dsdn_probe {
    uint8_t node[32];
    char address[65];
    uint8_t chunk[32], leaf_root[32];
    uint32_t size; /* of the chunk; 0: the node has no replica to check */
    enum dsdn_decline declines; /* set by the caller with the result */
};

/* A replica that failed its last spot check. */
struct dsdn_doubt {
    uint8_t chunk[32];
    uint64_t noted_ms; /* batch time of the first failure */
    uint32_t strikes;
    bool is_withheld; /* the node has proved it in the log since then, so it has the bytes */
};

/* A probe that gets no response takes ten seconds or more.  Those that probably will take long share a part of the
 * caller's slots, so that nodes which do respond are always probed at once. */
enum dsdn_probe_lane {
    DSDN_LANE_PROMPT,
    DSDN_LANE_SLOW,   /* an Active node whose last probe missed it or was slow: half of the slots */
    DSDN_LANE_ABSENT, /* the same for any other node, or it was not probed yet: a quarter */
    DSDN_LANES
};

/* What the running survey has found of a node.  At its end these replace the members of the same names. */
struct dsdn_node_survey {
    bool holds, assigned, fetchable, asked;
    uint32_t seen;
    uint8_t sample[32];
    struct dsdn_isolation isolation; /* only `spare` and `seen` */
};

struct dsdn_node_health {
    uint8_t id[32];
    char address[65];
    bool watched, active, holds; /* it is probed; it is Active; it has replicas, not counting those that were rebuilt while it is out of service */
    bool probing, wanted;        /* a probe is running; somebody waits for a recent result */
    bool blocks;                 /* an upload or a repair waits because the plan names this node */
    bool receiving;              /* it declines, and has an assignment from before */
    bool slow;                   /* its last probe missed it, or took more than three seconds */
    enum dsdn_probe_lane lane;   /* of the running probe */
    uint32_t probes;             /* that have a result */
    uint32_t passes, strikes;    /* consecutive probes after which it was healthy, or was not */
    uint32_t misses;             /* consecutive probes that did not reach it */
    uint64_t due_ticks, begun_ticks, probed_ticks, probed_log_ms;
    uint64_t contact_ticks, contact_unix_ms; /* of the last probe that reached it; 0: none */
    uint64_t failed_ticks, failed_log_ms;    /* of the first of `strikes` */
    uint64_t declined_ticks;                 /* since when it says that it cannot store new chunks; 0: it does not */
    enum dsdn_decline decline;               /* why */
    uint64_t failing_ms;                     /* network time over which the strikes were observed */
    uint8_t sample[32];                      /* a random replica; it does not change while the node misses or is stalled */
    uint32_t seen;                           /* weight of the replicas that the last survey has met */
    uint64_t forgiven_ms;                    /* network time at which its past outages no longer count */
    uint64_t nonce;                          /* its highest in the log: it rises with everything that the node submits */
    uint64_t quiet_ms, idle_ms;              /* network time since then: all of it; with an assignment waiting */
    uint64_t rest_ms;                        /* batch time until which assignments cause no new request for a proof */
    bool assigned, fetchable;                /* it has an assigned replica; of a chunk that another node has */
    bool asked;                              /* a request for a proof is open */
    bool stalled;
    struct dsdn_isolation isolation;
    struct dsdn_node_survey found;
    struct dsdn_downtime downtime;
    uint32_t doubt_cnt;
    struct dsdn_doubt doubts[DSDN_LIVENESS_DOUBTS];
};

/* As of the last survey.  A replica is available if it is live and not known to be unreachable or bad. */
struct dsdn_liveness_totals {
    uint32_t reachable, unreachable, unknown; /* watched nodes */
    uint64_t available, unavailable;          /* live replicas */
    uint64_t degraded, lost; /* stored chunks with fewer available replicas than wanted; of those, with none */
    uint32_t declining;      /* reachable nodes, of any status */
};

/* Zeroed before the first use, except for the first two members. */
struct dsdn_liveness {
    uint64_t random;     /* a secret seed */
    uint32_t probes_max; /* that the caller runs at once; 0: no limit */
    struct dsdn_node_health *nodes; /* sorted by id */
    uint32_t cnt, cap, running[DSDN_LANES];
    struct dsdn_liveness_clock now;
    uint64_t grace_ms, batch_ms, survey_ticks;
    uint64_t surveyed_ms;       /* batch time of the last survey */
    uint64_t silent_ms;         /* network time since any node submitted something */
    uint32_t stalled;           /* nodes of any status that answer, have replicas and are stalled */
    uint32_t up, down, pending; /* Active nodes: healthy; failing and holding replicas; not probed yet */
    uint32_t declining;         /* of those that are up */
    uint32_t lagging;           /* reachable nodes of any status that decline because of the log */
    uint64_t distrusted_ms;     /* network time at which too many of them last failed */
    struct dsdn_liveness_totals totals, found; /* the running survey counts chunks and replicas in `found` */
    uint32_t next_chunk;        /* of the running survey; 0: there is none */
    uint64_t counted_clock;     /* fair clock reading up to which downtime is counted */
    bool downtime_changed;      /* the caller clears it */
    struct dsdn_transfers transfers;
    uint64_t results[DSDN_PROBE_SKIPPED + 1];
};

void dsdn_liveness_free(struct dsdn_liveness *l);

/* dsdn_liveness_grace is how long a node may fail before its replicas are given up: 7.5 minutes, or three
 * quarters of liveness_timeout_ms if that is less.  A node is probed 15 times in this period. */
uint64_t dsdn_liveness_grace(const struct dsdn_state *s);

/* dsdn_liveness_step sets the clock.  At most once a second it also surveys the state: it finds new nodes,
 * draws the replicas to check and updates the totals.  A large state takes several calls.  NO_MEMORY. */
int dsdn_liveness_step(struct dsdn_liveness *l, const struct dsdn_state *s, struct dsdn_liveness_clock now,
                       struct dsdn_error *error);

/* dsdn_liveness_next returns a probe that is due; false: none.  Each one must end in dsdn_liveness_done. */
bool dsdn_liveness_next(struct dsdn_liveness *l, const struct dsdn_state *s, struct dsdn_probe *out);
void dsdn_liveness_done(struct dsdn_liveness *l, const struct dsdn_probe *probe, enum dsdn_probe_result result);

/* dsdn_liveness_find returns NULL for a node that is not watched.  Valid until the next step. */
struct dsdn_node_health *dsdn_liveness_find(const struct dsdn_liveness *l, const uint8_t id[32]);

/* dsdn_liveness_recent is true if the node's last result is at most five seconds old.  From half that age on,
 * it has the node probed soon. */
bool dsdn_liveness_recent(const struct dsdn_liveness *l, struct dsdn_node_health *h);

/* A third of the nodes may fail together; in a small network two, but never more than half.  Beyond that the
 * coordinator distrusts its probes. */
static inline bool dsdn_liveness_too_many(uint32_t failed, uint32_t healthy)
{
    return !healthy || (failed > (failed + healthy) / 3 && (failed > 2 || failed > healthy));
}

static inline bool dsdn_liveness_distrusts(const struct dsdn_liveness *l)
{
    return dsdn_liveness_too_many(l->down, l->up);
}

static inline bool dsdn_node_unreachable(const struct dsdn_node_health *h)
{
    return h->misses >= DSDN_LIVENESS_STRIKES;
}

/* dsdn_liveness_unstable is true of a node that has had too many outages of late.  Otherwise a node could keep its
 * replicas and their rent by coming up for a moment in every grace period. */
bool dsdn_liveness_unstable(const struct dsdn_liveness *l, const struct dsdn_node_health *h);

/* dsdn_liveness_wants_proof is true of a node that should be asked whether it still follows the log. */
bool dsdn_liveness_wants_proof(const struct dsdn_liveness *l, const struct dsdn_node_health *h);

/* NULL if the node has no such replica, or its chunk is about to go. */
const struct dsdn_row_replica *dsdn_liveness_replica(const struct dsdn_state *s, const uint8_t chunk[32], const uint8_t node[32]);

/* dsdn_node_bad_replicas counts the replicas whose failure is confirmed. */
uint32_t dsdn_node_bad_replicas(const struct dsdn_node_health *h);

#endif
