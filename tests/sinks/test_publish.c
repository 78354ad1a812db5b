/* From a signed batch to an applied one: in flight, posted, lost, dead, taken up again after a restart, and
 * beside rivals. */
#include "tests/support/publishing_util.h"

/* Several batches in flight; one submission holds those of one origin, and the next waits for the follower.
 * Those that are made meanwhile have one origin, though blocks go on: they go together. */
static void test_groups(void **state)
{
    (void)state;
    struct publishing p;
    struct dsdn_view blobs[64], more[64];
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.events_max = 4, .delay_ms = 1};
    must_start(&p);
    fill(&p, 1, 3);
    step(&p);
    uint32_t cnt = post(&p, blobs);
    assert_int_equal(cnt, 3); /* of the first origin */
    for (uint64_t nonce = 4; nonce <= 5; nonce++) {
        blocks(&p, 1);
        fill(&p, nonce, nonce);
        step(&p);
    }
    assert_int_equal(status_of(&p).flight, 5);
    assert_int_equal(post(&p, more), 0); /* one at a time */
    uint64_t height = include(&p, blobs, cnt);
    dsdn_publisher_posted(p.publisher, height);
    assert_int_equal(post(&p, more), 0); /* not read yet */
    step(&p);
    assert_int_equal(follower_next(&p), 3);
    assert_int_equal(status_of(&p).flight, 2);
    assert_int_equal(status_of(&p).included, 3);
    cnt = post(&p, blobs);
    assert_int_equal(cnt, 2);
    /* lost: after its end the same bytes are named again */
    dsdn_publisher_posted(p.publisher, 0);
    assert_int_equal(post(&p, more), 2);
    assert_ptr_equal(more[0].bytes, blobs[0].bytes);
    /* bounds of a submission */
    dsdn_publisher_posted(p.publisher, 0);
    struct dsdn_publisher_view view = model_view(&p.follower, p.now_ms);
    assert_int_equal(dsdn_publisher_post(p.publisher, &view, more, 64, more[0].len + more[1].len - 1), 1);
    dsdn_publisher_posted(p.publisher, 0);
    assert_int_equal(dsdn_publisher_post(p.publisher, &view, more, 1, 7u << 20), 1);
    publishing_close(&p);
}

/* One origin may be too old for the block that takes them, and the other not: so they never go together. */
static void test_two_origins(void **state)
{
    (void)state;
    struct publishing p;
    struct dsdn_view blobs[64];
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.events_max = 4, .delay_ms = 1, .idle_ms = UINT32_MAX};
    must_start(&p);
    fill(&p, 1, 1);
    step(&p);
    uint64_t origin = p.newest.origin_height;
    blocks(&p, 20); /* more than the second one waits for company */
    fill(&p, 2, 2);
    step(&p);
    assert_int_equal(status_of(&p).flight, 2);
    assert_true(p.newest.origin_height > origin);
    assert_int_equal(post(&p, blobs), 1);
    publishing_close(&p);
}

/* A restart takes up a signed batch before the follower has read its da_origin again: the next batch waits
 * for that height, it does not step back. */
static void test_origin_not_read(void **state)
{
    (void)state;
    struct publishing p;
    struct dsdn_error error = DSDN_ERROR_INIT;
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.events_max = 4, .delay_ms = 1, .idle_ms = UINT32_MAX};
    must_start(&p);
    blocks(&p, 4);
    fill(&p, 1, 1);
    step(&p);
    assert_int_equal(status_of(&p).made, 1);
    uint64_t origin = p.newest.origin_height;
    process_stop(&p);
    model_close(&p.follower);
    model_open(&p.follower, &p.network, p.primary);
    p.primary->head = origin - 1;
    must_start(&p);
    fill(&p, 2, 2);
    model_read(&p.follower, p.signer);
    struct dsdn_publisher_view view = model_view(&p.follower, p.now_ms);
    view.head_height = origin;
    if (dsdn_publisher_step(p.publisher, &view, &error)) fail_msg("step: %s", error.message);
    assert_int_equal(status_of(&p).resumed, 1);
    assert_int_equal(status_of(&p).made, 0);
    assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_CATCHING_UP);
    p.primary->head = origin;
    step(&p);
    assert_int_equal(status_of(&p).made, 1);
    assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_PUBLISHING);
    assert_int_equal(p.newest.sequence, 1);
    assert_int_equal(p.newest.origin_height, origin);
    publishing_close(&p);
}

/* Never included: dead after origin_lag_max heights; then, and not before, another header is signed. */
static void test_dead(void **state)
{
    (void)state;
    struct publishing p;
    struct dsdn_view blobs[64];
    uint8_t first[32];
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.events_max = 4, .delay_ms = 1, .idle_ms = UINT32_MAX};
    must_start(&p);
    fill(&p, 1, 2);
    step(&p);
    assert_int_equal(status_of(&p).flight, 2);
    uint64_t origin = p.newest.origin_height;
    memcpy(first, dsdn_signer_find(p.signer, 0)->lock.hash, 32);
    p.primary->head = origin + 59;
    step(&p);
    assert_int_equal(post(&p, blobs), 2); /* could be included at + 60 */
    dsdn_publisher_posted(p.publisher, 0);
    p.primary->head = origin + 60;
    step(&p);
    assert_int_equal(post(&p, blobs), 0);
    assert_memory_equal(dsdn_signer_find(p.signer, 0)->lock.hash, first, 32);
    process_stop(&p); /* a restart changes nothing of that */
    must_start(&p);
    step(&p);
    assert_memory_equal(dsdn_signer_find(p.signer, 0)->lock.hash, first, 32);
    p.primary->head = origin + 61;
    step(&p);
    assert_int_equal(status_of(&p).abandoned, 2);
    assert_memory_not_equal(dsdn_signer_find(p.signer, 0)->lock.hash, first, 32);
    uint32_t cnt = post(&p, blobs);
    assert_true(cnt > 0);
    dsdn_publisher_posted(p.publisher, include(&p, blobs, cnt));
    step(&p);
    assert_true(object_there(p.follower.engine, 0, 1, 0)); /* the bundles were not lost with it */
    publishing_close(&p);
}

/* Where a fallback layer may yet certify a batch that is too late for the primary, no other takes its place: witnesses that signed
 * it sign no other.  A restart does not change that. */
static void test_late_is_saved(void **state)
{
    (void)state;
    struct publishing p;
    uint8_t first[32];
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.events_max = 4, .delay_ms = 1, .idle_ms = UINT32_MAX};
    must_start(&p);
    p.saves = true;
    fill(&p, 1, 2);
    step(&p);
    assert_false(status_of(&p).late);
    memcpy(first, dsdn_signer_find(p.signer, 0)->lock.hash, 32);
    p.primary->head = p.newest.origin_height + 61;
    for (int restarts = 0; restarts < 2; restarts++) {
        assert_int_equal(offer(&p, 3, 1 + (uint64_t)restarts, 4), DSDN_POOL_ACCEPTED);
        step(&p);
        assert_true(status_of(&p).late);
        assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_LOCKED);
        assert_int_equal(status_of(&p).flight, 2); /* and none is made behind it */
        assert_memory_equal(dsdn_signer_find(p.signer, 0)->lock.hash, first, 32);
        process_stop(&p);
        must_start(&p);
    }
    p.saves = false;
    step(&p);
    assert_false(status_of(&p).late);
    assert_memory_not_equal(dsdn_signer_find(p.signer, 0)->lock.hash, first, 32);
    publishing_close(&p);
}

/* A countable inclusion that the follower has not chosen forbids another header for ever. */
static void test_included_is_kept(void **state)
{
    (void)state;
    struct publishing p;
    struct dsdn_view blobs[64];
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.events_max = 4, .delay_ms = 1};
    must_start(&p);
    fill(&p, 1, 2);
    step(&p);
    uint64_t origin = p.newest.origin_height;
    uint32_t cnt = post(&p, blobs);
    assert_int_equal(cnt, 2);
    /* The second alone, as a stranger might post it. */
    primary_put(p.primary, ++p.primary->head, blobs[1].bytes, blobs[1].len);
    dsdn_publisher_posted(p.publisher, 0);
    p.primary->head = origin + 61;
    step(&p);
    assert_false(dsdn_signer_allows(p.signer, 1, UINT64_MAX, UINT64_MAX, 60));
    /* Sequence 0 was not included: another header may take its place. */
    assert_int_equal(dsdn_signer_find(p.signer, 0)->lock.origin_height, origin + 61);
    publishing_close(&p);
}

/* A certified one will be there, however late the primary gets it. */
static void test_certified_is_kept(void **state)
{
    (void)state;
    struct publishing p;
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.events_max = 4, .delay_ms = 1, .idle_ms = UINT32_MAX};
    must_start(&p);
    fill(&p, 1, 1);
    step(&p);
    dsdn_signer_certified(p.signer, 0);
    blocks(&p, 100);
    step(&p);
    assert_int_equal(status_of(&p).flight, 1);
    assert_int_equal(status_of(&p).abandoned, 0);
    publishing_close(&p);
}

/* The same key on another machine made other batches: the follower takes them, our copy is made anew, what
 * they did not use is published behind them. */
static void test_rival(void **state)
{
    (void)state;
    struct publishing p, q;
    struct dsdn_view blobs[64];
    publishing_open(&p);
    publishing_open(&q);
    p.limits = q.limits = (struct dsdn_batcher_limits){.events_max = 4, .delay_ms = 1};
    must_start(&p);
    must_start(&q);
    fill(&p, 1, 2);
    fill(&q, 2, 2);
    step(&p);
    step(&q);
    uint32_t cnt = post(&q, blobs);
    include(&p, blobs, cnt);
    step(&p);
    struct dsdn_publisher_status status = status_of(&p);
    assert_int_equal(follower_next(&p), 1);
    assert_true(object_there(p.follower.engine, 0, 2, 0));
    assert_int_equal(status.copies, 2);
    assert_int_equal(status.state,
                     DSDN_PUBLISHER_LOCKED); /* our own 1 may still count, for all that is known */
    assert_false(dsdn_signer_find(p.signer, 1)->lost);
    blocks(&p, 20);
    step(&p);
    assert_true(dsdn_signer_find(p.signer, 1)->lost); /* the rival is settled: never */
    p.primary->head += 62;
    for (int i = 0; i < 3; i++) {
        step(&p);
        cnt = post(&p, blobs);
        if (cnt) dsdn_publisher_posted(p.publisher, include(&p, blobs, cnt));
    }
    step(&p);
    assert_true(object_there(p.follower.engine, 0, 1, 0));
    assert_int_equal(p.follower.not_ok, 0); /* nonce 2 was not published again */
    publishing_close(&p);
    publishing_close(&q);
}

/* A new lock on a log that has batches waits until nobody else's can count. */
static void test_fresh_lock(void **state)
{
    (void)state;
    struct publishing p;
    struct dsdn_view blobs[64];
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.events_max = 4, .delay_ms = 1};
    must_start(&p);
    fill(&p, 1, 1);
    step(&p);
    include(&p, blobs, post(&p, blobs));
    step(&p);
    assert_int_equal(follower_next(&p), 1);
    process_stop(&p);
    struct path lock = sub(&p.dir, "signer");
    unlink(lock.text);
    must_start(&p);
    fill(&p, 2, 2);
    /* A batch of the lost lock may stand on the newest block, which was not read yet. */
    uint64_t head = p.primary->head + 2;
    struct dsdn_publisher_view view = model_view(&p.follower, p.now_ms);
    view.head_height = head;
    assert_int_equal(dsdn_publisher_step(p.publisher, &view, NULL), 0);
    assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_FRESH_LOCK);
    p.primary->head = head + 59;
    step(&p);
    assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_FRESH_LOCK);
    p.primary->head = head + 60;
    step(&p);
    assert_int_equal(status_of(&p).made, 1);
    publishing_close(&p);
}

/* It waits once, and not again after a restart, though it had nothing to sign. */
static void test_fresh_lock_restarted(void **state)
{
    (void)state;
    struct publishing p;
    struct dsdn_view blobs[64];
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.events_max = 4, .delay_ms = 1, .idle_ms = UINT32_MAX};
    must_start(&p);
    fill(&p, 1, 1);
    step(&p);
    include(&p, blobs, post(&p, blobs));
    step(&p);
    process_stop(&p);
    struct path lock = sub(&p.dir, "signer");
    unlink(lock.text);
    for (int life = 0; life < 2; life++) { /* a restart while it waits may begin anew */
        must_start(&p);
        step(&p);
        assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_FRESH_LOCK);
        if (!life) process_stop(&p);
    }
    blocks(&p, 60);
    step(&p);
    assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_PUBLISHING);
    process_stop(&p);
    must_start(&p);
    step(&p);
    assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_PUBLISHING);
    publishing_close(&p);
}

static void test_no_authority(void **state)
{
    (void)state;
    struct publishing p;
    struct dsdn_sign_key stranger = key_of(77);
    publishing_open(&p);
    p.key = &stranger;
    p.limits = (struct dsdn_batcher_limits){.delay_ms = 1, .idle_ms = 1};
    must_start(&p);
    fill(&p, 1, 1);
    step(&p);
    blocks(&p, 2);
    step(&p);
    assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_NO_AUTHORITY);
    assert_null(dsdn_signer_find(p.signer, 0));
    /* The next authority waits until its time has come. */
    struct dsdn_state *s = dsdn_engine_state_for_restore(p.follower.engine);
    memcpy(dsdn_sys_head_edit(s, 0)->next_authority, stranger.public_key, 32);
    for (int begun = 0; begun < 2; begun++) {
        dsdn_sys_head_edit(s, 0)->next_from = p.now_ms + (begun ? 0 : 60000);
        dsdn_state_settle(s);
        process_stop(&p);
        must_start(&p);
        step(&p);
        assert_int_equal(status_of(&p).state, begun ? DSDN_PUBLISHER_PUBLISHING : DSDN_PUBLISHER_NO_AUTHORITY);
    }
    publishing_close(&p);
}

/* The bound on batches in flight holds, and what waits goes on when there is room. */
static void test_full(void **state)
{
    (void)state;
    struct publishing p;
    struct dsdn_view blobs[64];
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.events_max = 1, .delay_ms = 1};
    must_start(&p);
    fill(&p, 1, DSDN_PUBLISHER_FLIGHT + 3);
    step(&p);
    assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_FULL);
    assert_int_equal(status_of(&p).flight, DSDN_PUBLISHER_FLIGHT);
    uint32_t cnt = post(&p, blobs);
    assert_int_equal(cnt, DSDN_PUBLISHER_FLIGHT);
    dsdn_publisher_posted(p.publisher, include(&p, blobs, cnt));
    step(&p);
    assert_int_equal(status_of(&p).flight, 3);
    /* Behind while more than two heights are not read. */
    p.primary->head += 3;
    struct dsdn_publisher_view view = model_view(&p.follower, p.now_ms);
    assert_int_equal(dsdn_publisher_step(p.publisher, &view, NULL), 0);
    assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_CATCHING_UP);
    publishing_close(&p);
}

/* A queue that serves one batch: that one is made, with its origin and time, though the head is far ahead,
 * and no other before it is applied. */
static void test_once(void **state)
{
    (void)state;
    struct publishing p;
    struct dsdn_view blobs[64];
    struct dsdn_header header;
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.events_max = 1, .delay_ms = 1};
    must_start(&p);
    blocks(&p, 9);
    step(&p);
    fill(&p, 1, 3);
    struct dsdn_publisher_view view = model_view(&p.follower, p.now_ms);
    view.read = view.newest.height;
    view.newest = primary_header(view.read - 6);
    view.time_ms = view.newest.time_ms + 5;
    view.once = true;
    assert_int_equal(dsdn_publisher_step(p.publisher, &view, NULL), 0);
    assert_int_equal(dsdn_publisher_step(p.publisher, &view, NULL), 0);
    assert_int_equal(status_of(&p).made, 1);
    assert_int_equal(post(&p, blobs), 1);
    assert_int_equal(dsdn_header_decode(blobs[0].bytes, blobs[0].len, &header, NULL), 0);
    assert_int_equal(header.origin.height, view.newest.height);
    assert_int_equal(header.time_ms, view.time_ms);
    publishing_close(&p);
}

int main(void)
{
    assert_int_equal(dsdn_sign_self_test(NULL), 0);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_groups),
        cmocka_unit_test(test_two_origins),
        cmocka_unit_test(test_origin_not_read),
        cmocka_unit_test(test_dead),
        cmocka_unit_test(test_late_is_saved),
        cmocka_unit_test(test_included_is_kept),
        cmocka_unit_test(test_certified_is_kept),
        cmocka_unit_test(test_rival),
        cmocka_unit_test(test_fresh_lock),
        cmocka_unit_test(test_fresh_lock_restarted),
        cmocka_unit_test(test_no_authority),
        cmocka_unit_test(test_full),
        cmocka_unit_test(test_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
