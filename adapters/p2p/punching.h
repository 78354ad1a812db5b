/* punching.h: the message with which a relay tells a node to punch a hole for a caller (docs/formats/transports.md).  A protocol
 * of the swarm, without I/O; net/link/punch.h does the rest. */
#ifndef DSDN_ADAPTERS_P2P_PUNCHING_H
#define DSDN_ADAPTERS_P2P_PUNCHING_H

#include "adapters/p2p/reach.h"

enum {
    KIND_PUNCH = 0x80,
    PUNCHING_TOKEN_LEN = 16,
    PUNCHING_RATE = 4, /* calls a second that a node follows for one relay */
    PUNCHING_BURST = 16,
};

/* The owner fills it in, and gives it to swarm_add as `self`. */
struct punching {
    struct swarm *swarm;
    struct reach *reach;
    /* One of our relays has seen a caller at this address. */
    void (*called)(void *self, const struct ip_port *relay, const uint8_t token[PUNCHING_TOKEN_LEN], const struct ip_port *caller);
    void (*tick)(void *self);
    void *self;
};

extern const struct swarm_protocol punching_protocol;

/* punching_call is the relay's side.  False: that key has no reservation here, or its node does not read its link. */
bool punching_call(struct punching *p, const uint8_t key[32], const uint8_t token[PUNCHING_TOKEN_LEN], const struct ip_port *caller);

#endif
