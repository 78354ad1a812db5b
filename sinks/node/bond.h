/* bond.h: what a node's own account must hold before it checks the results of others.  Amounts are base
 * units. */
#ifndef DSDN_SINKS_NODE_BOND_H
#define DSDN_SINKS_NODE_BOND_H

#include "roles/amount.h"
#include "roles/gas/queries.h"

enum { DSDN_WATCH_BY_DEFAULT = 20 /* one in so many results */ };

/* ChallengeOpened is not a duty, so its whole bundle pays gas, before the bond is taken. */
static inline uint64_t dsdn_challenge_gas_fee(const struct dsdn_state *s)
{
    return dsdn_capped_mul(dsdn_gas_price(s), 10000000);
}

static inline uint64_t dsdn_watch_least(const struct dsdn_state *s)
{
    return dsdn_capped_add((uint64_t)DSDN_SETTING(s, challenge_bond), dsdn_challenge_gas_fee(s));
}

/* What an operator should send, so that a few challenges or a higher price of gas do not end the checks. */
static inline uint64_t dsdn_watch_funds(const struct dsdn_state *s)
{
    return dsdn_capped_add(dsdn_watch_least(s), dsdn_capped_mul(dsdn_challenge_gas_fee(s), 4));
}

#endif
