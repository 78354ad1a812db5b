#include "roles/duties/handover.h"

#include "roles/economy/queries.h"
#include "roles/receipts/pot.h"
#include "roles/reducers.h"
#include "roles/storage/copies.h"
#include "roles/storage/seniority.h"
#include "roles/storage/spread.h"

enum { PERIOD_MAX_MS = 30000, PERIODS_PER_TIMEOUT = 20, EXAMINED = 8, INDEX_BY_NODE = 0 };
enum { TIMELY_SHARE = 8, TIMELY_LEAST_MS = 60000 };

uint64_t dsdn_handover_period(const struct dsdn_state *s)
{
    uint64_t period = (uint64_t)DSDN_SETTING(s, liveness_timeout_ms) / PERIODS_PER_TIMEOUT;
    return period < PERIOD_MAX_MS ? period : PERIOD_MAX_MS;
}

bool dsdn_handover_timely(const struct dsdn_state *s, uint32_t node)
{
    uint32_t row = dsdn_pot_find(s, dsdn_node_at(s, node)->id);
    if (row == DSDN_NO_ROW || !dsdn_storage_price(s)) return true;
    const struct dsdn_row_pot *pot = dsdn_pot_at(s, row);
    uint64_t time_ms = dsdn_head(s)->time_ms;
    int64_t window_ms = DSDN_SETTING(s, collect_ms) / TIMELY_SHARE;
    if (window_ms < TIMELY_LEAST_MS) window_ms = TIMELY_LEAST_MS;
    return pot->stage == DSDN_POT_IDLE &&
           (time_ms < dsdn_time_after(pot->collected_ms, window_ms) || time_ms > dsdn_time_after(pot->due_ms, window_ms));
}

bool dsdn_handover_at_rest(const struct dsdn_state *s, uint32_t chunk, uint32_t holder)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    uint32_t replica = dsdn_query_replica(s, chunk, holder);
    if (replica == DSDN_NO_ROW || dsdn_replica_at(s, replica)->state != DSDN_REPLICA_LIVE) return false;
    return !dsdn_replica_at(s, replica)->deadline_ms && k->live_cnt == k->holders_cnt &&
           k->live_cnt == dsdn_object_at(s, k->object)->rf && k->live_cnt < DSDN_HOLDER_MAX &&
           k->suspects_cnt < DSDN_SUSPECT_MAX && !dsdn_chunk_to_go(s, chunk);
}

/* A holder that is off the ring leaves a gap in the plan.  A replica that moved to fill it would move back on
 * its return. */
static bool holders_active(const struct dsdn_state *s, const struct dsdn_row_chunk *k)
{
    for (uint32_t i = 0; i < k->holders_cnt; i++)
        if (dsdn_node_at(s, k->holders[i])->status != DSDN_NODE_ACTIVE) return false;
    return true;
}

/* A handover gives up a replica's protection, and the sequencer can both provoke it and steer the successor.  Any copy may be the
 * chunk's only honest one, so a copy moves only if its operator keeps a more senior one. */
static bool movable(const struct dsdn_state *s, uint32_t chunk, uint32_t holder)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    return holders_active(s, k) && dsdn_copies_staying(s, chunk) == k->live_cnt &&
           dsdn_seniority_doubled(s, chunk, holder);
}

bool dsdn_handover_emptier(const struct dsdn_row_node *a, const struct dsdn_row_node *b)
{
    return a->capacity_gb && b->capacity_gb && a->used_bytes / a->capacity_gb < b->used_bytes / b->capacity_gb;
}

uint32_t dsdn_handover_target(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk, uint32_t holder)
{
    if (!dsdn_handover_at_rest(s, chunk, holder) || !movable(s, chunk, holder)) return DSDN_NO_ROW;
    uint32_t target = dsdn_spread_successor(s, time_ms, chunk, holder);
    if (target == DSDN_NO_ROW) return DSDN_NO_ROW;
    const struct dsdn_row_node *from = dsdn_node_at(s, holder);
    const struct dsdn_row_node *to = dsdn_node_at(s, target);
    if (to->status_ms + dsdn_handover_period(s) > time_ms || !dsdn_handover_emptier(to, from)) return DSDN_NO_ROW;
    return target;
}

uint32_t dsdn_handover_next(const struct dsdn_state *s, uint64_t time_ms, uint32_t holder, uint8_t cursor[32])
{
    struct dsdn_walk walk;
    uint8_t from[64];
    memcpy(from, dsdn_node_at(s, holder)->id, 32);
    memcpy(from + 32, cursor, 32);
    dsdn_walk_seek(&walk, &s->tables[dsdn_TABLE_replica], INDEX_BY_NODE, from, 32, from, sizeof from);
    for (uint32_t examined = 0; examined < EXAMINED;) {
        uint32_t row = dsdn_walk_next(&walk);
        if (row == DSDN_NO_ROW) {
            memset(cursor, 0, 32);
            break;
        }
        const uint8_t *key = dsdn_replica_at(s, row)->chunk;
        if (dsdn_equal32(key, from + 32)) continue;
        examined++;
        memcpy(cursor, key, 32);
        uint32_t chunk = dsdn_chunk_find(s, key);
        if (chunk != DSDN_NO_ROW && dsdn_handover_target(s, time_ms, chunk, holder) != DSDN_NO_ROW) return chunk;
    }
    return DSDN_NO_ROW;
}
