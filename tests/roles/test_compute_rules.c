/* Conditions of attestation, the markets and scheduling that random logs rarely reach.  The rows are written
 * by hand. */
#include "tests/support/rules_rig.h"

#include "log/chunk_tree.h"
#include "roles/attestation/bench.h"
#include "roles/attestation/queries.h"
#include "roles/book/book.h"
#include "roles/book/effects.h"
#include "roles/game/queries.h"
#include "roles/market/effects.h"
#include "roles/matrix/effects.h"
#include "roles/matrix/proof.h"
#include "roles/matrix/queries.h"
#include "roles/work/effects.h"
#include "roles/work/work.h"

/* The worker K has passed a benchmark at 2,000 MFLOP/s.  W is a workload of P with the module F. */
static int begin(void **unused)
{
    rig_begin(unused);
    rig_node('K', 'k');
    rig_file('F', 1, 1);
    PUT(worker, .node = ID('K'), .on_ring = 1, .slots = 16, .cpu = 1, .memory_mb = 256);
    PUT(device, .node = ID('K'), TEXT(device, "gpu"), .vram_mb = 8, .capability = 7, .driver = ID('D'),
        .pci_device = 5, .pci_bus = 5, .passed_until_ms = T(0) + 1, .passed_side = 1000, .duration_ms = 1000,
        .history = 1);
    PUT(workload, .workload = ID('W'), .submitter = ID('P'), .kind = DSDN_WORK_WASM, .module = ID('F'),
        .submitted_ms = T(0), .deadline = T(10));
    PUT(account, .account = ID('P'));
    setting("work_min", 0);
    setting("receipt_min", 0);
    return 0;
}

/* ---- attestation ---- */

static void an_attestation_is_new_if_any_field_differs(void **unused)
{
    struct dsdn_ev_attestation_submitted e = {.device = VIEW_OF("gpu"),
                                              .vram_mb = 8,
                                              .capability = 7,
                                              .driver = KEY_OF('D'),
                                              .pci_device = 5,
                                              .pci_bus = 5};
    (void)unused;
#define SAID dsdn_attestation_said(rig.s, KEY_OF('K'), &e)
    assert_true(SAID);
    WITH(e.device.len, 2, SAID, false);
    WITH(EDIT(device, 'K')->device[2], 'x', SAID, false);
    WITH(e.vram_mb, 9, SAID, false);
    WITH(e.capability, 8, SAID, false);
    WITH(e.driver, KEY_OF('E'), SAID, false);
    WITH(e.pci_device, 6, SAID, false);
    WITH(e.pci_bus, 6, SAID, false);
    WITH(e.capability, 6, SAID, false);
    WITH(e.pci_bus, 4, SAID, false);
}

static void each_part_of_the_score_and_each_minimum_counts(void **unused)
{
    static const struct {
        const char *name;
        int64_t reached;
    } minimums[] = {{"worker_score_min", 100}, {"worker_vram_mb_min", 8}, {"worker_mflops_min", 2000}};
    struct dsdn_row_device *a = EDIT(device, 'K');
    (void)unused;
    PUT(listed_driver, .driver = ID('D'));
    PUT(listed_device, .pci = BE32(5));
#define SCORE    dsdn_attestation_score(rig.s, KEY_OF('K'), T(0))
#define ELIGIBLE dsdn_attestation_refusal(rig.s, KEY_OF('K'), T(0))
    WITH(a->device_len, 0, SCORE, 90);
    WITH(a->vram_mb, 0, SCORE, 90);
    WITH(a->driver[31], 0, SCORE, 80);
    WITH(a->pci_bus, 6, SCORE, 70);
    WITH(a->passed_until_ms, T(0), SCORE, 70);
    WITH(a->duration_ms, 0, dsdn_attestation_mflops(a), 2000000);
    assert_int_equal(dsdn_attestation_score(rig.s, KEY_OF('L'), T(0)), 0);
    for (size_t i = 0; i < COUNT_OF(minimums); i++) {
        setting(minimums[i].name, minimums[i].reached);
        assert_int_equal(ELIGIBLE, DSDN_RESULT(OK));
        WITH(a->passed_until_ms, T(0), ELIGIBLE, DSDN_UNMET(NOT_ATTESTED));
        setting(minimums[i].name, minimums[i].reached + 1);
        assert_int_equal(ELIGIBLE, DSDN_UNMET(NOT_ATTESTED));
        assert_int_equal(dsdn_miner_weight(rig.s, KEY_OF('K'), T(0)), 0);
        setting(minimums[i].name, 0);
    }
}

static void a_benchmark_may_take_ten_times_its_listed_time(void **unused)
{
    static const struct {
        uint32_t listed_ms, elapsed_ms;
        bool in_time;
    } cases[] = {
        {0, 8000, true}, {0, 8001, false}, {100, 1000, true}, {100, 1001, false}, {900, 8001, false}};
    (void)unused;
    setting("bench_ms", 8000);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        PUT(listed_device, .pci = BE32(5), .bench_ms = cases[i].listed_ms);
        PUT(device, .node = ID('K'), .pci_device = 5, .stage = DSDN_BENCH_ISSUED,
            .issued_ms = T(0) - cases[i].elapsed_ms);
        succeeds(REDUCE(bench_result_submitted, 'K', 0, .seed = KEY_OF(0), .root = KEY_OF('R')));
        assert_int_equal(EDIT(device, 'K')->stage, cases[i].in_time ? DSDN_BENCH_DRAWING : DSDN_BENCH_NONE);
    }
}

static void a_miner_has_four_tiers_and_renews_an_unchanged_weight(void **unused)
{
    static const uint64_t tiers[][2] = {{1, 4},    {1000, 4}, {1001, 3}, {2000, 3},
                                        {2001, 2}, {4000, 2}, {4001, 1}};
    const uint64_t unit = UINT64_C(10000) * 5000; /* uptime and reputation */
    (void)unused;
    setting("bench_ms", 8000);
    EDIT(device, 'K')->passed_side = 1024;
    for (size_t i = 0; i < COUNT_OF(tiers); i++)
        WITH(EDIT(device, 'K')->duration_ms, tiers[i][0], dsdn_miner_weight(rig.s, KEY_OF('K'), T(0)),
             tiers[i][1] * unit);
    PUT(mining, .weight = 4 * unit);
    PUT(miner, .node = ID('K'), .weight = 4 * unit, .until_ms = T(0));
    succeeds(REDUCE(miner_weight_submitted, 'K', 0, .weight = 4 * unit));
    assert_int_equal(REDUCE(miner_weight_submitted, 'K', 0, .weight = 4 * unit), DSDN_RESULT(NO_EFFECT));
    EDIT(miner, 'K')->until_ms++;
    succeeds(REDUCE(miner_weight_submitted, 'K', 0, .weight = 4 * unit));
    EDIT(mining, 0)->weight = ++EDIT(miner, 'K')->weight;
    succeeds(REDUCE(miner_weight_submitted, 'K', 0, .weight = 4 * unit));
    FIRE(miner_lapse, 'K');
    assert_int_equal(EDIT(miner, 'K')->weight, 4 * unit);
    EDIT(miner, 'K')->until_ms = T(0);
    FIRE(miner_lapse, 'K');
    assert_int_equal(EDIT(miner, 'K')->weight, 0);
    ERASE(worker, 'K');
    assert_int_equal(dsdn_miner_weight(rig.s, KEY_OF('K'), T(0)), 0);
}

/* ---- the order book ---- */

static void an_offer_is_checked_up_to_its_limits(void **unused)
{
    struct dsdn_ev_offer_posted e = {.id = KEY_OF('I'), .slots = 16, .hours = 720, .price = {.units = 1}};
    (void)unused;
#define OFFER dsdn_offer_refusal(rig.s, KEY_OF('K'), &e, T(0))
    succeeds(OFFER);
    WITH(e.price.asset, 1, OFFER, DSDN_UNMET(ASSET_UNKNOWN));
    WITH(e.price.units, 0, OFFER, DSDN_UNMET(REWARD_TOO_SMALL));
    WITH(e.slots, 17, OFFER, DSDN_UNMET(QUOTE_SHAPE));
    WITH(EDIT(node, 'K')->tls_not_after, T(0), OFFER, DSDN_UNMET(TLS_EXPIRED));
    WITH(EDIT(node, 'K')->binding_expiry, T(0), OFFER, DSDN_UNMET(BINDING_EXPIRED));
    WITH(EDIT(worker, 'K')->memory_mb, 255, OFFER, DSDN_UNMET(SLOTS_COMMITTED));
}

/* The slots that an offer of K sells to the only order. */
static uint32_t slots_sold(void)
{
    const struct dsdn_row_quote offer = {.owner = ID('K'), .slots = 3, .hours = 1, .price = 5};
    struct dsdn_matches matches;
    dsdn_book_match(rig.s, &offer, KEY_OF(0), T(0), &matches);
    assert_int_equal(matches.cnt, 1);
    return matches.list[0].slots;
}

static void list_account(uint8_t account)
{
    struct dsdn_sys_row_parameter row = {.value = 1};
    dsdn_operator_parameter(KEY_OF(account), (char *)row.key);
    rig_put(dsdn_sys_TABLE_parameter, &row);
}

static void a_waiting_order_trades_only_while_both_parties_may(void **unused)
{
    struct dsdn_row_quote order = {.quote = ID('Q'),
                                   .owner = ID('P'),
                                   .side = DSDN_QUOTE_ORDER,
                                   .slots = 2,
                                   .hours = 1,
                                   .price = 5,
                                   .expiry = T(0) + 1};
    (void)unused;
    dsdn_quote_sort(&order);
    rig_put(dsdn_TABLE_quote, &order);
    assert_int_equal(slots_sold(), 2);
    WITH(EDIT(quote, 'Q')->expiry, T(0), slots_sold(), 0);
    WITH(EDIT(node, 'K')->retiring, 1, slots_sold(), 0);
    setting("market_listed", 1);
    list_account('k');
    assert_int_equal(slots_sold(), 0);
    list_account('P');
    assert_int_equal(slots_sold(), 2);
}

/* Puts W into the contract C of three hours, whose windows last a second. */
static void contract_since(uint64_t ago_ms, uint8_t state)
{
    PUT(contract, .contract = ID('C'), .node = ID('K'), .buyer = ID('P'), .state = state, .slots = 1,
        .hours = 3, .window_ms = 1000, .begun_ms = READING - ago_ms);
    EDIT(workload, 'W')->pricing = DSDN_PRICING_CONTRACT;
    memset(EDIT(workload, 'W')->contract, 'C', 32);
}

static uint16_t hours_after_failure(uint8_t state)
{
    contract_since(0, state);
    dsdn_contract_unserved(rules_context(0, 0, 0), EDIT(workload, 'W'));
    return EDIT(contract, 'C')->hours;
}

static void only_a_feasible_workload_that_fails_shortens_its_contract(void **unused)
{
    struct dsdn_row_workload *w = EDIT(workload, 'W');
    (void)unused;
    setting("answer_ms", 30000);
    w->assigned_ms = T(-1);
    w->due_ms = T(0);
    assert_int_equal(hours_after_failure(DSDN_CONTRACT_RUNNING), 1);
    assert_int_equal(hours_after_failure(DSDN_CONTRACT_BREACHED), 3);
    WITH(w->due_ms, T(0) - 1, hours_after_failure(DSDN_CONTRACT_RUNNING), 3);
    WITH(w->kind, DSDN_WORK_VM, hours_after_failure(DSDN_CONTRACT_RUNNING), 3);
    WITH(EDIT(object, 'F')->deleted, 1, hours_after_failure(DSDN_CONTRACT_RUNNING), 3);
}

static void a_contract_ends_with_its_last_window(void **unused)
{
    const struct dsdn_ev_workload_submitted e = {.kind = DSDN_WORK_WASM};
    (void)unused;
    for (uint64_t over = 0; over < 2; over++) {
        contract_since(11999 + over, DSDN_CONTRACT_RUNNING);
        EDIT(contract, 'C')->missed = 3;
        dsdn_contract_missed(rules_context(0, 0, 0), KEY_OF('C'));
        assert_int_equal(EDIT(contract, 'C')->missed, over ? 3 : 12);
        assert_int_equal(dsdn_contract_refusal(rig.s, KEY_OF('C'), KEY_OF('P'), &e, READING),
                         over ? DSDN_UNMET(CONTRACT_ENDED) : DSDN_RESULT(OK));
    }
    for (uint8_t ended = 0; ended < 2; ended++) {
        contract_since(12000, ended ? DSDN_CONTRACT_FULFILLED : DSDN_CONTRACT_RUNNING);
        struct dsdn_context *c = rules_context(0, 'W', 0);
        c->bundle_kind = DSDN_BUNDLE_AUTHORITY;
        dsdn_contract_missed(c, KEY_OF('C'));
        assert_int_equal(
            dsdn_reduce_workload_failed(c, &(struct dsdn_ev_workload_failed){.workload = KEY_OF('W')}),
            ended ? DSDN_RESULT(OK) : DSDN_UNMET(WORKLOAD_STATE));
    }
    assert_int_equal(EDIT(workload, 'W')->state, DSDN_WORK_FAILED);
}

static void work_in_a_contract_cannot_name_a_model(void **unused)
{
    struct dsdn_ev_workload_submitted e = {.workload = KEY_OF('X'),
                                           .kind = DSDN_WORK_VM,
                                           .module = KEY_OF('F'),
                                           .input = KEY_OF(0),
                                           .store = KEY_OF(0),
                                           .program = KEY_OF(0),
                                           .cpu = 1,
                                           .memory_mb = 1,
                                           .deadline = T(9),
                                           .pricing = DSDN_PRICING_CONTRACT,
                                           .contract = KEY_OF('C')};
    (void)unused;
#define SUBMIT dsdn_reduce_workload_submitted(rules_context('P', 0, 0), &e)
    assert_int_equal(SUBMIT, DSDN_UNMET(CONTRACT_UNKNOWN));
    WITH(e.model, KEY_OF('M'), SUBMIT, DSDN_UNMET(WORKLOAD_SHAPE));
    e.pricing = DSDN_PRICING_AUCTION;
    e.contract = NULL;
    e.deadline = T(0);
    WITH(e.replicas, 1, SUBMIT, DSDN_UNMET(WORKLOAD_DEADLINE));
    WITH(e.replicas, 2, SUBMIT, DSDN_UNMET(WORKLOAD_SHAPE));
}

static void a_contract_makes_one_receipt_at_a_time(void **unused)
{
    (void)unused;
    for (uint8_t again = 0; again < 2; again++) {
        contract_since(4000, DSDN_CONTRACT_RUNNING);
        struct dsdn_row_contract *k = EDIT(contract, 'C');
        k->served = k->heard = 4;
        k->price = k->escrow = 100;
        assert_int_equal(REDUCE(contract_collected, 'K', 'C', .contract = KEY_OF('C')),
                         again ? DSDN_RESULT(LIMIT) : DSDN_RESULT(OK));
        assert_int_equal(EDIT(contract, 'C')->escrow, again ? 100 : 5);
    }
}

/* ---- auctions and votes ---- */

static void an_auction_reopens_only_if_a_round_ends_before_the_deadline(void **unused)
{
    (void)unused;
    PUT(auction, .workload = ID('W'), .stage = DSDN_AUCTION_AWARDED);
    EDIT(workload, 'W')->pricing = DSDN_PRICING_AUCTION;
    for (int64_t spare_ms = 0; spare_ms < 2; spare_ms++) {
        setting("bid_ms", 10000 - spare_ms);
        assert_int_equal(dsdn_auction_reopen(rules_context(0, 0, 0), EDIT(workload, 'W')), spare_ms);
    }
}

static void a_refuted_result_is_auctioned_again_until_the_third_try(void **unused)
{
    (void)unused;
    setting("bid_ms", 1000);
    for (uint8_t tries = 1; tries <= 2; tries++) {
        PUT(workload, .workload = ID('W'), .submitter = ID('P'), .node = ID('K'), .kind = DSDN_WORK_VM,
            .module = ID('F'), .state = DSDN_WORK_DONE, .pricing = DSDN_PRICING_AUCTION, .tries = tries,
            .deadline = T(10));
        PUT(auction, .workload = ID('W'), .stage = DSDN_AUCTION_AWARDED);
        PUT(execution, .workload = ID('W'));
        dsdn_work_refuted(rules_context(0, 0, 0), KEY_OF('W'));
        assert_int_equal(EDIT(workload, 'W')->state == DSDN_WORK_QUEUED, tries == 1);
    }
}

static void a_result_is_timely_up_to_the_time_of_its_bid(void **unused)
{
    (void)unused;
    PUT(auction, .workload = ID('W'), .needed_ms = 500);
    for (uint64_t late = 0; late < 2; late++) {
        const struct dsdn_row_workload w = {.workload = ID('W'),
                                            .node = ID('K'),
                                            .pricing = DSDN_PRICING_AUCTION,
                                            .price = 7,
                                            .begun_ms = READING - 500 - late};
        PUT(reputation, .node = ID('K'), .aged_ms = T(0));
        dsdn_auction_delivered(rules_context(0, 0, 0), &w);
        assert_int_equal(EDIT(reputation, 'K')->timely, !late);
        assert_int_equal(EDIT(reputation, 'K')->bad, 7 * late);
    }
}

static void a_reputation_halves_with_each_whole_month(void **unused)
{
    const uint64_t month_ms = UINT64_C(30) * 86400000;
    const uint64_t cases[][2] = {
        {month_ms - 1, UINT64_MAX}, {month_ms, INT64_MAX}, {64 * month_ms - 1, 1}, {64 * month_ms, 0}};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        PUT(reputation, .node = ID('K'), .good = UINT64_MAX, .bad = UINT64_MAX,
            .aged_ms = T(0) - cases[i][0]);
        const struct dsdn_row_reputation *r = dsdn_reputation_touch(rules_context(0, 0, 0), KEY_OF('K'));
        assert_true(r->good == cases[i][1] && r->bad == cases[i][1]);
        assert_int_equal(r->aged_ms, T(0) - cases[i][0] % month_ms);
    }
}

static void only_validators_that_were_active_before_a_challenge_vote(void **unused)
{
    static const struct {
        uint8_t status;
        uint64_t since_ms;
    } cases[] = {{DSDN_VALIDATOR_ACTIVE, 4},
                 {DSDN_VALIDATOR_ACTIVE, 5},
                 {DSDN_VALIDATOR_JAILED, 4},
                 {DSDN_VALIDATOR_CANDIDATE, 4}};
    (void)unused;
    setting("work_min", 10);
    PUT(task_dispute, .workload = ID('W'), .opened_ms = 5);
    uint64_t others = dsdn_task_vote_fee(rig.s, 5);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        PUT_SYS(validator, .id = ID('V'), .status = cases[i].status, .since_ms = cases[i].since_ms);
        assert_int_equal(dsdn_task_vote_refusal(rig.s, KEY_OF('V'), KEY_OF('W')),
                         i ? DSDN_RESULT(NOT_AUTHORISED) : DSDN_RESULT(OK));
        assert_int_equal(dsdn_task_vote_fee(rig.s, 5) - others, i ? 0 : 20);
    }
}

static void a_vote_refutes_with_a_third_of_the_power_and_a_majority(void **unused)
{
    static const struct {
        uint64_t power, wrong, right;
        bool refuted;
    } cases[] = {{9, 2, 1, true}, {10, 2, 1, false}, {9, 2, 2, false}, {9, 3, 0, true}};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        PUT(workload, .workload = ID('W'), .submitter = ID('P'), .kind = DSDN_WORK_VM,
            .state = DSDN_WORK_DONE);
        PUT(execution, .workload = ID('W'), .until_ms = READING);
        PUT(task_dispute, .workload = ID('W'), .power = cases[i].power, .wrong = cases[i].wrong,
            .right = cases[i].right);
        FIRE(task_vote_end, 'W');
        assert_int_equal(dsdn_execution_find(rig.s, KEY_OF('W')) == DSDN_NO_ROW, cases[i].refuted);
    }
}

/* ---- matrix products ---- */

static void a_factor_is_one_plain_live_chunk(void **unused)
{
    const struct dsdn_ev_workload_submitted e = {.module = KEY_OF('F'),
                                                 .input = KEY_OF('F'),
                                                 .store = KEY_OF(0),
                                                 .rows = 40,
                                                 .inner = 50,
                                                 .columns = 40};
    (void)unused;
    rig_chunk('C', 'F', 0);
    rig_replica('C', 'K', DSDN_REPLICA_LIVE);
    EDIT(chunk, 'C')->content[0] = 1;
    succeeds(dsdn_matrix_refusal(rig.s, &e));
#define NO_FACTOR(field, value) WITH(field, value, dsdn_matrix_refusal(rig.s, &e), DSDN_UNMET(MATRIX_INPUT))
    NO_FACTOR(EDIT(object, 'F')->enc, 1);
    NO_FACTOR(EDIT(object, 'F')->chunk_count, 2);
    NO_FACTOR(EDIT(chunk, 'C')->ec_n, 2);
    NO_FACTOR(EDIT(chunk, 'C')->content[0], 0);
    NO_FACTOR(EDIT(chunk, 'C')->size, 2001);
    NO_FACTOR(EDIT(chunk, 'C')->live_cnt, 0);
}

static void a_refuted_entry_lies_within_the_product(void **unused)
{
    (void)unused;
    PUT(matrix_task, .workload = ID('W'), .m = 2, .k = 5, .n = 3);
    PUT(execution, .workload = ID('W'), .until_ms = T(9));
    for (uint32_t row = 1; row <= 2; row++)
        for (uint32_t column = 2; column <= 3; column++)
            assert_int_equal(
                REDUCE(entry_refuted, 'P', 'W', .workload = KEY_OF('W'), .row = row, .column = column),
                row == 1 && column == 2 ? DSDN_UNMET(PROOF_PATH) : DSDN_UNMET(MATRIX_SHAPE));
}

static void one_result_in_twenty_causes_a_spot_check(void **unused)
{
    uint32_t checks = 0;
    (void)unused;
    setting("bench_retry_ms", 1000);
    for (uint8_t id = 1; id <= 100; id++) {
        uint8_t message[64] = {0}, seed[32];
        memset(message + 32, id, 32);
        dsdn_tagged("dsdn/keepers/5", message, sizeof message, seed);
        bool checked = dsdn_load64(seed + 8) % 20 == 0;
        PUT(device, .node = ID('K'), .issued_ms = T(0), .next_ms = T(9));
        PUT(workload, .workload = ID(id), .node = ID('K'));
        PUT(execution, .workload = ID(id));
        PUT(matrix_task, .workload = ID(id), .stage = DSDN_MATRIX_DRAWING);
        FIRE(keepers_draw, id);
        assert_int_equal(EDIT(device, 'K')->next_ms, checked ? T(1) : T(9));
        checks += checked;
    }
    assert_true(checks > 0);
}

static void half_of_the_keepers_must_confirm_and_each_counts_once(void **unused)
{
    (void)unused;
    PUT(execution, .workload = ID('W'), .until_ms = T(9));
    for (uint8_t cnt = 2; cnt <= 3; cnt++) {
        PUT(matrix_task, .workload = ID('W'), .stage = DSDN_MATRIX_COPYING,
            .keepers_len = (uint8_t)(32 * cnt));
        for (uint8_t i = 0; i < cnt; i++) memset(EDIT(matrix_task, 'W')->keepers + (size_t)32 * i, 1 + i, 32);
        for (uint8_t keeper = cnt; keeper; keeper--) {
            succeeds(REDUCE(result_held, keeper, 'W', .workload = KEY_OF('W')));
            assert_int_equal(REDUCE(result_held, keeper, 'W', .workload = KEY_OF('W')),
                             DSDN_RESULT(NO_EFFECT));
            assert_int_equal(dsdn_matrix_unheld(rig.s, KEY_OF('W')), keeper == 3);
        }
    }
}

/* ---- disputes ---- */

static void a_range_is_split_into_parts_of_65536_or_256_steps_or_one(void **unused)
{
    static const uint64_t cases[][3] = {{256, 1, 256}, {257, 256, 2}, {65536, 256, 256}, {65537, 65536, 2}};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        const struct dsdn_row_game g = {.lo = 5, .hi = 5 + cases[i][0], .moves = 2};
        assert_true(dsdn_game_part(&g) == cases[i][1] && dsdn_game_parts(&g) == cases[i][2]);
    }
}

static void only_the_challenger_picks_a_part(void **unused)
{
    (void)unused;
    PUT(execution, .workload = ID('W'));
    PUT(game, .game = ID('G'), .workload = ID('W'), .node = ID('K'), .challenger = ID('P'), .list = ID(1));
    assert_int_equal(REDUCE(bisection_move, 'K', 'G', .game = KEY_OF('G'), .pick = 1), DSDN_UNMET(GAME_TURN));
    assert_int_equal(REDUCE(bisection_move, 'P', 'G', .game = KEY_OF('G'), .pick = 1), DSDN_UNMET(GAME_LIST));
    EDIT(game, 'G')->lo = 1;
    assert_int_equal(REDUCE(bisection_move, 'P', 'G', .game = KEY_OF('G'), .pick = 1), DSDN_UNMET(GAME_TURN));
}

/* ---- scheduling ---- */

static bool has_worker(void)
{
    return dsdn_work_plan(rig.s, EDIT(workload, 'W'), T(0), NULL) != DSDN_NO_ROW;
}

static void a_program_is_light_up_to_512_mib_and_a_minute_of_cpu_time(void **unused)
{
    struct dsdn_row_workload w = {.kind = DSDN_WORK_VM, .cpu = 2, .memory_mb = 512, .steps_max = 30000000000};
    (void)unused;
    assert_false(dsdn_work_heavy(&w));
    WITH(w.memory_mb, 513, dsdn_work_heavy(&w), true);
    WITH(w.steps_max, 30000000001, dsdn_work_heavy(&w), true);
    WITH(w.steps_max, 0, dsdn_work_heavy(&w), true);
    WITH(w.gpu, 1, dsdn_work_heavy(&w), true);
}

static void only_a_storage_node_is_on_the_ring_of_workers(void **unused)
{
    (void)unused;
    EDIT(node, 'K')->role = DSDN_NODE_ROLE_VALIDATOR;
    dsdn_worker_ring(rig.s, EDIT(node, 'K'));
    assert_false(EDIT(worker, 'K')->on_ring);
}

static void a_silent_worker_falls_behind_only_if_it_had_time_to_answer(void **unused)
{
    (void)unused;
    setting("answer_ms", 30000);
    for (uint64_t ms = 999; ms <= 1000; ms++) {
        const struct dsdn_row_workload w = {.assigned_ms = T(0) - ms, .due_ms = T(0)};
        dsdn_worker_silent(rules_context(0, 0, 0), &w, KEY_OF('K'));
        assert_int_equal(EDIT(worker, 'K')->behind_ms, ms == 1000 ? T(30) : 0);
    }
    assert_true(dsdn_worker_silenced(rules_context(0, 0, 0), KEY_OF('K'), T(0)));
    assert_false(dsdn_worker_silenced(rules_context(0, 0, 0), KEY_OF('K'), T(0)));
}

static void gpu_and_matrix_work_goes_only_to_attested_workers(void **unused)
{
    (void)unused;
    for (int64_t lacking = 0; lacking < 2; lacking++) {
        setting("worker_vram_mb_min", 8 + lacking);
        assert_true(has_worker());
        WITH(EDIT(workload, 'W')->kind, DSDN_WORK_GPU, has_worker(), !lacking);
        WITH(EDIT(workload, 'W')->kind, DSDN_WORK_MATRIX, has_worker(), !lacking);
    }
    contract_since(0, DSDN_CONTRACT_RUNNING);
    assert_true(has_worker());
    WITH(EDIT(workload, 'W')->kind, DSDN_WORK_MATRIX, has_worker(), false);
    ERASE(worker, 'K');
    assert_false(has_worker());
}

static void a_worker_needs_the_disk_space_however_it_is_chosen(void **unused)
{
    (void)unused;
    rig_node('L', 'l');
    PUT(worker, .node = ID('L'), .on_ring = 1, .slots = 1);
    for (int way = 0; way < 3; way++) {
        EDIT(workload, 'W')->replicas = way == 1 ? 2 : 1;
        if (way == 2) contract_since(0, DSDN_CONTRACT_RUNNING);
        WITH(EDIT(workload, 'W')->disk_gb, 100, has_worker(), true);
        WITH(EDIT(workload, 'W')->disk_gb, 101, has_worker(), false);
    }
}

static void redundant_work_goes_to_workers_from_before_its_submission(void **unused)
{
    uint32_t nodes[2], second = rig_node('L', 'l');
    (void)unused;
    PUT(worker, .node = ID('L'), .on_ring = 1, .slots = 1);
    EDIT(workload, 'W')->replicas = 2;
    for (uint64_t late = 0; late < 2; late++) {
        WITH(EDIT(node, 'L')->status_ms, T(0) + late, has_worker(), !late);
        WITH(EDIT(worker, 'L')->joined_ms, T(0) + late, has_worker(), !late);
    }
    memset(EDIT(workload, 'W')->awaited2, 'L', 32);
    assert_true(dsdn_work_further(rig.s, 0, T(0), nodes) == 1 && nodes[0] == second);
    assert_true(dsdn_work_could_further(rig.s, 0, second, T(0)));
    assert_false(dsdn_work_could_further(rig.s, 0, 0, T(0)));
    assert_false(dsdn_work_awaits(EDIT(workload, 'W'), KEY_OF(0)));
    memset(EDIT(workload, 'W')->awaited1, 'K', 32);
    assert_true(dsdn_work_further(rig.s, 0, T(0), nodes) == 2 && nodes[0] == 0 && nodes[1] == second);
}

static void under_version_2_only_the_planned_worker_posts_a_second_result(void **unused)
{
    uint32_t nodes[2];
    (void)unused;
    rig_head()->version = DSDN_PROTOCOL(2, 0, 0);
    rig_node('L', 'l');
    PUT(worker, .node = ID('L'), .on_ring = 1, .slots = 1);
    PUT(workload, .workload = ID('W'), .submitter = ID('P'), .node = ID('M'), .state = DSDN_WORK_ASSIGNED,
        .replicas = 2);
    assert_int_equal(dsdn_work_further(rig.s, 0, T(0), nodes), 1);
    assert_int_equal(REDUCE(redundant_result_posted, nodes[0] ? 'K' : 'L', 'W', .workload = KEY_OF('W'),
                            .result = KEY_OF('R')),
                     DSDN_UNMET(NOT_PLANNED));
    succeeds(REDUCE(redundant_result_posted, nodes[0] ? 'L' : 'K', 'W', .workload = KEY_OF('W'),
                    .result = KEY_OF('R')));
}

/* ---- orders, models and bonds ---- */

static void an_order_for_one_node_meets_only_its_own_class_and_tier(void **unused)
{
    const struct dsdn_ev_order_posted foreign = {.id = KEY_OF('I'), .node = KEY_OF(0), .price = {.asset = 1}};
    struct dsdn_matches matches;
    struct dsdn_walk w;
    (void)unused;
    for (uint8_t i = 0; i < 6; i++) {
        struct dsdn_row_quote offer = {.quote = {i},
                                       .owner = ID('K'),
                                       .programs = i / 3,
                                       .tier = i % 3,
                                       .slots = 1,
                                       .hours = 1,
                                       .expiry = T(9)};
        dsdn_quote_sort(&offer);
        rig_put(dsdn_TABLE_quote, &offer);
    }
    for (uint8_t i = 0; i < 6; i++) {
        const struct dsdn_row_quote order = {.owner = ID('P'),
                                             .side = DSDN_QUOTE_ORDER,
                                             .programs = i / 3,
                                             .tier = i % 3,
                                             .slots = 9,
                                             .hours = 1};
        dsdn_book_match(rig.s, &order, KEY_OF('K'), T(0), &matches);
        assert_true(matches.cnt == 1 && matches.list[0].row == i);
        dsdn_quotes_of_side(&w, rig.s, DSDN_QUOTE_OFFER, order.programs, order.tier, 1);
        assert_int_equal(dsdn_walk_next(&w), i);
    }
    assert_int_equal(dsdn_reduce_order_posted(rules_context('P', 0, 0), &foreign), DSDN_UNMET(ASSET_UNKNOWN));
}

static void a_model_needs_no_name_but_an_account_for_its_royalties(void **unused)
{
    struct dsdn_ev_model_published e = {.id = KEY_OF('I'), .module = KEY_OF('F')};
    (void)unused;
    setting("row_fee", 0);
    ERASE(account, 'P');
    succeeds(dsdn_table_reserve(&rig.s->tables[dsdn_TABLE_model], 1, NULL));
#define PUBLISH dsdn_reduce_model_published(rules_context('P', 0, 0), &e)
    WITH(e.royalty.units, 1, PUBLISH, DSDN_UNMET(BALANCE_TOO_LOW));
    succeeds(PUBLISH);
    assert_int_equal(PUBLISH, DSDN_RESULT(NO_EFFECT));
    WITH(e.name, (struct dsdn_view)VIEW_OF("\0"), PUBLISH, DSDN_RESULT(CONFLICT));
}

static void only_the_first_receipt_of_a_workload_pays_the_royalty(void **unused)
{
    (void)unused;
    PUT(account, .account = ID('A'));
    PUT(model, .model = ID('M'), .publisher = ID('A'), .royalty = 3);
    PUT(workload, .workload = ID('W'), .submitter = ID('P'), .model = ID('M'), .receipt = ID(1),
        .escrow = 10);
    for (uint8_t first = 0; first < 2; first++) {
        dsdn_model_pay(rules_context(0, 0, 0),
                       &(struct dsdn_row_receipt){.receipt = ID(first), .workload = ID('W')});
        assert_int_equal(EDIT(account, 'A')->balance, first ? 3 : 0);
        assert_int_equal(EDIT(account, 'P')->balance, first ? 7 : 0);
    }
}

static void a_submitter_forfeits_no_more_than_its_escrow(void **unused)
{
    (void)unused;
    PUT(auction, .workload = ID('W'), .bidder = ID('P'), .bond = 10);
    EDIT(object, 'F')->deleted = 1;
    EDIT(supply, 0)->treasury = 0;
    EDIT(workload, 'W')->pricing = DSDN_PRICING_AUCTION;
    EDIT(workload, 'W')->escrow = 4;
    dsdn_auction_defaulted(rules_context(0, 0, 0), EDIT(workload, 'W'), DSDN_BLAME_EITHER);
    assert_int_equal(EDIT(supply, 0)->treasury, 4);
    assert_int_equal(EDIT(account, 'P')->balance, 10);
}

static void a_vote_cannot_be_changed_in_either_direction(void **unused)
{
    (void)unused;
    PUT(task_dispute, .workload = ID('W'), .opened_ms = 5);
    PUT_SYS(validator, .id = ID('V'), .status = DSDN_VALIDATOR_ACTIVE);
    for (uint8_t first = 0; first < 2; first++) {
        PUT(task_vote, .workload = ID('W'), .validator = ID('V'), .wrong = first);
        for (uint8_t second = 0; second < 2; second++)
            assert_int_equal(REDUCE(dispute_vote_cast, 'V', 'W', .workload = KEY_OF('W'), .wrong = second),
                             first == second ? DSDN_RESULT(NO_EFFECT) : DSDN_RESULT(CONFLICT));
    }
    assert_false(dsdn_task_dispute_precedes(rig.s, EDIT(task_dispute, 'W'), EDIT(task_dispute, 'W')));
}

static void the_root_of_a_matrix_covers_each_leaf_once(void **unused)
{
    static const uint8_t bytes[2 * DSDN_LEAF_BYTES];
    uint8_t leaves[2][32], expected[32], root[32];
    (void)unused;
    dsdn_leaf_hash(bytes, DSDN_LEAF_BYTES, leaves[0]);
    for (size_t rest = DSDN_LEAF_BYTES - 1; rest <= DSDN_LEAF_BYTES; rest++) {
        dsdn_leaf_hash(bytes, rest, leaves[1]);
        dsdn_leaves_root(leaves[0], 2, expected);
        dsdn_matrix_root(bytes, DSDN_LEAF_BYTES + rest, root);
        assert_memory_equal(root, expected, 32);
    }
}

static void a_fault_since_the_assignment_reduces_the_slash_for_silence(void **unused)
{
    (void)unused;
    setting("slash_fraud_bps", 1000);
    setting("slash_liveness_bps", 100);
    for (uint64_t since = 0; since < 2; since++) {
        uint32_t stake = PUT(stake, .beneficiary = ID('K'), .staker = ID('k'), .amount = 1000,
                             .role = DSDN_NODE_ROLE_STORAGE);
        PUT(workload, .workload = ID('W'), .submitter = ID('P'), .node = ID('K'), .state = DSDN_WORK_DONE,
            .assigned_ms = T(-5));
        PUT(execution, .workload = ID('W'), .until_ms = T(9));
        PUT(game, .game = ID('G'), .workload = ID('W'), .node = ID('K'), .operator= ID('k'), .late = 1);
        EDIT(worker, 'K')->silenced_ms = 0;
        EDIT(node, 'K')->fault1_ms = T(-5) - 1 + since;
        FIRE(turn_end, 'G');
        assert_int_equal(dsdn_stake_at(rig.s, stake)->amount, since ? 910 : 900);
    }
}

static void a_factor_is_gone_when_its_row_is(void **unused)
{
    (void)unused;
    PUT(matrix_task, .workload = ID('W'), .a_chunk = ID('C'), .b_chunk = ID('C'));
    assert_true(dsdn_matrix_inputs_gone(rig.s, KEY_OF('W')));
    rig_chunk('C', 'F', 0);
    assert_false(dsdn_matrix_inputs_gone(rig.s, KEY_OF('W')));
}

static void an_entry_outside_the_product_is_not_refuted(void **unused)
{
    static const uint8_t a[] = {1, 2}, bt[] = {3, 4}, c[16];
    static uint8_t bytes[DSDN_REFUTATION_MAX];
    const struct dsdn_matrices x = {{2, 1, 2}, a, bt, c};
    uint8_t hashes[3][32];
    const struct dsdn_matrix_roots roots = {hashes[0], hashes[1], hashes[2]};
    (void)unused;
    dsdn_matrix_root(a, sizeof a, hashes[0]);
    dsdn_matrix_root(bt, sizeof bt, hashes[1]);
    dsdn_matrix_root(c, sizeof c, hashes[2]);
    const struct dsdn_view proof = {bytes, dsdn_refutation_build(&x, 0, 0, bytes)};
    for (uint32_t i = 0; i <= 2; i++)
        for (uint32_t j = 0; j <= 2; j++)
            assert_int_equal(dsdn_refutation_judge(x.sides, &roots, i, j, proof),
                             i < 2 && j < 2 ? DSDN_ENTRY_WRONG : DSDN_ENTRY_UNPROVEN);
    assert_int_equal(dsdn_bench_opening_judge(hashes[0], hashes[1], 0, hashes[2], proof),
                     DSDN_ENTRY_UNPROVEN);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, rig_end)
    const struct CMUnitTest tests[] = {
        TEST(an_attestation_is_new_if_any_field_differs),
        TEST(each_part_of_the_score_and_each_minimum_counts),
        TEST(a_benchmark_may_take_ten_times_its_listed_time),
        TEST(a_miner_has_four_tiers_and_renews_an_unchanged_weight),
        TEST(an_offer_is_checked_up_to_its_limits),
        TEST(a_waiting_order_trades_only_while_both_parties_may),
        TEST(only_a_feasible_workload_that_fails_shortens_its_contract),
        TEST(a_contract_ends_with_its_last_window),
        TEST(work_in_a_contract_cannot_name_a_model),
        TEST(a_contract_makes_one_receipt_at_a_time),
        TEST(an_auction_reopens_only_if_a_round_ends_before_the_deadline),
        TEST(a_refuted_result_is_auctioned_again_until_the_third_try),
        TEST(a_result_is_timely_up_to_the_time_of_its_bid),
        TEST(a_reputation_halves_with_each_whole_month),
        TEST(only_validators_that_were_active_before_a_challenge_vote),
        TEST(a_vote_refutes_with_a_third_of_the_power_and_a_majority),
        TEST(a_factor_is_one_plain_live_chunk),
        TEST(a_refuted_entry_lies_within_the_product),
        TEST(one_result_in_twenty_causes_a_spot_check),
        TEST(half_of_the_keepers_must_confirm_and_each_counts_once),
        TEST(a_range_is_split_into_parts_of_65536_or_256_steps_or_one),
        TEST(only_the_challenger_picks_a_part),
        TEST(a_program_is_light_up_to_512_mib_and_a_minute_of_cpu_time),
        TEST(only_a_storage_node_is_on_the_ring_of_workers),
        TEST(a_silent_worker_falls_behind_only_if_it_had_time_to_answer),
        TEST(gpu_and_matrix_work_goes_only_to_attested_workers),
        TEST(a_worker_needs_the_disk_space_however_it_is_chosen),
        TEST(redundant_work_goes_to_workers_from_before_its_submission),
        TEST(under_version_2_only_the_planned_worker_posts_a_second_result),
        TEST(an_order_for_one_node_meets_only_its_own_class_and_tier),
        TEST(a_model_needs_no_name_but_an_account_for_its_royalties),
        TEST(only_the_first_receipt_of_a_workload_pays_the_royalty),
        TEST(a_submitter_forfeits_no_more_than_its_escrow),
        TEST(a_vote_cannot_be_changed_in_either_direction),
        TEST(the_root_of_a_matrix_covers_each_leaf_once),
        TEST(a_fault_since_the_assignment_reduces_the_slash_for_silence),
        TEST(a_factor_is_gone_when_its_row_is),
        TEST(an_entry_outside_the_product_is_not_refuted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
