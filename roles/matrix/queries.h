/* queries.h: matrix workloads and the keepers of their results (docs/rules/matrix.md). */
#ifndef DSDN_ROLES_MATRIX_QUERIES_H
#define DSDN_ROLES_MATRIX_QUERIES_H

#include "roles/events.h"
#include "roles/matrix/proof.h"
#include "roles/tables.h"
#include "statemachine/catalogue.h"

enum dsdn_matrix_stage { DSDN_MATRIX_NO_RESULT, DSDN_MATRIX_DRAWING, DSDN_MATRIX_COPYING, DSDN_MATRIX_HELD };

#define DSDN_MATRIX_KEEPERS 3u

/* dsdn_matrix_task_of returns NULL unless the workload exists and is a matrix product. */
static inline const struct dsdn_row_matrix_task *dsdn_matrix_task_of(const struct dsdn_state *s, const uint8_t workload[32])
{
    uint32_t row = dsdn_matrix_task_find(s, workload);
    return row == DSDN_NO_ROW ? NULL : dsdn_matrix_task_at(s, row);
}

static inline struct dsdn_matrix_sides dsdn_matrix_task_sides(const struct dsdn_row_matrix_task *task)
{
    return (struct dsdn_matrix_sides){task->m, task->k, task->n};
}

/* dsdn_matrix_refusal returns OK if the sides and factors of a submission of kind 4 are acceptable. */
dsdn_outcome dsdn_matrix_refusal(const struct dsdn_state *s, const struct dsdn_ev_workload_submitted *e);

/* dsdn_matrix_fits: has the result the length of this workload's product? */
bool dsdn_matrix_fits(const struct dsdn_state *s, const uint8_t workload[32], const struct dsdn_ev_execution_committed *e);

/* dsdn_matrix_inputs_gone: has the submitter deleted a factor, or stopped paying for it?  False for other workloads. */
bool dsdn_matrix_inputs_gone(const struct dsdn_state *s, const uint8_t workload[32]);

/* dsdn_matrix_unheld: has the workload a matrix result that its keepers have yet to confirm? */
bool dsdn_matrix_unheld(const struct dsdn_state *s, const uint8_t workload[32]);

/* dsdn_matrix_keeper_due: should this node fetch the result and send ResultHeld? */
bool dsdn_matrix_keeper_due(const struct dsdn_row_matrix_task *task, const uint8_t node[32]);

/* dsdn_matrix_keeps: is this node a keeper of a result that can still be refuted? */
bool dsdn_matrix_keeps(const struct dsdn_state *s, const struct dsdn_row_matrix_task *task, const uint8_t node[32]);

#endif
