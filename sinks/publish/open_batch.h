/* open_batch.h: a ledger's publisher that runs transactions as they arrive, so that they can be preconfirmed.
 *
 *     open     Sequence, parent, time and origin are fixed.  Forced transactions and deadlines run.
 *     group    The pool's waiting transactions run, within the batch's limits and by the pool's shares.
 *     close    The sequencer's own bundle runs last, and the batch is signed and posted like any other.
 *
 * Each step is a record of the journal (batch_journal.h).  It runs on the publisher's own engine, which
 * pauses in between (statemachine/engine/pause.h), so nothing is copied or run twice.  While the owner gives
 * no preconfirmations, batches are made in one piece, as without a journal.  They are recorded too, because
 * a later open batch stands on them.
 *
 * The journal is a lock for the place of an open batch, as the signer's file is for a signed one.  Whatever
 * it has on the present parent is continued, until its origin is too old to count.  If another key wrote it,
 * that is a takeover: closed batches are verified and posted unchanged, and the open one gets only a new
 * publisher and epoch.  Nothing of another key's batch is preconfirmed by this one.
 *
 * A submission takes batches of one origin, and an open batch shares that of the batches which wait for one.
 * It therefore closes early when they are posted.  Otherwise it would pass their origin on for ever. */
#ifndef DSDN_SINKS_PUBLISH_OPEN_BATCH_H
#define DSDN_SINKS_PUBLISH_OPEN_BATCH_H

#include "sinks/publish/batch_journal.h"
#include "sinks/publish/preconfirmer.h"
#include "sinks/publish/publisher.h"

#define DSDN_POSTING_BEHIND_MS 30000u

/* All of this outlives the publisher.  The functions get dsdn_publisher_options.self. */
struct dsdn_open_batch_options {
    struct dsdn_batch_journal *journal; /* the owner syncs it */
    struct dsdn_preconfirmer *preconfirmer;
    /* Whether another copy of the journal may yet add to it, so that nothing can be signed.  May be NULL. */
    bool (*is_incomplete)(void *self);
    /* Whether preconfirmations are given now.  It must be false while there is an obstacle. */
    bool (*gives)(void *self);
    /* Whether the state must stay as it is for the moment, because somebody waits to read it. */
    bool (*holds_still)(void *self);
    /* Called before a part of a batch runs, and with NULL after it. */
    void (*watch)(struct dsdn_engine *e, struct dsdn_prepared *part);
    /* As dsdn_follow_origin. */
    bool (*origin)(void *self, uint64_t height, struct dsdn_origin *origin);
    /* Another key's batch in the journal is not valid, and is passed over. */
    void (*refused)(void *self, uint64_t sequence, const struct dsdn_error *why);
};

/* Call it after dsdn_publisher_set_ledger, and before the first step.  A step then fails with CATALOGUE if
 * this key's own groups no longer have the outcomes that they had. */
int dsdn_publisher_use_journal(struct dsdn_publisher *p, const struct dsdn_open_batch_options *options,
                               struct dsdn_error *error);

/* Between steps, runs what has arrived in the pool, and opens a batch for it if need be.  It never pauses,
 * closes no batch, and does not look at the follower's state.  `queue` is the follower's, or NULL if that has
 * holes.  Errors of a step. */
int dsdn_publisher_run(struct dsdn_publisher *p, const struct dsdn_direct_queue *queue, uint64_t now_ms,
                       struct dsdn_error *error);

/* The code of the reason why this publisher's batches must not be preconfirmed now, or NULL.  `log` is the
 * follower's state, and its batches below `final` are final. */
const char *dsdn_publisher_obstacle(const struct dsdn_publisher *p, const struct dsdn_state *log,
                                    uint64_t final);

/* The state after all that the journal has.  NULL within a step, and if there is none. */
struct dsdn_engine *dsdn_publisher_ahead(const struct dsdn_publisher *p);

#endif
