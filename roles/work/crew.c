/* crew.c: the redundant executors of one attempt, from the assignment to their sealed results (docs/rules/work.md). */
#include "roles/chain/effects.h"
#include "roles/registry/queries.h"
#include "roles/work/work.h"

bool dsdn_work_awaits(const struct dsdn_row_workload *w, const uint8_t node[32])
{
    if (!node) return !dsdn_zero32(w->awaited1) || !dsdn_zero32(w->awaited2);
    return !dsdn_zero32(node) && (dsdn_equal32(node, w->awaited1) || dsdn_equal32(node, w->awaited2));
}

/* The last quarter belongs to the assigned node, so a late seal cannot make it miss its deadline. */
uint64_t dsdn_work_seals_due(const struct dsdn_row_workload *w)
{
    uint64_t allowed = w->due_ms - w->assigned_ms;
    return w->begun_ms + (allowed - allowed / 4);
}

void dsdn_crew_begin(struct dsdn_context *c, struct dsdn_row_workload *w, const uint32_t workers[3], uint32_t cnt)
{
    for (uint32_t i = 1; i < cnt; i++) {
        uint8_t *awaited = i == 1 ? w->awaited1 : w->awaited2;
        memcpy(awaited, dsdn_worker_at(c->state, workers[i])->node, 32);
        dsdn_worker_begins(c->state, awaited);
    }
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, dsdn_work_seals_due(w), DSDN_DEADLINE_seals_due, w->workload, 32);
}

static void release(struct dsdn_state *s, uint8_t awaited[32])
{
    if (dsdn_zero32(awaited)) return;
    dsdn_worker_ends(s, awaited);
    memset(awaited, 0, 32);
}

static void release_author(struct dsdn_context *c, struct dsdn_row_workload *w)
{
    release(c->state, dsdn_equal32(c->author, w->awaited1) ? w->awaited1 : w->awaited2);
}

void dsdn_crew_end(struct dsdn_context *c, struct dsdn_row_workload *w)
{
    dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, dsdn_work_seals_due(w), DSDN_DEADLINE_seals_due, w->workload, 32);
    release(c->state, w->awaited1);
    release(c->state, w->awaited2);
}

void dsdn_crew_forget_results(struct dsdn_row_workload *w)
{
    uint8_t *const columns[] = {w->second, w->second_result, w->second_operator, w->third, w->third_result, w->third_operator};
    for (uint32_t i = 0; i < sizeof columns / sizeof *columns; i++) memset(columns[i], 0, 32);
    w->second_cpu_ns = w->third_cpu_ns = 0;
}

dsdn_outcome dsdn_crew_post(struct dsdn_context *c, uint32_t row, const struct dsdn_ev_redundant_result_posted *e)
{
    struct dsdn_state *s = c->state;
    uint32_t node = dsdn_node_find(s, c->author);
    if (node == DSDN_NO_ROW || !dsdn_work_awaits(dsdn_workload_at(s, row), c->author)) return DSDN_UNMET(NOT_PLANNED);
    dsdn_outcome outcome = dsdn_gate_node_stake(s, dsdn_node_at(s, node));
    if (outcome) return outcome;

    struct dsdn_row_workload *w = dsdn_workload_edit(s, row);
    const uint8_t *operator = dsdn_node_at(s, node)->operator;
    bool first = dsdn_zero32(w->second);
    memcpy(first ? w->second : w->third, c->author, 32);
    memcpy(first ? w->second_result : w->third_result, e->result, 32);
    memcpy(first ? w->second_operator : w->third_operator, operator, 32);
    *(first ? &w->second_cpu_ns : &w->third_cpu_ns) = e->cpu_ns;
    release_author(c, w);
    /* The stake must not leave between the seal and the commitment. */
    if (w->kind == DSDN_WORK_WASM)
        dsdn_stake_answers(s, c->author, operator, dsdn_time_after(dsdn_work_due(s, w), DSDN_SETTING(s, challenge_max_ms)));
    return DSDN_RESULT(OK);
}

static bool can_agree(const struct dsdn_row_workload *w)
{
    uint32_t nodes = 1u + !dsdn_zero32(w->second) + !dsdn_zero32(w->third) + !dsdn_zero32(w->awaited1) + !dsdn_zero32(w->awaited2);
    return nodes >= dsdn_work_needed(w);
}

bool dsdn_crew_survives(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_workload *w = dsdn_workload_edit(c->state, row);
    bool assigned = dsdn_equal32(c->author, w->node);
    dsdn_crew_demote(w, c->author);
    if (!assigned) release_author(c, w);
    return !assigned && can_agree(w);
}

/* Nobody can tell who is wrong, so the next attempt prefers other nodes to all of them. */
void dsdn_crew_disagree(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_workload *w = dsdn_workload_edit(c->state, row);
    for (uint32_t seat = 0; seat < DSDN_WORK_SEATS; seat++) dsdn_crew_demote(w, dsdn_work_seat_node(w, seat));
    dsdn_work_again(c, row);
}

void dsdn_fire_seals_due(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_workload_find(c->state, subject);
    if (row == DSDN_NO_ROW || dsdn_workload_at(c->state, row)->state != DSDN_WORK_ASSIGNED) return;
    struct dsdn_row_workload *w = dsdn_workload_edit(c->state, row);
    uint8_t *const awaited[] = {w->awaited1, w->awaited2};
    for (uint32_t i = 0; i < 2; i++) {
        dsdn_crew_demote(w, awaited[i]);
        release(c->state, awaited[i]);
    }
    if (!can_agree(w)) dsdn_work_again(c, row);
}
