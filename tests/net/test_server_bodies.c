/* The HTTP server: request bodies, their limits and their share of memory. */
#include "tests/support/http_client.h"
#include "tests/support/skip.h"

#include "net/server/private.h"

/* libmicrohttpd 1.0.1 refuses them itself (docs/dependencies.md). */
static void chunk_extensions_are_ignored(void **state)
{
    (void)state;
    if (strcmp(MHD_get_version(), "1.0.1") == 0) skip_without("a libmicrohttpd that accepts chunk extensions");
    struct program p = start(0);
    int fd = dial(p);
    say_text(fd, "POST /echo HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
                 "3\r\nabc\r\n10;more=less\r\n0123456789abcdef\r\n0\r\nTrailer: x\r\n\r\n");
    expect(fd, 200, "abc0123456789abcdef");
    close(fd);
    stop(p);
}

static void bodies(void **state)
{
    (void)state;
    struct program p = start(0);
    int fd = dial(p);
    say_text(fd, "POST /echo HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
                 "3\r\nabc\r\n10\r\n0123456789abcdef\r\n0\r\nTrailer: x\r\n\r\n");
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

/* A body may trickle in, unless it keeps from others what room there is. */
static void slow_bodies(void **state)
{
    (void)state;
    struct dsdn_server s = {.options = {.bodies_max = 64 << 20}, .bodies = 32 << 20};
    assert_int_equal(body_patience_ms(&s, 1 << 20), 30000 + 1024000);
    s.bodies++;
    assert_int_equal(body_patience_ms(&s, 1 << 20), 30000 + 16000);
}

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

static struct program start_catch_all(void)
{
    catch_all = true;
    struct program p = start(0);
    catch_all = false;
    return p;
}

static void a_decision_precedes_the_body(void **state)
{
    (void)state;
    struct program p = start_catch_all();
    int fd = dial(p);
    say_text(fd, "PUT /b//../%2F%00+?a=%20+&b HTTP/1.1\r\nHost: x\r\nA: 1\r\nEmpty:\r\na: 2\r\n\r\n");
    expect(fd, 200, "PUT /b//../%2F%00+?a=%20+&b Host=x A=1 Empty= a=2 (0)");
    say_text(fd, "PUT /k HTTP/1.1\r\nHost: x\r\nX-Begin: hold\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n");
    assert_int_equal(hear(fd, false).status, 100);
    say_text(fd, "hello");
    expect(fd, 200, "(5)");
    say_text(fd, "PUT /k HTTP/1.1\r\nHost: x\r\nX-Begin: hold\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n");
    expect(fd, 200, "(3)");
    say_text(fd, "PUT /k HTTP/1.1\r\nHost: x\r\nX-Begin: later\r\nContent-Length: 5\r\n\r\nhello");
    expect(fd, 403, "refused later");
    say_text(fd, "GET /k HTTP/1.1\r\nHost: x\r\nX-Begin: refuse\r\n\r\n");
    expect(fd, 403, "\"file: refused at once\"");
    say_text(fd, "PUT /k HTTP/1.1\r\nHost: x\r\nX-Begin: later\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n");
    expect(fd, 403, "refused later");
    expect_end(fd);
    ask(p, "PUT /k HTTP/1.1\r\nHost: x\r\nX-Begin: refuse\r\nContent-Length: 5000000000\r\n\r\n", 403, "refused at once");
    stop(p);
}

static void headers_cannot_be_injected(void **state)
{
    static const struct {
        const char *query, *has, *lacks;
    } cases[] = {{"name=X&value=a%0d%0aEvil:%201", "\nX: a  Evil: 1\r", "\nEvil"},
                 {"name=X%0d%0aEvil&value=1", "", "Evil"},
                 {"name=Evil:%20X&value=1", "", "Evil"},
                 {"name=transfer-encoding&value=chunked", "", "chunked"},
                 {"name=Content-Length&value=77777", "", "77777"},
                 {"name=Empty&value=", "\nEmpty: ", "Evil"}};
    (void)state;
    struct program p = start_catch_all();
    int fd = dial(p);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        dprintf(fd, "GET /?%s HTTP/1.1\r\nHost: x\r\n\r\n", cases[i].query);
        struct reply r = hear(fd, false);
        assert_true(r.whole && strstr(r.head, cases[i].has) && !strstr(r.head, cases[i].lacks));
        free(r.body);
    }
    close(fd);
    stop(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bodies),
        cmocka_unit_test(chunk_extensions_are_ignored),
        cmocka_unit_test(bodies_together),
        cmocka_unit_test(pieces),
        cmocka_unit_test(a_decision_precedes_the_body),
        cmocka_unit_test(headers_cannot_be_injected),
        cmocka_unit_test(slow_bodies),
        cmocka_unit_test(shares_of_bodies),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
