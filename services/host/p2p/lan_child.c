#include "services/host/p2p/lan_child.h"

#include "net/clock.h"
#include "sinks/sandbox/helper_program.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

enum { READ_MAX = 4096, STOP_MS = 2000, STOP_STEP_MS = 50, PATH_CAP = PATH_MAX + 32 };

/* Returns an errno.  The child closes the descriptors above the standard ones itself. */
static int spawn(pid_t *pid, const char *path, const char *const *arguments, int output)
{
    static char *const environment[] = {NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t all, none;
    sigfillset(&all);
    sigemptyset(&none);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigdefault(&attributes, &all);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK);
    posix_spawn_file_actions_init(&actions);
    int number = posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    if (!number) number = posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    if (!number) number = posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    if (!number) number = posix_spawn(pid, path, &actions, &attributes, (char *const *)arguments, environment);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return number;
}

int lan_child_start(struct lan_child *c, const char *const *arguments, struct dsdn_error *error)
{
    char path[PATH_CAP];
    int ends[2];
    pid_t pid = 0;
    if (find_helper_program("dsdn-lan", path, sizeof path, NULL))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the program dsdn-lan is not installed");
    if (pipe2(ends, O_CLOEXEC) != 0) return dsdn_fail_errno(error, errno, "starting dsdn-lan");
    int number = spawn(&pid, path, arguments, ends[1]);
    (void)close(ends[1]);
    if (number) {
        (void)close(ends[0]);
        return dsdn_fail_errno(error, number, "starting %.200s", path);
    }
    *c = (struct lan_child){.pid = pid, .fd = ends[0]};
    return DSDN_OK;
}

bool lan_child_read(struct lan_child *c, uint32_t wait_ms, void (*take)(void *self, const struct lan_hint *hint), void *self)
{
    uint8_t bytes[READ_MAX];
    struct lan_hint hint;
    if (poll(&(struct pollfd){.fd = c->fd, .events = POLLIN}, 1, (int)wait_ms) <= 0) return true;
    ssize_t len = read(c->fd, bytes, sizeof bytes);
    if (len <= 0) return len < 0 && errno == EINTR;
    for (struct dsdn_view input = {bytes, (size_t)len}; take && lan_reader_next(&c->reader, &input, &hint);) take(self, &hint);
    return true;
}

int lan_child_stop(struct lan_child *c)
{
    int status = 0;
    if (!c->pid) return 0;
    if (waitpid(c->pid, &status, WNOHANG) == 0) { /* otherwise the number may be another process's by now */
        (void)kill(c->pid, SIGTERM);
        for (uint64_t end_ms = clock_ticks() + STOP_MS; clock_ticks() < end_ms && lan_child_read(c, STOP_STEP_MS, NULL, NULL);) continue;
        if (waitpid(c->pid, &status, WNOHANG) == 0 && kill(c->pid, SIGKILL) == 0)
            while (waitpid(c->pid, &status, 0) < 0 && errno == EINTR) continue;
    }
    (void)close(c->fd);
    c->pid = 0;
    return status;
}
