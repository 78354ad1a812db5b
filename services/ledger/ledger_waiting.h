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
 * Those who wait longer get a pass at most twenty times a second. */
#ifndef DSDN_SERVICES_LEDGER_LEDGER_WAITING_H
#define DSDN_SERVICES_LEDGER_LEDGER_WAITING_H

#include "net/server.h"

struct ledger;

/* Whatever can change the answer for a waiter, apart from the time. */
struct waiting_facts {
    uint64_t next, included, final, rollbacks;
    bool is_indexed, takes_bundles, is_stale;
};

struct ledger_waiting {
    struct waiting_request *open; /* the responses that can be joined */
    uint32_t open_cnt;
    size_t waiter_cnt;          /* of all requests */
    struct waiting_facts facts; /* when they were last woken */
};

void ledger_serve_transactions(void *self, struct dsdn_request *r);
void ledger_waiting_turn(struct ledger *l);
/* More preconfirmations have been released. */
void ledger_waiting_preconfirmed(struct ledger *l);

#endif
