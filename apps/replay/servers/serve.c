/* serve.c: `serve`: a log as a page, at every batch (views/dashboard/). */
#include "products/audit/derive/celestia.h"
#include "apps/replay/commands.h"
#include "products/audit/check/scan.h"
#include "products/audit/derive/session.h"
#include "products/audit/check/run.h"
#include "products/audit/tell/conclusion.h"
#include "products/audit/tell/recheck.h"
#include "products/audit/tell/report_outages.h"

#include "net/envelope.h"
#include "net/http.h"
#include "views/dashboard/dashboard.h"
#include "net/loop.h"
#include "services/host/openapi.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

struct serve {
    const struct options *options;
    struct input input;     /* after the start the dashboard's jobs have it, */
    struct session session; /* and this */
    struct scan checks;     /* and this */
    struct dsdn_error fault; /* of a batch; the loop may read it once `has_fault` is set */
    atomic_bool has_fault;
    bool fresh;             /* the input was opened and nobody has it yet */
    struct loop loop;
    struct dsdn_server *server;
    uint8_t genesis[32]; /* a copy, because the dashboard's thread reopens the input */
    struct openapi openapi;
    struct dashboard *dashboard;
    struct dsdn_text audit, outages; /* for the page */
};

/* ---- the log ---- */

static int open_log(void *self, struct dsdn_engine **engine, struct dsdn_source **source,
                    struct dsdn_error *error)
{
    struct serve *s = self;
    int rc = s->fresh ? DSDN_OK : input_open(&s->input, s->options->audit.arguments.items[0], &s->options->audit, error);
    s->fresh = false;
    if (!rc) rc = session_begin_checked(&s->session, &s->input, NULL, 0, error);
    if (!rc) rc = scan_open(&s->checks, &s->input, DSDN_CHECK_ALL, &s->options->audit, error);
    if (rc) {
        session_end(&s->session);
        input_close(&s->input);
        return rc;
    }
    *engine = s->session.engine;
    *source = s->input.source;
    return DSDN_OK;
}

/* A batch that is not genuine ends the server, with the status that an audit would give. */
static int check_batch(void *self, const struct dsdn_record *record, struct dsdn_error *error)
{
    struct serve *s = self;
    const int rc = scan_judge(&s->checks, s->session.engine, record, error);
    if (dsdn_error_exit(rc) < 3 || s->has_fault) return rc;
    s->fault = *error;
    s->has_fault = true;
    (void)uv_async_send(&s->loop.wake);
    return rc;
}

static void close_log(void *self)
{
    struct serve *s = self;
    scan_close(&s->checks);
    s->checks = (struct scan){0};
    session_end(&s->session);
    input_close(&s->input);
}

/* A log directory keeps what its follower learned of finality. */
static uint64_t settled(void *self)
{
    const struct serve *s = self;
    struct dsdn_store_info info;
    uint64_t found;
    if (s->input.da) return s->input.da->settled;
    struct dsdn_index *index = s->input.store ? dsdn_store_index(s->input.store) : NULL;
    if (!index) return UINT64_MAX;
    dsdn_store_info(s->input.store, &info);
    int rc = dsdn_index_finality_end(index, DSDN_FINALITY_SETTLED, info.first_sequence, info.durable_next,
                                     &found, NULL);
    return rc || !found ? UINT64_MAX : found;
}

/* ---- the audit ---- */

enum { AUDIT_TEXT_MAX = 1 << 20 };

static int keep_verdict(void *self, struct run *run, int rc, const struct dsdn_error *failure, struct dsdn_error *error)
{
    struct dsdn_text *t = &((struct serve *)self)->audit;
    (void)rc, (void)failure;
    dsdn_text_open(t, '{');
    conclusion_summary(run, t);
    dsdn_text_member_string(t, "check_again", recheck_command(run, (char[RECHECK_MAX]){0}));
    dsdn_text_close(t, '}');
    return dsdn_text_status(t, error);
}

/* A log that fails its audit is still shown, if it can be read.  Standard output is for the address. */
static int audit_first(struct serve *s, struct dsdn_error *error)
{
    struct audit_options auditing = s->options->audit;
    struct dsdn_error found = DSDN_ERROR_INIT;
    auditing.out = auditing.err;
    const int status = dsdn_error_exit(replay_hooked(&auditing, &(struct run_hooks){.self = s, .decided = keep_verdict}, &found));
    if (status != 1 && status != 2 && status != 5) return DSDN_OK;
    *error = found;
    return found.code;
}

/* ---- the server ---- */

static void on_dashboard(void *self, struct dsdn_request *r)
{
    const struct serve *s = self;
    dashboard_answer(s->dashboard, r);
}

static void write_provenance(void *self, const struct dsdn_envelope *e, struct dsdn_text *t)
{
    const struct serve *s = self;
    dsdn_text_member_string(t, "service", "replay");
    dsdn_text_member_hex(t, "genesis", s->genesis, 32);
    if (e->position) dsdn_text_member_u64(t, "next", *e->position);
}

static const struct page pages[] = {DASHBOARD_PAGES(on_dashboard), {.id = NULL}};

static int serve(struct serve *s, struct dsdn_error *error)
{
    const char *address = s->options->listen, *scratch = getenv("TMPDIR");
    struct dashboard_options dashboard = {
        .loop = &s->loop.uv,
        .network = s->input.genesis.event.network_id,
        .audit = {(const uint8_t *)s->audit.bytes, s->audit.len},
        .outages = {(const uint8_t *)s->outages.bytes, s->outages.len},
        .log = {.open = open_log, .close = close_log, .settled = settled, .check = check_batch, .self = s, .scratch = scratch && *scratch ? scratch : "/tmp"}};
    struct dsdn_server_options server = {
        .loop = &s->loop.uv, .routes = openapi_routes(&s->openapi, "dsdn-replay serve", pages, NULL), .self = s, .audit = write_provenance};
    memcpy(s->genesis, s->input.genesis.hash, 32);
    int rc = page_server("--listen", address, &server, &s->server, error);
    if (!rc) rc = dashboard_open(&dashboard, &s->dashboard, error);
    if (rc) return rc;
    loop_catch(&s->loop);
    printf("{\"listening\":\"http://%.*s:%u\",\"pid\":%d}\n", (int)(strrchr(address, ':') - address), address,
           dsdn_server_port(s->server), (int)getpid());
    if (fflush(stdout) != 0 || ferror(stdout)) clearerr(stdout); /* a daemon works without this line */
    while (!s->loop.stopped && !s->has_fault) uv_run(&s->loop.uv, UV_RUN_ONCE);
    return s->has_fault ? (*error = s->fault).code : DSDN_OK;
}

/* The dashboard shows every row to whoever reaches it. */
static int check_audience(const struct options *options, struct dsdn_error *error)
{
    char url[320];
    (void)snprintf(url, sizeof url, "http://%s", options->listen);
    if (!options->audit.reading_key || !dsdn_http_exposed(url)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "the dashboard asks for no token, so it shows a private ledger only on loopback, not on %.100s; "
                     "use an SSH tunnel to reach it", options->listen);
}

int command_serve(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct serve s;
    s.options = options;
    dsdn_text_init(&s.audit, AUDIT_TEXT_MAX, 0);
    dsdn_text_init(&s.outages, AUDIT_TEXT_MAX, 0);
    int rc = check_audience(s.options, error);
    if (!rc && s.options->audit.verify) rc = audit_first(&s, error);
    if (!rc) rc = input_open(&s.input, arguments->items[0], &s.options->audit, error);
    s.fresh = !rc;
    if (!rc && s.input.da) outages_write(&s.input, s.input.source->first, s.input.source->first + s.input.source->count, NULL, &s.outages);
    if (!rc) rc = loop_open(&s.loop, error);
    if (!rc) {
        rc = serve(&s, error);
        if (s.server) dsdn_server_free(s.server);
        dashboard_close(s.dashboard);
        loop_close(&s.loop);
    }
    if (s.fresh) input_close(&s.input);
    dsdn_text_free(&s.audit);
    dsdn_text_free(&s.outages);
    return rc;
}
