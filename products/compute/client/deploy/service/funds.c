/* funds.c: the tokens of the space that holds /data.  The nodes have its key, so it gets little at a time: it
 * draws from the owner's account within a limit. */
#include "products/compute/client/deploy/service/owned.h"

#include "client/light.h"
#include "client/money/fee.h"
#include "client/money/rent.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/storage/owned.h"
#include "roles/storage/queries.h"
#include "products/storage/files/renewal.h"

#include <sys/param.h>

enum {
    DAY_S = 86400,
    LEAST_COMMITS = 32,
    LARGE_SAVE_COMMITS = 4, /* what an honest node may spend on a save */
    STOPPED_DAYS = 60,
    LIMIT_DAYS = 30,
    ALONE_DAYS = 3,      /* of those, for which a service may be without its standby */
    UPKEEP_COMMITS = 16, /* in a day, for snapshots, locks and merging */
    LEAST_MONTH_COMMITS = 128,
    LEAST_LIMIT = 1000000000, /* ten tokens */
    KEPT_STATES = 4,          /* times the size of /data that it may take with its history and snapshots */
    RETIRED_KEYS = 4,         /* whose deposits may still return */
    UNDEPLOYED_MB = 2048,     /* assumed for all copies of /data once its settings are gone */
    TRANSIT_MS = 60000,       /* rent runs on while a withdrawal is on its way */
    PAYLOAD_LEN = 120         /* no event here is longer */
};

bool owned_has_data(const struct owned *s)
{
    return owned_has_bucket(s, SERVICE_BUCKET);
}

bool owned_has_bucket(const struct owned *s, const char *name)
{
    struct bucket_id id;
    bucket_id_of(&s->data_key, name, &id);
    uint32_t row = dsdn_query_object(owned_state(s), id.owner, id.head);
    return row != DSDN_NO_ROW && !dsdn_object_gone(owned_state(s), dsdn_object_at(owned_state(s), row));
}

uint64_t owned_data_balance(const struct owned *s)
{
    return dsdn_chain_spendable(owned_state(s), s->data_key.public_key, agent_now(s->client));
}

uint64_t owned_data_end(const struct owned *s)
{
    const struct dsdn_rent_view view = client_rent_view(s->client, s->data_key.public_key);
    struct dsdn_lease_now lease;
    if (!dsdn_rent_foresee(&view, &lease)) return UINT64_MAX;
    return dsdn_renewal_of(&view).on && !lease.over ? client_rent_outlook(s->client, view.owner).deletion_ms : lease.deletion_ms;
}

void owned_tell_data_funds(struct owned *s)
{
    struct dsdn *a = s->client;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_lease_now lease;
    if (agent_begin_light(a, AGENT_READS, &why)) return;
    (void)dsdn_rent_lease(owned_state(s), s->data_key.public_key, agent_now(a), &lease);
    uint64_t units = dsdn_capped_add(owned_data_balance(s), lease.spare);
    if (units && owned_has_data(s))
        agent_info(
            a,
            TR(a,
               "%s tokens stay with /data for its rent; `dsdn service delete %s` returns what is unused"),
            OWNED_TOKENS(units), s->name);
    (void)agent_end_light(a, DSDN_OK, &why);
}

/* ---- paying ---- */

uint64_t owned_busy_day_fees(const struct owned *s)
{
    return s->commit_fee * (DAY_S / MAX(s->version.save_s, SERVICE_TIME_MIN_S));
}

static uint64_t rent_when_full(const struct owned *s, uint64_t days)
{
    const struct dsdn_rent_view view = client_rent_view(s->client, s->data_key.public_key);
    uint64_t mb = (uint64_t)service_disk_mb(s->version.disk_mb, s->version.memory_mb) * s->deployment.spec.copies;
    return dsdn_rent_forecast(&view, (mb ? mb : UNDEPLOYED_MB) << 20, days * DAY_S);
}

/* A standby that keeps up makes saves rare. */
static uint64_t busy_month_fees(const struct owned *s)
{
    const uint32_t nodes = s->planned_cnt ? s->planned_cnt : s->listed.place_cnt;
    const uint64_t copied_day = s->commit_fee * (DAY_S / SERVICE_COPIED_SAVE_S + UPKEEP_COMMITS);
    if (nodes < SERVICE_NODES_MAX || !s->version.default_saves)
        return LIMIT_DAYS * owned_busy_day_fees(s);
    return ALONE_DAYS * owned_busy_day_fees(s) + (LIMIT_DAYS - ALONE_DAYS) * copied_day;
}

uint64_t owned_least_limit(const struct owned *s)
{
    return LEAST_MONTH_COMMITS * s->commit_fee + rent_when_full(s, LIMIT_DAYS) + 1;
}

uint64_t owned_wanted_limit(const struct owned *s, bool runs)
{
    uint64_t month = busy_month_fees(s) + KEPT_STATES * rent_when_full(s, LIMIT_DAYS);
    return !runs ? 1 : s->version.save_limit ? s->version.save_limit : MAX(month + month / 4, LEAST_LIMIT);
}

uint64_t owned_data_need(const struct owned *s)
{
    return owned_data_balance(s) < s->commit_fee ? LEAST_COMMITS / 2 * s->commit_fee : 0;
}

static int transfer(struct owned *s, struct dsdn_error *error)
{
    struct dsdn *a = s->client;
    struct owned_note note;
    uint64_t units = owned_data_need(s), now_ms = agent_now(a);
    uint64_t most_per_day =
        LARGE_SAVE_COMMITS * owned_busy_day_fees(s) + rent_when_full(s, RENT_WRITE_DAYS) + 1;
    (void)owned_read_note(s, &note);
    if (!units || (s->unattended && now_ms < note.funded_ms)) return DSDN_OK;
    int rc = client_transfer(a, s->data_key.public_key, units, NULL, error);
    if (rc) return rc;
    agent_info(a, TR(a, "moved %s tokens to the account that saves /data of %s"), OWNED_TOKENS(units),
               s->name);
    note.funded_ms = now_ms + dsdn_capped_mul(units, DAY_S) / most_per_day * 1000;
    owned_write_note(s, &note);
    return DSDN_OK;
}

int owned_fund_data(struct owned *s, struct dsdn_error *error)
{
    int rc = agent_begin_light(s->client, AGENT_WRITES, error);
    if (rc) return rc;
    rc = owned_set_data_limit(s, owned_wanted_limit(s, true), NULL, error);
    return agent_end_light(s->client, rc ? rc : transfer(s, error), error);
}

/* There is a limit, because a node could store other data with the key, and withdraw the rent for that. */
static int pay_ahead(struct owned *s, struct dsdn_error *error)
{
    struct owned_note note;
    uint64_t now_ms = agent_now(s->client);
    (void)owned_read_note(s, &note);
    if (!client_rent_is_due(s->client, s->data_key.public_key, STOPPED_DAYS) ||
        (s->unattended && now_ms < note.funded_ms))
        return DSDN_OK;
    note.funded_ms = now_ms + DSDN_DAY_MS;
    owned_write_note(s, &note);
    uint64_t limit = rent_when_full(s, STOPPED_DAYS) + 1, paid = 0;
    int rc = dsdn_renew_rent(s->client, s->data_key.public_key, STOPPED_DAYS, limit, &paid, error);
    return paid == limit ? DSDN_OK : rc; /* every command warns if the end is near */
}

int owned_pay_data_rent(struct owned *s, struct dsdn_error *error)
{
    int rc = agent_begin_light(s->client, AGENT_UPKEEP, error);
    if (rc) return rc;
    if (owned_has_data(s) && !owned_data_limit(s))
        rc = agent_is_outdated(s->client)
                 ? pay_ahead(s, error)
                 : owned_set_data_limit(s, owned_wanted_limit(s, s->listed.place_cnt), NULL, error);
    return agent_end_light(s->client, rc, error);
}

/* ---- taking back: the client signs with the key of the space ---- */

static uint32_t list_deletions(const struct owned *s,
                               struct dsdn_ev_delete_requested deletions[AGENT_EVENTS_MAX],
                               struct agent_event events[AGENT_EVENTS_MAX])
{
    const struct dsdn_table *objects = dsdn_objects_with(owned_state(s), s->data_key.public_key);
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < objects->row_end; row++) {
        const struct dsdn_row_object *o = dsdn_object_at(owned_state(s), row);
        if (!dsdn_table_live(objects, row) || !dsdn_equal32(o->owner, s->data_key.public_key) ||
            dsdn_object_gone(owned_state(s), o) || o->locked_ms)
            continue;
        if (cnt < AGENT_EVENTS_MAX) {
            deletions[cnt] = (struct dsdn_ev_delete_requested){.target = o->root};
            events[cnt] = (struct agent_event){dsdn_EVENT_delete_requested, &deletions[cnt]};
        }
        cnt++;
    }
    return cnt;
}

static int send_as_space(struct owned *s, const struct agent_event *events, uint32_t cnt,
                         struct dsdn_error *error)
{
    struct dsdn *a = s->client;
    struct dsdn_sign_key user = a->key;
    a->key = s->data_key;
    a->nonce = 0;
    a->as_work_account = true;
    int rc = agent_do_all(a, events, cnt, error);
    tracker_clear(&a->tracker);
    a->key = user;
    a->nonce = 0;
    a->as_work_account = false;
    dsdn_sign_wipe(&user);
    return rc;
}

static uint64_t refund_gas(const struct owned *s)
{
    const struct payer payer = client_payer(s->client);
    return payer_fee(&payer, 2 * payer_event_gas(dsdn_EVENT_transfer, PAYLOAD_LEN));
}

static int delete_objects(struct owned *s, struct dsdn_error *error)
{
    struct dsdn_ev_delete_requested deletions[AGENT_EVENTS_MAX];
    struct agent_event events[AGENT_EVENTS_MAX];
    uint32_t cnt = list_deletions(s, deletions, events);
    uint64_t gas = client_fee_bound(s->client, dsdn_EVENT_delete_requested, PAYLOAD_LEN, cnt) + refund_gas(s);
    int rc = cnt && gas > owned_data_balance(s)
                 ? client_transfer(s->client, s->data_key.public_key, gas, NULL, error)
                 : DSDN_OK;
    while (!rc && (cnt = list_deletions(s, deletions, events)))
        rc = send_as_space(s, events, MIN(cnt, AGENT_EVENTS_MAX), error);
    return rc;
}

/* Deposits return only when the nodes have removed the data, so the gas for one more refund stays behind. */
static int refund(struct owned *s, struct dsdn_error *error)
{
    struct dsdn *a = s->client;
    const struct payer payer = {&a->follower, &s->data_key, a->options.gas_price};
    struct dsdn_lease_now lease;
    uint8_t user[32];
    memcpy(user, a->key.public_key, 32);
    (void)dsdn_rent_lease(owned_state(s), s->data_key.public_key, agent_now(a) + TRANSIT_MS, &lease);
    uint64_t rent = owned_has_data(s) ? 0 : lease.spare, balance = owned_data_balance(s), gas = refund_gas(s);
    uint64_t fees = payer_transfer_fees(&payer, user, balance + rent),
             units = dsdn_capped_sub(balance + rent, 2 * gas + fees);
    if (units <= gas || balance < gas) return DSDN_OK;
    const struct agent_event events[] = {
        {dsdn_EVENT_rent_withdrawn, &(struct dsdn_ev_rent_withdrawn){{0, rent}}},
        {dsdn_EVENT_transfer,
         &(struct dsdn_ev_transfer){.to = user, .amount = {0, units}, .max_fee = {0, fees}}}};
    int rc = rent ? send_as_space(s, events, 2, error) : send_as_space(s, events + 1, 1, error);
    if (!rc)
        agent_info(a, TR(a, "%s unused tokens came back from the account that saves /data"),
                   OWNED_TOKENS(units));
    return rc;
}

/* The limit comes first, or the nodes would draw again.  A node that has just stopped may still have a
 * transaction under way, with the same nonce. */
static int take_back(struct owned *s, bool deletes, struct dsdn_error *error)
{
    enum { ATTEMPTS = 5 };
    uint64_t limit = deletes || !owned_has_data(s) ? 0 : owned_wanted_limit(s, false);
    int failed = owned_data_limit(s) ? owned_set_data_limit(s, limit, NULL, error) : DSDN_OK;
    if (failed) return failed;
    for (int attempt = 1;; attempt++) {
        int rc = deletes ? delete_objects(s, error) : DSDN_OK;
        if (!rc) rc = refund(s, error);
        if (!rc || !agent_decided(s->client) || attempt == ATTEMPTS) return rc;
    }
}

int owned_refund_data(struct owned *s, bool deletes, struct dsdn_error *error)
{
    int rc = agent_begin_light(s->client, AGENT_WRITES, error);
    if (rc) return rc;
    if (deletes) rc = agent_need_owner(s->client, s->data_key.public_key, error);
    return agent_end_light(s->client, rc ? rc : take_back(s, deletes, error), error);
}

int owned_retire_keys(struct owned *s, bool all, struct dsdn_error *error)
{
    const uint32_t present = s->key_number, end = all ? s->key_cnt : present;
    int rc = DSDN_OK;
    for (uint32_t number = MAX(present, RETIRED_KEYS) - RETIRED_KEYS; number < end && !rc; number++) {
        owned_use_key(s, number);
        if (number != present) rc = owned_refund_data(s, true, error);
    }
    owned_use_key(s, present);
    return rc;
}
