/* denial.h: the content that a node's operator refuses (docs/reference/blocked-content.md).  Chunks and nodes are
 * row numbers. */
#ifndef DSDN_SINKS_NODE_DENIAL_H
#define DSDN_SINKS_NODE_DENIAL_H

#include "roles/tables.h"
#include "sinks/transfer/frame.h"

struct dsdn_denial {
    uint8_t (*keys)[32]; /* of objects, roots and owners; sorted */
    uint32_t key_cnt;
    bool follows_blocklist;
    bool erases; /* files go at once, and not when another node has taken over */
};

int dsdn_denial_compare(const void *key, const void *other);
bool dsdn_denies_chunk(const struct dsdn_denial *d, const struct dsdn_state *s, uint32_t chunk);

/* Returns the error for a request that concerns denied content and is no repair or proof; otherwise 0. */
int dsdn_denial_judge(const struct dsdn_denial *d, const struct dsdn_state *s, const uint8_t peer[32],
                      const struct dsdn_ask *ask);

enum dsdn_loss {
    DSDN_LOSS_NONE,
    DSDN_LOSS_DATA, /* the chunk cannot be read from the other nodes */
    DSDN_LOSS_STAKE /* and the log slashes the node for that */
};

/* What it costs if the node does without its file of the chunk. */
enum dsdn_loss dsdn_denial_loss(const struct dsdn_state *s, uint32_t chunk, uint32_t node);

struct dsdn_denied_file {
    uint8_t content[32], object[32];
    enum dsdn_loss loss;
    bool shared; /* it stays, because a chunk that is kept has the same bytes */
};

/* Lists the files that the node should erase now if it has them, for free().  It reads all chunks.  NULL
 * without memory. */
struct dsdn_denied_file *dsdn_denial_files(const struct dsdn_denial *d, const struct dsdn_state *s,
                                           uint32_t node, uint32_t *cnt);

/* ---- giving up replicas (give_up.c) ---- */

struct dsdn_node;

/* Call it again whenever *d has changed.  It must outlive the node. */
void dsdn_node_deny(struct dsdn_node *n, const struct dsdn_denial *d);

/* A request for this chunk was refused.  It may have been a probe, so the replica is given up first. */
void dsdn_node_refused(struct dsdn_node *n, const uint8_t chunk[32]);

/* As of the newest look. */
struct dsdn_denied_replicas {
    uint32_t cnt;
    uint64_t digest;          /* changes when one of them does */
    uint32_t liable_cnt;      /* erased last copies, for which a slash is due ... */
    uint64_t slash_ms;        /* ... first at this time ... */
    uint8_t slash_object[32]; /* ... for this object */
};
struct dsdn_denied_replicas dsdn_node_denied(const struct dsdn_node *n);

#endif
