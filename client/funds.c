#include "client/funds.h"

#include "client/light.h"
#include "client/rent.h"
#include "client/service_costs.h"
#include "client/space.h"
#include "client/work_account.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/storage/owned.h"
#include "sinks/files/renewal.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    TOLD_DAYS = 36500,  /* a date beyond this may move unannounced */
    WARNED_DAYS = 3660, /* within this, ... */
    WARNED_SHARE = 10,  /* ... losing this part of the time is a warning */
};

/* ---- the leases of the key ---- */

struct leases {
    const struct dsdn *client;
    uint8_t *owners;
    struct dsdn_buffer locks, charges;
    struct dsdn_rent_pool pool;
};

static bool add_lock(struct leases *l, const uint8_t owner[32], uint64_t bytes, uint64_t end_ms)
{
    struct dsdn_rent_lock lock = {.bytes = bytes, .end_ms = end_ms};
    memcpy(lock.owner, owner, 32);
    if (dsdn_buffer_add(&l->locks, (const uint8_t *)&lock, sizeof lock, NULL)) return false;
    l->pool.locks = (const void *)l->locks.bytes;
    l->pool.lock_cnt++;
    return true;
}

static bool add_locks(struct leases *l, const struct dsdn_state *s, const uint8_t owner[32])
{
    uint32_t lease = dsdn_rent_known(s) ? dsdn_lease_find(s, owner) : DSDN_NO_ROW;
    if (lease == DSDN_NO_ROW || !dsdn_lease_at(s, lease)->locked) return true;
    /* Locks that cannot be listed count as ended, which gives an earlier date. */
    if (l->client->follower.light && dsdn_lease_at(s, lease)->objects > CLIENT_LIGHT_ROWS_MAX)
        return add_lock(l, owner, dsdn_lease_at(s, lease)->locked, 0);
    const struct dsdn_table *objects = dsdn_objects_with(s, owner);
    for (uint32_t row = 0; row < objects->row_end; row++) {
        const struct dsdn_row_object *o = dsdn_table_live(objects, row) ? dsdn_object_at(s, row) : NULL;
        if (o && o->locked_ms && dsdn_equal32(o->owner, owner) && !add_lock(l, owner, o->declared_bytes, o->locked_ms)) return false;
    }
    return true;
}

static void add_lease(void *self, uint32_t space, const uint8_t owner[32])
{
    struct leases *l = self;
    const struct dsdn_rent_view view = client_rent_view(l->client, owner);
    uint8_t *owners = realloc(l->owners, ((size_t)l->pool.owner_cnt + 1) * 32);
    (void)space;
    bool complete = owners && add_locks(l, view.state, owner);
    /* Without memory, no renewal is counted on. */
    l->pool.fees_per_day =
        dsdn_capped_add(l->pool.fees_per_day, complete ? dsdn_renewal_drawn_fees(&view) : UINT64_MAX);
    if (!owners) return;
    memcpy(owners + (size_t)l->pool.owner_cnt++ * 32, owner, 32);
    l->pool.owners = l->owners = owners;
}

static void leases_free(struct leases *l)
{
    free(l->owners);
    dsdn_buffer_free(&l->locks);
    dsdn_buffer_free(&l->charges);
}

/* The spaces of another account cannot be found. */
static struct leases leases_of(const struct dsdn *a, const uint8_t account[32])
{
    struct leases l = {.client = a};
    add_lease(&l, 0, account);
    if (!client_service_charges(a, account, &l.charges)) l.pool.fees_per_day = UINT64_MAX;
    l.pool.charges = (const void *)l.charges.bytes;
    l.pool.charge_cnt = l.charges.len / sizeof *l.pool.charges;
    if (!dsdn_equal32(account, a->key.public_key)) return l;
    l.pool.fees_per_day = dsdn_capped_add(l.pool.fees_per_day, client_fees_per_day(a));
    client_spaces_each(a, add_lease, &l);
    client_service_leases(a, add_lease, &l);
    return l;
}

struct dsdn_rent_outlook client_rent_outlook(const struct dsdn *a, const uint8_t owner[32])
{
    struct dsdn_rent_view view = client_rent_view(a, owner);
    const struct dsdn_renewal renewal = dsdn_renewal_of(&view);
    struct leases l = renewal.on ? leases_of(a, renewal.payer) : (struct leases){.client = a};
    view.pool = &l.pool;
    /* The owner is not among the leases if it has no payer, or is a space of another account. */
    if (!dsdn_rent_unlocked_bytes(&view, UINT64_MAX) && !add_locks(&l, view.state, owner)) l.pool.fees_per_day = UINT64_MAX;
    const struct dsdn_rent_outlook outlook = dsdn_rent_outlook(&view);
    leases_free(&l);
    return outlook;
}

struct dsdn_funds client_funds(const struct dsdn *a)
{
    struct leases l = leases_of(a, a->key.public_key);
    struct dsdn_rent_view view = client_rent_view(a, a->key.public_key);
    struct dsdn_funds funds = {.total = client_work_holdings(a),
                               .deletion_ms = UINT64_MAX,
                               .fees_per_day = l.pool.fees_per_day,
                               .renews = dsdn_rent_renews(view.state) && !dsdn_renewal_of(&view).turned_off};
    view.pool = &l.pool;
    for (size_t i = 0; i < l.pool.owner_cnt; i++) {
        struct dsdn_lease_now lease;
        view.owner = l.owners + 32 * i;
        (void)dsdn_rent_foresee(&view, &lease);
        funds.total += lease.left + dsdn_chain_spendable(view.state, view.owner, view.now_ms);
        bool pays = !lease.over && (dsdn_rent_deposits(view.state) ? lease.declared : lease.bytes);
        if (!pays && !dsdn_rent_unlocked_bytes(&view, UINT64_MAX)) continue;
        funds.deletion_ms = MIN(funds.deletion_ms, lease.deletion_ms);
        funds.renews &= dsdn_renewal_of(&view).on;
    }
    leases_free(&l);
    return funds;
}

int dsdn_get_funds(struct dsdn *client, struct dsdn_funds *funds, struct dsdn_error *error)
{
    int rc = client_check_out(funds, error);
    if (rc || (rc = agent_begin_light(client, AGENT_READS, error))) return rc;
    rc = client_services_fetch(client, error);
    if (rc) return agent_end_light(client, rc, error);
    const struct dsdn_funds ours = client_funds(client);
    client_copy_out(funds, &ours, sizeof ours);
    return agent_end_light(client, DSDN_OK, error);
}

/* ---- a date that comes closer ---- */

void client_funds_mark(struct dsdn *a)
{
    if (a->marked_date_ms || a->as_work_account || !dsdn_rent_renews(follower_state(&a->follower))) return;
    const struct dsdn_rent_view view = client_rent_view(a, a->key.public_key);
    /* Without renewal only writes move the date, and they say so themselves. */
    a->marked_date_ms = dsdn_renewal_of(&view).turned_off ? UINT64_MAX : client_funds(a).deletion_ms;
}

void client_funds_tell(struct dsdn *a)
{
    char before[REPORT_DATE_LEN], after[REPORT_DATE_LEN];
    uint64_t before_ms = a->marked_date_ms;
    a->marked_date_ms = 0;
    if (!before_ms || before_ms == UINT64_MAX || !a->connected) return;
    uint64_t after_ms = client_funds(a).deletion_ms;
    uint64_t lost_ms = dsdn_capped_sub(before_ms, after_ms),
             left_ms = dsdn_capped_sub(after_ms, agent_now(a));
    if (lost_ms < DSDN_DAY_MS || left_ms > TOLD_DAYS * DSDN_DAY_MS) return;
    report_date(a->words, before_ms, before);
    report_date(a->words, after_ms, after);
    if (left_ms < WARNED_DAYS * DSDN_DAY_MS && lost_ms > (left_ms + lost_ms) / WARNED_SHARE)
        agent_warn(a,
                   TR(a, "warning: your data is now deleted earlier: on %s instead of %s.  See `dsdn rent`"),
                   after, before);
    else
        agent_info(a, TR(a, "your balance now keeps your data until %s instead of %s"), after, before);
}
