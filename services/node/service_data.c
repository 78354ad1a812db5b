/* service_data.c: moves /data between a guest and the bucket. */
#include "services/node/service_instance.h"

#include "roles/amount.h"
#include "roles/book/queries.h"
#include "sinks/service/pace.h"

#include <sodium.h>
#include <sys/param.h>

enum { STALL_MS = 120000 /* without progress, after which a restore or save has failed */ };

static uint32_t disk_mb(const struct version *v)
{
    return service_disk_mb(v->body->disk_mb, v->body->memory_mb);
}

/* The guest is silent while it reads or syncs the whole disk, which may do only 10 MiB a second. */
static uint64_t stall_ms(const struct instance *i)
{
    bool is_whole = i->save ? i->last_save : !i->restore;
    return STALL_MS + (is_whole ? UINT64_C(100) * disk_mb(i->version) : 0);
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
    i->opened_ms = i->active_ms = clock_ticks();
}

void instance_data_close(struct instance *i)
{
    /* The interval counts from the end of a save, or slow ones would keep the program frozen. */
    if (i->save && i->service->save_ms) i->service->save_ms += clock_ticks() - i->opened_ms;
    service_restore_free(i->restore);
    service_save_free(i->save);
    i->restore = NULL;
    i->save = NULL;
    i->acknowledged = false;
    record_stream_close(&i->data);
}

/* ---- restoring ---- */

int instance_restore_begin(struct instance *i, struct dsdn_error *error)
{
    const struct hosted_space *data = &i->service->data;
    i->save_id = data->lease.spooled.save_id;
    open_stream(i, DSDN_GUEST_STREAM_RESTORE);
    if (i->reused) {
        record_stream_add(&i->data, DSDN_GUEST_RECORD_RESUME, NULL, 0);
        record_stream_add(&i->data, DSDN_GUEST_RECORD_END, NULL, 0);
        return DSDN_OK;
    }
    i->restore = service_restore_new(data->bucket, data->lease.spooled.usage);
    return i->restore ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for restoring /data");
}

static int send_next_record(struct instance *i, struct dsdn_error *error)
{
    struct service_record record = {.type = 0};
    int rc = i->save_id == i->service->data.lease.spooled.save_id
                 ? service_restore_next(i->restore, &record, error)
                 : dsdn_fail(error, DSDN_E_IO, "the bucket has changed meanwhile");
    i->unreadable = rc != DSDN_OK;
    if (rc) return rc;
    if (record.type == DSDN_GUEST_RECORD_END)
        record.bytes = (struct dsdn_view){(const uint8_t *)&i->save_id, sizeof i->save_id};
    record_stream_add(&i->data, record.type, record.bytes.bytes, record.bytes.len);
    if (record.type != DSDN_GUEST_RECORD_END) return DSDN_OK;
    service_restore_free(i->restore);
    i->restore = NULL;
    return DSDN_OK;
}

static int restore_some(struct instance *i, struct dsdn_error *error)
{
    struct service_record reply;
    bool flushed = record_stream_flush(&i->data);
    int rc = record_stream_peek(&i->data, &reply, error);
    if (rc) return rc == DSDN_E_AGAIN && flushed && i->restore ? send_next_record(i, error) : rc;
    if (reply.type != DSDN_GUEST_RECORD_END || i->restore)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the guest answered out of turn");
    if ((rc = instance_restored(i, reply.bytes, error))) return rc;
    instance_data_close(i);
    instance_run(i);
    return DSDN_OK;
}

/* ---- saving ---- */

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

bool instance_postpone_save(struct instance *i)
{
    struct hosted *h = i->service;
    uint32_t save_s = i->version->body->save_s;
    bool is_periodic = i->phase == INSTANCE_RUNNING && h->save_ms;
    if (!is_periodic || dsdn_capped_sub(clock_time(), h->data.lease.spooled.saved_ms) >= pace_ms(h, save_s))
        return false;
    h->save_ms = clock_ticks() + UINT64_C(1000) * save_s;
    dsdn_fail(&h->unsaved, DSDN_E_INCOMPLETE,
              "the space needs more tokens, so saves are postponed; run `dsdn service renew`");
    return true;
}

void instance_save_begin(struct instance *i)
{
    struct hosted *h = i->service;
    const struct service_lease *lease = &h->data.lease.spooled;
    bool full = lease->save_id != i->save_id; /* the log has dropped a save */
    uint64_t bytes_max = (uint64_t)MAX(disk_mb(i->version), i->version->body->memory_mb) << 20;
    i->last_save = i->phase == INSTANCE_STOPPED;
    h->save_ms = clock_ticks() + (i->last_save ? HOSTED_RETRY_MS : UINT64_C(1000) * i->version->body->save_s);
    if (!(i->save = service_save_new(h->data.bucket, lease->usage, bytes_max, full))) {
        dsdn_fail(&h->unsaved, DSDN_E_NO_MEMORY, "the node is out of memory");
        return;
    }
    i->base_id = lease->save_id;
    i->began_ms = clock_time();
    open_stream(i, DSDN_GUEST_STREAM_SAVE);
    record_stream_add(&i->data, full ? DSDN_GUEST_RECORD_FULL : DSDN_GUEST_RECORD_START, NULL, 0);
    (void)record_stream_flush(&i->data);
}

static int commit(struct instance *i, struct dsdn_error *error)
{
    struct hosted *h = i->service;
    struct service_lease_change change = hosted_lease_change(h);
    if (h->data.unread.code) return *error = h->data.unread, error->code;
    if (!hosted_holds(h) || change.lease.save_id != i->base_id)
        return dsdn_fail(error, DSDN_E_IO, "the bucket has changed meanwhile");
    service_save_result(i->save, &change);
    if (change.file_cnt) {
        change.lease.saved_ms = i->began_ms;
        randombytes_buf(&change.lease.save_id, sizeof change.lease.save_id);
        int rc = hosted_lease_write(h, &change, error);
        if (rc) return rc;
    }
    i->base_id = change.lease.save_id;
    i->acknowledged = true;
    uint8_t kept[] = {[sizeof i->base_id] = true};
    dsdn_store64(kept, i->base_id);
    record_stream_add(&i->data, DSDN_GUEST_RECORD_END, kept, sizeof kept);
    (void)record_stream_flush(&i->data);
    return DSDN_OK;
}

/* If the guest has not taken the acknowledgement, the next save is a full one. */
static int end_save(struct instance *i, struct dsdn_error *error)
{
    if (!mux_is_finished(i->data.stream)) return dsdn_fail(error, DSDN_E_AGAIN, "the guest does not answer");
    if (mux_code(i->data.stream) == MUX_OK) i->save_id = i->base_id;
    if (i->last_save) i->phase = INSTANCE_SAVED;
    i->service->checked_ms = i->began_ms;
    i->service->unsaved.code = DSDN_OK;
    instance_data_close(i);
    return DSDN_OK;
}

static int save_some(struct instance *i, struct dsdn_error *error)
{
    struct service_record record;
    bool busy = false;
    if (i->acknowledged) return end_save(i, error);
    int rc = record_stream_peek(&i->data, &record, error);
    if (!rc) rc = service_save_take(i->save, record, &busy, error);
    if (!rc && record.type == DSDN_GUEST_RECORD_END) rc = commit(i, error);
    if (!rc) record_stream_skip(&i->data);
    return busy ? DSDN_OK : rc;
}

/* ---- both ---- */

static void give_up(struct instance *i, const struct dsdn_error *why)
{
    if (i->save) {
        i->service->unsaved = *why;
        i->refused_save = i->last_save;
    } else {
        dsdn_fail(&i->failure, DSDN_E_IO, "cannot restore /data: %s", why->message);
    }
    instance_data_close(i);
}

void instance_data_step(struct instance *i)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    for (uint64_t begun_ms = clock_ticks(); i->save || i->phase == INSTANCE_RESTORING;) {
        int rc = i->save ? save_some(i, &error) : restore_some(i, &error);
        if (rc && (rc != DSDN_E_AGAIN || clock_ticks() - i->active_ms > stall_ms(i))) give_up(i, &error);
        if (rc) return;
        i->active_ms = clock_ticks();
        if (i->active_ms - begun_ms < INSTANCE_STEP_MS) continue;
        hosting_wake(i->service->node);
        return;
    }
}
