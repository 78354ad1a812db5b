/* Whom the carrier talks to: expectations, no way around TLS, and a shared port.  The carriers run only when their
 * descriptors are readable, so a missing wake-up fails the test. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "net/clock.h"
#include "net/link/listener.h"
#include "net/rpc/carrier.h"

#include <poll.h>
#include <stdio.h>
#include <unistd.h>

enum { LEN = DSDN_CARRY_MESSAGE_MAX, PATIENCE_MS = 60000 };

static uint64_t time_ms, expiry_ms = UINT64_C(1900000000000), skipped_ms;
static struct dsdn_sign_key key;
static struct identity *identity;
static struct dsdn_carry *client, *server;
static char address[32];
static uint8_t text[LEN];
static unsigned served_cnt;
static uv_loop_t loop; /* of a shared listener */

/* What somebody on the path can pretend, a listener without TLS: it greets at once, hangs up on any other greeting, and echoes. */
static struct {
    int fd, connection;
    bool greeted;
    unsigned tls_cnt, plain_cnt;
} old = {.fd = -1, .connection = -1};

uint64_t clock_time(void)
{
    return time_ms;
}

uint64_t clock_ticks(void)
{
    return uv_hrtime() / 1000000 + skipped_ms;
}

static void old_hang_up(void)
{
    close(old.connection);
    old.connection = -1;
}

static void old_serve(void)
{
    uint8_t bytes[4096];
    if (old.connection < 0) {
        old.connection = accept(old.fd, NULL, NULL);
        old.greeted = false;
        assert_int_equal(write(old.connection, "\0SP\0\0\x31\0\0", 8), 8);
        return;
    }
    ssize_t len = read(old.connection, bytes, old.greeted ? sizeof bytes : 8);
    if (len > 0 && !old.greeted) ++*(bytes[0] ? &old.tls_cnt : &old.plain_cnt);
    if (len <= 0 || (!old.greeted && bytes[0]))
        old_hang_up();
    else if (old.greeted)
        assert_int_equal(write(old.connection, bytes, (size_t)len), len);
    old.greeted = true;
}

static void old_listen(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    old.fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_true(!bind(old.fd, (struct sockaddr *)&at, len) && !listen(old.fd, 8) && !getsockname(old.fd, (struct sockaddr *)&at, &len));
    snprintf(address, sizeof address, "127.0.0.1:%u", ntohs(at.sin_port));
}

static void start_server(void)
{
    uint16_t port;
    assert_int_equal(dsdn_carry_new(&(struct dsdn_carry_options){.identity = identity}, &server, NULL), 0);
    assert_int_equal(dsdn_carry_listen(server, "127.0.0.1:0", &port, NULL), 0);
    snprintf(address, sizeof address, "127.0.0.1:%u", port);
}

/* Waits for the client's descriptor, or for `fd`, while the servers work. */
static void serve_until(int fd, short events)
{
    struct dsdn_carry_in in;
    for (uint64_t end_ms = clock_ticks() + PATIENCE_MS; clock_ticks() < end_ms;) {
        uv_run(&loop, UV_RUN_NOWAIT);
        struct pollfd fds[] = {{fd, events, 0},
                               {server ? dsdn_carry_fd(server) : -1, POLLIN, 0},
                               {old.connection < 0 ? old.fd : old.connection, POLLIN, 0},
                               {uv_backend_fd(&loop), POLLIN, 0}};
        poll(fds, 4, uv_loop_alive(&loop) ? 1 : PATIENCE_MS);
        for (; fds[1].revents && dsdn_carry_next(server, &in); served_cnt++) {
            dsdn_carry_answer(server, in.slot, in.bytes);
            dsdn_carry_release(server, &in);
        }
        if (fds[2].revents) old_serve();
        if (fds[0].revents) return;
    }
    fail_msg("nothing happened");
}

/* Returns "answered", or why the requests were lost. */
static const char *ask_many(const struct dsdn_carry_expect *expect, size_t len, unsigned cnt)
{
    const char *result = NULL;
    struct dsdn_carry_in in;
    for (unsigned i = 0; i < cnt; i++)
        assert_int_equal(dsdn_carry_ask_expecting(client, address, expect, i, (struct dsdn_view){text, 3},
                                                  (struct dsdn_view){text + 3, len - 3 - i}, NULL), 0);
    for (uint64_t end_ms = clock_ticks() + PATIENCE_MS; cnt;) {
        assert_true(clock_ticks() < end_ms);
        serve_until(dsdn_carry_fd(client), POLLIN);
        for (; dsdn_carry_next(client, &in); cnt--) {
            if (!result || in.why) result = in.why ? in.why : "answered";
            if (!in.why) assert_true(in.bytes.len == len - in.tag && memcmp(in.bytes.bytes, text, in.bytes.len) == 0);
            dsdn_carry_release(client, &in);
        }
    }
    return result;
}

static const char *ask(const struct dsdn_carry_expect *expect)
{
    return ask_many(expect, 100, 1);
}

static struct dsdn_carry_expect pinned(void)
{
    struct dsdn_carry_expect expect = {0};
    memcpy(expect.key, key.public_key, 32);
    identity_fingerprint(&key, expiry_ms, expect.fingerprint);
    return expect;
}

static void long_messages_in_both_directions(void **state)
{
    (void)state;
    struct dsdn_carry_expect expect = pinned();
    start_server();
    assert_string_equal(ask_many(&expect, LEN, 32), "answered");
    assert_string_equal(ask_many(&expect, LEN, 32), "answered"); /* on an open connection */
    assert_string_equal(ask_many(NULL, 16384 + 60, DSDN_CARRY_CONTEXTS), "answered");
}

static void nothing_is_sent_to_the_wrong_listener(void **state)
{
    (void)state;
    struct dsdn_carry_expect right = pinned(), other_key = {.key = {1}}, other_certificate = right;
    identity_fingerprint(&key, expiry_ms + 1000, other_certificate.fingerprint);
    start_server();
    time_ms = expiry_ms;
    assert_string_equal(ask(NULL), "answered");
    assert_string_equal(ask(&right), "answered");
    assert_string_equal(ask(&other_key), "its TLS certificate is for another key");
    assert_string_equal(ask(&other_certificate), "its TLS certificate is not the registered one");
    assert_int_equal(served_cnt, 2);

    time_ms = expiry_ms + 1;
    const char *result = "answered";
    for (int i = 0; i < PATIENCE_MS && strcmp(result, "answered") == 0; i++, usleep(1000)) result = ask(&right); /* until a tick */
    assert_string_equal(result, "its TLS certificate has expired");
    served_cnt = 0;
    assert_string_equal(ask(&right), "its TLS certificate has expired");
    assert_int_equal(served_cnt, 0);
}

static void nothing_is_sent_without_tls(void **state)
{
    (void)state;
    const struct dsdn_carry_expect by_key = {.key = {1}}, by_certificate = pinned();
    const struct dsdn_carry_expect *const expectations[] = {NULL, NULL, &by_key, &by_certificate};
    old_listen();
    for (size_t i = 0; i < sizeof expectations / sizeof *expectations; i++) assert_string_not_equal(ask(expectations[i]), "answered");
    assert_true(old.tls_cnt && !old.plain_cnt);
}

static bool greets_plain_client(void)
{
    struct ip_port to;
    struct sockaddr_storage storage;
    uint8_t greeting[8];
    assert_true(ip_parse(address, 0, &to));
    socklen_t len = ip_to_socket(&to, &storage);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&storage, len), 0);
    assert_int_equal(write(fd, "\0SP\0\0\x30\0\0", 8), 8);
    serve_until(fd, POLLIN);
    const bool greets = read(fd, greeting, 8) > 0;
    close(fd);
    return greets;
}

static ssize_t receive(struct connection *c, uint8_t *bytes, size_t cap)
{
    ssize_t len;
    while (!(len = connection_read(c, bytes, cap))) serve_until(connection_fd(c), POLLIN);
    return len;
}

static struct connection *connect_and_greet(void)
{
    struct ip_port to;
    struct connection *c;
    uint8_t greeting[8] = {0, 'S', 'P', 0, 0, 0x30};
    assert_true(ip_parse(address, 0, &to));
    assert_int_equal(connection_dial(&to, CONNECTION_RPC, identity, &c, NULL), 0);
    for (enum connection_state state; (state = connection_open(c)) != CONNECTION_OPEN;) {
        assert_int_not_equal(state, CONNECTION_FAILED);
        serve_until(connection_fd(c), state == CONNECTION_WANTS_READ ? POLLIN : POLLOUT);
    }
    assert_true(connection_write(c, greeting, 8) == 8 && receive(c, greeting, 8) == 8);
    return c;
}

static void assert_echoes(struct connection *c)
{
    static const uint8_t request[13] = {[7] = 5, 0x80, 0, 0, 1, 'x'};
    uint8_t reply[sizeof request];
    assert_int_equal(connection_write(c, request, sizeof request), sizeof request);
    assert_int_equal(receive(c, reply, sizeof reply), sizeof reply);
    assert_memory_equal(reply, request, sizeof request);
}

static void a_request_restarts_the_idle_timeout(void **state)
{
    (void)state;
    uint8_t byte;
    start_server();
    struct connection *busy = connect_and_greet(), *silent = connect_and_greet();
    skipped_ms += DSDN_CARRY_IDLE_MS / 2;
    assert_echoes(busy);
    skipped_ms += DSDN_CARRY_IDLE_MS / 2;
    assert_int_equal(receive(silent, &byte, 1), -1);
    assert_echoes(busy);
    connection_close(busy);
    connection_close(silent);
}

static void nothing_is_served_without_tls(void **state)
{
    (void)state;
    start_server();
    assert_false(greets_plain_client());
}

static void a_shared_port(void **state)
{
    (void)state;
    struct listener *listener;
    struct dsdn_carry_expect expect = pinned();
    assert_int_equal(listener_open(&(struct listener_options){.loop = &loop, .address = "*:0", .identity = identity}, &listener, NULL), 0);
    snprintf(address, sizeof address, "127.0.0.1:%u", listener_address(listener).port);
    assert_int_equal(dsdn_carry_new(&(struct dsdn_carry_options){.idle_ms = 0}, &server, NULL), 0);
    assert_int_equal(dsdn_carry_serve(server, listener, NULL), 0);
    assert_string_equal(ask(&expect), "answered");
    assert_false(greets_plain_client());
    dsdn_carry_free(server);
    server = NULL;
    assert_string_not_equal(ask(NULL), "answered");
    listener_close(listener);
}

static void without_standard_input(void **state)
{
    (void)state;
    struct dsdn_carry *carrier;
    int saved = dup(STDIN_FILENO);
    close(STDIN_FILENO);
    assert_int_equal(dsdn_carry_new(&(struct dsdn_carry_options){.idle_ms = 0}, &carrier, NULL), 0);
    assert_true(dsdn_carry_fd(carrier) > STDERR_FILENO);
    dsdn_carry_free(carrier);
    dup2(saved, STDIN_FILENO);
    close(saved);
}

static int setup(void **state)
{
    (void)state;
    for (size_t i = 0; i < LEN; i++) text[i] = (uint8_t)(i * i % 251);
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){7});
    time_ms = served_cnt = old.tls_cnt = old.plain_cnt = 0;
    return uv_loop_init(&loop) || identity_new(&key, expiry_ms, &identity, NULL) ||
           dsdn_carry_new(&(struct dsdn_carry_options){.idle_ms = 0}, &client, NULL);
}

static int teardown(void **state)
{
    (void)state;
    dsdn_carry_free(client);
    dsdn_carry_free(server);
    server = NULL;
    identity_free(identity);
    old_hang_up();
    close(old.fd);
    old.fd = -1;
    return uv_run(&loop, UV_RUN_DEFAULT) || uv_loop_close(&loop);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(long_messages_in_both_directions, setup, teardown),
        cmocka_unit_test_setup_teardown(nothing_is_sent_to_the_wrong_listener, setup, teardown),
        cmocka_unit_test_setup_teardown(nothing_is_sent_without_tls, setup, teardown),
        cmocka_unit_test_setup_teardown(a_request_restarts_the_idle_timeout, setup, teardown),
        cmocka_unit_test_setup_teardown(nothing_is_served_without_tls, setup, teardown),
        cmocka_unit_test_setup_teardown(a_shared_port, setup, teardown),
        cmocka_unit_test_setup_teardown(without_standard_input, setup, teardown),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
