/* The view of a network: what members' answers mean, and when everything counts as well. */
#include "tests/support/view_rig.h"

#include "roles/registry/tenure.h"
#include "views/network/network.h"

#define GIB          (UINT64_C(1) << 30)
#define READY        "'ready':true,'version':'1.2'"
#define ACCOUNT(s)   "'account':{'balance_utia':3500000,'daily_utia':500000,'runway_s':" #s "}"

static struct network_view view;

static void answer(struct network_member *m, const char *members)
{
    char text[1024], genesis[65];
    dsdn_hex_encode(view.genesis, 32, genesis);
    (void)snprintf(text, sizeof text, "{'service':'%s','genesis':'%s',%s}", network_role_name(m->role), genesis, members);
    for (char *quote; (quote = strchr(text, '\''));) *quote = '"';
    network_view_read(&view, m, (struct dsdn_view){(const uint8_t *)text, strlen(text)});
}

/* Reports on a coordinator, the node N, which is silent if it has no answer, and one that was never admitted. */
static int verdict(const char *coordinator, const char *node, uint8_t status)
{
    if (dsdn_node_find(rig.s, KEY_OF('N')) == DSDN_NO_ROW) rig_node('N', 'O');
    PUT(node, .id = ID('N'), .role = DSDN_NODE_ROLE_STORAGE, .status = status, .on_ring = 1, .capacity_gb = 4, .used_bytes = GIB,
        .last_seen_ms = T(-600), TEXT(label, "a\033b"));
    PUT(node, .id = ID('P'), .role = DSDN_NODE_ROLE_STORAGE, .status = DSDN_NODE_PENDING, .capacity_gb = 9);
    succeeds(network_view_open(&view, rig.s, NULL, T(0), NULL));
    struct network_member *n = network_view_find(&view, MEMBER_NODE, KEY_OF('N'));
    view.is_current = true;
    answer(view.members, coordinator);
    network_member_set(n, HEALTH_SILENT, "no response");
    if (node) answer(n, node);
    succeeds(network_view_total(&view, rig.s, NULL));
    report_network(report(), &view);
    int rc = network_view_judge(&view, &rig.error);
    network_view_close(&view);
    return rc;
}

static void a_healthy_network_is_summed_up(void **unused)
{
    (void)unused;
    succeeds(verdict(READY "," ACCOUNT(604800), READY, DSDN_NODE_ACTIVE));
    mentions("25% of 4 GiB");
    mentions("3 GiB free, 1 GiB used, 4 GiB registered");
    mentions("3.5 TIA, enough for 7 days at 0.5 TIA a day");
    writes("{'nodes':[{'health':'ready','version':'1.2','last_contact_s':0,'room_bytes':null},{'health':'unknown'}],'repairs':0}");
}

static void pending_repairs_are_no_success(void **unused)
{
    struct network_member coordinator = {.able = abilities_unknown(), .jail_in_ms = DSDN_NEVER_JAILED};
    struct network_view totals = {.members = &coordinator, .cnt = 1, .is_whole = true, .is_current = true, .free_bytes = 1};
    (void)unused;
    assert_int_equal(network_view_judge(&totals, NULL), DSDN_OK);
    totals.repairs = 1;
    assert_int_equal(network_view_judge(&totals, NULL), DSDN_E_INCOMPLETE);
}

static void success_needs_evidence(void **unused)
{
    static const struct {
        const char *coordinator, *node, *error, *text;
    } cases[] = {
        {READY "," ACCOUNT(604799), READY, "less than a week", "6 days"},
        {READY ",'account':{}", READY, "balance is unknown", ": unknown\n"},
        {"'ready':false,'code':'POSTING'", READY, "1 coordinator is not ready", "POSTING"},
        {READY, NULL, "1 node is not ready", "10 minutes ago"},
        {READY ",'contacts_s':{'4e4e4e4e4e4e4e4e':40}", NULL, "no node can take", "40 seconds ago"},
        {READY, "not JSON", "not known to be ready", "does not report its health"},
        {READY, "'ready':'yes'", "not known to be ready", "1 unknown"},
        {READY, READY ",'room_bytes':0", "no node can take", "room for only 0 B"},
        {READY, "'ready':false,'code':'X\\u001b','message':'a\\nb\\u009b','version':'\\u001b','wanted':-1", "1 node is not ready", "    X?: a?b??\n"},
    };
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        fails(DSDN_E_INCOMPLETE, verdict(cases[i].coordinator, cases[i].node, DSDN_NODE_ACTIVE), cases[i].error);
        mentions(cases[i].text);
        omits("\033");
    }
    fails(DSDN_E_INCOMPLETE, verdict(READY, READY, DSDN_NODE_QUARANTINED), "1 node is not ready");
    mentions("NOT_ACTIVE");
}

static void a_new_node_explains_the_lack_of_capacity(void **unused)
{
    (void)unused;
    rig_node('N', 'O');
    PUT(node, .id = ID('N'), .role = DSDN_NODE_ROLE_STORAGE, .status = DSDN_NODE_ACTIVE, .unplaced = DSDN_UNPLACED_WAITING, .capacity_gb = 4);
    succeeds(network_view_open(&view, rig.s, NULL, T(0), NULL));
    answer(network_view_find(&view, MEMBER_NODE, KEY_OF('N')), READY);
    succeeds(network_view_total(&view, rig.s, NULL));
    report_network(report(), &view);
    fails(DSDN_E_INCOMPLETE, network_view_judge(&view, &rig.error), "no node can take new chunks yet: new nodes");
    mentions("it is new, and gets no chunks yet");
    network_view_close(&view);
}

int main(void)
{
    const struct CMUnitTest tests[] = {VIEW_TEST(a_healthy_network_is_summed_up), VIEW_TEST(pending_repairs_are_no_success),
                                       VIEW_TEST(success_needs_evidence),
                                       VIEW_TEST(a_new_node_explains_the_lack_of_capacity)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
