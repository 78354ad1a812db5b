/* final.h: batches that nothing can displace any more, and restarts that begin there
 * (docs/explanation/fork-choice.md).
 *
 * A batch is *settled* when its fork window has closed.  Signers, audits and the evidence of double
 * signatures go by that. Within the window, only a quorum's certificate can displace the first valid batch.
 * So a batch is *final* earlier if its parent is final, the parent's state has no quorum, and every earlier
 * position has been read with no mark left.
 *
 * A follower usually restarts at the settled point, and judges the whole window again.  An owner can save a
 * later *restart point*: a final checkpoint, together with what fork choice knows of the batches between the
 * two, in DIR/final.  Those batches are then neither read nor reported again, so the owner must have stored
 * what it derives from them.  They stay candidates until they are settled, and a rival still yields evidence.
 * A follower that cannot use the file starts at the settled point. */
#ifndef DSDN_STATEMACHINE_FINAL_H
#define DSDN_STATEMACHINE_FINAL_H

#include "statemachine/follow.h"

/* The batches below this one are final.  It is at least dsdn_follow_settled, and never falls. */
uint64_t dsdn_follow_final(const struct dsdn_follow *f);

/* Has a checkpoint written whenever the log has grown by so many bytes, and by the size of the last
 * checkpoint.  That limits the work after a restart point.  It has no effect while the state has a quorum. */
void dsdn_follow_checkpoint_for_restarts(struct dsdn_follow *f, uint64_t bytes);

/* The number of batches in the newest final checkpoint that has at most `limit` of them; 0: there is none. */
uint64_t dsdn_follow_restart_point(const struct dsdn_follow *f, uint64_t limit);

/* Syncs, and saves that point, unless it is settled or saved already.  While an invalid batch is not settled,
 * an earlier point is saved. */
int dsdn_follow_save_restart_point(struct dsdn_follow *f, uint64_t limit, struct dsdn_error *error);

/* Why DIR/final could not be read when the follower was opened; NULL: it was intact or missing.  Its owner
 * warns. */
const struct dsdn_error *dsdn_follow_restart_point_damage(const struct dsdn_follow *f);

/* The lowest height of the primary at which this batch of the log was seen; 0: that is not known. */
uint64_t dsdn_follow_included_height(struct dsdn_follow *f, uint64_t sequence);

/* Whether the key is the sequencer's in the settled state or a later one. */
bool dsdn_follow_had_sequencer(const struct dsdn_follow *f, const uint8_t key[32]);

#endif
