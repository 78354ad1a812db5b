/* The subsidy over simulated years.  Heartbeats, reports and claims are real events.  The nodes' storage, earnings and proofs are
 * put there by hand; tests/sinks/test_node_collect.c has real ones. */
#include "tests/support/money_util.h"

enum { CLAIM_WINDOWS = 7, FULL_GIB = 500 };

static struct chain chain;
static struct {
    bool silent, unproven;
    uint64_t earns; /* in each month */
} nodes[NODES];

static const uint8_t *id_of(int node)
{
    return key_bytes(&chain, NODE_0 + node);
}

static struct dsdn_row_node *row_of(int node)
{
    return dsdn_node_edit(chain_state(&chain), dsdn_node_find(chain_state(&chain), id_of(node)));
}

static void store(int node, uint64_t mib, uint32_t capacity_gb)
{
    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_pot], 1, NULL), 0);
    uint32_t row = dsdn_pot_find(s, id_of(node));
    dsdn_pot_edit(s, row == DSDN_NO_ROW ? dsdn_pot_insert(s, id_of(node)) : row)->bytes = row_of(node)->used_bytes = mib << 20;
    row_of(node)->capacity_gb = capacity_gb;
}

/* A heartbeat counts for one window. */
static void windows(uint32_t cnt)
{
    static const uint8_t root[32];
    for (uint32_t i = 0; i < cnt; i++) {
        for (int node = 0; node < NODES; node++)
            if (!nodes[node].silent) chain_add(&chain, NODE_0 + node, dsdn_EVENT_node_heartbeat, &(struct dsdn_ev_node_heartbeat){id_of(node), 0, root});
        chain_apply(&chain);
        money_windows(&chain, 1, 0);
    }
}

static void begin_with(int64_t window_ms)
{
    memset(nodes, 0, sizeof nodes);
    money_open(&chain, window_ms, 3650 * MONEY_DAY_MS, false);
    chain_set(&chain, "subsidy_pool", 100 * MILLION);
    chain_set(&chain, "liveness_timeout_ms", window_ms);
    for (int node = 0; node < NODES; node++) store(node, FULL_GIB << 10, 2 * FULL_GIB);
    windows(1);
}

static int begin(void **unused)
{
    (void)unused;
    begin_with(MONEY_DAY_MS);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    assert_int_equal(chain_supply(&chain)->minted, money_economy(&chain)->subsidy_minted);
    chain_close(&chain);
    return 0;
}

static void end_month(void)
{
    for (int node = 0; node < NODES; node++) {
        dsdn_service_paid(chain_state(&chain), id_of(node), 0, nodes[node].earns);
        if (!nodes[node].unproven) dsdn_service_proven(chain_state(&chain), id_of(node));
    }
    for (uint32_t month = money_economy(&chain)->month; money_economy(&chain)->month == month;) windows(1);
}

static struct dsdn_ev_subsidy_metrics_submitted figures(int node)
{
    struct dsdn_subsidy_claim claim;
    dsdn_subsidy_claim(chain_state(&chain), id_of(node), chain.time_ms, &claim);
    return (struct dsdn_ev_subsidy_metrics_submitted){claim.month, claim.windows, claim.stored, claim.earned};
}

static dsdn_outcome submit(int node, struct dsdn_ev_subsidy_metrics_submitted e)
{
    chain.unchecked = false;
    dsdn_outcome outcome = chain_event(&chain, NODE_0 + node, dsdn_EVENT_subsidy_metrics_submitted, &e);
    chain.unchecked = true;
    return outcome;
}

static dsdn_outcome claim(int node)
{
    return submit(node, figures(node));
}

static uint64_t paid_to(int node)
{
    return dsdn_service_at(chain_state(&chain), dsdn_service_find(chain_state(&chain), id_of(node)))->paid;
}

/* The month ends, all nodes claim, and the claims are paid. */
static void month_pays(uint64_t first, uint64_t second, uint64_t third)
{
    uint64_t expected[NODES] = {first + paid_to(0), second + paid_to(1), third + paid_to(2)}, balance = chain_balance(&chain, ALICE);
    end_month();
    for (int node = 0; node < NODES; node++) gives(money_economy(&chain)->budget ? OK : NO(SUBSIDY_CLOSED), claim(node));
    windows(CLAIM_WINDOWS - 1);
    assert_int_equal(chain_balance(&chain, ALICE), balance);
    windows(1);
    for (int node = 0; node < NODES; node++) assert_int_equal(paid_to(node), expected[node]);
    assert_int_equal(chain_balance(&chain, ALICE), balance + first + second + third);
}

static dsdn_outcome extend(uint32_t last_month, uint8_t percent)
{
    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_founder], 1, NULL), 0);
    if (!s->tables[dsdn_sys_TABLE_founder].live_cnt) dsdn_sys_founder_insert(s, key_bytes(&chain, DAVE));
    dsdn_sys_head_edit(s, 0)->founder_m = 1;
    return chain_event(&chain, DAVE, dsdn_EVENT_subsidy_extended, &(struct dsdn_ev_subsidy_extended){.last_month = last_month, .percent = percent});
}

static void the_percentage_falls_by_half_years(void **unused)
{
    static const uint64_t percent[] = {70, 50, 30, 15, 0, 0};
    (void)unused;
    nodes[1].earns = 200 * TOKEN;
    nodes[2].earns = 500 * TOKEN;
    for (int month = 0; month < 36; month++) {
        month_pays(5 * percent[month / 6] * TOKEN, 3 * percent[month / 6] * TOKEN, 0);
        if (!month) assert_int_equal(money_economy(&chain)->budget, 707070707070707);
    }
    gives(NO(SUBSIDY_CLOSED), extend(36, 10));
    gives(OK, extend(37, 10));
    gives(DSDN_RESULT(NO_EFFECT), extend(37, 10));
    month_pays(50 * TOKEN, 30 * TOKEN, 0);
    month_pays(0, 0, 0);
}

static void the_target_grows_with_storage_up_to_500_gib(void **unused)
{
    (void)unused;
    store(0, 1 << 10, 2);
    store(1, 250 << 10, 500);
    store(2, 4000 << 10, 4000);
    end_month();
    month_pays(70000000, 175 * TOKEN, 350 * TOKEN);
}

static void claims_above_the_budget_are_scaled_alike_in_any_order(void **unused)
{
    for (int first = 0; first < 2; first++) {
        begin(unused);
        chain_set(&chain, "subsidy_pool", 990 * TOKEN + 15); /* a budget of 70.00000001 */
        nodes[1].earns = 200 * TOKEN;
        end_month();
        gives(OK, claim(first));
        windows(CLAIM_WINDOWS - 1);
        gives(OK, claim(1 - first));
        windows(1);
        gives(NO(SUBSIDY_CLOSED), claim(2));
        assert_int_equal(paid_to(0), 4375000000);
        assert_int_equal(paid_to(1), 2625000000);
        end(unused);
    }
}

static void uptime_must_reach_95_percent(void **unused)
{
    (void)unused;
    begin_with(MONEY_DAY_MS / 4);
    end_month();
    nodes[0].silent = nodes[1].silent = true;
    windows(6); /* of 120 */
    nodes[0].silent = false;
    windows(1);
    nodes[1].silent = false;
    end_month();
    assert_int_equal(figures(0).windows, 114);
    assert_int_equal(figures(0).stored, (FULL_GIB << 10) / 100 * 95);
    gives(OK, claim(0));
    gives(NO(SUBSIDY_UPTIME), claim(1));
}

static void a_heartbeat_counts_across_the_end_of_a_month(void **unused)
{
    (void)unused;
    chain_set(&chain, "liveness_timeout_ms", 4 * 64 * MONEY_DAY_MS);
    windows(1);
    nodes[0].silent = true;
    windows(89); /* nothing touches its row for three months */
    assert_int_equal(figures(0).month, 3);
    assert_int_equal(figures(0).windows, 1 + 65 - 61);
}

static void each_condition_has_its_own_refusal(void **unused)
{
    (void)unused;
    gives(NO(SUBSIDY_CLOSED), claim(0));
    store(0, (FULL_GIB << 10) - 1, 2 * FULL_GIB);
    nodes[2].unproven = true;
    assert_int_equal(dsdn_table_reserve(&chain_state(&chain)->tables[dsdn_sys_TABLE_deadline], 2, NULL), 0);
    chain_set(&chain, "slash_cooldown_ms", 1);
    dsdn_node_fault(&(struct dsdn_context){.state = chain_state(&chain), .time_ms = chain.time_ms, .version = DSDN_PROTOCOL(4, 0, 0)},
                    dsdn_node_find(chain_state(&chain), id_of(1)));
    dsdn_state_settle(chain_state(&chain));
    end_month();
    store(0, FULL_GIB << 10, FULL_GIB); /* too late for this month */
    windows(1);
    gives(NO(SUBSIDY_USAGE), claim(0));
    gives(NO(SUBSIDY_FAULT), claim(1));
    gives(NO(SUBSIDY_UNPROVEN), claim(2));
    gives(NO(NODE_UNKNOWN), submit(WHALE - NODE_0, figures(2)));
    dsdn_service_proven(chain_state(&chain), id_of(2));

    const struct dsdn_ev_subsidy_metrics_submitted e = figures(2);
    gives(NO(SUBSIDY_CLOSED), submit(2, (struct dsdn_ev_subsidy_metrics_submitted){2, e.windows, e.stored, e.earned}));
    gives(NO(SUBSIDY_FIGURES), submit(2, (struct dsdn_ev_subsidy_metrics_submitted){1, e.windows + 1, e.stored, e.earned}));
    gives(NO(SUBSIDY_FIGURES), submit(2, (struct dsdn_ev_subsidy_metrics_submitted){1, e.windows, e.stored + 1, e.earned}));
    gives(NO(SUBSIDY_FIGURES), submit(2, (struct dsdn_ev_subsidy_metrics_submitted){1, e.windows, e.stored, e.earned + 1}));
    gives(OK, chain_deposit(&chain, ALICE, id_of(2), 1, 500 * TOKEN));
    chain_set(&chain, "stake_min_reguler", 500 * TOKEN + 1);
    gives(NO(STAKE_BELOW_MINIMUM), claim(2));
    chain_set(&chain, "stake_min_reguler", 0);
    gives(OK, claim(2));
    gives(DSDN_RESULT(NO_EFFECT), claim(2));
    nodes[2].unproven = false;
    windows(CLAIM_WINDOWS);
    month_pays(350 * TOKEN, 350 * TOKEN, 350 * TOKEN);
}

/* A signed compute receipt expires unclaimed. */
static void receipt_expires(int node, int payer)
{
    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_receipt], 1, NULL), 0);
    struct dsdn_row_receipt *r = dsdn_receipt_edit(s, dsdn_receipt_insert(s, id_of(node)));
    r->kind = DSDN_RECEIPT_COMPUTE;
    r->state = DSDN_RECEIPT_READY;
    memcpy(r->node, id_of(node), 32);
    memcpy(r->payer, key_bytes(&chain, payer), 32);
    dsdn_state_settle(s);
    uint8_t subject[72] = {0};
    memcpy(subject, id_of(node), 32);
    dsdn_fire_receipt_end(&(struct dsdn_context){.state = s, .time_ms = chain.time_ms, .version = DSDN_PROTOCOL(4, 0, 0)}, subject);
    dsdn_state_settle(s);
}

static void work_for_the_own_operator_costs_the_subsidy(void **unused)
{
    (void)unused;
    receipt_expires(0, ALICE);
    receipt_expires(1, BOB);
    end_month();
    gives(NO(SUBSIDY_FAULT), claim(0));
    gives(OK, claim(1));
}

static void earnings_that_are_bunched_count_toward_the_next_month(void **unused)
{
    (void)unused;
    nodes[0].earns = 800 * TOKEN;
    month_pays(0, 350 * TOKEN, 350 * TOKEN);
    nodes[0].earns = 0;
    month_pays(140 * TOKEN, 350 * TOKEN, 350 * TOKEN);
    month_pays(350 * TOKEN, 350 * TOKEN, 350 * TOKEN);
}

/* Three nodes are too few, so the sums of further claimants are added by hand. */
static void month_with_others(uint64_t earned, uint64_t each)
{
    month_pays(each, each, each);
    struct dsdn_row_economy *economy = dsdn_economy_edit(chain_state(&chain), 0);
    economy->claimed_targets += 7 * (500 * TOKEN);
    economy->claimed_earnings += earned;
}

static void it_ends_when_enough_claimants_earn_over_80_percent(void **unused)
{
    (void)unused;
    for (int node = 0; node < NODES; node++) nodes[node].earns = 450 * TOKEN;
    month_pays(35 * TOKEN, 35 * TOKEN, 35 * TOKEN);
    month_with_others(2650 * TOKEN, 35 * TOKEN); /* exactly 80 % */
    month_with_others(2650 * TOKEN + 1, 35 * TOKEN);
    month_pays(0, 0, 0);
    month_pays(0, 0, 0);
    gives(OK, extend(6, 20));
    month_pays(10 * TOKEN, 10 * TOKEN, 10 * TOKEN);
}

static void an_outage_does_not_use_up_the_time_to_claim(void **unused)
{
    (void)unused;
    end_month();
    gives(OK, claim(0));
    chain_set(&chain, "clock_step_ms", MONEY_DAY_MS);
    chain_at(&chain, chain.time_ms + 70 * MONEY_DAY_MS);
    windows(1);
    gives(OK, claim(1));
    assert_int_equal(money_economy(&chain)->month, 2);
    windows(CLAIM_WINDOWS);
    assert_int_equal(paid_to(0), 350 * TOKEN);
    assert_int_equal(paid_to(1), 350 * TOKEN);
    assert_int_equal(money_economy(&chain)->last_month, 2);
    assert_int_equal(money_economy(&chain)->month, 4);
}

static void a_pause_of_issuance_delays_the_payment(void **unused)
{
    (void)unused;
    gives(OK, extend(1, 70));
    end_month();
    gives(OK, claim(0));
    windows(CLAIM_WINDOWS - 1);
    gives(OK, chain_event(&chain, DAVE, dsdn_EVENT_emergency_action_taken,
                          &(struct dsdn_ev_emergency_action_taken){.pause = 1, .length_ms = 3 * MONEY_DAY_MS}));
    windows(2);
    assert_int_equal(paid_to(0), 0);
    windows(1);
    assert_int_equal(paid_to(0), 350 * TOKEN);
}

/* Nobody reports on the silent days, so they have no windows. */
static void a_month_pays_in_proportion_to_its_windows(void **unused)
{
    static const struct {
        uint64_t silent_days, percent;
    } months[] = {{0, 70}, {15, 35}, {0, 70}};
    (void)unused;
    dsdn_sys_head_edit(chain_state(&chain), 0)->version = DSDN_PROTOCOL(5, 0, 0);
    for (size_t i = 0; i < sizeof months / sizeof *months; i++) {
        chain_at(&chain, chain.time_ms + months[i].silent_days * MONEY_DAY_MS);
        uint64_t units = months[i].percent * 5 * TOKEN;
        month_pays(units, units, units);
    }
    end_month();
    chain_at(&chain, chain.time_ms + 29 * MONEY_DAY_MS);
    month_pays(10 * TOKEN, 10 * TOKEN, 10 * TOKEN); /* one window of 30: 2 % instead of 70 */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_percentage_falls_by_half_years, begin, end),
        cmocka_unit_test_setup_teardown(the_target_grows_with_storage_up_to_500_gib, begin, end),
        cmocka_unit_test(claims_above_the_budget_are_scaled_alike_in_any_order),
        cmocka_unit_test_teardown(uptime_must_reach_95_percent, end),
        cmocka_unit_test_setup_teardown(a_heartbeat_counts_across_the_end_of_a_month, begin, end),
        cmocka_unit_test_setup_teardown(each_condition_has_its_own_refusal, begin, end),
        cmocka_unit_test_setup_teardown(work_for_the_own_operator_costs_the_subsidy, begin, end),
        cmocka_unit_test_setup_teardown(earnings_that_are_bunched_count_toward_the_next_month, begin, end),
        cmocka_unit_test_setup_teardown(it_ends_when_enough_claimants_earn_over_80_percent, begin, end),
        cmocka_unit_test_setup_teardown(an_outage_does_not_use_up_the_time_to_claim, begin, end),
        cmocka_unit_test_setup_teardown(a_month_pays_in_proportion_to_its_windows, begin, end),
        cmocka_unit_test_setup_teardown(a_pause_of_issuance_delays_the_payment, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
