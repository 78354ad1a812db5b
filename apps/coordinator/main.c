/* main.c: dsdn-coordinator: the loop. */
#include "services/coordinator/api.h"
#include "services/coordinator/run.h"
#include "net/service.h"

#include <signal.h>
#include <unistd.h>

enum { WAIT_MS = 20 };

/* The loop, and what wakes it. */
struct run {
    uv_loop_t loop;
    uv_timer_t tick; /* the node is asked without waiting, so often */
    uv_signal_t signals[3];
    uint64_t watchdog_ms, watched_ms; /* of the service manager: how often, and when last */
    bool ticked, stopped;
};

static void on_tick(uv_timer_t *tick)
{
    struct run *run = tick->data;
    run->ticked = true;
}

/* The first one ends the loop in good order, a second one the process. */
static void on_signal(uv_signal_t *caught, int number)
{
    struct run *run = caught->data;
    (void)number;
    run->stopped = true;
    for (size_t i = 0; i < 3; i++) uv_signal_stop(&run->signals[i]);
}

static int run_open(struct run *run, struct dsdn_error *error)
{
    *run = (struct run){.watchdog_ms = dsdn_service_watchdog_ms()};
    dsdn_service_starting(DSDN_SERVICE_EXTEND_MS);
    if (uv_loop_init(&run->loop) != 0) return dsdn_fail(error, DSDN_E_IO, "no event loop can be had");
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN); /* a file that may not grow is an error like a full disk */
    uv_timer_init(&run->loop, &run->tick);
    run->tick.data = run;
    uv_timer_start(&run->tick, on_tick, 0, WAIT_MS);
    for (size_t i = 0; i < 3; i++) {
        uv_signal_init(&run->loop, &run->signals[i]);
        run->signals[i].data = run;
    }
    return DSDN_OK;
}

/* From here on the loop ends the process.  Before, while a long log is opened, a signal does: nothing is
 * lost. */
static void catch_signals(struct run *run)
{
    static const int numbers[3] = {SIGINT, SIGTERM, SIGHUP};
    struct sigaction now;
    for (size_t i = 0; i < 3; i++) {
        bool ignored = sigaction(numbers[i], NULL, &now) == 0 && now.sa_handler == SIG_IGN; /* nohup */
        if (!ignored) uv_signal_start(&run->signals[i], on_signal, numbers[i]);
    }
}

static void run_close(struct run *run)
{
    uv_close((uv_handle_t *)&run->tick, NULL);
    for (size_t i = 0; i < 3; i++) uv_close((uv_handle_t *)&run->signals[i], NULL);
    uv_run(&run->loop, UV_RUN_DEFAULT);
    uv_loop_close(&run->loop);
}

/* The one line that scripts wait for. */
static void announce(const struct options *o, const struct serve *serve)
{
    bool brackets = strchr(o->host, ':') && *o->host != '['; /* an IPv6 address in a URL */
    if (serve->server)
        printf("{\"listening\":\"http://%s%s%s:%u\",\"pid\":%d}\n", brackets ? "[" : "", o->host,
               brackets ? "]" : "", dsdn_server_port(serve->server), (int)getpid());
    else
        printf("{\"listening\":null,\"pid\":%d}\n", (int)getpid());
    fflush(stdout);
}

static int print_status(const struct coordinator *c, struct dsdn_error *error)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 20, 0);
    coordinator_status(c, &t);
    dsdn_text_line(&t);
    int rc = dsdn_text_status(&t, error);
    if (!rc && (fwrite(t.bytes, 1, t.len, stdout) != t.len || fflush(stdout) != 0))
        rc = dsdn_fail(error, DSDN_E_IO, "cannot write to standard output");
    dsdn_text_free(&t);
    return rc;
}

/* It sees the loop go round, and starts a process anew whose loop does not. */
static void tell_watchdog(struct run *run)
{
    uint64_t now = coordinator_ticks();
    if (!run->watchdog_ms || now - run->watched_ms < run->watchdog_ms) return;
    run->watched_ms = now;
    dsdn_service_tell("WATCHDOG=1");
}

/* Clients are waited for, and the node is asked at each tick.  Only while heights are missing it is the other
 * way round.  The reader moves only when it may wait, so it always may, a little. */
static int loop(struct run *run, struct coordinator *c, struct api *api, struct intake *in,
                struct dsdn_error *error)
{
    int rc = DSDN_OK;
    bool more = false;
    while (!rc && !run->stopped) {
        bool busy = intake_judge(&api->serve.queue) || more, behind = coordinator_behind(c);
        if (run->ticked || behind) {
            run->ticked = false;
            rc = coordinator_turn(c, behind && !busy ? WAIT_MS : 1, error);
            if (c->joining.restart) break;
            health_look(&c->health, c);
            tell_watchdog(run);
            if (!rc) rc = api_turn(api, error);
        }
        if (!rc) rc = committee_turn(c, error);
        if (!rc) rc = intake_read(in, c, &more, error);
        if (!rc && c->options->once && in->fd < 0 && coordinator_done(c)) break;
        uv_run(&run->loop, behind || busy || more ? UV_RUN_NOWAIT : UV_RUN_ONCE);
    }
    return rc;
}

/* *again: the log was switched to a checkpoint, and all that depends on it has to be opened again. */
static int work(const struct options *o, struct dsdn_lines *lines, bool *again, struct dsdn_error *error)
{
    static struct coordinator c;
    static struct api api;
    struct intake in = {.fd = -1, .ended = true};
    struct run run;
    int rc = run_open(&run, error);
    if (rc) return rc;
    memset(&api, 0, sizeof api);
    rc = coordinator_open(&c, o, lines, error);
    if (!rc) rc = committee_listen(&c, &run.loop, error);
    if (!rc && o->bundles) rc = intake_open(&in, o->bundles, error);
    if (!rc && o->has_listen) rc = serve_open(&api.serve, &c, &run.loop, lines, error);
    if (!rc && o->contract) rc = api_open(&api, &c, error);
    if (!rc) {
        catch_signals(&run);
        announce(o, &api.serve);
        dsdn_service_tell("READY=1");
        rc = loop(&run, &c, &api, &in, error);
    }
    *again = !rc && c.joining.restart && !run.stopped;
    if (!rc && o->once && !*again) {
        if (run.stopped)
            rc = dsdn_fail(error, DSDN_E_INTERRUPTED,
                           "stopped; what was accepted is kept, the same command goes on");
        else
            rc = print_status(&c, error);
    }
    if (!*again) dsdn_service_tell("STOPPING=1");
    serve_close(&api.serve);
    api_close(&api);
    lines->also = NULL;
    intake_close(&in);
    coordinator_close(&c);
    run_close(&run);
    if (!rc && !*again) dsdn_line(lines, DSDN_INFO, "coordinator", "stopped");
    return rc;
}

int run_with_lines(const struct options *o)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_lines lines;
    char text[1024];
    dsdn_lines_init(&lines, o->log_json, o->quiet ? DSDN_ERROR_LINE : o->verbose ? DSDN_DEBUG : DSDN_INFO);
    int rc = DSDN_OK;
    for (bool again = true; !rc && again;) rc = work(o, &lines, &again, &error);
    if (!rc) return DSDN_OK;
    dsdn_error_format(&error, text, sizeof text);
    dsdn_line(&lines, DSDN_ERROR_LINE, "coordinator", "%s", text);
    return rc;
}

int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct contract *c = options;
    (void)arguments, (void)error;
    return run_with_lines(&c->run);
}

int main(int argc, char **argv)
{
    static struct contract c = {.run = {.per_bundle = 50, .repost_fee = 10000, .quorum_threshold = 67, .protocol = DSDN_PROTOCOL(2, 0, 0)},
                                .url = "http://127.0.0.1:45831",
                                .da_network = "mainnet",
                                .da_timeout_ms = 30000,
                                .host = "127.0.0.1",
                                .port = 45831,
                                .fallback_type = "none",
                                .reconcile_batch = 10,
                                .reconcile_retries = 3,
                                .reconcile_delay_ms = 1000,
                                .capacity_gb = 100,
                                .size = UINT64_MAX,
                                .copies = 3};
    return cli_main(&coordinator_cli, argc, argv, &c);
}
