/* lan.h: what the files of dsdn-lan share.  That program does mDNS and port mapping for a daemon, so that the libraries which parse
 * packets of the local network run in a process without keys or files.  It prints the hints of adapters/p2p/lan_hint.h.  IPv4 only.
 *
 *     main.c       options, signals and the loop
 *     confine.c    gives up files and system calls
 *     mdns.c       announces the daemon and finds others, on a thread of Avahi's
 *     mapping.c    keeps the port mapped, with natpmp.c or upnp.c, at the router that route.c finds */
#ifndef DSDN_SERVICES_LAN_LAN_H
#define DSDN_SERVICES_LAN_LAN_H

#include "net/link/ip.h"

#include <netinet/in.h>

struct lan_options {
    bool mdns, map;
    bool map_always;       /* also if the own address is public */
    struct ip_port listen; /* the daemon's; port 0: there is none, and nothing is announced */
    const char *genesis, *key, *network;
};

static inline struct ip_port ip_of(struct in_addr address, uint16_t port)
{
    struct ip_port a = {.ip = {[10] = 0xff, 0xff}, .port = port};
    memcpy(a.ip + 12, &address, 4);
    return a;
}

/* Whether the daemon accepts connections at this address of its host. */
static inline bool lan_listens_at(const struct lan_options *o, struct in_addr address)
{
    struct ip_port a = ip_of(address, o->listen.port);
    return ip_scope(&o->listen) == IP_INVALID || ip_equal(&a, &o->listen);
}

/* lan_report prints a line with one write, so both threads may call it. */
void lan_report(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* False, with errno: the process is not confined. */
bool confine(void);

/* mdns_refresh starts mDNS, starts it again if the host's addresses have changed, and repeats the peers that are known. */
void mdns_refresh(const struct lan_options *o);
void mdns_stop(void);

/* ---- port mapping; all of it blocks ---- */

enum { LEASE_S = 1200 };

struct route {
    struct in_addr router, own;
};

/* The default route.  False: there is none, or it has no gateway. */
bool route_find(struct route *out);

/* A protocol talks to one router at a time. */
struct mapping_protocol {
    const char *name;
    bool (*open)(const struct route *route);
    /* False: the router does not respond.  It reports 0.0.0.0 if it has no usable address. */
    bool (*outside)(struct in_addr *address);
    /* Makes or renews a mapping, and returns its outside port, which may differ from `wanted`.  0: refused. */
    uint16_t (*map)(bool udp, uint16_t inside, uint16_t wanted);
    void (*unmap)(bool udp, uint16_t inside, uint16_t outside);
    void (*close)(void);
};

extern const struct mapping_protocol natpmp_protocol, upnp_protocol;

/* mapping_refresh makes the mapping, or checks and renews it, and reports the result. */
void mapping_refresh(const struct lan_options *o);
void mapping_remove(const struct lan_options *o);
bool mapping_is_router(struct in_addr address);

/* natpmp_listen returns a socket for the announcements that a router sends when it restarts or its address changes; -1: none. */
int natpmp_listen(void);

#endif
