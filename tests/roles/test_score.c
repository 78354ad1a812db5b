/* The scheduler's score, its candidates and the downgrade (docs/rules/work.md). */
#include "tests/support/rent_util.h"

#include "roles/work/queries.h"
#include "roles/work/score.h"

#define ONE DSDN_SCORE_ONE

static struct chain chain;
static uint8_t module[32];
static const uint8_t zero[32], hash[32] = {7};

static struct dsdn_state *state(void)
{
    return chain_state(&chain);
}

static struct dsdn_row_node *node(int person)
{
    return dsdn_node_edit(state(), dsdn_node_find(state(), key_bytes(&chain, person)));
}

static struct dsdn_row_worker *worker(int person)
{
    return dsdn_worker_edit(state(), dsdn_worker_find(state(), key_bytes(&chain, person)));
}

/* Three equal workers with four slots, 4 CPUs and 8 GiB.  The minimum stakes are 5 and 50 tokens. */
static void open_workers(uint8_t version)
{
    struct file f;
    rent_open(&chain, (struct chain_options){.version = version, .parameters = {{"row_fee", 0}, {"storage_price", 0}}});
    chain_set(&chain, "stake_min_reguler", 5 * TOKEN);
    chain_set(&chain, "stake_min_datacenter", 50 * TOKEN);
    for (int n = NODE_0; n < NODE_0 + NODES; n++) {
        struct dsdn_ev_worker_declared e = {.node_id = key_bytes(&chain, n), .slots = 4, .programs = 1, .cpu = 4, .memory_mb = 8192};
        gives(OK, chain_deposit(&chain, ALICE, e.node_id, 1, 5 * TOKEN));
        gives(OK, chain_event(&chain, n, dsdn_EVENT_worker_declared, &e));
    }
    file_make(&f, BOB, 1);
    gives(OK, file_declare(&chain, &f, 3));
    dsdn_object_key(key_bytes(&chain, BOB), f.id, module);
}

static void stake(int person, uint64_t tokens)
{
    gives(OK, chain_deposit(&chain, ALICE, key_bytes(&chain, person), 1, tokens * TOKEN));
}

static int64_t score(int person, uint32_t idle)
{
    return dsdn_work_score(state(), worker(person), node(person), idle, chain.time_ms);
}

static int person_of(uint32_t worker_row)
{
    return person_of_node(&chain, dsdn_node_find(state(), dsdn_worker_at(state(), worker_row)->node));
}

/* How many of 600 workloads would go to this node. */
static uint32_t share_of(int person, bool heavy)
{
    struct dsdn_row_workload w = {.kind = DSDN_WORK_WASM, .cpu = 1, .memory_mb = 64, .steps_max = heavy ? 1ull << 33 : 1000};
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < 600; i++) {
        dsdn_store32(w.workload, i);
        cnt += person_of(dsdn_work_plan(state(), &w, chain.time_ms, NULL)) == person;
    }
    return cnt;
}

/* Computed by the series of ln((1 + z) / (1 - z)), which has nothing in common with the squaring. */
static long double exact_log2(uint64_t a, uint64_t b)
{
    long double x = (long double)a / (long double)b, whole = 0, sum = 0;
    while (x >= 2) x /= 2, whole++;
    long double z = (x - 1) / (x + 1), power = z;
    for (int i = 1; i < 41; i += 2) {
        sum += power / i;
        power *= z * z;
    }
    return whole + 2 * sum / 0.693147180559945309417232L;
}

static void log2_is_within_its_bound(void **unused)
{
    (void)unused;
    assert_int_equal(dsdn_log2_ratio(500, 500), 0);
    assert_int_equal(dsdn_log2_ratio(499, 500), 0);
    assert_int_equal(dsdn_log2_ratio(500, 0), 0);
    assert_int_equal(dsdn_log2_ratio(1000, 500), ONE);
    assert_int_equal(dsdn_log2_ratio(1ull << 63, 1), 63 * ONE);
    assert_int_equal(dsdn_log2_ratio(1500, 500), 6807362048);
    assert_int_equal(dsdn_log2_ratio(UINT64_MAX, UINT64_MAX - 1), 0);
    uint64_t x = 1;
    for (uint32_t i = 0; i < 100000; i++) {
        x = x * 6364136223846793005u + 1442695040888963407u;
        uint64_t a = x >> (i % 48) | 1, b = (x * x >> (i / 48 % 64)) % a + 1;
        long double error = exact_log2(a, b) - (long double)dsdn_log2_ratio(a, b) / ONE;
        assert_true(error > -1e-15L && error < 1.0L / (1 << 24));
    }
}

static void golden_scores(void **unused)
{
    (void)unused;
    open_workers(5);
    assert_int_equal(score(NODE_0, 4), 1400 * ONE); /* 4 * 250 + 8 * 50 */
    assert_int_equal(score(NODE_0, 1), 350 * ONE);
    node(NODE_0)->used_bytes = 25ull << 30;
    assert_int_equal(score(NODE_0, 0), -250 * ONE);
    stake(NODE_0, 5);
    assert_int_equal(score(NODE_0, 4), 2150 * ONE);
    chain_set(&chain, "schedule_stake", 0);
    assert_int_equal(score(NODE_0, 4), 1150 * ONE);
    chain_set(&chain, "schedule_stake", 1000);

    /* Exaggeration counts only as far as the stake backs it. */
    gives(OK, chain_event(&chain, NODE_0 + 1, dsdn_EVENT_worker_declared, (struct dsdn_ev_worker_declared[]){rent_worker(&chain, NODE_0 + 1)}));
    assert_int_equal(score(NODE_0 + 1, 16), 4100 * ONE); /* 8 * 250 + 32 * 50 + 500 */

    stake(NODE_0 + 2, 45);
    node(NODE_0 + 2)->node_class = 1;
    assert_int_equal(score(NODE_0 + 2, 4), 1900 * ONE);
    assert_int_equal(dsdn_table_reserve(&state()->tables[dsdn_TABLE_device], 1, NULL), 0);
    struct dsdn_row_device *a = dsdn_device_edit(state(), dsdn_device_insert(state(), key_bytes(&chain, NODE_0 + 2)));
    a->duration_ms = 4000;
    assert_int_equal(score(NODE_0 + 2, 4), 1900 * ONE);
    a->passed_until_ms = chain.time_ms; /* a benchmark counts until just before that time */
    assert_int_equal(score(NODE_0 + 2, 4), 1900 * ONE);
    a->passed_until_ms++;
    assert_int_equal(score(NODE_0 + 2, 4), 2150 * ONE);
    chain_close(&chain);
}

static void the_best_score_attracts_only_some_work(void **unused)
{
    (void)unused;
    open_workers(4);
    stake(NODE_0, 500);
    uint32_t plain = share_of(NODE_0, false);
    chain_close(&chain);

    open_workers(5);
    assert_int_equal(share_of(NODE_0, false), plain); /* equal scores */
    stake(NODE_0, 500);
    assert_in_range(share_of(NODE_0, false), plain + 100, 500);
    chain_set(&chain, "schedule_candidates", 1);
    assert_int_equal(share_of(NODE_0, false), plain);
    chain_set(&chain, "schedule_candidates", 8);
    assert_int_equal(share_of(NODE_0, false), 600);
    worker(NODE_0)->busy = 4; /* a free slot comes before any score */
    assert_int_equal(share_of(NODE_0, false), 0);
    chain_close(&chain);
}

static void sold_slots_are_not_scheduled(void **unused)
{
    (void)unused;
    open_workers(5);
    uint32_t whole = share_of(NODE_0, false);
    assert_int_equal(dsdn_table_reserve(&state()->tables[dsdn_TABLE_seller], 1, NULL), 0);
    struct dsdn_row_seller *seller = dsdn_seller_edit(state(), dsdn_seller_insert(state(), key_bytes(&chain, NODE_0)));
    assert_true(whole > 100);
    seller->sold = 4;
    worker(NODE_0 + 1)->busy = worker(NODE_0 + 2)->busy = 15;
    assert_int_equal(share_of(NODE_0, false), 0);
    seller->sold = 3;
    assert_int_equal(share_of(NODE_0, false), 600);
    chain_close(&chain);
}

/* Submits a heavy workload at which `failures` nodes fail before one completes it.  Returns the first node. */
static int run_heavy(uint32_t failures)
{
    static uint8_t name[32];
    uint8_t key[32];
    int first = 0;
    name[0]++;
    struct dsdn_ev_workload_submitted e = {.workload = name, .kind = DSDN_WORK_WASM, .module = module, .input = zero, .store = zero,
                                           .program = hash, .input_hash = hash, .state_root_before = hash, .steps_max = 1ull << 33, .cpu = 1,
                                           .memory_mb = 64, .deadline = chain.time_ms + 30000, .max_fee = {0, TOKEN}};
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
    dsdn_work_key(key_bytes(&chain, CAROL), name, key);
    for (uint32_t i = 0; i < DSDN_WORK_TRIES && i <= failures; i++) {
        int n = person_of_node(&chain, dsdn_work_planned(state(), dsdn_workload_find(state(), key), chain.time_ms));
        struct dsdn_ev_execution_committed result = {key, hash, hash, hash, hash, hash, .instructions = 2};
        if (!i) first = n;
        gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_assigned, &(struct dsdn_ev_workload_assigned){key, key_bytes(&chain, n), e.deadline}));
        gives(OK, i < failures ? chain_event(&chain, n, dsdn_EVENT_workload_failed, &(struct dsdn_ev_workload_failed){key, 1})
                               : chain_event(&chain, n, dsdn_EVENT_execution_committed, &result));
    }
    return first;
}

static bool downgraded(void)
{
    return dsdn_work_downgraded(state(), key_bytes(&chain, NODE_0), chain.time_ms);
}

static void open_with_datacenter(uint8_t version)
{
    open_workers(version);
    stake(NODE_0, 45);
    node(NODE_0)->node_class = 1;
    assert_int_equal(share_of(NODE_0, true), 600);
}

static void three_failures_downgrade(void **unused)
{
    (void)unused;
    open_with_datacenter(5);
    chain_set(&chain, "downgrade_ms", 100000);
    for (int i = 0; i < 3; i++) assert_int_equal(run_heavy(DSDN_WORK_TRIES), NODE_0); /* nobody could run these */
    for (int i = 0; i < 2; i++) assert_int_equal(run_heavy(1), NODE_0);
    assert_int_equal(run_heavy(0), NODE_0); /* starts the count again */
    for (int i = 0; i < 2; i++) assert_int_equal(run_heavy(1), NODE_0);
    assert_false(downgraded());
    assert_int_equal(run_heavy(1), NODE_0);
    assert_true(downgraded());
    assert_int_equal(score(NODE_0, 4), 0);
    assert_int_equal(share_of(NODE_0, true), 0);
    worker(NODE_0 + 1)->busy = worker(NODE_0 + 2)->busy = 4;
    assert_int_equal(run_heavy(0), NODE_0);
    assert_true(downgraded()); /* a result does not end it */
    chain_at(&chain, chain.time_ms + 100000);
    assert_int_equal(score(NODE_0, 4), 1900 * ONE);
    assert_int_equal(run_heavy(0), NODE_0);
    assert_int_equal(state()->tables[dsdn_TABLE_downgrade].live_cnt, 0);
    chain_close(&chain);

    open_with_datacenter(4);
    for (int i = 0; i < 4; i++) assert_int_equal(run_heavy(1), NODE_0);
    assert_int_equal(state()->tables[dsdn_TABLE_downgrade].live_cnt, 0);
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(log2_is_within_its_bound), cmocka_unit_test(golden_scores),
                                       cmocka_unit_test(the_best_score_attracts_only_some_work), cmocka_unit_test(sold_slots_are_not_scheduled),
                                       cmocka_unit_test(three_failures_downgrade)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
