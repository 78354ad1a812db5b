/* run.c: dsdn-mirror: opens everything; then this thread answers, and another one works. */
#include "services/mirror/program.h"

#include "services/host/service.h"
#include "net/service.h"

#include <unistd.h>

enum { STOP_MS = 3000 };

static void *work(void *self)
{
    struct program *p = self;
    p->rc = work_run(p, &p->error);
    p->ended = true;
    uv_async_send(&p->loop.wake);
    return NULL;
}

static void go_round(struct program *p)
{
    while (!p->loop.stopped && !p->ended) {
        uint64_t now = clock_ticks();
        if (p->watchdog_ms && now - p->watched_ms >= p->watchdog_ms) {
            p->watched_ms = now;
            dsdn_service_tell("WATCHDOG=1");
        }
        uv_run(&p->loop.uv, UV_RUN_ONCE);
    }
}

/* Resolving a name and connecting cannot be interrupted.  The process does not wait for them: tables and log
 * survive an end at any instant. */
static void join_worker(struct program *p)
{
    for (uint64_t begun = clock_ticks(); !p->ended; usleep(10000)) {
        if (clock_ticks() - begun < STOP_MS) continue;
        dsdn_line(&p->lines, DSDN_INFO, "mirror", "stopped without finishing the current step");
        _exit(0);
    }
    pthread_join(p->worker, NULL);
}

static int run(struct program *p, struct dsdn_error *error)
{
    p->watchdog_ms = dsdn_service_watchdog_ms();
    dsdn_service_starting(DSDN_SERVICE_EXTEND_MS);
    p->error = (struct dsdn_error)DSDN_ERROR_INIT;
    pthread_mutex_init(&p->sharing, NULL);
    int rc = loop_open(&p->loop, error);
    if (rc) return rc;
    loop_catch(&p->loop);
    rc = work_open(p, error);
    if (!rc) rc = answer_open(p, error);
    if (!rc && pthread_create(&p->worker, NULL, work, p) != 0)
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no thread can be had");
    if (!rc) {
        service_listens(p->options->listen, p->server);
        go_round(p);
        p->stopped = true;
        dsdn_service_tell("STOPPING=1");
        join_worker(p);
        rc = p->rc;
        if (rc && error) *error = p->error;
    }
    if (p->server) dsdn_server_free(p->server);
    work_close(p);
    loop_close(&p->loop);
    pthread_mutex_destroy(&p->sharing);
    if (!rc) dsdn_line(&p->lines, DSDN_INFO, "mirror", "stopped");
    return rc;
}

int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct program p;
    const struct options *o = options;
    (void)arguments;
    p.options = o;
    p.reading.passing_ms = 3000;
    int rc = service_lines(&p.lines, o->log_format, o->quiet, o->verbose, error);
    return rc ? rc : run(&p, error);
}
