/* devnet.h: a network on one machine, with one process for each node (docs/reference/phantom-node.md). */
#ifndef PHANTOM_NODE_DEVNET_H
#define PHANTOM_NODE_DEVNET_H

#include "products/phantom/node/node.h"

/* These shape a new network.  Zero and NULL select the defaults. */
struct phantom_devnet_shape {
    uint32_t seats, shards;
    const char *pow;       /* "blake3" or "randomx" */
    const char *constants; /* for phantom_home_set_constants */
    bool unbonded;         /* the seats are those of the genesis */
};

/* Runs until a signal stops it.  Of `node` it uses dir, http, witness_ms, checkpoint_every and lines.  `announce` gets the first node's
 * URL once all committees are complete. */
int phantom_devnet_run(const struct phantom_devnet_shape *shape, const struct phantom_node_options *node, void (*announce)(const char *url),
                       struct dsdn_error *error);

#endif
