/* link: --wrap=dsdn_verify */
/* A ledger's pool: shares of a batch, groups, pauses, and published transactions on disk.  Each test says how
 * much fuel a key's transactions use. */
#include "tests/support/engine_util.h"

#include "sinks/publish/journal.h"
#include "sinks/publish/pool_ledger.h"
#include "statemachine/rules.h"
#include "tests/support/ledger_rig.h"
#include "tests/support/scratch.h"

#include <errno.h>
#include <sys/stat.h>

enum {
    KEYS = 40,
    APP = 0,
    BUDGET = 1000000,
    ROOM = 800,
    SPILL = 4,
    BATCHES = 32,
    SENT_LEN = DSDN_BUNDLE_LEN + 5
};
enum { TURN_MS = 100 };

static struct {
    struct ledger ledger;
    struct dsdn_pool *pool;
    struct path dir, journal, spills;
    struct dsdn_sign_key keys[KEYS];
    uint64_t nonces[KEYS], fuel[KEYS], now_ms, settled;
    uint32_t served[KEYS], events_max, room, ends[DSDN_POOL_END_CNT];
    char order[ROOM + 1]; /* of the last batch: a letter for each key */
    struct dsdn_buffer batches[BATCHES];
    struct dsdn_io io;
    uint32_t writes, verified_alone;
    bool is_disk_full;
    void (*in_pause)(void);
    uint8_t late[4][SENT_LEN]; /* transactions for it */
    uint32_t late_cnt;
} t;
static struct log *const l = &t.ledger.log;

static void on_ended(void *self, const struct dsdn_pool_end *end)
{
    (void)self;
    t.ends[end->kind]++;
}

static void on_pause(void *self, size_t bytes)
{
    (void)self, (void)bytes;
    if (t.in_pause) t.in_pause();
}

static ssize_t count_write(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    t.writes++;
    errno = ENOSPC;
    return t.is_disk_full ? -1 : dsdn_io_system.pwrite(self, fd, bytes, len, offset);
}

__typeof__(dsdn_verify) __real_dsdn_verify, __wrap_dsdn_verify;
bool __wrap_dsdn_verify(struct dsdn_key_cache *cache, const uint8_t key[32], const uint8_t digest[32],
                        const uint8_t signature[64])
{
    t.verified_alone++;
    return __real_dsdn_verify(cache, key, digest, signature);
}

static int open_pool(void)
{
    struct dsdn_pool_report report;
    const struct dsdn_pool_options options = {.io = &t.io,
                                              .path = t.journal.text,
                                              .catalogue = l->catalogue,
                                              .genesis = l->genesis.hash,
                                              .bundles_max = t.room,
                                              .ended = on_ended};
    const struct dsdn_pool_policy policy = {.priority_keys = {t.keys[APP].public_key, 32},
                                            .batch_fuel = BUDGET,
                                            .spill_dir = t.spills.text,
                                            .spill_bundles = SPILL,
                                            .pause = on_pause};
    dsdn_pool_close(t.pool);
    log_must(l, dsdn_pool_open(&options, &t.pool, &report, &l->error));
    return dsdn_pool_serve_ledger(t.pool, &policy, &l->error);
}

static void open_log(void)
{
    struct dsdn_catalogue catalogue = dsdn_ledger_catalogue;
    catalogue.loaded = true;
    catalogue.version = DSDN_RULES(1);
    log_must(l, ledger_open(&t.ledger, &catalogue, 1));
}

static int set_up(void **state)
{
    (void)state;
    memset(&t, 0, sizeof t);
    t.dir = scratch_make();
    t.journal = sub(&t.dir, "pool");
    t.spills = sub(&t.dir, "published");
    t.events_max = 10000;
    t.room = ROOM;
    t.io = dsdn_io_system;
    t.io.pwrite = count_write;
    for (int key = 0; key < KEYS; key++) t.keys[key] = key_of((uint8_t)key);
    open_log();
    return open_pool();
}

static int tear_down(void **state)
{
    (void)state;
    for (int i = 0; i < BATCHES; i++) dsdn_buffer_free(&t.batches[i]);
    dsdn_pool_close(t.pool);
    log_close(l);
    scratch_remove(&t.dir);
    return 0;
}

static void sign(int key, uint64_t nonce, uint64_t valid_until, uint8_t bytes[SENT_LEN])
{
    log_bundle(l, DSDN_BUNDLE_POOL, &t.keys[key], nonce, valid_until);
    log_event_raw(l, DSDN_TYPE_ATOMIC, 1, "", 1);
    log_end(l);
    log_prepare(l);
    log_begin(l);
    memcpy(bytes, l->batch + DSDN_BATCH_FIXED_LEN, SENT_LEN);
}

static enum dsdn_pool_answer offer_bytes(const uint8_t bytes[SENT_LEN], uint64_t now_ms)
{
    uint8_t id[32];
    size_t used;
    return dsdn_pool_offer(t.pool, l->engine, now_ms, bytes, SENT_LEN, &used, id, NULL);
}

static enum dsdn_pool_answer offer(int key, uint64_t nonce, uint64_t valid_until)
{
    uint8_t bytes[SENT_LEN];
    sign(key, nonce, valid_until, bytes);
    return offer_bytes(bytes, 0);
}

static void submit(int key, int cnt, uint64_t fuel)
{
    t.fuel[key] = fuel;
    while (cnt--) assert_int_equal(offer(key, ++t.nonces[key], 0), DSDN_POOL_ACCEPTED);
}

static void follow(void)
{
    log_must(l, dsdn_pool_follow(t.pool, log_state(l), t.settled, t.now_ms, &l->error));
    log_must(l, dsdn_pool_settled(t.pool, t.settled, &l->error));
}

static void apply(void)
{
    assert_true(l->next.sequence < BATCHES);
    struct dsdn_buffer *copy = &t.batches[l->next.sequence];
    log_apply(l);
    copy->len = 0;
    log_must(l, dsdn_buffer_add(copy, l->batch, l->batch_len, &l->error));
    dsdn_pool_applied(t.pool, l->engine, &l->prepared);
}

/* Returns the order of the batch. */
static const char *publish_after(uint64_t ms)
{
    struct dsdn_pool_filled filled;
    for (; ms > TURN_MS; ms -= TURN_MS) {
        t.now_ms += TURN_MS;
        follow();
    }
    t.now_ms += ms;
    follow();
    log_must(l, dsdn_pool_fill(t.pool, l->engine, l->next.time_ms, SIZE_MAX, t.events_max, l->builder,
                               &filled, &l->error));
    log_prepare(l);
    log_begin(l);
    memset(t.order, 0, sizeof t.order);
    for (uint32_t key = 0, cnt = 0, chosen; dsdn_pool_choose(t.pool, t.fuel[key], &chosen);) {
        const struct dsdn_bundle *b = &l->prepared.bundles[chosen].bundle;
        for (key = 0; !dsdn_equal32(t.keys[key].public_key, b->author);) key++;
        t.served[key]++;
        t.order[cnt++] = (char)('A' + key);
        log_must(l, dsdn_batch_builder_bundle(l->builder, b->events - DSDN_BUNDLE_LEN, SENT_LEN, &l->error));
    }
    dsdn_pool_took(t.pool, l->next.sequence + 1);
    apply();
    follow();
    return t.order;
}

static const char *publish(void)
{
    return publish_after(DSDN_POOL_REFILL_MS);
}

/* The log is cut after `cnt` batches.  After a restart, the pool sees those again. */
static void go_back(uint64_t cnt, bool restarts)
{
    log_close(l);
    open_log();
    if (restarts) log_must(l, open_pool());
    for (uint64_t i = 0; i < cnt; i++) {
        log_must(l, dsdn_prepare(&l->prepared, l->catalogue, dsdn_engine_seed(l->engine), t.batches[i].bytes,
                                 t.batches[i].len, &l->error));
        log_must(l, dsdn_engine_apply(l->engine, &l->prepared, &l->error));
        if (restarts) dsdn_pool_applied(t.pool, l->engine, &l->prepared);
    }
    log_begin(l);
}

static void submit_in_order(const char *keys)
{
    for (; *keys; keys++) submit(*keys - 'A', 1, 1);
}

/* ---- shares ---- */

static void without_contention_the_order_is_that_of_arrival(void **state)
{
    (void)state;
    submit_in_order("CCBACAB");
    assert_string_equal(publish(), "CCBACAB");
}

static void a_batch_closes_at_its_budget(void **state)
{
    (void)state;
    submit(APP, 12, BUDGET / 10);
    assert_string_equal(publish(), "AAAAAAAAAA");
    assert_string_equal(publish_after(0), "AA");
}

static void a_priority_key_has_half_of_the_fuel(void **state)
{
    (void)state;
    for (int key = 1; key < KEYS; key++) submit(key, 1, BUDGET / 10);
    submit(APP, 200, BUDGET / 100);
    for (uint32_t batch = 1; batch <= 3; batch++) {
        assert_true(strlen(publish()) >= 55);
        assert_int_equal(t.served[APP], 50 * batch);
    }
}

static void a_priority_key_has_half_of_the_size(void **state)
{
    (void)state;
    t.events_max = 10;
    for (int key = 1; key < KEYS; key++) submit(key, 1, 0);
    submit(APP, 20, 0);
    assert_int_equal(strlen(publish()), 10);
    assert_int_equal(t.served[APP], 5);
}

static void an_overdraft_is_paid_off_by_the_others_alone(void **state)
{
    (void)state;
    submit(1, 2, BUDGET);
    submit(APP, 6, BUDGET / 10);
    assert_string_equal(publish(), "BAAAAA");
    assert_string_equal(publish(), "A");
    assert_string_equal(publish_after(1), "B");
}

static void keys_share_fuel_and_not_turns(void **state)
{
    (void)state;
    submit_in_order("BC");
    publish();
    submit(1, 30, BUDGET / 10);
    publish();
    submit(2, 200, BUDGET / 100);
    t.served[1] = t.served[2] = 0;
    for (int i = 0; i < 20; i++) publish_after(DSDN_POOL_REFILL_MS / 5);
    assert_in_range(t.served[1], 9, 11);
    assert_in_range(t.served[2], 90, 110);
}

static void a_pause_earns_the_others_no_more_than_their_half(void **state)
{
    (void)state;
    submit(1, 12, BUDGET / 10);
    assert_string_equal(publish_after((uint64_t)3 * DSDN_POOL_REFILL_MS), "BBBBB");
}

static void a_silent_key_earns_no_credit(void **state)
{
    (void)state;
    submit_in_order("BC");
    publish();
    submit(1, 60, BUDGET / 10);
    for (int i = 0; i < 6; i++) publish();
    submit(2, 30, BUDGET / 10);
    t.served[1] = 0;
    for (int i = 0; i < 2; i++) publish();
    assert_in_range(t.served[1], 4, 6);
}

static void a_priority_key_uses_no_room_or_cost_of_the_others(void **state)
{
    (void)state;
    dsdn_pool_allow_bytes(t.pool, SENT_LEN);
    submit(APP, ROOM / 2, 1);
    assert_int_equal(offer(1, 1, 0), DSDN_POOL_ACCEPTED);
}

static void new_keys_delay_a_known_one_little(void **state)
{
    (void)state;
    submit(1, 1, 1);
    publish();
    for (int key = 2; key < KEYS; key++) submit(key, 1, BUDGET / 10);
    submit(1, 1, 1);
    assert_non_null(strchr(publish(), 'B'));
}

static void each_lane_leaves_room_in_the_pool(void **state)
{
    (void)state;
    submit(1, 1, 1);
    publish();
    submit(2, ROOM / 4, 1);
    assert_int_equal(offer(3, 1, 0), DSDN_POOL_POOL_FULL);
    submit(1, ROOM / 4, 1);
    assert_int_equal(offer(1, ROOM, 0), DSDN_POOL_POOL_FULL);
    submit(APP, 1, 1);
    publish();
    submit(3, 1, 1);
}

static void only_priority_keys_are_free_of_rate_and_cost(void **state)
{
    (void)state;
    dsdn_pool_allow_bytes(t.pool, (size_t)3 * SENT_LEN);
    submit_in_order("BCCA");
    assert_int_equal(offer(3, 1, 0), DSDN_POOL_POOL_FULL);
    for (int key = 0; key < 2; key++)
        dsdn_pool_charge(t.pool, t.keys[key].public_key, 2 * DSDN_POOL_VOLUME_BURST, l->next.time_ms);
    dsdn_pool_allow_bytes(t.pool, SENT_LEN);
    assert_string_equal(publish(), "CA");
}

/* ---- published transactions ---- */

/* Two files of two batches each, and one batch in memory. */
static void publish_five_batches(void)
{
    static const char *const orders[] = {"BA", "CB", "DA", "CD", "B"};
    struct dsdn_pool_stats stats;
    for (int i = 0; i < 5; i++) {
        submit_in_order(orders[i]);
        publish();
    }
    dsdn_pool_stats(t.pool, &stats);
    assert_int_equal(stats.waiting + stats.taken, 1);
    assert_int_equal(scratch_count(t.spills.text), 2);
}

static void all_end_once(uint32_t cnt)
{
    t.settled = l->next.sequence;
    for (int i = 0; i < 3; i++) follow();
    go_back(t.settled, true);
    assert_string_equal(publish(), "");
    assert_int_equal(t.ends[DSDN_POOL_CONFIRMED], cnt);
    assert_int_equal(t.ends[DSDN_POOL_FAILED] + t.ends[DSDN_POOL_DROPPED], 0);
    assert_int_equal(scratch_count(t.spills.text), 0);
}

static void a_spilled_transaction_is_known_and_ends_when_it_is_final(void **state)
{
    (void)state;
    publish_five_batches();
    go_back(5, true);
    assert_int_equal(offer(APP, 1, 0), DSDN_POOL_KNOWN);
    assert_int_equal(offer(APP, 1, UINT64_MAX), DSDN_POOL_NONCE_USED);
    t.settled = 1;
    follow();
    assert_int_equal(t.ends[DSDN_POOL_CONFIRMED], 2);
    all_end_once(9);
}

static void roll_back_twice(uint64_t kept, int rivals, bool restarts)
{
    publish_five_batches();
    if (!restarts) dsdn_pool_allow_bytes(t.pool, 0);
    for (int time = 0; time < 2; time++) {
        go_back(kept, restarts);
        l->next.time_ms += 1 + (uint64_t)time;
        for (int i = 0; i < rivals; i++) apply();
        /* The journal does not say what was published, so after a restart its part comes in a second batch.
         */
        char order[2 * sizeof t.order];
        const int len = snprintf(order, sizeof t.order, "%s", publish());
        if (restarts) (void)snprintf(order + len, sizeof t.order, "%s", publish());
        assert_string_equal(order, &"BACBDACDB"[2 * kept]);
    }
    all_end_once(9);
}

static void what_is_rolled_back_is_published_again_in_its_order(void **state)
{
    for (uint64_t kept = 0; kept < 5; kept++)
        for (int kind = 0; kind < 4; kind++) {
            roll_back_twice(kept, kind & 1 ? 6 : 0, kind & 2);
            tear_down(state);
            assert_int_equal(set_up(state), 0);
        }
}

static void a_rollback_of_more_than_a_batch_keeps_its_order_too(void **state)
{
    (void)state;
    publish_five_batches();
    submit(APP, 1, 1);
    go_back(0, false);
    t.events_max = 5;
    assert_string_equal(publish(), "BACBD");
    assert_string_equal(publish(), "ACDB");
    assert_string_equal(publish(), "A");
}

static void a_damaged_file_is_reported(void **state)
{
    (void)state;
    publish_five_batches();
    assert_int_equal(truncate(sub(&t.spills, "2").text, 200), 0);
    assert_int_equal(open_pool(), DSDN_E_CHECKSUM);
}

static void what_is_final_ends_at_once_and_is_never_spilled(void **state)
{
    (void)state;
    dsdn_pool_set_final(t.pool, 1);
    submit(APP, 2 * SPILL, 1);
    publish();
    assert_int_equal(t.ends[DSDN_POOL_CONFIRMED], 2 * SPILL);
    assert_int_equal(rmdir(t.spills.text), 0);
    submit(APP, 1, 1);
    publish();
    assert_int_equal(t.ends[DSDN_POOL_CONFIRMED], 2 * SPILL);
    assert_int_equal(dsdn_pool_highest_nonce(t.pool, t.keys[APP].public_key), 2 * SPILL + 1);
}

/* ---- groups ---- */

/* Each round has copies of one transaction with other signatures, and damage in other places. */
static void a_group_gives_each_signature_its_own_verdict(void **state)
{
    enum { AT_SIGNATURE = DSDN_BUNDLE_LEN - DSDN_SIGNATURE_LEN };
    uint8_t sent[DSDN_POOL_GROUP][SENT_LEN];
    struct dsdn_bundle group[DSDN_POOL_GROUP];
    (void)state;
    for (uint32_t round = 0; round < 6; round++) {
        const uint32_t cnt = DSDN_POOL_GROUP - round;
        for (uint32_t i = 0; i < cnt; i++) {
            const uint8_t *at = sent[i];
            sign((int)(i / 3), 1 + round, 0, sent[i]);
            if (i % 3 != 1)
                sent[i][AT_SIGNATURE + (11 * round + i) % DSDN_SIGNATURE_LEN] ^= (uint8_t)(1 << i % 8);
            log_must(l, dsdn_bundle_next(at, &at, at + SENT_LEN, &group[i], &l->error));
        }
        t.verified_alone = 0;
        dsdn_pool_verify_ahead(t.pool, l->engine, 0, group, cnt);
        for (uint32_t i = 0; i < cnt; i++) {
            const enum dsdn_pool_answer answers[] = {DSDN_POOL_BAD_SIGNATURE, DSDN_POOL_ACCEPTED,
                                                     DSDN_POOL_KNOWN};
            assert_int_equal(offer_bytes(sent[i], 0), answers[i % 3]);
        }
        assert_int_equal(t.verified_alone, 0);
    }
}

/* What a process that starts after a kill would find. */
static uint64_t written(void)
{
    struct stat file;
    assert_int_equal(stat(t.journal.text, &file), 0);
    return ((uint64_t)file.st_size - DSDN_JOURNAL_HEADER_LEN) / (DSDN_JOURNAL_RECORD_LEN + SENT_LEN);
}

static void a_sync_writes_once_and_fails_until_all_is_written(void **state)
{
    (void)state;
    t.writes = 0;
    submit(APP, 20, 1);
    log_must(l, dsdn_pool_sync(t.pool, &l->error));
    assert_int_equal(t.writes, 1);
    assert_int_equal(written(), 20);

    t.is_disk_full = true;
    submit(APP, 2, 1);
    for (int i = 0; i < 2; i++) assert_int_equal(dsdn_pool_sync(t.pool, NULL), DSDN_E_NO_SPACE);
    assert_int_equal(offer(1, 1, 0), DSDN_POOL_UNAVAILABLE);
    t.is_disk_full = false;
    assert_int_equal(offer(1, 1, 0), DSDN_POOL_ACCEPTED);
    log_must(l, dsdn_pool_sync(t.pool, &l->error));
    assert_int_equal(written(), 23);
    log_must(l, open_pool());
    assert_int_equal(strlen(publish()), 23);
}

/* ---- pauses ---- */

static void offer_late_ones(void)
{
    while (t.late_cnt) assert_int_equal(offer_bytes(t.late[--t.late_cnt], 0), DSDN_POOL_ACCEPTED);
    log_must(l, dsdn_pool_sync(t.pool, &l->error));
}

static void what_arrives_in_a_pause_waits_for_the_next_batch(void **state)
{
    (void)state;
    for (uint64_t nonce = 2; nonce <= 6; nonce += 2)
        assert_int_equal(offer(APP, nonce, 0), DSDN_POOL_ACCEPTED);
    submit(1, 1, 1);
    for (uint64_t nonce = 1; nonce <= 7; nonce += 2) sign(APP, nonce, 0, t.late[t.late_cnt++]);
    t.in_pause = offer_late_ones;
    assert_string_equal(publish(), "AAAB");
    assert_string_equal(publish(), "AAAA");
    all_end_once(8);
}

static void offer_a_replacement(void)
{
    t.in_pause = NULL;
    assert_int_equal(offer_bytes(t.late[0], UINT64_MAX), DSDN_POOL_NONCE_TAKEN);
}

static void a_candidate_that_expires_in_a_pause_stays(void **state)
{
    (void)state;
    assert_int_equal(offer(APP, 1, UINT64_MAX - 1), DSDN_POOL_ACCEPTED);
    sign(APP, 1, 0, t.late[0]);
    t.in_pause = offer_a_replacement;
    assert_string_equal(publish(), "A");
    assert_null(t.in_pause);
}

/* The journal has these records, but the pool does not look at their signatures again. */
static void append_to_journal(uint32_t cnt, uint32_t repeats)
{
    struct dsdn_journal *journal;
    uint8_t bytes[SENT_LEN];
    uint64_t cut;
    bool created;
    const struct dsdn_journal_options options = {.io = &t.io,
                                                 .path = t.journal.text,
                                                 .kind = DSDN_JOURNAL_POOL,
                                                 .genesis = l->genesis.hash,
                                                 .payload_max = SENT_LEN};
    sign(1, 1, 0, bytes);
    log_must(l, dsdn_journal_open(&options, &journal, &created, &cut, &l->error));
    dsdn_journal_gather(journal);
    for (uint32_t i = 0; i < cnt * repeats; i++) {
        dsdn_store64(bytes + DSDN_BUNDLE_AT_NONCE, 1 + i % cnt);
        log_must(l, dsdn_journal_append(journal, &(struct dsdn_view){bytes, SENT_LEN}, 1, &l->error));
    }
    dsdn_journal_close(journal);
}

static void what_arrives_during_a_rewrite_is_in_the_new_journal(void **state)
{
    enum { LIVE = 9000 }; /* more than a piece */
    struct dsdn_pool_stats stats;
    (void)state;
    dsdn_pool_close(t.pool);
    t.pool = NULL;
    t.room = 2 * LIVE;
    append_to_journal(LIVE, 9);
    log_must(l, open_pool());
    sign(APP, 1, 0, t.late[t.late_cnt++]);
    t.in_pause = offer_late_ones;
    follow();
    assert_int_equal(t.late_cnt, 0);
    assert_int_equal(written(), LIVE + 1);
    log_must(l, open_pool());
    dsdn_pool_stats(t.pool, &stats);
    assert_int_equal(stats.waiting, LIVE + 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(without_contention_the_order_is_that_of_arrival),
        TEST(a_batch_closes_at_its_budget),
        TEST(a_priority_key_has_half_of_the_fuel),
        TEST(a_priority_key_has_half_of_the_size),
        TEST(an_overdraft_is_paid_off_by_the_others_alone),
        TEST(keys_share_fuel_and_not_turns),
        TEST(a_pause_earns_the_others_no_more_than_their_half),
        TEST(a_silent_key_earns_no_credit),
        TEST(a_priority_key_uses_no_room_or_cost_of_the_others),
        TEST(new_keys_delay_a_known_one_little),
        TEST(each_lane_leaves_room_in_the_pool),
        TEST(only_priority_keys_are_free_of_rate_and_cost),
        TEST(a_spilled_transaction_is_known_and_ends_when_it_is_final),
        TEST(what_is_rolled_back_is_published_again_in_its_order),
        TEST(a_rollback_of_more_than_a_batch_keeps_its_order_too),
        TEST(a_damaged_file_is_reported),
        TEST(what_is_final_ends_at_once_and_is_never_spilled),
        TEST(a_group_gives_each_signature_its_own_verdict),
        TEST(a_sync_writes_once_and_fails_until_all_is_written),
        TEST(what_arrives_in_a_pause_waits_for_the_next_batch),
        TEST(a_candidate_that_expires_in_a_pause_stays),
        TEST(what_arrives_during_a_rewrite_is_in_the_new_journal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
