/* checks.h: shares the errands and slots for other nodes' results (CHECK and WATCH) among their operators.
 *
 * A worker decides how many results it has and how slowly it serves them.  So its operator gets only a part
 * of the errands and one slot for matrix products, operators take turns, and a slow check gives way to one
 * that waits. */
#ifndef DSDN_SINKS_NODE_CHECKS_H
#define DSDN_SINKS_NODE_CHECKS_H

#include "sinks/node/private.h"

#define CHECK_NOT_AWAITED UINT64_MAX /* due_ms of an errand whose result does not lapse without this node */

/* node_check_errand finds or adds the errand for a result, and marks it as due.  NULL: it has to wait for a
 * place. */
struct errand *node_check_errand(struct dsdn_node *n, enum purpose purpose,
                                 const struct dsdn_row_execution *x, uint64_t due_ms);

/* node_check_precedes: is it a's turn before b's? */
bool node_check_precedes(const struct errand *a, const struct errand *b);

/* node_check_has_slot: may this CHECK start now? */
bool node_check_has_slot(const struct dsdn_node *n, const struct errand *e);

void node_check_started(struct dsdn_node *n, struct errand *e, uint64_t now_ms);

/* node_check_interrupt returns a CHECK that has used up its turn while another waits for its slot, or NULL.
 * The errand waits again, for a longer turn, and the caller stops its run. */
struct errand *node_check_interrupt(struct dsdn_node *n, const struct dsdn_node_view *v);

#endif
