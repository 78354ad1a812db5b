/* A ledger's open batches: what is preconfirmed, and that a restart and a takeover keep it.  The rig compares
 * the rows of every batch that was made in parts with those of its replay. */
#include "tests/support/till_rig.h"

static struct host *const a = &w.a, *const b = &w.b;

static int set_up(void **state)
{
    (void)state;
    world_open();
    publish(a);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    world_close();
    return 0;
}

static bool is_given(const struct host *h, const struct sent *sent)
{
    return dsdn_preconfirmer_find(h->preconfirmer, sent->id, NULL);
}

static struct dsdn_preconfirmation given(const struct host *h, const struct sent *sent)
{
    struct dsdn_preconfirmation p;
    assert_true(dsdn_preconfirmer_find(h->preconfirmer, sent->id, &p));
    assert_true(dsdn_preconfirmation_is_signed(&p, NULL));
    assert_memory_equal(p.terms.signer, h->key.public_key, 32);
    return p;
}

static void expect(const struct host *h, const struct sent *sent, uint64_t sequence, uint32_t bundle,
                   dsdn_outcome first)
{
    const struct dsdn_preconfirmation p = given(h, sent);
    assert_int_equal(p.terms.sequence, sequence);
    assert_int_equal(p.entry.bundle, bundle);
    assert_int_equal(p.entry.outcomes[0], first);
}

static void expect_counts(const struct host *h, uint64_t open, uint64_t kept, uint64_t lapsed)
{
    const struct dsdn_preconfirmer_stats stats = dsdn_preconfirmer_stats(h->preconfirmer);
    assert_int_equal(stats.open, open);
    assert_int_equal(stats.kept, kept);
    assert_int_equal(stats.lapsed, lapsed);
}

static void force(int user, uint32_t coins)
{
    uint8_t blob[DSDN_DIRECT_PREFIX + 256] = "DSDD";
    begin(DSDN_BUNDLE_DIRECT, user);
    add_taken(coins, 0);
    const struct sent sent = seal();
    memcpy(blob + 4, w.log.genesis.hash, 32);
    memcpy(blob + DSDN_DIRECT_PREFIX, sent.bytes, sent.len);
    make_block(&(struct dsdn_view){blob, DSDN_DIRECT_PREFIX + sent.len}, 1);
}

/* ---- giving ---- */

static void nothing_is_given_before_its_record_is_released(void **state)
{
    (void)state;
    bool any;
    const struct sent first = offer(a, taking(1, 60, 0));
    run(a);
    const uint64_t first_record = dsdn_batch_journal_end(a->journal);
    const struct sent second = offer(a, taking(2, 60, 0)), third = offer(a, taking(1, 40, 0));
    run(a);
    assert_true(dsdn_preconfirmer_holds(a->preconfirmer, first.id) && !is_given(a, &first));
    must(dsdn_preconfirmer_release(a->preconfirmer, first_record, &any, &w.log.error));
    assert_true(any && is_given(a, &first) && !is_given(a, &second));
    expect_counts(a, 1, 0, 0);

    release(a);
    expect(a, &first, 1, 0, DSDN_OUTCOME_OK);
    expect(a, &second, 1, 1, DSDN_OUTCOME_LIMIT);
    expect(a, &third, 1, 2, DSDN_OUTCOME_OK);
    assert_int_equal(given(a, &third).terms.by_height, w.head + LAG);
    publish(a);
    assert_string_equal(w.batches[1].authors, "BCB");
    expect_counts(a, 0, 3, 0);
}

static void groups_of_any_size_give_the_rows_of_a_replay(void **state)
{
    (void)state;
    uint32_t cnt = 0;
    for (uint32_t group = 0; group < 24; group++) {
        for (uint32_t i = 0; i <= group % 5; i++, cnt++) {
            begin(DSDN_BUNDLE_POOL, (int)(cnt % USERS));
            add_taken(cnt % 7, 0);
            add_taken(cnt % 3 ? 1 : COINS, 0);
            if (cnt % 2) log_event_raw(&w.log, DSDN_TYPE_ATOMIC, 1, "", 1);
            if (cnt % 11 == 0) log_event(&w.log, till_EVENT_ordered, 1, &(struct till_ev_ordered){w.now_ms});
            offer(a, seal());
        }
        run(a);
        release(a);
        tick(a, DELAY_MS / 6);
    }
    assert_true(status_of(a).flight >= 3);
    publish(a);
    expect_counts(a, 0, cnt, 0);
}

static void deadlines_and_forced_transactions_run_when_a_batch_opens(void **state)
{
    (void)state;
    begin(DSDN_BUNDLE_POOL, 1);
    add_taken(COINS, 0);
    log_event(&w.log, till_EVENT_ordered, 1, &(struct till_ev_ordered){w.now_ms + 1});
    offer(a, seal());
    run(a);
    force(2, 1);
    w.now_ms -= BLOCK_MS - 2; /* the batch stays open, although both are due */
    tick(a, 0);
    const struct sent before = take(a, 3, 1);
    expect(a, &before, 1, 1, DSDN_OUTCOME_LIMIT);

    tick(a, BLOCK_MS);
    assert_int_equal(post(a), 1);
    tick(a, 0);
    const struct sent after = take(a, 3, COINS);
    expect(a, &after, 2, 1, DSDN_OUTCOME_OK);
    publish(a);
    assert_string_equal(w.batches[1].authors, "BD");
    assert_string_equal(w.batches[2].authors, "cD");
    expect_counts(a, 0, 3, 0);
}

static void a_transaction_that_keeps_its_nonce_gets_none(void **state)
{
    (void)state;
    begin(DSDN_BUNDLE_POOL, 1);
    log_event(&w.log, till_EVENT_locked, 1, &(struct till_ev_locked){0});
    const struct sent locking = offer(a, seal()), late = take(a, 2, 1);
    assert_true(is_given(a, &locking));
    assert_false(dsdn_preconfirmer_holds(a->preconfirmer, late.id));
    publish(a);
    assert_string_equal(w.batches[1].authors, "BC");
}

static void without_preconfirmations_a_batch_is_made_in_one_piece(void **state)
{
    (void)state;
    struct dsdn_journal_batch recorded;
    a->is_paused = true;
    const struct sent sent = take(a, 1, 1);
    tick(a, 0);
    assert_false(status_of(a).is_open);
    tick(a, DELAY_MS);
    release(a);
    assert_false(is_given(a, &sent));
    assert_true(dsdn_batch_journal_find(a->journal, 1, &recorded) && recorded.is_closed && recorded.cnt == 1);
}

static void nothing_runs_while_a_reader_waits(void **state)
{
    (void)state;
    take(a, 1, 1);
    a->holds_still = true;
    const uint64_t end = dsdn_batch_journal_end(a->journal);
    const struct sent sent = take(a, 1, 1);
    tick(a, DELAY_MS);
    assert_int_equal(dsdn_batch_journal_end(a->journal), end);
    a->holds_still = false;
    run(a);
    release(a);
    expect(a, &sent, 1, 1, DSDN_OUTCOME_OK);
}

/* ---- obstacles ---- */

static void batch_0_is_made_at_once_and_is_not_open(void **state)
{
    (void)state;
    world_close();
    world_open();
    tick(a, 0);
    assert_string_equal(obstacle(a), "NOT_PUBLISHING");
    tick(a, DELAY_MS);
    assert_string_equal(obstacle(a), "");
}

static void a_new_standby_must_be_final_first(void **state)
{
    (void)state;
    take(a, 1, 1);
    a->standby = b->key.public_key;
    tick(a, DELAY_MS);
    assert_string_equal(obstacle(a), "KEYS_CHANGING");
    restart(a);
    assert_string_equal(obstacle(a), "KEYS_CHANGING");
    publish(a);
    assert_string_equal(w.batches[1].authors, "BS");
    assert_string_equal(obstacle(a), "");
}

static void posting_must_keep_up(void **state)
{
    (void)state;
    take(a, 1, 1);
    tick(a, DELAY_MS);
    tick(a, DSDN_POSTING_BEHIND_MS - 1);
    assert_string_equal(obstacle(a), "");
    tick(a, 1);
    assert_string_equal(obstacle(a), "POSTING_BEHIND");
    assert_int_equal(dsdn_preconfirmer_stats(a->preconfirmer).oldest_ms,
                     w.now_ms - DELAY_MS - DSDN_POSTING_BEHIND_MS);
    publish(a);
    assert_string_equal(obstacle(a), "");

    take(a, 1, 1);
    tick(a, DELAY_MS);
    for (int i = 0; i <= LAG / 2; i++) make_block(NULL, 0);
    tick(a, 0);
    assert_string_equal(obstacle(a), "POSTING_BEHIND");
}

static void the_origin_moves_on_under_a_steady_load(void **state)
{
    (void)state;
    for (int block = 0; block < 8; block++) {
        take(a, 1, 0);
        tick(a, DELAY_MS);
        take(a, 1, 0);
        tick(a, 0);
        assert_true(post(a) >= 1);
        tick(a, 0);
    }
    const struct sent last = take(a, 1, 0);
    assert_true(given(a, &last).terms.by_height >= w.head + LAG - 1);
}

/* ---- restarts ---- */

static void a_restart_gives_the_same_preconfirmations(void **state)
{
    (void)state;
    struct sent sent[5];
    struct dsdn_preconfirmation before[5];
    force(4, 30);
    tick(a, 0);
    sent[0] = offer(a, taking(1, 60, 0));
    sent[1] = take(a, 2, 60);
    tick(a, DELAY_MS);
    make_block(NULL, 0);
    sent[2] = take(a, 3, 10);
    sent[3] = offer(a, taking(1, 1, 0));
    sent[4] = take(a, 2, 0);
    for (int i = 0; i < 5; i++) before[i] = given(a, &sent[i]);

    a->is_paused = true; /* so the journal alone decides */
    w.now_ms += 5 * BLOCK_MS;
    restart(a);
    expect_counts(a, 5, 0, 0);
    release(a);
    for (int i = 0; i < 5; i++) {
        const struct dsdn_preconfirmation now = given(a, &sent[i]);
        assert_memory_equal(now.signature, before[i].signature, 64);
        assert_int_equal(now.entry.bundle, before[i].entry.bundle);
    }
    publish(a);
    assert_string_equal(w.batches[1].authors, "eBC");
    assert_string_equal(w.batches[2].authors, "DBC");
    assert_true(w.batches[2].header.time_ms < w.now_ms - 5 * BLOCK_MS);
    expect_counts(a, 0, 5, 0);
}

static void a_module_that_changes_an_outcome_is_refused(void **state)
{
    (void)state;
    take(a, 1, COINS);
    for (int is_closed = 0; is_closed < 2; is_closed++) {
        stop(a);
        till_coins = COINS - 1;
        start(a);
        assert_int_equal(try_tick(a), DSDN_E_CATALOGUE);
        assert_non_null(strstr(w.log.error.message, "preconfirmed in batch 1"));
        till_coins = COINS;
        restart(a);
        tick(a, DELAY_MS);
    }
    publish(a);
    expect_counts(a, 0, 1, 0);
}

static void a_place_is_kept_until_its_height_has_passed(void **state)
{
    (void)state;
    const struct sent sent = take(a, 1, 1);
    const uint64_t by_height = given(a, &sent).terms.by_height;
    a->may_sign = false;
    while (w.head < by_height) make_block(NULL, 0);
    tick(a, 0);
    assert_true(status_of(a).is_open && is_given(a, &sent));
    make_block(NULL, 0);
    tick(a, 0);
    assert_false(dsdn_preconfirmer_holds(a->preconfirmer, sent.id));
    tick(a, 0);
    expect_counts(a, 0, 0, 1);

    a->may_sign = true;
    publish(a);
    assert_string_equal(w.batches[1].authors, "B");
    assert_true(w.batches[1].header.origin.height > by_height);
}

static void the_pool_gets_back_what_only_the_journal_has(void **state)
{
    (void)state;
    take(a, 1, 1);
    tick(a, DELAY_MS);
    take(a, 2, 1);
    stop(a);
    assert_int_equal(unlink(a->pool_path.text), 0);
    for (int i = 0; i <= LAG; i++) make_block(NULL, 0);
    start(a);
    publish(a);
    assert_string_equal(w.batches[1].authors, "BC");
}

/* ---- takeovers ---- */

static void name_standby(void)
{
    a->standby = b->key.public_key;
    publish(a);
}

/* `spoil` is the record whose last byte is changed. */
static void copy_journal(uint64_t spoil)
{
    for (const struct dsdn_batch_record *r = dsdn_batch_journal_after(a->journal, 0); r;
         r = dsdn_batch_journal_after(a->journal, r->number)) {
        uint8_t bytes[1024];
        memcpy(bytes, r->bytes.bytes, r->bytes.len);
        bytes[r->bytes.len - 1] ^= r->number == spoil;
        must(dsdn_batch_journal_add(b->journal, (struct dsdn_view){bytes, r->bytes.len}, LAG, &w.log.error));
    }
    must(dsdn_batch_journal_sync(b->journal, &w.log.error));
}

static void a_takeover_keeps_every_one(void **state)
{
    (void)state;
    struct dsdn_journal_batch open;
    name_standby();
    const struct sent closed = take(a, 1, 60);
    force(4, 30);
    tick(a, 0);
    assert_int_equal(status_of(a).flight, 1);
    a->is_paused = true;
    offer(a, taking(5, 1, 0));
    tick(a, 0);
    tick(a, DELAY_MS);
    a->is_paused = false;
    const struct sent refused = take(a, 2, 60), last = take(a, 3, 9);
    expect(a, &refused, 4, 0, DSDN_OUTCOME_LIMIT);
    assert_true(dsdn_batch_journal_find(a->journal, 4, &open));
    copy_journal(0);
    take(a, 1, 0); /* the standby never gets this one */
    a->may_sign = false;

    b->may_sign = true;
    w.now_ms += 10 * BLOCK_MS;
    stop(b);
    start(b);
    read_chain(b);
    const struct sent added = offer(b, taking(6, 0, 0));
    tick(b, 0);
    assert_int_equal(status_of(b).flight, 3);
    release(b);
    assert_string_equal(obstacle(b), "KEYS_CHANGING");
    assert_false(is_given(b, &closed) || is_given(b, &last) || is_given(b, &added));
    publish(b);
    for (int sequence = 2; sequence < 4; sequence++)
        assert_memory_equal(w.batches[sequence].hash, a->made[sequence].hash, 32);
    assert_string_equal(w.batches[4].authors, "CDG");
    assert_memory_equal(w.batches[4].header.publisher, b->key.public_key, 32);
    assert_int_equal(w.batches[4].header.time_ms, open.header.time_ms);
    assert_int_equal(w.batches[4].header.origin.height, open.header.origin.height);
    tick(a, 0);
    expect_counts(a, 0, 3, 1);

    const struct sent next = take(b, 1, 0);
    assert_int_equal(given(b, &next).terms.epoch, 1);
}

static void a_standby_waits_for_the_origin_of_its_journal(void **state)
{
    (void)state;
    name_standby();
    tick(b, 0);
    make_block(NULL, 0);
    tick(a, 0);
    take(a, 1, 1);
    copy_journal(0);
    b->may_sign = true;
    w.head--;
    tick(b, 0);
    tick(b, DELAY_MS);
    assert_int_equal(status_of(b).state, DSDN_PUBLISHER_CATCHING_UP);
    assert_int_equal(status_of(b).made, 0);
    w.head++;
    publish(b);
    assert_string_equal(w.batches[2].authors, "B");
}

/* The link was down from the middle of one batch until that was final, and the standby's node is behind. */
static void a_standby_does_not_close_a_batch_that_has_a_successor(void **state)
{
    (void)state;
    name_standby();
    take(a, 1, 1);
    copy_journal(0);
    tick(b, 0);
    const uint64_t read = w.head;
    publish(a);
    must(dsdn_batch_journal_final(a->journal, 3, &w.log.error));
    take(a, 2, 1);
    copy_journal(0);

    const uint64_t head = w.head;
    w.head = read;
    b->may_sign = true;
    tick(b, 0);
    tick(b, DELAY_MS);
    assert_int_equal(status_of(b).made, 0);
    w.head = head;
    publish(b);
    assert_string_equal(w.batches[3].authors, "C");
}

static void a_forged_transaction_does_not_stop_a_takeover(void **state)
{
    (void)state;
    for (int is_closed = 0; is_closed < 2; is_closed++) {
        tear_down(NULL);
        set_up(NULL);
        name_standby();
        take(a, 1, 1);
        const uint64_t group = dsdn_batch_journal_end(a->journal);
        if (is_closed) tick(a, DELAY_MS);
        copy_journal(group);
        b->may_sign = true;
        tick(b, 0);
        publish(b);
        assert_int_equal(b->refused_cnt, 1);
        assert_string_equal(w.batches[2].authors, "");
        assert_memory_equal(dsdn_head(state_of(b))->authority, b->key.public_key, 32);
    }
}

/* ---- the pool's limits ---- */

static void a_group_that_does_not_fit_goes_into_the_next_batch_in_its_order(void **state)
{
    (void)state;
    w.events_max = 5;
    restart(a);
    for (int user = 1; user <= 3; user++) take(a, user, 0);
    offer(a, taking(4, 0, 0));
    offer(a, taking(4, 0, 0));
    take(a, PRIORITY, 0);
    tick(a, 0);
    run(a);
    publish(a);
    assert_string_equal(w.batches[1].authors, "BCD");
    assert_string_equal(w.batches[2].authors, "EEA");
}

static void the_fuel_is_that_of_the_whole_batch(void **state)
{
    (void)state;
    for (int i = 0; i < 6; i++) {
        offer(a, taking(PRIORITY, 0, FUEL / 4));
        run(a);
    }
    tick(a, DELAY_MS);
    run(a);
    publish(a);
    assert_string_equal(w.batches[1].authors, "AAAA");
    assert_string_equal(w.batches[2].authors, "AA");
}

static void the_daily_cost_holds_within_a_batch(void **state)
{
    (void)state;
    struct sent third = taking(3, 0, 0);
    dsdn_pool_allow_bytes(a->pool, 2 * third.len);
    take(a, 1, 0);
    take(a, 2, 0);
    assert_int_equal(try_offer(a, &third), DSDN_POOL_POOL_FULL);
    const struct sent free_of_it = take(a, PRIORITY, 0);
    expect(a, &free_of_it, 1, 2, DSDN_OUTCOME_OK);
}

static void a_batch_stays_open_while_the_flight_is_full(void **state)
{
    (void)state;
    w.events_max = 4;
    restart(a);
    while (status_of(a).flight < DSDN_PUBLISHER_FLIGHT) {
        take(a, 1, 0);
        tick(a, DELAY_MS);
    }
    take(a, 1, 0);
    tick(a, DELAY_MS);
    const struct sent sent = take(a, 1, 0);
    expect(a, &sent, 1 + DSDN_PUBLISHER_FLIGHT, 1, DSDN_OUTCOME_OK);
    for (int i = 0; i < 4; i++) offer(a, taking(2, 0, 0));
    take(a, PRIORITY, 0);
    restart(a);
    assert_true(dsdn_preconfirmer_holds(a->preconfirmer, sent.id));
    publish(a);
    assert_string_equal(w.batches[1 + DSDN_PUBLISHER_FLIGHT].authors, "BBAC");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(nothing_is_given_before_its_record_is_released),
        TEST(groups_of_any_size_give_the_rows_of_a_replay),
        TEST(deadlines_and_forced_transactions_run_when_a_batch_opens),
        TEST(a_transaction_that_keeps_its_nonce_gets_none),
        TEST(without_preconfirmations_a_batch_is_made_in_one_piece),
        TEST(nothing_runs_while_a_reader_waits),
        TEST(batch_0_is_made_at_once_and_is_not_open),
        TEST(a_new_standby_must_be_final_first),
        TEST(posting_must_keep_up),
        TEST(the_origin_moves_on_under_a_steady_load),
        TEST(a_restart_gives_the_same_preconfirmations),
        TEST(a_module_that_changes_an_outcome_is_refused),
        TEST(a_place_is_kept_until_its_height_has_passed),
        TEST(the_pool_gets_back_what_only_the_journal_has),
        TEST(a_takeover_keeps_every_one),
        TEST(a_standby_waits_for_the_origin_of_its_journal),
        TEST(a_standby_does_not_close_a_batch_that_has_a_successor),
        TEST(a_forged_transaction_does_not_stop_a_takeover),
        TEST(a_group_that_does_not_fit_goes_into_the_next_batch_in_its_order),
        TEST(the_fuel_is_that_of_the_whole_batch),
        TEST(the_daily_cost_holds_within_a_batch),
        TEST(a_batch_stays_open_while_the_flight_is_full),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
