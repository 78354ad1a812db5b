/* relay.c: bytes stay in the sender's socket until the receiver's has taken them, so a circuit has no buffer, and TCP itself slows
 * a sender down. */
#include "net/link/relay.h"

#include "net/clock.h"
#include "net/link/circuit.h"
#include "net/rate.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    TICK_MS = 20,
    BURST_MS = 250, /* more than the time between two turns of the loop */
    QUANTUM_MIN = 4 << 10,
    QUANTUM_MAX = 256 << 10,
    ROUNDS = 16,        /* before other work has its turn */
    CLOSING_MS = 10000, /* without traffic, once one direction has ended */
    CALLERS = 1024,     /* rates, by a keyed hash of the address or the key */
};

static const struct rate_limit call_rate = {RELAY_CALL_RATE, 1000, RELAY_CALL_RATE};
/* Less than a node answers, so that strangers leave room for the coordinator's probes. */
static const struct rate_limit ring_rate = {RELAY_RING_RATE, 1000, RELAY_RING_RATE};

/* One socket, and the direction that reads from it. */
struct end {
    uv_poll_t poll;
    struct circuit *circuit;
    int fd, events;
    bool readable, writable; /* worth trying */
    bool ended;
    struct circuit_records records;
    uint64_t turn; /* the lowest is served first */
};

struct circuit {
    struct circuit *next;
    struct relay *relay;
    enum { CIRCUIT_OPENING, CIRCUIT_RINGING, CIRCUIT_JOINED } state;
    struct end *ends[2]; /* the caller's and the node's */
    struct ip_port from;
    bool known;
    uint64_t active_ms;
    uint8_t token[32];
    size_t opening_len;
    uint8_t opening[CIRCUIT_OPENING_MAX];
};

struct relay {
    uv_timer_t timer;
    struct relay_options options;
    struct relay_counters counters;
    struct circuit *first;
    struct rate_limit limit;
    struct rate budget, callers[CALLERS], callees[CALLERS];
    uint64_t secret, turn;
    size_t quantum;
    uint8_t buffer[QUANTUM_MAX];
};

static void on_ready(uv_poll_t *poll, int status, int events);
static void on_tick(uv_timer_t *timer);

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

static bool is_transient(ssize_t result)
{
    return result < 0 && (errno == EAGAIN || errno == EINTR);
}

static bool same_node(const struct circuit *a, const struct circuit *b)
{
    return a->state != CIRCUIT_OPENING && memcmp(a->opening + 2, b->opening + 2, 32) == 0;
}

/* ---- ending ---- */

static void drop(struct circuit *c)
{
    struct circuit **at = &c->relay->first;
    while (*at != c) at = &(*at)->next;
    *at = c->next;
    c->relay->counters.open--;
    for (int i = 0; i < 2; i++) {
        if (!c->ends[i]) continue;
        uv_close((uv_handle_t *)&c->ends[i]->poll, on_closed);
        (void)close(c->ends[i]->fd);
    }
    free(c);
}

static void refuse(struct circuit *c, enum circuit_refusal why)
{
    const uint8_t refusal[2] = {CIRCUIT_MARK, (uint8_t)why};
    (void)recv(c->ends[0]->fd, c->relay->buffer, CIRCUIT_OPENING_MAX, 0); /* unread input would turn the close into a reset */
    (void)send(c->ends[0]->fd, refusal, sizeof refusal, MSG_NOSIGNAL);
    c->relay->counters.refused++;
    drop(c);
}

/* ---- forwarding ---- */

static struct end *other_of(const struct end *e)
{
    return e->circuit->ends[e == e->circuit->ends[0]];
}

static bool can_move(const struct end *e)
{
    return e && e->circuit->state == CIRCUIT_JOINED && !e->ended && e->readable && other_of(e)->writable;
}

static struct end *next_to_move(const struct relay *r)
{
    struct end *best = NULL;
    for (const struct circuit *c = r->first; c; c = c->next)
        for (int i = 0; i < 2; i++)
            if (can_move(c->ends[i]) && (!best || c->ends[i]->turn < best->turn)) best = c->ends[i];
    return best;
}

/* Start-time fair queueing.  The busy directions of a node share its turn, so that more circuits do not get it more bytes. */
static void charge(struct relay *r, struct end *e, size_t len, uint64_t now_ms)
{
    uint64_t busy = 0;
    for (const struct circuit *c = r->first; c; c = c->next)
        if (same_node(c, e->circuit)) busy += (uint64_t)can_move(c->ends[0]) + can_move(c->ends[1]);
    if (e->turn > r->turn) r->turn = e->turn;
    e->turn = r->turn + busy * len;
    e->circuit->active_ms = now_ms;
    r->counters.bytes += len;
    rate_charge(&r->budget, r->limit, len, now_ms);
}

static void finish(struct end *e)
{
    e->ended = true;
    if (other_of(e)->ended)
        drop(e->circuit);
    else
        (void)shutdown(other_of(e)->fd, SHUT_WR);
}

static void move(struct relay *r, struct end *e, uint64_t now_ms)
{
    struct end *to = other_of(e);
    struct circuit_records ahead = e->records;
    ssize_t len = recv(e->fd, r->buffer, r->quantum, MSG_PEEK);
    if (len > 0 && !circuit_records_pass(&ahead, r->buffer, (size_t)len)) {
        r->counters.refused++;
        drop(e->circuit);
        return;
    }
    ssize_t sent = len > 0 ? send(to->fd, r->buffer, (size_t)len, MSG_NOSIGNAL) : len;
    if (is_transient(sent)) {
        *(len > 0 ? &to->writable : &e->readable) = false;
    } else if (sent <= 0 || recv(e->fd, r->buffer, (size_t)sent, MSG_TRUNC) != sent) { /* TCP discards these without a copy */
        finish(e);
    } else {
        (void)circuit_records_pass(&e->records, r->buffer, (size_t)sent);
        charge(r, e, (size_t)sent, now_ms);
        to->writable = sent == len;
    }
}

static void watch(struct end *e, bool throttled)
{
    if (!e) return;
    bool reads = e->circuit->state != CIRCUIT_RINGING && !e->ended && (!e->readable || (can_move(e) && !throttled));
    int events = (reads ? UV_READABLE : 0) | (e->writable ? 0 : UV_WRITABLE);
    if (events != e->events) (void)uv_poll_start(&e->poll, events, on_ready);
    e->events = events;
}

static void pump(struct relay *r)
{
    uint64_t now_ms = clock_ticks();
    struct end *e;
    for (int i = 0; i < ROUNDS && !rate_wait_ms(&r->budget, r->limit, 0, now_ms) && (e = next_to_move(r)); i++) move(r, e, now_ms);
    bool throttled = rate_wait_ms(&r->budget, r->limit, 0, now_ms);
    for (struct circuit *c = r->first; c; c = c->next)
        for (int i = 0; i < 2; i++) watch(c->ends[i], throttled);
    if (!r->first)
        (void)uv_timer_stop(&r->timer);
    else if (!uv_is_active((uv_handle_t *)&r->timer))
        (void)uv_timer_start(&r->timer, on_tick, TICK_MS, TICK_MS);
}

/* ---- opening ---- */

/* Ends the stranger's circuit that has been quiet longest, so that strangers cannot lock others out.  False: there is none. */
static bool evict(const struct circuit *newcomer, bool of_same_node)
{
    struct circuit *victim = NULL;
    for (struct circuit *c = newcomer->relay->first; c; c = c->next)
        if (c != newcomer && !c->known && (!of_same_node || same_node(c, newcomer)) && (!victim || c->active_ms <= victim->active_ms)) victim = c;
    if (!victim) return false;
    drop(victim);
    return true;
}

static bool admits_caller(const struct circuit *c)
{
    struct relay *r = c->relay;
    uint64_t host = ip_host(&c->from), slot = (host * r->secret >> 54) % CALLERS;
    uint32_t cnt = 0;
    for (const struct circuit *other = r->first; other; other = other->next) cnt += ip_host(&other->from) == host;
    if (cnt > (c->known ? RELAY_KNOWN_CIRCUITS : RELAY_STRANGER_CIRCUITS)) return false;
    return (c->known || rate_take(&r->callers[slot], call_rate, 1, clock_ticks())) && (r->counters.open <= RELAY_CIRCUITS || evict(c, false));
}

static bool may_ring(const struct circuit *c)
{
    struct relay *r = c->relay;
    uint64_t node;
    memcpy(&node, c->opening + 2, sizeof node);
    return c->known || rate_take(&r->callees[(node * r->secret >> 54) % CALLERS], ring_rate, 1, clock_ticks());
}

static void ring(struct circuit *c)
{
    const struct relay_options *o = &c->relay->options;
    uint32_t cnt = 0;
    for (const struct circuit *other = c->relay->first; other; other = other->next) cnt += same_node(other, c);
    if (!may_ring(c) || (cnt >= RELAY_NODE_CIRCUITS && !evict(c, true)) || RAND_bytes(c->token, sizeof c->token) != 1)
        refuse(c, CIRCUIT_BUSY);
    else if (!o->call(o->self, c->opening + 2, c->token, &c->from))
        refuse(c, CIRCUIT_NO_RESERVATION);
    else
        c->state = CIRCUIT_RINGING;
}

static void join(struct circuit *answer)
{
    struct circuit *c = answer->relay->first;
    while (c && (c->state != CIRCUIT_RINGING || CRYPTO_memcmp(c->token, answer->opening + 2, 32) != 0)) c = c->next;
    size_t len = c ? c->opening_len - CIRCUIT_HEAD_LEN : 0;
    if (c && send(answer->ends[0]->fd, c->opening + CIRCUIT_HEAD_LEN, len, MSG_NOSIGNAL) == (ssize_t)len) {
        c->ends[1] = answer->ends[0];
        c->ends[1]->circuit = c;
        answer->ends[0] = NULL;
        c->state = CIRCUIT_JOINED;
        c->active_ms = clock_ticks();
        c->relay->counters.joined++;
    }
    drop(answer);
}

enum progress { PROGRESS_WAITING, PROGRESS_CALL, PROGRESS_GONE };

static enum progress read_opening(struct circuit *c)
{
    size_t wanted;
    c->ends[0]->readable = false;
    while ((wanted = circuit_opening_len(c->opening, c->opening_len)) > c->opening_len) {
        ssize_t len = recv(c->ends[0]->fd, c->opening + c->opening_len, wanted - c->opening_len, 0);
        if (is_transient(len)) return PROGRESS_WAITING;
        if (len <= 0) break;
        c->opening_len += (size_t)len;
    }
    if (wanted != c->opening_len || !wanted)
        refuse(c, CIRCUIT_FOREIGN);
    else if (c->opening[1] == CIRCUIT_ANSWER)
        join(c);
    else
        return PROGRESS_CALL;
    return PROGRESS_GONE;
}

/* An answer arrives in one piece, so it does not count against the limits of its address. */
void relay_accept(void *self, int fd, const struct ip_port *from)
{
    struct relay *r = self;
    struct circuit *c = calloc(1, sizeof *c);
    struct end *e = calloc(1, sizeof *e);
    int yes = 1;
    if (!c || !e || uv_poll_init(r->options.loop, &e->poll, fd) != 0) {
        free(c);
        free(e);
        (void)close(fd);
        return;
    }
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    e->circuit = c;
    e->fd = fd;
    e->writable = true;
    c->ends[0] = e;
    c->relay = r;
    c->from = *from;
    c->known = r->options.is_known && r->options.is_known(r->options.self, from);
    c->active_ms = clock_ticks();
    c->next = r->first;
    r->first = c;
    r->counters.open++;
    enum progress progress = read_opening(c);
    if (progress != PROGRESS_GONE && !admits_caller(c))
        refuse(c, CIRCUIT_BUSY);
    else if (progress == PROGRESS_CALL)
        ring(c);
    pump(r);
}

/* ---- the loop ---- */

static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct end *e = (struct end *)poll;
    struct circuit *c = e->circuit;
    struct relay *r = c->relay;
    if (status) e->events = 0; /* libuv has stopped watching; the next call on the socket reports the error */
    e->readable |= status || events & UV_READABLE;
    e->writable |= status || events & UV_WRITABLE;
    if (c->state == CIRCUIT_OPENING && read_opening(c) == PROGRESS_CALL) ring(c);
    pump(r);
}

static void on_tick(uv_timer_t *timer)
{
    struct relay *r = (struct relay *)timer;
    uint64_t now_ms = clock_ticks();
    for (struct circuit *c = r->first, *next; c; c = next) {
        next = c->next;
        if (c->state != CIRCUIT_JOINED) {
            if (now_ms - c->active_ms >= RELAY_OPEN_MS) refuse(c, c->state == CIRCUIT_RINGING ? CIRCUIT_NO_ANSWER : CIRCUIT_FOREIGN);
        } else if (now_ms - c->active_ms >= (c->ends[0]->ended || c->ends[1]->ended ? CLOSING_MS : RELAY_IDLE_MS)) {
            if (!can_move(c->ends[0]) && !can_move(c->ends[1])) drop(c);
        }
    }
    pump(r);
}

struct relay *relay_new(const struct relay_options *options)
{
    struct relay *r = calloc(1, sizeof *r);
    if (!r) return NULL;
    uint64_t bytes = (uint64_t)(options->mbit ? options->mbit : RELAY_MBIT) * 125000, share = bytes / 100;
    r->options = *options;
    r->limit = (struct rate_limit){bytes, 1000, bytes * BURST_MS / 1000};
    r->quantum = share < QUANTUM_MIN ? QUANTUM_MIN : share > QUANTUM_MAX ? QUANTUM_MAX : share;
    (void)RAND_bytes((uint8_t *)&r->secret, sizeof r->secret);
    r->secret |= 1;
    (void)uv_timer_init(options->loop, &r->timer);
    return r;
}

void relay_free(struct relay *r)
{
    if (!r) return;
    while (r->first) drop(r->first);
    uv_close((uv_handle_t *)&r->timer, on_closed);
}

const struct relay_counters *relay_counters(const struct relay *r)
{
    return &r->counters;
}
