/* seniority.h: which replicas of a chunk nobody can take from their nodes (docs/rules/storage.md).
 *
 * The log cannot tell a repair from a sequencer that quarantines honest holders to move a chunk to nodes of its own.  So the
 * replicas that were proved first are *protected*: they can become suspect and be replaced, but their rows stay, and they take
 * their places back when they are proved again.  Chunks and nodes are row numbers. */
#ifndef DSDN_ROLES_STORAGE_SENIORITY_H
#define DSDN_ROLES_STORAGE_SENIORITY_H

#include "roles/reducers.h"

/* dsdn_seniority_rank orders the replicas of a chunk: lower is more senior. */
static inline uint64_t dsdn_seniority_rank(const struct dsdn_row_replica *r)
{
    return r->seniority ? r->seniority : UINT64_MAX;
}

/* dsdn_replica_protected: the node has one of the chunk's rf most senior replicas (8 at most).  Nodes that are retiring or
 * deregistered, or have withdrawn their reserve, do not count.  Always false before protocol 3.0.0. */
bool dsdn_replica_protected(const struct dsdn_state *s, uint32_t chunk, uint32_t node);

/* dsdn_seniority_doubled: the node's operator has a more senior replica of the chunk that is live and not leaving. */
bool dsdn_seniority_doubled(const struct dsdn_state *s, uint32_t chunk, uint32_t node);

/* dsdn_seniority_return: may the node's suspect replica be proved now?  OK, unless it is protected and would displace another
 * one: then NODE_STATUS if the node is not Active, and LIMIT while a live replica is challenged. */
dsdn_outcome dsdn_seniority_return(const struct dsdn_state *s, uint32_t chunk, uint32_t node);

#endif
