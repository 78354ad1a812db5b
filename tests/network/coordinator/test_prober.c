/* link: --wrap=dsdn_follow_engine --wrap=follower_state --wrap=dsdn_follow_status --wrap=clock_ticks
 * --wrap=dsdn_liveness_step
 * --wrap=dsdn_liveness_next --wrap=dsdn_liveness_done --wrap=dsdn_isolation_plan
 * --wrap=dsdn_isolation_holders
 * --wrap=dsdn_isolation_done --wrap=dsdn_hold_begin --wrap=dsdn_hold_poll --wrap=dsdn_hold_release
 * --wrap=dsdn_hold_end
 * --wrap=dsdn_check_begin --wrap=dsdn_check_poll --wrap=dsdn_check_end --wrap=dsdn_authority_anew */
/* How the coordinator runs probes and isolation trials, and which results count.  Node i has the key {i}.
 * Node 0 is probed; nodes 1 and 2 have live replicas of the chunk, and node 3 has one that is not live. */
#include "tests/support/chain_util.h"

#include "products/network/coordinator/coordinator.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"

enum { NODES = 4, NOTHING = -1 };

static struct chain chain;
static struct coordinator c;
static struct dsdn_node_health nodes[NODES];
static uint64_t now_ms = 1;

static struct script {
    enum dsdn_trial planned;
    unsigned due, agreeing; /* probes; bits of nodes */
    bool holders_silent;
    struct dsdn_check check;
    struct dsdn_follow_status log;
    const struct dsdn_node_health *after; /* of node 0, once its probe has ended */
} given;

static struct observed {
    int result, kind;
    bool passed, replanned;
    unsigned holds, releases, checks; /* the first and the last count what is open */
    const struct dsdn_sign_key *key;
} seen;

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    return (void)f, chain.log.engine;
}

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    return (void)f, chain_state(&chain);
}

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *out))
{
    (void)f;
    *out = given.log;
}

INSTEAD(void, dsdn_authority_anew, (struct dsdn_authority * a))
{
    (void)a;
    seen.replanned = true;
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return now_ms;
}

INSTEAD(int, dsdn_liveness_step,
        (struct dsdn_liveness * l, const struct dsdn_state *s, struct dsdn_liveness_clock now, ERROR))
{
    (void)s, (void)why;
    l->now = now;
    return DSDN_OK;
}

INSTEAD(bool, dsdn_liveness_next,
        (struct dsdn_liveness * l, const struct dsdn_state *s, struct dsdn_probe *out))
{
    (void)l, (void)s;
    *out = (struct dsdn_probe){.size = 1};
    return given.due && given.due--;
}

INSTEAD(void, dsdn_liveness_done,
        (struct dsdn_liveness * l, const struct dsdn_probe *probe, enum dsdn_probe_result result))
{
    (void)l, (void)probe;
    if (given.after) nodes[0] = *given.after;
    nodes[0].due_ticks = now_ms + 30000;
    seen.result = (int)result;
}

INSTEAD(enum dsdn_trial, dsdn_isolation_plan,
        (const struct dsdn_liveness *l, const struct dsdn_state *s, struct dsdn_probe *probe, uint64_t random,
         uint32_t *held))
{
    (void)l, (void)s, (void)probe, (void)random;
    *held = 0;
    return given.planned;
}

INSTEAD(uint32_t, dsdn_isolation_holders,
        (const struct dsdn_state *s, uint32_t chunk, const uint8_t node[32],
         struct dsdn_isolation_holder out[DSDN_ISOLATION_HOLDERS_MAX]))
{
    (void)node;
    for (uint32_t i = 1; i < NODES; i++)
        out[i - 1] = (struct dsdn_isolation_holder){
            .node = dsdn_node_find(s, nodes[i].id), .chunk = chunk, .live = i < 3};
    return NODES - 1;
}

INSTEAD(void, dsdn_isolation_done,
        (struct dsdn_liveness * l, const struct dsdn_probe *probe, enum dsdn_trial kind, bool passed))
{
    (void)l, (void)probe;
    seen.kind = (int)kind;
    seen.passed = passed;
}

INSTEAD(int, dsdn_hold_begin,
        (struct dsdn_hold * h, const struct dsdn_client_options *client, uint64_t at_ms, ERROR))
{
    (void)h, (void)at_ms;
    assert_ptr_equal(client->key, &c.seq.key);
    seen.holds++;
    return call_fails("hold", why);
}

INSTEAD(bool, dsdn_hold_poll, (struct dsdn_hold * h, uint64_t at_ms))
{
    (void)at_ms;
    for (uint32_t i = 0; i < h->cnt; i++) h->nodes[i].agreed = given.agreeing >> h->nodes[i].id[0] & 1;
    return !given.holders_silent;
}

INSTEAD(void, dsdn_hold_release, (struct dsdn_hold * h, uint64_t at_ms))
{
    (void)h, (void)at_ms;
    seen.releases++;
}

INSTEAD(void, dsdn_hold_end, (struct dsdn_hold * h))
{
    (void)h;
    seen.holds--;
}

INSTEAD(int, dsdn_check_begin,
        (struct dsdn_check * check, const struct dsdn_check_options *o, uint64_t at_ms, ERROR))
{
    (void)check, (void)at_ms;
    seen.key = o->key;
    seen.checks++;
    return call_fails("check", why);
}

INSTEAD(bool, dsdn_check_poll, (struct dsdn_check * check, uint64_t at_ms))
{
    (void)at_ms;
    *check = given.check;
    return check->over;
}

INSTEAD(void, dsdn_check_end, (struct dsdn_check * check))
{
    (void)check;
    seen.checks--;
}

static int begin(void **state)
{
    (void)state;
    chain_open(&chain, NULL);
    for (uint8_t i = 0; i < NODES; i++) {
        nodes[i] = (struct dsdn_node_health){.id = {i}, .watched = true};
        chain_node(&chain, nodes[i].id, 1, 0, DSDN_NODE_ACTIVE);
    }
    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_chunk], 1, NULL), 0);
    dsdn_chunk_edit(s, dsdn_chunk_insert(s, nodes[1].id))->size = 1;
    memset(&c, 0, sizeof c);
    memcpy(c.seq.key.public_key, dsdn_head(s)->authority, 32);
    c.prober.liveness = (struct dsdn_liveness){.nodes = nodes, .cnt = NODES};
    c.prober.enabled = c.seq.host.has_state = true;
    return 0;
}

static int end(void **state)
{
    (void)state;
    chain_close(&chain);
    return 0;
}

/* One probe is due, which passes at once, and all holders agree. */
static void plan(enum dsdn_trial kind)
{
    given = (struct script){
        .planned = kind, .due = 1, .agreeing = 0xe, .check = {.over = true, .reached = true, .passed = true}};
    seen = (struct observed){.result = NOTHING, .kind = NOTHING};
}

static void turn_after(uint64_t ms)
{
    now_ms += ms;
    prober_turn(&c);
}

static void the_holders_decide_what_a_trial_shows(void **state)
{
    static const struct {
        enum dsdn_trial planned;
        unsigned agreeing, absent;
        enum dsdn_trial kind;
    } cases[] = {{DSDN_TRIAL_ISOLATED, 0x6, 0, DSDN_TRIAL_ISOLATED},
                 {DSDN_TRIAL_ISOLATED, 0xa, 0, DSDN_TRIAL_PARTLY},
                 {DSDN_TRIAL_ISOLATED, 0x8, 0, DSDN_TRIAL_PARTLY},
                 {DSDN_TRIAL_ISOLATED, 0, 0, DSDN_TRIAL_NONE},
                 {DSDN_TRIAL_ISOLATED, 0x4, 0x2, DSDN_TRIAL_ISOLATED},
                 {DSDN_TRIAL_ISOLATED, 0, 0x6, DSDN_TRIAL_ISOLATED},
                 {DSDN_TRIAL_CONTROL, 0x2, 0, DSDN_TRIAL_CONTROL},
                 {DSDN_TRIAL_CONTROL, 0, 0, DSDN_TRIAL_NONE},
                 {DSDN_TRIAL_PLAIN, 0, 0, DSDN_TRIAL_PLAIN}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        for (int passed = 0; passed < 2; passed++) {
            plan(cases[i].planned);
            given.agreeing = cases[i].agreeing;
            given.check.passed = passed;
            for (unsigned n = 0; n < NODES; n++) nodes[n].misses = cases[i].absent >> n & 1;
            turn_after(1);
            assert_int_equal(seen.kind, cases[i].kind);
            assert_int_equal(seen.result, passed ? DSDN_PROBE_PASSED : DSDN_PROBE_BAD_REPLICA);
            assert_int_equal(seen.releases, cases[i].planned != DSDN_TRIAL_PLAIN);
            assert_true(seen.passed == passed && !seen.holds && !seen.checks && seen.key == &c.seq.key);
        }
    assert_true(c.prober.isolated_passed == 3 && c.prober.isolated_failed == 5);
}

static void a_trial_that_starts_late_does_not_count(void **state)
{
    static const uint64_t starts_ms[] = {2500, 3000, 3001};
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        plan(DSDN_TRIAL_ISOLATED);
        given.holders_silent = true;
        turn_after(0);
        turn_after(2499);
        assert_null(seen.key);
        turn_after(starts_ms[i] - 2499);
        assert_int_equal(seen.kind, i < 2 ? DSDN_TRIAL_ISOLATED : DSDN_TRIAL_NONE);
        assert_int_equal(seen.holds, 1); /* its release is under way */
    }
}

static void a_trial_passes_only_while_the_holds_last(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        plan(i < 2 ? DSDN_TRIAL_ISOLATED : DSDN_TRIAL_PLAIN);
        given.check.over = false;
        turn_after(0);
        given.check.over = true;
        turn_after(PROBE_MAX_MS + i);
        assert_int_equal(seen.result, DSDN_PROBE_PASSED);
        assert_int_equal(seen.passed, i != 1);
    }
}

static void a_pause_of_the_coordinator_counts_as_one_second(void **state)
{
    (void)state;
    plan(DSDN_TRIAL_ISOLATED);
    given.check = (struct dsdn_check){.over = false};
    turn_after(0);
    turn_after(3600000);
    for (unsigned waited_ms = 1000; waited_ms < PROBE_MAX_MS; waited_ms += 500) turn_after(500);
    assert_int_equal(seen.result, NOTHING);
    turn_after(1);
    assert_true(seen.result == DSDN_PROBE_UNREACHABLE && seen.kind == NOTHING && seen.releases == 1);
}

static void a_local_failure_says_nothing_about_the_node(void **state)
{
    (void)state;
    plan(DSDN_TRIAL_ISOLATED);
    fail_named("hold", DSDN_E_IO);
    turn_after(0);
    assert_true(seen.result == DSDN_PROBE_PASSED && seen.kind == DSDN_TRIAL_NONE && !seen.holds);
    plan(DSDN_TRIAL_ISOLATED);
    fail_named("check", DSDN_E_IO);
    turn_after(0);
    assert_true(seen.result == DSDN_PROBE_SKIPPED && seen.kind == NOTHING && !seen.holds && !seen.checks);
}

static void only_the_sequencer_runs_trials(void **state)
{
    (void)state;
    plan(DSDN_TRIAL_ISOLATED);
    c.seq.key.public_key[0] ^= 1;
    turn_after(0);
    assert_true(seen.kind == DSDN_TRIAL_NONE && !seen.releases && seen.key == &c.prober.key);
}

static void probes_need_a_state_and_a_free_slot(void **state)
{
    (void)state;
    plan(DSDN_TRIAL_CONTROL);
    given.due = 40;
    given.check.over = c.seq.host.has_state = false;
    turn_after(0);
    assert_int_equal(seen.checks, 0);
    c.seq.host.has_state = true;
    turn_after(0);
    turn_after(1);
    assert_true(seen.checks == 32 && seen.holds == 4 && given.due == 8);
}

static void the_next_probe_comes_up_to_a_third_early(void **state)
{
    unsigned early = 0;
    (void)state;
    for (int i = 0; i < 64; i++) {
        plan(DSDN_TRIAL_PLAIN);
        turn_after(1);
        assert_in_range(nodes[0].due_ticks - now_ms, 20000, 30000);
        early += nodes[0].due_ticks - now_ms < 25000;
    }
    assert_in_range(early, 1, 63);
}

static void a_change_of_health_is_logged_once(void **state)
{
    static const struct {
        struct dsdn_node_health after;
        const char *line;
    } steps[] = {{{.misses = 2, .strikes = 1}, NULL},
                 {{.misses = 3}, "does not answer"},
                 {{.misses = 4}, NULL},
                 {{.misses = 0}, "reachable again"},
                 {{.stalled = true, .strikes = 1}, "stopped following"},
                 {{.stalled = true, .strikes = 2}, NULL},
                 {{.doubt_cnt = 1, .doubts = {{.strikes = 3}}}, "failed the spot check"},
                 {{.doubt_cnt = 1, .doubts = {{.strikes = 4}}}, NULL},
                 {{.isolation.evidence = DSDN_ISOLATION_EVIDENCE - 1}, NULL},
                 {{.isolation.evidence = DSDN_ISOLATION_EVIDENCE}, "isolation probes"},
                 {{.isolation.evidence = DSDN_ISOLATION_EVIDENCE}, NULL}};
    (void)state;
    c.seq.host.lines = logged_lines();
    c.seq.lines = &c.seq.host.lines;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        plan(DSDN_TRIAL_PLAIN);
        given.after = &steps[i].after;
        nodes[0].watched = true;
        nodes[0].wanted = i % 2;
        turn_after(1);
        assert_true(steps[i].line ? logged(steps[i].line) : !*logged_text);
        assert_int_equal(seen.replanned, i % 2);
    }
}

static void the_network_clock_is_the_later_of_batch_and_header(void **state)
{
    static const uint64_t cases[][3] = {{7, T0 + 1, T0 + 1}, {7, T0 - 1, T0}, {DSDN_HEIGHT_NONE, T0 + 1, T0}};
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        given = (struct script){.log = {.complete = cases[i][0], .newest.time_ms = cases[i][1]}};
        turn_after(1);
        assert_int_equal(c.prober.liveness.now.log_ms, cases[i][2]);
    }
}

static void a_single_run_and_a_mock_network_do_not_probe(void **state)
{
    static struct dsdn_text events;
    static struct coordinator_api real, mock = {.mock = true};
    static const struct coordinator_options options[] = {
        {.api = NULL}, {.api = &real}, {.api = &mock}, {.once = &events}};
    (void)state;
    for (size_t i = 0; i < 4; i++) {
        struct dsdn_authority_options authority = {.liveness = NULL};
        bool probes = i < 2;
        memset(&c.prober, 0, sizeof c.prober);
        c.seq.options = &options[i];
        assert_int_equal(prober_open(&c, &authority, NULL), 0);
        assert_true(authority.heals_node == 32 && authority.heal_bytes == 4 << 20);
        assert_ptr_equal(authority.liveness, probes ? &c.prober.liveness : NULL);
        assert_true(!probes || (c.prober.liveness.random && c.prober.liveness.probes_max == 32));
        plan(DSDN_TRIAL_PLAIN);
        given.check.over = false;
        turn_after(1);
        assert_int_equal(seen.checks, probes);
        prober_close(&c.prober);
        assert_int_equal(seen.checks, 0);
    }
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)
    const struct CMUnitTest tests[] = {
        CASE(the_holders_decide_what_a_trial_shows),
        CASE(a_trial_that_starts_late_does_not_count),
        CASE(a_trial_passes_only_while_the_holds_last),
        CASE(a_pause_of_the_coordinator_counts_as_one_second),
        CASE(a_local_failure_says_nothing_about_the_node),
        CASE(only_the_sequencer_runs_trials),
        CASE(probes_need_a_state_and_a_free_slot),
        CASE(the_next_probe_comes_up_to_a_third_early),
        CASE(a_change_of_health_is_logged_once),
        CASE(the_network_clock_is_the_later_of_batch_and_header),
        CASE(a_single_run_and_a_mock_network_do_not_probe),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
