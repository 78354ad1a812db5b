/* link: dsdn_govern --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply
 --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up --wrap=follower_turn
 --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
 --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=isatty */
/* How the words of a governance command become an action (docs/guide/govern.md). */
#include "tests/apps/govern_rig.h"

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
    assert_int_equal(dsdn_event_decode(desc, action.version, action.payload.bytes,
                                       (uint32_t)action.payload.len, fields, NULL),
                     0);
    pass_blocks(DAY_MS / BLOCK_MS);
}

static void durations_have_a_unit(void **unused)
{
    static const char *const wrong[] = {
        "", "5", "00", "h", "1w", "1.5h", "-1s", "1h ", "1000000000000000000ms", "999999999999999999d"};
    static const struct {
        const char *text;
        uint64_t ms;
    } right[] = {{"0", 0},
                 {"7ms", 7},
                 {"7s", 7000},
                 {"7m", 420000},
                 {"2h", 7200000},
                 {"2d", 172800000},
                 {"999999999999999999ms", 999999999999999999}};
    uint64_t ms;
    (void)unused;
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) assert_false(govern_duration(wrong[i], &ms));
    for (size_t i = 0; i < sizeof right / sizeof *right; i++)
        assert_true(govern_duration(right[i].text, &ms) && ms == right[i].ms);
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
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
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
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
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
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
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
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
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
    propose_event("upgrade 99.1.2", dsdn_EVENT_upgrade_scheduled, &e);
    assert_true(e.major == 99 && e.minor == 1 && e.patch == 2 && e.height == 900000);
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
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
    (void)snprintf(line, sizeof line, "treasury %s 1.5", address_text(rig_key(DAVE), address));
    options = (struct govern_options){.yes = true, .title = "docs", .vest_ms = 9000, .cliff_ms = 4000};
    propose_event(line, dsdn_EVENT_treasury_spent, &grant);
    assert_true(grant.amount.units == 150000000 && grant.vest_len_s == 9 && grant.vest_cliff_s == 4 &&
                grant.purpose.len == 4);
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
    static const char event[] =
        "{\"type\":\"SubsidyExtended\",\"payload\":{\"last_month\":9,\"percent\":5,\"approvals\":[]}}";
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
    open_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
    const char *low = hex_of((const uint8_t[32]){1}, 64), *high = hex_of((const uint8_t[32]){2}, 64);
    (void)snprintf(line, sizeof line, "list-gpu %s 10DE:2204=3s %s 1002:73bf %s", high, low, high);
    propose_event(line, dsdn_EVENT_whitelist_updated, &gpus);
    assert_true(gpus.listed && gpus.drivers.count == 2 && gpus.drivers.items[0] == 1 &&
                gpus.devices.count == 2);
    assert_true(dsdn_load32(gpus.devices.items) == 0x10de2204 && dsdn_load32(gpus.devices.items + 4) == 3000);
    assert_true(dsdn_load32(gpus.devices.items + 8) == 0x100273bf &&
                dsdn_load32(gpus.devices.items + 12) == 0);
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
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
