/* Rebalancing, and the handover of replicas. */
#include "tests/roles/repair_rig.h"

static void new_nodes_get_a_share(void **unused)
{
    (void)unused;
    for (uint8_t rf = 2; rf <= 3; rf++) { /* an operator's most senior copy stays */
        if (rf > 2) end_network(NULL);
        network(4, rf, 1);
        net.rebalances = true;
        run(10 * MINUTE);
        assert_int_equal(net.questions, 0);
        join(2);
        run(MINUTE);
        assert_in_range(net.copies, 0, 2 * 4);
        run(30 * MINUTE);
        assert_in_range(live_on(4) + live_on(5), STORED * rf / 6, STORED * rf / 2);
        assert_int_equal(net.least_live, rf);
        expect_whole();
        uint32_t copies = net.copies;
        run(30 * MINUTE);
        assert_int_equal(net.copies, copies);
    }
}

static void join_second_operator(const char *zone)
{
    struct world *w = net.w;
    uint8_t signature[64];
    struct dsdn_ev_node_registered e = registration(w, net.nodes, zone);
    e.operator= w->operator[1].key.public_key;
    e.node_sig = signature;
    expect_result(play_signed(w, &w->operator[1], dsdn_EVENT_node_registered, &e, signature, "node_sig", &w->node[net.nodes]), OK);
    expect_result(status(w, net.nodes++, DSDN_NODE_ACTIVE, 0), OK);
}

/* Each chunk has two operators in one zone.  The newcomer is empty, and in a zone of its own. */
static void an_operator_never_hands_over_its_only_copy(void **unused)
{
    (void)unused;
    network(2, 2, 1);
    struct dsdn_ev_node_updated e = {.node_id = id_of(1), .zone = text("a"), .address = text("h:1"), .capacity_gb = 1};
    expect_result(play(net.w, &net.w->operator[0], dsdn_EVENT_node_updated, &e), OK);
    join_second_operator("a");
    run(15 * MINUTE);
    assert_int_equal(live_on(2), STORED);
    join_second_operator("z");
    net.rebalances = true;
    run(15 * MINUTE);
    assert_int_equal(live_on(3), 0);
    assert_int_equal(net.least_live, 2);
    expect_whole();
}

/* The newcomers stand for one party with many keys.  After the moves each reports its replicas lost, and proves them
 * again once they have been rebuilt, which makes another replica surplus. */
static void newcomers_cannot_take_every_replica(void **unused)
{
    (void)unused;
    network(3, 3, 1);
    join(NODES - 3);
    net.rebalances = true;
    run(HOUR);
    assert_in_range(live_on(0) + live_on(1) + live_on(2), STORED, 3 * STORED / 2);
    for (int node = 3; node < NODES; node++) {
        for (uint32_t i = 0; i < STORED; i++) {
            net.hosts[node].lost[i] = replica(i, node) != NULL;
            if (replica(i, node)) expect_result(missing(net.w, &net.w->node[node], i, node), OK);
        }
        run(30 * SECOND);
        memset(net.hosts[node].lost, 0, sizeof net.hosts[node].lost);
        run(5 * MINUTE);
    }
    expect_whole();
    for (uint32_t i = 0; i < STORED; i++) assert_true(replica(i, 0) || replica(i, 1) || replica(i, 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(new_nodes_get_a_share),
        TEST(an_operator_never_hands_over_its_only_copy),
        TEST(newcomers_cannot_take_every_replica),
    };
    make_tree();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
