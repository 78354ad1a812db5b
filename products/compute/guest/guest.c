/* guest.c: reads the job, prepares the system, and writes the report. */
#include "products/compute/guest/private.h"

#include "products/compute/runtimes/vm/inside.h"

#include <errno.h>
#include <net/if.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

_Static_assert(DSDN_GUEST_USER == DSDN_VM_USER, "the sandbox maps only this user");

enum { RESERVED_PIDS = 300 /* the kernel uses these only once */ };

bool guest_fail(struct guest *g, const char *doing)
{
    struct dsdn_guest_report *report = &g->window->report;
    (void)snprintf(report->message, sizeof report->message, "%s: %s", doing, strerror(errno));
    report->ending = DSDN_GUEST_FAILED;
    return false;
}

/* Where the log is full, its last quarter shows the end, which usually says why a command failed. */
void guest_log(struct guest *g, const void *bytes, size_t len)
{
    static const char gap[] = "\n[...]\n";
    enum { TAIL = DSDN_GUEST_LOG_MAX / 4, HEAD = DSDN_GUEST_LOG_MAX - TAIL };
    struct dsdn_guest_window *w = g->window;
    size_t room = sizeof w->log - w->report.log_len, fitting = len < room ? len : room;
    memcpy(w->log + w->report.log_len, bytes, fitting);
    w->report.log_len += (uint32_t)fitting;
    if (fitting == len) return;
    size_t rest = len - fitting < TAIL ? len - fitting : TAIL;
    memcpy(w->log + HEAD - (sizeof gap - 1), gap, sizeof gap - 1);
    memmove(w->log + HEAD, w->log + HEAD + rest, TAIL - rest);
    memcpy(w->log + sizeof w->log - rest, (const char *)bytes + len - rest, rest);
}

bool guest_refuse(struct guest *g, enum dsdn_guest_ending ending, const char *what, const char *why)
{
    char line[720];
    guest_log(g, line, (size_t)snprintf(line, sizeof line, "dsdn: %.300s: %.400s\n", what, why));
    g->window->report.ending = ending;
    return false;
}

bool guest_refuse_file(struct guest *g, const char *path)
{
    return guest_refuse(g, errno == ENOSPC ? DSDN_GUEST_DISK_FULL : DSDN_GUEST_BAD_IMAGE, path,
                        strerror(errno));
}

static bool read_job(struct guest *g)
{
    if (memcmp(g->job.magic, DSDN_GUEST_MAGIC, sizeof g->job.magic) != 0 ||
        (g->job.version != DSDN_GUEST_VERSION && g->job.version != DSDN_GUEST_VERSION_OF_MORE_LAYERS))
        return errno = EPROTONOSUPPORT, guest_fail(g, "the job is of another release");
    /* A service keeps Python's random hashes, which protect it from its visitors. */
    const char *const defaults[] = {
        "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LANG=C.UTF-8",
        "TZ=UTC", g->job.flags & DSDN_GUEST_SERVICE ? "PYTHONUNBUFFERED=1" : "PYTHONHASHSEED=0"};
    for (size_t i = 0; i < COUNT(defaults); i++) words_set(&g->environment, defaults[i], strlen(defaults[i]));
    const char *text = g->directory = g->window->strings;
    for (uint32_t i = 0; i < g->job.argument_cnt + g->job.environment_cnt; i++) {
        text += strlen(text) + 1;
        if (i < g->job.argument_cnt)
            words_add(&g->arguments, text, strlen(text));
        else
            words_set(&g->environment, text, strlen(text));
    }
    return true;
}

static bool start_loopback(void)
{
    struct ifreq loopback = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool up = fd >= 0 && ioctl(fd, SIOCSIFFLAGS, &loopback) == 0;
    close_fd(&fd);
    return up && write_text("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");
}

/* Reaches the state in which the sandbox starts the guest: the command's user, with all capabilities.  The
 * raw calls leave other threads alone. */
static bool prepare_machine(void)
{
    const uid_t user = DSDN_GUEST_USER;
    return write_text("/proc/self/oom_score_adj", "-1000") && sethostname("dsdn", 4) == 0 &&
           setrlimit(RLIMIT_NOFILE, &(struct rlimit){OPEN_FILES, OPEN_FILES}) == 0 &&
           prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) == 0 && syscall(SYS_setresgid, user, user, user) == 0 &&
           syscall(SYS_setresuid, user, user, user) == 0 && dsdn_vm_keep_privileges();
}

static bool prepare_sandbox(struct dsdn_guest_job *job)
{
    char pid_max[16];
    (void)snprintf(pid_max, sizeof pid_max, "%u", RESERVED_PIDS + job->tasks + SPARE_TASKS);
    job->processors = (uint32_t)processors_choose(job->processors);
    return job->processors && unshare(CLONE_NEWCGROUP) == 0 &&
           (!(job->flags & DSDN_GUEST_PID_MAX) || write_text("/proc/sys/kernel/pid_max", pid_max));
}

static bool prepare(struct guest *g)
{
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD); /* process 1 ignores all others, including SIGPIPE */
    sigprocmask(SIG_SETMASK, &signals, NULL);
    umask(022);
    g->children = signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC);
    if (g->children < 0) return guest_fail(g, "watching for signals");
    if (!start_loopback()) return guest_fail(g, "starting the loopback interface");
    bool ready = g->own_kernel ? prepare_machine() : prepare_sandbox(&g->job);
    return (ready && prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) == 0) || guest_fail(g, "isolating process 1");
}

void guest_run(struct dsdn_guest_window *window, int channel, bool own_kernel)
{
    struct guest g = {.window = window, .job = window->job, .own_kernel = own_kernel};
    g.data = g.mounted = g.image = g.store = -1;
    if (read_job(&g) && prepare(&g) && root_prepare(&g)) {
        if (g.job.flags & DSDN_GUEST_SERVICE)
            service_run(&g, channel);
        else if (root_enter(&g))
            batch_run(&g);
    }
    words_free(&g.arguments);
    words_free(&g.environment);
}
