/* The order book, contracts and service levels (docs/rules/book.md).  The supply is checked after every step. */
#include "tests/support/rent_util.h"

#include "roles/book/book.h"
#include "roles/book/effects.h"
#include "roles/work/queries.h"

enum { WINDOW_MS = 900000, HOUR_MS = 4 * WINDOW_MS, NODE_1 = NODE_0 + 1, NODE_2 = NODE_0 + 2 };

static struct chain chain;
static const uint8_t zero[32];
static uint8_t id[32];
static uint32_t ids;

static int begin(void **unused)
{
    (void)unused;
    rent_open(&chain, (struct chain_options){.version = 5});
    chain_set(&chain, "clock_step_ms", 315360000000);
    chain_set(&chain, "row_fee", 0);
    rent_workers(&chain);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    chain_close(&chain);
    return 0;
}

static dsdn_outcome offer(int node, uint8_t slots, uint16_t hours, uint64_t price)
{
    made_key(++ids, id);
    const struct dsdn_ev_offer_posted e = {id, 0, DSDN_TIER_GOLD, slots, hours, {0, price}, chain.time_ms + HOUR_MS, 0};
    return chain_event(&chain, node, dsdn_EVENT_offer_posted, &e);
}

static struct dsdn_ev_order_posted terms(uint8_t slots, uint16_t hours, uint64_t price)
{
    made_key(++ids, id);
    return (struct dsdn_ev_order_posted){id, 0, DSDN_TIER_GOLD, slots, hours, {0, price}, chain.time_ms + HOUR_MS, zero, 0};
}

static dsdn_outcome order(int buyer, struct dsdn_ev_order_posted e)
{
    return chain_event(&chain, buyer, dsdn_EVENT_order_posted, &e);
}

static uint32_t quotes(void)
{
    return chain_state(&chain)->tables[dsdn_TABLE_quote].live_cnt;
}

static const struct dsdn_row_contract *contract_at(int node)
{
    struct dsdn_walk walk;
    dsdn_contracts_of_node(&walk, chain_state(&chain), key_bytes(&chain, node));
    uint32_t row = dsdn_walk_next(&walk);
    return row == DSDN_NO_ROW ? NULL : dsdn_contract_at(chain_state(&chain), row);
}

/* ContractCollected and ContractCancelled have the same field. */
static dsdn_outcome about_contract(int author, uint32_t event)
{
    uint8_t key[32];
    memcpy(key, contract_at(NODE_0)->contract, 32);
    return chain_event(&chain, author, event, &(struct dsdn_ev_contract_collected){key});
}

static dsdn_outcome beat(void)
{
    return chain_event(&chain, NODE_0, dsdn_EVENT_node_heartbeat, &(struct dsdn_ev_node_heartbeat){key_bytes(&chain, NODE_0), 0, zero});
}

static void windows(uint32_t cnt, bool heard)
{
    for (uint32_t i = 0; i < cnt; i++) {
        if (heard) gives(OK, beat());
        chain_at(&chain, chain.time_ms + WINDOW_MS);
    }
}

static uint64_t spent(int person)
{
    return 1000 * TOKEN - chain_balance(&chain, person);
}

static void orders_take_the_best_price_then_the_oldest_over_all_terms(void **unused)
{
    (void)unused;
    gives(OK, offer(NODE_2, 1, 1, TOKEN / 2)); /* too short */
    gives(OK, offer(NODE_0, 1, 720, 2 * TOKEN));
    gives(OK, offer(NODE_2, 1, 24, 2 * TOKEN));
    gives(OK, offer(NODE_1, 2, 168, TOKEN));
    gives(OK, order(BOB, terms(3, 10, 3 * TOKEN)));
    assert_int_equal(contract_at(NODE_1)->escrow, 20 * TOKEN);
    assert_int_equal(contract_at(NODE_0)->escrow, 20 * TOKEN);
    assert_null(contract_at(NODE_2));
    assert_int_equal(spent(BOB), 40 * TOKEN);

    gives(OK, order(CAROL, terms(3, 10, 3 * TOKEN))); /* one slot at 2, and two wait at 3 */
    assert_int_equal(spent(CAROL), 80 * TOKEN);
    chain_at(&chain, chain.time_ms + HOUR_MS);
    assert_int_equal(spent(CAROL), 20 * TOKEN);
    assert_int_equal(quotes(), 0);
}

static void orders_that_do_not_suit_hide_nothing(void **unused)
{
    (void)unused;
    for (int i = 0; i < 20; i++) gives(OK, order(CAROL, terms(1, 25, TOKEN)));
    gives(OK, order(BOB, terms(1, 24, TOKEN / 2)));
    gives(OK, offer(NODE_0, 1, 24, TOKEN / 4));
    assert_memory_equal(contract_at(NODE_0)->buyer, key_bytes(&chain, BOB), 32);
    assert_int_equal(contract_at(NODE_0)->price, TOKEN / 2);
}

static void rows_that_cannot_trade_stand_in_the_way_once(void **unused)
{
    (void)unused;
    for (int i = 0; i < 16; i++) gives(OK, order(ALICE, terms(1, 1, 2 * TOKEN))); /* she operates the nodes */
    gives(OK, order(BOB, terms(1, 1, TOKEN)));
    gives(OK, offer(NODE_0, 1, 1, TOKEN));
    assert_int_equal(quotes(), 1);
    assert_int_equal(spent(ALICE), 0);
    assert_null(dsdn_seller_of(chain_state(&chain), key_bytes(&chain, NODE_0)));
    gives(OK, offer(NODE_0, 1, 1, TOKEN));
    assert_non_null(contract_at(NODE_0));
}

static void an_order_can_name_its_node(void **unused)
{
    (void)unused;
    gives(OK, offer(NODE_0, 1, 24, TOKEN));
    gives(OK, offer(NODE_1, 1, 24, 2 * TOKEN));
    struct dsdn_ev_order_posted e = terms(2, 1, 2 * TOKEN);
    e.node = key_bytes(&chain, NODE_1);
    gives(NO(QUOTE_SHAPE), order(BOB, e));
    e.expiry = 0;
    gives(OK, order(BOB, e));
    gives(DSDN_RESULT(NO_EFFECT), order(BOB, e));
    assert_null(contract_at(NODE_0));
    assert_int_equal(spent(BOB), 2 * TOKEN);
}

static void bad_quotes_are_refused_and_only_the_author_cancels(void **unused)
{
    (void)unused;
    uint8_t key[32];
    gives(NO(QUOTE_SHAPE), order(BOB, terms(0, 1, TOKEN)));
    gives(NO(QUOTE_SHAPE), order(BOB, terms(1, 721, TOKEN)));
    gives(NO(QUOTE_SHAPE), order(BOB, terms(16, 720, UINT64_MAX)));
    gives(NO(REWARD_TOO_SMALL), order(BOB, terms(1, 1, 0)));
    gives(NO(BALANCE_TOO_LOW), order(BOB, terms(2, 720, TOKEN)));
    gives(NO(NODE_UNKNOWN), offer(BOB, 1, 1, TOKEN));
    gives(OK, offer(NODE_0, 16, 1, 2 * TOKEN));
    gives(NO(SLOTS_COMMITTED), offer(NODE_0, 1, 1, TOKEN));
    const struct dsdn_ev_order_posted e = terms(1, 1, TOKEN);
    gives(OK, order(BOB, e));
    gives(DSDN_RESULT(CONFLICT), order(BOB, e));
    dsdn_quote_key(key_bytes(&chain, BOB), id, key);
    gives(DSDN_RESULT(NOT_AUTHORISED), chain_event(&chain, CAROL, dsdn_EVENT_quote_cancelled, &(struct dsdn_ev_quote_cancelled){key}));
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_quote_cancelled, &(struct dsdn_ev_quote_cancelled){key}));
    assert_int_equal(spent(BOB), 0);
}

static void a_month_allows_2_14_or_28_failures(void **unused)
{
    (void)unused;
    assert_int_equal(dsdn_tier_allowed(DSDN_TIER_GOLD, 720), 2);
    assert_int_equal(dsdn_tier_allowed(DSDN_TIER_SILVER, 720), 14);
    assert_int_equal(dsdn_tier_allowed(DSDN_TIER_BRONZE, 720), 28);
}

/* A month of Gold that the buyer cancels in its second hour. */
static void two_hours(uint32_t silent)
{
    gives(OK, offer(NODE_0, 1, 720, TOKEN));
    gives(OK, order(BOB, terms(1, 720, TOKEN)));
    windows(4, true);
    gives(DSDN_RESULT(NOT_AUTHORISED), about_contract(BOB, dsdn_EVENT_contract_collected));
    gives(OK, about_contract(NODE_0, dsdn_EVENT_contract_collected));
    assert_int_equal(contract_at(NODE_0)->collected, TOKEN * 3 / 4);
    gives(DSDN_RESULT(NOT_AUTHORISED), about_contract(NODE_0, dsdn_EVENT_contract_cancelled));
    gives(OK, about_contract(BOB, dsdn_EVENT_contract_cancelled));
    windows(4 - silent, true);
    gives(DSDN_RESULT(NO_EFFECT), about_contract(NODE_0, dsdn_EVENT_contract_collected));
    windows(silent, false);
}

static void two_failures_keep_the_holdback(void **unused)
{
    (void)unused;
    two_hours(2);
    assert_int_equal(contract_at(NODE_0)->state, DSDN_CONTRACT_FULFILLED);
    assert_int_equal(spent(BOB), TOKEN * 6 / 4);
    gives(OK, about_contract(NODE_0, dsdn_EVENT_contract_collected));
    assert_int_equal(contract_at(NODE_0)->escrow, 0);
}

static void the_third_breaches_and_what_is_not_collected_returns(void **unused)
{
    (void)unused;
    two_hours(3);
    assert_int_equal(contract_at(NODE_0)->state, DSDN_CONTRACT_BREACHED);
    assert_int_equal(spent(BOB), TOKEN * 5 / 4 * 3 / 4);
    chain_at(&chain, chain.time_ms + (uint64_t)DSDN_SETTING(chain_state(&chain), claim_ms));
    assert_null(contract_at(NODE_0));
    assert_int_equal(spent(BOB), 0);
}

static void a_window_can_always_get_its_heartbeat(void **unused)
{
    (void)unused;
    const uint8_t *node = key_bytes(&chain, NODE_0);
    chain_set(&chain, "heartbeat_min_interval_ms", HOUR_MS);
    gives(OK, beat());
    gives(OK, offer(NODE_0, 1, 1, TOKEN));
    gives(OK, order(BOB, terms(1, 1, TOKEN)));
    uint64_t begun = contract_at(NODE_0)->begun_ms;
    assert_int_equal(dsdn_book_heartbeat_due(chain_state(&chain), node, begun), begun + WINDOW_MS / 4);
    gives(OK, beat());
    gives(DSDN_RESULT(LIMIT), beat());
    assert_int_equal(dsdn_book_heartbeat_due(chain_state(&chain), node, begun), begun + WINDOW_MS * 5 / 4);
}

/* The log is away for hours, which take 20 minutes of the fair clock. */
static void outage(void)
{
    for (int step = 0; step < 2; step++) chain_at(&chain, chain.time_ms + HOUR_MS);
}

static void an_outage_fails_no_window_but_silence_does(void **unused)
{
    (void)unused;
    chain_set(&chain, "clock_step_ms", 600000);
    gives(OK, offer(NODE_0, 1, 24, TOKEN));
    gives(OK, order(BOB, terms(1, 2, TOKEN)));
    /* h is a heartbeat, . is 5 minutes, and o is an outage.  Windows 2 and 8 are excused, and 5 fails. */
    for (const char *step = "h..oh...h......h...h..o"; *step; step++) {
        if (*step == 'h') gives(OK, beat());
        if (*step == '.') chain_at(&chain, chain.time_ms + WINDOW_MS / 3);
        if (*step == 'o') outage();
    }
    assert_int_equal(contract_at(NODE_0)->state, DSDN_CONTRACT_BREACHED);
    assert_int_equal(contract_at(NODE_0)->served, 7);
}

static void a_seller_whose_certificate_has_expired_earns_nothing(void **unused)
{
    (void)unused;
    struct dsdn_state *s = chain_state(&chain);
    dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0)))->tls_not_after = chain.time_ms + WINDOW_MS / 2;
    gives(OK, offer(NODE_0, 1, 1, TOKEN));
    gives(OK, order(BOB, terms(1, 1, TOKEN)));
    windows(4, true);
    assert_int_equal(contract_at(NODE_0)->served, 1);
    assert_int_equal(contract_at(NODE_0)->state, DSDN_CONTRACT_BREACHED);
}

/* What a workload does to its contract when the node lets the time for it pass. */
static void miss(void)
{
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_context c = {.state = s, .time_ms = chain.time_ms, .version = dsdn_head(s)->version};
    dsdn_contract_missed(&c, contract_at(NODE_0)->contract);
    dsdn_state_settle(s);
}

/* Each window has another order of a heartbeat (h) and missed workloads (m). */
static void a_window_is_good_with_a_heartbeat_and_no_miss_in_any_order(void **unused)
{
    (void)unused;
    static const char *const stories[] = {"h", "m", "h", "hm", "mh", "", "h", "mm", "hmm", "mhm", "mmh", "h"};
    uint32_t failed = 0;
    gives(OK, offer(NODE_0, 1, 720, TOKEN));
    gives(OK, order(BOB, terms(1, 720, TOKEN)));
    for (size_t i = 0; i < sizeof stories / sizeof *stories; i++) {
        for (const char *step = stories[i]; *step; step++) {
            if (*step == 'h') gives(OK, beat());
            if (*step == 'm') miss();
            assert_int_equal(dsdn_contract_standing(contract_at(NODE_0), chain.time_ms).failed, failed); /* the window is not over */
        }
        windows(1, false);
        failed += strcmp(stories[i], "h") != 0;
        assert_int_equal(dsdn_contract_standing(contract_at(NODE_0), chain.time_ms).failed, failed);
    }
}

static void an_offer_suits_only_its_class_tier_term_and_price(void **unused)
{
    (void)unused;
    for (int named = 0; named < 2; named++) {
        gives(OK, offer(NODE_0, 1, 24, TOKEN));
        struct dsdn_ev_order_posted e = terms(1, 24, TOKEN);
        e.expiry = 0;
        if (named) e.node = key_bytes(&chain, NODE_0);
        struct dsdn_ev_order_posted others[] = {e, e, e, e, e};
        others[0].tier = DSDN_TIER_BRONZE;
        others[1].tier = DSDN_TIER_SILVER;
        others[2].programs = 1;
        others[3].hours++;
        others[4].price.units--;
        for (size_t i = 0; i < sizeof others / sizeof *others; i++)
            gives(DSDN_RESULT(NO_EFFECT), order(BOB, others[i]));
        gives(OK, order(BOB, e));
        assert_int_equal(quotes(), 0);
    }
}

static void an_order_may_reach_each_limit(void **unused)
{
    (void)unused;
    const struct dsdn_state *s = chain_state(&chain);
    uint64_t claim_ms = (uint64_t)DSDN_SETTING(s, claim_ms), least = dsdn_book_least_price(s);
    const struct {
        uint64_t price, lasts_ms;
        dsdn_outcome outcome;
    } cases[] = {{least, 1, OK},
                 {least - 1, 1, NO(REWARD_TOO_SMALL)},
                 {TOKEN, 0, NO(QUOTE_SHAPE)},
                 {TOKEN, claim_ms, OK},
                 {TOKEN, claim_ms + 1, NO(QUOTE_SHAPE)},
                 {1000 * TOKEN, 1, OK},
                 {1000 * TOKEN + 1, 1, NO(BALANCE_TOO_LOW)},
                 {UINT64_C(1) << 48, 1, NO(BALANCE_TOO_LOW)},
                 {(UINT64_C(1) << 48) + 1, 1, NO(QUOTE_SHAPE)}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_ev_order_posted e = terms(1, 1, cases[i].price);
        e.expiry = chain.time_ms + cases[i].lasts_ms;
        gives(cases[i].outcome, dsdn_order_refusal(s, key_bytes(&chain, BOB), &e, chain.time_ms));
    }
}

static void a_seller_needs_a_processor_and_256_mib_and_must_not_retire(void **unused)
{
    (void)unused;
    struct dsdn_state *s = chain_state(&chain);
    const uint8_t *node = key_bytes(&chain, NODE_0);
    const struct dsdn_ev_offer_posted e = {
        .id = id, .programs = 1, .slots = 1, .hours = 1, .price = {0, TOKEN}};
    const struct {
        uint8_t cpu, programs, retiring;
        uint16_t memory_mb;
        dsdn_outcome outcome;
    } cases[] = {{1, 1, 0, 256, OK},
                 {1, 1, 0, 255, NO(SLOTS_COMMITTED)},
                 {0, 1, 0, 256, NO(SLOTS_COMMITTED)},
                 {1, 0, 0, 256, NO(SLOTS_COMMITTED)},
                 {1, 1, 1, 256, NO(NODE_STATUS)}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_row_worker *worker = dsdn_worker_edit(s, dsdn_worker_find(s, node));
        worker->cpu = cases[i].cpu;
        worker->programs = cases[i].programs;
        worker->memory_mb = cases[i].memory_mb;
        dsdn_node_edit(s, dsdn_node_find(s, node))->retiring = cases[i].retiring;
        gives(cases[i].outcome, dsdn_offer_refusal(s, node, &e, chain.time_ms));
    }
}

static void a_contract_takes_only_workloads_that_suit_it(void **unused)
{
    (void)unused;
    static const struct dsdn_ev_workload_submitted suited = {.kind = DSDN_WORK_WASM, .replicas = 1};
    static const struct dsdn_ev_workload_submitted unsuited[] = {
        {.kind = DSDN_WORK_GPU},
        {.kind = DSDN_WORK_VM},
        {.kind = DSDN_WORK_WASM, .replicas = 2},
        {.kind = DSDN_WORK_WASM, .max_fee.units = 1}};
    struct dsdn_state *s = chain_state(&chain);
    gives(OK, offer(NODE_0, 1, 1, TOKEN));
    gives(OK, order(BOB, terms(1, 1, TOKEN)));
    const struct dsdn_row_contract k = *contract_at(NODE_0);
    gives(OK, dsdn_contract_refusal(s, k.contract, k.buyer, &suited, k.begun_ms + HOUR_MS - 1));
    gives(NO(CONTRACT_ENDED), dsdn_contract_refusal(s, k.contract, k.buyer, &suited, k.begun_ms + HOUR_MS));
    for (size_t i = 0; i < sizeof unsuited / sizeof *unsuited; i++)
        gives(NO(CONTRACT_UNSUITED), dsdn_contract_refusal(s, k.contract, k.buyer, &unsuited[i], k.begun_ms));

    struct dsdn_row_node *n = dsdn_node_edit(s, dsdn_node_find(s, k.node));
    struct dsdn_row_workload w = {.kind = DSDN_WORK_WASM, .disk_gb = (uint32_t)n->capacity_gb + 1};
    assert_int_equal(dsdn_contract_plan(s, k.contract, &w, chain.time_ms), DSDN_NO_ROW);
    w.disk_gb--;
    dsdn_contract_busy(s, k.contract, 1);
    assert_int_equal(dsdn_contract_plan(s, k.contract, &w, chain.time_ms), DSDN_NO_ROW);
    dsdn_contract_busy(s, k.contract, -1);
    assert_int_equal(dsdn_contract_plan(s, k.contract, &w, chain.time_ms), dsdn_worker_find(s, k.node));
    n->tls_not_after = 1;
    assert_int_equal(dsdn_contract_plan(s, k.contract, &w, chain.time_ms), DSDN_NO_ROW);
    assert_int_equal(dsdn_book_heartbeat_due(s, k.node, k.begun_ms + HOUR_MS), UINT64_MAX);
}

static void a_renewal_outlives_its_nodes_without_its_buyer(void **unused)
{
    enum { MONTH = 4 * 720, HOURLY = TOKEN / 10 };
    const struct dsdn_ev_renewal_set e = {.id = zero, .limit = {0, 80 * TOKEN}, .price = {0, HOURLY}, .tier = DSDN_TIER_GOLD,
                                          .slots = 1, .hours = 168, .contract = zero};
    uint32_t unserved = 0;
    (void)unused;
    dsdn_sys_head_edit(chain_state(&chain), 0)->version = DSDN_PROTOCOL(7, 0, 0);
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_renewal_set, &e));
    for (int node = NODE_0; node <= NODE_2; node++) {
        const struct dsdn_ev_node_heartbeat alive = {key_bytes(&chain, node), 0, zero};
        gives(OK, offer(node, 1, 168, HOURLY));
        for (int window = 0; window < MONTH + 100; window++) {
            gives(OK, chain_event(&chain, node, dsdn_EVENT_node_heartbeat, &alive));
            unserved += !contract_at(node) || contract_at(node)->state != DSDN_CONTRACT_RUNNING;
            chain_at(&chain, chain.time_ms + WINDOW_MS);
        }
    }
    assert_in_range(unserved, 4, 7); /* two or three windows for each death */
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(orders_take_the_best_price_then_the_oldest_over_all_terms),
        TEST(orders_that_do_not_suit_hide_nothing),
        TEST(rows_that_cannot_trade_stand_in_the_way_once),
        TEST(an_order_can_name_its_node),
        TEST(bad_quotes_are_refused_and_only_the_author_cancels),
        TEST(a_month_allows_2_14_or_28_failures),
        TEST(two_failures_keep_the_holdback),
        TEST(the_third_breaches_and_what_is_not_collected_returns),
        TEST(a_window_can_always_get_its_heartbeat),
        TEST(a_window_is_good_with_a_heartbeat_and_no_miss_in_any_order),
        TEST(an_outage_fails_no_window_but_silence_does),
        TEST(a_seller_whose_certificate_has_expired_earns_nothing),
        TEST(an_offer_suits_only_its_class_tier_term_and_price),
        TEST(an_order_may_reach_each_limit),
        TEST(a_seller_needs_a_processor_and_256_mib_and_must_not_retire),
        TEST(a_renewal_outlives_its_nodes_without_its_buyer),
        TEST(a_contract_takes_only_workloads_that_suit_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
