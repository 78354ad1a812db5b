/* The explorer's queries, pages and figures (docs/reference/dashboard.md), from rows that the test writes. */
#include "tests/support/view_files.h"
#include "tests/support/scratch.h"

#include "views/market/market.h"
#include "views/explorer/explorer.h"
#include "views/explorer/files.h"

#define EIGHT_MORE       "{},{},{},{},{},{},{},{},"
#define TWENTY_FOUR_MORE EIGHT_MORE EIGHT_MORE EIGHT_MORE

static struct explorer *explorer;
static struct explorer_query query;
static struct path directory;

/* Only the newest batch is kept, so a request for an earlier one meets a rollback. */
static int read_newest(void *self, uint64_t sequence, const struct dsdn_prepared **batch,
                       struct dsdn_error *error)
{
    (void)self, (void)sequence, (void)error;
    *batch = &rig.chain.log.prepared;
    return DSDN_OK;
}

static int begin(void **unused)
{
    rig_begin(unused);
    directory = scratch_make();
    succeeds(dsdn_engine_track(rig.chain.log.engine, NULL));
    return explorer_new(&(struct explorer_options){.directory = directory.text, .read = read_newest},
                        rig.chain.log.engine, &explorer, NULL);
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
    succeeds(files_record(explorer, NULL)); /* as after a batch */
    json_has(get("search", "#z", NULL), "{'results':[{'kind':'file','id':'#F'}]}");
    json_has(get("search", "7a7a7a7a7a7a7a7a", NULL), "{'results':[{'kind':'file','id':'#F'}]}");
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

static void the_fallback_page_has_the_current_quorum_and_the_latest_activation_first(void **unused)
{
    (void)unused;
    json_has(get("fallback", NULL, NULL), "{'origin_height':null,'outage_ms':60000,'list':[]}");
    rig_head()->has_primary = 1;
    rig_head()->origin_height = 140;
    rig_head()->quorum_pct = 75;
    rig_head()->quorum_set = 2;
    PUT_SYS(quorum_member, .set_id = BE32(0), .member = ID('O'));
    PUT_SYS(quorum_member, .set_id = BE32(2), .member = ID('Q'));
    PUT_SYS(quorum_member, .set_id = BE32(DSDN_EMERGENCY_SET), .member = ID('E'));
    PUT(fallback, .activation_id = ID('A'), .activated_ms = 1, .activated_at = 9);
    PUT(fallback, .activation_id = ID('B'), .activated_ms = 2);
    json_has(get("fallback", NULL, NULL),
             "{'origin_height':140,'quorum_pct':75,'quorum':[{'validator':{'id':'#Q'}}],"
             "'emergency':[{'validator':{'id':'#E'}}],'list':[{'activation_id':'#B'},{}]}");
}

static void each_committee_has_its_own_members(void **unused)
{
    (void)unused;
    memset(rig_head()->authority, 'S', 32);
    rig_head()->authority_epoch = 255;
    PUT(ceremony, .session = ID('X'));
    PUT_SYS(committee, .epoch = BE64(255));
    PUT_SYS(committee, .epoch = BE64(256));
    PUT_SYS(committee_member, .epoch = BE64(256), .coordinator_id = ID('C'), .validator_id = ID('V'),
            .share_index = 3);
    dsdn_sys_committee_member_erase(rig.s, PUT_SYS(committee_member, .epoch = BE64(255)));
    dsdn_state_settle(rig.s);
    json_has(get("committee", NULL, NULL),
             "{'sequencer':'#S','epoch':255,'ceremony':{'session':'#X'},'list':["
             "{'members':[{'id':'#C','share_index':3,'validator':{'id':'#V'}}]},{'members':[]}]}");
}

static void proposals_have_their_rules_and_are_found_by_title(void **unused)
{
    (void)unused;
    setting("vote_quorum_bps", 4100);
    setting("vote_approval_bps", 5200);
    setting("vote_ms", 63000);
    setting("lock_ms", 74000);
    for (unsigned n = 1; n <= 26; n++)
        PUT(proposal, .number = BE64(n), .proposer = ID('V'), TEXT(title, "Lower 7 fees"));
    json_has(get("proposals", NULL, NULL),
             "{'rules':{'quorum_bps':4100,'approval_bps':5200,'vote_ms':63000,'lock_ms':74000},'next':25}");
    json_has(get("proposal", "2", NULL), "{'validator':{'id':'#V'},'submission':null,'history':{'list':[]}}");
    text_has(get("proposal", "27", NULL), "no proposal has this number");
    text_has(get("proposal", "2x", NULL), "id must be");
    json_has(get("search", "\tLOWER\t", NULL), "{'results':[{'id':'26'}," EIGHT_MORE "{'id':'17'}]}");
    json_has(get("search", "7", NULL), "{'results':[{'kind':'proposal','id':'7','name':'Lower 7 fees'}]}");
    json_has(get("search", "higher", NULL), "{'results':[]}");
}

static void a_search_has_ten_results_of_each_kind(void **unused)
{
    (void)unused;
    for (uint8_t i = 0; i < 11; i++) {
        PUT_SYS(validator, .id = {0xab, 0xcd, i});
        PUT(model, .model = {0xab, 0xcd, i});
    }
    json_has(get("search", "abcd", NULL),
             "{'results':[" EIGHT_MORE "{},{'kind':'validator'},{'kind':'market'}," EIGHT_MORE "{}]}");
    PUT(model, .model = ID('M'), TEXT(name, "tiny"));
    json_has(get("search", "tin", NULL), "{'results':[{'id':'#M','name':'tiny'}]}");
    ERASE(model, 'M');
    json_has(get("search", "#M/8", NULL), "{'results':[]}");
}

static void an_account_shows_vesting_and_its_first_100_stakes(void **unused)
{
    (void)unused;
    rig_node('K', 'O');
    memcpy(EDIT(node, 'K')->label, "rack", EDIT(node, 'K')->label_len = 4);
    PUT(account, .account = ID('K'), .balance = 9, .vest_total = 4, .vest_start = T(5), .vest_len_s = 10);
    json_has(get("accounts", NULL, "2"),
             "{'count':3,'list':[{'rank':3,'account':{'name':'rack'},'balance':'5','vesting':'4'}]}");
    for (uint8_t i = 1; i <= 101; i++)
        PUT(stake, .beneficiary = ID(i), .staker = ID('K'), .role = DSDN_NODE_ROLE_VALIDATOR, .amount = i);
    text_has(get("account", "#K", NULL), "\"role\":\"validator\",\"amount\":\"100\",\"unbonding\":\"0\"}]");
}

/* ---- with batches ---- */

static void apply_at(int seconds)
{
    struct log *l = &rig.chain.log;
    l->next.time_ms = T(seconds);
    log_prepare(l);
    log_must(l, dsdn_engine_judge(l->engine, &l->prepared, &dsdn_certificate_verified, &l->error));
    log_must(l, explorer_apply(explorer, &l->prepared, &l->error));
    dsdn_engine_seen(l->engine);
    log_begin(l);
}

/* Each event names the unknown node N, and is rejected. */
static void add_transaction(unsigned events)
{
    struct chain *c = &rig.chain;
    log_bundle(&c->log, DSDN_BUNDLE_POOL, &c->keys[ALICE], ++c->nonces[ALICE], T(100));
    while (events--)
        log_event(&c->log, dsdn_EVENT_node_deregistered, 1,
                  &(struct dsdn_ev_node_deregistered){.node_id = KEY_OF('N')});
    log_end(&c->log);
}

static void the_market_is_counted_once_for_each_batch(void **unused)
{
    (void)unused;
    setting("claim_ms", 7200000);
    json_has(get("market", NULL, NULL), "{'head':{'sequence':null},'figures':{'period_ms':7200000}}");
    PUT(model, .model = ID('M'));
    json_has(get("market", NULL, NULL), "{'figures':{'models':0}}");
    apply_at(1);
    json_has(get("market", NULL, NULL),
             "{'head':{'sequence':0,'time_ms':1800000001000},'figures':{'models':1}}");
}

static void the_lists_of_the_log_have_pages_of_25(void **unused)
{
    static const char *const rows[][4] = {
        {"batches", NULL, "99",
         "{'first':0,'list':[" TWENTY_FOUR_MORE "{'sequence':1,'time_ms':1800000001000}],'next':1}"},
        {"batches", NULL, "1", "{'list':[{'sequence':0}],'next':null}"},
        {"batch", "25", NULL, "{'transactions':26,'events':51,'rejected':51,'next':25}"},
        {"batch", "25", "25", "{'list':[{'bundle':25,'time_ms':1800000025000}],'next':null}"},
        {"transactions", NULL, "99", "{'count':26,'list':[" TWENTY_FOUR_MORE "{'bundle':1}],'next':26}"},
        {"transactions", NULL, "26",
         "{'list':[{'event_count':26,'event':{'description':'ABSENT'}}],'next':null}"},
        {"transaction", "25.0", NULL, "{'valid_until_ms':1800000100000,'next':25}"},
        {"transaction", "25.0", "25", "{'list':[{}],'next':null}"},
        {"history", "#N", NULL, "{'history':{'next':26}}"},
        {"history", "#N", "26", "{'history':{'next':1}}"},
        {"history", "#N", "25", "{'history':{'list':[" TWENTY_FOUR_MORE "{}],'next':null}}"},
        {"search", "#N", NULL, "{'results':[{'kind':'account','id':'#N'}]}"},
        {"search", "25.0.0.0", NULL, "{'results':[]}"},
        {"search", "26", NULL, "{'results':[]}"},
    };
    char previous[65], publisher[65], expected[256];
    (void)unused;
    for (int s = 0; s < 25; s++) apply_at(s);
    dsdn_hex_encode(rig_head()->batch_hash, 32, previous);
    dsdn_hex_encode(rig_head()->authority, 32, publisher);
    for (int i = 0; i < 26; i++) add_transaction(i ? 1 : 26);
    apply_at(25);
    for (size_t i = 0; i < COUNT_OF(rows); i++) json_has(get(rows[i][0], rows[i][1], rows[i][2]), rows[i][3]);
    (void)snprintf(expected, sizeof expected, "{'previous':'%s','publisher':'%s','bytes':%zu}", previous,
                   publisher, rig.chain.log.batch_len);
    json_has(get("batch", "25", NULL), expected);
    text_has(get("transaction", "25.1", NULL), "\"description\":");
    text_has(get("transaction", "25.x", NULL), "id must be");
    text_has(get("batch", "24", NULL), "rolled back");
}

static void a_chart_follows_nodes_and_counts_only_its_own_events(void **unused)
{
    (void)unused;
    rig_price();
    for (uint8_t id = 'K'; id <= 'M'; id++) rig_node(id, 'O');
    for (unsigned s = 1; s <= 4; s++) {
        struct dsdn_row_node node = *EDIT(node, 'K');
        node.used_bytes = 100 - s;
        node.status = s == 3 ? DSDN_NODE_QUARANTINED : DSDN_NODE_ACTIVE;
        rig_put(dsdn_TABLE_node, &node);
        add_transaction(s);
        apply_at((int)s);
    }
    json_has(get("charts", "1000", NULL),
             "{'points':[{'events':3,'rejected':3,'stored':97,'nodes_active':2,'nodes_quarantined':1},"
             "{'events':4,'rejected':4,'stored':96,'nodes_active':3,'nodes_quarantined':0,"
             "'issued':'150000000000','price':'50000000'}]}");
    json_has(get("overview", NULL, NULL),
             "{'accounts':2,'nodes':3,'nodes_active':3,'issued':'150000000000'}");
    json_has(get("accounts", NULL, NULL), "{'issued':'150000000000'}");
}

static void a_chart_of_over_96_days_has_steps_of_whole_days(void **unused)
{
    (void)unused;
    apply_at(0);
    apply_at(100 * 86400);
    json_has(get("charts", "8294400000", NULL), "{'step_ms':86400000}");
    json_has(get("charts", NULL, NULL), "{'step_ms':172800000}");
}

static void a_shared_file_id_leads_to_the_newest_file(void **unused)
{
    (void)unused;
    PUT(object, .object = ID('A'), .root = ID('R'), .visibility = 1, .deleted = 1, .rf = 3, .chunk_count = 5,
        .declared_cnt = 2);
    PUT(object, .object = ID('B'), .root = ID('R'));
    apply_at(1);
    json_has(get("file", "#R", NULL), "{'id':'#R','key':'#B'}");
    json_has(get("file", "#A", NULL),
             "{'id':'#R','public':true,'encrypted':false,'deleted':true,'copies':3,'chunks':5}");
    json_has(get("search", "#A/8", NULL), "{'results':[{'id':'#A','hash':'#R'}]}");
}

static void rewards_have_pages_of_25_epochs_and_at_most_32_validators(void **unused)
{
    (void)unused;
    setting("validator_epoch_ms", 2000);
    PUT(delegation, .delegator = ID('D'), .validator = ID('V'), .shares = 5, .deposited = 50);
    for (uint64_t epoch = 0; epoch < 26; epoch++) {
        PUT(delegation_pool, .validator = ID('V'), .bonded = 100 + 6 * epoch, .bonded_shares = 10,
            .commission = 700);
        apply_at(2 * (int)epoch + 1);
    }
    json_has(get("validator_rewards", "#V", NULL),
             "{'list':[" TWENTY_FOUR_MORE
             "{'bonded':'106','shares':'10','commission_bps':700}],'next':1800000002000}");
    json_has(get("validator_rewards", "#V", "1800000002000"),
             "{'list':[{'epoch_ms':1800000000000}],'next':null}");
    json_has(get("delegator_rewards", "#D", "1800000002000"),
             "{'list':[{'reward':'0','validators':[{'value':'50'}]}],'next':null}");
    for (uint8_t i = 1; i < 32; i++) PUT(delegation, .delegator = ID('D'), .validator = ID(i));
    apply_at(51);
    json_has(get("delegator_rewards", "#D", NULL),
             "{'complete':true,'next':1800000002000,'list':[" TWENTY_FOUR_MORE
             "{'reward':'3','validators':[{'validator':{'id':'#V'},'reward':'3','value':'53'}]}]}");
    PUT(delegation, .delegator = ID('D'), .validator = ID(32));
    apply_at(51);
    json_has(get("delegator_rewards", "#D", NULL), "{'complete':false}");
}

static void a_market_page_looks_at_20000_rows(void **unused)
{
    (void)unused;
    for (uint32_t i = 0; i < 19999; i++) PUT(model, .model = BE32(i));
    PUT(model, .model = ID('A'), .publisher = ID('P'), TEXT(name, "late"));
    PUT(model, .model = ID('B'), .publisher = ID('P'), TEXT(name, "later"));
    json_has(get("models", NULL, NULL), "{'next':25}");
    json_has(get("models", "#P", NULL), "{'list':[{'id':'#A'}],'next':20000}");
    json_has(get("models", "#P", "1"), "{'list':[{'id':'#A'},{'id':'#B'}],'next':null}");
    json_has(get("search", "late", NULL), "{'results':[{'id':'#A'}]}");
}

static void the_ranking_of_accounts_ends_at_10000(void **unused)
{
    (void)unused;
    for (uint32_t i = 0; i < 10000; i++) PUT(account, .account = BE32(i));
    json_has(get("accounts", NULL, "9974"), "{'next':9999}");
    json_has(get("accounts", NULL, "9975"), "{'count':10002,'next':null}");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

static void the_book_ends_at_20000_entries(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 19999; i++) PUT(quote, .quote = BE32(i), .rank = i);
    PUT(quote, .quote = ID('A'), .owner = ID('P'), .rank = 19999);
    json_has(get("book", "#P", NULL), "{'list':[{'id':'#A'}],'next':null,'complete':'ABSENT'}");
    PUT(quote, .quote = ID('B'), .owner = ID('P'), .rank = 20000);
    json_has(get("book", "#P", NULL), "{'list':[{'id':'#A'}],'next':null,'complete':false}");
    json_has(get("book", NULL, "19974"), "{'next':19999,'complete':'ABSENT'}");
    json_has(get("book", NULL, "19999"), "{'list':[{'id':'#A'}],'next':null,'complete':false}");
    succeeds(report_market_list(report(), MARKET_BOOK, KEY_OF('P'), NULL));
    writes("{'list':[{'id':'#A'},{'id':'#B'}]}");
}

static void rewards_end_with_the_last_share(void **state)
{
    (void)state;
    setting("validator_epoch_ms", 2000);
    for (uint64_t epoch = 0; epoch < 4; epoch++) {
        PUT(delegation_pool, .validator = ID('V'), .bonded = 100 + 6 * epoch, .bonded_shares = 10);
        if (epoch == 0)
            PUT(delegation, .delegator = ID('D'), .validator = ID('V'), .shares = 5, .deposited = 50);
        if (epoch == 1)
            PUT(delegation, .delegator = ID('D'), .validator = ID('V'), .deposited = 50, .withdrawn = 53);
        if (epoch == 2)
            PUT(delegation, .delegator = ID('E'), .validator = ID('V'), .deposited = 50, .withdrawn = 45);
        apply_at(2 * (int)epoch + 1);
    }
    json_has(get("delegator_rewards", "#D", NULL),
             "{'list':[{'epoch_ms':1800000002000,'reward':'3'},{'reward':'0'}]}");
    json_has(get("delegator_rewards", "#D", "0"), "{'list':[]}");
    json_has(get("delegator_rewards", "#E", NULL), "{'list':[{'reward':'-5'}]}");
}

static void committees_and_fallbacks_have_pages(void **state)
{
    (void)state;
    for (uint8_t i = 1; i <= 26; i++) {
        struct dsdn_row_fallback row;
        memset(&row, 0, sizeof row);
        *(uint8_t *)&row = i;
        rig_put(dsdn_TABLE_fallback, &row);
        PUT_SYS(committee, .epoch = BE64(i));
    }
    dsdn_sys_committee_erase(rig.s, PUT_SYS(committee, .epoch = BE64(27)));
    json_has(get("fallback", NULL, NULL), "{'next':25}");
    json_has(get("committee", NULL, NULL), "{'next':25}");
    json_has(get("committee", NULL, "25"), "{'list':[{}],'next':null}");
}

static void a_search_skips_what_is_malformed_or_gone(void **state)
{
    (void)state;
    char text[80];
    rig_node('K', 'O');
    PUT(object, .object = ID('F'), .root = "DSDNPACK", .chunk_count = 900, .declared_cnt = 2);
    apply_at(1);
    json_has(get("files", NULL, NULL), "{'list':[{'bucket':true,'chunks':2}]}");
    json_has(get("search", "@K/60", NULL), "{'results':[{'id':'#K'}]}");
    json_has(get("search", "@K/20b", NULL), "{'results':[]}");
    json_has(get("search", "dsdn1", NULL), "{'results':[]}");
    PUT(model, .model = {0xff, 0xff, 0xff});
    json_has(get("search", "DSDN1LLLL", NULL), "{'results':[{'kind':'market'}]}");
    json_has(get("search", "0XFFFF", NULL), "{'results':[{'kind':'market'}]}");
    (void)snprintf(text, sizeof text, "%063dx", 0);
    text_has(get("batch", text, NULL), "id must be");
    text_has(get("transaction", text, NULL), "id must be");
    text_has(get("transaction", "x.0", NULL), "id must be");
}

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
        TEST(the_fallback_page_has_the_current_quorum_and_the_latest_activation_first),
        TEST(each_committee_has_its_own_members),
        TEST(proposals_have_their_rules_and_are_found_by_title),
        TEST(a_search_has_ten_results_of_each_kind),
        TEST(an_account_shows_vesting_and_its_first_100_stakes),
        TEST(the_market_is_counted_once_for_each_batch),
        TEST(the_lists_of_the_log_have_pages_of_25),
        TEST(a_chart_follows_nodes_and_counts_only_its_own_events),
        TEST(a_chart_of_over_96_days_has_steps_of_whole_days),
        TEST(a_shared_file_id_leads_to_the_newest_file),
        TEST(rewards_have_pages_of_25_epochs_and_at_most_32_validators),
        TEST(a_market_page_looks_at_20000_rows),
        TEST(the_ranking_of_accounts_ends_at_10000),
        TEST(the_market_is_not_searched_while_it_is_for_listed_accounts),
        TEST(the_book_ends_at_20000_entries),
        TEST(rewards_end_with_the_last_share),
        TEST(committees_and_fallbacks_have_pages),
        TEST(a_search_skips_what_is_malformed_or_gone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
