#include "net/proxy/forward.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    KEPT_MAX = 64 << 10, /* of a request, to send it again */
    OUT_MAX = 1 << 20,
    PIECE_LEN = 16 << 10,
    UNREAD_MS = 1000, /* for which a service that has responded may leave the rest of the request unread */
};

_Static_assert(MESSAGE_NO_LENGTH == DSDN_STREAM_OPEN, "lengths are passed on unchanged");
_Static_assert(MESSAGE_HEAD_MAX <= MUX_WINDOW / 2, "a head is parsed in the stream's buffer");

static void resume(struct forward *f)
{
    if (f->paused) dsdn_request_more(f->request);
    f->paused = false;
}

/* ---- failures ---- */

static void drop_stream(struct forward *f)
{
    fd_watch_end(&f->watch);
    mux_reset(f->stream, MUX_FAILED, NULL);
    f->stream = NULL;
}

static void drop_held(struct forward *f)
{
    dsdn_text_free(&f->held);
    f->all->held_bytes -= f->held_charge;
    f->held_at = f->held_charge = 0;
}

static void set_over(struct forward *f)
{
    f->all->tunnel_cnt -= f->phase == FORWARD_TUNNEL;
    f->phase = FORWARD_OVER;
    drop_stream(f);
    drop_held(f);
}

void forward_refuse(struct forward *f, unsigned status, const char *code, const char *message)
{
    enum forward_phase phase = f->phase;
    if (phase == FORWARD_OVER) return;
    set_over(f);
    if (phase >= FORWARD_ANSWERING) {
        f->all->broken++;
        dsdn_request_cut(f->request);
        return;
    }
    f->all->failed += status >= 500;
    if (status == 503) dsdn_answer_header(f->request, "Retry-After", "2");
    dsdn_answer_header(f->request, "Cache-Control", "no-store");
    dsdn_answer_error(f->request, status, code, message);
}

static void fail(struct forward *f, const char *code, const char *what, const char *why)
{
    char message[2 * MUX_REASON_MAX];
    (void)snprintf(message, sizeof message, "%s%s%s", what, *why ? ": " : "", why);
    forward_refuse(f, 502, code, message);
}

/* A server may close an idle connection just as a request is sent on it. */
static void on_no_response(struct forward *f, enum mux_code code, const char *why)
{
    char reason[MUX_REASON_MAX + 1];
    bool untouched = code >= MUX_REFUSED && !f->reused;
    bool harmless = f->idempotent && !f->repeated && (f->reused || code == MUX_LOST);
    if (f->has_responded || f->is_partial || (!untouched && !harmless)) {
        fail(f, "NO_RESPONSE",
             code == MUX_LOST ? "the connection to the service was lost"
                              : "the service closed the connection without a whole response",
             why);
        return;
    }
    (void)snprintf(reason, sizeof reason, "%s", why);
    drop_stream(f);
    f->phase = FORWARD_UNATTACHED;
    f->sent_len = 0;
    f->repeated |= !untouched;
    f->all->repeated += !untouched;
    f->all->retry(f, code, reason);
}

/* ---- the request ---- */

static void send_request(struct forward *f)
{
    size_t left = f->out.len - f->sent_len, room = left && !f->discards ? mux_room(f->stream) : 0;
    if (room) {
        f->sent_len += mux_write(f->stream, f->out.bytes + f->sent_len, left < room ? left : room);
        f->progress_ms = f->all->now_ms;
    }
    if (!f->has_ended && (f->discards || f->sent_len == f->out.len)) resume(f);
}

static void add_to_request(struct forward *f, const uint8_t *bytes, size_t len)
{
    bool chunked = f->upload.phase == BODY_CHUNK_SIZE;
    if (chunked) dsdn_text_format(&f->out, "%zx\r\n", len);
    dsdn_text_put(&f->out, bytes, len);
    if (chunked) dsdn_text_put(&f->out, "\r\n", 2);
    if (f->out.failed) forward_refuse(f, 503, "BUSY", "no memory for the request");
}

/* ---- a WebSocket ---- */

/* Both return false when the WebSocket has ended.  It has no half close. */
static bool pass_to_visitor(struct forward *f)
{
    const uint8_t *bytes;
    ssize_t sent = 1;
    while (f->held_at < f->held.len &&
           (sent = dsdn_tunnel_write(&f->tunnel, f->held.bytes + f->held_at, f->held.len - f->held_at)) > 0)
        f->held_at += (size_t)sent;
    for (size_t len; sent > 0 && (len = mux_peek(f->stream, &bytes));) {
        sent = dsdn_tunnel_write(&f->tunnel, bytes, len);
        if (sent > 0) mux_consume(f->stream, (size_t)sent);
    }
    return !sent || (sent > 0 && !mux_is_finished(f->stream));
}

static bool pass_to_service(struct forward *f)
{
    uint8_t piece[PIECE_LEN];
    for (size_t room; f->may_read && (room = mux_room(f->stream));) {
        ssize_t len = dsdn_tunnel_read(&f->tunnel, piece, room < sizeof piece ? room : sizeof piece);
        if (len < 0) return false;
        f->may_read = mux_write(f->stream, piece, (size_t)len) > 0;
    }
    return true;
}

static void pump(void *self, bool readable)
{
    struct forward *f = self;
    f->may_read |= readable;
    f->progress_ms = f->all->now_ms;
    bool open = pass_to_service(f) && pass_to_visitor(f);
    bool has_output = f->held_at < f->held.len || mux_peek(f->stream, NULL);
    if (open &&
        fd_watch_set(&f->watch, f->tunnel.fd, (f->may_read ? 0 : POLLIN) | (has_output ? POLLOUT : 0)))
        return;
    mux_close(f->stream);
    f->stream = NULL;
    set_over(f);
    dsdn_request_cut(f->request);
}

static void add_line(void *text, const char *name, const char *value)
{
    dsdn_text_format(text, "%s: %s\r\n", name, value);
}

static void open_tunnel(struct forward *f)
{
    dsdn_text_format(&f->held,
                     "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n");
    rewrite_response(&f->response->head, &f->visitor, add_line, &f->held);
    dsdn_text_put(&f->held, "\r\n", 2);
    if (f->held.failed) {
        forward_refuse(f, 503, "BUSY", "no memory for the response");
        return;
    }
    f->phase = FORWARD_TUNNEL;
    f->all->tunnel_cnt++;
    f->tunnel = dsdn_request_tunnel(f->request);
    f->watch = (struct fd_watch){.loop = f->all->loop, .ready = pump, .self = f};
    pump(f, false);
}

/* ---- the response ---- */

static bool has_no_body(const struct forward *f)
{
    unsigned status = f->response->status;
    return f->request->head || status < 200 || status == 204 || status == 304;
}

static const char *check_response(struct forward *f)
{
    const struct dsdn_http_head *head = &f->response->head;
    const char *why = message_framing(head, &f->download);
    if (has_no_body(f)) f->download.phase = BODY_ENDED;
    if (f->response->status != 101 || (f->websocket && message_has_token(head, "Upgrade", "websocket")))
        return why;
    return "it switches to a protocol that was not requested";
}

/* Skips interim responses.  Returns NULL, also while the head is incomplete, or what is wrong with it. */
static const char *read_head(struct forward *f)
{
    for (;;) {
        struct dsdn_view in;
        const char *why;
        in.len = mux_peek(f->stream, &in.bytes);
        f->has_responded |= in.len > 0;
        size_t len = message_head_len(in, &f->scanned);
        if (!len) return in.len < MESSAGE_HEAD_MAX ? NULL : "its head exceeds 16 KiB";
        if (!(f->response = message_parse((struct dsdn_view){in.bytes, len}, false, &why))) return why;
        mux_consume(f->stream, len);
        f->progress_ms = f->all->now_ms;
        if (f->response->status >= 200 || f->response->status == 101) return check_response(f);
        free(f->response);
        f->response = NULL;
    }
}

/* A body that is cut short becomes BODY_MALFORMED. */
static size_t read_body(struct forward *f, uint8_t *out, size_t cap)
{
    struct message_body *body = &f->download;
    struct dsdn_view in;
    if (body->phase == BODY_ENDED) return 0;
    size_t unread = in.len = mux_peek(f->stream, &in.bytes), len = message_body_read(body, &in, out, cap);
    mux_consume(f->stream, unread - in.len);
    if (len) f->progress_ms = f->all->now_ms;
    f->all->bytes_out += len;
    if (len < cap && body->phase != BODY_ENDED && mux_is_finished(f->stream))
        body->phase = body->phase == BODY_UNTIL_CLOSE && !mux_code(f->stream) ? BODY_ENDED : BODY_MALFORMED;
    return len;
}

/* False: it has failed. */
static bool hold_body(struct forward *f)
{
    uint8_t piece[PIECE_LEN];
    for (size_t len;
         (!f->has_ended || f->held.len < MUX_WINDOW) && (len = read_body(f, piece, sizeof piece));)
        dsdn_text_put(&f->held, piece, len);
    f->all->held_bytes += f->held.len - f->held_charge;
    f->held_charge = f->held.len;
    if (!f->held.failed &&
        (f->has_ended || f->held.len <= MUX_WINDOW || f->all->held_bytes + f->held.len <= FORWARD_HELD_MAX))
        return true;
    fail(f, "BAD_RESPONSE", "the service sent too much of its response before it had read the request", "");
    return false;
}

/* The response has been read.  Anything after it could be taken for the response to another visitor. */
static void release_stream(struct forward *f)
{
    struct mux_stream *s = f->stream;
    if (!s) return;
    f->stream = NULL;
    if (f->discards || f->sent_len < f->out.len || f->websocket || f->response->is_old || mux_peek(s, NULL) ||
        mux_is_finished(s) || f->request->head ||
        message_has_token(&f->response->head, "Connection", "close"))
        mux_close(s);
    else
        f->all->reuse(f, s);
}

static ssize_t on_read(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    struct forward *f = r->state;
    size_t len = f->held.len - f->held_at < cap ? f->held.len - f->held_at : cap;
    (void)at;
    if (len) {
        memcpy(out, f->held.bytes + f->held_at, len);
        f->held_at += len;
        if (f->held_at == f->held.len) drop_held(f);
    } else {
        len = read_body(f, (uint8_t *)out, cap);
    }
    if (f->download.phase == BODY_ENDED) release_stream(f);
    if (len) return (ssize_t)len;
    if (f->download.phase == BODY_ENDED) return DSDN_STREAM_END;
    f->paused = f->download.phase != BODY_MALFORMED;
    f->all->broken += !f->paused;
    return f->paused ? DSDN_STREAM_WAIT : DSDN_STREAM_BREAK;
}

static void add_header(void *request, const char *name, const char *value)
{
    dsdn_answer_header(request, name, value);
}

/* A response that has come whole goes out in one system call. */
static void answer(struct forward *f)
{
    struct dsdn_request *r = f->request;
    unsigned status = f->response->status;
    f->phase = FORWARD_ANSWERING;
    rewrite_response(&f->response->head, &f->visitor, add_header, r);
    if (f->download.phase != BODY_ENDED) {
        dsdn_answer_header(r, "X-Accel-Buffering", "no"); /* for an nginx in front */
        dsdn_answer_passed(r, status, f->download.len, on_read);
    } else {
        release_stream(f);
        if (has_no_body(f) && status != 204)
            dsdn_answer_without_body(r, status, f->download.len);
        else
            dsdn_answer_text(r, status, NULL, &f->held);
    }
}

static void advance(struct forward *f)
{
    const char *why = f->response ? NULL : read_head(f);
    if (why) {
        fail(f, "BAD_RESPONSE", "the service's response is invalid", why);
    } else if (!f->response && mux_is_finished(f->stream)) {
        on_no_response(f, mux_code(f->stream), mux_reason(f->stream));
    } else {
        f->discards |= mux_is_closed(f->stream);
        send_request(f);
        if (!f->response || !hold_body(f) || !f->has_ended) return;
        if (f->response->status == 101)
            open_tunnel(f);
        else if (f->download.phase != BODY_ENDED || f->discards || f->sent_len == f->out.len)
            answer(f);
    }
}

/* ---- events ---- */

static void on_stream(void *self, struct mux_stream *s)
{
    struct forward *f = self;
    (void)s;
    if (f->phase == FORWARD_ASKING) {
        advance(f);
    } else if (f->phase == FORWARD_TUNNEL) {
        pump(f, false);
    } else {
        send_request(f);
        resume(f);
    }
}

size_t forward_take(void *self, struct dsdn_request *r, const uint8_t *bytes, size_t len)
{
    struct forward *f = r->state;
    (void)self;
    if (f->phase == FORWARD_OVER || f->discards) return len;
    if (f->out.len > KEPT_MAX) {
        f->paused = f->sent_len < f->out.len;
        if (f->paused) return 0;
        dsdn_text_clear(&f->out);
        f->sent_len = 0;
        f->is_partial = true;
    }
    f->all->bytes_in += len;
    if (f->upload.phase != BODY_CHUNK_SIZE && len > f->upload.left) {
        forward_refuse(f, 400, "MALFORMED", "the body is longer than announced");
        return len;
    }
    if (f->upload.phase == BODY_COUNTED) f->upload.left -= len;
    add_to_request(f, bytes, len);
    if (f->phase == FORWARD_ASKING) send_request(f);
    return len;
}

void forward_end_request(void *self, struct dsdn_request *r)
{
    struct forward *f = r->state;
    (void)self;
    f->has_ended = true;
    if (f->upload.left && !f->discards)
        forward_refuse(f, 400, "MALFORMED", "the body is shorter than announced");
    add_to_request(f, NULL, 0);
    if (f->phase == FORWARD_ASKING) advance(f);
}

/* ---- for the owner ---- */

static bool is_idempotent(const char *method)
{
    static const char *const methods[] = {"GET", "HEAD", "OPTIONS", "PUT", "DELETE"};
    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++)
        if (strcmp(method, methods[i]) == 0) return true;
    return false;
}

static const char *check_request(struct forward *f, const struct dsdn_http_head *head)
{
    const char *why = message_check(head);
    if (why || (why = message_framing(head, &f->upload))) return why;
    if (!(f->visitor.host = message_field(head, "Host"))) return "the request has no Host";
    if (strcmp(head->method, "CONNECT") == 0) return "a service does not take CONNECT";
    return *head->target == '/' || strcmp(head->target, "*") == 0 ? NULL
                                                                  : "the request's target is not a path";
}

bool forward_begin(struct forward *f, struct forwarder *all, struct dsdn_request *r)
{
    const struct dsdn_http_head *head = dsdn_request_head(r);
    *f =
        (struct forward){.request = r, .all = all, .paused = true, .visitor.https = dsdn_request_is_https(r)};
    dsdn_text_init(&f->out, OUT_MAX, 0);
    dsdn_text_init(&f->held, FORWARD_HELD_MAX, 0);
    dsdn_request_address(r, f->visitor.address);
    const char *why = head ? check_request(f, head) : NULL;
    if (why) {
        f->phase = FORWARD_OVER;
        dsdn_answer_malformed(r, why);
        return false;
    }
    if (head) rewrite_request(head, &f->upload, &f->visitor, &f->out);
    if (!head || f->out.failed) {
        forward_refuse(f, 503, "BUSY", "no memory for the request");
        return false;
    }
    f->idempotent = is_idempotent(head->method);
    f->websocket = rewrite_is_websocket(head);
    return true;
}

void forward_free(struct forward *f)
{
    set_over(f);
    dsdn_text_free(&f->out);
    free(f->response);
}

void forward_attach(struct forward *f, struct mux_stream *s, bool reused)
{
    f->phase = FORWARD_ASKING;
    f->stream = s;
    f->reused = reused;
    f->progress_ms = f->all->now_ms;
    mux_watch(s, on_stream, f);
    send_request(f);
}

void forward_abandon(struct forward *f, const char *why)
{
    if (f->stream && !mux_is_closed(f->stream)) on_no_response(f, MUX_LOST, why);
}

void forward_check_time(struct forward *f)
{
    if (!f->stream) return;
    uint64_t waited_ms = f->all->now_ms - f->progress_ms;
    bool is_unread = f->phase == FORWARD_ASKING && f->response && f->download.phase == BODY_ENDED &&
                     f->sent_len < f->out.len;
    if (is_unread && !f->discards && waited_ms >= UNREAD_MS) {
        f->discards = true;
        advance(f);
    } else if (waited_ms >= (f->phase == FORWARD_ASKING ? FORWARD_RESPONSE_MS : FORWARD_IDLE_MS)) {
        forward_refuse(f, 504, "SLOW", "the service did not respond within 10 minutes");
    }
}
