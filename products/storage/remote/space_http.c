#include "products/storage/remote/space_http.h"

#include "net/clock.h"
#include "net/http.h"

#include <sodium.h>
#include <stdio.h>

/* The credentials are SIGNATURE STAMP REQUEST, and a stamp is the time and random bytes. */
enum {
    SIGNATURE_DIGITS = 64,
    STAMP_BYTES = 24,
    STAMP_AT = SIGNATURE_DIGITS + 1,
    REQUEST_AT = STAMP_AT + 2 * STAMP_BYTES + 1,
    LINE_CAP = 600,
    SKEW_MINUTES = 15,
    TIMEOUT_MS = 10000,
};

/* `asked` is the signature of the request when a reply is signed, and otherwise NULL. */
static void sign(const struct dsdn_sign_key *key, const char *asked, const char *text, size_t len,
                 char out[SIGNATURE_DIGITS + 1])
{
    const char *domain = asked ? "DSDN-space-reply-v1" : "DSDN-space-request-v1";
    crypto_generichash_state state;
    uint8_t hash[32];
    crypto_generichash_init(&state, key->secret, 32, sizeof hash);
    crypto_generichash_update(&state, (const uint8_t *)domain, strlen(domain));
    if (asked) crypto_generichash_update(&state, (const uint8_t *)asked, SIGNATURE_DIGITS);
    crypto_generichash_update(&state, (const uint8_t *)text, len);
    crypto_generichash_final(&state, hash, sizeof hash);
    dsdn_hex_encode(hash, sizeof hash, out);
}

/* A message is a signature, a space, and the signed text. */
static bool is_signed(const struct dsdn_sign_key *key, const char *asked, const char *message, size_t len)
{
    char expected[SIGNATURE_DIGITS + 1];
    if (len <= SIGNATURE_DIGITS) return false;
    sign(key, asked, message + SIGNATURE_DIGITS + 1, len - SIGNATURE_DIGITS - 1, expected);
    return sodium_memcmp(expected, message, SIGNATURE_DIGITS) == 0;
}

/* ---- the gateway ---- */

static int answer(const struct space_http_gateway *g, const char *credentials, struct dsdn_text *json,
                  struct dsdn_error *error)
{
    uint8_t stamp[STAMP_BYTES];
    struct request r;
    if (strlen(credentials) <= REQUEST_AT || !dsdn_hex_decode(credentials + STAMP_AT, sizeof stamp, stamp))
        return dsdn_fail(error, DSDN_E_USAGE, "the request has no time stamp");
    uint64_t sent_ms = dsdn_load64(stamp),
             skew_ms = sent_ms > g->time_ms ? sent_ms - g->time_ms : g->time_ms - sent_ms;
    if (skew_ms > SKEW_MINUTES * UINT64_C(60000))
        return dsdn_fail(error, DSDN_E_IO,
                         "the clocks of this machine and the S3 gateway differ by more than %d minutes",
                         SKEW_MINUTES);
    int rc = request_parse(bucket_key_of(credentials + REQUEST_AT), &r, error);
    if (rc) return rc;
    if (strcmp(r.name, "space") != 0 && strcmp(r.name, "flush") != 0 && strcmp(r.name, "seal") != 0 && strcmp(r.name, "pause") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the request must be `space`, `flush`, `seal` or `pause`");
    dsdn_text_member_hex(json, "writer", g->writer->id, sizeof g->writer->id);
    return space_requests_answer(g->space, g->key->public_key, g->sequence, &r, json, error);
}

bool space_http_answer(const struct space_http_gateway *g, const char *credentials, struct dsdn_text *body)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_text json;
    char signature[SIGNATURE_DIGITS + 1];
    if (!is_signed(g->key, NULL, credentials, strlen(credentials))) return false;
    dsdn_text_init(&json, SPACE_HTTP_REPLY_MAX, 0);
    dsdn_text_open(&json, '{');
    int rc = answer(g, credentials, &json, &why);
    if (rc) dsdn_text_member_string(&json, "code", dsdn_error_name(rc));
    if (rc) dsdn_text_member_string(&json, "message", why.message);
    dsdn_text_close(&json, '}');
    if (!json.failed) {
        sign(g->key, credentials, json.bytes, json.len, signature);
        dsdn_text_format(body, "%s %s", signature, json.bytes);
    }
    dsdn_text_free(&json);
    return true;
}

/* ---- commands ---- */

static void write_header(const struct dsdn_sign_key *key, const char *request,
                         char signature[SIGNATURE_DIGITS + 1], char header[LINE_CAP])
{
    uint8_t stamp[STAMP_BYTES];
    char digits[2 * STAMP_BYTES + 1], text[LINE_CAP / 2];
    randombytes_buf(stamp, sizeof stamp);
    dsdn_store64(stamp, clock_time());
    dsdn_hex_encode(stamp, sizeof stamp, digits);
    (void)snprintf(text, sizeof text, "%s %s", digits, request);
    sign(key, NULL, text, strlen(text), signature);
    (void)snprintf(header, LINE_CAP, "Authorization: " SPACE_HTTP_SCHEME "%s %s", signature, text);
}

static int read_answer(const struct dsdn_http_answer *a, const char *url, const struct dsdn_sign_key *key,
                       const char *asked, struct space_reply *reply, struct dsdn_error *error)
{
    const char *body = (const char *)a->body.bytes;
    struct dsdn_text json;
    if (a->end != DSDN_HTTP_ANSWERED)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "%.80s: %s", url, dsdn_http_end_text(a->end));
    if (!is_signed(key, asked, body, a->body.len))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "%.80s: not this space's gateway", url);
    dsdn_text_init(&json, SPACE_HTTP_REPLY_MAX, 0);
    dsdn_text_put(&json, body + SIGNATURE_DIGITS + 1, a->body.len - SIGNATURE_DIGITS - 1);
    int rc = space_requests_read(&json, url, reply, error);
    dsdn_text_free(&json);
    return rc;
}

int space_http_ask(const char *url, const struct dsdn_sign_key *key, const char *request,
                   struct space_reply *reply, struct dsdn_error *error)
{
    char signature[SIGNATURE_DIGITS + 1], header[LINE_CAP];
    struct dsdn_http *http;
    struct dsdn_http_call *call = NULL;
    struct dsdn_http_answer response;
    write_header(key, request, signature, header);
    const struct dsdn_http_request get = {.url = url,
                                          .authorization = header,
                                          .answer_max = SPACE_HTTP_REPLY_MAX,
                                          .timeout_ms = TIMEOUT_MS,
                                          .get = true};
    int rc = dsdn_http_new(1, &http, error);
    if (rc) return rc;
    rc = dsdn_http_start(http, &get, &call, error);
    while (!rc && !dsdn_http_done(call, &response)) rc = dsdn_http_run(http, TIMEOUT_MS / 100, error);
    if (!rc) rc = read_answer(&response, url, key, signature, reply, error);
    if (call) dsdn_http_end_call(http, call);
    dsdn_http_free(http);
    return rc;
}
