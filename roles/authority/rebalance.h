/* rebalance.h: the authority's half of a handover under protocol 2.0.0 (roles/duties/handover.h). */
#ifndef DSDN_ROLES_AUTHORITY_REBALANCE_H
#define DSDN_ROLES_AUTHORITY_REBALANCE_H

#include "log/batch.h"
#include "roles/authority/liveness.h"

/* dsdn_rebalance_complete looks for handovers in a batch that is being built after state s, and completes them in
 * a bundle at its end.  It vouches only for a node that passes its spot checks.  A handover that it leaves alone,
 * also for lack of room, takes the course of any suspect replica: the chunk is repaired, and the holder proves
 * its own replica again. */
int dsdn_rebalance_complete(struct dsdn_liveness *l, const struct dsdn_state *s, uint64_t time_ms,
                            struct dsdn_batch_builder *builder, struct dsdn_error *error);

#endif
