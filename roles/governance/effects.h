/* effects.h: who may submit a governed event. */
#ifndef DSDN_ROLES_GOVERNANCE_EFFECTS_H
#define DSDN_ROLES_GOVERNANCE_EFFECTS_H

#include "roles/reducers.h"

/* A reducer of a governed event begins with dsdn_governed, and passes its outcome through dsdn_governed_end:
 *
 *     uint32_t proposal;
 *     dsdn_outcome allowed = dsdn_governed(c, &e->approvals, &proposal);
 *     return allowed ? allowed : dsdn_governed_end(c, proposal, spend(c, e));
 *
 * dsdn_governed changes nothing.  It sets *proposal to the row that authorises the event, or to DSDN_NO_ROW if the founders do. */
dsdn_outcome dsdn_governed(const struct dsdn_context *c, const struct dsdn_list *approvals, uint32_t *proposal);

/* dsdn_governed_or_quorum is the same for an event that the quorum set can also authorise. */
dsdn_outcome dsdn_governed_or_quorum(const struct dsdn_context *c, const struct dsdn_list *approvals, uint32_t *proposal);

/* dsdn_governed_end marks the proposal as executed if `outcome` is OK, and returns `outcome`. */
dsdn_outcome dsdn_governed_end(struct dsdn_context *c, uint32_t proposal, dsdn_outcome outcome);

#endif
