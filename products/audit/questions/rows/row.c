#include "products/audit/questions/rows/row.h"

#include "views/names.h"

bool row_take(struct row *row, struct dsdn_view value)
{
    const bool present = value.bytes != NULL;
    if (present ? row->present && value.len == row->len && memcmp(value.bytes, row->value, value.len) == 0
                : !row->present)
        return false;
    row->present = present;
    row->len = present ? (uint32_t)value.len : 0;
    if (present) memcpy(row->value, value.bytes, value.len);
    return true;
}

bool row_look(struct row *row, const struct dsdn_state *s)
{
    uint8_t value[DSDN_VALUE_MAX];
    const struct dsdn_table *t = &s->tables[row->table];
    const uint32_t at = dsdn_state_row_of(s, row->table, row->key);
    if (at == DSDN_NO_ROW) return row_take(row, (struct dsdn_view){NULL, 0});
    const uint32_t len = dsdn_row_encode(t->desc, s, dsdn_row_at(t, at, t->row_size), value, NULL);
    return row_take(row, (struct dsdn_view){value, len});
}

int row_json(struct dsdn_text *t, const struct dsdn_table_desc *const *tables, uint32_t table,
             const uint8_t *key, struct dsdn_view value, struct dsdn_error *error)
{
    const size_t begin = t->len;
    if (!value.bytes) return dsdn_text_null(t), DSDN_OK;
    const int rc = dsdn_value_json(t, tables, table, key, value.bytes, value.len, error);
    if (!rc) names_row(t, begin, dsdn_table_columns(tables[table]));
    return rc;
}
