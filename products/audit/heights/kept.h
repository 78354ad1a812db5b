/* kept.h: a follower that stays open between the looks of --follow.
 *
 * A follower that is opened starts at its last final batch, so each look would download and verify the whole
 * fork window again.  Keeping it is only a short cut: after anything unusual it is closed, and the next look
 * opens the directory as a new command would. */
#ifndef DSDN_AUDIT_HEIGHTS_KEPT_H
#define DSDN_AUDIT_HEIGHTS_KEPT_H

#include "log/store/system/suspend.h"
#include "statemachine/follow.h"

/* Zeroed: none is kept. */
struct kept_follower {
    struct dsdn_follow *follow; /* it has no callbacks */
    uint8_t genesis[32];
    struct store_suspension suspension; /* other commands may use the directory between two looks */
};

/* Takes the follower of `dir`, and keeps or closes it. */
void kept_put(struct kept_follower *k, struct dsdn_follow *follow, const char *dir,
              const uint8_t genesis[32]);

/* Gives it to the caller.  NULL: there is none, another command has used the directory, or the source has
 * another genesis or ends at a height `last` that the follower has passed. */
struct dsdn_follow *kept_take(struct kept_follower *k, const char *dir, const uint8_t genesis[32],
                              uint64_t last);

void kept_close(struct kept_follower *k);

#endif
