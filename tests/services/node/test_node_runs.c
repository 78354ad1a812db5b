/* link: --wrap=follower_state --wrap=clock_ticks --wrap=statvfs --wrap=setrlimit --wrap=setpriority
 --wrap=prctl
 * --wrap=uv_spawn --wrap=uv_process_kill --wrap=uv_close --wrap=uv_is_closing --wrap=dsdn_client_fetch
 --wrap=dsdn_client_stop
 * --wrap=dsdn_object_fetch_open --wrap=dsdn_object_fetch_step --wrap=dsdn_object_fetch_close
 --wrap=dsdn_node_rests
 * --wrap=dsdn_node_computed --wrap=dsdn_node_not_computed --wrap=dsdn_node_replayed --wrap=dsdn_node_proved
 * --wrap=getrlimit --wrap=dsdn_program_load --wrap=dsdn_program_run
   --wrap=clock_gettime */
/* A workload's way through a node: its parts are fetched, a process runs it, and the node hears the result.
 * The test plays the other nodes, and runs the process's work itself. */
#include "tests/support/rent_util.h"

#include "roles/attestation/bench.h"
#include "roles/wasm/machine.h"
#include "services/node/matrix_fetch.h"
#include "sinks/exec/program.h"
#include "sinks/files/object_fetch.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"
#include "tests/support/scratch.h"

#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/statvfs.h>

enum { ME = NODE_0, OTHER, THIRD, PID = 4242, MIB = 1 << 20 };

/* It writes "hello" to its output and "ell" to the start of its store, and returns 7. */
static const char module[] = "\0asm\1\0\0\0"
                             "\x01\x12\x03\x60\x02\x7f\x7f\x01\x7f\x60\x03\x7f\x7f\x7f\x01\x7f\x60\x00\x01\x7f"
                             "\x02\x28\x02\004dsdn\014output_write\x00\x00\004dsdn\013store_write\x00\x01"
                             "\x03\x02\x01\x02\x05\x03\x01\x00\x01\x07\x0c\x01\010dsdn_run\x00\x02"
                             "\x0a\x16\x01\x14\x00\x41\x00\x41\x05\x10\x00\x1a\x41\x00\x41\x01\x41\x03\x10\x01\x1a\x41\x07\x0b"
                             "\x0b\x0b\x01\x00\x41\x00\x0b\005hello";
static const struct dsdn_view parts[COMPUTE_PARTS] = {
    {(const uint8_t *)module, sizeof module - 1}, {(const uint8_t *)"input", 5}, {(const uint8_t *)"store", 5}};

/* A is 2 x 3, and B is 3 x 1. */
static const uint8_t matrix_a[] = {1, 2, 3, 4, 5, 6}, matrix_b[] = {1, 0, 2};
static const uint8_t product[] = {7, 0, 0, 0, 16, 0, 0, 0}, false_product[] = {7, 0, 0, 0, 17, 0, 0, 0};

static const uint8_t workload[32] = {0x77};
static struct chain chain;
static struct node_service node;

static struct {
    struct path dir, folder;
    struct node_options options;
    struct dsdn_row_workload *row;
    uint64_t ticks, free_bytes;
    int spawn_error, program_error;
    const char *unreadable; /* the name of a part that no node returns */

    char fetched[64]; /* the names of parts, in order */
    uint64_t most[COMPUTE_PARTS];
    struct dsdn_fetch ask;
    uint8_t holders[3][32];
    unsigned asks, stops;

    uv_process_t *process;
    uv_exit_cb exited;
    uv_handle_t *closing;
    uv_close_cb closed;
    char arguments[8][PATH_MAX];
    unsigned argument_cnt, spawns, kills;
    rlim_t limits[RLIM_NLIMITS], files_max;
    bool is_in_process, niced, dies_with_parent, gains_nothing;
    struct dsdn_program program;

    struct dsdn_node_computed result;
    unsigned results, replays;
    enum dsdn_node_failed failure;
    uint8_t roots[8][32], proof[DSDN_BENCH_OPENING_MAX];
    size_t root_cnt, witness_len, proof_len;
    bool rests;
} t;

/* ---- the machine ---- */

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    return (void)f, chain_state(&chain);
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return t.ticks;
}

INSTEAD(int, statvfs, (const char *path, struct statvfs *about))
{
    *about = (struct statvfs){.f_bavail = t.free_bytes / 512, .f_bfree = 1 << 30, .f_frsize = 512, .f_bsize = 4096};
    return (void)path, 0;
}

/* The runtime of AddressSanitizer calls these as well, before instrumented code can run. */
#define UNINSTRUMENTED __attribute__((no_sanitize("address", "undefined")))

UNINSTRUMENTED INSTEAD(int, getrlimit, (__rlimit_resource_t what, struct rlimit *limit))
{
    if (!t.is_in_process) return __real_getrlimit(what, limit);
    *limit = (struct rlimit){0, what == RLIMIT_NOFILE ? t.files_max : RLIM_INFINITY};
    return 0;
}

UNINSTRUMENTED INSTEAD(int, setrlimit, (__rlimit_resource_t what, const struct rlimit *limit))
{
    if (!t.is_in_process) return __real_setrlimit(what, limit);
    assert_int_equal(limit->rlim_cur, limit->rlim_max);
    t.limits[what] = limit->rlim_max;
    return 0;
}

UNINSTRUMENTED INSTEAD(int, clock_gettime, (clockid_t id, struct timespec *now))
{
    if (!t.is_in_process || id != CLOCK_PROCESS_CPUTIME_ID) return __real_clock_gettime(id, now);
    *now = (struct timespec){2, 3};
    return 0;
}

INSTEAD(int, setpriority, (__priority_which_t which, id_t who, int priority))
{
    t.niced = which == PRIO_PROCESS && !who && priority > 0;
    return 0;
}

INSTEAD(int, prctl, (int option, ...))
{
    va_list args;
    va_start(args, option);
    int value = va_arg(args, int);
    va_end(args);
    t.dies_with_parent |= option == PR_SET_PDEATHSIG && value == SIGKILL;
    t.gains_nothing |= option == PR_SET_NO_NEW_PRIVS && value == 1;
    return 0;
}

INSTEAD(int, uv_spawn, (uv_loop_t *loop, uv_process_t *process, const uv_process_options_t *options))
{
    (void)loop;
    assert_null(options->env[0]);
    assert_true(options->stdio_count == 3 && options->stdio[1].flags == UV_IGNORE &&
                options->stdio[2].data.fd == 2);
    for (t.argument_cnt = 0; options->args[t.argument_cnt]; t.argument_cnt++)
        snprintf(t.arguments[t.argument_cnt], PATH_MAX, "%s", options->args[t.argument_cnt]);
    if (t.spawn_error) return t.spawn_error;
    process->pid = PID;
    t.process = process;
    t.exited = options->exit_cb;
    t.spawns++;
    return 0;
}

/* A signal to process 0 would go to the node's whole process group. */
INSTEAD(int, uv_process_kill, (uv_process_t *process, int signal))
{
    assert_int_equal(process->pid, PID);
    t.kills += signal == SIGKILL;
    return 0;
}

INSTEAD(void, uv_close, (uv_handle_t *handle, uv_close_cb closed))
{
    assert_ptr_not_equal(handle, t.closing);
    t.closing = handle;
    t.closed = closed;
}

INSTEAD(int, uv_is_closing, (const uv_handle_t *handle))
{
    return handle == t.closing;
}

INSTEAD(int, dsdn_program_load, (struct dsdn_view image, struct dsdn_view input, struct dsdn_workload_ids *ids, ERROR))
{
    *ids = (struct dsdn_workload_ids){.input_hash = {(uint8_t)input.len}, .state_root = {(uint8_t)image.len}};
    return (void)why, DSDN_OK;
}

INSTEAD(int, dsdn_program_run,
        (struct dsdn_program *p, struct dsdn_vm_commitment *c, struct dsdn_answer *answer, struct dsdn_program_use *use, ERROR))
{
    t.program = *p;
    *c = (struct dsdn_vm_commitment){{1}, {2}, {3}, {4}, {5}, .output_bytes = 6};
    *answer = (struct dsdn_answer){.output = parts[COMPUTE_INPUT]};
    *use = (struct dsdn_program_use){.cycles = 7, .memory_byte_s = 8};
    return (void)why, t.program_error;
}

/* ---- other nodes ---- */

INSTEAD(int, dsdn_object_fetch_open, (struct dsdn_object_fetch *f, const struct dsdn_object_fetch_options *o, ERROR))
{
    int part = o->object[0] - 1;
    assert_ptr_equal(o->self, node.key.public_key);
    f->options = *o;
    f->download = (struct dsdn_download *)(void *)f;
    t.most[part] = o->most;
    snprintf(t.fetched + strlen(t.fetched), 8, "%s ", o->name);
    spew(o->path, parts[part].bytes, parts[part].len);
    return (void)why, DSDN_OK;
}

INSTEAD(int, dsdn_object_fetch_step, (struct dsdn_object_fetch *f, const struct dsdn_state *s, uint64_t now_ms, bool *done, ERROR))
{
    (void)s;
    assert_int_equal(now_ms, t.ticks);
    *done = !t.unreadable || strcmp(t.unreadable, f->options.name) != 0;
    return *done ? DSDN_OK : dsdn_fail(why, DSDN_E_IO, "no holder");
}

INSTEAD(void, dsdn_object_fetch_close, (struct dsdn_object_fetch *f))
{
    f->download = NULL;
}

INSTEAD(int, dsdn_client_fetch, (struct dsdn_client *c, const struct dsdn_fetch *ask, uint64_t now_ms, dsdn_transfer_id *id, ERROR))
{
    (void)c;
    assert_int_equal(now_ms, t.ticks);
    assert_in_range(ask->node_cnt, 1, 3);
    t.ask = *ask;
    memcpy(t.holders, ask->nodes, 32 * (size_t)ask->node_cnt);
    *id = ++t.asks;
    return call_fails("fetch", why);
}

INSTEAD(void, dsdn_client_stop, (struct dsdn_client *c, dsdn_transfer_id id))
{
    (void)c;
    t.stops += id == t.asks;
}

/* ---- what the node hears ---- */

INSTEAD(void, dsdn_node_computed, (struct dsdn_node *n, const struct dsdn_node_computed *result, uint64_t now_ms))
{
    (void)n, (void)now_ms;
    t.result = *result;
    t.results++;
}

INSTEAD(void, dsdn_node_not_computed, (struct dsdn_node *n, const uint8_t key[32], enum dsdn_node_failed why, uint64_t now_ms))
{
    (void)n, (void)key;
    assert_int_equal(now_ms, t.ticks);
    t.failure = why;
}

INSTEAD(void, dsdn_node_replayed, (struct dsdn_node *n, const struct dsdn_node_states *states, uint64_t now_ms))
{
    (void)n, (void)now_ms;
    assert_memory_equal(states->workload, workload, 32);
    assert_in_range(t.root_cnt = states->root_cnt, 2, 8);
    memcpy(t.roots, states->roots, 32 * t.root_cnt);
    t.witness_len = states->witness.len;
    t.replays++;
}

INSTEAD(void, dsdn_node_proved, (struct dsdn_node *n, const uint8_t key[32], struct dsdn_view proof))
{
    (void)n, (void)key;
    memcpy(t.proof, proof.bytes, t.proof_len = proof.len);
}

INSTEAD(void, dsdn_node_rests, (struct dsdn_node *n, bool rests))
{
    (void)n;
    t.rests = rests;
}

/* ---- the rig ---- */

#define INSERT(table, key)                                                                         \
    (assert_int_equal(dsdn_table_reserve(&chain_state(&chain)->tables[dsdn_TABLE_##table], 1, NULL), 0), \
     dsdn_##table##_edit_indexed(chain_state(&chain), dsdn_##table##_insert(chain_state(&chain), key)))

static int set_up(void **state)
{
    char name[80] = "work/";
    (void)state;
    memset(&t, 0, sizeof t);
    memset(t.limits, 1, sizeof t.limits);
    rent_open(&chain, (struct chain_options){.version = 3});
    t.dir = scratch_make();
    dsdn_hex_encode(workload, 32, name + strlen(name));
    t.folder = sub(&t.dir, name);
    t.free_bytes = (uint64_t)1 << 40;
    t.files_max = 1024;
    t.ticks = 5;
    t.options = (struct node_options){.host.data = t.dir.text, .computes = 3};
    node = (struct node_service){.options = &t.options, .key = chain.keys[ME], .kernel = DSDN_KERNEL_PORTABLE, .host.has_state = true};
    return compute_open(&node, NULL);
}

static int tear_down(void **state)
{
    (void)state;
    compute_close(&node);
    free(node.computer);
    scratch_remove(&t.dir);
    chain_close(&chain);
    return 0;
}

static void assign(uint8_t kind, int to)
{
    struct dsdn_workload w = {.module = parts[0], .input = parts[1], .store = parts[2]};
    struct dsdn_workload_ids ids;
    assert_int_equal(dsdn_workload_load(&w, &ids, NULL), 0);
    dsdn_workload_end(&w);
    t.row = INSERT(workload, workload);
    t.row->kind = kind;
    t.row->state = DSDN_WORK_ASSIGNED;
    t.row->steps_max = 1000;
    t.row->module[0] = 1 + COMPUTE_MODULE;
    t.row->input[0] = 1 + COMPUTE_INPUT;
    t.row->store[0] = 1 + COMPUTE_STORE;
    memcpy(t.row->node, key_bytes(&chain, to), 32);
    memcpy(t.row->program, ids.program, 32);
    memcpy(t.row->input_hash, ids.input_hash, 32);
    memcpy(t.row->state_root_before, ids.state_root, 32);
    dsdn_state_settle(chain_state(&chain));
}

/* The hashes are those that the stand-in for dsdn_program_load gives. */
static void assign_program(int to)
{
    assign(DSDN_WORK_VM, to);
    memset(t.row->program, 0, 32);
    memcpy(t.row->input_hash, (uint8_t[32]){(uint8_t)parts[COMPUTE_INPUT].len}, 32);
    memcpy(t.row->state_root_before, (uint8_t[32]){(uint8_t)parts[COMPUTE_MODULE].len}, 32);
    t.row->store[0] = 0;
}

static bool has(const char *name)
{
    return access(sub(&t.folder, name).text, F_OK) == 0;
}

static void turns(void)
{
    if (t.closing) t.closed(t.closing);
    t.closing = NULL;
    for (int i = 0; i < 5 && !t.closing; i++) compute_step(&node);
}

static void begin(const uint8_t key[32], struct dsdn_node_question question)
{
    *t.fetched = 0;
    t.failure = 0;
    compute_begin(&node, &(struct dsdn_node_out){.workload = key, .question = question});
    turns();
}

/* Does what the arguments of the process ask for, if there is one. */
static void finish(void)
{
    const struct node_options options = {.cgroup = t.options.cgroup ? t.arguments[3] : NULL};
    unsigned at = options.cgroup ? 4 : 2;
    uint64_t range[3];
    if (!t.process) return;
    for (unsigned i = 0; i < 3; i++) range[i] = strtoull(t.arguments[at + 1 + i], NULL, 10);
    t.is_in_process = true;
    int rc = node_compute(&options, t.arguments[at], t.argument_cnt == at + 4 ? range : NULL, NULL);
    t.is_in_process = false;
    t.exited(t.process, rc, 0);
    t.process = NULL;
    turns();
}

static uint8_t ordered_kernel(void)
{
    struct compute_order order;
    assert_int_equal(compute_order_read(t.arguments[2], &order, NULL), 0);
    return order.kernel;
}

static const struct dsdn_node_question whole;

static void run(void)
{
    begin(workload, whole);
    finish();
}

static void replay(uint64_t lo, uint64_t hi, uint64_t part)
{
    begin(workload, (struct dsdn_node_question){lo, hi, part});
    finish();
}

/* The log gets the result that this node found. */
static struct dsdn_row_execution *commit(void)
{
    struct dsdn_row_execution *x = INSERT(execution, workload);
    memcpy(x->output_hash, t.result.output_hash, 32);
    memcpy(x->state_root_after, t.result.store_after, 32);
    memcpy(x->trace_root, t.result.trace_root, 32);
    x->output_bytes = t.result.output_bytes;
    x->instructions = t.result.steps;
    dsdn_state_settle(chain_state(&chain));
    return x;
}

/* The end of a result's file, behind its size and the hash of its one leaf. */
static void expect_result(const char *name, const void *end, size_t len)
{
    size_t whole_len;
    uint8_t *bytes = slurp(sub(&t.folder, name).text, &whole_len);
    assert_true(whole_len > len);
    assert_memory_equal(bytes + whole_len - len, end, len);
    free(bytes);
}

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
    assert_true(t.limits[RLIMIT_AS] == (rlim_t)2048 * MIB || t.limits[RLIMIT_AS] == RLIM_INFINITY); /* the latter with sanitizers */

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

/* ---- matrices ---- */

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

static void a_question_fetches_parts_that_are_gone(void **state)
{
    (void)state;
    assign(DSDN_WORK_WASM, OTHER);
    replay(0, 4, 1);
    assert_true(t.replays == 1 && *t.fetched && has("module") && !has("said"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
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
        TEST(a_product_is_computed_from_the_factors),
        TEST(a_factor_is_asked_only_from_live_replicas),
        TEST(a_product_needs_both_factors),
        TEST(a_keeper_holds_the_product_even_without_a_factor),
        TEST(a_keeper_that_has_confirmed_replaces_a_lost_copy),
        TEST(a_wrong_product_is_refuted),
        TEST(a_benchmark_is_computed_and_then_opened),
        TEST(a_node_without_room_rests),
        TEST(only_a_node_that_computes_warns_of_a_full_disk),
        TEST(a_node_does_not_check_its_own_product),
        TEST(a_question_fetches_parts_that_are_gone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
