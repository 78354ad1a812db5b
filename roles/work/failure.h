/* failure.h: what a workload without a result costs (docs/rules/work.md, "Attempts").
 *
 * WebAssembly always has a result, so its failure is the nodes' fault and is free.  Another program can be
 * made to have none, so each attempt costs a third of its worth.  The treasury gets that: nodes would fail on
 * purpose if they did.  From protocol 7.0.0 on, an image has two exceptions:
 *
 *   - A refusal is no attempt.  The node has run nothing, and its reason is not the submitter's fault.
 *   - The first disagreement ends a fast run, which then costs what it used.  Its result is stored, so that
 *     the submitter can compare it with the sealed ones.
 *
 * From 8.0.0 on, each seal comes with the node's CPU time, and the run has used the most that more than half
 * of the stated times reach.  So no single node can raise the cost.  The times decide, and not the results,
 * because two seals do not show whether they are of the same result. */
#ifndef DSDN_ROLES_WORK_FAILURE_H
#define DSDN_ROLES_WORK_FAILURE_H

#include "roles/work/queries.h"

#define DSDN_WORK_REFUSAL 2u /* the code of WorkloadFailed */

/* Do those exceptions apply? */
bool dsdn_work_pays_for_use(const struct dsdn_state *s, const struct dsdn_row_workload *w);

/* The assigned node's result of a fast run that a disagreement has ended, or NULL. */
const struct dsdn_row_execution *dsdn_work_differing(const struct dsdn_state *s,
                                                     const struct dsdn_row_workload *w);

/* Have nodes refused it, and has nothing else happened to it? */
bool dsdn_work_only_refused(const struct dsdn_state *s, const struct dsdn_row_workload *w);

/* The base units that it costs when it has ended without a result, if its escrow was `escrow`. */
uint64_t dsdn_work_forfeit(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t escrow);

#endif
