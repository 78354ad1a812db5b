/* File operations and their errors: special files, the order of syncs, interrupted and short calls. */
#include "log/da.h"
#include "log/io.h"
#include "log/source.h"
#include "tests/support/io_calls.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static void pipes_stay(void **state)
{
    char folder[] = "/tmp/dsdn-io-XXXXXX", pipe[64], file[64], got[16] = {0};
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    assert_non_null(mkdtemp(folder));
    snprintf(pipe, sizeof pipe, "%s/pipe", folder);
    snprintf(file, sizeof file, "%s/file", folder);
    assert_int_equal(mkfifo(pipe, 0600), 0);
    int fd = open(pipe, O_RDWR); /* so that a writer need not wait */
    assert_true(fd >= 0);

    assert_int_equal(dsdn_io_write_file(&dsdn_io_system, pipe, "passes", 6, &error), DSDN_OK);
    assert_int_equal(read(fd, got, sizeof got), 6);
    assert_string_equal(got, "passes");

    assert_int_equal(dsdn_io_write_file(&dsdn_io_system, file, "whole", 5, &error), DSDN_OK);
    assert_false(dsdn_io_special(file));
    assert_int_equal(dsdn_io_system.rename(NULL, file, pipe), -1);
    assert_int_equal(errno, EEXIST);
    assert_true(dsdn_io_special(pipe));

    close(fd);
    unlink(pipe);
    unlink(file);
    rmdir(folder);
}

static int note_directory(void *self, const char *path)
{
    snprintf(self, PATH_MAX, "%s", path);
    return 0;
}

static void test_the_parent_is_synced(void **state)
{
    static const char *const cases[][2] = {{"a", "."},  {"/a", "/"},  {"a/b", "a"},   {"/a/b/c", "/a/b"},
                                           {"a/", "."}, {"/a/", "/"}, {"a/b//", "a"}, {"/", "/"}};
    char synced[PATH_MAX];
    const struct dsdn_io io = {.sync_dir = note_directory, .self = synced};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(dsdn_io_sync_parent(&io, cases[i][0], NULL), DSDN_OK);
        assert_string_equal(synced, cases[i][1]);
    }
}

static void write_old(void)
{
    spew_private(sub(&calls.dir, "a").text, "old text");
}

static void only_file_holds(const char *text)
{
    size_t len;
    uint8_t *bytes = slurp(sub(&calls.dir, "a").text, &len);
    assert_int_equal(len, strlen(text));
    assert_memory_equal(bytes, text, len);
    assert_int_equal(scratch_count(calls.dir.text), 1);
    free(bytes);
}

static int replace_file(struct dsdn_error *error)
{
    return dsdn_io_write_file(&calls_io, sub(&calls.dir, "a").text, "new", 3, error);
}

static void after_replace(const struct calls_step *step, int rc)
{
    (void)step;
    only_file_holds(!rc || calls_refused("names") ? "new" : "old text");
}

static int shorten_file(struct dsdn_error *error)
{
    uint64_t size = 0;
    int fd, rc = dsdn_io_open(&calls_io, sub(&calls.dir, "a").text, O_RDWR, 0, &fd, error);
    if (rc) return rc;
    assert_true(fcntl(fd, F_GETFD) & FD_CLOEXEC);
    rc = dsdn_io_lock(&calls_io, fd, "a", error);
    if (!rc) rc = dsdn_io_size(&calls_io, fd, &size, "a", error);
    if (!rc) rc = dsdn_io_settle(&calls_io, fd, 2, size - 5, "a", error);
    calls_close(NULL, fd);
    return rc;
}

static void after_shorten(const struct calls_step *step, int rc)
{
    (void)step;
    if (!rc) only_file_holds("old");
}

static const struct calls_step steps[] = {
    {.name = "replace",
     .before = write_old,
     .act = replace_file,
     .after = after_replace,
     .done = "make a.tmp, write a.tmp, sync a.tmp, rename a.tmp, names ."},
    {.name = "shorten",
     .before = write_old,
     .act = shorten_file,
     .after = after_shorten,
     .done = "lock a, cut a, write a, sync a"},
};

static void test_every_failed_call_is_reported(void **state)
{
    (void)state;
    CALLS_SWEEP(steps);
}

static void test_interrupted_calls_are_repeated(void **state)
{
    (void)state;
    calls.dir = scratch_make();
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
        for (unsigned at = 1; at == 1 || calls.refused[0]; at++) {
            write_old();
            calls_begin(at);
            calls.error = EINTR;
            int rc = steps[i].act(NULL);
            if (!calls_refused("rename")) assert_int_equal(rc, DSDN_OK);
            steps[i].after(&steps[i], rc);
        }
    scratch_remove(&calls.dir);
}

static size_t transfer_max;

static ssize_t short_read(void *self, int fd, void *bytes, size_t len, uint64_t offset)
{
    return dsdn_io_system.pread(self, fd, bytes, len < transfer_max ? len : transfer_max, offset);
}

static ssize_t short_write(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    return dsdn_io_system.pwrite(self, fd, bytes, len < transfer_max ? len : transfer_max, offset);
}

static int failing_close(void *self, int fd)
{
    dsdn_io_system.close(self, fd);
    errno = EIO;
    return -1;
}

static void test_short_transfers_and_a_failed_close(void **state)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_io io = dsdn_io_system;
    char text[16] = "";
    (void)state;
    calls.dir = scratch_make();
    struct path file = sub(&calls.dir, "a");
    io.pread = short_read;
    io.pwrite = short_write;
    transfer_max = 3;
    assert_int_equal(dsdn_io_write_file(&io, file.text, "0123456789", 10, NULL), DSDN_OK);
    int fd = open(file.text, O_RDONLY);
    assert_int_equal(dsdn_io_read_at(&io, fd, text, 8, 2, "a", NULL), DSDN_OK);
    assert_string_equal(text, "23456789");
    assert_int_equal(dsdn_io_read_at(&io, fd, text, 9, 2, "a", &error), DSDN_E_TRUNCATED);
    assert_int_equal(error.offset, 10);
    close(fd);

    transfer_max = 0;
    assert_int_equal(dsdn_io_write_file(&io, file.text, "x", 1, NULL), DSDN_E_IO);
    transfer_max = 3;
    io.close = failing_close;
    assert_int_equal(dsdn_io_write_file(&io, file.text, "x", 1, NULL), DSDN_E_IO);
    only_file_holds("0123456789");
    scratch_remove(&calls.dir);
}

static int64_t unknown_size(void *self, int fd)
{
    (void)self, (void)fd;
    return 0;
}

static void test_the_limit_of_a_file_of_known_or_unknown_size(void **state)
{
    static uint8_t content[140000];
    struct path dir = scratch_make(), file = sub(&dir, "a");
    struct dsdn_io io = dsdn_io_system;
    (void)state;
    for (size_t i = 0; i < sizeof content; i++) content[i] = (uint8_t)(i % 251);
    spew(file.text, content, sizeof content);
    for (int round = 0; round < 2; round++, io.size = unknown_size) {
        uint8_t *bytes;
        size_t len;
        assert_int_equal(dsdn_io_read_file(&io, file.text, sizeof content, &bytes, &len, NULL), DSDN_OK);
        assert_int_equal(len, sizeof content);
        assert_memory_equal(bytes, content, len);
        free(bytes);
        assert_int_equal(dsdn_io_read_file(&io, file.text, len - 1, &bytes, &len, NULL), DSDN_E_TOO_LARGE);
        assert_true(!bytes && !len);
        assert_int_equal(dsdn_io_read_file(&io, dir.text, sizeof content, &bytes, &len, NULL), DSDN_E_IO);
    }
    assert_false(dsdn_io_special(dir.text));
    scratch_remove(&dir);
}

static void test_system_errors_get_their_codes(void **state)
{
    static const int cases[][2] = {{ENOSPC, DSDN_E_NO_SPACE},  {EDQUOT, DSDN_E_NO_SPACE},
                                   {ENOMEM, DSDN_E_NO_MEMORY}, {ENOENT, DSDN_E_NOT_FOUND},
                                   {EEXIST, DSDN_E_EXISTS},    {EACCES, DSDN_E_IO}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_error error;
        assert_int_equal(dsdn_fail_errno(&error, cases[i][0], "x"), cases[i][1]);
        assert_int_equal(error.code, cases[i][1]);
        assert_string_equal(error.message + strlen("x: "), strerror(cases[i][0]));
    }
    assert_int_equal(dsdn_error_find("checksum"), DSDN_E_CHECKSUM);
    assert_int_equal(dsdn_error_find("CHECK"), -1);
    assert_string_equal(dsdn_error_name(999), "UNKNOWN");
    assert_int_equal(dsdn_error_exit(999), 2);
}

static void test_an_error_keeps_its_first_location(void **state)
{
    struct dsdn_error error;
    char text[128], cut[12];
    (void)state;
    dsdn_fail_at(&error, DSDN_E_CHAIN, "inner", 0, "why");
    dsdn_error_at(&error, "outer", 9);
    dsdn_error_in(&error, 1);
    dsdn_error_in(&error, 9);
    error.bundle = 2;
    error.event = 3;
    dsdn_error_format(&error, text, sizeof text);
    assert_string_equal(text, "CHAIN: why (file inner, offset 0, batch 1, bundle 2, event 3)");
    dsdn_error_format(&error, cut, sizeof cut);
    assert_string_equal(cut, "CHAIN: why ");
    dsdn_fail(&error, DSDN_E_IO, "next");
    dsdn_error_format(&error, text, sizeof text);
    assert_string_equal(text, "IO: next");
}

static void test_a_pipe_is_read_without_offsets(void **unused)
{
    int ends[2];
    char got[3];
    (void)unused;
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], "ab", 3), 3);
    assert_int_equal(dsdn_io_read_at(&dsdn_io_system, ends[0], got, 3, 0, "pipe", NULL), DSDN_OK);
    assert_string_equal(got, "ab");
    close(ends[0]);
    close(ends[1]);
}

static void test_a_path_that_is_too_long_is_not_shortened(void **unused)
{
    char path[PATH_MAX + 3];
    (void)unused;
    (void)snprintf(path, sizeof path, "%0*d/a", PATH_MAX, 0);
    assert_int_equal(dsdn_io_sync_parent(&dsdn_io_system, path, NULL), DSDN_E_USAGE);
    path[PATH_MAX - strlen(".tmp")] = 0;
    assert_int_equal(dsdn_io_write_file(&dsdn_io_system, path, "", 0, NULL), DSDN_E_USAGE);
}

static void test_an_unknown_code_has_a_text(void **unused)
{
    (void)unused;
    assert_string_equal(dsdn_error_text(9999), "unknown error");
    assert_string_equal(dsdn_error_advice(9999), "");
}

static void test_da_answers_have_a_name_and_a_text(void **state)
{
    (void)state;
    assert_string_equal(dsdn_da_answer_name(DSDN_DA_FUTURE), "FUTURE");
    assert_string_equal(dsdn_da_answer_text(DSDN_DA_FUTURE), "above the head");
    assert_string_equal(dsdn_da_answer_name(DSDN_DA_ANSWER_CNT), "?");
    assert_string_equal(dsdn_da_answer_text(DSDN_DA_ANSWER_CNT), "?");
}

static void test_a_damaged_record_is_located(void **state)
{
    const struct dsdn_record record = {.has_crc = true,
                                       .checked = (const uint8_t *)"x",
                                       .checked_len = 1,
                                       .file = "a\033b",
                                       .offset = 5,
                                       .sequence = 6};
    struct dsdn_error error;
    char text[128] = "\n";
    (void)state;
    assert_int_equal(dsdn_record_check(&record, &error), DSDN_E_CHECKSUM);
    dsdn_error_format(&error, text, 0);
    assert_string_equal(text, "\n");
    dsdn_error_format(&error, text, sizeof text);
    assert_string_equal(strchr(text, '('), "(file a?b, offset 5, batch 6)");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pipes_stay),
        cmocka_unit_test(test_the_parent_is_synced),
        cmocka_unit_test(test_every_failed_call_is_reported),
        cmocka_unit_test(test_interrupted_calls_are_repeated),
        cmocka_unit_test(test_short_transfers_and_a_failed_close),
        cmocka_unit_test(test_the_limit_of_a_file_of_known_or_unknown_size),
        cmocka_unit_test(test_system_errors_get_their_codes),
        cmocka_unit_test(test_an_error_keeps_its_first_location),
        cmocka_unit_test(test_a_pipe_is_read_without_offsets),
        cmocka_unit_test(test_a_path_that_is_too_long_is_not_shortened),
        cmocka_unit_test(test_an_unknown_code_has_a_text),
        cmocka_unit_test(test_da_answers_have_a_name_and_a_text),
        cmocka_unit_test(test_a_damaged_record_is_located),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
