#include "products/ledger/service/change_index.h"

#include <assert.h>
#include <stdlib.h>

enum { TABLE_AT = 0, ORDER_AT = 4, POSITION_LEN_AT = 8, CNT_AT = 12, HEAD_LEN = 16 }; /* in a section */
enum { OFFSET_AT = 0, LEN_AT = 4, MOVED_AT = 8, TAIL_LEN = 9 }; /* in an entry, after the position */

/* ---- writing ---- */

struct section {
    struct dsdn_buffer *index;
    const struct dsdn_table *table;
    uint32_t order, position_len, entry_cnt;
    uint8_t *row; /* room for one */
};

static int add_entry(struct section *s, uint8_t entry[POSITION_MAX + TAIL_LEN],
                     const struct indexed_change *c, bool moved, struct dsdn_error *error)
{
    uint8_t *tail = entry + s->position_len;
    dsdn_store32(tail + OFFSET_AT, c->at);
    dsdn_store32(tail + LEN_AT, c->len);
    tail[MOVED_AT] = moved;
    s->entry_cnt++;
    return dsdn_buffer_add(s->index, entry, s->position_len + TAIL_LEN, error);
}

static int add_change(struct section *s, const struct indexed_change *c, struct dsdn_error *error)
{
    uint8_t before[POSITION_MAX + TAIL_LEN], after[POSITION_MAX + TAIL_LEN];
    if (c->after) s->position_len = order_position(s->table, s->order, c->after, after);
    int rc = c->after ? add_entry(s, after, c, false, error) : DSDN_OK;
    if (rc || !c->before.len) return rc;
    assert(c->before.len <= s->table->row_size);
    memset(s->row, 0, s->table->row_size);
    memcpy(s->row, c->before.bytes, c->before.len);
    s->position_len = order_position(s->table, s->order, s->row, before);
    const bool stays = c->after && memcmp(before, after, s->position_len) == 0;
    return stays ? DSDN_OK : add_entry(s, before, c, c->after != NULL, error);
}

static int by_position(const void *a, const void *b, void *section)
{
    return memcmp(a, b, ((const struct section *)section)->position_len);
}

static int add_section(struct section *s, const struct indexed_change *changes, size_t cnt,
                       struct dsdn_error *error)
{
    const size_t start = s->index->len;
    int rc = dsdn_buffer_add(s->index, (const uint8_t[HEAD_LEN]){0}, HEAD_LEN, error);
    for (size_t i = 0; !rc && i < cnt; i++)
        if (changes[i].table == s->table->number) rc = add_change(s, &changes[i], error);
    if (rc) return rc;
    uint8_t *head = s->index->bytes + start;
    dsdn_store32(head + TABLE_AT, s->table->desc->id);
    dsdn_store32(head + ORDER_AT, s->order);
    dsdn_store32(head + POSITION_LEN_AT, s->position_len);
    dsdn_store32(head + CNT_AT, s->entry_cnt);
    qsort_r(head + HEAD_LEN, s->entry_cnt, s->position_len + TAIL_LEN, by_position, s);
    return DSDN_OK;
}

int change_index_add(struct dsdn_buffer *index, const struct dsdn_table *table,
                     const struct indexed_change *changes, size_t cnt, struct dsdn_error *error)
{
    uint8_t *row = malloc(table->row_size);
    if (!row) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    int rc = DSDN_OK;
    for (uint32_t order = 0; !rc && order <= ORDER_BY_KEY; order++) {
        struct section s = {.index = index, .table = table, .order = order, .row = row};
        if (order_exists(table->desc, order)) rc = add_section(&s, changes, cnt, error);
    }
    free(row);
    return rc;
}

/* ---- reading ---- */

struct entries {
    const uint8_t *first;
    uint64_t cnt, size;
};

/* A table that did not change needs no section. */
static bool find_entries(struct dsdn_view index, const struct selection *s, struct entries *found)
{
    bool table_changed = false;
    size_t at = 0;
    while (index.len - at >= HEAD_LEN) {
        const uint8_t *head = index.bytes + at;
        const uint32_t position_len = dsdn_load32(head + POSITION_LEN_AT);
        *found =
            (struct entries){head + HEAD_LEN, dsdn_load32(head + CNT_AT), (uint64_t)position_len + TAIL_LEN};
        if (found->cnt > (index.len - at - HEAD_LEN) / found->size) return false;
        at += HEAD_LEN + found->cnt * found->size;
        if (!found->cnt || dsdn_load32(head + TABLE_AT) != s->table->desc->id) continue;
        if (dsdn_load32(head + ORDER_AT) == s->order) return position_len == s->position_len;
        table_changed = true;
    }
    found->cnt = 0;
    return index.len && at == index.len && !table_changed;
}

static int select_span(const struct entries *e, const struct selection_span *span,
                       struct dsdn_buffer *selected, struct dsdn_error *error)
{
    const size_t len = e->size - TAIL_LEN;
    uint64_t low = 0, high = e->cnt;
    int rc = DSDN_OK;
    while (low < high) {
        const uint64_t middle = low + (high - low) / 2;
        if (memcmp(e->first + middle * e->size, span->low, len) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    for (uint64_t i = low; !rc && i < e->cnt && memcmp(e->first + i * e->size, span->high, len) <= 0; i++) {
        const uint8_t *tail = e->first + i * e->size + len;
        const struct selected_change c = {dsdn_load32(tail + OFFSET_AT), dsdn_load32(tail + LEN_AT),
                                          tail[MOVED_AT]};
        rc = dsdn_buffer_add(selected, (const uint8_t *)&c, sizeof c, error);
    }
    return rc;
}

static int by_offset(const void *a, const void *b)
{
    const struct selected_change *x = a, *y = b;
    if (x->at != y->at) return x->at < y->at ? -1 : 1;
    return x->left - y->left;
}

/* A row that moved within the selection was found twice, and has not left. */
static void merge_moves(struct dsdn_buffer *selected)
{
    struct selected_change *changes = (void *)selected->bytes;
    const size_t cnt = selected->len / sizeof *changes;
    size_t kept = 1;
    qsort(changes, cnt, sizeof *changes, by_offset);
    for (size_t i = 1; i < cnt; i++)
        if (changes[i].at != changes[kept - 1].at) changes[kept++] = changes[i];
    selected->len = kept * sizeof *changes;
}

int change_index_select(struct dsdn_view index, const struct selection *s, struct dsdn_buffer *selected,
                        struct dsdn_error *error)
{
    struct entries entries = {.cnt = 0};
    int rc = DSDN_OK;
    if (!find_entries(index, s, &entries))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "this batch's changes were stored without that index");
    for (uint32_t i = 0; !rc && i < s->span_cnt; i++)
        rc = select_span(&entries, &s->spans[i], selected, error);
    if (!rc && selected->len) merge_moves(selected);
    return rc;
}
