/* release.h: replicas that the node gives up at its operator's request.  Not for an outdated network. */
#ifndef DSDN_SINKS_NODE_RELEASE_H
#define DSDN_SINKS_NODE_RELEASE_H

#include "sinks/node/node.h"

enum { DSDN_NODE_RELEASES = 16 }; /* in one transaction */

/* dsdn_node_release puts ReplicaReleased into the next transaction, once.  False: that has no room for more. */
bool dsdn_node_release(struct dsdn_node *n, const uint8_t chunk[32]);
/* dsdn_node_releasing is true while the log may still apply a release. */
bool dsdn_node_releasing(const struct dsdn_node *n);
/* dsdn_node_may_release: the node (a row) has quota and gas to spare for it. */
bool dsdn_node_may_release(const struct dsdn_state *s, uint32_t node);

#endif
