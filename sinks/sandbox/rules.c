/* rules.c: which system calls each sandbox gets.  The build runs this program, which writes the filters of
 * filters.h as C.  Namespaces, limits and missing privileges do most; the filters stop what goes past them.
 *
 * In libseccomp, a filter has one action for all that no rule matches, and rules have no order.  So two rules
 * with different actions must never match the same call. */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <sched.h>
#include <seccomp.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
/* The kernel ignores the upper half of these arguments, so a rule that compared it could be evaded. */
#define HAS(argument, mask, value) SCMP_CMP(argument, SCMP_CMP_MASKED_EQ, (uint32_t)(mask), value)
#define IS(argument, value)        HAS(argument, UINT32_MAX, value)
#define IS_SOCKET_TYPE(type)       HAS(1, ~(SOCK_NONBLOCK | SOCK_CLOEXEC), type)
#define RULE(action, call, ...)                                                                              \
    check(seccomp_rule_add(filter, action, call, COUNT(((struct scmp_arg_cmp[]){__VA_ARGS__})), __VA_ARGS__))

enum {
    LAST_KNOWN = 450, /* set_mempolicy_home_node, of Linux 5.17 */
    API_LEVEL = 5,    /* of libseccomp: it has SCMP_ACT_NOTIFY */
    BINARY_TREE = 2,
};

static scmp_filter_ctx filter;
static FILE *out;

/* ---- libseccomp ---- */

static void check(int rc)
{
    if (rc) errx(1, "libseccomp cannot compile a filter: %s", strerror(-rc));
}

static scmp_filter_ctx new_filter(uint32_t otherwise)
{
    scmp_filter_ctx made = seccomp_init(otherwise);
    check(made ? 0 : -ENOMEM);
    check(seccomp_attr_set(made, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_KILL_PROCESS));
    check(seccomp_attr_set(made, SCMP_FLTATR_CTL_OPTIMIZE, BINARY_TREE));
    return made;
}

/* The second numbering of x86-64 gets no rules, so its calls are treated like unknown ones. */
static void add_x32(void)
{
    uint32_t otherwise;
    check(seccomp_attr_get(filter, SCMP_FLTATR_ACT_DEFAULT, &otherwise));
    scmp_filter_ctx x32 = new_filter(otherwise);
    check(seccomp_arch_add(x32, SCMP_ARCH_X32));
    check(seccomp_arch_remove(x32, SCMP_ARCH_NATIVE));
    check(seccomp_merge(filter, x32));
}

/* Writes the filter, and frees it. */
static void write_filter(const char *name)
{
    FILE *code = tmpfile();
    struct sock_filter i;
    size_t cnt = 0;
    if (!code) err(1, "cannot create a temporary file");
    if (seccomp_arch_native() == SCMP_ARCH_X86_64) add_x32();
    check(seccomp_export_bpf(filter, fileno(code)));
    seccomp_release(filter);
    if (fseek(code, 0, SEEK_SET) != 0) err(1, "cannot read the filter %s", name);
    (void)fprintf(out, "\nstatic const struct sock_filter %s[] = {\n", name);
    for (; fread(&i, sizeof i, 1, code) == 1; cnt++)
        (void)fprintf(out, "    {%#x, %u, %u, %#x},\n", i.code, i.jt, i.jf, i.k);
    (void)fprintf(out, "};\nconst struct sock_fprog dsdn_filter_%s = {%zu, (struct sock_filter *)%s};\n",
                  name, cnt, name);
    if (ferror(code) || fclose(code) != 0) err(1, "cannot read the filter %s", name);
    if (!cnt || cnt > BPF_MAXINSNS) errx(1, "the filter %s has %zu instructions", name, cnt);
}

static void always(uint32_t action, int call)
{
    check(seccomp_rule_add(filter, action, call, 0));
}

/* For a call whose first argument differs from the value in any bit of the mask. */
static void unless(uint32_t action, int call, uint32_t mask, uint32_t value)
{
    for (uint32_t bit = 1; bit; bit <<= 1)
        if (mask & bit) RULE(action, call, HAS(0, bit, ~value & bit));
}

/* ---- programs and images ---- */

static bool is_allowed[LAST_KNOWN + 1];

/* Begins a filter that allows the known calls, but for those that are given to `leave_out`. */
static void begin_known(int refusal)
{
    filter = new_filter(SCMP_ACT_ERRNO((uint32_t)refusal));
    for (int call = 0; call <= LAST_KNOWN; call++) is_allowed[call] = true;
}

/* The call is refused, unless it gets rules of its own.  One that this processor lacks is negative. */
static void leave_out(int call)
{
    if (call >= 0 && call <= LAST_KNOWN) is_allowed[call] = false;
}

static void write_known(const char *name)
{
    for (int call = 0; call <= LAST_KNOWN; call++)
        if (is_allowed[call]) always(SCMP_ACT_ALLOW, call);
    write_filter(name);
}

/* What is refused does not exist for the program: it gets ENOSYS, which libraries have an answer to. */
static void begin_sandbox(bool memory_is_counted)
{
    static const int missing[] = {
        /* namespaces, in which a program would have privileges again; the flags of clone3 cannot be seen */
        SCMP_SYS(unshare), SCMP_SYS(setns), SCMP_SYS(clone3),
        /* another view of the files */
        SCMP_SYS(mount), SCMP_SYS(umount2), SCMP_SYS(pivot_root), SCMP_SYS(chroot), SCMP_SYS(open_tree),
        SCMP_SYS(move_mount), SCMP_SYS(fsopen), SCMP_SYS(fsconfig), SCMP_SYS(fsmount), SCMP_SYS(fspick),
        SCMP_SYS(mount_setattr),
        /* keys, and the log of the kernel, which belong to the whole machine */
        SCMP_SYS(add_key), SCMP_SYS(request_key), SCMP_SYS(keyctl), SCMP_SYS(syslog),
        /* large parts of the kernel that hardly any program needs and that had many faults */
        SCMP_SYS(bpf), SCMP_SYS(perf_event_open), SCMP_SYS(userfaultfd), SCMP_SYS(io_uring_setup),
        SCMP_SYS(ptrace), SCMP_SYS(process_vm_readv), SCMP_SYS(process_vm_writev), SCMP_SYS(pidfd_getfd),
        447 /* memfd_secret, which older headers lack */};
    /* Memory that only a cgroup counts. */
    static const int uncounted[] = {SCMP_SYS(msgget), SCMP_SYS(semget), SCMP_SYS(memfd_create)};
    const uint32_t namespaces = CLONE_NEWUSER | CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET | CLONE_NEWIPC |
                                CLONE_NEWUTS | CLONE_NEWCGROUP;
    begin_known(ENOSYS);
    for (size_t i = 0; i < COUNT(missing); i++) leave_out(missing[i]);
    for (size_t i = 0; i < COUNT(uncounted) && !memory_is_counted; i++) leave_out(uncounted[i]);
    leave_out(SCMP_SYS(clone));
    RULE(SCMP_ACT_ALLOW, SCMP_SYS(clone), HAS(0, namespaces, 0));
    unless(SCMP_ACT_ERRNO(EPERM), SCMP_SYS(clone), namespaces, 0);
}

static void write_program(const char *name, bool socket_pairs)
{
    begin_sandbox(false);
    /* more processors than it was given */
    leave_out(SCMP_SYS(sched_setaffinity));
    /* shared memory, which only the guest of an image counts */
    leave_out(SCMP_SYS(shmget));
    /* kinds of sockets that no network namespace holds, such as to the host of a virtual machine; and larger
     * buffers */
    leave_out(SCMP_SYS(socket));
    leave_out(SCMP_SYS(setsockopt));
    /* only connected pairs of Unix sockets, which cannot be given another peer */
    leave_out(SCMP_SYS(socketpair));
    if (socket_pairs) {
        RULE(SCMP_ACT_ALLOW, SCMP_SYS(socketpair), IS(0, AF_UNIX), IS_SOCKET_TYPE(SOCK_STREAM));
        RULE(SCMP_ACT_ALLOW, SCMP_SYS(socketpair), IS(0, AF_UNIX), IS_SOCKET_TYPE(SOCK_SEQPACKET));
    }
    write_known(name);
}

static void write_image(const char *name, bool memory_is_counted)
{
    begin_sandbox(memory_is_counted);
    /* more processors than it was given; it succeeds without effect, because OpenMP aborts on an error */
    leave_out(SCMP_SYS(sched_setaffinity));
    always(SCMP_ACT_ERRNO(0), SCMP_SYS(sched_setaffinity));
    /* the limits of dsdn-guest, which is process 1 and the same user */
    leave_out(SCMP_SYS(prlimit64));
    RULE(SCMP_ACT_ERRNO(EPERM), SCMP_SYS(prlimit64), IS(0, 1));
    unless(SCMP_ACT_ALLOW, SCMP_SYS(prlimit64), UINT32_MAX, 1);
    write_known(name);
}

/* Unix sockets, the list of interfaces, TCP and UDP: the network namespace holds them all.  The other kinds
 * get an errno of their own, which takes a filter of its own. */
static void write_image_sockets(void)
{
    static const int calls[] = {SCMP_SYS(socket), SCMP_SYS(socketpair)};
    static const uint32_t families[] = {AF_INET, AF_INET6}, types[] = {SOCK_STREAM, SOCK_DGRAM},
                          protocols[] = {0, IPPROTO_TCP, IPPROTO_UDP};
    begin_known(EAFNOSUPPORT);
    for (const int *call = calls; call < calls + COUNT(calls); call++) {
        leave_out(*call);
        RULE(SCMP_ACT_ALLOW, *call, IS(0, AF_UNIX));
        RULE(SCMP_ACT_ALLOW, *call, IS(0, AF_NETLINK), IS(2, NETLINK_ROUTE));
        for (size_t f = 0; f < COUNT(families); f++)
            for (size_t t = 0; t < COUNT(types); t++)
                for (size_t p = 0; p < COUNT(protocols); p++)
                    RULE(SCMP_ACT_ALLOW, *call, IS(0, families[f]), IS_SOCKET_TYPE(types[t]),
                         IS(2, protocols[p]));
    }
    write_known("image_sockets");
}

/* It comes on top of a program's filter.  All threads share one table of descriptors. */
static void write_one_process(void)
{
    const uint32_t thread = CLONE_THREAD | CLONE_FILES;
    const uint32_t no_process = SCMP_ACT_ERRNO(EAGAIN); /* as at RLIMIT_NPROC */
    filter = new_filter(SCMP_ACT_ALLOW);
    always(no_process, SCMP_SYS(fork));
    always(no_process, SCMP_SYS(vfork));
    unless(no_process, SCMP_SYS(clone), thread, thread);
    always(SCMP_ACT_ERRNO(ENOSYS), SCMP_SYS(close_range)); /* it can unshare that table */
    write_filter("one_process");
}

static void write_connects(void)
{
    filter = new_filter(SCMP_ACT_ALLOW);
    always(SCMP_ACT_NOTIFY, SCMP_SYS(connect));
    always(SCMP_ACT_NOTIFY, SCMP_SYS(sync));
    always(SCMP_ACT_NOTIFY, SCMP_SYS(syncfs));
    write_filter("connects");
}

/* ---- dsdn-lan ---- */

static void write_lan(void)
{
    static const int allowed[] = {
        /* descriptors that it has */
        SCMP_SYS(read), SCMP_SYS(write), SCMP_SYS(close), SCMP_SYS(pipe), SCMP_SYS(pipe2), SCMP_SYS(poll),
        SCMP_SYS(ppoll), SCMP_SYS(select), SCMP_SYS(pselect6),
        /* sockets */
        SCMP_SYS(bind), SCMP_SYS(connect), SCMP_SYS(getsockname), SCMP_SYS(getsockopt), SCMP_SYS(setsockopt),
        SCMP_SYS(sendto), SCMP_SYS(sendmsg), SCMP_SYS(recvfrom), SCMP_SYS(recvmsg),
        /* memory */
        SCMP_SYS(brk), SCMP_SYS(mmap), SCMP_SYS(mremap), SCMP_SYS(mprotect), SCMP_SYS(munmap),
        SCMP_SYS(madvise),
        /* time, randomness and names */
        SCMP_SYS(time), SCMP_SYS(clock_gettime), SCMP_SYS(gettimeofday), SCMP_SYS(alarm), SCMP_SYS(setitimer),
        SCMP_SYS(getrandom), SCMP_SYS(getpid), SCMP_SYS(gettid), SCMP_SYS(uname),
        /* its own signals and threads */
        SCMP_SYS(rt_sigprocmask), SCMP_SYS(rt_sigaction), SCMP_SYS(rt_sigreturn), SCMP_SYS(restart_syscall),
        SCMP_SYS(futex), SCMP_SYS(set_robust_list), SCMP_SYS(rseq), SCMP_SYS(exit), SCMP_SYS(exit_group)};
    /* Of fcntl and ioctl, nothing that directs signals or changes an interface. */
    static const uint32_t commands[] = {F_GETFD, F_SETFD, F_GETFL, F_SETFL},
                          requests[] = {FIONREAD, SIOCGIFINDEX, SIOCGIFADDR};
    filter = new_filter(SCMP_ACT_ERRNO(ENOSYS));
    for (size_t i = 0; i < COUNT(allowed); i++) always(SCMP_ACT_ALLOW, allowed[i]);
    for (size_t i = 0; i < COUNT(commands); i++) RULE(SCMP_ACT_ALLOW, SCMP_SYS(fcntl), IS(1, commands[i]));
    for (size_t i = 0; i < COUNT(requests); i++) RULE(SCMP_ACT_ALLOW, SCMP_SYS(ioctl), IS(1, requests[i]));
    RULE(SCMP_ACT_ALLOW, SCMP_SYS(socket), IS(0, AF_INET));
    /* for interfaces and routes */
    RULE(SCMP_ACT_ALLOW, SCMP_SYS(socket), IS(0, AF_NETLINK), IS(2, NETLINK_ROUTE));
    /* threads, but no processes */
    RULE(SCMP_ACT_ALLOW, SCMP_SYS(clone), HAS(0, CLONE_THREAD, CLONE_THREAD));
    write_filter("lan");
}

int main(int argc, char **argv)
{
    if (argc != 2) errx(1, "usage: write-filters FILE");
    out = fopen(argv[1], "we");
    if (!out) err(1, "cannot create %s", argv[1]);
    check(seccomp_api_set(API_LEVEL)); /* or it would ask the kernel on which the build runs */
    (void)fputs("#include \"sinks/sandbox/filters.h\"\n", out);
    write_program("program", false);
    write_program("program_with_pairs", true);
    write_one_process();
    write_image_sockets();
    write_image("image", false);
    write_image("image_counted", true);
    write_connects();
    write_lan();
    if (ferror(out) || fclose(out) != 0) err(1, "cannot write %s", argv[1]);
    return 0;
}
