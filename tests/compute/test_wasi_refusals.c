/* A module that cannot run as its toolchain intends is refused, and the message says what to change. */
#include "tests/support/wasm_run.h"

#include "products/compute/wasi/link.h"
#include "sinks/wasm/advice.h"
#include "tests/support/wat.h"

#define EXIT  WASI_IMPORT("proc_exit", "(param i32)")
#define START "(func (export \"_start\"))"
#define RUN   "(func (export \"dsdn_run\") (result i32) (i32.const 0))"
#define BYTES(text) ((struct dsdn_view){(const uint8_t *)(text), sizeof(text) - 1})
#define HEADER "\0asm\1\0\0\0"

static struct dsdn_error error;

/* As `dsdn run` does it. */
static int link_and_load(struct dsdn_view module)
{
    struct dsdn_wasi_linked linked = {0};
    struct dsdn_wasm_program *program = NULL;
    error = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = dsdn_wasi_wanted(module) ? dsdn_wasi_link(module, 0, &linked, &error) : 0;
    if (linked.module) module = (struct dsdn_view){linked.module, linked.len};
    if (!rc) rc = dsdn_wasm_load(module.bytes, module.len, &program, &error);
    dsdn_wasm_unload(program);
    dsdn_wasi_linked_free(&linked);
    return rc;
}

static void refused(struct dsdn_view module, int code, const char *what, const char *remedy)
{
    int rc = link_and_load(module);
    if (rc != code || !strstr(error.message, what) || !strstr(error.message, remedy))
        fail_msg("expected \"%s\" and \"%s\", got %s: %s", what, remedy, dsdn_error_name(rc), error.message);
    assert_true(strlen(error.message) < 320); /* not cut off */
}

static void features_name_their_flag(void **unused)
{
    (void)unused;
    static const char *const cases[][3] = {
        {"(func (drop (v128.const i64x2 0 0)))", "SIMD", "-mno-simd128; Rust: -C target-feature=-simd128"},
        {"(func (local v128))", "SIMD", "-mno-simd128"},
        {"(memory 1 1 shared)", "threads", "-pthread"},
        {"(memory 1) (func (drop (i32.atomic.load (i32.const 0))))", "atomics", "-matomics"},
        {"(tag)", "exceptions", "-fno-exceptions"},
        {"(import \"env\" \"__cpp_exception\" (tag (param i32)))", "exceptions", "-C panic=abort"},
        {"(func (try (do) (catch_all)))", "exceptions", "-fno-exceptions"},
        {"(func $f (return_call $f))", "tail calls", "-mno-tail-call"},
        {"(memory 1) (memory 1)", "multiple memories", "-mno-multimemory"},
        {"(memory i64 1)", "memory64", "--target=wasm32-wasi"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        refused(wat(EXIT "%s" START, cases[i][0]), DSDN_E_MALFORMED, cases[i][1], cases[i][2]);
        refused(wat("%s" RUN, cases[i][0]), DSDN_E_MALFORMED, cases[i][1], cases[i][2]);
    }
    refused(wat(EXIT "(func (param externref))" START), DSDN_E_FORMAT, "externref", "-mno-reference-types");
    refused(wat("(global i32 (i32.add (i32.const 1) (i32.const 1)))" RUN), DSDN_E_MALFORMED, "extended constants",
            "-mno-extended-const");
    refused(BYTES(HEADER "\1\3\1\x5F\0"), DSDN_E_MALFORMED, "garbage collection", "-mno-gc"); /* an empty struct */
    refused(BYTES("\0asm\x0D\0\1\0"), DSDN_E_MALFORMED, "component (WASI preview 2)", "wasm32-wasip1; Go: GOOS=wasip1");
}

static void other_hosts_are_recognized(void **unused)
{
    (void)unused;
    static const char *const cases[][3] = {
        {"\"gojs\" \"runtime.wasmExit\"", "GOOS=js", "GOOS=wasip1"},
        {"\"go\" \"runtime.wasmExit\"", "GOOS=js", "GOOS=wasip1"},
        {"\"env\" \"emscripten_resize_heap\"", "Emscripten", "--target=wasm32-wasi"},
        {"\"a\" \"a\"", "Emscripten", "-sSTANDALONE_WASM"},
        {"\"./x_bg.js\" \"__wbg_alert_1\"", "wasm-bindgen", "wasm32-wasip1"},
        {"\"wasi\" \"thread-spawn\"", "threads", "-pthread"},
        {"\"env\" \"__cxa_throw\"", "exceptions", "-fno-exceptions"},
        {"\"wasi:cli/stdout@0.2.0\" \"get-stdout\"", "preview 2", "wasm32-wasip1"},
        {"\"wasi_unstable\" \"fd_write\"", "preview 0", "GOOS=wasip1"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        refused(wat(EXIT "(import \"env\" \"x\" (func)) (import %s (func))", cases[i][0]), DSDN_E_FORMAT, cases[i][1], cases[i][2]);
        refused(wat("(import %s (func))", cases[i][0]), DSDN_E_FORMAT, cases[i][1], cases[i][2]);
    }
}

static void only_commands_of_preview_1_are_linked(void **unused)
{
    (void)unused;
    static const char *const cases[][3] = {
        {EXIT "(func (export \"_initialize\"))", "reactor", "-mexec-model=command"},
        {EXIT RUN, "no function _start", "main"},
        {EXIT "(global (export \"_start\") i32 (i32.const 0))", "no function _start", "main"},
        {EXIT "(func (export \"_start\") (param i32))", "_start", "no parameters"},
        {EXIT "(func (export \"_start\") (result i32) (i32.const 0))", "_start", "no results"},
        {WASI_IMPORT("fd_clos", "(param i32) (result i32)") START, "fd_clos", "not a function of WASI"},
        {WASI_IMPORT("fd_close", "(param i32) (result i64)") START, "fd_close", "another type"},
        {WASI_IMPORT("fd_close", "(result i32)") START, "fd_close", "another type"},
        {"(import \"env\" \"memory\" (memory 1))" EXIT START, "env.memory", "--import-memory"},
        {"(import \"env\" \"t\" (table 1 funcref))" EXIT START, "env.t", "--import-table"},
        {"(import \"wasi_snapshot_preview1\" \"fd_write\" (global i32))" START, "globals", "-shared"},
        {"(import \"env\" \"\\1b[2J\" (func))" EXIT START, "env.?[2J", "--allow-undefined"},
        {"(import \"dsdn\" \"abort\" (func (param i32)))" EXIT START, "dsdn.abort", "-nostdlib"},
        {WASI_IMPORT("sock_open", "") START, "sock_open", "not a function of WASI preview 1"},
        {WASI_IMPORT("dsdn_run", "(result i32)") START, "dsdn_run", "not a function of WASI preview 1"},
        {WASI_IMPORT("proc_exit", "(param i32 i32)") START, "proc_exit", "another type"},
        {WASI_IMPORT("proc_exit", "(param i32) (result i32)") START, "proc_exit", "another type"},
        {WASI_IMPORT("proc_exit", "(param i64)") START, "proc_exit", "another type"},
        {WASI_IMPORT("fd_close", "(param i32)") START, "fd_close", "another type"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        refused(wat("%s", cases[i][0]), DSDN_E_FORMAT, cases[i][1], cases[i][2]);
}

/* Each of these would name an item of the adapter, or fit, after linking. */
static void linking_does_not_make_an_invalid_module_valid(void **unused)
{
    (void)unused;
    static const char *const cases[][2] = {
        {"(func (drop (global.get 0)))", "global 0 does not exist"},
        {"(func (call 3))", "function 3 does not exist"},
        {"(func (drop (i32.load (i32.const 0))))", "there is none"},
        {"(func (call $proc_exit (i32.const 0)) (br 1))", "label 1 does not exist"},
        {"(func (call $proc_exit (i32.const 0)) (i32.const 0))", "type mismatch"},
        {"(memory 1) (data (i32.const 65536) \"x\")", "data segment 0 does not fit"},
        {"(memory 1) (data (i32.const -4) \"x\")", "data segment 0 does not fit"},
        {"(table 1 funcref) (elem (i32.const 1) 0)", "element segment 0 does not fit"},
        {"(global i32 (i32.const 1) (i32.const 1))", "more than one value"},
        {"(global i32 (i32.div_s (i32.const 1) (i32.const 1)))", "0x6D is not allowed"},
        {"(global i64 (i64.add (i64.const 1) (i32.const 1)))", "0x41 is not allowed"},
        {"(global i32 (i32.const 1) (i32.add))", "constant expression"},
        {"(global i32 (i32.add (i32.const 1) (i64.const 1)))", "constant expression"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        refused(wat(EXIT "%s" START, cases[i][0]), DSDN_E_MALFORMED, "the module: ", cases[i][1]);
}

static void limits_are_stated(void **unused)
{
    (void)unused;
    struct dsdn_wasi_linked linked;
    assert_int_equal(link_and_load(wat(EXIT "(memory 4032)" START)), 0);
    refused(wat(EXIT "(memory 4033)" START), DSDN_E_TOO_LARGE, "4033 pages of memory; the limit is 4032", "stack-size");

    struct dsdn_view head = wat(EXIT START);
    assert_int_equal(dsdn_wasi_link(head, 65537, &linked, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_wasi_link(head, 65 << 20, &linked, NULL), DSDN_E_USAGE);

    uint8_t *large = mmap(NULL, DSDN_WASI_PROGRAM_MAX + 1, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    assert_true(large != MAP_FAILED);
    memcpy(large, head.bytes, head.len);
    memcpy(large + head.len, (const uint8_t[]){11, 0x80, 0x80, 0x80, 32}, 5); /* a data section of 64 MiB */
    refused((struct dsdn_view){large, head.len + 5 + (64 << 20)}, DSDN_E_TOO_LARGE, "without its custom sections", "-Oz");
    refused((struct dsdn_view){large, DSDN_WASI_PROGRAM_MAX + 1}, DSDN_E_TOO_LARGE, "268435457 bytes", "debug information");
    assert_int_equal(munmap(large, DSDN_WASI_PROGRAM_MAX + 1), 0);
}

static uint8_t *put_length(uint8_t *at, size_t value)
{
    for (int i = 0; i < 5; i++) *at++ = (uint8_t)((value >> 7 * i & 0x7F) | (i < 4 ? 0x80 : 0));
    return at;
}

/* Valid by itself, with 99,990 functions. */
static void functions_are_counted_after_linking(void **unused)
{
    (void)unused;
    enum { CNT = 99990 };
    static const uint8_t types[] = HEADER "\1\4\1\x60\0\0\3", exports[] = "\7\12\1\6_start\0\0\12", body[] = {2, 0, 0x0B};
    static uint8_t bytes[4 * CNT + 100];
    uint8_t *at = mempcpy(bytes, types, sizeof types - 1);
    at = put_length(put_length(at, 5 + CNT), CNT) + CNT;
    at = mempcpy(at, exports, sizeof exports - 1);
    at = put_length(put_length(at, 5 + sizeof body * CNT), CNT);
    for (int i = 0; i < CNT; i++) at = mempcpy(at, body, sizeof body);
    refused((struct dsdn_view){bytes, (size_t)(at - bytes)}, DSDN_E_TOO_LARGE, "functions after linking; the limit is 100000", "-Oz");
}

static void a_truncated_module_is_refused(void **unused)
{
    (void)unused;
    struct dsdn_view whole = wat(EXIT "(memory 1) (func (export \"_start\") (call $proc_exit (i32.load (i32.const 0))))");
    size_t names = (size_t)((const uint8_t *)memmem(whole.bytes, whole.len, "\4name", 5) - whole.bytes) - 2;
    for (size_t len = 1; len <= whole.len; len++) {
        uint8_t *part = malloc(len);
        memcpy(part, whole.bytes, len);
        int rc = link_and_load((struct dsdn_view){part, len});
        if (len == names || len == whole.len ? rc : !rc || !error.message[0]) fail_msg("%zu bytes: %s", len, error.message);
        free(part);
    }
}

static void a_module_without_wasi_is_checked_too(void **unused)
{
#define TABLES "(table 0 funcref) (table 0 funcref) (table 0 99999 funcref) (table 0 65530 funcref)"
    static const struct {
        const char *text;
        int code;
        const char *what;
    } cases[] = {
        {"(import \"env\" \"abort\" (func (param i32)))" RUN, DSDN_E_FORMAT, "not available"},
        {"(import \"dsdn\" \"abort\" (global i32))" RUN, DSDN_E_FORMAT, "not available"},
        {"(import \"dsdn\" \"abort\" (func (param i64)))" RUN, DSDN_E_FORMAT, "wrong type"},
        {"(import \"dsdn\" \"abort\" (func (param i32 i32)))" RUN, DSDN_E_FORMAT, "wrong type"},
        {"(import \"dsdn\" \"abort\" (func (param i32) (result i32)))" RUN, DSDN_E_FORMAT, "wrong type"},
        {"(import \"dsdn\" \"abort\" (func))" RUN, DSDN_E_FORMAT, "wrong type"},
        {"(import \"e\" \"g\" (global funcref)) (elem funcref (global.get 0))" RUN, DSDN_E_MALFORMED,
         "an imported global"},
        {"(import \"a\" \"ab\" (func))" RUN, DSDN_E_FORMAT, "not available"},
        {"(import \"env\" \"__linear_memory\" (memory 1))", DSDN_E_FORMAT, "object file"},
        {"(import \"env\" \"__memory_base\" (global i32))", DSDN_E_FORMAT, "shared library"},
        {"(func (export \"dsdn_run\") (result i64) (i64.const 0))", DSDN_E_FORMAT, "returns an i32"},
        {"(func (param externref))" RUN, DSDN_E_FORMAT, "externref"},
        {TABLES "(data) (elem func)" RUN, DSDN_OK, ""},
        {TABLES "(data) (elem func) (global i32 (i32.const 0))" RUN, DSDN_E_TOO_LARGE, "262145 slots"}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        refused(wat("%s", cases[i].text), cases[i].code, cases[i].what, "");
}

static void wasi_is_found_behind_any_import(void **unused)
{
    (void)unused;
    assert_true(
        dsdn_wasi_wanted(wat("(import \"e\" \"m\" (memory 1 300)) (import \"e\" \"t\" (table 1 funcref))"
                             "(import \"e\" \"g\" (global i32)) (import \"e\" \"f\" (func))" EXIT)));
    assert_false(dsdn_wasi_wanted(wat(START RUN)));
    assert_false(dsdn_wasi_is_linked(wat(EXIT "(memory (export \"dsdn_wasi_memory\") 1)" START)));
    assert_int_equal(link_and_load(wat("(memory 1 65536) (data (i32.const 65535) \"x\")"
                                       "(table 1 funcref) (elem (i32.const 0) 0)" START)),
                     0);
}

static void opcodes_belong_to_their_proposals(void **unused)
{
    static const enum wasm_feature features[] = {WASM_FEATURE_EXCEPTIONS, WASM_FEATURE_TAIL_CALLS,
                                                 WASM_FEATURE_GC, WASM_FEATURE_SIMD};
    static const char *const opcodes[] = {"\6\7\x08\x09\x0A\x18\x19\x1F", "\x12\x13",
                                          "\x14\x15\xD3\xD4\xD5\xD6\xFB", "\xFD"};
    (void)unused;
    for (uint32_t op = 1; op < 256; op++) {
        for (size_t i = 0; i < sizeof features / sizeof *features; i++)
            assert_int_equal(wasm_feature_of_opcode(0, op) == features[i],
                             strchr(opcodes[i], (int)op) != NULL);
        assert_int_equal(wasm_feature_of_opcode(0xFC, op) == WASM_FEATURE_WIDE_ARITHMETIC,
                         op >= 19 && op <= 22);
    }
}

static void long_import_names_are_shortened(void **unused)
{
    (void)unused;
    refused(wat("(import \"%040d%0200d\" \"2%0200d\" (func))" RUN, 1, 0, 0), DSDN_E_FORMAT, "01.20",
            "not available");
}

static void a_constant_expression_has_a_limited_depth(void **unused)
{
    static const uint8_t head[] = HEADER "\1\4\1\x60\0\0\3\2\1\0\6", global[] = {1, 0x7F, 0, 0x41, 0},
                         tail[] = "\x0B\7\12\1\6_start\0\0\12\4\1\2\0\x0B";
    uint8_t bytes[4096];
    (void)unused;
    for (size_t depth = 1024; depth <= 1025; depth++) {
        uint8_t *at = put_length(mempcpy(bytes, head, sizeof head - 1), sizeof global + 3 * depth + 1);
        at = mempcpy(at, global, sizeof global);
        memset(at, 0x41, 2 * depth);         /* i32.const -63 */
        memset(at + 2 * depth, 0x6A, depth); /* i32.add */
        at = mempcpy(at + 3 * depth, tail, sizeof tail - 1);
        assert_int_equal(link_and_load((struct dsdn_view){bytes, (size_t)(at - bytes)}),
                         depth == 1024 ? DSDN_OK : DSDN_E_MALFORMED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(features_name_their_flag),
                                       cmocka_unit_test(other_hosts_are_recognized),
                                       cmocka_unit_test(only_commands_of_preview_1_are_linked),
                                       cmocka_unit_test(linking_does_not_make_an_invalid_module_valid),
                                       cmocka_unit_test(limits_are_stated),
                                       cmocka_unit_test(functions_are_counted_after_linking),
                                       cmocka_unit_test(a_truncated_module_is_refused),
                                       cmocka_unit_test(a_module_without_wasi_is_checked_too),
                                       cmocka_unit_test(wasi_is_found_behind_any_import),
                                       cmocka_unit_test(long_import_names_are_shortened),
                                       cmocka_unit_test(a_constant_expression_has_a_limited_depth),
                                       cmocka_unit_test(opcodes_belong_to_their_proposals)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
