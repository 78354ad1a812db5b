#include "products/storage/remote/forecast.h"

#include "roles/amount.h"
#include "roles/book/queries.h"
#include "roles/chain/queries.h"
#include "roles/storage/owned.h"
#include "services/host/light_paid.h"
#include "products/storage/remote/usage.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    DAY_S = 86400,
    LISTED_MAX = 200000,     /* objects of one owner that a light client fetches */
    DRAWS_SPAN_MIN_DAYS = 7, /* one busy day is not taken for the usual rate */
};

/* Locks of the pool that a bucket's writer keeps extending. */
struct extended {
    size_t first, cnt;
    uint64_t paid_per_day, rent_per_day;
};

struct survey {
    struct forecast *forecast;
    const struct forecast_hints *hints;
    const struct dsdn_state *state;
    struct dsdn_buffer objects, extended;
    bool failed; /* for lack of memory */
};

static void append(struct survey *s, struct dsdn_buffer *list, const void *item, size_t size)
{
    if (dsdn_buffer_add(list, item, size, NULL)) s->failed = true;
}

static const struct dsdn_row_lease *lease_of(const struct survey *s, const uint8_t owner[32])
{
    uint32_t row = dsdn_lease_find(s->state, owner);
    return row == DSDN_NO_ROW ? NULL : dsdn_lease_at(s->state, row);
}

/* ---- whom the account pays for ---- */

static int by_owner(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

static void add_member(struct survey *s, const uint8_t owner[32])
{
    struct dsdn_rent_member member = {.per_day = 0};
    memcpy(member.owner, owner, 32);
    append(s, &s->forecast->members, &member, sizeof member);
}

static void find_members(struct survey *s, const uint8_t owner[32])
{
    struct forecast *f = s->forecast;
    const struct dsdn_table *leases = &s->state->tables[dsdn_TABLE_lease];
    add_member(s, f->account);
    add_member(s, owner);
    for (size_t at = 0; at < s->hints->owners.len; at += 32) add_member(s, s->hints->owners.bytes + at);
    for (uint32_t row = 0; row < leases->row_end; row++)
        if (dsdn_table_live(leases, row) && dsdn_equal32(dsdn_lease_at(s->state, row)->payer, f->account))
            add_member(s, dsdn_lease_at(s->state, row)->owner);
    if (s->failed) return;

    struct dsdn_rent_member *members = (void *)f->members.bytes;
    const size_t cnt = f->members.len / sizeof *members;
    qsort(members, cnt, sizeof *members, by_owner);
    for (size_t i = 0; i < cnt; i++)
        if (!i || by_owner(&members[i - 1], &members[i])) members[f->pool.member_cnt++] = members[i];
    f->pool.members = members;
}

/* A node that has yet to be found may ask for the highest price. */
static uint64_t contract_cost(const struct dsdn_row_renewal *r, uint64_t hours)
{
    return dsdn_capped_mul(dsdn_zero32(r->contract) ? r->price : MIN(r->asked, r->price), r->slots * hours);
}

static void find_services(struct survey *s)
{
    struct forecast *f = s->forecast;
    const struct dsdn_table *renewals = &s->state->tables[dsdn_TABLE_renewal];
    for (uint32_t row = 0; row < renewals->row_end; row++) {
        const struct dsdn_row_renewal *r = dsdn_renewal_at(s->state, row);
        if (!dsdn_table_live(renewals, row) || !dsdn_equal32(r->buyer, f->account)) continue;
        const struct dsdn_row_contract *k = dsdn_contract_running(s->state, r->contract);
        const struct dsdn_rent_charge charge = {
            .amount = contract_cost(r, r->hours),
            .first_ms = k ? dsdn_clock_wall(s->state, dsdn_contract_ends(k) - k->window_ms) : 0,
            .period_ms = r->hours * dsdn_whole(DSDN_SETTING(s->state, contract_hour_ms))};
        append(s, &f->charges, &charge, sizeof charge);
        f->services_per_month = dsdn_capped_add(f->services_per_month, contract_cost(r, DSDN_BOOK_HOURS_MAX));
    }
}

/* ---- their rows ---- */

static bool can_list(const struct survey *s, const uint8_t owner[32])
{
    const struct dsdn_row_lease *lease = lease_of(s, owner);
    return lease && (!s->forecast->follower->light || lease->objects <= LISTED_MAX);
}

static struct usage_rows list_objects(struct survey *s)
{
    const struct dsdn_rent_pool *pool = &s->forecast->pool;
    const struct dsdn_table *objects = &s->state->tables[dsdn_TABLE_object];
    for (size_t i = 0; i < pool->member_cnt; i++)
        if (can_list(s, pool->members[i].owner)) (void)dsdn_objects_with(s->state, pool->members[i].owner);
    for (uint32_t row = 0; row < objects->row_end; row++) {
        const struct dsdn_row_object *o = dsdn_object_at(s->state, row);
        if (dsdn_table_live(objects, row) && dsdn_rent_member(pool, o->owner) && can_list(s, o->owner))
            append(s, &s->objects, o, sizeof *o);
    }
    const struct usage_rows all = {(const void *)s->objects.bytes, s->objects.len / sizeof *all.items};
    if (all.cnt) qsort(s->objects.bytes, all.cnt, sizeof *all.items, usage_compare);
    s->forecast->rows = objects->live_cnt;
    return all;
}

static void add_lock(struct survey *s, const uint8_t owner[32], uint64_t bytes, uint64_t end_ms,
                     bool is_extended)
{
    struct dsdn_rent_lock lock = {.bytes = bytes, .end_ms = end_ms, .is_extended = is_extended};
    memcpy(lock.owner, owner, 32);
    append(s, &s->forecast->locks, &lock, sizeof lock);
}

/* Returns the rent that they have paid in advance. */
static uint64_t add_locks(struct survey *s, struct usage_rows rows, uint64_t paid_per_day)
{
    struct extended extended = {.first = s->forecast->locks.len / sizeof(struct dsdn_rent_lock),
                                .paid_per_day = paid_per_day};
    uint64_t bytes = 0, prepaid = 0, now_ms = payer_now(s->forecast->follower);
    for (const struct dsdn_row_object *o = rows.items; o < rows.items + rows.cnt; o++) {
        if (!o->locked_ms) continue;
        add_lock(s, o->owner, o->declared_bytes, o->locked_ms, paid_per_day != 0);
        extended.cnt++;
        bytes += o->declared_bytes;
        prepaid = dsdn_capped_add(
            prepaid, dsdn_lock_estimate(s->state, o->declared_bytes, MAX(o->locked_ms, now_ms), now_ms));
    }
    extended.rent_per_day = dsdn_rent_cost(s->state, bytes, DAY_S);
    if (paid_per_day && extended.rent_per_day) append(s, &s->extended, &extended, sizeof extended);
    return prepaid;
}

/* Downloads and thefts leave no rows.  They show as draws that have neither paid rent nor are still there. */
static uint64_t least_fees_by_draws(const struct survey *s, const uint8_t owner[32], uint64_t in_locks)
{
    const struct dsdn_rent_view view = payer_rent_view(s->forecast->follower, owner);
    const struct dsdn_renewal r = dsdn_renewal_of(&view);
    const struct dsdn_row_lease *row = lease_of(s, owner);
    struct dsdn_lease_now lease;
    if (!row || !r.drawn || !dsdn_rent_lease(s->state, owner, view.now_ms, &lease)) return 0;
    uint64_t rent = dsdn_rent_cost(s->state, row->declared + row->locked, r.drawn_for_ms / 1000);
    uint64_t unspent = lease.left + row->deposits + dsdn_chain_spendable(s->state, owner, view.now_ms);
    uint64_t spent = dsdn_capped_sub(r.drawn, dsdn_capped_add(dsdn_capped_add(rent, in_locks), unspent));
    return dsdn_mul_div(spent, DSDN_DAY_MS, MAX(r.drawn_for_ms, DRAWS_SPAN_MIN_DAYS * DSDN_DAY_MS));
}

/* It takes the member's rows from the front of `rest`. */
static void survey_member(struct survey *s, struct dsdn_rent_member *member, struct usage_rows *rest)
{
    struct forecast *f = s->forecast;
    const struct payer payer = {.follower = f->follower};
    const struct dsdn_row_lease *lease = lease_of(s, member->owner);
    const bool is_reader = s->hints->reader && dsdn_equal32(s->hints->reader, member->owner);
    uint64_t fees = is_reader ? s->hints->reads_per_day : 0, lock_rent = 0, in_locks = 0;
    /* Locks that cannot be listed count as ended, which gives an earlier date. */
    if (lease && lease->locked && !can_list(s, member->owner))
        add_lock(s, member->owner, lease->locked, 0, false);
    while (rest->cnt && dsdn_equal32(rest->items->owner, member->owner)) {
        const struct usage_rows rows = usage_group(rest->items, rest->cnt);
        const struct usage u = usage_of(&payer, rows, s->hints->has_nights);
        const struct dsdn_rent_charge deposits = {u.deposits, payer_now(f->follower) + DSDN_DAY_MS,
                                                  DSDN_DAY_MS, u.deposits_end_ms};
        if (u.deposits_end_ms) append(s, &f->charges, &deposits, sizeof deposits);
        fees = dsdn_capped_add(fees, u.fees);
        lock_rent = dsdn_capped_add(lock_rent, u.lock_rent);
        in_locks = dsdn_capped_add(in_locks, add_locks(s, rows, u.lock_rent));
        *rest = (struct usage_rows){rest->items + rows.cnt, rest->cnt - rows.cnt};
    }
    const uint64_t least = least_fees_by_draws(s, member->owner, in_locks);
    fees = MAX(fees, least);
    member->per_day = dsdn_capped_add(fees, lock_rent);
    f->fees_per_day = dsdn_capped_add(f->fees_per_day, fees);
}

/* ---- the end of the money ---- */

/* Until the account is empty, all that is paid for a bucket's locks buys time for its locked data. */
static void end_extensions(struct survey *s)
{
    struct forecast *f = s->forecast;
    struct dsdn_rent_lock *locks = (void *)f->locks.bytes;
    const struct extended *all = (const void *)s->extended.bytes;
    const uint64_t paying_ms = dsdn_capped_sub(f->empty_ms, payer_now(f->follower));
    for (size_t i = 0; i < s->extended.len / sizeof *all; i++) {
        const uint64_t bought_ms = dsdn_mul_div(paying_ms, all[i].paid_per_day, all[i].rent_per_day);
        for (size_t k = all[i].first; k < all[i].first + all[i].cnt; k++)
            locks[k].end_ms = dsdn_capped_add(locks[k].end_ms, bought_ms);
    }
    for (size_t k = 0; k < f->pool.lock_cnt; k++) locks[k].is_extended = false;
}

static void survey_account(struct survey *s, const uint8_t owner[32])
{
    struct forecast *f = s->forecast;
    if (lease_of(s, owner) || s->hints->owners.len) (void)light_try_paid(f->follower, f->account);
    find_members(s, owner);
    find_services(s);
    struct usage_rows rest = list_objects(s);
    struct dsdn_rent_member *members = (void *)f->members.bytes;
    for (size_t i = 0; i < f->pool.member_cnt; i++) survey_member(s, &members[i], &rest);
    f->pool.locks = (const void *)f->locks.bytes;
    f->pool.lock_cnt = f->locks.len / sizeof *f->pool.locks;
    f->pool.charges = (const void *)f->charges.bytes;
    f->pool.charge_cnt = f->charges.len / sizeof *f->pool.charges;
}

void forecast_open(struct forecast *f, const struct follower *follower, const uint8_t owner[32],
                   const struct forecast_hints *hints)
{
    static const struct dsdn_rent_charge everything = {.amount = UINT64_MAX};
    const struct dsdn_rent_view own = payer_rent_view(follower, owner);
    const struct dsdn_renewal renewal = dsdn_renewal_of(&own);
    struct survey s = {.forecast = f, .hints = hints, .state = own.state};
    *f = (struct forecast){.follower = follower};
    memcpy(f->account, renewal.on ? renewal.payer : owner, 32);
    survey_account(&s, owner);
    if (s.failed) {
        f->pool.charges = &everything;
        f->pool.charge_cnt = 1;
        s.extended.len = 0;
    }
    const struct dsdn_rent_view account = forecast_view(f, f->account);
    f->empty_ms = dsdn_account_lasts_until(&account);
    end_extensions(&s);
    dsdn_buffer_free(&s.objects);
    dsdn_buffer_free(&s.extended);
}

void forecast_close(struct forecast *f)
{
    dsdn_buffer_free(&f->members);
    dsdn_buffer_free(&f->locks);
    dsdn_buffer_free(&f->charges);
}

struct dsdn_rent_view forecast_view(const struct forecast *f, const uint8_t owner[32])
{
    struct dsdn_rent_view view = payer_rent_view(f->follower, owner);
    view.pool = &f->pool;
    return view;
}
