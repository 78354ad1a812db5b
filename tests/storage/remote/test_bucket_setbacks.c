/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=dsdn_follow_status
   --wrap=submission_start
   --wrap=submission_poll --wrap=submission_end --wrap=dsdn_client_fetch --wrap=dsdn_client_push
   --wrap=dsdn_client_stop
   --wrap=dsdn_placement_plan */
/* What a space does when packs, nodes, coordinators or tokens are gone, and when its transfers overlap. */
#include "tests/storage/remote/bucket_rig.h"

#include "roles/storage/placement.h"

static bool no_nodes;

INSTEAD(uint32_t, dsdn_placement_plan,
        (const struct dsdn_state *s, uint64_t ms, uint32_t chunk, uint32_t want, struct dsdn_placement *plan))
{
    return no_nodes ? 0 : __real_dsdn_placement_plan(s, ms, chunk, want, plan);
}

static void a_pack_that_awaits_removal_counts_as_deleted(void **unused)
{
    (void)unused;
    store_a_pack();
    write_changes(pack_of(2, 100, 1), deletion_of(1));
    assert_true(!submit_changes(deletion_of(1)) && !sent_len);
    assert_int_equal(submit_changes(deletion_of(2)), 0);
    assert_sent("DeleteRequested DeleteRequested"); /* the pack and its container */
}

static void a_lease_that_has_ended_does_not_shorten_a_transaction(void **unused)
{
    (void)unused;
    unix_ms = end_of_a_lease_in_arrears();
    assert_int_equal(submit_changes(move_to(1)), 0);
    assert_int_equal(sent_bundle().valid_until, unix_ms + 300000);
}

static void rent_cannot_pay_the_gas_of_its_own_withdrawal(void **unused)
{
    uint64_t units = 0;
    (void)unused;
    store_a_file(400 * DAY);
    chain_set(&chain, "gas_price_min", 1);
    set_balance(1);
    assert_int_equal(remote_withdraw(remote, key_bytes(&chain, BOB), &units, &error), DSDN_E_INCOMPLETE);
}

static void a_renewal_needs_a_coordinator(void **unused)
{
    (void)unused;
    store_a_file(10 * DAY);
    remote_renew(remote);
    assert_true(remote_is_renewing(remote));
    coordinators.cnt = 0;
    assert_int_equal(renewal_after(0), 0);
    assert_int_equal(status_now().trouble.code, DSDN_E_USAGE);
}

static void an_invalid_transaction_is_no_lack_of_funds(void **unused)
{
    struct remote_change rival = pack_of(1, 200, 1);
    (void)unused;
    write_changes(pack_of(1, 100, 1));
    rival.content[0] ^= 1;
    assert_int_equal(submit_changes(rival), 0);
    assert_int_equal(include(), DSDN_E_IO);
}

static void each_result_reaches_its_own_push(void **unused)
{
    struct remote_push older, newer;
    uint8_t leaf[DSDN_LEAF_BYTES];
    struct remote_fetch fetch = {.bucket = bucket, .pack = 1, .leaf_cnt = 1, .bytes = leaf};
    (void)unused;
    store_a_pack();
    write_changes(pack_of(2, 100, 1), pack_of(3, 200, 1));
    calls->fetch(calls->self, &fetch);
    assert_int_equal(begin_push(&older, 2, 101), DSDN_E_IO);
    assert_int_equal(begin_push(&older, 2, 100), DSDN_E_AGAIN);
    assert_int_equal(begin_push(&newer, 3, 200), DSDN_E_AGAIN);
    assert_true(end_transfer(2, 0) && remote_turn(remote, ticks_ms));
    assert_true(!older.code && newer.code == DSDN_E_AGAIN && fetch.code == DSDN_E_AGAIN);
    calls->cancel_push(calls->self, &older);
    assert_true(end_transfer(3, 0) && remote_turn(remote, ticks_ms) && !newer.code);
    calls->cancel_fetch(calls->self, &fetch);
}

static void a_push_without_nodes_says_so(void **unused)
{
    static struct remote_push push;
    (void)unused;
    no_nodes = true;
    write_changes(pack_of(1, 100, 1));
    assert_int_equal(begin_push(&push, 1, 100), DSDN_E_AGAIN);
    assert_int_equal(transfer_cnt, 0);
    for (int round = 1; round < 7; round++) (void)remote_turn(remote, ticks_ms += 8000);
    no_nodes = false;
    assert_string_equal(push.error.message, "cannot store pack 0000000000000001: no node can take it now");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_pack_that_awaits_removal_counts_as_deleted, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_lease_that_has_ended_does_not_shorten_a_transaction, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(rent_cannot_pay_the_gas_of_its_own_withdrawal, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_renewal_needs_a_coordinator, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_invalid_transaction_is_no_lack_of_funds, set_up, tear_down),
        cmocka_unit_test_setup_teardown(each_result_reaches_its_own_push, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_push_without_nodes_says_so, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
