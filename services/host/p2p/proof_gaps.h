/* proof_gaps.h: fills the store of proofs from a Celestia node, downward and beside the follower.
 *
 * A process that keeps all history lacks what it read before it had peers, or while its disk was full. */
#ifndef DSDN_SERVICES_HOST_P2P_PROOF_GAPS_H
#define DSDN_SERVICES_HOST_P2P_PROOF_GAPS_H

#include "adapters/primary.h"
#include "services/host/p2p/p2p.h"

/* proof_gaps_turn reads a few of the missing heights, waiting for a millisecond at most.  node: how to reach the Celestia node; its
 * heights and headers are ignored.  start: the height at which the log begins. */
void proof_gaps_turn(struct p2p *p, const struct dsdn_primary_options *node, uint64_t start);
/* Before the store is closed. */
void proof_gaps_close(struct p2p *p);

#endif
