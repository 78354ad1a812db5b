/* The file of --events-out stays readable while it is rotated, emptied or deleted, and when its disk fills.
 */
#include "tests/audit/commands/rig.h"

#include "products/audit/check/events_file.h"

#include <sys/resource.h>

static int fd = -1;

static void open_file(struct audit_options options)
{
    if (fd >= 0) assert_int_equal(close(fd), 0);
    options.events_out = "events";
    assert_int_equal(events_file_open(&options, &fd, NULL), DSDN_OK);
}

static int append(const char *lines)
{
    return events_file_append("events", &fd, (struct dsdn_view){(const uint8_t *)lines, strlen(lines)}, NULL);
}

static void appending_gives(const char *lines, const char *expected)
{
    assert_int_equal(append(lines), DSDN_OK);
    assert_string_equal(file_text("events"), expected);
}

static void lines_go_to_the_file_that_has_the_name(void **state)
{
    (void)state;
    open_file(OPTIONS(.follow = true));
    appending_gives("1\n", "1\n");
    assert_int_equal(truncate("events", 0), 0);
    appending_gives("2\n", "2\n");
    assert_int_equal(rename("events", "rotated"), 0);
    appending_gives("3\n", "3\n");
    assert_string_equal(file_text("rotated"), "2\n");
    assert_int_equal(rename("rotated", "events"), 0);
    appending_gives("4\n", "2\n4\n");
    assert_int_equal(unlink("events"), 0);
    appending_gives("5\n", "5\n");
}

static void a_torn_line_is_ended_first(void **state)
{
    (void)state;
    spew_private("events", "1\n{\"kin");
    open_file(OPTIONS(.follow = true));
    appending_gives("2\n", "1\n{\"kin\n2\n");
    appending_gives("3\n", "1\n{\"kin\n2\n3\n");
}

static void a_failed_write_leaves_only_whole_lines(void **state)
{
    struct rlimit limit;
    (void)state;
    open_file(OPTIONS(.force = true));
    appending_gives("1\n", "1\n");
    assert_true(signal(SIGXFSZ, SIG_IGN) != SIG_ERR && getrlimit(RLIMIT_FSIZE, &limit) == 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){8, limit.rlim_max}), 0);
    const int rc = append("22\n333333\n");
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
    assert_int_not_equal(rc, DSDN_OK);
    assert_string_equal(file_text("events"), "1\n22\n");
    appending_gives("4\n", "1\n22\n4\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_go_to_the_file_that_has_the_name),
        cmocka_unit_test(a_torn_line_is_ended_first),
        cmocka_unit_test(a_failed_write_leaves_only_whole_lines),
    };
    return cmocka_run_group_tests(tests, rig_open, rig_close);
}
