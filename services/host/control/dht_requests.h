/* dht_requests.h: the requests of `dsdn peers find`, `services` and `holders` (docs/reference/dht.md). */
#ifndef DSDN_SERVICES_HOST_CONTROL_DHT_REQUESTS_H
#define DSDN_SERVICES_HOST_CONTROL_DHT_REQUESTS_H

#include "log/json.h"
#include "services/host/control/request.h"
#include "services/host/p2p/p2p.h"

/* These write members into an open object.  A daemon answers at once, and is asked again while the member "done" is false. */
int dht_requests_look_up(struct p2p *p, const struct request *r, struct dsdn_text *t, struct dsdn_error *error);
/* Where no daemon runs, this joins the network for the time of the lookup. */
int dht_requests_join(struct p2p_options options, const struct request *r, struct dsdn_text *t, struct dsdn_error *error);
/* s NULL: there is no state. */
int dht_requests_holders(const struct dsdn_state *s, const struct request *r, struct dsdn_text *t, struct dsdn_error *error);

#endif
