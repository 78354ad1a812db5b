/* service_data.c: restores /data in a guest, and takes its changes into the journal (service_changes.h). */
#include "products/compute/node/service_instance.h"

#include "roles/amount.h"
#include "roles/book/queries.h"
#include "products/compute/node/service_changes.h"
#include "products/compute/service/pace.h"

#include <sodium.h>
#include <sys/param.h>

enum { COPY_RETRY_MS = 1000, SPARE_PATCHES = 16 /* of a chain, for saves while it is being merged */ };

static uint32_t disk_mb(const struct version *v)
{
    return service_disk_mb(v->body->disk_mb, v->body->memory_mb);
}

/* The guest is silent while it reads or syncs the whole disk, which may do only 10 MiB a second. */
static uint64_t stall_ms(const struct instance *i)
{
    bool is_whole = i->save ? i->last_save : !i->sends_data;
    return CHANGES_STALL_MS + (is_whole ? UINT64_C(100) * disk_mb(i->version) : 0);
}

static void on_data(void *self, struct mux_stream *s)
{
    (void)s;
    hosting_wake(self);
}

static void open_stream(struct instance *i, enum dsdn_guest_stream kind)
{
    i->data.stream = mux_link_open(i->link, (uint8_t)kind, NULL, 0);
    if (i->data.stream) mux_watch(i->data.stream, on_data, i->service->node);
    i->active_ms = clock_ticks();
}

static uint64_t new_state(void)
{
    uint64_t id;
    randombytes_buf(&id, sizeof id);
    return id;
}

uint64_t hosted_data_max(const struct hosted *h)
{
    const struct version *v = h->instance ? h->instance->version : hosted_target(h);
    return (uint64_t)MAX(MAX(disk_mb(v), disk_mb(h->next)), v->body->memory_mb) << 20;
}

void instance_data_close(struct instance *i)
{
    service_restore_free(i->restore);
    patch_merge_free(i->patches);
    patch_writer_free(i->save);
    i->restore = NULL;
    i->patches = NULL;
    i->save = NULL;
    i->sends_data = i->acknowledged = i->awaits_bucket = false;
    record_stream_close(&i->data);
}

/* ---- restoring ---- */

int instance_restore_begin(struct instance *i, struct dsdn_error *error)
{
    if (!i->service->changes) return dsdn_fail(error, DSDN_E_IO, "the journal of /data is not open");
    if (!i->on_copy) hosted_cancel_save(i->service);
    i->sends_data = !i->reused;
    open_stream(i, DSDN_GUEST_STREAM_RESTORE);
    if (i->reused) {
        record_stream_add(&i->data, DSDN_GUEST_RECORD_RESUME, NULL, 0);
        record_stream_add(&i->data, DSDN_GUEST_RECORD_END, NULL, 0);
    }
    return DSDN_OK;
}

/* The bucket comes first, and then the patches that it lacks. */
static int open_sources(struct instance *i, struct dsdn_error *error)
{
    const struct hosted_space *data = &i->service->data;
    const struct service_journal *j = &i->service->changes->journal;
    int n = chain_find(&j->chain, data->lease.spooled.save_id);
    if (data->unread.code) return *error = data->unread, error->code;
    if (n < 0) return dsdn_fail(error, DSDN_E_AGAIN, "waiting for the log");
    i->base_id = data->lease.spooled.save_id;
    i->save_id = chain_head(&j->chain);
    int rc = patch_merge_new(j, (uint32_t)n, &i->patches, error);
    if (rc == DSDN_E_CHECKSUM) hosted_changes_drop(i->service, error);
    if (rc || chain_sum(&j->chain, (uint32_t)n).full) return rc;
    i->restore = service_restore_new(data->bucket, data->lease.spooled.usage);
    return i->restore ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for restoring /data");
}

static int next_record(struct instance *i, struct service_record *record, struct dsdn_error *error)
{
    if (!i->patches) return open_sources(i, error);
    if (!i->restore) {
        int rc = patch_merge_next(i->patches, record, error);
        if (rc == DSDN_E_CHECKSUM) hosted_changes_drop(i->service, error);
        return rc;
    }
    if (i->base_id != i->service->data.lease.spooled.save_id)
        return dsdn_fail(error, DSDN_E_IO, "the bucket has changed meanwhile");
    int rc = service_restore_next(i->restore, record, error);
    if (rc || record->type != DSDN_GUEST_RECORD_END) return rc;
    service_restore_free(i->restore);
    i->restore = NULL;
    record->type = 0;
    return DSDN_OK;
}

static int send_next_record(struct instance *i, struct dsdn_error *error)
{
    struct service_record record = {.type = 0};
    int rc = next_record(i, &record, error);
    i->unreadable = rc != DSDN_OK;
    if (rc || !record.type) return rc;
    i->sends_data = record.type != DSDN_GUEST_RECORD_END;
    if (!i->sends_data) record.bytes = (struct dsdn_view){(const uint8_t *)&i->save_id, sizeof i->save_id};
    record_stream_add(&i->data, record.type, record.bytes.bytes, record.bytes.len);
    return DSDN_OK;
}

/* The first patch is taken at once.  What the bucket lacks after a move or a restart is saved with it. */
static void start_schedule(struct hosted *h)
{
    uint64_t now_ms = clock_ticks(), saved_ms = hosted_has_unsaved_changes(h) ? 0 : now_ms;
    h->changes->times = (struct save_times){0, saved_ms, saved_ms};
}

static int restore_some(struct instance *i, struct dsdn_error *error)
{
    struct service_record reply;
    bool flushed = record_stream_flush(&i->data);
    int rc = record_stream_peek(&i->data, &reply, error);
    if (rc) return rc == DSDN_E_AGAIN && flushed && i->sends_data ? send_next_record(i, error) : rc;
    bool keeps = reply.type == DSDN_GUEST_RECORD_KEEPING;
    if ((reply.type != DSDN_GUEST_RECORD_END && !keeps) || i->sends_data)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the guest answered out of turn");
    if (i->version->body->keeps && !keeps)
        return dsdn_fail(error, DSDN_E_IO, "this node's virtual machine is too old to keep written files");
    if ((rc = instance_restored(i, reply.bytes, error))) return rc;
    instance_data_close(i);
    if (!i->on_copy) start_schedule(i->service);
    if (!i->on_copy && !i->service->disk.rescues) instance_gate_open(i);
    if (i->service->disk.rescues)
        i->phase = INSTANCE_STOPPED;
    else
        instance_run(i);
    return DSDN_OK;
}

/* ---- taking changes ---- */

static uint64_t pace_ms(struct hosted *h, uint32_t save_s)
{
    const struct dsdn_state *s = host_state(&h->node->host);
    const struct dsdn_row_contract *k = dsdn_contract_running(
        s, service_place_of(&h->next->description->header, h->node->key.public_key)->contract);
    struct remote_status status;
    remote_status(h->data.remote, &status);
    if (!k || !status.commit_fees) return 0;
    uint64_t saves = hosted_funds(h) / status.commit_fees;
    uint64_t left_ms = dsdn_capped_sub(dsdn_contract_ends(k), dsdn_clock_latest(s));
    h->data.most_saves = MAX(h->data.most_saves, saves);
    return service_pace_ms((struct service_funds){saves, h->data.most_saves, left_ms, save_s});
}

static bool is_forced(const struct instance *i)
{
    return i->phase != INSTANCE_RUNNING || !i->service->save_ms;
}

/* While the log lacks a save, another would only make the journal longer. */
static bool may_save(struct hosted *h, uint32_t save_s)
{
    const struct service_lease_state *lease = &h->data.lease;
    if (hosted_is_saving(h) || lease->spooled.save_id != lease->published.save_id) return false;
    if (dsdn_capped_sub(clock_time(), lease->spooled.saved_ms) >= pace_ms(h, save_s)) return true;
    h->changes->save_failed = true;
    dsdn_fail(&h->unsaved, DSDN_E_INCOMPLETE,
              "the space needs more tokens, so saves are postponed; run `dsdn service renew`");
    return false;
}

bool instance_postpone_save(struct instance *i)
{
    return !i->service->changes || i->service->changes->journal.appending;
}

void instance_ask_changes(struct instance *i, bool full)
{
    open_stream(i, DSDN_GUEST_STREAM_SAVE);
    const uint8_t how = i->is_for_output ? DSDN_GUEST_RECORD_WAITING : DSDN_GUEST_RECORD_START;
    record_stream_add(&i->data, full ? DSDN_GUEST_RECORD_FULL : how, NULL, 0);
    (void)record_stream_flush(&i->data);
}

/* A guest that knows no state from the pin on sends everything. */
static int begin_patch(struct instance *i, struct dsdn_error *error)
{
    struct hosted *h = i->service;
    struct service_journal *j = &h->changes->journal;
    uint64_t pin = hosted_changes_pin(h);
    bool full = chain_find(&j->chain, i->save_id) < MAX(0, chain_find(&j->chain, pin));
    const struct patch patch = {
        .from = full ? pin : i->save_id, .to = new_state(), .time_ms = clock_time(), .full = full};
    int rc = hosted_note_volatile(h, !i->has_disk, error);
    if (!rc) rc = patch_writer_new(j, &patch, hosted_data_max(h), &i->save, error);
    if (rc) return rc;
    i->question = h->changes->holding.hold.asked;
    instance_ask_changes(i, full);
    return DSDN_OK;
}

/* The intervals count from the end of a patch, or slow ones would keep the program frozen. */
static void end_attempt(struct instance *i)
{
    struct save_times *times = &i->service->changes->times;
    if (i->is_for_output) return;
    times->taken_ms = clock_ticks();
    if (i->is_due) times->tried_ms = times->taken_ms;
}

static void fail_save(struct instance *i, const struct dsdn_error *why)
{
    i->service->unsaved = *why;
    i->refused_save = i->last_save;
    i->copy_ms = clock_ticks() + COPY_RETRY_MS;
    end_attempt(i);
}

void instance_save_begin(struct instance *i)
{
    struct hosted *h = i->service;
    const struct save_facts facts = hosted_save_facts(h);
    struct dsdn_error error;
    i->is_for_output = false;
    i->last_save = i->phase == INSTANCE_STOPPED;
    i->is_forced = is_forced(i);
    i->is_due = i->is_forced || save_is_due(&h->changes->times, &facts);
    i->goes_to_bucket = i->is_forced || (i->is_due && may_save(h, facts.save_s));
    h->save_ms = facts.now_ms + HOSTED_RETRY_MS;
    if (begin_patch(i, &error)) fail_save(i, &error);
}

void instance_copy_begin(struct instance *i)
{
    struct dsdn_error error;
    /* A forced save goes on without the guest, unless something else waits for its result. */
    if (i->awaits_bucket && !i->last_save && !i->awaits_save) instance_data_close(i);
    if (i->save || i->on_trial || (i->phase != INSTANCE_RUNNING && i->phase != INSTANCE_STOPPING) ||
        instance_postpone_save(i) || clock_ticks() < i->copy_ms ||
        i->service->changes->journal.chain.cnt >= CHAIN_MAX - SPARE_PATCHES)
        return;
    i->is_for_output = true;
    i->is_forced = i->is_due = i->goes_to_bucket = i->last_save = false;
    if (begin_patch(i, &error)) fail_save(i, &error);
}

static int acknowledge(struct instance *i, struct dsdn_error *error)
{
    struct hosted *h = i->service;
    struct hosted_changes *c = h->changes;
    const struct patch *patch = patch_writer_patch(i->save);
    bool is_empty = !patch->paths && !patch->full && patch->from == chain_head(&c->journal.chain);
    uint8_t body[sizeof patch->to + 1] = {[sizeof patch->to] = i->goes_to_bucket};
    if (!hosted_holds(h)) return dsdn_fail(error, DSDN_E_IO, "this node is no longer active");
    int rc = is_empty ? DSDN_OK : patch_writer_finish(i->save, h->data.jobs, error);
    if (rc) return rc;
    c->known_state = i->base_id = is_empty ? patch->from : patch->to;
    c->known_ms = patch->time_ms;
    hosted_hold_taken(h, i->base_id, i->question);
    i->save_id = new_state(); /* until the guest has taken the acknowledgement */
    i->acknowledged = true;
    dsdn_store64(body, i->base_id);
    record_stream_add(&i->data, DSDN_GUEST_RECORD_END, body, sizeof body);
    (void)record_stream_flush(&i->data);
    return DSDN_OK;
}

static int end_patch(struct instance *i, struct dsdn_error *error)
{
    struct hosted *h = i->service;
    struct hosted_changes *c = h->changes;
    if (!mux_is_finished(i->data.stream)) return dsdn_fail(error, DSDN_E_AGAIN, "the guest does not answer");
    if (mux_code(i->data.stream) == MUX_OK) i->save_id = i->base_id;
    end_attempt(i);
    if (!hosted_has_unsaved_changes(h)) h->checked_ms = c->known_ms;
    if (!hosted_has_unsaved_changes(h) && i->goes_to_bucket) {
        c->times.saved_ms = c->times.tried_ms;
        c->save_failed = false;
    }
    if (!c->save_failed) h->unsaved.code = DSDN_OK;
    if (i->goes_to_bucket) hosted_save_changes(h);
    i->awaits_bucket = true;
    return DSDN_OK;
}

/* A periodic save goes on by itself, while further patches are taken. */
static int await_bucket(struct instance *i, struct dsdn_error *error)
{
    struct hosted *h = i->service;
    i->active_ms = clock_ticks();
    if (i->is_forced && hosted_is_saving(h)) return dsdn_fail(error, DSDN_E_AGAIN, "/data is being saved");
    if (i->is_forced && hosted_has_unsaved_changes(h))
        return dsdn_fail(error, DSDN_E_IO, "%s", h->unsaved.code ? h->unsaved.message : "the save was cancelled");
    int rc = i->last_save ? hosted_note_volatile(h, false, error) : DSDN_OK;
    if (rc) return rc;
    if (i->last_save) i->phase = INSTANCE_SAVED;
    instance_data_close(i);
    return DSDN_OK;
}

static int save_some(struct instance *i, struct dsdn_error *error)
{
    struct service_record record;
    if (i->awaits_bucket) return await_bucket(i, error);
    if (i->acknowledged) return end_patch(i, error);
    int rc = record_stream_peek(&i->data, &record, error);
    if (rc) return rc;
    rc = record.type == DSDN_GUEST_RECORD_END ? acknowledge(i, error) : patch_writer_add(i->save, record, error);
    if (!rc) record_stream_skip(&i->data);
    return rc;
}

/* What a new version has done in its trial goes into the bucket at once, because no other node would repeat it. */
static void schedule(struct instance *i)
{
    struct hosted *h = i->service;
    if (i->on_copy || i->save || i->phase != INSTANCE_RUNNING || !h->save_ms) return;
    const struct save_facts facts = hosted_save_facts(h);
    h->save_ms = i->on_trial ? 0 : save_next_take_ms(&h->changes->times, &facts);
}

/* ---- both ---- */

static void give_up(struct instance *i, const struct dsdn_error *why)
{
    if (i->save)
        fail_save(i, why);
    else
        dsdn_fail(&i->failure, DSDN_E_IO, "cannot restore /data: %s", why->message);
    instance_data_close(i);
    schedule(i);
}

void instance_data_step(struct instance *i)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    schedule(i);
    for (uint64_t begun_ms = clock_ticks(); i->save || i->phase == INSTANCE_RESTORING;) {
        int rc = i->save ? save_some(i, &error) : restore_some(i, &error);
        if (rc && (rc != DSDN_E_AGAIN || clock_ticks() - i->active_ms > stall_ms(i))) give_up(i, &error);
        if (rc) return;
        schedule(i);
        i->active_ms = clock_ticks();
        if (i->active_ms - begun_ms < INSTANCE_STEP_MS) continue;
        hosting_wake(i->service->node);
        return;
    }
}
