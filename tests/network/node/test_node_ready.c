/* link: --wrap=follower_state --wrap=dsdn_node_counts --wrap=compute_full --wrap=enrol_advice --wrap=post_blocked */
/* Which reason a node gives for not being ready, when one or several apply. */
#include "tests/support/chain_util.h"

#include "roles/authority/repair.h"
#include "products/network/node/private.h"
#include "tests/support/fail_call.h"

static struct chain chain;
static struct node_service node;
static struct dsdn_trouble posting;
static const char *full;
static bool runs_twice;

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    return (void)f, chain_state(&chain);
}

INSTEAD(void, dsdn_node_counts, (const struct dsdn_node *n, struct dsdn_node_counts *counts))
{
    (void)n;
    *counts = (struct dsdn_node_counts){.twice = runs_twice, .checked = true};
}

INSTEAD(const char *, compute_full, (const struct node_service *p))
{
    return (void)p, full;
}

INSTEAD(const char *, enrol_advice, (const struct node_service *p))
{
    return (void)p, "register it";
}

INSTEAD(const struct dsdn_trouble *, post_blocked, (const struct post *p, uint64_t now_ms))
{
    return (void)p, (void)now_ms, posting.on ? &posting : NULL;
}

static int set_up(void **state)
{
    (void)state;
    memset(&node, 0, sizeof node);
    posting.on = runs_twice = false;
    full = NULL;
    chain_open(&chain, NULL);
    chain_set(&chain, "stake_min_reguler", 0);
    node.key = chain.keys[DAVE];
    chain_node(&chain, node.key.public_key, DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_ACTIVE);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    chain_close(&chain);
    return 0;
}

static void set_status(uint8_t status, uint16_t reason)
{
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_row_node *n = dsdn_node_edit_indexed(s, dsdn_node_find(s, node.key.public_key));
    n->status = status, n->cause = DSDN_CAUSE_DECISION, n->reason = reason;
    dsdn_state_settle(s);
}

static void expect(const char *code, const char *text)
{
    struct health h = {0};
    node_health(&node, &h, true);
    assert_string_equal(h.code ? h.code : "ready", code);
    if (!strstr(h.message, text)) fail_msg("no \"%s\" in: %s", text, h.message);
}

static void a_node_declines_for_its_own_troubles_but_not_for_its_status(void **state)
{
    (void)state;
    assert_int_equal(node_declines(&node), DSDN_DECLINE_BRIEFLY);
    node.followed_ms = clock_ticks() - 5001;
    assert_int_equal(node_declines(&node), DSDN_DECLINE_BEHIND);
    set_status(DSDN_NODE_QUARANTINED, DSDN_REASON_UNREACHABLE);
    node.declined_ms = clock_ticks();
    expect("NOT_ACTIVE", "takes chunks again");
    assert_int_equal(node_declines(&node), DSDN_DECLINE_NONE);
    posting.on = true;
    expect("CANNOT_SUBMIT", "");
    assert_int_equal(node_declines(&node), DSDN_DECLINE_SUBMIT);
    posting.on = false;
    runs_twice = true;
    expect("RUNS_TWICE", "");
    assert_int_equal(node_declines(&node), DSDN_DECLINE_TWICE);
    node.host.connectivity.partition.state = PARTITION_CUT_OFF;
    assert_int_equal(node_declines(&node), DSDN_DECLINE_SUBMIT);
}

static void each_status_has_its_reason(void **state)
{
    (void)state;
    expect("ready", "");
    set_status(DSDN_NODE_PENDING, 0);
    expect("NOT_ACTIVE", "is Pending");
    set_status(DSDN_NODE_BANNED, 0);
    expect("NOT_ACTIVE", "is Banned");
    set_status(DSDN_NODE_CLOSED, 0);
    expect("NOT_ACTIVE", "is Closed");
    set_status(DSDN_NODE_QUARANTINED, DSDN_REASON_NOT_STORED);
    expect("NOT_ACTIVE", "did not return blocks");
    chain_set(&chain, "stake_min_reguler", 5 * TOKEN);
    expect("NOT_ACTIVE", "its stake is 0.00000000 of 5.00000000 tokens");
    node.key = chain.keys[CAROL];
    expect("NOT_REGISTERED", "");
    chain_set(&chain, "gate_pilot", 1);
    expect("NOT_REGISTERED", "decide admit");
}

static void the_last_probe_decides_about_reach(void **state)
{
    (void)state;
    node.probed.verdict = PROBED_NO;
    expect("UNREACHABLE", "cannot reach this node");
    set_status(DSDN_NODE_PENDING, 0);
    expect("NOT_ACTIVE", "is Pending");
    memset(&node.probed, 0, sizeof node.probed);
    set_status(DSDN_NODE_QUARANTINED, DSDN_REASON_UNREACHABLE);
    expect("UNREACHABLE", "until it passes a probe");
    node.probed.verdict = PROBED_YES;
    expect("NOT_ACTIVE", "is Quarantined");
}

/* Each further problem is more serious than those before. */
static void the_most_serious_reason_is_given(void **state)
{
    (void)state;
    posting = (struct dsdn_trouble){.on = true, .message = "no coordinator"};
    expect("CANNOT_SUBMIT", "no coordinator");
    dsdn_fail(&node.lacks, DSDN_E_IO, "no cgroup");
    expect("ISOLATION", "no cgroup");
    full = "no room for workloads";
    expect("DISK", full);
    set_status(DSDN_NODE_BANNED, 0);
    expect("NOT_ACTIVE", "is Banned");
    node.relays.blocked = (struct dsdn_trouble){.on = true, .message = "no relay"};
    expect("CANNOT_SUBMIT", "no relay");
    runs_twice = true;
    expect("RUNS_TWICE", "");
    node.upkeep.disk = (struct dsdn_trouble){.on = true, .message = "read-only"};
    expect("DISK", "read-only");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {TEST(a_node_declines_for_its_own_troubles_but_not_for_its_status),
        TEST(each_status_has_its_reason), TEST(the_last_probe_decides_about_reach),
                                       TEST(the_most_serious_reason_is_given)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
