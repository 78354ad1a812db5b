/* multiaddr.h: a peer in libp2p's notation, /ip4|ip6|dns|dns4|dns6/HOST/tcp/PORT[/p2p/KEY]. */
#ifndef DSDN_SERVICES_HOST_P2P_MULTIADDR_H
#define DSDN_SERVICES_HOST_P2P_MULTIADDR_H

#include "services/host/p2p/config.h"

/* multiaddr_add_peer adds a peer in that notation, or as [KEY@]HOST[:PORT], to a list in the
 * latter.  USAGE. */
int multiaddr_add_peer(struct config_list *peers, const char *text, struct dsdn_error *error);

#endif
