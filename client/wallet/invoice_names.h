/* invoice_names.h: what only the owner's key can add to an invoice.  No amount depends on it.  Call these
 * within a call. */
#ifndef DSDN_CLIENT_WALLET_INVOICE_NAMES_H
#define DSDN_CLIENT_WALLET_INVOICE_NAMES_H

#include "client/agent.h"
#include "views/statement.h"

/* Labels the parts that are spaces or servers, and names their buckets.  The names are stored in the buckets,
 * so it warns of those that it cannot read.  INTERRUPTED. */
int wallet_name_parts(struct dsdn *a, struct statement *invoice, struct dsdn_error *error);

/* Tells where to find what the invoice lacks about the key's spaces. */
void wallet_point_to_spaces(const struct dsdn *a, const struct statement *invoice);

#endif
