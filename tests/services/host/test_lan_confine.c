/* link: dsdn_filters --wrap=prctl */
/* What dsdn-lan can still do once it has confined itself.  It belongs to no library, so its source is
 * included. */
#define DSDN_SANITIZED
#include "services/lan/confine.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/support/fail_call.h"

#include <fcntl.h>
#include <linux/netlink.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <cmocka.h>

static bool in_root, without_cores, few_descriptors, without_new_privileges;

/* The filter refuses these questions, so they are asked just before it is installed. */
INSTEAD(int, prctl, (int option, ...))
{
    struct rlimit limit;
    char dir[2];
    va_list args;
    va_start(args, option);
    int mode = va_arg(args, int);
    const void *filter = option == PR_SET_SECCOMP ? va_arg(args, const void *) : NULL;
    va_end(args);
    in_root = getcwd(dir, sizeof dir);
    without_cores = !getrlimit(RLIMIT_CORE, &limit) && !limit.rlim_max;
    few_descriptors = !getrlimit(RLIMIT_NOFILE, &limit) && limit.rlim_max == 32;
    without_new_privileges = __real_prctl(PR_GET_NO_NEW_PRIVS, 0L, 0L, 0L, 0L) == 1;
    return __real_prctl(option, (long)mode, filter, 0L, 0L);
}

static bool is_refused(long result)
{
    return result == -1 && errno == ENOSYS;
}

/* Returns the number of the first check that fails, or 0. */
static long check_confined(void)
{
    pid_t own = getpid();
    if (!confine()) return 1;
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    const bool checks[] = {fd >= 0,
                           in_root && without_cores && few_descriptors && without_new_privileges,
                           socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE) >= 0,
                           fcntl(fd, F_SETFL, O_NONBLOCK) == 0,
                           is_refused(fcntl(fd, F_SETOWN, own)),
                           is_refused(open("/dev/null", O_RDONLY)),
                           is_refused(socket(AF_UNIX, SOCK_STREAM, 0)),
                           is_refused(socket(AF_NETLINK, SOCK_RAW, NETLINK_GENERIC)),
                           is_refused(socket(AF_INET6, SOCK_DGRAM, 0)),
                           is_refused(ioctl(fd, FIOSETOWN, &own)),
                           is_refused(kill(own, 0)),
                           is_refused(syscall(SYS_execve, "", NULL, NULL)),
                           is_refused(syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0))};
    for (size_t i = 0; i < sizeof checks / sizeof *checks; i++)
        if (!checks[i]) return (long)i + 2;
    return 0;
}

static void it_keeps_the_network_and_loses_files_and_processes(void **state)
{
    int status;
    pid_t child = fork();
    (void)state;
    if (child == 0) (void)syscall(SYS_exit_group, check_confined());
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(it_keeps_the_network_and_loses_files_and_processes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
