/* receipts.h: what became of the receipts of a span: `--receipts`.  Whatever the state says at the end is counted there anew, so
 * that the sums can be compared. */
#ifndef DSDN_AUDIT_RECEIPTS_H
#define DSDN_AUDIT_RECEIPTS_H

#include "log/json.h"
#include "statemachine/engine.h"

struct receipts;

/* receipts_begin watches an engine of the network from the state on that it has now.  NULL: no memory. */
struct receipts *receipts_begin(struct dsdn_engine *e);
void receipts_free(struct receipts *r);

/* receipts_batch takes in a batch that was just applied. */
int receipts_batch(struct receipts *r, const struct dsdn_prepared *p, struct dsdn_error *error);

/* The member "receipts" of an open object; and lines for people. */
void receipts_json(const struct receipts *r, struct dsdn_text *t);
void receipts_lines(const struct receipts *r, struct dsdn_text *t);

#endif
