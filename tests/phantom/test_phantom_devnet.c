/* link: --wrap=execv --wrap=waitpid --wrap=fork --wrap=kill --wrap=clock_sleep --wrap=phantom_funder_bond
   --wrap=phantom_funder_await */
/* How a devnet starts and supervises its nodes.  A child only records its arguments; the test decides when it
 * seems to start and to end. */
#include "tests/support/scratch.h"

#include "net/clock.h"
#include "products/phantom/node/bond.h"
#include "products/phantom/node/devnet.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"

#include <sys/prctl.h>
#include <sys/wait.h>

#define NOTE(...) ((void)snprintf(calls + strlen(calls), sizeof calls - strlen(calls), __VA_ARGS__))

enum { NODES = 3, FIRST_PID = 100 };

static const char *const homes[NODES] = {"d", "d/nodes/1", "d/nodes/2"};
static struct path dir;
static struct phantom_node_options options;
static struct dsdn_error error;
static char calls[1024];
static int forks, ending, ending_status;

INSTEAD(int, execv, (const char *program, char *const argv[]))
{
    (void)program;
    *calls = 0;
    for (int i = 1; argv[i]; i++) NOTE("%s ", argv[i]);
    if (strcmp(argv[2], "d") != 0) dprintf(STDERR_FILENO, "output");
    int on_orphaned = 0;
    prctl(PR_GET_PDEATHSIG, &on_orphaned);
    _exit(getpgrp() != getpid() || on_orphaned != SIGKILL ||
          phantom_home_write_line(argv[2], "arguments", calls, NULL));
}

INSTEAD(pid_t, waitpid, (pid_t pid, int *status, int flags))
{
    if (flags != WNOHANG) return NOTE("wait %d; ", pid - FIRST_PID), pid;
    *status = ending_status;
    return pid == FIRST_PID + ending ? pid : 0;
}

INSTEAD(pid_t, fork, (void))
{
    int status;
    pid_t child = __real_fork();
    if (child <= 0) return child;
    assert_true(__real_waitpid(child, &status, 0) == child && status == 0);
    return FIRST_PID + forks++;
}

INSTEAD(int, kill, (pid_t pid, int number))
{
    assert_int_equal(number, SIGTERM);
    NOTE("stop %d; ", pid - FIRST_PID);
    return 0;
}

/* The newest node starts.  After a restart, the user stops the devnet. */
INSTEAD(void, clock_sleep, (uint32_t ms))
{
    char text[32];
    (void)ms;
    if (forks > NODES) {
        raise(SIGTERM);
        return;
    }
    snprintf(text, sizeof text, "http://127.0.0.1:%d", FIRST_PID + forks - 1);
    assert_int_equal(phantom_home_write_line(homes[forks - 1], "url", text, NULL), 0);
    assert_int_equal(phantom_home_write_line(homes[forks - 1], "peer", strrchr(text, ':'), NULL), 0);
    assert_int_equal(phantom_home_write_line(homes[forks - 1], "pid", strrchr(text, ':') + 1, NULL), 0);
}

INSTEAD(int, phantom_funder_bond, (const struct phantom_funder *f, const char *home, ERROR))
{
    assert_true(f->client->stopped && dsdn_equal32(f->key->public_key, f->profile->founder_lock));
    assert_false(dsdn_zero32(f->profile->seed));
    NOTE("bond %s; ", home);
    return call_fails("bond", why);
}

INSTEAD(int, phantom_funder_await, (const struct phantom_funder *f, uint32_t shards, uint32_t seats, ERROR))
{
    (void)f;
    NOTE("await %u %u; ", shards, seats);
    return call_fails("await", why);
}

static void announce(const char *url)
{
    NOTE("%s; ", url);
}

static int begin(void **state)
{
    sigset_t children;
    (void)state;
    sigemptyset(&children);
    sigaddset(&children, SIGCHLD);
    dir = scratch_make();
    options = (struct phantom_node_options){
        .dir = "d", .http = "h:1", .checkpoint_every = 9, .lines = logged_lines()};
    return sigprocmask(SIG_BLOCK, &children, NULL) || dsdn_sign_self_test(NULL) || chdir(dir.text);
}

static int end(void **state)
{
    (void)state;
    scratch_remove(&dir);
    return chdir("/");
}

static int run(bool unbonded, int node, int status)
{
    *calls = 0;
    forks = 0, ending = node, ending_status = status;
    return phantom_devnet_run(&(struct phantom_devnet_shape){.seats = NODES, .unbonded = unbonded}, &options,
                              announce, &error);
}

static const char *line_of(int node, const char *name)
{
    static char line[512];
    return phantom_home_read_line(homes[node], name, line, sizeof line) ? line : "none";
}

static void bonded_nodes_join_the_first_and_one_that_exits_ends_all(void **state)
{
    (void)state;
    assert_int_equal(mkdir("d", 0777), 0);
    spew_private("d/pid", "1");
    spew_private("d/url", "earlier");
    assert_int_equal(run(false, 1, 0), DSDN_E_IO);
    assert_string_equal(error.message, "node 1 has stopped; see d/nodes/1/log");
    assert_string_equal(calls, "bond d; bond d/nodes/1; bond d/nodes/2; await 1 3; http://127.0.0.1:100; "
                               "stop 0; stop 2; wait 0; wait 2; ");
    assert_string_equal(line_of(0, "arguments"),
                        "run d --http h:1 --peers 127.0.0.1:0 --witness-ms 100 --checkpoint-every 9 "
                        "--log-format json --quiet --keep-vertices");
    assert_string_equal(
        line_of(2, "arguments"),
        "run d/nodes/2 --http 127.0.0.1:0 --peers 127.0.0.1:0 --witness-ms 100 "
        "--checkpoint-every 9 --log-format json --quiet --keep-vertices --light --join :100");
    assert_int_equal(run(false, 0, 0), DSDN_E_IO);
    assert_string_equal(error.message, "the first node has stopped");
    assert_string_equal(line_of(2, "log"), "outputoutput");
}

static void a_crash_or_a_kill_before_the_seating_is_reported(void **state)
{
    (void)state;
    options.lines.most = DSDN_DEBUG;
    assert_int_equal(run(false, 2, SIGABRT), DSDN_E_IO);
    assert_string_equal(error.message, "node 2 ended with signal 6");
    assert_non_null(strstr(line_of(0, "arguments"), " --verbose "));
    fail_named("bond", DSDN_E_AGAIN);
    assert_int_equal(run(false, 2, SIGKILL), DSDN_E_IO);
    assert_string_equal(calls, "bond d; stop 0; stop 1; wait 0; wait 1; ");
}

/* This comes last, because a signal stops the devnets of a process for good. */
static void a_killed_node_is_started_again_until_a_signal_stops_all(void **state)
{
    (void)state;
    options.lines.most = DSDN_INFO;
    options.lines.json = false;
    options.witness_ms = 20;
    signal(SIGHUP, SIG_IGN);
    assert_int_equal(run(true, 2, SIGKILL), DSDN_OK);
    assert_string_equal(calls,
                        "await 0 3; http://127.0.0.1:100; stop 0; stop 1; stop 3; wait 0; wait 1; wait 3; ");
    assert_non_null(
        strstr(line_of(2, "arguments"),
               "-ms 20 --checkpoint-every 9 --log-format text --keep-vertices --light --join :100,:101"));
    assert_true(signal(SIGHUP, SIG_DFL) == SIG_IGN);
    unlink("d/url");
    assert_int_equal(run(true, 0, 0), DSDN_OK);
    assert_string_equal(calls, "stop 0; wait 0; ");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(bonded_nodes_join_the_first_and_one_that_exits_ends_all),
        TEST(a_crash_or_a_kill_before_the_seating_is_reported),
        TEST(a_killed_node_is_started_again_until_a_signal_stops_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
