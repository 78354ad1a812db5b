/* retire.h: how replicas move off a node that leaves the network.  Pure functions of the state.
 *
 * The operator submits NodeRetiring, which makes all the node's replicas leaving (roles/storage/copies.h).
 * The sequencer repairs their chunks, and each replica goes when its successor is proved.  NodeDeregistered follows.
 *
 * A node that was deregistered before protocol 3.0.0 lost its replica rows at once.  It keeps the files of chunks that are short
 * of replicas, and other nodes fetch them from it (dsdn_follow_departed).
 *
 * Nodes and chunks are row numbers. */
#ifndef DSDN_ROLES_DUTIES_RETIRE_H
#define DSDN_ROLES_DUTIES_RETIRE_H

#include "roles/tables.h"

#define DSDN_DEPARTED_MS ((uint64_t)7 * 24 * 3600 * 1000) /* how long a deregistered node is tried as a source */
#define DSDN_SMALL_NODE  256 /* replicas */

/* The node is retiring and has not been deregistered. */
bool dsdn_retiring(const struct dsdn_state *s, uint32_t node);

/* The node was deregistered within DSDN_DEPARTED_MS, and before 3.0.0. */
bool dsdn_departed(const struct dsdn_state *s, uint32_t node);

/* The chunk was stored once, is not deleted, and has fewer than rf live replicas.  No node discards its content. */
bool dsdn_chunk_short(const struct dsdn_state *s, uint32_t chunk);

/* Placement has a node for one more replica of the chunk. */
bool dsdn_retire_has_target(const struct dsdn_state *s, uint32_t chunk);

/* The node's replicas should not move yet, because it is getting a receipt that would lose their rent. */
bool dsdn_retire_collecting(const struct dsdn_state *s, uint32_t node);

/* One of the node's replicas could go to another node before a receipt made now is proved: its successor is assigned, or the
 * sequencer is free to assign one.  Visits the node's replicas until it finds one. */
bool dsdn_retire_moving(const struct dsdn_state *s, uint32_t node);

/* What still keeps a node from leaving. */
struct dsdn_retire_progress {
    uint32_t chunks;      /* that have fewer than rf live replicas on nodes that stay */
    uint64_t bytes;       /* of these */
    uint32_t last_copies; /* of these: no node that stays has a live replica */
    uint32_t stuck;       /* of these: no replica is being made, and no node can take one */
    bool placeable;       /* it can still be given chunks and workloads */
    bool collecting;      /* dsdn_retire_collecting */
    uint32_t workloads;   /* that it runs, or whose results can be or are being challenged */
    uint32_t rewards;     /* receipts, and rent earned before it retired, that would be forfeited */
};
struct dsdn_retire_progress dsdn_retire_progress(const struct dsdn_state *s, uint32_t node);

#endif
