/* When a node collects under protocol 3.0.0, and how many bytes its receipts put into the log.  The node and the reducers are the
 * real ones; the test stands in for the disk. */
#include "tests/support/money_util.h"
#include "tests/support/pot_util.h"

#include "roles/duties/retire.h"
#include "sinks/node/private.h"

enum { MIB = 1 << 20 };

static struct chain chain;
static struct dsdn_node *node;
static uint64_t log_bytes;  /* of all bundles since the node started */
static uint64_t behind_ms;  /* how far the node's clock is ahead of the log */
static const uint8_t *root; /* NULL: the node sends no heartbeats */
static bool check_hangs;
static struct dsdn_node_job *hanging;

static void start(uint64_t collect_ms)
{
    node = dsdn_node_new(
        &(struct dsdn_node_options){.genesis = chain.log.genesis.hash, .key = &chain.keys[NODE_0], .collect_ms = collect_ms});
    assert_non_null(node);
    log_bytes = behind_ms = 0;
    root = NULL;
}

static void begin(uint32_t owners, uint32_t chunks, uint32_t size)
{
    pot_open(&chain, 1);
    for (uint32_t owner = 1; owner <= owners; owner++) pot_declare(&chain, owner, chunks, size, 400 * TOKEN / owners);
    assert_int_equal(pot_place(&chain, UINT32_MAX), owners * chunks);
}

static int end(void **unused)
{
    (void)unused;
    dsdn_node_free(node);
    chain_close(&chain);
    return 0;
}

static void work(struct dsdn_node_job *job)
{
    if (job->work == WORK_CHECK && check_hangs) {
        hanging = job;
        return;
    }
    if (job->work == WORK_CHECK) {
        job->len = 0; /* no file is missing */
    } else {
        assert_int_equal(job->work, WORK_PROVE);
        job->path_cnt = zero_path(job->size, job->due, job->path);
        job->block_len = DSDN_BLOCK;
        memset(job->block, 0, DSDN_BLOCK);
    }
    dsdn_node_done(node, job, chain.time_ms);
}

/* The node does what it can, its bundle enters the log a second later, and the sequencer signs its receipt. */
static void turn(void)
{
    const struct dsdn_node_view view = {
        .state = chain_state(&chain), .settled = UINT64_MAX, .time_ms = chain.time_ms + behind_ms, .now_ms = chain.time_ms, .root = root};
    struct dsdn_node_out out;
    assert_int_equal(dsdn_node_look(node, &view, NULL), 0);
    while (dsdn_node_next(node, &view, &out))
        if (out.what == DSDN_NODE_SAY)
            assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, out.bundle.bytes, out.bundle.len, NULL), 0);
        else
            work(out.job);
    pot_pass(&chain, 1000);
    log_bytes += chain.log.batch_len - DSDN_BATCH_FIXED_LEN;
    uint32_t row = receipt_of(&chain, NODE_0, DSDN_RECEIPT_OPEN);
    if (row == DSDN_NO_ROW) return;
    receipt_sign(&chain, row);
    log_bytes += chain.log.batch_len - DSDN_BATCH_FIXED_LEN;
}

/* Time passes, and the node has enough turns to be paid.  Returns the number of its paid receipts. */
static uint64_t after(uint64_t ms)
{
    pot_pass(&chain, ms);
    for (int i = 0; i < 8; i++) turn();
    uint32_t row = dsdn_earning_find(chain_state(&chain), key_bytes(&chain, NODE_0));
    return row == DSDN_NO_ROW ? 0 : dsdn_earning_at(chain_state(&chain), row)->receipts;
}

/* 1 TB with three replicas is 2,861,023 MiB.  Prints the figures of docs/explanation/economics.md. */
static void a_terabyte_costs_few_bytes_a_month(void **unused)
{
    static const struct {
        uint32_t nodes, owners, chunks, size; /* chunks: of an owner on one node */
        uint64_t most;
    } cases[] = {{100, 1, 447, 64 * MIB, 570000}, {1000, 1, 45, 64 * MIB, 5700000}, {100, 1788, 1, 16 * MIB, 26600000}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(cases[i].owners, cases[i].chunks, cases[i].size);
        start(0);
        assert_int_equal(after(27 * POT_DAY_MS), 0);
        assert_int_equal(after(POT_DAY_MS), 1);
        assert_int_equal(after(27 * POT_DAY_MS), 1);
        assert_int_equal(pot_now(&chain)->forfeited, 0);
        uint64_t month = log_bytes * cases[i].nodes * 30 / 28;
        print_message("%u nodes, %u owners on each: %llu bytes a receipt, %llu a month\n", cases[i].nodes, cases[i].owners,
                      (unsigned long long)log_bytes, (unsigned long long)month);
        assert_in_range(month, 1, cases[i].most);
        end(unused);
    }
}

static void a_small_reward_waits_six_periods(void **unused)
{
    (void)unused;
    begin(1, 1, MIB);
    start(0);
    assert_int_equal(after(5 * POT_PERIOD_MS), 0);
    assert_int_equal(after(POT_PERIOD_MS), 1);
}

static void a_request_is_met_one_receipt_ahead(void **unused)
{
    (void)unused;
    begin(1, 1, MIB);
    start(DSDN_NODE_ASKED);
    assert_int_equal(after(7 * POT_PERIOD_MS), 0);
    static const uint64_t paid[] = {1, 2, 2};
    for (size_t i = 0; i < sizeof paid / sizeof *paid; i++) {
        dsdn_node_collect(node);
        assert_int_equal(after(POT_DAY_MS), paid[i]);
    }
    assert_int_equal(after(POT_PERIOD_MS), 3);
}

static void a_node_that_might_miss_a_draw_waits(void **unused)
{
    (void)unused;
    begin(1, 16, 64 * MIB);
    start(0);
    check_hangs = true;
    assert_int_equal(after(POT_PERIOD_MS), 0);
    check_hangs = false;
    work(hanging);
    behind_ms = 3600000;
    assert_int_equal(after(1000), 0);
    behind_ms = 0;
    assert_int_equal(after(1000), 1);
}

static void a_node_that_just_lost_a_file_waits(void **unused)
{
    (void)unused;
    begin(1, 16, 64 * MIB);
    start(0);
    assert_int_equal(after(POT_PERIOD_MS - POT_DAY_MS), 0);
    uint64_t collected_ms = pot_now(&chain)->collected_ms;
    pot_pass(&chain, POT_DAY_MS);
    dsdn_node_lost(node, dsdn_chunk_content(dsdn_chunk_at(chain_state(&chain), 0)));
    turn();
    assert_int_equal(pot_now(&chain)->collected_ms, collected_ms);
}

/* ---- moves ---- */

static uint8_t other[32];

static void add_other_node(void)
{
    made_key(1000001, other);
    dsdn_node_ring(chain_state(&chain), chain_node(&chain, other, 1, 0, DSDN_NODE_ACTIVE));
    dsdn_state_settle(chain_state(&chain));
}

static void retire(void)
{
    pot_pass(&chain, POT_DAY_MS);
    gives(OK, chain_event(&chain, ALICE, dsdn_EVENT_node_retiring, &(struct dsdn_ev_node_retiring){key_bytes(&chain, NODE_0), 1}));
}

static void assign_successor(void)
{
    const struct dsdn_ev_replica_assigned e = {
        dsdn_chunk_at(chain_state(&chain), 0)->chunk, other, {(const uint8_t *)"zone", 4}, chain.time_ms + 1000};
    gives(OK, chain_event(&chain, -1, dsdn_EVENT_replica_assigned, &e));
}

/* The sequencer assigns the moves in answer to the same state, so the node has not seen any yet. */
static void a_retiring_node_makes_no_receipt_after_its_last_one(void **unused)
{
    static const uint32_t replicas[] = {16, DSDN_SMALL_NODE + 1};
    for (size_t i = 0; i < sizeof replicas / sizeof *replicas; i++) {
        begin(1, replicas[i], 64 * MIB);
        add_other_node();
        start(0);
        retire();
        assert_int_equal(after(1000), 1);
        assert_int_equal(after(2 * POT_PERIOD_MS), 1);
        assert_int_equal(after(POT_PERIOD_MS), 2); /* the moves never came */
        end(unused);
    }
}

static void a_retiring_node_whose_replicas_cannot_move_keeps_collecting(void **unused)
{
    (void)unused;
    begin(1, 16, 64 * MIB);
    start(0);
    retire();
    assert_int_equal(after(1000), 1);
    assert_int_equal(after(2 * POT_PERIOD_MS), 2);
}

static void only_a_large_node_makes_its_last_receipt_once_moves_may_have_begun(void **unused)
{
    for (uint32_t large = 0; large < 2; large++) {
        begin(1, DSDN_SMALL_NODE + large, 64 * MIB);
        add_other_node();
        start(0);
        retire();
        assert_int_equal(after(3600000), large);
        end(unused);
    }
}

static void a_node_does_not_collect_while_a_released_replica_moves(void **unused)
{
    (void)unused;
    begin(1, 16, 64 * MIB);
    add_other_node();
    pot_pass(&chain, POT_PERIOD_MS);
    const struct dsdn_ev_replica_released e = {dsdn_chunk_at(chain_state(&chain), 0)->chunk, key_bytes(&chain, NODE_0)};
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_replica_released, &e));
    assign_successor();
    start(0);
    assert_int_equal(after(1000), 0);
}

static void set_status(uint8_t status)
{
    const struct dsdn_ev_node_status_set e = {.node_id = key_bytes(&chain, NODE_0), .status = status};
    gives(DSDN_RESULT(OK), chain_event(&chain, -1, dsdn_EVENT_node_status_set, &e));
}

static void a_node_proves_its_replicas_again_before_it_collects(void **unused)
{
    (void)unused;
    begin(1, 16, 64 * MIB);
    pot_pass(&chain, POT_PERIOD_MS - POT_DAY_MS);
    set_status(DSDN_NODE_QUARANTINED);
    pot_pass(&chain, POT_DAY_MS);
    assert_int_not_equal(pot_now(&chain)->lost, 0);
    start(0);
    assert_int_equal(after(1000), 1);
    assert_int_equal(pot_now(&chain)->forfeited, 0);
}

static struct dsdn_node_job *next_job(void)
{
    const struct dsdn_node_view view = {.state = chain_state(&chain), .settled = UINT64_MAX, .time_ms = chain.time_ms, .now_ms = chain.time_ms};
    struct dsdn_node_out out;
    assert_int_equal(dsdn_node_look(node, &view, NULL), 0);
    do assert_true(dsdn_node_next(node, &view, &out));
    while (out.what != DSDN_NODE_WORK);
    return out.job;
}

static void a_node_out_of_service_restores_the_file_of_a_protected_replica(void **unused)
{
    (void)unused;
    begin(1, 1, MIB);
    set_status(DSDN_NODE_QUARANTINED);
    pot_pass(&chain, POT_DAY_MS);
    dsdn_chunk_edit(chain_state(&chain), 0)->live_cnt = 1; /* as if it had been rebuilt elsewhere */
    start(0);
    struct dsdn_node_job *job = next_job();
    assert_int_equal(job->work, WORK_CHECK);
    assert_int_equal(job->len, 1);
    dsdn_node_done(node, job, chain.time_ms); /* the file stays in the list, so it is missing */
    job = next_job();
    assert_int_equal(job->work, WORK_RESERVE); /* the first step of a fetch */
    job->code = DSDN_E_NO_SPACE;
    dsdn_node_done(node, job, chain.time_ms);
    dsdn_chunk_edit(chain_state(&chain), 0)->live_cnt = 0;
}

/* ---- the subsidy, with the windows, heartbeats and receipt period of a public network ---- */

/* NODE_0 offers 2 GiB, and is the only node. */
static void begin_subsidy(void)
{
    static const uint8_t any_root[32];
    money_open(&chain, QUARTER_MS, QUARTER_MS, true);
    dsdn_engine_observe(chain.log.engine, NULL, NULL);
    chain_set(&chain, "subsidy_pool", 100 * MILLION);
    struct dsdn_state *s = chain_state(&chain);
    for (uint32_t row = 0; row < NODES; row++) {
        dsdn_node_edit(s, row)->capacity_gb = row ? 0 : 2;
        dsdn_node_ring(s, row);
        dsdn_state_settle(s);
    }
    start(0);
    root = any_root;
}

static void upload(uint32_t chunks)
{
    pot_declare(&chain, 1, chunks, 64 * MIB, 400 * TOKEN);
    assert_int_equal(pot_place(&chain, UINT32_MAX), chunks);
}

static const struct dsdn_row_service *service_after(uint32_t days)
{
    for (uint32_t window = 0; window < 96 * days; window++) {
        const struct dsdn_ev_validator_reported report = money_report(&chain, 0);
        chain_add(&chain, VALIDATOR, dsdn_EVENT_validator_reported, &report);
        turn();
        pot_pass(&chain, dsdn_clock_wall(chain_state(&chain), report.window_end) - chain.time_ms);
    }
    chain.nonces[NODE_0] = dsdn_sys_nonce_at(chain_state(&chain), dsdn_sys_nonce_find(chain_state(&chain), key_bytes(&chain, NODE_0)))->highest;
    return dsdn_service_at(chain_state(&chain), 0);
}

static void a_node_claims_its_subsidy_every_month(void **unused)
{
    (void)unused;
    begin_subsidy();
    upload(16);
    const struct dsdn_row_service *service = service_after(31);
    uint64_t earned = dsdn_earning_at(chain_state(&chain), 0)->units, balance = chain_balance(&chain, ALICE);
    assert_int_equal(service->claim_month, 1);
    assert_int_equal(service->last_windows, 2881);
    assert_int_equal(service->last_earned, earned);
    assert_int_equal(service->claim, (TOKEN - earned) * 70 / 100); /* the target of 1 GiB is 1 token */
    assert_int_equal(service_after(7)->paid, (TOKEN - earned) * 70 / 100);
    assert_int_equal(chain_balance(&chain, ALICE), balance + service->paid);
    assert_int_equal(service_after(23)->claim_month, 2);
}

static void a_node_collects_early_if_its_subsidy_needs_a_receipt(void **unused)
{
    (void)unused;
    begin_subsidy();
    service_after(5);
    upload(24);
    assert_int_equal(service_after(24)->proven_month, 0);
    assert_int_equal(service_after(2)->claim_month, 1);
    assert_int_equal(dsdn_earning_at(chain_state(&chain), 0)->receipts, 1);
}

static void a_missed_draw_costs_the_subsidy(void **unused)
{
    (void)unused;
    begin_subsidy();
    upload(16);
    service_after(1);
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_reward_collected, &(struct dsdn_ev_reward_collected){key_bytes(&chain, NODE_0)}));
    receipt_sign(&chain, receipt_of(&chain, NODE_0, DSDN_RECEIPT_OPEN));
    for (int window = 0; window < 6; window++) pot_pass(&chain, QUARTER_MS);
    assert_int_equal(dsdn_service_at(chain_state(&chain), 0)->faults, 1);
    assert_int_equal(dsdn_service_at(chain_state(&chain), 0)->proven_month, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_terabyte_costs_few_bytes_a_month),
                                       cmocka_unit_test_teardown(a_small_reward_waits_six_periods, end),
                                       cmocka_unit_test_teardown(a_request_is_met_one_receipt_ahead, end),
                                       cmocka_unit_test_teardown(a_node_that_might_miss_a_draw_waits, end),
                                       cmocka_unit_test_teardown(a_node_that_just_lost_a_file_waits, end),
                                       cmocka_unit_test(a_retiring_node_makes_no_receipt_after_its_last_one),
                                       cmocka_unit_test_teardown(a_retiring_node_whose_replicas_cannot_move_keeps_collecting, end),
                                       cmocka_unit_test(only_a_large_node_makes_its_last_receipt_once_moves_may_have_begun),
                                       cmocka_unit_test_teardown(a_node_does_not_collect_while_a_released_replica_moves, end),
                                       cmocka_unit_test_teardown(a_node_proves_its_replicas_again_before_it_collects, end),
                                       cmocka_unit_test_teardown(a_node_out_of_service_restores_the_file_of_a_protected_replica, end),
                                       cmocka_unit_test_teardown(a_node_claims_its_subsidy_every_month, end),
                                       cmocka_unit_test_teardown(a_node_collects_early_if_its_subsidy_needs_a_receipt, end),
                                       cmocka_unit_test_teardown(a_missed_draw_costs_the_subsidy, end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
