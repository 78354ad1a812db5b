/* departed.h: chunks whose last replica may be on a node that was deregistered before protocol 3.0.0, or on a former holder.
 *
 * Such a deregistered node has no replica rows any more, but it keeps the files while it runs (roles/duties/retire.h).  The chunk is placed
 * again with ReplicaAssigned, and its new holders ask the deregistered nodes for it.
 *
 * The node may be switched off, and each attempt adds events to the log.  So attempts end after DSDN_DEPARTED_MS, only a few
 * chunks are tried at a time, and each search starts at another row, so that lost chunks do not keep the others waiting.
 *
 * Besides, any former holder may have a lost chunk (roles/duties/former.h), so each is tried once a day. */
#ifndef DSDN_ROLES_AUTHORITY_DEPARTED_H
#define DSDN_ROLES_AUTHORITY_DEPARTED_H

#include "roles/tables.h"

#define DSDN_DEPARTED_CHUNKS 32u /* that are assigned at a time */

/* Writes the rows of the chunks to place now and returns their number.  The candidates include those that are assigned. */
uint32_t dsdn_departed_plan(const struct dsdn_state *s, uint64_t time_ms, const uint32_t *candidates, uint32_t candidate_cnt,
                            uint32_t chunks[DSDN_DEPARTED_CHUNKS]);

#endif
