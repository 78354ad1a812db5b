/* effects.h: what rows cost (docs/rules/README.md, "Price"), money that is promised, and slashes.
 *
 * A promise is supply.shared or a column of escrow.def.  Their sum is supply.held.  Only the functions here
 * move units into, out of and between them, so that the books (books.h) see every movement. */
#ifndef DSDN_ROLES_CHAIN_EFFECTS_H
#define DSDN_ROLES_CHAIN_EFFECTS_H

#include "roles/amount.h"
#include "roles/chain/books.h"
#include "roles/reducers.h"

/* dsdn_price_of: what the author of this event pays for `rows` permanent rows: dsdn_row_price (price.h), or
 * 0 for the sequencer's own events. */
uint64_t dsdn_price_of(const struct dsdn_context *c, uint32_t rows);

/* dsdn_price has the author pay it: OK, or BALANCE_TOO_LOW when he cannot spend as much; then nothing moved.  It is the
 * last check of a reducer: what follows it must end with OK. */
dsdn_outcome dsdn_price(struct dsdn_context *c, uint32_t rows);

/* dsdn_chain_charge moves units of an account to the treasury: the fee of a direct bundle, a bond that is lost.  The caller saw that they
 * are there. */
void dsdn_chain_charge(struct dsdn_state *s, const uint8_t account[32], uint64_t units, enum dsdn_move_reason reason);

/* The catalogue's `charge`. */
void dsdn_chain_charge_direct(struct dsdn_state *s, const uint8_t account[32], uint64_t units);

/* dsdn_units_pass moves units from one promise to another.  The caller has checked that they are there. */
static inline void dsdn_units_pass(struct dsdn_state *s, uint64_t *from, uint64_t *to, uint64_t units, enum dsdn_move_reason reason)
{
    *from -= units;
    *to = dsdn_capped_add(*to, units);
    if (s->movements) dsdn_books_record(s, from, to, units, reason);
}

/* dsdn_units_hold moves units of an account into a promise.  The caller saw that they are there. */
void dsdn_units_hold(struct dsdn_state *s, const uint8_t account[32], uint64_t *promise, uint64_t units, enum dsdn_move_reason reason);

/* dsdn_units_free moves units of a promise to an account; to the treasury when there is no such account. */
void dsdn_units_free(struct dsdn_state *s, uint64_t *promise, const uint8_t account[32], uint64_t units, enum dsdn_move_reason reason);

/* dsdn_units_forfeit moves units of a promise to the treasury. */
void dsdn_units_forfeit(struct dsdn_state *s, uint64_t *promise, uint64_t units, enum dsdn_move_reason reason);

/* dsdn_units_share sets units of a promise aside for the validators.  Needs room for 1 deadline. */
void dsdn_units_share(struct dsdn_context *c, uint64_t *promise, uint64_t units, enum dsdn_move_reason reason);

/* dsdn_units_reward pays out all of a promise: 70 percent to an account, 20 to the validators with their next epoch, the
 * rest to the sequencer (publisher_reward_bps) and the treasury.  Returns what the account got.  Needs room for 1 deadline. */
uint64_t dsdn_units_reward(struct dsdn_context *c, uint64_t *promise, const uint8_t account[32]);

/* dsdn_validator_slash takes own_bps of what a validator staked for itself, withdrawals included.  From protocol 4.0.0 on it also
 * takes delegated_bps of what is delegated to it.  Returns the base units.  Needs room for 2 deadlines. */
uint64_t dsdn_validator_slash(struct dsdn_context *c, const uint8_t validator[32], uint64_t own_bps, uint64_t delegated_bps);

/* dsdn_stake_slash is dsdn_validator_slash with one rate for both. */
uint64_t dsdn_stake_slash(struct dsdn_context *c, const uint8_t validator[32], uint64_t bps);

/* dsdn_epoch_due has the validator set updated at the next multiple of validator_epoch_ms.  Needs room for 1 deadline. */
void dsdn_epoch_due(struct dsdn_context *c);

/* These move units between the columns bonded, leaving and pending of table delegation_pool, whose sum is supply.delegated, and
 * an account, a promise or the treasury.  The caller has checked that the units are there. */
void dsdn_units_delegate(struct dsdn_state *s, const uint8_t account[32], uint64_t *delegated, uint64_t units);
void dsdn_units_undelegate(struct dsdn_state *s, uint64_t *delegated, const uint8_t account[32], uint64_t units);
void dsdn_units_compound(struct dsdn_state *s, uint64_t *promise, uint64_t *delegated, uint64_t units);
void dsdn_units_confiscate(struct dsdn_state *s, uint64_t *delegated, uint64_t units);

/* dsdn_operator_slash takes a part of what an operator staked behind a node, withdrawals under way included, and returns how much.
 * The node is at fault if he still operates it.  Needs room for 3 deadlines. */
uint64_t dsdn_operator_slash(struct dsdn_context *c, const uint8_t node[32], const uint8_t operator[32], uint64_t bps);

/* The same for a fault in a workload. */
uint64_t dsdn_worker_slash(struct dsdn_context *c, const uint8_t node[32], const uint8_t operator[32], uint64_t bps);

/* dsdn_operator_charge is dsdn_operator_slash without recording a fault.  Needs room for 1 deadline. */
uint64_t dsdn_operator_charge(struct dsdn_context *c, const uint8_t node[32], const uint8_t operator[32], uint64_t bps);

/* dsdn_units_award moves units of the treasury to an account; without such an account nothing happens. */
void dsdn_units_award(struct dsdn_state *s, const uint8_t account[32], uint64_t units, enum dsdn_move_reason reason);

/* dsdn_units_mint creates units in a promise, which may be a local variable that the caller pays out at once. */
void dsdn_units_mint(struct dsdn_state *s, uint64_t *promise, uint64_t units);

/* dsdn_units_burn destroys units of the treasury.  The caller has checked that they are there. */
void dsdn_units_burn(struct dsdn_state *s, uint64_t units);

/* dsdn_penalty_burn burns the part slash_burn_bps of a validator's slash, fee or penalty that has just reached the treasury. */
void dsdn_penalty_burn(struct dsdn_state *s, uint64_t units);

/* dsdn_stake_answers: what is withdrawn of a stake from now on is not paid before that reading of the fair clock.  Without
 * a stake nothing happens. */
void dsdn_stake_answers(struct dsdn_state *s, const uint8_t beneficiary[32], const uint8_t staker[32], uint64_t until_ms);

#endif
