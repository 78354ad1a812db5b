/* networks.h: a list of IP networks as an operator writes it: 10.0.0.0/8,192.0.2.7,fd00::/8.  No I/O. */
#ifndef DSDN_NET_NETWORKS_H
#define DSDN_NET_NETWORKS_H

#include "log/base.h"

bool networks_valid(const char *list);
/* address: IPv4 as ::ffff:a.b.c.d.  A list that is not valid contains nothing. */
bool networks_contain(const char *list, const uint8_t address[16]);

#endif
