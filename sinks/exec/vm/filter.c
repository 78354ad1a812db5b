/* Which system calls a program does not get.  Namespaces, limits and missing privileges do most; here stands what goes past them. */
#include "sinks/exec/vm/inside.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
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
    /* kinds of sockets that no network namespace holds, such as to the host of a virtual machine */
    SYS_socket,
    /* worlds within the world, where a program would have privileges again; clone is looked at below, clone3 cannot be */
    SYS_unshare, SYS_setns, SYS_clone3,
    /* another view of the files */
    SYS_mount, SYS_umount2, SYS_pivot_root, SYS_chroot, SYS_open_tree, SYS_move_mount, SYS_fsopen, SYS_fsconfig, SYS_fsmount, SYS_fspick,
    SYS_mount_setattr,
    /* keys, and the log of the kernel, which belong to the whole machine */
    SYS_add_key, SYS_request_key, SYS_keyctl, SYS_syslog,
    /* memory that no limit counts */
    SYS_shmget, SYS_msgget, SYS_semget, SYS_memfd_create, 447 /* memfd_secret */, SYS_setsockopt /* larger buffers */,
    /* more processors than it was given */
    SYS_sched_setaffinity,
    /* large parts of the kernel that hardly any program needs and that had many faults */
    SYS_bpf, SYS_perf_event_open, SYS_userfaultfd, SYS_io_uring_setup, SYS_ptrace, SYS_process_vm_readv, SYS_process_vm_writev,
    SYS_pidfd_getfd};

#ifdef PROCESSOR
int dsdn_vm_filter(bool socket_pairs)
{
    enum { MISSING = sizeof missing / sizeof *missing, ROOM = 32 + 2 * MISSING };
    const uint32_t worlds = CLONE_NEWUSER | CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWUTS | CLONE_NEWCGROUP;
    const struct sock_filter no_call = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS);
    const struct sock_filter head[] = {
        /* calls of another processor (32 bit) have other numbers */
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PROCESSOR, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, LAST_KNOWN, 0, 1),
        no_call,
    };
    const struct sock_filter tail[] = {
        /* only connected pairs of Unix sockets, which cannot be given another peer */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_socketpair, 0, 8),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AF_UNIX, 0, 5),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[1])),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, ~(uint32_t)(SOCK_NONBLOCK | SOCK_CLOEXEC)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SOCK_STREAM, 1, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SOCK_SEQPACKET, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, socket_pairs ? SECCOMP_RET_ALLOW : SECCOMP_RET_ERRNO | ENOSYS),
        no_call,
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_clone, 0, 2),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, worlds, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
    };
    struct sock_filter code[ROOM];
    struct sock_fprog program = {.filter = code};
    uint16_t len = sizeof head / sizeof *head;
    memcpy(code, head, sizeof head);
    for (int i = 0; i < MISSING; i++) {
        code[len++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, missing[i], 0, 1);
        code[len++] = no_call;
    }
    memcpy(code + len, tail, sizeof tail);
    program.len = (uint16_t)(len + sizeof tail / sizeof *tail);
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program, 0, 0);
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

int dsdn_vm_stay_one_process(void)
{
    return dsdn_vm_filter(false);
}
#endif
