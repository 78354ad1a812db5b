/* discovery_net.h: peers with discovery on a simulated network (peer_net.h), with a scripted resolver and a scripted log. */
#ifndef DSDN_TESTS_SUPPORT_DISCOVERY_NET_H
#define DSDN_TESTS_SUPPORT_DISCOVERY_NET_H

#include "adapters/p2p/discovery.h"
#include "tests/support/peer_net.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define NOW_S ((uint32_t)(PEER_NET_EPOCH_MS / 1000))

struct member {
    struct peer_host *host;
    struct discovery *discovery;
    struct discovery_options options;
    struct book book;
    enum peer_role registered; /* what the log says of it */
    bool lacks_log;
    char isolated[400];
};

struct dns_name {
    const char *name;
    const char *addresses[24];
    uint32_t asked;
};

static struct {
    struct peer_net *net;
    struct member *members[64];
    uint32_t cnt;
    bool has_state; /* every member but a bootstrap node has a current one */
    struct dns_name names[4];
    const struct member *hinted;
} world;

static inline struct ip_port address_of(const char *text)
{
    struct ip_port a;
    assert_true(ip_parse(text, P2P_PORT, &a));
    return a;
}

static inline bool world_standing(void *self, const uint8_t key[32], struct standing *out)
{
    if (!world.has_state || ((struct member *)self)->host->options.role == ROLE_BOOTSTRAP) return false;
    for (uint32_t i = 0; i < world.cnt; i++) {
        enum peer_role role = world.members[i]->registered;
        if (role && dsdn_equal32(world.members[i]->host->key.public_key, key))
            *out = (struct standing){role, role == ROLE_STORAGE ? CLASS_REGULAR : CLASS_NONE, (uint8_t)(1u << role)};
    }
    return true;
}

static inline uint32_t world_holders(void *self)
{
    uint32_t roles = 0;
    for (uint32_t i = 0; i < world.cnt && world.has_state; i++)
        if (world.members[i] != self) roles |= 1u << world.members[i]->registered;
    return roles;
}

static inline void world_resolve(void *self, const char *name, uint32_t lookup)
{
    struct ip_port addresses[24];
    uint32_t cnt = 0;
    for (struct dns_name *n = world.names; n < world.names + 4; n++) {
        if (!n->name || strcmp(n->name, name) != 0) continue;
        n->asked++;
        for (; n->addresses[cnt]; cnt++) addresses[cnt] = address_of(n->addresses[cnt]);
    }
    discovery_resolved(((struct member *)self)->discovery, lookup, addresses, cnt, cnt ? NULL : "the name does not exist");
}

static inline bool world_has_log(void *self)
{
    return !((struct member *)self)->lacks_log;
}

static inline bool world_hint(void *self, uint64_t random, uint8_t key[32], struct ip_port *address)
{
    (void)self, (void)random;
    if (!world.hinted) return false;
    memcpy(key, world.hinted->host->key.public_key, 32);
    *address = world.hinted->host->address;
    return true;
}

static inline void world_isolated(void *self, const char *why)
{
    struct member *m = self;
    (void)snprintf(m->isolated, sizeof m->isolated, "%s", why ? why : "");
}

static inline void member_stop(struct member *m)
{
    discovery_close(m->discovery);
    m->discovery = NULL;
    peer_host_stop(m->host);
}

/* Starts or restarts it with what peers.dat would hold.  static_peer may be NULL. */
static inline struct member *member_start(struct member *m, const char *static_peer)
{
    struct dsdn_buffer file = {NULL, 0, 0};
    member_stop(m);
    assert_int_equal(book_encode(&m->book, &file, NULL), 0);
    book_clear(&m->book);
    assert_int_equal(book_decode((struct dsdn_view){file.bytes, file.len}, &m->book, NULL), 0);
    dsdn_buffer_free(&file);
    peer_host_start(m->host);
    assert_int_equal(discovery_open(m->host->swarm, &m->options, &m->discovery, NULL), 0);
    if (static_peer) assert_int_equal(discovery_add_static(m->discovery, static_peer, NULL), 0);
    return m;
}

/* Its swarm runs, and discovery does not until member_start. */
static inline struct member *member_new(const char *address, enum peer_role role)
{
    struct member *m = world.members[world.cnt] = calloc(1, sizeof *m);
    const struct swarm_options options = {.role = role, .standing = world_standing, .self = m};
    m->host = peer_net_add(world.net, address, &options);
    m->registered = role == ROLE_BOOTSTRAP ? ROLE_NONE : role;
    m->options = (struct discovery_options){.book = &m->book, .key = &m->host->key, .resolve = world_resolve, .has_log = world_has_log,
                                            .holders = world_holders, .hint = world_hint, .isolated = world_isolated, .self = m};
    memcpy(m->book.secret, m->host->key.public_key, 16);
    world.cnt++;
    return m;
}

static inline struct member *member_add(const char *address, enum peer_role role, const char *static_peer)
{
    return member_start(member_new(address, role), static_peer);
}

static inline struct swarm_peer *linked(const struct member *a, const struct member *b)
{
    return swarm_find(a->host->swarm, b->host->key.public_key);
}

static inline struct book_entry *entry_of(const struct member *a, const struct member *b)
{
    return book_find(&a->book, b->host->key.public_key);
}

static inline uint32_t outbound_cnt(const struct member *m)
{
    uint32_t cnt = 0;
    for (const struct swarm_peer *p = swarm_next(m->host->swarm, NULL); p; p = swarm_next(m->host->swarm, p)) cnt += p->outbound;
    return cnt;
}

/* Puts b into a's book, as something that a has heard. */
static inline struct book_entry *tell(struct member *a, const struct member *b)
{
    enum peer_role role = b->host->options.role;
    struct book_entry e = {.address = b->host->address, .role = (uint8_t)role, .class_ = role == ROLE_STORAGE ? CLASS_REGULAR : CLASS_NONE,
                           .source_group = ip_group(&b->host->address)};
    memcpy(e.key, b->host->key.public_key, 32);
    return book_add(&a->book, &e, NOW_S);
}

/* An entry with a made-up key, at the nth address of a group. */
static inline struct book_entry made_up(uint32_t group, uint32_t nth, uint64_t source_group)
{
    struct book_entry e = {.address = {{[10] = 0xff, 0xff, (uint8_t)(20 + group / 256), (uint8_t)group, (uint8_t)(nth >> 8), (uint8_t)nth}, P2P_PORT},
                           .role = ROLE_STORAGE, .source = SOURCE_EXCHANGE, .scope = IP_PUBLIC, .source_group = source_group};
    memcpy(e.key, e.address.ip + 12, 4);
    return e;
}

static inline void run(uint64_t ms)
{
    peer_net_run(world.net, ms);
}

/* For minutes and hours. */
static inline void run_coarsely(uint64_t ms)
{
    world.net->step_ms = 500;
    run(ms);
    world.net->step_ms = 10;
}

static inline int world_open(void **state)
{
    (void)state;
    memset(&world, 0, sizeof world);
    world.net = peer_net_new(1);
    return dsdn_sign_self_test(NULL);
}

static inline int world_close(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < world.cnt; i++) member_stop(world.members[i]);
    peer_net_free(world.net);
    for (uint32_t i = 0; i < world.cnt; i++) {
        book_clear(&world.members[i]->book);
        free(world.members[i]);
    }
    return 0;
}

#define WORLD_TEST(name) cmocka_unit_test_setup_teardown(name, world_open, world_close)

#endif
