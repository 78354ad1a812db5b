/* The times that --at takes.  They include every time that `dsdn bucket history` prints. */
#include "products/storage/client/buckets/bucket_history.h"
#include "tests/support/scratch.h"
#include "views/events.h"

static const uint64_t NOON_MS = 1769860800000; /* 2026-01-31T12:00:00Z */

static uint64_t time_of(const char *text)
{
    struct client_moment moment;
    assert_int_equal(client_moment_parse(text, &moment, NULL), 0);
    assert_int_equal(moment.kind, MOMENT_TIME);
    return moment.number;
}

static void printed_times_are_read_back_exactly(void **state)
{
    char text[40];
    (void)state;
    for (uint64_t ms = NOON_MS; ms <= NOON_MS + 1000; ms++) {
        event_time(ms, text, sizeof text);
        assert_int_equal(time_of(text), ms);
    }
}

static void fractions_and_zones(void **state)
{
    (void)state;
    assert_int_equal(time_of("2026-01-31T12:00Z"), NOON_MS);
    assert_int_equal(time_of("2026-01-31T12:00:00.5Z"), NOON_MS + 500);
    assert_int_equal(time_of("2026-01-31T12:00:00.1239Z"), NOON_MS + 123);
    assert_int_equal(time_of("2026-01-31 12:00:01 UTC"), NOON_MS + 1000);
    assert_int_equal(time_of("2026-01-31T19:00+07:00"), NOON_MS);
    assert_int_equal(time_of("2026-01-31T08:30-03:30"), NOON_MS);
    assert_int_equal(client_moment_parse("1969-12-31T23:59Z", &(struct client_moment){0}, NULL), DSDN_E_USAGE);
}

static void local_times_batches_and_mistakes(void **state)
{
    static const char *const wrong[] = {"26-01-31T12:00Z",
                                        "2026-02-30T12:00Z",
                                        "2026-01-31T25:00Z",
                                        "2026-01-31T12:00:Z",
                                        "2026-01-31T12:00Zx",
                                        "2026-01-31T12:00x",
                                        "seq:",
                                        "seq:1x"};
    struct client_moment m;
    (void)state;
    assert_int_equal(setenv("TZ", "WIB-7", 1), 0);
    assert_int_equal(time_of("2026-01-31T19:00:00.09"), NOON_MS + 90);
    assert_int_equal(time_of("2026-01-31"), NOON_MS - UINT64_C(19) * 3600000);
    assert_int_equal(time_of("1970-01-01T00:00Z"), 0);
    assert_true(!client_moment_parse("seq:4711", &m, NULL) && m.kind == MOMENT_BATCH && m.number == 4711);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_int_equal(client_moment_parse(wrong[i], &m, NULL), DSDN_E_USAGE);
}

static void a_day_is_as_long_as_its_zone_makes_it(void **state)
{
    struct client_moment m;
    (void)state;
    assert_int_equal(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
    assert_int_equal(client_moment_parse("2026-03-29", &m, NULL), 0);
    assert_int_equal(m.day_last_ms + 1 - m.number, 23 * 3600000);
    assert_int_equal(client_moment_parse("2026-03-29+07:00", &m, NULL), 0);
    assert_int_equal(m.day_last_ms, time_of("2026-03-29T16:59:59.999Z"));
    assert_int_equal(client_moment_parse("2026-03-29T00:00", &m, NULL), 0);
    assert_int_equal(m.day_last_ms, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(printed_times_are_read_back_exactly),
        cmocka_unit_test(fractions_and_zones),
        cmocka_unit_test(local_times_batches_and_mistakes),
        cmocka_unit_test(a_day_is_as_long_as_its_zone_makes_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
