/* When a follower is far behind, and how long it will be (backlog.h). */
#include "tests/support/scratch.h"

#include "services/host/backlog.h"

enum { BLOCK_MS = 2600, HEAD = 100000 };

static struct host_backlog b;
static struct backlog_view view;

static int set_up(void **unused)
{
    (void)unused;
    b = (struct host_backlog){};
    view = (struct backlog_view){
        .want = 1, .head = HEAD, .is_behind = true, .now_ms = 5000, .time_ms = (uint64_t)HEAD * BLOCK_MS};
    return 0;
}

static void read_heights(uint64_t cnt, uint64_t ms)
{
    for (; cnt; cnt--, view.want++)
        backlog_note(&b, &(struct dsdn_da_height){.height = view.want, .time_ms = view.want * BLOCK_MS});
    view.now_ms += ms;
    backlog_judge(&b, &view);
}

static void it_lasts_until_64_heights_before_the_head(void **unused)
{
    (void)unused;
    read_heights(0, 0);
    assert_int_equal(b.head, HEAD);
    view.head = 0; /* the peer has gone */
    read_heights(HEAD - 65, 1000);
    assert_true(b.head == HEAD && b.seconds_left);
    read_heights(1, 0);
    assert_true(!b.head && !b.seconds_left);
}

static void a_claim_counts_as_far_as_the_chain_can_have_grown(void **unused)
{
    (void)unused;
    view.is_claim = true;
    view.head = INT64_MAX;
    read_heights(10, 0);
    assert_int_equal(b.head, 0);
    read_heights(100, 0);
    assert_int_equal(b.head, HEAD);
    read_heights(HEAD - 150, 0);
    assert_int_equal(b.head, 0);
}

/* The chain has halted, so its age says too much. */
static void a_follower_that_is_current_is_not_far_behind(void **unused)
{
    (void)unused;
    read_heights(100, 0);
    view.is_behind = false;
    read_heights(0, 0);
    assert_int_equal(b.head, 0);
}

static void the_time_left_follows_the_rate(void **unused)
{
    (void)unused;
    read_heights(0, 0);
    assert_int_equal(b.seconds_left, 0);
    for (int i = 0; i < 100; i++) read_heights(100, 100);
    assert_in_range(b.seconds_left, 90, 91);
    for (int i = 0; i < 1000; i++) read_heights(10, 100);
    assert_in_range(b.seconds_left, 795, 801);
    for (int i = 0; i < 60; i++) read_heights(0, 1000);
    assert_true(b.head && !b.seconds_left);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(it_lasts_until_64_heights_before_the_head, set_up),
        cmocka_unit_test_setup(a_claim_counts_as_far_as_the_chain_can_have_grown, set_up),
        cmocka_unit_test_setup(a_follower_that_is_current_is_not_far_behind, set_up),
        cmocka_unit_test_setup(the_time_left_follows_the_rate, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
