/* first_operators.h: the operators that a genesis lists.  Without them, a network that admits only listed
 * operators would refuse its own hosts.  Every network recommends those that it lists for services. */
#ifndef DSDN_NETWORK_COORDINATOR_FIRST_OPERATORS_H
#define DSDN_NETWORK_COORDINATOR_FIRST_OPERATORS_H

#include "products/network/coordinator/genesis.h"

/* Lists `further`, which may be NULL.  If gate_pilot or market_listed is 1, it also lists the sequencer and
 * the validators.  The caller frees *genesis in any case. */
int first_operators_list(struct dsdn_genesis *genesis, const struct genesis_keys *further,
                         struct dsdn_error *error);

bool first_operators_are_listed(const struct dsdn_ev_genesis_declared *g);

#endif
