/* candidate_header.h: a signed header that fork choice has verified already. */
#ifndef DSDN_LOG_FORK_CHOICE_CANDIDATE_HEADER_H
#define DSDN_LOG_FORK_CHOICE_CANDIDATE_HEADER_H

#include "log/sequencer.h"

/* The hash of the candidate with this header and signature, until the next call on the sequencer.  NULL:
 * there is none. */
const uint8_t *dsdn_sequencer_candidate_hash(const struct dsdn_sequencer *s, uint64_t sequence,
                                             const uint8_t head[DSDN_BATCH_FIXED_LEN]);

/* The header of an applied batch that is not settled, for as long.  NULL: there is none. */
const uint8_t *dsdn_sequencer_applied_header(const struct dsdn_sequencer *s, uint64_t sequence);

#endif
