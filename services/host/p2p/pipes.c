#include "services/host/p2p/pipes.h"

#include <stdlib.h>

enum { BUFFER_LEN = 4 * FRAME_MAX, ROUNDS = 16 /* reads or writes for one link before the next has its turn */ };

struct pipe {
    uv_poll_t poll;
    struct pipe *next;
    struct swarm_peer *peer;
    struct connection *connection;
    enum { PIPE_OPENING, PIPE_OPEN, PIPE_FAILED } state;
    int events;               /* that are watched */
    bool readable, writable;  /* worth trying */
    bool has_output;          /* the swarm may have some */
    uint8_t *unsent;          /* what the connection did not take */
    size_t unsent_len;
};

struct pipes {
    struct pipe *first;
    uint8_t buffer[BUFFER_LEN];
};

struct pipes *pipes_new(void)
{
    return calloc(1, sizeof(struct pipes));
}

void pipes_free(struct pipes *pipes)
{
    free(pipes);
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct pipe *pipe = (struct pipe *)poll;
    if (status) pipe->events = 0; /* libuv has stopped watching */
    pipe->readable |= status || events & UV_READABLE;
    pipe->writable |= status || events & UV_WRITABLE;
}

static void watch(struct pipe *pipe, int events)
{
    if (events != pipe->events) (void)uv_poll_start(&pipe->poll, events, on_ready);
    pipe->events = events;
}

static void fail(struct pipe *pipe, const char *why)
{
    pipe->state = PIPE_FAILED;
    watch(pipe, 0);
    swarm_closed(pipe->peer, why);
}

/* ---- the swarm's side ---- */

/* Takes the connection in any case. */
static struct pipe *add(struct p2p *p, struct connection *c)
{
    struct pipe *pipe = calloc(1, sizeof *pipe);
    if (!pipe || uv_poll_init(&p->loop, &pipe->poll, connection_fd(c)) != 0) {
        free(pipe);
        connection_close(c);
        return NULL;
    }
    pipe->connection = c;
    pipe->readable = pipe->writable = true;
    pipe->next = p->pipes->first;
    return p->pipes->first = pipe;
}

static void *dial(void *self, struct swarm_peer *peer, const char **why)
{
    struct p2p *p = self;
    struct connection *c;
    *why = "no route, or no free socket";
    struct pipe *pipe = connection_dial(&peer->address, CONNECTION_PEER, p->identity, &c, NULL) ? NULL : add(p, c);
    if (pipe) pipe->peer = peer;
    return pipe;
}

static void flush(void *self, void *link)
{
    (void)self;
    ((struct pipe *)link)->has_output = true;
}

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

static void close_pipe(void *self, void *link)
{
    struct p2p *p = self;
    struct pipe *pipe = link, **at = &p->pipes->first;
    while (*at != pipe) at = &(*at)->next;
    *at = pipe->next;
    uv_close((uv_handle_t *)&pipe->poll, on_closed);
    connection_close(pipe->connection);
    free(pipe->unsent);
}

struct swarm_transport pipes_transport(struct p2p *p)
{
    return (struct swarm_transport){.dial = dial, .flush = flush, .close = close_pipe, .self = p};
}

void pipes_accept(void *self, struct connection *c)
{
    struct p2p *p = self;
    struct pipe *pipe = add(p, c);
    if (!pipe) return;
    pipe->state = PIPE_OPEN;
    pipe->peer = swarm_accept(p->swarm, pipe, connection_remote(c)->key, &connection_remote(c)->address);
    if (!pipe->peer) close_pipe(p, pipe);
}

/* ---- moving bytes ---- */

static void handshake(struct pipe *pipe)
{
    enum connection_state state = connection_open(pipe->connection);
    pipe->readable = pipe->writable = state == CONNECTION_OPEN;
    if (state == CONNECTION_FAILED) {
        fail(pipe, connection_failure(pipe->connection));
    } else if (state == CONNECTION_OPEN) {
        pipe->state = PIPE_OPEN;
        swarm_connected(pipe->peer, connection_remote(pipe->connection)->key);
    } else {
        watch(pipe, state == CONNECTION_WANTS_READ ? UV_READABLE : UV_WRITABLE);
    }
}

static void receive(struct pipe *pipe, uint8_t buffer[BUFFER_LEN])
{
    for (int i = 0; i < ROUNDS && pipe->readable; i++) {
        ssize_t len = connection_read(pipe->connection, buffer, BUFFER_LEN);
        pipe->readable = len > 0;
        if (len > 0) swarm_input(pipe->peer, (struct dsdn_view){buffer, (size_t)len});
        if (len < 0) fail(pipe, connection_failure(pipe->connection));
    }
}

/* Keeps what the connection does not take.  A failed write is left to the reader to report, so that a BYE is still read. */
static void write_bytes(struct pipe *pipe, const uint8_t *bytes, size_t len)
{
    ssize_t taken = connection_write(pipe->connection, bytes, len);
    size_t rest = taken < 0 ? 0 : len - (size_t)taken;
    pipe->writable = taken != 0;
    pipe->readable |= taken < 0;
    if (rest && !pipe->unsent) pipe->unsent = malloc(rest);
    if (rest && !pipe->unsent) {
        fail(pipe, "out of memory");
    } else if (rest) {
        memmove(pipe->unsent, bytes + taken, rest);
    } else {
        free(pipe->unsent);
        pipe->unsent = NULL;
    }
    pipe->unsent_len = rest;
}

static bool can_send(const struct pipe *pipe)
{
    return pipe->state == PIPE_OPEN && pipe->writable && (pipe->unsent || pipe->has_output);
}

static void send_output(struct pipe *pipe, uint8_t buffer[BUFFER_LEN])
{
    for (int i = 0; i < ROUNDS && can_send(pipe); i++) {
        size_t len = pipe->unsent ? pipe->unsent_len : swarm_output(pipe->peer, buffer, BUFFER_LEN);
        if (len)
            write_bytes(pipe, pipe->unsent ? pipe->unsent : buffer, len);
        else
            pipe->has_output = false;
    }
}

bool pipes_move(struct pipes *pipes)
{
    bool more = false;
    for (struct pipe *pipe = pipes->first; pipe; pipe = pipe->next) {
        if (pipe->state == PIPE_OPENING && (pipe->readable || pipe->writable)) handshake(pipe);
        if (pipe->state == PIPE_OPEN) receive(pipe, pipes->buffer);
    }
    for (struct pipe *pipe = pipes->first; pipe; pipe = pipe->next) {
        send_output(pipe, pipes->buffer);
        if (pipe->state == PIPE_OPEN) watch(pipe, UV_READABLE | (pipe->writable ? 0 : UV_WRITABLE));
        more |= can_send(pipe) || (pipe->state != PIPE_FAILED && pipe->readable);
    }
    return more;
}
