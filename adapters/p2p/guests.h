/* guests.h: browsers, which follow the head and submit transactions without a key (docs/formats/transports.md).
 *
 * Guests are a swarm of their own, with its own places, rates and queues.  No other protocol sees them, so they are never dialled,
 * recorded, counted or asked for anything.  No I/O, one thread. */
#ifndef DSDN_ADAPTERS_P2P_GUESTS_H
#define DSDN_ADAPTERS_P2P_GUESTS_H

#include "adapters/p2p/routing.h"
#include "adapters/p2p/transport.h"

enum {
    KIND_GUEST_BEACON = 0x84,
    KIND_GUEST_HEIGHT = 0x85,
    KIND_GUEST_PROMISE = 0x86,
    KIND_GUEST_WITHDRAWN = 0x87,
    GUESTS_MAX = 128,
    GUEST_HOST_SUBMITS = 4, /* a second, from one address */
    GUEST_HOST_BURST = 16,
    GUESTS_SUBMITS = 100, /* a second, from all; also their burst */
};

struct guests;

/* How far this peer has followed the network. */
struct guest_height {
    uint64_t height; /* the newest verified one of Celestia; 0: none */
    uint64_t batches;
    uint8_t hash[32]; /* of the last batch */
};

/* `peers` gives the network and the time.  It, the beacons and the routing must outlive the guests.  Free them after a failure too. */
int guests_new(struct swarm *peers, const struct swarm_transport *transport, const struct beacons *beacons, struct routing *routing,
               struct guests **guests, struct dsdn_error *error);
/* NULL is fine. */
void guests_free(struct guests *g);

/* As swarm_accept. */
struct swarm_peer *guests_accept(struct guests *g, void *link, const struct ip_port *from);
/* guests_tick follows each tick of the peers' swarm, and tells the guests what has changed. */
void guests_tick(struct guests *g, const struct guest_height *height);

/* These pass on a promise that this peer has accepted, without its body, and its withdrawal.  g may be NULL. */
void guests_promise(struct guests *g, struct dsdn_view promise);
void guests_withdraw(struct guests *g, uint64_t sequence, const uint8_t hash[32], const char *reason);

uint32_t guests_count(const struct guests *g);

#endif
