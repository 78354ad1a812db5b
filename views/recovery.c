#include "views/recovery.h"

#include "log/array.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"

#include <stdlib.h>

struct recovery_chunk {
    uint8_t key[32];
    uint8_t most; /* live replicas that it has had */
    bool lost;
    uint64_t lost_ms;
};

static int reserve(struct recovery *r, uint32_t rows, struct dsdn_error *error)
{
    if (!ARRAY_RESERVE_ZEROED(r->chunks, r->chunk_cap, rows))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the recovery times of %u chunks", rows);
    return DSDN_OK;
}

static void keep_longer(struct recovery_case *longest, bool is_first, const struct recovery_chunk *c, uint64_t now_ms)
{
    uint64_t duration_ms = now_ms - c->lost_ms;
    /* The key breaks a tie, because row numbers differ between replays. */
    if (!is_first && (duration_ms < longest->duration_ms || (duration_ms == longest->duration_ms && memcmp(c->key, longest->chunk, 32) > 0)))
        return;
    *longest = (struct recovery_case){.lost_ms = c->lost_ms, .duration_ms = duration_ms};
    memcpy(longest->chunk, c->key, 32);
}

static void look_at(struct recovery *r, const struct dsdn_state *s, uint32_t row)
{
    const struct dsdn_row_chunk *chunk = dsdn_chunk_at(s, row);
    struct recovery_chunk *c = &r->chunks[row];
    uint8_t rf = dsdn_object_at(s, chunk->object)->rf, live = chunk->live_cnt < rf ? chunk->live_cnt : rf;
    if (!dsdn_equal32(c->key, chunk->chunk) || dsdn_chunk_to_go(s, row)) {
        *c = (struct recovery_chunk){.most = live};
        memcpy(c->key, chunk->chunk, 32);
    } else if (live >= c->most) {
        if (c->lost) keep_longer(&r->longest, !r->healed_cnt++, c, r->now_ms);
        c->lost = false;
        c->most = live;
    } else if (!c->lost) {
        c->lost = true;
        c->lost_ms = r->now_ms;
    }
}

int recovery_batch(struct recovery *r, const struct dsdn_engine *e, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    const struct dsdn_table *table = &s->tables[dsdn_TABLE_chunk];
    const struct dsdn_old_value *changes;
    uint32_t cnt;
    int rc = reserve(r, table->row_end, error);
    if (!rc) rc = dsdn_engine_changes(e, &changes, &cnt, error);
    if (rc) return rc;
    r->now_ms = dsdn_head(s)->time_ms;
    for (uint32_t row = 0; !r->begun && row < table->row_end; row++)
        if (dsdn_table_live(table, row)) look_at(r, s, row);
    r->begun = true;
    for (const struct dsdn_old_value *change = changes; cnt--; change++) {
        if (change->table != dsdn_TABLE_chunk) continue;
        uint32_t row = dsdn_chunk_find(s, change->key);
        if (row != change->row && change->row < r->chunk_cap && dsdn_equal32(r->chunks[change->row].key, change->key))
            r->chunks[change->row] = (struct recovery_chunk){0};
        if (row != DSDN_NO_ROW) look_at(r, s, row);
    }
    return DSDN_OK;
}

static void put_cases(struct dsdn_text *t, const char *key, uint64_t cnt, const struct recovery_case *longest)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "count", cnt);
    if (cnt) {
        dsdn_text_member_u64(t, "longest_ms", longest->duration_ms);
        dsdn_text_member_hex(t, "chunk", longest->chunk, 32);
        dsdn_text_member_u64(t, "lost_ms", longest->lost_ms);
    }
    dsdn_text_close(t, '}');
}

/* A file's deletion, or the end of its lease, does not change the row of a chunk that has no replicas. */
static bool is_open(const struct recovery_chunk *c, const struct dsdn_engine *e)
{
    if (!c->lost || !e) return c->lost;
    uint32_t row = dsdn_chunk_find(dsdn_engine_state(e), c->key);
    return row != DSDN_NO_ROW && !dsdn_chunk_to_go(dsdn_engine_state(e), row);
}

void recovery_member(const struct recovery *r, const struct dsdn_engine *e, struct dsdn_text *t)
{
    struct recovery_case oldest = {0};
    uint64_t open_cnt = 0;
    if (!r->begun) return;
    for (uint32_t row = 0; row < r->chunk_cap; row++)
        if (is_open(&r->chunks[row], e)) keep_longer(&oldest, !open_cnt++, &r->chunks[row], r->now_ms);
    dsdn_text_key(t, "recovery");
    dsdn_text_open(t, '{');
    put_cases(t, "healed", r->healed_cnt, &r->longest);
    put_cases(t, "open", open_cnt, &oldest);
    dsdn_text_close(t, '}');
}

void recovery_free(struct recovery *r)
{
    free(r->chunks);
}
