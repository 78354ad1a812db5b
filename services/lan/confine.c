/* confine.c: the process runs as the daemon's user, so it gives up every way to a key: it cannot open files or Unix sockets, run
 * programs, or signal or trace another process. */
#include "services/lan/lan.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/netlink.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#if defined(__x86_64__)
#define PROCESSOR AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define PROCESSOR AUDIT_ARCH_AARCH64
#endif

enum { DESCRIPTORS_MAX = 32, MEMORY_MAX = 64 << 20, STACK_MAX = 8 << 20 };

#ifdef PROCESSOR

#define LOAD(field)     BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define RETURN(action)  BPF_STMT(BPF_RET | BPF_K, action)
#define REFUSE          RETURN(SECCOMP_RET_ERRNO | ENOSYS)
#define ALLOW_IF(value) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 0, 1), RETURN(SECCOMP_RET_ALLOW)
#define ALLOW(call)     ALLOW_IF(SYS_##call)
/* Allows the call if that argument has this value. */
#define ALLOW_WITH(call, argument, value) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_##call, 0, 4), LOAD(args[argument]), ALLOW_IF(value), LOAD(nr)

static bool filter_calls(void)
{
    static struct sock_filter code[] = {
        LOAD(arch), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PROCESSOR, 1, 0), RETURN(SECCOMP_RET_KILL_PROCESS), LOAD(nr),
#ifdef SYS_poll
        ALLOW(poll), ALLOW(select), ALLOW(pipe), ALLOW(alarm), ALLOW(time),
#endif
        ALLOW(read), ALLOW(write), ALLOW(close), ALLOW(pipe2), ALLOW(ppoll), ALLOW(pselect6),
        ALLOW(bind), ALLOW(connect), ALLOW(getsockname), ALLOW(getsockopt), ALLOW(setsockopt),
        ALLOW(sendto), ALLOW(sendmsg), ALLOW(recvfrom), ALLOW(recvmsg),
        ALLOW(brk), ALLOW(mmap), ALLOW(mremap), ALLOW(mprotect), ALLOW(munmap), ALLOW(madvise),
        ALLOW(clock_gettime), ALLOW(gettimeofday), ALLOW(setitimer), ALLOW(getrandom), ALLOW(getpid), ALLOW(gettid), ALLOW(uname),
        ALLOW(rt_sigprocmask), ALLOW(rt_sigaction), ALLOW(rt_sigreturn), ALLOW(restart_syscall),
        ALLOW(futex), ALLOW(set_robust_list), ALLOW(rseq), ALLOW(exit), ALLOW(exit_group),
        ALLOW_WITH(socket, 0, AF_INET),
        /* Of fcntl and ioctl, nothing that directs signals or changes an interface. */
        ALLOW_WITH(fcntl, 1, F_GETFD), ALLOW_WITH(fcntl, 1, F_SETFD), ALLOW_WITH(fcntl, 1, F_GETFL), ALLOW_WITH(fcntl, 1, F_SETFL),
        ALLOW_WITH(ioctl, 1, FIONREAD), ALLOW_WITH(ioctl, 1, SIOCGIFINDEX), ALLOW_WITH(ioctl, 1, SIOCGIFADDR),
        /* Netlink, for interfaces and routes. */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_socket, 0, 6), LOAD(args[0]), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AF_NETLINK, 0, 3),
        LOAD(args[2]), ALLOW_IF(NETLINK_ROUTE), REFUSE,
        /* Threads, but no processes. */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_clone, 0, 3), LOAD(args[0]), BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, CLONE_THREAD, 0, 1),
        RETURN(SECCOMP_RET_ALLOW), REFUSE};
    const struct sock_fprog program = {.len = sizeof code / sizeof *code, .filter = code};
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program, 0, 0) == 0;
}

#else

static bool filter_calls(void)
{
    errno = ENOSYS;
    return false;
}

#endif

/* It fails only if the limit is lower already. */
static void lower_limit(int resource, rlim_t value)
{
    (void)setrlimit(resource, &(struct rlimit){value, value});
}

bool confine(void)
{
    lower_limit(RLIMIT_CORE, 0);
    lower_limit(RLIMIT_NOFILE, DESCRIPTORS_MAX);
#ifndef DSDN_SANITIZED /* a sanitizer maps terabytes */
    struct rlimit stack; /* that of a thread counts as data */
    if (getrlimit(RLIMIT_STACK, &stack) == 0) lower_limit(RLIMIT_DATA, MEMORY_MAX + (stack.rlim_cur == RLIM_INFINITY ? STACK_MAX : stack.rlim_cur));
#endif
    return chdir("/") == 0 && filter_calls();
}
