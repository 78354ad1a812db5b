/* tables.c: the requests that every catalogue answers: which pages it has, and the table browser. */
#include "views/dashboard/answer.h"

#include "statemachine/row_json.h"
#include "views/names.h"

#include <stdio.h>

enum { PAGE_ROWS = 25, KEY_TEXT_MAX = 4 * DSDN_KEY_MAX };

int answer_catalogue(struct reader *r, struct question *q, struct dsdn_error *error)
{
    static const struct {
        enum catalogue_page page;
        const char *name;
    } pages[] = {{CATALOGUE_STORAGE, "storage"}, {CATALOGUE_MONEY, "money"}, {CATALOGUE_COMPUTING, "computing"}};
    const struct dsdn_catalogue *catalogue = dsdn_engine_catalogue(r->engine);
    const struct catalogue_view *view = catalogue_view(catalogue);
    const char *unit = catalogue_time_unit(catalogue);
    struct dsdn_text *t = &q->text;
    (void)error;
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "name", catalogue->name);
    dsdn_text_key(t, "time_unit");
    if (unit)
        dsdn_text_string(t, unit);
    else
        dsdn_text_null(t);
    dsdn_text_key(t, "pages");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < sizeof pages / sizeof *pages; i++)
        if (catalogue_has(catalogue, pages[i].page)) dsdn_text_string(t, pages[i].name);
    if (view) dsdn_text_string(t, "state");
    dsdn_text_string(t, "log");
    dsdn_text_close(t, ']');
    if (view) dsdn_text_member_string(t, "view", view->name);
    dsdn_text_key(t, "explorer");
    dsdn_text_bool(t, catalogue_has(catalogue, CATALOGUE_EXPLORER));
    dsdn_text_close(t, '}');
    return DSDN_OK;
}

/* The rows with the smallest keys among those that match, found in one pass without sorting the table. */
struct page {
    const struct dsdn_table *table;
    uint32_t rows[PAGE_ROWS], cnt;
    uint64_t matches;
    struct dsdn_text key;
};

static const uint8_t *key_of(const struct page *p, uint32_t row)
{
    return dsdn_row_at(p->table, row, p->table->desc->row_size);
}

static const char *key_text(struct page *p, uint32_t row)
{
    dsdn_text_clear(&p->key);
    dsdn_key_text(&p->key, p->table->desc, key_of(p, row));
    return p->key.len ? p->key.bytes : "";
}

static void add_row(struct page *p, uint32_t row)
{
    uint32_t at = p->cnt;
    p->matches++;
    while (at && memcmp(key_of(p, row), key_of(p, p->rows[at - 1]), p->table->desc->key_len) < 0) at--;
    if (at == PAGE_ROWS) return;
    if (p->cnt < PAGE_ROWS) p->cnt++;
    memmove(&p->rows[at + 1], &p->rows[at], (p->cnt - 1 - at) * sizeof *p->rows);
    p->rows[at] = row;
}

static int find_rows(struct page *p, const struct question *q, struct dsdn_error *error)
{
    uint8_t after[DSDN_KEY_MAX];
    size_t prefix_len = strlen(q->where);
    int rc = q->has_after ? dsdn_key_parse(p->table->desc, q->after, after, error) : DSDN_OK;
    for (uint32_t row = 0; !rc && row < p->table->row_end; row++) {
        if (!dsdn_table_live(p->table, row)) continue;
        if (q->has_after && memcmp(key_of(p, row), after, p->table->desc->key_len) <= 0) continue;
        if (!prefix_len || strncasecmp(key_text(p, row), q->where, prefix_len) == 0) add_row(p, row);
    }
    return rc;
}

/* Two roles can have a table of the same name, so the role is part of it. */
static void put_name(struct dsdn_text *t, const struct dsdn_table_desc *desc)
{
    char name[QUESTION_TABLE_MAX];
    (void)snprintf(name, sizeof name, "%s.%s", desc->role_name, desc->name);
    dsdn_text_member_string(t, "name", name);
}

static int put_rows(const struct reader *r, struct question *q, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    struct dsdn_text *t = &q->text;
    uint32_t cnt;
    const struct dsdn_table_desc *const *tables = dsdn_engine_tables(r->engine, &cnt);
    int first_own = cnt > DSDN_SYSTEM_TABLES ? (int)DSDN_SYSTEM_TABLES : 0;
    int number = *q->table ? dsdn_table_named(tables, cnt, q->table) : first_own;
    if (number < 0) return dsdn_fail(error, DSDN_E_USAGE, "unknown table \"%s\"", q->table);
    struct page p = {.table = &s->tables[number]};
    dsdn_text_init(&p.key, KEY_TEXT_MAX, 0);
    int rc = find_rows(&p, q, error);
    dsdn_text_key(t, "table");
    dsdn_text_open(t, '{');
    put_name(t, p.table->desc);
    dsdn_text_member_u64(t, "count", p.matches);
    dsdn_text_key(t, "list");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < p.cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "key", key_text(&p, p.rows[i]));
        dsdn_text_key(t, "row");
        size_t begin = t->len;
        dsdn_row_json(t, s, (uint32_t)number, p.rows[i]);
        names_row(t, begin, dsdn_table_columns(p.table->desc));
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
    if (!rc) rc = dsdn_text_status(&p.key, error);
    dsdn_text_free(&p.key);
    return rc;
}

int answer_tables(struct reader *r, struct question *q, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    struct dsdn_text *t = &q->text;
    uint32_t number = 0;
    const struct point *p = history_find(r->history, q->at, &number);
    dsdn_text_open(t, '{');
    answer_place(t, r, p);
    dsdn_text_key(t, "tables");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < s->table_cnt; i++) {
        dsdn_text_open(t, '{');
        put_name(t, s->tables[i].desc);
        dsdn_text_member_u64(t, "rows", s->tables[i].live_cnt);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    int rc = put_rows(r, q, error);
    if (!rc) behind_refused(r, p, t);
    dsdn_text_close(t, '}');
    return rc;
}
