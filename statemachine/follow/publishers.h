/* publishers.h: whose batches a follower considers. */
#ifndef DSDN_STATEMACHINE_FOLLOW_PUBLISHERS_H
#define DSDN_STATEMACHINE_FOLLOW_PUBLISHERS_H

#include "statemachine/follow.h"

/* Whether the header's key is current or announced for its epoch, in any state since the settled one. */
bool dsdn_follow_knows_publisher(struct dsdn_follow *f, const struct dsdn_header *header);

#endif
