/* The buffers and budgets of a QUIC stream (docs/formats/transports.md, "Limits").  A build without QUIC
 * lacks stream.c, so its source is included. */
#include "net/link/quic/stream.c" /* NOLINT(bugprone-suspicious-include) */

#include "tests/support/scratch.h"

enum { KIB = 1024, MIB = 1024 * KIB, PERIOD = 251 };

static struct stream_budget budget;
static struct stream stream;
static int owner;
static uint8_t pattern[64 * KIB + PERIOD], scratch[64 * KIB];

static int set_up(void **state)
{
    int pair[2];
    (void)state;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair)) return 1;
    for (size_t i = 0; i < sizeof pattern; i++) pattern[i] = (uint8_t)(i % PERIOD);
    budget = (struct stream_budget){.held = 0};
    stream = (struct stream){.fd = pair[0], .writable = true};
    owner = pair[1];
    quic_stream_start(&stream, &budget);
    return 0;
}

/* The stream returns all that it took. */
static int tear_down(void **state)
{
    (void)state;
    quic_stream_close(&stream);
    return close(owner) || budget.stream_cnt || budget.granted || budget.held;
}

/* Returns the credit for 64 KiB. */
static size_t deliver(void)
{
    assert_true(quic_stream_received(&stream, pattern, sizeof scratch));
    size_t credit = quic_stream_deliver(&stream);
    assert_int_equal(recv(owner, scratch, sizeof scratch, 0), sizeof scratch);
    assert_true(!memcmp(scratch, pattern, sizeof scratch) && !stream.in.first);
    return credit;
}

static void the_window_follows_its_share_of_the_budget(void **state)
{
    static const size_t cases[][3] = {/* other streams, what they were granted, the window */
                                      {23, 0, 128 * KIB + MIB / 2},
                                      {1, 12 * MIB, 128 * KIB},
                                      {1, 11 * MIB, 128 * KIB + MIB},
                                      {0, 0, 6 * MIB}};
    size_t window = 128 * KIB;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        budget.stream_cnt += cases[i][0];
        budget.granted += cases[i][1];
        for (; window < cases[i][2]; window += 64 * KIB) assert_int_equal(deliver(), 128 * KIB);
        for (; window > cases[i][2]; window -= 64 * KIB) assert_int_equal(deliver(), 0);
        assert_int_equal(deliver(), 64 * KIB);
        budget.stream_cnt -= cases[i][0];
        budget.granted -= cases[i][1];
    }
}

static void input_waits_for_a_slow_owner_but_not_for_one_that_left(void **state)
{
    (void)state;
    while (stream.writable) {
        assert_true(quic_stream_received(&stream, pattern, sizeof pattern));
        (void)quic_stream_deliver(&stream);
    }
    assert_true(stream.in.len && !stream.discards);
    shutdown(owner, SHUT_RD);
    stream.writable = true;
    assert_true(!quic_stream_deliver(&stream) && !stream.in.len);
}

static void unacknowledged_bytes_stop_the_owner_when_the_budget_is_spent(void **state)
{
    struct iovec parts[2];
    size_t sent = 0;
    (void)state;
    budget.held = 12 * MIB;
    for (size_t written = 0; written < 160 * KIB; written += 32 * KIB) {
        assert_int_equal(send(owner, pattern + written % PERIOD, 32 * KIB, 0), 32 * KIB);
        for (stream.readable = true; quic_stream_unsent(&stream, parts); sent += KIB) {
            assert_true(parts[0].iov_len >= KIB && !memcmp(parts[0].iov_base, pattern + sent % PERIOD, KIB));
            quic_stream_sent(&stream, KIB);
        }
    }
    budget.held -= 12 * MIB;
    assert_true(sent == 128 * KIB && budget.held == sent && !stream.at_end);
    quic_stream_acknowledged(&stream, 100 * KIB);
    assert_true(quic_stream_unsent(&stream, parts) == 1 && budget.held == 60 * KIB);
    quic_stream_sent(&stream, 32 * KIB);
    shutdown(owner, SHUT_WR);
    assert_true(!quic_stream_unsent(&stream, parts) && stream.at_end);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(the_window_follows_its_share_of_the_budget),
                                       TEST(input_waits_for_a_slow_owner_but_not_for_one_that_left),
                                       TEST(unacknowledged_bytes_stop_the_owner_when_the_budget_is_spent)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
