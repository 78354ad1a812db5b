#include "adapters/celestia/rpc.h"

#include "net/backoff.h"
#include "net/clock.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

struct dsdn_rpc_call {
    struct dsdn_rpc_call *next;
    struct dsdn_endpoint *endpoint;
    enum dsdn_celestia_operation operation;
    uint64_t id;
    uint32_t timeout_ms;
    size_t answer_max;
    struct dsdn_text request;
    struct dsdn_http_call *http; /* NULL: between two attempts */
    uint64_t not_before_ms;
    uint64_t round;    /* of the endpoint's rate, when the attempt began */
    uint32_t refusals; /* attempts that the rate limit refused */
    bool token_read; /* once a call */
    bool bare;       /* the last attempt had no token */
    bool single;     /* it is not repeated after a pause */
    bool done;
    struct dsdn_rpc_end end;
};

struct dsdn_rpc {
    struct dsdn_http *http;
    struct dsdn_rpc_call *calls; /* oldest first */
    uint64_t last_id, random;
};

/* xorshift64*: pauses need no better. */
static uint64_t next_random(uint64_t *state)
{
    *state ^= *state >> 12;
    *state ^= *state << 25;
    *state ^= *state >> 27;
    return *state * 0x2545f4914f6cdd1du;
}

int dsdn_rpc_new(const struct dsdn_rpc_options *options, struct dsdn_rpc **rpc, struct dsdn_error *error)
{
    *rpc = NULL;
    if (sodium_init() < 0) return dsdn_fail(error, DSDN_E_IO, "cannot initialize libsodium");
    struct dsdn_rpc *r = calloc(1, sizeof *r);
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for calls");
    int rc = dsdn_http_new(options->connections, &r->http, error);
    if (rc) {
        free(r);
        return rc;
    }
    r->random = options->seed;
    while (!r->random) randombytes_buf(&r->random, sizeof r->random);
    *rpc = r;
    return DSDN_OK;
}

void dsdn_rpc_free(struct dsdn_rpc *rpc)
{
    if (!rpc) return;
    dsdn_http_free(rpc->http);
    free(rpc);
}

/* ---- attempts ----------------------------------------------------------------------------------- */

static bool reads_shares(enum dsdn_celestia_operation operation)
{
    return operation == DSDN_CELESTIA_NAMESPACE_DATA || operation == DSDN_CELESTIA_ROW;
}

static int begin_attempt(struct dsdn_rpc *rpc, struct dsdn_rpc_call *c, struct dsdn_error *error)
{
    char authorization[DSDN_TOKEN_HEADER_MAX];
    struct dsdn_http_request request = {
        .url = c->endpoint->url,
        .authorization = dsdn_token_header(c->endpoint->token, authorization) ? authorization : NULL,
        .body = {(const uint8_t *)c->request.bytes, c->request.len},
        .answer_max = c->answer_max,
        .timeout_ms = c->timeout_ms,
        .coding = c->operation == DSDN_CELESTIA_SUBMIT ? DSDN_HTTP_AS_SENT : http_policy_coding(&c->endpoint->policy),
        .once = c->operation == DSDN_CELESTIA_SUBMIT};
    c->end.attempts++;
    c->round = c->endpoint->policy.rate.round;
    c->bare = !request.authorization;
    int rc = dsdn_http_start(rpc->http, &request, &c->http, error);
    sodium_memzero(authorization, sizeof authorization);
    return rc;
}

static void count(struct dsdn_endpoint *e, const struct dsdn_rpc_call *c, const struct dsdn_http_answer *http,
                  enum dsdn_da_answer answer)
{
    struct dsdn_endpoint_metrics *m = &e->metrics;
    m->operations[c->operation].calls++;
    if (answer != DSDN_DA_PRESENT) m->operations[c->operation].failures++;
    m->operations[c->operation].microseconds += http->microseconds;
    if (http->microseconds > m->operations[c->operation].slowest)
        m->operations[c->operation].slowest = http->microseconds;
    m->operations[c->operation].sent += c->request.len;
    m->operations[c->operation].received += http->received;
    m->answers[answer]++;
}

/* The code of an end that is no result. */
static int code_of(enum dsdn_da_answer answer)
{
    switch (answer) {
    case DSDN_DA_FUTURE:
    case DSDN_DA_TIMEOUT:
    case DSDN_DA_UNAVAILABLE: return DSDN_E_AGAIN;
    case DSDN_DA_PRUNED:
    case DSDN_DA_UNAUTHORISED: return DSDN_E_INCOMPLETE;
    default: return DSDN_E_IO; /* a response outside the protocol says nothing about the log */
    }
}

/* "NAME: METHOD: what".  What is too long loses its middle: the chain's codes are at the end. */
static void say(struct dsdn_rpc_call *c, int code, const char *what)
{
    struct dsdn_error *e = &c->end.error;
    const char *method = dsdn_celestia_operation_method(c->operation);
    size_t len = strlen(what), used = strlen(c->endpoint->name) + strlen(method) + 4;
    size_t room = used + 64 < sizeof e->message ? sizeof e->message - 1 - used : 64;
    size_t head = room / 2 - 5, tail = room - head - 5;
    if (len <= room)
        dsdn_fail(e, code, "%s: %s: %s", c->endpoint->name, method, what);
    else
        dsdn_fail(e, code, "%s: %s: %.*s ... %s", c->endpoint->name, method, (int)head, what,
                  what + len - tail);
}

/* The likely mistake when nothing has ever answered as a Celestia node at this address; "" when there is none. */
static const char *likely_mistake(const struct dsdn_rpc_call *c, const struct dsdn_http_answer *http)
{
    static const char port[] = "; this is not the RPC port of a Celestia light or bridge node (usually 26658; 26657 "
                               "and 9090 belong to a consensus node)",
                      port_or_tls[] = "; if the port uses TLS, write https://; the RPC port of a Celestia light or "
                                      "bridge node is usually 26658 (26657 and 9090 belong to a consensus node)";
    bool plain = strncasecmp(c->endpoint->url, "https", 5) != 0, answered = http->end == DSDN_HTTP_ANSWERED;
    if (http->end == DSDN_HTTP_TLS) return dsdn_http_tls_advice(http);
    if (c->endpoint->metrics.answers[DSDN_DA_PRESENT] || c->operation == DSDN_CELESTIA_SUBMIT) return "";
    if (http->status == 501) return port; /* a web server that takes no POST */
    if (http->end == DSDN_HTTP_DROPPED && !http->status) return plain ? port_or_tls : "";
    if (c->end.meaning.answer != DSDN_DA_MALFORMED || http->end == DSDN_HTTP_BAD_PACKING || http->end == DSDN_HTTP_UNPACKS_TOO_LARGE)
        return "";
    return plain && (!answered || http->status == 400) ? port_or_tls : port;
}

/* The node's own refusal, before it has read the request. */
static bool is_node_busy(const struct dsdn_http_answer *http)
{
    static const char words[] = "server busy, try again later";
    return http->status == 503 && http->body.len >= sizeof words - 1 && memcmp(http->body.bytes, words, sizeof words - 1) == 0;
}

static void explain(struct dsdn_rpc_call *c, const struct dsdn_http_answer *http,
                    const struct dsdn_rpc_answer *answer, const struct dsdn_error *malformed)
{
    int code = http->end == DSDN_HTTP_NO_MEMORY || malformed->code == DSDN_E_NO_MEMORY
                   ? DSDN_E_NO_MEMORY
                   : code_of(c->end.meaning.answer);
    char status[48], text[DSDN_RPC_MESSAGE_MAX + 256];
    const char *what = malformed->message, *more = likely_mistake(c, http);
    snprintf(status, sizeof status, "HTTP status %ld", http->status);
    if (http->end != DSDN_HTTP_ANSWERED)
        what = dsdn_http_end_text(http->end);
    else if (answer && answer->failed)
        what = answer->message;
    else if (http->status == 401)
        what = "HTTP 401: the token is missing, expired or not this node's";
    else if (http->status == 503 && !is_node_busy(http))
        what = DSDN_RPC_FOREIGN_BUSY;
    else if (http->status != 200)
        what = status;
    if (answer && c->bare && c->end.meaning.retry == DSDN_RETRY_TOKEN) more = "; no token was given: --token-file";
    snprintf(text, sizeof text, "%s%s%s%s", what, *http->detail ? ": " : "", http->detail, more);
    say(c, code, text);
}

/* The pause after so many failures in a row. */
static uint64_t pause_after(struct dsdn_rpc *rpc, const struct dsdn_endpoint *e, uint32_t failures)
{
    uint64_t most = e->retry_delay_ms > HTTP_PAUSE_MAX_MS ? e->retry_delay_ms : HTTP_PAUSE_MAX_MS;
    uint64_t pause = backoff_after(failures, e->retry_delay_ms, most);
    return pause / 2 + next_random(&rpc->random) % (pause / 2 + 1);
}

/* The node has refused everything for as many attempts as a call has. */
static bool refuses_all(const struct dsdn_endpoint *e)
{
    return e->policy.rate.strikes > e->retry_cnt;
}

/* A submission has its own timing (submit.h), and must not wait unseen. */
static bool is_paced(const struct dsdn_rpc_call *c)
{
    return c->operation != DSDN_CELESTIA_SUBMIT;
}

static void apply_policy(struct dsdn_rpc *rpc, struct dsdn_rpc_call *c, const struct dsdn_http_answer *http, enum http_verdict verdict)
{
    struct dsdn_endpoint *e = c->endpoint;
    c->end.refused = verdict == HTTP_LIMITED;
    c->end.busy = verdict == HTTP_BUSY;
    c->refusals += c->end.refused;
    e->metrics.refusals += c->end.refused;
    if (!is_paced(c)) return;
    uint64_t pause_ms = c->end.refused || c->end.busy ? pause_after(rpc, e, e->policy.rate.strikes + 1) : 0;
    http_policy_note(&e->policy, (struct http_attempt){http, verdict, c->round, pause_ms}, clock_ticks());
}

/* A proxy may fail after it has passed the request on, and a node may panic after it has acted. */
static bool is_unsure(const struct dsdn_rpc_call *c, const struct dsdn_http_answer *http)
{
    if (http->status == 429 || is_node_busy(http)) return false;
    return c->end.refused || c->end.busy || (http->status == 500 && c->end.meaning.retry == DSDN_RETRY_BACKOFF);
}

/* Whether the call is to be tried again, and from when on. */
static bool again(struct dsdn_rpc *rpc, struct dsdn_rpc_call *c)
{
    struct dsdn_endpoint *e = c->endpoint;
    if (c->end.meaning.retry == DSDN_RETRY_TOKEN && e->token && !c->token_read) {
        bool changed = false;
        c->token_read = true;
        e->metrics.token_reads++;
        c->not_before_ms = 0;
        return dsdn_token_refresh(e->token, &changed, NULL) == 0 && changed;
    }
    if (c->end.refused) return is_paced(c) && !refuses_all(e);
    uint32_t failures = c->end.attempts - c->refusals;
    if (c->end.meaning.retry != DSDN_RETRY_BACKOFF || c->single || failures - c->token_read > e->retry_cnt) return false;
    c->not_before_ms = clock_ticks() + pause_after(rpc, e, failures);
    return true;
}

/* A node that refuses header.NetworkHead, as one does that cannot ask its peers, may still give the newest header
 * that it has stored.  Turns the call into that request, once. */
static bool ask_local_head(struct dsdn_rpc_call *c, const struct dsdn_rpc_answer *answer)
{
    if (c->operation != DSDN_CELESTIA_HEAD || !answer || !answer->failed || c->end.refused ||
        c->end.meaning.answer == DSDN_DA_UNAUTHORISED)
        return false;
    c->operation = DSDN_CELESTIA_LOCAL_HEAD;
    c->single = true;
    c->not_before_ms = 0;
    dsdn_text_clear(&c->request);
    dsdn_rpc_write_request(&c->request, c->id, dsdn_celestia_operation_method(c->operation),
                           (struct dsdn_view){(const uint8_t *)"[]", 2});
    return dsdn_text_status(&c->request, NULL) == 0;
}

/* What came of an attempt. */
static void judge(struct dsdn_rpc *rpc, struct dsdn_rpc_call *c, struct dsdn_http_answer *http)
{
    struct dsdn_rpc_answer answer;
    struct dsdn_error error = DSDN_ERROR_INIT;
    bool read = http->end == DSDN_HTTP_ANSWERED && http->status != 401 && http->body.len &&
                dsdn_rpc_read_answer(http->body.bytes, http->body.len, c->id, &answer, &error) == 0;
    if (!http->body.len && http->end == DSDN_HTTP_ANSWERED)
        dsdn_fail(&error, DSDN_E_MALFORMED, "the response is empty");
    if (error.code == DSDN_E_MALFORMED && http_is_badly_packed(http)) http->end = DSDN_HTTP_BAD_PACKING;
    c->end.meaning = dsdn_rpc_meaning(http, read ? &answer : NULL);
    count(c->endpoint, c, http, c->end.meaning.answer);
    apply_policy(rpc, c, http, dsdn_rpc_verdict(http, read ? &answer : NULL));
    c->end.unsure = is_unsure(c, http);
    if (c->end.meaning.answer == DSDN_DA_PRESENT) {
        c->end.result = answer.result;
        c->done = true;
        return;
    }
    explain(c, http, read ? &answer : NULL, &error);
    /* Shares have a long timeout and a second way to them, which repeating the request would put off for minutes. */
    if (http->end == DSDN_HTTP_TIMEOUT && reads_shares(c->operation)) c->single = true;
    if (again(rpc, c) || ask_local_head(c, read ? &answer : NULL)) {
        c->endpoint->metrics.retries++;
        dsdn_http_end_call(rpc->http, c->http);
        c->http = NULL;
    } else {
        c->done = true;
    }
}

/* ---- calls -------------------------------------------------------------------------------------- */

static bool is_waiting(const struct dsdn_rpc_call *c)
{
    return !c->done && !c->http;
}

/* Begins the next attempt if it is due; otherwise *pause is lowered to the time until it is.  While a node refuses everything, the
 * calls that would have to wait for it fail, so that their callers can report that or ask another node. */
static int take_turn(struct dsdn_rpc *rpc, struct dsdn_rpc_call *c, uint64_t now, uint64_t *pause, struct dsdn_error *error)
{
    struct dsdn_endpoint *e = c->endpoint;
    uint64_t wait = c->not_before_ms > now ? c->not_before_ms - now : is_paced(c) ? dsdn_rate_take(&e->policy.rate, now) : 0;
    if (!wait) return begin_attempt(rpc, c, error);
    if (refuses_all(e) && now < e->policy.rate.open_ms) {
        c->end.meaning = (struct dsdn_rpc_meaning){DSDN_DA_UNAVAILABLE, DSDN_RETRY_BACKOFF};
        c->end.refused = c->done = true;
        say(c, DSDN_E_AGAIN, "the node refuses all requests for now (HTTP status 429, or another sign of a rate limit)");
    }
    if (wait < *pause) *pause = wait;
    return DSDN_OK;
}

int dsdn_rpc_start(struct dsdn_rpc *rpc, struct dsdn_endpoint *endpoint,
                   enum dsdn_celestia_operation operation, struct dsdn_view params, uint32_t timeout_ms,
                   size_t answer_max, struct dsdn_rpc_call **call, struct dsdn_error *error)
{
    size_t most = dsdn_celestia_operation_most(operation);
    *call = NULL;
    struct dsdn_rpc_call *c = calloc(1, sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a call");
    c->endpoint = endpoint;
    c->operation = operation;
    c->id = ++rpc->last_id;
    c->single = operation == DSDN_CELESTIA_SUBMIT;
    c->timeout_ms = timeout_ms ? timeout_ms : reads_shares(operation) ? endpoint->data_ms : endpoint->timeout_ms;
    c->answer_max = answer_max && answer_max < most ? answer_max : most;
    dsdn_text_init(&c->request, params.len + 256, 0);
    dsdn_rpc_write_request(&c->request, c->id, dsdn_celestia_operation_method(operation), params);
    int rc = dsdn_text_status(&c->request, error);
    struct dsdn_rpc_call **last = &rpc->calls;
    bool behind = false; /* another call that waits for the same node */
    for (; *last; last = &(*last)->next) behind |= endpoint->policy.rate.round && (*last)->endpoint == endpoint && is_waiting(*last);
    if (!rc && !(behind && is_paced(c))) rc = take_turn(rpc, c, clock_ticks(), &(uint64_t){0}, error);
    if (rc) {
        dsdn_text_free(&c->request);
        free(c);
        return rc;
    }
    *call = *last = c;
    return DSDN_OK;
}

/* Moves calls on without waiting; *pause becomes the time until the next attempt is due.  Whether one ended
 * just now: one that ended before and was not asked about must not keep the caller from waiting. */
static bool step(struct dsdn_rpc *rpc, uint64_t *pause, int *rc, struct dsdn_error *error)
{
    bool ended = false;
    for (struct dsdn_rpc_call *c = rpc->calls; c; c = c->next) {
        struct dsdn_http_answer answer;
        if (!c->done && c->http && dsdn_http_done(c->http, &answer)) {
            judge(rpc, c, &answer);
            ended |= c->done;
        }
    }
    uint64_t now = clock_ticks();
    for (struct dsdn_rpc_call *c = rpc->calls; c; c = c->next) {
        if (!is_waiting(c)) continue;
        int failed = take_turn(rpc, c, now, pause, error);
        if (failed) *rc = failed;
        ended |= c->done;
    }
    return ended;
}

int dsdn_rpc_run(struct dsdn_rpc *rpc, uint32_t timeout_ms, struct dsdn_error *error)
{
    uint64_t pause = timeout_ms;
    int rc = dsdn_http_run(rpc->http, 0, error);
    if (!rc && step(rpc, &pause, &rc, error)) pause = 0;
    if (!rc && pause) {
        rc = dsdn_http_run(rpc->http, (uint32_t)pause, error);
        if (!rc) (void)step(rpc, &pause, &rc, error);
    }
    return rc;
}

const struct dsdn_rpc_end *dsdn_rpc_done(const struct dsdn_rpc_call *call)
{
    return call->done ? &call->end : NULL;
}

void dsdn_rpc_no_retries(struct dsdn_rpc_call *call)
{
    call->single = true;
}

uint64_t dsdn_rpc_silent_ms(const struct dsdn_rpc_call *call)
{
    return call->http ? dsdn_http_silent_ms(call->http) : 0;
}

bool dsdn_rpc_paced(const struct dsdn_rpc *rpc)
{
    uint64_t now = clock_ticks();
    for (const struct dsdn_rpc_call *c = rpc->calls; c; c = c->next)
        if (is_waiting(c) && c->not_before_ms <= now && c->endpoint->policy.rate.round && !c->endpoint->policy.rate.strikes) return true;
    return false;
}

void dsdn_rpc_end_call(struct dsdn_rpc *rpc, struct dsdn_rpc_call *call)
{
    struct dsdn_rpc_call **link = &rpc->calls;
    if (!call) return;
    while (*link != call) link = &(*link)->next;
    *link = call->next;
    dsdn_http_end_call(rpc->http, call->http);
    dsdn_text_free(&call->request);
    free(call);
}

int dsdn_rpc_ask(struct dsdn_rpc *rpc, struct dsdn_endpoint *endpoint, enum dsdn_celestia_operation operation,
                 struct dsdn_view params, struct dsdn_rpc_call **call, struct dsdn_error *error)
{
    int rc = dsdn_rpc_start(rpc, endpoint, operation, params, 0, 0, call, error);
    while (!rc && !dsdn_rpc_done(*call)) rc = dsdn_rpc_run(rpc, 1000, error);
    if (rc && *call) {
        dsdn_rpc_end_call(rpc, *call);
        *call = NULL;
    }
    return rc;
}
