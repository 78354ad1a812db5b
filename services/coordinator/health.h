/* health.h: whether a bundle that is handed in now will be published soon; if not, why, and what to do. */
#ifndef DSDN_SERVICES_COORDINATOR_HEALTH_H
#define DSDN_SERVICES_COORDINATOR_HEALTH_H

#include "services/host/health.h"

struct coordinator;

/* coordinator_check_health brings it up to date, and prints what changed.  Called at each turn. */
void coordinator_check_health(struct health *h, const struct coordinator *c);

#endif
