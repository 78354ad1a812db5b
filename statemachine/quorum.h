/* quorum.h: the quorum set of a state, and how the reducers of a certified catalogue replace it. */
#ifndef DSDN_STATEMACHINE_QUORUM_H
#define DSDN_STATEMACHINE_QUORUM_H

#include "statemachine/state.h"

/* Writes the keys of the current quorum set in set order, 32 bytes each, at most `cap` of them.  Returns their number. */
uint32_t dsdn_quorum_members(const struct dsdn_state *s, uint8_t *members, uint32_t cap);

/* Replaces the quorum set, from the next batch on.  That batch must have `epoch` as its committee_epoch, and the low 32 bits of
 * `epoch` as the set id of its certificate.  The rows of the old set are erased.
 * members: cnt distinct keys in set order, which must not point into the table quorum_member.  The caller must have reserved
 * the rows: INSERTS(quorum_member, cnt). */
void dsdn_quorum_replace(struct dsdn_state *s, uint64_t epoch, const uint8_t *members, uint32_t cnt);

#endif
