#include "views/dashboard/rows.h"

#include "statemachine/row_json.h"
#include "views/dashboard/answer.h"

#include <stdlib.h>

enum { ROWS_SHOWN = 256, POINTS_SHOWN = 12 };

/* ---- recording ---- */

static int take_row(struct row_history *h, uint32_t number, const struct dsdn_state *s, uint32_t row, uint32_t point,
                    struct dsdn_error *error)
{
    const struct dsdn_table *t = &s->tables[h->tables[number]];
    if (!dsdn_table_live(t, row)) {
        spans_end(&h->spans[number], point, row);
        return DSDN_OK;
    }
    memset(h->record, 0, h->spans[number].size);
    h->record->subject = row;
    memcpy((uint8_t *)h->record + ROW_HISTORY_AT, dsdn_row_at(t, row, t->desc->row_size), t->desc->row_size);
    return spans_set(&h->spans[number], point, h->record, error);
}

int row_history_begin(struct row_history *h, const struct dsdn_engine *e, const struct catalogue_view *view, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    uint32_t table_cnt, largest = ROW_HISTORY_AT;
    const struct dsdn_table_desc *const *tables = dsdn_engine_tables(e, &table_cnt);
    if (!view) return DSDN_OK;
    for (; h->cnt < CATALOGUE_VIEW_TABLES && view->tables[h->cnt]; h->cnt++) {
        int table = dsdn_table_named(tables, table_cnt, view->tables[h->cnt]);
        if (table < 0) return dsdn_fail(error, DSDN_E_USAGE, "the page %s shows the unknown table %s", view->name, view->tables[h->cnt]);
        h->tables[h->cnt] = (uint32_t)table;
        h->spans[h->cnt].size = ROW_HISTORY_AT + (tables[table]->row_size + 7u) / 8 * 8;
        if (h->spans[h->cnt].size > largest) largest = h->spans[h->cnt].size;
    }
    h->record = malloc(largest);
    if (!h->record) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the history of a log");
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < h->cnt; i++)
        for (uint32_t row = 0; !rc && row < s->tables[h->tables[i]].row_end; row++) rc = take_row(h, i, s, row, 0, error);
    return rc;
}

int row_history_batch(struct row_history *h, const struct dsdn_state *s, uint32_t point, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < h->cnt; i++) {
        const struct dsdn_table *t = &s->tables[h->tables[i]];
        for (uint32_t k = 0; !rc && k < t->dirty_cnt; k++) rc = take_row(h, i, s, t->dirty_rows[k], point, error);
    }
    return rc;
}

void row_history_free(struct row_history *h)
{
    for (uint32_t i = 0; i < h->cnt; i++) spans_free(&h->spans[i]);
    free(h->record);
}

/* ---- answering ---- */

/* The rows with the smallest keys. */
struct selection {
    const uint8_t *rows[ROWS_SHOWN];
    uint32_t cnt, total, key_len;
    uint64_t sums[DSDN_CELLS_MAX]; /* over all rows, by column */
};

static bool is_summed(const struct dsdn_column *column)
{
    return column->kind == DSDN_COLUMN_u64 && !column->key;
}

static void select_row(struct selection *s, const struct dsdn_column *columns, const uint8_t *row)
{
    uint32_t at = s->cnt;
    s->total++;
    for (uint32_t i = 0; i < DSDN_CELLS_MAX && columns[i].name; i++)
        if (is_summed(&columns[i])) s->sums[i] += dsdn_load64(row + columns[i].offset);
    while (at && memcmp(row, s->rows[at - 1], s->key_len) < 0) at--;
    if (at == ROWS_SHOWN) return;
    if (s->cnt < ROWS_SHOWN) s->cnt++;
    memmove(&s->rows[at + 1], &s->rows[at], (s->cnt - 1 - at) * sizeof *s->rows);
    s->rows[at] = row;
}

static int put_table(const struct reader *r, uint32_t number, uint32_t point, struct dsdn_text *t, struct dsdn_error *error)
{
    const struct catalogue_view *view = catalogue_view(dsdn_engine_catalogue(r->engine));
    const struct row_history *h = &r->history->rows;
    uint32_t table_cnt, table = h->tables[number], at = 0;
    const struct dsdn_table_desc *const *tables = dsdn_engine_tables(r->engine, &table_cnt);
    const struct dsdn_column *columns = dsdn_table_columns(tables[table]);
    struct selection shown = {.key_len = tables[table]->key_len};
    int rc = DSDN_OK;
    for (const struct span *span; (span = spans_next(&h->spans[number], point, &at));) {
        const uint8_t *row = (const uint8_t *)span + ROW_HISTORY_AT;
        if (!view->wants || view->wants(tables[table], row, history_points(r->history)[point].quorum_set))
            select_row(&shown, columns, row);
    }
    dsdn_text_key(t, tables[table]->name);
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "count", shown.total);
    dsdn_text_key(t, "sums");
    dsdn_text_open(t, '{');
    for (uint32_t i = 0; i < DSDN_CELLS_MAX && columns[i].name; i++)
        if (is_summed(&columns[i])) dsdn_text_member_decimal(t, columns[i].name, shown.sums[i]);
    dsdn_text_close(t, '}');
    dsdn_text_key(t, "list");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; !rc && i < shown.cnt; i++) {
        uint8_t value[DSDN_VALUE_MAX];
        size_t len = dsdn_row_encode(tables[table], dsdn_engine_state(r->engine), shown.rows[i], value, NULL);
        rc = dsdn_value_json(t, tables, table, shown.rows[i], value, len, error);
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
    return rc;
}

/* The points up to `last`, the newest first. */
static void put_recent(const struct history *h, uint32_t last, struct dsdn_text *t)
{
    dsdn_text_key(t, "recent");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < POINTS_SHOWN && i <= last; i++) {
        const struct point *p = &history_points(h)[last - i];
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "first", i < last ? p[-1].sequence + 1 : h->first);
        dsdn_text_member_u64(t, "sequence", p->sequence);
        dsdn_text_member_u64(t, "time_ms", p->time_ms);
        dsdn_text_member_u64(t, "events", p->events - (i < last ? p[-1].events : h->first_event));
        dsdn_text_member_u64(t, "refused", p->refused - (i < last ? p[-1].refused : 0));
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

int answer_rows(struct reader *r, struct question *q, struct dsdn_error *error)
{
    const struct dsdn_catalogue *catalogue = dsdn_engine_catalogue(r->engine);
    struct dsdn_text *t = &q->text;
    uint32_t point = 0;
    int rc = DSDN_OK;
    if (!catalogue_view(catalogue))
        return dsdn_fail(error, DSDN_E_USAGE, "catalogue %s has no such page; see dashboard/catalogue", catalogue->name);
    const struct point *p = history_find(r->history, q->at, &point);
    dsdn_text_open(t, '{');
    answer_place(t, r, p);
    put_recent(r->history, point, t);
    dsdn_text_key(t, "tables");
    dsdn_text_open(t, '{');
    for (uint32_t i = 0; !rc && i < r->history->rows.cnt; i++) rc = put_table(r, i, point, t, error);
    dsdn_text_close(t, '}');
    dsdn_text_close(t, '}');
    return rc;
}
