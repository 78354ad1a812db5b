#include "adapters/p2p/vitals_exchange.h"

enum { REQUEST_MAX = 64, RESPONSE_MS = 10000 };

static const struct swarm_kind kinds[] = {{KIND_VITALS, LANE_BULK, REQUEST_MAX, VITALS_MAX, false}, {0, LANE_CONTROL, 0, 0, false}};
static const struct dsdn_view nothing;

/* ---- the daemon ---- */

static void on_request(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    const struct vitals_server *server = self;
    if (m->request) swarm_respond(peer, m->kind, m->request, SWARM_OK, server->document(server->self));
}

const struct swarm_protocol vitals_server_protocol = {.kinds = kinds, .short_links = true, .message = on_request};

/* ---- the client ---- */

uint64_t vitals_ask(struct swarm *s, const uint8_t key[32], const struct ip_port *address)
{
    return swarm_dial_short(s, address, key);
}

uint64_t vitals_ask_linked(struct swarm_peer *peer)
{
    return swarm_request(peer, KIND_VITALS, nothing, RESPONSE_MS, 0) ? peer->id : 0;
}

static void on_up(void *self, struct swarm_peer *peer)
{
    const struct vitals_client *client = self;
    if (client->awaits(client->self, peer->id)) (void)vitals_ask_linked(peer);
}

static void on_ended(void *self, const struct swarm_end *end)
{
    const struct vitals_client *client = self;
    client->failed(client->self, end->id, *end->text ? end->text : bye_reason_name(end->reason));
}

static void on_unexpected(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (void)self;
    if (m->request) swarm_respond(peer, m->kind, m->request, SWARM_UNSUPPORTED, nothing);
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    const struct vitals_client *client = self;
    if (r->status == SWARM_CLOSED || r->status == SWARM_TIMEOUT) return;
    client->answered(client->self, peer->id, r->status == SWARM_OK ? r->body : nothing);
    if (peer->is_short) swarm_disconnect(peer, BYE_PEX_COMPLETED, "");
}

const struct swarm_protocol vitals_client_protocol = {
    .kinds = kinds, .short_links = true, .up = on_up, .message = on_unexpected, .response = on_response, .ended = on_ended};
