/* copies.h: how many replicas a chunk keeps from protocol 3.0.0 on (docs/rules/storage.md).
 *
 * A *leaving* replica is live and readable, but does not count towards the replication factor, so the chunk is repaired.
 * A replica is removed at the moment when its successor is proved.  A chunk therefore never has more than rf live replicas,
 * and nobody has to give up a copy before another exists.  A protected replica (seniority.h) stays as a suspect instead.
 * Chunks, nodes and replicas are row numbers. */
#ifndef DSDN_ROLES_STORAGE_COPIES_H
#define DSDN_ROLES_STORAGE_COPIES_H

#include "roles/storage/effects.h"

enum dsdn_leaving { DSDN_LEAVING_NO, DSDN_LEAVING_REPLACED, DSDN_LEAVING_LOST }; /* column replica.leaving */
enum dsdn_removal { DSDN_REMOVED_DELETED, DSDN_REMOVED_SURPLUS, DSDN_REMOVED_FAILED, DSDN_REMOVED_LEFT };

/* ---- queries; before protocol 3.0.0 nothing is leaving ---- */

/* dsdn_node_leaving: the node is retiring or deregistered, which makes all its replicas leaving. */
bool dsdn_node_leaving(const struct dsdn_state *s, uint32_t node);
bool dsdn_replica_leaving(const struct dsdn_state *s, uint32_t replica);

/* dsdn_copies_counted returns the number of assigned and live replicas that are not leaving, and writes their nodes
 * unless `nodes` is NULL. */
uint32_t dsdn_copies_counted(const struct dsdn_state *s, uint32_t chunk, uint32_t nodes[DSDN_HOLDER_MAX]);

/* dsdn_copies_staying returns the number of live replicas that are not leaving. */
uint32_t dsdn_copies_staying(const struct dsdn_state *s, uint32_t chunk);

/* dsdn_copies_spare: the replica is live or suspect and not protected, and the chunk has enough live replicas without it. */
bool dsdn_copies_spare(const struct dsdn_state *s, uint32_t chunk, uint32_t replica);

/* dsdn_challenge_slot returns the node's asked_until after one more challenge at fair clock reading `now`, or 0 if the node
 * has been challenged too often. */
uint64_t dsdn_challenge_slot(const struct dsdn_state *s, const struct dsdn_row_node *node, uint64_t now);

/* ---- for the reducers of replicas ---- */

void dsdn_replica_mark(struct dsdn_state *s, const struct dsdn_replica_rows *rows, enum dsdn_leaving leaving);

/* dsdn_copies_replaced: a suspect replica that is proved now comes back as a leaving one. */
bool dsdn_copies_replaced(const struct dsdn_state *s, const struct dsdn_replica_rows *rows);

/* dsdn_copies_displaced finds the holder that makes room for a proved suspect replica in a full set; false if none has to. */
bool dsdn_copies_displaced(const struct dsdn_state *s, const struct dsdn_replica_rows *suspect, struct dsdn_replica_rows *out);

/* dsdn_copies_trim removes what a chunk with a live replica no longer needs. */
void dsdn_copies_trim(struct dsdn_context *c, uint32_t chunk);

/* dsdn_copies_lost is called for a replica that has become suspect.  Needs room for 1 deadline. */
void dsdn_copies_lost(struct dsdn_context *c, const struct dsdn_replica_rows *rows);

/* dsdn_copies_remove is ReplicaRemoved, once the author is authorised and the rows are found. */
dsdn_outcome dsdn_copies_remove(struct dsdn_context *c, const struct dsdn_replica_rows *rows, uint8_t reason);

#endif
