/* The delay before a retry doubles up to its maximum, and never overflows. */
#include "net/backoff.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void doubles_up_to_the_maximum(void **state)
{
    static const uint64_t expected[] = {500, 1000, 2000, 4000, 5001, 5001};
    uint64_t delay_ms = 0;
    (void)state;
    for (uint32_t i = 0; i < sizeof expected / sizeof *expected; i++) {
        delay_ms = backoff_next(delay_ms, 500, 5001);
        assert_int_equal(delay_ms, expected[i]);
        assert_int_equal(backoff_after(i + 1, 500, 5001), expected[i]);
    }
}

static void limits(void **state)
{
    (void)state;
    assert_int_equal(backoff_after(0, 500, 5000), 500);
    assert_int_equal(backoff_after(1, 9000, 5000), 5000);
    assert_true(backoff_after(UINT32_MAX, 3, UINT64_MAX) == UINT64_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(doubles_up_to_the_maximum), cmocka_unit_test(limits)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
