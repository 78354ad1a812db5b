/* procedures.h: the operator's commands for disks (docs/reference/node-disks.md). */
#ifndef DSDN_STORAGE_NODE_PROCEDURES_H
#define DSDN_STORAGE_NODE_PROCEDURES_H

#include "products/network/node/node.h"

struct new_store {
    bool created; /* false: there was one already */
    char path[4096];
    uint64_t free_bytes;
};

/* node_replace_disk gives a stopped node an empty chunk store, unless it has one. */
int node_replace_disk(const struct node_options *o, struct new_store *out, struct dsdn_error *error);

/* Called about once a second.  remaining is UINT64_MAX while it is not known. */
typedef void node_progress(void *self, uint64_t remaining, const char *message);

/* node_await_restoration returns once the running node is ready and has all its replicas; it counts replicas.  INCOMPLETE: some
 * cannot be restored. */
int node_await_restoration(const struct node_options *o, node_progress *progress, void *self, struct dsdn_error *error);

/* node_shed makes the running node shed (shed.h), and waits for the end; it counts bytes.  INCOMPLETE: it stopped short. */
int node_shed(const struct node_options *o, uint32_t percent, bool at_once, node_progress *progress, void *self, struct dsdn_error *error);

#endif
