/* health.h: whether the node does what the log asks of it; if not, why, and what to do. */
#ifndef DSDN_SERVICES_NODE_HEALTH_H
#define DSDN_SERVICES_NODE_HEALTH_H

#include "services/host/health.h"

struct program;

/* health_look brings it up to date, and prints what changed.  Called at each turn. */
void health_look(struct health *h, const struct program *p);

#endif
