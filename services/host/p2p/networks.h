/* networks.h: what the argument of --join stands for: a ticket, the name of a network file, or a peer's address. */
#ifndef DSDN_SERVICES_HOST_P2P_NETWORKS_H
#define DSDN_SERVICES_HOST_P2P_NETWORKS_H

#include "services/host/p2p/config.h"

/* These fill a zeroed config, which must be freed after a failure too.  USAGE. */
int networks_read_join(const char *text, struct config *network, struct dsdn_error *error);
/* networks_find reads NAME.toml from the directories in DSDN_NETWORKS, /etc/dsdn/networks or the installation.  NOT_FOUND lists the
 * known names. */
int networks_find(const char *name, struct config *network, struct dsdn_error *error);

#endif
