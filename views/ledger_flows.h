/* ledger_flows.h: where the value of a ledger went, for the report: the total of each balance, and the sums
 * that moved between them.  Its size does not depend on the log. */
#ifndef DSDN_VIEWS_LEDGER_FLOWS_H
#define DSDN_VIEWS_LEDGER_FLOWS_H

#include "log/json.h"
#include "statemachine/engine.h"

struct ledger_flows;

/* Adds the batch that the engine has just applied.  *flows is NULL at first, and stays so while the catalogue
 * has no bookkeeping; the caller frees it with free().  NO_MEMORY. */
int ledger_flows_batch(struct ledger_flows **flows, const struct dsdn_engine *e, struct dsdn_error *error);

/* Writes the member "books" of an open object. */
void ledger_flows_member(const struct ledger_flows *f, struct dsdn_text *t);

#endif
