/* Which snapshots of /data are taken, kept and found. */
#include "products/compute/service/snapshots.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

#define BEGIN_MS UINT64_C(1801396800000) /* 2027-01-31T12:00Z */
#define HOUR_MS  UINT64_C(3600000)
#define DAY_MS   (24 * HOUR_MS)

static struct bucket_snapshot snapshots[256];
static struct bucket_history history;
static bool locks;

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct bucket_snapshot *)a)->name, ((const struct bucket_snapshot *)b)->name);
}

static void prune(uint64_t time_ms)
{
    for (const struct bucket_snapshot *s; (s = service_snapshot_surplus(&history, time_ms));) {
        assert_true(s->locked_ms <= time_ms);
        size_t at = (size_t)(s - snapshots);
        memmove(snapshots + at, s + 1, (--history.snapshot_cnt - at) * sizeof *s);
    }
}

static void add(enum service_snapshot_kind kind, uint64_t time_ms)
{
    const uint64_t lock_ms = locks ? service_snapshot_lock_ms(kind) : 0;
    snapshots[history.snapshot_cnt].locked_ms = lock_ms ? time_ms + lock_ms : 0;
    service_snapshot_name(kind, time_ms, snapshots[history.snapshot_cnt++].name);
    qsort(snapshots, history.snapshot_cnt, sizeof *snapshots, compare_names);
    prune(time_ms);
}

static int set_up(void **unused)
{
    (void)unused;
    locks = false;
    history = (struct bucket_history){.snapshots = snapshots};
    return 0;
}

/* /data changes for 20 days, and is then left alone.  Many deployments push out no daily snapshot. */
static void a_week_of_changes_is_kept_however_old_it_is(void **unused)
{
    uint64_t saved_ms = 0, taken = 0;
    (void)unused;
    assert_false(service_snapshot_is_due(&history, saved_ms, BEGIN_MS));
    for (uint64_t now_ms = BEGIN_MS; now_ms < BEGIN_MS + 400 * DAY_MS; now_ms += HOUR_MS) {
        if (now_ms < BEGIN_MS + 20 * DAY_MS - 2 * HOUR_MS) {
            saved_ms = now_ms;
            add(SERVICE_SNAPSHOT_DEPLOY, now_ms + 1000);
        }
        if (!service_snapshot_is_due(&history, saved_ms, now_ms)) continue;
        add(SERVICE_SNAPSHOT_DAILY, now_ms);
        taken++;
    }
    assert_int_equal(taken, 21);
    prune(BEGIN_MS + 400 * DAY_MS);
    assert_int_equal(history.snapshot_cnt, 7 + 5);
    assert_string_equal(snapshots[0].name, "daily-20270214T120000Z");
    assert_string_equal(snapshots[6].name, "daily-20270220T120000Z");
}

static void attempts_at_a_repair_leave_the_way_back_for_a_week(void **unused)
{
    (void)unused;
    for (uint64_t attempt = 0; attempt < 20; attempt++) {
        add(SERVICE_SNAPSHOT_DEPLOY, BEGIN_MS + attempt * HOUR_MS);
        add(SERVICE_SNAPSHOT_RESTORE, BEGIN_MS + attempt * HOUR_MS);
    }
    prune(BEGIN_MS + 7 * DAY_MS - 1);
    assert_int_equal(history.snapshot_cnt, 40);
    prune(BEGIN_MS + 7 * DAY_MS);
    assert_int_equal(history.snapshot_cnt, 38);
    prune(BEGIN_MS + 8 * DAY_MS);
    assert_int_equal(history.snapshot_cnt, 5 + 3);
}

static void only_names_with_a_kind_and_a_time_count(void **unused)
{
    (void)unused;
    strcpy(snapshots[history.snapshot_cnt++].name, "daily-2027");
    strcpy(snapshots[history.snapshot_cnt++].name, "mine");
    add(SERVICE_SNAPSHOT_RESTORE, BEGIN_MS);
    assert_int_equal(service_snapshot_time(&snapshots[0]) + service_snapshot_time(&snapshots[1]), 0);
    assert_string_equal(snapshots[2].name, "restore-20270131T120000Z");
    assert_int_equal(service_snapshot_time(&snapshots[2]), BEGIN_MS);
    assert_true(service_snapshot_is_due(&history, BEGIN_MS, BEGIN_MS));
}

/* /data changes for 40 days.  Afterwards the weekly ones go on, and push out no daily one. */
static void a_snapshot_is_always_locked_for_23_more_days(void **unused)
{
    uint64_t saved_ms = 0;
    (void)unused;
    locks = true;
    for (uint64_t now_ms = BEGIN_MS; now_ms < BEGIN_MS + 400 * DAY_MS; now_ms += HOUR_MS) {
        if (now_ms < BEGIN_MS + 40 * DAY_MS - 2 * HOUR_MS) saved_ms = now_ms;
        if (service_snapshot_lock_is_due(&history, now_ms)) add(SERVICE_SNAPSHOT_WEEKLY, now_ms);
        if (service_snapshot_is_due(&history, saved_ms, now_ms)) add(SERVICE_SNAPSHOT_DAILY, now_ms);
        assert_true(snapshots[history.snapshot_cnt - 1].locked_ms >= now_ms + 23 * DAY_MS);
        assert_in_range(history.snapshot_cnt, 2, 7 + 5);
    }
    assert_int_equal(history.snapshot_cnt, 7 + 5);
    assert_string_equal(snapshots[6].name, "daily-20270312T120000Z");
}

static void a_save_that_was_under_way_gets_the_next_snapshot(void **unused)
{
    (void)unused;
    add(SERVICE_SNAPSHOT_DAILY, BEGIN_MS);
    assert_true(service_snapshot_is_due(&history, BEGIN_MS - 1000, BEGIN_MS + DAY_MS));
}

static void a_wrong_clock_does_not_end_the_daily_snapshots(void **unused)
{
    (void)unused;
    add(SERVICE_SNAPSHOT_DAILY, BEGIN_MS + 1000 * DAY_MS);
    assert_true(service_snapshot_is_due(&history, BEGIN_MS, BEGIN_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_week_of_changes_is_kept_however_old_it_is, set_up),
        cmocka_unit_test_setup(attempts_at_a_repair_leave_the_way_back_for_a_week, set_up),
        cmocka_unit_test_setup(only_names_with_a_kind_and_a_time_count, set_up),
        cmocka_unit_test_setup(a_snapshot_is_always_locked_for_23_more_days, set_up),
        cmocka_unit_test_setup(a_save_that_was_under_way_gets_the_next_snapshot, set_up),
        cmocka_unit_test_setup(a_wrong_clock_does_not_end_the_daily_snapshots, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
