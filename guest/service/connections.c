/* connections.c: joins streams to TCP connections: to the program's port, and from it to the proxy's. */
#include "guest/service/service.h"

#include "net/mux/join.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>

enum { OUTBOUND_MAX = 256, SOCKET_FLAGS = SOCK_NONBLOCK | SOCK_CLOEXEC };

static const char not_listening[] = "the service is not listening on its port";

struct connection {
    struct service *s;
    struct mux_pump pump;
    struct listener to; /* no port: it is outbound */
    bool connected;
};

/* Returns like mux_pump.  Repeating connect tells how the first call went. */
static int establish(struct connection *c)
{
    c->connected = connect(c->pump.fd, &c->to.address.any, sizeof c->to.address) == 0 || errno == EISCONN;
    if (c->connected) return mux_pump(&c->pump, false);
    if ((errno == EINPROGRESS || errno == EALREADY) && !mux_is_closed(c->pump.stream)) return POLLOUT;
    bool refused = errno == ECONNREFUSED;
    mux_reset(c->pump.stream, refused ? MUX_UNAVAILABLE : MUX_BUSY,
              refused ? not_listening : "the service accepts no more connections");
    if (refused) program_lost_port(c->s);
    return MUX_PUMP_DONE;
}

static void advance(void *self, bool readable)
{
    struct connection *c = self;
    int events = c->connected ? mux_pump(&c->pump, readable) : establish(c);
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

static void join(struct service *s, struct mux_stream *stream, int fd, struct listener to)
{
    struct connection *c = must(malloc(sizeof *c));
    *c = (struct connection){s, {.stream = stream, .fd = fd}, to, !to.port};
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    mux_watch(stream, on_stream, c);
    advance(c, false);
}

void connect_accept(struct service *s, struct mux_stream *stream)
{
    int fd = s->listener.port ? socket(s->listener.address.any.sa_family, SOCK_STREAM | SOCKET_FLAGS, 0) : -1;
    if (fd >= 0)
        join(s, stream, fd, s->listener);
    else if (s->listener.port)
        mux_reset(stream, MUX_BUSY, "the service has too many connections");
    else
        mux_reset(stream, MUX_UNAVAILABLE, not_listening);
}

/* At a limit, connections wait in the kernel until proxy_resume. */
static void on_proxy(void *self, bool readable)
{
    struct service *s = self;
    int fd = readable && s->outbound_cnt < OUTBOUND_MAX ? accept4(s->proxy, NULL, NULL, SOCKET_FLAGS) : -1;
    struct mux_stream *stream = fd < 0 ? NULL : mux_open(s->mux, DSDN_GUEST_STREAM_OUTBOUND, NULL, 0);
    if (stream) {
        s->outbound_cnt++;
        join(s, stream, fd, (struct listener){0});
    } else {
        close_fd(&fd);
        loop_watch(s->proxy, 0, NULL, NULL);
    }
}

void proxy_resume(struct service *s)
{
    loop_watch(s->proxy, POLLIN, on_proxy, s);
}

bool proxy_listen(struct service *s)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(PROXY_PORT), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    s->proxy = socket(AF_INET, SOCK_STREAM | SOCKET_FLAGS, 0);
    return s->proxy >= 0 && bind(s->proxy, (const struct sockaddr *)&address, sizeof address) == 0 &&
           listen(s->proxy, OUTBOUND_MAX) == 0;
}
