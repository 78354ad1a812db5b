/* restore.c: lists the snapshots of /data, and brings an earlier state back.
 *
 * A restore is one transaction, which replaces the lease and the entries that differ.  No content moves.  The
 * lease gets a new term and a new save ID, so the nodes discard their copies of /data. */
#include "client/deploy/service/data.h"

#include "sinks/service/snapshots.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

static int open_existing(struct owned_data *d, struct owned *s, bool writes, struct dsdn_error *error)
{
    int rc = owned_data_open(d, s, writes, error);
    if (rc || d->bucket) return rc;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "no /data of a service named \"%s\" is stored", s->name);
}

/* ---- finding an earlier state ---- */

static int compare_snapshots(const void *a, const void *b)
{
    const struct services_snapshot *first = a, *second = b;
    return (first->time_ms > second->time_ms) - (first->time_ms < second->time_ms);
}

static int list_snapshots(struct owned_data *d, struct services_snapshot **list, size_t *cnt,
                          struct dsdn_error *error)
{
    struct bucket_history history = {.commits = NULL};
    int rc = client_bucket_history(d->space, d->bucket, &history, error);
    if (!rc && !(*list = calloc(history.snapshot_cnt + 1, sizeof **list))) rc = folder_no_memory(error);
    for (size_t i = 0; !rc && *list && i < history.snapshot_cnt; i++) {
        struct services_snapshot *item = &(*list)[*cnt];
        memcpy(item->name, history.snapshots[i].name, sizeof item->name);
        item->time_ms = service_snapshot_time(&history.snapshots[i]);
        *cnt += item->time_ms != 0;
    }
    if (*list) qsort(*list, *cnt, sizeof **list, compare_snapshots);
    bucket_history_free(&history);
    return rc;
}

int services_snapshots(struct dsdn *client, const struct deploy_options *options,
                       struct services_snapshot **list, size_t *cnt, struct dsdn_error *error)
{
    struct owned_data d = {.space = NULL};
    struct owned s;
    *list = NULL;
    *cnt = 0;
    int rc = owned_open(&s, client, options, false, error);
    if (!rc) rc = open_existing(&d, &s, false, error);
    if (!rc) rc = list_snapshots(&d, list, cnt, error);
    return owned_close(&s, owned_data_close(&d, rc));
}

/* The commits that a change of the key makes have no lease, and are only steps of its copy. */
static int find_save(struct owned_data *d, const struct bucket_history *history, uint64_t time_ms,
                     const struct bucket_past **commit, struct dsdn_error *error)
{
    struct service_lease_state lease = {.asked = false};
    struct bucket *past = NULL;
    if (bucket_history_at(history, &(struct bucket_moment){.time_ms = time_ms}, commit, NULL)) *commit = NULL;
    int rc = *commit ? owned_data_visit(d, bucket_id(d->bucket), (*commit)->root, &past, error) : DSDN_OK;
    if (!past) return rc;
    CLIENT_SPACE_AWAIT(rc, d->space, error, service_lease_read(past, &lease, error));
    bucket_release(past);
    if (!lease.published.term) *commit = NULL;
    return rc;
}

struct moment {
    uint8_t root[32];
    char name[SERVICES_MOMENT_CAP];
};

/* A time means the last save until then, and the last snapshot if that save is no longer kept. */
static int find_in(struct owned_data *d, const struct bucket_history *history, const char *when,
                   struct moment *found, struct dsdn_error *error)
{
    const struct owned *s = d->service;
    const struct bucket_past *commit = NULL;
    struct client_moment moment;
    int rc = client_moment_parse(when, &moment, error);
    if (rc) return rc;
    if (moment.kind != MOMENT_TIME && moment.kind != MOMENT_SNAPSHOT)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--at takes the name of a snapshot, or a time such as 2027-01-31T12:00Z");
    if (moment.kind == MOMENT_TIME && moment.number > agent_now(s->client))
        return dsdn_fail(error, DSDN_E_USAGE, "%.40s is in the future; a time without a zone is local", when);
    if (moment.kind == MOMENT_TIME && (rc = find_save(d, history, moment.number, &commit, error))) return rc;
    if (commit) {
        (void)snprintf(found->name, sizeof found->name, "commit:%" PRIu64, commit->generation);
        agent_info(s->client, TR(s->client, "using /data as it was saved on %s"),
                   OWNED_DATE(s, commit->time_ms));
    } else {
        const struct bucket_snapshot *last =
            service_snapshot_until(history, SERVICE_SNAPSHOT_KINDS, moment.number);
        const char *name = moment.kind == MOMENT_SNAPSHOT ? moment.name : last ? last->name : "";
        if (bucket_history_named(history, name, &commit, NULL))
            return dsdn_fail(error, DSDN_E_NOT_FOUND,
                             "no snapshot of /data matches %.70s; `dsdn service snapshots %s` lists them",
                             when, s->name);
        (void)snprintf(found->name, sizeof found->name, "%s", name);
        agent_info(s->client, TR(s->client, "using the snapshot %s"), found->name);
    }
    memcpy(found->root, commit->root, 32);
    return DSDN_OK;
}

static int find_moment(struct owned *s, const char *when, struct moment *found, struct dsdn_error *error)
{
    struct bucket_history history = {.commits = NULL};
    struct owned_data d;
    int rc = open_existing(&d, s, false, error);
    if (!rc) rc = client_bucket_history(d.space, d.bucket, &history, error);
    if (!rc) rc = find_in(&d, &history, when, found, error);
    bucket_history_free(&history);
    return owned_data_close(&d, rc);
}

int services_find_moment(struct dsdn *client, const struct deploy_options *options, const char *when,
                         char link[SERVICES_LINK_CAP], char moment[SERVICES_MOMENT_CAP],
                         struct dsdn_error *error)
{
    struct moment found = {.name = ""};
    struct owned s;
    int rc = owned_open(&s, client, options, false, error);
    if (!rc) rc = find_moment(&s, when, &found, error);
    if (!rc) owned_write_link(&s, link);
    memcpy(moment, found.name, sizeof found.name);
    return owned_close(&s, rc);
}

/* ---- restoring ---- */

struct restoring {
    struct moment moment;
    struct dsdn_buffer changes; /* of struct bucket_change, whose entries it owns */
    char *undo;
};

static int add_change(void *self, struct bucket_entry **wanted, const struct bucket_entry *present,
                      struct dsdn_error *error)
{
    struct restoring *r = self;
    struct bucket_entry *entry = *wanted ? *wanted : malloc(sizeof *entry + present->key.len);
    if (!entry) return folder_no_memory(error);
    if (!*wanted)
        *entry = (struct bucket_entry){
            .kind = BUCKET_DELETED,
            .key = {memcpy(entry + 1, present->key.bytes, present->key.len), present->key.len}};
    *wanted = NULL;
    const struct bucket_change change = {.entry = entry};
    int rc = dsdn_buffer_add(&r->changes, (const uint8_t *)&change, sizeof change, error);
    if (rc) free(entry);
    return rc;
}

static int write_lease(struct owned_data *d, struct service_lease_change *change, struct dsdn_error *error)
{
    struct service_lease_state state = {.asked = false};
    int rc;
    CLIENT_SPACE_AWAIT(rc, d->space, error, service_lease_write(d->bucket, change, error));
    if (!rc) CLIENT_SPACE_AWAIT(rc, d->space, error, service_lease_read(d->bucket, &state, error));
    if (!rc) change->lease = state.spooled;
    return rc;
}

/* A node that has missed the stop is deposed first, so that nothing changes during the comparison. */
static int take_bucket(struct owned_data *d, struct service_lease_change *change, struct dsdn_error *error)
{
    const struct dsdn *a = d->service->client;
    int rc = owned_data_await_release(d, d->bucket, &change->lease, error);
    if (rc) return rc;
    if (!change->lease.released)
        agent_warn(
            a,
            TR(a,
               "warning: node %s does not answer; if it ran the server, its last changes to /data may be lost"),
            OWNED_NODE(change->lease.holder));
    change->lease.term++;
    change->lease.released = true;
    change->lease.running = 0;
    rc = write_lease(d, change, error);
    return rc ? rc : owned_data_flush(d, error);
}

static int replace_files(struct owned_data *d, struct restoring *r, struct dsdn_error *error)
{
    struct service_lease_change change = {.file_cnt = 0};
    struct service_lease_state state = {.asked = false};
    struct bucket *past = NULL;
    int rc = owned_data_visit(d, bucket_id(d->bucket), r->moment.root, &past, error);
    if (!rc) rc = take_bucket(d, &change, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, d->space, error, service_lease_read(d->bucket, &state, error));
    if (!rc && state.published.term != change.lease.term)
        rc = dsdn_fail(error, DSDN_E_EXISTS, "a node has taken /data over meanwhile; run the command again");
    change.lease = state.published;
    if (!rc) rc = owned_data_compare(d, past, add_change, r, &change.lease.usage, error);
    if (past) bucket_release(past);
    if (rc) return rc;

    change.files = (const struct bucket_change *)r->changes.bytes;
    change.file_cnt = (uint32_t)(r->changes.len / sizeof *change.files);
    change.lease.saved_ms = clock_time();
    randombytes_buf(&change.lease.save_id, sizeof change.lease.save_id);
    service_snapshot_name(SERVICE_SNAPSHOT_RESTORE, change.lease.saved_ms, r->undo);
    CLIENT_SPACE_AWAIT(rc, d->space, error, bucket_snapshot_create(d->bucket, r->undo, NULL, error));
    if (!rc) rc = write_lease(d, &change, error);
    return rc ? rc : owned_data_flush(d, error);
}

static int restore(struct owned *s, void *argument, struct dsdn_error *error)
{
    struct owned_data d;
    int rc = open_existing(&d, s, true, error);
    return owned_data_close(&d, rc ? rc : replace_files(&d, argument, error));
}

int services_restore(struct dsdn *client, const struct deploy_options *options, const char *when,
                     char undo[SERVICES_MOMENT_CAP], struct dsdn_error *error)
{
    struct restoring r = {.undo = undo};
    struct owned s;
    *undo = 0;
    int rc = owned_open(&s, client, options, true, error);
    if (!rc) rc = find_moment(&s, when, &r.moment, error);
    if (!rc && s.listed.place_cnt) rc = owned_check_layers(&s, error);
    if (!rc) rc = owned_read_secrets(&s, error);
    if (!rc) rc = owned_check_databases(&s, error);
    if (rc) return owned_close(&s, rc);

    rc = owned_fund_data(&s, 1, error);
    if (!rc) rc = owned_while_stopped(&s, restore, &r, error);
    if (!s.listed.place_cnt) {
        int kept = owned_refund_data(&s, false, rc ? NULL : error);
        if (!rc) rc = kept;
    }
    for (size_t at = 0; at < r.changes.len; at += sizeof(struct bucket_change))
        free((void *)((const struct bucket_change *)(r.changes.bytes + at))->entry);
    free(r.changes.bytes);
    return owned_close(&s, rc);
}
