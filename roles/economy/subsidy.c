/* subsidy.c: storage nodes claim a part of what their earnings lack to a target, and are paid when the claims end.
 *
 * The percentage and the budget are fixed when a month ends, and nothing is paid before all claims are known.  So the order of
 * the claims changes no amount. */
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/economy/economy.h"
#include "roles/governance/effects.h"
#include "roles/governance/queries.h"
#include "roles/registry/queries.h"

enum {
    CLAIM_DAYS = 7,
    UPTIME_PERCENT = 95,
    PERCENT_MONTHS = 6 * (70 + 50 + 30 + 15), /* the sum of the percentages of all months */
    SUNSET_TARGETS = 10,                      /* so that one small node that pays itself cannot end the subsidy for all */
};

static uint64_t pool_left(const struct dsdn_state *s)
{
    return dsdn_capped_sub(dsdn_whole(DSDN_SETTING(s, subsidy_pool)), dsdn_economy_of(s)->subsidy_minted);
}

/* ---- the end of a month ---- */

static uint8_t percent_of(const struct dsdn_row_economy *economy, uint32_t month)
{
    static const uint8_t by_half_year[] = {70, 50, 30, 15};
    if (month <= economy->extended_month) return economy->extended_percent;
    uint32_t half_year = (month - 1) / 6;
    return economy->subsidy_ended || half_year >= sizeof by_half_year ? 0 : by_half_year[half_year];
}

/* Uptime and storage are averages over the windows that took place.  Without this, one window would earn as much as a whole month. */
static uint8_t percent_for_windows(const struct dsdn_state *s, uint8_t percent, uint64_t windows)
{
    uint64_t whole = dsdn_days_ms(s, DSDN_MONTH_DAYS) / dsdn_larger(1, dsdn_whole(DSDN_SETTING(s, duty_ms)));
    return (uint8_t)((dsdn_part_of(2ull * percent, windows, whole) + 1) / 2);
}

static bool claimants_earn_enough(const struct dsdn_state *s, const struct dsdn_row_economy *economy)
{
    return economy->claimed_targets / SUNSET_TARGETS >= dsdn_whole(DSDN_SETTING(s, subsidy_target)) &&
           (dsdn_u128)economy->claimed_earnings * 5 > (dsdn_u128)economy->claimed_targets * 4;
}

void dsdn_subsidy_month(const struct dsdn_context *c, struct dsdn_row_economy *economy)
{
    const struct dsdn_state *s = c->state;
    uint32_t month = (uint32_t)dsdn_smaller(economy->day / DSDN_MONTH_DAYS + 1, UINT32_MAX);
    /* After a long outage a month waits until the claims for the one before are over and paid. */
    if (month <= economy->month || dsdn_clock(c) < economy->claims_end || economy->claims_unpaid) return;
    if (claimants_earn_enough(s, economy)) economy->subsidy_ended = 1;
    economy->last_month = economy->month;
    economy->last_start = economy->month_start;
    economy->month = month;
    economy->month_start = economy->windows;
    economy->percent = percent_of(economy, economy->last_month);
    if (dsdn_state_v5(s)) economy->percent = percent_for_windows(s, economy->percent, dsdn_capped_sub(economy->month_start, economy->last_start));
    economy->budget = dsdn_smaller(dsdn_part_of(dsdn_whole(DSDN_SETTING(s, subsidy_pool)), economy->percent, PERCENT_MONTHS), pool_left(s));
    economy->claims_end = economy->budget ? dsdn_capped_add(dsdn_clock(c), dsdn_days_ms(s, CLAIM_DAYS)) : 0;
    economy->claimed = economy->claimed_targets = economy->claimed_earnings = 0;
}

static dsdn_outcome extend(struct dsdn_state *s, const struct dsdn_ev_subsidy_extended *e)
{
    const struct dsdn_row_economy *known = dsdn_economy_of(s);
    if (e->last_month < known->month || !pool_left(s)) return DSDN_UNMET(SUBSIDY_CLOSED);
    if (e->last_month == known->extended_month && e->percent == known->extended_percent) return DSDN_RESULT(NO_EFFECT);

    struct dsdn_row_economy *economy = dsdn_economy_row(s);
    economy->extended_month = e->last_month;
    economy->extended_percent = e->percent;
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_subsidy_extended(struct dsdn_context *c, const struct dsdn_ev_subsidy_extended *e)
{
    uint32_t proposal;
    dsdn_outcome allowed = dsdn_governed(c, &e->approvals, &proposal);
    return allowed ? allowed : dsdn_governed_end(c, proposal, extend(c->state, e));
}

/* ---- claims ---- */

static dsdn_outcome eligibility(const struct dsdn_state *s, const struct dsdn_row_node *node, const struct dsdn_row_service *service)
{
    const struct dsdn_row_economy *economy = dsdn_economy_of(s);
    uint64_t windows = dsdn_capped_sub(economy->month_start, economy->last_start);
    if (node->status == DSDN_NODE_CLOSED) return DSDN_UNMET_BY(s, NODE_CLOSED, node->status);
    if (node->status == DSDN_NODE_BANNED) return DSDN_UNMET_BY(s, NODE_BANNED, node->status);
    dsdn_outcome staked = dsdn_gate_node_stake(s, node);
    if (staked) return staked;
    if (service->last_faults) return DSDN_UNMET_BY(s, SUBSIDY_FAULT, service->last_faults);
    if (100ull * service->last_windows < dsdn_capped_mul(UPTIME_PERCENT, windows))
        return DSDN_UNMET_BY(s, SUBSIDY_UPTIME, service->last_windows);
    if (!service->last_stored || dsdn_capped_mul(2, service->last_stored) < service->last_offered) return DSDN_UNMET(SUBSIDY_USAGE);
    return service->proven_month < economy->last_month ? DSDN_UNMET(SUBSIDY_UNPROVEN) : DSDN_RESULT(OK);
}

/* An operator who pays for junk on its own node loses 30 % of the rent, so a lower cap makes that a loss. */
static uint64_t capped(const struct dsdn_state *s, const struct dsdn_row_node *node, const struct dsdn_subsidy_claim *claim)
{
    uint64_t cap_bps = dsdn_whole(DSDN_SETTING(s, subsidy_cap_bps));
    if (!cap_bps || dsdn_operator_allowed(s, node->operator)) return claim->units;
    return dsdn_smaller(claim->units, dsdn_bps_of(claim->earned, cap_bps));
}

dsdn_outcome dsdn_subsidy_claim(const struct dsdn_state *s, const uint8_t id[32], uint64_t time_ms, struct dsdn_subsidy_claim *claim)
{
    const struct dsdn_row_economy *economy = dsdn_economy_of(s);
    uint32_t node = dsdn_node_find(s, id), row = dsdn_service_find(s, id);
    struct dsdn_row_service service = {.month = 0};
    if (row != DSDN_NO_ROW) service = *dsdn_service_at(s, row);
    dsdn_service_settle(s, &service);
    uint64_t target = dsdn_service_target(s, &service);
    *claim = (struct dsdn_subsidy_claim){
        .month = economy->last_month,
        .windows = service.last_windows,
        .stored = dsdn_service_stored(s, &service),
        .earned = service.last_earned,
        .target = target,
        .units = dsdn_part_of(dsdn_capped_sub(target, service.last_earned), economy->percent, 100),
    };
    if (node == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    claim->units = capped(s, dsdn_node_at(s, node), claim);
    if (dsdn_clock_at(s, time_ms) >= economy->claims_end) return DSDN_UNMET_BY(s, SUBSIDY_CLOSED, economy->claims_end);
    if (service.claim_month == economy->last_month) return DSDN_RESULT(NO_EFFECT);
    return eligibility(s, dsdn_node_at(s, node), &service);
}

dsdn_outcome dsdn_reduce_subsidy_metrics_submitted(struct dsdn_context *c, const struct dsdn_ev_subsidy_metrics_submitted *e)
{
    struct dsdn_state *s = c->state;
    struct dsdn_subsidy_claim claim;
    dsdn_outcome refusal = dsdn_subsidy_claim(s, c->author, c->time_ms, &claim);
    if (e->month != claim.month) return DSDN_UNMET(SUBSIDY_CLOSED);
    if (refusal) return refusal;
    if (e->windows != claim.windows || e->stored != claim.stored || e->earned != claim.earned) return DSDN_UNMET(SUBSIDY_FIGURES);

    struct dsdn_row_economy *economy = dsdn_economy_row(s);
    struct dsdn_row_service *service = dsdn_service_edit(s, dsdn_service_find(s, c->author));
    dsdn_service_settle(s, service);
    service->claim_month = claim.month;
    economy->claimed_targets = dsdn_capped_add(economy->claimed_targets, claim.target);
    economy->claimed_earnings = dsdn_capped_add(economy->claimed_earnings, dsdn_smaller(claim.earned, claim.target));
    if (!claim.units) return DSDN_RESULT(OK);
    service->claim = claim.units;
    memcpy(service->payee, dsdn_node_owner(dsdn_node_at(s, dsdn_node_find(s, c->author))), 32);
    if (dsdn_account_find(s, service->payee) == DSDN_NO_ROW) dsdn_account_insert(s, service->payee);
    economy->claimed = dsdn_capped_add(economy->claimed, claim.units);
    economy->claims_unpaid++;
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, economy->claims_end, DSDN_DEADLINE_subsidy_due, c->author, 32);
    return DSDN_RESULT(OK);
}

void dsdn_fire_subsidy_due(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_service_find(s, subject);
    if (row == DSDN_NO_ROW || !dsdn_service_at(s, row)->claim || !dsdn_economy_of(s)->claims_unpaid) return;
    if (dsdn_paused(s, DSDN_PAUSE_ISSUANCE, c->time_ms)) {
        dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, dsdn_capped_add(dsdn_clock(c), dsdn_days_ms(s, 1)), DSDN_DEADLINE_subsidy_due, subject, 32);
        return;
    }
    struct dsdn_row_economy *economy = dsdn_economy_row(s);
    struct dsdn_row_service *service = dsdn_service_edit(s, row);
    uint64_t units = dsdn_smaller(dsdn_part_of(service->claim, economy->budget, economy->claimed), pool_left(s)), minted = 0;
    dsdn_units_mint(s, &minted, units);
    dsdn_units_free(s, &minted, service->payee, minted, DSDN_MOVE_subsidy);
    economy->subsidy_minted += units;
    economy->claims_unpaid--;
    service->claim = 0;
    service->paid = dsdn_capped_add(service->paid, units);
}
