/* cleanup.c: removes the replicas and rows that their nodes and owners have left behind. */
#include "roles/authority/planner.h"

#include "roles/chain/queries.h"
#include "roles/storage/chunk.h"
#include "roles/storage/copies.h"
#include "roles/storage/deposit.h"
#include "roles/storage/queries.h"

#include <sys/param.h>

enum {
    REMOVE_WAIT_MS = 3600000, /* for a node to remove a deleted replica itself; leave_ms if that is less */
    REMOVE_WAIT_MIN_MS = 60000, /* nodes await settlement, which on a devnet takes as long as leave_ms */
    ERASE_WAIT_MS = 7 * 86400000,
    ERASE_EVERY_MS = 600000, /* so that erasures share their batches */
    ERASED_OBJECTS = 256     /* in one look */
};

/* ---- what is gone ---- */

static bool erasure_due(uint64_t gone_ms, uint64_t time_ms)
{
    return dsdn_time_after(gone_ms, ERASE_WAIT_MS) <= time_ms - time_ms % ERASE_EVERY_MS;
}

bool cleanup_chunk_due(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk)
{
    if (!dsdn_rent_known(s) || !dsdn_chunk_to_go(s, chunk)) return false;
    uint64_t gone_ms = dsdn_query_gone_since(s, chunk);
    if (!dsdn_chunk_held(dsdn_chunk_at(s, chunk)))
        return dsdn_rows_erasable(s) && erasure_due(gone_ms, time_ms);
    int64_t wait_ms = MIN(DSDN_SETTING(s, leave_ms), REMOVE_WAIT_MS);
    return dsdn_time_after(gone_ms, MAX(wait_ms, REMOVE_WAIT_MIN_MS)) <= time_ms;
}

/* A bucket's head has no chunks, and is in use until its lease ends. */
static uint64_t object_gone_since(const struct dsdn_state *s, const struct dsdn_row_object *o)
{
    uint8_t key[33] = {DSDN_ROW_OBJECT};
    memcpy(key + 1, o->object, 32);
    uint32_t request = o->deleted && o->chunk_count ? dsdn_delete_request_find(s, key) : DSDN_NO_ROW;
    return request != DSDN_NO_ROW ? dsdn_delete_request_at(s, request)->requested_ms
                                  : dsdn_rent_ended(s, o->owner);
}

bool cleanup_object_due(const struct dsdn_state *s, uint64_t time_ms, uint32_t object)
{
    const struct dsdn_row_object *o = dsdn_object_at(s, object);
    if (!dsdn_table_live(&s->tables[dsdn_TABLE_object], object) || o->chunk_rows || !dsdn_rows_erasable(s))
        return false;
    return !dsdn_erase_refusal(s, DSDN_ROW_OBJECT, object, true) &&
           erasure_due(object_gone_since(s, o), time_ms);
}

static void remove_replica(struct dsdn_authority *a, const uint8_t chunk[32], const uint8_t node[32],
                           enum dsdn_removal reason)
{
    planner_add(&a->planned, dsdn_EVENT_replica_removed,
                &(struct dsdn_ev_replica_removed){chunk, node, (uint8_t)reason});
}

/* The owner pays for a replica until it is removed.  The chunk's row goes with the last one. */
static void remove_chunk(struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk)
{
    const uint8_t *key = dsdn_chunk_at(s, chunk)->chunk;
    uint32_t nodes[DSDN_REPLICAS_MAX], cnt = dsdn_query_replicas(s, chunk, nodes);
    if (!cnt)
        planner_add(&a->planned, dsdn_EVENT_row_erased, &(struct dsdn_ev_row_erased){DSDN_ROW_CHUNK, key});
    while (cnt--) remove_replica(a, key, dsdn_node_at(s, nodes[cnt])->id, DSDN_REMOVED_DELETED);
}

void cleanup_gone(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t most)
{
    struct backlog *b = &a->backlog;
    uint32_t cnt = backlog_slice(b, s, LIST_GONE);
    for (uint32_t i = 0; i < cnt && a->planned.cnt < most; i++)
        if (cleanup_chunk_due(s, time_ms, b->slice[i])) remove_chunk(a, s, b->slice[i]);
    most = MIN(most, a->planned.cnt + ERASED_OBJECTS);
    for (uint32_t row = 0;
         a->planned.cnt < most && (row = dsdn_row_set_next(&b->erasable, row)) != DSDN_NO_ROW; row++) {
        const struct dsdn_ev_row_erased e = {DSDN_ROW_OBJECT, dsdn_object_at(s, row)->object};
        if (!cleanup_object_due(s, time_ms, row))
            dsdn_row_set_put(&b->erasable, row, false);
        else if (!planner_add(&a->planned, dsdn_EVENT_row_erased, &e))
            return;
    }
}

/* ---- suspect replicas ---- */

/* The suspect replicas of a node that is retired, deregistered or without its reserve are not protected, and
 * it may never remove them. */
static void remove_spare(struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    for (uint32_t i = 0; i < k->suspects_cnt; i++) {
        uint32_t node = k->suspects[i];
        if (!dsdn_node_leaving(s, node) && dsdn_reserve_pledged(s, dsdn_node_at(s, node))) continue;
        if (dsdn_copies_spare(s, chunk, dsdn_query_replica(s, chunk, node)))
            remove_replica(a, k->chunk, dsdn_node_at(s, node)->id, DSDN_REMOVED_SURPLUS);
    }
}

void cleanup_suspects(struct dsdn_authority *a, const struct dsdn_state *s, uint32_t most)
{
    uint32_t cnt = backlog_slice(&a->backlog, s, LIST_SUSPECTS);
    for (uint32_t i = 0; i < cnt && a->planned.cnt < most; i++) {
        uint32_t chunk = a->backlog.slice[i];
        if (!dsdn_chunk_to_go(s, chunk)) remove_spare(a, s, chunk);
    }
}
