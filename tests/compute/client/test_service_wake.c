/* link: dsdn_deploy dsdn_wallet --wrap=agent_open_transfers --wrap=dsdn_client_fetch --wrap=dsdn_client_push
 --wrap=client_probe_nodes --wrap=client_probe_refuses
 --wrap=client_upload_for_workload --wrap=dsdn_program_load --wrap=dsdn_program_check_processor
 --wrap=dsdn_program_run --wrap=dsdn_program_end --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep
 --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up
 --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync
 --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end */
/* The owner's commands wake a service's renewal once the account can pay again, against the reducers. */
#include "tests/support/workload_rig.h"

#include "products/compute/client/deploy/service/owned.h"

static struct owned shop;

static struct dsdn_row_renewal renewal(void)
{
    uint8_t order[32];
    owned_order(&shop, order);
    return *service_renewal(rig_state(), order, 0);
}

/* Returns the number of transactions. */
static uint64_t wake(void)
{
    uint64_t nonce = nonce_of(BOB);
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    succeeds(agent_end(rig.client, owned_wake_renewals(&shop, no_error())));
    return nonce_of(BOB) - nonce;
}

static void a_refilled_account_ends_the_sleep(void **unused)
{
    static const uint8_t none[32];
    (void)unused;
    succeeds(owned_init(&shop, rig.client, &(struct deploy_options){.name = "shop"}, no_error()));
    rig_event(BOB, dsdn_EVENT_renewal_set,
              &(struct dsdn_ev_renewal_set){.id = shop.id,
                                            .contract = none,
                                            .limit.units = 900 * TOKEN,
                                            .price.units = 2 * TOKEN,
                                            .programs = DSDN_PROGRAMS_IMAGES,
                                            .slots = 1,
                                            .hours = 24,
                                            .memory_mb = 256,
                                            .apart = 1,
                                            .nodes = {rig_key(NODE_0), 1, 32}});
    rig_transfer(BOB, rig_key(ALICE), dsdn_chain_balance(rig_state(), rig_key(BOB)) - TOKEN);
    for (int day = 0; day < 10; day++) rig_pass(DAY_MS);
    assert_int_equal(wake(), 0);

    rig_transfer(ALICE, rig_key(BOB), 50 * TOKEN);
    owned_remember(&shop, true);
    services_warn(rig.client);
    assert_has(rig.notices, "`dsdn service renew shop` does it now");
    struct dsdn_row_renewal before = renewal();
    assert_int_equal(wake(), 1);
    const struct dsdn_row_renewal after = renewal();
    assert_true(after.review_ms <= after.vacant_ms + HOUR_MS && after.review_ms < before.review_ms);
    before.review_ms = after.review_ms;
    before.vacant_ms = after.vacant_ms;
    assert_memory_equal(&before, &after, sizeof before);
    assert_int_equal(wake(), 0);
    succeeds(owned_close(&shop, DSDN_OK));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_refilled_account_ends_the_sleep, set_up, tear_down)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
