/* owned_height.h: reading ahead without a copy of each blob. */
#ifndef DSDN_STATEMACHINE_FOLLOW_OWNED_HEIGHT_H
#define DSDN_STATEMACHINE_FOLLOW_OWNED_HEIGHT_H

#include "statemachine/follow.h"

/* dsdn_follow_ahead for a height that points only into `memory`, which the follower frees in any case.  If
 * that is NULL, the height is copied. */
bool dsdn_follow_ahead_owned(struct dsdn_follow *f, const struct dsdn_da_height *height, void *memory);

#endif
