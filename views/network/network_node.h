/* network_node.h: what the log alone says about a node's place in the network. */
#ifndef DSDN_VIEWS_NETWORK_NETWORK_NODE_H
#define DSDN_VIEWS_NETWORK_NETWORK_NODE_H

#include "roles/tables.h"

/* What a node adds to the network's capacity, and to its free capacity, according to the log. */
uint64_t network_node_capacity(const struct dsdn_row_node *n);
uint64_t network_node_free(const struct dsdn_row_node *n);

/* network_node_at finds a node that is registered at an address and has not left.  NULL: there is none. */
const struct dsdn_row_node *network_node_at(const struct dsdn_state *s, const char *address);

#endif
