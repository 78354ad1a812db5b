#include "products/storage/client/arweave/server.h"

#include "products/storage/client/folders/meter.h"
#include "log/typed.h"
#include "net/clock.h"
#include "net/http.h"
#include "net/url.h"

#include <stdarg.h>
#include <stdlib.h>
#include <strings.h>

enum {
    URL_CAP = 2048,
    PATH_CAP = 128,
    BODY_MAX = 17 << 20, /* 12 MiB of data in base64, and a header */
    TURN_MS = 50,
    SILENCE_MS = 120000,
    FIRST_PAUSE_MS = 200,
    DOUBLINGS_MAX = 6,
    FAILURES_MAX = 5, /* in a row */
    REDIRECTS_MAX = 5,
    DEFAULT_TIMEOUT_S = 600,
};

struct exchange {
    struct arweave_server *server;
    char url[URL_CAP];
    const char *body;                  /* NULL: GET */
    struct arweave_download *download; /* may be NULL */
    uint64_t unwanted;                 /* leading bytes to drop if the server ignores the range */
    struct dsdn_error write_error;
    struct dsdn_http_answer answer;
};

int arweave_server_open(struct arweave_server *s, struct dsdn *client, const char *url,
                        struct dsdn_waiter waiter, struct dsdn_error *error)
{
    *s = (struct arweave_server){.client = client, .url = url};
    if (strlen(url) >= URL_CAP - PATH_CAP)
        return dsdn_fail(error, DSDN_E_USAGE, "the URL of --server is too long");
    dsdn_http_shown(url, s->shown, sizeof s->shown);
    int rc = arweave_stage_open(&s->stage, client->options.home, waiter, error);
    return rc ? rc : dsdn_http_new(0, &s->http, error);
}

static void forget_response(struct arweave_server *s)
{
    if (s->call) dsdn_http_end_call(s->http, s->call);
    if (s->document.root) dsdn_json_unload(&s->document);
    s->call = NULL;
    s->document.root = NULL;
    s->status = 0;
    s->body = arweave_view("");
}

void arweave_server_close(struct arweave_server *s)
{
    forget_response(s);
    if (s->http) dsdn_http_free(s->http);
    arweave_stage_close(&s->stage);
}

/* ---- waiting ---- */

static uint64_t timeout_ms(const struct arweave_server *s)
{
    return UINT64_C(1000) * (s->client->options.timeout_s ? s->client->options.timeout_s : DEFAULT_TIMEOUT_S);
}

static int give_turn(const struct arweave_server *s, struct dsdn_error *error)
{
    return s->stage.waiter.check(s->stage.waiter.self, error);
}

bool arweave_has_patience(const struct arweave_server *s, const struct arweave_patience *patience)
{
    return patience->waited_ms < timeout_ms(s);
}

int arweave_pause(const struct arweave_server *s, struct arweave_patience *patience, uint64_t least_ms,
                  struct dsdn_error *error)
{
    uint64_t pause_ms = (uint64_t)FIRST_PAUSE_MS
                        << (patience->pause_cnt < DOUBLINGS_MAX ? patience->pause_cnt : DOUBLINGS_MAX);
    int rc = DSDN_OK;
    if (pause_ms < least_ms) pause_ms = least_ms;
    patience->pause_cnt++;
    patience->waited_ms += pause_ms;
    for (uint64_t end = clock_ticks() + pause_ms; clock_ticks() < end && !(rc = give_turn(s, error));)
        clock_sleep(TURN_MS);
    return rc;
}

void arweave_show_progress(const struct arweave_server *s, uint64_t done, uint64_t total)
{
    char size[METER_SIZE_CAP];
    if (done > ARWEAVE_CHUNK_MAX)
        agent_progress(s->client,
                       &(struct dsdn_progress){.done = done, .total = total, .text = meter_size(done, size)});
}

/* ---- one attempt ---- */

static bool receive(void *self, const uint8_t *bytes, size_t len)
{
    struct exchange *x = self;
    struct arweave_download *d = x->download;
    if (dsdn_http_is_partial(x->server->call)) x->unwanted = 0;
    size_t dropped = x->unwanted < len ? (size_t)x->unwanted : len;
    x->unwanted -= dropped;
    d->has_more = len - dropped > d->to.len - d->received;
    const struct dsdn_view wanted = {bytes + dropped,
                                     d->has_more ? (size_t)(d->to.len - d->received) : len - dropped};
    if (arweave_stage_write(&x->server->stage, d->to.at + d->received, wanted, &x->write_error)) return false;
    d->received += wanted.len;
    return !d->has_more;
}

static int await_response(struct exchange *x, struct dsdn_error *error)
{
    const struct arweave_server *s = x->server;
    int rc = DSDN_OK;
    while (!rc && !dsdn_http_done(s->call, &x->answer)) {
        uint64_t silent_ms = dsdn_http_silent_ms(s->call);
        x->answer = (struct dsdn_http_answer){.end = DSDN_HTTP_TIMEOUT, .detail = ""};
        if (silent_ms > SILENCE_MS || silent_ms > timeout_ms(s)) break;
        rc = dsdn_http_run(s->http, TURN_MS, error);
        if (!rc) rc = give_turn(s, error);
        if (x->download) arweave_show_progress(s, x->download->received, x->download->to.len);
    }
    return x->write_error.code ? client_fail(error, &x->write_error) : rc;
}

/* The status stays 0 if there is no complete response. */
static int attempt(struct exchange *x, struct dsdn_error *error)
{
    struct arweave_server *s = x->server;
    const struct arweave_download *d = x->download;
    x->unwanted = d ? d->from + d->received : 0;
    const struct dsdn_http_request request = {.url = x->url,
                                              .body = arweave_view(x->body),
                                              .get = !x->body,
                                              .answer_max = BODY_MAX,
                                              .timeout_ms = INT32_MAX,
                                              .stream = d ? receive : NULL,
                                              .self = x,
                                              .from = x->unwanted};
    forget_response(s);
    int rc = dsdn_http_start(s->http, &request, &s->call, error);
    if (rc || (rc = await_response(x, error))) return rc;
    if (x->answer.end == DSDN_HTTP_ANSWERED)
        s->status = dsdn_http_is_partial(s->call) ? ARWEAVE_OK : x->answer.status;
    if (s->status && x->answer.body.len) s->body = x->answer.body;
    if (d && d->has_more) s->status = ARWEAVE_OK;
    return DSDN_OK;
}

/* ---- redirects ---- */

/* Gateways serve each ID from a subdomain of its own.  A server must not send us to other machines of our
 * network. */
static bool may_follow(const char *server, const char *target)
{
    struct dsdn_url own, next;
    if (strlen(target) >= URL_CAP || dsdn_http_check(target, NULL) ||
        (dsdn_http_exposed(target) && !dsdn_http_exposed(server)))
        return false;
    if (!dsdn_url_parse(server, &own) || !dsdn_url_parse(target, &next)) return false;
    const char *parent = strchr(next.host, '.');
    return strcasecmp(next.host, own.host) == 0 || (parent && strcasecmp(parent + 1, own.host) == 0);
}

static int follow(struct exchange *x, uint32_t redirect_cnt, struct dsdn_error *error)
{
    (void)snprintf(x->url, sizeof x->url, "%s", x->answer.location);
    if (redirect_cnt > REDIRECTS_MAX)
        return dsdn_fail(error, DSDN_E_IO, "%s redirects too often", x->server->shown);
    if (may_follow(x->server->url, x->answer.location)) return DSDN_OK;
    x->url[dsdn_shown(x->url, strlen(x->url))] = 0;
    return dsdn_fail(error, DSDN_E_IO,
                     "%.100s redirects to %.150s; to use that server, name it with --server",
                     x->server->shown, x->url);
}

/* ---- requests ---- */

static int give_up(struct exchange *x, struct dsdn_error *error)
{
    struct arweave_server *s = x->server;
    s->gave_up = true;
    if (s->status)
        return dsdn_fail(error, DSDN_E_IO,
                         "%s limits the rate of requests for longer than --timeout; try again later",
                         s->shown);
    return dsdn_fail(error, DSDN_E_IO, "the request to %s failed: %s%s", s->shown,
                     dsdn_http_end_text(x->answer.end), dsdn_http_tls_advice(&x->answer));
}

/* Any request may be repeated, since Arweave takes a transaction or a chunk only once. */
static int exchange(struct exchange *x, const char *path, struct dsdn_error *error)
{
    struct arweave_server *s = x->server;
    struct arweave_patience patience = {0};
    uint32_t failure_cnt = 0, redirect_cnt = 0;
    int rc = DSDN_OK;
    (void)snprintf(x->url, sizeof x->url, "%s%s%s", s->url, s->url[strlen(s->url) - 1] == '/' ? "" : "/",
                   path);
    while (!rc) {
        uint64_t began_ms = clock_ticks(), had = x->download ? x->download->received : 0;
        if ((rc = attempt(x, error))) break;
        if (s->status && x->answer.location && !(x->body && s->status == ARWEAVE_KEPT_BRIEFLY)) {
            rc = follow(x, ++redirect_cnt, error);
            continue;
        }
        if (s->status && s->status != ARWEAVE_SLOW_DOWN && s->status < ARWEAVE_SERVER_ERROR) break;
        patience.waited_ms += clock_ticks() - began_ms;
        if (x->download && x->download->received - had >= DSDN_HTTP_PROGRESS) {
            patience = (struct arweave_patience){0};
            failure_cnt = 0;
        }
        uint64_t asked_ms = UINT64_C(1000) * x->answer.retry_after_s;
        failure_cnt += s->status != ARWEAVE_SLOW_DOWN;
        if (failure_cnt == FAILURES_MAX || patience.waited_ms + asked_ms >= timeout_ms(s))
            return s->status >= ARWEAVE_SERVER_ERROR ? DSDN_OK : give_up(x, error);
        if (s->status == ARWEAVE_SLOW_DOWN && !patience.pause_cnt)
            agent_info(s->client, "%s limits the rate of requests; waiting", s->shown);
        rc = arweave_pause(s, &patience, asked_ms, error);
    }
    return rc;
}

int arweave_get(struct arweave_server *s, struct dsdn_error *error, const char *path_format, ...)
{
    char path[PATH_CAP];
    va_list arguments;
    va_start(arguments, path_format);
    (void)vsnprintf(path, sizeof path, path_format, arguments);
    va_end(arguments);
    return exchange(&(struct exchange){.server = s}, path, error);
}

int arweave_post(struct arweave_server *s, const char *path, json_t *body, struct dsdn_error *error)
{
    char *text = json_dumps(body, JSON_COMPACT);
    json_decref(body);
    int rc = text ? exchange(&(struct exchange){.server = s, .body = text}, path, error)
                  : arweave_no_memory(error);
    if (rc) forget_response(s);
    free(text);
    return rc;
}

int arweave_download(struct arweave_server *s, const char *route, const char *id,
                     struct arweave_download *download, struct dsdn_error *error)
{
    char path[PATH_CAP];
    (void)snprintf(path, sizeof path, "%s%s", route, id);
    return exchange(&(struct exchange){.server = s, .download = download}, path, error);
}

/* ---- responses ---- */

const json_t *arweave_json(struct arweave_server *s)
{
    if (s->status == ARWEAVE_OK && !s->document.root &&
        dsdn_json_load(&s->document, s->body.bytes, s->body.len, NULL))
        s->document.root = NULL;
    return s->document.root;
}

bool arweave_body_has(const struct arweave_server *s, const char *text)
{
    return memmem(s->body.bytes, s->body.len, text, strlen(text)) != NULL;
}

int arweave_unexpected(const struct arweave_server *s, const char *request, struct dsdn_error *error)
{
    char quote[64];
    size_t len = s->body.len < sizeof quote ? s->body.len : sizeof quote;
    memcpy(quote, s->body.bytes, len);
    return dsdn_fail(error, DSDN_E_IO, "%.100s answered %s with status %ld: \"%.*s\"", s->shown, request,
                     s->status, (int)dsdn_shown(quote, len), quote);
}
