/* genesis_exchange.h: serves the genesis to peers, and fetches it from them (docs/formats/peers.md). */
#ifndef DSDN_ADAPTERS_P2P_GENESIS_EXCHANGE_H
#define DSDN_ADAPTERS_P2P_GENESIS_EXCHANGE_H

#include "adapters/p2p/swarm.h"
#include "log/genesis.h"
#include "log/source.h"

enum { KIND_GENESIS = 0x30, GENESIS_PIECE = 256 << 10, GENESIS_DOWNLOADS = 4 /* at a time */ };

/* Zeroed, with the first three set.  Add it with swarm_add(swarm, &genesis_protocol, ...). */
struct genesis_exchange {
    struct swarm *swarm;
    struct dsdn_view (*own)(void *self); /* the canonical bytes; empty: there is no genesis */
    void *self;

    bool wanted;
    uint8_t hash[32];
    struct dsdn_genesis found; /* bytes is NULL until then; the owner takes or frees it */
    uint32_t downloads;
    struct dsdn_error failure; /* the last peer that did not deliver; code 0: none */
};

extern const struct swarm_protocol genesis_protocol;

/* genesis_want asks peers until `found` is set.  A hash of zero stands for the one that the first dialled peer claims, which
 * later calls keep. */
void genesis_want(struct genesis_exchange *g, const uint8_t hash[32]);

#endif
