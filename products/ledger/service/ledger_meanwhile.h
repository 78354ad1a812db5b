/* ledger_meanwhile.h: keeps a ledger's requests served while a tick has much to do.
 *
 * A tick reads blocks and makes batches on the loop's thread.  It lets requests in at two kinds of places:
 *
 * - A pause serves the requests that wait.  Work that can be cut into slices pauses between them.
 * - A hand-over runs a step on another thread, and serves requests until it has ended.  It is for steps that
 * only read the rows: roots, checkpoints, invariants and the stream's messages; and for a standby's check of
 * signatures.
 *
 * In both, the tick stands still, so the state is the one after a whole batch, and it does not change.  A
 * request may read it and add to the pool.  The order of a tick's own steps is the same as without them, and
 * there is no lock. A second thread for the whole follower would need a third copy of the state for requests
 * to read.
 *
 * Neither happens for small amounts of work, before the first current state, after a failure, or in a tick
 * that has seen a rollback.  Requests then see the tick as one step. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_MEANWHILE_H
#define DSDN_LEDGER_SERVICE_LEDGER_MEANWHILE_H

#include "services/sequencer/sequencer.h"

struct ledger;

enum {
    LEDGER_SLICE_BYTES = 64 << 10, /* of transactions; any stage takes a few milliseconds for them */
    LEDGER_SLICE_ROWS = 8192       /* the same for rows that are hashed or checked */
};

struct ledger_meanwhile {
    size_t bytes;     /* that this tick has handled since its last pause */
    bool is_long;     /* this tick has served requests */
    bool is_serving;  /* within a pause or a hand-over */
    bool wants_root;  /* a request waits for one */
    bool has_no_root; /* the last attempt has failed */
};

/* Tells the follower of this module.  The log must be open. */
void ledger_meanwhile_open(struct ledger *l);
/* Ends a tick, and computes the root if a request waits for it. */
void ledger_meanwhile_turn(struct ledger *l);

/* Counts so many bytes of transactions as handled, and pauses if that completes a slice. */
void ledger_pause(void *self, size_t bytes);
/* Pauses between two stages of a tick, if that tick has paused before. */
void ledger_pause_again(struct ledger *l);
/* Returns when step(argument) has ended.  The step must not change anything that a request reads. */
void ledger_hand_over(struct ledger *l, void (*step)(void *argument), void *argument);
/* The same if the state is large, and otherwise a plain call. */
void ledger_hand_over_scan(void *self, void (*step)(void *argument), void *argument);

/* For a request that needs the state's root.  True: its handler is called again when that takes little time.
 */
bool ledger_waits_for_root(struct ledger *l, struct dsdn_request *r);

#endif
