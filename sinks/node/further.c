/* further.c: workloads that several nodes compute, because their submitter asked for it
 * (docs/rules/work.md, "Several nodes"): this node is one of the others, and says its result first, and
 * sealed. */
#include "sinks/node/private.h"

#include "roles/dsdn.h"
#include "roles/work/queries.h"

static bool is_further(const struct dsdn_node *n, const struct dsdn_state *s, uint32_t row)
{
    uint32_t nodes[2], cnt = dsdn_work_further(s, row, dsdn_head(s)->time_ms, nodes);
    for (uint32_t i = 0; i < cnt; i++)
        if (dsdn_equal32(dsdn_node_at(s, nodes[i])->id, n->options.key->public_key)) return true;
    return false;
}

/* The log waits for this node, so it answers in time even when it has no result. */
static void look_as_drawn(struct dsdn_node *n, const struct dsdn_node_view *v, const struct dsdn_row_workload *w, bool heard)
{
    struct errand *e = node_errand(n, ERRAND_FURTHER, w->workload);
    if (!e && !(e = node_errand_add(n, ERRAND_FURTHER, w->workload))) return;
    if (!e->drawn || e->assigned_ms != w->assigned_ms) {
        e->drawn = true;
        e->assigned_ms = w->assigned_ms;
        e->until_ms = UINT64_MAX;
        e->gave_up = false;
        e->next_ms = e->tries = 0;
        if (e->step != STEP_WORK) e->step = e->known && !e->result.failed ? STEP_READY : STEP_REST;
        if (e->step == STEP_REST && !node_compute_takes(n, v->state, w)) {
            e->result = (struct dsdn_node_computed){.failed = DSDN_NODE_NOT_TAKEN};
            e->step = STEP_READY;
        }
    } else if (heard && e->step == STEP_SAID) {
        e->step = STEP_READY;
        e->next_ms = v->now_ms + ERRAND_REFUSED_MS;
    }
    e->due = true;
    node_errand_mind(e, v, dsdn_work_seals_due(w), dsdn_work_seals_due(w) - w->begun_ms);
}

void node_further_look(struct dsdn_node *n, const struct dsdn_node_view *v, bool heard)
{
    const struct dsdn_state *s = v->state;
    const struct dsdn_table *all = &s->tables[dsdn_TABLE_workload];
    uint32_t me = dsdn_node_find(s, n->options.key->public_key);
    for (uint32_t row = 0; me != DSDN_NO_ROW && row < all->row_end; row++) {
        const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
        if (!dsdn_table_live(all, row) || w->state != DSDN_WORK_ASSIGNED || w->replicas < 2) continue;
        if (dsdn_work_drawn(s, w)) {
            if (dsdn_work_awaits(w, n->options.key->public_key)) look_as_drawn(n, v, w, heard);
            continue;
        }
        if (!node_compute_takes(n, s, w) || !dsdn_work_could_further(s, row, me, dsdn_head(s)->time_ms)) continue;
        uint64_t mark = node_mark(n, w->workload, w->assigned_ms);
        if (n->compute.passed[row].further == mark || !is_further(n, s, row)) continue;
        struct errand *e = node_errand(n, ERRAND_FURTHER, w->workload);
        if (!e && !(e = node_errand_add(n, ERRAND_FURTHER, w->workload))) continue;
        e->due = e->step != STEP_READY || !e->result.failed;
        if (!e->due) n->compute.passed[row].further = mark; /* who could not run it says nothing, and does not run it again */
        if (!heard || e->step != STEP_SAID) continue;
        e->step = STEP_READY;
        e->next_ms = v->now_ms + ERRAND_REFUSED_MS;
    }
}

bool node_further_put(const struct dsdn_node *n, const struct errand *e, struct saying *saying)
{
    const struct dsdn_work_found found = {e->result.output_hash, e->result.store_after, e->result.trace_root,
                                          e->result.output_bytes, e->result.steps};
    uint8_t sealed[32];
    if (e->result.failed && e->drawn)
        node_put(saying, dsdn_EVENT_workload_failed, &(struct dsdn_ev_workload_failed){e->workload, e->result.failed});
    if (e->result.failed) return e->drawn;
    dsdn_work_seal(n->options.key->public_key, e->workload, &found, sealed);
    const uint64_t cpu_ns = dsdn_zero32(found.trace_root) ? found.instructions : 0; /* a count stays sealed */
    node_put(saying, dsdn_EVENT_redundant_result_posted,
             &(struct dsdn_ev_redundant_result_posted){e->workload, sealed, cpu_ns});
    return true;
}

bool node_further_lacks(const struct dsdn_row_workload *w)
{
    return w->state == DSDN_WORK_ASSIGNED && w->kind != DSDN_WORK_WASM && dsdn_work_alone(w);
}

/* What the others say counts only before the first node speaks: it waits for them, for half of its time at
 * most.  Once enough agree it waits a little longer for the last, who is paid only then. */
bool node_further_awaited(struct errand *e, const struct dsdn_node_view *v, uint32_t workload)
{
    enum { LAST_MS = 30000 };
    const struct dsdn_row_workload *w = dsdn_workload_at(v->state, workload);
    const struct dsdn_work_found found = {e->result.output_hash, e->result.store_after, e->result.trace_root,
                                          e->result.output_bytes, e->result.steps};
    uint64_t time_ms = dsdn_head(v->state)->time_ms;
    uint32_t nodes[2];
    if (w->replicas < 2 || w->state != DSDN_WORK_ASSIGNED) return false;
    bool drawn = dsdn_work_drawn(v->state, w);
    if (!drawn && node_further_lacks(w)) return true;
    if (!e->enough_ms && dsdn_work_consent(w, &found) == DSDN_WORK_AGREES) e->enough_ms = v->now_ms + 1;
    if (e->enough_ms && v->now_ms >= e->enough_ms + LAST_MS) return false;
    if (drawn) return dsdn_work_awaits(w, NULL); /* the log stops waiting in time */
    return time_ms < w->assigned_ms + (w->due_ms - w->assigned_ms) / 2 && dsdn_work_further(v->state, workload, time_ms, nodes);
}
