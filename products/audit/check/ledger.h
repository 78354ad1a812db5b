/* ledger.h: a run's checks of a ledger (views/ledger_checks.h).  Breaches become cases of misconduct, and
 * failed deadlines and migrations become warnings.  Neither stops the run.
 *
 * The notes stay in run->done until the run has caught up, so followers, ranges and snapshots report nothing
 * themselves. */
#ifndef DSDN_AUDIT_LEDGER_H
#define DSDN_AUDIT_LEDGER_H

#include "products/audit/check/run.h"

/* Whether the session's rules are a user's.  A broken invariant of any others makes the log false. */
static inline bool run_is_of_ledger(const struct run *run)
{
    return run->session.engine && dsdn_engine_catalogue(run->session.engine)->loaded;
}

/* run->done begins at the session's state.  It does nothing for other logs. */
int run_ledger_begin(struct run *run, struct dsdn_error *error);

/* Takes the batch that the engine of a ledger has just applied. */
int run_ledger_batch(struct run *run, const struct dsdn_engine *engine, const struct dsdn_prepared *batch,
                     struct dsdn_error *error);

/* Reports the notes that are new.  With `checks_state`, it checks the session's state first, and may read the
 * source again to name the batch of a breach.  It does nothing for other logs, and for ranges. */
int run_ledger_report(struct run *run, bool checks_state, struct dsdn_error *error);

/* Whether that would read the source again. */
bool run_ledger_needs_batches(struct run *run);

#endif
