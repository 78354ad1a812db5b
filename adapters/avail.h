/* avail.h: Avail as the primary DA layer, through the HTTP API v2 of its light client (docs/formats/avail.md).
 *
 * The light client verifies finality and the data, but passes on no proofs, so it is trusted.  This adapter checks that
 * it serves the right application, that the headers form one chain, and that no block whose header lists the
 * application passes for an empty one.  Headers that the light client does not serve come from a full node. */
#ifndef DSDN_ADAPTERS_AVAIL_H
#define DSDN_ADAPTERS_AVAIL_H

#include "adapters/primary.h"
#include "log/genesis.h"

#define DSDN_AVAIL_PREFIX "avail-"

/* The chain id of a genesis selects the layer: "avail-" and an application ID selects Avail.  NULL is accepted. */
static inline bool dsdn_avail_chain(const char *chain_id)
{
    return chain_id && strncmp(chain_id, DSDN_AVAIL_PREFIX, strlen(DSDN_AVAIL_PREFIX)) == 0;
}

static inline bool dsdn_avail_genesis(const struct dsdn_genesis *genesis)
{
    struct dsdn_view id = genesis->event.da_chain_id;
    return id.len >= strlen(DSDN_AVAIL_PREFIX) && memcmp(id.bytes, DSDN_AVAIL_PREFIX, strlen(DSDN_AVAIL_PREFIX)) == 0;
}

/* As dsdn_primary_open.  Heights have no proofs, nothing is stored, and a token is neither read nor sent. */
int dsdn_avail_open(const struct dsdn_primary_options *options, struct dsdn_da **da, struct dsdn_error *error);

#endif
