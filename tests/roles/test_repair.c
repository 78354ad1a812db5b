/* Failure detection and repair. */
#include "tests/roles/repair_rig.h"

/* ---- nodes that fail ---- */

static void a_reboot_costs_nothing(void **unused)
{
    (void)unused;
    network(5, 3, 1);
    for (int round = 0; round < 3; round++) {
        net.hosts[0].off = true;
        run(5 * MINUTE);
        assert_int_equal(net.liveness[0].totals.unavailable, live_on(0));
        assert_int_equal(net.liveness[0].totals.degraded, live_on(0));
        net.hosts[0].off = false;
        run(MINUTE);
        assert_int_equal(net.liveness[0].totals.degraded, 0);
    }
    run(2 * HOUR);
    expect_nothing_happened();
    assert_int_equal(net.questions, 0);
}

/* More of them than a chunk has room for suspect replicas. */
static void nodes_die_one_after_another(void **unused)
{
    (void)unused;
    network(3, 3, 2);
    for (int node = 0; node < NODES - 3; node++) {
        join(1);
        net.hosts[node].off = true;
        run(70 * MINUTE);
        expect_whole();
        assert_in_range(chunk_row(net.w, 0)->suspects_cnt, 1, DSDN_SUSPECT_MAX / 2);
    }
    assert_int_equal(net.least_live, 2);
    assert_int_equal(net.copies, (NODES - 3) * STORED);
}

static void a_node_that_returns_is_released(void **unused)
{
    (void)unused;
    network(5, 3, 1);
    net.hosts[0].off = net.hosts[1].off = true;
    expect_result(status(net.w, 1, DSDN_NODE_QUARANTINED, 0), OK); /* somebody else's decision */
    run(30 * MINUTE);
    assert_true(dsdn_repair_quarantined(node_row(net.w, 0)));
    start_coordinators();
    net.hosts[0].off = net.hosts[1].off = false;
    run(MINUTE);
    assert_int_equal(node_row(net.w, 0)->status, DSDN_NODE_ACTIVE);
    assert_int_equal(node_row(net.w, 1)->status, DSDN_NODE_QUARANTINED);
    assert_int_equal(net.copies, 0);
}

/* The node goes silent until its replicas are suspect.  Returns for how many minutes it was out of service. */
static uint64_t feign_outage(void)
{
    net.hosts[0].off = true;
    while (node_row(net.w, 0)->status == DSDN_NODE_ACTIVE) run(5 * SECOND);
    uint64_t since_ms = node_row(net.w, 0)->status_ms;
    run(MINUTE);
    apply_all_accepted(); /* the sweep */
    start_coordinators(); /* they need no memory of it */
    net.hosts[0].off = false;
    while (node_row(net.w, 0)->status != DSDN_NODE_ACTIVE) run(5 * SECOND);
    uint64_t minutes = (node_row(net.w, 0)->status_ms - since_ms) / MINUTE;
    run(MINUTE);
    assert_int_equal(live_on(0), STORED);
    return minutes;
}

static void repeated_outages_keep_a_node_out_for_longer(void **unused)
{
    (void)unused;
    network_with((struct world_options){.parameter = {"leave_ms", MINUTE}}, 4, 4, 1);
    assert_int_equal(feign_outage(), 1);
    assert_int_equal(feign_outage(), 8);
    assert_int_equal(feign_outage(), 32);
    net.w->time_ms += 2 * (uint64_t)DSDN_SETTING(state(net.w), unbonding_ms); /* two of the three are forgiven */
    assert_int_equal(feign_outage(), 8);
}

static void a_node_that_is_needed_is_not_kept_out(void **unused)
{
    (void)unused;
    network_with((struct world_options){.parameter = {"leave_ms", MINUTE}}, 3, 3, 1);
    assert_int_equal(feign_outage(), 1);
    assert_int_equal(feign_outage(), 1);
}

static void suspects_of_a_node_without_stake_are_removed(void **unused)
{
    (void)unused;
    network_with((struct world_options){.parameter = {"leave_ms", MINUTE}}, 3, 3, 1);
    join(1);
    net.hosts[0].off = true;
    run(30 * MINUTE);
    expect_whole();
    assert_int_equal(live_on(0), 0);
    assert_int_equal(node_row(net.w, 0)->replica_cnt, STORED); /* they are protected */
    dsdn_sys_head_edit(state(net.w), 0)->feature_level = 1;    /* from this level on a stake is needed, and nobody has one */
    run(2 * MINUTE);
    assert_int_equal(node_row(net.w, 0)->replica_cnt, 0);
    expect_whole();
}

static void the_last_replica_is_kept(void **unused)
{
    (void)unused;
    network(4, 1, 1);
    uint32_t held = live_on(0);
    for (uint32_t i = 0; i < STORED; i++) /* the daily search for lost chunks finds nothing */
        for (int node = 1; node < 4; node++) net.hosts[node].lost[i] = replica(i, 0) != NULL;
    net.hosts[0].off = true;
    run(5 * HOUR);
    assert_int_equal(net.liveness[0].totals.lost, held);
    assert_int_equal(node_row(net.w, 0)->replica_cnt, held);
    net.hosts[0].off = false;
    run(2 * MINUTE);
    expect_whole();
}

static void a_node_out_of_service_is_still_a_source(void **unused)
{
    (void)unused;
    network(4, 1, 1);
    assert_true(live_on(0) > 0);
    expect_result(status(net.w, 0, DSDN_NODE_QUARANTINED, 0), OK);
    run(62 * MINUTE);
    assert_int_equal(live_on(0), 0);
    expect_whole();
}

/* Its last replicas must not stay live for ever, or it would never be slashed for them. */
static void a_node_that_vanishes_after_its_sweep_is_challenged(void **unused)
{
    (void)unused;
    network(1, 1, 1);
    expect_result(status(net.w, 0, DSDN_NODE_QUARANTINED, 0), OK);
    run(62 * MINUTE);
    assert_int_equal(live_on(0), STORED);
    assert_int_equal(net.questions, 0);
    net.hosts[0].off = true;
    run(7 * HOUR + 10 * MINUTE); /* proof_rest_ms and answer_ms */
    assert_in_range(live_on(0), 0, STORED - 1);
}

static void a_node_that_answers_once_and_then_deletes_is_challenged_again(void **unused)
{
    (void)unused;
    network(1, 1, 1);
    expect_result(status(net.w, 0, DSDN_NODE_QUARANTINED, 0), OK);
    run(62 * MINUTE);
    net.hosts[0].refuses = true;
    net.w->time_ms += 6 * HOUR; /* proof_rest_ms */
    run(10 * MINUTE);
    assert_int_equal(net.questions, DSDN_LIVENESS_DOUBTS);
    assert_int_equal(live_on(0), STORED);
    memset(net.hosts[0].lost, true, sizeof net.hosts[0].lost);
    net.w->time_ms += 6 * HOUR;
    run(70 * MINUTE); /* answer_ms */
    assert_in_range(live_on(0), 0, STORED - DSDN_LIVENESS_DOUBTS);
}

static void uploads_avoid_an_unreachable_node(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    join(1);
    net.hosts[4].hidden[0] = true; /* behind NAT: it would fetch and prove whatever it is given */
    net.hosts[0].off = true;       /* a moment ago, so its last probe was good */
    run(6 * SECOND);
    uint32_t held = node_row(net.w, 0)->replica_cnt;
    declare_chunks(16);
    run(40 * SECOND);
    assert_int_equal(node_row(net.w, 4)->replica_cnt, 0);
    assert_int_equal(node_row(net.w, 0)->replica_cnt, held);
    for (uint32_t i = STORED; i < net.chunks; i++) assert_int_equal(chunk_row(net.w, i)->live_cnt, 3);
    net.copies = 0;
    run(4 * MINUTE);
    net.hosts[0].off = false; /* it was a reboot */
    run(2 * HOUR);
    assert_int_equal(node_row(net.w, 0)->status, DSDN_NODE_ACTIVE);
    assert_int_equal(net.copies, 0);
}

/* The coordinator publishes only what has been planned without a break for its --delay. */
static void an_assignment_stays_planned_while_its_batch_is_delayed(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    declare_chunks(1);
    for (int second = 0; second < 30; second++) {
        uint32_t events;
        net.w->time_ms += SECOND;
        probe_all(SECOND);
        must(dsdn_authority_look(net.authority[0], state(net.w), net.w->time_ms, &events, &error));
        if (second) assert_int_equal(events, 3);
    }
}

static void heartbeat(int node)
{
    static const uint8_t root[32] = {1};
    struct dsdn_ev_node_heartbeat e = {id_of(node), dsdn_head(state(net.w))->sequence - 1, root};
    expect_result(play(net.w, &net.w->node[node], dsdn_EVENT_node_heartbeat, &e), OK);
}

static void upload_for_24_minutes(void)
{
    for (int i = 0; i < 16; i++) {
        declare_chunks(1);
        run(90 * SECOND);
    }
}

static void expect_uploaded(void)
{
    for (uint32_t i = STORED; i < net.chunks; i++) assert_int_equal(chunk_row(net.w, i)->live_cnt, 3);
}

static void uploads_avoid_a_stalled_node(void **unused)
{
    (void)unused;
    network(5, 3, 2);
    run(7 * HOUR); /* its replicas may be asked for again */
    net.hosts[0].stalled = true;
    upload_for_24_minutes();
    assert_true(dsdn_repair_quarantined(node_row(net.w, 0)));
    assert_int_equal(net.questions, 1);
    run(2 * HOUR);
    assert_true(dsdn_repair_quarantined(node_row(net.w, 0))); /* although it passes every probe */
    expect_uploaded();
    expect_whole();
    net.hosts[0].stalled = false;
    heartbeat(0);
    run(MINUTE);
    assert_int_equal(node_row(net.w, 0)->status, DSDN_NODE_ACTIVE);
}

static void uploads_avoid_a_new_node_that_is_stalled(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    join(1);
    net.hosts[4].stalled = true;
    upload_for_24_minutes();
    assert_true(dsdn_repair_quarantined(node_row(net.w, 4)));
    run(5 * MINUTE);
    expect_uploaded();
}

static void an_upload_that_never_arrives_condemns_nobody(void **unused)
{
    (void)unused;
    network(5, 3, 1);
    run(7 * HOUR);
    join(1); /* it has no replica to prove */
    for (int node = 0; node < net.nodes; node++)
        for (uint32_t i = STORED; i < STORED + 16; i++) net.hosts[node].lost[i] = true;
    declare_chunks(16);
    run(3 * HOUR);
    assert_int_equal(net.quarantines, 0);
    assert_in_range(net.questions, 5, 3 * 5);
}

static void a_node_whose_heartbeats_stop_is_quarantined(void **unused)
{
    (void)unused;
    network(5, 3, 1);
    net.hosts[0].stalled = true;
    for (int round = 0; round < 4; round++) {
        for (int node = round ? 1 : 0; node < net.nodes; node++) heartbeat(node);
        run(3 * HOUR - MINUTE);
    }
    assert_int_equal(net.quarantines, 0);
    run(15 * MINUTE);
    assert_int_equal(net.quarantines, 1);
    assert_true(dsdn_repair_quarantined(node_row(net.w, 0)));
}

static void heartbeats_are_not_expected_sooner_than_allowed(void **unused)
{
    (void)unused;
    network_with((struct world_options){.parameter = {"liveness_timeout_ms", 90000}}, 5, 3, 1);
    for (int round = 0; round < 20 * net.nodes; round++) {
        heartbeat(round % net.nodes);
        run(15 * SECOND);
        for (uint32_t i = 0; i < net.liveness[0].cnt; i++) assert_false(net.liveness[0].nodes[i].stalled);
    }
}

/* For example, the Celestia node that they share is down, and the coordinator's is not. */
static void a_stall_of_all_nodes_condemns_nobody(void **unused)
{
    (void)unused;
    network(NODES, 3, 1);
    run(7 * HOUR);
    for (int node = 0; node < net.nodes; node++) net.hosts[node].stalled = true;
    declare_chunks(1);
    run(50 * MINUTE);
    assert_int_equal(net.quarantines, 0);
    assert_in_range(net.questions, 1, NODES);
    for (int node = 0; node < net.nodes; node++) {
        net.hosts[node].stalled = false;
        run(10 * SECOND);
    }
    run(10 * MINUTE);
    assert_int_equal(net.quarantines, 0);
    expect_whole();
}

static void stalled_nodes_are_not_quarantined_one_after_another(void **unused)
{
    (void)unused;
    network(NODES, 3, 1);
    net.late_events = 2;
    run(7 * HOUR);
    for (int node = 4; node < net.nodes; node++) net.hosts[node].stalled = true;
    for (int round = 0; round < 28; round++) {
        if (round % 5 == 0) declare_chunks(1);
        heartbeat(0);
        run(2 * MINUTE);
    }
    assert_in_range(net.quarantines, 0, NODES / 3);
    assert_in_range(net.questions, 1, 2 * NODES);
}

static void a_changed_address_is_repaired(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    net.hosts[2].hidden[0] = true;
    run(70 * MINUTE);
    expect_whole();
}

/* ---- the coordinator's own trouble ---- */

static void a_partition_condemns_nobody(void **unused)
{
    (void)unused;
    network(9, 3, 1);
    for (int reached = 0; reached <= 5; reached++) {
        for (int node = 0; node < 9; node++) net.hosts[node].hidden[0] = node >= reached;
        declare_chunks(2);
        run(2 * HOUR);
        for (int node = 0; node < 9; node++) net.hosts[node].hidden[0] = false;
        run(MINUTE);
        expect_whole();
    }
    assert_int_equal(net.quarantines, 0);
    assert_in_range(net.questions, 1, 6 * 4); /* a few in each partition */
}

static void nodes_that_are_cut_off_entirely_are_kept(void **unused)
{
    (void)unused;
    network(6, 3, 1);
    for (int node = 1; node < 6; node++) net.hosts[node].off = true;
    run(9 * HOUR);
    expect_nothing_happened();
}

static void a_mass_failure_is_repaired_through_the_log(void **unused)
{
    (void)unused;
    network(8, 5, 1);
    join(1);
    run(6 * HOUR); /* proof_rest_ms */
    for (int node = 0; node < 4; node++) net.hosts[node].off = true;
    run(HOUR);
    expect_nothing_happened();
    run(80 * MINUTE);
    expect_whole();
}

static void time_without_probes_does_not_count(void **unused)
{
    (void)unused;
    network(5, 3, 1);
    net.hosts[0].off = true;
    run(MINUTE);
    for (int i = 0; i < 3600; i++) probe_all(SECOND); /* no DA layer makes progress */
    pass(net.w, HOUR);
    run(MINUTE);
    pass(net.w, 24 * HOUR); /* the coordinator is down */
    start_coordinators();
    run(5 * MINUTE);
    expect_nothing_happened();
}

static void one_member_cannot_condemn_a_node(void **unused)
{
    (void)unused;
    network(5, 3, 2);
    net.hosts[0].hidden[1] = true;
    run(3 * HOUR);
    assert_int_equal(net.copies, 0);
    assert_int_equal(net.least_live, 3);
    assert_in_range(net.quarantines, 0, 2 * 5); /* after 7.5, 15, 30, 60 and 120 minutes */
}

/* Each quarantine costs two events and fails the node's workloads. */
static void one_upload_does_not_start_endless_quarantines(void **unused)
{
    (void)unused;
    network(5, 3, 2);
    net.hosts[0].hidden[1] = true;
    run(MINUTE);
    for (int i = 0; i < 4; i++) {
        declare_chunks(4);
        run(15 * SECOND); /* so each member leads when some are declared */
    }
    run(MINUTE);
    net.quarantines = 0;
    run(HOUR);
    expect_whole();
    assert_in_range(net.quarantines, 0, 2 * 4);

    net.hosts[0].off = true; /* the other member has no reason to wait */
    run(2 * HOUR);
    expect_whole();
}

static void steady_uploads_do_not_either(void **unused)
{
    (void)unused;
    network(4, 3, 2);
    net.hosts[0].hidden[1] = true;
    run(HOUR + 5 * MINUTE);
    net.quarantines = 0;
    for (int i = 0; i < 16; i++) {
        declare_chunks(1);
        run(55 * SECOND);
    }
    expect_whole();
    assert_in_range(net.quarantines, 0, 2 * 2);
}

/* ---- spot checks ---- */

static void one_lost_replica_is_found(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    uint32_t chunk = 0;
    while (!replica(chunk, 1)) chunk++;
    net.hosts[1].lost[chunk] = true;
    run(2 * HOUR);
    assert_int_equal(net.liveness[0].totals.unavailable, 1);
    assert_in_range(net.liveness[0].results[DSDN_PROBE_PASSED], 3 * 240, 4 * 250); /* two a minute for each node */
    run(5 * HOUR + 5 * MINUTE); /* proof_rest_ms, then answer_ms */
    expect_whole();
    assert_int_equal(net.questions, 1);
    assert_int_equal(net.copies, 1);
    assert_int_equal(net.quarantines, 0);
}

static void a_node_that_serves_nothing_is_replaced(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    run(6 * HOUR);
    net.hosts[1].refuses = true;
    const struct dsdn_node_health *health = dsdn_liveness_find(&net.liveness[0], id_of(1));
    for (int minutes = 0; dsdn_node_bad_replicas(health) < DSDN_LIVENESS_DOUBTS; minutes++) {
        assert_true(minutes < 20); /* spot checks draw the replicas at random */
        run(MINUTE);
    }
    const uint32_t held = live_on(1);
    run(69 * MINUTE); /* the grace period and leave_ms */
    expect_whole();
    assert_in_range(net.questions, 1, DSDN_LIVENESS_DOUBTS);
    run(3 * HOUR);
    assert_int_equal(net.copies, held);
    assert_int_equal(net.quarantines, 1);
    net.hosts[1].refuses = false;
    run(10 * MINUTE);
    assert_int_equal(node_row(net.w, 1)->status, DSDN_NODE_ACTIVE);
    expect_whole();
}

/* ---- nodes that abuse the probes ---- */

/* Once within the grace period, and once within leave_ms. */
static void a_node_that_is_up_only_for_its_probes_is_replaced(void **unused)
{
    (void)unused;
    for (uint64_t away = 6 * MINUTE; away < HOUR; away *= 4) {
        if (away > 6 * MINUTE) end_network(NULL);
        network(4, 3, 1);
        net.late_events = 2;
        for (uint64_t passed = 0; passed < 8 * HOUR; passed += away) {
            net.hosts[0].off = false;
            run(40 * SECOND);
            net.hosts[0].off = true;
            run(away);
        }
        expect_whole();
        assert_in_range(net.quarantines, 1, 40);
        net.hosts[0].off = false;
        run(9 * HOUR);
        assert_int_equal(node_row(net.w, 0)->status, DSDN_NODE_ACTIVE);
    }
}

static void repeated_partitions_are_not_held_against_the_nodes(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    for (int round = 0; round < 60; round++) {
        for (int node = 0; node < 4; node++) net.hosts[node].hidden[0] = round % 2 == 0;
        run(2 * MINUTE);
    }
    net.hosts[0].off = true;
    run(5 * MINUTE);
    expect_nothing_happened();
}

static void silent_nodes_do_not_hold_up_uploads(void **unused)
{
    (void)unused;
    network(3, 3, 1);
    net.timeouts = true;
    net.liveness[0].probes_max = SLOTS;
    for (int node = 3; node < NODES; node++) net.hosts[node].off = true;
    join(NODES - 3);
    run(20 * MINUTE);
    for (int node = 3; node < NODES; node++) assert_true(dsdn_repair_quarantined(node_row(net.w, node)));
    for (int upload = 0; upload < 8; upload++) {
        for (int i = 0; i < 7; i++) { /* as anybody can, through /node/ID/health */
            for (int node = 3; node < NODES; node++)
                (void)dsdn_liveness_recent(&net.liveness[0], dsdn_liveness_find(&net.liveness[0], id_of(node)));
            run(SECOND);
        }
        declare_chunks(1);
        run(10 * SECOND);
        expect_whole();
    }
    net.hosts[NODES - 1].off = false;
    run(2 * MINUTE);
    assert_int_equal(node_row(net.w, NODES - 1)->status, DSDN_NODE_ACTIVE);
}

static void a_full_node_is_passed_over_and_keeps_its_replicas(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    uint32_t held = live_on(0);
    net.hosts[0].full = true;
    run(20 * MINUTE);
    expect_nothing_happened();
    declare_chunks(8);
    run(30 * SECOND);
    expect_whole();
    run(2 * HOUR);
    assert_true(live_on(0) == held && net.copies == 8 * 3 && net.quarantines == 2);
    assert_int_equal(node_row(net.w, 0)->status, DSDN_NODE_ACTIVE);
}

static void a_repair_avoids_a_node_that_is_behind(void **unused)
{
    (void)unused;
    network(5, 3, 2);
    uint32_t held = live_on(0);
    net.hosts[0].behind = net.hosts[1].off = true;
    run(70 * MINUTE);
    expect_whole();
    net.hosts[0].behind = false;
    run(10 * SECOND);
    assert_true(live_on(0) == held && node_row(net.w, 0)->status == DSDN_NODE_ACTIVE);
}

static void no_node_is_passed_over_if_most_are_behind(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    for (int node = 0; node < 3; node++) net.hosts[node].behind = true;
    run(MINUTE);
    declare_chunks(1);
    run(15 * SECOND);
    expect_whole();
    assert_int_equal(net.quarantines, 0);
}

static void full_nodes_stay_active_if_none_can_replace_them(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    for (int node = 0; node < 4; node++) net.hosts[node].full = true;
    run(MINUTE);
    declare_chunks(1);
    run(20 * MINUTE);
    assert_true(!net.copies && !net.quarantines);
    for (int node = 0; node < 4; node++) net.hosts[node].full = false;
    run(MINUTE);
    expect_whole();
}

static void small_chunks_do_not_hide_a_large_one(void **unused)
{
    (void)unused;
    uint32_t drawn = 0;
    network(3, 3, 1);
    dsdn_chunk_edit(state(net.w), dsdn_chunk_find(state(net.w), chunk_ids[5]))->size = DSDN_CHUNK_MAX;
    for (int survey = 0; survey < 100; survey++) {
        probe_all(2 * SECOND);
        drawn += dsdn_equal32(net.liveness[0].nodes[0].sample, chunk_ids[5]);
    }
    assert_in_range(drawn, 80, 99); /* 256 against 23 */
}

static void a_node_without_stake_or_replicas_is_not_probed(void **unused)
{
    (void)unused;
    network(3, 3, 1);
    net.hosts[3].off = true;
    join(1);
    run(10 * MINUTE);
    assert_true(dsdn_repair_quarantined(node_row(net.w, 3)));
    assert_non_null(dsdn_liveness_find(&net.liveness[0], id_of(3)));
    dsdn_sys_head_edit(state(net.w), 0)->feature_level = 1; /* from this level on a stake is needed, and nobody has one */
    probe_all(2 * SECOND);
    assert_null(dsdn_liveness_find(&net.liveness[0], id_of(3)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_reboot_costs_nothing),
        TEST(nodes_die_one_after_another),
        TEST(a_node_that_returns_is_released),
        TEST(repeated_outages_keep_a_node_out_for_longer),
        TEST(a_node_that_is_needed_is_not_kept_out),
        TEST(suspects_of_a_node_without_stake_are_removed),
        TEST(the_last_replica_is_kept),
        TEST(a_node_out_of_service_is_still_a_source),
        TEST(a_node_that_vanishes_after_its_sweep_is_challenged),
        TEST(a_node_that_answers_once_and_then_deletes_is_challenged_again),
        TEST(uploads_avoid_an_unreachable_node),
        TEST(an_assignment_stays_planned_while_its_batch_is_delayed),
        TEST(uploads_avoid_a_stalled_node),
        TEST(uploads_avoid_a_new_node_that_is_stalled),
        TEST(an_upload_that_never_arrives_condemns_nobody),
        TEST(a_node_whose_heartbeats_stop_is_quarantined),
        TEST(heartbeats_are_not_expected_sooner_than_allowed),
        TEST(a_stall_of_all_nodes_condemns_nobody),
        TEST(stalled_nodes_are_not_quarantined_one_after_another),
        TEST(a_changed_address_is_repaired),
        TEST(a_partition_condemns_nobody),
        TEST(nodes_that_are_cut_off_entirely_are_kept),
        TEST(a_mass_failure_is_repaired_through_the_log),
        TEST(time_without_probes_does_not_count),
        TEST(one_member_cannot_condemn_a_node),
        TEST(one_upload_does_not_start_endless_quarantines),
        TEST(steady_uploads_do_not_either),
        TEST(one_lost_replica_is_found),
        TEST(a_node_that_serves_nothing_is_replaced),
        TEST(a_node_that_is_up_only_for_its_probes_is_replaced),
        TEST(repeated_partitions_are_not_held_against_the_nodes),
        TEST(silent_nodes_do_not_hold_up_uploads),
        TEST(a_full_node_is_passed_over_and_keeps_its_replicas),
        TEST(a_repair_avoids_a_node_that_is_behind),
        TEST(no_node_is_passed_over_if_most_are_behind),
        TEST(full_nodes_stay_active_if_none_can_replace_them),
        TEST(small_chunks_do_not_hide_a_large_one),
        TEST(a_node_without_stake_or_replicas_is_not_probed),
    };
    make_tree();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
