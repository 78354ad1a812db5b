/* issuance.c: how much a reporting window can mint. */
#include "roles/chain/effects.h"
#include "roles/economy/economy.h"
#include "roles/governance/queries.h"

enum { MODEL_FLAT = 1, MODEL_RATE = 2 };
enum { FLAT_UNITS_PER_MS = 200000 }; /* ten tokens for every 5 seconds */

/* 12 % in the first year, 2 % less in each later one, and never below 4 %. */
static uint64_t yearly_percent(const struct dsdn_context *c)
{
    const struct dsdn_row_economy *economy = dsdn_economy_of(c->state);
    uint64_t age_ms = economy->windows ? dsdn_capped_sub(c->time_ms, economy->start_ms) : 0;
    return 12 - 2 * dsdn_smaller(age_ms / dsdn_days_ms(c->state, DSDN_YEAR_DAYS), 4);
}

static uint64_t by_model(const struct dsdn_context *c, uint64_t power, uint64_t window_ms)
{
    switch (DSDN_SETTING(c->state, issue_model)) {
    case MODEL_FLAT: return dsdn_capped_mul(FLAT_UNITS_PER_MS, window_ms);
    case MODEL_RATE: return dsdn_mul_div(power, dsdn_capped_mul(yearly_percent(c), window_ms), dsdn_days_ms(c->state, 100 * DSDN_YEAR_DAYS));
    default: return 0;
    }
}

/* For validators and miners together. */
static uint64_t whole_issuance(const struct dsdn_context *c, uint64_t power, uint64_t window_ms)
{
    const struct dsdn_state *s = c->state;
    if (dsdn_paused(s, DSDN_PAUSE_ISSUANCE, c->time_ms)) return 0;
    uint64_t pool = dsdn_whole(DSDN_SETTING(s, reward_pool)), years = dsdn_whole(DSDN_SETTING(s, reward_years));
    uint64_t units = dsdn_smaller(by_model(c, power, window_ms), dsdn_capped_sub(pool, dsdn_economy_of(s)->rewards_minted));
    if (years) units = dsdn_smaller(units, dsdn_mul_div(pool, window_ms, dsdn_days_ms(s, dsdn_capped_mul(years, DSDN_YEAR_DAYS))));
    return units;
}

uint64_t dsdn_miners_issuance(const struct dsdn_context *c, uint64_t power, uint64_t window_ms)
{
    return dsdn_bps_of(whole_issuance(c, power, window_ms), dsdn_whole(DSDN_SETTING(c->state, miner_bps)));
}

uint64_t dsdn_issuance(const struct dsdn_context *c, uint64_t power, uint64_t window_ms)
{
    return whole_issuance(c, power, window_ms) - dsdn_miners_issuance(c, power, window_ms);
}

void dsdn_miners_mint(struct dsdn_state *s, uint64_t *promise, uint64_t units)
{
    uint64_t left = dsdn_capped_sub(dsdn_whole(DSDN_SETTING(s, reward_pool)), dsdn_economy_of(s)->rewards_minted);
    dsdn_rewards_mint(&(struct dsdn_context){.state = s}, promise, dsdn_smaller(units, left));
}

void dsdn_rewards_mint(struct dsdn_context *c, uint64_t *promise, uint64_t units)
{
    uint32_t row = dsdn_economy_find(c->state, "\0");
    if (row == DSDN_NO_ROW || !units) return;
    struct dsdn_row_economy *economy = dsdn_economy_edit(c->state, row);
    economy->rewards_minted = dsdn_capped_add(economy->rewards_minted, units);
    dsdn_units_mint(c->state, promise, units);
}
