/* websocket_way.c: dials a WebSocket at /p2p, and starts TLS inside it. */
#include "net/link/websocket.h"

#include <errno.h>
#include <stdlib.h>

struct attempt {
    const struct way_request *request;
    struct connection_stream stream; /* fd -1: a connection has taken it */
};

static void end(void *attempt)
{
    struct attempt *a = attempt;
    if (a->stream.fd >= 0) connection_stream_close(&a->stream);
    free(a);
}

static void *start(const struct way_request *request, const char **why)
{
    struct sockaddr_storage to;
    socklen_t len = ip_to_socket(&request->address, &to);
    struct attempt *a = malloc(sizeof *a);
    *why = "out of memory";
    if (!a) return NULL;
    if (to.ss_family == AF_INET6) ((struct sockaddr_in6 *)&to)->sin6_scope_id = request->interface;
    int fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    *a = (struct attempt){request, {.fd = fd, .remote.address = request->address}};
    if (fd < 0 || (connect(fd, (struct sockaddr *)&to, len) != 0 && errno != EINPROGRESS))
        *why = strerrordesc_np(errno);
    else if (websocket_client(&a->stream))
        return a;
    end(a);
    return NULL;
}

static enum connection_state advance(void *attempt, struct way_step *step)
{
    struct attempt *a = attempt;
    enum connection_state state = websocket_open(&a->stream, &step->why);
    step->fd = a->stream.fd;
    if (state != CONNECTION_OPEN) return state;
    step->connection = connection_over(&a->stream, a->request->protocol, a->request->identity);
    a->stream.fd = -1;
    step->why = "out of memory";
    return step->connection ? CONNECTION_OPEN : CONNECTION_FAILED;
}

const struct way websocket_way = {.start = start, .advance = advance, .end = end};
