/* swarm_budget.h: the budget for history (swarm_options.serve_mbit), for responses that cost more than their length. */
#ifndef DSDN_ADAPTERS_P2P_SWARM_BUDGET_H
#define DSDN_ADAPTERS_P2P_SWARM_BUDGET_H

#include "adapters/p2p/swarm.h"

/* swarm_respond calls this with the length of the body. */
void swarm_charge_history(struct swarm_peer *peer, size_t bytes);

/* A compressed response costs at least a quarter of its original length, so that the budget limits processor
 * time too.  This charges what swarm_respond will not. */
static inline void swarm_charge_packed(struct swarm_peer *peer, size_t packed_len, size_t original_len)
{
    if (packed_len < original_len / 4) swarm_charge_history(peer, original_len / 4 - packed_len);
}

#endif
