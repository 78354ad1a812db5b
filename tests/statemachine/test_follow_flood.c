/* What strangers may do for the price of a blob: not make followers read, hold or forget.  Every kind of blob
 * that anybody can post without a right is posted in every block beside an honest log. */
#include "tests/support/follow_util.h"

static struct net net;
static struct fol fol;

enum { BLOCKS = 140, LEAD = 30 };

/* Nothing settles here, so that whatever is read again is read from far back. */
static void begin(int64_t direct_fee)
{
    const struct net_parameter slow[] = {{"direct_fee", direct_fee},
                                         {"fork_window", 2000},
                                         {"handoff_ms", 1000},
                                         {"origin_lag_max", 1200},
                                         {NULL, 0}};
    net_open(&net, true, slow);
    fol_open(&fol, &net);
    fol_stop(&fol);
    fol.options.checkpoint_every = 100000;
    fol_start(&fol);
}

static void end(void)
{
    fol_close(&fol);
    net_close(&net);
}

/* ---- what anybody can post ---- */

/* A certificate that nobody signed, in the form of set 0. */
static size_t certificate(uint8_t *out)
{
    static const uint8_t nothing[64] = {1};
    const uint8_t *signatures[MEMBERS] = {nothing, nothing, nothing};
    memcpy(out, "DSDC", 4);
    return 4 + dsdn_certificate_encode(0, signatures, MEMBERS, out + 4, 1024);
}

/* An empty batch behind a predecessor that does not exist.  publisher NULL: zero, as of a takeover. */
static void post_header(uint64_t sequence, uint64_t number, const uint8_t *publisher,
                        const struct dsdn_sign_key *key, bool certified)
{
    uint8_t bytes[1024 + DSDN_BATCH_FIXED_LEN] = {0}, digest[32];
    size_t at = certified ? certificate(bytes) : 0;
    struct dsdn_header h = {.sequence = sequence};
    memcpy(h.genesis, net.genesis.hash, 32);
    dsdn_tagged("test/nobody", &number, sizeof number, h.prev);
    if (publisher) memcpy(h.publisher, publisher, 32);
    dsdn_body_hash(NULL, 0, h.body_hash);
    dsdn_header_encode(&h, bytes + at);
    dsdn_batch_message(bytes + at, digest);
    if (key) dsdn_sign(key, digest, bytes + at + DSDN_HEADER_LEN);
    net_blob(&net, bytes, at + DSDN_BATCH_FIXED_LEN);
}

static void unknown_key(uint64_t next, int node)
{
    (void)node;
    post_header(next + LEAD, next, net.user[0].public_key, NULL, false);
}

static void unknown_key_signed(uint64_t next, int node)
{
    (void)node;
    post_header(next + LEAD, next, net.user[0].public_key, &net.user[0], false);
}

static void unknown_key_far(uint64_t next, int node)
{
    (void)node;
    post_header(next + DSDN_SEQUENCER_AHEAD, next, net.user[0].public_key, &net.user[0], false);
}

static void false_authority(uint64_t next, int node)
{
    (void)node;
    post_header(next + LEAD, next, net.authority.public_key, &net.user[0], false);
    post_header(next + DSDN_SEQUENCER_AHEAD, next, net.authority.public_key, &net.user[0], false);
}

static void false_takeover(uint64_t next, int node)
{
    (void)node;
    post_header(next + LEAD, next, NULL, NULL, true);
    post_header(next + DSDN_SEQUENCER_AHEAD, next, NULL, NULL, true);
    post_header(next + LEAD, next, NULL, NULL, false);
}

static void many_of_one_sequence(uint64_t next, int node)
{
    (void)node;
    for (uint64_t i = 0; i < 20; i++)
        post_header(BLOCKS + LEAD, next * 20 + i, net.user[i % USERS].public_key, &net.user[i % USERS],
                    i % 2);
}

/* The honest batch that is about to be posted, before its predecessor is: in false certificates, as often as
 * it takes to fill what is kept of them. */
static void false_wrapping(uint64_t next, int node)
{
    uint8_t bytes[8192];
    size_t at = certificate(bytes);
    (void)next;
    assert_true(at + net.nodes[node].len <= sizeof bytes);
    memcpy(bytes + at, net.nodes[node].bytes, net.nodes[node].len);
    for (int i = 0; i < 4; i++) net_blob(&net, bytes, at + net.nodes[node].len);
}

static void copies(uint64_t next, int node)
{
    (void)next;
    for (int old = node; old >= 0 && old > node - 8; old--) net_post(&net, old, false);
}

static const struct {
    const char *name;
    void (*post)(uint64_t next,
                 int node); /* node: the second honest batch of this block, next: of the first */
} kinds[] = {
    {"an unknown key", unknown_key},
    {"an unknown key that signs", unknown_key_signed},
    {"an unknown key, far ahead", unknown_key_far},
    {"the authority's name", false_authority},
    {"false takeovers", false_takeover},
    {"many headers of one sequence", many_of_one_sequence},
    {"false certificates around honest batches", false_wrapping},
    {"copies", copies},
};

/* Every block has two honest batches behind what strangers posted. */
static void test_strangers_make_nobody_read(void **state)
{
    (void)state;
    for (size_t kind = 0; kind < sizeof kinds / sizeof *kinds; kind++) {
        uint64_t reads = 0, want;
        int tip = GENESIS;
        begin(0);
        for (uint64_t h = START + 1; h <= START + BLOCKS; h++) {
            int first = net_make(&net, &(struct net_batch){.parent = tip, .origin = h - 1, .pool = 1});
            tip = net_make(&net, &(struct net_batch){.parent = first, .origin = h - 1, .pool = 2});
            net_block(&net, h);
            kinds[kind].post(net.nodes[first].header.sequence, tip);
            net_post(&net, first, false);
            net_post(&net, tip, false);
            for (; (want = dsdn_follow_want(fol.f)) <= h; reads++) need(fol_feed(&fol, want));
        }
        fol_is_at(&fol, tip);
        struct dsdn_sequencer_stats stats;
        dsdn_sequencer_stats(dsdn_follow_sequencer(fol.f), &stats);
        if (reads > 2 * BLOCKS)
            fail_msg("%s: %llu heights read for %d blocks", kinds[kind].name, (unsigned long long)reads,
                     BLOCKS);
        assert_int_equal(stats.unsettled, 2 * BLOCKS); /* the honest ones, and nothing else is remembered */
        assert_int_equal(stats.held_bytes, 0);
        assert_true(stats.held_batches_peak <= 2);
        end();
    }
}

/* A batch is posted before the one that gives its publisher the right.  It is found once that is applied, and
 * what strangers posted meanwhile makes it no dearer than reading everything once more. */
static void test_a_publisher_that_becomes_known(void **state)
{
    (void)state;
    begin(0);
    uint8_t member[98] = {1};
    uint64_t reads = 0, want, h = START + 1;
    member[96] = 1;
    struct dsdn_ev_committee_formed formed = {.epoch = 1,
                                              .members = {member, 1, sizeof member},
                                              .threshold = 1,
                                              .group_public = net.next.public_key,
                                              .duration_s = 60,
                                              .method = 1,
                                              .seed = member};
    struct dsdn_ev_committee_handoff_started started = {
        .to_epoch = 1, .start = 102 * BLOCK_MS, .end = 102 * BLOCK_MS + 1000};
    int tip = net_make(&net, &(struct net_batch){.parent = GENESIS,
                                                 .origin = START,
                                                 .event = dsdn_EVENT_committee_formed,
                                                 .fields = &formed});
    net_block(&net, h++);
    net_post(&net, tip, false);
    int right = net_make(&net, &(struct net_batch){.parent = tip,
                                                   .origin = h - 1,
                                                   .event = dsdn_EVENT_committee_handoff_started,
                                                   .fields = &started});
    int early = net_make(&net, &(struct net_batch){.parent = right,
                                                   .origin = h - 1,
                                                   .time_ms = 103 * BLOCK_MS,
                                                   .by = &net.next,
                                                   .epoch = 1,
                                                   .pool = 1});
    net_block(&net, h);
    net_post(&net, early, false);
    for (; h < START + BLOCKS; net_block(&net, ++h)) {
        unknown_key(h, 0);
        for (; (want = dsdn_follow_want(fol.f)) <= h; reads++) need(fol_feed(&fol, want));
    }
    fol_is_at(&fol, tip);
    net_post(&net, right, false);
    for (; (want = dsdn_follow_want(fol.f)) <= h; reads++) need(fol_feed(&fol, want));
    fol_is_at(&fol, early);
    assert_true(reads <= 2 * BLOCKS + 2);
    end();
}

/* ---- more direct bundles than there is room for ---- */

enum { ROOM = 40, SILENT = 60 };

/* What is posted ten times as often as the queue holds, while the authority is silent. */
enum flood { POOR, COPIES, PAID, FLOODS };

static void flood(enum flood what, uint64_t number)
{
    if (what == COPIES && number)
        net_again(&net, 0);
    else
        net_direct(&net, (int)(number % USERS), 1 + number, 1);
}

/* Then it comes back and goes on.  Nobody halts, everything is read at most twice, and what is held beyond
 * the room is what the batch holds too. */
static void test_a_full_queue_halts_nobody(void **state)
{
    (void)state;
    for (enum flood what = POOR; what < FLOODS; what++) {
        uint64_t reads = 0, want, number = 0;
        uint32_t peak = 0;
        int tip = GENESIS;
        struct dsdn_follow_status s;
        begin(what == POOR);
        fol_stop(&fol);
        fol.options.direct_bytes = ROOM * sizeof(struct dsdn_direct);
        fol_start(&fol);
        for (uint64_t h = START + 1; h <= START + SILENT + 20; h++) {
            bool back = h > START + SILENT;
            if (back) tip = net_make(&net, &(struct net_batch){.parent = tip, .origin = h - 1});
            net_block(&net, h);
            if (back) net_post(&net, tip, false);
            for (int i = 0; !back && i < 7; i++) flood(what, number++);
            for (; (want = dsdn_follow_want(fol.f)) <= h; reads++) {
                need(fol_feed(&fol, want));
                dsdn_follow_status(fol.f, &s);
                if (s.direct_cnt > peak) peak = s.direct_cnt;
            }
        }
        fol_is_at(&fol, tip);
        assert_int_equal(fol.full, 1);
        assert_true(!s.queue_full);
        assert_true(reads <= 2 * (SILENT + 20));
        assert_true(peak <= (what == PAID ? number : ROOM));
        end();
    }
}

/* A publisher behind the same flood: it fixes origin and time, and gets the whole selection with its bundles.
 */
static void test_a_publisher_selects_through_it(void **state)
{
    (void)state;
    struct dsdn_direct_selection selection = {0};
    uint64_t number = 0, turns = 0, h = START + 1;
    begin(0);
    fol_stop(&fol);
    fol.options.keep_direct = true;
    fol.options.direct_bytes = 4 * ROOM * sizeof(struct dsdn_direct);
    fol_start(&fol);
    for (; h <= START + SILENT; h++) {
        net_block(&net, h);
        for (int i = 0; i < 20; i++) flood(COPIES, number++);
    }
    fol_read(&fol, --h);
    const struct dsdn_origin origin = header_at(h);
    int rc;
    while ((rc = dsdn_follow_select(fol.f, &origin, origin.time_ms, &selection, &error)) == DSDN_E_AGAIN) {
        assert_true(dsdn_follow_want(fol.f) <= h && turns++ < 2 * SILENT);
        need(fol_feed(&fol, dsdn_follow_want(fol.f)));
    }
    need(rc);
    int tip = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = h});
    assert_int_equal(selection.cnt, net.selection.cnt);
    assert_true(selection.cnt > 0);
    for (uint32_t i = 0; i < selection.cnt; i++)
        assert_memory_equal(selection.blobs[i]->bundle, net.selection.blobs[i]->bundle,
                            selection.blobs[i]->len - DSDN_DIRECT_PREFIX);
    net_block(&net, ++h);
    net_post(&net, tip, false);
    fol_read(&fol, h);
    fol_is_at(&fol, tip);
    dsdn_direct_selection_free(&selection);
    end();
}

/* What one selection dropped from a full queue, as expired or repeated, is read again for the next. */
static void test_selections_for_different_origins_and_times(void **state)
{
    static const struct {
        uint64_t height, late_ms;
    } cases[] = {{108, 20}, {108, 0}, {106, 0}, {106, 20}, {107, 20}, {107, 0}};
    struct dsdn_direct_selection selection = {0};
    (void)state;
    begin(0);
    fol.options.keep_direct = true;
    fol.options.direct_bytes = ROOM * sizeof(struct dsdn_direct);
    fol_restart(&fol);
    net.valid_until = 110 * BLOCK_MS + 10;
    for (uint64_t h = START + 1, number = 0; h <= 110; h++) {
        net_block(&net, h);
        for (int i = 0; i < 20; i++) flood(COPIES, number++);
    }
    fol_read(&fol, 110);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct dsdn_origin origin = header_at(cases[i].height);
        const uint64_t time_ms = 110 * BLOCK_MS + cases[i].late_ms;
        for (int turns = 0; dsdn_follow_select(fol.f, &origin, time_ms, &selection, &error); turns++) {
            assert_true(error.code == DSDN_E_AGAIN && turns < 30);
            need(fol_feed(&fol, dsdn_follow_want(fol.f)));
        }
        assert_int_equal(selection.cnt, !cases[i].late_ms);
        assert_int_equal(selection.cursor.height, origin.height);
    }
    dsdn_direct_selection_free(&selection);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_strangers_make_nobody_read),
        cmocka_unit_test(test_a_publisher_that_becomes_known),
        cmocka_unit_test(test_a_full_queue_halts_nobody),
        cmocka_unit_test(test_a_publisher_selects_through_it),
        cmocka_unit_test(test_selections_for_different_origins_and_times),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
