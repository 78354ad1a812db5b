/* natpmp.c: port mapping by NAT-PMP (RFC 6886). */
#include "services/lan/lan.h"

#include <natpmp.h>
#include <poll.h>
#include <unistd.h>

enum { TRIES = 4 /* the library would go on for two minutes */, ANNOUNCEMENT_PORT = 5350 };

static natpmp_t client;

static bool open_router(const struct route *route)
{
    if (initnatpmp(&client, 1, route->router.s_addr) == 0) return true;
    if (client.s > 0) (void)closenatpmp(&client);
    return false;
}

static void close_router(void)
{
    (void)closenatpmp(&client);
}

/* Returns 0 or the library's error.  A late response to an earlier request is skipped. */
static int await_response(uint16_t type, natpmpresp_t *response)
{
    while (client.try_number <= TRIES) {
        struct timeval left = {0, 0};
        (void)getnatpmprequesttimeout(&client, &left);
        long left_ms = left.tv_sec * 1000 + left.tv_usec / 1000 + 1;
        (void)poll(&(struct pollfd){.fd = client.s, .events = POLLIN}, 1, left_ms > 0 ? (int)left_ms : 0);
        int rc = readnatpmpresponseorretry(&client, response);
        if (rc == 0 && response->type != type)
            client.has_pending_request = 1;
        else if (rc != NATPMP_TRYAGAIN)
            return rc;
    }
    return NATPMP_ERR_NOGATEWAYSUPPORT;
}

static bool outside(struct in_addr *address)
{
    natpmpresp_t response;
    int rc = sendpublicaddressrequest(&client) < 0 ? NATPMP_ERR_SENDERR : await_response(NATPMP_RESPTYPE_PUBLICADDRESS, &response);
    *address = rc ? (struct in_addr){0} : response.pnu.publicaddress.addr;
    return !rc || rc == NATPMP_ERR_NETWORKFAILURE;
}

static uint16_t request(bool udp, uint16_t inside, uint16_t wanted, uint32_t lease_s)
{
    natpmpresp_t response;
    if (sendnewportmappingrequest(&client, udp ? NATPMP_PROTOCOL_UDP : NATPMP_PROTOCOL_TCP, inside, wanted, lease_s) < 0) return 0;
    if (await_response(udp ? NATPMP_RESPTYPE_UDPPORTMAPPING : NATPMP_RESPTYPE_TCPPORTMAPPING, &response)) return 0;
    return response.pnu.newportmapping.lifetime ? response.pnu.newportmapping.mappedpublicport : 0;
}

static uint16_t map(bool udp, uint16_t inside, uint16_t wanted)
{
    return request(udp, inside, wanted, LEASE_S);
}

static void unmap(bool udp, uint16_t inside, uint16_t outside_port)
{
    (void)outside_port;
    (void)request(udp, inside, 0, 0);
}

const struct mapping_protocol natpmp_protocol = {"natpmp", open_router, outside, map, unmap, close_router};

/* Every host is a member of the group of all hosts without joining it. */
int natpmp_listen(void)
{
    const struct sockaddr_in group = {.sin_family = AF_INET, .sin_port = htons(ANNOUNCEMENT_PORT), .sin_addr = {htonl(INADDR_ALLHOSTS_GROUP)}};
    int fd = socket(AF_INET, SOCK_DGRAM, 0), on = 1;
    if (fd < 0) return -1;
    if (!setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) && !bind(fd, (const struct sockaddr *)&group, sizeof group)) return fd;
    (void)close(fd);
    return -1;
}
