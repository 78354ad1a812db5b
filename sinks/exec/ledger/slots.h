/* slots.h: gives a module's descriptors their functions.
 *
 * The functions of a descriptor have no argument that says whose they are.  So there are pools of compiled
 * functions, each of which passes on what one slot points at.  Modules share the slots of equal events,
 * records and tables, so an upgrade takes slots only for what it changes, and for its hooks and invariants.
 * A slot keeps the schema that it points into alive. */
#ifndef DSDN_SINKS_EXEC_LEDGER_SLOTS_H
#define DSDN_SINKS_EXEC_LEDGER_SLOTS_H

#include "sinks/exec/ledger/loaded.h"

/* Sets the functions in m->schema, m->reducers and m->catalogue.  NO_MEMORY: a pool is used up. */
int ledger_slots_bind(struct ledger_module *m, struct dsdn_error *error);

/* Gives up the module's slots, and frees it and its schema once no slot points into it. */
void ledger_slots_release(struct ledger_module *m);

#endif
