/* invariants.h: what `dsdn-replay --verify` checks of DSDN's state, under every protocol version.
 *
 * Each is a set of equations between rows and the totals that the rules keep (invariants/equations.h).  No
 * reducer calls these, so they change no outcome. */
#ifndef DSDN_ROLES_INVARIANTS_H
#define DSDN_ROLES_INVARIANTS_H

#include "statemachine/catalogue.h"

extern const struct dsdn_invariant dsdn_invariants[];

#endif
