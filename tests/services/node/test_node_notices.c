/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=dsdn_node_unpaid
   --wrap=dsdn_node_offer_refusal --wrap=dsdn_subsidy_claim --wrap=reach_status --wrap=p2p_reach_text
   --wrap=compute_full --wrap=dsdn_repair_return_ms --wrap=dsdn_node_counts */
/* What a node tells its operator about its subsidy, its offer and its reachability. */
#include "tests/support/chain_util.h"

#include "roles/authority/repair.h"
#include "roles/economy/queries.h"
#include "services/host/p2p/reach.h"
#include "services/node/private.h"
#include "tests/services/stubs.h"

static struct chain chain;
static struct node_service node;
static struct node_options options;
static struct reach_status reach;
static dsdn_outcome outcome;
static uint32_t month;

STUB(const struct dsdn_state *, follower_state, (const struct follower *f), chain_state(&chain))
STUB_VOID(dsdn_node_counts, (const struct dsdn_node *n, struct dsdn_node_counts *counts),
          memset(counts, 0, sizeof *counts))
STUB(struct dsdn_node_unpaid, dsdn_node_unpaid, (const struct dsdn_node *n),
     (struct dsdn_node_unpaid){.receipts = 0})
STUB(dsdn_outcome, dsdn_node_offer_refusal, (const struct dsdn_node *n), outcome)
STUB(dsdn_outcome, dsdn_subsidy_claim,
     (const struct dsdn_state *s, const uint8_t id[32], uint64_t time_ms, struct dsdn_subsidy_claim *claim),
     *claim = (struct dsdn_subsidy_claim){.month = month, .units = TOKEN}, outcome)
STUB(const struct reach_status *, reach_status, (const struct reach *r), &reach)
STUB(const char *, p2p_reach_text, (const struct p2p *p, char out[REACH_TEXT_CAP]), "cut off")
STUB(const char *, compute_full, (const struct node_service *p), NULL)
STUB(uint64_t, dsdn_repair_return_ms, (const struct dsdn_state *s, const struct dsdn_row_node *n),
     dsdn_head(s)->time_ms)

static int set_up(void **unused)
{
    reset_stubs();
    chain_open(&chain, &(struct chain_options){.version = 5});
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

static void an_unlisted_operator_is_warned_once(void **unused)
{
    for (int i = 0; i < 6; i++) {
        outcome = i % 3 ? NO(MARKET_UNLISTED) : OK;
        offer_tell(&node);
        assert_int_equal(count_in(said, "only listed operators"), (i + 2) / 3);
    }
    assert_lacks(said, "no order book");
    node.told_seller.offered = 1;
    offer_tell(&node);
    node.told_seller.sold = 1;
    offer_tell(&node);
    assert_int_equal(count_in(said, "slots on offer: 0; in contracts: 0"), 2);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_change_of_the_subsidy_is_logged_once),
        TEST(an_unlisted_operator_is_warned_once),
        TEST(an_offer_has_a_price_in_tokens_and_a_known_term),
        TEST(peers_decide_about_reach_unless_a_probe_succeeded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
