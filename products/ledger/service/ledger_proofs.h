/* ledger_proofs.h: a ledger's history outlives what Celestia keeps.
 *
 * The sequencer's follower keeps the proof of every height in DATA/proofs, as a peer does, and days.c makes
 * DATA/days of them.  Its URL is that folder of days, followed by the heights after the last day. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_PROOFS_H
#define DSDN_LEDGER_SERVICE_LEDGER_PROOFS_H

#include "net/server/server.h"

struct ledger;

/* Whether the request's path is a name that a folder of days can have. */
bool ledger_asks_for_days(void *self, const struct dsdn_request *r);
void ledger_serve_days(void *self, struct dsdn_request *r);
void ledger_serve_step(void *self, struct dsdn_request *r);
void ledger_serve_proofs(void *self, struct dsdn_request *r);

#endif
