/* drops.h: the files that a node has decided to remove, and has not removed yet.
 *
 * The decision is made on the loop thread from the state, and a worker carries it out later.  Meanwhile the
 * log can give the node the same content again.  So whoever decides puts the file on this list, and the node
 * neither proves nor accepts a content that is on it.  The list belongs to the loop thread. */
#ifndef DSDN_SINKS_NODE_DROPS_H
#define DSDN_SINKS_NODE_DROPS_H

#include "log/base.h"

struct drop {
    uint8_t content[32]; /* first, to sort by */
    uint64_t time_ms;    /* of the log */
    bool purges;         /* its owner wants it gone; otherwise it goes to the trash */
    bool is_orphan;      /* a sweep of the store has found it */
    bool has_job;
};

/* Starts zeroed. */
struct drops {
    struct drop *all;
    uint32_t cnt, cap, job_cnt;
    uint64_t orphans_removed;
};

/* False: no memory. */
bool drops_add(struct drops *d, const struct drop *drop);
bool drops_have(const struct drops *d, const uint8_t content[32]);
/* The oldest that has no job yet, or NULL.  It is valid until the list changes. */
struct drop *drops_waiting(struct drops *d);
void drops_start(struct drops *d, struct drop *drop);
/* A job for this content is back. */
void drops_end(struct drops *d, const uint8_t content[32], bool removed);
void drops_free(struct drops *d);

struct dsdn_node;
/* dsdn_node_next makes jobs of what others add. */
struct drops *dsdn_node_drops(struct dsdn_node *n);

#endif
