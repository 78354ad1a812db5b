/* effects.h: what other features do to a node (life.c). */
#ifndef DSDN_ROLES_REGISTRY_EFFECTS_H
#define DSDN_ROLES_REGISTRY_EFFECTS_H

#include "roles/tables.h"
#include "statemachine/catalogue.h"

/* dsdn_node_ban_clear removes the deadline of a ban that has an end; without one nothing happens. */
void dsdn_node_ban_clear(struct dsdn_context *c, const struct dsdn_row_node *node);

/* dsdn_node_cooldown_clear removes the deadline of a cooldown that is not over; without one nothing happens. */
void dsdn_node_cooldown_clear(struct dsdn_context *c, const struct dsdn_row_node *node);

/* dsdn_node_move gives a node another status, with everything that hangs on it: time, its places on the rings,
 * the sweep of its replicas.  Needs room for 1 deadline. */
void dsdn_node_move(struct dsdn_context *c, uint32_t row, uint8_t status, uint8_t cause);

/* dsdn_node_ring puts a node on the ring or takes it off, after anything it depends on changed: status, role, used
 * bytes, capacity, zone. */
void dsdn_node_ring(struct dsdn_state *s, uint32_t row);

/* dsdn_node_judge applies stake and cooldown to a node's status: docs/rules/registry.md, "judge".  Needs room for
 * 1 deadline.  `row` may be DSDN_NO_ROW: nothing happens. */
void dsdn_node_judge(struct dsdn_context *c, uint32_t row);

/* dsdn_node_fault records a proven fault: cooldown, quarantine.  Needs room for 2 deadlines. */
void dsdn_node_fault(struct dsdn_context *c, uint32_t row);

/* The same for a fault in a workload, which from protocol 6.0.0 on only bars the node from further workloads. */
void dsdn_node_compute_fault(struct dsdn_context *c, uint32_t row);

/* dsdn_node_repeated bans a node for repeated faults.  Needs room for 2 deadlines. */
void dsdn_node_repeated(struct dsdn_context *c, uint32_t row);

/* dsdn_tenure_migrate converts a node to protocol 3.0.0 (tenure.c). */
void dsdn_tenure_migrate(struct dsdn_context *c, uint32_t row);

#endif
