/* serving.h: what `dsdn-coordinator serve` sets up before it runs: the data directory, the mock DA layer, and a new network if
 * the directory has none. */
#ifndef DSDN_NETWORK_COORDINATOR_SERVING_H
#define DSDN_NETWORK_COORDINATOR_SERVING_H

#include "adapters/primary.h"
#include "products/network/coordinator/genesis.h"
#include "products/network/coordinator/service.h"

enum { SERVING_PATH_CAP = 4096 };
#define SERVING_USUAL_DATA "/.dsdn/coordinator" /* after $HOME */

struct serving {
    struct coordinator_options options; /* for coordinator_run */
    struct mock_primary *primary;
    char data[SERVING_PATH_CAP], genesis[SERVING_PATH_CAP + 32], key[SERVING_PATH_CAP + 32];
    bool temporary;
};

/* options->api is set.  Without host.data the directory is ~/.dsdn/coordinator, or a temporary one for a mock network.  Without
 * host.genesis or a key they are in that directory.  `network` gives the chain ID and the settings of a new network.  *s is
 * zeroed; call serving_close even after a failure. */
int serving_open(struct serving *s, const struct coordinator_options *options, const struct genesis_options *network,
                 struct dsdn_error *error);
void serving_close(struct serving *s);

#endif
