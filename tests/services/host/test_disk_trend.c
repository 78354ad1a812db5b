/* How long a host's disk lasts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "services/host/disk_trend.h"

enum { RESERVE_MIB = 256, HOUR_MS = 3600000 };

static uint64_t days_left(struct disk_trend *d, uint64_t usable_mib, uint64_t ms)
{
    return disk_trend_runway_s(d, (RESERVE_MIB + usable_mib) << 20, ms) / 86400;
}

static void the_last_day_decides(void **unused)
{
    struct disk_trend d = {.cnt = 0};
    uint64_t hour = 1;
    (void)unused;
    assert_int_equal(days_left(&d, 32000, 0), 1000);
    assert_int_equal(days_left(&d, 3200, 1000), 100); /* a temporary file */
    for (; hour <= 80; hour++)
        assert_int_equal(days_left(&d, 32000 - 100 * hour, hour * HOUR_MS), (320 - hour) / 24);
    for (; hour < 104; hour++) assert_in_range(days_left(&d, 24000, hour * HOUR_MS), 10, 240);
    assert_int_equal(days_left(&d, 24000, hour * HOUR_MS), 750);
    assert_int_equal(days_left(&d, 64000, hour * HOUR_MS), 2000);
    assert_int_equal(disk_trend_runway_s(&d, 8 << 20, hour * HOUR_MS), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_last_day_decides)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
