/* discovery.h: the part that gives peer discovery its file, its resolver and the log.  It sets p2p->discovery. */
#ifndef DSDN_SERVICES_HOST_P2P_DISCOVERY_H
#define DSDN_SERVICES_HOST_P2P_DISCOVERY_H

#include "adapters/p2p/discovery.h"
#include "services/host/p2p/p2p.h"

extern const struct p2p_part discovery_part;

#endif
