/* ledger_doors.h: who may use a ledger's routes.
 *
 * With --api-token-file, which a private ledger requires, the server refuses every request without one of the
 * file's tokens.  Only the routes that routes.c marks `without_token` are exempt.  The file is read again
 * when it changes, so a token is withdrawn by deleting its line; that also ends its streams.  If the changed
 * file stays unusable, no token counts: its owner may have meant to withdraw the last one. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_DOORS_H
#define DSDN_LEDGER_SERVICE_LEDGER_DOORS_H

#include "net/server/api_token.h"
#include "net/lines.h"
#include "net/server/server.h"

struct ledger;

struct ledger_doors {
    struct api_tokens tokens;
    uint64_t stamp[3];   /* of the file when it was last read with success */
    uint64_t checked_ms; /* by clock_ticks */
    bool has_failed;     /* the last attempt to read it */
    struct dsdn_trouble trouble;
};

bool ledger_is_private(const struct ledger *l);

/* It needs the genesis. */
int ledger_doors_open(struct ledger *l, struct dsdn_error *error);
void ledger_doors_turn(struct ledger *l);

/* A member of its struct service. */
bool ledger_authorizes(void *self, const struct dsdn_request *r);

/* GET /ready.  A caller that is not authorized gets only the reason's code. */
void ledger_serve_ready(void *self, struct dsdn_request *r);

#endif
