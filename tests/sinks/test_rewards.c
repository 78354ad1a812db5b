/* From usage to payment: the authority signs what the state owes, and a node collects and claims by itself, whenever it is killed.
 *
 *     REWARDS_SEEDS=10000 test_rewards    more runs */
#include "tests/support/rent_util.h"
#include "tests/support/scratch.h"

#include "roles/authority/authority.h"
#include "roles/authority/receipts.h"
#include "roles/protocol.h"
#include "roles/receipts/rewards.h"
#include "sinks/node/node.h"

/* Nodes collect only into pots, but they still claim the receipts that an outdated network has for single owners. */
enum { PER_OWNER = 2, NEWEST = DSDN_PROTOCOL_NEWEST >> 32 };

static struct chain chain;
static struct file file;
static struct dsdn_authority *authority;
static struct dsdn_error error;

/* ---- the authority ---- */

static bool sign(void *signer, struct dsdn_ev_receipt_signed *e)
{
    static const uint8_t nobody;
    static uint8_t signature[64];
    uint32_t *asked = signer;
    uint8_t digest[32];
    struct dsdn_sign_key key = key_of(200);
    ++*asked;
    e->signers = (struct dsdn_view){&nobody, 0};
    assert_int_equal(dsdn_receipt_digest(e, chain.log.genesis.hash, digest, &error), 0);
    dsdn_sign(&key, digest, signature);
    e->signature = signature;
    return true;
}

/* What the authority has to say, and perhaps a bundle from the pool, in a batch a second later.  All of it counts. */
static uint32_t batch(const uint8_t *bundle, size_t len)
{
    uint32_t events;
    chain.time_ms += 1000;
    if (chain.height) chain.height++, chain.origin_ms = chain.time_ms; /* a draw needs a new header */
    assert_int_equal(dsdn_authority_look(authority, chain_state(&chain), chain.time_ms, &events, &error), 0);
    assert_int_equal(dsdn_authority_say(authority, chain.log.builder, &error), 0);
    if (len) assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, bundle, len, &error), 0);
    chain_apply(&chain);
    for (uint32_t i = 0; i < chain.log.prepared.op_cnt; i++) gives(OK, chain.log.prepared.outcomes[i]);
    return events;
}

/* NODE_0 .. NODE_0 + 2 keep a file of BOB, who pays a base unit a second for each copy. */
static void begin(uint8_t version, uint32_t *asked, uint32_t events_max)
{
    rent_open(&chain, (struct chain_options){.version = version,
                                             .primary = version == NEWEST,
                                             .parameters = {{"claim_ms", 10000000},
                                                            {"receipt_min", 10},
                                                            {"rent_grace_ms", 0},
                                                            {"rent_look_ms", 20000},
                                                            {"row_fee", 0}}});
    chain_set(&chain, "storage_price", PRICE);
    if (version == NEWEST) chain_set(&chain, "collect_ms", 20000);
    gives(OK, rent_pay(&chain, BOB, BOB, 1000000));
    file_store(&chain, &file, BOB, 1, 3);
    authority = dsdn_authority_new(
        &(struct dsdn_authority_options){.events_max = events_max, .sign = sign, .signer = asked});
    assert_non_null(authority);
}

static void end(void)
{
    dsdn_authority_free(authority);
    chain_close(&chain);
}

static void the_authority_signs(void **unused)
{
    (void)unused;
    uint32_t asked = 0;
    struct dsdn_ev_receipt_signed e;
    begin(PER_OWNER, &asked, 4);
    assert_int_equal(batch(NULL, 0), 0);
    chain_at(&chain, chain.time_ms + 100000);
    for (int i = 0; i < NODES; i++) gives(OK, rent_collect(&chain, NODE_0 + i, BOB));
    assert_int_equal(batch(NULL, 0), 2); /* bounded */
    assert_int_equal(batch(NULL, 0), 1);
    assert_int_equal(batch(NULL, 0), 0);
    assert_int_equal(asked, 3);
    uint32_t row = receipt_of(&chain, NODE_0, DSDN_RECEIPT_READY);
    gives(NO(RECEIPT_STATE), dsdn_receipt_look(chain_state(&chain), row, chain.time_ms, &e));

    /* A receipt that the rest of the state contradicts is not signed. */
    chain_at(&chain, chain.time_ms + 100000);
    gives(OK, rent_collect(&chain, NODE_0, BOB));
    row = receipt_of(&chain, NODE_0, DSDN_RECEIPT_OPEN);
    struct dsdn_row_receipt *r = dsdn_receipt_edit(chain_state(&chain), row), was = *r;
    memcpy(r->workload, key_bytes(&chain, CAROL), 32);
    gives(NO(RECEIPT_WORKLOAD), dsdn_receipt_look(chain_state(&chain), row, chain.time_ms, &e));
    *r = was;
    gives(OK, dsdn_receipt_look(chain_state(&chain), row, chain.time_ms, &e));
    end();
}

/* ---- a node ---- */

struct host {
    struct path dir;
    struct dsdn_chunks *store;
    struct dsdn_chunks_options options;
    struct dsdn_node *node;
    struct dsdn_node_options node_options;
    uint64_t random;
    uint8_t *bundle; /* in the coordinator's pool: the first with its nonce */
    size_t len;
    uint64_t nonce;
};

static void store_file(struct host *h, const struct file *f)
{
    uint8_t content[32];
    enum dsdn_chunk_place place;
    dsdn_sha256(f->block, FILE_SIZE, content);
    assert_int_equal(dsdn_chunks_reserve(h->store, content, FILE_SIZE, f->hash, 1, &place, &error), 0);
    assert_int_equal(dsdn_chunks_give_leaves(h->store, content, f->hash, 1, &error), 0);
    assert_int_equal(dsdn_chunks_put(h->store, content, 0, f->block, FILE_SIZE, NULL, &error), 0);
    assert_int_equal(dsdn_chunks_commit(h->store, content, 1, 1, NULL, &error), 0);
}

static void host_open(struct host *h, uint64_t seed, uint64_t collect_ms)
{
    *h = (struct host){.dir = scratch_make(), .random = seed};
    h->options = (struct dsdn_chunks_options){
        .node = key_bytes(&chain, NODE_0), .genesis = chain.log.genesis.hash, .floor_bytes = 1, .reserve_bytes = 1 << 16};
    struct path dir = sub(&h->dir, "chunks");
    assert_int_equal(dsdn_chunks_create(dir.text, &h->options, &error), 0);
    assert_int_equal(dsdn_chunks_open(dir.text, &h->options, &h->store, NULL, &error), 0);
    store_file(h, &file);
    h->node_options = (struct dsdn_node_options){
        .genesis = chain.log.genesis.hash, .key = &chain.keys[NODE_0], .gather_ms = 1, .collect_ms = collect_ms};
    h->node = dsdn_node_new(&h->node_options);
    assert_non_null(h->node);
}

static void host_close(struct host *h)
{
    dsdn_node_free(h->node);
    dsdn_chunks_close(h->store);
    free(h->bundle);
    scratch_remove(&h->dir);
}

/* A bundle reaches the pool, or is lost. */
static void post(struct host *h, struct dsdn_view bundle)
{
    uint64_t nonce = dsdn_load64(bundle.bytes + DSDN_BUNDLE_AT_NONCE);
    if (h->len && h->nonce == nonce) return;
    free(h->bundle);
    h->bundle = malloc(bundle.len);
    assert_non_null(h->bundle);
    memcpy(h->bundle, bundle.bytes, bundle.len);
    h->len = bundle.len;
    h->nonce = nonce;
}

static bool chance(struct host *h, uint32_t percent)
{
    return test_random(&h->random) % 100 < percent;
}

/* All that the node does between two batches; of `kills` in 100 steps one is its last. */
static void host_turn(struct host *h, uint32_t kills)
{
    struct dsdn_node_view view = {
        .state = chain_state(&chain), .settled = UINT64_MAX, .time_ms = chain.time_ms, .now_ms = chain.time_ms};
    struct dsdn_node_out out;
    assert_int_equal(dsdn_node_look(h->node, &view, &error), 0);
    view.now_ms += 500;
    while (dsdn_node_next(h->node, &view, &out)) {
        if (out.what == DSDN_NODE_WORK) {
            dsdn_node_work(h->store, out.job);
            dsdn_node_done(h->node, out.job, view.now_ms);
        } else if (out.what == DSDN_NODE_SAY && !chance(h, kills)) {
            post(h, out.bundle);
        }
        if (!chance(h, kills)) continue;
        dsdn_node_free(h->node);
        h->node = dsdn_node_new(&h->node_options);
        assert_non_null(h->node);
        assert_int_equal(dsdn_node_look(h->node, &view, &error), 0);
    }
}

static void pass_time(struct host *h, uint32_t seconds, uint32_t kills)
{
    while (seconds--) {
        host_turn(h, kills);
        batch(h->bundle, h->len);
        h->len = 0;
    }
}

/* Every second is in one place, once. */
static struct dsdn_reward_sum count(uint64_t since_ms)
{
    struct dsdn_reward_sum sum = dsdn_rewards_sum(chain_state(&chain), key_bytes(&chain, NODE_0), chain.time_ms);
    uint64_t units = 0;
    for (int i = 0; i < DSDN_REWARD_STAGES; i++) units += sum.stage[i].units;
    assert_int_equal(units, (chain.time_ms - since_ms) / 1000);
    return sum;
}

static void a_node_earns(void **unused)
{
    (void)unused;
    const char *seeds = getenv("REWARDS_SEEDS");
    for (uint64_t seed = 1; seed <= (seeds ? strtoull(seeds, NULL, 10) : 20); seed++) {
        struct host h;
        uint32_t asked = 0;
        begin(NEWEST, &asked, 0);
        uint64_t since_ms = chain.time_ms, before = chain_balance(&chain, ALICE);
        host_open(&h, seed, 0);
        pass_time(&h, 100, 30);
        count(since_ms);
        pass_time(&h, 30, 0);
        struct dsdn_reward_sum sum = count(since_ms);
        assert_in_range(sum.stage[DSDN_REWARD_PAID].cnt, 2, 6); /* every 20 s, at most */
        assert_int_equal(sum.stage[DSDN_REWARD_PAID].cnt, sum.paid_cnt);
        assert_int_equal(sum.refused.cnt, 0);
        assert_int_equal(chain_balance(&chain, ALICE) - before, sum.earned);
        assert_in_range(sum.earned, sum.stage[DSDN_REWARD_PAID].units * 7 / 10 - sum.paid_cnt,
                        sum.stage[DSDN_REWARD_PAID].units * 7 / 10);
        host_close(&h);
        end();
    }
}

/* By hand; and what the log would refuse is not claimed, but told. */
static void when_asked(void **unused)
{
    (void)unused;
    struct host h;
    uint32_t asked = 0;
    begin(NEWEST, &asked, 0);
    uint64_t since_ms = chain.time_ms;
    host_open(&h, 1, DSDN_NODE_ASKED);
    pass_time(&h, 100, 0);
    assert_int_equal(count(since_ms).stage[DSDN_REWARD_UNCOLLECTED].units, 100);
    chain_set(&chain, "stake_min_reguler", 10);
    host_close(&h);
    host_open(&h, 1, DSDN_NODE_ASKED); /* it has not looked at the log yet */
    dsdn_node_collect(h.node);
    pass_time(&h, 10, 0);
    struct dsdn_reward_sum sum = count(since_ms);
    struct dsdn_node_unpaid unpaid = dsdn_node_unpaid(h.node);
    assert_int_equal(sum.stage[DSDN_REWARD_UNCLAIMED].cnt, 1);
    assert_int_equal(sum.refused.units, sum.stage[DSDN_REWARD_UNCLAIMED].units);
    assert_int_equal(unpaid.units, sum.refused.units);
    gives(NO(STAKE_MISSING), unpaid.why);
    gives(OK, chain_deposit(&chain, ALICE, key_bytes(&chain, NODE_0), 1, 10));
    pass_time(&h, 5, 0);
    sum = count(since_ms);
    assert_int_equal(sum.stage[DSDN_REWARD_PAID].cnt, 1); /* once is enough */
    assert_int_equal(dsdn_node_unpaid(h.node).receipts, 0);

    /* For a node that pays for its posts it has to be worth it. */
    dsdn_node_free(h.node);
    h.node_options.direct = true;
    h.node_options.collect_ms = 0;
    h.node = dsdn_node_new(&h.node_options);
    chain_set(&chain, "direct_fee", 100);
    pass_time(&h, 400, 0);
    assert_int_equal(count(since_ms).stage[DSDN_REWARD_PAID].cnt, 1);
    pass_time(&h, 150, 0);
    assert_int_equal(count(since_ms).stage[DSDN_REWARD_PAID].cnt, 2);
    host_close(&h);
    end();
}

/* A rollback between two looks: the batches that count instead have the same receipt, and another draw.  The proof of the first
 * draw was said by then, or is still being made. */
static void a_receipt_is_drawn_anew(void **unused)
{
    (void)unused;
    for (int said = 0; said <= 1; said++) {
        struct host h;
        struct file other;
        struct dsdn_node_out out = {.job = NULL};
        uint32_t asked = 0;
        begin(PER_OWNER, &asked, 0);
        host_open(&h, 1, DSDN_NODE_ASKED);
        pass_time(&h, 30, 0);
        gives(OK, rent_collect(&chain, NODE_0, BOB));
        for (int i = 0; i < 3; i++) batch(NULL, 0);
        file_store(&chain, &other, BOB, 2, 3);
        store_file(&h, &other);
        struct dsdn_state *s = chain_state(&chain);
        struct dsdn_node_view view = {
            .state = s, .settled = UINT64_MAX, .time_ms = chain.time_ms, .now_ms = chain.time_ms};
        if (said) {
            host_turn(&h, 0);
            assert_int_not_equal(h.len, 0);
        } else {
            assert_int_equal(dsdn_node_look(h.node, &view, &error), 0);
            assert_true(dsdn_node_next(h.node, &view, &out) && out.what == DSDN_NODE_WORK);
        }
        struct dsdn_row_receipt *r = dsdn_receipt_edit(s, receipt_of(&chain, NODE_0, DSDN_RECEIPT_READY));
        memcpy(r->chunk, other.key, 32);
        memcpy(r->leaf_root, other.hash, 32);
        if (said) {
            assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, h.bundle, h.len, &error), 0);
            h.len = 0;
            chain_apply(&chain);
            gives(NO(PROOF_PATH), chain.log.prepared.outcomes[chain.log.prepared.op_cnt - 1]);
        } else {
            struct dsdn_node_job *old = out.job;
            assert_int_equal(dsdn_node_look(h.node, &view, &error), 0);
            bool again = dsdn_node_next(h.node, &view, &out) && out.what == DSDN_NODE_WORK;
            for (int i = 0; i <= again; i++) { /* the old proof comes back first */
                struct dsdn_node_job *job = i ? out.job : old;
                dsdn_node_work(h.store, job);
                dsdn_node_done(h.node, job, view.now_ms);
            }
        }
        pass_time(&h, 5, 0);
        assert_int_equal(dsdn_rewards_sum(s, key_bytes(&chain, NODE_0), chain.time_ms).paid_cnt, 1);
        host_close(&h);
        end();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_authority_signs), cmocka_unit_test(a_node_earns),
                                       cmocka_unit_test(when_asked), cmocka_unit_test(a_receipt_is_drawn_anew)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
