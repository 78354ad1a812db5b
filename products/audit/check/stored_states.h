/* stored_states.h: --verify DIR compares the directory's checkpoints with the log.
 *
 * No audit starts from them, but `query`, `prove` and other questions do.  The run keeps the root at each
 * checkpoint that it passes.  Roots that it lacks, because a checkpoint is newer than the saved progress that
 * skipped it, are computed in a second replay. */
#ifndef DSDN_AUDIT_STORED_STATES_H
#define DSDN_AUDIT_STORED_STATES_H

#include "products/audit/check/run.h"

/* After each batch. */
int stored_states_pass(struct run *run, uint64_t sequence, struct dsdn_error *error);

/* After the last one.  ROOT names a checkpoint that is false.  The source stands anywhere afterwards.
 */
int stored_states_check(struct run *run, struct dsdn_error *error);

#endif
