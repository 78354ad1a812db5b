/* The explorer's queries, pages and figures (docs/reference/explorer.md), from rows that the test writes. */
#include "tests/support/view_files.h"
#include "tests/support/scratch.h"

#include "views/explorer/explorer.h"

#define EIGHT_MORE       "{},{},{},{},{},{},{},{},"
#define TWENTY_FOUR_MORE EIGHT_MORE EIGHT_MORE EIGHT_MORE

static struct explorer *explorer;
static struct explorer_query query;
static struct path directory;

static int begin(void **unused)
{
    rig_begin(unused);
    directory = scratch_make();
    return explorer_new(&(struct explorer_options){.directory = directory.text}, rig.chain.log.engine,
                        &explorer, NULL);
}

static int end(void **unused)
{
    explorer_free(explorer);
    scratch_remove(&directory);
    return rig_end(unused);
}

/* Returns the response, or the message of the error. */
static const char *get(const char *route, const char *id, const char *cursor)
{
    rig_forget();
    int rc = explorer_parse(&query, route, id ? expand(id) : NULL, cursor, &rig.error);
    if (!rc) rc = explorer_answer(explorer, &query, &rig.json, &rig.error);
    return rc ? rig.error.message : rig.json.bytes;
}

static void a_gateway_knows_what_each_route_needs(void **unused)
{
    static const struct {
        const char *id;
        enum explorer_cost cost;
        bool market;
        const char *routes[12];
    } rows[] = {
        {NULL,
         EXPLORER_STATE,
         false,
         {"head", "validators", "nodes", "subsidy", "economy", "proposals", "committee", "fallback"}},
        {"#A", EXPLORER_STATE, false, {"validator", "node", "delegations", "rewards", "unbonding"}},
        {"@A", EXPLORER_STATE, true, {"book", "auctions", "contracts", "workers", "models"}},
        {NULL, EXPLORER_INDEX, true, {"market"}},
        {NULL, EXPLORER_INDEX, false, {"overview", "batches", "transactions", "files"}},
        {"1", EXPLORER_INDEX, false, {"search", "charts", "batch", "transaction", "proposal"}},
        {"#A",
         EXPLORER_INDEX,
         false,
         {"history", "account", "delegator_rewards", "validator_rewards", "file", "workload"}},
        {NULL, EXPLORER_SCAN, false, {"accounts"}},
    };
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        for (const char *const *route = rows[i].routes; *route; route++) {
            const char *id = rows[i].id;
            succeeds(explorer_parse(&query, *route, id ? expand(id) : NULL, NULL, NULL));
            assert_int_equal(explorer_cost(&query), rows[i].cost);
            assert_int_equal(explorer_is_market(&query), rows[i].market);
            assert_int_equal(explorer_parse(&query, *route, "1", NULL, NULL),
                             id && *id == '1' ? DSDN_OK : DSDN_E_USAGE);
            assert_int_equal(explorer_parse(&query, *route, NULL, NULL, NULL),
                             id && *id == '#' ? DSDN_E_USAGE : DSDN_OK);
        }
}

static void cursors_and_texts_are_bounded(void **unused)
{
    static const char *const cursors[] = {"", "-1", "+1", " 1", "1x", "18446744073709551616"};
    char text[EXPLORER_TEXT_MAX + 1] = "";
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cursors); i++) text_has(get("nodes", NULL, cursors[i]), "cursor must be");
    memset(text, 'x', EXPLORER_TEXT_MAX);
    text_has(get("search", text, NULL), "the query is longer");
    json_has(get("search", text + 1, NULL), "{'results':[]}");
    json_has(get("accounts", NULL, "9999"), "{'list':[],'next':null}");
    text_has(get("accounts", NULL, "10000"), "only the first 10000");
}

static void nodes_come_newest_first_in_pages_of_25(void **unused)
{
    (void)unused;
    for (uint8_t id = 'a'; id <= 'z'; id++) {
        rig_node(id, 'O');
        memcpy(EDIT(node, id)->label, "rack", EDIT(node, id)->label_len = 4);
    }
    json_has(get("nodes", NULL, "18446744073709551615"),
             "{'count':26,'list':[" TWENTY_FOUR_MORE "{'node':{'id':'#b'}}],'next':1}");
    json_has(get("nodes", NULL, "1"), "{'list':[{'node':{'id':'#a'},'service':null}],'next':null}");
    json_has(get("search", "rack", NULL), "{'results':[" EIGHT_MORE "{},{'id':'#j'}]}");
    json_has(get("search", " #z/8... ", NULL), "{'results':[{'kind':'node','id':'#z'}]}");
    json_has(get("search", "@z/12", NULL), "{'results':[{'kind':'node','id':'#z'}]}");
    json_has(get("search", "@Z", NULL), "{'results':[{'kind':'account','id':'#Z'}]}");
}

/* More rows than twice a page, in an order that is not that of their rank. */
static void validators_are_ranked_across_pages(void **unused)
{
    char cursor[8], expected[160];
    (void)unused;
    for (unsigned i = 0; i < 75; i++)
        PUT_SYS(validator, .id = ID((uint8_t)(128 + i)), .status = DSDN_VALIDATOR_ACTIVE,
                .stake = 1 + i * 31 % 75);
    for (unsigned first = 0; first <= 50; first += 25) {
        (void)snprintf(cursor, sizeof cursor, "%u", first);
        (void)snprintf(expected, sizeof expected, "{'list':[" TWENTY_FOUR_MORE "{'rank':%u,'power':'%u'}]}",
                       first + 25, 51 - first);
        json_has(get("validators", NULL, cursor), expected);
    }
    json_has(get("validators", NULL, "49"), "{'next':74}");
    json_has(get("validators", NULL, "50"), "{'next':null}");
    PUT_SYS(validator, .id = ID('J'), .status = DSDN_VALIDATOR_JAILED, .stake = 900);
    PUT_SYS(validator, .id = ID('C'), .status = DSDN_VALIDATOR_CANDIDATE, .stake = 900);
    PUT(standing, .validator = ID('J'), .earned = 5);
    setting("duty_ms", 60000);
    json_has(get("validators", NULL, "75"),
             "{'validators':{'count':77,'active':75,'jailed':1,'power':'2850','window_ms':60000},"
             "'list':[{'validator':'#C'},{'validator':'#J','earned':'5'}]}");
}

static void a_former_validator_is_found_by_its_standing_or_pool(void **unused)
{
    (void)unused;
    PUT(standing, .validator = ID('S'), .closed = 1);
    PUT(delegation_pool, .validator = ID('D'));
    json_has(get("validator", "#S", NULL), "{'status':'closed'}");
    json_has(get("validator", "#D", NULL), "{'status':'none'}");
    json_has(get("account", "#S", NULL), "{'is_validator':true,'is_node':false,'row':null}");
}

static void a_node_has_the_stake_of_its_operator_and_the_subsidy(void **unused)
{
    static const char subsidy[] =
        "{'subsidy':{'pool':'900','minted':'4','month':3,'month_windows':20,'claimed':'6','ended':true}}";
    (void)unused;
    rig_node('K', 'O');
    setting("subsidy_pool", 900);
    PUT(stake, .beneficiary = ID('K'), .staker = ID('O'), .role = DSDN_NODE_ROLE_STORAGE, .amount = 8,
        .unbonding = 2);
    PUT(service, .node = ID('K'));
    PUT(economy, .subsidy_minted = 4, .month = 3, .windows = 50, .month_start = 30, .claimed = 6,
        .subsidy_ended = 1);
    json_has(get("node", "#K", NULL), "{'stake':'8','service':{'node':'#K'}}");
    json_has(get("node", "#K", NULL), subsidy);
    json_has(get("subsidy", NULL, NULL), subsidy);
    json_has(get("subsidy", NULL, NULL), "{'count':1,'list':[{'node':{'id':'#K'}}]}");
    json_has(get("economy", NULL, NULL), "{'subsidy_pool':{'size':'900','minted':'4'}}");
    json_has(
        get("account", "#O", NULL),
        "{'is_validator':false,'stakes':[{'on':{'id':'#K'},'role':'node','amount':'8','unbonding':'2'}]}");
    json_has(get("account", "#K", NULL), "{'is_node':true,'stakes':[]}");
}

static void the_tariff_has_no_figures_before_the_first_price(void **unused)
{
    (void)unused;
    json_has(get("economy", NULL, NULL),
             "{'head':{'price':null,'market':true},'tariff':{'price_ms':null,'cost_index_bps':null}}");
    setting("tariff_mode", 1);
    setting("usd_network", 17);
    PUT(tariff, .price = 50000000, .price_at = T(-60), .cost_index = 9000, .shadow_compute = 2,
        .shadow_network = 3);
    json_has(get("economy", NULL, NULL),
             "{'tariff':{'mode':'shadow','price_ms':1800000000000,'cost_index_bps':9000,"
             "'compute':{'shadow':'2'},'network':{'nano_usd':'17','shadow':'3'}}}");
}

static void the_chunks_of_a_file_are_paged_by_their_index(void **unused)
{
    (void)unused;
    rig_node('K', 'O');
    rig_file('F', 2, 600);
    for (uint8_t i = 0; i < 26; i++) rig_chunk('a' + i, 'F', 20u * i);
    rig_replica('z', 'K', DSDN_REPLICA_SUSPECT);
    json_has(get("file", "#F", NULL), "{'owner':'#P','declared_ms':1799999991000,'list':[" TWENTY_FOUR_MORE
                                      "{'index':480}],'next':500}");
    json_has(get("file", "#F", "500"), "{'list':[{'chunk':'#z','size':2000,'replicas':[{'node':{'id':'#K'},'"
                                       "state':'suspect'}]}],'next':null}");
    json_has(get("file", "#F", "4294967296"), "{'list':[]}");
    json_has(get("search", "#z", NULL), "{'results':[{'kind':'file','id':'#F'}]}");
}

static void the_market_is_not_searched_while_it_is_for_listed_accounts(void **unused)
{
    (void)unused;
    PUT(contract, .contract = ID('C'));
    PUT(quote, .quote = ID('Q'));
    json_has(get("search", "#C/4", NULL), "{'results':[{'kind':'market','id':'#C'}]}");
    json_has(get("search", "#Q/4", NULL), "{'results':[{'kind':'market','id':'#Q'}]}");
    setting("market_listed", 1);
    json_has(get("search", "#C/4", NULL), "{'results':[]}");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_gateway_knows_what_each_route_needs),
        TEST(cursors_and_texts_are_bounded),
        TEST(nodes_come_newest_first_in_pages_of_25),
        TEST(validators_are_ranked_across_pages),
        TEST(a_former_validator_is_found_by_its_standing_or_pool),
        TEST(a_node_has_the_stake_of_its_operator_and_the_subsidy),
        TEST(the_tariff_has_no_figures_before_the_first_price),
        TEST(the_chunks_of_a_file_are_paged_by_their_index),
        TEST(the_market_is_not_searched_while_it_is_for_listed_accounts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
