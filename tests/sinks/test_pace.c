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

/* What one holder does in upload_watched. */
struct holder {
    uint64_t leaf_ms;
    uint32_t pause_at; /* this leaf takes PAUSE_MS longer, once; 0: none */
    uint32_t there;
};

enum { STEP_MS = 10, EXPLAINED_MS = 500, PAUSE_MS = 1000 };

/* Like upload, for a caller that also reports silence.  Returns the milliseconds. */
static uint64_t upload_watched(uint32_t leaves, struct holder first, struct holder second)
{
    struct pace pace = {0};
    struct holder *h = &first;
    const uint64_t begun_ms = now_ms;
    changes = 0;
    for (uint64_t silent_ms = STEP_MS; h->there < leaves; silent_ms += STEP_MS) {
        now_ms += STEP_MS;
        if (silent_ms >= h->leaf_ms + (h->there + 1 == h->pause_at ? PAUSE_MS : 0)) {
            h->there++;
            silent_ms = 0;
        }
        enum pace_advice advice = pace_advise(&pace, &line, h->there, leaves, now_ms);
        if (advice == PACE_STAY && silent_ms > EXPLAINED_MS)
            advice = pace_advise_on_silence(&pace, &line, h->there, leaves, silent_ms, now_ms);
        if (advice == PACE_STAY) continue;
        h->pause_at = 0;
        h = ++changes % 2 ? &second : &first;
        silent_ms = 0;
    }
    return now_ms - begun_ms;
}

static const struct holder fast = {.leaf_ms = FAST_MS}, slow = {.leaf_ms = SLOW_MS};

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

static void a_silent_holder_costs_half_a_second(void **state)
{
    (void)state;
    assert_in_range(upload_watched(400, slow, fast), 8000, 8600);
    assert_int_equal(changes, 1);
    assert_in_range(upload_watched(LEAVES, fast, slow), 80000, 85600); /* the second gets a trial */
    assert_int_equal(changes, 2);
}

static void a_pause_does_not_lose_what_a_holder_has(void **state)
{
    const struct holder pausing = {.leaf_ms = FAST_MS, .pause_at = 900};
    (void)state;
    assert_in_range(upload_watched(1000, pausing, fast), 20000, 25600);
    assert_int_equal(changes, 2);
    assert_in_range(upload_watched(1000, pausing, slow), 20000, 21100);
    assert_int_equal(changes, 2);
}

static void silence_on_a_slow_line_costs_two_changes(void **state)
{
    (void)state;
    assert_true(upload_watched(14, slow, slow) == 28000 && changes == 0);
    assert_in_range(upload_watched(280, slow, slow), 560000, 570000);
    assert_in_range(changes, 3, 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_slow_holder_costs_seconds, forget_line),
        cmocka_unit_test_setup(a_silent_holder_costs_half_a_second, forget_line),
        cmocka_unit_test_setup(a_pause_does_not_lose_what_a_holder_has, forget_line),
        cmocka_unit_test_setup(silence_on_a_slow_line_costs_two_changes, forget_line),
        cmocka_unit_test_setup(a_short_upload_stays, forget_line),
        cmocka_unit_test_setup(a_slow_line_is_tested_every_ten_minutes, forget_line)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
