/* link: dsdn_dev --wrap=flock */
/* The directory and the environment of the development network (client/dev/dev.h). */
#include "client/dev/dev.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

#include <errno.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/wait.h>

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

/* Takes what the scripts have written since the last call. */
static void assert_calls(const char *expected)
{
    size_t len;
    char text[1024];
    uint8_t *bytes = slurp("calls", &len);
    (void)snprintf(text, sizeof text, "%.*s", (int)len, (const char *)bytes);
    free(bytes);
    assert_string_equal(text, expected);
    assert_int_equal(unlink("calls"), 0);
}

/* The process has `argument`, and ends when the returned descriptor is closed. */
static int start_coordinator(const char *argument)
{
    int ends[2];
    char text[16];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    const pid_t pid = fork();
    if (!pid)
        _exit(dup2(ends[1], 0) < 0 ||
              execl("/bin/sh", "sh", "-c", "echo >&0; read x", argument, "last", (char *)NULL));
    assert_true(!close(ends[1]) && read(ends[0], text, 1) == 1);
    (void)snprintf(text, sizeof text, "%d\n", (int)pid);
    spew_private(".dsdn-dev/coordinator.pid", text);
    return ends[0];
}

static void a_running_network_is_the_home_of_a_user_without_another(void **unused)
{
    (void)unused;
    static const char *const files[] = {".dsdn/network", ".dsdn/dsdn.toml", ".dsdn/genesis.json"};
    static const char *const variables[] = {"DSDN_COORDINATOR_URL", "DSDN_DA"};
    char dir[DEV_PATH_CAP];
    assert_false(mkdir(".dsdn", 0700) || unsetenv(variables[0]) || unsetenv(variables[1]));
    int fd = start_coordinator(sub(&home, ".dsdn-dev/coordinator2").text);
    assert_false(dev_default_home(dir, sizeof dir) || close(fd) || wait(NULL) < 0);
    fd = start_coordinator(sub(&home, ".dsdn-dev/coordinator").text);
    for (size_t i = 0; i < 5; i++) {
        if (i < 3)
            spew_private(files[i], "");
        else
            assert_int_equal(setenv(variables[i - 3], "x", 1), 0);
        assert_false(dev_default_home(dir, sizeof dir));
        assert_string_equal(dir, sub(&home, ".dsdn").text);
        assert_int_equal(i < 3 ? unlink(files[i]) : setenv(variables[i - 3], "", 1), 0);
        assert_true(dev_default_home(dir, sizeof dir));
        assert_string_equal(dir, sub(&home, ".dsdn-dev/user").text);
    }
    assert_false(close(fd) || wait(NULL) < 0);
    assert_true(!setenv("DSDN_DEV", "link", 1) && dev_directory(dir));
    assert_string_equal(dir, sub(&home, "link").text);
    assert_true(!symlink(".dsdn-dev", "link") && dev_directory(dir));
    assert_string_equal(dir, n.dir);
}

INSTEAD(int, flock, (int fd, int how))
{
    assert_int_equal(how, LOCK_EX);
    errno = ENOLCK;
    return call_fails("flock", NULL) ? -1 : __real_flock(fd, how);
}

static void a_failed_start_stops_only_a_network_that_was_stopped(void **unused)
{
    (void)unused;
    static const char *const programs[] = {"dsdn-devnet", "dsdn-coordinator", "dsdn-node", "dsdn-ingress"};
    struct stat st;
    memcpy(n.bin, ".", 2);
    for (size_t i = 0; i < sizeof programs / sizeof *programs; i++) {
        spew_private(programs[i], "");
        assert_true(dev_start(&n, &why) == DSDN_E_NOT_FOUND && strstr(why.message, programs[i]));
        assert_false(unlink(programs[i]) || symlink("/bin/sh", programs[i]));
    }
    assert_false(rmdir(n.dir) ||
                 setenv("SCRIPT", "echo $1 >>~/calls; printf 'a\\nb\\nc\\n\\n' >&2; [ $1 != start ]", 1));
    assert_int_equal(dev_stop(&n, true, &why), DSDN_OK);
    assert_int_equal(dev_start(&n, &why), DSDN_E_IO);
    assert_string_equal(why.message, "a c");
    assert_calls("start\nstop\n");
    assert_true(!stat(n.dir, &st) && (st.st_mode & 0777) == 0700);
    spew_private(".dsdn-dev/devnet.log", "");
    const int fd = start_coordinator(sub(&home, ".dsdn-dev/coordinator").text);
    assert_int_equal(dev_start(&n, &why), DSDN_E_IO);
    assert_false(close(fd) || wait(NULL) < 0 || dev_stop(&n, true, &why) || dev_stop(&n, false, &why));
    for (int i = 0; i < 2; i++) {
        fail_named("flock", DSDN_E_IO);
        assert_int_not_equal(i ? dev_start(&n, &why) : dev_stop(&n, true, &why), DSDN_OK);
    }
    assert_calls("start\nclean\nstop\n");
    assert_true(!setenv("SCRIPT", "false", 1) && dev_stop(&n, false, &why) &&
                strstr(why.message, "interrupted"));
}

static void the_script_gets_defaults_and_nothing_of_other_networks(void **unused)
{
    (void)unused;
    static const char *const given[] = {
        "DA_AUTH_TOKEN", "DSDN_JOIN",     "DSDN_S3_DATA", "DSDN_ENV_FILE",       "DSDN_BLOCK_MS",
        "DSDN_CAPACITY", "DSDN_IDLE_MS",  "DSDN_MEMBERS", "DSDN_NODE_COMPUTE_X", "DSDN_OPERATORS",
        "DSDN_PORTS",    "DSDN_PROTOCOL", "DSDN_S3"};
    spew_private(".dsdn-dev/devnet.log", "");
    memcpy(n.bin, "b", 2);
    assert_false(clearenv() || setenv("HOME", home.text, 1) || setenv("PATH", "/usr/bin:/bin", 1) ||
                 setenv("DSDN_PARAMETERS", "answer_ms=5", 1));
    assert_false(
        setenv("SCRIPT",
               "for v in PWD ${!DA_*} ${!DSDN_*}; do printf '%s ' ${v#DSDN_}=${!v#$HOME}; done >~/calls", 1));
    for (size_t i = 0; i < sizeof given / sizeof *given; i++) assert_false(setenv(given[i], "x", 1));
    assert_int_equal(dev_inspect(&n, &why), DSDN_OK);
    assert_calls("PWD=/ BIN=b BLOCK_MS=x CAPACITY=x DATACENTER=1 DEV=/.dsdn-dev ECONOMY=1 ENV_FILE=/dev/null FUND_NODES=1 "
                 "IDLE_MS=x INGRESS_APPS=1 INGRESS_RATE=0 MEMBERS=x NODE_BID=100 NODE_COMPUTE=8 "
                 "NODE_COMPUTE_IMAGES=1 NODE_COMPUTE_MEMORY=4096 NODE_COMPUTE_X=x "
                 "NODE_OFFER_IMAGES=1 NODE_OFFER_PRICE=0.05 NODE_WATCH=1 OPERATORS=x "
                 "PARAMETERS=liveness_timeout_ms=86400000 answer_ms=5 PLAYGROUND=1 PORTS=x PROTOCOL=x S3=x ");
    assert_false(unsetenv("DSDN_PARAMETERS") || setenv("SCRIPT", "echo $DSDN_PARAMETERS >~/calls", 1) ||
                 dev_inspect(&n, &why));
    assert_calls("liveness_timeout_ms=86400000 answer_ms=3600000\n");
}

static void a_shell_gets_this_network_and_no_other(void **unused)
{
    (void)unused;
    static const char *const removed[] = {"DSDN_JOIN",           "DSDN_PUBLIC_DA",     "DSDN_FALLBACK",
                                          "DSDN_TRUSTED_HEADER", "DSDN_TOKEN_FILE",    "DSDN_S3_DATA",
                                          "DA_AUTH_TOKEN",       "DSDN_S3_ENDPOINT",   "AWS_PROFILE",
                                          "AWS_SESSION_TOKEN",   "AWS_ENDPOINT_URL_S3"};
    static const char *const set[][2] = {{"DSDN_DA", "http://a"},
                                         {"DSDN_COORDINATOR_URL", "http://127.0.0.1:2"},
                                         {"DSDN_GATEWAY_URL", "http://localhost:3"},
                                         {"DSDN_ENV_FILE", "/dev/null"},
                                         {"AWS_A", "1"},
                                         {"AWS_B", "2"},
                                         {"PATH", "/usr/bin:/bin"}};
    static const char *const partial[] = {"echo devnet runs http://a", "echo coordinator runs http://b"};
    spew_private(".dsdn-dev/devnet.log", "");
    spew_private(".dsdn-dev/s3.env", "export AWS_A='1'\nexport AWS_B=2\n");
    memcpy(n.bin, "/bin", sizeof "/bin");
    for (size_t i = 0; i < sizeof removed / sizeof *removed; i++) assert_false(setenv(removed[i], "x", 1));
    for (size_t i = 0; i < 2; i++)
        assert_true(!setenv("SCRIPT", partial[i], 1) && dev_enter(&n, &why) == DSDN_E_AGAIN);
    assert_false(setenv("PATH", "/usr/bin:/bin", 1) ||
                 setenv("SCRIPT",
                        "echo devnet runs http://a; echo coordinator runs http://127.0.0.1:2; "
                        "echo gateway runs http://127.0.0.1:3; echo s3 stopped http://c",
                        1));
    assert_int_equal(dev_enter(&n, &why), DSDN_OK);
    for (size_t i = 0; i < sizeof removed / sizeof *removed; i++) assert_null(getenv(removed[i]));
    for (size_t i = 0; i < sizeof set / sizeof *set; i++) assert_string_equal(getenv(set[i][0]), set[i][1]);
    assert_string_equal(getenv("DSDN_DEV"), n.dir);
    assert_string_equal(getenv("DSDN_HOME"), sub(&home, ".dsdn-dev/user").text);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_directory_is_absolute_even_if_it_is_missing),
        TEST(a_directory_with_other_files_is_not_taken),
        TEST(a_shell_keeps_its_aws_profile_without_s3_and_gets_the_programs),
        TEST(a_running_network_is_the_home_of_a_user_without_another),
        TEST(a_failed_start_stops_only_a_network_that_was_stopped),
        TEST(the_script_gets_defaults_and_nothing_of_other_networks),
        TEST(a_shell_gets_this_network_and_no_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
