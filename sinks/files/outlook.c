#include "sinks/files/outlook.h"

#include "roles/economy/queries.h"
#include "roles/rent/rent.h"
#include "roles/storage/queries.h"

#include <string.h>

enum { SECONDS_MAX = 1 << 30 /* 34 years: keeps products within 128 bits */, WARN_DAYS_MIN = 7, WARN_DAYS_MAX = 30 };

/* What the scheduled increases of the price add to the rent of `bytes` over so many seconds. */
static uint64_t surcharge(const struct dsdn_rent_view *view, uint64_t bytes, uint64_t seconds)
{
    const struct dsdn_state *s = view->state;
    uint64_t price = dsdn_storage_price(s);
    if (price && dsdn_tariff_live(s) && dsdn_tariff_of(s)->live_storage) return 0; /* the parameter is not what is charged */
    dsdn_u128 sum = 0;
    struct dsdn_walk by_height;
    dsdn_walk_begin(&by_height, &s->tables[dsdn_sys_TABLE_pending_param], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&by_height)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(s, row);
        if (strncmp((const char *)p->name, "storage_price", sizeof p->name) != 0 || dsdn_whole(p->value) <= price) continue;
        uint64_t blocks = dsdn_capped_sub(dsdn_load64_be(p->effective), dsdn_head(s)->origin_height);
        uint64_t start_ms = dsdn_capped_add(dsdn_head(s)->origin_time, dsdn_capped_mul(blocks, view->block_ms));
        uint64_t applies_s = dsdn_capped_sub(seconds < SECONDS_MAX ? seconds : SECONDS_MAX, dsdn_capped_sub(start_ms, view->now_ms) / 1000);
        sum += (dsdn_u128)bytes * (dsdn_whole(p->value) - price) * applies_s;
        price = dsdn_whole(p->value);
    }
    return dsdn_rent_units(sum, true);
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
    uint64_t all = dsdn_lease_committed(view->state, &(struct dsdn_row_lease){.bytes = lease.bytes, .declared = lease.declared}, bytes);
    uint64_t funded_s = dsdn_capped_add(seconds, deposit_seconds(view->state)), extra = surcharge(view, all, funded_s);
    uint64_t lacks = dsdn_rent_lacks(view->state, view->owner, bytes, seconds, view->now_ms);
    uint64_t surplus = lacks ? 0 : dsdn_capped_sub(lease.left, dsdn_rent_cost(view->state, all, funded_s));
    return dsdn_capped_add(lacks, dsdn_capped_sub(extra, surplus));
}

/* When the paid time ends, which is before the grace period. */
static uint64_t arrears_time(const struct dsdn_rent_view *view, const struct dsdn_lease_now *lease)
{
    uint64_t covered = 0, uncovered = SECONDS_MAX;
    if (!surcharge(view, lease->bytes, SECONDS_MAX) || !dsdn_rent_needed(view, 0, SECONDS_MAX)) return lease->arrears_ms;
    while (covered + 1 < uncovered) {
        uint64_t middle = (covered + uncovered) / 2;
        *(dsdn_rent_needed(view, 0, middle) ? &uncovered : &covered) = middle;
    }
    return view->now_ms + covered * 1000;
}

struct dsdn_rent_outlook dsdn_rent_outlook(const struct dsdn_rent_view *view)
{
    const struct dsdn_state *s = view->state;
    const struct dsdn_table *objects = &s->tables[dsdn_TABLE_object];
    struct dsdn_rent_outlook outlook = {.deletion_ms = UINT64_MAX, .arrears_ms = UINT64_MAX};
    struct dsdn_lease_now lease;
    uint64_t uploaded_ms = 0;
    if (!dsdn_rent_known(s) || !dsdn_rent_lease(s, view->owner, view->now_ms, &lease)) return outlook;
    outlook.lost_ms = dsdn_rent_ended(s, view->owner);
    for (uint32_t row = 0; row < objects->row_end; row++) {
        if (!dsdn_table_live(objects, row)) continue;
        const struct dsdn_row_object *o = dsdn_object_at(s, row);
        if (o->deleted || !dsdn_equal32(o->owner, view->owner)) continue;
        if (dsdn_object_gone(s, o))
            outlook.lost_cnt++;
        else if (o->declared_ms > uploaded_ms)
            uploaded_ms = o->declared_ms;
    }
    if (!uploaded_ms) return outlook;
    outlook.debt = lease.debt;
    outlook.arrears_ms = arrears_time(view, &lease);
    outlook.deletion_ms = outlook.arrears_ms == lease.arrears_ms ? lease.deletion_ms : outlook.arrears_ms + deposit_seconds(s) * 1000;
    uint64_t notice_ms = dsdn_capped_sub(outlook.deletion_ms, uploaded_ms) / 2;
    uint64_t grace_ms = dsdn_whole(DSDN_SETTING(s, rent_grace_ms)); /* within it the log accepts no new files */
    if (notice_ms > WARN_DAYS_MAX * DSDN_DAY_MS) notice_ms = WARN_DAYS_MAX * DSDN_DAY_MS;
    if (notice_ms < WARN_DAYS_MIN * DSDN_DAY_MS) notice_ms = WARN_DAYS_MIN * DSDN_DAY_MS;
    outlook.warn = outlook.debt || outlook.deletion_ms < view->now_ms + (notice_ms > grace_ms ? notice_ms : grace_ms);
    return outlook;
}

uint64_t dsdn_rent_renewal(const struct dsdn_rent_view *view, uint64_t days)
{
    bool due = dsdn_rent_outlook(view).arrears_ms <= view->now_ms + days * DSDN_DAY_MS / 4 * 3;
    return due ? dsdn_rent_needed(view, 0, days * DSDN_DAY_MS / 1000) : 0;
}
