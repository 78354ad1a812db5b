/* rollout.c: moves a service to a new version or new nodes, or else back to what its bucket has. */
#include "products/compute/client/deploy/service/keep.h"

#include "client/light.h"
#include "products/storage/buckets/entry.h"

enum { ATTEMPTS = 3 };

/* Without data, a key that earlier nodes have had is replaced for free.  The nodes of an interrupted command
 * may be about to store some. */
static void take_unused_key(struct owned *s)
{
    struct dsdn_row_contract contracts[OWNED_NODES_MAX];
    for (uint32_t i = owned_contracts(s, contracts); i--;)
        if (owned_hours_left(s, &contracts[i]) > 1) return;
    if (!owned_data_limit(s)) owned_use_key(s, s->key_cnt);
}

int owned_prepare(struct owned *s, struct dsdn_error *error)
{
    int rc = agent_begin_light(s->client, AGENT_READS, error);
    if (rc) return rc;
    s->creates_data = !owned_has_data(s);
    if (s->creates_data && s->deployed && !s->options.force)
        rc = dsdn_fail(
            error, DSDN_E_NOT_FOUND,
            "/data of %s has been deleted, for lack of rent or by a node; `dsdn service start %s --force` starts it with an empty one",
            s->name, s->name);
    if (s->creates_data) take_unused_key(s);
    rc = agent_end_light(s->client, rc, error);
    return rc ? rc : owned_read_secrets(s, error);
}

/* `await` may be NULL. */
static int announce(struct owned *s, int (*await)(struct contact *c, struct dsdn_error *error),
                    struct dsdn_error *error)
{
    struct contact contact;
    int rc = contact_open(&contact, s, error);
    if (!rc) rc = contact_announce(&contact, error);
    return contact_close(&contact, rc || !await ? rc : await(&contact, error));
}

/* The contracts last to the end of their hour, so the nodes can still save. */
int owned_release(struct owned *s, struct dsdn_error *error)
{
    s->listed.place_cnt = s->deployment.service.place_cnt = 0;
    int rc = owned_cancel_unlisted(s, error);
    if (!rc) rc = announce(s, contact_await_end, error);
    if (!rc) owned_name_missed_files(s);
    return rc;
}

/* ---- going back ---- */

/* Another machine may have committed meanwhile, so the bucket is read again. */
static int restore(struct owned *s, void *unused, struct dsdn_error *error)
{
    bool has_new_data = s->creates_data;
    (void)unused;
    s->creates_data = false;
    int rc = owned_load(s, error);
    if (!rc && !s->listed.place_cnt) {
        rc = owned_release(s, error);
        return rc ? rc : owned_refund_data(s, has_new_data && !s->deployed, error);
    }
    if (!rc) rc = owned_cancel_unlisted(s, error);
    if (!rc) rc = owned_read_secrets(s, error);
    s->node_cnt = 0; /* a node that refused the new version may take the old one */
    if (!rc && (rc = announce(s, NULL, error)) == DSDN_E_AGAIN) rc = DSDN_OK;
    return rc;
}

int owned_await_server(struct owned *s, struct dsdn_error *error)
{
    struct contact contact;
    int rc = contact_open(&contact, s, error);
    return contact_close(&contact, rc ? rc : contact_await_server(&contact, error));
}

static void go_back(struct owned *s, bool waits)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn *a = s->client;
    agent_info(a, "%s", TR(a, "undoing the change..."));
    if (s->has_come_up && s->deployed && !s->creates_data)
        agent_warn(
            a,
            TR(a,
               "warning: the change had come up, so what it did to /data stays; `dsdn service snapshots %s` lists the earlier states"),
            s->name);
    if (owned_shielded(s, restore, NULL, &why))
        agent_warn(
            a,
            TR(a,
               "warning: you may still pay for nodes that %s does not use; run `dsdn service renew %s`: %s"),
            s->name, s->name, why.message);
    else if (s->listed.place_cnt && waits && owned_await_server(s, &why))
        agent_warn(a, TR(a, "warning: the previous version of %s stays deployed, but does not answer: %s"),
                   s->name, why.message);
    else if (s->listed.place_cnt)
        agent_warn(a, TR(a, "the previous version of %s stays deployed"), s->name);
}

/* ---- pausing ---- */

/* A silent node gets the description from the other one when it returns. */
static int resume(struct owned *s, void *unused, struct dsdn_error *error)
{
    int rc = announce(s, NULL, error);
    (void)unused;
    return rc == DSDN_E_AGAIN ? DSDN_OK : rc;
}

static int fail_resuming(const struct owned *s, int rc, const struct dsdn_error *why,
                         struct dsdn_error *error)
{
    return dsdn_fail(error, rc == DSDN_E_AGAIN ? DSDN_E_INCOMPLETE : rc,
                     "/data of %s is in place, but the service does not answer: %.300s", s->name,
                     why->message);
}

int owned_resume(struct owned *s, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = owned_shielded(s, resume, NULL, &why);
    if (!rc) rc = owned_await_server(s, &why);
    return rc ? fail_resuming(s, rc, &why, error) : DSDN_OK;
}

static int await_takeover(struct contact *c, struct dsdn_error *error)
{
    const struct owned *s = c->service;
    struct contact_answer answers[SERVICE_NODES_MAX];
    bool has_standby = false, has_silent = false;
    int active, rc = contact_survey(c, answers, &active, error);
    for (uint32_t i = 0; !rc && i < s->listed.place_cnt; i++) {
        const enum service_role role = answers[i].status.probe.role;
        has_standby |= role == SERVICE_STANDBY || role == SERVICE_CLAIMING;
        has_silent |= !contact_reached(&answers[i]);
    }
    if (rc || active >= 0 || !has_standby || !has_silent) return rc;
    agent_info(s->client, "%s",
               TR(s->client, "waiting for the standby to take over, so that it saves the last changes..."));
    rc = contact_find_active(c, answers, error);
    if (rc != DSDN_E_IO) return rc;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "the standby of %s has changes of /data that are not saved, and has not taken over yet; try "
        "again in some minutes, or give them up with `dsdn service stop %s --force`",
        s->name, s->name);
}

int owned_await_takeover(struct owned *s, struct dsdn_error *error)
{
    struct contact contact;
    int rc = contact_open(&contact, s, error);
    return contact_close(&contact, rc ? rc : await_takeover(&contact, error));
}

int owned_while_stopped(struct owned *s, int (*step)(struct owned *s, void *argument, struct dsdn_error *error),
                        void *argument, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn *a = s->client;
    const uint32_t place_cnt = s->deployment.service.place_cnt;
    if (!s->listed.place_cnt) return step(s, argument, error);
    int rc = owned_await_takeover(s, error);
    if (!rc) rc = owned_check_places(s, OWNED_NOTHING_NEW, error);
    if (rc || (rc = owned_check_stop(s, error))) return rc;
    owned_remember_generation(s, 0);
    agent_info(a, TR(a, "stopping %s..."), s->name);
    s->deployment.service.place_cnt = 0;
    rc = announce(s, contact_await_end, error);
    s->deployment.service.place_cnt = place_cnt;
    if (!rc) owned_name_missed_files(s);
    if (!rc) rc = step(s, argument, error);

    int down = s->stays_stopped ? dsdn_fail(&why, DSDN_E_IO, "the log does not answer")
                                : owned_shielded(s, resume, NULL, &why);
    if (!down && rc != DSDN_E_INTERRUPTED && !(down = owned_await_server(s, &why)))
        owned_remember_generation(s, s->generation);
    s->is_left_down = down && down != DSDN_E_INTERRUPTED;
    if (down && rc)
        agent_warn(a, TR(a, "warning: %s is not serving; run `dsdn service renew %s`: %s"), s->name, s->name,
                   why.message);
    return rc || !down ? rc : fail_resuming(s, down, &why, error);
}

/* ---- going forward ---- */

static bool keeps_nodes(const struct owned *s)
{
    const struct service_listing *wanted = &s->deployment.service;
    for (uint32_t i = 0; i < wanted->place_cnt; i++)
        if (!owned_lists(&s->listed, wanted->places[i].node)) return false;
    return wanted->place_cnt == s->listed.place_cnt;
}

static int start(struct owned *s, struct slot_plan *plan, enum owned_change change, struct dsdn_error *error)
{
    for (int attempt = 1;; attempt++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = owned_buy(s, plan, &why);
        if (!rc) rc = owned_limit_renewals(s, &why);
        /* New contracts with the same nodes are kept even if the program is failing. */
        if (!rc)
            rc = announce(s, change == OWNED_PLACES && keeps_nodes(s) ? NULL : contact_await_server, &why);
        if (rc != DSDN_E_AGAIN) return rc ? client_fail(error, &why) : DSDN_OK;
        if (attempt < ATTEMPTS)
            agent_warn(s->client, TR(s->client, "warning: %s; trying another node"), why.message);
        if (attempt < ATTEMPTS && !(rc = owned_choose(s, plan, error))) continue;
        return rc == DSDN_E_INTERRUPTED ? rc : dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", why.message);
    }
}

/* If no node has more, the error of the last start stays. */
static int start_with_enough_memory(struct owned *s, struct slot_plan *plan, enum owned_change change,
                                    struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    for (;;) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = start(s, plan, change, &why);
        const uint64_t memory_mb = s->version.memory_mb;
        if (rc != DSDN_E_INCOMPLETE || !s->lacked_memory || !s->least_memory_mb || change != OWNED_VERSION)
            return rc ? client_fail(error, &why) : DSDN_OK;
        agent_warn(a, TR(a, "%s ran out of memory with %u MiB; trying more"), s->name, (unsigned)memory_mb);
        s->least_memory_mb = memory_mb + 1;
        s->version.memory_mb = 2 * memory_mb;
        s->version.is_sized = 1;
        if ((rc = owned_choose(s, plan, &why)) == DSDN_E_INCOMPLETE)
            return dsdn_fail(error, rc,
                             "the server ran out of memory with %u MiB, and no node with more can be had",
                             (unsigned)memory_mb);
        if (rc) return client_fail(error, &why);
    }
}

/* Even --force discards nothing that the program has written.  Without it, the error of the start stays. */
static int settle_conflicts(struct owned *s, struct slot_plan *plan, struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    if (!s->options.force) {
        agent_warn(a, TR(a, "to keep the program's copy of a file, list the file in .dsdnignore or add --force; to take the project's, first run `dsdn service discard %s PATH --no-restart`"), s->name);
        return DSDN_E_INCOMPLETE;
    }
    agent_warn(a, TR(a, "warning: the program's copy stays, and the project's is not used: %s"), s->conflicts);
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = keep_prefer_written(&s->version, error);
    if (!rc) rc = owned_choose(s, plan, error);
    return rc ? rc : start_with_enough_memory(s, plan, OWNED_VERSION, error);
}

static int commit(struct owned *s, void *argument, struct dsdn_error *error)
{
    const enum owned_change *change = argument;
    bool is_new = *change == OWNED_VERSION || s->has_new_choice ||
                  memcmp(&s->listed, &s->deployment.service, sizeof s->listed) != 0;
    int rc = *change == OWNED_SECRETS ? owned_write_secrets(s, error) : DSDN_OK;
    return rc || !is_new ? rc : owned_commit(s, error);
}

/* From now on, missing data is an error and not a fresh start. */
static int finish(struct owned *s, void *unused, struct dsdn_error *error)
{
    bool created = s->creates_data;
    (void)unused;
    s->creates_data = false;
    int rc = owned_cancel_unlisted(s, error);
    if (!rc && created) rc = announce(s, NULL, error);
    if (!rc) owned_remember_generation(s, s->generation);
    return rc;
}

static bool has_new_variables(const struct owned *s, enum owned_change change)
{
    uint8_t hash[32];
    const struct dsdn_view secrets = {s->secrets.bytes, s->secrets.len};
    if (!s->deployed || s->creates_data) return false;
    if (change == OWNED_SECRETS || (s->running && bucket_key_compare(secrets, s->running->body.secrets) != 0))
        return true;
    keep_hash_variables(&s->version, hash);
    return !dsdn_equal32(hash, s->variables_hash);
}

int owned_roll_out(struct owned *s, struct slot_plan *plan, enum owned_change change,
                   struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = change == OWNED_PLACES ? DSDN_OK : owned_check_stop(s, error);
    if (rc) return rc;
    const bool changes_variables = has_new_variables(s, change);
    owned_remember(s, s->listed.place_cnt > 0);
    owned_remember_generation(s, 0);
    if ((rc = owned_fund_data(s, error))) return rc;
    rc = start_with_enough_memory(s, plan, change, &why);
    if (rc && *s->conflicts && change == OWNED_VERSION) rc = settle_conflicts(s, plan, &why);
    s->has_come_up &= change == OWNED_VERSION;
    if (rc == DSDN_E_INTERRUPTED && s->has_come_up)
        rc = DSDN_OK; /* it is too late, since the version has had visitors and may have migrated /data */
    if (rc) client_fail(error, &why);
    why = (struct dsdn_error)DSDN_ERROR_INIT;
    if (rc == DSDN_E_EXISTS) return rc; /* the other machine's command cleans up, and must not be disturbed */
    if (rc || (rc = owned_shielded(s, commit, &change, error)))
        go_back(s, rc != DSDN_E_INTERRUPTED && change != OWNED_PLACES);
    else if (owned_shielded(s, finish, NULL, &why))
        agent_warn(
            s->client,
            TR(s->client,
               "warning: you may still pay for nodes that %s does not use; run `dsdn service renew %s`: %s"),
            s->name, s->name, why.message);
    if (rc != DSDN_E_INTERRUPTED) owned_name_missed_files(s);
    if (!rc && changes_variables) owned_name_changed_files(s);
    return rc;
}
