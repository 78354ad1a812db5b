/* head_socket.c: header.Subscribe over a WebSocket.  libcurl makes the connection, so it has the TLS and
 * proxy settings of every other request; wslay does the framing.
 *
 * A message only says that there may be a new head.  Its content is neither kept nor trusted, and after any
 * failure the reader goes on polling. */
#include "adapters/celestia/reader_private.h"

#include "net/http.h"
#include "net/link/upgrade.h"

#include <curl/curl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <wslay/wslay.h>

enum {
    RECONNECT_MS = 5000,
    OPENING_MS = 20000,     /* for connecting and the HTTP exchange together */
    READ_PER_RUN = 1 << 20, /* so that an endless message cannot hold up the caller */
    UNSENT_PONGS_MAX = 64,
    REQUEST_CAP = DSDN_ENDPOINT_URL_MAX + DSDN_TOKEN_HEADER_MAX + UPGRADE_TEXT_CAP
};

enum phase { CLOSED, CONNECTING, REQUESTING, AWAITING_RESPONSE, OPEN };

struct connection {
    enum phase phase;
    CURL *easy;
    wslay_event_context_ptr frames;
    uint64_t open_by_ms;
    char key[UPGRADE_KEY_CAP], request[REQUEST_CAP];
    uint8_t response[UPGRADE_HEAD_MAX];
    size_t request_sent, response_len, read_in_run;
    bool heard;
};

struct head_socket {
    const struct dsdn_endpoint *endpoint;
    CURLM *multi;
    uint64_t retry_ms;
    struct connection connection;
};

/* ---- frames ---- */

static ssize_t no_progress(wslay_event_context_ptr frames, CURLcode code)
{
    wslay_event_set_error(frames, code == CURLE_AGAIN ? WSLAY_ERR_WOULDBLOCK : WSLAY_ERR_CALLBACK_FAILURE);
    return -1;
}

static ssize_t receive_bytes(wslay_event_context_ptr frames, uint8_t *bytes, size_t cap, int flags, void *self)
{
    struct connection *c = self;
    size_t len = 0;
    (void)flags;
    CURLcode code = c->read_in_run < READ_PER_RUN ? curl_easy_recv(c->easy, bytes, cap, &len) : CURLE_AGAIN;
    c->read_in_run += len;
    return code || !len ? no_progress(frames, code) : (ssize_t)len;
}

static ssize_t send_bytes(wslay_event_context_ptr frames, const uint8_t *bytes, size_t len, int flags, void *self)
{
    const struct connection *c = self;
    size_t sent = 0;
    (void)flags;
    CURLcode code = curl_easy_send(c->easy, bytes, len, &sent);
    return code ? no_progress(frames, code) : (ssize_t)sent;
}

static int make_mask(wslay_event_context_ptr frames, uint8_t *mask, size_t len, void *self)
{
    (void)frames, (void)self;
    randombytes_buf(mask, len);
    return 0;
}

static void on_message(wslay_event_context_ptr frames, const struct wslay_event_on_msg_recv_arg *message, void *self)
{
    struct connection *c = self;
    (void)frames;
    if (!wslay_is_ctrl_frame(message->opcode)) c->heard = true;
}

static bool subscribe(struct connection *c)
{
    static const char text[] = "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"header.Subscribe\",\"params\":[]}";
    const struct wslay_event_msg message = {WSLAY_TEXT_FRAME, (const uint8_t *)text, sizeof text - 1};
    const struct wslay_event_callbacks callbacks = {.recv_callback = receive_bytes,
                                                    .send_callback = send_bytes,
                                                    .genmask_callback = make_mask,
                                                    .on_msg_recv_callback = on_message};
    wslay_event_context_ptr frames;
    if (wslay_event_context_client_init(&frames, &callbacks, c)) return false;
    wslay_event_config_set_no_buffering(frames, 1);
    c->frames = frames;
    c->phase = OPEN;
    return wslay_event_queue_msg(frames, &message) == 0;
}

/* ---- the phases; each returns false if the connection has failed ---- */

static bool start_connecting(struct head_socket *s, uint64_t now_ms)
{
    struct connection *c = &s->connection;
    s->retry_ms = now_ms + RECONNECT_MS;
    c->open_by_ms = now_ms + OPENING_MS;
    c->phase = CONNECTING;
    c->easy = curl_easy_init();
    return c->easy && dsdn_http_configure(c->easy, s->endpoint->url) &&
           !curl_easy_setopt(c->easy, CURLOPT_CONNECT_ONLY, 1L) &&
           !curl_easy_setopt(c->easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) &&
           !curl_easy_setopt(c->easy, CURLOPT_NOSIGNAL, 1L) &&
           !curl_easy_setopt(c->easy, CURLOPT_TCP_KEEPALIVE, 1L) && !curl_multi_add_handle(s->multi, c->easy);
}

/* The endpoint has checked that its URL is a scheme, a host with or without a port, and a path. */
static void write_request(struct connection *c, const struct dsdn_endpoint *endpoint)
{
    char token[DSDN_TOKEN_HEADER_MAX];
    const bool has_token = dsdn_token_header(endpoint->token, token);
    const char *host = endpoint->url + strcspn(endpoint->url, "/");
    host += strspn(host, "/");
    const char *path = host + strcspn(host, "/");
    upgrade_make_key(c->key);
    (void)snprintf(c->request, sizeof c->request,
                   "GET %s HTTP/1.1\r\nHost: %.*s\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                   "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: %s\r\n%s%s\r\n",
                   *path ? path : "/", (int)(path - host), host, c->key, has_token ? token : "",
                   has_token ? "\r\n" : "");
    sodium_memzero(token, sizeof token);
    c->phase = REQUESTING;
}

static bool await_connection(struct head_socket *s)
{
    int count;
    if (curl_multi_perform(s->multi, &count)) return false;
    const CURLMsg *end = curl_multi_info_read(s->multi, &count);
    if (end && end->data.result != CURLE_OK) return false;
    if (end) write_request(&s->connection, s->endpoint);
    return true;
}

static bool send_request(struct connection *c)
{
    const char *rest = c->request + c->request_sent;
    size_t sent = 0;
    CURLcode code = curl_easy_send(c->easy, rest, strlen(rest), &sent);
    if (code) return code == CURLE_AGAIN;
    c->request_sent += sent;
    if (c->request[c->request_sent]) return true;
    sodium_memzero(c->request, sizeof c->request);
    c->phase = AWAITING_RESPONSE;
    return true;
}

/* One byte at a time, so that the frames behind the response stay for wslay. */
static bool read_response(struct connection *c)
{
    while (c->response_len < sizeof c->response) {
        size_t len = 0;
        CURLcode code = curl_easy_recv(c->easy, c->response + c->response_len, 1, &len);
        if (code || !len) return code == CURLE_AGAIN;
        if (++c->response_len >= 4 && memcmp(c->response + c->response_len - 4, "\r\n\r\n", 4) == 0)
            return !upgrade_refusal((struct dsdn_view){c->response, c->response_len}, c->key) && subscribe(c);
    }
    return false;
}

static bool exchange_frames(struct connection *c)
{
    c->read_in_run = 0;
    return !wslay_event_recv(c->frames) && !wslay_event_send(c->frames) && wslay_event_want_read(c->frames) &&
           wslay_event_get_queued_msg_count(c->frames) <= UNSENT_PONGS_MAX;
}

static bool advance(struct head_socket *s, uint64_t now_ms)
{
    struct connection *c = &s->connection;
    if (c->phase == CLOSED && !start_connecting(s, now_ms)) return false;
    if (c->phase == CONNECTING && !await_connection(s)) return false;
    if (c->phase == REQUESTING && !send_request(c)) return false;
    if (c->phase == AWAITING_RESPONSE && !read_response(c)) return false;
    return c->phase == OPEN ? exchange_frames(c) : now_ms < c->open_by_ms;
}

static void disconnect(struct head_socket *s)
{
    struct connection *c = &s->connection;
    if (c->frames) wslay_event_context_free(c->frames);
    if (c->easy) (void)curl_multi_remove_handle(s->multi, c->easy);
    curl_easy_cleanup(c->easy);
    sodium_memzero(c, sizeof *c);
}

/* ---- the interface ---- */

int head_socket_new(const struct dsdn_endpoint *endpoint, struct head_socket **socket, struct dsdn_error *error)
{
    struct head_socket *s = calloc(1, sizeof *s);
    *socket = NULL;
    if (s) s->multi = curl_multi_init();
    if (!s || !s->multi) {
        free(s);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a WebSocket");
    }
    s->endpoint = endpoint;
    *socket = s;
    return DSDN_OK;
}

void head_socket_free(struct head_socket *socket)
{
    if (!socket) return;
    disconnect(socket);
    (void)curl_multi_cleanup(socket->multi);
    free(socket);
}

bool head_socket_run(struct head_socket *s, uint64_t now_ms)
{
    if (s->connection.phase == CLOSED && now_ms < s->retry_ms) return false;
    s->connection.heard = false;
    const bool alive = advance(s, now_ms), heard = s->connection.heard;
    if (!alive) disconnect(s);
    return heard;
}
