/* vote.c: disputes about results that the log cannot check, decided by the validators. */
#include "roles/amount.h"
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/market/effects.h"
#include "roles/rules.h"
#include "roles/work/effects.h"
#include "roles/work/queries.h"

static bool may_vote(const struct dsdn_sys_row_validator *v, uint64_t opened_ms)
{
    return v->status == DSDN_VALIDATOR_ACTIVE && v->since_ms < opened_ms;
}

struct voters {
    uint64_t cnt, power;
};

static struct voters voters_of(const struct dsdn_state *s, uint64_t opened_ms)
{
    const struct dsdn_table *t = &s->tables[dsdn_sys_TABLE_validator];
    struct voters voters = {0, 0};
    for (uint32_t i = 0; i < t->row_end; i++) {
        if (!dsdn_table_live(t, i) || !may_vote(dsdn_sys_validator_at(s, i), opened_ms)) continue;
        voters.cnt++;
        voters.power = dsdn_capped_add(voters.power, dsdn_sys_validator_at(s, i)->stake);
    }
    return voters;
}

/* Without it, a buyer and its own node could have every validator run any program for nothing. */
uint64_t dsdn_task_vote_fee(const struct dsdn_state *s, uint64_t opened_ms)
{
    enum { RUNS = 2 };
    return dsdn_capped_mul(dsdn_work_least(s), RUNS * voters_of(s, opened_ms).cnt);
}

static uint64_t price_at_stake(const struct dsdn_state *s, const struct dsdn_row_task_dispute *d)
{
    uint32_t row = dsdn_workload_find(s, d->workload);
    return row == DSDN_NO_ROW ? 0 : dsdn_workload_at(s, row)->price;
}

/* A worker that wants to keep the validators from its false result must pay for dearer tasks, and not just for earlier ones. */
bool dsdn_task_dispute_precedes(const struct dsdn_state *s, const struct dsdn_row_task_dispute *a, const struct dsdn_row_task_dispute *b)
{
    uint64_t of_a = price_at_stake(s, a), of_b = price_at_stake(s, b);
    return of_a != of_b ? of_a > of_b : a->closes_ms < b->closes_ms;
}

dsdn_outcome dsdn_task_challenge_refusal(const struct dsdn_state *s, const uint8_t author[32], const uint8_t workload[32], uint64_t time_ms)
{
    uint32_t row = dsdn_workload_find(s, workload);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(WORKLOAD_UNKNOWN);
    const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
    if (!dsdn_equal32(author, w->submitter)) return DSDN_RESULT_BY(s, NOT_AUTHORISED, w->submitter);
    if (!dsdn_work_voted_on(w)) return DSDN_UNMET(WORKLOAD_KIND);
    if (dsdn_task_disputed(s, workload)) return DSDN_RESULT(NO_EFFECT);
    if (!dsdn_work_until(s, workload)) return DSDN_UNMET(RESULT_FINAL);
    uint64_t bond = dsdn_whole(DSDN_SETTING(s, challenge_bond));
    return bond > dsdn_chain_spendable(s, author, time_ms) ? dsdn_short_of(s, DSDN_UNMET(BALANCE_TOO_LOW), author, time_ms, bond) : DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_task_challenged(struct dsdn_context *c, const struct dsdn_ev_task_challenged *e)
{
    struct dsdn_state *s = c->state;
    dsdn_outcome outcome = dsdn_task_challenge_refusal(s, c->author, e->workload, c->time_ms);
    if (outcome) return outcome;

    struct dsdn_row_workload *w = dsdn_workload_edit(s, dsdn_workload_find_hashed(s, e->workload, c->hash[0]));
    w->challenged = 1;
    struct dsdn_row_task_dispute *d = dsdn_task_dispute_edit(s, dsdn_task_dispute_insert(s, e->workload));
    dsdn_units_hold(s, c->author, &d->bond, dsdn_whole(DSDN_SETTING(s, challenge_bond)), DSDN_MOVE_bond);
    d->power = voters_of(s, c->time_ms).power;
    d->opened_ms = c->time_ms;
    d->closes_ms = dsdn_time_after(dsdn_clock(c), DSDN_SETTING(s, task_vote_ms));
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, d->closes_ms, DSDN_DEADLINE_task_vote_end, e->workload, 32);

    /* The vote replaces the challenge period. */
    struct dsdn_row_execution *x = dsdn_execution_edit(s, dsdn_execution_find(s, e->workload));
    dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, x->until_ms, DSDN_DEADLINE_result_final, e->workload, 32);
    x->until_ms = d->closes_ms;
    dsdn_stake_answers(s, w->node, x->operator, dsdn_time_after(d->closes_ms, 1));
    return DSDN_RESULT(OK);
}

static void vote_key(const uint8_t workload[32], const uint8_t validator[32], uint8_t key[64])
{
    memcpy(key, workload, 32);
    memcpy(key + 32, validator, 32);
}

dsdn_outcome dsdn_task_vote_refusal(const struct dsdn_state *s, const uint8_t validator[32], const uint8_t workload[32])
{
    uint32_t dispute = dsdn_task_dispute_find(s, workload), row = dsdn_sys_validator_find(s, validator);
    if (dispute == DSDN_NO_ROW) return DSDN_UNMET(TASK_UNDISPUTED);
    if (row == DSDN_NO_ROW || !may_vote(dsdn_sys_validator_at(s, row), dsdn_task_dispute_at(s, dispute)->opened_ms))
        return DSDN_RESULT(NOT_AUTHORISED);
    uint8_t key[64];
    vote_key(workload, validator, key);
    return dsdn_task_vote_find(s, key) == DSDN_NO_ROW ? DSDN_RESULT(OK) : DSDN_RESULT(CONFLICT);
}

dsdn_outcome dsdn_reduce_dispute_vote_cast(struct dsdn_context *c, const struct dsdn_ev_dispute_vote_cast *e)
{
    struct dsdn_state *s = c->state;
    uint8_t key[64];
    vote_key(e->workload, c->author, key);
    dsdn_outcome outcome = dsdn_task_vote_refusal(s, c->author, e->workload);
    if (outcome == DSDN_RESULT(CONFLICT) && dsdn_task_vote_at(s, dsdn_task_vote_find(s, key))->wrong == e->wrong)
        return DSDN_RESULT(NO_EFFECT);
    if (outcome) return outcome;

    dsdn_task_vote_edit(s, dsdn_task_vote_insert(s, key))->wrong = e->wrong;
    struct dsdn_row_task_dispute *d = dsdn_task_dispute_edit(s, dsdn_task_dispute_find_hashed(s, e->workload, c->hash[0]));
    uint64_t *side = e->wrong ? &d->wrong : &d->right;
    *side = dsdn_capped_add(*side, dsdn_sys_validator_at(s, dsdn_sys_validator_find(s, c->author))->stake);
    return DSDN_RESULT(OK);
}

/* Every voter was active at the challenge, so there are at most DSDN_ACTIVE_MAX. */
static void erase_votes(struct dsdn_state *s, const uint8_t workload[32])
{
    uint32_t rows[DSDN_ACTIVE_MAX], cnt = 0;
    struct dsdn_walk walk;
    dsdn_walk_begin(&walk, &s->tables[dsdn_TABLE_task_vote], 0, workload, 32);
    while (cnt < DSDN_ACTIVE_MAX && (rows[cnt] = dsdn_walk_next(&walk)) != DSDN_NO_ROW) cnt++;
    while (cnt) dsdn_task_vote_erase(s, rows[--cnt]);
}

void dsdn_fire_task_vote_end(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_task_dispute_find(s, subject), work = dsdn_workload_find(s, subject);
    uint32_t execution = dsdn_execution_find(s, subject);
    if (row == DSDN_NO_ROW || work == DSDN_NO_ROW || execution == DSDN_NO_ROW) return;
    struct dsdn_row_task_dispute *d = dsdn_task_dispute_edit(s, row);
    const struct dsdn_row_workload *w = dsdn_workload_at(s, work);
    const uint8_t *operator = dsdn_execution_at(s, execution)->operator;
    bool quorum = dsdn_capped_add(d->wrong, d->right) >= dsdn_mul_div_up(d->power, 1, 3);
    bool refuted = quorum && d->wrong > d->right;

    if (quorum && d->right > d->wrong)
        dsdn_units_free(s, &d->bond, operator, dsdn_bps_of(d->bond, dsdn_whole(DSDN_SETTING(s, slash_accusation_bps))), DSDN_MOVE_award);
    uint64_t fee = refuted ? 0 : dsdn_task_vote_fee(s, d->opened_ms);
    if (fee && d->bond) dsdn_units_share(c, &d->bond, fee < d->bond ? fee : d->bond, DSDN_MOVE_vote_fee);
    dsdn_units_free(s, &d->bond, w->submitter, d->bond, DSDN_MOVE_refund);
    dsdn_task_dispute_erase(s, row);
    erase_votes(s, subject);
    if (refuted) {
        /* A program can depend on the date or the processor, so that an honest node and the validators differ. */
        if (w->kind != DSDN_WORK_VM || dsdn_rule(c, vote_on_linux_program_slashes))
            dsdn_worker_slash(c, w->node, operator, dsdn_whole(DSDN_SETTING(s, slash_vote_bps)));
        dsdn_work_refuted(c, subject);
    } else {
        dsdn_work_final(c, subject);
    }
}
