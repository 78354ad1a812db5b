/* link: dsdn_wallet --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply
 --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up --wrap=follower_turn
 --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
 --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=wallet_trace
 --wrap=wallet_replay */
/* The wallet applies a request at most once, however often it is interrupted and repeated
 * (client/wallet/wallet.h), and the transactions of the market (client/wallet/trade.h). */
#include "tests/client/wallet_rig.h"

#include "client/operator/operator.h"
#include "client/wallet/node_stats.h"
#include "client/wallet/trade.h"
#include "roles/book/book.h"
#include "roles/book/queries.h"

/* ---- repetitions ---- */

static void a_payment_that_was_shown_can_be_made_again(void **unused)
{
    (void)unused;
    succeeds(pay(CAROL, "1", NULL));
    assert_int_equal(chain_balance(&chain, BOB), preview.after);
    assert_true(dsdn_zero32(preview.similar) && dsdn_zero32(preview.pending) && dsdn_zero32(preview.resumed));
    assert_has(printed.text, "applied in batch 0");
    assert_has(printed.json.bytes, "\"repeated\":false");
    const struct id first = signed_id();
    rig_pass(MINUTE_MS);
    succeeds(pay(CAROL, "1", NULL));
    assert_has(printed.text, "applied in batch 2");
    assert_string_equal(hex_of(preview.similar, 64), first.text);
    assert_int_equal(preview.similar_ms, T0);
    assert_int_equal(tokens_received(CAROL), 2);
}

static void nothing_is_signed_in_a_dry_run_or_without_consent(void **unused)
{
    (void)unused;
    dry_run = true;
    succeeds(pay(CAROL, "1", NULL));
    assert_int_equal(preview.amount, TOKEN);
    dry_run = false;
    answer = DSDN_E_INTERRUPTED;
    fails(INTERRUPTED, "declined", pay(CAROL, "1", NULL));
    assert_int_not_equal(access(sub(&rig.home, "wallet").text, F_OK), 0);
    assert_int_equal(rig.submitted_cnt, 0);
}

static void nothing_is_sent_that_could_not_be_recorded(void **unused)
{
    (void)unused;
    assert_int_equal(symlink("nowhere/at/all", sub(&rig.home, "wallet").text), 0);
    assert_int_not_equal(pay(CAROL, "1", NULL), DSDN_OK);
    assert_int_equal(rig.submitted_cnt, 0);
}

static void an_interrupted_payment_that_arrived_is_shown_once_instead_of_repeated(void **unused)
{
    (void)unused;
    rig.stalled = true;
    rig.cancels_at = rig.ticks + SECOND_MS;
    fails(INTERRUPTED, "stopped before the transaction was in the log", pay(CAROL, "1", NULL));
    const struct id id = signed_id();
    rig.stalled = false;
    rig.cancels_at = 0;
    rig_publish();
    rig_pass(DAY_MS - 1);
    for (int i = 0; i < 2; i++) {
        dry_run = !i;
        succeeds(pay(CAROL, "1", NULL));
        assert_has(rig.notices, "has done this already");
        assert_has(printed.text, id.text);
        assert_has(printed.json.bytes, "\"repeated\":true");
        assert_true(tokens_received(CAROL) == 1 && !preview.amount);
    }
    succeeds(pay(CAROL, "1", NULL));
    assert_int_equal(tokens_received(CAROL), 2);
}

static void after_a_day_the_same_payment_is_a_new_one(void **unused)
{
    (void)unused;
    const struct id id = pay_in_vain(CAROL, "1", NULL);
    rig_publish();
    rig_pass(DAY_MS);
    succeeds(pay(CAROL, "1", NULL));
    assert_string_equal(hex_of(preview.similar, 64), id.text);
    assert_int_equal(tokens_received(CAROL), 2);
}

static void all_is_not_sent_twice_either(void **unused)
{
    (void)unused;
    pay_in_vain(CAROL, "all", NULL);
    rig_publish();
    rig_transfer(ALICE, rig_key(BOB), 5 * TOKEN);
    succeeds(pay(CAROL, "all", NULL));
    assert_int_equal(chain_balance(&chain, BOB), 5 * TOKEN);
}

static void a_pending_payment_is_repeated_with_its_nonce(void **unused)
{
    (void)unused;
    const struct id id = pay_in_vain(CAROL, "1", NULL);
    assert_int_equal(held_bundle(0).valid_until, T0 + HOUR_MS);
    rig_pass(HOUR_MS - MINUTE_MS);
    assert_string_equal(pay_in_vain(CAROL, "1", NULL).text, id.text);
    assert_string_equal(hex_of(preview.resumed, 64), id.text);
    rig_pass(1);
    const struct id renewed = pay_in_vain(CAROL, "1", NULL);
    assert_true(held_bundle(1).nonce == 1 && held_bundle(1).valid_until == chain.time_ms + HOUR_MS);

    succeeds(pay(CAROL, "1", NULL)); /* the first one wins */
    assert_has(printed.text, id.text);
    assert_int_equal(tokens_received(CAROL), 1);
    succeeds(show(renewed.text));
    assert_has(printed.text, "replaced in batch");
    succeeds(pay(CAROL, "1", NULL));
    assert_int_equal(tokens_received(CAROL), 2);
}

static void another_request_does_not_take_the_nonce_of_a_pending_one(void **unused)
{
    (void)unused;
    const struct id id = pay_in_vain(CAROL, "1", NULL);
    pay_in_vain(CAROL, "2", NULL);
    assert_string_equal(hex_of(preview.pending, 64), id.text);
    succeeds(pay(DAVE, "1", NULL));
    assert_true(tokens_received(CAROL) == 3 && tokens_received(DAVE) == 1 && nonce_of(BOB) == 3);
}

static void an_expired_transaction_frees_its_nonce(void **unused)
{
    (void)unused;
    const struct id id = pay_in_vain(CAROL, "1", "order 7");
    rig_drop();
    rig_pass(HOUR_MS);
    succeeds(show(id.text));
    assert_has(printed.text, "pending");
    fails(USAGE, "another recipient or amount", pay(DAVE, "1", "order 7"));
    rig_pass(1);
    succeeds(show(id.text));
    assert_has(printed.text, "expired");
    fails(USAGE, "no longer pending", bump(id.text));
    succeeds(pay(DAVE, "1", "order 7"));
    assert_true(nonce_of(BOB) == 1 && dsdn_zero32(preview.pending));
}

static void a_refused_transaction_frees_its_nonce(void **unused)
{
    (void)unused;
    rig.response = SUBMISSION_REFUSED;
    fails(AUTHORITY, "the coordinator says no", pay(CAROL, "1", NULL));
    const struct id id = signed_id();
    succeeds(show(id.text));
    assert_has(printed.text, "refused");
    rig.response = SUBMISSION_ACCEPTED;
    succeeds(pay(DAVE, "1", NULL));
    assert_int_equal(nonce_of(BOB), 1);
    succeeds(pay(CAROL, "1", NULL));
    assert_int_equal(tokens_received(CAROL), 1);
}

static void a_reference_is_paid_once_for_ever(void **unused)
{
    (void)unused;
    succeeds(pay(CAROL, "1", "order 7"));
    rig_pass(40 * DAY_MS);
    for (int i = 0; i < 2; i++) {
        succeeds(pay(CAROL, "1", "order 7"));
        assert_has(rig.notices, "with this reference was made already");
    }
    fails(USAGE, "another recipient or amount", pay(CAROL, "2", "order 7"));
    fails(USAGE, "another recipient or amount", pay(DAVE, "1", "order 7"));
    assert_int_equal(tokens_received(CAROL), 1);
    succeeds(pay(CAROL, "1", "order 8"));
    assert_int_equal(tokens_received(CAROL), 2);
}

static void a_payment_that_failed_or_was_overtaken_can_be_repeated(void **unused)
{
    (void)unused;
    rig.meanwhile = bob_spends_most_of_it_elsewhere;
    fails(AUTHORITY, "BALANCE_TOO_LOW", pay(CAROL, "20", "order 7"));
    assert_has(printed.text, "failed in batch 1");
    rig_transfer(ALICE, rig_key(BOB), 50 * TOKEN);
    rig.meanwhile = bob_uses_his_nonce_elsewhere;
    fails(INCOMPLETE, "used nonce", pay(CAROL, "21", "order 7"));
    assert_has(printed.text, "replaced in batch 3");
    succeeds(pay(CAROL, "21", "order 7"));
    assert_int_equal(tokens_received(CAROL), 21);
}

static void the_validator_raises_its_commission(void)
{
    rig_transfer(ALICE, rig_key(VALIDATOR), TOKEN);
    rig_event(VALIDATOR, dsdn_EVENT_commission_changed, &(struct dsdn_ev_commission_changed){.commission = 9000});
}

static void a_delegator_is_told_if_the_commission_rose_after_the_preview(void **unused)
{
    const struct wallet_request delegation = {.kind = PREVIEW_DELEGATE, .target = "one", .value = "100"};
    (void)unused;
    rig.meanwhile = the_validator_raises_its_commission;
    succeeds(send_request(delegation));
    assert_has(rig.notices, "raised its commission to 90 %");
    succeeds(send_request(delegation));
    assert_lacks(rig.notices, "commission");
}

/* ---- bumping ---- */

static void a_bump_offers_a_tenth_more_for_the_same_request(void **unused)
{
    (void)unused;
    const struct id id = pay_in_vain(CAROL, "1", "order 7");
    rig_pass(MINUTE_MS);
    rig.client->options.gas_price = 21;
    fails(USAGE, "--gas-price 22 or more", bump(id.text));
    rig.client->options.gas_price = 0;
    rig.stalled = true;
    fails(INCOMPLETE, "may still be applied", bump(id.text));
    assert_true(preview.gas_price == 22 && held_bundle(1).nonce == 1 && held_bundle(1).valid_until == held_bundle(0).valid_until);
    rig_drop();
    rig.stalled = false;
    succeeds(bump(id.text));
    assert_int_equal(preview.gas_price, 25);
    assert_int_equal(chain_balance(&chain, BOB), preview.after);

    fails(USAGE, "no longer pending", bump(id.text));
    fails(NOT_FOUND, "has not signed", bump("00000000"));
    succeeds(pay(CAROL, "1", "order 7"));
    assert_int_equal(tokens_received(CAROL), 1);
}

static void a_price_that_was_refused_does_not_count(void **unused)
{
    (void)unused;
    const struct id id = pay_in_vain(CAROL, "1", NULL);
    rig.response = SUBMISSION_REFUSED;
    rig.stalled = true;
    rig.client->options.gas_price = 1000;
    fails(AUTHORITY, "says no", bump(id.text));
    rig.client->options.gas_price = 0;
    dry_run = true;
    succeeds(bump(id.text));
    assert_int_equal(preview.gas_price, 22);
    chain_set(&chain, "gas_price_min", 30);
    succeeds(bump(id.text));
    assert_int_equal(preview.gas_price, 30);
}

/* ---- records ---- */

static void a_transaction_is_found_in_the_wallet_or_the_log(void **unused)
{
    (void)unused;
    rig_pass(1);
    succeeds(pay(CAROL, "1", NULL));
    struct id id = signed_id();
    id.text[8] = 0;
    rig.unsettled = 1;
    succeeds(show(id.text));
    assert_has(printed.text, "applied in batch 1 (not final yet)");
    rig.unsettled = 0;
    rig_become(CAROL);
    succeeds(show(id.text));
    assert_has(printed.text, "applied in batch 1 (final)");
    fails(NOT_FOUND, "not in the log", show("00000000"));
}

static void records_without_a_reference_are_kept_for_thirty_days(void **unused)
{
    const uint8_t *genesis = chain.log.genesis.hash;
    (void)unused;
    for (int i = 0; i < 4; i++) {
        succeeds(pay(CAROL, "1", i == 1 ? "order 7" : NULL));
        chain.time_ms++;
    }
    assert_int_equal(count_records(CAROL, genesis, T0 + 99 * DAY_MS), 0);
    assert_int_equal(count_records(BOB, rig_key(CAROL), T0 + 99 * DAY_MS), 0);
    assert_int_equal(count_records(BOB, genesis, T0 - 1), 4);
    assert_int_equal(count_records(BOB, genesis, T0 + 30 * DAY_MS - 1), 4);
    assert_int_equal(count_records(BOB, genesis, T0 + 30 * DAY_MS), 3);
    assert_int_equal(count_records(BOB, genesis, T0 + 99 * DAY_MS), 1);
    assert_int_equal(scratch_count(sub(&rig.home, "wallet").text), 1);
}

static void a_damaged_record_stops_the_wallet(void **unused)
{
    const struct path dir = sub(&rig.home, "wallet"), path = sub(&dir, pay_in_vain(CAROL, "1", NULL).text);
    size_t len;
    uint8_t *bytes = slurp(path.text, &len), copy[1024] = {0};
    const struct {
        size_t at, len;
        uint8_t value;
    } damages[] = {{7, len, '2'}, {8, len, OUTBOX_ENDED + 1}, {0, len - 1, 'D'}, {0, len + 1, 'D'}, {0, 104, 'D'}};
    (void)unused;
    for (size_t i = 0; i < sizeof damages / sizeof *damages; i++) {
        memcpy(copy, bytes, len);
        copy[damages[i].at] = damages[i].value;
        spew(path.text, copy, damages[i].len);
        fails(MALFORMED, "is damaged", pay(CAROL, "1", NULL));
    }
    free(bytes);
}

/* ---- the market ---- */

#define TRADE(what, ...) trade((struct trade_request){.verb = (what), __VA_ARGS__})
static int trade(struct trade_request request)
{
    const struct wallet_dialogue d = begin_command();
    return end_command(trade_send(rig.client, &request, &d, no_error()));
}

/* Each node has a token for gas. */
static void open_market(void)
{
    for (int node = NODE_0; node < NODE_0 + NODES; node++) rig_transfer(DAVE, rig_key(node), TOKEN);
    rent_workers(&chain);
}

static uint32_t rows_of(uint32_t table)
{
    return rig_state()->tables[table].live_cnt;
}

/* The only one. */
static uint32_t row_of(uint32_t table)
{
    uint32_t row = 0;
    assert_int_equal(rows_of(table), 1);
    while (!dsdn_table_live(&rig_state()->tables[table], row)) row++;
    return row;
}

static const struct dsdn_row_quote *only_quote(void)
{
    return dsdn_quote_at(rig_state(), row_of(dsdn_TABLE_quote));
}

/* The balance that the preview has promised. */
static void assert_balance_as_previewed(int person)
{
    char member[64];
    (void)snprintf(member, sizeof member, "after\":\"%llu\"", (unsigned long long)chain_balance(&chain, person));
    assert_has(printed.json.bytes, member);
}

static void the_terms_of_an_order_are_checked(void **unused)
{
    static const struct {
        struct trade_request request;
        const char *reason;
    } cases[] = {
        {{"order", "0", "1", .hours = 1}, "from 1 to 16"},
        {{"order", "17", "1", .hours = 1}, "from 1 to 16"},
        {{"order", "many", "1", .hours = 1}, "from 1 to 16"},
        {{"order", "1", NULL, .hours = 1}, "needs --hours, and --price"},
        {{"order", "1", "1", .hours = 0}, "needs --hours, and --price"},
        {{"order", "1", "1", .tier = "tin", .hours = 1}, "bronze, silver or gold"},
        {{"order", "1", "1", .hours = 1, .expires_s = 15 * 86400 + 1}, "at most 1296000"},
        {{"order", "1", "1", .node = "ab", .hours = 1, .expires_s = 1}, "cannot wait in the book"},
        {{"order", "1", "0.00000001", .hours = 1}, "--price must be from"},
        {{"order", "1", "100000000000", .hours = 1}, "--price must be from"},
        {{"offer", "1", "1", .hours = 1}, "a node signs its offers"},
        {{"publish", "file", .name = NULL}, "needs --name"},
        {{"publish", "file", .name = "a\tb"}, "control characters"},
    };
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) fails(USAGE, cases[i].reason, trade(cases[i].request));
    fails(INCOMPLETE, "no bronze offer without Linux programs covers 2 hours", TRADE("order", "1", "1", .hours = 2));
    fails(INCOMPLETE, "BALANCE_TOO_LOW: at most", TRADE("order", "16", "32", .hours = 2, .expires_s = 15 * 86400));
    chain_set(&chain, "market_listed", 1);
    fails(USAGE, "MARKET_UNLISTED", TRADE("order", "1", "1", .hours = 2));
    assert_int_equal(rig.submitted_cnt, 0);
    assert_true(trade_is_verb("publish") && !trade_is_verb("book"));
}

static void an_offer_lasts_a_day_and_only_its_node_cancels_it(void **unused)
{
    (void)unused;
    open_market();
    rig_become(NODE_0);
    fails(USAGE, "1, 24, 168 or 720", TRADE("offer", "2", "0.5", .hours = 25));
    succeeds(TRADE("offer", "2", "0.5", .tier = "Silver", .programs = true));
    assert_balance_as_previewed(NODE_0);
    const struct dsdn_row_quote q = *only_quote();
    assert_true(q.slots == 2 && q.hours == 24 && q.price == TOKEN / 2 && q.tier == DSDN_TIER_SILVER && q.programs);
    assert_has(printed.json.bytes, hex_of(q.quote, 64));
    rig_become(BOB);
    fails(USAGE, "only the key that signed", TRADE("cancel", hex_of(q.quote, 10)));
    rig_pass(DAY_MS - 1);
    rig_become(NODE_0);
    succeeds(TRADE("cancel", hex_of(q.quote, 10)));
    assert_int_equal(rows_of(dsdn_TABLE_quote), 0);
    fails(NOT_FOUND, "offer, order or contract", TRADE("cancel", hex_of(q.quote, 10)));
}

static void an_order_pays_the_offers_price_and_holds_the_rest(void **unused)
{
    (void)unused;
    open_market();
    rig_become(NODE_0);
    succeeds(TRADE("offer", "2", "0.5"));
    rig_become(BOB);
    fails(INCOMPLETE, "no bronze offer", TRADE("order", "1", "1", .node = hex_of(rig_key(NODE_0 + 1), 10), .hours = 5));
    fails(INCOMPLETE, "no bronze offer with Linux", TRADE("order", "1", "1", .hours = 5, .programs = true));
    succeeds(TRADE("order", "3", "1", .hours = 5, .expires_s = 7200));
    assert_balance_as_previewed(BOB);
    assert_int_equal(chain_balance(&chain, BOB) / TOKEN, 1000 - 5 - 5 - 1);
    const struct dsdn_row_contract k = *dsdn_contract_at(rig_state(), row_of(dsdn_TABLE_contract));
    assert_true(k.slots == 2 && k.hours == 5 && k.price == TOKEN / 2);
    assert_has(printed.json.bytes, hex_of(k.contract, 64));
    succeeds(TRADE("cancel", hex_of(only_quote()->quote, 10)));
    assert_balance_as_previewed(BOB);

    rig_pass(HOUR_MS + MINUTE_MS);
    rig_become(CAROL);
    fails(USAGE, "only its buyer", TRADE("cancel", hex_of(k.contract, 10)));
    rig_become(BOB);
    uint64_t before = chain_balance(&chain, BOB);
    succeeds(TRADE("cancel", hex_of(k.contract, 10)));
    assert_balance_as_previewed(BOB);
    assert_in_range(chain_balance(&chain, BOB) - before, 3 * TOKEN - TOKEN / 10, 3 * TOKEN);
    fails(USAGE, "is in its last hour", TRADE("cancel", hex_of(k.contract, 10)));
}

static void an_offer_earns_the_price_and_hours_of_waiting_orders(void **unused)
{
    (void)unused;
    open_market();
    succeeds(TRADE("order", "2", "1", .hours = 5, .expires_s = 7200));
    succeeds(TRADE("order", "1", "2", .hours = 3, .expires_s = 7200));
    rig_become(NODE_0);
    succeeds(TRADE("offer", "3", "0.5"));
    assert_has(printed.json.bytes, "\"matched_slots\":3,\"matched_value\":\"1600000000\"");
}

/* The nodes of open_market are not in the log, so the wallet's replay would not know them. */
static void register_worker(void)
{
    const struct dsdn_registration r = {
        .node = &chain.keys[WORKER], .zone = "east", .address = "node.invalid:1", .capacity_gb = 10};
    const struct dsdn_ev_worker_declared worker = rent_worker(&chain, WORKER);
    bool active = false;
    rig_transfer(DAVE, rig_key(WORKER), TOKEN);
    rig_become(DAVE);
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    succeeds(client_stake(rig.client, rig_key(WORKER), 900 * TOKEN, false, no_error()));
    succeeds(agent_end(rig.client, client_node_register(rig.client, &r, &active, no_error())));
    assert_true(active);
    rig_event(WORKER, dsdn_EVENT_worker_declared, &worker);
}

static void an_interrupted_trade_is_shown_even_if_it_could_not_be_made_again(void **unused)
{
    static const struct {
        struct trade_request request;
        const char *refusal;
    } cases[] = {{{"order", "2", "1", .hours = 5}, "no bronze offer"},
                 {{"order", "10", "30", .hours = 2, .expires_s = 7200}, "BALANCE_TOO_LOW"}};
    (void)unused;
    register_worker();
    rig_become(WORKER);
    succeeds(TRADE("offer", "2", "0.5"));
    rig_become(BOB);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        rig.stalled = true;
        fails(INCOMPLETE, "may still be applied", trade(cases[i].request));
        rig.stalled = false;
        rig_publish();
        rig.submitted_cnt = 0;
        succeeds(trade(cases[i].request));
        assert_has(printed.json.bytes, "\"repeated\":true");
        fails(INCOMPLETE, cases[i].refusal, trade(cases[i].request));
        assert_int_equal(rig.submitted_cnt, 0);
    }
}

static void an_interrupted_order_is_posted_once(void **unused)
{
    (void)unused;
    rig.stalled = true;
    fails(INCOMPLETE, "may still be applied", TRADE("order", "1", "1", .hours = 5, .expires_s = 7200));
    rig.stalled = false;
    rig_publish();
    succeeds(TRADE("order", "1", "1", .hours = 6, .expires_s = 7200));
    succeeds(TRADE("order", "1", "2", .hours = 5, .expires_s = 7200));
    succeeds(TRADE("order", "2", "1", .hours = 5, .expires_s = 7200));
    rig_pass(MINUTE_MS);
    succeeds(TRADE("order", "1", "1", .hours = 5, .expires_s = 7200));
    assert_int_equal(rows_of(dsdn_TABLE_quote), 4);
    succeeds(TRADE("order", "1", "1", .hours = 5, .expires_s = 7200));
    assert_int_equal(rows_of(dsdn_TABLE_quote), 5);
    rig_pass(2 * HOUR_MS - 1);
    assert_int_equal(rows_of(dsdn_TABLE_quote), 1);
    rig_pass(2);
    assert_int_equal(rows_of(dsdn_TABLE_quote), 0);
}

/* ---- other commands ---- */

#define STATS(...) node_stats((struct node_stats_request){__VA_ARGS__})
static int node_stats(struct node_stats_request request)
{
    const struct wallet_dialogue d = begin_command();
    return end_command(wallet_node_stats(rig.client, &request, &d.report, no_error()));
}

static void statistics_need_a_month_that_the_log_has_reached(void **unused)
{
    (void)unused;
    rig_become(ALICE);
    rig_pass(30 * DAY_MS);
    succeeds(STATS(.server_cost = "100usd", .bandwidth_cost = "7usd"));
    assert_has(printed.json.bytes, "\"complete\":false");
    assert_has(printed.text, "$100.00");
    assert_has(printed.text, "$7.00");
    fails(USAGE, "--server-cost is an amount in USD", STATS(.server_cost = "100"));
    fails(USAGE, "--bandwidth-cost is an amount in USD", STATS(.bandwidth_cost = "100"));
    fails(NOT_FOUND, "not registered", STATS(.node = "00000000"));
    chain.time_ms = 31 * DAY_MS;
    fails(INCOMPLETE, "has not reached 1970-02", STATS(.month = "1970-02"));
    rig_pass(0);
    succeeds(STATS(.month = "1970-01", .node = hex_of(rig_key(NODE_0), 8)));
    assert_has(printed.json.bytes, "\"complete\":true");
}

static void lower_feature_levels_have_no_market_and_no_bumps(void **unused)
{
    (void)unused;
    const struct id pending = pay_in_vain(CAROL, "1", NULL);
    dsdn_sys_head_edit(rig_state(), 0)->feature_level = 1;
    fails(USAGE, "has no market: its feature level is 1", TRADE("cancel", "abcdef01"));
    dsdn_sys_head_edit(rig_state(), 0)->feature_level = 0;
    fails(USAGE, "charges no gas", bump(pending.text));
}

/* ---- older history, and limits of the market ---- */

static void without_history_only_a_payment_that_was_shown_is_known(void **unused)
{
    (void)unused;
    succeeds(pay(CAROL, "1", "order 7"));
    const struct id id = pay_in_vain(CAROL, "1", "order 8");
    rig_publish();
    pruned = true;
    succeeds(pay(CAROL, "1", "order 7"));
    assert_has(printed.json.bytes, "\"final\":true");
    fails(INCOMPLETE, "cannot tell whether", pay(CAROL, "1", "order 8"));
    pruned = false;
    assert_int_equal(tokens_received(CAROL), 2);
    fails(USAGE, "several transactions", show(""));
    rig.cancels_at = rig.ticks;
    fails(INTERRUPTED, "while reading the log", show(id.text));
}

static void an_outcome_that_could_not_be_printed_is_shown_again(void **unused)
{
    struct wallet_order order;
    char byte;
    (void)unused;
    succeeds(wallet_read(&(struct wallet_request){PREVIEW_PAY, hex_of(rig_key(CAROL), 64), .value = "1"},
                         &order, no_error()));
    struct wallet_dialogue d = begin_command();
    d.report.out = fmemopen(&byte, 1, "w");
    succeeds(end_command(wallet_send(rig.client, &order, &d, &preview, no_error())));
    (void)fclose(d.report.out);
    succeeds(pay(CAROL, "1", NULL));
    assert_int_equal(tokens_received(CAROL), 1);
}

static void only_its_own_nonce_and_request_matter_to_a_transaction(void **unused)
{
    (void)unused;
    rig.client->options.gas_price = 100;
    pay_in_vain(CAROL, "1", "order 7");
    rig.client->options.gas_price = 0;
    const struct id id = pay_in_vain(CAROL, "2", NULL);
    dry_run = true;
    succeeds(bump(id.text));
    assert_int_equal(preview.gas_price, 22);
    rig_drop();
    bob_uses_his_nonce_elsewhere();
    succeeds(pay(DAVE, "1", "order 7"));
    rig_pass(HOUR_MS + 1);
    succeeds(pay(CAROL, "2", NULL));
    assert_true(dsdn_zero32(preview.similar));
}

static void an_offer_expires_when_asked_or_as_late_as_the_log_allows(void **unused)
{
    char price[AMOUNT_TEXT_LEN];
    (void)unused;
    open_market();
    rig_become(NODE_0);
    fails(USAGE, "`market offer` needs --price", TRADE("offer", "1"));
    chain_set(&chain, "claim_ms", 4 * HOUR_MS);
    succeeds(TRADE("offer", "1", decimal_text(dsdn_book_least_price(rig_state()), 8, 0, price),
                   .expires_s = 3600));
    succeeds(TRADE("offer", "1", decimal_text(DSDN_BOOK_PRICE_MAX, 8, 0, price)));
    fails(USAGE, "the log would reject it", TRADE("offer", "16", "1"));
    for (uint32_t left = 2; left--;) {
        rig_pass(HOUR_MS + 1);
        assert_int_equal(rows_of(dsdn_TABLE_quote), left);
    }
}

static void an_interrupted_order_in_usd_is_posted_once_although_the_rate_moves(void **unused)
{
    (void)unused;
    rig_set_token_price(1000000000);
    rig.stalled = true;
    fails(INCOMPLETE, "may still be applied", TRADE("order", "1", "1usd", .hours = 5, .expires_s = 7200));
    rig.stalled = false;
    rig_publish();
    rig_set_token_price(1100000000);
    succeeds(TRADE("order", "1", "10", .hours = 5, .expires_s = 7200)); /* as many base units as nano-USD */
    succeeds(TRADE("order", "1", "2usd", .hours = 5, .expires_s = 7200));
    assert_int_equal(rows_of(dsdn_TABLE_quote), 3);
    succeeds(TRADE("order", "1", "1usd", .hours = 5, .expires_s = 7200));
    assert_int_equal(rows_of(dsdn_TABLE_quote), 3);
}

static void the_tier_and_the_programs_tell_orders_apart(void **unused)
{
    (void)unused;
    rig.stalled = true;
    for (uint32_t i = 0; i < 3; i++) {
        fails(INCOMPLETE, "may still be applied",
              TRADE("order", "1", "1", .tier = i == 1 ? "gold" : NULL, .hours = 5, .expires_s = 7200,
                    .programs = i == 2));
        assert_int_equal(held_bundle(i).nonce, 1 + i);
    }
    dry_run = true;
    succeeds(TRADE("order", "1", "1", .hours = 5, .expires_s = 7200));
    assert_lacks(printed.json.bytes, "\"list\"");
}

static void a_record_has_a_fixed_layout_and_keeps_the_reference_to_itself(void **unused)
{
    (void)unused;
    uint8_t expected[40] = "DSDNWTX1", reference[32];
    struct outbox box;
    size_t len;
    for (int i = 0; i < 3; i++) rig_pass(1);
    rig.unsettled = 1;
    const struct path dir = sub(&rig.home, "wallet"),
                      path = sub(&dir, pay_in_vain(CAROL, "1", "order 7").text);
    uint8_t *bytes = slurp(path.text, &len);
    dsdn_store64(expected + 16, 2);
    dsdn_store64(expected + 24, T0 + 3);
    dsdn_store64(expected + 32, TOKEN + preview.fee);
    dsdn_sha256("order 7", 7, reference);
    assert_memory_equal(bytes, expected, sizeof expected);
    assert_memory_equal(bytes + 72, reference, 32);
    assert_null(memmem(rig.held->bytes, rig.held->len, reference, 32));
    free(bytes);
    succeeds(outbox_load(&box, rig.home.text, chain.log.genesis.hash, rig_key(BOB), T0, no_error()));
    assert_int_equal(box.entries->since, 2);
    outbox_free(&box);

    assert_false(unlink(path.text) || symlink("deleted", path.text));
    assert_int_equal(count_records(BOB, chain.log.genesis.hash, T0), 0);
    assert_false(unlink(path.text) || mkdir(path.text, 0700));
    assert_int_not_equal(pay(CAROL, "1", "order 7"), DSDN_OK);
    fails(IO, "reading", outbox_load(&box, key_file_of(BOB), reference, reference, T0, no_error()));
}

static void a_bump_keeps_the_reference(void **unused)
{
    (void)unused;
    const struct id id = pay_in_vain(CAROL, "1", "order 7");
    rig_drop();
    succeeds(bump(id.text));
    assert_string_equal(hex_of(preview.target, 64), id.text);
    fails(USAGE, "another recipient or amount", pay(DAVE, "1", "order 7"));
}

static bool starts_at_head; /* a replay begins with the present state, as after pruning */

INSTEAD(int, wallet_replay,
        (const struct wallet_log *log, uint64_t from, const struct wallet_watcher *w, ERROR))
{
    if (!starts_at_head) return __real_wallet_replay(log, from, w, why);
    if (w->changed) w->changed(w->self, rig_state(), NULL);
    assert_false(w->before(w->self, rig_state(), NULL));
    return DSDN_OK;
}

static void a_month_needs_the_log_from_its_first_millisecond(void **unused)
{
    (void)unused;
    struct statement m = {.type = STATEMENT_INVOICE};
    struct wallet_log log;
    chain_at(&chain, 31 * DAY_MS - 1);
    rig_pass(1);
    succeeds(STATS(.month = "1970-02"));
    starts_at_head = true;
    fails(INCOMPLETE, "older history", STATS(.month = "1970-02"));
    assert_false(wallet_log_open(rig.client, &log, NULL) || statement_month(&m, "1970-02", 0, NULL));
    fails(INCOMPLETE, "older history", wallet_statement(&log, &m, no_error()));
    starts_at_head = false;
    dsdn_sys_head_edit(rig_state(), 0)->feature_level = 1;
    fails(USAGE, "does not pay", STATS(.month = "1970-02"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_payment_that_was_shown_can_be_made_again),
        TEST(nothing_is_signed_in_a_dry_run_or_without_consent),
        TEST(nothing_is_sent_that_could_not_be_recorded),
        TEST(an_interrupted_payment_that_arrived_is_shown_once_instead_of_repeated),
        TEST(after_a_day_the_same_payment_is_a_new_one),
        TEST(all_is_not_sent_twice_either),
        TEST(a_pending_payment_is_repeated_with_its_nonce),
        TEST(another_request_does_not_take_the_nonce_of_a_pending_one),
        TEST_7(an_expired_transaction_frees_its_nonce),
        TEST(a_refused_transaction_frees_its_nonce),
        TEST(a_reference_is_paid_once_for_ever),
        TEST_7(a_reference_is_paid_once_for_ever),
        TEST_7(a_payment_that_failed_or_was_overtaken_can_be_repeated),
        TEST(a_delegator_is_told_if_the_commission_rose_after_the_preview),
        TEST(a_bump_offers_a_tenth_more_for_the_same_request),
        TEST_7(a_bump_offers_a_tenth_more_for_the_same_request),
        TEST(a_price_that_was_refused_does_not_count),
        TEST(a_transaction_is_found_in_the_wallet_or_the_log),
        TEST_7(records_without_a_reference_are_kept_for_thirty_days),
        TEST(a_damaged_record_stops_the_wallet),
        TEST(the_terms_of_an_order_are_checked),
        TEST(an_offer_lasts_a_day_and_only_its_node_cancels_it),
        TEST(an_order_pays_the_offers_price_and_holds_the_rest),
        TEST(an_offer_earns_the_price_and_hours_of_waiting_orders),
        TEST(an_interrupted_trade_is_shown_even_if_it_could_not_be_made_again),
        TEST(an_interrupted_order_is_posted_once),
        TEST(statistics_need_a_month_that_the_log_has_reached),
        TEST(lower_feature_levels_have_no_market_and_no_bumps),
        TEST_7(without_history_only_a_payment_that_was_shown_is_known),
        TEST(an_outcome_that_could_not_be_printed_is_shown_again),
        TEST(only_its_own_nonce_and_request_matter_to_a_transaction),
        TEST(an_offer_expires_when_asked_or_as_late_as_the_log_allows),
        TEST(an_interrupted_order_in_usd_is_posted_once_although_the_rate_moves),
        TEST(the_tier_and_the_programs_tell_orders_apart),
        TEST_7(a_record_has_a_fixed_layout_and_keeps_the_reference_to_itself),
        TEST_7(a_bump_keeps_the_reference),
        TEST(a_month_needs_the_log_from_its_first_millisecond),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
