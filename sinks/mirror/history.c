#include "sinks/mirror/private.h"

#include "sinks/mirror/copy.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

void dsdn_history_add_column(struct dsdn_history_table *table, const char *name, enum dsdn_history_type type,
                             uint32_t cell)
{
    static const char *const names[] = {[DSDN_HISTORY_TEXT] = "text",
                                        [DSDN_HISTORY_BIGINT] = "bigint",
                                        [DSDN_HISTORY_NUMERIC] = "numeric",
                                        [DSDN_HISTORY_JSONB] = "jsonb",
                                        [DSDN_HISTORY_TIME] = "timestamp with time zone"};
    const uint32_t i = table->layout.column_cnt++;
    assert(i < DSDN_MIRROR_COLUMNS && cell < DSDN_CELLS_MAX);
    table->layout.columns[i] = (struct dsdn_schema_column){name, names[type], NULL};
    table->types[i] = type;
    table->cells[i] = (uint8_t)cell;
}

static const struct dsdn_history_table *table_of(const struct dsdn_mirror *m, uint32_t table)
{
    return &m->options.history->tables[table];
}

/* Appends `before` "schema"."table" to the statement. */
static void say(struct dsdn_mirror *m, const char *before, uint32_t table)
{
    dsdn_text_format(&m->statement, "%s", before);
    dsdn_schema_name(&m->statement, m->options.schema, table_of(m, table)->layout.name);
}

void mirror_history_mark(const struct dsdn_mirror *m, char mark[MARK_CAP])
{
    *mark = 0;
    if (m->history.plan == DSDN_HISTORY_END) return;
    *mark = ' ';
    dsdn_hex_encode(m->options.history->digest, (MARK_CAP - 2) / 2, mark + 1);
}

enum dsdn_history_found mirror_history_found(const struct dsdn_mirror *m,
                                             const struct dsdn_mirror_position *p)
{
    char digits[65];
    uint32_t existing = 0, whole = 0;
    for (uint32_t i = 0; i < DSDN_HISTORY_TABLES; i++) {
        existing += m->history.tables[i].exists;
        whole += m->history.tables[i].is_whole;
    }
    if (!existing) return DSDN_HISTORY_ABSENT;
    if (whole < DSDN_HISTORY_TABLES || !p->there || !*p->mark) return DSDN_HISTORY_PARTIAL;
    dsdn_hex_encode(m->options.history->digest, 32, digits);
    return strncmp(p->mark + 1, digits, MARK_CAP - 2) == 0 ? DSDN_HISTORY_COMPLETE : DSDN_HISTORY_OTHER_RULES;
}

/* ---- the plan ---- */

/* The rows may be the only copy, so the table is kept.  Its oid makes the name unique. */
static int set_aside(struct dsdn_mirror *m, uint32_t table, struct dsdn_error *error)
{
    char name[64], oid[16] = "";
    bool found;
    dsdn_text_clear(&m->statement);
    dsdn_text_format(&m->statement,
                     "SET LOCAL lock_timeout = '100ms'; SELECT c.oid FROM pg_class c JOIN pg_namespace n ON "
                     "n.oid = relnamespace WHERE relname = '%s' AND nspname = ",
                     table_of(m, table)->layout.name);
    dsdn_schema_literal(&m->statement, m->options.schema);
    int rc = dsdn_text_status(&m->statement, error);
    if (!rc) rc = dsdn_postgres_ask(&m->server, m->statement.bytes, oid, sizeof oid, &found, error);
    if (rc) return rc;
    (void)snprintf(name, sizeof name, "%.30s_partial_%s", table_of(m, table)->layout.name, oid);
    dsdn_text_clear(&m->statement);
    say(m, "COMMENT ON TABLE ", table);
    say(m, " IS 'A partial history, which the mirror no longer writes.'; ALTER TABLE ", table);
    dsdn_text_format(&m->statement, " RENAME TO ");
    dsdn_schema_name(&m->statement, name, NULL);
    m->history.tables[table].exists = m->history.tables[table].is_whole = false;
    return mirror_execute(m, error);
}

static int read_last_id(struct dsdn_mirror *m, uint64_t *last_id, struct dsdn_error *error)
{
    char digits[24];
    bool found = false;
    dsdn_text_clear(&m->statement);
    say(m, "SELECT id FROM ", DSDN_HISTORY_TABLES - 1);
    dsdn_text_format(&m->statement, " WHERE (seq >= %llu) IS NOT TRUE ORDER BY id DESC LIMIT 1",
                     (unsigned long long)m->begun);
    int rc = dsdn_text_status(&m->statement, error);
    if (!rc) rc = dsdn_postgres_ask(&m->server, m->statement.bytes, digits, sizeof digits, &found, error);
    if (!rc && found) *last_id = strtoull(digits, NULL, 10);
    return rc;
}

static bool goes_aside(const struct dsdn_mirror *m, uint32_t table)
{
    const struct history_table_state *t = &m->history.tables[table];
    return t->exists && (m->history.plan == DSDN_HISTORY_END || !t->is_whole);
}

int dsdn_mirror_history_begin(struct dsdn_mirror *m, enum dsdn_history_plan plan, uint64_t *last_id,
                              struct dsdn_error *error)
{
    assert(plan != DSDN_HISTORY_CONTINUE || m->position.history >= DSDN_HISTORY_OTHER_RULES);
    m->history.plan = plan;
    m->waits |= plan == DSDN_HISTORY_FILL;
    *last_id = 0;
    if (plan != DSDN_HISTORY_CONTINUE && !goes_aside(m, 0) && !goes_aside(m, 1)) return DSDN_OK;
    int rc = mirror_lock(m, error);
    if (!rc) rc = mirror_check_shape(m, error);
    for (uint32_t i = 0; !rc && i < DSDN_HISTORY_TABLES; i++)
        if (goes_aside(m, i)) rc = set_aside(m, i, error);
    if (!rc && plan == DSDN_HISTORY_CONTINUE) rc = read_last_id(m, last_id, error);
    if (!rc) rc = mirror_shape(m, m->shape, error);
    return rc ? rc : dsdn_postgres_commit(&m->server, error);
}

/* ---- a transaction ---- */

int mirror_history_prepare(struct dsdn_mirror *m, struct dsdn_error *error)
{
    const bool fills = m->history.plan == DSDN_HISTORY_FILL;
    if (m->history.plan == DSDN_HISTORY_END || (!fills && !m->cut)) return DSDN_OK;
    int rc = fills ? mirror_check_shape(m, error) : DSDN_OK;
    dsdn_text_clear(&m->statement);
    for (uint32_t i = 0; i < DSDN_HISTORY_TABLES; i++) {
        if (!m->history.tables[i].exists) {
            dsdn_schema_create(&m->statement, m->options.schema, &table_of(m, i)->layout);
            continue;
        }
        say(m, "DELETE FROM ", i);
        if (!fills) dsdn_text_format(&m->statement, " WHERE seq >= %llu", (unsigned long long)m->begun);
        dsdn_text_format(&m->statement, ";\n");
    }
    if (!rc) rc = mirror_execute(m, error);
    return rc || !fills ? rc : mirror_shape(m, m->shape, error);
}

int mirror_history_copy(struct dsdn_mirror *m, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && m->history.plan != DSDN_HISTORY_END && i < DSDN_HISTORY_TABLES; i++)
        rc = mirror_copy(m, &table_of(m, i)->layout, &m->history.tables[i].rows, error);
    return rc;
}

/* Building an index after the rows is several times as fast as growing it. */
int mirror_history_finish(struct dsdn_mirror *m, struct dsdn_error *error)
{
    if (m->history.plan != DSDN_HISTORY_FILL) return DSDN_OK;
    dsdn_text_clear(&m->statement);
    for (uint32_t i = 0; i < DSDN_HISTORY_TABLES; i++) {
        const char *const *indexes = table_of(m, i)->indexes;
        for (uint32_t k = 0; !m->history.tables[i].exists && k < DSDN_HISTORY_INDEXES && indexes[k]; k++) {
            say(m, "CREATE INDEX ON ", i);
            dsdn_text_format(&m->statement, " (%s);\n", indexes[k]);
        }
        m->history.tables[i].exists = m->history.tables[i].is_whole = true;
    }
    m->history.plan = DSDN_HISTORY_CONTINUE;
    return mirror_execute(m, error);
}

/* ---- rows ---- */

/* A rejected row would stop the mirror for ever, so what PostgreSQL cannot take as text is hex digits. */
static void put_text(struct dsdn_text *rows, const char *bytes, size_t len)
{
    if (dsdn_text_valid((const uint8_t *)bytes, len))
        dsdn_copy_bytes(rows, bytes, len);
    else
        dsdn_copy_hex(rows, (const uint8_t *)bytes, len);
}

static void put_cell(struct dsdn_text *rows, enum dsdn_history_type type, const struct dsdn_text *text,
                     const struct dsdn_cell *cell)
{
    const bool is_number = cell->kind == DSDN_CELL_NUMBER;
    const char *bytes = is_number || !cell->len ? "" : text->bytes + cell->at;
    char digits[24];
    assert(cell->kind != DSDN_CELL_SIGNED);
    if (cell->kind == DSDN_CELL_NULL)
        dsdn_copy_null(rows);
    else if (type == DSDN_HISTORY_BIGINT)
        dsdn_copy_int(rows, cell->number, 8);
    else if (type == DSDN_HISTORY_TIME)
        dsdn_copy_time(rows, cell->number);
    else if (type == DSDN_HISTORY_JSONB)
        dsdn_copy_jsonb(rows, bytes, cell->len);
    else if (type == DSDN_HISTORY_NUMERIC && is_number)
        dsdn_copy_numeric(rows, cell->number);
    else if (type == DSDN_HISTORY_NUMERIC)
        dsdn_copy_decimal(rows, bytes, cell->len);
    else if (is_number)
        dsdn_copy_bytes(rows, digits,
                        (size_t)snprintf(digits, sizeof digits, "%llu", (unsigned long long)cell->number));
    else
        put_text(rows, bytes, cell->len);
}

int dsdn_mirror_history_row(struct dsdn_mirror *m, uint32_t table, const struct dsdn_text *text,
                            const struct dsdn_cell *cells, struct dsdn_error *error)
{
    assert(m->history.plan != DSDN_HISTORY_END && table < DSDN_HISTORY_TABLES);
    const struct dsdn_history_table *of = table_of(m, table);
    struct dsdn_text *rows = &m->history.tables[table].rows;
    dsdn_copy_row(rows, of->layout.column_cnt);
    for (uint32_t i = 0; i < of->layout.column_cnt; i++)
        put_cell(rows, of->types[i], text, &cells[of->cells[i]]);
    return rows->len > ROWS_MUCH ? mirror_write_facts(m, error) : DSDN_OK;
}
