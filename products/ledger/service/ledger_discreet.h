/* ledger_discreet.h: keeps a private ledger's rules and rows out of its hosts' messages.
 *
 * Log output is shipped to people and services that may not read the ledger.  So a text that could quote a
 * name, a row or a panic goes to DATA/withheld.log, beside the plain rows, and a general sentence takes its
 * place.  Errors arise all over the engine, so their messages are withheld unless their code is known to
 * concern only files, options or Celestia.
 *
 * For a public ledger, nothing here changes anything.  Only the loop's thread may call these. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_DISCREET_H
#define DSDN_LEDGER_SERVICE_LEDGER_DISCREET_H

#include "log/error.h"

struct ledger;

/* Returns the text to show: `detail`, or `general` and where the detail is.  It lasts until the next call. */
const char *ledger_discreet(const struct ledger *l, const char *general, const char *detail);

/* A member of its struct service.  It may replace the message, and keeps the code and the location. */
void ledger_withhold(const void *self, struct dsdn_error *why);

#endif
