/* http_server.c: takes the place of net/server/server.c and libmicrohttpd.  Routing, admission and responses are the real
 * net/server/request.c and net/server/route.c.  A streamed response is collected and sent when it is complete. */
#include "tests/simulator/platform/private.h"

#include "log/source.h"
#include "net/server/caller.h"
#include "net/server/private.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <strings.h>

enum { BODIES_MAX = 64 << 20, PIECE = 256 << 10, QUERY_MAX = 16 };

struct server {
    struct dsdn_server base;
    struct sim_listener listener;
    uv_timer_t wake;
};

struct MHD_Response {
    uint8_t *bytes;
    uint64_t len; /* MHD_SIZE_UNKNOWN: until `read` reports the end */
    MHD_ContentReaderCallback read;
    void *self;
};

/* One request. */
struct MHD_Connection {
    struct connection base;
    struct call *call;
    void *context;
    struct sockaddr_in client;
    union MHD_ConnectionInfo info;
    const char *query[QUERY_MAX][2];
    char host[32], length[24]; /* headers; empty: it has neither */
    size_t uploaded;
    bool suspended, broken;
    struct MHD_Response *response;
    struct dsdn_buffer streamed;
    char target[]; /* cut into the path and the query */
};

static struct server *server_of(struct dsdn_server *s)
{
    return CONTAINER(s, struct server, base);
}

/* ---- a request from its arrival to its response ---- */

static char *percent_decode(char *text)
{
    char *out = text;
    for (const char *in = text; *in; out++) {
        bool escaped = in[0] == '%' && in[1] && in[2] && dsdn_hex_decode(in + 1, 1, (uint8_t *)out);
        if (!escaped) *out = *in;
        in += escaped ? 3 : 1;
    }
    *out = 0;
    return text;
}

static void parse_target(struct MHD_Connection *c)
{
    char *rest = c->target;
    percent_decode(strsep(&rest, "?"));
    for (size_t i = 0; rest && i < QUERY_MAX; i++) {
        char *value = strsep(&rest, "&");
        c->query[i][0] = percent_decode(strsep(&value, "="));
        c->query[i][1] = value ? percent_decode(value) : NULL;
    }
}

static void connection_open(struct dsdn_server *s, struct call *call)
{
    const char *target = strchr(call->address, '/') ? strchr(call->address, '/') : "/";
    struct MHD_Connection *c = calloc(1, sizeof *c + strlen(target) + 1);
    struct connection **link = &s->connections;
    SIM_CHECK(c, "out of memory");
    memcpy(c->target, target, strlen(target));
    parse_target(c);
    c->base = (struct connection){.server = s, .mhd = c, .target = strdup(target)};
    c->call = call;
    if (call->method) {
        (void)snprintf(c->host, sizeof c->host, "%.*s", (int)strcspn(call->address, "/"), call->address);
        (void)snprintf(c->length, sizeof c->length, "%zu", call->request_len);
    }
    c->client.sin_family = AF_INET;
    inet_pton(AF_INET, call->from == call->to ? "127.0.0.1" : call->from->ip, &c->client.sin_addr);
    while (*link) link = &(*link)->next;
    *link = &c->base;
    s->connection_cnt++;
}

static void connection_close(struct connection **link)
{
    struct MHD_Connection *c = (*link)->mhd;
    struct dsdn_server *s = c->base.server;
    if (c->call) call_break(c->call);
    request_over(s, c, &c->context, MHD_REQUEST_TERMINATED_COMPLETED_OK);
    *link = c->base.next;
    s->connection_cnt--;
    dsdn_buffer_free(&c->streamed);
    free(c->base.target);
    free(c);
}

static void feed(struct MHD_Connection *c)
{
    const struct call *call = c->call;
    const char *usual = call->get ? "GET" : "POST";
    const char *method = call->method ? call->method : usual;
    size_t piece = c->context ? call->request_len - c->uploaded : 0, left = piece;
    if (request_step(c->base.server, c, c->target, method, "HTTP/1.1",
                     (const char *)call->request + c->uploaded, &left, &c->context) != MHD_YES)
        c->broken = true;
    c->uploaded += piece - left;
}

/* True once the body is complete. */
static bool read_stream(struct MHD_Connection *c)
{
    const struct MHD_Response *r = c->response;
    struct dsdn_buffer *b = &c->streamed;
    if (b->len == r->len) return true;
    size_t cap = r->len - b->len < PIECE ? (size_t)(r->len - b->len) : PIECE;
    SIM_CHECK(!dsdn_buffer_reserve(b, b->len + cap, NULL), "out of memory");
    ssize_t got = r->read(r->self, b->len, (char *)b->bytes + b->len, cap);
    if (got > 0) b->len += (size_t)got;
    c->broken |= got == MHD_CONTENT_READER_END_WITH_ERROR;
    return got == MHD_CONTENT_READER_END_OF_STREAM;
}

/* True once the request is over. */
static bool advance(struct MHD_Connection *c)
{
    while (!c->suspended && !c->broken) {
        const struct MHD_Response *r = c->response;
        if (!r) {
            feed(c);
        } else if (!r->read || read_stream(c)) {
            call_respond(c->call, r->read ? c->streamed.bytes : r->bytes, r->read ? c->streamed.len : (size_t)r->len);
            c->call = NULL;
            return true;
        }
    }
    return c->broken || !c->call->client;
}

static void serve(uv_timer_t *wake)
{
    struct server *s = CONTAINER(wake, struct server, wake);
    for (struct call *call; (call = call_accept(&s->listener));) connection_open(&s->base, call);
    for (struct connection **link = &s->base.connections; *link;)
        if (advance((*link)->mhd))
            connection_close(link);
        else
            link = &(*link)->next;
}

/* A POST usually starts work that takes several ticks. */
static void on_changed(struct sim_listener *l)
{
    bool posted = false;
    for (const struct call *c = l->calls; c; c = c->next) posted |= !c->taken && !c->get;
    server_again(&CONTAINER(l, struct server, listener)->base);
    if (posted)
        process_alert(l->process);
    else
        thread_wake(l->process, l->process, true, 0);
}

/* ---- net/server/server.c ---- */

static void disconnect(void *server)
{
    sim_listener_close(&((struct server *)server)->listener);
}

int dsdn_server_new(const struct dsdn_server_options *options, struct dsdn_server **server, struct dsdn_error *error)
{
    struct server *s = calloc(1, sizeof *s);
    SIM_CHECK(s, "out of memory");
    *server = NULL;
    if (!sim_listener_open(&s->listener, options->port, on_changed)) {
        free(s);
        return dsdn_fail_errno(error, EADDRINUSE, "cannot listen on %s port %u", options->host, options->port);
    }
    s->base = (struct dsdn_server){.options = *options, .port = s->listener.port, .connection_max = DSDN_SERVER_CONNECTIONS};
    if (!options->bodies_max) s->base.options.bodies_max = BODIES_MAX;
    uv_timer_init(options->loop, &s->wake);
    resource_add(s, disconnect);
    *server = &s->base;
    return DSDN_OK;
}

void dsdn_server_free(struct dsdn_server *server)
{
    if (!server) return;
    struct server *s = server_of(server);
    server->ending = true;
    while (server->connections) connection_close(&server->connections);
    resource_remove(s);
    disconnect(s);
    uv_close((uv_handle_t *)&s->wake, NULL);
    uv_run(server->options.loop, UV_RUN_DEFAULT);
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

void dsdn_server_away(struct dsdn_server *s, uint64_t ms)
{
    (void)s, (void)ms;
    sim_fail(__FILE__, __LINE__, "only the devnet pauses its server, and the simulator does not run it");
}

void dsdn_server_adopt(struct dsdn_server *s, int fd, const struct sockaddr *from, socklen_t len)
{
    (void)s, (void)fd, (void)from, (void)len;
    sim_fail(__FILE__, __LINE__, "the simulator opens no peer network whose port a server could share");
}

void server_again(struct dsdn_server *s)
{
    if (!s->ending) uv_timer_start(&server_of(s)->wake, serve, 0, 0);
}

static void free_handle(uv_handle_t *handle)
{
    free(handle);
}

void handle_close(struct dsdn_server *s, uv_handle_t *handle)
{
    (void)s;
    uv_close(handle, free_handle);
}

void connection_phase(struct connection *c, enum phase phase)
{
    c->phase = phase;
}

void connection_end(struct connection *c)
{
    c->mhd->broken = true;
    server_again(c->server);
}

/* ---- libmicrohttpd ---- */

WRAP(int, MHD_get_connection_values, (struct MHD_Connection *c, enum MHD_ValueKind kind, MHD_KeyValueIterator each, void *self))
{
    const char *header = c->call ? c->call->header : NULL, *colon = header ? strchr(header, ':') : NULL;
    char name[64];
    if (kind == MHD_HEADER_KIND && c->host[0]) {
        each(self, kind, "Host", c->host);
        each(self, kind, "Content-Length", c->length);
        return 2;
    }
    if (!colon || kind != MHD_HEADER_KIND) return 0;
    (void)snprintf(name, sizeof name, "%.*s", (int)(colon - header), header);
    each(self, kind, name, colon + 1 + strspn(colon + 1, " "));
    return 1;
}

WRAP(const char *, MHD_lookup_connection_value, (struct MHD_Connection *c, enum MHD_ValueKind kind, const char *name))
{
    for (size_t i = 0; kind == MHD_GET_ARGUMENT_KIND && i < QUERY_MAX && c->query[i][0]; i++)
        if (strcasecmp(c->query[i][0], name) == 0) return c->query[i][1];
    return NULL;
}

WRAP(const union MHD_ConnectionInfo *, MHD_get_connection_info, (struct MHD_Connection *c, enum MHD_ConnectionInfoType type, ...))
{
    if (type == MHD_CONNECTION_INFO_CLIENT_ADDRESS)
        c->info.client_addr = (struct sockaddr *)&c->client;
    else if (type == MHD_CONNECTION_INFO_CONNECTION_FD)
        c->info.connect_fd = -1;
    else
        c->info.socket_context = &c->base;
    return &c->info;
}

/* No simulated machine runs a proxy. */
WRAP(bool, caller_is_direct, (int fd))
{
    (void)fd;
    return true;
}

WRAP(void, MHD_suspend_connection, (struct MHD_Connection *c))
{
    c->suspended = true;
}

WRAP(void, MHD_resume_connection, (struct MHD_Connection *c))
{
    c->suspended = false;
}

WRAP(enum MHD_Result, MHD_queue_response, (struct MHD_Connection *c, unsigned status, struct MHD_Response *response))
{
    c->response = response;
    c->call->status = status;
    return MHD_YES;
}

WRAP(struct MHD_Response *, MHD_create_response_from_buffer, (size_t len, void *bytes, enum MHD_ResponseMemoryMode mode))
{
    struct MHD_Response *r = calloc(1, sizeof *r);
    SIM_CHECK(r, "out of memory");
    r->bytes = mode == MHD_RESPMEM_MUST_FREE ? bytes : sim_duplicate(bytes, len);
    r->len = len;
    return r;
}

WRAP(struct MHD_Response *, MHD_create_response_from_callback,
     (uint64_t len, size_t piece, MHD_ContentReaderCallback read, void *self, MHD_ContentReaderFreeCallback release))
{
    struct MHD_Response *r = calloc(1, sizeof *r);
    (void)piece, (void)release;
    if (r) *r = (struct MHD_Response){.len = len, .read = read, .self = self};
    return r;
}

WRAP(void, MHD_destroy_response, (struct MHD_Response *r))
{
    free(r->bytes);
    free(r);
}

/* net/http.h gives its callers no response headers. */
WRAP(enum MHD_Result, MHD_add_response_header, (struct MHD_Response *r, const char *name, const char *value))
{
    (void)r, (void)name, (void)value;
    return MHD_YES;
}

WRAP(enum MHD_Result, MHD_set_response_options, (struct MHD_Response *r, enum MHD_ResponseFlags flags, ...))
{
    (void)r, (void)flags;
    return MHD_YES;
}
