#include "net/link/listener.h"

#include "net/clock.h"
#include "net/link/circuit.h"
#include "net/link/private.h"
#include "net/link/quic/endpoint.h"
#include "net/link/readiness.h"
#include "net/link/websocket.h"
#include "net/rate.h"
#include "net/rpc/resolve.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <unistd.h>

enum {
    TICK_MS = 25,
    ACCEPTS = 32, /* before other work has its turn */
    HOSTS = 1024, /* more than can be pending */
};

static const struct rate_limit host_rate = {LISTENER_HOST_RATE, 1000, LISTENER_HOST_BURST};
static const struct rate_limit group_rate = {LISTENER_GROUP_RATE, 1000, LISTENER_GROUP_RATE};
static const struct rate_limit strangers_rate = {LISTENER_STRANGERS_RATE, 1000, LISTENER_STRANGERS_RATE};

/* An address or a group. */
struct host {
    uint64_t id; /* ip_host, ip_group */
    struct rate handshakes;
    uint16_t pending_cnt, silent_cnt;
};

struct hosts {
    uint32_t cnt;
    struct host all[HOSTS];
};

enum origin { ORIGIN_STRANGER, ORIGIN_KNOWN, ORIGIN_LOCAL };

/* A connection that has not been handed over. */
struct pending {
    uv_poll_t poll;
    struct pending *next;
    struct listener *listener;
    struct host *host, *group; /* group: NULL unless it is a stranger's */
    enum origin origin;
    enum { PENDING_SILENT, PENDING_QUEUED /* for its turn to shake hands */, PENDING_HANDSHAKE } state;
    struct connection_stream stream;
    struct connection *connection; /* owns the stream from the handshake on */
    bool undecided;                /* too little of its HTTP request has arrived, so the timer looks again */
    uint64_t since_ms;
};

struct listener {
    struct listener_options options;
    int fd;
    struct ip_port address;
    uv_poll_t poll;
    int quic_fd; /* tells of arrivals; -1: no QUIC */
    uv_poll_t quic_poll;
    uv_timer_t timer;
    int handle_cnt;
    bool paused; /* there were no descriptors */
    bool closed;
    struct {
        void (*take)(void *self, struct connection *c);
        void *self;
    } handlers[CONNECTION_PROTOCOLS], guests;
    struct {
        void (*take)(void *self, int fd, const struct ip_port *from);
        void *self;
        struct ip_port at;
    } http;
    const char *const *reason_code; /* NULL: readiness is not reported */
    struct dsdn_envelope envelope;  /* of that report */
    struct {
        void (*take)(void *self, int fd, const struct ip_port *from);
        void *self;
    } circuits;
    struct pending *first; /* the oldest */
    uint32_t remote_cnt;
    struct rate strangers;
    struct host local;
    struct hosts hosts, groups;
};

static void on_pending(uv_poll_t *poll, int status, int events);
static void on_tick(uv_timer_t *timer);

static void start_ticking(struct listener *l)
{
    if (!uv_is_active((uv_handle_t *)&l->timer)) (void)uv_timer_start(&l->timer, on_tick, TICK_MS, TICK_MS);
}

/* ---- pending connections ---- */

static void on_forgotten(uv_handle_t *handle)
{
    free(handle);
}

/* Leaves the socket open.  p stays readable until the loop closes its handles. */
static void forget(struct pending *p)
{
    struct listener *l = p->listener;
    struct pending **at = &l->first;
    while (*at != p) at = &(*at)->next;
    *at = p->next;
    l->remote_cnt -= p->origin != ORIGIN_LOCAL;
    p->host->pending_cnt--;
    if (p->group) p->group->pending_cnt--;
    if (p->state == PENDING_SILENT) p->host->silent_cnt--;
    uv_close((uv_handle_t *)&p->poll, on_forgotten);
}

static void drop(struct pending *p)
{
    forget(p);
    if (p->connection)
        connection_close(p->connection);
    else
        connection_stream_close(&p->stream);
}

static void hand_over(struct listener *l, struct connection *c)
{
    if (l->handlers[connection_protocol(c)].take)
        l->handlers[connection_protocol(c)].take(l->handlers[connection_protocol(c)].self, c);
    else
        connection_close(c);
}

/* ---- HTTP ---- */

static bool is_unspecified(const struct ip_port *a)
{
    static const uint8_t zero[16];
    return ip_is_v4(a) ? memcmp(a->ip + 12, zero, 4) == 0 : memcmp(a->ip, zero, 16) == 0;
}

static struct ip_port local_address(int fd)
{
    struct sockaddr_storage address = {.ss_family = AF_UNSPEC};
    socklen_t len = sizeof address;
    (void)getsockname(fd, (struct sockaddr *)&address, &len);
    return ip_from_socket((struct sockaddr *)&address);
}

static void forbid(int fd)
{
    static const char response[] = "HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Type: text/plain\r\nContent-Length: 36\r\n\r\n"
                                   "HTTP is not served at this address.\n";
    uint8_t request[8192];
    (void)recv(fd, request, sizeof request, 0); /* unread input would turn the close into a reset */
    (void)send(fd, response, sizeof response - 1, MSG_NOSIGNAL);
    (void)close(fd);
}

static void serve_http(struct pending *p)
{
    struct listener *l = p->listener;
    int fd = p->stream.fd;
    struct ip_port to = local_address(fd);
    bool handled = l->http.take && (is_unspecified(&l->http.at) || memcmp(to.ip, l->http.at.ip, sizeof to.ip) == 0);
    enum readiness_result check = handled || !l->reason_code ? READINESS_OTHER_REQUEST : readiness_answer(fd, *l->reason_code, l->envelope);
    p->undecided = check == READINESS_INCOMPLETE;
    if (p->undecided) {
        (void)uv_poll_stop(&p->poll);
    } else if (check == READINESS_ANSWERED || !l->http.take) {
        drop(p);
    } else if (handled) {
        forget(p);
        l->http.take(l->http.self, fd, &p->stream.remote.address);
    } else {
        forget(p);
        forbid(fd);
    }
}

/* ---- TLS ---- */

static unsigned tls_protocols(const struct listener *l)
{
    unsigned protocols = 0;
    for (unsigned i = CONNECTION_PEER; i < CONNECTION_PROTOCOLS; i++) protocols |= l->handlers[i].take ? 1u << i : 0;
    return l->options.identity ? protocols : 0;
}

static void shake_hands(struct pending *p)
{
    enum connection_state state = connection_open(p->connection);
    if (state == CONNECTION_FAILED) {
        drop(p);
    } else if (state == CONNECTION_OPEN) {
        forget(p);
        hand_over(p->listener, p->connection);
    } else {
        (void)uv_poll_start(&p->poll, state == CONNECTION_WANTS_READ ? UV_READABLE : UV_WRITABLE, on_pending);
    }
}

static bool take_turn(struct pending *p)
{
    uint64_t now_ms = clock_ticks();
    if (p->origin == ORIGIN_LOCAL) return true;
    if (rate_wait_ms(&p->host->handshakes, host_rate, 1, now_ms)) return false;
    if (p->group) {
        if (ip_scope(&p->stream.remote.address) != IP_PRIVATE && rate_wait_ms(&p->group->handshakes, group_rate, 1, now_ms)) return false;
        if (!rate_take(&p->listener->strangers, strangers_rate, 1, now_ms)) return false;
        rate_charge(&p->group->handshakes, group_rate, 1, now_ms);
    }
    rate_charge(&p->host->handshakes, host_rate, 1, now_ms);
    return true;
}

/* A handshake beyond the rate waits in the kernel's buffer, so a busy honest client is slowed down and not refused. */
static void start_handshake(struct pending *p)
{
    struct listener *l = p->listener;
    if (!take_turn(p)) return;
    p->state = PENDING_HANDSHAKE;
    p->connection = connection_accept(&p->stream, l->options.identity, tls_protocols(l));
    if (p->connection)
        shake_hands(p);
    else
        forget(p);
}

static void queue(struct pending *p)
{
    (void)uv_poll_stop(&p->poll);
    p->state = PENDING_QUEUED;
    p->host->silent_cnt--;
    start_handshake(p);
}

/* ---- WebSocket ---- */

/* Anybody can be behind a reverse proxy or a browser on this machine, so no WebSocket counts as coming from loopback.  It has the
 * address that the proxy reports, or else the unspecified one. */
static struct ip_port sender_of(const struct connection_stream *stream)
{
    struct ip_port sender = websocket_request(stream)->forwarded;
    if (ip_scope(&stream->remote.address) != IP_LOOPBACK) return stream->remote.address;
    if (ip_scope(&sender) == IP_INVALID || ip_scope(&sender) == IP_LOOPBACK) sender = (struct ip_port){.port = 0};
    sender.port = stream->remote.address.port;
    return sender;
}

static void take_websocket(struct listener *l, struct connection_stream stream)
{
    stream.remote.address = sender_of(&stream);
    if (websocket_request(&stream)->protocol == UPGRADE_TLS) {
        listener_adopt(l, &stream);
        return;
    }
    struct connection *c = connection_accept(&stream, NULL, 0);
    if (c && l->guests.take)
        l->guests.take(l->guests.self, c);
    else
        connection_close(c);
}

static void upgrade(struct pending *p)
{
    const char *why;
    enum connection_state state = websocket_open(&p->stream, &why);
    if (state == CONNECTION_FAILED) {
        drop(p);
    } else if (state == CONNECTION_OPEN) {
        forget(p);
        take_websocket(p->listener, p->stream);
    } else {
        (void)uv_poll_start(&p->poll, UV_READABLE, on_pending);
    }
}

/* Unread bytes keep the descriptor readable, so it cannot be watched for more. */
static void read_request_line(struct pending *p)
{
    struct listener *l = p->listener;
    uint8_t first[UPGRADE_PEEK_LEN];
    ssize_t len = recv(p->stream.fd, first, sizeof first, MSG_PEEK);
    bool matches = len > 0 && upgrade_matches((struct dsdn_view){first, (size_t)len});
    unsigned protocols = (tls_protocols(l) ? 1u << UPGRADE_TLS : 0) | (l->guests.take ? 1u << UPGRADE_GUEST : 0);
    p->undecided = matches && len < UPGRADE_PEEK_LEN;
    if (p->undecided) {
        (void)uv_poll_stop(&p->poll);
    } else if (matches && websocket_server(&p->stream, protocols)) {
        upgrade(p);
    } else if (!matches) {
        serve_http(p);
    } else {
        drop(p);
    }
}

/* ---- the first byte ---- */

static void read_first_byte(struct pending *p)
{
    struct listener *l = p->listener;
    uint8_t byte = 0;
    ssize_t len = recv(p->stream.fd, &byte, 1, MSG_PEEK);
    if (len < 0 && (errno == EAGAIN || errno == EINTR)) {
        (void)uv_poll_start(&p->poll, UV_READABLE, on_pending);
    } else if (len == 1 && byte == 0x16 && tls_protocols(l)) {
        queue(p);
    } else if (len == 1 && byte == CIRCUIT_MARK && l->circuits.take) {
        forget(p);
        l->circuits.take(l->circuits.self, p->stream.fd, &p->stream.remote.address);
    } else if (len == 1 && byte >= 'A' && byte <= 'Z') {
        read_request_line(p);
    } else {
        drop(p);
    }
}

static void on_pending(uv_poll_t *poll, int status, int events)
{
    struct pending *p = (struct pending *)poll;
    (void)status, (void)events; /* the next read reports an error */
    if (p->state == PENDING_SILENT && p->stream.remote.way == WAY_WEBSOCKET)
        upgrade(p);
    else if (p->state == PENDING_SILENT)
        read_first_byte(p);
    else
        shake_hands(p);
}

/* ---- accepting ---- */

/* Strangers go before known addresses, and a group or an address with many connections before one with few. */
static uint32_t burden(const struct pending *p)
{
    return p->origin == ORIGIN_LOCAL ? 0 : (p->group ? (uint32_t)p->group->pending_cnt << 16 : 0) | p->host->pending_cnt;
}

/* Closes the oldest connection that is over a limit after one more has come from `host`. */
static void make_room(struct listener *l, const struct host *host)
{
    struct pending *victim = l->first;
    if (host != &l->local && host->silent_cnt > LISTENER_HOST_SILENT) {
        while (victim->host != host || victim->state != PENDING_SILENT) victim = victim->next;
    } else if (host->pending_cnt > (host == &l->local ? LISTENER_LOCAL_PENDING : LISTENER_HOST_PENDING)) {
        while (victim->host != host) victim = victim->next;
    } else if (l->remote_cnt > LISTENER_PENDING) {
        for (struct pending *p = victim; p; p = p->next)
            if (burden(p) > burden(victim)) victim = p;
    } else {
        return;
    }
    drop(victim);
}

static enum origin origin_of(const struct listener *l, const struct ip_port *from)
{
    if (ip_scope(from) == IP_LOOPBACK && !l->options.limit_loopback) return ORIGIN_LOCAL;
    return l->options.is_known && l->options.is_known(l->options.self, from) ? ORIGIN_KNOWN : ORIGIN_STRANGER;
}

/* A new address takes the record of one that has no connection and has regained its burst, or else has regained the most. */
static struct host *host_of(struct hosts *hosts, uint64_t id)
{
    struct host *spare = NULL;
    for (struct host *h = hosts->all; h < hosts->all + hosts->cnt; h++) {
        if (h->id == id) return h;
        if (!h->pending_cnt && (!spare || h->handshakes.full_us < spare->handshakes.full_us)) spare = h;
    }
    if (!spare || (hosts->cnt < HOSTS && spare->handshakes.full_us > clock_ticks() * 1000)) spare = &hosts->all[hosts->cnt++];
    *spare = (struct host){.id = id};
    return spare;
}

static void admit(struct listener *l, const struct connection_stream *stream)
{
    const struct ip_port *from = &stream->remote.address;
    struct pending *p = malloc(sizeof *p), **last = &l->first;
    if (p) *p = (struct pending){.listener = l, .origin = origin_of(l, from), .stream = *stream, .since_ms = clock_ticks()};
    if (!p || uv_poll_init(l->options.loop, &p->poll, stream->fd) != 0) {
        free(p);
        connection_stream_close(stream);
        return;
    }
    struct host *host = p->host = p->origin == ORIGIN_LOCAL ? &l->local : host_of(&l->hosts, ip_host(from));
    if (p->origin == ORIGIN_STRANGER) (p->group = host_of(&l->groups, ip_group(from)))->pending_cnt++;
    while (*last) last = &(*last)->next;
    *last = p;
    l->remote_cnt += p->origin != ORIGIN_LOCAL;
    host->pending_cnt++;
    host->silent_cnt++;
    if (stream->remote.way == WAY_TCP)
        read_first_byte(p);
    else
        queue(p);
    make_room(l, host);
    if (l->first) start_ticking(l);
}

void listener_adopt(struct listener *l, const struct connection_stream *stream)
{
    if (tls_protocols(l))
        admit(l, stream);
    else
        connection_stream_close(stream);
}

static void on_quic_arrivals(uv_poll_t *poll, int status, int events)
{
    struct listener *l = poll->data;
    struct quic_arrival a;
    ssize_t len = -1;
    (void)status, (void)events;
    for (int i = 0; i < ACCEPTS && !l->closed && (len = recv(l->quic_fd, &a, sizeof a, 0)) == sizeof a; i++)
        listener_adopt(l, &(struct connection_stream){.fd = a.fd, .remote = {.address = a.from, .way = WAY_QUIC}});
    if (len == 0) (void)uv_poll_stop(poll);
}

static void on_acceptable(uv_poll_t *poll, int status, int events)
{
    struct listener *l = poll->data;
    bool exhausted = status != 0;
    (void)events;
    for (int i = 0; i < ACCEPTS && !exhausted && !l->closed; i++) {
        struct sockaddr_storage address;
        socklen_t len = sizeof address;
        int fd = accept4(l->fd, (struct sockaddr *)&address, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd < 0 && errno == EAGAIN) return;
        exhausted = fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM);
        if (fd < 0) continue;
        admit(l, &(struct connection_stream){.fd = fd, .remote.address = ip_from_socket((struct sockaddr *)&address)});
    }
    if (!exhausted) return;
    l->paused = true;
    (void)uv_poll_stop(poll);
    start_ticking(l);
}

/* If it was our own loop that stalled, the end of the handshake is waiting to be read. */
static void expire(struct pending *p)
{
    if (p->state != PENDING_QUEUED) on_pending(&p->poll, 0, 0);
    if (!uv_is_closing((uv_handle_t *)&p->poll)) drop(p);
}

static void on_tick(uv_timer_t *timer)
{
    struct listener *l = timer->data;
    uint64_t now_ms = clock_ticks();
    if (l->paused) (void)uv_poll_start(&l->poll, UV_READABLE, on_acceptable);
    l->paused = false;
    for (struct pending *p = l->first; p && !l->closed; p = p->next) {
        if (uv_is_closing((uv_handle_t *)&p->poll)) continue; /* it made room for an earlier one's WebSocket */
        if (now_ms >= p->since_ms + LISTENER_HANDSHAKE_MS)
            expire(p);
        else if (p->undecided)
            read_request_line(p);
        else if (p->state == PENDING_QUEUED)
            start_handshake(p);
    }
    if (!l->first) (void)uv_timer_stop(timer);
}

/* ---- start and end ---- */

/* Returns a socket, or minus the error number. */
static int listen_at(const struct sockaddr *address, socklen_t len, bool dual_stack)
{
    int fd = socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), yes = 1, no = 0, seconds = 1;
    if (fd < 0) return -errno;
    /* Every protocol's client speaks first.  With this, a burst of honest connections never counts as silent. */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, &seconds, sizeof seconds);
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
        (!dual_stack || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no) == 0) && bind(fd, address, len) == 0 &&
        listen(fd, SOMAXCONN) == 0)
        return fd;
    int failed = errno;
    (void)close(fd);
    return -failed;
}

static int listen_everywhere(uint16_t port)
{
    const struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    const struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port)};
    int fd = listen_at((const struct sockaddr *)&v6, sizeof v6, true);
    return fd >= 0 || fd == -EADDRINUSE ? fd : listen_at((const struct sockaddr *)&v4, sizeof v4, false);
}

static int open_socket(const char *address, int *fd, struct dsdn_error *error)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | AI_NUMERICSERV};
    struct addrinfo *found;
    char host[256], port[8];
    if (!dsdn_resolve_split(address, host, port))
        return dsdn_fail(error, DSDN_E_USAGE, "\"%.80s\" is not a valid listen address: expected HOST:PORT with a port up to 65535", address);
    if (strcmp(host, "*") == 0) {
        *fd = listen_everywhere((uint16_t)strtoul(port, NULL, 10));
    } else {
        int unknown = getaddrinfo(*host ? host : NULL, port, &hints, &found);
        if (unknown) return dsdn_fail(error, DSDN_E_IO, "cannot listen at %s: %s", address, gai_strerror(unknown));
        *fd = listen_at(found->ai_addr, found->ai_addrlen, false);
        freeaddrinfo(found);
    }
    return *fd < 0 ? dsdn_fail(error, DSDN_E_IO, "cannot listen at %s: %s", address, strerrordesc_np(-*fd)) : DSDN_OK;
}

int listener_open(const struct listener_options *options, struct listener **listener, struct dsdn_error *error)
{
    int fd = -1, rc = open_socket(options->address, &fd, error);
    *listener = NULL;
    if (rc) return rc;
    struct listener *l = calloc(1, sizeof *l);
    if (!l || uv_poll_init(options->loop, &l->poll, fd) != 0) {
        free(l);
        (void)close(fd);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a listener");
    }
    l->options = *options;
    l->fd = fd;
    l->quic_fd = -1;
    l->address = local_address(fd);
    (void)uv_timer_init(options->loop, &l->timer);
    l->poll.data = l->timer.data = l;
    l->handle_cnt = 2;
    (void)uv_poll_start(&l->poll, UV_READABLE, on_acceptable);
    *listener = l;
    return DSDN_OK;
}

static void on_closed(uv_handle_t *handle)
{
    struct listener *l = handle->data;
    if (--l->handle_cnt == 0) free(l);
}

int listener_add_quic(struct listener *l, struct dsdn_error *error)
{
    char text[IP_TEXT_CAP];
    int fd = quic_listen(l->options.identity, &l->address), failed = fd < 0 ? fd : uv_poll_init(l->options.loop, &l->quic_poll, fd);
    if (failed) {
        if (fd >= 0) (void)close(fd);
        return dsdn_fail(error, DSDN_E_IO, "cannot listen for QUIC at UDP %s: %s", ip_format(&l->address, text), strerrordesc_np(-failed));
    }
    l->quic_fd = fd;
    l->quic_poll.data = l;
    l->handle_cnt++;
    (void)uv_poll_start(&l->quic_poll, UV_READABLE, on_quic_arrivals);
    return DSDN_OK;
}

/* After the shutdown the thread can announce no more, so no descriptor is lost. */
static void close_quic(struct listener *l)
{
    (void)shutdown(l->quic_fd, SHUT_RD);
    for (struct quic_arrival a; recv(l->quic_fd, &a, sizeof a, 0) == sizeof a;) (void)close(a.fd);
    uv_close((uv_handle_t *)&l->quic_poll, on_closed);
    (void)close(l->quic_fd);
}

void listener_close(struct listener *l)
{
    if (!l) return;
    l->closed = true;
    while (l->first) drop(l->first);
    if (l->quic_fd >= 0) close_quic(l);
    uv_close((uv_handle_t *)&l->poll, on_closed);
    uv_close((uv_handle_t *)&l->timer, on_closed);
    (void)close(l->fd);
}

struct ip_port listener_address(const struct listener *l)
{
    return l->address;
}

void listener_handle(struct listener *l, enum connection_protocol protocol, void (*take)(void *self, struct connection *c),
                     void *self)
{
    l->handlers[protocol].take = take;
    l->handlers[protocol].self = self;
}

void listener_handle_circuits(struct listener *l, void (*take)(void *self, int fd, const struct ip_port *from), void *self)
{
    l->circuits.take = take;
    l->circuits.self = self;
}

void listener_handle_guests(struct listener *l, void (*take)(void *self, struct connection *c), void *self)
{
    l->guests.take = take;
    l->guests.self = self;
}

void listener_report_readiness(struct listener *l, const char *const *code)
{
    l->reason_code = code;
}

void listener_audit_readiness(struct listener *l, dsdn_envelope_audit *audit, void *self)
{
    l->envelope = (struct dsdn_envelope){.audit = audit, .self = self};
}

bool listener_serves_http_to_others(const struct listener *l)
{
    return l->http.take && ip_scope(&l->http.at) != IP_LOOPBACK;
}

void listener_handle_http(struct listener *l, const struct ip_port *at, void (*take)(void *self, int fd, const struct ip_port *from),
                          void *self)
{
    l->http.take = take;
    l->http.self = self;
    l->http.at = at ? *at : (struct ip_port){.port = 0};
}
