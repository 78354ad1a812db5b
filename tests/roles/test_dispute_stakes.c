/* A member's stake is still there when the member is judged, and is freed afterwards
 * (docs/rules/disputes.md). */
#include "tests/roles/dispute_rig.h"

/* Stake that was withdrawn is paid when no word of its seat can be judged any more. */
static void stake_stays_while_it_answers(void **unused)
{
    (void)unused;
    uint8_t evidence[2 * WORD_MOST];
    open_seated(0);
    chain_set(&chain, "handoff_ms", 1000);
    gives(OK, chain_stand_down(&chain, validators[1], STAKE));
    chain_at(&chain, chain.time_ms + 60000);
    assert_int_equal(staked(1), STAKE);

    /* A takeover: the old committee signs nothing any more, and answers for what it signed. */
    static const uint8_t other[32] = {5};
    struct dsdn_context c = {
        .state = chain_state(&chain), .time_ms = chain.time_ms, .version = DSDN_PROTOCOL(2, 0, 0)};
    static struct dsdn_error error;
    assert_int_equal(dsdn_table_reserve(&c.state->tables[dsdn_sys_TABLE_deadline], 1, &error), 0);
    assert_int_equal(
        dsdn_reduce_authority_replaced(&c, &(struct dsdn_ev_authority_replaced){.publisher = other}), OK);
    dsdn_state_settle(c.state);
    struct dsdn_committee_key key;
    assert_false(dsdn_committee_signs(c.state, 0, chain.time_ms, &key));
    memcpy(dsdn_sys_head_edit(c.state, 0)->authority, key_of(200).public_key,
           32); /* the log of the test goes on */
    dsdn_sys_head_edit(c.state, 0)->authority_epoch = 0;
    chain_at(&chain, chain.time_ms + 49999);
    uint32_t len = two_words(1, 70, 3, evidence);
    gives(OK, open_by(BOB, TWO_BATCHES, evidence, len));
    assert_int_equal(staked(1), STAKE - STAKE / 10);
    dsdn_sys_head_edit(c.state, 0)->authority_epoch = 1;
    chain.time_ms++;
    chain.log.next.committee_epoch = 1;
    chain_apply(&chain);
    len = two_words(1, 71, 3, evidence);
    gives(NO(SEAT_UNKNOWN), open_by(BOB, TWO_BATCHES, evidence, len));
    chain_at(&chain, chain.time_ms + 10000);
    assert_int_equal(staked(1), 0);
    assert_int_equal(dsdn_chain_balance(chain_state(&chain), validators[1]), STAKE - STAKE / 10);
    chain_close(&chain);
}

/* The next committee makes a batch, and is lost before it says that it took over.  The one before it has its
 * stake back all the same. */
static void a_lost_committee_binds_nobody(void **unused)
{
    (void)unused;
    static const uint8_t other[32] = {5};
    static struct dsdn_error error;
    uint8_t key[8] = {0};
    for (uint8_t method = 1; method <= 2; method++) {
        open_seated(0);
        struct dsdn_context c = {
            .state = chain_state(&chain), .time_ms = chain.time_ms, .version = DSDN_PROTOCOL(2, 0, 0)};
        gives(OK, chain_stand_down(&chain, validators[1], STAKE));
        assert_int_equal(dsdn_table_reserve(&c.state->tables[dsdn_sys_TABLE_committee], 1, &error), 0);
        assert_int_equal(dsdn_table_reserve(&c.state->tables[dsdn_sys_TABLE_deadline], 2, &error), 0);
        key[7] = 0;
        dsdn_sys_committee_edit(c.state, dsdn_sys_committee_find(c.state, key))->state = 3;
        key[7] = 1;
        struct dsdn_sys_row_committee *next =
            dsdn_sys_committee_edit(c.state, dsdn_sys_committee_insert(c.state, key));
        next->state = 1;
        next->method = method;
        dsdn_sys_head_edit(c.state, 0)->authority_epoch = 1;
        gives(OK,
              dsdn_reduce_authority_replaced(&c, &(struct dsdn_ev_authority_replaced){.publisher = other}));
        memcpy(dsdn_sys_head_edit(c.state, 0)->authority, key_of(200).public_key,
               32); /* the log of the test goes on */
        dsdn_state_settle(c.state);
        chain.log.next.committee_epoch = 2;
        chain_at(&chain, chain.time_ms + 40000);
        assert_int_equal(staked(1), STAKE);
        for (int i = 0; i < 4; i++) chain_at(&chain, chain.time_ms + 10000);
        assert_int_equal(staked(1), 0);
        assert_int_equal(c.state->tables[dsdn_sys_TABLE_committee].live_cnt, 0);
        chain_close(&chain);
    }
}

/* Who was replaced by a quorum has his end since then.  When the committee that took over goes, too, he gets
 * no second one, which could be the earlier. */
static void a_second_takeover_frees_no_stake(void **unused)
{
    (void)unused;
    static const uint8_t other[32] = {5};
    const struct dsdn_ev_authority_replaced replaced = {.publisher = other};
    const uint8_t epoch[8] = {[7] = 1};
    open_seated(0);
    struct dsdn_context c = {
        .state = chain_state(&chain), .time_ms = chain.time_ms, .version = DSDN_PROTOCOL(2, 0, 0)};
    assert_int_equal(dsdn_table_reserve(&c.state->tables[dsdn_sys_TABLE_committee], 1, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&c.state->tables[dsdn_sys_TABLE_deadline], 2, NULL), 0);
    gives(OK, dsdn_reduce_authority_replaced(&c, &replaced));
    struct dsdn_sys_row_committee *next =
        dsdn_sys_committee_edit(c.state, dsdn_sys_committee_insert(c.state, epoch));
    next->state = 1;
    next->method = 3;
    dsdn_state_settle(c.state);
    chain_set(&chain, "unbonding_ms", 1000);
    const struct dsdn_ev_authority_replaced back = {.publisher = chain.log.genesis.event.coordinator};
    gives(OK, dsdn_reduce_authority_replaced(&c, &back)); /* the log of the test goes on */
    dsdn_state_settle(c.state);
    chain.log.next.committee_epoch = 2;
    chain_at(&chain, c.time_ms + 49999);
    assert_true(dsdn_committee_bound(c.state, validators[1]));
    chain_at(&chain, c.time_ms + 50000);
    assert_false(dsdn_committee_bound(c.state, validators[1]));
    chain_close(&chain);
}

/* With the hand-off; if validators answer for it, unbonding_ms later.  A committee that never said that it
 * had taken over takes the one before with it. */
static void when_the_rows_of_a_committee_go(void **unused)
{
    (void)unused;
    static const uint8_t epochs[2][8] = {{0}, {[7] = 1}};
    for (int i = 0; i < 8; i++) {
        const bool completed = i & 1, named = i & 2, deposed = i & 4;
        struct dsdn_committee_seat seat;
        open_seated(0);
        struct dsdn_state *s = chain_state(&chain);
        struct dsdn_context c = {.state = s, .time_ms = chain.time_ms, .version = DSDN_PROTOCOL(2, 0, 0)};
        const uint64_t end_ms = chain.time_ms + (deposed ? 0 : 1000);
        assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_committee], 1, NULL), 0);
        assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_deadline], 2, NULL), 0);
        dsdn_sys_committee_edit(s, dsdn_sys_committee_find(s, epochs[0]))->state = 3;
        struct dsdn_sys_row_committee *next =
            dsdn_sys_committee_edit(s, dsdn_sys_committee_insert(s, epochs[1]));
        next->state = 3;
        next->method = named ? 1 : 2;
        next->completed = completed;
        dsdn_sys_head_edit(s, 0)->authority_epoch = chain.log.next.committee_epoch = 2;
        if (deposed)
            dsdn_committee_depose(&c, 1);
        else
            dsdn_committee_retire(&c, 1, end_ms);
        dsdn_state_settle(s);
        assert_int_equal(dsdn_sys_committee_find(s, epochs[1]) == DSDN_NO_ROW, named && deposed);
        if (!named || !deposed) { /* what was posted directly in time is judged before an end on clock 0 */
            const enum dsdn_clock clock = named ? DSDN_CLOCK_TIME : DSDN_CLOCK_OBJECTION;
            const uint64_t due_ms = end_ms + (named ? 0 : 50000);
            assert_true(dsdn_deadline_clear(&c, clock, due_ms, DSDN_DEADLINE_committee_end, epochs[1], 8));
            dsdn_state_settle(s);
            assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_deadline], 1, NULL), 0);
            dsdn_deadline_set(&c, clock, due_ms, DSDN_DEADLINE_committee_end, epochs[1], 8);
            dsdn_state_settle(s);
        }
        const uint64_t times[] = {end_ms - !deposed, end_ms, end_ms + 49999, end_ms + 50000};
        for (int k = 0; k < 4; k++) {
            chain_at(&chain, times[k]);
            assert_int_equal(dsdn_sys_committee_find(s, epochs[1]) != DSDN_NO_ROW,
                             times[k] < end_ms + (named ? 0 : 50000));
            assert_int_equal(dsdn_committee_seat(s, 0, group.ids[1], &seat), completed || k < 3);
            assert_int_equal(dsdn_committee_bound(s, validators[1]), completed || k < 3);
            assert_false(dsdn_committee_bound(s, key_bytes(&chain, BOB)));
        }
        chain_close(&chain);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stake_stays_while_it_answers),
        cmocka_unit_test(a_lost_committee_binds_nobody),
        cmocka_unit_test(a_second_takeover_frees_no_stake),
        cmocka_unit_test(when_the_rows_of_a_committee_go),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
