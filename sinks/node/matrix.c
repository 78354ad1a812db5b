/* matrix.c: matrix results of other nodes (docs/rules/matrix.md).  The node copies those that it was drawn to keep, checks
 * them and a sample of the others, and refutes a wrong one. */
#include "sinks/node/private.h"

#include "roles/dsdn.h"
#include "roles/matrix/queries.h"
#include "roles/work/queries.h"
#include "sinks/node/checks.h"

#include <stdlib.h>

enum { DOUBLINGS = 10, POSITION_LEN = 8 };

void dsdn_node_proved(struct dsdn_node *n, const uint8_t workload[32], struct dsdn_view proof)
{
    for (uint32_t i = 0; i < n->compute.cnt; i++) {
        struct errand *e = &n->compute.errands[i];
        if (e->step != STEP_WORK || !dsdn_equal32(e->workload, workload)) continue;
        free(e->proof);
        e->proof = malloc(proof.len);
        e->proof_len = (uint32_t)proof.len;
        if (e->proof) memcpy(e->proof, proof.bytes, proof.len);
    }
}

/* A matrix could not be fetched.  Each round copies the product again, so the pauses grow. */
static void start_again(struct errand *e, uint64_t now_ms)
{
    node_errand_forget(e);
    e->step = STEP_REST;
    e->next_ms = now_ms + ((uint64_t)ERRAND_REFUSED_MS << e->rounds);
    e->rounds += e->rounds < DOUBLINGS;
    e->tries = 0;
}

static void look_at_result(struct dsdn_node *n, const struct dsdn_node_view *v, const struct dsdn_row_matrix_task *task, bool heard)
{
    const struct dsdn_state *s = v->state;
    const uint8_t *me = n->options.key->public_key;
    uint32_t row = dsdn_workload_find(s, task->workload), execution = dsdn_execution_find(s, task->workload);
    if (row == DSDN_NO_ROW || execution == DSDN_NO_ROW || dsdn_equal32(dsdn_workload_at(s, row)->node, me)) return;
    const struct dsdn_row_execution *x = dsdn_execution_at(s, execution);
    bool confirms = dsdn_matrix_keeper_due(task, me), keeps = confirms || dsdn_matrix_keeps(s, task, me);
    if (!keeps && (!n->options.watches || n->options.watch_unasked)) return;
    uint64_t mark = node_mark(n, x->commitment, 0); /* the worker cannot know who will look */
    if (!keeps && mark % n->options.watches) return;
    if (!confirms && n->compute.passed[row].watched == mark) return;

    struct errand *e = node_errand(n, ERRAND_CHECK, task->workload);
    if (!confirms && !(e && e->proof) && dsdn_matrix_inputs_gone(s, task->workload)) return;
    e = node_check_errand(n, ERRAND_CHECK, x, confirms ? task->due_ms : CHECK_NOT_AWAITED);
    if (!e) return;
    if (e->step == STEP_SAID && heard) {
        e->step = STEP_READY;
        e->next_ms = v->now_ms + ERRAND_REFUSED_MS;
    }
    if (e->step != STEP_READY) return;
    if (!dsdn_equal32(e->result.output_hash, x->output_hash) || (e->result.failed && !confirms)) {
        start_again(e, v->now_ms);
    } else if (!confirms && !e->proof) {
        n->compute.passed[row].watched = mark;
        n->counts.watched++;
        e->due = false;
    }
}

/* Results that wait for this node's confirmation come first, because there are only so many errands. */
void node_matrix_look(struct dsdn_node *n, const struct dsdn_node_view *v, bool heard)
{
    const struct dsdn_state *s = v->state;
    const struct dsdn_table *tasks = &s->tables[dsdn_TABLE_matrix_task];
    if (n->options.direct) return;
    for (int confirms = 1; confirms >= 0; confirms--)
        for (uint32_t row = 0; row < tasks->row_end; row++) {
            const struct dsdn_row_matrix_task *task = dsdn_matrix_task_at(s, row);
            if (!dsdn_table_live(tasks, row) || task->stage < DSDN_MATRIX_COPYING) continue;
            if (dsdn_matrix_keeper_due(task, n->options.key->public_key) != confirms || !dsdn_work_until(s, task->workload)) continue;
            look_at_result(n, v, task, heard);
        }
}

bool node_matrix_put(struct dsdn_node *n, struct errand *e, struct saying *s)
{
    const struct dsdn_state *state = s->v->state;
    const struct dsdn_row_matrix_task *task = dsdn_matrix_task_of(state, e->workload);
    uint32_t x = dsdn_execution_find(state, e->workload);
    bool current = task && x != DSDN_NO_ROW && dsdn_equal32(dsdn_execution_at(state, x)->output_hash, e->result.output_hash);
    if (current && e->proof && e->proof_len > POSITION_LEN) {
        if (s->large) return false; /* in the next bundle */
        const struct dsdn_ev_entry_refuted refuted = {.workload = e->workload,
                                                      .row = dsdn_load32(e->proof),
                                                      .column = dsdn_load32(e->proof + 4),
                                                      .proof = {e->proof + POSITION_LEN, e->proof_len - POSITION_LEN}};
        node_put(s, dsdn_EVENT_entry_refuted, &refuted);
        n->counts.doubted++;
        return s->large = true;
    }
    if (current && dsdn_matrix_keeper_due(task, n->options.key->public_key)) {
        node_put(s, dsdn_EVENT_result_held, &(struct dsdn_ev_result_held){e->workload});
        return true;
    }
    e->next_ms = s->v->now_ms + ERRAND_REFUSED_MS; /* nothing to say; the next look ends the errand */
    return false;
}
