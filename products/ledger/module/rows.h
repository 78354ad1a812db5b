/* rows.h: converts a row between the engine's layout, its encoding, and the form in a module's memory. */
#ifndef DSDN_LEDGER_MODULE_ROWS_H
#define DSDN_LEDGER_MODULE_ROWS_H

#include "products/ledger/module/schema.h"

enum { LEDGER_POSITION_MAX = 2 * DSDN_KEY_MAX, LEDGER_FOLDED_LEN = 40 };

/* Whether the column has a length byte, and its bytes without that. */
static inline bool ledger_column_counted(const struct dsdn_column *c)
{
    return !c->key && c->max;
}

static inline uint32_t ledger_column_width(const struct dsdn_column *c)
{
    static const uint8_t widths[] = {
        [DSDN_COLUMN_u8] = 1,    [DSDN_COLUMN_u16] = 2,   [DSDN_COLUMN_u32] = 4,    [DSDN_COLUMN_u64] = 8,
        [DSDN_COLUMN_i64] = 8,   [DSDN_COLUMN_time] = 8,  [DSDN_COLUMN_height] = 8, [DSDN_COLUMN_id] = 32,
        [DSDN_COLUMN_hash] = 32, [DSDN_COLUMN_addr] = 32, [DSDN_COLUMN_ns] = 29};
    return c->max ? c->max : widths[c->kind];
}

/* The functions of struct dsdn_dynamic_table. */
uint32_t ledger_row_encode(const struct dsdn_column *columns, const uint8_t *row, uint8_t *out);
const uint8_t *ledger_row_restore(const struct dsdn_column *columns, const uint8_t *p, const uint8_t *end,
                                  uint8_t *row, uint32_t added);
uint32_t ledger_row_added(const struct dsdn_column *columns, const uint8_t *row);

/* `row` may have further columns of a newer schema, which these leave alone. */
void ledger_row_to_guest(const struct ledger_table *t, const uint8_t *row, uint8_t *guest);
void ledger_row_from_guest(const struct ledger_table *t, const uint8_t *guest, uint8_t *row);

/* The first column whose length byte exceeds its size, or NULL.  The other functions need NULL. */
const struct dsdn_column *ledger_row_overlong(const struct ledger_table *t, const uint8_t *guest);
bool ledger_column_differs(const struct ledger_table *t, uint32_t column, const uint8_t *guest,
                           const uint8_t *row);

#endif
