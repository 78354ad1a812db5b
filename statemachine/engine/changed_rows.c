#include "statemachine/engine/changed_rows.h"

#include "statemachine/engine/engine_internal.h"
#include "statemachine/state/undo_log.h"

#include <assert.h>
#include <stdlib.h>

/* A transaction's later writes are not looked at once its copies have so many bytes. */
enum { COPIES_MAX = 4 << 20, ROW_HEAD_LEN = 4 };
static_assert(DSDN_KEY_MAX + DSDN_VALUE_MAX <= DSDN_CHANGED_BYTES_MAX, "every row fits by itself");

struct place {
    size_t at, len;
};

struct write {
    const struct dsdn_table *table;
    size_t at;           /* of the row before it in `copies`, which is only the key unless it existed */
    const uint8_t *copy; /* the same, once the transaction has ended */
    uint32_t row;
    bool existed;
};

void dsdn_changed_rows_free(struct dsdn_changed_rows *c)
{
    dsdn_buffer_free(&c->places);
    dsdn_buffer_free(&c->strings);
    dsdn_buffer_free(&c->writes);
    dsdn_buffer_free(&c->copies);
}

/* ---- gathering ---- */

void dsdn_changed_rows_begin(struct dsdn_engine *e, const struct dsdn_prepared *p)
{
    struct dsdn_changed_rows *c = &e->changed_rows;
    const size_t len = p->op_cnt * sizeof(struct place);
    c->is_on = e->options.changes && e->state.undo && len && !dsdn_buffer_reserve(&c->places, len, nullptr);
    c->places.len = c->is_on ? len : 0;
    c->strings.len = c->writes.len = c->copies.len = 0;
    c->is_cut = false;
    if (c->is_on) memset(c->places.bytes, 0, len);
}

/* Each copy is aligned like a row, since it is encoded as one. */
static bool add_write(struct dsdn_changed_rows *c, const struct dsdn_write *from, const uint8_t *before)
{
    const struct write write = {.table = from->table,
                                .at = c->copies.len,
                                .row = from->row,
                                .existed = from->kind != DSDN_WRITE_INSERT};
    const size_t len = write.existed ? write.table->row_size : write.table->desc->key_len;
    const size_t end = (write.at + len + alignof(max_align_t)) & ~(alignof(max_align_t) - 1);
    if (dsdn_buffer_reserve(&c->copies, end, nullptr)) return false;
    memcpy(c->copies.bytes + write.at, before, len);
    c->copies.len = end;
    return !dsdn_buffer_add(&c->writes, (const uint8_t *)&write, sizeof write, nullptr);
}

void dsdn_changed_rows_note(struct dsdn_engine *e)
{
    struct dsdn_changed_rows *c = &e->changed_rows;
    size_t cnt;
    const struct dsdn_undo *undo = e->state.undo;
    const struct dsdn_write *writes = dsdn_undo_writes(undo, &cnt);
    for (size_t i = 0; i < cnt && c->is_on && !c->is_cut; i++) {
        if (strcmp(writes[i].table->desc->role_name, "system") == 0) continue;
        c->is_cut = c->copies.len >= COPIES_MAX;
        if (!c->is_cut) c->is_on = add_write(c, &writes[i], undo->rows.bytes + writes[i].before);
    }
}

/* ---- comparing ---- */

static int by_time(const void *a, const void *b)
{
    const struct write *x = a, *y = b;
    return (x->at > y->at) - (x->at < y->at);
}

static int by_row(const struct write *x, const struct write *y)
{
    if (x->table != y->table) return x->table < y->table ? -1 : 1;
    return memcmp(x->copy, y->copy, x->table->desc->key_len);
}

static int by_row_and_time(const void *a, const void *b)
{
    const int order = by_row(a, b);
    return order ? order : by_time(a, b);
}

/* Leaves the first write of each row, and returns their number. */
static size_t keep_first_writes(struct dsdn_changed_rows *c)
{
    struct write *writes = (void *)c->writes.bytes;
    const size_t cnt = c->writes.len / sizeof *writes;
    size_t kept = 1;
    for (size_t i = 0; i < cnt; i++) writes[i].copy = c->copies.bytes + writes[i].at;
    if (cnt < 2) return cnt;
    qsort(writes, cnt, sizeof *writes, by_row_and_time);
    for (size_t i = 1; i < cnt; i++)
        if (by_row(&writes[kept - 1], &writes[i])) writes[kept++] = writes[i];
    qsort(writes, kept, sizeof *writes, by_time);
    return kept;
}

static uint32_t row_now(const struct dsdn_state *s, const struct write *w)
{
    const uint32_t key_len = w->table->desc->key_len;
    return dsdn_table_find(w->table, w->copy, key_len, w->table->row_size,
                           dsdn_key_hash(&s->hash_key, w->copy, key_len));
}

static bool has_references(const struct dsdn_table_desc *desc)
{
    for (const struct dsdn_column *c = dsdn_table_columns(desc); c->name; c++)
        if (c->kind == DSDN_COLUMN_ref || c->kind == DSDN_COLUMN_opt_ref || c->kind == DSDN_COLUMN_refs)
            return true;
    return false;
}

/* Writes the row as it is now, and returns the length.  0: it is as it was before.  References are numbers of
 * rows, so once a row has left its number, those of an old copy may mean something else. */
static size_t encode_change(const struct dsdn_state *s, const struct write *w, bool has_row_left,
                            uint8_t *out)
{
    const struct dsdn_table *t = w->table;
    const uint32_t key_len = t->desc->key_len;
    const uint32_t row = row_now(s, w);
    const bool is_comparable = w->existed && !(has_row_left && has_references(t->desc));
    const bool exists = row != DSDN_NO_ROW;
    uint8_t before[DSDN_VALUE_MAX], *value = out + ROW_HEAD_LEN + key_len;
    const uint32_t len =
        exists ? dsdn_row_encode(t->desc, s, dsdn_row_at(t, row, t->row_size), value, nullptr) : 0;
    if (!exists && !w->existed) return 0;
    if (exists && is_comparable && dsdn_row_encode(t->desc, s, w->copy, before, nullptr) == len &&
        memcmp(before, value, len) == 0)
        return 0;
    dsdn_store16(out, t->desc->id);
    dsdn_store16(out + 2, (uint16_t)(exists + len));
    memcpy(out + ROW_HEAD_LEN, w->copy, key_len);
    return (size_t)ROW_HEAD_LEN + key_len + len;
}

/* False: there is no memory. */
static bool add_string(struct dsdn_changed_rows *c, const struct dsdn_state *s)
{
    const size_t cnt = keep_first_writes(c), start = c->strings.len;
    const struct write *writes = (const void *)c->writes.bytes;
    uint8_t row[ROW_HEAD_LEN + DSDN_KEY_MAX + DSDN_VALUE_MAX];
    size_t row_cnt = 0, bytes = 0;
    bool has_row_left = c->is_cut;
    for (size_t i = 0; i < cnt && !has_row_left; i++)
        has_row_left = writes[i].existed && row_now(s, &writes[i]) != writes[i].row;
    if (dsdn_buffer_add(&c->strings, &(uint8_t){c->is_cut}, 1, nullptr)) return false;
    for (size_t i = 0; i < cnt; i++) {
        const size_t len = encode_change(s, &writes[i], has_row_left, row);
        if (!len) continue;
        bytes += len - ROW_HEAD_LEN;
        if (++row_cnt > DSDN_CHANGED_ROWS_MAX || bytes > DSDN_CHANGED_BYTES_MAX) {
            c->strings.bytes[start] = true;
            break;
        }
        if (dsdn_buffer_add(&c->strings, row, len, nullptr)) return false;
    }
    return true;
}

void dsdn_changed_rows_conclude(struct dsdn_engine *e, const struct dsdn_prepared_bundle *b)
{
    struct dsdn_changed_rows *c = &e->changed_rows;
    if (!b->op_cnt) return;
    struct place *places = (void *)c->places.bytes;
    const size_t at = c->strings.len;
    assert(b->first_op < c->places.len / sizeof *places);
    c->is_on = !e->state.undo->lost && add_string(c, &e->state);
    if (c->is_on) places[b->first_op] = (struct place){at, c->strings.len - at};
    c->writes.len = c->copies.len = 0;
    c->is_cut = false;
}

/* ---- reading ---- */

struct dsdn_view dsdn_engine_changed_rows(const struct dsdn_engine *e, const struct dsdn_prepared_bundle *b)
{
    const struct dsdn_changed_rows *c = &e->changed_rows;
    const struct place *places = (const void *)c->places.bytes;
    if (!b->op_cnt || b->first_op >= c->places.len / sizeof *places || !places[b->first_op].len)
        return (struct dsdn_view){};
    return (struct dsdn_view){c->strings.bytes + places[b->first_op].at, places[b->first_op].len};
}

bool dsdn_changed_row_next(const struct dsdn_engine *e, struct dsdn_view changes, size_t *at,
                           struct dsdn_changed_row *row)
{
    if (!*at) *at = 1;
    if (changes.len < *at + ROW_HEAD_LEN) return false;
    const uint8_t *head = changes.bytes + *at;
    const uint16_t id = dsdn_load16(head), marked_len = dsdn_load16(head + 2);
    uint32_t table = DSDN_SYSTEM_TABLES;
    while (table < e->table_cnt && e->descs[table]->id != id) table++;
    if (table == e->table_cnt) return false;
    const size_t key_len = e->descs[table]->key_len, value_len = marked_len ? marked_len - 1u : 0;
    if (changes.len - *at < ROW_HEAD_LEN + key_len + value_len) return false;
    *row = (struct dsdn_changed_row){
        table, head + ROW_HEAD_LEN, {marked_len ? head + ROW_HEAD_LEN + key_len : nullptr, value_len}};
    *at += ROW_HEAD_LEN + key_len + value_len;
    return true;
}
