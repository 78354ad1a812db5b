/* queries.h: reading the ledger: balances, stake, validators, affinity.  Every function takes the state as it
 * is between two events, changes nothing and allocates nothing.  Amounts are base units of asset 0 (1 token =
 * 10^8), times are milliseconds on the batch-time axis, keys 32 bytes.  Rules: docs/rules/chain.md,
 * "Accounts and stake". */
#ifndef DSDN_ROLES_CHAIN_QUERIES_H
#define DSDN_ROLES_CHAIN_QUERIES_H

#include "roles/tables.h"
#include "statemachine/system.h"

/* dsdn_chain_balance: what an account holds, units that still vest included; 0 of an account that never held
 * any. */
uint64_t dsdn_chain_balance(const struct dsdn_state *s, const uint8_t account[32]);

/* dsdn_chain_locked: units of the account that still vest at now_ms (possibly more than it holds). */
uint64_t dsdn_chain_locked(const struct dsdn_state *s, const uint8_t account[32], uint64_t now_ms);

/* dsdn_chain_spendable: what the account could transfer or stake at now_ms: its balance less what is locked.
 */
uint64_t dsdn_chain_spendable(const struct dsdn_state *s, const uint8_t account[32], uint64_t now_ms);

/* dsdn_chain_stake: what `staker` staked behind a node or validator, or NULL.  The row is valid until the next
 * event. */
const struct dsdn_row_stake *dsdn_chain_stake(const struct dsdn_state *s, const uint8_t beneficiary[32],
                                              const uint8_t staker[32]);

/* A withdrawal under way: `units` are paid to the staker once the origin's time has reached due_ms.  An outage
 * postpones it. */
struct dsdn_withdrawal {
    uint64_t due_ms, units;
};

/* dsdn_chain_withdrawals writes the first `cap` withdrawals of a staker from behind a beneficiary, in order of
 * time, and returns how many there are. */
uint32_t dsdn_chain_withdrawals(const struct dsdn_state *s, const uint8_t beneficiary[32],
                                const uint8_t staker[32], struct dsdn_withdrawal *out, uint32_t cap);

/* dsdn_chain_validators writes the first `cap` active validators in order of power (highest first; of equal
 * power the lowest id first) and returns how many it wrote.  Power is column `stake`.  The rows are valid
 * until the next event. */
uint32_t dsdn_chain_validators(const struct dsdn_state *s, const struct dsdn_sys_row_validator **out,
                               uint32_t cap);

#define DSDN_ACTIVE_MAX 1024u /* largest max_validators, and the most validators of a genesis */

/* dsdn_power_room returns how many more base units can be staked on or delegated to a validator before it exceeds power_max_bps;
 * 2^64 - 1 if there is no limit. */
uint64_t dsdn_power_room(const struct dsdn_state *s, const uint8_t validator[32]);

/* What is known about two keys; bits of column affinity.kinds. */
enum dsdn_affinity_bit {
    DSDN_AFFINE_SAME_OWNER = 1,    /* both signed for it */
    DSDN_AFFINE_SAME_OPERATOR = 2, /* nodes of one operator */
    DSDN_AFFINE_TRANSFER = 4,      /* a large transfer between them */
};

/* dsdn_chain_affinity: how two keys belong together, in either order; 0: nothing was declared.  A key belongs
 * to itself: SAME_OWNER.  Schedulers must not pair a node with a submitter for whom this is not 0:
 * nobody is to earn by giving himself work. */
uint8_t dsdn_chain_affinity(const struct dsdn_state *s, const uint8_t a[32], const uint8_t b[32]);

/* dsdn_supply_sound sums all accounts, stakes, unbonding entries and promises and says whether row supply and the sums
 * in the stakes are right: issued = balances + staked + unbonding + treasury + held + delegated.  It also checks the shares
 * of delegators.  Reads every row: for tests and audits.  True of a ledger without rows (feature level 0). */
bool dsdn_supply_sound(const struct dsdn_state *s);

/* dsdn_rows_priced: who has rows made that stay pays for them, from protocol version 2 on (price.c). */
bool dsdn_rows_priced(const struct dsdn_state *s);

/* dsdn_stake_judged: stake can be judged, that is the feature level is 1 at least. */
static inline bool dsdn_stake_judged(const struct dsdn_state *s)
{
    return dsdn_head(s)->feature_level >= 1;
}

/* dsdn_stake_minimum: base units that a node of this role and class needs; 0: none. */
uint64_t dsdn_stake_minimum(const struct dsdn_state *s, uint8_t role, uint8_t node_class);

/* dsdn_stake_of: base units that `staker` locked for a role behind a node or validator, without those that unbond. */
uint64_t dsdn_stake_of(const struct dsdn_state *s, const uint8_t beneficiary[32], const uint8_t staker[32],
                       uint8_t role);

/* dsdn_reserve_payable returns how much of a stake and its withdrawals may be paid out without touching the reserve of a node
 * (reserve.c); 2^64 - 1 if nothing is locked. */
uint64_t dsdn_reserve_payable(const struct dsdn_state *s, const uint8_t beneficiary[32], const uint8_t staker[32]);

/* dsdn_reserve_backs: the node has its reserve, so it may prove suspect replicas although it is not Active. */
bool dsdn_reserve_backs(const struct dsdn_state *s, const struct dsdn_row_node *node);

/* dsdn_reserve_pledged: the node is Active, still has its reserve, or has forfeited it.  Always false before protocol 3.0.0. */
bool dsdn_reserve_pledged(const struct dsdn_state *s, const struct dsdn_row_node *node);

/* dsdn_reserve_slash_bps returns the share of the operator's stake and withdrawals that a lost last replica costs. */
uint64_t dsdn_reserve_slash_bps(const struct dsdn_state *s, const struct dsdn_row_node *node);

/* dsdn_reward_split: what of a reward goes to the node's operator (70 %), to the validators (20 %), and to the treasury: the rest,
 * which both round down for. */
struct dsdn_reward_split {
    uint64_t node, validators, treasury;
};
struct dsdn_reward_split dsdn_reward_split(uint64_t reward);

#endif
