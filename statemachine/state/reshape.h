/* reshape.h: gives a state the tables of a schema that extends its own. */
#ifndef DSDN_STATEMACHINE_STATE_RESHAPE_H
#define DSDN_STATEMACHINE_STATE_RESHAPE_H

#include "statemachine/state.h"

/* Between batches.  Columns keep their offsets, rows their numbers and encodings, and so the roots stay.
 * After NO_MEMORY some tables are wider than before, and the call can be repeated. */
int dsdn_state_reshape(struct dsdn_state *s, const struct dsdn_table_desc *const *descs, uint32_t table_cnt,
                       struct dsdn_error *error);

#endif
