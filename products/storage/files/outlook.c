#include "products/storage/files/outlook.h"

#include "roles/economy/queries.h"
#include "roles/economy/tariff.h"
#include "roles/rent/rent.h"
#include "roles/storage/owned.h"
#include "roles/storage/queries.h"
#include "products/storage/files/renewal.h"

#include <string.h>
#include <sys/param.h>

enum { SECONDS_MAX = 1 << 30 /* 34 years: keeps products within 128 bits */, WARN_DAYS_MIN = 7, WARN_DAYS_MAX = 30 };

/* ---- coming prices ---- */

/* A walk through the increases of the storage price, in the order of time. */
struct prices {
    const struct dsdn_rent_view *view;
    uint64_t seconds;         /* from now, over which they are summed */
    uint64_t price;           /* the highest so far */
    int64_t fixed, usd, mode; /* storage_price, usd_storage and tariff_mode */
    uint64_t step_ms;         /* the tariff cannot raise the price earlier */
    dsdn_u128 sum;            /* of each increase times the seconds for which it applies */
};

static void raise_price(struct prices *p, uint64_t price, uint64_t time_ms)
{
    if (price <= p->price) return;
    p->sum += (dsdn_u128)(price - p->price) *
              dsdn_capped_sub(p->seconds, dsdn_capped_sub(time_ms, p->view->now_ms) / 1000);
    p->price = price;
}

/* The live tariff steps once a day, and raises the rent at most once in a grace period. */
static void follow_tariff(struct prices *p, uint64_t until_ms)
{
    const struct dsdn_state *s = p->view->state;
    uint64_t target = p->mode == DSDN_TARIFF_LIVE && p->fixed > 0 ? dsdn_tariff_storage_target(s, p->usd) : 0;
    uint64_t period_ms = MAX(dsdn_whole(DSDN_SETTING(s, day_ms)), dsdn_whole(DSDN_SETTING(s, rent_grace_ms)));
    for (; p->price < target && p->step_ms < until_ms; p->step_ms = dsdn_capped_add(p->step_ms, period_ms))
        raise_price(p, dsdn_tariff_toward(p->price, target), p->step_ms);
    p->step_ms = MAX(p->step_ms, until_ms);
}

static uint64_t next_tariff_step(const struct dsdn_rent_view *view)
{
    const struct dsdn_state *s = view->state;
    uint64_t day_ms =
        dsdn_economy_of(s)->start_ms + dsdn_whole(DSDN_SETTING(s, day_ms)) * (dsdn_economy_of(s)->day + 1);
    uint64_t rose_ms = dsdn_tariff_of(s)->storage_rose_ms,
             allowed_ms = rose_ms ? rose_ms + dsdn_whole(DSDN_SETTING(s, rent_grace_ms)) : 0;
    return MAX(MAX(view->now_ms, day_ms), allowed_ms);
}

static bool changes(const struct dsdn_sys_row_pending_param *change, const char *parameter)
{
    return strncmp((const char *)change->name, parameter, sizeof change->name) == 0;
}

static void follow_change(struct prices *p, const struct dsdn_sys_row_pending_param *change)
{
    const struct dsdn_state *s = p->view->state;
    uint64_t blocks = dsdn_capped_sub(dsdn_load64_be(change->effective), dsdn_head(s)->origin_height);
    uint64_t start_ms =
        dsdn_capped_add(dsdn_head(s)->origin_time, dsdn_capped_mul(blocks, p->view->block_ms));
    follow_tariff(p, start_ms);
    if (changes(change, "storage_price")) p->fixed = change->value;
    if (changes(change, "usd_storage")) p->usd = change->value;
    if (changes(change, "tariff_mode")) p->mode = change->value;
    raise_price(
        p, dsdn_price_in_force(p->fixed, p->mode == DSDN_TARIFF_LIVE ? dsdn_tariff_of(s)->live_storage : 0),
        start_ms);
}

/* What the coming increases add to the rent of `bytes` over so many seconds. */
static uint64_t surcharge(const struct dsdn_rent_view *view, uint64_t bytes, uint64_t seconds)
{
    const struct dsdn_state *s = view->state;
    struct prices p = {.view = view,
                       .seconds = MIN(seconds, SECONDS_MAX),
                       .price = dsdn_storage_price(s),
                       .fixed = DSDN_SETTING(s, storage_price),
                       .usd = DSDN_SETTING(s, usd_storage),
                       .mode = DSDN_SETTING(s, tariff_mode),
                       .step_ms = next_tariff_step(view)};
    struct dsdn_walk by_height;
    dsdn_walk_begin(&by_height, &s->tables[dsdn_sys_TABLE_pending_param], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&by_height)) != DSDN_NO_ROW;)
        follow_change(&p, dsdn_sys_pending_param_at(s, row));
    follow_tariff(&p, view->now_ms + p.seconds * 1000);
    return dsdn_rent_units(p.sum * bytes, true);
}

uint64_t dsdn_rent_forecast(const struct dsdn_rent_view *view, uint64_t bytes, uint64_t seconds)
{
    return dsdn_capped_add(dsdn_rent_cost(view->state, bytes, seconds),
                           dsdn_rent_known(view->state) ? surcharge(view, bytes, seconds) : 0);
}

/* ---- amounts and dates ---- */

static uint64_t committed(const struct dsdn_rent_view *view, const struct dsdn_lease_now *lease,
                          uint64_t bytes)
{
    return dsdn_lease_committed(
        view->state, &(struct dsdn_row_lease){.bytes = lease->bytes, .declared = lease->declared}, bytes);
}

/* For how long a lease keeps back a deposit. */
static uint64_t deposit_seconds(const struct dsdn_state *s)
{
    return dsdn_rent_deposits(s) ? dsdn_whole(DSDN_SETTING(s, rent_grace_ms)) / 1000 : 0;
}

uint64_t dsdn_rent_needed(const struct dsdn_rent_view *view, uint64_t bytes, uint64_t seconds)
{
    struct dsdn_lease_now lease;
    if (!dsdn_rent_known(view->state)) return 0;
    (void)dsdn_rent_lease(view->state, view->owner, view->now_ms, &lease);
    uint64_t all = committed(view, &lease, bytes);
    uint64_t funded_s = dsdn_capped_add(seconds, deposit_seconds(view->state));
    uint64_t extra = dsdn_capped_add(surcharge(view, all, funded_s), dsdn_rent_after_locks(view, seconds));
    uint64_t lacks = dsdn_rent_lacks(view->state, view->owner, bytes, seconds, view->now_ms);
    uint64_t surplus = lacks ? 0 : dsdn_capped_sub(lease.left, dsdn_rent_cost(view->state, all, funded_s));
    return dsdn_capped_add(lacks, dsdn_capped_sub(extra, surplus));
}

static uint64_t fees_over(uint64_t per_day, uint64_t seconds)
{
    return dsdn_mul_div(per_day, seconds, DSDN_DAY_MS / 1000);
}

/* `prepaid_s` need no renewal. */
static uint64_t funded_seconds(const struct dsdn_rent_view *view, uint64_t bytes,
                               const struct dsdn_rent_budget *budget, uint64_t prepaid_s)
{
    uint64_t covered = 0, uncovered = SECONDS_MAX + 1;
    while (covered + 1 < uncovered) {
        uint64_t middle = (covered + uncovered) / 2;
        uint64_t fees = dsdn_capped_add(fees_over(budget->write_fees, middle),
                                        fees_over(budget->renewal_fees, dsdn_capped_sub(middle, prepaid_s)));
        *(dsdn_capped_add(dsdn_rent_needed(view, bytes, middle), fees) > budget->units ? &uncovered
                                                                                       : &covered) = middle;
    }
    return covered;
}

/* Rent is charged by whole seconds. */
static uint64_t time_after(const struct dsdn_rent_view *view, uint64_t seconds)
{
    return dsdn_capped_mul(dsdn_capped_add(view->now_ms / 1000, seconds), 1000);
}

uint64_t dsdn_rent_paid_until(const struct dsdn_rent_view *view, uint64_t bytes, uint64_t units)
{
    struct dsdn_lease_now lease;
    if (!dsdn_rent_known(view->state)) return UINT64_MAX;
    (void)dsdn_rent_lease(view->state, view->owner, view->now_ms, &lease);
    uint64_t all = committed(view, &lease, bytes), funds = dsdn_capped_add(lease.left, units);
    uint64_t longest = dsdn_capped_add(dsdn_rent_forecast(view, all, SECONDS_MAX), dsdn_rent_after_locks(view, SECONDS_MAX));
    uint64_t later = dsdn_rent_forecast(view, dsdn_capped_add(all, dsdn_rent_unlocked_bytes(view, UINT64_MAX)), SECONDS_MAX);
    if (!later) return UINT64_MAX;
    if (funds < longest)
        return time_after(view, funded_seconds(view, bytes, &(struct dsdn_rent_budget){.units = units}, 0));
    return time_after(view, dsdn_capped_add(SECONDS_MAX, dsdn_mul_div(funds - longest, SECONDS_MAX, later)) -
                                deposit_seconds(view->state));
}

uint64_t dsdn_rent_funded_until(const struct dsdn_rent_view *view, const struct dsdn_rent_budget *budget)
{
    uint64_t seconds = funded_seconds(view, 0, budget,
                                      dsdn_capped_sub(dsdn_rent_paid_until(view, 0, 0), view->now_ms) / 1000);
    return seconds < SECONDS_MAX ? time_after(view, seconds) : dsdn_rent_paid_until(view, 0, budget->units);
}

uint64_t dsdn_rent_deletion(const struct dsdn_rent_view *view, uint64_t paid_until_ms)
{
    return dsdn_capped_add(paid_until_ms, deposit_seconds(view->state) * 1000);
}

bool dsdn_rent_foresee(const struct dsdn_rent_view *view, struct dsdn_lease_now *lease)
{
    if (!dsdn_rent_lease(view->state, view->owner, view->now_ms, lease)) return false;
    bool has_locks = dsdn_rent_unlocked_bytes(view, UINT64_MAX) != 0;
    if (lease->over && !has_locks) return true; /* the end of a lock opens it again */
    uint64_t renewed_ms = view->pool ? dsdn_renewal_until(view, view->pool) : 0;
    if (renewed_ms) {
        lease->debt = 0; /* the next review pays it */
        lease->arrears_ms = renewed_ms;
        lease->deletion_ms = dsdn_rent_deletion(view, renewed_ms);
        return true;
    }
    if (lease->debt || !(has_locks || surcharge(view, lease->bytes, SECONDS_MAX))) return true;
    lease->arrears_ms = MIN(lease->over ? UINT64_MAX : lease->arrears_ms, dsdn_rent_paid_until(view, 0, 0));
    lease->deletion_ms = dsdn_rent_deletion(view, lease->arrears_ms);
    return true;
}

struct dsdn_rent_outlook dsdn_rent_outlook(const struct dsdn_rent_view *view)
{
    const struct dsdn_state *s = view->state;
    const struct dsdn_table *objects = dsdn_objects_with(s, view->owner);
    struct dsdn_rent_outlook outlook = {.deletion_ms = UINT64_MAX, .arrears_ms = UINT64_MAX};
    struct dsdn_lease_now lease;
    uint64_t uploaded_ms = 0;
    if (!dsdn_rent_known(s) || !dsdn_rent_foresee(view, &lease)) return outlook;
    outlook.lost_ms = dsdn_rent_ended(s, view->owner);
    for (uint32_t row = 0; row < objects->row_end; row++) {
        if (!dsdn_table_live(objects, row)) continue;
        const struct dsdn_row_object *o = dsdn_object_at(s, row);
        if (o->deleted || (o->locked_ms && !view->pool) || !dsdn_equal32(o->owner, view->owner)) continue;
        if (dsdn_object_gone(s, o))
            outlook.lost_cnt++;
        else if (o->declared_ms > uploaded_ms)
            uploaded_ms = o->declared_ms;
    }
    outlook.lost_uncounted = !outlook.lost_cnt && lease.over && dsdn_rent_renews(s);
    outlook.lost_cnt += outlook.lost_uncounted;
    if (!uploaded_ms) return outlook;
    outlook.debt = lease.debt;
    outlook.arrears_ms = lease.arrears_ms;
    outlook.deletion_ms = lease.deletion_ms;
    uint64_t notice_ms = dsdn_capped_sub(outlook.deletion_ms, uploaded_ms) / 2;
    uint64_t grace_ms = dsdn_whole(DSDN_SETTING(s, rent_grace_ms)); /* within it the log accepts no new files */
    if (notice_ms > WARN_DAYS_MAX * DSDN_DAY_MS) notice_ms = WARN_DAYS_MAX * DSDN_DAY_MS;
    if (notice_ms < WARN_DAYS_MIN * DSDN_DAY_MS) notice_ms = WARN_DAYS_MIN * DSDN_DAY_MS;
    if (dsdn_rent_renews(s) && grace_ms >= WARN_DAYS_MAX * DSDN_DAY_MS)
        notice_ms = grace_ms + WARN_DAYS_MIN * DSDN_DAY_MS;
    outlook.warn = outlook.debt || outlook.deletion_ms < view->now_ms + (notice_ms > grace_ms ? notice_ms : grace_ms);
    return outlook;
}

uint64_t dsdn_rent_renewal(const struct dsdn_rent_view *view, uint64_t days)
{
    bool due = dsdn_rent_outlook(view).arrears_ms <= view->now_ms + days * DSDN_DAY_MS / 4 * 3;
    return due ? dsdn_rent_needed(view, 0, days * DSDN_DAY_MS / 1000) : 0;
}
