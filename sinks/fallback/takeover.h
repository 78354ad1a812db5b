/* takeover.h: the batch that puts another authority in the place of a lost one.  It has no publisher: the
 * quorum's certificate speaks for it (protocol.md, section 9). */
#ifndef DSDN_SINKS_FALLBACK_TAKEOVER_H
#define DSDN_SINKS_FALLBACK_TAKEOVER_H

#include "log/batch.h"
#include "statemachine/follow.h"

/* dsdn_takeover_make makes it as the next batch of this follower's log.  It is the builder's, until that is used
 * again.  Log and key decide every byte, with the time and da_origin of the batch before: a validator signs one
 * takeover for a sequence, so all who are asked, whenever and by whom, have to be shown the same.
 * AGAIN: it would be the first batch, and no height of the primary is read. */
int dsdn_takeover_make(struct dsdn_follow *follow, const uint8_t genesis[32], const uint8_t authority[32],
                       struct dsdn_batch_builder *builder, struct dsdn_view *batch, struct dsdn_error *error);

#endif
