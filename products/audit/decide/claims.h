/* claims.h: the state roots that participants sign in the log, and when a wrong one makes the log false.
 *
 * A wrong root is its signer's fault.  It is decisive, and the log is false, if the sequencer signed it, or
 * if active validators with over a third of the power have signed wrong roots for the same batch.  Signers
 * and power are read from the state after the batch that contains the claim.  So one stake counts once,
 * however often it has moved, and power that a validator had long ago does not count.
 *
 * A claim counts whatever its outcome was.  Honest participants sign only the roots of final batches, so a
 * transaction that is repeated, late, or included on another branch still has a true root. */
#ifndef DSDN_AUDIT_VERDICT_CLAIMS_H
#define DSDN_AUDIT_VERDICT_CLAIMS_H

#include "statemachine/engine.h"

struct claim {
    uint64_t sequence;  /* the root is that after this batch */
    uint8_t signer[32]; /* zero: the sequencer */
    uint8_t root[32];
    uint64_t batch;       /* that contains the claim */
    bool reported;        /* by ValidatorReported; otherwise by CheckpointDeclared */
    bool rejected;        /* so the state does not record it */
    uint8_t computed[32]; /* the true root, only in audited.unexpected; zero: not known yet */

    /* Set by claim_weigh.  With zeros, every wrong claim counts as decisive. */
    bool minor;             /* it is not decisive, whatever the true root is */
    uint8_t prevailing[32]; /* nor is it if this is the true root; zero: no such root is known */
};

struct claims {
    struct claim *list; /* in the order of the log */
    size_t cnt, cap;
};

/* Whether the catalogue has events that declare roots. */
bool claims_exist(const struct dsdn_catalogue *catalogue);

/* Finds the next claim of the sequencer or an active validator in a batch that the engine has just applied.
 * One about a later batch names no state, and is skipped.  *cursor starts at 0. */
bool claim_next(const struct dsdn_engine *engine, const struct dsdn_prepared *batch, uint32_t *cursor,
                struct claim *claim);

/* Notes how much power stands behind the roots for claim->sequence.  `truth` is NULL if it is not known yet.
 * The rejected claims among those `before` it count too; that may be NULL. */
void claim_weigh(struct claim *claim, const struct dsdn_engine *engine, const uint8_t *truth,
                 const struct claims *before);

/* Whether a wrong claim makes the log false.  If it was weighed without the truth, "false" is certain, but
 * "true" must be confirmed by a replay that knows the truth. */
bool claim_is_decisive(const struct claim *claim, const uint8_t truth[32]);

#endif
