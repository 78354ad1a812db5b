/* follow_guided.h: a follower whose caller keeps files of its own in step with the log directory.
 *
 * After a restart, nothing below the recorded final batch is read or reported again.  So this follower moves
 * that record only in dsdn_follow_commit, when the caller has saved what it learned from the events.  It does
 * not sync by itself either. */
#ifndef DSDN_STATEMACHINE_FOLLOW_GUIDED_H
#define DSDN_STATEMACHINE_FOLLOW_GUIDED_H

#include "statemachine/follow.h"

struct dsdn_follow_guide {
    const uint8_t *module; /* as for dsdn_follow_open_module; NULL: the rules are built in */
    /* May supply the state after the first `settled` batches of the log, which the follower then owns.  If it
     * returns NULL, the follower restores that state itself.  It gets the options' `self`, and may be called
     * twice. */
    struct dsdn_engine *(*restore)(void *self, struct dsdn_store *log, uint64_t settled,
                                   const struct dsdn_engine_options *options);
};

int dsdn_follow_open_guided(const struct dsdn_follow_options *options, const struct dsdn_follow_guide *guide,
                            struct dsdn_follow **out, struct dsdn_follow_report *report,
                            struct dsdn_error *error);

/* dsdn_follow_commit is dsdn_follow_sync, and also records the last final batch. */
int dsdn_follow_commit(struct dsdn_follow *f, struct dsdn_error *error);

#endif
