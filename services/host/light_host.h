/* light_host.h: a daemon whose follower is light.  host_open_light is in host.h. */
#ifndef DSDN_SERVICES_HOST_LIGHT_HOST_H
#define DSDN_SERVICES_HOST_LIGHT_HOST_H

#include "services/host/host.h"
#include "services/host/light/standby.h"

/* host_follow_light is one tick's turn of the follower.  It opens the log if the network turns out to have no
 * signed roots. */
int host_follow_light(struct host *h, struct dsdn_error *error);
/* host_is_light: it reads rows by proof, or follows the log only until roots are signed again. */
bool host_is_light(const struct host *h);
/* host_light_standby is then due at each tick, after the follower's turn, and switches between the two. */
int host_light_standby(struct host *h, struct dsdn_error *error);

/* A request waits until the state has the batches that were known when it arrived.  If the log takes long to
 * catch up, one for a single file goes on as `outdated` (net/server/server.h), and others are refused in the end. */
enum host_admission { HOST_ADMITS, HOST_HOLDS, HOST_REFUSES };
enum host_admission host_light_admission(const struct host *h, struct dsdn_request *r, bool is_for_one_file);

/* host_light_health takes the place of health_reads. */
bool host_light_health(struct host *h);

/* host_raise_seen records the state that a gateway is about to show (seen.h).  One that has read rows by proof goes on with that
 * under --full. */
void host_raise_seen(struct host *h);

#endif
