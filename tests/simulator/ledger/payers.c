#include "tests/simulator/ledger/payers.h"

#include "log/hash.h"
#include "log/transaction.h"
#include "net/http.h"

#include <jansson.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

enum answer { ANSWER_NONE, ANSWER_PROMISED, ANSWER_RAN, ANSWER_NEVER };
enum { REQUEST_MS = 15000, RETRY_MS = 500, SHORT_LIFE_MS = 20000, LONG_LIFE_MS = 1200000 };

struct payers payers;

static struct dsdn_bundle bundle_of(const uint8_t *bytes, size_t len)
{
    struct dsdn_bundle bundle;
    const uint8_t *at = bytes;
    SIM_CHECK(!dsdn_bundle_next(bytes, &at, bytes + len, &bundle, nullptr), "a payment is malformed");
    return bundle;
}

/* Some transactions expire within a fault, so that "never" is an everyday answer. */
static void sign(struct payment *p)
{
    const struct dsdn_sign_key *key = &p->payer->user->key;
    const uint64_t valid_until = clock_time() + (sim_chance(25) ? SHORT_LIFE_MS : LONG_LIFE_MS);
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_view signed_bytes = {};
    uint8_t payload[4];
    SIM_CHECK(builder, "out of memory");
    dsdn_store32(payload, (uint32_t)(p - payers.payments));
    int rc = dsdn_batch_builder_begin(builder, DSDN_BUNDLE_POOL, key->public_key, ++p->payer->nonce,
                                      valid_until, &error);
    if (!rc) rc = dsdn_batch_builder_event(builder, PAID_TYPE, 1, payload, sizeof payload, &error);
    if (p->has_reference) dsdn_sha256(payload, sizeof payload, p->id);
    if (!rc && p->has_reference) rc = dsdn_reference_append(builder, p->id, &error);
    if (!rc) rc = dsdn_transaction_sign(builder, network.genesis, key, &signed_bytes, &error);
    SIM_CHECK(!rc && signed_bytes.len <= sizeof p->bytes, "cannot sign a payment: %s", error.message);
    p->len = signed_bytes.len;
    memcpy(p->bytes, signed_bytes.bytes, p->len);
    dsdn_batch_builder_free(builder);
    const struct dsdn_bundle bundle = bundle_of(p->bytes, p->len);
    if (!p->has_reference) dsdn_bundle_message(network.genesis, &bundle, p->id);
}

/* The transaction that a line of the state "preconfirmed" is about. */
static void find_promised(const struct payment *p, const json_t *line, uint8_t id[32])
{
    const json_t *original = json_object_get(line, "original");
    const struct dsdn_bundle own = bundle_of(p->bytes, p->len);
    uint8_t bytes[sizeof p->bytes];
    size_t len = 0;
    SIM_CHECK(!original || !sodium_hex2bin(bytes, sizeof bytes, json_string_value(original),
                                           json_string_length(original), nullptr, &len, nullptr),
              "an original is malformed");
    const struct dsdn_bundle promised = original ? bundle_of(bytes, len) : own;
    SIM_CHECK(!original || (p->has_reference && len == p->len && dsdn_equal32(promised.author, own.author) &&
                            memcmp(promised.events, own.events, own.events_len) == 0),
              "an original is another payment");
    dsdn_bundle_message(network.genesis, &promised, id);
}

static void keep_promise(const struct payment *p, const json_t *line)
{
    const json_t *statement = json_object_get(line, "preconfirmation");
    uint8_t id[32];
    find_promised(p, line, id);
    char text[4096];
    struct dsdn_preconfirmation read;
    struct dsdn_buffer outcomes = {};
    const size_t len = json_dumpb(statement, text, sizeof text, JSON_COMPACT);
    SIM_CHECK(len <= sizeof text && !dsdn_preconfirmation_read(text, len, &read, &outcomes, nullptr),
              "a preconfirmation is malformed");
    SIM_CHECK(dsdn_preconfirmation_is_signed(&read, nullptr), "a preconfirmation is not signed");
    SIM_CHECK(dsdn_equal32(read.entry.transaction, id) && read.entry.outcomes[0] == DSDN_OUTCOME_OK,
              "a preconfirmation promises something else");
    SIM_CHECK(payers.promise_cnt < PROMISES_MAX, "too many preconfirmations");
    struct promise *promise = &payers.promises[payers.promise_cnt++];
    *promise = (struct promise){.payment = p, .terms = read.terms, .bundle = read.entry.bundle};
    memcpy(promise->id, p->id, 32);
    dsdn_buffer_free(&outcomes);
}

static uint64_t number_in(const json_t *line, const char *member)
{
    return (uint64_t)json_integer_value(json_object_get(line, member));
}

static enum answer read_line(struct payment *p, const json_t *line)
{
    const char *state = json_string_value(json_object_get(line, "state"));
    if (!state) return ANSWER_NONE;
    const char *code = json_string_value(json_object_get(line, "code"));
    SIM_CHECK(!code || strcmp(code, "REFERENCE_USED") != 0, "a repetition was taken for another payment");
    SIM_CHECK(!p->sequence || strcmp(state, "never") != 0, "a payment that was made is told \"never\"");
    if (strcmp(state, "never") == 0) return ANSWER_NEVER;
    if (strcmp(state, "preconfirmed") == 0) {
        keep_promise(p, line);
        return ANSWER_PROMISED;
    }
    if (strcmp(state, "included") != 0 && strcmp(state, "final") != 0) return ANSWER_NONE;
    SIM_CHECK(!number_in(line, "rejected_events"), "a payment was rejected");
    p->sequence = number_in(line, "sequence");
    p->bundle = number_in(line, "bundle");
    p->height = number_in(line, "included_height");
    return ANSWER_RAN;
}

static enum answer read_lines(struct payment *p, struct dsdn_view body)
{
    enum answer answer = ANSWER_NONE;
    const char *at = (const char *)body.bytes;
    const char *last = at + body.len;
    for (const char *end; !answer && (end = memchr(at, '\n', (size_t)(last - at))); at = end + 1) {
        json_t *line = json_loadb(at, (size_t)(end - at), 0, nullptr);
        SIM_CHECK(line, "a line of a response is not JSON");
        answer = read_line(p, line);
        json_decref(line);
    }
    return answer;
}

static enum answer ask(struct dsdn_http *http, struct payment *p, const char *wait)
{
    char url[128];
    struct dsdn_http_call *call = nullptr;
    struct dsdn_http_answer response = {};
    (void)snprintf(url, sizeof url, "%s/transactions?timeout=10&wait=%s",
                   network.daemons[p->payer->host]->url, wait);
    const struct dsdn_http_request request = {.url = url,
                                              .authorization =
                                                  *payers.authorization ? payers.authorization : nullptr,
                                              .body = {p->bytes, p->len},
                                              .binary = true,
                                              .timeout_ms = REQUEST_MS};
    int rc = dsdn_http_start(http, &request, &call, nullptr);
    while (!rc && !dsdn_http_done(call, &response)) rc = dsdn_http_run(http, REQUEST_MS, nullptr);
    SIM_CHECK(!rc, "cannot send a request");
    const bool is_answered = response.end == DSDN_HTTP_ANSWERED && response.status == 200;
    const enum answer answer = is_answered ? read_lines(p, response.body) : ANSWER_NONE;
    dsdn_http_end_call(http, call);
    return answer;
}

static void submit(struct dsdn_http *http, struct payment *p, const char *wait)
{
    for (enum answer answer; (answer = ask(http, p, wait)) != ANSWER_PROMISED && answer != ANSWER_RAN;) {
        if (answer == ANSWER_NEVER) {
            sim_note("payment %td is signed again", p - payers.payments);
            sign(p);
        } else {
            p->payer->host = (p->payer->host + 1) % network.daemon_cnt;
            sim_run(RETRY_MS);
            if (p->has_reference && sim_chance(10)) sign(p);
        }
    }
}

static int pay(void *self, struct dsdn_error *error)
{
    struct dsdn_http *http = nullptr;
    const int rc = dsdn_http_new(1, &http, error);
    if (rc) return rc;
    while (!payers.are_settling) {
        SIM_CHECK(payers.payment_cnt < PAYMENTS_MAX, "too many payments");
        struct payment *p = &payers.payments[payers.payment_cnt++];
        p->payer = self;
        p->has_reference = payers.payment_cnt % 2;
        sign(p);
        submit(http, p, "preconfirmed");
        sim_run(sim_random(8 * SECOND));
        if (!p->has_reference || sim_chance(50)) continue;
        sign(p);
        submit(http, p, "preconfirmed");
    }
    for (struct payment *p = payers.payments; p < payers.payments + payers.payment_cnt; p++) {
        if (p->payer != self) continue;
        if (p->has_reference && sim_chance(50)) sign(p);
        submit(http, p, "final");
    }
    dsdn_http_free(http);
    return DSDN_OK;
}

void payers_start(void)
{
    memset(&payers, 0, sizeof payers);
    SIM_CHECK(!network.plan.is_private || !api_token_header(NETWORK_TOKEN, payers.authorization, nullptr),
              "the ledger has no token");
    for (uint32_t i = 0; i < PAYERS; i++) {
        struct payer *p = &payers.list[i];
        p->user = network.users[i];
        p->process = process_start(p->user->machine, pay, p);
    }
}

void payers_settle(void)
{
    payers.are_settling = true;
}

bool payers_have_ended(void)
{
    for (uint32_t i = 0; i < PAYERS; i++)
        if (process_status(payers.list[i].process)->running) return false;
    return true;
}
