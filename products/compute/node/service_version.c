/* service_version.c: decides which version of a service runs, and replaces one with another.
 *
 * A new version first has a rehearsal, in a second guest on a copy of /data, while the old one serves.  Then
 * the old one is stopped and saved, and the new one has its trial on the real /data.  Until it passes that,
 * it gets no visitors and nothing that it writes is kept. */
#include "products/compute/node/service_instance.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    RETRIAL_MS = 30000, /* after a release command has failed, if there is no older version */
    REFETCH_MAX_MS = 600000,
    EMULATION_SLOWDOWN = 10,
};

struct version *version_new(struct service_description *d)
{
    struct version *v = calloc(1, sizeof *v);
    if (!v) {
        service_description_free(d);
        return NULL;
    }
    v->description = d;
    v->body = &d->body;
    v->generation = d->header.generation;
    version_unload(v);
    return v;
}

void version_unload(struct version *v)
{
    if (!v) return;
    layers_release(v->layers);
    v->layers = NULL;
    dsdn_fail(&v->lacks, DSDN_E_AGAIN, "fetching the layers");
}

void version_assign(struct version **slot, struct version *v)
{
    struct version *old = *slot;
    if (v) v->users++;
    *slot = v;
    if (!old || --old->users) return;
    layers_release(old->layers);
    service_description_free(old->description);
    free(old);
}

/* ---- layers ---- */

bool version_is_unusable(const struct version *v)
{
    bool overdue = v->failing_ms && v->lacks.code != DSDN_E_AGAIN &&
                   clock_ticks() - v->failing_ms > UINT64_C(1000) * v->body->start_s;
    return overdue || image_is_at_fault(v->lacks.code);
}

static enum layer_form form_of(const struct node_service *p)
{
    return images_fast_mode(p) == DSDN_RUN_SANDBOX ? LAYERS_EXTRACTED : LAYERS_FILES;
}

static int acquire(struct node_service *p, struct version *v, struct dsdn_error *error)
{
    struct dsdn_image_manifest manifest;
    v->form = form_of(p);
    int rc = hosting_check_body(p, v->body, &manifest, error);
    return rc ? rc : layers_acquire(p, v->description->header.owner, manifest.layers, manifest.layer_cnt, v->form, &v->layers, error);
}

static void fetch(struct node_service *p, struct version *v)
{
    uint64_t now_ms = clock_ticks();
    if (!v || !v->lacks.code || now_ms < v->retry_ms) return;
    int rc = v->layers ? DSDN_OK : acquire(p, v, &v->lacks);
    v->lacks.code = rc = rc ? rc : layers_status(v->layers, &v->lacks);
    if (!rc) v->failing_ms = 0;
    if (!rc || rc == DSDN_E_AGAIN) return;
    layers_release(v->layers);
    v->layers = NULL;
    if (!v->failing_ms) v->failing_ms = now_ms;
    uint64_t pause_ms = HOSTED_RETRY_MS + (now_ms - v->failing_ms) / 2;
    v->retry_ms = now_ms + (pause_ms < REFETCH_MAX_MS && !image_is_at_fault(rc) ? pause_ms : REFETCH_MAX_MS);
}

void hosted_fetch_versions(struct hosted *h)
{
    fetch(h->node, hosted_target(h));
    fetch(h->node, h->good);
}

/* ---- what the bucket knows ---- */

static int load_newest(struct hosted *h, struct dsdn_error *error)
{
    uint8_t bytes[SERVICE_DESCRIPTION_MAX];
    size_t len;
    int rc = service_lease_description(h->data.bucket, SERVICE_KEPT_NEWEST, bytes, &len, error);
    if (!rc) rc = hosted_adopt(h, (struct dsdn_view){bytes, len}, error);
    if (rc || h->newest->header.generation >= h->data.lease.spooled.newest) return rc;
    return dsdn_fail(error, DSDN_E_MALFORMED,
                     "the bucket names generation %" PRIu64 ", but does not have it; deploy again",
                     h->data.lease.spooled.newest);
}

static int load_good(struct hosted *h, struct dsdn_error *error)
{
    uint8_t bytes[SERVICE_DESCRIPTION_MAX];
    struct service_description *d = NULL;
    size_t len;
    version_assign(&h->good, h->running == h->next->generation ? h->next : NULL);
    if (h->good || !h->running) return DSDN_OK;
    int rc = service_lease_description(h->data.bucket, SERVICE_KEPT_RUNNING, bytes, &len, error);
    if (!rc) rc = hosted_open_description(h, (struct dsdn_view){bytes, len}, &d, error);
    if (!rc && d->has_body && d->header.generation == h->running)
        version_assign(&h->good, version_new(d));
    else
        service_description_free(d);
    return rc;
}

int hosted_follow_versions(struct hosted *h, struct dsdn_error *error)
{
    const struct service_lease *lease = &h->data.lease.spooled;
    int rc = lease->newest > h->newest->header.generation ? load_newest(h, error) : DSDN_OK;
    if (!hosted_holds(h)) {
        h->running = lease->running;
        h->failed = lease->failed;
        memcpy(h->failure, lease->failure, sizeof h->failure);
    }
    if (!rc && h->good_sought != h->running && !(rc = load_good(h, error))) h->good_sought = h->running;
    return rc;
}

/* ---- the trial of a new version ---- */

static bool has_fallback(const struct hosted *h, const struct version *v)
{
    return h->good && !service_same_program(h->good->body, v->body);
}

bool hosted_is_unproven(const struct hosted *h, const struct version *v)
{
    return !h->good || has_fallback(h, v);
}

struct version *hosted_target(const struct hosted *h)
{
    return h->failed == h->next->generation && has_fallback(h, h->next) ? h->good : h->next;
}

static void reject(struct hosted *h, const struct version *v, const char *why)
{
    if (v != h->next || h->failed == v->generation || !hosted_is_unproven(h, v)) return;
    h->failed = v->generation;
    (void)snprintf(h->failure, sizeof h->failure, "%s", why);
    hosted_log(h, DSDN_WARN, "generation %" PRIu64 " did not come up: %s%s", v->generation, why,
               h->good ? "; keeping the previous version" : "");
}

/* The trial's changes to /data are kept before the first visitor comes.  A node that finds the version in the
 * lease does not run its release command, so the bucket must have the effects of that first. */
static void approve(struct hosted *h, struct instance *i)
{
    struct version *v = i->version;
    struct dsdn_error error;
    bool has_released = i->on_trial && v->body->release.len;
    int rc = i->on_trial ? instance_keep_data(i, &error) : DSDN_OK;
    if (rc && rc != DSDN_E_AGAIN) i->failure = error;
    if (!rc && has_released) h->save_ms = 0;
    i->awaits_save = has_released || (i->awaits_save && (!h->save_ms || i->save || h->unsaved.code));
    if (rc || i->awaits_save || v->generation <= h->running) return;
    version_assign(&h->good, v);
    h->running = h->good_sought = v->generation;
    if (h->failed <= v->generation) {
        h->failed = 0;
        h->failure[0] = 0;
    }
    hosted_log(h, DSDN_INFO, "generation %" PRIu64 " is up", v->generation);
    hosting_wake(h->node);
}

/* Only time shows that a program without a port works.  An emulated one needs seconds even to fail. */
static uint64_t steady_ms(const struct hosted *h, const struct instance *i)
{
    bool is_slow = i->version->body->has_no_port && images_fast_mode(h->node) == DSDN_RUN_EMULATED;
    return (uint64_t)INSTANCE_STEADY_MS * (is_slow ? EMULATION_SLOWDOWN : 1);
}

/* A version that was steady in its rehearsal need not keep visitors waiting to show that again. */
static bool has_come_up(const struct hosted *h, const struct instance *i)
{
    bool was_steady = h->steady == i->version->generation && instance_is_checked(i);
    bool awaits_workers = i->on_trial && h->had_workers && *instance_worker_failure(i);
    return instance_is_healthy(i) && !i->checks.failures && !awaits_workers &&
           (was_steady || clock_ticks() - i->listening_ms >= steady_ms(h, i));
}

/* A project may list a worker that cannot run here, such as one that needs a queue on another host.  So only
 * a worker that fails where the old ones worked is held against a version. */
static bool has_failed(const struct instance *i, char why[SERVICE_TEXT_CAP])
{
    if (i->jobs.failure.code && (!i->jobs.has_started || i->service->had_workers))
        (void)snprintf(why, SERVICE_TEXT_CAP, "%.399s", i->jobs.failure.message);
    else if (i->has_exited && i->exit.ending == DSDN_GUEST_NO_MEMORY)
        (void)snprintf(why, SERVICE_TEXT_CAP, SERVICE_OUT_OF_MEMORY);
    else if (i->has_exited)
        (void)snprintf(why, SERVICE_TEXT_CAP, "the program ended with status %u", i->exit.status);
    else
        return instance_is_hung(i, why);
    return true;
}

void instance_restart(struct instance *i, const char *why)
{
    hosted_log(i->service, DSDN_WARN, "restarting the program, because %s", why);
    instance_stop(i);
}

/* Without an older version to return to, a rejected one stays, and may still come up. */
static void supervise(struct hosted *h, struct instance *i)
{
    char why[SERVICE_TEXT_CAP];
    if (!i->on_trial) h->had_workers = instance_has_working_workers(i);
    if (i->on_trial && has_failed(i, why)) reject(h, i->version, why);
    if (h->failed == i->version->generation && has_fallback(h, i->version)) return;
    if (has_come_up(h, i)) {
        approve(h, i);
    } else if (i->jobs.failure.code && !i->jobs.has_started) {
        instance_stop(i);
    } else if (!i->on_trial && instance_is_hung(i, why)) {
        i->checks.late_starts += !i->checks.has_passed;
        h->crashes++;
        instance_restart(i, why);
    }
}

/* ---- the rehearsal ---- */

void hosted_rehearsal_end(struct hosted *h)
{
    instance_free(h->rehearsal);
    h->rehearsal = NULL;
}

static void skip_rehearsal(struct hosted *h, const char *why)
{
    hosted_log(h, DSDN_INFO, "generation %" PRIu64 " is not tried on a copy: %s", h->next->generation, why);
    h->rehearsed = h->next->generation;
    hosted_rehearsal_end(h);
}

/* Its memory is not in its contract, so it stays free for workloads and other services to take. */
static void begin_rehearsal(struct hosted *h)
{
    struct dsdn_error error;
    for (const struct hosted *other = TAILQ_FIRST(&h->node->hosting->services); other;
         other = TAILQ_NEXT(other, link)) {
        if (!other->rehearsal) continue;
        skip_rehearsal(h, "the node is trying another service");
        return;
    }
    if (h->data.unread.code || instance_new(h, h->next, true, &h->rehearsal, &error)) {
        skip_rehearsal(h, h->data.unread.code ? h->data.unread.message : error.message);
        return;
    }
    images_release_memory(h->node, h->rehearsal_mb = h->rehearsal->host_mb);
    h->rehearsal->host_mb = 0;
    hosted_log(h, DSDN_INFO, "trying generation %" PRIu64 " on a copy of /data", h->next->generation);
}

static void step_rehearsal(struct hosted *h, struct instance *copy)
{
    char why[SERVICE_TEXT_CAP];
    bool has_room = images_reserve_memory(h->node, h->rehearsal_mb);
    if (has_room) images_release_memory(h->node, h->rehearsal_mb);
    instance_step(copy);
    if (!has_room) {
        skip_rehearsal(h, "the node needs the memory");
    } else if (copy->failure.code) {
        skip_rehearsal(h, copy->failure.message);
    } else if (copy->called_out && *copy->version->body->outbound) {
        skip_rehearsal(h, "it calls other hosts as it starts");
    } else if (has_failed(copy, why)) {
        reject(h, copy->version, why);
        hosted_rehearsal_end(h);
    } else if (has_come_up(h, copy)) {
        hosted_log(h, DSDN_INFO, "generation %" PRIu64 " works on the copy", copy->version->generation);
        h->rehearsed = h->steady = copy->version->generation;
        hosted_rehearsal_end(h);
    }
}

/* Returns whether the target may replace the instance.  A rehearsal only spares visitors, so there is none
 * while the service is down anyway. */
static bool rehearse(struct hosted *h, const struct instance *i, const struct version *target)
{
    bool is_due = instance_admits(i) && !i->checks.failures && !target->lacks.code &&
                  has_fallback(h, target) && h->rehearsed != target->generation &&
                  !service_same_program(i->version->body, target->body);
    if (h->rehearsal && (!is_due || h->rehearsal->version != target)) hosted_rehearsal_end(h);
    if (h->rehearsal)
        step_rehearsal(h, h->rehearsal);
    else if (is_due)
        begin_rehearsal(h);
    return !is_due;
}

/* ---- the instance ---- */

/* What a version does to /data before it has come up, such as half a migration, is dropped. */
static bool has_data_to_keep(const struct instance *i)
{
    return (i->phase != INSTANCE_RESTORING || i->only_saves) && !i->on_trial;
}

static void note_broken(struct hosted *h, const struct dsdn_error *why)
{
    if (!h->broken.code || strcmp(h->broken.message, why->message) != 0)
        hosted_log(h, DSDN_WARN, "cannot start: %s", why->message);
    h->broken = *why;
    h->launch_ms = clock_ticks() + HOSTED_RETRY_MS;
}

static void bury(struct hosted *h, const struct instance *i)
{
    if (!i->unreadable && (i->phase != INSTANCE_RESTORING || h->good))
        reject(h, i->version, i->failure.message);
    if (i->phase == INSTANCE_RESTORING) {
        note_broken(h, &i->failure);
    } else if (!i->on_trial) {
        hosted_log(h, DSDN_WARN, "%s%s", i->failure.message,
                   i->has_disk ? "" : "; changes to /data since the last save are lost");
        h->crashes++;
    }
    instance_end(h);
}

/* NULL: there is none any more. */
static struct instance *step_instance(struct hosted *h)
{
    struct instance *i = h->instance;
    if (!i) return NULL;
    instance_step(i);
    if (i->failure.code) return bury(h, i), NULL;
    if (i->phase != INSTANCE_RESTORING) h->broken.code = DSDN_OK;
    bool may_save =
        !i->save && (i->phase == INSTANCE_RUNNING || i->phase == INSTANCE_STOPPED) && has_data_to_keep(i);
    if (may_save && clock_ticks() >= h->save_ms && !instance_postpone_save(i)) instance_save_begin(i);
    return i;
}

static void retire(struct hosted *h, struct instance *i)
{
    if (i->phase == INSTANCE_RUNNING) instance_stop(i);
    if (i->phase == INSTANCE_STOPPING || (i->phase != INSTANCE_SAVED && has_data_to_keep(i))) return;
    instance_end(h);
    h->launch_ms = 0;
}

static void launch(struct hosted *h, struct version *v)
{
    if (v->layers && v->form != form_of(h->node)) version_unload(v);
    struct dsdn_error error = v->lacks.code ? v->lacks : h->data.unread;
    if (clock_ticks() < h->launch_ms || error.code == DSDN_E_AGAIN || h->decision.role == SERVICE_CUT_OFF)
        return;
    h->launch_ms = clock_ticks() + HOSTED_RETRY_MS;
    if (error.code || instance_start(h, v, &error))
        note_broken(h, &error);
    else if (!h->broken.code && h->instance->reused)
        hosted_log(h, DSDN_INFO, "starting generation %" PRIu64 " with the /data on this node's disk",
                   v->generation);
    else if (!h->broken.code)
        hosted_log(h, DSDN_INFO, "starting generation %" PRIu64 " with %" PRIu64 " bytes in /data",
                   v->generation, h->data.lease.spooled.usage.bytes);
}

bool hosted_awaits_disk(const struct hosted *h)
{
    return hosted_disk_is_ahead(h) && h->good && !version_is_unusable(h->good);
}

/* What a crash has left on the disk is saved before a trial could change it, and before the node leaves. */
static void launch_to_save(struct hosted *h)
{
    launch(h, h->good);
    if (h->instance) h->instance->only_saves = h->instance->reused;
}

void hosted_wind_down(struct hosted *h)
{
    struct instance *i = step_instance(h);
    if (i)
        retire(h, i);
    else if (hosted_awaits_disk(h) && !h->node->host.loop.stopped)
        launch_to_save(h);
}

static void change_settings(struct hosted *h, struct instance *i, struct version *v)
{
    if (strcmp(i->version->body->outbound, v->body->outbound) != 0)
        instance_isolate(i, "the service's settings have changed");
    if (v->body->save_s < i->version->body->save_s) h->save_ms = 0;
    version_assign(&i->version, v);
}

static void check_next(struct hosted *h, const struct instance *i)
{
    const struct version *v = h->next;
    struct dsdn_error why;
    if (version_is_unusable(v)) reject(h, v, v->lacks.message);
    if (!i || !i->refused_save || i->version == v) return;
    dsdn_fail(&why, DSDN_E_IO, "/data could not be saved first: %s", h->unsaved.message);
    reject(h, v, why.message);
}

/* A trial starts over with the data that it began with. */
static void resume(struct hosted *h, struct instance *i)
{
    if (i->on_trial) {
        instance_end(h);
        h->launch_ms = clock_ticks() + RETRIAL_MS;
    } else {
        instance_run(i);
    }
}

void hosted_run(struct hosted *h)
{
    struct instance *i = step_instance(h);
    check_next(h, i);
    if (i && i->phase == INSTANCE_RUNNING) supervise(h, i);
    struct version *target = hosted_target(h);
    bool replaces = rehearse(h, i, target) && i && i->version != target && !target->lacks.code;
    if (!i && hosted_awaits_disk(h) && has_fallback(h, target))
        launch_to_save(h);
    else if (!i)
        launch(h, target);
    else if (replaces && service_same_program(i->version->body, target->body))
        change_settings(h, i, target);
    else if (replaces)
        retire(h, i);
    else if (i->phase >= INSTANCE_STOPPED && !i->save)
        resume(h, i);
}
