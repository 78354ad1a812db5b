#include "adapters/avail/client.h"

#include "net/clock.h"

#include <stdio.h>

static const char *const route_names[AVAIL_ROUTE_CNT] = {"/v2/status", "/v2/blocks/N", "/v2/blocks/N/header",
                                                         "/v2/blocks/N/data", "/v2/submit", "full_node"};

int avail_client_init(struct avail_client *c, const char *url, uint32_t timeout_ms, struct dsdn_error *error)
{
    size_t len = strlen(url);
    if (len > DSDN_PRIMARY_URL_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the light client's URL is longer than %u characters", DSDN_PRIMARY_URL_MAX);
    int rc = dsdn_http_check(url, error);
    if (rc) return rc;
    *c = (struct avail_client){.timeout_ms = timeout_ms ? timeout_ms : 30000};
    memcpy(c->url, url, url[len - 1] == '/' ? len - 1 : len);
    dsdn_http_shown(c->url, c->name, sizeof c->name);
    for (int i = 0; i < AVAIL_ROUTE_CNT; i++) c->counters[i].method = route_names[i];
    return DSDN_OK;
}

static int start(const struct avail_client *c, struct dsdn_http *http, enum avail_route route, uint64_t block,
                 struct dsdn_http_request request, struct avail_call *call, struct dsdn_error *error)
{
    char url[DSDN_PRIMARY_URL_MAX + 64];
    const char *name = route_names[route], *number = strchr(name, 'N');
    if (number)
        (void)snprintf(url, sizeof url, "%s/v2/blocks/%llu%s%s", c->url, (unsigned long long)block, number + 1,
                       route == AVAIL_DATA ? "?fields=data" : "");
    else
        (void)snprintf(url, sizeof url, "%s%s", c->url, name);
    if (!request.url) request.url = url;
    request.answer_max = route == AVAIL_DATA ? DSDN_HTTP_BODY_MAX : 2u << 20;
    avail_end(http, call);
    call->route = route;
    call->round = c->policy.rate.round;
    if (!request.once) request.coding = http_policy_coding(&c->policy);
    return dsdn_http_start(http, &request, &call->open, error);
}

int avail_get(const struct avail_client *c, struct dsdn_http *http, enum avail_route route, uint64_t block,
              struct avail_call *call, struct dsdn_error *error)
{
    return start(c, http, route, block, (struct dsdn_http_request){.get = true, .timeout_ms = c->timeout_ms}, call, error);
}

int avail_submit(const struct avail_client *c, struct dsdn_http *http, struct dsdn_view body, uint32_t timeout_ms,
                 struct avail_call *call, struct dsdn_error *error)
{
    return start(c, http, AVAIL_SUBMIT, 0, (struct dsdn_http_request){.body = body, .once = true, .timeout_ms = timeout_ms},
                 call, error);
}

int avail_rpc(const struct avail_client *c, struct dsdn_http *http, const char *url, const char *body, struct avail_call *call,
              struct dsdn_error *error)
{
    struct dsdn_http_request request = {.url = url, .body = {(const uint8_t *)body, strlen(body)}, .timeout_ms = c->timeout_ms};
    return start(c, http, AVAIL_RPC, 0, request, call, error);
}

bool avail_done(struct avail_client *c, const struct avail_call *call, struct dsdn_http_answer *answer)
{
    if (!call->open || !dsdn_http_done(call->open, answer)) return false;
    struct dsdn_da_counter *counter = &c->counters[call->route];
    counter->calls++;
    counter->failures += answer->end != DSDN_HTTP_ANSWERED || answer->status != 200;
    counter->microseconds += answer->microseconds;
    if (call->route != AVAIL_SUBMIT)
        http_policy_note(&c->policy, (struct http_attempt){answer, http_judge(answer), call->round, 0}, clock_ticks());
    return true;
}

void avail_end(struct dsdn_http *http, struct avail_call *call)
{
    dsdn_http_end_call(http, call->open);
    call->open = NULL;
}

int avail_failure(const struct dsdn_http_answer *answer, struct dsdn_error *error)
{
    if (answer->end == DSDN_HTTP_ANSWERED) return dsdn_fail(error, DSDN_E_AGAIN, "HTTP status %ld", answer->status);
    return dsdn_fail(error, DSDN_E_AGAIN, "%s%s", dsdn_http_end_text(answer->end),
                     answer->end == DSDN_HTTP_TLS ? dsdn_http_tls_advice(answer) : "");
}

int avail_describe(const struct avail_client *c, const struct avail_call *call, const struct dsdn_http_answer *answer,
                   struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = avail_failure(answer, &why);
    return dsdn_fail(error, rc, "%.200s: %s: %s", c->name, route_names[call->route], why.message);
}
