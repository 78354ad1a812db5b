/* Delegation: the worked example, every outcome, rounding, commission, the power limit and slashes. */
#include "tests/support/validators_util.h"

static const struct dsdn_row_delegation *delegation(struct chain *c, int person, int validator)
{
    return dsdn_delegation_of(chain_state(c), key_bytes(c, person), key_bytes(c, validator));
}

static uint64_t worth(struct chain *c, int person, int validator)
{
    return dsdn_delegation_value(chain_state(c), delegation(c, person, validator));
}

static void join(struct chain *c, int person, int validator, uint64_t units)
{
    gives(OK, delegate(c, person, validator, units));
    wait_ms(c, EPOCH);
}

/* Fees reach the only validator at the next epoch. */
static void reward(struct chain *c, uint64_t units)
{
    share_fees(c, units);
    wait_ms(c, EPOCH);
}

static void the_worked_example(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(50000), false, 1);
    gives(OK, commission(&c, V0, 1000));
    join(&c, ALICE, V0, 30000 * TOKEN);
    join(&c, BOB, V0, 20000 * TOKEN);
    reward(&c, 1000 * TOKEN + 1);
    assert_int_equal(pool(&c, V0)->bonded, 50450 * TOKEN);
    assert_int_equal(chain_balance(&c, V0), 550 * TOKEN + 1);
    assert_int_equal(worth(&c, ALICE, V0), 30270 * TOKEN);
    assert_int_equal(validator_row(&c, V0)->stake, 100450 * TOKEN);

    join(&c, CAROL, V0, 100 * TOKEN);
    assert_int_equal(delegation(&c, CAROL, V0)->shares, 9910802775);
    assert_int_equal(worth(&c, CAROL, V0), 100 * TOKEN - 1);
    gives(OK, undelegate(&c, BOB, V0, ALL));
    assert_int_equal(pool(&c, V0)->leaving, 20180 * TOKEN);
    assert_null(delegation(&c, BOB, V0));

    gives(OK, sign_twice(&c, V0, 1));
    assert_int_equal(chain_supply(&c)->treasury, (5000 + 3037 + 2018) * TOKEN);
    assert_int_equal(dsdn_evidence_at(chain_state(&c), 0)->slashed, (5000 + 3037 + 2018) * TOKEN);
    assert_int_equal(worth(&c, ALICE, V0), 27243 * TOKEN);
    wait_ms(&c, UNBONDING - 1);
    assert_int_equal(chain_balance(&c, BOB), 980000 * TOKEN);
    wait_ms(&c, 1);
    assert_int_equal(chain_balance(&c, BOB), (980000 + 18162) * TOKEN);
    chain_close(&c);
}

static void delegating_is_refused(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(50000, 50000, 50000, 50000, 50000, 50000, 50000, 50000, 50000, 50000, 50000), false, 1);
    gives(NO(ASSET_UNKNOWN), chain_event(&c, ALICE, dsdn_EVENT_delegated, &(struct dsdn_ev_delegated){key_bytes(&c, V0), {1, TOKEN}}));
    gives(NO(AMOUNT_ZERO), delegate(&c, ALICE, V0, 0));
    gives(NO(VALIDATOR_UNKNOWN), delegate(&c, ALICE, BOB, 100 * TOKEN));
    gives(NO(DELEGATION_TOO_SMALL), delegate(&c, ALICE, V0, 100 * TOKEN - 1));
    gives(NO(BALANCE_TOO_LOW), delegate(&c, V1, V0, 100 * TOKEN));
    for (int i = 0; i < 10; i++) gives(OK, delegate(&c, ALICE, V0 + i, 100 * TOKEN));
    gives(NO(DELEGATIONS_TOO_MANY), delegate(&c, ALICE, V0 + 10, 100 * TOKEN));
    gives(OK, delegate(&c, ALICE, V0, 100 * TOKEN));
    gives(OK, undelegate(&c, ALICE, V1, ALL));
    gives(OK, delegate(&c, ALICE, V0 + 10, 100 * TOKEN));
    chain_set(&c, "power_max_bps", 10000);
    gives(DSDN_RESULT(LIMIT), delegate(&c, BOB, V1, (UINT64_C(1) << 57) + 1));
    chain_close(&c);
}

static void rows_are_paid_for_and_vesting_tokens_stay(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(50000), false, 1);
    chain_set(&c, "row_fee", 7);
    struct dsdn_row_account *bob = dsdn_account_edit(chain_state(&c), dsdn_account_find(chain_state(&c), key_bytes(&c, BOB)));
    bob->vest_total = 999900 * TOKEN - 14;
    bob->vest_start = T0;
    bob->vest_cliff_s = bob->vest_len_s = 1000;
    gives(NO(BALANCE_TOO_LOW), delegate(&c, BOB, V0, 100 * TOKEN + 1));
    gives(OK, delegate(&c, BOB, V0, 100 * TOKEN));
    assert_int_equal(chain_supply(&c)->treasury, 14); /* a pool and a delegation */
    gives(OK, delegate(&c, ALICE, V0, 100 * TOKEN));
    gives(OK, delegate(&c, ALICE, V0, 100 * TOKEN));
    wait_ms(&c, EPOCH);
    gives(OK, undelegate(&c, BOB, V0, ALL)); /* with nothing to spend */
    assert_int_equal(chain_supply(&c)->treasury, 21);
    chain_close(&c);
}

static void pending_units_have_no_power_reward_or_risk(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(100000), true, 1);
    gives(OK, delegate(&c, ALICE, V0, 300 * TOKEN));
    assert_int_equal(delegation(&c, ALICE, V0)->created_height, 100);
    wait_ms(&c, EPOCH - 1);
    gives(OK, delegate(&c, ALICE, V0, 200 * TOKEN)); /* all 500 wait again */
    share_fees(&c, TOKEN);
    assert_int_equal(slash(&c, V0, 1000), 10000 * TOKEN);
    wait_ms(&c, EPOCH - 1);
    assert_int_equal(chain_balance(&c, V0), TOKEN);
    assert_int_equal(validator_row(&c, V0)->stake, 90000 * TOKEN);
    gives(OK, undelegate(&c, ALICE, V0, 100 * TOKEN));
    assert_int_equal(chain_balance(&c, ALICE), 999600 * TOKEN);
    wait_ms(&c, 1);
    assert_int_equal(worth(&c, ALICE, V0), 400 * TOKEN);
    wait_ms(&c, EPOCH);
    assert_int_equal(validator_row(&c, V0)->stake, 90400 * TOKEN);

    gives(OK, delegate(&c, BOB, V0, 100 * TOKEN));
    gives(OK, undelegate(&c, BOB, V0, 100 * TOKEN));
    assert_int_equal(chain_balance(&c, BOB), 1000000 * TOKEN);
    assert_int_equal(chain_state(&c)->tables[dsdn_sys_TABLE_deadline].live_cnt, 0);
    chain_close(&c);
}

static void undelegating(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(50000), false, 1);
    gives(NO(DELEGATION_UNKNOWN), undelegate(&c, ALICE, V0, 1));
    join(&c, ALICE, V0, 1000 * TOKEN);
    gives(NO(ASSET_UNKNOWN), chain_event(&c, ALICE, dsdn_EVENT_undelegated, &(struct dsdn_ev_undelegated){key_bytes(&c, V0), {1, 1}}));
    gives(NO(AMOUNT_ZERO), undelegate(&c, ALICE, V0, 0));
    gives(NO(DELEGATION_TOO_LOW), undelegate(&c, ALICE, V0, 1000 * TOKEN + 1));
    gives(NO(DELEGATION_TOO_SMALL), undelegate(&c, ALICE, V0, 900 * TOKEN + 1));
    gives(OK, delegate(&c, ALICE, V0, 100 * TOKEN));
    gives(OK, undelegate(&c, ALICE, V0, 101 * TOKEN)); /* the pending ones first */
    assert_int_equal(chain_balance(&c, ALICE), 999000 * TOKEN);
    assert_int_equal(pool(&c, V0)->leaving, TOKEN);
    for (int i = 1; i < DSDN_UNDELEGATIONS_MAX; i++) {
        c.time_ms++;
        gives(OK, undelegate(&c, ALICE, V0, TOKEN));
    }
    gives(OK, undelegate(&c, ALICE, V0, TOKEN)); /* due at the same time as the last */
    c.time_ms++;
    gives(DSDN_RESULT(LIMIT), undelegate(&c, ALICE, V0, TOKEN));
    wait_ms(&c, UNBONDING);
    assert_int_equal(chain_balance(&c, ALICE), 999017 * TOKEN);
    assert_int_equal(validator_row(&c, V0)->stake, 50983 * TOKEN);
    assert_int_equal(delegation(&c, ALICE, V0)->deposited, 1100 * TOKEN);
    assert_int_equal(delegation(&c, ALICE, V0)->withdrawn, 117 * TOKEN);
    chain_close(&c);
}

static void a_dear_share_costs_a_newcomer_nothing(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(1), false, 1);
    chain_set(&c, "stake_min_validator", 1);
    join(&c, ALICE, V0, 100 * TOKEN);
    for (int round = 0; round < 3; round++) { /* ALICE makes a share worth a thousand times as much, and takes the gain out */
        reward(&c, 100000 * TOKEN);
        gives(OK, undelegate(&c, ALICE, V0, worth(&c, ALICE, V0) - 150 * TOKEN));
    }
    assert_in_range(pool(&c, V0)->bonded_shares, 2, 100);
    join(&c, BOB, V0, 100 * TOKEN);
    assert_true(chain_balance(&c, BOB) > 999900 * TOKEN);
    assert_in_range(chain_balance(&c, BOB) + worth(&c, BOB, V0), 1000000 * TOKEN - 1, 1000000 * TOKEN);
    chain_close(&c);
}

static void a_pot_survives_a_total_slash(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(50000), false, 1);
    chain_set(&c, "slash_burn_bps", 2500);
    join(&c, ALICE, V0, 6400 * TOKEN);
    uint64_t issued = chain_supply(&c)->issued;
    assert_int_equal(slash(&c, V0, 10000), 56300 * TOKEN);
    assert_int_equal(pool(&c, V0)->bonded, 100 * TOKEN);
    assert_int_equal(chain_supply(&c)->treasury, 42225 * TOKEN);
    assert_int_equal(chain_supply(&c)->issued, issued - 14075 * TOKEN);
    assert_int_equal(slash(&c, V0, 10000), 0);
    gives(OK, top_up(&c, V0, 50000 * TOKEN));
    gives(NO(POOL_DEPLETED), delegate(&c, BOB, V0, 100 * TOKEN));
    gives(OK, undelegate(&c, ALICE, V0, ALL));
    join(&c, BOB, V0, 100 * TOKEN);
    assert_int_equal(delegation(&c, BOB, V0)->shares, 100 * TOKEN);
    chain_close(&c);
}

static void delegators_outlast_their_validator(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(50000, 50000), false, 1);
    join(&c, ALICE, V0, 60000 * TOKEN);
    wait_ms(&c, EPOCH / 2);
    gives(OK, delegate(&c, BOB, V0, 100 * TOKEN));
    gives(OK, chain_withdraw(&c, V0, key_bytes(&c, V0), 1)); /* delegations do not count toward the minimum */
    wait_ms(&c, EPOCH / 2);
    assert_null(validator_row(&c, V0));
    wait_ms(&c, EPOCH / 2);
    assert_null(delegation(&c, BOB, V0));
    assert_int_equal(chain_balance(&c, BOB), 1000000 * TOKEN);
    gives(NO(VALIDATOR_UNKNOWN), commission(&c, V0, 1));
    gives(OK, undelegate(&c, ALICE, V0, ALL));
    wait_ms(&c, UNBONDING);
    assert_int_equal(chain_balance(&c, ALICE), 1000000 * TOKEN);
    assert_int_equal(chain_supply(&c)->delegated, 0);
    chain_close(&c);
}

static void a_double_signature_closes_the_key_and_costs_delegators_once(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(100000, 50000), false, 1);
    join(&c, ALICE, V0, 1000 * TOKEN);
    gives(OK, sign_twice(&c, V0, 1));
    assert_int_equal(validator_row(&c, V0)->status, DSDN_VALIDATOR_JAILED);
    gives(OK, sign_twice(&c, V0, 2));
    assert_int_equal(own_stake(&c, V0), 81000 * TOKEN);
    assert_int_equal(worth(&c, ALICE, V0), 900 * TOKEN);
    gives(NO(VALIDATOR_CLOSED), delegate(&c, BOB, V0, 100 * TOKEN));
    gives(NO(VALIDATOR_CLOSED), commission(&c, V0, 1));
    gives(NO(VALIDATOR_CLOSED), unjail(&c, V0, UINT64_MAX));
    gives(NO(VALIDATOR_CLOSED), top_up(&c, V0, 1));
    wait_ms(&c, EPOCH);
    assert_null(validator_row(&c, V0));
    gives(OK, chain_withdraw(&c, V0, key_bytes(&c, V0), 81000 * TOKEN));
    assert_int_equal(chain_supply(&c)->unbonding, 81000 * TOKEN);
    chain_close(&c);
}

static void a_former_validator_cannot_harm_its_delegators(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(50000, 50000), false, 1);
    join(&c, ALICE, V0, 1000 * TOKEN);
    join(&c, ALICE, V1, 1000 * TOKEN);
    gives(OK, chain_withdraw(&c, V0, key_bytes(&c, V0), 49999 * TOKEN));
    wait_ms(&c, UNBONDING);
    gives(OK, chain_withdraw(&c, V1, key_bytes(&c, V1), 49999 * TOKEN));
    gives(OK, sign_twice(&c, V0, 1));
    gives(OK, sign_twice(&c, V1, 1));
    assert_int_equal(worth(&c, ALICE, V0), 1000 * TOKEN);
    assert_int_equal(worth(&c, ALICE, V1), 900 * TOKEN); /* its withdrawal was still at risk */
    chain_close(&c);
}

static void the_power_limit(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(50000, 80000, 80000, 80000, 80000), false, 1);
    gives(OK, delegate(&c, BOB, V0, 900000 * TOKEN)); /* five validators have no limit */
    gives(OK, undelegate(&c, BOB, V0, ALL));
    gives(OK, top_up(&c, V5, 80000 * TOKEN));
    wait_ms(&c, EPOCH);
    gives(NO(POWER_TOO_HIGH), delegate(&c, BOB, V0, 50000 * TOKEN + 1));
    gives(NO(POWER_TOO_HIGH), top_up(&c, V0, 50000 * TOKEN + 1));
    gives(OK, delegate(&c, BOB, V0, 50000 * TOKEN)); /* 100,000 of 500,000 */
    gives(NO(POWER_TOO_HIGH), top_up(&c, V0, 1));

    slash(&c, V0, 100); /* a delegator takes the room that this leaves */
    gives(OK, delegate(&c, CAROL, V0, 500 * TOKEN));
    gives(NO(POWER_TOO_HIGH), top_up(&c, V0, 500 * TOKEN + 1));
    gives(OK, top_up(&c, V0, 500 * TOKEN));
    chain_close(&c);
}

static void commission_rises_slowly(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(50000), false, 1);
    chain_set(&c, "commission_notice_ms", 7000);
    gives(NO(VALIDATOR_UNKNOWN), commission(&c, ALICE, 1));
    gives(DSDN_RESULT(NO_EFFECT), commission(&c, V0, 0));
    chain_set(&c, "row_fee", 1);
    gives(NO(BALANCE_TOO_LOW), commission(&c, V0, 500));
    chain_set(&c, "row_fee", 0);
    gives(OK, commission(&c, V0, 500)); /* nobody has delegated yet */
    gives(OK, delegate(&c, ALICE, V0, 100 * TOKEN));
    gives(NO(COMMISSION_STEP), commission(&c, V0, 601));
    gives(OK, commission(&c, V0, 600));
    gives(DSDN_RESULT(NO_EFFECT), commission(&c, V0, 600));
    gives(NO(COMMISSION_PENDING), commission(&c, V0, 550));
    wait_ms(&c, 6999);
    assert_int_equal(pool(&c, V0)->commission, 500);
    wait_ms(&c, 1);
    assert_int_equal(pool(&c, V0)->commission, 600);

    gives(OK, commission(&c, V0, 700));
    wait_ms(&c, 6000);
    gives(OK, commission(&c, V0, 100)); /* cancels the rise, whose deadline must not serve the next one */
    gives(OK, commission(&c, V0, 200));
    wait_ms(&c, 6999);
    assert_int_equal(pool(&c, V0)->commission, 100);
    gives(OK, commission(&c, V0, 100));
    wait_ms(&c, 1);
    assert_int_equal(pool(&c, V0)->commission, 100);
    chain_close(&c);
}

static dsdn_outcome describe(struct chain *c, int person, const char *name, const char *website)
{
    const struct dsdn_ev_validator_metadata_updated e = {.name = {(const uint8_t *)name, strlen(name)},
                                                         .website = {(const uint8_t *)website, strlen(website)}};
    return chain_event(c, person, dsdn_EVENT_validator_metadata_updated, &e);
}

static void assert_name(struct chain *c, int person, const char *name)
{
    struct dsdn_view view = dsdn_validator_name(chain_state(c), key_bytes(c, person));
    assert_int_equal(view.len, strlen(name));
    assert_memory_equal(view.bytes, name, view.len);
}

static void metadata(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(50000), false, 1);
    gives(NO(VALIDATOR_UNKNOWN), describe(&c, ALICE, "Alice", ""));
    gives(DSDN_RESULT(NO_EFFECT), describe(&c, V0, "", ""));
    chain_set(&c, "row_fee", 1);
    gives(NO(BALANCE_TOO_LOW), describe(&c, V0, "Merapi", ""));
    gives(OK, chain_transfer(&c, ALICE, key_bytes(&c, V0), 1));
    gives(OK, describe(&c, V0, "Merapi", ""));
    assert_name(&c, V0, "Merapi");
    gives(DSDN_RESULT(NO_EFFECT), describe(&c, V0, "Merapi", ""));
    gives(OK, describe(&c, V0, "", "https://example.org"));
    assert_name(&c, V0, "genesis");
    assert_name(&c, ALICE, "");
    chain_close(&c);
}

static void the_supply_check_finds_wrong_shares(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(50000, 50000), false, 1);
    join(&c, ALICE, V0, 100 * TOKEN);
    join(&c, ALICE, V1, 200 * TOKEN);
    gives(OK, undelegate(&c, ALICE, V1, TOKEN));
    struct dsdn_state *s = chain_state(&c);
    struct dsdn_row_delegation_pool *first = dsdn_delegation_pool_edit(s, 0), *second = dsdn_delegation_pool_edit(s, 1);
    uint64_t *columns[] = {&first->bonded,     &first->bonded_shares,   &first->pending,
                           &first->delegators, &second->leaving_shares, &dsdn_supply_edit(s, 0)->delegated};
    for (size_t i = 0; i < sizeof columns / sizeof *columns; i++) {
        ++*columns[i];
        assert_false(dsdn_supply_sound(s));
        --*columns[i];
    }
    assert_true(dsdn_supply_sound(s));
    first->bonded_shares++, second->bonded_shares--;
    assert_false(dsdn_supply_sound(s));
    chain_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_worked_example),
        cmocka_unit_test(delegating_is_refused),
        cmocka_unit_test(rows_are_paid_for_and_vesting_tokens_stay),
        cmocka_unit_test(pending_units_have_no_power_reward_or_risk),
        cmocka_unit_test(undelegating),
        cmocka_unit_test(a_dear_share_costs_a_newcomer_nothing),
        cmocka_unit_test(a_pot_survives_a_total_slash),
        cmocka_unit_test(delegators_outlast_their_validator),
        cmocka_unit_test(a_double_signature_closes_the_key_and_costs_delegators_once),
        cmocka_unit_test(a_former_validator_cannot_harm_its_delegators),
        cmocka_unit_test(the_power_limit),
        cmocka_unit_test(commission_rises_slowly),
        cmocka_unit_test(metadata),
        cmocka_unit_test(the_supply_check_finds_wrong_shares),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
