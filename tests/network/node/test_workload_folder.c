/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=setpriority --wrap=prctl
   --wrap=dsdn_object_fetch_open --wrap=setrlimit --wrap=fsync --wrap=dsdn_product_compute
   --wrap=dsdn_workload_load --wrap=dsdn_node_not_computed --wrap=dsdn_object_fetch_step
   --wrap=dsdn_object_fetch_take --wrap=dsdn_object_fetch_close */
/* The folder of a workload: what its process makes durable, and what becomes of damaged or foreign files. */
#include "tests/support/rent_util.h"

#include "products/compute/node/matrix_fetch.h"
#include "products/compute/runtimes/program.h"
#include "products/storage/files/object_fetch.h"
#include "tests/services/stubs.h"

#include <errno.h>
#include <sys/prctl.h>
#include <sys/resource.h>

/* It returns 7. */
static const char module[] = "\0asm\1\0\0\0\x01\x05\x01\x60\x00\x01\x7f\x03\x02\x01\x00\x05\x03\x01\x00\x01"
                             "\x07\x0c\x01\010dsdn_run\x00\x00\x0a\x06\x01\x04\x00\x41\x07\x0b";
static const uint8_t workload[32] = {0x77};
static struct chain chain;
static struct node_service node;
static struct {
    struct path dir, work, folder;
    struct node_options options;
    struct compute_order order;
    struct dsdn_object_fetch *fetch;
    bool limited[RLIM_NLIMITS], in_process;
    unsigned wrong_products;
} t;

STUB(const struct dsdn_state *, follower_state, (const struct follower *f), chain_state(&chain))
STUB(int, setpriority, (__priority_which_t which, id_t who, int priority), 0)
STUB(int, prctl, (int option, ...), call_fails("prctl", NULL) ? (errno = EIO, -1) : 0)
FAILS(dsdn_workload_load, (struct dsdn_workload * w, struct dsdn_workload_ids *ids, ERROR), (w, ids, why))
STUB_VOID(dsdn_node_not_computed,
          (struct dsdn_node * n, const uint8_t key[32], enum dsdn_node_failed why, uint64_t now_ms),
          called(why == DSDN_NODE_BROKEN ? "broken" : "unreadable"))
STUB(int, dsdn_object_fetch_open,
     (struct dsdn_object_fetch * f, const struct dsdn_object_fetch_options *o, ERROR), called("open"),
     t.fetch = f, f->download = (void *)f, DSDN_OK)
STEP(dsdn_object_fetch_step, struct dsdn_object_fetch *f, const struct dsdn_state *s, uint64_t now_ms,
     bool *done)
STEP_VOID(dsdn_object_fetch_take, struct dsdn_object_fetch *f, const struct dsdn_client_out *out)
STUB_VOID(dsdn_object_fetch_close, (struct dsdn_object_fetch * f), f->download = NULL)

/* The runtime of AddressSanitizer calls it as well, before instrumented code can run. */
#define UNINSTRUMENTED __attribute__((no_sanitize("address", "undefined")))

UNINSTRUMENTED INSTEAD(int, setrlimit, (__rlimit_resource_t what, const struct rlimit *limit))
{
    if (!t.in_process) return __real_setrlimit(what, limit);
    t.limited[what] = true;
    return call_fails("setrlimit", NULL) ? errno = EIO, -1 : 0;
}

INSTEAD(int, fsync, (int fd))
{
    static const char *const names[] = {"module", "input", "store", ".."};
    struct stat synced, named;
    assert_int_equal(fstat(fd, &synced), 0);
    for (size_t i = 0; i < COUNT(names); i++) {
        if (stat(sub(&t.folder, names[i]).text, &named) != 0 || named.st_ino != synced.st_ino ||
            named.st_dev != synced.st_dev)
            continue;
        called("%s", names[i]);
        if (call_fails(names[i], NULL)) return errno = EIO, -1;
    }
    return 0;
}

INSTEAD(int, dsdn_product_compute, (const struct dsdn_product *p, enum dsdn_kernel kernel, uint8_t *c, ERROR))
{
    called(kernel == DSDN_KERNEL_OPENCL ? "opencl" : "cpu");
    dsdn_store32(c, t.wrong_products && t.wrong_products-- ? 8 : 9);
    return DSDN_OK;
}

static void put(const char *name, const void *bytes, size_t len)
{
    spew(sub(&t.folder, name).text, bytes, len);
}

static bool has(const char *name)
{
    return access(sub(&t.folder, name).text, F_OK) == 0;
}

static int set_up(void **unused)
{
    struct dsdn_workload w = {.module = {(const uint8_t *)module, sizeof module - 1}, .input = {workload, 1}};
    struct dsdn_workload_ids ids;
    reset_stubs();
    memset(&t, 0, sizeof t);
    rent_open(&chain, (struct chain_options){.version = 3});
    t.dir = scratch_make(), t.work = sub(&t.dir, "work"), t.folder = sub(&t.work, hex_of(workload));
    t.options.host.data = t.dir.text;
    node.options = &t.options, node.host.has_state = true;
    assert_false(compute_open(&node, NULL) || mkdir(t.folder.text, 0700));
    assert_int_equal(dsdn_workload_load(&w, &ids, NULL), 0);
    dsdn_workload_end(&w);
    t.order = (struct compute_order){.kind = DSDN_WORK_WASM, .steps_max = 100};
    memcpy(t.order.program, ids.program, 32);
    memcpy(t.order.input_hash, ids.input_hash, 32);
    memcpy(t.order.state_root, ids.state_root, 32);
    put("module", module, sizeof module - 1);
    put("input", workload, 1);
    return 0;
}

static int tear_down(void **unused)
{
    compute_close(&node);
    free(node.computer);
    scratch_remove(&t.dir);
    chain_close(&chain);
    return 0;
}

static int run(const uint64_t range[3])
{
    assert_int_equal(compute_order_write(t.folder.text, &t.order, NULL), 0);
    *calls = 0;
    t.in_process = true;
    int rc = node_compute(&t.options, t.folder.text, range, NULL);
    t.in_process = false;
    return rc;
}

static void the_parts_and_their_folder_are_durable_before_the_result(void **unused)
{
    static const char *const steps[] = {"setrlimit", "prctl", "prctl", "dsdn_workload_load",
                                        "module",    "input", ".."};
    for (size_t i = 0; i < COUNT(steps); i++) {
        fail_named(steps[i], DSDN_E_IO);
        failing.left += i == 2;
        if (run(NULL) != DSDN_E_IO || has("said")) fail_msg("a failure of %s was ignored", steps[i]);
    }
    assert_true(!run(NULL) && has("said") && has("answer") && !has("after"));
    assert_calls("module input ..");
    put("store", "", 0);
    assert_int_equal(run(NULL), 0);
    assert_calls("module input store ..");
}

/* With a damaged module, only the trace can answer. */
static void the_trace_answers_only_for_the_whole_run(void **unused)
{
    struct dsdn_node_computed result;
    assert_int_equal(run(NULL), 0);
    assert_int_equal(compute_said(t.folder.text, &result, NULL), 0);
    const uint64_t whole[] = {0, result.steps, DSDN_WASM_INTERVAL};
    put("module", "x", 1);
    assert_false(run((uint64_t[]){0, result.steps - 1, DSDN_WASM_INTERVAL}) || has("states"));
    assert_false(run((uint64_t[]){0, result.steps + 1, DSDN_WASM_INTERVAL}) || has("states"));
    assert_false(run(whole) || unlink(sub(&t.folder, "states").text) || unlink(sub(&t.folder, "trace").text));
    assert_false(run(whole) || has("states") || truncate(sub(&t.folder, "said").text, 191) || run(whole));
    assert_int_equal(compute_said(t.folder.text, &result, NULL), DSDN_E_TRUNCATED);
}

static void stored_states_answer_only_their_own_question(void **unused)
{
    static const uint8_t roots[64];
    static const struct dsdn_node_states cases[] = {
        {.question = {2, 5, 3}, .root_cnt = 2}, {.question = {2, 5, 3}, .root_cnt = 1},
        {.question = {2, 5, 3}, .root_cnt = 0}, {.question = {3, 5, 3}, .root_cnt = 2},
        {.question = {2, 4, 3}, .root_cnt = 2}, {.question = {2, 5, 4}, .root_cnt = 2}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct dsdn_node_states states = cases[i];
        uint8_t *bytes;
        states.roots = roots;
        assert_int_equal(compute_states_write(t.folder.text, &states, NULL), 0);
        assert_int_equal(compute_states(t.folder.text, &cases[0].question, &states, &bytes, NULL),
                         i ? DSDN_E_NOT_FOUND : 0);
        free(bytes);
    }
}

static void a_wrong_product_of_opencl_is_computed_again(void **unused)
{
    static const struct {
        uint8_t kernel, side, wrong;
        int code;
        const char *calls;
    } cases[] = {{DSDN_KERNELS, 1, 0, DSDN_E_MALFORMED, ""},
                 {DSDN_KERNEL_CPU, 0, 0, DSDN_E_MALFORMED, ""},
                 {DSDN_KERNEL_CPU, 1, 1, DSDN_E_PROOF, "cpu"},
                 {DSDN_KERNEL_OPENCL, 1, 2, DSDN_E_PROOF, "opencl cpu"},
                 {DSDN_KERNEL_OPENCL, 1, 1, DSDN_OK, "opencl cpu"}};
    static const uint8_t three = 3;
    put("module", &three, 1);
    put("input", &three, 1);
    dsdn_matrix_root(&three, 1, t.order.program);
    dsdn_matrix_root(&three, 1, t.order.input_hash);
    t.order.kind = DSDN_WORK_MATRIX;
    unsetenv("XDG_CACHE_HOME");
    for (size_t i = 0; i < COUNT(cases); i++) {
        bool opencl = cases[i].kernel == DSDN_KERNEL_OPENCL;
        memset(t.limited, 0, sizeof t.limited);
        t.order.kernel = cases[i].kernel, t.wrong_products = cases[i].wrong;
        t.order.sides = (struct dsdn_matrix_sides){cases[i].side, 1, 1};
        assert_int_equal(run(NULL), cases[i].code);
        assert_has(calls, "%s", cases[i].calls);
        assert_true(has("said") == !cases[i].code && t.limited[RLIMIT_DATA] == opencl &&
                    t.limited[RLIMIT_AS] != opencl);
        assert_int_equal(getenv("XDG_CACHE_HOME") != NULL, opencl);
    }
    assert_has(calls, "..");
}

static void assign(void)
{
    struct dsdn_row_workload *w = ADD_ROW(chain_state(&chain), dsdn, workload, workload);
    w->kind = DSDN_WORK_VM, w->state = DSDN_WORK_ASSIGNED, w->steps_max = 5, w->cpu = 5, w->memory_mb = 5;
    w->module[0] = w->input[0] = 1;
    dsdn_state_settle(chain_state(&chain));
}

static void begin(void)
{
    compute_begin(&node, &(struct dsdn_node_out){.workload = workload});
}

static void the_files_of_another_order_are_removed(void **unused)
{
    static const uint8_t orders[][4] = {{DSDN_WORK_VM, 5, 5, 5},  {DSDN_WORK_WASM, 5, 5, 5},
                                        {COMPUTE_CHECK, 5, 5, 5}, {DSDN_WORK_VM, 4, 5, 5},
                                        {DSDN_WORK_VM, 5, 6, 5},  {DSDN_WORK_VM, 5, 5, 6}};
    assign();
    for (size_t i = 0; i < COUNT(orders); i++) {
        t.order = (struct compute_order){.kind = orders[i][0],
                                         .steps_max = orders[i][1],
                                         .processes = orders[i][2],
                                         .memory_mb = orders[i][3]};
        assert_int_equal(compute_order_write(t.folder.text, &t.order, NULL), 0);
        put("answer", "x", 1);
        begin();
        assert_int_equal(has("answer"), i == 0);
        compute_cease(&node, workload);
    }
    scratch_remove(&t.work);
    begin();
    assert_calls("broken");
}

static void a_fetch_lasts_several_turns_and_keeps_its_place(void **unused)
{
    assign();
    begin();
    compute_step(&node);
    assert_true(compute_take(&node, &(struct dsdn_client_out){.user = t.fetch}));
    compute_step(&node);
    assert_calls("open dsdn_object_fetch_step dsdn_object_fetch_take dsdn_object_fetch_step");
    unsigned places = 0;
    for (; !*calls && places < 1000; places++) begin();
    assert_calls("broken");
    assert_true(places >= DSDN_NODE_COMPUTES_MAX);
}

static void a_matrix_that_the_log_does_not_have_is_unreadable(void **unused)
{
    struct matrix_fetch f = {.fd = -1};
    assign();
    assert_int_equal(matrix_fetch_begin(&f, &node, workload, t.folder.text, COMPUTE_INPUT, NULL, NULL),
                     DSDN_E_NOT_FOUND);
    assert_false(has("input"));
    ADD_ROW(chain_state(&chain), dsdn, matrix_task, workload)->m = 1;
    dsdn_state_settle(chain_state(&chain));
    assert_int_equal(matrix_fetch_begin(&f, &node, workload, t.folder.text, COMPUTE_STORE, NULL, NULL),
                     DSDN_E_NOT_FOUND);
    begin();
    compute_step(&node);
    assert_calls("unreadable");
}

/* A node reads the files of earlier releases.  Here, each byte but the padding is its own offset. */
static void orders_and_results_keep_their_layout(void **unused)
{
    struct compute_order o;
    struct dsdn_node_computed r;
    uint8_t bytes[192];
    size_t len;
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (i >= 2 && i < 8) || (i >= 106 && i < 112) ? 0 : (uint8_t)i;
    put("order", bytes, 136);
    put("said", bytes, 192);
    assert_int_equal(compute_order_read(t.folder.text, &o, NULL), 0);
    assert_int_equal(compute_said(t.folder.text, &r, NULL), 0);
    const uint64_t fields[] = {*o.program,      *o.input_hash,  *o.state_root, o.steps_max,    o.kind,
                               o.kernel,        o.processes,    o.sides.m,     o.processors,   o.sides.k,
                               o.memory_mb,     o.sides.n,      r.failed,      *r.input_hash,  *r.output_hash,
                               *r.store_before, *r.store_after, *r.trace_root, r.output_bytes, r.steps,
                               r.memory_byte_s};
    for (size_t i = 0; i < COUNT(fields); i++) called("%u", (uint8_t)fields[i]);
    assert_calls("0 32 64 96 104 105 112 116 120 124 128 132 0 8 40 72 104 136 168 176 184");
    assert_false(compute_order_write(t.folder.text, &o, NULL) || compute_say(t.folder.text, &r, NULL));
    for (int i = 0; i < 2; i++) {
        uint8_t *written = slurp(sub(&t.folder, i ? "said" : "order").text, &len);
        assert_int_equal(len, i ? 192 : 136);
        assert_memory_equal(written, bytes, len);
        free(written);
    }
}

static void a_product_has_four_bytes_for_each_entry(void **unused)
{
    for (enum compute_part part = 0; part < COMPUTE_PARTS; part++)
        assert_int_equal(compute_most(COMPUTE_CHECK, part), part == COMPUTE_STORE ? 64 << 20 : 16 << 20);
}

static void truncated_states_are_not_an_answer(void **unused)
{
    static const uint8_t roots[64];
    struct dsdn_node_states states = {
        .question = {2, 5, 3}, .roots = roots, .root_cnt = 2, .witness = {workload, 1}};
    const struct dsdn_node_question asked = states.question;
    assert_int_equal(compute_states_write(t.folder.text, &states, NULL), 0);
    for (off_t len = 97; len >= 95; len -= 2) {
        uint8_t *bytes;
        memset(&states, 0, sizeof states);
        assert_int_equal(truncate(sub(&t.folder, "states").text, len), 0);
        assert_int_equal(compute_states(t.folder.text, &asked, &states, &bytes, NULL),
                         len < 96 ? DSDN_E_NOT_FOUND : 0);
        if (len == 97)
            assert_true(states.question.hi == 5 && states.witness.len == 1 &&
                        *states.witness.bytes == *workload);
        free(bytes);
    }
}

static void a_question_for_too_many_states_fails(void **unused)
{
    assert_int_equal(run((uint64_t[]){0, 2, 0}), DSDN_E_TOO_LARGE);
}

static void a_lack_of_memory_is_not_blamed_on_the_module(void **unused)
{
    fail_named("dsdn_workload_load", DSDN_E_NO_MEMORY);
    assert_true(run(NULL) == DSDN_E_NO_MEMORY && !has("said"));
}

static void a_failed_matrix_transfer_leaves_no_file(void **unused)
{
    static const struct dsdn_error timeout = {.message = "timeout"};
    for (int writable = 0; writable <= 1; writable++) {
        struct matrix_fetch f = {.is_open = true};
        compute_path(t.folder.text, "store", f.path);
        f.fd = open(f.path, O_CREAT | (writable ? O_WRONLY : O_RDONLY), 0600);
        assert_false(matrix_fetch_take(
            &f, &(struct dsdn_client_out){.what = DSDN_CLIENT_LEAVES, .bytes = {workload, 32}}));
        assert_false(matrix_fetch_take(
            &f, &(struct dsdn_client_out){.what = DSDN_CLIENT_LEAF, .bytes = {workload, 1}}));
        assert_int_equal(compute_size(t.folder.text, "store"), writable);
        assert_true(matrix_fetch_take(&f, &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE,
                                                                    .code = writable ? DSDN_E_IO : 0,
                                                                    .error = &timeout}));
        assert_true(f.error.code && !has("store") && fcntl(f.fd, F_GETFD) < 0);
        assert_int_equal(count_in(f.error.message, "timeout"), writable);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_parts_and_their_folder_are_durable_before_the_result),
        TEST(the_trace_answers_only_for_the_whole_run),
        TEST(stored_states_answer_only_their_own_question),
        TEST(a_wrong_product_of_opencl_is_computed_again),
        TEST(the_files_of_another_order_are_removed),
        TEST(a_fetch_lasts_several_turns_and_keeps_its_place),
        TEST(a_matrix_that_the_log_does_not_have_is_unreadable),
        TEST(orders_and_results_keep_their_layout),
        TEST(a_product_has_four_bytes_for_each_entry),
        TEST(truncated_states_are_not_an_answer),
        TEST(a_question_for_too_many_states_fails),
        TEST(a_lack_of_memory_is_not_blamed_on_the_module),
        TEST(a_failed_matrix_transfer_leaves_no_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
