/* follow_digest.h: whether a follower that began at a checkpoint has become equal to one that began earlier.
 */
#ifndef DSDN_STATEMACHINE_FOLLOW_DIGEST_H
#define DSDN_STATEMACHINE_FOLLOW_DIGEST_H

#include "statemachine/follow.h"

/* Hashes the newest header and the state of fork choice (log/sequencer_digest.h), but not the rows.  Two
 * followers of the primary that once had the same state root, and now have the same digest, go on alike.
 * False: the follower has halted, or must read earlier heights again. */
bool dsdn_follow_digest(const struct dsdn_follow *f, uint8_t digest[32]);

#endif
