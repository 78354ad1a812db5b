/* relay_way.c: the caller's end of a circuit. */
#include "net/link/circuit.h"
#include "net/link/relay.h"
#include "net/link/way.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

/* ---- a refusal comes in place of the node's first TLS record ---- */

static ssize_t result_of(ssize_t len, const char **why)
{
    if (len >= 0) return len;
    if (errno == EAGAIN || errno == EINTR) return 0;
    *why = strerrordesc_np(errno);
    return -1;
}

static ssize_t filter_read(void *self, int fd, uint8_t *bytes, size_t cap, const char **why)
{
    bool *heard = self;
    ssize_t len = recv(fd, bytes, cap, 0);
    if (len <= 0) return len ? result_of(len, why) : -1;
    if (!*heard && bytes[0] == CIRCUIT_MARK) {
        *why = circuit_refusal_text(len > 1 ? bytes[1] : 0);
        return -1;
    }
    *heard = true;
    return len;
}

static ssize_t filter_write(void *self, int fd, const uint8_t *bytes, size_t len, const char **why)
{
    (void)self;
    return result_of(send(fd, bytes, len, MSG_NOSIGNAL), why);
}

static void filter_close(void *self, int fd)
{
    (void)fd;
    free(self);
}

static const struct connection_filter filter = {filter_read, filter_write, filter_close};

/* ---- the way ---- */

struct attempt {
    const struct way_request *request;
    int fd; /* -1: the connection has it */
};

int relay_connect(const struct ip_port *relay)
{
    struct sockaddr_storage to;
    socklen_t len = ip_to_socket(relay, &to);
    int fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&to, len) == 0 || errno == EINPROGRESS) return fd;
    int failed = errno;
    (void)close(fd);
    errno = failed;
    return -1;
}

static void *start(const struct way_request *request, const char **why)
{
    struct attempt *a = malloc(sizeof *a);
    if (a) *a = (struct attempt){request, relay_connect(&request->address)};
    if (a && a->fd >= 0) return a;
    *why = strerrordesc_np(errno);
    free(a);
    return NULL;
}

static enum connection_state advance(void *attempt, struct way_step *step)
{
    struct attempt *a = attempt;
    const struct way_request *r = a->request;
    uint8_t head[CIRCUIT_HEAD_LEN];
    circuit_head(CIRCUIT_CALL, r->key, head);
    step->fd = a->fd;
    ssize_t len = result_of(send(a->fd, head, sizeof head, MSG_NOSIGNAL), &step->why);
    if (!len) return CONNECTION_WANTS_WRITE;
    if (len != (ssize_t)sizeof head) return CONNECTION_FAILED;
    struct connection_stream stream = {
        .fd = a->fd, .remote = {.address = r->address, .way = WAY_RELAY}, .filter = &filter, .self = calloc(1, sizeof(bool))};
    memcpy(stream.remote.relay, r->relay, 32);
    step->why = "out of memory";
    if (!stream.self) return CONNECTION_FAILED;
    a->fd = -1;
    step->connection = connection_over(&stream, r->protocol, r->identity);
    return step->connection ? CONNECTION_OPEN : CONNECTION_FAILED;
}

static void end(void *attempt)
{
    struct attempt *a = attempt;
    if (a->fd >= 0) (void)close(a->fd);
    free(a);
}

const struct way relay_way = {.start = start, .advance = advance, .end = end};
