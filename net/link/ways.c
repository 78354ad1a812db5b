/* ways.c: the table of ways, their notation, and TCP. */
#include "net/link/way.h"

#include "net/link/punch.h"
#include "net/link/quic.h"

#include "net/link/relay.h"
#include "net/link/websocket.h"

#include <errno.h>
#include <stdio.h>

static void *tcp_start(const struct way_request *request, const char **why)
{
    struct sockaddr_storage to;
    struct connection *c;
    socklen_t len = ip_to_socket(&request->address, &to);
    if (to.ss_family == AF_INET6) ((struct sockaddr_in6 *)&to)->sin6_scope_id = request->interface;
    if (connection_dial_socket((struct sockaddr *)&to, len, request->protocol, request->identity, &c, NULL)) *why = strerrordesc_np(errno);
    return c;
}

static enum connection_state tcp_advance(void *attempt, struct way_step *step)
{
    step->connection = attempt;
    return CONNECTION_OPEN;
}

static void tcp_end(void *attempt)
{
    (void)attempt;
}

static const struct way tcp_way = {.start = tcp_start, .advance = tcp_advance, .end = tcp_end};

static const struct way *const ways[WAY_CNT] = {
    [WAY_TCP] = &tcp_way,
    [WAY_QUIC] = &quic_way,
    [WAY_RELAY] = &relay_way,
    [WAY_WEBSOCKET] = &websocket_way,
};

const struct way *way_find(enum connection_way way)
{
    return way != WAY_QUIC || quic_is_built() ? ways[way] : NULL;
}

const char *connection_multiaddr(const struct connection_remote *remote, char out[CONNECTION_MULTIADDR_CAP])
{
    static const char *const endings[WAY_CNT] = {[WAY_TCP] = "", [WAY_QUIC] = "/quic-v1", [WAY_WEBSOCKET] = "/ws", [WAY_RELAY] = "/p2p-circuit"};
    char ip[IP_TEXT_CAP];
    bool v6 = *ip_format(&remote->address, ip) == '[';
    *(strrchr(ip, ':') - v6) = 0;
    (void)snprintf(out, CONNECTION_MULTIADDR_CAP, "/ip%d/%s/%s/%u%s", v6 ? 6 : 4, ip + v6, remote->way == WAY_QUIC ? "udp" : "tcp",
                   remote->address.port, endings[remote->way]);
    return out;
}
