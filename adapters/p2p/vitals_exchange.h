/* vitals_exchange.h: asks a peer for its vitals (docs/formats/vitals.md).  Two protocols of the swarm; a peer runs one of them. */
#ifndef DSDN_ADAPTERS_P2P_VITALS_EXCHANGE_H
#define DSDN_ADAPTERS_P2P_VITALS_EXCHANGE_H

#include "adapters/p2p/swarm.h"

enum { KIND_VITALS = 0x58, VITALS_MAX = 56 << 10 };

/* The same request at an RPC listener. */
#define VITALS_REQUEST ((struct dsdn_view){(const uint8_t *)"dsdn/vitals/1", 13})

/* The `self` of vitals_server_protocol. */
struct vitals_server {
    struct dsdn_view (*document)(void *self);
    void *self;
};

/* The `self` of vitals_client_protocol.  Either callback may also be called for a link that was not asked, or has answered. */
struct vitals_client {
    /* The document is empty if the peer does not know the request. */
    void (*answered)(void *self, uint64_t link, struct dsdn_view document);
    void (*failed)(void *self, uint64_t link, const char *why);
    /* Whether a link that has come up is from vitals_ask. */
    bool (*awaits)(void *self, uint64_t link);
    void *self;
};

extern const struct swarm_protocol vitals_server_protocol, vitals_client_protocol;

/* vitals_ask opens a short link, and returns its id.  0: no memory. */
uint64_t vitals_ask(struct swarm *s, const uint8_t key[32], const struct ip_port *address);
/* vitals_ask_linked uses a link that is up.  0: it is congested. */
uint64_t vitals_ask_linked(struct swarm_peer *peer);

#endif
