/* bounds.c: parameters that limit each other.
 *
 * Changes can take effect in any order and can be withdrawn, so a new value is compared with both the current and the scheduled
 * value of each other parameter. */
#include "roles/system/bounds.h"

#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/governance/queries.h"

struct range {
    uint64_t low, high;
};

static struct range range_of(const struct dsdn_state *s, uint32_t index)
{
    uint64_t current = dsdn_whole(dsdn_parameter(s, index));
    struct range r = {current, current};
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_pending_param], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(s, row);
        if (dsdn_parameter_find(p->name, p->name_len) != &dsdn_parameters[index]) continue;
        uint64_t value = dsdn_whole(p->value);
        if (value < r.low) r.low = value;
        if (value > r.high) r.high = value;
    }
    return r;
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* The genesis supply and all that could be minted with pools of these sizes. */
static uint64_t supply_with(const struct dsdn_state *s, uint64_t reward_pool, uint64_t subsidy_pool)
{
    uint32_t supply = dsdn_supply_find(s, "\0"), economy = dsdn_economy_find(s, "\0");
    uint64_t genesis = 0;
    if (supply != DSDN_NO_ROW) {
        const struct dsdn_row_supply *row = dsdn_supply_at(s, supply);
        genesis = dsdn_capped_sub(dsdn_capped_add(row->issued, row->burned), row->minted);
    }
    if (economy != DSDN_NO_ROW) {
        reward_pool = larger(reward_pool, dsdn_economy_at(s, economy)->rewards_minted);
        subsidy_pool = larger(subsidy_pool, dsdn_economy_at(s, economy)->subsidy_minted);
    }
    return dsdn_capped_add(genesis, dsdn_capped_add(reward_pool, subsidy_pool));
}

static dsdn_outcome supply_refusal(const struct dsdn_state *s, uint32_t index, uint64_t value)
{
    uint64_t current = dsdn_whole(dsdn_parameter(s, index));
    uint64_t reward = index == DSDN_PARAMETER_reward_pool ? value : range_of(s, DSDN_PARAMETER_reward_pool).high;
    uint64_t subsidy = index == DSDN_PARAMETER_subsidy_pool ? value : range_of(s, DSDN_PARAMETER_subsidy_pool).high;
    uint64_t supply = supply_with(s, reward, subsidy);
    bool fits;
    if (index == DSDN_PARAMETER_supply_cap) {
        fits = value && (!current || value < current) && supply <= value;
    } else {
        struct range cap = range_of(s, DSDN_PARAMETER_supply_cap);
        fits = value < current || supply <= (cap.low ? cap.low : cap.high ? cap.high : DSDN_SUPPLY_MAX);
    }
    return fits ? DSDN_RESULT(OK) : DSDN_UNMET(SUPPLY_CAP);
}

/* Where every change needs a proposal, a requirement that no validator meets could never be lowered again. */
static dsdn_outcome proposer_refusal(const struct dsdn_state *s, uint32_t index, uint64_t value)
{
    const struct dsdn_table *t = &s->tables[dsdn_sys_TABLE_validator];
    if (dsdn_governance_mode(s) == DSDN_MODE_BOOTSTRAP || value <= dsdn_whole(dsdn_parameter(s, index))) return DSDN_RESULT(OK);
    for (uint32_t row = 0; row < t->row_end; row++) {
        const struct dsdn_sys_row_validator *v = dsdn_sys_validator_at(s, row);
        if (!dsdn_table_live(t, row) || v->status != DSDN_VALIDATOR_ACTIVE) continue;
        uint64_t has = index == DSDN_PARAMETER_proposal_threshold ? v->stake : dsdn_stake_of(s, v->id, v->id, DSDN_NODE_ROLE_VALIDATOR);
        if (has >= value) return DSDN_RESULT(OK);
    }
    return DSDN_UNMET(NO_PROPOSER);
}

dsdn_outcome dsdn_parameter_bounds(const struct dsdn_state *s, const struct dsdn_parameter_desc *parameter, int64_t value)
{
    static const struct {
        uint32_t min, max;
    } tariffs[] = {
        {DSDN_PARAMETER_tariff_compute_min, DSDN_PARAMETER_tariff_compute_max},
        {DSDN_PARAMETER_tariff_network_min, DSDN_PARAMETER_tariff_network_max},
        {DSDN_PARAMETER_tariff_storage_min, DSDN_PARAMETER_tariff_storage_max},
    };
    if (!parameter) return DSDN_RESULT(OK);
    uint32_t index = (uint32_t)(parameter - dsdn_parameters);
    if (index == DSDN_PARAMETER_supply_cap || index == DSDN_PARAMETER_reward_pool || index == DSDN_PARAMETER_subsidy_pool)
        return supply_refusal(s, index, dsdn_whole(value));
    if (index == DSDN_PARAMETER_proposal_deposit || index == DSDN_PARAMETER_proposal_threshold || index == DSDN_PARAMETER_stake_min_validator)
        return proposer_refusal(s, index, dsdn_whole(value));
    for (size_t i = 0; i < sizeof tariffs / sizeof *tariffs; i++)
        if ((index == tariffs[i].min && dsdn_whole(value) > range_of(s, tariffs[i].max).low) ||
            (index == tariffs[i].max && dsdn_whole(value) < range_of(s, tariffs[i].min).high))
            return DSDN_UNMET(TARIFF_BOUNDS);
    return DSDN_RESULT(OK);
}
