/* resilience.h: whether a new network survives the loss of any one key or host (docs/reference/profiles.md, "Recovery"). */
#ifndef DSDN_NETWORK_COORDINATOR_RESILIENCE_H
#define DSDN_NETWORK_COORDINATOR_RESILIENCE_H

#include "products/network/coordinator/genesis.h"

enum { RESILIENCE_MEMBERS_MIN = 4 }; /* the smallest quorum set that can spare a member */

/* resilience_complete fills in what a genesis leaves open: the staked validators become its quorum set and its founders.  With
 * no_recovery, or too few of them, it gets no set, and the sequencer is the founder.  The caller frees *genesis in any case. */
int resilience_complete(struct dsdn_genesis *genesis, bool no_recovery, struct dsdn_error *error);

/* resilience_guard keeps small stakes out of a public network: it leaves no free place for a validator, or closes staking if there is none.
 * Values that the genesis has chosen stay; keeps_minimum says so of a stake_min_validator that looks like a default.  The profile may be NULL. */
int resilience_guard(struct dsdn_genesis *genesis, const struct profile *profile, bool keeps_minimum, struct dsdn_error *error);

/* resilience_check fails with USAGE if one key decides in the quorum set or among the founders of a profile that needs recovery. */
int resilience_check(const struct dsdn_ev_genesis_declared *g, const struct profile *profile, struct dsdn_error *error);

/* resilience_warn reports each single point of failure to o->notice. */
void resilience_warn(const struct dsdn_ev_genesis_declared *g, const struct genesis_options *o);

#endif
