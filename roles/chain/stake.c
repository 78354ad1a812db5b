/* stake.c: stake behind nodes and validators: deposits, withdrawals, unbonding. */
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/ledger.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "roles/duty/queries.h"
#include "roles/game/queries.h"
#include "roles/registry/effects.h"
#include "roles/registry/queries.h"
#include "statemachine/clock.h"

uint32_t dsdn_stake_row(const struct dsdn_state *s, const uint8_t beneficiary[32], const uint8_t staker[32])
{
    uint8_t key[dsdn_KEY_LEN_stake];
    memcpy(key, beneficiary, 32);
    memcpy(key + 32, staker, 32);
    return dsdn_stake_find(s, key);
}

const struct dsdn_row_stake *dsdn_chain_stake(const struct dsdn_state *s, const uint8_t beneficiary[32],
                                              const uint8_t staker[32])
{
    uint32_t row = dsdn_stake_row(s, beneficiary, staker);
    return row == DSDN_NO_ROW ? NULL : dsdn_stake_at(s, row);
}

uint64_t dsdn_stake_of(const struct dsdn_state *s, const uint8_t beneficiary[32], const uint8_t staker[32],
                       uint8_t role)
{
    const struct dsdn_row_stake *stake = dsdn_chain_stake(s, beneficiary, staker);
    return stake && stake->role == role ? stake->amount : 0;
}

uint32_t dsdn_chain_withdrawals(const struct dsdn_state *s, const uint8_t beneficiary[32],
                                const uint8_t staker[32], struct dsdn_withdrawal *out, uint32_t cap)
{
    uint8_t prefix[dsdn_KEY_LEN_stake];
    struct dsdn_walk w;
    uint32_t cnt = 0;
    memcpy(prefix, beneficiary, 32);
    memcpy(prefix + 32, staker, 32);
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_unbonding], 0, prefix, sizeof prefix);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW; cnt++) {
        const struct dsdn_row_unbonding *entry = dsdn_unbonding_at(s, row);
        if (cnt < cap) out[cnt] = (struct dsdn_withdrawal){dsdn_clock_wall(s, dsdn_load64_be(entry->due)), entry->amount};
    }
    return cnt;
}

/* ---- deposit ---- */

/* Whether the deposit makes a validator that there is no row for. */
static bool becomes_validator(const struct dsdn_state *s, const struct dsdn_ev_stake_deposited *e,
                              uint64_t amount)
{
    return e->role == DSDN_NODE_ROLE_VALIDATOR &&
           dsdn_capped_add(amount, e->amount.units) >= dsdn_whole(DSDN_SETTING(s, stake_min_validator)) &&
           dsdn_sys_validator_find(s, e->beneficiary) == DSDN_NO_ROW;
}

/* A validator can always reach the minimum stake, or delegators could keep it from replacing what a slash took. */
static dsdn_outcome validator_may_deposit(const struct dsdn_state *s, const uint8_t validator[32], uint64_t units)
{
    if (dsdn_validator_closed(s, validator)) return DSDN_UNMET(VALIDATOR_CLOSED);
    uint64_t own = dsdn_capped_add(dsdn_stake_of(s, validator, validator, DSDN_NODE_ROLE_VALIDATOR), units);
    bool too_high = own > dsdn_whole(DSDN_SETTING(s, stake_min_validator)) && units > dsdn_power_room(s, validator);
    return too_high ? DSDN_UNMET(POWER_TOO_HIGH) : DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_stake_deposited(struct dsdn_context *c, const struct dsdn_ev_stake_deposited *e)
{
    struct dsdn_state *s = c->state;
    if (!dsdn_equal32(c->author, e->staker)) return DSDN_RESULT(NOT_AUTHORISED);
    if (e->amount.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (e->role != DSDN_NODE_ROLE_STORAGE && e->role != DSDN_NODE_ROLE_VALIDATOR)
        return DSDN_UNMET(STAKE_ROLE);
    if (!e->amount.units) return DSDN_UNMET(AMOUNT_ZERO);
    if (e->role == DSDN_NODE_ROLE_VALIDATOR && !dsdn_equal32(e->staker, e->beneficiary))
        return DSDN_UNMET(STAKE_OWNER);
    uint8_t key[dsdn_KEY_LEN_stake];
    memcpy(key, e->beneficiary, 32);
    memcpy(key + 32, e->staker, 32);
    uint32_t row = dsdn_stake_find_hashed(s, key, c->hash[0]);
    if (dsdn_stake_held(s, row) && dsdn_stake_at(s, row)->role != e->role)
        return DSDN_UNMET_BY(s, STAKE_ROLE, dsdn_stake_at(s, row)->role);
    uint32_t account = dsdn_account_find(s, c->author);
    uint64_t price = dsdn_price_of(c, row == DSDN_NO_ROW);
    uint64_t needs = dsdn_capped_add(e->amount.units, price);
    if (account == DSDN_NO_ROW || needs > dsdn_chain_spendable(s, c->author, c->time_ms)) return dsdn_author_short_of(c, needs);
    bool validator = becomes_validator(s, e, row == DSDN_NO_ROW ? 0 : dsdn_stake_at(s, row)->amount);
    if (validator && s->tables[dsdn_sys_TABLE_validator].live_cnt >= DSDN_VALIDATOR_MAX)
        return DSDN_RESULT(LIMIT);
    if (e->role == DSDN_NODE_ROLE_VALIDATOR) {
        dsdn_outcome refusal = validator_may_deposit(s, e->beneficiary, e->amount.units);
        if (refusal) return refusal;
    }

    if (row == DSDN_NO_ROW) row = dsdn_stake_insert_hashed(s, key, c->hash[0]);
    dsdn_stake_edit(s, row)->role = e->role;
    dsdn_units_move(s, dsdn_purse_account(s, account), dsdn_purse_stake(s, row), e->amount.units, DSDN_MOVE_stake);
    dsdn_units_move(s, dsdn_purse_account(s, account), dsdn_purse_treasury(), price, DSDN_MOVE_row_fee);
    if (validator) {
        struct dsdn_sys_row_validator *made = dsdn_sys_validator_edit(s, dsdn_sys_validator_insert(s, e->beneficiary));
        made->status = dsdn_validator_jailed(s, e->beneficiary) ? DSDN_VALIDATOR_JAILED : DSDN_VALIDATOR_CANDIDATE;
        made->since_ms = c->time_ms;
    }
    if (e->role == DSDN_NODE_ROLE_VALIDATOR) dsdn_epoch_due(c);
    dsdn_node_judge(c, dsdn_node_find_hashed(s, e->beneficiary, c->hash[1]));
    return DSDN_RESULT(OK);
}

/* ---- withdrawal ---- */

/* When a withdrawal made now is paid: not before all that the stake answers for can be judged. */
static uint64_t unbonding_due(const struct dsdn_context *c, const struct dsdn_row_stake *stake)
{
    uint64_t due = dsdn_capped_add(dsdn_clock(c), dsdn_whole(DSDN_SETTING(c->state, unbonding_ms)));
    return due > stake->answers_ms ? due : stake->answers_ms;
}

void dsdn_stake_answers(struct dsdn_state *s, const uint8_t beneficiary[32], const uint8_t staker[32], uint64_t until_ms)
{
    uint32_t row = dsdn_stake_row(s, beneficiary, staker);
    if (row != DSDN_NO_ROW && dsdn_stake_at(s, row)->answers_ms < until_ms) dsdn_stake_edit(s, row)->answers_ms = until_ms;
}

/* The key of the entry that a withdrawal from a stake goes to: the stake's, and when it is paid. */
static void entry_key(const struct dsdn_context *c, const struct dsdn_row_stake *stake,
                      uint8_t key[dsdn_KEY_LEN_unbonding])
{
    memcpy(key, stake->beneficiary, dsdn_KEY_LEN_stake);
    dsdn_store64_be(key + dsdn_KEY_LEN_stake, unbonding_due(c, stake));
}

void dsdn_stake_unbond(struct dsdn_context *c, uint32_t row, uint64_t units)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_stake *stake = dsdn_stake_edit(s, row);
    uint8_t key[dsdn_KEY_LEN_unbonding];
    entry_key(c, stake, key);
    uint32_t entry = dsdn_unbonding_find(s, key);
    if (entry == DSDN_NO_ROW) {
        entry = dsdn_unbonding_insert(s, key);
        if (stake->unbonding_cnt < UINT8_MAX) stake->unbonding_cnt++;
        dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, unbonding_due(c, stake), DSDN_DEADLINE_unbonding_end, key,
                          sizeof key);
    }
    dsdn_units_move(s, dsdn_purse_stake(s, row), dsdn_purse_unbonding(s, entry, row), units, DSDN_MOVE_unbonding);
}

/* A node that returns to service proves its replicas without gas, so its operator must not take it out and back at will. */
static bool suspends_again(const struct dsdn_context *c, const struct dsdn_row_stake *stake, uint32_t node, uint64_t units)
{
    if (!dsdn_v3(c) || node == DSDN_NO_ROW || !stake->unbonding_cnt) return false;
    const struct dsdn_row_node *n = dsdn_node_at(c->state, node);
    return n->status == DSDN_NODE_ACTIVE && n->replica_cnt && dsdn_equal32(c->author, n->operator) &&
           dsdn_time_after(n->status_ms, DSDN_SETTING(c->state, unbonding_ms)) > c->time_ms &&
           stake->amount - units < dsdn_stake_minimum(c->state, n->role, n->node_class);
}

static bool is_jailed(const struct dsdn_state *s, const struct dsdn_row_stake *stake)
{
    return stake->role == DSDN_NODE_ROLE_VALIDATOR && dsdn_validator_jailed(s, stake->beneficiary);
}

uint64_t dsdn_withdrawal_penalty(const struct dsdn_state *s, const struct dsdn_row_stake *stake,
                                 uint64_t units)
{
    return is_jailed(s, stake) ? dsdn_bps_of(units, dsdn_whole(DSDN_SETTING(s, slash_jailed_bps))) : 0;
}

/* Takes the penalty for withdrawing units of a validator's stake in jail, and returns it. */
static uint64_t take_jail_penalty(struct dsdn_state *s, uint32_t row, uint64_t units)
{
    uint64_t penalty = dsdn_withdrawal_penalty(s, dsdn_stake_at(s, row), units);
    if (!penalty) return 0;
    dsdn_units_move(s, dsdn_purse_stake(s, row), dsdn_purse_treasury(), penalty, DSDN_MOVE_penalty);
    dsdn_penalty_burn(s, penalty);
    return penalty;
}

dsdn_outcome dsdn_reduce_stake_withdraw_requested(struct dsdn_context *c,
                                                  const struct dsdn_ev_stake_withdraw_requested *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_stake_row(s, e->beneficiary, c->author);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(STAKE_UNKNOWN);
    const struct dsdn_row_stake *stake = dsdn_stake_at(s, row);
    if (!stake->amount) return DSDN_UNMET_BY(s, STAKE_UNKNOWN, stake->amount);
    if (e->amount.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (!e->amount.units) return DSDN_UNMET(AMOUNT_ZERO);
    if (e->amount.units > stake->amount)
        return dsdn_blame_amounts(s, DSDN_UNMET(STAKE_TOO_LOW), &stake->amount, "has", stake->amount, "but the event withdraws", e->amount.units);
    uint32_t node = dsdn_node_find_hashed(s, e->beneficiary, c->hash[0]);
    if (node != DSDN_NO_ROW && dsdn_equal32(c->author, dsdn_node_owner(dsdn_node_at(s, node))) &&
        (dsdn_node_at(s, node)->cooldown_until > c->time_ms || dsdn_node_at(s, node)->barred_until))
        return DSDN_UNMET(NODE_COOLDOWN);
    uint8_t key[dsdn_KEY_LEN_unbonding];
    entry_key(c, stake, key);
    if (stake->unbonding_cnt >= DSDN_UNBONDING_MAX && dsdn_unbonding_find(s, key) == DSDN_NO_ROW)
        return DSDN_RESULT(LIMIT);
    if (suspends_again(c, stake, node, e->amount.units)) return DSDN_RESULT(LIMIT);

    uint64_t units = e->amount.units - take_jail_penalty(s, row, e->amount.units);
    if (units) dsdn_stake_unbond(c, row, units);
    dsdn_epoch_due_for(c, row);
    dsdn_node_judge(c, node);
    return DSDN_RESULT(OK);
}

/* For how long (ms) a withdrawal that is due is not paid yet, because the stake answers for something that is not decided; 0: it is
 * paid.  Under protocol 2.0.0, a validator's own stake stays as long as its committee's rows do.  From 3.0.0 on, the withdrawal
 * resigns the seat instead (roles/committee/dismissal.c). */
static int64_t held_for(const struct dsdn_state *s, const uint8_t beneficiary[32], const uint8_t staker[32])
{
    if (!dsdn_state_v3(s) && dsdn_equal32(beneficiary, staker) && dsdn_committee_bound(s, staker))
        return DSDN_SETTING(s, validator_epoch_ms);
    return dsdn_game_against(s, beneficiary, staker) ? DSDN_SETTING(s, turn_ms) : 0;
}

void dsdn_fire_unbonding_end(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    uint32_t entry = dsdn_unbonding_find(s, subject), row = dsdn_stake_find(s, subject);
    if (entry == DSDN_NO_ROW) return;
    const struct dsdn_row_unbonding *u = dsdn_unbonding_at(s, entry);
    int64_t wait_ms = held_for(s, u->beneficiary, u->staker);
    uint64_t payable = wait_ms ? 0 : dsdn_reserve_payable(s, u->beneficiary, u->staker);
    if (payable < u->amount && !wait_ms) wait_ms = DSDN_SETTING(s, leave_ms);
    uint32_t account = dsdn_account_find(s, u->staker);
    /* An entry has a stake, and its staker an account; in a state nobody verified units go to the treasury
     * instead. */
    if (payable)
        dsdn_units_move(s, dsdn_purse_unbonding(s, entry, row),
                        account == DSDN_NO_ROW ? dsdn_purse_treasury() : dsdn_purse_account(s, account),
                        payable < u->amount ? payable : u->amount, DSDN_MOVE_withdrawal);
    if (wait_ms) {
        dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, dsdn_time_after(dsdn_clock(c), wait_ms), DSDN_DEADLINE_unbonding_end, subject,
                          dsdn_KEY_LEN_unbonding);
        return;
    }
    if (row != DSDN_NO_ROW && dsdn_stake_at(s, row)->unbonding_cnt) dsdn_stake_edit(s, row)->unbonding_cnt--;
    dsdn_unbonding_erase(s, entry);
}
