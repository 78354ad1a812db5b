/* Deadlines, schedules and parameters of the engine (protocol.md, section 10): when they are due, in which
 * order, and that a batch always has room for them. */
#include "tests/support/probe_log.h"

#include "statemachine/direct.h"

static void test_deadline_order(void **state)
{
    (void)state;
    struct log l;
    struct dsdn_sign_key author = key_of(1);
    log_open(&l, &primary);
    at_height(&l, 200);
    authority(&l);
    /* Armed in another order than they fire in: by clock, due, kind, subject bytes. */
    arm(&l, DSDN_CLOCK_TIME, 2500, PROBE_KIND_TRACE, 9);
    arm(&l, DSDN_CLOCK_TIME, 2400, PROBE_KIND_TRACE, 8);
    arm(&l, DSDN_CLOCK_TIME, 2400, PROBE_KIND_TRACE, 7);
    arm(&l, DSDN_CLOCK_TIME, 2400, PROBE_KIND_UNKNOWN, 1); /* of no kind: goes silently */
    arm(&l, DSDN_CLOCK_HEIGHT, 260, PROBE_KIND_TRACE, 6);
    arm(&l, DSDN_CLOCK_HEIGHT, 301, PROBE_KIND_TRACE, 99); /* not yet */
    arm(&l, DSDN_CLOCK_OBJECTION, 2999, PROBE_KIND_TRACE, 5);
    arm(&l, DSDN_CLOCK_OBJECTION, 3001, PROBE_KIND_TRACE,
        99); /* batch time 3003 reaches it, origin time 3000 does not */
    arm(&l, DSDN_CLOCK_TIME, 3003, PROBE_KIND_TRACE, 10);
    arm(&l, DSDN_CLOCK_TIME, 3004, PROBE_KIND_TRACE, 99);
    arm(&l, DSDN_CLOCK_TIME, 2600, PROBE_KIND_TRACE, 50);
    arm(&l, DSDN_CLOCK_TIME, 2600, PROBE_KIND_TRACE, 50); /* the same one twice is one */
    log_event(&l, probe_EVENT_disarmed, 1,
              &(struct probe_ev_disarmed){DSDN_CLOCK_TIME, 2600, PROBE_KIND_TRACE, 50});
    log_event(&l, probe_EVENT_disarmed, 1,
              &(struct probe_ev_disarmed){DSDN_CLOCK_TIME, 2600, PROBE_KIND_TRACE, 50});
    log_end(&l);
    log_apply(&l);
    assert_int_equal(l.prepared.outcomes[12], DSDN_OUTCOME_OK);
    assert_int_equal(l.prepared.outcomes[13], DSDN_PRECONDITION(PROBE_CODE_UNKNOWN));

    at_height(&l, 300);
    claim(&l, DSDN_BUNDLE_DIRECT, &author, 0, 0, 1); /* direct bundles, then deadlines, then the others */
    authority(&l);
    mark_set(&l, 2, 20);
    log_end(&l);
    log_apply(&l);
    static const uint64_t subjects[] = {1, 5, 6, 7, 8, 9, 10, 20};
    assert_int_equal(trace_count(&l), sizeof subjects / sizeof *subjects);
    for (uint32_t i = 0; i < sizeof subjects / sizeof *subjects; i++) {
        assert_int_equal(trace(&l, i)->subject, subjects[i]);
        assert_int_equal(trace(&l, i)->height, 300);
    }
    assert_int_equal(log_state(&l)->tables[dsdn_sys_TABLE_deadline].live_cnt, 3);
    log_close(&l);
}

/* No window closes before the primary has been read past its end. */
static void test_objections_wait_for_the_cursor(void **state)
{
    (void)state;
    struct log l;
    log_open(&l, &primary);
    at_height(&l, 200);
    authority(&l);
    arm(&l, DSDN_CLOCK_OBJECTION, 2500, PROBE_KIND_TRACE, 1);
    arm(&l, DSDN_CLOCK_TIME, 2500, PROBE_KIND_TRACE, 2);
    log_end(&l);
    log_apply(&l);
    at_height(&l, 300);
    l.next.cursor.blob_index = DSDN_CURSOR_END - 1;
    log_apply(&l);
    assert_int_equal(trace_count(&l), 1);
    assert_int_equal(trace(&l, 0)->subject, 2);
    at_height(&l, 301);
    l.next.cursor.height = 300;
    log_apply(&l);
    assert_int_equal(trace_count(&l), 1);
    at_height(&l, 301);
    log_apply(&l);
    assert_int_equal(trace_count(&l), 2);
    log_close(&l);

    log_open(&l, &plain); /* without a primary both classes stand on time_ms, and heights never come */
    authority(&l);
    arm(&l, DSDN_CLOCK_OBJECTION, 1500, PROBE_KIND_TRACE, 1);
    arm(&l, DSDN_CLOCK_HEIGHT, 0, PROBE_KIND_TRACE, 2);
    log_end(&l);
    log_apply(&l);
    l.next.time_ms = 1499;
    log_apply(&l);
    assert_int_equal(trace_count(&l), 0);
    l.next.time_ms = 1500;
    log_apply(&l);
    assert_int_equal(trace_count(&l), 1);
    assert_int_equal(trace(&l, 0)->subject, 1);
    log_close(&l);
}

/* Deadlines that firing creates are drained too, as long as the budget lasts. */
static void test_deadline_budget(void **state)
{
    (void)state;
    struct log l;
    log_open(&l,
             &(struct log_options){.catalogue = &probe_catalogue, .parameters = {{"deadline_budget", 5}}});
    authority(&l);
    for (uint64_t i = 0; i < 4; i++) arm(&l, DSDN_CLOCK_TIME, 2000, PROBE_KIND_CASCADE, i * 10);
    log_end(&l);
    log_apply(&l);
    l.next.time_ms = 2000;
    log_apply(
        &l); /* 4 are due: valid with bundles too.  A cascade's child (due 0) fires before the next cascade */
    static const uint64_t subjects[] = {0, 1, 10, 11, 20, 21, 30, 31};
    assert_int_equal(trace_count(&l), 5);
    log_apply(&l);
    assert_int_equal(trace_count(&l), 8);
    for (uint32_t i = 0; i < 8; i++) assert_int_equal(trace(&l, i)->subject, subjects[i]);
    assert_int_equal(log_state(&l)->tables[dsdn_sys_TABLE_deadline].live_cnt, 0);
    log_close(&l);
}

/* No table ever holds more rows than it has room for. */
static void check_room(const struct log *l)
{
    for (uint32_t t = 0; t < log_state(l)->table_cnt; t++) {
        const struct dsdn_table *table = &log_state(l)->tables[t];
        if (table->row_end > table->row_cap)
            fail_msg("%u rows of %s where %u have room", table->row_end, table->desc->name, table->row_cap);
    }
}

/* Events and deadlines of one batch insert into the same table: there is room for both. */
static void test_room_for_events_and_deadlines(void **state)
{
    (void)state;
    enum { MANY = 700 };
    struct log l;
    log_open(&l,
             &(struct log_options){.catalogue = &probe_catalogue, .parameters = {{"deadline_budget", MANY}}});
    authority(&l);
    for (uint64_t i = 0; i < MANY; i++) arm(&l, DSDN_CLOCK_TIME, 2000, PROBE_KIND_TRACE, i);
    log_end(&l);
    log_apply(&l);
    l.next.time_ms = 2000;
    authority(&l);
    for (uint64_t i = 0; i < MANY; i++) mark_set(&l, (uint8_t)(1 + i % 2), 100 + i);
    log_end(&l);
    log_apply(&l);
    assert_int_equal(trace_count(&l), 2 * MANY);
    check_room(&l);
    log_close(&l);
}

/* A direct bundle may set a deadline that is due already: it fires behind the direct bundles, like every
 * other one. */
static void test_direct_bundle_sets_due_deadline(void **state)
{
    (void)state;
    struct log l;
    struct dsdn_sign_key author = key_of(1);
    log_open(&l, &primary);
    at_height(&l, 200);
    log_bundle(&l, DSDN_BUNDLE_DIRECT, &author, 0, 0);
    arm(&l, DSDN_CLOCK_TIME, 5, PROBE_KIND_TRACE, 1);
    arm(&l, DSDN_CLOCK_TIME, 6, PROBE_KIND_CASCADE, 2);
    log_end(&l);
    authority(&l);
    mark_set(&l, 1, 9);
    log_end(&l);
    log_apply(&l);
    static const uint64_t subjects[] = {1, 2, 3, 9};
    assert_int_equal(trace_count(&l), 4);
    for (uint32_t i = 0; i < 4; i++) assert_int_equal(trace(&l, i)->subject, subjects[i]);
    assert_int_equal(log_state(&l)->tables[dsdn_sys_TABLE_deadline].live_cnt, 0);
    check_room(&l);
    log_close(&l);
}

/* The counters have room for a new outcome, however many rows a checkpoint brought. */
static void test_room_for_outcomes(void **state)
{
    (void)state;
    struct log l;
    log_open(&l, &plain);
    log_apply(&l);
    struct dsdn_state *s = dsdn_engine_state_for_restore(l.engine);
    struct dsdn_table *t = &s->tables[dsdn_sys_TABLE_outcome_count];
    log_must(&l, dsdn_table_reserve(t, 5000, &l.error));
    for (uint32_t i = 0; t->row_end < t->row_cap; i++) {
        uint8_t key[3] = {(uint8_t)(100 + i / 65536), (uint8_t)(i >> 8), (uint8_t)i};
        dsdn_sys_outcome_count_insert(s, key);
    }
    authority(&l);
    mark_set(&l, 1, 1);
    mark_set(&l, 1, 1);
    mark_set(&l, 2, PROBE_CODE_THIRTEEN);
    log_end(&l);
    log_apply(&l);
    check_room(&l);
    log_close(&l);
}

static void test_parameters(void **state)
{
    (void)state;
    struct log l;
    log_open(&l, &(struct log_options){
                     .catalogue = &probe_catalogue, .primary = true, .parameters = {{"fork_window", 77}}});
    const struct dsdn_state *s = log_state(&l);
    assert_int_equal(DSDN_SETTING(s, fork_window), 77);
    assert_int_equal(DSDN_SETTING(s, deadline_budget), 20000); /* the default of parameters.def */
    assert_int_equal(dsdn_parameter_named(s, "no such parameter"), 0);
    at_height(&l, 200);
    authority(&l);
    tune(&l, 300, 1, "fork_window", 3);
    tune(&l, 300, 0, "fork_window", 2);
    tune(&l, 250, 0, "fork_window", 1);
    tune(&l, 251, 0, "attest_every", 9);
    log_end(&l);
    log_apply(&l);
    at_height(&l, 249);
    log_apply(&l);
    assert_int_equal(DSDN_SETTING(s, fork_window), 77);
    at_height(&l, 250);
    log_apply(&l);
    assert_int_equal(DSDN_SETTING(s, fork_window), 1);
    assert_int_equal(DSDN_SETTING(s, attest_every), 1000);
    at_height(&l, 400);
    log_apply(&l); /* both of height 300, in their order */
    assert_int_equal(DSDN_SETTING(s, fork_window), 3);
    assert_int_equal(DSDN_SETTING(s, attest_every), 9);
    assert_int_equal(s->tables[dsdn_sys_TABLE_pending_param].live_cnt, 0);
    log_close(&l);
}

/* A new deadline_budget counts from the batch behind the one that brings it: validity is judged by the state
 * before. */
static void test_budget_changes_behind_its_batch(void **state)
{
    (void)state;
    struct log l;
    log_open(&l, &primary);
    at_height(&l, 200);
    authority(&l);
    tune(&l, 300, 0, "deadline_budget", 1);
    for (uint64_t i = 0; i < 4; i++) arm(&l, DSDN_CLOCK_TIME, 3000 + i, PROBE_KIND_TRACE, i);
    log_end(&l);
    log_apply(&l);
    at_height(&l, 300);
    l.next.time_ms = 3001;
    log_apply(&l);
    assert_int_equal(trace_count(&l), 2);
    l.next.time_ms = 3003;
    log_apply(&l);
    assert_int_equal(trace_count(&l), 3);
    log_close(&l);
}

static void test_the_least_lag_is_recorded_when_it_rises(void **unused)
{
    static const struct {
        uint8_t version, level;
        int64_t lag, least;
    } cases[] = {{2, 2, 21, 20}, {2, 2, 20, 0}, {2, 1, 21, 0}, {1, 2, 21, 0}};
    struct dsdn_catalogue catalogue = probe_catalogue;
    (void)unused;
    catalogue.version = DSDN_PROTOCOL(2, 0, 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct log l;
        log_open(&l, &(struct log_options){.catalogue = &catalogue,
                                           .primary = true,
                                           .version = cases[i].version,
                                           .parameters = {{"origin_lag_max", 20}}});
        dsdn_sys_head_edit(dsdn_engine_state_for_restore(l.engine), 0)->feature_level = cases[i].level;
        authority(&l);
        tune(&l, 102, 0, "origin_lag_max", cases[i].lag);
        log_end(&l);
        for (uint64_t height = 101; height <= 103; height++) {
            at_height(&l, height);
            log_apply(&l);
        }
        assert_int_equal(DSDN_SETTING(log_state(&l), origin_lag_max), cases[i].lag);
        assert_int_equal(dsdn_parameter_named(log_state(&l), DSDN_LEAST_LAG), cases[i].least);
        log_close(&l);
    }
}

/* Everybody has free room, and nobody can pay for more. */
static void test_a_catalogue_without_deadlines_or_fee_callbacks(void **unused)
{
    const struct dsdn_sign_key author = key_of(1);
    struct dsdn_catalogue catalogue = probe_catalogue;
    struct dsdn_direct_queue queue = {0};
    struct dsdn_direct_selection selection = {0};
    uint8_t blob[512] = "DSDD";
    struct log l;
    (void)unused;
    catalogue.version = DSDN_PROTOCOL(2, 0, 0);
    catalogue.deadlines = NULL;
    log_open(&l, &(struct log_options){.catalogue = &catalogue,
                                       .primary = true,
                                       .version = 2,
                                       .parameters = {{"direct_fee", 5}, {"direct_free_ms", 1000}}});
    memcpy(blob + 4, l.genesis.hash, 32);
    for (uint64_t nonce = 1; nonce <= 33; nonce++) {
        log_begin(&l);
        log_bundle(&l, DSDN_BUNDLE_DIRECT, &author, nonce, 0);
        mark_claimed(&l, 1, nonce);
        log_end(&l);
        log_prepare(&l);
        size_t len = l.batch_len - DSDN_BATCH_FIXED_LEN;
        memcpy(blob + DSDN_DIRECT_PREFIX, l.batch + DSDN_BATCH_FIXED_LEN, len);
        log_must(&l, dsdn_direct_queue_add(&queue, &catalogue, l.genesis.hash, 100 + nonce, 0, blob,
                                           DSDN_DIRECT_PREFIX + len, true, NULL, &l.error));
    }
    log_begin(&l);
    at_height(&l, 133);
    log_must(&l, dsdn_direct_select(l.engine, &queue, &l.next.origin, l.next.time_ms, &selection, &l.error));
    assert_int_equal(selection.cnt, 32); /* 512 KiB in steps of 16 KiB */
    log_apply(&l);
    dsdn_direct_selection_free(&selection);
    dsdn_direct_queue_free(&queue);
    log_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_deadline_order),
        cmocka_unit_test(test_objections_wait_for_the_cursor),
        cmocka_unit_test(test_deadline_budget),
        cmocka_unit_test(test_room_for_events_and_deadlines),
        cmocka_unit_test(test_direct_bundle_sets_due_deadline),
        cmocka_unit_test(test_room_for_outcomes),
        cmocka_unit_test(test_parameters),
        cmocka_unit_test(test_budget_changes_behind_its_batch),
        cmocka_unit_test(test_the_least_lag_is_recorded_when_it_rises),
        cmocka_unit_test(test_a_catalogue_without_deadlines_or_fee_callbacks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
