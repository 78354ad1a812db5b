/* proof_gaps.h: fills the store of proofs of a process that keeps all history, beside its follower.
 *
 * Such a process lacks the heights before its checkpoint, those of an absence or a full disk, and damaged
 * ones.  It takes them in ranges, newest first, so that each range ends below a header that it trusts:
 *
 *     fetch    into a store of its own, from any source (adapters/p2p/heights.h)
 *     verify   with the stored heights up to the nearest step on each side (adapters/days/keep/span_check.h)
 *     merge    and announce
 *
 * No source is trusted, and a crash loses at most the range in hand. */
#ifndef DSDN_SERVICES_HOST_P2P_PROOF_GAPS_H
#define DSDN_SERVICES_HOST_P2P_PROOF_GAPS_H

#include "adapters/primary.h"
#include "services/host/p2p/p2p.h"

/* proof_gaps_turn handles a few of the missing heights, in about 20 ms at most.  node: how to reach the
 * Celestia node; its heights and headers are ignored.  start: the height at which the log begins. */
void proof_gaps_turn(struct p2p *p, const struct dsdn_primary_options *node, uint64_t start);
/* Before the store is closed. */
void proof_gaps_close(struct p2p *p);

#endif
