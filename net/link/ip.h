/* ip.h: an IP address with a port, and how addresses are grouped for limits.  No I/O. */
#ifndef DSDN_NET_LINK_IP_H
#define DSDN_NET_LINK_IP_H

#include "net/address.h"

enum { IP_TEXT_CAP = 56 };

struct ip_port {
    uint8_t ip[16]; /* IPv4 as ::ffff:a.b.c.d */
    uint16_t port;
};

enum ip_scope {
    IP_INVALID, /* unspecified, multicast, broadcast or link-local: never dialled */
    IP_LOOPBACK,
    IP_PRIVATE, /* RFC 1918, shared address space (RFC 6598) and unique local addresses */
    IP_PUBLIC,
};

bool ip_is_v4(const struct ip_port *a);
enum ip_scope ip_scope(const struct ip_port *a);

/* ip_host is what one customer has: an IPv4 address or an IPv6 /64.  ip_group is what one provider has: a /16 or a /32. */
uint64_t ip_host(const struct ip_port *a);
uint64_t ip_group(const struct ip_port *a);

static inline bool ip_equal(const struct ip_port *a, const struct ip_port *b)
{
    return a->port == b->port && memcmp(a->ip, b->ip, 16) == 0;
}

/* ip_parse reads A.B.C.D, an IPv6 address, A.B.C.D:PORT or [IPV6]:PORT.  It resolves no names. */
bool ip_parse(const char *text, uint16_t default_port, struct ip_port *out);
/* ip_format writes A.B.C.D:PORT or [IPV6]:PORT, and returns out. */
const char *ip_format(const struct ip_port *a, char out[IP_TEXT_CAP]);

struct ip_port ip_from_socket(const struct sockaddr *address);
socklen_t ip_to_socket(const struct ip_port *a, struct sockaddr_storage *out);

#endif
