/* service_snapshots.c: the active node takes snapshots of /data, and deletes the oldest
 * (products/compute/service/snapshots.h).  A snapshot names a commit of the bucket, so nothing is copied.
 *
 * The log locks the daily and weekly ones, so that no holder of the key can destroy them.  A lock is paid in
 * advance from the tokens for saves, and is left out if it would take much of those. */
#include "products/compute/node/service_instance.h"

#include "products/storage/buckets/seal.h"
#include "products/compute/service/snapshots.h"

#include <stdio.h>

enum {
    LOOK_EVERY_MS = 600000,
    LOOK_SOON_MS = 30000,
    UNLOCKED_MS = 6 * 3600000,
    FUNDS_SHARE = 16, /* one lock takes at most this part */
};

void hosted_snapshots_close(struct hosted *h)
{
    struct hosted_snapshots *s = &h->data.snapshots;
    bucket_history_free(&s->history);
    snapshot_plan_free(s->plan);
    s->history = (struct bucket_history){.commits = NULL};
    s->plan = NULL;
}

/* ---- locks ---- */

static bool may_lock(const struct hosted *h)
{
    return h->places.renews && clock_ticks() >= h->data.snapshots.unlocked_ms;
}

static int check_price(struct hosted *h, uint64_t until_ms, struct dsdn_error *error)
{
    struct hosted_snapshots *s = &h->data.snapshots;
    struct seal_quote quote = {.price = 0};
    int rc = seal_quote_step(h->data.bucket, until_ms, &s->plan, &quote, error);
    if (rc == DSDN_E_AGAIN) return rc;
    snapshot_plan_free(s->plan);
    s->plan = NULL;
    if (!rc && quote.price > hosted_funds(h) / FUNDS_SHARE)
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "that would leave too little for saves; raise `save_limit`");
    (void)snprintf(s->lock_failure, sizeof s->lock_failure, "%.399s", rc ? error->message : "");
    if (!rc) return DSDN_OK;
    hosted_log(h, DSDN_WARN, "snapshots of /data are not locked for now: %s", error->message);
    s->unlocked_ms = clock_ticks() + UNLOCKED_MS;
    return rc;
}

static void begin_sealing(struct hosted *h)
{
    h->data.snapshots.seals = true;
    h->data.snapshots.serial = space_serial(h->data.space);
}

/* The node that took one may have failed before the log had its lock. */
static void find_unsealed(struct hosted *h)
{
    const struct bucket_history *history = &h->data.snapshots.history;
    for (size_t i = 0; i < history->snapshot_cnt; i++)
        if (history->snapshots[i].locked_ms > lock_now(h->data.bucket) &&
            !seal_holds_snapshot(h->data.bucket, &history->snapshots[i]))
            begin_sealing(h);
}

static void seal(struct hosted *h)
{
    struct hosted_snapshots *s = &h->data.snapshots;
    struct dsdn_error error;
    int rc = space_reached(h->data.space, h->data.bucket, s->serial, BUCKET_SEALED, &error);
    s->seals = rc == DSDN_E_AGAIN;
    if (!rc)
        hosted_log(h, DSDN_INFO, "the log has locked the snapshots of /data");
    else if (!s->seals)
        hosted_log(h, DSDN_WARN, "the snapshots of /data are not locked yet: %s", error.message);
}

/* ---- taking and deleting ---- */

static int take(struct hosted *h, enum service_snapshot_kind kind)
{
    char name[BUCKET_SNAPSHOT_NAME_MAX + 1];
    struct bucket *bucket = h->data.bucket;
    struct dsdn_error error;
    const uint64_t until_ms = lock_start(bucket) + service_snapshot_lock_ms(kind);
    int unlocked =
        service_snapshot_lock_ms(kind) && may_lock(h) ? check_price(h, until_ms, &error) : DSDN_E_USAGE;
    if (unlocked == DSDN_E_AGAIN || (unlocked && kind == SERVICE_SNAPSHOT_WEEKLY)) return unlocked;
    service_snapshot_name(kind, clock_time(), name);
    int rc = unlocked ? bucket_snapshot_create(bucket, name, NULL, &error)
                      : bucket_snapshot_create_locked(bucket, name, until_ms, NULL, &error);
    if (!rc && !unlocked) begin_sealing(h);
    if (!rc)
        hosted_log(h, DSDN_INFO, "took the snapshot %s of /data", name);
    else if (rc != DSDN_E_AGAIN && rc != DSDN_E_EXISTS)
        hosted_log(h, DSDN_WARN, "cannot take the snapshot %s of /data: %s", name, error.message);
    return rc;
}

/* After a stop or a restore there is no version to fall back to, but the bucket still names the last one. */
static bool has_used_data(struct hosted *h, const struct version *v)
{
    uint8_t bytes[SERVICE_DESCRIPTION_MAX];
    struct service_description *last = NULL;
    struct dsdn_error error;
    size_t len;
    if (h->good) return service_same_program(h->good->body, v->body);
    int rc = service_lease_description(h->data.bucket, SERVICE_KEPT_RUNNING, bytes, &len, &error);
    if (!rc) rc = hosted_open_description(h, (struct dsdn_view){bytes, len}, &last, &error);
    const bool is_same = !rc && last->has_body && service_same_program(&last->body, v->body);
    service_description_free(last);
    return is_same;
}

/* The previous version has been saved by now, and the new one is not before it has come up. */
static void take_before_new_version(struct hosted *h)
{
    struct hosted_space *d = &h->data;
    const struct version *v = h->instance ? h->instance->version : NULL;
    if (!v || v->generation <= d->lease.spooled.running || v->generation == d->snapshots.generation) return;
    const bool is_due = d->lease.spooled.usage.entries && !has_used_data(h, v);
    int rc = is_due ? take(h, SERVICE_SNAPSHOT_DEPLOY) : DSDN_E_NOT_FOUND;
    if (rc == DSDN_E_AGAIN) return;
    d->snapshots.generation = v->generation;
    d->snapshots.unpublished = rc ? 0 : space_serial(d->space);
}

/* The deployment waits for this, so that its owner's next command finds the way back. */
static void publish(struct hosted_space *d)
{
    struct dsdn_error error;
    if (space_reached(d->space, d->bucket, d->snapshots.unpublished, BUCKET_LOG, &error) != DSDN_E_AGAIN)
        d->snapshots.unpublished = 0;
}

static int delete_surplus(struct hosted *h)
{
    struct hosted_space *d = &h->data;
    struct dsdn_error error;
    const struct bucket_snapshot *surplus =
        service_snapshot_surplus(&d->snapshots.history, lock_now(d->bucket));
    if (!surplus) return DSDN_E_NOT_FOUND;
    int rc = bucket_snapshot_delete(d->bucket, surplus->name, NULL, &error);
    if (rc && rc != DSDN_E_AGAIN)
        hosted_log(h, DSDN_WARN, "cannot tidy the snapshots of /data: %s", error.message);
    return rc;
}

/* Makes one change.  Returns AGAIN if it should be called at the next step, and 0 if it has made one. */
static int look(struct hosted *h)
{
    struct hosted_space *d = &h->data;
    const struct bucket_history *history = &d->snapshots.history;
    struct dsdn_error error;
    int rc = d->snapshots.plan ? DSDN_OK : bucket_history_read(d->bucket, &d->snapshots.history, &error);
    if (rc && rc != DSDN_E_AGAIN)
        hosted_log(h, DSDN_WARN, "cannot read the snapshots of /data: %s", error.message);
    if (rc) return rc;
    if (!d->snapshots.plan) find_unsealed(h);
    if (d->lease.spooled.usage.entries && may_lock(h) &&
        service_snapshot_lock_is_due(history, lock_now(d->bucket)))
        rc = take(h, SERVICE_SNAPSHOT_WEEKLY);
    else if (service_snapshot_is_due(history, d->lease.spooled.saved_ms, clock_time()))
        rc = take(h, SERVICE_SNAPSHOT_DAILY);
    else
        rc = delete_surplus(h);
    if (rc == DSDN_E_AGAIN && !d->snapshots.plan) hosted_snapshots_close(h); /* it is read afresh */
    return rc;
}

void hosted_snapshots_step(struct hosted *h)
{
    struct hosted_space *d = &h->data;
    struct hosted_snapshots *s = &d->snapshots;
    uint64_t now_ms = clock_ticks();
    if (h->decision.action != FAILOVER_RUN || !d->bucket || d->unread.code) return;
    take_before_new_version(h);
    if (s->unpublished) publish(d);
    if (s->seals) seal(h);
    if (!s->due_ms) s->due_ms = now_ms + LOOK_EVERY_MS;
    if (now_ms < s->due_ms || d->late.code) return; /* the history shows only what is in the log */
    int rc = look(h);
    if (rc == DSDN_E_AGAIN) return;
    hosted_snapshots_close(h);
    s->due_ms = now_ms + (rc ? LOOK_EVERY_MS : LOOK_SOON_MS);
}
