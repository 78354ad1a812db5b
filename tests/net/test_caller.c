/* Which sockets make a process a relay.  The test calls itself, in a network namespace that has no route to
 * anything else.  It is skipped if it cannot make one. */
#include "net/server/caller.h"
#include "tests/support/scratch.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/socket.h>

#define HERE      "127.0.0.1"
#define ELSEWHERE "192.0.2.1" /* on the loopback interface too */

enum { SKIPPED = 77 };

struct connection {
    int caller, server;
};

static struct sockaddr_in address_of(const char *host)
{
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_addr = {inet_addr(host)}};
}

static int bound_to(const char *host, int type)
{
    const struct sockaddr_in at = address_of(host);
    const int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&at, sizeof at), 0);
    return fd;
}

/* The listener is closed again, so it does not count against this process. */
static struct connection connect_to(const char *host)
{
    struct sockaddr_in at;
    const int listener = bound_to(host, SOCK_STREAM), caller = bound_to(HERE, SOCK_STREAM);
    assert_false(listen(listener, 1) ||
                 getsockname(listener, (struct sockaddr *)&at, &(socklen_t){sizeof at}) ||
                 connect(caller, (const struct sockaddr *)&at, sizeof at));
    const struct connection c = {caller, accept(listener, NULL, NULL)};
    assert_false(c.server < 0 || close(listener));
    return c;
}

static void hang_up(struct connection c)
{
    assert_false(close(c.caller) || close(c.server));
}

/* It closes the socket. */
static void expect_relay_while_open(int fd)
{
    const struct connection c = connect_to(HERE);
    assert_false(caller_is_direct(c.server));
    assert_int_equal(close(fd), 0);
    assert_true(caller_is_direct(c.server));
    hang_up(c);
}

static void a_caller_may_have_other_connections_within_the_host(void **)
{
    const struct connection c = connect_to(HERE), other = connect_to("127.0.0.2");
    assert_true(caller_is_direct(c.server));
    hang_up(c);
    hang_up(other);
}

/* As that of `ssh -R`, which listens nowhere on this host. */
static void a_tunnel_to_another_host_is_a_relay(void **)
{
    const struct connection tunnel = connect_to(ELSEWHERE);
    expect_relay_while_open(tunnel.caller);
    assert_int_equal(close(tunnel.server), 0);
}

static void a_caller_that_listens_or_takes_datagrams_is_a_relay(void **)
{
    const int listener = bound_to(HERE, SOCK_STREAM);
    assert_int_equal(listen(listener, 1), 0);
    expect_relay_while_open(listener);
    expect_relay_while_open(bound_to(HERE, SOCK_DGRAM));
}

static void a_caller_that_has_gone_is_not_direct(void **)
{
    const struct connection c = connect_to(HERE);
    assert_int_equal(close(c.caller), 0);
    assert_false(caller_is_direct(c.server));
    assert_int_equal(close(c.server), 0);
}

static bool isolate(void)
{
    const unsigned uid = getuid();
    if (unshare(CLONE_NEWUSER | CLONE_NEWNET)) return false;
    const int map = open("/proc/self/uid_map", O_WRONLY | O_CLOEXEC);
    return map >= 0 && dprintf(map, "0 %u 1", uid) > 0 && !close(map) &&
           /* NOLINTNEXTLINE(cert-env33-c): a constant */
           !system("PATH=$PATH:/usr/sbin:/sbin; ip link set lo up && ip address add " ELSEWHERE " dev lo");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_caller_may_have_other_connections_within_the_host),
        cmocka_unit_test(a_tunnel_to_another_host_is_a_relay),
        cmocka_unit_test(a_caller_that_listens_or_takes_datagrams_is_a_relay),
        cmocka_unit_test(a_caller_that_has_gone_is_not_direct),
    };
    if (isolate()) return cmocka_run_group_tests(tests, NULL, NULL);
    puts("[  SKIPPED ] all (needs user and network namespaces, and the ip command)");
    (void)fflush(stdout);
    _exit(SKIPPED);
}
