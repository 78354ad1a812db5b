/* What a dashboard says of money is what the state behind each batch says: receipts, earnings, leases, the
 * supply. */
#include "tests/support/rent_util.h"

#include "views/dashboard/history.h"
#include "roles/chain/queries.h"
#include "roles/generator/generator.h"

#include <stdlib.h>

enum { BATCHES = 600, EVENTS = 50000 };

static struct dsdn_error error;
#define must(call) must_at((call), #call, __LINE__)
static void must_at(int rc, const char *call, int line)
{
    if (rc) fail_msg("line %d: %s: %s", line, call, error.message);
}

/* Whatever the order of rows. */
struct sum {
    uint64_t owed[MONEY_PAID], earned, paid_cnt, made,
        back; /* back: receipts that are gone and were not paid */
    uint64_t funds, used;
};

struct world {
    struct dsdn_engine *engine;
    struct history *history;
    struct dsdn_prepared prepared;
    struct sum sums[BATCHES];
    uint64_t batches, made, claimed; /* claimed: the most at one time */
};

static struct sum sum_of_state(const struct dsdn_state *s, uint64_t made)
{
    const struct dsdn_table *receipts = &s->tables[dsdn_TABLE_receipt],
                            *earnings = &s->tables[dsdn_TABLE_earning],
                            *leases = &s->tables[dsdn_TABLE_lease];
    struct sum sum = {.made = made, .back = made};
    for (uint32_t i = 0; i < receipts->row_end; i++) {
        if (!dsdn_table_live(receipts, i) || dsdn_receipt_at(s, i)->state == DSDN_RECEIPT_PAID) continue;
        const struct dsdn_row_receipt *r = dsdn_receipt_at(s, i);
        sum.owed[r->state == DSDN_RECEIPT_CLAIMED ? MONEY_CLAIMED
                 : r->signed_ms                   ? MONEY_SIGNED
                                                  : MONEY_OPEN] += r->reward;
        sum.back--;
    }
    for (uint32_t i = 0; i < earnings->row_end; i++) {
        sum.earned += dsdn_earning_at(s, i)->units;
        sum.paid_cnt += dsdn_earning_at(s, i)->receipts;
    }
    for (uint32_t i = 0; i < leases->row_end; i++) {
        sum.funds += dsdn_lease_at(s, i)->funds;
        sum.used += dsdn_lease_at(s, i)->used_low;
    }
    sum.back -= sum.paid_cnt;
    return sum;
}

static struct sum sum_of_point(const struct history *h, uint32_t number)
{
    const struct point *p = &history_points(h)[number];
    uint32_t batch = history_batch_of(h, p->sequence);
    struct sum sum = {0};
    const struct span *span;
    for (uint32_t i = 0; i < h->money.receipt_cnt; i++) {
        const struct money_receipt *r = money_receipt(&h->money, i);
        enum money_stage stage = money_stage(r, batch);
        sum.made += stage != MONEY_STAGES;
        sum.back += stage == MONEY_BACK;
        assert_int_equal(stage == MONEY_BACK && !r->back, 0);
        if (stage < MONEY_PAID) sum.owed[stage] += money_units(r, batch);
        if (stage != MONEY_PAID) continue;
        sum.paid_cnt++;
        sum.earned += dsdn_reward_split(r->units).node;
    }
    for (uint32_t at = 0; (span = spans_next(&h->money.leases, number, &at));) {
        const struct money_lease *l = (const void *)span;
        sum.funds += l->funds;
        sum.used += l->used_low;
    }
    return sum;
}

static uint64_t pots(const struct money_supply *s)
{
    return s->balances + s->staked + s->unbonding + s->treasury + s->shared + s->leases + s->receipts +
           s->workloads + s->delegated + s->deposits;
}

static int take(void *self, const struct dsdn_generated_batch *batch, struct dsdn_error *e)
{
    struct world *w = self;
    (void)e;
    must(dsdn_prepare(&w->prepared, &dsdn_catalogue, dsdn_engine_seed(w->engine), batch->bytes, batch->len,
                      &error));
    must(dsdn_engine_judge(w->engine, &w->prepared, NULL, &error));
    must(dsdn_engine_apply(w->engine, &w->prepared, &error));
    must(history_batch(w->history, w->engine, &w->prepared, &error));
    assert_true(w->batches < BATCHES);
    const struct dsdn_state *state = dsdn_engine_state(w->engine);
    const struct dsdn_table *receipts = &state->tables[dsdn_TABLE_receipt];
    for (uint32_t i = 0; i < receipts->row_end; i++) /* no two batches have one time here */
        w->made += dsdn_table_live(receipts, i) && dsdn_receipt_at(state, i)->made_ms == dsdn_head(state)->time_ms;
    struct sum sum = sum_of_state(dsdn_engine_state(w->engine), w->made);
    if (sum.owed[MONEY_CLAIMED] > w->claimed) w->claimed = sum.owed[MONEY_CLAIMED];
    w->sums[w->batches++] = sum;
    assert_int_equal(pots(&w->history->now.supply), w->history->now.supply.issued);
    return DSDN_OK;
}

static void check(uint64_t seed, size_t bytes)
{
    struct world *w = calloc(1, sizeof *w);
    struct dsdn_genesis genesis;
    struct dsdn_generator_options o = {.seed = seed,
                                       .events = EVENTS,
                                       .signed_percent = 10,
                                       .families =
                                           DSDN_GENERATE_NODE | DSDN_GENERATE_CHUNK | DSDN_GENERATE_PAID,
                                       .events_per_batch = 100,
                                       .emit = take,
                                       .self = w,
                                       .protocol = DSDN_PROTOCOL(2, 0, 0)};
    assert_non_null(w);
    must(dsdn_generator_genesis_of(&o, &genesis, &error));
    must(dsdn_engine_new(&dsdn_catalogue, NULL, &w->engine, &error));
    must(dsdn_engine_genesis(w->engine, genesis.bytes, genesis.len, &error));
    must(history_new(&w->history, w->engine, &error));
    if (bytes) w->history->bytes_max = bytes;
    must(dsdn_generate(&o, &error));
    const struct sum *last = &w->sums[w->batches - 1];
    assert_true(last->paid_cnt > 50 && w->claimed && last->used);
    assert_true(bytes ? w->history->width > 1 : w->history->width == 1);
    for (uint32_t i = 0; i < w->history->point_cnt; i++) {
        struct sum got = sum_of_point(w->history, i);
        assert_memory_equal(&got, &w->sums[history_points(w->history)[i].sequence], sizeof got);
    }
    history_free(w->history);
    dsdn_engine_free(w->engine);
    dsdn_prepared_free(&w->prepared);
    dsdn_genesis_free(&genesis);
    free(w);
}

static void test_every_batch(void **unused)
{
    (void)unused;
    check(1, 0);
}

/* Where two batches became one place, too. */
static void test_bounded(void **unused)
{
    (void)unused;
    check(2, 100000);
}

/* ---- what nobody is paid for ---- */

static struct chain chain;
static struct file file;

static void look(struct history *h)
{
    must(history_batch(h, chain.log.engine, &chain.log.prepared, &error));
}

/* A node collects, and the receipt is signed or not; returns its number. */
static uint32_t collect(struct history *h, int node, bool sign)
{
    chain_at(&chain, chain.time_ms + 50000);
    gives(OK, rent_collect(&chain, node, BOB));
    look(h);
    if (sign) receipt_sign(&chain, receipt_of(&chain, node, DSDN_RECEIPT_OPEN));
    look(h);
    return h->money.receipt_cnt - 1;
}

static void went_back(const struct history *h, uint32_t number, uint8_t back, dsdn_outcome why)
{
    const struct money_receipt *r = money_receipt(&h->money, number);
    assert_int_equal(r->back, back);
    assert_int_equal(r->code, DSDN_OUTCOME_CODE(why));
    assert_int_equal(money_stage(r, history_batch_of(h, h->now.sequence)), MONEY_BACK);
    assert_int_equal(money_stage(r, r->at[MONEY_BACK] - 1), r->at[MONEY_SIGNED] ? MONEY_SIGNED : MONEY_OPEN);
}

/* Under 3.0.0 a receipt has no payer and can shrink, and pots are part of the supply. */
static void test_pooled(void **unused)
{
    (void)unused;
    struct history *h;
    struct file other;
    rent_open(&chain, (struct chain_options){.version = 3, .parameters = {{"claim_ms", 100000}, {"rent_grace_ms", 0}}});
    chain_set(&chain, "storage_price", PRICE);
    gives(OK, rent_pay(&chain, BOB, BOB, TOKEN));
    file_store(&chain, &file, BOB, 1, NODES);
    file_store(&chain, &other, BOB, 2, NODES);
    must(history_new(&h, chain.log.engine, &error));
    chain_at(&chain, chain.time_ms + 500000);
    look(h);
    const uint8_t *id = key_bytes(&chain, NODE_0);
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_replica_missing_reported, &(struct dsdn_ev_replica_missing_reported){other.key, id, 0}));
    look(h);
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_reward_collected, &(struct dsdn_ev_reward_collected){id}));
    look(h);
    receipt_sign(&chain, receipt_of(&chain, NODE_0, DSDN_RECEIPT_OPEN));
    look(h);
    chain_at(&chain, chain.time_ms + 1000);
    look(h);
    gives(OK, file_prove(&chain, &file, NODE_0));
    look(h);
    const struct money_receipt *r = money_receipt(&h->money, 0);
    assert_true(dsdn_zero32(money_payer(chain_state(&chain), r)));
    assert_int_equal(money_units(r, r->at[MONEY_SIGNED]), 1000);
    assert_int_equal(money_units(r, history_batch_of(h, h->now.sequence)), 501);
    assert_int_equal(pots(&h->now.supply), h->now.supply.issued);
    chain_at(&chain, chain.time_ms + 100000); /* nobody claims it, so it returns to the pot */
    look(h);
    assert_int_equal(h->now.supply.receipts, 501);
    assert_int_equal(pots(&h->now.supply), h->now.supply.issued);
    history_free(h);
    chain_close(&chain);
}

/* As after a checkpoint that was verified. */
static void test_begins_after_a_root(void **unused)
{
    (void)unused;
    struct history *h;
    struct dsdn_roots roots;
    rent_open(&chain, (struct chain_options){.version = 3});
    gives(OK, rent_pay(&chain, BOB, BOB, TOKEN));
    must(dsdn_engine_root(chain.log.engine, 1, &roots, &error));
    must(history_new(&h, chain.log.engine, &error));
    chain_at(&chain, chain.time_ms + 1);
    look(h);
    assert_int_equal(pots(&h->now.supply), h->now.supply.issued);
    history_free(h);
    chain_close(&chain);
}

static void test_why_back(void **unused)
{
    (void)unused;
    struct history *h;
    rent_open(&chain, (struct chain_options){.parameters = {{"claim_ms", 200000},
                                                            {"receipt_min", 1},
                                                            {"rent_grace_ms", 0},
                                                            {"rent_look_ms", 20000},
                                                            {"row_fee", 0}}});
    must(history_new(&h, chain.log.engine, &error));
    chain_set(&chain, "storage_price", PRICE);
    gives(OK, rent_pay(&chain, BOB, BOB, 1000000));
    file_store(&chain, &file, BOB, 1, 3);
    uint32_t unsigned_one = collect(h, NODE_0, false), lost = collect(h, NODE_0 + 1, false),
             unclaimed = collect(h, NODE_0 + 2, true);
    struct dsdn_ev_replica_missing_reported missing = {file.key, key_bytes(&chain, NODE_0 + 1),
                                                       chain.time_ms};
    gives(OK, chain_event(&chain, NODE_0 + 1, dsdn_EVENT_replica_missing_reported, &missing));
    receipt_sign(&chain, receipt_of(&chain, NODE_0 + 1, DSDN_RECEIPT_OPEN));
    look(h);
    chain_at(&chain, chain.time_ms + 1000); /* the draw */
    look(h);
    went_back(h, lost, BACK_LOST, OK);
    chain_set(&chain, "stake_min_reguler", 10);
    chain_at(&chain, chain.time_ms + 200000);
    look(h);
    went_back(h, unsigned_one, BACK_UNSIGNED, OK);
    went_back(h, unclaimed, BACK_UNCLAIMED, NO(STAKE_MISSING));
    assert_int_equal(pots(&h->now.supply), h->now.supply.issued);
    history_free(h);
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_batch), cmocka_unit_test(test_bounded),
                                       cmocka_unit_test(test_begins_after_a_root),
                                       cmocka_unit_test(test_why_back), cmocka_unit_test(test_pooled)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
