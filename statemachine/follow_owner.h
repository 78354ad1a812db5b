/* follow_owner.h: what a follower asks of an owner that also signs batches and serves requests.  None of it
 * changes which batches count, or the state that they lead to. */
#ifndef DSDN_STATEMACHINE_FOLLOW_OWNER_H
#define DSDN_STATEMACHINE_FOLLOW_OWNER_H

#include "statemachine/follow.h"

struct dsdn_follow_owner {
    /* Whether the owner has made the batch with this hash, and has verified the signatures of its pool
     * bundles.  The follower still checks the batch's own signature, its body hash and its other bundles. */
    bool (*has_verified)(void *self, uint64_t sequence, const uint8_t hash[32]);
    /* Called before a blob of so many bytes is taken, and before its batch is applied.  The owner may read
     * the state and the follower's status. */
    void (*pause)(void *self, size_t bytes);
    /* Runs step(argument), on any thread, and returns when it has ended.  The step reads the rows and updates
     * their trees.  Meanwhile the owner may do what it may in a pause, except ask for a root or a proof. */
    void (*hand_over)(void *self, void (*step)(void *argument), void *argument);
    /* The same for a step that verifies the signatures of a large batch, and reads no rows. */
    void (*hand_over_signatures)(void *self, void (*step)(void *argument), void *argument);
};

/* `owner` outlives the follower.  A switch to a checkpoint forgets it. */
void dsdn_follow_set_owner(struct dsdn_follow *f, const struct dsdn_follow_owner *owner, void *self);

#endif
