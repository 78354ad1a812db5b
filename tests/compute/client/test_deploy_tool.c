/* How `dsdn deploy` runs a project's build.  A build that did not succeed must never be deployed. */
#include "client/tool.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static struct dsdn client;
static struct dsdn_error why;
static struct dsdn_text output;
static char dir[AGENT_PATH_LEN], notices[256];
static bool cancels;

static void on_notice(void *self, enum dsdn_notice_level level, const char *text)
{
    size_t len = strlen(notices);
    (void)self;
    (void)snprintf(notices + len, sizeof notices - len, "%s %s;", level == DSDN_NOTICE_WARNING ? "warning" : "info", text);
}

static bool is_cancelled(void *self)
{
    (void)self;
    return cancels;
}

static int begin(void **state)
{
    (void)state;
    client.options = (struct dsdn_options){.notice = on_notice, .cancelled = is_cancelled};
    cancels = false;
    dsdn_text_init(&output, 1 << 20, 0);
    return scratch_make(dir, NULL);
}

static int end(void **state)
{
    (void)state;
    dsdn_text_free(&output);
    scratch_remove(dir);
    return access(dir, F_OK) == 0;
}

static int shell(const char *script)
{
    const struct tool tool = {.arguments = (const char *const[]){"sh", "-c", script, NULL},
                              .environment = (const char *const[]){"BUILD=new", NULL},
                              .package = "dash",
                              .output = &output};
    why = (struct dsdn_error)DSDN_ERROR_INIT;
    *notices = 0;
    dsdn_text_clear(&output);
    return tool_run(&client, dir, &tool, &why);
}

static void only_status_zero_is_success(void **state)
{
    (void)state;
    assert_int_equal(shell("echo one >&2; printf 'a\\tb' >&2"), DSDN_OK);
    assert_string_equal(notices, "info one;info a b;");
    assert_int_equal(shell("echo broken >&2; exit 3"), DSDN_E_USAGE);
    assert_non_null(strstr(why.message, "status 3"));
    assert_string_equal(notices, "warning broken;");
    assert_int_equal(shell("kill -KILL $$"), DSDN_E_IO);
    assert_non_null(strstr(why.message, "signal 9"));
    cancels = true;
    assert_int_equal(shell("exec sleep 600"), DSDN_E_INTERRUPTED);
}

static void a_missing_tool_names_its_package(void **state)
{
    const struct tool tool = {.arguments = (const char *const[]){"./absent", NULL}, .package = "a compiler"};
    (void)state;
    why = (struct dsdn_error)DSDN_ERROR_INIT;
    assert_int_equal(tool_run(&client, dir, &tool, &why), DSDN_E_NOT_FOUND);
    assert_non_null(strstr(why.message, "install a compiler"));
}

static void a_tool_runs_in_the_folder_with_its_variables(void **state)
{
    struct stat status;
    (void)state;
    assert_false(setenv("BUILD", "old", 1) || setenv("BUILD_MORE", "kept", 1));
    assert_int_equal(shell("mkdir made && touch made/file && cat && printf %s \"$BUILD $BUILD_MORE\""), DSDN_OK);
    assert_string_equal(output.bytes, "new kept");
    assert_true(stat(dir, &status) == 0 && (status.st_mode & 0777) == 0700);
    assert_int_not_equal(rmdir(dir), 0);
}

static void all_output_is_read(void **state)
{
    (void)state;
    assert_int_equal(shell("head -c 300000 /dev/zero"), DSDN_OK);
    assert_int_equal(output.len, 300000);
}

static void each_variable_is_set_once_and_a_tool_must_be_executable(void **state)
{
    struct tool tool = {.arguments = (const char *const[]){"env", NULL},
                        .environment = (const char *const[]){"BUILD=new", "OTHER=1", NULL},
                        .output = &output};
    char path[AGENT_PATH_LEN];
    (void)state;
    assert_false(setenv("BUILD", "old", 1) || tool_run(&client, dir, &tool, &why) ||
                 strstr(output.bytes, "BUILD=old"));
    tool.arguments = (const char *const[]){dir, NULL};
    assert_int_not_equal(tool_run(&client, dir, &tool, &why), DSDN_OK);
    assert_non_null(strstr(why.message, "starting"));
    assert_true(!setenv("TMPDIR", "/dev/null", 1) && scratch_make(path, NULL) && !*path);
    assert_true(!setenv("TMPDIR", "relative", 1) && !scratch_make(path, NULL) && !rmdir(path));
}

static void a_tool_inherits_neither_input_nor_ignored_or_blocked_signals(void **unused)
{
    (void)unused;
    const struct tool sleeper = {.arguments = (const char *const[]){"sleep", "600", NULL}};
    sigset_t blocked;
    int ends[2];
    assert_true(!pipe(ends) && write(ends[1], "y", 1) == 1 && !close(ends[1]) &&
                dup2(ends[0], STDIN_FILENO) >= 0);
    assert_true(!shell("cat") && !output.len);
    assert_true(signal(SIGPIPE, SIG_IGN) != SIG_ERR);
    assert_int_equal(shell("kill -PIPE $$"), DSDN_E_IO);
    assert_false(sigemptyset(&blocked) || sigaddset(&blocked, SIGTERM) ||
                 sigprocmask(SIG_BLOCK, &blocked, NULL));
    cancels = true;
    assert_int_equal(tool_run(&client, dir, &sleeper, &why), DSDN_E_INTERRUPTED);
    assert_false(sigprocmask(SIG_UNBLOCK, &blocked, NULL));
}

static void removing_a_scratch_directory_follows_no_link(void **unused)
{
    (void)unused;
    char path[AGENT_PATH_LEN];
    assert_false(shell("mkdir kept gone && : >kept/file && ln -s ../kept gone/link") ||
                 client_path(dir, "gone", path, NULL));
    scratch_remove(path);
    assert_int_equal(shell("test -e kept/file && ! test -e gone"), DSDN_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_status_zero_is_success, begin, end),
        cmocka_unit_test_setup_teardown(a_missing_tool_names_its_package, begin, end),
        cmocka_unit_test_setup_teardown(a_tool_runs_in_the_folder_with_its_variables, begin, end),
        cmocka_unit_test_setup_teardown(all_output_is_read, begin, end),
        cmocka_unit_test_setup_teardown(each_variable_is_set_once_and_a_tool_must_be_executable, begin, end),
        cmocka_unit_test_setup_teardown(a_tool_inherits_neither_input_nor_ignored_or_blocked_signals, begin,
                                        end),
        cmocka_unit_test_setup_teardown(removing_a_scratch_directory_follows_no_link, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
