/* link: --wrap=host_run --wrap=host_find_network --wrap=host_join --wrap=host_open_log
 * --wrap=host_open_jobs --wrap=host_listen --wrap=host_listen_rpc --wrap=host_aside --wrap=host_announce
 * --wrap=dsdn_server_port --wrap=follower_state --wrap=follower_behind --wrap=dsdn_follow_status
 * --wrap=clock_ticks --wrap=upkeep_step --wrap=post_limit --wrap=relays_step --wrap=dsdn_http_start
 * --wrap=dsdn_http_done --wrap=dsdn_http_end_call --wrap=dsdn_node_new --wrap=dsdn_node_look
 * --wrap=dsdn_node_stale --wrap=dsdn_node_beats --wrap=dsdn_node_owes_beat --wrap=dsdn_node_counts
 * --wrap=dsdn_node_bids --wrap=dsdn_node_unpaid --wrap=dsdn_program_able --wrap=dsdn_gpu_find
 * --wrap=dsdn_chunks_open --wrap=dsdn_chunks_close --wrap=dsdn_chunks_set_quota
 * --wrap=dsdn_chunks_set_share --wrap=dsdn_chunks_usage --wrap=dsdn_follow_engine --wrap=dsdn_engine_root */
/* When a node looks at the state, and what its decisions and its store get from it. */
#include "tests/network/node/service_rig.h"

static void the_state_is_looked_at_when_it_may_have_changed(void **state)
{
    uint64_t *const signs[] = {&t.log.next, &t.log.settled, &node.host.generation};
    (void)state;
    start();
    look();
    for (size_t i = 0; i < COUNT(signs); i++) {
        *signs[i] += i + 1;
        assert_true(looks_after(0));
        assert_false(looks_after(0));
    }
    t.log.next--;
    assert_true(looks_after(0));
    assert_true(t.view.settled == 2 && t.view.rollbacks == 3 && t.view.now_ms == t.ticks &&
                t.view.time_ms > t.ticks);
    assert_false(looks_after(29999));
    assert_true(looks_after(1));
    t.owes_beat = true;
    assert_false(looks_after(999));
    assert_true(looks_after(1));
    t.owes_beat = false;
    t.look_fails = true;
    look();
    t.look_fails = false;
    assert_true(looks_after(0));

    t.stale = true;
    t.look_takes_ms = 40;
    assert_true(looks_after(0));
    assert_false(looks_after(399));
    assert_true(looks_after(1));
}

static void a_full_disk_still_gets_its_duties_from_a_current_state(void **state)
{
    (void)state;
    start();
    t.stale = true;
    for (unsigned bits = 0; bits < 8; bits++) {
        node.host.full.on = bits & 1;
        node.host.has_state = bits & 2;
        t.behind = bits & 4;
        t.looks = 0;
        assert_int_equal(t.service.tick(&node, &error), 0);
        assert_int_equal(t.looks, bits == 3);
        assert_true(t.upkeeps == bits + 1 && t.relays_ms == t.ticks);
    }
}

static void the_quota_is_the_smaller_of_the_option_and_the_capacity(void **state)
{
    static const struct {
        bool registered;
        uint64_t option_gb, quota, share, beyond_quota;
    } cases[] = {
        {true, 0, 100 * GIB + DSDN_CHUNKS_RESERVE_BYTES, 10 * GIB, UINT64_MAX},
        {true, 60, 60 * GIB, 10 * GIB, 0},
        {true, 104, 100 * GIB + DSDN_CHUNKS_RESERVE_BYTES, 10 * GIB, 4 * GIB - DSDN_CHUNKS_RESERVE_BYTES},
        {false, 0, 0, 0, UINT64_MAX},
        {false, 60, 60 * GIB, 0, 60 * GIB - DSDN_CHUNKS_RESERVE_BYTES}};
    (void)state;
    start();
    for (size_t i = 0; i < COUNT(cases); i++) {
        node.resolved.quota_gb = cases[i].option_gb;
        node.key = chain.keys[cases[i].registered ? NODE_0 : DAVE];
        look();
        assert_int_equal(t.quota, cases[i].quota);
        assert_int_equal(t.share, cases[i].share);
        assert_int_equal(t.beyond_quota, cases[i].beyond_quota);
    }
}

static void a_heartbeat_gets_the_state_root(void **state)
{
    (void)state;
    start();
    look();
    assert_true(!t.root && !logged("order book"));
    t.beats = t.stale = true;
    fail_named("root", DSDN_E_IO);
    assert_int_equal(t.service.duties(&node, &error), DSDN_E_IO);
    look();
    assert_int_equal(t.root, 9);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_state_is_looked_at_when_it_may_have_changed),
        TEST(a_full_disk_still_gets_its_duties_from_a_current_state),
        TEST(the_quota_is_the_smaller_of_the_option_and_the_capacity),
        TEST(a_heartbeat_gets_the_state_root),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
