/* sequencer_digest.h: comparing two sequencers that read only the primary. */
#ifndef DSDN_LOG_SEQUENCER_DIGEST_H
#define DSDN_LOG_SEQUENCER_DIGEST_H

#include "log/sequencer.h"

/* Hashes the settled point, the head, and every candidate with all that is known of it.  Left out is what a
 * restart forgets too: at which heights unusable blobs were seen.  False: an action or a rescan is pending,
 * or there is no memory. */
bool dsdn_sequencer_digest(const struct dsdn_sequencer *s, uint8_t digest[32]);

#endif
