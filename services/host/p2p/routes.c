#include "services/host/p2p/routes.h"

#include "adapters/p2p/discovery.h"
#include "services/host/p2p/pipes.h"

/* A loopback address is of use only if the log has it. */
static void add_address(struct dial *d, const struct ip_port *address, enum ip_scope source)
{
    if (peer_address_usable(address, source) && ip_scope(address) != IP_LOOPBACK) dial_add_address(d, address, 0);
}

static void add_relays(struct dial *d, const struct peer_record *r, enum ip_scope source)
{
    for (const struct peer_relay *relay = r->relays; relay < r->relays + r->relay_cnt; relay++)
        if (peer_address_usable(&relay->address, source)) dial_add_relay(d, relay->key, &relay->address);
}

/* source: the scope of the peer from which the record came. */
static bool newest_record(const struct p2p *p, const uint8_t key[32], struct peer_record *r, enum ip_scope *source)
{
    const struct book_entry *e = book_find(discovery_book(p->discovery), key);
    if (e) *source = (enum ip_scope)e->scope;
    return e && book_record(e, r);
}

void routes_add_relays(struct p2p *p, const uint8_t key[32], struct dial *d)
{
    struct peer_record r;
    enum ip_scope source;
    if (p->discovery && newest_record(p, key, &r, &source)) add_relays(d, &r, source);
}

static void add_linked(const struct p2p *p, const uint8_t key[32], struct dial *d)
{
    const struct swarm_peer *peer = swarm_find(p->swarm, key);
    const struct connection_remote *remote = peer ? pipes_remote(p->pipes, peer) : NULL;
    if (!remote || remote->way == WAY_RELAY) return;
    struct ip_port address = peer->address;
    if (!peer->outbound) address.port = peer->hello.port;
    add_address(d, &address, IP_LOOPBACK);
}

static bool find(void *self, const uint8_t key[32], bool search, struct dial *d)
{
    struct p2p *p = self;
    struct peer_record r;
    enum ip_scope source;
    (void)search;
    add_linked(p, key, d);
    if (newest_record(p, key, &r, &source)) {
        add_relays(d, &r, source);
        for (uint32_t i = 0; i < r.address_cnt; i++) add_address(d, &r.addresses[i], source);
    }
    return false;
}

static int open_routes(struct p2p *p, struct dsdn_error *error)
{
    (void)error;
    dialer_set_finder(p->dialer, find, p);
    return DSDN_OK;
}

static void close_routes(struct p2p *p)
{
    dialer_set_finder(p->dialer, NULL, NULL);
}

const struct p2p_part routes_part = {.open = open_routes, .close = close_routes};
