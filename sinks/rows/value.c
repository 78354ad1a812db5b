/* value.c: from the value that is hashed, whose references are keys, to a row. */
#include "sinks/rows/facts.h"

struct decoder {
    struct bytes_in in;
    rows_resolve *resolve;
    void *user;
    uint8_t *row;
};

static uint8_t read_count(struct decoder *d, uint32_t max)
{
    uint8_t cnt = (uint8_t)bytes_get_number(&d->in, 1);
    d->in.failed |= cnt > max;
    return d->in.failed ? 0 : cnt;
}

static void read_references(struct decoder *d, const struct dsdn_column *c, size_t cnt)
{
    for (size_t i = 0; i < cnt; i++) {
        const uint8_t *key = bytes_take(&d->in, rows_desc(c->target)->key_len);
        uint32_t row = key && d->resolve ? d->resolve(d->user, c->target, key) : DSDN_NO_ROW;
        d->in.failed |= row == DSDN_NO_ROW;
        dsdn_store32(d->row + c->offset + i * sizeof row, row);
    }
}

static void read_column(struct decoder *d, const struct dsdn_column *c)
{
    static const uint8_t widths[] = {
        [DSDN_COLUMN_u8] = 1,  [DSDN_COLUMN_u16] = 2,  [DSDN_COLUMN_u32] = 4,   [DSDN_COLUMN_u64] = 8,
        [DSDN_COLUMN_i64] = 8, [DSDN_COLUMN_id] = 32,  [DSDN_COLUMN_hash] = 32, [DSDN_COLUMN_addr] = 32,
        [DSDN_COLUMN_ns] = 29, [DSDN_COLUMN_time] = 8, [DSDN_COLUMN_height] = 8};
    switch (c->kind) {
    case DSDN_COLUMN_ref: read_references(d, c, 1); break;
    case DSDN_COLUMN_opt_ref: read_references(d, c, read_count(d, 1)); break;
    case DSDN_COLUMN_refs:
        d->row[c->count_offset] = read_count(d, c->max);
        read_references(d, c, d->row[c->count_offset]);
        break;
    case DSDN_COLUMN_str:
    case DSDN_COLUMN_bytes:
        d->row[c->count_offset] = read_count(d, c->max);
        bytes_get(&d->in, d->row + c->offset, d->row[c->count_offset]);
        break;
    default: bytes_get(&d->in, d->row + c->offset, widths[c->kind]);
    }
}

bool rows_decode(uint32_t table, struct rows_entry entry, rows_resolve *resolve, void *user, void *row)
{
    const struct dsdn_table_desc *desc = rows_desc(table);
    struct decoder d = {rows_in(entry.value), resolve, user, row};
    memset(row, 0, desc->row_size);
    memcpy(row, entry.key, desc->key_len);
    for (const struct dsdn_column *c = dsdn_table_columns(desc); c->name; c++) {
        if (c->kind == DSDN_COLUMN_opt_ref) dsdn_store32(d.row + c->offset, DSDN_NO_ROW);
        if (!c->key && (!c->added || rows_more(&d.in))) read_column(&d, c);
    }
    return entry.value.bytes && !d.in.failed && d.in.at == d.in.end;
}
