#include "statemachine/state/undo_log.h"

#include <assert.h>

void dsdn_undo_attach(struct dsdn_state *s, struct dsdn_undo *undo)
{
    s->undo = undo;
    for (uint32_t i = 0; i < s->table_cnt; i++) {
        assert(s->tables[i].track);
        s->tables[i].recorded = true;
    }
}

void dsdn_undo_free(struct dsdn_undo *undo)
{
    dsdn_buffer_free(&undo->writes);
    dsdn_buffer_free(&undo->rows);
    for (uint32_t i = 0; i < DSDN_STATE_TABLES_MAX; i++) dsdn_buffer_free(&undo->noted[i]);
}

void dsdn_undo_begin(struct dsdn_state *s)
{
    struct dsdn_undo *undo = s->undo;
    assert(!undo->is_open);
    undo->is_open = true;
    undo->writes.len = undo->rows.len = undo->marked = 0;
    undo->old_cnt = s->old_cnt;
}

/* NULL: no memory. */
static uint8_t *noted_kind(struct dsdn_buffer *noted, uint32_t row)
{
    if (row < noted->len) return noted->bytes + row;
    if (dsdn_buffer_reserve(noted, (size_t)row + 1, NULL)) return NULL;
    memset(noted->bytes + noted->len, 0, noted->cap - noted->len);
    noted->len = noted->cap;
    return noted->bytes + row;
}

static bool add_write(struct dsdn_undo *undo, struct dsdn_table *t, uint32_t row, uint8_t kind)
{
    uint8_t *noted = noted_kind(&undo->noted[t->number], row);
    if (!noted) return false;
    if (kind < DSDN_WRITE_INSERT && kind <= *noted) return true;
    const struct dsdn_write write = {t, undo->rows.len, row, kind, !*noted};
    const size_t len = kind == DSDN_WRITE_INSERT ? t->desc->key_len : t->row_size;
    *noted = kind;
    return !dsdn_buffer_add(&undo->rows, dsdn_row_at(t, row, t->row_size), len, NULL) &&
           !dsdn_buffer_add(&undo->writes, (const uint8_t *)&write, sizeof write, NULL);
}

void dsdn_undo_note(struct dsdn_table *t, uint32_t row, enum dsdn_write_kind kind)
{
    struct dsdn_undo *undo = t->state->undo;
    if (undo->is_open && !undo->lost) undo->lost = !add_write(undo, t, row, (uint8_t)kind);
}

void dsdn_undo_mark(struct dsdn_undo *undo)
{
    size_t cnt;
    const struct dsdn_write *writes = dsdn_undo_writes(undo, &cnt);
    assert(undo->is_open);
    for (size_t i = undo->marked; i < cnt; i++) undo->noted[writes[i].table->number].bytes[writes[i].row] = 0;
    undo->marked = cnt;
}

void dsdn_undo_commit(struct dsdn_state *s)
{
    dsdn_undo_mark(s->undo);
    s->undo->is_open = false;
}

static void take_back(const struct dsdn_write *write, const uint8_t *before)
{
    struct dsdn_table *t = write->table;
    uint32_t row = write->row;
    if (write->kind == DSDN_WRITE_INSERT) {
        dsdn_table_erase(t, row);
        return;
    }
    if (write->kind == DSDN_WRITE_ERASE)
        row = dsdn_table_insert(t, before, dsdn_key_hash(&t->state->hash_key, before, t->desc->key_len));
    assert(row == write->row);
    if (write->kind == DSDN_WRITE_EDIT_INDEXED)
        memcpy(dsdn_table_edit_indexed(t, row), before, t->row_size);
    else
        memcpy(dsdn_table_edit(t, row, t->row_size), before, t->row_size);
}

/* Whoever follows the batch's changes never hears of these rows. */
static void forget_changes(struct dsdn_state *s)
{
    for (; s->old_cnt > s->undo->old_cnt; s->old_cnt--) {
        const struct dsdn_old_value *old = &s->old_values[s->old_cnt - 1];
        s->tables[old->table].touched[old->row / 64] &= ~((uint64_t)1 << old->row % 64);
    }
}

void dsdn_undo_roll_back(struct dsdn_state *s)
{
    size_t cnt;
    const struct dsdn_write *writes = dsdn_undo_writes(s->undo, &cnt);
    dsdn_undo_commit(s);
    if (s->undo->lost) return;
    while (cnt--) take_back(&writes[cnt], s->undo->rows.bytes + writes[cnt].before);
    forget_changes(s);
    dsdn_state_settle(s);
}
