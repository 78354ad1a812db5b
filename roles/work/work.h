/* work.h: what the reducers of workloads share (workload.c). */
#ifndef DSDN_ROLES_WORK_WORK_H
#define DSDN_ROLES_WORK_WORK_H

#include "roles/amount.h"
#include "roles/reducers.h"
#include "roles/work/queries.h"

/* dsdn_work_ends_later has the row go claim_ms from now.  Needs room for 1 deadline. */
void dsdn_work_ends_later(struct dsdn_context *c, struct dsdn_row_workload *w);

/* dsdn_work_not_due: an assigned workload is not waited for any more, and its node has room for another. */
void dsdn_work_not_due(struct dsdn_context *c, struct dsdn_row_workload *w);

/* dsdn_work_refund_surplus returns the escrow of a finished workload, except for what a receipt or a royalty has yet to take. */
void dsdn_work_refund_surplus(struct dsdn_state *s, struct dsdn_row_workload *w);

/* dsdn_work_again has an assigned workload planned anew, three times at most and as long as there is time. */
void dsdn_work_again(struct dsdn_context *c, uint32_t row);

/* What a workload means to the row of its node (worker.c): it is given it; it has it no more; it let it become due without a word. */
void dsdn_worker_begins(struct dsdn_state *s, const uint8_t node[32]);
void dsdn_worker_ends(struct dsdn_state *s, const uint8_t node[32]);
void dsdn_worker_silent(struct dsdn_context *c, const struct dsdn_row_workload *w, const uint8_t node[32]);

/* dsdn_work_needed: how many nodes of a redundant workload must agree. */
static inline uint32_t dsdn_work_needed(const struct dsdn_row_workload *w)
{
    return w->consensus ? w->replicas : 2;
}

/* dsdn_work_agreeing: the redundant executors whose sealed result is `found`, as in column agreeing. */
uint8_t dsdn_work_agreeing(const struct dsdn_row_workload *w, const struct dsdn_work_found *found);

/* The attempts at a workload for which dsdn_work_drawn is true (crew.c).  _begin needs room for 1 deadline. */
void dsdn_crew_begin(struct dsdn_context *c, struct dsdn_row_workload *w, const uint32_t workers[3], uint32_t cnt);
dsdn_outcome dsdn_crew_post(struct dsdn_context *c, uint32_t row, const struct dsdn_ev_redundant_result_posted *e);
bool dsdn_crew_survives(struct dsdn_context *c, uint32_t row); /* the author leaves it; can the attempt go on? */
void dsdn_crew_disagree(struct dsdn_context *c, uint32_t row);
void dsdn_crew_end(struct dsdn_context *c, struct dsdn_row_workload *w);
void dsdn_crew_forget_results(struct dsdn_row_workload *w);

/* dsdn_crew_demote puts a node behind the others in the next draws of this workload (draw.c).  Zeros are ignored. */
void dsdn_crew_demote(struct dsdn_row_workload *w, const uint8_t node[32]);

/* dsdn_work_differed: the first node found something else than the others, and nobody can tell who is right. */
void dsdn_work_differed(struct dsdn_row_workload *w, const struct dsdn_work_found *found);

#endif
