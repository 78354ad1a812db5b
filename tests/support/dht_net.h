/* dht_net.h: peers that run the DHT on a simulated network (peer_net.h).  Each has lasting links to two earlier ones. */
#ifndef DSDN_TESTS_SUPPORT_DHT_NET_H
#define DSDN_TESTS_SUPPORT_DHT_NET_H

#include "adapters/p2p/dht_private.h"
#include "tests/support/peer_net.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { MEMBERS_MAX = 2048, REGISTERED = 1, UNREACHABLE = 2, CLIENT = 4 /* it does not listen */ };

struct member {
    struct peer_host *host;
    struct dht *dht; /* NULL: it is dead, or runs a protocol of the test */
    struct peer_record record;
    unsigned traits;
    uint32_t bans;
    uint8_t banned[32]; /* the last key */
};

static struct {
    struct peer_net *net;
    struct member members[MEMBERS_MAX];
    uint32_t cnt;
    const uint8_t *registered[4 * MEMBERS_MAX]; /* keys, by open addressing */
} world;

static inline const uint8_t **registry_slot(const uint8_t key[32])
{
    uint32_t at = dsdn_load32(key + 16);
    while (world.registered[at %= 4 * MEMBERS_MAX] && !dsdn_equal32(world.registered[at], key)) at++;
    return &world.registered[at];
}

static inline bool member_standing(void *self, const uint8_t key[32], struct standing *out)
{
    (void)self;
    if (*registry_slot(key)) *out = (struct standing){ROLE_STORAGE, CLASS_REGULAR, 1 << ROLE_STORAGE};
    return true;
}

static inline void member_banned(void *self, const struct swarm_peer *peer, const char *why)
{
    struct member *m = self;
    (void)why;
    m->bans++;
    memcpy(m->banned, peer->key, 32);
}

static inline const struct peer_record *member_record(void *self)
{
    return &((struct member *)self)->record;
}

static inline uint16_t member_reachable(void *self)
{
    const struct member *m = self;
    return m->traits & (UNREACHABLE | CLIENT) ? 0 : m->host->address.port;
}

static inline const uint8_t *key_of(const struct member *m)
{
    return m->host->key.public_key;
}

static inline void world_begin(uint64_t seed)
{
    memset(&world, 0, sizeof world);
    world.net = peer_net_new(seed);
    world.net->latency_ms = 40;
    world.net->step_ms = 20;
}

/* A host without the DHT.  address NULL: a public one in a group of its own. */
static inline struct member *world_host(const char *address, unsigned traits)
{
    struct member *m = &world.members[world.cnt];
    char text[32];
    (void)snprintf(text, sizeof text, "%u.%u.0.1", 11 + world.cnt / 250, world.cnt % 250);
    world.cnt++;
    m->traits = traits;
    m->host = peer_net_add(world.net, address ? address : text, &(struct swarm_options){.standing = member_standing, .banned = member_banned, .self = m});
    m->record = (struct peer_record){.counter = 1, .class_ = CLASS_NONE, .address_cnt = !(traits & CLIENT), .addresses = {m->host->address}};
    if (traits & REGISTERED) *registry_slot(key_of(m)) = key_of(m);
    return m;
}

static inline void member_open(struct member *m)
{
    const struct dht_options options = {&m->host->key, member_record, member_reachable, m};
    assert_int_equal(dht_open(m->host->swarm, &options, &m->dht, NULL), 0);
}

static inline struct member *world_draw(const struct member *by, uint32_t below)
{
    for (;;) {
        struct member *m = &world.members[swarm_random(by->host->swarm, below)];
        if (m->dht && member_reachable(m)) return m;
    }
}

static inline struct member *world_join(const char *address, unsigned traits)
{
    struct member *m = world_host(address, traits);
    member_open(m);
    for (int i = 0; i < 2 && world.cnt > 1; i++) assert_true(swarm_dial(m->host->swarm, &world_draw(m, world.cnt - 1)->host->address, NULL));
    return m;
}

/* They join within three seconds for each doubling of the network. */
static inline void world_grow(uint32_t cnt, unsigned traits)
{
    while (world.cnt < cnt) {
        for (uint32_t i = 1 + world.cnt / 8; i && world.cnt < cnt; i--) (void)world_join(NULL, traits);
        peer_net_run(world.net, 500);
    }
    peer_net_run(world.net, 5000);
}

/* It falls silent: nobody is told, and dials time out. */
static inline void member_kill(struct member *m)
{
    dht_close(m->dht);
    m->dht = NULL;
    m->host->side = 1;
    peer_host_stop(m->host);
}

static inline struct dht_result world_await(struct dht_lookup *l)
{
    assert_non_null(l);
    for (uint64_t end_ms = world.net->now_ms + DHT_LOOKUP_MS; !dht_result(l)->done; peer_net_run(world.net, world.net->step_ms))
        assert_true(world.net->now_ms <= end_ms);
    const struct dht_result r = *dht_result(l);
    dht_release(l);
    return r;
}

static inline void world_end(void)
{
    for (uint32_t i = 0; i < world.cnt; i++) dht_close(world.members[i].dht);
    peer_net_free(world.net);
}

#endif
