/* pool.c: rewards and slashes of everything that is delegated to one validator, and the check of its totals. */
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/delegation/shares.h"

enum { BPS_ALL = 10000 };

uint64_t dsdn_validator_reward(struct dsdn_context *c, uint64_t *promise, const uint8_t validator[32], uint64_t units)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(s, validator);
    uint64_t net = 0;
    if (pool && pool->bonded) {
        uint64_t own = dsdn_stake_of(s, validator, validator, DSDN_NODE_ROLE_VALIDATOR);
        uint64_t gross = dsdn_part_of(units, pool->bonded, dsdn_capped_add(own, pool->bonded));
        net = dsdn_bps_of(gross, dsdn_capped_sub(BPS_ALL, pool->commission));
    }
    if (net) dsdn_units_compound(s, promise, &dsdn_pool_write(s, validator)->bonded, net);
    if (units > net) dsdn_units_free(s, promise, validator, units - net, DSDN_MOVE_validator_reward);
    return net;
}

static uint64_t slash_pot(struct dsdn_state *s, uint64_t *units, uint64_t shares, uint64_t bps)
{
    uint64_t loss = dsdn_bps_of(*units, bps), most = dsdn_capped_sub(*units, dsdn_shares_floor(shares));
    if (loss > most) loss = most;
    dsdn_units_confiscate(s, units, loss);
    return loss;
}

uint64_t dsdn_delegators_slash(struct dsdn_context *c, const uint8_t validator[32], uint64_t bps)
{
    struct dsdn_state *s = c->state;
    if (!dsdn_delegation_pool_of(s, validator)) return 0;
    struct dsdn_row_delegation_pool *pool = dsdn_pool_write(s, validator);
    uint64_t loss = slash_pot(s, &pool->bonded, pool->bonded_shares, bps);
    return dsdn_capped_add(loss, slash_pot(s, &pool->leaving, pool->leaving_shares, bps));
}

uint64_t dsdn_delegation_value(const struct dsdn_state *s, const struct dsdn_row_delegation *delegation)
{
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(s, delegation->validator);
    return pool ? dsdn_shares_value(delegation->shares, pool->bonded, pool->bonded_shares) : 0;
}

uint64_t dsdn_undelegation_value(const struct dsdn_state *s, const struct dsdn_row_undelegation *undelegation)
{
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(s, undelegation->validator);
    return pool ? dsdn_shares_value(undelegation->shares, pool->leaving, pool->leaving_shares) : 0;
}

/* ---- the check ----
 *
 * It may not allocate a sum for each pool.  So it weights every amount with a pseudo-random number of its pool, and compares the
 * weighted sums over rows and over pools.  One wrong amount is always found, and several cancel out only by chance. */

struct totals {
    uint64_t bonded_shares, leaving_shares, pending, delegators;
};

static uint64_t weight_of(uint32_t pool_row)
{
    uint64_t x = ((uint64_t)pool_row + 1) * UINT64_C(0x9E3779B97F4A7C15);
    x = (x ^ x >> 31) * UINT64_C(0xBF58476D1CE4E5B9);
    return (x ^ x >> 29) | 1;
}

static bool add_weighted(struct totals *sum, uint32_t pool_row, struct totals amounts)
{
    uint64_t weight = weight_of(pool_row);
    sum->bonded_shares += weight * amounts.bonded_shares;
    sum->leaving_shares += weight * amounts.leaving_shares;
    sum->pending += weight * amounts.pending;
    sum->delegators += weight * amounts.delegators;
    return pool_row != DSDN_NO_ROW;
}

static bool pot_sound(uint64_t units, uint64_t shares)
{
    return shares ? units >= dsdn_shares_floor(shares) : !units;
}

static bool sum_rows(const struct dsdn_state *s, struct totals *sum)
{
    const struct dsdn_table *delegations = &s->tables[dsdn_TABLE_delegation], *undelegations = &s->tables[dsdn_TABLE_undelegation];
    for (uint32_t i = 0; i < delegations->row_end; i++) {
        if (!dsdn_table_live(delegations, i)) continue;
        const struct dsdn_row_delegation *d = dsdn_delegation_at(s, i);
        struct totals amounts = {.bonded_shares = d->shares, .pending = d->pending, .delegators = 1};
        if (!(d->shares | d->pending) || !add_weighted(sum, dsdn_delegation_pool_find(s, d->validator), amounts)) return false;
    }
    for (uint32_t i = 0; i < undelegations->row_end; i++) {
        if (!dsdn_table_live(undelegations, i)) continue;
        const struct dsdn_row_undelegation *u = dsdn_undelegation_at(s, i);
        struct totals amounts = {.leaving_shares = u->shares};
        if (!u->shares || !add_weighted(sum, dsdn_delegation_pool_find(s, u->validator), amounts)) return false;
    }
    return true;
}

bool dsdn_delegations_sound(const struct dsdn_state *s, uint64_t *units)
{
    const struct dsdn_table *pools = &s->tables[dsdn_TABLE_delegation_pool];
    struct totals of_rows = {0, 0, 0, 0}, of_pools = {0, 0, 0, 0};
    dsdn_u128 sum = 0;
    for (uint32_t i = 0; i < pools->row_end; i++) {
        if (!dsdn_table_live(pools, i)) continue;
        const struct dsdn_row_delegation_pool *p = dsdn_delegation_pool_at(s, i);
        if (!pot_sound(p->bonded, p->bonded_shares) || !pot_sound(p->leaving, p->leaving_shares)) return false;
        add_weighted(&of_pools, i, (struct totals){p->bonded_shares, p->leaving_shares, p->pending, p->delegators});
        sum += (dsdn_u128)p->bonded + p->leaving + p->pending;
    }
    *units = (uint64_t)sum;
    return sum == *units && sum_rows(s, &of_rows) && memcmp(&of_rows, &of_pools, sizeof of_rows) == 0;
}
