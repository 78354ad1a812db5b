/* A node on a network of protocol 2.0.0, with the real reducers and a clock of the test's own.  It no longer collects there, but it
 * claims the receipts that it has, and keeps unpaid files in the trash. */
#include "tests/support/rent_util.h"

#include "sinks/node/node.h"

/* rent_util.h has these names too. */
#define file        disk_file
#define file_remove file_remove_from_disk
#include "tests/support/sim/chunks.h"
#undef file
#undef file_remove

#define HOUR_MS ((uint64_t)3600 * 1000)
#define DAY_MS  (24 * HOUR_MS)

static struct chain chain;
static struct dsdn_chunks disk;
static struct dsdn_node *node;
static uint64_t signed_cnt, signed_units; /* of the node's receipts */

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
        cmocka_unit_test_teardown(failing_claims_do_not_block_others, end),
        cmocka_unit_test_teardown(unpaid_files_go_to_the_trash, end),
        cmocka_unit_test_teardown(refused_receipts_are_summed_and_a_node_may_leave_claims_to_its_operator,
                                  end),
        cmocka_unit_test_teardown(a_claim_that_gives_up_its_place_keeps_its_pause, end),
        cmocka_unit_test_teardown(an_expired_claim_is_sent_again_and_a_rejected_one_is_proved_again, end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
