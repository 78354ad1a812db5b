/* tenure.h: how a node joins the ring and leaves it from protocol 3.0.0 on (docs/rules/registry.md).
 * For the reducers of the registry. */
#ifndef DSDN_ROLES_REGISTRY_TENURE_H
#define DSDN_ROLES_REGISTRY_TENURE_H

#include "roles/reducers.h"

enum dsdn_unplaced { DSDN_PLACED, DSDN_UNPLACED_NEW, DSDN_UNPLACED_WAITING }; /* column node.unplaced */

/* dsdn_tenure_inherit fills in what a registration keeps from the node's previous row, which is zero for a new node. */
void dsdn_tenure_inherit(struct dsdn_row_node *node, const struct dsdn_row_node *old);

/* dsdn_tenure_move is called after a node was given a status.  Needs room for 1 deadline. */
void dsdn_tenure_move(struct dsdn_context *c, uint32_t row);

/* dsdn_tenure_watch schedules the end of the protection of a node that has stayed out of service.  Needs room for 1 deadline. */
void dsdn_tenure_watch(struct dsdn_context *c, const struct dsdn_row_node *n);

/* dsdn_tenure_sweep handles the next replicas of a node that has stayed out of service, those after chunk `after` (zero: from
 * the first), and schedules the rest.  Needs room for 2 deadlines. */
void dsdn_tenure_sweep(struct dsdn_context *c, uint32_t row, const uint8_t after[32]);

#endif
