/* `exec`: runs, traces, single steps and comparisons of WebAssembly modules. */
#include "tests/audit/commands/rig.h"
#include "products/compute/wasi/folder.h"
#include "tests/support/wat.h"

#include "products/compute/audit/exec_load.h"
#include "products/compute/wasi/folder.h"

#define EXEC(verb, module, ...)         OPTIONS(.arguments = {{verb, module}, 2}, __VA_ARGS__)
#define EXEC_WITH(verb, module, second) OPTIONS(.arguments = {{verb, module, second}, 3})

static void write_module(const char *name, const char *fields, const char *body)
{
    struct dsdn_view module =
        wat("%s (memory (export \"memory\") 1) (func (export \"dsdn_run\") (result i32) (local i32) %s)",
            fields, body);
    spew(name, module.bytes, module.len);
}

static int set_up(void **state)
{
    if (rig_open(state)) return -1;
    write_module("sum", "", "i32.const 10 i32.const 11 i32.add");
    write_module("keep",
                 "(import \"dsdn\" \"input_read\" (func (param i32 i32 i32) (result i32)))"
                 "(import \"dsdn\" \"store_write\" (func (param i32 i32 i32) (result i32)))",
                 "(drop (call 0 (i32.const 0) (i32.const 0) (i32.const 3))) (call 1 (i32.const 0) (i32.const "
                 "0) (i32.const 3))");
    struct dsdn_view wasi = wat(WASI_IMPORT(
        "proc_exit",
        "(param i32)") "(memory (export \"memory\") 1) (func $begin (export \"_start\") unreachable)");
    spew("wasi", wasi.bytes, wasi.len);
    spew_private("abc", "abc");
    spew_private("abd", "abd");
    return 0;
}

static const char *hash_of(const void *bytes, size_t len)
{
    uint8_t hash[32];
    dsdn_workload_hash((struct dsdn_view){bytes, len}, hash);
    return hex(hash);
}

/* The hash that follows a label in the output. */
static const char *printed_after(const char *label)
{
    says(label);
    const char *at = strstr(last.out, label) + strlen(label);
    return formatted("%.64s", at + strspn(at, " "));
}

static void a_run_prints_what_a_node_commits_to(void **state)
{
    (void)state;
    succeeds(audit_exec, EXEC("run", "keep", .inputs = {{"abc", "abd"}, 2}, .store = "abd"));
    assert_string_equal(printed_after("input_hash"), hash_of("abc", 3));
    assert_string_equal(printed_after("state_root_before"), hash_of("abd", 3));
    assert_string_equal(printed_after("state_root_after"), hash_of("abc", 3));
    succeeds(audit_exec, EXEC("run", "sum", .steps = 2));
    omits("returned");
    succeeds(audit_exec, EXEC("run", "wasi", .quiet = true));
    says("trapped in         begin\n");
}

static void single_steps_lead_from_the_first_state_of_the_trace_to_the_last(void **state)
{
    char now[65], end[65];
    unsigned additions = 0;
    (void)state;
    succeeds(audit_exec, EXEC("run", "sum", .quiet = true));
    unsigned long steps = strtoul(printed_after("returned 21 after"), NULL, 10);
    succeeds(audit_exec, EXEC("trace", "sum", .quiet = true));
    assert_int_equal(count_of(last.out, "\n"), 2);
    snprintf(now, sizeof now, "%.64s", printed_after(" 0 "));
    snprintf(end, sizeof end, "%.64s", printed_after(formatted(" %lu ", steps)));
    for (unsigned long i = 0; i <= steps; i++) {
        succeeds(audit_exec, EXEC_WITH("step", "sum", formatted("%lu", i)));
        says(i < steps ? formatted("before step        %lu: ", i + 1)
                       : formatted("ended at           %lu: returned 21\n", i));
        assert_int_equal(count_of(last.out, ", start\n"), !i);
        assert_string_equal(printed_after("\nstate  "), now);
        snprintf(now, sizeof now, "%.64s", printed_after("state after it"));
        additions += strstr(last.out, ", i32_add\n") && strstr(last.out, "on top b a");
    }
    assert_string_equal(now, end);
    assert_int_equal(additions, 1);
}

static void a_comparison_finds_the_first_difference(void **state)
{
#define LONG_LOOP                                                                                            \
    "(loop (br_if 0 (i32.ne (local.tee 0 (i32.add (local.get 0) (i32.const 1))) (i32.const 400))))"
    (void)state;
    write_module("late 1", "", LONG_LOOP "i32.const 26");
    write_module("late 2", "", LONG_LOOP "i32.const 27");
    fails(audit_exec, EXEC_WITH("diff", "late 1", "late 2"), DSDN_E_ROOT, "first differ in the stack");
    says(" of the stack is 0x1a\nsecond: after ");
    says(" of the stack is 0x1b\n");
    write_module("trap", "", "i32.const 10 i32.const 11 unreachable");
    fails(audit_exec, EXEC_WITH("diff", "sum", "trap"), DSDN_E_ROOT, "their exit status");
    says("it runs, in the frame at slot ");
    says(": it trapped");
    fails(audit_exec, EXEC("diff", "keep", .inputs = {{"abc", "abd"}, 2}), DSDN_E_ROOT,
          "first differ in memory");
    says("byte 2 of memory is 0x63\nsecond: ");
    says("byte 2 of memory is 0x64\n");
    succeeds(audit_exec, EXEC("diff", "keep", .inputs = {{"abc"}, 1}));
    says("both runs are identical for ");
    stopped = 1;
    fails(audit_exec, EXEC("diff", "sum", .quiet = true), DSDN_E_INTERRUPTED, "identical for 0 steps");
}

static void options_for_wasi_are_refused_for_other_modules(void **state)
{
    const struct refused rows[] = {
        {EXEC("walk", "sum", .quiet = true), DSDN_E_USAGE, "unknown command `exec walk`"},
        {EXEC("step", "sum", .quiet = true), DSDN_E_USAGE, "wrong number of arguments"},
        {EXEC_WITH("step", "sum", "1x"), DSDN_E_USAGE, "not a number of steps"},
        {EXEC("run", "sum", .inputs = {{"nothing"}, 1}), DSDN_E_NOT_FOUND, ""},
        {EXEC("run", "sum", .store = "nothing"), DSDN_E_NOT_FOUND, ""},
        {EXEC("run", "wasi", .store = "abc", .wasi.data = "tmp"), DSDN_E_USAGE, "use one of them"},
        {EXEC("run", "sum", .wasi.argument_cnt = 2), DSDN_OK, ""},
        {EXEC("run", "sum", .wasi.argument_cnt = 3), DSDN_E_USAGE, "does not use WASI"},
        {EXEC("run", "sum", .wasi.variable_cnt = 1), DSDN_E_USAGE, "does not use WASI"},
        {EXEC("run", "sum", .wasi.folders.cnt = 1), DSDN_E_USAGE, "does not use WASI"},
        {EXEC("run", "sum", .wasi.data = "tmp"), DSDN_E_USAGE, "does not use WASI"},
        {EXEC("run", "sum", .wasi.seed = "s"), DSDN_E_USAGE, "does not use WASI"},
        {EXEC("run", "sum", .wasi.start_s = 1), DSDN_E_USAGE, "does not use WASI"},
        {EXEC("run", "sum", .wasi.reserve_mb = 1), DSDN_E_USAGE, "does not use WASI"},
    };
    (void)state;
    all_fail(audit_exec, rows);
}

/* Writes the linked module and its input to the files "linked" and "envelope". */
static void loads_as(const char *module, const char *input, struct audit_options o,
                     struct dsdn_wasi_call call)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct running r;
    uint8_t *envelope;
    size_t len;
    call.name = "wasi";
    assert_int_equal(dsdn_wasi_envelope(&call, &envelope, &len, &error), DSDN_OK);
    assert_int_equal(exec_load(&r, &o, &(struct exec_files){module, input, "a/b/wasi", 2}, &error), DSDN_OK);
    assert_string_equal(hex(r.ids.input_hash), hash_of(envelope, len));
    assert_int_equal(r.w.store.len > 0, call.with_data);
    spew("linked", r.w.module.bytes, r.w.module.len);
    spew("envelope", envelope, len);
    free(envelope);
    exec_unload(&r);
}

static void only_the_envelope_of_a_linked_module_is_not_packed_again(void **state)
{
#define CALL(...) ((struct dsdn_wasi_call){__VA_ARGS__})
    static const char *const words[] = {"run", "wasi", "A=1"};
    struct dsdn_view inner;
    (void)state;
    loads_as("wasi", NULL, OPTIONS(.store = "abc"), CALL(.with_data = true));
    loads_as("wasi", NULL, OPTIONS(.wasi.data = "log.d"), CALL(.with_data = true));
    loads_as("wasi", NULL, OPTIONS(.wasi = {.arguments = words, .argument_cnt = 3}),
             CALL(.arguments = words + 2, .argument_cnt = 1));
    loads_as("linked", "abc", OPTIONS(.quiet = true), CALL(.input = {(const uint8_t *)"abc", 3}));
    loads_as("wasi", NULL, OPTIONS(.wasi.start_s = 5), CALL(.start_s = 5));
    loads_as("linked", "envelope", OPTIONS(.quiet = true), CALL(.start_s = 5));
    uint8_t *bytes = slurp("envelope", &inner.len);
    inner.bytes = bytes;
    copy_file("envelope", "inner");
    loads_as("linked", "inner", OPTIONS(.wasi.seed = "s"), CALL(.input = inner, .seed = "s"));
    loads_as("wasi", "inner", OPTIONS(.quiet = true), CALL(.input = inner));
    free(bytes);
}

static void runs_differ_in_either_order(void **state)
{
#define GLOBALS "(global (mut i32) (i32.const 0)) (global (mut i32) (i32.const 0))"
    static const struct {
        const char *fields, *one, *other, *what, *detail;
    } rows[] = {
        {"", "i32.const 0 i32.const 0 i32.add", "i32.const 0 i32.const 0 unreachable", "their exit status",
         "it trapped"},
        {"", "i32.const 0 i32.const 0 i32.div_u", "i32.const 0 i32.const 0 unreachable", "their exit status",
         "it trapped"},
        {"", "(block (br_if 0 (i32.const 1)) unreachable) i32.const 0",
         "(block (drop (i32.const 1)) unreachable) i32.const 0", "their position", "it runs"},
        {"", "i32.const 0 i32.const 0 unreachable", "i32.const 0 i32.popcnt", "the stack",
         "the stack ends after "},
        {GLOBALS, "(global.set 0 (i32.const 7)) i32.const 0", "(global.set 1 (i32.const 7)) i32.const 0",
         "globals or tables", "is 0x07\n"},
        {"", "(memory.grow (i32.const 1))", "(i32.popcnt (i32.const 1))", "memory",
         "memory ends after 65536 bytes\n"},
    };
    (void)state;
    for (size_t i = 0; i < 2 * COUNT(rows); i++) {
        write_module(i % 2 ? "b" : "a", rows[i / 2].fields, rows[i / 2].one);
        write_module(i % 2 ? "a" : "b", rows[i / 2].fields, rows[i / 2].other);
        fails(audit_exec, EXEC_WITH("diff", "a", "b"), DSDN_E_ROOT, rows[i / 2].what);
        says(rows[i / 2].detail);
    }
}

static void a_step_shows_the_top_four_slots(void **state)
{
    unsigned step = 0;
    (void)state;
    write_module("deep", "",
                 "i32.const 161 i32.const 162 i32.const 163 i32.const 164 i32.const 165 unreachable");
    do succeeds(audit_exec, EXEC_WITH("step", "deep", formatted("%u", step)));
    while (!strstr(last.out, "on top a5") && ++step < 50);
    says("on top a5 a4 a3 a2\n");
}

static void running_out_of_steps_is_no_trap(void **state)
{
    struct dsdn_view module = wat(WASI_IMPORT(
        "proc_exit",
        "(param i32)") "(memory (export \"memory\") 1) (func $spin (export \"_start\") (loop (br 0)))");
    (void)state;
    spew("spin", module.bytes, module.len);
    succeeds(audit_exec, EXEC("run", "spin", .steps = 100000));
    says("used up its steps");
    omits("trapped in");
}

static void folders_variables_and_reserved_memory_reach_the_run(void **state)
{
    static const char *const variables[] = {"A=1", "B=2"};
    struct dsdn_wasi_files files = {.bytes_max = DSDN_WASM_INPUT_MAX};
    struct dsdn_wasi_call call = {.environment = variables, .environment_cnt = 2, .files = &files};
    (void)state;
    assert_false(mkdir("one", 0777) || mkdir("two", 0777));
    spew_private("two/text", "longer than the magic of an envelope");
    assert_false(dsdn_wasi_folder_mount(&call, "one::/a", NULL, &last.error) ||
                 dsdn_wasi_folder_mount(&call, "two::/b", NULL, &last.error));
    loads_as("wasi", NULL,
             OPTIONS(.wasi = {.variables = {"A=1", "B=2"},
                              .variable_cnt = 2,
                              .folders = {{"one::/a", "two::/b"}, 2}}),
             call);
    dsdn_wasi_files_free(&files);
    const char *text = file_text("two/text");
    loads_as("linked", "two/text", OPTIONS(.quiet = true),
             CALL(.input = {(const uint8_t *)text, strlen(text)}));
    fails(audit_exec, EXEC("run", "wasi", .wasi.folders = {{"absent::/a", "two::/b"}, 2}), DSDN_E_NOT_FOUND,
          "");

    struct dsdn_wasi_linked linked;
    size_t len;
    uint8_t *bytes = slurp("wasi", &len);
    assert_int_equal(dsdn_wasi_link((struct dsdn_view){bytes, len}, 3 << 20, &linked, NULL), DSDN_OK);
    spew("reserved", linked.module, linked.len);
    dsdn_wasi_linked_free(&linked);
    free(bytes);
    loads_as("wasi", NULL, OPTIONS(.wasi.reserve_mb = 3), CALL(.start_s = 0));
    assert_true(same_files("linked", "reserved"));
}

static void the_hashes_of_a_run_are_those_of_its_commitment(void **state)
{
    struct running r;
    struct dsdn_answer answer;
    struct dsdn_view store;
    struct dsdn_wasm_commitment c;
    const uint8_t *roots;
    uint32_t cnt;
    (void)state;
    succeeds(audit_exec, EXEC("run", "sum", .quiet = true));
    assert_int_equal(exec_load(&r, &OPTIONS(.quiet = true), &(struct exec_files){.module = "sum"}, NULL),
                     DSDN_OK);
    assert_int_equal(dsdn_workload_begin(&r.w, true, NULL), DSDN_OK);
    assert_int_equal(dsdn_workload_run(&r.w, &answer, &store, NULL), DSDN_OK);
    assert_int_equal(dsdn_wasm_commit(r.w.run, &c, &roots, &cnt, NULL), DSDN_OK);
    assert_string_equal(printed_after("program"), hex(r.ids.program));
    assert_string_equal(printed_after("output_hash"), hex(c.output_hash));
    assert_string_equal(printed_after("trace_root"), hex(c.trace_root));
    says(formatted("with %d bytes of output", (int)c.output_bytes));
    exec_unload(&r);
}

int test_programs(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_run_prints_what_a_node_commits_to),
        cmocka_unit_test(single_steps_lead_from_the_first_state_of_the_trace_to_the_last),
        cmocka_unit_test(a_comparison_finds_the_first_difference),
        cmocka_unit_test(options_for_wasi_are_refused_for_other_modules),
        cmocka_unit_test(only_the_envelope_of_a_linked_module_is_not_packed_again),
        cmocka_unit_test(runs_differ_in_either_order),
        cmocka_unit_test(a_step_shows_the_top_four_slots),
        cmocka_unit_test(running_out_of_steps_is_no_trap),
        cmocka_unit_test(folders_variables_and_reserved_memory_reach_the_run),
        cmocka_unit_test(the_hashes_of_a_run_are_those_of_its_commitment),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests_name("programs", tests, set_up, rig_close);
}
