/* node.h: what the subcommands of `dsdn node` share. */
#ifndef DSDN_APPS_DSDN_NODE_H
#define DSDN_APPS_DSDN_NODE_H

#include "client/agent.h"

/* Finds the row of a node that the user operates.  `name` is its id or the first digits of that; NULL means the node of
 * --node-key, or of the user's own key. */
int node_find(const struct agent *a, const char *name, uint32_t *row, struct dsdn_error *error);

/* Submits NodeUpdated and waits for it.  NULL and 0 keep the present values. */
int node_update(struct agent *a, uint32_t row, const char *zone, const char *address, uint64_t capacity_gb,
                struct dsdn_error *error);

/* `dsdn node retire` (retire.c). */
int node_retire(const struct options *o, const char *name, struct dsdn_error *error);

#endif
