/* block_time.h: a Celestia node's block time, for whoever has no log yet. */
#ifndef DSDN_ADAPTERS_BLOCK_TIME_H
#define DSDN_ADAPTERS_BLOCK_TIME_H

#include "adapters/primary.h"

/* Waits for up to six headers, and takes their times on the node's word.  0: the chain is too young, or the
 * node does not have them.  UINT64_MAX: the node failed. */
uint64_t celestia_block_time(const struct dsdn_primary_options *node, uint64_t head);

#endif
