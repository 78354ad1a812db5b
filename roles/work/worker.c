/* worker.c: nodes that compute: what they take, and how much they have (docs/rules/work.md,
 * "Workers").
 *
 * They have a ring of their own, so that a few of them are found among many that only store. */
#include "roles/attestation/effects.h"
#include "roles/blame.h"
#include "roles/book/effects.h"
#include "roles/book/queries.h"
#include "roles/chain/effects.h"
#include "roles/registry/queries.h"
#include "roles/work/effects.h"
#include "roles/work/work.h"

void dsdn_worker_ring(struct dsdn_state *s, const struct dsdn_row_node *node)
{
    uint32_t row = dsdn_worker_find(s, node->id);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_worker *worker = dsdn_worker_at(s, row);
    bool on = worker->slots && node->status == DSDN_NODE_ACTIVE && node->role == DSDN_NODE_ROLE_STORAGE && !node->retiring &&
              !node->barred_until;
    if (on != (worker->on_ring != 0)) dsdn_worker_edit_indexed(s, row)->on_ring = on;
    if (!on) dsdn_miner_stop(s, node->id);
}

bool dsdn_worker_said(const struct dsdn_state *s, const struct dsdn_ev_worker_declared *e)
{
    uint32_t row = dsdn_worker_find(s, e->node_id);
    if (row == DSDN_NO_ROW) return !e->slots;
    const struct dsdn_row_worker *worker = dsdn_worker_at(s, row);
    return worker->slots == e->slots && worker->programs == dsdn_programs_of(e->programs, e->images) && worker->cpu == e->cpu &&
           worker->memory_mb == e->memory_mb && worker->gpu == e->gpu;
}

dsdn_outcome dsdn_reduce_worker_declared(struct dsdn_context *c, const struct dsdn_ev_worker_declared *e)
{
    struct dsdn_state *s = c->state;
    if (!dsdn_equal32(c->author, e->node_id)) return DSDN_RESULT(NOT_AUTHORISED);
    uint32_t node = dsdn_node_find_hashed(s, e->node_id, c->hash[0]);
    if (node == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    if (dsdn_node_at(s, node)->role != DSDN_NODE_ROLE_STORAGE)
        return DSDN_UNMET_BY(s, NODE_ROLE, dsdn_node_at(s, node)->role);
    if (dsdn_worker_said(s, e)) return DSDN_RESULT(NO_EFFECT);
    if (!dsdn_book_covered(s, e)) return DSDN_UNMET(SLOTS_COMMITTED);

    uint32_t row = dsdn_worker_find_hashed(s, e->node_id, c->hash[1]);
    if (row == DSDN_NO_ROW) row = dsdn_worker_insert_hashed(s, e->node_id, c->hash[1]);
    struct dsdn_row_worker *worker = dsdn_worker_edit(s, row);
    if (dsdn_v3(c) && !worker->slots && e->slots) worker->joined_ms = c->time_ms;
    worker->slots = e->slots;
    worker->programs = dsdn_programs_of(e->programs, e->images);
    worker->cpu = e->cpu;
    worker->memory_mb = e->memory_mb;
    worker->gpu = e->gpu;
    dsdn_worker_ring(s, dsdn_node_at(s, node));
    return DSDN_RESULT(OK);
}

/* NULL: a checkpoint made the workload up. */
static struct dsdn_row_worker *worker_of(struct dsdn_state *s, const uint8_t node[32])
{
    uint32_t row = dsdn_worker_find(s, node);
    return row == DSDN_NO_ROW ? NULL : dsdn_worker_edit(s, row);
}

void dsdn_worker_begins(struct dsdn_state *s, const uint8_t node[32])
{
    struct dsdn_row_worker *worker = worker_of(s, node);
    if (worker) worker->busy++;
}

void dsdn_worker_ends(struct dsdn_state *s, const uint8_t node[32])
{
    struct dsdn_row_worker *worker = worker_of(s, node);
    if (worker && worker->busy) worker->busy--;
}

uint32_t dsdn_worker_games(struct dsdn_state *s, const uint8_t node[32], int more)
{
    struct dsdn_row_worker *worker = worker_of(s, node);
    return worker ? worker->games += (uint32_t)more : 1;
}

void dsdn_worker_pledges(struct dsdn_state *s, const uint8_t node[32], int more)
{
    struct dsdn_row_worker *worker = worker_of(s, node);
    if (worker) worker->pledges += (uint32_t)more;
}

bool dsdn_worker_silenced(struct dsdn_context *c, const uint8_t node[32], uint64_t assigned_ms)
{
    uint32_t row = dsdn_worker_find(c->state, node);
    if (row == DSDN_NO_ROW || dsdn_worker_at(c->state, row)->silenced_ms >= assigned_ms) return false;
    dsdn_worker_edit(c->state, row)->silenced_ms = c->time_ms;
    return true;
}

/* In two minutes, by default, every node can say that it will not be done; a submitter can leave it less. */
void dsdn_worker_silent(struct dsdn_context *c, const struct dsdn_row_workload *w, const uint8_t node[32])
{
    int64_t answer_ms = DSDN_SETTING(c->state, answer_ms);
    if (w->due_ms - w->assigned_ms < dsdn_whole(answer_ms) / 30) return;
    if (!dsdn_v3(c) && dsdn_head(c->state)->resumed_ms > w->assigned_ms) return; /* nobody could be heard */
    if (w->pricing == DSDN_PRICING_CONTRACT) dsdn_contract_missed(c, w->contract);
    struct dsdn_row_worker *worker = worker_of(c->state, node);
    if (worker) worker->behind_ms = dsdn_time_after(c->time_ms, answer_ms);
}

void dsdn_work_contestable(struct dsdn_state *s, const uint8_t workload[32], uint64_t until_ms)
{
    uint32_t work = dsdn_workload_find(s, workload), execution = dsdn_execution_find(s, workload);
    if (work == DSDN_NO_ROW || execution == DSDN_NO_ROW) return;
    struct dsdn_row_execution *x = dsdn_execution_edit(s, execution);
    x->until_ms = until_ms;
    dsdn_stake_answers(s, dsdn_workload_at(s, work)->node, x->operator, until_ms);
}
