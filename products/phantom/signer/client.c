#include "products/phantom/signer/client.h"

#include "log/typed.h"
#include "net/clock.h"
#include "products/phantom/crypto/schnorr.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>

#define GET json_object_get

static int cannot_reach(struct phantom_signer_client *c, int failure, struct dsdn_error *error)
{
    phantom_wire_close(&c->wire);
    if (failure == ETIMEDOUT)
        return dsdn_fail(error, DSDN_E_AGAIN, "the signer at %s did not respond within %u s", c->path,
                         c->timeout_ms / 1000);
    return dsdn_fail(error, DSDN_E_AGAIN, "the signer at %s is not available: %s", c->path,
                     strerror(failure));
}

static int invalid(struct phantom_signer_client *c, const char *why, struct dsdn_error *error)
{
    phantom_wire_close(&c->wire);
    return dsdn_fail(error, DSDN_E_SIGNATURE, "the signer at %s gave an invalid response: %s", c->path, why);
}

static int refusal(const struct phantom_signer_client *c, const json_t *response, struct dsdn_error *error)
{
    const char *name = json_string_value(GET(response, "error")),
               *message = json_string_value(GET(response, "message"));
    char shown[220];
    (void)snprintf(shown, sizeof shown, "%s", message ? message : "no reason given");
    shown[dsdn_shown(shown, strlen(shown))] = 0;
    return dsdn_fail(error, phantom_wire_error_code(name ? name : ""), "the signer at %s refused: %s",
                     c->path, shown);
}

static void begin_request(struct dsdn_text *request, const char *method, struct dsdn_view shard_genesis)
{
    dsdn_text_init(request, PHANTOM_SIGNER_LINE_MAX, 0);
    dsdn_text_open(request, '{');
    dsdn_text_member_u64(request, "version", PHANTOM_SIGNER_VERSION);
    dsdn_text_member_string(request, "method", method);
    if (shard_genesis.len)
        dsdn_text_member_hex(request, "shard_genesis", shard_genesis.bytes, shard_genesis.len);
}

static int reconnect_and_send(struct phantom_signer_client *c, const struct dsdn_text *request,
                              struct dsdn_error *error)
{
    struct sockaddr_un address;
    phantom_wire_close(&c->wire);
    int rc = phantom_wire_address(c->path, &address, error);
    if (rc) return rc;
    int failure = phantom_wire_connect(&c->wire, &address);
    if (!failure) failure = phantom_wire_send(&c->wire, request, c->deadline_ms);
    return failure ? cannot_reach(c, failure, error) : 0;
}

/* Frees the request.  A signer that was restarted since the last one costs only a new connection. */
static int send_request(struct phantom_signer_client *c, struct dsdn_text *request, struct dsdn_error *error)
{
    dsdn_text_close(request, '}');
    dsdn_text_line(request);
    c->deadline_ms = clock_ticks() + c->timeout_ms;
    bool sent = c->wire.open && !phantom_wire_send(&c->wire, request, c->deadline_ms);
    int rc = sent ? 0 : reconnect_and_send(c, request, error);
    dsdn_text_free(request);
    return rc;
}

/* Unload the response after a success. */
static int receive(struct phantom_signer_client *c, bool wait, struct dsdn_json_document *response,
                   struct dsdn_error *error)
{
    struct dsdn_view line = {0};
    int failure = phantom_wire_receive(&c->wire, wait ? c->deadline_ms : 0, &line);
    if (failure == ETIMEDOUT && clock_ticks() < c->deadline_ms) return DSDN_E_INCOMPLETE;
    if (failure == EMSGSIZE) return invalid(c, "it is too long", error);
    if (failure) return cannot_reach(c, failure, error);
    if (dsdn_json_load(response, line.bytes, line.len, NULL))
        return invalid(c, "it is not a line of JSON", error);
    if (!GET(response->root, "error")) return 0;
    int rc = refusal(c, response->root, error);
    dsdn_json_unload(response);
    return rc;
}

static int get_keys(struct phantom_signer_client *c, const char *method, struct dsdn_json_document *response,
                    uint8_t network[32], struct dsdn_error *error)
{
    struct dsdn_text request;
    begin_request(&request, method, (struct dsdn_view){0});
    int rc = send_request(c, &request, error);
    if (!rc) rc = receive(c, true, response, error);
    if (rc || dsdn_json_hex(GET(response->root, "network"), network, 32)) return rc;
    dsdn_json_unload(response);
    return invalid(c, "it names no network", error);
}

int phantom_signer_wallet_keys(struct phantom_signer_client *c, struct phantom_keys *keys,
                               uint8_t network[32], struct dsdn_error *error)
{
    struct dsdn_json_document response = {0};
    struct dsdn_error cause;
    int rc = get_keys(c, "wallet_keys", &response, network, error);
    if (rc) return rc;
    if (phantom_keys_from_json(keys, GET(response.root, "watch"), &cause))
        rc = invalid(c, cause.message, error);
    dsdn_json_unload(&response);
    return rc;
}

int phantom_signer_seat_keys(struct phantom_signer_client *c, struct phantom_seat_signer *keys,
                             uint8_t network[32], struct dsdn_error *error)
{
    struct dsdn_json_document response = {0};
    int rc = get_keys(c, "seat_keys", &response, network, error);
    if (rc) return rc;
    if (!dsdn_json_hex(GET(response.root, "seat_key"), keys->seat_key, 32) ||
        !dsdn_json_hex(GET(response.root, "attest_key"), keys->attest_key, 32))
        rc = invalid(c, "it lacks a key", error);
    dsdn_json_unload(&response);
    return rc;
}

/* The operator's signature is the only part of a transaction that a signer may add. */
static int take_operator_signature(struct phantom_draft *draft, const struct phantom_draft *returned,
                                   struct dsdn_error *error)
{
    struct phantom_enrolment *e = &draft->enrolment;
    uint8_t message[32];
    if (draft->type != PHANTOM_TYPE_bond_locked || !sodium_is_zero(e->operator_signature, 64)) return 0;
    memcpy(e->operator_signature, returned->enrolment.operator_signature, 64);
    phantom_enrolment_message(e, draft->genesis, message);
    if (phantom_schnorr_verify(e->operator_key, message, e->operator_signature)) return 0;
    return dsdn_fail(error, DSDN_E_SIGNATURE, "the operator's signature does not verify");
}

static int take_signatures(struct phantom_draft *draft, const json_t *json, struct dsdn_error *error)
{
    struct phantom_draft returned, combined = *draft;
    int rc = phantom_draft_from_json(&returned, json, error);
    if (!rc) rc = take_operator_signature(&combined, &returned, error);
    if (!rc) rc = phantom_draft_combine(&combined, &returned, error);
    if (!rc) *draft = combined;
    return rc;
}

int phantom_signer_sign_draft(struct phantom_signer_client *c, struct phantom_draft *draft,
                              struct dsdn_view shard_genesis, struct dsdn_error *error)
{
    struct dsdn_text request;
    struct dsdn_json_document response = {0};
    struct dsdn_error cause;
    begin_request(&request, "sign_draft", shard_genesis);
    dsdn_text_key(&request, "draft");
    phantom_draft_to_json(draft, &request);
    int rc = send_request(c, &request, error);
    if (!rc) rc = receive(c, true, &response, error);
    if (rc) return rc;
    if (take_signatures(draft, GET(response.root, "draft"), &cause)) rc = invalid(c, cause.message, error);
    dsdn_json_unload(&response);
    return rc;
}

int phantom_signer_ask(struct phantom_signer_client *c, const struct phantom_statement *s,
                       struct dsdn_view shard_genesis, struct dsdn_error *error)
{
    struct dsdn_text request;
    begin_request(&request, "sign_statement", shard_genesis);
    dsdn_text_member_string(&request, "kind", phantom_sign_kind_names[s->kind]);
    dsdn_text_member_hex(&request, "data", s->data, s->len);
    return send_request(c, &request, error);
}

int phantom_signer_collect(struct phantom_signer_client *c, const struct phantom_statement *s,
                           const struct phantom_seat_signer *keys, bool wait, uint8_t *signature,
                           struct dsdn_error *error)
{
    struct dsdn_json_document response = {0};
    uint8_t returned[DSDN_VRF_PROOF_LEN];
    size_t len = phantom_signature_len(s->kind);
    int rc = receive(c, wait, &response, error);
    if (rc) return rc;
    if (dsdn_json_hex(GET(response.root, "signature"), returned, len) &&
        phantom_statement_verify(s, keys->seat_key, keys->attest_key, returned))
        memcpy(signature, returned, len);
    else
        rc = invalid(c, "its signature does not verify with this seat's key", error);
    dsdn_json_unload(&response);
    return rc;
}
