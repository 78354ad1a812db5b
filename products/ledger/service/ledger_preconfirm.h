/* ledger_preconfirm.h: when a ledger's sequencer gives preconfirmations (docs/reference/ledger-api.md).
 *
 * Each turn of the loop has two steps:
 *
 * 1. What has arrived *runs* in the open batch (sinks/publish/open_batch.h), and becomes one record of the
 *    journal.  That is sent to the standby at once, so that both hosts sync at the same time.
 * 2. The journal is synced, and the groups that the standby has too are *released*: they are signed, and
 *    their requests are answered.
 *
 * The loop never waits for the standby, so its acknowledgement releases a group in a later turn.  A turn
 * whose transactions are all in the journal does not sync the pool as well, which is then synced only once a
 * second.  After a crash, the publisher puts them back into it.
 *
 * A read of the preconfirmed state must show nothing that could still be lost.  It therefore waits until all
 * that has run is released, and meanwhile nothing more runs.
 *
 * A ledger has the journal only with --preconfirm-alone, with a link to a standby, or if the file is left
 * from such a time.  Without it, none of this does anything. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_PRECONFIRM_H
#define DSDN_LEDGER_SERVICE_LEDGER_PRECONFIRM_H

#include "net/lines.h"
#include "net/server/server.h"
#include "sinks/publish/open_batch.h"

struct ledger;

struct ledger_preconfirm {
    struct dsdn_batch_journal *journal; /* NULL, as is the next: it is not used */
    struct dsdn_preconfirmer *preconfirmer;
    uint64_t sent;              /* the journal's end when the standby was last told */
    uint64_t released;          /* the records up to this number are durable on both hosts */
    struct dsdn_buffer readers; /* the requests that wait for that */
    uint64_t pool_synced_ms;    /* by clock_ticks */
    const char *told_reason;    /* in the log output; empty: they are given */
    uint64_t told_ms;           /* by clock_ticks; 0: nothing was told yet */
    uint64_t told_lapsed;
};

/* Opens the journal if it is needed.  The publisher must exist. */
int ledger_preconfirm_open(struct ledger *l, struct dsdn_error *error);
/* After the publisher has been freed. */
void ledger_preconfirm_close(struct ledger_preconfirm *p);

/* Opens or creates the journal, unless it is open.  The publisher must exist, and not have been stepped. */
int ledger_journal_open(struct ledger *l, struct dsdn_error *error);
/* NULL: it is not open. */
struct dsdn_batch_journal *ledger_journal(const struct ledger *l);

/* The code of the reason why none are given now; NULL: they are. */
const char *ledger_no_preconfirmations(const struct ledger *l);

/* The two steps of a turn.  They may run within a pause or a hand-over.  A failure ends the next tick. */
void ledger_preconfirm_run(struct ledger *l);
void ledger_preconfirm_release(struct ledger *l);
/* Whether all that the pool has accepted is durable in the journal. */
bool ledger_preconfirm_covers_pool(const struct ledger *l);
/* Whether a record up to this number waits only for the standby. */
bool ledger_preconfirm_awaits(const struct ledger *l, uint64_t record);
/* For each batch of the log, and at each tick. */
void ledger_preconfirm_applied(struct ledger *l, const struct dsdn_prepared *batch);
int ledger_preconfirm_tick(struct ledger *l, struct dsdn_error *error);

/* Whether the transaction has a preconfirmation, or is about to get one. */
bool ledger_preconfirm_holds(const struct ledger *l, const uint8_t id[32]);
/* False: it has none yet.  `out` may be NULL. */
bool ledger_preconfirmation(const struct ledger *l, const uint8_t id[32], struct dsdn_preconfirmation *out);

/* A nonce that none of the key's transactions on their way to Celestia exceeds. */
uint64_t ledger_pending_nonce(const struct ledger *l, const uint8_t author[32]);

/* For a request that reads the preconfirmed state.  True: its handler is called again later. */
bool ledger_waits_for_release(struct ledger *l, struct dsdn_request *r);
/* That state, if it can be read now; otherwise NULL. */
struct dsdn_engine *ledger_preconfirmed_engine(const struct ledger *l);

void ledger_preconfirm_status(const struct ledger *l, struct dsdn_text *t);
void ledger_preconfirm_metrics(const struct ledger *l, struct dsdn_text *t);

#endif
