/* A node bids by its operator's policy, runs what it wins, and says why it does not bid. */
#include "roles/protocol.h"
#include "tests/support/node_hosts.h"

#include "roles/market/queries.h"

enum { TARIFF = STEPS_MAX, FEE = 4 * TARIFF, BOND = FEE * 3 / 40, BID_MS = 10000, STEP_MS = 600000 };

static void open_market(void)
{
    rent_version = DSDN_PROTOCOL_NEWEST >> 32;
    begin();
    chain_set(&chain, "bid_ms", BID_MS);
    chain_set(&chain, "work_min", 1);
}

static void open_bidder(struct host *h, int node, uint32_t slots, struct dsdn_node_bid_policy policy)
{
    host_open(h, node, 1, false, true, false);
    dsdn_node_free(h->node);
    h->options.computes = slots;
    h->options.programs = true;
    h->options.bid = policy;
    h->node = dsdn_node_new(&h->options);
    assert_non_null(h->node);
}

struct task {
    uint64_t fee, time_ms;
    uint32_t memory_mb;
    bool linux_program;
};

static void auction(uint8_t key[32], struct task t)
{
    uint8_t name[32] = {2};
    struct dsdn_workload w = {.module = module};
    struct dsdn_workload_ids ids;
    dsdn_store32(name + 1, orders++);
    assert_int_equal(dsdn_workload_load(&w, &ids, &error), 0);
    dsdn_workload_end(&w);
    const struct dsdn_ev_workload_submitted e = {.workload = name,
                                                 .kind = t.linux_program ? DSDN_WORK_VM : DSDN_WORK_WASM,
                                                 .module = module_object,
                                                 .input = zero,
                                                 .store = zero,
                                                 .program = t.linux_program ? zero : ids.program,
                                                 .input_hash = ids.input_hash,
                                                 .state_root_before = ids.state_root,
                                                 .steps_max = STEPS_MAX,
                                                 .cpu = 1,
                                                 .memory_mb = t.memory_mb ? t.memory_mb : 64,
                                                 .deadline = chain.time_ms + (t.time_ms ? t.time_ms : 10000000),
                                                 .max_fee = {0, t.fee ? t.fee : FEE},
                                                 .pricing = DSDN_PRICING_AUCTION};
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
    dsdn_work_key(key_bytes(&chain, CAROL), name, key);
}

/* Each node sees what the one before it did, so no event may be rejected. */
static void take_turns(struct host *hosts, int cnt, int rounds)
{
    for (int i = 0; i < cnt * rounds; i++) {
        host_turn(&hosts[i % cnt], 0);
        batch(hosts, cnt);
    }
}

static void the_cheaper_node_wins_with_one_bid_and_gets_its_price(void **unused)
{
    (void)unused;
    struct host hosts[2];
    uint8_t key[32];
    open_market();
    open_bidder(&hosts[0], NODE_0, 1, (struct dsdn_node_bid_policy){150, TOKEN, false});
    open_bidder(&hosts[1], NODE_0 + 1, 1, (struct dsdn_node_bid_policy){80, TOKEN, false});
    take_turns(hosts, 2, 2);
    auction(key, (struct task){0});
    take_turns(hosts, 2, 3);
    assert_int_equal(dsdn_auction_of(chain_state(&chain), key)->bids, 2);
    assert_int_equal(dsdn_node_bids(hosts[0].node).hold, DSDN_BID_TOO_CHEAP);
    assert_int_equal(dsdn_node_bids(hosts[1].node).leading, 1);
    assert_int_equal(dsdn_node_bids(hosts[1].node).bonds, BOND);

    take_turns(hosts, 2, 10);
    const struct dsdn_state *s = chain_state(&chain);
    uint32_t receipt = dsdn_receipt_find(s, work(key)->receipt);
    assert_int_not_equal(receipt, DSDN_NO_ROW);
    assert_memory_equal(dsdn_receipt_at(s, receipt)->node, key_bytes(&chain, NODE_0 + 1), 32);
    assert_int_equal(dsdn_receipt_at(s, receipt)->reward, TARIFF / 100 * 80);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(dsdn_node_bids(hosts[i].node).placed, 1);
        host_close(&hosts[i]);
    }
    end();
}

/* The only bidder has won, and has not begun to run it. */
static void win(struct host *h, uint8_t key[32])
{
    open_market();
    chain_set(&chain, "clock_step_ms", STEP_MS);
    open_bidder(h, NODE_0, 1, (struct dsdn_node_bid_policy){100, TOKEN, false});
    take_turns(h, 1, 2);
    auction(key, (struct task){0});
    take_turns(h, 1, 1);
    while (work(key)->state == DSDN_WORK_QUEUED) batch(h, 1);
    assert_int_equal(work(key)->state, DSDN_WORK_ASSIGNED);
}

static void an_outage_of_the_log_costs_the_winner_nothing(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    win(&h, key);
    chain.time_ms += 6 * STEP_MS;
    batch(&h, 1);
    take_turns(&h, 1, 2);
    const struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(work(key)->state, DSDN_WORK_DONE);
    assert_int_equal(dsdn_auction_of(s, key)->bond, BOND);
    assert_int_equal(dsdn_reputation_at(s, dsdn_reputation_find(s, key_bytes(&chain, NODE_0)))->timely, 1);
    finish(&h);
}

static void the_winner_waits_minutes_for_the_holders_of_its_inputs(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    win(&h, key);
    const uint64_t begun_ms = chain.time_ms;
    for (struct asked a = {0}; !a.bundles; batch(&h, 1)) {
        a = step(&h, chain.time_ms);
        if (a.runs) dsdn_node_not_computed(h.node, key, DSDN_NODE_UNREADABLE, chain.time_ms);
    }
    gave_up(DSDN_NODE_UNREADABLE);
    assert_in_range(chain.time_ms - begun_ms, 240000, 300000);
    finish(&h);
}

/* Offers five equal auctions to one node. */
static void expect(uint32_t slots, struct dsdn_node_bid_policy policy, struct task t, uint32_t bids, enum dsdn_bid_hold hold)
{
    struct host h;
    uint8_t key[32];
    open_market();
    open_bidder(&h, NODE_0, slots, policy);
    take_turns(&h, 1, 2);
    for (int i = 0; i < 5; i++) auction(key, t);
    take_turns(&h, 1, 3);
    assert_int_equal(dsdn_node_bids(h.node).hold, hold);
    assert_int_equal(dsdn_node_bids(h.node).placed, bids);
    assert_int_equal(dsdn_node_bids(h.node).leading, bids);

    /* After a restart without a price, it still reports the bids that bind it. */
    dsdn_node_free(h.node);
    h.options.bid = (struct dsdn_node_bid_policy){0};
    h.node = dsdn_node_new(&h.options);
    take_turns(&h, 1, 1);
    assert_int_equal(dsdn_node_bids(h.node).hold, DSDN_BID_OFF);
    assert_int_equal(dsdn_node_bids(h.node).leading, bids);
    host_close(&h);
    end();
}

static void slots_bonds_and_funds_limit_the_bids(void **unused)
{
    (void)unused;
    expect(16, (struct dsdn_node_bid_policy){100, TOKEN, false}, (struct task){0}, 5, DSDN_BID_NO_HOLD);
    expect(2, (struct dsdn_node_bid_policy){100, TOKEN, false}, (struct task){0}, 2, DSDN_BID_BUSY);
    expect(16, (struct dsdn_node_bid_policy){100, 4 * BOND - 1, false}, (struct task){0}, 3, DSDN_BID_BONDS);
    expect(16, (struct dsdn_node_bid_policy){100, 100 * TOKEN, false}, (struct task){.fee = 100 * TOKEN}, 1, DSDN_BID_FUNDS);
}

static void it_does_not_bid_for_what_it_cannot_or_should_not_run(void **unused)
{
    (void)unused;
    const struct dsdn_node_bid_policy policy = {100, TOKEN, false};
    expect(1, (struct dsdn_node_bid_policy){0}, (struct task){0}, 0, DSDN_BID_OFF);
    expect(0, policy, (struct task){0}, 0, DSDN_BID_NO_SLOTS);
    expect(1, policy, (struct task){.memory_mb = 65}, 0, DSDN_BID_CANNOT_RUN);
    expect(1, policy, (struct task){.linux_program = true}, 0, DSDN_BID_LINUX);
    expect(1, (struct dsdn_node_bid_policy){100, TOKEN, true}, (struct task){.linux_program = true}, 1, DSDN_BID_BUSY);
    expect(1, policy, (struct task){.fee = TARIFF - 1}, 0, DSDN_BID_TOO_CHEAP);
    expect(1, policy, (struct task){.time_ms = BID_MS + 20000}, 0, DSDN_BID_NO_TIME);
}

static void a_barred_node_bids_again_when_the_bar_ends(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    open_market();
    open_bidder(&h, NODE_0, 1, (struct dsdn_node_bid_policy){100, TOKEN, false});
    take_turns(&h, 1, 2);
    struct dsdn_state *s = chain_state(&chain);
    uint32_t row = dsdn_node_find(s, key_bytes(&chain, NODE_0));
    dsdn_node_edit(s, row)->barred_until = UINT64_MAX;
    auction(key, (struct task){0});
    take_turns(&h, 1, 1);
    assert_int_equal(dsdn_node_bids(h.node).hold, DSDN_BID_BARRED);
    assert_int_equal(dsdn_node_bids(h.node).placed, 0);
    dsdn_node_edit(s, row)->barred_until = 0;
    take_turns(&h, 1, 2);
    assert_int_equal(dsdn_node_bids(h.node).placed, 1);
    host_close(&h);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_cheaper_node_wins_with_one_bid_and_gets_its_price),
        cmocka_unit_test(an_outage_of_the_log_costs_the_winner_nothing),
        cmocka_unit_test(the_winner_waits_minutes_for_the_holders_of_its_inputs),
        cmocka_unit_test(a_barred_node_bids_again_when_the_bar_ends),
        cmocka_unit_test(slots_bonds_and_funds_limit_the_bids),
        cmocka_unit_test(it_does_not_bid_for_what_it_cannot_or_should_not_run)};
    return cmocka_run_group_tests(tests, read_module, free_module);
}
