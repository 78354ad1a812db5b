/* The HTTP server as clients speak to it: requests ahead of answers, bodies of unknown length, questions
 * before a body, late answers, streams, WebSockets, more connections than fit. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/base.h"
#include "net/events.h"
#include "net/private.h"
#include "net/socket.h"

#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* ---- a program that listens ---- */

static struct dsdn_request *parked; /* waits until somebody gets /release */
static uint64_t gone_cnt;

static void on_echo(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_answer(r, 200, "application/octet-stream", r->body, r->body_len);
}

static void on_number(void *self, struct dsdn_request *r)
{
    char text[160], id[65], from[33];
    uint8_t address[16];
    (void)self;
    dsdn_request_address(r, address);
    dsdn_hex_encode(address, 16, from);
    dsdn_answer_header(r, "X-From", from);
    dsdn_answer_header(r, "X-Head", r->head ? "yes" : "no");
    dsdn_hex_encode(r->values[1].id, 32, id);
    int len = snprintf(text, sizeof text, "%llu %.8s %s", (unsigned long long)r->values[0].number, id,
                       r->values[2].given ? r->values[2].text : "-");
    dsdn_answer_header(r, "X-Seen", "yes");
    dsdn_answer(r, 200, "text/plain", text, (size_t)len);
}

static void on_gone(struct dsdn_request *r)
{
    if (r == parked) parked = NULL;
    gone_cnt++;
}

static void on_park(void *self, struct dsdn_request *r)
{
    (void)self;
    r->gone = on_gone;
    parked = r;
}

static void free_state(struct dsdn_request *r)
{
    free(r->state);
}

/* Adds up the bytes of a body, 1,000 at a time and never two pieces at once; above 5 million it has enough.
 */
static size_t take_some(void *self, struct dsdn_request *r, const uint8_t *bytes, size_t len)
{
    uint64_t *sum = r->state ? r->state : calloc(2, sizeof *sum);
    (void)self;
    r->state = sum;
    r->gone = free_state;
    if (sum[0] > 5000000) {
        dsdn_answer_error(r, 422, "ENOUGH", "that is enough");
        return len;
    }
    if (len > 1000) {
        len = 1000;
        dsdn_request_after(r, 0, dsdn_request_more);
    }
    for (size_t i = 0; i < len; i++) sum[0] += bytes[i];
    sum[1] += len;
    return len;
}

static void on_sum(void *self, struct dsdn_request *r)
{
    const uint64_t *sum = r->state;
    char text[64];
    (void)self;
    int len =
        snprintf(text, sizeof text, "%llu in %llu", (unsigned long long)sum[0], (unsigned long long)sum[1]);
    dsdn_answer(r, 200, "text/plain", text, (size_t)len);
}

static void on_release(void *self, struct dsdn_request *r)
{
    (void)self;
    if (parked) dsdn_answer(parked, 200, "text/plain", "released", 8);
    dsdn_answer(r, 200, "text/plain", parked ? "one" : "none", parked ? 3 : 4);
}

static void on_count(void *self, struct dsdn_request *r)
{
    char text[24];
    (void)self;
    dsdn_answer(r, 200, "text/plain", text,
                (size_t)snprintf(text, sizeof text, "%llu", (unsigned long long)gone_cnt));
}

/* Letters a to z over and over; every 50,000 bytes it has nothing for a millisecond. */
static ssize_t read_letters(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    uint64_t whole = r->values[0].number, *paused = r->state;
    if (r->values[1].given && at >= r->values[1].number) return DSDN_STREAM_BREAK;
    if (at == whole) return DSDN_STREAM_END;
    if (at / 50000 > *paused) {
        *paused = at / 50000;
        dsdn_request_after(r, 1, dsdn_request_more);
        return DSDN_STREAM_WAIT;
    }
    uint64_t end = r->values[1].given ? r->values[1].number : whole;
    size_t len = end - at < cap ? (size_t)(end - at) : cap;
    for (size_t i = 0; i < len; i++) out[i] = (char)('a' + (at + i) % 26);
    return (ssize_t)len;
}

static void on_letters(void *self, struct dsdn_request *r)
{
    (void)self;
    r->state = calloc(1, sizeof(uint64_t));
    r->gone = free_state;
    dsdn_answer_stream(r, 200, "text/plain", r->values[2].given ? r->values[0].number : DSDN_STREAM_OPEN,
                       read_letters);
}

static void on_message(struct dsdn_socket *socket, void *self, const uint8_t *bytes, size_t len)
{
    (void)self;
    if (len == 4 && memcmp(bytes, "quit", 4) == 0)
        dsdn_socket_close(socket);
    else
        dsdn_socket_send(socket, (const char *)bytes, len);
}

static void on_closed(struct dsdn_socket *socket, void *self)
{
    (void)socket;
    (void)self;
    gone_cnt++;
}

static void on_socket(void *self, struct dsdn_request *r)
{
    static const struct dsdn_socket_use use = {on_message, on_closed, 100000};
    (void)self;
    if (!dsdn_request_is_socket(r))
        dsdn_answer_error(r, 426, "UPGRADE", "a WebSocket is spoken here");
    else
        dsdn_answer_socket(r, &use, NULL);
}

static struct dsdn_feed feed;

static void on_events(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_feed_join(&feed, r);
}

static void on_tell(void *self, struct dsdn_request *r)
{
    (void)self;
    for (uint64_t i = 0; i < r->values[0].number; i++)
        dsdn_feed_tell(&feed, "news", r->values[1].text, strlen(r->values[1].text));
    dsdn_answer(r, 200, NULL, NULL, 0);
}

static void on_who(void *self, struct dsdn_request *r)
{
    const char *list = dsdn_request_header(r, "X-List");
    char text[200], from[INET6_ADDRSTRLEN];
    uint8_t address[16];
    (void)self;
    dsdn_request_address(r, address);
    inet_ntop(AF_INET6, address, from, sizeof from);
    dsdn_answer(r, 200, "text/plain", text, (size_t)snprintf(text, sizeof text, "<%s> <%s>", from, list ? list : ""));
}

static void on_same(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_answer_not_modified(r, r->values[0].given ? r->values[0].number : DSDN_STREAM_OPEN);
}

static void on_stop(uv_signal_t *signal, int number)
{
    (void)number;
    uv_stop(signal->loop);
}

static const struct dsdn_route routes[] = {
    {.method = "POST", .path = "/echo", .answer = on_echo, .body_max = 1000000},
    {.method = "POST", .path = "/front", .answer = on_echo, .body_max = 10, .cut = true},
    {.method = "POST", .path = "/sum", .answer = on_sum, .body_max = 1000000, .take = take_some},
    {.method = "GET",
     .path = "/number/{n}/of/{id}",
     .answer = on_number,
     .params = {{"n", DSDN_PARAM_U64}, {"id", DSDN_PARAM_ID}, {"name", DSDN_PARAM_TEXT}}},
    {.method = "GET", .path = "/who", .answer = on_who},
    {.method = "GET", .path = "/same", .answer = on_same, .params = {{"len", DSDN_PARAM_U64}}, .any_origin = true},
    {.method = "GET", .path = "/park", .answer = on_park},
    {.method = "GET", .path = "/release", .answer = on_release},
    {.method = "GET", .path = "/count", .answer = on_count},
    {.method = "GET",
     .path = "/letters",
     .answer = on_letters,
     .params = {{"len", DSDN_PARAM_U64}, {"until", DSDN_PARAM_U64}, {"known", DSDN_PARAM_TEXT}}},
    {.method = "GET", .path = "/socket", .answer = on_socket},
    {.method = "GET", .path = "/events", .answer = on_events},
    {.method = "POST",
     .path = "/tell/{times}",
     .answer = on_tell,
     .params = {{"times", DSDN_PARAM_U64}, {"text", DSDN_PARAM_TEXT}}},
    {.method = NULL}};

struct program {
    pid_t pid;
    uint16_t port;
};

static bool behind_proxy; /* for the next start */

static void serve(uint32_t connections_max, int out)
{
    uv_loop_t loop;
    uv_signal_t stop;
    struct dsdn_server *server;
    struct dsdn_error error = DSDN_ERROR_INIT;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    signal(SIGPIPE, SIG_IGN);
    uv_loop_init(&loop);
    uv_signal_init(&loop, &stop);
    uv_signal_start(&stop, on_stop, SIGTERM);
    struct dsdn_server_options options = {.loop = &loop,
                                          .host = "127.0.0.1",
                                          .routes = routes,
                                          .connections_max = connections_max,
                                          .proxy = behind_proxy,
                                          .bodies_max = 1500000};
    if (dsdn_server_new(&options, &server, &error)) {
        fprintf(stderr, "%s\n", error.message);
        _exit(2);
    }
    uint16_t port = dsdn_server_port(server);
    if (write(out, &port, sizeof port) != sizeof port) _exit(2);
    uv_run(&loop, UV_RUN_DEFAULT);
    dsdn_server_free(server);
    uv_close((uv_handle_t *)&stop, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    exit(uv_loop_close(&loop) == 0 && !parked ? 0 : 3); /* a sanitizer looks for leaks then */
}

static struct program start(uint32_t connections_max)
{
    struct program p;
    int ends[2];
    assert_int_equal(pipe(ends), 0);
    fflush(NULL);
    p.pid = fork();
    if (p.pid == 0) serve(connections_max, ends[1]);
    close(ends[1]);
    assert_int_equal(read(ends[0], &p.port, sizeof p.port), sizeof p.port);
    close(ends[0]);
    return p;
}

/* Ends with 0 only when everything was released: requests, handles, the loop. */
static void stop(struct program p)
{
    int status;
    kill(p.pid, SIGTERM);
    assert_int_equal(waitpid(p.pid, &status, 0), p.pid);
    assert_int_equal(status, 0);
}

/* ---- a client ---- */

static int dial(struct program p)
{
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(p.port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct timeval limit = {120, 0}; /* for who fails: a busy machine is slow */
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    return fd;
}

static void say(int fd, const void *bytes, size_t len)
{
    assert_int_equal(send(fd, bytes, len, MSG_NOSIGNAL), len);
}

static void say_text(int fd, const char *text)
{
    say(fd, text, strlen(text));
}

struct reply {
    int status; /* 0: the connection ended before a whole head */
    char head[2048];
    char *body;
    size_t len;
    bool whole;
};

static bool take(int fd, char *out, size_t len)
{
    for (size_t at = 0; at < len;) {
        ssize_t got = recv(fd, out + at, len - at, 0);
        if (got <= 0) return false;
        at += (size_t)got;
    }
    return true;
}

static bool take_line(int fd, char *out, size_t cap)
{
    size_t len = 0;
    while (len + 1 < cap && take(fd, out + len, 1))
        if (out[len++] == '\n') {
            out[len] = 0;
            return true;
        }
    return false;
}

/* Reads one answer and not a byte behind it.  head_only: of a HEAD. */
static struct reply hear(int fd, bool head_only)
{
    struct reply r = {.status = 0};
    char line[1024], *length;
    size_t len = 0;
    do {
        if (!take_line(fd, line, sizeof line)) return r;
        len += (size_t)snprintf(r.head + len, sizeof r.head - len, "%s", line);
    } while (strcmp(line, "\r\n") != 0);
    sscanf(r.head, "HTTP/1.%*d %d", &r.status);
    if (r.status < 200 || head_only) {
        r.whole = true;
        return r;
    }
    if (strcasestr(r.head, "Transfer-Encoding: chunked")) {
        while (take_line(fd, line, sizeof line)) {
            size_t more = strtoull(line, NULL, 16);
            r.body = realloc(r.body, r.len + more + 3);
            if (!take(fd, r.body + r.len, more + 2)) return r;
            r.len += more;
            r.body[r.len] = 0;
            if (!more) {
                r.whole = true;
                return r;
            }
        }
        return r;
    }
    length = strcasestr(r.head, "Content-Length:");
    assert_non_null(length);
    r.len = strtoull(length + 15, NULL, 10);
    r.body = calloc(1, r.len + 1);
    r.whole = take(fd, r.body, r.len);
    return r;
}

#define expect(fd, status, body) expect_at(__LINE__, fd, status, body)
static void expect_at(int line, int fd, int status, const char *body)
{
    struct reply r = hear(fd, false);
    if (r.status != status || !r.whole || (body && !strstr(r.body, body)))
        fail_msg("line %d: %d%s \"%s\", and not %d \"%s\"", line, r.status, r.whole ? "" : " cut", r.body,
                 status, body ? body : "");
    free(r.body);
}

static void expect_end(int fd)
{
    char byte;
    assert_true(recv(fd, &byte, 1, 0) <= 0);
    close(fd);
}

static void ask(struct program p, const char *request, int status, const char *body)
{
    int fd = dial(p);
    say_text(fd, request);
    expect(fd, status, body);
    close(fd);
}

/* ---- tests ---- */

/* Fifty requests with and without bodies in one packet, some of them refused: fifty answers in their order.
 */
static void ahead_of_answers(void **state)
{
    (void)state;
    struct program p = start(0);
    char all[16384] = "", number[32];
    int fd = dial(p);
    for (int i = 0; i < 50; i++) {
        size_t len = strlen(all);
        if (i % 5 == 4)
            snprintf(all + len, sizeof all - len, "GET /count HTTP/1.1\r\nHost: x\r\n\r\n");
        else
            snprintf(all + len, sizeof all - len,
                     "POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\n\r\nn%03d",
                     i % 5 == 3 ? "/nowhere" : "/echo", i);
    }
    say_text(fd, all);
    for (int i = 0; i < 50; i++) {
        snprintf(number, sizeof number, "n%03d", i);
        expect(fd, i % 5 == 3 ? 404 : 200, i % 5 == 4 ? "0" : i % 5 == 3 ? "NOT_FOUND" : number);
    }
    close(fd);
    stop(p);
}

static void bodies(void **state)
{
    (void)state;
    struct program p = start(0);
    int fd = dial(p);
    say_text(fd, "POST /echo HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
                 "3\r\nabc\r\n10;more=less\r\n0123456789abcdef\r\n0\r\nTrailer: x\r\n\r\n");
    expect(fd, 200, "abc0123456789abcdef");
    say_text(fd, "POST /echo HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n");
    assert_int_equal(hear(fd, false).status, 100);
    say_text(fd, "hello");
    expect(fd, 200, "hello");
    say_text(fd, "POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n");
    expect(fd, 200, "");
    /* a byte at a time */
    static const char slow[] = "POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nxyz";
    for (size_t i = 0; i < sizeof slow - 1; i++) say(fd, slow + i, 1);
    expect(fd, 200, "xyz");
    /* above the bound: said before it comes to who asks, and behind it to others, whose connection stays */
    char *large = calloc(1, 1000001);
    memset(large, 'x', 1000001);
    say_text(fd, "POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 1000001\r\n\r\n");
    say(fd, large, 1000001);
    expect(fd, 413, "TOO_LARGE");
    say_text(fd, "POST /echo HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nf4241\r\n");
    say(fd, large, 1000001);
    say_text(fd, "\r\n0\r\n\r\n");
    expect(fd, 413, "TOO_LARGE");
    say_text(fd, "POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n");
    say(fd, large, 1000000);
    expect(fd, 200, "xxxx");
    free(large);
    say_text(fd, "POST /front HTTP/1.1\r\nHost: x\r\nContent-Length: 14\r\n\r\n0123456789abcd");
    struct reply r = hear(fd, false);
    assert_string_equal(r.body, "0123456789");
    free(r.body);
    say_text(fd, "POST /echo HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 1000001\r\n\r\n");
    expect(fd, 413, "TOO_LARGE");
    expect_end(fd);
    stop(p);
}

/* Two bodies that do not fit together: one of them is refused, and its room is there again behind them. Which
 * one, and whether they meet at all, is the server's: so it is tried until they do. */
static void bodies_together(void **state)
{
    (void)state;
    static const char head[] = "POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n";
    struct program p = start(0);
    int fds[2] = {dial(p), dial(p)}, refused = 0;
    char *bytes = malloc(1000000);
    memset(bytes, 'x', 1000000);
    for (int tries = 0; !refused && tries < 1000; tries++) {
        for (int i = 0; i < 2; i++) {
            say_text(fds[i], head);
            say(fds[i], bytes, 999999);
        }
        for (int i = 0; i < 2; i++) say(fds[i], bytes, 1);
        for (int i = 0; i < 2; i++) {
            struct reply r = hear(fds[i], false);
            if (!r.whole || (r.status != 200 && (r.status != 503 || !strstr(r.body, "BUSY"))))
                fail_msg("%d: %s", r.status, r.body ? r.body : "no body");
            refused += r.status == 503;
            free(r.body);
        }
    }
    assert_true(refused > 0);
    say_text(fds[0], head);
    say(fds[0], bytes, 1000000);
    expect(fds[0], 200, "xxxx");
    for (int i = 0; i < 2; i++) close(fds[i]);
    free(bytes);
    stop(p);
}

/* Bodies that are handed over piece by piece, to one who does not take all at once. */
static void pieces(void **state)
{
    (void)state;
    struct program p = start(0);
    int fd = dial(p);
    char *bytes = malloc(1000001);
    memset(bytes, 1, 1000001);
    for (int i = 0; i < 2; i++) {
        say_text(fd, "POST /sum HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n");
        say(fd, bytes, 1000000);
        expect(fd, 200, "1000000 in 1000000");
    }
    say_text(fd, "POST /sum HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nf4241\r\n");
    say(fd, bytes, 1000001);
    say_text(fd, "\r\n0\r\n\r\n");
    expect(fd, 413, "TOO_LARGE");
    memset(bytes, 100, 1000000);
    say_text(fd, "POST /sum HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n");
    say(fd, bytes, 1000000);
    expect(fd, 422, "ENOUGH");
    say_text(fd, "GET /count HTTP/1.1\r\nHost: x\r\n\r\n");
    expect(fd, 200, "0");
    close(fd);
    fd = dial(p); /* one that leaves in the middle */
    say_text(fd, "POST /sum HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n");
    say(fd, bytes, 30000);
    close(fd);
    free(bytes);
    stop(p);
}

static void heads(void **state)
{
    (void)state;
    struct program p = start(0);
    int fd = dial(p);
    char id[65], text[512];
    memset(id, 'a', 64);
    id[64] = 0;
    snprintf(text, sizeof text, "GET /number/7/of/%s?name=S%%C3%%A3o&other=1 HTTP/1.1\r\nHost: x\r\n\r\n",
             id);
    say_text(fd, text);
    struct reply r = hear(fd, false);
    assert_string_equal(r.body, "7 aaaaaaaa São");
    assert_non_null(strstr(r.head, "X-Seen: yes"));
    assert_non_null(strstr(r.head, "X-Head: no"));
    assert_non_null(strstr(r.head, "X-From: 00000000000000000000ffff7f000001")); /* 127.0.0.1 */
    free(r.body);
    snprintf(text, sizeof text, "HEAD /number/7/of/%s HTTP/1.1\r\nHost: x\r\n\r\n", id);
    say_text(fd, text);
    r = hear(fd, true);
    assert_int_equal(r.status, 200);
    assert_non_null(strcasestr(r.head, "Content-Length: 12"));
    assert_non_null(strstr(r.head, "X-Head: yes"));
    snprintf(text, sizeof text, "GET /number/7x/of/%s HTTP/1.1\r\nHost: x\r\n\r\n", id);
    say_text(fd, text);
    expect(fd, 400, "n must be a whole number");
    snprintf(text, sizeof text, "GET /number/99999999999999999999/of/%s HTTP/1.1\r\nHost: x\r\n\r\n", id);
    say_text(fd, text);
    expect(fd, 400, "n must be a whole number");
    say_text(fd, "GET /number/7/of/abc HTTP/1.1\r\nHost: x\r\n\r\n");
    expect(fd, 400, "id must be 64 hex digits");
    say_text(fd, "GET /letters?len=-1 HTTP/1.1\r\nHost: x\r\n\r\n");
    expect(fd, 400, "len must be a whole number");
    say_text(fd, "GET /echo HTTP/1.1\r\nHost: x\r\n\r\n");
    r = hear(fd, false);
    assert_int_equal(r.status, 405);
    assert_non_null(strcasestr(r.head, "Allow: POST"));
    free(r.body);
    say_text(fd, "GET /count/ HTTP/1.1\r\nHost: x\r\n\r\n");
    expect(fd, 404, "NOT_FOUND");
    close(fd);
    /* HTTP/1.0, as an old proxy speaks it: the connection ends behind the answer, unless it asks */
    fd = dial(p);
    say_text(fd, "GET /count HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
    expect(fd, 200, "0");
    say_text(fd, "GET /count HTTP/1.0\r\n\r\n");
    expect(fd, 200, "0");
    expect_end(fd);
    /* two lengths: a proxy might see another end of the request than this server */
    fd = dial(p);
    say_text(
        fd,
        "POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n");
    expect(fd, 400, "FRAMING");
    expect_end(fd);
    fd = dial(p);
    say_text(fd, "nonsense\r\n\r\n");
    expect_end(fd);
    char *huge = malloc(70000);
    memset(huge, 'x', 70000);
    memcpy(huge, "GET /", 5);
    fd = dial(p);
    send(fd, huge, 70000, MSG_NOSIGNAL);
    expect(fd, 414, NULL);
    close(fd);
    free(huge);
    stop(p);
}

/* A body may trickle in, unless it keeps from others what room there is. */
static void slow_bodies(void **state)
{
    (void)state;
    struct dsdn_server s = {.options = {.bodies_max = 64 << 20}, .bodies = 32 << 20};
    assert_int_equal(body_patience_ms(&s, 1 << 20), 30000 + 1024000);
    s.bodies++;
    assert_int_equal(body_patience_ms(&s, 1 << 20), 30000 + 16000);
}

/* Who waits keeps nobody else waiting, and is forgotten when he goes. */
/* Who holds half-sent bodies leaves as much room to everybody else. */
static void shares_of_bodies(void **state)
{
    (void)state;
    enum { GREEDY = 1, OTHER };
    struct dsdn_server s = {.options = {.bodies_max = 64}};
    static struct connection connections[5];
    struct request *requests[5];
    for (int i = 0; i < 5; i++) {
        requests[i] = calloc(1, sizeof *requests[i]);
        requests[i]->from = i < 4 ? GREEDY : OTHER;
        requests[i]->connection = &connections[i];
        connections[i] = (struct connection){.server = &s, .request = requests[i], .next = s.connections};
        s.connections = &connections[i];
    }
    assert_true(body_has_room(requests[0], 64)); /* alone */
    assert_false(body_has_room(requests[0], 65));
    for (int i = 0; i < 3; i++) {
        assert_true(body_has_room(requests[i], 10));
        requests[i]->body_cap = 10;
        s.bodies += 10;
    }
    assert_true(body_has_room(requests[3], 2));
    assert_false(body_has_room(requests[3], 3));
    assert_true(body_has_room(requests[4], 34));
    assert_false(body_has_room(requests[4], 35));
    for (int i = 0; i < 5; i++) free(requests[i]);
}

static void late_answers(void **state)
{
    (void)state;
    struct program p = start(0);
    int waiting = dial(p), other = dial(p);
    say_text(waiting, "GET /park HTTP/1.1\r\nHost: x\r\n\r\nGET /count HTTP/1.1\r\nHost: x\r\n\r\n");
    for (;;) { /* until it is there */
        say_text(other, "GET /release HTTP/1.1\r\nHost: x\r\n\r\n");
        struct reply r = hear(other, false);
        assert_int_equal(r.status, 200);
        bool one = strcmp(r.body, "one") == 0;
        free(r.body);
        if (one) break;
    }
    expect(waiting, 200, "released");
    expect(waiting, 200, "1");
    say_text(waiting, "GET /park HTTP/1.1\r\nHost: x\r\n\r\n");
    close(waiting);
    for (bool gone = false; !gone;) {
        say_text(other, "GET /count HTTP/1.1\r\nHost: x\r\n\r\n");
        struct reply r = hear(other, false);
        gone = strcmp(r.body, "2") == 0;
        free(r.body);
        usleep(50000);
    }
    say_text(other, "GET /park HTTP/1.1\r\nHost: x\r\n\r\n"); /* and one that still waits at the end */
    stop(p);
    expect_end(other);
}

static void streams(void **state)
{
    (void)state;
    struct program p = start(0);
    int fd = dial(p);
    for (int known = 0; known < 2; known++) {
        char text[128];
        snprintf(text, sizeof text, "GET /letters?len=1000003%s HTTP/1.1\r\nHost: x\r\n\r\n",
                 known ? "&known=1" : "");
        say_text(fd, text);
        struct reply r = hear(fd, false);
        assert_int_equal(r.status, 200);
        assert_true(r.whole);
        assert_int_equal(r.len, 1000003);
        for (size_t i = 0; i < r.len; i++) assert_int_equal(r.body[i], 'a' + i % 26);
        free(r.body);
    }
    say_text(fd, "GET /letters?len=100&until=40&known=1 HTTP/1.1\r\nHost: x\r\n\r\n");
    struct reply r = hear(fd, false);
    assert_int_equal(r.status, 200);
    assert_false(r.whole);
    assert_memory_equal(r.body, "abcdefghijklmnopqrstuvwxyzabcdefghijklmn", 40);
    free(r.body);
    close(fd);
    /* a client that leaves in the middle */
    fd = dial(p);
    say_text(fd, "GET /letters?len=100000000 HTTP/1.1\r\nHost: x\r\n\r\n");
    char some[100];
    assert_true(take(fd, some, sizeof some));
    close(fd);
    ask(p, "GET /count HTTP/1.1\r\nHost: x\r\n\r\n", 200, "0");
    stop(p);
}

/* Everybody who listens hears everything; who does not read is cut off, and keeps nobody else waiting. */
static void events(void **state)
{
    (void)state;
    struct program p = start(0);
    int ears[20];
    char line[256];
    for (int i = 0; i < 20; i++) {
        ears[i] = dial(p);
        say_text(ears[i], "GET /events HTTP/1.1\r\nHost: x\r\n\r\n");
        do assert_true(take_line(ears[i], line, sizeof line));
        while (strcmp(line, ":\n") != 0);
    }
    ask(p, "POST /tell/3?text=hello HTTP/1.1\r\nHost: x\r\n\r\n", 200, NULL);
    for (int i = 0; i < 20; i++) {
        for (int heard = 0; heard < 3;) {
            assert_true(take_line(ears[i], line, sizeof line));
            if (strcmp(line, "data: hello\n") == 0) heard++;
        }
        if (i) close(ears[i]);
    }
    for (int i = 0; i < 200; i++) /* more than the sockets between hold */
        ask(p, "POST /tell/5000?text=0123456789012345678901234567 HTTP/1.1\r\nHost: x\r\n\r\n", 200, NULL);
    uint64_t got = 0;
    for (ssize_t n; (n = recv(ears[0], line, sizeof line, 0)) > 0;) got += (uint64_t)n;
    assert_true(got < 200 * 5000 * 28);
    close(ears[0]);
    stop(p);
}

/* ---- WebSocket ---- */

static void say_frame(int fd, int opcode, const char *bytes, size_t len)
{
    uint8_t head[14] = {(uint8_t)(0x80 | opcode)};
    size_t head_len = 6; /* with a mask of zeros */
    if (len < 126) {
        head[1] = (uint8_t)(0x80 | len);
    } else {
        head[1] = 0x80 | 127;
        for (int i = 0; i < 8; i++) head[2 + i] = (uint8_t)(len >> (56 - 8 * i));
        head_len = 14;
    }
    say(fd, head, head_len);
    if (len) say(fd, bytes, len);
}

/* The opcode; -1 at the end of the connection. */
static int hear_frame(int fd, char *out, size_t cap, size_t *len)
{
    uint8_t head[2], more[8];
    if (!take(fd, (char *)head, 2)) return -1;
    *len = head[1];
    if (*len >= 126) {
        size_t bytes = *len == 126 ? 2 : 8;
        if (!take(fd, (char *)more, bytes)) return -1;
        *len = 0;
        for (size_t i = 0; i < bytes; i++) *len = *len << 8 | more[i];
    }
    assert_true(*len <= cap);
    return take(fd, out, *len) ? head[0] & 15 : -1;
}

static const char handshake[] =
    "GET /socket HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
    "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n";

static int socket_open(struct program p)
{
    int fd = dial(p);
    say_text(fd, handshake);
    struct reply r = hear(fd, false);
    assert_int_equal(r.status, 101);
    assert_non_null(strstr(r.head, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")); /* the example of RFC 6455 */
    return fd;
}

static void sockets(void **state)
{
    (void)state;
    struct program p = start(0);
    char *large = malloc(200000), *got = malloc(200000);
    size_t len;
    memset(large, 'y', 200000);
    int fd = socket_open(p);
    for (int i = 0; i < 100; i++) say_frame(fd, 1, "hello", 5);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(hear_frame(fd, got, 200000, &len), 1);
        assert_int_equal(len, 5);
    }
    say_frame(fd, 9, "are you there", 13);
    assert_int_equal(hear_frame(fd, got, 200000, &len), 10);
    assert_memory_equal(got, "are you there", 13);
    say_frame(fd, 1, large, 100000);
    assert_int_equal(hear_frame(fd, got, 200000, &len), 1);
    assert_int_equal(len, 100000);
    assert_memory_equal(got, large, len);
    say_frame(fd, 8, "\003\350", 2);
    assert_int_equal(hear_frame(fd, got, 200000, &len), 8);
    expect_end(fd);
    fd = socket_open(p);
    say_frame(fd, 1, "quit", 4);
    expect_end(fd);
    fd = socket_open(p);
    uint8_t head[14] = {0x81, 0x80 | 127, 0, 0, 0, 0, 0, 3};
    say(fd, head, 14);
    say(fd, large, 10); /* it is refused before it is there */
    assert_int_equal(hear_frame(fd, got, 200000, &len), 8);
    assert_int_equal((uint8_t)got[0] << 8 | (uint8_t)got[1], 1009);
    close(fd);
    ask(p, "GET /socket HTTP/1.1\r\nHost: x\r\n\r\n", 426, "UPGRADE");
    /* a first message in the packet of the handshake */
    fd = dial(p);
    char both[400];
    memcpy(both, handshake, sizeof handshake - 1);
    memcpy(both + sizeof handshake - 1, "\201\202\0\0\0\0hi", 8);
    say(fd, both, sizeof handshake + 7);
    assert_int_equal(hear(fd, false).status, 101);
    assert_int_equal(hear_frame(fd, got, 200000, &len), 1);
    assert_memory_equal(got, "hi", 2);
    free(large);
    free(got);
    stop(p); /* with one open */
    expect_end(fd);
}

/* Ten times as many idle clients as fit, and each one that asks is answered. */
static void more_than_fit(void **state)
{
    (void)state;
    struct program p = start(10);
    int idle[100];
    for (int i = 0; i < 100; i++) {
        idle[i] = dial(p);
        if (i % 10 == 9) ask(p, "GET /count HTTP/1.1\r\nHost: x\r\n\r\n", 200, "0");
    }
    for (int i = 0; i < 100; i++) close(idle[i]);
    ask(p, "GET /count HTTP/1.1\r\nHost: x\r\n\r\n", 200, "0");
    stop(p);
}

/* Room is made by the one that has been silent for longest. */
static void longest_silent_goes(void **state)
{
    (void)state;
    struct program p = start(4);
    int fds[4];
    for (int i = 0; i < 4; i++) {
        fds[i] = dial(p);
        say_text(fds[i], "GET /count HTTP/1.1\r\nHost: x\r\n\r\n");
        expect(fds[i], 200, "0");
    }
    for (int i = 1; i < 4; i++) {
        say_text(fds[i], "GET /count HTTP/1.1\r\nHost: x\r\n\r\n");
        expect(fds[i], 200, "0");
        close(fds[i]);
    }
    expect_end(fds[0]);
    stop(p);
}

static void client_addresses(void **state)
{
    (void)state;
    static const struct {
        const char *lines, *client;
    } rows[] = {{"", "<::ffff:127.0.0.1>"},
                {"X-Forwarded-For: 192.0.2.1\r\n", "<::ffff:192.0.2.1>"},
                {"X-Forwarded-For: 192.0.2.9,192.0.2.8,\t192.0.2.1\r\n", "<::ffff:192.0.2.1>"},
                {"X-Forwarded-For: 192.0.2.9\r\nx-forwarded-for: 192.0.2.1\r\n", "<::ffff:192.0.2.1>"},
                {"X-Forwarded-For: [\r\nX-Forwarded-For:\r\nX-Forwarded-For: 192.0.2.1\r\n", "<::ffff:192.0.2.1>"},
                {"X-Forwarded-For: 192.0.2.1:4711\r\n", "<::ffff:192.0.2.1>"},
                {"X-Forwarded-For: ::ffff:192.0.2.1\r\n", "<::ffff:192.0.2.1>"},
                {"X-Forwarded-For: 2001:db8::1\r\n", "<2001:db8::1>"},
                {"X-Forwarded-For: [2001:db8::1]\r\n", "<2001:db8::1>"},
                {"X-Forwarded-For: [2001:db8::1]:4711\r\n", "<2001:db8::1>"},
                {"X-Forwarded-For: fe80::1%eth0\r\n", "<fe80::1>"},
                {"X-Forwarded-For: 192.0.2.9, unknown\r\n", "<::ffff:127.0.0.1>"},
                {"X-Forwarded-For: 192.0.2.9,\r\n", "<::ffff:127.0.0.1>"},
                {"X-Forwarded-For: 1111111111111111111111111111111111111111111111\r\n", "<::ffff:127.0.0.1>"}};
    for (int proxy = 1; proxy >= 0; proxy--) {
        behind_proxy = proxy;
        struct program p = start(0);
        for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
            char text[300];
            snprintf(text, sizeof text, "GET /who HTTP/1.1\r\nHost: x\r\n%s\r\n", rows[i].lines);
            ask(p, text, 200, rows[proxy ? i : 0].client);
        }
        stop(p);
    }
}

static void forms_of_requests(void **state)
{
    (void)state;
    struct program p = start(0);
    ask(p, "GET /who HTTP/1.1\r\nX-List: a\r\nHost: x\r\nx-list: b, c\r\nX-List: d\r\n\r\n", 200, "<a, b, c, d>");
    ask(p, "GET http://x:80/who HTTP/1.1\r\nHost: x:80\r\n\r\n", 200, "127.0.0.1");
    ask(p, "GET HTTPS://[::1]/letters?len=3 HTTP/1.1\r\nHost: [::1]\r\n\r\n", 200, "abc");
    ask(p, "GET http://x HTTP/1.1\r\nHost: x\r\n\r\n", 404, "no such path: /\"");
    stop(p);
}

/* The head of the response to a request that has a body neither way. */
static struct reply head_of(int fd, const char *method_and_path, int status)
{
    char text[200];
    snprintf(text, sizeof text, "%s HTTP/1.1\r\nHost: x\r\n\r\n", method_and_path);
    say_text(fd, text);
    struct reply r = hear(fd, status < 400);
    assert_int_equal(r.status, status);
    free(r.body);
    r.body = NULL;
    return r;
}

static void other_origins(void **state)
{
    (void)state;
    struct program p = start(0);
    int fd = dial(p);
    struct reply r = head_of(fd, "OPTIONS /same", 204);
    assert_non_null(strstr(r.head, "Access-Control-Allow-Origin: *\r\n"));
    assert_non_null(strstr(r.head, "Access-Control-Allow-Methods: GET, HEAD, OPTIONS\r\n"));
    assert_non_null(strstr(r.head, "If-None-Match, If-Range, Range"));
    r = head_of(fd, "GET /same?len=x", 400);
    assert_non_null(strstr(r.head, "Access-Control-Allow-Origin: *\r\n"));
    r = head_of(fd, "DELETE /same", 405);
    assert_non_null(strstr(r.head, "Allow: GET, HEAD, OPTIONS\r\n"));
    r = head_of(fd, "OPTIONS /who", 405); /* a route is closed to other origins unless it says otherwise */
    assert_non_null(strstr(r.head, "Allow: GET, HEAD\r\n"));
    assert_null(strstr(r.head, "Access-Control"));
    close(fd);
    stop(p);
}

static void not_modified(void **state)
{
    (void)state;
    struct program p = start(0);
    int fd = dial(p);
    struct reply r = head_of(fd, "GET /same?len=5000", 304);
    assert_true(!strstr(r.head, "Content-Length") || strstr(r.head, "Content-Length: 5000\r\n"));
    r = head_of(fd, "GET /same", 304); /* on the same connection: no body was sent */
    assert_null(strstr(r.head, "Content-Length"));
    assert_null(strstr(r.head, "Transfer-Encoding"));
    close(fd);
    stop(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ahead_of_answers), cmocka_unit_test(bodies),
        cmocka_unit_test(bodies_together),  cmocka_unit_test(slow_bodies), cmocka_unit_test(shares_of_bodies),
        cmocka_unit_test(pieces),           cmocka_unit_test(heads),
        cmocka_unit_test(late_answers),     cmocka_unit_test(streams),
        cmocka_unit_test(sockets),          cmocka_unit_test(events),
        cmocka_unit_test(more_than_fit),    cmocka_unit_test(longest_silent_goes),
        cmocka_unit_test(client_addresses), cmocka_unit_test(forms_of_requests),
        cmocka_unit_test(other_origins),    cmocka_unit_test(not_modified),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
