/* link: dsdn_compute */
/* Machines without QEMU: their files, command lines and the meter.  tests/e2e/test_microvm.sh runs them. */
#include "tests/support/scratch.h"

#include "products/compute/guest/machine.h"
#include "log/hash.h"
#include "products/compute/runtimes/qemu/command.h"
#include "products/compute/runtimes/qemu/file.h"
#include "products/compute/runtimes/qemu/initrd.h"
#include "products/compute/runtimes/qemu/meter.h"

#include <signal.h>
#include <sys/socket.h>
#include <zstd.h>

#define MIB (UINT64_C(1) << 20)

static struct dsdn_error error;

static void a_file_opens_only_whole_and_under_its_hash(void **state)
{
    (void)state;
    struct path folder = scratch_make(), path = sub(&folder, "machine");
    struct dsdn_machine written = {.info = {.memory_mib = 2048, .known_result = {7}}}, parsed, *opened;
    for (size_t i = 0; i < DSDN_MACHINE_PARTS; i++)
        written.parts[i] = (struct dsdn_view){(const uint8_t *)"0123456789" + i, i + 1};
    assert_int_equal(dsdn_machine_write(&written, path.text, &error), DSDN_OK);
    size_t len;
    uint8_t hash[32], *file = slurp(path.text, &len);
    dsdn_sha256(file, len, hash);

    assert_int_equal(dsdn_machine_open(path.text, hash, &opened, &error), DSDN_OK);
    assert_memory_equal(dsdn_machine_describe(opened), &written.info, sizeof written.info);
    for (size_t i = 0; i < DSDN_MACHINE_PARTS; i++) {
        assert_int_equal(opened->parts[i].len, i + 1);
        assert_memory_equal(opened->parts[i].bytes, written.parts[i].bytes, i + 1);
    }
    dsdn_machine_close(opened);
    hash[31] ^= 1;
    assert_int_equal(dsdn_machine_open(path.text, hash, &opened, &error), DSDN_E_CHECKSUM);
    assert_null(opened);

    for (size_t at = 0; at < len; at++) {
        assert_int_not_equal(dsdn_machine_parse((struct dsdn_view){file, at}, &parsed, &error), DSDN_OK);
        file[at] ^= 1;
        assert_int_equal(dsdn_machine_parse((struct dsdn_view){file, len}, &parsed, &error),
                         at < 16 ? DSDN_E_FORMAT : DSDN_E_CHECKSUM);
        file[at] ^= 1;
    }
    free(file);
    scratch_remove(&folder);
}

static void a_run_gets_the_smallest_machine_that_fits(void **state)
{
    (void)state;
    assert_int_equal(dsdn_machine_fit(512 * MIB), 512);
    assert_int_equal(dsdn_machine_fit(512 * MIB + 1), 2048);
    assert_int_equal(dsdn_machine_fit(2048 * MIB), 2048);
    assert_int_equal(dsdn_machine_fit(2048 * MIB + 1), 0);

    const struct dsdn_machine small = {.info.memory_mib = 512};
    struct dsdn_run_spec spec = {.mode = DSDN_RUN_EXACT,
                                 .machine = &small,
                                 .command = (const char *[]){"true"},
                                 .command_cnt = 1,
                                 .memory_bytes = 512 * MIB + 1};
    struct dsdn_run *run;
    assert_int_equal(dsdn_run_start(&spec, &run, &error), DSDN_E_USAGE);
    spec.instructions_max = 1;
    assert_int_equal(dsdn_run_start(&spec, &run, &error), DSDN_E_TOO_LARGE);
}

static void put_file(const struct path *folder, const char *name, const char *text)
{
    struct path path = sub(folder, name);
    for (char *slash = path.text + strlen(folder->text); (slash = strchr(slash, '/')); *slash++ = '/') {
        *slash = 0;
        mkdir(path.text, 0700);
    }
    spew_private(path.text, text);
}

static void the_initrd_has_the_guest_and_its_modules_in_order(void **state)
{
    (void)state;
    struct path folder = scratch_make(), package = sub(&folder, "odd [name]"), guest = sub(&folder, "guest");
    uint8_t *bytes;
    size_t len, at = 0;
    put_file(&folder, "guest", "program");
    put_file(&package, "usr/lib/modules/6/kernel/fs/erofs/erofs.ko.xz", "erofs");
    put_file(&package, "usr/lib/modules/6/kernel/fs/xfs/xfs.ko.xz", "xfs");
    put_file(&package, "lib/modules/6/kernel/lib/libcrc32c.ko", "crc");
    assert_int_equal(dsdn_machine_read_kernel(package.text, &bytes, &len, &error), DSDN_E_NOT_FOUND);
    assert_int_equal(dsdn_machine_make_initrd(package.text, guest.text, &bytes, &len, &error), DSDN_OK);

    const char *const entries[][2] = {{"init", "program"},
                                      {"modules", ""},
                                      {"modules/0", "crc"},
                                      {"modules/1", "erofs"},
                                      {"TRAILER!!!", ""}};
    for (size_t i = 0; i < sizeof entries / sizeof *entries; i++) {
        size_t size, name_size;
        assert_int_equal(sscanf((char *)bytes + at, "070701%*48c%8zx%*32c%8zx", &size, &name_size), 2);
        assert_string_equal((char *)bytes + at + 110, entries[i][0]);
        at = (at + 110 + name_size + 3) / 4 * 4;
        assert_int_equal(size, strlen(entries[i][1]));
        assert_memory_equal(bytes + at, entries[i][1], size);
        at = (at + size + 3) / 4 * 4;
    }
    assert_int_equal(at, len);
    free(bytes);
    scratch_remove(&folder);
}

static const char *command_line(const struct dsdn_qemu_hardware *hardware)
{
    static char line[8192];
    struct dsdn_qemu_command command;
    char *end = line;
    dsdn_qemu_command("qemu", hardware, &command);
    for (const char **word = command.words; *word; word++) end += sprintf(end, "%s ", *word);
    return line;
}

/* If this fails, nodes of two releases would disagree about published machines: raise the version. */
static void the_hardware_of_a_version_is_fixed(void **state)
{
    (void)state;
    const struct dsdn_guest_job job = {.layer_cnt = 2, .layer_bytes = {62 * MIB + 4096, 4096}};
    assert_int_equal(DSDN_MACHINE_VERSION, 0x101);
    assert_string_equal(
        command_line(&(struct dsdn_qemu_hardware){DSDN_RUN_EXACT, 512 * MIB, 1, &job, {"a", "b"}, "pc-i440fx-7.2"}),
        "qemu -nodefaults -no-user-config -S -display none -action reboot=shutdown "
        "-chardev socket,id=monitor,fd=3 -mon monitor,mode=control "
        "-M pc-i440fx-7.2,nvdimm=on,smm=off,vmport=off,mem-merge=off -global apic.vapic=off "
        "-bios /proc/self/fd/5 -m 720M,slots=5,maxmem=54272M -smp 1 -accel tcg,tb-size=128 "
        "-cpu Haswell-v4,-rdrand,-pcid,-invpcid,-x2apic,-tsc-deadline,-spec-ctrl,-erms,enforce "
        "-icount shift=0,sleep=off -rtc base=2026-01-01,clock=vm -seed 1 -action shutdown=pause "
        "-incoming fd:9 -serial null "
        "-object memory-backend-file,id=window,mem-path=/proc/self/fd/8,size=134217728,share=on "
        "-device nvdimm,memdev=window,addr=5368709120 "
        "-object memory-backend-file,id=layer0,mem-path=a,size=65015808,share=on,readonly=on "
        "-device nvdimm,memdev=layer0,unarmed=on,addr=5637144576 "
        "-object memory-backend-file,id=layer1,mem-path=b,size=4096,share=on,readonly=on "
        "-device nvdimm,memdev=layer1,unarmed=on,addr=5704253440 ");
}

static void the_largest_service_boots_with_the_kernels_defences(void **state)
{
    (void)state;
    const uint64_t most = 4096 * MIB;
    const struct dsdn_guest_job job = {
        .flags = DSDN_GUEST_SERVICE, .layer_cnt = 4, .layer_bytes = {most, most, most, most}};
    const char *line = command_line(&(struct dsdn_qemu_hardware){DSDN_RUN_KVM, 64 * most, 64, &job, {""}, ""});
    assert_int_equal(dsdn_guest_region_bytes(&job), DSDN_GUEST_REGION_MAX);
    assert_non_null(strstr(line, "-M pc,"));
    assert_true(strstr(line, "-smp 64 -accel kvm") && strstr(line, "virtserialport") &&
                strstr(line, "memmap=16384M!") && strstr(line, "-- boot "));
    assert_false(strstr(line, "-icount") || strstr(line, "-seed") || strstr(line, "nokaslr") ||
                 strstr(line, "mitigations"));
}

static const char *board_of(const char *name)
{
    static char board[DSDN_BOARD_CAP];
    char stream[256] = "QEVM\0\0\0\3\7\0\0\0";
    uint8_t snapshot[512];
    (void)sprintf(stream + 12, "%c%s1", (char)strlen(name), name);
    size_t len = ZSTD_compress(snapshot, sizeof snapshot, stream, sizeof stream, 1);
    return dsdn_board_of_snapshot((struct dsdn_view){snapshot, len}, board, &error) ? "refused" : board;
}

static const char *board_among(const char *listing)
{
    static char board[DSDN_BOARD_CAP];
    return dsdn_board_pick((struct dsdn_view){(const uint8_t *)listing, strlen(listing)}, board, &error) ? "none" : board;
}

static void a_machine_keeps_the_board_that_it_was_built_on(void **state)
{
    char board[DSDN_BOARD_CAP];
    (void)state;
    assert_string_equal(board_of("pc-i440fx-7.2"), "pc-i440fx-7.2");
    assert_string_equal(board_of("pc-i440fx-10.1"), "pc-i440fx-10.1");
    assert_string_equal(board_of("pc-i440fx-7.2,usb=on"), "refused");
    assert_string_equal(board_of("pc-i440fx-7.2222222222222222222222222222"), "refused");
    assert_string_equal(board_of("pc"), "refused");
    assert_int_equal(dsdn_board_of_snapshot((struct dsdn_view){(const uint8_t *)"QEVM", 4}, board, &error), DSDN_E_FORMAT);

    assert_string_equal(board_among("pc  PC (alias of pc-i440fx-10.0)\npc-i440fx-10.0  PC\npc-i440fx-7.2  PC\npc-i440fx-7.1  PC\n"),
                        "pc-i440fx-7.2");
    assert_string_equal(board_among("pc-i440fx-9.2  PC\npc-i440fx-7.2  PC (deprecated)\npc-q35-8.0  PC\npc-i440fx-11.0"),
                        "pc-i440fx-9.2");
    assert_string_equal(board_among("pc-i440fx-6.2  PC\n"), "none");
}

#define COUNT(n)        "{\"return\": {\"icount\": " #n "}}\r\n"
#define RESUME          "{\"event\": \"RESUME\"}\r\n"
#define STARTED         COUNT(1000) RESUME "{\"return\": {}}\r\n"
#define SHUTDOWN(guest) "{\"event\": \"SHUTDOWN\", \"data\": {\"guest\": " #guest "}}\r\n"
#define STOP            "{\"event\": \"STOP\"}\r\n"

/* Meters a run with a limit of 100 instructions, of which QEMU says this before it exits. */
static int meter(const char *said, int64_t due_ms, struct dsdn_run_outcome *out)
{
    int ends[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    assert_int_equal(write(ends[1], said, strlen(said)), strlen(said));
    shutdown(ends[1], SHUT_WR);
    *out = (struct dsdn_run_outcome){0};
    int rc = dsdn_qemu_meter(&(struct dsdn_qmp){.fd = ends[0], .due_ms = due_ms}, 100, out, &error);
    close(ends[0]);
    close(ends[1]);
    return rc;
}

static void the_count_does_not_depend_on_when_the_host_looks(void **state)
{
    (void)state;
    const struct {
        const char *said;
        uint64_t instructions;
        enum dsdn_guest_ending ending;
    } cases[] = {
        {STARTED SHUTDOWN(true) STOP COUNT(1040) COUNT(1050), 50, 0},
        {STARTED COUNT(1010) SHUTDOWN(true) COUNT(1040) STOP COUNT(1050), 50, 0},
        {STARTED COUNT(1100) SHUTDOWN(true) STOP COUNT(1100) COUNT(1100), 100, 0},
        {STARTED COUNT(1100) SHUTDOWN(true) STOP COUNT(1100) COUNT(1101), 100, DSDN_GUEST_LATE},
        {STARTED COUNT(9999), 100, DSDN_GUEST_LATE},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_run_outcome outcome;
        assert_int_equal(meter(cases[i].said, 0, &outcome), DSDN_OK);
        assert_int_equal(outcome.instructions, cases[i].instructions);
        assert_int_equal(outcome.ending, cases[i].ending);
    }
}

static void trouble_with_qemu_is_no_result(void **state)
{
    (void)state;
    struct dsdn_run_outcome outcome;
    char endless[5000] = "";
    memset(endless, ' ', sizeof endless - 1);
    const char *const cases[][2] = {
        {STARTED COUNT(1010), "exited"},
        {STARTED SHUTDOWN(false) STOP COUNT(1010) COUNT(1010), "stopped before"},
        {STARTED "{\"return\": {}}\n", "does not count"},
        {COUNT(1000) "{\"error\": {\"desc\": \"no\"}}\n", "refused cont: no"},
        {"}\n", "not JSON"},
        {endless, "too long"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(meter(cases[i][0], 0, &outcome), DSDN_E_IO);
        assert_non_null(strstr(error.message, cases[i][1]));
    }
    assert_int_equal(meter(STARTED COUNT(9999), 1, &outcome), DSDN_E_IO);
    assert_non_null(strstr(error.message, "in time"));
}

static void a_guest_that_crashed_counts_as_killed(void **state)
{
    (void)state;
    static struct dsdn_guest_window window;
    const struct dsdn_guest_report good = {
        .ending = DSDN_GUEST_EXITED, .code = 3, .output_len = DSDN_GUEST_OUTPUT_MAX, .log_len = 5};
    const struct dsdn_guest_report crashed[] = {
        {.ending = DSDN_GUEST_RUNNING, .log_len = DSDN_GUEST_LOG_MAX},
        {.ending = DSDN_GUEST_FAILED, .message = "mounting"},
        {.ending = 99, .log_len = UINT32_MAX},
        {.ending = DSDN_GUEST_EXITED, .output_len = DSDN_GUEST_OUTPUT_MAX + 1},
        {.ending = DSDN_GUEST_EXITED, .store_len = DSDN_GUEST_STORE_MAX + 1},
    };
    for (size_t i = 0; i < sizeof crashed / sizeof *crashed; i++) {
        window.report = crashed[i];
        struct dsdn_run_outcome outcome = {.instructions = 100000001 + i};
        dsdn_qemu_settle(&window, UINT64_MAX, &outcome);
        assert_int_equal(outcome.instructions, 200000000);
        assert_true(window.report.ending == DSDN_GUEST_KILLED && window.report.code == SIGKILL);
        assert_in_range(window.report.log_len, 1, DSDN_GUEST_LOG_MAX);
        assert_non_null(memmem(window.log, window.report.log_len, i == 1 ? "mounting" : " crashed", 8));
    }
    window.report = good;
    struct dsdn_run_outcome outcome = {.instructions = 7};
    dsdn_qemu_settle(&window, 9, &outcome);
    assert_int_equal(outcome.instructions, 7);
    assert_memory_equal(&window.report, &good, sizeof good);
    window.report.ending = DSDN_GUEST_NO_MEMORY;
    dsdn_qemu_settle(&window, 9, &outcome);
    assert_int_equal(outcome.instructions, 9);
    dsdn_qemu_settle(&window, 9, &(struct dsdn_run_outcome){.ending = DSDN_GUEST_LATE});
    assert_true(!window.report.code && !window.report.output_len && window.report.log_len == 5);
}

static void only_auto_falls_back_to_the_sandbox(void **state)
{
    (void)state;
    const struct {
        const char *text;
        int rc;
    } cases[] = {{NULL, DSDN_OK},           {"", DSDN_OK},
                 {"auto", DSDN_OK},         {"sandbox", DSDN_OK},
                 {"kvm", DSDN_E_NOT_FOUND}, {"emulation", DSDN_E_NOT_FOUND}};
    enum dsdn_isolation setting;
    enum dsdn_run_mode mode;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(dsdn_isolation_parse(cases[i].text, &setting, &error), DSDN_OK);
        assert_int_equal(dsdn_isolation_choose(setting, NULL, NULL, NULL, &mode, &error), cases[i].rc);
        assert_true(cases[i].rc ? dsdn_isolation_wants_machine(setting) : mode == DSDN_RUN_SANDBOX);
    }
    assert_false(dsdn_isolation_wants_machine(DSDN_ISOLATION_SANDBOX));
    assert_int_equal(dsdn_isolation_parse("kv", &setting, &error), DSDN_E_USAGE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_opens_only_whole_and_under_its_hash),
        cmocka_unit_test(a_run_gets_the_smallest_machine_that_fits),
        cmocka_unit_test(the_initrd_has_the_guest_and_its_modules_in_order),
        cmocka_unit_test(the_hardware_of_a_version_is_fixed),
        cmocka_unit_test(the_largest_service_boots_with_the_kernels_defences),
        cmocka_unit_test(a_machine_keeps_the_board_that_it_was_built_on),
        cmocka_unit_test(the_count_does_not_depend_on_when_the_host_looks),
        cmocka_unit_test(trouble_with_qemu_is_no_result),
        cmocka_unit_test(a_guest_that_crashed_counts_as_killed),
        cmocka_unit_test(only_auto_falls_back_to_the_sandbox),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
