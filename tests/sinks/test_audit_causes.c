/* link: --wrap=dsdn_watch_take --wrap=dsdn_json_write_payload --wrap=dsdn_prepared_position
 * --wrap=dsdn_engine_state_for_restore --wrap=dsdn_engine_observe --wrap=dsdn_buffer_reserve */
/* The audit records of row changes and outcomes that are rare in logs (docs/formats/audit-log.md). */
#include "tests/support/placement_world.h"

#include "sinks/audit/private.h"
#include "tests/support/fail_call.h"

#define COUNT(a) (sizeof(a) / sizeof *(a))
#define ZEROS    "00000000000000000000000000000000000000000000000000000000000000"

static struct dsdn_state s;
static struct dsdn_watched watched;
static char found[4096]; /* the records, without quotation marks */

INSTEAD(int, dsdn_watch_take, (struct dsdn_watch * w, struct dsdn_watched *out, ERROR))
{
    *out = watched;
    return (void)w, (void)why, DSDN_OK;
}

INSTEAD(int, dsdn_json_write_payload,
        (struct dsdn_text * t, const struct dsdn_event_desc *desc, uint8_t version, const uint8_t *payload,
         uint32_t len, ERROR))
{
    dsdn_text_null(t);
    return (void)desc, (void)version, (void)payload, (void)len, (void)why, DSDN_OK;
}

INSTEAD(void, dsdn_prepared_position,
        (const struct dsdn_prepared *batch, uint32_t op, uint32_t *bundle, uint32_t *index))
{
    (void)batch;
    *bundle = *index = op;
}

static int take(void *self, const struct dsdn_audit_line *line, ERROR)
{
    char *to = found + strlen(found);
    for (size_t i = 0; i < line->text.len; i++)
        if (line->text.bytes[i] != '"') *to++ = (char)line->text.bytes[i];
    *to = 0;
    return (void)self, (void)why, DSDN_OK;
}

/* With NULL, there must be no record. */
static void expect(struct dsdn_prepared *batch, const char *text)
{
    struct dsdn_audit_records r = {.take = take, .watch.state = &s};
    *found = 0;
    batch->batch.header.sequence = 1;
    dsdn_text_init(&r.text, 2048, 0);
    assert_int_equal(dsdn_audit_records_batch(&r, batch, NULL), DSDN_OK);
    dsdn_audit_records_free(&r);
    if (text ? !strstr(found, text) : *found)
        fail_msg("expected %s, found %s", text ? text : "nothing", found);
}

static void event_gives(uint16_t event, dsdn_outcome outcome, const char *text)
{
    struct dsdn_prepared batch = {.op_cnt = 1,
                                  .ops = &(struct dsdn_op){.event = event},
                                  .outcomes = &outcome,
                                  .bundles =
                                      &(struct dsdn_prepared_bundle){.bundle.kind = DSDN_BUNDLE_AUTHORITY}};
    watched.change_cnt = 0;
    expect(&batch, text);
}

static void change_gives(uint32_t table, const void *before, const void *after, const char *text)
{
    static const struct dsdn_watch_step step = {.kind = DSDN_STEP_DEADLINE,
                                                .number = DSDN_DEADLINE_validator_epoch};
    static struct dsdn_watch_change change;
    change = (struct dsdn_watch_change){
        .table = table, .before = before, .after = after, .key = after ? after : before};
    watched = (struct dsdn_watched){&step, &change, 1};
    expect(&(struct dsdn_prepared){.op_cnt = 0}, text);
    change = (struct dsdn_watch_change){.table = 0};
}

static void events_that_need_a_decision(void **unused)
{
    const uint16_t events[] = {dsdn_EVENT_param_changed,          dsdn_EVENT_upgrade_scheduled,
                               dsdn_EVENT_upgrade_cancelled,      dsdn_EVENT_upgrade_adopted,
                               dsdn_EVENT_dispute_resolved,       dsdn_EVENT_treasury_spent,
                               dsdn_EVENT_subsidy_extended,       dsdn_EVENT_governance_mode_changed,
                               dsdn_EVENT_emergency_action_taken, dsdn_EVENT_proposal_vetoed};
    const dsdn_outcome unpaid[] = {DSDN_RESULT(DUPLICATE), DSDN_RESULT(STALE), DSDN_RESULT(EXPIRED),
                                   DSDN_UNMET(FEE_TOO_LOW), DSDN_UNMET(OUT_OF_GAS)};
    (void)unused;
    for (size_t i = 0; i < COUNT(events); i++) {
        event_gives(events[i], DSDN_RESULT(OK), "type:governance,action:decided,subject:null");
        event_gives(events[i], DSDN_RESULT(NO_EFFECT), "author:null,outcome:NO_EFFECT,payload");
        event_gives(events[i], unpaid[i % COUNT(unpaid)], NULL);
    }
    event_gives(dsdn_EVENT_vote_cast, DSDN_RESULT(OK), NULL);
}

static void steps_of_a_proposal(void **unused)
{
    static const char *const actions[] = {NULL,          ":passed,", ":executed,", ":rejected,",
                                          ":no_quorum,", ":vetoed,", ":lapsed,",   ":unknown,"};
    const struct dsdn_row_proposal voting = {.status = 0};
    (void)unused;
    for (size_t i = 0; i < COUNT(actions); i++)
        change_gives(dsdn_TABLE_proposal, &voting, &(struct dsdn_row_proposal){.status = (uint8_t)i},
                     actions[i]);
    change_gives(dsdn_TABLE_proposal, &voting, &(struct dsdn_row_proposal){.unlocked = 1}, ":unlocked,");
    change_gives(dsdn_TABLE_proposal, &voting, NULL, NULL);
}

static void members_of_disputes_and_blocks(void **unused)
{
    const struct dsdn_row_game game = {
        .game = {1}, .workload = {2}, .challenger = {3}, .node = {4}, .bond = 5};
    const struct dsdn_row_game next = {.seat = 1, .node = {6}};
    const struct dsdn_row_task_dispute vote = {.bond = 1, .power = 2, .wrong = 3, .right = 4};
    const struct dsdn_row_block block = {.basis = 1, .until_ms = 2};
    (void)unused;
    change_gives(dsdn_TABLE_game, NULL, &game, "bond:5,prev");
    change_gives(dsdn_TABLE_game, &game, &game, NULL);
    change_gives(dsdn_TABLE_game, &game, &next,
                 "continued,subject:01" ZEROS ",cause:validator_epoch,workload:02" ZEROS
                 ",challenger:03" ZEROS ",defender:04" ZEROS ",bond:5,defender_slashed:0,next_defender:06");
    change_gives(dsdn_TABLE_task_dispute, &vote, NULL, "bond:1,power:2,wrong:3,right:4");
    change_gives(dsdn_TABLE_block, &(struct dsdn_row_block){.basis = 3}, &block, "basis:1,until:2");
}

static void either_the_key_or_the_epoch_makes_a_rotation(void **unused)
{
    const struct dsdn_sys_row_head first = {.authority = {1}}, other = {.authority = {2}},
                                   later = {.authority = {1}, .authority_epoch = 3};
    (void)unused;
    change_gives(dsdn_sys_TABLE_head, &first, &first, NULL);
    change_gives(dsdn_sys_TABLE_head, &first, &other,
                 "02" ZEROS ",cause:validator_epoch,epoch:0,previous:01");
    change_gives(dsdn_sys_TABLE_head, &first, &later, "epoch:3");
}

static void every_part_of_a_pool_counts(void **unused)
{
    const struct dsdn_row_delegation_pool pool = {.bonded = 1, .leaving = 2, .pending = 4};
    (void)unused;
    change_gives(dsdn_TABLE_delegation_pool, &pool, NULL,
                 "slashed:7,delegations:{bonded:[1,0],leaving:[2,0],pending:[4,0]}");
    change_gives(dsdn_TABLE_delegation_pool, NULL, &pool, "type:stake,action:rewarded");
    change_gives(dsdn_TABLE_delegation_pool, &pool, &pool, NULL);
}

static void a_punishment_without_a_loss_is_a_slash(void **state)
{
    (void)state;
    static const uint8_t evidence[33] = {2, [32] = 3}, lower[64] = {1}, unchanged[64] = {1, [32] = 1};
    static const struct dsdn_row_stake stake = {.amount = 5};
    static const struct dsdn_watch_step step = {.kind = DSDN_STEP_EVENT};
    static const struct dsdn_watch_change changes[] = {
        {.table = dsdn_TABLE_stake, .key = lower, .after = &stake},
        {.table = dsdn_TABLE_stake, .key = unchanged, .before = &stake, .after = &stake}};
    struct dsdn_prepared batch = {
        .op_cnt = 1,
        .ops = &(struct dsdn_op){.event = dsdn_EVENT_slash_evidence_submitted, .payload = evidence},
        .outcomes = &(dsdn_outcome){0},
        .bundles = &(struct dsdn_prepared_bundle){.bundle.kind = DSDN_BUNDLE_AUTHORITY}};
    change_gives(dsdn_sys_TABLE_validator, NULL,
                 &(struct dsdn_sys_row_validator){.status = DSDN_VALIDATOR_JAILED},
                 "type:slash,action:jailed");
    for (size_t cnt = 0; cnt <= 2; cnt += 2) {
        watched = (struct dsdn_watched){&step, changes, cnt};
        expect(&batch, "type:slash,action:convicted,subject:02");
        expect(&batch, "kind:3,slashed:0,prev");
    }
    expect(&batch, "type:stake,action:changed,subject:01");
    expect(&batch, "staked:[0,5],unbonding:[0,0]}]");
}

static dsdn_observer *observer;

INSTEAD(struct dsdn_state *, dsdn_engine_state_for_restore, (struct dsdn_engine * e))
{
    return (void)e, &s;
}

INSTEAD(void, dsdn_engine_observe, (struct dsdn_engine * e, dsdn_observer *step, void *self))
{
    (void)e, (void)self;
    observer = step;
}

static uint32_t add_stake(uint8_t subject)
{
    room(&s, dsdn_TABLE_stake);
    uint32_t row = dsdn_stake_insert(&s, (uint8_t[64]){subject});
    dsdn_state_settle(&s);
    return row;
}

static void erase_stake(uint32_t row)
{
    dsdn_stake_erase(&s, row);
    dsdn_state_settle(&s);
}

static void a_reused_row_number_is_a_removal_and_an_addition(void **state)
{
    (void)state;
    struct dsdn_watch w;
    uint32_t first = add_stake(1), second = add_stake(2);
    assert_int_equal(dsdn_watch_begin(&w, NULL, (uint32_t[]){dsdn_TABLE_stake}, 1, NULL), DSDN_OK);
    erase_stake(first);
    erase_stake(second);
    assert_true(add_stake(1) == second && add_stake(2) == first);
    erase_stake(add_stake(3));
    observer(&w, &s, &(struct dsdn_step){.kind = DSDN_STEP_EVENT});
    assert_int_equal(__real_dsdn_watch_take(&w, &watched, NULL), DSDN_OK);
    assert_int_equal(watched.change_cnt, 4);
    for (int i = 0; i < 4; i++) {
        const struct dsdn_watch_change *c = &watched.changes[i];
        assert_true(c->key[0] == 1 + i / 2 && !(i % 2 ? c->before : c->after));
    }
    dsdn_watch_free(&w);
}

static void a_time_after_the_year_9999_is_a_number(void **state)
{
    (void)state;
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(&s, 0);
    head->time_ms = 253402300799999;
    event_gives(dsdn_EVENT_param_changed, DSDN_OUTCOME_OK, "time:9999-12-31T23:59:59.999Z,");
    head->time_ms++;
    event_gives(dsdn_EVENT_param_changed, DSDN_OUTCOME_OK, "time:253402300800000,");
}

static void a_manifest_that_changes_without_an_event_has_no_verdict(void **state)
{
    (void)state;
    static const struct dsdn_row_manifest manifest;
    change_gives(dsdn_TABLE_manifest, &manifest, &manifest, NULL);
    change_gives(dsdn_TABLE_manifest, &manifest, NULL, NULL);
}

FAILS(dsdn_buffer_reserve, (struct dsdn_buffer * b, size_t len, ERROR), (b, len, why))

static void a_change_that_could_not_be_noted_fails_the_batch(void **state)
{
    (void)state;
    static const uint32_t tables[DSDN_WATCH_TABLES + 1] = {dsdn_TABLE_stake};
    struct dsdn_watch w;
    assert_int_equal(dsdn_watch_begin(&w, NULL, tables, DSDN_WATCH_TABLES + 1, NULL), DSDN_E_USAGE);
    const uint32_t row = add_stake(0x70);
    bool failed = true;
    for (unsigned n = 1; failed; n++) {
        fail_call(n, DSDN_E_NO_MEMORY);
        int rc = dsdn_watch_begin(&w, NULL, tables, 1, NULL);
        if (!failing.failed) {
            (void)dsdn_stake_edit(&s, row);
            observer(&w, &s, &(struct dsdn_step){.kind = DSDN_STEP_EVENT});
            rc = __real_dsdn_watch_take(&w, &watched, NULL);
        }
        failed = call_failed();
        assert_int_equal(rc, failed ? DSDN_E_NO_MEMORY : DSDN_OK);
        dsdn_watch_free(&w);
    }
    assert_int_equal(watched.change_cnt, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(events_that_need_a_decision),
        cmocka_unit_test(steps_of_a_proposal),
        cmocka_unit_test(members_of_disputes_and_blocks),
        cmocka_unit_test(either_the_key_or_the_epoch_makes_a_rotation),
        cmocka_unit_test(every_part_of_a_pool_counts),
        cmocka_unit_test(a_punishment_without_a_loss_is_a_slash),
        cmocka_unit_test(a_reused_row_number_is_a_removal_and_an_addition),
        cmocka_unit_test(a_time_after_the_year_9999_is_a_number),
        cmocka_unit_test(a_manifest_that_changes_without_an_event_has_no_verdict),
        cmocka_unit_test(a_change_that_could_not_be_noted_fails_the_batch),
    };
    world_begin(&s, 5);
    room(&s, dsdn_sys_TABLE_head);
    dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"))->sequence = 2;
    s.parameters[DSDN_PARAMETER_attest_every] = 2;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    dsdn_state_free(&s);
    return failed;
}
