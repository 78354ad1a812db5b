/* link: dsdn_govern --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply
 --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up --wrap=follower_turn
 --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
 --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=dsdn_grant_limit --wrap=isatty --wrap=usd_rate_of --wrap=dsdn_version_known */
/* Proposing, voting and deciding with dsdn-validator, and its previews (docs/guide/govern.md). */
#include "tests/apps/govern_rig.h"

#include "apps/validator/govern/govern.h"
#include "apps/validator/govern/private.h"
#include "products/storage/client/files/manifest.h"
#include "roles/governance/queries.h"
#include "roles/receipts/queries.h"
#include "services/host/host.h"
#include "views/address.h"
#include "views/reports/proposals.h"
#include "roles/duty/queries.h"

static void nothing_is_signed_without_consent(void **unused)
{
    (void)unused;
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
    assert_non_null(freopen("/dev/null", "r", stdin));
    options.yes = false;
    fails(USAGE, "no terminal", propose("parameter jail_ms 1h"));
    chain_set(&chain, "gas_price_min", 5);
    succeeds(preview("parameter jail_ms 1h"));
    assert_has(told, "This is a dry run");
    assert_has(told, "free allowance");
    assert_string_equal(out, "");
    assert_int_equal(rig.submitted_cnt, 0);
}

static void the_validator_takes_the_nonce(void)
{
    chain.nonces[ALICE] = held_bundle(0).nonce - 1;
    gives(OK, chain_transfer(&chain, ALICE, rig_key(BOB), 1));
}

static void the_validator_takes_every_nonce(void)
{
    rig.meanwhile = the_validator_takes_the_nonce;
}

static void a_command_tries_again_if_its_running_validator_took_the_nonce(void **unused)
{
    (void)unused;
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
    rig.meanwhile = the_validator_takes_the_nonce;
    succeeds(propose("parameter jail_ms 1h"));
    assert_true(rig.submitted_cnt == 2 && nonce_of(ALICE) == 10);
    rig.on_turn = the_validator_takes_every_nonce;
    fails(INCOMPLETE, "used nonce", run(govern_vote, ALICE, "1 yes"));
    assert_int_equal(rig.submitted_cnt, 2 + 4);
    rig.response = SUBMISSION_REFUSED;
    fails(AUTHORITY, "says no", run(govern_vote, ALICE, "1 yes"));
    assert_int_equal(rig.submitted_cnt, 2 + 4 + 1);
}

static void a_proposal_goes_from_the_vote_to_its_execution(void **unused)
{
    (void)unused;
    open_network(5, 0, DSDN_MODE_FULL);
    assert_status("", "Governance is in full mode. Protocol 5.0.0, height 200, epoch 0.\nThere are no proposals.");
    options = (struct govern_options){.yes = true, .title = "Cheaper", .description = "one\ttwo\nthree\033[2J"};
    succeeds(propose("parameter row_fee 7"));
    assert_lacks(out, "three");
    fails(EXISTS, "CONFLICT", run(govern_propose, BOB, "parameter row_fee 7"));
    assert_status("1", "  | one two\n  | three");
    assert_lacks(out, "\033");
    assert_has(out, "it would miss the quorum");

    fails(USAGE, "yes, no, abstain or veto", run(govern_vote, BOB, "1 maybe"));
    fails(USAGE, "not the number", run(govern_vote, BOB, "1x no"));
    fails(NOT_FOUND, "no proposal 2", run(govern_vote, BOB, "2 no"));
    fails(AUTHORITY, "would reject", run(govern_vote, CAROL, "1 no"));
    succeeds(run(govern_vote, BOB, "1 veto"));
    assert_has(out, "it would be rejected");
    assert_status("", "0 %      40 %  change row_fee");
    succeeds(run(govern_vote, ALICE, "1 yes"));
    assert_has(out, "it would be vetoed");
    succeeds(run(govern_vote, BOB, "1 NO"));
    assert_has(out, "it would pass");
    assert_has(out, "60 % yes, 40 % no, 0 % abstain, 0 % veto, of 150000 NUSA");
    succeeds(run(govern_vote, ALICE, "1 yes"));
    assert_int_equal(rig.submitted_cnt, 4);
    options.json = true;
    assert_status("1", "\"power\":\"6000000000000\",\"vote\":\"no\"");
    assert_has(out, "\"description\":\"one\\ttwo");
    assert_status("1", "  bob\n");

    fails(AUTHORITY, "has the status voting", run(govern_execute, DAVE, "1"));
    pass_blocks(DAY_MS / BLOCK_MS);
    fails(AUTHORITY, "PROPOSAL_LOCKED: the time lock of proposal 1 ends at 1970-01-03", run(govern_execute, DAVE, "1"));
    fails(AUTHORITY, "only validators can veto", run(govern_veto, CAROL, "1"));
    assert_status("1", "locked, until 1970-01-03");
    pass_blocks(DAY_MS / BLOCK_MS);
    assert_status("1", "anybody can execute it; it lapses at 1970-01-17");
    succeeds(run(govern_execute, DAVE, "1"));
    assert_has(out, "executed, since 1970-01-03");
    pass_blocks(1);
    assert_int_equal(DSDN_SETTING(rig_state(), row_fee), 7);
}

/* The keys of the dispute and of its receipt begin with 0xdddddddd and `number`. */
static struct dsdn_row_receipt *add_dispute(uint8_t number, uint64_t expires_in_ms)
{
    const uint8_t key[32] = {0xdd, 0xdd, 0xdd, 0xdd, number};
    struct dsdn_state *s = rig_state();
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_dispute], 1, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_receipt], 1, NULL), 0);
    dsdn_sys_head_edit(s, 0)->feature_level = 2;
    struct dsdn_row_dispute *d = dsdn_dispute_edit(s, dsdn_dispute_insert(s, key));
    d->kind = d->result = 3;
    memcpy(d->receipt, key, 32);
    struct dsdn_row_receipt *r = dsdn_receipt_edit_indexed(s, dsdn_receipt_insert(s, key));
    r->kind = DSDN_RECEIPT_COMPUTE;
    r->reward = 7 * TOKEN;
    dsdn_supply_edit(s, 0)->held += r->reward;
    dsdn_supply_edit(s, 0)->issued += r->reward;
    r->end_ms = chain.time_ms + expires_in_ms;
    memset(r->node, 0xab, 32);
    dsdn_state_settle(s);
    return r;
}

static uint8_t receipt_state(uint8_t number)
{
    const uint8_t key[32] = {0xdd, 0xdd, 0xdd, 0xdd, number};
    return dsdn_receipt_at(rig_state(), dsdn_receipt_find(rig_state(), key))->state;
}

static void a_vote_settles_an_undecided_dispute(void **unused)
{
    (void)unused;
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
    assert_status("", "There are no proposals.");
    assert_lacks(out, "dispute");
    add_dispute(1, 2 * DAY_MS + 3600000);
    add_dispute(2, 2 * DAY_MS);
    add_dispute(3, 30 * (uint64_t)DAY_MS)->state = DSDN_RECEIPT_READY;
    assert_status("", "(`propose dispute KEY uphold|dismiss`):\n  dddddddd01000000  7 NUSA for node abababababababab, until 1970-01-03");
    assert_has(out, "dddddddd02");
    assert_lacks(out, "dddddddd03");
    options.json = true;
    assert_status("", "\"disputes\":[{\"dispute\":\"dddddddd01");
    assert_has(out, "\"reward\":\"700000000\"");

    fails(USAGE, "8 to 64 hex digits", propose("dispute ddd uphold"));
    fails(USAGE, "uphold or dismiss", propose("dispute dddddddd01 yes"));
    fails(USAGE, "several disputes", propose("dispute dddddddd uphold"));
    fails(NOT_FOUND, "there is no dispute", propose("dispute dddddddd04 uphold"));
    fails(USAGE, "before the vote and its time lock would end", propose("dispute dddddddd02 uphold"));
    fails(NOT_FOUND, "has been signed meanwhile", propose("dispute dddddddd03 uphold"));
    succeeds(preview("dispute dddddddd02 dismiss"));
    assert_has(told, "leaves it unsigned");
    assert_int_equal(rig.submitted_cnt, 0);

    succeeds(propose("dispute DDDDDDDD01 uphold"));
    assert_status("1", "  | Receipt dddddddd01");
    assert_has(out, "7 NUSA for a workload");
    succeeds(run(govern_vote, ALICE, "1 yes"));
    assert_has(told, "It does not pass a committee's checks"); /* the log has no such workload */
    pass_blocks(DAY_MS / BLOCK_MS);
    pass_blocks(DAY_MS / BLOCK_MS);
    assert_int_equal(receipt_state(1), DSDN_RECEIPT_OPEN);
    succeeds(run(govern_execute, DAVE, "1"));
    assert_int_not_equal(receipt_state(1), DSDN_RECEIPT_OPEN);
    fails(EXISTS, "already decided", propose("dispute dddddddd01 dismiss"));
}

static void the_founders_settle_a_dispute_without_waiting(void **unused)
{
    (void)unused;
    open_network(NEWEST_MAJOR, 1, DSDN_MODE_BOOTSTRAP);
    add_dispute(1, 3600000);
    add_dispute(2, 3600000);
    assert_status("", "`decide dispute KEY");
    succeeds(run(govern_decide, CAROL, "dispute dddddddd01 uphold"));
    succeeds(run(govern_decide, CAROL, "dispute dddddddd02 dismiss"));
    assert_int_not_equal(receipt_state(1), DSDN_RECEIPT_OPEN);
    assert_int_equal(receipt_state(2), DSDN_RECEIPT_OPEN);
    assert_status("", "There are no proposals.");
    assert_lacks(out, "dispute");
}

static void each_proposal_has_its_own_description_and_only_a_text_is_listed_by_title(void **unused)
{
    (void)unused;
    open_network(5, 0, DSDN_MODE_FULL);
    options = (struct govern_options){.yes = true, .title = "Opinion", .description = "by bob"};
    succeeds(run(govern_propose, BOB, "text"));
    assert_lacks(told, "Execution");
    options = (struct govern_options){.yes = true, .title = "Harmless", .description = "by alice"};
    succeeds(propose("parameter row_fee 7"));
    assert_has(out, "Proposal 2: Harmless");
    pass_blocks(3);
    assert_status("1", "| by bob");
    assert_status("2", "| by alice");
    assert_status("", "text: Opinion");
    assert_lacks(out, "Harmless");
    options.json = true;
    assert_status("", "{\"mode\":\"full\",\"protocol\":\"5.0.0\",\"height\":\"203\",\"epoch\":\"0\",\"proposals\":[{");
}

static void a_delegator_gives_advice(void **unused)
{
    (void)unused;
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
    chain_set(&chain, "power_max_bps", 10000);
    rig_event(DAVE, dsdn_EVENT_delegated, &(struct dsdn_ev_delegated){.validator = rig_key(BOB), .amount = {0, 400 * TOKEN}});
    pass_blocks(2 * HOUR_MS / BLOCK_MS);
    succeeds(propose("parameter row_fee 7"));
    assert_lacks(out, "Community");
    options.community = true;
    fails(USAGE, "yes, no or abstain", run(govern_vote, DAVE, "1 veto"));
    options.community = true;
    succeeds(run(govern_vote, DAVE, "1 abstain"));
    assert_has(told, "decides nothing");
    assert_has(out, "Community  0 yes, 0 no,");
    assert_true(proposal(1)->community_abstain && !proposal(1)->abstain);
    for (int yes = 0; yes < 2; yes++) {
        options.community = true;
        succeeds(run(govern_vote, DAVE, yes ? "1 yes" : "1 no"));
        assert_has(out, yes ? "Community  20 yes, 0 no, 0 abstain" : "Community  0 yes, 20 no, 0 abstain");
    }
    chain_set(&chain, "gas_price_min", 5);
    options.community = options.dry_run = true;
    succeeds(run(govern_vote, DAVE, "1 no"));
    assert_has(told, "\nfee           0.0");
}

static void enough_different_founders_must_agree(void **unused)
{
    (void)unused;
    open_network(NEWEST_MAJOR, 2, DSDN_MODE_BOOTSTRAP);
    fails(USAGE, "2 founders must agree", decide(CAROL, "parameter row_fee 7"));
    with(DAVE);
    fails(AUTHORITY, hex_of(rig_key(ALICE), 64), decide(ALICE, "parameter row_fee 7"));
    with(BOB);
    fails(AUTHORITY, hex_of(rig_key(BOB), 64), decide(CAROL, "parameter row_fee 7"));
    with(CAROL);
    fails(USAGE, "named twice", decide(CAROL, "parameter row_fee 7"));
    with(DAVE), with(ERIN), with(DAVE);
    fails(USAGE, "named twice", decide(CAROL, "parameter row_fee 7"));
    assert_true(govern_list_add(&options.approvers, hex_of(rig_key(DAVE), 64)));
    fails(USAGE, "--approver needs -o", decide(CAROL, "parameter row_fee 7"));
    options.title = "t";
    fails(USAGE, "can only be proposed", decide(CAROL, "text"));
    assert_int_equal(rig.submitted_cnt, 0);

    with(ERIN), with(DAVE);
    succeeds(decide(CAROL, "parameter row_fee 7"));
    assert_has(out, "Decided: change row_fee");
    with(DAVE), with(ERIN);
    options.json = true;
    succeeds(decide(CAROL, "parameter jail_ms 1h"));
    assert_has(out, "{\"summary\":\"change jail_ms");
    for (int i = 0; i < GOVERN_FOUNDERS_MAX; i++) with(DAVE);
    assert_false(govern_list_add(&options.with, "one more"));
}

static void a_decision_is_a_minute_ahead_plus_the_notice_of_a_price(void **unused)
{
    (void)unused;
    open_network(5, 1, DSDN_MODE_BOOTSTRAP);
    succeeds(decide(CAROL, "parameter jail_ms 1h"));
    assert_has(out, "height 230");
    succeeds(decide(CAROL, "parameter storage_price 6000000"));
    assert_has(out, "height 730");
    chain.origin_ms = chain.time_ms += DAY_MS; /* blocks are slow */
    pass_blocks(1);
    succeeds(decide(CAROL, "parameter ban_ms 9d"));
    assert_has(out, "height 211");

    options.height = 5000;
    succeeds(decide(CAROL, "upgrade 6.0.0"));
    assert_lacks(told, "validators do not report");
    assert_lacks(told, "cancel-upgrade");
    assert_status("", "Scheduled for height 5000: protocol becomes 6.0.0.\n");
    assert_has(out, "Scheduled for height 730: storage_price becomes 6000000.\n");
    options.json = true;
    assert_status("", "\"scheduled\":[{\"height\":\"5000\",\"name\":\"protocol\",\"value\":\"6.0.0\"},{");
    options.height = 4000;
    fails(AUTHORITY, "would reject", decide(CAROL, "upgrade 6.0.0"));
    assert_has(told, "height 5000; to move it, use cancel-upgrade first");
    fails(NOT_FOUND, "no upgrade", decide(CAROL, "cancel-upgrade 6.0.1"));
    fails(NOT_FOUND, "no upgrade", decide(CAROL, "cancel-upgrade 5.9.0"));
    succeeds(decide(CAROL, "cancel-upgrade 6.0.0"));
    assert_has(out, "6.0.0 at height 5000");
    fails(AUTHORITY, "would reject", decide(CAROL, "mode full"));
}

static void a_draft_is_written_and_not_submitted(void **unused)
{
    size_t len;
    (void)unused;
    open_network(NEWEST_MAJOR, 3, DSDN_MODE_BOOTSTRAP);
    const struct path draft = sub(&rig.home, "draft.json");
    options.output = draft.text;
    fails(USAGE, "a draft needs --height", decide(CAROL, "parameter row_fee 7"));
    options = (struct govern_options){.height = 900, .output = draft.text, .approvers = {{hex_of(rig_key(ERIN), 64)}, 1}};
    with(DAVE);
    succeeds(decide(CAROL, "parameter row_fee 7"));
    assert_true(!*out && !rig.submitted_cnt);
    uint8_t *text = slurp(draft.text, &len);
    for (int i = 0; i < 3; i++) assert_non_null(memmem(text, len, hex_of(rig_key((const int[]){CAROL, DAVE, ERIN}[i]), 64), 64));
    free(text);
}

static void in_bootstrap_mode_a_validator_simulates_a_block(void **unused)
{
    (void)unused;
    open_network(NEWEST_MAJOR, 2, DSDN_MODE_BOOTSTRAP);
    succeeds(decide(ALICE, "block example.org"));
    assert_has(told, "blocks are simulated");
    fails(USAGE, "2 founders must agree", decide(CAROL, "block example.net"));
    with(DAVE);
    fails(AUTHORITY, "not a founder's", decide(ALICE, "block example.net"));
    options.output = "draft";
    fails(AUTHORITY, "not a founder's", decide(ALICE, "block example.net"));
    succeeds(decide(ALICE, "unblock example.org"));
    succeeds(preview("parameter row_fee 7"));
    assert_has(told, "a vote is advice");
}

static void carry(const char *line, const char *vote)
{
    succeeds(propose(line));
    succeeds(run(govern_vote, ALICE, vote));
    succeeds(run(govern_vote, BOB, vote));
    pass_blocks(DAY_MS / BLOCK_MS);
}

static void in_transition_the_founders_execute_or_veto(void **unused)
{
    (void)unused;
    open_network(NEWEST_MAJOR, 1, DSDN_MODE_BOOTSTRAP);
    carry("parameter row_fee 6", "1 yes");
    succeeds(decide(CAROL, "mode transition"));
    assert_has(told, "can never move back");
    assert_has(told, "no quorum set");
    fails(AUTHORITY, "in transition mode the founders cannot", decide(CAROL, "parameter row_fee 7"));
    succeeds(decide(CAROL, "pause tariff 1h"));

    carry("parameter row_fee 7", "2 yes");
    assert_has(told, "your vote     yes");
    assert_status("1", "in an earlier mode");
    fails(AUTHORITY, "from bootstrap mode", run(govern_execute, CAROL, "1"));
    fails(AUTHORITY, "not a founder's", run(govern_veto, ALICE, "2"));
    succeeds(run(govern_veto, CAROL, "2 costly"));
    assert_int_equal(proposal(2)->status, DSDN_PROPOSAL_VETOED);
    fails(AUTHORITY, "would reject", run(govern_veto, CAROL, "2"));

    succeeds(preview("parameter row_fee 8"));
    assert_has(told, "by the founders, if they agree");
    succeeds(preview("pause issuance 1h"));
    assert_has(told, "by the running validators");
    carry("parameter row_fee 8", "3 yes");
    pass_blocks(DAY_MS / BLOCK_MS);
    assert_status("3", "the founders can execute it");
    fails(AUTHORITY, "not a founder's", run(govern_execute, BOB, "3"));
    succeeds(run(govern_execute, DAVE, "3"));
    assert_has(out, "executed");
}

static void in_full_mode_the_founders_decide_nothing(void **unused)
{
    (void)unused;
    open_network(NEWEST_MAJOR, 1, DSDN_MODE_FULL);
    fails(AUTHORITY, "in full mode the founders cannot", decide(CAROL, "pause tariff 1h"));
}

static void before_protocol_4_only_the_founders_decide(void **unused)
{
    (void)unused;
    open_network(3, 1, DSDN_MODE_BOOTSTRAP);
    fails(USAGE, "has no proposals", propose("parameter row_fee 7"));
    fails(USAGE, "must upgrade to 7.0.0", decide(CAROL, "pause tariff 1h"));
    succeeds(decide(CAROL, "parameter row_fee 7"));
}

static void limits_are_inclusive(void **unused)
{
    static const char *const lines[] = {
        "parameter slash_first_bps 10000", "parameter slash_first_bps 0",
        "list-gpu 0001:0001=4294967295ms 0001:0002 0001:0003 0001:0004 0001:0005 0001:0006 0001:0007"};
    (void)unused;
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) succeeds(preview(lines[i]));
}

static void an_upgrade_is_timed_by_epoch_or_delay_if_blocks_have_a_pace(void **unused)
{
    (void)unused;
    open_network(4, 0, DSDN_MODE_FULL);
    chain_set(&chain, "duty_ms", HOUR_MS);
    options.epoch = 1000;
    succeeds(preview("upgrade 5.0.0"));
    assert_lacks(told, "this program does not know");
    options.delay_ms = 50 * DAY_MS;
    succeeds(preview("upgrade 6.0.0"));
    assert_has(told, "until two thirds of the power");
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(rig_state(), 0), kept = *head;
    for (int i = 0; i < 3; i++, *head = kept) {
        if (i == 0) head->has_primary = 0;
        if (i == 1) head->origin_height = 0;
        if (i == 2) head->origin_time = 0;
        options.delay_ms = DAY_MS;
        fails(USAGE, "no DA blocks", preview("upgrade 6.0.0"));
    }
    head->feature_level = 0;
    fails(USAGE, "has no proposals", preview("text"));
}

static uint64_t grant_limit;

INSTEAD(uint64_t, dsdn_grant_limit, (const struct dsdn_state *s, uint64_t time_ms))
{
    return grant_limit ? grant_limit : __real_dsdn_grant_limit(s, time_ms);
}

static void a_grant_above_the_treasurys_limit_is_pointed_out(void **unused)
{
    char line[100];
    (void)unused;
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
    (void)snprintf(line, sizeof line, "treasury %s 1", hex_of(rig_key(DAVE), 64));
    grant_limit = TOKEN;
    options.title = "docs";
    succeeds(preview(line));
    assert_lacks(told, "Warning");
    options.title = "docs";
    carry(line, "1 yes");
    while (!proposal(1)->unlocked) pass_blocks(DAY_MS / BLOCK_MS);
    assert_status("1", "anybody can execute it");
    grant_limit--;
    assert_status("1", "cannot pay that much yet");
    grant_limit = 0;
}

static void a_description_is_that_of_the_same_title_and_action(void **unused)
{
    static const struct dsdn_ev_proposal_submitted rejected[] = {
        {.title = {(const uint8_t *)"b", 1}},
        {.title = {(const uint8_t *)"ab", 2}},
        {.title = {(const uint8_t *)"a", 1}},
        {.action_version = 1, .title = {(const uint8_t *)"a", 1}},
        {.title = {(const uint8_t *)"a", 1}, .action = {(const uint8_t *)"x", 1}},
        {.action_type = 0xffff, .title = {(const uint8_t *)"a", 1}}};
    (void)unused;
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
    const struct path file = sub(&rig.home, "description");
    spew_private(file.text, "one\n\ntwo");
    gives(OK, chain_transfer(&chain, ALICE, rig_key(BOB), 1));
    chain_set(&chain, "proposal_deposit", 1000000 * TOKEN);
    for (size_t i = 0; i < sizeof rejected / sizeof *rejected; i++)
        assert_int_not_equal(chain_event(&chain, ALICE, dsdn_EVENT_proposal_submitted, &rejected[i]), OK);
    chain_set(&chain, "proposal_deposit", TOKEN);
    options = (struct govern_options){.yes = true, .json = true, .title = "a", .description_file = file.text};
    succeeds(propose("text"));
    assert_has(out, "\"description\":\"one\\n\\ntwo\"");
    options.dry_run = true;
    succeeds(run(govern_vote, BOB, "1 yes"));
    assert_string_equal(out, "");
    dsdn_proposal_edit(rig_state(), 0)->created_ms--;
    assert_status("1", "description is older");
    options.json = true;
    assert_status("1", "\"description\":null");
    chain_add(&chain, CAROL, dsdn_EVENT_proposal_submitted, rejected);
    chain_add(
        &chain, BOB, dsdn_EVENT_proposal_submitted,
        &(struct dsdn_ev_proposal_submitted){.title = rejected->title, .description = rejected[1].title});
    chain_apply(&chain);
    assert_status("2", "| ab\n");
}

static void a_terminal_is_asked_for_consent(void **unused)
{
    static const struct {
        unsigned terminals;
        const char *answer;
        int rc; /* AUTHORITY: it was submitted */
    } cases[] = {{3, "y\n", DSDN_E_USAGE},     {6, "y\n", DSDN_E_USAGE},
                 {5, "", DSDN_E_INTERRUPTED},  {5, "n\n", DSDN_E_INTERRUPTED},
                 {5, "y\n", DSDN_E_AUTHORITY}, {5, "Yes\n", DSDN_E_AUTHORITY}};
    (void)unused;
    open_network(NEWEST_MAJOR, 1, DSDN_MODE_BOOTSTRAP);
    const struct path file = sub(&rig.home, "answer");
    rig.response = SUBMISSION_REFUSED;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        spew_private(file.text, cases[i].answer);
        assert_non_null(freopen(file.text, "r", stdin));
        terminals = cases[i].terminals;
        options.yes = false;
        assert_int_equal(decide(CAROL, "parameter row_fee 7"), cases[i].rc);
    }
    assert_int_equal(rig.submitted_cnt, 2);
    terminals = 0;
}

static void a_validators_options_name_the_network_and_the_home(void **unused)
{
    struct govern g;
    (void)unused;
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
    const struct path data = sub(&rig.home, "data"), genesis = sub(&rig.home, "genesis.json");
    struct host_options n = {.data = data.text,
                             .genesis = genesis.text,
                             .da = rig.options.da,
                             .token_file = "token",
                             .pin_height = 7,
                             .pin_hash = {0xab}};
    options.network = &n;
    fails(USAGE, "--genesis needs", govern_open(&g, &options, AGENT_READS, no_error()));
    n.coordinator = rig.options.coordinator, n.da = NULL;
    fails(USAGE, "--genesis needs", govern_open(&g, &options, AGENT_READS, no_error()));
    n.da = rig.options.da;
    fails(USAGE, "--key is missing", govern_open(&g, &options, AGENT_WRITES, no_error()));
    for (int reads = 0; reads < 2; reads++) {
        options.key = reads ? NULL : key_file_of(ALICE);
        succeeds(govern_open(&g, &options, reads ? AGENT_READS : AGENT_WRITES, no_error()));
        assert_int_equal(access(sub(&data, "client/key").text, F_OK) == 0, reads);
        assert_has(g.client->options.trusted_header, "7:ab00");
        assert_true(g.client->options.token_file && g.client->options.use_environment);
        succeeds(govern_close(&g, DSDN_OK));
    }
    n.genesis = NULL;
    assert_int_equal(setenv("HOME", data.text, 1), 0);
    fails(NOT_FOUND, "", govern_open(&g, &options, AGENT_READS, no_error()));
    assert_string_equal(g.home, sub(&data, ".dsdn").text);
}

static struct usd_rate rate;
static uint64_t known_version;

INSTEAD(struct usd_rate, usd_rate_of, (const struct dsdn_state *s, uint64_t now_ms))
{
    return rate.nano_usd ? rate : __real_usd_rate_of(s, now_ms);
}

INSTEAD(bool, dsdn_version_known, (const struct dsdn_state *s, uint64_t version))
{
    return version == known_version || __real_dsdn_version_known(s, version);
}

static void a_preview_follows_the_state(void **unused)
{
    (void)unused;
    char line[100];
    open_network(5, 1, DSDN_MODE_BOOTSTRAP);
    dsdn_sys_head_edit(rig_state(), 0)->quorum_pct = 67;
    succeeds(decide(CAROL, "mode transition"));
    assert_lacks(told, "no quorum set");
    chain_set(&chain, "duty_ms", HOUR_MS);
    (void)snprintf(line, sizeof line, "treasury %s 1", hex_of(rig_key(DAVE), 64));
    struct dsdn_row_account *dave =
        dsdn_account_edit(rig_state(), dsdn_account_find(rig_state(), rig_key(DAVE)));
    dave->vest_start = chain.time_ms, dave->vest_len_s = 1000;
    for (uint64_t i = 0; i < 4; i++) {
        dave->vest_total = i / 2 * TOKEN;
        rate = (struct usd_rate){7000000, i ? DSDN_PRICE_STALE : DSDN_PRICE_FRESH};
        options = (struct govern_options){.title = "docs", .vest_ms = i % 2 * 1000};
        succeeds(preview(line));
        assert_int_equal(strstr(told, "other tokens that vest") != NULL, i == 3);
        assert_int_equal(strstr(told, "7.00") != NULL, i == 0);
    }
    known_version = DSDN_PROTOCOL(6, 1, 2);
    options.height = 900000;
    succeeds(preview("upgrade 6.1.2"));
    assert_lacks(told, "two thirds");
    rate.nano_usd = known_version = 0;
}

static void output_that_cannot_be_written_is_a_failure(void **unused)
{
    (void)unused;
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
    for (int buffered = 0; buffered < 2; buffered++) {
        FILE *real = stdout;
        struct dsdn_text t;
        dsdn_text_init(&t, 100, 0);
        dsdn_text_format(&t, "too long");
        stdout = fmemopen(out, 2, buffered ? "w" : "r");
        int rc = govern_print(&t, no_error());
        fclose(stdout);
        stdout = real;
        assert_int_not_equal(rc, DSDN_OK);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(nothing_is_signed_without_consent),
        TEST(a_command_tries_again_if_its_running_validator_took_the_nonce),
        TEST(a_proposal_goes_from_the_vote_to_its_execution),
        TEST(a_vote_settles_an_undecided_dispute),
        TEST(the_founders_settle_a_dispute_without_waiting),
        TEST(each_proposal_has_its_own_description_and_only_a_text_is_listed_by_title),
        TEST(a_delegator_gives_advice),
        TEST(enough_different_founders_must_agree),
        TEST(a_decision_is_a_minute_ahead_plus_the_notice_of_a_price),
        TEST(a_draft_is_written_and_not_submitted),
        TEST(in_bootstrap_mode_a_validator_simulates_a_block),
        TEST(in_transition_the_founders_execute_or_veto),
        TEST(in_full_mode_the_founders_decide_nothing),
        TEST(before_protocol_4_only_the_founders_decide),
        TEST(limits_are_inclusive),
        TEST(an_upgrade_is_timed_by_epoch_or_delay_if_blocks_have_a_pace),
        TEST(a_grant_above_the_treasurys_limit_is_pointed_out),
        TEST(a_description_is_that_of_the_same_title_and_action),
        TEST(a_terminal_is_asked_for_consent),
        TEST(a_validators_options_name_the_network_and_the_home),
        TEST(a_preview_follows_the_state),
        TEST(output_that_cannot_be_written_is_a_failure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
