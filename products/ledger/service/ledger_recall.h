/* ledger_recall.h: after a start, a sequencer takes back what its standby's journal has, before it signs.
 *
 * A process cannot tell whether its data directory is the newest.  It may come from a snapshot, and then lack
 * batches and preconfirmations that still bind the key.  The standby has those.  So every sequencer begins
 * with a *recall*, which is a link (ledger_link.h) with the directions swapped.  The standby sends its
 * records, and then a mark with the number of batches that are final in its log.  The sequencer adds the
 * records to its journal, and reads the log that far.  Its publisher then goes on as after a crash.
 *
 * The standby answers in any stance, and before it has read the log.  If it is silent for ten seconds, the
 * sequencer goes on with what it has, or the standby would be a second host that must never fail. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_RECALL_H
#define DSDN_LEDGER_SERVICE_LEDGER_RECALL_H

#include "log/error.h"
#include "products/ledger/service/ledger_link.h"

struct ledger;

enum ledger_recall_phase {
    LEDGER_RECALL_NEW,
    LEDGER_RECALL_ASKING,
    LEDGER_RECALL_READING,
    LEDGER_RECALL_OVER
};

/* Times are by clock_ticks. */
struct ledger_recall {
    enum ledger_recall_phase phase;
    struct ledger_link link;
    uint64_t dial_ms, turn_ms, silence_ms;
    char trouble[128]; /* why the last link ended */
    uint64_t adopted;  /* records */
    uint64_t final;    /* the standby's mark */
    /* The newest batch of the standby that was passed over, and its hash if it is closed. */
    bool has_skipped;
    uint64_t skipped;
    uint8_t skipped_hash[32];
};

/* For the publisher, when it is about to sign: whether it must wait.  The first call begins the recall. */
bool ledger_recall_is_pending(void *self);
void ledger_recall_turn(struct ledger *l);

/* The standby's end.  It queues the records above *sent as far as the link takes them, and returns whether
 * the mark has followed. */
bool ledger_recall_answer(struct ledger *l, struct ledger_link *link, uint64_t *sent);

#endif
