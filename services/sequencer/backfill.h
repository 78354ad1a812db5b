/* backfill.h: --reconcile-parallel.  After an outage, further groups of certified batches are submitted to
 * Celestia together with the sequencer's own submission, each in a transaction of its own.  They may land
 * in any order: a certified batch counts however late it is included, and takes effect after its parent.
 *
 * These submissions are not recorded on disk.  After a crash a group may be posted twice, which costs its fee
 * and nothing else. */
#ifndef DSDN_SERVICES_SEQUENCER_BACKFILL_H
#define DSDN_SERVICES_SEQUENCER_BACKFILL_H

#include "adapters/submit.h"

enum { BACKFILL_LANES = 3 };

struct sequencer;

struct backfill {
    struct backfill_lane {
        struct dsdn_submitter *submitter; /* NULL without the option */
        uint64_t from;
        uint32_t cnt; /* batches of the open submission; 0: none is open */
    } lanes[BACKFILL_LANES];
    uint64_t landed_end; /* the sequence after the highest batch that a lane got included */
};

/* `options` are those of the sequencer's own submitter. */
int backfill_open(struct sequencer *seq, struct dsdn_submitter_options options, struct dsdn_error *error);
void backfill_close(struct backfill *b);

/* Returns whether a submission of the last round is still open. */
bool backfill_busy(const struct backfill *b);

/* Starts a round: the sequencer's own submission has taken the first `taken` pending batches. */
int backfill_post(struct sequencer *seq, uint32_t taken, struct dsdn_error *error);

/* Like dsdn_submitter_saw and dsdn_submitter_run, for all lanes. */
void backfill_saw(struct backfill *b, const struct dsdn_da_height *height);
int backfill_run(struct sequencer *seq, uint64_t head, struct dsdn_error *error);

/* Returns the fees of the sequencer's own submitter and of all lanes. */
struct dsdn_submitter_spent backfill_total_spent(const struct sequencer *seq);

#endif
