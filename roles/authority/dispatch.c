#include "roles/authority/dispatch.h"

#include "roles/amount.h"
#include "roles/registry/queries.h"
#include "roles/work/queries.h"

#include <stdlib.h>

enum {
    LEAST_MS = 180000,   /* a node may be restarted meanwhile */
    BYTES_A_MS = 64,     /* of the slowest line */
    STEPS_A_MS = 100000, /* of WebAssembly: a thirtieth of what a processor does */
    PLANS_IN_VAIN = 256  /* of one look: each may go past a thousand nodes, and anybody can ask for one */
};

int dsdn_dispatch_begin(struct dsdn_dispatch *d, const struct dsdn_state *s, struct dsdn_error *error)
{
    uint32_t workers = s->tables[dsdn_TABLE_worker].row_end;
    d->left = 0;
    if (d->cap < workers) {
        uint16_t *grown = realloc(d->given, workers * sizeof *grown);
        if (!grown) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to plan for %u workers", workers);
        d->given = grown;
        d->cap = workers;
    }
    if (!workers) return DSDN_OK;
    memset(d->given, 0, workers * sizeof *d->given);
    d->left = s->tables[dsdn_TABLE_workload].row_end;
    d->plans = PLANS_IN_VAIN;
    return DSDN_OK;
}

static uint64_t fetch_ms(const struct dsdn_state *s, const uint8_t object[32])
{
    uint32_t row = dsdn_object_find(s, object);
    return row == DSDN_NO_ROW ? 0 : dsdn_object_at(s, row)->size / BYTES_A_MS;
}

/* `turns`: how many workloads each slot of the node has to do, with this one. */
static uint64_t allowed_ms(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint32_t turns)
{
    if (w->tries + 1u >= DSDN_WORK_TRIES || !w->steps_max) return UINT64_MAX;
    uint64_t ms = LEAST_MS + w->steps_max / (w->kind == DSDN_WORK_WASM ? STEPS_A_MS : 1000000);
    ms += fetch_ms(s, w->module) + fetch_ms(s, w->input) + fetch_ms(s, w->store);
    return dsdn_capped_mul(ms, (uint64_t)turns << (w->tries + (w->replicas > 1)));
}

bool dsdn_dispatch_next(struct dsdn_dispatch *d, const struct dsdn_state *s, uint64_t time_ms,
                        uint64_t most_ms, struct dsdn_ev_workload_assigned *e)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_workload];
    while (d->left && d->plans) {
        uint32_t row = d->at < t->row_end ? d->at : 0;
        d->at = row + 1;
        d->left--;
        const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
        if (!dsdn_table_live(t, row) || w->state != DSDN_WORK_QUEUED || w->deadline <= time_ms) continue;
        uint32_t planned = dsdn_work_planned_after(s, row, time_ms, d->given);
        if (planned == DSDN_NO_ROW) {
            d->plans--;
            continue;
        }
        const struct dsdn_row_worker *worker = dsdn_worker_at(s, planned);
        uint64_t ms = allowed_ms(s, w, 1u + (uint32_t)(worker->busy + d->given[planned]++) / worker->slots);
        if (ms > most_ms) ms = most_ms;
        if (ms > w->deadline - time_ms) ms = w->deadline - time_ms;
        *e = (struct dsdn_ev_workload_assigned){w->workload, worker->node, time_ms + ms};
        return true;
    }
    return false;
}

bool dsdn_dispatch_orphan(const struct dsdn_state *s, uint32_t *row, struct dsdn_ev_workload_failed *e)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_workload];
    while (*row < t->row_end) {
        const struct dsdn_row_workload *w = dsdn_workload_at(s, *row);
        if (!dsdn_table_live(t, (*row)++) || w->state != DSDN_WORK_ASSIGNED) continue;
        uint32_t node = dsdn_node_find(s, w->node);
        if (node != DSDN_NO_ROW && dsdn_node_at(s, node)->status == DSDN_NODE_ACTIVE) continue;
        *e = (struct dsdn_ev_workload_failed){w->workload, 0};
        return true;
    }
    return false;
}
