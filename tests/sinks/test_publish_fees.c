/* link: --wrap=dsdn_verify --wrap=dsdn_sign --wrap=dsdn_journal_append */
/* The pool under protocol 3.0.0, with real engines: order, coverage of fees, replacement, eviction, and one
 * end for each bundle. Signatures are neither made nor checked.  DSDN_TEST_BUNDLES sets the length of the
 * random run. */
#include "tests/support/pool_rig.h"

/* ---- order ---- */

static void by_price_then_arrival(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 1, 0);
    OFFER(ACCEPTED, ADA, 2, 100); /* it cannot overtake its author's lower nonce */
    OFFER(ACCEPTED, BERT, 1, PRICE);
    OFFER(ACCEPTED, CORA, 2, 9);
    OFFER(ACCEPTED, CORA, 1, 20);
    assert_string_equal(publish(100), "5.1 5.2 3.1 3.2 4.1");
}

static void duties_get_a_quarter(void **state)
{
    (void)state;
    set_parameter(DSDN_PARAMETER_batch_bundles, 8);
    for (uint64_t nonce = 1; nonce <= 7; nonce++) OFFER(ACCEPTED, ADA, nonce, 1000);
    for (uint64_t nonce = 1; nonce <= 7; nonce++) OFFER(ACCEPTED, 0, nonce, .duty = true);
    OFFER(ACCEPTED, BERT, 1, .duty = true); /* he has no allowance, so he pays and has no priority */
    assert_string_equal(publish(100), "0.1 0.2 3.1 3.2 3.3 3.4 3.5 3.6");
    assert_string_equal(publish(100), "0.3 0.4 3.7 4.1 0.5 0.6 0.7");
}

static void batch_gas(void **state)
{
    (void)state;
    set_parameter(DSDN_PARAMETER_batch_gas, 2 * GAS);
    for (uint64_t nonce = 1; nonce <= 4; nonce++) OFFER(ACCEPTED, ADA, nonce, PRICE);
    assert_string_equal(publish(100), "3.1 3.2");
    set_parameter(DSDN_PARAMETER_batch_gas, 1);
    assert_string_equal(publish(100), "3.3");
}

static void gaps(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 2, 0);
    OFFER(ACCEPTED, BERT, 2, 0);
    assert_string_equal(publish(100), "");
    now_ms += DSDN_POOL_GAP_MS - 1;
    OFFER(ACCEPTED, BERT, 1, 0);
    assert_string_equal(publish(100), "4.1 4.2");
    now_ms++;
    assert_string_equal(publish(100), "3.2");
}

static void backlog_admits_only_governance(void **state)
{
    (void)state;
    struct dsdn_state *s = room_for(&ahead, dsdn_sys_TABLE_deadline, 3000);
    for (uint32_t i = 0; i < 3000; i++)
        dsdn_deadline_set(&(struct dsdn_context){.state = s}, DSDN_CLOCK_TIME, 1, DSDN_DEADLINE_transfer_link_end, &i, sizeof i);
    dsdn_state_settle(s);
    set_parameter(DSDN_PARAMETER_deadline_budget, 1);
    const struct item refused[] = {{.author = ADA, .nonce = 1, .governs = true}, {.author = 0, .nonce = 1, .duty = true}};
    for (int i = 0; i < 2; i++) {
        put_item(&ahead, refused[i]);
        log_expect(&ahead, DSDN_E_BACKLOG);
        assert_int_equal(offer_item(refused[i]), DSDN_POOL_ACCEPTED);
    }
    OFFER(ACCEPTED, 1, 1, .governs = true);
    assert_string_equal(publish_batch((struct dsdn_pool_batch){.bytes_max = SIZE_MAX, .events_max = 100, .backlog = true}), "1.1");
    assert_int_equal(s->tables[dsdn_sys_TABLE_deadline].live_cnt, 2000);
}

/* ---- fees ---- */

static void offers_that_cannot_pay(void **state)
{
    (void)state;
    OFFER(FEE_TOO_LOW, ADA, 1, PRICE - 1);
    OFFER(OUT_OF_GAS, ADA, 1, PRICE, .limit = GAS - 1);
    OFFER(ACCEPTED, ADA, 1, PRICE, .limit = GAS);
    OFFER(FEE_TOO_LOW, 0, 1, 0); /* a founder's transfer is no duty */
    for (uint64_t nonce = 1; nonce <= 3; nonce++) OFFER(ACCEPTED, POOR, nonce, PRICE);
    OFFER(FEE_TOO_LOW, POOR, 4, PRICE);
}

static void emptied_account(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 1, PRICE, .amount = RICH - GAS * PRICE);
    OFFER(ACCEPTED, ADA, 2, PRICE);
    assert_string_equal(publish(100), "3.1");
    assert_int_equal(last->ends, 0);
    assert_string_equal(publish(100), "");
    assert_ended(last, DSDN_POOL_DROPPED, "FEE_TOO_LOW");
}

static void direct_bundle_first(void **state)
{
    (void)state;
    struct dsdn_direct direct = {.nonce = 9};
    const struct dsdn_direct stranger = {.nonce = 1}, *blobs[] = {&stranger, &direct};
    memcpy(direct.author, key(ADA), 32);
    OFFER(ACCEPTED, ADA, 1, 0);
    OFFER(ACCEPTED, BERT, 1, 0);
    const struct dsdn_direct_selection selection = {.blobs = blobs, .cnt = 2};
    assert_string_equal(publish_batch((struct dsdn_pool_batch){.bytes_max = SIZE_MAX, .events_max = 100, .direct = &selection}), "4.1");
    assert_string_equal(publish(100), "3.1");
}

static void price_rises_in_this_batch(void **state)
{
    (void)state;
    struct dsdn_state *s = room_for(&ahead, dsdn_sys_TABLE_pending_param, 1);
    struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_edit(s, dsdn_sys_pending_param_insert(s, (uint8_t[12]){0}));
    memcpy(p->name, "gas_price_min", p->name_len = 13);
    p->value = PRICE + 1;
    dsdn_state_settle(s);
    OFFER(ACCEPTED, BERT, 1, 0);
    OFFER(ACCEPTED, ADA, 1, PRICE);
    assert_string_equal(publish(100), "4.1");
    assert_ended(last, DSDN_POOL_DROPPED, "FEE_TOO_LOW");
}

static void allowance_runs_out(void **state)
{
    (void)state;
    uint64_t nonce = 1;
    while (offer_item((struct item){.author = 0, .nonce = nonce, .duty = true}) == DSDN_POOL_ACCEPTED) nonce++;
    assert_int_equal(nonce - 1, 20000000 / 29136 + 1);
    publish(10000); /* a batch takes only 64 KiB from a new author who pays nothing */
    publish(10000);
    settle();
    assert_int_equal(dsdn_head(log_state(&follower))->event_count, nonce - 1);
    OFFER(FEE_TOO_LOW, 0, nonce, .duty = true);
    now_ms += 120000;
    publish(100);
    settle();
    OFFER(ACCEPTED, 0, nonce, .duty = true);
}

static void allowance_shrinks_after_the_offers(void **state)
{
    (void)state;
    for (uint64_t nonce = 1; nonce <= 4; nonce++) OFFER(ACCEPTED, 0, nonce, .duty = true);
    set_parameter(DSDN_PARAMETER_duty_gas, 3 * GAS);
    assert_string_equal(publish(100), "0.1 0.2 0.3");
    assert_string_equal(publish(100), "");
    assert_ended(last, DSDN_POOL_DROPPED, "FEE_TOO_LOW");
}

static void balance_shrinks_after_the_offers(void **state)
{
    (void)state;
    for (uint64_t nonce = 1; nonce <= 3; nonce++) OFFER(ACCEPTED, POOR, nonce, PRICE);
    struct dsdn_state *s = room_for(&ahead, dsdn_TABLE_account, AUTHORS);
    dsdn_account_edit(s, dsdn_account_find(s, key(POOR)))->balance -= 3;
    dsdn_account_edit(s, dsdn_account_find(s, key(ADA)))->balance += 3;
    dsdn_state_settle(s);
    assert_string_equal(publish(100), "2.1 2.2");
}

static void events_and_bytes_limit_a_batch(void **state)
{
    (void)state;
    for (uint64_t nonce = 1; nonce <= 6; nonce++) OFFER(ACCEPTED, ADA, nonce, PRICE); /* two events each */
    OFFER(ACCEPTED, BERT, 1, 0);
    assert_string_equal(publish(1), "3.1"); /* the first may exceed them */
    assert_string_equal(publish(4), "3.2 3.3");
    assert_string_equal(publish(3), "3.4 4.1");
    assert_string_equal(publish_batch((struct dsdn_pool_batch){.bytes_max = 1, .events_max = 100}), "3.5");
}

/* ---- ends ---- */

static void replacement(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 1, 101);
    struct fate *old = last;
    OFFER(NONCE_TAKEN, ADA, 1, 111);
    OFFER(ACCEPTED, ADA, 1, 112);
    assert_ended(old, DSDN_POOL_DROPPED, "REPLACED");
    restart();
    assert_string_equal(publish(100), "3.1");
    OFFER(NONCE_TAKEN, ADA, 1, 1000);
    follow();
    assert_int_equal(last->ends, 0);
    settle();
    assert_ended(last, DSDN_POOL_CONFIRMED, "");
    OFFER(ACCEPTED, POOR, 1, 2 * PRICE);
    OFFER(ACCEPTED, POOR, 1, 3 * PRICE); /* the old fee is not counted as well */
}

static void a_restart_replaces_nothing_that_is_signed(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 1, 100);
    struct fate *signed_one = last;
    assert_string_equal(publish(100), "3.1");
    OFFER(ACCEPTED, BERT, 1, 100);
    restart();
    dsdn_pool_set_unsure(pool, true);
    OFFER(NONCE_TAKEN, ADA, 1, 200);
    dsdn_pool_resumed(pool, ahead.engine, &ahead.prepared);
    dsdn_pool_set_unsure(pool, false);
    OFFER(NONCE_TAKEN, ADA, 1, 200);
    OFFER(ACCEPTED, BERT, 1, 200);
    settle();
    assert_ended(signed_one, DSDN_POOL_CONFIRMED, "");
}

static void eviction(void **state)
{
    (void)state;
    options.bundles_max = 4;
    restart();
    OFFER(ACCEPTED, ADA, 1, PRICE);
    struct fate *first = last;
    OFFER(ACCEPTED, ADA, 2, 10);
    struct fate *second = last;
    OFFER(ACCEPTED, BERT, 1, 11);
    OFFER(ACCEPTED, 0, 1, .duty = true);
    OFFER(POOL_FULL, CORA, 1, 10);
    OFFER(ACCEPTED, CORA, 1, 11);
    assert_ended(second, DSDN_POOL_DROPPED, "EVICTED");
    OFFER(POOL_FULL, ADA, 2, 11); /* his own lower nonce is not evicted for it */
    OFFER(ACCEPTED, 1, 1, .duty = true);
    assert_ended(first, DSDN_POOL_DROPPED, "EVICTED");
    assert_string_equal(publish(100), "0.1 1.1 4.1 5.1");
}

static uint64_t dropped(void)
{
    struct dsdn_pool_stats stats;
    dsdn_pool_stats(pool, &stats);
    return stats.ends[DSDN_POOL_DROPPED];
}

/* A transfer has 175 bytes, and 195 with an offer. */
static void a_refused_bundle_evicts_nothing(void **state)
{
    (void)state;
    options.bytes_max = 3 * 175 + 195;
    restart();
    OFFER(ACCEPTED, ADA, 1);
    OFFER(ACCEPTED, ADA, 2, 20); /* it protects the one before it */
    OFFER(ACCEPTED, ADA, 3);
    OFFER(ACCEPTED, BERT, 1);
    OFFER(POOL_FULL, BERT, 2, 20);
    assert_int_equal(dropped(), 0);
    fail_call(1, DSDN_E_NO_SPACE);
    OFFER(UNAVAILABLE, BERT, 2, 21);
    assert_int_equal(dropped(), 0);
    OFFER(ACCEPTED, BERT, 2, 21);
    assert_int_equal(dropped(), 2);
    restart();
    assert_string_equal(publish(100), "3.1 4.1 4.2");
}

static void eviction_frees_the_bytes_that_are_needed(void **state)
{
    (void)state;
    options.bytes_max = 175 + 195 + 175;
    restart();
    OFFER(ACCEPTED, ADA, 1, PRICE);
    assert_string_equal(publish(100), "3.1"); /* it keeps its room until the batch is settled */
    OFFER(ACCEPTED, ADA, 2);
    OFFER(ACCEPTED, BERT, 1);
    OFFER(POOL_FULL, BERT, 2, 9);
    OFFER(ACCEPTED, CORA, 1, 9);
    assert_int_equal(dropped(), 2);
    options.bytes_max = 195;
    settle();
    restart();
    OFFER(ACCEPTED, BERT, 1, 10);
    assert_string_equal(publish(100), "4.1");
}

static void expiry(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 1, 0, now_ms + 10);
    struct fate *late = last;
    now_ms += 11;
    assert_string_equal(publish(100), "");
    follow();
    OFFER(ACCEPTED, ADA, 1, 0, .amount = 2 * RICH); /* the nonce is free before that is settled */
    assert_int_equal(late->ends, 0);
    assert_string_equal(publish(100), "3.1");
    settle();
    assert_ended(late, DSDN_POOL_FAILED, "EXPIRED");
    assert_ended(last, DSDN_POOL_FAILED, "BALANCE_TOO_LOW");
}

/* Batches that somebody else makes do not take it. */
static void dropped_after_an_hour(void **state)
{
    (void)state;
    publish(100);
    settle();
    OFFER(ACCEPTED, ADA, 1, 0);
    for (int step = 0; step < 7; step++) {
        assert_int_equal(last->ends, 0);
        now_ms += step ? 600000 : 86400000; /* an outage counts as ten minutes */
        sign_batch();
        settle();
    }
    assert_ended(last, DSDN_POOL_DROPPED, "TIMED_OUT");
}

/* The batch that took it loses to one in which another bundle uses the nonce. */
static void rollback(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 1, 0);
    struct fate *overtaken = last;
    OFFER(ACCEPTED, BERT, 1, 0);
    publish(100);
    follow();
    log_close(&ahead);
    log_close(&follower);
    open_log(&ahead);
    open_log(&follower);
    put_item(&ahead, (struct item){.author = ADA, .nonce = 1, .amount = 2});
    sign_batch();
    settle();
    assert_ended(overtaken, DSDN_POOL_FAILED, "DUPLICATE");
    assert_int_equal(last->ends, 0);
    assert_string_equal(publish(100), "4.1");
    settle();
    assert_ended(last, DSDN_POOL_CONFIRMED, "");
    assert_int_equal(last->end.next, 2);
}

/* ---- at random ---- */

static struct item random_item(uint64_t *seed, uint64_t *next)
{
#define BELOW(n) (test_random(seed) % (n))
    struct item item = {.author = (uint32_t)BELOW(AUTHORS - 1), .price = BELOW(3) ? PRICE + BELOW(30) : 0};
    uint64_t *nonce = &next[item.author];
    item.nonce = BELOW(5) || *nonce < 3 ? *nonce += BELOW(20) ? 1u : 2u : *nonce - BELOW(3);
    item.until = BELOW(2) ? now_ms + BELOW(8000) : 0;
    item.amount = BELOW(50) ? 1 + BELOW(1000) : BELOW(200) ? 2 * RICH : RICH - 100000000;
    item.duty = item.author < FOUNDERS;
    if (item.duty) item.price = 0;
    return item;
}

static void each_ends_once(void **state)
{
    const char *wanted = getenv("DSDN_TEST_BUNDLES");
    uint64_t seed = 0x5eed, next[AUTHORS] = {0}, cnt = wanted ? strtoull(wanted, NULL, 10) : 20000 / test_stride(), restarts = 0;
    uint64_t kinds[DSDN_POOL_END_CNT] = {0};
    struct dsdn_pool_stats stats;
    (void)state;
    assert_in_range(cnt, 1, SLOTS / 2);
    options.bundles_max = 600;
    restart();
    for (uint64_t accepted = 0; accepted < cnt;) {
        accepted += offer_item(random_item(&seed, next)) == DSDN_POOL_ACCEPTED;
        if (test_random(&seed) % 50) continue;
        now_ms += test_random(&seed) % 1000;
        publish((uint32_t)(1 + test_random(&seed) % 120));
        if (test_random(&seed) % 3 == 0) settle();
        if (test_random(&seed) % 40 == 0) restart(), restarts++;
    }
    for (int i = 0; i < 100; i++) {
        now_ms += DSDN_POOL_GAP_MS;
        publish(10000);
    }
    settle();
    restart();
    dsdn_pool_stats(pool, &stats);
    assert_int_equal(stats.waiting + stats.taken, 0);
    assert_true(dsdn_supply_sound(log_state(&follower)));
    for (const struct fate *f = fates; f < fates + SLOTS; f++) {
        if (!f->accepted) continue;
        assert_int_equal(f->ends, 1);
        kinds[f->end.kind]++;
        if (f->end.kind != DSDN_POOL_DROPPED) assert_int_equal(f->end.kind == DSDN_POOL_CONFIRMED, f->included && f->ok);
    }
    print_message("%llu confirmed, %llu failed, %llu dropped, %llu restarts\n", (unsigned long long)kinds[0], (unsigned long long)kinds[1],
                  (unsigned long long)kinds[2], (unsigned long long)restarts);
    assert_true(kinds[DSDN_POOL_CONFIRMED] > cnt / 2 && kinds[DSDN_POOL_FAILED] && kinds[DSDN_POOL_DROPPED]);
}

static void authors_without_stake_share_a_limit_while_gas_is_off(void **state)
{
    (void)state;
    set_parameter(DSDN_PARAMETER_gas_price_min, 0);
    set_parameter(DSDN_PARAMETER_row_fee, 1);
    OFFER(ACCEPTED, ADA, 1);
    OFFER(ACCEPTED, BERT, 1, PRICE);
    OFFER(ACCEPTED, 0, 1, .duty = true);
    for (uint32_t i = 0; i < DSDN_POOL_SHARED_AUTHORS; i++)
        dsdn_pool_charge_shared(pool, log_state(&ahead), key(CORA + i), DSDN_POOL_VOLUME_BURST + 1024, now_ms);
    assert_string_equal(publish(100), "0.1 4.1");
    now_ms += 1000;
    assert_string_equal(publish(100), "3.1");
}

static void only_what_pays_no_gas_counts_against_the_rate_limit(void **state)
{
    (void)state;
    struct dsdn_publisher *publisher;
    struct dsdn_authority *authority = dsdn_authority_new(&(struct dsdn_authority_options){0});
    must(dsdn_publisher_new(&(struct dsdn_publisher_options){.catalogue = &dsdn_catalogue, .pool = pool, .authority = authority, .group = true},
                            &publisher, test_error()));
    dsdn_sys_founder_insert(room_for(&ahead, dsdn_sys_TABLE_founder, 1), key(ADA));
    dsdn_sys_founder_insert(room_for(&follower, dsdn_sys_TABLE_founder, 1), key(ADA));
    OFFER(ACCEPTED, ADA, 1);
    dsdn_pool_charge(pool, key(ADA), DSDN_POOL_VOLUME_BURST, now_ms);
    assert_string_equal(publish(100), "3.1");
    dsdn_publisher_applied(publisher, ahead.engine, &ahead.prepared);
    OFFER(ACCEPTED, ADA, 2, .duty = true);
    assert_string_equal(publish(100), "3.2");
    dsdn_publisher_applied(publisher, ahead.engine, &ahead.prepared);
    OFFER(ACCEPTED, ADA, 3, .duty = true);
    assert_string_equal(publish(100), "");
    dsdn_publisher_free(publisher);
    dsdn_authority_free(authority);
}

/* ---- exact limits ---- */

static void duties_get_a_quarter_of_the_bytes_events_and_gas(void **state)
{
    enum { BYTES, EVENTS, GAS_LIMIT };
    for (int limit = BYTES; limit <= GAS_LIMIT; limit++)
        for (uint32_t more = 0; more < 2; more++, end(state), begin(state)) {
            struct dsdn_pool_stats one;
            OFFER(ACCEPTED, 0, 1, .duty = true);
            dsdn_pool_stats(pool, &one);
            OFFER(ACCEPTED, 0, 2, .duty = true);
            OFFER(ACCEPTED, ADA, 1);
            if (limit == GAS_LIMIT) set_parameter(DSDN_PARAMETER_batch_gas, 4 * 29136 + more);
            publish_batch((struct dsdn_pool_batch){
                .bytes_max = limit == BYTES ? 4 * (one.waiting_bytes + more) : SIZE_MAX,
                .events_max = limit == EVENTS ? 3 + more : 100});
            assert_string_equal(order, more ? "0.1 0.2 3.1" : "0.1 3.1 0.2");
        }
}

static void a_half_full_batch_ends_after_64_bundles_that_do_not_fit(void **state)
{
    for (uint32_t misses = 63; misses <= 64; misses++, end(state), begin(state)) {
        for (uint32_t i = 0; i <= misses; i++) OFFER(ACCEPTED, 10 + i, 1, PRICE);
        OFFER(ACCEPTED, ADA, 1);
        publish_batch((struct dsdn_pool_batch){.bytes_max = 195 + 175, .events_max = 100});
        assert_string_equal(order, misses < 64 ? "10.1 3.1" : "10.1");
    }
}

static void what_waits_behind_a_gap_counts_as_held(void **state)
{
    struct dsdn_pool_stats stats;
    (void)state;
    OFFER(ACCEPTED, ADA, 1);
    OFFER(ACCEPTED, ADA, 3, PRICE);
    OFFER(ACCEPTED, ADA, 4);
    for (int again = 0; again < 2; again++) {
        assert_string_equal(publish(100), again ? "" : "3.1");
        dsdn_pool_stats(pool, &stats);
        assert_true(stats.held_bytes == 195 + 175 && stats.held_events == 3);
    }
}

static void a_replacement_needs_room_only_for_its_growth(void **state)
{
    (void)state;
    options.bundles_max = options.author_bundles_max = 1;
    options.author_bytes_max = 194;
    restart();
    OFFER(ACCEPTED, ADA, 1);
    OFFER(AUTHOR_FULL, ADA, 1, 100);
    options.bytes_max = options.author_bytes_max = 195;
    restart();
    OFFER(ACCEPTED, ADA, 1, 100, now_ms);
    OFFER(NONCE_TAKEN, ADA, 1, 109);
    OFFER(ACCEPTED, ADA, 1, 110, now_ms);
    dsdn_pool_set_unsure(pool, true);
    now_ms++; /* one that has expired is replaced at any price */
    OFFER(EXPIRED, ADA, 1, 110, now_ms - 1);
    OFFER(ACCEPTED, ADA, 1);
    assert_string_equal(publish(100), "3.1");
    settle();
    now_ms--; /* the log's time counts too */
    OFFER(EXPIRED, BERT, 1, 0, now_ms);
}

static void a_rollback_revives_an_expired_bundle_unless_its_nonce_was_reused(void **state)
{
    struct dsdn_pool_stats stats;
    struct dsdn_view found;
    (void)state;
    OFFER(ACCEPTED, BERT, 1, 0, now_ms);
    OFFER(ACCEPTED, ADA, 1, 0, now_ms);
    const struct fate *replaced = last;
    now_ms++;
    publish(100);
    follow();
    OFFER(ACCEPTED, ADA, 1);
    for (uint32_t undone = 0; undone < 2; undone++) {
        dsdn_pool_rolled_back(pool, 1 - undone);
        dsdn_pool_stats(pool, &stats);
        assert_true(stats.waiting == 1 + undone && stats.expired == 2 && replaced->ends == undone);
        assert_int_equal(dsdn_pool_find(pool, key(BERT), 1, now_ms - 1, &found), undone);
    }
    assert_ended(replaced, DSDN_POOL_DROPPED, "REPLACED");
}

static void only_a_due_change_of_the_gas_price_reprices(void **state)
{
    static const char *const names[] = {"gas_price_mi", "gas_price_max", "gas_price_min"};
    struct dsdn_pool_filled filled;
    struct dsdn_state *s = room_for(&ahead, dsdn_sys_TABLE_pending_param, 3);
    (void)state;
    for (uint8_t i = 0; i < 3; i++) {
        struct dsdn_sys_row_pending_param *p =
            dsdn_sys_pending_param_edit(s, dsdn_sys_pending_param_insert(s, (uint8_t[12]){[7] = i}));
        p->name_len = (uint8_t)strlen(names[i]);
        memcpy(p->name, names[i], p->name_len);
        p->value = PRICE + 1;
    }
    dsdn_state_settle(s);
    OFFER(ACCEPTED, ADA, 1, PRICE);
    for (uint64_t height = 1; height <= 2; height++) {
        const struct dsdn_pool_batch batch = {
            .time_ms = now_ms, .height = height, .bytes_max = SIZE_MAX, .events_max = 9};
        log_begin(&ahead);
        must(dsdn_pool_fill_batch(pool, ahead.engine, &batch, ahead.builder, &filled, test_error()));
        assert_int_equal(filled.bundles, height < 2);
    }
}

static void a_fee_may_take_the_whole_balance(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        struct dsdn_state *s = room_for(i ? &ahead : &follower, dsdn_TABLE_account, AUTHORS);
        dsdn_account_edit(s, dsdn_account_find(s, key(POOR)))->balance -= 3;
        dsdn_account_edit(s, dsdn_account_find(s, key(ADA)))->balance += 3;
        dsdn_state_settle(s);
    }
    OFFER(ACCEPTED, POOR, 1, 3 * (uint64_t)PRICE);
    assert_string_equal(publish(100), "2.1");
}

static void nothing_is_charged_before_the_network_has_tokens(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        struct dsdn_state *s = dsdn_engine_state_for_restore(i ? ahead.engine : follower.engine);
        dsdn_sys_head_edit(s, 0)->feature_level = 0;
        dsdn_state_settle(s);
    }
    OFFER(ACCEPTED, 0, 1, 1, .limit = 1);
    OFFER(ACCEPTED, 1, 1, 1000);
    assert_string_equal(publish(100), "0.1 1.1");
}

static void a_free_bundle_is_replaced_at_a_price_of_one(void **state)
{
    (void)state;
    set_parameter(DSDN_PARAMETER_gas_price_min, 0);
    OFFER(ACCEPTED, ADA, 1);
    OFFER(NONCE_TAKEN, ADA, 1, .amount = 2);
    OFFER(ACCEPTED, ADA, 1, 1);
}

static void a_duty_is_never_evicted(void **state)
{
    (void)state;
    options.bundles_max = 1;
    restart();
    OFFER(ACCEPTED, 0, 1, .duty = true);
    OFFER(POOL_FULL, ADA, 1, 1000);
    OFFER(POOL_FULL, 1, 1, .duty = true);
}

static void a_pool_above_a_lowered_limit_needs_enough_cheaper_bundles(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 1);
    OFFER(ACCEPTED, BERT, 1, 20);
    options.bundles_max = 1;
    restart();
    OFFER(POOL_FULL, CORA, 1, 20);
    OFFER(ACCEPTED, CORA, 1, 21);
    assert_string_equal(publish(100), "5.1");
}

static void repricing_counts_a_duty_once_and_leaves_taken_bundles_alone(void **state)
{
    (void)state;
    OFFER(ACCEPTED, 1, 1, .duty = true);
    assert_string_equal(publish(100), "1.1");
    set_parameter(DSDN_PARAMETER_duty_gas, 1);
    OFFER(ACCEPTED, ADA, 1, 100);
    OFFER(ACCEPTED, 0, 1, .duty = true);
    set_parameter(DSDN_PARAMETER_gas_price_min, PRICE - 1);
    assert_string_equal(publish(100), "0.1 3.1");
    OFFER(ACCEPTED, BERT, 1, PRICE - 1);
}

static void the_first_bundle_must_fit_the_protocol_limit(void **state)
{
    (void)state;
    struct dsdn_pool_filled filled;
    OFFER(ACCEPTED, ADA, 1);
    for (uint32_t fits = 0; fits < 2; fits++) {
        set_parameter(DSDN_PARAMETER_batch_max, DSDN_BATCH_FIXED_LEN + 174 + fits);
        log_begin(&ahead);
        must(dsdn_pool_fill(pool, ahead.engine, now_ms, SIZE_MAX, 100, ahead.builder, &filled, test_error()));
        assert_int_equal(filled.bundles, fits);
    }
}

/* One bundle of 175 bytes is taken, 64 of 195 bytes do not fit, and the last would. */
static void a_batch_that_is_not_half_full_looks_past_64_misses(void **state)
{
    (void)state;
    static const struct {
        size_t bytes;
        uint32_t events, bundles;
        bool half_full;
    } cases[] = {{352, 4, 2, false}, {350, 4, 2, true}, {352, 2, 2, true}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, end(state), begin(state)) {
        set_parameter(DSDN_PARAMETER_batch_bundles, cases[i].bundles);
        OFFER(ACCEPTED, BERT, 1);
        for (uint32_t author = 10; author < 74; author++) OFFER(ACCEPTED, author, 1, PRICE);
        OFFER(ACCEPTED, ADA, 1);
        publish_batch((struct dsdn_pool_batch){.bytes_max = cases[i].bytes, .events_max = cases[i].events});
        assert_string_equal(order, cases[i].half_full ? "4.1" : "4.1 3.1");
    }
}

static void there_is_no_shared_limit_while_rows_are_free(void **state)
{
    (void)state;
    set_parameter(DSDN_PARAMETER_gas_price_min, 0);
    set_parameter(DSDN_PARAMETER_row_fee, 1);
    OFFER(ACCEPTED, ADA, 1);
    dsdn_pool_charge_shared(pool, log_state(&ahead), key(CORA),
                            (size_t)2 * DSDN_POOL_SHARED_AUTHORS * DSDN_POOL_VOLUME_BURST, now_ms);
    assert_string_equal(publish(100), "");
    set_parameter(DSDN_PARAMETER_row_fee, 0);
    assert_string_equal(publish(100), "3.1");
}

/* ---- references ---- */

static int begin_with_references(void **state)
{
    protocol = 8;
    const int rc = begin(state);
    protocol = 3;
    return rc;
}

static void a_reference_needs_its_protocol(void **)
{
    OFFER(TYPE_DISABLED, ADA, 1, .reference = 1);
}

static void repetitions_are_not_published(void **)
{
    OFFER(ACCEPTED, ADA, 1, .reference = 1);
    OFFER(ACCEPTED, ADA, 2, .reference = 1);
    const struct fate *repetition = last;
    OFFER(ACCEPTED, ADA, 3, .reference = 2);
    OFFER(ACCEPTED, BERT, 1, .reference = 1);
    assert_string_equal(publish(100), "3.1 3.3 4.1");
    OFFER(ACCEPTED, ADA, 4, .amount = 7, .reference = 1);
    assert_string_equal(publish(100), "");
    assert_ended(repetition, DSDN_POOL_DROPPED, "REFERENCE_USED");
    assert_ended(last, DSDN_POOL_DROPPED, "REFERENCE_USED");
    OFFER(ACCEPTED, ADA, 4); /* its nonce is free */
    assert_string_equal(publish(100), "3.4");
}

static void a_repetition_stands_in_for_a_first_one_that_expires(void **)
{
    OFFER(ACCEPTED, ADA, 1, .until = now_ms + 1, .reference = 1);
    OFFER(ACCEPTED, ADA, 2, .reference = 1);
    now_ms += 2;
    (void)publish(100);
    now_ms += DSDN_POOL_GAP_MS;
    assert_string_equal(publish(100), "3.2");
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)
#define WITH_REFERENCES(f) cmocka_unit_test_setup_teardown(f, begin_with_references, end)
    const struct CMUnitTest tests[] = {CASE(by_price_then_arrival),
                                       CASE(duties_get_a_quarter),
                                       CASE(batch_gas),
                                       CASE(gaps),
                                       CASE(backlog_admits_only_governance),
                                       CASE(offers_that_cannot_pay),
                                       CASE(emptied_account),
                                       CASE(direct_bundle_first),
                                       CASE(price_rises_in_this_batch),
                                       CASE(allowance_shrinks_after_the_offers),
                                       CASE(balance_shrinks_after_the_offers),
                                       CASE(events_and_bytes_limit_a_batch),
                                       CASE(allowance_runs_out),
                                       CASE(authors_without_stake_share_a_limit_while_gas_is_off),
                                       CASE(only_what_pays_no_gas_counts_against_the_rate_limit),
                                       CASE(replacement),
                                       CASE(a_restart_replaces_nothing_that_is_signed),
                                       CASE(eviction),
                                       CASE(a_refused_bundle_evicts_nothing),
                                       CASE(eviction_frees_the_bytes_that_are_needed),
                                       CASE(expiry),
                                       CASE(dropped_after_an_hour),
                                       CASE(rollback),
                                       CASE(each_ends_once),
                                       CASE(duties_get_a_quarter_of_the_bytes_events_and_gas),
                                       CASE(a_half_full_batch_ends_after_64_bundles_that_do_not_fit),
                                       CASE(what_waits_behind_a_gap_counts_as_held),
                                       CASE(a_replacement_needs_room_only_for_its_growth),
                                       CASE(a_rollback_revives_an_expired_bundle_unless_its_nonce_was_reused),
                                       CASE(only_a_due_change_of_the_gas_price_reprices),
                                       CASE(a_fee_may_take_the_whole_balance),
                                       CASE(nothing_is_charged_before_the_network_has_tokens),
                                       CASE(a_free_bundle_is_replaced_at_a_price_of_one),
                                       CASE(a_duty_is_never_evicted),
                                       CASE(a_pool_above_a_lowered_limit_needs_enough_cheaper_bundles),
                                       CASE(repricing_counts_a_duty_once_and_leaves_taken_bundles_alone),
                                       CASE(the_first_bundle_must_fit_the_protocol_limit),
                                       CASE(a_batch_that_is_not_half_full_looks_past_64_misses),
                                       CASE(a_reference_needs_its_protocol),
                                       WITH_REFERENCES(repetitions_are_not_published),
                                       WITH_REFERENCES(a_repetition_stands_in_for_a_first_one_that_expires),
                                       CASE(there_is_no_shared_limit_while_rows_are_free)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
