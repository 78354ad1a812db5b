/* transfer_rig.h: a transfer client and four servers whose messages are delivered one at a time. */
#ifndef DSDN_TESTS_TRANSFER_RIG_H
#define DSDN_TESTS_TRANSFER_RIG_H

#include "tests/support/random.h"
#include "tests/support/store_util.h"

#include "sinks/erasure/code.h"
#include "sinks/transfer/away.h"
#include "sinks/transfer/client.h"
#include "sinks/transfer/server.h"
#include "sinks/transfer/stripe.h"

/* Chunk {i} is piece i of a stripe of 2 + 2.  Every node has all four. */
enum {
    PIECES = 4,
    LEAF = DSDN_LEAF_BYTES,
    LEAVES = 10,
    SIZE_MOST = LEAVES * LEAF - 100,
    KINDS = DSDN_ASK_HOLD + 1,
    QUEUE = 128,
    START_MS = 1000
};

static const uint8_t genesis[32] = {7};
static uint8_t pieces[PIECES][SIZE_MOST], got[SIZE_MOST];

struct node {
    struct dsdn_sign_key key;
    struct dsdn_serve *serve;
    unsigned deaf;          /* bit n: it ignores requests of kind n */
    uint32_t status[KINDS]; /* not OK: its answer to that kind */
    uint32_t wait_ms;
    void (*edit)(struct dsdn_reply *reply);
    int store_code;
    bool lacks; /* its store takes an offer, and has nothing yet */
    uint32_t asked[KINDS];
    struct dsdn_ask last;
};

static struct {
    struct dsdn_sign_key key;
    struct dsdn_client *client;
    struct node nodes[PIECES];
    uint32_t size;
    uint8_t hashes[PIECES][LEAVES][32];
    struct dsdn_stripe_sources stripe;
    uint64_t now_ms;
    struct message {
        uint64_t tag;
        struct node *to;
        uint8_t *bytes;
        size_t len;
    } queue[QUEUE];
    uint32_t queued;
    dsdn_transfer_id id;
    struct {
        bool done, decoded;
        int code;
        struct dsdn_error error;
        uint32_t bytes, evidence, cancels;
    } out;
} w;

/* ---- the store ---- */

static inline int store_have(void *self, const uint8_t chunk[32], struct dsdn_have *have)
{
    (void)chunk;
    *have = (struct dsdn_have){.place = ((struct node *)self)->lacks ? DSDN_HAVE_STAGED : DSDN_HAVE_STORED,
                               .size = w.size};
    return ((struct node *)self)->store_code;
}

static inline int store_leaves(void *self, const uint8_t chunk[32], uint8_t (*hashes)[32], uint32_t *cnt)
{
    (void)self;
    *cnt = dsdn_leaves(w.size);
    memcpy(hashes, w.hashes[chunk[0]], 32 * (size_t)*cnt);
    return DSDN_OK;
}

static inline int store_read(void *self, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes,
                             uint32_t *len, uint8_t hash[32])
{
    *len = dsdn_leaf_size(w.size, leaf);
    memcpy(bytes, pieces[chunk[0]] + (size_t)leaf * LEAF, *len);
    memcpy(hash, w.hashes[chunk[0]][leaf], 32);
    return ((struct node *)self)->store_code;
}

static inline int store_offer(void *self, const uint8_t peer[32], const uint8_t chunk[32],
                              const struct dsdn_offer *offer, const uint8_t root[32], struct dsdn_have *have)
{
    assert_memory_equal(peer, w.key.public_key, 32);
    assert_memory_equal(root, w.stripe.piece[0].leaf_root, 32);
    assert_true(offer->object[0] == 1 && offer->content[0] == 2 && offer->life == 3 && offer->index == 4 &&
                offer->size == w.size);
    return store_have(self, chunk, have);
}

static inline int store_put(void *self, const uint8_t peer[32], const uint8_t chunk[32], uint32_t leaf,
                            const uint8_t *bytes, uint32_t len)
{
    (void)self, (void)peer, (void)chunk;
    assert_int_equal(len, dsdn_leaf_size(w.size, leaf));
    assert_true(!memcmp(bytes, pieces[0] + (size_t)leaf * LEAF, len));
    return DSDN_OK;
}

static inline int store_commit(void *self, const uint8_t peer[32], const uint8_t chunk[32])
{
    (void)self, (void)peer, (void)chunk;
    return DSDN_OK;
}

/* ---- the network ---- */

static inline void hash_piece(uint32_t row)
{
    for (uint32_t leaf = 0; leaf < dsdn_leaves(w.size); leaf++)
        dsdn_leaf_hash(pieces[row] + (size_t)leaf * LEAF, dsdn_leaf_size(w.size, leaf), w.hashes[row][leaf]);
    dsdn_leaves_root(w.hashes[row][0], dsdn_leaves(w.size), w.stripe.piece[row].leaf_root);
}

static inline void end(void)
{
    while (w.queued) free(w.queue[--w.queued].bytes);
    for (int i = 0; i < PIECES; i++) dsdn_serve_free(w.nodes[i].serve);
    dsdn_client_free(w.client);
    memset(&w, 0, sizeof w);
}

static inline void begin(uint32_t size)
{
    end();
    w.size = size;
    w.now_ms = START_MS;
    w.stripe = (struct dsdn_stripe_sources){.k = 2, .n = PIECES};
    dsdn_sign_key_from_seed(&w.key, genesis);
    w.client =
        dsdn_client_new(&(struct dsdn_client_options){.genesis = genesis, .key = &w.key, .seed = genesis});
    for (uint8_t i = 0; i < PIECES; i++) {
        struct node *n = &w.nodes[i];
        dsdn_sign_key_from_seed(&n->key, (const uint8_t[32]){1, i});
        n->serve = dsdn_serve_new(
            &(struct dsdn_serve_options){.genesis = genesis, .key = &n->key, .seed = n->key.public_key});
        w.stripe.piece[i] = (struct dsdn_piece_source){.chunk = {i}, .node_cnt = 1};
        memcpy(w.stripe.piece[i].nodes[0], n->key.public_key, 32);
        hash_piece(i);
    }
}

static inline void enqueue(const struct dsdn_client_out *out)
{
    struct node *n = w.nodes;
    while (!dsdn_equal32(n->key.public_key, out->node)) n++;
    const struct message m = {out->tag, n, malloc(out->head.len + out->bytes.len),
                              out->head.len + out->bytes.len};
    memcpy(m.bytes, out->head.bytes, out->head.len);
    if (out->bytes.len) memcpy(m.bytes + out->head.len, out->bytes.bytes, out->bytes.len);
    assert_true(w.queued < QUEUE);
    w.queue[w.queued++] = m;
}

static inline void take_outputs(void)
{
    for (struct dsdn_client_out out; dsdn_client_next(w.client, w.now_ms, &out);) {
        if (out.what == DSDN_CLIENT_SEND) enqueue(&out);
        w.out.cancels += out.what == DSDN_CLIENT_CANCEL;
        if (out.what == DSDN_CLIENT_SEND || out.what == DSDN_CLIENT_CANCEL) continue;
        assert_true(out.transfer == w.id && out.user == &w && !w.out.done);
        w.out.evidence += out.what == DSDN_CLIENT_EVIDENCE;
        if (out.what == DSDN_CLIENT_LEAF) {
            memcpy(got + out.offset, out.bytes.bytes, out.bytes.len);
            w.out.bytes += (uint32_t)out.bytes.len;
        }
        if (out.what != DSDN_CLIENT_DONE) continue;
        w.out.done = true;
        w.out.decoded = out.decoded;
        w.out.code = out.code;
        w.out.error = *out.error;
    }
}

/* Writes the answer anew as the node's script says, with a valid MAC. */
static inline uint32_t rewrite(const struct node *n, const struct dsdn_job *job, uint8_t *frame, uint32_t len)
{
    static uint8_t before[DSDN_FRAME_MAX];
    struct dsdn_reply reply;
    must(dsdn_reply_decode(memcpy(before, frame, len), len, &reply, test_error()));
    if (n->status[reply.kind]) reply.status = n->status[reply.kind];
    reply.wait_ms = n->wait_ms;
    if (n->edit) n->edit(&reply);
    len = dsdn_reply_encode(&reply, frame);
    if (job->sealed) dsdn_session_seal(job->peer.answers, frame);
    if (reply.status || reply.kind != DSDN_ASK_GET) return len;
    memcpy(frame + len, reply.bytes.bytes, reply.bytes.len);
    return len + (uint32_t)reply.bytes.len;
}

static inline struct message dequeue(void)
{
    const struct message m = w.queue[0];
    memmove(w.queue, w.queue + 1, --w.queued * sizeof m);
    return m;
}

static inline void answer_one(void)
{
    static uint8_t frame[DSDN_FRAME_MAX];
    const struct message m = dequeue();
    struct node *n = m.to;
    const struct dsdn_transfer_store store = {n,         store_have,   store_leaves, store_read, store_offer,
                                              store_put, store_commit, NULL,         NULL,       NULL};
    struct dsdn_job job;
    dsdn_serve_take(n->serve, m.bytes, m.len, 0, w.now_ms, &job);
    job.store = &store;
    job.held = !n->lacks;
    n->asked[job.ask.kind]++;
    n->last = job.ask;
    const uint32_t len = rewrite(n, &job, frame, dsdn_serve_run(n->serve, &job, w.now_ms, frame));
    dsdn_serve_done(n->serve, &job);
    free(m.bytes);
    if (n->deaf >> job.ask.kind & 1) return;
    struct dsdn_answer_hash hash = {.leaf = NULL};
    if (m.tag % 2) dsdn_answer_hash((struct dsdn_view){frame, len}, &hash); /* both ways must give the same verdict */
    dsdn_client_answer_hashed(w.client, m.tag, (struct dsdn_view){frame, len}, &hash, w.now_ms);
}

static inline void deliver_one(void)
{
    answer_one();
    take_outputs();
}

/* Time passes, and then all that was sent is answered at once. */
static inline void after(uint64_t ms)
{
    w.now_ms += ms;
    for (take_outputs(); w.queued;) deliver_one();
}

/* Wakes the client only when it asks for that.  Returns how long the transfer took. */
static inline uint64_t finish(void)
{
    const uint64_t start_ms = w.now_ms;
    for (after(0); !w.out.done; after(dsdn_client_due(w.client) - w.now_ms))
        assert_in_range(dsdn_client_due(w.client), w.now_ms + 1, start_ms + 900000);
    return w.now_ms - start_ms;
}

static inline void expect_failure(int code, const char *reason)
{
    finish();
    assert_int_equal(w.out.code, code);
    if (!strstr(w.out.error.message, reason)) fail_msg("'%s' lacks '%s'", w.out.error.message, reason);
}

static inline void expect_bytes(uint32_t offset, uint32_t len)
{
    finish();
    if (w.out.code) fail_msg("%s", w.out.error.message);
    assert_int_equal(w.out.bytes, len);
    assert_true(!memcmp(got + offset, pieces[w.stripe.row] + offset, len));
}

/* Of the piece w.stripe.row, from its node and the following ones. */
static inline int try_fetch(struct dsdn_fetch fetch)
{
    uint8_t nodes[PIECES][32];
    for (uint32_t i = 0; i < PIECES; i++)
        memcpy(nodes[i], w.nodes[(w.stripe.row + i) % PIECES].key.public_key, 32);
    memset(&w.out, 0, sizeof w.out);
    memset(got, 0, w.size);
    fetch.chunk = w.stripe.piece[w.stripe.row].chunk;
    fetch.leaf_root =
        dsdn_zero32(w.stripe.piece[w.stripe.row].leaf_root) ? NULL : w.stripe.piece[w.stripe.row].leaf_root;
    fetch.size = w.size;
    fetch.nodes = nodes[0];
    fetch.user = &w;
    return dsdn_client_fetch(w.client, &fetch, w.now_ms, &w.id, test_error());
}

static inline void fetch_from(uint32_t node_cnt)
{
    must(try_fetch((struct dsdn_fetch){.node_cnt = node_cnt}));
}

static inline void push(bool others)
{
    const struct dsdn_push p = {
        .chunk = w.stripe.piece[0].chunk,
        .node = w.nodes[0].key.public_key,
        .offer = {(const uint8_t[32]){1}, (const uint8_t[32]){2}, 3, 4, w.size, w.hashes[0][0], 0, NULL},
        .bytes = pieces[0],
        .others = others,
        .user = &w};
    w.nodes[0].lacks = true;
    must(dsdn_client_push(w.client, &p, w.now_ms, &w.id, test_error()));
}

static inline void challenge(void)
{
    const struct dsdn_piece_source *p = w.stripe.piece;
    const struct dsdn_fetch ask = {.chunk = p->chunk,
                                   .leaf_root = p->leaf_root,
                                   .size = w.size,
                                   .nodes = p->nodes[0],
                                   .node_cnt = 1,
                                   .user = &w};
    must(dsdn_client_challenge(w.client, &ask, genesis, w.now_ms, &w.id, test_error()));
}

#endif
