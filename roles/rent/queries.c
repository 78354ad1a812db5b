#include "roles/rent/queries.h"

#include "roles/blame.h"
#include "roles/economy/queries.h"
#include "roles/rent/rent.h"

uint64_t dsdn_rent_ended(const struct dsdn_state *s, const uint8_t owner[32])
{
    uint32_t row = dsdn_lease_find(s, owner);
    return row == DSDN_NO_ROW ? 0 : dsdn_lease_at(s, row)->ended_ms;
}

bool dsdn_rent_expired(const struct dsdn_state *s, const struct dsdn_row_object *object)
{
    uint32_t row = object->locked_ms ? DSDN_NO_ROW : dsdn_lease_find(s, object->owner);
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_row_lease *lease = dsdn_lease_at(s, row);
    return dsdn_state_v3(s) ? lease->generation != object->generation : lease->ended_ms > object->declared_ms;
}

dsdn_outcome dsdn_rent_covers(const struct dsdn_state *s, const uint8_t owner[32], uint64_t bytes, uint64_t time_ms)
{
    if (!dsdn_rent_known(s) || !dsdn_storage_price(s)) return DSDN_RESULT(OK);
    uint32_t row = dsdn_lease_find(s, owner);
    if (row == DSDN_NO_ROW) return dsdn_blame_absent(s, DSDN_UNMET(RENT_MISSING), dsdn_TABLE_lease, owner);
    if (dsdn_lease_at(s, row)->over && !dsdn_state_v3(s)) return DSDN_UNMET_BY(s, RENT_MISSING, dsdn_lease_at(s, row)->over);
    struct dsdn_row_lease lease = *dsdn_lease_at(s, row);
    dsdn_lease_settle(s, &lease, time_ms);
    lease.price = dsdn_storage_price(s);
    return dsdn_lease_left(&lease) > dsdn_lease_kept(s, &lease, bytes) ? DSDN_RESULT(OK) : DSDN_UNMET_BY(s, RENT_MISSING, *dsdn_lease_at(s, row));
}

dsdn_u128 dsdn_rent_of(const struct dsdn_state *s, uint64_t bytes, uint64_t seconds)
{
    enum { SECONDS_MAX = 1 << 30 }; /* so that nothing passes 128 bits */
    return (dsdn_u128)bytes * dsdn_storage_price(s) * (seconds < SECONDS_MAX ? seconds : SECONDS_MAX);
}

uint64_t dsdn_rent_cost(const struct dsdn_state *s, uint64_t bytes, uint64_t seconds)
{
    return dsdn_rent_known(s) ? dsdn_rent_units(dsdn_rent_of(s, bytes, seconds), true) : 0;
}

uint64_t dsdn_rent_lacks(const struct dsdn_state *s, const uint8_t owner[32], uint64_t bytes, uint64_t seconds, uint64_t time_ms)
{
    uint32_t row = dsdn_rent_known(s) ? dsdn_lease_find(s, owner) : DSDN_NO_ROW;
    struct dsdn_row_lease lease = {.funds = 0};
    if (!dsdn_rent_known(s) || !dsdn_storage_price(s)) return 0;
    if (row != DSDN_NO_ROW) lease = *dsdn_lease_at(s, row);
    dsdn_lease_settle(s, &lease, time_ms);
    if (dsdn_state_v3(s)) seconds = dsdn_capped_add(seconds, dsdn_whole(DSDN_SETTING(s, rent_grace_ms)) / 1000);
    dsdn_u128 needed = dsdn_rent_used(&lease) + dsdn_rent_of(s, dsdn_lease_committed(s, &lease, bytes), seconds);
    dsdn_u128 funds = lease.funds * DSDN_RENT_Q;
    return needed > funds ? dsdn_rent_units(needed - funds, true) : 0;
}

/* Fills in debt, arrears_ms and deletion_ms of a settled lease whose until_ms is known. */
static void foresee_arrears(const struct dsdn_state *s, const struct dsdn_row_lease *lease, uint64_t time_ms, struct dsdn_lease_now *out)
{
    out->arrears_ms = out->deletion_ms = out->until_ms;
    if (!dsdn_state_v3(s)) return;
    out->debt = dsdn_rent_units(dsdn_lease_debt(s, lease), true);
    if (!out->debt && out->until_ms == UINT64_MAX) return;
    uint64_t grace_ms = dsdn_whole(DSDN_SETTING(s, rent_grace_ms)) / 1000 * 1000;
    out->arrears_ms = out->debt ? time_ms : dsdn_capped_sub(out->until_ms, grace_ms);
    uint64_t end = out->debt && lease->arrears_end_ms ? lease->arrears_end_ms : dsdn_lease_grace_end(s, lease, dsdn_clock_at(s, out->arrears_ms));
    if (out->until_ms == UINT64_MAX || dsdn_clock_wall(s, end) > out->until_ms) out->deletion_ms = dsdn_clock_wall(s, end);
}

bool dsdn_rent_lease(const struct dsdn_state *s, const uint8_t owner[32], uint64_t time_ms, struct dsdn_lease_now *out)
{
    uint32_t row = dsdn_lease_find(s, owner);
    *out = (struct dsdn_lease_now){.over = false};
    if (row == DSDN_NO_ROW) return false;
    struct dsdn_row_lease lease = *dsdn_lease_at(s, row);
    dsdn_lease_settle(s, &lease, time_ms);
    dsdn_lease_reprice(s, &lease); /* a rise that the next review applies counts from now on */
    dsdn_u128 rate = (dsdn_u128)lease.bytes * lease.price;
    uint64_t seconds = rate ? dsdn_rent_quotient(dsdn_lease_left(&lease), rate) : UINT64_MAX;
    *out = (struct dsdn_lease_now){
        .over = lease.over,
        .funds = lease.funds,
        .left = dsdn_rent_units(dsdn_lease_left(&lease), false),
        .spare = dsdn_lease_spare(s, &lease),
        .bytes = lease.bytes,
        .price = lease.price,
        .declared = lease.declared,
        .until_ms = dsdn_capped_mul(dsdn_capped_add(lease.since_s, seconds), 1000),
    };
    foresee_arrears(s, &lease, time_ms, out);
    return true;
}

uint64_t dsdn_rent_earned(const struct dsdn_state *s, const uint8_t owner[32], const uint8_t node[32], uint64_t time_ms)
{
    uint32_t row = dsdn_lease_find(s, owner), held = dsdn_holding_row(s, owner, node);
    if (row == DSDN_NO_ROW || held == DSDN_NO_ROW) return 0;
    struct dsdn_row_lease lease = *dsdn_lease_at(s, row);
    struct dsdn_row_holding holding = *dsdn_holding_at(s, held);
    dsdn_lease_settle(s, &lease, time_ms);
    dsdn_holding_settle(&holding, &lease);
    return dsdn_rent_units(dsdn_rent_used(&holding), false);
}

void dsdn_rent_holdings(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t node[32])
{
    enum { BY_NODE = 1 };
    dsdn_walk_begin(w, &s->tables[dsdn_TABLE_holding], BY_NODE, node, 32);
}
