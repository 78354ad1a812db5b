/* A relay on socket pairs and under an exact clock: the formats, deadlines and limits of
 * docs/formats/relays.md. The callers' addresses are only stated. */
#include "net/clock.h"
#include "net/link/circuit.h"
#include "net/link/relay.h"
#include "tests/support/scratch.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

enum { OPEN = -1, CLOSED = 0, KNOWN = 1 << 15 /* in the number of a host */, HELLO_LEN = 62 };

static const uint8_t opening[34 + HELLO_LEN] = {1, 1,  [34] = 22, 3,   1,   0,   57,  1,  0,
                                                0, 53, [81] = 0,  13,  0,   16,  0,   9,  0,
                                                7, 6,  'd',       's', 'd', 'n', '/', '1'};
static const uint8_t record[6] = {23, 3, 3, 0, 1, 'x'};
static uv_loop_t loop;
static struct relay *relay;
static uint64_t now_ms = 1000000;
static uint8_t token[32];
static struct ip_port last_caller;
static int fds[300], fd_cnt;

uint64_t clock_ticks(void)
{
    return now_ms;
}

/* Node 0 has no reservation. */
static bool on_call(void *self, const uint8_t node[32], const uint8_t given[32], const struct ip_port *caller)
{
    (void)self;
    last_caller = *caller;
    memcpy(token, given, 32);
    return node[31];
}

static bool is_known(void *self, const struct ip_port *from)
{
    (void)self;
    return dsdn_load16(from->ip + 14) & KNOWN;
}

static int set_up(void **state)
{
    (void)state;
    if (uv_loop_init(&loop)) return 1;
    relay =
        relay_new(&(struct relay_options){.loop = &loop, .mbit = 1, .call = on_call, .is_known = is_known});
    return !relay;
}

static int tear_down(void **state)
{
    (void)state;
    relay_free(relay);
    while (fd_cnt) close(fds[--fd_cnt]);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

static void fire_timer(uv_handle_t *handle, void *unused)
{
    (void)unused;
    if (handle->type == UV_TIMER && uv_is_active(handle))
        ((uv_timer_t *)handle)->timer_cb((uv_timer_t *)handle);
}

static void pass(uint64_t ms)
{
    for (int i = 0; i < 4; i++) (void)uv_run(&loop, UV_RUN_NOWAIT);
    now_ms += ms;
    uv_walk(&loop, fire_timer, NULL);
}

static void say(int fd, const uint8_t *bytes, size_t len)
{
    assert_int_equal(send(fd, bytes, len, MSG_NOSIGNAL), len);
}

static int arrive(int host, const uint8_t *bytes, size_t len)
{
    struct ip_port from = {.ip = {[10] = 0xff, 0xff, 198, 18}, .port = 1};
    int pair[2];
    dsdn_store16(from.ip + 14, (uint16_t)host);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    say(pair[0], bytes, len);
    relay_accept(relay, pair[1], &from);
    return fds[fd_cnt++] = pair[0];
}

static int call(int host, int node)
{
    uint8_t bytes[sizeof opening];
    memcpy(bytes, opening, sizeof opening);
    bytes[33] = (uint8_t)node;
    return arrive(host, bytes, sizeof bytes);
}

static int answer(void)
{
    uint8_t bytes[34] = {1, 2};
    memcpy(bytes + 2, token, 32);
    return arrive(0, bytes, sizeof bytes);
}

/* The number of bytes that have arrived, or else OPEN or CLOSED. */
static ssize_t received(int fd)
{
    static uint8_t bytes[1 << 17];
    return recv(fd, bytes, sizeof bytes, 0);
}

/* The reason of a refusal, or else OPEN or CLOSED. */
static ssize_t refusal(int fd)
{
    uint8_t bytes[2];
    ssize_t len = recv(fd, bytes, 2, 0);
    return len == 2 && bytes[0] == 1 ? bytes[1] : len;
}

static void an_opening_is_checked_field_by_field(void **state)
{
    static const uint16_t cases[][3] = {/* offset, byte, length */
                                        {0, 1, 96},  {0, 2, 0},   {1, 0, 0},   {1, 2, 34},   {1, 3, 0},
                                        {34, 23, 0}, {35, 2, 0},  {38, 56, 0}, {38, 58, 97}, {39, 2, 0},
                                        {42, 54, 0}, {82, 14, 0}, {84, 17, 0}, {86, 10, 0},  {88, 8, 0},
                                        {89, 5, 0},  {95, '2', 0}};
    uint8_t bytes[sizeof opening + 1] = {0};
    (void)state;
    for (size_t len = 0; len < sizeof opening; len++)
        assert_int_equal(circuit_opening_len(opening, len), len < 34 ? 34 : len < 39 ? 39 : 96);
    for (size_t i = 0; i < COUNT(cases); i++) {
        memcpy(bytes, opening, sizeof opening);
        bytes[cases[i][0]] = (uint8_t)cases[i][1];
        if (circuit_opening_len(bytes, sizeof opening) != cases[i][2]) fail_msg("case %zu", i);
    }
    memcpy(bytes, opening, sizeof opening);
    bytes[38]++, bytes[42]++, bytes[82]++, bytes[86]++, bytes[88]++; /* a second protocol */
    assert_int_equal(circuit_opening_len(bytes, sizeof bytes), 0);
    bytes[37] = 2043 >> 8, bytes[38] = 2043 & 0xff;
    assert_int_equal(circuit_opening_len(bytes, 39), 34 + 2048);
    bytes[38]++;
    assert_int_equal(circuit_opening_len(bytes, 39), 0);
}

static void only_tls_records_pass_wherever_they_are_cut(void **state)
{
    static const struct {
        uint8_t head[5];
        bool passes;
    } cases[] = {{{20, 3, 3, 0, 1}, true},  {{23, 3, 1, 65, 0}, true}, {{19, 3, 3, 0, 1}, false},
                 {{24, 3, 3, 0, 1}, false}, {{23, 2, 3, 0, 1}, false}, {{23, 3, 3, 0, 0}, false},
                 {{23, 3, 3, 65, 1}, false}};
    uint8_t bytes[12] = {23, 3, 3, 0, 2};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        for (size_t cut = 0; cut < sizeof bytes; cut++) {
            struct circuit_records r = {.left = 0};
            memcpy(bytes + 7, cases[i].head, 5);
            assert_true(circuit_records_pass(&r, bytes, cut));
            assert_int_equal(circuit_records_pass(&r, bytes + cut, sizeof bytes - cut), cases[i].passes);
        }
}

static void an_opening_and_its_answer_have_five_seconds(void **state)
{
    int unfinished = arrive(1, opening, 40), late = arrive(1, opening, 40), unanswered = call(1, 1);
    (void)state;
    pass(4999);
    say(late, opening + 40, sizeof opening - 40);
    assert_true(refusal(unfinished) == OPEN && refusal(unanswered) == OPEN);
    pass(1);
    assert_true(refusal(late) == 1 && refusal(unanswered) == 3 && refusal(unfinished) == 4);
    assert_true(relay_counters(relay)->refused == 3 && !relay_counters(relay)->open);
}

static void a_token_counts_once_and_only_in_full(void **state)
{
    (void)state;
    call(1, 1);
    token[31] ^= 1;
    assert_int_equal(received(answer()), CLOSED);
    token[31] ^= 1;
    assert_int_equal(received(answer()), HELLO_LEN);
    assert_int_equal(received(answer()), CLOSED);
    assert_true(relay_counters(relay)->joined == 1 && relay_counters(relay)->open == 1);
}

static void a_quiet_circuit_lasts_two_minutes_or_ten_seconds_if_half_closed(void **state)
{
    (void)state;
    for (int half_closed = 0; half_closed < 2; half_closed++) {
        const uint64_t limit_ms = half_closed ? 10000 : 120000;
        int caller = call(1, 1);
        pass(1000);
        int node = answer();
        if (half_closed) shutdown(caller, SHUT_WR);
        pass(limit_ms - 1);
        assert_int_equal(received(node), HELLO_LEN);
        assert_int_equal(received(node), half_closed ? CLOSED : OPEN);
        say(node, record, sizeof record);
        pass(limit_ms - 1);
        assert_int_equal(received(caller), sizeof record);
        assert_int_equal(received(caller), OPEN);
        pass(1);
        assert_int_equal(received(caller), CLOSED);
    }
    assert_int_equal(relay_counters(relay)->bytes, 2 * sizeof record);
}

static void bytes_pass_at_the_rate_after_a_burst_of_250_ms(void **state)
{
    static const uint8_t full[5 + 16384] = {23, 3, 3, 64, 0};
    int caller = call(1, 1), node = answer();
    (void)state;
    for (int i = 0; i < 4; i++) say(node, full, sizeof full);
    pass(0);
    ssize_t burst = received(caller);
    assert_in_range(burst, 250 * 125, 250 * 125 + 4096);
    pass(200);
    assert_in_range(burst + received(caller), 450 * 125, 450 * 125 + 4096);
}

static void a_stranger_calls_twenty_times_a_second(void **state)
{
    (void)state;
    for (int i = 0; i <= 20; i++) {
        assert_int_equal(refusal(call(1, 0)), i < 20 ? 1 : 2);
        assert_int_equal(refusal(call(KNOWN, 0)), 1);
    }
    pass(49);
    assert_int_equal(refusal(call(1, 0)), 2);
    pass(1);
    assert_int_equal(refusal(call(1, 0)), 1);
}

static void only_strangers_are_evicted_and_the_quietest_first(void **state)
{
    int active = call(1, 9), node = answer(), quiet = call(2, 9);
    (void)state;
    pass(1);
    say(node, record, sizeof record);
    pass(0);
    assert_int_equal(received(active), sizeof record);
    for (int i = 0; i < 64; i++) assert_int_equal(refusal(call(KNOWN, 1)), OPEN);
    assert_int_equal(refusal(call(KNOWN, 2)), 2);     /* the limit of an address */
    assert_int_equal(refusal(call(KNOWN + 1, 1)), 2); /* of a node */
    for (int i = 64; i < 256; i++) {
        assert_int_equal(refusal(call(KNOWN + i / 64, 1 + i / 64)), OPEN);
        assert_int_equal(received(quiet), i < 254 ? OPEN : CLOSED);
        assert_int_equal(received(active), i < 255 ? OPEN : CLOSED);
    }
    assert_int_equal(refusal(call(3, 9)), 2);
}

static void an_opening_may_come_in_pieces_but_must_be_complete(void **state)
{
    int cut = arrive(1, opening, 40), foreign = arrive(1, opening, 34),
        node = arrive(1, (const uint8_t[]){1, 2}, 2);
    (void)state;
    call(1, 1);
    shutdown(cut, SHUT_WR);
    say(foreign, record, sizeof record);
    say(node, token, 32);
    pass(0);
    assert_true(refusal(cut) == 4 && refusal(foreign) == 4 && received(node) == HELLO_LEN);
    assert_true(relay_counters(relay)->refused == 2 && relay_counters(relay)->open == 1);
}

static void a_call_outlasts_an_answer_that_cannot_receive(void **state)
{
    int deaf = arrive(1, (const uint8_t[]){1, 2}, 2), caller = call(1, 1);
    (void)state;
    shutdown(deaf, SHUT_RD);
    say(deaf, token, 32);
    pass(0);
    assert_true(!relay_counters(relay)->joined && refusal(caller) == OPEN);
    assert_int_equal(received(answer()), HELLO_LEN);
}

static void a_circuit_lasts_ten_seconds_after_the_node_has_finished(void **state)
{
    (void)state;
    call(1, 1);
    shutdown(answer(), SHUT_WR);
    pass(9999);
    assert_int_equal(relay_counters(relay)->open, 1);
    pass(1);
    assert_int_equal(relay_counters(relay)->open, 0);
}

static void nothing_is_lost_to_throttling_or_a_full_receiver(void **state)
{
    static const uint8_t full[5 + 16384] = {23, 3, 3, 64, 0};
    int caller = call(1, 1), node = answer();
    const int ends[2] = {caller, node};
    uint64_t sent = 0, taken = 0;
    (void)state;
    assert_int_equal(received(node), HELLO_LEN);
    for (int from = 0; from < 2; from++) {
        for (int i = 0; i < 3; i++, sent += sizeof full) say(ends[from], full, sizeof full);
        pass(120000); /* waiting for the rate is not idleness */
        for (; relay_counters(relay)->bytes == sent; sent += sizeof full) {
            say(ends[from], full, sizeof full);
            pass(1000);
        }
        for (ssize_t len; (len = received(ends[!from])) > 0; pass(1000)) taken += (uint64_t)len;
        assert_true(taken == sent && relay_counters(relay)->open == 1);
    }
}

static void without_a_list_everybody_is_a_stranger(void **state)
{
    (void)state;
    relay_free(relay);
    relay = relay_new(&(struct relay_options){.loop = &loop, .call = on_call});
    for (int i = 0; i <= 20; i++) assert_int_equal(refusal(call(KNOWN, 0)), i < 20 ? 1 : 2);
}

static void a_node_is_told_the_caller_and_a_new_token(void **state)
{
    uint8_t before[32];
    (void)state;
    call(1, 1);
    memcpy(before, token, 32);
    call(2, 1);
    assert_true(last_caller.ip[14] == 2 && last_caller.port == 1);
    for (size_t at = 0; at < 32; at += 8) assert_memory_not_equal(before + at, token + at, 8);
}

static void a_reset_by_one_end_closes_the_other(void **state)
{
    int caller = call(1, 1);
    (void)state;
    (void)answer();
    pass(0);
    close(fds[--fd_cnt]); /* with the hello unread */
    pass(0);
    assert_int_equal(received(caller), CLOSED);
    shutdown(caller, SHUT_WR);
    pass(0);
    assert_true(!relay_counters(relay)->open && !uv_run(&loop, UV_RUN_NOWAIT));
}

static void of_equally_quiet_strangers_the_first_is_evicted(void **state)
{
    int first = call(1, 1), second = call(2, 1);
    (void)state;
    for (int i = 2; i <= RELAY_NODE_CIRCUITS; i++) call(KNOWN, 1);
    assert_true(received(first) == CLOSED && received(second) == OPEN);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(an_opening_is_checked_field_by_field),
                                       TEST(only_tls_records_pass_wherever_they_are_cut),
                                       TEST(an_opening_and_its_answer_have_five_seconds),
                                       TEST(a_token_counts_once_and_only_in_full),
                                       TEST(a_quiet_circuit_lasts_two_minutes_or_ten_seconds_if_half_closed),
                                       TEST(bytes_pass_at_the_rate_after_a_burst_of_250_ms),
                                       TEST(a_stranger_calls_twenty_times_a_second),
                                       TEST(only_strangers_are_evicted_and_the_quietest_first),
                                       TEST(an_opening_may_come_in_pieces_but_must_be_complete),
                                       TEST(a_call_outlasts_an_answer_that_cannot_receive),
                                       TEST(a_circuit_lasts_ten_seconds_after_the_node_has_finished),
                                       TEST(nothing_is_lost_to_throttling_or_a_full_receiver),
                                       TEST(without_a_list_everybody_is_a_stranger),
                                       TEST(a_node_is_told_the_caller_and_a_new_token),
                                       TEST(a_reset_by_one_end_closes_the_other),
                                       TEST(of_equally_quiet_strangers_the_first_is_evicted)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
