/* effects.h: the steps in the life of a workload that concern its row matrix_task. */
#ifndef DSDN_ROLES_MATRIX_EFFECTS_H
#define DSDN_ROLES_MATRIX_EFFECTS_H

#include "roles/reducers.h"

/* dsdn_matrix_submitted creates the row for a submission that dsdn_matrix_refusal accepted.  Needs room for 1 matrix_task. */
void dsdn_matrix_submitted(struct dsdn_context *c, const uint8_t workload[32], const struct dsdn_ev_workload_submitted *e);

/* dsdn_matrix_committed opens a new row execution to refutation, and starts the wait for keepers.  Needs room for 2 deadlines. */
void dsdn_matrix_committed(struct dsdn_context *c, const uint8_t workload[32]);

/* dsdn_matrix_forget erases the row, if there is one. */
void dsdn_matrix_forget(struct dsdn_context *c, const uint8_t workload[32]);

#endif
