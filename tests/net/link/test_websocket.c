/* WebSocket at /p2p, with a listener on loopback.  The clock stands still. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "net/clock.h"
#include "net/link/dial.h"
#include "net/link/listener.h"
#include "net/link/websocket.h"

#include <netinet/tcp.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <unistd.h>

#define UNTIL(condition)                                      \
    for (time_t end_ = time(NULL) + 60; !(condition); turn()) \
    if (time(NULL) > end_) fail_msg("never: %s", #condition)

#define LINE    "GET /p2p HTTP/1.1\r\n"
#define UPGRADE "connection: keep-alive, Upgrade\r\nUpgrade: WebSocket\r\n"
#define VERSION "Sec-WebSocket-Version: 13\r\n"
#define KEY     "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
#define ASK     LINE UPGRADE VERSION KEY
#define GUEST   ASK "Sec-WebSocket-Protocol: other, dsdn-guest.1\r\n"
#define BYTES(text) text, sizeof text - 1

static uint64_t now_ms = 1000000;
static uv_loop_t loop;
static struct identity *server, *client;
static struct listener *listener;
static struct ip_port address;
static struct connection *taken;
static char answer[4096];
static size_t answer_len;

uint64_t clock_ticks(void)
{
    return now_ms;
}

static void turn(void)
{
    if (poll(&(struct pollfd){uv_backend_fd(&loop), POLLIN, 0}, 1, 0) == 0) usleep(100);
    uv_run(&loop, UV_RUN_NOWAIT);
}

static void take(void *self, struct connection *c)
{
    (void)self;
    assert_null(taken);
    taken = c;
}

static void take_http(void *self, int fd, const struct ip_port *from)
{
    (void)self, (void)fd, (void)from;
    fail_msg("a stranger reached the HTTP routes");
}

static void hang_up(int fd)
{
    connection_close(taken);
    taken = NULL;
    if (fd >= 0) close(fd);
}

static void say(int fd, const void *bytes, size_t len)
{
    assert_int_equal(send(fd, bytes, len, MSG_NOSIGNAL), len);
}

static int call(const char *text)
{
    struct sockaddr_storage to;
    socklen_t len = ip_to_socket(&address, &to);
    int fd = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
    assert_int_equal(connect(fd, (struct sockaddr *)&to, len), 0);
    assert_int_equal(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes), 0);
    say(fd, text, strlen(text));
    answer_len = 0;
    return fd;
}

static bool has_heard(int fd, const void *bytes, size_t len)
{
    ssize_t got = recv(fd, answer + answer_len, sizeof answer - 1 - answer_len, MSG_DONTWAIT);
    if (got > 0) answer_len += (size_t)got;
    answer[answer_len] = 0;
    return memmem(answer, answer_len, bytes, len) != NULL;
}

static void hear(int fd, const char *text)
{
    UNTIL(has_heard(fd, text, strlen(text)));
}

static int open_guest(const char *request)
{
    int fd = call(request);
    hear(fd, "Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\nSec-WebSocket-Protocol: dsdn-guest.1\r\n\r\n");
    assert_non_null(taken);
    answer_len = 0;
    return fd;
}

static void pump(struct connection *from, struct connection *to)
{
    enum { LEN = 3 << 20 };
    uint8_t *out = malloc(LEN), *in = malloc(LEN);
    size_t sent = 0, received = 0, blocked = 0;
    int room = 32 << 10;
    randombytes_buf_deterministic(out, LEN, (const uint8_t[32]){1});
    assert_int_equal(setsockopt(connection_fd(from), SOL_SOCKET, SO_SNDBUF, &room, sizeof room), 0);
    for (time_t end = time(NULL) + 60; received < LEN; assert_true(time(NULL) < end)) {
        ssize_t len = 0;
        while (sent < LEN && (len = connection_write(from, out + sent, LEN - sent)) > 0) sent += (size_t)len;
        assert_true(len >= 0);
        blocked += sent < LEN;
        while (received < LEN && (len = connection_read(to, in + received, LEN - received)) > 0) received += (size_t)len;
        assert_true(len >= 0);
    }
    assert_true(blocked);
    assert_int_equal(memcmp(in, out, LEN), 0);
    free(in);
    free(out);
}

static struct connection *dial(enum connection_protocol protocol, const char *failure)
{
    struct dialer *dialer = dialer_new(1u << WAY_WEBSOCKET);
    struct dial_options options = {.protocol = protocol, .identity = client};
    struct connection *c = NULL;
    memcpy(options.key, identity_key(server)->public_key, 32);
    struct dial *d = dial_new(dialer, &options);
    dial_add_address(d, &address, 0);
    UNTIL(dial_advance(d, &c) != CONNECTION_WANTS_READ);
    if (failure) assert_string_equal(dial_failure(d), failure);
    dial_free(d);
    dialer_free(dialer);
    return c;
}

static void tls_runs_inside_for_links_and_chunks(void **state)
{
    (void)state;
    for (enum connection_protocol protocol = CONNECTION_PEER; protocol <= CONNECTION_RPC; protocol++) {
        struct connection *c = dial(protocol, NULL);
        uint8_t byte;
        assert_non_null(c);
        UNTIL(taken);
        assert_int_equal(connection_protocol(taken), protocol);
        assert_int_equal(connection_remote(taken)->way, WAY_WEBSOCKET);
        assert_memory_equal(connection_remote(taken)->key, identity_key(client)->public_key, 32);
        pump(c, taken);
        pump(taken, c);
        connection_close(c);
        UNTIL(connection_read(taken, &byte, 1) < 0);
        hang_up(-1);
    }
}

static void a_dialer_says_why_it_failed(void **state)
{
    static const char *const cases[][2] = {
        {"HTTP/1.1 404 Not Found\r\n\r\n", "it does not serve a WebSocket at /p2p"},
        {"HTTP/1.1 502 Bad Gateway\r\n\r\n", "its reverse proxy does not reach it"},
        {"HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: x\r\n\r\n", "its answer to the WebSocket request is wrong"},
        {"HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n",
         "it is a WebSocket server for another protocol"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(upgrade_check((struct dsdn_view){(const uint8_t *)cases[i][0], strlen(cases[i][0])}, "dGhlIHNhbXBsZSBub25jZQ=="), cases[i][1]);
}

static void wrong_requests_are_told_why(void **state)
{
    static const char *const cases[][3] = {
        {LINE "\r\n", "426", "is a WebSocket"},
        {"GET /p2p HTTP/1.0\r\n" UPGRADE VERSION KEY "\r\n", "400", "needs HTTP/1.1"},
        {LINE "Upgrade: websocket\r\nConnection: close\r\n" VERSION KEY "\r\n", "426", "must pass on the headers"},
        {LINE UPGRADE KEY "Sec-WebSocket-Version: 8\r\n\r\n", "426", "must be 13"},
        {LINE UPGRADE VERSION "\r\n", "400", "16 bytes"},
        {LINE UPGRADE VERSION "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ!!\r\n\r\n", "400", "16 bytes"},
        {ASK "\r\n", "400", "must name"},
        {ASK "Sec-WebSocket-Protocol : dsdn-guest.1\r\n\r\n", "400", "a header is malformed"},
        {ASK "Sec-WebSocket-Protocol: dsdn-guest.1\r\n folded\r\n\r\n", "400", "a header is malformed"},
        {ASK "Sec-WebSocket-Protocol: dsdn-tls.1\r\nOrigin: https://other.example\r\n\r\n", "403", "only be a guest"},
        {ASK "Sec-WebSocket-Protocol: dsdn-tls.1\r\nOrigin:\r\n\r\n", "403", "only be a guest"},
        {"GET /p2p/../status HTTP/1.1\r\n\r\n", "403", "not served"},
        {"GET /p2px HTTP/1.1\r\n\r\n", "403", "not served"},
        {"POST /p2p HTTP/1.1\r\n\r\n", "403", "not served"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        int fd = call(cases[i][0]);
        hear(fd, cases[i][2]);
        assert_memory_equal(answer + 9, cases[i][1], 3);
        assert_int_equal(strlen(strstr(answer, "\r\n\r\n") + 4), atoi(strstr(answer, "Length: ") + 8));
        assert_null(taken);
        close(fd);
    }
}

/* The key and its digest are the example of RFC 6455. */
static void a_response_is_checked_field_by_field(void **state)
{
    static const char digest[] = "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=";
    static const char *const cases[][5] = {
        {"1.1 101", "WebSocket", digest, "dsdn-tls.1", "accepted"},
        {"1.0 101", "websocket", digest, "dsdn-tls.1", "does not serve"},
        {"1.1 200", "websocket", digest, "dsdn-tls.1", "does not serve"},
        {"1.1 502", "", "", "", "reverse proxy"},
        {"1.1 503", "", "", "", "reverse proxy"},
        {"1.1 504", "", "", "", "reverse proxy"},
        {"1.1 101", "h2c", digest, "dsdn-tls.1", "is wrong"},
        {"1.1 101", "websocket", "s3pP", "dsdn-tls.1", "is wrong"},
        {"1.1 101", "websocket", "s3pPLMBiTxaQ9kYGzzhZRbK+xOO=", "dsdn-tls.1", "is wrong"},
        {"1.1 101", "websocket", digest, "dsdn-tls", "another protocol"}};
    char head[256];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(head, sizeof head,
                       "HTTP/%s X\r\nupgrade: %s\r\nSec-WebSocket-Accept:\t%s \r\nSec-WebSocket-Protocol: %s\r\n\r\n",
                       cases[i][0], cases[i][1], cases[i][2], cases[i][3]);
        const char *why = upgrade_check((struct dsdn_view){(uint8_t *)head, strlen(head)}, "dGhlIHNhbXBsZSBub25jZQ==");
        if (!strstr(why ? why : "accepted", cases[i][4])) fail_msg("case %zu", i);
    }
}

static void a_request_is_limited_in_size_and_time(void **state)
{
    char request[UPGRADE_HEAD_MAX + 2];
    int room = UPGRADE_HEAD_MAX - (int)strlen(GUEST "A: \r\n\r\n");
    (void)state;
    (void)snprintf(request, sizeof request, GUEST "A: %*s\r\n\r\n", room, "");
    hang_up(open_guest(request));
    (void)snprintf(request, sizeof request, GUEST "A: %*s\r\n\r\n", room + 1, "");
    int fd = call(request);
    hear(fd, "HTTP/1.1 431");
    close(fd);

    int slow[] = {call("GET /p"), call(GUEST)};
    hang_up(open_guest(GUEST "\r\n"));
    now_ms += LISTENER_HANDSHAKE_MS;
    for (int i = 0; i < 2; i++) {
        UNTIL(poll(&(struct pollfd){slow[i], POLLRDHUP, 0}, 1, 0) == 1);
        close(slow[i]);
    }
}

static void bytes_may_arrive_one_by_one(void **state)
{
    static const char bytes[] = GUEST "\r\n"
                                      "\x02\x82\x01\x02\x03\x04"
                                      "ig"
                                      "\x89\x83\0\0\0\0"
                                      "up?"
                                      "\x80\x83\0\0\0\0"
                                      "llo";
    uint8_t text[8];
    size_t len = 0;
    int fd = call("");
    (void)state;
    for (size_t i = 0; i < sizeof bytes - 1; i++) {
        say(fd, bytes + i, 1);
        turn();
        if (taken) len += (size_t)connection_read(taken, text + len, sizeof text - len);
    }
    UNTIL(taken && (len += (size_t)connection_read(taken, text + len, sizeof text - len)) == 5);
    assert_memory_equal(text, "hello", 5);
    UNTIL(has_heard(fd, BYTES("?")));
    assert_true(has_heard(fd, BYTES("\x8a\x03up?")));
    hang_up(fd);
}

static void no_websocket_counts_as_loopback(void **state)
{
    static const char *const cases[][2] = {{GUEST "Origin: https://other.example\r\n\r\n", "::"},
                                           {GUEST "X-Forwarded-For: 127.0.0.1\r\n\r\n", "::"},
                                           {GUEST "X-Forwarded-For: 192.0.2.1, nobody\r\n\r\n", "::"},
                                           {GUEST "X-Forwarded-For: 10.0.0.1, 192.0.2.1\r\n\r\n", "192.0.2.1"},
                                           {GUEST "X-Forwarded-For: 10.0.0.1\r\nX-Forwarded-For: 2001:db8::1\r\n\r\n", "2001:db8::1"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct ip_port expected;
        int fd = open_guest(cases[i][0]);
        assert_true(ip_parse(cases[i][1], 1, &expected));
        assert_memory_equal(connection_remote(taken)->address.ip, expected.ip, 16);
        hang_up(fd);
    }
}

static void a_hidden_address_is_never_dialled(void **state)
{
    struct dialer *dialer = dialer_new(0);
    struct dial *d = dial_new(dialer, &(struct dial_options){.protocol = CONNECTION_PEER, .identity = client});
    struct connection *c;
    (void)state;
    dial_add_address(d, &(struct ip_port){.port = address.port}, 0);
    assert_int_equal(dial_advance(d, &c), CONNECTION_FAILED);
    assert_null(dial_result(d, 0));
    assert_non_null(dial_failure(d));
    dial_free(d);
    dialer_free(dialer);
}

static void expect_close(int fd, unsigned code, const char *why)
{
    uint8_t bytes[2048];
    UNTIL(connection_read(taken, bytes, sizeof bytes) < 0);
    assert_non_null(strstr(connection_failure(taken), why));
    size_t len = code == 1000 ? 0 : strlen(connection_failure(taken));
    const uint8_t frame[] = {0x88, (uint8_t)(2 + len), (uint8_t)(code >> 8), (uint8_t)code};
    UNTIL(has_heard(fd, frame, sizeof frame) && has_heard(fd, connection_failure(taken), len));
    hang_up(fd);
}

static void wrong_frames_are_told_why(void **state)
{
    static const struct {
        const char *bytes;
        size_t len;
        unsigned code;
        const char *why;
    } cases[] = {{BYTES("\x82\x01x"), 1002, "masked"},
                 {BYTES("\xc2\x81\0\0\0\0x"), 1002, "reserved"},
                 {BYTES("\x83\x81\0\0\0\0x"), 1002, "opcode"},
                 {BYTES("\x8b\x81\0\0\0\0x"), 1002, "opcode"},
                 {BYTES("\x80\x81\0\0\0\0x"), 1002, "out of order"},
                 {BYTES("\x02\x81\0\0\0\0x\x82\x81\0\0\0\0x"), 1002, "out of order"},
                 {BYTES("\x09\x81\0\0\0\0x"), 1002, "control frame"},
                 {BYTES("\x89\xfe\0\x7e\0\0\0\0x"), 1002, "invalid length"},
                 {BYTES("\x82\xff\x80\0\0\0\0\0\0\0\0\0\0\0"), 1002, "invalid length"},
                 {BYTES("\x81\x81\0\0\0\0x"), 1003, "binary"},
                 {BYTES("\x88\x80\0\0\0\0"), 1000, "closed"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        int fd = open_guest(GUEST "\r\n");
        say(fd, cases[i].bytes, cases[i].len);
        expect_close(fd, cases[i].code, cases[i].why);
    }
}

static void frames_without_data_are_limited(void **state)
{
    uint8_t bytes[2048];
    ssize_t len;
    int fd = open_guest(GUEST "\r\n");
    (void)state;
    for (int i = 0; i < WEBSOCKET_IDLE_BURST; i++) say(fd, i % 2 ? "\x82\x80\0\0\0" : "\x8a\x80\0\0\0", 6);
    say(fd, BYTES("\x82\x81\0\0\0\0x"));
    UNTIL((len = connection_read(taken, bytes, sizeof bytes)) != 0);
    assert_int_equal(len, 1);
    say(fd, BYTES("\x89\x80\0\0\0\0"));
    expect_close(fd, 1008, "no data");
}

static void a_port_refuses_what_it_does_not_serve(void **state)
{
    (void)state;
    listener_handle_guests(listener, NULL, NULL);
    int fd = call(GUEST "\r\n");
    hear(fd, "does not serve that subprotocol");
    close(fd);
    listener_handle(listener, CONNECTION_PEER, NULL, NULL);
    listener_handle(listener, CONNECTION_RPC, NULL, NULL);
    assert_null(dial(CONNECTION_PEER, "it does not serve a WebSocket at /p2p"));
}

static int set_up(void **state)
{
    struct ip_port elsewhere;
    (void)state;
    if (dsdn_sign_self_test(NULL) || uv_loop_init(&loop) || identity_new(NULL, IDENTITY_NO_EXPIRY, &server, NULL) ||
        identity_new(NULL, IDENTITY_NO_EXPIRY, &client, NULL) || !ip_parse("127.0.0.2", 0, &elsewhere) ||
        listener_open(&(struct listener_options){.loop = &loop, .address = "127.0.0.1:0", .identity = server}, &listener, NULL))
        return -1;
    address = listener_address(listener);
    listener_handle(listener, CONNECTION_PEER, take, NULL);
    listener_handle(listener, CONNECTION_RPC, take, NULL);
    listener_handle_guests(listener, take, NULL);
    listener_handle_http(listener, &elsewhere, take_http, NULL);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    listener_close(listener);
    identity_free(server);
    identity_free(client);
    return uv_run(&loop, UV_RUN_DEFAULT) || uv_loop_close(&loop);
}

static void a_request_is_checked_field_by_field(void **state)
{
    static const char *const cases[][2] = {
        {LINE "Connection: upgrade\r\nUpgrade: h2c\r\n" VERSION KEY, "must pass on"},
        {LINE UPGRADE VERSION "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAAAA\r\n", "16 bytes"},
        {LINE UPGRADE VERSION "Sec-WebSocket-Key: AAAA\r\n", "16 bytes"},
        {ASK "Sec-WebSocket-Protocol: dsdn-tls.1\r\nSec-WebSocket-Protocol: dsdn-guest.1\t, x\r\n",
         "Protocol: dsdn-guest.1"},
        {LINE, "Sec-WebSocket-Version: 13\r\n"}};
    static const uint8_t long_head[8193];
    struct upgrade_request request;
    char response[UPGRADE_TEXT_CAP];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)upgrade_answer((struct dsdn_view){(const uint8_t *)cases[i][0], strlen(cases[i][0])}, 3,
                             &request, response);
        if (!strstr(response, cases[i][1])) fail_msg("case %zu", i);
    }
    assert_true(upgrade_matches((struct dsdn_view){(const uint8_t *)"GET /p2p?a=1", 12}));
    for (size_t len = 8192; len <= 8193; len++)
        assert_int_equal(strstr(upgrade_check((struct dsdn_view){long_head, len}, ""), "too long") != NULL,
                         len > 8192);
}

/* ---- the filter alone, on a socket pair ---- */

static struct connection_stream stream;
static const char *reason;
static uint8_t payload[(128 << 10) + 1];

/* Returns the other end.  Without a request, the filter is a client. */
static int attach(const char *request)
{
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    stream = (struct connection_stream){.fd = pair[0]};
    assert_true(request ? websocket_server(&stream, 3) : websocket_client(&stream));
    if (request) say(pair[1], request, strlen(request));
    answer_len = 0;
    return pair[1];
}

static void detach(int other)
{
    stream.filter->close(stream.self, stream.fd);
    close(stream.fd);
    close(other);
}

static ssize_t put(size_t len)
{
    return stream.filter->write(stream.self, stream.fd, payload, len, &reason);
}

static ssize_t get(void)
{
    return stream.filter->read(stream.self, stream.fd, payload, sizeof payload, &reason);
}

static void fill_socket(void)
{
    while (send(stream.fd, payload, sizeof payload, 0) > 0) continue;
}

static void empty_socket(int fd)
{
    while (recv(fd, payload, sizeof payload, 0) > 0) continue;
}

static void an_upgrade_waits_for_room_and_fails_if_it_cannot_be_sent(void **state)
{
    int fd = attach(NULL);
    (void)state;
    fill_socket();
    assert_int_equal(websocket_open(&stream, &reason), CONNECTION_WANTS_WRITE);
    empty_socket(fd);
    assert_true(websocket_open(&stream, &reason) == CONNECTION_WANTS_READ && has_heard(fd, BYTES(LINE)));
    say(fd, memset(payload, 'x', 8193), 8192);
    assert_int_equal(websocket_open(&stream, &reason), CONNECTION_WANTS_READ);
    say(fd, payload, 1);
    assert_true(websocket_open(&stream, &reason) == CONNECTION_FAILED && strstr(reason, "too long"));
    detach(fd);
    for (int is_server = 0; is_server < 2; is_server++) {
        fd = attach(is_server ? GUEST "\r\n" : NULL);
        shutdown(fd, SHUT_RD);
        assert_int_equal(websocket_open(&stream, &reason), CONNECTION_FAILED);
        assert_string_equal(reason, "Broken pipe");
        detach(fd);
    }
}

static void a_full_socket_holds_one_frame_of_128_kib_and_no_pongs(void **state)
{
    int fd = attach(GUEST "\r\n");
    size_t total = 0;
    (void)state;
    assert_true(websocket_open(&stream, &reason) == CONNECTION_OPEN && put(0) == 0);
    fill_socket();
    assert_int_equal(put(sizeof payload), (128 << 10) - 1);
    say(fd, BYTES("\x89\x80\0\0\0\0"));
    assert_true(get() == 0 && put(2) == 0);
    empty_socket(fd);
    for (ssize_t done = 0, len; !done;) {
        done = put(1);
        while ((len = recv(fd, payload, sizeof payload, 0)) > 0) total += (size_t)len;
    }
    assert_int_equal(total, 10 + (128 << 10));
    detach(fd);
}

static void nothing_is_written_after_the_socket_has_ended(void **state)
{
    (void)state;
    for (int can_send = 0; can_send < 2; can_send++) {
        int fd = attach(GUEST "\r\n");
        assert_int_equal(websocket_open(&stream, &reason), CONNECTION_OPEN);
        shutdown(fd, can_send ? SHUT_WR : SHUT_RD);
        assert_int_equal(get(), -can_send);
        for (int i = 0; i < 2; i++) assert_int_equal(put(1), -1);
        assert_string_equal(reason, can_send ? "the other end closed the connection" : "Broken pipe");
        detach(fd);
    }
}

static void only_a_proxy_on_this_host_may_name_the_sender(void **state)
{
    const struct ip_port from = {{[10] = 0xff, 0xff, 10, 0, 0, 1}, 258};
    int pair[2];
    (void)state;
    listener_handle_guests(listener, take, NULL);
    for (int serves_tls = 0; serves_tls < 2; serves_tls++) {
        listener_handle(listener, CONNECTION_PEER, serves_tls ? take : NULL, NULL);
        listener_handle(listener, CONNECTION_RPC, NULL, NULL);
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
        say(pair[1], BYTES(GUEST "X-Forwarded-For: 192.0.2.1\r\n\r\n"));
        listener_adopt(listener, &(struct connection_stream){.fd = pair[0], .remote.address = from});
        assert_true(serves_tls ? taken && ip_equal(&connection_remote(taken)->address, &from)
                               : poll(&(struct pollfd){.fd = pair[1]}, 1, 0) == 1);
        hang_up(pair[1]);
    }
}

static void a_client_draws_its_key_and_masks_and_says_goodbye(void **state)
{
    uint8_t frames[2][3][7], last[9];
    char requests[2][UPGRADE_TEXT_CAP] = {""}, response[UPGRADE_TEXT_CAP];
    (void)state;
    for (int i = 0; i < 2; i++) {
        int fd = attach(NULL);
        assert_true(ip_parse("::1", 258, &stream.remote.address) &&
                    websocket_open(&stream, &reason) == CONNECTION_WANTS_READ);
        assert_true(read(fd, requests[i], UPGRADE_TEXT_CAP - 1) > 0 &&
                    strstr(requests[i], "\nHost: [::1]:258\r"));
        assert_true(upgrade_answer((struct dsdn_view){(uint8_t *)requests[i], strlen(requests[i])}, 3,
                                   &(struct upgrade_request){0}, response));
        assert_non_null(strstr(response, "\nConnection: Upgrade\r"));
        say(fd, response, strlen(response));
        assert_int_equal(websocket_open(&stream, &reason), CONNECTION_OPEN);
        for (int n = 0; n < 3; n++)
            assert_true(put(1) == 1 && read(fd, frames[i][n], 7) == 7 && dsdn_load16(frames[i][n]) == 0x8182);
        connection_stream_close(&stream);
        assert_int_equal(read(fd, last, sizeof last), 8);
        assert_true(last[0] == 0x88 && ((last[2] ^ last[6]) << 8 | (last[3] ^ last[7])) == 1000);
        close(fd);
    }
    assert_string_not_equal(requests[0], requests[1]);
    assert_memory_not_equal(frames[0], frames[1], sizeof frames[0]);
}

static void a_reset_is_told_from_a_close(void **state)
{
    int fd = attach(GUEST "\r\n");
    (void)state;
    assert_int_equal(websocket_open(&stream, &reason), CONNECTION_OPEN);
    close(fd); /* with the response unread */
    assert_int_equal(get(), -1);
    assert_string_equal(reason, "Connection reset by peer");
    connection_stream_close(&stream);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tls_runs_inside_for_links_and_chunks),
        cmocka_unit_test(a_dialer_says_why_it_failed),
        cmocka_unit_test(wrong_requests_are_told_why),
        cmocka_unit_test(a_request_is_limited_in_size_and_time),
        cmocka_unit_test(bytes_may_arrive_one_by_one),
        cmocka_unit_test(no_websocket_counts_as_loopback),
        cmocka_unit_test(wrong_frames_are_told_why),
        cmocka_unit_test(frames_without_data_are_limited),
        cmocka_unit_test(a_hidden_address_is_never_dialled),
        cmocka_unit_test(a_port_refuses_what_it_does_not_serve),
        cmocka_unit_test(a_response_is_checked_field_by_field),
        cmocka_unit_test(a_request_is_checked_field_by_field),
        cmocka_unit_test(an_upgrade_waits_for_room_and_fails_if_it_cannot_be_sent),
        cmocka_unit_test(a_full_socket_holds_one_frame_of_128_kib_and_no_pongs),
        cmocka_unit_test(nothing_is_written_after_the_socket_has_ended),
        cmocka_unit_test(only_a_proxy_on_this_host_may_name_the_sender),
        cmocka_unit_test(a_client_draws_its_key_and_masks_and_says_goodbye),
        cmocka_unit_test(a_reset_is_told_from_a_close),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
