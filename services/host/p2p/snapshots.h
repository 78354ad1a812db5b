/* snapshots.h: serves the checkpoints that the host keeps (services/host/checkpoints.h) to peers. */
#ifndef DSDN_SERVICES_HOST_P2P_SNAPSHOTS_H
#define DSDN_SERVICES_HOST_P2P_SNAPSHOTS_H

#include "adapters/p2p/checkpoint_exchange.h"
#include "services/host/checkpoints.h"
#include "services/host/p2p/p2p.h"

extern const struct p2p_part snapshots_part;

/* These are checkpoint_exchange's `list` and `read` for a store.  Only checkpoints that enough signers have declared are listed. */
void snapshots_list(const struct checkpoints *k, struct checkpoint_list *out);
uint64_t snapshots_read(struct checkpoints *k, uint64_t sequence, bool declarations, uint64_t offset, uint8_t *out, size_t len);

#endif
