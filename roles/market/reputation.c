/* reputation.c: what a node has been paid in the market and what it has failed, and the payment of market receipts. */
#include "roles/amount.h"
#include "roles/chain/effects.h"
#include "roles/market/effects.h"

#define MONTH_MS 2592000000ull
#define PRIOR    10000000000ull /* 100 tokens, which count for a node and against it */

static uint64_t months_since(const struct dsdn_row_reputation *r, uint64_t time_ms)
{
    return dsdn_capped_sub(time_ms, r->aged_ms) / MONTH_MS;
}

static uint64_t halved(uint64_t value, uint64_t times)
{
    return times < 64 ? value >> times : 0;
}

uint32_t dsdn_reputation_from(uint64_t good, uint64_t bad)
{
    uint64_t whole = dsdn_capped_add(dsdn_capped_add(good, dsdn_capped_mul(bad, 4)), 2 * PRIOR);
    return (uint32_t)dsdn_part_of(10000, dsdn_capped_add(good, PRIOR), whole);
}

uint32_t dsdn_reputation(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms)
{
    uint32_t row = dsdn_reputation_find(s, node);
    if (row == DSDN_NO_ROW) return dsdn_reputation_from(0, 0);
    const struct dsdn_row_reputation *r = dsdn_reputation_at(s, row);
    uint64_t months = months_since(r, time_ms);
    return dsdn_reputation_from(halved(r->good, months), halved(r->bad, months));
}

void dsdn_reputation_begin(struct dsdn_context *c, const uint8_t node[32])
{
    if (dsdn_reputation_find(c->state, node) == DSDN_NO_ROW)
        dsdn_reputation_edit(c->state, dsdn_reputation_insert(c->state, node))->aged_ms = c->time_ms;
}

struct dsdn_row_reputation *dsdn_reputation_touch(struct dsdn_context *c, const uint8_t node[32])
{
    uint32_t row = dsdn_reputation_find(c->state, node);
    if (row == DSDN_NO_ROW) return NULL;
    struct dsdn_row_reputation *r = dsdn_reputation_edit(c->state, row);
    uint64_t months = months_since(r, c->time_ms);
    r->good = halved(r->good, months);
    r->bad = halved(r->bad, months);
    r->aged_ms += months * MONTH_MS;
    return r;
}

void dsdn_reputation_failed(struct dsdn_context *c, const uint8_t node[32], uint64_t value)
{
    struct dsdn_row_reputation *r = dsdn_reputation_touch(c, node);
    if (r) r->bad = dsdn_capped_add(r->bad, value);
}

struct dsdn_market_split dsdn_market_split(uint64_t reward)
{
    enum { NODE_BPS = 8500, VALIDATORS_BPS = 1000 };
    struct dsdn_market_split split = {.node = dsdn_bps_of(reward, NODE_BPS), .validators = dsdn_bps_of(reward, VALIDATORS_BPS)};
    split.burnt = reward - split.node - split.validators;
    return split;
}

uint64_t dsdn_market_pay(struct dsdn_context *c, struct dsdn_row_receipt *r)
{
    struct dsdn_state *s = c->state;
    struct dsdn_market_split split = dsdn_market_split(r->reward);
    struct dsdn_row_reputation *record = dsdn_reputation_touch(c, r->node);
    if (record) record->good = dsdn_capped_add(record->good, r->reward);
    dsdn_units_free(s, &r->reward, r->payee, split.node, DSDN_MOVE_reward);
    dsdn_units_share(c, &r->reward, split.validators, DSDN_MOVE_reward_share);
    dsdn_units_forfeit(s, &r->reward, split.burnt, DSDN_MOVE_reward_share);
    dsdn_units_burn(s, split.burnt);
    return split.node;
}
