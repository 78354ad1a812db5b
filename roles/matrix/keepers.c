/* keepers.c: a matrix result is paid only after others hold its bytes (docs/rules/matrix.md).
 *
 * Nobody can refute a root whose bytes the worker withholds.  So workers of other operators are drawn to copy the result.  They are
 * drawn after the commitment, so that a worker cannot choose to cheat only when its accomplices are drawn. */
#include "roles/matrix/keepers.h"

#include "log/hash.h"
#include "roles/amount.h"
#include "roles/attestation/effects.h"
#include "roles/matrix/effects.h"
#include "roles/work/effects.h"
#include "roles/work/queries.h"
#include "statemachine/ring.h"

enum { SPOT_CHECK_ONE_IN = 20 };

static uint32_t keeper_cnt(const struct dsdn_row_matrix_task *task)
{
    return task->keepers_len / 32u;
}

/* The node's bit in column held, or 0 if it is not a keeper. */
static uint8_t keeper_bit(const struct dsdn_row_matrix_task *task, const uint8_t node[32])
{
    for (uint32_t i = 0; i < keeper_cnt(task); i++)
        if (dsdn_equal32(task->keepers + 32 * i, node)) return (uint8_t)(1u << i);
    return 0;
}

bool dsdn_matrix_keeper_due(const struct dsdn_row_matrix_task *task, const uint8_t node[32])
{
    return task->stage == DSDN_MATRIX_COPYING && keeper_bit(task, node) & ~task->held;
}

bool dsdn_matrix_keeps(const struct dsdn_state *s, const struct dsdn_row_matrix_task *task, const uint8_t node[32])
{
    return keeper_bit(task, node) && dsdn_work_until(s, task->workload);
}

bool dsdn_matrix_unheld(const struct dsdn_state *s, const uint8_t workload[32])
{
    const struct dsdn_row_matrix_task *task = s->tables[dsdn_TABLE_matrix_task].live_cnt ? dsdn_matrix_task_of(s, workload) : NULL;
    return task && (task->stage == DSDN_MATRIX_DRAWING || task->stage == DSDN_MATRIX_COPYING);
}

static void deadlines_clear(struct dsdn_context *c, const struct dsdn_row_matrix_task *task)
{
    dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, task->draw_ms, DSDN_DEADLINE_keepers_draw, task->workload, 32);
    dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, task->due_ms, DSDN_DEADLINE_keepers_due, task->workload, 32);
}

void dsdn_matrix_keepers_reset(struct dsdn_context *c, struct dsdn_row_matrix_task *task)
{
    deadlines_clear(c, task);
    task->stage = DSDN_MATRIX_NO_RESULT;
    task->held = task->keepers_len = 0;
    task->draw_ms = task->due_ms = 0;
    memset(task->keepers, 0, sizeof task->keepers);
}

/* The time to fetch and check a result. */
static uint64_t challenge_ms(const struct dsdn_state *s, const struct dsdn_row_matrix_task *task)
{
    uint64_t for_bytes = dsdn_capped_mul(UINT64_C(4) * task->m * task->n, dsdn_whole(DSDN_SETTING(s, challenge_mb_ms))) >> 20;
    uint64_t ms = dsdn_capped_add(dsdn_whole(DSDN_SETTING(s, challenge_ms)), for_bytes), most = dsdn_whole(DSDN_SETTING(s, challenge_max_ms));
    return ms < most ? ms : most;
}

void dsdn_matrix_committed(struct dsdn_context *c, const uint8_t workload[32])
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_matrix_task_find(s, workload);
    if (row == DSDN_NO_ROW) return;
    struct dsdn_row_matrix_task *task = dsdn_matrix_task_edit(s, row);
    dsdn_matrix_keepers_reset(c, task);
    task->stage = DSDN_MATRIX_DRAWING;
    task->draw_ms = dsdn_time_after(dsdn_clock(c), DSDN_SETTING(s, draw_wait_ms));
    task->due_ms = dsdn_time_after(task->draw_ms, DSDN_SETTING(s, answer_ms));
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, task->draw_ms, DSDN_DEADLINE_keepers_draw, workload, 32);
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, task->due_ms, DSDN_DEADLINE_keepers_due, workload, 32);
    dsdn_work_contestable(s, workload, dsdn_capped_add(task->due_ms, challenge_ms(s, task)));
}

/* Starts the time for challenges. */
static void become_held(struct dsdn_context *c, struct dsdn_row_matrix_task *task)
{
    uint64_t until_ms = dsdn_capped_add(dsdn_clock(c), challenge_ms(c->state, task));
    deadlines_clear(c, task);
    task->stage = DSDN_MATRIX_HELD;
    dsdn_work_contestable(c->state, task->workload, until_ms);
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, until_ms, DSDN_DEADLINE_result_final, task->workload, 32);
}

/* Takes the first workers on the ring that share no owner with the result's operator or with each other. */
static void draw(const struct dsdn_state *s, struct dsdn_row_matrix_task *task, const uint8_t worker[32], const uint8_t operator[32],
                 uint64_t place)
{
    const uint8_t *operators[1 + DSDN_MATRIX_KEEPERS] = {operator};
    struct dsdn_ring_walk walk;
    uint32_t cnt = 0;
    dsdn_ring_begin(&walk, &s->tables[dsdn_TABLE_worker], place);
    for (uint32_t i = 0, row; cnt < DSDN_MATRIX_KEEPERS && i < DSDN_WORK_PLACES && (row = dsdn_ring_next(&walk)) != DSDN_NO_ROW; i++) {
        uint32_t node = dsdn_node_find(s, dsdn_worker_at(s, row)->node);
        if (node == DSDN_NO_ROW) continue;
        const struct dsdn_row_node *n = dsdn_node_at(s, node);
        bool apart = !dsdn_equal32(n->id, worker);
        for (uint32_t k = 0; apart && k <= cnt; k++) apart = !dsdn_work_same_owner(s, n->operator, operators[k]);
        if (!apart) continue;
        memcpy(task->keepers + 32 * cnt, n->id, 32);
        operators[++cnt] = n->operator;
    }
    task->keepers_len = (uint8_t)(32 * cnt);
}

void dsdn_fire_keepers_draw(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_matrix_task_find(s, subject), work = dsdn_workload_find(s, subject), execution = dsdn_execution_find(s, subject);
    if (row == DSDN_NO_ROW || work == DSDN_NO_ROW || execution == DSDN_NO_ROW || dsdn_matrix_task_at(s, row)->stage != DSDN_MATRIX_DRAWING)
        return;
    struct dsdn_row_matrix_task *task = dsdn_matrix_task_edit(s, row);
    const uint8_t *worker = dsdn_workload_at(s, work)->node;
    uint8_t message[64], seed[32];
    memcpy(message, c->origin.hash, 32);
    memcpy(message + 32, subject, 32);
    dsdn_tagged("dsdn/keepers/5", message, sizeof message, seed);
    if (dsdn_load64(seed + 8) % SPOT_CHECK_ONE_IN == 0) dsdn_bench_spot_check(s, worker);
    draw(s, task, worker, dsdn_execution_at(s, execution)->operator, dsdn_load64(seed));
    task->stage = DSDN_MATRIX_COPYING;
    if (!keeper_cnt(task)) become_held(c, task);
}

dsdn_outcome dsdn_reduce_result_held(struct dsdn_context *c, const struct dsdn_ev_result_held *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_matrix_task_find_hashed(s, e->workload, c->hash[0]), work = dsdn_workload_find(s, e->workload);
    if (row == DSDN_NO_ROW || work == DSDN_NO_ROW || !dsdn_work_until(s, e->workload)) return DSDN_UNMET(RESULT_FINAL);
    const struct dsdn_row_matrix_task *known = dsdn_matrix_task_at(s, row);
    uint8_t bit = keeper_bit(known, c->author);
    bool submitter = dsdn_equal32(c->author, dsdn_workload_at(s, work)->submitter), held = known->stage == DSDN_MATRIX_HELD;
    if (!bit && !submitter) return DSDN_RESULT(NOT_AUTHORISED);
    if (held ? !(bit & ~known->held) : !submitter && bit & known->held) return DSDN_RESULT(NO_EFFECT);

    struct dsdn_row_matrix_task *task = dsdn_matrix_task_edit(s, row);
    task->held |= bit;
    uint32_t confirmed = (task->held & 1u) + (task->held >> 1 & 1u) + (task->held >> 2 & 1u);
    if (!held && (submitter || 2 * confirmed >= keeper_cnt(task))) become_held(c, task);
    return DSDN_RESULT(OK);
}

/* The log cannot tell a worker that withholds from keepers that are idle, so nobody is slashed. */
void dsdn_fire_keepers_due(struct dsdn_context *c, const uint8_t subject[72])
{
    if (!dsdn_matrix_unheld(c->state, subject)) return;
    dsdn_matrix_keepers_reset(c, dsdn_matrix_task_edit(c->state, dsdn_matrix_task_find(c->state, subject)));
    dsdn_work_lapsed(c, subject);
}
