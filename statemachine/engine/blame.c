#include "statemachine/blame.h"

#include "statemachine/engine/engine_internal.h"

void dsdn_engine_record_blame(struct dsdn_engine *e, struct dsdn_blame_record *latest)
{
    dsdn_engine_record_movements(e);
    e->movements.blame = latest;
}

void dsdn_blame_note(const struct dsdn_state *s, dsdn_outcome outcome, const void *cell,
                     const struct dsdn_amounts *amounts)
{
    struct dsdn_blame_record *blame = s->movements->blame;
    *blame = (struct dsdn_blame_record){.outcome = outcome, .what = DSDN_BLAMED_NO_ROW};
    if (amounts) blame->amounts = *amounts;
    for (const struct dsdn_table *t = s->tables; cell && t < s->tables + s->table_cnt; t++) {
        const uintptr_t at = (uintptr_t)cell - (uintptr_t)t->rows;
        if (at >= (uintptr_t)t->row_end * t->row_size) continue;
        blame->table = t->number;
        blame->offset = (uint32_t)(at % t->row_size);
        blame->what = blame->offset < t->desc->key_len ? DSDN_BLAMED_ROW : DSDN_BLAMED_CELL;
        memcpy(blame->key, t->rows + (at - blame->offset), t->desc->key_len);
        return;
    }
}

void dsdn_blame_note_absent(const struct dsdn_state *s, dsdn_outcome outcome, uint32_t table,
                            const uint8_t *key)
{
    struct dsdn_blame_record *blame = s->movements->blame;
    *blame = (struct dsdn_blame_record){.outcome = outcome, .what = DSDN_BLAMED_ABSENT_ROW, .table = table};
    memcpy(blame->key, key, s->tables[table].desc->key_len);
}
