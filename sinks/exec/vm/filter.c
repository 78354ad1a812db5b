/* Which system calls a program does not get.  Namespaces, limits and missing privileges do most; here stands what goes past them. */
#include "sinks/exec/vm/inside.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/netlink.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#if defined(__x86_64__)
#define PROCESSOR AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define PROCESSOR AUDIT_ARCH_AARCH64
#endif

/* Newer calls than this one (set_mempolicy_home_node, Linux 5.17) are unknown here, and so are those of the second numbering of x86-64. */
enum { LAST_KNOWN = 450 };

/* They do not exist for the program: ENOSYS, which libraries have an answer to. */
static const uint16_t missing[] = {
    /* worlds within the world, where a program would have privileges again; clone is looked at below, clone3 cannot be */
    SYS_unshare, SYS_setns, SYS_clone3,
    /* another view of the files */
    SYS_mount, SYS_umount2, SYS_pivot_root, SYS_chroot, SYS_open_tree, SYS_move_mount, SYS_fsopen, SYS_fsconfig, SYS_fsmount, SYS_fspick,
    SYS_mount_setattr,
    /* keys, and the log of the kernel, which belong to the whole machine */
    SYS_add_key, SYS_request_key, SYS_keyctl, SYS_syslog,
    /* large parts of the kernel that hardly any program needs and that had many faults */
    SYS_bpf, SYS_perf_event_open, SYS_userfaultfd, SYS_io_uring_setup, SYS_ptrace, SYS_process_vm_readv, SYS_process_vm_writev,
    SYS_pidfd_getfd, 447 /* memfd_secret */};

#ifdef PROCESSOR
/* Memory that only a cgroup counts. */
static const uint16_t uncounted[] = {SYS_msgget, SYS_semget, SYS_memfd_create};

#define COUNT(array)                 (sizeof(array) / sizeof *(array))
#define LOAD(field)                  BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define IF_EQUAL(value, then, other) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, then, other)
#define FAIL(errno_value)            BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | (errno_value))
#define ALLOW                        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)
#define WITHOUT_SOCKET_FLAGS         BPF_STMT(BPF_ALU | BPF_AND | BPF_K, ~(uint32_t)(SOCK_NONBLOCK | SOCK_CLOEXEC))

enum { RULES_MAX = 32 };

static struct sock_filter *refuse(struct sock_filter *to, const uint16_t *calls, size_t cnt)
{
    for (size_t i = 0; i < cnt; i++) {
        *to++ = (struct sock_filter)IF_EQUAL(calls[i], 0, 1);
        *to++ = (struct sock_filter)FAIL(ENOSYS);
    }
    return to;
}

/* The rules get the number of the call, and leave it loaded unless they decide. */
static int install(const struct sock_filter *rules, size_t rule_cnt, bool memory_is_counted)
{
    const uint32_t worlds = CLONE_NEWUSER | CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWUTS | CLONE_NEWCGROUP;
    const struct sock_filter head[] = {
        /* calls of another processor (32 bit) have other numbers */
        LOAD(arch),
        IF_EQUAL(PROCESSOR, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
        LOAD(nr),
        BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, LAST_KNOWN, 0, 1),
        FAIL(ENOSYS),
    };
    const struct sock_filter tail[] = {
        IF_EQUAL(SYS_clone, 0, 2), LOAD(args[0]), BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, worlds, 1, 0), ALLOW, FAIL(EPERM),
    };
    struct sock_filter code[COUNT(head) + 2 * (COUNT(missing) + COUNT(uncounted)) + RULES_MAX + COUNT(tail)];
    struct sock_filter *end = refuse(mempcpy(code, head, sizeof head), missing, COUNT(missing));
    if (!memory_is_counted) end = refuse(end, uncounted, COUNT(uncounted));
    end = mempcpy(mempcpy(end, rules, rule_cnt * sizeof *rules), tail, sizeof tail);
    struct sock_fprog program = {.len = (uint16_t)(end - code), .filter = code};
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program, 0, 0);
}

int dsdn_vm_filter(bool socket_pairs)
{
    const struct sock_filter rules[] = {
        /* more processors than it was given */
        IF_EQUAL(SYS_sched_setaffinity, 0, 1),
        FAIL(ENOSYS),
        /* shared memory, which only the guest of an image counts */
        IF_EQUAL(SYS_shmget, 0, 1),
        FAIL(ENOSYS),
        /* kinds of sockets that no network namespace holds, such as to the host of a virtual machine; and larger buffers */
        IF_EQUAL(SYS_socket, 1, 0),
        IF_EQUAL(SYS_setsockopt, 0, 1),
        FAIL(ENOSYS),
        /* only connected pairs of Unix sockets, which cannot be given another peer */
        IF_EQUAL(SYS_socketpair, 0, 8),
        LOAD(args[0]),
        IF_EQUAL(AF_UNIX, 0, 5),
        LOAD(args[1]),
        WITHOUT_SOCKET_FLAGS,
        IF_EQUAL(SOCK_STREAM, 1, 0),
        IF_EQUAL(SOCK_SEQPACKET, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, socket_pairs ? SECCOMP_RET_ALLOW : SECCOMP_RET_ERRNO | ENOSYS),
        FAIL(ENOSYS),
    };
    _Static_assert(COUNT(rules) <= RULES_MAX, "room for the rules");
    return install(rules, COUNT(rules), false);
}

int dsdn_vm_filter_image(bool memory_is_counted)
{
    const struct sock_filter rules[] = {
        /* more processors than it was given; it succeeds without effect, because OpenMP aborts on an error */
        IF_EQUAL(SYS_sched_setaffinity, 0, 1),
        FAIL(0),
        /* the limits of dsdn-guest, which is the same user */
        IF_EQUAL(SYS_prlimit64, 0, 4),
        LOAD(args[0]),
        IF_EQUAL(1, 0, 1),
        FAIL(EPERM),
        ALLOW,
        /* Unix sockets, the list of interfaces, TCP and UDP: the network namespace holds them all */
        IF_EQUAL(SYS_socket, 1, 0),
        IF_EQUAL(SYS_socketpair, 0, 17),
        LOAD(args[0]),
        IF_EQUAL(AF_UNIX, 13, 0),
        IF_EQUAL(AF_NETLINK, 0, 2),
        LOAD(args[2]),
        IF_EQUAL(NETLINK_ROUTE, 10, 11),
        IF_EQUAL(AF_INET, 1, 0),
        IF_EQUAL(AF_INET6, 0, 9),
        LOAD(args[1]),
        WITHOUT_SOCKET_FLAGS,
        IF_EQUAL(SOCK_STREAM, 1, 0),
        IF_EQUAL(SOCK_DGRAM, 0, 5),
        LOAD(args[2]),
        IF_EQUAL(0, 2, 0),
        IF_EQUAL(IPPROTO_TCP, 1, 0),
        IF_EQUAL(IPPROTO_UDP, 0, 1),
        ALLOW,
        FAIL(EAFNOSUPPORT),
    };
    _Static_assert(COUNT(rules) <= RULES_MAX, "room for the rules");
    return install(rules, COUNT(rules), memory_is_counted);
}

/* It comes on top of dsdn_vm_filter, which has checked the processor.  All threads share one table of descriptors. */
int dsdn_vm_stay_one_process(void)
{
    const uint32_t thread = CLONE_THREAD | CLONE_FILES;
    const struct sock_filter no_process = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EAGAIN); /* as at RLIMIT_NPROC */
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
#ifdef SYS_fork
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fork, 1, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_vfork, 0, 1),
        no_process,
#endif
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_close_range, 0, 1), /* it can unshare that table */
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_clone, 0, 4),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, thread),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, thread, 1, 0),
        no_process,
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {.len = sizeof code / sizeof *code, .filter = code};
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program, 0, 0);
}
#else
int dsdn_vm_filter(bool socket_pairs)
{
    (void)socket_pairs;
    errno = ENOSYS; /* nobody has looked at the system calls of this processor */
    return -1;
}

int dsdn_vm_filter_image(bool memory_is_counted)
{
    return dsdn_vm_filter(memory_is_counted);
}

int dsdn_vm_stay_one_process(void)
{
    return dsdn_vm_filter(false);
}
#endif
