#include "net/proxy/outbound.h"

#include "net/mux/join.h"
#include "net/mux/watch.h"
#include "net/proxy/destinations.h"
#include "net/proxy/rewrite.h"
#include "net/rate.h"
#include "net/rpc/resolve.h"

#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/queue.h>
#include <unistd.h>

enum {
    ADDRESSES_MAX = 8,
    NEXT_ADDRESS_MS = 3000,
    KEEPALIVE_S = 120,
    HTTP_PORT = 80,
    LINE_CAP = 512,
    LAN_BITS = 64
};

static const struct rate_limit call_rate = {OUTBOUND_RATE, 1000, 4 * OUTBOUND_RATE},
                               line_rate = {10, 1000, 100};

enum phase { READING, RESOLVING, CONNECTING, SENDING_HEAD, JOINED };

struct call {
    struct outbound_proxy *proxy;
    LIST_ENTRY(call) link;
    enum phase phase;
    struct mux_pump pump;
    struct fd_watch watch;
    uv_timer_t deadline;
    size_t scanned;
    char name[DESTINATION_HOST_CAP + sizeof ":65535"];
    struct dsdn_text head; /* empty for CONNECT */
    size_t head_sent;
    struct dsdn_resolve *resolve;
    struct ip_port addresses[ADDRESSES_MAX]; /* those that have passed the check */
    size_t address_cnt, tried_cnt;
};

struct outbound_proxy {
    struct outbound_options options;
    char *wanted, *allowed;
    LIST_HEAD(, call) calls;
    unsigned call_cnt;
    struct rate started, logged;
};

/* ---- ending ---- */

static void on_closed(uv_handle_t *deadline)
{
    free(deadline->data);
}

static void close_socket(struct call *c)
{
    fd_watch_end(&c->watch);
    if (c->pump.fd >= 0) (void)close(c->pump.fd);
    c->pump.fd = -1;
}

static void end(struct call *c)
{
    close_socket(c);
    mux_reset(c->pump.stream, MUX_FAILED, NULL);
    dsdn_resolve_free(c->resolve);
    dsdn_text_free(&c->head);
    LIST_REMOVE(c, link);
    c->proxy->call_cnt--;
    uv_close((uv_handle_t *)&c->deadline, on_closed);
}

/* Most clients show only the status of a CONNECT, so the reason also goes to the log. */
static void refuse_stream(struct outbound_proxy *p, struct mux_stream *s, const char *name,
                          const char *status, const char *why)
{
    char line[LINE_CAP], response[2 * LINE_CAP];
    (void)snprintf(line, sizeof line, "outbound call%s%s %s: %s", *name ? " to " : "", name,
                   *status == '4' ? "refused" : "failed", why);
    (void)snprintf(
        response, sizeof response,
        "HTTP/1.1 %s\r\nContent-Type: text/plain\r\nContent-Length: %zu\r\nConnection: close\r\n\r\n%s\n",
        status, strlen(line) + 1, line);
    (void)mux_write(s, response, strlen(response));
    mux_close(s);
    if (rate_take(&p->logged, line_rate, 1, uv_now(p->options.loop))) p->options.log(p->options.self, line);
}

static void refuse(struct call *c, const char *status, const char *why)
{
    refuse_stream(c->proxy, c->pump.stream, c->name, status, why);
    c->pump.stream = NULL;
    end(c);
}

static void watch(struct call *c, int fd, int events)
{
    if (!fd_watch_set(&c->watch, fd, events)) end(c);
}

/* ---- the connection ---- */

static void pump(struct call *c, bool readable)
{
    int events = mux_pump(&c->pump, readable);
    if (events == MUX_PUMP_DONE)
        end(c);
    else
        watch(c, c->pump.fd, events);
}

static void join(struct call *c)
{
    static const char established[] = "HTTP/1.1 200 Connection established\r\n\r\n";
    if (!c->head.len) (void)mux_write(c->pump.stream, established, sizeof established - 1);
    (void)uv_timer_stop(&c->deadline);
    c->phase = JOINED;
    pump(c, false);
}

static void send_head(struct call *c)
{
    ssize_t sent =
        c->head.len ? send(c->pump.fd, c->head.bytes + c->head_sent, c->head.len - c->head_sent, MSG_NOSIGNAL)
                    : 0;
    c->phase = SENDING_HEAD;
    if (sent > 0) c->head_sent += (size_t)sent;
    if (c->head_sent == c->head.len)
        join(c);
    else if (sent < 0 && errno != EAGAIN && errno != EINTR)
        refuse(c, "502 Bad Gateway", strerrordesc_np(errno));
}

/* Returns 0 or an errno value. */
static int start_connecting(struct call *c, const struct ip_port *address)
{
    struct sockaddr_storage to;
    socklen_t len = ip_to_socket(address, &to);
    close_socket(c);
    int fd = c->pump.fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) return errno;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &(int){KEEPALIVE_S}, sizeof(int));
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
    return connect(fd, (const struct sockaddr *)&to, len) == 0 || errno == EINPROGRESS ? 0 : errno;
}

static void on_deadline(uv_timer_t *deadline);

/* failure: the errno value of the previous address. */
static void try_next_address(struct call *c, int failure)
{
    while (failure && c->tried_cnt < c->address_cnt)
        failure = start_connecting(c, &c->addresses[c->tried_cnt++]);
    if (failure) {
        refuse(c, failure == ETIMEDOUT ? "504 Gateway Timeout" : "502 Bad Gateway", strerrordesc_np(failure));
        return;
    }
    c->phase = CONNECTING;
    (void)uv_timer_start(&c->deadline, on_deadline,
                         c->tried_cnt < c->address_cnt ? NEXT_ADDRESS_MS : OUTBOUND_CONNECT_MS, 0);
    watch(c, c->pump.fd, POLLOUT);
}

static void check_connected(struct call *c)
{
    int failure = 0;
    if (getsockopt(c->pump.fd, SOL_SOCKET, SO_ERROR, &failure, &(socklen_t){sizeof failure}) != 0)
        failure = errno;
    if (failure)
        try_next_address(c, failure);
    else
        send_head(c);
}

/* ---- the address ---- */

/* DHCPv6 gives an interface a /128, although its neighbours are in the /64. */
static unsigned prefix_bits(const struct ifaddrs *i)
{
    const struct ip_port mask = ip_from_socket(i->ifa_netmask);
    bool v4 = i->ifa_addr->sa_family == AF_INET;
    unsigned bits = v4 ? 96 : 0;
    while (bits < (v4 ? 128 : LAN_BITS) && mask.ip[bits / 8] & 0x80 >> bits % 8) bits++;
    return bits;
}

static bool is_attached(const struct ifaddrs *i, const struct ip_port *address)
{
    for (; i; i = i->ifa_next) {
        if (!i->ifa_addr || !i->ifa_netmask ||
            i->ifa_addr->sa_family != (ip_is_v4(address) ? AF_INET : AF_INET6))
            continue;
        const struct ip_port own = ip_from_socket(i->ifa_addr),
                             peer = i->ifa_dstaddr ? ip_from_socket(i->ifa_dstaddr) : own;
        if (destination_in_subnet(address->ip, own.ip, prefix_bits(i)) ||
            destination_in_subnet(address->ip, peer.ip, prefix_bits(i)))
            return true;
    }
    return false;
}

/* A local route gives a host addresses that no interface lists.  Connecting a UDP socket sends nothing. */
static bool is_routed_to_self(const struct ip_port *address)
{
    struct sockaddr_storage at;
    socklen_t len = ip_to_socket(address, &at);
    int fd = socket(at.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) return errno != EAFNOSUPPORT;
    bool routed = connect(fd, (const struct sockaddr *)&at, len) == 0 &&
                  getsockname(fd, (struct sockaddr *)&at, &len) == 0;
    (void)close(fd);
    const struct ip_port source = ip_from_socket((const struct sockaddr *)&at);
    return routed && memcmp(source.ip, address->ip, 16) == 0;
}

/* Keeps the addresses that may be called, and returns what the last other one is. */
static const char *keep_addresses(struct call *c, const struct addrinfo *found,
                                  const struct ifaddrs *interfaces)
{
    const struct outbound_options *o = &c->proxy->options;
    const char *refused = "no address";
    for (; found && c->address_cnt < ADDRESSES_MAX; found = found->ai_next) {
        const struct ip_port address = ip_from_socket(found->ai_addr);
        const char *class = destination_class(&address);
        if (!class && (is_attached(interfaces, &address) || is_routed_to_self(&address) ||
                       (o->is_own && o->is_own(o->self, &address))))
            class = "an address in the node's own network";
        if (class)
            refused = class;
        else
            c->addresses[c->address_cnt++] = address;
    }
    return refused;
}

static void check_addresses(struct call *c, const struct addrinfo *found)
{
    struct ifaddrs *interfaces;
    char why[80];
    if (getifaddrs(&interfaces) != 0) {
        refuse(c, "502 Bad Gateway", "the node cannot list its own addresses");
        return;
    }
    (void)snprintf(why, sizeof why, "the host has %s", keep_addresses(c, found, interfaces));
    freeifaddrs(interfaces);
    if (c->address_cnt)
        try_next_address(c, EHOSTUNREACH);
    else
        refuse(c, "403 Forbidden", why);
}

static void check_resolved(struct call *c)
{
    const struct addrinfo *found;
    const char *why;
    c->phase = RESOLVING;
    if (!dsdn_resolve_over(c->resolve, &found, &why))
        watch(c, dsdn_resolve_fd(c->resolve), POLLIN);
    else if (found)
        check_addresses(c, found);
    else
        refuse(c, "502 Bad Gateway", why);
}

/* ---- the request ---- */

/* Returns NULL, or what is wrong with it. */
static const char *read_target(struct call *c, const struct message *m, struct destination *to)
{
    const char *target = m->head.target;
    struct message_body body;
    if (strcmp(m->head.method, "CONNECT") == 0)
        return destination_parse(target, strlen(target), 0, to) ? NULL : "CONNECT needs HOST:PORT";
    if (strncasecmp(target, "http://", strlen("http://")) != 0)
        return "the proxy takes http:// URLs; for https:// the HTTP client must use CONNECT";
    const char *host = target + strlen("http://"), *why = message_framing(&m->head, &body);
    size_t len = strcspn(host, "/?");
    if (why) return why;
    if (!destination_parse(host, len, HTTP_PORT, to)) return "the URL has no valid host";
    rewrite_outbound(m, &body, (struct dsdn_view){(const uint8_t *)host, len}, host + len, &c->head);
    return c->head.failed ? "out of memory" : NULL;
}

/* A name is resolved only if it is allowed, because a DNS query can carry data too. */
static void check_destination(struct call *c, const struct destination *to)
{
    struct outbound_proxy *p = c->proxy;
    (void)snprintf(c->name, sizeof c->name, "%s:%u", to->host, to->port);
    if (!destinations_contain(p->wanted, to))
        refuse(c, "403 Forbidden", "the service's `outbound` list does not have this host and port");
    else if (!*p->allowed)
        refuse(c, "403 Forbidden", "the node's operator allows no outbound calls");
    else if (!destinations_contain(p->allowed, to))
        refuse(c, "403 Forbidden", "the node's operator does not allow this host and port");
    else if (!rate_take(&p->started, call_rate, 1, uv_now(p->options.loop)))
        refuse(c, "429 Too Many Requests", "the service opens more than 50 connections a second");
    else if (dsdn_resolve_new(c->name, &c->resolve, NULL))
        refuse(c, "502 Bad Gateway", "out of memory");
    else
        check_resolved(c);
}

static void read_request(struct call *c)
{
    struct mux_stream *s = c->pump.stream;
    struct dsdn_view in;
    struct destination to = {.port = 0};
    const char *why = "the request's head exceeds 16 KiB";
    in.len = mux_peek(s, &in.bytes);
    size_t len = message_head_len(in, &c->scanned);
    if (!len && in.len < MESSAGE_HEAD_MAX) {
        if (mux_is_finished(s)) end(c);
        return;
    }
    struct message *m = len ? message_parse((struct dsdn_view){in.bytes, len}, true, &why) : NULL;
    if (m) why = read_target(c, m, &to);
    free(m);
    mux_consume(s, len);
    if (why)
        refuse(c, "400 Bad Request", why);
    else
        check_destination(c, &to);
}

/* ---- events ---- */

/* A call that is given up while it resolves keeps its place, which bounds the resolver's threads. */
static void on_stream(void *self, struct mux_stream *s)
{
    struct call *c = self;
    if (c->phase == READING)
        read_request(c);
    else if (c->phase == JOINED)
        pump(c, false);
    else if (c->phase != RESOLVING && mux_code(s))
        end(c);
}

static void on_ready(void *self, bool readable)
{
    struct call *c = self;
    switch (c->phase) {
    case READING: return;
    case RESOLVING: check_resolved(c); return;
    case CONNECTING: check_connected(c); return;
    case SENDING_HEAD: send_head(c); return;
    case JOINED: pump(c, readable); return;
    }
}

static void on_deadline(uv_timer_t *deadline)
{
    struct call *c = deadline->data;
    if (c->phase == CONNECTING)
        try_next_address(c, ETIMEDOUT);
    else if (c->phase == READING)
        refuse(c, "408 Request Timeout", "no HTTP request came within 15 seconds");
    else
        refuse(c, "504 Gateway Timeout",
               c->phase == RESOLVING ? "the name was not resolved in time" : "the host does not read");
}

void outbound_proxy_accept(struct outbound_proxy *p, struct mux_stream *s)
{
    struct call *c = p->call_cnt < OUTBOUND_CONNECTIONS ? malloc(sizeof *c) : NULL;
    if (!c) {
        refuse_stream(p, s, "", "429 Too Many Requests", "a service may have at most 64 connections open");
        return;
    }
    *c = (struct call){.proxy = p,
                       .pump = {.stream = s, .fd = -1},
                       .watch = {.loop = p->options.loop, .ready = on_ready, .self = c}};
    dsdn_text_init(&c->head, 2 * MESSAGE_HEAD_MAX, 0);
    LIST_INSERT_HEAD(&p->calls, c, link);
    p->call_cnt++;
    (void)uv_timer_init(p->options.loop, &c->deadline);
    c->deadline.data = c;
    (void)uv_timer_start(&c->deadline, on_deadline, OUTBOUND_CONNECT_MS, 0);
    mux_watch(s, on_stream, c);
    read_request(c);
}

struct outbound_proxy *outbound_proxy_new(const struct outbound_options *options)
{
    struct outbound_proxy *p = calloc(1, sizeof *p);
    if (!p) return NULL;
    p->options = *options;
    p->wanted = strdup(options->wanted ? options->wanted : "");
    p->allowed = strdup(options->allowed ? options->allowed : "");
    if (p->wanted && p->allowed) return p;
    outbound_proxy_free(p);
    return NULL;
}

void outbound_proxy_free(struct outbound_proxy *p)
{
    if (!p) return;
    while (!LIST_EMPTY(&p->calls)) end(LIST_FIRST(&p->calls));
    free(p->wanted);
    free(p->allowed);
    free(p);
}
