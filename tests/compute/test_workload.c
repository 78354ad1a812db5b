/* link: dsdn_compute --wrap=malloc --wrap=calloc --wrap=realloc --wrap=mmap */
/* A WebAssembly workload from its module to its answer (docs/formats/wasm.md). */
#include "tests/support/scratch.h"

#include "products/compute/wasi/link.h"
#include "products/compute/wasi/run.h"
#include "products/compute/workload/workload.h"
#include "tests/support/fail_call.h"
#include "tests/support/wat.h"

#include <sys/mman.h>

#define TEXT(text)       ((struct dsdn_view){(const uint8_t *)(text), sizeof(text) - 1})
#define HOST(name, type) "(import \"dsdn\" \"" name "\" (func $" name " " type "))"
#define THREE            "(param i32 i32 i32)"

static struct dsdn_error error;
static struct dsdn_workload w;
static struct dsdn_workload_ids ids;
static struct dsdn_answer answer;
static struct dsdn_view store;
static char shown[2048];

static void show(void *self, const char *line, size_t len)
{
    (void)self;
    snprintf(shown, sizeof shown, "%.*s", (int)len, line);
}

static void run(const char *data, const char *code)
{
    static const char imports[] = HOST("log", THREE) HOST("abort", "(param i32)")
        HOST("input_read", THREE "(result i32)") HOST("store_read", THREE "(result i32)")
            HOST("store_write", THREE "(result i32)") HOST("output_write", "(param i32 i32) (result i32)");
    w = (struct dsdn_workload){
        .input = TEXT("input"), .store = TEXT("old"), .steps_max = 100000, .log = show};
    w.module = wat("%s (memory 1) (data (i32.const 0) \"%s\") (func (export \"dsdn_run\") (result i32) "
                   "(local i32) %s i32.const 7)",
                   imports, data, code);
    assert_int_equal(dsdn_workload_load(&w, &ids, &error), DSDN_OK);
    assert_int_equal(dsdn_workload_begin(&w, true, &error), DSDN_OK);
    assert_int_equal(dsdn_workload_run(&w, &answer, &store, &error), DSDN_OK);
}

static void assert_text(struct dsdn_view view, const char *text)
{
    assert_int_equal(view.len, strlen(text));
    assert_memory_equal(view.bytes, text, view.len);
}

static void only_a_run_that_returns_has_effects(void **unused)
{
    static const char *const ends[][2] = {{"", "returned 7"},
                                          {"unreachable", "trapped: unreachable code"},
                                          {"i32.const -2 call $abort", "aborted with -2"},
                                          {"(loop (br 0))", "used up its steps"}};
    static uint8_t sent[DSDN_ANSWER_HEAD + 7];
    char code[512], word[DSDN_ANSWER_WORD];
    struct dsdn_wasm_commitment c;
    struct dsdn_answer received;
    const uint8_t *roots;
    uint32_t cnt;
    (void)unused;
    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++) {
        snprintf(code, sizeof code,
                 "i32.const 0 i32.const 0 i32.const 99 call $input_read drop "
                 "i32.const 5 i32.const 1 i32.const 99 call $store_read drop "
                 "i32.const 0 i32.const 7 call $output_write drop "
                 "i32.const 2 i32.const 0 i32.const 2 call $store_write drop %s",
                 ends[i][0]);
        run("", code);
        assert_string_equal(dsdn_answer_word(answer.status, answer.code, word), ends[i][1]);
        assert_text(answer.output, i ? "" : "inputld");
        assert_text(store, i ? "old" : "olin");
        assert_true(dsdn_wasm_traffic(w.run).read == 7 && dsdn_wasm_traffic(w.run).written == 9);
        assert_in_range(dsdn_workload_bytes(&w), 65536 + 512, 65536 + 2048);
        for (int again = 0; again < 2; again++)
            assert_int_equal(dsdn_wasm_commit(w.run, &c, &roots, &cnt, &error), DSDN_OK);
        assert_true(cnt == 2 && c.output_bytes == answer.output.len);
        assert_true(dsdn_equal32(ids.input_hash, c.input_hash) &&
                    dsdn_equal32(ids.state_root, c.store_before));
        assert_true(dsdn_answer_store(store.bytes, store.len, c.store_after));
        assert_false(dsdn_answer_store(store.bytes, store.len - 1, c.store_after));
        dsdn_answer_head(&answer, sent);
        memcpy(sent + DSDN_ANSWER_HEAD, answer.output.bytes, answer.output.len);
        assert_int_equal(
            dsdn_answer_read(sent, DSDN_ANSWER_HEAD + answer.output.len, c.output_hash, &received, &error),
            DSDN_OK);
        assert_int_equal(received.store_len, store.len);
        dsdn_workload_end(&w);
    }
}

static void a_logged_line_is_plain_text(void **unused)
{
    char lines[] = "65535 a\n3 65535 b\n655350\n65535 \n65535 c\n65535 ";
    (void)unused;
    run("a\\1b\\nb\\n\\nc\\td\\0d",
        "i32.const 3 i32.const 0 i32.const 6 call $log i32.const 65535 i32.const 6 i32.const 4 call $log");
    assert_text(answer.log, "3 a??b\n65535 c d \n");
    assert_string_equal(shown, "c d ");
    dsdn_workload_end(&w);
    assert_text((struct dsdn_view){(uint8_t *)lines, dsdn_wasi_strip_log(lines, strlen(lines))},
                "a\n3 65535 b\n655350\n\nc\n");
}

/* 63 lines are cut to 1 KiB each, which leaves room for one of 808 bytes. */
static void the_log_keeps_whole_lines_up_to_its_limit(void **unused)
{
    char code[512];
    (void)unused;
    for (unsigned len = 808; len <= 809; len++) {
        snprintf(code, sizeof code,
                 "i32.const 0 i32.const 120 i32.const 2000 memory.fill "
                 "(loop i32.const 1 i32.const 0 i32.const 1025 call $log "
                 "local.get 0 i32.const 1 i32.add local.tee 0 i32.const 63 i32.ne br_if 0) "
                 "i32.const 1 i32.const 0 i32.const %u call $log",
                 len);
        run("", code);
        assert_int_equal(answer.log.len, len == 808 ? 65512 : 63 * 1027);
        assert_int_equal(strlen(shown), 2 + len);
        dsdn_workload_end(&w);
    }
}

static void the_log_ends_at_the_first_line_that_does_not_fit(void **unused)
{
    (void)unused;
    run("", "i32.const 0 i32.const 120 i32.const 1024 memory.fill "
            "(loop i32.const 1 i32.const 0 i32.const 1024 call $log "
            "local.get 0 i32.const 1 i32.add local.tee 0 i32.const 64 i32.ne br_if 0) "
            "i32.const 1 i32.const 0 i32.const 1 call $log");
    assert_int_equal(answer.log.len, 63 * 1027);
    assert_string_equal(shown, "1 x");
    dsdn_workload_end(&w);
}

static void an_answer_has_a_fixed_head(void **unused)
{
    static uint8_t head[65536], log[65513] = {'x'};
    uint8_t key[32];
    (void)unused;
    memset(head, 0xff, sizeof head);
    dsdn_answer_head(
        &(struct dsdn_answer){.status = 2, .code = 3, .store_len = 1ull << 32, .log = {log, sizeof log}},
        head);
    assert_memory_equal(head, ((uint8_t[]){2, [4] = 3, [12] = 0xe8, 0xff, [20] = 1, [24] = 'x'}), 25);
    assert_int_equal(dsdn_answer_read(head, sizeof head, log, &answer, &error), DSDN_E_PROOF);
    assert_true(answer.log.bytes == head + 24 && answer.log.len == 65512);
    assert_int_equal(dsdn_answer_read(head, sizeof head - 1, log, &answer, &error), DSDN_E_MALFORMED);
    head[12]++;
    assert_int_equal(dsdn_answer_read(head, sizeof head, log, &answer, &error), DSDN_E_MALFORMED);
    dsdn_answer_store_key((uint8_t[32]){9, [31] = 3}, key);
    assert_memory_equal(key, ((uint8_t[32]){9, [31] = 2}), 32);
}

static void every_end_has_a_description(void **unused)
{
    static const struct {
        uint8_t status;
        uint32_t code;
        const char *part;
    } cases[] = {{DSDN_WASM_RETURNED, UINT32_MAX, "returned -1"},
                 {DSDN_WASM_TRAPPED, DSDN_WASM_TRAP_DIVISION, "by zero"},
                 {DSDN_WASM_TRAPPED, DSDN_WASM_TRAP_OVERFLOW, "integer overflow"},
                 {DSDN_WASM_TRAPPED, DSDN_WASM_TRAP_CONVERSION, "conversion"},
                 {DSDN_WASM_TRAPPED, DSDN_WASM_TRAP_TABLE, "table access"},
                 {DSDN_WASM_TRAPPED, DSDN_WASM_TRAP_TYPE, "type mismatch"},
                 {DSDN_WASM_TRAPPED, DSDN_WASM_TRAP_MEMORY, "memory access"},
                 {DSDN_WASM_TRAPPED, DSDN_WASM_TRAP_EMPTY, "uninitialized"},
                 {DSDN_WASM_TRAPPED, DSDN_WASM_TRAP_STACK, "stack overflow"},
                 {DSDN_WASM_TRAPPED, DSDN_WASM_TRAP_STACK + 1, "trapped: ?"},
                 {DSDN_WASM_USED_UP, DSDN_ANSWER_TIME, "its time"},
                 {DSDN_ANSWER_KILLED, 11, "11 (Segmentation fault)"},
                 {DSDN_ANSWER_KILLED, 40, "40 (?)"},
                 {DSDN_ANSWER_KILLED, UINT32_MAX, "(?)"},
                 {DSDN_WASM_ABORTED, DSDN_WASI_ABORT_OUTPUT - 1, "aborted with"},
                 {DSDN_WASM_ABORTED, DSDN_WASI_ABORT_OUTPUT, "exceeds 16 MiB"},
                 {DSDN_WASM_ABORTED, DSDN_WASI_ABORT_ADDRESS, "address"},
                 {DSDN_WASM_ABORTED, DSDN_WASI_ABORT_ENVELOPE, "envelope"},
                 {DSDN_WASM_ABORTED, DSDN_WASI_ABORT_IMAGE, "image"},
                 {DSDN_WASM_ABORTED, DSDN_WASI_ABORT_RESERVE, "reserve"},
                 {DSDN_WASM_ABORTED, DSDN_WASI_ABORT_PATH, "1,023 bytes"},
                 {DSDN_WASM_ABORTED, DSDN_WASI_ABORT_PATH + 1, "aborted with"}};
    char word[DSDN_ANSWER_WORD];
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        if (!strstr(dsdn_answer_word(cases[i].status, cases[i].code, word), cases[i].part))
            fail_msg("case %zu: %s", i, word);
}

static void a_run_is_refused_beyond_its_limits(void **unused)
{
    const struct dsdn_wasm_options refused[] = {{.steps_max = 0},
                                                {.steps_max = (1ull << 35) + 1},
                                                {.steps_max = 1, .input_len = (16 << 20) + 1},
                                                {.steps_max = 1, .store_len = (64 << 20) + 1}};
    struct dsdn_wasm_commitment c;
    struct dsdn_wasm_run *r;
    const uint8_t *roots;
    uint32_t cnt;
    (void)unused;
    run("", "");
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        assert_int_equal(dsdn_wasm_begin(w.program, &refused[i], &r, &error), DSDN_E_TOO_LARGE);
    for (int traced = 0; traced < 2; traced++) { /* one ends without a trace, and the other does not end */
        assert_int_equal(dsdn_wasm_begin(w.program,
                                         &(struct dsdn_wasm_options){.steps_max = 99, .trace = traced}, &r,
                                         &error),
                         DSDN_OK);
        assert_int_equal(dsdn_wasm_go(r, 0, &error), DSDN_OK);
        assert_int_equal(dsdn_wasm_function_now(r), UINT32_MAX);
        assert_int_equal(dsdn_wasm_go(r, traced ? 1 : 99, &error), DSDN_OK);
        assert_int_equal(dsdn_wasm_commit(r, &c, &roots, &cnt, &error), DSDN_E_USAGE);
        dsdn_wasm_end(r);
    }
    dsdn_workload_end(&w);
}

static void a_stack_above_the_data_is_recognized(void **unused)
{
    static const struct {
        const char *data, *code;
        unsigned top;
        bool above;
    } cases[] = {{"(i32.const 65535) \"x\"", "global.get 0 i32.const 16 i32.sub", 65536, true},
                 {"(i32.const 65535) \"x\"", "global.get 0 i32.const 16 i32.add", 65536, false},
                 {"(i32.const 65535) \"x\"", "global.get 1 i32.const 16 i32.sub", 65536, false},
                 {"(i32.const 66576) \"x\"", NULL, 66576, false},
                 {"(i32.const 0) \"\"", NULL, 65536, false},
                 {"\"passive\"", NULL, 65536, false},
                 {"", NULL, 66560, false},
                 {"", NULL, 66576, true},
                 {"", NULL, 69632, false},
                 {"", NULL, 70000, false}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        w.module =
            wat("(memory 2) (global (mut i32) (i32.const %u)) (global (mut i32) (i32.const 0)) (data %s)"
                "(func (export \"dsdn_run\") (result i32) %s)",
                cases[i].top, cases[i].data, cases[i].code ? cases[i].code : cases[0].code);
        assert_int_equal(dsdn_workload_load(&w, &ids, &error), DSDN_OK);
        if (dsdn_wasm_stack_above_data(w.program) != cases[i].above) fail_msg("case %zu", i);
        dsdn_workload_end(&w);
    }
}

static void host_functions_stay_within_the_memory(void **state)
{
    (void)state;
    static const char *const calls[][2] = {{"", "call $output_write drop"},
                                           {"i32.const 0", "call $store_write drop"},
                                           {"i32.const 0", "call $log"}};
    char code[256];
    for (int i = 0; i < 8; i++, dsdn_workload_end(&w)) {
        int over = i % 2;
        if (i < 6)
            snprintf(code, sizeof code, "%s i32.const %d i32.const 9 %s", calls[i / 2][0], 65527 + over,
                     calls[i / 2][1]);
        else
            snprintf(code, sizeof code, "i32.const %d i32.const 0 i32.const 9 call $input_read drop",
                     65527 + over);
        run("", code);
        assert_int_equal(answer.status, over ? DSDN_WASM_TRAPPED : DSDN_WASM_RETURNED);
        assert_int_equal(answer.code, over ? DSDN_WASM_TRAP_MEMORY : 7);
    }
}

static void a_write_beyond_its_area_is_refused_as_a_whole(void **state)
{
    (void)state;
    char code[256];
    for (int i = 0; i < 2; i++, dsdn_workload_end(&w)) {
        if (i)
            snprintf(code, sizeof code, "i32.const %d i32.const 0 i32.const 2 call $store_write return",
                     (int)DSDN_WASM_STORE_MAX - 1);
        else
            snprintf(code, sizeof code,
                     "i32.const 1023 memory.grow i32.const 1 call $output_write i32.const %d call "
                     "$output_write return",
                     (int)DSDN_WASM_OUTPUT_MAX);
        run("", code);
        assert_true(answer.status == DSDN_WASM_RETURNED && answer.code == (uint32_t)-2 &&
                    answer.output.len == (i ? 0 : 1));
        assert_text(store, "old");
    }
}

static void the_start_function_runs_first(void **state)
{
    (void)state;
    run("", "global.get 0) (global (mut i32) (i32.const 0)) (start $start) (func $start i32.const 5 "
            "global.set 0) (func (result i32)");
    assert_true(answer.status == DSDN_WASM_RETURNED && answer.code == 5);
    dsdn_workload_end(&w);
}

static void every_area_can_be_filled_to_its_limit(void **state)
{
    (void)state;
    uint8_t *zeros = calloc(1, 64 << 20);
    w = (struct dsdn_workload){.input = {zeros, 16 << 20}, .store = {zeros, 64 << 20}, .steps_max = 1 << 20};
    w.module =
        wat("%s %s (memory 256) (data (i32.const 0) \"x\") (func (export \"dsdn_run\") (result i32) "
            "i32.const 0x3ffffff i32.const 0 i32.const 1 call $store_write "
            "i32.const 0 i32.const 0x1000000 call $output_write i32.or)",
            HOST("store_write", THREE "(result i32)"), HOST("output_write", "(param i32 i32) (result i32)"));
    assert_int_equal(dsdn_wasm_load(w.module.bytes, w.module.len, &w.program, &error), DSDN_OK);
    assert_int_equal(dsdn_workload_begin(&w, false, &error), DSDN_OK);
    assert_int_equal(dsdn_workload_run(&w, &answer, &store, &error), DSDN_OK);
    assert_true(answer.status == DSDN_WASM_RETURNED && !answer.code && answer.output.len == 16 << 20);
    assert_true(store.len == 64 << 20 && store.bytes[store.len - 1] == 'x');
    dsdn_workload_end(&w);
    free(zeros);
}

#define ALLOCATOR(type, name, parameters, arguments, failure)                                                \
    INSTEAD(type, name, parameters)                                                                          \
    {                                                                                                        \
        return call_fails(#name, NULL) ? (failure) : __real_##name arguments;                                \
    }
ALLOCATOR(void *, malloc, (size_t len), (len), NULL)
ALLOCATOR(void *, calloc, (size_t cnt, size_t len), (cnt, len), NULL)
ALLOCATOR(void *, realloc, (void *old, size_t len), (old, len), NULL)
ALLOCATOR(void *, mmap, (void *at, size_t len, int how, int flags, int fd, off_t offset),
          (at, len, how, flags, fd, offset), MAP_FAILED)

static int digest_of_run(struct dsdn_view module, uint8_t digest[32])
{
    struct dsdn_wasm_commitment c;
    const uint8_t *roots;
    uint32_t cnt;
    w = (struct dsdn_workload){
        .module = module, .input = TEXT("input"), .store = TEXT("old"), .steps_max = 1000};
    int rc = dsdn_workload_load(&w, &ids, &error);
    if (!rc) rc = dsdn_workload_begin(&w, true, &error);
    if (!rc) rc = dsdn_workload_run(&w, &answer, &store, &error);
    if (!rc) rc = dsdn_wasm_commit(w.run, &c, &roots, &cnt, &error);
    if (!rc) dsdn_workload_hash((struct dsdn_view){(const uint8_t *)&c, sizeof c}, digest);
    dsdn_workload_end(&w);
    return rc;
}

static int digest_of_link(struct dsdn_view module, uint8_t digest[32])
{
    struct dsdn_wasi_linked linked = {0};
    int rc = dsdn_wasi_link(module, 0, &linked, &error);
    if (!rc) dsdn_workload_hash((struct dsdn_view){linked.module, linked.len}, digest);
    dsdn_wasi_linked_free(&linked);
    return rc;
}

static void fail_each_allocation(int (*digest_of)(struct dsdn_view, uint8_t[32]), struct dsdn_view module)
{
    uint8_t expected[32], digest[32];
    assert_int_equal(digest_of(module, expected), DSDN_OK);
    for (unsigned call = 1;; call++) {
        fail_call(call, DSDN_E_NO_MEMORY);
        int rc = digest_of(module, digest);
        if (!call_failed()) break;
        if (rc ? rc != DSDN_E_NO_MEMORY : !dsdn_equal32(digest, expected))
            fail_msg("call %u, %s: %s", call, failed_name, rc ? error.message : "another result");
    }
}

/* A node that commits to another result loses its stake. */
static void a_lack_of_memory_never_changes_the_result(void **state)
{
    static const char items[] =
        "(memory 1) (data (i32.const 0) \"active\") (data \"passive\") (global (mut i32) (i32.const 3))"
        "(table 1 1 funcref) (elem (i32.const 0) $f) (elem func $f) (start $f)"
        "(func $f (local i32) (block (block (br_table 0 1 (local.get 0))))"
        "(i32.store (i32.const 9) (global.get 0)))";
    static const char *const endings[] = {"", "(drop (i32.load (i32.const -1)))",
                                          "(if (global.get 0) (then unreachable))"};
    (void)state;
    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++)
        fail_each_allocation(
            digest_of_run, wat("%s %s (func (export \"dsdn_run\") (result i32) (call_indirect (i32.const 0)) "
                               "%s i32.const 1 i32.const 0 i32.const 12 call $store_write)",
                               HOST("store_write", THREE "(result i32)"), items, endings[i]));
    fail_each_allocation(digest_of_link,
                         wat("(import \"wasi_snapshot_preview1\" \"proc_exit\" (func (param i32)))"
                             "%s (func (export \"_start\") (call 0 (i32.const 1)))",
                             items));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_run_that_returns_has_effects),
        cmocka_unit_test(a_logged_line_is_plain_text),
        cmocka_unit_test(the_log_keeps_whole_lines_up_to_its_limit),
        cmocka_unit_test(the_log_ends_at_the_first_line_that_does_not_fit),
        cmocka_unit_test(an_answer_has_a_fixed_head),
        cmocka_unit_test(every_end_has_a_description),
        cmocka_unit_test(a_run_is_refused_beyond_its_limits),
        cmocka_unit_test(a_stack_above_the_data_is_recognized),
        cmocka_unit_test(host_functions_stay_within_the_memory),
        cmocka_unit_test(a_write_beyond_its_area_is_refused_as_a_whole),
        cmocka_unit_test(every_area_can_be_filled_to_its_limit),
        cmocka_unit_test(a_lack_of_memory_never_changes_the_result),
        cmocka_unit_test(the_start_function_runs_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
