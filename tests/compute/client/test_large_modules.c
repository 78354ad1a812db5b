/* Which modules get 256 MiB of memory, what they request, and the count of file operations. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "products/compute/client/work/job.h"
#include "tests/support/wat.h"

/* Exits with the number of pages that it could get. */
#define GROW       "(loop (br_if 0 (i32.ge_s (memory.grow (i32.const 1)) (i32.const 0))))"
#define BARE_GROWS "(func (export \"dsdn_run\") (result i32)" GROW "(memory.size))"

static struct dsdn_error error;
static char notices[2000];

static void keep_notice(void *self, enum dsdn_notice_level level, const char *text)
{
    (void)self, (void)level;
    snprintf(notices + strlen(notices), sizeof notices - strlen(notices), "%s\n", text);
}

static int try_load(struct job *j, struct dsdn_view module, uint32_t memory_mb)
{
    static const struct dsdn_options client = {.struct_size = sizeof client, .notice = keep_notice};
    const struct dsdn_run_options options = {
        .struct_size = sizeof options, .program_bytes = module.bytes, .program_len = module.len, .memory_mb = memory_mb};
    *notices = 0;
    return client_job_load(j, &client, &options, true, &error);
}

static void load(struct job *j, struct dsdn_view module, uint32_t memory_mb)
{
    if (try_load(j, module, memory_mb)) fail_msg("%s", error.message);
}

static void expect(struct dsdn_view module, uint32_t memory_mb, uint32_t pages, bool large, const char *notice)
{
    struct job j;
    struct dsdn_wasm_image end;
    struct dsdn_workload_ids ids;
    load(&j, module, memory_mb);
    assert_int_equal(client_job_advance(&j, UINT64_MAX, UINT64_MAX, &end, &error), 0);
    assert_int_equal(end.code, pages);
    assert_int_equal(j.asks.memory_mb, large ? 1024 : 256);
    assert_non_null(strstr(notices, notice));
    struct dsdn_workload on_a_node = {.module = j.workload.module, .only_small = true};
    assert_int_equal(dsdn_workload_load(&on_a_node, &ids, &error), large ? DSDN_E_TOO_LARGE : DSDN_OK);
    dsdn_workload_end(&on_a_node);
    client_job_close(&j);
}

static void a_bare_module_is_large_by_its_import_or_its_initial_memory(void **unused)
{
    (void)unused;
    expect(wat("(memory 1024)" BARE_GROWS), 0, 1024, false, "--memory 256 raises");
    struct job j;
    assert_int_equal(try_load(&j, wat("(memory 1)" BARE_GROWS), 256), DSDN_E_USAGE);
    assert_non_null(strstr(error.message, "--memory has no effect"));
    client_job_close(&j);
    expect(wat("(memory 1025)" BARE_GROWS), 0, 4096, true, "at most 256 MiB");
    expect(wat("(import \"dsdn\" \"large_memory\" (func (result i32))) (memory 1 2000)" BARE_GROWS), 0, 2000, true, "");
}

static void a_wasi_program_is_large_on_request(void **unused)
{
    (void)unused;
    struct dsdn_view program =
        wat(WASI_IMPORT("proc_exit", "(param i32)") "(memory 1) (func (export \"_start\")" GROW "(call $proc_exit (memory.size)))");
    expect(program, 64, 1024 - 64, false, "--memory 256 raises");
    expect(program, 65, 4096 - 64, true, "this module gets 256 MiB");
}

static void only_calls_about_files_are_counted(void **unused)
{
    struct job j;
    uint64_t calls;
    (void)unused;
    load(&j,
         wat(WASI_IMPORT("fd_sync", "(param i32) (result i32)") WASI_IMPORT("sched_yield", "(result i32)")
             WASI_IMPORT("path_unlink_file", "(param i32 i32 i32) (result i32)")
             "(memory 1) (global $left (mut i32) (i32.const 7)) (func (export \"_start\")"
             "  (loop (drop (call $fd_sync (i32.const 1))) (drop (call $sched_yield))"
             "    (global.set $left (i32.sub (global.get $left) (i32.const 1))) (br_if 0 (global.get $left)))"
             "  (drop (call $path_unlink_file (i32.const 3) (i32.const 0) (i32.const 1))))"),
         0);
    assert_int_equal(client_job_count_file_calls(&j, &calls, &error), 0);
    assert_int_equal(calls, 8);
    client_job_close(&j);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_bare_module_is_large_by_its_import_or_its_initial_memory),
                                       cmocka_unit_test(a_wasi_program_is_large_on_request),
                                       cmocka_unit_test(only_calls_about_files_are_counted)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
