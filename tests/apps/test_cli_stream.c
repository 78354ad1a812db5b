/* link: dsdn_cli --wrap=dup */
/* A command's output as a stream: a file is replaced only by complete output, and a failed write is reported.
 */
#include "apps/cli/stream.h"
#include "tests/support/scratch.h"
#include "tests/support/fail_call.h"

#include <signal.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

static int write_to(const char *path, const char *text, int rc)
{
    struct stream s;
    int opened = stream_open(&s, path, NULL);
    if (!opened) fputs(text, s.file);
    return stream_close(&s, opened ? opened : rc, NULL);
}

static void assert_holds(const char *path, const char *text)
{
    size_t len;
    uint8_t *bytes = slurp(path, &len);
    assert_int_equal(len, strlen(text));
    assert_memory_equal(bytes, text, len);
    free(bytes);
}

static void a_file_is_replaced_whole_or_not_at_all(void **unused)
{
    struct path dir = scratch_make(), file = sub(&dir, "file"), link = sub(&dir, "link");
    (void)unused;
    assert_int_equal(write_to(file.text, "half", DSDN_E_CHAIN), DSDN_E_CHAIN);
    assert_int_equal(scratch_count(dir.text), 0);
    assert_int_equal(write_to(file.text, "the first", DSDN_OK), DSDN_OK);
    assert_int_equal(write_to(file.text, "half", DSDN_E_CHAIN), DSDN_E_CHAIN);
    assert_holds(file.text, "the first");
    assert_int_equal(symlink("file", link.text), 0);
    assert_int_equal(write_to(link.text, "second", DSDN_OK), DSDN_OK);
    assert_holds(file.text, "second");
    assert_int_equal(scratch_count(dir.text), 2);
    assert_int_not_equal(write_to(sub(&dir, "missing/file").text, "text", DSDN_OK), DSDN_OK);
    scratch_remove(&dir);
}

static void a_pipe_is_written_in_place(void **unused)
{
    struct path dir = scratch_make(), fifo = sub(&dir, "fifo");
    struct stream s;
    char text[8];
    (void)unused;
    assert_int_equal(mkfifo(fifo.text, 0600), 0);
    int fd = open(fifo.text, O_RDONLY | O_NONBLOCK);
    assert_int_equal(write_to(fifo.text, "text", DSDN_OK), DSDN_OK);
    assert_int_equal(read(fd, text, sizeof text), 4);
    assert_int_equal(stream_open(&s, fifo.text, NULL), DSDN_OK);
    close(fd);
    fputs("for nobody", s.file);
    assert_int_not_equal(stream_close(&s, DSDN_OK, NULL), DSDN_OK);
    scratch_remove(&dir);
}

static void standard_output_is_flushed_and_stays_open(void **state)
{
    (void)state;
    char text[8] = "";
    FILE *real = stdout;
    stdout = fmemopen(text, sizeof text, "w");
    bool written = !write_to("-", "ab", 0) && !strcmp(text, "ab") &&
                   !dsdn_output_write_file("-", NULL, 0, NULL) &&
                   !dsdn_output_write_file("-", "c", 1, NULL) && !strcmp(text, "abc");
    bool refused = dsdn_output_write_file("-", "too long", 8, NULL) && write_to("-", "too long", 0);
    (void)fclose(stdout);
    stdout = real;
    assert_true(written && refused);
}

static bool without_descriptors;

INSTEAD(int, dup, (int fd))
{
    return without_descriptors ? (errno = EMFILE, -1) : __real_dup(fd);
}

static void a_stream_that_cannot_be_opened_leaves_nothing(void **state)
{
    (void)state;
    const struct path dir = scratch_make(), file = sub(&dir, "out");
    without_descriptors = true;
    assert_int_not_equal(write_to(file.text, "text", DSDN_OK), DSDN_OK);
    without_descriptors = false;
    assert_int_equal(scratch_count(dir.text), 0);
    assert_int_equal(mknod(file.text, S_IFSOCK | 0600, 0), 0);
    assert_int_not_equal(write_to(file.text, "text", DSDN_OK), DSDN_OK);
    scratch_remove(&dir);
}

static void only_the_same_file_is_standard_output_and_a_short_write_fails(void **state)
{
    (void)state;
    static const uint8_t bytes[1 << 17];
    const struct path dir = scratch_make(), files[2] = {sub(&dir, "a"), sub(&dir, "b")};
    for (int i = 0; i < 2; i++) spew(files[i].text, bytes, 1);
    for (int i = 0; i < 2; i++) {
        int saved = dup(STDOUT_FILENO), fd = open(files[i].text, O_RDONLY);
        assert_true(saved >= 0 && fd >= 0 && fflush(stdout) == 0 && dup2(fd, STDOUT_FILENO) >= 0);
        bool right = dsdn_output_is_stdout(files[i].text) && !dsdn_output_is_stdout(files[!i].text) &&
                     dsdn_output_write_file("-", bytes, sizeof bytes, NULL) != DSDN_OK;
        clearerr(stdout);
        assert_true(dup2(saved, STDOUT_FILENO) >= 0 && close(saved) == 0 && close(fd) == 0 && right);
    }
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_is_replaced_whole_or_not_at_all),
        cmocka_unit_test(a_pipe_is_written_in_place),
        cmocka_unit_test(standard_output_is_flushed_and_stays_open),
        cmocka_unit_test(a_stream_that_cannot_be_opened_leaves_nothing),
        cmocka_unit_test(only_the_same_file_is_standard_output_and_a_short_write_fails)};
    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
