/* retention.h: a follower that deletes old history (docs/reference/data-directories.md, "Retention").
 *
 * Once per retention period a checkpoint becomes a cut point: it is kept, and the next batch starts a segment.  When a
 * checkpoint that is a whole period newer is final, everything before the cut point is deleted.  So the log holds one to
 * two periods, and always starts at a checkpoint.  Nothing about this is stored: cut points are found again from the
 * names of segments and checkpoints. */
#ifndef DSDN_STATEMACHINE_RETENTION_H
#define DSDN_STATEMACHINE_RETENTION_H

#include "statemachine/follow.h"

struct dsdn_retention {
    uint64_t period_ms; /* of log time; 0: keep everything */
    /* The ordinal of the oldest event that is still needed in this state, or UINT64_MAX; may be NULL. */
    uint64_t (*oldest_needed)(const struct dsdn_state *state);
    /* The sequence of the oldest batch that a reader of the log still needs now, or UINT64_MAX; may be NULL. */
    uint64_t (*oldest_unread)(const void *self);
    const void *self;
};

/* dsdn_follow_retain is called before the first height is fed.  USAGE unless the follower was opened with `advance`,
 * without which it would not trust its first checkpoint after losing the index. */
int dsdn_follow_retain(struct dsdn_follow *f, struct dsdn_retention retention, struct dsdn_error *error);

/* dsdn_follow_trim deletes what has expired; call it after dsdn_follow_sync.  It first restores the cut point's
 * checkpoint as a test; if that fails, nothing is deleted and there is an ALARM.  Errors are those of dsdn_follow_sync. */
int dsdn_follow_trim(struct dsdn_follow *f, struct dsdn_error *error);

#endif
