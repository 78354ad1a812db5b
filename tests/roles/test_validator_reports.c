/* Validator reports: windows, pay, medians, jail, and what a sequencer can do with the clock. */
#include "tests/support/random.h"
#include "tests/support/validators_util.h"

#include "roles/duty/duty.h"
#include "roles/economy/queries.h"
#include "sinks/validator/release.h"
#include "sinks/validator/report.h"

#define BIT(validator) (1u << (validator))

static void open_reporting(struct chain *c, const uint64_t *stakes, bool primary)
{
    validators_open(c, stakes, primary, 1);
    chain_set(c, "duty_ms", WINDOW);
    chain_set(c, "uptime_min_bps", 7500);
    chain_set(c, "slash_first_bps", 500);
    chain_set(c, "slash_second_bps", 1000);
    chain_set(c, "slash_third_bps", 10000);
}

/* Ten tokens for every 5 seconds. */
static void issue(struct chain *c)
{
    chain_set(c, "issue_model", 1);
    chain_set(c, "reward_pool", 1000000 * TOKEN);
    chain_set(c, "reward_years", 0);
}

static const struct dsdn_row_duty_window *window(struct chain *c)
{
    return dsdn_duty_window_at(chain_state(c), dsdn_duty_window_find(chain_state(c), "\0"));
}

static uint64_t current(struct chain *c)
{
    return dsdn_window_end(chain_state(c), reading(c));
}

/* These validators report in each of cnt windows. */
static void pass_windows(struct chain *c, uint32_t reporters, int cnt)
{
    bool unchecked = c->unchecked;
    c->unchecked = true;
    while (cnt--) {
        struct dsdn_ev_validator_reported e = report_for(current(c));
        for (int v = V0; v < PEOPLE; v++)
            if (reporters & BIT(v)) chain_add(c, v, dsdn_EVENT_validator_reported, &e);
        chain_apply(c);
        wait_ms(c, e.window_end - reading(c));
    }
    c->unchecked = unchecked;
}

static void add_forced_report(struct chain *c, int validator, uint64_t window_end)
{
    struct dsdn_ev_validator_reported e = report_for(window_end);
    log_bundle(&c->log, DSDN_BUNDLE_DIRECT, &c->keys[validator], ++c->nonces[validator], 0);
    log_event(&c->log, dsdn_EVENT_validator_reported, 1, &e);
    log_end(&c->log);
}

static void a_report_counts_once(void **unused)
{
    (void)unused;
    struct chain c;
    validators_open(&c, STAKES(100000, 100000), false, 1);
    gives(NO(REPORTS_OFF), report(&c, V0, T0 + WINDOW));
    chain_set(&c, "duty_ms", WINDOW);
    gives(NO(VALIDATOR_INACTIVE), report(&c, ALICE, T0 + WINDOW));
    gives(OK, top_up(&c, V2, 50000 * TOKEN));
    gives(NO(VALIDATOR_INACTIVE), report(&c, V2, T0 + WINDOW));
    gives(NO(REPORT_WINDOW), report(&c, V0, 0));
    gives(NO(REPORT_WINDOW), report(&c, V0, T0)); /* nobody is paid for the past */
    gives(OK, report(&c, V0, T0 + WINDOW));
    gives(DSDN_RESULT(NO_EFFECT), report(&c, V0, T0 + WINDOW));
    gives(DSDN_RESULT(NO_EFFECT), report(&c, V0, UINT64_MAX));
    gives(NO(REPORT_WINDOW), report(&c, V1, T0));
    gives(OK, report(&c, V1, UINT64_MAX));
    assert_int_equal(standing(&c, V1)->window_end, T0 + WINDOW);
    assert_int_equal(standing(&c, V1)->root[0], 7);
    wait_ms(&c, WINDOW);
    gives(NO(REPORT_WINDOW), report(&c, V0, T0 + WINDOW));
    assert_int_equal(window(&c)->counted, 1);
    wait_ms(&c, EPOCH);
    assert_int_equal(chain_state(&c)->tables[dsdn_sys_TABLE_deadline].live_cnt, 0); /* an idle network stays idle */
    chain_close(&c);
}

static void reporters_are_paid_by_power(void **unused)
{
    (void)unused;
    struct chain c;
    open_reporting(&c, STAKES(100000, 100000, 100000), true);
    issue(&c);
    share_fees(&c, 100);
    pass_windows(&c, BIT(V0) | BIT(V1), 1);
    assert_int_equal(chain_balance(&c, V0), 66666666 + 33);
    assert_int_equal(standing(&c, V1)->earned, 66666666 + 33);
    assert_int_equal(chain_balance(&c, V2), 0);
    assert_int_equal(chain_supply(&c)->minted, 2 * 66666666);
    assert_int_equal(chain_supply(&c)->shared, 34);
    assert_int_equal(standing(&c, V2)->misses, 1);

    wait_ms(&c, EPOCH);
    assert_int_equal(chain_supply(&c)->shared, 34); /* the epoch does not pay it */
    gives(OK, commission(&c, V0, 1000));
    gives(OK, delegate(&c, ALICE, V0, 100000 * TOKEN));
    wait_ms(&c, EPOCH);
    wait_ms(&c, EPOCH);
    pass_windows(&c, BIT(V0) | BIT(V1), 1);
    assert_int_equal(pool(&c, V0)->bonded, 100000 * TOKEN + 45000007); /* 90 % of half of 100,000,017 */
    wait_ms(&c, EPOCH);
    assert_int_equal(validator_row(&c, V0)->stake, 200000 * TOKEN + 45000007);
    chain_close(&c);
}

static void half_of_the_power_is_not_enough(void **unused)
{
    (void)unused;
    struct chain c;
    open_reporting(&c, STAKES(100000, 100000), true);
    issue(&c);
    pass_windows(&c, BIT(V0), 20);
    assert_int_equal(window(&c)->voided, 20);
    assert_int_equal(chain_supply(&c)->minted, 0);
    assert_null(standing(&c, V1));
    chain_close(&c);
}

static void return_from_jail(struct chain *c, int validator)
{
    gives(OK, chain_transfer(c, ALICE, key_bytes(c, validator), 1000 * TOKEN));
    gives(OK, unjail(c, validator, 1000 * TOKEN));
    wait_ms(c, EPOCH - c->time_ms % EPOCH);
    assert_int_equal(validator_row(c, validator)->status, DSDN_VALIDATOR_ACTIVE);
}

static void three_offences(void **unused)
{
    (void)unused;
    struct chain c;
    open_reporting(&c, STAKES(200000, 100000), true);
    gives(OK, delegate(&c, BOB, V1, 1000 * TOKEN));
    wait_ms(&c, EPOCH);
    pass_windows(&c, BIT(V0), 16);
    assert_int_equal(validator_row(&c, V1)->status, DSDN_VALIDATOR_ACTIVE);
    pass_windows(&c, BIT(V0), 1);
    assert_int_equal(validator_row(&c, V1)->status, DSDN_VALIDATOR_JAILED);
    assert_int_equal(own_stake(&c, V1), 95000 * TOKEN);
    assert_int_equal(pool(&c, V1)->bonded, 995 * TOKEN);
    assert_int_equal(standing(&c, V1)->misses, 0);
    gives(NO(VALIDATOR_JAILED), report(&c, V1, current(&c)));
    gives(NO(VALIDATOR_JAILED), delegate(&c, BOB, V1, 100 * TOKEN));
    pass_windows(&c, BIT(V0), 20); /* a long absence is one offence */
    assert_int_equal(validator_row(&c, V1)->status, DSDN_VALIDATOR_JAILED);
    assert_int_equal(standing(&c, V1)->missed, 17);

    return_from_jail(&c, V1);
    pass_windows(&c, BIT(V0), 17);
    assert_int_equal(own_stake(&c, V1), 85500 * TOKEN);
    return_from_jail(&c, V1);
    pass_windows(&c, BIT(V0), 17);
    assert_int_equal(own_stake(&c, V1), 0);
    assert_int_equal(pool(&c, V1)->bonded, 98507487500);
    gives(NO(VALIDATOR_CLOSED), report(&c, V1, current(&c)));
    gives(NO(VALIDATOR_CLOSED), unjail(&c, V1, UINT64_MAX));
    chain_close(&c);
}

static void old_offences_and_misses_lapse(void **unused)
{
    (void)unused;
    struct chain c;
    open_reporting(&c, STAKES(200000, 100000), true);
    chain_set(&c, "fault_window_ms", 30 * WINDOW);
    for (int i = 0; i < 20; i++) { /* exactly 75 % */
        pass_windows(&c, BIT(V0), 1);
        pass_windows(&c, BIT(V0) | BIT(V1), 3);
    }
    pass_windows(&c, BIT(V0), 1);
    assert_int_equal(standing(&c, V1)->jailings, 0);
    pass_windows(&c, BIT(V0), 1);
    assert_int_equal(standing(&c, V1)->jailings, 1);
    for (int i = 0; i < 2; i++) { /* the third is too long after the first */
        return_from_jail(&c, V1);
        pass_windows(&c, BIT(V0), 17);
        assert_int_equal(standing(&c, V1)->offences, 2);
    }
    assert_int_equal(standing(&c, V1)->jailings, 3);
    chain_close(&c);
}

/* Otherwise a sequencer that drops the reports of a validator without a funded DA account could take its whole stake. */
static void the_program_does_not_risk_a_third_offence(void **unused)
{
    (void)unused;
    struct chain c;
    struct dsdn_duty duty;
    open_reporting(&c, STAKES(200000, 100000), true);
    chain_set(&c, "jail_ms", WINDOW);
    chain_set(&c, "fault_window_ms", 60 * WINDOW);
    pass_windows(&c, BIT(V0), 18);
    assert_true(dsdn_release_due(chain_state(&c), key_bytes(&c, V1), 0, &duty, &(uint64_t){0}));
    return_from_jail(&c, V1);
    pass_windows(&c, BIT(V0), 18);
    assert_int_equal(standing(&c, V1)->offences, 2);
    wait_ms(&c, standing(&c, V1)->earlier_offence_ms + 60 * WINDOW - c.time_ms);
    assert_false(dsdn_release_due(chain_state(&c), key_bytes(&c, V1), 0, &duty, &(uint64_t){0}));
    wait_ms(&c, 1);
    assert_true(dsdn_release_due(chain_state(&c), key_bytes(&c, V1), 0, &duty, &(uint64_t){0}));
    chain_close(&c);
}

static void leaving_jail(void **unused)
{
    (void)unused;
    struct chain c;
    open_reporting(&c, STAKES(300000, 100000, 100000), true);
    chain_set(&c, "jail_ms", 5 * EPOCH);
    gives(NO(VALIDATOR_NOT_JAILED), unjail(&c, V1, 0));
    pass_windows(&c, BIT(V0), 17);
    uint64_t free_at = c.time_ms + 5 * EPOCH;
    chain_set(&c, "slash_burn_bps", 10000);
    gives(NO(ASSET_UNKNOWN), chain_event(&c, V1, dsdn_EVENT_unjail_requested, &(struct dsdn_ev_unjail_requested){{1, 0}}));
    gives(NO(FEE_ABOVE_MAX), unjail(&c, V1, 1000 * TOKEN - 1));
    gives(NO(BALANCE_TOO_LOW), unjail(&c, V1, 1000 * TOKEN));
    return_from_jail(&c, V1);
    assert_int_equal(chain_supply(&c)->burned, 1000 * TOKEN);

    gives(OK, chain_withdraw(&c, V2, key_bytes(&c, V2), 50000 * TOKEN));
    assert_int_equal(chain_supply(&c)->unbonding, 45000 * TOKEN);
    assert_int_equal(chain_supply(&c)->burned, 6000 * TOKEN);
    wait_ms(&c, EPOCH);
    assert_null(validator_row(&c, V2));
    gives(OK, top_up(&c, V2, 5000 * TOKEN)); /* staking again is no way out */
    wait_ms(&c, free_at - 1 - c.time_ms);
    assert_int_equal(validator_row(&c, V2)->status, DSDN_VALIDATOR_JAILED);
    gives(NO(FEE_ABOVE_MAX), unjail(&c, V2, 0));
    wait_ms(&c, 1);
    gives(OK, unjail(&c, V2, 0));
    assert_int_equal(validator_row(&c, V2)->status, DSDN_VALIDATOR_CANDIDATE);
    chain_close(&c);
}

static void a_candidate_takes_the_place_of_a_jailed_validator(void **unused)
{
    (void)unused;
    struct chain c;
    open_reporting(&c, STAKES(200000, 100000), true);
    chain_set(&c, "max_validators", 2);
    gives(OK, top_up(&c, V2, 50000 * TOKEN));
    pass_windows(&c, BIT(V0), 17);
    wait_ms(&c, 3 * WINDOW + 1); /* the epoch runs just after a window began */
    assert_int_equal(validator_row(&c, V2)->status, DSDN_VALIDATOR_ACTIVE);
    pass_windows(&c, BIT(V0), 1);
    assert_null(standing(&c, V2));
    gives(OK, chain_withdraw(&c, V2, key_bytes(&c, V2), 50000 * TOKEN)); /* active to the end of the epoch, without a stake */
    chain_set(&c, "uptime_min_bps", 9000);
    pass_windows(&c, BIT(V0), 7);
    assert_int_equal(standing(&c, V2)->jailings, 1);
    assert_int_equal(chain_supply(&c)->unbonding, 47500 * TOKEN);
    chain_close(&c);
}

static void nobody_is_jailed_without_a_primary(void **unused)
{
    (void)unused;
    struct chain c;
    open_reporting(&c, STAKES(200000, 100000), false);
    pass_windows(&c, BIT(V0), 20);
    assert_int_equal(standing(&c, V1)->missed, 20);
    assert_int_equal(validator_row(&c, V1)->status, DSDN_VALIDATOR_ACTIVE);
    chain_close(&c);
}

static void a_forced_report_counts_although_it_is_included_late(void **unused)
{
    (void)unused;
    struct chain c;
    open_reporting(&c, STAKES(200000, 100000), true);
    chain_apply(&c);
    wait_unseen(&c, WINDOW + WINDOW / 2); /* the first window, which nobody has opened, is over */
    add_forced_report(&c, V0, T0 + WINDOW);
    add_forced_report(&c, V1, T0 + WINDOW);
    add_forced_report(&c, V0, T0 + 2 * WINDOW);
    chain_apply(&c);
    assert_int_equal(window(&c)->counted, 1);
    assert_int_equal(window(&c)->open_end, T0 + 2 * WINDOW);

    c.time_ms += 5 * WINDOW; /* batches go on while the origin stands still */
    gives(OK, report(&c, V0, current(&c)));
    wait_unseen(&c, 0);
    add_forced_report(&c, V1, T0 + 2 * WINDOW);
    chain_apply(&c);
    assert_int_equal(window(&c)->counted, 2); /* the windows in between are skipped */
    assert_int_equal(window(&c)->open_end, current(&c));
    assert_int_equal(standing(&c, V1)->reported, 2);
    assert_int_equal(standing(&c, V1)->missed, 0);
    chain_close(&c);
}

/* V1 cannot see the log, and posts a report to the DA layer in every WINDOW of real time.  V0 helps the sequencer, which chooses
 * batch times, origins and outages at random. */
static void a_sequencer_cannot_cause_a_miss(void **unused)
{
    (void)unused;
    struct chain c;
    uint64_t random = 1, post_ms = T0 + OUTAGE + WINDOW / 3;
    open_reporting(&c, STAKES(200000, 100000), true);
    chain_set(&c, "clock_step_ms", 2 * WINDOW);
    c.unchecked = true;
    for (int i = 0; i < 1000; i++) {
        uint64_t reach = test_random(&random) % 8 ? WINDOW : 4 * WINDOW;
        if (test_random(&random) % 3) c.origin_ms += test_random(&random) % reach, c.height++;
        uint64_t time_ms = c.origin_ms + test_random(&random) % reach;
        if (time_ms > c.time_ms) c.time_ms = time_ms;
        for (; post_ms <= c.origin_ms; post_ms += WINDOW) add_forced_report(&c, V1, dsdn_window_end(chain_state(&c), post_ms - OUTAGE));
        report(&c, V0, UINT64_MAX);
    }
    assert_true(window(&c)->counted > 100);
    assert_true(dsdn_head(chain_state(&c))->outage_ms > OUTAGE + 20 * WINDOW);
    assert_int_equal(standing(&c, V1)->missed, 0);
    chain_close(&c);
}

static void no_time_is_paid_twice_when_duty_ms_changes(void **unused)
{
    (void)unused;
    struct chain c;
    open_reporting(&c, STAKES(100000, 100000), true);
    issue(&c);
    gives(OK, report(&c, V0, current(&c)));
    chain_set(&c, "duty_ms", WINDOW / 4);
    gives(OK, report(&c, V1, current(&c)));
    wait_ms(&c, WINDOW);
    assert_int_equal(chain_supply(&c)->minted, 2 * TOKEN);
    pass_windows(&c, BIT(V0) | BIT(V1), 1);
    chain_set(&c, "duty_ms", 10 * WINDOW);
    pass_windows(&c, BIT(V0) | BIT(V1), 1);
    assert_int_equal(reading(&c), T0 + 10 * WINDOW);
    assert_int_equal(chain_supply(&c)->minted, 20 * TOKEN);

    gives(OK, report(&c, V0, current(&c)));
    gives(OK, report(&c, V1, current(&c)));
    share_fees(&c, 10);
    chain_set(&c, "duty_ms", 0);
    wait_ms(&c, 10 * WINDOW);
    assert_int_equal(window(&c)->voided, 1);
    assert_int_equal(chain_balance(&c, V0), 10 * TOKEN + 5); /* the epoch pays fees again */
    chain_close(&c);
}

static void the_price_and_the_version_follow_the_power(void **unused)
{
    (void)unused;
    static const uint64_t prices[] = {49000000, 50000000, 52000000, 5000000000};
    struct chain c;
    open_reporting(&c, STAKES(400000, 250000, 200000, 150000), true);
    for (int i = 3; i >= 0; i--) {
        struct dsdn_ev_validator_reported e = report_for(current(&c));
        e.price = prices[i];
        e.version = i == 2 ? DSDN_PROTOCOL(4, 0, 0) : DSDN_PROTOCOL(4, 1, 0);
        assert_false(dsdn_version_known(chain_state(&c), DSDN_PROTOCOL(4, 1, 0)));
        gives(OK, chain_event(&c, V0 + i, dsdn_EVENT_validator_reported, &e));
    }
    assert_true(dsdn_version_known(chain_state(&c), DSDN_PROTOCOL(4, 1, 0)));
    wait_ms(&c, WINDOW);
    assert_int_equal(dsdn_tariff_of(chain_state(&c))->price, 50000000);
    chain_set(&c, "duty_ms", 0);
    assert_true(dsdn_version_known(chain_state(&c), DSDN_PROTOCOL(9, 0, 0)));
    chain_close(&c);
}

static int by_value(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* The reference lists each figure once for every unit of power. */
static void medians_are_those_of_a_sorted_list(void **unused)
{
    (void)unused;
    uint64_t random = 5;
    for (int round = 0; round < 3000; round++) {
        struct dsdn_testimony reports[8];
        uint64_t list[8 * 3], all = test_random(&random) % 3, expected = 0;
        uint32_t cnt = (uint32_t)(test_random(&random) % 9), len = 0;
        for (uint32_t i = 0; i < cnt; i++) {
            uint64_t value = test_random(&random) % 6;
            if (value && round % 2) value = UINT64_MAX - (value - 1) * 1001;
            reports[i] = (struct dsdn_testimony){1 + test_random(&random) % 3, {value, 0, (uint16_t)value, 0}};
            all += reports[i].power;
            for (uint64_t k = 0; value && k < reports[i].power; k++) list[len++] = value;
        }
        qsort(list, len, sizeof *list, by_value);
        if (len && 3 * len >= 2 * all) expected = (uint64_t)(((dsdn_u128)list[(len - 1) / 2] + list[len / 2]) / 2);
        struct dsdn_observed got = dsdn_window_medians(reports, cnt, all);
        assert_int_equal(got.price, expected);
        assert_int_equal(got.storage, (uint16_t)expected);
        assert_int_equal(got.electricity | got.bandwidth, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_report_counts_once),
        cmocka_unit_test(reporters_are_paid_by_power),
        cmocka_unit_test(half_of_the_power_is_not_enough),
        cmocka_unit_test(three_offences),
        cmocka_unit_test(old_offences_and_misses_lapse),
        cmocka_unit_test(the_program_does_not_risk_a_third_offence),
        cmocka_unit_test(leaving_jail),
        cmocka_unit_test(a_candidate_takes_the_place_of_a_jailed_validator),
        cmocka_unit_test(nobody_is_jailed_without_a_primary),
        cmocka_unit_test(a_forced_report_counts_although_it_is_included_late),
        cmocka_unit_test(a_sequencer_cannot_cause_a_miss),
        cmocka_unit_test(no_time_is_paid_twice_when_duty_ms_changes),
        cmocka_unit_test(the_price_and_the_version_follow_the_power),
        cmocka_unit_test(medians_are_those_of_a_sorted_list),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
