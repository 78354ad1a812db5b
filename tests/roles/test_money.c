/* Issuance, burn and the tariff, with the worked examples of docs/rules/economy.md.  Real reports drive the windows. */
#include "tests/support/money_util.h"

#include "roles/chain/effects.h"

static struct chain chain;

static void begin(int64_t window_ms)
{
    money_open(&chain, window_ms, 3650 * MONEY_DAY_MS, false);
}

static int end(void **unused)
{
    (void)unused;
    assert_int_equal(chain_supply(&chain)->issued, 400 * MILLION + chain_supply(&chain)->minted - chain_supply(&chain)->burned);
    chain_close(&chain);
    return 0;
}

static const struct dsdn_row_tariff *tariff(void)
{
    return dsdn_tariff_of(chain_state(&chain));
}

/* ---- issuance ---- */

static uint64_t minted_in(uint32_t windows)
{
    uint64_t before = chain_supply(&chain)->minted;
    money_windows(&chain, windows, 0);
    assert_int_equal(chain_supply(&chain)->minted, money_economy(&chain)->rewards_minted);
    return chain_supply(&chain)->minted - before;
}

static void a_window_mints_by_the_model(void **unused)
{
    (void)unused;
    begin(QUARTER_MS);
    chain_set(&chain, "reward_pool", 500 * MILLION);
    assert_int_equal(minted_in(1), 0);
    chain_set(&chain, "issue_model", 2);
    assert_int_equal(minted_in(1), 34246575342);
    chain_set(&chain, "issue_model", 1);
    assert_int_equal(minted_in(1), 71347031963);
    chain_set(&chain, "reward_years", 0);
    assert_int_equal(minted_in(1), 1800 * TOKEN);
    chain_set(&chain, "miner_bps", 3000);
    assert_int_equal(minted_in(1), 1260 * TOKEN);
    assert_int_equal(chain_balance(&chain, VALIDATOR), chain_supply(&chain)->minted);
}

static void the_rate_falls_from_twelve_to_four_percent(void **unused)
{
    static const uint64_t percent[] = {12, 10, 8, 6, 4, 4};
    (void)unused;
    begin(MONEY_DAY_MS);
    chain_set(&chain, "reward_pool", 500 * MILLION);
    chain_set(&chain, "issue_model", 2);
    for (size_t year = 0; year < 6; year++) assert_int_equal(minted_in(365), percent[year] * MILLION / 365 * 365);
}

static void the_flat_reward_empties_its_pool_in_under_eight_years(void **unused)
{
    (void)unused;
    begin(MONEY_DAY_MS);
    chain_set(&chain, "reward_pool", 500 * MILLION);
    chain_set(&chain, "reward_years", 0);
    chain_set(&chain, "issue_model", 1);
    assert_int_equal(minted_in(2893), 2893 * (172800 * TOKEN)); /* 7.9 years */
    assert_int_equal(minted_in(1), 89600 * TOKEN);
    assert_int_equal(minted_in(1), 0);
    assert_int_equal(chain_supply(&chain)->minted, 500 * MILLION);
}

/* ---- burn ---- */

/* A year in which the treasury gets a tenth of each day's volume.  Returns the burn in bps of 400 million, rounded. */
static uint64_t burnt_in_a_year(int64_t phase, int64_t mode, uint64_t volume)
{
    begin(MONEY_DAY_MS);
    chain_set(&chain, "burn_phase", phase);
    chain_set(&chain, "tariff_mode", mode);
    money_windows(&chain, 1, 0);
    for (int day = 0; day < 365; day++) {
        dsdn_chain_charge(chain_state(&chain), key_bytes(&chain, WHALE), volume / 3650, DSDN_MOVE_transfer_fee);
        dsdn_service_paid(chain_state(&chain), key_bytes(&chain, NODE_0), volume / 365, 0);
        money_windows(&chain, 1, 0);
    }
    uint64_t burned = chain_supply(&chain)->burned;
    assert_int_equal(money_economy(&chain)->burn_due != 0, phase != 0);
    end(NULL);
    return (burned + 20000 * TOKEN) / (40000 * TOKEN);
}

static void the_burn_is_limited_by_what_the_treasury_earns(void **unused)
{
    (void)unused;
    assert_int_equal(burnt_in_a_year(2, 2, 10 * MILLION), 25);
    assert_int_equal(burnt_in_a_year(2, 2, 60 * MILLION), 150);
    assert_int_equal(burnt_in_a_year(2, 2, 150 * MILLION), 374);
    assert_int_equal(burnt_in_a_year(2, 2, 400 * MILLION), 570);
    assert_int_equal(burnt_in_a_year(1, 2, 400 * MILLION), 95);
    assert_int_equal(burnt_in_a_year(0, 2, 400 * MILLION), 0);
    assert_int_equal(burnt_in_a_year(2, 1, 400 * MILLION), 0);
}

static void skipped_days_burn_once_and_the_floor_stays(void **unused)
{
    (void)unused;
    begin(MONEY_DAY_MS);
    chain_set(&chain, "burn_phase", 1);
    chain_set(&chain, "tariff_mode", 2);
    dsdn_chain_charge(chain_state(&chain), key_bytes(&chain, WHALE), 35 * MILLION, DSDN_MOVE_transfer_fee);
    money_windows(&chain, 1, 0);
    chain_at(&chain, chain.time_ms + 100 * MONEY_DAY_MS);
    money_windows(&chain, 1, 0);
    assert_int_equal(money_economy(&chain)->day, 101);
    assert_int_equal(chain_supply(&chain)->burned, 10000 * TOKEN); /* 1 % of 365 million, for one day */
    chain_set(&chain, "treasury_floor", (int64_t)chain_supply(&chain)->treasury - 7);
    money_windows(&chain, 5, 0);
    assert_int_equal(chain_supply(&chain)->burned, 10000 * TOKEN + 6);
}

/* ---- the tariff ---- */

/* The load term is then 100 %: a day has one event. */
static void begin_tariff(int64_t mode)
{
    begin(MONEY_DAY_MS);
    dsdn_sys_head_edit(chain_state(&chain), 0)->outage_ms = 7000; /* so that a rule that uses the wrong clock fails */
    chain_set(&chain, "load_target", 1);
    chain_set(&chain, "tariff_mode", mode);
    money_windows(&chain, 1, FIVE_CENTS);
}

static void the_shadow_reaches_the_usd_prices(void **unused)
{
    (void)unused;
    begin_tariff(1);
    money_windows(&chain, 14, FIVE_CENTS);
    assert_true(tariff()->shadow_storage < 66666666);
    money_windows(&chain, 1, FIVE_CENTS);
    assert_int_equal(tariff()->shadow_storage, 66666666);
    money_windows(&chain, 30, FIVE_CENTS);
    assert_int_equal(tariff()->cost_index, 10000);
    assert_int_equal(tariff()->shadow_compute, 1666666);
    assert_int_equal(tariff()->shadow_network, 20000000);
    assert_int_equal(dsdn_storage_price(chain_state(&chain)), 5000000);

    money_windows(&chain, 1, 2 * FIVE_CENTS);
    assert_int_equal(tariff()->shadow_network, 16000000);
    money_windows(&chain, 1, FIVE_CENTS / 2);
    assert_int_equal(tariff()->shadow_network, 19200000);
    money_windows(&chain, 1, 51000000);
    assert_int_equal(tariff()->shadow_network, 19607843);
    chain_set(&chain, "tariff_network_max", 19700000);
    money_windows(&chain, 2, 1);
    assert_int_equal(tariff()->shadow_network, 19700000);
    chain_set(&chain, "tariff_network_min", 19000000);
    money_windows(&chain, 2, UINT64_MAX);
    assert_int_equal(tariff()->shadow_network, 19000000);
}

static uint16_t index_with(uint16_t electricity, uint16_t storage, uint16_t bandwidth)
{
    struct dsdn_ev_validator_reported report = money_report(&chain, FIVE_CENTS);
    report.electricity = electricity;
    report.storage = storage;
    report.bandwidth = bandwidth;
    money_close(&chain, &report);
    return tariff()->cost_index;
}

static void the_cost_index_weighs_and_limits_its_inputs(void **unused)
{
    (void)unused;
    begin_tariff(1);
    assert_int_equal(index_with(12000, 9000, 11000), 10700);
    assert_int_equal(index_with(0, 0, 0), 10700);
    assert_int_equal(index_with(65535, 1, 10000), 12500);
    chain_set(&chain, "load_target", 1000000);
    assert_int_equal(index_with(10000, 10000, 10000), 9500);
    chain_set(&chain, "load_target", 1);
    for (int i = 0; i < 5; i++) gives(OK, chain_transfer(&chain, ALICE, key_bytes(&chain, BOB), 1));
    assert_int_equal(index_with(10000, 10000, 10000), 11000);
}

static void live_rent_rises_once_in_a_grace_period(void **unused)
{
    (void)unused;
    begin_tariff(2);
    const struct dsdn_state *s = chain_state(&chain);
    uint64_t left = 30 * 5000000, tenths = 0; /* the rent of 30 days, in prices times days */
    for (money_windows(&chain, 1, FIVE_CENTS); left >= dsdn_storage_price(s); money_windows(&chain, 1, FIVE_CENTS)) {
        left -= dsdn_storage_price(s);
        tenths += 10;
    }
    assert_int_equal(dsdn_storage_price(s), 8640000);
    assert_int_equal(tenths + (20 * left / dsdn_storage_price(s) + 1) / 2, 207);
    money_windows(&chain, 120, FIVE_CENTS);
    assert_int_equal(dsdn_rent_cost(s, 300ull << 30, 30 * 86400), 19999999800);
    assert_int_equal(dsdn_cycle_price(s), 1666666);
    assert_int_equal(dsdn_network_price(s), 20000000);
    money_windows(&chain, 2, 2 * FIVE_CENTS); /* it falls every day */
    assert_int_equal(dsdn_storage_price(s), 42666667);

    chain_set(&chain, "network_price", 0);
    assert_int_equal(dsdn_network_price(s), 0);
    chain_set(&chain, "tariff_mode", 1);
    assert_int_equal(dsdn_storage_price(s), 5000000);
    money_windows(&chain, 1, FIVE_CENTS);
    chain_set(&chain, "tariff_mode", 2);
    assert_int_equal(dsdn_storage_price(s), 5000000);
}

static void a_lease_pays_a_live_rise_from_its_review(void **unused)
{
    struct file file;
    (void)unused;
    begin_tariff(2);
    gives(OK, rent_pay(&chain, BOB, BOB, TOKEN));
    file_store(&chain, &file, BOB, 1, 1);
    const struct dsdn_row_lease *lease = dsdn_lease_at(chain_state(&chain), 0);
    money_windows(&chain, 27, FIVE_CENTS);
    assert_int_equal(lease->price, 5000000);
    money_windows(&chain, 1, FIVE_CENTS);
    assert_int_equal(lease->price, 10368000);
    assert_int_equal(lease->arrears_end_ms, 0);
}

static void source_after(uint64_t ms, enum dsdn_price_source source, uint64_t price)
{
    uint64_t got;
    chain_at(&chain, chain.time_ms + ms);
    assert_int_equal(dsdn_token_price(chain_state(&chain), &got), source);
    assert_int_equal(got, price);
}

static dsdn_outcome submit_workload(const struct file *module, uint8_t number)
{
    static const uint8_t zero[32];
    uint8_t id[32] = {number}, key[32];
    dsdn_object_key(key_bytes(&chain, BOB), module->id, key);
    const struct dsdn_ev_workload_submitted e = {.workload = id, .kind = 1, .module = key, .input = zero, .store = zero, .program = id,
                                                 .input_hash = zero, .state_root_before = zero, .steps_max = 1000, .cpu = 1, .memory_mb = 1,
                                                 .deadline = chain.time_ms + 60000, .max_fee = {0, TOKEN}};
    return chain_event(&chain, BOB, dsdn_EVENT_workload_submitted, &e);
}

static void without_a_price_only_new_work_is_refused(void **unused)
{
    struct file stored, waiting, refused;
    (void)unused;
    begin_tariff(2);
    chain.unchecked = false;
    gives(OK, rent_pay(&chain, BOB, BOB, TOKEN));
    file_store(&chain, &stored, BOB, 1, 1);
    file_make(&waiting, BOB, 2);
    file_make(&refused, BOB, 3);
    source_after(3600000, DSDN_PRICE_FRESH, FIVE_CENTS);
    source_after(1, DSDN_PRICE_STALE, FIVE_CENTS);
    source_after(3599999, DSDN_PRICE_STALE, FIVE_CENTS);
    gives(OK, file_declare(&chain, &waiting, 3));
    gives(OK, submit_workload(&stored, 1));

    chain.time_ms++;
    gives(NO(STALE_PRICE), file_declare(&chain, &refused, 1));
    gives(NO(STALE_PRICE), submit_workload(&stored, 2));
    source_after(0, DSDN_PRICE_NONE, 0);
    assert_int_equal(file_place(&chain, &waiting), 3);
    gives(OK, rent_pay(&chain, BOB, BOB, 1));
    gives(OK, rent_withdraw(&chain, BOB, 1));
    money_windows(&chain, 2, 0);
    assert_int_equal(dsdn_storage_price(chain_state(&chain)), 5000000);

    chain_set(&chain, "price_emergency", 70000000);
    source_after(0, DSDN_PRICE_EMERGENCY, 70000000);
    gives(OK, file_declare(&chain, &refused, 1));
    gives(OK, submit_workload(&stored, 2));
}

static void play_a_month(struct chain *c, int64_t mode)
{
    struct file file;
    money_open(c, MONEY_DAY_MS, 3650 * MONEY_DAY_MS, false);
    chain_set(c, "tariff_mode", mode);
    chain_set(c, "burn_phase", 2);
    chain_set(c, "transfer_fee", TOKEN);
    gives(OK, chain_transfer(c, ALICE, key_bytes(c, BOB), 1));
    gives(OK, rent_pay(c, BOB, BOB, TOKEN));
    for (uint32_t day = 1; day <= 40; day++) {
        money_windows(c, 1, day % 5 ? day * 1000000 : 0);
        file_store(c, &file, BOB, day, 2);
    }
    gives(OK, chain_event(c, NODE_0, dsdn_EVENT_reward_collected, &(struct dsdn_ev_reward_collected){key_bytes(c, NODE_0)}));
}

static void the_shadow_changes_no_other_table(void **unused)
{
    static struct chain fixed;
    (void)unused;
    play_a_month(&fixed, 0);
    play_a_month(&chain, 1);
    for (uint32_t i = 0; i < chain_state(&chain)->table_cnt; i++) {
        const struct dsdn_table *a = &chain_state(&fixed)->tables[i], *b = &chain_state(&chain)->tables[i];
        uint32_t size = a->desc->row_size;
        bool same = a->row_end == b->row_end;
        for (uint32_t row = 0; same && row < a->row_end; row++)
            same = dsdn_table_live(a, row) == dsdn_table_live(b, row) &&
                   (!dsdn_table_live(a, row) || memcmp(dsdn_row_at(a, row, size), dsdn_row_at(b, row, size), size) == 0);
        if (same == (i == dsdn_TABLE_tariff || i == dsdn_sys_TABLE_parameter)) fail_msg("table %s", a->desc->name);
    }
    chain_close(&fixed);
}

/* ---- the genesis ---- */

static int genesis_with(struct chain_options o, const char *says)
{
    static const uint8_t account[32] = {1};
    struct dsdn_genesis genesis;
    struct dsdn_error error;
    o.version = 4;
    o.allocations[0] = (struct dsdn_rec_allocation){.account = account, .amount = {0, 400}};
    int rc = chain_genesis(&genesis, &o, &error);
    if (rc)
        assert_non_null(strstr(error.message, says));
    else
        dsdn_genesis_free(&genesis);
    return rc;
}

static void a_genesis_must_fit_its_cap(void **unused)
{
    (void)unused;
    assert_int_equal(genesis_with((struct chain_options){.parameters = {{"reward_pool", 500}, {"subsidy_pool", 100}, {"supply_cap", 1000}}}, ""), 0);
    assert_int_equal(genesis_with((struct chain_options){.parameters = {{"reward_pool", 500}, {"subsidy_pool", 101}, {"supply_cap", 1000}}}, "supply_cap"),
                     DSDN_E_MALFORMED);
    assert_int_equal(genesis_with((struct chain_options){.parameters = {{"supply_cap", 399}}}, "supply_cap"), DSDN_E_MALFORMED);
    assert_int_equal(genesis_with((struct chain_options){.parameters = {{"reward_pool", 1ll << 57}}}, "largest possible"), DSDN_E_MALFORMED);
    assert_int_equal(genesis_with((struct chain_options){.parameters = {{"tariff_storage_max", 5}, {"tariff_storage_min", 6}}}, "tariff_storage_min"),
                     DSDN_E_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_window_mints_by_the_model, end),
        cmocka_unit_test_teardown(the_rate_falls_from_twelve_to_four_percent, end),
        cmocka_unit_test_teardown(the_flat_reward_empties_its_pool_in_under_eight_years, end),
        cmocka_unit_test(the_burn_is_limited_by_what_the_treasury_earns),
        cmocka_unit_test_teardown(skipped_days_burn_once_and_the_floor_stays, end),
        cmocka_unit_test_teardown(the_shadow_reaches_the_usd_prices, end),
        cmocka_unit_test_teardown(the_cost_index_weighs_and_limits_its_inputs, end),
        cmocka_unit_test_teardown(live_rent_rises_once_in_a_grace_period, end),
        cmocka_unit_test_teardown(a_lease_pays_a_live_rise_from_its_review, end),
        cmocka_unit_test_teardown(without_a_price_only_new_work_is_refused, end),
        cmocka_unit_test_teardown(the_shadow_changes_no_other_table, end),
        cmocka_unit_test(a_genesis_must_fit_its_cap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
