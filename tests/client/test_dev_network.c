/* link: dsdn_dev */
/* The directory and the environment of the development network (client/dev/dev.h). */
#include "client/dev/dev.h"
#include "tests/support/scratch.h"

/* Keeps the library's dev-run.sh from being linked. */
extern const char dev_run_script[];
const char dev_run_script[] = "eval \"$SCRIPT\"";

static struct path home;
static struct dev_network n;
static struct dsdn_error why;

static int set_up(void **unused)
{
    (void)unused;
    assert_non_null(realpath(scratch_make().text, home.text));
    return chdir(home.text) || setenv("HOME", home.text, 1) || setenv("DSDN_DEV", "", 1) ||
           mkdir(".dsdn-dev", 0700) || dev_locate(&n, NULL);
}

static int tear_down(void **unused)
{
    (void)unused;
    scratch_remove(&home);
    return 0;
}

static void the_directory_is_absolute_even_if_it_is_missing(void **unused)
{
    char dir[DEV_PATH_CAP];
    (void)unused;
    assert_string_equal(n.dir, sub(&home, ".dsdn-dev").text);
    assert_true(!unsetenv("HOME") && dev_directory(dir) && !strcmp(dir, n.dir));
    assert_true(!setenv("DSDN_DEV", sub(&home, "new").text, 1) && dev_directory(dir));
    assert_string_equal(dir, sub(&home, "new").text);
    assert_true(!dev_default_home(dir, strlen("./.dsdn")) && !*dir);
    spew_private(".dsdn-dev/coordinator.pid", "");
    assert_false(dev_is_running(n.dir));
}

static void a_directory_with_other_files_is_not_taken(void **unused)
{
    static const char *const programs[] = {"dsdn-devnet", "dsdn-coordinator", "dsdn-node", "dsdn-ingress"};
    (void)unused;
    for (size_t i = 0; i < sizeof programs / sizeof *programs; i++)
        assert_int_equal(symlink("/bin/sh", programs[i]), 0);
    memcpy(n.bin, ".", 2);
    assert_int_equal(setenv("SCRIPT", "echo broken >&2; false", 1), 0);
    assert_int_equal(dev_start(&n, &why), DSDN_E_IO);
    assert_non_null(strstr(why.message, "broken"));
    spew_private(".dsdn-dev/mine", "");
    assert_int_equal(dev_start(&n, &why), DSDN_E_EXISTS);
}

static void a_shell_keeps_its_aws_profile_without_s3_and_gets_the_programs(void **unused)
{
    (void)unused;
    spew_private(".dsdn-dev/devnet.log", "");
    memcpy(n.bin, "/bin/dev", sizeof "/bin/dev");
    assert_false(setenv("PATH", "/usr/bin:/bin", 1) || setenv("AWS_PROFILE", "mine", 1) ||
                 setenv("SCRIPT",
                        "echo devnet runs http://a; echo coordinator runs http://b; echo s3 runs; printf "
                        "'x\\n%.0s' {1..200}",
                        1));
    assert_int_equal(dev_enter(&n, &why), DSDN_OK);
    assert_true(n.process_cnt == DEV_PROCESSES_MAX && n.processes[2].running && !n.processes[3].running &&
                getenv("AWS_PROFILE"));
    assert_string_equal(getenv("PATH"), "/bin/dev:/usr/bin:/bin");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_directory_is_absolute_even_if_it_is_missing),
        TEST(a_directory_with_other_files_is_not_taken),
        TEST(a_shell_keeps_its_aws_profile_without_s3_and_gets_the_programs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
