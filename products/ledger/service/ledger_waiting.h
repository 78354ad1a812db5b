/* ledger_waiting.h: POST /transactions, the request that can be repeated for ever
 * (docs/reference/ledger-api.md).
 *
 * The transactions go to the pool like those of POST /bundles.  Each then gets a line with its fate
 * (outcomes.h), at once if that is known, and otherwise when the log has decided.  Until then it is a
 * *waiter* of an open response.  A later request can hand its waiters to that response, so that a client
 * needs two connections however many calls it has.
 *
 * A response goes through its waiters whenever the log has moved, and makes the lines only as fast as the
 * client reads them.  So a slow client costs no more than its waiters, and one with many waiters does not
 * hold up the others.
 *
 * Preconfirmations come a thousand times a second, which is too often for that.  So a waiter that wants one
 * spends its first second in a short list of its own, and only that list is read after each release.
 * Those who wait longer get a pass at most twenty times a second.
 *
 * Requests that join one response may overlap.  Each names its predecessor, and is *held* until the pool has
 * judged that one.  If anything of it was left behind, the request is skipped as a whole, so no transaction
 * passes an earlier one of its key.  The response remembers only the last number.
 *
 * Anybody can wait, so priority keys have room of their own.  The other responses get in line for each step
 * of a pass, and a turn of the loop admits only a few of them. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_WAITING_H
#define DSDN_LEDGER_SERVICE_LEDGER_WAITING_H

#include "net/server/server.h"

struct ledger;

/* Whatever can change the answer for a waiter, apart from the time. */
struct waiting_facts {
    uint64_t next, included, final, rollbacks;
    bool is_indexed, takes_bundles, is_stale;
};

struct waiting_list {
    struct waiting_place *first, *last;
    uint32_t cnt;
};

struct ledger_waiting {
    struct waiting_list open;      /* the responses that can be joined */
    struct waiting_list in_line;   /* those of them that wait for a step */
    struct waiting_list lingering; /* requests that will have their preconfirmations in a moment */
    size_t waiter_cnt;             /* of all requests */
    struct waiting_facts facts;    /* when they were last woken */
};

void ledger_serve_transactions(void *self, struct dsdn_request *r);
void ledger_waiting_turn(struct ledger *l);
/* For each turn of the loop, also within a pause. */
void ledger_waiting_admit(struct ledger *l);
/* More preconfirmations have been released. */
void ledger_waiting_preconfirmed(struct ledger *l);

#endif
