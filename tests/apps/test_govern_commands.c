/* link: dsdn_govern --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply
 --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up --wrap=follower_turn
 --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
 --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=dsdn_grant_limit --wrap=isatty
 --wrap=usd_rate_of --wrap=dsdn_version_known */
/* The governance commands of dsdn-validator, against the reducers (docs/how-to/govern-a-network.md).  ALICE
 * and BOB are validators with 60 % and 40 % of the power.  Where there are founders, they are CAROL, DAVE and
 * ERIN. */
#include "tests/support/client_rig.h"

#include "apps/validator/govern/govern.h"
#include "apps/validator/govern/private.h"
#include "client/manifest.h"
#include "roles/governance/queries.h"
#include "services/host/host.h"
#include "views/address.h"
#include "views/proposals.h"
#include "roles/duty/queries.h"

enum { ERIN = 9, BLOCK_MS = 2000, NOTICE = 500, TEXT_CAP = 1 << 15 };

static struct govern_options options;
static char out[TEXT_CAP], told[TEXT_CAP]; /* standard output and standard error of the last command */

static void pass_blocks(uint64_t cnt)
{
    chain.height += cnt;
    chain.origin_ms = chain.time_ms + cnt * BLOCK_MS;
    rig_pass(cnt * BLOCK_MS);
}

/* founders_needed 0: there are none.  The log is then at height 200. */
static void open_network(uint8_t version, uint8_t founders_needed, enum dsdn_governance_mode mode)
{
    static const int founders[] = {CAROL, DAVE, ERIN};
    struct dsdn_sign_key keys[DAVE + 1];
    struct dsdn_rec_validator_entry validators[2];
    struct chain_options o = {.version = version, .primary = true, .validator_cnt = 2, .validators = validators};
    for (int i = ALICE; i <= DAVE; i++) {
        keys[i] = key_of((uint8_t)i);
        o.allocations[i - 1] = (struct dsdn_rec_allocation){.account = keys[i].public_key, .amount = {0, 100000 * TOKEN}};
    }
    validators[0] = (struct dsdn_rec_validator_entry){keys[ALICE].public_key, {0, 90000 * TOKEN}, {(const uint8_t *)"alice", 5}};
    validators[1] = (struct dsdn_rec_validator_entry){keys[BOB].public_key, {0, 60000 * TOKEN}, {(const uint8_t *)"bob", 3}};
    rig_begin();
    chain_open(&chain, &o);
    chain.unchecked = true;
    chain_set(&chain, "clock_step_ms", NEVER_LATE);
    chain_set(&chain, "price_notice", NOTICE);
    chain_set(&chain, "governance_start", mode);
    struct dsdn_state *s = rig_state();
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_founder], 3, NULL), 0);
    for (int i = 0; founders_needed && i < 3; i++) dsdn_sys_founder_insert(s, rig_key(founders[i]));
    dsdn_sys_head_edit(s, 0)->founder_m = founders_needed;
    dsdn_state_settle(s);
    pass_blocks(100);
    rig_become(ALICE); /* for the genesis file */
    options = (struct govern_options){.yes = true};
}

/* Runs a command line with `options`, whose members other than `yes` apply only to it. */
static int run(govern_command *command, int person, const char *line)
{
    const struct host_options network = {.coordinator = rig.options.coordinator, .da = rig.options.da};
    FILE *real_out = stdout, *real_error = stderr;
    const char *words[16];
    char copy[1024], *rest = copy;
    uint32_t cnt = 0;
    (void)snprintf(copy, sizeof copy, "%s", line);
    while (*line && rest) words[cnt++] = strsep(&rest, " ");
    options.network = &network;
    options.home = rig.home.text;
    options.key = key_file_of(person);
    memset(out, 0, sizeof out);
    memset(told, 0, sizeof told);
    stdout = fmemopen(out, sizeof out - 1, "w");
    stderr = fmemopen(told, sizeof told - 1, "w");
    int rc = command(&options, words, cnt, no_error());
    fclose(stdout);
    fclose(stderr);
    stdout = real_out;
    stderr = real_error;
    options = (struct govern_options){.yes = true};
    return rc;
}

static int propose(const char *line)
{
    return run(govern_propose, ALICE, line);
}

static int preview(const char *line)
{
    options.dry_run = true;
    return propose(line);
}

static const struct dsdn_row_proposal *proposal(uint64_t number)
{
    const struct dsdn_row_proposal *p = dsdn_proposal_of(rig_state(), number);
    assert_non_null(p);
    return p;
}

/* Proposes, and decodes the action.  Time passes, so that ALICE can propose again. */
static void propose_event(const char *line, uint32_t event, void *fields)
{
    static struct dsdn_row_proposal kept;
    unsigned long long number = 0;
    succeeds(propose(line));
    assert_int_equal(sscanf(out, "Proposal %llu", &number), 1); /* NOLINT(cert-err34-c) */
    kept = *proposal(number);
    const struct dsdn_proposed action = dsdn_proposal_action(&kept);
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    assert_int_equal(action.type, desc->type);
    assert_int_equal(dsdn_event_decode(desc, action.version, action.payload.bytes, (uint32_t)action.payload.len, fields, NULL), 0);
    pass_blocks(DAY_MS / BLOCK_MS);
}

static void assert_status(const char *number, const char *status)
{
    succeeds(run(govern_proposals, DAVE, number));
    assert_has(out, status);
}

/* ---- actions ---- */

static void durations_have_a_unit(void **unused)
{
    static const char *const wrong[] = {"", "5", "00", "h", "1w", "1.5h", "-1s", "1h ", "1000000000000000000ms", "999999999999999999d"};
    static const struct {
        const char *text;
        uint64_t ms;
    } right[] = {{"0", 0}, {"7ms", 7}, {"7s", 7000}, {"7m", 420000}, {"2h", 7200000}, {"2d", 172800000}, {"999999999999999999ms", 999999999999999999}};
    uint64_t ms;
    (void)unused;
    open_network(5, 0, DSDN_MODE_FULL);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) assert_false(govern_duration(wrong[i], &ms));
    for (size_t i = 0; i < sizeof right / sizeof *right; i++) assert_true(govern_duration(right[i].text, &ms) && ms == right[i].ms);
}

static void a_malformed_action_is_explained(void **unused)
{
    static const struct {
        const char *line, *reason;
        struct govern_options options;
    } cases[] = {
        {"tax 5", "unknown kind", {0}},
        {"parameter jail_ms", "the form is `parameter NAME VALUE`", {0}},
        {"mode full now", "the form is", {0}},
        {"block", "the form is", {0}},
        {"parameter jail 5", "no parameter", {0}},
        {"parameter jail_ms 2nusa", "or a duration", {0}},
        {"parameter row_fee 2h", "or tokens", {0}},
        {"parameter row_fee 2.5", "or tokens", {0}},
        {"parameter slash_first_bps 10001", "a whole number from", {0}},
        {"parameter max_validators 0", "a whole number from", {0}},
        {"parameter jail_ms +5", "a whole number from", {0}},
        {"parameter jail_ms 99999999999999999999", "a whole number from", {0}},
        {"parameter jail_ms 1h", "only one of", {.height = 900, .delay_ms = 1}},
        {"parameter jail_ms 1h", "only one of", {.height = 900, .epoch = 1}},
        {"parameter jail_ms 1h", "height 200 has passed", {.height = 200}},
        {"parameter jail_ms 1h", "does not take --migration", {.migration = "00"}},
        {"parameter jail_ms 1h", "does not take --vest", {.cliff_ms = 1000}},
        {"parameter jail_ms 1h", "needs no founders", {.output = "draft"}},
        {"parameter jail_ms 1h", "not both", {.description = "a", .description_file = "b"}},
        {"parameter jail_ms 1h", "must be UTF-8", {.description = "\xff"}},
        {"parameter jail_ms 1h", "--title must be", {.title = "\xff"}},
        {"mode full", "does not take --height", {.height = 900}},
        {"mode full", "does not take --height", {.epoch = 9}},
        {"mode full", "does not take --height", {.delay_ms = 9}},
        {"mode bootstrap", "transition or full", {0}},
        {"upgrade 6", "looks like 4.1.0", {0}},
        {"upgrade 6.0.0", "needs --height", {0}},
        {"upgrade 6.0.0", "--migration", {.height = 900, .migration = "00"}},
        {"treasury somebody 5", "needs --title", {0}},
        {"treasury somebody 5", "whole seconds", {.title = "t", .vest_ms = 1500}},
        {"treasury somebody 5", "whole seconds", {.title = "t", .cliff_ms = 1500}},
        {"treasury somebody 5", "the recipient", {.title = "t"}},
        {"subsidy 71 5", "from 0 to 70", {0}},
        {"subsidy 70 4294967296", "from 0 to 70", {0}},
        {"pause everything 1h", "issuance or tariff", {0}},
        {"pause tariff 1", "issuance or tariff", {0}},
        {"block nodot", "is not a hash", {0}},
        {"list-gpu 10de:22045", "PCI IDs", {0}},
        {"list-gpu 10de-2204", "PCI IDs", {0}},
        {"list-gpu 0000:0000", "PCI IDs", {0}},
        {"list-gpu 10de:2204=50d", "PCI IDs", {0}},
        {"list-gpu 0000000000000000000000000000000000000000000000000000000000000000", "PCI IDs", {0}},
        {"unlist-gpu 10de:2204=3s", "PCI IDs", {0}},
        {"list-gpu a b c d e f g h", "at most 7 entries", {0}},
        {"list-gpu 10de:2204+3s", "PCI IDs", {0}},
        {"list-gpu 10de:2204=3", "PCI IDs", {0}},
        {"parameter row_fee 25usd", "or tokens", {0}},
        {"parameter row_fee 2,5nusa", "or tokens", {0}},
        {"parameter jail_ms 1h", "does not take --vest", {.vest_ms = 1000}},
        {"parameter jail_ms 1h", "needs no founders", {.with = {{"key"}, 1}}},
        {"parameter jail_ms 1h", "needs no founders", {.approvers = {{"key"}, 1}}},
        {"subsidy half 5", "from 0 to 70", {0}},
        {"subsidy 5 may", "from 0 to 70", {0}},
        {"text", "needs --title", {0}},
    };
    (void)unused;
    open_network(5, 0, DSDN_MODE_FULL);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        options = cases[i].options;
        fails(USAGE, cases[i].reason, preview(cases[i].line));
    }
    fails(NOT_FOUND, "no upgrade to 6.0.0", preview("cancel-upgrade 6.0.0"));
    fails(AUTHORITY, "the log would reject this", run(govern_propose, CAROL, "parameter jail_ms 1h"));
    assert_int_equal(rig.submitted_cnt, 0);
}

static void a_title_has_128_bytes_and_a_description_8192(void **unused)
{
    static char text[8194];
    (void)unused;
    open_network(5, 0, DSDN_MODE_FULL);
    memset(text, 'a', 8193);
    options = (struct govern_options){.title = text + 8193 - 129};
    fails(USAGE, "at most 128 bytes", preview("text"));
    options = (struct govern_options){.title = "t", .description = text};
    fails(USAGE, "8193 bytes", preview("text"));
    options = (struct govern_options){.yes = true, .title = text + 8193 - 128, .description = text + 1};
    succeeds(propose("text"));
    assert_status("1", text + 1);
}

static void a_parameter_is_a_number_a_duration_or_tokens(void **unused)
{
    struct dsdn_ev_param_changed e;
    (void)unused;
    open_network(5, 0, DSDN_MODE_FULL);
    propose_event("parameter jail_ms 12h", dsdn_EVENT_param_changed, &e);
    assert_true(e.old_value == (int64_t)DAY_MS && e.new_value == (int64_t)(12 * HOUR_MS) && !e.effective);
    assert_has(out, "Proposal 1: change jail_ms from 1 d to 12 h");
    assert_has(told, "vote          24 hours, then a time lock of 21 days");
    assert_has(told, "execution     by the running validators");
    assert_has(told, "deposit       1000 NUSA");
    assert_has(told, "fee           none\n");
    assert_lacks(told, "Notice");
    propose_event("parameter unjail_fee 2.5NUSA", dsdn_EVENT_param_changed, &e);
    assert_int_equal(e.new_value, 250000000);
    propose_event("parameter storage_price 6000000", dsdn_EVENT_param_changed, &e);
    assert_int_equal(e.new_value, 6000000);
    assert_has(told, "at least 500 heights after");
}

static void a_time_becomes_a_height_at_the_average_pace(void **unused)
{
    struct dsdn_ev_upgrade_scheduled e;
    (void)unused;
    open_network(5, 0, DSDN_MODE_FULL);
    options.delay_ms = 1001 * SECOND_MS;
    succeeds(preview("parameter jail_ms 1h"));
    assert_has(told, "height        701,");
    options.epoch = 2;
    succeeds(preview("parameter jail_ms 1h"));
    assert_has(told, "height        3200,"); /* the genesis was at height 100, after 1,000 seconds */
    pass_blocks(3000);
    options.epoch = 2;
    fails(USAGE, "epoch 2 has begun", preview("parameter jail_ms 1h"));

    options.height = 900000;
    options.migration = hex_of(rig_key(DAVE), 64);
    propose_event("upgrade 6.1.2", dsdn_EVENT_upgrade_scheduled, &e);
    assert_true(e.major == 6 && e.minor == 1 && e.patch == 2 && e.height == 900000);
    assert_memory_equal(e.migration, rig_key(DAVE), 32);
    assert_has(told, "this program does not know that version");
    assert_has(told, "validators do not report");
}

static void each_kind_becomes_its_event(void **unused)
{
    struct dsdn_ev_treasury_spent grant;
    struct dsdn_ev_emergency_action_taken pause;
    char line[400], address[ADDRESS_TEXT_LEN];
    (void)unused;
    open_network(5, 0, DSDN_MODE_FULL);
    (void)snprintf(line, sizeof line, "treasury %s 1.5", address_text(rig_key(DAVE), address));
    options = (struct govern_options){.yes = true, .title = "docs", .vest_ms = 9000, .cliff_ms = 4000};
    propose_event(line, dsdn_EVENT_treasury_spent, &grant);
    assert_true(grant.amount.units == 150000000 && grant.vest_len_s == 9 && grant.vest_cliff_s == 4 && grant.purpose.len == 4);
    assert_memory_equal(grant.to, rig_key(DAVE), 32);
    assert_has(told, "the treasury can pay at most");

    propose_event("pause issuance 2h", dsdn_EVENT_emergency_action_taken, &pause);
    assert_true(pause.pause == DSDN_PAUSE_ISSUANCE && pause.length_ms == 2 * HOUR_MS);
    assert_has(told, "vote          urgent");
    assert_has(out, "(urgent)");
    propose_event("pause tariff 1d", dsdn_EVENT_emergency_action_taken, &pause);
    assert_int_equal(pause.pause, DSDN_PAUSE_TARIFF);
    succeeds(preview("subsidy 70 12"));
    assert_has(told, "a subsidy of 70 % until month 12");

    const struct path file = sub(&rig.home, "event.json");
    static const char event[] = "{\"type\":\"SubsidyExtended\",\"payload\":{\"last_month\":9,\"percent\":5,\"approvals\":[]}}";
    char two[400];
    (void)snprintf(line, sizeof line, "event %.300s", file.text);
    spew_private(file.text, event);
    succeeds(preview(line));
    assert_has(told, "a subsidy of 5 % until month 9");
    (void)snprintf(two, sizeof two, "[%s,%s]", event, event);
    spew_private(file.text, two);
    fails(USAGE, "must hold one event", preview(line));
}

static void lists_have_their_entries_sorted_and_only_once(void **unused)
{
    struct dsdn_ev_whitelist_updated gpus;
    struct dsdn_ev_pointer_blocked block;
    struct client_target target;
    char line[400];
    (void)unused;
    open_network(5, 0, DSDN_MODE_FULL);
    const char *low = hex_of((const uint8_t[32]){1}, 64), *high = hex_of((const uint8_t[32]){2}, 64);
    (void)snprintf(line, sizeof line, "list-gpu %s 10DE:2204=3s %s 1002:73bf %s", high, low, high);
    propose_event(line, dsdn_EVENT_whitelist_updated, &gpus);
    assert_true(gpus.listed && gpus.drivers.count == 2 && gpus.drivers.items[0] == 1 && gpus.devices.count == 2);
    assert_true(dsdn_load32(gpus.devices.items) == 0x10de2204 && dsdn_load32(gpus.devices.items + 4) == 3000);
    assert_true(dsdn_load32(gpus.devices.items + 8) == 0x100273bf && dsdn_load32(gpus.devices.items + 12) == 0);
    propose_event("unlist-gpu 10de:2204", dsdn_EVENT_whitelist_updated, &gpus);
    assert_false(gpus.listed);

    succeeds(client_target_parse(low, &target, no_error()));
    (void)snprintf(line, sizeof line, "block %s %s", low, low);
    propose_event(line, dsdn_EVENT_pointer_blocked, &block);
    assert_int_equal(block.entries.count, 1);
    assert_memory_equal(block.entries.items, target.entry, 32);
    assert_memory_not_equal(block.entries.items, target.hash, 32);
    propose_event("unblock example.org", dsdn_EVENT_pointer_unblocked, &block);
}

/* ---- signing ---- */

static void nothing_is_signed_without_consent(void **unused)
{
    (void)unused;
    open_network(5, 0, DSDN_MODE_FULL);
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
    open_network(5, 0, DSDN_MODE_FULL);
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

/* ---- votes ---- */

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
    open_network(5, 0, DSDN_MODE_FULL);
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

/* ---- founders ---- */

static int decide(int founder, const char *line)
{
    return run(govern_decide, founder, line);
}

static void with(int founder)
{
    assert_true(govern_list_add(&options.with, key_file_of(founder)));
}

static void enough_different_founders_must_agree(void **unused)
{
    (void)unused;
    open_network(5, 2, DSDN_MODE_BOOTSTRAP);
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
    open_network(5, 3, DSDN_MODE_BOOTSTRAP);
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
    open_network(5, 2, DSDN_MODE_BOOTSTRAP);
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
    open_network(5, 1, DSDN_MODE_BOOTSTRAP);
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
    open_network(5, 1, DSDN_MODE_FULL);
    fails(AUTHORITY, "in full mode the founders cannot", decide(CAROL, "pause tariff 1h"));
}

static void before_protocol_4_only_the_founders_decide(void **unused)
{
    (void)unused;
    open_network(3, 1, DSDN_MODE_BOOTSTRAP);
    fails(USAGE, "has no proposals", propose("parameter row_fee 7"));
    fails(USAGE, "does not have this event", decide(CAROL, "pause tariff 1h"));
    succeeds(decide(CAROL, "parameter row_fee 7"));
}

/* ---- limits, previews and the session ---- */

static void limits_are_inclusive(void **unused)
{
    static const char *const lines[] = {
        "parameter slash_first_bps 10000", "parameter slash_first_bps 0",
        "list-gpu 0001:0001=4294967295ms 0001:0002 0001:0003 0001:0004 0001:0005 0001:0006 0001:0007"};
    (void)unused;
    open_network(5, 0, DSDN_MODE_FULL);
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
    open_network(5, 0, DSDN_MODE_FULL);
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
    open_network(5, 0, DSDN_MODE_FULL);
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

static unsigned terminals; /* a bit for each descriptor */

INSTEAD(int, isatty, (int fd))
{
    return (terminals >> fd & 1) != 0;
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
    open_network(2, 1, DSDN_MODE_BOOTSTRAP);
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
    open_network(5, 0, DSDN_MODE_FULL);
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
    open_network(5, 0, DSDN_MODE_FULL);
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

/* ---- safe values (docs/reference/safe-values.md) ---- */

static void open_public_network(uint8_t founders_needed, enum dsdn_governance_mode mode)
{
    open_network(5, founders_needed, mode);
    chain.log.genesis.event.chain_profile = DSDN_PROFILE_MAINNET;
    chain_set(&chain, "clock_step_ms", 600000);
    chain_set(&chain, "turn_ms", 10800000);
}

static int set_at(uint64_t height, const char *name, int64_t value)
{
    char line[128];
    (void)snprintf(line, sizeof line, "parameter %s %" PRId64, name, value);
    options.height = height;
    return run(govern_decide, CAROL, line);
}

static void a_refusal_names_the_nearest_safe_value(void **unused)
{
    static const struct {
        const char *name;
        int64_t from, safe;
    } cases[] = {{"origin_lag_max", 400, 300},
                 {"origin_lag_max", 1200, 1384},
                 {"fork_window", 2000, 1200},
                 {"answer_ms", 3600000, 3120000},
                 {"vote_ms", 3600000, 3120000},
                 {"liveness_timeout_ms", 30000000, 21600000},
                 {"heartbeat_min_interval_ms", 3000000, 3750000},
                 {"clock_step_ms", 1000000, 1800000},
                 {"abandon_ms", 90000000, 86400000},
                 {"batch_bundles", 500, 100},
                 {"committee_seats", 13, 4},
                 {"vote_quorum_bps", 3334, 6667},
                 {"jail_ms", 4001, 2001},
                 {"jail_ms", 4001, 8002}};
    char advice[64];
    (void)unused;
    open_public_network(1, DSDN_MODE_BOOTSTRAP);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        bool rises = cases[i].safe > cases[i].from;
        (void)snprintf(advice, sizeof advice, "at %s %" PRId64 ". --unsafe", rises ? "most" : "least", cases[i].safe);
        chain_set(&chain, cases[i].name, cases[i].from);
        fails(USAGE, advice, set_at(900, cases[i].name, cases[i].safe + (rises ? 1 : -1)));
        options.dry_run = true;
        succeeds(set_at(900, cases[i].name, cases[i].safe));
    }
    assert_int_equal(rig.submitted_cnt, 0);
    succeeds(set_at(900, "batch_bundles", 0));
    options.unsafe = true;
    succeeds(set_at(900, "origin_lag_max", 1));
    assert_has(told, "origin_lag_max 1 is unsafe");
}

static void an_upgrade_needs_a_known_version_and_a_day(void **unused)
{
    (void)unused;
    open_public_network(1, DSDN_MODE_BOOTSTRAP);
    options.delay_ms = 2 * DAY_MS;
    fails(USAGE, "version 6.1.0 is unsafe", decide(CAROL, "upgrade 6.1.0"));
    options.delay_ms = 2 * DAY_MS;
    fails(USAGE, "version 99.0.0 is unsafe", propose("upgrade 99.0.0"));
    options.delay_ms = DAY_MS - 60000;
    fails(USAGE, "a day's notice", decide(CAROL, "upgrade 7.0.0"));
    assert_int_equal(rig.submitted_cnt, 0);
    options.height = 300; /* the vote and the time lock take two days */
    succeeds(preview("upgrade 7.0.0"));
    options.delay_ms = DAY_MS;
    succeeds(decide(CAROL, "upgrade 7.0.0"));
    options = (struct govern_options){.yes = true, .unsafe = true, .delay_ms = 2 * DAY_MS};
    succeeds(decide(CAROL, "upgrade 99.0.0"));
    fails(USAGE, "from protocol 7.0.0", decide(CAROL, "founder none none"));
}

static void scheduled_changes_count_at_their_heights(void **unused)
{
    (void)unused;
    open_public_network(1, DSDN_MODE_BOOTSTRAP);
    succeeds(set_at(900, "fork_window", 1200));
    fails(USAGE, "height 900, origin_lag_max 1300 is unsafe with fork_window 1200", set_at(500, "origin_lag_max", 1300));
    succeeds(set_at(1000, "origin_lag_max", 600));
    fails(USAGE, "at least 1200", set_at(999, "fork_window", 1000));
    succeeds(set_at(1000, "fork_window", 1000));
    fails(USAGE, "unsafe step from 1200", set_at(1001, "origin_lag_max", 300));
    fails(USAGE, "unsafe step from 1000", set_at(1001, "fork_window", 4000));
}

static void an_unsafe_network_may_become_safer(void **unused)
{
    (void)unused;
    open_public_network(1, DSDN_MODE_BOOTSTRAP);
    chain_set(&chain, "abandon_ms", 5000);
    fails(USAGE, "abandon_ms 4999 is unsafe", set_at(900, "abandon_ms", 4999));
    succeeds(set_at(900, "committee_seats", 5));
    succeeds(set_at(900, "abandon_ms", 50000));
    succeeds(set_at(901, "abandon_ms", 604800000));
}

static void a_higher_stake_needs_notice_and_the_tariff_a_near_target(void **unused)
{
    const uint64_t in_three_weeks = 200 + 21 * (DAY_MS / BLOCK_MS);
    (void)unused;
    open_public_network(1, DSDN_MODE_BOOTSTRAP);
    fails(USAGE, "--delay 22d", set_at(in_three_weeks - 1, "stake_min_reguler", 600 * TOKEN));
    succeeds(set_at(in_three_weeks, "stake_min_reguler", 600 * TOKEN));
    succeeds(set_at(900, "stake_min_datacenter", 600 * TOKEN));

    fails(USAGE, "without a token price", set_at(900, "tariff_mode", 2));
    chain_set(&chain, "price_emergency", 50000000);
    chain_set(&chain, "storage_price", 53333332);
    fails(USAGE, "raise storage_price to at least 53333333", set_at(900, "tariff_mode", 2));
    chain_set(&chain, "storage_price", 53333333);
    fails(USAGE, "raise cycle_price", set_at(900, "tariff_mode", 2));
    chain_set(&chain, "cycle_price", 0);
    chain_set(&chain, "network_price", 16000000);
    succeeds(set_at(900, "tariff_mode", 2));
    fails(USAGE, "raise storage_price", set_at(800, "usd_storage", 110000000));
    succeeds(set_at(900, "tariff_mode", 0)); /* withdraws it */
    succeeds(set_at(800, "usd_storage", 110000000));
}

static void proposals_and_votes_for_them_are_checked(void **unused)
{
    (void)unused;
    open_public_network(0, DSDN_MODE_FULL);
    fails(USAGE, "the log stops", propose("parameter origin_lag_max 1"));
    succeeds(propose("parameter fork_window 1200"));
    fails(USAGE, "together with proposal 1", run(govern_propose, BOB, "parameter origin_lag_max 1300"));
    options.unsafe = true;
    succeeds(run(govern_propose, BOB, "parameter origin_lag_max 1"));
    fails(USAGE, "the log stops", run(govern_vote, ALICE, "2 yes"));
    succeeds(run(govern_vote, ALICE, "2 no"));
    succeeds(run(govern_vote, BOB, "1 yes"));
}

static void the_library_checks_events_and_signed_transactions(void **unused)
{
    static const char json[] = "{\"type\": \"ParamChanged\", \"payload\": {\"key\": \"origin_lag_max\", \"old_value\": \"1200\", "
                               "\"new_value\": \"1\", \"effective\": \"900\", \"approvals\": []}}";
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = 1};
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_view bundle;
    (void)unused;
    open_public_network(1, DSDN_MODE_BOOTSTRAP);
    rig_become(CAROL);
    memcpy(draft.genesis, chain.log.genesis.hash, 32);
    memcpy(draft.author, rig_key(CAROL), 32);
    succeeds(dsdn_draft_read(&draft, dsdn_catalogue.version, json, strlen(json), no_error()));
    succeeds(dsdn_draft_seal(&draft, &rig.client->key, builder, &bundle, no_error()));
    fails(USAGE, "DSDN_UNSAFE=1", dsdn_submit_events(rig.client, json, strlen(json), NULL, no_error()));
    fails(USAGE, "DSDN_UNSAFE=1", dsdn_submit_signed(rig.client, bundle.bytes, bundle.len, NULL, no_error()));
    setenv("DSDN_UNSAFE", "1", 1);
    rig.client->options.use_environment = true;
    succeeds(dsdn_submit_signed(rig.client, bundle.bytes, bundle.len, NULL, no_error()));
    unsetenv("DSDN_UNSAFE");
    assert_has(rig.notices, "warning: origin_lag_max 1");
    dsdn_draft_free(&draft);
    dsdn_batch_builder_free(builder);
}

#define TEST(name) cmocka_unit_test_teardown(name, rig_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(durations_have_a_unit),
        TEST(a_malformed_action_is_explained),
        TEST(a_title_has_128_bytes_and_a_description_8192),
        TEST(a_parameter_is_a_number_a_duration_or_tokens),
        TEST(a_time_becomes_a_height_at_the_average_pace),
        TEST(each_kind_becomes_its_event),
        TEST(lists_have_their_entries_sorted_and_only_once),
        TEST(nothing_is_signed_without_consent),
        TEST(a_command_tries_again_if_its_running_validator_took_the_nonce),
        TEST(a_proposal_goes_from_the_vote_to_its_execution),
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
        TEST(a_refusal_names_the_nearest_safe_value),
        TEST(an_upgrade_needs_a_known_version_and_a_day),
        TEST(scheduled_changes_count_at_their_heights),
        TEST(an_unsafe_network_may_become_safer),
        TEST(a_higher_stake_needs_notice_and_the_tariff_a_near_target),
        TEST(proposals_and_votes_for_them_are_checked),
        TEST(the_library_checks_events_and_signed_transactions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
