#include "products/phantom/node/client.h"

#include "log/typed.h"
#include "net/clock.h"

#include <stdio.h>

enum { PATH_LEN_MAX = 16384, TIMEOUT_MS = 90000, RETRY_MS = 200 };

int phantom_client_open(struct phantom_client *c, const char *url, struct dsdn_error *error)
{
    size_t len = strlen(url);
    *c = (struct phantom_client){0};
    if (len >= sizeof c->url) return dsdn_fail(error, DSDN_E_USAGE, "the node's URL is too long");
    while (len && url[len - 1] == '/') len--;
    memcpy(c->url, url, len);
    if (dsdn_http_check(c->url, NULL))
        return dsdn_fail(error, DSDN_E_USAGE, "invalid URL of the node; use the form http://localhost:45840, without a user, password or query");
    return dsdn_http_new(1, &c->http, error);
}

static void forget_response(struct phantom_client *c)
{
    if (c->response.root) dsdn_json_unload(&c->response);
    c->response.root = NULL;
}

void phantom_client_close(struct phantom_client *c)
{
    forget_response(c);
    if (c->http) dsdn_http_free(c->http);
    c->http = NULL;
}

const char *phantom_client_text(const struct phantom_client *c, const char *key)
{
    const char *text = json_string_value(json_object_get(c->response.root, key));
    return text ? text : "";
}

static int refusal(const struct phantom_client *c, int code, const char *what, struct dsdn_error *error)
{
    char message[256];
    (void)snprintf(message, sizeof message, "%s", phantom_client_text(c, "message"));
    return dsdn_fail(error, code, "%s: %.*s", what, (int)dsdn_shown(message, strlen(message)), message);
}

static int read_response(struct phantom_client *c, const struct dsdn_http_answer *answer, struct dsdn_error *error)
{
    char shown[128];
    dsdn_http_shown(c->url, shown, sizeof shown);
    if (answer->end != DSDN_HTTP_ANSWERED) return dsdn_fail(error, DSDN_E_AGAIN, "cannot reach %s: %s", shown, dsdn_http_end_text(answer->end));
    if (!answer->body.len || dsdn_json_load(&c->response, answer->body.bytes, answer->body.len, NULL)) {
        c->response.root = NULL;
        return dsdn_fail(error, answer->status >= 500 ? DSDN_E_AGAIN : DSDN_E_FORMAT, "%s did not respond like a Phantom node", shown);
    }
    if (answer->status < 300) return DSDN_OK;
    return refusal(c, answer->status >= 500 ? DSDN_E_AGAIN : DSDN_E_USAGE, "the node refused the request", error);
}

int phantom_client_call(struct phantom_client *c, const char *path, struct dsdn_view body, struct dsdn_error *error)
{
    char url[sizeof c->url + PATH_LEN_MAX];
    const struct dsdn_http_request request = {.url = url, .body = body, .binary = true, .timeout_ms = TIMEOUT_MS, .get = !body.len};
    struct dsdn_http_answer answer;
    struct dsdn_http_call *call;
    (void)snprintf(url, sizeof url, "%s%s", c->url, path);
    forget_response(c);
    int rc = dsdn_http_start(c->http, &request, &call, error);
    if (rc) return rc;
    while (!rc && !dsdn_http_done(call, &answer))
        rc = c->stopped && *c->stopped ? dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted") : dsdn_http_run(c->http, 100, error);
    if (!rc) rc = read_response(c, &answer, error);
    dsdn_http_end_call(c->http, call);
    return rc;
}

int phantom_client_apply(struct phantom_client *c, uint32_t shard, const char *type, struct dsdn_view payload, struct dsdn_error *error)
{
    char path[128];
    (void)snprintf(path, sizeof path, "/shards/%u/events?type=%s&wait=10", shard, type);
    for (;; clock_sleep(RETRY_MS)) {
        int rc = phantom_client_call(c, path, payload, error);
        if (rc && rc != DSDN_E_AGAIN) return rc;
        const char *status = rc ? "pending" : phantom_client_text(c, "status");
        if (strcmp(status, "applied") == 0) return DSDN_OK;
        if (strcmp(status, "pending") != 0) return refusal(c, DSDN_E_USAGE, "the event was rejected", error);
    }
}
