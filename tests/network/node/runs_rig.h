/* runs_rig.h: a node that runs workloads.  The test plays the other nodes, and does the work of the node's
 * child processes itself.  Each mock needs its --wrap. */
#ifndef DSDN_TESTS_NETWORK_NODE_RUNS_RIG_H
#define DSDN_TESTS_NETWORK_NODE_RUNS_RIG_H

#include "tests/support/rent_util.h"

#include "roles/attestation/bench.h"
#include "roles/wasm/machine.h"
#include "products/compute/node/matrix_fetch.h"
#include "products/compute/runtimes/program.h"
#include "products/storage/files/object_fetch.h"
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

static inline int set_up(void **state)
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

static inline int tear_down(void **state)
{
    (void)state;
    compute_close(&node);
    free(node.computer);
    scratch_remove(&t.dir);
    chain_close(&chain);
    return 0;
}

static inline void assign(uint8_t kind, int to)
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
static inline void assign_program(int to)
{
    assign(DSDN_WORK_VM, to);
    memset(t.row->program, 0, 32);
    memcpy(t.row->input_hash, (uint8_t[32]){(uint8_t)parts[COMPUTE_INPUT].len}, 32);
    memcpy(t.row->state_root_before, (uint8_t[32]){(uint8_t)parts[COMPUTE_MODULE].len}, 32);
    t.row->store[0] = 0;
}

static inline bool has(const char *name)
{
    return access(sub(&t.folder, name).text, F_OK) == 0;
}

static inline void turns(void)
{
    if (t.closing) t.closed(t.closing);
    t.closing = NULL;
    for (int i = 0; i < 5 && !t.closing; i++) compute_step(&node);
}

static inline void begin(const uint8_t key[32], struct dsdn_node_question question)
{
    *t.fetched = 0;
    t.failure = 0;
    compute_begin(&node, &(struct dsdn_node_out){.workload = key, .question = question});
    turns();
}

/* Does what the arguments of the process ask for, if there is one. */
static inline void finish(void)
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

static inline uint8_t ordered_kernel(void)
{
    struct compute_order order;
    assert_int_equal(compute_order_read(t.arguments[2], &order, NULL), 0);
    return order.kernel;
}

static const struct dsdn_node_question whole;

static inline void run(void)
{
    begin(workload, whole);
    finish();
}

static inline void replay(uint64_t lo, uint64_t hi, uint64_t part)
{
    begin(workload, (struct dsdn_node_question){lo, hi, part});
    finish();
}

/* The log gets the result that this node found. */
static inline struct dsdn_row_execution *commit(void)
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
static inline void expect_result(const char *name, const void *end, size_t len)
{
    size_t whole_len;
    uint8_t *bytes = slurp(sub(&t.folder, name).text, &whole_len);
    assert_true(whole_len > len);
    assert_memory_equal(bytes + whole_len - len, end, len);
    free(bytes);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
