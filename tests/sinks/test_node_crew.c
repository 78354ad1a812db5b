/* Nodes that are drawn for a redundant workload under protocol 3.0.0. */
#include "tests/support/node_hosts.h"

static struct host hosts[NODES];
static uint8_t key[32];

static int setup(void **unused)
{
    (void)unused;
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    rent_version = 3;
    begin();
    chain_set(&chain, "clock_step_ms", 100000000);
    struct dsdn_state *s = chain_state(&chain);
    for (int i = 0; i < NODES; i++) {
        const uint8_t *id = key_bytes(&chain, NODE_0 + i);
        memcpy(dsdn_node_edit(s, dsdn_node_find(s, id))->operator, key_bytes(&chain, operators[i]), 32);
        gives(OK, chain_deposit(&chain, operators[i], id, 1, 100 * TOKEN));
        host_ready(&hosts[i], NODE_0 + i, 1, 0); /* none of them has --watch */
    }
    return 0;
}

static int teardown(void **unused)
{
    (void)unused;
    for (int i = 0; i < NODES; i++) host_close(&hosts[i]);
    end();
    return 0;
}

static struct host *host_of(const uint8_t node[32])
{
    return &hosts[person_of_node(&chain, dsdn_node_find(chain_state(&chain), node)) - NODE_0];
}

static uint64_t stake_of(const struct host *h)
{
    const struct dsdn_row_node *node = chain_node_at(&chain, key_bytes(&chain, h->person));
    return dsdn_stake_of(chain_state(&chain), node->id, node->operator, 1);
}

static void run(uint32_t seconds, uint32_t kills)
{
    while (seconds--) {
        for (int i = 0; i < NODES; i++) host_turn(&hosts[i], kills);
        batch(hosts, NODES);
    }
}

static void all_three_are_paid_despite_restarts(void **unused)
{
    (void)unused;
    (void)order(key, 3);
    run(30, 20);
    assert_int_equal(work(key)->state, DSDN_WORK_DONE);
    for (int i = 0; i < NODES; i++) assert_int_not_equal(receipt_of(&chain, NODE_0 + i, DSDN_RECEIPT_OPEN), DSDN_NO_ROW);
}

static void the_outvoted_node_convicts_both_liars(void **unused)
{
    (void)unused;
    (void)order(key, 3);
    struct host *honest = host_of(work(key)->awaited2);
    for (int i = 0; i < NODES; i++) hosts[i].lies = &hosts[i] != honest;
    run(40, 0);
    assert_int_equal(work(key)->state, DSDN_WORK_FAILED);
    for (int i = 0; i < NODES; i++) assert_int_equal(stake_of(&hosts[i]), (hosts[i].lies ? 90 : 100) * TOKEN);
}

/* Its machine gives the same wrong result each time, and the result can be challenged for hours. */
static void a_faulty_node_loses_only_one_challenge(void **unused)
{
    (void)unused;
    (void)order(key, 3);
    struct host *faulty = host_of(work(key)->awaited2);
    uint32_t challenges = 0;
    faulty->lies = true;
    for (int second = 0; second < 100; second++) {
        run(1, 0);
        challenges += said(dsdn_EVENT_challenge_opened, NULL);
    }
    assert_int_equal(challenges, 1);
    assert_int_equal(work(key)->state, DSDN_WORK_DONE);
    assert_false(dsdn_game_about(chain_state(&chain), key));
}

static void a_drawn_node_says_that_it_failed(void **unused)
{
    (void)unused;
    (void)order(key, 2);
    struct host *h = host_of(work(key)->awaited1);
    struct dsdn_node_computed failed = {.failed = DSDN_NODE_UNREADABLE};
    memcpy(failed.workload, key, 32);
    assert_int_equal(step(h, 0).runs, 1);
    dsdn_node_computed(h->node, &failed, 0);
    speaks(h, 0);
    gave_up(DSDN_NODE_UNREADABLE);
    assert_int_equal(work(key)->state, DSDN_WORK_QUEUED);
}

/* The assigned node has its result and must not end the attempt first, or the silent one would go unnoticed. */
static void only_a_slow_node_gives_up(void **unused)
{
    (void)unused;
    struct host *assigned = &hosts[order(key, 2) - NODE_0], *slow = host_of(work(key)->awaited1);
    const uint64_t last_ms = dsdn_work_seals_due(work(key)) - chain.time_ms - 60000;
    assert_int_equal(step(assigned, 0).runs + step(slow, 0).runs, 2);
    run_ends(assigned, key, 0);
    stays_idle(assigned, 2 * last_ms);
    stays_idle(slow, last_ms - 1);
    speaks(slow, last_ms);
    gave_up(DSDN_NODE_TOO_SLOW);
    assert_int_equal(worker_row(slow->person)->behind_ms, 0);
}

/* Whatever submitters do, they cannot use up the allowance that the node needs for its proofs. */
static void half_of_the_allowance_is_kept(void **unused)
{
    (void)unused;
    (void)order(key, 2);
    struct host *h = host_of(work(key)->awaited1);
    struct dsdn_state *s = chain_state(&chain);
    chain_set(&chain, "gas_price_min", 8);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_allowance], 1, &error), 0);
    uint32_t row = dsdn_allowance_insert(s, work(key)->awaited1);
    dsdn_allowance_edit(s, row)->full_ms = chain.time_ms + 43200000;
    assert_int_equal(step(h, 0).runs, 1);
    run_ends(h, key, 0);
    stays_idle(h, 0);
    dsdn_allowance_edit(s, row)->full_ms--;
    speaks(h, 20000);
    assert_memory_equal(work(key)->second, key_bytes(&chain, h->person), 32);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {TEST(all_three_are_paid_despite_restarts), TEST(the_outvoted_node_convicts_both_liars),
                                       TEST(a_drawn_node_says_that_it_failed), TEST(only_a_slow_node_gives_up),
                                       TEST(half_of_the_allowance_is_kept), TEST(a_faulty_node_loses_only_one_challenge)};
    return cmocka_run_group_tests(tests, read_module, free_module);
}
