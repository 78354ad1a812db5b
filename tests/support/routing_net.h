/* routing_net.h: peers with beacons and routing on a simulated network (peer_net.h), over a state that the test sets.  Static
 * functions only. */
#ifndef DSDN_TESTS_SUPPORT_ROUTING_NET_H
#define DSDN_TESTS_SUPPORT_ROUTING_NET_H

#include "adapters/p2p/routing.h"
#include "log/hash.h"
#include "tests/support/peer_net.h"

#include <stdio.h>

enum { STATIONS = 160, TEST_WORK_BITS = 10, FUNDED = 0x80 /* a bit in the number of an author */ };

struct station {
    struct peer_host *host;
    struct beacons *beacons;
    struct routing *routing;
    bool validates, stateless, knows_nobody;

    /* Of a coordinator. */
    bool takes, disk_fails;
    uint8_t code;
    uint32_t offered, synced;
    uint8_t last_hash[32];
};

static struct world {
    struct peer_net *net;
    struct station stations[STATIONS];
    struct beacon_signer signers[STATIONS];
    uint32_t cnt, signer_cnt, work_bits;
    struct beacon_head head;
    uint64_t highest_nonce; /* used, by every author */
} world;

static inline void author_key(uint8_t number, struct dsdn_sign_key *key)
{
    uint8_t seed[32] = {number, 7};
    do {
        seed[2]++;
        dsdn_sign_key_from_seed(key, seed);
    } while ((key->public_key[0] ^ number) & FUNDED);
}

/* A signed transaction of exactly len bytes, to be freed. */
static inline struct dsdn_view make_bundle(uint8_t author, uint64_t nonce, size_t len, uint8_t id[32])
{
    struct dsdn_sign_key key;
    uint8_t *bytes = calloc(1, len), message[32];
    author_key(author, &key);
    struct dsdn_bundle b = {.kind = DSDN_BUNDLE_POOL,
                            .scheme = 1,
                            .author = key.public_key,
                            .nonce = nonce,
                            .event_count = 1,
                            .events_len = (uint32_t)(len - DSDN_BUNDLE_LEN),
                            .events = bytes + DSDN_BUNDLE_LEN};
    for (size_t i = DSDN_BUNDLE_LEN; i < len; i += 1000) bytes[i] = (uint8_t)(i / 1000 + 1);
    bytes[0] = b.kind;
    bytes[DSDN_BUNDLE_AT_SCHEME] = b.scheme;
    memcpy(bytes + DSDN_BUNDLE_AT_AUTHOR, key.public_key, 32);
    dsdn_store64(bytes + DSDN_BUNDLE_AT_NONCE, nonce);
    dsdn_store16(bytes + DSDN_BUNDLE_AT_EVENT_COUNT, b.event_count);
    dsdn_store32(bytes + DSDN_BUNDLE_AT_EVENTS_LEN, b.events_len);
    dsdn_bundle_message(world.head.genesis, &b, message);
    dsdn_sign(&key, message, bytes + DSDN_BUNDLE_AT_SIGNATURE);
    if (id) memcpy(id, message, 32);
    return (struct dsdn_view){bytes, len};
}

static inline void free_bundle(struct dsdn_view bundle)
{
    free((void *)(uintptr_t)bundle.bytes);
}

static inline bool station_head(void *self, struct beacon_head *out)
{
    *out = world.head;
    return !((struct station *)self)->stateless;
}

static inline uint32_t station_signers(void *self, struct beacon_signer *out)
{
    (void)self;
    memcpy(out, world.signers, world.signer_cnt * sizeof *out);
    return world.signer_cnt;
}

static inline const struct dsdn_sign_key *station_pool_key(void *self)
{
    struct station *s = self;
    return s->takes ? &s->host->key : NULL;
}

static inline const struct dsdn_sign_key *station_key(void *self, enum peer_role role)
{
    struct station *s = self;
    return role == ROLE_COORDINATOR ? station_pool_key(s) : s->validates ? &s->host->key : NULL;
}

static inline bool station_facts(void *self, const struct dsdn_bundle *bundle, struct gate_facts *out)
{
    const struct station *s = self;
    *out = (struct gate_facts){.size_max = DSDN_BATCH_LIMIT - DSDN_BATCH_FIXED_LEN,
                               .established = bundle->author[0] & FUNDED && !s->knows_nobody,
                               .nonce_used = bundle->nonce <= world.highest_nonce};
    memcpy(out->genesis, world.head.genesis, 32);
    return !s->stateless;
}

static inline void station_offer(void *self, struct dsdn_view bundle, struct pool_answer *out)
{
    struct station *s = self;
    s->offered++;
    dsdn_sha256(bundle.bytes, bundle.len, s->last_hash);
    *out = (struct pool_answer){s->code, "be\033cause"};
}

static inline bool station_sync(void *self)
{
    struct station *s = self;
    if (!s->disk_fails) s->synced = s->offered;
    return !s->disk_fails;
}

static inline bool station_standing(void *self, const uint8_t key[32], struct standing *out)
{
    (void)self;
    for (uint32_t i = 0; i < world.signer_cnt; i++)
        if (world.signers[i].role == ROLE_COORDINATOR && dsdn_equal32(world.signers[i].key, key))
            *out = (struct standing){ROLE_COORDINATOR, CLASS_NONE, 1 << ROLE_COORDINATOR};
    return true;
}

static inline void world_open(uint64_t seed)
{
    memset(&world, 0, sizeof world);
    world.net = peer_net_new(seed);
    world.net->latency_ms = world.net->step_ms = 50;
    world.head = (struct beacon_head){.genesis = {1}, .hash = {2}, .sequence = 1};
    world.work_bits = TEST_WORK_BITS;
}

static inline void world_next_batch(void)
{
    dsdn_store64(world.head.hash + 1, ++world.head.sequence);
}

/* A coordinator or a validator is entered in the state, and starts its work. */
static inline struct station *world_add(enum peer_role role)
{
    struct station *s = &world.stations[world.cnt++];
    const struct beacon_log log = {.head = station_head, .signers = station_signers, .key = station_key, .self = s};
    const struct gate_options gates = {.facts = station_facts, .self = s, .work_bits = world.work_bits};
    char address[32];
    (void)snprintf(address, sizeof address, "11.%u.0.1", world.cnt);
    s->host = peer_net_add(world.net, address, &(struct swarm_options){.standing = station_standing});
    if (beacons_new(s->host->swarm, &log, &s->beacons, NULL) || routing_new(s->host->swarm, s->beacons, &gates, &s->routing, NULL)) abort();
    routing_set_pool(s->routing, &(struct routing_pool){station_pool_key, station_offer, station_sync, s});
    if (role == ROLE_NONE) return s;
    s->takes = role == ROLE_COORDINATOR;
    s->validates = role == ROLE_VALIDATOR;
    world.signers[world.signer_cnt].role = role;
    memcpy(world.signers[world.signer_cnt++].key, s->host->key.public_key, 32);
    world_next_batch();
    return s;
}

static inline void world_dial(const struct station *a, const struct station *b)
{
    if (!swarm_dial(a->host->swarm, &b->host->address, NULL)) abort();
}

/* A new peer, linked to `to`. */
static inline struct station *world_attach(const struct station *to)
{
    struct station *s = world_add(ROLE_NONE);
    world_dial(s, to);
    return s;
}

/* b as a sees it. */
static inline struct swarm_peer *link_to(const struct station *a, const struct station *b)
{
    return swarm_find(a->host->swarm, b->host->key.public_key);
}

static inline bool has_banned(const struct station *a, const struct station *b)
{
    return swarm_is_banned(a->host->swarm, b->host->key.public_key, NULL);
}

static inline struct beacon_status status_of(const struct station *s)
{
    struct beacon_status status;
    beacons_status(s->beacons, &status);
    return status;
}

static inline void run(uint64_t ms)
{
    peer_net_run(world.net, ms);
}

static inline void world_close(void)
{
    for (uint32_t i = 0; i < world.cnt; i++) {
        routing_free(world.stations[i].routing);
        beacons_free(world.stations[i].beacons);
    }
    peer_net_free(world.net);
}

#endif
