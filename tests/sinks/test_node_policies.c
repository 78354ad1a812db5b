/* link: --wrap=node_put --wrap=dsdn_gas_to_spare --wrap=dsdn_gas_left --wrap=dsdn_attestation_wanted
 * --wrap=dsdn_attestation_said --wrap=dsdn_miner_weight_due --wrap=dsdn_work_until --wrap=dsdn_matrix_keeps
 * --wrap=dsdn_matrix_keeper_due --wrap=dsdn_matrix_inputs_gone --wrap=node_mark --wrap=dsdn_offer_refusal
 * --wrap=dsdn_book_least_price --wrap=dsdn_contract_standing --wrap=dsdn_bid_refusal --wrap=dsdn_bid_ceiling
 * --wrap=dsdn_bid_bond --wrap=dsdn_work_worth --wrap=dsdn_work_least --wrap=dsdn_chain_spendable
 * --wrap=dsdn_handover_timely --wrap=dsdn_handover_next --wrap=dsdn_handover_period --wrap=dsdn_quota_left */
/* When a node attests, checks matrices, offers slots, bids and hands replicas over.  The test writes the rows
 * and answers the queries, so that each condition is tried on its own. */
#include "tests/support/placement_world.h"

#include "roles/attestation/queries.h"
#include "roles/book/queries.h"
#include "roles/chain/queries.h"
#include "roles/duties/handover.h"
#include "roles/gas/queries.h"
#include "roles/market/queries.h"
#include "roles/matrix/queries.h"
#include "roles/work/queries.h"
#include "sinks/node/private.h"
#include "tests/support/fail_call.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"

#define ID(number)     ((const uint8_t[32]){number})
#define ME             key.public_key
#define STATE          const struct dsdn_state *state
#define ROW(table, id) (room(&s, dsdn_TABLE_##table), dsdn_##table##_edit(&s, dsdn_##table##_insert(&s, id)))
#define ANSWER(type, name, value, ...)                                                                       \
    INSTEAD(type, name, (__VA_ARGS__))                                                                       \
    {                                                                                                        \
        return value;                                                                                        \
    }
/* Asserts that a condition is true, and false while one variable has another value. */
#define UNLESS(condition, variable, value)                                                                   \
    do {                                                                                                     \
        __typeof__(variable) before = (variable);                                                            \
        assert_true(condition);                                                                              \
        (variable) = (value);                                                                                \
        assert_false(condition);                                                                             \
        (variable) = before;                                                                                 \
    } while (0)

enum { TICKS = 5000, PAUSE_MS = 20000, HOUR_MS = 3600000 };

static struct dsdn_state s;
static struct dsdn_sys_row_head *head;
static struct dsdn_row_worker *worker;
static struct dsdn_sign_key key;
static struct dsdn_node *n;
static struct dsdn_node_view view;
static struct saying saying;
static uint8_t pending[9];

static struct answers {
    bool short_of_gas, wanted, described, weight_due, keeps, inputs_gone, final, untimely;
    uint64_t gas, mark, least, ceiling, funds, quota;
    uint32_t chunk;
    dsdn_outcome refusal;
    int event; /* the latest one, and the fields of those that the tests look at */
    struct dsdn_ev_attestation_submitted description;
    struct dsdn_ev_bench_result_submitted result;
    uint64_t weight;
} t;

ANSWER(bool, dsdn_gas_to_spare, !t.short_of_gas, STATE, const uint8_t id[32])
ANSWER(uint64_t, dsdn_gas_left, t.gas, STATE, const uint8_t id[32])
ANSWER(bool, dsdn_attestation_wanted, t.wanted, STATE)
ANSWER(bool, dsdn_attestation_said, t.described, STATE, const uint8_t id[32],
       const struct dsdn_ev_attestation_submitted *e)
ANSWER(bool, dsdn_miner_weight_due, (*weight = 77, t.weight_due), STATE, const uint8_t id[32], uint64_t ms,
       uint64_t *weight)
ANSWER(uint64_t, dsdn_work_until, !t.final, STATE, const uint8_t id[32])
ANSWER(bool, dsdn_matrix_keeps, t.keeps, STATE, const struct dsdn_row_matrix_task *task, const uint8_t id[32])
ANSWER(bool, dsdn_matrix_keeper_due, task->due_ms, const struct dsdn_row_matrix_task *task,
       const uint8_t id[32])
ANSWER(bool, dsdn_matrix_inputs_gone, t.inputs_gone, STATE, const uint8_t id[32])
ANSWER(uint64_t, node_mark, t.mark, const struct dsdn_node *node, const uint8_t id[32], uint64_t number)
ANSWER(dsdn_outcome, dsdn_offer_refusal, t.refusal, STATE, const uint8_t id[32],
       const struct dsdn_ev_offer_posted *e, uint64_t ms)
ANSWER(uint64_t, dsdn_book_least_price, t.least, STATE)
ANSWER(struct dsdn_contract_standing, dsdn_contract_standing,
       (struct dsdn_contract_standing){.due = k->escrow}, const struct dsdn_row_contract *k, uint64_t reading)
ANSWER(dsdn_outcome, dsdn_bid_refusal, t.refusal, STATE, const uint8_t id[32],
       const struct dsdn_ev_bid_placed *e, uint64_t ms, uint64_t reading)
ANSWER(uint64_t, dsdn_bid_ceiling, t.ceiling, STATE, const struct dsdn_row_auction *a, uint32_t reputation)
ANSWER(uint64_t, dsdn_bid_bond, escrow, uint64_t escrow, uint32_t reputation)
ANSWER(uint64_t, dsdn_work_worth, (w->steps_max * w->cpu), STATE, const struct dsdn_row_workload *w)
ANSWER(uint64_t, dsdn_work_least, t.least, STATE)
ANSWER(uint64_t, dsdn_chain_spendable, t.funds, STATE, const uint8_t id[32], uint64_t ms)
ANSWER(bool, dsdn_handover_timely, !t.untimely, STATE, uint32_t node)
ANSWER(uint32_t, dsdn_handover_next, t.chunk, STATE, uint64_t ms, uint32_t holder, uint8_t cursor[32])
ANSWER(uint64_t, dsdn_handover_period, HOUR_MS, STATE)
ANSWER(uint64_t, dsdn_quota_left, t.quota, STATE, const struct dsdn_row_node *node, uint64_t ms)

INSTEAD(void, node_put, (struct saying * to, int event, const void *fields))
{
    t.event = event;
    if (event == dsdn_EVENT_attestation_submitted) memcpy(&t.description, fields, sizeof t.description);
    if (event == dsdn_EVENT_bench_result_submitted) memcpy(&t.result, fields, sizeof t.result);
    if (event == dsdn_EVENT_miner_weight_submitted) memcpy(&t.weight, fields, sizeof t.weight);
}

static int begin(void **unused)
{
    t = (struct answers){.gas = UINT64_MAX, .mark = 6, .ceiling = UINT64_MAX, .funds = 100};
    dsdn_sign_key_from_seed(&key, ID(7));
    world_begin(&s, 5);
    room(&s, dsdn_sys_TABLE_head);
    head = dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"));
    head->version = DSDN_PROTOCOL(5, 0, 0);
    head->time_ms = NOW;
    worker = ROW(worker, ME);
    worker->on_ring = 1;
    worker->slots = 4;
    dsdn_state_settle(&s);
    view = (struct dsdn_node_view){.state = &s, .time_ms = NOW, .now_ms = TICKS};
    n = dsdn_node_new(&(struct dsdn_node_options){.genesis = ID(7),
                                                  .key = &key,
                                                  .computes = 4,
                                                  .compute_mb = 64,
                                                  .programs = true,
                                                  .bid = {50, 100, true}});
    n->compute.passed = calloc(64, sizeof *n->compute.passed);
    saying = (struct saying){.n = n, .v = &view};
    return 0;
}

static int end(void **unused)
{
    n->bundle = NULL;
    dsdn_node_free(n);
    dsdn_state_free(&s);
    return 0;
}

/* ---- attestation ---- */

static bool attests(void)
{
    node_attest_look(n, &view, false);
    return node_compute_since(n) == 0;
}

static void a_worker_describes_its_gpu_and_then_submits_its_weight(void **unused)
{
    const struct dsdn_ev_attestation_submitted *e = &t.description;
    n->options.gpu = (struct dsdn_gpu){
        .name = "T4", .memory_mb = 1, .capability = 2, .driver = {3}, .pci_by_driver = 4, .pci_by_bus = 5};
    UNLESS(!attests(), t.wanted, true);
    UNLESS(!attests(), t.weight_due, true);
    n->options.attests = true;
    UNLESS(attests(), t.described, true);
    UNLESS(attests(), t.short_of_gas, true);
    UNLESS(attests(), head->version, DSDN_PROTOCOL(4, 0, 0));
    UNLESS(attests(), n->options.computes, 0);
    UNLESS(attests(), n->options.direct, true);
    UNLESS(attests(), n->bundle, pending);
    UNLESS(attests(), ME[0], ME[0] ^ 1);
    t.weight_due = true;
    assert_true(attests() && node_attest_put(n, &saying) == 1 && !node_attest_put(n, &saying) && !t.weight);
    assert_true(e->device.len == 2 && e->vram_mb == 1 && e->capability == 2 && e->driver[0] == 3);
    assert_true(e->pci_device == 4 && e->pci_bus == 5);
    t.described = true;
    view.now_ms += PAUSE_MS;
    UNLESS(attests(), view.now_ms, view.now_ms - 1);
    assert_true(attests() && node_attest_put(n, &saying) == 1 && !node_attest_put(n, &saying) &&
                t.weight == 77);
}

static bool answers(struct errand *e)
{
    saying.large = false;
    return e->purpose == ERRAND_BENCH ? node_bench_put(n, e, &saying) : node_matrix_put(n, e, &saying);
}

static void expect_repeat_after_rejection(struct errand *e, __typeof__(node_attest_look) *look)
{
    e->step = STEP_WORK;
    look(n, &view, true);
    assert_int_equal(e->step, STEP_WORK);
    e->step = STEP_SAID;
    look(n, &view, false);
    assert_int_equal(e->step, STEP_SAID);
    look(n, &view, true);
    assert_true(e->due && e->step == STEP_READY && e->next_ms == TICKS + PAUSE_MS);
}

static void prove(struct errand *e)
{
    e->step = STEP_WORK;
    dsdn_node_proved(n, ID(99), (struct dsdn_view){pending, sizeof pending});
    assert_null(e->proof);
    dsdn_node_proved(n, e->workload, (struct dsdn_view){pending, sizeof pending});
    e->step = STEP_READY;
}

static void a_benchmark_is_answered_in_its_stage(void **unused)
{
    struct dsdn_row_device *d = ROW(device, ME);
    struct errand *e = n->compute.errands;
    d->seed[0] = 1, d->draw[0] = 2;
    for (uint8_t stage = 0; stage < 4; stage++) {
        d->stage = stage;
        node_attest_look(n, &view, false);
        assert_int_equal(n->compute.cnt, (stage + 1) / 2);
    }
    expect_repeat_after_rejection(e + 1, node_attest_look);
    d->stage = DSDN_BENCH_ISSUED;
    UNLESS(answers(e), e->result.failed, DSDN_NODE_BROKEN);
    UNLESS(answers(e), d->seed[0], 3);
    UNLESS(answers(e), d->stage, DSDN_BENCH_DRAWN);
    assert_true(t.result.seed == d->seed && t.result.root == e->result.output_hash);

    d->stage = DSDN_BENCH_DRAWN;
    e++;
    e->tries = 3;
    view.now_ms++;
    assert_true(!answers(e) && e->step == STEP_REST && !e->tries && e->next_ms == view.now_ms + PAUSE_MS);
    prove(e);
    assert_true(answers(e) && t.event == dsdn_EVENT_bench_opened);
    assert_true(!node_bench_put(n, e, &saying) &&
                e->step == STEP_READY); /* one large event in a transaction */
    UNLESS(answers(e), d->draw[0], 3);
    UNLESS(answers(e), d->stage, DSDN_BENCH_ISSUED);
}

/* ---- matrices of other nodes ---- */

/* With due_ms, this node has to confirm the product. */
static struct dsdn_row_matrix_task *product(uint8_t id, uint64_t due_ms)
{
    ROW(workload, ID(id))->kind = DSDN_WORK_MATRIX;
    ROW(execution, ID(id))->output_hash[0] = 9;
    struct dsdn_row_matrix_task *task = ROW(matrix_task, ID(id));
    task->stage = DSDN_MATRIX_COPYING;
    task->due_ms = due_ms;
    dsdn_state_settle(&s);
    return task;
}

static uint32_t checks(void)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < n->compute.cnt; i++) n->compute.errands[i].due = false;
    node_matrix_look(n, &view, false);
    for (uint32_t i = 0; i < n->compute.cnt; i++) cnt += n->compute.errands[i].due;
    return cnt;
}

static void a_sample_of_products_is_checked_once(void **unused)
{
    struct dsdn_row_matrix_task *task = product(1, 0);
    struct errand *e = n->compute.errands;
    UNLESS(!checks(), t.keeps, true);
    n->options.watches = 4;
    UNLESS(!checks(), t.keeps, true);
    n->options.watches = 3;
    UNLESS(checks(), n->options.direct, true);
    UNLESS(checks(), t.final, true);
    UNLESS(checks(), t.inputs_gone, true);
    UNLESS(checks(), task->stage, DSDN_MATRIX_COPYING - 1);
    e->step = STEP_READY;
    e->result.output_hash[0] = 9;
    assert_true(!checks() && !checks() && n->counts.watched == 1 && e->due_ms == UINT64_MAX);
    assert_true(!answers(e) && e->next_ms == TICKS + PAUSE_MS);

    task->due_ms = 7; /* a keeper confirms even what it has checked before, or cannot check */
    t.inputs_gone = true;
    e->result.failed = DSDN_NODE_UNREADABLE;
    assert_true(checks() && e->due_ms == 7 && e->step == STEP_READY);
    UNLESS(answers(e), e->result.output_hash[0], 8);
    assert_int_equal(t.event, dsdn_EVENT_result_held);
    memcpy(dsdn_workload_edit_indexed(&s, 0)->node, ME, 32);
    assert_false(checks());
}

static void a_refutation_outlives_the_inputs(void **unused)
{
    struct errand *e = n->compute.errands;
    product(1, 0);
    t.keeps = true;
    assert_true(checks());
    prove(e);
    e->result.output_hash[0] = 9;
    t.inputs_gone = true;
    expect_repeat_after_rejection(e, node_matrix_look);
    assert_true(answers(e) && t.event == dsdn_EVENT_entry_refuted);
    assert_true(!node_matrix_put(n, e, &saying) && n->counts.doubted == 1 && !n->counts.watched);
    UNLESS(answers(e), e->proof_len, 8);
    e->result.output_hash[0] = 8;
    assert_true(!answers(e) && checks() && !e->proof);
}

static void a_failed_check_is_repeated_after_growing_pauses(void **unused)
{
    struct errand *e = n->compute.errands;
    product(1, 0);
    t.keeps = true;
    checks();
    for (unsigned round = 0; round < 12; round++) {
        e->step = STEP_READY;
        e->tries = 3;
        e->result = (struct dsdn_node_computed){.failed = round % 2, .output_hash = {round % 2 ? 9 : 8}};
        assert_true(checks() && e->step == STEP_REST && !e->tries);
        assert_int_equal(e->next_ms, TICKS + (PAUSE_MS << (round < 10 ? round : 10)));
    }
}

static void half_of_the_checks_are_reserved_for_confirmations(void **unused)
{
    t.keeps = true;
    for (uint8_t id = 1; id <= 40; id++) product(id, id == 40);
    assert_true(checks() == 32 && n->compute.errands[0].key[0] == 40);
    product(41, 1);
    assert_int_equal(checks(), 33);
}

/* ---- offers ---- */

static unsigned offered(void)
{
    dsdn_state_settle(&s);
    node_offer_look(n, &view);
    return n->offers.posts && node_offer_presses(n) ? n->offers.offer.slots : 0;
}

static void quote(uint8_t id, uint8_t side)
{
    struct dsdn_row_quote *q = ROW(quote, ID(id));
    memcpy(q->owner, ME, 32);
    q->side = side;
    q->slots = 1;
}

static void an_offer_has_the_slots_that_are_left(void **unused)
{
    const struct dsdn_ev_offer_posted *e = &n->offers.offer;
    n->options.offer = (struct dsdn_node_offer){.price = 10, .programs = true};
    s.parameters[DSDN_PARAMETER_claim_ms] = 2 * HOUR_MS + 2;
    assert_true(offered() == 4 && e->price.units == 10 && e->expiry == NOW + HOUR_MS);
    s.parameters[DSDN_PARAMETER_claim_ms] = 2 * HOUR_MS - 2;
    t.least = 11;
    n->options.offer.slots = 5;
    assert_true(offered() == 4 && e->price.units == 11 && e->expiry == NOW + HOUR_MS - 1);
    UNLESS(offered(), n->options.programs, false);
    UNLESS(offered(), n->options.direct, true);
    UNLESS(offered(), n->compute.rests, true);
    UNLESS(offered(), n->bundle, pending);
    UNLESS(offered(), t.short_of_gas, true);
    UNLESS(offered(), t.refusal, 5);
    assert_int_equal(dsdn_node_offer_refusal(n), 5);

    struct dsdn_row_seller *seller = ROW(seller, ME);
    seller->sold = 5;
    assert_true(!offered() && n->offers.sold == 5 && !dsdn_node_offer_refusal(n));
    seller->sold = 2;
    quote(1, DSDN_QUOTE_ORDER);
    assert_int_equal(offered(), 2);
    n->compute.rests = true;
    assert_true(!offered() && !node_offer_presses(n));
    quote(2, DSDN_QUOTE_OFFER); /* the operator's */
    assert_true(!offered() && node_offer_presses(n) && n->offers.cancelled[0] == 2);
    assert_true(node_offer_put(n, &saying) == 1 && t.event == dsdn_EVENT_quote_cancelled &&
                !node_offer_presses(n));
    n->compute.rests = false;
    assert_true(offered() == 1 && node_offer_put(n, &saying) == 1 && !node_offer_presses(n));
}

static void contracts_are_collected_if_they_cover_the_fee(void **unused)
{
    s.parameters[DSDN_PARAMETER_direct_fee] = 16;
    for (uint8_t due = 0; due < 18; due++) {
        struct dsdn_row_contract *k = ROW(contract, ID(due));
        memcpy(k->node, ME, 32);
        k->escrow = due;
        offered();
        assert_int_equal(node_offer_presses(n), due != 0);
        assert_int_equal(node_offer_put(n, &saying), due < 16 ? due : 16);
        assert_false(node_offer_presses(n));
    }
    n->options.direct = true;
    offered();
    assert_true(node_offer_put(n, &saying) == 1 && n->offers.due[0][0] == 17 &&
                t.event == dsdn_EVENT_contract_collected);
}

/* ---- bids ---- */

/* Its bond is 10, and bidding ends in a second. */
static struct dsdn_row_workload *auction(uint8_t id)
{
    struct dsdn_row_workload *w = ROW(workload, ID(id));
    w->kind = DSDN_WORK_WASM;
    w->cpu = 1;
    w->escrow = 10;
    w->steps_max = 100000000;
    w->deadline = NOW + HOUR_MS;
    ROW(auction, ID(id))->closes_ms = NOW + 1000;
    dsdn_state_settle(&s);
    return w;
}

static uint32_t bids(void)
{
    node_bid_look(n, &view);
    return n->bidding.cnt;
}

static void a_bid_has_the_price_and_time_of_its_kind(void **unused)
{
    static const struct {
        uint8_t kind;
        uint64_t price, run_ms;
    } cases[] = {
        {DSDN_WORK_WASM, 50000000, 1000}, {DSDN_WORK_VM, 50000000, 100}, {DSDN_WORK_MATRIX, 1500000, 24}};
    const struct bid *bid = n->bidding.bids;
    struct dsdn_row_workload *w = auction(1);
    struct dsdn_row_matrix_task *task = ROW(matrix_task, ID(1));
    task->m = 200, task->k = 400, task->n = 600;
    s.parameters[DSDN_PARAMETER_clock_step_ms] = 7;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        w->kind = cases[i].kind;
        w->deadline = NOW + HOUR_MS;
        assert_true(bids() && bid->price == cases[i].price && bid->needed_ms == cases[i].run_ms + 180007);
        w->deadline = NOW + 1000 + cases[i].run_ms + 30000;
        assert_true(bids() && bid->needed_ms == cases[i].run_ms + 30000);
        UNLESS(bids(), w->deadline, w->deadline - 1);
    }
    t.least = 1500001;
    assert_true(bids() && bid->price == t.least);
}

#define HELD(reason, variable, value)                                                                        \
    UNLESS(bids(), variable, value);                                                                         \
    assert_int_equal(dsdn_node_bids(n).hold, DSDN_BID_##reason)

static void each_limit_on_bids_is_exact(void **unused)
{
    auction(1);
    s.parameters[DSDN_PARAMETER_duty_gas] = 400;
    t = (struct answers){.gas = 300, .ceiling = 50000000, .funds = 10};
    n->options.bid.bonds = 10;
    head->time_ms += 999;
    worker->busy = 3;
    HELD(NO_MARKET, head->version, DSDN_PROTOCOL(4, 0, 0));
    HELD(NO_SLOTS, worker->on_ring, 0);
    HELD(ALLOWANCE, t.gas, 299);
    HELD(TOO_CHEAP, t.ceiling, t.ceiling - 1);
    HELD(BONDS, n->options.bid.bonds, 9);
    HELD(FUNDS, t.funds, 9);
    HELD(BUSY, worker->slots, 3);
    HELD(BUSY, n->options.computes, 3);
    HELD(NO_HOLD, head->time_ms, NOW + 1000);
    HELD(NO_HOLD, n->bundle, pending);
    HELD(REFUSED, t.refusal, 5);
    n->bundle = pending;
    assert_true(!bids() && dsdn_node_bids(n).hold == DSDN_BID_REFUSED && dsdn_node_bids(n).refusal == 5);
}

static void the_bond_of_an_awarded_auction_still_counts(void **unused)
{
    for (uint8_t id = 1; id <= 4; id++) auction(id);
    struct dsdn_row_auction *won = ROW(auction, ID(5));
    memcpy(won->bidder, ME, 32);
    won->stage = DSDN_AUCTION_AWARDED;
    won->bond = 70;
    dsdn_state_settle(&s);
    assert_true(bids() == 3 && dsdn_node_bids(n).open == 4 && !dsdn_node_bids(n).leading);
    assert_true(n->bidding.bids[0].rank < n->bidding.bids[1].rank &&
                n->bidding.bids[1].rank < n->bidding.bids[2].rank);
    t.funds = 29;
    assert_true(bids() == 2 && node_bid_put(n, &saying) == 2 && !node_bid_put(n, &saying));
}

/* ---- handovers ---- */

static bool hands_over(void)
{
    n->handover.next_ms = NOW;
    node_handover_look(n, &view);
    return n->handover.due;
}

static void a_handover_leaves_the_quota_for_half_of_the_replicas(void **unused)
{
    struct spot spot = spot_of(0, 0);
    memcpy(spot.id, ME, 32);
    assert_false(hands_over());
    dsdn_node_edit(&s, world_node(&s, &spot))->replica_cnt = 20;
    t.quota = 11;
    UNLESS(hands_over(), t.quota, 10);
    UNLESS(hands_over(), t.short_of_gas, true);
    UNLESS(hands_over(), t.untimely, true);
    UNLESS(hands_over(), t.chunk, DSDN_NO_ROW);
    UNLESS(hands_over(), n->options.direct, true);
    UNLESS(hands_over(), n->bundle, pending);
    UNLESS(hands_over(), head->time_ms, NOW - 1);
    assert_true(hands_over() && n->handover.next_ms == NOW + HOUR_MS && node_handover_put(n, &saying) == 1);
    assert_true(t.event == dsdn_EVENT_replica_released && !node_handover_put(n, &saying));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_worker_describes_its_gpu_and_then_submits_its_weight),
        TEST(a_benchmark_is_answered_in_its_stage),
        TEST(a_sample_of_products_is_checked_once),
        TEST(a_refutation_outlives_the_inputs),
        TEST(a_failed_check_is_repeated_after_growing_pauses),
        TEST(half_of_the_checks_are_reserved_for_confirmations),
        TEST(an_offer_has_the_slots_that_are_left),
        TEST(contracts_are_collected_if_they_cover_the_fee),
        TEST(a_bid_has_the_price_and_time_of_its_kind),
        TEST(each_limit_on_bids_is_exact),
        TEST(the_bond_of_an_awarded_auction_still_counts),
        TEST(a_handover_leaves_the_quota_for_half_of_the_replicas),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
