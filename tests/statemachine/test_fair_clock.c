/* The fair clock and migrations (statemachine/clock.h).  The stories v3-clock-* cover the arithmetic, checkpoints and recutting. */
#include "tests/support/probe_log.h"

#include "statemachine/clock.h"

enum { STEP = 600000, GENESIS_MS = 1000, BUDGET = 1000 };

static struct dsdn_catalogue catalogue;
static unsigned migrated;
static uint64_t migrated_at;

static void migrate(struct dsdn_context *c)
{
    migrated++;
    migrated_at = dsdn_clock(c);
}

static void open_at(struct log *l, uint8_t version, bool has_primary)
{
    static const struct dsdn_migration migrations[] = {{DSDN_PROTOCOL(3, 0, 0), NULL, migrate}, {0, NULL, NULL}};
    catalogue = probe_catalogue;
    catalogue.version = DSDN_PROTOCOL(3, 0, 0);
    catalogue.migrations = migrations;
    migrated = 0;
    log_open(l, &(struct log_options){
                    .catalogue = &catalogue, .primary = has_primary, .version = version, .parameters = {{"deadline_budget", BUDGET}}});
}

/* The next batch has this time, and so has its origin. */
static void at_time(struct log *l, uint64_t time_ms)
{
    if (dsdn_head(log_state(l))->has_primary) at_height(l, time_ms / 10);
    l->next.time_ms = time_ms;
}

static void test_deadline_waits_out_an_outage(void **state)
{
    (void)state;
    for (int has_primary = 0; has_primary < 2; has_primary++) {
        struct log l;
        open_at(&l, 3, has_primary);
        at_time(&l, GENESIS_MS + 5 * STEP); /* batch 0 is late too */
        authority(&l);
        arm(&l, DSDN_CLOCK_OBJECTION, GENESIS_MS + 2 * STEP + 10, PROBE_KIND_TRACE, 1);
        arm(&l, DSDN_CLOCK_TIME, GENESIS_MS + 50 * STEP, PROBE_KIND_TRACE, 2);
        log_end(&l);
        log_apply(&l);
        assert_int_equal(dsdn_clock_latest(log_state(&l)), GENESIS_MS + STEP);

        at_time(&l, GENESIS_MS + 100 * STEP);
        log_apply(&l);
        assert_int_equal(trace_count(&l), 1);
        assert_int_equal(trace(&l, 0)->subject, 2);
        uint64_t due_ms = dsdn_clock_wall(log_state(&l), GENESIS_MS + 2 * STEP + 10);
        assert_int_equal(due_ms, GENESIS_MS + 100 * STEP + 10);
        at_time(&l, due_ms);
        log_apply(&l);
        assert_int_equal(trace_count(&l), 2);
        assert_int_equal(migrated, 0);
        log_close(&l);
    }
}

/* Deadlines that an outage has postponed do not keep the answers out of the first batch after it. */
static void test_backlog_follows_the_clock(void **state)
{
    (void)state;
    struct log l;
    open_at(&l, 3, false);
    authority(&l);
    for (uint64_t i = 0; i <= BUDGET; i++) arm(&l, DSDN_CLOCK_OBJECTION, GENESIS_MS + STEP + 1, PROBE_KIND_UNKNOWN, i);
    log_end(&l);
    log_apply(&l);
    for (uint64_t later = 0; later < 2; later++) {
        at_time(&l, 100 * STEP + later);
        authority(&l);
        mark_set(&l, 1, later);
        log_end(&l);
        if (later) log_expect(&l, DSDN_E_BACKLOG);
        else log_apply(&l);
    }
    log_close(&l);
}

static void test_migration_runs_once_after_the_outage(void **state)
{
    (void)state;
    struct log l;
    open_at(&l, 1, true);
    at_time(&l, 10 * STEP);
    authority(&l);
    schedule(&l, 2 * STEP, DSDN_PROTOCOL(3, 0, 0));
    log_end(&l);
    log_apply(&l);
    assert_int_equal(migrated, 0);
    for (uint64_t steps = 30; steps < 32; steps++) {
        at_time(&l, steps * STEP);
        log_apply(&l);
        assert_int_equal(migrated, 1);
    }
    assert_int_equal(migrated_at, 11 * STEP);
    log_close(&l);
}

/* Whatever the sequencer does with batch time and origin, and however the step changes. */
static void test_readings_advance_by_a_step_at_most(void **state)
{
    (void)state;
    struct log l;
    uint64_t random = 1, height = 200, time_ms = 2000;
    open_at(&l, 3, true);
    for (uint32_t i = 0; i < 500; i++) {
        uint64_t before = dsdn_clock_latest(log_state(&l)), step = (uint64_t)DSDN_SETTING(log_state(&l), clock_step_ms);
        random = random * 6364136223846793005u + 1442695040888963407u;
        time_ms += (random >> 20) % (3 * STEP) >> (random >> 60);
        if (random >> 16 & 1) height += (time_ms / 10 - height) >> (random >> 17 & 1);
        at_height(&l, height);
        l.next.time_ms = time_ms;
        authority(&l);
        tune(&l, height + 1, i, "clock_step_ms", (int64_t)(1000 + (random >> 30) % STEP));
        log_end(&l);
        log_apply(&l);
        assert_in_range(dsdn_clock_latest(log_state(&l)), before, before + step);
    }
    assert_true(dsdn_head(log_state(&l))->outage_ms > 0);
    log_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_deadline_waits_out_an_outage),
        cmocka_unit_test(test_backlog_follows_the_clock),
        cmocka_unit_test(test_migration_runs_once_after_the_outage),
        cmocka_unit_test(test_readings_advance_by_a_step_at_most),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
