/* second_pass.h: computes the roots that somebody signed and that the audit did not expect.
 *
 * An audit computes a root every attest_every batches.  A claim can name another batch, for example after
 * that parameter was lowered.  Such claims wait in audited.unexpected, and one more replay serves all of
 * them. */
#ifndef DSDN_AUDIT_SECOND_PASS_H
#define DSDN_AUDIT_SECOND_PASS_H

#include "products/audit/check/run.h"

/* Closes the open claims of run->done in place, so marks stay valid.  It costs nothing if there are none.
 * `input` has the batches that the run has checked, and stands anywhere afterwards. */
int second_pass(struct run *run, struct input *input, struct dsdn_error *error);

/* Compares the peers' root votes whose states the run has not come by, and warns of the wrong ones. */
int votes_conclude(struct run *run, struct dsdn_error *error);

/* Replays checked batches below `end` on another engine, from batch `first` or an earlier one, and visits the
 * state after each.  AGAIN from the visitor ends the replay early, and is no failure.  What it has seen
 * counts only after a success, because the source may have changed. */
typedef int state_visitor(void *self, struct dsdn_engine *engine, struct dsdn_error *error);
int replay_again(struct run *run, struct input *input, uint64_t first, uint64_t end, state_visitor *visit,
                 void *self, struct dsdn_error *error);

#endif
