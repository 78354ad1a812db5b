/* flows.h: where the tokens of a DSDN log went, for the report: the supply by pot, the sum for each reason,
 * and the accounts that sent and received most.  It needs 64 bytes for each account.  The size of the JSON
 * does not depend on the log. */
#ifndef DSDN_VIEWS_FLOWS_H
#define DSDN_VIEWS_FLOWS_H

#include "log/json.h"
#include "roles/amount.h"
#include "statemachine/engine.h"

struct flows;

/* Starts at the engine's present state, and makes it record movements.  NULL: no memory. */
struct flows *flows_begin(struct dsdn_engine *e);
void flows_free(struct flows *f);

/* Adds the batch that the same engine has just applied.  NO_MEMORY. */
int flows_batch(struct flows *f, const struct dsdn_engine *e, struct dsdn_error *error);

/* Writes the member "tokens" of an open object, unless the network has none. */
void flows_member(const struct flows *f, struct dsdn_text *t);

/* Writes a member with a decimal string. */
void flows_put_units(struct dsdn_text *t, const char *name, dsdn_u128 units);

#endif
