#include "adapters/p2p/coordinator_exchange.h"

#include <assert.h>

enum { AT_UNITS = 32, AT_TIME = 40, AT_WORK = 48, PAYMENT_LEN = 56, STATUS_LEN = 2, RESPONSE_MS = 10000 };

#define KIND(kind, json_max) {kind, LANE_CONTROL, COORDINATOR_REQUEST_MAX, STATUS_LEN + (json_max), false}

static const struct swarm_kind faucet_kinds[] = {KIND(KIND_FAUCET, FAUCET_JSON_MAX), {0}};
static const struct swarm_kind receipt_kinds[] = {KIND(KIND_RECEIPT, RECEIPT_JSON_MAX), {0}};
static const struct swarm_kind client_kinds[] = {
    KIND(KIND_FAUCET, FAUCET_JSON_MAX), KIND(KIND_RECEIPT, RECEIPT_JSON_MAX), {0}};

/* ---- the coordinator ---- */

/* False: it needs no response, or has been refused. */
static bool is_request(struct swarm_peer *peer, const struct swarm_message *m, size_t least)
{
    if (m->request && m->body.len < least)
        swarm_respond(peer, m->kind, m->request, SWARM_REFUSED, (struct dsdn_view){NULL, 0});
    return m->request && m->body.len >= least;
}

static void respond(struct swarm_peer *peer, const struct swarm_message *m,
                    const struct coordinator_response *response)
{
    uint8_t body[STATUS_LEN + sizeof response->json];
    assert(response->len <= (m->kind == KIND_FAUCET ? FAUCET_JSON_MAX : RECEIPT_JSON_MAX));
    dsdn_store16(body, response->status);
    memcpy(body + STATUS_LEN, response->json, response->len);
    swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){body, STATUS_LEN + response->len});
}

static void on_faucet(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    const struct faucet_server *server = self;
    struct coordinator_response response = {.len = 0};
    if (!is_request(peer, m, AT_TIME)) return;
    struct faucet_request request = {.units = dsdn_load64(m->body.bytes + AT_UNITS),
                                     .has_proof = m->body.len >= PAYMENT_LEN};
    memcpy(request.address, m->body.bytes, sizeof request.address);
    if (request.has_proof) {
        request.time_ms = dsdn_load64(m->body.bytes + AT_TIME);
        request.work = dsdn_load64(m->body.bytes + AT_WORK);
    }
    server->answer(server->self, &request, &response);
    respond(peer, m, &response);
}

static void on_receipt(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    const struct receipt_server *server = self;
    struct coordinator_response response = {.len = 0};
    if (!is_request(peer, m, 32)) return;
    server->answer(server->self, m->body.bytes, &response);
    respond(peer, m, &response);
}

const struct swarm_protocol faucet_server_protocol = {
    .kinds = faucet_kinds, .short_links = true, .message = on_faucet};
const struct swarm_protocol receipt_server_protocol = {
    .kinds = receipt_kinds, .short_links = true, .message = on_receipt};

/* ---- the client ---- */

struct coordinator_request faucet_request_encode(const struct faucet_request *request)
{
    struct coordinator_request out = {.kind = KIND_FAUCET, .len = request->has_proof ? PAYMENT_LEN : AT_TIME};
    memcpy(out.bytes, request->address, sizeof request->address);
    dsdn_store64(out.bytes + AT_UNITS, request->units);
    dsdn_store64(out.bytes + AT_TIME, request->time_ms);
    dsdn_store64(out.bytes + AT_WORK, request->work);
    return out;
}

struct coordinator_request receipt_request_encode(const uint8_t id[32])
{
    struct coordinator_request out = {.kind = KIND_RECEIPT, .len = 32};
    memcpy(out.bytes, id, 32);
    return out;
}

static void send_request(struct coordinator_call *call, struct swarm_peer *peer)
{
    const struct coordinator_request *r = &call->request;
    call->done = !swarm_request(peer, r->kind, (struct dsdn_view){r->bytes, r->len}, RESPONSE_MS, 0);
}

void coordinator_call_start(struct coordinator_call *call, struct swarm *s, const uint8_t key[32],
                            const struct ip_port *address, const struct coordinator_request *request)
{
    struct swarm_peer *peer = swarm_find(s, key);
    *call = (struct coordinator_call){.request = *request,
                                      .link = peer ? peer->id : swarm_dial_short(s, address, key),
                                      .status = SWARM_CLOSED};
    call->done = !call->link;
    if (peer) send_request(call, peer);
}

static void on_up(void *self, struct swarm_peer *peer)
{
    struct coordinator_call *call = self;
    if (peer->id == call->link) send_request(call, peer);
}

static void on_ended(void *self, const struct swarm_end *end)
{
    struct coordinator_call *call = self;
    call->done |= end->id == call->link;
}

static void on_unexpected(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (void)self;
    if (m->request) swarm_respond(peer, m->kind, m->request, SWARM_UNSUPPORTED, (struct dsdn_view){NULL, 0});
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct coordinator_call *call = self;
    bool fits = r->body.len >= STATUS_LEN && r->body.len <= STATUS_LEN + sizeof call->response.json;
    call->done = true;
    call->status = r->status == SWARM_OK && !fits ? SWARM_REFUSED : r->status;
    if (call->status == SWARM_OK) {
        call->response.status = dsdn_load16(r->body.bytes);
        call->response.len = r->body.len - STATUS_LEN;
        memcpy(call->response.json, r->body.bytes + STATUS_LEN, call->response.len);
    }
    if (peer->is_short && r->status != SWARM_CLOSED) swarm_disconnect(peer, BYE_PEX_COMPLETED, "");
}

const struct swarm_protocol coordinator_client_protocol = {.kinds = client_kinds,
                                                           .short_links = true,
                                                           .up = on_up,
                                                           .message = on_unexpected,
                                                           .response = on_response,
                                                           .ended = on_ended};
