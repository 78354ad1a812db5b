/* repair.h: what the authority does about the health of nodes (liveness.h; docs/explanation/placement.md).
 *
 *   a node fails for the grace period,   NodeStatusSet Quarantined: it leaves the ring at once, and its
 *   or an assignment waits for it        replicas become suspect after leave_ms.  No stake is slashed.
 *   it passes its probes again           NodeStatusSet Active
 *   an assignment waits for a node that  the same two events, but it is released before its replicas become
 *   says that it cannot store chunks     suspect, because it still serves them
 *   a node fails its isolation probes    the same two events, with another reason (isolation.h)
 *   a node leaves its assignments idle   ReplicaMissingReported for another replica, to see whether it follows the log
 *   a replica fails its spot check       ReplicaMissingReported: the node must prove it within answer_ms
 *
 * When many nodes fail at once, the coordinator's own network may be the cause.  Its probes then decide
 * nothing: a node is quarantined only after it has also failed to prove a replica through the log. */
#ifndef DSDN_ROLES_AUTHORITY_REPAIR_H
#define DSDN_ROLES_AUTHORITY_REPAIR_H

#include "roles/authority/liveness.h"

/* The `reason` of these NodeStatusSet events.  A quarantine with a reason of somebody else is never lifted here. */
#define DSDN_REASON_UNREACHABLE 0xFF01u

/* dsdn_repair_quarantined is true of a node that is in quarantine because it failed its probes. */
bool dsdn_repair_quarantined(const struct dsdn_row_node *n);

/* dsdn_repair_return_ms is the batch time until which a quarantined node stays out of service because its outages are repeated;
 * 0 if they are not. */
uint64_t dsdn_repair_return_ms(const struct dsdn_state *s, const struct dsdn_row_node *n);

/* dsdn_repair_overdrawn is true of a quarantined node that stays out until leave_end, because it was out for 72 hours in 30 days.
 * Otherwise a few minutes a day would keep its replicas and their rent. */
bool dsdn_repair_overdrawn(const struct dsdn_state *s, const struct dsdn_node_health *h, const struct dsdn_row_node *n);

enum dsdn_target {
    DSDN_TARGET_GOOD,
    DSDN_TARGET_WAIT, /* a probe was requested; ask again when it is done */
    DSDN_TARGET_AVOID
};

/* dsdn_repair_target says whether a node may be assigned a replica now. */
enum dsdn_target dsdn_repair_target(struct dsdn_liveness *l, const struct dsdn_row_node *n);

/* dsdn_repair_blocked notes that a chunk waits for a node to be avoided.  The plan changes only when that node
 * leaves the ring, so it is quarantined early, if a healthy node can take its place.  `planned` is the
 * number of healthy nodes in the same plan. */
void dsdn_repair_blocked(struct dsdn_liveness *l, const struct dsdn_state *s, uint32_t chunk, uint32_t node,
                         uint32_t planned);

/* dsdn_repair_assigned does the same for a replica that is assigned already, if its node cannot store it. */
void dsdn_repair_assigned(struct dsdn_liveness *l, const struct dsdn_state *s, uint32_t chunk, uint32_t node);

/* dsdn_repair_withdraws is true of an assigned replica that its node will not prove: it is unreachable, out of service, unable to
 * write, or makes no progress.  `l` may be NULL. */
bool dsdn_repair_withdraws(const struct dsdn_liveness *l, const struct dsdn_state *s, uint32_t chunk, uint32_t node);

/* dsdn_repair_withholds is true while a workload must not be assigned to the node that its plan names: that is being probed, or
 * cannot take part in the log.  In the second case it is quarantined, if there is another worker. */
bool dsdn_repair_withholds(struct dsdn_liveness *l, const struct dsdn_state *s, const uint8_t workload[32], const uint8_t node[32]);

/* dsdn_repair_source returns a healthy node that is out of service and has a suspect replica of the chunk, or
 * DSDN_NO_ROW.  Such a node cannot make the replica live again, but others can fetch it from there. */
uint32_t dsdn_repair_source(const struct dsdn_liveness *l, const struct dsdn_state *s, uint32_t chunk);

/* Takes an event (dsdn_EVENT_*) and its struct. */
typedef void dsdn_repair_emit(void *self, uint16_t event, const void *fields);

/* dsdn_repair_plan emits the events that are due in a batch of time_ms after state s. */
void dsdn_repair_plan(struct dsdn_liveness *l, const struct dsdn_state *s, uint64_t time_ms,
                      dsdn_repair_emit *emit, void *self);

#endif
