/* service.c: the coordinator's loop. */
#include "services/coordinator/service.h"

#include "net/service.h"
#include "services/coordinator/api.h"
#include "services/host/service.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct run {
    struct coordinator c;
    struct api api;
    struct intake in;
    struct loop loop;
    struct dsdn_lines lines;
    uint64_t watchdog_ms, watched_ms;
};

static void announce(const struct coordinator_options *o, const struct serve *serve)
{
    char line[512];
    const char *colon = o->listen ? strrchr(o->listen, ':') : NULL;
    bool brackets = colon && strchr(o->listen, ':') != colon && *o->listen != '['; /* an IPv6 address in a URL */
    if (colon)
        snprintf(line, sizeof line, "{\"listening\":\"http://%s%.*s%s:%u\",\"pid\":%d}", brackets ? "[" : "", (int)(colon - o->listen),
                 o->listen, brackets ? "]" : "", dsdn_server_port(serve->server), (int)getpid());
    else
        snprintf(line, sizeof line, "{\"listening\":null,\"pid\":%d}", (int)getpid());
    if (o->host.announce) o->host.announce(line);
}

static void tell_watchdog(struct run *run)
{
    uint64_t now = coordinator_ticks();
    if (!run->watchdog_ms || now - run->watched_ms < run->watchdog_ms) return;
    run->watched_ms = now;
    dsdn_service_tell("WATCHDOG=1");
}

static int loop(struct run *run, struct dsdn_error *error)
{
    struct coordinator *c = &run->c;
    int rc = DSDN_OK;
    bool more = false;
    while (!rc && !run->loop.stopped) {
        bool busy = intake_judge(&run->api.serve.queue) || more, behind = coordinator_behind(c);
        if (run->loop.ticked || behind) {
            run->loop.ticked = false;
            rc = coordinator_turn(c, behind && !busy ? LOOP_TICK_MS : 1, error);
            if (c->joining.restart) break;
            coordinator_check_health(&c->health, c);
            tell_watchdog(run);
            if (!rc) rc = api_turn(&run->api, error);
        }
        if (!rc) rc = committee_turn(c, error);
        if (!rc) rc = intake_read(&run->in, c, &more, error);
        if (!rc && c->options->once && run->in.fd < 0 && coordinator_done(c)) break;
        loop_turn(&run->loop, !(behind || busy || more));
    }
    return rc;
}

/* *again: the log was switched to a checkpoint, and all that depends on it has to be opened again. */
static int work(struct run *run, const struct coordinator_options *o, bool *again, struct dsdn_error *error)
{
    struct coordinator *c = &run->c;
    run->in = (struct intake){.fd = -1, .ended = true};
    memset(&run->loop, 0, sizeof run->loop);
    memset(&run->api, 0, sizeof run->api);
    dsdn_service_starting(DSDN_SERVICE_EXTEND_MS);
    int rc = loop_open(&run->loop, error);
    if (rc) return rc;
    rc = coordinator_open(c, o, &run->lines, error);
    if (!rc) rc = committee_listen(c, &run->loop, error);
    if (!rc && o->bundles) rc = intake_open(&run->in, o->bundles, error);
    if (!rc && o->listen) rc = serve_open(&run->api.serve, c, &run->loop.uv, &run->lines, error);
    if (!rc && o->api) rc = api_open(&run->api, c, error);
    if (!rc) {
        loop_catch(&run->loop);
        announce(o, &run->api.serve);
        dsdn_service_tell("READY=1");
        rc = loop(run, error);
    }
    *again = !rc && c->joining.restart && !run->loop.stopped;
    if (!rc && o->once && !*again) {
        if (run->loop.stopped)
            rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped; what was accepted is kept, the same command goes on");
        else
            coordinator_status(c, o->once);
    }
    if (!*again) dsdn_service_tell("STOPPING=1");
    serve_close(&run->api.serve);
    api_close(&run->api);
    run->lines.also = NULL;
    intake_close(&run->in);
    loop_watch_end(&run->loop);
    coordinator_close(c);
    loop_close(&run->loop);
    if (!rc && !*again) dsdn_line(&run->lines, DSDN_INFO, "coordinator", "stopped");
    return rc;
}

int coordinator_run(const struct coordinator_options *o, struct dsdn_error *error)
{
    struct run *run = calloc(1, sizeof *run);
    if (!run) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    run->watchdog_ms = dsdn_service_watchdog_ms();
    int rc = service_lines(&run->lines, o->host.log_format, o->host.quiet, o->host.verbose, error);
    for (bool again = true; !rc && again;) rc = work(run, o, &again, error);
    free(run);
    return rc;
}
