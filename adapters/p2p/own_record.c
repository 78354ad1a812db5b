/* own_record.c: the addresses at which we can be reached, and the record that names them.
 *
 * There are three sources: what peers see, what the listener is bound to, and --address.  Our own resolver may answer that name with
 * a loopback or private address that no peer gets, so --address replaces the others only for the peers that can use it.  The record
 * lists the widest scope first. */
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
    if (!reports(peer, &seen)) return;
    struct ip_port *believed = &d->observed[kind_of(&seen)];
    if (ip_equal(believed, &seen) || support(d->swarm, &seen) <= support(d->swarm, believed)) return;
    *believed = seen;
    own_record_update(d);
}

/* ---- the record ---- */

/* Whether those who could use this address of ours are better served by one that --address gives.  A resolver's answer yields to an
 * address at which peers have connected; an IP address that the operator wrote does not. */
static bool is_superseded(const struct discovery *d, const struct ip_port *a)
{
    const struct source *given = d->own_name;
    bool is_proven = given && !given->name.numeric && ip_equal(a, &d->reached[kind_of(a)]);
    for (uint32_t i = 0; given && !is_proven && i < given->address_cnt; i++) {
        const struct ip_port *g = &given->addresses[i];
        if (ip_scope(g) > ip_scope(a) || kind_of(g) == kind_of(a)) return true;
    }
    return false;
}

static void add_address(struct peer_record *r, enum ip_scope scope, const struct ip_port *a)
{
    if (a->port && ip_scope(a) == scope && r->address_cnt < PEER_RECORD_ADDRESSES && !peer_record_names(r, a))
        r->addresses[r->address_cnt++] = *a;
}

static void add_addresses(const struct discovery *d, enum ip_scope scope, struct peer_record *r)
{
    const struct source *given = d->own_name;
    struct ip_port bound = d->options.bound;
    for (uint32_t i = 0; given && i < given->address_cnt; i++) add_address(r, scope, &given->addresses[i]);
    /* A listener on one private address can also be reached through a router, and no other listener on one address can. */
    bool listens = ip_scope(&bound) == IP_INVALID || (ip_scope(&bound) == IP_PRIVATE && scope == IP_PUBLIC);
    for (uint32_t kind = 0; listens && kind < OWN_KINDS; kind++) {
        struct ip_port seen = d->observed[kind];
        if (!seen.port) continue;
        if (given) seen.port = given->name.address.port;
        if (!kind && d->outer_port) seen.port = d->outer_port;
        if (!is_superseded(d, &seen)) add_address(r, scope, &seen);
    }
    bound.port = swarm_options(d->swarm)->port;
    if (!is_superseded(d, &bound)) add_address(r, scope, &bound);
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
    for (enum ip_scope scope = IP_PUBLIC; ours->port && scope >= IP_LOOPBACK; scope--) add_addresses(d, scope, &r);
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

void discovery_set_reached(struct discovery *d, const struct ip_port *address)
{
    d->reached[kind_of(address)] = *address;
    own_record_update(d);
}

/* A stranger that dials in from a wider scope says nothing about where our network is. */
const char *discovery_why_hidden(const struct discovery *d)
{
    enum ip_scope needed = IP_INVALID, bound = ip_scope(&d->options.bound);
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p))
        if ((p->outbound || p->standing.role != ROLE_NONE) && ip_scope(&p->address) > needed) needed = ip_scope(&p->address);
    if (!swarm_options(d->swarm)->port || needed == IP_INVALID) return NULL;
    if (d->own.address_cnt && peer_address_usable(&d->own.addresses[0], needed)) return NULL;
    if (d->own_name && d->own_name->resolving && !d->own_name->shown.failure[0] && !d->own_name->address_cnt) return NULL;
    if (bound == IP_LOOPBACK) return "it listens only on loopback, and its peers are on other machines";
    if (!d->own_name) return "no peer has told it an address that the others can use, and --address is not given";
    return d->own_name->address_cnt ? "--address leads to a loopback or private address here, and no peer has told it a better one"
                                    : "the name in --address does not resolve here, and no peer has told it an address";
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
