/* invariants.h: the invariants of a built-in catalogue, whose breach makes a log false.  For ledgers, see
 * audit/ledger.h. */
#ifndef DSDN_AUDIT_VERDICT_INVARIANTS_H
#define DSDN_AUDIT_VERDICT_INVARIANTS_H

#include "views/invariants.h"

/* INVARIANT names the first that does not hold.  They are known to have held before batch `suspect`. */
int invariants_check(const struct dsdn_engine *engine, const struct dsdn_genesis *genesis, uint64_t suspect,
                     struct dsdn_error *error);

#endif
