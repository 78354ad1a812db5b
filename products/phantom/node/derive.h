/* derive.h: the source dag:DIR of dsdn-replay. */
#ifndef PHANTOM_NODE_DERIVE_H
#define PHANTOM_NODE_DERIVE_H

#include "log/error.h"

/* Derives the batches of a shard's log again from its stored vertices, and writes them as a new log in `directory`.  `from` is the log's
 * directory, or a node's for the hub.  CHAIN if a batch differs from the log's; INCOMPLETE if vertices are missing. */
int phantom_derive_log(const char *from, const char *directory, struct dsdn_error *error);

#endif
