/* link: --wrap=connection_fd --wrap=connection_remote --wrap=connection_open --wrap=connection_read
   --wrap=connection_write --wrap=connection_close --wrap=quic_dial --wrap=quic_punch --wrap=uv_timer_start */
/* The relay's and the node's side of hole punching (docs/formats/transports.md), over mock connections. */
#include "net/link/punch.h"
#include "net/link/quic.h"
#include "tests/support/scratch.h"

#include <sys/eventfd.h>

static struct connection {
    int fd; /* -1: closed */
    struct connection_remote remote;
    uint8_t input[33], output[33];
    ssize_t input_len;
    size_t output_len;
    uv_timer_t *timer;
    uv_timer_cb on_timeout;
} connections[140];

static const uint8_t node_key[32] = {[31] = 1};
static size_t connection_cnt, punch_cnt;
static uint8_t last_token[16];
static uv_loop_t loop;
static struct punch_desk *desk;

static struct connection *connection_from(uint8_t host)
{
    struct connection *c = &connections[connection_cnt++];
    *c = (struct connection){
        .fd = eventfd(0, 0),
        .remote = {.key[31] = host, .address = {{[10] = 0xff, 0xff, 192, 0, 2, host}, 0x0102}}};
    return c;
}

__typeof__(connection_fd) __wrap_connection_fd;
int __wrap_connection_fd(const struct connection *c)
{
    return c->fd;
}

__typeof__(connection_remote) __wrap_connection_remote;
const struct connection_remote *__wrap_connection_remote(const struct connection *c)
{
    return &c->remote;
}

__typeof__(connection_open) __wrap_connection_open;
enum connection_state __wrap_connection_open(struct connection *c)
{
    return c->input_len ? CONNECTION_OPEN : CONNECTION_WANTS_READ;
}

__typeof__(connection_read) __wrap_connection_read;
ssize_t __wrap_connection_read(struct connection *c, uint8_t *out, size_t cap)
{
    assert_true(c->input_len <= (ssize_t)cap);
    if (c->input_len > 0) memcpy(out, c->input, (size_t)c->input_len);
    return c->input_len;
}

__typeof__(connection_write) __wrap_connection_write;
ssize_t __wrap_connection_write(struct connection *c, const uint8_t *bytes, size_t len)
{
    c->output_len = len;
    memcpy(c->output, bytes, len);
    return (ssize_t)len;
}

__typeof__(connection_close) __wrap_connection_close;
void __wrap_connection_close(struct connection *c)
{
    assert_int_equal(close(c->fd), 0);
    c->fd = -1;
}

__typeof__(quic_dial) __wrap_quic_dial;
int __wrap_quic_dial(const struct ip_port *address, enum connection_protocol protocol,
                     struct identity *identity, struct connection **connection, struct dsdn_error *error)
{
    (void)identity, (void)error;
    assert_int_equal(protocol, CONNECTION_PUNCH);
    *connection = connection_from(address->ip[15]);
    return 0;
}

__typeof__(quic_punch) __wrap_quic_punch;
void __wrap_quic_punch(struct identity *identity, const struct ip_port *caller)
{
    (void)identity;
    assert_int_equal(caller->ip[15], 6);
    punch_cnt++;
}

__typeof__(uv_timer_start) __wrap_uv_timer_start;
int __wrap_uv_timer_start(uv_timer_t *timer, uv_timer_cb callback, uint64_t timeout_ms, uint64_t repeat_ms)
{
    assert_true(timeout_ms == 5000 && !repeat_ms);
    connections[connection_cnt - 1].timer = timer;
    connections[connection_cnt - 1].on_timeout = callback;
    return 0;
}

static bool call(void *self, const uint8_t key[32], const uint8_t token[PUNCH_TOKEN_LEN],
                 const struct ip_port *caller)
{
    (void)self;
    assert_true(ip_equal(caller, &connections[connection_cnt - 1].remote.address));
    assert_memory_not_equal(last_token, token, 16);
    memcpy(last_token, token, 16);
    return memcmp(key, node_key, 32) == 0;
}

static int set_up(void **state)
{
    (void)state;
    connection_cnt = 0;
    desk = punch_desk_new(&(struct punch_desk_options){.loop = &loop, .call = call});
    return uv_loop_init(&loop);
}

static int tear_down(void **state)
{
    (void)state;
    punch_desk_free(desk);
    return uv_run(&loop, UV_RUN_NOWAIT) || uv_loop_close(&loop);
}

static struct connection *visit(uint8_t host)
{
    struct connection *c = connection_from(host);
    punch_desk_take(desk, c);
    return c;
}

/* len -1: the other end has closed the connection. */
static void deliver(struct connection *c, const uint8_t *bytes, ssize_t len)
{
    if (len > 0) memcpy(c->input, bytes, (size_t)len);
    c->input_len = len;
    assert_int_equal(eventfd_write(c->fd, 1), 0);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    if (c->fd >= 0) assert_int_equal(eventfd_read(c->fd, &(eventfd_t){0}), 0);
}

static void an_answer_needs_the_token_and_the_key_of_the_node(void **state)
{
    static const uint8_t cases[][3] = {
        /* key, kind, change to the token */ {2, 2, 0}, {1, 3, 0}, {1, 2, 1}, {1, 2, 0}};
    struct connection *caller = visit(9);
    (void)state;
    deliver(caller, (const uint8_t[32]){1}, 32);
    deliver(caller, node_key + 31, 1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t answer[33] = {cases[i][1]};
        struct connection *node = visit(cases[i][0]);
        assert_true(caller->fd >= 0 && !caller->output_len);
        memcpy(answer + 1, last_token, 16);
        answer[16] ^= cases[i][2];
        deliver(node, answer, 33);
        assert_true(node->fd < 0 && !node->output_len);
    }
    assert_true(caller->fd < 0 && caller->output_len == 18);
    assert_memory_equal(caller->output + 10, "\xff\xff\xc0\0\2\1\2\1", 8);
}

static void a_visit_ends_with_a_refusal_a_timeout_or_more_input(void **state)
{
    (void)state;
    deliver(visit(1), (const uint8_t[33]){1}, 33);
    deliver(visit(2), NULL, -1);
    struct connection *silent = visit(3), *waiting = visit(4);
    silent->on_timeout(silent->timer);
    deliver(waiting, (const uint8_t[33]){1, [32] = 1}, 33);
    deliver(waiting, node_key, 1);
    for (size_t i = 0; i < connection_cnt; i++)
        assert_true(connections[i].fd < 0 && !connections[i].output_len);
}

static void a_relay_keeps_128_connections_and_8_of_one_address(void **state)
{
    (void)state;
    for (uint8_t i = 0; i < 130; i++) visit(i >= 5 && i <= 13 ? 5 : i);
    for (size_t i = 0; i < connection_cnt; i++) assert_int_equal(connections[i].fd < 0, i == 0 || i == 5);
}

static void a_node_answers_only_for_a_caller_in_the_scope_of_the_relay(void **state)
{
    static const uint8_t answer[33] = {2, 7, [16] = 8};
    struct ip_port relay, caller;
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        assert_true(ip_parse("192.0.2.5", 1, &relay) && ip_parse(i ? "192.0.2.6" : "10.0.0.1", 1, &caller));
        punch_desk_answer(desk, &relay, answer + 1, &caller);
        assert_true(punch_cnt == i && connection_cnt == i);
    }
    deliver(connections, NULL, 0);
    assert_true(connections->remote.address.ip[15] == 5 && !connections->output_len);
    deliver(connections, answer, 1);
    assert_true(connections->fd < 0 && connections->output_len == 33);
    assert_memory_equal(connections->output, answer, 33);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_answer_needs_the_token_and_the_key_of_the_node),
        TEST(a_visit_ends_with_a_refusal_a_timeout_or_more_input),
        TEST(a_relay_keeps_128_connections_and_8_of_one_address),
        TEST(a_node_answers_only_for_a_caller_in_the_scope_of_the_relay),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
