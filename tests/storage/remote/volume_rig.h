/* volume_rig.h: bucket_rig.h with a real transfer client, and nodes that run the real server on chunks in
 * memory. */
#ifndef DSDN_TESTS_STORAGE_REMOTE_VOLUME_RIG_H
#define DSDN_TESTS_STORAGE_REMOTE_VOLUME_RIG_H

#define RIG_REAL_TRANSFERS
#include "tests/storage/remote/bucket_rig.h"

#include "log/chunk_sections.h"
#include "products/storage/buckets/volume.h"
#include "sinks/transfer/server.h"

enum { LEAF = DSDN_LEAF_BYTES, TICK_MS = 100, HOSTS = 7, COPY_LEAVES = 40 };

struct copy {
    struct copy *next;
    uint8_t key[32], content[32], hashes[COPY_LEAVES][32];
    struct dsdn_have have;
    uint8_t bytes[];
};

static struct test_node {
    int person;
    struct dsdn_serve *serve;
    struct copy *copies;
    bool dead;
    /* Carries out a request about a tail; may be NULL. */
    void (*take_tail)(struct test_node *n, struct dsdn_job *job, uint8_t *reply);
    int refusal;               /* of offers */
    uint64_t leaf_ms, free_ms; /* that it takes for each leaf, and when it is done with the last */
    uint64_t queued_ms, sent_ms; /* of the uplink's time: what its leaves need, and have had */
} hosts[HOSTS];

static struct answer {
    struct answer *next;
    const struct test_node *node;
    uint64_t tag, due_ms, line_ms;
    size_t len; /* 0: the connection was refused */
    uint8_t bytes[];
} * answers;

static uint64_t line_leaf_ms; /* that a leaf takes on our uplink, which the nodes share evenly */
static uint32_t served_leaves, spare_offers;

/* ---- the nodes' stores ---- */

static inline struct copy *copy_at(const struct test_node *n, const uint8_t key[32])
{
    struct copy *c = n->copies;
    while (c && !dsdn_equal32(c->key, key)) c = c->next;
    return c;
}

static inline void erase_disk(struct test_node *n)
{
    for (struct copy *c; (c = n->copies); free(c)) n->copies = c->next;
}

static inline int copy_have(void *self, const uint8_t key[32], struct dsdn_have *have)
{
    if (copy_at(self, key)) *have = copy_at(self, key)->have;
    return DSDN_OK;
}

static inline int copy_leaves(void *self, const uint8_t key[32], uint8_t (*hashes)[32], uint32_t *cnt)
{
    const struct copy *c = copy_at(self, key);
    if (!c) return DSDN_E_NOT_FOUND;
    *cnt = dsdn_leaves(c->have.size);
    memcpy(hashes, c->hashes, sizeof c->hashes);
    return DSDN_OK;
}

static inline int copy_read(void *self, const uint8_t key[32], uint32_t leaf, uint8_t *bytes, uint32_t *len,
                            uint8_t hash[32])
{
    const struct copy *c = copy_at(self, key);
    if (!c) return DSDN_E_NOT_FOUND;
    memcpy(bytes, c->bytes + (size_t)leaf * LEAF, *len = dsdn_leaf_size(c->have.size, leaf));
    memcpy(hash, c->hashes[leaf], 32);
    served_leaves++;
    return DSDN_OK;
}

static inline int copy_offer(void *self, const uint8_t peer[32], const uint8_t key[32],
                             const struct dsdn_offer *offer, const uint8_t root[32], struct dsdn_have *have)
{
    struct test_node *n = self;
    spare_offers += offer->index == DSDN_OFFER_SPARE;
    assert_true(offer->index == DSDN_OFFER_SPARE || dsdn_offer_owned(peer, key, offer, root));
    assert_true(dsdn_leaves(offer->size) <= COPY_LEAVES);
    if (n->refusal) return n->refusal;
    if (copy_at(n, key)) return copy_have(n, key, have);
    struct copy *c = malloc(sizeof *c + offer->size);
    if (!c) abort();
    *c = (struct copy){.next = n->copies, .have = {.place = DSDN_HAVE_STAGED, .size = offer->size}};
    memcpy(c->key, key, 32);
    memcpy(c->content, offer->content, 32);
    memcpy(c->hashes, offer->hashes, 32 * (size_t)dsdn_leaves(offer->size));
    n->copies = c;
    return copy_have(n, key, have);
}

static inline int copy_put(void *self, const uint8_t peer[32], const uint8_t key[32], uint32_t leaf,
                           const uint8_t *bytes, uint32_t len)
{
    struct copy *c = copy_at(self, key);
    uint8_t hash[32];
    (void)peer;
    dsdn_leaf_hash(bytes, len, hash);
    assert_memory_equal(hash, c->hashes[leaf], 32);
    memcpy(c->bytes + (size_t)leaf * LEAF, bytes, len);
    dsdn_leaf_bit_set(c->have.there, leaf, true);
    return DSDN_OK;
}

static inline int copy_commit(void *self, const uint8_t peer[32], const uint8_t key[32])
{
    struct copy *c = copy_at(self, key);
    uint8_t hash[32];
    (void)peer;
    dsdn_sha256(c->bytes, c->have.size, hash);
    assert_memory_equal(hash, c->content, 32);
    c->have.place = DSDN_HAVE_STORED;
    return DSDN_OK;
}

/* ---- transfers ---- */

static inline struct test_node *node_with(const uint8_t id[32])
{
    struct test_node *n = hosts;
    while (!dsdn_equal32(key_bytes(&chain, n->person), id)) n++;
    return n;
}

static inline void serve(const struct dsdn_client_out *out)
{
    static uint8_t request[DSDN_FRAME_MAX], reply[DSDN_FRAME_MAX];
    struct test_node *n = node_with(out->node);
    const struct dsdn_transfer_store store = {n,        copy_have,   copy_leaves, copy_read, copy_offer,
                                              copy_put, copy_commit, NULL,        NULL,      NULL};
    struct dsdn_job job;
    memcpy(request, out->head.bytes, out->head.len);
    if (out->bytes.len) memcpy(request + out->head.len, out->bytes.bytes, out->bytes.len);
    (void)dsdn_serve_take(n->serve, request, out->head.len + out->bytes.len, 0, ticks_ms, &job);
    job.store = &store;
    if (job.cost && job.ask.kind == DSDN_ASK_TAIL && !n->dead) n->take_tail(n, &job, reply);
    size_t len = n->dead ? 0 : dsdn_serve_run(n->serve, &job, ticks_ms, reply);
    dsdn_serve_done(n->serve, &job);
    struct answer *a = malloc(sizeof *a + len);
    if (!a) abort();
    *a = (struct answer){answers, n, out->tag, ticks_ms, 0, len};
    if (n->leaf_ms && (job.ask.kind == DSDN_ASK_GET || job.ask.kind == DSDN_ASK_PUT))
        a->due_ms = n->free_ms = (n->free_ms > ticks_ms ? n->free_ms : ticks_ms) + n->leaf_ms;
    if (job.ask.kind == DSDN_ASK_PUT) a->line_ms = n->queued_ms += line_leaf_ms;
    memcpy(a->bytes, reply, len);
    answers = a;
}

static inline void take_outputs(void)
{
    for (struct dsdn_client_out out; dsdn_client_next(transfer_client, ticks_ms, &out);)
        if (out.what == DSDN_CLIENT_SEND)
            serve(&out);
        else
            (void)remote_take(remote, &out);
}

static inline void share_line(void)
{
    static unsigned turn;
    for (int i = 0; i < HOSTS; i++) {
        struct test_node *n = &hosts[turn++ % HOSTS];
        if (n->sent_ms == n->queued_ms) continue;
        n->sent_ms += TICK_MS;
        return;
    }
}

static inline void tick(void)
{
    share_line();
    (void)remote_turn(remote, ticks_ms);
    take_outputs();
    for (struct answer **link = &answers, *a; (a = *link);) {
        if (a->due_ms > ticks_ms || a->line_ms > a->node->sent_ms) {
            link = &a->next;
            continue;
        }
        *link = a->next;
        if (a->len)
            dsdn_client_answer(transfer_client, a->tag, a->bytes, a->len, ticks_ms);
        else
            dsdn_client_lost(transfer_client, a->tag, "connection refused", ticks_ms);
        take_outputs();
        free(a);
        link = &answers;
    }
    ticks_ms += TICK_MS;
}

/* ---- what the sequencer and the nodes submit ---- */

static inline void assign_planned(uint32_t chunk)
{
    const struct dsdn_state *s = chain_state(&chain);
    struct dsdn_placement plan = {.cnt = 0};
    if (dsdn_placement_want(s, chunk))
        dsdn_placement_plan(s, chain.time_ms, chunk, dsdn_placement_want(s, chunk), &plan);
    for (uint32_t i = 0; i < plan.cnt; i++) {
        const struct dsdn_ev_replica_assigned e = {dsdn_chunk_at(s, chunk)->chunk,
                                                   dsdn_node_at(s, plan.node[i])->id,
                                                   {(const uint8_t *)"zone", 4},
                                                   chain.time_ms + 180000};
        gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_replica_assigned, &e));
    }
}

static inline void prove_stored(uint32_t chunk, const struct test_node *n)
{
    const struct dsdn_state *s = chain_state(&chain);
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    const struct copy *c = copy_at(n, k->chunk);
    uint32_t replica = dsdn_query_replica(s, chunk, dsdn_node_find(s, key_bytes(&chain, n->person)));
    uint8_t path[DSDN_TREE_PATH][32];
    if (!c || c->have.place != DSDN_HAVE_STORED || replica == DSDN_NO_ROW ||
        dsdn_replica_at(s, replica)->state != DSDN_REPLICA_ASSIGNED)
        return;
    uint32_t block = dsdn_possession_due(k, dsdn_replica_at(s, replica)).leaf, at = block * DSDN_TREE_BLOCK;
    uint32_t cnt = dsdn_block_path(c->bytes + (at - at % LEAF), dsdn_leaf_size(k->size, at / LEAF), block,
                                   c->hashes[0], dsdn_leaves(k->size), path);
    const struct dsdn_ev_replica_added e = {
        .chunk = c->key,
        .node = key_bytes(&chain, n->person),
        .leaf_root = k->leaf_root,
        .proof_leaf = block,
        .proof_path = {path[0], cnt, 32 * cnt},
        .block = {c->bytes + at, k->size - at < DSDN_TREE_BLOCK ? k->size - at : DSDN_TREE_BLOCK}};
    gives(OK, chain_event(&chain, n->person, dsdn_EVENT_replica_added, &e));
}

/* These nodes do not copy from each other. */
static inline void place_chunks(void)
{
    const struct dsdn_table *chunks = &chain_state(&chain)->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < chunks->row_end; row++) {
        if (!dsdn_table_live(chunks, row)) continue;
        assign_planned(row);
        for (int i = 0; i < HOSTS; i++) prove_stored(row, &hosts[i]);
    }
}

static inline void open_nodes(void)
{
    open_network(NEWEST_MAJOR);
    struct dsdn_state *s = chain_state(&chain);
    for (int i = 0; i < HOSTS; i++) {
        int person = i < NODES ? NODE_0 + i : SPACE + i;
        const struct dsdn_serve_options options = {
            .genesis = follower.genesis.hash, .key = &chain.keys[person], .seed = key_bytes(&chain, person)};
        hosts[i] = (struct test_node){.person = person, .serve = dsdn_serve_new(&options)};
        if (i >= NODES)
            dsdn_node_ring(s, chain_node(&chain, key_bytes(&chain, person), 1, 0, DSDN_NODE_ACTIVE));
        dsdn_state_settle(s);
    }
    transfer_client = dsdn_client_new(&(struct dsdn_client_options){
        .genesis = follower.genesis.hash, .key = &chain.keys[SPACE], .seed = bucket.head});
    line_leaf_ms = spare_offers = 0;
    open_remote(0, 0);
}

static inline void close_nodes(void)
{
    (void)tear_down(NULL);
    dsdn_client_free(transfer_client);
    for (struct answer *a; (a = answers); free(a)) answers = a->next;
    for (int i = 0; i < HOSTS; i++) {
        erase_disk(&hosts[i]);
        dsdn_serve_free(hosts[i].serve);
    }
}

#endif
