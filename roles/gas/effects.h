/* effects.h: takes gas fees and pays the sequencer. */
#ifndef DSDN_ROLES_GAS_EFFECTS_H
#define DSDN_ROLES_GAS_EFFECTS_H

#include "roles/reducers.h"

/* The members of struct dsdn_fees. */
void dsdn_gas_rows(const struct dsdn_state *s, uint32_t bundles, uint32_t events, uint32_t *rows);
dsdn_outcome dsdn_gas_charge(struct dsdn_context *c, const struct dsdn_bundle *bundle, const struct dsdn_op *ops, bool *exempt);
void dsdn_gas_account(struct dsdn_context *c, const struct dsdn_bundle *bundle, const struct dsdn_op *ops,
                      const dsdn_outcome *outcomes, bool exempt);

/* dsdn_publisher_reward pays the sequencer's share of `reward` out of *promise, which holds at least a tenth of it.  The engine has
 * reserved the rows. */
void dsdn_publisher_reward(struct dsdn_context *c, uint64_t *promise, uint64_t reward);

/* dsdn_fee_pay moves a fee from the author's account to the sequencer, the validators and the treasury.  The caller has checked that
 * the author can spend it. */
void dsdn_fee_pay(struct dsdn_context *c, uint64_t fee);

/* dsdn_publisher_pay is the same for a fee that goes to the sequencer alone. */
void dsdn_publisher_pay(struct dsdn_context *c, uint64_t fee);

/* dsdn_proofs_price is dsdn_price for an event that also causes first proofs.  It must be the last check: BALANCE_TOO_LOW. */
dsdn_outcome dsdn_proofs_price(struct dsdn_context *c, uint32_t proofs, uint32_t rows);

/* dsdn_quota_use charges the author, which is this node, for giving up a replica.  It must be the last check: BALANCE_TOO_LOW. */
dsdn_outcome dsdn_quota_use(struct dsdn_context *c, const struct dsdn_row_node *node);

/* dsdn_fee_deduct pays for `gas` at the minimum price out of *promise, but no more than `most`, which the promise must hold.  It
 * returns the fee, and may set one deadline. */
uint64_t dsdn_fee_deduct(struct dsdn_context *c, uint64_t *promise, uint64_t gas, uint64_t most);

/* dsdn_gas_proof_requested makes one more proof of the node free, whatever its outcome.  It inserts no row: a node has one from its
 * first free heartbeat on. */
void dsdn_gas_proof_requested(struct dsdn_state *s, const uint8_t node[32]);

#endif
