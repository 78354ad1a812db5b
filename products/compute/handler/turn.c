/* turn.c: one run of a handler, and the response. */
#include "products/compute/handler/private.h"

#include "net/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define SEED_HEADER "DSDN-Seed"
#define TIME_HEADER "DSDN-Time"

static void refuse(struct dsdn_request *r, const struct dsdn_error *why)
{
    bool too_large = why->code == DSDN_E_TOO_LARGE;
    dsdn_answer_error(r, too_large ? 431 : 503, too_large ? "TOO_LARGE" : "BUSY", why->message);
}

bool turn_prepare(struct call *c)
{
    struct dsdn_request *r = c->request;
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn_http_head *head = dsdn_request_head(r);
    uint8_t *body = malloc(r->body_len + 1);
    c->body = (struct dsdn_view){body && r->body_len ? memcpy(body, r->body, r->body_len) : body, r->body_len};
    int rc = head && body ? cgi_environment_make(head, c->path + strlen(CGI_PREFIX) - 1, r->body_len, &c->environment, &why)
                          : dsdn_fail(&why, DSDN_E_NO_MEMORY, "no memory for another request");
    c->input = (struct dsdn_wasi_call){.name = "handler",
                                       .environment = c->environment.variables,
                                       .environment_cnt = c->environment.cnt,
                                       .input = c->body,
                                       .seed = c->handlers->options.run_seed,
                                       .start_s = c->handlers->options.run_start_s};
    if (!rc) rc = dsdn_wasi_call_refresh(&c->input, clock_time(), c->seed, &why);
    if (rc) refuse(r, &why);
    return !rc;
}

/* Takes the seed and the time of an earlier response from the request.  False: it has answered instead. */
static bool recall_start(struct call *c)
{
    const char *seed = dsdn_request_header(c->request, SEED_HEADER), *time = dsdn_request_header(c->request, TIME_HEADER);
    if (seed) c->input.seed = seed;
    if (!time) return true;
    c->input.start_s = time[strspn(time, "0123456789")] ? 0 : strtoull(time, NULL, 10);
    if (c->input.start_s && c->input.start_s <= DSDN_WASI_START_S_MAX) return true;
    dsdn_answer_error(c->request, 400, "USAGE", TIME_HEADER " must be that of a response, in seconds since 1970");
    return false;
}

void turn_show_input(struct call *c)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t *input = NULL;
    size_t len;
    if (!turn_prepare(c) || !recall_start(c)) return;
    if (dsdn_wasi_envelope(&c->input, &input, &len, &why)) {
        refuse(c->request, &why);
        return;
    }
    dsdn_answer_header(c->request, "Cache-Control", "no-store");
    dsdn_answer(c->request, 200, "application/octet-stream", input, len);
    free(input);
}

/* ---- the job ---- */

static uint64_t cpu_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* Steps alone do not bound the time: one that waits for memory takes a hundred times as long as others. */
static int check_limits(void *self, uint64_t output_len, struct dsdn_error *error)
{
    struct call *c = self;
    if (c->handlers->cancelled || c->abandoned) return dsdn_fail(error, DSDN_E_INTERRUPTED, "the client has closed the connection");
    if (output_len > HANDLER_OUTPUT_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "the handler has written more than %d bytes", HANDLER_OUTPUT_MAX);
    return cpu_ms() < c->cpu_end_ms ? DSDN_OK : dsdn_fail(error, DSDN_E_INCOMPLETE, "the handler has used more than %d ms of processor time", HANDLER_CPU_MS);
}

void turn_run(struct work_item *job)
{
    struct call *c = (struct call *)job;
    struct app *app = c->app;
    if (!app->program && (!app->refusal.code || app->refusal.code == DSDN_E_NO_MEMORY))
        (void)dsdn_wasm_load_small(app->module, app->module_len, &app->program, &app->refusal);
    if (!app->program) {
        dsdn_fail(&c->failure, DSDN_E_FORMAT, "the handler cannot be loaded: %.300s", app->refusal.message);
        return;
    }
    c->cpu_end_ms = cpu_ms() + HANDLER_CPU_MS;
    if (dsdn_wasi_run_checked(app->program, &c->input, HANDLER_STEPS, check_limits, c, &c->result, &c->failure)) return;
    if (c->result.failure.code)
        c->failure = c->result.failure;
    else if (c->result.exit_code)
        dsdn_fail(&c->failure, DSDN_E_INCOMPLETE, "the handler exited with status %" PRIu32, c->result.exit_code);
}

/* ---- the response ---- */

static void add_lines(const struct call *c, const char *text, size_t len)
{
    const struct handlers_options *o = &c->handlers->options;
    struct logbook *j = &c->app->logbook;
    for (size_t at = logbook_add(j, text, len); o->line && at < j->len;) {
        char *end = memchr(j->text + at, '\n', j->len - at);
        *end = 0;
        o->line(o->self, j->text + at);
        *end = '\n';
        at = (size_t)(end - j->text) + 1;
    }
}

/* The query is left out, because it often has secrets. */
static void write_logbook(const struct call *c, unsigned status, const char *dropped)
{
    const struct dsdn_http_head *head = c->request ? dsdn_request_head(c->request) : NULL;
    size_t path_len = head ? strcspn(head->target, "?") : 0;
    char line[1024], date[32] = "";
    struct tm tm;
    if (gmtime_r(&(time_t){time(NULL)}, &tm)) (void)strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%SZ", &tm);
    int len = snprintf(line, sizeof line, "%s %.16s %.*s %u, %" PRIu64 " steps%s%s%s%.64s", date, head ? head->method : "-", path_len < 200 ? (int)path_len : 200,
                       head ? head->target : "", status, c->result.steps, c->failure.code ? ": " : "", c->failure.code ? c->failure.message : "",
                       dropped ? "; a handler cannot set the header " : "", dropped ? dropped : "");
    add_lines(c, line, (size_t)len);
    add_lines(c, (const char *)c->result.log.bytes, c->result.log.len);
}

static void add_hash(struct dsdn_request *r, const char *name, const uint8_t hash[32])
{
    char hex[65];
    dsdn_hex_encode(hash, 32, hex);
    if (!dsdn_zero32(hash)) dsdn_answer_header(r, name, hex);
}

/* A seed that an option has fixed can be any text, and the user knows it. */
static void add_start(const struct call *c)
{
    char time[24];
    (void)snprintf(time, sizeof time, "%" PRIu64, c->input.start_s);
    if (c->input.seed == c->seed) dsdn_answer_header(c->request, SEED_HEADER, c->seed);
    dsdn_answer_header(c->request, TIME_HEADER, time);
}

void turn_finish(struct call *c)
{
    struct dsdn_request *r = c->request;
    struct cgi_response response = {.status = 0};
    bool failed = c->failure.code || cgi_response_read(c->result.output, &response, &c->failure);
    c->handlers->counts.runs++;
    c->handlers->counts.failed += failed;
    write_logbook(c, failed ? 502 : response.status, response.dropped);
    if (!r) return;
    if (c->app->program) add_hash(r, "DSDN-Program", dsdn_wasm_program_id(c->app->program));
    add_hash(r, "DSDN-Input", c->result.input_hash);
    if (!dsdn_zero32(c->result.input_hash)) add_start(c);
    dsdn_answer_header(r, "X-Content-Type-Options", "nosniff");
    if (failed) {
        dsdn_answer_header(r, "Cache-Control", "no-store");
        dsdn_answer_error(r, 502, "HANDLER", c->failure.message);
        return;
    }
    for (size_t i = 0; i < response.field_cnt; i++) dsdn_answer_header(r, response.fields[i].name, response.fields[i].value);
    if (response.status == 304)
        dsdn_answer_not_modified(r, DSDN_STREAM_OPEN);
    else
        dsdn_answer(r, response.status, response.type, response.body.bytes, response.body.len);
}
