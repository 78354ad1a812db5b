#include "services/host/submission.h"

#include "log/hash.h"
#include "log/json_value.h"
#include "log/typed.h"
#include "sinks/publish/pool.h"

#include <stdio.h>

enum {
    RESPONSE_MAX = 1 << 20,
    FAILOVER_MS = 5000,     /* timeout while another coordinator is left to try */
    LAST_MS = 15000,        /* timeout of the last one */
    SLOW_BYTES_PER_MS = 16, /* both grow with the time that the bundle takes on a slow link */
};

/* ---- responses ---- */

/* DSDN_POOL_ANSWER_CNT: not a code of the coordinator. */
static enum dsdn_pool_answer pool_code(const char *code)
{
    for (int i = 0; code && i < DSDN_POOL_ANSWER_CNT; i++)
        if (strcmp(code, dsdn_pool_answer_name((enum dsdn_pool_answer)i)) == 0) return (enum dsdn_pool_answer)i;
    return DSDN_POOL_ANSWER_CNT;
}

static enum submission_result foreign(const char *shown, const struct dsdn_http_answer *answer, struct dsdn_error *error)
{
    if (answer->status / 100 == 3 && answer->location)
        dsdn_fail(error, DSDN_E_IO, "%s redirects with HTTP %ld to %.160s; redirects are not followed, so correct --coordinator",
                  shown, answer->status, answer->location);
    else
        dsdn_fail(error, DSDN_E_IO, "%s returned HTTP %ld, and the response is not a coordinator's; %s", shown, answer->status,
                  answer->status == 413 ? "raise the request size limit of the proxy in front of it to 16 MiB"
                                        : "check --coordinator and any proxy in front of it");
    return SUBMISSION_FOREIGN;
}

static enum submission_result classify(const char *shown, const struct dsdn_http_answer *answer, const json_t *root,
                                       struct dsdn_error *error)
{
    const json_t *first = json_array_get(json_object_get(root, "refused"), 0), *refusal = first ? first : root;
    const char *code = json_string_value(json_object_get(refusal, "code"));
    const char *message = json_string_value(json_object_get(refusal, "message"));
    enum dsdn_pool_answer known = pool_code(code);
    long status = answer->status;
    if (!message) message = "";
    /* A captive portal or a web server's default page says 200 to everything. */
    if (status / 100 == 2)
        return json_array_size(json_object_get(root, "accepted")) || (status == 202 && !answer->body.len)
                   ? SUBMISSION_ACCEPTED
                   : foreign(shown, answer, error);
    if (status >= 500 || status == 429 || status == 408) {
        dsdn_fail(error, DSDN_E_AGAIN, "%s: HTTP %ld%s%.40s%s%.160s", shown, status, code ? ": " : "", code ? code : "",
                  *message ? ": " : "", message);
        return status == 429 && known != DSDN_POOL_ANSWER_CNT ? SUBMISSION_BUSY : SUBMISSION_UNAVAILABLE;
    }
    if (status < 400 || known == DSDN_POOL_ANSWER_CNT) return foreign(shown, answer, error);
    dsdn_fail(error, DSDN_E_AUTHORITY, "the coordinator refused the transaction: %s: %.256s", code, message);
    return known == DSDN_POOL_NONCE_USED || known == DSDN_POOL_NONCE_TAKEN ? SUBMISSION_DUPLICATE : SUBMISSION_REFUSED;
}

enum submission_result submission_classify(const char *url, const struct dsdn_http_answer *answer, struct dsdn_error *error)
{
    char shown[96];
    dsdn_http_shown(url, shown, sizeof shown);
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    if (answer->end != DSDN_HTTP_ANSWERED) {
        dsdn_fail(error, DSDN_E_AGAIN, "%s: %s%s", shown, dsdn_http_end_text(answer->end), dsdn_http_tls_advice(answer));
        return SUBMISSION_UNAVAILABLE;
    }
    struct dsdn_json_document document;
    (void)dsdn_json_load(&document, answer->body.bytes, answer->body.len, NULL);
    enum submission_result result = classify(shown, answer, document.root, error);
    dsdn_json_unload(&document);
    error->message[dsdn_shown(error->message, strlen(error->message))] = 0;
    return result;
}

/* ---- failover ---- */

static int send_request(struct submission *s, struct dsdn_error *error)
{
    const struct coordinators *c = s->coordinators;
    char url[COORDINATOR_URL_CAP + 16];
    (void)snprintf(url, sizeof url, "%s/bundles", c->urls[s->at]);
    s->tried++;
    struct dsdn_http_request request = {
        .url = url,
        .body = s->bundle,
        .binary = true,
        .answer_max = RESPONSE_MAX,
        .timeout_ms = (s->tried < c->cnt ? FAILOVER_MS : LAST_MS) + (uint32_t)(s->bundle.len / SLOW_BYTES_PER_MS),
        .once = true};
    return dsdn_http_start(c->http, &request, &s->call, error);
}

int submission_start(struct submission *s, struct coordinators *c, struct dsdn_view bundle, struct dsdn_error *error)
{
    uint8_t hash[32];
    dsdn_sha256(bundle.bytes, bundle.len, hash);
    if (dsdn_equal32(hash, c->accepted)) c->preferred = (c->preferred + 1) % c->cnt;
    *s = (struct submission){.coordinators = c, .bundle = bundle, .at = c->preferred, .error = DSDN_ERROR_INIT};
    return send_request(s, error);
}

enum submission_result submission_poll(struct submission *s)
{
    struct coordinators *c = s->coordinators;
    struct dsdn_error why;
    if (s->result || !dsdn_http_done(s->call, &s->answer)) return s->result;
    enum submission_result result = submission_classify(c->urls[s->at], &s->answer, &why);
    bool configured = s->at < c->configured_cnt;
    if (result == SUBMISSION_FOREIGN && !configured) { /* not the user's mistake, and not the user's to correct */
        result = SUBMISSION_UNAVAILABLE;
        why.code = DSDN_E_AGAIN;
    }
    if (result != SUBMISSION_UNAVAILABLE || configured || !s->error.code) s->error = why;
    if (result == SUBMISSION_ACCEPTED) dsdn_sha256(s->bundle.bytes, s->bundle.len, c->accepted);
    if (result == SUBMISSION_UNAVAILABLE || result == SUBMISSION_FOREIGN) s->at = (s->at + 1) % c->cnt;
    /* A discovered member that refuses everything must not keep the client from the others. */
    bool refused = result != SUBMISSION_ACCEPTED && result != SUBMISSION_UNAVAILABLE;
    c->preferred = refused && !configured ? (s->at + 1) % c->cnt : s->at;
    if (result == SUBMISSION_UNAVAILABLE && s->tried < c->cnt) {
        submission_end(s);
        if (!send_request(s, &s->error)) return SUBMISSION_PENDING;
    }
    return s->result = result;
}

void submission_end(struct submission *s)
{
    if (s->call) dsdn_http_end_call(s->coordinators->http, s->call);
    s->call = NULL;
}
