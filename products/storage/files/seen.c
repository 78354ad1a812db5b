#include "products/storage/files/seen.h"

#include "roles/storage/chunk.h"
#include "roles/storage/copies.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "statemachine/clock.h"

static void offer(const struct dsdn_state *s, uint32_t node, struct dsdn_upload_seen *seen)
{
    if (seen->node_cnt < DSDN_UPLOAD_NODES)
        memcpy(seen->node[seen->node_cnt++], dsdn_node_at(s, node)->id, 32);
}

/* Replicas of a declared chunk, then whom the plan would add. */
static void replicas(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk,
                     struct dsdn_upload_seen *seen)
{
    uint32_t nodes[DSDN_REPLICAS_MAX], cnt = dsdn_query_replicas(s, chunk, nodes), want;
    struct dsdn_placement plan;
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, dsdn_query_replica(s, chunk, nodes[i]));
        if (r->state != DSDN_REPLICA_SUSPECT && !dsdn_replica_leaving(s, dsdn_query_replica(s, chunk, nodes[i]))) seen->planned++;
        if (r->state == DSDN_REPLICA_ASSIGNED) {
            offer(s, nodes[i], seen);
            seen->assigned = seen->node_cnt;
            uint64_t due = dsdn_clock_wall(s, r->deadline_ms), left = due > time_ms ? due - time_ms : 0;
            if (!seen->lapse_ms || left < seen->lapse_ms) seen->lapse_ms = left;
        }
        if (r->state == DSDN_REPLICA_LIVE) seen->live++;
    }
    if (seen->assigned && !dsdn_placement_plan(s, time_ms, chunk, 1, &plan)) seen->lapse_ms = 0;
    want = dsdn_placement_want(s, chunk);
    cnt = want ? dsdn_placement_plan(s, time_ms, chunk, want, &plan) : 0;
    for (uint32_t i = 0; i < cnt; i++) offer(s, plan.node[i], seen);
    seen->planned = (uint8_t)(seen->planned + cnt);
    if (seen->planned < seen->live) seen->planned = seen->live; /* leaving replicas without a successor */
}

static bool same(const struct dsdn_row_chunk *k, const struct dsdn_file_chunk *chunk)
{
    return k->size == chunk->size && dsdn_equal32(dsdn_chunk_content(k), chunk->content) &&
           dsdn_equal32(k->leaf_root, chunk->leaf_root);
}

void dsdn_seen_upload(const struct dsdn_state *s, uint64_t time_ms, const uint8_t owner[32],
                      const uint8_t object[32], uint8_t rf, const struct dsdn_file_chunk *chunk,
                      struct dsdn_upload_seen *seen)
{
    uint32_t row = dsdn_query_object(s, owner, object), life = 0;
    uint8_t key[32];
    memset(seen, 0, sizeof *seen);
    dsdn_object_key(owner, object, key);
    if (row != DSDN_NO_ROW) {
        const struct dsdn_row_object *o = dsdn_object_at(s, row);
        seen->deleted = dsdn_object_gone(s, o);
        seen->object = !seen->deleted;
        if (seen->object) {
            seen->rf = o->rf;
            memcpy(key, o->object, 32);
        }
        if (dsdn_equal32(key, o->object))
            life = o->life + seen->deleted; /* declared anew it begins another one */
    }
    uint32_t at = seen->object ? dsdn_query_chunk(s, row, chunk->index) : DSDN_NO_ROW;
    if (at != DSDN_NO_ROW && !dsdn_chunk_to_go(s, at)) {
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, at);
        seen->declared = same(k, chunk);
        seen->conflict = !seen->declared;
        memcpy(seen->key, k->chunk, 32);
        if (seen->declared) replicas(s, time_ms, at, seen);
        return;
    }
    const struct dsdn_ev_chunk_declared e = {.chunk = chunk->content,
                                             .object = object,
                                             .index = chunk->index,
                                             .size = chunk->size,
                                             .leaf_size = DSDN_LEAF_BYTES,
                                             .leaf_root = chunk->leaf_root};
    struct dsdn_placement plan;
    dsdn_chunk_key(key, life, &e, seen->key);
    uint32_t cnt = dsdn_placement_of(s, time_ms, seen->key, rf, &plan);
    for (uint32_t i = 0; i < cnt; i++) offer(s, plan.node[i], seen);
    seen->planned = (uint8_t)cnt;
}

uint32_t dsdn_seen_object(const struct dsdn_state *s, const uint8_t owner[32], const uint8_t object[32],
                          uint32_t *chunk_cnt)
{
    uint32_t row = dsdn_query_object(s, owner, object);
    if (row == DSDN_NO_ROW || dsdn_object_at(s, row)->deleted) return DSDN_NO_ROW;
    *chunk_cnt = dsdn_object_at(s, row)->chunk_count;
    return row;
}

bool dsdn_seen_chunk(const struct dsdn_state *s, uint32_t object, uint32_t index,
                     struct dsdn_file_chunk *chunk, uint8_t key[32])
{
    uint32_t row = dsdn_query_chunk(s, object, index);
    if (row == DSDN_NO_ROW || dsdn_chunk_to_go(s, row)) return false;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    *chunk = (struct dsdn_file_chunk){.index = index, .size = k->size};
    memcpy(chunk->content, dsdn_chunk_content(k), 32);
    memcpy(chunk->leaf_root, k->leaf_root, 32);
    memcpy(key, k->chunk, 32);
    return true;
}
