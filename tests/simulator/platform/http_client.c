/* http_client.c: the requests of net/http.h over simulated links. */
#include "tests/simulator/platform/private.h"

#include "net/http.h"

enum { CONNECT_MS = 10000 };

struct dsdn_http {
    struct process *process;
    struct dsdn_http_call *calls;
};

struct dsdn_http_call {
    struct dsdn_http_call *next;
    struct dsdn_http *http;
    struct call *call; /* NULL: it timed out */
    struct timer timeout;
    uint64_t begun_ms, deadline_ms, run_ms;
    size_t answer_max;
    bool ended, done; /* done: dsdn_http_run has seen the end */
    struct dsdn_http_answer answer;
};

static void finish(struct dsdn_http_call *c, enum dsdn_http_end end)
{
    timer_cancel(&c->timeout);
    c->ended = true;
    c->answer = (struct dsdn_http_answer){.end = end, .microseconds = 1000 * (sim.now_ms - c->begun_ms), .detail = ""};
    process_notify(c->http->process);
}

static void on_ended(struct call *call)
{
    struct dsdn_http_call *c = call->client;
    if (call->end != CALL_ANSWERED) {
        finish(c, call->end == CALL_REFUSED ? DSDN_HTTP_CONNECT : DSDN_HTTP_DROPPED);
    } else if (call->response_len > c->answer_max) {
        finish(c, DSDN_HTTP_TOO_LARGE);
    } else {
        finish(c, DSDN_HTTP_ANSWERED);
        c->answer.status = call->status;
        c->answer.body = (struct dsdn_view){call->response, call->response_len};
        c->answer.received = call->response_len;
    }
}

static void on_timeout(struct timer *t)
{
    struct dsdn_http_call *c = CONTAINER(t, struct dsdn_http_call, timeout);
    if (c->call->delivered && sim.now_ms < c->deadline_ms) {
        timer_set(t, c->deadline_ms);
        return;
    }
    finish(c, c->call->delivered ? DSDN_HTTP_TIMEOUT : DSDN_HTTP_CONNECT);
    call_release(c->call);
    c->call = NULL;
}

static void drop_call(struct dsdn_http_call **link)
{
    struct dsdn_http_call *c = *link;
    *link = c->next;
    timer_cancel(&c->timeout);
    if (c->call) call_release(c->call);
    free(c);
}

static void disconnect(void *http)
{
    struct dsdn_http *h = http;
    while (h->calls) drop_call(&h->calls);
}

WRAP(int, dsdn_http_new, (uint32_t connections, struct dsdn_http **http, struct dsdn_error *error))
{
    (void)connections;
    if (!(*http = calloc(1, sizeof **http))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an HTTP client");
    (*http)->process = current;
    resource_add(*http, disconnect);
    return DSDN_OK;
}

WRAP(void, dsdn_http_free, (struct dsdn_http *http))
{
    if (!http) return;
    SIM_CHECK(!http->calls, "an HTTP client was freed with open requests");
    resource_remove(http);
    free(http);
}

WRAP(int, dsdn_http_start,
     (struct dsdn_http *http, const struct dsdn_http_request *r, struct dsdn_http_call **out, struct dsdn_error *error))
{
    const char *scheme_end = strstr(r->url, "://"), *address = scheme_end ? scheme_end + 3 : r->url;
    struct dsdn_http_call *c = *out = malloc(sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a request");
    struct call call = {.address = sim_duplicate(address, strlen(address) + 1),
                        .request = sim_duplicate(r->body.bytes, r->get ? 0 : r->body.len),
                        .request_len = r->get ? 0 : r->body.len,
                        .header = r->authorization ? sim_duplicate(r->authorization, strlen(r->authorization) + 1) : NULL,
                        .get = r->get,
                        .ended = on_ended,
                        .client = c};
    *c = (struct dsdn_http_call){.next = http->calls,
                                 .http = http,
                                 .call = call_start(&call),
                                 .timeout.fire = on_timeout,
                                 .begun_ms = sim.now_ms,
                                 .deadline_ms = sim.now_ms + (r->timeout_ms ? r->timeout_ms : DAY),
                                 .run_ms = sim.now_ms,
                                 .answer_max = r->answer_max ? r->answer_max : DSDN_HTTP_BODY_MAX};
    http->calls = c;
    timer_set(&c->timeout, c->deadline_ms < sim.now_ms + CONNECT_MS ? c->deadline_ms : sim.now_ms + CONNECT_MS);
    return DSDN_OK;
}

static bool collect(struct dsdn_http *http)
{
    bool any = false;
    for (struct dsdn_http_call *c = http->calls; c; c = c->next) {
        any |= c->ended && !c->done;
        c->done = c->ended;
        c->run_ms = sim.now_ms;
    }
    return any;
}

WRAP(int, dsdn_http_run, (struct dsdn_http *http, uint32_t timeout_ms, struct dsdn_error *error))
{
    (void)error;
    if (collect(http)) return DSDN_OK;
    process_wait(timeout_ms);
    collect(http);
    return DSDN_OK;
}

WRAP(bool, dsdn_http_done, (const struct dsdn_http_call *c, struct dsdn_http_answer *answer))
{
    if (c->done && answer) *answer = c->answer;
    return c->done;
}

WRAP(uint64_t, dsdn_http_silent_ms, (const struct dsdn_http_call *c))
{
    return !c->done && c->call && c->call->delivered ? c->run_ms - c->begun_ms : 0;
}

WRAP(void, dsdn_http_end_call, (struct dsdn_http *http, struct dsdn_http_call *c))
{
    if (!c) return;
    struct dsdn_http_call **link = &http->calls;
    while (*link != c) link = &(*link)->next;
    drop_call(link);
}
