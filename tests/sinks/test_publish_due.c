/* What makes a batch due, at which time it stands, and what goes into it. */
#include "tests/support/publishing_util.h"

static void test_due(void **state)
{
    (void)state;
    struct dsdn_batcher_limits limits = {.events_max = 10, .bytes_max = 1000, .delay_ms = 50, .idle_ms = 700};
    struct dsdn_pool_stats pool = {.waiting = 0};
    struct dsdn_batcher_facts f = {
        .pool = &pool, .bytes_limit = 5000, .now_ms = 1699, .made_ms = 1000, .waiting_ms = UINT64_MAX};
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_NOT_DUE);
    f.now_ms = 1700;
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_IDLE);
    f.made_ms = 1200;
    f.step_ms = 1002; /* the fair clock must not take an idle network for an outage */
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_NOT_DUE);
    f.step_ms = 1000;
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_IDLE);
    f.step_ms = 0;
    f.made_ms = 5000; /* the clock was set back */
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_NOT_DUE);
    pool = (struct dsdn_pool_stats){.waiting = 1, .waiting_bytes = 999, .waiting_events = 9};
    f.made_ms = f.waiting_ms = 1651;
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_NOT_DUE);
    f.waiting_ms = 1650;
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_DELAY);
    f.waiting_ms = f.now_ms;
    pool.waiting_events = 10;
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_FULL);
    pool.waiting_events = 9;
    pool.waiting_bytes = 1000;
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_FULL);
    limits.bytes_max = 10000; /* more than batch_max leaves */
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_NOT_DUE);
    pool.waiting_bytes = 5000;
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_FULL);
    pool = (struct dsdn_pool_stats){.waiting = 0};
    f.direct = 1;
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_NOT_DUE);
    f.waiting_ms = f.now_ms - 50;
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_DIRECT);
    f.backlog = true;
    f.waiting_ms = UINT64_MAX;
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_BACKLOG);
}

/* One batch in each period, however much waits. */
static void test_interval(void **state)
{
    (void)state;
    struct dsdn_batcher_limits limits = {.events_max = 10};
    struct dsdn_pool_stats pool = {.waiting = 10, .waiting_events = 10};
    struct dsdn_batcher_facts f = {
        .pool = &pool, .bytes_limit = 5000, .now_ms = 9999, .made_ms = 5020, .waiting_ms = 5020, .interval_ms = 5000};
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_NOT_DUE);
    f.now_ms = 10000;
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_FULL);
    pool.waiting_events = 1;
    f.interval_ms = 200; /* shorter than the default delay */
    f.made_ms = f.waiting_ms = 9820;
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_DELAY);
    f.made_ms = f.now_ms;
    f.backlog = true;
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_BACKLOG);
}

static void test_time(void **state)
{
    (void)state;
    struct dsdn_sys_row_head head = {.time_ms = 500};
    struct dsdn_origin origin = {.time_ms = 1000};
    assert_int_equal(dsdn_batcher_time(&head, &origin, 10), 1000);
    assert_int_equal(dsdn_batcher_time(&head, &origin, 1001), 1001);
    assert_int_equal(dsdn_batcher_time(&head, &origin, 1000 + DSDN_BATCHER_AHEAD_MS),
                     1000 + DSDN_BATCHER_AHEAD_MS);
    assert_int_equal(dsdn_batcher_time(&head, &origin, UINT64_MAX), 1000 + DSDN_BATCHER_AHEAD_MS);
    head.time_ms = 1000000;
    assert_int_equal(dsdn_batcher_time(&head, &origin, UINT64_MAX), 1000000);
    origin.time_ms = UINT64_MAX - 5;
    assert_int_equal(dsdn_batcher_time(&head, &origin, UINT64_MAX), UINT64_MAX);
}

/* Limits of one batch, both sides: events, then bytes. */
static void test_limits(void **state)
{
    (void)state;
    struct publishing p;
    static uint8_t scratch[1 << 16];
    publishing_open(&p);
    size_t three = make_bundle(&p.network, DSDN_BUNDLE_POOL, 0, 1, 0, 3, scratch, sizeof scratch);
    p.limits = (struct dsdn_batcher_limits){.events_max = 6, .bytes_max = 3 * three - 1, .delay_ms = 1};
    must_start(&p);
    for (uint64_t nonce = 1; nonce <= 3; nonce++)
        assert_int_equal(offer(&p, 0, nonce, 3), DSDN_POOL_ACCEPTED);
    step(&p); /* 6 events fit, 9 do not: and what is left has not waited long enough */
    assert_int_equal(status_of(&p).made, 1);
    assert_int_equal(p.newest.bundles, 2);
    assert_int_equal(p.newest.reason, DSDN_BATCH_FULL);
    process_stop(&p);
    p.limits.events_max = 9;
    struct path lock = sub(&p.dir, "signer"), pool = sub(&p.dir, "pool");
    unlink(lock.text);
    unlink(pool.text);
    must_start(&p);
    for (uint64_t nonce = 1; nonce <= 3; nonce++)
        assert_int_equal(offer(&p, 0, nonce, 3), DSDN_POOL_ACCEPTED);
    step(&p);
    assert_int_equal(p.newest.bundles, 2); /* bytes: one short of three */
    process_stop(&p);
    p.limits.bytes_max = 3 * three;
    unlink(lock.text);
    unlink(pool.text);
    must_start(&p);
    for (uint64_t nonce = 1; nonce <= 3; nonce++)
        assert_int_equal(offer(&p, 0, nonce, 3), DSDN_POOL_ACCEPTED);
    step(&p);
    assert_int_equal(p.newest.bundles, 3);
    assert_int_equal(p.newest.len, DSDN_BATCH_FIXED_LEN + 3 * three);
    publishing_close(&p);
}

/* Makes what is due, and has it included. */
static void round_trip(struct publishing *p)
{
    struct dsdn_view blobs[64];
    for (int i = 0; i < 3; i++) {
        step(p);
        include(p, blobs, post(p, blobs));
        dsdn_publisher_posted(p->publisher, p->primary->head);
    }
}

/* Events that the log refuses are paid for by the authority: their author waits, and nobody else. */
static void test_refused(void **state)
{
    (void)state;
    struct publishing p;
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.delay_ms = 1};
    must_start(&p);
    bundle_rf = 0;
    assert_int_equal(offer(&p, 0, 1, 2000), DSDN_POOL_ACCEPTED);
    bundle_rf = 1;
    assert_int_equal(offer(&p, 1, 1, 2000), DSDN_POOL_ACCEPTED);
    round_trip(&p);
    assert_int_equal(p.newest.bundles, 2);
    assert_int_equal(offer(&p, 0, 2, 1), DSDN_POOL_ACCEPTED);
    assert_int_equal(offer(&p, 1, 2, 1), DSDN_POOL_ACCEPTED);
    round_trip(&p);
    assert_int_equal(p.newest.bundles, 1);
    struct dsdn_pool_stats pool;
    dsdn_pool_stats(p.pool, &pool);
    assert_int_equal(pool.waiting, 1);
    blocks(&p, 15 * 60000 / BLOCK_MS); /* some 200 KiB, less 64 */
    round_trip(&p);
    dsdn_pool_stats(p.pool, &pool);
    assert_int_equal(pool.waiting, 0);
    publishing_close(&p);
}

/* What was refused of his direct bundles he paid for himself: the pool holds nothing against him. */
static void test_refused_direct(void **state)
{
    (void)state;
    struct publishing p;
    static uint8_t blob[1 << 18];
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.delay_ms = 1};
    must_start(&p);
    memcpy(blob, "DSDD", 4);
    memcpy(blob + 4, p.network.genesis.hash, 32);
    bundle_rf = 0;
    size_t len = 36 + make_bundle(&p.network, DSDN_BUNDLE_DIRECT, 0, 1, 0, 2000, blob + 36, sizeof blob - 36);
    bundle_rf = 1;
    primary_put(p.primary, p.primary->head, blob, len);
    for (uint64_t nonce = 2; nonce < 4; nonce++) {
        assert_int_equal(offer(&p, 0, nonce, 1), DSDN_POOL_ACCEPTED);
        round_trip(&p);
    }
    assert_int_equal(p.follower.not_ok, 2000);
    struct dsdn_pool_stats pool;
    dsdn_pool_stats(p.pool, &pool);
    assert_int_equal(pool.waiting, 0);
    publishing_close(&p);
}

/* Direct bundles come first, whatever waits; a cursor at the end of the origin's height. */
static void test_direct(void **state)
{
    (void)state;
    struct publishing p;
    struct dsdn_view blobs[64];
    static uint8_t blob[4096];
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.delay_ms = 1};
    must_start(&p);
    memcpy(blob, "DSDD", 4);
    memcpy(blob + 4, p.network.genesis.hash, 32);
    size_t len = 36 + make_bundle(&p.network, DSDN_BUNDLE_DIRECT, 3, 1, 0, 2, blob + 36, sizeof blob - 36);
    primary_put(p.primary, p.primary->head, blob, len);
    assert_int_equal(offer(&p, 0, 1, 1), DSDN_POOL_ACCEPTED);
    step(&p);
    blocks(&p, 1);
    step(&p);
    assert_int_equal(status_of(&p).made, 1);
    assert_int_equal(p.newest.direct, 1);
    assert_int_equal(p.newest.bundles, 1);
    uint32_t cnt = post(&p, blobs);
    assert_int_equal(cnt, 1);
    dsdn_publisher_posted(p.publisher, include(&p, blobs, cnt));
    step(&p); /* model_blob judges the selection */
    assert_int_equal(follower_next(&p), 1);
    assert_true(object_there(p.follower.engine, 3, 1, 1));
    assert_true(object_there(p.follower.engine, 0, 1, 0));
    publishing_close(&p);
}

/* Nothing to do: an empty batch after idle_ms; not before. */
static void test_idle(void **state)
{
    (void)state;
    struct publishing p;
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.idle_ms = 3 * BLOCK_MS};
    must_start(&p);
    step(&p);
    blocks(&p, 2);
    step(&p);
    assert_int_equal(status_of(&p).made, 0);
    blocks(&p, 1);
    step(&p);
    assert_int_equal(status_of(&p).made, 1);
    assert_int_equal(p.newest.reason, DSDN_BATCH_IDLE);
    assert_int_equal(p.newest.len, DSDN_BATCH_FIXED_LEN);
    blocks(&p, 2);
    step(&p);
    assert_int_equal(status_of(&p).made, 1);
    publishing_close(&p);
}

/* A clock that is set back keeps nobody waiting for as long as it stepped. */
static void test_clock_set_back(void **state)
{
    (void)state;
    struct publishing p;
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.delay_ms = 50, .idle_ms = UINT32_MAX};
    must_start(&p);
    blocks(&p, 2);
    model_read(&p.follower, p.signer);
    assert_int_equal(offer(&p, 0, 1, 1), DSDN_POOL_ACCEPTED);
    static const struct {
        uint64_t ms, made;
    } steps[] = {{900000, 0}, {100000, 0}, {100049, 0}, {100050, 1}};
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        struct dsdn_publisher_view view = model_view(&p.follower, p.now_ms + steps[i].ms);
        assert_int_equal(dsdn_publisher_step(p.publisher, &view, NULL), 0);
        assert_int_equal(status_of(&p).made, steps[i].made);
    }
    publishing_close(&p);
}

/* While more deadlines are due than one batch drains, batches are empty and leave the cursor alone. */
static void test_backlog(void **state)
{
    (void)state;
    struct publishing p;
    struct dsdn_view blobs[64];
    publishing_open(&p);
    struct dsdn_state *s = dsdn_engine_state_for_restore(p.follower.engine);
    struct dsdn_context context = {.state = s};
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_deadline], 5, NULL), 0);
    for (uint8_t i = 0; i < 5; i++) dsdn_deadline_set(&context, DSDN_CLOCK_TIME, 1, UINT16_MAX, &i, 1);
    dsdn_state_settle(s);
    p.limits = (struct dsdn_batcher_limits){.events_max = 1, .delay_ms = 1};
    must_start(&p);
    assert_int_equal(offer(&p, 0, 1, 1), DSDN_POOL_ACCEPTED);
    step(&p);
    assert_int_equal(status_of(&p).made, 3); /* drains 2, 2, and what is left */
    assert_int_equal(p.newest.reason, DSDN_BATCH_FULL);
    assert_int_equal(p.newest.bundles, 1);
    const struct dsdn_signed *first = dsdn_signer_find(p.signer, 0), *second = dsdn_signer_find(p.signer, 1);
    assert_int_equal(first->header.bundle_count, 0);
    assert_int_equal(second->header.bundle_count, 0);
    assert_int_equal(second->header.cursor.height, dsdn_head(s)->cursor_height);
    assert_int_equal(second->header.cursor.blob_index, dsdn_head(s)->cursor_index);
    uint32_t cnt = post(&p, blobs);
    dsdn_publisher_posted(p.publisher, include(&p, blobs, cnt));
    step(&p);
    assert_int_equal(follower_next(&p), 3);
    publishing_close(&p);
}

static void test_interval_keeps_a_configured_delay(void **state)
{
    (void)state;
    const struct dsdn_pool_stats pool = {.waiting = 1};
    const struct dsdn_batcher_limits limits = {.delay_ms = 500};
    struct dsdn_batcher_facts f = {.pool = &pool, .bytes_limit = 5000, .now_ms = 499, .interval_ms = 200};
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_NOT_DUE);
    f.now_ms++;
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_DELAY);
    f.made_ms = 600; /* the clock was set back */
    assert_int_equal(dsdn_batcher_due(&limits, &f), DSDN_BATCH_DELAY);
}

int main(void)
{
    assert_int_equal(dsdn_sign_self_test(NULL), 0);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_due),
        cmocka_unit_test(test_interval),
        cmocka_unit_test(test_time),
        cmocka_unit_test(test_limits),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_refused_direct),
        cmocka_unit_test(test_direct),
        cmocka_unit_test(test_idle),
        cmocka_unit_test(test_clock_set_back),
        cmocka_unit_test(test_backlog),
        cmocka_unit_test(test_interval_keeps_a_configured_delay),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
