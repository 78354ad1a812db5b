/* invariants.h: when and how an audit checks the catalogue's invariants.
 *
 * A check reads the whole state.  It is due after each batch whose root can be declared; for a large state,
 * after every second or fourth of those, and so on.  That depends only on the state, so a run that is resumed
 * or divided checks after the same batches as a whole one. */
#ifndef DSDN_AUDIT_VERDICT_INVARIANTS_H
#define DSDN_AUDIT_VERDICT_INVARIANTS_H

#include "statemachine/engine.h"

#define INVARIANT_DETAIL_CAP 200u

/* Whether a check is due after the batch that was applied last. */
bool invariants_due(const struct dsdn_state *state);

/* Checks one invariant.  `detail` is safe to print. */
bool invariant_holds(const struct dsdn_catalogue *catalogue, const struct dsdn_invariant *invariant,
                     const struct dsdn_state *state, const struct dsdn_genesis *genesis,
                     char detail[INVARIANT_DETAIL_CAP]);

/* INVARIANT names the first that does not hold.  They are known to have held before batch `suspect`. */
int invariants_check(const struct dsdn_engine *engine, const struct dsdn_genesis *genesis, uint64_t suspect,
                     struct dsdn_error *error);

/* INVARIANT: in the batch that was just applied, a ledger's movements do not explain its balances. */
int invariants_check_movements(const struct dsdn_engine *engine, const struct dsdn_prepared *batch,
                               struct dsdn_error *error);

#endif
