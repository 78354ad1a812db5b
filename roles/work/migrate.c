/* migrate.c: converts the workloads that are open when protocol 3.0.0 is activated (docs/rules/earlier.md). */
#include "roles/work/effects.h"
#include "roles/work/work.h"

void dsdn_work_migrate_rows(const struct dsdn_state *s, uint32_t *rows)
{
    rows[dsdn_sys_TABLE_deadline] += s->tables[dsdn_TABLE_workload].live_cnt;
}

static void migrate_single(struct dsdn_context *c, struct dsdn_row_workload *w)
{
    w->begun_ms = w->assigned_ms;
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, w->due_ms, DSDN_DEADLINE_work_due, w->workload, 32);
}

/* Its nodes were not drawn, so the attempt starts again.  That does not count as a failure. */
static void migrate_redundant(struct dsdn_context *c, struct dsdn_row_workload *w)
{
    if (w->state == DSDN_WORK_ASSIGNED) dsdn_worker_ends(c->state, w->node);
    w->state = DSDN_WORK_QUEUED;
    dsdn_crew_forget_results(w);
    w->submitted_ms = c->time_ms;
}

void dsdn_work_migrate(struct dsdn_context *c)
{
    const struct dsdn_table *workloads = &c->state->tables[dsdn_TABLE_workload];
    for (uint32_t row = 0; row < workloads->row_end; row++) {
        if (!dsdn_table_live(workloads, row)) continue;
        const struct dsdn_row_workload *w = dsdn_workload_at(c->state, row);
        bool assigned = w->state == DSDN_WORK_ASSIGNED;
        if (assigned) dsdn_deadline_clear(c, DSDN_CLOCK_TIME, w->due_ms, DSDN_DEADLINE_work_due, w->workload, 32);
        if (w->replicas > 1 && (assigned || w->state == DSDN_WORK_QUEUED))
            migrate_redundant(c, dsdn_workload_edit(c->state, row));
        else if (assigned)
            migrate_single(c, dsdn_workload_edit(c->state, row));
    }
}
