/* Storage receipts of protocol 3.0.0 at a size that stories cannot have: the draw cannot be predicted, diluted or steered, cheating
 * earns what the rules promise, and large collections are whole.
 *
 * usage: test_pot [full]     full: the draw among 100 nodes and 3,000 chunks */
#include "tests/support/pot_util.h"

enum { SMALL = 256 << 10, LARGE = 64 << 20 };

static struct chain chain;
static bool full;

static int end(void **unused)
{
    (void)unused;
    chain_close(&chain);
    return 0;
}

static dsdn_outcome collect(void)
{
    return chain_event(&chain, NODE_0, dsdn_EVENT_reward_collected, &(struct dsdn_ev_reward_collected){key_bytes(&chain, NODE_0)});
}

static uint32_t pending(void)
{
    return dsdn_receipt_find(chain_state(&chain), pot_now(&chain)->receipt);
}

/* A period passes, the node collects and the receipt is signed.  The next header draws.  Returns the reward. */
static uint64_t next_receipt(void)
{
    pot_pass(&chain, POT_PERIOD_MS);
    gives(OK, collect());
    uint64_t reward = dsdn_receipt_at(chain_state(&chain), pending())->reward;
    receipt_sign(&chain, pending());
    return reward;
}

/* The chunk (a row) of an open draw, or DSDN_NO_ROW. */
static uint32_t drawn(uint32_t number)
{
    const struct dsdn_state *s = chain_state(&chain);
    uint8_t key[33];
    memcpy(key, key_bytes(&chain, NODE_0), 32);
    key[32] = (uint8_t)number;
    uint32_t row = dsdn_draw_find(s, key);
    return row == DSDN_NO_ROW ? DSDN_NO_ROW : dsdn_chunk_find(s, dsdn_draw_at(s, row)->chunk);
}

static void prove(uint32_t chunk)
{
    pot_bundle(&chain, NODE_0);
    pot_proof(&chain, chunk);
    pot_end(&chain);
}

static void prove_all(void)
{
    for (uint32_t i = 0; i < DSDN_DRAWS_MAX; i++)
        if (drawn(i) != DSDN_NO_ROW) prove(drawn(i));
    assert_int_equal(pot_now(&chain)->stage, DSDN_POT_IDLE);
}

static void report_lost(uint32_t chunk)
{
    struct dsdn_ev_replica_missing_reported e = {dsdn_chunk_at(chain_state(&chain), chunk)->chunk, key_bytes(&chain, NODE_0), 0};
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_replica_missing_reported, &e));
}

/* ---- the draw ---- */

static int descending(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x < y) - (x > y);
}

/* Placement puts a node's chunks into 32 narrow arcs, and a draw by key would nearly always select one of the 16 that follow a
 * gap between two arcs.  Marks those chunks by row, and returns their number. */
static uint32_t mark_after_gaps(uint32_t cnt, bool *marked)
{
    enum { GAPS = 32, AFTER = 16 };
    const struct dsdn_state *s = chain_state(&chain);
    uint32_t *rows = malloc(cnt * sizeof *rows), total = 0;
    uint64_t *gaps = malloc(2 * cnt * sizeof *gaps), *sorted = gaps + cnt;
    struct dsdn_walk w;
    assert_true(rows && gaps);
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_replica], 0, key_bytes(&chain, NODE_0), 32);
    for (uint32_t i = 0; i < cnt; i++) rows[i] = dsdn_chunk_find(s, dsdn_replica_at(s, dsdn_walk_next(&w))->chunk);
    for (uint32_t i = 0; i < cnt; i++)
        sorted[i] = gaps[i] = dsdn_chunk_place(dsdn_chunk_at(s, rows[i])) - dsdn_chunk_place(dsdn_chunk_at(s, rows[(i + cnt - 1) % cnt]));
    qsort(sorted, cnt, sizeof *sorted, descending);
    for (uint32_t i = 0; i < cnt; i++)
        for (uint32_t k = 0; gaps[i] >= sorted[GAPS - 1] && k < AFTER; k++) {
            total += !marked[rows[(i + k) % cnt]];
            marked[rows[(i + k) % cnt]] = true;
        }
    free(rows);
    free(gaps);
    return total;
}

static void no_set_of_chunks_answers_more_than_its_share(void **unused)
{
    (void)unused;
    uint32_t nodes = full ? 100 : 6, held = full ? 3000 : 1600, declared = nodes * held * 3 / 2, receipts = full ? 400 : 120, hits = 0;
    bool *marked = calloc(declared, sizeof *marked);
    assert_non_null(marked);
    pot_open(&chain, nodes);
    chain_set(&chain, "storage_price", 10000);
    pot_declare(&chain, 1, declared, SMALL, 400 * TOKEN);
    assert_int_equal(pot_place(&chain, held), held);
    uint32_t kept = mark_after_gaps(held, marked);
    for (uint32_t i = 0; i < receipts; i++) {
        next_receipt();
        pot_pass(&chain, 1000);
        hits += marked[drawn(0)];
        prove_all();
    }
    print_message("%u of %u chunks, known in advance, answer %u of %u draws\n", kept, held, hits, receipts);
    assert_in_range(hits, receipts * kept / held / 2, receipts * kept / held * 3 / 2);
    free(marked);
}

/* Through other wallets the node owns many small chunks, and adds four times the paid bytes a day before it collects. */
static void cheap_chunks_do_not_dilute_the_draw(void **unused)
{
    (void)unused;
    enum { PAID = 64 };
    pot_open(&chain, 1);
    pot_declare(&chain, 1, PAID, LARGE, 100 * TOKEN);
    pot_declare(&chain, 2, 2 * PAID, SMALL, TOKEN);
    pot_place(&chain, UINT32_MAX);
    pot_pass(&chain, 64 * POT_PERIOD_MS);
    pot_declare(&chain, 3, 4 * PAID, LARGE, 100 * TOKEN);
    pot_place(&chain, UINT32_MAX);
    pot_pass(&chain, POT_DAY_MS);
    gives(OK, collect());
    receipt_sign(&chain, pending());
    pot_pass(&chain, 1000);
    assert_int_equal(pot_now(&chain)->draws, DSDN_DRAWS_MAX);
    uint32_t hits = 0;
    for (uint32_t i = 0; i < DSDN_DRAWS_MAX; i++) hits += drawn(i) < PAID;
    assert_true(hits >= DSDN_DRAWS_MAX - 1);
}

static void the_seed_comes_from_a_later_header(void **unused)
{
    (void)unused;
    pot_open(&chain, 1);
    pot_declare(&chain, 1, 4, LARGE, TOKEN);
    pot_place(&chain, UINT32_MAX);
    next_receipt();
    chain_at(&chain, chain.time_ms + 5000);
    assert_true(dsdn_zero32(pot_now(&chain)->seed));
    pot_pass(&chain, 1000);
    assert_int_equal(pot_now(&chain)->stage, DSDN_POT_PROVING);
}

/* ---- what cheating earns ---- */

/* The node lacks every fourth chunk.  It proves a missed one again afterwards, so each period is like the first. */
static void dropping_a_quarter_earns_a_half(void **unused)
{
    (void)unused;
    enum { CHUNKS = 64, PERIODS = 100 };
    uint64_t rent = 0;
    pot_open(&chain, 1);
    pot_declare(&chain, 1, CHUNKS, LARGE, 400 * TOKEN);
    pot_place(&chain, UINT32_MAX);
    for (uint32_t period = 0; period < PERIODS; period++) {
        uint32_t missed[DSDN_DRAWS_MAX], cnt = 0;
        pot_pass(&chain, 16 * POT_PERIOD_MS);
        rent += next_receipt();
        pot_pass(&chain, 1000);
        for (uint32_t i = 0; i < DSDN_DRAWS_MAX; i++) {
            uint32_t chunk = drawn(i);
            if (chunk != DSDN_NO_ROW && chunk % 4) prove(chunk);
            if (chunk != DSDN_NO_ROW && chunk % 4 == 0) report_lost(missed[cnt++] = chunk);
        }
        uint32_t ready = receipt_of(&chain, NODE_0, DSDN_RECEIPT_READY);
        if (ready != DSDN_NO_ROW) gives(OK, receipt_claim(&chain, NODE_0, ready, NULL));
        while (cnt) prove(missed[--cnt]);
    }
    assert_in_range(100 * (pot_now(&chain)->forfeited + pot_now(&chain)->fine) / rent, 40, 60);
}

/* A node that has seen the next header could otherwise give up exactly what it would draw, for a small part of the reward. */
static void a_loss_after_the_signature_counts_as_a_miss(void **unused)
{
    (void)unused;
    pot_open(&chain, 1);
    pot_declare(&chain, 1, 100, LARGE, 10 * TOKEN);
    pot_place(&chain, UINT32_MAX);
    uint64_t reward = next_receipt();
    report_lost(7);
    pot_pass(&chain, 1000);
    prove_all();
    assert_int_equal(pot_now(&chain)->forfeited, reward);
    assert_in_range(pot_now(&chain)->fine, reward * 98 / 100, reward);
}

/* The sequencer signs the receipt when it likes, and the node answers nothing. */
static void a_late_signature_causes_no_fine(void **unused)
{
    for (uint32_t late = 0; late < 2; late++) {
        pot_open(&chain, 1);
        pot_declare(&chain, 1, 1, LARGE, 10 * TOKEN);
        pot_place(&chain, UINT32_MAX);
        pot_pass(&chain, POT_PERIOD_MS);
        gives(OK, collect());
        const uint64_t reward = dsdn_receipt_at(chain_state(&chain), pending())->reward;
        const uint64_t answer_ms = (uint64_t)DSDN_SETTING(chain_state(&chain), answer_ms);
        pot_pass(&chain, answer_ms + late);
        receipt_sign(&chain, pending());
        pot_pass(&chain, 1000);
        pot_pass(&chain, answer_ms);
        assert_int_equal(pot_now(&chain)->forfeited, reward);
        assert_int_equal(pot_now(&chain)->fine, late ? 0 : reward);
        if (!late) end(unused);
    }
}

/* ---- gathering ---- */

static void store_for_owners(uint32_t cnt)
{
    pot_open(&chain, 1);
    for (uint32_t owner = 1; owner <= cnt; owner++) pot_declare(&chain, owner, 1, SMALL, 100000);
    pot_place(&chain, UINT32_MAX);
    pot_pass(&chain, 30 * POT_DAY_MS);
}

static void a_collection_covers_all_holdings(void **unused)
{
    (void)unused;
    enum { OWNERS = DSDN_GATHER_MAX + 1, MONTH = 5000000 / 4096 };
    store_for_owners(OWNERS);
    struct dsdn_collection due = dsdn_collection_of(chain_state(&chain), key_bytes(&chain, NODE_0), chain.time_ms);
    assert_int_equal(due.events, 2);
    assert_int_equal(due.reward, OWNERS * MONTH);
    gives(OK, collect());
    assert_int_equal(pot_now(&chain)->funds, DSDN_GATHER_MAX * MONTH);
    assert_int_equal(pot_now(&chain)->stage, DSDN_POT_IDLE);
    gives(OK, collect());
    assert_int_equal(dsdn_receipt_at(chain_state(&chain), pending())->reward, due.reward);
    assert_true(dsdn_supply_sound(chain_state(&chain)));
    rent_sound(chain_state(&chain));
}

/* Otherwise the rent of the first owners would be left for a later receipt, whose losses might be none. */
static void an_interrupted_collection_starts_again(void **unused)
{
    (void)unused;
    store_for_owners(DSDN_GATHER_MAX + 1);
    gives(OK, collect());
    pot_pass(&chain, POT_DAY_MS);
    gives(OK, collect());
    assert_int_equal(pot_now(&chain)->stage, DSDN_POT_IDLE);
    gives(OK, collect());
    assert_int_equal(dsdn_collection_of(chain_state(&chain), key_bytes(&chain, NODE_0), chain.time_ms).reward, 0);
}

static void a_short_lease_is_shared_fairly(void **unused)
{
    (void)unused;
    struct file f;
    rent_open(&chain, (struct chain_options){.version = 3, .parameters = {{"rent_grace_ms", 1000}, {"row_fee", 0}}});
    chain_set(&chain, "storage_price", PRICE);
    chain_set(&chain, "collect_ms", 1000);
    chain_set(&chain, "clock_step_ms", 1000);
    gives(OK, rent_pay(&chain, BOB, BOB, 3000));
    file_store(&chain, &f, BOB, 1, NODES);
    chain_at(&chain, chain.time_ms + 5000 * 1000); /* an outage, during which the lease cannot end */
    for (int node = NODE_0; node < NODE_0 + NODES; node++) {
        const uint8_t *id = key_bytes(&chain, node);
        gives(OK, chain_event(&chain, node, dsdn_EVENT_reward_collected, &(struct dsdn_ev_reward_collected){id}));
        assert_int_equal(dsdn_receipt_at(chain_state(&chain), receipt_of(&chain, node, DSDN_RECEIPT_OPEN))->reward, 1000);
        assert_int_equal(dsdn_collection_of(chain_state(&chain), id, chain.time_ms).reward, 0);
    }
    gives(OK, rent_pay(&chain, BOB, BOB, TOKEN));
    assert_int_equal(dsdn_collection_of(chain_state(&chain), key_bytes(&chain, NODE_0), chain.time_ms).reward, 4000);
}

int main(int argc, char **argv)
{
    full = argc > 1 && strcmp(argv[1], "full") == 0;
    const struct CMUnitTest tests[] = {cmocka_unit_test_teardown(no_set_of_chunks_answers_more_than_its_share, end),
                                       cmocka_unit_test_teardown(cheap_chunks_do_not_dilute_the_draw, end),
                                       cmocka_unit_test_teardown(the_seed_comes_from_a_later_header, end),
                                       cmocka_unit_test_teardown(dropping_a_quarter_earns_a_half, end),
                                       cmocka_unit_test_teardown(a_loss_after_the_signature_counts_as_a_miss, end),
                                       cmocka_unit_test_teardown(a_late_signature_causes_no_fine, end),
                                       cmocka_unit_test_teardown(a_collection_covers_all_holdings, end),
                                       cmocka_unit_test_teardown(an_interrupted_collection_starts_again, end),
                                       cmocka_unit_test_teardown(a_short_lease_is_shared_fairly, end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
