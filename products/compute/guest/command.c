/* command.c: starts and ends the processes of the workload. */
#include "products/compute/guest/disk/disk.h"

#include "products/compute/runtimes/vm/inside.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/close_range.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { STACK_BYTES = 8 << 20 };

struct failure {
    enum dsdn_guest_ending ending;
    int errno_value;
};

static bool set_descriptors(const struct command *command)
{
    for (int i = 0; i < 3; i++)
        if (dup2(command->stdio[i], i) < 0) return false;
    return syscall(SYS_close_range, 3u, ~0u, CLOSE_RANGE_CLOEXEC) == 0 && setsid() >= 0 &&
           (!command->terminal || ioctl(0, TIOCSCTTY, 0) == 0);
}

static bool set_limit(int what, rlim_t soft, rlim_t hard)
{
    struct rlimit limit;
    if (getrlimit(what, &limit) != 0) return false;
    if (hard < limit.rlim_max) limit.rlim_max = hard;
    limit.rlim_cur = soft < limit.rlim_max ? soft : limit.rlim_max;
    return setrlimit(what, &limit) == 0;
}

/* Only a dumpable process owns its files in /proc.  Its capabilities protect it meanwhile. */
static bool go_first_without_memory(void)
{
    return prctl(PR_SET_DUMPABLE, 1, 0, 0, 0) == 0 && write_text("/proc/self/oom_score_adj", "1000") &&
           prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) == 0;
}

static bool confine(const struct guest *g)
{
    rlim_t tasks = (rlim_t)g->job.tasks + SPARE_TASKS;
    return go_first_without_memory() && processors_bind(0) && set_limit(RLIMIT_NPROC, tasks, tasks) &&
           set_limit(RLIMIT_CORE, 0, 0) && set_limit(RLIMIT_STACK, STACK_BYTES, RLIM_INFINITY) &&
           dsdn_vm_drop_privileges() && disk_guard_threads() &&
           dsdn_vm_filter_image(g->own_kernel || g->job.flags & DSDN_GUEST_CGROUP) == 0;
}

/* It stays undumpable, so the program cannot reach the descriptors that it keeps. */
static _Noreturn void run_built_in(const struct guest *g, const struct command *command)
{
    for (int fd = STDERR_FILENO + 1; fd < OPEN_FILES; fd++)
        if (fd != g->disk && fd != g->data && fd != g->mounted && fd != g->image) close(fd);
    _exit(command->built_in(command->self, command->arguments));
}

static enum dsdn_guest_ending execute(const struct guest *g, const struct command *command)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    if (!set_descriptors(command) || !confine(g)) return DSDN_GUEST_FAILED;
    if (command->built_in) run_built_in(g, command);
    if (g->prepare_command && !g->prepare_command()) return DSDN_GUEST_FAILED;
    close(g->disk); /* no path may lead through these */
    if (g->data >= 0) close(g->data);
    if (g->mounted >= 0) close(g->mounted);
    if (g->image >= 0) close(g->image);
    if (g->store >= 0) close(g->store);
    if (!make_directories(g->directory) || chdir(g->directory) != 0) return DSDN_GUEST_BAD_IMAGE;
    environ = command->environment->items;
    execvp(command->arguments->items[0], command->arguments->items);
    return errno == ENOENT || errno == ENOTDIR ? DSDN_GUEST_NOT_FOUND : DSDN_GUEST_NOT_EXECUTABLE;
}

enum dsdn_guest_ending command_start(const struct guest *g, const struct command *command, pid_t *pid)
{
    struct failure failure = {DSDN_GUEST_RUNNING, 0};
    int report[2];
    *pid = 0;
    if (pipe2(report, O_CLOEXEC) != 0) return DSDN_GUEST_FAILED;
    pid_t child = fork();
    if (child == 0) {
        failure.ending = execute(g, command);
        failure.errno_value = errno;
        _exit(write(report[1], &failure, sizeof failure) < 0);
    }
    close_fd(&report[1]);
    if (child < 0 || read(report[0], &failure, sizeof failure) < 0)
        failure = (struct failure){DSDN_GUEST_FAILED, errno};
    close(report[0]);
    if (!failure.ending) *pid = child;
    errno = failure.errno_value;
    return failure.ending;
}

pid_t command_reap(const struct guest *g, int *status)
{
    struct signalfd_siginfo pending;
    (void)!read(g->children, &pending, sizeof pending);
    pid_t pid = waitpid(-1, status, WNOHANG | __WALL);
    return pid > 0 ? pid : 0;
}

void command_kill_all(void)
{
    kill(-1, SIGKILL);
    while (waitpid(-1, NULL, __WALL) > 0) continue;
}
