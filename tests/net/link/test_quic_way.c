/* link: --wrap=quic_dial */
/* The caller's side of hole punching.  Socket pairs stand in for QUIC connections. */
#include "net/clock.h"
#include "net/link/private.h"
#include "net/link/punch.h"
#include "net/link/quic.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

static const uint8_t public_node[PUNCH_ADDRESS_LEN] = {[10] = 0xff, 0xff, 192, 0, 2, 9, 2, 1};
static const uint8_t private_node[PUNCH_ADDRESS_LEN] = {[10] = 0xff, 0xff, 10, 0, 0, 9, 2, 1};
static uint64_t now_ms = 1000000;
static void *shared;
static struct way_request request = {.address = {{[10] = 0xff, 0xff, 192, 0, 2, 1}, 1},
                                     .key = {7},
                                     .protocol = CONNECTION_RPC,
                                     .shared = &shared};
static struct {
    char address[IP_TEXT_CAP];
    enum connection_protocol protocol;
    int fd;
} dialled = {.fd = -1};

uint64_t clock_ticks(void)
{
    return now_ms;
}

INSTEAD(int, quic_dial,
        (const struct ip_port *address, enum connection_protocol protocol, struct identity *identity,
         struct connection **c, ERROR))
{
    int pair[2];
    *c = NULL;
    if (call_fails("quic_dial", why)) return DSDN_E_IO;
    if (dialled.fd >= 0) close(dialled.fd);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    (void)ip_format(address, dialled.address);
    dialled.protocol = protocol;
    dialled.fd = pair[1];
    (void)identity;
    *c = connection_accept(&(struct connection_stream){.fd = pair[0], .remote.key = {1}}, NULL, 0);
    return 0;
}

/* Runs an attempt through the relay with this key, which names `node` byte by byte.  Returns why it failed,
 * or "". */
static const char *attempt(uint8_t relay, const uint8_t *node)
{
    struct way_step step = {.why = ""};
    const char *why;
    request.relay[0] = relay;
    void *a = quic_way.start(&request, &why);
    assert_int_equal(dialled.protocol, relay ? CONNECTION_PUNCH : CONNECTION_RPC);
    for (size_t at = 0; quic_way.advance(a, &step) == CONNECTION_WANTS_READ; at++) {
        assert_true(at <= PUNCH_ADDRESS_LEN);
        if (!node)
            shutdown(dialled.fd, SHUT_WR);
        else if (at < PUNCH_ADDRESS_LEN)
            assert_int_equal(write(dialled.fd, node + at, 1), 1);
    }
    connection_close(step.connection);
    quic_way.end(a);
    return step.why;
}

static void expect_pause(uint64_t minutes)
{
    now_ms += minutes * 60000 - 1;
    assert_false(punch_is_due(shared, request.key));
    assert_true(punch_is_due(shared, (const uint8_t[32]){7, 1}));
    now_ms++;
    assert_true(punch_is_due(shared, request.key));
}

static void each_failure_doubles_the_pause_and_a_success_ends_it(void **state)
{
    (void)state;
    assert_string_equal(attempt(0, NULL), "");
    assert_true(punch_is_due(shared, request.key));
    assert_string_equal(attempt(2, NULL), "another key answers at its relay");
    assert_string_equal(attempt(1, NULL), "its relay cannot arrange hole punching");
    expect_pause(5);
    assert_string_equal(attempt(1, private_node), "its relay named an unusable address");
    expect_pause(10);
    (void)attempt(1, NULL);
    assert_string_equal(attempt(1, public_node), "");
    assert_string_equal(dialled.address, "192.0.2.9:258");
    assert_true(dialled.protocol == CONNECTION_RPC && punch_is_due(shared, request.key));
    (void)attempt(1, NULL);
    expect_pause(5);
    quic_way.release(shared);
}

static void the_pause_has_a_limit_and_another_key_starts_afresh(void **state)
{
    const char *why;
    (void)state;
    shared = NULL;
    fail_call(1, DSDN_E_IO);
    assert_true(!quic_way.start(&request, &why) && strstr(why, "descriptors"));
    for (int i = 0; i <= PUNCH_PAUSE_DOUBLINGS + 2; i++) {
        fail_call(2, DSDN_E_IO);
        assert_string_equal(attempt(1, public_node), "no memory or descriptors for QUIC");
        expect_pause(UINT64_C(5) << (i < PUNCH_PAUSE_DOUBLINGS ? i : PUNCH_PAUSE_DOUBLINGS));
    }
    request.key[31] = 1;
    struct way_step step;
    void *a = quic_way.start(&request, &why);
    shutdown(dialled.fd, SHUT_RD);
    assert_int_equal(quic_way.advance(a, &step), CONNECTION_FAILED);
    assert_string_equal(step.why, "Broken pipe");
    quic_way.end(a);
    expect_pause(5);
    quic_way.release(shared);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_failure_doubles_the_pause_and_a_success_ends_it),
        cmocka_unit_test(the_pause_has_a_limit_and_another_key_starts_afresh),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
