#include "net/server/socket_private.h"

#include "net/link/upgrade.h"
#include "net/server/private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <wslay/wslay.h>

enum { PING_MS = 20000, GONE_MS = 60000, KEY_MAX = 64, QUEUE_MAX = 1024 };

struct dsdn_socket {
    struct dsdn_server *server;
    struct dsdn_socket_use use;
    void *self;
    wslay_event_context_ptr frames;
    struct MHD_UpgradeResponseHandle *upgraded; /* NULL: not open yet, or closed again */
    uv_poll_t *poll;
    int fd;      /* 0: not open yet */
    char *early; /* what came behind the request's head */
    size_t early_len, early_at;
    uint64_t heard_ms, pinged_ms;
    bool ending;
};

/* ---- bytes ---- */

/* Each ping or request queues a response, so a client that does not read is not read either. */
static bool is_full(const struct dsdn_socket *s)
{
    return dsdn_socket_queued(s) >= QUEUE_MAX;
}

static ssize_t on_recv(wslay_event_context_ptr frames, uint8_t *out, size_t cap, int flags, void *self)
{
    struct dsdn_socket *s = self;
    (void)flags;
    if (s->early_at < s->early_len) {
        size_t len = s->early_len - s->early_at < cap ? s->early_len - s->early_at : cap;
        memcpy(out, s->early + s->early_at, len);
        s->early_at += len;
        return (ssize_t)len;
    }
    if (is_full(s)) {
        wslay_event_set_error(frames, WSLAY_ERR_WOULDBLOCK);
        return -1;
    }
    ssize_t got = recv(s->fd, out, cap, 0);
    if (got > 0) return got;
    bool later = got < 0 && (errno == EAGAIN || errno == EINTR);
    wslay_event_set_error(frames, later ? WSLAY_ERR_WOULDBLOCK : WSLAY_ERR_CALLBACK_FAILURE);
    return -1;
}

static ssize_t on_send(wslay_event_context_ptr frames, const uint8_t *bytes, size_t len, int flags,
                       void *self)
{
    struct dsdn_socket *s = self;
    ssize_t sent = send(s->fd, bytes, len, MSG_NOSIGNAL | (flags & WSLAY_MSG_MORE ? MSG_MORE : 0));
    if (sent >= 0) return sent;
    bool later = errno == EAGAIN || errno == EINTR;
    wslay_event_set_error(frames, later ? WSLAY_ERR_WOULDBLOCK : WSLAY_ERR_CALLBACK_FAILURE);
    return -1;
}

static void on_message(wslay_event_context_ptr frames, const struct wslay_event_on_msg_recv_arg *message,
                       void *self)
{
    struct dsdn_socket *s = self;
    (void)frames;
    if (!wslay_is_ctrl_frame(message->opcode) && !s->ending)
        s->use.message(s, s->self, message->msg, message->msg_length);
}

/* ---- the connection ---- */

/* The request's end, which calls socket_over, follows from the upgrade's. */
static void finish(struct dsdn_socket *s)
{
    struct MHD_UpgradeResponseHandle *upgraded = s->upgraded;
    if (!upgraded) return;
    s->upgraded = NULL;
    handle_close(s->server, (uv_handle_t *)s->poll);
    MHD_upgrade_action(upgraded, MHD_UPGRADE_ACTION_CLOSE);
    server_again(s->server);
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct dsdn_socket *s = poll->data;
    bool readable = (events & UV_READABLE) || s->early_at < s->early_len;
    if (readable && !is_full(s)) s->heard_ms = uv_now(poll->loop);
    bool fine = status == 0 && !s->ending && (!readable || wslay_event_recv(s->frames) == 0) && !s->ending &&
                wslay_event_send(s->frames) == 0;
    if (!s->upgraded) return; /* a message ended everything */
    int read = wslay_event_want_read(s->frames) && !is_full(s) ? UV_READABLE : 0;
    int write = wslay_event_want_write(s->frames) ? UV_WRITABLE : 0;
    if (!fine || !(read | write))
        finish(s);
    else
        uv_poll_start(poll, read | write, on_ready);
}

/* Has on_ready called soon. */
static void wake(struct dsdn_socket *s)
{
    if (s->upgraded) uv_poll_start(s->poll, UV_READABLE | UV_WRITABLE, on_ready);
}

static void on_upgrade(void *self, struct MHD_Connection *mhd, void *context, const char *early,
                       size_t early_len, MHD_socket fd, struct MHD_UpgradeResponseHandle *upgraded)
{
    struct dsdn_socket *s = self;
    struct request *r = context;
    (void)mhd;
    s->fd = fd;
    s->early = early_len ? malloc(early_len) : NULL;
    s->ending = s->ending || (early_len && !s->early);
    if (s->early) memcpy(s->early, early, s->early_len = early_len);
    uv_poll_init_socket(s->server->options.loop, s->poll, fd);
    s->server->handles++;
    s->upgraded = upgraded;
    s->heard_ms = s->pinged_ms = uv_now(s->server->options.loop);
    connection_phase(r->connection, PHASE_SOCKET);
    wake(s);
}

void socket_over(struct dsdn_socket *s)
{
    s->use.closed(s, s->self);
    if (!s->fd) free(s->poll); /* it never opened */
    wslay_event_context_free(s->frames);
    free(s->early);
    free(s);
}

void socket_sweep(struct dsdn_socket *s, uint64_t now_ms)
{
    static const struct wslay_event_msg ping = {.opcode = WSLAY_PING};
    if (now_ms - s->heard_ms >= GONE_MS)
        finish(s);
    else if (now_ms - s->heard_ms >= PING_MS && now_ms - s->pinged_ms >= PING_MS) {
        s->pinged_ms = now_ms;
        wslay_event_queue_msg(s->frames, &ping);
        wake(s);
    }
}

void socket_end(struct dsdn_socket *s)
{
    finish(s);
}

/* ---- for handlers ---- */

static const char *key_of(const struct dsdn_request *r)
{
    const char *key = dsdn_request_header(r, "Sec-WebSocket-Key");
    return key && strlen(key) <= KEY_MAX ? key : NULL;
}

bool dsdn_request_is_socket(const struct dsdn_request *r)
{
    const char *upgrade = dsdn_request_header(r, "Upgrade"),
               *version = dsdn_request_header(r, "Sec-WebSocket-Version");
    return upgrade && strcasecmp(upgrade, "websocket") == 0 && version && strcmp(version, "13") == 0 &&
           key_of(r);
}

struct dsdn_socket *dsdn_answer_socket(struct dsdn_request *open, const struct dsdn_socket_use *use,
                                       void *self)
{
    static const struct wslay_event_callbacks callbacks = {
        .recv_callback = on_recv, .send_callback = on_send, .on_msg_recv_callback = on_message};
    struct request *r = (struct request *)open;
    struct dsdn_socket *s = calloc(1, sizeof *s);
    char accept[UPGRADE_ACCEPT_CAP];
    if (s)
        *s = (struct dsdn_socket){
            .server = open->server, .use = *use, .self = self, .poll = malloc(sizeof *s->poll)};
    if (!s || !s->poll || !upgrade_accept(key_of(open), accept) ||
        wslay_event_context_server_init(&s->frames, &callbacks, s) != 0) {
        if (s) free(s->poll);
        free(s);
        dsdn_request_cut(open);
        return NULL;
    }
    s->poll->data = s;
    wslay_event_config_set_max_recv_msg_length(s->frames, use->message_max);
    r->socket = s;
    dsdn_answer_header(open, "Upgrade", "websocket");
    dsdn_answer_header(open, "Sec-WebSocket-Accept", accept);
    request_answer(r, 101, NULL, MHD_create_response_for_upgrade(on_upgrade, s));
    return s;
}

void dsdn_socket_send(struct dsdn_socket *s, const char *text, size_t len)
{
    struct wslay_event_msg message = {
        .opcode = WSLAY_TEXT_FRAME, .msg = (const uint8_t *)text, .msg_length = len};
    if (wslay_event_queue_msg(s->frames, &message) != 0) s->ending = true; /* no memory, or closing already */
    wake(s);
}

size_t dsdn_socket_queued(const struct dsdn_socket *s)
{
    return wslay_event_get_queued_msg_count(s->frames);
}

void dsdn_socket_close(struct dsdn_socket *s)
{
    s->ending = true;
    wake(s);
}
