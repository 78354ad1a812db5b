/* priority.h: the effect of a priority on a workload. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_PRIORITY_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_PRIORITY_H

#include "products/compute/client/deploy/intent.h"
#include "client/dsdn.h"

/* deploy_schedule returns when the workload should be submitted.  It lowers spec->nodes, with a warning, to what the network can supply. */
int deploy_schedule(struct dsdn *client, struct intent_spec *spec, struct dsdn_error *error);

#endif
