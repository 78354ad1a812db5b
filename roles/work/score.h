/* score.h: the scheduler's weighted score and the downgrade of workers (docs/rules/work.md). */
#ifndef DSDN_ROLES_WORK_SCORE_H
#define DSDN_ROLES_WORK_SCORE_H

#include "roles/tables.h"
#include "statemachine/catalogue.h"

#define DSDN_SCORE_ONE          (INT64_C(1) << 32) /* terms and scores have 32 fractional bits */
#define DSDN_DOWNGRADE_FAILURES 3u

/* dsdn_log2_ratio returns log2(a / b) with an error below 2^-24, or 0 unless 0 < b < a. */
int64_t dsdn_log2_ratio(uint64_t a, uint64_t b);

/* dsdn_work_score returns the score of a worker of which `idle` slots are neither sold nor busy, in points. */
int64_t dsdn_work_score(const struct dsdn_state *s, const struct dsdn_row_worker *worker, const struct dsdn_row_node *n, uint32_t idle,
                        uint64_t time_ms);

bool dsdn_work_downgraded(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms);

/* dsdn_work_datacenter: the node has the class DataCenter and is not downgraded. */
bool dsdn_work_datacenter(const struct dsdn_state *s, const struct dsdn_row_node *n, uint64_t time_ms);

/* For reducers: the assigned node of a workload has failed, or has committed a result.  The second needs room for 2 rows `downgrade`. */
void dsdn_downgrade_failed(struct dsdn_context *c, struct dsdn_row_workload *w);
void dsdn_downgrade_done(struct dsdn_context *c, const struct dsdn_row_workload *w);

#endif
