/* streams.c: takes the place of net/mux/link.c.  The multiplexer and its streams are the real ones.
 *
 * Only the link between a ledger's hosts carries streams, so a link connects when such a stream is opened.
 * Other links carry the calls of hosting.c, which need no connection.
 *
 * Bytes arrive in order, and are late rather than lost while their direction is cut.  There is no TLS: the
 * listener learns the caller's key, and a listener with another key than the dialled one refuses. */
#include "products/ledger/service/ledger_link.h"
#include "tests/simulator/platform/private.h"

enum { SILENT_TICKS = 6, PING_TICKS = 2 }; /* as in the real link */

/* One end of a wire.  It belongs to no process. */
struct connection {
    struct connection *other, *next; /* next: of those that wait at a port */
    struct wire *wire;
    struct machine *machine;
    struct process *process; /* NULL: nothing has arrived yet, or it is closed */
    uint16_t port;
    struct connection_remote remote;
    bool is_closed;

    uint8_t *bytes; /* towards this end */
    size_t len, arrived, due;
    bool is_end_due, has_ended; /* the other end's close follows the bytes */
    struct timer timer;
    uint32_t retries;
};

struct wire {
    struct connection ends[2]; /* the first has dialled */
};

struct port {
    struct port *next;
    struct process *process;
    struct stream_port options;
    struct connection *waiting;
};

struct mux_link {
    struct mux_link *next;
    struct process *process;
    struct mux_link_options options;
    struct mux_target target;
    struct mux *mux; /* NULL: it has not connected, or has ended */
    struct connection *connection;
    struct connection_remote remote;
    const char *failure;
    uint64_t tick_ms;
    unsigned silent_ticks;
    bool is_listed, is_closing;
};

static struct port *ports;
static struct mux_link *links; /* those that have connected */

/* ---- wires ---- */

static void schedule(struct connection *to)
{
    if (to->timer.slot || !to->machine || to->is_closed || to->has_ended) return;
    if (to->arrived == to->len && !to->other->is_closed) return;
    to->due = to->len;
    to->is_end_due = to->other->is_closed;
    timer_set(&to->timer, link_arrival(to->other->machine, to->machine, to->due - to->arrived));
}

static void close_end(struct connection *c)
{
    struct connection *other = c->other;
    timer_cancel(&c->timer);
    free(c->bytes);
    c->bytes = nullptr;
    c->process = nullptr;
    c->is_closed = true;
    if (other->process) {
        schedule(other);
        return;
    }
    timer_cancel(&other->timer);
    free(other->bytes);
    free(c->wire);
}

static bool is_accepted(struct connection *c)
{
    struct port *p = ports;
    while (p && (p->process->machine != c->machine || p->options.number != c->port)) p = p->next;
    if (!p || !dsdn_equal32(p->options.key, c->other->remote.key)) return false;
    struct connection **last = &p->waiting;
    while (*last) last = &(*last)->next;
    *last = c;
    c->process = p->process;
    return true;
}

static void on_arrival(struct timer *t)
{
    struct connection *c = CONTAINER(t, struct connection, timer);
    const struct machine *from = c->other->machine;
    if (!link_is_open(from, c->machine) || from->off || c->machine->off) {
        timer_set(t, sim.now_ms + link_backoff_ms(&c->retries));
        return;
    }
    c->retries = 0;
    if (!c->process && !is_accepted(c)) {
        close_end(c);
        return;
    }
    c->arrived = c->due;
    c->has_ended = c->is_end_due;
    process_notify(c->process);
    schedule(c);
}

static struct connection *dial(const struct mux_target *target)
{
    struct wire *wire = sim_alloc(sizeof *wire);
    struct connection *c = wire->ends;
    for (int i = 0; i < 2; i++)
        c[i] = (struct connection){.other = &c[!i], .wire = wire, .timer.fire = on_arrival};
    c->machine = current->machine;
    c->process = current;
    memcpy(c->remote.key, target->key, 32);
    c->other->machine = link_machine_at(c->machine, target->address);
    c->other->port = (uint16_t)strtoul(strrchr(target->address, ':') + 1, nullptr, 10);
    memcpy(c->other->remote.key, identity_key(target->identity)->public_key, 32);
    return c;
}

WRAP(const struct connection_remote *, connection_remote, (const struct connection *c))
{
    return &c->remote;
}

WRAP(void, connection_close, (struct connection * c))
{
    if (c) close_end(c);
}

/* ---- ports ---- */

static struct connection *take_waiting(struct port *p)
{
    struct connection *c = p->waiting;
    if (c) p->waiting = c->next;
    return c;
}

static void release_port(void *object)
{
    struct port *p = object;
    struct port **at = &ports;
    while (p->waiting) close_end(take_waiting(p));
    while (*at != p) at = &(*at)->next;
    *at = p->next;
    free(p);
}

struct port *streams_listen(const struct stream_port *options)
{
    struct port *p = sim_alloc(sizeof *p);
    *p = (struct port){.next = ports, .process = current, .options = *options};
    resource_add(p, release_port);
    return ports = p;
}

void streams_stop_listening(struct port *p)
{
    if (!p) return;
    resource_remove(p);
    release_port(p);
}

/* ---- links ---- */

static void release_link(void *object)
{
    struct mux_link *l = object;
    struct mux_link **at = &links;
    if (l->connection) close_end(l->connection);
    while (*at != l) at = &(*at)->next;
    *at = l->next;
}

static uint64_t next_tick_ms(const struct mux_link *l)
{
    return sim.now_ms + (l->options.silence_ms / SILENT_TICKS) + 1;
}

static void use_connection(struct mux_link *l, struct connection *c)
{
    SIM_CHECK(l->options.silence_ms, "a simulated link needs a limit of silence");
    l->mux = mux_new(&(struct mux_options){.initiator = c == c->wire->ends,
                                           .streams_max = l->options.streams_max,
                                           .accept = l->options.accept,
                                           .self = l->options.self});
    SIM_CHECK(l->mux, "out of memory");
    l->connection = c;
    l->remote = c->remote;
    l->tick_ms = next_tick_ms(l);
    l->is_listed = true;
    l->next = links;
    links = l;
    resource_add(l, release_link);
}

static void end_link(struct mux_link *l, const char *why)
{
    struct mux *mux = l->mux;
    if (!mux) return;
    l->mux = nullptr;
    l->failure = why;
    close_end(l->connection);
    l->connection = nullptr;
    mux_free(mux, MUX_LOST, why);
    if (!l->is_closing && l->options.ended) l->options.ended(l->options.self, why);
}

static void transmit(struct mux_link *l)
{
    const uint8_t *bytes = nullptr;
    for (size_t len; l->mux && (len = mux_output(l->mux, &bytes)); mux_sent(l->mux, len)) {
        struct connection *to = l->connection->other;
        if (to->is_closed) continue;
        to->bytes = sim_realloc(to->bytes, to->len + len);
        memcpy(to->bytes + to->len, bytes, len);
        to->len += len;
        schedule(to);
    }
}

/* More can arrive while a handler waits for its disk, so the multiplexer gets a copy. */
static void receive(struct mux_link *l)
{
    struct connection *c = l->connection;
    const size_t len = c->arrived;
    if (len) {
        uint8_t *bytes = malloc(len);
        SIM_CHECK(bytes, "out of memory");
        memcpy(bytes, c->bytes, len);
        memmove(c->bytes, c->bytes + len, c->len - len);
        c->len -= len;
        c->due -= len;
        c->arrived = 0;
        l->silent_ticks = 0;
        SIM_CHECK(mux_input(l->mux, bytes, len), "a link has failed: %s", mux_failure(l->mux));
        free(bytes);
    }
    if (c->has_ended && !c->arrived) end_link(l, "the other end has closed the connection");
}

static void tick(struct mux_link *l)
{
    l->tick_ms = next_tick_ms(l);
    if (++l->silent_ticks >= SILENT_TICKS)
        end_link(l, "the other end has stopped responding");
    else if (l->silent_ticks >= PING_TICKS)
        mux_ping(l->mux);
}

static struct mux_link *link_new(const struct mux_link_options *options)
{
    struct mux_link *l = malloc(sizeof *l);
    SIM_CHECK(l, "out of memory");
    *l = (struct mux_link){.process = current, .options = *options};
    return l;
}

/* The target's address must last until a stream is opened. */
WRAP(struct mux_link *, mux_link_dial, (const struct mux_link_options *options, const struct mux_target *to))
{
    struct mux_link *l = link_new(options);
    l->target = *to;
    return l;
}

WRAP(struct mux_link *, mux_link_accept, (const struct mux_link_options *options, struct connection *c))
{
    struct mux_link *l = link_new(options);
    use_connection(l, c);
    return l;
}

WRAP(struct mux_stream *, mux_link_open,
     (struct mux_link * l, uint8_t kind, const void *head, size_t head_len))
{
    if (kind == LEDGER_LINK_KIND && !l->is_listed) use_connection(l, dial(&l->target));
    return l->mux ? mux_open(l->mux, kind, head, head_len) : nullptr;
}

WRAP(void, mux_link_flush, (struct mux_link * l))
{
    transmit(l);
}

WRAP(void, mux_link_close, (struct mux_link * l))
{
    if (l && l->is_listed)
        l->is_closing = true;
    else
        free(l);
}

WRAP(const struct connection_remote *, mux_link_remote, (const struct mux_link *l))
{
    return l->is_listed ? &l->remote : nullptr;
}

WRAP(const char *, mux_link_failure, (const struct mux_link *l))
{
    return l->failure;
}

WRAP(uv_loop_t *, mux_link_loop, (const struct mux_link *l))
{
    return l->options.loop;
}

/* ---- for loop.c ---- */

static uint64_t due_of(const struct mux_link *l, const void *loop)
{
    if (l->process != current || l->options.loop != loop) return NEVER;
    if (l->is_closing) return 0;
    if (!l->mux) return NEVER;
    return l->connection->arrived || l->connection->has_ended || mux_output(l->mux, nullptr) ? 0 : l->tick_ms;
}

static struct port *port_with_caller(const void *loop)
{
    struct port *p = ports;
    while (p && (p->process != current || p->options.loop != loop || !p->waiting)) p = p->next;
    return p;
}

uint64_t streams_due(const void *loop)
{
    uint64_t due = port_with_caller(loop) ? 0 : NEVER;
    for (const struct mux_link *l = links; l; l = l->next)
        if (due_of(l, loop) < due) due = due_of(l, loop);
    return due;
}

static void serve(struct mux_link *l)
{
    if (!l->is_closing) receive(l);
    if (!l->is_closing && l->mux && l->tick_ms <= sim.now_ms) tick(l);
    transmit(l);
    if (!l->is_closing) return;
    end_link(l, "the link was closed");
    resource_remove(l);
    release_link(l);
    free(l);
}

/* Other processes change the lists whenever a handler waits, so each search starts again. */
void streams_run(const void *loop)
{
    for (struct port *p; (p = port_with_caller(loop));) p->options.take(p->options.self, take_waiting(p));
    for (struct mux_link *l = links; l;) {
        const bool is_due = due_of(l, loop) <= sim.now_ms;
        if (is_due) serve(l);
        l = is_due ? links : l->next;
    }
}
