/* delegation.c: tokens enter a validator's pool and leave it again (docs/rules/delegation.md). */
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/delegation/shares.h"
#include "roles/duty/queries.h"
#include "statemachine/clock.h"

/* The key of an undelegation.  Its first bytes are the key of a delegation. */
struct key {
    uint8_t bytes[dsdn_KEY_LEN_undelegation];
};

static struct key key_of(const uint8_t delegator[32], const uint8_t validator[32], uint64_t due)
{
    struct key key;
    memcpy(key.bytes, delegator, 32);
    memcpy(key.bytes + 32, validator, 32);
    dsdn_store64_be(key.bytes + dsdn_KEY_LEN_delegation, due);
    return key;
}

const struct dsdn_row_delegation *dsdn_delegation_of(const struct dsdn_state *s, const uint8_t delegator[32], const uint8_t validator[32])
{
    struct key key = key_of(delegator, validator, 0);
    uint32_t row = dsdn_delegation_find(s, key.bytes);
    return row == DSDN_NO_ROW ? NULL : dsdn_delegation_at(s, row);
}

static bool has_rows(const struct dsdn_table *table, const uint8_t *prefix, uint32_t prefix_len, uint32_t cnt)
{
    struct dsdn_walk w;
    dsdn_walk_begin(&w, table, 0, prefix, prefix_len);
    while (cnt && dsdn_walk_next(&w) != DSDN_NO_ROW) cnt--;
    return !cnt;
}

static bool validator_exists(const struct dsdn_state *s, const uint8_t validator[32])
{
    return dsdn_sys_validator_find(s, validator) != DSDN_NO_ROW;
}

static void cancel_join(struct dsdn_context *c, struct dsdn_row_delegation *d)
{
    if (d->pending_due)
        dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, d->pending_due, DSDN_DEADLINE_delegation_join, d->delegator, dsdn_KEY_LEN_delegation);
    d->pending_due = 0;
}

static void return_pending(struct dsdn_state *s, struct dsdn_row_delegation_pool *pool, struct dsdn_row_delegation *d, uint64_t units)
{
    dsdn_units_undelegate(s, &pool->pending, d->delegator, units);
    d->pending -= units;
    d->withdrawn = dsdn_capped_add(d->withdrawn, units);
}

static void erase_if_empty(struct dsdn_state *s, struct dsdn_row_delegation_pool *pool, uint32_t row)
{
    if (dsdn_delegation_at(s, row)->shares | dsdn_delegation_at(s, row)->pending) return;
    dsdn_delegation_erase(s, row);
    pool->delegators--;
}

/* ---- entering ---- */

static bool depleted(const struct dsdn_row_delegation_pool *pool)
{
    return (dsdn_u128)pool->bonded * 2 < pool->bonded_shares || (dsdn_u128)pool->leaving * 2 < pool->leaving_shares;
}

uint32_t dsdn_delegation_refusal(const struct dsdn_state *s, const uint8_t delegator[32], const uint8_t validator[32], uint64_t units,
                                 uint32_t *rows)
{
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(s, validator);
    bool first = !dsdn_delegation_of(s, delegator, validator);
    *rows = (uint32_t)first + !pool;
    if (!units) return DSDN_UNMET(AMOUNT_ZERO);
    if (dsdn_validator_closed(s, validator)) return DSDN_UNMET(VALIDATOR_CLOSED);
    if (dsdn_validator_jailed(s, validator)) return DSDN_UNMET(VALIDATOR_JAILED);
    if (!validator_exists(s, validator)) return DSDN_UNMET(VALIDATOR_UNKNOWN);
    uint64_t least = dsdn_whole(DSDN_SETTING(s, delegation_min));
    if (units < least) return dsdn_blame_amounts(s, DSDN_UNMET(DELEGATION_TOO_SMALL), NULL, "the amount is", units, "but delegation_min is", least);
    if (first && has_rows(&s->tables[dsdn_TABLE_delegation], delegator, 32, DSDN_DELEGATIONS_MAX)) return DSDN_UNMET(DELEGATIONS_TOO_MANY);
    if (pool && depleted(pool)) return DSDN_UNMET_BY(s, POOL_DEPLETED, *pool);
    if (units > dsdn_power_room(s, validator)) return DSDN_UNMET(POWER_TOO_HIGH);
    if ((pool ? (dsdn_u128)pool->bonded + pool->leaving + pool->pending : 0) + units > DSDN_POOL_UNITS_MAX) return DSDN_RESULT(LIMIT);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_delegated(struct dsdn_context *c, const struct dsdn_ev_delegated *e)
{
    struct dsdn_state *s = c->state;
    uint64_t units = e->amount.units;
    uint32_t rows;
    if (e->amount.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    dsdn_outcome refusal = dsdn_delegation_refusal(s, c->author, e->validator, units, &rows);
    if (refusal) return refusal;
    uint64_t price = dsdn_price_of(c, rows);
    uint64_t needs = dsdn_capped_add(units, price);
    if (needs > dsdn_chain_spendable(s, c->author, c->time_ms)) return dsdn_author_short_of(c, needs);

    struct key key = key_of(c->author, e->validator, 0);
    struct dsdn_row_delegation_pool *pool = dsdn_pool_write(s, e->validator);
    uint32_t row = dsdn_delegation_find(s, key.bytes);
    struct dsdn_row_delegation *d = dsdn_delegation_edit(s, row == DSDN_NO_ROW ? dsdn_delegation_insert(s, key.bytes) : row);
    if (row == DSDN_NO_ROW) {
        d->created_height = c->origin.height;
        d->created_ms = c->time_ms;
        pool->delegators++;
    }
    dsdn_chain_charge(s, c->author, price, DSDN_MOVE_row_fee);
    dsdn_units_delegate(s, c->author, &pool->pending, units);
    d->pending += units;
    d->deposited = dsdn_capped_add(d->deposited, units);
    cancel_join(c, d);
    d->pending_due = dsdn_time_after(dsdn_clock(c), DSDN_SETTING(s, validator_epoch_ms));
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, d->pending_due, DSDN_DEADLINE_delegation_join, key.bytes, dsdn_KEY_LEN_delegation);
    return DSDN_RESULT(OK);
}

/* The delegator pays for whole shares only, so it loses at most one unit however dear a share has become. */
static void buy_shares(struct dsdn_row_delegation_pool *pool, struct dsdn_row_delegation *d)
{
    uint64_t shares = dsdn_shares_bought(d->pending, pool->bonded, pool->bonded_shares);
    uint64_t cost = pool->bonded_shares ? dsdn_mul_div_up(shares, pool->bonded, pool->bonded_shares) : shares;
    d->pending -= cost;
    d->shares += shares;
    pool->pending -= cost;
    pool->bonded += cost;
    pool->bonded_shares += shares;
}

void dsdn_fire_delegation_join(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    const uint8_t *validator = subject + 32;
    uint32_t row = dsdn_delegation_find(s, subject);
    if (row == DSDN_NO_ROW || !dsdn_delegation_pool_of(s, validator)) return;
    struct dsdn_row_delegation_pool *pool = dsdn_pool_write(s, validator);
    struct dsdn_row_delegation *d = dsdn_delegation_edit(s, row);
    if (validator_exists(s, validator) && !dsdn_validator_closed(s, validator)) {
        buy_shares(pool, d);
        dsdn_epoch_due(c);
    }
    return_pending(s, pool, d, d->pending);
    d->pending_due = 0;
    erase_if_empty(s, pool, row);
}

/* ---- leaving ---- */

/* Moves the value of shares from the bonded pot to the leaving one. */
static void unbond(struct dsdn_context *c, struct dsdn_row_delegation_pool *pool, struct dsdn_row_delegation *d, uint64_t shares,
                   const struct key *key)
{
    struct dsdn_state *s = c->state;
    uint64_t units = dsdn_shares_value(shares, pool->bonded, pool->bonded_shares);
    uint64_t leaving_shares = dsdn_shares_bought(units, pool->leaving, pool->leaving_shares);
    d->shares -= shares;
    d->withdrawn = dsdn_capped_add(d->withdrawn, units);
    pool->bonded_shares -= shares;
    if (!units) return;
    pool->bonded -= units;
    pool->leaving += units;
    pool->leaving_shares += leaving_shares;
    uint32_t row = dsdn_undelegation_find(s, key->bytes);
    dsdn_undelegation_edit(s, row == DSDN_NO_ROW ? dsdn_undelegation_insert(s, key->bytes) : row)->shares += leaving_shares;
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, dsdn_load64_be(key->bytes + dsdn_KEY_LEN_delegation), DSDN_DEADLINE_undelegation_end,
                      key->bytes, sizeof key->bytes);
    if (validator_exists(s, d->validator)) dsdn_epoch_due(c);
}

dsdn_outcome dsdn_reduce_undelegated(struct dsdn_context *c, const struct dsdn_ev_undelegated *e)
{
    struct dsdn_state *s = c->state;
    if (e->amount.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (!e->amount.units) return DSDN_UNMET(AMOUNT_ZERO);
    struct key key = key_of(c->author, e->validator, dsdn_time_after(dsdn_clock(c), DSDN_SETTING(s, unbonding_ms)));
    uint32_t row = dsdn_delegation_find(s, key.bytes);
    const struct dsdn_row_delegation_pool *known_pool = dsdn_delegation_pool_of(s, e->validator);
    if (row == DSDN_NO_ROW || !known_pool) return DSDN_UNMET(DELEGATION_UNKNOWN);
    const struct dsdn_row_delegation *known = dsdn_delegation_at(s, row);
    uint64_t worth = dsdn_capped_add(known->pending, dsdn_delegation_value(s, known));
    uint64_t units = e->amount.units == UINT64_MAX ? worth : e->amount.units;
    if (units > worth)
        return dsdn_blame_amounts(s, DSDN_UNMET(DELEGATION_TOO_LOW), known, "is worth", worth, "but the event withdraws", units);
    uint64_t least = dsdn_whole(DSDN_SETTING(s, delegation_min));
    if (units < worth && worth - units < least)
        return dsdn_blame_amounts(s, DSDN_UNMET(DELEGATION_TOO_SMALL), known, "would keep", worth - units, "but delegation_min is", least);
    uint64_t pending = units < known->pending ? units : known->pending;
    if (units > pending && dsdn_undelegation_find(s, key.bytes) == DSDN_NO_ROW &&
        has_rows(&s->tables[dsdn_TABLE_undelegation], key.bytes, dsdn_KEY_LEN_delegation, DSDN_UNDELEGATIONS_MAX))
        return DSDN_RESULT(LIMIT);

    struct dsdn_row_delegation_pool *pool = dsdn_pool_write(s, e->validator);
    struct dsdn_row_delegation *d = dsdn_delegation_edit(s, row);
    return_pending(s, pool, d, pending);
    if (!d->pending) cancel_join(c, d);
    if (units == worth) unbond(c, pool, d, d->shares, &key);
    else if (units > pending) unbond(c, pool, d, dsdn_mul_div_up(units - pending, pool->bonded_shares, pool->bonded), &key);
    erase_if_empty(s, pool, row);
    return DSDN_RESULT(OK);
}

void dsdn_fire_undelegation_end(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_undelegation_find(s, subject);
    if (row == DSDN_NO_ROW || !dsdn_delegation_pool_of(s, subject + 32)) return;
    struct dsdn_row_delegation_pool *pool = dsdn_pool_write(s, subject + 32);
    const struct dsdn_row_undelegation *u = dsdn_undelegation_at(s, row);
    dsdn_units_undelegate(s, &pool->leaving, u->delegator, dsdn_undelegation_value(s, u));
    pool->leaving_shares -= u->shares;
    dsdn_undelegation_erase(s, row);
}
