#include "sinks/exec/ledger/rows.h"

bool ledger_column_counted(const struct dsdn_column *c)
{
    return !c->key && c->max;
}

uint32_t ledger_column_width(const struct dsdn_column *c)
{
    static const uint8_t widths[] = {
        [DSDN_COLUMN_u8] = 1,    [DSDN_COLUMN_u16] = 2,   [DSDN_COLUMN_u32] = 4,    [DSDN_COLUMN_u64] = 8,
        [DSDN_COLUMN_i64] = 8,   [DSDN_COLUMN_time] = 8,  [DSDN_COLUMN_height] = 8, [DSDN_COLUMN_id] = 32,
        [DSDN_COLUMN_hash] = 32, [DSDN_COLUMN_addr] = 32, [DSDN_COLUMN_ns] = 29};
    return c->max ? c->max : widths[c->kind];
}

/* In every form, a length byte comes right before its text.  These three count it as part of the column. */
static uint32_t start_of(const struct dsdn_column *c)
{
    return ledger_column_counted(c) ? c->count_offset : c->offset;
}

static uint32_t room_of(const struct dsdn_column *c)
{
    return ledger_column_counted(c) + ledger_column_width(c);
}

static uint32_t used_of(const struct dsdn_column *c, const uint8_t *value)
{
    return ledger_column_counted(c) ? 1u + *value : ledger_column_width(c);
}

static bool is_default(const struct dsdn_column *c, const uint8_t *value)
{
    static const uint8_t zeros[32];
    return ledger_column_counted(c) ? !*value : memcmp(value, zeros, ledger_column_width(c)) == 0;
}

uint32_t ledger_row_encode(const struct ledger_table *t, const uint8_t *row, uint8_t *out)
{
    uint32_t at = 0, len = 0;
    for (const struct dsdn_column *c = t->columns; c->name; c++) {
        if (c->key) continue;
        const uint8_t *value = row + start_of(c);
        memcpy(out + at, value, used_of(c, value));
        at += used_of(c, value);
        if (!c->added || !is_default(c, value)) len = at;
    }
    return len;
}

const uint8_t *ledger_row_restore(const struct ledger_table *t, const uint8_t *p, const uint8_t *end,
                                  uint8_t *row, uint32_t added)
{
    for (const struct dsdn_column *c = t->columns; c->name && (!c->added || added); c++) {
        if (p == end) return NULL;
        const uint32_t used = used_of(c, p);
        if (used > room_of(c) || used > (size_t)(end - p)) return NULL;
        memcpy(row + start_of(c), p, used);
        p += used;
        added -= c->added;
    }
    return p;
}

uint32_t ledger_row_added(const struct ledger_table *t, const uint8_t *row)
{
    uint32_t cnt = 0, set = 0;
    for (const struct dsdn_column *c = t->columns; c->name; c++) {
        cnt += c->added;
        if (c->added && !is_default(c, row + start_of(c))) set = cnt;
    }
    return set;
}

/* No checkpoint has the bytes behind a text, so no rule may see them. */
static void copy_column(const struct dsdn_column *c, const uint8_t *from, uint8_t *to)
{
    const uint32_t used =
        used_of(c, from) < room_of(c) ? used_of(c, from) : room_of(c); /* native rules can store any length */
    memmove(to, from, used);
    if (used < room_of(c)) memset(to + used, 0, room_of(c) - used);
}

void ledger_row_to_guest(const struct ledger_table *t, const uint8_t *row, uint8_t *guest)
{
    for (const struct dsdn_column *c = t->columns; c->name; guest += room_of(c), c++)
        copy_column(c, row + start_of(c), guest);
}

void ledger_row_from_guest(const struct ledger_table *t, const uint8_t *guest, uint8_t *row)
{
    for (const struct dsdn_column *c = t->columns; c->name; guest += room_of(c), c++)
        copy_column(c, guest, row + start_of(c));
}

const struct dsdn_column *ledger_row_overlong(const struct ledger_table *t, const uint8_t *guest)
{
    for (const struct dsdn_column *c = t->columns; c->name; guest += room_of(c), c++)
        if (used_of(c, guest) > room_of(c)) return c;
    return NULL;
}

uint64_t ledger_row_changes(const struct ledger_table *t, const uint8_t *guest, const uint8_t *row)
{
    uint64_t changes = 0;
    for (const struct dsdn_column *c = t->columns; c->name; guest += room_of(c), c++)
        if (memcmp(guest, row + start_of(c), used_of(c, guest)) != 0) changes |= 1ull << (c - t->columns);
    return changes;
}
