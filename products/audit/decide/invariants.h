/* invariants.h: the invariants of a built-in catalogue, whose breach makes a log false.  For ledgers, see
 * products/audit/check/ledger.h. */
#ifndef DSDN_AUDIT_VERDICT_INVARIANTS_H
#define DSDN_AUDIT_VERDICT_INVARIANTS_H

#include "roles/invariants/minted.h"
#include "views/invariants.h"

/* INVARIANT names the first that does not hold.  They are known to have held before batch `suspect`. */
int invariants_check(const struct dsdn_engine *engine, const struct dsdn_genesis *genesis, uint64_t suspect,
                     struct dsdn_error *error);

/* Checks them after every batch, at the cost of the rows that it wrote.  It starts zeroed. */
struct invariant_checks {
    struct dsdn_tally *tally;
    struct dsdn_minted minted;            /* a rollback must put back the value that it had then */
    char overdraft[INVARIANT_DETAIL_CAP]; /* a breach of `minting` that the state does not show, or "" */
};

/* Checks the state to which the next batch will be applied. */
int invariants_begin(struct invariant_checks *checks, const struct dsdn_engine *engine,
                     const struct dsdn_genesis *genesis, struct dsdn_error *error);
/* Checks that batch. */
int invariants_batch(struct invariant_checks *checks, const struct dsdn_engine *engine,
                     const struct dsdn_genesis *genesis, struct dsdn_error *error);
/* As invariant_holds, for a report after the last batch. */
bool invariant_was_kept(const struct invariant_checks *checks, const struct dsdn_invariant *invariant,
                        const struct dsdn_engine *engine, const struct dsdn_genesis *genesis,
                        char detail[INVARIANT_DETAIL_CAP]);
void invariants_free(struct invariant_checks *checks); /* leaves it zeroed */

#endif
