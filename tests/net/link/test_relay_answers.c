/* link: --wrap=relay_connect --wrap=listener_adopt */
/* The called node's connections to a relay, as socket pairs. */
#include "net/link/circuit.h"
#include "net/link/relay.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

static const uint8_t relay[32] = {1}, token[32] = {2};
static const struct ip_port address = {.port = 3}, caller = {.port = 4};
static int ends[RELAY_NODE_CIRCUITS + 3], end_cnt, adopted_cnt;

INSTEAD(int, relay_connect, (const struct ip_port *to))
{
    int pair[2];
    assert_true(ip_equal(to, &address));
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    ends[end_cnt++] = pair[1];
    return pair[0];
}

INSTEAD(void, listener_adopt, (struct listener * l, const struct connection_stream *stream))
{
    (void)l;
    assert_true(ip_equal(&stream->remote.address, &caller) && stream->remote.way == WAY_RELAY);
    assert_memory_equal(stream->remote.relay, relay, 32);
    close(stream->fd);
    adopted_cnt++;
}

static void displaced_failed_and_cancelled_answers_do_not_reach_the_listener(void **state)
{
    uv_loop_t loop;
    struct relay_answers answers = {.loop = &loop};
    uint8_t head[CIRCUIT_HEAD_LEN];
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    for (int i = 0; i <= RELAY_NODE_CIRCUITS; i++) relay_answer(&answers, relay, &address, token, &caller);
    shutdown(ends[RELAY_NODE_CIRCUITS], SHUT_RD);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    for (int i = 0; i < 2; i++) relay_answer(&answers, relay, &address, token, &caller);
    relay_answers_close(&answers);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(adopted_cnt, RELAY_NODE_CIRCUITS - 1);
    for (int i = 0; i < end_cnt; i++) {
        assert_int_equal(read(ends[i], head, sizeof head), i && i < RELAY_NODE_CIRCUITS ? sizeof head : 0);
        close(ends[i]);
    }
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(displaced_failed_and_cancelled_answers_do_not_reach_the_listener),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
