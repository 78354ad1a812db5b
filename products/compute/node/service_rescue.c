/* service_rescue.c: what becomes of a disk that has the last changes of a term that another node has ended.
 *
 * If that node has not started the program yet, it hands the service back, and the disk is used again.
 * Otherwise the two states of /data cannot be joined.  A guest without a program then reads the disk, and
 * the files go into a second bucket, from which the owner can take what is missing. */
#include "products/compute/node/service_changes.h"

#include "products/compute/node/service_instance.h"
#include "products/storage/buckets/takeover.h"

#include <inttypes.h>

enum {
    ANSWER_MS = 3000, /* for the other node to say whether it has started */
    RETURN_MS = 90000,
    RETRY_MS = 60000,
};

static void end_guest(struct hosted *h, struct rescue *r)
{
    service_save_free(r->save);
    instance_free(r->instance);
    r->save = NULL;
    r->instance = NULL;
    h->disk.rescues = false;
}

void hosted_rescue_close(struct hosted *h)
{
    if (!h->changes) return;
    struct rescue *r = &h->changes->rescue;
    end_guest(h, r);
    if (r->bucket) bucket_release(r->bucket);
    *r = (struct rescue){.since_ms = 0};
}

static bool may_return(const struct hosted *h, const struct rescue *r)
{
    const struct service_lease *lease = &h->data.lease.published;
    uint64_t now_ms = clock_ticks(), waited_ms = r->since_ms ? now_ms - r->since_ms : 0;
    if (r->bucket || lease->loss.term != lease->term || lease->term != hosted_disk_term(h) + 1 ||
        waited_ms >= RETURN_MS || h->decision.role == SERVICE_ENDED)
        return false;
    if (lease->released) return service_lease_returns(lease);
    if (!h->peer.answered_ms || now_ms - h->peer.answered_ms >= ANSWER_MS) return waited_ms < ANSWER_MS;
    return h->peer.answer.role == SERVICE_CLAIMING;
}

/* A disk that was saved when its guest ended has nothing to add, unless that save came too late. */
static bool is_worth_saving(const struct hosted *h)
{
    const struct service_lease *lease = &h->data.lease.published;
    uint64_t term = hosted_disk_term(h);
    bool was_deposed = lease->loss.term == term + 1 || lease->earlier.term == term + 1;
    return lease->term && hosted_disk_is_ahead(h) && (!h->disk.stamp.is_saved || was_deposed);
}

bool hosted_is_rescuing(const struct hosted *h)
{
    const struct service_lease *lease = &h->data.lease.published;
    if (!h->changes || h->instance || !is_worth_saving(h)) return false;
    const struct rescue *r = &h->changes->rescue;
    bool is_over = lease->term > hosted_disk_term(h) || lease->released;
    bool is_ours = !lease->released && dsdn_equal32(lease->holder, h->node->key.public_key);
    return r->instance || (is_over && !is_ours && !r->serial && !r->retry_ms && !may_return(h, r));
}

/* An earlier rescue, which another node may have written, stays in the bucket's history. */
static int open_bucket(struct hosted *h, struct rescue *r, struct dsdn_error *error)
{
    const struct bucket_settings *data = bucket_settings(h->data.bucket);
    struct bucket_settings settings = {.name = SERVICE_RESCUE_BUCKET,
                                       .enc = data->enc,
                                       .copies = data->copies,
                                       .keep_ms = BUCKET_KEEP_PUBLIC_MS,
                                       .reader_cnt = 1};
    memcpy(settings.readers[0], h->newest->header.owner, 32);
    int rc = r->bucket ? DSDN_OK : space_create(h->data.space, &settings, NULL, NULL, error);
    if (rc && rc != DSDN_E_EXISTS) return rc;
    rc = r->bucket ? DSDN_OK : space_find(h->data.space, settings.name, &r->bucket, error);
    if (!rc) rc = bucket_replace_writer(r->bucket, error);
    if (!rc && !bucket_settings(r->bucket)->reader_cnt)
        rc = bucket_configure(r->bucket, BUCKET_ADD_READERS, &settings, NULL, error);
    return rc;
}

static int start_guest(struct hosted *h, struct rescue *r, struct dsdn_error *error)
{
    struct version *v = hosted_target(h);
    int rc = v->lacks.code ? (*error = v->lacks, error->code) : open_bucket(h, r, error);
    if (rc) return rc;
    h->disk.rescues = true;
    return instance_new(h, v, false, &r->instance, error);
}

static int ask_for_files(struct hosted *h, struct rescue *r, struct dsdn_error *error)
{
    struct instance *i = r->instance;
    if (!i->reused) return dsdn_fail(error, DSDN_E_IO, "the disk is gone");
    if (!(r->save = service_save_new(r->bucket, (struct service_usage){0, 0}, hosted_data_max(h), true)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "the node is out of memory");
    instance_ask_changes(i, true);
    return DSDN_OK;
}

static int write_files(struct hosted *h, struct rescue *r, struct dsdn_error *error)
{
    struct service_lease_change change;
    service_save_result(r->save, &change);
    int rc = bucket_take_over(r->bucket, change.files, change.file_cnt, error);
    if (rc) return rc;
    r->serial = space_serial(h->data.space);
    end_guest(h, r);
    return DSDN_OK;
}

static int read_some(struct hosted *h, struct rescue *r, struct dsdn_error *error)
{
    struct instance *i = r->instance;
    struct service_record record;
    bool busy = false;
    if (!i) return start_guest(h, r, error);
    if (i->failure.code) return dsdn_fail(error, DSDN_E_IO, "%s", i->failure.message);
    if (i->phase == INSTANCE_RESTORING) {
        r->active_ms = clock_ticks(); /* the instance has its own limit */
        return dsdn_fail(error, DSDN_E_AGAIN, "the guest is starting");
    }
    if (!r->save) return ask_for_files(h, r, error);
    int rc = record_stream_peek(&i->data, &record, error);
    if (!rc) rc = service_save_take(r->save, record, &busy, error);
    if (!rc && record.type == DSDN_GUEST_RECORD_END) return write_files(h, r, error);
    if (!rc) record_stream_skip(&i->data);
    return busy ? DSDN_OK : rc;
}

/* AGAIN until the log has the files. */
static int advance(struct hosted *h, struct rescue *r, struct dsdn_error *error)
{
    if (!r->active_ms) r->active_ms = clock_ticks();
    if (r->instance) instance_step(r->instance);
    for (uint64_t begun_ms = clock_ticks(); !r->serial;) {
        int rc = read_some(h, r, error);
        if (rc == DSDN_E_AGAIN && clock_ticks() - r->active_ms > CHANGES_STALL_MS) return DSDN_E_IO;
        if (rc) return rc;
        r->active_ms = clock_ticks();
        if (r->active_ms - begun_ms < INSTANCE_STEP_MS) continue;
        hosting_wake(h->node);
        return DSDN_E_AGAIN;
    }
    int rc = bucket_hurry(r->bucket, error);
    return rc == DSDN_E_INCOMPLETE ? DSDN_E_AGAIN : rc;
}

bool hosted_rescue_step(struct hosted *h)
{
    struct dsdn_error error;
    if (!h->changes) return true;
    struct rescue *r = &h->changes->rescue;
    if (!r->since_ms) r->since_ms = clock_ticks();
    if (may_return(h, r) || clock_ticks() < r->retry_ms) return true;
    if (!is_worth_saving(h)) {
        hosted_rescue_close(h);
        return false;
    }
    int rc = advance(h, r, &error);
    if (rc == DSDN_E_AGAIN) return true;
    hosted_rescue_close(h);
    if (rc) {
        hosted_log(h, DSDN_WARN, "cannot save the /data that this node had before the move: %s",
                   error.message);
        r->retry_ms = clock_ticks() + RETRY_MS;
    } else {
        hosted_log(h, DSDN_WARN,
                   "the /data that this node had before the move (term %" PRIu64
                   ") is saved; `dsdn service status` has its address",
                   hosted_disk_term(h));
        hosted_disk_discard(h);
    }
    return true;
}
