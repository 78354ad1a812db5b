/* link: --wrap=dsdn_verify --wrap=dsdn_sign --wrap=dsdn_journal_append */
/* What the pool reports for a bundle after restarts, and when batches that it did not fill use the nonce. */
#include "sinks/publish/pool_private.h"

#include "tests/support/pool_rig.h"

static struct dsdn_pool_stats stats(void)
{
    struct dsdn_pool_stats s;
    dsdn_pool_stats(pool, &s);
    return s;
}

/* Like sign_batch, but the bundles may have any outcome. */
static void sign_foreign_batch(void)
{
    ahead.next.time_ms = now_ms;
    log_apply(&ahead);
    flight[flight_cnt].len = 0;
    must(dsdn_buffer_add(&flight[flight_cnt++], ahead.batch, ahead.batch_len, test_error()));
}

/* Starts a publisher, takes one step and stops it. */
static struct dsdn_publisher_status run_publisher(uint32_t events_max)
{
    const struct path lock = sub(&dir, "signer"), copy = sub(&dir, "copy");
    const struct dsdn_signer_options signer = {
        .io = &dsdn_io_system, .path = lock.text, .genesis = ahead.genesis.hash, .key = &ahead.authority};
    struct dsdn_publisher_options o = {.catalogue = &dsdn_catalogue,
                                       .genesis = {ahead.genesis.bytes, ahead.genesis.len},
                                       .io = &dsdn_io_system,
                                       .scratch = copy.text,
                                       .pool = pool,
                                       .key = &ahead.authority,
                                       .limits.events_max = events_max};
    struct dsdn_direct_queue queue = {0};
    const struct dsdn_publisher_view view = {.engine = follower.engine,
                                             .queue = &queue,
                                             .newest = {.height = 100, .time_ms = now_ms},
                                             .now_ms = now_ms};
    struct dsdn_signer_report report;
    struct dsdn_publisher *publisher;
    struct dsdn_publisher_status status;
    must(dsdn_signer_open(&signer, &o.signer, &report, test_error()));
    must(dsdn_publisher_new(&o, &publisher, test_error()));
    must(dsdn_publisher_step(publisher, &view, test_error()));
    dsdn_publisher_status(publisher, &status);
    dsdn_publisher_free(publisher);
    dsdn_signer_close(o.signer);
    return status;
}

static void a_restarted_publisher_takes_the_bundles_that_it_signed(void **state)
{
    end(state);
    has_primary = true;
    begin(state);
    has_primary = false;
    OFFER(ACCEPTED, ADA, 1, 100);
    assert_int_equal(run_publisher(2).made, 1);
    OFFER(ACCEPTED, BERT, 1, 100);
    restart();
    assert_int_equal(run_publisher(100).resumed, 1);
    assert_true(stats().taken == 1 && stats().waiting == 1);
    OFFER(NONCE_TAKEN, ADA, 1, 200);
    OFFER(ACCEPTED, BERT, 1, 200);
}

static void a_batch_takes_only_the_bundles_whose_nonce_it_used(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 1);
    OFFER(ACCEPTED, BERT, 1);
    put_item(&ahead, (struct item){.author = CORA, .nonce = 1});
    put_item(&ahead, (struct item){.author = ADA, .nonce = 1});
    put_item(&ahead, (struct item){.author = BERT, .nonce = 1, .until = 1});
    sign_foreign_batch();
    for (int again = 0; again < 2; again++) {
        dsdn_pool_resumed(pool, ahead.engine, &ahead.prepared);
        assert_true(stats().taken == 1 && stats().waiting == 1);
    }
    settle();
    assert_string_equal(publish(100), "4.1");
}

static void the_bundle_that_used_the_nonce_decides(void **state)
{
    (void)state;
    const struct item own = {.author = ADA, .nonce = 1}, expired = {.author = ADA, .nonce = 1, .until = 1},
                      longer = {.author = ADA, .nonce = 1, .price = PRICE};
    const struct {
        struct item first, second;
        const char *reason;
    } cases[] = {{own, own, ""}, {own, longer, ""}, {expired, own, ""}, {longer, own, "DUPLICATE"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, end(state), begin(state)) {
        assert_int_equal(offer_item(own), DSDN_POOL_ACCEPTED);
        put_item(&ahead, cases[i].first);
        put_item(&ahead, cases[i].second);
        sign_foreign_batch();
        settle();
        assert_ended(last, *cases[i].reason ? DSDN_POOL_FAILED : DSDN_POOL_CONFIRMED, cases[i].reason);
    }
}

static void a_bundle_that_expired_in_a_batch_is_reported_as_expired(void **state)
{
    (void)state;
    const struct item item = {.author = ADA, .nonce = 1, .until = now_ms};
    assert_int_equal(offer_item(item), DSDN_POOL_ACCEPTED);
    now_ms++;
    put_item(&ahead, item);
    sign_foreign_batch();
    settle();
    assert_ended(last, DSDN_POOL_FAILED, "EXPIRED");
    assert_int_equal(stats().expired, 1);
}

static void a_bundle_in_the_log_does_not_time_out(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 1);
    publish(100);
    follow();
    for (int i = 0; i < 8; i++) {
        dsdn_pool_rolled_back(pool, 0);
        now_ms += 600000;
        sign_batch();
        follow();
    }
    settle();
    assert_ended(last, DSDN_POOL_CONFIRMED, "");
}

static void a_replacement_survives_a_lost_end_record(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 1);
    struct fate *old = last;
    fail_call(2, DSDN_E_NO_SPACE);
    OFFER(ACCEPTED, ADA, 1, 100);
    old->ends = 0;
    restart();
    assert_string_equal(publish(100), "3.1");
    settle();
    assert_ended(old, DSDN_POOL_DROPPED, "REPLACED");
    assert_ended(last, DSDN_POOL_CONFIRMED, "");
}

static void a_bundle_that_is_in_the_journal_twice_is_kept_once(void **state)
{
    (void)state;
    options.ended = NULL;
    restart();
    OFFER(ACCEPTED, ADA, 1, PRICE);
    set_parameter(DSDN_PARAMETER_gas_price_min, PRICE + 1);
    fail_call(1, DSDN_E_NO_SPACE);
    publish(100);
    assert_true(call_failed() && stats().ends[DSDN_POOL_DROPPED] == 1);
    set_parameter(DSDN_PARAMETER_gas_price_min, PRICE);
    publish(100);
    last->accepted = false;
    OFFER(ACCEPTED, ADA, 1, PRICE);
    restart();
    assert_true(stats().waiting == 1 && !stats().taken);
}

static void a_nonce_that_a_rollback_left_too_far_ahead_waits(void **state)
{
    (void)state;
    log_begin(&follower);
    put_item(&follower, (struct item){.author = ADA, .nonce = 1});
    log_apply(&follower);
    OFFER(ACCEPTED, ADA, 65537);
    for (int i = 0; i < 2; i++, now_ms += DSDN_POOL_GAP_MS) assert_string_equal(publish(100), "");
    assert_int_equal(stats().waiting, 1);
}

static void a_bundle_waits_if_an_earlier_one_may_spend_its_fee(void **state)
{
    (void)state;
    struct dsdn_pool_filled filled;
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_sign_key author = {0};
    struct dsdn_view batch;
    const uint8_t *id = key(0);
    memcpy(author.public_key, key(ADA), 32);
    set_parameter(DSDN_PARAMETER_row_fee, 3);
    log_begin(&follower);
    log_bundle(&follower, DSDN_BUNDLE_POOL, &author, 1, 0);
    log_event(&follower, dsdn_EVENT_transfer, 1,
              &(struct dsdn_ev_transfer){.to = id, .amount = {0, 1000}, .max_fee = {0, 200}});
    log_event(&follower, dsdn_EVENT_rent_paid, 1, &(struct dsdn_ev_rent_paid){id, .amount = {0, 30}});
    log_event(&follower, dsdn_EVENT_delete_requested, 1, &(struct dsdn_ev_delete_requested){id, 1, 0});
    for (int i = 0; i < 2; i++)
        log_event(&follower, dsdn_EVENT_chunk_declared, 1,
                  &(struct dsdn_ev_chunk_declared){.chunk = id, .object = id, .leaf_root = id});
    log_end(&follower);
    must(dsdn_batch_builder_finish(follower.builder, &header, NULL, &batch, test_error()));
    assert_int_equal(dsdn_pool_offer(pool, follower.engine, now_ms, batch.bytes + DSDN_BATCH_FIXED_LEN,
                                     batch.len - DSDN_BATCH_FIXED_LEN, &(size_t){0}, (uint8_t[32]){0}, NULL),
                     DSDN_POOL_ACCEPTED);
    OFFER(ACCEPTED, ADA, 2);
    struct dsdn_state *s = dsdn_engine_state_for_restore(ahead.engine);
    const uint64_t rows = UINT64_C(5) * 32, proofs = UINT64_C(2) * DSDN_HOLDER_MAX;
    const uint64_t needed = pool_entries_author(&pool->entries, key(ADA))->waiting.fees + 1230 + 3 * rows +
                            dsdn_proof_fee(s) * proofs;
    for (uint64_t i = 0; i < 4; i++) {
        if (i == 2) restart();
        dsdn_account_edit(s, dsdn_account_find(s, key(ADA)))->balance = needed - i % 2;
        log_begin(&ahead);
        must(dsdn_pool_fill(pool, ahead.engine, now_ms, SIZE_MAX, 100, ahead.builder, &filled, test_error()));
        assert_int_equal(filled.bundles, 2 - i % 2);
    }
}

static void an_event_of_unknown_cost_holds_back_the_next_bundle(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 1, .governs = true);
    OFFER(ACCEPTED, ADA, 2);
    assert_string_equal(publish(100), "3.1");
    assert_string_equal(publish(100), "3.2");
}

static void the_highest_price_cannot_be_replaced(void **state)
{
    (void)state;
    struct pool_entry offer = {.terms = {.offered = true, .price = UINT64_MAX}};
    const struct pool_entry old = {.rank.price = UINT64_MAX};
    assert_int_equal(pool_judge_fee(pool, log_state(&ahead), key(ADA), &offer, &old, NULL),
                     DSDN_POOL_NONCE_TAKEN);
}

static void a_change_of_price_does_not_extend_the_hour_of_a_bundle(void **state)
{
    (void)state;
    publish(100);
    settle();
    OFFER(ACCEPTED, ADA, 1);
    for (uint64_t step = 0; step < 7; step++) {
        pool_reprice(pool, log_state(&ahead), PRICE + step);
        now_ms += 600000;
        sign_batch();
        settle();
    }
    assert_ended(last, DSDN_POOL_DROPPED, "TIMED_OUT");
    assert_int_equal(stats().expired, 1);
}

static void a_used_nonce_is_not_reported_as_an_expiry(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 1, 0, now_ms);
    put_item(&ahead, (struct item){.author = ADA, .nonce = 1});
    now_ms++;
    sign_foreign_batch();
    assert_string_equal(publish(100), "");
    must(dsdn_pool_settled(pool, 1, test_error()));
    assert_ended(last, DSDN_POOL_DROPPED, "NONCE_USED");
    assert_int_equal(stats().expired, 0);
}

static void a_bundle_without_a_successful_event_counts_against_the_rate_limits(void **state)
{
    (void)state;
    struct dsdn_publisher *publisher;
    struct dsdn_authority *authority = dsdn_authority_new(&(struct dsdn_authority_options){0});
    must(dsdn_publisher_new(
        &(struct dsdn_publisher_options){
            .catalogue = &dsdn_catalogue, .pool = pool, .authority = authority, .group = true},
        &publisher, test_error()));
    set_parameter(DSDN_PARAMETER_row_fee, 1);
    for (uint32_t author = ADA; author <= BERT; author++) {
        const uint64_t cost_us = UINT64_C(175) * 1000000 / 1024 / DSDN_POOL_VOLUME_KIB;
        set_parameter(DSDN_PARAMETER_gas_price_min, author == ADA ? PRICE : 0);
        OFFER(ACCEPTED, author, 1, .amount = 2 * RICH);
        publish(100);
        dsdn_publisher_applied(publisher, ahead.engine, &ahead.prepared);
        const struct pool_author *a = pool_entries_author(&pool->entries, key(author));
        assert_int_equal(a->volume_us, 1000 * now_ms + cost_us);
        assert_int_equal(a->debt_ms, now_ms + ahead.prepared.ops->len * DSDN_POOL_REFUSED_MS / 1024);
        assert_int_equal(pool->shared_us,
                         author == ADA ? 0 : 1000 * now_ms + cost_us / DSDN_POOL_SHARED_AUTHORS);
    }
    dsdn_publisher_free(publisher);
    dsdn_authority_free(authority);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_restarted_publisher_takes_the_bundles_that_it_signed),
        TEST(a_batch_takes_only_the_bundles_whose_nonce_it_used),
        TEST(the_bundle_that_used_the_nonce_decides),
        TEST(a_bundle_that_expired_in_a_batch_is_reported_as_expired),
        TEST(a_bundle_in_the_log_does_not_time_out),
        TEST(a_replacement_survives_a_lost_end_record),
        TEST(a_bundle_that_is_in_the_journal_twice_is_kept_once),
        TEST(a_nonce_that_a_rollback_left_too_far_ahead_waits),
        TEST(a_bundle_waits_if_an_earlier_one_may_spend_its_fee),
        TEST(an_event_of_unknown_cost_holds_back_the_next_bundle),
        TEST(the_highest_price_cannot_be_replaced),
        TEST(a_change_of_price_does_not_extend_the_hour_of_a_bundle),
        TEST(a_used_nonce_is_not_reported_as_an_expiry),
        TEST(a_bundle_without_a_successful_event_counts_against_the_rate_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
