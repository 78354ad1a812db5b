/* monitor.h: a run with --follow.
 *
 * Whenever the run has caught up, it checks the invariants, reads --known again, and passes run_decide's
 * verdict to options->observe.  It never takes a batch back: after a rollback it starts again, as a new
 * command would. */
#ifndef DSDN_AUDIT_MONITOR_H
#define DSDN_AUDIT_MONITOR_H

#include "products/audit/check/run.h"

/* Calls `work`, which opens the input and replays it, until it ends for another reason than a rollback or an
 * outage. */
int monitor_run(struct run *run, int (*work)(struct run *run, struct dsdn_error *error),
                struct dsdn_error *error);

#endif
