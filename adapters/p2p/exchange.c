/* exchange.c: asking for peers, and the records that arrive. */
#include "adapters/p2p/discovery_private.h"

/* Each record costs a signature check, and a program that does not listen is usually in a hurry. */
enum { ASKED = 100, ASKED_WITHOUT_PORT = 25, ASK_TIMEOUT_MS = 10000, ASK_MARGIN_MS = 10000 };

static const struct rate_limit record_rate = {1, 10000, 4}, peer_rate = {1, 10000, 8};

/* ---- asking ---- */

static bool may_ask(const struct discovery *d, const struct swarm_peer *peer)
{
    const struct contact *c = contact_of(peer);
    return !c->asked_ms || swarm_now(d->swarm) - c->asked_ms >= EXCHANGE_MS + ASK_MARGIN_MS;
}

bool exchange_ask(struct discovery *d, struct swarm_peer *peer)
{
    struct contact *c = contact_of(peer);
    uint8_t body[3];
    uint16_t limit = swarm_options(d->swarm)->port ? ASKED : ASKED_WITHOUT_PORT;
    if (d->role == ROLE_BOOTSTRAP && c->purpose == PURPOSE_STATIC) limit = EXCHANGE_MAX;
    /* A peer with enough links asks only for what it lacks. */
    body[0] = (uint8_t)(swarm_count(d->swarm) > d->options.outbound_max ? discovery_missing(d) : 0);
    dsdn_store16(body + 1, limit);
    if (!may_ask(d, peer) || !swarm_request(peer, KIND_GET_PEERS, (struct dsdn_view){body, sizeof body}, ASK_TIMEOUT_MS, limit)) return false;
    c->asking = true;
    c->asked_ms = swarm_now(d->swarm);
    d->counters.pex_requests++;
    d->counters.pex_role_filter_used += body[0] != 0;
    return true;
}

void exchange_ask_any(struct discovery *d, bool inbound_too)
{
    struct swarm_peer *chosen = NULL;
    uint32_t cnt = 0;
    for (struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p))
        if ((p->outbound || (inbound_too && p->hello.port)) && may_ask(d, p) && !swarm_random(d->swarm, ++cnt)) chosen = p;
    if (chosen) (void)exchange_ask(d, chosen);
}

/* ---- records ---- */

static bool decode(struct swarm_peer *peer, struct dsdn_view bytes, struct peer_record *r)
{
    const char *wrong = peer_record_decode(bytes, r);
    if (wrong) swarm_disconnect(peer, BYE_MALFORMED, wrong);
    return !wrong;
}

static bool verify(struct swarm_peer *peer, struct dsdn_view bytes)
{
    bool valid = peer_record_verify(bytes);
    if (!valid) swarm_ban(peer, "it sent a record with a false signature");
    return valid;
}

/* An address that has answered stays until another one has. */
static struct book_entry *store(struct discovery *d, const struct swarm_peer *from, const struct peer_record *r, struct dsdn_view bytes,
                                const struct ip_port *address)
{
    uint32_t now_s = discovery_seconds(d);
    struct peer_record old;
    struct book_entry *e = book_find(d->book, r->key);
    if (!e) {
        struct book_entry added = {.address = *address,
                                   .source = dsdn_equal32(from->key, r->key) ? SOURCE_INBOUND : SOURCE_EXCHANGE,
                                   .scope = (uint8_t)ip_scope(&from->address),
                                   .source_group = ip_group(&from->address)};
        memcpy(added.key, r->key, 32);
        if (!(e = book_add(d->book, &added, now_s))) return NULL;
    }
    if (!e->connected_s && !peer_record_names(r, &e->address)) (void)book_move(d->book, e, address, now_s);
    if (!book_record(e, &old) || !peer_record_names(&old, address)) d->step_ms = d->draw_ms = 0;
    if (!swarm_find(d->swarm, e->key) && e->retry_ms > swarm_now(d->swarm) + MINUTE_MS) e->retry_ms = swarm_now(d->swarm) + MINUTE_MS;
    e->role = (uint8_t)r->role;
    e->class_ = (uint8_t)r->class_;
    return book_set_record(d->book, e, bytes) ? e : NULL;
}

/* The address in a peer's record at which its link arrived, or else the first that is of use. */
static const struct ip_port *own_address_of(const struct swarm_peer *peer, const struct peer_record *r, bool *arrived)
{
    const struct ip_port *best = NULL;
    enum ip_scope scope = ip_scope(&peer->address);
    *arrived = false;
    for (const struct ip_port *a = r->addresses; a < r->addresses + r->address_cnt && !*arrived; a++) {
        if (!peer_address_usable(a, scope)) continue;
        *arrived = ip_host(a) == ip_host(&peer->address) || ip_scope(a) == IP_LOOPBACK;
        if (!best || *arrived) best = a;
    }
    return best;
}

void exchange_take_record(struct discovery *d, struct swarm_peer *peer, struct dsdn_view body)
{
    struct peer_record r;
    bool arrived;
    if (!rate_take(&contact_of(peer)->records_in, record_rate, 1, swarm_now(d->swarm)) || !decode(peer, body, &r)) return;
    if (!dsdn_equal32(r.key, peer->key)) {
        swarm_disconnect(peer, BYE_MALFORMED, "RECORD holds the record of another key");
        return;
    }
    const struct ip_port *address = own_address_of(peer, &r, &arrived);
    if (!address || !verify(peer, body)) return;
    struct book_entry *e = store(d, peer, &r, body, address);
    if (!e) return;
    e->seen_s = discovery_seconds(d);
    bool confirmed = ip_equal(&e->address, address) && !e->failures_in_row && book_age(e->connected_s, e->seen_s) < HOUR_S;
    if (!peer->outbound && arrived && !confirmed && swarm_options(d->swarm)->port) dials_probe(d, peer, address);
    offers_add(d, e);
}

static bool is_newer(const struct discovery *d, const struct peer_record *r)
{
    struct peer_record known;
    const struct book_entry *e = book_find(d->book, r->key);
    return !e || !book_record(e, &known) || r->counter > known.counter;
}

/* Takes the first entry off `rest`.  False: the link has ended. */
static bool take_offer(struct discovery *d, struct swarm_peer *peer, struct dsdn_view *rest)
{
    struct peer_record r;
    const uint8_t *head = rest->bytes;
    if (rest->len < OFFER_HEAD_LEN || rest->len - OFFER_HEAD_LEN < dsdn_load16(head + OFFER_HEAD_LEN - 2)) {
        swarm_disconnect(peer, BYE_MALFORMED, "an entry of the peer exchange is cut short");
        return false;
    }
    const struct dsdn_view bytes = {head + OFFER_HEAD_LEN, dsdn_load16(head + OFFER_HEAD_LEN - 2)};
    const struct ip_port address = peer_address_decode(head);
    uint32_t seen_s = dsdn_load32(head + PEER_ADDRESS_LEN), now_s = discovery_seconds(d);
    *rest = (struct dsdn_view){bytes.bytes + bytes.len, rest->len - OFFER_HEAD_LEN - bytes.len};
    if (!decode(peer, bytes, &r)) return false;
    bool ours = dsdn_equal32(r.key, d->own.key);
    if (ours ? r.counter <= d->own.counter : !is_newer(d, &r)) return true;
    if (!peer_record_names(&r, &address) || !peer_address_usable(&address, ip_scope(&peer->address))) return true;
    if (!verify(peer, bytes)) return false;
    if (ours) own_record_outdo(d, r.counter);
    struct book_entry *e = ours ? NULL : store(d, peer, &r, bytes, &address);
    if (e && !e->connected_s) e->seen_s = seen_s < now_s ? seen_s : now_s;
    return true;
}

void exchange_take_peer(struct discovery *d, struct swarm_peer *peer, struct dsdn_view body)
{
    if (rate_take(&contact_of(peer)->peers_in, peer_rate, 1, swarm_now(d->swarm))) (void)take_offer(d, peer, &body);
}

void exchange_take_response(struct discovery *d, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct contact *c = contact_of(peer);
    struct dsdn_view rest = r->body;
    c->asking = false;
    d->step_ms = 0;
    if (r->status == SWARM_BUSY) c->asked_ms = 0;
    if (r->status != SWARM_OK) return;
    d->counters.pex_via_bootstrap += peer->role == ROLE_BOOTSTRAP;
    for (uint64_t i = 0; i < r->tag && rest.len && take_offer(d, peer, &rest);) i++;
    discovery_step(d);
}
