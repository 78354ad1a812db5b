/* overdue.h: the deadlines that the newest batch had to leave to later ones, because it reached its limit. */
#ifndef DSDN_STATEMACHINE_OVERDUE_H
#define DSDN_STATEMACHINE_OVERDUE_H

#include "statemachine/state.h"

/* Counts them, up to `limit`.  A failed deadline that is kept is not among them.  No rule depends on this. */
uint32_t dsdn_deadlines_overdue(const struct dsdn_state *s, uint32_t limit);

#endif
