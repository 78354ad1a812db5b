/* Two channels in memory, as from a gateway through a node to a guest. */
#include "net/mux/join.h"
#include "tests/support/random.h"
#include "tests/support/scratch.h"

#include <poll.h>
#include <sys/socket.h>

enum { CALLER, NODE_OUTER, NODE_INNER, GUEST, ENDS, STREAMS = 12, PERIOD = 251 };

static struct mux *ends[ENDS];
static struct mux_stream *accepted[STREAMS];
static unsigned accepted_cnt, joined_cnt;
static uint64_t seed = 1;
static uint8_t pattern[MUX_WINDOW_MAX + PERIOD];

static void on_joined(void *self)
{
    (void)self;
    joined_cnt--;
}

static void pass_on(void *self, struct mux_stream *s, uint8_t kind, const uint8_t *head, size_t len)
{
    joined_cnt += mux_join(s, mux_open(ends[NODE_INNER], kind, head, len), on_joined, self) != NULL;
}

static void keep(void *self, struct mux_stream *s, uint8_t kind, const uint8_t *head, size_t len)
{
    (void)self;
    assert_true(kind == 9 && len == MUX_HEAD_MAX && !memcmp(head, pattern, len));
    accepted[accepted_cnt++] = s;
}

static int setup(void **state)
{
    (void)state;
    accepted_cnt = 0;
    ends[CALLER] = mux_new(&(struct mux_options){.initiator = true});
    ends[NODE_OUTER] = mux_new(&(struct mux_options){.accept = pass_on, .streams_max = STREAMS});
    ends[NODE_INNER] = mux_new(&(struct mux_options){.initiator = true});
    ends[GUEST] = mux_new(&(struct mux_options){.accept = keep});
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (int i = 0; i < ENDS; i++) mux_free(ends[i], MUX_LOST, NULL);
    while (accepted_cnt) mux_close(accepted[--accepted_cnt]);
    return (int)joined_cnt;
}

/* Delivers all output, in pieces of any length and in any order of the ends. */
static void settle(void)
{
    for (unsigned idle = 0; idle != (1 << ENDS) - 1;) {
        const uint8_t *bytes;
        unsigned from = test_xorshift(&seed) % ENDS;
        size_t len = ends[from] && ends[from ^ 1] ? mux_output(ends[from], &bytes) : 0,
               most = (size_t)1 << test_xorshift(&seed) % 21;
        idle = len ? 0 : idle | 1u << from;
        if (!len) continue;
        assert_in_range(len, 1, 1 << 20);
        assert_true(mux_input(ends[from ^ 1], bytes, len < most ? len : most));
        mux_sent(ends[from], len < most ? len : most);
    }
}

static struct mux_stream *open_stream(void)
{
    struct mux_stream *s = mux_open(ends[CALLER], 9, pattern, MUX_HEAD_MAX);
    settle();
    return s;
}

struct flow {
    size_t total, written, read;
    bool stalled;
};

static void move_flow(void *self, struct mux_stream *s)
{
    struct flow *f = self;
    const uint8_t *bytes;
    size_t len = f->stalled ? 0 : mux_peek(s, &bytes);
    assert_true(!len || !memcmp(bytes, pattern + f->read % PERIOD, len));
    mux_consume(s, len);
    f->read += len;
    f->written += mux_write(s, pattern + f->written % PERIOD, f->total - f->written);
    if (f->written == f->total) mux_finish(s);
}

static void watchers_alone_move_all_data_past_a_stalled_stream(void **state)
{
    struct flow flows[STREAMS][2];
    struct mux_stream *opened[STREAMS];
    (void)state;
    for (int i = 0; i < STREAMS; i++) opened[i] = open_stream();
    for (int i = 0; i < STREAMS; i++)
        for (int side = 0; side < 2; side++) {
            flows[i][side] = (struct flow){
                .total = i ? test_xorshift(&seed) % MUX_WINDOW_MAX : MUX_WINDOW_MAX, .stalled = !i && side};
            mux_watch(side ? accepted[i] : opened[i], move_flow, &flows[i][side]);
            move_flow(&flows[i][side], side ? accepted[i] : opened[i]);
        }
    settle();
    assert_int_equal(mux_peek(accepted[0], NULL), MUX_WINDOW);
    assert_in_range(flows[0][0].written, MUX_WINDOW, 5 * MUX_WINDOW);
    for (int i = 1; i < STREAMS; i++) assert_true(mux_at_end(opened[i]) && mux_at_end(accepted[i]));
    flows[0][1].stalled = false;
    move_flow(&flows[0][1], accepted[0]);
    settle();
    for (int i = 0; i < STREAMS; i++) {
        assert_true(flows[i][0].read == flows[i][1].total && flows[i][1].read == flows[i][0].total);
        mux_close(opened[i]);
    }
    settle();
    assert_int_equal(joined_cnt + mux_stream_count(ends[NODE_OUTER]) + mux_stream_count(ends[NODE_INNER]), 0);
}

static void a_window_grows_and_short_writes_pass_a_full_channel(void **state)
{
    struct mux_stream *bulk = open_stream(), *brief = open_stream();
    (void)state;
    assert_int_equal(mux_write(bulk, pattern, sizeof pattern), MUX_WINDOW);
    settle();
    assert_int_equal(mux_write(bulk, pattern, sizeof pattern), 4 * MUX_WINDOW);
    assert_in_range(mux_room(brief), 1, 4096);
    assert_int_equal(mux_write(brief, "a", 1), 1);
    assert_int_equal(mux_room(brief), 0);
    assert_int_equal(mux_write(brief, pattern, sizeof pattern), MUX_WINDOW - 1);
    mux_close(bulk);
    mux_close(brief);
}

static void resets_carry_their_reason_after_the_data(void **state)
{
    struct mux_stream *opened[STREAMS + 1], *unwanted = mux_open(ends[GUEST], 1, NULL, 0);
    (void)state;
    assert_null(mux_open(ends[CALLER], 9, pattern, MUX_HEAD_MAX + 1));
    for (int i = 0; i <= STREAMS; i++) opened[i] = open_stream();
    assert_true(mux_code(opened[STREAMS]) == MUX_BUSY && mux_code(unwanted) == MUX_REFUSED);
    assert_int_equal(mux_write(accepted[0], "last", 4) + mux_write(opened[0], "late", 4), 8);
    mux_reset(accepted[0], MUX_UNAVAILABLE, "not\033[2J now");
    accepted[0] = unwanted;
    settle();
    assert_true(mux_code(opened[0]) == MUX_UNAVAILABLE && mux_peek(opened[0], NULL) == 4 &&
                !mux_write(opened[0], "x", 1));
    assert_string_equal(mux_reason(opened[0]), "not?[2J now");
    mux_free(ends[NODE_INNER], MUX_LOST, "it crashed");
    ends[NODE_INNER] = NULL;
    settle();
    assert_true(mux_code(opened[1]) == MUX_LOST && !joined_cnt);
    for (int i = 0; i <= STREAMS; i++) mux_close(opened[i]);
}

static void a_broken_rule_ends_the_channel(void **state)
{
    static const struct {
        uint8_t frames[24];
        size_t len, repeats;
        const char *why;
    } cases[] = {
        {{1, 0, 0, 0, 3}, 8, 1, "invalid number"},
        {{1, 0, 1, 16, 2}, 8, 1, "too long"},
        {{2, 0, 1, 0, 1}, 9, MUX_WINDOW + 1, "more than a stream allows"},
        {{4, 0, 0, 0, 1, 0, 0, 0, 2, 0, 1, 0, 1}, 17, 1, "more than a stream allows"},
        {{3, 0, 4, 0, 1, 0, 0, 0, 0, 0, 0, 0x40}, 12, 2, "invalid credit"},
        {{3, 0, 1, 0, 1}, 9, 1, "invalid credit"},
        {{99, 0, 0, 0, 1, 0, 0, 0, 6}, 16, MUX_OUTPUT_MAX / 8, "does not read"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct mux *m = mux_new(&(struct mux_options){.initiator = true});
        struct mux_stream *s = mux_open(m, 0, NULL, 0);
        size_t cnt = 1;
        while (cnt <= cases[i].repeats && mux_input(m, cases[i].frames, cases[i].len)) cnt++;
        assert_int_equal(cnt, cases[i].repeats);
        assert_non_null(strstr(mux_failure(m), cases[i].why));
        mux_free(m, MUX_LOST, NULL);
        mux_close(s);
    }
}

static void a_pump_passes_half_closes(void **state)
{
    int pair[2];
    char text[8];
    struct mux_stream *s = open_stream();
    (void)state;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    struct mux_pump pump = {.stream = accepted[--accepted_cnt], .fd = pair[0]};
    assert_int_equal(mux_write(s, "ask", 3), 3);
    mux_finish(s);
    settle();
    assert_int_equal(mux_pump(&pump, false), POLLIN);
    assert_int_equal(read(pair[1], text, sizeof text), 3);
    assert_int_equal(read(pair[1], text, sizeof text), 0);
    assert_int_equal(write(pair[1], pattern, MUX_WINDOW + 1), MUX_WINDOW + 1);
    close(pair[1]);
    assert_int_equal(mux_pump(&pump, true), 0);
    settle();
    assert_int_equal(mux_pump(&pump, true), POLLIN);
    assert_int_equal(mux_pump(&pump, true), MUX_PUMP_DONE);
    settle();
    assert_false(mux_is_finished(s));
    mux_consume(s, MUX_WINDOW);
    settle();
    assert_true(mux_peek(s, NULL) == 1 && mux_is_closed(s) && !mux_code(s));
    mux_close(s);
    close(pair[0]);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(watchers_alone_move_all_data_past_a_stalled_stream),
        TEST(a_window_grows_and_short_writes_pass_a_full_channel),
        TEST(resets_carry_their_reason_after_the_data),
        TEST(a_broken_rule_ends_the_channel),
        TEST(a_pump_passes_half_closes),
    };
    if (getenv("DSDN_SEED")) seed = strtoull(getenv("DSDN_SEED"), NULL, 10) | UINT64_C(1) << 63;
    print_message("seed %s\n", getenv("DSDN_SEED") ? getenv("DSDN_SEED") : "not set");
    for (size_t i = 0; i < sizeof pattern; i++) pattern[i] = (uint8_t)(i % PERIOD);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
