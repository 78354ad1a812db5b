/* A node and its money, with the real reducers and a clock of the test's own: when it collects, that its claims get through,
 * what it does with files whose rent ran out, and that retiring forfeits nothing. */
#include "tests/support/rent_util.h"

#include "roles/authority/rebalance.h"
#include "roles/duties/retire.h"
#include "sinks/node/node.h"

/* rent_util.h has these names too. */
#define file        disk_file
#define file_remove file_remove_from_disk
#include "tests/support/sim/chunks.h"
#undef file
#undef file_remove

#define HOUR_MS ((uint64_t)3600 * 1000)
#define DAY_MS  (24 * HOUR_MS)

enum { SPARE = NODE_0 + NODES }; /* a node that joins later */

static struct chain chain;
static struct dsdn_chunks disk;
static struct dsdn_node *node;
static uint64_t signed_cnt, signed_units; /* of the node's receipts */
static struct dsdn_liveness liveness; /* of the sequencer; empty: it completes no handover */

static void lost(struct dsdn_chunks *store, const uint8_t content[32])
{
    (void)store;
    dsdn_node_lost(node, content);
}

/* Periods and fees as on a public network.  A replica earns `units` base units a second. */
static void begin(int64_t units)
{
    rent_open(&chain, (struct chain_options){.parameters = {{"claim_ms", 30 * DAY_MS},
                                                            {"direct_fee", 1000000},
                                                            {"liveness_timeout_ms", 2 * DAY_MS}, /* six hours without a batch are no outage */
                                                            {"receipt_min", 1},
                                                            {"rent_grace_ms", DAY_MS},
                                                            {"rent_look_ms", DAY_MS},
                                                            {"row_fee", 0}}});
    chain_set(&chain, "storage_price", PRICE * units);
    chain.unchecked = true;
    signed_cnt = signed_units = 0;
}

static void start(uint64_t collect_ms)
{
    node = dsdn_node_new(&(struct dsdn_node_options){
        .genesis = chain.log.genesis.hash, .key = &chain.keys[NODE_0], .collect_ms = collect_ms});
    assert_non_null(node);
}

static int end(void **unused)
{
    (void)unused;
    dsdn_node_free(node);
    dsdn_liveness_free(&liveness);
    liveness = (struct dsdn_liveness){.random = 1};
    for (int i = 0; i < CHUNKS_MAX; i++) file_remove_from_disk(&disk.files[i]);
    chain_close(&chain);
    return 0;
}

static struct disk_file *on_disk(const struct file *f)
{
    uint8_t content[32];
    dsdn_sha256(f->block, FILE_SIZE, content);
    return file_of(&disk, content);
}

static void write_to_disk(const struct file *f)
{
    uint8_t content[32];
    enum dsdn_chunk_place place;
    dsdn_sha256(f->block, FILE_SIZE, content);
    assert_int_equal(dsdn_chunks_reserve(&disk, content, FILE_SIZE, f->hash, 0, &place, NULL), 0);
    assert_int_equal(dsdn_chunks_put(&disk, content, 0, f->block, FILE_SIZE, NULL, NULL), 0);
    assert_int_equal(dsdn_chunks_commit(&disk, content, 1, 0, NULL, NULL), 0);
}

static void store(struct file *f, int owner, uint32_t number, uint64_t rent)
{
    gives(OK, rent_pay(&chain, owner, owner, rent));
    file_store(&chain, f, owner, number, NODES);
    write_to_disk(f);
}

static void sign_receipts(void)
{
    for (uint32_t row; (row = receipt_of(&chain, NODE_0, DSDN_RECEIPT_OPEN)) != DSDN_NO_ROW; signed_cnt++) {
        signed_units += dsdn_receipt_at(chain_state(&chain), row)->reward;
        receipt_sign(&chain, row);
    }
}

/* The node does what it can, its bundle enters the log a second later, and the sequencer signs its receipts. */
static void turn(void)
{
    const struct dsdn_node_view view = {
        .state = chain_state(&chain), .settled = UINT64_MAX, .time_ms = chain.time_ms, .now_ms = chain.time_ms};
    struct dsdn_node_out out;
    assert_int_equal(dsdn_node_look(node, &view, NULL), 0);
    while (dsdn_node_next(node, &view, &out)) {
        if (out.what == DSDN_NODE_SAY) {
            assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, out.bundle.bytes, out.bundle.len, NULL), 0);
            continue;
        }
        assert_int_equal(out.what, DSDN_NODE_WORK);
        dsdn_node_work(&disk, out.job);
        dsdn_node_done(node, out.job, view.now_ms);
    }
    assert_int_equal(dsdn_rebalance_complete(&liveness, view.state, chain.time_ms + 1000, chain.log.builder, NULL), 0);
    chain_at(&chain, chain.time_ms + 1000);
    for (uint32_t i = 0; i < chain.log.prepared.op_cnt; i++) gives(OK, chain.log.prepared.outcomes[i]);
    sign_receipts();
}

static void turns(int cnt)
{
    while (cnt--) turn();
}

/* Looks in every six hours. */
static void run_days(int days)
{
    for (int i = 0; i < 4 * days; i++) {
        chain_at(&chain, chain.time_ms + 6 * HOUR_MS);
        turns(4);
    }
}

static uint64_t paid_receipts(void)
{
    uint32_t row = dsdn_earning_find(chain_state(&chain), key_bytes(&chain, NODE_0));
    return row == DSDN_NO_ROW ? 0 : dsdn_earning_at(chain_state(&chain), row)->receipts;
}

/* ---- collecting ---- */

static void a_small_reward_is_collected_weekly(void **unused)
{
    (void)unused;
    struct file f;
    begin(1);
    store(&f, BOB, 1, 10 * TOKEN);
    start(0);
    run_days(6);
    assert_int_equal(paid_receipts(), 0);
    run_days(9);
    assert_int_equal(paid_receipts(), 2);
}

/* A hundred times the price of a receipt's bytes is 11.6 million units: at 60 a second, a little over two days. */
static void a_large_reward_is_collected_sooner(void **unused)
{
    (void)unused;
    struct file f;
    begin(60);
    store(&f, BOB, 1, 100 * TOKEN);
    start(0);
    run_days(2);
    assert_int_equal(paid_receipts(), 0);
    run_days(1);
    assert_int_equal(paid_receipts(), 1);
    chain_set(&chain, "direct_fee", 1); /* every reward is large now: once a day is still enough */
    run_days(3);
    assert_int_equal(paid_receipts(), 4);
}

static void rent_is_collected_before_it_expires(void **unused)
{
    static const struct {
        uint64_t collect_ms;
        int claim_days;
    } cases[] = {{365 * DAY_MS, 30}, {0, 4}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct file f;
        begin(1);
        chain_set(&chain, "claim_ms", cases[i].claim_days * (int64_t)DAY_MS);
        store(&f, BOB, 1, 10 * TOKEN);
        start(cases[i].collect_ms);
        run_days(1);
        gives(OK, file_delete(&chain, &f)); /* what the node earned goes back to BOB after claim_ms */
        run_days(cases[i].claim_days / 2);
        assert_int_equal(paid_receipts(), 1);
        end(unused);
    }
}

/* ---- claiming ---- */

static void collect_by_hand(int owner, int times)
{
    while (times--) {
        chain_at(&chain, chain.time_ms + 5000);
        gives(OK, rent_collect(&chain, NODE_0, owner));
        sign_receipts();
    }
    chain_at(&chain, chain.time_ms + 5000);
}

/* While the node is down, receipts draw a chunk that its owner then deletes. */
static void failing_claims_do_not_block_others(void **unused)
{
    (void)unused;
    struct file gone, kept;
    begin(1);
    store(&gone, BOB, 1, 10 * TOKEN);
    collect_by_hand(BOB, 200);
    gives(OK, file_delete(&chain, &gone));
    for (int i = 0; i < NODES; i++) gives(OK, file_remove(&chain, &gone, AUTHORITY, NODE_0 + i, 0));
    file_remove_from_disk(on_disk(&gone));
    store(&kept, CAROL, 2, 10 * TOKEN);
    collect_by_hand(CAROL, 20);
    start(DSDN_NODE_ASKED);
    turns(12);
    assert_int_equal(paid_receipts(), 20);
}

/* ---- what goes ---- */

static void unpaid_files_go_to_the_trash(void **unused)
{
    (void)unused;
    struct file unpaid, deleted;
    begin(1);
    store(&unpaid, BOB, 1, 2 * NODES * DAY_MS / 1000);
    store(&deleted, CAROL, 2, 10 * TOKEN);
    start(0);
    gives(OK, file_delete(&chain, &deleted));
    run_days(4);
    assert_int_equal(chain_node_at(&chain, key_bytes(&chain, NODE_0))->replica_cnt, 0);
    assert_null(on_disk(&deleted));
    assert_non_null(on_disk(&unpaid));
    assert_true(on_disk(&unpaid)->trash);
}

/* ---- retiring ---- */

static void a_retiring_node_is_paid_and_releases_a_few_at_a_time(void **unused)
{
    (void)unused;
    enum { FILES = 80, AT_A_TIME = 64, DAY_S = 86400 };
    struct file files[FILES];
    begin(1);
    struct dsdn_state *s = chain_state(&chain);
    uint32_t me = dsdn_node_find(s, key_bytes(&chain, NODE_0));
    dsdn_node_edit(s, me)->tls_fingerprint[0] = 1;
    gives(OK, rent_pay(&chain, BOB, BOB, 100 * TOKEN));
    for (uint32_t i = 0; i < FILES; i++) { /* one content, so one file on the disk */
        file_make(&files[i], BOB, 1);
        made_key(i, files[i].id);
        gives(OK, file_declare(&chain, &files[i], NODES));
        file_place(&chain, &files[i]);
    }
    write_to_disk(&files[0]);
    start(0);
    run_days(1);
    struct dsdn_ev_node_updated retire = {
        key_bytes(&chain, NODE_0), {(const uint8_t *)DSDN_ZONE_RETIRING, sizeof DSDN_ZONE_RETIRING - 1}, {(const uint8_t *)"h:1", 3}, 100};
    gives(OK, chain_event(&chain, ALICE, dsdn_EVENT_node_updated, &retire));
    /* Not earlier: the node would hand replicas over to it before it retires. */
    dsdn_node_ring(s, chain_node(&chain, key_bytes(&chain, SPARE), 1, 0, DSDN_NODE_ACTIVE));
    dsdn_state_settle(s);
    assert_int_equal(dsdn_retire_progress(s, me).rewards, 1);
    turns(15);
    uint32_t released = 0;
    for (uint32_t i = 0; i < FILES; i++) released += dsdn_retire_released(s, files[i].row, me);
    assert_int_equal(released, AT_A_TIME);
    assert_true(dsdn_earned(s, key_bytes(&chain, NODE_0)) >= (uint64_t)FILES * DAY_S * 7 / 10);
    const struct dsdn_retire_progress p = dsdn_retire_progress(s, me);
    assert_int_equal(p.chunks, FILES);
    assert_int_equal(p.rewards + p.last_copies + p.stuck + p.placeable, 0);
}

/* A spare node that the sequencer's probes reach, like all the others. */
static void add_spare(void)
{
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_probe probe;
    dsdn_node_ring(s, chain_node(&chain, key_bytes(&chain, SPARE), 1, 0, DSDN_NODE_ACTIVE));
    dsdn_state_settle(s);
    assert_int_equal(dsdn_liveness_step(&liveness, s, (struct dsdn_liveness_clock){1, chain.time_ms, 0}, NULL), 0);
    assert_int_equal(dsdn_liveness_step(&liveness, s, (struct dsdn_liveness_clock){HOUR_MS, chain.time_ms, 0}, NULL), 0);
    while (dsdn_liveness_next(&liveness, s, &probe)) dsdn_liveness_done(&liveness, &probe, DSDN_PROBE_PASSED);
}

static const struct dsdn_row_replica *replica_on(const struct file *f, int person)
{
    const struct dsdn_state *s = chain_state(&chain);
    uint32_t row = dsdn_query_replica(s, f->row, dsdn_node_find(s, key_bytes(&chain, person)));
    return row == DSDN_NO_ROW ? NULL : dsdn_replica_at(s, row);
}

/* The rent of BOB that the node was paid or may still collect.  No receipt may have been voided. */
static uint64_t rent_kept(void)
{
    assert_int_equal(paid_receipts(), signed_cnt);
    return signed_units + dsdn_rent_earned(chain_state(&chain), key_bytes(&chain, BOB), key_bytes(&chain, NODE_0), chain.time_ms);
}

static uint64_t seconds_since(uint64_t time_ms)
{
    return chain.time_ms / 1000 - time_ms / 1000;
}

static uint64_t collected_ms(void)
{
    const struct dsdn_state *s = chain_state(&chain);
    return dsdn_holding_at(s, dsdn_holding_row(s, key_bytes(&chain, BOB), key_bytes(&chain, NODE_0)))->paid_ms;
}

enum { STORED = 16 };
static struct file stored[STORED];

/* Six days of uncollected rent, at one unit a second for each file.  Returns when rent_kept would have been 0. */
static uint64_t store_for_six_days(uint64_t collect_ms)
{
    uint64_t start_ms = chain.time_ms;
    dsdn_node_edit(chain_state(&chain), dsdn_node_find(chain_state(&chain), key_bytes(&chain, NODE_0)))->tls_fingerprint[0] = 1;
    for (uint32_t i = 0; i < STORED; i++) store(&stored[i], BOB, i + 1, 10 * TOKEN);
    assert_int_equal(chain.time_ms, start_ms);
    start(collect_ms);
    run_days(6);
    assert_int_equal(paid_receipts(), 0);
    assert_int_equal(rent_kept(), STORED * seconds_since(start_ms));
    return start_ms;
}

static void a_slow_retirement_collects_again(void **unused)
{
    (void)unused;
    begin(1);
    uint64_t start_ms = store_for_six_days(0);
    struct dsdn_ev_node_updated retire = {
        key_bytes(&chain, NODE_0), {(const uint8_t *)DSDN_ZONE_RETIRING, sizeof DSDN_ZONE_RETIRING - 1}, {(const uint8_t *)"h:1", 3}, 100};
    gives(OK, chain_event(&chain, ALICE, dsdn_EVENT_node_updated, &retire));
    run_days(3); /* no node can take its replicas */
    assert_int_equal(paid_receipts(), 1);
    chain_at(&chain, chain.time_ms + 6 * HOUR_MS);
    add_spare();
    turns(15);
    for (uint32_t i = 0; i < STORED; i++) assert_int_equal(replica_on(&stored[i], NODE_0)->state, DSDN_REPLICA_SUSPECT);
    assert_in_range(seconds_since(collected_ms()), 0, 15);
    assert_int_equal(rent_kept(), STORED * (collected_ms() / 1000 - start_ms / 1000));
}

/* ---- rebalancing ---- */

/* Runs for at most ten minutes, until the spare node is assigned a file.  NULL: it is not. */
static struct file *await_handover(void)
{
    for (int second = 0; second < 600; second++) {
        turn();
        for (struct file *f = stored; f < stored + STORED; f++)
            if (replica_on(f, SPARE) && replica_on(f, SPARE)->state == DSDN_REPLICA_ASSIGNED) return f;
    }
    return NULL;
}

static void a_handover_forfeits_only_the_rent_since_a_fresh_collection(void **unused)
{
    (void)unused;
    begin(1);
    uint64_t start_ms = store_for_six_days(0), forfeited = 0, gone_ms[STORED];
    uint32_t moved = 0;
    add_spare();
    for (struct file *f; (f = await_handover()); gone_ms[moved++] = chain.time_ms) {
        assert_in_range(seconds_since(collected_ms()), 0, moved ? 3600 : 30);
        forfeited += seconds_since(collected_ms());
        uint64_t expected = STORED * seconds_since(start_ms) - forfeited;
        for (uint32_t i = 0; i < moved; i++) expected -= seconds_since(gone_ms[i]);
        assert_int_equal(rent_kept(), expected);
        for (int i = 0; i < 10; i++) { /* the old copy stays until the new one is proved */
            assert_int_equal(dsdn_chunk_at(chain_state(&chain), f->row)->live_cnt, NODES);
            assert_false(on_disk(f)->trash);
            turn();
        }
        gives(OK, file_prove(&chain, f, SPARE));
        for (int i = 0; i < 10 && replica_on(f, NODE_0); i++) turn();
        assert_null(replica_on(f, NODE_0));
    }
    assert_in_range(moved, 2, STORED / 2);
    assert_int_equal(paid_receipts(), 1);
}

static void a_node_that_collects_on_request_waits_for_one(void **unused)
{
    (void)unused;
    begin(1);
    store_for_six_days(DSDN_NODE_ASKED);
    add_spare();
    assert_null(await_handover());
    assert_int_equal(paid_receipts(), 0);
    dsdn_node_collect(node);
    assert_non_null(await_handover());
    assert_int_equal(paid_receipts(), 1);
}

static void rent_too_small_for_a_receipt_does_not_stop_a_handover(void **unused)
{
    (void)unused;
    begin(1);
    chain_set(&chain, "receipt_min", TOKEN);
    store_for_six_days(0);
    add_spare();
    assert_non_null(await_handover());
}

/* An older sequencer takes the report for a loss. */
static void an_incomplete_handover_keeps_the_file(void **unused)
{
    (void)unused;
    struct file *reported = NULL;
    begin(1);
    store_for_six_days(0);
    add_spare();
    liveness.cnt = 0;
    for (int second = 0; second < 600 && !reported; second++) {
        turn();
        for (struct file *f = stored; f < stored + STORED; f++)
            if (replica_on(f, NODE_0)->state == DSDN_REPLICA_SUSPECT) reported = f;
    }
    assert_non_null(reported);
    turns(3);
    assert_false(on_disk(reported)->trash);
    assert_int_equal(replica_on(reported, NODE_0)->state, DSDN_REPLICA_LIVE);
}

static void a_deletion_reaches_the_trash_after_a_retry(void **unused)
{
    (void)unused;
    begin(1);
    store_for_six_days(0);
    add_spare();
    const struct file *moved = await_handover();
    assert_non_null(moved);
    turn();
    gives(OK, file_prove(&chain, moved, SPARE));
    turns(10);
    assert_true(on_disk(moved)->trash);
    dsdn_node_retry(node);
    turn();
    gives(OK, file_delete(&chain, moved));
    turn();
    assert_null(on_disk(moved));
}

/* ---- claims that do not go through at once ---- */

static void refused_receipts_are_summed_and_a_node_may_leave_claims_to_its_operator(void **unused)
{
    (void)unused;
    struct file f;
    begin(1);
    store(&f, BOB, 1, 10 * TOKEN);
    struct dsdn_state *s = chain_state(&chain);
    collect_by_hand(BOB, 1);
    const uint64_t first_end_ms = dsdn_receipt_at(s, receipt_of(&chain, NODE_0, DSDN_RECEIPT_READY))->end_ms;
    collect_by_hand(BOB, 4);
    dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0)))->cooldown_until = chain.time_ms + 1;
    node = dsdn_node_new(&(struct dsdn_node_options){
        .genesis = chain.log.genesis.hash, .key = &chain.keys[NODE_0], .by_hand = true});
    turn();
    const struct dsdn_node_unpaid u = dsdn_node_unpaid(node);
    assert_true(u.receipts == 5 && u.units == signed_units && u.end_ms == first_end_ms &&
                u.why == NO(NODE_COOLDOWN));
    turns(2);
    assert_true(!dsdn_node_unpaid(node).receipts && !paid_receipts());
}

/* Returns how many jobs the node ran.  Its bundle does not reach the log. */
static uint32_t jobs_at(uint64_t now_ms)
{
    const struct dsdn_node_view view = {
        .state = chain_state(&chain), .time_ms = chain.time_ms, .now_ms = now_ms};
    uint32_t jobs = 0;
    assert_int_equal(dsdn_node_look(node, &view, NULL), 0);
    for (struct dsdn_node_out out; dsdn_node_next(node, &view, &out);) {
        if (out.what != DSDN_NODE_WORK) continue;
        dsdn_node_work(&disk, out.job);
        dsdn_node_done(node, out.job, now_ms);
        jobs++;
    }
    return jobs;
}

static void a_claim_that_gives_up_its_place_keeps_its_pause(void **unused)
{
    (void)unused;
    struct file f;
    begin(1);
    store(&f, BOB, 1, 10 * TOKEN);
    collect_by_hand(BOB, 65);
    gives(OK, file_delete(&chain, &f));
    gives(OK, file_remove(&chain, &f, AUTHORITY, NODE_0, 0));
    file_remove_from_disk(on_disk(&f));
    start(DSDN_NODE_ASKED);
    for (uint64_t now_ms = 0, pause_ms = 60000; pause_ms <= 240000; now_ms += pause_ms, pause_ms *= 2) {
        assert_int_equal(jobs_at(now_ms), 64);
        assert_int_equal(jobs_at(now_ms), 1);
        assert_int_equal(jobs_at(now_ms + pause_ms - 1), 0);
    }
    dsdn_node_retry(node);
    assert_int_equal(jobs_at(419999), 64);
    assert_int_equal(jobs_at(419999), 1);
}

static void an_expired_claim_is_sent_again_and_a_rejected_one_is_proved_again(void **unused)
{
    (void)unused;
    struct file f;
    struct dsdn_node_counts counts;
    begin(1);
    store(&f, BOB, 1, 10 * TOKEN);
    collect_by_hand(BOB, 1);
    start(DSDN_NODE_ASKED);
    jobs_at(1);
    chain_at(&chain, chain.time_ms + 600001);
    assert_int_equal(jobs_at(1), 0);
    for (int again = 0; again < 2; again++) {
        (void)chain_transfer(&chain, NODE_0, key_bytes(&chain, DAVE), 1); /* it takes the nonce */
        assert_int_equal(jobs_at(1), !again);
    }
    dsdn_node_counts(node, &counts);
    assert_true(counts.claimed == 3 && counts.troubles == 1);
    assert_int_equal(jobs_at(120001), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_small_reward_is_collected_weekly, end),
        cmocka_unit_test_teardown(a_large_reward_is_collected_sooner, end),
        cmocka_unit_test(rent_is_collected_before_it_expires),
        cmocka_unit_test_teardown(failing_claims_do_not_block_others, end),
        cmocka_unit_test_teardown(unpaid_files_go_to_the_trash, end),
        cmocka_unit_test_teardown(a_retiring_node_is_paid_and_releases_a_few_at_a_time, end),
        cmocka_unit_test_teardown(a_slow_retirement_collects_again, end),
        cmocka_unit_test_teardown(a_handover_forfeits_only_the_rent_since_a_fresh_collection, end),
        cmocka_unit_test_teardown(a_node_that_collects_on_request_waits_for_one, end),
        cmocka_unit_test_teardown(rent_too_small_for_a_receipt_does_not_stop_a_handover, end),
        cmocka_unit_test_teardown(a_deletion_reaches_the_trash_after_a_retry, end),
        cmocka_unit_test_teardown(an_incomplete_handover_keeps_the_file, end),
        cmocka_unit_test_teardown(refused_receipts_are_summed_and_a_node_may_leave_claims_to_its_operator,
                                  end),
        cmocka_unit_test_teardown(a_claim_that_gives_up_its_place_keeps_its_pause, end),
        cmocka_unit_test_teardown(an_expired_claim_is_sent_again_and_a_rejected_one_is_proved_again, end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
