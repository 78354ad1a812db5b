#include "roles/authority/dispatch.h"

#include "log/array.h"
#include "roles/amount.h"
#include "roles/book/queries.h"
#include "roles/registry/queries.h"
#include "roles/work/queries.h"

#include <stdlib.h>

enum {
    LEAST_MS = 180000,   /* a node may be restarted meanwhile */
    BYTES_A_MS = 64,     /* of the slowest line */
    STEPS_A_MS = 100000, /* of WebAssembly: a thirtieth of what a processor does */
    LAYERS_MS = 420000,  /* to fetch the layers of an image, which the log does not name */
    NEW_MS = 600000,
    PLANS_IN_VAIN = 256 /* of one look: each may go past a thousand nodes, and anybody can ask for one */
};

int dsdn_dispatch_begin(struct dsdn_dispatch *d, const struct dsdn_state *s, struct dsdn_error *error)
{
    uint32_t workers = s->tables[dsdn_TABLE_worker].row_end, rows = workers + s->tables[dsdn_TABLE_contract].row_end;
    for (int i = 0; i < DSDN_DISPATCH_LINES; i++) d->lines[i].left = 0;
    if (!ARRAY_RESERVE(d->given, d->cap, rows)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to plan for %u workers", workers);
    if (!workers) return DSDN_OK;
    memset(d->given, 0, rows * sizeof *d->given);
    for (int i = 0; i < DSDN_DISPATCH_LINES; i++) {
        d->lines[i].left = s->tables[dsdn_TABLE_workload].row_end;
        d->lines[i].plans = PLANS_IN_VAIN;
    }
    return DSDN_OK;
}

/* A row that is not done ends claim_ms after it was submitted. */
static bool is_new(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms)
{
    uint64_t since_ms = w->tries ? w->assigned_ms : w->end_ms - (uint64_t)DSDN_SETTING(s, claim_ms);
    return time_ms < since_ms + NEW_MS;
}

static uint64_t fetch_ms(const struct dsdn_state *s, const uint8_t object[32])
{
    uint32_t row = dsdn_object_find(s, object);
    return row == DSDN_NO_ROW ? 0 : dsdn_object_at(s, row)->size / BYTES_A_MS;
}

static uint64_t run_ms(const struct dsdn_row_workload *w)
{
    if (w->kind == DSDN_WORK_WASM) return w->steps_max / STEPS_A_MS;
    uint64_t ms = w->steps_max / 1000000;
    if (dsdn_work_exact(w)) ms *= DSDN_WORK_INSTRUCTION_NS / DSDN_WORK_INSTRUCTION_CYCLES;
    return w->kind == DSDN_WORK_IMAGE ? LAYERS_MS + ms : ms;
}

/* `turns`: how many workloads each slot of the node has to do, with this one. */
static uint64_t allowed_ms(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint32_t turns)
{
    if (w->tries + 1u >= DSDN_WORK_TRIES || !w->steps_max) return UINT64_MAX;
    uint64_t ms = LEAST_MS + run_ms(w);
    ms += fetch_ms(s, w->module) + fetch_ms(s, w->input) + fetch_ms(s, w->store);
    return dsdn_capped_mul(ms, (uint64_t)turns << (w->tries + (w->replicas > 1)));
}

/* How many workloads this look has given to the running contract of a workload. */
static uint16_t *given_to_contract(const struct dsdn_dispatch *d, const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    return &d->given[s->tables[dsdn_TABLE_worker].row_end + dsdn_contract_find(s, w->contract)];
}

/* A buyer can queue many workloads for nothing, so those that wait for a slot must not use up the plans of a look. */
static bool waits_for_slot(const struct dsdn_dispatch *d, const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms)
{
    if (w->pricing != DSDN_PRICING_CONTRACT) return false;
    if (dsdn_contract_plan(s, w->contract, w, time_ms) == DSDN_NO_ROW) return true;
    const struct dsdn_row_contract *k = dsdn_contract_running(s, w->contract);
    return k->busy + *given_to_contract(d, s, w) >= k->slots;
}

/* The next one that waits in a line, or NULL. */
static const struct dsdn_row_workload *next_in(struct dsdn_dispatch *d, int which, const struct dsdn_state *s,
                                               uint64_t time_ms)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_workload];
    struct dsdn_dispatch_line *line = &d->lines[which];
    while (line->left && line->plans) {
        uint32_t row = line->at < t->row_end ? line->at : 0;
        line->at = row + 1;
        line->left--;
        const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
        if (dsdn_table_live(t, row) && w->state == DSDN_WORK_QUEUED && w->pricing != DSDN_PRICING_AUCTION && w->deadline > time_ms &&
            is_new(s, w, time_ms) == (which == DSDN_DISPATCH_NEW) && !waits_for_slot(d, s, w, time_ms))
            return w;
    }
    return NULL;
}

/* Gives the workload to a worker and returns how many workloads each of its slots then has. */
static uint32_t give(struct dsdn_dispatch *d, const struct dsdn_state *s, const struct dsdn_row_workload *w, uint32_t row)
{
    if (w->pricing == DSDN_PRICING_CONTRACT) {
        ++*given_to_contract(d, s, w);
        return 1;
    }
    const struct dsdn_open_slots open = dsdn_book_open_slots(s, dsdn_worker_at(s, row));
    return 1u + (open.busy + d->given[row]++) / (open.slots ? open.slots : 1);
}

/* The draw ignores load, which anybody could create in order to steer it.  So the assignment waits for room at the drawn nodes,
 * but for at most half of the workload's time: a node that is always full must not block it. */
static bool waits_for_room(const struct dsdn_dispatch *d, const struct dsdn_state *s, const struct dsdn_row_workload *w,
                           uint64_t time_ms, const uint32_t *workers, uint32_t cnt)
{
    bool full = false;
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_row_worker *worker = dsdn_worker_at(s, workers[i]);
        full |= (uint32_t)(worker->busy + d->given[workers[i]]) >= DSDN_WORK_QUEUE * worker->slots;
    }
    return full && time_ms < w->submitted_ms + (w->deadline - w->submitted_ms) / 2;
}

/* Writes the workers (rows) to which the workload is assigned now, and returns their number. */
static uint32_t plan(const struct dsdn_dispatch *d, const struct dsdn_state *s, const struct dsdn_row_workload *w,
                     uint64_t time_ms, uint32_t workers[DSDN_WORK_SEATS])
{
    if (!dsdn_work_drawn(s, w)) return (workers[0] = dsdn_work_plan(s, w, time_ms, d->given)) != DSDN_NO_ROW;
    uint32_t cnt = dsdn_work_crew(s, w, time_ms, workers);
    return waits_for_room(d, s, w, time_ms, workers, cnt) ? 0 : cnt;
}

bool dsdn_dispatch_next(struct dsdn_dispatch *d, const struct dsdn_state *s, uint64_t time_ms,
                        uint64_t most_ms, struct dsdn_ev_workload_assigned *e)
{
    for (int line = 0; line < DSDN_DISPATCH_LINES; line++)
        for (const struct dsdn_row_workload *w; (w = next_in(d, line, s, time_ms)); d->lines[line].plans--) {
            uint32_t workers[DSDN_WORK_SEATS], cnt = plan(d, s, w, time_ms, workers), turns = 0;
            if (!cnt) continue;
            for (uint32_t i = 0; i < cnt; i++) {
                uint32_t of_one = give(d, s, w, workers[i]);
                if (of_one > turns) turns = of_one;
            }
            const struct dsdn_row_worker *worker = dsdn_worker_at(s, workers[0]);
            uint64_t ms = allowed_ms(s, w, turns);
            if (ms > most_ms) ms = most_ms;
            if (ms > w->deadline - time_ms) ms = w->deadline - time_ms;
            *e = (struct dsdn_ev_workload_assigned){w->workload, worker->node, time_ms + ms};
            return true;
        }
    return false;
}

void dsdn_dispatch_undo(struct dsdn_dispatch *d, const struct dsdn_state *s, const uint8_t node[32])
{
    d->given[dsdn_worker_find(s, node)]--;
}

/* Being given up costs the winner of an auction its bond, and five seconds of downtime can cause a quarantine. */
static bool winner_may_return(const struct dsdn_row_workload *w, const struct dsdn_row_node *n, uint64_t time_ms)
{
    return w->pricing == DSDN_PRICING_AUCTION && n->status == DSDN_NODE_QUARANTINED && time_ms < n->status_ms + LEAST_MS;
}

/* Its time is over, or its node is out. */
static bool is_orphan(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms)
{
    if (w->state != DSDN_WORK_ASSIGNED) return w->state == DSDN_WORK_QUEUED && (w->deadline <= time_ms || dsdn_contract_lapsed(s, w));
    uint32_t node = dsdn_node_find(s, w->node);
    if (node != DSDN_NO_ROW && winner_may_return(w, dsdn_node_at(s, node), time_ms)) return false;
    return node == DSDN_NO_ROW || dsdn_node_at(s, node)->status != DSDN_NODE_ACTIVE;
}

bool dsdn_dispatch_orphan(const struct dsdn_state *s, uint64_t time_ms, uint32_t *row,
                          struct dsdn_ev_workload_failed *e)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_workload];
    while (*row < t->row_end) {
        const struct dsdn_row_workload *w = dsdn_workload_at(s, *row);
        if (!dsdn_table_live(t, (*row)++) || !is_orphan(s, w, time_ms)) continue;
        *e = (struct dsdn_ev_workload_failed){w->workload, 0};
        return true;
    }
    return false;
}
