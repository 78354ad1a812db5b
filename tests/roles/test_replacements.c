/* How protocol 7.0.0 replaces holders and members: what a story cannot ask. */
#include "tests/support/rules_rig.h"

#include "roles/committee/early.h"
#include "roles/registry/effects.h"
#include "roles/storage/spread.h"

static int begin(void **unused)
{
    rig_begin(unused);
    rig_head()->version = DSDN_PROTOCOL(7, 0, 0);
    return 0;
}

/* The willing node ranks last, because its operator has the other copy. */
static void a_willing_node_is_asked_however_many_refuse(void **unused)
{
    enum { REFUSERS = 100, HOLDER = 200, WILLING };
    (void)unused;
    for (int id = 1; id <= REFUSERS; id++) dsdn_node_ring(rig.s, rig_node((uint8_t)id, (uint8_t)id));
    rig_node(HOLDER, HOLDER);
    uint32_t willing = rig_node(WILLING, HOLDER), asked[REFUSERS] = {0};
    dsdn_node_ring(rig.s, willing);
    rig_file('F', 2, 1);
    rig_chunk('C', 'F', 0);
    rig_replica('C', HOLDER, DSDN_REPLICA_LIVE);
    dsdn_state_settle(rig.s);
    EDIT(chunk, 'C')->refusals = DSDN_SPREAD_REFUSALS;
    for (;;) {
        struct dsdn_placement plan;
        assert_int_equal(dsdn_spread_plan(rig.s, T(0), 0, 1, NULL, 0, &plan), 1);
        assert_int_equal(dsdn_spread_check(rig.s, T(0), 0, plan.node[0]), DSDN_RESULT(OK));
        if (plan.node[0] == willing) break;
        assert_true(++asked[plan.node[0]] <= 2);
        EDIT(chunk, 'C')->turn = dsdn_spread_next_turn(rig.s, T(0), 0);
    }
    for (int i = 0; i < REFUSERS; i++) assert_true(asked[i] >= 1);
}

static void add_candidate(uint8_t id)
{
    rig_node(id, id);
    EDIT(node, id)->role = DSDN_NODE_ROLE_COORDINATOR;
    PUT_SYS(validator, .id = ID(id), .stake = 1, .status = DSDN_VALIDATOR_ACTIVE);
}

static bool responds(void *silent, const uint8_t coordinator[32])
{
    return !strchr(silent, coordinator[0]);
}

#define USEFUL(silent) dsdn_early_useful(rig.s, KEY_OF('A'), T(0), responds, (char[]){silent})

static void an_early_ceremony_is_useful_only_if_it_improves_the_committee(void **unused)
{
    (void)unused;
    setting("rotation", 1);
    setting("committee_seats", 4);
    PUT_SYS(committee, .threshold = 3, .state = 1, .handoff_start = T(0));
    for (int i = 0; i < 4; i++) {
        uint8_t id = (uint8_t)('A' + i);
        add_candidate(id);
        PUT_SYS(committee_member, .position = {0, (uint8_t)i}, .coordinator_id = ID(id),
                .validator_id = ID(id));
    }
    assert_false(USEFUL(""));
    assert_false(USEFUL("D"));
    add_candidate('E');
    assert_false(USEFUL(""));
    assert_false(USEFUL("DE"));
    assert_true(USEFUL("D"));
    WITH(EDIT(sys_validator, 'E')->status, DSDN_VALIDATOR_CANDIDATE, USEFUL("D"), true); /* a standby */
    WITH(EDIT(sys_validator, 'E')->status, DSDN_VALIDATOR_JAILED, USEFUL("D"), false);
    WITH(dsdn_sys_committee_edit(rig.s, 0)->ends_ms, T(0), USEFUL("D"), false);
    WITH(EDIT(sys_validator, 'D')->status, DSDN_VALIDATOR_CANDIDATE, USEFUL(""), true);
    WITH(EDIT(sys_validator, 'D')->status, DSDN_VALIDATOR_CANDIDATE, USEFUL("E"), false);
    WITH(rig_head()->version, DSDN_PROTOCOL(6, 0, 0), USEFUL("D"), false);
    WITH(dsdn_sys_committee_edit(rig.s, 0)->called_ms, T(0), USEFUL("D"), false);
    setting("committee_seats", 13);
    assert_true(USEFUL(""));
    PUT_SYS(committee_member, .position = {0, 4}, .coordinator_id = ID('E'), .validator_id = ID('E'));
    assert_false(USEFUL("E"));
    WITH(EDIT(sys_validator, 'E')->status, DSDN_VALIDATOR_JAILED, USEFUL("E"), true);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, rig_end)
    const struct CMUnitTest tests[] = {
        TEST(a_willing_node_is_asked_however_many_refuse),
        TEST(an_early_ceremony_is_useful_only_if_it_improves_the_committee),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
