/* `dsdn node stats`: receipts and a subsidy claim are put into the state by hand, and the real reducers pay them. */
#include "tests/support/money_util.h"

#include "roles/chain/effects.h"
#include "sinks/transfer/credit.h"
#include "views/words/money_story.h"
#include "views/client/node_stats.h"

static struct chain chain;
static struct node_stats stats;

static void watch(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    node_stats_step(self, s, &chain.log.prepared, step);
}

static int begin(void **unused)
{
    (void)unused;
    money_open(&chain, QUARTER_MS, QUARTER_MS, false);
    chain_set(&chain, "challenge_ms", 1000);
    stats = (struct node_stats){.month = "2026-12",
                                .operator= key_bytes(&chain, ALICE),
                                .read_memo = dsdn_read_memo,
                                .complete = true};
    dsdn_engine_observe(chain.log.engine, watch, &stats);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    chain_close(&chain);
    return 0;
}

static uint32_t pay_receipt(int node, uint8_t kind, uint8_t market, uint64_t reward)
{
    struct dsdn_state *s = chain_state(&chain);
    uint8_t key[32];
    made_key(s->tables[dsdn_TABLE_receipt].live_cnt, key);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_receipt], 1, NULL), 0);
    uint32_t row = dsdn_receipt_insert(s, key);
    struct dsdn_row_receipt *r = dsdn_receipt_edit(s, row);
    r->kind = kind;
    r->market = market;
    r->state = DSDN_RECEIPT_READY;
    memcpy(r->node, key_bytes(&chain, node), 32);
    dsdn_units_hold(s, key_bytes(&chain, WHALE), &r->reward, reward, DSDN_MOVE_receipt);
    dsdn_state_settle(s);
    gives(OK, receipt_claim(&chain, node, row, NULL));
    gives(NO(RECEIPT_CLAIMED), receipt_claim(&chain, node, row, NULL));
    chain_at(&chain, chain.time_ms + 1000);
    return row;
}

static void earn(int node, uint8_t kind, uint64_t units)
{
    (void)pay_receipt(node, kind, 0, (units * 10 + 6) / 7);
}

static void a_market_receipt_pays_the_operator_85_percent(void **unused)
{
    (void)unused;
    struct money_story story = {.cnt = 0};
    uint32_t row = pay_receipt(NODE_0, DSDN_RECEIPT_COMPUTE, 1, 100 * TOKEN);
    const struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_earning_at(s, dsdn_earning_find(s, key_bytes(&chain, NODE_0)))->units, 85 * TOKEN);
    assert_int_equal(stats.income[NODE_COMPUTE].units, 85 * TOKEN);
    money_story_receipt(&story, s, row, NULL);
    assert_non_null(strstr(story.lines[story.cnt - 1].en, "85.00000000 went to the operator"));
    assert_non_null(strstr(story.lines[story.cnt - 1].en, "10.00000000 to the validators (10 %), and 5.00000000 were burnt"));
}

static void prints(const char *expected, const char *in_json)
{
    char text[2048] = "";
    struct dsdn_text json;
    FILE *out = fmemopen(text, sizeof text, "w");
    dsdn_text_init(&json, 4096, 0);
    dsdn_text_open(&json, '{');
    report_node_stats(&(struct report){.out = out, .json = &json}, &stats);
    dsdn_text_put(&json, "", 1);
    fclose(out);
    assert_string_equal(text, expected);
    assert_non_null(strstr((const char *)json.bytes, in_json));
    dsdn_text_free(&json);
}

static void a_month_with_costs(void **unused)
{
    (void)unused;
    money_windows(&chain, 1, FIVE_CENTS);
    earn(NODE_0, DSDN_RECEIPT_STORAGE, 3000 * TOKEN);
    earn(NODE_0 + 1, DSDN_RECEIPT_COMPUTE, 1000 * TOKEN);
    stats.costs[NODE_SERVER] = 100000000000;
    stats.costs[NODE_BANDWIDTH] = 30000000000;
    prints("Payments in 2026-12\n"
           "  Storage               $150.00                 3000 NUSA\n"
           "  Compute                $50.00                 1000 NUSA\n"
           "  Subsidy                 $0.00                    0 NUSA\n"
           "Revenue                 $200.00                 4000 NUSA\n"
           "  Server                $100.00                 2000 NUSA\n"
           "  Bandwidth              $30.00                  600 NUSA\n"
           "Costs                   $130.00                 2600 NUSA\n"
           "Profit                   $70.00                 1400 NUSA\n",
           "\"profit\":{\"units\":\"140000000000\",\"usd\":\"70.000000000\"}");
}

static void transfer_a_token(int to, const uint8_t *memo)
{
    const struct dsdn_ev_transfer e = {
        .to = key_bytes(&chain, to), .amount = {0, TOKEN}, .max_fee = {0, TOKEN}, .memo_hash = memo};
    gives(OK, chain_event(&chain, WHALE, dsdn_EVENT_transfer, &e));
}

static void payments_for_downloads_are_revenue(void **unused)
{
    (void)unused;
    money_windows(&chain, 1, FIVE_CENTS);
    transfer_a_token(NODE_0, dsdn_read_memo);
    transfer_a_token(NODE_0, NULL);
    transfer_a_token(ALICE, dsdn_read_memo);
    prints("Payments in 2026-12\n"
           "  Storage                 $0.00                    0 NUSA\n"
           "  Compute                 $0.00                    0 NUSA\n"
           "  Subsidy                 $0.00                    0 NUSA\n"
           "  Downloads               $0.05                    1 NUSA\n"
           "Revenue                   $0.05                    1 NUSA\n"
           "For costs and profit, add --server-cost and --bandwidth-cost, as in --server-cost 100usd.\n",
           "\"downloads\":{\"units\":\"100000000\"");
}

static void pay_subsidy(int node, uint64_t units)
{
    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_service], 1, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_deadline], 1, NULL), 0);
    struct dsdn_row_service *service = dsdn_service_edit(s, dsdn_service_insert(s, key_bytes(&chain, node)));
    service->claim = units;
    memcpy(service->payee, key_bytes(&chain, ALICE), 32);
    dsdn_economy_edit(s, 0)->claims_unpaid++;
    dsdn_deadline_set(&(struct dsdn_context){.state = s}, DSDN_CLOCK_TIME, chain.time_ms, DSDN_DEADLINE_subsidy_due, service->node, 32);
    dsdn_state_settle(s);
    chain_apply(&chain);
}

static void one_node_with_a_loss_and_a_payment_without_a_price(void **unused)
{
    (void)unused;
    stats.node = key_bytes(&chain, NODE_0);
    stats.complete = false;
    stats.costs[NODE_SERVER] = 100000000000;
    chain_set(&chain, "subsidy_pool", MILLION);
    chain_set(&chain, "reward_pool", MILLION);
    chain_set(&chain, "issue_model", 1);
    earn(NODE_0, DSDN_RECEIPT_STORAGE, 7 * TOKEN);
    money_windows(&chain, 1, FIVE_CENTS);
    earn(NODE_0 + 1, DSDN_RECEIPT_STORAGE, 1000 * TOKEN);
    pay_subsidy(NODE_0 + 1, 100 * TOKEN);
    pay_subsidy(NODE_0, 350 * TOKEN);
    money_windows(&chain, 1, 2 * FIVE_CENTS);
    prints("Payments in 2026-12 so far\n"
           "  Storage                     ?                    7 NUSA\n"
           "  Compute                 $0.00                    0 NUSA\n"
           "  Subsidy                $17.50                  350 NUSA\n"
           "Revenue                       ?                  357 NUSA\n"
           "  Server                $100.00                 1000 NUSA\n"
           "  Bandwidth               $0.00                    0 NUSA\n"
           "Costs                   $100.00                 1000 NUSA\n"
           "Profit                        ?                 -643 NUSA\n"
           "? The network had no token price at that time.\n",
           "\"profit\":{\"units\":\"-64300000000\",\"usd\":null}");
}

static void another_operator_is_not_counted(void **state)
{
    (void)state;
    stats.operator= key_bytes(&chain, BOB);
    earn(NODE_0, DSDN_RECEIPT_STORAGE, 7 * TOKEN);
    pay_subsidy(NODE_0, TOKEN);
    assert_false(stats.income[NODE_STORAGE].units || stats.income[NODE_SUBSIDY].units);
}

static void costs_without_a_price_are_only_in_usd(void **unused)
{
    (void)unused;
    stats.costs[NODE_BANDWIDTH] = 2000000000;
    prints("Payments in 2026-12\n"
           "  Storage                 $0.00                    0 NUSA\n"
           "  Compute                 $0.00                    0 NUSA\n"
           "  Subsidy                 $0.00                    0 NUSA\n"
           "Revenue                   $0.00                    0 NUSA\n"
           "  Server                  $0.00                    0 NUSA\n"
           "  Bandwidth               $2.00                    ? NUSA\n"
           "Costs                     $2.00                    ? NUSA\n"
           "Profit                   -$2.00                    ? NUSA\n"
           "? The network had no token price at that time.\n",
           "\"profit\":{\"units\":null,\"usd\":\"-2.000000000\"}");
}

static void one_payment_without_a_price_leaves_the_revenue_unknown(void **unused)
{
    (void)unused;
    earn(NODE_0, DSDN_RECEIPT_COMPUTE, 7 * TOKEN);
    money_windows(&chain, 1, FIVE_CENTS);
    earn(NODE_0, DSDN_RECEIPT_COMPUTE, 7 * TOKEN);
    prints("Payments in 2026-12\n"
           "  Storage                 $0.00                    0 NUSA\n"
           "  Compute                     ?                   14 NUSA\n"
           "  Subsidy                 $0.00                    0 NUSA\n"
           "Revenue                       ?                   14 NUSA\n"
           "For costs and profit, add --server-cost and --bandwidth-cost, as in --server-cost 100usd.\n"
           "? The network had no token price at that time.\n",
           "{\"month\":\"2026-12\",\"complete\":true,\"price\":{\"usd\":\"0.050000000\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_market_receipt_pays_the_operator_85_percent, begin, end),
        cmocka_unit_test_setup_teardown(payments_for_downloads_are_revenue, begin, end),
        cmocka_unit_test_setup_teardown(a_month_with_costs, begin, end),
        cmocka_unit_test_setup_teardown(one_node_with_a_loss_and_a_payment_without_a_price, begin, end),
        cmocka_unit_test_setup_teardown(another_operator_is_not_counted, begin, end),
        cmocka_unit_test_setup_teardown(costs_without_a_price_are_only_in_usd, begin, end),
        cmocka_unit_test_setup_teardown(one_payment_without_a_price_leaves_the_revenue_unknown, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
