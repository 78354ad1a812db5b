/* link: --wrap=dsdn_verify --wrap=dsdn_sign --wrap=dsdn_journal_append */
/* The pool while the log has many batches that are not final, as on a public network. */
#include "tests/support/pool_rig.h"

enum { PENDING = 2, PUBLISHED = 8 * PENDING };

static void publish_transfers(uint64_t cnt)
{
    options.bundles_max = options.author_bundles_max = PENDING;
    restart();
    for (uint64_t nonce = 1; nonce <= cnt; nonce++) {
        OFFER(ACCEPTED, ADA, nonce);
        publish(100);
        follow();
    }
}

static void what_the_log_has_is_not_pending(void **state)
{
    (void)state;
    publish_transfers(PUBLISHED);
    const struct fate *published = last;
    OFFER(ACCEPTED, ADA, PUBLISHED + 1);
    OFFER(ACCEPTED, ADA, PUBLISHED + 2);
    OFFER(AUTHOR_FULL, ADA, PUBLISHED + 3);
    OFFER(POOL_FULL, BERT, 1);
    assert_int_equal(published->ends, 0);
    settle();
    assert_ended(published, DSDN_POOL_CONFIRMED, "");
    OFFER(POOL_FULL, BERT, 1);
}

static void a_pool_full_of_published_bundles_still_takes_duties(void **state)
{
    (void)state;
    publish_transfers(PUBLISHED + PENDING);
    OFFER(POOL_FULL, BERT, 1, 1000);
    OFFER(ACCEPTED, 0, 1, .duty = true);
    assert_string_equal(publish(100), "0.1");
    settle();
    OFFER(ACCEPTED, BERT, 1);
}

static void published_bytes_have_a_bound(void **state)
{
    (void)state;
    options.bytes_max = options.author_bytes_max = 175; /* one transfer */
    publish_transfers(3);
    OFFER(POOL_FULL, BERT, 1);
}

static void what_pays_nothing_stays_pending(void **state)
{
    (void)state;
    set_parameter(DSDN_PARAMETER_gas_price_min, 0);
    publish_transfers(PENDING);
    OFFER(AUTHOR_FULL, ADA, PENDING + 1);
}

/* After any rollback, the publisher returns everything that is not final. */
static void a_shallow_rollback_evicts_nothing(void **state)
{
    (void)state;
    publish_transfers(PUBLISHED);
    OFFER(ACCEPTED, BERT, 1);
    dsdn_pool_rolled_back(pool, 0);
    OFFER(ACCEPTED, 0, 1, .duty = true);
    assert_string_equal(publish(100), "0.1 4.1");
    settle();
    struct dsdn_pool_stats stats;
    dsdn_pool_stats(pool, &stats);
    assert_int_equal(stats.ends[DSDN_POOL_DROPPED], 0);
    assert_int_equal(stats.settled, PUBLISHED + 2);
}

static void published_bundles_return_if_their_batches_are_lost(void **state)
{
    (void)state;
    publish_transfers(4);
    log_close(&ahead);
    log_close(&follower);
    open_log(&ahead);
    open_log(&follower);
    dsdn_pool_rolled_back(pool, 0);
    OFFER(POOL_FULL, BERT, 1);
    assert_string_equal(publish(100), "3.1 3.2 3.3 3.4");
}

static void follow_for_minutes(int minutes)
{
    for (; minutes > 0; minutes -= 10) {
        now_ms += 600000;
        log_begin(&ahead);
        sign_batch();
        follow();
    }
}

static void the_replay_after_a_start_is_no_waiting_time(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 1);
    const struct fate *recalled = last;
    restart();
    follow_for_minutes(120);
    OFFER(ACCEPTED, BERT, 1);
    follow_for_minutes(60);
    assert_int_equal(recalled->ends, 0);
    follow_for_minutes(10);
    assert_ended(recalled, DSDN_POOL_DROPPED, "TIMED_OUT");
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {CASE(what_the_log_has_is_not_pending),
                                       CASE(a_pool_full_of_published_bundles_still_takes_duties),
                                       CASE(published_bytes_have_a_bound),
                                       CASE(what_pays_nothing_stays_pending),
                                       CASE(a_shallow_rollback_evicts_nothing),
                                       CASE(published_bundles_return_if_their_batches_are_lost),
                                       CASE(the_replay_after_a_start_is_no_waiting_time)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
