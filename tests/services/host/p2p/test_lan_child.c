/* link: --wrap=clock_ticks --wrap=clock_time --wrap=access --wrap=posix_spawn_file_actions_adddup2
   --wrap=posix_spawn_file_actions_addopen --wrap=poll --wrap=lan_reader_next --wrap=posix_spawn
   --wrap=kill --wrap=waitpid */
/* Starting, reading and stopping dsdn-lan.  No process is started: the test holds the other end of the pipe.
 */
#include "tests/services/stubs.h"

#include "services/host/p2p/lan_child.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>

enum { PID = 4242, STATUS = 77 };

static const char *const arguments[] = {"dsdn-lan", NULL};
static struct lan_child child;
static struct {
    int output, spawn_error, fatal_signal, absent;
    bool ended, interrupted;
} t;

STUB(int, access, (const char *path, int mode),
     mode != X_OK     ? __real_access(path, mode)
     : t.absent-- > 0 ? -1
                      : 0)
STUB(int, posix_spawn_file_actions_adddup2, (posix_spawn_file_actions_t * a, int fd, int to),
     assert_true(to == 1 && fcntl(fd, F_GETFD) == FD_CLOEXEC), t.output = dup(fd), 0)
STUB(int, posix_spawn_file_actions_addopen,
     (posix_spawn_file_actions_t * a, int fd, const char *path, int flags, mode_t mode),
     called("%d=%s", fd, path), 0)
STUB(int, poll, (struct pollfd * fds, nfds_t cnt, int ms), ticks_ms += (uint64_t)ms, __real_poll(fds, cnt, 0))
STUB(bool, lan_reader_next, (struct lan_reader * r, struct dsdn_view *input, struct lan_hint *out),
     input->len && (out->key[0] = *input->bytes++, input->len--))

INSTEAD(int, posix_spawn,
        (pid_t * pid, const char *path, const posix_spawn_file_actions_t *actions,
         const posix_spawnattr_t *attributes, char *const argv[], char *const environment[]))
{
    sigset_t defaults, mask;
    short flags;
    posix_spawnattr_getflags(attributes, &flags);
    posix_spawnattr_getsigdefault(attributes, &defaults);
    posix_spawnattr_getsigmask(attributes, &mask);
    assert_int_equal(flags, POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK);
    assert_true(sigismember(&defaults, SIGTERM) && !sigismember(&mask, SIGTERM) && !*environment &&
                *argv == *arguments);
    called("%s", path);
    *pid = PID;
    return t.spawn_error;
}

static void end_child(void)
{
    if (!t.ended) close(t.output);
    t.ended = true;
}

INSTEAD(int, kill, (pid_t pid, int signal))
{
    assert_int_equal(pid, PID);
    called("signal %d", signal);
    if (signal == t.fatal_signal) end_child();
    return 0;
}

INSTEAD(pid_t, waitpid, (pid_t pid, int *status, int options))
{
    assert_int_equal(pid, PID);
    if (!options && (t.interrupted = !t.interrupted)) return errno = EINTR, -1;
    if (t.ended) *status = STATUS;
    return t.ended ? PID : 0;
}

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    return 0;
}

static int tear_down(void **unused)
{
    end_child();
    (void)lan_child_stop(&child);
    return 0;
}

static void the_program_is_looked_for_in_four_places(void **unused)
{
    static const char *const places[] = {"/bin/.", "/bin/../libexec/dsdn", " /usr/local/libexec/dsdn",
                                         " /usr/libexec/dsdn"};
    t.spawn_error = EIO;
    for (int i = 0; i < 4; i++) {
        t.absent = i, t.ended = false, *calls = 0;
        assert_true(lan_child_start(&child, arguments, NULL) == DSDN_E_IO && !child.pid);
        assert_has(calls, "0=/dev/null 2=/dev/null /");
        assert_has(calls, "%s/dsdn-lan", places[i]);
        assert_int_equal(__real_poll(&(struct pollfd){.fd = t.output}, 1, 0),
                         1); /* the other end is closed */
        end_child();
    }
    t.absent = 4;
    assert_int_equal(lan_child_start(&child, arguments, NULL), DSDN_E_NOT_FOUND);
}

static void take(void *self, const struct lan_hint *hint)
{
    called("%c", hint->key[0]);
}

static void hints_are_read_until_the_pipe_ends(void **unused)
{
    assert_int_equal(lan_child_start(&child, arguments, NULL), 0);
    *calls = 0;
    assert_true(lan_child_read(&child, 0, take, NULL));
    assert_true(write(t.output, "ab", 2) == 2 && lan_child_read(&child, 0, take, NULL));
    assert_calls("a b");
    end_child();
    errno = EINTR;
    assert_false(lan_child_read(&child, 0, take, NULL));
}

static void a_child_is_killed_after_two_seconds(void **unused)
{
    static const struct {
        int fatal_signal, ms;
        const char *calls;
    } cases[] = {{0, 0, ""}, {SIGTERM, 100, "signal 15"}, {SIGKILL, 2000, "signal 15 signal 9"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_true(!lan_child_start(&child, arguments, NULL) && write(t.output, "a", 1) == 1);
        t.ended = false, t.fatal_signal = cases[i].fatal_signal, *calls = 0, ticks_ms = 0;
        if (!t.fatal_signal) end_child();
        assert_int_equal(lan_child_stop(&child), STATUS);
        assert_int_equal(lan_child_stop(&child), 0);
        assert_int_equal(fcntl(child.fd, F_GETFD), -1);
        assert_int_equal(ticks_ms, cases[i].ms);
        assert_calls(cases[i].calls);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_program_is_looked_for_in_four_places),
        TEST(hints_are_read_until_the_pipe_ends),
        TEST(a_child_is_killed_after_two_seconds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
