/* row.h: one row of the state, watched while the log is replayed. */
#ifndef DSDN_AUDIT_ROW_H
#define DSDN_AUDIT_ROW_H

#include "statemachine/engine/reducer_check.h"
#include "statemachine/row_json.h"

struct row {
    uint32_t table, len;
    bool present;
    uint8_t key[DSDN_KEY_MAX], value[DSDN_VALUE_MAX];
};

/* A value without bytes stands for an absent row, here and below. */
static inline struct dsdn_view row_value(const struct row *row)
{
    return (struct dsdn_view){row->present ? row->value : NULL, row->len};
}

/* Both return whether the row has changed. */
bool row_take(struct row *row, struct dsdn_view value);
bool row_look(struct row *row, const struct dsdn_state *s);

/* Writes an object with names in place of numbers, or null. */
int row_json(struct dsdn_text *t, const struct dsdn_table_desc *const *tables, uint32_t table,
             const uint8_t *key, struct dsdn_view value, struct dsdn_error *error);

#endif
