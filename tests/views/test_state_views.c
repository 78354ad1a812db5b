/* link: --wrap=dsdn_engine_changes */
/* The views of `dsdn-replay query`, the placement report of `dsdn why`, the recovery time, and the market's lists and figures. */
#include "tests/support/view_files.h"

#include "roles/attestation/queries.h"
#include "roles/book/queries.h"
#include "roles/market/queries.h"
#include "roles/registry/effects.h"
#include "roles/work/queries.h"
#include "views/market/market.h"
#include "views/recovery.h"
#include "views/lists/view.h"

/* The nodes K, L, M and N are on the ring.  The file F wants three replicas of its chunk C, which has one of each state. */
static int begin_with_file(void **unused)
{
    rig_begin(unused);
    for (uint8_t id = 'K'; id <= 'N'; id++) {
        dsdn_node_ring(rig.s, rig_node(id, id + 32));
        dsdn_state_settle(rig.s);
    }
    rig_file('F', 3, 1);
    rig_chunk('C', 'F', 0);
    rig_replica('C', 'K', DSDN_REPLICA_LIVE);
    rig_replica('C', 'L', DSDN_REPLICA_SUSPECT);
    struct dsdn_row_replica *assigned = rig_replica('C', 'M', DSDN_REPLICA_ASSIGNED);
    assigned->heal_from = dsdn_node_find(rig.s, KEY_OF('K'));
    assigned->deadline_ms = T(5);
    assigned->assigned_ordinal = 7;
    assigned->state_ordinal = 8;
    return 0;
}

/* ---- views ---- */

static volatile sig_atomic_t stop;

/* Prints the view as JSON. */
static int query(const char *name, const char *key_pattern)
{
    char key[256];
    struct records records;
    struct view_list v = {.s = rig.s, .time_ms = T(0), .stop = &stop, .records = &records, .text = &rig.json};
    uint32_t cnt = 0;
    (void)snprintf(key, sizeof key, "%s", key_pattern ? expand(key_pattern) : "");
    int rc = view_find(name, key_pattern ? key : NULL, &v.view, &rig.error);
    if (rc) return rc;
    while (v.view->fields[cnt].name) cnt++;
    succeeds(records_open(&records, report()->out, NULL, false, FORMAT_JSON, name, v.view->fields, cnt, NULL));
    dsdn_text_clear(&rig.json);
    return records_close(&records, v.view->list(&v, key_pattern ? key : NULL, &rig.error), &rig.error);
}

#define lists(name, key, pattern) (succeeds(query(name, key)), json_has(printed(), pattern))

static void a_view_checks_its_key(void **unused)
{
    static const char *const wrong_factors[] = {"#C/", "#C/+1", "#C/x", "#C/64/0", "#C/64/17", "#C/64/1x"};
    (void)unused;
    fails(DSDN_E_USAGE, query("other", NULL), "the views are placement zone short heal deletion node nodes gate parameters");
    fails(DSDN_E_USAGE, query("placement", NULL), "requires --key HASH[/RF]");
    fails(DSDN_E_USAGE, query("node", NULL), "requires --key NODE");
    fails(DSDN_E_USAGE, query("nodes", "#K"), "takes no --key");
    fails(DSDN_E_NOT_FOUND, query("node", "#Z"), "there is no node");
    fails(DSDN_E_NOT_FOUND, query("short", "#Z"), "there is no chunk");
    assert_int_equal(query("placement", "#C0"), DSDN_E_USAGE);
    for (size_t i = 0; i < COUNT_OF(wrong_factors); i++) fails(DSDN_E_USAGE, query("placement", wrong_factors[i]), "1 to 16 replicas");
    stop = 1;
    assert_int_equal(query("gate", NULL), DSDN_E_INTERRUPTED);
    stop = 0;
}

static void placement_plans_three_replicas_unless_told_otherwise(void **unused)
{
    (void)unused;
    lists("placement", "#Z", "[{'hash':'#Z','rank':0,'zone':'zone','rule':'ring'},{'rank':1,'rule':'again'},{'rank':2}]");
    lists("placement", "#Z/64/1", "[{}]");
    lists("placement", "0x#Z/64/1", "[{'hash':'#Z'}]");
    lists("placement", "#Z/64/16", "[{},{},{},{}]");
}

static void short_chunks_have_a_plan_for_each_missing_replica(void **unused)
{
    (void)unused;
    rig_file('G', 1, 1);
    rig_chunk('D', 'G', 0);
    rig_replica('D', 'K', DSDN_REPLICA_LIVE);
    rig_replica('C', 'N', DSDN_REPLICA_SUSPECT);
    lists("short", NULL, "[{'chunk':'#C','object':'#F','rf':3,'live':1,'assigned':1,'suspect':2}]");
    lists("short", "#D", "[]");
    rig_drop('C', 'N');
    rig_replica('C', 'L', DSDN_REPLICA_LIVE);
    lists("short", NULL, "[{'live':2,'assigned':1,'suspect':0}]");
    rig_replica('C', 'L', DSDN_REPLICA_ASSIGNED);
    EDIT(object, 'F')->rf = 5;
    lists("heal", NULL, "[{'chunk':'#C','rank':0,'source':'#K','target':'#N','zone':'zone','rule':'again'},{'rank':1,'target':null,'rule':null}]");
    rig_replica('C', 'K', DSDN_REPLICA_ASSIGNED);
    lists("heal", "#C", "[{'source':null},{}]");
}

static void a_deletion_lists_the_replicas_that_remain(void **unused)
{
    (void)unused;
    fails(DSDN_E_NOT_FOUND, query("deletion", "#F"), "no deletion was requested");
    EDIT(object, 'F')->deleted = 1;
    PUT(delete_request, .target = ID('F'), .ordinal = 12);
    lists("deletion", "#F", "[{'kind':'object','target':'#F','ordinal':'12','chunk':'#C','node':'#K','state':'live'},"
                            "{'node':'#L','state':'suspect'},{'node':'#M','state':'assigned'}]");
    PUT(delete_request, .kind = {1}, .target = ID('C'));
    lists("deletion", "#C", "[{'kind':'chunk','target':'#C'},{},{}]");
    lists("deletion", NULL, "[{'kind':'object'},{},{},{'kind':'chunk'},{},{}]");
    lists("node", "#K", "[{'duty':'drop','reason':'object_deleted','cause_ordinal':'12'}]");
}

static void duties_have_only_the_columns_that_apply(void **unused)
{
    (void)unused;
    memset(EDIT(chunk, 'C')->content, 'H', 32);
    lists("node", "#K", "[{'node':'#K','chunk':'#C','duty':'hold','reason':'live','source':null,'deadline_ms':null,'leaf':null,'leaves':null,"
                        "'cause_ordinal':null,'shows':null,'content':'#H'}]");
    lists("node", "#M", "[{'duty':'fetch','reason':'healing','source':'#K','deadline_ms':'1800000065000','assigned_ordinal':'7','state_ordinal':'8'},"
                        "{'duty':'prove','leaves':2,'shows':'leaf'}]");
    lists("nodes", NULL, "[{'node':'#K'},{'node':'#L','duty':'hold'},{'node':'#L','duty':'prove'},{'node':'#M'},{'node':'#M'}]");
}

static void nodes_are_listed_by_zone_and_with_their_admission(void **unused)
{
    struct dsdn_row_node *n = EDIT(node, 'K');
    (void)unused;
    n->replica_cnt = 4;
    n->used_bytes = 5;
    lists("zone", "zone", "[{'zone':'zone','node':'#K','role':1,'status':'Active','on_ring':1,'replica_cnt':4,'used_bytes':'5','capacity_gb':100},{},{},{}]");
    setting("stake_min_reguler", 9);
    PUT(stake, .beneficiary = ID('K'), .staker = ID('k'), .amount = 10, .role = DSDN_NODE_ROLE_STORAGE);
    lists("gate", "#K", "[{'node':'#K','status':'Active','cause':'registered','stake':'10','minimum':'9','faults':0}]");
    n->status = DSDN_NODE_BANNED;
    n->cause = DSDN_CAUSE_REPEATED;
    n->banned_until = T(9);
    n->cooldown_until = T(3);
    n->barred_until = T(4);
    n->fault1_ms = T(-1);
    lists("gate", NULL,
          "[{'status':'Banned','cause':'repeated','verdict':'refused','reason':'NODE_BANNED','banned_until':'"
          "1800000009000',"
          "'cooldown_until':'1800000003000','faults':1,'barred_until':'1800000004000'},{'node':'#L','stake':'"
          "0'},{},{}]");
}

static void parameters_of_later_versions_are_left_out(void **unused)
{
    (void)unused;
    setting("task_vote_ms", 77);
    succeeds(query("parameters", NULL));
    mentions("{\"name\":\"task_vote_ms\",\"value\":\"77\",\"unit\":\"ms\"}");
    rig_head()->version = DSDN_PROTOCOL(4, 0, 0);
    succeeds(query("parameters", NULL));
    omits("task_vote_ms");
    mentions("\"duty_ms\"");
}

/* ---- dsdn why ---- */

static int why(const char *prefix)
{
    return report_placement(report(), dsdn_object_find(rig.s, KEY_OF('F')), prefix, &rig.error);
}

static void each_replica_is_explained_once_in_the_order_of_chunks(void **unused)
{
    (void)unused;
    rig_file('F', 3, 2);
    rig_chunk('A', 'F', 1);
    for (uint8_t node = 'K'; node <= 'M'; node++) rig_replica('A', node, DSDN_REPLICA_LIVE);
    rig_file('G', 1, 1);
    rig_chunk('D', 'G', 0);
    rig_replica('D', 'N', DSDN_REPLICA_LIVE);
    succeeds(why(NULL));
    mentions("chunk 0  node #K/16  zone zone  stores it, and has proved it (since 2027-01-15 07:59:55 UTC)\n"
             "chunk 0  node #L/16  zone zone  lost it or failed a challenge");
    mentions("chunk 0  node #N/16  zone zone  will be assigned next\n");
    omits("dsdn-replay");
    omits("more needed");
    writes("{'type':'object','replicas':[{'chunk':0,'node':'#K','zone':'zone','duty':'hold','reason':'live','since_ms':1799999995000},"
           "{'node':'#L','reason':'suspect'},{'node':'#M','duty':'fetch','reason':'healing'},{'chunk':1},{'chunk':1},{'chunk':1}],"
           "'missing':[{'chunk':0,'copies_needed':1,'has_source':true,'next_nodes':['#N']}]}");

    succeeds(why("4d"));
    mentions("    dsdn-replay why 'home/log' --table replica --key #C/#M --require authorised\n");
    writes("{'replicas':[{'node':'#M'},{'node':'#M'}],'missing':[]}");
    succeeds(why("4D"));
    fails(DSDN_E_NOT_FOUND, why("4e"), "no node whose id begins with 4e");

    EDIT(object, 'F')->deleted = 1;
    succeeds(why("4b"));
    mentions("drops it: its owner deleted the object\n");
    writes("{'replicas':[{'duty':'drop','since_ms':'ABSENT'},{}]}");
}

static void a_replica_that_nobody_can_take_names_each_obstacle(void **unused)
{
    (void)unused;
    rig_replica('C', 'K', DSDN_REPLICA_SUSPECT);
    succeeds(why(NULL));
    mentions("chunk 0  node #N/16  zone zone  will be assigned next\n");
    mentions("chunk 0  1 more needed, but no other node can take it:\n");
    omits("free");

    EDIT(node, 'N')->retiring = 1;
    dsdn_node_ring(rig.s, dsdn_node_find(rig.s, KEY_OF('N')));
    dsdn_state_settle(rig.s);
    rig_node('O', 'o');
    EDIT(node, 'O')->unplaced = 2;
    rig_node('Q', 'q');
    EDIT(node, 'Q')->status = DSDN_NODE_BANNED;
    succeeds(why(NULL));
    mentions("chunk 0  no node has a live replica: only its owner can upload it\n"
             "chunk 0  2 more needed, but no other node can take it:\n"
             "    node #N/16  zone zone  retiring\n"
             "    node #O/16  zone zone  joining\n"
             "    node #Q/16  zone zone  NODE_");
    writes("{'missing':[{'copies_needed':2,'has_source':false,'next_nodes':[]}]}");
}

/* ---- the recovery time ---- */

static struct dsdn_old_value change;

/* Rows that a test writes belong to no batch. */
int __wrap_dsdn_engine_changes(const struct dsdn_engine *e, const struct dsdn_old_value **changes, uint32_t *cnt, struct dsdn_error *error);
int __wrap_dsdn_engine_changes(const struct dsdn_engine *e, const struct dsdn_old_value **changes, uint32_t *cnt, struct dsdn_error *error)
{
    (void)e, (void)error;
    *changes = &change;
    *cnt = 1;
    return DSDN_OK;
}

static struct recovery recovery;

static void after_batch(int seconds, uint8_t chunk, uint32_t row)
{
    change = (struct dsdn_old_value){.table = dsdn_TABLE_chunk, .row = row, .key = ID(chunk)};
    rig_head()->time_ms = T(seconds);
    succeeds(recovery_batch(&recovery, rig.chain.log.engine, NULL));
    recovery_member(&recovery, rig.chain.log.engine, object());
}

static void has_live(int seconds, uint8_t chunk, uint8_t live)
{
    EDIT(chunk, chunk)->live_cnt = live;
    after_batch(seconds, chunk, dsdn_chunk_find(rig.s, KEY_OF(chunk)));
}

static void recovery_lasts_from_the_first_loss_until_all_are_back(void **unused)
{
    (void)unused;
    recovery = (struct recovery){.begun = false};
    recovery_member(&recovery, rig.chain.log.engine, object());
    writes("{'recovery':'ABSENT'}");
    rig_chunk('B', 'F', 1);
    EDIT(chunk, 'B')->live_cnt = 2;
    has_live(0, 'C', 4);
    has_live(1, 'C', 3); /* a surplus one is no loss */
    writes("{'recovery':{'healed':{'count':0,'chunk':'ABSENT'},'open':{'count':0}}}");
    has_live(2, 'C', 2);
    has_live(3, 'C', 1);
    has_live(4, 'B', 1);
    has_live(5, 'C', 2);
    writes("{'recovery':{'healed':{'count':0},'open':{'count':2,'chunk':'#C','longest_ms':3000,'lost_ms':1800000002000}}}");
    has_live(6, 'C', 3);
    has_live(7, 'B', 2); /* it never had three */
    writes("{'recovery':{'healed':{'count':2,'chunk':'#C','longest_ms':4000,'lost_ms':1800000002000},'open':{'count':0}}}");
    has_live(8, 'B', 1);
    has_live(12, 'B', 2);
    writes("{'recovery':{'healed':{'count':3,'chunk':'#B','longest_ms':4000}}}"); /* the lower key wins a tie */

    has_live(13, 'B', 1);
    has_live(13, 'C', 1);
    EDIT(chunk, 'C')->deleted = 1;
    has_live(14, 'C', 0);
    uint32_t row = dsdn_chunk_find(rig.s, KEY_OF('B'));
    ERASE(chunk, 'B');
    after_batch(30, 'B', row);
    writes("{'recovery':{'healed':{'count':3},'open':{'count':0}}}");
    recovery_free(&recovery);
}

static void the_loss_of_a_deleted_file_is_not_open(void **unused)
{
    (void)unused;
    recovery = (struct recovery){.begun = false};
    has_live(0, 'C', 1);
    has_live(1, 'C', 0);
    writes("{'recovery':{'open':{'count':1}}}");
    EDIT(object, 'F')->deleted = 1;
    after_batch(2, 'X', DSDN_NO_ROW);
    writes("{'recovery':{'healed':{'count':0},'open':{'count':0}}}");
    recovery_free(&recovery);
}

/* ---- the market ---- */

static void list(enum market_list which, uint8_t id)
{
    succeeds(report_market_list(report(), which, id ? KEY_OF(id) : NULL, NULL));
}

static void page(enum market_list which, uint64_t cursor, uint32_t entries)
{
    succeeds(market_put_list(object(), &(struct market_query){rig.s, T(0), which, .cursor = cursor, .page = entries}, NULL));
}

/* Each of the keys must select the entry A and no other. */
static void only_a_is_found_by(enum market_list which, const char *keys)
{
    for (; *keys; keys++) {
        list(which, (uint8_t)*keys);
        writes("{'list':[{'id':'#A'}],'next':'ABSENT'}");
    }
    list(which, 'Z');
    writes("{'list':[]}");
    mentions("no such");
}

static void the_market_needs_protocol_5_and_paid_work(void **unused)
{
    static const char *const names[] = {"book", "auctions", "contracts", "workers", "models", "books"};
    (void)unused;
    assert_true(market_exists(rig.s));
    rig_head()->feature_level = 1;
    assert_false(market_exists(rig.s));
    rig_head()->feature_level = 2;
    rig_head()->version = DSDN_PROTOCOL(4, 0, 0);
    assert_false(market_exists(rig.s));
    for (size_t i = 0; i < COUNT_OF(names); i++) assert_int_equal(market_list_named(names[i]), i);
}

static void an_id_is_found_by_eight_or_more_digits(void **unused)
{
    uint32_t row = 0;
    (void)unused;
    PUT(model, .model = {0xab, 0xcd, 0xef, 0x01, 0x20});
    uint32_t second = PUT(model, .model = {0xab, 0xcd, 0xef, 0x01, 0x30}), third = PUT(model, .model = ID('A'));
    succeeds(market_find(rig.s, dsdn_TABLE_model, "model", "ABCDEF013", &row, NULL));
    assert_int_equal(row, second);
    succeeds(market_find(rig.s, dsdn_TABLE_model, "model", "41414141", &row, NULL));
    assert_int_equal(row, third);
    succeeds(market_find(rig.s, dsdn_TABLE_model, "model", expand("#A"), &row, NULL));
    fails(DSDN_E_USAGE, market_find(rig.s, dsdn_TABLE_model, "model", "abcdef01", &row, &rig.error), "2 IDs begin with abcdef01");
    fails(DSDN_E_USAGE, market_find(rig.s, dsdn_TABLE_model, "model", "4141414", &row, &rig.error), "the first 8 hex digits");
    fails(DSDN_E_USAGE, market_find(rig.s, dsdn_TABLE_model, "model", "41414141x", &row, &rig.error), "the first 8 hex digits");
    fails(DSDN_E_USAGE, market_find(rig.s, dsdn_TABLE_model, "model", expand("#A4"), &row, &rig.error), "the first 8 hex digits");
    fails(DSDN_E_NOT_FOUND, market_find(rig.s, dsdn_TABLE_model, "model", "abcdef014", &row, &rig.error), "no model has an ID");
}

static void put_book(void)
{
    rig_node('N', 'O');
    PUT(quote, .quote = ID('B'), .owner = ID('P'), .shelf = 128, .side = DSDN_QUOTE_ORDER, .slots = 12, .hours = 1, .price = 25 * TOKEN, .escrow = 9);
    PUT(quote, .quote = ID('C'), .owner = ID('M'), .rank = 6, .slots = 1);
    PUT(quote, .quote = ID('A'), .owner = ID('N'), .rank = 5, .programs = 1, .tier = 1, .slots = 3, .hours = 24, .price = 5, .expiry = T(30));
}

static void the_book_lists_the_best_offer_first(void **unused)
{
    (void)unused;
    put_book();
    list(MARKET_BOOK, 0);
    writes("{'list':[{'id':'#A','side':'offer','owner':'#N','linux':true,'tier':'silver','slots':3,'hours':24,'price':'5','escrow':'0',"
           "'expiry_ms':1800000030000},{'id':'#C'},{'id':'#B','side':'order','linux':false,'escrow':'9'}]}");
    mentions("ID            side   Linux  tier    slots  hours        price  owner         expires\n"
             "#A/12  offer  yes    silver      3     24   0.00000005  #N/12  2027-01-15 08:00:30 UTC\n");
    mentions("#B/12  order  no     bronze     12      1  25.00000000  #P/12  ");
    only_a_is_found_by(MARKET_BOOK, "ANO");

    page(MARKET_BOOK, 0, 2);
    writes("{'list':[{'id':'#A'},{'id':'#C'}],'next':2}");
    page(MARKET_BOOK, 2, 1);
    writes("{'list':[{'id':'#B'}],'next':null}");
    page(MARKET_BOOK, 19999, 1);
    fails(DSDN_E_USAGE, market_put_list(object(), &(struct market_query){rig.s, T(0), MARKET_BOOK, .cursor = 20000}, &rig.error), "first 20000");
}

static void an_auction_goes_through_its_stages(void **unused)
{
    (void)unused;
    rig_node('N', 'O');
    PUT(workload, .workload = ID('A'), .submitter = ID('S'), .kind = DSDN_WORK_MATRIX, .tries = 1, .escrow = 90, .price = 1);
    PUT(workload, .workload = ID('B'));
    PUT(auction, .workload = ID('A'), .bidder = ID('N'), .price = 70, .bond = 7, .bids = 4, .closes_ms = T(5));
    PUT(auction, .workload = ID('B'));
    PUT(auction, .workload = ID('C')); /* without a workload */
    list(MARKET_AUCTIONS, 0);
    writes("{'list':[{'id':'#A','stage':'open','kind':'matrix','submitter':'#S','escrow':'90','round':2,'bids':4,'closes_ms':1800000065000,"
           "'bidder':'#N','price':'70'},{'id':'#B','bidder':null,'price':null}]}");
    mentions("#A/12  open   matrix  0.00000090     4  0.00000070  #N/12  2027-01-15 08:01:05 UTC\n");
    mentions("0           -  -  ");
    only_a_is_found_by(MARKET_AUCTIONS, "ASNO");

    PUT(auction, .workload = ID('A'), .stage = 1);
    list(MARKET_AUCTIONS, 'A');
    writes("{'list':[{'stage':'awarded'}]}");
    EDIT(workload, 'A')->state = DSDN_WORK_DONE;
    list(MARKET_AUCTIONS, 'A');
    writes("{'list':[{'stage':'delivered'}]}");
    PUT(task_dispute, .workload = ID('A'));
    list(MARKET_AUCTIONS, 'A');
    writes("{'list':[{'stage':'disputed'}]}");
}

/* Seven of A's twelve windows of 10 s have passed, and it served five.  It has earned 5/4 * 2 * 400, less a holdback of 10 %. */
static void put_contracts(void)
{
    PUT(contract, .contract = ID('A'), .node = ID('N'), .buyer = ID('P'), .order_key = ID('Q'), .programs = 1, .tier = 1, .slots = 2, .busy = 1,
        .hours = 3, .allowed = 1, .served = 5, .price = 400, .escrow = 2400, .window_ms = 10000, .begun_ms = T(-135));
    PUT(contract, .contract = ID('B'), .buyer = ID('R'), .state = DSDN_CONTRACT_FULFILLED);
    PUT(contract, .contract = ID('C'), .buyer = ID('R'), .state = DSDN_CONTRACT_BREACHED);
}

static void a_contract_counts_its_windows_on_the_fair_clock(void **unused)
{
    (void)unused;
    rig_node('N', 'O');
    put_contracts();
    list(MARKET_CONTRACTS, 0);
    writes("{'list':[{'id':'#A','state':'running','buyer':'#P','node':'#N','linux':true,'tier':'silver','slots':2,'busy':1,'hours':3,'price':'400',"
           "'escrow':'2400','earned':'900','windows':7,'failed':2,'allowed':1,'breached':true,'ends_ms':1800000045000},"
           "{'state':'fulfilled','breached':false},{'state':'breached'}]}");
    mentions("#A/12  in breach  #N/12  silver      2  0.00000400        7       2        1  2027-01-15 08:00:45 UTC\n");
    only_a_is_found_by(MARKET_CONTRACTS, "APQNO");
}

static void a_model_is_stored_while_its_file_is(void **unused)
{
    (void)unused;
    PUT(object, .object = ID('F'));
    PUT(model, .model = ID('X'));
    PUT(model, .model = ID('A'), .publisher = ID('P'), .module = ID('F'), .royalty = 5, .inferences = 3, .earned = 15, TEXT(name, "a\033b"));
    PUT(model, .model = ID('B'), .module = ID('G'));
    ERASE(model, 'X');
    list(MARKET_MODELS, 0);
    writes("{'list':[{'id':'#A','name':'a\\u001bb','publisher':'#P','module':'#F','stored':true,'royalty':'5','inferences':3,'earned':'15'},"
           "{'stored':false}]}");
    mentions("#A/12  #P/12  0.00000005     3  yes     a?b\n");
    only_a_is_found_by(MARKET_MODELS, "AP");
    EDIT(object, 'F')->deleted = 1;
    page(MARKET_MODELS, 0, 1);
    writes("{'list':[{'id':'#A','stored':false}],'next':2}");
}

/* 2 * 1000^3 operations in 500 ms are 4,000 MFLOP/s. */
static void put_workers(void)
{
    rig_node('B', 'P');
    rig_node('A', 'O');
    PUT(worker, .node = ID('B'), .slots = 4);
    PUT(worker, .node = ID('A'), .on_ring = 1, .slots = 8, .programs = 1);
    PUT(worker, .node = ID('C'), .on_ring = 1); /* without a node */
    PUT(seller, .node = ID('A'), .sold = 3);
    PUT(reputation, .node = ID('A'), .good = 900 * TOKEN, .bad = 100 * TOKEN, .aged_ms = T(0), .results = 6, .timely = 5);
    PUT(device, .node = ID('A'), .vram_mb = 8192, .pci_device = 0x10de2204, .pci_bus = 0x10de2204, .driver = ID('D'), .issued_ms = T(-9),
        .next_ms = T(40), .passed_until_ms = T(0) + 1, .passed_side = 1000, .duration_ms = 500, .flagged = 1, TEXT(device, "RTX"));
}

static void workers_are_ranked_by_reputation(void **unused)
{
    (void)unused;
    put_workers();
    setting("worker_score_min", 50);
    list(MARKET_WORKERS, 0);
    writes("{'list':[{'id':'#A','operator':'#O','recommended':false,'status':'active','slots':8,'open_slots':5,'linux':true,'results':6,'timely':5,'success_bps':9000,"
           "'eligible':true,'attestation':{'score':50,'passed':true,'mflops':4000,'flagged':true,'claimed':{'device':'RTX','vram_mb':8192,'driver':'#D',"
           "'pci':'10de:2204'}}},{'id':'#B','slots':4,'open_slots':0,'reputation':5000,'success_bps':null,'eligible':false,'attestation':null}]}");
    mentions("90 %        6        5           50     4000  yes       4f4f4f4f4f4f  no           \n");
    omits("benchmark");
    only_a_is_found_by(MARKET_WORKERS, "AO");
    list(MARKET_WORKERS, 'B');
    mentions("active      4        5000        -  ");
    EDIT(device, 'A')->passed_until_ms = T(0);
    PUT(reputation, .node = ID('A'), .bad = 100 * TOKEN, .aged_ms = T(0));
    page(MARKET_WORKERS, 1, 1);
    writes("{'list':[{'id':'#A','success_bps':0,'eligible':false,'attestation':{'passed':false}}],'next':null}");
}

static void a_claim_is_shown_apart_from_what_was_measured(void **unused)
{
    (void)unused;
    put_workers();
    rig_head()->version = DSDN_PROTOCOL(6, 0, 0);
    list(MARKET_WORKERS, 'A');
    writes("{'list':[{'attestation':{'score':40,'gpu':'claimed','claimed':{'device':'RTX'},'measured':{'benchmark':'basic','mflops':4000}}}]}");
    mentions("not counted: there is no valid GPU benchmark");
    EDIT(device, 'A')->passed_rounds = 749;
    list(MARKET_WORKERS, 'A');
    mentions("not counted: the model is not listed");
    PUT(listed_device, .pci = BE32(0x10de2204));
    list(MARKET_WORKERS, 'A');
    mentions("not counted: a GPU benchmark of 500 ms is too slow");
    EDIT(device, 'A')->passed_rounds = 750;
    list(MARKET_WORKERS, 'A');
    writes("{'list':[{'attestation':{'score':80,'gpu':'measured','measured':{'benchmark':'gpu','mflops':3000000,'duration_ms':500}}}]}");
    mentions("supported by a GPU benchmark of 500 ms");
}

static void an_attestation_is_set_beside_the_minimum(void **unused)
{
    (void)unused;
    put_workers();
    list(MARKET_WORKERS, 'A');
    mentions("The worker claims:\n"
             "GPU           RTX, 8192 MiB\n"
             "driver        #D, not listed\n"
             "PCI           10de:2204, not listed\n"
             "The network measured:\n"
             "benchmark     passed with 4000 MFLOP/s, valid until 2027-01-15 08:00:00 UTC\n"
             "GPU claim     not measured; it counts until protocol 6.0.0\n"
             "score         50\n"
             "Attestation does not keep this node from any workload.\n");
    PUT(listed_driver, .driver = ID('D'));
    PUT(listed_device, .pci = BE32(0x10de2204));
    setting("worker_score_min", 60);
    setting("worker_vram_mb_min", 9000);
    setting("worker_mflops_min", 70);
    report_attestation(report(), KEY_OF('A'));
    mentions("#D, listed\nPCI           10de:2204, listed\n");
    mentions("score         100\nrequired      a valid benchmark, a score of 60, 9000 MiB and 70 MFLOP/s\nThis node gets no matrix");
    EDIT(device, 'A')->pci_bus = 0x10020001;
    report_attestation(report(), KEY_OF('A'));
    mentions("10de:2204, but the bus reports 1002:0001\n");
    report_attestation(report(), KEY_OF('B'));
    mentions("\nscore         0; the node has not attested\n");
}

static void a_benchmark_that_is_not_valid_says_why(void **unused)
{
    static const struct {
        struct dsdn_row_device device;
        const char *text;
    } cases[] = {{{.issued_ms = 0}, "GPU           none\nThe network measured:\nbenchmark     pending\n"},
                 {{.issued_ms = 1, .stage = 1}, "pending"},
                 {{.issued_ms = 1, .missed = 1, .history = 2, .next_ms = T(40)}, "not answered in time; the next is due on 2027-01-15 08:00:40 UTC"},
                 {{.issued_ms = 1, .missed = 2, .history = 1, .passed_until_ms = T(0)}, "no longer valid"},
                 {{.issued_ms = 1, .missed = 4, .history = 2}, "too slow or wrong"}};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        rig_put(dsdn_TABLE_device, &cases[i].device);
        report_attestation(report(), KEY_OF(0));
        mentions(cases[i].text);
    }
}

static void put_auctioned(uint8_t id, uint8_t submitter, uint8_t state, uint64_t wait_s)
{
    PUT(workload, .workload = ID(id), .submitter = ID(submitter), .state = state, .pricing = DSDN_PRICING_AUCTION, .price = 50,
        .submitted_ms = T(-100), .assigned_ms = wait_s ? T(-100) + 1000 * wait_s : 0);
}

static void the_figures_count_every_table(void **unused)
{
    (void)unused;
    setting("claim_ms", 7200000);
    succeeds(report_market_figures(report(), NULL));
    writes("{'figures':{'period_ms':7200000,'customers':0,'award_ms':0,'dispute_bps':0,'royalty_per_inference':'0'}}");
    omits("median");

    put_book();
    put_contracts(); /* R's two contracts come from one order */
    PUT(contract, .contract = ID('D'), .buyer = ID('R'), .state = DSDN_CONTRACT_BREACHED);
    put_workers();
    rig_node('E', 'O');
    PUT(worker, .node = ID('E'), .on_ring = 1);
    PUT(device, .node = ID('E'), .passed_until_ms = T(0));
    EDIT(node, 'A')->node_class = EDIT(node, 'E')->node_class = 1;
    put_auctioned('a', 'S', DSDN_WORK_QUEUED, 0);
    put_auctioned('b', 'P', DSDN_WORK_DONE, 30);
    put_auctioned('c', 'T', DSDN_WORK_DONE, 4);
    put_auctioned('d', 'V', DSDN_WORK_ASSIGNED, 9);
    EDIT(workload, 'c')->challenged = 1;
    PUT(workload, .workload = ID('e'), .state = DSDN_WORK_DONE, .model = ID('A'), .assigned_ms = 1, .price = 7);
    PUT(workload, .workload = ID('f'), .model = ID('A'));
    PUT(model, .model = ID('A'), .inferences = 3, .earned = 15);
    PUT(model, .model = ID('B'), .inferences = 2, .earned = 20);
    succeeds(report_market_figures(report(), NULL));
    writes("{'figures':{'offers':2,'offered_slots':4,'orders':1,'ordered_slots':12,'contracts_running':1,'contracts_fulfilled':1,"
           "'contracts_breached':2,'auctions':4,'auctions_open':1,'auctions_awarded':3,'auctions_completed':2,'auctions_disputed':1,'award_ms':9000,"
           "'customers':4,'repeat_customers':1,'models':2,'inferences':5,'recent_inferences':1,'workers':2,'attested_workers':1,"
           "'datacenter_workers':2,'dispute_bps':3333,'volume':'1000','royalties':'35','royalty_per_inference':'7'}}");
    prints("workers       2; with a valid benchmark: 1; in data centers: 2\n"
           "offers        2; slots: 4\n"
           "orders        1; slots: 12\n"
           "models        2; paid runs: 5; royalties: 0.00000035 NUSA\n\n"
           "Running, or ended within 2 hours:\n"
           "contracts     1 running, 1 fulfilled, 2 breached\n"
           "auctions      4: 1 open, 3 awarded, 2 completed\n"
           "award         after 9 seconds (median)\n"
           "disputed      33.33 % of the awarded auctions\n"
           "customers     4; more than once: 1\n"
           "volume        0.00001 NUSA\n");
}

#define FILE_TEST(name) cmocka_unit_test_setup_teardown(name, begin_with_file, rig_end)

static void a_lost_piece_says_whether_it_can_be_decoded(void **state)
{
    (void)state;
    rig_file('E', 1, 1);
    rig_chunk('Z', 'E', 0);
    rig_file('F', 1, 4);
    EDIT(object, 'F')->declared_cnt = 3;
    for (uint8_t i = 1; i <= 3; i++) {
        dsdn_node_ring(rig.s, rig_node('J' + i, 'j' + i));
        struct dsdn_row_chunk *k = dsdn_chunk_edit(rig.s, rig_chunk('@' + i, 'F', i));
        k->content[0] = k->ec_k = 2;
        k->ec_n = 4;
        k->ec_row = i;
        if (i < 3) rig_replica('@' + i, 'J' + i, DSDN_REPLICA_LIVE);
    }
    rig_replica('Z', 'K', DSDN_REPLICA_LIVE);
    PUT(failed_rebuild, .chunk = ID('C'), .nodes = {2}, .nodes_cnt = 1);
    succeeds(why(NULL));
    writes("{'replicas':[{},{}],'missing':[{}]}");
    mentions("chunk 3  it will be decoded from the other pieces");
    mentions("#K/16  zone zone  has another piece of its stripe");
    mentions("#M/16  zone zone  could not decode it");
    PUT(failed_rebuild, .chunk = ID('C'), .nodes = {0, 1, 2}, .nodes_cnt = 3);
    succeeds(why(NULL));
    mentions("upload the file again");
    rig_replica('A', 'K', DSDN_REPLICA_SUSPECT)->seniority = 1;
    succeeds(why(NULL));
    mentions("UTC)\n    it is protected");
}

static void the_head_of_a_bucket_has_no_replicas(void **state)
{
    (void)state;
    PUT(object, .object = ID('F'), .root = "DSDNHEAD");
    succeeds(why(NULL));
    mentions("the head of a bucket");
}

static void erased_rows_are_not_in_the_market(void **state)
{
    (void)state;
    struct market_figures f;
    put_workers();
    put_contracts();
    put_auctioned('W', 'P', DSDN_WORK_DONE, 1);
    PUT(model, .model = ID('M'));
    ERASE(worker, 'B');
    ERASE(contract, 'B');
    ERASE(workload, 'W');
    ERASE(model, 'M');
    succeeds(market_count(rig.s, T(0), &f, NULL));
    assert_false(f.contracts_fulfilled || f.auctions || f.models);
    EDIT(device, 'A')->flagged = 0;
    EDIT(device, 'A')->pci_bus++;
    list(MARKET_WORKERS, 'A');
    writes("{'list':[{'attestation':{'flagged':false}}]}");
    mentions("10de:2204, but the bus reports 10de:2205");
}

static void every_replica_of_a_long_file_has_its_time(void **unused)
{
    (void)unused;
    rig_file('F', 3, 70);
    for (uint8_t i = 1; i < 70; i++) {
        rig_chunk(200 - i, 'F', i);
        rig_replica(200 - i, 'N', DSDN_REPLICA_ASSIGNED);
    }
    succeeds(why(NULL));
    mentions("stores it (since 2027");
    mentions("a missing copy (since 2027");
    mentions("receive it (since 2027-01-15 07:59:55 UTC)\nchunk 69 ");
}

static void a_loss_is_counted_again_in_a_reused_row(void **unused)
{
    (void)unused;
    recovery = (struct recovery){.begun = false};
    const uint32_t row = rig_chunk('B', 'F', 1);
    has_live(0, 'B', 3);
    has_live(1, 'B', 2);
    recovery_member(&recovery, NULL, object());
    writes("{'recovery':{'open':{'count':1}}}");
    ERASE(chunk, 'B');
    assert_int_equal(rig_chunk('D', 'F', 1), row);
    has_live(2, 'D', 3);
    after_batch(2, 'B', row);
    has_live(3, 'D', 1);
    writes("{'recovery':{'healed':{'count':0},'open':{'count':1,'chunk':'#D'}}}");
    ERASE(chunk, 'D');
    after_batch(4, 'D', row);
    rig_chunk('D', 'F', 1);
    has_live(5, 'D', 3);
    writes("{'recovery':{'healed':{'count':0},'open':{'count':0}}}");
    recovery_free(&recovery);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FILE_TEST(a_view_checks_its_key),
        FILE_TEST(placement_plans_three_replicas_unless_told_otherwise),
        FILE_TEST(short_chunks_have_a_plan_for_each_missing_replica),
        FILE_TEST(a_deletion_lists_the_replicas_that_remain),
        FILE_TEST(duties_have_only_the_columns_that_apply),
        FILE_TEST(nodes_are_listed_by_zone_and_with_their_admission),
        FILE_TEST(parameters_of_later_versions_are_left_out),
        FILE_TEST(each_replica_is_explained_once_in_the_order_of_chunks),
        FILE_TEST(a_replica_that_nobody_can_take_names_each_obstacle),
        FILE_TEST(recovery_lasts_from_the_first_loss_until_all_are_back),
        FILE_TEST(the_loss_of_a_deleted_file_is_not_open),
        VIEW_TEST(the_market_needs_protocol_5_and_paid_work),
        VIEW_TEST(an_id_is_found_by_eight_or_more_digits),
        VIEW_TEST(the_book_lists_the_best_offer_first),
        VIEW_TEST(an_auction_goes_through_its_stages),
        VIEW_TEST(a_contract_counts_its_windows_on_the_fair_clock),
        VIEW_TEST(a_model_is_stored_while_its_file_is),
        VIEW_TEST(workers_are_ranked_by_reputation),
        VIEW_TEST(an_attestation_is_set_beside_the_minimum),
        VIEW_TEST(a_claim_is_shown_apart_from_what_was_measured),
        VIEW_TEST(a_benchmark_that_is_not_valid_says_why),
        VIEW_TEST(the_figures_count_every_table),
        VIEW_TEST(a_lost_piece_says_whether_it_can_be_decoded),
        VIEW_TEST(the_head_of_a_bucket_has_no_replicas),
        VIEW_TEST(erased_rows_are_not_in_the_market),
        FILE_TEST(every_replica_of_a_long_file_has_its_time),
        FILE_TEST(a_loss_is_counted_again_in_a_reused_row),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
