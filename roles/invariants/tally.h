/* tally.h: keeps the sum of all equations up to date, so that the invariants can be checked after every
 * batch.
 *
 * It remembers each row's term, and reads only the rows in the tables' journals.  Given another state of the
 * same log, as after a rollback, it reads all rows again.  It only says when to look: dsdn_invariants decide.
 */
#ifndef DSDN_ROLES_INVARIANTS_TALLY_H
#define DSDN_ROLES_INVARIANTS_TALLY_H

#include "statemachine/catalogue.h"

struct dsdn_tally;

/* Makes *tally if it is NULL.  *balanced: every equation comes to zero.  It fails only for lack of memory. */
int dsdn_tally_update(struct dsdn_tally **tally, const struct dsdn_state *s,
                      const struct dsdn_ev_genesis_declared *genesis, bool *balanced,
                      struct dsdn_error *error);
void dsdn_tally_free(struct dsdn_tally *tally);

#endif
