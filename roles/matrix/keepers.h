/* keepers.h: what task.c needs of keepers.c. */
#ifndef DSDN_ROLES_MATRIX_KEEPERS_H
#define DSDN_ROLES_MATRIX_KEEPERS_H

#include "roles/matrix/queries.h"

/* dsdn_matrix_keepers_reset returns a task to the stage without a result, and clears its deadlines. */
void dsdn_matrix_keepers_reset(struct dsdn_context *c, struct dsdn_row_matrix_task *task);

#endif
