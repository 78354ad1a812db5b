/* handlers.c: admits requests, and gives them turns. */
#include "products/compute/handler/private.h"

#include "net/address.h"
#include "net/clock.h"
#include "products/storage/gateway/label.h"
#include "products/storage/gateway/limit.h"
#include "products/storage/gateway/serve.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    RUNS_MAX = 2 * HANDLER_THREADS, /* no turn starts beyond it, but a finished fetch runs */
    FETCHES_MAX = 4,
    /* Admitted calls count until their response has been read, so these also bound the memory of responses. */
    CALLS_MAX = 256,
    CALLS_OF_SITE = 64,
    CALLS_OF_ADDRESS = 16,
    PATIENCE_MS = 30000, /* until it runs */
};

/* ---- the end of a call ---- */

static void drop_get(struct call *c)
{
    site_get_free(c->get);
    c->get = NULL;
}

/* Leaves only what counts it against the limits. */
static void release(struct call *c)
{
    struct handlers *h = c->handlers;
    drop_get(c);
    dsdn_wasi_result_free(&c->result);
    dsdn_text_free(&c->environment.text);
    free((void *)c->body.bytes);
    c->result = (struct dsdn_wasi_result){.steps = 0};
    c->environment.text = (struct dsdn_text){.bytes = NULL};
    c->body.bytes = NULL;
    if (c->phase != CALL_FINDING) c->phase = CALL_ANSWERED;
    if (!c->app) return;
    c->app->has_turn = false;
    c->app = NULL;
    h->may_start = true;
}

static void free_call(struct call *c)
{
    TAILQ_REMOVE(c->phase == CALL_FINDING ? &c->handlers->finding : &c->handlers->admitted, c, link);
    if (c->request) {
        c->request->state = NULL;
        c->request->gone = NULL;
    }
    release(c);
    free(c);
}

static void on_gone(struct dsdn_request *r)
{
    struct call *c = r->state;
    c->request = NULL;
    c->abandoned = true;
    if (c->phase != CALL_RUNNING) free_call(c);
}

static void refuse(struct call *c, unsigned status, uint32_t wait_s, const char *message)
{
    char seconds[16];
    (void)snprintf(seconds, sizeof seconds, "%u", wait_s);
    c->handlers->counts.refused++;
    dsdn_answer_header(c->request, "Retry-After", seconds);
    dsdn_answer_error(c->request, status, status == 429 ? "RATE" : "BUSY", message);
    free_call(c);
}

static void pass_refusal(struct call *c, const struct dsdn_gateway_answer *a)
{
    for (uint32_t i = 0; a->headers[i].name; i++) dsdn_answer_header(c->request, a->headers[i].name, a->headers[i].value);
    dsdn_answer_error(c->request, a->status, a->code, a->message);
    free_call(c);
}

/* ---- reading the module ---- */

static bool ask_site(struct call *c, bool head)
{
    struct site_ask ask = {.http.head = head, .path = HANDLER_KEY, .exact = true};
    memcpy(ask.http.name, c->site, 32);
    memcpy(ask.http.address, c->address, 16);
    c->get = sites_get(c->handlers->options.sites, &ask, clock_ticks());
    if (c->get) return true;
    refuse(c, 503, 5, "no memory for another request");
    return false;
}

static void copy_tag(const struct dsdn_gateway_answer *a, char tag[TAG_CAP])
{
    for (uint32_t i = 0; a->headers[i].name; i++)
        if (strcmp(a->headers[i].name, "ETag") == 0) (void)snprintf(tag, TAG_CAP, "%s", a->headers[i].value);
}

/* ---- turns ---- */

static void start_turns(struct handlers *h);

static void on_done(struct work_item *job)
{
    struct call *c = (struct call *)job;
    struct handlers *h = c->handlers;
    turn_finish(c);
    release(c);
    if (!c->request) free_call(c);
    start_turns(h);
}

static void run(struct call *c)
{
    drop_get(c);
    if (!turn_prepare(c)) {
        free_call(c);
        return;
    }
    c->phase = CALL_RUNNING;
    c->handlers->may_start = true; /* another fetch */
    c->job = (struct work_item){.run = turn_run, .done = on_done};
    workers_add(c->handlers->options.jobs, WORK_USER, &c->job);
}

static void fetch(struct call *c, uint64_t now_ms)
{
    const struct dsdn_gateway_answer *a = site_get_answer(c->get);
    struct app *app = c->app;
    ssize_t len = 1;
    if (!a) return;
    if (a->code) {
        pass_refusal(c, a);
    } else if (a->len > DSDN_WASM_MODULE_SMALL) {
        dsdn_answer_error(c->request, 502, "HANDLER", "the handler has more than 16 MiB");
        free_call(c);
    } else if (!c->fetched && !apps_reserve(&c->handlers->apps, app, (size_t)a->len)) {
        refuse(c, 503, 5, "no memory for the handler");
    } else {
        while (c->fetched < a->len && (len = site_get_read(c->get, app->module + c->fetched, app->module_len - c->fetched, now_ms)) > 0)
            c->fetched += (size_t)len;
        if (len < 0) refuse(c, 503, 5, "the nodes did not return the whole handler");
        if (len <= 0) return;
        copy_tag(a, app->tag);
        run(c);
    }
}

static bool is_same_address(const struct call *a, const struct call *b)
{
    return dsdn_address_network(a->address) == dsdn_address_network(b->address);
}

/* Sites cost little and their owners choose how slow they are.  So an address has one turn at a time, and fetches have their own places. */
struct call *handlers_next_in_line(const struct handlers *h)
{
    const struct call *holders[RUNS_MAX + FETCHES_MAX];
    uint32_t holder_cnt = 0, fetches = 0;
    struct call *next = NULL;
    uint64_t oldest = UINT64_MAX;
    for (const struct call *c = TAILQ_FIRST(&h->admitted); c && holder_cnt < RUNS_MAX + FETCHES_MAX; c = TAILQ_NEXT(c, link)) {
        if (c->app) holders[holder_cnt++] = c;
        fetches += c->phase == CALL_FETCHING;
    }
    for (struct call *c = TAILQ_FIRST(&h->admitted); c && holder_cnt - fetches < RUNS_MAX; c = TAILQ_NEXT(c, link)) {
        bool waits = c->phase == CALL_WAITING;
        for (uint32_t i = 0; i < holder_cnt && waits && h->limit; i++) waits = !is_same_address(holders[i], c);
        if (!waits) continue;
        const struct app *app = apps_find(&h->apps, c->site);
        if (fetches == FETCHES_MAX && (!app || strcmp(app->tag, c->tag) != 0)) continue;
        if (!app) return c;
        if (app->has_turn || app->last_turn >= oldest) continue;
        next = c;
        oldest = app->last_turn;
    }
    return next;
}

static void start_turns(struct handlers *h)
{
    for (struct call *c; (c = handlers_next_in_line(h));) {
        if (!(c->app = apps_take(&h->apps, c->site))) {
            refuse(c, 503, 5, "no memory for the handler");
            continue;
        }
        c->app->has_turn = true;
        c->app->last_turn = ++h->last_turn;
        c->phase = CALL_FETCHING;
        if (strcmp(c->app->tag, c->tag) == 0)
            run(c);
        else if (ask_site(c, false))
            fetch(c, clock_ticks());
    }
    h->may_start = false;
}

/* ---- admission ---- */

/* False: it has been refused. */
static bool check_limits(struct call *c)
{
    struct handlers *h = c->handlers;
    uint32_t all = 0, of_site = 0, of_address = 0, wait_s = 1;
    for (const struct call *other = TAILQ_FIRST(&h->admitted); other; other = TAILQ_NEXT(other, link)) {
        all++;
        of_site += dsdn_equal32(other->site, c->site);
        of_address += is_same_address(other, c);
    }
    if (h->limit && (of_address >= CALLS_OF_ADDRESS || !dsdn_limit_take(h->limit, c->address, clock_ticks(), &wait_s)))
        refuse(c, 429, wait_s, "too many requests for handlers from this address");
    else if (all >= CALLS_MAX || of_site >= CALLS_OF_SITE)
        refuse(c, 503, 1, "too many requests are waiting for handlers; try again");
    else
        return true;
    return false;
}

static void serve_as_file(struct call *c, const struct site_ask *what)
{
    struct dsdn_request *r = c->request;
    const struct dsdn_http_head *head = dsdn_request_head(r);
    struct sites *sites = c->handlers->options.sites;
    uint8_t site[32];
    memcpy(site, c->site, 32);
    free_call(c);
    if (what->exact || r->head || (head && strcmp(head->method, "GET") == 0))
        serve_site(sites, r, site, what);
    else
        serve_wrong_method(NULL, r);
}

static void admit(struct call *c, const char *shown)
{
    struct handlers *h = c->handlers;
    if (!check_limits(c)) return;
    drop_get(c);
    TAILQ_REMOVE(&h->finding, c, link);
    TAILQ_INSERT_TAIL(&h->admitted, c, link);
    c->phase = CALL_WAITING;
    h->may_start = true;
    if (!shown) return;
    if (strcmp(shown, "input") == 0)
        turn_show_input(c);
    else
        dsdn_answer_error(c->request, 400, "USAGE", "DSDN-Show must be program or input");
    release(c);
}

static void find(struct call *c)
{
    const struct dsdn_gateway_answer *a = site_get_answer(c->get);
    if (!a) return;
    const char *shown = dsdn_request_header(c->request, "DSDN-Show");
    dsdn_answer_header(c->request, "Vary", "DSDN-Show");
    copy_tag(a, c->tag);
    if (a->status == 404)
        serve_as_file(c, &(struct site_ask){.path = c->path});
    else if (a->code)
        pass_refusal(c, a);
    else if (shown && strcmp(shown, "program") == 0)
        serve_as_file(c, &(struct site_ask){.path = HANDLER_KEY, .exact = true});
    else
        admit(c, shown);
}

bool handlers_applies(void *self, const struct dsdn_request *r)
{
    const struct dsdn_http_head *head = dsdn_request_head(r);
    (void)self;
    return head && strncmp(head->target, CGI_PREFIX "/", sizeof CGI_PREFIX) == 0;
}

void handlers_serve(struct handlers *h, struct dsdn_request *r, const uint8_t site[32], const char *path)
{
    struct call *c = calloc(1, sizeof *c);
    if (!c) {
        dsdn_answer_error(r, 503, "BUSY", "no memory for another request");
        return;
    }
    c->handlers = h;
    c->request = r;
    c->path = path;
    c->since_ms = clock_ticks();
    memcpy(c->site, site, 32);
    dsdn_request_address(r, c->address);
    r->state = c;
    r->gone = on_gone;
    TAILQ_INSERT_TAIL(&h->finding, c, link);
    if (ask_site(c, true)) find(c);
    if (h->may_start) start_turns(h);
}

void handlers_step(struct handlers *h)
{
    if (!h) return;
    uint64_t now_ms = clock_ticks();
    for (struct call *c = TAILQ_FIRST(&h->finding), *next; c; c = next) {
        next = TAILQ_NEXT(c, link);
        find(c);
    }
    for (struct call *c = TAILQ_FIRST(&h->admitted), *next; c; c = next) {
        next = TAILQ_NEXT(c, link);
        if (c->phase <= CALL_FETCHING && now_ms - c->since_ms > PATIENCE_MS)
            refuse(c, 503, 5, "the handler could not be started in time; try again");
        else if (c->phase == CALL_FETCHING)
            fetch(c, now_ms);
    }
    if (h->may_start) start_turns(h);
}

/* ---- the rest ---- */

/* With ?from=POSITION, the first line is the position of the lines that follow it. */
static void answer_logbook(const struct app *app, struct dsdn_request *r)
{
    const struct dsdn_value *from = &r->values[0];
    size_t at = app && from->given ? logbook_find(&app->logbook, from->number) : 0;
    struct dsdn_text t;
    dsdn_text_init(&t, 2 * (size_t)LOGBOOK_BYTES, 0);
    if (from->given) dsdn_text_format(&t, "%llu\n", (unsigned long long)(app ? app->logbook.position + at : from->number));
    dsdn_text_put(&t, app ? app->logbook.text + at : "", app ? app->logbook.len - at : 0);
    dsdn_answer_text(r, 200, "text/plain; charset=utf-8", &t);
}

void handlers_serve_logbook(struct handlers *h, struct dsdn_request *r, const uint8_t site[32], const uint8_t owner[32])
{
    const char *proof = dsdn_request_header(r, "Authorization"), *header = dsdn_request_header(r, "Host");
    const struct app *app = apps_find(&h->apps, site);
    char host[SITE_HOST_CAP];
    dsdn_answer_header(r, "Cache-Control", "no-store");
    if (proof && header && site_host_parse(header, host) && logbook_check(proof, owner, site, host, clock_time()))
        answer_logbook(app, r);
    else
        dsdn_answer_error(r, 403, "NOT_OWNER", "only the site's owner gets its log, with `dsdn logs` and a clock that is right within five minutes");
}

int handlers_open(const struct handlers_options *options, struct handlers **handlers, struct dsdn_error *error)
{
    struct handlers *h = *handlers = calloc(1, sizeof *h);
    if (h) {
        h->options = *options;
        TAILQ_INIT(&h->finding);
        TAILQ_INIT(&h->admitted);
        if (!options->rate || (h->limit = dsdn_limit_new(options->rate, options->seed))) return DSDN_OK;
    }
    free(h);
    *handlers = NULL;
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for handlers");
}

void handlers_cancel(struct handlers *h)
{
    if (h) h->cancelled = true;
}

void handlers_close(struct handlers *h)
{
    if (!h) return;
    apps_free(&h->apps);
    free(h->limit);
    free(h);
}

struct handlers_counts handlers_counts(const struct handlers *h)
{
    return h ? h->counts : (struct handlers_counts){0};
}
