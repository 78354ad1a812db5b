/* migrated.h: what the migrations of a ledger's new rules wrote.  It is no part of the state. */
#ifndef DSDN_STATEMACHINE_ENGINE_MIGRATED_H
#define DSDN_STATEMACHINE_ENGINE_MIGRATED_H

#include "statemachine/state.h"

/* For each table of the state, the rows that they inserted, wrote or erased, unless that was undone.  The
 * engine has just applied the first batch of those rules.  NULL: the catalogue's writes are not watched. */
const uint64_t *dsdn_migrated_rows(const struct dsdn_state *s);

#endif
