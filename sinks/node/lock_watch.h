/* lock_watch.h: which files a node pins, so that its operator's key cannot destroy locked data
 * (docs/explanation/locks.md).
 *
 * That key can take the node out of service, and the log then moves its replicas to nodes that may be a
 * thief's.  So after each loss or change of status that is not in plain service, the node pins the files that
 * it still has of locked chunks.  It goes by its files, since it may not have seen the states in which it
 * lost them. */
#ifndef DSDN_SINKS_NODE_LOCK_WATCH_H
#define DSDN_SINKS_NODE_LOCK_WATCH_H

#include "roles/tables.h"
#include "sinks/chunks/locked.h"

static inline bool node_is_in_service(const struct dsdn_row_node *n)
{
    return n->status == DSDN_NODE_ACTIVE && !n->retiring;
}

/* Starts zeroed. */
struct lock_watch {
    bool due;          /* files must be pinned before the trash gives any up; the caller clears it */
    uint64_t since_ms; /* what came into the trash earlier was lost in service, or has been looked at */
    bool has_looked, was_in_service;
    uint64_t status_ms;
    uint32_t replica_cnt;
};

/* lock_watch_look is cheap, and sees as many states as possible. */
void lock_watch_look(struct lock_watch *w, const struct dsdn_state *s, const uint8_t node[32]);

/* The locked chunks of which the node has no replica, for free().  NULL: no memory. */
struct locked_file *lock_watch_candidates(const struct dsdn_state *s, const uint8_t node[32], uint32_t *cnt);

#endif
