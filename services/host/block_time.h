/* block_time.h: the block time according to the verified headers that a follower holds. */
#ifndef DSDN_SERVICES_HOST_BLOCK_TIME_H
#define DSDN_SERVICES_HOST_BLOCK_TIME_H

#include "services/host/follower.h"

/* In ms.  0: it holds too few, as a light follower always does. */
uint64_t follower_block_time(const struct follower *f);

#endif
