/* The partition detector, stepped once a second. */
#include "adapters/p2p/partition.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define BIT(n) (1u << (n))

enum { GRACE_S = PARTITION_GRACE_MS / 1000, DAY = 86400 };

struct world {
    struct partition p;
    struct partition_view v;
    uint64_t now_ms;
    bool beacons, blocks; /* they arrive */
    uint32_t retries;
};

static void run(struct world *w, uint32_t seconds)
{
    for (uint32_t i = 0; i < seconds; i++) {
        w->now_ms += 1000;
        if (w->beacons)
            w->v.beacons.coordinator_age_ms = 0;
        else if (w->v.beacons.coordinator_age_ms != BEACON_NEVER)
            w->v.beacons.coordinator_age_ms += 1000;
        w->v.height += w->blocks;
        w->retries += partition_step(&w->p, &w->v, w->now_ms);
    }
}

/* A storage node of a large network, without a link to the coordinator. */
static struct world node(void)
{
    return (struct world){.v = {.role = ROLE_STORAGE,
                                .has_state = true,
                                .connected = {[ROLE_STORAGE] = 8},
                                .required = BIT(ROLE_STORAGE) | BIT(ROLE_COORDINATOR),
                                .registered = 1000,
                                .beacons = {.coordinator_age_ms = BEACON_NEVER, .quorum_heard = 6, .quorum_size = 6, .quorum_known = true}},
                          .beacons = true,
                          .blocks = true};
}

static struct world settled_node(void)
{
    struct world w = node();
    run(&w, 10);
    assert_int_equal(w.p.state, PARTITION_CONNECTED);
    return w;
}

/* Nothing until the grace is over, and then these signs. */
static void expect_after_grace(struct world *w, unsigned signs, enum partition_state state)
{
    run(w, GRACE_S - 1);
    assert_int_equal(w->p.signs, 0);
    assert_int_equal(w->retries, 0);
    run(w, 1);
    assert_int_equal(w->p.signs, signs);
    assert_int_equal(w->p.state, state);
    assert_int_equal(w->retries, 1);
}

static void expect_quiet_day(struct world *w)
{
    run(w, DAY);
    assert_int_equal(w->retries, 0);
    assert_int_equal(w->p.state, PARTITION_CONNECTED);
}

static void test_too_few_peers(void **state)
{
    struct world w = settled_node();
    char why[200];
    (void)state;
    w.v.connected[ROLE_STORAGE] = 3;
    expect_quiet_day(&w);
    w.v.connected[ROLE_STORAGE] = 2;
    expect_after_grace(&w, BIT(SIGN_FEW_PEERS), PARTITION_ALARM);
    partition_explain(&w.p, why, sizeof why);
    assert_string_equal(why, "too few peers are connected: 2, and the minimum is 3");
    w.v.connected[ROLE_STORAGE] = 3;
    run(&w, 1);
    assert_int_equal(w.p.state, PARTITION_CONNECTED);
}

static void test_a_role_is_lost(void **state)
{
    struct world w = settled_node();
    (void)state;
    w.v.connected[ROLE_STORAGE] = 0;
    w.v.connected[ROLE_NONE] = 8;
    expect_after_grace(&w, BIT(SIGN_ROLE_MISSING), PARTITION_ALARM);
    assert_int_equal(w.p.missing, BIT(ROLE_STORAGE));
    w.v.required = BIT(ROLE_COORDINATOR); /* the log has removed the last other node */
    run(&w, 1);
    assert_int_equal(w.p.state, PARTITION_CONNECTED);
}

static void test_the_coordinator_is_lost(void **state)
{
    struct world w = settled_node();
    (void)state;
    w.beacons = false;
    expect_after_grace(&w, BIT(SIGN_ROLE_MISSING), PARTITION_CUT_OFF);
}

static void test_silence_and_healing(void **state)
{
    struct world w = settled_node();
    char why[200];
    (void)state;
    w.beacons = w.blocks = false;
    expect_after_grace(&w, BIT(SIGN_ROLE_MISSING) | BIT(SIGN_SILENCE), PARTITION_CUT_OFF);
    partition_explain(&w.p, why, sizeof why);
    assert_string_equal(why, "no connection to a peer with the role coordinator; no beacon and no new block of the DA layer for a minute");
    run(&w, 5 + 10 + 20 + 40 + 80 + 120 + 119);
    assert_int_equal(w.retries, 7);
    run(&w, 1);
    assert_int_equal(w.retries, 8);
    w.beacons = true;
    run(&w, 1);
    assert_int_equal(w.p.state, PARTITION_CONNECTED);
    w.beacons = false;
    w.retries = 0;
    expect_after_grace(&w, BIT(SIGN_ROLE_MISSING) | BIT(SIGN_SILENCE), PARTITION_CUT_OFF);
}

static void test_the_quorum(void **state)
{
    struct world w = settled_node();
    (void)state;
    w.v.beacons.quorum_heard = 4;
    expect_quiet_day(&w);
    w.v.beacons.quorum_heard = 3;
    expect_after_grace(&w, BIT(SIGN_NO_QUORUM), PARTITION_ALARM);
}

static void test_whoever_can_still_write_only_raises_an_alarm(void **state)
{
    (void)state;
    for (int way = 0; way < 2; way++) {
        struct world w = settled_node();
        w.beacons = w.blocks = false;
        w.v.has_coordinator_url = way == 0;
        w.v.connected[ROLE_COORDINATOR] = way == 1;
        expect_after_grace(&w, BIT(SIGN_SILENCE), PARTITION_ALARM);
    }
    struct world w = settled_node();
    w.v.role = ROLE_COORDINATOR;
    w.v.required = BIT(ROLE_STORAGE);
    w.v.connected[ROLE_STORAGE] = 0;
    w.beacons = w.blocks = false;
    expect_after_grace(&w, BIT(SIGN_FEW_PEERS) | BIT(SIGN_ROLE_MISSING), PARTITION_ALARM);
}

static void test_no_false_alarms(void **state)
{
    struct world outage = settled_node(), only = node(), small = node();
    (void)state;
    outage.blocks = false;
    expect_quiet_day(&outage);

    /* The log has nodes and validators, but none has joined. */
    only.v.role = ROLE_COORDINATOR;
    only.v.required = BIT(ROLE_STORAGE) | BIT(ROLE_VALIDATOR);
    only.v.connected[ROLE_STORAGE] = only.v.beacons.quorum_heard = 0;
    run(&only, 1);
    assert_int_equal(only.p.state, PARTITION_CONNECTED);
    expect_quiet_day(&only);

    /* A crowd of clients that came and went raises no minimum. */
    small.v = (struct partition_view){.role = ROLE_STORAGE, .has_state = true, .required = BIT(ROLE_COORDINATOR), .registered = 1};
    small.v.connected[ROLE_COORDINATOR] = 1;
    small.v.connected[ROLE_NONE] = 100;
    run(&small, 10);
    small.v.connected[ROLE_NONE] = 0;
    expect_quiet_day(&small);
}

static void test_not_ready_until_the_required_roles_are_there(void **state)
{
    struct world w = node();
    (void)state;
    w.beacons = false;
    w.v.connected[ROLE_STORAGE] = 0;
    w.v.connected[ROLE_VALIDATOR] = 3;
    run(&w, 10);
    assert_int_equal(w.p.state, PARTITION_STARTING);
    w.beacons = true;
    run(&w, 10);
    assert_int_equal(w.p.state, PARTITION_STARTING);
    struct world alone = w;
    w.v.connected[ROLE_STORAGE] = 1;
    run(&w, 1);
    assert_int_equal(w.p.state, PARTITION_CONNECTED);
    assert_int_equal(w.p.missing, 0);

    run(&alone, GRACE_S);
    assert_int_equal(alone.p.state, PARTITION_CONNECTED);
    assert_int_equal(alone.p.missing, BIT(ROLE_STORAGE));
}

static void test_catching_up(void **state)
{
    struct world w = node();
    (void)state;
    w.v.has_state = w.beacons = w.blocks = false; /* as during the download of a checkpoint */
    run(&w, DAY);
    assert_int_equal(w.p.state, PARTITION_STARTING);
    w.v.connected[ROLE_STORAGE] = 0;
    expect_after_grace(&w, BIT(SIGN_FEW_PEERS), PARTITION_CUT_OFF);
}

static void test_steps(void **state)
{
    struct world w = settled_node();
    (void)state;
    w.v.connected[ROLE_STORAGE] = 0;
    assert_false(partition_step(&w.p, &w.v, w.now_ms + PARTITION_STEP_MS - 1));
    assert_int_equal(w.p.peers, 8);

    /* The process was stopped for an hour. */
    w.beacons = w.blocks = false;
    w.now_ms += 3600000;
    w.v.beacons.coordinator_age_ms = 3600000;
    run(&w, 30);
    assert_int_equal(w.p.peers, 0);
    assert_int_equal(w.p.state, PARTITION_CONNECTED);
}

static void test_the_minimum_of_peers(void **state)
{
    static const uint32_t rows[][4] = {/* has a state, registered, connected, needed */
                                       {1, 0, 8, 1},  {1, 3, 8, 1}, {1, 4, 8, 2}, {1, 6, 8, 2}, {1, 7, 8, 3},
                                       {1, 10, 8, 3}, {1, 7, 2, 2}, {1, 7, 0, 1}, {0, 7, 8, 1}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct world w = node();
        w.v.has_state = rows[i][0];
        w.v.registered = rows[i][1];
        w.v.connected[ROLE_STORAGE] = rows[i][2];
        run(&w, 1);
        assert_int_equal(w.p.peers_needed, rows[i][3]);
    }
}

static void test_only_a_peer_with_both_urls_starts_without_waiting(void **state)
{
    (void)state;
    for (int urls = 0; urls < 4; urls++) {
        struct world w = node();
        w.v.has_state = false;
        w.v.has_celestia = urls & 1;
        w.v.has_coordinator_url = urls & 2;
        run(&w, 1);
        assert_string_equal(partition_state_name(w.p.state), urls == 3 ? "connected" : "starting");
        assert_int_equal(w.p.missing, 0);
    }
}

static void test_a_short_recovery_restarts_the_grace(void **state)
{
    struct world w = settled_node();
    char why[200];
    (void)state;
    for (int i = 0; i < 3; i++) {
        w.v.connected[ROLE_STORAGE] = w.v.beacons.quorum_heard = i == 1 ? 6 : 0;
        if (i < 2) run(&w, 30);
    }
    expect_after_grace(&w, BIT(SIGN_FEW_PEERS) | BIT(SIGN_ROLE_MISSING) | BIT(SIGN_NO_QUORUM),
                       PARTITION_ALARM);
    partition_explain(&w.p, why, sizeof why);
    assert_non_null(strstr(why, "; fewer than two thirds of the validators can be heard"));
}

static void test_an_unknown_or_new_quorum_is_not_missed(void **state)
{
    struct world unknown = settled_node(), young = node();
    (void)state;
    unknown.v.beacons.quorum_heard = 0;
    unknown.v.beacons.quorum_known = false;
    expect_quiet_day(&unknown);
    young.v.beacons.quorum_heard = young.v.beacons.quorum_size = 0;
    run(&young, 10);
    young.v.beacons.quorum_size = 6;
    expect_quiet_day(&young);
}

static void test_a_coordinator_needs_a_link_to_another(void **state)
{
    struct world w = node();
    (void)state;
    w.v.role = ROLE_COORDINATOR;
    w.v.connected[ROLE_COORDINATOR] = 1;
    run(&w, 1);
    w.v.connected[ROLE_COORDINATOR] = 0;
    expect_after_grace(&w, BIT(SIGN_ROLE_MISSING), PARTITION_ALARM);
}

static void test_a_beacon_counts_only_once_heard_and_verified(void **state)
{
    struct world unheard = node(), unverified = settled_node();
    (void)state;
    unheard.beacons = false;
    run(&unheard, 1);
    assert_int_equal(unheard.p.missing, BIT(ROLE_COORDINATOR));
    unverified.v.has_state = false;
    unverified.v.connected[ROLE_STORAGE] = 0;
    expect_after_grace(&unverified, BIT(SIGN_FEW_PEERS), PARTITION_CUT_OFF);
}

static void test_the_names_of_signs(void **state)
{
    static const char *const names[] = {"few_peers", "role_missing", "silence", "no_quorum"};
    (void)state;
    for (int i = 0; i < SIGN_CNT; i++)
        assert_string_equal(partition_sign_name((enum partition_sign)i), names[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_too_few_peers),
        cmocka_unit_test(test_a_role_is_lost),
        cmocka_unit_test(test_the_coordinator_is_lost),
        cmocka_unit_test(test_silence_and_healing),
        cmocka_unit_test(test_the_quorum),
        cmocka_unit_test(test_whoever_can_still_write_only_raises_an_alarm),
        cmocka_unit_test(test_no_false_alarms),
        cmocka_unit_test(test_not_ready_until_the_required_roles_are_there),
        cmocka_unit_test(test_catching_up),
        cmocka_unit_test(test_steps),
        cmocka_unit_test(test_the_minimum_of_peers),
        cmocka_unit_test(test_only_a_peer_with_both_urls_starts_without_waiting),
        cmocka_unit_test(test_a_short_recovery_restarts_the_grace),
        cmocka_unit_test(test_an_unknown_or_new_quorum_is_not_missed),
        cmocka_unit_test(test_a_coordinator_needs_a_link_to_another),
        cmocka_unit_test(test_a_beacon_counts_only_once_heard_and_verified),
        cmocka_unit_test(test_the_names_of_signs)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
