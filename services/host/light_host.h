/* light_host.h: a daemon whose follower is light.  host_open_light is in host.h. */
#ifndef DSDN_SERVICES_HOST_LIGHT_HOST_H
#define DSDN_SERVICES_HOST_LIGHT_HOST_H

#include "services/host/host.h"
#include "services/host/light.h"

/* host_follow_light is one tick's turn of the follower.  It opens the log if the network turns out to have no
 * signed roots. */
int host_follow_light(struct host *h, struct dsdn_error *error);
/* host_light_health takes the place of health_reads. */
bool host_light_health(struct host *h);

#endif
