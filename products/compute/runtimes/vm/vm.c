#include "products/compute/runtimes/vm.h"

#include "products/compute/runtimes/vm/group.h"
#include "products/compute/runtimes/vm/identity.h"
#include "products/compute/runtimes/vm/image.h"
#include "products/compute/runtimes/vm/inside.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/* What comes through a pipe: the first `cap` bytes are kept. */
struct stream {
    int fd; /* -1: it ended */
    uint8_t *bytes;
    size_t len, cap;
    bool more; /* than there was room for */
};

struct dsdn_vm {
    pid_t pid; /* 0: nobody has to be waited for */
    int process; /* the first one of its world ... */
    int talk;    /* ... which says how the program ended */
    char *group; /* NULL: it has none */
    bool is_tool; /* the first process is the program itself */
    int64_t begun_ms, due_ms;
    struct stream output, log;
    _Atomic int why; /* we ended it: enum dsdn_vm_status; else 0 */
};

static int64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static void close_fd(int *fd)
{
    if (*fd >= 0) close(*fd);
    *fd = -1;
}

/* ---- start ---- */

static bool apparmor_restricts_namespaces(void)
{
    char value = '0';
    int fd = open("/proc/sys/kernel/apparmor_restrict_unprivileged_userns", O_RDONLY | O_CLOEXEC);
    // NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): programs start one at a time
    bool restricts = fd >= 0 && read(fd, &value, 1) == 1 && value == '1';
    close_fd(&fd);
    return restricts;
}

/* An AppArmor pattern for this program, or for all of ours in its folder.  A question mark stands for any character. */
static void own_programs(char *pattern, size_t cap)
{
    ssize_t len = readlink("/proc/self/exe", pattern, cap - 2);
    pattern[len > 0 ? len : 0] = 0;
    for (char *c = pattern; *c; c++)
        if (*c < ' ' || *c > '~' || strchr("\"\\*[]{}^@,", *c)) *c = '?';
    char *name = strrchr(pattern, '/');
    if (name && strncmp(name, "/dsdn", strlen("/dsdn")) == 0) memcpy(name + strlen("/dsdn"), "*", sizeof "*");
}

static int cannot_isolate(const char *missing, int errno_value, struct dsdn_error *error)
{
    char programs[PATH_MAX];
    if ((errno_value != EPERM && errno_value != EACCES) || !apparmor_restricts_namespaces())
        return dsdn_fail(error, DSDN_E_IO, "cannot sandbox programs, because this machine lacks %s: %s", missing, strerror(errno_value));
    own_programs(programs, sizeof programs);
    return dsdn_fail(error, DSDN_E_IO,
                     "AppArmor denies the sandbox (kernel.apparmor_restrict_unprivileged_userns=1); write this to a file in "
                     "/etc/apparmor.d, and load it with `apparmor_parser -r FILE`: abi <abi/4.0>, profile dsdn-local \"%.150s\" "
                     "flags=(unconfined) { userns, }",
                     programs);
}

static int refuse(const struct dsdn_vm_word *word, struct dsdn_error *error)
{
    static const struct {
        int code;
        const char *text;
    } steps[] = {
#define X(name, code, text) {DSDN_E_##code, text},
        DSDN_VM_STEP_LIST(X)
#undef X
    };
    const char *why = strerror(word->errno_value), *text = steps[word->step].text;
    int code = steps[word->step].code;
    if (word->errno_value == ENOSPC || word->errno_value == ENOMEM) code = DSDN_E_NO_MEMORY;
    if (code != DSDN_E_IO) return dsdn_fail(error, code, "%s: %s", text, why);
    return cannot_isolate(text, word->errno_value, error);
}

/* False: the process has gone.  A word is sent in one piece, so a signal cannot split it. */
static bool receive_word(int talk, struct dsdn_vm_word *word)
{
    ssize_t n;
    // NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): programs start one at a time
    do n = recv(talk, word, sizeof *word, MSG_WAITALL);
    while (n < 0 && errno == EINTR);
    return n == (ssize_t)sizeof *word;
}

/* Talks with the new process until its program runs. */
static int accompany(pid_t pid, int talk, const struct dsdn_vm_tool *tool, struct dsdn_error *error)
{
    struct dsdn_vm_word word = {.step = DSDN_VM_STEP_IDENTITY};
    if (!dsdn_vm_give_identity(pid, tool)) {
        word.errno_value = errno;
        return refuse(&word, error);
    }
    for (;;) {
        if (send(talk, "", 1, MSG_NOSIGNAL) != 1 || !receive_word(talk, &word))
            return dsdn_fail(error, DSDN_E_NO_MEMORY,
                             "a new process was killed before it ran its program: its memory may be too small for the image");
        bool last = word.step == DSDN_VM_STEP_PROGRAM;
        if (last && !word.errno_value && !(tool && receive_word(talk, &word))) return DSDN_OK;
        if (tool && (last || word.step == DSDN_VM_STEP_FILES))
            return dsdn_fail(error, DSDN_E_IO, "cannot start %.200s in the sandbox: %s", tool->arguments[0], strerror(word.errno_value));
        if (word.errno_value) return refuse(&word, error);
    }
}

/* As fork does, with namespaces; the child goes on in dsdn_vm_inside. */
static pid_t split(const struct dsdn_vm_options *options, const struct dsdn_vm_ends *ends, int ours, int *process)
{
    sigset_t all, old;
    sigfillset(&all); /* no handler of the node may run in the child */
    pthread_sigmask(SIG_SETMASK, &all, &old);
    pid_t pid = (pid_t)syscall(SYS_clone, (unsigned long)(SIGCHLD | CLONE_PIDFD | CLONE_NEWUSER | CLONE_NEWPID), NULL, process, NULL, NULL);
    if (pid == 0) {
        close(ours); /* else it would never hang up */
        dsdn_vm_inside(options, ends);
    }
    int kept = errno;
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    errno = kept;
    return pid;
}

static int launch(struct dsdn_vm *vm, const struct dsdn_vm_options *options, struct dsdn_error *error)
{
    int talk[2] = {-1, -1}, output[2] = {-1, -1}, log[2] = {-1, -1}, rc;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, talk) || pipe2(output, O_CLOEXEC) || pipe2(log, O_CLOEXEC)) {
        rc = dsdn_fail_errno(error, errno, "cannot create a pipe to a new process");
    } else {
        const struct dsdn_vm_ends ends = {.talk = talk[1], .output = output[1], .log = log[1]};
        pid_t pid = split(options, &ends, talk[0], &vm->process);
        close_fd(&talk[1]);
        if (pid < 0) {
            rc = cannot_isolate("user and process namespaces", errno, error);
        } else {
            vm->pid = pid;
            rc = dsdn_vm_group_enter(options, pid, &vm->group, error);
            if (!rc) rc = accompany(pid, talk[0], options->tool, error);
        }
    }
    vm->output.fd = output[0];
    vm->log.fd = log[0];
    vm->talk = talk[0];
    close_fd(&talk[1]);
    close_fd(&output[1]);
    close_fd(&log[1]);
    return rc;
}

int dsdn_vm_start(const struct dsdn_vm_options *o, struct dsdn_vm **out, struct dsdn_error *error)
{
    /* One at a time: a new process holds copies of all descriptors for a moment, and would keep those of another one open. */
    static pthread_mutex_t turn = PTHREAD_MUTEX_INITIALIZER;
    *out = NULL;
    if (!o->memory_bytes || !o->disk_bytes || !o->output_bytes_max || !o->processes || !o->processors || !o->deadline_ms)
        return dsdn_fail(error, DSDN_E_USAGE, "a resource limit of the program is 0");
    int rc = o->tool ? dsdn_vm_share_files(o->tool, error) : dsdn_vm_check(o->image, error);
    if (rc) return rc;
    if (!o->tool && dsdn_vm_stays_root()) return cannot_isolate("a separate user ID, as under `unshare -r`", EPERM, error);
    struct dsdn_vm *vm = calloc(1, sizeof *vm);
    if (!vm) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a program");
    vm->process = vm->talk = -1;
    vm->begun_ms = now_ms();
    vm->due_ms = o->deadline_ms == DSDN_VM_NO_DEADLINE ? INT64_MAX : vm->begun_ms + o->deadline_ms;
    vm->is_tool = o->tool;
    vm->output = (struct stream){.fd = -1, .cap = o->output_bytes_max, .bytes = malloc(o->output_bytes_max)};
    vm->log = (struct stream){.fd = -1, .cap = DSDN_VM_LOG_MAX, .bytes = malloc(DSDN_VM_LOG_MAX)};
    if (!vm->output.bytes || !vm->log.bytes) {
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the output of a program");
    } else {
        pthread_mutex_lock(&turn);
        rc = launch(vm, o, error);
        pthread_mutex_unlock(&turn);
    }
    if (rc) dsdn_vm_end(vm);
    else *out = vm;
    return rc;
}

int dsdn_vm_able(const char *cgroup, struct dsdn_error *error)
{
    /* No kernel executes this, and it is told so last. */
    static const uint8_t empty[512] = "\177ELF";
    const struct dsdn_vm_options options = {.image = {empty, sizeof empty},
                                            .memory_bytes = 64 << 20,
                                            .disk_bytes = 1 << 20,
                                            .output_bytes_max = 1,
                                            .processes = 1,
                                            .processors = 1,
                                            .deadline_ms = 60000,
                                            .cgroup = cgroup};
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_vm *vm;
    int rc = dsdn_vm_start(&options, &vm, &why);
    dsdn_vm_end(vm);
    if (rc == DSDN_E_FORMAT) return DSDN_OK;
    if (error) *error = why;
    return rc;
}

/* ---- until the end ---- */

/* The first process of a namespace takes all others with it, when it is killed, too. */
static void end_it(struct dsdn_vm *vm, int why)
{
    int none = 0;
    atomic_compare_exchange_strong(&vm->why, &none, why);
    int signal = why == DSDN_VM_STOPPED || vm->is_tool ? SIGKILL : DSDN_VM_END;
    syscall(SYS_pidfd_send_signal, vm->process, signal, NULL, 0); /* it fails when it has ended: fine */
}

void dsdn_vm_stop(struct dsdn_vm *vm)
{
    end_it(vm, DSDN_VM_STOPPED);
}

int dsdn_vm_descriptor(const struct dsdn_vm *vm)
{
    return vm->process;
}

static void take(struct stream *s)
{
    uint8_t rest[4096];
    size_t room = s->cap - s->len;
    ssize_t n = read(s->fd, room ? s->bytes + s->len : rest, room ? room : sizeof rest);
    if (n > 0 && room) s->len += (size_t)n;
    else if (n > 0) s->more = true;
    else if (n == 0 || errno != EINTR) close_fd(&s->fd);
}

static uint64_t time_of(const struct timeval *t)
{
    return (uint64_t)t->tv_sec * 1000000000 + (uint64_t)t->tv_usec * 1000;
}

int dsdn_vm_wait(struct dsdn_vm *vm, struct dsdn_vm_result *out, struct dsdn_error *error)
{
    bool runs = vm->pid != 0;
    int status = 0;
    if (!runs) return dsdn_fail(error, DSDN_E_USAGE, "a program was waited for twice");
    while (runs || vm->output.fd >= 0 || vm->log.fd >= 0) {
        struct pollfd on[3] = {{vm->output.fd, POLLIN, 0}, {vm->log.fd, POLLIN, 0}, {runs ? vm->process : -1, POLLIN, 0}};
        int64_t left = vm->due_ms - now_ms();
        if (left <= 0) end_it(vm, DSDN_VM_LATE);
        if (poll(on, 3, left <= 0 ? -1 : (int)(left < INT32_MAX ? left : INT32_MAX)) < 0 && errno != EINTR)
            return dsdn_fail_errno(error, errno, "cannot wait for the program");
        if (on[0].revents) take(&vm->output);
        if (on[1].revents) take(&vm->log);
        if (on[2].revents) runs = false;
        if (vm->output.more) end_it(vm, DSDN_VM_FULL);
    }
    pid_t pid = vm->pid;
    struct rusage took;
    uint64_t group_ns = 0, group_bytes = 0;
    dsdn_vm_group_usage(vm->group, &group_ns, &group_bytes);
    bool out_of_memory = dsdn_vm_group_ran_out(vm->group);
    vm->pid = 0;
    while (wait4(pid, &status, 0, &took) < 0)
        if (errno != EINTR) return dsdn_fail_errno(error, errno, "the program was reaped elsewhere, so its exit status "
                                                                 "is unknown");

    struct dsdn_vm_word last;
    bool told = recv(vm->talk, &last, sizeof last, MSG_DONTWAIT) == sizeof last;
    if (!vm->is_tool) status = told ? last.errno_value : SIGKILL; /* as waitpid has it */
    int why = vm->output.more ? DSDN_VM_FULL : atomic_load(&vm->why);
    *out = (struct dsdn_vm_result){.output = {vm->output.bytes, vm->output.len}, .log = {vm->log.bytes, vm->log.len},
                                   .processor_ns = group_ns ? group_ns : time_of(&took.ru_utime) + time_of(&took.ru_stime),
                                   .memory_bytes = group_bytes ? group_bytes : (uint64_t)took.ru_maxrss * 1024,
                                   .run_ms = (uint64_t)(now_ms() - vm->begun_ms), .out_of_memory = out_of_memory};
    if (WIFEXITED(status) && why != DSDN_VM_FULL) {
        out->status = DSDN_VM_RETURNED;
        out->code = (uint32_t)WEXITSTATUS(status);
    } else {
        out->status = why ? (enum dsdn_vm_status)why : DSDN_VM_KILLED;
        out->code = why ? 0 : (uint32_t)WTERMSIG(status);
    }
    return DSDN_OK;
}

void dsdn_vm_end(struct dsdn_vm *vm)
{
    if (!vm) return;
    if (vm->pid) {
        dsdn_vm_stop(vm);
        while (waitpid(vm->pid, NULL, 0) < 0 && errno == EINTR) continue;
    }
    dsdn_vm_group_leave(vm->group);
    close_fd(&vm->process);
    close_fd(&vm->talk);
    close_fd(&vm->output.fd);
    close_fd(&vm->log.fd);
    free(vm->output.bytes);
    free(vm->log.bytes);
    free(vm);
}
