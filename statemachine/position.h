/* position.h: where a row stands in an ordered index, for those who select rows from outside the rules.
 *
 * A position is the indexed columns in the form of key columns, followed by the key
 * (docs/formats/ledger-module.md).  dsdn_walk_seek takes positions. */
#ifndef DSDN_STATEMACHINE_POSITION_H
#define DSDN_STATEMACHINE_POSITION_H

#include "statemachine/table.h"

/* The row need not be in the table.  Returns dsdn_row_position_len. */
uint32_t dsdn_row_position(const struct dsdn_table *t, uint32_t i, const uint8_t *bytes, uint8_t *out);
uint32_t dsdn_row_position_len(const struct dsdn_table *t, uint32_t i);

/* A folded index begins with an id.  It mixes the rows of ids that agree in their first so many bytes. */
enum { DSDN_FOLDED_AFTER = 8 };
bool dsdn_index_is_folded(const struct dsdn_table *t, uint32_t i);

#endif
