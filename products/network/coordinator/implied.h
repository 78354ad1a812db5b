/* implied.h: the guard of `dsdn-coordinator` without arguments, whose user may only have wanted its usage. */
#ifndef DSDN_NETWORK_COORDINATOR_IMPLIED_H
#define DSDN_NETWORK_COORDINATOR_IMPLIED_H

#include "products/network/coordinator/serving.h"

/* Takes the arguments of serving_open.  USAGE: serving could give a network a second sequencer, or create a
 * second network beside one that this machine knows. */
int implied_serve_check(const struct coordinator_options *o, const struct genesis_options *network,
                        struct dsdn_error *error);

#endif
