/* Benchmarks, scores and miners (docs/rules/attestation.md).  The fixture v5-attestation covers the governed list. */
#include "tests/support/matrix_util.h"

#include "roles/attestation/effects.h"
#include "roles/economy/effects.h"

enum { SIDE = 64, MINUTE = 60000, DAY = 86400000, RTX_4090 = 0x10DE2684 };

static struct product product;
static const uint8_t driver[32] = {7};

static int setup(void **unused)
{
    (void)unused;
    matrix_open();
    chain_set(&chain, "bench_side", SIDE);
    product = product_new(SIDE, SIDE, SIDE);
    return 0;
}

static int teardown(void **unused)
{
    (void)unused;
    product_free(&product);
    chain_close(&chain);
    return 0;
}

static dsdn_outcome attest(int node, uint32_t vram_mb, uint32_t pci_device, uint32_t pci_bus)
{
    struct dsdn_ev_attestation_submitted e = {{(const uint8_t *)"RTX 4090", 8}, vram_mb, 89, driver, pci_device, pci_bus};
    return chain_event(&chain, node, dsdn_EVENT_attestation_submitted, &e);
}

static void list_model(uint32_t bench_ms)
{
    static const uint8_t pci[4] = {0x10, 0xDE, 0x26, 0x84};
    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_listed_device], 1, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_listed_driver], 1, NULL), 0);
    dsdn_listed_device_edit(s, dsdn_listed_device_insert(s, pci))->bench_ms = bench_ms;
    dsdn_listed_driver_insert(s, driver);
    dsdn_state_settle(s);
}

static void answer(int node, uint64_t ms, bool honest)
{
    gives(OK, bench_issue(node));
    dsdn_bench_matrices(attested(node)->seed, SIDE, product.a, product.bt);
    product_compute(&product);
    if (!honest) memset(product.c, 0, product_len(&product) / 2);
    chain.time_ms += ms;
    gives(OK, bench_commit(node, &product));
}

static dsdn_outcome open_entries(int node)
{
    struct dsdn_ev_bench_opened e = bench_opening(node, &product);
    return chain_event(&chain, node, dsdn_EVENT_bench_opened, &e);
}

static void benchmark(int node, uint64_t ms, bool honest)
{
    answer(node, ms, honest);
    matrix_pass(MINUTE);
    gives(OK, open_entries(node));
}

static uint32_t score(int node)
{
    return dsdn_attestation_score(chain_state(&chain), key_bytes(&chain, node), chain.time_ms);
}

static dsdn_outcome refusal(int node)
{
    return dsdn_attestation_refusal(chain_state(&chain), key_bytes(&chain, node), chain.time_ms);
}

static void a_benchmark_is_passed_in_three_steps(void **unused)
{
    (void)unused;
    gives(DSDN_RESULT(NOT_AUTHORISED), attest(BOB, 24564, RTX_4090, RTX_4090));
    gives(NO(BENCH_STAGE), bench_issue(NODE_0));
    gives(OK, attest(NODE_0, 24564, RTX_4090, RTX_4090));
    gives(DSDN_RESULT(NO_EFFECT), attest(NODE_0, 24564, RTX_4090, RTX_4090));
    answer(NODE_0, 2000, true);
    for (uint32_t i = 0; i < SIDE * SIDE; i++) assert_in_range((int8_t)product.a[i] + 63, 0, 126);
    gives(NO(BENCH_STAGE), bench_commit(NODE_0, &product));
    gives(NO(BENCH_STAGE), open_entries(NODE_0));
    gives(NO(BENCH_STAGE), attest(NODE_0, 24564, 1, 1));
    matrix_pass(MINUTE);
    product.c[0]++;
    gives(NO(PROOF_PATH), open_entries(NODE_0));
    product.c[0]--;
    gives(OK, open_entries(NODE_0));
    assert_int_equal(attested(NODE_0)->duration_ms, 2000);

    chain_at(&chain, attested(NODE_0)->issued_ms + 7ull * DAY - 1);
    gives(NO(BENCH_STAGE), bench_issue(NODE_0));
    matrix_pass(1);
    benchmark(NODE_0, 2200, true);
    assert_int_equal(attested(NODE_0)->flagged, 0);
    dsdn_bench_spot_check(chain_state(&chain), key_bytes(&chain, NODE_0));
    dsdn_state_settle(chain_state(&chain));
    matrix_pass(DAY);
    benchmark(NODE_0, 2421, true);
    assert_int_equal(attested(NODE_0)->flagged, 1);
    assert_int_equal(attested(NODE_0)->history, 7);
}

static void wrong_slow_and_silent_workers_fail_once_a_day(void **unused)
{
    (void)unused;
    list_model(200);
    gives(OK, attest(NODE_0, 24564, RTX_4090, RTX_4090));
    benchmark(NODE_0, 2000, false);
    gives(NO(BENCH_STAGE), bench_issue(NODE_0));
    matrix_pass(DAY);
    answer(NODE_0, 2001, true);
    assert_int_equal(attested(NODE_0)->stage, DSDN_BENCH_NONE);
    matrix_pass(DAY);
    gives(OK, bench_issue(NODE_0));
    matrix_pass(30000);
    gives(NO(BENCH_STAGE), bench_commit(NODE_0, &product));
    assert_int_equal(attested(NODE_0)->history, 0);
    assert_int_equal(attested(NODE_0)->missed, 1);
    assert_int_equal(score(NODE_0), 70);
}

/* (3/4)^32 of the draws miss a skipped quarter, which is 1 in 10,000. */
static void a_skipped_quarter_is_found(void **unused)
{
    (void)unused;
    static uint8_t proof[DSDN_BENCH_OPENING_MAX];
    uint8_t root[32], draw[32];
    uint32_t found = 0;
    dsdn_bench_matrices(driver, SIDE, product.a, product.bt);
    product_compute(&product);
    for (uint32_t trial = 0; trial < 1200; trial++) {
        if (trial == 200) memset(product.c, 0x55, product_len(&product) / 4);
        if (trial % 200 == 0) dsdn_matrix_root(product.c, product_len(&product), root);
        made_key(trial, draw);
        struct dsdn_view opening = {proof, dsdn_bench_opening_build(draw, SIDE, product.c, proof)};
        enum dsdn_entry_verdict verdict = dsdn_bench_opening_judge(driver, draw, SIDE, root, opening);
        if (trial < 200) assert_int_equal(verdict, DSDN_ENTRY_CORRECT);
        found += verdict == DSDN_ENTRY_WRONG;
    }
    assert_in_range(found, 998, 1000);
}

static void scores_and_thresholds(void **unused)
{
    (void)unused;
    gives(OK, refusal(NODE_0));
    chain_set(&chain, "worker_score_min", 70);
    chain_set(&chain, "worker_vram_mb_min", 16384);
    gives(OK, attest(NODE_0, 16383, RTX_4090, RTX_4090));
    gives(OK, attest(NODE_0 + 1, 16384, RTX_4090, RTX_4090));
    benchmark(NODE_0, 1, true);
    assert_int_equal(score(NODE_0), 50);
    list_model(0);
    assert_int_equal(score(NODE_0), 100);
    assert_int_equal(score(NODE_0 + 1), 70);
    gives(NO(NOT_ATTESTED), refusal(NODE_0 + 1)); /* the benchmark is mandatory */
    gives(NO(NOT_ATTESTED), refusal(NODE_0));
    gives(OK, attest(NODE_0, 16384, RTX_4090, 0));
    assert_int_equal(score(NODE_0), 70);
    chain_set(&chain, "worker_mflops_min", 524);
    gives(OK, refusal(NODE_0));
    chain_set(&chain, "worker_mflops_min", 525);
    gives(NO(NOT_ATTESTED), refusal(NODE_0));
    gives(OK, attest(NODE_0, 16384, 1, 1));
    assert_int_equal(attested(NODE_0)->passed_until_ms, 0);
}

static dsdn_outcome submit_weight(int node, uint64_t weight)
{
    return chain_event(&chain, node, dsdn_EVENT_miner_weight_submitted, &(struct dsdn_ev_miner_weight_submitted){weight});
}

static void weights_1_2_and_4_share_540_tokens(void **unused)
{
    (void)unused;
    static const uint64_t durations[NODES] = {15001, 15000, 3750}, shares[NODES] = {7714285714, 15428571428, 30857142857};
    struct dsdn_state *s = chain_state(&chain);
    uint64_t weight, issued = chain_supply(&chain)->issued;
    struct dsdn_context context = {.state = s, .time_ms = chain.time_ms};
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_economy], 1, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_tariff], 1, NULL), 0);
    dsdn_economy_open(&context);
    chain_set(&chain, "reward_pool", 1000 * TOKEN);
    chain_set(&chain, "supply_cap", INT64_MAX);
    gives(NO(NOT_ATTESTED), submit_weight(NODE_0, 1));
    for (int i = 0; i < NODES; i++) {
        const uint8_t *id = key_bytes(&chain, NODE_0 + i);
        gives(OK, attest(NODE_0 + i, 0, 0, 0));
        benchmark(NODE_0 + i, durations[i], true);
        dsdn_device_edit(s, dsdn_device_find(s, id))->passed_side = 1024;
        chain_set(&chain, "miner_bps", 0);
        assert_false(dsdn_miner_weight_due(s, id, chain.time_ms, &weight));
        chain_set(&chain, "miner_bps", 3000);
        assert_true(dsdn_miner_weight_due(s, id, chain.time_ms, &weight));
        assert_int_equal(weight, 50000000ull << i);
        gives(DSDN_RESULT(CONFLICT), submit_weight(NODE_0 + i, weight + 1));
        gives(OK, submit_weight(NODE_0 + i, weight));
        gives(DSDN_RESULT(NO_EFFECT), submit_weight(NODE_0 + i, weight));
        assert_false(dsdn_miner_weight_due(s, id, chain.time_ms, &weight));
    }
    dsdn_miners_share(s, 540 * TOKEN);

    /* The first collects, the second stops working, and the third lapses. */
    gives(OK, submit_weight(NODE_0, 50000000));
    gives(OK, chain_event(&chain, NODE_0 + 1, dsdn_EVENT_worker_declared, &(struct dsdn_ev_worker_declared){.node_id = key_bytes(&chain, NODE_0 + 1)}));
    assert_int_equal(chain_balance(&chain, matrix_operator(NODE_0 + 1)), shares[1]);
    matrix_pass(8ull * DAY);
    for (int i = 0; i < NODES; i++) assert_int_equal(chain_balance(&chain, matrix_operator(NODE_0 + i)), shares[i]);
    assert_int_equal(chain_supply(&chain)->issued - issued, 540 * TOKEN - 1);
    assert_int_equal(dsdn_mining_at(s, 0)->weight, 0);
    assert_int_equal(s->tables[dsdn_TABLE_mining].live_cnt, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_benchmark_is_passed_in_three_steps), TEST(wrong_slow_and_silent_workers_fail_once_a_day),
        TEST(a_skipped_quarter_is_found),           TEST(scores_and_thresholds),
        TEST(weights_1_2_and_4_share_540_tokens),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
