#include "roles/authority/moves.h"

#include "roles/duties/handover.h"
#include "roles/duties/retire.h"
#include "roles/reducers.h"
#include "roles/storage/copies.h"
#include "roles/storage/spread.h"

enum { EXAMINED = 256, RELEASED = 4 }; /* in one look */

bool dsdn_move_waits(const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        if (!dsdn_retire_collecting(s, k->holders[i])) continue;
        uint32_t replica = dsdn_query_replica(s, chunk, k->holders[i]);
        if (replica != DSDN_NO_ROW && dsdn_replica_leaving(s, replica)) return true;
    }
    return false;
}

static uint32_t crowded_holder(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    if (k->live_cnt < 2 || k->live_cnt != k->holders_cnt || k->live_cnt != dsdn_object_at(s, k->object)->rf) return DSDN_NO_ROW;
    if (dsdn_chunk_to_go(s, chunk)) return DSDN_NO_ROW;
    for (uint32_t i = 0; i < k->holders_cnt; i++)
        if (dsdn_handover_timely(s, k->holders[i]) && dsdn_spread_crowded(s, time_ms, chunk, k->holders[i])) return k->holders[i];
    return DSDN_NO_ROW;
}

void dsdn_moves_spread(const struct dsdn_state *s, uint64_t time_ms, uint32_t *cursor, dsdn_repair_emit *emit, void *self)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_chunk];
    for (uint32_t i = 0, released = 0; i < EXAMINED && i < t->row_end && released < RELEASED; i++) {
        uint32_t chunk = *cursor = (*cursor + 1) % t->row_end;
        uint32_t holder = dsdn_table_live(t, chunk) ? crowded_holder(s, time_ms, chunk) : DSDN_NO_ROW;
        if (holder == DSDN_NO_ROW) continue;
        struct dsdn_ev_replica_released e = {dsdn_chunk_at(s, chunk)->chunk, dsdn_node_at(s, holder)->id};
        emit(self, dsdn_EVENT_replica_released, &e);
        released++;
    }
}
