/* outbound.h: the HTTP proxy through which one service calls other hosts (docs/formats/service-streams.md).
 *
 * Each stream carries the bytes of one connection that the service made to its proxy port: a CONNECT, or a
 * request for an http:// URL. Lists are as in destinations.h.  One thread. */
#ifndef DSDN_NET_PROXY_OUTBOUND_H
#define DSDN_NET_PROXY_OUTBOUND_H

#include "net/link/ip.h"
#include "net/mux/mux.h"

#include <uv.h>

enum {
    OUTBOUND_CONNECTIONS = 64,   /* at once */
    OUTBOUND_RATE = 50,          /* new connections a second */
    OUTBOUND_CONNECT_MS = 15000, /* for the request's head and the name, and again for the connection */
};

struct outbound_proxy;

struct outbound_options {
    uv_loop_t *loop;
    const char *wanted;  /* the manifest's list; copied.  NULL or empty: nothing */
    const char *allowed; /* the operator's; the same */
    /* Gets one printable line, without a line feed, for each call that is refused or fails. */
    void (*log)(void *self, const char *line);
    void *self;
    /* Whether this IP address is the node's although no interface has it, as behind NAT.  May be NULL. */
    bool (*is_own)(void *self, const struct ip_port *address);
};

/* NULL: no memory. */
struct outbound_proxy *outbound_proxy_new(const struct outbound_options *options);
/* It ends all connections.  The loop must run once more afterwards.  NULL is fine. */
void outbound_proxy_free(struct outbound_proxy *p);
/* outbound_proxy_accept owns the stream. */
void outbound_proxy_accept(struct outbound_proxy *p, struct mux_stream *s);

#endif
