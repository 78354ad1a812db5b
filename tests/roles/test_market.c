/* Auctions, reputation, models and disputes by vote (docs/rules/market.md).  The supply is checked after every step. */
#include "tests/support/rent_util.h"

#include "roles/market/effects.h"
#include "roles/work/queries.h"
#include "views/reports/account.h"

enum { NODE_1 = NODE_0 + 1, NODE_2 = NODE_0 + 2, VOTER_0 = 8, VOTERS = 6 };
enum { BID_MS = 60000, NEEDED_MS = 10000, HOUR_MS = 3600000, ESCROW = 2000, BOND = 150, FUNDS = 10000, VOTE_FEE = 2 * VOTERS * 10 };
#define STAKE          (100 * TOKEN)
#define CHALLENGE_BOND (100 * TOKEN)
#define MONTH_MS       (720ull * HOUR_MS)

static struct chain chain;
static struct file program;
static uint8_t module[32], name[32], key[32];
static const uint8_t zero[32], hash[32] = {7};

/* CAROL submits BOB's program.  Each node's key has FUNDS for bonds, and ALICE has staked on NODE_0. */
static int open_market(uint8_t version)
{
    struct dsdn_sign_key keys[VOTERS];
    struct dsdn_rec_validator_entry validators[VOTERS];
    for (int i = 0; i < VOTERS; i++) {
        keys[i] = key_of((uint8_t)(VOTER_0 + i));
        validators[i] = (struct dsdn_rec_validator_entry){.id = keys[i].public_key, .stake = {0, 50000 * TOKEN}};
    }
    rent_open(&chain, (struct chain_options){.version = version, .validators = validators, .validator_cnt = VOTERS});
    chain_set(&chain, "clock_step_ms", 315360000000);
    chain_set(&chain, "receipt_min", 10);
    chain_set(&chain, "row_fee", 0);
    chain_set(&chain, "storage_price", 0);
    chain_set(&chain, "work_min", 10);
    rent_workers(&chain);
    for (int node = NODE_0; node <= NODE_2; node++) gives(OK, chain_transfer(&chain, DAVE, key_bytes(&chain, node), FUNDS));
    gives(OK, chain_deposit(&chain, ALICE, key_bytes(&chain, NODE_0), 1, STAKE));
    file_make(&program, BOB, 1);
    gives(OK, file_declare(&chain, &program, 3));
    dsdn_object_key(key_bytes(&chain, BOB), program.id, module);
    return 0;
}

static int begin(void **unused)
{
    return (void)unused, open_market(5);
}

static int begin_at_6(void **unused)
{
    return (void)unused, open_market(6);
}

static int end(void **unused)
{
    (void)unused;
    chain_close(&chain);
    return 0;
}

static void pass(uint64_t ms)
{
    chain_at(&chain, chain.time_ms + ms);
}

static struct dsdn_ev_workload_submitted task(uint8_t kind)
{
    name[0]++;
    dsdn_work_key(key_bytes(&chain, CAROL), name, key);
    return (struct dsdn_ev_workload_submitted){.workload = name, .kind = kind, .module = module, .input = zero, .store = zero,
                                               .program = kind == DSDN_WORK_WASM ? hash : zero, .input_hash = hash,
                                               .state_root_before = hash, .steps_max = 1000, .cpu = 1, .memory_mb = 64,
                                               .deadline = chain.time_ms + 24 * HOUR_MS, .max_fee = {0, ESCROW},
                                               .pricing = DSDN_PRICING_AUCTION};
}

static dsdn_outcome submit(struct dsdn_ev_workload_submitted e)
{
    return chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e);
}

static const struct dsdn_row_workload *work(void)
{
    return dsdn_workload_at(chain_state(&chain), dsdn_workload_find(chain_state(&chain), key));
}

static const struct dsdn_row_auction *auction(void)
{
    return dsdn_auction_of(chain_state(&chain), key);
}

static struct dsdn_row_reputation record(int node)
{
    return *dsdn_reputation_at(chain_state(&chain), dsdn_reputation_find(chain_state(&chain), key_bytes(&chain, node)));
}

static void give_record(int node, uint64_t good)
{
    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_reputation], 1, NULL), 0);
    struct dsdn_row_reputation *r = dsdn_reputation_edit(s, dsdn_reputation_insert(s, key_bytes(&chain, node)));
    r->good = good;
    r->aged_ms = chain.time_ms;
    dsdn_state_settle(s);
}

static dsdn_outcome bid_for(int node, uint64_t price, uint64_t needed_ms)
{
    return chain_event(&chain, node, dsdn_EVENT_bid_placed, &(struct dsdn_ev_bid_placed){key, {0, price}, needed_ms});
}

static dsdn_outcome bid(int node, uint64_t price)
{
    return bid_for(node, price, NEEDED_MS);
}

static void win(int node, uint64_t price)
{
    gives(OK, bid(node, price));
    pass(BID_MS);
    assert_memory_equal(work()->node, key_bytes(&chain, node), 32);
}

static void deliver(int node, uint64_t after_ms)
{
    const struct dsdn_ev_execution_committed e = {key, hash, hash, hash, hash, work()->kind == DSDN_WORK_WASM ? hash : zero, 1, 2, 1};
    pass(after_ms);
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &e));
}

static void bill(int node)
{
    const struct dsdn_ev_usage_proof_submitted e = {key, work()->assigned_ms, work()->done_ms, 2, 0, 0, 0};
    gives(OK, chain_event(&chain, node, dsdn_EVENT_usage_proof_submitted, &e));
    uint32_t receipt = receipt_of(&chain, node, DSDN_RECEIPT_OPEN);
    receipt_sign(&chain, receipt);
    gives(OK, receipt_claim(&chain, node, receipt, NULL));
}

static uint64_t spent(void)
{
    return 1000 * TOKEN - chain_balance(&chain, CAROL);
}

static uint64_t earned(void)
{
    return chain_balance(&chain, ALICE) - (1000 * TOKEN - STAKE);
}

static uint32_t rows(uint32_t table)
{
    return chain_state(&chain)->tables[table].live_cnt;
}

static void the_second_of_three_bids_wins(void **unused)
{
    (void)unused;
    give_record(NODE_1, 800 * TOKEN);
    give_record(NODE_2, UINT64_MAX);
    gives(OK, submit(task(DSDN_WORK_WASM)));
    assert_int_equal(dsdn_work_plan(chain_state(&chain), work(), chain.time_ms, NULL), DSDN_NO_ROW);
    gives(OK, bid(NODE_0, 1000));
    assert_int_equal(auction()->score, 1500);
    assert_int_equal(chain_balance(&chain, NODE_0), FUNDS - BOND);
    gives(OK, bid(NODE_2, 1400));
    assert_int_equal(auction()->score, 1400);
    assert_int_equal(chain_balance(&chain, NODE_0), FUNDS);
    assert_int_equal(chain_balance(&chain, NODE_2), FUNDS - 100);
    gives(OK, bid(NODE_1, 1200));
    assert_int_equal(auction()->score, 1320);
    assert_int_equal(auction()->bond, 110);
    pass(BID_MS);
    assert_memory_equal(work()->node, key_bytes(&chain, NODE_1), 32);
    assert_int_equal(work()->price, 1200);
    assert_int_equal(work()->due_ms, chain.time_ms + 2 * NEEDED_MS);
    for (int node = NODE_0; node <= NODE_2; node++) assert_int_equal(record(node).leading, 0);
    gives(NO(AUCTION_CLOSED), bid(NODE_0, 10));
}

static void the_ceiling_is_the_highest_price_that_leads(void **unused)
{
    (void)unused;
    give_record(NODE_1, 333 * TOKEN);
    gives(OK, submit(task(DSDN_WORK_WASM)));
    for (int turn = 0; turn < 20; turn++) {
        int node = NODE_0 + turn % 2;
        uint32_t reputation = dsdn_reputation(chain_state(&chain), key_bytes(&chain, node), chain.time_ms);
        uint64_t ceiling = dsdn_bid_ceiling(chain_state(&chain), auction(), reputation);
        gives(ceiling < ESCROW ? NO(BID_BEATEN) : NO(BID_RANGE), bid(node, ceiling + 1));
        gives(OK, bid(node, ceiling));
    }
}

static void malformed_tasks_and_bids_hold_nothing(void **unused)
{
    (void)unused;
#define WRONG(code, change)                                          \
    do {                                                             \
        struct dsdn_ev_workload_submitted e = task(DSDN_WORK_WASM); \
        change;                                                      \
        gives(NO(code), submit(e));                                  \
    } while (0)
    WRONG(WORKLOAD_SHAPE, e.replicas = 2);
    WRONG(WORKLOAD_SHAPE, e.contract = hash);
    WRONG(WORKLOAD_SHAPE, e.pricing = DSDN_PRICING_CONTRACT);
    WRONG(WORKLOAD_SHAPE, e.inner = 1);
    WRONG(WORKLOAD_DEADLINE, e.deadline = chain.time_ms + BID_MS);
    WRONG(MODEL_UNKNOWN, e.model = hash);
    WRONG(REWARD_TOO_SMALL, e.max_fee.units = 9);
    gives(NO(WORKLOAD_UNKNOWN), bid(NODE_0, 100));
    assert_int_equal(spent(), 0);

    gives(OK, submit(task(DSDN_WORK_WASM)));
    gives(NO(NODE_UNKNOWN), bid(DAVE, 100));
    gives(NO(BID_RANGE), bid(NODE_0, 9));
    gives(NO(BID_RANGE), bid_for(NODE_0, 100, 0));
    gives(NO(BID_RANGE), bid_for(NODE_0, 100, 24 * HOUR_MS - BID_MS + 1));
    gives(NO(BID_RANGE), bid_for(NODE_0, 100, UINT64_MAX));
    gives(OK, bid_for(NODE_0, 100, 24 * HOUR_MS - BID_MS));
    gives(DSDN_RESULT(NO_EFFECT), bid_for(NODE_0, 100, 24 * HOUR_MS - BID_MS));

    struct dsdn_ev_workload_submitted dear = task(DSDN_WORK_WASM);
    dear.max_fee.units = TOKEN;
    gives(OK, submit(dear));
    gives(NO(BALANCE_TOO_LOW), bid(NODE_1, 100));
    chain_set(&chain, "market_listed", 1);
    gives(NO(MARKET_UNLISTED), bid(NODE_1, 100));
    gives(NO(MARKET_UNLISTED), submit(task(DSDN_WORK_WASM)));
}

static void a_node_leads_no_more_auctions_than_it_has_room_for(void **unused)
{
    (void)unused;
    struct dsdn_ev_worker_declared small = rent_worker(&chain, NODE_0);
    small.slots = 1;
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_worker_declared, &small));
    for (uint32_t i = 0; i < DSDN_WORK_QUEUE; i++) {
        gives(OK, submit(task(DSDN_WORK_WASM)));
        gives(OK, bid(NODE_0, 100));
    }
    gives(OK, bid(NODE_0, 90));
    gives(OK, submit(task(DSDN_WORK_WASM)));
    gives(NO(BIDDER_UNSUITED), bid(NODE_0, 100));
}

static void a_receipt_of_1001_splits_into_850_100_and_51(void **unused)
{
    (void)unused;
    gives(OK, submit(task(DSDN_WORK_WASM)));
    win(NODE_0, 1001);
    deliver(NODE_0, NEEDED_MS);
    bill(NODE_0);
    const struct dsdn_row_supply before = *chain_supply(&chain);
    assert_int_equal(spent(), ESCROW);
    pass(HOUR_MS + 1);
    assert_int_equal(spent(), 1001);
    assert_int_equal(earned(), 850);
    assert_int_equal(chain_supply(&chain)->shared - before.shared, 100);
    assert_int_equal(chain_supply(&chain)->burned - before.burned, 51);
    assert_int_equal(chain_supply(&chain)->treasury, before.treasury);
    assert_int_equal(chain_balance(&chain, NODE_0), FUNDS);
    assert_int_equal(record(NODE_0).good, 1001);
    assert_int_equal(record(NODE_0).timely, 1);
    assert_null(auction());
}

static void a_late_result_is_paid_but_counts_against_the_node(void **unused)
{
    (void)unused;
    gives(OK, submit(task(DSDN_WORK_WASM)));
    win(NODE_0, 1000);
    deliver(NODE_0, NEEDED_MS + 1);
    pass(HOUR_MS + 1);
    assert_int_equal(spent(), 1000); /* the price waits for its receipt */
    bill(NODE_0);
    pass(HOUR_MS);
    assert_int_equal(earned(), 850);
    assert_int_equal(record(NODE_0).bad, 1000);
    assert_int_equal(record(NODE_0).results, 1);
    assert_int_equal(record(NODE_0).timely, 0);
}

static void three_defaults_cost_three_bonds_and_refund_the_task(void **unused)
{
    (void)unused;
    uint64_t treasury = chain_supply(&chain)->treasury;
    gives(OK, submit(task(DSDN_WORK_WASM)));
    win(NODE_0, 1000);
    pass(2 * NEEDED_MS);
    gives(NO(BIDDER_UNSUITED), bid(NODE_0, 1000));
    win(NODE_1, 1000);
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_failed, &(struct dsdn_ev_workload_failed){key, 1}));
    win(NODE_2, 1000);
    pass(2 * NEEDED_MS);
    assert_int_equal(work()->state, DSDN_WORK_FAILED);
    assert_null(auction());
    assert_int_equal(spent(), 0);
    assert_int_equal(chain_supply(&chain)->treasury - treasury, 3 * BOND);
    for (int node = NODE_0; node <= NODE_2; node++) assert_int_equal(record(node).bad, 1000);
}

static void an_impossible_task_costs_its_submitter_as_much_as_the_winners(void **unused)
{
    (void)unused;
    uint64_t lost = 0;
    gives(OK, submit(task(DSDN_WORK_WASM)));
    for (int node = NODE_0; node <= NODE_2; node++) {
        win(node, 10);
        gives(OK, chain_event(&chain, node, dsdn_EVENT_workload_failed, &(struct dsdn_ev_workload_failed){key, 1}));
        lost += FUNDS - chain_balance(&chain, node);
    }
    assert_int_equal(work()->state, DSDN_WORK_FAILED);
    assert_int_equal(lost, BOND + 138 + 128); /* the escrow shrinks */
    assert_int_equal(spent(), lost);
}

static void a_winner_cannot_outlast_the_row_of_its_task(void **unused)
{
    (void)unused;
    struct dsdn_ev_workload_submitted e = task(DSDN_WORK_WASM);
    e.deadline = chain.time_ms + MONTH_MS;
    gives(OK, submit(e));
    gives(OK, bid_for(NODE_0, 1000, MONTH_MS - BID_MS));
    pass(BID_MS + 1);
    chain_at(&chain, e.deadline);
    pass(1);
    assert_int_equal(work()->state, DSDN_WORK_FAILED);
    assert_int_equal(chain_balance(&chain, NODE_0), FUNDS - BOND);
    assert_int_equal(spent(), 0);
}

static void an_auction_that_is_not_awarded_returns_everything(void **unused)
{
    (void)unused;
    gives(OK, submit(task(DSDN_WORK_VM)));
    pass(BID_MS);
    assert_int_equal(work()->state, DSDN_WORK_FAILED);

    gives(OK, submit(task(DSDN_WORK_VM)));
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_cancelled, &(struct dsdn_ev_workload_cancelled){key}));

    gives(OK, submit(task(DSDN_WORK_VM)));
    gives(OK, bid(NODE_0, 1000));
    pass(25 * HOUR_MS);
    assert_int_equal(work()->state, DSDN_WORK_FAILED);
    assert_int_equal(spent(), 0);
    assert_int_equal(chain_balance(&chain, NODE_0), FUNDS);
    assert_int_equal(record(NODE_0).leading, 0);
    assert_int_equal(rows(dsdn_TABLE_auction), 0);
}

static void a_submitter_cannot_rescue_its_shill(void **unused)
{
    (void)unused;
    gives(OK, submit(task(DSDN_WORK_WASM)));
    gives(OK, bid(NODE_0, 1000));
    gives(NO(WORKLOAD_STATE), chain_event(&chain, CAROL, dsdn_EVENT_workload_cancelled, &(struct dsdn_ev_workload_cancelled){key}));
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){.target = program.id}));
    pass(BID_MS);
    pass(2 * NEEDED_MS);
    assert_int_equal(work()->state, DSDN_WORK_FAILED);
    assert_int_equal(spent(), BOND);
    assert_int_equal(chain_balance(&chain, NODE_0), FUNDS);
    assert_int_equal(record(NODE_0).bad, 0);
}

static void reputation_halves_each_month(void **unused)
{
    (void)unused;
    const struct dsdn_state *s = chain_state(&chain);
    const uint8_t *node = key_bytes(&chain, NODE_0);
    assert_int_equal(dsdn_reputation(s, node, chain.time_ms), 5000);
    assert_int_equal(dsdn_reputation_from(800 * TOKEN, 200 * TOKEN), 5000);
    assert_int_equal(dsdn_reputation_from(0, UINT64_MAX), 0);
    give_record(NODE_0, 800 * TOKEN);
    assert_int_equal(dsdn_reputation(s, node, chain.time_ms + MONTH_MS - 1), 9000);
    assert_int_equal(dsdn_reputation(s, node, chain.time_ms + MONTH_MS), 8333);
    assert_int_equal(dsdn_reputation(s, node, chain.time_ms + 64 * MONTH_MS), 5000);

    pass(MONTH_MS + HOUR_MS); /* a change does not restart the month */
    gives(OK, submit(task(DSDN_WORK_WASM)));
    gives(OK, bid(NODE_0, 1000));
    assert_int_equal(dsdn_reputation(s, node, chain.time_ms + MONTH_MS - HOUR_MS), 7500);
}

static void a_model_earns_only_from_paid_inferences(void **unused)
{
    (void)unused;
    uint8_t model[32];
    struct dsdn_ev_model_published published = {hash, module, {0, 300}, {(const uint8_t *)"digits", 6}};
    gives(DSDN_RESULT(NOT_AUTHORISED), chain_event(&chain, DAVE, dsdn_EVENT_model_published, &published));
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_model_published, &published));
    gives(DSDN_RESULT(NO_EFFECT), chain_event(&chain, BOB, dsdn_EVENT_model_published, &published));
    struct dsdn_ev_model_published others[] = {published, published, published};
    others[0].module = hash;
    others[1].name.len--;
    others[2].name.bytes = (const uint8_t *)"digitz";
    for (int i = 0; i < 3; i++)
        gives(DSDN_RESULT(CONFLICT), chain_event(&chain, BOB, dsdn_EVENT_model_published, &others[i]));
    published.royalty.units++;
    gives(DSDN_RESULT(CONFLICT), chain_event(&chain, BOB, dsdn_EVENT_model_published, &published));
    dsdn_model_key(key_bytes(&chain, BOB), hash, model);

    for (int paid = 0; paid < 2; paid++) {
        struct dsdn_ev_workload_submitted e = task(DSDN_WORK_WASM);
        e.model = model;
        gives(OK, submit(e));
        gives(NO(BID_RANGE), bid(NODE_0, ESCROW - 299));
        if (!paid) pass(BID_MS);
    }
    win(NODE_0, 1000);
    deliver(NODE_0, 1);
    bill(NODE_0);
    pass(HOUR_MS + 1);
    assert_int_equal(spent(), 1300);
    assert_int_equal(chain_balance(&chain, BOB), 1000 * TOKEN + 300);
    assert_int_equal(dsdn_model_at(chain_state(&chain), dsdn_model_find(chain_state(&chain), model))->inferences, 1);
}

/* ---- votes ---- */

static dsdn_outcome challenge(int by)
{
    return chain_event(&chain, by, dsdn_EVENT_task_challenged, &(struct dsdn_ev_task_challenged){key});
}

static dsdn_outcome vote(int by, uint8_t wrong)
{
    return chain_event(&chain, by, dsdn_EVENT_dispute_vote_cast, &(struct dsdn_ev_dispute_vote_cast){key, wrong});
}

/* The claim becomes due during the vote, and has to wait for it. */
static void dispute(int wrong, int right)
{
    gives(OK, submit(task(DSDN_WORK_VM)));
    win(NODE_0, 1000);
    deliver(NODE_0, 1);
    bill(NODE_0);
    pass(HOUR_MS / 2);
    gives(NO(TASK_UNDISPUTED), vote(VOTER_0, 1));
    gives(DSDN_RESULT(NOT_AUTHORISED), challenge(DAVE));
    gives(OK, challenge(CAROL));
    gives(DSDN_RESULT(NO_EFFECT), challenge(CAROL));
    gives(DSDN_RESULT(NOT_AUTHORISED), vote(DAVE, 1));
    for (int i = 0; i < wrong + right; i++) gives(OK, vote(VOTER_0 + i, i < wrong));
    gives(DSDN_RESULT(NO_EFFECT), vote(VOTER_0, wrong != 0));
    gives(DSDN_RESULT(CONFLICT), vote(VOTER_0, wrong == 0));
    pass(HOUR_MS - 1);
    assert_int_equal(spent(), ESCROW + CHALLENGE_BOND);
    const struct account_totals buyer = account_totals(chain_state(&chain), key_bytes(&chain, CAROL), chain.time_ms);
    assert_int_equal(buyer.workload_fees, work()->escrow);
    assert_int_equal(buyer.bonds, CHALLENGE_BOND);
    assert_int_equal(buyer.total, buyer.spendable + buyer.workload_fees + buyer.bonds);
    assert_true(buyer.workload_fees > 0);
    assert_int_equal(account_totals(chain_state(&chain), key_bytes(&chain, NODE_0), chain.time_ms).bonds, BOND);
    assert_int_equal(earned(), 0);
    pass(1);
    pass(1); /* the claim waits until the votes are counted */
    assert_int_equal(rows(dsdn_TABLE_task_dispute) + rows(dsdn_TABLE_task_vote), 0);
    gives(NO(RESULT_FINAL), challenge(CAROL));
}

static void a_third_of_the_power_refutes_a_result(void **unused)
{
    (void)unused;
    dispute(2, 0);
    assert_int_equal(dsdn_stake_of(chain_state(&chain), key_bytes(&chain, NODE_0), key_bytes(&chain, ALICE), 1), 95 * TOKEN);
    assert_int_equal(chain_balance(&chain, NODE_0), FUNDS - BOND);
    assert_int_equal(earned(), 0);
    assert_int_equal(work()->escrow, ESCROW);
    assert_int_equal(auction()->stage, DSDN_AUCTION_OPEN);
    pass(BID_MS);
    assert_int_equal(spent(), 3); /* one try at a Linux program */
}

static void from_version_6_a_refuted_linux_program_costs_no_stake(void **unused)
{
    (void)unused;
    dispute(2, 0);
    assert_int_equal(dsdn_stake_of(chain_state(&chain), key_bytes(&chain, NODE_0), key_bytes(&chain, ALICE), 1), STAKE);
    assert_int_equal(earned(), 0);
}

static void a_false_challenge_costs_a_twentieth_of_the_bond(void **unused)
{
    (void)unused;
    dispute(1, 2);
    assert_int_equal(spent(), 1000 + CHALLENGE_BOND / 20 + VOTE_FEE);
    assert_int_equal(earned(), 850 + CHALLENGE_BOND / 20);
    assert_int_equal(chain_balance(&chain, NODE_0), FUNDS);
}

static void a_tie_pays_the_node_and_costs_only_the_fee(void **unused)
{
    (void)unused;
    dispute(3, 3);
    assert_int_equal(spent(), 1000 + VOTE_FEE);
    assert_int_equal(earned(), 850);
}

static void so_does_a_vote_without_a_quorum(void **unused)
{
    (void)unused;
    dispute(1, 0);
    assert_int_equal(spent(), 1000 + VOTE_FEE);
    assert_int_equal(earned(), 850);
}

static void validators_run_the_dearest_task_first_and_then_the_oldest(void **unused)
{
    (void)unused;
    const struct dsdn_state *s = chain_state(&chain);
    struct dsdn_row_task_dispute d[3];
    for (int i = 0; i < 3; i++) {
        gives(OK, submit(task(DSDN_WORK_VM)));
        win(NODE_0, i < 2 ? 10 : 1000);
        deliver(NODE_0, 1);
        gives(OK, challenge(CAROL));
        d[i] = *dsdn_task_dispute_at(s, dsdn_task_dispute_find(s, key));
    }
    assert_true(dsdn_task_dispute_precedes(s, &d[2], &d[0]) && !dsdn_task_dispute_precedes(s, &d[0], &d[2]));
    assert_true(dsdn_task_dispute_precedes(s, &d[0], &d[1]) && !dsdn_task_dispute_precedes(s, &d[1], &d[0]));
}

static void each_kind_has_one_way_of_dispute(void **unused)
{
    (void)unused;
    const struct dsdn_ev_challenge_opened game = {hash, key, 1, {0, CHALLENGE_BOND}};
    gives(OK, submit(task(DSDN_WORK_WASM)));
    win(NODE_0, 1000);
    deliver(NODE_0, 1);
    gives(NO(WORKLOAD_KIND), challenge(CAROL));
    gives(OK, submit(task(DSDN_WORK_VM)));
    win(NODE_0, 1000);
    deliver(NODE_0, 1);
    gives(NO(WORKLOAD_KIND), chain_event(&chain, CAROL, dsdn_EVENT_challenge_opened, &game));
}

static void a_bid_may_use_all_capacity_funds_and_time(void **unused)
{
    (void)unused;
    struct dsdn_state *s = chain_state(&chain);
    const uint8_t *node = key_bytes(&chain, NODE_0);
    uint32_t row = dsdn_node_find(s, node);
    for (int excess = 2; excess >= 0; excess--) {
        struct dsdn_ev_workload_submitted e = task(DSDN_WORK_VM);
        e.disk_gb = (uint32_t)dsdn_node_at(s, row)->capacity_gb + (excess == 2);
        e.max_fee.units = 133346 + (excess == 1); /* the largest escrow whose bond is FUNDS */
        gives(OK, submit(e));
        gives(excess == 2 ? NO(BIDDER_UNSUITED) : excess ? NO(BALANCE_TOO_LOW) : OK, bid(NODE_0, 1000));
    }
    gives(NO(BID_BEATEN), bid_for(NODE_0, 1000, NEEDED_MS - 1));
    gives(NO(BID_BEATEN), bid(NODE_0, 991));
    gives(OK, bid(NODE_0, 990)); /* with the bond that it has given */

    const struct dsdn_ev_bid_placed last = {.workload = key, .price = {0, 10}, .needed_ms = 1};
    uint64_t closes_ms = auction()->closes_ms;
    gives(OK, dsdn_bid_refusal(s, node, &last, chain.time_ms, closes_ms - 1));
    gives(NO(AUCTION_CLOSED), dsdn_bid_refusal(s, node, &last, chain.time_ms, closes_ms));
    dsdn_node_edit(s, row)->binding_expiry = 1;
    gives(NO(BIDDER_UNSUITED), dsdn_bid_refusal(s, node, &last, chain.time_ms, closes_ms - 1));
}

static void a_new_round_needs_more_time_than_the_bidding_takes(void **unused)
{
    (void)unused;
    for (uint64_t spare_ms = 0; spare_ms < 2; spare_ms++) {
        struct dsdn_ev_workload_submitted e = task(DSDN_WORK_WASM);
        e.deadline = chain.time_ms + 2 * BID_MS + spare_ms;
        gives(OK, submit(e));
        gives(OK, bid_for(NODE_0, 1000, BID_MS - 5));
        pass(BID_MS);
        assert_int_equal(work()->due_ms, e.deadline);
        gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_workload_failed,
                              &(struct dsdn_ev_workload_failed){key, 1}));
        assert_int_equal(work()->state, spare_ms ? DSDN_WORK_QUEUED : DSDN_WORK_FAILED);
        assert_int_equal(work()->price, spare_ms ? 0 : 1000);
    }
}

static void a_challenge_needs_its_bond_and_a_voter_an_earlier_seat(void **unused)
{
    (void)unused;
    struct dsdn_state *s = chain_state(&chain);
    gives(OK, submit(task(DSDN_WORK_VM)));
    win(NODE_0, 1000);
    deliver(NODE_0, 1);
    for (int i = 0; i < 2; i++)
        dsdn_sys_validator_edit(s, dsdn_sys_validator_find(s, key_bytes(&chain, VOTER_0 + i)))->since_ms =
            chain.time_ms - (uint64_t)i;
    chain_set(&chain, "challenge_bond", (int64_t)chain_balance(&chain, CAROL) + 1);
    gives(NO(BALANCE_TOO_LOW), challenge(CAROL));
    chain_set(&chain, "challenge_bond", (int64_t)chain_balance(&chain, CAROL));
    gives(OK, challenge(CAROL));
    gives(DSDN_RESULT(NOT_AUTHORISED), vote(VOTER_0, 1));
    gives(OK, vote(VOTER_0 + 1, 1));
    assert_int_equal(dsdn_task_dispute_at(s, dsdn_task_dispute_find(s, key))->power,
                     50000 * TOKEN * (VOTERS - 1));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(the_second_of_three_bids_wins),
        TEST(the_ceiling_is_the_highest_price_that_leads),
        TEST(malformed_tasks_and_bids_hold_nothing),
        TEST(a_node_leads_no_more_auctions_than_it_has_room_for),
        TEST(a_receipt_of_1001_splits_into_850_100_and_51),
        TEST(a_late_result_is_paid_but_counts_against_the_node),
        TEST(three_defaults_cost_three_bonds_and_refund_the_task),
        TEST(an_impossible_task_costs_its_submitter_as_much_as_the_winners),
        TEST(a_winner_cannot_outlast_the_row_of_its_task),
        TEST(an_auction_that_is_not_awarded_returns_everything),
        TEST(a_submitter_cannot_rescue_its_shill),
        TEST(reputation_halves_each_month),
        TEST(a_model_earns_only_from_paid_inferences),
        TEST(a_third_of_the_power_refutes_a_result),
        cmocka_unit_test_setup_teardown(from_version_6_a_refuted_linux_program_costs_no_stake, begin_at_6, end),
        TEST(a_false_challenge_costs_a_twentieth_of_the_bond),
        TEST(a_tie_pays_the_node_and_costs_only_the_fee),
        TEST(so_does_a_vote_without_a_quorum),
        TEST(validators_run_the_dearest_task_first_and_then_the_oldest),
        TEST(each_kind_has_one_way_of_dispute),
        TEST(a_bid_may_use_all_capacity_funds_and_time),
        TEST(a_new_round_needs_more_time_than_the_bidding_takes),
        TEST(a_challenge_needs_its_bond_and_a_voter_an_earlier_seat),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
