#include "services/host/invitation.h"

#include "adapters/tickets/ticket.h"

#include <sodium.h>

enum { AT_STEP = 4, AT_SIGNATURE = 5, REQUEST_LEN = AT_SIGNATURE + 64 };

static const struct word_kind kind = {"dsdninvite", "invitation"};
static const char request_domain[] = "dsdn/invitation/request/1",
                  answer_domain[] = "dsdn/invitation/answer/1";

void invitation_format(const struct invitation *i, char out[WORD_TEXT_CAP])
{
    uint8_t content[WORD_CONTENT_MAX], *at = word_put_number(content, i->role, 1);
    at = word_put(word_put(at, i->wallet, 32), i->secret, 32);
    at = word_put_text(word_put_number(at, i->expires_ms, 8), i->address, sizeof i->address);
    word_format(&kind, (struct dsdn_view){content, (size_t)(at - content)}, out);
}

bool invitation_is_meant(const char *text)
{
    return word_has_prefix(&kind, text);
}

int invitation_parse(const char *text, enum invitation_role role, struct invitation *i,
                     struct dsdn_error *error)
{
    uint8_t content[WORD_CONTENT_MAX];
    size_t len;
    int rc = word_parse(&kind, text, content, &len, error);
    if (rc) return rc;
    struct word_reader r = {content, content + len, false};
    *i = (struct invitation){.role = (uint8_t)word_take_number(&r, 1)};
    word_take(&r, i->wallet, 32);
    word_take(&r, i->secret, 32);
    i->expires_ms = word_take_number(&r, 8);
    word_take_text(&r, i->address, sizeof i->address);
    if (r.failed || r.at != r.end || !ticket_address_valid(i->address) || !strchr(i->address, ':'))
        return dsdn_fail(error, DSDN_E_USAGE, "the invitation is malformed");
    if (i->role == role) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "this invitation is not for %s",
                     role == INVITED_NODE ? "a storage node; give it to `dsdn-host join`"
                                          : "a validator; give it to `dsdn-node --invitation`");
}

int invitation_check_time(const struct invitation *i, uint64_t time_ms, struct dsdn_error *error)
{
    if (time_ms < i->expires_ms) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "the invitation for %s has expired; the command that printed it prints a new one",
                     i->address);
}

static void authenticate(const struct invitation *i, const char *domain, uint8_t step, struct dsdn_view body,
                         uint8_t out[32])
{
    crypto_auth_hmacsha256_state state;
    crypto_auth_hmacsha256_init(&state, i->secret, sizeof i->secret);
    crypto_auth_hmacsha256_update(&state, (const uint8_t *)domain, strlen(domain));
    crypto_auth_hmacsha256_update(&state, &step, 1);
    if (body.len) crypto_auth_hmacsha256_update(&state, body.bytes, body.len);
    crypto_auth_hmacsha256_final(&state, out);
}

static int join(struct dsdn_view head, struct dsdn_view body, struct dsdn_buffer *out,
                struct dsdn_error *error)
{
    out->len = 0;
    int rc = dsdn_buffer_add(out, head.bytes, head.len, error);
    return rc || !body.len ? rc : dsdn_buffer_add(out, body.bytes, body.len, error);
}

int invitation_write_request(const struct invitation *i, const struct dsdn_sign_key *wallet,
                             enum invitation_step step, struct dsdn_view body, struct dsdn_buffer *out,
                             struct dsdn_error *error)
{
    uint8_t head[REQUEST_LEN] = {'D', 'S', 'I', 'V', (uint8_t)step}, digest[32];
    authenticate(i, request_domain, (uint8_t)step, body, digest);
    dsdn_sign(wallet, digest, head + AT_SIGNATURE);
    return join((struct dsdn_view){head, sizeof head}, body, out, error);
}

unsigned invitation_read_request(const struct invitation *i, struct dsdn_view request, struct dsdn_view *body)
{
    uint8_t digest[32];
    if (request.len < REQUEST_LEN || memcmp(request.bytes, "DSIV", AT_STEP) != 0) return 0;
    *body = (struct dsdn_view){request.bytes + REQUEST_LEN, request.len - REQUEST_LEN};
    authenticate(i, request_domain, request.bytes[AT_STEP], *body, digest);
    return dsdn_verify(NULL, i->wallet, digest, request.bytes + AT_SIGNATURE) ? request.bytes[AT_STEP] : 0;
}

int invitation_write_answer(const struct invitation *i, unsigned step, struct dsdn_view body,
                            struct dsdn_buffer *out, struct dsdn_error *error)
{
    uint8_t proof[32];
    authenticate(i, answer_domain, (uint8_t)step, body, proof);
    return join((struct dsdn_view){proof, sizeof proof}, body, out, error);
}

bool invitation_read_answer(const struct invitation *i, unsigned step, struct dsdn_view answer,
                            struct dsdn_view *body)
{
    uint8_t proof[32];
    if (answer.len < sizeof proof) return false;
    *body = (struct dsdn_view){answer.bytes + sizeof proof, answer.len - sizeof proof};
    authenticate(i, answer_domain, (uint8_t)step, *body, proof);
    return sodium_memcmp(proof, answer.bytes, sizeof proof) == 0;
}
