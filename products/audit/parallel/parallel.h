/* parallel.h: --verify in ranges between checkpoints (docs/reference/parallel-audits.md).
 *
 * It is only a short cut.  If the ranges join from the start of the log to its end, the run gets what one
 * pass would have found.  After a fault it gets nothing, so every fault is found and reported by the one
 * pass.
 *
 *   division.h   the source and its checkpoints
 *   worker.h     one range, in a process of its own
 *   schedule.h   which ranges run, and how they join
 *   head_start.h the same ranges, for a run that needs the batches too */
#ifndef DSDN_AUDIT_PARALLEL_PARALLEL_H
#define DSDN_AUDIT_PARALLEL_PARALLEL_H

#include "products/audit/check/run.h"

/* If it sets run->adopted, the input is open and the session stands after the ranges.  Otherwise the input is
 * closed.  It fails only after an interruption, or if no mirror answers. */
int parallel_open(struct run *run, struct dsdn_error *error);

#endif
