/* midstates.h: hands the store the midstates that came with a fetched leaf. */
#ifndef DSDN_SINKS_NODE_MIDSTATES_H
#define DSDN_SINKS_NODE_MIDSTATES_H

#include "log/midstates.h"
#include "sinks/node/node.h"

/* For a job of dsdn_node_leaf or dsdn_node_large_leaf.  They must last as long as its bytes. */
void dsdn_node_leaf_midstates(struct dsdn_node_job *job, const struct dsdn_midstates *midstates);

#endif
