/* destinations.h: which hosts and addresses a service may call.  No I/O.
 *
 * A list has entries HOST or HOST:PORT, separated by commas.  HOST is a name, *.DOMAIN (any name below it),
 * an IPv4 address, an IPv6 address in brackets, or * (any).  PORT is a number or *.  An entry without a port
 * stands for ports 80 and 443. */
#ifndef DSDN_NET_PROXY_DESTINATIONS_H
#define DSDN_NET_PROXY_DESTINATIONS_H

#include "log/error.h"
#include "net/link/ip.h"

enum { DESTINATION_HOST_CAP = 256 };

struct destination {
    char host[DESTINATION_HOST_CAP]; /* in lower case, without a final dot; an IPv6 address keeps its brackets
                                      */
    uint16_t port;
};

/* destination_parse reads HOST[:PORT], without wildcards.  default_port 0: the port is required. */
bool destination_parse(const char *text, size_t len, uint16_t default_port, struct destination *out);

/* destinations_check returns USAGE, and names the entry, if the list is malformed.  NULL and "" are empty
 * lists. */
int destinations_check(const char *list, struct dsdn_error *error);
bool destinations_contain(const char *list, const struct destination *d);
/* destinations_cover says whether `allowed` permits all of `wanted`.  If not, `missing` is the first entry
 * that it lacks. */
bool destinations_cover(const char *allowed, const char *wanted, char missing[DESTINATION_HOST_CAP]);

/* destination_class returns NULL for a global unicast address, and otherwise what it is, as in "a private
 * address". */
const char *destination_class(const struct ip_port *address);
/* destination_in_subnet compares the first `bits` of 128. */
bool destination_in_subnet(const uint8_t ip[16], const uint8_t subnet[16], unsigned bits);

#endif
