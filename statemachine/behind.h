/* behind.h: a follower (follow.h) whose caller knows that it is far behind the primary.
 *
 * Most checkpoints of such a follower would be deleted within seconds, and their bytes would grow with the
 * square of the log.  So it skips them until the log has grown by eight times the state, except those with
 * a declared root that will be the newest at the head.  It still computes every declared root that it would
 * have, so that they are compared as ever.
 *
 * Nobody waits for its batches either, so it syncs by their bytes alone, and not by their number.
 *
 * Nothing is lost by a wrong guess: a skipped checkpoint can be written later, by a replay from the one
 * before.  None of this changes which batches count, or the state that they lead to. */
#ifndef DSDN_STATEMACHINE_BEHIND_H
#define DSDN_STATEMACHINE_BEHIND_H

#include "statemachine/follow.h"

/* The primary has reached `head`.  From now on, on_replay is called for each batch while a state of the past
 * is rebuilt, which may take minutes; it may be NULL.  A switch to a checkpoint forgets both. */
void dsdn_follow_fall_behind(struct dsdn_follow *f, uint64_t head, void (*on_replay)(void));
bool dsdn_follow_is_far_behind(const struct dsdn_follow *f);

/* It is far behind no longer.  With the option `attests` it writes the skipped checkpoints from the newest
 * settled one on.  A failure to write them is an ALARM. */
int dsdn_follow_draw_near(struct dsdn_follow *f, struct dsdn_error *error);

/* A restart at the head will read no height below this one again.  0: that is not known. */
uint64_t dsdn_follow_needed_from(const struct dsdn_follow *f);

/* The root after batch `sequence`, if that checkpoint is among the last few that were skipped. */
bool dsdn_follow_skipped_root(const struct dsdn_follow *f, uint64_t sequence, uint8_t root[32]);

/* Writes the checkpoint after an applied batch into the log's directory, where it stays at least until the
 * next batch is settled.  It takes the memory of a second state.  `applied` may call it. */
int dsdn_follow_write_skipped(struct dsdn_follow *f, uint64_t sequence, struct dsdn_error *error);

#endif
