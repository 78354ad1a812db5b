/* link: --wrap=follower_state --wrap=agent_do */
/* How `dsdn node update` finds a node, and which events it sends (client/operator/operator.h). */
#include "tests/support/chain_util.h"

#include "client/operator/operator.h"
#include "tests/support/fail_call.h"
#include "tests/support/newest.h"

static const uint8_t ids[3][32] = {{0xab, 0x10}, {0xab, 0x20}, {0xcd}};
static struct chain chain;
static struct dsdn agent;
static struct dsdn_error error;
static uint32_t rows[3];
static char sent[128];

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    return (void)f, chain_state(&chain);
}

INSTEAD(int, agent_do, (struct dsdn * a, uint32_t event, const void *fields, ERROR))
{
    const struct dsdn_ev_node_updated *e = fields;
    size_t len = strlen(sent);
    (void)a;
    if (event == dsdn_EVENT_node_retiring)
        (void)snprintf(sent + len, sizeof sent - len, "retiring=%u;", ((const struct dsdn_ev_node_retiring *)fields)->retiring);
    else
        (void)snprintf(sent + len, sizeof sent - len, "%.*s %.*s %u;", (int)e->zone.len, (const char *)e->zone.bytes, (int)e->address.len,
                       (const char *)e->address.bytes, e->capacity_gb);
    return call_fails("agent_do", why);
}

static struct dsdn_row_node *edit(int node)
{
    dsdn_state_settle(chain_state(&chain));
    return dsdn_node_edit(chain_state(&chain), rows[node]);
}

/* The first two nodes are ours. */
static int set_up(void **state)
{
    (void)state;
    chain_open(&chain, &(struct chain_options){.version = NEWEST_MAJOR});
    agent.key = chain.keys[ALICE];
    for (int i = 0; i < 3; i++) rows[i] = chain_node(&chain, ids[i], DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_ACTIVE);
    memcpy(edit(2)->operator, key_bytes(&chain, BOB), 32);
    memcpy(edit(0)->address, "a:1", 3);
    edit(0)->address_len = 3;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    chain_close(&chain);
    return 0;
}

static int update(const char *zone, const char *address, uint64_t capacity_gb, const char *events)
{
    *sent = 0;
    int rc = client_node_update(&agent, rows[0], zone, address, capacity_gb, &error);
    assert_string_equal(sent, events);
    return rc;
}

static void a_prefix_must_name_one_of_our_nodes(void **state)
{
    uint32_t row;
    (void)state;
    assert_true(!client_node_find(&agent, "AB2", &row, NULL) && row == rows[1]);
    assert_true(client_node_find(&agent, "ab", &row, &error) == DSDN_E_USAGE && strstr(error.message, "2 of your nodes"));
    assert_true(client_node_find(&agent, "c", &row, &error) == DSDN_E_USAGE && strstr(error.message, "another operator"));
    assert_int_equal(client_node_find(&agent, "ab3", &row, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(client_node_find(&agent, "", &row, NULL), DSDN_E_NOT_FOUND);
    memcpy(edit(1)->operator, key_bytes(&chain, BOB), 32);
    assert_true(!client_node_find(&agent, "ab", &row, NULL) && row == rows[0]);
}

static void each_value_changes_alone(void **state)
{
    (void)state;
    assert_int_equal(update("other", NULL, 0, "other a:1 100;"), 0);
    assert_int_equal(update(NULL, "b:2", 0, "zone b:2 100;"), 0);
    assert_int_equal(update(NULL, NULL, 7, "zone a:1 7;"), 0);
    assert_int_equal(update("zone", "a:1", 100, ""), 0);
    edit(0)->status = DSDN_NODE_CLOSED;
    assert_int_equal(update("other", NULL, 0, ""), DSDN_E_USAGE);
}

static void naming_a_zone_cancels_a_retirement(void **state)
{
    (void)state;
    edit(0)->retiring = 1;
    assert_int_equal(update(NULL, "b:2", 0, "zone b:2 100;"), 0);
    assert_int_equal(update("zone", NULL, 0, "retiring=0;"), 0);
    assert_int_equal(update("other", NULL, 0, "retiring=0;other a:1 100;"), 0);
    fail_call(1, DSDN_E_IO);
    assert_int_equal(update("other", NULL, 0, "retiring=0;"), DSDN_E_IO);
    edit(0)->resumed_ms = T0;
    assert_int_equal(update("zone", NULL, 0, ""), DSDN_E_USAGE);
    assert_int_equal(update(NULL, NULL, 7, "zone a:1 7;"), 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {TEST(a_prefix_must_name_one_of_our_nodes), TEST(each_value_changes_alone),
                                       TEST(naming_a_zone_cancels_a_retirement)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
