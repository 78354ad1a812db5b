/* fee.h: the gas fees that the client offers, and what they add to a quote.  Amounts are base units. */
#ifndef DSDN_CLIENT_FEE_H
#define DSDN_CLIENT_FEE_H

#include "client/agent.h"
#include "products/storage/remote/payer.h"

static inline struct payer client_payer(const struct dsdn *a)
{
    return (struct payer){&a->follower, &a->key, a->options.gas_price};
}

/* client_fee_of is the fee of a transaction with this one event; `fields` is its struct. */
uint64_t client_fee_of(const struct dsdn *a, uint32_t event, const void *fields);

/* client_fee_bound is the most that `cnt` events of this type and payload size cost, even in a transaction each. */
uint64_t client_fee_bound(const struct dsdn *a, uint32_t event, uint32_t payload_len, uint64_t cnt);

#endif
