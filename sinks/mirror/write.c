/* write.c: rows of the state into tables. */
#include "sinks/mirror/private.h"

#include "sinks/mirror/copy.h"

#include <stdlib.h>

enum { PIECE = 1 << 18 }; /* bytes of rows between two calls of the server */

int mirror_execute(struct dsdn_mirror *m, struct dsdn_error *error)
{
    int rc = dsdn_text_status(&m->statement, error);
    return rc || !m->statement.len ? rc : dsdn_postgres_run(&m->server, m->statement.bytes, error);
}

/* One step about one table: m->statement. */
static void say(struct dsdn_mirror *m, uint32_t table, enum dsdn_schema_step step)
{
    dsdn_text_clear(&m->statement);
    dsdn_schema_table(&m->statement, m->options.schema, &m->tables.list[table], step);
}

static int run(struct dsdn_mirror *m, uint32_t table, enum dsdn_schema_step step, struct dsdn_error *error)
{
    say(m, table, step);
    return mirror_execute(m, error);
}

static int begin_copy(struct dsdn_mirror *m, struct dsdn_error *error)
{
    int rc = dsdn_text_status(&m->statement, error);
    if (!rc) rc = dsdn_postgres_run(&m->server, m->statement.bytes, error);
    dsdn_text_clear(&m->rows);
    dsdn_copy_begin(&m->rows);
    return rc;
}

static int put_rows(struct dsdn_mirror *m, size_t least, struct dsdn_error *error)
{
    int rc = dsdn_text_status(&m->rows, error);
    if (rc || m->rows.len < least) return rc;
    rc = dsdn_postgres_put(&m->server, m->rows.bytes, m->rows.len, error);
    dsdn_text_clear(&m->rows);
    return rc;
}

static int end_copy(struct dsdn_mirror *m, int rc, struct dsdn_error *error)
{
    if (rc) return rc; /* the connection is closed, and with it the transaction */
    dsdn_copy_end(&m->rows);
    rc = put_rows(m, 0, error);
    return rc ? rc : dsdn_postgres_copied(&m->server, error);
}

int mirror_copy(struct dsdn_mirror *m, const struct dsdn_schema_layout *table, struct dsdn_text *rows, struct dsdn_error *error)
{
    int rc = dsdn_text_status(rows, error);
    if (rc || !rows->len) return rc;
    dsdn_text_clear(&m->statement);
    dsdn_text_format(&m->statement, "COPY ");
    dsdn_schema_target(&m->statement, m->options.schema, table);
    dsdn_text_format(&m->statement, " FROM STDIN BINARY");
    rc = begin_copy(m, error);
    if (!rc) rc = put_rows(m, 0, error);
    if (!rc) rc = dsdn_postgres_put(&m->server, rows->bytes, rows->len, error);
    dsdn_text_clear(rows);
    return end_copy(m, rc, error);
}

/* ---- all rows ---- */

static int copy_all(struct dsdn_mirror *m, const struct dsdn_state *s, uint32_t table, bool staged,
                    struct dsdn_error *error)
{
    const struct dsdn_table *t = &s->tables[table];
    uint32_t fields = m->tables.list[table].column_cnt + staged;
    say(m, table, staged ? DSDN_SCHEMA_BRING : DSDN_SCHEMA_FILL);
    int rc = begin_copy(m, error);
    for (uint32_t row = 0; !rc && row < t->row_end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        dsdn_copy_row(&m->rows, fields);
        dsdn_mirror_put_row(&m->rows, &m->tables, s, table, row);
        if (staged) dsdn_copy_bool(&m->rows, false);
        m->counts.rows++;
        rc = put_rows(m, PIECE, error);
    }
    return end_copy(m, rc, error);
}

/* An empty table is filled; one with rows is compared. */
static int write_all(struct dsdn_mirror *m, const struct dsdn_state *s, uint32_t table,
                     struct dsdn_error *error)
{
    char ignored[16];
    bool any;
    dsdn_text_clear(&m->statement);
    dsdn_text_format(&m->statement, "SELECT 1 FROM ");
    dsdn_schema_name(&m->statement, m->options.schema, dsdn_mirror_table_name(&m->tables.list[table]));
    dsdn_text_format(&m->statement, " LIMIT 1");
    int rc = dsdn_text_status(&m->statement, error);
    if (!rc) rc = dsdn_postgres_ask(&m->server, m->statement.bytes, ignored, sizeof ignored, &any, error);
    if (rc) return rc;
    if (!any) return s->tables[table].live_cnt ? copy_all(m, s, table, false, error) : DSDN_OK;
    rc = run(m, table, DSDN_SCHEMA_STAGE, error);
    if (!rc) rc = copy_all(m, s, table, true, error);
    if (!rc) rc = run(m, table, DSDN_SCHEMA_KEEP, error);
    return rc ? rc : run(m, table, DSDN_SCHEMA_MERGE, error);
}

/* ---- changed rows ---- */

static int by_key(const void *a, const void *b)
{
    const struct mirror_change *x = a, *y = b;
    if (x->table != y->table) return x->table < y->table ? -1 : 1;
    return memcmp(x->key, y->key, sizeof x->key);
}

/* Changes [from, end) are of one table, in order. */
static int write_changes(struct dsdn_mirror *m, const struct dsdn_state *s, size_t from, size_t end,
                         struct dsdn_error *error)
{
    uint32_t table = m->changes[from].table, fields = m->tables.list[table].column_cnt + 1;
    const struct dsdn_table *t = &s->tables[table];
    bool live = false, gone = false;
    int rc = run(m, table, DSDN_SCHEMA_STAGE, error);
    say(m, table, DSDN_SCHEMA_BRING);
    if (!rc) rc = begin_copy(m, error);
    for (size_t i = from; !rc && i < end; i++) {
        const uint8_t *key = m->changes[i].key;
        if (i > from && memcmp(key, m->changes[i - 1].key, t->desc->key_len) == 0) continue;
        uint32_t row = dsdn_table_find(t, key, t->desc->key_len, t->row_size,
                                       dsdn_key_hash(&s->hash_key, key, t->desc->key_len));
        dsdn_copy_row(&m->rows, fields);
        if (row == DSDN_NO_ROW)
            dsdn_mirror_put_gone(&m->rows, &m->tables.list[table], key);
        else
            dsdn_mirror_put_row(&m->rows, &m->tables, s, table, row);
        dsdn_copy_bool(&m->rows, row == DSDN_NO_ROW);
        gone |= row == DSDN_NO_ROW;
        live |= row != DSDN_NO_ROW;
        m->counts.rows++;
        rc = put_rows(m, PIECE, error);
    }
    rc = end_copy(m, rc, error);
    if (!rc && gone) rc = run(m, table, DSDN_SCHEMA_ERASE, error);
    return rc || !live ? rc : run(m, table, DSDN_SCHEMA_MERGE, error);
}

int mirror_write(struct dsdn_mirror *m, const struct dsdn_state *s, struct dsdn_error *error)
{
    dsdn_text_clear(&m->statement);
    if (m->whole) dsdn_schema_choices(&m->statement, m->options.schema, &m->tables);
    int rc = mirror_execute(m, error);
    for (uint32_t i = 0; m->whole && !rc && i < m->tables.cnt; i++) rc = write_all(m, s, i, error);
    if (m->change_cnt) qsort(m->changes, m->change_cnt, sizeof *m->changes, by_key);
    for (size_t from = 0, end; !rc && from < m->change_cnt; from = end) {
        for (end = from; end < m->change_cnt && m->changes[end].table == m->changes[from].table;) end++;
        rc = write_changes(m, s, from, end, error);
    }
    m->change_cnt = 0;
    return rc;
}
