/* duties.h: what a storage node has to do by the log, and why: pure functions of the state.  A sink compares these duties with what is on its disk and acts; what it learns
 * becomes an event.  So a node that starts with an empty directory, or was away, learns everything from
 * the state alone.
 *
 * Duties of one replica:
 *
 *   replica, and                                             duty          reason
 *   any, and the chunk or its object is to go                drop          chunk_deleted, object_deleted,
 *                                                                          object_renewed, rent_ended
 *   assigned, and the node is Active                         fetch, prove  assigned, healing
 *   live                                                     hold          live, node_inactive, or moving if it is leaving
 *   live, and somebody asked for a proof                     hold, prove   asked
 *   suspect, and spare (roles/storage/copies.h)              drop          surplus
 *   suspect, and the node is Active or no replica is live    hold, prove   suspect
 *   any other                                                hold          node_inactive
 *
 * The last row holds back on purpose: the copy may be the last one.  The log itself removes live replicas that are surplus,
 * and a protected one (roles/storage/seniority.h) is never surplus.  A node lets ReplicaRemoved go first and drops the bytes
 * when the row is gone; what no duty names is not the node's to keep.
 *
 * A node has one file for each content: the file stays as long as another of its chunks has it. */
#ifndef DSDN_ROLES_NODE_FOLLOWER_H
#define DSDN_ROLES_NODE_FOLLOWER_H

#include "roles/tables.h"

#define DSDN_DUTY_LIST(X)                                                                                    \
    X(1, HOLD, "hold", "keep the data")                                                                      \
    X(2, FETCH, "fetch", "fetch the data by deadline_ms, from source or else from the owner")                \
    X(3, PROVE, "prove", "submit ReplicaAdded with the path of `leaf`")                                      \
    X(4, DROP, "drop", "delete the replica")
enum dsdn_duty_number {
#define X(number, name, text, doc) DSDN_DUTY_##name = (number),
    DSDN_DUTY_LIST(X)
#undef X
};

#define DSDN_DUTY_REASON_LIST(X)                                                                             \
    X(1, LIVE, "live", "recorded as live by event state_ordinal")                                            \
    X(2, SUSPECT, "suspect", "reported missing by event state_ordinal; it can be restored from source")      \
    X(3, ASSIGNED, "assigned", "assigned by event assigned_ordinal")                                         \
    X(4, HEALING, "healing", "assigned by event assigned_ordinal to replace a missing replica")               \
    X(5, OBJECT_DELETED, "object_deleted", "the owner requested deletion of the object in event cause_ordinal") \
    X(6, CHUNK_DELETED, "chunk_deleted", "the owner requested deletion of the chunk in event cause_ordinal") \
    X(7, SURPLUS, "surplus", "rf other replicas are live")                                                   \
    X(9, NODE_INACTIVE, "node_inactive", "the node is not Active; see the status and cause in its row")      \
    X(10, OBJECT_RENEWED, "object_renewed", "the object was deleted and declared again; this replica belongs to the deleted version") \
    X(11, ASKED, "asked", "challenged: without a proof by deadline_ms it becomes suspect")                  \
    X(12, RENT_ENDED, "rent_ended", "the owner's rent has run out")                                            \
    X(13, MOVING, "moving", "it is being moved to another node, and is served until that node has it")
enum dsdn_duty_reason {
#define X(number, name, text, doc) DSDN_DUTY_REASON_##name = (number),
    DSDN_DUTY_REASON_LIST(X)
#undef X
};

#define DSDN_NO_ORDINAL UINT64_MAX

struct dsdn_duty {
    uint32_t node, chunk, replica; /* rows */
    uint8_t duty, reason;          /* enum dsdn_duty_number, dsdn_duty_reason */
    uint32_t source;           /* node to get the bytes from; DSDN_NO_ROW: none is needed, or none has it */
    uint64_t deadline_ms;      /* batch time; of fetch, and of prove unless it is suspect and was not the last; else 0 */
    uint32_t leaf, leaves;     /* to prove; 0 of 0 when there is nothing to show */
    bool block;                /* `leaf` counts blocks of 1,024 bytes, and its bytes are shown */
    uint64_t assigned_ordinal; /* event that assigned it */
    uint64_t state_ordinal; /* event of the replica's newest change of state; of a deadline: see its table */
    uint64_t cause_ordinal; /* event behind a drop, DSDN_NO_ORDINAL when no row names one */
};

struct dsdn_follower {
    const struct dsdn_state *s;
    struct dsdn_walk walk;
    struct dsdn_duty second; /* of the replica just told of */
    bool has_second;
};

/* dsdn_follow begins with the duties of one node (a row), or of all with DSDN_NO_ROW: in one pass over the
 * replicas, by (node id, chunk).  The cursor ends with the next change of the state. */
void dsdn_follow(struct dsdn_follower *f, const struct dsdn_state *s, uint32_t node);
/* dsdn_follow_next tells the next duty; false at the end. */
bool dsdn_follow_next(struct dsdn_follower *f, struct dsdn_duty *out);

/* dsdn_follow_departed writes up to cap nodes that may still have a short chunk without a live replica: the recently
 * deregistered ones, those first that placement would have met first.  Returns how many. */
uint32_t dsdn_follow_departed(const struct dsdn_state *s, uint32_t chunk, uint32_t *nodes, uint32_t cap);

/* Names of duties and reasons, "?" of a number that is none. */
const char *dsdn_follow_duty_name(uint8_t duty);
const char *dsdn_follow_reason_name(uint8_t reason);

#endif
