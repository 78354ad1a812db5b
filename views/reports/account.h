/* account.h: what an account owns: its balance, delegations, rewards and unbonding tokens; and validators as a delegator sees them.
 *
 * The account_write functions add members to an open JSON object, for `dsdn --json` and the HTTP routes alike
 * (docs/reference/json.md).  Amounts are decimal strings of base units, and times are numbers or null.  An unknown account has zeros
 * and empty lists. */
#ifndef DSDN_VIEWS_REPORTS_ACCOUNT_H
#define DSDN_VIEWS_REPORTS_ACCOUNT_H

#include "log/json.h"
#include "roles/delegation/queries.h"

/* A secret key has 64 hex digits too.  It is refused if its public key is in the state or is `account`, the user's own (may be NULL). */
int account_check_not_secret(const struct dsdn_state *s, const uint8_t *account, const uint8_t typed[32], struct dsdn_error *error);
/* Every command that sends tokens to a typed key calls this first.  It also refuses bytes that are no public key. */
int account_check_recipient(const struct dsdn_state *s, const uint8_t account[32], const uint8_t to[32], struct dsdn_error *error);

struct account_totals {
    uint64_t spendable, vesting; /* together they are the account's row */
    uint64_t staked;             /* on nodes, and as a validator */
    uint64_t delegated;          /* including what is pending */
    uint64_t unbonding;          /* of both */
    uint64_t rent;               /* prepaid and not used yet */
    uint64_t slots;              /* held by waiting orders and by contracts */
    uint64_t workload_fees;      /* held until its workloads are paid for */
    uint64_t bonds;              /* of its bids and challenges, and the deposits of its proposals */
    uint64_t total;
};
struct account_totals account_totals(const struct dsdn_state *s, const uint8_t account[32], uint64_t now_ms);

struct account_delegation {
    const struct dsdn_row_delegation *row; /* valid until the next event */
    uint64_t value;                        /* of its shares, without row->pending */
    int64_t rewards;                       /* since the row was created, less slashes and rounding */
};
/* account_delegations lists them in the order of the validators' keys, and returns how many there are. */
uint32_t account_delegations(const struct dsdn_state *s, const uint8_t account[32], struct account_delegation out[DSDN_DELEGATIONS_MAX]);

/* Tokens that are unbonding.  They can be slashed until they are paid, and an outage postpones that. */
struct account_payout {
    bool delegated;      /* false: stake */
    const uint8_t *from; /* the validator or node; valid until the next event */
    uint64_t amount, due_ms;
};
/* account_payouts lists them by date.  The caller frees *out.  NO_MEMORY. */
int account_payouts(const struct dsdn_state *s, const uint8_t account[32], struct account_payout **out, size_t *cnt, struct dsdn_error *error);

struct account_validator {
    const uint8_t *key;
    struct dsdn_view name; /* the validator's own text */
    enum account_status { VALIDATOR_ACTIVE, VALIDATOR_CANDIDATE, VALIDATOR_JAILED, VALIDATOR_CLOSED, VALIDATOR_NONE } status;
    uint64_t power;                              /* in this epoch; 0 unless it is active */
    uint64_t own;                                /* its own stake */
    const struct dsdn_row_delegation_pool *pool; /* all zero if it has none, as is the next */
    const struct dsdn_row_standing *standing;
};
struct account_validator account_validator(const struct dsdn_state *s, const uint8_t key[32]);
/* account_validators lists all that are registered or still have delegators, by status and power.  The caller frees *out.  NO_MEMORY. */
int account_validators(const struct dsdn_state *s, struct account_validator **out, size_t *cnt, struct dsdn_error *error);
const char *account_status_name(enum account_status status); /* "active", "candidate", "jailed", "closed" or "none" */

/* address, balance (spendable), vesting, staked, delegated, unbonding_total, rent, prepaid_slots, workload_fees, bonds, total, price */
void account_write(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t account[32], uint64_t now_ms);
/* delegations[]: validator, name, status, commission_bps, amount, pending, pending_until_ms, rewards, created_height, created_ms */
void account_write_delegations(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t account[32]);
/* rewards[]: validator, name, rewards; and rewards_total.  Slashes can make them negative. */
void account_write_rewards(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t account[32]);
/* unbonding[]: kind ("delegation" or "stake"), from, amount, due_ms */
void account_write_unbonding(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t account[32]);
/* validator, name, status, commission_bps, address, website, description, power, own_stake, delegated, pending, delegators,
 * next_commission_bps, next_commission_ms, windows_reported, windows_missed, jailings, jailed_until_ms */
void account_write_validator(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t key[32]);

#endif
