/* ledger_hurry.h: decides whether the next batch is made at once, because the last one has left deadlines
 * due.
 *
 * This is the sequencer's policy, and no rule of the log.  A *run* is a row of batches that all leave some.
 * A job in pieces and a deadline that schedules itself for ever look the same, and each batch costs a fee.
 * So the sequencer hurries for a *stretch* of 64 batches.  It then counts the overdue deadlines, and hurries
 * for another stretch only if they have become fewer, by at least one a batch.  Counting once a stretch keeps
 * a long run cheap.  New rules begin a new run.
 *
 * Strangers can cause deadlines, so hurried batches count towards the daily cost (ledger_pool.h). */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_HURRY_H
#define DSDN_LEDGER_SERVICE_LEDGER_HURRY_H

#include "statemachine/state.h"

enum { LEDGER_HURRY_STRETCH = 64 };

/* Zeroed at first. */
struct ledger_hurry {
    uint64_t next, version; /* of the state that was judged last */
    uint64_t stretch_end;   /* the sequence at which to count again; 0: there is no run */
    uint32_t overdue_cnt;   /* when the stretch began */
    bool is_wanted;
};

/* Whether the batch after this state should be made at once.  Asking again for a state costs nothing. */
bool ledger_hurry_wanted(struct ledger_hurry *h, const struct dsdn_state *s);

#endif
