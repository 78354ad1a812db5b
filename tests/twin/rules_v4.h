/* rules_v4.h: the twin's rules of protocol 4.0.0. */
#ifndef DSDN_TESTS_TWIN_RULES_V4_H
#define DSDN_TESTS_TWIN_RULES_V4_H

#include "tests/twin/rules_v3.h"

static const uint64_t nusa = 100000000, most_units = 1ull << 57;

static inline bool v4(struct twin *t)
{
    return get(head(t), "version") >= DSDN_PROTOCOL(4, 0, 0);
}

/* a * b / divisor, rounded down or up. */
static inline uint64_t scaled(uint64_t a, uint64_t b, uint64_t divisor)
{
    return capped((wide)a * b / divisor);
}
static inline uint64_t scaled_up(uint64_t a, uint64_t b, uint64_t divisor)
{
    return capped(((wide)a * b + divisor - 1) / divisor);
}

/* A row that may be missing, and then counts as zeros. */
static inline const struct fact *or_zeros(const struct fact *row)
{
    static const struct fact zeros;
    return row ? row : &zeros;
}
static inline const struct fact *row_of(struct twin *t, const char *table, const uint8_t *id)
{
    return or_zeros(facts_by_id(&t->facts, table, id));
}
static inline struct fact *row_made(struct twin *t, const char *table, const uint8_t *id)
{
    struct key k = key_of(id, 32);
    return facts_make(&t->facts, table, &k);
}

/* The row of a table that has only one. */
static const struct key only_key = {{0}, 1};
static inline const struct fact *only_row(struct twin *t, const char *table)
{
    return or_zeros(facts_find(&t->facts, table, &only_key));
}
static inline struct fact *only_row_made(struct twin *t, const char *table)
{
    return facts_make(&t->facts, table, &only_key);
}

rule validator_reported, unjail_requested, delegated, undelegated, commission_changed, validator_metadata_updated,
    proposal_submitted, vote_cast, community_vote_cast, proposal_vetoed, governance_mode_changed, emergency_action_taken,
    treasury_spent, faucet_opened, faucet_dispensed, subsidy_metrics_submitted, subsidy_extended;
effect window_end, delegation_join, undelegation_end, commission_rise, proposal_due, ballots_removal, subsidy_due,
    faucet_cooldown_end;

/* ---- accounts and stake (chain.c) ---- */

uint64_t locked(const struct fact *account, uint64_t now);
uint64_t own_stake(struct twin *t, const uint8_t *validator);
/* Slashes a validator's own stake and its delegators, and returns the total. */
uint64_t validator_slashed(struct twin *t, const uint8_t *validator, uint64_t own_bps, uint64_t delegated_bps);

/* ---- reports and jail (duty.c) ---- */

bool is_jailed(struct twin *t, const uint8_t *validator);
bool is_closed(struct twin *t, const uint8_t *validator);
void close_key(struct twin *t, const uint8_t *validator);
/* The power of all active validators. */
uint64_t total_power(struct twin *t);
bool version_is_known(struct twin *t, uint64_t version);

/* ---- delegation (delegation.c) ---- */

/* The sums of each pool, and supply.delegated. */
void settle_pools(struct twin *t);
bool within_power_limit(struct twin *t, const uint8_t *validator, uint64_t units);
/* pay_reward pays a validator and its delegators, and returns whether the pool got anything. */
bool pay_reward(struct twin *t, const uint8_t *validator, uint64_t units);
/* Moves a part of the pots of a validator to the treasury, and returns how much. */
uint64_t pots_slashed(struct twin *t, const uint8_t *validator, uint64_t bps);
uint64_t bonded_worth(struct twin *t, const struct fact *delegation);

/* ---- governance (governed.c, proposal.c) ---- */

enum { BOOTSTRAP = 1, TRANSITION, FULL };
enum { VOTING, PASSED, EXECUTED, REJECTED, NO_QUORUM, VETOED, LAPSED };
enum governed_class { NOT_GOVERNED, ORDINARY, URGENT };
uint64_t mode_of(struct twin *t);
enum governed_class class_of(const char *event, const struct said *said);
void action_hash(const struct dsdn_event_desc *event, uint8_t version, const uint8_t *payload, const struct said *said,
                 uint8_t hash[32]);
/* The proposal with this status, the current mode and this action; NULL if there is none. */
struct fact *proposal_for(struct twin *t, uint64_t status, const uint8_t hash[32]);
/* These decide on a governed event under every protocol, and set t->proposal.  The second is for fallbacks. */
verdict authorised(struct twin *t);
verdict quorum_or_authorised(struct twin *t);
static inline bool under_proposal(struct twin *t)
{
    return t->proposal || t->early;
}
/* The outcome of an action's early checks. */
verdict early_checks(struct twin *t, const struct dsdn_event_desc *event, const struct said *action);
/* OK if an active validator has this power and this own stake. */
verdict proposer_remains(struct twin *t, uint64_t power, uint64_t own);
bool is_paused(struct twin *t, const char *column);
void proposal_closed(struct twin *t, struct fact *proposal, uint64_t status);

/* ---- money (money.c, tariff.c, subsidy.c) ---- */

const struct fact *economy(struct twin *t);
struct fact *economy_made(struct twin *t);
/* mint adds to the supply and to a column of row economy.  The caller puts the units somewhere. */
void mint(struct twin *t, const char *column, uint64_t units);
void burn(struct twin *t, uint64_t units);
/* Burns slash_burn_bps of units that have just gone to the treasury. */
void burn_part(struct twin *t, uint64_t units);
uint64_t issuance(struct twin *t, uint64_t power, uint64_t length_ms);
/* The days and months that begin at the end of a window that is not void. */
void window_counted(struct twin *t);
void reward_counted(struct twin *t, uint64_t reward);

uint64_t price_in_force(struct twin *t, const char *parameter);
bool price_is_missing(struct twin *t);
void tariff_steps(struct twin *t, uint64_t events);

/* The settled row service of a node; NULL if it has none or there is no subsidy. */
struct fact *service_of(struct twin *t, const uint8_t *node);
void service_counts(struct twin *t, const uint8_t *node, const char *column, uint64_t by);
void service_heard(struct twin *t, const struct fact *node);
void month_may_end(struct twin *t);

#endif
