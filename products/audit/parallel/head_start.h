/* head_start.h: ranges for an audit that needs the batches afterwards: one with a ticket, --state, a period
 * or an observer.
 *
 * The chain of ranges is written into the run's empty log directory as it grows (assembly.h).  The one pass
 * then continues there, as it does after an earlier run.  So the pass alone concludes, and it finds any fault
 * at which the ranges have stopped. */
#ifndef DSDN_AUDIT_PARALLEL_HEAD_START_H
#define DSDN_AUDIT_PARALLEL_HEAD_START_H

#include "products/audit/heights/source.h"

/* *given: in->dir now has a saved log.  It fails only after an interruption. */
int head_start(struct input *in, const struct dsdn_genesis *genesis, struct height_source *source,
               const struct anchor *trusted, bool *given, struct dsdn_error *error);

#endif
