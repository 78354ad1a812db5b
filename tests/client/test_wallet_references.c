/* link: dsdn_wallet --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply
 --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up --wrap=follower_turn
 --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
 --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=wallet_trace */
/* A payment with a reference counts once, whichever home sends it (client/wallet/recall.h). */
#include "tests/client/wallet_rig.h"

static void lose_records(void)
{
    const struct path dir = sub(&rig.home, "wallet");
    char moved[sizeof dir.text + 16];
    static unsigned cnt;
    (void)snprintf(moved, sizeof moved, "%s.%u", dir.text, cnt++);
    assert_true(rename(dir.text, moved) == 0 || errno == ENOENT);
}

static void the_log_remembers_a_payment_for_any_home(void **unused)
{
    static const char *const amounts[] = {"1", "2usd", "all"};
    char stranger[65];
    (void)unused;
    memcpy(stranger, hex_of(rig_key(WORKER + 1), 64), sizeof stranger);
    for (size_t i = 0; i < 3; i++) {
        struct wallet_request r = {PREVIEW_PAY, stranger, amounts[i], .reference = amounts[i]};
        rig_set_token_price(50000000);
        succeeds(send_request(r));
        assert_int_equal(chain_balance(&chain, BOB), preview.after);
        const struct id id = signed_id();
        const uint64_t left = preview.after;
        lose_records();
        succeeds(send_request(r));
        assert_has(printed.json.bytes, "\"repeated\":true");
        assert_has(printed.text, id.text);
        r.value = "3usd";
        fails(USAGE, "another recipient or amount", send_request(r));
        fails(USAGE, "another recipient or amount", pay(CAROL, amounts[i], amounts[i]));
        assert_int_equal(chain_balance(&chain, BOB), left);
    }
}

static void only_a_memo_is_published_as_a_plain_hash(void **unused)
{
    uint8_t plain[32];
    char carol[65];
    (void)unused;
    dsdn_sha256("order 7", 7, plain);
    pay_in_vain(CAROL, "1", "order 7");
    assert_null(memmem(rig.held->bytes, rig.held->len, plain, 32));
    rig_drop();
    rig.stalled = true;
    memcpy(carol, hex_of(rig_key(CAROL), 64), sizeof carol);
    fails(INCOMPLETE, "may still be applied",
          send_request((struct wallet_request){PREVIEW_PAY, carol, "1", .memo = "order 7"}));
    assert_non_null(memmem(rig.held->bytes, rig.held->len, plain, 32));
    assert_int_equal(count_records(BOB, chain.log.genesis.hash, T0 + 99 * DAY_MS), 0);
}

static void a_rejection_uses_up_a_reference(void **unused)
{
    (void)unused;
    rig.meanwhile = bob_spends_most_of_it_elsewhere;
    fails(AUTHORITY, "rejected it: BALANCE_TOO_LOW", pay(CAROL, "20", "order 7"));
    rig_transfer(ALICE, rig_key(BOB), 50 * TOKEN);
    lose_records();
    fails(AUTHORITY, "BALANCE_TOO_LOW", pay(CAROL, "20", "order 7"));
    assert_has(printed.json.bytes, "\"repeated\":true");
    assert_int_equal(tokens_received(CAROL), 0);
}

static void a_payment_with_a_reference_is_signed_again_if_it_loses_its_nonce(void **unused)
{
    (void)unused;
    rig.meanwhile = bob_uses_his_nonce_elsewhere;
    succeeds(pay(CAROL, "1", "order 7"));
    assert_has(printed.json.bytes, "\"repeated\":false");
    assert_int_equal(tokens_received(CAROL), 1);
}

static void two_homes_that_pay_at_once_pay_once(void **unused)
{
    (void)unused;
    pay_in_vain(DAVE, "1", NULL); /* so that the two have different nonces */
    const struct id id = pay_in_vain(CAROL, "1", "order 7");
    lose_records();
    succeeds(pay(CAROL, "1", "order 7"));
    assert_has(printed.json.bytes, "\"repeated\":true");
    assert_has(printed.text, id.text);

    pay_in_vain(CAROL, "2", "order 8");
    fails(USAGE, "another recipient or amount", pay(DAVE, "2", "order 8"));
    assert_true(tokens_received(CAROL) == 3 && tokens_received(DAVE) == 1);
    succeeds(pay(DAVE, "1", "order 9"));
    assert_int_equal(nonce_of(BOB), 4);
}

static void without_history_the_digest_tells_a_repetition(void **unused)
{
    char stranger[65];
    (void)unused;
    memcpy(stranger, hex_of(rig_key(WORKER + 1), 64), sizeof stranger);
    struct wallet_request r = {PREVIEW_PAY, stranger, "200", .reference = "order 7"};
    succeeds(send_request(r));
    lose_records();
    pruned = true;
    succeeds(send_request(r));
    r.value = "201";
    fails(INCOMPLETE, "cannot be compared", send_request(r));
    pruned = false;
    assert_int_equal(nonce_of(BOB), 1);
}

static void records_of_protocol_7_still_count(void **unused)
{
    (void)unused;
    succeeds(pay(CAROL, "1", "order 7"));
    pay_in_vain(CAROL, "2", "order 8");
    dsdn_sys_head_edit(rig_state(), 0)->version = DSDN_PROTOCOL_NEWEST;
    succeeds(pay(CAROL, "1", "order 7"));
    succeeds(pay(CAROL, "2", "order 8"));
    assert_has(printed.json.bytes, "\"repeated\":true");
    assert_int_equal(tokens_received(CAROL), 3);
}

static void a_new_home_of_a_used_key_is_refused_where_the_log_forgets(void **unused)
{
    (void)unused;
    succeeds(wallet_check_home(rig.client, no_error()));
    bob_uses_his_nonce_elsewhere();
    for (int i = 0; i < 2; i++) fails(USAGE, "this one is new", wallet_check_home(rig.client, no_error()));
    assert_int_equal(mkdir(sub(&rig.home, "wallet").text, 0700), 0);
    succeeds(wallet_check_home(rig.client, no_error()));
}

static void a_home_takes_both_unicode_forms_for_one_reference(void **unused)
{
    (void)unused;
    succeeds(pay(CAROL, "1", "caf\u00e9"));
    succeeds(pay(CAROL, "1", "cafe\u0301"));
    assert_int_equal(tokens_received(CAROL), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_log_remembers_a_payment_for_any_home),
        TEST(only_a_memo_is_published_as_a_plain_hash),
        TEST(a_rejection_uses_up_a_reference),
        TEST(a_payment_with_a_reference_is_signed_again_if_it_loses_its_nonce),
        TEST(two_homes_that_pay_at_once_pay_once),
        TEST(without_history_the_digest_tells_a_repetition),
        TEST_7(records_of_protocol_7_still_count),
        TEST_7(a_new_home_of_a_used_key_is_refused_where_the_log_forgets),
        TEST(a_home_takes_both_unicode_forms_for_one_reference),
        TEST_7(a_home_takes_both_unicode_forms_for_one_reference),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
