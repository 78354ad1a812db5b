/* state_spill.h: a state that outgrows its memory moves to files while the program runs.
 *
 * Once the arrays of memory.h would pass a budget, each large one moves at its next growth, as with
 * state_dir.h.  That also covers a start from a large checkpoint, which a restart could not. */
#ifndef DSDN_STATEMACHINE_STATE_SPILL_H
#define DSDN_STATEMACHINE_STATE_SPILL_H

#include "log/base.h"

/* Call it before other threads use arrays.  It does nothing if the process has a directory already.  An array
 * for which `dir` has no room stays in memory. */
void dsdn_pages_spill_to(const char *dir, uint64_t budget_bytes);

/* Whether the budget was ever passed. */
bool dsdn_pages_outgrown(void);

#endif
