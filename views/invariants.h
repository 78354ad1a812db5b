/* invariants.h: how a catalogue's invariants are run, and how often at least. */
#ifndef DSDN_VIEWS_INVARIANTS_H
#define DSDN_VIEWS_INVARIANTS_H

#include "statemachine/engine.h"

#define INVARIANT_DETAIL_CAP 200u

/* A check reads the whole state.  It is due after each batch whose root can be declared; for a large state,
 * after every second or fourth of those, and so on.  That depends only on the state, so a run that is resumed
 * or divided checks after the same batches as a whole one. */
bool invariants_due(const struct dsdn_state *state);

/* Checks one invariant of dsdn_engine_rules.  `detail` is safe to print. */
bool invariant_holds(const struct dsdn_invariant *invariant, const struct dsdn_engine *engine,
                     const struct dsdn_genesis *genesis, char detail[INVARIANT_DETAIL_CAP]);

#endif
