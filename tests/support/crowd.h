/* crowd.h: a whole peer network on peer_net.h.  Every peer runs the real swarm, discovery, heights, beacons and routing, and knows
 * only the name of a DNS seed.  A generated log is published in the blobs of a Celestia chain (proof_chain.h), and each peer keeps
 * the batches that it has verified.  Roles come from this file's table, not from that log. */
#ifndef DSDN_TESTS_SUPPORT_CROWD_H
#define DSDN_TESTS_SUPPORT_CROWD_H

#include "adapters/p2p/discovery.h"
#include "adapters/p2p/heights_private.h"
#include "adapters/p2p/routing.h"
#include "roles/dsdn.h"
#include "roles/generator/generator.h"
#include "statemachine/engine.h"
#include "tests/support/proof_chain.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { CROWD_SEED, CROWD_COORDINATOR, CROWD_SECOND_SOURCE, CROWD_VALIDATORS = 4, CROWD_SIGNERS = 1 + CROWD_VALIDATORS };
enum { CROWD_BLOCK_MS = 6000, CROWD_PAST = 10, CROWD_BATCH_EVENTS = 20, CROWD_SLOTS = 1 << 14 };

enum conduct {
    HONEST,
    LIAR,       /* it changes a byte in every proof that it serves */
    WITHHOLDER, /* it announces every block at once, and answers no request for a height or with a transaction */
};

struct fellow {
    struct peer_host *host;
    enum conduct conduct;
    bool has_node, is_reachable, was_cut_off;

    /* What a restart keeps. */
    struct book book;
    struct proof_store *store;
    uint64_t height;            /* the last that it has read */
    struct dsdn_buffer batches; /* each after its length, a u32 */
    struct beacon_head head;

    /* While it runs. */
    struct discovery *discovery;
    struct chain_peer *reader;
    struct beacons *beacons;
    struct routing *routing;
    bool current;
    uint64_t started_ms, joined_ms, claimed; /* joined: it first had the newest batch */
};

static struct crowd {
    struct peer_net *net;
    struct proof_chain *chain;
    struct dsdn_genesis genesis;
    struct fellow *fellows, *by_key[CROWD_SLOTS];
    uint32_t cnt;
    uint64_t random;
    uint64_t *batch_heights, batch_cnt;
    struct proof_store_ops lying_ops;
    const struct proof_store_ops *honest_ops;
    uint32_t offered, liars_banned;
} crowd;

static inline uint32_t crowd_random(uint32_t below)
{
    crowd.random = crowd.random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (uint32_t)(crowd.random >> 33) % below;
}

static inline struct fellow **crowd_slot(const uint8_t key[32])
{
    uint32_t at = dsdn_load32(key) % CROWD_SLOTS;
    while (crowd.by_key[at] && !dsdn_equal32(crowd.by_key[at]->host->key.public_key, key)) at = (at + 1) % CROWD_SLOTS;
    return &crowd.by_key[at];
}

/* The number of batches in the blocks whose time has come. */
static inline uint64_t crowd_published(void)
{
    uint64_t cnt = 0, now_ms = crowd.net->epoch_ms + crowd.net->now_ms;
    while (cnt < crowd.batch_cnt && proof_chain_at(crowd.chain, crowd.batch_heights[cnt])->time_ms <= now_ms) cnt++;
    return cnt;
}

/* ---- what the protocols ask of a program ---- */

static inline bool fellow_standing(void *self, const uint8_t key[32], struct standing *out)
{
    const struct fellow *f = self, *other = *crowd_slot(key);
    enum peer_role role = other ? other->host->options.role : ROLE_NONE;
    if (f->host->options.role == ROLE_BOOTSTRAP) return false;
    if (role != ROLE_NONE && role != ROLE_BOOTSTRAP)
        *out = (struct standing){role, role == ROLE_STORAGE ? CLASS_REGULAR : CLASS_NONE, (uint8_t)(1u << role)};
    return f->current;
}

static inline void fellow_banned(void *self, const struct swarm_peer *peer, const char *why)
{
    const struct fellow *other = *crowd_slot(peer->key);
    if (other->conduct != LIAR) fail_msg("peer %td banned peer %td: %s", (struct fellow *)self - crowd.fellows, other - crowd.fellows, why);
    crowd.liars_banned++;
}

static inline void fellow_resolve(void *self, const char *name, uint32_t lookup)
{
    (void)name;
    discovery_resolved(((struct fellow *)self)->discovery, lookup, &crowd.fellows[CROWD_SEED].host->address, 1, NULL);
}

static inline uint32_t fellow_holders(void *self)
{
    bool is_coordinator = self == &crowd.fellows[CROWD_COORDINATOR];
    return 1u << ROLE_STORAGE | 1u << ROLE_VALIDATOR | (uint32_t)!is_coordinator << ROLE_COORDINATOR;
}

static inline bool fellow_head(void *self, struct beacon_head *out)
{
    *out = ((struct fellow *)self)->head;
    return true;
}

static inline uint32_t fellow_signers(void *self, struct beacon_signer *out)
{
    (void)self;
    for (uint32_t i = 0; i < CROWD_SIGNERS; i++) {
        const struct peer_host *h = crowd.fellows[CROWD_COORDINATOR + i].host;
        out[i].role = h->options.role;
        memcpy(out[i].key, h->key.public_key, 32);
    }
    return CROWD_SIGNERS;
}

static inline const struct dsdn_sign_key *fellow_key(void *self, enum peer_role role)
{
    const struct peer_host *h = ((struct fellow *)self)->host;
    return h->options.role == role ? &h->key : NULL;
}

static inline void fellow_heard(void *self, uint32_t for_ms)
{
    discovery_satisfy(((struct fellow *)self)->discovery, ROLE_COORDINATOR, for_ms);
}

static inline bool fellow_facts(void *self, const struct dsdn_bundle *bundle, struct gate_facts *out)
{
    (void)self, (void)bundle;
    *out = (struct gate_facts){.size_max = DSDN_BATCH_LIMIT - DSDN_BATCH_FIXED_LEN, .established = true};
    memcpy(out->genesis, crowd.genesis.hash, 32);
    return true;
}

static inline const struct dsdn_sign_key *crowd_pool_key(void *self)
{
    return fellow_key(self, ROLE_COORDINATOR);
}

static inline void crowd_pool_offer(void *self, struct dsdn_view bundle, struct pool_answer *out)
{
    (void)self, (void)bundle;
    crowd.offered++;
    *out = (struct pool_answer){0, ""};
}

static inline bool crowd_pool_sync(void *self)
{
    (void)self;
    return true;
}

/* ---- misconduct ---- */

static inline uint32_t lying_read(struct proof_store *s, uint64_t height, uint32_t offset, uint32_t max, struct dsdn_buffer *out)
{
    uint32_t len = crowd.honest_ops->read(s, height, offset, max, out);
    if (len) out->bytes[out->len - 1] ^= 1;
    return len;
}

static inline void withholder_claim(void *self, struct swarm_peer *peer)
{
    uint8_t span[16];
    dsdn_store64(span, 1);
    dsdn_store64(span + 8, ((struct fellow *)self)->claimed);
    (void)swarm_send(peer, KIND_SPANS, (struct dsdn_view){span, sizeof span});
}

static inline void withholder_tick(void *self)
{
    struct fellow *f = self;
    if (f->claimed == crowd.fellows[CROWD_COORDINATOR].height) return;
    f->claimed = crowd.fellows[CROWD_COORDINATOR].height;
    for (struct swarm_peer *p = swarm_next(f->host->swarm, NULL); p; p = swarm_next(f->host->swarm, p)) withholder_claim(f, p);
}

static inline void withholder_start(struct fellow *f)
{
    static const struct swarm_kind kinds[] = {{KIND_RECENT, LANE_BULK, REQUEST_LEN, 0, false},  {KIND_PROOFS, LANE_BULK, REQUEST_LEN, 0, false},
                                              {KIND_HEADERS, LANE_BULK, REQUEST_LEN, 0, false}, {KIND_STEP, LANE_BULK, REQUEST_LEN, 0, false},
                                              {KIND_SUBMIT, LANE_BULK, 4096, 0, false},         {0, LANE_CONTROL, 0, 0, false}};
    static const struct swarm_protocol protocol = {.kinds = kinds, .up = withholder_claim, .tick = withholder_tick};
    f->claimed = CROWD_PAST;
    f->current = true;
    assert_int_equal(swarm_add(f->host->swarm, &protocol, f, NULL), 0);
}

/* ---- a peer's life ---- */

static inline void fellow_start(struct fellow *f)
{
    const struct discovery_options options = {
        .book = &f->book, .key = &f->host->key, .resolve = fellow_resolve, .holders = fellow_holders, .self = f};
    const struct beacon_log log = {.head = fellow_head, .signers = fellow_signers, .key = fellow_key, .heard = fellow_heard, .self = f};
    peer_host_start(f->host);
    struct swarm *s = f->host->swarm;
    f->started_ms = crowd.net->now_ms;
    f->host->ticked_ms = crowd.net->now_ms - crowd_random(crowd.net->tick_ms);
    f->joined_ms = 0;
    f->current = false;
    assert_int_equal(discovery_open(s, &options, &f->discovery, NULL), 0);
    if (f->host->options.role == ROLE_BOOTSTRAP) return;
    assert_int_equal(discovery_add_seed(f->discovery, "seed.example", NULL), 0);
    assert_int_equal(beacons_new(s, &log, &f->beacons, NULL), 0);
    if (f->conduct == WITHHOLDER) {
        withholder_start(f);
        return;
    }
    assert_int_equal(routing_new(s, f->beacons, &(struct gate_options){.facts = fellow_facts, .self = f}, &f->routing, NULL), 0);
    routing_set_pool(f->routing, &(struct routing_pool){crowd_pool_key, crowd_pool_offer, crowd_pool_sync, f});
    f->reader = chain_peer_new(f->host, f->store);
    if (f->has_node)
        chain_peer_read_node(f->reader, crowd.chain, f->height + 1);
    else
        chain_peer_read_peers(f->reader, crowd.chain, f->height + 1, f->height ? f->height : 1);
}

/* Its book goes through the bytes of peers.dat. */
static inline void fellow_kill(struct fellow *f)
{
    struct dsdn_buffer file = {NULL, 0, 0};
    assert_int_equal(book_encode(&f->book, &file, NULL), 0);
    chain_peer_free(f->reader);
    routing_free(f->routing);
    beacons_free(f->beacons);
    discovery_close(f->discovery);
    peer_host_stop(f->host);
    f->reader = NULL, f->routing = NULL, f->beacons = NULL, f->discovery = NULL;
    book_clear(&f->book);
    assert_int_equal(book_decode((struct dsdn_view){file.bytes, file.len}, &f->book, NULL), 0);
    dsdn_buffer_free(&file);
}

static inline void fellow_keep(struct fellow *f, struct dsdn_view batch)
{
    uint8_t len[4];
    dsdn_store32(len, (uint32_t)batch.len);
    assert_int_equal(dsdn_buffer_add(&f->batches, len, sizeof len, NULL), 0);
    assert_int_equal(dsdn_buffer_add(&f->batches, batch.bytes, batch.len, NULL), 0);
    f->head.sequence++;
    dsdn_batch_hash(batch.bytes, f->head.hash);
}

static inline void fellow_read(struct fellow *f)
{
    struct chain_peer *p = f->reader;
    struct dsdn_da_height got;
    struct heights_status status;
    while (!(p->rc = dsdn_da_next(p->da, 0, &got, &p->answer, &p->why))) {
        assert_int_equal(got.height, ++f->height);
        for (uint32_t i = 0; i < got.blob_cnt; i++) fellow_keep(f, (struct dsdn_view){got.blobs[i].bytes, got.blobs[i].len});
    }
    heights_status(p->heights, &status);
    f->current = f->has_node || status.current;
    if (!f->joined_ms && f->current && f->head.sequence == crowd_published()) f->joined_ms = crowd.net->now_ms;
}

/* The root of the state that its batches lead to. */
static inline void fellow_root(const struct fellow *f, uint8_t root[32])
{
    struct dsdn_engine *e;
    struct dsdn_prepared prepared = {0};
    static struct dsdn_roots roots;
    assert_int_equal(dsdn_engine_new(&dsdn_catalogue, NULL, &e, NULL), 0);
    assert_int_equal(dsdn_engine_genesis(e, crowd.genesis.bytes, crowd.genesis.len, NULL), 0);
    for (size_t at = 0, len; at < f->batches.len; at += 4 + len) {
        len = dsdn_load32(f->batches.bytes + at);
        assert_int_equal(dsdn_prepare(&prepared, &dsdn_catalogue, dsdn_engine_seed(e), f->batches.bytes + at + 4, len, NULL), 0);
        assert_int_equal(dsdn_engine_judge(e, &prepared, NULL, NULL), 0);
        assert_int_equal(dsdn_engine_apply(e, &prepared, NULL), 0);
    }
    assert_int_equal(dsdn_engine_root(e, 1, &roots, NULL), 0);
    memcpy(root, roots.state, 32);
    dsdn_prepared_free(&prepared);
    dsdn_engine_free(e);
}

static inline void crowd_step(void)
{
    peer_net_run(crowd.net, crowd.net->step_ms);
    for (struct fellow *f = crowd.fellows; f < crowd.fellows + crowd.cnt; f++) {
        if (f->reader && (f->host->stirred || f->has_node)) fellow_read(f);
        f->host->stirred = false;
    }
}

/* ---- the network ---- */

/* Of 100 ordinary peers, 2 lie, 3 withhold, 10 are clients that do not listen and 20 listen behind a firewall.  A quarter of all
 * are in 8 address groups, as at large providers. */
static inline void fellow_new(struct fellow *f, uint32_t number)
{
    uint32_t lot = number > CROWD_SIGNERS ? number * 37 % 100 : 99, group = crowd_random(4) ? 8 + crowd_random(4000) : crowd_random(8);
    bool is_client = lot >= 5 && lot < 15;
    char address[32];
    struct swarm_options options = {.role = is_client ? ROLE_NONE : ROLE_STORAGE, .standing = fellow_standing, .banned = fellow_banned, .self = f};
    if (number <= CROWD_SIGNERS) options.role = number == CROWD_SEED ? ROLE_BOOTSTRAP : number == CROWD_COORDINATOR ? ROLE_COORDINATOR : ROLE_VALIDATOR;
    memcpy(options.genesis, crowd.genesis.hash, 32);
    (void)snprintf(address, sizeof address, "%u.%u.%u.%u%s", 20 + group / 256, group % 256, number / 250, 1 + number % 250, is_client ? ":0" : "");
    *f = (struct fellow){.host = peer_net_add(crowd.net, address, &options),
                         .conduct = lot < 2 ? LIAR : lot < 5 ? WITHHOLDER : HONEST,
                         .has_node = number == CROWD_COORDINATOR || number == CROWD_SECOND_SOURCE,
                         .is_reachable = lot < 5 || lot >= 35,
                         .store = proof_memory_new(2048, (size_t)64 << 20)};
    peer_host_stop(f->host);
    if (!f->is_reachable) f->host->address.port = 0;
    f->host->uplink_mbit = 50;
    f->host->fair = true;
    memcpy(f->book.secret, f->host->key.public_key + 16, 16);
    memcpy(f->head.genesis, crowd.genesis.hash, 32);
    *crowd_slot(f->host->key.public_key) = f;
    if (f->conduct != LIAR) return;
    crowd.honest_ops = f->store->ops;
    crowd.lying_ops = *crowd.honest_ops;
    crowd.lying_ops.read = lying_read;
    f->store->ops = &crowd.lying_ops;
}

/* Adds so many blocks, of which the last has the batch, and returns its height. */
static inline uint64_t crowd_post(struct dsdn_view batch, uint64_t blocks)
{
    uint64_t height = crowd.chain->chain->head + blocks;
    proof_chain_grow(crowd.chain, height - 1, 0, 0);
    proof_chain_submit(crowd.chain, batch);
    proof_chain_produce(crowd.chain);
    crowd.batch_heights = realloc(crowd.batch_heights, (crowd.batch_cnt + 1) * sizeof *crowd.batch_heights);
    return crowd.batch_heights[crowd.batch_cnt++] = height;
}

static inline int crowd_publish(void *self, const struct dsdn_generated_batch *batch, struct dsdn_error *error)
{
    (void)error;
    (void)crowd_post((struct dsdn_view){batch->bytes, batch->len}, *(const uint64_t *)self);
    return DSDN_OK;
}

/* No peer runs yet.  The chain has about so many blocks, and a batch in every `batch_every`th. */
static inline void crowd_open(uint64_t seed, uint32_t cnt, uint64_t blocks, uint64_t batch_every)
{
    const struct dsdn_devnet_config config = proof_chain_config();
    const struct dsdn_generator_options log = {.seed = seed,
                                               .events = blocks / batch_every * CROWD_BATCH_EVENTS,
                                               .signed_percent = DSDN_GENERATE_SIGNED_DEFAULT,
                                               .events_per_batch = CROWD_BATCH_EVENTS,
                                               .protocol = DSDN_PROTOCOL(1, 0, 0), /* the limits on traffic are for this log */
                                               .emit = crowd_publish,
                                               .self = &batch_every};
    assert_in_range(cnt, 20, CROWD_SLOTS / 2);
    memset(&crowd, 0, sizeof crowd);
    crowd.random = seed;
    crowd.net = peer_net_new(seed);
    crowd.net->latency_ms = crowd.net->step_ms = 50;
    crowd.net->tick_ms = 1000;
    crowd.chain = proof_chain_new(crowd.net, &config, CROWD_PAST);
    assert_int_equal(dsdn_generator_genesis_of(&log, &crowd.genesis, NULL), 0);
    assert_int_equal(dsdn_generate(&log, NULL), 0);
    crowd.fellows = calloc(cnt, sizeof *crowd.fellows);
    for (; crowd.cnt < cnt; crowd.cnt++) fellow_new(&crowd.fellows[crowd.cnt], crowd.cnt);
}

static inline void crowd_close(void)
{
    for (struct fellow *f = crowd.fellows; f < crowd.fellows + crowd.cnt; f++) {
        if (f->host->swarm) fellow_kill(f);
        book_clear(&f->book);
        proof_store_close(f->store);
        dsdn_buffer_free(&f->batches);
    }
    peer_net_free(crowd.net);
    proof_chain_free(crowd.chain);
    dsdn_genesis_free(&crowd.genesis);
    free(crowd.batch_heights);
    free(crowd.fellows);
}

#endif
