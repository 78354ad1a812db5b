/* link: --wrap=follower_state --wrap=clock_ticks --wrap=statvfs --wrap=setrlimit --wrap=setpriority
 * --wrap=prctl --wrap=uv_spawn --wrap=uv_process_kill --wrap=uv_close --wrap=uv_is_closing
 * --wrap=dsdn_client_fetch --wrap=dsdn_client_stop --wrap=dsdn_object_fetch_open
 * --wrap=dsdn_object_fetch_step --wrap=dsdn_object_fetch_close --wrap=dsdn_node_rests
 * --wrap=dsdn_node_computed --wrap=dsdn_node_not_computed --wrap=dsdn_node_replayed --wrap=dsdn_node_proved
 * --wrap=getrlimit --wrap=dsdn_program_load --wrap=dsdn_program_run --wrap=clock_gettime */
/* A workload's way through a node: its parts are fetched, a process runs it, and the node gets the result. */
#include "tests/network/node/runs_rig.h"

/* ---- WebAssembly ---- */

static void a_workload_is_fetched_run_and_reported(void **state)
{
    uint8_t after[32];
    (void)state;
    assign(DSDN_WORK_WASM, ME);
    run();
    assert_string_equal(t.fetched, "module input store ");
    assert_int_equal(t.most[COMPUTE_MODULE], DSDN_WASM_MODULE_MAX);
    assert_int_equal(t.most[COMPUTE_INPUT], DSDN_WASM_INPUT_MAX);
    assert_int_equal(t.most[COMPUTE_STORE], DSDN_WASM_STORE_MAX);
    assert_true(t.results == 1 && !t.result.failed && t.result.output_bytes == 5 && t.result.steps > 10);
    assert_memory_equal(t.result.workload, workload, 32);
    assert_memory_equal(t.result.input_hash, t.row->input_hash, 32);
    assert_memory_equal(t.result.store_before, t.row->state_root_before, 32);
    dsdn_workload_hash((struct dsdn_view){(const uint8_t *)"ellre", 5}, after);
    assert_memory_equal(t.result.store_after, after, 32);
    expect_result("answer", "hello", 5);
    expect_result("after", "ellre", 5);
    assert_true(has("module") && has("trace") && !has("withheld"));

    run();
    assert_true(t.results == 2 && t.spawns == 1 && !*t.fetched);
}

static void the_process_is_confined(void **state)
{
    (void)state;
    assign(DSDN_WORK_WASM, ME);
    run();
    assert_true(t.niced && t.dies_with_parent && t.gains_nothing);
    assert_int_equal(t.limits[RLIMIT_FSIZE], 128 * MIB);
    assert_int_equal(t.limits[RLIMIT_NOFILE], 32);
    assert_int_equal(t.limits[RLIMIT_CORE], 0);
    assert_true(t.limits[RLIMIT_AS] == (rlim_t)4096 * MIB || t.limits[RLIMIT_AS] == RLIM_INFINITY); /* the latter with sanitizers */

    t.files_max = 20; /* a process cannot raise its hard limit */
    t.row->cpu++;
    run();
    assert_int_equal(t.limits[RLIMIT_NOFILE], 20);
}

/* The name is given to another workload each time, so the stored result does not count. */
static void parts_that_the_log_does_not_name_give_no_result(void **state)
{
    (void)state;
    assign(DSDN_WORK_WASM, ME);
    uint8_t *const hashes[] = {t.row->program, t.row->input_hash, t.row->state_root_before};
    for (size_t i = 0; i < 3; i++) {
        run();
        assert_int_equal(t.result.failed, 0);
        hashes[i][31] ^= 1;
        run();
        assert_int_equal(t.result.failed, DSDN_NODE_ROOT_DIFFERS);
        assert_false(has("answer") || has("module"));
        hashes[i][31] ^= 1;
    }
}

static void other_limits_make_it_another_workload(void **state)
{
    (void)state;
    assign(DSDN_WORK_WASM, ME);
    run();
    t.row->steps_max = 3;
    run();
    assert_true(t.spawns == 2 && t.result.steps == 4); /* one more step ends the run */
    t.row->cpu++;
    run();
    t.row->memory_mb++;
    run();
    run();
    assert_int_equal(t.spawns, 4);
}

static void failures_have_their_reasons(void **state)
{
    (void)state;
    run();
    assert_int_equal(t.failure, DSDN_NODE_BROKEN); /* the log does not have it */
    assign(DSDN_WORK_WASM, ME);
    t.unreadable = "input";
    run();
    assert_true(t.failure == DSDN_NODE_UNREADABLE && !t.spawns && !has("module"));
    t.unreadable = NULL;
    for (int i = 0; i < 2 * (int)DSDN_NODE_COMPUTES_MAX; i++) { /* each leaves its place free */
        begin(workload, whole);
        assert_int_equal(t.failure, 0);
        t.exited(t.process, 0, SIGSEGV);
        assert_int_equal(t.failure, DSDN_NODE_BROKEN);
    }
    assert_int_equal(t.results, 0);
}

static void a_process_that_did_not_start_gets_no_signal(void **state)
{
    (void)state;
    assign(DSDN_WORK_WASM, ME);
    t.spawn_error = UV_EAGAIN;
    run();
    assert_int_equal(t.failure, DSDN_NODE_BROKEN);
    compute_close(&node);
    free(node.computer);
    node.computer = NULL;
    assert_int_equal(t.kills, 0);
}

static void a_run_that_is_not_wanted_is_killed(void **state)
{
    (void)state;
    assign(DSDN_WORK_WASM, ME);
    begin(workload, whole);
    compute_cease(&node, (const uint8_t[32]){1});
    assert_int_equal(t.kills, 0);
    compute_cease(&node, workload);
    assert_true(t.kills == 1 && !has("module"));

    uv_process_t *dying = t.process;
    begin(workload, whole);
    assert_ptr_not_equal(t.process, dying);
    t.exited(dying, 0, SIGKILL);
    turns();
    assert_int_equal(t.failure, 0);
    compute_close(&node);
    free(node.computer);
    node.computer = NULL;
    assert_true(t.kills == 2 && t.closing == (uv_handle_t *)t.process);
}

static void a_watcher_keeps_parts_only_while_it_doubts(void **state)
{
    (void)state;
    assign(DSDN_WORK_WASM, OTHER);
    t.row->replicas = 1;
    run();
    assert_true(has("said") && !has("module") && !has("answer") && !has("after") && !has("trace"));
    struct dsdn_row_execution *x = commit();
    run();
    assert_true(t.spawns == 1 && t.results == 2);

    x->instructions++; /* its own result may be the wrong one, so it runs again */
    run();
    assert_true(t.spawns == 2 && *t.fetched && has("module"));
    run();
    assert_true(t.spawns == 3 && !*t.fetched && t.results == 4);
}

static void a_node_that_watched_runs_it_again_when_it_is_assigned(void **state)
{
    (void)state;
    assign_program(OTHER);
    run();
    assert_false(t.result.failed || has("answer"));
    memcpy(t.row->node, node.key.public_key, 32);
    run();
    assert_true(t.spawns == 2 && has("answer"));
}

static void a_redundant_result_is_withheld_until_the_workload_ends(void **state)
{
    (void)state;
    assign(DSDN_WORK_WASM, OTHER);
    t.row->replicas = 2;
    memcpy(t.row->awaited2, node.key.public_key, 32);
    run();
    assert_true(has("withheld") && has("answer") && has("module"));
    t.row->state = DSDN_WORK_DONE;
    node.host.has_state = false;
    turns();
    assert_true(has("withheld"));
    node.host.has_state = true;
    turns();
    assert_false(has("withheld"));
}

static void a_watcher_serves_a_redundant_result_that_is_public(void **state)
{
    (void)state;
    assign(DSDN_WORK_WASM, OTHER);
    t.row->replicas = 2;
    t.row->state = DSDN_WORK_DONE;
    begin(workload, whole);
    assert_false(has("withheld"));
    finish();
    expect_result("answer", "hello", 5);
}

/* ---- games ---- */

static void questions_are_answered_from_the_kept_parts(void **state)
{
    uint8_t ends[2][32], each[5][32];
    (void)state;
    assign(DSDN_WORK_WASM, ME);
    run();
    const uint64_t steps = t.result.steps;
    replay(0, steps, DSDN_WASM_INTERVAL);
    assert_true(t.replays == 1 && t.root_cnt == 2 && !t.witness_len && !*t.fetched);
    memcpy(ends, t.roots, sizeof ends);

    replay(0, 4, 1);
    assert_true(t.root_cnt == 5 && !t.witness_len);
    memcpy(each, t.roots, sizeof each);
    assert_memory_equal(each[0], ends[0], 32);
    replay(0, 4, 3);
    assert_int_equal(t.root_cnt, 3);
    assert_memory_equal(t.roots[1], each[3], 64);
    replay(1, 4, 3);
    assert_memory_equal(t.roots[0], each[1], 32);
    replay(1, 3, 3);
    assert_memory_equal(t.roots[1], each[3], 32);
    replay(steps - 1, steps, 1);
    assert_true(t.root_cnt == 2 && t.witness_len);
    assert_memory_equal(t.roots[1], ends[1], 32);

    unsigned spawns = t.spawns;
    replay(steps - 1, steps, 1);
    assert_true(t.spawns == spawns && t.replays == 7 && t.witness_len);
    run();
    assert_true(t.spawns == spawns && t.result.steps == steps); /* questions have not changed the result */
}

static void the_trace_answers_only_if_it_is_intact(void **state)
{
    static const uint8_t zeros[64];
    uint8_t ends[2][32];
    (void)state;
    assign(DSDN_WORK_WASM, ME);
    run();
    spew(sub(&t.folder, "module").text, zeros, 1);
    replay(0, t.result.steps, DSDN_WASM_INTERVAL);
    assert_int_equal(t.replays, 1);
    memcpy(ends, t.roots, sizeof ends);

    spew(sub(&t.folder, "trace").text, zeros, sizeof zeros);
    spew(sub(&t.folder, "states").text, zeros, 8);
    replay(0, t.result.steps, DSDN_WASM_INTERVAL);
    assert_true(t.failure == DSDN_NODE_BROKEN && !*t.fetched);
    replay(0, t.result.steps, DSDN_WASM_INTERVAL); /* the kept parts have failed, so they are fetched again */
    assert_true(t.replays == 2 && *t.fetched);
    assert_memory_equal(t.roots, ends, sizeof ends);
}

/* ---- Linux programs ---- */

static void a_program_gets_its_limits_and_is_paid_by_use(void **state)
{
    (void)state;
    assign_program(ME);
    t.row->cpu = 9;
    t.row->memory_mb = 77;
    t.options.cgroup = "/group";
    t.program_error = DSDN_E_IO;
    run();
    assert_true(t.failure == DSDN_NODE_BROKEN && !t.results);
    t.program_error = DSDN_OK;
    run();
    assert_string_equal(t.fetched, "module input ");
    assert_true(t.most[COMPUTE_MODULE] == DSDN_PROGRAM_IMAGE_MAX && t.most[COMPUTE_INPUT] == DSDN_PROGRAM_INPUT_MAX);
    assert_true(t.program.processes == 9 && t.program.processors == 3 && t.program.memory_mb == 77 && t.program.run_ns == 1000);
    assert_string_equal(t.program.cgroup, "/group");
    assert_int_not_equal(t.limits[RLIMIT_NOFILE], 32);
    const struct dsdn_node_computed *r = &t.result;
    assert_true(*r->input_hash == 1 && *r->output_hash == 2 && *r->store_before == 3 && *r->store_after == 4 && *r->trace_root == 5);
    assert_true(r->output_bytes == 6 && r->steps == 7 && r->memory_byte_s == 8);
    assert_true(has("answer") && !has("module")); /* there are no games about it */

    static const int faults_of_the_image[] = {DSDN_E_FORMAT, DSDN_E_MALFORMED, DSDN_E_TOO_LARGE};
    for (size_t i = 0; i < 3; i++) {
        t.row->cpu++;
        t.program_error = faults_of_the_image[i];
        run();
        assert_true(t.results == 2 + i && r->failed == DSDN_NODE_ROOT_DIFFERS);
    }
    t.program_error = DSDN_OK;
    t.row->input_hash[0]++;
    run();
    assert_int_equal(r->failed, DSDN_NODE_ROOT_DIFFERS);
}

/* ---- room ---- */

static void a_node_without_room_rests(void **state)
{
    (void)state;
    t.free_bytes = 256 * MIB;
    turns();
    assert_true(!t.rests && !compute_full(&node));
    t.free_bytes -= 512;
    t.ticks += 9999;
    turns();
    assert_false(t.rests);
    t.ticks++;
    turns();
    assert_true(t.rests && strstr(compute_full(&node), "256 MiB"));
    t.free_bytes += 512;
    t.ticks += 10000;
    turns();
    assert_true(!t.rests && !compute_full(&node));

    assign(DSDN_WORK_WASM, ME);
    run();
    for (off_t kept = ((off_t)8 << 30) - 1; kept <= (off_t)8 << 30; kept++) {
        assert_int_equal(truncate(sub(&t.folder, "module").text, kept - 10), 0);
        run();
        t.ticks += 10000;
        turns();
        assert_int_equal(t.rests, kept == (off_t)8 << 30);
    }
}

static void only_a_node_that_computes_warns_of_a_full_disk(void **state)
{
    (void)state;
    node.host.lines = logged_lines();
    for (unsigned i = 0; i < 5; i++, t.ticks += 10000) {
        t.options.computes = i;
        t.free_bytes = i < 3 ? 0 : 256 * MIB;
        turns();
        assert_int_equal(logged_has("not accepting"), i == 1);
        assert_int_equal(logged("workloads again"), i == 3);
    }
}

static void a_question_fetches_parts_that_are_gone(void **state)
{
    (void)state;
    assign(DSDN_WORK_WASM, OTHER);
    replay(0, 4, 1);
    assert_true(t.replays == 1 && *t.fetched && has("module") && !has("said"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_workload_is_fetched_run_and_reported),
        TEST(the_process_is_confined),
        TEST(parts_that_the_log_does_not_name_give_no_result),
        TEST(other_limits_make_it_another_workload),
        TEST(failures_have_their_reasons),
        TEST(a_process_that_did_not_start_gets_no_signal),
        TEST(a_run_that_is_not_wanted_is_killed),
        TEST(a_watcher_keeps_parts_only_while_it_doubts),
        TEST(a_node_that_watched_runs_it_again_when_it_is_assigned),
        TEST(a_redundant_result_is_withheld_until_the_workload_ends),
        TEST(a_watcher_serves_a_redundant_result_that_is_public),
        TEST(questions_are_answered_from_the_kept_parts),
        TEST(the_trace_answers_only_if_it_is_intact),
        TEST(a_program_gets_its_limits_and_is_paid_by_use),
        TEST(a_node_without_room_rests),
        TEST(only_a_node_that_computes_warns_of_a_full_disk),
        TEST(a_question_fetches_parts_that_are_gone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
