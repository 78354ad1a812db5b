#include "sinks/mirror/schema.h"

/* ---- pieces ---- */

static void put(struct dsdn_text *t, const char *text)
{
    dsdn_text_put(t, text, strlen(text));
}

/* A name or a text in quotes of its kind, which are doubled inside. */
static void quoted(struct dsdn_text *t, const char *text, char quote)
{
    dsdn_text_put(t, &quote, 1);
    for (; *text; text++) {
        if (*text == quote) dsdn_text_put(t, &quote, 1);
        dsdn_text_put(t, text, 1);
    }
    dsdn_text_put(t, &quote, 1);
}

void dsdn_schema_name(struct dsdn_text *t, const char *schema, const char *name)
{
    quoted(t, schema, '"');
    if (!name) return;
    put(t, ".");
    quoted(t, name, '"');
}

void dsdn_schema_literal(struct dsdn_text *t, const char *name)
{
    quoted(t, name, '\'');
}

/* Columns [from, end), each behind `prefix`. */
static void columns(struct dsdn_text *t, const struct dsdn_mirror_table *table, uint32_t from, uint32_t end,
                    const char *prefix)
{
    for (uint32_t i = from; i < end; i++) {
        if (i > from) put(t, ", ");
        put(t, prefix);
        quoted(t, table->columns[i].of->name, '"');
    }
}

/* Texts are compared byte by byte: no index depends on the version of a system's locales. */
static const char *collation(const char *type)
{
    return strncmp(type, "text", 4) == 0 ? " COLLATE \"C\"" : "";
}

/* ---- tables ---- */

const struct dsdn_schema_layout dsdn_schema_own[DSDN_SCHEMA_OWN] = {
    [DSDN_SCHEMA_POSITION] =
        {"position",
         "One row, written together with all others: the state behind batch sequence - 1, and its root.",
         1,
         8,
         {{"zero", "smallint", NULL}, {"sequence", "bigint", NULL}, {"batch_hash", "bytea", NULL},
          {"root", "bytea", NULL}, {"genesis", "bytea", NULL}, {"time_ms", "numeric", NULL},
          {"events", "boolean", NULL}, {"made", "text", NULL}}},
    [DSDN_SCHEMA_BATCH] =
        {"batch",
         "Every batch of the log.",
         1,
         9,
         {{"sequence", "bigint", NULL}, {"batch_hash", "bytea", NULL}, {"time_ms", "numeric", NULL},
          {"origin_height", "numeric", NULL}, {"publisher", "bytea", NULL}, {"bundles", "integer", NULL},
          {"events", "integer", NULL}, {"rejected", "integer", NULL}, {"bytes", "integer", NULL}}},
    [DSDN_SCHEMA_EVENT] =
        {"event",
         "Every event and what became of it, when asked for. No author: the authority.",
         3,
         8,
         {{"sequence", "bigint", NULL}, {"bundle", "integer", NULL}, {"event", "integer", NULL},
          {"type", "text", NULL}, {"author", "bytea", NULL}, {"nonce", "numeric", NULL},
          {"outcome", "text", NULL}, {"code", "text", NULL}}},
    [DSDN_SCHEMA_CHOICE] =
        {"choice",
         "What columns with names stand for in the log.",
         3,
         4,
         {{"table", "text", NULL}, {"column", "text", NULL}, {"number", "integer", NULL}, {"name", "text", NULL}}}};

struct dsdn_schema_layout dsdn_schema_layout(const struct dsdn_mirror_tables *tables, uint32_t number)
{
    if (number < DSDN_SCHEMA_OWN) return dsdn_schema_own[number];
    const struct dsdn_mirror_table *table = &tables->list[number - DSDN_SCHEMA_OWN];
    struct dsdn_schema_layout l = {
        .name = dsdn_mirror_table_name(table), .doc = table->desc->doc, .key_cnt = table->key_cnt, .column_cnt = table->column_cnt};
    for (uint32_t i = 0; i < l.column_cnt; i++) {
        const struct dsdn_mirror_column *c = &table->columns[i];
        l.columns[i] = (struct dsdn_schema_column){c->of->name, c->type, c->of->doc};
    }
    return l;
}

/* The first cnt columns, in parentheses. */
static void column_list(struct dsdn_text *t, const struct dsdn_schema_layout *table, uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++) {
        put(t, i ? ", " : " (");
        quoted(t, table->columns[i].name, '"');
    }
    put(t, ")");
}

void dsdn_schema_target(struct dsdn_text *t, const char *schema, const struct dsdn_schema_layout *table)
{
    dsdn_schema_name(t, schema, table->name);
    column_list(t, table, table->column_cnt);
}

static void define(struct dsdn_text *t, const struct dsdn_schema_column *column)
{
    quoted(t, column->name, '"');
    dsdn_text_format(t, " %s%s", column->type, collation(column->type));
}

void dsdn_schema_describe(struct dsdn_text *t, const char *schema, const struct dsdn_schema_layout *table,
                          const struct dsdn_schema_column *column)
{
    put(t, column ? "COMMENT ON COLUMN " : "COMMENT ON TABLE ");
    dsdn_schema_name(t, schema, table->name);
    if (column) {
        put(t, ".");
        quoted(t, column->name, '"');
    }
    put(t, " IS ");
    quoted(t, column ? column->doc : table->doc, '\'');
    put(t, ";\n");
}

void dsdn_schema_create(struct dsdn_text *t, const char *schema, const struct dsdn_schema_layout *table)
{
    put(t, "CREATE TABLE ");
    dsdn_schema_name(t, schema, table->name);
    put(t, " (");
    for (uint32_t i = 0; i < table->column_cnt; i++) {
        define(t, &table->columns[i]);
        put(t, ", ");
    }
    put(t, "PRIMARY KEY");
    column_list(t, table, table->key_cnt);
    put(t, ");\n");
    dsdn_schema_describe(t, schema, table, NULL);
    for (uint32_t i = 0; i < table->column_cnt; i++)
        if (table->columns[i].doc) dsdn_schema_describe(t, schema, table, &table->columns[i]);
}

void dsdn_schema_add_column(struct dsdn_text *t, const char *schema, const struct dsdn_schema_layout *table,
                            const struct dsdn_schema_column *column)
{
    put(t, "ALTER TABLE ");
    dsdn_schema_name(t, schema, table->name);
    put(t, " ADD COLUMN ");
    define(t, column);
    put(t, ";\n");
}

static void fill_choice(struct dsdn_text *t, const char *schema, const struct dsdn_mirror_table *table)
{
    char name[300];
    for (uint32_t i = 0; i < table->column_cnt; i++) {
        const struct dsdn_mirror_column *c = &table->columns[i];
        for (uint32_t n = 0; c->names && n < 256; n++) {
            if (!c->names[n].len || c->names[n].len >= sizeof name) continue;
            memcpy(name, c->names[n].bytes, c->names[n].len);
            name[c->names[n].len] = 0;
            put(t, "INSERT INTO ");
            dsdn_schema_target(t, schema, &dsdn_schema_own[DSDN_SCHEMA_CHOICE]);
            put(t, " VALUES (");
            quoted(t, dsdn_mirror_table_name(table), '\'');
            put(t, ", ");
            quoted(t, c->of->name, '\'');
            dsdn_text_format(t, ", %u, ", n);
            quoted(t, name, '\'');
            put(t, ");\n");
        }
    }
}

void dsdn_schema_choices(struct dsdn_text *t, const char *schema, const struct dsdn_mirror_tables *tables)
{
    put(t, "DELETE FROM ");
    dsdn_schema_name(t, schema, "choice");
    put(t, ";\n");
    for (uint32_t i = 0; i < tables->cnt; i++) fill_choice(t, schema, &tables->list[i]);
}

/* Strangers choose some of the times: none of them may be an error of a query. */
void dsdn_schema_function(struct dsdn_text *t, const char *schema)
{
    put(t, "CREATE FUNCTION ");
    dsdn_schema_name(t, schema, "at");
    put(t, "(ms numeric) RETURNS timestamptz LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$SELECT CASE "
           "WHEN ms < 9000000000000000 THEN to_timestamp(ms::float8 / 1000) ELSE 'infinity' END$$;\n"
           "COMMENT ON FUNCTION ");
    dsdn_schema_name(t, schema, "at");
    put(t, "(numeric) IS 'A time of the log, which counts milliseconds; infinity where it is beyond all "
           "dates.';\n");
}

/* ---- rows on their way ---- */

/* A temporary table hides others of its name, from a user's trigger for example: hence the prefix. */
static void stage(struct dsdn_text *t, const struct dsdn_mirror_table *table)
{
    dsdn_text_format(t, "pg_temp.\"dsdn_staged_%s\"", dsdn_mirror_table_name(table));
}

static void copy(struct dsdn_text *t, const char *schema, const struct dsdn_mirror_table *table, bool staged)
{
    put(t, "COPY ");
    if (staged)
        stage(t, table);
    else
        dsdn_schema_name(t, schema, dsdn_mirror_table_name(table));
    put(t, " (");
    columns(t, table, 0, table->column_cnt, "");
    put(t, staged ? ", gone) FROM STDIN BINARY" : ") FROM STDIN BINARY");
}

/* The keys of t, which is the table, and of s, on the way, are the same. */
static void same_key(struct dsdn_text *t, const struct dsdn_mirror_table *table)
{
    put(t, "(");
    columns(t, table, 0, table->key_cnt, "t.");
    put(t, ") = (");
    columns(t, table, 0, table->key_cnt, "s.");
    put(t, ")");
}

static void merge(struct dsdn_text *t, const char *schema, const struct dsdn_mirror_table *table)
{
    put(t, "INSERT INTO ");
    dsdn_schema_name(t, schema, dsdn_mirror_table_name(table));
    put(t, " AS t (");
    columns(t, table, 0, table->column_cnt, "");
    put(t, ") SELECT ");
    columns(t, table, 0, table->column_cnt, "");
    put(t, " FROM ");
    stage(t, table);
    put(t, " WHERE NOT gone ON CONFLICT (");
    columns(t, table, 0, table->key_cnt, "");
    if (table->column_cnt == table->key_cnt) {
        put(t, ") DO NOTHING");
        return;
    }
    put(t, ") DO UPDATE SET (");
    columns(t, table, table->key_cnt, table->column_cnt, "");
    put(t, ") = ROW(");
    columns(t, table, table->key_cnt, table->column_cnt, "excluded.");
    put(t, ") WHERE (");
    columns(t, table, table->key_cnt, table->column_cnt, "t.");
    put(t, ") IS DISTINCT FROM (");
    columns(t, table, table->key_cnt, table->column_cnt, "excluded.");
    put(t, ")");
}

void dsdn_schema_table(struct dsdn_text *t, const char *schema, const struct dsdn_mirror_table *table,
                       enum dsdn_schema_step step)
{
    switch (step) {
    case DSDN_SCHEMA_FILL: copy(t, schema, table, false); break;
    case DSDN_SCHEMA_BRING: copy(t, schema, table, true); break;
    case DSDN_SCHEMA_MERGE: merge(t, schema, table); break;
    case DSDN_SCHEMA_STAGE:
        put(t, "CREATE TEMP TABLE ");
        stage(t, table);
        put(t, " ON COMMIT DROP AS SELECT ");
        columns(t, table, 0, table->column_cnt, "");
        put(t, ", false AS gone FROM ");
        dsdn_schema_name(t, schema, dsdn_mirror_table_name(table));
        put(t, " WITH NO DATA");
        break;
    case DSDN_SCHEMA_ERASE:
    case DSDN_SCHEMA_KEEP:
        put(t, "DELETE FROM ");
        dsdn_schema_name(t, schema, dsdn_mirror_table_name(table));
        put(t, step == DSDN_SCHEMA_ERASE ? " t USING " : " t WHERE NOT EXISTS (SELECT FROM ");
        stage(t, table);
        put(t, step == DSDN_SCHEMA_ERASE ? " s WHERE s.gone AND " : " s WHERE ");
        same_key(t, table);
        if (step == DSDN_SCHEMA_KEEP) put(t, ")");
    }
}
