#include "apps/dsdn/ledger_servers.h"

#include "net/clock.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum { SILENT_MS = 5000, ROUTE_CAP = 192, TURN_MS = 20, PATIENCE_MAX_MS = 60000 };

/* ---- responses ---- */

uint64_t ledger_answer_number(const struct ledger_servers *s, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(s->response.json.root, name));
}

const char *ledger_answer_text(const struct ledger_servers *s, const char *name)
{
    const char *text = json_string_value(json_object_get(s->response.json.root, name));
    return text ? text : "";
}

int ledger_refused(const struct ledger_servers *s, int code, struct dsdn_error *error)
{
    const char *name = ledger_answer_text(s, "code");
    return dsdn_fail(error, code, "the sequencer refused the transaction: %.40s: %.250s%s", name,
                     ledger_answer_text(s, "message"),
                     strcmp(name, "TYPE_DISABLED") == 0 ? "; the sequencer needs the new module and --upgrade"
                                                        : "");
}

/* ---- the list ---- */

int ledger_servers_begin(struct ledger_servers *s, const char *urls, uint64_t timeout_s,
                         struct dsdn_error *error)
{
    static const char separators[] = ", ";
    size_t most = 1;
    for (const char *at = urls; *at; at++) most += strchr(separators, *at) != NULL;
    *s = (struct ledger_servers){.list = calloc(most, sizeof *s->list),
                                 .end_ms = clock_ticks() + 1000 * timeout_s,
                                 .silent_end_ms = clock_ticks() + SILENT_MS,
                                 .patience_ms = LEDGER_PATIENCE_MS};
    if (!s->list) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the ledger's servers");
    for (const char *url = urls; *(url += strspn(url, separators)); url += strcspn(url, separators)) {
        size_t len = strcspn(url, separators);
        while (len && url[len - 1] == '/') len--;
        if (len >= sizeof s->list->url)
            return dsdn_fail(error, DSDN_E_USAGE, "a URL of --coordinator is too long");
        memcpy(s->list[s->cnt++].url, url, len);
    }
    if (!s->cnt) return dsdn_fail(error, DSDN_E_USAGE, "--coordinator has no URL");
    s->url = s->list->url;
    return dsdn_http_new(0, &s->http, error);
}

int ledger_servers_use_token(struct ledger_servers *s, const struct options *o, struct dsdn_error *error)
{
    if (!o->api_token_file) return DSDN_OK;
    for (const struct ledger_server *to = s->list; to < s->list + s->cnt; to++)
        if (!o->allow_plain_http && dsdn_http_exposed(to->url))
            return dsdn_fail(
                error, DSDN_E_USAGE,
                "the token would go to %.200s unencrypted, so nothing was sent; use https://, or "
                "--allow-plain-http on a network that you trust",
                to->url);
    return api_token_header(o->api_token_file, s->authorization, error);
}

void ledger_servers_end(struct ledger_servers *s)
{
    ledger_abandon(s);
    if (s->http) dsdn_http_free(s->http);
    response_free(&s->response);
    free(s->list);
    *s = (struct ledger_servers){.cnt = 0};
}

/* ---- requests side by side ---- */

int ledger_start(struct ledger_servers *s, struct ledger_server *to, const struct ledger_call *request,
                 struct dsdn_error *error)
{
    char url[sizeof to->url + ROUTE_CAP];
    assert(!to->call);
    (void)snprintf(url, sizeof url, "%s%s", to->url, request->path);
    to->wanted = request->wanted;
    to->silent_ms = request->silent_ms;
    const bool is_post = request->body.bytes;
    const struct dsdn_http_request http = {.url = url,
                                           .authorization = *s->authorization ? s->authorization : NULL,
                                           .header = request->header,
                                           .body = request->body,
                                           .timeout_ms = PATIENCE_MAX_MS,
                                           .get = !is_post,
                                           .once = is_post};
    return dsdn_http_start(s->http, &http, &to->call, error);
}

static void end_call(struct ledger_servers *s, struct ledger_server *server)
{
    if (server->call) dsdn_http_end_call(s->http, server->call);
    server->call = NULL;
}

void ledger_abandon(struct ledger_servers *s)
{
    for (size_t i = 0; i < s->cnt; i++) end_call(s, &s->list[i]);
}

bool ledger_is_asking(const struct ledger_servers *s)
{
    for (size_t i = 0; i < s->cnt; i++)
        if (s->list[i].call) return true;
    return false;
}

/* With a single URL there is no better one, and the caller names the mismatch. */
static bool is_foreign(const struct ledger_servers *s, const uint8_t genesis[32])
{
    return s->cnt > 1 && !dsdn_zero32(s->genesis) && !dsdn_zero32(genesis) &&
           !dsdn_equal32(s->genesis, genesis);
}

static void read_genesis(struct ledger_server *server)
{
    const char *stamp = dsdn_http_header(server->call, "x-dsdn-state");
    struct dsdn_json_document state;
    if (dsdn_json_load(&state, stamp, strlen(stamp), NULL)) return;
    (void)dsdn_json_hex(json_object_get(state.root, "genesis"), server->genesis, sizeof server->genesis);
    dsdn_json_unload(&state);
}

static int fail_unauthorized(struct ledger_servers *s, struct dsdn_error *error)
{
    s->was_unauthorized = true;
    if (*s->authorization)
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s does not accept the token of --api-token-file", s->url);
    return dsdn_fail(error, DSDN_E_USAGE, "%.200s needs a token; pass it with --api-token-file", s->url);
}

static int read_response(struct ledger_servers *s, const struct ledger_server *from,
                         const struct dsdn_http_answer *answer, struct dsdn_error *error)
{
    const bool has_answered = answer->end == DSDN_HTTP_ANSWERED;
    if (has_answered && answer->status == HTTP_UNAUTHORIZED) return fail_unauthorized(s, error);
    if (has_answered && is_foreign(s, from->genesis))
        return dsdn_fail(error, DSDN_E_IO, "%.200s has another ledger", from->url);
    return response_take(from->url, from->wanted.member ? &from->wanted : NULL, answer, &s->response, error);
}

static int take_response(struct ledger_servers *s, struct ledger_server *from,
                         const struct dsdn_http_answer *answer, struct dsdn_error *error)
{
    response_free(&s->response);
    s->url = from->url;
    if (answer->end == DSDN_HTTP_ANSWERED) read_genesis(from);
    /* One of several that is silent may only be slow. */
    if (answer->end == DSDN_HTTP_ANSWERED || (answer->end == DSDN_HTTP_TIMEOUT && s->cnt > 1))
        s->silent_end_ms = s->end_ms;
    const int rc = read_response(s, from, answer, error);
    end_call(s, from);
    return rc;
}

int ledger_await(struct ledger_servers *s, struct ledger_server **from, struct dsdn_error *error)
{
    for (*from = s->list; *from < s->list + s->cnt; ++*from) {
        struct dsdn_http_answer answer;
        if (!(*from)->call) continue;
        if (dsdn_http_done((*from)->call, &answer)) return take_response(s, *from, &answer, error);
        if (dsdn_http_silent_ms((*from)->call) > (*from)->silent_ms)
            return take_response(s, *from, &(struct dsdn_http_answer){.end = DSDN_HTTP_TIMEOUT, .detail = ""},
                                 error);
    }
    *from = NULL;
    if (ledger_is_asking(s)) return dsdn_http_run(s->http, TURN_MS, error);
    clock_sleep(TURN_MS);
    return DSDN_OK;
}

/* ---- the best server ---- */

static bool is_unavailable(const struct ledger_servers *s)
{
    return s->response.status == HTTP_TOO_MANY || s->response.status >= HTTP_SERVER_ERROR;
}

static enum ledger_rank rank_of_answer(const struct ledger_servers *s)
{
    if (!*ledger_answer_text(s, "genesis")) return RANK_NO_LEDGER;
    if (*ledger_answer_text(s, "stale")) return RANK_STALE;
    return strcmp(ledger_answer_text(s, "no_preconfirmations"), "NOT_SEQUENCER") == 0 ? RANK_STANDBY
                                                                                      : RANK_SEQUENCER;
}

/* Of those that have answered so far.  NULL if there is none, or if an earlier URL may yet name the ledger.
 */
static struct ledger_server *best_server(struct ledger_servers *s)
{
    struct ledger_server *best = NULL;
    for (struct ledger_server *server = s->list; server < s->list + s->cnt; server++) {
        if (dsdn_zero32(s->genesis) && server->call) return NULL;
        if (server->rank == RANK_FAILED || is_foreign(s, server->genesis)) continue;
        if (dsdn_zero32(s->genesis)) memcpy(s->genesis, server->genesis, sizeof s->genesis);
        if (!best || server->rank > best->rank) best = server;
    }
    return best;
}

/* Gives the reason of each server.  Waiting does not help against a refused token. */
static int fail_everywhere(const struct ledger_servers *s, struct dsdn_error *error)
{
    char reasons[sizeof error->message - sizeof "; and 18446744073709551615 more"] = "";
    size_t len = 0, unnamed = 0;
    int code = DSDN_E_IO;
    for (const struct ledger_server *server = s->list; server < s->list + s->cnt; server++) {
        const char *why = server->why.message;
        if (server->why.code == DSDN_E_USAGE) code = DSDN_E_USAGE;
        if (!*why) continue;
        if (len && len + strlen("; ") + strlen(why) >= sizeof reasons)
            unnamed++;
        else
            len += (size_t)snprintf(reasons + len, sizeof reasons - len, "%s%s", len ? "; " : "", why);
    }
    return unnamed ? dsdn_fail(error, code, "%s; and %zu more", reasons, unnamed)
                   : dsdn_fail(error, code, "%s", reasons);
}

static int fail_unavailable(const struct ledger_servers *s, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const int rc = response_error(&s->response, &why);
    return dsdn_fail(error, rc, "%.150s: %.200s", s->url, why.message);
}

/* IO: none is usable now. */
static int choose_server(struct ledger_servers *s, struct dsdn_error *error)
{
    struct ledger_server *from, *best = NULL;
    int rc = DSDN_OK;
    for (size_t i = 0; i < s->cnt && !rc; i++) {
        s->list[i].rank = RANK_FAILED;
        s->list[i].why = (struct dsdn_error)DSDN_ERROR_INIT;
        rc = ledger_start(s, &s->list[i], &(struct ledger_call){"/ledger", .silent_ms = s->patience_ms},
                          error);
    }
    while (!rc && ledger_is_asking(s) && !(best && best->rank == RANK_SEQUENCER)) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        int failed = ledger_await(s, &from, &why);
        if (!from) {
            if (failed) rc = dsdn_fail(error, failed, "%s", why.message);
            continue;
        }
        if (!failed && is_unavailable(s)) failed = fail_unavailable(s, &why);
        if (failed) from->why = why;
        from->rank = failed ? RANK_FAILED : rank_of_answer(s);
        best = best_server(s);
    }
    ledger_abandon(s);
    s->chosen = rc ? NULL : best;
    return rc || best ? rc : fail_everywhere(s, error);
}

int ledger_ask_once(struct ledger_servers *s, const char *path, const char *header, struct dsdn_error *error)
{
    struct ledger_server *from = NULL;
    int rc = ledger_start(s, s->chosen,
                          &(struct ledger_call){path, .header = header,
                                                .silent_ms = s->cnt > 1 ? s->patience_ms : PATIENCE_MAX_MS},
                          error);
    while (!rc && !from) rc = ledger_await(s, &from, error);
    ledger_abandon(s);
    return from && is_unavailable(s) ? response_error(&s->response, error) : rc;
}

int ledger_ask(struct ledger_servers *s, const char *route, const char *name, struct dsdn_error *error)
{
    char path[ROUTE_CAP];
    (void)snprintf(path, sizeof path, "%s%s", route, name);
    for (;; clock_sleep(LEDGER_POLL_MS)) {
        const uint64_t begun_ms = clock_ticks();
        if (s->cnt == 1) s->chosen = s->list;
        int rc = s->chosen ? DSDN_OK : choose_server(s, error);
        if (!rc) rc = ledger_ask_once(s, path, NULL, error);
        if (!rc) s->patience_ms = LEDGER_PATIENCE_MS;
        if (rc != DSDN_E_IO) return rc;
        s->chosen = NULL;
        if (clock_ticks() >= s->end_ms || clock_ticks() >= s->silent_end_ms) return rc;
        if (clock_ticks() - begun_ms >= s->patience_ms && s->patience_ms < PATIENCE_MAX_MS)
            s->patience_ms *= 2;
    }
}
