/* link: dsdn_compute */
/* Batch runs of an image in the sandbox, with the real dsdn-guest. */
#include "products/compute/wasi/envelope.h"
#include "products/compute/workload/workload.h"
#include "tests/support/image_rig.h"

#define FOREVER " sleep 200000"

static struct dsdn_run_result result;
static char output[4096], logged[DSDN_GUEST_LOG_MAX + 1];

static void ends(struct dsdn_run_spec spec, const char *how)
{
    char word[DSDN_ANSWER_WORD];
    const struct dsdn_answer *a = &result.answer;
    start(spec);
    if (dsdn_run_wait(run, &result, &error)) fail_msg("%s", error.message);
    (void)snprintf(output, sizeof output, "%.*s", (int)a->output.len,
                   a->output.len ? (const char *)a->output.bytes : "");
    (void)snprintf(logged, sizeof logged, "%.*s", (int)a->log.len, (const char *)a->log.bytes);
    if (!strstr(dsdn_answer_word(a->status, a->code, word), how))
        fail_msg("expected \"%s\", but it %s: %s", how, word, logged);
    if (!strstr(how, "returned")) assert_int_equal(a->output.len, 0);
    assert_true(result.memory_bytes <= spec.memory_bytes);
}

static void prints(const char *command, const char *to_output, const char *to_log)
{
    ends(spec_of(command), "returned 0");
    assert_string_equal(logged, to_log);
    assert_string_equal(output, to_output);
}

static struct dsdn_view view_of(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

static struct dsdn_view envelope_of(struct dsdn_wasi_call call)
{
    static uint8_t *bytes;
    size_t len;
    free(bytes);
    assert_int_equal(dsdn_wasi_envelope(&call, &bytes, &len, &error), DSDN_OK);
    return (struct dsdn_view){bytes, len};
}

static void the_envelope_extends_the_command(void **state)
{
    struct dsdn_run_spec spec =
        spec_of("do env A env B env TZ env PYTHONHASHSEED cat /dev/stdin cat a/b open new");
    struct dsdn_wasi_files files = {.bytes_max = 4096};
    (void)state;
    assert_int_equal(
        dsdn_wasi_files_add(&files, &(struct dsdn_wasi_file){"in/a/b", false, view_of("file")}, &error),
        DSDN_OK);
    spec.environment = (const char *[]){"AB=0", "A=1", "B=2", "TZ=CET"};
    spec.environment_cnt = 4;
    spec.directory = "/in";
    spec.input = envelope_of((struct dsdn_wasi_call){.arguments = (const char *[]){"exit", "3"},
                                                     .argument_cnt = 2,
                                                     .environment = (const char *[]){"B=3"},
                                                     .environment_cnt = 1,
                                                     .input = view_of("input;"),
                                                     .files = &files});
    dsdn_wasi_files_free(&files);
    ends(spec, "returned 3");
    assert_string_equal(output, "1;3;CET;0;input;file");
    assert_string_equal(logged, "EROFS;");
    assert_true(result.processor_ns && result.memory_bytes);
}

static void the_root_is_writable_and_is_discarded(void **state)
{
    (void)state;
    prints(
        "do open /both write UP cat /both open /bin/a open /tmp/a open /var/run/a open /root/a open /dev/shm/a "
        "open /dev/ptmx open /dev/null write x listen 80 cat /etc/passwd cat /etc/hostname",
        "UPper;dsdn:x:1000:1000::/root:/bin/sh\ndsdn\n", "");
    prints("do cat /both cat /tmp/a open /data/a", "upper;", "ENOENT;ENOENT;");
    struct dsdn_run_spec spec = spec_of("do cat /both open a cat /new/folder/a");
    spec.layers[spec.layer_cnt++] = spec.layers[0];
    spec.directory = "/new/folder";
    ends(spec, "returned 0");
    assert_string_equal(output, "lower;");
    assert_string_equal(logged, "");
}

static void the_host_is_out_of_sight(void **state)
{
    char command[2 * sizeof scratch + 32];
    struct path secret = put(&scratch, "secret", "key");
    (void)state;
    assert_int_equal(symlink(secret.text, sub(&upper, "link").text), 0);
    assert_int_equal(symlink(scratch.text, sub(&upper, "proc").text), 0);
    (void)snprintf(command, sizeof command, "do cat /..%s cat /link cat /proc/secret", secret.text);
    prints(command, "", "ENOENT;ENOENT;ENOENT;");
    prints(
        "do cat /proc/self/fd/3 cat /proc/1/environ cat /proc/cmdline cat /proc/version open /proc/sys/new",
        "", "ENOENT;EACCES;EROFS;");
    prints("do socket 1 socket 2 socket 16 limit 0 log - socket 17 limit 1", "", "-;EAFNOSUPPORT;EPERM;");
    ends(spec_of("do cat /proc/meminfo cat /proc/self/status"), "returned 0");
    const char *const lines[] = {"MemTotal: 32768 kB", "Uid:\t1000", "CapPrm:\t0000000000000000",
                                 "NoNewPrivs:\t1", "SigBlk:\t0000000000000000"};
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) assert_non_null(strstr(output, lines[i]));
}

static void with_store(const char *command, struct dsdn_view store, const char *how)
{
    struct dsdn_run_spec spec = spec_of(command);
    struct dsdn_vm_commitment commitment;
    struct dsdn_answer answer;
    static uint8_t bytes[DSDN_ANSWER_HEAD + sizeof output];
    spec.input = envelope_of((struct dsdn_wasi_call){.with_data = true});
    spec.store = store;
    ends(spec, how);
    dsdn_run_commit(spec.input, store, &result, &commitment);
    dsdn_answer_head(&result.answer, bytes);
    memcpy(bytes + DSDN_ANSWER_HEAD, output, sizeof output);
    assert_int_equal(dsdn_answer_read(bytes, DSDN_ANSWER_HEAD + commitment.output_bytes,
                                      commitment.output_hash, &answer, &error),
                     DSDN_OK);
    assert_true(dsdn_answer_store(store.bytes, store.len, commitment.state_root_before));
    assert_true(dsdn_answer_store(result.store.bytes, answer.store_len, commitment.state_root_after));
}

static void data_is_the_store(void **state)
{
    uint8_t bytes[4096];
    (void)state;
    with_store("do mkdir /data/d open /data/d/f write kept open /data/empty exit 1", view_of(""),
               "returned 1");
    assert_in_range(result.store.len, 1, sizeof bytes);
    struct dsdn_view store = {memcpy(bytes, result.store.bytes, result.store.len), result.store.len};
    with_store("do cat /data/d/f", store, "returned 0");
    assert_string_equal(output, "kept");
    assert_memory_equal(result.store.bytes, bytes, store.len);
    with_store("do remove /data/d/f raise 6", store, "killed by signal 6");
    assert_ptr_equal(result.store.bytes, bytes);
    with_store("do link /data/pointer", store, "in /data");
    assert_non_null(strstr(logged, "pointer is neither"));
    with_store("do open /data/holes cut 100000000", store, "in /data");
    assert_ptr_equal(result.store.bytes, bytes);
}

static void each_limit_has_its_ending(void **state)
{
    struct dsdn_run_spec spec = spec_of("do say early ignore 15 spin 20");
    (void)state;
    spec.deadline_ms = 30;
    ends(spec, "used up its time");
    ends(spec_of("do allocate 128" FOREVER), "out of memory");
    ends(spec_of("do share 40" FOREVER), "out of memory");
    ends(spec_of("do open /tmp/a fill 7 allocate 27" FOREVER), "out of memory");
    ends(spec_of("do open /a fill 5 open /dev/shm/a fill 5"), "filled its disk");
    ends(spec_of("do open /a fill 9" FOREVER), "filled its disk");
    ends(spec_of("do fork 8"), "too many processes");
    ends(spec_of("do fork 100" FOREVER), "too many processes");
    ends(spec_of("do fill 16 say x"), "exceeds 16 MiB");
}

static void a_command_may_use_all_that_it_was_given(void **state)
{
    (void)state;
    prints("do allocate 16 fork 7 open /a fill 7 processors 0", "1 of 1;", "");
    ends(spec_of("do fill 16"), "returned 0");
    assert_int_equal(result.answer.output.len, DSDN_GUEST_OUTPUT_MAX);
}

static void a_long_log_keeps_both_ends(void **state)
{
    (void)state;
    ends(spec_of("do log first open /dev/stderr fill 1 log last"), "returned 0");
    assert_string_equal(logged, "first;");
    assert_int_equal(result.answer.log.len, DSDN_GUEST_LOG_MAX);
    assert_memory_equal(result.answer.log.bytes + DSDN_GUEST_LOG_MAX - 5, "last;", 5);
}

static void a_command_that_cannot_start_is_a_result(void **state)
{
    (void)state;
    ends(spec_of("pyton"), "command not found");
    assert_non_null(strstr(logged, "pyton"));
    ends(spec_of("/both"), "cannot be executed");
    struct dsdn_run_spec spec = spec_of("do");
    spec.directory = "/both";
    ends(spec, "usable root");
}

static void a_run_that_is_killed_has_no_result(void **state)
{
    (void)state;
    start(spec_of("do" FOREVER));
    dsdn_run_stop(run);
    assert_int_equal(dsdn_run_wait(run, &result, &error), DSDN_E_INCOMPLETE);
    start(spec_of("do raise 9"));
    assert_int_equal(dsdn_run_wait(run, &result, &error), DSDN_E_INCOMPLETE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_envelope_extends_the_command),
        cmocka_unit_test(the_root_is_writable_and_is_discarded),
        cmocka_unit_test(the_host_is_out_of_sight),
        cmocka_unit_test(data_is_the_store),
        cmocka_unit_test(each_limit_has_its_ending),
        cmocka_unit_test(a_command_may_use_all_that_it_was_given),
        cmocka_unit_test(a_long_log_keeps_both_ends),
        cmocka_unit_test(a_command_that_cannot_start_is_a_result),
        cmocka_unit_test(a_run_that_is_killed_has_no_result),
    };
    return cmocka_run_group_tests(tests, make_layers, remove_layers);
}
