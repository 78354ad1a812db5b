/* link: --wrap=node_put --wrap=dsdn_gas_to_spare --wrap=dsdn_gas_left --wrap=dsdn_attestation_wanted
 * --wrap=dsdn_attestation_said --wrap=dsdn_miner_weight_due --wrap=dsdn_work_until --wrap=dsdn_matrix_keeps
 * --wrap=dsdn_matrix_keeper_due --wrap=dsdn_matrix_inputs_gone --wrap=node_mark --wrap=dsdn_offer_refusal
 * --wrap=dsdn_book_least_price --wrap=dsdn_contract_standing --wrap=dsdn_bid_refusal --wrap=dsdn_bid_ceiling
 * --wrap=dsdn_bid_bond --wrap=dsdn_work_worth --wrap=dsdn_work_least --wrap=dsdn_chain_spendable
 * --wrap=dsdn_handover_timely --wrap=dsdn_handover_next --wrap=dsdn_handover_period --wrap=dsdn_quota_left
 * --wrap=dsdn_contract_lapsed --wrap=dsdn_work_reward --wrap=dsdn_work_consent */
/* When a node attests, checks matrices, offers slots, bids and hands replicas over.  The test writes the rows
 * and answers the queries, so that each condition is tried on its own. */
#include "tests/support/placement_world.h"

#include "log/hash.h"
#include "roles/attestation/queries.h"
#include "roles/book/queries.h"
#include "roles/chain/queries.h"
#include "roles/duties/handover.h"
#include "roles/gas/queries.h"
#include "roles/market/queries.h"
#include "roles/matrix/queries.h"
#include "roles/protocol.h"
#include "roles/work/queries.h"
#include "sinks/node/private.h"
#include "tests/support/fail_call.h"

#include "tests/support/sink_rows.h"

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
    bool short_of_gas, wanted, described, weight_due, keeps, inputs_gone, final, untimely, lapsed;
    uint64_t gas, mark, least, ceiling, funds, quota;
    uint32_t chunk, priced_kind;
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
ANSWER(uint64_t, dsdn_work_worth, (t.priced_kind = w->kind, w->steps_max * w->cpu), STATE,
       const struct dsdn_row_workload *w)
ANSWER(uint64_t, dsdn_work_least, t.least, STATE)
ANSWER(uint64_t, dsdn_chain_spendable, t.funds, STATE, const uint8_t id[32], uint64_t ms)
ANSWER(bool, dsdn_handover_timely, !t.untimely, STATE, uint32_t node)
ANSWER(uint32_t, dsdn_handover_next, t.chunk, STATE, uint64_t ms, uint32_t holder, uint8_t cursor[32])
ANSWER(bool, dsdn_contract_lapsed, t.lapsed, STATE, const struct dsdn_row_workload *w)
ANSWER(dsdn_outcome, dsdn_work_reward, t.refusal, STATE, const uint8_t id[32],
       const struct dsdn_ev_usage_proof_submitted *e, uint64_t *reward)
ANSWER(enum dsdn_work_consent, dsdn_work_consent, DSDN_WORK_AGREES, const struct dsdn_row_workload *w,
       const struct dsdn_work_found *found)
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
    head->version = DSDN_PROTOCOL_NEWEST;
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
    UNLESS(attests(), head->version, DSDN_PROTOCOL(6, 0, 0));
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
    dsdn_node_proved(n, e->workload, (struct dsdn_view){pending, sizeof pending}); /* it does not run */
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
    UNLESS(answers(e), ME[0], ME[0] ^ 1);
    UNLESS(answers(e), d->stage, DSDN_BENCH_DRAWN);
    assert_true(t.result.seed == d->seed && t.result.root == e->result.output_hash);
    e->result.input_hash[0] = 4; /* the GPU benchmark */
    assert_true(answers(e) && t.result.seed == e->result.input_hash);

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
    struct dsdn_row_execution *x = ROW(execution, ID(id));
    x->output_hash[0] = 9, x->operator[0] = id;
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
    UNLESS(answers(e), e->workload[0], 2);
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
    n->options.offer.programs = n->options.programs = false;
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
    n->compute.rests = false;
    UNLESS(offered() || !n->offers.cancels, n->options.computes, 0);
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
    offered();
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
        assert_int_equal(t.priced_kind, cases[i].kind);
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
    HELD(NO_MARKET, head->version, DSDN_PROTOCOL(6, 0, 0));
    HELD(NO_SLOTS, worker->on_ring, 0);
    HELD(NO_SLOTS, ME[0], ME[0] ^ 1);
    HELD(ALLOWANCE, t.gas, 299);
    HELD(TOO_CHEAP, t.ceiling, t.ceiling - 1);
    HELD(BONDS, n->options.bid.bonds, 9);
    HELD(FUNDS, t.funds, 9);
    HELD(CANNOT_RUN, n->compute.rests, true);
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
    n->tasks = calloc(1, sizeof *n->tasks);
    UNLESS(hands_over(), n->task_cnt, 1);
    UNLESS(hands_over(), t.chunk, DSDN_NO_ROW);
    UNLESS(hands_over(), n->options.direct, true);
    UNLESS(hands_over(), n->bundle, pending);
    UNLESS(hands_over(), head->time_ms, NOW - 1);
    assert_true(hands_over() && n->handover.next_ms == NOW + HOUR_MS && node_handover_put(n, &saying) == 1);
    assert_true(t.event == dsdn_EVENT_replica_released && !node_handover_put(n, &saying));
}

/* ---- standing offers ---- */

static struct dsdn_row_quote *post_offer(void)
{
    const struct dsdn_ev_offer_posted *e = &n->offers.offer;
    uint8_t id[32];
    offered();
    dsdn_quote_key(ME, e->id, id);
    struct dsdn_row_quote *q = ROW(quote, id);
    memcpy(q->owner, ME, 32);
    q->side = DSDN_QUOTE_OFFER;
    q->slots = 4, q->price = 10, q->hours = 2, q->expiry = e->expiry, q->programs = 1;
    return q;
}

static void one_offer_with_the_current_terms_stays(void **state)
{
    (void)state;
    n->options.offer = (struct dsdn_node_offer){.price = 10, .hours = 2, .programs = true};
    post_offer();
    UNLESS(!offered() && !n->offers.cancels, n->options.offer.price, 9);
    UNLESS(!offered() && !n->offers.cancels, n->options.offer.hours, 1);
    UNLESS(!offered() && !n->offers.cancels, n->options.offer.tier, 1);
    UNLESS(!offered() && !n->offers.cancels, n->options.offer.programs, false);
    view.time_ms++;
    post_offer();
    assert_true(!offered() && n->offers.cancels);
}

/* ---- workloads ---- */

static struct dsdn_row_workload *assigned(uint8_t id, uint8_t pricing, const uint8_t node[32])
{
    struct dsdn_row_workload *w = ROW(workload, ID(id));
    memcpy(w->node, node, 32);
    w->state = DSDN_WORK_ASSIGNED, w->kind = DSDN_WORK_WASM, w->pricing = pricing, w->cpu = w->replicas = 1;
    w->assigned_ms = w->begun_ms = NOW;
    w->due_ms = NOW + HOUR_MS;
    w->deadline = NOW + 2 * HOUR_MS;
    head->feature_level = 2;
    dsdn_state_settle(&s);
    return w;
}

static uint32_t errands(void)
{
    node_compute_look(n, &view, false);
    return n->compute.cnt;
}

/* The workload that starts next; 0: none. */
static uint8_t starts(void)
{
    struct dsdn_node_out out;
    return node_compute_next(n, &view, &out) ? out.workload[0] : 0;
}

static void sold_slots_are_kept_for_contracts(void **state)
{
    (void)state;
    n->offers.sold = 3;
    for (uint8_t id = 1; id <= 4; id++) {
        assigned(id, id % 3 == 1 ? DSDN_PRICING_CONTRACT : DSDN_PRICING_AUCTION, ME);
        assert_int_equal(errands(), id);
        assert_int_equal(starts(), id == 3 ? 0 : id);
    }
    s.parameters[DSDN_PARAMETER_answer_ms] = (int64_t)30 * HOUR_MS;
    UNLESS(errands() && n->compute.errands[0].promised, s.parameters[DSDN_PARAMETER_answer_ms],
           (int64_t)30 * HOUR_MS + 30);
    UNLESS(errands() && node_compute_since(n), t.lapsed, true);
}

static void a_promised_workload_is_fetched_seven_times_if_there_is_time(void **state)
{
    (void)state;
    static const struct {
        enum dsdn_node_failed why;
        uint64_t until_ms;
        uint32_t tries;
    } cases[] = {{DSDN_NODE_UNREADABLE, UINT64_MAX, 7},
                 {DSDN_NODE_BROKEN, UINT64_MAX, 3},
                 {DSDN_NODE_UNREADABLE, 16000, 3},
                 {DSDN_NODE_UNREADABLE, 16001, 4}};
    struct errand *e = node_errand_add(n, ERRAND_OWN, ID(0));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        *e = (struct errand){.purpose = ERRAND_OWN, .promised = true, .until_ms = cases[i].until_ms};
        while (e->step == STEP_REST) {
            e->step = STEP_WORK;
            dsdn_node_not_computed(n, ID(0), cases[i].why, 0);
        }
        assert_true(e->tries == cases[i].tries && e->result.failed == cases[i].why);
    }
}

static void without_spare_gas_only_costly_silences_are_broken(void **state)
{
    (void)state;
    static const struct {
        uint8_t purpose, state;
        bool promised, proof, sent;
    } cases[] = {{ERRAND_OWN, DSDN_WORK_ASSIGNED, false, false, false},
                 {ERRAND_OWN, DSDN_WORK_ASSIGNED, true, false, true},
                 {ERRAND_OWN, DSDN_WORK_DONE, false, false, true},
                 {ERRAND_CHECK, 0, false, false, false},
                 {ERRAND_CHECK, 0, false, true, true},
                 {ERRAND_BENCH, DSDN_WORK_ASSIGNED, false, false, true}};
    struct errand *e = node_errand_add(n, ERRAND_OWN, ID(0));
    product(0, 1);
    ROW(device, ME)->stage = DSDN_BENCH_ISSUED;
    t.short_of_gas = true;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        *e = (struct errand){.purpose = cases[i].purpose,
                             .state = cases[i].state,
                             .promised = cases[i].promised,
                             .proof = cases[i].proof ? pending : NULL,
                             .step = STEP_READY,
                             .due = true,
                             .next_ms = TICKS,
                             .result.output_hash = {9}};
        assert_int_equal(node_compute_put(n, &view, &saying), cases[i].sent);
        assert_int_equal(node_compute_since(n), cases[i].sent ? TICKS : TICKS + PAUSE_MS);
    }
    *e = (struct errand){.purpose = ERRAND_FURTHER, .due = true, .until_ms = TICKS};
    assert_true(!node_compute_put(n, &view, &saying) && node_compute_since(n) == UINT64_MAX && !e->next_ms);
}

static void a_rollback_restarts_a_workload_and_an_unpaid_one_ends(void **state)
{
    (void)state;
    struct dsdn_row_workload *w = assigned(1, DSDN_PRICING_TARIFF, ME);
    struct errand *e = n->compute.errands;
    w->state = DSDN_WORK_DONE;
    assert_false(errands());
    ROW(execution, ID(1))->instructions = 1;
    UNLESS(errands(), t.refusal, 5);
    assert_true(errands() && e->step == STEP_READY);
    w->state = DSDN_WORK_ASSIGNED;
    assert_true(errands() && e->step == STEP_REST);
    e->enough_ms = e->tries = 1;
    e->gave_up = true;
    w->assigned_ms--;
    assert_true(errands() && !e->gave_up);
    assert_false(e->enough_ms || e->tries);
}

static void a_new_draw_keeps_only_a_good_result_or_a_run(void **state)
{
    (void)state;
    static const struct {
        uint8_t step;
        uint16_t failed;
        uint32_t memory_mb;
        uint8_t then;
        uint16_t failed_then;
    } cases[] = {{STEP_SAID, 0, 65, STEP_READY, 0},
                 {STEP_WORK, 0, 65, STEP_WORK, 0},
                 {STEP_SAID, DSDN_NODE_BROKEN, 64, STEP_REST, DSDN_NODE_BROKEN},
                 {STEP_SAID, DSDN_NODE_BROKEN, 65, STEP_READY, DSDN_NODE_NOT_TAKEN}};
    struct dsdn_row_workload *w = assigned(1, DSDN_PRICING_TARIFF, ID(9));
    struct errand *e = n->compute.errands;
    ROW(node, ME)->status = DSDN_NODE_ACTIVE;
    w->replicas = 2;
    memcpy(w->awaited1, ME, 32);
    node_further_look(n, &view, false);
    expect_repeat_after_rejection(e, node_further_look);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        e->step = cases[i].step, e->result.failed = cases[i].failed, e->known = e->gave_up = true,
        e->until_ms = e->tries = 1;
        w->assigned_ms = NOW + (i + 1) % 2;
        w->memory_mb = cases[i].memory_mb;
        node_further_look(n, &view, true);
        assert_true(e->step == cases[i].then && e->result.failed == cases[i].failed_then);
        assert_true(!e->gave_up && !e->tries && !e->next_ms && e->until_ms > TICKS);
        assert_int_equal(e->until_ms, TICKS + dsdn_work_seals_due(w) - NOW - 60000);
    }
    assert_true(node_further_awaited(e, &view, 0));
    view.now_ms += 30000;
    UNLESS(node_further_awaited(e, &view, 0), view.now_ms, view.now_ms + 1);
}

static bool recalls_nothing(void *self, uint64_t ordinal, uint8_t *payload, size_t cap, uint32_t *len)
{
    return false;
}

static void only_open_results_of_webassembly_are_watched(void **state)
{
    (void)state;
    struct dsdn_row_workload *w = assigned(1, DSDN_PRICING_TARIFF, ID(9));
    struct dsdn_row_execution *x = ROW(execution, ID(1));
    x->until_ms = NOW + 1;
    t.funds = UINT64_MAX;
    n->options.recall = recalls_nothing;
    n->options.watches = 1;
    UNLESS(errands(), w->kind, DSDN_WORK_VM);
    UNLESS(errands(), w->kind, DSDN_WORK_MATRIX);
    UNLESS(errands(), x->until_ms, NOW);
    n->compute.passed[0] = (struct passed){UINT64_MAX, UINT64_MAX, UINT64_MAX};
    n->options.watches = 0;
    memcpy(w->second, ME, 32);
    UNLESS(!errands(), x->agreeing, 1); /* outvoted */
    n->compute.errands[0].step = STEP_SAID;
    node_compute_again(n, TICKS); /* a challenge has its own transaction */
    assert_int_equal(n->compute.errands[0].step, STEP_SAID);
    assert_true(dsdn_node_doubts(&(struct dsdn_node_computed){.steps = 1}, x));
    assert_true(dsdn_node_doubts(&(struct dsdn_node_computed){.output_bytes = 1}, x));
}

static void only_a_change_of_rest_needs_a_look(void **state)
{
    (void)state;
    for (int rests = 0; rests < 2; rests++) {
        dsdn_node_rests(n, rests);
        assert_int_equal(dsdn_node_stale(n), rests);
    }
}

static void duties_wait_for_a_free_errand_and_end_with_their_rows(void **state)
{
    (void)state;
    struct dsdn_row_workload *further = assigned(1, DSDN_PRICING_TARIFF, ID(9));
    further->replicas = 2;
    memcpy(further->awaited1, ME, 32);
    ROW(node, ME)->status = DSDN_NODE_ACTIVE;
    ROW(device, ME)->stage = DSDN_BENCH_ISSUED;
    product(3, 1);
    assigned(2, DSDN_PRICING_TARIFF, ME);
    for (enum purpose purpose = 0; purpose < ERRAND_PURPOSES; purpose++)
        while (node_errand_add(n, purpose, ID(8))) continue;
    assert_int_equal(errands(), 0);
    assert_int_equal(errands(), 4);
    dsdn_workload_erase(&s, 0);
    dsdn_matrix_task_erase(&s, 0);
    assert_int_equal(errands(), 2);
}

static void a_rollback_of_an_outage_moves_a_deadline_too(void **state)
{
    (void)state;
    struct errand e = {.until_ms = 1, .outage_ms = 1};
    node_errand_mind(&e, &view, NOW + HOUR_MS, HOUR_MS);
    assert_int_equal(e.until_ms, TICKS + HOUR_MS - 60000);
}

static void a_withheld_answer_keeps_its_pause_and_stays_given_up(void **state)
{
    (void)state;
    struct errand *e = node_errand_add(n, ERRAND_FURTHER, ID(0));
    e->step = STEP_READY, e->next_ms = TICKS + 1;
    e->due = e->gave_up = t.short_of_gas = true;
    assert_true(!node_compute_put(n, &view, &saying) && e->gave_up && e->next_ms == TICKS + 1);
    *e = (struct errand){.purpose = ERRAND_OWN, .step = STEP_WORK}; /* it runs, but is no longer assigned */
    assert_int_equal(node_compute_since(n), UINT64_MAX);
}

static void the_most_specific_reason_against_a_bid_is_reported(void **state)
{
    for (uint8_t id = 1; id <= 4; id++) auction(id)->kind = id == 2 ? DSDN_WORK_WASM : DSDN_WORK_VM;
    n->options.bid.programs = false;
    dsdn_auction_erase(&s, 3);
    dsdn_state_settle(&s);
    assert_true(bids() == 1 && !dsdn_node_bids(n).hold);
    HELD(REFUSED, t.refusal, 5);
    assert_true(dsdn_node_bids(n).refusal == 5 && dsdn_node_bids(n).open == 3);
    t.ceiling = t.funds = 0;
    assert_true(!bids() && dsdn_node_bids(n).hold == DSDN_BID_TOO_CHEAP);
}

static void a_new_assignment_keeps_a_good_result_or_a_run(void **state)
{
    static const uint8_t cases[][3] = {
        {STEP_SAID, 0, STEP_READY}, {STEP_SAID, DSDN_NODE_BROKEN, STEP_REST}, {STEP_WORK, 0, STEP_WORK}};
    struct dsdn_row_workload *w = assigned(1, DSDN_PRICING_AUCTION, ME);
    struct errand *e = n->compute.errands;
    w->steps_max = 1; /* the tariff is above its escrow */
    assert_true(errands() && e->promised);
    for (size_t i = 0; i < 3; i++) {
        e->known = true, e->step = cases[i][0], e->result.failed = cases[i][1];
        w->assigned_ms++;
        assert_true(errands() && e->step == cases[i][2]);
    }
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
        TEST(one_offer_with_the_current_terms_stays),
        TEST(sold_slots_are_kept_for_contracts),
        TEST(a_promised_workload_is_fetched_seven_times_if_there_is_time),
        TEST(without_spare_gas_only_costly_silences_are_broken),
        TEST(a_rollback_restarts_a_workload_and_an_unpaid_one_ends),
        TEST(a_new_draw_keeps_only_a_good_result_or_a_run),
        TEST(only_open_results_of_webassembly_are_watched),
        TEST(only_a_change_of_rest_needs_a_look),
        TEST(duties_wait_for_a_free_errand_and_end_with_their_rows),
        TEST(a_rollback_of_an_outage_moves_a_deadline_too),
        TEST(a_withheld_answer_keeps_its_pause_and_stays_given_up),
        TEST(the_most_specific_reason_against_a_bid_is_reported),
        TEST(a_new_assignment_keeps_a_good_result_or_a_run),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
