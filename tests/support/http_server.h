/* http_server.h: the HTTP server (net/server/server.h) in a child process, with a route for each feature that is tested. */
#ifndef DSDN_TESTS_SUPPORT_HTTP_SERVER_H
#define DSDN_TESTS_SUPPORT_HTTP_SERVER_H

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/base.h"
#include "net/server/events.h"
#include "net/server/socket.h"

#include <arpa/inet.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

static struct dsdn_request *parked; /* waits until somebody gets /release */
static uint64_t gone_cnt;

static inline void on_echo(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_answer(r, 200, "application/octet-stream", r->body, r->body_len);
}

static inline void on_number(void *self, struct dsdn_request *r)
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

static inline void on_gone(struct dsdn_request *r)
{
    if (r == parked) parked = NULL;
    gone_cnt++;
}

static inline void on_park(void *self, struct dsdn_request *r)
{
    (void)self;
    r->gone = on_gone;
    parked = r;
}

static inline void free_state(struct dsdn_request *r)
{
    free(r->state);
}

/* Adds up the bytes of a body, 1,000 at a time and never two pieces at once; above 5 million it has enough.
 */
static inline size_t take_some(void *self, struct dsdn_request *r, const uint8_t *bytes, size_t len)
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

static inline void on_sum(void *self, struct dsdn_request *r)
{
    const uint64_t *sum = r->state;
    char text[64];
    (void)self;
    int len =
        snprintf(text, sizeof text, "%llu in %llu", (unsigned long long)sum[0], (unsigned long long)sum[1]);
    dsdn_answer(r, 200, "text/plain", text, (size_t)len);
}

static inline void on_release(void *self, struct dsdn_request *r)
{
    (void)self;
    if (parked) dsdn_answer(parked, 200, "text/plain", "released", 8);
    dsdn_answer(r, 200, "text/plain", parked ? "one" : "none", parked ? 3 : 4);
}

static inline void on_count(void *self, struct dsdn_request *r)
{
    char text[24];
    (void)self;
    dsdn_answer(r, 200, "text/plain", text,
                (size_t)snprintf(text, sizeof text, "%llu", (unsigned long long)gone_cnt));
}

/* Letters a to z over and over; every 50,000 bytes it has nothing for a millisecond. */
static inline ssize_t read_letters(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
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

static inline void on_letters(void *self, struct dsdn_request *r)
{
    (void)self;
    r->state = calloc(1, sizeof(uint64_t));
    r->gone = free_state;
    dsdn_answer_stream(r, 200, "text/plain", r->values[2].given ? r->values[0].number : DSDN_STREAM_OPEN,
                       read_letters);
}

static inline void on_message(struct dsdn_socket *socket, void *self, const uint8_t *bytes, size_t len)
{
    (void)self;
    if (len == 4 && memcmp(bytes, "quit", 4) == 0)
        dsdn_socket_close(socket);
    else
        dsdn_socket_send(socket, (const char *)bytes, len);
}

static inline void on_closed(struct dsdn_socket *socket, void *self)
{
    (void)socket;
    (void)self;
    gone_cnt++;
}

static inline void on_socket(void *self, struct dsdn_request *r)
{
    static const struct dsdn_socket_use use = {on_message, on_closed, 100000};
    (void)self;
    if (!dsdn_request_is_socket(r))
        dsdn_answer_error(r, 426, "UPGRADE", "a WebSocket is spoken here");
    else
        dsdn_answer_socket(r, &use, NULL);
}

static struct dsdn_feed feed;

static inline void on_events(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_feed_join(&feed, r);
}

static inline void on_tell(void *self, struct dsdn_request *r)
{
    (void)self;
    for (uint64_t i = 0; i < r->values[0].number; i++)
        dsdn_feed_tell(&feed, "news", r->values[1].text, strlen(r->values[1].text));
    dsdn_answer(r, 200, NULL, NULL, 0);
}

static inline void on_who(void *self, struct dsdn_request *r)
{
    const char *list = dsdn_request_header(r, "X-List");
    char text[200], from[INET6_ADDRSTRLEN];
    uint8_t address[16];
    (void)self;
    dsdn_request_address(r, address);
    inet_ntop(AF_INET6, address, from, sizeof from);
    dsdn_answer(r, 200, "text/plain", text, (size_t)snprintf(text, sizeof text, "<%s> <%s>", from, list ? list : ""));
}

static inline void on_same(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_answer_not_modified(r, r->values[0].given ? r->values[0].number : DSDN_STREAM_OPEN);
}

static inline void on_stop(uv_signal_t *signal, int number)
{
    (void)number;
    uv_stop(signal->loop);
}

static inline void refuse_later(struct dsdn_request *r)
{
    dsdn_answer_error(r, 403, "REFUSED", "refused later");
}

/* X-Begin says what to do with the head. */
static inline bool begin_any(void *self, struct dsdn_request *r)
{
    const char *what = dsdn_request_header(r, "X-Begin");
    (void)self;
    r->state = calloc(2, sizeof(uint64_t));
    r->gone = free_state;
    if (!what) return true;
    if (strcmp(what, "refuse") == 0)
        dsdn_answer_error(r, 403, "REFUSED", "/srv/dsdn/file: refused at once");
    else
        dsdn_request_after(r, 0, strcmp(what, "hold") == 0 ? dsdn_request_more : refuse_later);
    return false;
}

/* Answers with the head and the length of the body, and with each parameter "name" and "value" as a header. */
static inline void on_any(void *self, struct dsdn_request *r)
{
    const struct dsdn_http_head *head = dsdn_request_head(r);
    const char *name = dsdn_request_query(r, "name"), *value = dsdn_request_query(r, "value");
    struct dsdn_text t;
    (void)self;
    for (int i = 0; name && value && i < 20; i++) dsdn_answer_header(r, name, value);
    dsdn_text_init(&t, 4096, 0);
    dsdn_text_format(&t, "%s %s", head->method, head->target);
    for (size_t i = 0; i < head->field_cnt; i++) dsdn_text_format(&t, " %s=%s", head->fields[i].name, head->fields[i].value);
    dsdn_text_format(&t, " (%llu)", (unsigned long long)((const uint64_t *)r->state)[1]);
    dsdn_answer_text(r, 200, "text/plain", &t);
}

static const struct dsdn_route any_routes[] = {
    {.method = "*", .path = "*", .begin = begin_any, .take = take_some, .answer = on_any, .body_max = SIZE_MAX}, {.method = NULL}};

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

static bool behind_proxy, catch_all; /* for the next start */
static struct dsdn_server_options own_options; /* its routes and audit, likewise */

static inline void serve(uint32_t connections_max, int out)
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
                                          .routes = own_options.routes ? own_options.routes : catch_all ? any_routes : routes,
                                          .audit = own_options.audit,
                                          .bulk = catch_all,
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

static inline struct program start(uint32_t connections_max)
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
static inline void stop(struct program p)
{
    int status;
    kill(p.pid, SIGTERM);
    assert_int_equal(waitpid(p.pid, &status, 0), p.pid);
    assert_int_equal(status, 0);
}

#endif
