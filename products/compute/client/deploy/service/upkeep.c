/* upkeep.c: renews, starts, stops and deletes a service. */
#include "products/compute/client/deploy/service/keep.h"

#include "products/storage/client/buckets/bucket_lock.h"
#include "products/compute/client/deploy/service/data.h"
#include "client/light.h"
#include "roles/amount.h"
#include "products/storage/files/outlook.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    BUSY_DAYS = 7,    /* a service whose tokens last for fewer is funded first */
    QUIET_WINDOWS = 2 /* of a contract, for which another machine may be in the middle of a change */
};

bool services_exists(struct dsdn *client, const struct deploy_options *options)
{
    struct dsdn_row_contract contracts[OWNED_NODES_MAX];
    struct owned s;
    bool exists = !owned_init(&s, client, options, NULL);
    if (exists) owned_find_key(&s);
    exists = exists && (owned_has_data(&s) || owned_contracts(&s, contracts) || owned_renewals(&s).cnt);
    (void)owned_close(&s, DSDN_OK);
    return exists;
}

/* ---- renewing ---- */

struct condition {
    bool serves, is_unsaved, is_busy, is_changing;
    bool has_contracts, has_data, has_lease;
    bool lacks_renewals; /* it was deployed before the network had them */
    uint64_t now_ms;
    uint8_t active[32];  /* zero: no node is */
    uint64_t generation; /* that runs there */
    struct dsdn_error outdated; /* code 0: the service does not wait for its owner */
};

static void judge(const struct owned *s, const struct service_status *active, struct condition *c)
{
    struct dsdn_row_contract contracts[OWNED_NODES_MAX];
    struct dsdn_lease_now lease;
    uint32_t cnt = owned_contracts(s, contracts);
    *c = (struct condition){
        .has_contracts = cnt || owned_renewals(s).cnt,
        .has_data = owned_has_data(s),
        .lacks_renewals = dsdn_zero32(s->listed.order),
        .now_ms = agent_now(s->client)};
    c->has_lease = dsdn_rent_lease(owned_state(s), s->data_key.public_key, c->now_ms, &lease) &&
                   lease.left > lease.spare;
    c->serves = active && active->probe.role == SERVICE_SERVING;
    c->is_unsaved = c->serves && *active->save_failure;
    c->is_busy = active && active->funded_ms < c->now_ms + BUSY_DAYS * DSDN_DAY_MS;
    for (uint32_t i = 0; i < cnt; i++) {
        uint64_t changed_ms = MAX(s->generation, dsdn_clock_wall(owned_state(s), contracts[i].begun_ms));
        c->is_changing |= s->unattended && c->now_ms < changed_ms + QUIET_WINDOWS * contracts[i].window_ms;
    }
    c->generation = active ? active->running : 0;
    if (active) owned_warn_of_data(s, active);
}

static int examine(struct owned *s, struct condition *condition, struct dsdn_error *error)
{
    struct contact_answer answers[SERVICE_NODES_MAX];
    struct contact contact;
    int active = -1, rc = contact_open(&contact, s, error);
    if (!rc) rc = contact_survey(&contact, answers, &active, error);
    if (!rc) judge(s, active < 0 ? NULL : &answers[active].status, condition);
    if (!rc && active >= 0) memcpy(condition->active, answers[active].node, 32);
    const struct contact_answer *outdated = rc ? NULL : contact_find_outdated(answers, s->listed.place_cnt);
    if (outdated) (void)owned_fail_outdated(s, &outdated->status, &condition->outdated);
    return contact_close(&contact, rc);
}

static bool changes_nothing(const struct owned *s, const struct slot_plan *plan)
{
    bool same = !plan->cost && !s->has_new_choice && plan->cnt == s->listed.place_cnt;
    for (uint32_t i = 0; i < plan->cnt; i++) same = same && plan->choices[i].candidate.listed;
    return same;
}

static int check_lasts(const struct owned *s, const struct slot_plan *plan, struct dsdn_error *error)
{
    for (const struct slot_choice *c = plan->choices; c < plan->choices + plan->cnt; c++)
        if (c->hours || (c->candidate.health != SLOT_SILENT && slot_lasts(&c->candidate))) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "%s ends soon and could not be renewed: you have too few tokens, or no node has a free slot within its `max_price`",
        s->name);
}

static bool leaves_active_node(const struct slot_plan *plan, const struct condition *c)
{
    for (uint32_t i = 0; i < plan->cnt; i++)
        if (dsdn_equal32(plan->choices[i].candidate.node, c->active)) return false;
    return !dsdn_zero32(c->active);
}

/* A renewal ends the guest if it moves the service, or brings secrets that were only stored.  If the check
 * refuses that, it goes on without either, and `refusal` says why. */
static int avoid_loss(struct owned *s, const struct condition *c, struct slot_plan *plan, struct dsdn_error *refusal,
                      struct dsdn_error *error)
{
    const struct dsdn_view stored = {s->secrets.bytes, s->secrets.len};
    const struct dsdn_view used = s->running ? s->running->body.secrets : stored;
    const bool has_new_secrets = s->running && bucket_key_compare(stored, used) != 0;
    int rc = has_new_secrets || leaves_active_node(plan, c) ? owned_check_stop(s, refusal) : DSDN_OK;
    if (!s->was_refused) return rc ? client_fail(error, refusal) : DSDN_OK;
    if (s->options.privacy) return client_fail(error, refusal); /* --on may rule the active node out */
    if (has_new_secrets) {
        const bool is_current = s->running->header.generation == c->generation;
        if (!is_current || used.len > s->secrets.cap) return client_fail(error, refusal);
        s->secrets.len = used.len;
        if (used.len) memcpy(s->secrets.bytes, used.bytes, used.len);
    }
    memcpy(s->pinned, c->active, 32);
    rc = leaves_active_node(plan, c) ? owned_choose(s, plan, error) : DSDN_OK;
    if (rc || !leaves_active_node(plan, c)) return rc;
    owned_warn_of_lost_files(s); /* the contract is ending, and the guest with it */
    s->was_refused = false;
    *refusal = (struct dsdn_error)DSDN_ERROR_INIT;
    return owned_read_secrets(s, error);
}

/* A description that this home does not know is replaced, since a killed command may have left it.  Nodes
 * that have the image go on without its stored layers, so their loss does not prevent a renewal. */
static int renew_running(struct owned *s, const struct condition *c, struct dsdn_error *refusal, struct dsdn_error *error)
{
    struct owned_note note;
    struct slot_plan plan;
    int rc = s->version.manifest_len ? owned_prepare(s, error) : owned_check_layers(s, error);
    if (!rc && c->is_busy) rc = owned_fund_data(s, error);
    if (!rc) rc = owned_choose(s, &plan, error);
    if (rc) return rc;
    bool is_known =
        s->unattended && c->serves && owned_read_note(s, &note) && note.generation == s->generation;
    if (changes_nothing(s, &plan) && ((is_known && !c->lacks_renewals) || c->is_changing)) {
        rc = c->is_changing ? DSDN_OK : owned_cancel_unlisted(s, error);
        if (!rc) rc = owned_fund_data(s, error);
    } else {
        rc = avoid_loss(s, c, &plan, refusal, error);
        if (!rc) rc = owned_roll_out(s, &plan, OWNED_PLACES, error);
        if (refusal->code) owned_remember_generation(s, 0); /* the next run tries again */
        if (!rc && (!c->serves || !s->unattended)) rc = owned_await_server(s, error);
    }
    if (!rc) rc = owned_check_layers(s, error);
    return rc ? rc : check_lasts(s, &plan, error);
}

/* Data without a deployment is paid for only on request. */
static int renew_idle(struct owned *s, const struct condition *c, struct dsdn_error *error)
{
    if (c->is_changing) return DSDN_OK;
    int rc = c->has_contracts ? owned_release(s, error) : DSDN_OK;
    if (!rc && (s->deployed || !s->unattended)) rc = owned_pay_data_rent(s, error);
    if (!rc) rc = owned_refund_data(s, false, error);
    if (!rc && !s->deployed && !c->has_data && !c->has_lease) owned_write_note(s, NULL);
    return rc;
}

/* While no node runs the service, none pays the rent of /data. */
static void keep_data(struct owned *s)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (owned_pay_data_rent(s, &why))
        agent_warn(s->client, TR(s->client, "warning: %s: %s"), s->name, why.message);
}

/* This command has found no nodes, so the log should go on looking. */
static void keep_searching(struct owned *s)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = agent_begin_light(s->client, AGENT_WRITES, &why);
    if (!rc) rc = agent_end_light(s->client, owned_wake_renewals(s, &why), &why);
    if (rc) agent_warn(s->client, TR(s->client, "warning: %s: %s"), s->name, why.message);
}

/* Each attempt copies /data and stops the service, so a timer repeats one that has failed only daily. */
static int change_key(struct owned *s, uint64_t now_ms, struct dsdn_error *refusal, struct dsdn_error *error)
{
    struct owned_note note;
    if (s->unattended && owned_read_note(s, &note) && now_ms < note.funded_ms) return DSDN_OK;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = owned_change_key(s, &why);
    if (rc) client_fail(s->was_refused ? refusal : error, &why);
    if (rc && s->was_refused) return DSDN_OK;
    if (!rc || !owned_read_note(s, &note)) return rc;
    note.funded_ms = now_ms + DSDN_DAY_MS;
    owned_write_note(s, &note);
    return rc;
}

static int renew(struct dsdn *client, const struct deploy_options *options, bool unattended,
                 struct dsdn_error *error)
{
    struct dsdn_error refusal = DSDN_ERROR_INIT;
    struct condition c = {0};
    struct owned s;
    int rc = owned_open_current(&s, client, options, error);
    s.unattended = unattended;
    s.seeks_calls = !unattended;
    s.only_renews = !options->privacy;
    if (!rc && options->privacy) rc = owned_check_running(&s, error);
    if (rc || (rc = examine(&s, &c, error))) return owned_close(&s, rc);
    if (!unattended && !c.has_contracts && !c.has_data) rc = owned_check_deployed(&s, error);
    if (c.serves) owned_warn_of_room(&s);
    if (!rc && c.outdated.code) rc = client_fail(error, &c.outdated); /* the silent node has to keep its place */
    if (!rc) rc = s.listed.place_cnt ? renew_running(&s, &c, &refusal, error) : renew_idle(&s, &c, error);
    if (rc && rc != DSDN_E_INTERRUPTED && s.listed.place_cnt && !c.serves) keep_data(&s);
    if (rc && rc != DSDN_E_INTERRUPTED && s.listed.place_cnt) keep_searching(&s);
    if (!rc && !c.is_changing) rc = owned_retire_keys(&s, false, error);
    if (!rc && !c.is_changing && (s.listed.place_cnt || !unattended)) rc = change_key(&s, c.now_ms, &refusal, error);
    if (!rc && !unattended && s.listed.place_cnt) owned_tell_limits(&s);
    /* The layers of a failed deployment stay for a day, for the next attempt. */
    if (!rc) owned_tidy_layers(&s, MAX(s.deployment.time_ms, dsdn_capped_sub(c.now_ms, DSDN_DAY_MS)));
    if (rc || !refusal.code) return owned_close(&s, rc);
    agent_warn(client, TR(client, "warning: %s is renewed, but a new key, new secrets or a move must wait for a restart"), s.name);
    if (unattended)
        agent_warn(client, TR(client, "warning: %s: %s"), s.name, refusal.message);
    else
        rc = client_fail(error, &refusal);
    return owned_close(&s, rc);
}

/* An outdated network takes no contracts, but /data must outlast the wait for its upgrade. */
static int renew_only_data(struct dsdn *client, const struct deploy_options *options, bool unattended,
                           struct dsdn_error *error)
{
    struct owned s;
    int rc = owned_open(&s, client, options, false, error);
    s.unattended = unattended;
    if (rc || (rc = agent_begin_light(client, AGENT_UPKEEP, error))) return owned_close(&s, rc);
    if (!unattended && !owned_has_data(&s)) rc = owned_check_deployed(&s, error);
    if (!rc && (s.deployed || !unattended)) rc = owned_pay_data_rent(&s, error);
    if (!rc && s.listed.place_cnt) rc = agent_require_full(client, error);
    return owned_close(&s, agent_end_light(client, rc, error));
}

int services_renew(struct dsdn *client, const struct deploy_options *options, bool unattended,
                   struct dsdn_error *error)
{
    int rc = agent_begin_light(client, AGENT_READS, error);
    if (rc) return rc;
    const bool is_outdated = agent_is_outdated(client);
    rc = agent_end_light(client, DSDN_OK, error);
    return rc ? rc : (is_outdated ? renew_only_data : renew)(client, options, unattended, error);
}

/* ---- starting and stopping ---- */

int services_start(struct dsdn *client, const struct deploy_options *options, struct dsdn_error *error)
{
    struct owned s;
    int rc = owned_open_current(&s, client, options, error);
    if (!rc) rc = owned_check_deployed(&s, error);
    if (!rc) rc = owned_prepare(&s, error);
    if (!rc) rc = owned_restart(&s, OWNED_RESTART, error);
    if (!rc) rc = owned_lock_out(&s, error);
    if (!rc) owned_tell_limits(&s);
    return owned_close(&s, rc);
}

static int tell_data_end(struct owned *s, struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    int rc = agent_begin_light(s->client, AGENT_READS, error);
    if (rc) return rc;
    if (owned_has_data(s) && owned_data_limit(s))
        agent_warn(
            a,
            TR(a,
               "%s is stopped; the rent of its /data renews from your account; `dsdn service delete %s` deletes it and the secrets"),
            s->name, s->name);
    else if (owned_has_data(s) && owned_data_end(s) != UINT64_MAX)
        agent_warn(
            a,
            TR(a,
               "%s is stopped; its /data is kept until %s, or longer with `dsdn service renew %s`; `dsdn service delete %s` deletes it and the secrets"),
            s->name, OWNED_DATE(s, owned_data_end(s)), s->name, s->name);
    return agent_end_light(s->client, DSDN_OK, error);
}

/* The cancellation comes first, since its refund may have to pay for the commit. */
static int stop(struct owned *s, void *unused, struct dsdn_error *error)
{
    struct dsdn_error unsaved = DSDN_ERROR_INIT;
    const struct service_listing before = s->listed;
    (void)unused;
    int released = owned_release(s, &unsaved);
    s->listed = before;
    int rc = before.place_cnt ? owned_commit(s, error) : DSDN_OK;
    if (!rc && released) return client_fail(error, &unsaved);
    if (!rc) rc = owned_refund_data(s, false, error);
    if (!rc && s->deployed) rc = owned_pay_data_rent(s, error);
    return rc ? rc : tell_data_end(s, error);
}

/* Without its contract, a node that returns may delete the disk. */
static int check_idle_stop(struct owned *s, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint64_t saved_ms;
    const int rc = owned_check_writes_saved(s, true, &saved_ms, &why);
    if (!rc || rc == DSDN_E_INTERRUPTED) return rc ? client_fail(error, &why) : DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%.250s.  `dsdn service stop %s --force` stops it anyway", why.message,
                     s->name);
}

/* Once the server has stopped, `dsdn exec` can no longer remove what keeps /data from being saved.  That
 * may have come after the last save, so only a new one shows it. */
static int prepare_stop(struct owned *s, const struct condition *c, bool forced, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if ((!forced || c->serves) && owned_check_stop(s, &why)) return client_fail(error, &why);
    if (!forced && s->listed.place_cnt && dsdn_zero32(c->active)) return check_idle_stop(s, error);
    if (c->is_busy || c->is_unsaved) (void)owned_fund_data(s, &why); /* for the last save */
    int rc = c->serves && !forced ? owned_save(s, &why) : DSDN_OK;
    if (rc != DSDN_E_IO) return rc ? client_fail(error, &why) : DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "%s keeps running, because /data cannot be saved: %.160s.  `dsdn service stop %s --force` stops it anyway",
                     s->name, why.message, s->name);
}

int services_stop(struct dsdn *client, const struct deploy_options *options, struct dsdn_error *error)
{
    struct condition c = {.has_contracts = false};
    struct owned s;
    int rc = owned_open_current(&s, client, options, error);
    if (!rc && !options->force) rc = owned_await_takeover(&s, error);
    if (!rc) rc = examine(&s, &c, error);
    if (!rc && !c.has_contracts) rc = owned_check_deployed(&s, error);
    if (!rc) rc = prepare_stop(&s, &c, options->force, error);
    if (!rc) rc = owned_shielded(&s, stop, NULL, error);
    if (!rc && !options->force) rc = owned_lock_out(&s, error);
    if (!rc) owned_tell_data_funds(&s);
    return owned_close(&s, rc);
}

int services_check_saved(struct dsdn *client, const struct deploy_options *options, struct dsdn_error *error)
{
    struct condition c = {0};
    struct owned s;
    int rc = owned_open(&s, client, options, true, error);
    if (!rc) rc = owned_await_takeover(&s, error);
    if (!rc) rc = examine(&s, &c, error);
    return owned_close(&s, rc ? rc : prepare_stop(&s, &c, false, error));
}

int services_retire(struct dsdn *client, const struct deploy_options *options, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct owned s;
    int rc = owned_open(&s, client, options, true, &why);
    if (!rc && !s.deployed && !(rc = owned_shielded(&s, stop, NULL, &why))) owned_tidy_layers(&s, UINT64_MAX);
    if (rc)
        dsdn_fail(error, rc, "the service may still run and cost tokens; run `dsdn service stop %s`: %.250s",
                  s.name, why.message);
    return owned_close(&s, rc);
}

/* ---- deleting ---- */

static int delete_bucket(struct owned *s, struct dsdn_error *error)
{
    struct store store;
    int rc = store_open(&store, s->client, &s->options, true, error);
    if (!rc) rc = store_select(&store, s->name, error);
    if (!rc)
        CLIENT_SPACE_AWAIT(rc, store.space, error,
                           bucket_configure(store.bucket, BUCKET_SET_DELETED,
                                            &(struct bucket_settings){.copies = 0}, NULL, error));
    return store_close(&store, rc ? rc : store_flush(&store, error));
}

static void tell_locks(struct owned *s)
{
    const struct dsdn *a = s->client;
    struct dsdn_row_object *rows = NULL;
    uint64_t until_ms = 0;
    size_t cnt;
    if (agent_begin_light(s->client, AGENT_READS, NULL)) return;
    for (uint32_t number = 0; number < s->key_cnt; number++) {
        owned_use_key(s, number);
        if (client_locks_in_log(a, s->data_key.public_key, &rows, &cnt, NULL)) continue;
        while (cnt--) until_ms = MAX(until_ms, rows[cnt].locked_ms);
        free(rows);
    }
    if (until_ms)
        agent_warn(
            a,
            TR(a,
               "the log holds locked snapshots of /data until %s; they are paid for, and expire after that"),
            OWNED_DATE(s, until_ms));
    (void)agent_end_light(s->client, DSDN_OK, NULL); /* the command has succeeded without it */
}

int services_delete(struct dsdn *client, const struct deploy_options *options, struct dsdn_error *error)
{
    struct condition c = {0};
    struct owned s;
    size_t files = 0;
    int rc = owned_open(&s, client, options, true, error);
    if (rc || (rc = examine(&s, &c, error))) return owned_close(&s, rc);
    bool was_known = c.has_contracts || c.has_data || owned_read_note(&s, &(struct owned_note){0});
    if ((rc = owned_release(&s, error)) == DSDN_E_INCOMPLETE)
        rc = owned_cancel_unlisted(&s, error); /* no save is needed */
    if (!rc && s.deployed) rc = delete_bucket(&s, error);
    if (!rc && was_known) owned_remember(&s, false); /* `renew` collects the deposits later */
    if (!rc) rc = owned_delete_files(&s, "", NULL, &files, error);
    if (!rc) rc = owned_refund_data(&s, true, error);
    if (!rc) rc = owned_retire_keys(&s, true, error);
    if (!rc) tell_locks(&s);
    return owned_close(&s, rc || was_known || files ? rc : owned_check_deployed(&s, error));
}
