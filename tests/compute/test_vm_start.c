/* link: dsdn_compute --wrap=syscall --wrap=prctl --wrap=write --wrap=mkdir --wrap=dup3 --wrap=pipe2
 * --wrap=socketpair
 * --wrap=getrlimit --wrap=setrlimit --wrap=sched_getcpu --wrap=sched_getaffinity --wrap=dsdn_vm_filter
 * --wrap=dsdn_vm_stay_one_process --wrap=open */
/* A start ends at the first system call that fails.  The image is not executable, so a start that ignores the
 * failure reports ENOEXEC instead. */
#include "products/compute/runtimes/vm/inside.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"
#include "tests/support/skip.h"
#include "tests/support/uninstrumented.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>

static struct fault {
    const char *call;
    long argument;
    unsigned skipped; /* matching calls that succeed first */
} fault;

static bool fails(const char *call, long argument)
{
    if (strcmp(call, fault.call) != 0 || argument != fault.argument || fault.skipped--) return false;
    errno = EIO;
    return true;
}

#define CALL(type, name, parameters, arguments, selector)                                                    \
    INSTEAD(UNINSTRUMENTED type, name, parameters)                                                           \
    {                                                                                                        \
        return fault.call && fails(#name, (long)(selector)) ? -1 : __real_##name arguments;                  \
    }

CALL(ssize_t, write, (int fd, const void *bytes, size_t len), (fd, bytes, len), len)
CALL(int, mkdir, (const char *path, mode_t mode), (path, mode), 0)
CALL(int, dup3, (int from, int to, int flags), (from, to, flags), to)
CALL(int, pipe2, (int fds[2], int flags), (fds, flags), 0)
CALL(int, socketpair, (int domain, int type, int protocol, int fds[2]), (domain, type, protocol, fds), 0)
CALL(int, getrlimit, (__rlimit_resource_t what, struct rlimit *limit), (what, limit), what)
CALL(int, setrlimit, (__rlimit_resource_t what, const struct rlimit *limit), (what, limit), what)
CALL(int, sched_getcpu, (void), (), 0)
CALL(int, sched_getaffinity, (pid_t pid, size_t len, cpu_set_t *set), (pid, len, set), 0)
CALL(int, dsdn_vm_filter, (bool socket_pairs), (socket_pairs), 0)
CALL(int, dsdn_vm_stay_one_process, (void), (), 0)

/* The sandbox passes at most five more arguments, all in registers. */
#define VARIADIC(type, name)                                                                                 \
    INSTEAD(UNINSTRUMENTED type, name, (type first, ...))                                                    \
    {                                                                                                        \
        long a[5];                                                                                           \
        va_list rest;                                                                                        \
        va_start(rest, first);                                                                               \
        for (int i = 0; i < 5; i++) a[i] = va_arg(rest, long);                                               \
        va_end(rest);                                                                                        \
        return fault.call && fails(#name, first) ? -1                                                        \
                                                 : __real_##name(first, a[0], a[1], a[2], a[3], a[4], 0L);   \
    }

VARIADIC(long, syscall)
VARIADIC(int, prctl)

/* The fault is named after the file. */
INSTEAD(UNINSTRUMENTED int, open, (const char *path, int flags, ...))
{
    va_list rest;
    va_start(rest, flags);
    mode_t mode = flags & O_CREAT ? va_arg(rest, mode_t) : 0;
    va_end(rest);
    const char *name = strrchr(path, '/');
    return fault.call && name && fails(name, 0) ? -1 : __real_open(path, flags, mode);
}

enum { IMAGE_LEN = 512, INPUT_LEN = 100 };

static bool start_ends_with(int errno_value)
{
    static const uint8_t image[IMAGE_LEN] = "\177ELF";
    const struct dsdn_vm_options options = {.image = {image, IMAGE_LEN},
                                            .input = {image, INPUT_LEN},
                                            .memory_bytes = 64 << 20,
                                            .disk_bytes = 1 << 20,
                                            .output_bytes_max = 1,
                                            .processes = 1,
                                            .processors = 1,
                                            .deadline_ms = 60000};
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_vm *vm;
    int rc = dsdn_vm_start(&options, &vm, &error);
    fault.call = NULL;
    assert_true(rc && !vm);
    return strstr(error.message, strerror(errno_value));
}

static void every_step_of_the_sandbox_is_required(void **state)
{
    static const struct fault faults[] = {{"socketpair", 0, 0},
                                          {"pipe2", 0, 0},
                                          {"pipe2", 0, 1},
                                          {"pipe2", 0, 2},
                                          {"syscall", SYS_clone, 0},
                                          {"syscall", SYS_clone, 1},
                                          {"syscall", SYS_setresgid, 0},
                                          {"syscall", SYS_setresuid, 0},
                                          {"syscall", SYS_pivot_root, 0},
                                          {"syscall", SYS_close_range, 0},
                                          {"syscall", SYS_capset, 0},
                                          {"prctl", PR_CAPBSET_DROP, 0},
                                          {"prctl", PR_CAPBSET_DROP, 30},
                                          {"prctl", PR_CAP_AMBIENT, 0},
                                          {"prctl", PR_SET_NO_NEW_PRIVS, 0},
                                          {"prctl", PR_SET_PDEATHSIG, 0},
                                          {"write", sizeof "1000" - 1, 0},
                                          {"write", INPUT_LEN, 0},
                                          {"write", IMAGE_LEN, 0},
                                          {"/gid_map", 0, 0},
                                          {"/uid_map", 0, 0},
                                          {"/null", 0, 0},
                                          {"mkdir", 0, 0},
                                          {"mkdir", 0, 1},
                                          {"dup3", 0, 0},
                                          {"dup3", 3, 0},
                                          {"getrlimit", RLIMIT_AS, 0},
                                          {"setrlimit", RLIMIT_SIGPENDING, 0},
                                          {"setrlimit", RLIMIT_CORE, 0},
                                          {"setrlimit", RLIMIT_MEMLOCK, 0},
                                          {"setrlimit", RLIMIT_MSGQUEUE, 0},
                                          {"setrlimit", RLIMIT_RTPRIO, 0},
                                          {"setrlimit", RLIMIT_NICE, 0},
                                          {"sched_getcpu", 0, 0},
                                          {"sched_getaffinity", 0, 0},
                                          {"dsdn_vm_filter", 0, 0},
                                          {"dsdn_vm_stay_one_process", 0, 0}};
    (void)state;
    if (!start_ends_with(ENOEXEC)) skip_without(THE_SANDBOX);
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        fault = faults[i];
        if (!start_ends_with(EIO))
            fail_msg("case %zu: the failure of %s was not reported", i, faults[i].call);
    }
}

static void a_lower_limit_of_the_node_is_kept(void **state)
{
    (void)state;
    if (!start_ends_with(ENOEXEC)) skip_without(THE_SANDBOX);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){200, 200}), 0);
    assert_true(start_ends_with(ENOEXEC));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_step_of_the_sandbox_is_required),
                                       cmocka_unit_test(a_lower_limit_of_the_node_is_kept)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
