/* query.c: `query`: rows of the state, one by its key, or a selection of a table; and views, which
 * follow from several tables. */
#include "products/audit/audit.h"
#include "products/audit/questions/question.h"
#include "views/address.h"
#include "views/names.h"
#include "views/lists/selection.h"
#include "views/lists/view.h"
#include "statemachine/system.h"

#include <stdlib.h>

#define TEXT_MAX ((size_t)1 << 20) /* texts of one row */

struct query {
    struct question q;
    enum format format;
    struct dsdn_text text;
};

/* ---- tables ---- */

static int show(struct query *y, const uint8_t *key, struct dsdn_view value, struct dsdn_error *error)
{
    struct question *q = &y->q;
    const struct dsdn_column *columns = dsdn_table_columns(q->tables[q->row.table]);
    struct dsdn_cell cells[DSDN_CELLS_MAX];
    if (records_json(&q->records)) {
        int rc = row_json(records_begin(&q->records), q->tables, q->row.table, key, value, error);
        return rc ? rc : records_end(&q->records, error);
    }
    uint32_t cnt = dsdn_value_cells(&y->text, q->tables, q->row.table, key, value.bytes, value.len, cells);
    for (uint32_t i = 0; q->records.format == FORMAT_TABLE && i < cnt; i++) {
        struct dsdn_view name;
        if (cells[i].kind != DSDN_CELL_NUMBER || !dsdn_choice_name(columns[i].doc, cells[i].number, &name))
            continue;
        cells[i] = (struct dsdn_cell){.kind = DSDN_CELL_TEXT, .at = y->text.len, .len = name.len};
        dsdn_text_put(&y->text, name.bytes, name.len);
    }
    return records_row(&q->records, &y->text, cells, error);
}

/* In the state as it is now.  The prefix may have addresses in place of keys. */
static int select_rows(const struct question *q, struct selection *s, struct dsdn_error *error)
{
    const struct dsdn_table *t = &dsdn_engine_state(q->session.engine)->tables[q->row.table];
    struct selection_query query = {.index = q->options->index, .prefix = q->options->prefix};
    char in_hex[4 * POSITION_MAX];
    if (!selection_parse(t, &query, s, NULL)) return DSDN_OK;
    if (query.prefix && address_expand("--prefix", query.prefix, in_hex, sizeof in_hex, error)) return DSDN_E_USAGE;
    if (query.prefix) query.prefix = in_hex;
    struct dsdn_error why = DSDN_ERROR_INIT;
    return selection_parse(t, &query, s, &why) ? dsdn_fail(error, DSDN_E_USAGE, "%s", why.message) : DSDN_OK;
}

static int list(struct query *y, const struct selection *s, struct dsdn_error *error)
{
    const struct dsdn_table *t = s->table;
    uint8_t value[DSDN_VALUE_MAX];
    uint32_t *by_key = NULL;
    struct selection_walk walk;
    int rc = s->order == ORDER_BY_KEY ? dsdn_table_sorted(t, &by_key, error) : DSDN_OK;
    if (!rc) selection_walk_begin(&walk, s, by_key, NULL);
    for (const uint8_t *row; !rc && (row = selection_walk_next(&walk));)
        rc = options_stopped(y->q.options) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted")
                                           : show(y, row, (struct dsdn_view){value, dsdn_row_encode(t->desc, t->state, row, value, NULL)}, error);
    free(by_key);
    return rc;
}

static int take(void *self, const struct row_version *version, struct dsdn_error *error)
{
    (void)error, (void)row_take(self, version->value);
    return DSDN_OK;
}

static int find(struct question *q, struct dsdn_error *error)
{
    if (question_index(q, (struct cache_need){.table = q->row.table, .key = q->row.key, .latest = true}))
        return cache_history(q->cache, take, &q->row, error);
    q->first = q->end;
    int rc = question_begin(q, error);
    if (!rc) rc = question_replay(q, NULL, error);
    if (!rc) (void)row_look(&q->row, dsdn_engine_state(q->session.engine));
    return rc;
}

static int answer(struct query *y, struct dsdn_error *error)
{
    struct question *q = &y->q;
    const struct audit_options *o = q->options;
    const struct dsdn_table_desc *desc = q->tables[q->row.table];
    struct field fields[DSDN_CELLS_MAX];
    struct selection selection;
    int rc = o->key ? find(q, error) : question_state(q, error);
    if (!rc && !o->key) rc = select_rows(q, &selection, error);
    if (!rc && o->key && !q->row.present) return question_no_row(q, "has no row", "", error);
    if (!rc) rc = records_open(&q->records, o->out, o->output, o->force, y->format, desc->name, fields, records_fields(desc, fields), error);
    if (rc) return rc;
    rc = o->key ? show(y, q->row.key, row_value(&q->row), error) : list(y, &selection, error);
    return records_close(&q->records, rc, error);
}

/* ---- views ---- */

static int answer_view(struct query *y, const struct view *view, struct dsdn_error *error)
{
    struct question *q = &y->q;
    const struct audit_options *o = q->options;
    uint32_t fields = 0;
    if (!catalogue_has(q->input.catalogue, CATALOGUE_STORAGE))
        return dsdn_fail(error, DSDN_E_USAGE, "views require a DSDN log; this log has catalogue %s", q->input.catalogue->name);
    int rc = question_state(q, error);
    if (rc) return rc;
    const struct dsdn_state *state = dsdn_engine_state(q->session.engine);
    while (view->fields[fields].name) fields++;
    struct view_list list = {
        .view = view, .s = state, .time_ms = dsdn_head(state)->time_ms, .stop = o->stop, .records = &q->records, .text = &y->text};
    rc = records_open(&q->records, o->out, o->output, o->force, y->format, view->name, view->fields, fields, error);
    if (rc) return rc;
    rc = view->list(&list, o->key, error);
    return records_close(&q->records, rc, error);
}

int audit_query(const struct audit_options *options, struct dsdn_error *error)
{
    struct query y = {0};
    const struct view *view = NULL;
    if (!options->table == !options->view)
        return dsdn_fail(error, DSDN_E_USAGE, "query requires either --table or --view");
    if ((options->index || options->prefix) && (options->view || options->key))
        return dsdn_fail(error, DSDN_E_USAGE, "--index and --prefix cannot be used with --key or --view");
    int rc = options->view ? view_find(options->view, options->key, &view, error) : DSDN_OK;
    if (!rc) rc = records_format(options->format, options->output, options->force, &y.format, error);
    if (!rc) rc = question_open(&y.q, options, options->arguments.items[0], PLACE_CHECKPOINT, error);
    dsdn_text_init(&y.text, TEXT_MAX, 0);
    if (!rc) rc = view ? answer_view(&y, view, error) : answer(&y, error);
    dsdn_text_free(&y.text);
    question_close(&y.q);
    return rc;
}
