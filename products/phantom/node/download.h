/* download.h: starts the log of a shard from a peer's checkpoint (docs/reference/phantom-node.md, "Starting from a checkpoint").
 *
 * A checkpoint is accepted only if its rows give the state root of a link that the hub has applied.  One download runs at a time. */
#ifndef PHANTOM_NODE_DOWNLOAD_H
#define PHANTOM_NODE_DOWNLOAD_H

#include "log/error.h"

#include <stdbool.h>
#include <stdint.h>

struct phantom_node;
struct phantom_downloads;

/* NULL: no memory. */
struct phantom_downloads *phantom_downloads_new(struct phantom_node *node);
/* Close the peers first.  NULL is fine. */
void phantom_downloads_free(struct phantom_downloads *d);

/* Whether the node should wait for a checkpoint of this open shard, which has no log.  The first call starts the search.  False: the
 * shard is so young, or the search has taken so long, that its log is better fetched from the genesis. */
bool phantom_downloads_await(struct phantom_downloads *d, uint32_t shard);

/* Call it about every 10 ms.  A download that succeeds creates the shard's log directory.  After an error the node must stop. */
int phantom_downloads_tick(struct phantom_downloads *d, struct dsdn_error *error);

#endif
