/* ledger_stamp.h: whose state an answer comes from, and how new it is (docs/reference/ledger-api.md).
 *
 * Every answer has the stamp in a header, answers about the state also in their body, and a stream in its
 * heartbeats.  A server that is cut off still answers; the stamp says so, and the client decides. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_STAMP_H
#define DSDN_LEDGER_SERVICE_LEDGER_STAMP_H

#include "net/server/server.h"

struct ledger;
struct dsdn_engine;

enum { LEDGER_STAMP_MAX = 640 }; /* bytes of JSON */

/* Why the log may have batches that this server does not know; NULL: it is current. */
const char *ledger_staleness(const struct ledger *l);

/* Writes its members into an open object, for an answer from Celestia's state. */
void ledger_write_stamp(const struct ledger *l, struct dsdn_text *t);
/* The same for one from this preconfirmed state, unless that is NULL. */
void ledger_write_stamp_of(const struct ledger *l, const struct dsdn_engine *preconfirmed,
                           struct dsdn_text *t);

/* The handler of all routes for clients.  It adds the header, and calls the handler of the route's page. */
void ledger_serve_stamped(void *self, struct dsdn_request *r);

/* The member `now_ms`. */
uint64_t ledger_now_ms(const struct ledger *l);

#endif
