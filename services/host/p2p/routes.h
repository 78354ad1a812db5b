/* routes.h: where a key can be reached.  It is the finder of the program's dialer (net/link/dial.h). */
#ifndef DSDN_SERVICES_HOST_P2P_ROUTES_H
#define DSDN_SERVICES_HOST_P2P_ROUTES_H

#include "services/host/p2p/p2p.h"

extern const struct p2p_part routes_part;

/* routes_add_relays adds the relays of the newest record that is known for the key. */
void routes_add_relays(struct p2p *p, const uint8_t key[32], struct dial *d);

#endif
