/* service_snapshots.c: the active node takes snapshots of /data daily and before each new version, and
 * deletes the oldest (sinks/service/snapshots.h).  A snapshot names a commit of the bucket, so nothing is
 * copied. */
#include "services/node/service_instance.h"

#include "sinks/service/snapshots.h"

enum { LOOK_EVERY_MS = 600000, LOOK_SOON_MS = 30000 };

static int take(struct hosted *h, enum service_snapshot_kind kind)
{
    char name[BUCKET_SNAPSHOT_NAME_MAX + 1];
    struct dsdn_error error;
    service_snapshot_name(kind, clock_time(), name);
    int rc = bucket_snapshot_create(h->data.bucket, name, NULL, &error);
    if (!rc)
        hosted_log(h, DSDN_INFO, "took the snapshot %s of /data", name);
    else if (rc != DSDN_E_AGAIN && rc != DSDN_E_EXISTS)
        hosted_log(h, DSDN_WARN, "cannot take the snapshot %s of /data: %s", name, error.message);
    return rc;
}

/* The previous version has been saved by now, and the new one is not before it has come up. */
static void take_before_new_version(struct hosted *h)
{
    struct hosted_space *d = &h->data;
    const struct version *v = h->instance ? h->instance->version : NULL;
    if (!v || v->generation <= d->lease.spooled.running || v->generation == d->snapshot_generation) return;
    bool is_new = !h->good || !service_same_program(h->good->body, v->body);
    if (is_new && d->lease.spooled.usage.entries && take(h, SERVICE_SNAPSHOT_DEPLOY) == DSDN_E_AGAIN) return;
    d->snapshot_generation = v->generation;
}

/* Returns AGAIN if it should be called at the next step, and 0 if it has changed something. */
static int look(struct hosted *h)
{
    struct hosted_space *d = &h->data;
    struct dsdn_error error;
    int rc = bucket_history_read(d->bucket, &d->history, &error);
    if (rc == DSDN_E_AGAIN) return rc;
    const struct bucket_snapshot *surplus = rc ? NULL : service_snapshot_surplus(&d->history);
    if (surplus) rc = bucket_snapshot_delete(d->bucket, surplus->name, NULL, &error);
    if (rc && rc != DSDN_E_AGAIN)
        hosted_log(h, DSDN_WARN, "cannot tidy the snapshots of /data: %s", error.message);
    if (service_snapshot_is_due(&d->history, d->lease.spooled.saved_ms, clock_time()))
        rc = take(h, SERVICE_SNAPSHOT_DAILY);
    else if (!surplus)
        rc = DSDN_E_NOT_FOUND;
    bucket_history_free(&d->history);
    d->history = (struct bucket_history){.commits = NULL};
    return rc;
}

void hosted_snapshots_step(struct hosted *h)
{
    struct hosted_space *d = &h->data;
    uint64_t now_ms = clock_ticks();
    if (h->decision.action != FAILOVER_RUN || !d->bucket || d->unread.code) return;
    take_before_new_version(h);
    if (!d->snapshot_ms) d->snapshot_ms = now_ms + LOOK_EVERY_MS;
    if (now_ms < d->snapshot_ms || d->late.code) return; /* the history shows only what is in the log */
    int rc = look(h);
    if (rc != DSDN_E_AGAIN) d->snapshot_ms = now_ms + (rc ? LOOK_EVERY_MS : LOOK_SOON_MS);
}
