/* effects.h: what other features do to workloads (workload.c) and workers (worker.c). */
#ifndef DSDN_ROLES_WORK_EFFECTS_H
#define DSDN_ROLES_WORK_EFFECTS_H

#include "roles/tables.h"
#include "statemachine/catalogue.h"

/* dsdn_work_refuted: the result of a workload is false.  It goes, its receipt too, and who pays has all his
 * money again.  An auction that is not of WebAssembly opens again instead, if it can.  Needs room for 1 deadline. */
void dsdn_work_refuted(struct dsdn_context *c, const uint8_t workload[32]);

/* dsdn_work_lapsed drops a result that nobody has confirmed to hold.  It is like dsdn_work_refuted, but the submitter of an auction
 * shares the loss.  Needs room for 1 deadline. */
void dsdn_work_lapsed(struct dsdn_context *c, const uint8_t workload[32]);

/* dsdn_work_final ends the challenge period of a result. */
void dsdn_work_final(struct dsdn_context *c, const uint8_t workload[32]);

/* dsdn_work_assign gives a queued workload (a row) to a node until due_ms, and returns the row.  Needs room for 1 deadline. */
struct dsdn_row_workload *dsdn_work_assign(struct dsdn_context *c, uint32_t row, const uint8_t node[32], uint64_t due_ms);

/* dsdn_work_fail ends a queued workload (a row) and refunds it. */
void dsdn_work_fail(struct dsdn_context *c, uint32_t row);

/* dsdn_work_contestable keeps a result open, and its operator's stake liable, until a reading of the fair clock.  It sets no deadline. */
void dsdn_work_contestable(struct dsdn_state *s, const uint8_t workload[32], uint64_t until_ms);

/* dsdn_work_void makes a workload fail and refunds its submitter, but keeps the result open to disputes about stake. */
void dsdn_work_void(struct dsdn_context *c, const uint8_t workload[32]);

/* dsdn_work_lost records that the node in a seat lost a dispute.  The result is void, and is refuted once no node is liable. */
void dsdn_work_lost(struct dsdn_context *c, const uint8_t workload[32], uint32_t seat);

/* dsdn_work_migrate converts open workloads to protocol 3.0.0; dsdn_work_migrate_rows counts the rows that it may insert. */
void dsdn_work_migrate(struct dsdn_context *c);
void dsdn_work_migrate_rows(const struct dsdn_state *s, uint32_t *rows);

/* dsdn_worker_ring puts a node on the ring of workers or takes it off, after its status changed. */
void dsdn_worker_ring(struct dsdn_state *s, const struct dsdn_row_node *node);

/* dsdn_worker_games notes that there is a game more (1) or less (-1) about results of a node, or as many (0); returns how many. */
uint32_t dsdn_worker_games(struct dsdn_state *s, const uint8_t node[32], int more);

/* dsdn_worker_pledges changes the number of disputes that a node may have to defend next. */
void dsdn_worker_pledges(struct dsdn_state *s, const uint8_t node[32], int more);

/* dsdn_worker_silenced records a slash for silence about a workload that was assigned at assigned_ms.  It returns false and
 * changes nothing if there was one since then: that one covers this workload too. */
bool dsdn_worker_silenced(struct dsdn_context *c, const uint8_t node[32], uint64_t assigned_ms);

#endif
