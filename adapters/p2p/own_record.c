/* own_record.c: the addresses at which we can be reached, and the record that names them. */
#include "adapters/p2p/discovery_private.h"

/* We choose our outbound peers, so one of them outweighs all inbound ones. */
enum { OUTBOUND_WEIGHT = 1 << 16 };

/* Less than a peer accepts. */
static const struct rate_limit record_rate = {1, 10000, 3};

/* ---- what peers see ---- */

static uint32_t kind_of(const struct ip_port *a)
{
    return ip_scope(a) == IP_PUBLIC ? !ip_is_v4(a) : ip_scope(a) == IP_PRIVATE ? 2 : 3;
}

static uint64_t voter_of(const struct swarm_peer *p)
{
    return ip_scope(&p->address) == IP_PUBLIC ? ip_group(&p->address) : ip_host(&p->address);
}

static bool reports(const struct swarm_peer *p, const struct ip_port *a)
{
    return memcmp(p->hello.seen.ip, a->ip, 16) == 0 && peer_address_usable(a, ip_scope(&p->address));
}

/* Each group has one vote. */
static uint64_t support(const struct swarm *s, const struct ip_port *a)
{
    uint64_t votes = 0;
    for (const struct swarm_peer *p = swarm_next(s, NULL); p; p = swarm_next(s, p)) {
        if (!reports(p, a)) continue;
        const struct swarm_peer *first = swarm_next(s, NULL);
        while (first->outbound != p->outbound || voter_of(first) != voter_of(p) || !reports(first, a)) first = swarm_next(s, first);
        if (first == p) votes += p->outbound ? OUTBOUND_WEIGHT : 1;
    }
    return votes;
}

void own_record_observe(struct discovery *d, const struct swarm_peer *peer)
{
    struct ip_port seen = peer->hello.seen;
    seen.port = swarm_options(d->swarm)->port;
    if (d->own_name || !reports(peer, &seen)) return;
    struct ip_port *believed = &d->observed[kind_of(&seen)];
    if (ip_equal(believed, &seen) || support(d->swarm, &seen) <= support(d->swarm, believed)) return;
    *believed = seen;
    own_record_update(d);
}

/* ---- the record ---- */

static void add_addresses(const struct discovery *d, struct peer_record *r)
{
    const struct source *named = d->own_name;
    struct ip_port bound = d->options.bound;
    if (named) {
        for (; r->address_cnt < named->address_cnt && r->address_cnt < PEER_RECORD_ADDRESSES; r->address_cnt++)
            r->addresses[r->address_cnt] = named->addresses[r->address_cnt];
        return;
    }
    /* A listener on one private address can also be reached through a router, and no other listener on one address can. */
    enum ip_scope scope = ip_scope(&bound);
    for (const struct ip_port *a = d->observed; a < d->observed + OWN_KINDS; a++)
        if (a->port && (scope == IP_INVALID || (scope == IP_PRIVATE && ip_scope(a) == IP_PUBLIC))) r->addresses[r->address_cnt++] = *a;
    if (d->outer_port && r->address_cnt && ip_equal(&r->addresses[0], &d->observed[0])) r->addresses[0].port = d->outer_port;
    bound.port = swarm_options(d->swarm)->port;
    if (scope != IP_INVALID) r->addresses[r->address_cnt++] = bound;
}

/* The time keeps the counter growing when peers.dat is lost, and peers.dat does when the clock is set back. */
void own_record_outdo(struct discovery *d, uint64_t counter)
{
    uint64_t time_ms = swarm_time(d->swarm);
    d->book->counter = d->own.counter = counter < time_ms ? time_ms : counter + (counter < UINT64_MAX);
    d->book->changes++;
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p))
        if (contact_of(p)) contact_of(p)->record_due = true;
}

void own_record_update(struct discovery *d)
{
    const struct swarm_options *ours = swarm_options(d->swarm);
    struct peer_record r = {.counter = d->own.counter, .role = ours->role, .class_ = ours->class_, .relay_cnt = d->own.relay_cnt};
    memcpy(r.relays, d->own.relays, sizeof r.relays);
    memcpy(r.key, ours->key, 32);
    if (ours->port) add_addresses(d, &r);
    bool same = r.address_cnt == d->own.address_cnt;
    for (uint32_t i = 0; i < r.address_cnt; i++) same &= peer_record_names(&d->own, &r.addresses[i]);
    d->own = r;
    if (!same) own_record_outdo(d, d->book->counter);
}

void discovery_set_routes(struct discovery *d, uint16_t outer_port, const struct peer_relay *relays, uint32_t relay_cnt)
{
    bool same = relay_cnt == d->own.relay_cnt;
    for (uint32_t i = 0; i < relay_cnt; i++) {
        same &= dsdn_equal32(d->own.relays[i].key, relays[i].key) && ip_equal(&d->own.relays[i].address, &relays[i].address);
        d->own.relays[i] = relays[i];
    }
    d->own.relay_cnt = relay_cnt;
    d->outer_port = outer_port;
    own_record_update(d);
    if (!same) own_record_outdo(d, d->book->counter);
    d->step_ms = 0;
}

/* A peer gets only the addresses that mean something to it. */
void own_record_send(struct discovery *d, struct swarm_peer *peer)
{
    struct contact *c = contact_of(peer);
    if (!c->record_due) return;
    uint8_t bytes[PEER_RECORD_MAX];
    struct peer_record r = d->own;
    r.address_cnt = r.relay_cnt = 0;
    for (const struct peer_relay *relay = d->own.relays; relay < d->own.relays + d->own.relay_cnt; relay++)
        if (peer_address_usable(&relay->address, ip_scope(&peer->address))) r.relays[r.relay_cnt++] = *relay;
    for (const struct ip_port *a = d->own.addresses; a < d->own.addresses + d->own.address_cnt; a++)
        if (peer_address_usable(a, ip_scope(&peer->address))) r.addresses[r.address_cnt++] = *a;
    if (!r.address_cnt)
        c->record_due = false;
    else if (rate_take(&c->records_out, record_rate, 1, swarm_now(d->swarm)))
        c->record_due = !swarm_send(peer, KIND_RECORD, (struct dsdn_view){bytes, peer_record_sign(&r, d->options.key, bytes)});
}
