/* miner.c: miners' weights and their part of the issuance (docs/rules/attestation.md).
 *
 * A window adds to one index, whatever the number of miners.  A miner is paid the growth of the index when its weight is set. */
#include "roles/amount.h"
#include "roles/attestation/effects.h"
#include "roles/attestation/queries.h"
#include "roles/chain/effects.h"
#include "roles/economy/effects.h"
#include "roles/market/queries.h"

enum { HISTORY = 8, TIER_MAX = 4 };

static struct dsdn_row_mining mining_of(const struct dsdn_state *s)
{
    uint32_t row = dsdn_mining_find(s, "\0");
    return row == DSDN_NO_ROW ? (struct dsdn_row_mining){.weight = 0} : *dsdn_mining_at(s, row);
}

static uint64_t ones(uint8_t bits)
{
    uint64_t cnt = 0;
    for (; bits; bits &= (uint8_t)(bits - 1)) cnt++;
    return cnt;
}

/* Each halving of bench_ms is one tier. */
static uint64_t tier_of(const struct dsdn_state *s, uint64_t duration_ms)
{
    uint64_t tier = 1;
    while (tier < TIER_MAX && duration_ms <= dsdn_whole(DSDN_SETTING(s, bench_ms)) >> tier) tier++;
    return tier;
}

uint64_t dsdn_miner_weight(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms)
{
    const struct dsdn_row_device *a = dsdn_attestation_of(s, node);
    uint32_t worker = dsdn_worker_find(s, node);
    if (!a || a->passed_until_ms <= time_ms || worker == DSDN_NO_ROW || !dsdn_worker_at(s, worker)->on_ring ||
        dsdn_attestation_refusal(s, node, time_ms))
        return 0;
    uint64_t side = a->passed_side, uptime_bps = 10000 * (HISTORY - ones(a->missed)) / HISTORY;
    uint64_t factors = ones(a->history) * tier_of(s, dsdn_attestation_round_ms(a)) * uptime_bps * dsdn_reputation(s, node, time_ms);
    return dsdn_mul_div(factors, side * side * side, UINT64_C(1) << 30);
}

/* Reputation changes with every task, so a change of weight alone is submitted at most once in bench_retry_ms. */
bool dsdn_miner_weight_due(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms, uint64_t *weight)
{
    *weight = DSDN_SETTING(s, miner_bps) ? dsdn_miner_weight(s, node, time_ms) : 0;
    uint32_t row = dsdn_miner_find(s, node);
    if (!*weight || row == DSDN_NO_ROW) return *weight;
    const struct dsdn_row_miner *miner = dsdn_miner_at(s, row);
    return miner->until_ms != dsdn_attestation_of(s, node)->passed_until_ms ||
           (miner->weight != *weight && time_ms >= dsdn_time_after(miner->submitted_ms, DSDN_SETTING(s, bench_retry_ms)));
}

/* ---- the index ---- */

static dsdn_u128 index_from(uint64_t high, uint64_t low)
{
    return (dsdn_u128)high << 64 | low;
}

void dsdn_miners_share(struct dsdn_state *s, uint64_t units)
{
    if (!units || !mining_of(s).weight) return;
    struct dsdn_row_mining *mining = dsdn_mining_edit(s, dsdn_mining_find(s, "\0"));
    uint64_t all = mining->weight, rest = units % all, upper = dsdn_mul_div(rest, UINT64_C(1) << 32, all);
    uint64_t lower = dsdn_mul_div((rest << 32) - upper * all, UINT64_C(1) << 32, all); /* long division in two digits */
    dsdn_u128 index = index_from(mining->index_high, mining->index_low) + index_from(units / all, upper << 32 | lower);
    mining->index_high = (uint64_t)(index >> 64);
    mining->index_low = (uint64_t)index;
}

uint64_t dsdn_miner_owed(const struct dsdn_state *s, const struct dsdn_row_miner *miner)
{
    const struct dsdn_row_mining mining = mining_of(s);
    dsdn_u128 growth = index_from(mining.index_high, mining.index_low) - index_from(miner->index_high, miner->index_low);
    return dsdn_capped_add(dsdn_capped_mul(miner->weight, (uint64_t)(growth >> 64)),
                           (uint64_t)((dsdn_u128)miner->weight * (uint64_t)growth >> 64));
}

static void pay_and_set(struct dsdn_state *s, struct dsdn_row_miner *miner, uint64_t weight)
{
    uint32_t row = dsdn_mining_find(s, "\0");
    if (row == DSDN_NO_ROW) return;
    uint64_t purse = 0;
    dsdn_miners_mint(s, &purse, dsdn_miner_owed(s, miner));
    miner->minted = dsdn_capped_add(miner->minted, purse);
    dsdn_units_free(s, &purse, miner->payee, purse, DSDN_MOVE_mining_reward);
    struct dsdn_row_mining *mining = dsdn_mining_edit(s, row);
    mining->weight = dsdn_capped_add(dsdn_capped_sub(mining->weight, miner->weight), weight);
    miner->weight = weight;
    miner->index_high = mining->index_high;
    miner->index_low = mining->index_low;
}

/* The deadline stays, and is ignored when it fires. */
void dsdn_miner_stop(struct dsdn_state *s, const uint8_t node[32])
{
    uint32_t row = dsdn_miner_find(s, node);
    if (row == DSDN_NO_ROW || !dsdn_miner_at(s, row)->weight) return;
    struct dsdn_row_miner *miner = dsdn_miner_edit(s, row);
    pay_and_set(s, miner, 0);
    miner->until_ms = 0;
}

void dsdn_fire_miner_lapse(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_miner_find(c->state, subject);
    if (row != DSDN_NO_ROW && dsdn_miner_at(c->state, row)->until_ms <= c->time_ms) dsdn_miner_stop(c->state, subject);
}

dsdn_outcome dsdn_reduce_miner_weight_submitted(struct dsdn_context *c, const struct dsdn_ev_miner_weight_submitted *e)
{
    struct dsdn_state *s = c->state;
    uint32_t node = dsdn_node_find(s, c->author), row = dsdn_miner_find(s, c->author);
    uint64_t weight = dsdn_miner_weight(s, c->author, c->time_ms);
    if (node == DSDN_NO_ROW || !weight) return DSDN_UNMET(NOT_ATTESTED);
    if (e->weight != weight) return DSDN_RESULT(CONFLICT);
    uint64_t until_ms = dsdn_attestation_of(s, c->author)->passed_until_ms;
    const struct dsdn_row_miner *known = row == DSDN_NO_ROW ? NULL : dsdn_miner_at(s, row);
    if (known && known->weight == weight && known->until_ms == until_ms && !dsdn_miner_owed(s, known)) return DSDN_RESULT(NO_EFFECT);

    if (dsdn_mining_find(s, "\0") == DSDN_NO_ROW) dsdn_mining_insert(s, "\0");
    struct dsdn_row_miner *miner = dsdn_miner_edit(s, known ? row : dsdn_miner_insert(s, c->author));
    pay_and_set(s, miner, weight);
    memcpy(miner->payee, dsdn_node_at(s, node)->operator, 32);
    if (dsdn_account_find(s, miner->payee) == DSDN_NO_ROW) dsdn_account_insert(s, miner->payee);
    dsdn_deadline_clear(c, DSDN_CLOCK_TIME, miner->until_ms, DSDN_DEADLINE_miner_lapse, miner->node, 32);
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, until_ms, DSDN_DEADLINE_miner_lapse, miner->node, 32);
    miner->submitted_ms = c->time_ms;
    miner->until_ms = until_ms;
    return DSDN_RESULT(OK);
}
