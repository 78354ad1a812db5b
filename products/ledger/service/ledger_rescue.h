/* ledger_rescue.h: what a standby posts.  It signs nothing here, so it needs no takeover.
 *
 * Anybody can post a signed batch.  The standby does so when the log's next batch is *overdue*: it has been
 * signed, and its parent has been in the log, for a few blocks.  A healthy sequencer needs one or two, so no
 * fee is paid twice.  If the sequencer's copy lands after all, the standby waits one block longer from then
 * on, and slowly forgets that.
 *
 * Each submission also has a *probe*, a small blob of this host's own that readers ignore.  The batches in a
 * block could be the sequencer's copies, but the probe proves that this host can post.  A takeover cannot be
 * undone, so an automatic one needs that proof first (ledger_takeover.h). */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_RESCUE_H
#define DSDN_LEDGER_SERVICE_LEDGER_RESCUE_H

#include "log/batch.h"
#include "log/da.h"

struct ledger;

struct ledger_rescue {
    /* The closed batch that the log needs next. */
    struct {
        uint8_t hash[32];
        uint64_t since_height, since_ms; /* the second is by clock_ticks */
        bool has_failed;                 /* this host has tried in vain to post it */
        bool has_landed;                 /* if it is still not in the log, it is invalid */
    } next;

    /* The newest submission. */
    struct {
        bool is_open;
        uint64_t height;                  /* where it landed; 0: nowhere yet */
        uint64_t end;                     /* behind its last batch; 0: it had no overdue one */
        uint8_t hash[32], commitment[32]; /* of its first batch */
        uint32_t copies;                  /* of that on Celestia since it was posted */
        bool was_repeated;                /* an earlier attempt had failed */
        bool has_entered;                 /* the log has its first batch, and none that others have posted */
    } last;

    uint64_t read_to;      /* heights are sometimes read again */
    uint32_t extra_blocks; /* of patience ... */
    uint64_t extra_height; /* ... since this height */
    bool has_proof;        /* a submission has landed since a proof was asked for */
};

/* Call them for each height after the submitter, and for each batch of the log. */
void ledger_rescue_saw(struct ledger *l, const struct dsdn_da_height *height);
void ledger_rescue_applied(struct ledger_rescue *r, const struct dsdn_batch *batch);

/* Begins a submission if one is due.  With `wants_proof`, one is due until `has_proof` is set. */
int ledger_rescue_turn(struct ledger *l, bool wants_proof, struct dsdn_error *error);

/* Whether this host has brought a batch into the log that the sequencer could not post. */
bool ledger_rescue_has_stood_in(const struct ledger *l);

#endif
