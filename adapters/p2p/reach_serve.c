/* reach_serve.c: dial-backs and reservations for others. */
#include "adapters/p2p/reach_private.h"

enum { BUSY_MS = 5000 };

static const struct rate_limit link_rate = {1, 10000, 4}, shared_rate = {4, 1000, 16};
static const struct dsdn_view nothing = {NULL, 0};

/* ---- dial-backs ---- */

static struct dial_back *free_place(struct reach *r, bool registered)
{
    for (uint32_t i = registered ? 0 : DIAL_BACKS / 2; i < DIAL_BACKS; i++)
        if (!r->dial_backs[i].peer) return &r->dial_backs[i];
    return NULL;
}

/* The request names only a port.  While we have relays, a link may have come through one, and its address is then hearsay. */
void reach_serve_dial_back(struct reach *r, struct swarm_peer *peer, const struct swarm_message *m)
{
    bool has_address = ip_scope(&peer->address) != IP_INVALID; /* a proxy can hide it, and the unspecified one leads to this machine */
    if (m->body.len < 2 || !dsdn_load16(m->body.bytes) || !has_address || (!peer->outbound && r->status.relay_cnt)) {
        swarm_respond(peer, m->kind, m->request, SWARM_REFUSED, nothing);
        return;
    }
    bool registered = peer->standing.role != ROLE_NONE;
    uint64_t now_ms = swarm_now(r->swarm);
    struct dial_back *d = free_place(r, registered);
    struct ip_port address = peer->address;
    address.port = dsdn_load16(m->body.bytes);
    if (!d || !rate_take(&reach_link_of(peer)->dial_backs, link_rate, 1, now_ms) ||
        !rate_take(&r->dial_back_budgets[registered], shared_rate, 1, now_ms) || !swarm_probe(r->swarm, &address, peer->key)) {
        swarm_respond_busy(peer, m->kind, m->request, BUSY_MS);
        return;
    }
    *d = (struct dial_back){.peer = peer->id, .request = m->request, .address = address};
    memcpy(d->key, peer->key, 32);
    r->status.dial_backs++;
}

void reach_serve_ended(void *self, const struct swarm_end *end)
{
    struct reach *r = self;
    uint8_t result[1 + PEER_ADDRESS_LEN] = {end->reason == BYE_PEX_COMPLETED};
    if (!end->outbound || end->was_up || end->by_peer || end->reason == BYE_DUPLICATE) return;
    peer_address_encode(&end->address, result + 1);
    for (struct dial_back *d = r->dial_backs; d < r->dial_backs + DIAL_BACKS; d++) {
        if (!d->peer || !ip_equal(&d->address, &end->address) || !dsdn_equal32(d->key, end->key)) continue;
        struct swarm_peer *peer = swarm_find_id(r->swarm, d->peer);
        if (peer) swarm_respond(peer, KIND_DIAL_BACK, d->request, SWARM_OK, (struct dsdn_view){result, sizeof result});
        d->peer = 0;
    }
}

/* ---- reservations ---- */

uint32_t reach_serve_count(struct reach *r)
{
    uint32_t cnt = 0;
    for (const struct swarm_peer *p = NULL; (p = swarm_next(r->swarm, p));) {
        struct reach_link *link = reach_link_of(p);
        if (link->reserved_ms <= swarm_now(r->swarm)) link->reserved_ms = 0;
        cnt += link->reserved_ms != 0;
    }
    return r->status.reservation_cnt = cnt;
}

void reach_serve_reserve(struct reach *r, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct reach_link *link = reach_link_of(peer);
    link->reserved_ms = 0;
    if (!m->request) return;
    bool is_open = r->verdict == VERDICT_DIRECT || r->verdict == VERDICT_MAPPED;
    if (!is_open || r->options.refuses_reservations || !reach_is_registered(r, peer->key)) {
        swarm_respond(peer, m->kind, m->request, SWARM_REFUSED, nothing);
    } else if (reach_serve_count(r) >= REACH_RESERVATIONS) {
        swarm_respond_busy(peer, m->kind, m->request, RESERVATION_MS);
    } else {
        link->reserved_ms = swarm_now(r->swarm) + RESERVATION_MS;
        swarm_useful(peer);
        swarm_respond(peer, m->kind, m->request, SWARM_OK, nothing);
    }
}

struct swarm_peer *reach_reserved(const struct reach *r, const uint8_t key[32])
{
    struct swarm_peer *peer = swarm_find(r->swarm, key);
    return peer && reach_link_of(peer)->reserved_ms > swarm_now(r->swarm) ? peer : NULL;
}

bool reach_call(struct reach *r, const uint8_t key[32], const uint8_t token[REACH_TOKEN_LEN], const struct ip_port *caller)
{
    uint8_t body[CIRCUIT_LEN];
    struct swarm_peer *peer = reach_reserved(r, key);
    memcpy(body, token, REACH_TOKEN_LEN);
    peer_address_encode(caller, body + REACH_TOKEN_LEN);
    return peer && swarm_send(peer, KIND_CIRCUIT, (struct dsdn_view){body, sizeof body});
}
