/* link: --wrap=clock_ticks --wrap=clock_time */
/* Which quorum set a validator wants next, and when it reports a fault. */
#include "tests/support/chain_util.h"

#include "products/network/validator/private.h"
#include "statemachine/clock.h"
#include "tests/services/stubs.h"

static struct chain chain;

static void add_validator(struct dsdn_state *s, const uint8_t key[32], bool active, uint64_t power)
{
    struct dsdn_sys_row_validator *v = ADD_ROW(s, dsdn_sys, validator, key);
    v->status = active ? DSDN_VALIDATOR_ACTIVE : DSDN_VALIDATOR_CANDIDATE;
    v->stake = power;
    dsdn_state_settle(s);
}

static bool answers(void *kinds, const uint8_t key[32])
{
    return !strchr("sd", ((const char *)kinds)[*key - '1']);
}

/* Keys are '1', '2' and so on.  A: active, large, reporting and answering.  Otherwise s: silent; i: inactive;
 * d: both; p: just too poor; q: has not reported; u: has never staked. */
static void expect_next(const char *members, const char *others, uint8_t percent, const char *expected)
{
    struct dsdn_succession next;
    char kinds[16], planned[16] = "";
    chain_open(&chain, &(struct chain_options){.version = 4});
    struct dsdn_state *s = chain_state(&chain);
    (void)snprintf(kinds, sizeof kinds, "%s%s", members, others);
    dsdn_sys_head_edit(s, 0)->quorum_pct = percent;
    for (uint8_t i = 0; kinds[i]; i++) {
        const uint8_t key[32] = {(uint8_t)('1' + i)}, position[6] = {[5] = i};
        if (i < strlen(members)) memcpy(ADD_ROW(s, dsdn_sys, quorum_member, position)->member, key, 32);
        if (!strchr("qu", kinds[i])) ADD_ROW(s, dsdn, standing, key)->window_end = dsdn_clock_latest(s) + 1;
        dsdn_state_settle(s);
        if (kinds[i] != 'u')
            add_validator(s, key, !strchr("id", kinds[i]),
                          dsdn_supply_at(s, 0)->issued / 100 - (kinds[i] == 'p'));
    }
    assert_int_equal(dsdn_succession_plan(s, answers, kinds, &next), *expected != 0);
    for (uint32_t i = 0; i < next.cnt; i++) planned[i] = (char)next.members[i][0];
    assert_string_equal(planned, expected);
    chain_close(&chain);
}

static void one_large_live_validator_enters_at_a_time(void **unused)
{
    expect_next("AAAA", "", 67, "");
    expect_next("AAAA", "AA", 67, "12345");
    expect_next("dAAA", "pqsi", 67, "");
    expect_next("dAAA", "pqA", 67, "2347");
    expect_next("isAA", "A", 67, "1345");
    expect_next("AAiA", "A", 67, "1245");
}

static void a_stake_that_moves_on_adds_no_second_member(void **unused)
{
    expect_next("AAAAp", "A", 67, "12346");
    expect_next("sAAAp", "A", 67, "12346");
    expect_next("AAAAp", "", 67, "");
    expect_next("AAApp", "A", 67, "");
    expect_next("dAAAp", "A", 67, "23456");
}

static void a_member_leaves_alone_only_if_the_set_can_spare_it(void **unused)
{
    expect_next("AAAAd", "", 67, "1234");
    expect_next("AAAAs", "", 67, "");
    expect_next("AAAd", "", 67, "");
    expect_next("iAAAAA", "", 67, "23456");
    expect_next("isAAAA", "", 67, "");
}

static void a_set_that_was_chosen_by_hand_stays(void **unused)
{
    expect_next("AAAu", "A", 67, "");
    expect_next("AAAd", "A", 75, "");
    expect_next("", "AAAA", 0, "");
}

static void only_three_recent_faults_are_reported(void **unused)
{
    enum { TWO, OLD, BANNED, THREE };
    static struct validator v = {.host = &v.own};
    const uint8_t node[32] = {9};
    struct dsdn_outgoing out;
    chain_open(&chain, &(struct chain_options){.version = 4});
    struct dsdn_state *s = chain_state(&chain);
    uint64_t window_ms = (uint64_t)DSDN_SETTING(s, fault_window_ms);
    v.key = chain.keys[BOB];
    v.outbox = dsdn_outbox_new(&v.key);
    dsdn_lines_init(&v.own.lines, false, DSDN_ERROR_LINE);
    add_validator(s, v.key.public_key, true, 1);
    struct dsdn_row_node *n = ADD_ROW(s, dsdn, node, node);
    for (int kind = TWO; kind <= THREE; kind++) {
        uint64_t now_ms = dsdn_sys_head_edit(s, 0)->time_ms += 2 * window_ms;
        n->status = kind == BANNED ? DSDN_NODE_BANNED : DSDN_NODE_ACTIVE;
        n->fault1_ms = n->fault2_ms = now_ms;
        n->fault3_ms = kind == TWO ? 0 : now_ms - window_ms - (kind == OLD);
        dsdn_outbox_turn(v.outbox, &(struct dsdn_outbox_view){s, now_ms, now_ms, false});
        evidence_submit(&v, s);
        assert_int_equal(dsdn_outbox_next(v.outbox, &out), kind == THREE);
    }
    const uint8_t payload[34] = {9, [32] = 3}; /* the node, the kind, and no evidence */
    assert_memory_equal(out.bundle.bytes + out.bundle.len - sizeof payload, payload, sizeof payload);
    dsdn_outbox_free(v.outbox);
    chain_close(&chain);
}

/* The transactions that a validator signs in three days for one accusation, if the log rejects each. */
static unsigned reports_in_vain(int person, uint8_t kind, const uint8_t target[32], uint64_t *first_ms)
{
    static struct validator v;
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_outgoing out;
    unsigned cnt = 0;
    v = (struct validator){.host = &v.own, .key = chain.keys[person], .evidence.cnt = 1};
    v.outbox = dsdn_outbox_new(&v.key);
    dsdn_lines_init(&v.own.lines, false, DSDN_ERROR_LINE);
    v.evidence.pending[0].kind = kind;
    memcpy(v.evidence.pending[0].target, target, 32);
    if (dsdn_sys_nonce_find(s, v.key.public_key) == DSDN_NO_ROW)
        (void)ADD_ROW(s, dsdn_sys, nonce, v.key.public_key);
    struct dsdn_sys_row_nonce *nonce = dsdn_sys_nonce_edit(s, dsdn_sys_nonce_find(s, v.key.public_key));
    for (ticks_ms = 0; ticks_ms < 3 * 86400000; ticks_ms += ticks_ms < 60000 ? 10000 : 3600000) {
        dsdn_outbox_turn(v.outbox, &(struct dsdn_outbox_view){s, dsdn_head(s)->time_ms, ticks_ms, false});
        evidence_submit(&v, s);
        if (!dsdn_outbox_next(v.outbox, &out)) continue;
        if (!cnt++) *first_ms = ticks_ms;
        nonce->highest = dsdn_load64(out.bundle.bytes + DSDN_BUNDLE_AT_NONCE);
        nonce->window = UINT64_MAX;
    }
    dsdn_outbox_free(v.outbox);
    return cnt;
}

/* CAROL has no tokens. */
static void validators_take_turns_and_do_not_report_in_vain_for_ever(void **unused)
{
    enum { REPEATED = 3, DOUBLE_SIGN = 5 };
    const struct dsdn_sign_key keys[] = {key_of(ALICE), key_of(BOB), key_of(CAROL)};
    const uint8_t node[32] = {9};
    struct dsdn_rec_validator_entry entries[3];
    uint64_t first_ms = 0;
    unsigned turns = 0;
    for (int i = 0; i < 3; i++)
        entries[i] = (struct dsdn_rec_validator_entry){.id = keys[i].public_key, .stake = {0, 50000 * TOKEN}};
    chain_open(&chain, &(struct chain_options){.version = 4, .validator_cnt = 3, .validators = entries});
    chain_set(&chain, "row_fee", 100);
    for (int person = ALICE; person <= CAROL; person++) {
        assert_int_equal(reports_in_vain(person, DOUBLE_SIGN, keys[0].public_key, &first_ms), 16);
        turns |= 1u << first_ms / 20000;
    }
    assert_int_equal(turns, 7);

    struct dsdn_state *s = chain_state(&chain);
    ADD_ROW(s, dsdn, node, node)->fault3_ms = dsdn_head(s)->time_ms;
    assert_int_not_equal(reports_in_vain(BOB, REPEATED, node, &first_ms), 0);
    assert_int_equal(reports_in_vain(CAROL, REPEATED, node, &first_ms), 0);
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_large_live_validator_enters_at_a_time),
        cmocka_unit_test(a_stake_that_moves_on_adds_no_second_member),
        cmocka_unit_test(a_member_leaves_alone_only_if_the_set_can_spare_it),
        cmocka_unit_test(a_set_that_was_chosen_by_hand_stays),
        cmocka_unit_test(only_three_recent_faults_are_reported),
        cmocka_unit_test(validators_take_turns_and_do_not_report_in_vain_for_ever),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
