/* rekey.c: moves /data to the space of a new key, which the nodes that have left do not know.
 *
 * A bucket belongs to its key, so the content is copied through this machine: the snapshots and the last save
 * while the service runs, and the rest while it is stopped.  Each state costs only the parts that differ from
 * the one before.  One transaction then moves the payer to the new key (payer.c).  Until then the old key is
 * the present one, and a copy that was interrupted merely expires.
 *
 * Only the owner can do this.  Nodes cannot make the account pay for a key, and any spare key that one of
 * them held would be known to it after it had left. */
#include "products/compute/client/deploy/service/data.h"

#include "products/compute/client/deploy/service/keep.h"
#include "products/storage/client/folders/meter.h"
#include "client/light.h"
#include "products/storage/buckets/stream.h"
#include "products/storage/files/format/format.h"
#include "products/compute/service/snapshots.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>

enum { ENTRY_BYTES = 1024, EXTENT_BYTES = 256 }; /* at most, in the index and in a pack */

struct copying {
    struct owned_data to;
    struct bucket_id from, rescued;
    uint8_t old_owner[32];
    uint32_t old_number, new_number;
    struct bucket *source;
    uint64_t bytes;
    bool has_rescued;
    int (*fill)(struct owned_data *d, void *self, struct dsdn_error *error); /* in place of a copy */
    void *self;
};

/* ---- one file ---- */

struct file_copy {
    struct copying *all;
    const struct bucket_entry *entry, *present;
    struct bucket_extent *extents;
    struct bucket_download *download;
    struct dsdn_view unread;
};

/* The note of a part is its MD5. */
static bool has_part(const struct bucket_entry *present, const struct bucket_entry *entry, uint32_t i)
{
    return present && i < present->extent_cnt && entry->extents[i].note.len &&
           present->extents[i].size == entry->extents[i].size &&
           !bucket_key_compare(present->extents[i].note, entry->extents[i].note);
}

static int keep_extent(struct file_copy *f, uint32_t i, const struct bucket_extent *stored,
                       struct dsdn_error *error)
{
    struct bucket_span *spans = calloc((size_t)stored->span_cnt + 1, sizeof *spans);
    if (!spans) return folder_no_memory(error);
    if (stored->span_cnt) memcpy(spans, stored->spans, stored->span_cnt * sizeof *spans);
    f->extents[i] = *stored;
    f->extents[i].spans = spans;
    f->extents[i].part = f->entry->extents[i].part;
    f->extents[i].note = f->entry->extents[i].note;
    return DSDN_OK;
}

static int feed(struct file_copy *f, struct bucket_upload *upload, uint64_t *left, struct dsdn_error *error)
{
    struct client_space *space = f->all->to.space;
    int rc = DSDN_OK;
    if (!f->unread.len)
        CLIENT_SPACE_AWAIT(rc, space, error, bucket_download_read(f->download, &f->unread, error));
    if (rc) return rc;
    assert(f->unread.len);
    size_t len = (size_t)MIN(MIN(f->unread.len, *left), (uint64_t)BUCKET_FEED_MAX);
    bucket_upload_feed(upload, (struct dsdn_view){f->unread.bytes, len});
    f->unread = (struct dsdn_view){f->unread.bytes + len, f->unread.len - len};
    *left -= len;
    CLIENT_SPACE_AWAIT(rc, space, error, bucket_upload_drain(upload, error));
    return rc ? rc : client_space_turn(space, error);
}

/* One download covers all following parts that are missing, so that it can fetch ahead. */
static int copy_part(struct file_copy *f, uint32_t i, uint64_t offset, struct dsdn_error *error)
{
    const struct bucket_entry *entry = f->entry;
    struct owned_data *to = &f->all->to;
    struct bucket_upload *upload = NULL;
    struct bucket_entry stored = {.extents = NULL};
    uint64_t left = entry->extents[i].size, len = 0;
    for (uint32_t j = i; !f->download && j < entry->extent_cnt && !has_part(f->present, entry, j); j++)
        len += entry->extents[j].size;
    int rc = len ? bucket_download_new(f->all->source, entry, offset, len, &f->download, error) : DSDN_OK;
    if (!rc) CLIENT_SPACE_AWAIT(rc, to->space, error, bucket_upload_new(to->bucket, left, &upload, error));
    while (!rc && left) rc = feed(f, upload, &left, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, to->space, error, bucket_upload_finish(upload, &stored, error));
    if (!rc && stored.extents) rc = keep_extent(f, i, stored.extents, error);
    bucket_upload_free(upload);
    return rc;
}

static int write_entry(struct owned_data *to, const struct bucket_entry *entry, struct dsdn_error *error)
{
    const struct bucket_change change = {.entry = entry};
    int rc;
    CLIENT_SPACE_AWAIT(rc, to->space, error,
                       bucket_write(to->bucket, &change, 1, BUCKET_NO_RESCUE, NULL, error));
    return rc;
}

static int copy_file(void *self, struct bucket_entry **wanted, const struct bucket_entry *present,
                     struct dsdn_error *error)
{
    struct copying *c = self;
    if (!*wanted)
        return write_entry(&c->to, &(struct bucket_entry){.key = present->key, .kind = BUCKET_DELETED},
                           error);
    struct bucket_entry entry = **wanted;
    struct file_copy f = {c,    *wanted, present, calloc((size_t)entry.extent_cnt + 1, sizeof *f.extents),
                          NULL, {0}};
    if (!f.extents) return folder_no_memory(error);
    struct packs_hold hold = {.bucket = bucket_id(c->to.bucket), .extents = f.extents};
    int rc = DSDN_OK;
    packs_hold(bucket_packs(c->to.bucket), &hold);
    for (uint64_t offset = 0; !rc && hold.extent_cnt < entry.extent_cnt; hold.extent_cnt++) {
        uint32_t i = hold.extent_cnt;
        if (has_part(present, &entry, i)) {
            bucket_download_free(f.download);
            f.download = NULL;
            rc = keep_extent(&f, i, &present->extents[i], error);
        } else {
            rc = copy_part(&f, i, offset, error);
        }
        offset += entry.extents[i].size;
    }
    entry.extents = f.extents;
    if (!rc) rc = write_entry(&c->to, &entry, error);
    packs_unhold(&hold);
    bucket_download_free(f.download);
    for (uint32_t i = 0; i < entry.extent_cnt; i++) free((void *)f.extents[i].spans);
    free(f.extents);
    return rc;
}

/* ---- one state ---- */

static int measure_file(void *self, struct bucket_entry **wanted, const struct bucket_entry *present,
                        struct dsdn_error *error)
{
    struct copying *c = self;
    const struct bucket_entry *entry = *wanted;
    (void)error;
    c->bytes += ENTRY_BYTES;
    for (uint32_t i = 0; entry && i < entry->extent_cnt; i++)
        c->bytes += EXTENT_BYTES + (has_part(present, entry, i) ? 0 : entry->extents[i].size);
    return DSDN_OK;
}

/* A restore finds the code of a state by this. */
static int copy_running(struct copying *c, struct dsdn_error *error)
{
    uint8_t bytes[SERVICE_DESCRIPTION_MAX];
    size_t len;
    int rc;
    CLIENT_SPACE_AWAIT(rc, c->to.space, error,
                       service_lease_description(c->source, SERVICE_KEPT_RUNNING, bytes, &len, error));
    const struct dsdn_view description = {bytes, rc ? 0 : len};
    if (rc && rc != DSDN_E_NOT_FOUND && rc != DSDN_E_MALFORMED) return rc;
    CLIENT_SPACE_AWAIT(rc, c->to.space, error, service_lease_name_running(c->to.bucket, description, error));
    return rc;
}

static int copy_state(struct copying *c, const uint8_t *root, struct service_usage *usage,
                      struct dsdn_error *error)
{
    int rc = owned_data_visit(&c->to, &c->from, root, &c->source, error);
    if (rc) return rc;
    c->bytes = 0;
    rc = owned_data_compare(&c->to, c->source, measure_file, c, usage, error);
    if (!rc) rc = owned_data_provide(&c->to, c->bytes, bucket_settings(c->to.bucket), error);
    if (!rc) rc = owned_data_compare(&c->to, c->source, copy_file, c, usage, error);
    if (!rc) rc = copy_running(c, error);
    bucket_release(c->source);
    return rc;
}

/* ---- while the service runs ---- */

static int create_bucket(struct copying *c, const struct bucket_settings *old, struct dsdn_error *error)
{
    struct owned_data *to = &c->to;
    struct bucket_settings settings = {.enc = old->enc,
                                       .copies = old->copies,
                                       .keep_ms = old->keep_ms,
                                       .features.tier = old->features.tier,
                                       .reader_cnt = 1};
    memcpy(settings.name, old->name, sizeof settings.name);
    memcpy(settings.readers[0], to->service->client->key.public_key, 32);
    int rc = space_check_features(to->space->space, &settings, error);
    if (!rc) rc = owned_data_provide(to, c->bytes, &settings, error);
    if (!rc)
        CLIENT_SPACE_AWAIT(rc, to->space, error,
                           space_create(to->space->space, &settings, &to->bucket, NULL, error));
    if (!rc)
        CLIENT_SPACE_AWAIT(rc, to->space, error,
                           bucket_configure(to->bucket, BUCKET_ADD_READERS, &settings, NULL, error));
    return rc ? rc : owned_data_flush(to, error);
}

static int compare_snapshots(const void *a, const void *b)
{
    uint64_t first = service_snapshot_time(a), second = service_snapshot_time(b);
    return (first > second) - (first < second);
}

/* Adds what it takes to turn the state *last into another, which becomes *last.  NULL is the empty state. */
static int measure_state(struct copying *c, const struct bucket_id *id, const uint8_t *root,
                         struct bucket **last, struct dsdn_error *error)
{
    struct owned_data before = {c->to.service, c->to.space, *last ? *last : c->to.bucket};
    struct service_usage usage;
    struct bucket *next = NULL;
    int rc = owned_data_visit(&c->to, id, root, &next, error);
    if (rc) return rc;
    rc = owned_data_compare(&before, next, measure_file, c, &usage, error);
    if (*last) bucket_release(*last);
    *last = next;
    return rc;
}

/* The new bucket is still empty.  Only indexes are read. */
static int tell_bytes(struct copying *c, const struct bucket_history *history, struct dsdn_error *error)
{
    const struct dsdn *a = c->to.service->client;
    struct bucket *last = NULL, *rescued = NULL;
    char size[METER_SIZE_CAP];
    c->bytes = 0;
    int rc = c->has_rescued ? measure_state(c, &c->rescued, NULL, &rescued, error) : DSDN_OK;
    for (size_t i = 0; !rc && i < history->snapshot_cnt; i++)
        if (service_snapshot_time(&history->snapshots[i]))
            rc = measure_state(c, &c->from, history->snapshots[i].commit.root, &last, error);
    if (!rc && history->commit_cnt)
        rc = measure_state(c, &c->from, history->commits[history->commit_cnt - 1].root, &last, error);
    if (last) bucket_release(last);
    if (rescued) bucket_release(rescued);
    if (!rc)
        agent_info(
            a,
            TR(a,
               "that copies about %s through this machine, and then the unsaved changes while the service is stopped"),
            meter_size(c->bytes, size));
    return rc;
}

static int copy_history(struct copying *c, struct dsdn_error *error)
{
    struct bucket_history history = {.commits = NULL};
    struct owned_data *to = &c->to;
    struct service_usage usage;
    struct bucket *old = NULL;
    int rc = owned_data_visit(to, &c->from, NULL, &old, error);
    if (rc) return rc;
    rc = client_bucket_history(to->space, old, &history, error);
    struct bucket_settings settings = *bucket_settings(old);
    bucket_release(old);
    memcpy(settings.name, SERVICE_BUCKET, sizeof SERVICE_BUCKET);
    if (!rc) rc = create_bucket(c, &settings, error);
    if (history.snapshot_cnt)
        qsort(history.snapshots, history.snapshot_cnt, sizeof *history.snapshots, compare_snapshots);
    if (!rc) rc = tell_bytes(c, &history, error);
    for (size_t i = 0; !rc && i < history.snapshot_cnt; i++) {
        const struct bucket_snapshot *snapshot = &history.snapshots[i];
        if (!service_snapshot_time(snapshot) || (rc = copy_state(c, snapshot->commit.root, &usage, error)))
            continue;
        CLIENT_SPACE_AWAIT(rc, to->space, error,
                           bucket_snapshot_create(to->bucket, snapshot->name, NULL, error));
        if (!rc) rc = owned_data_flush(to, error);
    }
    if (!rc && history.commit_cnt)
        rc = copy_state(c, history.commits[history.commit_cnt - 1].root, &usage, error);
    bucket_history_free(&history);
    return rc ? rc : owned_data_flush(to, error);
}

/* It may have the only copy of what the node that has left wrote last. */
static int copy_rescued(struct copying *c, struct dsdn_error *error)
{
    struct copying rescue = {.to = {.service = c->to.service, .space = c->to.space}, .from = c->rescued};
    struct service_usage usage;
    struct bucket *old = NULL;
    int rc = owned_data_visit(&rescue.to, &rescue.from, NULL, &old, error);
    if (rc) return rc;
    struct bucket_settings settings = *bucket_settings(old);
    bucket_release(old);
    memcpy(settings.name, SERVICE_RESCUE_BUCKET, sizeof SERVICE_RESCUE_BUCKET);
    rc = create_bucket(&rescue, &settings, error);
    if (!rc) rc = copy_state(&rescue, NULL, &usage, error);
    if (!rc) rc = owned_data_flush(&rescue.to, error);
    if (rescue.to.bucket) bucket_release(rescue.to.bucket);
    return rc;
}

/* ---- while it is stopped ---- */

/* The term goes on, so that gateways do not prefer a node that has missed all this. */
static int copy_last_save(struct copying *c, struct dsdn_error *error)
{
    struct service_lease_change change = {.file_cnt = 0};
    struct service_lease *lease = &change.lease;
    struct service_usage usage = {0, 0};
    struct owned_data *to = &c->to;
    struct bucket *old = NULL;
    int rc = owned_data_visit(to, &c->from, NULL, &old, error);
    if (rc) return rc;
    rc = owned_data_await_release(to, old, lease, error);
    struct space_status head;
    space_status(to->space->space, old, &head);
    bucket_release(old);
    if (!rc && !lease->released)
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "node %s has not given up /data", OWNED_NODE(lease->holder));
    if (rc || (rc = copy_state(c, head.root, &usage, error))) return rc;
    if (usage.bytes != lease->usage.bytes || usage.entries != lease->usage.entries)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the bucket of /data does not have the files that its last save names");

    lease->version = (struct bucket_version){.origin = 0};
    lease->term++;
    lease->newest = lease->running = lease->failed = 0;
    randombytes_buf(&lease->save_id, sizeof lease->save_id);
    CLIENT_SPACE_AWAIT(rc, to->space, error, service_lease_write(to->bucket, &change, error));
    return rc ? rc : owned_data_flush(to, error);
}

static int with_new_key(struct copying *c, struct owned *s,
                        int (*copy)(struct copying *c, struct dsdn_error *error), struct dsdn_error *error)
{
    owned_use_key(s, c->new_number);
    int rc = owned_data_open(&c->to, s, true, error);
    rc = owned_data_close(&c->to, rc ? rc : copy(c, error));
    owned_use_key(s, c->old_number);
    return rc;
}

/* If the log is silent, nobody knows which key to start with. */
static int move_payer(struct owned *s, void *argument, struct dsdn_error *error)
{
    struct copying *c = argument;
    int rc = agent_begin_light(s->client, AGENT_WRITES, error);
    if (rc) return rc;
    owned_use_key(s, c->new_number);
    rc = owned_set_data_limit(s, owned_wanted_limit(s, s->listed.place_cnt), c->old_owner, error);
    s->stays_stopped = rc && !agent_decided(s->client);
    if (rc) owned_find_key(s);
    return agent_end_light(s->client, rc, error);
}

static int finish_copy(struct owned *s, void *argument, struct dsdn_error *error)
{
    int rc = with_new_key(argument, s, copy_last_save, error);
    return rc ? rc : owned_shielded(s, move_payer, argument, error);
}

/* ---- all of it ---- */

static int take_surplus(struct copying *c, struct owned *s, struct dsdn_error *error)
{
    owned_use_key(s, c->new_number);
    int rc = owned_refund_data(s, false, error);
    owned_use_key(s, c->old_number);
    return rc;
}

static int record_holders(struct owned *s, struct dsdn_error *error)
{
    struct service_listing *listing = &s->deployment.service;
    listing->key_number = s->key_number;
    listing->holder_cnt = 0;
    for (uint32_t i = 0; i < listing->place_cnt; i++) owned_add_holder(listing, listing->places[i].node);
    return owned_commit(s, error);
}

/* The key has changed, even if the service has not come up with it. */
static void record_after_failure(struct owned *s)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!s->stays_stopped) (void)record_holders(s, &why); /* owned_follow_holders makes up for a failure */
}

static int check_due(struct owned *s, bool *is_due, bool *has_rescued, struct dsdn_error *error)
{
    int rc = owned_load(s, error);
    if (rc || (rc = agent_begin_light(s->client, AGENT_READS, error))) return rc;
    *is_due = owned_former_holder(s) && owned_has_data(s) && s->key_cnt > s->key_number;
    *has_rescued = owned_has_bucket(s, SERVICE_RESCUE_BUCKET);
    return agent_end_light(s->client, DSDN_OK, error);
}

int owned_change_key(struct owned *s, struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    bool is_due = owned_former_holder(s), has_rescued = false;
    int rc = is_due ? check_due(s, &is_due, &has_rescued, error) : DSDN_OK;
    if (!rc && is_due && !s->options.force) rc = owned_check_stop(s, error); /* before the copy is paid for */
    if (rc || !is_due) return rc;
    struct copying c = {.old_number = s->key_number, .new_number = s->key_cnt, .has_rescued = has_rescued};
    bucket_id_of(&s->data_key, SERVICE_BUCKET, &c.from);
    bucket_id_of(&s->data_key, SERVICE_RESCUE_BUCKET, &c.rescued);
    memcpy(c.old_owner, s->data_key.public_key, 32);
    agent_info(a, TR(a, "node %s has left, so /data of %s is copied to a new key..."),
               OWNED_NODE(owned_former_holder(s)), s->name);
    rc = with_new_key(&c, s, copy_history, error);
    if (!rc && has_rescued) rc = with_new_key(&c, s, copy_rescued, error);
    if (!rc) rc = take_surplus(&c, s, error);
    if (!rc) rc = owned_load(s, error); /* the copy may have taken hours */
    if (!rc && s->key_number != c.old_number)
        rc = dsdn_fail(error, DSDN_E_EXISTS, "another machine has changed the key of %s meanwhile", s->name);
    if (!rc) rc = owned_read_secrets(s, error);
    if (!rc && (rc = owned_while_stopped(s, finish_copy, &c, error)) && s->key_number == c.new_number)
        record_after_failure(s);
    if (!rc) rc = record_holders(s, error);
    if (!rc) rc = owned_retire_keys(s, false, error);
    if (!rc)
        client_notice(
            &a->options, s->unattended ? DSDN_NOTICE_INFO : DSDN_NOTICE_WARNING,
            TR(a,
               "nodes that have left %s can no longer reach its /data or your tokens; they still know its secrets, which `dsdn secret set` changes"),
            s->name);
    return rc;
}

/* The caller's deployment has members that the record lacks. */
int owned_lock_out(struct owned *s, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn *a = s->client;
    struct deployment deployed = s->deployment;
    s->is_left_down = false;
    if (owned_change_key(s, &why))
        agent_warn(
            a,
            TR(a,
               "warning: nodes that have left %s still have the key of /data; `dsdn service renew %s` tries again: %s"),
            s->name, s->name, why.message);
    deployed.service = s->deployment.service;
    s->deployment = deployed;
    if (!s->is_left_down) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the change is made, but %s has not come up again after it was stopped for the new key",
                     s->name);
}

/* ---- without the old bucket ---- */

static int fill_new_bucket(struct copying *c, struct dsdn_error *error)
{
    const struct deployment *d = &c->to.service->deployment;
    const struct bucket_settings settings = {.name = SERVICE_BUCKET,
                                             .enc = DSDN_FILE_XCHACHA,
                                             .copies = d->spec.copies,
                                             .keep_ms = SERVICE_KEEP_MS,
                                             .features.tier = d->tier};
    int rc = create_bucket(c, &settings, error);
    return rc ? rc : c->fill(&c->to, c->self, error);
}

int owned_replace_bucket(struct owned *s,
                         int (*fill)(struct owned_data *d, void *self, struct dsdn_error *error), void *self,
                         struct dsdn_error *error)
{
    const bool has_keys = s->key_cnt > s->key_number;
    struct copying c = {.old_number = s->key_number, .new_number = s->key_cnt, .fill = fill, .self = self};
    memcpy(c.old_owner, s->data_key.public_key, 32);
    if (!has_keys)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "/data of %s is lost; run `dsdn service start %s --force` first, which gives it an empty one",
            s->name, s->name);
    int rc = with_new_key(&c, s, fill_new_bucket, error);
    if (!rc) rc = take_surplus(&c, s, error);
    if (!rc) rc = owned_load(s, error);
    if (!rc) rc = owned_shielded(s, move_payer, &c, error);
    if (!rc) rc = record_holders(s, error);
    if (!rc && s->listed.place_cnt) rc = owned_resume(s, error);
    return rc ? rc : owned_retire_keys(s, false, error);
}
