/* unrecorded.c: finds a version that has come up although its deployment was never recorded.
 *
 * The active node decides by itself whether a version stays, and may have migrated /data for it.  If the
 * owner's machine fails before its commit, the record still has the older code.  The node keeps the signed
 * description of the last version that came up in the bucket of /data, so the record is completed from that.
 */
#include "products/compute/client/deploy/service/data.h"

#include <stdio.h>
#include <sys/param.h>

enum { PATIENCE_MS = 20000 /* with the bucket, and with a version that is on trial */ };

static bool is_unrecorded(const struct owned *s, const struct service_description *d)
{
    const struct service_version *v = &s->version;
    if (!d || d->header.generation <= s->deployment.time_ms) return false;
    return !service_version_has_code(v, &d->body) || d->body.memory_mb != v->memory_mb ||
           d->body.disk_mb != v->disk_mb;
}

static int read_kept(struct owned_data *d, enum service_kept which, struct service_description **kept,
                     struct dsdn_error *error)
{
    int rc;
    CLIENT_SPACE_AWAIT(rc, d->space, error, owned_read_kept(d->service, d->bucket, which, kept, error));
    return rc;
}

static int await_verdict(struct owned_data *d, struct dsdn_error *error)
{
    struct service_lease_state state = {.asked = false};
    const struct service_lease *lease = &state.published;
    struct service_description *newest;
    int rc = read_kept(d, SERVICE_KEPT_NEWEST, &newest, error);
    uint64_t generation = !rc && is_unrecorded(d->service, newest) ? newest->header.generation : 0;
    service_description_free(newest);
    for (uint64_t end = clock_ticks() + PATIENCE_MS; !rc && generation && clock_ticks() < end;) {
        CLIENT_SPACE_AWAIT(rc, d->space, error, service_lease_read(d->bucket, &state, error));
        if (rc || lease->released || MAX(lease->running, lease->failed) >= generation) break;
        dsdn_fail(error, DSDN_E_AGAIN, "waiting for the version of an earlier command to come up or fail");
        client_space_progress(d->space);
        rc = client_space_wait(d->space, error);
    }
    return rc;
}

static int read_holder(struct owned_data *d, struct dsdn_error *error)
{
    struct service_lease_state state = {.asked = false};
    int rc;
    CLIENT_SPACE_AWAIT(rc, d->space, error, service_lease_read(d->bucket, &state, error));
    if (!rc) memcpy(d->service->lease_holder, state.published.holder, 32);
    return rc;
}

/* A bucket that cannot be read must not keep a command from stopping or repairing the service. */
static int read_running(struct owned *s, struct service_description **running, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const uint64_t timeout_ms = s->client->timeout_ms;
    struct owned_data d;
    s->client->timeout_ms = MIN(timeout_ms, PATIENCE_MS);
    int rc = owned_data_open(&d, s, false, &why);
    if (!rc && d.bucket) rc = await_verdict(&d, &why);
    if (!rc && d.bucket) rc = read_kept(&d, SERVICE_KEPT_RUNNING, running, &why);
    if (!rc && d.bucket) rc = read_holder(&d, &why);
    s->client->timeout_ms = timeout_ms;
    if (owned_data_close(&d, rc) == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc)
        agent_warn(s->client, TR(s->client, "warning: cannot check which version of %s ran last: %s"),
                   s->name, why.message);
    return DSDN_OK;
}

/* The limits of prices, and the chosen operators, stay as they were recorded. */
static void take_version(struct service_version *v, const struct service_body *b)
{
    service_version_take_code(v, b);
    v->memory_mb = b->memory_mb;
    v->processors = MAX(b->processors, 1);
    v->disk_mb = b->disk_mb;
    v->save_s = b->save_s;
    v->default_saves = b->default_saves;
    v->probe_s = b->probe_s;
}

static int record(struct owned *s, const struct service_description *running, struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    take_version(&s->version, &running->body);
    s->deployment.time_ms = running->header.generation;
    int rc = owned_commit(s, error);
    if (rc) return rc;
    agent_warn(
        a,
        TR(a,
           "warning: the deployment of %s at %s was cut off, but its version came up and has used /data, so it stays; `dsdn deploy --rollback %s` brings the previous code back"),
        s->name, OWNED_DATE(s, running->header.generation), s->name);
    return owned_load(s, error);
}

int owned_open_current(struct owned *s, struct dsdn *client, const struct deploy_options *options,
                       struct dsdn_error *error)
{
    int rc = owned_open(s, client, options, true, error);
    if (rc || !s->deployed || !s->version.manifest_len) return rc;
    rc = read_running(s, &s->running, error);
    return !rc && is_unrecorded(s, s->running) ? record(s, s->running, error) : rc;
}
