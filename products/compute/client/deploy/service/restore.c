/* restore.c: brings an earlier state of /data or a folder back, with code that suits it.
 *
 * The data is replaced in one transaction, with the lease and the entries that differ.  The lease gets a new
 * term and a new save ID, so the nodes discard their copies of /data.  For a state of the same bucket, no
 * content moves.  A folder, or a snapshot that only its seal still has, is stored as a node's save would be.
 *
 * Each state names the description that last came up on it.  That code is recorded first, and the transaction
 * then names it too.  If the command is killed between the two, the next one finds the code of the present
 * data again (unrecorded.c).  A pair that does not come up is undone by a second restore. */
#include "products/compute/client/deploy/service/states.h"

#include "products/compute/client/deploy/layout.h"
#include "products/compute/service/hold.h"
#include "products/compute/service/snapshots.h"

#include <assert.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

#define KEPT_FOLDER ".dsdn/files/"

enum { NAME_BYTES = 4096 /* that each name counts on a disk */ };

/* A version, with the time by which rollbacks order it. */
struct code {
    struct service_version version;
    uint64_t time_ms;
};

struct restoring {
    const char *folder; /* NULL: the moment counts */
    struct moment moment;
    struct service_usage usage;        /* of the folder or the seal */
    bool is_lost;                      /* the present bucket cannot be read */
    struct service_description *wrote; /* that last came up on this data; NULL: not known */
    const struct code *code;           /* NULL: the deployed code stays */

    bool is_replaced;
    char undo[SERVICES_MOMENT_CAP];

    struct owned_data *data;
    struct dsdn_buffer changes; /* of struct bucket_change, whose entries it owns */
    struct service_save *save;
};

/* ---- replacing the data ---- */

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
    if (r->code && r->wrote) change->kept[SERVICE_KEPT_RUNNING] = r->wrote->sealed;
    change->lease.saved_ms = clock_time();
    change->lease.synced = hold_after_release(change->lease.synced, true);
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

static int replace_data(struct owned *s, struct restoring *r, struct dsdn_error *error)
{
    struct service_lease_change change = {.file_cnt = 0};
    struct service_lease_state state = {.asked = false};
    struct owned_data d;
    int rc = owned_data_open_existing(&d, s, true, error);
    if (!rc) rc = take_bucket(&d, &change, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, d.space, error, service_lease_read(d.bucket, &state, error));
    if (!rc && state.published.term != change.lease.term)
        rc = dsdn_fail(error, DSDN_E_EXISTS, "a node has taken /data over meanwhile; run the command again");
    change.lease = state.published;
    return owned_data_close(&d, rc ? rc : replace_files(&d, r, &change, error));
}

static int fill_empty_bucket(struct owned_data *d, void *self, struct dsdn_error *error)
{
    return replace_files(d, self, &(struct service_lease_change){.lease = {.term = 1, .released = true}},
                         error);
}

/* ---- replacing the pair ---- */

static struct code deployed_code(const struct owned *s)
{
    return (struct code){s->version, s->deployment.time_ms};
}

static int record_code(struct owned *s, void *argument, struct dsdn_error *error)
{
    const struct code *code = argument;
    int rc = owned_load(s, error);
    if (rc) return rc;
    s->version = code->version;
    s->deployment.time_ms = code->time_ms;
    rc = owned_commit(s, error);
    return rc ? rc : owned_load(s, error);
}

/* The service must not start with the other half of a pair, so it stays stopped if that cannot be ensured. */
static int replace_pair(struct owned *s, void *argument, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct restoring *r = argument;
    struct code before = deployed_code(s);
    const uint32_t key_number = s->key_number;
    int rc = r->code ? owned_shielded(s, record_code, (void *)r->code, error) : DSDN_OK;
    if (!rc)
        rc = r->is_lost ? owned_replace_bucket(s, fill_empty_bucket, r, error) : replace_data(s, r, error);
    r->is_replaced = !rc || s->key_number != key_number;
    if (!r->is_replaced && r->code)
        s->stays_stopped |= owned_shielded(s, record_code, &before, &why) != DSDN_OK;
    return rc;
}

/* ---- choosing the pair ---- */

/* A holder of the key may have damaged the bucket's own copy of a snapshot, so --force prefers its seal. */
static int choose_source(struct states *all, struct restoring *r, const char *when, struct dsdn_error *error)
{
    const struct owned *s = all->data.service;
    int rc = when ? states_find(all, when, &r->moment, error) : DSDN_OK;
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

static int take_earlier_code(struct owned *s, struct restoring *r, const char *when, struct code *code,
                             struct dsdn_error *error)
{
    const struct service_version present = s->version;
    if (!r->wrote)
        return dsdn_fail(
            error, DSDN_E_NOT_FOUND,
            "%.70s does not name the code that wrote it; run `dsdn service stop %s`, restore it, and "
            "choose the code with `dsdn deploy --rollback %s --at TIME`",
            when, s->name, s->name);
    service_version_take_code(&s->version, &r->wrote->body);
    *code = (struct code){s->version, r->wrote->header.generation};
    r->code = code;
    int rc = owned_check_layers(s, error);
    s->version = present;
    if (rc != DSDN_E_INCOMPLETE) return rc;
    return dsdn_fail(
        error, rc,
        "the code that wrote %.70s is no longer stored; run `dsdn service stop %s`, restore it without "
        "--with-code, and deploy that code from its source",
        when, s->name);
}

/* A release command is known to migrate data, and runs as soon as the service starts.  A program may do the
 * same by itself, which nothing shows beforehand. */
static int accept_other_code(const struct owned *s, const struct restoring *r, const char *when,
                             struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    const bool migrates = *s->version.release || (r->wrote && r->wrote->body.release.len);
    if (migrates && when && s->listed.place_cnt)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "the deployed code and its `release` command may not suit that state, so nothing was changed; "
            "`dsdn service restore %s --at %.70s --with-code` also brings back the code that wrote it, and "
            "--data-only keeps the deployed code",
            s->name, when);
    if (r->wrote)
        agent_warn(
            a,
            TR(a,
               "warning: other code wrote that state, and the deployed code may migrate it again; `dsdn service restore %s --at %s --with-code` brings back both"),
            s->name, when);
    else if (migrates)
        agent_warn(a, TR(a, "warning: the `release` command of %s will run on the restored files"), s->name);
    return DSDN_OK;
}

static int choose_code(struct owned *s, struct restoring *r, const struct services_restoration *wish,
                       struct code *code, struct dsdn_error *error)
{
    if (!s->deployed) return wish->with_code ? owned_check_deployed(s, error) : DSDN_OK;
    const bool is_same = r->wrote && service_version_has_code(&s->version, &r->wrote->body);
    if (wish->with_code && !is_same) return take_earlier_code(s, r, wish->when, code, error);
    int rc = s->listed.place_cnt ? owned_check_layers(s, error) : DSDN_OK;
    return rc || is_same || wish->data_only ? rc : accept_other_code(s, r, wish->when, error);
}

static int warn_of_kept_files(struct owned_data *d, const char *folder, struct dsdn_error *error)
{
    const struct dsdn *a = d->service->client;
    struct bucket_entry *entry = NULL;
    int rc;
    if (layout_has(folder, KEPT_FOLDER)) return DSDN_OK;
    CLIENT_SPACE_AWAIT(rc, d->space, error, bucket_get(d->bucket, bucket_key_of(KEPT_FOLDER), &entry, error));
    free(entry);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    agent_warn(
        a,
        TR(a,
           "warning: %s has no %s, so the files that the program has written outside /data are removed too"),
        folder, KEPT_FOLDER);
    return DSDN_OK;
}

/* A description that a node has damaged must not keep the data from being restored. */
static int find_source(struct owned *s, struct restoring *r, const char *when, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct states all;
    int rc = states_open(&all, s, error);
    if (!rc) rc = choose_source(&all, r, when, error);
    if (!rc && r->folder && !r->is_lost) rc = warn_of_kept_files(&all.data, r->folder, error);
    int unread = !rc && when ? states_read_running(&all, &r->moment, &r->wrote, &why) : DSDN_OK;
    if (unread == DSDN_E_INTERRUPTED) rc = client_fail(error, &why);
    if (unread && !rc)
        agent_warn(s->client, TR(s->client, "warning: cannot check which version of %s ran last: %s"),
                   s->name, why.message);
    return states_close(&all, rc);
}

/* ---- all of it ---- */

/* `error` says why the service has not come up, and gets what has become of it. */
static int undo(struct owned *s, const struct restoring *failed, const struct code *before,
                struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct restoring r = {.code = failed->code ? before : NULL};
    assert(failed->is_replaced && *failed->undo);
    agent_warn(s->client, TR(s->client, "warning: %s: %s"), s->name, error->message);
    agent_info(s->client, "%s", TR(s->client, "undoing the change..."));
    int rc = find_source(s, &r, failed->undo, &why);
    s->options.force = true; /* what the failed start has written is of no use */
    if (!rc) rc = owned_while_stopped(s, replace_pair, &r, &why);
    service_description_free(r.wrote);
    if (!r.is_replaced)
        return dsdn_fail(
            error, rc,
            "the restored service did not come up; undo that with `dsdn service restore %s --at %s --with-code`, "
            "since this command could not: %.200s",
            s->name, failed->undo, why.message);
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "the restored service did not come up, so the restore was undone, %s.  To restore without a start, run "
        "`dsdn service stop %s` first",
        rc ? "but it does not answer that way either" : "and it serves as before", s->name);
}

static int restore_in_place(struct owned *s, struct restoring *r, struct dsdn_error *error)
{
    const struct code before = deployed_code(s);
    int rc = owned_fund_data(s, error);
    if (!rc) rc = owned_while_stopped(s, replace_pair, r, error);
    if (!rc || !r->is_replaced) return rc;
    if (rc == DSDN_E_INCOMPLETE) return undo(s, r, &before, error);
    agent_warn(
        s->client,
        TR(s->client,
           "warning: /data has been replaced; `dsdn service restore %s --at %s --with-code` undoes that"),
        s->name, r->undo);
    return rc;
}

static int restore(struct owned *s, struct restoring *r, struct dsdn_error *error)
{
    int rc = owned_read_secrets(s, error);
    if (rc) return rc;
    rc = r->is_lost ? replace_pair(s, r, error) : restore_in_place(s, r, error);
    if (!rc) rc = owned_lock_out(s, error);
    if (s->listed.place_cnt) return rc;
    int kept = owned_refund_data(s, false, rc ? NULL : error);
    return rc ? rc : kept;
}

int services_restore(struct dsdn *client, const struct deploy_options *options,
                     struct services_restoration *wish, struct dsdn_error *error)
{
    struct restoring r = {.folder = wish->folder};
    struct code earlier;
    struct owned s;
    assert(!wish->when != !wish->folder && (wish->when || !wish->with_code));
    int rc = owned_open_current(&s, client, options, error);
    if (!rc) rc = find_source(&s, &r, wish->when, error);
    if (!rc) rc = choose_code(&s, &r, wish, &earlier, error);
    if (!rc) rc = owned_check_places(&s, r.folder ? OWNED_NEW_CONTENT : OWNED_NOTHING_NEW, error);
    if (!rc) rc = restore(&s, &r, error);
    memcpy(wish->undo, r.undo, sizeof r.undo);
    wish->code_ms = r.code ? r.code->time_ms : 0;
    service_description_free(r.wrote);
    return owned_close(&s, rc);
}
