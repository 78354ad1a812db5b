/* run.h: the coordinator's loop. */
#ifndef DSDN_SERVICES_COORDINATOR_RUN_H
#define DSDN_SERVICES_COORDINATOR_RUN_H

#include "services/coordinator/options.h"

/* run_with_lines runs until a signal.  A process that runs for long says everything in one form, so its error is
 * told when this returns. */
int run_with_lines(const struct options *o);

#endif
