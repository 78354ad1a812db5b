/* The dashboard's Storage, Money, Computing and Log pages, from rows that change between batches. */
#include "tests/support/view_files.h"

#include "roles/receipts/queries.h"
#include "roles/rent/queries.h"
#include "roles/rent/rent.h"
#include "roles/work/queries.h"
#include "views/dashboard/answer.h"
#include "views/dashboard/reader.h"

#define MIB(n) ((uint64_t)(n) << 20)
#define GIB(n) ((uint64_t)(n) << 30)

static struct reader reader;
static uint64_t batches;

static int begin(void **unused)
{
    rig_begin(unused);
    reader = (struct reader){.engine = rig.chain.log.engine};
    batches = 0;
    succeeds(history_new(&reader.history, reader.engine, NULL));
    rig_node('K', 'k');
    rig_node('L', 'l');
    rig_node('M', 'm');
    return 0;
}

static int end(void **unused)
{
    history_free(reader.history);
    return rig_end(unused);
}

/* Ends a batch at T(seconds), in which the rows changed that the test has written since the last one. */
static void batch(int seconds)
{
    const struct dsdn_prepared p = {.batch.header = {.sequence = batches++, .time_ms = T(seconds), .origin.height = 77}};
    rig_head()->time_ms = T(seconds);
    succeeds(history_batch(reader.history, reader.engine, &p, NULL));
}

static const char *answer(int (*page)(struct reader *, struct question *, struct dsdn_error *), struct question *q)
{
    rig_forget();
    q->text = rig.json;
    int rc = page(&reader, q, &rig.error);
    rig.json = q->text;
    return rc ? rig.error.message : rig.json.bytes;
}

#define NEWEST           UINT64_MAX
#define ASK(page, ...)   answer(answer_##page, &(struct question){.at = __VA_ARGS__})

/* ---- storage ---- */

static void a_short_chunk_keeps_its_cause_and_its_batch(void **unused)
{
    (void)unused;
    setting("bring_ms", 50000);
    rig_file('F', 2, 1);
    rig_chunk('C', 'F', 0);
    EDIT(chunk, 'C')->open_ms = T(0);
    batch(0);
    json_has(ASK(state, NEWEST), "{'first':0,'newest':0,'sequence':0,'time_ms':1800000000000,'height':77,'trouble':null,'files':{'count':1,'chunks':1,"
             "'copies':0,'lacking':0,'lacking_chunks':0,'arriving':1,'list':[{'file':'#F','id':'#F','owner':'#P','size':5000,'short':1,'chunk':'#C',"
             "'cause':'new','until_ms':1800000050000,'lost':null}]}}");
    EDIT(chunk, 'C')->open_ms = 0;
    rig_replica('C', 'K', DSDN_REPLICA_LIVE);
    batch(1);
    json_has(ASK(state, NEWEST), "{'files':{'lacking':1,'arriving':0,'list':[{'cause':'filling','live':1,'wanted':2,'since':1,'until_ms':null}]}}");
    rig_replica('C', 'L', DSDN_REPLICA_LIVE);
    batch(2);
    json_has(ASK(state, NEWEST), "{'files':{'copies':2,'lacking':0,'list':[]}}");
    rig_replica('C', 'L', DSDN_REPLICA_SUSPECT);
    batch(3);
    rig_drop('C', 'L');
    batch(4);
    json_has(ASK(state, NEWEST), "{'files':{'lost':0,'list':[{'cause':'silent','lost':{'id':'#L','zone':'zone'},'status':null,'since':3}]}}");
    EDIT(node, 'K')->status = DSDN_NODE_BANNED;
    rig_drop('C', 'K');
    batch(5);
    json_has(ASK(state, NEWEST), "{'files':{'lost':1,'list':[{'cause':'status','status':'Banned','lost':{'id':'#K'},'live':0,'since':5}]}}");
    EDIT(object, 'F')->deleted = 1;
    batch(6);
    json_has(ASK(state, NEWEST), "{'files':{'count':0,'lacking':0,'list':[]}}");

    json_has(ASK(state, 3), "{'newest':6,'sequence':3,'files':{'count':1,'list':[{'cause':'silent'}]}}");
    json_has(ASK(course, 0), "{'spans':[{'last':0,'lacking':0},{'lacking':1},{'lacking':0},{'lacking':1},{'lacking':1},{'lacking':1},{'lacking':0}]}");
}

static void the_worst_files_come_first(void **unused)
{
    (void)unused;
    for (uint8_t i = 0; i < 5; i++) {
        rig_file('A' + i, i == 3 ? 3 : 2, 1);
        rig_chunk('a' + i, 'A' + i, 0);
        if (i) rig_replica('a' + i, 'K', DSDN_REPLICA_LIVE);
        if (i > 1) rig_replica('a' + i, 'L', DSDN_REPLICA_LIVE);
    }
    rig_chunk('f', 'E', 1); /* new, beside one that gets lost */
    batch(0);
    rig_drop('c', 'L');
    rig_drop('d', 'L');
    rig_drop('e', 'L');
    rig_drop('e', 'K');
    batch(1);
    json_has(ASK(state, NEWEST), "{'files':{'lacking':4,'lacking_chunks':4,'lost':1,'arriving':1,'list':[{'file':'#E','chunk':'#e','short':2},"
             "{'file':'#D','cause':'removed'},{'file':'#C'},{'file':'#B','cause':'filling'},{'file':'#A'}]}}");
}

static void equally_short_files_are_ordered_by_age_and_then_by_chunks(void **unused)
{
    (void)unused;
    for (uint8_t i = 0; i < 3; i++) {
        rig_file('A' + i, 2, 2);
        rig_chunk('a' + i, 'A' + i, 0);
    }
    rig_chunk('d', 'B', 1);
    memset(EDIT(object, 'C')->root, 'R', 32);
    rig_replica('c', 'K', DSDN_REPLICA_LIVE);
    batch(0);
    for (const char *chunk = "abd"; *chunk; chunk++) rig_replica((uint8_t)*chunk, 'K', DSDN_REPLICA_LIVE);
    rig_replica('a', 'L', DSDN_REPLICA_ASSIGNED)->deadline_ms = T(20);
    rig_replica('b', 'L', DSDN_REPLICA_ASSIGNED)->deadline_ms = T(30);
    rig_replica('d', 'L', DSDN_REPLICA_ASSIGNED)->deadline_ms = T(10);
    batch(1);
    json_has(ASK(state, NEWEST), "{'files':{'list':[{'file':'#C','id':'#R','chunks':2},{'file':'#B','until_"
                                 "ms':1800000090000},{'file':'#A'}]},"
                                 "'healing':{'copies':3,'until_ms':1800000090000,'list':[{'chunk':'#b'},{'"
                                 "chunk':'#a'},{'chunk':'#d'}]}}");
}

static void a_shortage_follows_the_replication_factor_and_the_lost_node(void **unused)
{
    (void)unused;
    rig_file('F', 2, 2);
    for (uint8_t i = 0; i < 2; i++) {
        rig_chunk('a' + i, 'F', i);
        rig_replica('a' + i, 'K', DSDN_REPLICA_LIVE);
        rig_replica('a' + i, 'L', DSDN_REPLICA_LIVE);
    }
    batch(0);
    EDIT(object, 'F')->rf = 3;
    batch(1);
    json_has(ASK(state, NEWEST), "{'files':{'count':1,'lacking_chunks':2}}");
    ERASE(chunk, 'b');
    rig_replica('a', 'K', DSDN_REPLICA_SUSPECT);
    batch(2);
    rig_replica('a', 'L', DSDN_REPLICA_SUSPECT);
    batch(3);
    json_has(ASK(state, NEWEST), "{'files':{'lacking_chunks':1,'list':[{'lost':{'id':'#L'},'since':3}]}}");
    rig_replica('a', 'K', DSDN_REPLICA_LIVE);
    rig_replica('a', 'L', DSDN_REPLICA_LIVE);
    batch(4);
    json_has(ASK(state, NEWEST),
             "{'files':{'list':[{'cause':'filling','lost':null}]},'healing':{'takes_ms':null}}");
    json_has(ASK(course, 0),
             "{'spans':[{'lacking':0},{'lacking':2},{'lacking':1},{'lacking':1},{'lacking':1}]}");
}

static void files_end_with_their_lease(void **unused)
{
    (void)unused;
    PUT(lease, .owner = ID('P'));
    rig_file('F', 1, 1);
    rig_file('G', 1, 1);
    PUT(object, .object = ID('H'), .owner = {'P', 'P'});
    rig_chunk('C', 'F', 0);
    rig_replica('C', 'K', DSDN_REPLICA_LIVE);
    batch(0);
    rig_drop('C', 'K');
    batch(1);
    PUT(lease, .owner = ID('P'), .over = 1, .ended_ms = T(2), .generation = 1);
    batch(2);
    EDIT(object, 'G')->generation = 1;
    EDIT(object, 'G')->life = 1;
    batch(3);
    PUT(lease, .owner = ID('P'), .over = 1, .ended_ms = T(4), .generation = 2);
    batch(4);
    json_has(ASK(state, 1), "{'files':{'count':3,'lost':1}}");
    json_has(ASK(state, 2), "{'files':{'count':1,'lost':0,'list':[]}}");
    json_has(ASK(state, 3), "{'files':{'count':2}}");
    json_has(ASK(state, 4), "{'files':{'count':1}}");
}

static void an_erased_file_keeps_its_past(void **unused)
{
    (void)unused;
    uint32_t row = PUT(object, .object = ID('F'), .size = 11, .rf = 1, .chunk_count = 1);
    rig_chunk('C', 'F', 0);
    batch(0);
    ERASE(chunk, 'C');
    ERASE(object, 'F');
    batch(1);
    assert_int_equal(PUT(object, .object = ID('G'), .size = 22, .rf = 1, .chunk_count = 1), row);
    rig_chunk('D', 'G', 0);
    batch(2);
    json_has(ASK(state, 0), "{'files':{'count':1,'list':[{'size':11}]}}");
    json_has(ASK(state, 1), "{'files':{'count':0,'list':[]}}");
    json_has(ASK(state, 2), "{'files':{'count':1,'list':[{'size':22}]}}");
}

static void a_node_above_its_capacity_is_full(void **unused)
{
    (void)unused;
    EDIT(node, 'K')->used_bytes = GIB(101);
    batch(0);
    json_has(ASK(state, NEWEST), "{'nodes':{'full':1,'list':[{'lacks':67108864}]}}");
}

static void the_time_to_repair_follows_the_pace_of_ten_minutes(void **unused)
{
    (void)unused;
    rig_file('F', 3, 2);
    rig_file('G', 1, 1);
    rig_chunk('C', 'F', 1);
    rig_chunk('D', 'G', 0);
    rig_chunk('E', 'G', 1);
    EDIT(chunk, 'C')->size = 60000;
    batch(0);
    rig_replica('D', 'K', DSDN_REPLICA_LIVE); /* too long ago */
    batch(100);
    rig_replica('C', 'K', DSDN_REPLICA_LIVE);
    batch(101);
    rig_replica('E', 'K', DSDN_REPLICA_ASSIGNED); /* an upload is no repair */
    rig_replica('C', 'L', DSDN_REPLICA_ASSIGNED)->deadline_ms = T(700);
    struct dsdn_row_replica *last = rig_replica('C', 'M', DSDN_REPLICA_ASSIGNED);
    last->deadline_ms = T(710);
    last->heal_from = 0;
    batch(700);
    json_has(ASK(state, NEWEST), "{'healing':{'copies':2,'bytes':120000,'bytes_per_second':100,'takes_ms':1200001,'until_ms':1800000770000,"
             "'list':[{'file':'#F','index':1,'size':60000,'coming':2,'from':{'id':'#K'},'to':{'id':'#M'}}]}}");
}

static void a_node_is_full_when_the_largest_chunk_does_not_fit(void **unused)
{
    (void)unused;
    rig_node('N', 'n');
    rig_node('O', 'o');
    EDIT(node, 'K')->used_bytes = GIB(90) - 1;
    EDIT(node, 'L')->used_bytes = GIB(90);
    EDIT(node, 'M')->used_bytes = GIB(100) - MIB(64);
    EDIT(node, 'N')->used_bytes = GIB(100) - MIB(64) + 1;
    EDIT(node, 'O')->used_bytes = GIB(100);
    EDIT(node, 'O')->status = DSDN_NODE_QUARANTINED;
    batch(0);
    json_has(ASK(state, NEWEST), "{'nodes':{'pending':0,'active':4,'quarantined':1,'banned':0,'full':1,'nearly_full':2,'list':["
             "{'node':{'id':'#N'},'capacity':107374182400,'used':107307073537,'lacks':1},{'node':{'id':'#M'},'lacks':0},{'node':{'id':'#L'}}]}}");
    EDIT(node, 'N')->status = DSDN_NODE_CLOSED;
    batch(1);
    json_has(ASK(state, NEWEST), "{'nodes':{'active':3,'closed':1,'full':0}}");
}

static void the_largest_zones_come_first(void **unused)
{
    (void)unused;
    uint32_t big = PUT(zone, .name = "big", .node_cnt = 2, .ring_cnt = 1, .capacity_gb = 1024);
    PUT(zone, .name = "empty");
    EDIT(node, 'K')->used_bytes = 5;
    EDIT(node, 'L')->used_bytes = 30;
    batch(0);
    EDIT(node, 'K')->zone = big;
    batch(1);
    json_has(ASK(state, NEWEST), "{'zones':{'count':2,'capacity':1421634174976,'used':35,'list':["
             "{'zone':'big','nodes':2,'ready':1,'capacity':1099511627776,'used':5},{'zone':'zone','nodes':3,'used':30}]}}");
}

static void the_course_has_at_most_240_spans(void **unused)
{
    (void)unused;
    for (int i = 0; i < 241; i++) {
        rig_head()->event_count += 3;
        batch(i);
        if (i == 239) text_has(ASK(course, 0), "[{\"last\":0,");
    }
    text_has(ASK(course, 0), "[{\"last\":1,\"time_ms\":1800000001000,\"lacking\":0,\"refused\":0,\"events\":6},{\"last\":3,");
    text_has(ASK(course, 0), "{\"last\":240,\"time_ms\":1800000240000,\"lacking\":0,\"refused\":0,\"events\":3}]");
}

/* ---- money ---- */

static struct dsdn_row_receipt *put_receipt(uint8_t id, uint8_t node, uint8_t state, uint64_t units)
{
    bool paid = state == DSDN_RECEIPT_PAID;
    return dsdn_receipt_edit(rig.s, PUT(receipt, .receipt = ID(id), .node = ID(node), .payer = ID('P'), .state = state, .kind = DSDN_RECEIPT_COMPUTE,
                                        .reward = paid ? 0 : units, .paid = paid ? units : 0, .signed_ms = state ? T(0) : 0, .end_ms = T(50)));
}

static void receipts_are_added_up_by_stage_and_by_node(void **unused)
{
    (void)unused;
    PUT(account, .account = ID('P'));
    memcpy(EDIT(node, 'K')->label, "Big Disk", EDIT(node, 'K')->label_len = 8);
    put_receipt('a', 'K', DSDN_RECEIPT_OPEN, 1);
    put_receipt('b', 'K', DSDN_RECEIPT_READY, 2);
    put_receipt('c', 'K', DSDN_RECEIPT_CLAIMED, 4);
    put_receipt('d', 'K', DSDN_RECEIPT_CLAIMED, 100);
    batch(0);
    put_receipt('d', 'K', DSDN_RECEIPT_PAID, 100);
    put_receipt('e', 'L', DSDN_RECEIPT_PAID, 1000)->market = 1;
    PUT(pot, .node = ID('K'), .funds = 9);
    EDIT(node, 'L')->status = DSDN_NODE_BANNED;
    batch(1);
    json_has(ASK(money, NEWEST), "{'paid_work':true,'all':{'earned':'920','validators':'120','treasury':'10','unsigned':{'units':'1','count':1},"
             "'signed':{'units':'2'},'claimed':{'units':'4'},'paid':{'units':'1100','count':2}},'supply':{'receipts':'16'},"
             "'nodes':{'count':2,'list':[{'node':{'id':'#L'},'earned':'850','code':'NODE_BANNED'},"
             "{'node':{'label':'Big Disk'},'earned':'70','uncollected':'9','code':null}]}}");
    json_has(ASK(money, 0), "{'all':{'earned':'0','claimed':{'units':'104','count':2}},'nodes':{'list':[{'uncollected':null}]}}");
    json_has(ASK(money, NEWEST, .where = "g dIS"), "{'all':{'earned':'920'},'nodes':{'count':1,'earned':'70'}}");
    json_has(ASK(money, NEWEST, .where = "4C4c"), "{'nodes':{'count':1,'earned':'850'}}");
    json_has(ASK(money, NEWEST, .where = "6b6b"), "{'nodes':{'count':1,'earned':'70'}}");

    json_has(ASK(receipts, NEWEST, .has_key = true, .key = ID('d')), "{'receipts':[{'receipt':'#d','kind':'computing','node':{'id':'#K'},'payer':'#P',"
             "'units':'100','stage':'paid','batch':1,'time_ms':1800000001000,'cause':null}],'more':false}");
    json_has(ASK(receipts, NEWEST, .has_key = true, .key = ID('L')), "{'receipts':[{'receipt':'#e'}]}");
    json_has(ASK(receipts, 0, .has_key = true, .key = ID('P')), "{'receipts':[{'stage':'claimed','batch':0},{},{'stage':'signed'},{'stage':'unsigned'}]}");
    text_has(ASK(receipts, NEWEST), "key must be");
    for (uint8_t cnt = 1; cnt <= 21; cnt++) {
        put_receipt(cnt, 'M', DSDN_RECEIPT_OPEN, 1);
        batch(2);
        text_has(ASK(receipts, NEWEST, .has_key = true, .key = ID('M')), cnt > 20 ? "\"more\":true" : "\"more\":false");
    }
}

static void refunds_are_grouped_by_cause(void **unused)
{
    (void)unused;
    put_receipt('a', 'K', DSDN_RECEIPT_CLAIMED, 1);
    put_receipt('b', 'K', DSDN_RECEIPT_OPEN, 2);
    put_receipt('c', 'K', DSDN_RECEIPT_OPEN, 4);
    put_receipt('d', 'K', DSDN_RECEIPT_READY, 8);
    put_receipt('e', 'L', DSDN_RECEIPT_READY, 16);
    batch(0);
    ERASE(receipt, 'a');
    batch(49);
    EDIT(node, 'L')->status = DSDN_NODE_BANNED;
    for (uint8_t id = 'b'; id <= 'e'; id++) ERASE(receipt, id);
    batch(50);
    json_has(ASK(money, NEWEST), "{'all':{'given_back':{'units':'31','count':5}},'supply':{'receipts':'0'},'causes':[{'cause':'refuted','units':'1'},"
             "{'cause':'unsigned','units':'6','count':2},{'cause':'unclaimed','code':null,'units':'8'},{'cause':'unclaimed','code':'NODE_BANNED'}],"
             "'nodes':{'list':[{'node':{'id':'#L'}},{'node':{'id':'#K'}}]}}");
    json_has(ASK(receipts, NEWEST, .has_key = true, .key = ID('e')),
             "{'receipts':[{'cause':'unclaimed','code':'NODE_BANNED'}]}");
    json_has(ASK(receipts, 0, .has_key = true, .key = ID('e')), "{'receipts':[{'cause':null,'code':null}]}");
}

static void a_receipt_whose_end_was_postponed_can_still_be_refuted(void **unused)
{
    (void)unused;
    put_receipt('a', 'K', DSDN_RECEIPT_CLAIMED, 1);
    batch(0);
    EDIT(receipt, 'a')->end_ms = T(100);
    batch(50);
    ERASE(receipt, 'a');
    batch(60);
    json_has(ASK(money, NEWEST), "{'causes':[{'cause':'refuted'}]}");
}

/* It uses a base unit a second from T(0) on. */
static struct dsdn_row_lease *put_lease(uint8_t owner, uint64_t funds)
{
    return dsdn_lease_edit(rig.s, PUT(lease, .owner = ID(owner), .funds = funds, .bytes = DSDN_RENT_LEAST, .since_s = T(0) / 1000,
                                      .price = (uint64_t)(DSDN_RENT_Q / DSDN_RENT_LEAST)));
}

static void leases_run_on_by_themselves_and_the_urgent_come_first(void **unused)
{
    (void)unused;
    put_lease('A', 100);
    put_lease('B', 10);
    put_lease('C', 9);
    put_lease('D', 20)->arrears_end_ms = T(200);
    PUT(lease, .owner = ID('E'), .funds = 7);
    PUT(lease, .owner = ID('F'), .over = 1);
    batch(0);
    batch(10);
    json_has(ASK(money, NEWEST), "{'supply':{'leases':'146'},'leases':{'count':6,'left':'107','uncollected':'40','behind':2,'over':1,'list':["
             "{'owner':'#C','state':'behind','left':'0'},{'owner':'#D','state':'behind','until_ms':1800000260000},{'owner':'#B','state':'runs'},"
             "{'owner':'#A','funds':'100','left':'90','bytes':262144,'until_ms':1800000100000},{'owner':'#E','until_ms':null}]}}");
    json_has(ASK(money, 0, .where = "41"), "{'leases':{'count':6,'list':[{'owner':'#A','left':'100'}]}}");
}

static void a_lease_that_is_over_is_not_behind(void **unused)
{
    (void)unused;
    PUT(lease, .owner = ID('A'), .bytes = 1);
    PUT(lease, .owner = ID('B'), .bytes = 2);
    put_lease('C', 1)->over = 1;
    batch(10);
    json_has(ASK(money, NEWEST),
             "{'leases':{'behind':0,'over':1,'list':[{'state':'over'},{'owner':'#B'},{'owner':'#A'}]}}");
}

static void a_deduction_counts_from_its_batch(void **unused)
{
    (void)unused;
    put_receipt('a', 'K', DSDN_RECEIPT_READY, 10)->kind = DSDN_RECEIPT_STORAGE;
    put_receipt('b', 'X', DSDN_RECEIPT_PAID, 100);
    batch(0);
    EDIT(receipt, 'a')->reward = 7;
    ERASE(receipt, 'b');
    batch(1);
    ERASE(receipt, 'a');
    EDIT(node, 'K')->status = DSDN_NODE_BANNED;
    batch(2);
    json_has(ASK(money, 0), "{'all':{'signed':{'units':'10'}},'nodes':{'list':[{'code':null}]}}");
    json_has(ASK(money, 1), "{'all':{'earned':'70','signed':{'units':'7'}},'supply':{'receipts':'7'}}");
    json_has(ASK(money, 2), "{'causes':[{'cause':'lost','units':'7'}],'supply':{'receipts':'0'}}");
}

static void the_supply_adds_up_over_every_table_that_holds_tokens(void **unused)
{
    (void)unused;
    PUT(supply, .issued = 32767, .balances = 1, .staked = 2, .unbonding = 4, .treasury = 8, .shared = 16, .delegated = 32, .minted = 70, .burned = 3);
    PUT(lease, .owner = ID('a'), .funds = 64);
    put_receipt('a', 'K', DSDN_RECEIPT_OPEN, 128);
    PUT(proposal, .number = BE64(1), .deposit = 256);
    PUT(workload, .workload = ID('a'), .kind = DSDN_WORK_WASM, .escrow = 512);
    PUT(game, .game = ID('a'), .bond = 1024);
    PUT(quote, .quote = ID('a'), .escrow = 2048);
    PUT(contract, .contract = ID('a'), .escrow = 4096);
    PUT(auction, .workload = ID('a'), .bond = 8192);
    PUT(task_dispute, .workload = ID('a'), .bond = 16384);
    batch(0);
    json_has(ASK(money, NEWEST), "{'supply':{'issued':'32767','genesis':'32700','minted':'70','burned':'3','balances':'1','staked':'2','unbonding':'4',"
             "'treasury':'8','validators':'16','delegated':'32','leases':'64','receipts':'128','deposits':'256','workloads':'32256','adds_up':true}}");
    ERASE(workload, 'a');
    ERASE(game, 'a');
    ERASE(quote, 'a');
    ERASE(auction, 'a');
    ERASE(task_dispute, 'a');
    EDIT(contract, 'a')->escrow = 5;
    batch(1);
    json_has(ASK(money, NEWEST), "{'supply':{'workloads':'5','adds_up':false}}");
}

/* ---- computing ---- */

static void every_kind_of_workload_has_a_name(void **unused)
{
    (void)unused;
    for (uint8_t kind = DSDN_WORK_MATRIX; kind >= DSDN_WORK_WASM; kind--) {
        PUT(workload, .workload = ID(kind), .kind = kind);
        batch(0);
    }
    json_has(ASK(computing, NEWEST), "{'workloads':{'list':[{'kind':'WebAssembly'},{'kind':'Linux program'},{'kind':'GPU'},{'kind':'Matrix product'}]}}");
}

#define PUT_WORK(id, ...) PUT(workload, .workload = ID(id), .kind = DSDN_WORK_WASM, __VA_ARGS__)

static void put_workloads(void)
{
    PUT(account, .account = ID('P'));
    PUT(account, .account = ID('X'));
    PUT_WORK('a', .submitter = ID('P'), .deadline = T(30), .steps_max = 9);
    PUT_WORK('b', .state = DSDN_WORK_QUEUED);
    batch(0);
    PUT_WORK('b', .state = DSDN_WORK_ASSIGNED, .node = ID('K'), .tries = 1, .begun_ms = T(-60), .assigned_ms = T(0), .due_ms = T(20));
    batch(1);
    PUT_WORK('c', .state = DSDN_WORK_DONE, .node = ID('K'), .second = ID('L'), .replicas = 2);
    PUT(execution, .workload = ID('c'), .until_ms = T(5));
    memset(put_receipt('r', 'L', DSDN_RECEIPT_OPEN, 40)->workload, 'c', 32);
    batch(2);
    PUT_WORK('d', .state = DSDN_WORK_FAILED, .node = ID('M'), .done_ms = T(1));
    batch(3);
}

static void workloads_are_listed_by_their_latest_change(void **unused)
{
    (void)unused;
    put_workloads();
    json_has(ASK(computing, NEWEST), "{'workloads':{'count':4,'list':[{'workload':'#d','state':'failed','how':'refuted'},"
             "{'workload':'#c','state':'ended','how':'open','until_ms':1800000065000,'wanted':2,'cost':'40','nodes':[{'id':'#K'},{'id':'#L'}]},"
             "{'workload':'#b','state':'assigned','submitted_ms':1800000000000,'since_ms':1800000001000,'until_ms':1800000020000,'tries':1},"
             "{'workload':'#a','submitter':'#P','state':'queued','how':null,'until_ms':1800000030000,'wanted':1,'steps_max':9,'nodes':[]}]},"
             "'states':[{'count':1},{'count':1},{'count':1,'cost':'40'},{'count':0},{},{'count':1},{},{},{}],"
             "'nodes':{'count':3,'list':[{'node':{'id':'#M'},'refuted':1,'done':0},{'node':{'id':'#K'},'assigned':1,'done':1,'units':'0'},"
             "{'node':{'id':'#L'},'assigned':0,'done':1,'units':'40'}]}}");
    json_has(ASK(computing, NEWEST, .where = "Running"), "{'workloads':{'list':[{'workload':'#b'}]}}");
    json_has(ASK(computing, NEWEST, .where = "open"), "{'workloads':{'list':[{'workload':'#c'}]}}");
    json_has(ASK(computing, NEWEST, .where = "failed"), "{'workloads':{'list':[{'workload':'#d'}]}}");
    json_has(ASK(computing, NEWEST, .where = "6464"), "{'workloads':{'list':[{'workload':'#d'}]}}");
    json_has(ASK(computing, NEWEST, .where = "5050"), "{'workloads':{'list':[{'workload':'#a'}]}}");
    json_has(ASK(computing, NEWEST, .where = "4c4c"), "{'workloads':{'list':[{'workload':'#c'}]},'nodes':{'count':1}}");

    ERASE(workload, 'a');
    ERASE(workload, 'c');
    ERASE(receipt, 'r');
    batch(4);
    json_has(ASK(computing, NEWEST), "{'workloads':{'list':[{'workload':'#a','how':'expired','until_ms':null},{},{'state':'ended','cost':'0'},{}]}}");
}

static void disputes_that_go_on_come_first_by_deadline(void **unused)
{
    (void)unused;
    put_workloads();
    PUT(game, .game = ID('g'), .workload = ID('c'), .challenger = ID('P'), .hi = 9, .due_ms = T(1));
    PUT(game, .game = ID('h'), .workload = ID('c'), .challenger = ID('P'), .hi = 9, .due_ms = T(9));
    PUT(game, .game = ID('i'), .workload = ID('c'), .challenger = ID('X'), .bond = 6, .lo = 2, .hi = 9, .moves = 3, .due_ms = T(8));
    batch(4);
    ERASE(game, 'g');
    batch(5);
    json_has(ASK(computing, NEWEST), "{'workloads':{'list':[{},{'games':2},{},{}]},'games':{'count':3,'going_on':2,'upheld':1,'refuted':0,'moot':0,'list':["
             "{'game':'#i','workload':'#c','challenger':'#X','node':{'id':'#K'},'turn':'node','end':null,'until_ms':1800000068000,'moves':3,'steps':7,"
             "'bond':'6'},{'game':'#h'},{'game':'#g','turn':null,'end':'upheld','opened_ms':1800000004000,'since_ms':1800000005000,'until_ms':null}]}}");
    json_has(ASK(computing, NEWEST, .where = "5858"), "{'games':{'count':3,'list':[{'game':'#i'}]}}");
}

static void a_reused_row_ends_its_earlier_receipt_workload_or_game(void **unused)
{
    (void)unused;
    put_workloads();
    PUT(game, .game = ID('g'), .workload = ID('c'));
    batch(4);
    ERASE(receipt, 'r');
    put_receipt('s', 'K', DSDN_RECEIPT_OPEN, 2);
    ERASE(workload, 'b');
    PUT_WORK('e', .state = DSDN_WORK_CANCELLED);
    ERASE(game, 'g');
    PUT(game, .game = ID('h'), .workload = ID('c'));
    batch(5);
    json_has(ASK(money, NEWEST), "{'all':{'given_back':{'units':'40'}},'supply':{'receipts':'2'}}");
    json_has(ASK(computing, NEWEST), "{'workloads':{'list':[{'workload':'#e','state':'cancelled'},{'workload'"
                                     ":'#b','how':'expired'},{},{},{}]},"
                                     "'games':{'going_on':1,'upheld':1}}");
    ERASE(game, 'h');
    batch(6);
    json_has(ASK(computing, NEWEST), "{'games':{'list':[{'game':'#h','challenger':null},{'game':'#g'}]}}");
    json_has(ASK(computing, NEWEST, .where = "queued"), "{'games':{'count':2,'list':[]}}");
}

static void a_miss_counts_once_and_from_its_batch(void **unused)
{
    (void)unused;
    PUT_WORK('a', .state = DSDN_WORK_ASSIGNED, .node = ID('L'));
    PUT_WORK('b', .state = DSDN_WORK_ASSIGNED, .node = ID('K'));
    PUT_WORK('c', .state = DSDN_WORK_DONE, .node = ID('M'));
    batch(0);
    PUT_WORK('a', .state = DSDN_WORK_QUEUED, .tries = 1);
    batch(1);
    PUT_WORK('a', .state = DSDN_WORK_QUEUED, .tries = 2);
    EDIT(workload, 'b')->due_ms = T(9);
    batch(2);
    json_has(ASK(computing, 0, .where = "4c4c"), "{'nodes':{'list':[{'missed':0}]}}");
    json_has(ASK(computing, 1, .where = "4c4c"), "{'nodes':{'list':[{'missed':1}]}}");
    json_has(ASK(computing, NEWEST),
             "{'nodes':{'list':[{'done':1},{'missed':1},{'assigned':1}]},"
             "'workloads':{'list':[{'since_ms':1800000002000},{'since_ms':1800000000000},{}]}}");
}

static void a_list_has_the_first_twelve(void **unused)
{
    (void)unused;
    for (uint8_t id = 'a'; id <= 'n'; id++) {
        PUT_WORK(id, .state = DSDN_WORK_QUEUED);
        batch(0);
    }
    json_has(ASK(computing, NEWEST), "{'workloads':{'count':14,'list':[{'workload':'#n'},{},{},{},{},{},{},{},{},{},{},{'workload':'#c'}]}}");
}

/* ---- the log ---- */

static void the_table_browser_has_25_rows_in_key_order(void **unused)
{
    struct question q = {.at = NEWEST, .table = "earning", .has_after = true};
    (void)unused;
    for (uint8_t id = 'z'; id >= 'a'; id--) PUT(earning, .node = ID(id));
    PUT(earning, .node = ID('A'));
    ERASE(earning, 'A');
    batch(0);
    text_has(ASK(tables, NEWEST, .table = "earning"), "{\"name\":\"receipts.earning\",\"count\":26,\"list\":[{\"key\":\"#a\",");
    text_has(rig.json.bytes, "{\"name\":\"receipts.earning\",\"rows\":26}");
    text_has(rig.json.bytes, "#y");
    text_lacks(rig.json.bytes, "#z");
    memcpy(q.after, expand("#x"), 65);
    json_has(answer(answer_tables, &q), "{'table':{'count':2,'list':[{'key':'#y'},{'key':'#z'}]}}");
    json_has(ASK(tables, NEWEST, .table = "coordinator.node", .where = "4C"), "{'table':{'list':[{'row':{'id':'#L','names':{'status':'Active'}}}]}}");
    text_has(ASK(tables, NEWEST, .table = "other"), "unknown table");
    text_has(ASK(rows, NEWEST), "no such page");
    json_has(ASK(catalogue, NEWEST), "{'time_unit':null,'pages':['storage','money','computing','log'],'view':'ABSENT','explorer':true}");
}

static bool is_paid(const struct dsdn_table_desc *table, const void *row, uint32_t quorum_set)
{
    (void)table, (void)quorum_set;
    return ((const struct dsdn_row_earning *)row)->receipts > 0;
}

static void the_page_of_a_catalogue_gets_its_rows_at_any_batch(void **unused)
{
    static const struct catalogue_view view = {.name = "own", .tables = {"earning"}, .wants = is_paid};
    const struct catalogue_entry original = catalogues[0];
    (void)unused;
    assert_true(catalogue_add(&(struct catalogue_entry){.catalogue = &dsdn_catalogue, .profile = "", .time_unit = "anchor", .view = &view}));
    PUT(earning, .node = ID('b'), .units = 5, .receipts = 1);
    history_free(reader.history);
    succeeds(history_new(&reader.history, reader.engine, NULL));
    PUT(earning, .node = ID('a'), .units = 7, .receipts = 2);
    PUT(earning, .node = ID('c'), .units = 100);
    rig_head()->event_count = 4;
    batch(0);
    ERASE(earning, 'a');
    rig_head()->event_count = 9;
    batch(1);
    json_has(ASK(rows, 0), "{'recent':[{'first':0,'sequence':0,'events':4}],"
             "'tables':{'earning':{'count':2,'sums':{'units':'12','receipts':'3','last_ms':'ABSENT'},'list':[{'node':'#a'},{'node':'#b'}]}}}");
    json_has(ASK(rows, NEWEST), "{'recent':[{'first':1,'time_ms':1800000001000,'events':5},{}],'tables':{'earning':{'list':[{'node':'#b'}]}}}");
    json_has(ASK(catalogue, NEWEST), "{'time_unit':'anchor','pages':['state','log'],'view':'own','explorer':false}");
    assert_true(catalogue_add(&original));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

static void a_piece_is_lost_only_when_its_stripe_cannot_be_decoded(void **state)
{
    (void)state;
    rig_file('F', 1, 4);
    for (uint8_t i = 0; i < 3; i++) {
        struct dsdn_row_chunk *k = dsdn_chunk_edit(rig.s, rig_chunk('A' + i, 'F', i));
        k->content[0] = k->ec_k = 2;
        k->ec_n = 4;
        k->ec_row = i;
        rig_replica('A' + i, 'K' + i, DSDN_REPLICA_LIVE);
    }
    batch(0);
    rig_drop('A', 'K');
    batch(1);
    json_has(ASK(state, NEWEST),
             "{'files':{'lost':0,'list':[{'chunk':'#A','piece':true,'decodable':true}]}}");
    rig_drop('B', 'L');
    batch(2);
    json_has(ASK(state, NEWEST), "{'files':{'lost':1,'list':[{'chunk':'#A','short':2,'decodable':false}]}}");
    rig_replica('A', 'K', DSDN_REPLICA_LIVE);
    batch(3);
    json_has(ASK(state, NEWEST), "{'files':{'lost':0,'list':[{'chunk':'#B','decodable':true}]}}");
}

static void a_bucket_counts_its_packs_but_not_its_head(void **state)
{
    (void)state;
    PUT(object, .object = ID('H'), .root = "DSDNHEAD");
    PUT(object, .object = ID('F'), .root = "DSDNPACK", .chunk_count = 900, .declared_cnt = 1, .rf = 2);
    rig_chunk('C', 'F', 0);
    rig_replica('C', 'K', DSDN_REPLICA_LIVE);
    batch(0);
    json_has(ASK(state, NEWEST), "{'files':{'count':1,'list':[{'chunks':1}]}}");
    EDIT(object, 'F')->rf = 1;
    batch(1);
    json_has(ASK(state, NEWEST), "{'files':{'count':1,'list':[]}}");
}

static void only_a_storage_node_with_a_capacity_can_be_full(void **state)
{
    (void)state;
    EDIT(node, 'K')->capacity_gb = EDIT(node, 'L')->capacity_gb = 1;
    EDIT(node, 'K')->used_bytes = EDIT(node, 'L')->used_bytes = GIB(1) - DSDN_CHUNK_MAX;
    EDIT(node, 'L')->role = DSDN_NODE_ROLE_VALIDATOR;
    EDIT(node, 'M')->capacity_gb = 0;
    batch(0);
    json_has(ASK(state, NEWEST), "{'nodes':{'full':0,'nearly_full':1,'list':[{'lacks':0}]}}");
}

static void a_receipt_is_made_only_by_the_event_of_its_kind(void **state)
{
    (void)state;
    static const struct {
        uint32_t event;
        uint8_t author, names;
        const char *makes;
    } rows[] = {
        {dsdn_EVENT_reward_collected, 'L', 0, "s"},        {dsdn_EVENT_reward_collected, 'K', 0, ""},
        {dsdn_EVENT_rent_collected, 'L', 'P', "s"},        {dsdn_EVENT_rent_collected, 'L', 'X', ""},
        {dsdn_EVENT_contract_collected, 'L', 0, "t"},      {dsdn_EVENT_contract_collected, 'K', 0, ""},
        {dsdn_EVENT_usage_proof_submitted, 'K', 'c', "w"}, {dsdn_EVENT_usage_proof_submitted, 'L', 'd', ""}};
    struct bills bills;
    put_workloads();
    put_lease('P', 100);
    put_receipt('s', 'L', DSDN_RECEIPT_OPEN, 1)->kind = DSDN_RECEIPT_STORAGE;
    put_receipt('t', 'L', DSDN_RECEIPT_OPEN, 1);
    memset(put_receipt('w', 'L', DSDN_RECEIPT_OPEN, 1)->workload, 'c', 32);
    batch(4);
    for (const uint8_t *id = (const uint8_t *)"stw"; *id; id++) {
        bills_find(&bills, &reader, KEY_OF(*id), 5);
        for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
            for (uint64_t seq = 3; seq <= 5; seq++) {
                struct shown e = {.seen = {.seq = seq,
                                           .event = rows[i].event,
                                           .author = KEY_OF(rows[i].author),
                                           .payload = KEY_OF(rows[i].names),
                                           .len = 32}};
                assert_int_equal(bills_name(&bills, &e), seq == 4 && (uint8_t)*rows[i].makes == *id);
            }
        assert_false(bills_name(&bills, &(struct shown){.seen = {.payload = KEY_OF(*id), .len = 31}}));
    }
    text_has(ASK(receipts, NEWEST, .has_key = true, .key = ID('s')), "\"kind\":\"storage\"");
    for (const uint8_t *id = (const uint8_t *)"KMXLP"; *id; id++) {
        bills_find(&bills, &reader, KEY_OF(*id), 5);
        assert_int_equal(bills.cnt, *id == 'L' || *id == 'P' ? 4 : 0);
    }
}

static void a_key_has_a_bounded_number_of_workloads_games_and_receipts(void **state)
{
    (void)state;
    struct works works;
    struct bills bills;
    put_workloads();
    for (uint8_t i = 128; i < 200; i++) {
        PUT_WORK(i, .submitter = ID('P'));
        PUT(game, .game = ID(i), .workload = ID(199), .hi = 9);
        memset(put_receipt(i, 'K', DSDN_RECEIPT_OPEN, 1)->workload, 199, 32);
    }
    PUT(game, .game = ID('g'), .workload = ID('z'), .hi = 9);
    put_receipt('t', 'K', DSDN_RECEIPT_OPEN, 1);
    batch(4);
    bills_find(&bills, &reader, KEY_OF('K'), 5);
    works_find(&works, &reader, KEY_OF('P'), 4);
    assert_true(bills.cnt == 64 && works.cnt == 16 && works.game_cnt == 16 && works.receipt_cnt == 48);
    for (uint32_t len = 31; len <= 32; len++)
        assert_int_equal(works_name(&works, &(struct shown){.seen = {.payload = KEY_OF(199), .len = len}}),
                         len == 32);
    works_find(&works, &reader, KEY_OF('X'), 4);
    assert_int_equal(works.cnt, 0);
    works_find(&works, &reader, KEY_OF('d'), 4);
    assert_true(works.cnt == 1 && !works.game_cnt && !works.receipt_cnt);
    json_has(ASK(computing, NEWEST), "{'games':{'count':72}}");
}

static void tokens_leave_the_supply_once(void **state)
{
    (void)state;
    put_receipt('r', 'K', DSDN_RECEIPT_PAID, 40);
    uint32_t proposal = PUT(proposal, .deposit = 9);
    batch(0);
    EDIT(receipt, 'r')->end_ms++;
    dsdn_proposal_erase(rig.s, proposal);
    batch(1);
    assert_true(!reader.history->now.supply.receipts && !reader.history->now.supply.deposits);
    put_lease('P', 100);
    PUT(holding, .owner = ID('P'), .node = ID('K'), .bytes = DSDN_RENT_LEAST);
    PUT(pot, .node = ID('K'), .funds = 30);
    batch(7);
    text_has(ASK(money, NEWEST), "\"uncollected\":\"37\"");
}

static void long_tables_show_their_first_rows(void **state)
{
    (void)state;
    static struct catalogue_view view = {.name = "own", .tables = {"earning", "none"}};
    const struct catalogue_entry original = catalogues[0];
    struct row_history unknown = {.cnt = 0};
    fails(DSDN_E_USAGE, row_history_begin(&unknown, reader.engine, &view, &rig.error), "unknown table none");
    view.tables[1] = NULL;
    assert_true(
        catalogue_add(&(struct catalogue_entry){.catalogue = &dsdn_catalogue, .profile = "", .view = &view}));
    history_free(reader.history);
    succeeds(history_new(&reader.history, reader.engine, NULL));
    for (int i = 0; i < 12; i++) batch(i);
    for (uint32_t i = 1; i <= 258; i++) PUT(earning, .node = BE32(i % 258), .units = i % 258);
    batch(12);
    const char *rows = ASK(rows, NEWEST);
    json_has(
        rows,
        "{'recent':[{},{},{},{},{},{},{},{},{},{},{},{'sequence':1}],'tables':{'earning':{'count':258}}}");
    text_has(rows, "\"units\":\"255\"");
    text_lacks(rows, "\"units\":\"256\"");
    text_has(ASK(tables, NEWEST, .table = "earning"), "\"units\":\"24\"");
    text_lacks(rig.json.bytes, "\"units\":\"25\"");
    reader.history->bytes_max = 1;
    batch(13);
    json_has(ASK(rows, NEWEST), "{'recent':[{'first':8},{}],'tables':{'earning':{'count':258}}}");
    json_has(ASK(rows, 12), "{'sequence':7,'tables':{'earning':{'count':0}}}");
    assert_true(catalogue_add(&original));
}

static void the_last_of_sixteen_holders_is_named_when_it_loses_its_copy(void **unused)
{
    (void)unused;
    rig_file('F', 16, 1);
    rig_chunk('C', 'F', 0);
    for (uint8_t node = 'a'; node <= 'p'; node++) {
        rig_node(node, node);
        rig_replica('C', node, DSDN_REPLICA_LIVE);
    }
    batch(0);
    rig_replica('C', 'p', DSDN_REPLICA_SUSPECT);
    batch(1);
    json_has(ASK(state, NEWEST), "{'files':{'list':[{'cause':'silent','live':15,'lost':{'id':'#p'}}]}}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_short_chunk_keeps_its_cause_and_its_batch),
        TEST(the_worst_files_come_first),
        TEST(equally_short_files_are_ordered_by_age_and_then_by_chunks),
        TEST(a_shortage_follows_the_replication_factor_and_the_lost_node),
        TEST(files_end_with_their_lease),
        TEST(an_erased_file_keeps_its_past),
        TEST(a_node_above_its_capacity_is_full),
        TEST(the_time_to_repair_follows_the_pace_of_ten_minutes),
        TEST(a_node_is_full_when_the_largest_chunk_does_not_fit),
        TEST(the_largest_zones_come_first),
        TEST(the_course_has_at_most_240_spans),
        TEST(receipts_are_added_up_by_stage_and_by_node),
        TEST(refunds_are_grouped_by_cause),
        TEST(a_receipt_whose_end_was_postponed_can_still_be_refuted),
        TEST(leases_run_on_by_themselves_and_the_urgent_come_first),
        TEST(a_lease_that_is_over_is_not_behind),
        TEST(a_deduction_counts_from_its_batch),
        TEST(the_supply_adds_up_over_every_table_that_holds_tokens),
        TEST(every_kind_of_workload_has_a_name),
        TEST(workloads_are_listed_by_their_latest_change),
        TEST(disputes_that_go_on_come_first_by_deadline),
        TEST(a_reused_row_ends_its_earlier_receipt_workload_or_game),
        TEST(a_miss_counts_once_and_from_its_batch),
        TEST(a_list_has_the_first_twelve),
        TEST(the_table_browser_has_25_rows_in_key_order),
        TEST(the_page_of_a_catalogue_gets_its_rows_at_any_batch),
        TEST(a_piece_is_lost_only_when_its_stripe_cannot_be_decoded),
        TEST(a_bucket_counts_its_packs_but_not_its_head),
        TEST(only_a_storage_node_with_a_capacity_can_be_full),
        TEST(a_receipt_is_made_only_by_the_event_of_its_kind),
        TEST(a_key_has_a_bounded_number_of_workloads_games_and_receipts),
        TEST(tokens_leave_the_supply_once),
        TEST(long_tables_show_their_first_rows),
        TEST(the_last_of_sixteen_holders_is_named_when_it_loses_its_copy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
