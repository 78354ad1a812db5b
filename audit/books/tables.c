#include "audit/books/tables.h"

#include "log/kind.h"
#include "views/cells.h"

#include <stdlib.h>
#include <strings.h>

enum { TEXT_MAX = 1 << 20 }; /* the cells of one row, or a statement */

struct writer {
    struct database *events;
    const struct audit_options *options;
    struct dsdn_text text;
};

/* ---- the state ---- */

/* A user's catalogue can have any names. */
static bool name_is_taken(const struct dsdn_state *s, uint32_t table)
{
    static const char *const prefixes[] = {"events", "movements", "verdict", "sqlite_"};
    const char *name = s->tables[table].desc->name;
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
        if (strncasecmp(name, prefixes[i], strlen(prefixes[i])) == 0) return true;
    for (uint32_t i = 0; i < table; i++)
        if (strcasecmp(name, s->tables[i].desc->name) == 0) return true;
    return false;
}

/* References and movements name a row by its key text.  That equals no column if the key is a number or has
 * several parts. */
static bool needs_key_text(const struct field *fields, uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++)
        if (strcasecmp(fields[i].name, "_key") == 0) return false;
    return fields[0].type != FIELD_TEXT || (cnt > 1 && fields[1].key);
}

static int put_table(struct writer *w, const struct dsdn_state *s, uint32_t number, struct dsdn_error *error)
{
    const struct dsdn_table *t = &s->tables[number];
    struct field fields[DSDN_CELLS_MAX + 1];
    struct dsdn_cell cells[DSDN_CELLS_MAX + 1];
    struct database *table;
    uint32_t *rows = NULL;
    char qualified[256];
    const uint32_t cnt = records_fields(t->desc, fields);
    const bool has_key_text = needs_key_text(fields, cnt);
    fields[cnt] = (struct field){.name = "_key", .type = FIELD_TEXT};
    (void)snprintf(qualified, sizeof qualified, "%s.%s", t->desc->role_name, t->desc->name);
    int rc = database_add(w->events, &table, name_is_taken(s, number) ? qualified : t->desc->name, fields,
                          cnt + has_key_text, error);
    if (rc) return rc;
    rc = dsdn_table_sorted(t, &rows, error);
    for (uint32_t i = 0; !rc && i < t->live_cnt; i++) {
        dsdn_row_cells(&w->text, s, number, rows[i], cells);
        if (has_key_text) {
            cells[cnt] = cell_of_text(&w->text, "");
            dsdn_key_text(&w->text, t->desc, dsdn_row_at(t, rows[i], t->row_size));
            cells[cnt].len = w->text.len - cells[cnt].at;
        }
        rc = database_row(table, &w->text, cells, error);
        if (!rc) rc = check_stop(w->options, error);
    }
    free(rows);
    return database_close(table, rc, error);
}

/* ---- events ---- */

/* A payload's JSON has 64-bit numbers as strings.  In the view they are integers, and REAL from 2^63 on.  A
 * catalogue's names are identifiers, so they need no escapes. */
static int put_event_view(struct writer *w, const struct dsdn_event_desc *event, struct dsdn_error *error)
{
    struct dsdn_text *t = &w->text;
    dsdn_text_clear(t);
    dsdn_text_format(
        t,
        "CREATE VIEW IF NOT EXISTS \"events_of_%s\" AS SELECT seq, bundle, event, time_ms, author, outcome",
        event->name);
    for (const struct dsdn_field *f = dsdn_event_fields(event); f->name; f++) {
        const bool is_amount = dsdn_kinds[f->kind].form == DSDN_FORM_AMOUNT;
        const bool is_quoted = is_amount || dsdn_kinds[f->kind].form == DSDN_FORM_DECIMAL;
        dsdn_text_format(t, ", json_extract(payload, '$.%s%s')%s AS \"%s\"", f->name,
                         is_amount ? ".units" : "", is_quoted ? " + 0" : "", f->name);
    }
    dsdn_text_format(t, " FROM events WHERE events.type = '%s'", event->name);
    int rc = dsdn_text_status(t, error);
    return rc ? rc : database_run(w->events, t->bytes, NULL, error);
}

int tables_export(struct database *events, const struct dsdn_engine *engine,
                  const struct audit_options *options, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(engine);
    const struct dsdn_event_table *types = dsdn_engine_catalogue(engine)->events;
    struct writer w = {.events = events, .options = options};
    int rc = DSDN_OK;
    dsdn_text_init(&w.text, TEXT_MAX, 0);
    for (uint32_t i = 0; !rc && i < s->table_cnt; i++) rc = put_table(&w, s, i, error);
    for (uint32_t i = 0; !rc && i < types->event_cnt; i++) rc = put_event_view(&w, &types->events[i], error);
    dsdn_text_free(&w.text);
    return rc;
}
