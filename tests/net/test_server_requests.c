/* The HTTP server: request lines, headers, pipelining, client addresses and CORS. */
#include "tests/support/http_client.h"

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
    ask(p, "GET /a/b HTTP/1.1\r\nHost: x\r\n\r\n", 404, "no such path: /a/b\"");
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
        cmocka_unit_test(ahead_of_answers),
        cmocka_unit_test(heads),
        cmocka_unit_test(client_addresses),
        cmocka_unit_test(forms_of_requests),
        cmocka_unit_test(other_origins),
        cmocka_unit_test(not_modified),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
