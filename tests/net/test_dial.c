/* The race of routes, on loopback.  A socket that listens and never accepts stands for a network that drops packets. */
#include "net/clock.h"
#include "net/link/dial.h"
#include "net/link/listener.h"
#include "net/rpc/carrier.h"

#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>

#include <cmocka.h>

static uv_loop_t loop;
static struct identity *ours, *theirs;
static struct listener *listener;
static struct dialer *dialer;
static struct ip_port good, silent, closed;
static int silent_fd, closed_fd;
static struct connection *accepted;

static int bind_any(struct ip_port *address)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&at, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
    *address = ip_from_socket((struct sockaddr *)&at);
    return fd;
}

static void take(void *self, struct connection *c)
{
    (void)self;
    connection_close(accepted);
    accepted = c;
}

static int set_up(void **state)
{
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(identity_new(NULL, IDENTITY_NO_EXPIRY, &ours, NULL), 0);
    assert_int_equal(identity_new(NULL, IDENTITY_NO_EXPIRY, &theirs, NULL), 0);
    assert_int_equal(listener_open(&(struct listener_options){.loop = &loop, .address = "127.0.0.1:0", .identity = theirs}, &listener, NULL), 0);
    listener_handle(listener, CONNECTION_RPC, take, NULL);
    good = listener_address(listener);
    closed_fd = bind_any(&closed);
    silent_fd = bind_any(&silent);
    dialer = dialer_new(0);
    return listen(silent_fd, 16);
}

static int tear_down(void **state)
{
    (void)state;
    take(NULL, NULL);
    dialer_free(dialer);
    listener_close(listener);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    identity_free(ours);
    identity_free(theirs);
    return close(silent_fd) || close(closed_fd) || uv_loop_close(&loop);
}

static struct dial *dial_to(const struct identity *target, const struct ip_port *first, const struct ip_port *second)
{
    struct dial_options options = {.protocol = CONNECTION_RPC, .identity = ours, .finds = true};
    memcpy(options.key, identity_key(target)->public_key, 32);
    struct dial *d = dial_new(dialer, &options);
    dial_add_address(d, first, 0);
    if (second) dial_add_address(d, second, 0);
    return d;
}

/* Returns the port that won, or 0.  The dial advances only when its descriptor says so. */
static uint16_t finish(struct dial *d)
{
    struct connection *c;
    uint64_t end_ms = clock_ticks() + 60000;
    while (dial_advance(d, &c) == CONNECTION_WANTS_READ)
        do {
            assert_true(clock_ticks() < end_ms);
            (void)uv_run(&loop, UV_RUN_NOWAIT);
        } while (!poll(&(struct pollfd){.fd = dial_fd(d), .events = POLLIN}, 1, 2));
    uint16_t port = c ? connection_remote(c)->address.port : 0;
    connection_close(c);
    return port;
}

static void a_silent_route_costs_its_delay_once(void **state)
{
    struct connection *c;
    uint64_t begun_ms = clock_ticks();
    struct dial *d = dial_to(theirs, &silent, &good);
    (void)state;
    assert_int_equal(finish(d), good.port);
    assert_true(clock_ticks() - begun_ms >= DIAL_RPC_DELAY_MS);
    dial_free(d);

    d = dial_to(theirs, &silent, &good);
    assert_int_equal(dial_advance(d, &c), CONNECTION_WANTS_READ);
    assert_int_equal(dial_result(d, 0)->address.port, good.port);
    dial_free(d);

    d = dial_to(ours, &silent, &good);
    assert_int_equal(dial_advance(d, &c), CONNECTION_WANTS_READ);
    assert_int_equal(dial_result(d, 0)->address.port, silent.port);
    dial_free(d);
}

static void each_route_says_why_it_failed(void **state)
{
    struct dial *d = dial_to(ours, &closed, &good);
    char text[100];
    (void)state;
    assert_int_equal(finish(d), 0);
    assert_string_equal(dial_result(d, 0)->failure, "Connection refused");
    assert_false(dial_result(d, 0)->reached);
    assert_true(dial_result(d, 1)->reached);
    assert_null(dial_result(d, 2));
    assert_string_equal(dial_explain(d, text, sizeof text), "another key answers there");
    dial_free(d);
}

static void a_way_that_is_not_allowed_is_not_tried(void **state)
{
    (void)state;
    dialer_free(dialer);
    dialer = dialer_new(1u << WAY_RELAY);
    struct dial *d = dial_to(theirs, &good, NULL);
    assert_int_equal(finish(d), 0);
    assert_null(dial_result(d, 0));
    assert_string_equal(dial_failure(d), "no allowed transport leads there");
    dial_free(d);
}

static void routes_beyond_the_limit_are_ignored(void **state)
{
    struct dial *d = dial_to(theirs, &closed, &closed);
    struct ip_port other = closed;
    (void)state;
    for (other.ip[15] = 2; other.ip[15] <= DIAL_ROUTES; other.ip[15]++) dial_add_address(d, &other, 0);
    dial_add_address(d, &good, 0);
    assert_int_equal(finish(d), 0);
    assert_non_null(dial_result(d, DIAL_ROUTES - 1));
    dial_free(d);
}

/* The network answers the third question with *self. */
static unsigned searches;
static bool find_late(void *self, const uint8_t key[32], bool search, struct dial *d)
{
    assert_memory_equal(key, identity_key(theirs)->public_key, 32);
    if (!search || ++searches < 3) return search;
    dial_add_address(d, self, 0);
    return false;
}

static void the_finder_is_asked_when_the_address_fails_or_is_silent(void **state)
{
    (void)state;
    dialer_set_finder(dialer, find_late, &good);
    for (int i = 0; i < 2; i++) {
        struct dial *d = dial_to(theirs, i ? &silent : &closed, NULL);
        searches = 0;
        assert_int_equal(finish(d), good.port);
        assert_true(!dial_result(d, 0)->found && dial_result(d, 1)->found);
        assert_int_equal(searches, 3);
        dial_free(d);
    }
}

static void a_carrier_reaches_a_key_that_has_moved(void **state)
{
    struct dsdn_carry *client, *server;
    struct dsdn_carry_expect expect = {0};
    struct dsdn_carry_in in;
    struct ip_port moved = good;
    char address[IP_TEXT_CAP];
    const struct dsdn_view word = {(const uint8_t *)"word", 4};
    (void)state;
    memcpy(expect.key, identity_key(theirs)->public_key, 32);
    dialer_set_finder(dialer, find_late, &moved);
    assert_int_equal(dsdn_carry_new(&(struct dsdn_carry_options){.identity = theirs}, &server, NULL), 0);
    assert_int_equal(dsdn_carry_listen(server, "127.0.0.1:0", &moved.port, NULL), 0);
    assert_int_equal(dsdn_carry_new(&(struct dsdn_carry_options){.refusals = true, .dialer = dialer}, &client, NULL), 0);
    assert_int_equal(dsdn_carry_ask_expecting(client, ip_format(&closed, address), &expect, 1, word, (struct dsdn_view){NULL, 0}, NULL), 0);
    while (!dsdn_carry_next(client, &in)) {
        for (; dsdn_carry_next(server, &in); dsdn_carry_release(server, &in)) dsdn_carry_answer(server, in.slot, in.bytes);
        dsdn_carry_wait(client, 2);
    }
    assert_int_equal(in.what, DSDN_CARRY_ANSWER);
    assert_memory_equal(in.bytes.bytes, word.bytes, word.len);
    dsdn_carry_release(client, &in);
    dsdn_carry_free(client);
    dsdn_carry_free(server);
}

/* Returns the other end. */
static int adopt_circuit(void)
{
    int fds[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    listener_adopt(listener, &(struct connection_stream){.fd = fds[0], .remote = {.address = closed, .way = WAY_RELAY}});
    return fds[1];
}

static void an_adopted_stream_carries_tls_and_nothing_else(void **state)
{
    char byte;
    (void)state;
    int fd = adopt_circuit();
    assert_int_equal(write(fd, "\0SP\0\0\x30\0\0", 8), 8);
    while (read(fd, &byte, 1) < 0 && errno == EAGAIN) (void)uv_run(&loop, UV_RUN_NOWAIT);
    assert_null(accepted);
    (void)close(fd);

    struct connection *c = connection_over(&(struct connection_stream){.fd = adopt_circuit()}, CONNECTION_RPC, ours);
    for (; !accepted; (void)uv_run(&loop, UV_RUN_NOWAIT)) assert_int_not_equal(connection_open(c), CONNECTION_FAILED);
    assert_memory_equal(connection_remote(accepted)->key, identity_key(ours)->public_key, 32);
    assert_int_equal(connection_remote(accepted)->way, WAY_RELAY);
    connection_close(c);
}

static void ways_are_written_as_multiaddrs(void **state)
{
    struct connection_remote r = {.way = WAY_QUIC};
    char text[CONNECTION_MULTIADDR_CAP];
    (void)state;
    assert_true(ip_parse("192.0.2.7:45831", 0, &r.address));
    assert_string_equal(connection_multiaddr(&r, text), "/ip4/192.0.2.7/udp/45831/quic-v1");
    r.way = WAY_WEBSOCKET;
    assert_true(ip_parse("[2001:db8::1]:80", 0, &r.address));
    assert_string_equal(connection_multiaddr(&r, text), "/ip6/2001:db8::1/tcp/80/ws");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_silent_route_costs_its_delay_once),
        TEST(each_route_says_why_it_failed),
        TEST(a_way_that_is_not_allowed_is_not_tried),
        TEST(routes_beyond_the_limit_are_ignored),
        TEST(the_finder_is_asked_when_the_address_fails_or_is_silent),
        TEST(a_carrier_reaches_a_key_that_has_moved),
        TEST(an_adopted_stream_carries_tls_and_nothing_else),
        cmocka_unit_test(ways_are_written_as_multiaddrs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
