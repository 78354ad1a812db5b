/* Matrix workloads: submission, keepers and refutation (docs/rules/matrix.md). */
#include "tests/support/matrix_util.h"

#include "roles/book/queries.h"

enum { MINUTE = 60000, HOUR = 60 * MINUTE };

static struct product product;
static uint8_t key[32];

static int setup(void **unused)
{
    (void)unused;
    matrix_open();
    product = product_new(7, 300, 45); /* rows cross blocks, and each matrix ends in a short block */
    product_compute(&product);
    product_store(&product);
    return 0;
}

static int teardown(void **unused)
{
    (void)unused;
    product_free(&product);
    chain_close(&chain);
    return 0;
}

static const struct dsdn_row_workload *work(void)
{
    return dsdn_workload_at(chain_state(&chain), dsdn_workload_find(chain_state(&chain), key));
}

static const struct dsdn_row_matrix_task *task(void)
{
    return dsdn_matrix_task_of(chain_state(&chain), key);
}

static uint64_t stake_of(int node)
{
    return dsdn_stake_of(chain_state(&chain), key_bytes(&chain, node), key_bytes(&chain, matrix_operator(node)), 1);
}

static int compute(void)
{
    int node = product_start(&product, key);
    matrix_pass(1000);
    gives(OK, product_commit(node, key, product.c, product_len(&product)));
    return node;
}

static dsdn_outcome refute(int by, uint32_t i, uint32_t j)
{
    struct dsdn_ev_entry_refuted e = product_refutation(&product, key, i, j);
    return chain_event(&chain, by, dsdn_EVENT_entry_refuted, &e);
}

static dsdn_outcome hold(int by)
{
    return chain_event(&chain, by, dsdn_EVENT_result_held, &(struct dsdn_ev_result_held){key});
}

static int other_than(int node, int nth)
{
    return NODE_0 + (node - NODE_0 + nth) % NODES;
}

static void malformed_submissions_cost_nothing(void **unused)
{
    (void)unused;
    static const struct dsdn_matrix_sides invalid[] = {{0, 300, 45}, {7, 0, 45}, {7, 300, 4097}}, other[] = {{8, 300, 45}, {7, 300, 44}};
    uint64_t balance = chain_balance(&chain, BOB);
    struct product p = product;
    for (int i = 0; i < 3; i++) p.sides = invalid[i], gives(NO(MATRIX_SHAPE), product_submit(&p, key));
    for (int i = 0; i < 2; i++) p.sides = other[i], gives(NO(MATRIX_INPUT), product_submit(&p, key));
    dsdn_chunk_edit(chain_state(&chain), 0)->live_cnt = 0;
    gives(NO(MATRIX_INPUT), product_submit(&product, key));
    assert_int_equal(chain_balance(&chain, BOB), balance);
}

/* The object stays if its chunk is deleted, or if it is declared again with other chunks. */
static void either_factor_can_go_without_its_object(void **unused)
{
    (void)unused;
    struct dsdn_state *s = chain_state(&chain);
    gives(OK, product_submit(&product, key));
    for (int i = 0; i < 4; i++) {
        struct dsdn_row_chunk *chunk = dsdn_chunk_edit(s, dsdn_chunk_find(s, i % 2 ? task()->b_chunk : task()->a_chunk));
        const struct dsdn_row_chunk before = *chunk;
        assert_false(dsdn_work_inputs_gone(s, work()));
        if (i < 2) chunk->deleted = 1;
        if (i >= 2) chunk->life++;
        assert_true(dsdn_work_inputs_gone(s, work()));
        *chunk = before;
    }
}

/* This is how a factor with a false root ends: no worker can fetch it. */
static void a_product_that_no_worker_computes_is_refunded(void **unused)
{
    (void)unused;
    uint64_t balance = chain_balance(&chain, BOB);
    int node = product_start(&product, key);
    gives(NO(COMMITMENT_SHAPE), product_commit(node, key, product.c, product_len(&product) - 4));
    gives(OK, chain_event(&chain, node, dsdn_EVENT_workload_failed, &(struct dsdn_ev_workload_failed){key, 1}));
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_workload_cancelled, &(struct dsdn_ev_workload_cancelled){key}));
    assert_int_equal(chain_balance(&chain, BOB), balance);
    matrix_pass((uint64_t)DSDN_SETTING(chain_state(&chain), claim_ms));
    assert_null(task());
}

static void a_right_result_cannot_be_refuted(void **unused)
{
    (void)unused;
    int node = compute();
    for (uint32_t i = 0; i < product.sides.m; i++)
        for (uint32_t j = 0; j < product.sides.n; j++) {
            struct dsdn_ev_entry_refuted e = product_refutation(&product, key, i, j);
            gives(NO(ENTRY_CORRECT), refutation_reduce(&e));
            e.column = (j + 1) % product.sides.n; /* the blocks of one entry, offered for another */
            assert_int_not_equal(refutation_reduce(&e), OK);
        }
    struct dsdn_ev_entry_refuted e = product_refutation(&product, key, 3, 44);
    uint8_t *proof = (uint8_t *)e.proof.bytes;
    for (size_t at = 0, len = e.proof.len; at < len; at++) {
        proof[at] ^= 0x80;
        gives(NO(PROOF_PATH), refutation_reduce(&e));
        proof[at] ^= 0x80;
        e.proof.len = at;
        gives(NO(PROOF_PATH), refutation_reduce(&e));
        e.proof.len = len;
    }
    e.proof.len++;
    gives(NO(PROOF_PATH), refutation_reduce(&e));
    e.row = product.sides.m;
    gives(NO(MATRIX_SHAPE), refutation_reduce(&e));
    assert_int_equal(stake_of(node), MATRIX_STAKE);
}

/* The largest sum, and the largest proof of a product that is quick to hash. */
static void extreme_entries_are_exact(void **unused)
{
    (void)unused;
    product_free(&product);
    product = product_new(3, 4096, 2);
    memset(product.a, 0x80, 3 * 4096);
    memset(product.bt, 0x80, 4096);
    memset(product.bt + 4096, 0x7F, 4096);
    product_compute(&product);
    assert_int_equal(dsdn_load32(product.c), 1 << 26);
    product_store(&product);
    compute();
    gives(NO(ENTRY_CORRECT), refute(DAVE, 2, 0));
    gives(NO(ENTRY_CORRECT), refute(DAVE, 2, 1));
}

/* Each result is written into the row execution of one workload, which saves 30,000 signed batches. */
static void ten_thousand_changed_entries_are_all_refuted(void **unused)
{
    (void)unused;
    struct dsdn_state *s = chain_state(&chain);
    compute();
    const struct dsdn_row_execution right = *dsdn_execution_at(s, dsdn_execution_find(s, key));
    for (uint32_t trial = 0; trial < 10000; trial++) {
        uint32_t entry = trial % (7 * 45), bit = trial / (7 * 45), before = dsdn_load32(product.c + 4 * entry);
        dsdn_store32(product.c + 4 * entry, before ^ 1u << bit);
        assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_execution], 1, NULL), 0);
        struct dsdn_row_execution *x = dsdn_execution_edit(s, trial ? dsdn_execution_insert(s, key) : dsdn_execution_find(s, key));
        *x = right;
        dsdn_matrix_root(product.c, product_len(&product), x->output_hash);
        struct dsdn_ev_entry_refuted e = product_refutation(&product, key, entry / 45, entry % 45);
        gives(OK, refutation_reduce(&e));
        assert_int_equal(dsdn_execution_find(s, key), DSDN_NO_ROW);
        dsdn_store32(product.c + 4 * entry, before);
    }
}

static void a_refutation_refunds_slashes_and_rewards(void **unused)
{
    (void)unused;
    uint64_t balance = chain_balance(&chain, BOB);
    product.c[4 * (2 * 45 + 9)]++;
    int node = compute(), watcher = other_than(node, 1);
    gives(NO(ENTRY_CORRECT), refute(watcher, 2, 8));
    gives(OK, refute(watcher, 2, 9));
    gives(NO(RESULT_FINAL), refute(watcher, 2, 9));
    assert_int_equal(chain_balance(&chain, BOB), balance);
    assert_int_equal(stake_of(node), 475 * TOKEN);
    assert_int_equal(chain_balance(&chain, matrix_operator(watcher)), 25 * TOKEN / 10);
}

static void the_third_refutation_bans(void **unused)
{
    (void)unused;
    uint8_t keys[3][32];
    for (int node = NODE_0 + 1; node < NODE_0 + NODES; node++)
        gives(OK, chain_event(&chain, node, dsdn_EVENT_worker_declared, &(struct dsdn_ev_worker_declared){.node_id = key_bytes(&chain, node)}));
    product.c[0]++;
    for (int i = 0; i < 3; i++) compute(), memcpy(keys[i], key, 32);
    for (int i = 0; i < 3; i++) {
        memcpy(key, keys[i], 32);
        gives(OK, refute(DAVE, 0, 0));
        assert_int_equal(chain_node_at(&chain, key_bytes(&chain, NODE_0))->status, i < 2 ? DSDN_NODE_QUARANTINED : DSDN_NODE_BANNED);
    }
}

/* Bills and claims the result, and returns the receipt's row. */
static uint32_t claim(int node)
{
    struct dsdn_ev_usage_proof_submitted usage = {.workload = key, .period_start = work()->assigned_ms, .period_end = work()->done_ms};
    gives(OK, chain_event(&chain, node, dsdn_EVENT_usage_proof_submitted, &usage));
    uint32_t receipt = receipt_of(&chain, node, DSDN_RECEIPT_OPEN);
    receipt_sign(&chain, receipt);
    gives(OK, receipt_claim(&chain, node, receipt, NULL));
    return receipt;
}

static void the_time_for_challenges_starts_when_a_keeper_holds_the_result(void **unused)
{
    (void)unused;
    struct dsdn_state *s = chain_state(&chain);
    int node = compute(), keeper = other_than(node, 1);
    uint32_t receipt = claim(node);
    gives(DSDN_RESULT(NOT_AUTHORISED), hold(keeper)); /* not drawn yet */
    matrix_pass(MINUTE);
    assert_int_equal(task()->keepers_len, 64);
    assert_true(dsdn_matrix_keeper_due(task(), key_bytes(&chain, keeper)));
    gives(DSDN_RESULT(NOT_AUTHORISED), hold(node));
    matrix_pass(HOUR - 1);
    gives(OK, hold(keeper));
    gives(DSDN_RESULT(NO_EFFECT), hold(keeper));
    gives(DSDN_RESULT(NO_EFFECT), hold(BOB));
    uint64_t until = dsdn_work_until(s, key);
    assert_int_equal(until, chain.time_ms + HOUR + 4 * 7 * 45 * 600000 / (1 << 20));
    chain_at(&chain, until - 1);
    assert_int_equal(dsdn_receipt_at(s, receipt)->state, DSDN_RECEIPT_CLAIMED);
    assert_true(dsdn_matrix_keeps(s, task(), key_bytes(&chain, keeper)));
    chain_at(&chain, until);
    assert_int_equal(dsdn_receipt_at(s, receipt)->state, DSDN_RECEIPT_PAID);
    gives(NO(RESULT_FINAL), refute(DAVE, 0, 0));
}

/* This is how a root without bytes ends. */
static void a_result_that_nobody_holds_is_refunded(void **unused)
{
    (void)unused;
    uint64_t balance = chain_balance(&chain, BOB);
    int node = compute();
    claim(node);
    matrix_pass(HOUR);
    matrix_pass(MINUTE);
    assert_int_equal(work()->state, DSDN_WORK_FAILED);
    assert_int_equal(chain_balance(&chain, BOB), balance);
    assert_int_equal(stake_of(node), MATRIX_STAKE);
    gives(NO(RESULT_FINAL), hold(BOB));
}

/* The submitter could have confirmed it, and may have kept the keepers from it.  The whole escrow is in the receipt by then. */
static void a_lapse_in_an_auction_costs_both_sides_the_bond(void **unused)
{
    (void)unused;
    enum { BOND = MATRIX_FEE * 75 / 1000 };
    uint64_t balance = chain_balance(&chain, BOB);
    gives(OK, chain_transfer(&chain, DAVE, key_bytes(&chain, NODE_0), BOND));
    product.pricing = DSDN_PRICING_AUCTION;
    gives(OK, product_submit(&product, key));
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_bid_placed, &(struct dsdn_ev_bid_placed){key, {0, MATRIX_FEE}, MINUTE}));
    matrix_pass(MINUTE);
    matrix_pass(1000);
    gives(OK, product_commit(NODE_0, key, product.c, product_len(&product)));
    claim(NODE_0);
    matrix_pass(HOUR + MINUTE);
    assert_int_equal(work()->state, DSDN_WORK_FAILED);
    assert_int_equal(chain_balance(&chain, NODE_0), 0);
    assert_int_equal(chain_balance(&chain, BOB), balance - BOND);
}

/* BOB rents a slot of NODE_0 for a month, and his products run in it. */
static const struct dsdn_row_contract *rent_slot(void)
{
    const struct dsdn_ev_offer_posted offer = {zero32, 0, 0, 1, 720, {0, TOKEN}, chain.time_ms + HOUR, 0};
    const struct dsdn_ev_order_posted order = {zero32, 0, 0, 1, 720, {0, TOKEN}, 0, zero32, 0};
    static uint8_t contract[32];
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_offer_posted, &offer));
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_order_posted, &order));
    product.pricing = DSDN_PRICING_CONTRACT;
    product.contract = memcpy(contract, dsdn_contract_at(chain_state(&chain), 0)->contract, 32);
    return dsdn_contract_at(chain_state(&chain), 0);
}

static uint32_t hours_after_three_refusals(uint64_t allowed_ms)
{
    gives(OK, product_submit(&product, key));
    for (uint32_t i = 0; i < DSDN_WORK_TRIES; i++) {
        const struct dsdn_ev_workload_assigned e = {key, key_bytes(&chain, NODE_0), chain.time_ms + allowed_ms};
        assert_int_equal(dsdn_contract_at(chain_state(&chain), 0)->hours, 720);
        gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_assigned, &e));
        gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_workload_failed, &(struct dsdn_ev_workload_failed){key, 1}));
    }
    return dsdn_contract_at(chain_state(&chain), 0)->hours;
}

static void a_seller_that_gives_up_a_product_loses_its_contract(void **unused)
{
    (void)unused;
    uint64_t balance = chain_balance(&chain, BOB);
    assert_int_equal(rent_slot()->escrow, 720 * TOKEN);
    assert_int_equal(hours_after_three_refusals(2 * MINUTE - 1), 720);
    assert_int_equal(hours_after_three_refusals(2 * MINUTE), 1);
    assert_int_equal(chain_balance(&chain, BOB), balance - TOKEN);
    assert_int_equal(dsdn_contract_at(chain_state(&chain), 0)->missed, 0);
}

static void so_does_one_that_withholds_it(void **unused)
{
    (void)unused;
    rent_slot();
    compute();
    matrix_pass(HOUR + MINUTE);
    assert_int_equal(dsdn_contract_at(chain_state(&chain), 0)->hours, 2);
}

static void two_of_three_keepers_or_the_submitter_must_confirm(void **unused)
{
    (void)unused;
    enum { FOURTH = NODE_0 + NODES };
    chain_node(&chain, key_bytes(&chain, FOURTH), 1, 0, DSDN_NODE_ACTIVE);
    int node = compute();
    struct dsdn_ev_worker_declared worker = rent_worker(&chain, FOURTH);
    gives(OK, chain_event(&chain, FOURTH, dsdn_EVENT_worker_declared, &worker));
    matrix_pass(MINUTE);
    gives(OK, hold(FOURTH));
    assert_int_equal(task()->stage, DSDN_MATRIX_COPYING);
    gives(OK, hold(other_than(node, 2)));
    assert_int_equal(task()->stage, DSDN_MATRIX_HELD);
    worker.slots = 0;
    gives(OK, chain_event(&chain, FOURTH, dsdn_EVENT_worker_declared, &worker));
    compute();
    gives(OK, hold(BOB));
    assert_int_equal(task()->stage, DSDN_MATRIX_HELD);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(malformed_submissions_cost_nothing),
        TEST(either_factor_can_go_without_its_object),
        TEST(a_product_that_no_worker_computes_is_refunded),
        TEST(a_right_result_cannot_be_refuted),
        TEST(extreme_entries_are_exact),
        TEST(ten_thousand_changed_entries_are_all_refuted),
        TEST(a_refutation_refunds_slashes_and_rewards),
        TEST(the_third_refutation_bans),
        TEST(the_time_for_challenges_starts_when_a_keeper_holds_the_result),
        TEST(a_result_that_nobody_holds_is_refunded),
        TEST(a_lapse_in_an_auction_costs_both_sides_the_bond),
        TEST(a_seller_that_gives_up_a_product_loses_its_contract),
        TEST(so_does_one_that_withholds_it),
        TEST(two_of_three_keepers_or_the_submitter_must_confirm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
