/* invariants_v4.c: what holds of the engine's state after every event and deadline under protocol 4.0.0. */
#include "roles/dsdn.h"
#include "tests/twin/invariants.h"

enum { VOTING, PASSED, EXECUTED };
enum { FULL = 3 };

static const uint8_t zero[1];

/* ---- money ---- */

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static bool minted_within_limits(struct invariants *v, const struct dsdn_state *s)
{
    static const struct dsdn_row_economy none;
    uint32_t supply = dsdn_supply_find(s, zero), row = dsdn_economy_find(s, zero);
    if (supply == DSDN_NO_ROW) return true;
    const struct dsdn_row_economy *e = row == DSDN_NO_ROW ? &none : dsdn_economy_at(s, row);
    uint64_t rewards = (uint64_t)DSDN_SETTING(s, reward_pool), subsidy = (uint64_t)DSDN_SETTING(s, subsidy_pool);
    uint64_t cap = (uint64_t)DSDN_SETTING(s, supply_cap);
    if (dsdn_supply_at(s, supply)->minted != e->rewards_minted + e->subsidy_minted) return BROKEN(v, "units were minted from no pool");
    if (e->rewards_minted > larger(rewards, v->rewards_minted) || e->subsidy_minted > larger(subsidy, v->subsidy_minted))
        return BROKEN(v, "more was minted than a pool allows");
    v->rewards_minted = e->rewards_minted;
    v->subsidy_minted = e->subsidy_minted;
    uint64_t most = v->genesis_supply + larger(rewards, e->rewards_minted) + larger(subsidy, e->subsidy_minted);
    return most <= (cap ? cap : 1ull << 57) || BROKEN(v, "the supply can exceed its cap");
}

static bool claims_counted(struct invariants *v, const struct dsdn_state *s)
{
    uint32_t row = dsdn_economy_find(s, zero), unpaid = 0;
    uint64_t paid = 0;
    for (EACH(s, dsdn_TABLE_service, node)) {
        unpaid += dsdn_service_at(s, node)->claim != 0;
        paid += dsdn_service_at(s, node)->paid;
    }
    return row == DSDN_NO_ROW || (dsdn_economy_at(s, row)->claims_unpaid == unpaid && dsdn_economy_at(s, row)->subsidy_minted == paid) ||
           BROKEN(v, "the subsidy's totals are not those of the nodes");
}

uint64_t digest_of_balances(const struct dsdn_state *s)
{
    uint64_t digest = 0;
    for (EACH(s, dsdn_TABLE_account, row)) digest = digest * 1000003 + dsdn_account_at(s, row)->balance;
    for (EACH(s, dsdn_TABLE_stake, row)) digest = digest * 1000003 + dsdn_stake_at(s, row)->amount;
    for (EACH(s, dsdn_TABLE_unbonding, row)) digest = digest * 1000003 + dsdn_unbonding_at(s, row)->amount;
    for (EACH(s, dsdn_TABLE_supply, row)) digest = digest * 1000003 + dsdn_supply_at(s, row)->treasury;
    return digest;
}

/* ---- delegation ---- */

static bool pot_fine(uint64_t units, uint64_t shares)
{
    return (units == 0) == (shares == 0) && units >= shares / 64 + (shares % 64 != 0);
}

static bool pools_count_their_rows(struct invariants *v, const struct dsdn_state *s)
{
    uint64_t all = 0;
    for (EACH(s, dsdn_TABLE_delegation_pool, row)) {
        const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_at(s, row);
        uint64_t bonded = 0, leaving = 0, pending = 0, delegators = 0;
        for (EACH(s, dsdn_TABLE_delegation, its)) {
            const struct dsdn_row_delegation *d = dsdn_delegation_at(s, its);
            if (!dsdn_equal32(d->validator, pool->validator)) continue;
            bonded += d->shares;
            pending += d->pending;
            delegators++;
            if (d->pending ? !has_deadline(s, 0, d->pending_due, 0x0838, (const uint8_t *)d, 64) : !d->shares)
                return BROKEN(v, "a delegation is empty, or its pending units will never join");
        }
        for (EACH(s, dsdn_TABLE_undelegation, its)) {
            const struct dsdn_row_undelegation *u = dsdn_undelegation_at(s, its);
            if (!dsdn_equal32(u->validator, pool->validator)) continue;
            leaving += u->shares;
            if (!has_deadline(s, 0, dsdn_load64_be(u->due), 0x0839, (const uint8_t *)u, 72)) return BROKEN(v, "an undelegation without an end");
        }
        if (bonded != pool->bonded_shares || leaving != pool->leaving_shares || pending != pool->pending || delegators != pool->delegators)
            return BROKEN(v, "a pool is not the sum of its rows");
        if (!pot_fine(pool->bonded, bonded) || !pot_fine(pool->leaving, leaving)) return BROKEN(v, "a pot's units and shares do not fit");
        all += pool->bonded + pool->leaving + pool->pending;
    }
    uint32_t supply = dsdn_supply_find(s, zero);
    return supply == DSDN_NO_ROW || dsdn_supply_at(s, supply)->delegated == all || BROKEN(v, "supply.delegated is not the sum of the pools");
}

static bool barred_are_inactive(struct invariants *v, const struct dsdn_state *s)
{
    for (EACH(s, dsdn_TABLE_standing, row)) {
        const struct dsdn_row_standing *standing = dsdn_standing_at(s, row);
        uint32_t validator = dsdn_sys_validator_find(s, standing->validator);
        if (validator != DSDN_NO_ROW && (standing->closed || standing->jailed_until) != (dsdn_sys_validator_at(s, validator)->status == 2))
            return BROKEN(v, "the status of a validator contradicts its standing");
    }
    return true;
}

/* ---- governance ---- */

static bool sums_equal_ballots(const struct dsdn_state *s, const struct dsdn_row_proposal *p)
{
    uint64_t sums[5] = {0}, total = 0;
    for (EACH(s, dsdn_TABLE_ballot, row)) {
        const struct dsdn_row_ballot *b = dsdn_ballot_at(s, row);
        if (memcmp(b->proposal, p->number, 8) != 0) continue;
        sums[b->vote] += b->power;
        total += b->power;
    }
    return sums[1] == p->yes && sums[2] == p->no && sums[3] == p->abstain && sums[4] == p->veto && total == p->total;
}

/* The step was an event that nothing but a proposal can authorise in Full mode. */
static bool needed_proposal(const struct invariants *v, const struct dsdn_step *step)
{
    static const int events[] = {dsdn_EVENT_param_changed,    dsdn_EVENT_upgrade_scheduled,       dsdn_EVENT_upgrade_cancelled,
                                 dsdn_EVENT_treasury_spent,   dsdn_EVENT_governance_mode_changed, dsdn_EVENT_subsidy_extended,
                                 dsdn_EVENT_dispute_resolved, dsdn_EVENT_emergency_action_taken};
    for (size_t i = 0; i < sizeof events / sizeof *events && step->kind == DSDN_STEP_EVENT && step->outcome == OK; i++)
        if (v->batch->ops[step->number].event == events[i]) return v->mode == FULL;
    return false;
}

static uint64_t mode_of(const struct dsdn_state *s)
{
    uint32_t row = dsdn_governance_find(s, zero);
    if (dsdn_head(s)->feature_level == 0) return 1;
    if (dsdn_head(s)->founder_m == 0) return FULL;
    return row != DSDN_NO_ROW && dsdn_governance_at(s, row)->mode ? dsdn_governance_at(s, row)->mode : (uint64_t)DSDN_SETTING(s, governance_start);
}

/* A closed proposal stays closed, so it is executed at most once; and only after its lock, by an event of its type. */
static bool proposals_fine(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step)
{
    uint32_t executed = 0;
    for (EACH(s, dsdn_TABLE_proposal, row)) {
        const struct dsdn_row_proposal *p = dsdn_proposal_at(s, row);
        uint64_t number = dsdn_load64_be(p->number);
        if (number >= PROPOSALS_WATCHED) return BROKEN(v, "too many proposals for this check");
        uint8_t before = v->statuses[number];
        v->statuses[number] = p->status;
        if (before > PASSED ? p->status != before : p->status < before) return BROKEN(v, "a proposal was opened again");
        bool takes_votes = p->status == VOTING || (p->status == PASSED && !p->unlocked);
        if (takes_votes && !sums_equal_ballots(s, p)) return BROKEN(v, "the sums of a proposal are not those of its ballots");
        if (!takes_votes && p->deposit) return BROKEN(v, "a deposit was not released");
        if (p->status != EXECUTED || before == EXECUTED) continue;
        if (before != PASSED || dsdn_clock_at(s, v->now) < p->lock_end) return BROKEN(v, "a proposal was executed before its lock ended");
        if (p->action_type == 0) continue;
        executed++;
        if (step->kind != DSDN_STEP_EVENT || step->outcome != OK ||
            dsdn_catalogue.events->events[v->batch->ops[step->number].event].type != p->action_type)
            return BROKEN(v, "a proposal was executed by something else than its action");
    }
    if (executed > 1 || (!executed && needed_proposal(v, step))) return BROKEN(v, "a governed event did not use up exactly one proposal");
    if (mode_of(s) < v->mode) return BROKEN(v, "the governance mode moved back");
    v->mode = mode_of(s);
    return true;
}

bool invariants_v4(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step)
{
    return minted_within_limits(v, s) && claims_counted(v, s) && pools_count_their_rows(v, s) && barred_are_inactive(v, s) &&
           proposals_fine(v, s, step);
}
