/* batch.c: runs the command once. */
#include "products/compute/guest/private.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

enum { EXACT_WATCH_MS = 200 /* the watchdog's instructions are billed */, FULL_DISK_MS = 1000 };

struct batch {
    struct guest *g;
    pid_t pid;
    int output, log; /* -1 at their end */
    bool too_much_output, exited;
    int status;
    int64_t had_room_ms;
};

static int open_input(const struct guest *g)
{
    int fd = memfd_create("stdin", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (fd >= 0 && (!write_all(fd, g->window->input + g->job.files_len, g->job.stdin_len) ||
                    lseek(fd, 0, SEEK_SET) != 0 ||
                    fcntl(fd, F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_GROW | F_SEAL_SHRINK) != 0))
        close_fd(&fd);
    return fd;
}

static bool start(struct batch *b)
{
    struct guest *g = b->g;
    int input = open_input(g), output[2], log[2];
    if (input < 0 || !open_pipe(output, 0) || !open_pipe(log, 0))
        return guest_fail(g, "creating the standard streams");
    struct command command = {&g->arguments, &g->environment, {input, output[1], log[1]}, false, NULL, NULL};
    enum dsdn_guest_ending ending = command_start(g, &command, &b->pid);
    for (int i = 0; i < 3; i++) close_fd(&command.stdio[i]);
    b->output = output[0];
    b->log = log[0];
    if (ending == DSDN_GUEST_FAILED) return guest_fail(g, "confining the command");
    return !ending || guest_refuse(g, ending, g->arguments.items[0], strerror(errno));
}

/* These two return whether they read anything. */
static bool take_output(struct batch *b)
{
    struct dsdn_guest_window *w = b->g->window;
    size_t room = sizeof w->output - w->report.output_len;
    uint8_t extra;
    ssize_t n = b->output < 0
                    ? 0
                    : read(b->output, room ? w->output + w->report.output_len : &extra, room ? room : 1);
    if (n == 0) close_fd(&b->output);
    if (n > 0 && room) w->report.output_len += (uint32_t)n;
    b->too_much_output |= n > 0 && !room;
    return n > 0 && room;
}

static bool take_log(struct batch *b)
{
    uint8_t bytes[1 << 16];
    ssize_t n = b->log < 0 ? 0 : read(b->log, bytes, sizeof bytes);
    if (n == 0) close_fd(&b->log);
    if (n > 0) guest_log(b->g, bytes, (size_t)n);
    return n > 0;
}

static void reap(struct batch *b)
{
    pid_t pid;
    for (int i = 0; i < REAPS_MAX && !b->exited && (pid = command_reap(b->g, &b->status)); i++)
        b->exited = pid == b->pid;
}

/* A command that cleans up after a failed write must end the same way whether or not the watchdog saw that.
 */
static enum dsdn_guest_ending check_limits(struct batch *b, int64_t now)
{
    enum dsdn_guest_ending broken = watchdog_check(b->g, b->exited);
    if (broken != DSDN_GUEST_DISK_FULL)
        b->had_room_ms = now;
    else if (!b->exited && now - b->had_room_ms < FULL_DISK_MS)
        return DSDN_GUEST_RUNNING;
    return broken;
}

/* Returns the limit that ended the command, or 0. */
static enum dsdn_guest_ending supervise(struct batch *b)
{
    struct guest *g = b->g;
    const int interval = g->job.flags & DSDN_GUEST_EXACT ? EXACT_WATCH_MS : WATCH_MS;
    int64_t now = now_ms(), check = now + interval,
            deadline = g->job.deadline_ms ? now + g->job.deadline_ms : INT64_MAX;
    while (!b->exited && !b->too_much_output) {
        struct pollfd on[] = {{b->output, POLLIN, 0}, {b->log, POLLIN, 0}, {g->children, POLLIN, 0}};
        if (now >= deadline) return DSDN_GUEST_LATE;
        (void)poll(on, COUNT(on), (int)((check < deadline ? check : deadline) - now));
        now = now_ms();
        if (on[0].revents) take_output(b);
        if (on[1].revents) take_log(b);
        if (on[2].revents || now >= check) reap(b);
        if (now < check && !b->exited) continue;
        enum dsdn_guest_ending broken = check_limits(b, now);
        if (broken) return broken;
        processors_balance();
        now = now_ms();
        check = now + interval;
    }
    return DSDN_GUEST_RUNNING;
}

/* A short run ends before the watchdog has seen it. */
static void record_largest_process(struct dsdn_guest_report *report)
{
    struct rusage usage;
    if (getrusage(RUSAGE_CHILDREN, &usage) == 0 && (uint64_t)usage.ru_maxrss << 10 > report->memory_bytes)
        report->memory_bytes = (uint64_t)usage.ru_maxrss << 10;
}

void batch_run(struct guest *g)
{
    struct dsdn_guest_report *report = &g->window->report;
    struct batch b = {.g = g, .had_room_ms = now_ms()};
    if (!start(&b)) return;
    enum dsdn_guest_ending broken = supervise(&b);
    command_kill_all();
    while (take_output(&b) || take_log(&b)) continue;
    record_largest_process(report);
    if (broken || b.too_much_output) {
        report->ending = broken ? broken : DSDN_GUEST_OUTPUT_FULL;
    } else if (WIFSIGNALED(b.status)) {
        report->code = (uint32_t)WTERMSIG(b.status);
        report->ending = DSDN_GUEST_KILLED;
    } else if (!(g->job.flags & DSDN_GUEST_WITH_DATA) || files_pack_store(g)) {
        report->code = (uint32_t)WEXITSTATUS(b.status);
        report->ending = DSDN_GUEST_EXITED;
    }
}
