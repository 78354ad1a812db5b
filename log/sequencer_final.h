/* sequencer_final.h: what a follower asks a sequencer to find batches that are final before they are settled
 * (statemachine/final.h). */
#ifndef DSDN_LOG_SEQUENCER_FINAL_H
#define DSDN_LOG_SEQUENCER_FINAL_H

#include "log/sequencer.h"

/* Whether this applied batch has the first valid position among the children of its parent, whatever is read
 * later.  Only a quorum's certificate, or the loss of its parent, can then displace it. */
bool dsdn_sequencer_is_first(const struct dsdn_sequencer *s, uint64_t sequence);

/* The header and the signature of an applied batch that is not settled, for dsdn_sequencer_restore. */
struct dsdn_view dsdn_sequencer_header(const struct dsdn_sequencer *s, uint64_t sequence);

/* What it knows beside the applied batches. */
struct dsdn_sequencer_others {
    uint64_t height;  /* the lowest of the primary with another candidate or a mark; or DSDN_HEIGHT_NONE */
    uint64_t invalid; /* the lowest sequence with a candidate that the state has refused; UINT64_MAX: none */
};

struct dsdn_sequencer_others dsdn_sequencer_others(const struct dsdn_sequencer *s);

#endif
