#include "products/storage/files/renewal.h"

#include "roles/amount.h"
#include "roles/chain/queries.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    DAY_S = 86400,
    SECONDS_MAX = 1 << 29,   /* 17 years; a later date is extrapolated */
    LATE_SHARE = 28,         /* a renewal may be late by this part of a period, and then takes more */
};

/* ---- payer and limit ---- */

struct dsdn_renewal dsdn_renewal_of(const struct dsdn_rent_view *view)
{
    uint32_t row = dsdn_rent_renews(view->state) ? dsdn_lease_find(view->state, view->owner) : DSDN_NO_ROW;
    if (row == DSDN_NO_ROW) return (struct dsdn_renewal){.on = false};
    const struct dsdn_row_lease *lease = dsdn_lease_at(view->state, row);
    if (dsdn_zero32(lease->payer)) return (struct dsdn_renewal){.turned_off = lease->drawn_ms != 0};
    struct dsdn_renewal r = {.on = true, .limited = dsdn_lease_sponsored(lease), .limit = lease->limit};
    memcpy(r.payer, lease->payer, 32);
    r.drawn_for_ms = dsdn_capped_sub(view->now_ms, lease->drawn_ms);
    r.drawn = r.drawn_for_ms < DSDN_LIMIT_PERIOD_MS ? lease->drawn : 0;
    return r;
}

uint64_t dsdn_renewal_available(const struct dsdn_rent_view *view)
{
    const struct dsdn_renewal r = dsdn_renewal_of(view);
    return r.on ? dsdn_payer_available(view->state, r.payer, view->now_ms) : 0;
}

uint64_t dsdn_renewal_drawable(const struct dsdn_rent_view *view)
{
    const struct dsdn_renewal r = dsdn_renewal_of(view);
    return r.limited ? MIN(dsdn_renewal_available(view), dsdn_capped_sub(r.limit, r.drawn)) : 0;
}

static struct dsdn_lease_now lease_of(const struct dsdn_rent_view *view)
{
    struct dsdn_lease_now lease;
    (void)dsdn_rent_lease(view->state, view->owner, view->now_ms, &lease);
    return lease;
}

uint64_t dsdn_renewal_monthly_rent(const struct dsdn_rent_view *view, uint64_t bytes)
{
    return dsdn_rent_against_limit(view->state, view->owner, bytes);
}

uint64_t dsdn_renewal_limit_percent(const struct dsdn_rent_view *view)
{
    const struct dsdn_renewal r = dsdn_renewal_of(view);
    return r.limited
               ? dsdn_capped_mul(MAX(r.drawn, dsdn_renewal_monthly_rent(view, 0)), 100) / MAX(r.limit, 1)
               : 0;
}

static int by_owner(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

const struct dsdn_rent_member *dsdn_rent_member(const struct dsdn_rent_pool *pool, const uint8_t owner[32])
{
    return pool->member_cnt ? bsearch(owner, pool->members, pool->member_cnt, sizeof *pool->members, by_owner) : NULL;
}

/* ---- locks that end ---- */

struct unlocked {
    uint64_t bytes;
    dsdn_u128 locked_byte_seconds; /* from now on */
};

static size_t first_lock_of(const struct dsdn_rent_pool *pool, const uint8_t owner[32])
{
    size_t first = 0, end = pool->lock_cnt;
    while (first < end) {
        size_t middle = (first + end) / 2;
        if (by_owner(pool->locks[middle].owner, owner) < 0)
            first = middle + 1;
        else
            end = middle;
    }
    return first;
}

static struct unlocked unlocked_within(const struct dsdn_rent_view *view, uint64_t seconds)
{
    struct unlocked sum = {0, 0};
    if (!view->pool) return sum;
    for (size_t i = first_lock_of(view->pool, view->owner); i < view->pool->lock_cnt; i++) {
        const struct dsdn_rent_lock *lock = &view->pool->locks[i];
        uint64_t left_s = dsdn_capped_sub(lock->end_ms, view->now_ms) / 1000;
        if (!dsdn_equal32(lock->owner, view->owner)) break;
        if (left_s >= seconds || lock->is_extended) continue;
        sum.bytes += lock->bytes;
        sum.locked_byte_seconds += (dsdn_u128)lock->bytes * left_s;
    }
    return sum;
}

uint64_t dsdn_rent_unlocked_bytes(const struct dsdn_rent_view *view, uint64_t seconds)
{
    return unlocked_within(view, seconds).bytes;
}

/* All are taken to end at their mean time.  That is exact at a constant price, and too dear at a rising one. */
uint64_t dsdn_rent_after_locks(const struct dsdn_rent_view *view, uint64_t seconds)
{
    const struct unlocked u = unlocked_within(view, seconds);
    if (!u.bytes) return 0;
    uint64_t grace_s = dsdn_whole(DSDN_SETTING(view->state, rent_grace_ms)) / 1000;
    uint64_t prepaid = dsdn_capped_add(dsdn_rent_forecast(view, u.bytes, (uint64_t)(u.locked_byte_seconds / u.bytes)),
                                       dsdn_rent_cost(view->state, u.bytes, grace_s));
    return dsdn_capped_sub(dsdn_rent_forecast(view, u.bytes, dsdn_capped_add(seconds, grace_s)), prepaid);
}

/* ---- the date ----
 * A lease takes the rent of a whole review period whenever its paid time is over.  So it lasts for a time if,
 * at its last renewal before then, the other leases have left enough.  Times are seconds from now. */

static uint64_t period_of(const struct dsdn_state *s)
{
    return MAX(dsdn_whole(DSDN_SETTING(s, rent_review_ms)) / 1000, 1);
}

/* The last renewal up to a time at which the lease needs one.  A price rise or the end of a lock shifts the
 * renewals, so then it may be at that time. */
static uint64_t last_renewal(const struct dsdn_rent_view *view, uint64_t seconds)
{
    const struct dsdn_lease_now lease = lease_of(view);
    uint64_t first = dsdn_capped_sub(lease.arrears_ms, view->now_ms) / 1000;
    bool regular = !lease.debt && lease.bytes == lease.declared && first <= seconds &&
                   !dsdn_rent_unlocked_bytes(view, seconds) &&
                   dsdn_rent_forecast(view, lease.bytes, SECONDS_MAX) ==
                       dsdn_rent_cost(view->state, lease.bytes, SECONDS_MAX);
    return regular ? seconds - (seconds - first) % period_of(view->state) : seconds;
}

static uint64_t charged_within(const struct dsdn_rent_view *view, const struct dsdn_rent_charge *charge, uint64_t seconds)
{
    uint64_t wait_ms = dsdn_capped_sub(charge->first_ms, view->now_ms), ms = dsdn_capped_mul(seconds, 1000);
    if (charge->end_ms) ms = MIN(ms, dsdn_capped_sub(charge->end_ms, view->now_ms));
    return ms < wait_ms ? 0 : dsdn_capped_mul(charge->amount, 1 + (ms - wait_ms) / MAX(charge->period_ms, 1));
}

static uint64_t spent_within(const struct dsdn_rent_member *member, uint64_t seconds)
{
    return member ? dsdn_mul_div(member->per_day, seconds, DAY_S) : 0;
}

static uint64_t renewed_within(const struct dsdn_rent_view *view, uint64_t seconds)
{
    uint64_t period = period_of(view->state);
    bool has_data = lease_of(view).declared || dsdn_rent_unlocked_bytes(view, seconds);
    if (!has_data || !dsdn_rent_needed(view, 0, seconds)) return 0;
    return dsdn_rent_needed(view, 0, last_renewal(view, seconds) + period + period / LATE_SHARE);
}

/* What the pool takes from an account, apart from the rent of view->owner. */
static uint64_t taken_from(const uint8_t account[32], const struct dsdn_rent_view *view,
                           const struct dsdn_rent_pool *pool, uint64_t seconds)
{
    struct dsdn_rent_view other = *view;
    uint64_t taken = 0;
    for (size_t i = 0; i < pool->charge_cnt; i++) taken = dsdn_capped_add(taken, charged_within(view, &pool->charges[i], seconds));
    for (size_t i = 0; i < pool->member_cnt; i++) {
        other.owner = pool->members[i].owner;
        uint64_t at_hand = dsdn_equal32(other.owner, account) ? 0 : dsdn_payer_available(view->state, other.owner, view->now_ms);
        taken = dsdn_capped_add(taken, dsdn_capped_sub(spent_within(&pool->members[i], seconds), at_hand));
        const struct dsdn_renewal theirs = dsdn_renewal_of(&other);
        if (!dsdn_equal32(other.owner, view->owner) && dsdn_equal32(theirs.payer, account))
            taken = dsdn_capped_add(taken, renewed_within(&other, seconds));
    }
    return taken;
}

static uint64_t taken_by_others(const struct dsdn_rent_view *view, const struct dsdn_rent_pool *pool,
                                uint64_t seconds)
{
    const struct dsdn_renewal own = dsdn_renewal_of(view);
    return taken_from(own.payer, view, pool, seconds);
}

static uint64_t taken_in_all(const struct dsdn_rent_view *view, uint64_t seconds)
{
    const struct dsdn_renewal own = dsdn_renewal_of(view);
    return dsdn_capped_add(taken_from(view->owner, view, view->pool, seconds),
                           own.on && !own.limited ? renewed_within(view, seconds) : 0);
}

uint64_t dsdn_account_lasts_until(const struct dsdn_rent_view *view)
{
    uint64_t available = dsdn_payer_available(view->state, view->owner, view->now_ms);
    uint64_t most = taken_in_all(view, SECONDS_MAX), covered = 0, uncovered = SECONDS_MAX;
    if (!most) return UINT64_MAX;
    if (most <= available) return dsdn_capped_add(view->now_ms, dsdn_mul_div(available, SECONDS_MAX * UINT64_C(1000), most));
    while (covered + 1 < uncovered) {
        uint64_t middle = (covered + uncovered) / 2;
        *(taken_in_all(view, middle) > available ? &uncovered : &covered) = middle;
    }
    return view->now_ms + covered * 1000;
}

/* What the payer must have now, so that the lease lasts that long. */
static uint64_t balance_needed(const struct dsdn_rent_view *view, const struct dsdn_rent_pool *pool,
                               uint64_t seconds)
{
    uint64_t own = dsdn_rent_needed(view, 0, seconds);
    if (!own) return 0;
    return dsdn_capped_add(
        own, taken_by_others(view, pool, last_renewal(view, seconds) + period_of(view->state) / LATE_SHARE));
}

static uint64_t payer_lasts_until(const struct dsdn_rent_view *view, const struct dsdn_rent_pool *pool)
{
    uint64_t available = dsdn_renewal_available(view), covered = 0, uncovered = SECONDS_MAX;
    if (!dsdn_renewal_of(view).on || balance_needed(view, pool, 0) > available) return 0;
    if (balance_needed(view, pool, SECONDS_MAX) <= available) {
        uint64_t own = dsdn_capped_add(dsdn_rent_forecast(view, lease_of(view).declared, SECONDS_MAX),
                                       dsdn_rent_after_locks(view, SECONDS_MAX));
        uint64_t all = dsdn_capped_add(own, taken_by_others(view, pool, SECONDS_MAX));
        uint64_t until_ms =
            dsdn_rent_paid_until(view, 0, all ? dsdn_mul_div(available, own, all) : available);
        uint64_t span_ms = SECONDS_MAX * UINT64_C(1000);
        /* Locks that are extended beyond that span have no share in it. */
        if (available > all && dsdn_rent_unlocked_bytes(view, SECONDS_MAX) < dsdn_rent_unlocked_bytes(view, UINT64_MAX))
            span_ms = dsdn_mul_div(span_ms, available, all);
        return MAX(until_ms, dsdn_capped_add(view->now_ms, span_ms));
    }
    while (covered + 1 < uncovered) {
        uint64_t middle = (covered + uncovered) / 2;
        *(balance_needed(view, pool, middle) > available ? &uncovered : &covered) = middle;
    }
    return (view->now_ms / 1000 + covered) * 1000;
}

/* What a space's own account adds once the payer has run out.  Fees take their share of it. */
static uint64_t own_reserve(const struct dsdn_rent_view *view, const struct dsdn_rent_pool *pool, uint64_t until_ms)
{
    if (!dsdn_renewal_of(view).limited) return 0;
    const struct dsdn_rent_member *member = dsdn_rent_member(pool, view->owner);
    uint64_t reserve = dsdn_capped_sub(dsdn_payer_available(view->state, view->owner, view->now_ms),
                                       spent_within(member, dsdn_capped_sub(until_ms, view->now_ms) / 1000));
    uint64_t rent = dsdn_rent_cost(view->state, lease_of(view).declared + dsdn_rent_unlocked_bytes(view, UINT64_MAX), DAY_S);
    return rent ? dsdn_mul_div(reserve, rent, dsdn_capped_add(rent, spent_within(member, DAY_S))) : 0;
}

uint64_t dsdn_renewal_until(const struct dsdn_rent_view *view, const struct dsdn_rent_pool *pool)
{
    uint64_t until_ms = payer_lasts_until(view, pool), reserve = own_reserve(view, pool, until_ms);
    if (!reserve || (!until_ms && reserve < dsdn_rent_needed(view, 0, 0))) return until_ms;
    uint64_t from_payer = until_ms ? dsdn_rent_needed(view, 0, until_ms / 1000 - view->now_ms / 1000) : 0;
    from_payer = MIN(from_payer, dsdn_renewal_available(view));
    uint64_t extended_ms = dsdn_rent_paid_until(view, 0, dsdn_capped_add(from_payer, reserve));
    return MAX(until_ms, extended_ms);
}
