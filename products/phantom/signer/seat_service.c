#include "products/phantom/signer/seat_service.h"

#include <inttypes.h>
#include <sodium.h>

static int seat_keys(struct phantom_signer_service *service, const struct phantom_signer_call *call,
                     struct dsdn_error *error)
{
    const struct phantom_seat_service *s = (struct phantom_seat_service *)service;
    dsdn_text_member_hex(call->response, "network", service->network, 32);
    dsdn_text_member_hex(call->response, "seat_key", s->seat->public_key, 32);
    dsdn_text_member_hex(call->response, "attest_key", s->attest_key, 32);
    return dsdn_text_status(call->response, error);
}

static int read_statement(const struct phantom_seat_service *s, const json_t *request,
                          struct phantom_statement *statement, struct phantom_meaning *meaning,
                          struct dsdn_error *error)
{
    struct phantom_fields f = {"invalid request", error, 0};
    const char *kind = phantom_field_string(&f, request, "kind");
    const json_t *data = json_object_get(request, "data");
    *statement = (struct phantom_statement){.len = json_string_length(data) / 2};
    while (statement->kind < PHANTOM_SIGN_KIND_CNT &&
           strcmp(phantom_sign_kind_names[statement->kind], kind) != 0)
        statement->kind++;
    if (statement->kind == PHANTOM_SIGN_KIND_CNT)
        phantom_field_fail(&f, "kind", "is not a known kind of statement");
    if (statement->len > sizeof statement->data || !dsdn_json_hex(data, statement->data, statement->len) ||
        !phantom_statement_read(statement, s->seat->public_key, s->attest_key, meaning))
        phantom_field_fail(&f, "data", "is not a statement of this kind by this seat");
    return f.rc;
}

static int find_shard(const struct phantom_signer_service *service, const json_t *request,
                      const struct phantom_statement *statement, const struct phantom_meaning *meaning,
                      uint32_t *shard, struct dsdn_error *error)
{
    if (statement->kind == PHANTOM_SIGN_TLS) return 0;
    bool in_any_shard = statement->kind <= PHANTOM_SIGN_LINK;
    int rc = phantom_signer_find_shard(service, in_any_shard ? request : NULL, statement->data, shard, error);
    if (statement->kind == PHANTOM_SIGN_ATTESTATION) *shard = meaning->attested_shard;
    return rc;
}

/* A seat signs dozens of statements a second, so most are logged only with --verbose. */
static void log_signed(const struct dsdn_lines *lines, enum phantom_sign_kind kind, uint32_t shard,
                       const struct phantom_meaning *meaning)
{
    bool notable = kind == PHANTOM_SIGN_ENROLMENT || kind == PHANTOM_SIGN_TICKET ||
                   (kind == PHANTOM_SIGN_VERTEX && !meaning->number);
    enum dsdn_level level = notable ? DSDN_INFO : DSDN_DEBUG;
    char hash[65];
    dsdn_hex_encode(meaning->hash, 32, hash);
    if (meaning->exclusive)
        dsdn_line(lines, level, "signer", "signed %s %" PRIu64 " of epoch %" PRIu64 " in shard %u: %s",
                  phantom_sign_kind_names[kind], meaning->number, meaning->epoch, shard, hash);
    else
        dsdn_line(lines, level, "signer", "signed %s %s", phantom_sign_kind_names[kind],
                  kind == PHANTOM_SIGN_TLS ? "message" : hash);
}

static int sign_statement(struct phantom_signer_service *service, const struct phantom_signer_call *call,
                          struct dsdn_error *error)
{
    struct phantom_seat_service *s = (struct phantom_seat_service *)service;
    struct phantom_statement statement;
    struct phantom_meaning meaning = {0};
    uint8_t random[32], signature[DSDN_VRF_PROOF_LEN];
    uint32_t shard = PHANTOM_HUB;
    int rc = read_statement(s, call->request, &statement, &meaning, error);
    if (!rc) rc = find_shard(service, call->request, &statement, &meaning, &shard, error);
    if (!rc && meaning.exclusive)
        rc = phantom_record_claim(&s->record, statement.kind, shard, &meaning, error);
    if (rc) return rc;
    randombytes_buf(random, sizeof random);
    if (!phantom_statement_sign(&statement, &meaning, s->seat, s->attest_secret, random, signature))
        return dsdn_fail(error, DSDN_E_IO, "the key cannot sign this %s",
                         phantom_sign_kind_names[statement.kind]);
    log_signed(&service->lines, statement.kind, shard, &meaning);
    dsdn_text_member_hex(call->response, "signature", signature, phantom_signature_len(statement.kind));
    return 0;
}

const struct phantom_signer_method phantom_seat_methods[] = {
    {"seat_keys", "version method", seat_keys},
    {"sign_statement", "version method kind data shard_genesis", sign_statement},
    {.name = NULL}};
