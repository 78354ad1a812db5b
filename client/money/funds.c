#include "client/money/funds.h"

#include "products/storage/client/buckets/space.h"
#include "client/light.h"
#include "client/money/rent.h"
#include "client/money/service_costs.h"
#include "client/servers.h"
#include "client/money/work_account.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "services/host/light_paid.h"
#include "products/storage/remote/read_days.h"

#include <dirent.h>
#include <fnmatch.h>
#include <sys/param.h>

#define SCHEDULES "backups" /* see backup/schedule.h */

enum {
    TOLD_DAYS = 36500, /* a date beyond this may move unannounced */
    WARNED_DAYS = 365, /* within this, ... */
    WARNED_SHARE = 10, /* ... losing this part of the time is a warning */
};

/* ---- what the home and its key know ---- */

struct known {
    const struct dsdn *client;
    struct dsdn_buffer owners;
    bool has_servers, has_services;
};

static void add_owner(void *self, uint32_t number, const uint8_t owner[32])
{
    struct known *k = self;
    (void)number;
    (void)dsdn_buffer_add(&k->owners, owner, 32, NULL); /* the forecast then lacks memory too */
}

static void add_space(void *self, uint32_t number, const uint8_t owner[32])
{
    struct known *k = self;
    struct enrolled_server server;
    k->has_servers = k->has_servers || client_server_at(k->client, &k->client->key, number, &server);
    add_owner(k, number, owner);
}

static void note_service(void *self, const char *label)
{
    (void)label;
    ((struct known *)self)->has_services = true;
}

/* Peers do not list the rows of a payer that has too many. */
static void add_services(struct known *k)
{
    const struct dsdn *a = k->client;
    client_service_labels(a, note_service, k);
    if (!k->has_services || light_try_paid(&a->follower, a->key.public_key)) return;
    (void)light_try_table(&a->follower, dsdn_TABLE_renewal, NULL); /* see client_services_fetch */
    client_service_leases(a, add_owner, k);
}

static bool has_schedule(const struct dsdn *a)
{
    char path[AGENT_PATH_LEN];
    bool found = false;
    DIR *scripts = a->options.home && !client_path(a->options.home, SCHEDULES, path, NULL) ? opendir(path) : NULL;
    if (!scripts) return false;
    for (const struct dirent *entry; !found && (entry = readdir(scripts));) found = fnmatch("*.sh", entry->d_name, 0) == 0;
    closedir(scripts);
    return found;
}

void client_forecast_open(struct forecast *f, const struct dsdn *a, const uint8_t owner[32], bool has_nights)
{
    const struct dsdn_rent_view view = client_rent_view(a, owner);
    const struct dsdn_renewal renewal = dsdn_renewal_of(&view);
    const bool is_our_account = dsdn_equal32(renewal.on ? renewal.payer : owner, a->key.public_key);
    struct known k = {.client = a};
    if (is_our_account) {
        client_spaces_each(a, add_space, &k);
        add_services(&k);
    }
    const struct forecast_hints hints = {
        .owners = {k.owners.bytes, k.owners.len},
        .has_nights = has_nights || k.has_servers || client_is_server(a) || (is_our_account && has_schedule(a)),
        .reader = a->key.public_key,
        .reads_per_day = read_days_average(a->options.home, a->key.public_key, view.now_ms)};
    forecast_open(f, &a->follower, owner, &hints);
    dsdn_buffer_free(&k.owners);
}

/* ---- dates ---- */

struct dsdn_rent_outlook client_rent_outlook(const struct dsdn *a, const uint8_t owner[32])
{
    struct dsdn_rent_view view = client_rent_view(a, owner);
    struct forecast f;
    if (!dsdn_rent_renews(view.state) || dsdn_lease_find(view.state, owner) == DSDN_NO_ROW) return dsdn_rent_outlook(&view);
    client_forecast_open(&f, a, owner, false);
    view = forecast_view(&f, owner);
    const struct dsdn_rent_outlook outlook = dsdn_rent_outlook(&view);
    forecast_close(&f);
    return outlook;
}

bool client_funds_include(const struct dsdn *a, const struct forecast *f, const uint8_t member[32])
{
    return dsdn_equal32(f->account, a->key.public_key) || dsdn_equal32(member, a->key.public_key);
}

struct dsdn_funds client_funds_by(const struct dsdn *a, const struct forecast *f)
{
    struct dsdn_rent_view view = forecast_view(f, a->key.public_key);
    struct dsdn_funds funds = {.total = client_work_holdings(a),
                               .deletion_ms = UINT64_MAX,
                               .fees_per_day = f->fees_per_day,
                               .renews = dsdn_rent_renews(view.state) && !dsdn_renewal_of(&view).turned_off};
    for (size_t i = 0; i < f->pool.member_cnt; i++) {
        struct dsdn_lease_now lease;
        view.owner = f->pool.members[i].owner;
        if (!client_funds_include(a, f, view.owner)) continue;
        (void)dsdn_rent_foresee(&view, &lease);
        funds.total += lease.left + dsdn_chain_spendable(view.state, view.owner, view.now_ms);
        bool pays = !lease.over && (dsdn_rent_deposits(view.state) ? lease.declared : lease.bytes);
        if (!pays && !dsdn_rent_unlocked_bytes(&view, UINT64_MAX)) continue;
        funds.deletion_ms = MIN(funds.deletion_ms, lease.deletion_ms);
        funds.renews &= dsdn_renewal_of(&view).on;
    }
    return funds;
}

struct dsdn_funds client_funds(const struct dsdn *a)
{
    struct forecast f;
    client_forecast_open(&f, a, a->key.public_key, false);
    const struct dsdn_funds funds = client_funds_by(a, &f);
    forecast_close(&f);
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

void client_funds_expect(struct dsdn *a)
{
    a->marked_date_ms = UINT64_MAX;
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
    else if (left_ms + lost_ms <= TOLD_DAYS * DSDN_DAY_MS)
        agent_info(a, TR(a, "your balance now keeps your data until %s instead of %s"), after, before);
    else
        agent_info(a, TR(a, "your balance now keeps your data until %s"), after);
}
