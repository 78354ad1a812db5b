/* rival.h: another program that signs with this authority's key.  It shows by a batch, in the log or in a
 * proof of two signatures, that was signed since this program runs, and not by it. */
#ifndef DSDN_SERVICES_SEQUENCER_RIVAL_H
#define DSDN_SERVICES_SEQUENCER_RIVAL_H

#include "services/host/health.h"
#include "statemachine/follow.h"

struct sequencer;

struct rival {
    uint64_t height; /* up to which the primary was read when its newest batch was seen */
    struct dsdn_trouble trouble;
};

/* rival_look judges what the follower tells. */
void rival_look(struct sequencer *seq, const struct dsdn_follow_event *e);

/* rival_turn: it is gone when the primary had 50 heights without a batch of it. */
void rival_turn(struct sequencer *seq);
void rival_health(const struct sequencer *seq, struct health *h);

#endif
