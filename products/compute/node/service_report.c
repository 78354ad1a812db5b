/* service_report.c: tells the owner and the operator how a service is doing. */
#include "products/compute/node/service_instance.h"

#include "products/compute/node/service_changes.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/param.h>
#include <time.h>

enum { LINE_CAP = 640, LATE_TIMEOUTS = 2, ALARM_EVERY_MS = 600000 };

void hosted_log(struct hosted *h, enum dsdn_level level, const char *format, ...)
{
    char text[LINE_CAP], stamp[32] = "", line[sizeof text + sizeof stamp + 16], id[65];
    time_t now = (time_t)(clock_time() / 1000);
    struct tm utc;
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (gmtime_r(&now, &utc)) (void)strftime(stamp, sizeof stamp, "%FT%TZ", &utc);
    (void)snprintf(line, sizeof line, "dsdn: %s %s%s", stamp, level <= DSDN_WARN ? "warning: " : "", text);
    service_output_add_line(&h->output, line);
    dsdn_hex_encode(h->id, 32, id);
    dsdn_line(&h->node->host.lines, level, "service", "%s (%.8s): %s", h->newest->header.name, id, text);
}

/* ---- saves ---- */

static bool is_published(const struct hosted *h)
{
    return h->data.lease.spooled.save_id == h->data.lease.published.save_id;
}

static bool is_late(const struct hosted *h)
{
    const struct hosted_space *d = &h->data;
    if (!d->late.code || service_lease_same(&d->lease.spooled, &d->lease.published)) return false;
    return d->late.code != DSDN_E_AGAIN ||
           clock_ticks() - d->published_ms > UINT64_C(1000) * LATE_TIMEOUTS * h->next->body->probe_s;
}

static const char *save_failure(const struct hosted *h)
{
    const struct hosted_space *d = &h->data;
    if (!hosted_holds(h)) return "";
    if (h->unsaved.code) return h->unsaved.message;
    if (d->unwritten.code && d->unwritten.code != DSDN_E_AGAIN) return d->unwritten.message;
    return is_late(h) ? d->late.message : "";
}

static uint64_t saved_ms(const struct hosted *h)
{
    return MAX(h->data.lease.published.saved_ms, is_published(h) ? h->checked_ms : 0);
}

static void watch_size(struct hosted *h, const struct instance *i)
{
    const struct service_body *body = i->version->body;
    uint64_t room_mb = i->has_disk ? service_disk_mb(body->disk_mb, body->memory_mb)
                                   : service_data_max(body->memory_mb) >> 20;
    uint64_t bytes = h->data.lease.spooled.usage.bytes;
    bool was_tight = h->is_tight;
    h->is_tight = service_data_is_tight(bytes, room_mb);
    if (h->is_tight && !was_tight)
        hosted_log(h, DSDN_WARN,
                   "/data has %" PRIu64 " of at most %" PRIu64 " MiB; delete files, or raise `%s`",
                   bytes >> 20, room_mb, i->has_disk ? "disk" : "memory");
}

/* NULL: no move can lose a write that was synced and confirmed. */
static const char *unsafe(const struct hosted *h)
{
    if (!service_place_of(&h->newest->header, h->peer.node)) return NULL;
    if (h->peer.is_old && hosted_holds(h))
        return "its standby runs release 0.5.0 or an earlier one, which takes over even if it is behind";
    if (!h->instance || h->instance->guest != HOLD_GUEST_BLIND) return NULL;
    return h->instance->has_disk ? "the virtual machine of its active node is too old to wait for the standby"
                                 : "its active node has no disk for /data, and so does not see syncs";
}

void hosted_watch_saves(struct hosted *h)
{
    const char *why = save_failure(h), *risk = unsafe(h);
    if (risk && risk != h->told_unsafe) hosted_log(h, DSDN_WARN, "a move of the service can lose synced writes, because %s", risk);
    if (risk) h->told_unsafe = risk;
    if (h->instance && h->instance->phase != INSTANCE_RESTORING) watch_size(h, h->instance);
    if (!*why) {
        if (h->instance && h->instance->save) return;
        if (h->alarm_ms && hosted_holds(h)) hosted_log(h, DSDN_INFO, "/data is being saved again");
        h->alarm_ms = 0;
    } else if (!h->alarm_ms || clock_ticks() - h->alarm_ms >= ALARM_EVERY_MS) {
        hosted_log(h, DSDN_WARN, "/data is not being saved: %s", why);
        h->alarm_ms = clock_ticks();
    }
}

/* ---- for the owner ---- */

struct service_probe hosted_probe(const struct hosted *h)
{
    return (struct service_probe){.role = h->decision.role,
                                  .term = h->data.lease.published.term,
                                  .generation = h->newest->header.generation,
                                  .faulty = h->decision.faulty};
}

#define OUTDATED                                                                                             \
    "this node lacks the newest writes, so it waits for the node that has them; `dsdn service take-over` gives them up"

void hosted_tell_outdated(struct hosted *h)
{
    hosted_log(h, DSDN_WARN, OUTDATED);
}

static const char *waiting_for(const struct hosted *h)
{
    const struct dsdn_error *const obstacles[] = {&h->unplaced, &h->broken, &hosted_target(h)->lacks,
                                                  &h->data.unread, &h->data.unwritten};
    const struct instance *i = h->instance;
    if (h->decision.role == SERVICE_ENDED) return h->newest->has_body ? h->unplaced.message : "";
    if (h->decision.awaits_owner) return OUTDATED;
    if (hosted_is_rescuing(h)) return "saving the /data that this node had before the service moved";
    if (h->node->host.phase == HOST_STALLED || !h->node->host.has_state)
        return "the node cannot read the newest state of the log";
    for (size_t n = 0; n < sizeof obstacles / sizeof(struct dsdn_error *); n++)
        if (obstacles[n]->code) return obstacles[n]->message;
    if (h->decision.action == FAILOVER_FENCE) return "waiting until the last active node has certainly stopped";
    if (h->decision.role == SERVICE_CLAIMING)
        return is_late(h) ? h->data.late.message : "waiting for the log";
    if (hosted_is_outdated(h)) return "catching up with the writes that the active node has confirmed";
    if (hosted_is_holding(h)) return "output waits until the standby has the synced writes, or the log says that it lacks them";
    if (h->rehearsal) return "trying the new version on a copy of /data, while the old one serves";
    if (!i || instance_admits(i)) return "";
    if (i->phase == INSTANCE_RESTORING) return "restoring /data";
    if (i->phase != INSTANCE_RUNNING) return "stopping the program and saving /data";
    if (instance_is_releasing(i)) return "running the release command";
    return i->listening_ms ? "waiting for the program to be healthy"
                           : "waiting for the program to listen on $PORT";
}

/* A move that can still be undone has lost nothing yet. */
static struct service_loss last_loss(const struct hosted *h)
{
    const struct service_lease lease = hosted_lease_change(h).lease;
    bool is_open = lease.loss.term == lease.term && h->decision.role == SERVICE_CLAIMING;
    if (!lease.loss.returned && !is_open && !lease.loss.is_whole) return lease.loss;
    return lease.earlier.is_whole ? (struct service_loss){.term = 0} : lease.earlier;
}

/* A generation counts as running only once a standby would find it in the bucket, and the owner the
 * snapshot that was taken before it. */
void hosted_status(const struct hosted *h, struct service_status *s)
{
    const struct service_lease *lease = &h->data.lease.published;
    const struct instance *i = h->instance;
    struct remote_status funds = {.balance = 0};
    const bool is_in_log = lease->newest >= h->running && !h->data.snapshots.unpublished;
    if (h->data.remote) remote_status(h->data.remote, &funds);
    *s = (struct service_status){
        .probe = hosted_probe(h),
        .running = is_in_log ? h->running : lease->running,
        .failed = h->failed,
        .started_ms = instance_admits(i) ? i->started_ms : 0,
        .crashes = h->crashes,
        .saved_ms = saved_ms(h),
        .data_bytes = lease->usage.bytes,
        .balance = funds.balance,
        .funded_ms = h->data.remote ? remote_dates(h->data.remote).funded_ms : UINT64_MAX,
        .saving = hosted_holds(h) && (!is_published(h) || hosted_is_saving(h) ||
                                     (i && !i->on_trial && (!h->save_ms || (i->save && i->goes_to_bucket)))),
        .copied_ms = h->changes ? h->changes->sender.copied_ms : 0,
        .loss = last_loss(h),
        .has_standby = h->decision.has_standby,
        .synced = lease->synced.place,
        .is_outdated = hosted_is_outdated(h),
        .awaits_owner = h->decision.awaits_owner,
        .changes_ms = h->changes ? hosted_known_time(h) : 0};
    const char *risk = unsafe(h);
    (void)snprintf(s->unsafe, sizeof s->unsafe, "%s", risk ? risk : "");
    (void)snprintf(s->waiting, sizeof s->waiting, "%s", waiting_for(h));
    (void)snprintf(s->failure, sizeof s->failure, "%s", h->failure);
    (void)snprintf(s->save_failure, sizeof s->save_failure, "%s", save_failure(h));
    memcpy(s->lock_failure, h->data.snapshots.lock_failure, sizeof s->lock_failure);
    if (i && !i->on_trial)
        (void)snprintf(s->unhealthy, sizeof s->unhealthy, "%.399s",
                       *i->checks.failure ? i->checks.failure : instance_worker_failure(i));
    if (hosted_holds(h) || h->decision.role == SERVICE_ENDED || lease->running ||
        !version_is_unusable(h->next))
        return;
    s->failed = h->next->generation; /* no node will claim the lease to say so */
    (void)snprintf(s->failure, sizeof s->failure, "%s", h->next->lacks.message);
}

/* ---- for the operator ---- */

void hosting_write_status(const struct node_service *p, struct dsdn_text *t)
{
    if (!p->hosting) return;
    dsdn_text_key(t, "services");
    dsdn_text_open(t, '[');
    for (const struct hosted *h = TAILQ_FIRST(&p->hosting->services); h; h = TAILQ_NEXT(h, link)) {
        if (h->rests) continue;
        dsdn_text_open(t, '{');
        dsdn_text_member_hex(t, "id", h->id, 32);
        dsdn_text_member_hex(t, "owner", h->newest->header.owner, 32);
        dsdn_text_member_string(t, "role", service_role_name(h->decision.role));
        dsdn_text_member_u64(t, "term", h->data.lease.published.term);
        dsdn_text_member_u64(t, "saved_ms", saved_ms(h));
        dsdn_text_member_u64(t, "copied_ms", h->changes ? h->changes->sender.copied_ms : 0);
        dsdn_text_member_string(t, "synced", synced_place_name(h->data.lease.published.synced.place));
        dsdn_text_member_string(t, "waiting", waiting_for(h));
        dsdn_text_member_string(t, "save_failure", save_failure(h));
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void put_gauge(struct dsdn_text *t, const char *name, const char *help, unsigned value)
{
    dsdn_text_format(t, "# TYPE %s gauge\n# HELP %s %s\n%s %u\n", name, name, help, name, value);
}

void hosting_write_metrics(const void *self, struct dsdn_text *t)
{
    const struct node_service *p = self;
    unsigned hosted = 0, serving = 0, unsaved = 0, broken = 0, outdated = 0;
    for (const struct hosted *h = p->hosting ? TAILQ_FIRST(&p->hosting->services) : NULL; h;
         h = TAILQ_NEXT(h, link)) {
        hosted += h->decision.role != SERVICE_ENDED;
        serving += h->decision.role == SERVICE_SERVING;
        unsaved += *save_failure(h) != 0;
        broken += h->broken.code || h->decision.faulty;
        outdated += h->decision.awaits_owner;
    }
    put_gauge(t, "dsdn_services_hosted", "services for which this node is active or the standby", hosted);
    put_gauge(t, "dsdn_services_serving", "services that take requests on this node", serving);
    put_gauge(t, "dsdn_services_unsaved", "services whose /data is not being saved", unsaved);
    put_gauge(t, "dsdn_services_broken", "services that this node has been unable to start", broken);
    put_gauge(t, "dsdn_services_outdated", "services that are down, and whose newest writes this node lacks", outdated);
}
