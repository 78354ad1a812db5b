/* A linked program behaves as it would on its own (docs/formats/wasi-link.md).  The adapter is tests/wasm/link_probe.wat;
 * tests/official/link.mjs compares random programs with V8. */
#include "tests/support/wasm_run.h"

#include "products/compute/wasi/link.h"
#include "products/compute/wasi/link_bytes.h"
#include "tests/support/wat.h"

#define RESERVE DSDN_WASI_RESERVE_DEFAULT
#define IMPORTS                                                                                              \
    WASI_IMPORT("log-i32", "(param i32)") WASI_IMPORT("log-i64", "(param i64)")                              \
    WASI_IMPORT("pick", "(result i32)") WASI_IMPORT("proc_exit", "(param i32)")
#define START "(func (export \"_start\") "

enum { PAGE = 65536, PROBE_BYTES = 16 };

static struct dsdn_view probe;
static struct dsdn_wasi_linked linked;
static struct dsdn_wasm_program *program;
static struct dsdn_wasm_run *run;
static struct dsdn_wasm_image end;

static int release(void **unused)
{
    (void)unused;
    dsdn_wasm_end(run);
    dsdn_wasm_unload(program);
    dsdn_wasi_linked_free(&linked);
    run = NULL;
    program = NULL;
    return 0;
}

static void link_with(struct dsdn_view module, struct dsdn_view adapter)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    release(NULL);
    if (dsdn_wasi_link_with(module, adapter, 0, &linked, &error) ||
        dsdn_wasm_load(linked.module, linked.len, &program, &error))
        fail_msg("%s", error.message);
}

/* Runs to the end; whatever the program did, the reserve is as the probe left it. */
static void run_with(uint32_t pick)
{
    uint8_t input[4];
    dsdn_store32(input, pick);
    dsdn_wasm_end(run);
    run = begin(program, (struct dsdn_wasm_options){.input = input, .input_len = 4, .steps_max = 10000000});
    end = at_step(run, UINT64_MAX);
    const uint8_t *rest = end.bytes[DSDN_WASM_MEMORY] + PROBE_BYTES;
    assert_memory_equal(rest - 4, "mark", 4);
    assert_true(!rest[0] && !memcmp(rest, rest + 1, RESERVE - PROBE_BYTES - 1));
}

static void link_and_run(struct dsdn_view module)
{
    link_with(module, probe);
    run_with(0);
}

static void expect_exit(uint32_t code, const uint64_t *logged, size_t cnt)
{
    assert_int_equal(end.status, DSDN_WASM_RETURNED);
    assert_int_equal(end.code, code);
    assert_int_equal(end.len[DSDN_WASM_OUTPUT], 8 * cnt);
    for (size_t i = 0; i < cnt; i++) assert_int_equal(dsdn_load64(end.bytes[DSDN_WASM_OUTPUT] + 8 * i), logged[i]);
}
#define EXITS(code, ...) \
    expect_exit(code, (const uint64_t[]){__VA_ARGS__}, sizeof((const uint64_t[]){__VA_ARGS__}) / 8)

/* ---- memory ---- */

/* `code` touches `len` bytes from `pick` + `offset` on, in a memory of one page. */
static void at_the_edges(const char *code, uint64_t offset, uint32_t len)
{
    static const uint32_t edges[] = {0, PAGE, RESERVE, 1u << 31, 0u - RESERVE, 0u - RESERVE + PAGE};
    link_with(wat(IMPORTS "(memory 1) (data $d \"12345678\")" START "%s)", code), probe);
    for (size_t i = 0; i < sizeof edges / sizeof *edges; i++) {
        const uint32_t addresses[] = {edges[i] - len - 1, edges[i] - len, edges[i] - len + 1, edges[i] + 32};
        for (size_t k = 0; k < 4; k++) {
            run_with(addresses[k]);
            bool fits = addresses[k] + offset + len <= PAGE;
            if (fits ? end.status != DSDN_WASM_RETURNED
                     : end.status != DSDN_WASM_TRAPPED || end.code != DSDN_WASM_TRAP_MEMORY)
                fail_msg("%s at %u: status %u, code %u", code, addresses[k], end.status, end.code);
        }
    }
}

static void no_address_reaches_the_reserve(void **unused)
{
    (void)unused;
    at_the_edges("(i64.store (call $pick) (i64.const -1))", 0, 8);
    at_the_edges("(drop (i32.load8_u offset=9 (call $pick)))", 9, 1);
    at_the_edges("(i32.store offset=0xFFBFFFFF (call $pick) (i32.const -1))", 0xFFBFFFFF, 4);
    at_the_edges("(i32.store offset=0xFFC00020 (call $pick) (i32.const -1))", 0xFFC00020, 4);
    at_the_edges("(drop (i32.load offset=0xFFFFFFFF (call $pick)))", 0xFFFFFFFF, 4);
    at_the_edges("(memory.fill (call $pick) (i32.const 1) (i32.const 8))", 0, 8);
    at_the_edges("(memory.fill (call $pick) (i32.const 1) (i32.const 0))", 0, 0);
    at_the_edges("(memory.fill (i32.const 5) (i32.const 1) (call $pick))", 5, 0);
    at_the_edges("(memory.copy (call $pick) (i32.const 0) (i32.const 8))", 0, 8);
    at_the_edges("(memory.copy (i32.const 0) (call $pick) (i32.const 8))", 0, 8);
    at_the_edges("(memory.init $d (call $pick) (i32.const 0) (i32.const 8))", 0, 8);
}

static void the_program_sees_only_its_own_pages(void **unused)
{
    (void)unused;
    const char *code = "(call $log-i32 (memory.size)) (call $log-i32 (memory.grow (i32.const 2)))"
                       "(call $log-i32 (memory.grow (call $pick))) (call $log-i32 (memory.size))";
    link_with(wat(IMPORTS "(memory 0 3)" START "%s)", code), probe);
    run_with(1);
    EXITS(0, 0, 0, 2, 3);
    run_with(2);
    EXITS(0, 0, 0, UINT32_MAX, 2);
    run_with(0u - RESERVE / PAGE);
    EXITS(0, 0, 0, UINT32_MAX, 2);

    link_with(wat(IMPORTS "(memory 1 65536)" START "%s)", code), probe); /* 64 MiB, less the reserve */
    run_with(957);
    EXITS(0, 1, 1, 3, 960);
    run_with(958);
    EXITS(0, 1, 1, UINT32_MAX, 3);

    link_and_run(wat(WASI_IMPORT("reserve", "(result i32)") IMPORTS START "(call $log-i32 (call $reserve)))"));
    EXITS(0, RESERVE);
    assert_int_equal(end.len[DSDN_WASM_MEMORY], RESERVE);
}

static void later_segments_overwrite_earlier_ones(void **unused)
{
    (void)unused;
    link_and_run(wat(IMPORTS "(memory 1) (data (i32.const 0) \"abcdefgh\") (data $passive \"xy\")"
                             "(data (i32.const 2) \"\\00\\00Z\") (data $last (i32.const 65535) \"!\")"
                             "(data (i32.const 65536) \"\")" START
                             "(call $log-i64 (i64.load (i32.const 0))) (call $log-i32 (i32.load8_u (i32.const 65535)))"
                             "(data.drop $last) (memory.init $passive (i32.const 9) (i32.const 0) (i32.const 2))"
                             "(call $log-i32 (i32.load (i32.const 8)))"
                             "(memory.init $last (i32.const 0) (i32.const 0) (call $pick)))"));
    EXITS(0, dsdn_load64((const uint8_t *)"ab\0\0Zfgh"), '!', dsdn_load32((const uint8_t *)"\0xy\0"));
    run_with(1); /* an active segment is empty once it is applied */
    assert_int_equal(end.code, DSDN_WASM_TRAP_MEMORY);
}

static size_t put_padded(uint8_t *at, uint32_t value)
{
    for (int i = 0; i < 5; i++) at[i] = (uint8_t)((value >> 7 * i & 0x7F) | (i < 4 ? 0x80 : 0));
    return 5;
}

/* More segments than V8 accepts, which are too far apart for the smallest gap. */
static void many_segments_are_joined(void **unused)
{
    (void)unused;
    enum { CNT = 120000, STRIDE = 20, EACH = 10 };
    struct dsdn_view head = wat(IMPORTS "(memory 40)" START ")");
    uint8_t *bytes = malloc(head.len + 11 + (size_t)CNT * EACH), *at = bytes + head.len;
    memcpy(bytes, head.bytes, head.len);
    *at++ = 11;
    at += put_padded(at, 5 + CNT * EACH);
    at += put_padded(at, CNT);
    for (uint32_t i = 0; i < CNT; i++, at += EACH) {
        memcpy(at, "\0\x41.....\x0B\1", EACH - 1);
        put_padded(at + 2, i * STRIDE);
        at[EACH - 1] = (uint8_t)(1 + i % 255);
    }
    link_and_run((struct dsdn_view){bytes, (size_t)(at - bytes)});
    free(bytes);
    for (uint32_t i = 0; i < CNT * STRIDE; i++)
        if (end.bytes[DSDN_WASM_MEMORY][RESERVE + i] != (i % STRIDE ? 0 : 1 + i / STRIDE % 255)) fail_msg("byte %u", i);
    assert_true(end.len[DSDN_WASM_VARS] < 8 * 100); /* a slot for each segment */
}

static void extended_constants_are_folded(void **unused)
{
    (void)unused;
    link_and_run(wat(IMPORTS "(memory 1) (table 4 funcref)"
                             "(global $a i32 (i32.sub (i32.const 1) (i32.mul (i32.const 0x40000001) (i32.const 4))))"
                             "(global $b i64 (i64.mul (i64.add (i64.const 1) (i64.const 2)) (i64.const 0x100000000)))"
                             "(data (offset (i32.add (i32.const -1) (i32.const 8))) \"*\")"
                             "(elem (offset (i32.add (i32.const 1) (i32.const 2))) $log-i32)" START
                             "(call $log-i32 (global.get $a)) (call $log-i64 (global.get $b))"
                             "(call_indirect (param i32) (i32.load8_u (i32.const 7)) (i32.const 3)))"));
    EXITS(0, (uint32_t)-3, 3ull << 32, '*');
}

/* ---- proc_exit ---- */

static void exit_deep_in_a_call_keeps_the_output(void **unused)
{
    (void)unused;
    link_and_run(wat(IMPORTS "(func $down (param i32) (result i64 f32 f64 funcref)"
                             "  (if (i32.eqz (local.get 0)) (then (call $log-i32 (i32.const 7)) (call $proc_exit (i32.const 3))))"
                             "  (i32.const 1) (loop (block (call $down (i32.sub (local.get 0) (i32.const 1))) (unreachable)))"
                             "  (unreachable))" START "(call $down (i32.const 5000)) (unreachable))"));
    EXITS(3, 7);
}

static void exit_unwinds_through_every_kind_of_reference(void **unused)
{
    (void)unused;
    static const char *const ways[][2] = {
        {"(elem (i32.const 0) $proc_exit)", ""},
        {"(elem (i32.const 0) $quit)", ""},
        {"(elem $e func $quit)", "(table.init $e (i32.const 0) (i32.const 0) (i32.const 1))"},
        {"(global $g funcref (ref.func $quit))", "(table.set 0 (i32.const 0) (global.get $g))"},
        {"(export \"quit\" (func $quit))", "(table.set 0 (i32.const 0) (ref.func $quit))"},
    };
    for (size_t i = 0; i < sizeof ways / sizeof *ways; i++) {
        link_and_run(wat("(type (func (param i32))) (type $equal (func (param i32)))" IMPORTS "(table 1 funcref) %s"
                         "(func $quit (type 0) (call $proc_exit (local.get 0)) (unreachable))"
                         "(func $middle (call_indirect (type $equal) (i32.const 4) (i32.const 0)) (unreachable))" START
                         "%s (call $log-i32 (i32.const 1)) (call $middle) (unreachable))",
                         ways[i][0], ways[i][1]));
        EXITS(4, 1);
    }
}

static void the_start_function_runs_first_and_may_exit(void **unused)
{
    (void)unused;
    link_and_run(wat(IMPORTS "(start $first) (func $first (call $log-i32 (i32.const 1))"
                             "(if (call $pick) (then (call $proc_exit (i32.const 0)))))" START
                             "(call $log-i32 (i32.const 2)))"));
    EXITS(0, 1, 2);
    run_with(1);
    EXITS(0, 1);
}

static uint64_t steps_of_1000_calls(const char *callee)
{
    link_with(wat(IMPORTS "(func $safe (drop (i32.const 0))) (func $may_exit (if (i32.const 0) (then (call $proc_exit (i32.const 1)))))" START
                          "(local i32) (local.set 0 (call $pick)) (loop (call %s)"
                          "(br_if 0 (local.tee 0 (i32.sub (local.get 0) (i32.const 1))))) (call $proc_exit (i32.const 0)))",
                  callee), probe);
    run_with(1);
    uint64_t one = end.step;
    run_with(1001);
    return end.step - one;
}

static void only_calls_that_can_exit_are_checked(void **unused)
{
    (void)unused;
    enum { LOOP = 6, CALLEE = 4, CHECK = 2 };
    assert_int_equal(steps_of_1000_calls("$safe"), 1000 * (LOOP + CALLEE));
    assert_int_equal(steps_of_1000_calls("$may_exit"), 1000 * (LOOP + CALLEE + CHECK));
}

/* ---- what stays on the client ---- */

static void a_trap_names_its_function(void **unused)
{
    (void)unused;
    link_and_run(wat(IMPORTS "(memory 1) (func $divide (drop (i32.div_u (i32.const 1) (call $pick))))"
                             "(func $clear (memory.fill (i32.const -1) (i32.const 0) (i32.const 1)))" START
                             "(call $divide) (call $clear))"));
    assert_string_equal(dsdn_wasi_function_name(&linked, dsdn_wasm_function_now(run)), "divide");
    run_with(1);
    assert_string_equal(dsdn_wasi_function_name(&linked, dsdn_wasm_function_now(run)), "clear");
    assert_null(dsdn_wasi_function_name(&linked, UINT32_MAX));
    assert_null(memmem(linked.module, linked.len, "divide", 6));

    struct dsdn_view module = wat(IMPORTS "(func $red (unreachable))" START "(call $red))");
    *(uint8_t *)memmem(module.bytes, module.len, "red", 3) = 0x1B;
    link_and_run(module);
    assert_string_equal(dsdn_wasi_function_name(&linked, dsdn_wasm_function_now(run)), "?ed");
}

static void custom_sections_change_nothing_and_do_not_count(void **unused)
{
    (void)unused;
    enum { DEBUG_BYTES = DSDN_WASM_MODULE_MAX + 1 };
    struct dsdn_view small = wat(IMPORTS START ")");
    struct dsdn_wasi_linked again;
    uint8_t *large = calloc(1, small.len + 6 + DEBUG_BYTES);
    memcpy(large, small.bytes, small.len);
    put_padded(large + small.len + 1, DEBUG_BYTES);
    link_with(small, probe);
    assert_int_equal(dsdn_wasi_link_with((struct dsdn_view){large, small.len + 6 + DEBUG_BYTES}, probe, 0, &again, NULL), 0);
    assert_int_equal(again.len, linked.len);
    assert_memory_equal(again.module, linked.module, linked.len);
    dsdn_wasi_linked_free(&again);
    free(large);
}

static void the_stack_warning_is_about_the_program(void **unused)
{
    (void)unused;
    for (uint32_t data = 1024; data <= 70000; data += 70000 - 1024) {
        link_with(wat(IMPORTS "(memory 2) (global (mut i32) (i32.const 65536)) (data (i32.const %u) \"x\")" START
                              "(global.set 0 (i32.sub (global.get 0) (i32.const 16))))", data), probe);
        assert_int_equal(linked.stack_above_data, data < 65536);
        assert_false(dsdn_wasm_stack_above_data(program));
    }
}

static void linking_twice_changes_nothing(void **unused)
{
    (void)unused;
    struct dsdn_wasi_linked again;
    assert_false(dsdn_wasi_wanted(wat("(func (export \"dsdn_run\") (export \"_start\") (result i32) (i32.const 0))")));
    assert_false(dsdn_wasi_wanted((struct dsdn_view){0}));
    assert_true(dsdn_wasi_wanted(wat("(import \"a\" \"t\" (table 1 2 funcref)) (import \"a\" \"m\" (memory 300))"
                                     "(import \"a\" \"g\" (global i32))" IMPORTS)));
    struct dsdn_view module = wat(START ")");
    assert_true(dsdn_wasi_wanted(module) && !dsdn_wasi_is_linked(module));
    assert_int_equal(dsdn_wasi_link(module, 0, &linked, NULL), 0);
    module = (struct dsdn_view){linked.module, linked.len};
    assert_true(dsdn_wasi_wanted(module) && dsdn_wasi_is_linked(module));
    assert_int_equal(dsdn_wasi_link(module, RESERVE, &again, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_wasi_link(module, 0, &again, NULL), 0);
    assert_int_equal(again.len, linked.len);
    assert_memory_equal(again.module, linked.module, linked.len);
    dsdn_wasi_linked_free(&again);
}

/* ---- the bytes of the result, which decide its id ---- */

static void sixteen_zeros_separate_data_segments(void **unused)
{
    (void)unused;
    for (uint32_t zeros = 15; zeros <= 16; zeros++) {
        link_with(wat("(memory 1) (data (i32.const 8) \"\\00a\") (data (i32.const %u) \"b\\00\")" START ")",
                      10 + zeros),
                  probe);
        struct link_cursor data =
            link_find_section((struct dsdn_view){linked.module, linked.len}, SECTION_DATA, NULL);
        assert_int_equal(link_u32(&data), zeros < 16 ? 3 : 4);
        assert_memory_equal(data.at, "\1\0\0\x41\x89\x80\x80\2\x0B",
                            9); /* an empty one, and one at RESERVE + 9 */
        assert_int_equal(data.at[9], zeros < 16 ? 17 : 1);
    }
}

static void integers_have_their_shortest_encoding(void **unused)
{
    static const int64_t values[] = {63, 64, -64, -65};
    struct link_writer w = {.len = 0};
    (void)unused;
    for (int i = 0; i < 4; i++) link_put_signed(&w, values[i]);
    link_put_u32(&w, 127);
    link_put_u32(&w, 128);
    assert_int_equal(w.len, 9);
    assert_memory_equal(w.bytes, "\x3F\xC0\0\x40\xBF\x7F\x7F\x80\1", 9);
    free(w.bytes);
}

static void a_function_keeps_its_first_name_of_up_to_200_bytes(void **unused)
{
    enum { FIRST = 2 }; /* after the probe's imports of dsdn */
    (void)unused;
    link_with(wat(IMPORTS "(func $own (export \"other\")) (func $%0201d) (func (export \"\"))" START ")", 0),
              probe);
    assert_string_equal(dsdn_wasi_function_name(&linked, FIRST), "own");
    assert_int_equal(strlen(dsdn_wasi_function_name(&linked, FIRST + 1)), 200);
    assert_null(dsdn_wasi_function_name(&linked, FIRST + 2));
    assert_string_equal(dsdn_wasi_function_name(&linked, FIRST + 3), "_start");
    assert_string_equal(dsdn_wasi_function_name(&linked, linked.name_cnt - 1), "dsdn_run");
    assert_null(dsdn_wasi_function_name(&linked, 0));
    assert_null(dsdn_wasi_function_name(&linked, linked.name_cnt));
}

/* ---- other adapters ---- */

#define EXIT "(func (export \"proc_exit\") (param i32))"
#define RUN  "(func (export \"dsdn_run\") (result i32) (i32.const 0))"

/* Keeps a module beyond the next call of wat(). */
static struct dsdn_view kept(struct dsdn_view module)
{
    static uint8_t bytes[1024];
    assert_true(module.len <= sizeof bytes);
    return (struct dsdn_view){memcpy(bytes, module.bytes, module.len), module.len};
}

static void an_adapter_is_checked_too(void **unused)
{
    static const struct {
        const char *text;
        uint32_t pages;
        int code;
    } cases[] = {{"(memory 2)" EXIT RUN, 2, DSDN_OK},
                 {"(memory 2)" EXIT RUN, 1, DSDN_E_USAGE},
                 {EXIT RUN, 1024, DSDN_OK},
                 {EXIT RUN, 1025, DSDN_E_USAGE},
                 {EXIT, 1, DSDN_E_FORMAT},
                 {RUN, 1, DSDN_E_FORMAT},
                 {"(func) (start 0)" EXIT RUN, 1, DSDN_E_FORMAT},
                 {"(import \"guest\" \"main\" (func))" EXIT RUN, 1, DSDN_E_FORMAT},
                 {"(import \"env\" \"_start\" (func))" EXIT RUN, 1, DSDN_E_FORMAT},
                 {"(import \"dsdn\" \"abort\" (global i32))" EXIT RUN, 1, DSDN_E_FORMAT},
                 {"(memory 1) (data (i32.const 65536) \"x\")" EXIT RUN, 1, DSDN_E_MALFORMED}};
    const struct dsdn_view module = kept(wat(START ")"));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, release(unused))
        assert_int_equal(
            dsdn_wasi_link_with(module, wat("%s", cases[i].text), cases[i].pages * PAGE, &linked, NULL),
            cases[i].code);
}

static void the_tables_segments_and_types_of_an_adapter_follow_those_of_the_program(void **unused)
{
    const struct dsdn_view module =
        kept(wat("(table 0 funcref) (elem func) (elem func) (memory 1) (data \"x\")" START ")"));
    (void)unused;
    link_with(module,
              wat("(import \"guest\" \"reserve\" (func $reserve (result i32))) (memory 1) (data $d \"mark\")"
                  "(table 2 funcref) (elem $e func $reserve)" EXIT "(func (export \"dsdn_run\") (result i32)"
                  "(memory.init $d (i32.const 12) (i32.const 0) (i32.const 4))"
                  "(table.init $e (i32.const 0) (i32.const 0) (i32.const 1)) (elem.drop $e)"
                  "(table.copy (i32.const 1) (i32.const 0) (i32.const 1))"
                  "(call_indirect (result i32) (i32.const 1))"
                  "(block (param i32) (result i32) (i32.add (table.size 0))))"));
    run_with(0);
    expect_exit(RESERVE + 2, NULL, 0);
}

static void a_function_that_may_exit_keeps_its_labels_and_constants(void **state)
{
    (void)state;
    link_with(wat(IMPORTS "(func $f (result i32) (block (drop (br_if 1 (i32.const 5) (call $pick)))) (call "
                          "$proc_exit (i32.const 3)) (i32.const 6))" START
                          "(call $log-i32 (i32.reinterpret_f32 (f32.const -2))) (call $log-i64 "
                          "(i64.reinterpret_f64 (f64.const -2)))"
                          "(call $log-i32 (call $f)))"),
              probe);
    run_with(0);
    EXITS(3, 0xC0000000, 0xC000000000000000);
    run_with(1);
    EXITS(0, 0xC0000000, 0xC000000000000000, 5);
}

static void a_null_element_stays_null(void **state)
{
    (void)state;
    link_and_run(wat(IMPORTS "(table 2 funcref) (func $f) (elem declare func $f) (elem (i32.const 0) funcref "
                             "(ref.null func) (ref.func $f))" START
                             "(call $log-i32 (ref.is_null (table.get 0 (i32.const 0)))) (call $log-i32 "
                             "(ref.is_null (table.get 0 (i32.const 1))))"
                             "(table.init 0 (i32.const 0) (i32.const 0) (call $pick)))"));
    EXITS(0, 1, 0);
    run_with(1); /* a declared segment is empty */
    assert_int_equal(end.code, DSDN_WASM_TRAP_TABLE);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, release)
    const struct CMUnitTest tests[] = {
        TEST(no_address_reaches_the_reserve),
        TEST(the_program_sees_only_its_own_pages),
        TEST(later_segments_overwrite_earlier_ones),
        TEST(many_segments_are_joined),
        TEST(extended_constants_are_folded),
        TEST(exit_deep_in_a_call_keeps_the_output),
        TEST(exit_unwinds_through_every_kind_of_reference),
        TEST(the_start_function_runs_first_and_may_exit),
        TEST(only_calls_that_can_exit_are_checked),
        TEST(a_trap_names_its_function),
        TEST(custom_sections_change_nothing_and_do_not_count),
        TEST(the_stack_warning_is_about_the_program),
        TEST(linking_twice_changes_nothing),
        TEST(sixteen_zeros_separate_data_segments),
        TEST(integers_have_their_shortest_encoding),
        TEST(a_function_keeps_its_first_name_of_up_to_200_bytes),
        TEST(an_adapter_is_checked_too),
        TEST(the_tables_segments_and_types_of_an_adapter_follow_those_of_the_program),
        TEST(a_function_that_may_exit_keeps_its_labels_and_constants),
        TEST(a_null_element_stays_null)};
    uint8_t *bytes = file_bytes(DSDN_WASM_FILES "/link_probe.wasm", &probe.len);
    probe.bytes = bytes;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    free(bytes);
    return failed;
}
