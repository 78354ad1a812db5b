/* route.c: libnatpmp would read the router's address from /proc/net, which this process cannot open. */
#include "services/lan/lan.h"

#include <linux/rtnetlink.h>
#include <unistd.h>

/* Only the kernel is asked, so any address outside the local networks will do.  This one is reserved for documentation. */
#define SOME_PUBLIC_ADDRESS 0xcb007101 /* 203.0.113.1 */

bool route_find(struct route *out)
{
    const struct {
        struct nlmsghdr header;
        struct rtmsg route;
        struct rtattr attribute;
        uint32_t destination;
    } request = {.header = {.nlmsg_len = sizeof request, .nlmsg_type = RTM_GETROUTE, .nlmsg_flags = NLM_F_REQUEST},
                 .route = {.rtm_family = AF_INET, .rtm_dst_len = 32},
                 .attribute = {.rta_len = RTA_LENGTH(4), .rta_type = RTA_DST},
                 .destination = htonl(SOME_PUBLIC_ADDRESS)};
    struct {
        struct nlmsghdr header;
        struct rtmsg route;
        uint8_t attributes[1024];
    } reply;
    *out = (struct route){.router = {0}};
    int fd = socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE);
    if (fd < 0) return false;
    ssize_t len = send(fd, &request, sizeof request, 0) > 0 ? recv(fd, &reply, sizeof reply, 0) : -1;
    (void)close(fd);
    len -= (ssize_t)NLMSG_LENGTH(sizeof reply.route);
    if (len < 0 || reply.header.nlmsg_type != RTM_NEWROUTE) return false;
    struct rtattr a;
    for (size_t at = 0; at + RTA_LENGTH(4) <= (size_t)len; at += RTA_ALIGN(a.rta_len)) {
        memcpy(&a, reply.attributes + at, sizeof a);
        if (a.rta_len < sizeof a) break;
        if (a.rta_type == RTA_GATEWAY) memcpy(&out->router, reply.attributes + at + sizeof a, 4);
        if (a.rta_type == RTA_PREFSRC) memcpy(&out->own, reply.attributes + at + sizeof a, 4);
    }
    return out->router.s_addr && out->own.s_addr;
}
