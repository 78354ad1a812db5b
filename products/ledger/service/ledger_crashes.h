/* ledger_crashes.h: a transaction that crashes a user's reducer must not do so again at every start.
 *
 * The dying process appends the module's hash and the transaction's ID to DATA/crashes.  Its batch was not signed, and with that
 * module the pool no longer takes it. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_CRASHES_H
#define DSDN_LEDGER_SERVICE_LEDGER_CRASHES_H

#include "statemachine/engine.h"

struct ledger;

/* Bars the recorded transactions from the pool, and catches fatal signals.  A process has one such ledger. */
int ledger_crashes_open(struct ledger *l, struct dsdn_error *error);

/* Reports and records a crash while the engine runs this batch, until it is called with NULL. */
void ledger_crashes_watch(struct dsdn_engine *e, struct dsdn_prepared *batch);
/* dsdn_engine_apply, which reports and records a crash. */
int ledger_crashes_apply(struct dsdn_engine *e, struct dsdn_prepared *batch, struct dsdn_error *error);

#endif
