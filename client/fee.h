/* fee.h: the gas fees that the client offers, and what they add to a quote.  Amounts are base units. */
#ifndef DSDN_CLIENT_FEE_H
#define DSDN_CLIENT_FEE_H

#include "client/agent.h"

/* client_fee_of is the fee of a transaction with this one event; `fields` is its struct. */
uint64_t client_fee_of(const struct dsdn *a, uint32_t event, const void *fields);

/* client_fee_bound is the most that `cnt` events of this type and payload size cost, even in a transaction each. */
uint64_t client_fee_bound(const struct dsdn *a, uint32_t event, uint32_t payload_len, uint64_t cnt);

/* client_fee_offer signs one of the client's own bundles again, with FeeOffered in front and valid for an hour.  It leaves *bundle
 * alone if there is no price, if it has an offer already, or if it is exempt and the user has named no price.  The new bytes are
 * the builder's. */
int client_fee_offer(const struct dsdn *a, struct dsdn_batch_builder *builder, struct dsdn_view *bundle, struct dsdn_error *error);

#endif
