#include "sinks/mirror/tables.h"

#include "log/choice.h"
#include "sinks/mirror/copy.h"
#include "sinks/mirror/schema.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- which columns there are ---- */

enum { NAMES = 256 }; /* numbers that may have one */

static const char *const types[] = {
    [DSDN_COLUMN_u8] = "smallint", [DSDN_COLUMN_u16] = "integer",  [DSDN_COLUMN_u32] = "bigint",
    [DSDN_COLUMN_u64] = "numeric", [DSDN_COLUMN_i64] = "bigint",   [DSDN_COLUMN_id] = "bytea",
    [DSDN_COLUMN_hash] = "bytea",  [DSDN_COLUMN_addr] = "bytea",   [DSDN_COLUMN_ns] = "bytea",
    [DSDN_COLUMN_str] = "text",    [DSDN_COLUMN_time] = "numeric", [DSDN_COLUMN_height] = "numeric",
    [DSDN_COLUMN_bytes] = "bytea",
};

static int find_names(struct dsdn_mirror_column *c, struct dsdn_error *error)
{
    struct dsdn_view names[NAMES];
    bool any = false;
    if (c->of->kind != DSDN_COLUMN_u8 && c->of->kind != DSDN_COLUMN_u16) return DSDN_OK;
    for (uint32_t i = 0; i < NAMES; i++) {
        bool named = dsdn_choice_name(c->of->doc, i, &names[i]);
        if (!named) names[i] = (struct dsdn_view){NULL, 0};
        any |= named;
    }
    if (!any) return DSDN_OK;
    struct dsdn_view *kept = malloc(sizeof names);
    if (!kept) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the names of a column");
    memcpy(kept, names, sizeof names);
    c->names = kept;
    c->type = "text";
    return DSDN_OK;
}

/* A reference is stored as what it names: the one key column of the other table. */
static int type_of_reference(struct dsdn_mirror_column *c, const struct dsdn_table_desc *target,
                             struct dsdn_error *error)
{
    const struct dsdn_column *key = dsdn_table_columns(target);
    if (key[1].name && key[1].key)
        return dsdn_fail(error, DSDN_E_USAGE, "%s refers to %s, whose key has several columns", c->of->name,
                         target->name);
    bool text = key->kind == DSDN_COLUMN_str;
    if (c->of->kind != DSDN_COLUMN_refs)
        c->type = types[key->kind];
    else
        c->type = text ? "text[]" : "bytea[]";
    return DSDN_OK;
}

static int describe(struct dsdn_mirror_table *t, const struct dsdn_table_desc *const *descs,
                    struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t own = 0; own < DSDN_SCHEMA_OWN; own++)
        if (strcmp(t->desc->name, dsdn_schema_own[own].name) == 0)
            (void)snprintf(t->qualified, sizeof t->qualified, "%.40s.%.8s", t->desc->role_name, t->desc->name);
    for (const struct dsdn_column *of = dsdn_table_columns(t->desc); !rc && of->name; of++) {
        if (t->column_cnt == DSDN_MIRROR_COLUMNS)
            return dsdn_fail(error, DSDN_E_USAGE, "table %s has too many columns", t->desc->name);
        struct dsdn_mirror_column *c = &t->columns[t->column_cnt++];
        *c = (struct dsdn_mirror_column){
            .of = of, .type = types[of->kind < DSDN_COLUMN_ref ? of->kind : DSDN_COLUMN_bytes]};
        t->key_cnt += of->key;
        bool refers =
            of->kind == DSDN_COLUMN_ref || of->kind == DSDN_COLUMN_opt_ref || of->kind == DSDN_COLUMN_refs;
        rc = refers ? type_of_reference(c, descs[of->target], error) : find_names(c, error);
    }
    return rc;
}

int dsdn_mirror_tables_make(struct dsdn_mirror_tables *tables, const struct dsdn_catalogue *catalogue,
                            struct dsdn_error *error)
{
    const struct dsdn_table_desc *descs[DSDN_STATE_TABLES_MAX];
    tables->cnt = dsdn_catalogue_tables(catalogue, descs);
    tables->list = calloc(tables->cnt, sizeof *tables->list);
    if (!tables->list) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %u tables", tables->cnt);
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < tables->cnt; i++) {
        tables->list[i].desc = descs[i];
        rc = describe(&tables->list[i], descs, error);
    }
    if (rc) dsdn_mirror_tables_free(tables);
    return rc;
}

void dsdn_mirror_tables_free(struct dsdn_mirror_tables *tables)
{
    for (uint32_t i = 0; tables->list && i < tables->cnt; i++)
        for (uint32_t c = 0; c < tables->list[i].column_cnt; c++)
            free((void *)(uintptr_t)tables->list[i].columns[c].names);
    free(tables->list);
    *tables = (struct dsdn_mirror_tables){.list = NULL};
}

/* ---- fields ---- */

static void put_number(struct dsdn_text *t, const struct dsdn_mirror_column *c, uint64_t value)
{
    char digits[24];
    if (c->names && value < NAMES && c->names[value].len) {
        dsdn_copy_bytes(t, c->names[value].bytes, c->names[value].len);
        return;
    }
    if (c->names) { /* a number of a newer version */
        int len = snprintf(digits, sizeof digits, "%llu", (unsigned long long)value);
        dsdn_copy_bytes(t, digits, (size_t)len);
        return;
    }
    switch (c->of->kind) {
    case DSDN_COLUMN_u8: dsdn_copy_int(t, value, 2); break;
    case DSDN_COLUMN_u16: dsdn_copy_int(t, value, 4); break;
    case DSDN_COLUMN_u32:
    case DSDN_COLUMN_i64: dsdn_copy_int(t, value, 8); break;
    default: dsdn_copy_numeric(t, value);
    }
}

/* Events hold only text that PostgreSQL takes too; keys may be made of anything. */
static void put_text(struct dsdn_text *t, const uint8_t *bytes, uint32_t len, uint32_t whole)
{
    if (dsdn_text_valid(bytes, len))
        dsdn_copy_bytes(t, bytes, len);
    else
        dsdn_copy_hex(t, bytes, whole);
}

static void put_key(struct dsdn_text *t, const struct dsdn_mirror_column *c, const uint8_t *p)
{
    uint32_t len = c->of->max;
    uint64_t value = 0;
    switch (c->of->kind) {
    case DSDN_COLUMN_u8:
    case DSDN_COLUMN_u16:
    case DSDN_COLUMN_u32:
    case DSDN_COLUMN_u64:
        for (uint32_t i = 0; i < len; i++) value = value << 8 | p[i];
        put_number(t, c, value);
        break;
    case DSDN_COLUMN_str:
        while (len && !p[len - 1]) len--;
        put_text(t, p, len, c->of->max);
        break;
    default: dsdn_copy_bytes(t, p, len);
    }
}

static void put_references(struct dsdn_text *t, const struct dsdn_mirror_tables *tables,
                           const struct dsdn_state *s, const struct dsdn_column *of, const uint8_t *row)
{
    const struct dsdn_mirror_table *target = &tables->list[of->target];
    uint8_t keys[1 + UINT8_MAX * DSDN_KEY_MAX];
    uint32_t rows[UINT8_MAX], cnt = row[of->count_offset];
    memcpy(rows, row + of->offset, cnt * sizeof *rows);
    dsdn_state_put_refs(s, of->target, rows, cnt, NULL, keys);
    size_t begin = dsdn_copy_array(
        t, cnt, target->columns[0].of->kind == DSDN_COLUMN_str ? DSDN_COPY_TEXT : DSDN_COPY_BYTEA);
    for (uint32_t i = 0; i < cnt; i++)
        put_key(t, &target->columns[0], keys + 1 + (size_t)i * target->desc->key_len);
    dsdn_copy_array_end(t, begin);
}

static void put_value(struct dsdn_text *t, const struct dsdn_mirror_tables *tables,
                      const struct dsdn_state *s, const struct dsdn_mirror_column *c, const uint8_t *row)
{
    static const uint8_t widths[] = {
        [DSDN_COLUMN_u8] = 1,    [DSDN_COLUMN_u16] = 2,   [DSDN_COLUMN_u32] = 4,    [DSDN_COLUMN_u64] = 8,
        [DSDN_COLUMN_i64] = 8,   [DSDN_COLUMN_time] = 8,  [DSDN_COLUMN_height] = 8, [DSDN_COLUMN_id] = 32,
        [DSDN_COLUMN_hash] = 32, [DSDN_COLUMN_addr] = 32, [DSDN_COLUMN_ns] = 29,    [DSDN_COLUMN_refs] = 0};
    const struct dsdn_column *of = c->of;
    const uint8_t *p = row + of->offset;
    uint64_t value = 0;
    uint32_t other;
    switch (of->kind) {
    case DSDN_COLUMN_str: put_text(t, p, row[of->count_offset], row[of->count_offset]); break;
    case DSDN_COLUMN_bytes: dsdn_copy_bytes(t, p, row[of->count_offset]); break;
    case DSDN_COLUMN_id:
    case DSDN_COLUMN_hash:
    case DSDN_COLUMN_addr:
    case DSDN_COLUMN_ns: dsdn_copy_bytes(t, p, widths[of->kind]); break;
    case DSDN_COLUMN_refs: put_references(t, tables, s, of, row); break;
    case DSDN_COLUMN_ref:
    case DSDN_COLUMN_opt_ref:
        memcpy(&other, p, sizeof other);
        if (other == DSDN_NO_ROW)
            dsdn_copy_null(t);
        else
            put_key(t, &tables->list[of->target].columns[0],
                    dsdn_row_at(&s->tables[of->target], other, s->tables[of->target].row_size));
        break;
    default: memcpy(&value, p, widths[of->kind]); put_number(t, c, value);
    }
}

void dsdn_mirror_put_row(struct dsdn_text *t, const struct dsdn_mirror_tables *tables,
                         const struct dsdn_state *s, uint32_t table, uint32_t row)
{
    const struct dsdn_mirror_table *of = &tables->list[table];
    const uint8_t *bytes = dsdn_row_at(&s->tables[table], row, s->tables[table].row_size), *key = bytes;
    for (uint32_t i = 0; i < of->column_cnt; i++) {
        const struct dsdn_mirror_column *c = &of->columns[i];
        if (i < of->key_cnt) {
            put_key(t, c, key);
            key += c->of->max;
        } else {
            put_value(t, tables, s, c, bytes);
        }
    }
}

void dsdn_mirror_put_gone(struct dsdn_text *t, const struct dsdn_mirror_table *table, const uint8_t *key)
{
    for (uint32_t i = 0; i < table->column_cnt; i++) {
        if (i < table->key_cnt) {
            put_key(t, &table->columns[i], key);
            key += table->columns[i].of->max;
        } else {
            dsdn_copy_null(t);
        }
    }
}
