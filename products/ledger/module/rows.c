#include "products/ledger/module/rows.h"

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

uint32_t ledger_row_encode(const struct dsdn_column *columns, const uint8_t *row, uint8_t *out)
{
    uint32_t at = 0, len = 0;
    for (const struct dsdn_column *c = columns; c->name; c++) {
        if (c->key) continue;
        const uint8_t *value = row + start_of(c);
        memcpy(out + at, value, used_of(c, value));
        at += used_of(c, value);
        if (!c->added || !is_default(c, value)) len = at;
    }
    return len;
}

const uint8_t *ledger_row_restore(const struct dsdn_column *columns, const uint8_t *p, const uint8_t *end,
                                  uint8_t *row, uint32_t added)
{
    for (const struct dsdn_column *c = columns; c->name && (!c->added || added); c++) {
        if (p == end) return NULL;
        const uint32_t used = used_of(c, p);
        if (used > room_of(c) || used > (size_t)(end - p)) return NULL;
        memcpy(row + start_of(c), p, used);
        p += used;
        added -= c->added;
    }
    return p;
}

uint32_t ledger_row_added(const struct dsdn_column *columns, const uint8_t *row)
{
    uint32_t cnt = 0, set = 0;
    for (const struct dsdn_column *c = columns; c->name; c++) {
        cnt += c->added;
        if (c->added && !is_default(c, row + start_of(c))) set = cnt;
    }
    return set;
}

/* No checkpoint has the bytes behind a text, so no rule may see them. */
static void copy_run(const struct ledger_run *run, const uint8_t *from, uint8_t *to)
{
    const size_t room = run->text ? run->text->max : 0;
    const size_t used = from[run->len - 1] < room ? from[run->len - 1] : room;
    memmove(to, from, run->len + used);
    if (used < room) memset(to + run->len + used, 0, room - used);
}

void ledger_row_to_guest(const struct ledger_table *t, const uint8_t *row, uint8_t *guest)
{
    for (const struct ledger_run *run = t->runs; run < t->runs + t->run_cnt; run++)
        copy_run(run, row + run->row_at, guest + run->guest_at);
}

void ledger_row_from_guest(const struct ledger_table *t, const uint8_t *guest, uint8_t *row)
{
    for (const struct ledger_run *run = t->runs; run < t->runs + t->run_cnt; run++)
        copy_run(run, guest + run->guest_at, row + run->row_at);
}

const struct dsdn_column *ledger_row_overlong(const struct ledger_table *t, const uint8_t *guest)
{
    for (const struct ledger_run *run = t->runs; run < t->runs + t->run_cnt; run++)
        if (run->text && guest[run->guest_at + run->len - 1] > run->text->max) return run->text;
    return NULL;
}

bool ledger_column_differs(const struct ledger_table *t, uint32_t column, const uint8_t *guest,
                           const uint8_t *row)
{
    if (column >= t->column_cnt) return false;
    const struct dsdn_column *c = &t->columns[column];
    const uint8_t *value = guest + t->guest_offsets[column];
    return memcmp(value, row + start_of(c), used_of(c, value)) != 0;
}
