#include "services/host/p2p/routes.h"

#include "adapters/p2p/dht.h"
#include "adapters/p2p/discovery.h"
#include "services/host/p2p/pipes.h"

#include <stdlib.h>

enum { SEARCHES = 256, OPEN_SEARCHES = 32, SEARCH_AGAIN_MS = 5000 };

/* A key that was looked up in the DHT. */
struct search {
    uint8_t key[32];
    struct dht_lookup *lookup; /* NULL: it is over */
    uint64_t begun_ms;         /* 0: the entry is free */
    bool found;
    struct peer_record record;
};

struct p2p_routes {
    uint32_t open_cnt;
    struct search searches[SEARCHES];
};

/* ---- the DHT ---- */

static struct search *search_of(struct p2p_routes *routes, const uint8_t key[32])
{
    for (struct search *s = routes->searches; s < routes->searches + SEARCHES; s++)
        if (s->begun_ms && dsdn_equal32(s->key, key)) return s;
    return NULL;
}

static void collect_results(struct p2p_routes *routes)
{
    for (struct search *s = routes->searches; routes->open_cnt && s < routes->searches + SEARCHES; s++) {
        if (!s->lookup) continue;
        const struct dht_result *result = dht_result(s->lookup);
        if (result->found && (!s->found || result->record.counter >= s->record.counter)) s->record = result->record;
        s->found |= result->found;
        if (!result->done) continue;
        dht_release(s->lookup);
        s->lookup = NULL;
        routes->open_cnt--;
    }
}

static struct search *replace_oldest(struct p2p_routes *routes, const uint8_t key[32])
{
    struct search *oldest = routes->searches;
    for (struct search *s = oldest; s < routes->searches + SEARCHES; s++)
        if (!s->lookup && (oldest->lookup || s->begun_ms < oldest->begun_ms)) oldest = s;
    *oldest = (struct search){.found = false};
    memcpy(oldest->key, key, 32);
    return oldest;
}

/* A network on one machine has no other routes than those in the log. */
static bool spans_hosts(const struct swarm *s)
{
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(s, peer));)
        if (ip_scope(&peer->address) != IP_LOOPBACK) return true;
    return false;
}

/* True: a lookup of the key is under way. */
static bool look_up(struct p2p *p, const uint8_t key[32])
{
    struct search *s = search_of(p->routes, key);
    uint64_t now_ms = swarm_now(p->swarm);
    if (s && (s->lookup || now_ms - s->begun_ms < SEARCH_AGAIN_MS)) return s->lookup;
    struct dht_lookup *lookup = p->routes->open_cnt < OPEN_SEARCHES && spans_hosts(p->swarm) ? dht_find_record(p->dht, key) : NULL;
    if (!lookup) return false;
    if (!s) s = replace_oldest(p->routes, key);
    s->lookup = lookup;
    s->begun_ms = now_ms;
    p->routes->open_cnt++;
    return true;
}

/* ---- routes ---- */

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
    const struct search *s = search_of(p->routes, key);
    bool in_book = e && book_record(e, r);
    if (in_book) *source = (enum ip_scope)e->scope;
    if (!s || !s->found || (in_book && r->counter >= s->record.counter)) return in_book;
    *r = s->record;
    *source = IP_PRIVATE; /* the DHT has left out what means nothing to us */
    return true;
}

void routes_add_relays(struct p2p *p, const uint8_t key[32], struct dial *d)
{
    struct peer_record r;
    enum ip_scope source;
    if (p->routes && newest_record(p, key, &r, &source)) add_relays(d, &r, source);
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
    collect_results(p->routes);
    add_linked(p, key, d);
    if (newest_record(p, key, &r, &source)) {
        add_relays(d, &r, source);
        for (uint32_t i = 0; i < r.address_cnt; i++) add_address(d, &r.addresses[i], source);
    }
    return search && look_up(p, key);
}

static int open_routes(struct p2p *p, struct dsdn_error *error)
{
    p->routes = calloc(1, sizeof *p->routes);
    if (!p->routes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for routes");
    dialer_set_finder(p->dialer, find, p);
    return DSDN_OK;
}

static void close_routes(struct p2p *p)
{
    dialer_set_finder(p->dialer, NULL, NULL);
    for (uint32_t i = 0; p->routes && i < SEARCHES; i++) dht_release(p->routes->searches[i].lookup);
    free(p->routes);
    p->routes = NULL;
}

const struct p2p_part routes_part = {.open = open_routes, .close = close_routes};
