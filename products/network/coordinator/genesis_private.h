/* genesis_private.h: the choice between `init --private` and `--public`, and the secrets of a private ledger.
 *
 * They are written beside the sequencer's key, before the genesis, so that no genesis exists without them. */
#ifndef DSDN_NETWORK_COORDINATOR_GENESIS_PRIVATE_H
#define DSDN_NETWORK_COORDINATOR_GENESIS_PRIVATE_H

#include "products/network/coordinator/genesis.h"

/* Refuses a missing choice, and files that are in the way, before anything is made. */
int genesis_check_privacy(const struct genesis_options *o, struct dsdn_error *error);

/* Replaces a ledger's genesis by its private form, and writes the keys and then the genesis.  After a
 * failure, no reading key is left.  The caller frees the genesis either way. */
int genesis_save_private(const struct genesis_options *o, struct dsdn_genesis *genesis,
                         struct dsdn_error *error);

#endif
