#include "roles/duties/retire.h"

#include "roles/receipts/pot.h"
#include "roles/receipts/queries.h"
#include "roles/reducers.h"
#include "roles/rent/queries.h"
#include "roles/storage/copies.h"
#include "roles/storage/placement.h"
#include "roles/work/queries.h"
#include "statemachine/clock.h"

bool dsdn_retiring(const struct dsdn_state *s, uint32_t node)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    return n->retiring && n->status != DSDN_NODE_CLOSED;
}

bool dsdn_departed(const struct dsdn_state *s, uint32_t node)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    if (dsdn_state_v3(s) && !n->unplaced) return false; /* the migration marks the nodes that left without their rows */
    return n->status == DSDN_NODE_CLOSED && n->role == DSDN_NODE_ROLE_STORAGE &&
           dsdn_head(s)->time_ms - n->status_ms < DSDN_DEPARTED_MS;
}

static uint32_t wanted(const struct dsdn_state *s, uint32_t chunk)
{
    return dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->rf;
}

bool dsdn_chunk_short(const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    return !k->open_ms && k->live_cnt < wanted(s, chunk) && !dsdn_chunk_to_go(s, chunk);
}

bool dsdn_retire_has_target(const struct dsdn_state *s, uint32_t chunk)
{
    struct dsdn_placement plan;
    return dsdn_placement_plan(s, dsdn_head(s)->time_ms, chunk, 1, &plan) != 0;
}

bool dsdn_retire_collecting(const struct dsdn_state *s, uint32_t node)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    if (n->status == DSDN_NODE_CLOSED || !dsdn_pot_settling(s, n->id, n->retiring_ms)) return false;
    if (dsdn_pot_pending(s, n->id) || n->replica_cnt > DSDN_SMALL_NODE) return true; /* adding up its rent would cost more than the wait */
    uint64_t reward = dsdn_collection_of(s, n->id, dsdn_head(s)->time_ms).reward;
    return reward && reward >= (uint64_t)DSDN_SETTING(s, receipt_min);
}

bool dsdn_retire_moving(const struct dsdn_state *s, uint32_t node)
{
    enum { BY_NODE = 0 };
    if (!dsdn_node_at(s, node)->replica_cnt) return false;
    bool held_back = dsdn_retire_collecting(s, node);
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_replica], BY_NODE, dsdn_node_at(s, node)->id, 32);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, row);
        uint32_t chunk = r->state == DSDN_REPLICA_LIVE && dsdn_replica_leaving(s, row) ? dsdn_chunk_find(s, r->chunk) : DSDN_NO_ROW;
        if (chunk == DSDN_NO_ROW || dsdn_chunk_to_go(s, chunk)) continue;
        if (dsdn_chunk_at(s, chunk)->holders_cnt > wanted(s, chunk)) return true;
        if (!held_back && dsdn_retire_has_target(s, chunk)) return true;
    }
    return false;
}

/* ---- progress ---- */

static void count_chunks(const struct dsdn_state *s, const uint8_t id[32], struct dsdn_retire_progress *p)
{
    enum { BY_NODE = 0 };
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_replica], BY_NODE, id, 32);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        uint32_t chunk = dsdn_chunk_find(s, dsdn_replica_at(s, row)->chunk);
        if (chunk == DSDN_NO_ROW || dsdn_chunk_to_go(s, chunk)) continue;
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
        uint32_t staying = dsdn_copies_staying(s, chunk);
        if (staying >= wanted(s, chunk)) continue;
        p->chunks++;
        p->bytes += k->size;
        p->last_copies += !staying;
        p->stuck += k->holders_cnt == k->live_cnt && !dsdn_retire_has_target(s, chunk);
    }
}

static uint32_t count_workloads(const struct dsdn_state *s, const uint8_t id[32])
{
    const struct dsdn_table *workloads = &s->tables[dsdn_TABLE_workload];
    uint32_t worker = dsdn_worker_find(s, id);
    if (worker == DSDN_NO_ROW) return 0;
    uint32_t cnt = dsdn_worker_at(s, worker)->busy + dsdn_worker_at(s, worker)->games + dsdn_worker_at(s, worker)->pledges;
    for (uint32_t row = 0; row < workloads->row_end; row++)
        cnt += dsdn_table_live(workloads, row) && dsdn_work_depends_on(s, dsdn_workload_at(s, row), id);
    return cnt;
}

static uint32_t count_rewards(const struct dsdn_state *s, uint32_t node)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    uint64_t time_ms = dsdn_head(s)->time_ms;
    struct dsdn_walk w;
    uint32_t cnt = 0;
    dsdn_receipts_by_node(&w, s, n->id);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
        cnt += r->state < DSDN_RECEIPT_CLAIMED && !dsdn_payee_refusal(s, node, r->payer, time_ms);
    }
    return cnt + dsdn_retire_collecting(s, node);
}

struct dsdn_retire_progress dsdn_retire_progress(const struct dsdn_state *s, uint32_t node)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    struct dsdn_retire_progress p = {.placeable = n->status == DSDN_NODE_ACTIVE && !n->retiring &&
                                                  n->tls_not_after > dsdn_head(s)->time_ms};
    count_chunks(s, n->id, &p);
    if (!dsdn_rent_known(s)) return p;
    p.workloads = count_workloads(s, n->id);
    p.collecting = dsdn_retire_collecting(s, node);
    p.rewards = count_rewards(s, node);
    return p;
}
