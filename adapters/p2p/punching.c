#include "adapters/p2p/punching.h"

enum { PUNCH_LEN = PUNCHING_TOKEN_LEN + PEER_ADDRESS_LEN };

static const struct rate_limit call_rate = {PUNCHING_RATE, 1000, PUNCHING_BURST};

bool punching_call(struct punching *p, const uint8_t key[32], const uint8_t token[PUNCHING_TOKEN_LEN], const struct ip_port *caller)
{
    uint8_t body[PUNCH_LEN];
    struct swarm_peer *peer = reach_reserved(p->reach, key);
    memcpy(body, token, PUNCHING_TOKEN_LEN);
    peer_address_encode(caller, body + PUNCHING_TOKEN_LEN);
    return peer && swarm_send(peer, KIND_PUNCH, (struct dsdn_view){body, sizeof body});
}

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct punching *p = self;
    const struct reach_status *status = reach_status(p->reach);
    const struct peer_relay *relay = status->relays, *end = relay + status->relay_cnt;
    if (m->request) swarm_respond(peer, m->kind, m->request, SWARM_REFUSED, (struct dsdn_view){NULL, 0});
    while (relay < end && !dsdn_equal32(relay->key, peer->key)) relay++;
    if (relay == end || m->request || m->body.len != PUNCH_LEN) return;
    const struct ip_port caller = peer_address_decode(m->body.bytes + PUNCHING_TOKEN_LEN);
    if (rate_take(swarm_state(peer, &punching_protocol), call_rate, 1, swarm_now(p->swarm))) p->called(p->self, &relay->address, m->body.bytes, &caller);
}

static void on_tick(void *self)
{
    struct punching *p = self;
    p->tick(p->self);
}

static const struct swarm_kind kinds[] = {{.kind = KIND_PUNCH, .lane = LANE_CONTROL, .message_max = PUNCH_LEN}, {0}};

const struct swarm_protocol punching_protocol = {.kinds = kinds, .peer_size = sizeof(struct rate), .message = on_message, .tick = on_tick};
