/* link: dsdn_govern --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply
 --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up --wrap=follower_turn
 --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
 --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=isatty */
/* The unsafe values that governance commands refuse on a public network (docs/reference/safe-values.md). */
#include "tests/apps/govern_rig.h"

static void open_public_network(uint8_t version, uint8_t founders_needed, enum dsdn_governance_mode mode)
{
    open_network(version, founders_needed, mode);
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
    open_public_network(NEWEST_MAJOR, 1, DSDN_MODE_BOOTSTRAP);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        bool rises = cases[i].safe > cases[i].from;
        (void)snprintf(advice, sizeof advice, "at %s %" PRId64 ". --unsafe", rises ? "most" : "least",
                       cases[i].safe);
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
    open_public_network(5, 1, DSDN_MODE_BOOTSTRAP);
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
    fails(USAGE, "must upgrade to 7.0.0", decide(CAROL, "founder none none"));
}

static void scheduled_changes_count_at_their_heights(void **unused)
{
    (void)unused;
    open_public_network(NEWEST_MAJOR, 1, DSDN_MODE_BOOTSTRAP);
    succeeds(set_at(900, "fork_window", 1200));
    fails(USAGE, "height 900, origin_lag_max 1300 is unsafe with fork_window 1200",
          set_at(500, "origin_lag_max", 1300));
    succeeds(set_at(1000, "origin_lag_max", 600));
    fails(USAGE, "at least 1200", set_at(999, "fork_window", 1000));
    succeeds(set_at(1000, "fork_window", 1000));
    fails(USAGE, "unsafe step from 1200", set_at(1001, "origin_lag_max", 300));
    fails(USAGE, "unsafe step from 1000", set_at(1001, "fork_window", 4000));
}

static void an_unsafe_network_may_become_safer(void **unused)
{
    (void)unused;
    open_public_network(NEWEST_MAJOR, 1, DSDN_MODE_BOOTSTRAP);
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
    open_public_network(NEWEST_MAJOR, 1, DSDN_MODE_BOOTSTRAP);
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
    open_public_network(NEWEST_MAJOR, 0, DSDN_MODE_FULL);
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
    static const char json[] =
        "{\"type\": \"ParamChanged\", \"payload\": {\"key\": \"origin_lag_max\", \"old_value\": \"1200\", "
        "\"new_value\": \"1\", \"effective\": \"900\", \"approvals\": []}}";
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = 1};
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_view bundle;
    (void)unused;
    open_public_network(NEWEST_MAJOR, 1, DSDN_MODE_BOOTSTRAP);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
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
