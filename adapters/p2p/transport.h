/* transport.h: what a swarm needs from below: authenticated, ordered byte streams.  `link` is the transport's own object for one. */
#ifndef DSDN_ADAPTERS_P2P_TRANSPORT_H
#define DSDN_ADAPTERS_P2P_TRANSPORT_H

#include "adapters/p2p/swarm.h"

/* None of these may call the swarm, except `wait`. */
struct swarm_transport {
    /* Starts to connect, and returns the link; swarm_connected or swarm_closed follows.  NULL: it failed at once, for *why. */
    void *(*dial)(void *self, struct swarm_peer *peer, const char **why);
    /* swarm_output has bytes. */
    void (*flush)(void *self, void *link);
    /* The peer is gone: forget it.  Called once for each link, also after swarm_closed. */
    void (*close)(void *self, void *link);
    /* Says what a dial has met with when its time is over, or returns NULL.  May be NULL. */
    const char *(*explain)(void *self, void *link);
    /* See swarm_wait.  May be NULL. */
    void (*wait)(void *self, uint32_t wait_ms);
    void *self;
};

int swarm_new(const struct swarm_options *options, const struct swarm_transport *transport, uint64_t now_ms, uint64_t time_ms,
              struct swarm **swarm, struct dsdn_error *error);
/* swarm_free removes the protocols that are left, and closes all links.  NULL is fine. */
void swarm_free(struct swarm *s);

/* swarm_set_time comes before any input.  swarm_tick handles deadlines and ended links, and runs the protocols' ticks. */
void swarm_set_time(struct swarm *s, uint64_t now_ms, uint64_t time_ms);
void swarm_tick(struct swarm *s);

/* swarm_accept takes an inbound link whose key is proved.  NULL: close it. */
struct swarm_peer *swarm_accept(struct swarm *s, void *link, const uint8_t key[32], const struct ip_port *from);
void swarm_connected(struct swarm_peer *peer, const uint8_t key[32]);
/* swarm_relayed: the link runs through a relay, so its address is not proved, and a ban covers only its key. */
void swarm_relayed(struct swarm_peer *peer);
void swarm_closed(struct swarm_peer *peer, const char *why);

void swarm_input(struct swarm_peer *peer, struct dsdn_view bytes);
/* swarm_output writes whole frames, the most urgent first; cap is at least FRAME_MAX.  Call it only when the link can take more. */
size_t swarm_output(struct swarm_peer *peer, uint8_t *out, size_t cap);

#endif
