/* quorum_set.h: whose certificates count, without the state of a log: the genesis names the first set, and
 * each later one is declared by an event that enough members of the set before signed
 * (docs/rules/audit.md, QuorumValidatorSetDeclared). So genesis and declarations are enough. */
#ifndef DSDN_SINKS_AUDIT_QUORUM_SET_H
#define DSDN_SINKS_AUDIT_QUORUM_SET_H

#include "log/batch.h"
#include "log/genesis.h"

struct quorum_set {
    uint32_t id, cnt; /* cnt 0: the network has none yet, and founders declare it */
    uint8_t percent;
    uint8_t members[255][32]; /* in set order */
};

/* quorum_set_first: set 0.  False: it has more members than an event can declare. */
bool quorum_set_first(struct quorum_set *set, const struct dsdn_genesis *genesis);

/* quorum_set_next: *set becomes the next one when the bundle declares it and enough of those who may have
 * signed; false: it does not, and *set stays. */
bool quorum_set_next(struct quorum_set *set, const struct dsdn_genesis *genesis,
                     const struct dsdn_bundle *bundle);

#endif
