/* adopt.c: which tables of the schema are the mirror's, and what they lack.
 *
 * The database may be shared, so a name proves nothing.  A table is the mirror's if it has the mirror's primary key
 * and either its description or, when the mirror's `position` is beside it, most of its original columns.  That also
 * recognises the tables of earlier versions and a restored dump without comments.  Nothing is changed before every
 * table was checked. */
#include "sinks/mirror/private.h"

#include "sinks/mirror/advice.h"

#include <stdlib.h>

_Static_assert(DSDN_MIRROR_COLUMNS <= 64, "a bit for each column");

/* What the server's catalog has under the name of one table. */
struct found {
    struct dsdn_schema_layout layout;
    uint32_t original_cnt; /* of its columns; later protocols have added the others */
    bool exists, is_table, described, other_key;
    uint64_t present, typed, keys, documented; /* a bit for each column of the layout */
    char retyped[64], demanding[64];           /* a column of another type; an added one that needs a value */
};

struct survey {
    struct found *tables;
    uint32_t cnt, all_cnt; /* those of the history come last, and count only in the second */
};

enum { TABLE, IS_TABLE, TABLE_DOC, COLUMN, TYPE, IN_KEY, NEEDS_VALUE, COLUMN_DOC };

static uint64_t first_bits(uint32_t cnt)
{
    return cnt < 64 ? (UINT64_C(1) << cnt) - 1 : UINT64_MAX;
}

static bool complete(const struct found *f)
{
    return f->present == first_bits(f->layout.column_cnt);
}

/* ---- reading the catalog ---- */

static uint32_t history_cnt(const struct dsdn_mirror *m)
{
    return m->options.history ? DSDN_HISTORY_TABLES : 0;
}

static struct dsdn_schema_layout layout_of(const struct dsdn_mirror *m, uint32_t number)
{
    const uint32_t cnt = DSDN_SCHEMA_OWN + m->tables.cnt;
    return number < cnt ? dsdn_schema_layout(&m->tables, number) : m->options.history->tables[number - cnt].layout;
}

/* A query over the columns `a` of the relations `c` that have the names of the mirror's tables. */
static int catalog_query(struct dsdn_mirror *m, const char *selected, struct dsdn_error *error)
{
    struct dsdn_text *t = &m->statement;
    dsdn_text_clear(t);
    dsdn_text_format(t,
                     "SELECT %s FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace LEFT JOIN "
                     "pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped WHERE nspname = ",
                     selected);
    dsdn_schema_literal(t, m->options.schema);
    for (uint32_t i = 0; i < DSDN_SCHEMA_OWN + m->tables.cnt + history_cnt(m); i++) {
        dsdn_text_format(t, "%s", i ? ", " : " AND relname IN (");
        dsdn_schema_literal(t, layout_of(m, i).name);
    }
    dsdn_text_format(t, ")");
    return dsdn_text_status(t, error);
}

int mirror_shape(struct dsdn_mirror *m, char shape[SHAPE_MAX], struct dsdn_error *error)
{
    bool found;
    int rc = catalog_query(m, "md5(string_agg(concat_ws(' ', c.oid, attname, atttypid), ',' ORDER BY c.oid, attnum))",
                           error);
    return rc ? rc : dsdn_postgres_ask(&m->server, m->statement.bytes, shape, SHAPE_MAX, &found, error);
}

static void note_column(struct found *f, const char *const *row)
{
    const struct dsdn_schema_layout *l = &f->layout;
    uint32_t i = 0;
    while (i < l->column_cnt && strcmp(l->columns[i].name, row[COLUMN]) != 0) i++;
    if (i == l->column_cnt) {
        f->other_key |= *row[IN_KEY] == 't';
        if (*row[NEEDS_VALUE] == 't') strncpy(f->demanding, row[COLUMN], sizeof f->demanding - 1);
        return;
    }
    uint64_t bit = UINT64_C(1) << i;
    f->present |= bit;
    if (*row[IN_KEY] == 't') f->keys |= bit;
    if (!l->columns[i].doc || strcmp(row[COLUMN_DOC], l->columns[i].doc) == 0) f->documented |= bit;
    if (strcmp(row[TYPE], l->columns[i].type) == 0)
        f->typed |= bit;
    else
        strncpy(f->retyped, row[COLUMN], sizeof f->retyped - 1);
}

static void note(void *self, const char *const *row)
{
    const struct survey *s = self;
    for (struct found *f = s->tables; f && f < s->tables + s->all_cnt; f++) {
        if (strcmp(f->layout.name, row[TABLE]) != 0) continue;
        f->exists = true;
        f->is_table = *row[IS_TABLE] == 't';
        f->described = strcmp(row[TABLE_DOC], f->layout.doc) == 0;
        note_column(f, row);
    }
}

static uint32_t added_columns(const struct dsdn_mirror *m, uint32_t number)
{
    if (number < DSDN_SCHEMA_OWN || number >= DSDN_SCHEMA_OWN + m->tables.cnt) return 0;
    const struct dsdn_mirror_table *table = &m->tables.list[number - DSDN_SCHEMA_OWN];
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < table->column_cnt; i++) cnt += table->columns[i].of->added;
    return cnt;
}

static int survey(struct dsdn_mirror *m, struct survey *s, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < s->all_cnt; i++) {
        s->tables[i].layout = layout_of(m, i);
        s->tables[i].original_cnt = s->tables[i].layout.column_cnt - added_columns(m, i);
    }
    int rc = catalog_query(m,
                           "relname, relkind IN ('r', 'p'), obj_description(c.oid, 'pg_class'), attname, "
                           "format_type(atttypid, NULL), EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND "
                           "indisprimary AND attnum = ANY (indkey)), attnotnull AND NOT atthasdef AND "
                           "attidentity = '', col_description(c.oid, attnum)",
                           error);
    return rc ? rc : dsdn_postgres_rows(&m->server, m->statement.bytes, note, s, error);
}

/* ---- judging ---- */

static bool is_ours(const struct survey *s, const struct found *f)
{
    const struct found *position = &s->tables[DSDN_SCHEMA_POSITION];
    if (!f->is_table || f->other_key || f->keys != first_bits(f->layout.key_cnt)) return false;
    if (f->described) return true;
    if (f == position) return complete(f);
    /* Tables are judged in order, so a `position` that exists is the mirror's. */
    return position->exists && 2 * (uint32_t)__builtin_popcountll(f->typed) > f->original_cnt;
}

static int judge(struct dsdn_mirror *m, const struct survey *s, struct dsdn_error *error)
{
    const char *schema = m->options.schema;
    for (const struct found *f = s->tables; f && f < s->tables + s->all_cnt; f++) {
        if (!f->exists || is_ours(s, f)) continue;
        if (f->described)
            return dsdn_fail(error, DSDN_E_USAGE,
                             "the table %.63s.%s does not have the primary key that the mirror needs. To do: "
                             "restore the key, or rename the table and the mirror creates a new one",
                             schema, f->layout.name);
        return dsdn_fail(error, DSDN_E_USAGE,
                         "%.63s.%s exists and was not created by dsdn-mirror; nothing was changed. To do: %s", schema,
                         f->layout.name, DSDN_ADVICE_SCHEMA);
    }
    for (const struct found *f = s->tables; f && f < s->tables + s->all_cnt; f++) {
        if (*f->retyped) {
            m->server.advice = "rename or drop that column, and the mirror adds and fills its own";
            return dsdn_fail(error, DSDN_E_AGAIN, "the column %s of %.63s.%s is not of the type that the mirror writes",
                             f->retyped, schema, f->layout.name);
        }
        if (*f->demanding) {
            m->server.advice = "give that column a default, or allow NULL in it";
            return dsdn_fail(error, DSDN_E_AGAIN,
                             "the added column %s of %.63s.%s is NOT NULL without a default, so the mirror cannot "
                             "insert rows",
                             f->demanding, schema, f->layout.name);
        }
    }
    return DSDN_OK;
}

/* ---- completing ---- */

/* Whether `before` 'SCHEMA' `after` finds a row. */
static int finds(struct dsdn_mirror *m, const char *before, const char *after, bool *found, struct dsdn_error *error)
{
    char ignored[16];
    dsdn_text_clear(&m->statement);
    dsdn_text_format(&m->statement, "%s", before);
    dsdn_schema_literal(&m->statement, m->options.schema);
    dsdn_text_format(&m->statement, "%s", after);
    int rc = dsdn_text_status(&m->statement, error);
    return rc ? rc : dsdn_postgres_ask(&m->server, m->statement.bytes, ignored, sizeof ignored, found, error);
}

/* Not IF NOT EXISTS: that needs the right to create even when there is nothing to create, and would accept a table
 * that somebody else made a moment ago. */
static int create_missing(struct dsdn_mirror *m, const struct survey *s, struct dsdn_error *error)
{
    struct dsdn_text *t = &m->statement;
    bool has_schema = false, has_function = false;
    int rc = finds(m, "SELECT 1 FROM pg_namespace WHERE nspname = ", "", &has_schema, error);
    if (!rc)
        rc = finds(m, "SELECT 1 FROM pg_proc JOIN pg_namespace n ON n.oid = pronamespace WHERE nspname = ",
                   " AND proname = 'at' AND oidvectortypes(proargtypes) = 'numeric'", &has_function, error);
    if (rc) return rc;
    dsdn_text_clear(t);
    if (!has_schema) {
        dsdn_text_format(t, "CREATE SCHEMA ");
        dsdn_schema_name(t, m->options.schema, NULL);
        dsdn_text_format(t, ";\n");
    }
    for (uint32_t i = 0; i < s->cnt; i++)
        if (!s->tables[i].exists) dsdn_schema_create(t, m->options.schema, &s->tables[i].layout);
    if (!has_function) dsdn_schema_function(t, m->options.schema);
    return mirror_execute(m, error);
}

static int alter(struct dsdn_mirror *m, const struct found *f, struct dsdn_error *error)
{
    const char *schema = m->options.schema;
    struct dsdn_error why = DSDN_ERROR_INIT;
    dsdn_text_clear(&m->statement);
    if (!f->described) dsdn_schema_describe(&m->statement, schema, &f->layout, NULL);
    for (uint32_t i = 0; i < f->layout.column_cnt; i++) {
        const struct dsdn_schema_column *c = &f->layout.columns[i];
        if (!(f->present >> i & 1)) dsdn_schema_add_column(&m->statement, schema, &f->layout, c);
        if (!(f->documented >> i & 1) && c->doc) dsdn_schema_describe(&m->statement, schema, &f->layout, c);
    }
    int rc = mirror_execute(m, &why);
    return rc ? dsdn_fail(error, rc, "cannot alter %.63s.%s: %.250s", schema, f->layout.name, why.message) : rc;
}

/* ALTER TABLE needs an exclusive lock, and readers queue behind a request for one.  So it comes last in the
 * transaction, only where something is missing, and gives up quickly. */
static int alter_existing(struct dsdn_mirror *m, const struct survey *s, struct dsdn_error *error)
{
    int rc = dsdn_postgres_run(&m->server, "SET LOCAL lock_timeout = '100ms'", error);
    for (uint32_t i = 0; !rc && i < s->cnt; i++)
        if (s->tables[i].exists) rc = alter(m, &s->tables[i], error);
    return rc;
}

/* A table or column that is new must be filled: rows of the state by a comparison, batches and events by reading
 * the log again.  The position records that, in case the mirror dies before it is done. */
static int owe_rows(struct dsdn_mirror *m, const struct survey *s, struct dsdn_mirror_position *position,
                    struct dsdn_error *error)
{
    bool history = false, state = false;
    for (uint32_t i = 0; i < s->cnt; i++) *(i < DSDN_SCHEMA_CHOICE ? &history : &state) |= !complete(&s->tables[i]);
    if (!history && !state) return DSDN_OK;
    dsdn_text_clear(&m->statement);
    dsdn_text_format(&m->statement, "%s", history ? "DELETE FROM " : "UPDATE ");
    dsdn_schema_name(&m->statement, m->options.schema, "position");
    if (!history) dsdn_text_format(&m->statement, " SET made = '%s'", position->mark);
    dsdn_text_format(&m->statement, " WHERE zero = 0");
    if (history) *position = (struct dsdn_mirror_position){.there = false};
    position->older = position->there;
    return s->tables[DSDN_SCHEMA_POSITION].exists ? mirror_execute(m, error) : DSDN_OK;
}

static int adopt(struct dsdn_mirror *m, struct survey *s, struct dsdn_mirror_position *position,
                 struct dsdn_error *error)
{
    bool ignored;
    /* Two mirrors that start together take turns. */
    int rc = finds(m, "SELECT pg_advisory_xact_lock(hashtext('dsdn-mirror'), hashtext(", "))", &ignored, error);
    if (!rc) rc = survey(m, s, error);
    if (!rc) rc = judge(m, s, error);
    if (!rc && complete(&s->tables[DSDN_SCHEMA_POSITION])) rc = mirror_read_position(m, position, error);
    if (!rc) rc = owe_rows(m, s, position, error);
    for (uint32_t i = 0; i < history_cnt(m); i++) {
        m->history.tables[i].exists = s->tables[s->cnt + i].exists;
        m->history.tables[i].is_whole = complete(&s->tables[s->cnt + i]);
    }
    position->history = mirror_history_found(m, position);
    if (rc || (position->there && !position->older)) return rc;
    rc = create_missing(m, s, error);
    return rc ? rc : alter_existing(m, s, error);
}

int mirror_adopt(struct dsdn_mirror *m, struct dsdn_mirror_position *position, struct dsdn_error *error)
{
    struct survey s = {.cnt = DSDN_SCHEMA_OWN + m->tables.cnt};
    *position = (struct dsdn_mirror_position){.there = false};
    s.all_cnt = s.cnt + history_cnt(m);
    s.tables = calloc(s.all_cnt, sizeof *s.tables);
    if (!s.tables) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a list of %u tables", s.cnt);
    int rc = dsdn_postgres_begin(&m->server, error);
    if (!rc) rc = adopt(m, &s, position, error);
    if (!rc) rc = mirror_shape(m, m->shape, error);
    free(s.tables);
    return rc ? rc : dsdn_postgres_commit(&m->server, error);
}
