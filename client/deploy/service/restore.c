/* restore.c: lists the snapshots of /data, and brings an earlier state or a folder back.
 *
 * A restore is one transaction, which replaces the lease and the entries that differ.  The lease gets a new
 * term and a new save ID, so the nodes discard their copies of /data.  For a state of the same bucket, no
 * content moves.  A folder, or a snapshot that only its seal still has, is stored as a node's save would be.
 */
#include "client/deploy/service/data.h"

#include "sinks/service/snapshots.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

enum { NAME_BYTES = 4096 /* that each name counts on a disk */ };

/* ---- finding an earlier state ---- */

struct states {
    struct owned_data data;
    struct bucket_history history;
    struct dsdn_error lost;              /* why the bucket cannot be read; code 0: it can */
    struct dsdn_buffer seals, snapshots; /* of struct owned_seal, and of struct services_snapshot by time */
};

static int compare_snapshots(const void *a, const void *b)
{
    const struct services_snapshot *first = a, *second = b;
    if (first->time_ms == second->time_ms) return strcmp(first->name, second->name);
    return first->time_ms > second->time_ms ? 1 : -1;
}

static const struct owned_seal *seal_named(const struct states *all, const char *name)
{
    const struct owned_seal *seals = (const struct owned_seal *)all->seals.bytes;
    for (size_t i = 0; i < all->seals.len / sizeof *seals; i++)
        if (strcmp(seals[i].snapshot.name, name) == 0) return &seals[i];
    return NULL;
}

static int join_snapshots(struct states *all, struct dsdn_error *error)
{
    const struct owned_seal *seals = (const struct owned_seal *)all->seals.bytes;
    struct services_snapshot item = {.locked_ms = 0};
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < all->seals.len / sizeof *seals; i++)
        rc = dsdn_buffer_add(&all->snapshots, (const uint8_t *)&seals[i].snapshot, sizeof item, error);
    for (size_t i = 0; !rc && !all->lost.code && i < all->history.snapshot_cnt; i++) {
        memcpy(item.name, all->history.snapshots[i].name, sizeof item.name);
        item.time_ms = service_snapshot_time(&all->history.snapshots[i]);
        if (item.time_ms && !seal_named(all, item.name))
            rc = dsdn_buffer_add(&all->snapshots, (const uint8_t *)&item, sizeof item, error);
    }
    if (all->snapshots.len)
        qsort(all->snapshots.bytes, all->snapshots.len / sizeof item, sizeof item, compare_snapshots);
    return rc;
}

static int open_existing(struct owned_data *d, struct owned *s, bool writes, struct dsdn_error *error)
{
    int rc = owned_data_open(d, s, writes, error);
    if (rc || d->bucket) return rc;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "no /data of a service named \"%s\" is stored", s->name);
}

/* states_close is due after a failure too, and returns rc. */
static int states_open(struct states *all, struct owned *s, struct dsdn_error *error)
{
    *all = (struct states){.lost = DSDN_ERROR_INIT};
    int lost = open_existing(&all->data, s, false, &all->lost);
    if (!lost) lost = client_bucket_history(all->data.space, all->data.bucket, &all->history, &all->lost);
    all->lost.code = lost;
    if (!all->data.space || lost == DSDN_E_INTERRUPTED) return client_fail(error, &all->lost);
    int rc = owned_list_seals(&all->data, &all->seals, error);
    return rc ? rc : join_snapshots(all, error);
}

static int states_close(struct states *all, int rc)
{
    bucket_history_free(&all->history);
    free(all->seals.bytes);
    free(all->snapshots.bytes);
    return owned_data_close(&all->data, rc);
}

int services_snapshots(struct dsdn *client, const struct deploy_options *options,
                       struct services_snapshot **list, size_t *cnt, struct dsdn_error *error)
{
    struct states all;
    struct owned s;
    *list = NULL;
    *cnt = 0;
    int rc = owned_open(&s, client, options, false, error);
    if (rc) return owned_close(&s, rc);
    rc = states_open(&all, &s, error);
    if (!rc && all.lost.code && !all.snapshots.len) rc = client_fail(error, &all.lost);
    if (!rc && all.lost.code)
        agent_warn(client, TR(client, "warning: only the locked snapshots are left: %s"), all.lost.message);
    *list = (struct services_snapshot *)all.snapshots.bytes;
    *cnt = all.snapshots.len / sizeof **list;
    all.snapshots.bytes = NULL;
    return owned_close(&s, states_close(&all, rc));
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
    uint8_t root[32]; /* zeros: the bucket does not have it */
    char name[SERVICES_MOMENT_CAP];
    struct owned_seal seal; /* declared_ms 0: it has none */
};

static int find_snapshot(const struct states *all, const struct client_moment *moment, const char *when,
                         struct moment *found, struct dsdn_error *error)
{
    const struct owned *s = all->data.service;
    const struct services_snapshot *list = (const struct services_snapshot *)all->snapshots.bytes;
    const struct bucket_past *commit = NULL;
    const char *name = moment->kind == MOMENT_SNAPSHOT ? moment->name : "";
    for (size_t i = 0; moment->kind == MOMENT_TIME && i < all->snapshots.len / sizeof *list; i++)
        if (list[i].time_ms <= moment->number) name = list[i].name;
    const struct owned_seal *seal = seal_named(all, name);
    if (seal) found->seal = *seal;
    if (!all->lost.code && !bucket_history_named(&all->history, name, &commit, NULL))
        memcpy(found->root, commit->root, 32);
    else if (!seal && all->lost.code && !all->snapshots.len)
        return client_fail(error, &all->lost);
    else if (!seal)
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "no snapshot of /data matches %.70s; `dsdn service snapshots %s` lists them", when,
                         s->name);
    (void)snprintf(found->name, sizeof found->name, "%s", name);
    agent_info(s->client, TR(s->client, "using the snapshot %s"), found->name);
    return DSDN_OK;
}

/* A time means the last save until then, and the last snapshot if that save is no longer kept. */
static int find_moment(struct states *all, const char *when, struct moment *found, struct dsdn_error *error)
{
    const struct owned *s = all->data.service;
    const struct bucket_past *commit = NULL;
    struct client_moment moment;
    int rc = client_moment_at(s->client, when, &moment, error);
    if (rc) return rc;
    if (moment.kind != MOMENT_TIME && moment.kind != MOMENT_SNAPSHOT)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--at takes the name of a snapshot, or a time such as 2027-01-31T12:00Z");
    if (moment.kind == MOMENT_TIME && moment.number > agent_now(s->client))
        return dsdn_fail(error, DSDN_E_USAGE, "%.40s is in the future; a time without a zone is local", when);
    if (moment.kind == MOMENT_TIME && !all->lost.code)
        rc = find_save(&all->data, &all->history, moment.number, &commit, error);
    if (rc || !commit) return rc ? rc : find_snapshot(all, &moment, when, found, error);
    (void)snprintf(found->name, sizeof found->name, "commit:%" PRIu64, commit->generation);
    agent_info(s->client, TR(s->client, "using /data as it was saved on %s"), OWNED_DATE(s, commit->time_ms));
    memcpy(found->root, commit->root, 32);
    return DSDN_OK;
}

int services_find_moment(struct dsdn *client, const struct deploy_options *options, const char *when,
                         char link[SERVICES_LINK_CAP], char moment[SERVICES_MOMENT_CAP],
                         struct dsdn_error *error)
{
    struct moment found = {.name = ""};
    struct states all;
    struct owned s;
    int rc = owned_open(&s, client, options, false, error);
    if (rc) return owned_close(&s, rc);
    rc = states_open(&all, &s, error);
    rc = states_close(&all, rc ? rc : find_moment(&all, when, &found, error));
    if (!rc && dsdn_zero32(found.root))
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE,
                       "the bucket of /data no longer has %s; `dsdn service restore` can still bring it back",
                       found.name);
    if (!rc) owned_write_link(&s, link);
    memcpy(moment, found.name, sizeof found.name);
    return owned_close(&s, rc);
}

/* ---- restoring ---- */

struct restoring {
    const char *folder; /* NULL: the moment counts */
    struct moment moment;
    struct service_usage usage; /* of the folder or the seal */
    bool is_lost;               /* the present bucket cannot be read */
    char *undo;

    struct owned_data *data;
    struct dsdn_buffer changes; /* of struct bucket_change, whose entries it owns */
    struct service_save *save;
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

/* A state of the same bucket. */
static int list_differences(struct restoring *r, struct service_lease_change *change,
                            struct dsdn_error *error)
{
    struct bucket *past = NULL;
    int rc = owned_data_visit(r->data, bucket_id(r->data->bucket), r->moment.root, &past, error);
    if (rc) return rc;
    rc = owned_data_compare(r->data, past, add_change, r, &change->lease.usage, error);
    bucket_release(past);
    change->files = (const struct bucket_change *)r->changes.bytes;
    change->file_cnt = (uint32_t)(r->changes.len / sizeof *change->files);
    return rc;
}

static int take_record(void *self, struct service_record record, struct dsdn_error *error)
{
    struct restoring *r = self;
    bool busy;
    int rc;
    while ((rc = service_save_take(r->save, record, &busy, error)) == DSDN_E_AGAIN)
        if ((rc = (busy ? client_space_turn : client_space_wait)(r->data->space, error))) return rc;
    return rc ? rc : client_space_turn(r->data->space, error);
}

/* With `each` NULL it only measures. */
static int read_source(struct owned_data *d, struct restoring *r, owned_record_fn *each,
                       struct dsdn_error *error)
{
    return r->folder ? owned_read_folder(r->folder, each, r, &r->usage, error)
                     : owned_read_seal(d, &r->moment.seal, each, r, &r->usage, error);
}

static uint64_t disk_bytes(const struct owned *s)
{
    return (uint64_t)service_disk_mb(s->version.disk_mb, s->version.memory_mb) << 20;
}

static uint64_t needed_bytes(struct service_usage usage)
{
    return usage.bytes + NAME_BYTES * usage.entries;
}

static int store_source(struct restoring *r, struct service_lease_change *change, struct dsdn_error *error)
{
    struct owned_data *d = r->data;
    if (!(r->save = service_save_new(d->bucket, change->lease.usage, disk_bytes(d->service), true)))
        return folder_no_memory(error);
    int rc = owned_data_provide(d, needed_bytes(r->usage), bucket_settings(d->bucket), error);
    if (!rc) rc = read_source(d, r, take_record, error);
    if (!rc) rc = take_record(r, (struct service_record){.type = DSDN_GUEST_RECORD_END}, error);
    if (!rc) service_save_result(r->save, change);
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

static int replace_files(struct owned_data *d, struct restoring *r, struct service_lease_change *change,
                         struct dsdn_error *error)
{
    r->data = d;
    int rc =
        dsdn_zero32(r->moment.root) ? store_source(r, change, error) : list_differences(r, change, error);
    change->lease.saved_ms = clock_time();
    randombytes_buf(&change->lease.save_id, sizeof change->lease.save_id);
    if (!rc && !r->is_lost) {
        service_snapshot_name(SERVICE_SNAPSHOT_RESTORE, change->lease.saved_ms, r->undo);
        CLIENT_SPACE_AWAIT(rc, d->space, error, bucket_snapshot_create(d->bucket, r->undo, NULL, error));
    }
    if (!rc) rc = write_lease(d, change, error);
    service_save_free(r->save);
    for (size_t at = 0; at < r->changes.len; at += sizeof(struct bucket_change))
        free((void *)((const struct bucket_change *)(r->changes.bytes + at))->entry);
    free(r->changes.bytes);
    return rc ? rc : owned_data_flush(d, error);
}

static int restore_in_place(struct owned *s, void *argument, struct dsdn_error *error)
{
    struct service_lease_change change = {.file_cnt = 0};
    struct service_lease_state state = {.asked = false};
    struct owned_data d;
    int rc = open_existing(&d, s, true, error);
    if (!rc) rc = take_bucket(&d, &change, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, d.space, error, service_lease_read(d.bucket, &state, error));
    if (!rc && state.published.term != change.lease.term)
        rc = dsdn_fail(error, DSDN_E_EXISTS, "a node has taken /data over meanwhile; run the command again");
    change.lease = state.published;
    return owned_data_close(&d, rc ? rc : replace_files(&d, argument, &change, error));
}

static int fill_empty_bucket(struct owned_data *d, void *self, struct dsdn_error *error)
{
    return replace_files(d, self, &(struct service_lease_change){.lease = {.term = 1, .released = true}},
                         error);
}

/* A holder of the key may have damaged the bucket's own copy of a snapshot, so --force prefers its seal. */
static int choose_source(struct states *all, struct restoring *r, const char *when, struct dsdn_error *error)
{
    const struct owned *s = all->data.service;
    int rc = when ? find_moment(all, when, &r->moment, error) : DSDN_OK;
    if (s->options.force && r->moment.seal.declared_ms) memset(r->moment.root, 0, sizeof r->moment.root);
    if (rc || !dsdn_zero32(r->moment.root)) return rc;
    if ((rc = owned_check_deployed(s, error)) || (rc = read_source(&all->data, r, NULL, error))) return rc;
    if (needed_bytes(r->usage) > disk_bytes(s))
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "those files take %" PRIu64 " MiB, and /data holds %" PRIu64
                         "; raise `disk` and deploy",
                         (needed_bytes(r->usage) >> 20) + 1, disk_bytes(s) >> 20);
    if (r->folder && !r->usage.entries && !s->options.force)
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s is empty; --force empties /data", r->folder);
    r->is_lost = all->lost.code != DSDN_OK;
    if (!r->is_lost || s->options.force) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "%.200s.  --force gives up that bucket, and whatever a running node still has of /data",
                     all->lost.message);
}

static int restore(struct owned *s, struct restoring *r, struct dsdn_error *error)
{
    int rc = r->is_lost ? owned_replace_bucket(s, fill_empty_bucket, r, error) : owned_fund_data(s, 1, error);
    if (!rc && !r->is_lost) rc = owned_while_stopped(s, restore_in_place, r, error);
    if (!rc) owned_lock_out(s);
    if (s->listed.place_cnt) return rc;
    int kept = owned_refund_data(s, false, rc ? NULL : error);
    return rc ? rc : kept;
}

int services_restore(struct dsdn *client, const struct deploy_options *options, const char *when,
                     const char *folder, char undo[SERVICES_MOMENT_CAP], struct dsdn_error *error)
{
    struct restoring r = {.folder = folder, .undo = undo};
    struct states all;
    struct owned s;
    *undo = 0;
    int rc = owned_open_current(&s, client, options, error);
    if (rc) return owned_close(&s, rc);
    rc = states_open(&all, &s, error);
    rc = states_close(&all, rc ? rc : choose_source(&all, &r, when, error));
    if (!rc && s.listed.place_cnt) rc = owned_check_layers(&s, error);
    if (!rc) rc = owned_read_secrets(&s, error);
    if (!rc) rc = owned_check_databases(&s, error);
    return owned_close(&s, rc ? rc : restore(&s, &r, error));
}
