/* exporter.c: `--verify --follow --http`: the audit's standing as metrics
 * (docs/reference/continuous-audits.md).
 *
 * The audit blocks the main thread, for hours at first, so the server's loop is a job on another.  They share
 * only `posted`. */
#include "apps/replay/commands.h"
#include "products/audit/audit.h"
#include "products/audit/driver/standing.h"
#include "net/clock.h"
#include "net/workers.h"
#include "services/host/pages.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>

enum { PAGE_MAX = 16384, CONNECTIONS = 64, WAIT_MS = 200 };

static struct {
    uv_loop_t loop;
    uv_async_t stop;
    struct work_item job;
    _Atomic(struct audit_standing *) posted; /* whoever takes it out owns it */
    struct audit_standing *shown;            /* the server's; NULL during the first pass */
} exporter;

/* ---- the page ---- */

static void family(struct dsdn_text *t, const char *name, const char *type, const char *help)
{
    dsdn_text_format(t, "# TYPE dsdn_auditor_%s %s\n# HELP dsdn_auditor_%s %s\n", name, type, name, help);
}

static void gauge(struct dsdn_text *t, const char *name, uint64_t value, const char *help)
{
    family(t, name, "gauge", help);
    dsdn_text_format(t, "dsdn_auditor_%s %" PRIu64 "\n", name, value);
}

static void write_verdict(struct dsdn_text *t, const struct audit_standing *s)
{
    gauge(t, "valid", s->valid, "1 if the log is valid, with the required assurance");
    gauge(t, "exit_status", (uint64_t)s->exit_status, "the exit status if the audit were stopped now");
    gauge(t, "warnings", s->warnings, "warnings that limit the verdict");
    family(t, "assurance", "gauge", "1 for the level that has been shown");
    for (enum assurance level = ASSURANCE_NONE; level <= ASSURANCE_CANONICAL; level++)
        dsdn_text_format(t, "dsdn_auditor_assurance{level=\"%s\"} %d\n", assurance_name(level),
                         level == s->assurance);
    family(t, "misconduct", "gauge", "cases of misconduct");
    /* --follow gets no preconfirmations. */
    for (enum misconduct_kind kind = 0; kind <= MISCONDUCT_BREACH; kind++)
        for (int known = 0; known < 2; known++)
            dsdn_text_format(t, "dsdn_auditor_misconduct{kind=\"%s\",known=\"%s\"} %" PRIu64 "\n",
                             misconduct_kind_name(kind), known ? "true" : "false", s->cases[kind][known]);
    family(t, "rule_changes", "gauge", "changes of a ledger's module or approvers since its genesis");
    for (enum rule_change_kind kind = 0; kind < RULE_CHANGE_KINDS; kind++)
        for (int known = 0; known < 2; known++)
            dsdn_text_format(t, "dsdn_auditor_rule_changes{kind=\"%s\",acknowledged=\"%s\"} %" PRIu64 "\n",
                             rule_change_kind_name(kind), known ? "true" : "false", s->changes[kind][known]);
    if (s->changed_ms)
        gauge(t, "rule_change_timestamp_seconds", s->changed_ms / 1000, "the time of the newest such change");
    if (s->has_invariants)
        gauge(t, "invariants_hold", s->invariants_hold, "0 if the state breaks an invariant");
}

static void write_position(struct dsdn_text *t, const struct audit_standing *s)
{
    if (s->has_invariants && s->sound_next)
        gauge(t, "invariants_batch", s->sound_next - 1,
              "the last batch after which the invariants were found to hold");
    if (s->next) {
        gauge(t, "batch", s->next - 1, "the last batch that was applied");
        gauge(t, "batch_timestamp_seconds", s->batch_ms / 1000, "the time of the last batch");
    }
    if (s->height) {
        gauge(t, "height", s->height, "the last Celestia height that was read");
        gauge(t, "height_timestamp_seconds", s->height_ms / 1000, "the time of the last height");
    }
    if (s->answered_ms)
        gauge(t, "source_timestamp_seconds", s->answered_ms / 1000,
              "when the source was last read to its end");
    family(t, "rollbacks", "counter", "rollbacks of batches that had been applied");
    dsdn_text_format(t, "dsdn_auditor_rollbacks_total %" PRIu64 "\n", s->rollbacks);
}

static void on_metrics(void *self, struct dsdn_request *r)
{
    struct audit_standing *newer = atomic_exchange(&exporter.posted, NULL);
    struct dsdn_text t;
    (void)self;
    if (newer) {
        free(exporter.shown);
        exporter.shown = newer;
    }
    dsdn_text_init(&t, PAGE_MAX, 0);
    gauge(&t, "starting", !exporter.shown, "1 until the first pass has given a verdict");
    if (exporter.shown) {
        write_verdict(&t, exporter.shown);
        write_position(&t, exporter.shown);
    }
    dsdn_text_format(&t, "# EOF\n");
    dsdn_answer_text(r, 200, PAGE_METRICS_TYPE, &t);
}

/* ---- the two threads ---- */

/* Without memory the metrics go stale, which has an alert. */
static void post(void *self, const struct audit_standing *standing)
{
    struct audit_standing *copy = malloc(sizeof *copy);
    (void)self;
    if (!copy) return;
    *copy = *standing;
    free(atomic_exchange(&exporter.posted, copy));
}

static void run_loop(struct work_item *job)
{
    (void)job;
    uv_run(&exporter.loop, UV_RUN_DEFAULT);
}

static void on_stop(uv_async_t *stop)
{
    uv_stop(stop->loop);
}

static void on_ended(struct work_item *job)
{
    (void)job;
    free(atomic_exchange(&exporter.posted, NULL));
    free(exporter.shown);
    exporter.shown = NULL;
}

static void wake_nobody(void *self)
{
    (void)self;
}

/* If it exited after a fault, no scrape would ever see that. */
static void linger(const struct audit_options *o)
{
    (void)fflush(o->out);
    (void)fprintf(o->err,
                  "dsdn-replay: the audit has ended; its metrics are served until this program is stopped\n");
    while (!options_stopped(o)) clock_sleep(WAIT_MS);
}

static int audit_and_serve(const struct options *options, uint16_t port, struct dsdn_error *error)
{
    struct audit_options o = options->audit;
    struct workers *workers;
    int rc = workers_new(2, wake_nobody, NULL, &workers, error);
    if (rc) return rc;
    exporter.job = (struct work_item){.run = run_loop, .done = on_ended};
    workers_add(workers, WORK_USER, &exporter.job);
    if (!o.quiet)
        (void)fprintf(o.err, "metrics: http://%.*s:%u/metrics\n",
                      (int)(strrchr(options->http, ':') - options->http), options->http, port);
    o.observe = post;
    rc = audit_replay(&o, error);
    if ((dsdn_error_exit(rc) == 3 || dsdn_error_exit(rc) == 4) && !options_stopped(&o)) linger(&o);
    uv_async_send(&exporter.stop);
    workers_free(workers);
    return rc;
}

int exporter_run(const struct options *options, struct dsdn_error *error)
{
    static const struct dsdn_route routes[] = {{.method = "GET", .path = "/metrics", .answer = on_metrics},
                                               {.method = "GET", .path = "/health", .answer = page_health},
                                               {.method = NULL}};
    const struct audit_options *o = &options->audit;
    struct dsdn_server_options serving = {
        .loop = &exporter.loop, .routes = routes, .connections_max = CONNECTIONS};
    struct dsdn_server *server;
    if (!o->verify || !o->follow || o->to || o->expect_root)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--http requires --verify --follow, and cannot be used with --to or --expect-root");
    if (uv_loop_init(&exporter.loop) != 0) return dsdn_fail(error, DSDN_E_IO, "cannot create an event loop");
    uv_async_init(&exporter.loop, &exporter.stop, on_stop);
    int rc = page_server("--http", options->http, &serving, &server, error);
    if (!rc) {
        rc = audit_and_serve(options, dsdn_server_port(server), error);
        dsdn_server_free(server);
    }
    uv_close((uv_handle_t *)&exporter.stop, NULL);
    uv_run(&exporter.loop, UV_RUN_DEFAULT);
    uv_loop_close(&exporter.loop);
    return rc;
}
