#include "adapters/p2p/faucet_exchange.h"

enum {
    AT_UNITS = 32,
    AT_TIME = 40,
    AT_WORK = 48,
    REQUEST_LEN = 56,
    REQUEST_MAX = 256,
    STATUS_LEN = 2,
    RESPONSE_MS = 10000
};

static const struct swarm_kind kinds[] = {
    {KIND_FAUCET, LANE_CONTROL, REQUEST_MAX, STATUS_LEN + FAUCET_JSON_MAX, false},
    {0, LANE_CONTROL, 0, 0, false}};

/* ---- the coordinator ---- */

static void on_request(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    const struct faucet_server *server = self;
    struct faucet_response response = {.len = 0};
    uint8_t body[STATUS_LEN + FAUCET_JSON_MAX];
    if (!m->request) return;
    if (m->body.len < AT_TIME) {
        swarm_respond(peer, m->kind, m->request, SWARM_REFUSED, (struct dsdn_view){NULL, 0});
        return;
    }
    struct faucet_request request = {.units = dsdn_load64(m->body.bytes + AT_UNITS),
                                     .has_proof = m->body.len >= REQUEST_LEN};
    memcpy(request.address, m->body.bytes, sizeof request.address);
    if (request.has_proof) {
        request.time_ms = dsdn_load64(m->body.bytes + AT_TIME);
        request.work = dsdn_load64(m->body.bytes + AT_WORK);
    }
    server->answer(server->self, &request, &response);
    dsdn_store16(body, response.status);
    memcpy(body + STATUS_LEN, response.json, response.len);
    swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){body, STATUS_LEN + response.len});
}

const struct swarm_protocol faucet_server_protocol = {
    .kinds = kinds, .short_links = true, .message = on_request};

/* ---- the client ---- */

static void send_request(struct faucet_call *call, struct swarm_peer *peer)
{
    const struct faucet_request *request = &call->request;
    uint8_t body[REQUEST_LEN];
    memcpy(body, request->address, sizeof request->address);
    dsdn_store64(body + AT_UNITS, request->units);
    dsdn_store64(body + AT_TIME, request->time_ms);
    dsdn_store64(body + AT_WORK, request->work);
    call->done =
        !swarm_request(peer, KIND_FAUCET,
                       (struct dsdn_view){body, request->has_proof ? REQUEST_LEN : AT_TIME}, RESPONSE_MS, 0);
}

void faucet_call_start(struct faucet_call *call, struct swarm *s, const uint8_t key[32],
                       const struct ip_port *address, const struct faucet_request *request)
{
    struct swarm_peer *peer = swarm_find(s, key);
    *call = (struct faucet_call){.request = *request,
                                 .link = peer ? peer->id : swarm_dial_short(s, address, key),
                                 .status = SWARM_CLOSED};
    call->done = !call->link;
    if (peer) send_request(call, peer);
}

static void on_up(void *self, struct swarm_peer *peer)
{
    struct faucet_call *call = self;
    if (peer->id == call->link) send_request(call, peer);
}

static void on_ended(void *self, const struct swarm_end *end)
{
    struct faucet_call *call = self;
    call->done |= end->id == call->link;
}

static void on_unexpected(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (void)self;
    if (m->request) swarm_respond(peer, m->kind, m->request, SWARM_UNSUPPORTED, (struct dsdn_view){NULL, 0});
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct faucet_call *call = self;
    bool fits = r->body.len >= STATUS_LEN && r->body.len <= STATUS_LEN + FAUCET_JSON_MAX;
    call->done = true;
    call->status = r->status == SWARM_OK && !fits ? SWARM_REFUSED : r->status;
    if (call->status == SWARM_OK) {
        call->response.status = dsdn_load16(r->body.bytes);
        call->response.len = r->body.len - STATUS_LEN;
        memcpy(call->response.json, r->body.bytes + STATUS_LEN, call->response.len);
    }
    if (peer->is_short && r->status != SWARM_CLOSED) swarm_disconnect(peer, BYE_PEX_COMPLETED, "");
}

const struct swarm_protocol faucet_client_protocol = {.kinds = kinds,
                                                      .short_links = true,
                                                      .up = on_up,
                                                      .message = on_unexpected,
                                                      .response = on_response,
                                                      .ended = on_ended};
