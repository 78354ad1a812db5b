/* peers.c: the peer port and the swarm's streams (services/host/p2p/pipes.h) over simulated links.
 *
 * A stream is ordered, and is late rather than lost while its direction is cut.  The first packet in each
 * direction stands for the TLS handshake, and carries the sender's key.  There are no relays, no QUIC and no
 * browsers. */
#include "tests/simulator/platform/private.h"

#include "net/link/identity.h"
#include "net/link/quic.h"
#include "net/link/readiness.h"
#include "services/host/p2p/pipes.h"

#include <errno.h>
#include <sodium.h>

enum { OUTPUT_CAP = 4 * FRAME_MAX };

struct packet {
    struct packet *next;
    uint64_t due_ms;
    size_t len; /* 0: the sender has closed the stream */
    uint8_t bytes[];
};

struct queue {
    struct packet *first, *last;
};

struct end {
    struct end *next, *other; /* next: of its pipes */
    struct stream *stream;
    struct machine *machine;
    struct pipes *pipes; /* NULL: not accepted yet, or closed */
    struct swarm_peer *peer;
    enum { END_UNBORN, END_OPENING, END_OPEN, END_FAILED, END_CLOSED } state;
    bool has_output;
    struct connection_remote remote;

    struct queue under_way, arrived; /* towards this end */
    struct timer timer;              /* for the first packet that is under way */
    uint32_t retries;
};

struct stream {
    struct end ends[2]; /* the first has dialled */
};

struct pipes {
    struct pipes *next; /* of all processes */
    struct process *process;
    struct p2p *p2p;
    struct end *ends;
    bool has_input;
};

struct listener {
    struct ip_port address;
    struct listener_options options;
    struct port *streams;
};

struct identity {
    struct dsdn_sign_key key;
};

static struct pipes *all_pipes;

/* ---- packets ---- */

static void push(struct queue *q, struct packet *p)
{
    p->next = NULL;
    *(q->first ? &q->last->next : &q->first) = p;
    q->last = p;
}

static struct packet *pop(struct queue *q)
{
    struct packet *p = q->first;
    if (p) q->first = p->next;
    return p;
}

static void drop_packets(struct end *e)
{
    timer_cancel(&e->timer);
    for (struct packet *p; (p = pop(&e->under_way)) || (p = pop(&e->arrived));) free(p);
}

static void send_packet(struct end *from, const uint8_t *bytes, size_t len)
{
    struct end *to = from->other;
    if (to->state == END_CLOSED || !to->machine) return;
    struct packet *p = sim_realloc(NULL, sizeof *p + len);
    *p = (struct packet){.due_ms = link_arrival(from->machine, to->machine, len), .len = len};
    if (len) memcpy(p->bytes, bytes, len);
    if (!to->under_way.first) timer_set(&to->timer, p->due_ms);
    push(&to->under_way, p);
}

static void close_end(struct end *e)
{
    if (e->pipes) {
        struct end **link = &e->pipes->ends;
        while (*link != e) link = &(*link)->next;
        *link = e->next;
    }
    e->pipes = NULL;
    e->state = END_CLOSED;
    drop_packets(e);
    if (e->other->state != END_CLOSED && e->other->state != END_UNBORN) {
        send_packet(e, NULL, 0);
        return;
    }
    drop_packets(e->other);
    free(e->stream);
}

static void attach(struct end *e, struct pipes *pipes)
{
    e->pipes = pipes;
    e->state = END_OPENING;
    e->next = pipes->ends;
    pipes->ends = e;
}

static struct pipes *listening_at(const struct machine *m, uint16_t port)
{
    struct pipes *p = all_pipes;
    while (p && !(p->process->machine == m && p->p2p && p->p2p->listener &&
                  p->p2p->listener->address.port == port))
        p = p->next;
    return p;
}

static bool is_passable(const struct end *to)
{
    const struct machine *from = to->other->machine;
    return link_is_open(from, to->machine) && !to->machine->off && !from->off;
}

static void on_arrival(struct timer *t)
{
    struct end *e = CONTAINER(t, struct end, timer);
    if (!is_passable(e)) {
        timer_set(t, sim.now_ms + link_backoff_ms(&e->retries));
        return;
    }
    e->retries = 0;
    struct pipes *listening =
        e->state == END_UNBORN ? listening_at(e->machine, e->other->remote.address.port) : NULL;
    if (listening) attach(e, listening);
    if (!e->pipes) {
        close_end(e);
        return;
    }
    while (e->under_way.first && e->under_way.first->due_ms <= sim.now_ms)
        push(&e->arrived, pop(&e->under_way));
    if (e->under_way.first) timer_set(t, e->under_way.first->due_ms);
    e->pipes->has_input = true;
    process_notify(e->pipes->process);
}

/* ---- the swarm's transport ---- */

static void *dial(void *p2p, struct swarm_peer *peer, const char **why)
{
    struct p2p *p = p2p;
    char address[IP_TEXT_CAP];
    const uint8_t *key = p->identity->key.public_key;
    *why = "the simulator has no relays";
    if (peer->is_probe && dsdn_equal32(peer->key, key)) return NULL;
    struct stream *s = sim_alloc(sizeof *s);
    struct end *e = s->ends;
    for (int i = 0; i < 2; i++) e[i] = (struct end){.other = &e[!i], .stream = s, .timer.fire = on_arrival};
    e->machine = current->machine;
    e->other->machine = link_machine_at(e->machine, ip_format(&peer->address, address));
    e->remote.address = peer->address;
    e->peer = peer;
    attach(e, p->pipes);
    send_packet(e, key, 32);
    return e;
}

static void flush(void *p2p, void *end)
{
    (void)p2p;
    ((struct end *)end)->has_output = true;
}

static void close_link(void *p2p, void *end)
{
    (void)p2p;
    close_end(end);
}

WRAP(struct swarm_transport, pipes_transport, (struct p2p * p))
{
    p->pipes->p2p = p;
    return (struct swarm_transport){.dial = dial, .flush = flush, .close = close_link, .self = p};
}

/* False: the swarm has refused the stream, which is gone. */
static bool shake_hands(struct end *e, const uint8_t key[32])
{
    struct p2p *p = e->pipes->p2p;
    memcpy(e->remote.key, key, 32);
    e->state = END_OPEN;
    if (e->peer) {
        swarm_connected(e->peer, key);
        return true;
    }
    SIM_CHECK(ip_parse(e->other->machine->ip, FIRST_FREE_PORT, &e->remote.address),
              "a machine has no address");
    send_packet(e, p->identity->key.public_key, 32);
    if ((e->peer = swarm_accept(p->swarm, e, key, &e->remote.address))) return true;
    close_end(e);
    return false;
}

static void receive(struct end *e)
{
    uint8_t key[32];
    for (struct packet *p; e->state != END_FAILED && (p = e->arrived.first);) {
        if (!p->len) {
            const char *why = e->state == END_OPEN ? "the peer closed the connection" : "Connection refused";
            e->state = END_FAILED;
            swarm_closed(e->peer, why);
        } else if (e->state == END_OPEN) {
            swarm_input(e->peer, (struct dsdn_view){p->bytes, p->len});
            free(pop(&e->arrived));
        } else {
            memcpy(key, p->bytes, 32);
            free(pop(&e->arrived));
            if (!shake_hands(e, key)) return;
        }
    }
}

static void send_output(struct end *e)
{
    static uint8_t buffer[OUTPUT_CAP];
    while (e->state == END_OPEN && e->has_output) {
        size_t len = swarm_output(e->peer, buffer, sizeof buffer);
        e->has_output = len;
        if (len) send_packet(e, buffer, len);
    }
}

WRAP(bool, pipes_move, (struct pipes * pipes))
{
    bool has_input = pipes->has_input;
    pipes->has_input = false;
    for (struct end *e = pipes->ends, *next; has_input && e; e = next) {
        next = e->next;
        receive(e);
    }
    for (struct end *e = pipes->ends; e; e = e->next) send_output(e);
    return false;
}

WRAP(const struct connection_remote *, pipes_remote,
     (const struct pipes *pipes, const struct swarm_peer *peer))
{
    const struct end *e = pipes->ends;
    while (e && e->peer != peer) e = e->next;
    return e && e->state == END_OPEN ? &e->remote : NULL;
}

static void release_pipes(void *object)
{
    struct pipes *pipes = object, **link = &all_pipes;
    while (pipes->ends) close_end(pipes->ends);
    while (*link != pipes) link = &(*link)->next;
    *link = pipes->next;
    free(pipes);
}

WRAP(struct pipes *, pipes_new, (void))
{
    struct pipes *pipes = sim_alloc(sizeof *pipes);
    *pipes = (struct pipes){.next = all_pipes, .process = current};
    resource_add(pipes, release_pipes);
    return all_pipes = pipes;
}

WRAP(void, pipes_free, (struct pipes * pipes))
{
    if (!pipes) return;
    resource_remove(pipes);
    release_pipes(pipes);
}

/* ---- for loop.c ---- */

bool peers_own_loop(const void *loop)
{
    const struct pipes *p = all_pipes;
    while (p && !(p->p2p && &p->p2p->loop == loop)) p = p->next;
    return p;
}

bool peers_have_input(void)
{
    const struct pipes *p = all_pipes;
    while (p && !(p->process == current && p->has_input)) p = p->next;
    return p;
}

/* ---- the port ---- */

WRAP(int, listener_open,
     (const struct listener_options *options, struct listener **listener, struct dsdn_error *error))
{
    struct ip_port address = {.port = (uint16_t)strtoul(strrchr(options->address, ':') + 1, NULL, 10)};
    if (listening_at(current->machine, address.port))
        return dsdn_fail_errno(error, EADDRINUSE, "cannot listen on %s", options->address);
    *listener = malloc(sizeof **listener);
    SIM_CHECK(*listener, "out of memory");
    **listener = (struct listener){.address = address, .options = *options};
    return DSDN_OK;
}

WRAP(void, listener_close, (struct listener * l))
{
    if (l) streams_stop_listening(l->streams);
    free(l);
}

WRAP(struct ip_port, listener_address, (const struct listener *l))
{
    return l->address;
}

/* Only peers, RPC and streams arrive at the port, and the first two need no handler. */
WRAP(void, listener_handle,
     (struct listener * l, enum connection_protocol protocol, void (*take)(void *, struct connection *),
      void *self))
{
    if (protocol != CONNECTION_SERVICE) return;
    struct stream_port port = {
        .loop = l->options.loop, .number = l->address.port, .take = take, .self = self};
    streams_stop_listening(l->streams);
    if (take) memcpy(port.key, l->options.identity->key.public_key, 32);
    l->streams = take ? streams_listen(&port) : NULL;
}

WRAP(void, listener_handle_circuits,
     (struct listener * l, void (*take)(void *, int, const struct ip_port *), void *self))
{
    (void)l, (void)take, (void)self;
}

WRAP(void, listener_handle_guests,
     (struct listener * l, void (*take)(void *, struct connection *), void *self))
{
    (void)l, (void)take, (void)self;
}

WRAP(void, listener_handle_http,
     (struct listener * l, const struct ip_port *at, void (*take)(void *, int, const struct ip_port *),
      void *self))
{
    (void)l, (void)at, (void)take, (void)self;
    sim_fail(__FILE__, __LINE__, "in the simulator, HTTP needs another port than the peers");
}

WRAP(void, listener_report_readiness, (struct listener * l, const char *const *code))
{
    (void)l, (void)code;
}

WRAP(void, listener_audit_readiness, (struct listener * l, dsdn_envelope_audit *audit, void *self))
{
    (void)l, (void)audit, (void)self;
}

WRAP(bool, quic_is_built, (void))
{
    return false;
}

/* ---- identities: without OpenSSL, whose memory would outlive a process that is killed ---- */

WRAP(int, identity_new,
     (const struct dsdn_sign_key *key, uint64_t not_after_ms, struct identity **identity,
      struct dsdn_error *error))
{
    uint8_t seed[32];
    (void)not_after_ms, (void)error;
    *identity = malloc(sizeof **identity);
    SIM_CHECK(*identity, "out of memory");
    if (key) {
        (*identity)->key = *key;
        return DSDN_OK;
    }
    randombytes_buf(seed, sizeof seed);
    dsdn_sign_key_from_seed(&(*identity)->key, seed);
    return DSDN_OK;
}

WRAP(void, identity_free, (struct identity * identity))
{
    free(identity);
}

WRAP(const struct dsdn_sign_key *, identity_key, (const struct identity *identity))
{
    return &identity->key;
}
