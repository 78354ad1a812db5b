/* logs.c: the standard error of a deployment: from its bucket, or for a handler from the gateway. */
#include "products/compute/client/deploy/store.h"

#include "products/compute/client/deploy/service/service.h"
#include "log/json_value.h"
#include "net/http.h"
#include "products/compute/workload/answer.h"
#include "products/compute/handler/logbook.h"

#include <stdlib.h>

enum { TIMEOUT_MS = 30000, TURN_MS = 100, POLL_MS = 1000, QUERY_CAP = 32 };

static int refused(const char *gateway, const struct dsdn_http_answer *answer, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    if (answer->end != DSDN_HTTP_ANSWERED)
        return dsdn_fail(error, DSDN_E_IO, "asking the gateway at %.200s: %s; --gateway selects another", gateway, dsdn_http_end_text(answer->end));
    if (answer->status == 404) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the gateway at %.200s does not run this handler; it needs --apps", gateway);
    bool is_json = answer->body.len && !dsdn_json_load(&document, answer->body.bytes, answer->body.len, NULL);
    const char *message = is_json ? json_string_value(json_object_get(document.root, "message")) : NULL;
    dsdn_fail(error, DSDN_E_IO, "the gateway at %.150s answered %ld: %.150s", gateway, answer->status, message ? message : "no reason was given");
    if (is_json) dsdn_json_unload(&document);
    return DSDN_E_IO;
}

static void tail_init(struct deploy_tail *t, const struct store *s, const struct deployment *d)
{
    const struct dsdn_options *o = &s->client->options;
    *t = (struct deploy_tail){.open = true, .key = s->space->key, .gateway = s->options->gateway ? s->options->gateway : DEPLOY_GATEWAY,
                              .cancelled = o->cancelled, .self = o->self};
    memcpy(t->site, d->id, sizeof t->site);
    memcpy(t->url, d->url, sizeof t->url);
}

static int check_cancelled(const struct deploy_tail *t, struct dsdn_error *error)
{
    return t->cancelled && t->cancelled(t->self) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped") : DSDN_OK;
}

/* *log ends with a zero byte.  *passing: the failure may end by itself. */
static int ask_gateway(const struct deploy_tail *t, const char *query, uint8_t **log, size_t *len, bool *passing, struct dsdn_error *error)
{
    char url[DEPLOY_URL_CAP + sizeof LOGBOOK_PATH + QUERY_CAP], host[DEPLOY_URL_CAP], proof[LOGBOOK_PROOF_CAP], header[LOGBOOK_PROOF_CAP + 32];
    const char *authority = strstr(t->url, "//") + 2;
    struct dsdn_http *http = NULL;
    struct dsdn_http_call *call = NULL;
    struct dsdn_http_answer answer = {.status = 0};
    (void)snprintf(url, sizeof url, "%s%s%s", t->url, &LOGBOOK_PATH[1], query);
    (void)snprintf(host, sizeof host, "%.*s", (int)strcspn(authority, ":/"), authority);
    logbook_prove(&t->key, t->site, host, clock_time(), proof);
    (void)snprintf(header, sizeof header, "Authorization: %s", proof);
    const struct dsdn_http_request request = {.url = url, .authorization = header, .answer_max = 2 * LOGBOOK_BYTES, .timeout_ms = TIMEOUT_MS, .get = true};
    int rc = dsdn_http_new(1, &http, error);
    if (!rc) rc = dsdn_http_start(http, &request, &call, error);
    while (!rc && !dsdn_http_done(call, &answer))
        if (!(rc = check_cancelled(t, error))) rc = dsdn_http_run(http, TURN_MS, error);
    *passing = !rc && (answer.end != DSDN_HTTP_ANSWERED || answer.status == 429 || answer.status >= 500);
    if (!rc && (answer.end != DSDN_HTTP_ANSWERED || answer.status != 200)) rc = refused(t->gateway, &answer, error);
    if (!rc && !(*log = calloc(1, answer.body.len + 1))) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a log");
    if (*log && (*len = answer.body.len)) memcpy(*log, answer.body.bytes, *len);
    if (call) dsdn_http_end_call(http, call);
    if (http) dsdn_http_free(http);
    return rc;
}

/* The response is a position, and then the lines from there on. */
static int take_lines(struct deploy_tail *t, uint8_t *log, size_t *len, struct dsdn_error *error)
{
    char *text = (char *)log, *end;
    uint64_t position = strtoull(text, &end, 10);
    if (end == text || *end != '\n') return dsdn_fail(error, DSDN_E_MALFORMED, "the gateway at %.200s sent a log without a position", t->gateway);
    *len -= (size_t)(end + 1 - text);
    memmove(log, end + 1, *len);
    t->missed = t->position && position != t->position;
    t->position = position + *len;
    return DSDN_OK;
}

int deploy_tail_next(struct deploy_tail *t, uint8_t **log, size_t *len, struct dsdn_error *error)
{
    char query[QUERY_CAP];
    bool passing = false;
    int rc = DSDN_OK;
    *log = NULL;
    *len = 0;
    for (uint32_t ms = 0; t->answered && ms < POLL_MS && !(rc = check_cancelled(t, error)); ms += TURN_MS) clock_sleep(TURN_MS);
    (void)snprintf(query, sizeof query, "?from=%llu", (unsigned long long)t->position);
    if (!rc) rc = ask_gateway(t, query, log, len, &passing, error);
    if (rc && passing && t->answered) return DSDN_E_AGAIN;
    t->answered = true;
    return rc ? rc : take_lines(t, *log, len, error);
}

void deploy_tail_close(struct deploy_tail *t)
{
    dsdn_sign_wipe(&t->key);
}

static int read_handler_log(const struct store *s, const struct deployment *d, uint8_t **log, size_t *len, struct dsdn_error *error)
{
    struct deploy_tail t;
    bool passing;
    tail_init(&t, s, d);
    int rc = ask_gateway(&t, "", log, len, &passing, error);
    deploy_tail_close(&t);
    return rc;
}

static int read_log(struct store *s, const struct deployment *d, uint8_t **log, size_t *len, struct dsdn_error *error)
{
    if (d->spec.runs == INTENT_RUNS_NOTHING) return dsdn_fail(error, DSDN_E_USAGE, "%s is a static site, and has no log", d->name);
    if (d->spec.runs == INTENT_RUNS_AT_GATEWAY) return read_handler_log(s, d, log, len, error);
    if (d->spec.site) return dsdn_fail(error, DSDN_E_USAGE, "%s is private, so its handler runs in `dsdn open`, which prints its lines", d->name);
    if (d->outcome == DEPLOY_NOT_RUN) return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s has no result; deploy it again to run it", d->name);
    return store_read(s, s->bucket, DEPLOY_LOG, DSDN_ANSWER_HEAD, log, len, error);
}

int deploy_logs(struct dsdn *client, const struct deploy_options *options, struct deploy_tail *tail, uint8_t **log, size_t *len,
                struct dsdn_error *error)
{
    struct deployment d;
    struct store s;
    *log = NULL;
    *len = 0;
    int rc = store_find(&s, client, options, false, &d, error);
    if (!rc && d.intent.type == INTENT_SERVICE) {
        struct dsdn_buffer text = {.bytes = NULL};
        (void)store_close(&s, DSDN_OK);
        if (!(rc = dsdn_buffer_reserve(&text, 1, error))) rc = services_logs(client, options, false, services_collect, &text, error);
        *log = text.bytes;
        *len = text.len;
        return rc;
    }
    if (!rc && tail && d.spec.runs == INTENT_RUNS_AT_GATEWAY)
        tail_init(tail, &s, &d);
    else if (!rc)
        rc = read_log(&s, &d, log, len, error);
    return store_close(&s, rc);
}
