#include "net/link/quic/sessions.h"

#include "log/hash_table.h"
#include "net/link/listener.h"
#include "net/link/quic/wire.h"
#include "net/rate.h"

#include <errno.h>
#include <poll.h>
#include <sodium.h>
#include <stdatomic.h>
#include <sys/epoll.h>
#include <unistd.h>

enum {
    MS = 1000000, /* in the nanoseconds of wire.h */
    LINGER_MS = 10000,
    HANDSHAKES_MAX = 2 * LISTENER_PENDING, /* the listener decides long before; this holds while its loop is busy */
    HOST_RATES = 1024,
    PUNCHES = 64,
    EVENTS = 64,
    RECEIVE_ROUNDS = 4,
};

/* A source address may be forged until a Retry has proved it.  These rates keep such handshakes to a part of what the listener allows
 * an address, a group and all strangers, so a forger cannot use up the turns of another. */
static const struct rate_limit unproven_host_rate = {LISTENER_HOST_RATE / 4, 1000, LISTENER_HOST_BURST / 4};
static const struct rate_limit unproven_rate = {LISTENER_GROUP_RATE / 2, 1000, LISTENER_GROUP_RATE / 2};
static const struct rate_limit reset_rate = {200, 1000, 200};

struct session {
    struct session *next;
    uint64_t id;
    enum { SESSION_WAITING /* for the listener */, SESSION_HANDSHAKE, SESSION_OPEN, SESSION_DRAINING /* to the owner */, SESSION_OVER } state;
    bool is_server, is_validated;
    uint64_t due, linger_until; /* linger_until: 0 while the owner has its end open */
    struct stream stream;
    struct wire *wire;
    struct wire_id first_id, original_id;
    struct udp_datagram initial; /* the client's first; its bytes follow this struct */
};

struct sessions {
    int epoll_fd, arrivals_fd;
    struct udp port, spare; /* the listener's, and one for dialling what that cannot reach */
    struct wire_keys keys;
    uint8_t hash_key[crypto_shorthash_KEYBYTES];
    uint8_t secret[32]; /* follows from the identity */
    uint64_t now;
    struct session *first;
    struct dsdn_hash_table by_id;
    struct stream_budget budgets[CONNECTION_PROTOCOLS];
    struct rate unproven, unproven_hosts[HOST_RATES], resets;
    struct ip_port punches[PUNCHES];
    size_t punch_cnt;
    _Atomic uint64_t dialled, accepted, punched, retries;
    uint8_t burst[UDP_BURST_MAX];
    struct udp_buffers buffers;
};

static void read_clock(struct sessions *all)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    all->now = (uint64_t)t.tv_sec * 1000 * MS + (uint64_t)t.tv_nsec;
}

static bool watch(const struct sessions *all, int fd, uint32_t events, void *object)
{
    return epoll_ctl(all->epoll_fd, EPOLL_CTL_ADD, fd, &(struct epoll_event){events, {.ptr = object}}) == 0;
}

bool sessions_pair(int pair[2])
{
    return socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) == 0;
}

/* ---- one session ---- */

/* Owns fd in any case. */
static struct session *add(struct sessions *all, int fd, size_t extra_len)
{
    struct session *s = calloc(1, sizeof *s + extra_len);
    if (!s || !dsdn_hash_table_reserve(&all->by_id, all->by_id.cnt + 1) || !watch(all, fd, EPOLLIN | EPOLLOUT | EPOLLET, s)) {
        free(s);
        (void)close(fd);
        return NULL;
    }
    randombytes_buf(&s->id, sizeof s->id);
    s->stream = (struct stream){.fd = fd, .writable = true};
    s->next = all->first;
    dsdn_hash_table_add(&all->by_id, &s->id, sizeof s->id, (uintptr_t)s);
    return all->first = s;
}

static void destroy(struct sessions *all, struct session *s)
{
    dsdn_hash_table_remove(&all->by_id, &s->id, sizeof s->id, (uintptr_t)s);
    wire_close(s->wire, all->now);
    (void)epoll_ctl(all->epoll_fd, EPOLL_CTL_DEL, s->stream.fd, NULL); /* a forked child may hold the descriptor open */
    (void)shutdown(s->stream.fd, SHUT_RDWR);
    quic_stream_close(&s->stream);
    free(s);
}

static void report(struct session *s, const struct quic_outcome *outcome)
{
    bool sent = send(s->stream.fd, outcome, sizeof *outcome, MSG_NOSIGNAL) == sizeof *outcome;
    s->state = sent && !outcome->failure ? SESSION_OPEN : SESSION_OVER;
}

static void refuse(struct session *s, const char *why)
{
    report(s, &(struct quic_outcome){.failure = why});
}

static void begin(struct sessions *all, struct session *s, struct wire_options options)
{
    options.keys = &all->keys;
    options.stream = &s->stream;
    options.id = s->id;
    s->state = SESSION_HANDSHAKE;
    s->wire = wire_new(&options, all->now);
    if (!s->wire) refuse(s, "out of memory");
}

static void await_listener(struct sessions *all, struct session *s)
{
    uint8_t protocols = 0;
    ssize_t len = recv(s->stream.fd, &protocols, 1, 0);
    if (len < 0 && errno == EAGAIN)
        s->due = UINT64_MAX;
    else if (!protocols)
        s->state = SESSION_OVER;
    else
        begin(all, s, (struct wire_options){.udp = &all->port, .protocols = protocols, .path = s->initial.path, .initial = &s->initial,
                                            .original = s->is_validated ? &s->original_id : NULL});
}

static bool was_punched(const struct sessions *all, const struct ip_port *from)
{
    for (size_t i = 0; i < PUNCHES; i++)
        if (ip_equal(&all->punches[i], from)) return true;
    return false;
}

static void await_handshake(struct sessions *all, struct session *s)
{
    struct quic_outcome outcome = {.failure = NULL};
    if (!wire_outcome(s->wire, &outcome)) {
        if (wire_failure(s->wire) || s->linger_until) refuse(s, wire_failure(s->wire) ? wire_failure(s->wire) : "it was cancelled");
        return;
    }
    if (!outcome.failure) {
        (void)atomic_fetch_add(s->is_server ? &all->accepted : &all->dialled, 1);
        if (s->is_server && was_punched(all, wire_remote(s->wire))) all->punched++;
        if (outcome.protocol == CONNECTION_RPC || outcome.protocol == CONNECTION_SERVICE)
            (void)setsockopt(s->stream.fd, SOL_SOCKET, SO_SNDBUF, &(int){QUIC_BULK_PAIR_LEN}, sizeof(int));
        quic_stream_start(&s->stream, &all->budgets[outcome.protocol]);
    }
    report(s, &outcome);
}

static void move_bytes(struct sessions *all, struct session *s)
{
    struct iovec parts[2];
    wire_grant(s->wire, quic_stream_deliver(&s->stream));
    s->due = wire_send(s->wire, all->burst, all->now);
    if (s->linger_until) (void)quic_stream_unsent(&s->stream, parts); /* finds the end even if the other side never opened the stream */
    if (s->linger_until && s->linger_until < s->due) s->due = s->linger_until;
    if (wire_failure(s->wire)) {
        wire_close(s->wire, all->now);
        s->wire = NULL;
        s->state = SESSION_DRAINING;
        s->due = UINT64_MAX;
        (void)shutdown(s->stream.fd, SHUT_RD);
    } else if ((s->stream.at_end && !s->stream.out.len) || (s->linger_until && s->linger_until <= all->now)) {
        s->state = SESSION_OVER;
    }
}

static void advance(struct sessions *all, struct session *s)
{
    if (s->state == SESSION_WAITING) await_listener(all, s);
    if (s->state == SESSION_HANDSHAKE) await_handshake(all, s);
    if (s->state == SESSION_HANDSHAKE) s->due = wire_send(s->wire, all->burst, all->now);
    if (s->state == SESSION_OPEN) move_bytes(all, s);
    if (s->state != SESSION_DRAINING) return;
    (void)quic_stream_deliver(&s->stream);
    s->due = UINT64_MAX;
    if (!s->stream.in.len) s->state = SESSION_OVER;
}

/* ---- datagrams ---- */

static struct session *find(const struct sessions *all, const struct wire_id *destination)
{
    if (destination->len != WIRE_ID_LEN) return NULL;
    DSDN_HASH_TABLE_FIND(found, &all->by_id, destination->bytes, sizeof(uint64_t)) {
        struct session *s = found.item;
        if (memcmp(&s->id, destination->bytes, sizeof s->id) == 0) return s;
    }
    return NULL;
}

static void give(struct sessions *all, struct session *s, const struct udp_datagram *d)
{
    if (s->wire) wire_receive(s->wire, d, all->now);
    s->due = 0;
}

static void answer(struct sessions *all, struct udp *u, const struct udp_datagram *d)
{
    size_t len = wire_refuse(&all->keys, d, all->now, all->burst);
    if (len) (void)udp_send(u, &d->path, all->burst, len, len);
}

static bool trusts_unproven(struct sessions *all, const struct ip_port *from)
{
    uint64_t host = ip_host(from), hash, now_ms = all->now / MS;
    if (ip_scope(from) == IP_LOOPBACK) return true;
    (void)crypto_shorthash((uint8_t *)&hash, (const uint8_t *)&host, sizeof host, all->hash_key);
    return rate_take(&all->unproven_hosts[hash % HOST_RATES], unproven_host_rate, 1, now_ms) && rate_take(&all->unproven, unproven_rate, 1, now_ms);
}

/* No cryptography is done for a client until the listener gives it a turn. */
static void announce(struct sessions *all, const struct udp_datagram *d, const struct wire_id *first_id, const struct wire_id *original_id)
{
    int pair[2];
    if (!sessions_pair(pair)) return;
    struct session *s = add(all, pair[0], d->len);
    if (s) {
        s->is_server = true;
        s->is_validated = original_id != NULL;
        s->first_id = *first_id;
        if (original_id) s->original_id = *original_id;
        s->initial = (struct udp_datagram){d->path, memcpy(s + 1, d->bytes, d->len), d->len};
    }
    struct quic_arrival arrival;
    memset(&arrival, 0, sizeof arrival);
    arrival.fd = pair[1];
    arrival.from = d->path.remote;
    if (!s || send(all->arrivals_fd, &arrival, sizeof arrival, MSG_NOSIGNAL) < 0) (void)close(pair[1]);
}

static void take_initial(struct sessions *all, const struct udp_datagram *d, const struct wire_id *first_id)
{
    size_t open_cnt = 0, host_cnt = 0;
    uint64_t host = ip_host(&d->path.remote);
    struct wire_id original_id;
    for (struct session *s = all->first; s; s = s->next) {
        if (!s->is_server) continue;
        if (s->first_id.len == first_id->len && memcmp(s->first_id.bytes, first_id->bytes, first_id->len) == 0) {
            give(all, s, d);
            return;
        }
        open_cnt += s->state <= SESSION_HANDSHAKE;
        host_cnt += s->state <= SESSION_HANDSHAKE && ip_host(&s->initial.path.remote) == host;
    }
    if (wire_is_validated(&all->keys, d, all->now, &original_id)) {
        bool is_local = ip_scope(&d->path.remote) == IP_LOOPBACK;
        if (open_cnt < HANDSHAKES_MAX && (is_local || host_cnt < LISTENER_HOST_PENDING)) announce(all, d, first_id, &original_id);
    } else if (open_cnt < QUIC_RETRY_ABOVE && trusts_unproven(all, &d->path.remote)) {
        announce(all, d, first_id, NULL);
    } else {
        all->retries++;
        answer(all, &all->port, d);
    }
}

/* It is either a Stateless Reset, whose ID is random, or a packet of a connection that we no longer have. */
static void take_stray(struct sessions *all, struct udp *u, const struct udp_datagram *d)
{
    if (!rate_take(&all->resets, reset_rate, 1, all->now / MS)) return;
    for (struct session *s = all->first; s; s = s->next)
        if (s->state == SESSION_OPEN && ip_equal(wire_remote(s->wire), &d->path.remote)) give(all, s, d);
    answer(all, u, d);
}

static void on_datagram(void *self, struct udp *u, const struct udp_datagram *d)
{
    struct sessions *all = self;
    const struct wire_header h = wire_read_header(d);
    if (h.kind == WIRE_INVALID || !d->path.remote.port) return;
    struct session *s = h.kind == WIRE_OTHER_VERSION ? NULL : find(all, &h.destination);
    if (s)
        give(all, s, d);
    else if (h.kind == WIRE_SHORT)
        take_stray(all, u, d);
    else if (u == &all->port && h.kind == WIRE_INITIAL && d->len <= 2 * WIRE_PACKET_MAX)
        take_initial(all, d, &h.destination);
    else if (u == &all->port && h.kind == WIRE_OTHER_VERSION)
        answer(all, u, d);
}

static void on_undelivered(void *self, const struct udp_datagram *d, int error_number)
{
    struct sessions *all = self;
    for (struct session *s = all->first; s; s = s->next) {
        if (!s->wire || !ip_equal(wire_remote(s->wire), &d->path.remote)) continue;
        wire_undelivered(s->wire, d, error_number);
        s->due = 0;
    }
}

/* ---- the loop ---- */

static void on_event(struct sessions *all, const struct epoll_event *event)
{
    if (event->data.ptr == &all->port || event->data.ptr == &all->spare) {
        for (int i = 0; i < RECEIVE_ROUNDS && udp_receive(event->data.ptr, &all->buffers, on_datagram, all); i++) read_clock(all);
        if (event->events & EPOLLERR) udp_receive_errors(event->data.ptr, on_undelivered, all);
    } else if (event->data.ptr) {
        struct session *s = event->data.ptr;
        s->stream.readable |= (event->events & ~(uint32_t)EPOLLOUT) != 0;
        s->stream.writable |= (event->events & ~(uint32_t)EPOLLIN) != 0;
        if (event->events & EPOLLHUP && !s->linger_until) s->linger_until = all->now + (uint64_t)LINGER_MS * MS;
        s->due = 0;
    }
}

/* Pacing needs finer timeouts than epoll_wait has. */
static int await_events(struct sessions *all, uint32_t wait_ms, struct epoll_event events[EVENTS])
{
    int cnt = epoll_wait(all->epoll_fd, events, EVENTS, 0);
    if (cnt) return cnt;
    read_clock(all);
    uint64_t due = all->now + (uint64_t)wait_ms * MS;
    for (const struct session *s = all->first; s; s = s->next)
        if (s->due < due) due = s->due;
    if (due <= all->now) return 0;
    const struct timespec wait = {(time_t)((due - all->now) / (1000 * MS)), (long)((due - all->now) % (1000 * MS))};
    return ppoll(&(struct pollfd){all->epoll_fd, POLLIN, 0}, 1, &wait, NULL) > 0 ? epoll_wait(all->epoll_fd, events, EVENTS, 0) : 0;
}

void sessions_turn(struct sessions *all, uint32_t wait_ms)
{
    struct epoll_event events[EVENTS];
    int cnt = await_events(all, wait_ms, events);
    read_clock(all);
    for (int i = 0; i < cnt; i++) on_event(all, &events[i]);
    for (struct session **at = &all->first, *s; (s = *at);) {
        if (s->due <= all->now) {
            read_clock(all);
            advance(all, s);
        }
        if (s->state == SESSION_OVER) {
            *at = s->next;
            destroy(all, s);
        } else {
            at = &s->next;
        }
    }
}

/* ---- commands ---- */

/* The port is part of the key, so that two processes with one identity cannot be made to reset each other's connections. */
void sessions_listen(struct sessions *all, const struct udp *port, int arrivals_fd)
{
    all->port = *port;
    all->arrivals_fd = arrivals_fd;
    (void)crypto_generichash(all->keys.reset, 32, (const uint8_t *)&port->address, sizeof port->address, all->secret, 32);
    (void)watch(all, port->fd, EPOLLIN, &all->port);
}

static int open_spare(struct sessions *all)
{
    static const struct ip_port any = {.port = 0}, any_v4 = {.ip = {[10] = 0xff, 0xff}};
    int failed = udp_open(&all->spare, &any) ? udp_open(&all->spare, &any_v4) : 0;
    if (failed || watch(all, all->spare.fd, EPOLLIN, &all->spare)) return failed;
    udp_close(&all->spare);
    return ENOMEM;
}

void sessions_dial(struct sessions *all, int fd, const struct ip_port *to, enum connection_protocol protocol)
{
    struct session *s = add(all, fd, 0);
    struct udp *u = udp_reaches(&all->port, to) ? &all->port : &all->spare;
    if (!s) return;
    int failed = u->fd < 0 ? open_spare(all) : 0;
    read_clock(all);
    if (failed)
        refuse(s, strerrordesc_np(failed));
    else
        begin(all, s, (struct wire_options){.udp = u, .protocols = 1u << protocol, .path = {u->address, *to}});
}

void sessions_punch(struct sessions *all, const struct ip_port *caller)
{
    if (!udp_reaches(&all->port, caller)) return;
    all->punches[all->punch_cnt++ % PUNCHES] = *caller;
    (void)udp_send(&all->port, &(struct udp_path){all->port.address, *caller}, (const uint8_t[]){0}, 1, 1);
}

bool sessions_are_lingering(const struct sessions *all)
{
    const struct session *s = all->first;
    while (s && !s->linger_until) s = s->next;
    return s != NULL;
}

struct quic_counters sessions_counters(const struct sessions *all)
{
    return (struct quic_counters){all->dialled, all->accepted, all->punched, all->retries};
}

struct sessions *sessions_new(const struct identity *identity, int wake_fd)
{
    static const uint8_t purpose[] = "dsdn/quic-reset/1";
    struct sessions *all = calloc(1, sizeof *all);
    if (!all) return NULL;
    all->arrivals_fd = all->port.fd = all->spare.fd = -1;
    all->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    randombytes_buf(all->hash_key, sizeof all->hash_key);
    randombytes_buf(all->keys.retry, sizeof all->keys.retry);
    randombytes_buf(all->keys.reset, sizeof all->keys.reset);
    (void)crypto_generichash(all->secret, 32, purpose, sizeof purpose - 1, identity_key(identity)->secret, 32);
    if (watch(all, wake_fd, EPOLLIN | EPOLLET, NULL) && quic_credentials_make(&all->keys.credentials, identity)) return all;
    sessions_free(all);
    return NULL;
}

void sessions_free(struct sessions *all)
{
    read_clock(all);
    for (struct session *s; (s = all->first); destroy(all, s)) all->first = s->next;
    dsdn_hash_table_free(&all->by_id);
    udp_close(&all->port);
    udp_close(&all->spare);
    if (all->arrivals_fd >= 0) (void)close(all->arrivals_fd);
    if (all->epoll_fd >= 0) (void)close(all->epoll_fd);
    quic_credentials_free(&all->keys.credentials);
    sodium_memzero(&all->keys, sizeof all->keys);
    free(all);
}
