/* websocket.c: wslay decodes from and encodes into memory, so that one system call moves many frames. */
#include "net/link/websocket.h"

#include "log/array.h"
#include "net/clock.h"
#include "net/rate.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <wslay/wslay.h>

enum { PAYLOAD_MAX = 128 << 10 /* of a frame that we send */, FRAME_HEAD_MAX = 14, CONTROL_PAYLOAD_MAX = 125 };

struct websocket {
    int fd;
    bool is_client;
    enum { STAGE_ASK, STAGE_HEAD, STAGE_OPEN, STAGE_ENDED } stage;
    unsigned protocols;
    char key[UPGRADE_KEY_CAP];
    struct upgrade_request request;
    uint8_t *head;
    size_t head_len;

    wslay_frame_context_ptr frames;
    struct dsdn_view input; /* received, and not yet given to wslay */
    uint64_t frame_at;      /* payload bytes of the current frame so far */
    bool in_message;        /* a continuation frame is due */
    uint8_t control[CONTROL_PAYLOAD_MAX];
    struct rate idle_frames;

    uint8_t *out; /* NULL while nothing waits for the socket */
    size_t out_at, out_end, out_cap;
    bool holds_byte; /* see write_data */
    const char *failure;
};

/* The first reason stays.  Returns false. */
static bool fail(struct websocket *w, const char *why)
{
    if (!w->failure) w->failure = why;
    return false;
}

/* Returns as connection_read. */
static ssize_t receive(struct websocket *w, uint8_t *bytes, size_t cap, int flags)
{
    ssize_t len = recv(w->fd, bytes, cap, flags);
    if (len > 0) return len;
    if (len < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
    w->stage = STAGE_ENDED;
    (void)fail(w, len ? strerrordesc_np(errno) : "the other end closed the connection");
    return -1;
}

/* ---- sending ---- */

static ssize_t on_send(const uint8_t *bytes, size_t len, int flags, void *self)
{
    struct websocket *w = self;
    (void)flags;
    if (len) memcpy(w->out + w->out_end, bytes, len);
    w->out_end += len;
    return (ssize_t)len;
}

static int on_mask(uint8_t *mask, size_t len, void *self)
{
    (void)self;
    randombytes_buf(mask, len);
    return 0;
}

static bool flush(struct websocket *w)
{
    ssize_t len = w->out ? send(w->fd, w->out + w->out_at, w->out_end - w->out_at, MSG_NOSIGNAL) : 0;
    if (len < 0 && (errno == EAGAIN || errno == EINTR)) return true;
    if (len < 0) return fail(w, strerrordesc_np(errno));
    w->out_at += (size_t)len;
    if (w->out_at < w->out_end) return true;
    free(w->out);
    w->out = NULL;
    w->out_at = w->out_end = w->out_cap = 0;
    return true;
}

static bool send_frame(struct websocket *w, uint8_t opcode, const uint8_t *bytes, size_t len)
{
    struct wslay_frame_iocb frame = {.fin = 1, .opcode = opcode, .payload_length = len, .mask = w->is_client, .data = bytes, .data_length = len};
    if (!ARRAY_RESERVE(w->out, w->out_cap, w->out_end + FRAME_HEAD_MAX + len) || wslay_frame_send(w->frames, &frame) != (ssize_t)len)
        return fail(w, "out of memory");
    return flush(w);
}

/* Tells the other end why, and wakes an owner that waits for the descriptor. */
static void end(struct websocket *w, uint16_t code, const char *why)
{
    uint8_t body[CONTROL_PAYLOAD_MAX] = {(uint8_t)(code >> 8), (uint8_t)code};
    size_t len = code == WSLAY_CODE_NORMAL_CLOSURE ? 0 : strnlen(why, sizeof body - 2);
    memcpy(body + 2, why, len);
    (void)fail(w, why);
    (void)send_frame(w, WSLAY_CONNECTION_CLOSE, body, 2 + len);
    (void)shutdown(w->fd, SHUT_RD);
    w->stage = STAGE_ENDED;
}

/* While a frame waits for the socket, its last byte counts as not taken, so the owner keeps watching and calls again. */
static ssize_t write_data(struct websocket *w, const uint8_t *bytes, size_t len)
{
    if (w->stage != STAGE_OPEN || !flush(w)) return -1;
    if (w->out || !len) return 0;
    size_t held = w->holds_byte, added = len - held < PAYLOAD_MAX ? len - held : PAYLOAD_MAX;
    if (added && !send_frame(w, WSLAY_BINARY_FRAME, bytes + held, added)) return -1;
    w->holds_byte = w->out != NULL;
    return (ssize_t)(held + added - w->holds_byte);
}

/* ---- receiving ---- */

static ssize_t on_receive(uint8_t *bytes, size_t cap, int flags, void *self)
{
    struct websocket *w = self;
    size_t len = w->input.len < cap ? w->input.len : cap;
    (void)flags;
    if (!len) return -1;
    memcpy(bytes, w->input.bytes, len);
    w->input = (struct dsdn_view){w->input.bytes + len, w->input.len - len};
    return (ssize_t)len;
}

/* wslay has checked the encoding of the length, and that a control frame is short and not fragmented. */
static const char *frame_fault(const struct websocket *w, const struct wslay_frame_iocb *f)
{
    if (f->rsv) return "a WebSocket frame has reserved bits set";
    if (f->mask == w->is_client) return "WebSocket frames must be masked by the client and only by the client";
    if (f->opcode == WSLAY_CONNECTION_CLOSE || f->opcode == WSLAY_PING || f->opcode == WSLAY_PONG) return NULL;
    if (f->opcode > WSLAY_BINARY_FRAME) return "a WebSocket frame has an unknown opcode";
    return w->in_message == (f->opcode == WSLAY_CONTINUATION_FRAME) ? NULL : "the fragments of a WebSocket message are out of order";
}

/* No limit above this layer sees the frames that carry no data. */
static void finish_frame(struct websocket *w, const struct wslay_frame_iocb *f)
{
    static const struct rate_limit idle_limit = {WEBSOCKET_IDLE_RATE, 1000, WEBSOCKET_IDLE_BURST};
    bool is_control = wslay_is_ctrl_frame(f->opcode);
    w->frame_at = 0;
    if (!is_control) w->in_message = !f->fin;
    if (f->opcode == WSLAY_CONNECTION_CLOSE)
        end(w, WSLAY_CODE_NORMAL_CLOSURE, "the other end closed the connection");
    else if ((is_control || !f->payload_length) && !rate_take(&w->idle_frames, idle_limit, 1, clock_ticks()))
        end(w, WSLAY_CODE_POLICY_VIOLATION, "too many WebSocket frames carry no data");
    else if (f->opcode == WSLAY_PING && flush(w) && !w->out)
        (void)send_frame(w, WSLAY_PONG, w->control, (size_t)f->payload_length);
}

/* Takes a piece of a frame, and returns the length of the data that it has put at `out`. */
static size_t take_piece(struct websocket *w, const struct wslay_frame_iocb *f, uint8_t *out)
{
    const char *fault = frame_fault(w, f);
    bool is_control = wslay_is_ctrl_frame(f->opcode);
    if (fault || f->opcode == WSLAY_TEXT_FRAME) {
        end(w, fault ? WSLAY_CODE_PROTOCOL_ERROR : WSLAY_CODE_UNSUPPORTED_DATA, fault ? fault : "WebSocket messages must be binary");
        return 0;
    }
    if (f->data_length) memcpy(is_control ? w->control + w->frame_at : out, f->data, f->data_length);
    w->frame_at += f->data_length;
    if (w->frame_at == f->payload_length) finish_frame(w, f);
    return is_control ? 0 : f->data_length;
}

/* It decodes in place: wslay copies what it reads, and gives back no more than that. */
static ssize_t read_data(struct websocket *w, uint8_t *bytes, size_t cap)
{
    ssize_t len = w->stage == STAGE_OPEN ? receive(w, bytes, cap, 0) : -1;
    size_t total = 0;
    if (len <= 0) return len;
    w->input = (struct dsdn_view){bytes, (size_t)len};
    while (w->stage == STAGE_OPEN) {
        struct wslay_frame_iocb frame = {.fin = 0};
        ssize_t result = wslay_frame_recv(w->frames, &frame);
        if (result >= 0)
            total += take_piece(w, &frame, bytes + total);
        else if (result != WSLAY_ERR_WANT_READ)
            end(w, WSLAY_CODE_PROTOCOL_ERROR, "a WebSocket frame has an invalid length, or is a fragment of a control frame");
        else if (!w->input.len)
            break;
    }
    return total || w->stage == STAGE_OPEN ? (ssize_t)total : -1;
}

/* ---- the filter ---- */

static ssize_t filter_read(void *self, int fd, uint8_t *bytes, size_t cap, const char **why)
{
    struct websocket *w = self;
    ssize_t len = read_data(w, bytes, cap);
    (void)fd;
    if (len < 0) *why = w->failure;
    return len;
}

static ssize_t filter_write(void *self, int fd, const uint8_t *bytes, size_t len, const char **why)
{
    struct websocket *w = self;
    ssize_t taken = write_data(w, bytes, len);
    (void)fd;
    if (taken < 0) *why = w->failure;
    return taken;
}

static void filter_close(void *self, int fd)
{
    struct websocket *w = self;
    (void)fd;
    if (w->stage == STAGE_OPEN) end(w, WSLAY_CODE_NORMAL_CLOSURE, "");
    wslay_frame_context_free(w->frames);
    free(w->head);
    free(w->out);
    free(w);
}

static bool attach(struct connection_stream *stream, const struct websocket *settings)
{
    static const struct connection_filter filter = {filter_read, filter_write, filter_close};
    static const struct wslay_frame_callbacks callbacks = {on_send, on_receive, on_mask};
    struct websocket *w = malloc(sizeof *w);
    if (!w) return false;
    *w = *settings;
    w->fd = stream->fd;
    stream->filter = &filter;
    stream->self = w;
    stream->remote.way = WAY_WEBSOCKET;
    return (w->head = malloc(UPGRADE_HEAD_MAX + 1)) && wslay_frame_context_init(&w->frames, &callbacks, w) == 0;
}

bool websocket_client(struct connection_stream *stream)
{
    return attach(stream, &(struct websocket){.is_client = true, .stage = STAGE_ASK});
}

bool websocket_server(struct connection_stream *stream, unsigned protocols)
{
    return attach(stream, &(struct websocket){.stage = STAGE_HEAD, .protocols = protocols});
}

/* ---- the HTTP exchange ---- */

/* A connected socket that has sent nothing yet has room for it.  0: it is still connecting. */
static int send_text(struct websocket *w, const char *text)
{
    ssize_t len = send(w->fd, text, strlen(text), MSG_NOSIGNAL);
    if (len < 0 && errno == EAGAIN) return 0;
    if (len == (ssize_t)strlen(text)) return 1;
    (void)fail(w, len < 0 ? strerrordesc_np(errno) : "the socket did not take the HTTP message");
    return -1;
}

/* It leaves what follows the head in the socket.  True: the head is complete, or too long. */
static bool read_head(struct websocket *w)
{
    ssize_t len = receive(w, w->head + w->head_len, UPGRADE_HEAD_MAX + 1 - w->head_len, MSG_PEEK);
    if (len <= 0) return false;
    size_t from = w->head_len < 3 ? 0 : w->head_len - 3, to = w->head_len + (size_t)len;
    const uint8_t *blank = memmem(w->head + from, to - from, "\r\n\r\n", 4);
    if (blank) to = (size_t)(blank - w->head) + 4;
    if ((len = receive(w, w->head + w->head_len, to - w->head_len, 0)) < 0) return false;
    w->head_len += (size_t)len;
    return w->head_len == to && (blank || to > UPGRADE_HEAD_MAX);
}

static bool take_head(struct websocket *w)
{
    const struct dsdn_view head = {w->head, w->head_len};
    char response[UPGRADE_TEXT_CAP];
    if (w->is_client) return !(w->failure = upgrade_check(head, w->key));
    bool accepted = upgrade_answer(head, w->protocols, &w->request, response);
    if (!accepted) (void)recv(w->fd, w->head, UPGRADE_HEAD_MAX, 0); /* unread input would turn the close into a reset */
    return (send_text(w, response) > 0 && accepted) || fail(w, "the WebSocket request was refused");
}

enum connection_state websocket_open(const struct connection_stream *stream, const char **why)
{
    struct websocket *w = stream->self;
    char request[UPGRADE_TEXT_CAP];
    if (w->stage == STAGE_ASK) {
        upgrade_ask(&stream->remote.address, w->key, request);
        int sent = send_text(w, request);
        if (!sent) return CONNECTION_WANTS_WRITE;
        w->stage = sent > 0 ? STAGE_HEAD : STAGE_ENDED;
    }
    if (w->stage == STAGE_HEAD && read_head(w)) {
        w->stage = take_head(w) ? STAGE_OPEN : STAGE_ENDED;
        free(w->head);
        w->head = NULL;
    }
    if (w->stage == STAGE_ENDED) *why = w->failure;
    return w->stage == STAGE_ENDED ? CONNECTION_FAILED : w->stage == STAGE_OPEN ? CONNECTION_OPEN : CONNECTION_WANTS_READ;
}

const struct upgrade_request *websocket_request(const struct connection_stream *stream)
{
    return &((const struct websocket *)stream->self)->request;
}
