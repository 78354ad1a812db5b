#include "roles/storage/seniority.h"

#include "roles/blame.h"
#include "roles/chain/queries.h"
#include "roles/storage/copies.h"
#include "roles/storage/queries.h"

/* A checkpoint can list a holder without a row. */
static const struct dsdn_row_replica *replica_of(const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    static const struct dsdn_row_replica none;
    uint32_t row = dsdn_query_replica(s, chunk, node);
    return row == DSDN_NO_ROW ? &none : dsdn_replica_at(s, row);
}

static uint64_t rank_of(const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    if (dsdn_node_leaving(s, node) || !dsdn_reserve_pledged(s, dsdn_node_at(s, node))) return UINT64_MAX;
    return dsdn_seniority_rank(replica_of(s, chunk, node));
}

/* No more are protected than the set of suspects can hold, so there is always room for one that has to become suspect. */
bool dsdn_replica_protected(const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    uint64_t rank = rank_of(s, chunk, node);
    uint32_t ahead = 0;
    if (rank == UINT64_MAX) return false;
    for (uint32_t i = 0; i < k->holders_cnt; i++) ahead += rank_of(s, chunk, k->holders[i]) < rank;
    for (uint32_t i = 0; i < k->suspects_cnt; i++) ahead += rank_of(s, chunk, k->suspects[i]) < rank;
    return ahead < dsdn_object_at(s, k->object)->rf && ahead < DSDN_SUSPECT_MAX;
}

bool dsdn_seniority_doubled(const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        uint32_t other = k->holders[i];
        if (other == node || !dsdn_equal32(dsdn_node_at(s, other)->operator, dsdn_node_at(s, node)->operator)) continue;
        const struct dsdn_row_replica *r = replica_of(s, chunk, other);
        if (r->state == DSDN_REPLICA_LIVE && !r->leaving && rank_of(s, chunk, other) < rank_of(s, chunk, node)) return true;
    }
    return false;
}

/* A replica that is closed while it is drawn for a receipt counts as missed, so a return could be timed to have it fined. */
dsdn_outcome dsdn_seniority_return(const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    if (k->live_cnt < dsdn_object_at(s, k->object)->rf || !dsdn_replica_protected(s, chunk, node)) return DSDN_RESULT(OK);
    if (dsdn_node_at(s, node)->status != DSDN_NODE_ACTIVE)
        return DSDN_UNMET_BY(s, NODE_STATUS, dsdn_node_at(s, node)->status);
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        const struct dsdn_row_replica *r = replica_of(s, chunk, k->holders[i]);
        if (r->state == DSDN_REPLICA_LIVE && r->deadline_ms) return DSDN_RESULT(LIMIT);
    }
    return DSDN_RESULT(OK);
}
