/* covers.h: whether an open listener already receives the connections that are made to an address. */
#ifndef DSDN_NET_LINK_COVERS_H
#define DSDN_NET_LINK_COVERS_H

#include "net/link/listener.h"

/* address: HOST:PORT, where HOST is a name, an IP address or *.  Port 0 is never covered.  Sets *at if it returns true; for the
 * host * that is ::.  May wait for the system's resolver. */
bool listener_covers(const struct listener *l, const char *address, struct ip_port *at);

/* listener_reached_at says whether an accepted socket was connected to the IP address of `at`.  0.0.0.0 stands for every IPv4
 * address, and :: for every address. */
bool listener_reached_at(int fd, const struct ip_port *at);

#endif
