/* `dsdn-coordinator init --parameter NAME=VALUE`.  A genesis cannot be corrected, so a value is taken exactly or not at all. */
#include "tests/support/scratch.h"

#include "roles/protocol.h"
#include "products/network/coordinator/parameters.h"

static struct parameters p;
static const struct profile *profile;

static bool add(const char *name, int64_t value)
{
    char text[128];
    (void)snprintf(text, sizeof text, "%s=%lld", name, (long long)value);
    return parameters_add(&p, text);
}

/* -1: the genesis does not list it. */
static int64_t listed(const char *name, bool devnet)
{
    struct dsdn_list list = parameters_list(&p, profile, DSDN_PROTOCOL_NEWEST, devnet);
    const uint8_t *at = list.items;
    for (uint32_t i = 0; i < list.count; i++, at += 1 + *at + 8)
        if (*at == strlen(name) && memcmp(at + 1, name, *at) == 0) return (int64_t)dsdn_load64(at + 1 + *at);
    assert_ptr_equal(at, list.items + list.len);
    return -1;
}

static void a_value_is_a_whole_number(void **state)
{
    static const char *const wrong[] = {"leave_ms",          "leave_ms=",    "leave_ms=600000s", "leave_ms=600000.5", "leave_ms=600000,000",
                                        "duty_ms=0x100",     "duty_ms=",     "leave=600000",     "=600000",           "leave_ms=99999999999999999999"};
    (void)state;
    memset(&p, 0, sizeof p);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        if (parameters_add(&p, wrong[i])) fail_msg("%s was accepted", wrong[i]);
    for (size_t i = 0; i < DSDN_PARAMETER_CNT; i++) assert_false(p.chosen[i]);
}

static void every_parameter_has_its_range(void **state)
{
    (void)state;
    for (size_t i = 0; i < DSDN_PARAMETER_CNT; i++) {
        const struct dsdn_parameter_desc *rule = &dsdn_parameters[i];
        assert_true(add(rule->name, rule->least) && add(rule->name, rule->most));
        assert_false(rule->least > INT64_MIN && add(rule->name, rule->least - 1));
        assert_false(rule->most < INT64_MAX && add(rule->name, rule->most + 1));
        assert_true(p.chosen[i] && p.value[i] == rule->most);
    }
}

static void a_choice_overrides_the_recommendation(void **state)
{
    (void)state;
    memset(&p, 0, sizeof p);
    assert_int_equal(listed("leave_ms", false), 86400000);
    assert_int_equal(listed("committee_seats", false), 13);
    assert_int_equal(listed("challenge_ms", false), 3 * 3600000);
    assert_int_equal(listed("turn_ms", false), 3 * 3600000);
    assert_true(listed("gas_price_min", false) > 0);
    assert_true(add("leave_ms", 600000) && add("committee_seats", dsdn_parameters[DSDN_PARAMETER_committee_seats].value));
    assert_int_equal(listed("leave_ms", false), 600000);
    assert_int_equal(listed("leave_ms", true), 600000);
    assert_int_equal(listed("committee_seats", false), -1);
    assert_true(listed("publisher_reward_bps", false) > 0);
}

static void public_profiles_start_at_the_tariff(void **state)
{
    (void)state;
    memset(&p, 0, sizeof p);
    assert_int_equal(listed("storage_price", false), -1);
    assert_int_equal(profile_find("devnet", &profile, NULL), 0);
    assert_int_equal(listed("network_price", true), -1);
    assert_int_equal(profile_find("mainnet", &profile, NULL), 0);
    assert_int_equal(listed("storage_price", false), 66666666);
    assert_int_equal(listed("network_price", false), 20000000);
    assert_int_equal(listed("row_deposit", false), 1000000);
    assert_int_equal(listed("subsidy_cap_bps", false), 2800);
    assert_int_equal(listed("validator_epoch_ms", false), 300000);
    p.token_nano_usd = 100000000;
    assert_true(add("usd_network", 30000000) && add("cycle_price", 7));
    assert_int_equal(listed("price_emergency", false), 100000000);
    assert_int_equal(listed("storage_price", false), 33333333);
    assert_int_equal(listed("network_price", false), 30000000);
    assert_int_equal(listed("cycle_price", false), 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_value_is_a_whole_number), cmocka_unit_test(every_parameter_has_its_range),
                                       cmocka_unit_test(a_choice_overrides_the_recommendation), cmocka_unit_test(public_profiles_start_at_the_tariff)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
