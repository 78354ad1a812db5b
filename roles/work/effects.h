/* effects.h: what other features do to workloads (workload.c) and workers (worker.c). */
#ifndef DSDN_ROLES_WORK_EFFECTS_H
#define DSDN_ROLES_WORK_EFFECTS_H

#include "roles/tables.h"
#include "statemachine/catalogue.h"

/* dsdn_work_refuted: the result of a workload is false.  It goes, its receipt too, and who pays has all his
 * money again. */
void dsdn_work_refuted(struct dsdn_context *c, const uint8_t workload[32]);

/* dsdn_worker_ring puts a node on the ring of workers or takes it off, after its status changed. */
void dsdn_worker_ring(struct dsdn_state *s, const struct dsdn_row_node *node);

/* dsdn_worker_games notes that there is a game more (1) or less (-1) about results of a node, or as many (0); returns how many. */
uint32_t dsdn_worker_games(struct dsdn_state *s, const uint8_t node[32], int more);

#endif
