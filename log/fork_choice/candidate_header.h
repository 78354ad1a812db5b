/* candidate_header.h: a signed header that fork choice has verified already. */
#ifndef DSDN_LOG_FORK_CHOICE_CANDIDATE_HEADER_H
#define DSDN_LOG_FORK_CHOICE_CANDIDATE_HEADER_H

#include "log/sequencer.h"

/* The header and signature of a candidate, until the next call on the sequencer.  NULL: none has this hash.
 */
const uint8_t *dsdn_sequencer_candidate_header(const struct dsdn_sequencer *s, const uint8_t hash[32]);

#endif
