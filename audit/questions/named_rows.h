/* named_rows.h: the rows that an event of a user's catalogue may be about.  TOUCH lines cannot name keys of numbers or text. */
#ifndef DSDN_AUDIT_NAMED_ROWS_H
#define DSDN_AUDIT_NAMED_ROWS_H

#include "statemachine/catalogue.h"

typedef void named_row_fn(void *self, const struct dsdn_state *s, uint32_t table, uint32_t row);

/* Calls `found` for the rows of the catalogue's own tables whose keys consist of the event's fields and its author. */
void named_rows(const struct dsdn_catalogue *catalogue, const struct dsdn_state *s, const struct dsdn_op *op, named_row_fn *found, void *self);

#endif
