/* connections.c: joins streams to TCP connections: to the program's port, and from it to the proxy's.
 * For a connection that redirect.c has led there, the guest asks the node's proxy for a tunnel. */
#include "products/compute/guest/service/service.h"

#include "net/mux/join.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

enum { OUTBOUND_MAX = 256, SOCKET_FLAGS = SOCK_NONBLOCK | SOCK_CLOEXEC };

static const char not_listening[] = "the service is not listening on its port";

enum phase { CONNECTING, AWAITING_TUNNEL, JOINED };

struct connection {
    struct service *s;
    struct mux_pump pump;
    struct listener to; /* no port: it is outbound */
    enum phase phase;
};

/* Returns like mux_pump.  Repeating connect tells how the first call went. */
static int establish(struct connection *c)
{
    if (connect(c->pump.fd, &c->to.address.any, sizeof c->to.address) == 0 || errno == EISCONN) {
        c->phase = JOINED;
        return mux_pump(&c->pump, false);
    }
    if ((errno == EINPROGRESS || errno == EALREADY) && !mux_is_closed(c->pump.stream)) return POLLOUT;
    bool refused = errno == ECONNREFUSED;
    mux_reset(c->pump.stream, refused ? MUX_UNAVAILABLE : MUX_BUSY,
              refused ? not_listening : "the service accepts no more connections");
    if (refused) program_lost_port(c->s);
    return MUX_PUMP_DONE;
}

/* The program's connect has succeeded already, so a reset is all that can tell it of a failure. */
static void reset_on_close(int fd)
{
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
}

/* Returns like mux_pump.  The node logs why it refuses. */
static int await_tunnel(struct connection *c)
{
    static const char granted[] = "HTTP/1.1 200 ", blank_line[] = "\r\n\r\n";
    const uint8_t *bytes;
    const size_t len = mux_peek(c->pump.stream, &bytes);
    const uint8_t *end = len ? memmem(bytes, len, blank_line, strlen(blank_line)) : NULL;
    if (!end && !mux_is_finished(c->pump.stream)) return 0;
    if (!end || len < strlen(granted) || memcmp(bytes, granted, strlen(granted)) != 0) {
        reset_on_close(c->pump.fd);
        mux_reset(c->pump.stream, MUX_FAILED, NULL);
        return MUX_PUMP_DONE;
    }
    mux_consume(c->pump.stream, (size_t)(end - bytes) + strlen(blank_line));
    c->phase = JOINED;
    return mux_pump(&c->pump, false);
}

static void advance(void *self, bool readable)
{
    struct connection *c = self;
    int events = c->phase == JOINED       ? mux_pump(&c->pump, readable)
                 : c->phase == CONNECTING ? establish(c)
                                          : await_tunnel(c);
    if (events != MUX_PUMP_DONE) {
        loop_watch(c->pump.fd, events, advance, c);
        return;
    }
    if (!c->to.port) c->s->outbound_cnt--;
    loop_close_fd(&c->pump.fd);
    free(c);
}

static void on_stream(void *self, struct mux_stream *stream)
{
    (void)stream;
    advance(self, false);
}

static void join(struct service *s, struct mux_stream *stream, int fd, struct listener to, enum phase phase)
{
    struct connection *c = must(malloc(sizeof *c));
    *c = (struct connection){s, {.stream = stream, .fd = fd}, to, phase};
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    mux_watch(stream, on_stream, c);
    advance(c, false);
}

void connect_accept(struct service *s, struct mux_stream *stream)
{
    int fd = s->listener.port ? socket(s->listener.address.any.sa_family, SOCK_STREAM | SOCKET_FLAGS, 0) : -1;
    if (fd >= 0)
        join(s, stream, fd, s->listener, CONNECTING);
    else if (s->listener.port)
        mux_reset(stream, MUX_BUSY, "the service has too many connections");
    else
        mux_reset(stream, MUX_UNAVAILABLE, not_listening);
}

/* Returns false if there is no stream. */
static bool call_out(struct service *s, int fd)
{
    struct sockaddr_in reached = {0};
    char request[2 * HOST_CAP + 64];
    if (getsockname(fd, (struct sockaddr *)&reached, &(socklen_t){sizeof reached}) != 0) return false;
    const struct target to = address_meaning(reached.sin_addr.s_addr);
    if (!to.host && address_is_target(reached.sin_addr.s_addr)) return false;
    struct mux_stream *stream = mux_open(s->mux, DSDN_GUEST_STREAM_OUTBOUND, NULL, 0);
    if (!stream) return false;
    if (to.host)
        (void)mux_write(stream, request, /* a new stream takes it all */
                        (size_t)snprintf(request, sizeof request, "CONNECT %s:%u HTTP/1.1\r\nHost: %s:%u\r\n\r\n",
                                         to.host, to.port, to.host, to.port));
    s->outbound_cnt++;
    join(s, stream, fd, (struct listener){0}, to.host ? AWAITING_TUNNEL : JOINED);
    return true;
}

/* At a limit, connections wait in the kernel until proxy_resume. */
static void on_proxy(void *self, bool readable)
{
    struct service *s = self;
    int fd = readable && s->outbound_cnt < OUTBOUND_MAX ? accept4(s->proxy, NULL, NULL, SOCKET_FLAGS) : -1;
    if (fd >= 0 && call_out(s, fd)) return;
    if (fd >= 0) reset_on_close(fd);
    close_fd(&fd);
    loop_watch(s->proxy, 0, NULL, NULL);
}

void proxy_resume(struct service *s)
{
    loop_watch(s->proxy, POLLIN, on_proxy, s);
}

bool proxy_listen(struct service *s)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(PROXY_PORT), .sin_addr = {htonl(INADDR_ANY)}};
    s->proxy = socket(AF_INET, SOCK_STREAM | SOCKET_FLAGS, 0);
    return s->proxy >= 0 && bind(s->proxy, (const struct sockaddr *)&address, sizeof address) == 0 &&
           listen(s->proxy, OUTBOUND_MAX) == 0;
}
