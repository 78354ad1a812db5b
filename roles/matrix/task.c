/* task.c: the submission of a matrix product, and the refutation of its result (docs/rules/matrix.md). */
#include "roles/amount.h"
#include "roles/chain/effects.h"
#include "roles/matrix/effects.h"
#include "roles/matrix/keepers.h"
#include "roles/registry/effects.h"
#include "roles/registry/queries.h"
#include "roles/storage/queries.h"
#include "roles/work/effects.h"
#include "roles/work/queries.h"

enum { FAULTS_FOR_BAN = 3, REFUTER_DIVISOR = 10 };

/* ---- submission ---- */

static struct dsdn_matrix_sides sides_of(const struct dsdn_ev_workload_submitted *e)
{
    return (struct dsdn_matrix_sides){e->rows, e->inner, e->columns};
}

/* The only chunk of an object, or NULL unless it is stored as plain bytes of this length under a tree of blocks. */
static const struct dsdn_row_chunk *factor(const struct dsdn_state *s, const uint8_t key[32], uint32_t len)
{
    uint32_t object = dsdn_object_find(s, key);
    if (object == DSDN_NO_ROW || dsdn_object_at(s, object)->chunk_count != 1 || dsdn_object_at(s, object)->enc) return NULL;
    uint32_t row = dsdn_query_chunk(s, object, 0);
    if (row == DSDN_NO_ROW || dsdn_chunk_to_go(s, row)) return NULL;
    const struct dsdn_row_chunk *chunk = dsdn_chunk_at(s, row);
    return chunk->size == len && !chunk->ec_n && chunk->live_cnt && !dsdn_zero32(chunk->content) ? chunk : NULL;
}

dsdn_outcome dsdn_matrix_refusal(const struct dsdn_state *s, const struct dsdn_ev_workload_submitted *e)
{
    const struct dsdn_matrix_sides sides = sides_of(e);
    if (e->replicas > 1 || !dsdn_zero32(e->store)) return DSDN_UNMET(WORKLOAD_SHAPE);
    if (!dsdn_matrix_sides_valid(sides)) return DSDN_UNMET(MATRIX_SHAPE);
    return factor(s, e->module, sides.m * sides.k) && factor(s, e->input, sides.n * sides.k) ? DSDN_RESULT(OK) : DSDN_UNMET(MATRIX_INPUT);
}

/* The roots are copied, so that the submitter cannot replace a factor after the worker has computed with it. */
void dsdn_matrix_submitted(struct dsdn_context *c, const uint8_t workload[32], const struct dsdn_ev_workload_submitted *e)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_matrix_sides sides = sides_of(e);
    const struct dsdn_row_chunk *a = factor(s, e->module, sides.m * sides.k), *b = factor(s, e->input, sides.n * sides.k);
    dsdn_matrix_forget(c, workload); /* only an unverified checkpoint can have left one */
    struct dsdn_row_matrix_task *task = dsdn_matrix_task_edit(s, dsdn_matrix_task_insert(s, workload));
    task->m = sides.m;
    task->k = sides.k;
    task->n = sides.n;
    memcpy(task->a_chunk, a->chunk, 32);
    memcpy(task->a_root, a->leaf_root, 32);
    memcpy(task->b_chunk, b->chunk, 32);
    memcpy(task->b_root, b->leaf_root, 32);
}

static bool chunk_gone(const struct dsdn_state *s, const uint8_t key[32])
{
    uint32_t row = dsdn_chunk_find(s, key);
    return row == DSDN_NO_ROW || dsdn_chunk_to_go(s, row);
}

bool dsdn_matrix_inputs_gone(const struct dsdn_state *s, const uint8_t workload[32])
{
    const struct dsdn_row_matrix_task *task = dsdn_matrix_task_of(s, workload);
    return task && (chunk_gone(s, task->a_chunk) || chunk_gone(s, task->b_chunk));
}

bool dsdn_matrix_fits(const struct dsdn_state *s, const uint8_t workload[32], const struct dsdn_ev_execution_committed *e)
{
    const struct dsdn_row_matrix_task *task = dsdn_matrix_task_of(s, workload);
    return task && e->output_bytes == UINT64_C(4) * task->m * task->n;
}

void dsdn_matrix_forget(struct dsdn_context *c, const uint8_t workload[32])
{
    uint32_t row = dsdn_matrix_task_find(c->state, workload);
    if (row == DSDN_NO_ROW) return;
    dsdn_matrix_keepers_reset(c, dsdn_matrix_task_edit(c->state, row));
    dsdn_matrix_task_erase(c->state, row);
}

/* ---- refutation ---- */

/* A node's key has no use for tokens, so its owner gets the reward. */
static void reward_refuter(struct dsdn_context *c, uint64_t units)
{
    struct dsdn_state *s = c->state;
    uint32_t node = dsdn_node_find(s, c->author);
    const uint8_t *payee = node == DSDN_NO_ROW ? c->author : dsdn_node_owner(dsdn_node_at(s, node));
    if (units && dsdn_account_find(s, payee) == DSDN_NO_ROW) dsdn_account_insert(s, payee);
    dsdn_units_award(s, payee, units, DSDN_MOVE_award);
}

static void punish(struct dsdn_context *c, const uint8_t node[32], const uint8_t operator[32])
{
    struct dsdn_state *s = c->state;
    reward_refuter(c, dsdn_worker_slash(c, node, operator, dsdn_whole(DSDN_SETTING(s, slash_matrix_bps))) / REFUTER_DIVISOR);
    const struct dsdn_gate_slashing record = dsdn_gate_slashing_status(s, c->time_ms, node);
    if (record.faults == FAULTS_FOR_BAN && !record.banned) dsdn_node_repeated(c, dsdn_node_find(s, node));
}

dsdn_outcome dsdn_reduce_entry_refuted(struct dsdn_context *c, const struct dsdn_ev_entry_refuted *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_matrix_task_find_hashed(s, e->workload, c->hash[0]);
    uint32_t execution = dsdn_execution_find_hashed(s, e->workload, c->hash[1]), work = dsdn_workload_find(s, e->workload);
    if (row == DSDN_NO_ROW || execution == DSDN_NO_ROW || work == DSDN_NO_ROW || !dsdn_execution_at(s, execution)->until_ms)
        return DSDN_UNMET(RESULT_FINAL);
    const struct dsdn_row_matrix_task *task = dsdn_matrix_task_at(s, row);
    const struct dsdn_row_execution *x = dsdn_execution_at(s, execution);
    if (e->row >= task->m || e->column >= task->n) return DSDN_UNMET(MATRIX_SHAPE);
    const struct dsdn_matrix_roots roots = {task->a_root, task->b_root, x->output_hash};
    enum dsdn_entry_verdict verdict = dsdn_refutation_judge(dsdn_matrix_task_sides(task), &roots, e->row, e->column, e->proof);
    if (verdict != DSDN_ENTRY_WRONG) return verdict == DSDN_ENTRY_CORRECT ? DSDN_UNMET(ENTRY_CORRECT) : DSDN_UNMET(PROOF_PATH);

    punish(c, dsdn_workload_at(s, work)->node, x->operator);
    dsdn_matrix_keepers_reset(c, dsdn_matrix_task_edit(s, row));
    dsdn_work_refuted(c, e->workload);
    return DSDN_RESULT(OK);
}
