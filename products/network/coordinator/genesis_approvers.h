/* genesis_approvers.h: names a new ledger's approvers in its genesis. */
#ifndef DSDN_NETWORK_COORDINATOR_GENESIS_APPROVERS_H
#define DSDN_NETWORK_COORDINATOR_GENESIS_APPROVERS_H

#include "products/network/coordinator/genesis.h"

/* `profile` has the rest of the genesis's profile.  It may make a key file, and then tells the user. */
int genesis_add_approvers(const struct genesis_options *o, struct dsdn_ev_genesis_declared *g,
                          struct dsdn_buffer *profile, struct dsdn_error *error);

#endif
