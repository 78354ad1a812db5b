#include "sinks/rows/wire.h"

#include "roles/tables.h"

enum { ABSENT = UINT16_MAX };

const uint32_t rows_base_tables[ROWS_BASE_TABLES] = {dsdn_sys_TABLE_head, dsdn_sys_TABLE_parameter,
                                                     dsdn_sys_TABLE_quorum_member, dsdn_sys_TABLE_validator,
                                                     dsdn_sys_TABLE_committee_member};

const struct dsdn_table_desc *rows_desc(uint32_t table)
{
    return table < DSDN_SYSTEM_TABLES ? &dsdn_sys_tables[table] : &dsdn_tables[table - DSDN_SYSTEM_TABLES];
}

uint32_t rows_table_of(uint64_t id)
{
    for (uint32_t table = 0; table < dsdn_TABLE_END; table++)
        if (rows_desc(table)->id == id) return table;
    return DSDN_NO_ROW;
}

int rows_by_id(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

void rows_put(struct rows_out *out, const void *bytes, size_t len)
{
    if (!out->failed && dsdn_buffer_add(&out->buffer, bytes, len, NULL)) out->failed = true;
}

void rows_put_number(struct rows_out *out, uint64_t number, size_t len)
{
    rows_put(out, &number, len);
}

int rows_status(const struct rows_out *out, struct dsdn_error *error)
{
    return out->failed ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for rows") : DSDN_OK;
}

void rows_free(struct rows_out *out)
{
    dsdn_buffer_free(&out->buffer);
    out->failed = false;
}

struct dsdn_view rows_written(const struct rows_out *out)
{
    return (struct dsdn_view){out->buffer.bytes, out->buffer.len};
}

struct bytes_in rows_in(struct dsdn_view bytes)
{
    const uint8_t *start = bytes.len ? bytes.bytes : (const uint8_t *)"";
    return (struct bytes_in){start, start + bytes.len, false};
}

void rows_put_part(struct rows_out *out, struct dsdn_view part)
{
    rows_put_number(out, part.len, 4);
    rows_put(out, part.bytes, part.len);
}

struct dsdn_view rows_get_part(struct bytes_in *in)
{
    size_t len = (size_t)bytes_get_number(in, 4);
    const uint8_t *bytes = bytes_take(in, len);
    return (struct dsdn_view){bytes, bytes ? len : 0};
}

void rows_put_entry(struct rows_out *out, uint32_t table, struct rows_entry entry)
{
    rows_put(out, entry.key, rows_desc(table)->key_len);
    rows_put_number(out, entry.value.bytes ? entry.value.len : ABSENT, 2);
    rows_put(out, entry.value.bytes, entry.value.len);
}

bool rows_get_entry(struct bytes_in *in, uint32_t table, struct rows_entry *entry)
{
    if (!rows_more(in)) return false;
    *entry = (struct rows_entry){.key = bytes_take(in, rows_desc(table)->key_len)};
    size_t len = (size_t)bytes_get_number(in, 2);
    if (len != ABSENT) entry->value = (struct dsdn_view){bytes_take(in, len), len};
    in->failed |= entry->value.len > DSDN_VALUE_MAX;
    return !in->failed;
}

struct rows_entry rows_entry_of(const struct dsdn_table *t, uint32_t row, uint8_t value[DSDN_VALUE_MAX])
{
    const uint8_t *key = dsdn_row_at(t, row, t->row_size);
    return (struct rows_entry){key, {value, dsdn_row_encode(t->desc, t->state, key, value, NULL)}};
}

void rows_merge(struct rows_out *out, uint32_t table, struct dsdn_view rows, struct dsdn_view changes)
{
    struct bytes_in rows_left = rows_in(rows), changes_left = rows_in(changes);
    struct rows_entry row = {.key = NULL}, change = row;
    bool has_row = rows_get_entry(&rows_left, table, &row),
         has_change = rows_get_entry(&changes_left, table, &change);
    while (has_row || has_change) {
        int order = !has_change ? -1 : !has_row ? 1 : memcmp(row.key, change.key, rows_desc(table)->key_len);
        const struct rows_entry next = order < 0 ? row : change;
        if (next.value.bytes) rows_put_entry(out, table, next);
        if (order <= 0) has_row = rows_get_entry(&rows_left, table, &row);
        if (order >= 0) has_change = rows_get_entry(&changes_left, table, &change);
    }
}

void rows_put_roots(struct rows_out *out, const struct dsdn_roots *roots)
{
    rows_put_number(out, roots->order_cnt, 2);
    for (uint32_t i = 0; i < roots->order_cnt; i++) {
        rows_put_number(out, rows_desc(roots->order[i])->id, 2);
        rows_put(out, roots->tables[roots->order[i]], 32);
    }
}

int rows_get_roots(struct bytes_in *in, struct dsdn_roots *roots, struct dsdn_error *error)
{
    const struct dsdn_table_desc *descs[dsdn_TABLE_END] = {NULL};
    memset(roots, 0, sizeof *roots);
    for (uint64_t left = bytes_get_number(in, 2); left && !in->failed; left--) {
        uint32_t table = rows_table_of(bytes_get_number(in, 2));
        if (table == DSDN_NO_ROW)
            return dsdn_fail(error, DSDN_E_UPGRADE_REQUIRED,
                             "the state has a table that this release does not know");
        descs[table] = rows_desc(table);
        bytes_get(in, roots->tables[table], 32);
    }
    dsdn_roots_of_form(descs, dsdn_TABLE_END, 2, roots);
    return in->failed ? dsdn_fail(error, DSDN_E_PROOF, "the list of table roots is truncated") : DSDN_OK;
}
