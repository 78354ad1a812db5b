/* An upload keeps the faster of two holders, and a slow line costs few trials. */
#include "sinks/transfer/pace.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { FAST_MS = 20, SLOW_MS = 2000, LEAVES = 4000 }; /* a leaf at about 100 and 1 Mbit/s */

static struct line_pace line;
static uint64_t now_ms = 1;
static unsigned changes;

/* Returns the seconds that it takes.  The holders do not copy from each other. */
static uint64_t upload(uint32_t leaves, uint64_t first_ms, uint64_t second_ms)
{
    struct pace pace = {0};
    uint32_t there[2] = {0, 0};
    uint64_t begun_ms = now_ms;
    for (changes = 0; there[changes % 2] < leaves;) {
        now_ms += changes % 2 ? second_ms : first_ms;
        uint32_t has = ++there[changes % 2];
        changes += pace_advise(&pace, &line, has, leaves, now_ms) != PACE_STAY;
    }
    return (now_ms - begun_ms) / 1000;
}

static int forget_line(void **state)
{
    (void)state;
    line = (struct line_pace){0};
    return 0;
}

static void a_slow_holder_costs_seconds(void **state)
{
    (void)state;
    assert_true(upload(LEAVES, FAST_MS, SLOW_MS) == 88 && changes == 2);
    assert_true(upload(LEAVES, FAST_MS, SLOW_MS) == 80 && changes == 0);
    assert_true(upload(LEAVES, SLOW_MS, FAST_MS) == 88 && changes == 1);
}

static void a_short_upload_stays(void **state)
{
    (void)state;
    assert_true(upload(15, SLOW_MS, FAST_MS) == 30 && changes == 0);
}

static void a_slow_line_is_tested_every_ten_minutes(void **state)
{
    (void)state;
    assert_in_range(upload(300, SLOW_MS, SLOW_MS), 600, 610);
    assert_int_equal(changes, 1);
    now_ms += 600000;
    assert_in_range(upload(LEAVES / 4, SLOW_MS, SLOW_MS), 2000, 2040);
    assert_int_equal(changes, 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_slow_holder_costs_seconds, forget_line),
        cmocka_unit_test_setup(a_short_upload_stays, forget_line),
        cmocka_unit_test_setup(a_slow_line_is_tested_every_ten_minutes, forget_line)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
