/* spending.h: what a draft costs its signer, and DIR/spent, which has the costs of the last 24 hours. */
#ifndef PHANTOM_SIGNER_SPENDING_H
#define PHANTOM_SIGNER_SPENDING_H

#include "products/phantom/wallet/draft.h"

/* The most that the owner of `keys` can lose by a valid draft, including the fee.  `bond` is the network's
 * full bond. */
uint64_t phantom_draft_cost(const struct phantom_draft *draft, const struct phantom_keys *keys,
                            uint64_t bond);

struct phantom_charge {
    uint64_t time_ms, amount;
    uint8_t id[32];
};

/* USAGE if the charge would take the last 24 hours above the limit.  Otherwise, with `commit`, it is added
 * durably.  One id counts once. */
int phantom_spending_charge(const struct dsdn_io *io, const char *dir, const struct phantom_charge *charge,
                            uint64_t limit, bool commit, struct dsdn_error *error);

#endif
