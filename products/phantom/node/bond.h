/* bond.h: how a devnet gives a node its seat: it mints, and locks the new coins as the node's bond. */
#ifndef PHANTOM_NODE_BOND_H
#define PHANTOM_NODE_BOND_H

#include "products/phantom/node/client.h"
#include "products/phantom/node/home.h"

struct phantom_funder {
    struct phantom_client *client;
    const uint8_t *network;
    const struct phantom_row_profile *profile;
    const struct phantom_home_key *key; /* receives the mints and the change */
};

/* Bonds the running node in `dir`, unless it has a bond.  Its bond, payout and operator keys are made in that directory. */
int phantom_funder_bond(const struct phantom_funder *f, const char *dir, struct dsdn_error *error);

/* Waits until at least `shards` shards have certified a batch, and their committees have `seats` seats together. */
int phantom_funder_await(const struct phantom_funder *f, uint32_t shards, uint32_t seats, struct dsdn_error *error);

#endif
