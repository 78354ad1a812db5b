#include "roles/authority/departed.h"

#include "roles/duties/former.h"
#include "roles/duties/retire.h"
#include "roles/reducers.h"
#include "roles/storage/queries.h"

enum { TURN_MS = 600000, TURNS = 144, WAIT_MS = 3600000 };

static bool any_departed(const struct dsdn_state *s)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_node];
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row) && dsdn_departed(s, row)) return true;
    return false;
}

static bool stranded(const struct dsdn_state *s, uint32_t chunk)
{
    if (!dsdn_table_live(&s->tables[dsdn_TABLE_chunk], chunk)) return false;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    bool placed_as_new = dsdn_zero32(k->content) && !k->suspects_cnt; /* a row of protocol 1.0.0 */
    return !k->live_cnt && !placed_as_new && dsdn_chunk_short(s, chunk);
}

/* A lost chunk has its turn for ten minutes a day, but not in the first hour, in which its holders often come back. */
static bool has_turn(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    if (dsdn_load32(k->chunk) % TURNS != time_ms / TURN_MS % TURNS || !dsdn_chunk_lost(s, chunk)) return false;
    for (uint32_t i = 0; i < k->suspects_cnt; i++)
        if (dsdn_replica_at(s, dsdn_query_replica(s, chunk, k->suspects[i]))->since_ms + WAIT_MS > time_ms) return false;
    return true;
}

uint32_t dsdn_departed_plan(const struct dsdn_state *s, uint64_t time_ms, const uint32_t *candidates, uint32_t candidate_cnt,
                            uint32_t chunks[DSDN_DEPARTED_CHUNKS])
{
    bool departed = any_departed(s);
    uint64_t start = dsdn_load32(dsdn_head(s)->batch_hash);
    uint32_t assigned = 0;
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < candidate_cnt && assigned < DSDN_DEPARTED_CHUNKS; i++) {
        uint32_t row = candidates[(start + i) % candidate_cnt];
        if (!stranded(s, row) || !(departed || has_turn(s, time_ms, row))) continue;
        if (dsdn_chunk_at(s, row)->holders_cnt)
            assigned++;
        else if (cnt < DSDN_DEPARTED_CHUNKS)
            chunks[cnt++] = row;
    }
    return cnt + assigned > DSDN_DEPARTED_CHUNKS ? DSDN_DEPARTED_CHUNKS - assigned : cnt;
}
