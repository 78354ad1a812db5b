/* Two nodes of a service on a model of the log, in which a write to the lease holds only if nobody else's
 * came first. */
#include "products/compute/service/failover.h"
#include "products/compute/service/pace.h"
#include "tests/support/random.h"
#include "tests/support/scale.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { TICK_MS = 1000, TIMEOUT_S = 30, MOVE_S = 3 * TIMEOUT_S, HOUR_S = 3600, SEEDS = 150, FAULTS = 12 };

struct lease {
    uint64_t term, version;
    unsigned holder;
    bool released, alone, forced;
};

struct node {
    bool dead, frozen, no_log, mute; /* mute: it answers no probe */
    bool cannot_start, crashes;
    struct failover machine;
    struct failover_facts facts;
    struct failover_decision decision;
    struct lease seen, write;
    uint64_t expected, question, ran_term;
    unsigned write_s, question_s; /* until each is in the log; 0: there is none */
};

static struct {
    uint64_t now_ms, versions, questioned;
    unsigned commit_s, commits, forced, down_s;
    bool no_batches;
    struct lease lease;
    struct node nodes[2];
} w;

static struct node *const a = &w.nodes[0], *const b = &w.nodes[1];

static bool runs(const struct node *n)
{
    return !n->dead && !n->frozen;
}

static bool serves(const struct node *n)
{
    return runs(n) && n->decision.role == SERVICE_SERVING;
}

static void write_lease(struct node *n, bool claims, bool releases)
{
    if (n->write_s) return;
    n->write = (struct lease){n->seen.term + claims, ++w.versions, n == b, releases, n->decision.alone,
                              claims ? n->seen.term && !n->seen.released : n->seen.forced};
    n->expected = n->seen.version;
    n->write_s = w.commit_s;
}

static void publish(struct node *n)
{
    if (n->question_s && !--n->question_s) {
        w.questioned = n->question;
        w.commits++;
    }
    if (!n->write_s || --n->write_s) return;
    w.commits++;
    if (n->expected != w.lease.version) return;
    w.forced += n->write.term > w.lease.term && w.lease.term && !w.lease.released;
    w.lease = n->write;
}

static void observe(struct node *n, const struct node *other)
{
    struct failover_facts *x = &n->facts;
    bool started = n->decision.action == FAILOVER_RUN;
    x->now_ms = w.now_ms;
    x->current = !n->no_log;
    if (x->current) {
        n->seen = w.lease;
        x->asked = w.lease.alone && w.questioned == w.lease.version;
    }
    x->holder = !n->seen.term ? FAILOVER_NOBODY : n->seen.holder == (n == b) ? FAILOVER_SELF : FAILOVER_PEER;
    x->released = n->seen.released;
    x->alone = n->seen.alone;
    x->term = n->seen.term;
    x->version = n->seen.version;
    x->forced = x->holder == FAILOVER_SELF && !x->released && n->seen.forced && n->ran_term != x->term;
    x->peer_was_holder = true;
    x->claiming = n->write_s && n->write.term > n->seen.term;
    x->releasing = n->write_s && n->write.released;
    x->asking = n->question_s;
    x->broken = started && n->cannot_start;
    x->listening = started && !n->cannot_start && !n->crashes;
    if (!runs(other) || other->mute) return;
    x->peer = (struct service_probe){
        .role = other->decision.role, .term = other->seen.term, .faulty = other->decision.faulty};
    x->peer_ms = w.now_ms;
}

static void step(struct node *n, const struct node *other)
{
    if (n->dead) {
        n->machine = (struct failover){0};
        n->decision = (struct failover_decision){.role = SERVICE_PREPARING};
        n->facts.peer_ms = 0;
    }
    if (!runs(n)) return;
    if (!n->no_log && !w.no_batches) publish(n);
    observe(n, other);
    n->decision = failover_step(&n->machine, &n->facts);
    enum failover_action action = n->decision.action;
    if (action >= FAILOVER_RUN) n->ran_term = n->seen.term;
    assert_int_equal(action >= FAILOVER_FENCE, n->facts.holder == FAILOVER_SELF && !n->seen.released);
    if (action == FAILOVER_CLAIM)
        assert_true(n->facts.current && n->facts.prepared && n->facts.paid && n->facts.listed &&
                    !n->facts.paused);
    if (action == FAILOVER_CLAIM || action == FAILOVER_RELEASE)
        write_lease(n, action == FAILOVER_CLAIM, action == FAILOVER_RELEASE);
    if (action >= FAILOVER_FENCE && !n->no_log && (n->facts.asked || n->decision.alone != n->seen.alone))
        write_lease(n, false, false);
    if (action == FAILOVER_WITHDRAW) n->write_s = 0;
    if (action != FAILOVER_ASK) return;
    n->question = n->seen.version;
    n->question_s = w.commit_s;
}

static void pass(unsigned seconds)
{
    while (seconds--) {
        w.now_ms += TICK_MS;
        step(a, b);
        step(b, a);
        w.down_s += !serves(a) && !serves(b);
        assert_false(serves(a) && serves(b));
    }
}

static void start(unsigned commit_s)
{
    memset(&w, 0, sizeof w);
    w.commit_s = commit_s;
    a->facts = b->facts = (struct failover_facts){
        .timeout_ms = TIMEOUT_S * 1000, .listed = true, .has_peer = true, .paid = true, .prepared = true};
    a->facts.first = true;
    pass(MOVE_S);
    assert_true(serves(a) && a->decision.has_standby && b->decision.role == SERVICE_STANDBY);
    assert_int_equal(w.commits, 1);
    w.commits = w.down_s = 0;
}

static int set_up(void **unused)
{
    (void)unused;
    start(15);
    return 0;
}

static void a_dead_frozen_or_isolated_node_is_replaced_and_returns_as_standby(void **unused)
{
    for (int fault = 0; fault < 3; fault++) {
        set_up(unused);
        a->dead = fault == 0;
        a->frozen = fault == 1;
        a->no_log = a->mute = b->mute = fault == 2;
        pass(TIMEOUT_S - 1);
        assert_int_equal(b->decision.role, SERVICE_STANDBY);
        pass(1);
        assert_true(b->decision.role == SERVICE_CLAIMING && !serves(a));
        pass(w.commit_s + FAILOVER_FENCE_MS / 1000 + 1);
        assert_true(serves(b));
        a->dead = a->frozen = a->no_log = a->mute = b->mute = false;
        pass(HOUR_S);
        assert_true(serves(b) && a->decision.role == SERVICE_STANDBY && !w.lease.alone);
        assert_int_equal(w.lease.term, 2);
    }
}

static void a_thawed_node_distrusts_its_old_view(void **unused)
{
    (void)unused;
    a->facts.now_ms += MOVE_S * 1000;
    assert_int_equal(failover_step(&a->machine, &a->facts).role, SERVICE_CUT_OFF);
    b->facts.now_ms += MOVE_S * 1000;
    assert_int_equal(failover_step(&b->machine, &b->facts).action, FAILOVER_WAIT);
}

static void the_peers_later_term_stops_a_node_whose_log_lags(void **unused)
{
    (void)unused;
    a->facts.peer = (struct service_probe){.role = SERVICE_STARTING, .term = 2};
    assert_int_equal(failover_step(&a->machine, &a->facts).role, SERVICE_CUT_OFF);
}

static void a_peer_that_has_not_read_the_lease_promises_nothing(void **unused)
{
    (void)unused;
    a->no_log = a->mute = true;
    pass(MOVE_S);
    b->dead = true;
    pass(MOVE_S);
    a->facts.peer = (struct service_probe){.role = SERVICE_PREPARING, .term = 0};
    a->facts.peer_ms = w.now_ms;
    assert_int_equal(failover_step(&a->machine, &a->facts).role, SERVICE_CUT_OFF);
}

static void a_cut_link_moves_nothing_but_a_later_death_does(void **unused)
{
    (void)unused;
    a->mute = b->mute = true;
    pass(HOUR_S);
    assert_true(w.lease.term == 1 && !w.down_s);
    assert_in_range(w.commits, 3, 25);
    a->dead = true;
    pass(FAILOVER_ASK_TIMEOUTS * TIMEOUT_S + MOVE_S);
    assert_true(serves(b));
}

static void an_unreachable_node_loses_the_service_once(void **unused)
{
    (void)unused;
    a->mute = true;
    pass(HOUR_S);
    assert_true(w.lease.term == 2 && serves(b));
}

static void outages_of_the_log_and_crashes_of_the_program_move_nothing(void **unused)
{
    (void)unused;
    a->no_log = b->no_log = true;
    pass(HOUR_S);
    assert_int_equal(w.down_s, 0);
    a->no_log = b->no_log = false;
    a->crashes = true;
    pass(HOUR_S);
    assert_int_equal(w.commits, 0);
}

static void a_delayed_claim_is_withdrawn_when_the_node_returns(void **unused)
{
    (void)unused;
    w.no_batches = a->dead = true;
    pass(MOVE_S);
    assert_int_equal(b->decision.role, SERVICE_CLAIMING);
    a->dead = false;
    pass(MOVE_S);
    w.no_batches = false;
    pass(MOVE_S);
    assert_true(w.lease.term == 1 && serves(a));
}

static void a_node_that_cannot_start_hands_over_only_once(void **unused)
{
    (void)unused;
    a->cannot_start = b->cannot_start = true;
    pass(HOUR_S);
    assert_true(w.lease.term == 2 && !w.forced);
}

static void a_replaced_node_serves_until_its_successor_is_ready(void **unused)
{
    (void)unused;
    b->facts.prepared = false;
    pass(2);
    a->facts.listed = false;
    pass(HOUR_S);
    assert_int_equal(w.down_s, 0);
    b->facts.prepared = true;
    pass(MOVE_S);
    assert_true(serves(b) && !w.forced && a->decision.role == SERVICE_ENDED);
}

static void a_stopping_node_keeps_the_lease_if_nobody_can_take_it(void **unused)
{
    (void)unused;
    b->dead = true;
    pass(MOVE_S);
    a->facts.paused = true;
    pass(1);
    assert_int_equal(a->decision.action, FAILOVER_PAUSE);
    a->facts.paid = false;
    pass(MOVE_S);
    assert_true(w.lease.released && a->decision.role == SERVICE_ENDED);
}

static void any_faults_end_with_one_active_node(void **unused)
{
    bool *const faults[] = {&a->dead,    &a->frozen,       &a->no_log,       &a->mute,    &a->cannot_start,
                            &a->crashes, &a->facts.paused, &w.no_batches,    &b->dead,    &b->frozen,
                            &b->no_log,  &b->mute,         &b->cannot_start, &b->crashes, &b->facts.paused};
    const size_t cnt = sizeof faults / sizeof *faults;
    uint64_t first = test_environment("DSDN_SEED");
    (void)unused;
    for (uint64_t seed = first; seed < first + SEEDS * test_scale(); seed += test_stride()) {
        uint64_t random = seed;
        print_message("seed %llu\r", (unsigned long long)seed);
        start(1 + (unsigned)(seed % 20));
        for (int i = 0; i < FAULTS; i++) {
            for (size_t k = 0; k < cnt; k++) *faults[k] = test_random(&random) >> 61 < (*faults[k] ? 4u : 1u);
            pass(1 + (unsigned)(test_random(&random) >> 57));
        }
        uint64_t term = w.lease.term;
        pass(HOUR_S / 2); /* faults that stay the same cause no series of moves */
        assert_in_range(w.lease.term, term, term + 2);
        for (size_t k = 0; k < cnt; k++) *faults[k] = false;
        pass(MOVE_S);
        assert_true(serves(a) != serves(b));
        w.commits = w.down_s = 0;
        pass(4 * MOVE_S);
        assert_true(!w.commits && !w.down_s);
        w.nodes[w.lease.holder].dead = true;
        pass(MOVE_S);
        assert_true(serves(a) || serves(b));
    }
}

/* Returns the longest time without a save, in minutes, for a program that always has changes. */
static uint64_t longest_gap(uint64_t funded_saves, bool renewed)
{
    enum { MINUTE_MS = 60000, MINUTES = 30 * 24 * 60 };
    struct service_funds funds = {funded_saves, funded_saves, .save_s = 60};
    uint64_t longest = 0, gap = 0;
    for (uint64_t left = MINUTES; left; left--) {
        if (renewed && left % 60 == 0 && funds.saves < funded_saves / 4 * 3) funds.saves = funded_saves;
        if (++gap > longest) longest = gap;
        funds.left_ms = left * MINUTE_MS;
        if (gap * MINUTE_MS < service_pace_ms(funds)) continue;
        assert_true(--funds.saves >= PACE_RESERVE);
        gap = 0;
    }
    return longest;
}

static void tokens_last_for_a_move_throughout_the_contract(void **unused)
{
    (void)unused;
    assert_int_equal(longest_gap(1440, true), 1);
    assert_int_equal(longest_gap(200, true), 1);
    assert_in_range(longest_gap(1440, false), 100, 130);
    assert_in_range(longest_gap(32, false), 1440, 4 * 1440);
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

/* The standby may have taken over at the moment when the holder last read the log. */
static void a_holder_that_is_cut_off_stops_before_its_successor_starts(void **unused)
{
    enum { BEGIN_MS = 1000, LOG_LAG_MS = 3000 };
    struct failover holder = {.term = 0};
    struct failover_facts x = {.now_ms = BEGIN_MS,
                               .timeout_ms = 30000,
                               .holder = FAILOVER_SELF,
                               .term = 1,
                               .current = true,
                               .listed = true,
                               .paid = true,
                               .has_peer = true,
                               .listening = true};
    (void)unused;
    for (; failover_step(&holder, &x).role == SERVICE_SERVING; x.now_ms += 100) {
        assert_true(x.now_ms + LOG_LAG_MS < BEGIN_MS + FAILOVER_FENCE_MS);
        x.current = false;
    }
    assert_true(x.now_ms > BEGIN_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_holder_that_is_cut_off_stops_before_its_successor_starts),
        TEST(a_dead_frozen_or_isolated_node_is_replaced_and_returns_as_standby),
        TEST(a_thawed_node_distrusts_its_old_view),
        TEST(the_peers_later_term_stops_a_node_whose_log_lags),
        TEST(a_peer_that_has_not_read_the_lease_promises_nothing),
        TEST(a_cut_link_moves_nothing_but_a_later_death_does),
        TEST(an_unreachable_node_loses_the_service_once),
        TEST(outages_of_the_log_and_crashes_of_the_program_move_nothing),
        TEST(a_delayed_claim_is_withdrawn_when_the_node_returns),
        TEST(a_node_that_cannot_start_hands_over_only_once),
        TEST(a_replaced_node_serves_until_its_successor_is_ready),
        TEST(a_stopping_node_keeps_the_lease_if_nobody_can_take_it),
        TEST(any_faults_end_with_one_active_node),
        TEST(tokens_last_for_a_move_throughout_the_contract),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
