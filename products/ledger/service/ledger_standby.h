/* ledger_standby.h: the sequencer's end of the link to its standby (ledger_link.h), which --standby-address
 * turns on.
 *
 * The sequencer dials the key that the log names, and accepts no other.  A *round* sends the records of the
 * journal that this link has not carried yet, and then a mark.  The first rounds of a link therefore catch
 * the standby up, and each later one has a group of transactions or a closed batch.  An idle sequencer sends
 * empty rounds, which show that it could sign, and so it sends none while it cannot read Celestia.
 *
 * A batch goes to the standby before it goes to Celestia.  A sequencer that is restored from a backup would
 * otherwise find it in neither place while it is in a mempool, and sign another. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_STANDBY_H
#define DSDN_LEDGER_SERVICE_LEDGER_STANDBY_H

#include "log/json.h"
#include "net/lines.h"
#include "products/ledger/service/ledger_link.h"

struct ledger;

/* How far one link has come.  Numbers are those of records, and times are by clock_ticks. */
struct ledger_standby_progress {
    bool is_welcome;    /* the standby has spoken */
    bool has_caught_up; /* it has acknowledged `backlog` */
    uint64_t backlog;   /* of the first round that left nothing unsent; UINT64_MAX before that */
    uint64_t sent, acknowledged;
    uint64_t round_ms;   /* of the last round */
    uint64_t awaited;    /* a mark that is not acknowledged ... */
    uint64_t awaited_ms; /* ... since then; 0: there is none */
};

struct ledger_standby {
    struct identity *identity; /* NULL: there is no --standby-address */
    struct dialer *dialer;
    struct ledger_link link;
    uint8_t key[32]; /* that was dialled last */
    struct ledger_standby_progress progress;
    uint64_t dial_ms, backoff_ms;
    uint64_t held, held_ms; /* the journal's end when a submission became ready, and when; 0: none is */
    struct dsdn_trouble trouble;
};

int ledger_standby_open(struct ledger *l, struct dsdn_error *error);
void ledger_standby_close(struct ledger_standby *s);
void ledger_standby_turn(struct ledger *l);
/* Dials the standby that the log names.  A failure ends the link. */
void ledger_standby_dial(struct ledger *l, struct ledger_link *link, uint64_t epoch);

/* Sends the journal's new records at once, without waiting.  Call it before syncing them here, so that the
 * two syncs overlap. */
void ledger_standby_send(struct ledger *l);
/* False unless the standby that the log names has caught up, and answers promptly.  It has then synced all
 * records up to *number.  Acknowledgements arrive whenever the loop turns. */
bool ledger_standby_synced(const struct ledger *l, uint64_t *number);
/* Whether a submission must wait for the standby to have its batches.  That takes a second at most. */
bool ledger_standby_lacks_submission(void *self);

/* These describe the link at either end, if the options ask for one. */
void ledger_standby_status(const struct ledger *l, struct dsdn_text *t);
void ledger_standby_metrics(const struct ledger *l, struct dsdn_text *t);

#endif
