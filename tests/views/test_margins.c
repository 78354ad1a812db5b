/* The margins of the public guide's network: in the status, the metrics and the check of parameter changes.
 */
#include "tests/support/view_rig.h"

#include "roles/governance/queries.h"
#include "sinks/safety/safety.h"
#include "views/network/network.h"

static struct network_view view;

static void add_validator(uint8_t id, uint64_t tokens)
{
    PUT_SYS(validator, .id = ID(id), .stake = tokens * TOKEN, .status = DSDN_VALIDATOR_ACTIVE);
    PUT(stake, .beneficiary = ID(id), .staker = ID(id), .amount = tokens * TOKEN,
        .role = DSDN_NODE_ROLE_VALIDATOR);
    PUT(node, .id = ID(id), .operator= ID(id), .role = DSDN_NODE_ROLE_COORDINATOR,
        .status = DSDN_NODE_ACTIVE);
}

/* The hosts are A to D, and three founders must agree. */
static void open_network(uint16_t protocol, uint64_t tokens, int64_t places, const char *founders)
{
    rig_node('N', 'O');
    PUT(node, .id = ID('N'), .role = DSDN_NODE_ROLE_STORAGE, .status = DSDN_NODE_ACTIVE, .on_ring = 1,
        .capacity_gb = 4);
    PUT(supply, .issued = 400000000 * TOKEN);
    PUT_SYS(committee, .threshold = 3, .state = 1);
    for (uint8_t id = 'A'; id <= 'D'; id++) {
        add_validator(id, tokens);
        PUT_SYS(committee_member, .position = {0, (uint8_t)(id - 'A')}, .coordinator_id = ID(id));
        PUT_SYS(quorum_member, .position = {0, (uint8_t)(id - 'A')}, .member = ID(id));
    }
    for (; *founders; founders++) PUT_SYS(founder, .key = ID((uint8_t)*founders));
    rig_head()->founder_m = 3;
    rig_head()->quorum_pct = 67;
    rig_head()->version = DSDN_PROTOCOL(protocol, 0, 0);
    setting("rotation", 1);
    setting("committee_seats", 13);
    setting("duty_ms", 900000);
    setting("max_validators", places);
}

/* What the hosts A to E answer, with ' for "; NULL: all is well.  `status` uses them up. */
static const char *answers[5];
static struct dsdn_error unprotected;

static void answer(struct network_member *m)
{
    char text[1024], genesis[65];
    const char *given = m->key[0] >= 'A' && m->key[0] <= 'E' ? answers[m->key[0] - 'A'] : NULL;
    dsdn_hex_encode(view.genesis, 32, genesis);
    (void)snprintf(text, sizeof text, "{'service':'%s','companion':'validator','genesis':'%s',%s}",
                   m->role == MEMBER_NODE ? "node" : "coordinator", genesis,
                   given ? given : "'ready':true,'can':{'serve_history':true}");
    for (char *quote; (quote = strchr(text, '\''));) *quote = '"';
    network_view_read(&view, m, (struct dsdn_view){(const uint8_t *)text, strlen(text)});
}

static int status(const char *silent)
{
    succeeds(network_view_open(&view, rig.s, NULL, T(0), NULL));
    view.is_current = true;
    for (struct network_member *m = view.members; m < view.members + view.cnt; m++) {
        network_member_set(m, HEALTH_SILENT, "no response");
        if (!strchr(silent, m->key[0])) answer(m);
    }
    memset((void *)answers, 0, sizeof answers);
    succeeds(network_view_total(&view, rig.s, NULL));
    report_network(report(), &view);
    unprotected = (struct dsdn_error)DSDN_ERROR_INIT;
    (void)network_view_protected(&view, NULL, &unprotected);
    int rc = network_view_judge(&view, &rig.error);
    network_view_close(&view);
    return rc;
}

static void a_small_network_is_not_said_to_lack_what_it_has(void **unused)
{
    (void)unused;
    memset(rig_head()->authority, 'A', 32);
    PUT_SYS(founder, .key = ID('A'));
    rig_head()->founder_m = 1;
    (void)status("");
    mentions("validators    none\n");
    add_validator('V', 50000);
    (void)status("A");
    mentions("validators    1 active; not asked, because the network has no quorum set\n");
    mentions("governance    too many keys are on absent hosts (1 in all, 1 absent)\n");
}

static void each_loss_takes_a_margin(void **unused)
{
    (void)unused;
    open_network(7, 10055000, 4, "VWXYZ");
    succeeds(status(""));
    mentions("ordering      can lose 1 more host (4 in all)\n"
             "roots         can lose 1 more host (4 in all)\n"
             "fallback      can lose 1 more host (4 in all)\n"
             "history       can lose 3 more hosts (4 in all)\n"
             "governance    can lose 2 more keys (5 in all, 5 not checked)\n"
             "least stake   20110000 tokens (5.027% of the supply) could stop the committee\n"
             "              15082500 tokens (3.77% of the supply) could stop roots\n"
             "              30165000 tokens (7.541% of the supply) could sign a root\n");
    writes("{'margins':{'redundant':true,'cheap':false,'stop_roots':'1508250000000000'},'advice':[]}");
    fails(DSDN_E_INCOMPLETE, status("A"),
          "no margin for ordering; no margin for roots; no margin for fallback");
    fails(DSDN_E_INCOMPLETE, status("AB"), "too few are left for ordering");
    writes("{'margins':{'roots':{'absent':2,'can_lose':0,'works':false},'governance':{'lacking':false}}}");
    margins_metrics(object(), &view.margins);
    dsdn_text_put(&rig.json, "", 1);
    text_has(rig.json.bytes, "dsdn_margin{function=\"roots\"} -1\n");
    text_has(rig.json.bytes, "dsdn_margin_lacking{function=\"roots\"} 1\n");
}

static void a_host_counts_for_what_it_can_do(void **unused)
{
    static const struct {
        const char *answer, *lack;
        int32_t margins[4];
    } cases[] = {
        {"'ready':true,'can':{'sign_batches':false,'serve_history':true}",
         "cannot sign batches",
         {0, 1, 1, 3}},
        {"'ready':true,'can':{'certify':'yes','serve_history':true}", "cannot certify", {1, 1, 0, 3}},
        {"'ready':true,'can':{'serve_history':false},'history':{'held':7,'total':9}",
         "7 of the history's 9",
         {1, 1, 1, 2}},
        /* Release 0.3.0 gives only a code. */
        {"'ready':false,'code':'NO_SEAT'", "cannot sign batches", {0, 1, 1, 2}},
        {"'ready':false,'code':'POSTING'", "cannot post", {1, 1, 1, 2}},
        {"'ready':false,'code':'OLD_DATA'", "cannot sign roots", {1, 0, 0, 2}},
        {"'ready':false,'code':'NODE_SILENT'", "cannot sign", {0, 0, 0, 2}},
        {"'ready':false,'code':'A_NEW_CODE'", "cannot sign", {0, 0, 0, 2}},
    };
    (void)unused;
    open_network(7, 10055000, 4, "VWXYZ");
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        answers[1] = cases[i].answer;
        (void)status("");
        for (int f = 0; f < 4; f++) assert_int_equal(view.margins.of[f].spare, cases[i].margins[f]);
        mentions(cases[i].lack);
        text_has(unprotected.message, cases[i].lack);
    }
    succeeds(status(""));
    succeeds(unprotected.code);
}

static void a_successor_does_not_answer_for_the_lost_host(void **unused)
{
    (void)unused;
    open_network(7, 10055000, 4, "VWXYZ");
    answers[0] = "'ready':true,'key':'4545454545454545454545454545454545454545454545454545454545454545'";
    fails(DSDN_E_INCOMPLETE, status(""), "no margin for fallback");
}

static void ordering_needs_a_signer_that_can_post(void **unused)
{
    (void)unused;
    open_network(7, 10055000, 4, "VWXYZ");
    for (int refused = 2; refused <= 4; refused++) {
        for (int i = 0; i < refused; i++) answers[i] = "'ready':false,'code':'POSTING'";
        (void)status("");
        assert_int_equal(view.margins.of[DSDN_ORDERING].spare, refused == 2);
    }
}

static void history_is_promised_only_on_a_hosts_word(void **unused)
{
    (void)unused;
    open_network(7, 10055000, 4, "VWXYZ");
    for (int i = 0; i < 4; i++) answers[i] = "'ready':true";
    succeeds(status(""));
    mentions("history       unknown (4 in all, 4 not checked)");
    writes("{'margins':{'history':null}}");
    for (int i = 0; i < 3; i++) answers[i] = "'ready':true,'can':{'serve_history':false}";
    fails(DSDN_E_INCOMPLETE, status(""), "no margin for history");
    omits("--history-from");
    for (int i = 0; i < 4; i++) answers[i] = "'ready':true,'can':{'serve_history':false}";
    fails(DSDN_E_INCOMPLETE, status(""), "too few are left for history");
    mentions("--history-from SOURCE\n");
}

static void a_disk_must_last_a_week(void **unused)
{
    (void)unused;
    open_network(7, 10055000, 4, "VWXYZ");
    answers[0] = "'ready':true,'disk':{'free_bytes':1073741824,'runway_s':604800}";
    succeeds(status(""));
    mentions("disk          41414141: 1 GiB free, enough for 7 days\n");
    answers[0] = "'ready':true,'disk':{'free_bytes':1073741824,'runway_s':604799}";
    fails(DSDN_E_INCOMPLETE, status(""), "disk lasts less than a week");
}

static void jail_is_announced(void **unused)
{
    (void)unused;
    open_network(7, 10055000, 4, "VWXYZ");
    rig_head()->has_primary = 1;
    setting("uptime_min_bps", 7500);
    fails(DSDN_E_INCOMPLETE, status("A"), "will be jailed");
    mentions("41414141 will be jailed and slashed in 4 hours");
    /* The four oldest misses leave the record in time. */
    PUT(standing, .validator = ID('A'), .window_end = T(-9000), .misses = UINT64_C(0xf0000000000000ff));
    fails(DSDN_E_INCOMPLETE, status(""), "will be jailed");
    mentions("in 2 hours");
    PUT(standing, .validator = ID('A'), .window_end = T(900), .misses = 0xff);
    succeeds(status(""));
    PUT_SYS(validator, .id = ID('A'), .stake = 10055000 * TOKEN, .status = DSDN_VALIDATOR_JAILED);
    PUT(standing, .validator = ID('A'), .jailed_until = T(900));
    PUT(node, .id = ID('A'), .role = DSDN_NODE_ROLE_COORDINATOR, TEXT(address, "a;b:1"));
    fails(DSDN_E_INCOMPLETE, status(""), "no margin for roots");
    mentions("dsdn-host unjail HOST\n");
    text_has(unprotected.message, "host 41414141 is in jail");
}

static void a_spare_counts_only_for_its_duties(void **unused)
{
    (void)unused;
    open_network(7, 10055000, 4, "VWXYZ");
    PUT_SYS(validator, .id = ID('E'), .stake = 4000000 * TOKEN, .status = DSDN_VALIDATOR_CANDIDATE);
    PUT(node, .id = ID('E'), .role = DSDN_NODE_ROLE_COORDINATOR, TEXT(address, "e.example:1"));
    PUT(node, .id = ID('A'), .role = DSDN_NODE_ROLE_COORDINATOR, TEXT(address, "a.example:1"));
    succeeds(status(""));
    writes("{'spares':[{'duties':['serve_history']}],'advice':[],"
           "'margins':{'ordering':{'can_lose':1},'roots':{'can_lose':1},'history':{'can_lose':4}}}");
    succeeds(status("E"));
    (void)status("AE");
    omits("dsdn-host");
    PUT_SYS(committee_member, .position = {0, 0}, .coordinator_id = ID('E'));
    fails(DSDN_E_INCOMPLETE, status("A"), "ready; no margin for roots; no margin for fallback");
    mentions("only for ordering and history");
    mentions("dsdn-host replace a.example:1 e.example:1\n");
}

static void put_host(uint8_t id, uint64_t delegated, uint8_t place)
{
    PUT_SYS(validator, .id = ID(id), .stake = (55000 + delegated) * TOKEN, .status = place);
    PUT(delegation_pool, .validator = ID(id), .bonded = delegated * TOKEN);
    PUT(node, .id = ID(id), .role = DSDN_NODE_ROLE_COORDINATOR, TEXT(address, "h.example:1"));
}

static void each_lost_host_has_its_command(void **unused)
{
    (void)unused;
    open_network(7, 10055000, 4, "VWXYZ");
    put_host('A', 10000000, DSDN_VALIDATOR_ACTIVE);
    (void)status("A");
    mentions("dsdn-host replace h.example:1\n");
    put_host('E', 8000000, DSDN_VALIDATOR_CANDIDATE);
    succeeds(status("E"));
    mentions("45454545: it is silent, so do not count on it");
    mentions("dsdn-host replace --spare h.example:1\n");
    answers[4] = "'ready':false,'code':'DISK_FULL'";
    succeeds(status(""));
    omits("stands by");
    put_host('E', 8000000, DSDN_VALIDATOR_ACTIVE);
    PUT(standing, .validator = ID('E'), .window_end = T(-9000), .misses = 1);
    fails(DSDN_E_INCOMPLETE, status("E"), "no margin for roots");
    mentions("dsdn-host replace h.example:1\n");
}

static void a_jailed_host_is_shown_until_it_is_replaced(void **unused)
{
    (void)unused;
    open_network(7, 10055000, 4, "VWXYZ");
    put_host('E', 9950000, DSDN_VALIDATOR_JAILED);
    PUT(standing, .validator = ID('E'), .jailed_until = T(900));
    succeeds(status("E"));
    mentions("45454545 is in jail");
    mentions("dsdn-host replace h.example:1\n");
    writes("{'spares':[{'jailed':true}]}");
    (void)status("A");
    mentions("dsdn-host unjail h.example:1\n");
    omits("promote");
    omits("stands by");
    PUT(standing, .validator = ID('E'), .closed = 1);
    succeeds(status(""));
    omits("unjail");
    put_host('E', 0, DSDN_VALIDATOR_JAILED);
    succeeds(status("E"));
    writes("{'spares':[],'advice':[]}");
}

static void an_older_network_is_told_what_to_run(void **unused)
{
    (void)unused;
    open_network(6, 55000, 100, "ABCD");
    succeeds(status(""));
    mentions("100000 tokens (0.025% of the supply) could stop the committee");
    mentions("dsdn delegate #D 9945000\n");
    mentions("dsdn-validator decide parameter max_validators 4\n");
    mentions("dsdn-validator decide upgrade 8.0.0 --delay 7d\n");
    mentions("#A founder1.key\n");
    writes("{'margins':{'cheap':true,'sign_root':'44000000000001'}}");

    add_validator('H', 120000);
    fails(DSDN_E_INCOMPLETE, status(""), "too few are left for roots");
    omits("delegate #H");
    PUT(standing, .validator = ID('H'), .window_end = T(-900));
    fails(DSDN_E_INCOMPLETE, status(""), "no margin for roots");
}

static void a_replaced_host_is_a_lost_founder(void **unused)
{
    (void)unused;
    open_network(7, 10055000, 4, "ABCL");
    PUT(standing, .validator = ID('L'), .window_end = T(-9000));
    fails(DSDN_E_INCOMPLETE, status(""), "no margin for governance");
    setting("governance_start", 2);
    fails(DSDN_E_INCOMPLETE, status(""), "no margin for governance");
    setting("governance_start", 3);
    succeeds(status(""));
    writes("{'margins':{'governance':{'can_lose':2}},'advice':[]}");
}

static void a_grown_network_needs_more_founders(void **unused)
{
    (void)unused;
    open_network(7, 10055000, 4, "V");
    rig_head()->founder_m = 1;
    fails(DSDN_E_INCOMPLETE, status(""), "no margin for governance");
    mentions("founder none founder2.key\n\n");
}

static void exactly_two_thirds_sign_no_root(void **unused)
{
    (void)unused;
    open_network(7, 10055000, 6, "VWXYZ");
    add_validator('E', 10055000);
    add_validator('F', 10055000);
    PUT(standing, .validator = ID('E'), .window_end = T(1));
    PUT(standing, .validator = ID('F'), .window_end = T(1));
    succeeds(status(""));
    mentions("roots         can lose 1 more host (6 in all)\n");
}

static void a_jailed_validator_guards_no_place(void **unused)
{
    (void)unused;
    open_network(7, 10055000, 4, "VWXYZ");
    PUT_SYS(validator, .id = ID('D'), .stake = 10055000 * TOKEN, .status = DSDN_VALIDATOR_JAILED);
    PUT_SYS(validator, .id = ID('C'), .stake = 10055000 * TOKEN, .status = DSDN_VALIDATOR_JAILED);
    (void)status("");
    mentions("least stake   50000 tokens");
}

static bool warned;

static void on_warning(void *self, const char *text)
{
    (void)self;
    text_has(text, "under 2 % of the supply");
    warned = true;
}

static int change(const char *name, int64_t value, bool unsafe)
{
    const struct dsdn_ev_genesis_declared genesis = {.da_chain_id = VIEW_OF("celestia"),
                                                     .chain_profile = DSDN_PROFILE_MAINNET};
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue};
    char json[256];
    (void)snprintf(json, sizeof json,
                   "{\"type\":\"ParamChanged\",\"payload\":{\"key\":\"%s\",\"old_value\":\"0\","
                   "\"new_value\":\"%lld\",\"effective\":\"9\",\"approvals\":[]}}",
                   name, (long long)value);
    succeeds(dsdn_draft_read(&draft, rig_head()->version, (const uint8_t *)json, strlen(json), &rig.error));
    warned = false;
    int rc = safety_check_draft(
        &(struct safety){.genesis = &genesis, .state = rig.s, .unsafe = unsafe, .warn = on_warning}, &draft,
        &rig.error);
    dsdn_draft_free(&draft);
    return rc;
}

static void places_open_only_while_a_veto_stays_costly(void **unused)
{
    (void)unused;
    open_network(6, 10055000, 4, "VWXYZ");
    assert_true(!change("max_validators", 5, false) && !warned);
    fails(DSDN_E_USAGE, change("max_validators", 6, false), "a stake of 100000 tokens");
    assert_true(!change("max_validators", 6, true) && warned);
    setting("max_validators", 100);
    assert_true(!change("max_validators", 6, false) && !warned);
    setting("max_validators", 4);
    for (uint8_t id = 'E'; id <= 'M'; id++) add_validator(id, 10000000);
    assert_true(!change("max_validators", 100, false) && !warned);
}

static void a_network_without_validators_can_close_staking(void **unused)
{
    (void)unused;
    PUT(supply, .issued = 400000000 * TOKEN);
    rig_head()->founder_m = 1;
    (void)status("");
    text_lacks(rig.error.message, "margin");
    mentions("decide parameter stake_min_validator 9223372036854775807\n");
    succeeds(change("stake_min_validator", INT64_MAX, false));
    setting("stake_min_validator", INT64_MAX);
    (void)status("");
    mentions("no stake could stop");
    rig_head()->version = DSDN_PROTOCOL(7, 0, 0);
    assert_true(!change("stake_min_validator", 50000 * TOKEN, false) && warned);
}

static void read_upgrade(struct dsdn_draft *draft, int height)
{
    char json[256];
    (void)snprintf(json, sizeof json,
                   "{\"type\":\"UpgradeScheduled\",\"payload\":{\"major\":7,\"minor\":0,\"patch\":0,"
                   "\"height\":\"%d\",\"migration\":\"%064d\",\"approvals\":[]}}",
                   height, 0);
    *draft = (struct dsdn_draft){.catalogue = &dsdn_catalogue};
    succeeds(dsdn_draft_read(draft, rig_head()->version, json, strlen(json), &rig.error));
}

static void a_proposal_gives_notice_only_of_its_own_height(void **unused)
{
    (void)unused;
    const struct dsdn_ev_genesis_declared genesis = {.da_chain_id = VIEW_OF("celestia"),
                                                     .chain_profile = DSDN_PROFILE_MAINNET};
    const struct safety check = {.genesis = &genesis, .state = rig.s, .block_ms = 2600};
    struct dsdn_draft proposed, sooner;
    open_network(6, 10055000, 4, "VWXYZ");
    read_upgrade(&proposed, 9000);
    read_upgrade(&sooner, 9);
    rig_head()->time_ms = T(86400);
    PUT(proposal, .status = DSDN_PROPOSAL_PASSED, .created_ms = T(0),
        .action_type = dsdn_event_table.events[dsdn_EVENT_upgrade_scheduled].type,
        .action_version = proposed.events->version, .action_len = (uint8_t)proposed.events->len);
    memcpy(dsdn_proposal_edit(rig.s, 0)->action, proposed.events->payload, proposed.events->len);
    succeeds(safety_check_draft(&check, &proposed, &rig.error));
    fails(DSDN_E_USAGE, safety_check_draft(&check, &sooner, &rig.error), "a day's notice");
    dsdn_draft_free(&proposed);
    dsdn_draft_free(&sooner);
}

int main(void)
{
    const struct CMUnitTest tests[] = {VIEW_TEST(each_loss_takes_a_margin),
                                       VIEW_TEST(a_small_network_is_not_said_to_lack_what_it_has),
                                       VIEW_TEST(a_host_counts_for_what_it_can_do),
                                       VIEW_TEST(a_successor_does_not_answer_for_the_lost_host),
                                       VIEW_TEST(ordering_needs_a_signer_that_can_post),
                                       VIEW_TEST(history_is_promised_only_on_a_hosts_word),
                                       VIEW_TEST(a_disk_must_last_a_week),
                                       VIEW_TEST(jail_is_announced),
                                       VIEW_TEST(a_spare_counts_only_for_its_duties),
                                       VIEW_TEST(each_lost_host_has_its_command),
                                       VIEW_TEST(a_jailed_host_is_shown_until_it_is_replaced),

                                       VIEW_TEST(an_older_network_is_told_what_to_run),
                                       VIEW_TEST(a_grown_network_needs_more_founders),
                                       VIEW_TEST(a_replaced_host_is_a_lost_founder),
                                       VIEW_TEST(exactly_two_thirds_sign_no_root),
                                       VIEW_TEST(a_jailed_validator_guards_no_place),
                                       VIEW_TEST(a_proposal_gives_notice_only_of_its_own_height),
                                       VIEW_TEST(places_open_only_while_a_veto_stays_costly),
                                       VIEW_TEST(a_network_without_validators_can_close_staking)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
