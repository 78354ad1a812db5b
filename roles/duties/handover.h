/* handover.h: moving replicas to nodes that joined after a chunk was placed (docs/explanation/placement.md, "Rebalancing").
 *
 * The holder submits ReplicaReleased, and the chunk is repaired like any other. */
#ifndef DSDN_ROLES_DUTIES_HANDOVER_H
#define DSDN_ROLES_DUTIES_HANDOVER_H

#include "roles/tables.h"

/* dsdn_handover_period is the time between two moves from one node: 30 seconds, or a twentieth of
 * liveness_timeout_ms if that is less. */
uint64_t dsdn_handover_period(const struct dsdn_state *s);

/* dsdn_handover_timely: a replica that left this node now would forfeit little rent, because the node has just had
 * its receipt, or does not collect any. */
bool dsdn_handover_timely(const struct dsdn_state *s, uint32_t node);

/* dsdn_handover_at_rest: the holder's replica is live, and nothing else is happening to the chunk. */
bool dsdn_handover_at_rest(const struct dsdn_state *s, uint32_t chunk, uint32_t holder);
/* dsdn_handover_emptier: a uses less of its capacity than b. */
bool dsdn_handover_emptier(const struct dsdn_row_node *a, const struct dsdn_row_node *b);

/* dsdn_handover_target returns the node that should take over the holder's replica of a chunk, or DSDN_NO_ROW.
 * All three are rows. */
uint32_t dsdn_handover_target(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk, uint32_t holder);

/* dsdn_handover_next examines the next few replicas of a node, those after the chunk key in `cursor`, and
 * returns the first chunk to hand over, or DSDN_NO_ROW.  It advances the cursor, which starts as zero and wraps
 * around.  Examining only a few bounds what a newcomer receives from all nodes together, however many there are. */
uint32_t dsdn_handover_next(const struct dsdn_state *s, uint64_t time_ms, uint32_t holder, uint8_t cursor[32]);

#endif
