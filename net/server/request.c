/* request.c: a request from its head to the end of its answer. */
#include "log/text/paths.h"
#include "net/address.h"
#include "net/server/caller.h"
#include "net/server/expendable.h"
#include "net/server/forwarded.h"
#include "net/networks.h"
#include "net/server/private.h"
#include "net/server/proxying.h"
#include "net/server/request_parts.h"
#include "net/server/socket_private.h"

#include <assert.h>
#include <netinet/in.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

enum { BODY_STEP = 16 << 10, DROPPED_MAX = 64 << 20, STREAM_PIECE = 256 << 10, PASSED_PIECE = 64 << 10, ANSWER_HEADERS_MAX = 256 << 10 };

static struct request *of(const struct dsdn_request *r)
{
    return (struct request *)(uintptr_t)r;
}

void request_refuse(struct request *r, unsigned status, const char *code, const char *format, ...)
{
    va_list args;
    if (r->refused.status) return;
    r->refused.status = status;
    r->refused.code = code;
    va_start(args, format);
    vsnprintf(r->refused.message, sizeof r->refused.message, format, args);
    va_end(args);
}

void dsdn_server_explain_errors(struct dsdn_server *server, dsdn_error_meaning_fn *meaning)
{
    server->meaning = meaning;
}

/* Sends the message unchanged: the server's own refusals quote the path of the request. */
static void answer_error(struct dsdn_request *r, unsigned status, const char *code, const char *message)
{
    struct dsdn_text t;
    dsdn_error_meaning_fn *explain = of(r)->connection->server->meaning;
    if (r->envelope == DSDN_ENVELOPE_ERRORS) r->envelope = DSDN_ENVELOPE_ALL;
    dsdn_text_init(&t, 4096, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_member_string(&t, "code", code);
    dsdn_text_member_string(&t, "message", message);
    if (explain) {
        const struct dsdn_error_meaning meaning = explain(status, code);
        dsdn_text_member_string(&t, "message_en", meaning.en);
        dsdn_text_member_string(&t, "message_id", meaning.id);
    }
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    if (t.failed)
        dsdn_request_cut(r);
    else
        dsdn_answer_text(r, status, "application/json", &t);
    dsdn_text_free(&t);
}

/* ---- what the client sent ---- */

struct joined {
    struct joined *next;
    char value[];
};

/* The lines of one header: measured in a first pass, and copied to `out` in a second one. */
struct lines {
    const char *name, *last;
    size_t cnt, len;
    char *out;
};

static enum MHD_Result add_line(void *self, enum MHD_ValueKind kind, const char *name, const char *value)
{
    struct lines *l = self;
    (void)kind;
    if (!value || strcasecmp(name, l->name) != 0) return MHD_YES;
    if (l->out) l->out = stpcpy(stpcpy(l->out, l->cnt ? ", " : ""), value);
    l->last = value;
    l->len += strlen(value) + 2;
    l->cnt++;
    return MHD_YES;
}

const char *dsdn_request_header(const struct dsdn_request *open, const char *name)
{
    struct request *r = of(open);
    struct lines l = {.name = name};
    MHD_get_connection_values(r->connection->mhd, MHD_HEADER_KIND, add_line, &l);
    struct joined *joined = l.cnt > 1 ? malloc(sizeof *joined + l.len) : NULL;
    if (!joined) return l.last;
    joined->next = r->joined;
    r->joined = joined;
    l = (struct lines){.name = name, .out = joined->value};
    MHD_get_connection_values(r->connection->mhd, MHD_HEADER_KIND, add_line, &l);
    return joined->value;
}

const char *dsdn_request_query(const struct dsdn_request *r, const char *name)
{
    return MHD_lookup_connection_value(of(r)->connection->mhd, MHD_GET_ARGUMENT_KIND, name);
}

struct name_visitor {
    bool (*visit)(void *self, const char *name);
    void *self;
};

static enum MHD_Result visit_name(void *self, enum MHD_ValueKind kind, const char *name, const char *value)
{
    const struct name_visitor *v = self;
    (void)kind;
    if (!*name && !value) return MHD_YES; /* "a=1&&b=2" */
    return v->visit(v->self, name) ? MHD_YES : MHD_NO;
}

void dsdn_request_each_name(const struct dsdn_request *r, bool (*visit)(void *self, const char *name), void *self)
{
    MHD_get_connection_values(of(r)->connection->mhd, MHD_GET_ARGUMENT_KIND, visit_name, &(struct name_visitor){visit, self});
}

void dsdn_request_drop_body(struct dsdn_request *r)
{
    r->server->bodies -= of(r)->body_cap;
    of(r)->body_cap = r->body_len = 0;
    free(r->body);
    r->body = NULL;
}

void dsdn_request_address(const struct dsdn_request *r, uint8_t out[16])
{
    memcpy(out, of(r)->address, 16);
}

static void find_client(struct request *r)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(r->connection->mhd, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
    const char *list = r->open.server->options.proxy ? dsdn_request_header(&r->open, "X-Forwarded-For") : NULL;
    if (!list || !dsdn_forwarded_address(list, r->address))
        dsdn_address_of(info ? info->client_addr : NULL, r->address);
    r->from = dsdn_address_network(r->address);
}

/* A proxy or a browser on this host acts for somebody else.  What such headers say proves nothing: the sender chose it. */
static bool is_on_behalf(const struct dsdn_request *r)
{
    static const char *const headers[] = {"X-Forwarded-For", "Forwarded", "X-Real-IP", "Via", "Origin"};
    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++)
        if (dsdn_request_header(r, headers[i])) return true;
    return false;
}

static int socket_of(const struct connection *c)
{
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(c->mhd, MHD_CONNECTION_INFO_CONNECTION_FD);
    return info ? info->connect_fd : -1;
}

/* A server at one address of this host cannot be reached over loopback: its own host connects from that address. */
static bool is_from_this_host(const struct request *r)
{
    struct sockaddr_storage name = {0};
    uint8_t reached[16];
    (void)getsockname(socket_of(r->connection), (struct sockaddr *)&name, &(socklen_t){sizeof name});
    dsdn_address_of((const struct sockaddr *)&name, reached);
    const bool is_own = memcmp(r->address, r->open.server->address, 16) == 0 || memcmp(r->address, reached, 16) == 0;
    return (is_own && !networks_contain("::", r->address)) || networks_contain("127.0.0.0/8,::1", r->address);
}

/* A listed network may contain this host, and so its proxy.  Only listing loopback vouches for that. */
bool dsdn_request_is_admin(const struct dsdn_request *r)
{
    static const uint8_t loopback[16] = {[10] = 0xff, 0xff, 127, 0, 0, 1};
    const char *others = r->server->options.admin_from;
    struct connection *c = of(r)->connection;
    if (others && strcmp(others, "any") == 0) return true;
    if (is_on_behalf(r)) return false;
    if (!is_from_this_host(of(r))) return others && networks_contain(others, of(r)->address);
    if (others && networks_contain(others, loopback)) return true;
    if (c->caller == CALLER_UNKNOWN) c->caller = caller_is_direct(socket_of(c)) ? CALLER_DIRECT : CALLER_OTHER;
    return c->caller == CALLER_DIRECT;
}

bool dsdn_request_is_https(const struct dsdn_request *r)
{
    const char *scheme = r->server->options.proxy ? dsdn_request_header(r, "X-Forwarded-Proto") : NULL;
    return scheme ? strcasecmp(scheme, "https") == 0 : r->server->options.tls_cert != NULL;
}

/* A target may be a whole URL, as sent to a proxy (RFC 9112, 3.2.2). */
static const char *path_of(const char *target)
{
    if (strncasecmp(target, "http://", 7) != 0 && strncasecmp(target, "https://", 8) != 0) return target;
    const char *path = strchr(strchr(target, ':') + 3, '/');
    return path ? path : "/";
}

static enum MHD_Result add_field(void *self, enum MHD_ValueKind kind, const char *name, const char *value)
{
    struct dsdn_http_head *head = self;
    struct dsdn_pair *fields = (struct dsdn_pair *)(head + 1);
    (void)kind;
    if (head->fields) fields[head->field_cnt] = (struct dsdn_pair){name, value ? value : ""};
    head->field_cnt++;
    return MHD_YES;
}

const struct dsdn_http_head *dsdn_request_head(const struct dsdn_request *open)
{
    struct request *r = of(open);
    struct dsdn_http_head counted = {0};
    if (r->head || !r->connection->target) return r->head;
    MHD_get_connection_values(r->connection->mhd, MHD_HEADER_KIND, add_field, &counted);
    r->head = malloc(sizeof *r->head + counted.field_cnt * sizeof *counted.fields);
    if (!r->head) return NULL;
    *r->head = (struct dsdn_http_head){r->method, path_of(r->connection->target), (struct dsdn_pair *)(r->head + 1), 0};
    MHD_get_connection_values(r->connection->mhd, MHD_HEADER_KIND, add_field, r->head);
    return r->head;
}

static enum MHD_Result count_length(void *count, enum MHD_ValueKind kind, const char *name, const char *value)
{
    (void)kind;
    (void)value;
    *(int *)count += strcasecmp(name, "Content-Length") == 0 || strcasecmp(name, "Transfer-Encoding") == 0;
    return MHD_YES;
}

/* A proxy and this server must see the same end of a body: who announces two of them gets no further. */
static bool framed_twice(struct request *r)
{
    int count = 0;
    MHD_get_connection_values(r->connection->mhd, MHD_HEADER_KIND, count_length, &count);
    if (count < 2) return false;
    request_refuse(r, 400, "FRAMING", "the length of the body is given more than once");
    return true;
}

bool body_has_room(const struct request *r, size_t more)
{
    const struct dsdn_server *s = r->connection->server;
    size_t max = s->options.bodies_max, bodies = s->bodies + more, others = 0;
    if (bodies > max) return false;
    if (bodies <= max / 2) return true; /* nobody has more than is free */
    for (const struct connection *c = s->connections; c; c = c->next)
        if (c->request && c->request != r && c->request->from == r->from) others += c->request->body_cap;
    return !others || others + r->body_cap + more <= max - bodies;
}

static bool is_authorized(const struct request *r)
{
    const struct dsdn_server_options *o = &r->open.server->options;
    return !o->authorizes || o->authorizes(o->self, &r->open);
}

/* A browser sends its preflight request without the token, and the answer says only which methods there are. */
static bool needs_token(const struct request *r)
{
    return !r->preflight && !(r->route && r->route->without_token);
}

/* This refusal replaces any other, which would tell something about the routes. */
static void check_token(struct request *r)
{
    if (is_authorized(r)) return;
    r->open.envelope = DSDN_ENVELOPE_NONE; /* its audit part describes the state */
    if (!needs_token(r)) return;
    r->refused.status = 0;
    dsdn_answer_header(&r->open, "WWW-Authenticate", "Bearer");
    request_refuse(r, 401, "UNAUTHORIZED", "%s",
                   dsdn_request_header(&r->open, "Authorization") ? "this server does not accept the token"
                                                                  : "this server needs a token: send the header Authorization, with Bearer and the token");
}

void dsdn_server_authorize_again(struct dsdn_server *s)
{
    for (struct connection *c = s->connections; c; c = c->next)
        if (c->request && !c->request->refused.status && needs_token(c->request) && !is_authorized(c->request))
            dsdn_request_cut(&c->request->open);
}

static void choose_route(struct request *r, const struct dsdn_route *routes)
{
    route_find(routes, r, r->method);
    envelope_check(r);
    check_token(r);
    if (r->route && r->route->admin && !dsdn_request_is_admin(&r->open))
        request_refuse(r, 403, "NOT_LOCAL", "this route answers only root or the server's user, on its host and through no proxy; see --admin-from");
    const char *announced = dsdn_request_header(&r->open, "Content-Length");
    if (r->route && !r->route->cut && announced && r->route->body_max &&
        strtoull(announced, NULL, 10) > r->route->body_max)
        request_refuse(r, 413, "TOO_LARGE", "the request exceeds the limit of %zu bytes", r->route->body_max);
}

static struct request *request_begin(struct connection *c, const char *path, const char *method)
{
    size_t len = strlen(path);
    struct request *r = calloc(1, sizeof *r + len + 1);
    if (!r) return NULL;
    memcpy(r->path, path, len);
    r->connection = c;
    r->method = method;
    dsdn_text_init(&r->headers, ANSWER_HEADERS_MAX, 0);
    r->open.server = c->server;
    r->open.head = strcmp(method, "HEAD") == 0;
    c->request = r;
    find_client(r);
    connection_phase(c, PHASE_BODY);
    choose_route(r, c->server->options.routes);
    return r;
}

static void suspend(struct request *r)
{
    r->suspended = true;
    MHD_suspend_connection(r->connection->mhd);
}

/* Keeps what belongs to the body. */
static void collect(struct request *r, const char *bytes, size_t len)
{
    struct dsdn_server *s = r->connection->server;
    size_t max = r->route->body_max, room = max - r->open.body_len;
    if (len > room) {
        if (!r->route->cut) request_refuse(r, 413, "TOO_LARGE", "the request exceeds the limit of %zu bytes", max);
        len = room;
    }
    if (r->open.body_len + len > r->body_cap) {
        size_t cap = r->body_cap ? 2 * r->body_cap : BODY_STEP;
        while (cap < r->open.body_len + len) cap *= 2;
        if (cap > max) cap = max;
        uint8_t *grown = body_has_room(r, cap - r->body_cap) ? realloc(r->open.body, cap) : NULL;
        if (!grown) {
            request_refuse(r, 503, "BUSY", "the server is receiving too much data; try again");
            return;
        }
        s->bodies += cap - r->body_cap;
        r->open.body = grown;
        r->body_cap = cap;
    }
    if (len) memcpy(r->open.body + r->open.body_len, bytes, len);
    r->open.body_len += len;
}

/* A piece of the body.  *len: what is not taken yet.  False: the connection is to be closed. */
static bool take_piece(struct request *r, const char *bytes, size_t *len)
{
    size_t taken = *len;
    if (r->refused.status || r->preflight || r->response || !r->route->body_max) {
        r->dropped_len += taken;
    } else if (!r->route->take) {
        collect(r, bytes, taken);
    } else if (taken > r->route->body_max - r->received) {
        request_refuse(r, 413, "TOO_LARGE", "the request exceeds the limit of %zu bytes", r->route->body_max);
    } else {
        taken = r->route->take(r->connection->server->options.self, &r->open, (const uint8_t *)bytes, taken);
        if (r->response) taken = *len;
        if (taken < *len && !r->dropped) suspend(r);
    }
    r->received += taken;
    *len -= taken;
    return !r->dropped && r->dropped_len <= DROPPED_MAX;
}

/* ---- its steps ---- */

void request_resume(struct request *r)
{
    if (!r->suspended) return;
    r->suspended = false;
    MHD_resume_connection(r->connection->mhd);
    server_again(r->connection->server);
}

static bool admitted(struct request *r)
{
    const struct dsdn_server_options *o = &r->connection->server->options;
    return r->route->any_phase || !o->admit || o->admit(o->self, &r->open);
}

static void begin_again(struct dsdn_request *open);

static void begin(struct request *r)
{
    enum { HOLD_STEP_MS = 20 };
    const struct dsdn_server_options *o = &r->connection->server->options;
    if (r->refused.status || r->preflight) return;
    const bool waits = o->holds && !r->route->any_phase && o->holds(o->self, &r->open);
    if (!waits && !r->response && !r->route->begin) return;
    r->beginning = r->held = true;
    connection_phase(r->connection, PHASE_ANSWER);
    if (r->response) return;
    if (waits)
        dsdn_request_after(&r->open, HOLD_STEP_MS, begin_again);
    else if (admitted(r) && r->route->begin(o->self, &r->open))
        r->held = false;
}

static void begin_again(struct dsdn_request *open)
{
    struct request *r = (struct request *)open;
    r->held = false;
    begin(r);
    if (!r->held) request_resume(r);
}

static enum MHD_Result queue_response(struct request *r)
{
    if (r->status == 404 && r->open.outdated) {
        MHD_destroy_response(r->response);
        r->response = NULL;
        r->headers.len = 0;
        dsdn_answer_header(&r->open, "Retry-After", "5");
        answer_error(&r->open, 503, "CATCHING_UP", "it may be in a batch that this server has not read yet");
    }
    return r->response ? MHD_queue_response(r->connection->mhd, r->status, r->response) : MHD_NO;
}

/* The body of a request that is answered already is not worth waiting for: the client has not sent it, or it is too long to drop. */
static bool skips_body(struct request *r)
{
    const char *announced = dsdn_request_header(&r->open, "Content-Length");
    uint64_t len = announced ? strtoull(announced, NULL, 10) : 0;
    bool has_body = len || dsdn_request_header(&r->open, "Transfer-Encoding");
    return r->malformed || len > DROPPED_MAX || (has_body && dsdn_request_header(&r->open, "Expect"));
}

/* libmicrohttpd repeats its first call for a request that was suspended in it, and sends 100 Continue only after that. */
static enum MHD_Result leave_head(struct request *r)
{
    if (r->dropped) return MHD_NO;
    if (!r->beginning) return MHD_YES;
    if (r->held && !r->response) {
        suspend(r);
        return MHD_YES;
    }
    r->beginning = false;
    if (r->response && skips_body(r)) return queue_response(r);
    connection_phase(r->connection, PHASE_BODY);
    return MHD_YES;
}

static void ask(struct request *r)
{
    const struct dsdn_server_options *o = &r->connection->server->options;
    r->asked = true;
    connection_phase(r->connection, PHASE_ANSWER);
    if (r->response) return; /* route->take knew it before */
    if (r->refused.status)
        answer_error(&r->open, r->refused.status, r->refused.code, r->refused.message);
    else if (r->preflight)
        dsdn_answer(&r->open, 204, NULL, "", 0);
    else if (r->route->begin || admitted(r))
        r->route->answer(o->self, &r->open);
}

enum MHD_Result request_step(void *self, struct MHD_Connection *mhd, const char *path, const char *method,
                             const char *version, const char *upload, size_t *upload_len, void **context)
{
    struct request *r = *context;
    (void)self;
    (void)version;
    if (!r) {
        struct connection *c =
            MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
        *context = r = c ? request_begin(c, path_of(path), method) : NULL; /* NULL: no memory */
        if (!r) return MHD_NO;
        /* An answer at this place closes the connection.  That is right for a client that asks whether to
         * send its body, and for one whose next request might begin anywhere. */
        if (!framed_twice(r) && !(r->refused.status && dsdn_request_header(&r->open, "Expect"))) {
            begin(r);
            return leave_head(r);
        }
    } else if (r->beginning) {
        return leave_head(r);
    } else if (*upload_len) {
        return take_piece(r, upload, upload_len) ? MHD_YES : MHD_NO;
    }
    if (!r->asked) ask(r);
    if (r->dropped) return MHD_NO;
    if (r->response) return queue_response(r);
    suspend(r);
    return MHD_YES;
}

void request_over(void *self, struct MHD_Connection *mhd, void **context, enum MHD_RequestTerminationCode why)
{
    struct dsdn_server *s = self;
    struct request *r = *context;
    (void)mhd;
    (void)why;
    if (!r) return;
    *context = NULL;
    if (r->open.gone) r->open.gone(&r->open);
    if (r->socket) socket_over(r->socket);
    if (r->timer) handle_close(s, (uv_handle_t *)r->timer);
    if (r->response) MHD_destroy_response(r->response);
    dsdn_text_free(&r->headers);
    dsdn_text_free(&r->wrapped.opening);
    free(r->head);
    for (struct joined *next; r->joined; r->joined = next) {
        next = r->joined->next;
        free(r->joined);
    }
    s->bodies -= r->body_cap;
    s->requests++;
    free(r->open.body);
    r->connection->request = NULL;
    r->connection->used = true;
    connection_phase(r->connection, PHASE_HEAD);
    free(r);
}

static void on_timer(uv_timer_t *timer)
{
    struct request *r = timer->data;
    r->then(&r->open);
}

void dsdn_request_after(struct dsdn_request *open, uint64_t ms, void (*then)(struct dsdn_request *r))
{
    struct request *r = of(open);
    struct dsdn_server *s = r->connection->server;
    r->then = then;
    if (!r->timer) {
        r->timer = malloc(sizeof *r->timer);
        if (!r->timer) {
            dsdn_request_cut(open);
            return;
        }
        uv_timer_init(s->options.loop, r->timer);
        r->timer->data = r;
        s->handles++;
    }
    /* The loop knows the time of its last turn, in whole ms: without this a wait would be too short. */
    uv_update_time(s->options.loop);
    uv_timer_start(r->timer, on_timer, ms + 1, 0);
}

void dsdn_request_cut(struct dsdn_request *r)
{
    if (of(r)->dropped) return;
    of(r)->dropped = true;
    connection_end(of(r)->connection);
}

void dsdn_request_expendable(struct dsdn_request *r, bool expendable)
{
    of(r)->expendable = expendable;
}

void dsdn_request_decline(struct dsdn_request *open)
{
    struct request *r = of(open);
    const struct dsdn_route *later = r->route + 1;
    open->route = r->route = NULL;
    open->state = NULL;
    open->gone = NULL;
    choose_route(r, later);
    if (r->refused.status) answer_error(open, r->refused.status, r->refused.code, r->refused.message);
    dsdn_request_more(open);
}

/* ---- answers ---- */

void dsdn_answer_header(struct dsdn_request *open, const char *name, const char *value)
{
    static const char token[] = "abcdefghijklmnopqrstuvwxyz-ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789!#$%&'*+.^_`|~";
    struct dsdn_text *t = &of(open)->headers;
    if (!*name || name[strspn(name, token)] || !strcasecmp(name, "Content-Length") || !strcasecmp(name, "Transfer-Encoding")) return;
    if (!*value) value = " "; /* libmicrohttpd refuses an empty one; clients trim this */
    dsdn_text_put(t, name, strlen(name) + 1);
    size_t at = t->len;
    dsdn_text_put(t, value, strlen(value) + 1);
    for (; at + 1 < t->len; at++)
        if ((uint8_t)t->bytes[at] < ' ' || t->bytes[at] == 0x7f) t->bytes[at] = ' ';
    if (t->failed) dsdn_request_cut(open);
}

void request_answer(struct request *r, unsigned status, const char *type, struct MHD_Response *response)
{
    assert(!r->response);
    if (!response) { /* no memory: the client sees the connection end */
        dsdn_request_cut(&r->open);
        return;
    }
    if (type) dsdn_answer_header(&r->open, "Content-Type", type);
    for (size_t at = 0; !r->headers.failed && at < r->headers.len;) {
        const char *name = r->headers.bytes + at, *value = name + strlen(name) + 1;
        MHD_add_response_header(response, name, value);
        at += strlen(name) + strlen(value) + 2;
    }
    r->status = status;
    r->response = response;
    request_resume(r);
}

void dsdn_answer(struct dsdn_request *r, unsigned status, const char *type, const void *bytes, size_t len)
{
    void *copied = (void *)(uintptr_t)bytes; /* only read */
    if (envelope_answer(of(r), status, type, bytes, len)) return;
    request_answer(of(r), status, type, MHD_create_response_from_buffer(len, copied, MHD_RESPMEM_MUST_COPY));
}

void dsdn_answer_text(struct dsdn_request *r, unsigned status, const char *type, struct dsdn_text *text)
{
    if (dsdn_text_status(text, NULL)) {
        dsdn_text_free(text);
        dsdn_answer_error(r, 503, "UNAVAILABLE", "no memory for the answer");
        return;
    }
    if (envelope_answer(of(r), status, type, text->bytes, text->len)) {
        dsdn_text_free(text);
        return;
    }
    struct MHD_Response *response =
        MHD_create_response_from_buffer(text->len, text->bytes, MHD_RESPMEM_MUST_FREE);
    if (response) text->bytes = NULL;
    dsdn_text_free(text);
    request_answer(of(r), status, type, response);
}

void dsdn_answer_error(struct dsdn_request *r, unsigned status, const char *code, const char *message)
{
    answer_error(r, status, code, WITHOUT_PATHS(message));
}

void dsdn_answer_malformed(struct dsdn_request *r, const char *message)
{
    of(r)->malformed = true;
    answer_error(r, 400, "MALFORMED", message);
}

static ssize_t on_read(void *self, uint64_t at, char *out, size_t cap)
{
    struct request *r = self;
    if (r->dropped) return MHD_CONTENT_READER_END_WITH_ERROR;
    ssize_t got = r->read(&r->open, at, out, cap);
    if (got == DSDN_STREAM_WAIT) suspend(r);
    return got == DSDN_STREAM_END     ? MHD_CONTENT_READER_END_OF_STREAM
           : got == DSDN_STREAM_BREAK ? MHD_CONTENT_READER_END_WITH_ERROR
                                      : got;
}

void dsdn_answer_stream(struct dsdn_request *open, unsigned status, const char *type, uint64_t len,
                        dsdn_stream_read *read)
{
    struct request *r = of(open);
    r->read = read;
    len = envelope_stream(r, status, type, len);
    size_t piece = len && len < STREAM_PIECE ? (size_t)len : STREAM_PIECE;
    request_answer(r, status, type, MHD_create_response_from_callback(len, piece, on_read, r, NULL));
}

void dsdn_answer_passed(struct dsdn_request *open, unsigned status, uint64_t len, dsdn_stream_read *read)
{
    struct request *r = of(open);
    r->read = read;
    size_t piece = len && len < PASSED_PIECE ? (size_t)len : PASSED_PIECE;
    request_answer(r, status, NULL, MHD_create_response_from_callback(len, piece, on_read, r, NULL));
}

static ssize_t read_nothing(void *self, uint64_t at, char *out, size_t cap)
{
    (void)self, (void)at, (void)out, (void)cap;
    return MHD_CONTENT_READER_END_OF_STREAM;
}

/* A 304 carries the length of the 200 or none (RFC 9110, 8.6).  libmicrohttpd leaves the length out only when it
 * closes the connection after the response. */
void dsdn_answer_without_body(struct dsdn_request *r, unsigned status, uint64_t len)
{
    struct MHD_Response *response = MHD_create_response_from_callback(len, 1, read_nothing, NULL, NULL);
    if (response && len == DSDN_STREAM_OPEN)
        MHD_set_response_options(response, MHD_RF_HTTP_VERSION_1_0_ONLY, MHD_RO_END);
    request_answer(of(r), status, NULL, response);
}

void dsdn_answer_not_modified(struct dsdn_request *r, uint64_t len)
{
    dsdn_answer_without_body(r, 304, len);
}

void dsdn_request_more(struct dsdn_request *r)
{
    of(r)->held = false;
    request_resume(of(r));
}
