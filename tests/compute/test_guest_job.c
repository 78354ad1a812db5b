/* link: dsdn_compute */
/* What the host writes into a guest's window, and what it believes of the report. */
#include "roles/wasm/machine.h"
#include "products/compute/runtimes/image/job.h"
#include "products/compute/wasi/envelope.h"
#include "tests/support/scratch.h"

static struct dsdn_guest_window *window;
static struct dsdn_error error;
static struct dsdn_run_result result;
static const char *const command[] = {"run"};
static const struct dsdn_run_spec plain = {
    .command = command, .command_cnt = 1, .memory_bytes = 100, .disk_bytes = 50};

static int write_job(struct dsdn_run_spec spec)
{
    return dsdn_job_write(&spec, window, &error);
}

static void a_damaged_envelope_or_store_is_refused(void **state)
{
    const struct dsdn_wasi_call call = {.arguments = (const char *[]){"a"},
                                        .argument_cnt = 1,
                                        .environment = (const char *[]){"B=c"},
                                        .environment_cnt = 1,
                                        .with_data = true,
                                        .start_s = 7};
    struct dsdn_run_spec spec = plain;
    uint8_t *bytes;
    size_t len;
    (void)state;
    assert_int_equal(dsdn_wasi_envelope(&call, &bytes, &len, &error), DSDN_OK);
    for (spec.input = (struct dsdn_view){bytes, 8}; spec.input.len < len; spec.input.len++)
        assert_int_equal(write_job(spec), DSDN_E_MALFORMED);
    const size_t fields[] = {8, 56, 60, 64, 68, 72, len - 1};
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        bytes[fields[i]]++;
        assert_int_equal(write_job(spec), DSDN_E_MALFORMED);
        bytes[fields[i]]--;
    }
    assert_int_equal(write_job(spec), DSDN_OK);
    assert_memory_equal(window->strings, "/\0run\0a\0B=c", 12);
    assert_int_equal(window->job.start_ns, 7000000000);
    spec.store = spec.input;
    assert_int_equal(write_job(spec), DSDN_E_MALFORMED);
    free(bytes);
}

static void limits_are_checked_first(void **state)
{
    static char word[DSDN_GUEST_STRINGS_MAX];
    struct dsdn_run_spec specs[] = {plain, plain, plain, plain, plain};
    (void)state;
    specs[0].layer_cnt = DSDN_GUEST_LAYERS_MAX + 1;
    specs[1].input.len = DSDN_GUEST_INPUT_MAX + 1;
    specs[2].store.len = DSDN_GUEST_STORE_MAX + 1;
    specs[3].directory = memset(word, 'a', sizeof word - sizeof "run");
    specs[4].command_cnt = 0;
    for (int i = 0; i < 4; i++) assert_int_equal(write_job(specs[i]), DSDN_E_TOO_LARGE);
    assert_int_equal(write_job(specs[4]), DSDN_E_USAGE);
    specs[3].directory++;
    assert_int_equal(write_job(specs[3]), DSDN_OK);
}

static int read_report(struct dsdn_guest_report report, enum dsdn_guest_ending of_host)
{
    window->report = report;
    return dsdn_job_read(window, &window->job, (struct dsdn_view){NULL, 0},
                         &(struct dsdn_run_outcome){.ending = of_host}, &result, &error);
}

static void an_exact_run_does_not_depend_on_its_host(void **state)
{
    struct dsdn_run_spec spec = plain;
    (void)state;
    spec.mode = DSDN_RUN_EXACT;
    assert_int_equal(write_job(spec), DSDN_OK);
    struct dsdn_guest_job first = window->job;
    spec.deadline_ms = spec.processors = 5;
    assert_int_equal(write_job(spec), DSDN_OK);
    assert_memory_equal(&first, &window->job, sizeof first);
    /* The host may notice the limit only after the command has exited. */
    assert_int_equal(
        read_report((struct dsdn_guest_report){.ending = DSDN_GUEST_EXITED, .code = 3, .output_len = 1},
                    DSDN_GUEST_LATE),
        DSDN_OK);
    assert_int_equal(result.answer.status, DSDN_WASM_USED_UP);
    assert_int_equal(result.answer.code + result.answer.output.len, 0);
    assert_int_equal(result.memory_bytes, spec.memory_bytes);
}

static void a_report_is_not_trusted(void **state)
{
    const struct dsdn_guest_report invalid[] = {
        {.ending = DSDN_GUEST_RUNNING},
        {.ending = DSDN_GUEST_BAD_IMAGE + 1},
        {.ending = DSDN_GUEST_EXITED, .output_len = DSDN_GUEST_OUTPUT_MAX + 1},
        {.ending = DSDN_GUEST_EXITED, .store_len = DSDN_GUEST_STORE_MAX + 1},
        {.ending = DSDN_GUEST_EXITED, .log_len = DSDN_GUEST_LOG_MAX + 1}};
    (void)state;
    assert_int_equal(write_job(plain), DSDN_OK);
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
        assert_int_equal(read_report(invalid[i], 0), DSDN_E_INCOMPLETE);
    assert_int_equal(
        read_report((struct dsdn_guest_report){.ending = DSDN_GUEST_FAILED, .message = "a\033b"}, 0),
        DSDN_E_IO);
    assert_string_equal(error.message, "dsdn-guest failed: a?b");
    assert_int_equal(
        read_report(
            (struct dsdn_guest_report){.ending = DSDN_GUEST_EXITED, .store_len = 9, .memory_bytes = 101}, 0),
        DSDN_OK);
    assert_int_equal(result.store.len, 0);
    assert_int_equal(result.memory_bytes, 100);
}

static void the_host_needs_memory_for_saves_and_for_qemu(void **state)
{
    (void)state;
    assert_int_equal(dsdn_run_host_mb(DSDN_RUN_SANDBOX, 512, false), 624);
    assert_int_equal(dsdn_run_host_mb(DSDN_RUN_EXACT, 512, false), 1168);
    assert_int_equal(dsdn_run_host_mb(DSDN_RUN_SANDBOX, 2048, true), 3120);
    assert_int_equal(dsdn_run_host_mb(DSDN_RUN_KVM, 2048, true), 3858);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_damaged_envelope_or_store_is_refused),
        cmocka_unit_test(limits_are_checked_first),
        cmocka_unit_test(an_exact_run_does_not_depend_on_its_host),
        cmocka_unit_test(a_report_is_not_trusted),
        cmocka_unit_test(the_host_needs_memory_for_saves_and_for_qemu),
    };
    static struct dsdn_guest_window memory;
    window = &memory;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
