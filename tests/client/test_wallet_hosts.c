/* link: dsdn_wallet */
/* Plans for a wallet's hosts, carried out on the real rules.  Each step follows a new plan, as it does after
 * an interruption. */
#include "tests/support/validators_util.h"

#include "client/wallet/hosts.h"
#include "roles/committee/queries.h"
#include "roles/protocol.h"
#include "sinks/validator/release.h"
#include "tests/support/listed_util.h"

#define POWER (100000 * TOKEN)
#define STAKE (1100 * TOKEN)

static struct chain c;
static struct host_wishes w;
static struct host_plan plan;
static struct dsdn_error error;

static void pass_epochs(int cnt)
{
    while (cnt--) wait_ms(&c, EPOCH);
}

/* ALICE is the wallet, and V0 to V3 are the members. */
static int open_network(void **unused)
{
    (void)unused;
    validators_open(&c, STAKES(50000, 50000, 50000, 50000), true, 1);
    chain_set(&c, "max_validators", 4);
    chain_set(&c, "stake_min_validator", 1000 * TOKEN);
    chain_set(&c, "unbonding_ms", 1000 * (int64_t)EPOCH);
    struct dsdn_state *s = chain_state(&c);
    dsdn_sys_head_edit(s, 0)->version = DSDN_PROTOCOL_NEWEST;
    for (int v = V0; v <= V3; v++) {
        const uint8_t position[6] = {[5] = (uint8_t)(v - V0)};
        assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_quorum_member], 1, NULL), 0);
        uint32_t row = dsdn_sys_quorum_member_insert(s, position);
        memcpy(dsdn_sys_quorum_member_edit(s, row)->member, key_bytes(&c, v), 32);
        dsdn_state_settle(s);
        chain_node(&c, key_bytes(&c, v), DSDN_NODE_ROLE_COORDINATOR, 0, DSDN_NODE_ACTIVE);
        gives(OK, delegate(&c, ALICE, v, POWER - 45000 * TOKEN));
    }
    pass_epochs(2);
    return 0;
}

static int close_network(void **unused)
{
    (void)unused;
    chain_close(&c);
    return 0;
}

static void leave(int validator)
{
    memcpy(w.leavers[w.leaver_cnt++], key_bytes(&c, validator), 32);
}

/* lost 0: nobody is replaced. */
static void want(int host, uint64_t power, int lost)
{
    w = (struct host_wishes){
        .hosts = {{.power = power, .succeeds = true, .needs_place = lost, .answers = true}}, .host_cnt = 1};
    memcpy(w.wallet, key_bytes(&c, ALICE), 32);
    memcpy(w.hosts->key, key_bytes(&c, host), 32);
    if (lost) leave(lost);
}

static int replan(void)
{
    return hosts_plan(chain_state(&c), &w, c.time_ms, &plan, &error);
}

static void refused(const char *text)
{
    assert_int_not_equal(replan(), 0);
    if (!strstr(error.message, text)) fail_msg("%s", error.message);
}

static bool is_active(int validator)
{
    return dsdn_validator_active(chain_state(&c), key_bytes(&c, validator));
}

static uint64_t power_of_host(int host)
{
    const struct dsdn_state *s = chain_state(&c);
    return dsdn_sys_validator_at(s, dsdn_sys_validator_find(s, key_bytes(&c, host)))->stake;
}

static dsdn_outcome pay(const struct host_step *step, int host)
{
    const struct dsdn_ev_undelegated e = {w.leavers[step->index],
                                          {0, step->kind == STEP_WEAKEN ? step->units : ALL}};
    if (step->kind == STEP_WEAKEN || step->kind == STEP_WITHDRAW)
        return chain_event(&c, ALICE, dsdn_EVENT_undelegated, &e);
    if (step->kind == STEP_DELEGATE) return delegate(&c, ALICE, host, step->units);
    return chain_transfer(&c, ALICE, key_bytes(&c, host), step->units);
}

/* Returns a letter for each payment: Stake, Release, Delegation, Weakening, and the End of a delegation.  No
 * hosts run here to change the committee.  The members V1 to V3 must never lose their places. */
static const char *carry_out(int host, int epochs_between)
{
    static char letters[32];
    uint32_t cnt = 0;
    for (size_t round = 1; round < sizeof letters; round++, pass_epochs(epochs_between)) {
        assert_true(is_active(V1) && is_active(V2) && is_active(V3));
        if (replan()) fail_msg("%s", error.message);
        const struct host_step *step = hosts_next(&plan);
        if (step) {
            if (step->kind == STEP_WITHDRAW)
                assert_true(power_of_host(host) > POWER / 2); /* or the place would be open to anybody */
            letters[cnt++] = "SRDWE"[step->kind];
            gives(OK, pay(step, host));
        } else if (!plan.cnt || plan.steps->kind >= STEP_AWAIT_COMMITTEE) {
            break;
        } else if (w.hosts->answers && !own_stake(&c, host)) {
            gives(OK, chain_deposit(&c, host, key_bytes(&c, host), DSDN_NODE_ROLE_VALIDATOR, STAKE));
            chain_node(&c, key_bytes(&c, host), DSDN_NODE_ROLE_COORDINATOR, 0, DSDN_NODE_ACTIVE);
        } else {
            pass_epochs(1);
        }
    }
    letters[cnt] = 0;
    return letters;
}

static void a_replacement_costs_what_it_showed_however_long_it_pauses(void **unused)
{
    (void)unused;
    for (int pause = 0, lost = V0, host = V4; pause < 3; pause++, lost = host++) {
        want(host, POWER, lost);
        assert_int_equal(replan(), 0);
        uint64_t shown = plan.cost, before = chain_balance(&c, ALICE);
        assert_string_equal(carry_out(host, pause), "SWDE");
        assert_in_range(before - chain_balance(&c, ALICE), shown, shown + TOKEN);
        assert_true(is_active(host) && !is_active(lost));
        slash(&c, host, 50);
        assert_string_equal(carry_out(host, pause), "");
    }
}

static void nothing_is_due_before_the_founders_have_listed_a_host(void **unused)
{
    (void)unused;
    want(V4, POWER, V0);
    assert_int_equal(replan(), 0);
    const uint64_t cost = plan.cost;
    chain_set(&c, "gate_pilot", 1);
    assert_int_equal(replan(), 0);
    assert_true(plan.steps->kind == STEP_AWAIT_LISTING && !hosts_next(&plan) && plan.cost == cost);
    for (uint32_t i = 0; i < plan.cnt; i++) assert_int_not_equal(plan.steps[i].kind, STEP_AWAIT_START);
    chain_list_operator(&c, key_bytes(&c, V4), true);
    assert_string_equal(carry_out(V4, 0), "SWDE");
    chain_list_operator(&c, key_bytes(&c, V4), false); /* a registered host needs no entry */
    assert_int_equal(replan(), 0);
    assert_int_not_equal(plan.steps->kind, STEP_AWAIT_LISTING);
}

static void a_host_that_never_starts_gets_only_its_stake(void **unused)
{
    (void)unused;
    want(V4, POWER, V0);
    w.hosts->answers = false;
    assert_string_equal(carry_out(V4, 0), "S");
    gives(OK, chain_transfer(&c, V4, key_bytes(&c, BOB), 500 * TOKEN));
    refused("something else than its stake");
}

static void a_lost_successor_must_leave_before_another_is_paid(void **unused)
{
    (void)unused;
    want(V4, POWER, V0);
    carry_out(V4, 0);
    want(V5, POWER, V0);
    refused("would keep all 4 places");
    leave(V4);
    assert_string_equal(carry_out(V5, 0), "SWDE");
    assert_true(is_active(V5));
}

static void a_spare_ranks_last_until_it_is_promoted(void **unused)
{
    (void)unused;
    const struct dsdn_state *s = chain_state(&c);
    want(V4, 0, 0);
    w.hosts->power = hosts_spare_power(s, &w, 2 * POWER);
    assert_int_equal(hosts_check_spare(s, &w, w.hosts->power, NULL), 0);
    assert_int_equal(hosts_check_spare(s, &w, POWER, NULL), DSDN_E_USAGE);
    assert_int_equal(hosts_check_spare(s, &w, chain_supply(&c)->issued / 101, NULL), DSDN_E_USAGE);
    assert_string_equal(carry_out(V4, 0), "SD");
    assert_true(is_active(V0) && !is_active(V4));

    want(V4, POWER, V0);
    w.hosts->answers = false;
    assert_string_equal(carry_out(V4, 0), "");
    w.hosts->answers = true;
    uint64_t begun_ms = c.time_ms;
    assert_string_equal(carry_out(V4, 0), "DE");
    assert_true(is_active(V4) && c.time_ms - begun_ms <= EPOCH);
}

static void nothing_is_paid_for_a_plan_that_cannot_succeed(void **unused)
{
    (void)unused;
    want(V4, 10 * POWER, V0);
    refused("the wallet needs 1001201 tokens");
    want(V4, POWER, V0);
    gives(OK, delegate(&c, BOB, V0, POWER));
    refused("not this wallet's");
}

static void jail_v0(void)
{
    while (!dsdn_validator_jailed(chain_state(&c), key_bytes(&c, V0))) {
        uint64_t end = dsdn_window_end(chain_state(&c), reading(&c));
        for (int v = V1; v <= V3; v++) gives(OK, report(&c, v, end));
        wait_ms(&c, end - reading(&c));
    }
}

static void a_jailed_host_pays_the_fee_only_for_its_main_delegator(void **unused)
{
    (void)unused;
    const struct dsdn_state *s = chain_state(&c);
    const uint8_t *key = key_bytes(&c, V0);
    uint8_t request[DSDN_RELEASE_LEN] = {0};
    struct dsdn_duty duty;
    uint64_t fee, agreed = 0;
    gives(OK, delegate(&c, BOB, V0, 1000 * TOKEN));
    pass_epochs(2);
    chain_set(&c, "duty_ms", WINDOW);
    chain_set(&c, "uptime_min_bps", 9900);
    for (int jailing = 0; jailing < 2; jailing++) {
        jail_v0();
        assert_non_null(dsdn_release_refusal(s, key, request)); /* that of the last jailing */
        dsdn_release_write(s, &c.keys[BOB], key, request);
        assert_non_null(dsdn_release_refusal(s, key, request));
        dsdn_release_write(s, &c.keys[ALICE], key, request);
        assert_null(dsdn_release_refusal(s, key, request));

        want(V0, 0, 0);
        assert_string_equal(carry_out(V0, 0), "");
        assert_false(dsdn_release_due(s, key, standing(&c, V0)->jailed_until, &duty, &fee));
        w.hosts->agrees = true;
        assert_string_equal(carry_out(V0, 0), "R");
        assert_false(dsdn_release_due(s, key, agreed, &duty, &fee));
        agreed = standing(&c, V0)->jailed_until;
        assert_true(dsdn_release_due(s, key, agreed, &duty, &fee));
        gives(OK, unjail(&c, V0, fee));
        assert_true(!replan() && !plan.cnt);
    }
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, open_network, close_network)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_replacement_costs_what_it_showed_however_long_it_pauses),
        CASE(nothing_is_due_before_the_founders_have_listed_a_host),
        CASE(a_host_that_never_starts_gets_only_its_stake),
        CASE(a_lost_successor_must_leave_before_another_is_paid),
        CASE(a_spare_ranks_last_until_it_is_promoted),
        CASE(nothing_is_paid_for_a_plan_that_cannot_succeed),
        CASE(a_jailed_host_pays_the_fee_only_for_its_main_delegator),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
