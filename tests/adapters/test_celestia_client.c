/* link: --wrap=malloc --wrap=calloc --wrap=realloc --wrap=mmap --wrap=mremap */
/* The client of a Celestia node below the reader: transfers, meanings, calls, tokens, memory.  The node here
 * is a thread that sends scripted bytes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <signal.h>
#include <cmocka.h>

#include "adapters/celestia/reader.h"
#include "adapters/celestia/submit.h"
#include "tests/support/devnet_util.h"
#include "tests/support/fail_nth.h"
#include "tests/support/scratch.h"

#include <poll.h>
#include <pthread.h>

/* ---- a node that says what it is told to --------------------------------------------------------- */

enum { SCRIPT_MAX = 16, PATIENCE_MS = 60000 };

struct reply {
    const char *bytes; /* NULL: the end of the script; "": close at once */
    size_t len;        /* 0: strlen */
    uint32_t drip_ms;  /* pause before each byte */
    bool keep;         /* the connection stays open */
    bool hang;         /* and nothing more is sent */
};

struct scripted {
    int listening;
    uint16_t port;
    char url[64];
    pthread_t thread;
    struct reply script[SCRIPT_MAX];
    uint32_t requests; /* answered so far */
    uint32_t connections;
    char last[4096]; /* the last request */
    int stop[2];
};

/* Reads a request; false when the connection ended or the test did. */
static bool take_request(struct scripted *s, int fd)
{
    size_t len = 0;
    for (;;) {
        struct pollfd fds[2] = {{fd, POLLIN, 0}, {s->stop[0], POLLIN, 0}};
        if (poll(fds, 2, -1) <= 0 || fds[1].revents) return false;
        ssize_t n = recv(fd, s->last + len, sizeof s->last - 1 - len, 0);
        if (n <= 0) return false;
        len += (size_t)n;
        s->last[len] = 0;
        char *end = strstr(s->last, "\r\n\r\n"), *length = strcasestr(s->last, "content-length:");
        if (end && length && (size_t)(s->last + len - end - 4) >= strtoul(length + 15, NULL, 10)) return true;
        if (len == sizeof s->last - 1) return true;
    }
}

static bool send_reply(struct scripted *s, int fd, const struct reply *reply)
{
    size_t len = reply->len ? reply->len : strlen(reply->bytes);
    for (size_t at = 0; at < len;) {
        size_t part = reply->drip_ms ? 1 : len - at;
        struct pollfd stop = {s->stop[0], POLLIN, 0};
        if (reply->drip_ms && poll(&stop, 1, (int)reply->drip_ms) > 0) return false;
        ssize_t n = send(fd, reply->bytes + at, part, MSG_NOSIGNAL);
        if (n <= 0) return false;
        at += (size_t)n;
    }
    struct pollfd fds[2] = {{fd, POLLIN, 0}, {s->stop[0], POLLIN, 0}};
    if (reply->hang) (void)poll(fds, 2, -1);
    return reply->keep;
}

static void *serve(void *self)
{
    struct scripted *s = self;
    for (;;) {
        struct pollfd fds[2] = {{s->listening, POLLIN, 0}, {s->stop[0], POLLIN, 0}};
        if (poll(fds, 2, -1) <= 0 || fds[1].revents) return NULL;
        int fd = accept(s->listening, NULL, NULL);
        if (fd < 0) return NULL;
        s->connections++;
        while (take_request(s, fd)) {
            uint32_t i = s->requests < SCRIPT_MAX ? s->requests : SCRIPT_MAX - 1;
            while (i && !s->script[i].bytes) i--; /* the last one is repeated */
            s->requests++;
            if (!send_reply(s, fd, &s->script[i])) break;
        }
        close(fd);
    }
}

static void serve_script(struct scripted *s, const struct reply *script, size_t cnt)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t len = sizeof address;
    memset(s, 0, sizeof *s);
    memcpy(s->script, script, cnt * sizeof *script);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    s->listening = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(s->listening, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(s->listening, 16), 0);
    assert_int_equal(getsockname(s->listening, (struct sockaddr *)&address, &len), 0);
    assert_int_equal(pipe(s->stop), 0);
    s->port = ntohs(address.sin_port);
    snprintf(s->url, sizeof s->url, "http://127.0.0.1:%u", s->port);
    assert_int_equal(pthread_create(&s->thread, NULL, serve, s), 0);
}

static void serve_end(struct scripted *s)
{
    assert_int_equal(write(s->stop[1], "x", 1), 1);
    pthread_join(s->thread, NULL);
    close(s->listening);
    close(s->stop[0]);
    close(s->stop[1]);
}

#define OK_HEAD(length) "HTTP/1.1 200 OK\r\nContent-Length: " length "\r\n\r\n"
#define RESULT_7        "{\"jsonrpc\":\"2.0\",\"id\":1,\"result\":7}"
#define GOOD            OK_HEAD("35") RESULT_7

/* ---- transfers ------------------------------------------------------------------------------------ */

/* One request against a script; the answer's body is checked when it is given. */
static struct dsdn_http_answer transfer(const char *url, uint32_t timeout_ms, size_t answer_max,
                                        const char *body)
{
    struct dsdn_http *http;
    struct dsdn_http_call *call;
    struct dsdn_http_answer answer = {.end = DSDN_HTTP_ANSWERED};
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_http_request request = {
        .url = url, .body = {(const uint8_t *)"{}", 2}, .answer_max = answer_max, .timeout_ms = timeout_ms};
    assert_int_equal(dsdn_http_new(0, &http, &error), 0);
    assert_int_equal(dsdn_http_start(http, &request, &call, &error), 0);
    while (!dsdn_http_done(call, &answer)) assert_int_equal(dsdn_http_run(http, 50, &error), 0);
    if (body) {
        assert_int_equal(answer.body.len, strlen(body));
        assert_memory_equal(answer.body.bytes, body, strlen(body));
    }
    dsdn_http_end_call(http, call);
    dsdn_http_free(http);
    answer.body = (struct dsdn_view){NULL, 0};
    return answer;
}

static void test_transfers(void **state)
{
    static const struct {
        struct reply reply;
        enum dsdn_http_end end;
        long status;
        const char *body;
    } cases[] = {
        {{.bytes = GOOD}, DSDN_HTTP_ANSWERED, 200, RESULT_7},
        {{.bytes = "HTTP/1.1 500 X\r\nContent-Length: 2\r\n\r\n{}"}, DSDN_HTTP_ANSWERED, 500, "{}"},
        {{.bytes = "HTTP/1.1 401 X\r\nContent-Length: 0\r\n\r\n"}, DSDN_HTTP_ANSWERED, 401, ""},
        {{.bytes = "HTTP/1.1 302 X\r\nLocation: http://127.0.0.1:1/\r\nContent-Length: 0\r\n\r\n"},
         DSDN_HTTP_ANSWERED,
         302,
         ""},
        {{.bytes = "HTTP/1.1 200 X\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n"},
         DSDN_HTTP_ANSWERED,
         200,
         "{}"},
        {{.bytes = "HTTP/1.1 200 X\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n"},
         DSDN_HTTP_DROPPED,
         200,
         NULL},
        {{.bytes = OK_HEAD("100") "{"}, DSDN_HTTP_DROPPED, 200, NULL},
        {{.bytes = "HTTP/1.1 200 X\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n{}"},
         DSDN_HTTP_DROPPED,
         200,
         NULL},
        {{.bytes = ""}, DSDN_HTTP_DROPPED, 0, NULL},
        {{.bytes = "220 mail.example ESMTP\r\n"}, DSDN_HTTP_PROTOCOL, 0, NULL},
        {{.bytes = OK_HEAD("5000") "{", .hang = true}, DSDN_HTTP_TOO_LARGE, 200, NULL},
        {{.bytes = "HTTP/1.1 200 X\r\n\r\n"
                   "0123456789012345678901234567890123456789012345678901234567890123456789"
                   "0123456789012345678901234567890123456789012345678901234567890123456789"},
         DSDN_HTTP_TOO_LARGE,
         200,
         NULL},
        {{.bytes = OK_HEAD("50") "{", .hang = true}, DSDN_HTTP_TIMEOUT, 200, NULL},
        {{.bytes = GOOD, .drip_ms = 200}, DSDN_HTTP_TIMEOUT, 0, NULL},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_http_answer answer;
        bool late = cases[i].end == DSDN_HTTP_TIMEOUT; /* the others have as long as a busy machine takes */
        for (int tries = 0; tries < 50; tries++) {
            struct scripted s;
            serve_script(&s, &cases[i].reply, 1);
            answer = transfer(s.url, late ? 300 : PATIENCE_MS, 100, cases[i].body);
            serve_end(&s);
            /* there, 300 ms may be over before the request has gone, or the head has come */
            bool early = answer.end == DSDN_HTTP_CONNECT || (cases[i].status && !answer.status);
            if (!late || !early) break;
        }
        if (answer.end != cases[i].end || (cases[i].status && answer.status != cases[i].status))
            fail_msg("case %zu: %s, status %ld", i, dsdn_http_end_name(answer.end), answer.status);
    }
    char url[128];
    struct sockaddr_in closed = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof closed;
    int fd = socket(AF_INET, SOCK_STREAM, 0); /* holds a port and does not listen */
    assert_int_equal(bind(fd, (struct sockaddr *)&closed, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&closed, &len), 0);
    snprintf(url, sizeof url, "http://127.0.0.1:%u/", ntohs(closed.sin_port));
    assert_int_equal(transfer(url, PATIENCE_MS, 0, NULL).end, DSDN_HTTP_CONNECT);
    close(fd);
    /* The label is too long for DNS, so the lookup fails without a name server, which might not respond in time. */
    snprintf(url, sizeof url, "http://x%064d.invalid/", 0);
    assert_int_equal(transfer(url, PATIENCE_MS, 0, NULL).end, DSDN_HTTP_RESOLVE);
    struct scripted s; /* speaks no TLS */
    serve_script(&s, &(struct reply){.bytes = "nonsense"}, 1);
    snprintf(url, sizeof url, "https://127.0.0.1:%u", s.port);
    enum dsdn_http_end end = transfer(url, 300, 0, NULL).end;
    /* CONNECT: it was waited for in vain, before a request went out */
    assert_true(end == DSDN_HTTP_TLS || end == DSDN_HTTP_CONNECT || end == DSDN_HTTP_DROPPED);
    serve_end(&s);
}

static void test_urls(void **state)
{
    static const char *const good[] = {"http://localhost:26658", "https://node.example/path",
                                       "http://[::1]:26658/"};
    static const char *const bad[] = {"",
                                      "localhost:26658",
                                      "ftp://host/",
                                      "file:///etc/passwd",
                                      "http://",
                                      "http://user:secret@host/",
                                      "http://secret@host/",
                                      "http://host/?token=secret",
                                      "http://host/#x",
                                      "http://ho st/"};
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++)
        if (dsdn_http_check(good[i], &error)) fail_msg("%s: %s", good[i], error.message);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        if (dsdn_http_check(bad[i], &error) != DSDN_E_USAGE) fail_msg("%s", bad[i]);
        assert_null(strstr(error.message, "secret"));
    }
}

/* Nothing is sent here. */
static void test_exposed_tokens(void **state)
{
    static const struct {
        const char *url, *name;
        bool exposed;
    } cases[] = {{"http://localhost:26658", "http://localhost:26658", false},
                 {"ws://127.8.0.1:26658", "http://127.8.0.1:26658", false},
                 {"http://[::1]:26658", "http://[::1]:26658", false},
                 {"https://node.invalid", "https://node.invalid", false},
                 {"WSS://node.invalid", "https://node.invalid", false},
                 {"http://node.invalid", "http://node.invalid", true},
                 {"ws://192.0.2.1:26658", "http://192.0.2.1:26658", true},
                 {"http://127.0.0.1.invalid", "http://127.0.0.1.invalid", true},
                 {"http://[2001:db8::1]", "http://[2001:db8::1]", true}};
    (void)state;
    for (size_t i = 0; i < 2 * sizeof cases / sizeof *cases; i++) {
        struct dsdn_endpoint e;
        setenv(DSDN_TOKEN_VARIABLE, i % 2 ? "eyJ.a.b" : "", 1);
        assert_int_equal(dsdn_endpoint_open(&e, &(struct dsdn_endpoint_options){.url = cases[i / 2].url}, NULL), 0);
        assert_int_equal(strcasecmp(e.name, cases[i / 2].name), 0);
        assert_int_equal(dsdn_endpoint_exposes_token(&e), i % 2 && cases[i / 2].exposed);
        dsdn_endpoint_close(&e);
    }
    unsetenv(DSDN_TOKEN_VARIABLE);
}

/* ---- meanings ------------------------------------------------------------------------------------- */

static void test_meanings(void **state)
{
    static const struct {
        enum dsdn_http_end end;
        long status;
        int64_t code; /* INT64_MAX: a result; INT64_MIN: no JSON */
        const char *message;
        struct dsdn_rpc_meaning meaning;
    } cases[] = {
        {DSDN_HTTP_ANSWERED, 200, INT64_MAX, "", {DSDN_DA_PRESENT, DSDN_RETRY_NEVER}},
        {DSDN_HTTP_ANSWERED, 200, INT64_MIN, "", {DSDN_DA_MALFORMED, DSDN_RETRY_ELSEWHERE}},
        {DSDN_HTTP_ANSWERED, 404, INT64_MIN, "", {DSDN_DA_MALFORMED, DSDN_RETRY_ELSEWHERE}},
        {DSDN_HTTP_ANSWERED, 302, INT64_MAX, "", {DSDN_DA_MALFORMED, DSDN_RETRY_ELSEWHERE}},
        {DSDN_HTTP_ANSWERED, 401, INT64_MIN, "", {DSDN_DA_UNAUTHORISED, DSDN_RETRY_TOKEN}},
        {DSDN_HTTP_ANSWERED, 403, INT64_MIN, "", {DSDN_DA_UNAUTHORISED, DSDN_RETRY_NEVER}},
        {DSDN_HTTP_ANSWERED, 429, INT64_MIN, "", {DSDN_DA_UNAVAILABLE, DSDN_RETRY_BACKOFF}},
        {DSDN_HTTP_ANSWERED, 503, INT64_MIN, "", {DSDN_DA_UNAVAILABLE, DSDN_RETRY_BACKOFF}},
        {DSDN_HTTP_ANSWERED, 500, INT64_MIN, "", {DSDN_DA_UNAVAILABLE, DSDN_RETRY_BACKOFF}},
        {DSDN_HTTP_ANSWERED, 500, 0, "panic", {DSDN_DA_UNAVAILABLE, DSDN_RETRY_BACKOFF}},
        {DSDN_HTTP_ANSWERED, 500, -32601, "method 'x' not found", {DSDN_DA_MALFORMED, DSDN_RETRY_ELSEWHERE}},
        {DSDN_HTTP_ANSWERED, 500, -32602, "wrong param count", {DSDN_DA_MALFORMED, DSDN_RETRY_NEVER}},
        {DSDN_HTTP_ANSWERED,
         200,
         1,
         "header: given height is from the future: networkHeight: 5, requestedHeight: 9",
         {DSDN_DA_FUTURE, DSDN_RETRY_NEVER}},
        {DSDN_HTTP_ANSWERED,
         200,
         1,
         "header: syncing in progress: localHeadHeight: 5, requestedHeight: 9",
         {DSDN_DA_FUTURE, DSDN_RETRY_ELSEWHERE}},
        {DSDN_HTTP_ANSWERED,
         200,
         1,
         "requested header (8001165) is below Tail (8040790)",
         {DSDN_DA_PRUNED, DSDN_RETRY_ELSEWHERE}},
        {DSDN_HTTP_ANSWERED, 200, 1, "header: not found", {DSDN_DA_UNAVAILABLE, DSDN_RETRY_ELSEWHERE}},
        {DSDN_HTTP_ANSWERED, 200, 1, "all getters failed: x", {DSDN_DA_UNAVAILABLE, DSDN_RETRY_ELSEWHERE}},
        {DSDN_HTTP_ANSWERED, 200, 1, "context deadline exceeded", {DSDN_DA_TIMEOUT, DSDN_RETRY_BACKOFF}},
        {DSDN_HTTP_ANSWERED,
         200,
         1,
         "missing permission to invoke 'GetAll' (need 'read')",
         {DSDN_DA_UNAUTHORISED, DSDN_RETRY_TOKEN}},
        {DSDN_HTTP_ANSWERED, 200, 1, "height is equal to 0", {DSDN_DA_MALFORMED, DSDN_RETRY_NEVER}},
        {DSDN_HTTP_ANSWERED, 200, 1, "something new", {DSDN_DA_UNAVAILABLE, DSDN_RETRY_BACKOFF}},
        {DSDN_HTTP_CONNECT, 0, INT64_MIN, "", {DSDN_DA_UNAVAILABLE, DSDN_RETRY_BACKOFF}},
        {DSDN_HTTP_RESOLVE, 0, INT64_MIN, "", {DSDN_DA_UNAVAILABLE, DSDN_RETRY_BACKOFF}},
        {DSDN_HTTP_DROPPED, 200, INT64_MIN, "", {DSDN_DA_UNAVAILABLE, DSDN_RETRY_BACKOFF}},
        {DSDN_HTTP_TLS, 0, INT64_MIN, "", {DSDN_DA_UNAVAILABLE, DSDN_RETRY_ELSEWHERE}},
        {DSDN_HTTP_TIMEOUT, 0, INT64_MIN, "", {DSDN_DA_TIMEOUT, DSDN_RETRY_BACKOFF}},
        {DSDN_HTTP_TOO_LARGE, 200, INT64_MIN, "", {DSDN_DA_MALFORMED, DSDN_RETRY_ELSEWHERE}},
        {DSDN_HTTP_PROTOCOL, 0, INT64_MIN, "", {DSDN_DA_MALFORMED, DSDN_RETRY_ELSEWHERE}},
        {DSDN_HTTP_NO_MEMORY, 0, INT64_MIN, "", {DSDN_DA_UNAVAILABLE, DSDN_RETRY_NEVER}},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_http_answer http = {.end = cases[i].end, .status = cases[i].status};
        struct dsdn_rpc_answer rpc = {.failed = cases[i].code != INT64_MAX, .code = cases[i].code};
        snprintf(rpc.message, sizeof rpc.message, "%s", cases[i].message);
        struct dsdn_rpc_meaning got = dsdn_rpc_meaning(&http, cases[i].code == INT64_MIN ? NULL : &rpc);
        if (got.answer != cases[i].meaning.answer || got.retry != cases[i].meaning.retry)
            fail_msg("case %zu: %s, retry %d", i, dsdn_da_answer_name(got.answer), got.retry);
    }
}

/* ---- calls ---------------------------------------------------------------------------------------- */

/* Asks an endpoint; the end, whose result is copied to `result`. */
static struct dsdn_rpc_end ask(struct dsdn_endpoint *e, enum dsdn_celestia_operation operation, char *result)
{
    struct dsdn_rpc *rpc;
    struct dsdn_rpc_call *call;
    struct dsdn_error error = DSDN_ERROR_INIT;
    const struct dsdn_rpc_options options = {.seed = 3};
    assert_int_equal(dsdn_rpc_new(&options, &rpc, &error), 0);
    assert_int_equal(
        dsdn_rpc_ask(rpc, e, operation, (struct dsdn_view){(const uint8_t *)"[]", 2}, &call, &error), 0);
    struct dsdn_rpc_end end = *dsdn_rpc_done(call);
    snprintf(result, 64, "%.*s", (int)end.result.len, end.result.len ? (const char *)end.result.bytes : "");
    dsdn_rpc_end_call(rpc, call);
    dsdn_rpc_free(rpc);
    return end;
}

static void open_endpoint_for(struct dsdn_endpoint *e, const char *url, const char *token_file,
                              uint32_t timeout_ms)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    const struct dsdn_endpoint_options o = {.url = url,
                                            .token_file = token_file,
                                            .without_token = !token_file,
                                            .timeout_ms = timeout_ms,
                                            .retry_cnt = 2,
                                            .retry_delay_ms = 1};
    if (dsdn_endpoint_open(e, &o, &error)) fail_msg("%s", error.message);
}

static void open_endpoint(struct dsdn_endpoint *e, const char *url, const char *token_file)
{
    open_endpoint_for(e, url, token_file, PATIENCE_MS);
}

static void test_retries(void **state)
{
    static const struct {
        struct reply script[4];
        enum dsdn_celestia_operation operation;
        enum dsdn_da_answer answer;
        uint32_t attempts;
    } cases[] = {
        {{{.bytes = GOOD}}, DSDN_CELESTIA_HEADER, DSDN_DA_PRESENT, 1},
        {{{.bytes = ""}, {.bytes = GOOD}}, DSDN_CELESTIA_HEADER, DSDN_DA_PRESENT, 2},
        {{{.bytes = OK_HEAD("90") "{"},
          {.bytes = "HTTP/1.1 503 X\r\nContent-Length: 0\r\n\r\n"},
          {.bytes = GOOD}},
         DSDN_CELESTIA_HEADER,
         DSDN_DA_PRESENT,
         3},
        {{{.bytes = "HTTP/1.1 429 X\r\nContent-Length: 0\r\n\r\n"}},
         DSDN_CELESTIA_HEADER,
         DSDN_DA_UNAVAILABLE,
         3},
        {{{.bytes = GOOD, .drip_ms = 100}, {.bytes = GOOD}}, DSDN_CELESTIA_HEADER, DSDN_DA_PRESENT, 2},
        /* what a light node first has to look for may take it longer than other answers */
        {{{.bytes = GOOD, .drip_ms = 40}, {.bytes = GOOD}}, DSDN_CELESTIA_NAMESPACE_DATA, DSDN_DA_PRESENT, 1},
        {{{.bytes = OK_HEAD("2") "{}"}, {.bytes = GOOD}}, DSDN_CELESTIA_HEADER, DSDN_DA_MALFORMED, 1},
        {{{.bytes = OK_HEAD("5") "NaN  "}, {.bytes = GOOD}}, DSDN_CELESTIA_HEADER, DSDN_DA_MALFORMED, 1},
        /* never twice what may have been done once */
        {{{.bytes = ""}, {.bytes = GOOD}}, DSDN_CELESTIA_SUBMIT, DSDN_DA_UNAVAILABLE, 1},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct scripted s;
        struct dsdn_endpoint e;
        char result[64];
        struct dsdn_rpc_end end;
        bool drips = cases[i].script[0].drip_ms != 0;
        for (int tries = 1;; tries++) {
            serve_script(&s, cases[i].script, 4);
            open_endpoint_for(&e, s.url, NULL, drips ? 2000 : PATIENCE_MS);
            end = ask(&e, cases[i].operation, result);
            serve_end(&s);
            /* on a busy machine the answer behind the slow one may be late, too */
            if (!drips || end.attempts <= cases[i].attempts || tries == 5) break;
            dsdn_endpoint_close(&e);
        }
        if (end.meaning.answer != cases[i].answer || end.attempts != cases[i].attempts)
            fail_msg("case %zu: %s after %u", i, dsdn_da_answer_name(end.meaning.answer), end.attempts);
        assert_int_equal(s.requests, cases[i].attempts);
        assert_int_equal(e.metrics.operations[cases[i].operation].calls, cases[i].attempts);
        assert_int_equal(e.metrics.operations[cases[i].operation].failures,
                         cases[i].attempts - (end.meaning.answer == DSDN_DA_PRESENT));
        assert_int_equal(e.metrics.answers[cases[i].answer] > 0, 1);
        if (end.meaning.answer == DSDN_DA_PRESENT)
            assert_string_equal(result, "7");
        else
            assert_non_null(strstr(end.error.message, s.url));
        dsdn_endpoint_close(&e);
    }
}

/* One connection for many calls. */
static void test_keep_alive(void **state)
{
    struct scripted s;
    struct dsdn_endpoint e;
    struct dsdn_rpc *rpc;
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    static const struct reply script[SCRIPT_MAX] = {
        {.bytes = GOOD, .keep = true},
        {.bytes = OK_HEAD("35") "{\"jsonrpc\":\"2.0\",\"id\":2,\"result\":7}", .keep = true},
        {.bytes = OK_HEAD("35") "{\"jsonrpc\":\"2.0\",\"id\":3,\"result\":7}", .keep = true}};
    serve_script(&s, script, SCRIPT_MAX);
    open_endpoint(&e, s.url, NULL);
    assert_int_equal(dsdn_rpc_new(&(struct dsdn_rpc_options){.seed = 1}, &rpc, &error), 0);
    for (int i = 0; i < 3; i++) {
        struct dsdn_rpc_call *call;
        assert_int_equal(dsdn_rpc_ask(rpc, &e, DSDN_CELESTIA_READY,
                                      (struct dsdn_view){(const uint8_t *)"[]", 2}, &call, &error),
                         0);
        assert_int_equal(dsdn_rpc_done(call)->meaning.answer, DSDN_DA_PRESENT);
        dsdn_rpc_end_call(rpc, call);
    }
    dsdn_rpc_free(rpc);
    serve_end(&s);
    assert_int_equal(s.connections, 1);
    assert_non_null(strstr(s.last, "{\"jsonrpc\":\"2.0\",\"id\":3,\"method\":\"node.Ready\",\"params\":[]}"));
    dsdn_endpoint_close(&e);
}

/* A connection that was used before and dies without a byte is no reason to send a submission once more. */
static void test_submit_once(void **state)
{
    static const struct reply script[SCRIPT_MAX] = {
        {.bytes = GOOD, .keep = true}, {.bytes = ""}, {.bytes = GOOD}};
    struct scripted s;
    struct dsdn_endpoint e;
    struct dsdn_rpc *rpc;
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    serve_script(&s, script, SCRIPT_MAX);
    open_endpoint(&e, s.url, NULL);
    assert_int_equal(dsdn_rpc_new(&(struct dsdn_rpc_options){.seed = 1}, &rpc, &error), 0);
    for (int i = 0; i < 2; i++) {
        struct dsdn_rpc_call *call;
        assert_int_equal(dsdn_rpc_ask(rpc, &e, DSDN_CELESTIA_SUBMIT,
                                      (struct dsdn_view){(const uint8_t *)"[]", 2}, &call, &error),
                         0);
        assert_int_equal(dsdn_rpc_done(call)->meaning.answer, i ? DSDN_DA_UNAVAILABLE : DSDN_DA_PRESENT);
        dsdn_rpc_end_call(rpc, call);
    }
    dsdn_rpc_free(rpc);
    serve_end(&s);
    assert_int_equal(s.requests, 2);
    dsdn_endpoint_close(&e);
}

/* Hosted nodes have their key in the path: it is in calls, and nowhere else. */
static void test_secret_path(void **state)
{
    struct scripted s;
    struct dsdn_endpoint e;
    char url[128], result[64];
    struct dsdn_text t;
    (void)state;
    serve_script(&s, &(struct reply){.bytes = OK_HEAD("2") "{}"}, 1);
    snprintf(url, sizeof url, "%s/v1/PATHKEY/", s.url);
    open_endpoint(&e, url, NULL);
    struct dsdn_rpc_end end = ask(&e, DSDN_CELESTIA_HEADER, result);
    serve_end(&s);
    assert_non_null(strstr(s.last, "POST /v1/PATHKEY/ HTTP/1.1"));
    assert_non_null(strstr(end.error.message, s.url));
    assert_null(strstr(end.error.message, "PATHKEY"));
    dsdn_text_init(&t, 1 << 16, 0);
    dsdn_endpoint_write_metrics(&t, &e);
    assert_non_null(strstr(t.bytes, s.url));
    assert_null(strstr(t.bytes, "PATHKEY"));
    dsdn_text_free(&t);
    dsdn_endpoint_close(&e);
}

/* A message that is longer than there is room for keeps the chain's code, which is its end. */
static void test_long_refusal(void **state)
{
    char body[2048], reply[2200], log[420], result[64];
    struct scripted s;
    struct dsdn_endpoint e;
    (void)state;
    memset(log, 'x', sizeof log - 1);
    log[sizeof log - 1] = 0;
    int len =
        snprintf(body, sizeof body,
                 "{\"jsonrpc\":\"2.0\",\"id\":1,\"error\":{\"code\":1,\"message\":\"broadcast tx error: hash "
                 "9C1E3B0E5A7A0D0E4B1C2D3E4F5061728394A5B6C7D8E9F00112233445566778 error: %s code: 20\"}}",
                 log);
    snprintf(reply, sizeof reply, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len, body);
    serve_script(&s, &(struct reply){.bytes = reply}, 1);
    open_endpoint(&e, s.url, NULL);
    struct dsdn_rpc_end end = ask(&e, DSDN_CELESTIA_SUBMIT, result);
    serve_end(&s);
    assert_int_equal(dsdn_submit_outcome(&end), DSDN_OUTCOME_LATER);
    dsdn_endpoint_close(&e);
}

/* ---- tokens --------------------------------------------------------------------------------------- */

static void test_tokens(void **state)
{
    struct path directory = scratch_make(), file = sub(&directory, "token");
    const char *path = file.text;
    char header[DSDN_TOKEN_HEADER_MAX];
    struct dsdn_token *token;
    struct dsdn_error error = DSDN_ERROR_INIT;
    bool changed, open_file;
    (void)state;
    unsetenv(DSDN_TOKEN_VARIABLE);
    assert_int_equal(dsdn_token_new(NULL, &token, NULL, &error), 0);
    assert_false(dsdn_token_header(token, header));
    dsdn_token_free(token);
    setenv(DSDN_TOKEN_VARIABLE, " eyJ.from-env_ironment ", 1);
    assert_int_equal(dsdn_token_new(NULL, &token, NULL, &error), 0);
    assert_true(dsdn_token_header(token, header));
    assert_string_equal(header, "Authorization: Bearer eyJ.from-env_ironment");
    dsdn_token_free(token);
    unsetenv(DSDN_TOKEN_VARIABLE);
    spew_private(path, "eyJ.first\n");
    assert_int_equal(dsdn_token_new(path, &token, &open_file, &error), 0);
    assert_false(open_file);
    assert_int_equal(dsdn_token_refresh(token, &changed, &error), 0);
    assert_false(changed);
    spew_private(path, "\n\nWARNING: a custom network.\n**DO NOT** reuse a store!\n\neyJ.after.warning\nSaved it.\n");
    assert_int_equal(dsdn_token_refresh(token, &changed, &error), 0);
    assert_true(dsdn_token_header(token, header));
    assert_string_equal(header, "Authorization: Bearer eyJ.after.warning");
    spew_private(path, "\n eyJ.second\r\n");
    assert_int_equal(dsdn_token_refresh(token, &changed, &error), 0);
    assert_true(changed);
    assert_true(dsdn_token_header(token, header));
    assert_string_equal(header, "Authorization: Bearer eyJ.second");
    /* what could break out of the header, or is no token, is refused and not repeated */
    static const char *const bad[] = {"secret\r\nX: y", "secret two",           "secret\xc3\xa9", "secret\"",
                                      "secret;x",       "DA_AUTH_TOKEN=secret", "eyJ.a.secret.",
                                      /* two tokens; a wrapped one; a word that is none */
                                      "eyJ.a.secret\neyJ.b.secret", "eyJ.a.sec\nsecret", "no token here:\nsecret"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        spew_private(path, bad[i]);
        assert_int_equal(dsdn_token_refresh(token, &changed, &error), DSDN_E_USAGE);
        assert_null(strstr(error.message, "secret"));
        assert_true(dsdn_token_header(token, header)); /* the old one stays */
        assert_string_equal(header, "Authorization: Bearer eyJ.second");
    }
    dsdn_token_free(token);
    spew_private(path, "eyJ.open");
    assert_int_equal(chmod(path, 0644), 0);
    assert_int_equal(dsdn_token_new(path, &token, &open_file, &error), 0);
    assert_true(open_file);
    dsdn_token_free(token);
    char long_text[DSDN_TOKEN_MAX + 2];
    memset(long_text, 'a', sizeof long_text - 1);
    long_text[sizeof long_text - 1] = 0;
    spew_private(path, long_text);
    assert_int_equal(dsdn_token_new(path, &token, NULL, &error), DSDN_E_TOO_LARGE);
    unlink(path);
    assert_int_equal(dsdn_token_new(path, &token, NULL, &error), DSDN_E_NOT_FOUND);
    scratch_remove(&directory);
}

/* 401: the token's file is read again, once, and only a new token is tried. */
static void test_token_again(void **state)
{
    static const struct reply script[SCRIPT_MAX] = {{.bytes = "HTTP/1.1 401 X\r\nContent-Length: 0\r\n\r\n"},
                                                    {.bytes = GOOD}};
    struct path directory = scratch_make(), file = sub(&directory, "token");
    const char *path = file.text;
    char result[64];
    struct scripted s;
    struct dsdn_endpoint e;
    (void)state;
    spew_private(path, "eyJ.old");
    serve_script(&s, script, SCRIPT_MAX);
    open_endpoint(&e, s.url, path);
    struct dsdn_rpc_end end = ask(&e, DSDN_CELESTIA_SUBMIT, result); /* the old one is still there */
    assert_int_equal(end.meaning.answer, DSDN_DA_UNAUTHORISED);
    assert_int_equal(end.error.code, DSDN_E_INCOMPLETE);
    assert_null(strstr(end.error.message, "eyJ"));
    serve_end(&s);
    assert_int_equal(s.requests, 1);
    dsdn_endpoint_close(&e);
    serve_script(&s, script, SCRIPT_MAX);
    open_endpoint(&e, s.url, path);
    spew_private(path, "eyJ.new");
    end = ask(&e, DSDN_CELESTIA_SUBMIT, result);
    assert_int_equal(end.meaning.answer, DSDN_DA_PRESENT);
    serve_end(&s);
    assert_int_equal(s.requests, 2);
    assert_non_null(strstr(s.last, "Authorization: Bearer eyJ.new\r\n"));
    assert_int_equal(e.metrics.token_reads, 1);
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 16, 0);
    dsdn_endpoint_write_metrics(&t, &e);
    assert_null(strstr(t.bytes, "eyJ"));
    dsdn_text_free(&t);
    dsdn_endpoint_close(&e);
    scratch_remove(&directory);
}

/* ---- memory --------------------------------------------------------------------------------------- */

/* The n-th allocation fails, for all n: an error or nothing, and all of it is given back. */
static void test_memory(void **state)
{
    struct devnet d;
    uint8_t ns[DSDN_NAMESPACE_LEN] = {0}, bytes[3000] = {5};
    (void)state;
    memcpy(ns + 19, "dsdntest3", 9);
    assert_int_equal(
        devnet_start(
            &d, &(struct devnet_options){.blocks = DEVNET_ON_SUBMIT, .first_blocks = 2, .skip_auth = true}),
        0);
    uint64_t last = devnet_submit(&d, ns, bytes, sizeof bytes);
    assert_true(last > 0);
    bool done = false;
    for (unsigned n = 1; !done && n < 400; n++) {
        struct dsdn_endpoint_options node = {.url = d.url,
                                             .without_token = true,
                                             .timeout_ms = PATIENCE_MS,
                                             .retry_cnt = UINT32_MAX,
                                             .retry_delay_ms = 1};
        struct dsdn_reader_options o = {
            .endpoints = &node, .endpoint_cnt = 1, .from = 1, .poll_ms = 5, .proofs = true, .seed = 1};
        struct dsdn_reader *r;
        struct dsdn_error error = DSDN_ERROR_INIT;
        memcpy(o.ns, ns, sizeof ns);
        fail_nth(n);
        int rc = dsdn_reader_new(&o, &r, &error);
        uint32_t got = 0;
        while (!rc && got < last) {
            struct dsdn_da_height h;
            enum dsdn_da_answer answer;
            rc = dsdn_reader_next(r, 60000, &h, &answer, &error);
            if (!rc) got++;
        }
        bool unused = fail_nth(0);
        assert_true(rc == DSDN_E_NO_MEMORY || (unused && !rc));
        if (r) { /* it goes on where it was */
            while (got < last) {
                struct dsdn_da_height h;
                enum dsdn_da_answer answer;
                rc = dsdn_reader_next(r, 60000, &h, &answer, &error);
                if (!rc) got++;
                if (rc && rc != DSDN_E_AGAIN && rc != DSDN_E_NO_MEMORY) fail_msg("%s", error.message);
            }
        }
        dsdn_reader_free(r);
        done = unused;
    }
    assert_true(done);
    devnet_stop(&d);
}

int main(int argc, char **argv)
{
    if (argc > 1) cmocka_set_test_filter(argv[1]);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_transfers),   cmocka_unit_test(test_urls), cmocka_unit_test(test_exposed_tokens),
        cmocka_unit_test(test_meanings),    cmocka_unit_test(test_retries),
        cmocka_unit_test(test_keep_alive),  cmocka_unit_test(test_submit_once),
        cmocka_unit_test(test_secret_path), cmocka_unit_test(test_long_refusal),
        cmocka_unit_test(test_tokens),      cmocka_unit_test(test_token_again),
        cmocka_unit_test(test_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
