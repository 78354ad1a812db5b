/* link: --wrap=socket --wrap=send --wrap=recv */
/* How dsdn-lan reads the kernel's answer about its route.  route.c belongs to no library, so its source is
 * included. */
#include "tests/support/scratch.h"

#include "services/lan/route.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/support/fail_call.h"

static struct {
    struct nlmsghdr header;
    struct rtmsg route;
    struct {
        struct rtattr head;
        uint32_t value;
    } attributes[3];
} answer = {.attributes = {{{5, RTA_PREF}, 1}, {{8, RTA_GATEWAY}, 2}, {{8, RTA_PREFSRC}, 3}}};
static ssize_t answer_len;
static int descriptor;

INSTEAD(int, socket, (int family, int type, int protocol))
{
    assert_true(family == AF_NETLINK && type == SOCK_RAW && protocol == NETLINK_ROUTE);
    return descriptor = dup(STDERR_FILENO);
}

INSTEAD(ssize_t, send, (int fd, const void *bytes, size_t len, int flags))
{
    const struct nlmsghdr *request = bytes;
    (void)fd, (void)flags;
    assert_true(request->nlmsg_len == len && request->nlmsg_type == RTM_GETROUTE);
    const struct rtmsg *route = (const void *)(request + 1);
    const struct rtattr *attribute = (const void *)(route + 1);
    assert_true(request->nlmsg_flags == NLM_F_REQUEST && route->rtm_family == AF_INET &&
                route->rtm_dst_len == 32);
    assert_true(attribute->rta_len == 8 && attribute->rta_type == RTA_DST);
    assert_memory_equal((const char *)bytes + len - 4, ((uint8_t[]){203, 0, 113, 1}), 4);
    return (ssize_t)len;
}

INSTEAD(ssize_t, recv, (int fd, void *out, size_t cap, int flags))
{
    (void)fd, (void)cap, (void)flags;
    memcpy(out, &answer, sizeof answer);
    return answer_len;
}

static void a_route_needs_a_router_and_an_own_address(void **state)
{
    static const struct {
        ssize_t len;
        uint16_t type, first_len, second_type;
        uint32_t router, own;
    } cases[] = {{sizeof answer, RTM_NEWROUTE, 5, RTA_GATEWAY, 2, 3},
                 {sizeof answer - 1, RTM_NEWROUTE, 5, RTA_GATEWAY, 2, 0},
                 {sizeof answer, RTM_NEWROUTE, 5, RTA_OIF, 0, 3},
                 {sizeof answer, RTM_NEWROUTE, 0, RTA_GATEWAY, 0, 0},
                 {sizeof answer, NLMSG_ERROR, 5, RTA_GATEWAY, 0, 0},
                 {sizeof answer, RTM_DELROUTE, 5, RTA_GATEWAY, 0, 0},
                 {-1, RTM_NEWROUTE, 5, RTA_GATEWAY, 0, 0}};
    struct route route;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        answer_len = cases[i].len;
        answer.header.nlmsg_type = cases[i].type;
        answer.attributes[0].head.rta_len = cases[i].first_len;
        answer.attributes[1].head.rta_type = cases[i].second_type;
        assert_int_equal(route_find(&route), i == 0);
        assert_true(route.router.s_addr == cases[i].router && route.own.s_addr == cases[i].own);
        assert_int_equal(fcntl(descriptor, F_GETFD), -1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_route_needs_a_router_and_an_own_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
