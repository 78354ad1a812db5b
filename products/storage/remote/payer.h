/* payer.h: what the transactions of one key cost on a follower's state, and the gas fee that they offer.  Amounts are base units. */
#ifndef DSDN_STORAGE_REMOTE_PAYER_H
#define DSDN_STORAGE_REMOTE_PAYER_H

#include "services/host/follower.h"
#include "products/storage/files/outlook.h"

struct payer {
    const struct follower *follower;
    const struct dsdn_sign_key *key;
    uint64_t gas_price; /* 0: the network's minimum */
};

/* payer_now is the time by the clock, or the log's if that is later: rent accrues while the log is idle. */
uint64_t payer_now(const struct follower *f);
/* payer_rent_view: an owner's rent as of now; valid until the follower's next turn. */
struct dsdn_rent_view payer_rent_view(const struct follower *f, const uint8_t owner[32]);

/* payer_event_gas is what one event with a payload of this size adds to its transaction, and payer_fee the fee of a transaction whose
 * events add `gas`. */
uint64_t payer_event_gas(uint32_t event, uint32_t payload_len);
uint64_t payer_fee(const struct payer *p, uint64_t gas);

/* payer_transfer_fees: the flat fee and the price of the rows that a transfer adds, without gas. */
uint64_t payer_transfer_fees(const struct payer *p, const uint8_t to[32], uint64_t units);

/* payer_offer signs one of the payer's bundles again, with FeeOffered in front and, unless it has an expiry, valid for an hour.  It
 * leaves *bundle alone if there is no price, if it has an offer already, or if it is exempt and the payer has named no price.  The new
 * bytes are the builder's. */
int payer_offer(const struct payer *p, struct dsdn_batch_builder *builder, struct dsdn_view *bundle, struct dsdn_error *error);

#endif
