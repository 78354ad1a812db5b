#include "services/host/p2p/pipes.h"

#include "adapters/p2p/guests.h"
#include "net/clock.h"
#include "services/host/p2p/routes.h"

#include <stdlib.h>

enum { BUFFER_LEN = 4 * FRAME_MAX, ROUNDS = 16 /* reads or writes for one link before the next has its turn */ };
enum { RELAYS_AFTER_MS = 1500, PROBE_WAYS = 1 << WAY_TCP | 1 << WAY_WEBSOCKET };

struct pipe {
    uv_poll_t *poll; /* of the dial, and then of the connection */
    struct p2p *p2p;
    struct pipe *next;
    struct swarm_peer *peer;
    struct dial *dial;
    uint64_t relays_ms; /* when the dial may turn to relays; UINT64_MAX: never */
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
    char why[SWARM_TEXT_CAP];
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
    struct pipe *pipe = poll->data;
    if (status) pipe->events = 0; /* libuv has stopped watching */
    pipe->readable |= status || events & UV_READABLE;
    pipe->writable |= status || events & UV_WRITABLE;
}

static void watch(struct pipe *pipe, int events)
{
    if (pipe->poll && events != pipe->events) (void)uv_poll_start(pipe->poll, events, on_ready);
    pipe->events = events;
}

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

static void end_poll(struct pipe *pipe)
{
    if (pipe->poll) uv_close((uv_handle_t *)pipe->poll, on_closed);
    pipe->poll = NULL;
    pipe->events = 0;
}

static bool begin_poll(struct pipe *pipe, int fd)
{
    uv_poll_t *poll = malloc(sizeof *poll);
    if (!poll || uv_poll_init(&pipe->p2p->loop, poll, fd) != 0) {
        free(poll);
        return false;
    }
    poll->data = pipe;
    pipe->poll = poll;
    pipe->readable = pipe->writable = true;
    return true;
}

static void fail(struct pipe *pipe, const char *why)
{
    pipe->state = PIPE_FAILED;
    watch(pipe, 0);
    swarm_closed(pipe->peer, why);
}

/* ---- the swarm's side ---- */

static struct pipe *add(struct p2p *p, int fd)
{
    struct pipe *pipe = calloc(1, sizeof *pipe);
    if (pipe) pipe->p2p = p;
    if (!pipe || !begin_poll(pipe, fd)) {
        free(pipe);
        return NULL;
    }
    pipe->next = p->pipes->first;
    return p->pipes->first = pipe;
}

/* The swarm judges who answers at an address.  A relay that leads to another key says nothing about the address. */
static const char *check_key(void *self, const struct connection *c)
{
    const struct swarm_peer *peer = self;
    const struct connection_remote *remote = connection_remote(c);
    return remote->way == WAY_RELAY && !dsdn_equal32(remote->key, peer->key) ? "it leads to another key" : NULL;
}

static bool is_own(const struct p2p *p, const uint8_t key[32])
{
    return dsdn_equal32(key, swarm_options(p->swarm)->key);
}

/* A probe asks whether anybody can connect.  UDP cannot tell, because it may pass a router on the way that our link has opened.
 * A probe of our own key tests the relay at that address. */
static void *dial(void *self, struct swarm_peer *peer, const char **why)
{
    struct p2p *p = self;
    struct dial_options options = {
        .protocol = CONNECTION_PEER, .identity = p->identity, .ways = peer->is_probe ? PROBE_WAYS : 0, .check = check_key, .self = peer};
    bool tests_relay = peer->is_probe && is_own(p, peer->key);
    if (tests_relay) options.ways = 1 << WAY_RELAY;
    memcpy(options.key, peer->key, 32);
    struct dial *d = dial_new(p->dialer, &options);
    struct pipe *pipe = d ? add(p, dial_fd(d)) : NULL;
    if (!pipe) {
        *why = "no memory, or no free descriptor";
        dial_free(d);
        return NULL;
    }
    if (tests_relay)
        dial_add_relay(d, (const uint8_t[32]){0}, &peer->address);
    else
        dial_add_address(d, &peer->address, 0);
    pipe->dial = d;
    pipe->peer = peer;
    pipe->relays_ms = peer->is_probe || peer->is_short ? UINT64_MAX : clock_ticks() + RELAYS_AFTER_MS;
    return pipe;
}

static const char *explain(void *self, void *link)
{
    struct p2p *p = self;
    const struct pipe *pipe = link;
    return pipe->dial && dial_result(pipe->dial, 1) ? dial_explain(pipe->dial, p->pipes->why, sizeof p->pipes->why) : NULL;
}

static void flush(void *self, void *link)
{
    (void)self;
    ((struct pipe *)link)->has_output = true;
}

static void close_pipe(void *self, void *link)
{
    struct p2p *p = self;
    struct pipe *pipe = link, **at = &p->pipes->first;
    while (*at != pipe) at = &(*at)->next;
    *at = pipe->next;
    end_poll(pipe);
    dial_free(pipe->dial);
    connection_close(pipe->connection);
    free(pipe->unsent);
    free(pipe);
}

struct swarm_transport pipes_transport(struct p2p *p)
{
    return (struct swarm_transport){.dial = dial, .flush = flush, .close = close_pipe, .explain = explain, .self = p};
}

static void accept_pipe(struct p2p *p, struct connection *c, bool is_guest)
{
    const struct connection_remote *from = connection_remote(c);
    bool is_relayed = from->way == WAY_RELAY;
    struct pipe *pipe = is_relayed && is_own(p, from->key) ? NULL : add(p, connection_fd(c));
    if (!pipe) {
        connection_close(c);
        return;
    }
    pipe->connection = c;
    pipe->state = PIPE_OPEN;
    pipe->peer = is_guest ? guests_accept(p->guests, pipe, &from->address) : swarm_accept(p->swarm, pipe, from->key, &from->address);
    if (!pipe->peer)
        close_pipe(p, pipe);
    else if (is_relayed)
        swarm_relayed(pipe->peer);
}

void pipes_accept(void *self, struct connection *c)
{
    accept_pipe(self, c, false);
}

void pipes_accept_guest(void *self, struct connection *c)
{
    accept_pipe(self, c, true);
}

const struct connection_remote *pipes_remote(const struct pipes *pipes, const struct swarm_peer *peer)
{
    const struct pipe *pipe = pipes->first;
    while (pipe && pipe->peer != peer) pipe = pipe->next;
    return pipe && pipe->connection ? connection_remote(pipe->connection) : NULL;
}

/* ---- moving bytes ---- */

/* Relays are scarce and transfers need them, so a link takes one only if there is no other link. */
static bool turn_to_relays(struct pipe *pipe)
{
    if (pipe->relays_ms == UINT64_MAX) return false;
    pipe->relays_ms = UINT64_MAX;
    if (swarm_count(pipe->p2p->swarm)) return false;
    routes_add_relays(pipe->p2p, pipe->peer->key, pipe->dial);
    return true;
}

static void advance_dial(struct pipe *pipe)
{
    struct pipes *pipes = pipe->p2p->pipes;
    bool widened = clock_ticks() >= pipe->relays_ms && turn_to_relays(pipe);
    if (!pipe->readable && !widened) return;
    enum connection_state state = dial_advance(pipe->dial, &pipe->connection);
    if (state == CONNECTION_FAILED && turn_to_relays(pipe)) state = dial_advance(pipe->dial, &pipe->connection);
    pipe->readable = pipe->writable = false;
    if (state == CONNECTION_WANTS_READ) {
        watch(pipe, UV_READABLE);
        return;
    }
    const char *why = state == CONNECTION_FAILED ? dial_explain(pipe->dial, pipes->why, sizeof pipes->why) : "out of memory";
    end_poll(pipe);
    dial_free(pipe->dial);
    pipe->dial = NULL;
    if (state == CONNECTION_FAILED || !begin_poll(pipe, connection_fd(pipe->connection))) {
        fail(pipe, why);
        return;
    }
    pipe->state = PIPE_OPEN;
    if (connection_remote(pipe->connection)->way == WAY_RELAY) swarm_relayed(pipe->peer);
    swarm_connected(pipe->peer, connection_remote(pipe->connection)->key);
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
        if (pipe->state == PIPE_OPENING) advance_dial(pipe);
        if (pipe->state == PIPE_OPEN) receive(pipe, pipes->buffer);
    }
    for (struct pipe *pipe = pipes->first; pipe; pipe = pipe->next) {
        send_output(pipe, pipes->buffer);
        if (pipe->state == PIPE_OPEN) watch(pipe, UV_READABLE | (pipe->writable ? 0 : UV_WRITABLE));
        more |= can_send(pipe) || (pipe->state != PIPE_FAILED && pipe->readable);
    }
    return more;
}
