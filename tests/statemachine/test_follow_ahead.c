/* Reading ahead, threads, back ends and a scratch directory change nothing that a follower says or applies.  DSDN_SEEDS=n plays n
 * worlds. */
#include "roles/generator/shape.h"
#include "statemachine/follow/second_copy.h"
#include "tests/support/back_ends.h"
#include "tests/support/follow_one.h"
#include "tests/support/random.h"

static uint64_t seed;
static unsigned bundles;

static uint64_t below(uint64_t n)
{
    return (test_xorshift(&seed) >> 11) % n;
}

static void fill(struct net *n)
{
    for (unsigned i = 0; i < bundles; i++) net_bundle(n, DSDN_BUNDLE_POOL, (int)(i % USERS), ++n->nonce[i % USERS], 1);
}

static void post_damaged(int node, size_t at)
{
    net_post(&net, node, false);
    net.blobs[net.blob_cnt - 1].bytes[at] ^= 1;
}

/* ---- a follower that reads ahead ---- */

static struct {
    struct dsdn_sha256 all; /* of every event and applied batch */
    unsigned applied, by_workers, approvals;
} heard;

static void hear_event(struct fol *f, const struct dsdn_follow_event *e)
{
    const uint64_t numbers[] = {e->kind, e->sequence, e->from, e->height, e->events, e->provisional, (uint64_t)e->error.code, e->error.bundle};
    (void)f;
    dsdn_sha256_update(&heard.all, numbers, sizeof numbers);
    dsdn_sha256_update(&heard.all, e->hash, 32);
    dsdn_sha256_update(&heard.all, e->error.message, strlen(e->error.message));
}

static void hear_batch(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p)
{
    (void)self, (void)e;
    dsdn_sha256_update(&heard.all, p->batch.bytes, p->batch.len);
    dsdn_sha256_update(&heard.all, p->outcomes, p->op_cnt * sizeof *p->outcomes);
    dsdn_sha256_update(&heard.all, p->event_id_sum, 32);
    assert_int_equal(dsdn_zero32(p->event_id_sum), !p->op_cnt);
    for (uint32_t i = 0; i < p->listed_cnt; i++) heard.approvals += p->listed[i].verdict == DSDN_EMBEDDED_GOOD;
    heard.applied++;
    heard.by_workers += (p->checked & DSDN_CHECK_BODY) != 0; /* otherwise the sequencer compares the body */
}

static void open_follower(struct dsdn_follow_options options)
{
    fol_open(&fol, &net);
    options.catalogue = options.catalogue ? options.catalogue : &dsdn_catalogue;
    options.dir = fol.options.dir;
    options.genesis = fol.options.genesis;
    options.checkpoint_every = 4;
    options.applied = hear_batch;
    options.event_ids = true;
    fol.options = options;
    fol.watch = hear_event;
    fol_restart(&fol);
    memset(&heard, 0, sizeof heard);
    dsdn_sha256_init(&heard.all);
}

/* The blobs that are given are overwritten at once, as a reader's would be. */
static void give_ahead(uint64_t height)
{
    static struct dsdn_da_blob blobs[BLOBS_MAX];
    struct dsdn_da_height h;
    uint64_t proof = height;
    net_height(&net, height, &h, blobs);
    h.proof = (struct dsdn_view){(const uint8_t *)&proof, sizeof proof};
    assert_true(dsdn_follow_ahead(fol.f, &h));
    memset(blobs, 0xff, h.blob_cnt * sizeof *blobs);
    proof = 0;
}

static void read_until(uint64_t last, uint64_t window, bool erratic)
{
    for (uint64_t want, next; (want = dsdn_follow_want(fol.f)) <= last;) {
        if (erratic && !below(20)) dsdn_follow_forget_ahead(fol.f);
        while ((next = dsdn_follow_want_ahead(fol.f)) <= last && next - want < window) give_ahead(next);
        const struct dsdn_da_height *h = erratic && !below(10) ? NULL : dsdn_follow_next_ahead(fol.f);
        if (!h) {
            need(fol_feed(&fol, want));
            continue;
        }
        assert_true(h->height == want && dsdn_load64(h->proof.bytes) == want);
        need(dsdn_follow_height(fol.f, h, &error));
        fol_listen(&fol);
    }
}

/* ---- a second copy, which lacks every fifth batch ---- */

static struct {
    int nodes[NODES_MAX]; /* by sequence */
    unsigned reads;
    uint64_t damaged; /* this batch has another byte at damaged_at, unless that is 0 */
    size_t damaged_at;
} copied;

static bool copy_has(void *self, const struct dsdn_batch *batch)
{
    (void)self;
    if (batch->header.sequence % 5 == 4) return false;
    copied.nodes[batch->header.sequence] = net_find(&net, batch->hash);
    return true;
}

static int copy_read(void *self, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record, struct dsdn_error *why)
{
    const struct net_node *node = &net.nodes[copied.nodes[sequence]];
    (void)self;
    copied.reads++;
    buffer->len = 0;
    int rc = dsdn_buffer_add(buffer, node->bytes, node->len, why);
    if (!rc && copied.damaged_at && sequence == copied.damaged) buffer->bytes[copied.damaged_at] ^= 1;
    *record = (struct dsdn_record){.sequence = sequence, .batch = buffer->bytes, .len = buffer->len, .file = "copy"};
    return rc;
}

static const struct dsdn_second_copy second_copy = {.has = copy_has, .read = copy_read};

/* Batch 0 is replayed for the rollback, and batch 1 is handed back to fork choice. */
static int roll_back_with_damage(uint64_t sequence, size_t at)
{
    struct dsdn_store_info log;
    net_open(&net, true, NULL);
    open_follower((struct dsdn_follow_options){.scratch = DSDN_FOLLOW_SCRATCH_STATE});
    dsdn_follow_use_copy(fol.f, &second_copy);
    bundles = 8;
    net_block(&net, START + 1);
    const int first = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START, .fill = fill});
    net_post(&net, first, false);
    net_post(&net, net_make(&net, &(struct net_batch){.parent = first, .origin = START, .fill = fill}), false);
    fol_read(&fol, START + 1);
    dsdn_store_info(dsdn_follow_store(fol.f), &log);
    assert_true(log.next_sequence == 2 && log.bytes < net.nodes[first].len);
    net_block(&net, START + 2);
    net_post(&net, net_make(&net, &(struct net_batch){.parent = first, .origin = START + 1}), true);
    copied.damaged = sequence;
    copied.damaged_at = at;
    const int rc = fol_feed(&fol, START + 2);
    copied.damaged_at = 0;
    end();
    return rc;
}

static void test_a_second_copy_is_not_trusted(void **unused)
{
    enum { IN_SIGNATURE = DSDN_HEADER_LEN, IN_BODY = DSDN_BATCH_FIXED_LEN + 10 };
    (void)unused;
    assert_int_equal(roll_back_with_damage(0, 0), DSDN_OK);
    assert_int_equal(roll_back_with_damage(0, IN_SIGNATURE), DSDN_E_CHAIN);
    assert_int_equal(roll_back_with_damage(0, IN_BODY), DSDN_E_BODY_HASH);
    assert_int_equal(roll_back_with_damage(1, IN_SIGNATURE), DSDN_E_CHAIN);
    assert_int_equal(roll_back_with_damage(1, IN_BODY), DSDN_E_CHAIN);
}

/* ---- worlds ---- */

static int post_batch(int tip, uint64_t height)
{
    struct net_batch b = {.parent = tip, .origin = height - 1, .pool = (int)below(USERS + 1), .fill = fill};
    struct dsdn_sign_key stranger;
    bundles = below(40) ? (unsigned)below(8) : 280;
    key_make(&stranger, 77);
    if (!below(8)) /* a rival, which wins if it is certified */
        for (uint64_t up = 1 + below(3); up-- && b.parent != GENESIS;) b.parent = net.nodes[b.parent].parent;
    b.invalid = b.bad_bundle = b.pool && !below(10);
    if (!below(20)) b.invalid = true, b.by = &stranger;
    int node = net_make(&net, &b);
    if (!below(8)) post_damaged(node, DSDN_HEADER_LEN + below(64));
    if (!below(8)) post_damaged(node, below(net.nodes[node].len));
    if (!below(8)) net_blob(&net, below(2) ? "" : NULL, 0);
    net_post(&net, node, b.parent != tip ? below(3) != 0 : !below(12));
    if (!below(8)) net_again(&net, (int)below((uint64_t)net.blob_cnt));
    return b.invalid || b.parent != tip ? tip : node;
}

/* Returns its last height. */
static uint64_t make_world(void)
{
    net_open(&net, true, NULL);
    fol_open(&fol, &net);
    for (uint64_t height = START + 1; height <= START + 50; height++) {
        fol_read(&fol, net.now);
        int tip = fol.next ? fol.chain[fol.next - 1] : GENESIS;
        net_block(&net, height);
        if (!below(4)) net_direct(&net, (int)below(USERS), 100000 + height, 1);
        for (uint64_t i = below(20) ? below(4) : 30; i--;) tip = post_batch(tip, height);
    }
    fol_close(&fol);
    return net.now + WINDOW + 2;
}

static void test_followers_agree_however_far_they_read_ahead(void **unused)
{
    static const struct {
        uint64_t window;
        unsigned jobs;
        enum dsdn_follow_scratch scratch;
        bool erratic;
    } ways[] = {{0, 1, DSDN_FOLLOW_DURABLE, false},          {1, 2, DSDN_FOLLOW_SCRATCH_LOG, false},
                {1000, 1, DSDN_FOLLOW_SCRATCH_STATE, false}, {1000, 4, DSDN_FOLLOW_DURABLE, false},
                {7, 3, DSDN_FOLLOW_SCRATCH_STATE, true}};
    const char *text = getenv("DSDN_SEEDS");
    uint64_t rollbacks = 0, refused = 0, trimmed = 0;
    (void)unused;
    for (uint64_t world = 1; world <= (text ? strtoull(text, NULL, 10) : 3); world++) {
        uint8_t want[32], got[32];
        seed = world * 0x9e3779b97f4a7c15u | 1;
        uint64_t last = make_world();
        for (size_t i = 0; i < sizeof ways / sizeof *ways; i++) {
            struct dsdn_store_info log;
            struct dsdn_sequencer_stats stats;
            use_back_ends(i ? world + i : 0);
            /* With little room for direct bundles the follower goes back for them. */
            open_follower((struct dsdn_follow_options){.jobs = ways[i].jobs,
                                                       .scratch = ways[i].scratch,
                                                       .checkpoint_small = 4096,
                                                       .direct_bytes = world % 2 ? 0 : sizeof(struct dsdn_direct)});
            const bool is_read_afterwards = ways[i].scratch == DSDN_FOLLOW_SCRATCH_LOG;
            if (!is_read_afterwards && (!ways[i].erratic || world % 2)) dsdn_follow_use_copy(fol.f, &second_copy);
            read_until(last, ways[i].window, ways[i].erratic);
            fol_root(&fol, got);
            dsdn_sha256_update(&heard.all, got, 32);
            dsdn_sequencer_stats(dsdn_follow_sequencer(fol.f), &stats);
            dsdn_sha256_update(&heard.all, stats.verdicts, sizeof stats.verdicts);
            dsdn_sha256_final(&heard.all, i ? got : want);
            if (i && !dsdn_equal32(got, want)) fail_msg("world %llu: follower %zu differs", (unsigned long long)world, i);
            assert_int_equal(heard.by_workers > heard.applied / 3, ways[i].window > 0);
            dsdn_store_info(dsdn_follow_store(fol.f), &log);
            if (ways[i].scratch != DSDN_FOLLOW_SCRATCH_STATE) fol_is_at(&fol, fol.chain[fol.next - 1]);
            trimmed += log.first_sequence > 0;
            rollbacks += status_now().rollbacks;
            refused += status_now().refused;
            fol_close(&fol);
        }
        use_back_ends(0);
        net_close(&net);
    }
    assert_true(rollbacks && refused && trimmed && copied.reads);
}

/* ---- what it costs ---- */

static unsigned decoded;

static bool count_decoding(struct dsdn_op *op, const struct dsdn_hash_key *key, uint32_t *reserve)
{
    __atomic_add_fetch(&decoded, 1, __ATOMIC_RELAXED);
    return dsdn_catalogue.reducers[dsdn_EVENT_object_declared].prepare(op, key, reserve);
}

/* One height has more batches than all groups hold. */
static void test_each_batch_is_decoded_once_and_no_forgery_is(void **unused)
{
    enum { BATCHES = 200, BUNDLES = 8 };
    static struct dsdn_reducer reducers[DSDN_EVENTS_MAX];
    struct dsdn_catalogue counting = dsdn_catalogue;
    struct dsdn_sign_key stranger;
    int tip = GENESIS;
    (void)unused;
    memcpy(reducers, counting.reducers, counting.events->event_cnt * sizeof *reducers);
    reducers[dsdn_EVENT_object_declared].prepare = count_decoding;
    counting.reducers = reducers;
    key_make(&stranger, 77);
    net_open(&net, true, NULL);
    bundles = BUNDLES;
    for (uint64_t i = 0; i < BATCHES; i++) {
        if (i % 10 == 0 && (i < 20 || i > 180)) net_block(&net, net.now + 1);
        if (i % 20 == 1) {
            net_post(&net, MAKE(.parent = tip, .origin = net.now - 1, .fill = fill, .by = &stranger), false);
            int unposted = MAKE(.parent = tip, .origin = net.now - 1, .fill = fill);
            post_damaged(unposted, DSDN_HEADER_LEN + 1);
            post_damaged(unposted, net.nodes[unposted].len - 20);
        }
        tip = post_at(net.now, MAKE(.parent = tip, .origin = net.now - 1, .fill = fill), false);
        if (i % 20 == 2) net_post(&net, tip, false);
    }
    for (unsigned jobs = 0; jobs <= 2; jobs++) {
        open_follower((struct dsdn_follow_options){.catalogue = &counting, .jobs = jobs});
        decoded = 0;
        read_until(net.now, jobs ? 1000 : 0, false);
        assert_int_equal(heard.applied, BATCHES);
        assert_int_equal(heard.by_workers, jobs ? BATCHES : 0);
        assert_int_equal(decoded, BATCHES * BUNDLES);
        fol_close(&fol);
    }
    net_close(&net);
}

/* A generated network with a block every half hour.  Each block has a batch, after a copy that a stranger has signed. */
enum { ROTATING_HEIGHTS = 120, HALF_HOUR_MS = 1800000 };
static struct dsdn_da_blob rotating[ROTATING_HEIGHTS + 1][2];
static uint64_t rotating_head = 1;

static struct dsdn_origin rotating_header(uint64_t height)
{
    return (struct dsdn_origin){.height = height, .time_ms = (1000000 + height) * HALF_HOUR_MS, .hash = {(uint8_t)height}};
}

static int newest_header(void *self, uint64_t time_ms, struct dsdn_origin *origin, struct dsdn_error *why)
{
    (void)self, (void)time_ms, (void)why;
    *origin = rotating_header(rotating_head);
    return rotating_head < ROTATING_HEIGHTS ? DSDN_OK : DSDN_E_INTERRUPTED;
}

static int include_batch(void *stranger, const struct dsdn_generated_batch *batch, struct dsdn_error *why)
{
    const struct dsdn_sign_key *key = stranger;
    uint8_t *real = memcpy(malloc(batch->len), batch->bytes, batch->len), *copy = memcpy(malloc(batch->len), real, batch->len), message[32];
    struct dsdn_header header;
    need(dsdn_header_decode(real, batch->len, &header, why));
    memcpy(header.publisher, key->public_key, 32);
    header.committee_epoch++;
    dsdn_header_encode(&header, copy);
    dsdn_batch_message(copy, message);
    dsdn_sign(key, message, copy + DSDN_HEADER_LEN);
    rotating[++rotating_head][0] = (struct dsdn_da_blob){.bytes = copy, .len = batch->len};
    rotating[rotating_head][1] = (struct dsdn_da_blob){.bytes = real, .len = batch->len, .index = 1};
    return DSDN_OK;
}

static bool count_report(struct dsdn_op *op, const struct dsdn_hash_key *key, uint32_t *reserve)
{
    __atomic_add_fetch(&decoded, 1, __ATOMIC_RELAXED);
    return dsdn_catalogue.reducers[dsdn_EVENT_validator_reported].prepare(op, key, reserve);
}

static void hear_reports(void *cnt, const struct dsdn_engine *e, const struct dsdn_prepared *p)
{
    hear_batch(NULL, e, p);
    for (uint32_t i = 0; i < p->op_cnt; i++) *(unsigned *)cnt += p->ops[i].event == dsdn_EVENT_validator_reported;
}

static void test_no_batch_is_verified_alone_when_the_committee_changes(void **unused)
{
    static struct dsdn_reducer reducers[DSDN_EVENTS_MAX];
    static const uint8_t ns[29] = {[20] = 1};
    struct dsdn_catalogue counting = dsdn_catalogue;
    struct dsdn_sign_key stranger;
    struct dsdn_genesis genesis;
    struct dsdn_follow *f;
    char dir[4200];
    unsigned reports = 0;
    const struct dsdn_shape_primary primary = {"celestia", ns, rotating_header(1), newest_header};
    const struct dsdn_shape_options shape = {
        .shape = "idle", .events = UINT64_MAX, .primary = &primary, .emit = include_batch, .self = &stranger, .committee = true};
    (void)unused;
    begin(NULL);
    memcpy(reducers, counting.reducers, counting.events->event_cnt * sizeof *reducers);
    reducers[dsdn_EVENT_validator_reported].prepare = count_report;
    counting.reducers = reducers;
    key_make(&stranger, 77);
    need(dsdn_shape_genesis(&shape, &genesis, &error));
    assert_int_equal(dsdn_shape_generate(&shape, &error), DSDN_E_INTERRUPTED);
    (void)snprintf(dir, sizeof dir, "%s/rotating", fol.options.dir);
    const struct dsdn_follow_options options = {.catalogue = &counting, .dir = dir, .genesis = {genesis.bytes, genesis.len}, .jobs = 2,
                                                .scratch = DSDN_FOLLOW_SCRATCH_STATE, .event_ids = true, .applied = hear_reports, .self = &reports};
    need(dsdn_follow_open(&options, &f, NULL, &error));
    dsdn_sha256_init(&heard.all);
    heard.applied = heard.by_workers = decoded = 0;
    for (uint64_t h = 1; h <= ROTATING_HEIGHTS; h++)
        assert_true(dsdn_follow_ahead(f, &(struct dsdn_da_height){.height = h, .time_ms = rotating_header(h).time_ms, .hash = {(uint8_t)h},
                                                                  .blobs = rotating[h], .blob_cnt = h > 1 ? 2 : 0}));
    for (const struct dsdn_da_height *h; (h = dsdn_follow_next_ahead(f));) need(dsdn_follow_height(f, h, &error));
    assert_true(dsdn_head(dsdn_engine_state(dsdn_follow_engine(f)))->authority_epoch >= 4);
    assert_int_equal(heard.applied, ROTATING_HEIGHTS - 1);
    assert_int_equal(heard.by_workers, heard.applied);
    assert_true(reports > 0);
    assert_int_equal(decoded, reports); /* none twice, and none of the stranger's */
    dsdn_follow_close(f);
    dsdn_genesis_free(&genesis);
    for (size_t i = 0; i < 2 * (ROTATING_HEIGHTS + 1); i++) free((void *)(uintptr_t)rotating[i / 2][i % 2].bytes);
    end();
}

static uint64_t heights_taken(size_t blob_len)
{
    struct dsdn_da_blob blob = {.bytes = calloc(1, blob_len + 1), .len = blob_len};
    struct dsdn_da_height h = {.blobs = &blob, .blob_cnt = blob_len > 0};
    uint64_t cnt = 0;
    for (; (h.height = dsdn_follow_want_ahead(fol.f)) != DSDN_HEIGHT_NONE; cnt++) assert_true(dsdn_follow_ahead(fol.f, &h));
    h.height = START + cnt;
    assert_false(dsdn_follow_ahead(fol.f, &h));
    dsdn_follow_forget_ahead(fol.f);
    assert_null(dsdn_follow_next_ahead(fol.f));
    free((void *)(uintptr_t)blob.bytes);
    return cnt;
}

static void test_workers_verify_approvals(void **unused)
{
    (void)unused;
    net_open(&net, true, NULL);
    post_at(START + 1, MAKE(.parent = GENESIS, .origin = START, .fill = net_declare_set), false);
    open_follower((struct dsdn_follow_options){.jobs = 2});
    read_until(net.now, 1000, false);
    assert_int_equal(heard.approvals, 1);
    end();
}

static void test_the_window_is_bounded(void **unused)
{
    (void)unused;
    begin(NULL);
    assert_int_equal(heights_taken(0), 8192);
    assert_int_equal(heights_taken(1 << 20), 16);
    assert_false(dsdn_follow_ahead(fol.f, &(struct dsdn_da_height){.height = START + 1}));
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_followers_agree_however_far_they_read_ahead),
        cmocka_unit_test(test_each_batch_is_decoded_once_and_no_forgery_is),
        cmocka_unit_test(test_no_batch_is_verified_alone_when_the_committee_changes),
        cmocka_unit_test(test_a_second_copy_is_not_trusted),
        cmocka_unit_test(test_the_window_is_bounded),
        cmocka_unit_test(test_workers_verify_approvals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
