/* The transfer client and the server, one message at a time: how long they wait, what they believe, and how pieces are decoded. */
#include "tests/support/random.h"
#include "tests/support/store_util.h"

#include "sinks/erasure/code.h"
#include "sinks/transfer/away.h"
#include "sinks/transfer/client.h"
#include "sinks/transfer/server.h"
#include "sinks/transfer/stripe.h"

/* Chunk {i} is piece i of a stripe of 2 + 2.  Every node has all four. */
enum { PIECES = 4, LEAF = DSDN_LEAF_BYTES, LEAVES = 10, SIZE_MOST = LEAVES * LEAF - 100, KINDS = DSDN_ASK_HOLD + 1, QUEUE = 128, START_MS = 1000 };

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

static int store_have(void *self, const uint8_t chunk[32], struct dsdn_have *have)
{
    (void)chunk;
    *have = (struct dsdn_have){.place = ((struct node *)self)->lacks ? DSDN_HAVE_STAGED : DSDN_HAVE_STORED, .size = w.size};
    return ((struct node *)self)->store_code;
}

static int store_leaves(void *self, const uint8_t chunk[32], uint8_t (*hashes)[32], uint32_t *cnt)
{
    (void)self;
    *cnt = dsdn_leaves(w.size);
    memcpy(hashes, w.hashes[chunk[0]], 32 * (size_t)*cnt);
    return DSDN_OK;
}

static int store_read(void *self, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes, uint32_t *len, uint8_t hash[32])
{
    *len = dsdn_leaf_size(w.size, leaf);
    memcpy(bytes, pieces[chunk[0]] + (size_t)leaf * LEAF, *len);
    memcpy(hash, w.hashes[chunk[0]][leaf], 32);
    return ((struct node *)self)->store_code;
}

static int store_offer(void *self, const uint8_t peer[32], const uint8_t chunk[32], const struct dsdn_offer *offer, const uint8_t root[32],
                       struct dsdn_have *have)
{
    assert_memory_equal(peer, w.key.public_key, 32);
    assert_memory_equal(root, w.stripe.piece[0].leaf_root, 32);
    assert_true(offer->object[0] == 1 && offer->content[0] == 2 && offer->life == 3 && offer->index == 4 && offer->size == w.size);
    return store_have(self, chunk, have);
}

static int store_put(void *self, const uint8_t peer[32], const uint8_t chunk[32], uint32_t leaf, const uint8_t *bytes, uint32_t len)
{
    (void)self, (void)peer, (void)chunk;
    assert_int_equal(len, dsdn_leaf_size(w.size, leaf));
    assert_true(!memcmp(bytes, pieces[0] + (size_t)leaf * LEAF, len));
    return DSDN_OK;
}

static int store_commit(void *self, const uint8_t peer[32], const uint8_t chunk[32])
{
    (void)self, (void)peer, (void)chunk;
    return DSDN_OK;
}

/* ---- the network ---- */

static void hash_piece(uint32_t row)
{
    for (uint32_t leaf = 0; leaf < dsdn_leaves(w.size); leaf++)
        dsdn_leaf_hash(pieces[row] + (size_t)leaf * LEAF, dsdn_leaf_size(w.size, leaf), w.hashes[row][leaf]);
    dsdn_leaves_root(w.hashes[row][0], dsdn_leaves(w.size), w.stripe.piece[row].leaf_root);
}

static void end(void)
{
    while (w.queued) free(w.queue[--w.queued].bytes);
    for (int i = 0; i < PIECES; i++) dsdn_serve_free(w.nodes[i].serve);
    dsdn_client_free(w.client);
    memset(&w, 0, sizeof w);
}

static void begin(uint32_t size)
{
    end();
    w.size = size;
    w.now_ms = START_MS;
    w.stripe = (struct dsdn_stripe_sources){.k = 2, .n = PIECES};
    dsdn_sign_key_from_seed(&w.key, genesis);
    w.client = dsdn_client_new(&(struct dsdn_client_options){.genesis = genesis, .key = &w.key, .seed = genesis});
    for (uint8_t i = 0; i < PIECES; i++) {
        struct node *n = &w.nodes[i];
        dsdn_sign_key_from_seed(&n->key, (const uint8_t[32]){1, i});
        n->serve = dsdn_serve_new(&(struct dsdn_serve_options){.genesis = genesis, .key = &n->key, .seed = n->key.public_key});
        w.stripe.piece[i] = (struct dsdn_piece_source){.chunk = {i}, .node_cnt = 1};
        memcpy(w.stripe.piece[i].nodes[0], n->key.public_key, 32);
        hash_piece(i);
    }
}

static void enqueue(const struct dsdn_client_out *out)
{
    struct node *n = w.nodes;
    while (!dsdn_equal32(n->key.public_key, out->node)) n++;
    const struct message m = {out->tag, n, malloc(out->head.len + out->bytes.len), out->head.len + out->bytes.len};
    memcpy(m.bytes, out->head.bytes, out->head.len);
    if (out->bytes.len) memcpy(m.bytes + out->head.len, out->bytes.bytes, out->bytes.len);
    assert_true(w.queued < QUEUE);
    w.queue[w.queued++] = m;
}

static void take_outputs(void)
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
static uint32_t rewrite(const struct node *n, const struct dsdn_job *job, uint8_t *frame, uint32_t len)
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

static struct message dequeue(void)
{
    const struct message m = w.queue[0];
    memmove(w.queue, w.queue + 1, --w.queued * sizeof m);
    return m;
}

static void deliver_one(void)
{
    static uint8_t frame[DSDN_FRAME_MAX];
    const struct message m = dequeue();
    struct node *n = m.to;
    const struct dsdn_transfer_store store = {n, store_have, store_leaves, store_read, store_offer, store_put, store_commit};
    struct dsdn_job job;
    dsdn_serve_take(n->serve, m.bytes, m.len, 0, w.now_ms, &job);
    job.store = &store;
    job.held = !n->lacks;
    n->asked[job.ask.kind]++;
    n->last = job.ask;
    const uint32_t len = rewrite(n, &job, frame, dsdn_serve_run(n->serve, &job, w.now_ms, frame));
    dsdn_serve_done(n->serve, &job);
    free(m.bytes);
    if (!(n->deaf >> job.ask.kind & 1)) dsdn_client_answer(w.client, m.tag, frame, len, w.now_ms);
    take_outputs();
}

/* Time passes, and then all that was sent is answered at once. */
static void after(uint64_t ms)
{
    w.now_ms += ms;
    for (take_outputs(); w.queued;) deliver_one();
}

/* Wakes the client only when it asks for that.  Returns how long the transfer took. */
static uint64_t finish(void)
{
    const uint64_t start_ms = w.now_ms;
    for (after(0); !w.out.done; after(dsdn_client_due(w.client) - w.now_ms)) assert_in_range(dsdn_client_due(w.client), w.now_ms + 1, start_ms + 900000);
    return w.now_ms - start_ms;
}

static void expect_failure(int code, const char *reason)
{
    finish();
    assert_int_equal(w.out.code, code);
    if (!strstr(w.out.error.message, reason)) fail_msg("'%s' lacks '%s'", w.out.error.message, reason);
}

static void expect_bytes(uint32_t offset, uint32_t len)
{
    finish();
    if (w.out.code) fail_msg("%s", w.out.error.message);
    assert_int_equal(w.out.bytes, len);
    assert_true(!memcmp(got + offset, pieces[w.stripe.row] + offset, len));
}

/* Of the piece w.stripe.row, from its node and the following ones. */
static int try_fetch(struct dsdn_fetch fetch)
{
    uint8_t nodes[PIECES][32];
    for (uint32_t i = 0; i < PIECES; i++) memcpy(nodes[i], w.nodes[(w.stripe.row + i) % PIECES].key.public_key, 32);
    memset(&w.out, 0, sizeof w.out);
    memset(got, 0, w.size);
    fetch.chunk = w.stripe.piece[w.stripe.row].chunk;
    fetch.leaf_root = dsdn_zero32(w.stripe.piece[w.stripe.row].leaf_root) ? NULL : w.stripe.piece[w.stripe.row].leaf_root;
    fetch.size = w.size;
    fetch.nodes = nodes[0];
    fetch.user = &w;
    return dsdn_client_fetch(w.client, &fetch, w.now_ms, &w.id, test_error());
}

static void fetch_from(uint32_t node_cnt)
{
    must(try_fetch((struct dsdn_fetch){.node_cnt = node_cnt}));
}

static void push(bool others)
{
    const struct dsdn_push p = {.chunk = w.stripe.piece[0].chunk,
                                .node = w.nodes[0].key.public_key,
                                .offer = {(const uint8_t[32]){1}, (const uint8_t[32]){2}, 3, 4, w.size, w.hashes[0][0]},
                                .bytes = pieces[0],
                                .others = others,
                                .user = &w};
    w.nodes[0].lacks = true;
    must(dsdn_client_push(w.client, &p, w.now_ms, &w.id, test_error()));
}

static void challenge(void)
{
    const struct dsdn_piece_source *p = w.stripe.piece;
    const struct dsdn_fetch ask = {.chunk = p->chunk, .leaf_root = p->leaf_root, .size = w.size, .nodes = p->nodes[0], .node_cnt = 1, .user = &w};
    must(dsdn_client_challenge(w.client, &ask, genesis, w.now_ms, &w.id, test_error()));
}

/* ---- patience ---- */

/* A failed try is followed by a pause of 200 ms, the next by 400. */
static void a_silent_node_gets_three_tries_or_one_if_there_are_others(void **state)
{
    static const struct {
        enum dsdn_frame_kind kind;
        bool others;
        uint64_t ms;
        const char *reason;
    } cases[] = {
        {DSDN_ASK_HELLO, false, 3000 + 6000 + 12000 + 600, "no response to HELLO within 12000 ms"},
        {DSDN_ASK_PROVE, false, 3000 + 6000 + 12000 + 600, "no response to PROVE within 12000 ms"},
        {DSDN_ASK_OFFER, false, 3 * 30000 + 600, "no response to OFFER within 30000 ms"},
        {DSDN_ASK_PUT, false, 3 * 30000 + 600, "no response to leaf 0 within 30000 ms"},
        {DSDN_ASK_COMMIT, false, 3 * 60000 + 600, "no response to COMMIT within 60000 ms"},
        {DSDN_ASK_HELLO, true, 3000, "no response to HELLO"},
        {DSDN_ASK_PUT, true, 10000, "no response to leaf 0"},
        {DSDN_ASK_COMMIT, true, 20000, "no response to COMMIT"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(100);
        w.nodes[0].deaf = 1u << cases[i].kind;
        push(cases[i].others);
        assert_int_equal(finish(), cases[i].ms);
        expect_failure(DSDN_E_AGAIN, cases[i].reason);
        assert_int_equal(w.out.cancels, cases[i].others ? 1 : 3);
        assert_int_equal(w.nodes[0].asked[DSDN_ASK_HELLO], w.out.cancels); /* each try has a new session */
    }
}

static void only_a_refusal_that_may_pass_is_tried_again(void **state)
{
    static const struct {
        enum dsdn_frame_kind kind;
        uint32_t status, tries;
        int code;
    } cases[] = {
        {DSDN_ASK_HELLO, DSDN_STATUS_OTHER_NETWORK, 1, DSDN_E_WRONG_GENESIS},
        {DSDN_ASK_HELLO, DSDN_STATUS_OTHER_NODE, 1, DSDN_E_AUTHORITY},
        {DSDN_ASK_HELLO, DSDN_STATUS_BAD_VERSION, 1, DSDN_E_UPGRADE_REQUIRED},
        {DSDN_ASK_HELLO, DSDN_STATUS_BUSY, 3, DSDN_E_AGAIN},
        {DSDN_ASK_PROVE, DSDN_STATUS_FORGED, 3, DSDN_E_SIGNATURE},
        {DSDN_ASK_OFFER, DSDN_STATUS_LATE, 3, DSDN_E_AGAIN},
        {DSDN_ASK_OFFER, DSDN_STATUS_REPLAYED, 3, DSDN_E_EXISTS},
        {DSDN_ASK_OFFER, DSDN_STATUS_NO_SPACE, 1, DSDN_E_NO_SPACE},
        {DSDN_ASK_OFFER, 99, 1, DSDN_E_IO},
        {DSDN_ASK_PUT, DSDN_STATUS_WRONG_LEAF, 1, DSDN_E_CHECKSUM},
        {DSDN_ASK_COMMIT, DSDN_STATUS_WRONG_CONTENT, 1, DSDN_E_MALFORMED},
        {DSDN_ASK_PUT, DSDN_STATUS_ABSENT, 8, DSDN_E_INCOMPLETE},
        {DSDN_ASK_COMMIT, DSDN_STATUS_ABSENT, 8, DSDN_E_INCOMPLETE},
        {DSDN_ASK_COMMIT, DSDN_STATUS_INCOMPLETE, 8, DSDN_E_INCOMPLETE},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(100);
        w.nodes[0].status[cases[i].kind] = cases[i].status;
        push(false);
        expect_failure(cases[i].code, cases[i].tries == 8 ? "keeps losing" : dsdn_status_text(cases[i].status));
        assert_int_equal(w.nodes[0].asked[cases[i].kind], cases[i].tries);
    }
}

static void a_busy_node_is_asked_when_it_says_for_a_minute(void **state)
{
    static const struct {
        uint32_t wait_ms, asked;
    } cases[] = {{2000, 31}, {5000, 13}, {UINT32_MAX, 13}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(100);
        w.nodes[0].status[DSDN_ASK_GET] = DSDN_STATUS_BUSY;
        w.nodes[0].wait_ms = cases[i].wait_ms;
        fetch_from(1);
        assert_int_equal(finish(), 60000);
        expect_failure(DSDN_E_AGAIN, "busy for 60000 ms");
        assert_int_equal(w.nodes[0].asked[DSDN_ASK_GET], cases[i].asked);
    }
}

static void a_good_answer_gives_a_busy_node_another_minute(void **state)
{
    struct node *n = w.nodes;
    (void)state;
    begin(100);
    n->status[DSDN_ASK_OFFER] = n->status[DSDN_ASK_PUT] = DSDN_STATUS_BUSY;
    n->wait_ms = 5000;
    push(false);
    after(0);
    n->status[DSDN_ASK_OFFER] = DSDN_STATUS_OK;
    assert_int_equal(finish(), 5000 + 60000);
}

static void busy_halves_the_window_once_for_what_was_under_way(void **state)
{
    (void)state;
    begin(SIZE_MOST);
    w.nodes[0].status[DSDN_ASK_GET] = DSDN_STATUS_BUSY;
    fetch_from(1);
    after(0);
    assert_int_equal(w.nodes[0].asked[DSDN_ASK_GET], 4);
    after(1);
    assert_int_equal(w.nodes[0].asked[DSDN_ASK_GET], 4 + 2);
    after(1);
    after(1);
    assert_int_equal(w.nodes[0].asked[DSDN_ASK_GET], 4 + 2 + 1 + 1);
}

static void requests_that_are_lost_together_count_as_one_failure(void **state)
{
    (void)state;
    begin(4 * LEAF);
    fetch_from(1);
    take_outputs();
    for (int i = 0; i < 3; i++) deliver_one(); /* the greeting and the hashes */
    for (int round = 1; round <= 3; round++, take_outputs()) {
        assert_int_equal(w.queued, 4);
        while (w.queued) {
            const struct message m = dequeue();
            dsdn_client_lost(w.client, m.tag, "connection reset", w.now_ms);
            free(m.bytes);
        }
        w.now_ms += 1000;
    }
    assert_true(w.out.done);
    expect_failure(DSDN_E_IO, "connection reset");
}

static void a_slow_leaf_or_greeting_is_asked_of_the_next_holder_after_300_ms(void **state)
{
    (void)state;
    for (int greets = 0; greets < 2; greets++) {
        begin(100);
        if (greets) w.nodes[0].deaf = 1u << DSDN_ASK_GET;
        else w.nodes[0].deaf = w.nodes[1].deaf = 1u << DSDN_ASK_HELLO; /* two are greeted at once */
        fetch_from(3);
        assert_int_equal(finish(), 300);
        expect_bytes(0, 100);
        assert_int_equal(w.out.cancels, greets);
    }
}

static void it_says_what_a_transfer_waits_for(void **state)
{
    struct dsdn_transfer_status status;
    char said[100], expected[100], node[9];
    (void)state;
    begin(2 * LEAF);
    w.nodes[0].deaf = 1u << DSDN_ASK_GET;
    fetch_from(1);
    after(0);
    dsdn_client_say(w.client, w.id, w.now_ms + 230, said, sizeof said);
    dsdn_hex_encode(w.nodes[0].key.public_key, 4, node);
    snprintf(expected, sizeof expected, "leaf 0 from node %s, for 230 ms, at most 30000 ms", node);
    assert_string_equal(said, expected);
    assert_true(dsdn_client_status(w.client, w.id, &status));
    assert_true(status.leaves == 2 && status.there == 0 && status.under_way == 2);
    dsdn_client_stop(w.client, w.id);
    dsdn_client_say(w.client, w.id, w.now_ms, said, sizeof said);
    assert_string_equal(said, "nothing");
    after(0);
    assert_true(w.out.cancels == 2 && !w.out.done);
}

/* ---- what it believes ---- */

static void flip(const uint8_t *byte)
{
    *(uint8_t *)byte ^= 1;
}

static void forge_the_receipt(struct dsdn_reply *reply)
{
    if (reply->kind == DSDN_ASK_COMMIT) flip(reply->signature);
}

static void reserve_another_size(struct dsdn_reply *reply)
{
    reply->have.size++;
}

static void answer_an_earlier_request(struct dsdn_reply *reply)
{
    reply->sequence -= reply->kind == DSDN_ASK_OFFER;
}

static void answer_another_kind(struct dsdn_reply *reply)
{
    if (reply->kind == DSDN_ASK_COMMIT) reply->kind = DSDN_ASK_PUT;
}

static void answer_in_another_session(struct dsdn_reply *reply)
{
    reply->session[15] ^= reply->kind == DSDN_ASK_OFFER;
}

static void a_push_needs_the_right_answers_and_receipt(void **state)
{
    static const struct {
        void (*edit)(struct dsdn_reply *reply);
        int code;
        const char *reason;
    } cases[] = {
        {forge_the_receipt, DSDN_E_SIGNATURE, "receipt has an invalid signature"},
        {reserve_another_size, DSDN_E_MALFORMED, "accepted the offer"},
        {answer_an_earlier_request, DSDN_E_MALFORMED, "a different request"},
        {answer_another_kind, DSDN_E_MALFORMED, "a different request"},
        {answer_in_another_session, DSDN_E_SIGNATURE, "the MAC of its response is wrong"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(100);
        w.nodes[0].edit = cases[i].edit;
        push(false);
        expect_failure(cases[i].code, cases[i].reason);
    }
}

static void damage_the_leaf(struct dsdn_reply *reply)
{
    if (reply->kind == DSDN_ASK_GET) flip(reply->bytes.bytes);
}

static void name_a_wrong_leaf(struct dsdn_reply *reply)
{
    if (reply->kind != DSDN_ASK_GET) return;
    flip(reply->bytes.bytes);
    flip(reply->served);
}

static void sign_a_wrong_leaf(struct dsdn_reply *reply)
{
    uint8_t digest[32];
    if (reply->kind != DSDN_ASK_GET) return;
    name_a_wrong_leaf(reply);
    dsdn_served_digest(genesis, w.stripe.piece[0].chunk, w.nodes[0].last.leaf, reply->served, digest);
    dsdn_sign(&w.nodes[0].key, digest, (uint8_t *)reply->signature);
}

static void only_a_signed_wrong_leaf_of_a_declared_tree_is_evidence(void **state)
{
    static const struct {
        void (*edit)(struct dsdn_reply *reply);
        bool has_root;
        uint32_t evidence;
    } cases[] = {{sign_a_wrong_leaf, true, 1}, {sign_a_wrong_leaf, false, 0}, {name_a_wrong_leaf, true, 0}, {damage_the_leaf, true, 0}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(LEAF + 1);
        w.nodes[0].edit = cases[i].edit;
        if (!cases[i].has_root) memset(w.stripe.piece[0].leaf_root, 0, 32);
        fetch_from(1);
        expect_failure(DSDN_E_PROOF, "leaf 0 does not match its hash");
        assert_int_equal(w.out.evidence, cases[i].evidence);
        assert_int_equal(w.out.bytes, 0);
    }
}

static void damage_the_block(struct dsdn_reply *reply)
{
    if (reply->kind == DSDN_ASK_CHALLENGE) flip(reply->bytes.bytes);
}

static void damage_the_path(struct dsdn_reply *reply)
{
    if (reply->kind == DSDN_ASK_CHALLENGE) flip(reply->path.items + 32);
}

static void name_another_block(struct dsdn_reply *reply)
{
    reply->block ^= 1;
}

static void a_challenge_needs_block_number_and_path(void **state)
{
    static void (*const edits[])(struct dsdn_reply *) = {damage_the_block, damage_the_path, name_another_block};
    (void)state;
    for (size_t i = 0; i < sizeof edits / sizeof *edits; i++) {
        begin(5000);
        w.nodes[0].edit = edits[i];
        challenge();
        expect_failure(DSDN_E_PROOF, "not the sampled one");
    }
    begin(5000);
    w.nodes[0].lacks = true; /* a chunk that is still arriving proves nothing */
    challenge();
    expect_failure(DSDN_E_NOT_FOUND, "does not have the chunk");
}

static void a_hold_names_its_leaf_and_time_and_may_be_refused(void **state)
{
    (void)state;
    for (int refuses = 0; refuses < 2; refuses++) {
        begin(100);
        w.nodes[0].lacks = refuses;
        must(dsdn_client_hold(w.client, &(struct dsdn_hold_request){w.nodes[0].key.public_key, genesis, 5, 7000, &w}, w.now_ms, &w.id, test_error()));
        finish();
        assert_true(w.nodes[0].last.leaf == 5 && w.nodes[0].last.hold_ms == 7000);
        assert_int_equal(w.out.code, refuses ? DSDN_E_AUTHORITY : DSDN_OK);
    }
}

/* ---- the server ---- */

static void the_errors_of_the_store_reach_the_client(void **state)
{
    static const struct {
        int stored, received;
    } cases[] = {{DSDN_E_NOT_FOUND, DSDN_E_NOT_FOUND}, {DSDN_E_AUTHORITY, DSDN_E_AUTHORITY},   {DSDN_E_CHECKSUM, DSDN_E_CHECKSUM},
                 {DSDN_E_PROOF, DSDN_E_PROOF},         {DSDN_E_MALFORMED, DSDN_E_MALFORMED},   {DSDN_E_NO_SPACE, DSDN_E_NO_SPACE},
                 {DSDN_E_NO_MEMORY, DSDN_E_IO},        {DSDN_E_INCOMPLETE, DSDN_E_INCOMPLETE}, {DSDN_E_LOCKED, DSDN_E_AGAIN}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(100);
        w.nodes[0].store_code = cases[i].stored;
        w.nodes[0].wait_ms = 5000;
        push(false);
        expect_failure(cases[i].received, "could not be sent");
    }
    begin(100);
    w.nodes[0].store_code = DSDN_E_CHECKSUM; /* a damaged leaf is one that it does not have */
    fetch_from(1);
    expect_failure(DSDN_E_NOT_FOUND, "does not have the chunk");
}

static uint32_t status_of(const struct dsdn_job *job, uint64_t now_ms)
{
    static uint8_t frame[DSDN_FRAME_MAX];
    struct dsdn_reply reply;
    must(dsdn_reply_decode(frame, dsdn_serve_run(w.nodes[0].serve, job, now_ms, frame), &reply, test_error()));
    assert_int_equal(reply.wait_ms, reply.status == DSDN_STATUS_BUSY ? 50 : 0);
    return reply.status;
}

static void the_server_admits_bytes_up_to_each_limit(void **state)
{
    (void)state;
    for (int for_all = 0; for_all < 2; for_all++) {
        struct node *n = w.nodes;
        const struct dsdn_transfer_store store = {.self = n, .read = store_read};
        struct dsdn_serve_options options = {.genesis = genesis, .key = &n->key, .seed = genesis, .store = &store};
        struct dsdn_serve_counts counts;
        struct dsdn_job jobs[4];
        begin(4 * LEAF);
        *(for_all ? &options.bytes_max : &options.peer_bytes_max) = 2 * LEAF;
        dsdn_serve_free(n->serve);
        n->serve = dsdn_serve_new(&options);
        fetch_from(1);
        take_outputs();
        for (int i = 0; i < 3; i++) deliver_one();
        for (int i = 0; i < 3; i++) assert_int_equal(dsdn_serve_take(n->serve, w.queue[i].bytes, w.queue[i].len, 0, w.now_ms, &jobs[i]), i < 2);
        assert_int_equal(status_of(&jobs[2], w.now_ms), DSDN_STATUS_BUSY);
        assert_int_equal(status_of(&jobs[0], jobs[0].ask.deadline_ms), DSDN_STATUS_OK);
        assert_int_equal(status_of(&jobs[0], jobs[0].ask.deadline_ms + 1), DSDN_STATUS_LATE);
        dsdn_serve_done(n->serve, &jobs[0]);
        dsdn_serve_done(n->serve, &jobs[2]);
        assert_true(dsdn_serve_take(n->serve, w.queue[3].bytes, w.queue[3].len, 0, w.now_ms, &jobs[3]));
        assert_false(dsdn_serve_take(n->serve, w.queue[3].bytes, 50, 0, w.now_ms, &jobs[0]));
        assert_int_equal(status_of(&jobs[0], w.now_ms), DSDN_STATUS_BAD_FRAME);
        assert_false(dsdn_serve_take(n->serve, genesis, 32, 0, w.now_ms, &jobs[0]));
        assert_int_equal(status_of(&jobs[0], w.now_ms), DSDN_STATUS_BAD_VERSION);
        dsdn_serve_counts(n->serve, &counts);
        assert_true(counts.requests == 9 && counts.busy == 1 && counts.refused == 2 && counts.peers == 1);
        assert_int_equal(counts.bytes_in_flight, 2 * LEAF);
    }
}

/* ---- pieces ---- */

static void fetch_piece(uint32_t holders, uint32_t offset, uint32_t len)
{
    must(try_fetch((struct dsdn_fetch){.node_cnt = holders, .offset = offset, .len = len, .stripe = &w.stripe}));
}

/* Bit n: node n has been asked for a leaf. */
static unsigned readers(void)
{
    unsigned set = 0;
    for (int i = 0; i < PIECES; i++) set |= (unsigned)(w.nodes[i].asked[DSDN_ASK_GET] != 0) << i;
    return set;
}

static void a_piece_is_read_from_the_best_pieces_after_it(void **state)
{
    static const struct {
        uint8_t row, holders, doubtful, absent, readers;
    } cases[] = {
        {0, 1, 0x0, 0x0, 0x1}, {0, 0, 0x0, 0x0, 0x6}, {2, 0, 0x0, 0x0, 0x9}, {0, 1, 0x1, 0x0, 0x6},
        {0, 1, 0x7, 0x0, 0x1}, {0, 0, 0x2, 0x0, 0xc}, {0, 1, 0x0, 0x1, 0x7}, {0, 0, 0x0, 0x4, 0xe},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(1000);
        w.stripe.row = cases[i].row;
        for (int row = 0; row < PIECES; row++) {
            w.stripe.piece[row].doubtful = cases[i].doubtful >> row & 1;
            w.nodes[row].store_code = cases[i].absent >> row & 1 ? DSDN_E_NOT_FOUND : DSDN_OK;
        }
        fetch_piece(cases[i].holders, 0, 0);
        expect_bytes(0, 1000);
        assert_int_equal(readers(), cases[i].readers);
        assert_int_equal(w.out.decoded, cases[i].readers != 1);
    }
}

static void ranges_are_decoded_across_windows_and_leaves(void **state)
{
    (void)state;
    begin(SIZE_MOST);
    fetch_piece(0, 0, 0);
    expect_bytes(0, SIZE_MOST);
    assert_int_equal(w.nodes[1].asked[DSDN_ASK_GET], LEAVES);
    fetch_piece(0, 3 * LEAF - 10, 20);
    expect_bytes(3 * LEAF - 10, 20);
    must(try_fetch((struct dsdn_fetch){.len = 3 * LEAF, .have = (const uint8_t[2]){0x5}, .stripe = &w.stripe}));
    expect_bytes(LEAF, LEAF);
    assert_int_equal(w.nodes[1].asked[DSDN_ASK_GET], LEAVES + 2 + 1);
    assert_int_equal(try_fetch((struct dsdn_fetch){.len = LEAF, .have = (const uint8_t[2]){0x5}, .stripe = &w.stripe}), DSDN_E_USAGE);
}

static void too_few_pieces_are_reported_after_two_attempts_at_each(void **state)
{
    (void)state;
    begin(1000);
    w.stripe.piece[3].node_cnt = 0;
    w.nodes[2].store_code = DSDN_E_IO;
    fetch_piece(0, 0, 0);
    expect_failure(DSDN_E_IO, "takes 2 other pieces of its stripe, but only 1 can be read");
    assert_int_equal(w.nodes[2].asked[DSDN_ASK_GET], 2);
    w.stripe.piece[2].node_cnt = 0;
    assert_int_equal(try_fetch((struct dsdn_fetch){.stripe = &w.stripe}), DSDN_E_NOT_FOUND);
}

static void a_stripe_that_decodes_to_other_bytes_is_inconsistent(void **state)
{
    (void)state;
    pieces[2][0] ^= 1;
    for (uint32_t holders = 0; holders < 2; holders++) { /* a holder gives only the hashes, which also check a part of the piece */
        begin(LEAF + 1);
        w.nodes[0].store_code = DSDN_E_NOT_FOUND;
        fetch_piece(holders, 0, holders);
        expect_failure(DSDN_E_CHECKSUM, "do not decode to the declared piece");
        assert_true(w.out.decoded);
    }
    pieces[2][0] ^= 1;
}

static void a_silent_holder_of_a_piece_costs_three_seconds_once(void **state)
{
    (void)state;
    begin(1000);
    w.nodes[0].deaf = 1u << DSDN_ASK_GET;
    fetch_piece(1, 0, 0);
    assert_int_equal(finish(), 3000);

    begin(1000);
    w.nodes[0].deaf = 1u << DSDN_ASK_HELLO;
    fetch_piece(1, 0, 0);
    assert_int_equal(finish(), 3000);
    fetch_piece(1, 0, 0);
    assert_int_equal(finish(), 0);
    w.nodes[0].deaf = 0;
    after(10000);
    for (int back = 0; back < 2; back++) { /* it is greeted in the background, and serves the fetch after that */
        after(1000);
        fetch_piece(1, 0, 0);
        expect_bytes(0, 1000);
        assert_int_equal(w.out.decoded, !back);
    }
}

static void a_stopped_piece_cancels_its_parts(void **state)
{
    (void)state;
    begin(1000);
    w.nodes[1].deaf = w.nodes[2].deaf = 1u << DSDN_ASK_GET;
    fetch_piece(0, 0, 0);
    after(0);
    dsdn_client_stop(w.client, w.id);
    after(0);
    assert_true(w.out.cancels == 2 && !w.out.done);
    assert_int_equal(dsdn_client_due(w.client), UINT64_MAX);
}

/* ---- nodes that are away ---- */

static void a_silent_node_is_avoided_for_a_minute_and_listed_until_it_answers(void **state)
{
    struct away_list list = {.cnt = 0};
    (void)state;
    away_note(&list, 1, DSDN_E_NO_SPACE, 0);
    assert_false(away_listed(&list, 0) || away_listed(&list, 1));
    away_note(&list, 1, DSDN_E_IO, 5);
    away_note(&list, 1, DSDN_E_NO_SPACE, 6);
    assert_true(away_avoided(&list, 1, 60004) && !away_avoided(&list, 1, 60005) && away_listed(&list, 1));
    away_note(&list, 1, DSDN_OK, 7);
    assert_false(away_listed(&list, 1));
    for (uint64_t node = 1; node <= AWAY_NODES + 1; node++) away_note(&list, node, DSDN_E_AGAIN, 8);
    assert_true(!away_listed(&list, 1) && away_listed(&list, 2) && away_listed(&list, AWAY_NODES + 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_node_gets_three_tries_or_one_if_there_are_others),
        cmocka_unit_test(only_a_refusal_that_may_pass_is_tried_again),
        cmocka_unit_test(a_busy_node_is_asked_when_it_says_for_a_minute),
        cmocka_unit_test(a_good_answer_gives_a_busy_node_another_minute),
        cmocka_unit_test(busy_halves_the_window_once_for_what_was_under_way),
        cmocka_unit_test(requests_that_are_lost_together_count_as_one_failure),
        cmocka_unit_test(a_slow_leaf_or_greeting_is_asked_of_the_next_holder_after_300_ms),
        cmocka_unit_test(it_says_what_a_transfer_waits_for),
        cmocka_unit_test(a_push_needs_the_right_answers_and_receipt),
        cmocka_unit_test(only_a_signed_wrong_leaf_of_a_declared_tree_is_evidence),
        cmocka_unit_test(a_challenge_needs_block_number_and_path),
        cmocka_unit_test(a_hold_names_its_leaf_and_time_and_may_be_refused),
        cmocka_unit_test(the_errors_of_the_store_reach_the_client),
        cmocka_unit_test(the_server_admits_bytes_up_to_each_limit),
        cmocka_unit_test(a_piece_is_read_from_the_best_pieces_after_it),
        cmocka_unit_test(ranges_are_decoded_across_windows_and_leaves),
        cmocka_unit_test(too_few_pieces_are_reported_after_two_attempts_at_each),
        cmocka_unit_test(a_stripe_that_decodes_to_other_bytes_is_inconsistent),
        cmocka_unit_test(a_silent_holder_of_a_piece_costs_three_seconds_once),
        cmocka_unit_test(a_stopped_piece_cancels_its_parts),
        cmocka_unit_test(a_silent_node_is_avoided_for_a_minute_and_listed_until_it_answers),
    };
    struct dsdn_erasure encoder;
    uint64_t seed = 1;
    for (size_t at = 0; at + 8 <= SIZE_MOST; at += 8)
        for (int row = 0; row < 2; row++) dsdn_store64(pieces[row] + at, test_random(&seed));
    dsdn_erasure_encoder(&encoder, 2, PIECES);
    for (uint32_t row = 0; row < 2; row++) dsdn_erasure_add(&encoder, row, pieces[row], SIZE_MOST, (uint8_t *[]){pieces[2], pieces[3]});
    if (dsdn_sign_self_test(NULL)) return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    end();
    return failed;
}
