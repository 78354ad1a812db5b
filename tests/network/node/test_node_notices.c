/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=dsdn_node_unpaid
   --wrap=dsdn_node_offer_refusal --wrap=dsdn_subsidy_claim --wrap=reach_status --wrap=p2p_reach_text
   --wrap=compute_full --wrap=dsdn_repair_return_ms --wrap=dsdn_node_counts
   --wrap=dsdn_node_bids --wrap=dsdn_serve_counts --wrap=dsdn_chunks_usage --wrap=budget_used
   --wrap=dsdn_http_start --wrap=dsdn_node_watch_needs --wrap=dsdn_node_drops */
/* What a node tells its operator about its subsidy, its offer and its reachability. */
#include "tests/support/chain_util.h"

#include "roles/authority/repair.h"
#include "roles/economy/queries.h"
#include "roles/protocol.h"
#include "services/host/p2p/reach.h"
#include "views/words/reasons.h"
#include "products/network/node/private.h"
#include "sinks/node/drops.h"
#include "tests/services/stubs.h"

static struct chain chain;
static struct node_service node;
static struct node_options options;
static struct reach_status reach;
static dsdn_outcome outcome;
static uint32_t month;
static uint64_t return_in_ms;
static struct dsdn_node_unpaid unpaid;
static struct dsdn_node_bids bids;
static struct drops drops;

STUB(struct drops *, dsdn_node_drops, (struct dsdn_node * n), &drops)
STUB(const struct dsdn_state *, follower_state, (const struct follower *f), chain_state(&chain))
STUB_VOID(dsdn_node_counts, (const struct dsdn_node *n, struct dsdn_node_counts *counts),
          *counts = (struct dsdn_node_counts){.checked = true})
STUB(struct dsdn_node_unpaid, dsdn_node_unpaid, (const struct dsdn_node *n), unpaid)
STUB(uint64_t, dsdn_node_watch_needs, (const struct dsdn_node *n, const struct dsdn_state *s), 101 * TOKEN)
STUB(struct dsdn_node_bids, dsdn_node_bids, (const struct dsdn_node *n), bids)
STUB_VOID(dsdn_serve_counts, (const struct dsdn_serve *s, struct dsdn_serve_counts *counts),
          *counts = (struct dsdn_serve_counts){.requests = 2, .refused = 3, .busy = 4, .peers = 5})
STUB(int, dsdn_chunks_usage, (struct dsdn_chunks * store, struct dsdn_chunks_usage *usage, ERROR), DSDN_E_IO)
STUB(uint64_t, budget_used, (const struct budget *b, uint64_t now_ms),
     b == &node.host.post.budget ? now_ms : 0)
STUB(int, dsdn_http_start,
     (struct dsdn_http * http, const struct dsdn_http_request *r, struct dsdn_http_call **call, ERROR),
     called("%.13s %u %u", r->url, (unsigned)r->answer_max, (unsigned)r->timeout_ms), DSDN_E_IO)
STUB(dsdn_outcome, dsdn_node_offer_refusal, (const struct dsdn_node *n), outcome)
STUB(dsdn_outcome, dsdn_subsidy_claim,
     (const struct dsdn_state *s, const uint8_t id[32], uint64_t time_ms, struct dsdn_subsidy_claim *claim),
     *claim = (struct dsdn_subsidy_claim){.month = month, .units = TOKEN}, outcome)
STUB(const struct reach_status *, reach_status, (const struct reach *r), &reach)
STUB(const char *, p2p_reach_text, (const struct p2p *p, char out[REACH_TEXT_CAP]), "cut off")
STUB(const char *, compute_full, (const struct node_service *p), NULL)
STUB(uint64_t, dsdn_repair_return_ms, (const struct dsdn_state *s, const struct dsdn_row_node *n),
     dsdn_head(s)->time_ms + return_in_ms)

static int set_up(void **unused)
{
    reset_stubs();
    memset(&node, 0, sizeof node);
    return_in_ms = unpaid.receipts = 0;
    chain_open(&chain, &(struct chain_options){.version = DSDN_PROTOCOL_NEWEST >> 32});
    options = (struct node_options){.offer_price = "2814749.76710656", .computes = 1, .compute_mb = 65536};
    node.options = &options, node.host.lines = *noted_lines();
    return 0;
}

static int tear_down(void **unused)
{
    chain_close(&chain);
    return 0;
}

static void each_change_of_the_subsidy_is_logged_once(void **unused)
{
    static const struct {
        dsdn_outcome outcome;
        uint32_t month;
        const char *line;
    } steps[] = {{OK, 1, NULL},
                 {NO(SUBSIDY_CLOSED), 1, NULL},
                 {NO(NODE_UNKNOWN), 1, NULL},
                 {DSDN_RESULT(NO_EFFECT), 1, "claimed 1.00000000 tokens for month 1"},
                 {DSDN_RESULT(NO_EFFECT), 2, "tokens for month 2"},
                 {NO(BALANCE_TOO_LOW), 2, "cannot claim for month 2: BALANCE_TOO_LOW"},
                 {DSDN_RESULT(NO_EFFECT), 2, "claimed"}};
    for (size_t i = 0; i < COUNT(steps); i++) {
        forget_lines();
        outcome = steps[i].outcome, month = steps[i].month;
        pay_tell(&node);
        pay_tell(&node);
        assert_int_equal(count_in(said, steps[i].line ? steps[i].line : "subsidy"), steps[i].line != NULL);
    }
}

static void watching_by_default_is_told_with_its_price(void **unused)
{
    options.watches = UINT64_MAX, options.computes = 0, outcome = OK;
    made_key(9, node.key.public_key);
    pay_tell(&node);
    assert_lacks(said, "watch");
    options.computes = 1;
    for (int i = 0; i < 2; i++) pay_tell(&node);
    assert_int_equal(count_in(said, "less than 101.00000000 tokens"), 1);
    gives(OK, chain_transfer(&chain, ALICE, node.key.public_key, 101 * TOKEN));
    for (int i = 0; i < 2; i++) pay_tell(&node);
    assert_int_equal(count_in(said, "holds 100.00000000 tokens of this node's account, and loses 5.00000000 if"), 1);
}

static void an_unlisted_operator_is_warned_once(void **unused)
{
    for (int i = 0; i < 6; i++) {
        outcome = i % 3 ? NO(MARKET_UNLISTED) : OK;
        offer_tell(&node);
        assert_int_equal(count_in(said, "only listed operators"), (i + 2) / 3);
    }
    assert_lacks(said, "must upgrade");
    node.told_seller.offered = 1;
    offer_tell(&node);
    node.told_seller.sold = 1;
    offer_tell(&node);
    assert_int_equal(count_in(said, "slots on offer: 0; in contracts: 0"), 2);
}

static void a_seller_is_told_once_of_each_breach(void **unused)
{
    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_seller], 1, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_contract], 2, NULL), 0);
    dsdn_seller_edit(s, dsdn_seller_insert(s, node.key.public_key))->sold = 2;
    for (uint8_t i = 0; i < 2; i++) { /* all four windows have failed */
        struct dsdn_row_contract *k = dsdn_contract_edit_indexed(s, dsdn_contract_insert(s, (const uint8_t[32]){0xc0, i}));
        memcpy(k->node, node.key.public_key, 32);
        k->hours = 1, k->allowed = 3 + i;
        dsdn_state_settle(s);
    }
    for (int i = 0; i < 2; i++) offer_tell(&node);
    assert_int_equal(count_in(said, "contract c000000000000000 is in breach: 4 windows have failed, and 3 may"), 1);
    assert_int_equal(count_in(said, "is in breach"), 1);
}

static void an_offer_has_a_price_in_tokens_and_a_known_term(void **unused)
{
    assert_true(!offer_policy(&options, &node.offer, NULL) && node.offer.price == UINT64_C(1) << 48);
    options.offer_hours = 721;
    assert_int_equal(offer_policy(&options, &node.offer, NULL), DSDN_E_USAGE);
    options.offer_hours = 0, options.offer_price = "$1";
    assert_int_equal(offer_policy(&options, &node.offer, NULL), DSDN_E_USAGE);
}

static void peers_decide_about_reach_unless_a_probe_succeeded(void **unused)
{
    static struct p2p p2p;
    uint32_t row = chain_node(&chain, node.key.public_key, DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_ACTIVE);
    node.host.p2p = &p2p;
    for (int i = 0; i < 5; i++) {
        struct health h = {.code = NULL};
        p2p.reach = i == 1 ? NULL : (void *)&reach;
        reach.state = i == 2 ? REACH_DIRECT : REACH_UNREACHABLE;
        dsdn_node_edit(chain_state(&chain), row)->status = i == 3 ? DSDN_NODE_PENDING : DSDN_NODE_ACTIVE;
        if (i == 4) node.probed.verdict = PROBED_YES;
        node_health(&node, &h, true);
        assert_string_equal(h.message, i == 0   ? "this node is cut off"
                                       : i == 3 ? "this node is Pending"
                                                : "");
    }
}

static void expect_health(const char *code, const char *message, const char *advice)
{
    struct health h = {.code = NULL};
    node_health(&node, &h, false);
    assert_null(h.code);
    node_health(&node, &h, true);
    assert_has(h.code, "%s", code);
    assert_has(h.message, "%s", message);
    assert_has(h.advice, "%s", advice);
}

static void each_reason_comes_with_its_details_and_advice(void **unused)
{
    static struct p2p p2p = {.reach = (void *)&reach};
    node.key = chain.keys[DAVE];
    uint32_t row = chain_node(&chain, node.key.public_key, DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_PENDING);
    chain_set(&chain, "stake_min_reguler", 0);
    struct dsdn_row_node *n = dsdn_node_edit(chain_state(&chain), row);
    expect_health("NOT_ACTIVE", "is Pending", "wait until");
    n->status = DSDN_NODE_BANNED;
    expect_health("NOT_ACTIVE", "is Banned", "dsdn-replay why");
    n->status = DSDN_NODE_CLOSED;
    expect_health("NOT_ACTIVE", "is Closed", "switched off");
    n->retiring = 1, n->unplaced = 0;
    expect_health("NOT_ACTIVE", "is retired, and may be switched off", "--withdraw");
    n->replica_cnt = 1; /* after --force */
    expect_health("NOT_ACTIVE", "is Closed", "shows whether");
    n->replica_cnt = n->retiring = 0;
    n->status = DSDN_NODE_QUARANTINED, n->cause = DSDN_CAUSE_DECISION, n->reason = DSDN_REASON_UNREACHABLE;
    return_in_ms = 1;
    expect_health("NOT_ACTIVE", "Quarantined until", "readmit");
    memcpy(n->address, "a.test:1", n->address_len = 8);
    node.probed = (struct probed){.verdict = PROBED_NO, .reason = "refused"}, node.port = 2;
    expect_health("UNREACHABLE", "at a.test:1 (it listens on port 2): refused", "--addr");
    node.host.p2p = &p2p, reach.state = REACH_UNREACHABLE;
    expect_health("UNREACHABLE", "cut off", "relays");
    node.relays.blocked = (struct dsdn_trouble){.on = true, .message = "no relay"};
    expect_health("CANNOT_SUBMIT", "no relay", "Celestia node");
    node.relays.blocked.advice = "add one";
    expect_health("CANNOT_SUBMIT", "no relay", "add one");
    node.upkeep.disk = (struct dsdn_trouble){.on = true, .message = "read-only", .advice = "mount it"};
    expect_health("DISK", "read-only", "mount it");
}

static void an_unpaid_receipt_comes_with_the_advice_for_its_code(void **unused)
{
    unpaid = (struct dsdn_node_unpaid){.receipts = 1, .why = NO(BALANCE_TOO_LOW)};
    pay_tell(&node);
    assert_string_equal(node.unpaid.advice, reason_of(unpaid.why).advice);
}

/* A plus marks a counter (docs/reference/metrics.md). */
static void metrics_have_their_types_and_values(void **unused)
{
    struct figure all[HOST_SERVICE_FIGURES];
    struct dsdn_row_worker *w = ADD_ROW(chain_state(&chain), dsdn, worker, node.key.public_key);
    w->slots = 6, w->programs = true, w->memory_mb = 7, w->busy = 8, w->behind_ms = 9;
    node.upkeep.all = true;
    for (bids.hold = DSDN_BID_OFF; bids.hold <= DSDN_BID_NO_MARKET; bids.hold++) {
        *calls = 0;
        for (const struct figure *f = all, *end = all + node_figures(&node, all); f < end; f++) {
            if (f == all || strcmp(f->group, f[-1].group) != 0) called("%s:", f->group);
            called("%s%s", f->name, f->counter ? "+" : "");
            if (f->value) called("%u", (unsigned)f->value);
        }
        assert_int_equal(count_in(calls, "held_back 1"), bids.hold != DSDN_BID_OFF);
    }
    assert_calls("chunks: held wanted missing declining 1 fetching leaving troubles fetched+ fetched_bytes+ proofs+ reports+ "
                 "disk: stored_cnt stored_bytes staged_bytes trash_bytes bad_bytes room_bytes free_bytes full "
                 "scrub: read+ read_bytes+ lost+ orphans+ all 1 "
                 "reads: charged_bytes+ unpaid_bytes+ waiting "
                 "tails: kept bytes appended_bytes+ syncs+ refused+ lost+ shed: remaining_bytes "
                 "served: requests+ 2 refused+ 3 busy+ 4 peers 5 pay: collected+ claimed+ refused "
                 "compute: most 1 running done+ games watched+ doubted+ "
                 "worker: slots 6 programs 1 images memory_mb 7 busy 8 behind_ms 9 "
                 "bids: open leading bonds placed+ held_back 1 "
                 "said: bundles+ accepted+ direct+ budget_used 100000 relayed+ "
                 "images: tested kvm memory_mb memory_limit_mb cache_bytes cache_limit_bytes fetched_bytes+");
}

static void each_reason_for_not_bidding_has_its_code_and_its_own_pause(void **unused)
{
    static const char *const codes[] = {"OFF",        "NO_MARKET", "BARRED",    "NO_SLOTS", "ALLOWANCE",
                                        "CANNOT_RUN", "LINUX",     "TOO_CHEAP", "NO_TIME",  "REFUSED",
                                        "BUSY",       "BONDS",     "FUNDS"};
    for (unsigned i = 0; i < COUNT(codes); i++, ticks_ms += 30000) {
        struct dsdn_text *status = fresh_text();
        bids.hold = DSDN_BID_OFF + i;
        dsdn_text_open(status, '{');
        bid_write_status(&node, status);
        assert_has(status->bytes, "{'code':'%s','message':'", codes[i]);
        assert_int_equal(count_in(status->bytes, ": OK: "), bids.hold == DSDN_BID_REFUSED);
        bid_tell(&node);
        assert_int_equal(count_in(said, "not bidding"), i);
    }
    dsdn_text_free(fresh_text());
}

static void the_preferred_coordinator_is_asked_again_after_a_pause(void **unused)
{
    struct coordinators *c = &node.host.post.coordinators;
    assert_int_equal(coordinators_parse(c, "http://a.test,http://b.test", NULL), 0);
    c->preferred = 1;
    for (uint64_t now_ms = 1; now_ms <= 15001; now_ms += 15000) {
        probed_step(&node.probed, c, node.key.public_key, now_ms);
        assert_calls("http://b.test 4096 10000");
        probed_step(&node.probed, c, node.key.public_key, now_ms + 14999);
        assert_calls("");
    }
}

static void an_offer_is_bronze_and_for_webassembly_unless_told_otherwise(void **unused)
{
    static const char *const tiers[] = {NULL, "silver", "gold", "bronze"};
    options.programs = true, options.computes = 3, options.offer_slots = 2;
    for (size_t i = 0; i < COUNT(tiers); i++) {
        options.offer_tier = tiers[i];
        assert_false(offer_policy(&options, &node.offer, NULL) || bid_policy(&options, &node.bid, NULL));
        assert_true(node.offer.tier == i % 3 && node.offer.slots == 2 && !node.offer.programs &&
                    !node.bid.programs);
    }
    options.offer_price = "much";
    assert_int_not_equal(offer_policy(&options, &node.offer, NULL), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_change_of_the_subsidy_is_logged_once),
        TEST(watching_by_default_is_told_with_its_price),
        TEST(an_unlisted_operator_is_warned_once),
        TEST(a_seller_is_told_once_of_each_breach),
        TEST(an_offer_has_a_price_in_tokens_and_a_known_term),
        TEST(peers_decide_about_reach_unless_a_probe_succeeded),
        TEST(each_reason_comes_with_its_details_and_advice),
        TEST(an_unpaid_receipt_comes_with_the_advice_for_its_code),
        TEST(metrics_have_their_types_and_values),
        TEST(each_reason_for_not_bidding_has_its_code_and_its_own_pause),
        TEST(the_preferred_coordinator_is_asked_again_after_a_pause),
        TEST(an_offer_is_bronze_and_for_webassembly_unless_told_otherwise),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
