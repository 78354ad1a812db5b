/* The roles that the log gives to a peer's key.  They decide who is served first, and for whom validators pay. */
#include "tests/support/chain_util.h"

#include "services/host/p2p/p2p.h"

static struct chain chain;

static int begin(void **state)
{
    const struct dsdn_sign_key key = key_of(BOB);
    const struct dsdn_rec_validator_entry validator = {.id = key.public_key, .stake = {0, 50000 * TOKEN}};
    (void)state;
    chain_open(&chain, &(struct chain_options){.validator_cnt = 1, .validators = &validator});
    return 0;
}

static int end(void **state)
{
    (void)state;
    chain_close(&chain);
    return 0;
}

static struct standing standing_of(const uint8_t key[32])
{
    struct standing standing;
    p2p_standing(chain_state(&chain), key, &standing);
    return standing;
}

static void only_an_active_storage_node_counts(void **state)
{
    (void)state;
    for (unsigned status = DSDN_NODE_PENDING; status <= DSDN_NODE_CLOSED; status++) {
        for (unsigned class_ = CLASS_REGULAR; class_ <= CLASS_DATACENTER; class_++) {
            const uint8_t id[32] = {1, (uint8_t)status, (uint8_t)class_};
            bool active = status == DSDN_NODE_ACTIVE;
            chain_node(&chain, id, ROLE_STORAGE, (uint8_t)class_, (uint8_t)status);
            assert_int_equal(standing_of(id).role, active ? ROLE_STORAGE : ROLE_NONE);
            assert_int_equal(standing_of(id).class_, active ? class_ : CLASS_NONE);
        }
    }
    for (unsigned role = ROLE_VALIDATOR; role <= ROLE_COORDINATOR; role++) {
        const uint8_t id[32] = {2, (uint8_t)role};
        chain_node(&chain, id, (uint8_t)role, 0, DSDN_NODE_ACTIVE);
        assert_int_equal(standing_of(id).roles, 0);
    }
}

static void only_current_signers_are_validators(void **state)
{
    static const uint32_t sets[] = {6, 7, 8, UINT32_MAX};
    struct dsdn_state *s = chain_state(&chain);
    (void)state;
    assert_int_equal(standing_of(key_bytes(&chain, BOB)).role, ROLE_VALIDATOR);
    assert_int_equal(standing_of(key_bytes(&chain, ALICE)).roles, 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_quorum_member], 4, NULL), 0);
    dsdn_sys_head_edit(s, 0)->quorum_set = 7;
    for (uint8_t i = 0; i < 4; i++) {
        const uint8_t member[32] = {3, i};
        uint8_t key[6] = {0};
        dsdn_store32_be(key, sets[i]);
        memcpy(dsdn_sys_quorum_member_edit(s, dsdn_sys_quorum_member_insert(s, key))->member, member, 32);
        dsdn_state_settle(s);
        assert_int_equal(standing_of(member).role, i % 2 ? ROLE_VALIDATOR : ROLE_NONE);
    }
}

static void both_sides_of_a_hand_off_are_coordinators(void **state)
{
    static const uint8_t nobody[32];
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(chain_state(&chain), 0);
    (void)state;
    assert_int_equal(standing_of(nobody).roles, 0);
    memcpy(head->next_authority, key_bytes(&chain, BOB), 32);
    assert_int_equal(standing_of(head->authority).roles, 1u << ROLE_COORDINATOR);
    assert_int_equal(standing_of(head->next_authority).roles, 1u << ROLE_COORDINATOR | 1u << ROLE_VALIDATOR);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_an_active_storage_node_counts, begin, end),
        cmocka_unit_test_setup_teardown(only_current_signers_are_validators, begin, end),
        cmocka_unit_test_setup_teardown(both_sides_of_a_hand_off_are_coordinators, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
