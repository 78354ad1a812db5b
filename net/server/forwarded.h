/* forwarded.h: the client's address as a reverse proxy reports it. */
#ifndef DSDN_NET_SERVER_FORWARDED_H
#define DSDN_NET_SERVER_FORWARDED_H

#include <stdbool.h>
#include <stdint.h>

/* dsdn_forwarded_address reads the last entry of an X-Forwarded-For list.  The proxy wrote that one; the client
 * can write all others.  An entry is an IPv4 or IPv6 address, with or without a port: 192.0.2.1:80,
 * [2001:db8::1]:80.  `out` has the form of dsdn_address_of.  False, and `out` unchanged: it is no address. */
bool dsdn_forwarded_address(const char *list, uint8_t out[16]);

#endif
