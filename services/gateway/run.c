/* run.c: dsdn-ingress: opens everything, and goes round. */
#include "services/gateway/program.h"

#include "services/host/service.h"
#include "net/service.h"

#include <stdio.h>
#include <stdlib.h>

enum { DENIED_MS = 1000 };

/* ---- the log ---- */

static void on_follow(void *self, const struct dsdn_follow_event *e)
{
    const struct program *p = self;
    char text[1024];
    if (e->kind == DSDN_FOLLOW_APPLIED) {
        dsdn_line(&p->lines, DSDN_DEBUG, "log", "applied %llu: %u events", (unsigned long long)e->sequence,
                  e->events);
    } else if (e->kind == DSDN_FOLLOW_ROLLED_BACK) {
        dsdn_line(&p->lines, DSDN_WARN, "log", "rolled back from batch %llu to %llu",
                  (unsigned long long)e->from, (unsigned long long)e->sequence);
    } else if (e->kind == DSDN_FOLLOW_EVIDENCE || e->kind == DSDN_FOLLOW_ALARM ||
               e->kind == DSDN_FOLLOW_HALTED) {
        dsdn_error_format(&e->error, text, sizeof text);
        dsdn_line(&p->lines, DSDN_ERROR_LINE, "log", "%s: %s", dsdn_follow_event_name(e->kind), text);
    }
}

static int follow(struct program *p, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char text[1024];
    if (full_rests(&p->full)) return DSDN_OK;
    int rc = follower_turn(&p->follower, follower_behind(&p->follower) ? LOOP_TICK_MS : 1, &why);
    if (rc == DSDN_E_AGAIN) {
        dsdn_error_format(&why, text, sizeof text);
        dsdn_trouble_on(&p->lines, &p->reading, "primary", text, NULL);
        rc = DSDN_OK;
    } else if (!rc) {
        dsdn_trouble_off(&p->lines, &p->reading, "primary");
    }
    rc = full_bear(&p->full, &p->lines, p->options->data, rc, &why);
    p->caught_up = p->caught_up || !follower_behind(&p->follower);
    if (rc && error) *error = why;
    return rc;
}

static int read_denied(struct program *p, struct dsdn_error *error)
{
    bool news = false;
    int rc = p->options->denied ? denied_read(&p->denied, p->options->denied, &news, error) : DSDN_OK;
    if (news) dsdn_gateway_deny(p->gateway, p->denied.list, p->denied.cnt);
    return rc;
}

/* ---- going round ---- */

static void look_at_health(struct program *p, uint64_t now)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(p->follower.follow, &log);
    struct health_view v = {.lines = &p->lines,
                            .component = "gateway",
                            .reader = p->follower.reader,
                            .reading = &p->reading,
                            .poll_ms = (uint32_t)p->options->poll_ms,
                            .read = log.complete == DSDN_HEIGHT_NONE ? 0 : log.complete,
                            .caught_up = p->caught_up,
                            .now_ms = now,
                            .time_ms = clock_time()};
    health_begin(&p->health, &v);
    if (p->full.on)
        health_because(&p->health, "DISK", p->full.advice, "%s", p->full.trouble.message);
    else
        (void)health_reads(&p->health, &v);
    health_end(&p->health, &v);
}

static void tidy(struct program *p, uint64_t now)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (p->watchdog_ms && now - p->watched_ms >= p->watchdog_ms) {
        p->watched_ms = now;
        dsdn_service_tell("WATCHDOG=1");
    }
    if (now - p->denied_ms < DENIED_MS) return;
    p->denied_ms = now;
    if (read_denied(p, &why)) /* the old list stays */
        dsdn_trouble_on(&p->lines, &p->denying, "denied", why.message, NULL);
    else
        dsdn_trouble_off(&p->lines, &p->denying, "denied");
}

static int go_round(struct program *p, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && !p->loop.stopped) {
        bool behind = !p->full.on && follower_behind(&p->follower);
        if (p->loop.ticked || behind) {
            uint64_t now = clock_ticks();
            p->loop.ticked = false;
            rc = follow(p, error);
            look_at_health(p, now);
            dsdn_gateway_step(p->gateway, now);
            claims_step(p);
            tidy(p, now);
        }
        fetch_step(p);
        uv_run(&p->loop.uv, behind ? UV_RUN_NOWAIT : UV_RUN_ONCE);
    }
    return rc;
}

/* ---- opening ---- */

static void on_switching(void *self, const char *notice)
{
    const struct program *p = self;
    dsdn_line(&p->lines, DSDN_INFO, "log", "%s", notice);
}

static int open_log(struct program *p, struct dsdn_error *error)
{
    const struct options *o = p->options;
    if (!o->da || !o->genesis)
        return dsdn_fail(error, DSDN_E_USAGE, "%s is missing: %s", o->da ? "--genesis" : "--da",
                         o->da ? "the network's genesis file" : "a node of the primary DA layer");
    struct follower_options follower = {.dir = o->data,
                                        .genesis = o->genesis,
                                        .url = o->da,
                                        .token_file = o->token_file,
                                        .pin_height = o->pin_height,
                                        .trusted = o->trusted,
                                        .coordinators = &p->coordinators,
                                        .switching = on_switching,
                                        .poll_ms = (uint32_t)o->poll_ms,
                                        .fallback = o->fallback,
                                        .event = on_follow,
                                        .self = p};
    memcpy(follower.pin_hash, o->pin_hash, 32);
    return follower_open(&p->follower, &follower, error);
}

static int run(struct program *p, struct dsdn_error *error)
{
    p->watchdog_ms = dsdn_service_watchdog_ms();
    dsdn_service_starting(DSDN_SERVICE_EXTEND_MS);
    int rc = loop_open(&p->loop, error);
    if (rc) return rc;
    loop_catch(&p->loop);
    rc = open_log(p, error);
    if (!rc) rc = fetch_open(p, error);
    if (!rc) rc = read_denied(p, error);
    if (!rc) rc = answer_open(p, error);
    if (!rc) {
        service_listens(p->options->listen, p->server);
        rc = go_round(p, error);
    }
    dsdn_service_tell("STOPPING=1");
    if (p->server) dsdn_server_free(p->server);
    fetch_close(p);
    if (p->follower.follow) follower_close(&p->follower);
    free(p->denied.list);
    loop_close(&p->loop);
    if (!rc) dsdn_line(&p->lines, DSDN_INFO, "gateway", "stopped");
    return rc;
}

int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct program p;
    const struct options *o = options;
    (void)arguments;
    p.options = o;
    p.reading.passing_ms = 3000;
    p.full.advice = "make room: until then nothing new is seen";
    int rc = service_lines(&p.lines, o->log_format, o->quiet, o->verbose, error);
    return rc ? rc : run(&p, error);
}
