/* dns.h: the A and AAAA records of a name, through c-ares on a libuv loop.  Unlike getaddrinfo, a lookup has a deadline and can be
 * cancelled. */
#ifndef DSDN_NET_LINK_DNS_H
#define DSDN_NET_LINK_DNS_H

#include "log/error.h"
#include "net/link/ip.h"

#include <uv.h>

enum { DNS_TIMEOUT_MS = 10000, DNS_ADDRESSES_MAX = 256 };

struct dns_lookup;

struct dns_options {
    uv_loop_t *loop;
    const char *name;
    uint32_t timeout_ms; /* 0: DNS_TIMEOUT_MS */
    const char *servers; /* IP:PORT, separated by commas; NULL: the system's */
    /* Called once, from the loop; the lookup is gone afterwards.  Ports are 0.  failure: NULL if there are addresses. */
    void (*done)(void *self, const struct ip_port *addresses, uint32_t cnt, const char *failure);
    void *self;
};

/* dns_start reads the system's configuration and hosts file anew.  IO, NO_MEMORY. */
int dns_start(const struct dns_options *options, struct dns_lookup **lookup, struct dsdn_error *error);
/* `done` is not called.  The loop must run once more. */
void dns_cancel(struct dns_lookup *lookup);

#endif
