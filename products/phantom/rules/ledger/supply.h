/* supply.h: where the coins of one shard are, and whether they add up. */
#ifndef PHANTOM_RULES_LEDGER_SUPPLY_H
#define PHANTOM_RULES_LEDGER_SUPPLY_H

#include "products/phantom/rules/catalogue.h"

struct phantom_supply {
    uint64_t output_cnt;
    uint64_t outputs, immature; /* units in all outputs, and in those that are not mature yet */
    uint64_t held;              /* bonds, and unpaid fees and payouts */
    uint64_t minted, imported, exported;
    uint64_t balances; /* in the hub: the sum of the balances of all shards */
};

/* Reads every output.  ROOT, with the figures in the message, unless outputs + held = minted + imported - exported and, in the
 * hub, balances = minted <= cap.  *supply is filled in either case. */
int phantom_supply_check(const struct dsdn_state *s, struct phantom_supply *supply, struct dsdn_error *error);

#endif
