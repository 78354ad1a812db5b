/* link: --wrap=host_run --wrap=host_find_network --wrap=host_join --wrap=host_open_log
 * --wrap=host_open_jobs --wrap=host_listen --wrap=host_listen_rpc --wrap=host_aside --wrap=host_announce
 * --wrap=dsdn_server_port --wrap=follower_state --wrap=follower_behind --wrap=dsdn_follow_status
 * --wrap=clock_ticks --wrap=upkeep_step --wrap=post_limit --wrap=relays_step --wrap=dsdn_http_start
 * --wrap=dsdn_http_done --wrap=dsdn_http_end_call --wrap=dsdn_node_new --wrap=dsdn_node_look
 * --wrap=dsdn_node_stale --wrap=dsdn_node_beats --wrap=dsdn_node_owes_beat --wrap=dsdn_node_counts
 * --wrap=dsdn_node_bids --wrap=dsdn_node_unpaid --wrap=dsdn_program_able --wrap=dsdn_gpu_find
 * --wrap=dsdn_chunks_open --wrap=dsdn_chunks_close --wrap=dsdn_chunks_set_quota
 * --wrap=dsdn_chunks_set_share --wrap=dsdn_chunks_usage --wrap=dsdn_follow_engine --wrap=dsdn_engine_root
 * --wrap=workers_post --wrap=dsdn_node_lost */
/* What a node tells its operator in log lines, its status and its metrics. */
#include "tests/network/node/service_rig.h"

INSTEAD(void, workers_post, (struct workers * w, struct work_item *item))
{
    (void)w;
    item->done(item);
}

INSTEAD(void, dsdn_node_lost, (struct dsdn_node * n, const uint8_t content[32]))
{
    (void)n;
    snprintf(t.heard, sizeof t.heard, "lost %u", content[31]);
}

static void a_reason_for_not_bidding_is_logged_every_ten_minutes(void **state)
{
    struct dsdn_text status;
    (void)state;
    start();
    t.stale = true;
    t.bids.hold = DSDN_BID_NO_SLOTS; /* usual in the first minute */
    assert_true(looks_after(0) && looks_after(59999) && !logged("not bidding"));
    assert_true(looks_after(1) && logged("not registered with open slots"));
    t.bids.hold = DSDN_BID_OFF;
    assert_true(looks_after(0) && !logged("not bidding"));
    t.bids = (struct dsdn_node_bids){.hold = DSDN_BID_REFUSED, .refusal = NO(NODE_BANNED)};
    assert_true(looks_after(0) && logged("would be rejected: NODE_BANNED"));
    assert_true(looks_after(599999) && !logged("not bidding"));
    assert_true(looks_after(1) && logged("not bidding"));

    dsdn_text_init(&status, 1024, 0);
    dsdn_text_open(&status, '{');
    bid_write_status(&node, &status);
    t.bids.hold = DSDN_BID_NO_HOLD;
    bid_write_status(&node, &status);
    assert_true(strstr(status.bytes, "{\"code\":\"REFUSED\"") &&
                strstr(status.bytes, "\"not_bidding\":null"));
    dsdn_text_free(&status);
}

static void troubles_with_money_begin_and_end(void **state)
{
    (void)state;
    start();
    t.counts.poor = true;
    look();
    assert_true(node.unwatched.on && !node.unpaid.on);
    t.counts.poor = false;
    t.unpaid = (struct dsdn_node_unpaid){.receipts = 2, .units = 3 * TOKEN, .why = NO(NODE_COOLDOWN)};
    look();
    assert_true(!node.unwatched.on &&
                logged("3.00000000 tokens (receipts: 2) would be rejected: NODE_COOLDOWN"));
    t.unpaid.receipts = 0;
    look();
    assert_false(node.unpaid.on);
}

static void changes_are_logged_once(void **state)
{
    struct dsdn_ev_worker_declared worker = rent_worker(&chain, NODE_0);
    (void)state;
    t.options = (struct node_options){.host.data = t.dir.text, SELLER};
    start();
    look();
    assert_true(logged_has("no slots are offered: this network must upgrade") &&
                !logged("registered to run"));
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_worker_declared, &worker));
    look();
    assert_true(!logged_has("order book") && logged("WebAssembly and Linux programs: 16 at a time"));
    look();
    assert_string_equal(logged_text, "");
    worker.memory_mb = 300;
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_worker_declared, &worker));
    look();
    assert_true(logged("up to 300 MiB"));
    worker.slots = 2;
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_worker_declared, &worker));
    look();
    assert_true(logged("programs: 2 at a time"));
    worker.programs = false;
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_worker_declared, &worker));
    look();
    assert_true(logged("WebAssembly: 2 at a time"));
    worker = (struct dsdn_ev_worker_declared){.node_id = worker.node_id};
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_worker_declared, &worker));
    look();
    assert_true(logged("no longer registered"));
}

static void offered_and_sold_slots_are_logged_when_they_change(void **state)
{
    struct dsdn_state *s = chain_state(&chain);
    (void)state;
    start();
    look();
    assert_false(logged("slots on offer"));
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_seller], 1, NULL), 0);
    struct dsdn_row_seller *seller = dsdn_seller_edit_indexed(s, dsdn_seller_insert(s, node.key.public_key));
    seller->offered = 3;
    dsdn_state_settle(s);
    look();
    assert_true(logged("slots on offer: 3; in contracts: 0"));
    seller->sold = 1;
    look();
    assert_true(logged("slots on offer: 3; in contracts: 1"));
    look();
    assert_false(logged("slots on offer"));
}

static void each_metric_has_its_own_value(void **state)
{
    static const char *const names[] = {
        "chunks_wanted",     "chunks_fetching",  "chunks_leaving",       "chunks_troubles",
        "chunks_held",       "chunks_fetched",   "chunks_fetched_bytes", "chunks_proofs",
        "chunks_reports",    "said_bundles",     "pay_collected",        "pay_claimed",
        "compute_running",   "compute_done",     "compute_watched",      "compute_doubted",
        "compute_games",     "scrub_read",       "scrub_read_bytes",     "scrub_lost",
        "scrub_orphans",     "bids_open",        "bids_leading",         "bids_bonds",
        "bids_placed",       "pay_refused",      "compute_most",         "said_accepted",
        "said_direct",       "said_relayed",     "disk_stored_cnt",      "disk_stored_bytes",
        "disk_staged_bytes", "disk_trash_bytes", "disk_bad_bytes",       "disk_room_bytes",
        "disk_free_bytes",   "chunks_missing"};
    struct figure figures[HOST_SERVICE_FIGURES];
    size_t found = 0;
    (void)state;
    t.options.computes = 27;
    start();
    t.counts = (struct dsdn_node_counts){
        1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, .playing = 17, .missing = 38, .vanished = 1};
    node.host.has_state = node.follows = true;
    node.upkeep = (struct upkeep){.read_cnt = 18, .read_bytes = 19, .lost_cnt = 19};
    dsdn_node_drops(node.node)->orphans_removed = 21;
    t.bids = (struct dsdn_node_bids){.open = 22, .leading = 23, .bonds = 24, .placed = 25};
    t.unpaid.receipts = 26;
    node.host.post.posted = 27, node.host.aside.posted = 1;
    node.host.post.direct = 27, node.host.aside.direct = 2;
    node.relays.taken = 30;
    for (uint32_t cnt = t.service.figures(&node, figures); cnt--;) {
        char name[64];
        snprintf(name, sizeof name, "%s_%s", figures[cnt].group, figures[cnt].name);
        if (!figures[cnt].value) continue;
        assert_in_range(figures[cnt].value, 1, COUNT(names));
        assert_string_equal(name, names[figures[cnt].value - 1]);
        found++;
    }
    assert_int_equal(found, COUNT(names));
}

static void a_lost_chunk_is_logged_and_reaches_the_decisions(void **state)
{
    static const uint8_t content[32] = {[31] = 5};
    (void)state;
    start();
    t.store.lost(t.store.self, content, "before there are workers");
    assert_string_equal(t.heard, "");
    node.host.jobs = (void *)&t;
    t.store.lost(t.store.self, content, "bad leaf");
    assert_true(!strcmp(t.heard, "lost 5") && logged("fetched again: bad leaf") && node.upkeep.lost_cnt == 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_reason_for_not_bidding_is_logged_every_ten_minutes),
        TEST(troubles_with_money_begin_and_end),
        TEST(changes_are_logged_once),
        TEST(offered_and_sold_slots_are_logged_when_they_change),
        TEST(each_metric_has_its_own_value),
        TEST(a_lost_chunk_is_logged_and_reaches_the_decisions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
