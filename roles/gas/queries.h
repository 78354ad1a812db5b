/* queries.h: what a bundle pays for gas, and who is exempt (docs/rules/gas.md).  Nothing here changes the state. */
#ifndef DSDN_ROLES_GAS_QUERIES_H
#define DSDN_ROLES_GAS_QUERIES_H

#include "roles/tables.h"
#include "statemachine/gas.h"

/* What the genesis of a new public network declares. */
#define DSDN_GAS_PRICE_PUBLIC            8
#define DSDN_PUBLISHER_REWARD_BPS_PUBLIC 500

/* dsdn_gas_charged: fees exist, which takes protocol 3.0.0 and feature level 1. */
bool dsdn_gas_charged(const struct dsdn_state *s);

/* dsdn_gas_price is the minimum price in force; 0: gas is off. */
uint64_t dsdn_gas_price(const struct dsdn_state *s);

/* What a bundle's bytes say about its fee. */
struct dsdn_fee_terms {
    struct dsdn_weight weight;
    bool offered;          /* it begins with FeeOffered, */
    uint64_t limit, price; /* which says this */
};
/* dsdn_fee_terms reads them from a bundle that dsdn_prepare has accepted; `ops` are its events. */
struct dsdn_fee_terms dsdn_fee_terms(const struct dsdn_reducer *reducers, const struct dsdn_bundle *bundle, const struct dsdn_op *ops);

/* dsdn_fee_due sets *fee to what a bundle that is not exempt owes when the minimum price is `least`.  It returns OK, or why no
 * balance could make its events run: FEE_TOO_LOW or OUT_OF_GAS. */
dsdn_outcome dsdn_fee_due(const struct dsdn_fee_terms *terms, uint64_t least, uint64_t *fee);

/* dsdn_gas_exempt: would a bundle of duties by this author be exempt at time_ms, after `pending` more gas has been counted against
 * the author's allowance? */
bool dsdn_gas_exempt(const struct dsdn_state *s, const uint8_t author[32], uint64_t time_ms, uint64_t pending);

/* dsdn_gas_to_spare: gas is off, or this author has more than half of its allowance left. */
bool dsdn_gas_to_spare(const struct dsdn_state *s, const uint8_t author[32]);

/* dsdn_gas_left is how much more gas can be counted against this author's allowance, if it has one; UINT64_MAX if gas is off. */
uint64_t dsdn_gas_left(const struct dsdn_state *s, const uint8_t author[32]);

/* dsdn_proof_fee is the fee for causing one first proof; 0 if gas is off. */
uint64_t dsdn_proof_fee(const struct dsdn_state *s);

/* dsdn_quota_left is how many replicas a node can release or report missing at time_ms without that fee; UINT64_MAX if gas is off. */
uint64_t dsdn_quota_left(const struct dsdn_state *s, const struct dsdn_row_node *node, uint64_t time_ms);

#define DSDN_PUBLISHERS_MAX 256u
/* dsdn_publishers lists the accounts that receive the sequencer's share: the members of the committee, or else the sequencer's
 * key.  Returns how many there are.  The keys are valid until the next event. */
uint32_t dsdn_publishers(const struct dsdn_state *s, const uint8_t *accounts[DSDN_PUBLISHERS_MAX]);

/* dsdn_fee_totals is the row fee_total, or zeros. */
struct dsdn_row_fee_total dsdn_fee_totals(const struct dsdn_state *s);

#endif
