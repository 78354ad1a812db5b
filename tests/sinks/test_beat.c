/* Heartbeats of a node: how often, and what they tell it about a copy of its folder that runs, too. */
#include "tests/support/rent_util.h"

#include "sinks/node/node.h"

enum { COPIES = 2 };

static struct chain chain;
static uint64_t ahead_ms;                  /* their clock, of the log's */
static struct dsdn_node *programs[COPIES]; /* all with the key of NODE_0 */
static uint64_t begun_ms[COPIES];          /* their clocks count from there */
static uint32_t beats;

static void start(int copy, uint64_t clock_ms)
{
    const struct dsdn_node_options o = {.genesis = chain.log.genesis.hash, .key = &chain.keys[NODE_0]};
    programs[copy] = dsdn_node_new(&o);
    assert_non_null(programs[copy]);
    begun_ms[copy] = chain.time_ms - clock_ms;
}

static void stop(int copy)
{
    dsdn_node_free(programs[copy]);
    programs[copy] = NULL;
}

static bool notices(int copy)
{
    struct dsdn_node_counts counts;
    dsdn_node_counts(programs[copy], &counts);
    return counts.twice;
}

/* What the programs say comes into the next batch, of one nonce the first that came. */
static void pass_time(uint32_t seconds)
{
    static const uint8_t root[32] = {1};
    static struct dsdn_error error;
    while (seconds--) {
        uint64_t nonce = 0;
        for (int i = 0; i < COPIES; i++) {
            struct dsdn_node_out out;
            if (!programs[i]) continue;
            const struct dsdn_node_view v = {.state = chain_state(&chain),
                                             .time_ms = chain.time_ms + ahead_ms,
                                             .root = root,
                                             .now_ms = chain.time_ms - begun_ms[i]};
            assert_int_equal(dsdn_node_look(programs[i], &v, &error), 0);
            while (dsdn_node_next(programs[i], &v, &out)) {
                assert_int_equal(out.what, DSDN_NODE_SAY);
                if (dsdn_load64(out.bundle.bytes + DSDN_BUNDLE_AT_NONCE) == nonce) continue;
                nonce = dsdn_load64(out.bundle.bytes + DSDN_BUNDLE_AT_NONCE);
                assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, out.bundle.bytes, out.bundle.len, &error), 0);
                beats++;
            }
        }
        chain_at(&chain, chain.time_ms + 1000);
        for (uint32_t i = 0; i < chain.log.prepared.op_cnt; i++) gives(OK, chain.log.prepared.outcomes[i]);
    }
}

static void begin(void)
{
    rent_open(&chain, (struct chain_options){.parameters = {{"heartbeat_min_interval_ms", 10000}, {"liveness_timeout_ms", 8000000}}});
    beats = 0;
    start(0, 100);
}

/* One that is restarted, again and again, is one. */
static void who_is_alone_sees_nobody(void **unused)
{
    (void)unused;
    begin();
    for (int life = 0; life < 20; life++) {
        pass_time(5 + 3 * (uint32_t)life);
        assert_false(notices(0));
        stop(0);
        start(0, 100);
    }
    beats = 0;
    pass_time(10000);
    assert_in_range(beats, 8, 11); /* every 1,000 seconds, and up to a quarter more */
    assert_false(notices(0));
    stop(0);
    chain_close(&chain);
}

/* It takes every moment for time to beat, and says none that the log refuses. */
static void a_clock_that_is_ahead(void **unused)
{
    (void)unused;
    begin();
    ahead_ms = 7200000;
    pass_time(100);
    ahead_ms = 0;
    assert_in_range(beats, 9, 10);
    stop(0);
    chain_close(&chain);
}

static void a_quarantined_node_beats_once_at_once(void **unused)
{
    (void)unused;
    begin();
    pass_time(100);
    struct dsdn_ev_node_status_set e = {.node_id = key_bytes(&chain, NODE_0), .status = DSDN_NODE_QUARANTINED};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_node_status_set, &e));
    beats = 0;
    pass_time(500);
    assert_int_equal(beats, 1);
    stop(0);
    chain_close(&chain);
}

static void both_notice_soon(void **unused)
{
    (void)unused;
    begin();
    pass_time(300);
    start(1, 777);
    pass_time(30);
    assert_true(notices(0) && notices(1));
    beats = 0;
    pass_time(900);
    assert_in_range(beats, 0, 2); /* and leave it at that */
    /* Who stays is restarted, and alone. */
    stop(0), stop(1);
    start(0, 100);
    pass_time(3000);
    assert_false(notices(0));
    stop(0);
    chain_close(&chain);
}

/* Those that began at the same moment say the same at first. */
static void twins_notice_later(void **unused)
{
    (void)unused;
    begin();
    start(1, 777);
    pass_time(3000);
    assert_true(notices(0) && notices(1));
    stop(0), stop(1);
    chain_close(&chain);
}

/* Each look finds the last bundle applied, or expired, and something else is ready for the next. */
static void a_node_that_always_has_a_bundle_under_way_beats(void **unused)
{
    enum { VALID_MS = 600000 };
    static const uint8_t root[32] = {3};
    (void)unused;
    begin();
    chain.unchecked = true; /* the evidence is rejected, in a bundle that has an effect */
    const struct dsdn_state *s = chain_state(&chain);
    for (uint32_t round = 0; round < 6; round++) {
        bool is_left_out = round == 3;
        struct dsdn_node_out out;
        chain_at(&chain, chain.time_ms + 3 * VALID_MS);
        struct dsdn_node_view v = {.state = s, .time_ms = chain.time_ms, .now_ms = chain.time_ms - begun_ms[0]};
        if (dsdn_node_beats(programs[0], &v)) v.root = root;
        assert_int_equal(dsdn_node_look(programs[0], &v, NULL), 0);
        dsdn_node_evidence(programs[0], root, root, sizeof root);
        assert_true(dsdn_node_next(programs[0], &v, &out));
        assert_false(dsdn_node_beats(programs[0], &v));
        if (is_left_out) continue;
        assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, out.bundle.bytes, out.bundle.len, NULL), 0);
        chain_at(&chain, chain.time_ms + 1000);
        assert_int_equal(dsdn_node_at(s, dsdn_node_find(s, key_bytes(&chain, NODE_0)))->last_seen_ms, chain.time_ms);
    }
    stop(0);
    chain_close(&chain);
}

static void a_heartbeat_names_the_batch_of_its_root(void **unused)
{
    (void)unused;
    static const uint8_t root[32] = {2};
    struct dsdn_node_out out;
    begin();
    chain_at(&chain, chain.time_ms + 20000);
    struct dsdn_state *s = chain_state(&chain);
    const struct dsdn_node_view view = {.state = s, .time_ms = chain.time_ms, .root = root};
    uint64_t looked_at = dsdn_head(s)->sequence - 1;
    assert_int_equal(dsdn_node_look(programs[0], &view, NULL), 0);
    chain_at(&chain, chain.time_ms + 1000);
    assert_true(dsdn_node_next(programs[0], &view, &out));
    assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, out.bundle.bytes, out.bundle.len, NULL), 0);
    chain_at(&chain, chain.time_ms + 1000);
    const struct dsdn_sys_row_heartbeat *beat = dsdn_sys_heartbeat_at(s, dsdn_sys_heartbeat_find(s, key_bytes(&chain, NODE_0)));
    assert_memory_equal(beat->applied_root, root, 32);
    assert_int_equal(beat->applied_seq, looked_at);
    pass_time(5);
    assert_false(notices(0));
    stop(0);
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_is_alone_sees_nobody),
        cmocka_unit_test(a_clock_that_is_ahead), cmocka_unit_test(both_notice_soon),
        cmocka_unit_test(twins_notice_later), cmocka_unit_test(a_quarantined_node_beats_once_at_once),
        cmocka_unit_test(a_node_that_always_has_a_bundle_under_way_beats),
        cmocka_unit_test(a_heartbeat_names_the_batch_of_its_root),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
