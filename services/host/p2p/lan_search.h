/* lan_search.h: --join lan. */
#ifndef DSDN_SERVICES_HOST_P2P_LAN_SEARCH_H
#define DSDN_SERVICES_HOST_P2P_LAN_SEARCH_H

#include "services/host/p2p/config.h"

/* lan_search asks the local network by mDNS for a few seconds, and adds some of the peers that answer to the static peers of `c`.
 * If `c` has a genesis hash or a network's name, other networks are ignored.  IO: none has answered; USAGE: several have. */
int lan_search(struct config *c, struct dsdn_error *error);

#endif
