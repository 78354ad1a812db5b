/* treasury.c: grants from the treasury, and the daily burn. */
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/economy/economy.h"
#include "roles/governance/effects.h"

struct dsdn_row_supply dsdn_supply_now(const struct dsdn_state *s)
{
    uint32_t row = dsdn_supply_find(s, "\0");
    return row == DSDN_NO_ROW ? (struct dsdn_row_supply){.issued = 0} : *dsdn_supply_at(s, row);
}

/* ---- grants ---- */

/* The sum of the grants of the current period.  A period begins with a grant and lasts a month. */
static uint64_t granted(const struct dsdn_state *s, uint64_t time_ms)
{
    const struct dsdn_row_economy *economy = dsdn_economy_of(s);
    return time_ms < dsdn_capped_add(economy->grants_since_ms, dsdn_days_ms(s, DSDN_MONTH_DAYS)) ? economy->grants : 0;
}

uint64_t dsdn_grant_limit(const struct dsdn_state *s, uint64_t time_ms)
{
    uint64_t before = granted(s, time_ms);
    return dsdn_capped_sub(dsdn_capped_add(dsdn_supply_now(s).treasury, before) / 10, before);
}

static dsdn_outcome grant(struct dsdn_context *c, const struct dsdn_ev_treasury_spent *e)
{
    struct dsdn_state *s = c->state;
    if (e->amount.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (!e->amount.units) return DSDN_UNMET(AMOUNT_ZERO);
    if (e->vest_cliff_s > e->vest_len_s) return DSDN_UNMET(VESTING_SHAPE);
    if (e->vest_len_s && dsdn_chain_locked(s, e->to, c->time_ms)) return DSDN_UNMET(VESTING_EXISTS);
    uint64_t limit = dsdn_grant_limit(s, c->time_ms);
    if (e->amount.units > limit)
        return dsdn_blame_amounts(s, DSDN_UNMET(TREASURY_LIMIT), NULL, "the treasury may still grant", limit, "but the amount is", e->amount.units);

    uint64_t before = granted(s, c->time_ms);
    struct dsdn_row_economy *economy = dsdn_economy_row(s);
    if (!before) economy->grants_since_ms = c->time_ms;
    economy->grants = before + e->amount.units;
    uint32_t row = dsdn_account_find(s, e->to);
    if (row == DSDN_NO_ROW) row = dsdn_account_insert(s, e->to);
    dsdn_units_award(s, e->to, e->amount.units, DSDN_MOVE_grant);
    if (!e->vest_len_s) return DSDN_RESULT(OK);
    struct dsdn_row_account *account = dsdn_account_edit(s, row);
    account->vest_total = e->amount.units;
    account->vest_start = c->time_ms;
    account->vest_cliff_s = e->vest_cliff_s;
    account->vest_len_s = e->vest_len_s;
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_treasury_spent(struct dsdn_context *c, const struct dsdn_ev_treasury_spent *e)
{
    uint32_t proposal;
    dsdn_outcome allowed = dsdn_governed(c, &e->approvals, &proposal);
    return allowed ? allowed : dsdn_governed_end(c, proposal, grant(c, e));
}

/* ---- burn ---- */

enum { PHASE_LOW = 1, PHASE_NORMAL = 2 };

static uint64_t yearly_burn_bps(const struct dsdn_state *s, uint64_t circulating, uint64_t volume)
{
    switch (DSDN_SETTING(s, burn_phase)) {
    case PHASE_LOW: return 100;
    case PHASE_NORMAL: return 300 + dsdn_smaller(300, dsdn_part_of(300 * DSDN_YEAR_DAYS, volume, circulating));
    default: return 0;
    }
}

void dsdn_treasury_burn(struct dsdn_state *s, struct dsdn_row_economy *economy, uint64_t volume)
{
    struct dsdn_row_supply supply = dsdn_supply_now(s);
    uint64_t circulating = dsdn_capped_sub(supply.issued, supply.treasury);
    uint64_t wanted = dsdn_part_of(circulating, yearly_burn_bps(s, circulating, volume), 10000 * DSDN_YEAR_DAYS);
    uint64_t available = dsdn_capped_sub(supply.treasury, dsdn_whole(DSDN_SETTING(s, treasury_floor))) / 2;
    economy->burn_due = dsdn_smaller(wanted, available);
    if (dsdn_tariff_live(s)) dsdn_units_burn(s, economy->burn_due);
}
