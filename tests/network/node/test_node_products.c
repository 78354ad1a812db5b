/* link: --wrap=follower_state --wrap=clock_ticks --wrap=statvfs --wrap=setrlimit --wrap=setpriority
 * --wrap=prctl --wrap=uv_spawn --wrap=uv_process_kill --wrap=uv_close --wrap=uv_is_closing
 * --wrap=dsdn_client_fetch --wrap=dsdn_client_stop --wrap=dsdn_object_fetch_open
 * --wrap=dsdn_object_fetch_step --wrap=dsdn_object_fetch_close --wrap=dsdn_node_rests
 * --wrap=dsdn_node_computed --wrap=dsdn_node_not_computed --wrap=dsdn_node_replayed --wrap=dsdn_node_proved
 * --wrap=getrlimit --wrap=dsdn_program_load --wrap=dsdn_program_run --wrap=clock_gettime */
/* A node computes, checks and keeps matrix products. */
#include "tests/network/node/runs_rig.h"

static struct dsdn_row_matrix_task *assign_matrix(int to)
{
    struct file a, b;
    gives(OK, rent_pay(&chain, BOB, BOB, TOKEN));
    file_store(&chain, &a, BOB, 1, 3);
    file_store(&chain, &b, BOB, 2, 1);
    assign(DSDN_WORK_MATRIX, to);
    struct dsdn_row_matrix_task *task = INSERT(matrix_task, workload);
    task->m = 2, task->k = 3, task->n = 1;
    memcpy(task->a_chunk, a.key, 32);
    memcpy(task->b_chunk, b.key, 32);
    dsdn_matrix_root(matrix_a, sizeof matrix_a, task->a_root);
    dsdn_matrix_root(matrix_b, sizeof matrix_b, task->b_root);
    dsdn_state_settle(chain_state(&chain));
    return task;
}

/* Answers the fetch that is under way in two pieces, the last one first.  bytes NULL: it fails. */
static void deliver(const uint8_t chunk[32], const uint8_t *bytes, size_t len)
{
    assert_memory_equal(t.ask.chunk, chunk, 32);
    assert_int_equal(t.ask.size, len);
    for (uint32_t at = 2; bytes && at--;) {
        const struct dsdn_client_out out = {.what = DSDN_CLIENT_LEAF, .user = t.ask.user, .offset = at, .bytes = {bytes + at, at ? len - 1 : 1}};
        assert_true(compute_take(&node, &out));
    }
    assert_true(compute_take(&node, &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE, .user = t.ask.user, .code = bytes ? 0 : DSDN_E_IO}));
    turns();
}

static void a_product_is_computed_from_the_factors(void **state)
{
    struct dsdn_row_matrix_task *task = assign_matrix(ME);
    uint8_t root[32];
    (void)state;
    begin(workload, whole);
    assert_int_equal(t.ask.node_cnt, 3);
    assert_memory_equal(t.holders[2], node.key.public_key, 32);
    assert_memory_equal(t.ask.leaf_root, task->a_root, 32);
    assert_false(compute_take(&node, &(struct dsdn_client_out){.user = &root}));
    deliver(task->a_chunk, matrix_a, sizeof matrix_a);
    assert_memory_equal(t.ask.leaf_root, task->b_root, 32);
    deliver(task->b_chunk, matrix_b, sizeof matrix_b);
    finish();
    dsdn_matrix_root(product, sizeof product, root);
    assert_true(t.results == 1 && !t.result.failed && t.result.output_bytes == sizeof product && t.niced);
    assert_int_equal(ordered_kernel(), DSDN_KERNEL_PORTABLE);
    assert_int_equal(t.result.steps, 2000000003);
    assert_memory_equal(t.result.output_hash, root, 32);
    expect_result("answer", product, sizeof product);

    task->m = 6, task->k = 1, task->n = 3; /* the same bytes in another shape are another workload */
    begin(workload, whole);
    assert_true(t.results == 1 && t.asks == 3 && !has("answer"));
}

static void a_factor_is_asked_only_from_live_replicas(void **state)
{
    const struct dsdn_row_matrix_task *task = assign_matrix(ME);
    struct dsdn_state *s = chain_state(&chain);
    uint32_t replica = dsdn_query_replica(s, dsdn_chunk_find(s, task->a_chunk), dsdn_node_find(s, key_bytes(&chain, OTHER)));
    (void)state;
    dsdn_replica_edit_indexed(s, replica)->state = DSDN_REPLICA_SUSPECT;
    dsdn_state_settle(s);
    begin(workload, whole);
    assert_int_equal(t.ask.node_cnt, 2);
    assert_memory_equal(t.holders[0], key_bytes(&chain, THIRD), 32);
}

static void a_product_needs_both_factors(void **state)
{
    const struct dsdn_row_matrix_task *task = assign_matrix(ME);
    (void)state;
    begin(workload, whole);
    compute_cease(&node, workload);
    assert_true(t.stops == 1 && !has("module"));
    begin(workload, whole);
    deliver(task->a_chunk, matrix_a, sizeof matrix_a);
    deliver(task->b_chunk, NULL, sizeof matrix_b);
    assert_true(t.failure == DSDN_NODE_UNREADABLE && !t.spawns);
    for (int wrong = 0; wrong < 2; wrong++) {
        begin(workload, whole);
        deliver(task->a_chunk, wrong ? matrix_a : product, sizeof matrix_a);
        deliver(task->b_chunk, wrong ? product : matrix_b, sizeof matrix_b);
        finish();
        assert_int_equal(t.result.failed, DSDN_NODE_ROOT_DIFFERS);
        scratch_remove(&t.folder);
    }
}

/* OTHER has committed to `claimed`.  THIRD has confirmed that it keeps a copy, and this node has yet to. */
static struct dsdn_row_matrix_task *assign_check(const uint8_t *claimed)
{
    struct dsdn_row_matrix_task *task = assign_matrix(OTHER);
    dsdn_matrix_root(claimed, sizeof product, commit()->output_hash);
    memcpy(task->keepers, key_bytes(&chain, ME), 32);
    memcpy(task->keepers + 32, key_bytes(&chain, DAVE), 32);
    memcpy(task->keepers + 64, key_bytes(&chain, THIRD), 32);
    task->keepers_len = 96;
    task->held = 1 << 2;
    task->stage = DSDN_MATRIX_COPYING;
    return task;
}

static void check(const struct dsdn_row_matrix_task *task, const uint8_t *claimed, const uint8_t *a)
{
    begin(workload, whole);
    deliver(workload, claimed, sizeof product);
    deliver(task->a_chunk, a, sizeof matrix_a);
    deliver(task->b_chunk, matrix_b, sizeof matrix_b);
    finish();
}

static void a_keeper_holds_the_product_even_without_a_factor(void **state)
{
    const struct dsdn_row_matrix_task *task = assign_check(product);
    (void)state;
    begin(workload, whole);
    assert_int_equal(t.ask.node_cnt, 2);
    assert_memory_equal(t.holders[0], key_bytes(&chain, OTHER), 32);
    assert_memory_equal(t.holders[1], key_bytes(&chain, THIRD), 32);
    deliver(workload, NULL, sizeof product);
    assert_true(t.failure == DSDN_NODE_UNREADABLE && t.asks == 1);

    check(task, false_product, matrix_a);
    assert_true(t.result.failed == DSDN_NODE_UNREADABLE && dsdn_zero32(t.result.output_hash) && !has("answer"));
    check(task, product, NULL);
    assert_true(t.result.failed == DSDN_NODE_UNREADABLE && !dsdn_zero32(t.result.output_hash));
    expect_result("answer", product, sizeof product);
    check(task, product, matrix_a);
    assert_true(t.results == 3 && !t.result.failed && !t.proof_len);
    assert_int_equal(ordered_kernel(), DSDN_KERNEL_CPU);
}

static void a_keeper_does_not_wait_for_a_dripping_factor(void **state)
{
    const struct dsdn_row_matrix_task *task = assign_check(product);
    (void)state;
    begin(workload, whole);
    t.ticks += 600000;
    turns();
    deliver(workload, product, sizeof product);
    assert_int_equal(t.stops, 0);
    t.ticks += 120000;
    turns();
    assert_int_equal(t.stops, 1);
    deliver(task->b_chunk, matrix_b, sizeof matrix_b);
    finish();
    assert_true(t.result.failed == DSDN_NODE_UNREADABLE && !dsdn_zero32(t.result.output_hash));
}

static void a_keeper_that_has_confirmed_replaces_a_lost_copy(void **state)
{
    struct dsdn_row_matrix_task *task = assign_check(product);
    struct dsdn_state *s = chain_state(&chain);
    (void)state;
    task->held |= 1;
    dsdn_execution_edit_indexed(s, dsdn_execution_find(s, workload))->until_ms = T0 + 1000;
    dsdn_state_settle(s);
    begin(workload, whole);
    assert_int_equal(t.ask.node_cnt, 2); /* it does not ask itself */
    compute_cease(&node, workload);
    check(task, product, matrix_a);
    expect_result("answer", product, sizeof product);
}

static void a_wrong_product_is_refuted(void **state)
{
    struct dsdn_row_matrix_task *task = assign_check(false_product);
    (void)state;
    task->keepers_len = 0;
    check(task, false_product, matrix_a);
    assert_false(has("answer")); /* only keepers serve it */
    assert_true(t.proof_len > 8 && dsdn_load32(t.proof) == 1 && dsdn_load32(t.proof + 4) == 0);
    const struct dsdn_matrix_roots roots = {task->a_root, task->b_root, t.result.output_hash};
    const struct dsdn_view proof = {t.proof + 8, t.proof_len - 8};
    assert_int_equal(dsdn_refutation_judge(dsdn_matrix_task_sides(task), &roots, 1, 0, proof), DSDN_ENTRY_WRONG);
}

static void a_benchmark_is_computed_and_then_opened(void **state)
{
    struct dsdn_row_device *device = INSERT(device, node.key.public_key);
    uint8_t root[32];
    (void)state;
    device->side = 8;
    device->seed[0] = 1;
    device->draw[0] = 2;
    dsdn_state_settle(chain_state(&chain));
    run();
    assert_int_equal(t.failure, DSDN_NODE_BROKEN);
    begin(device->seed, whole);
    finish();
    assert_true(t.results == 1 && !t.proof_len && !t.asks);
    assert_false(t.niced); /* it is timed */
    assert_int_equal(ordered_kernel(), DSDN_KERNEL_PORTABLE);
    memcpy(root, t.result.output_hash, 32);
    begin(device->draw, whole);
    finish();
    assert_int_equal(dsdn_bench_opening_judge(device->seed, device->draw, 8, root, (struct dsdn_view){t.proof, t.proof_len}), DSDN_ENTRY_CORRECT);
}

static void a_node_does_not_check_its_own_product(void **state)
{
    const struct dsdn_row_matrix_task *task = assign_matrix(ME);
    struct stat about;
    (void)state;
    (void)commit();
    fail_named("fetch", DSDN_E_IO);
    begin(workload, whole);
    assert_int_equal(t.failure, DSDN_NODE_UNREADABLE);
    begin(workload, whole);
    assert_memory_equal(t.ask.chunk, task->a_chunk, 32);
    assert_false(stat(t.folder.text, &about) || about.st_mode & 077);
    assert_false(stat(sub(&t.folder, "module").text, &about) || about.st_mode & 077);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_product_is_computed_from_the_factors),
        TEST(a_factor_is_asked_only_from_live_replicas),
        TEST(a_product_needs_both_factors),
        TEST(a_keeper_holds_the_product_even_without_a_factor),
        TEST(a_keeper_that_has_confirmed_replaces_a_lost_copy),
        TEST(a_keeper_does_not_wait_for_a_dripping_factor),
        TEST(a_wrong_product_is_refuted),
        TEST(a_benchmark_is_computed_and_then_opened),
        TEST(a_node_does_not_check_its_own_product),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
