/* dsdn-svc/1 over loopback, on every way.  The node is its own relay. */
#include "log/base.h"
#include "net/link/relay.h"
#include "net/link/way.h"
#include "net/mux/call.h"
#include "tests/support/scratch.h"

enum { REPEAT, NEVER, BODY_LEN = 1 << 20, PATIENT_MS = 600000 };

static uv_loop_t loop;
static struct identity *node, *caller;
static struct listener *listener;
static struct relay *relay;
static struct relay_answers answers;
static struct ip_port address;
static struct mux_link *inbound;
static uint8_t body[BODY_LEN];

static void echo(void *self, struct mux_stream *s)
{
    const uint8_t *bytes;
    size_t len = mux_peek(s, &bytes);
    mux_consume(s, mux_write(s, bytes, len));
    if (mux_is_closed(s) || (self && mux_at_end(s))) mux_close(s);
}

static void on_stream(void *self, struct mux_stream *s, uint8_t kind, const uint8_t *head, size_t len)
{
    (void)self, (void)head, (void)len;
    assert_memory_equal(mux_link_remote(inbound)->key, identity_key(caller)->public_key, 32);
    mux_watch(s, echo, kind == REPEAT ? s : NULL);
}

static void on_connection(void *self, struct connection *c)
{
    mux_link_close(inbound);
    inbound =
        mux_link_accept(&(struct mux_link_options){.loop = &loop, .accept = on_stream, .self = self}, c);
}

static bool on_call(void *self, const uint8_t key[32], const uint8_t token[32], const struct ip_port *from)
{
    (void)self;
    relay_answer(&answers, key, &address, token, from);
    return true;
}

static bool find_relay(void *self, const uint8_t key[32], bool search, struct dial *d)
{
    (void)self, (void)key, (void)search;
    dial_add_relay(d, (uint8_t[32]){1}, &address);
    return false;
}

static int setup(void **state)
{
    (void)state;
    if (uv_loop_init(&loop) || identity_new(NULL, IDENTITY_NO_EXPIRY, &node, NULL) ||
        identity_new(NULL, IDENTITY_NO_EXPIRY, &caller, NULL) ||
        listener_open(&(struct listener_options){.loop = &loop, .address = "127.0.0.1:0", .identity = node},
                      &listener, NULL))
        return 1;
    address = listener_address(listener);
    answers = (struct relay_answers){.loop = &loop, .listener = listener};
    relay = relay_new(&(struct relay_options){.loop = &loop, .mbit = 10000, .call = on_call});
    listener_handle(listener, CONNECTION_SERVICE, on_connection, NULL);
    listener_handle_circuits(listener, relay_accept, relay);
    for (size_t i = 0; i < BODY_LEN; i++) body[i] = (uint8_t)(i % 251);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    mux_link_close(inbound);
    relay_answers_close(&answers);
    relay_free(relay);
    listener_close(listener);
    uv_run(&loop, UV_RUN_DEFAULT);
    identity_free(node);
    identity_free(caller);
    return uv_loop_close(&loop);
}

static struct mux_link *dial(enum connection_way way, const struct identity *expected)
{
    char text[IP_TEXT_CAP];
    struct mux_target target = {
        .address = ip_format(&address, text), .identity = caller, .dialer = dialer_new(1u << way)};
    memcpy(target.key, identity_key(expected)->public_key, 32);
    if (way == WAY_RELAY) dialer_set_finder(target.dialer, find_relay, NULL);
    struct mux_link *l = mux_link_dial(&(struct mux_link_options){.loop = &loop}, &target);
    dialer_free(target.dialer);
    return l;
}

static void every_way_carries_streams(void **state)
{
    const struct mux_request request = {REPEAT, .body = {body, BODY_LEN}, .response_max = BODY_LEN,
                                        .timeout_ms = PATIENT_MS};
    struct mux_response response;
    (void)state;
    for (enum connection_way way = WAY_TCP; way < WAY_CNT; way++) {
        if (way == WAY_QUIC && (!way_find(way) || listener_add_quic(listener, NULL)))
            continue; /* another program may have that UDP port */
        print_message("%s\n", connection_way_name(way));
        struct mux_link *l = dial(way, node);
        (void)mux_call(l, &request, &response);
        assert_string_equal(response.reason, "");
        assert_true(response.len == BODY_LEN && !memcmp(response.bytes, body, BODY_LEN) &&
                    mux_link_remote(l)->way == way);
        free(response.bytes);
        mux_link_close(l);
    }
}

static void expect_failure(struct mux_link *l, struct mux_request request, enum mux_code code,
                           const char *why)
{
    struct mux_response response;
    assert_int_equal(mux_call(l, &request, &response), code);
    assert_true(strstr(response.reason, why) && !response.bytes);
}

static void a_call_says_why_it_failed(void **state)
{
    int pair[2];
    struct mux_link *l = dial(WAY_TCP, node);
    (void)state;
    expect_failure(
        l, (struct mux_request){REPEAT, .body = {body, 2}, .response_max = 1, .timeout_ms = PATIENT_MS},
        MUX_FAILED, "too long");
    expect_failure(l, (struct mux_request){NEVER, .timeout_ms = 1}, MUX_LOST, "timed out");
    mux_link_close(l);

    l = dial(WAY_TCP, caller);
    for (int i = 0; i < 2; i++)
        expect_failure(l, (struct mux_request){.timeout_ms = PATIENT_MS}, MUX_UNREACHED, "another key");
    mux_link_close(l);

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    l = mux_link_over(&(struct mux_link_options){.loop = &loop, .silence_ms = 30}, pair[0], true);
    expect_failure(l, (struct mux_request){.timeout_ms = PATIENT_MS}, MUX_LOST, "stopped responding");
    mux_link_close(l);
    uint8_t frames[64];
    assert_true(read(pair[1], frames, sizeof frames) >= 24 &&
                frames[16] == 6); /* a ping follows OPEN and FINISH */
    close(pair[1]);
}

static void a_link_that_is_not_read_is_congested_before_it_fails(void **state)
{
    int pair[2];
    (void)state;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    struct mux_link *l = mux_link_over(
        &(struct mux_link_options){.loop = &loop, .silence_ms = MUX_LINK_PATIENT}, pair[0], true);
    assert_false(mux_link_is_congested(l));
    while (!mux_link_is_congested(l)) {
        struct mux_stream *s = mux_link_open(l, NEVER, body, MUX_HEAD_MAX);
        assert_non_null(s);
        mux_close(s);
    }
    uv_run(&loop, UV_RUN_NOWAIT);
    assert_null(mux_link_failure(l));
    mux_link_close(l);
    close(pair[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_way_carries_streams),
                                       cmocka_unit_test(a_link_that_is_not_read_is_congested_before_it_fails),
                                       cmocka_unit_test(a_call_says_why_it_failed)};
    return cmocka_run_group_tests(tests, setup, teardown);
}
