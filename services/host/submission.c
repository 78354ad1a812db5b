#include "services/host/submission.h"

#include "adapters/p2p/routing.h"
#include "log/hash.h"
#include "log/json_value.h"
#include "log/typed.h"
#include "sinks/publish/pool.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    RESPONSE_MAX = 1 << 20,
    FAILOVER_MS = 5000,     /* timeout while another coordinator is left to try */
    LAST_MS = 15000,        /* timeout of the last one */
    SLOW_BYTES_PER_MS = 16, /* both grow with the time that the bundle takes on a slow link */
};

/* ---- responses ---- */

unsigned submission_status_of(unsigned answer)
{
    static const unsigned status[DSDN_POOL_ANSWER_CNT] = {
        [DSDN_POOL_ACCEPTED] = 202,   [DSDN_POOL_KNOWN] = 202,         [DSDN_POOL_MALFORMED] = 400,
        [DSDN_POOL_WRONG_KIND] = 400, [DSDN_POOL_TOO_LARGE] = 413,     [DSDN_POOL_TYPE_DISABLED] = 422,
        [DSDN_POOL_NONCE_USED] = 409, [DSDN_POOL_NONCE_FAR] = 422,     [DSDN_POOL_NONCE_TAKEN] = 409,
        [DSDN_POOL_EXPIRED] = 422,    [DSDN_POOL_BAD_SIGNATURE] = 403, [DSDN_POOL_AUTHOR_FULL] = 429,
        [DSDN_POOL_POOL_FULL] = 503,  [DSDN_POOL_UNAVAILABLE] = 503,   [DSDN_POOL_AUTHOR_UNKNOWN] = 403,
        [DSDN_POOL_FEE_TOO_LOW] = 402, [DSDN_POOL_OUT_OF_GAS] = 422,
    };
    return status[answer];
}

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

/* ---- the peers ---- */

_Static_assert((int)DSDN_POOL_KNOWN == ANSWER_KNOWN && DSDN_POOL_OUT_OF_GAS == 16, "the peer protocol carries these numbers");

/* What the pool would say of a bundle that our own state refuses. */
static enum dsdn_pool_answer code_of(enum gate_refusal refusal)
{
    return refusal == REFUSAL_NONCE_USED      ? DSDN_POOL_NONCE_USED
           : refusal == REFUSAL_EXPIRED       ? DSDN_POOL_EXPIRED
           : refusal == REFUSAL_TOO_LARGE     ? DSDN_POOL_TOO_LARGE
           : refusal == REFUSAL_BAD_SIGNATURE ? DSDN_POOL_BAD_SIGNATURE
                                              : DSDN_POOL_MALFORMED;
}

static char *body_of(const struct delivery_result *d, enum dsdn_pool_answer code)
{
    char id[65];
    dsdn_hex_encode(d->id, 32, id);
    json_t *root = code <= DSDN_POOL_KNOWN
                       ? json_pack("{s:[s], s:[]}", "accepted", id, "refused")
                       : json_pack("{s:[], s:[{s:i, s:s?, s:s, s:s}]}", "accepted", "refused", "index", 0, "id", dsdn_zero32(d->id) ? NULL : id,
                                   "code", dsdn_pool_answer_name(code), "message", d->refusal ? gate_refusal_text(d->refusal) : d->answer.text);
    char *text = json_dumps(root, JSON_COMPACT);
    json_decref(root);
    return text;
}

/* Puts the answer into the form of an HTTP response, so that callers treat both routes alike. */
static enum submission_result classify_delivery(struct submission *s, const struct delivery_result *d, struct dsdn_error *error)
{
    unsigned code = d->end == DELIVERY_ANSWERED ? d->answer.code : d->end == DELIVERY_INVALID ? code_of(d->refusal) : DSDN_POOL_ANSWER_CNT;
    s->answer = (struct dsdn_http_answer){.end = DSDN_HTTP_ANSWERED, .status = 503, .detail = ""};
    s->body = code < DSDN_POOL_ANSWER_CNT ? body_of(d, (enum dsdn_pool_answer)code) : NULL;
    if (!s->body) {
        *error = (struct dsdn_error)DSDN_ERROR_INIT;
        dsdn_fail(error, DSDN_E_AGAIN, "through the peers: %s", d->refusal ? gate_refusal_text(d->refusal) : "the answer cannot be read");
        return SUBMISSION_UNAVAILABLE;
    }
    s->answer.status = submission_status_of(code);
    s->answer.body = (struct dsdn_view){(const uint8_t *)s->body, strlen(s->body)};
    return submission_classify("the coordinator, through the peers", &s->answer, error);
}

/* ---- failover ---- */

static bool has_route_left(const struct submission *s)
{
    return s->tried < s->coordinators->cnt || (s->coordinators->peers && !s->tried_peers);
}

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
        .timeout_ms = (has_route_left(s) ? FAILOVER_MS : LAST_MS) + (uint32_t)(s->bundle.len / SLOW_BYTES_PER_MS),
        .once = true};
    return dsdn_http_start(c->http, &request, &s->call, error);
}

static int try_next_route(struct submission *s, struct dsdn_error *error)
{
    const struct coordinators *c = s->coordinators;
    if (!has_route_left(s)) return dsdn_fail(error, DSDN_E_USAGE, "no coordinator is known: use --coordinator or --join");
    if (!c->peers || s->tried_peers || (!c->prefers_peers && s->tried < c->cnt)) return send_request(s, error);
    s->tried_peers = true;
    s->delivery = delivery_start(c->peers, s->bundle);
    return s->delivery ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
}

/* The peers come after the last URL. */
static void prefer_next_route(struct coordinators *c)
{
    if (c->cnt && !c->prefers_peers) c->preferred = (c->preferred + 1) % c->cnt;
    c->prefers_peers = c->peers && !c->prefers_peers && !c->preferred;
}

static uint64_t preferred_route(const struct coordinators *c)
{
    return c->prefers_peers ? COORDINATORS_MAX : c->preferred;
}

static void note_acceptance(const struct submission *s)
{
    uint8_t hash[32];
    dsdn_sha256(s->bundle.bytes, s->bundle.len, hash);
    acceptances_note(&s->coordinators->accepted, hash, s->delivery ? COORDINATORS_MAX : s->at);
}

int submission_start(struct submission *s, struct coordinators *c, struct dsdn_view bundle, struct dsdn_error *error)
{
    uint8_t hash[32];
    dsdn_sha256(bundle.bytes, bundle.len, hash);
    const struct acceptance *earlier = acceptances_find(&c->accepted, hash);
    if (earlier && earlier->route == preferred_route(c)) prefer_next_route(c);
    *s = (struct submission){.coordinators = c, .bundle = bundle, .at = c->preferred, .error = DSDN_ERROR_INIT};
    return try_next_route(s, error);
}

static enum submission_result poll_peers(struct submission *s)
{
    const struct delivery_result *d = delivery_result(s->delivery);
    struct dsdn_error why;
    if (!d->end) return SUBMISSION_PENDING;
    enum submission_result result = classify_delivery(s, d, &why);
    if (result != SUBMISSION_UNAVAILABLE || !s->error.code) s->error = why;
    if (d->end != DELIVERY_INVALID) s->coordinators->prefers_peers = result == SUBMISSION_ACCEPTED;
    return result;
}

static bool says_cut_off(const struct dsdn_http_answer *answer)
{
    struct dsdn_json_document document;
    (void)dsdn_json_load(&document, answer->body.bytes, answer->body.len, NULL);
    bool is_cut_off = json_is_true(json_object_get(document.root, "cut_off"));
    dsdn_json_unload(&document);
    return is_cut_off;
}

static void set_acceptance_aside(struct submission *s)
{
    if (s->cut_off.call) return;
    s->cut_off.call = s->call;
    s->cut_off.answer = s->answer;
    s->call = NULL;
}

static enum submission_result poll_url(struct submission *s)
{
    struct coordinators *c = s->coordinators;
    struct dsdn_error why;
    if (!dsdn_http_done(s->call, &s->answer)) return SUBMISSION_PENDING;
    enum submission_result result = submission_classify(c->urls[s->at], &s->answer, &why);
    bool configured = s->at < c->configured_cnt;
    if (result == SUBMISSION_ACCEPTED && has_route_left(s) && says_cut_off(&s->answer)) {
        set_acceptance_aside(s);
        result = SUBMISSION_UNAVAILABLE;
    }
    if (result == SUBMISSION_FOREIGN && !configured) { /* not the user's mistake, and not the user's to correct */
        result = SUBMISSION_UNAVAILABLE;
        why.code = DSDN_E_AGAIN;
    }
    if (result != SUBMISSION_UNAVAILABLE || configured || !s->error.code) s->error = why;
    if (result == SUBMISSION_UNAVAILABLE || result == SUBMISSION_FOREIGN) s->at = (s->at + 1) % c->cnt;
    /* A discovered member that refuses everything must not keep the client from the others. */
    bool refused = result != SUBMISSION_ACCEPTED && result != SUBMISSION_UNAVAILABLE;
    c->preferred = refused && !configured ? (s->at + 1) % c->cnt : s->at;
    return result;
}

static void end_route(struct submission *s)
{
    if (s->call) dsdn_http_end_call(s->coordinators->http, s->call);
    delivery_end(s->delivery);
    free(s->body);
    s->call = NULL;
    s->delivery = NULL;
    s->body = NULL;
}

/* Whatever the other routes have said, the bundle is in a pool and may be published. */
static enum submission_result take_acceptance_back(struct submission *s)
{
    end_route(s);
    s->call = s->cut_off.call;
    s->answer = s->cut_off.answer;
    s->cut_off.call = NULL;
    s->error = (struct dsdn_error)DSDN_ERROR_INIT;
    return SUBMISSION_ACCEPTED;
}

enum submission_result submission_poll(struct submission *s)
{
    if (s->result) return s->result;
    enum submission_result result = s->delivery ? poll_peers(s) : poll_url(s);
    if (result == SUBMISSION_ACCEPTED) note_acceptance(s);
    if (result == SUBMISSION_UNAVAILABLE && has_route_left(s)) {
        end_route(s);
        if (!try_next_route(s, &s->error)) return SUBMISSION_PENDING;
    }
    bool has_failed = result != SUBMISSION_PENDING && result != SUBMISSION_ACCEPTED && result != SUBMISSION_DUPLICATE;
    return s->result = has_failed && s->cut_off.call ? take_acceptance_back(s) : result;
}

void submission_end(struct submission *s)
{
    end_route(s);
    if (s->cut_off.call) dsdn_http_end_call(s->coordinators->http, s->cut_off.call);
    s->cut_off.call = NULL;
}
