/* swarm_budget.h: the budget for history (swarm_options.serve_mbit), for responses that cost more than their length. */
#ifndef DSDN_ADAPTERS_P2P_SWARM_BUDGET_H
#define DSDN_ADAPTERS_P2P_SWARM_BUDGET_H

#include "adapters/p2p/swarm.h"

/* swarm_respond calls this with the length of the body. */
void swarm_charge_history(struct swarm_peer *peer, size_t bytes);

#endif
