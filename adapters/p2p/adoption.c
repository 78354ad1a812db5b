#include "adapters/p2p/adoption.h"

#include <sodium.h>

enum { RESPONSE_MS = 10000 };

static const struct word_kind code_kind = {"dsdnnode", "code"};

/* ---- the code ---- */

void adoption_code_add(struct adoption_code *code, const char *address)
{
    if (code->address_cnt == ADOPTION_ADDRESSES || !ticket_address_valid(address)) return;
    for (uint32_t i = 0; i < code->address_cnt; i++)
        if (strcmp(code->addresses[i], address) == 0) return;
    memcpy(code->addresses[code->address_cnt++], address, strlen(address) + 1);
}

void adoption_code_format(const struct adoption_code *code, char out[WORD_TEXT_CAP])
{
    uint8_t bytes[WORD_CONTENT_MAX], *at = word_put(word_put(bytes, code->node, 32), code->secret, ADOPTION_SECRET_LEN);
    at = word_put_number(at, code->address_cnt, 1);
    for (uint32_t i = 0; i < code->address_cnt; i++) at = word_put_text(at, code->addresses[i], TICKET_ADDRESS_CAP);
    word_format(&code_kind, (struct dsdn_view){bytes, (size_t)(at - bytes)}, out);
}

int adoption_code_parse(const char *text, struct adoption_code *code, struct dsdn_error *error)
{
    uint8_t bytes[WORD_CONTENT_MAX];
    size_t len;
    memset(code, 0, sizeof *code);
    int rc = word_parse(&code_kind, text, bytes, &len, error);
    if (rc) return rc;
    struct word_reader r = {bytes, bytes + len, false};
    word_take(&r, code->node, 32);
    word_take(&r, code->secret, ADOPTION_SECRET_LEN);
    code->address_cnt = (uint32_t)word_take_number(&r, 1);
    r.failed |= !code->address_cnt || code->address_cnt > ADOPTION_ADDRESSES || dsdn_zero32(code->node);
    for (uint32_t i = 0; i < code->address_cnt && !r.failed; i++) {
        word_take_text(&r, code->addresses[i], TICKET_ADDRESS_CAP);
        r.failed |= !ticket_address_valid(code->addresses[i]);
    }
    return r.failed ? dsdn_fail(error, DSDN_E_USAGE, "the code is malformed; copy it again from the node's output") : DSDN_OK;
}

/* ---- the messages ---- */

static uint8_t *put_terms(uint8_t *at, const struct adoption_terms *t)
{
    at = word_put_number(word_put_number(at, t->capacity_gb, 4), t->datacenter, 1);
    at = word_put_text(at, t->zone, sizeof t->zone);
    at = word_put_text(at, t->address, sizeof t->address);
    return word_put_text(at, t->label, sizeof t->label);
}

static void take_terms(struct word_reader *r, struct adoption_terms *t)
{
    memset(t, 0, sizeof *t);
    t->capacity_gb = (uint32_t)word_take_number(r, 4);
    uint64_t class_ = word_take_number(r, 1);
    t->datacenter = class_ == CLASS_DATACENTER;
    word_take_text(r, t->zone, sizeof t->zone);
    word_take_text(r, t->address, sizeof t->address);
    word_take_text(r, t->label, sizeof t->label);
    r->failed |= !t->capacity_gb || class_ > CLASS_DATACENTER || !*t->zone || !ticket_address_valid(t->address);
}

bool adoption_terms_read(struct dsdn_view body, struct adoption_terms *terms)
{
    struct word_reader r = {body.bytes, body.bytes + body.len, false};
    take_terms(&r, terms);
    return !r.failed;
}

static bool read_request(const struct swarm_message *m, struct adoption_request *request)
{
    if (!m->body.len) return false;
    struct word_reader r = {m->body.bytes, m->body.bytes + m->body.len, false};
    word_take(&r, request->secret, ADOPTION_SECRET_LEN);
    word_take(&r, request->operator, 32);
    if (m->kind == KIND_ADOPT) {
        request->nonce = word_take_number(&r, 8);
        take_terms(&r, &request->terms);
    }
    return !r.failed && !dsdn_zero32(request->operator);
}

static const struct swarm_kind kinds[] = {{KIND_TERMS, LANE_CONTROL, ADOPTION_MESSAGE_MAX, ADOPTION_MESSAGE_MAX, false},
                                          {KIND_ADOPT, LANE_CONTROL, ADOPTION_MESSAGE_MAX, ADOPTION_MESSAGE_MAX, false},
                                          {0, LANE_CONTROL, 0, 0, false}};

/* ---- the node ---- */

static int answer(struct adoptee *a, const struct swarm_message *m, struct adoption_body *out, struct dsdn_error *error)
{
    struct adoption_request request = {.nonce = 0};
    char operator[65];
    if (!read_request(m, &request)) return dsdn_fail(error, DSDN_E_MALFORMED, "the request is malformed");
    if (!a->open) return dsdn_fail(error, DSDN_E_AUTHORITY, "it is registered already, or is still reading the log");
    if (sodium_memcmp(request.secret, a->secret, ADOPTION_SECRET_LEN) != 0)
        return dsdn_fail(error, DSDN_E_AUTHORITY, "this is not its current code");
    bool bound = !dsdn_zero32(a->operator);
    dsdn_hex_encode(a->operator, 32, operator);
    if (bound && !dsdn_equal32(a->operator, request.operator))
        return dsdn_fail(error, DSDN_E_AUTHORITY, "its code was used by %s; for a new one, delete its file adoption.code and restart it", operator);
    if (m->kind == KIND_TERMS) {
        int rc = a->terms(a->self, &request.terms, error);
        if (!rc) out->len = (size_t)(put_terms(out->bytes, &request.terms) - out->bytes);
        return rc;
    }
    int rc = a->sign(a->self, &request, out, error);
    if (!rc && !bound) rc = a->bind(a->self, request.operator, error);
    if (!rc) memcpy(a->operator, request.operator, 32);
    return rc;
}

static void on_request(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct adoption_body out = {.len = 0};
    if (!m->request) return;
    if (answer(self, m, &out, &why))
        swarm_respond(peer, m->kind, m->request, SWARM_REFUSED, (struct dsdn_view){(const uint8_t *)why.message, strlen(why.message)});
    else
        swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){out.bytes, out.len});
}

const struct swarm_protocol adoptee_protocol = {.kinds = kinds, .message = on_request};

/* ---- the operator ---- */

static void on_up(void *self, struct swarm_peer *peer)
{
    struct adopter *a = self;
    uint8_t bytes[ADOPTION_MESSAGE_MAX];
    if (a->done || !dsdn_equal32(peer->key, a->node)) return;
    uint8_t *at = word_put(word_put(bytes, a->request.secret, ADOPTION_SECRET_LEN), a->request.operator, 32);
    if (a->kind == KIND_ADOPT) at = put_terms(word_put_number(at, a->request.nonce, 8), &a->request.terms);
    a->done = !swarm_request(peer, a->kind, (struct dsdn_view){bytes, (size_t)(at - bytes)}, RESPONSE_MS, 0);
    a->status = SWARM_CLOSED;
}

static void on_unexpected(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (void)self;
    if (m->request) swarm_respond(peer, m->kind, m->request, SWARM_UNSUPPORTED, (struct dsdn_view){NULL, 0});
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct adopter *a = self;
    (void)peer;
    if (a->done) return;
    a->done = true;
    a->status = r->status;
    a->response.len = r->body.len < sizeof a->response.bytes ? r->body.len : sizeof a->response.bytes;
    if (a->response.len) memcpy(a->response.bytes, r->body.bytes, a->response.len);
}

const struct swarm_protocol adopter_protocol = {.kinds = kinds, .up = on_up, .message = on_unexpected, .response = on_response};
