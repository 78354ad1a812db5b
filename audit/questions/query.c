/* query.c: `query`: rows of the state, one by its key or all of a table in key order; and views, which
 * follow from several tables. */
#include "audit/audit.h"
#include "audit/cache/cache.h"
#include "views/names.h"
#include "views/records.h"
#include "audit/check/session.h"
#include "views/view.h"
#include "statemachine/system.h"

#include <stdlib.h>

#define TEXT_MAX ((size_t)1 << 20) /* texts of one row */

struct query {
    const struct audit_options *options;
    struct input input;
    struct session session;
    struct cache *cache;
    uint64_t end;
    enum format format;
    struct records records;
    struct dsdn_text text;
    const struct dsdn_table_desc *tables[DSDN_STATE_TABLES_MAX];
    uint32_t table;
    uint8_t key[DSDN_KEY_MAX], value[DSDN_VALUE_MAX];
};

static int reach_state(struct query *q, struct dsdn_error *error)
{
    cache_close(cache_open(&q->input, &(struct cache_need){.end = q->end, .session = &q->session}));
    return session_reach(&q->session, &q->input, q->end, "replaying", error);
}

/* ---- tables ---- */

static int show(struct query *q, const uint8_t *key, struct dsdn_view value, struct dsdn_error *error)
{
    const struct dsdn_column *columns = dsdn_table_columns(q->tables[q->table]);
    struct dsdn_cell cells[DSDN_CELLS_MAX];
    if (records_json(&q->records)) {
        struct dsdn_text *t = records_begin(&q->records);
        size_t begin = t->len;
        int rc = dsdn_value_json(t, q->tables, q->table, key, value.bytes, value.len, error);
        if (rc) return rc;
        names_row(t, begin, columns);
        return records_end(&q->records, error);
    }
    uint32_t cnt = dsdn_value_cells(&q->text, q->tables, q->table, key, value.bytes, value.len, cells);
    for (uint32_t i = 0; q->records.format == FORMAT_TABLE && i < cnt; i++) {
        struct dsdn_view name;
        if (cells[i].kind != DSDN_CELL_NUMBER || !dsdn_choice_name(columns[i].doc, cells[i].number, &name))
            continue;
        cells[i] = (struct dsdn_cell){.kind = DSDN_CELL_TEXT, .at = q->text.len, .len = name.len};
        dsdn_text_put(&q->text, name.bytes, name.len);
    }
    return records_row(&q->records, &q->text, cells, error);
}

static struct dsdn_view encode(struct query *q, const struct dsdn_table *t, uint32_t row)
{
    return (struct dsdn_view){q->value, dsdn_row_encode(t->desc, t->state, dsdn_row_at(t, row, t->row_size), q->value, NULL)};
}

static int list(struct query *q, struct dsdn_error *error)
{
    const struct dsdn_table *t = &dsdn_engine_state(q->session.engine)->tables[q->table];
    uint32_t *rows = NULL;
    int rc = dsdn_table_sorted(t, &rows, error);
    for (uint32_t i = 0; !rc && i < t->live_cnt; i++)
        rc = options_stopped(q->options) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted")
                                         : show(q, dsdn_row_at(t, rows[i], t->row_size), encode(q, t, rows[i]), error);
    free(rows);
    return rc;
}

/* value->bytes stays NULL if there is no such row. */
static int find(struct query *q, struct dsdn_view *value, struct dsdn_error *error)
{
    q->cache = cache_open(&q->input, &(struct cache_need){.end = q->end, .table = q->table, .key = q->key});
    if (q->cache) return cache_value(q->cache, value, error);
    int rc = session_reach(&q->session, &q->input, q->end, "replaying", error);
    if (rc) return rc;
    const struct dsdn_table *t = &dsdn_engine_state(q->session.engine)->tables[q->table];
    uint32_t len = t->desc->key_len, row = dsdn_table_find(t, q->key, len, t->row_size, dsdn_key_hash(&t->state->hash_key, q->key, len));
    if (row != DSDN_NO_ROW) *value = encode(q, t, row);
    return DSDN_OK;
}

static int answer(struct query *q, struct dsdn_error *error)
{
    const struct audit_options *o = q->options;
    struct field fields[DSDN_CELLS_MAX];
    struct dsdn_view value = {NULL, 0};
    dsdn_catalogue_tables(q->input.catalogue, q->tables);
    int rc = session_row(&q->session, o, &q->table, q->key, error);
    if (!rc) rc = o->key ? find(q, &value, error) : reach_state(q, error);
    if (rc) return rc;
    const struct dsdn_table_desc *desc = q->tables[q->table];
    if (o->key && !value.bytes)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "table %s has no row with the key %.200s%s", desc->name, o->key, session_key_hint(o));
    rc = records_open(&q->records, o->out, o->output, o->force, q->format, desc->name, fields, records_fields(desc, fields), error);
    if (rc) return rc;
    rc = o->key ? show(q, q->key, value, error) : list(q, error);
    return records_close(&q->records, rc, error);
}

/* ---- views ---- */

static int answer_view(struct query *q, const struct view *view, struct dsdn_error *error)
{
    const struct audit_options *o = q->options;
    uint32_t fields = 0;
    if (!catalogue_has(q->input.catalogue, CATALOGUE_STORAGE))
        return dsdn_fail(error, DSDN_E_USAGE, "views require a DSDN log; this log has catalogue %s", q->input.catalogue->name);
    int rc = reach_state(q, error);
    if (rc) return rc;
    const struct dsdn_state *state = dsdn_engine_state(q->session.engine);
    while (view->fields[fields].name) fields++;
    struct view_list list = {
        .view = view, .s = state, .time_ms = dsdn_head(state)->time_ms, .stop = o->stop, .records = &q->records, .text = &q->text};
    rc = records_open(&q->records, o->out, o->output, o->force, q->format, view->name, view->fields, fields, error);
    if (rc) return rc;
    rc = view->list(&list, o->key, error);
    return records_close(&q->records, rc, error);
}

int audit_query(const struct audit_options *options, struct dsdn_error *error)
{
    struct query q = {.options = options, .session.input = &q.input};
    struct place at;
    const struct view *view = NULL;
    if (!options->table == !options->view)
        return dsdn_fail(error, DSDN_E_USAGE, "query requires either --table or --view");
    int rc = options->view ? view_find(options->view, options->key, &view, error) : DSDN_OK;
    if (!rc) rc = records_format(options->format, options->output, options->force, &q.format, error);
    if (!rc) rc = options_place("at", options->at, PLACES_AT, &at, error);
    if (!rc) rc = input_open(&q.input, options->arguments.items[0], options, error);
    if (rc) return rc;
    rc = input_place(&q.input, &at, true, error);
    q.end = at.kind == PLACE_SEQUENCE ? at.number + 1 : UINT64_MAX;
    dsdn_text_init(&q.text, TEXT_MAX, 0);
    if (!rc) rc = view ? answer_view(&q, view, error) : answer(&q, error);
    dsdn_text_free(&q.text);
    cache_close(q.cache);
    session_end(&q.session);
    input_close(&q.input);
    return rc;
}
