/* The host's side of WASI: images from untrusted nodes, replacing a folder, and runs from memory. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "products/compute/client/work/job.h"
#include "products/compute/client/work/result.h"
#include "log/io.h"
#include "products/compute/wasi/folder.h"
#include "products/compute/wasi/link.h"
#include "products/compute/wasi/run.h"
#include "products/compute/workload/workload.h"
#include "tests/support/scratch.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define TEXT(text) ((struct dsdn_view){(const uint8_t *)(text), sizeof(text) - 1})

static struct dsdn_error error;

struct image {
    uint8_t *bytes;
    size_t len;
};

static struct dsdn_view view_of(struct image image)
{
    return (struct dsdn_view){image.bytes, image.len};
}

/* Each file has its path as its content. */
static int pack(const char *const *paths, struct image *image)
{
    struct dsdn_wasi_files files = {.bytes_max = 1 << 20};
    *image = (struct image){NULL, 0};
    int rc = DSDN_OK;
    for (; *paths && !rc; paths++)
        rc = dsdn_wasi_files_add(&files, &(struct dsdn_wasi_file){*paths, false, {(const uint8_t *)*paths, strlen(*paths)}}, &error);
    if (!rc) rc = dsdn_wasi_image_pack(&files, DSDN_WASI_BLOCK, &image->bytes, &image->len, &error);
    dsdn_wasi_files_free(&files);
    return rc;
}
#define PACK(image, ...) pack((const char *const[]){__VA_ARGS__, NULL}, image)

static int list_path(void *list, const struct dsdn_wasi_file *file, struct dsdn_error *unused)
{
    (void)unused;
    sprintf((char *)list + strlen(list), "%s%s ", file->path, file->is_directory ? "/" : "");
    if (!file->is_directory) assert_memory_equal(file->content.bytes, file->path, file->content.len);
    return DSDN_OK;
}

static void an_image_is_sorted_by_components(void **state)
{
    struct image image;
    char list[100] = "";
    (void)state;
    assert_int_equal(PACK(&image, "b", "a.b", "a/y/z", "a/x"), DSDN_OK);
    assert_int_equal(dsdn_wasi_image_read(view_of(image), list_path, list, &error), DSDN_OK);
    assert_string_equal(list, "a/ a/x a/y/ a/y/z a.b b ");
    free(image.bytes);
    assert_int_equal(PACK(&image, "a", "a"), DSDN_E_USAGE);
    assert_int_equal(PACK(&image, "a/b", "a.b", "a"), DSDN_E_USAGE);
    const char *const invalid[] = {"", "/a", "a/", "a//b", ".", "a/../b"};
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) assert_int_equal(PACK(&image, invalid[i]), DSDN_E_USAGE);
}

static void a_damaged_image_reports_no_file(void **state)
{
    enum { INDEX = 3 * DSDN_WASI_BLOCK, SECOND = INDEX + 10 };
    static const struct {
        size_t offset;
        const char *bytes, *why;
    } changes[] = {{SECOND + 8, "..", "name is invalid"},     {SECOND + 8, "c/", "name is invalid"},
                   {SECOND + 8, "aa", "repeated"},            {SECOND + 8, "AA", "out of order"},
                   {SECOND, "\2", "entry is invalid"},        {SECOND + 1, "\1", "invalid depth"},
                   {SECOND + 2, "\377", "index is truncated"}, {SECOND + 4, "\377\377\377\377", "extends into the index"},
                   {12, "\377\377\377\377", "header is invalid"}, {12, "\3", "index is truncated"},
                   {12, "\1", "belong to no file"},           {16, "\377\377\377\377", "is truncated"},
                   {100, "x", "padding"},                     {DSDN_WASI_BLOCK + 2, "x", "padding"}};
    (void)state;
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        struct image image;
        char list[100] = "";
        assert_int_equal(PACK(&image, "aa", "bb"), DSDN_OK);
        memcpy(image.bytes + changes[i].offset, changes[i].bytes, strlen(changes[i].bytes));
        assert_int_equal(dsdn_wasi_image_read(view_of(image), list_path, list, &error), DSDN_E_MALFORMED);
        assert_non_null(strstr(error.message, changes[i].why));
        assert_string_equal(list, "");
        free(image.bytes);
    }
}

static void a_folder_is_replaced_only_if_unchanged(void **state)
{
    char top[] = "/tmp/dsdn-wasi-XXXXXX";
    struct image first, second;
    struct stat st;
    uint8_t first_hash[32], second_hash[32];
    int claim;
    (void)state;
    assert_true(mkdtemp(top) && chdir(top) == 0);
    assert_int_equal(PACK(&first, "kept", "old/file") | PACK(&second, "kept", "new"), DSDN_OK);
    dsdn_workload_hash(view_of(first), first_hash);
    dsdn_workload_hash(view_of(second), second_hash);

    assert_int_equal(dsdn_wasi_folder_replace("data/", view_of(first), NULL, &error), DSDN_OK);
    assert_int_equal(chmod("data/kept", 0600) | chmod("data", 0710), 0);
    assert_int_equal(dsdn_wasi_folder_replace("data", view_of(first), NULL, &error), DSDN_OK);
    assert_int_equal(dsdn_wasi_folder_replace("data", view_of(second), NULL, &error), DSDN_E_EXISTS);
    assert_int_equal(dsdn_wasi_folder_replace("data", view_of(second), second_hash, &error), DSDN_E_EXISTS);
    assert_int_equal(dsdn_wasi_folder_replace("data", TEXT("damaged"), first_hash, &error), DSDN_E_MALFORMED);
    assert_int_equal(access("data/old/file", F_OK), 0);

    assert_int_equal(symlink("data", "link"), 0);
    assert_int_equal(dsdn_wasi_folder_replace("link", view_of(second), first_hash, &error), DSDN_OK);
    assert_true(access("data/old", F_OK) != 0 && access("data/new", F_OK) == 0);
    assert_true(stat("data/kept", &st) == 0 && (st.st_mode & 0777) == 0600);
    assert_true(stat("data", &st) == 0 && (st.st_mode & 0777) == 0710);

    /* What a kill leaves on a file system that cannot exchange two names. */
    assert_int_equal(mkdir(".dsdn-data-data", 0700), 0);
    assert_int_equal(mkdir(".dsdn-data-data/new", 0700) | rename("data", ".dsdn-data-data/old"), 0);
    assert_int_equal(dsdn_wasi_folder_claim("data", NULL, &claim, &error), DSDN_OK);
    assert_true(access("data/new", F_OK) == 0 && access(".dsdn-data-data", F_OK) != 0);
    close(claim);

    assert_int_equal(dsdn_wasi_folder_replace("data", TEXT("\0\0\0"), second_hash, &error), DSDN_OK);
    assert_int_equal(unlink("link") | rmdir("data") | chdir("/"), 0);
    assert_int_equal(rmdir(top), 0); /* nothing else was left */
    free(first.bytes);
    free(second.bytes);
}

static void usual_secrets_are_not_published(void **state)
{
    static const char *const paths[] = {"ordinary/.gitignore", "a/.git/config", ".env", "a/.env.local", ".ssh/id_ed25519"};
    char top[] = "/tmp/dsdn-test-XXXXXX";
    uint8_t before[32] = {0};
    (void)state;
    assert_non_null(mkdtemp(top));
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        struct image image;
        assert_int_equal(PACK(&image, paths[i]), DSDN_OK);
        assert_int_equal(dsdn_wasi_folder_replace(top, view_of(image), before, &error), DSDN_OK);
        assert_int_equal(dsdn_wasi_folder_may_publish(top, "key", &error), i ? DSDN_E_USAGE : DSDN_OK);
        assert_int_equal(dsdn_wasi_folder_may_publish(top, NULL, &error), DSDN_OK);
        dsdn_workload_hash(view_of(image), before);
        free(image.bytes);
    }
    assert_int_equal(dsdn_wasi_folder_replace(top, TEXT("\0"), before, &error), DSDN_OK);
    assert_int_equal(rmdir(top), 0);
}

static struct image read_echo(void)
{
    struct image echo;
    assert_int_equal(dsdn_io_read_file(&dsdn_io_system, DSDN_WASM_FILES "/wasi_echo.wasm", 1 << 20, &echo.bytes, &echo.len, &error), DSDN_OK);
    return echo;
}

/* Runs the linked echo with this INPUT and STORE, and checks how it ended. */
static void expect_end(struct dsdn_view module, struct dsdn_view input, struct dsdn_view store, uint32_t code, struct dsdn_view output)
{
    struct dsdn_workload w = {.module = module, .input = input, .store = store, .steps_max = 1000000};
    struct dsdn_workload_ids ids;
    struct dsdn_answer answer;
    assert_int_equal(dsdn_workload_load(&w, &ids, &error), DSDN_OK);
    assert_int_equal(dsdn_workload_begin(&w, false, &error), DSDN_OK);
    assert_int_equal(dsdn_workload_run(&w, &answer, &store, &error), DSDN_OK);
    assert_int_equal(answer.status, code ? DSDN_WASM_ABORTED : DSDN_WASM_RETURNED);
    assert_int_equal(answer.code, code);
    assert_int_equal(answer.output.len, output.len);
    assert_memory_equal(answer.output.bytes, output.bytes, output.len);
    dsdn_workload_end(&w);
}

static void the_adapter_checks_its_input(void **state)
{
    struct image echo = read_echo(), envelope, image;
    struct dsdn_wasi_linked linked;
    (void)state;
    assert_int_equal(dsdn_wasi_link(view_of(echo), 0, &linked, &error), DSDN_OK);
    struct dsdn_view module = {linked.module, linked.len};
    const struct dsdn_wasi_call call = {.input = TEXT("inside"), .with_data = true};
    assert_int_equal(dsdn_wasi_envelope(&call, &envelope.bytes, &envelope.len, &error) | PACK(&image, "aa"), DSDN_OK);

    expect_end(module, TEXT("no envelope"), TEXT(""), 0, TEXT("no envelope"));
    expect_end(module, view_of(envelope), view_of(image), 0, TEXT("inside"));
    expect_end(module, (struct dsdn_view){envelope.bytes, 82}, TEXT(""), DSDN_WASI_ABORT_ENVELOPE, TEXT(""));
    expect_end(module, view_of(envelope), (struct dsdn_view){image.bytes, image.len - 1}, DSDN_WASI_ABORT_IMAGE, TEXT(""));
    memcpy(image.bytes + image.len - 2, "..", 2);
    expect_end(module, view_of(envelope), view_of(image), DSDN_WASI_ABORT_IMAGE, TEXT(""));
    envelope.bytes[8]++;
    expect_end(module, view_of(envelope), TEXT(""), DSDN_WASI_ABORT_ENVELOPE, TEXT(""));
    dsdn_wasi_linked_free(&linked);
    free(echo.bytes);
    free(envelope.bytes);
    free(image.bytes);
}

static bool always(void *self)
{
    (void)self;
    return true;
}

static void both_runners_agree(void **state)
{
    static const char *const arguments[] = {"one", "two"};
    struct image echo = read_echo();
    struct dsdn_wasi_linked linked;
    struct dsdn_wasm_program *program;
    struct dsdn_wasi_result direct;
    struct dsdn_result *result;
    const struct dsdn_wasi_call call = {.arguments = arguments, .argument_cnt = 2, .input = TEXT("a\nb")};
    const struct dsdn_run_options options = {.struct_size = sizeof options, .program_bytes = echo.bytes, .program_len = echo.len,
                                             .input_bytes = "a\nb", .input_len = 3, .arguments = arguments, .argument_cnt = 2};
    (void)state;
    assert_int_equal(dsdn_wasi_link(view_of(echo), 0, &linked, &error), DSDN_OK);
    assert_int_equal(dsdn_wasm_load(linked.module, linked.len, &program, &error), DSDN_OK);
    assert_int_equal(dsdn_wasi_run(program, &call, 1000000, &direct, &error), DSDN_OK);
    assert_true(!direct.failure.code && direct.exit_code == 2 && direct.output.len == 3 && direct.log.len == 4);
    assert_memory_equal(direct.output.bytes, "a\nb", 3);
    assert_memory_equal(direct.log.bytes, "a\nb\n", 4);

    assert_int_equal(dsdn_run_local(NULL, &options, &result, &error), DSDN_OK);
    assert_true(result->exited && result->exit_code == 2 && result->output_len == 3 && result->log_len == 4 && result->has_stderr);
    assert_int_equal(result->failure.code, DSDN_E_INCOMPLETE);
    assert_int_equal(result->steps, direct.steps);
    assert_memory_equal(result->output, "a\nb", 3);
    assert_memory_equal(result->log, "a\nb\n", 4);
    dsdn_free_result(result);
    dsdn_wasi_result_free(&direct);

    assert_int_equal(dsdn_wasi_run(program, &call, 100, &direct, &error), DSDN_OK);
    assert_string_equal(direct.failure.message, "the program used up its steps");
    dsdn_wasi_result_free(&direct);
    const struct dsdn_options cancelling = {.struct_size = sizeof cancelling, .cancelled = always};
    assert_int_equal(dsdn_run_local(&cancelling, &options, &result, &error), DSDN_E_INTERRUPTED);
    dsdn_wasm_unload(program);
    dsdn_wasi_linked_free(&linked);
    free(echo.bytes);
}

/* ---- jobs ---- */

static struct job job;
static struct dsdn_options client = {.home = "home"};

static int load(struct dsdn_run_options o, bool local)
{
    o.struct_size = sizeof o;
    if (!o.program_bytes) o.program = DSDN_WASM_FILES "/wasi_echo.wasm";
    client_job_close(&job);
    return client_job_load(&job, &client, &o, local, &error);
}
#define LOAD(...) load((struct dsdn_run_options){__VA_ARGS__}, false)

static bool part_has(int part, const char *text)
{
    return memmem(job.parts[part].bytes.bytes, job.parts[part].bytes.len, text, strlen(text)) != NULL;
}

static void a_job_packs_its_folders_but_never_publishes_the_key(void **state)
{
    static const struct dsdn_run_options with_data[] = {
        {.store_wanted = true}, {.store = "/dev/null"}, {.store_bytes = ""}, {.data = "data"}};
    static const char *const folders[] = {"data", "home::/home"};
    const struct path dir = scratch_make();
    (void)state;
    assert_false(chdir(dir.text) || mkdir("home", 0700) || mkdir("data", 0700));
    spew_private("home/key", "secret");
    spew_private("data/a", "content");
    assert_int_equal(LOAD(.reserve_mb = 64), DSDN_E_USAGE);
    assert_int_equal(LOAD(.data = "data", .store = "/dev/null"), DSDN_E_USAGE);
    assert_int_equal(LOAD(.data = "data", .store_bytes = ""), DSDN_E_USAGE);
    assert_int_equal(LOAD(.data = "home"), DSDN_E_USAGE);
    assert_int_equal(LOAD(.folders = folders, .folder_cnt = 2), DSDN_E_USAGE);
    client.key_file = "data/a";
    assert_int_equal(LOAD(.data = "data"), DSDN_E_USAGE);
    assert_int_equal(load((struct dsdn_run_options){.folders = folders, .folder_cnt = 2}, true), DSDN_OK);
    assert_true(part_has(JOB_INPUT, "secret") && part_has(JOB_INPUT, "wasi_echo.wasm") &&
                !part_has(JOB_INPUT, "/wasi_echo"));
    client.key_file = NULL;

    /* A linked module and its envelope run again as they are, unless an option changes the call. */
    assert_int_equal(LOAD(.seed = NULL), DSDN_OK);
    struct job plain = job;
    const struct dsdn_view module = plain.workload.module, input = plain.workload.input;
    memset(&job, 0, sizeof job);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(LOAD(.program_bytes = i == 1 ? NULL : module.bytes,
                              .program_len = i == 1 ? 0 : module.len, .input_bytes = input.bytes,
                              .input_len = input.len, .start_s = i == 2),
                         DSDN_OK);
        assert_int_equal(dsdn_equal32(job.ids.input_hash, plain.ids.input_hash), !i);
    }
    for (size_t i = 0; i < sizeof with_data / sizeof *with_data; i++) {
        uint8_t given[32], given_plain[32];
        assert_int_equal(load(with_data[i], false), DSDN_OK);
        client_job_hash_given_input(&job, given);
        client_job_hash_given_input(&plain, given_plain);
        assert_memory_not_equal(given, given_plain, 32);
    }
    assert_true(part_has(JOB_STORE, "content"));

    /* Only a confirmed result replaces files, and only those that the run began with. */
    struct work_result r = {.result = {.store = input.bytes, .exited = true}, .has_store = true};
    assert_int_equal(dsdn_save_data(&r.result, "data", &error), DSDN_E_EXISTS);
    memcpy(r.store_before, job.ids.state_root, 32);
    r.result.failure.code = DSDN_E_PROOF;
    assert_int_equal(dsdn_save_data(&r.result, "data", &error), DSDN_E_PROOF);
    assert_int_equal(dsdn_save_data(&r.result, "new", &error), DSDN_OK);
    r.result.failure.code = DSDN_E_INCOMPLETE;
    assert_int_equal(dsdn_save_data(&r.result, "data", &error), DSDN_OK);
    assert_int_equal(scratch_count("data"), 0);
    client_job_close(&plain);
    client_job_close(&job);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_image_is_sorted_by_components),
        cmocka_unit_test(a_damaged_image_reports_no_file),
        cmocka_unit_test(a_folder_is_replaced_only_if_unchanged),
        cmocka_unit_test(usual_secrets_are_not_published),
        cmocka_unit_test(the_adapter_checks_its_input),
        cmocka_unit_test(both_runners_agree),
        cmocka_unit_test(a_job_packs_its_folders_but_never_publishes_the_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
