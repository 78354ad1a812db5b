/* suspicion.h: the advisory check for self-dealing.  No reducer calls it, so it never holds up a signature or a payment. */
#ifndef DSDN_ROLES_RECEIPTS_SUSPICION_H
#define DSDN_ROLES_RECEIPTS_SUSPICION_H

#include "statemachine/state.h"

/* dsdn_self_dealing_suspicion says how a payer is related to a node or its operator: "same_owner", "same_operator" or
 * "large_transfer", whichever comes first.  NULL: it is not, or the payer is zero, as in a storage receipt for all owners. */
const char *dsdn_self_dealing_suspicion(const struct dsdn_state *s, const uint8_t node[32], const uint8_t payer[32]);

#endif
