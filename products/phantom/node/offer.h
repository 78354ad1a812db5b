/* offer.h: serves the checkpoints of all shards but the hub to peers, by the protocol of adapters/p2p/checkpoint_exchange.h. */
#ifndef PHANTOM_NODE_OFFER_H
#define PHANTOM_NODE_OFFER_H

#include "adapters/p2p/checkpoint_exchange.h"

/* That protocol names a checkpoint by one number.  Here it holds the shard, and the number of batches in the checkpoint. */
enum { PHANTOM_OFFER_SHIFT = 56 };

static inline uint64_t phantom_offer_name(uint32_t shard, uint64_t batches)
{
    return (uint64_t)shard << PHANTOM_OFFER_SHIFT | batches;
}

static inline uint64_t phantom_offer_batches(uint64_t name)
{
    return name & ((UINT64_C(1) << PHANTOM_OFFER_SHIFT) - 1);
}

/* These are checkpoint_exchange's `list` and `read`.  `self` is the node. */
bool phantom_offer_list(void *self, struct checkpoint_list *out);
uint64_t phantom_offer_read(void *self, uint64_t name, bool declarations, uint64_t offset, uint8_t *out, size_t len);

#endif
