/* From protocol 6.0.0 on, a claimed GPU counts only with a GPU benchmark (docs/rules/attestation.md). */
#include "tests/support/matrix_util.h"

#include "tests/support/gpu_bench.h"

enum { SIDE = 32, MINUTE = 60000, DAY = 86400000, RTX_4090 = 0x10DE2684 };

static struct product product;
static const uint8_t driver[32] = {7}, model[4] = {0x10, 0xDE, 0x26, 0x84};

static void claim(uint32_t pci)
{
    struct dsdn_ev_attestation_submitted e = {{(const uint8_t *)"RTX 4090", 8}, 24564, 89, driver, pci, pci};
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_attestation_submitted, &e));
}

/* The worker claims a listed model with a listed driver.  The network asks only for memory. */
static int setup(void **unused)
{
    (void)unused;
    matrix_open();
    struct dsdn_state *s = chain_state(&chain);
    dsdn_sys_head_edit(s, 0)->version = DSDN_PROTOCOL(6, 0, 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_listed_device], 1, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_listed_driver], 1, NULL), 0);
    dsdn_listed_device_insert(s, model);
    dsdn_listed_driver_insert(s, driver);
    dsdn_state_settle(s);
    chain_set(&chain, "bench_side", SIDE);
    chain_set(&chain, "worker_vram_mb_min", 16384);
    product = product_new(SIDE, SIDE, SIDE);
    claim(RTX_4090);
    return 0;
}

static int teardown(void **unused)
{
    (void)unused;
    product_free(&product);
    chain_close(&chain);
    return 0;
}

static void list_time(uint32_t ms)
{
    dsdn_listed_device_edit(chain_state(&chain), 0)->bench_ms = ms;
}

#define EXPECT(points, outcome)                                                                              \
    do {                                                                                                     \
        const uint8_t *id = key_bytes(&chain, NODE_0);                                                       \
        assert_int_equal(dsdn_attestation_score(chain_state(&chain), id, chain.time_ms), points);            \
        gives(outcome, dsdn_attestation_refusal(chain_state(&chain), id, chain.time_ms));                    \
    } while (0)

static void open_entries(void)
{
    matrix_pass(MINUTE);
    struct dsdn_ev_bench_opened e = bench_opening(NODE_0, &product);
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_bench_opened, &e));
}

/* No time passes, as with a coarse clock. */
static void basic_benchmark(void)
{
    gives(OK, bench_issue(NODE_0));
    dsdn_bench_matrices(attested(NODE_0)->seed, SIDE, product.a, product.bt);
    product_compute(&product);
    gives(OK, bench_commit(NODE_0, &product));
    open_entries();
}

static void gpu_benchmark(uint64_t ms, uint32_t skipped_rounds)
{
    uint8_t seed[32], root[32];
    chain_set(&chain, "gpu_mflops_min", 1);
    gives(OK, bench_issue(NODE_0));
    assert_int_equal(attested(NODE_0)->gpu_side, SIDE);
    dsdn_bench_gpu_seed(attested(NODE_0)->seed, seed);
    gpu_bench_result(seed, SIDE, attested(NODE_0)->gpu_rounds - skipped_rounds, product.c);
    dsdn_matrix_root(product.c, product_len(&product), root);
    chain.time_ms += ms;
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_bench_result_submitted,
                          &(struct dsdn_ev_bench_result_submitted){seed, root}));
    open_entries();
}

static void neither_a_claim_nor_a_basic_benchmark_makes_a_gpu(void **unused)
{
    (void)unused;
    EXPECT(10, NO(NOT_ATTESTED));
    basic_benchmark();
    EXPECT(40, NO(NOT_ATTESTED));
    list_time(3000);
    chain_set(&chain, "gpu_mflops_min", 1);
    EXPECT(40, NO(NOT_ATTESTED));
    chain_set(&chain, "worker_vram_mb_min", 0);
    chain_set(&chain, "worker_score_min", 40);
    EXPECT(40, OK);
    assert_int_equal(attested(NODE_0)->next_ms, attested(NODE_0)->issued_ms + DAY);
    assert_int_equal(attested(NODE_0)->passed_until_ms, attested(NODE_0)->issued_ms + 8ull * DAY);
}

static void the_gpu_benchmark_is_large_whatever_the_basic_one_is(void **unused)
{
    static const uint32_t cases[][3] = {
        {4096, 30000, 655}, {256, 30000, 655}, {5, 15000, 328}, {256, 600000, 4096}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        chain_set(&chain, "bench_side", cases[i][0]);
        chain_set(&chain, "bench_ms", cases[i][1]);
        gives(OK, bench_issue(NODE_0));
        assert_int_equal(attested(NODE_0)->gpu_side, 4096);
        assert_int_equal(attested(NODE_0)->gpu_rounds, cases[i][2]);
        matrix_pass(DAY);
    }
}

static void a_gpu_counts_while_its_benchmark_fits_the_listed_model(void **unused)
{
    (void)unused;
    gpu_benchmark(10000, 0);
    EXPECT(100, OK);
    assert_int_equal(dsdn_attestation_mflops(attested(NODE_0)), 3);
    assert_int_equal(dsdn_attestation_round_ms(attested(NODE_0)), 22);
    list_time(999);
    EXPECT(40, NO(NOT_ATTESTED));
    list_time(1000);
    chain_set(&chain, "gpu_mflops_min", 4);
    EXPECT(40, NO(NOT_ATTESTED));
    chain_set(&chain, "gpu_mflops_min", 3);
    chain_at(&chain, attested(NODE_0)->passed_until_ms - 1);
    EXPECT(100, OK);
    matrix_pass(1);
    EXPECT(10, NO(NOT_ATTESTED));
    basic_benchmark();
    EXPECT(40, NO(NOT_ATTESTED));
}

static void a_pass_does_not_carry_over_from_an_unlisted_model(void **unused)
{
    (void)unused;
    claim(RTX_4090 + 1);
    gpu_benchmark(1000, 0);
    EXPECT(40, NO(NOT_ATTESTED));
    claim(RTX_4090);
    EXPECT(10, NO(NOT_ATTESTED));
}

static void one_skipped_round_fails(void **unused)
{
    (void)unused;
    gpu_benchmark(1000, 1);
    EXPECT(10, NO(NOT_ATTESTED));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

/* The check works in slices of rows and in groups of rounds.  Only the drawn entries are computed here. */
static void long_rows_and_many_rounds_are_checked_exactly(void **unused)
{
    enum { LONG = 545, ROUNDS = 1030 };
    static uint8_t a[LONG][LONG], bt[LONG][LONG], c[LONG * LONG][4], masks[ROUNDS][LONG], proof[DSDN_BENCH_OPENING_MAX];
    uint8_t seed[32] = {1}, draw[36] = {2}, hash[32], row[LONG];
    (void)unused;
    dsdn_bench_matrices(seed, LONG, (uint8_t *)a, (uint8_t *)bt);
    for (uint32_t round = 0; round < ROUNDS; round++) dsdn_bench_mask(seed, LONG, round, masks[round]);
    for (uint32_t rounds = 0; rounds <= ROUNDS; rounds += ROUNDS) {
        for (draw[32] = 0; draw[32] < DSDN_BENCH_ENTRIES; draw[32]++) {
            dsdn_sha256(draw, sizeof draw, hash);
            size_t entry = dsdn_load64(hash) % sizeof a, i = entry / LONG, j = entry % LONG;
            uint32_t value = rounds ? 0 : (uint32_t)dsdn_matrix_entry(a[i], bt[j], LONG);
            for (uint32_t round = 0; round < rounds; round++) {
                for (size_t t = 0; t < LONG; t++) row[t] = a[i][t] ^ masks[round][t];
                value = dsdn_bench_fold(value, dsdn_matrix_entry(row, bt[j], LONG));
            }
            dsdn_store32(c[entry], value);
        }
        dsdn_matrix_root((uint8_t *)c, sizeof c, hash);
        const struct dsdn_view opening = {proof, dsdn_bench_opening_build(draw, LONG, (uint8_t *)c, proof)};
        assert_int_equal(dsdn_bench_rounds_judge(seed, draw, LONG, rounds, hash, opening), DSDN_ENTRY_CORRECT);
        assert_int_equal(dsdn_bench_rounds_judge(seed, draw, LONG, rounds + 1, hash, opening), DSDN_ENTRY_WRONG);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(neither_a_claim_nor_a_basic_benchmark_makes_a_gpu),
        TEST(the_gpu_benchmark_is_large_whatever_the_basic_one_is),
        TEST(a_gpu_counts_while_its_benchmark_fits_the_listed_model),
        TEST(a_pass_does_not_carry_over_from_an_unlisted_model),
        TEST(one_skipped_round_fails),
        cmocka_unit_test(long_rows_and_many_rounds_are_checked_exactly),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
