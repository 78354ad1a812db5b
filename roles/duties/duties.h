/* duties.h: what a storage node has to do by the log, and why: pure functions of the state.  A sink compares these duties with what is on its disk and acts; what it learns
 * becomes an event.  So a node that starts with an empty directory, or was away, learns everything from
 * the state alone.
 *
 * Duties of one replica:
 *
 *   replica, and                                             duty          reason
 *   any, and the chunk or its object is to go                drop          chunk_deleted, object_deleted,
 *                                                                          object_renewed, rent_ended
 *   any, and the node is Closed                              drop          node_left
 *   assigned, and the node is Active                         fetch, prove  assigned, healing
 *   assigned, and it is not (protocol version 1)             drop          node_inactive
 *   live, and the node is Active                             hold          live
 *   live, and somebody asked for a proof                     hold, prove   live, asked
 *   live or suspect, and more than rf replicas are live      drop          surplus
 *   suspect, and it is moving off a retiring node            hold          moving
 *   suspect, and the node is Active                          hold, prove   suspect
 *   any other, and the node is not Active                    hold          node_inactive
 *
 * The last row holds back on purpose: the copy may be the last one.  Which of the live replicas are beyond
 * rf is the same for everybody: of the chunk's live replicas on Active nodes, in the order in which the
 * chunk's walk would meet their nodes if all stood on the ring, the first of each zone and then the others
 * are kept until there are rf; the rest is surplus.  From version 2 on, if rf is above one, the replica that
 * has been live longest comes before all others in this order.  A suspect replica is surplus when rf are kept without
 * it.  A node lets ReplicaRemoved go first and drops the bytes when the row is gone; what no duty names is
 * not the node's to keep.  Replicas on retiring nodes (retire.h) are never among those kept.
 *
 * From protocol 3.0.0 on the log removes surplus replicas itself (roles/storage/copies.h), and a Closed node drops nothing.
 * A live replica that is leaving is held, with the reason moving.  A suspect one of a chunk without a live replica is proved
 * in any status.  A protected one (roles/storage/seniority.h) is never surplus.
 *
 * A node has one file for each content: the file stays as long as another of its chunks has it. */
#ifndef DSDN_ROLES_NODE_FOLLOWER_H
#define DSDN_ROLES_NODE_FOLLOWER_H

#include "roles/tables.h"

#define DSDN_DUTY_LIST(X)                                                                                    \
    X(1, HOLD, "hold", "keep the data")                                                                      \
    X(2, FETCH, "fetch", "fetch the data by deadline_ms, from source or else from the owner")                \
    X(3, PROVE, "prove",                                                                                     \
      "submit ReplicaAdded with the path of `leaf`; for a suspect replica under protocol version 1, check it and submit ReplicaHealed") \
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
    X(7, SURPLUS, "surplus", "rf other replicas are live; the last of them since event cause_ordinal")       \
    X(8, NODE_LEFT, "node_left", "the node is Closed")                                                       \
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

/* dsdn_follow_surplus writes the nodes whose live replicas of a chunk are beyond rf, in no order, and
 * returns how many; *kept is how many live replicas on Active nodes are not (at most rf). */
uint32_t dsdn_follow_surplus(const struct dsdn_state *s, uint32_t chunk, uint32_t nodes[DSDN_HOLDER_MAX],
                             uint32_t *kept);

/* dsdn_follow_departed writes up to cap nodes that may still have a short chunk without a live replica: the recently
 * deregistered ones, those first that placement would have met first.  Returns how many. */
uint32_t dsdn_follow_departed(const struct dsdn_state *s, uint32_t chunk, uint32_t *nodes, uint32_t cap);

/* dsdn_follow_displaced is the node whose replica would be surplus if a chunk with exactly rf live replicas got one more,
 * on `newcomer`; DSDN_NO_ROW when the chunk has another number. */
uint32_t dsdn_follow_displaced(const struct dsdn_state *s, uint32_t chunk, uint32_t newcomer);

/* Names of duties and reasons, "?" of a number that is none. */
const char *dsdn_follow_duty_name(uint8_t duty);
const char *dsdn_follow_reason_name(uint8_t reason);

#endif
