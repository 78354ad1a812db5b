#include "services/host/light_host.h"

#include "net/restart.h"
#include "net/service.h"
#include "services/host/seen.h"
#include "sinks/rows/votes.h"

#include <stdlib.h>

enum { UNSERVED_MS = 1000, SERVED_MS = 10000, REMEMBER_BATCHES = 100, OUTDATED_MS = 25000, HOLD_MS = 50000 };

/* A lookup never returns without its proof, and the loop stands still meanwhile.  Only a new start leaves it
 * with nothing derived from a missing row; the daemon then answers 503 until it has peers.  Every daemon
 * survives a kill. */
static void start_anew(const struct host *h, const struct dsdn_error *why)
{
    const bool needs_log = why->code != DSDN_E_AGAIN;
    dsdn_line(&h->lines, DSDN_WARN, "log", "cannot fetch a row: %s; restarting%s", why->message,
              needs_log ? " with --full" : "");
    if (!needs_log || setenv("DSDN_FULL", "1", 1) == 0) restart_process();
    _Exit(dsdn_error_exit(DSDN_E_AGAIN));
}

static bool keeps_waiting(void *self, struct dsdn_error *why, uint64_t waited_ms)
{
    struct host *h = self;
    if (why->code != DSDN_E_AGAIN ||
        waited_ms >= (light_is_served(h->p2p->light) ? SERVED_MS : UNSERVED_MS)) {
        if (h->loop.stopped) _Exit(dsdn_error_exit(DSDN_E_INCOMPLETE));
        start_anew(h, why);
    }
    dsdn_trouble_on(&h->lines, &h->reading, "primary", why->message, NULL);
    if (h->watchdog_ms) dsdn_service_tell("WATCHDOG=1");
    return true;
}

/* A gateway that has always had a log keeps all its routes. */
static int keep_log(struct host *h, struct dsdn_error *error)
{
    int rc = host_open_log(h, NULL, error);
    if (!rc && !h->follower.options.start.whole_history && rows_offered(host_state(h)))
        dsdn_line(&h->lines, DSDN_INFO, "log",
                  "keeping the whole state; to read rows by proof instead, stop and remove %s/log",
                  h->options->data);
    return rc;
}

static int open_either(struct host *h, struct dsdn_error *error)
{
    const struct host_options *o = h->options;
    const struct follower_options follower = host_follower_options(h);
    struct coordinators *coordinators = &h->post.coordinators;
    if (o->full || o->da || o->feed || !h->p2p || o->trusted || o->history_from) return host_open_log(h, NULL, error);
    if (!light_suits(&follower, o->data)) return keep_log(h, error);
    int rc = coordinators_open(coordinators, o->coordinator, error);
    if (!rc)
        rc =
            light_open(&h->follower, &follower, &(struct light_options){o->data, keeps_waiting, NULL}, error);
    if (rc) return rc;
    coordinators->peers = h->p2p->routing;
    if (o->coordinator) coordinators_discover(coordinators, o->data, h->follower.genesis.hash);
    return light_declined(&h->follower) ? host_follow_light(h, error) : host_save_network(h, error);
}

int host_open_light(struct host *h, struct dsdn_error *error)
{
    struct dsdn_error damage = DSDN_ERROR_INIT;
    if (seen_check(h->options->data, &damage)) dsdn_line(&h->lines, DSDN_WARN, "log", "%s: %s", damage.file, damage.message);
    int rc = open_either(h, error);
    if (!rc) h->bound.seen = seen_load(h->options->data, h->follower.genesis.hash);
    return rc;
}

void host_raise_seen(struct host *h)
{
    if (!h->has_state || (!host_is_light(h) && !h->bound.seen.batch_cnt)) return;
    const struct dsdn_sys_row_head *head = dsdn_head(host_state(h));
    if (head->sequence == h->bound.seen.batch_cnt) return;
    seen_raise(h->options->data, h->follower.genesis.hash, head);
    h->bound.seen = (struct seen){head->time_ms, head->sequence};
}

static int switch_to_log(struct host *h, struct dsdn_error *error)
{
    struct follower light = h->follower;
    standby_close(light.light);
    h->follower = (struct follower){.da = NULL};
    post_close(&h->post);
    int rc = host_open_log(h, NULL, error);
    if (rc) {
        follower_close(&h->follower);
        h->follower = light; /* the service still reads the state as it closes */
    } else {
        dsdn_genesis_free(&light.genesis);
    }
    return rc;
}

int host_follow_light(struct host *h, struct dsdn_error *error)
{
    struct follower *f = &h->follower;
    const uint64_t before = dsdn_head(host_state(h))->sequence;
    if (light_declined(f) && !*light_declined(f)) return switch_to_log(h, error);
    int rc = follower_turn(f, 0, error);
    if (rc && rc != DSDN_E_AGAIN) return rc;
    if (follower_behind(f)) return DSDN_OK;
    const struct light_trust t = light_trust(f->light);
    if (!before)
        dsdn_line(&h->lines, DSDN_INFO, "log", "trusting %u of %u validators; --full verifies the log",
                  t.vote_cnt, t.signer_cnt);
    h->has_state = !follower_away(f); /* requests are refused, since they would have to wait for rows */
    h->phase = h->has_state && !light_check_writing(f, NULL) ? HOST_LIVE : HOST_STALLED;
    if (light_votes_missing(f)) h->phase = HOST_CATCHING_UP;
    return h->phase == HOST_LIVE && h->service->duties ? h->service->duties(h, error) : DSDN_OK;
}

bool host_is_light(const struct host *h)
{
    return h->follower.light || light_is_aside(&h->follower);
}

int host_light_standby(struct host *h, struct dsdn_error *error)
{
    const struct follower *f = &h->follower;
    const bool was_light = f->light, had_state = h->has_state;
    const enum host_phase phase = h->phase;
    if (h->post.coordinators.cnt) (void)coordinators_turn(&h->post.coordinators, 0, clock_ticks(), NULL);
    int rc = standby_turn(h->p2p->light, &h->lines, error);
    const bool switched = was_light != (f->light != NULL);
    h->has_state = had_state || switched; /* whatever checkpoint the other log has switched to */
    h->phase = phase;
    h->generation += switched;
    const uint64_t before = h->log.next, now = dsdn_head(host_state(h))->sequence;
    if (switched || !before || before / REMEMBER_BATCHES != now / REMEMBER_BATCHES) light_remember(f, h->options->data);
    return rc;
}

enum host_admission host_light_admission(const struct host *h, struct dsdn_request *r, bool is_for_one_file)
{
    const struct follower *f = &h->follower;
    if (!f->light) return HOST_ADMITS;
    if (!r->awaited) {
        r->awaited = light_known(f);
        r->held_ms = clock_ticks();
    }
    if (!light_lacks(f, r->awaited)) return HOST_ADMITS;
    r->outdated = is_for_one_file && h->has_state && light_unsigned_ms(f->light) >= OUTDATED_MS;
    return r->outdated ? HOST_ADMITS : clock_ticks() - r->held_ms < HOLD_MS ? HOST_HOLDS : HOST_REFUSES;
}

bool host_light_health(struct host *h)
{
    static const char advice[] =
        "check the network connection, the system clock and the validators, or start with --full";
    const struct follower *f = &h->follower;
    char text[LIGHT_TEXT_CAP];
    if (follower_behind(f))
        health_because(&h->health, "CATCHING_UP", NULL, "%s",
                       f->why.code ? f->why.message : "waiting for a signed root");
    else if (follower_away(f))
        health_because(&h->health, "NODE_SILENT", advice, "%s", f->why.message);
    else if (light_warning(f->light, text))
        health_because(&h->health, "NODE_BEHIND", advice, "%s", text);
    return !h->health.code;
}
