/* server.c: the listening socket, connections and their limits, libmicrohttpd on the loop. */
#include "net/address.h"
#include "net/server/private.h"
#include "net/server/socket_private.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    SWEEP_MS = 1000,
    FIRST_HEAD_MS = 10000,
    NEXT_HEAD_MS = 60000,
    LEFT_MS = 5000,  /* a client may close its side and still wait for the answer */
    SEND_SECONDS = 60,
    POOL = 32 << 10, /* memory of a connection for heads and pieces of bodies */
    BULK_POOL = 256 << 10,
    BACKLOG = 1024,
    BODIES_MAX = 64 << 20,
};

static uint64_t now_of(const struct dsdn_server *s)
{
    return uv_now(s->options.loop);
}

/* ---- libmicrohttpd on the loop ---- */

static void on_deadline(uv_timer_t *timer);

static void run(struct dsdn_server *s)
{
    MHD_UNSIGNED_LONG_LONG ms;
    if (s->ending) return;
    s->again = false;
    MHD_run(s->daemon);
    handshakes_suspend(s);
    if (s->again || MHD_get_timeout(s->daemon, &ms) == MHD_YES)
        uv_timer_start(s->deadline, on_deadline, s->again ? 0 : ms, 0);
    else
        uv_timer_stop(s->deadline);
}

void server_again(struct dsdn_server *s)
{
    s->again = true;
    if (!s->ending) uv_timer_start(s->deadline, on_deadline, 0, 0);
}

static void on_deadline(uv_timer_t *timer)
{
    run(timer->data);
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    run(poll->data);
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct dsdn_server *s = handle->data;
    s->handles--;
    free(handle);
}

void handle_close(struct dsdn_server *s, uv_handle_t *handle)
{
    handle->data = s;
    uv_close(handle, on_handle_closed);
}

/* ---- connections ---- */

void connection_phase(struct connection *c, enum phase phase)
{
    c->phase = phase;
    uv_update_time(c->server->options.loop); /* a slow handler may have run since the loop read the clock */
    c->since_ms = now_of(c->server);
    c->left_ms = 0;
}

static int fd_of(const struct connection *c)
{
    return MHD_get_connection_info(c->mhd, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
}

void connection_end(struct connection *c)
{
    handshake_resume(c);
    if (c->phase == PHASE_SOCKET)
        socket_end(c->request->socket);
    else if (c->request && c->request->suspended) {
        c->request->dropped = true;
        request_resume(c->request);
    } else
        shutdown(fd_of(c), SHUT_RDWR); /* libmicrohttpd sees it and closes */
}

/* A request whose body is only being dropped could otherwise keep its connection for hours. */
static bool is_expendable(const struct connection *c)
{
    const struct request *r = c->request;
    if (c->phase == PHASE_HEAD) return true;
    if (c->phase == PHASE_BODY && (r->refused.status || r->preflight || !r->route->body_max)) return true;
    return r && r->expendable;
}

/* Room for the next one: whoever has been silent for longest goes. */
static void make_room(struct dsdn_server *s, const struct connection *newest)
{
    struct connection *idle = NULL;
    for (struct connection *c = s->connections; c; c = c->next) /* newest first, so the older one loses a tie */
        if (c != newest && is_expendable(c) && (!idle || c->since_ms <= idle->since_ms)) idle = c;
    if (!idle) return;
    idle->since_ms = UINT64_MAX; /* its turn is over: the next call takes another one */
    connection_end(idle);
}

static void on_connection(void *self, struct MHD_Connection *mhd, void **context,
                          enum MHD_ConnectionNotificationCode what)
{
    struct dsdn_server *s = self;
    struct connection *c = *context;
    if (what == MHD_CONNECTION_NOTIFY_STARTED) {
        *context = c = calloc(1, sizeof *c);
        if (!c) return; /* its first request ends it */
        *c = (struct connection){.server = s, .mhd = mhd, .next = s->connections};
        if (s->tls.current) handshake_begin(c);
        connection_phase(c, PHASE_HEAD);
        if (s->connections) s->connections->previous = c;
        s->connections = c;
        if (++s->connection_cnt >= s->connection_max) make_room(s, c);
    } else if (c) {
        *(c->previous ? &c->previous->next : &s->connections) = c->next;
        if (c->next) c->next->previous = c->previous;
        if (s->connection_cnt-- == s->connection_max) server_again(s); /* it listens again */
        certificate_release(c->certificate);
        free(c->target);
        free(c);
    }
}

/* The only place at which libmicrohttpd shows a target before it decodes it. */
static void *on_target(void *self, const char *target, struct MHD_Connection *mhd)
{
    struct connection *c = MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    (void)self;
    if (!c) return NULL;
    free(c->target);
    c->target = target ? strdup(target) : NULL;
    return NULL;
}

static bool client_left(const struct connection *c)
{
    struct pollfd state = {.fd = fd_of(c), .events = POLLRDHUP};
    return poll(&state, 1, 0) > 0;
}

static void sweep(struct connection *c, uint64_t now)
{
    uint64_t waited = now > c->since_ms ? now - c->since_ms : 0;
    switch (c->phase) {
    case PHASE_HEAD:
        if (waited >= (c->used ? NEXT_HEAD_MS : FIRST_HEAD_MS)) connection_end(c);
        return;
    case PHASE_BODY:
        if (c->request->suspended) /* it is we who are slow */
            c->since_ms = now;
        else if (waited >= body_patience_ms(c->server, c->request->received))
            connection_end(c);
        return;
    case PHASE_ANSWER: /* what is being sent has libmicrohttpd's own limit */
        if (!c->request->suspended || !client_left(c)) return;
        if (!c->left_ms) c->left_ms = now;
        if (now - c->left_ms >= LEFT_MS) connection_end(c);
        return;
    case PHASE_SOCKET: socket_sweep(c->request->socket, now); return;
    }
}

static void renew_certificate(struct dsdn_server *s)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!s->tls.current || !certificate_changed(&s->tls)) return;
    int rc = certificate_load(&s->tls, &why);
    if (s->options.renewed) s->options.renewed(s->options.self, rc ? &why : NULL);
}

static void on_sweep(uv_timer_t *timer)
{
    struct dsdn_server *s = timer->data;
    renew_certificate(s);
    run(s); /* requests that arrived while the loop was busy are not late */
    if (s->connection_cnt >= s->connection_max) make_room(s, s->connections); /* all were busy before */
    for (struct connection *c = s->connections, *next; c; c = next) {
        next = c->next;
        sweep(c, now_of(s));
    }
}

static enum MHD_Result on_accept(void *self, const struct sockaddr *address, socklen_t len)
{
    const struct dsdn_server *s = self;
    (void)address;
    (void)len;
    return uv_hrtime() / 1000000 < s->away_until_ms ? MHD_NO : MHD_YES;
}

void dsdn_server_adopt(struct dsdn_server *s, int fd, const struct sockaddr *from, socklen_t len)
{
    (void)MHD_add_connection(s->daemon, fd, from, len);
    server_again(s);
}

void dsdn_server_away(struct dsdn_server *s, uint64_t ms)
{
    s->away_until_ms = uv_hrtime() / 1000000 + ms + 1;
    for (struct connection *c = s->connections; c; c = c->next) connection_end(c);
}

/* ---- opening ---- */

static int listen_on(const char *host, uint16_t port, int *out, struct dsdn_error *error)
{
    struct addrinfo hints = {.ai_flags = AI_PASSIVE | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM}, *found;
    char name[256], number[8];
    int yes = 1, rc = DSDN_OK, fd;
    size_t len = strlen(host);
    bool brackets = len > 2 && host[0] == '[' && host[len - 1] == ']';
    snprintf(name, sizeof name, "%.*s", (int)(brackets ? len - 2 : len), host + brackets);
    snprintf(number, sizeof number, "%u", port);
    int unknown = getaddrinfo(name, number, &hints, &found);
    if (unknown)
        return dsdn_fail(error, DSDN_E_USAGE, "\"%.60s\" is not a valid listen address: %s", host,
                         gai_strerror(unknown));
    fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0) setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (fd < 0 || bind(fd, found->ai_addr, found->ai_addrlen) != 0 || listen(fd, BACKLOG) != 0) {
        rc = dsdn_fail_errno(error, errno, "cannot listen on %s port %u", host, port);
        if (fd >= 0) close(fd);
    }
    freeaddrinfo(found);
    *out = fd;
    return rc;
}

static void find_address(struct dsdn_server *s, int fd)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } address = {0};
    socklen_t len = sizeof address;
    if (getsockname(fd, &address.any, &len) != 0) return;
    dsdn_address_of(&address.any, s->address);
    s->port = ntohs(address.any.sa_family == AF_INET6 ? address.v6.sin6_port : address.v4.sin_port);
}

/* Clients must not take the last files from logs and journals. */
static uint32_t connections_that_fit(uint32_t wanted)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) != 0) return wanted;
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
    getrlimit(RLIMIT_NOFILE, &files);
    rlim_t room =
        files.rlim_cur > 2 * DSDN_SERVER_FILES ? files.rlim_cur - DSDN_SERVER_FILES : files.rlim_cur / 2;
    return room < wanted ? (uint32_t)room : wanted;
}

static bool watch(struct dsdn_server *s)
{
    uv_loop_t *loop = s->options.loop;
    const union MHD_DaemonInfo *epoll = MHD_get_daemon_info(s->daemon, MHD_DAEMON_INFO_EPOLL_FD);
    s->poll = malloc(sizeof *s->poll);
    s->deadline = malloc(sizeof *s->deadline);
    s->sweep = malloc(sizeof *s->sweep);
    if (!epoll || !s->poll || !s->deadline || !s->sweep ||
        uv_poll_init(loop, s->poll, epoll->epoll_fd) != 0) {
        free(s->poll);
        free(s->deadline);
        free(s->sweep);
        return false;
    }
    uv_timer_init(loop, s->deadline);
    uv_timer_init(loop, s->sweep);
    s->handles = 3;
    s->poll->data = s->deadline->data = s->sweep->data = s;
    uv_poll_start(s->poll, UV_READABLE, on_ready);
    uv_timer_start(s->sweep, on_sweep, SWEEP_MS, SWEEP_MS);
    run(s);
    return true;
}

/* libmicrohttpd does not start without a source of certificates.  This one is never asked: on_connection sets the current one. */
static int no_certificate(void)
{
    return -1;
}

static struct MHD_Daemon *start_daemon(struct dsdn_server *s, int fd)
{
    struct MHD_OptionItem tls[] = {{MHD_OPTION_HTTPS_CERT_CALLBACK, 0, __extension__(void *) no_certificate},
                                   {MHD_OPTION_HTTPS_PRIORITIES, 0, (void *)"NORMAL:-VERS-TLS1.0:-VERS-TLS1.1"},
                                   {MHD_OPTION_END, 0, NULL}};
    struct MHD_OptionItem listens[] = {{fd < 0 ? MHD_OPTION_END : MHD_OPTION_LISTEN_SOCKET, fd, NULL}, {MHD_OPTION_END, 0, NULL}};
    unsigned flags = MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_ALLOW_UPGRADE;
    if (s->tls.current) flags |= MHD_USE_TLS;
    if (fd < 0) flags |= MHD_USE_NO_LISTEN_SOCKET;
    return MHD_start_daemon(flags, 0, on_accept, s, request_step, s, MHD_OPTION_ARRAY, listens, MHD_OPTION_CONNECTION_LIMIT,
                            (unsigned)s->connection_max, MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)SEND_SECONDS,
                            MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)(s->options.bulk ? BULK_POOL : POOL),
                            MHD_OPTION_URI_LOG_CALLBACK, on_target, s, MHD_OPTION_NOTIFY_COMPLETED, request_over, s,
                            MHD_OPTION_NOTIFY_CONNECTION, on_connection, s, MHD_OPTION_ARRAY, s->tls.current ? tls : tls + 2,
                            MHD_OPTION_END);
}

static int start(struct dsdn_server *s, struct dsdn_error *error)
{
    const struct dsdn_server_options *o = &s->options;
    int fd = -1, rc = o->adopts_at ? DSDN_OK : listen_on(o->host, o->port, &fd, error);
    if (rc) return rc;
    s->port = o->port;
    if (o->adopts_at)
        memcpy(s->address, o->adopts_at, 16);
    else
        find_address(s, fd);
    s->connection_max = connections_that_fit(o->connections_max ? o->connections_max : DSDN_SERVER_CONNECTIONS);
    s->daemon = start_daemon(s, fd);
    if (s->daemon && watch(s)) return DSDN_OK;
    if (s->daemon)
        MHD_stop_daemon(s->daemon);
    else if (fd >= 0)
        close(fd);
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "cannot start the server on %s port %u", o->host, o->port);
}

int dsdn_server_new(const struct dsdn_server_options *options, struct dsdn_server **out,
                    struct dsdn_error *error)
{
    struct dsdn_server *s = calloc(1, sizeof *s);
    *out = NULL;
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a server");
    s->options = *options;
    if (!s->options.bodies_max) s->options.bodies_max = BODIES_MAX;
    s->tls = (struct certificate_files){.chain = options->tls_cert, .key = options->tls_key};
    int rc = options->tls_cert ? certificate_load(&s->tls, error) : DSDN_OK;
    if (!rc) rc = start(s, error);
    if (rc) {
        certificate_release(s->tls.current);
        free(s);
        return rc;
    }
    *out = s;
    return DSDN_OK;
}

void dsdn_server_free(struct dsdn_server *s)
{
    if (!s) return;
    s->ending = true;
    for (struct connection *c = s->connections; c; c = c->next) connection_end(c);
    handle_close(s, (uv_handle_t *)s->poll); /* before the descriptor goes */
    handle_close(s, (uv_handle_t *)s->deadline);
    handle_close(s, (uv_handle_t *)s->sweep);
    MHD_stop_daemon(s->daemon);
    while (s->handles) uv_run(s->options.loop, UV_RUN_ONCE);
    certificate_release(s->tls.current);
    free(s);
}

uint16_t dsdn_server_port(const struct dsdn_server *s)
{
    return s->port;
}

struct dsdn_server_stats dsdn_server_stats(const struct dsdn_server *s)
{
    return (struct dsdn_server_stats){s->connection_cnt, s->connection_max, s->requests, s->bodies};
}
