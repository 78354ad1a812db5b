/* link: dsdn_compute --wrap=prctl */
/* The seccomp filters of the sandbox.  They are interpreted here instead of installed, so none of the calls
 * is made. */
#include "tests/support/scratch.h"

#include "products/compute/runtimes/vm/inside.h"
#include "tests/support/fail_call.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/netlink.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#ifdef __aarch64__
#define ARCH AUDIT_ARCH_AARCH64
#else
#define ARCH AUDIT_ARCH_X86_64
#endif

static const struct sock_fprog *filters[2]; /* in the order of their installation */
static size_t filter_cnt;

INSTEAD(int, prctl, (int option, ...))
{
    va_list arguments;
    assert_int_equal(option, PR_SET_SECCOMP);
    va_start(arguments, option);
    assert_int_equal(va_arg(arguments, int), SECCOMP_MODE_FILTER);
    assert_true(filter_cnt < sizeof filters / sizeof *filters);
    filters[filter_cnt++] = va_arg(arguments, struct sock_fprog *);
    va_end(arguments);
    return 0;
}

#define INSTALL(call) (filter_cnt = 0, (call))

static uint32_t run(const struct sock_fprog *filter, struct seccomp_data call)
{
    uint32_t a = 0;
    for (size_t pc = 0; pc < filter->len; pc++) {
        const struct sock_filter *i = &filter->filter[pc];
        switch (i->code) {
        case BPF_ABS:
            memcpy(&a, (const uint8_t *)&call + i->k, sizeof a);
            break; /* BPF_LD, BPF_W and BPF_K are 0 */
        case BPF_ALU | BPF_AND: a &= i->k; break;
        case BPF_JMP | BPF_JEQ: pc += a == i->k ? i->jt : i->jf; break;
        case BPF_JMP | BPF_JGT: pc += a > i->k ? i->jt : i->jf; break;
        case BPF_JMP | BPF_JGE: pc += a >= i->k ? i->jt : i->jf; break;
        case BPF_JMP | BPF_JA: pc += i->k; break;
        case BPF_RET: return i->k;
        default: fail_msg("unknown instruction %#x", i->code);
        }
    }
    fail_msg("the filter has no result");
    return 0;
}

/* As in the kernel, the strictest action wins, and among equal ones the newest. */
static uint32_t verdict(struct seccomp_data call)
{
    uint32_t result = SECCOMP_RET_ALLOW;
    for (size_t i = filter_cnt; i--;) {
        const uint32_t own = run(filters[i], call);
        if ((int32_t)(own & SECCOMP_RET_ACTION_FULL) < (int32_t)(result & SECCOMP_RET_ACTION_FULL)) result = own;
    }
    return result;
}

/* refusal: the errno, or 0 if the call is allowed. */
static void expect(int number, uint64_t first, uint64_t second, uint32_t refusal)
{
    uint32_t got = verdict((struct seccomp_data){.nr = number, .arch = ARCH, .args = {first, second}});
    if (got != (refusal ? SECCOMP_RET_ERRNO | refusal : SECCOMP_RET_ALLOW))
        fail_msg("call %d (%#x, %#x): %#x", number, (unsigned)first, (unsigned)second, got);
}

static void exactly_the_listed_and_the_unknown_calls_are_missing(void **unused)
{
    enum { MEMFD_SECRET = 447, LAST_KNOWN = 450, X32_BIT = 0x40000000 };
    static const int missing[] = {SYS_socket,
                                  SYS_socketpair,
                                  SYS_setsockopt,
                                  SYS_unshare,
                                  SYS_setns,
                                  SYS_clone3,
                                  SYS_mount,
                                  SYS_umount2,
                                  SYS_pivot_root,
                                  SYS_chroot,
                                  SYS_open_tree,
                                  SYS_move_mount,
                                  SYS_fsopen,
                                  SYS_fsconfig,
                                  SYS_fsmount,
                                  SYS_fspick,
                                  SYS_mount_setattr,
                                  SYS_add_key,
                                  SYS_request_key,
                                  SYS_keyctl,
                                  SYS_syslog,
                                  SYS_shmget,
                                  SYS_msgget,
                                  SYS_semget,
                                  SYS_memfd_create,
                                  MEMFD_SECRET,
                                  SYS_sched_setaffinity,
                                  SYS_bpf,
                                  SYS_perf_event_open,
                                  SYS_userfaultfd,
                                  SYS_io_uring_setup,
                                  SYS_ptrace,
                                  SYS_process_vm_readv,
                                  SYS_process_vm_writev,
                                  SYS_pidfd_getfd};
    (void)unused;
    assert_int_equal(INSTALL(dsdn_vm_filter(true)), 0);
    for (int number = 0; number <= LAST_KNOWN + 1; number++) {
        bool refused = number > LAST_KNOWN;
        for (size_t i = 0; i < sizeof missing / sizeof *missing; i++) refused |= number == missing[i];
        expect(number, 0, 0, refused ? ENOSYS : 0);
    }
    expect(X32_BIT | SYS_read, 0, 0, ENOSYS);
    assert_int_equal(verdict((struct seccomp_data){.nr = SYS_read, .arch = AUDIT_ARCH_I386}),
                     SECCOMP_RET_KILL_PROCESS);
}

static void clone_makes_no_namespace(void **unused)
{
    static const uint64_t flags[] = {CLONE_NEWUSER, CLONE_NEWNS,  CLONE_NEWPID,   CLONE_NEWNET,
                                     CLONE_NEWIPC,  CLONE_NEWUTS, CLONE_NEWCGROUP};
    (void)unused;
    assert_int_equal(INSTALL(dsdn_vm_filter(true)), 0);
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) expect(SYS_clone, flags[i] | SIGCHLD, 0, EPERM);
    expect(SYS_clone, CLONE_VM | CLONE_THREAD | SIGCHLD, UINT32_MAX, 0);
    expect(SYS_read, CLONE_NEWUSER, 0, 0);
}

static void only_connected_unix_pairs_are_allowed(void **unused)
{
    (void)unused;
    for (int allowed = 0; allowed < 2; allowed++) {
        assert_int_equal(INSTALL(dsdn_vm_filter(allowed)), 0);
        expect(SYS_socketpair, AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, allowed ? 0 : ENOSYS);
        expect(SYS_socketpair, AF_UNIX, SOCK_SEQPACKET, allowed ? 0 : ENOSYS);
        expect(SYS_socketpair, AF_UNIX, SOCK_DGRAM, ENOSYS);
        expect(SYS_socketpair, AF_INET, SOCK_STREAM, ENOSYS);
    }
}

static void a_single_process_has_one_descriptor_table(void **unused)
{
    (void)unused;
    assert_int_equal(INSTALL(dsdn_vm_stay_one_process()), 0);
    expect(SYS_clone, CLONE_VM | CLONE_THREAD | CLONE_FILES, 0, 0);
    expect(SYS_clone, CLONE_VM | CLONE_THREAD, 0, EAGAIN);
    expect(SYS_clone, CLONE_VM | CLONE_FILES, 0, EAGAIN);
    expect(SYS_close_range, 0, 0, ENOSYS);
    expect(SYS_read, 0, 0, 0);
#ifdef SYS_fork
    expect(SYS_fork, 0, 0, EAGAIN);
    expect(SYS_vfork, 0, 0, EAGAIN);
#endif
}

static void an_image_lacks_only_what_a_program_lacks(void **unused)
{
    enum { CALLS = 512 };
    uint32_t of_program[CALLS];
    (void)unused;
    assert_int_equal(INSTALL(dsdn_vm_filter(true)), 0);
    for (int number = 0; number < CALLS; number++)
        of_program[number] = verdict((struct seccomp_data){.nr = number, .arch = ARCH, .args = {AF_UNIX}});
    of_program[SYS_socket] = of_program[SYS_socketpair] = of_program[SYS_setsockopt] = of_program[SYS_shmget] = SECCOMP_RET_ALLOW;
    of_program[SYS_sched_setaffinity] = SECCOMP_RET_ERRNO; /* it succeeds without effect */
    of_program[SYS_prlimit64] = SECCOMP_RET_ERRNO | EPERM; /* AF_UNIX is 1 */
    for (int is_counted = 0; is_counted < 2; is_counted++) {
        if (is_counted) of_program[SYS_msgget] = of_program[SYS_semget] = of_program[SYS_memfd_create] = SECCOMP_RET_ALLOW;
        assert_int_equal(INSTALL(dsdn_vm_filter_image(is_counted)), 0);
        for (int number = 0; number < CALLS; number++)
            if (verdict((struct seccomp_data){.nr = number, .arch = ARCH, .args = {AF_UNIX}}) != of_program[number]) fail_msg("call %d", number);
        expect(SYS_clone, CLONE_NEWUSER, 0, EPERM);
        expect(SYS_prlimit64, 1 | UINT64_C(1) << 32, 0, EPERM); /* the kernel reads 32 bits */
        expect(SYS_prlimit64, 0, 0, 0);
        for (int bit = 1; bit < 32; bit++) expect(SYS_prlimit64, 1 | UINT64_C(1) << bit, 0, 0);
    }
}

static void an_image_gets_only_sockets_that_its_namespace_holds(void **unused)
{
    static const int calls[] = {SYS_socket, SYS_socketpair};
    (void)unused;
    assert_int_equal(INSTALL(dsdn_vm_filter_image(false)), 0);
    for (uint64_t family = 0; family < AF_MAX; family++)
        for (uint64_t type = 0; type <= SOCK_PACKET; type++)
            for (uint64_t protocol = 0; protocol <= IPPROTO_UDP + 1; protocol++) {
                const bool is_ip = (family == AF_INET || family == AF_INET6) && (type == SOCK_STREAM || type == SOCK_DGRAM) &&
                                   (!protocol || protocol == IPPROTO_TCP || protocol == IPPROTO_UDP);
                const bool allowed = is_ip || family == AF_UNIX || (family == AF_NETLINK && protocol == NETLINK_ROUTE);
                for (size_t i = 0; i < sizeof calls / sizeof *calls; i++)
                    assert_int_equal(verdict((struct seccomp_data){.nr = calls[i], .arch = ARCH, .args = {family, type | SOCK_CLOEXEC, protocol}}),
                                     allowed ? SECCOMP_RET_ALLOW : SECCOMP_RET_ERRNO | EAFNOSUPPORT);
            }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(exactly_the_listed_and_the_unknown_calls_are_missing),
        cmocka_unit_test(clone_makes_no_namespace),
        cmocka_unit_test(only_connected_unix_pairs_are_allowed),
        cmocka_unit_test(a_single_process_has_one_descriptor_table),
        cmocka_unit_test(an_image_lacks_only_what_a_program_lacks),
        cmocka_unit_test(an_image_gets_only_sockets_that_its_namespace_holds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
