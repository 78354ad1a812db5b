/* instance.h: the memory that calls run in.
 *
 * All modules share a few instances, one for each thread that is in a call.  The first is allocated when a
 * module is loaded, and a thread that cannot allocate another waits.  So a call never fails for lack of
 * memory.  A free instance has the initial memory and globals of the program that ran last: after a call,
 * only the pages that it marked as written are restored. */
#ifndef DSDN_LEDGER_MODULE_INSTANCE_H
#define DSDN_LEDGER_MODULE_INSTANCE_H

#include "products/ledger/module/program.h"

struct ledger_instance;

/* Makes sure that there is one.  False without memory. */
bool ledger_instance_reserve(void);

/* Sets the areas of a zeroed machine. */
struct ledger_instance *ledger_instance_take(const struct ledger_program *p, struct wasm_machine *m);
void ledger_instance_return(struct ledger_instance *instance, const struct ledger_program *p,
                            const struct wasm_machine *m);

#endif
