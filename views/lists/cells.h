/* cells.h: makes the cells of a record (records.h). */
#ifndef DSDN_VIEWS_LISTS_CELLS_H
#define DSDN_VIEWS_LISTS_CELLS_H

#include "statemachine/row_json.h"

static inline struct dsdn_cell cell_of_number(uint64_t value)
{
    return (struct dsdn_cell){.kind = DSDN_CELL_NUMBER, .number = value};
}

/* Appends the value to `text`.  NULL gives an absent value. */
static inline struct dsdn_cell cell_of_text(struct dsdn_text *text, const char *value)
{
    if (!value) return (struct dsdn_cell){.kind = DSDN_CELL_NULL};
    struct dsdn_cell cell = {.kind = DSDN_CELL_TEXT, .at = text->len, .len = strlen(value)};
    dsdn_text_put(text, value, cell.len);
    return cell;
}

/* 32 bytes in hex.  NULL gives an absent value. */
static inline struct dsdn_cell cell_of_id(struct dsdn_text *text, const uint8_t *id)
{
    char hex[65];
    if (id) dsdn_hex_encode(id, 32, hex);
    return cell_of_text(text, id ? hex : NULL);
}

#endif
