/* space_quote.h: what a write to a new bucket comes to (space_funds.c). */
#ifndef DSDN_CLIENT_SPACE_QUOTE_H
#define DSDN_CLIENT_SPACE_QUOTE_H

#include "products/storage/client/buckets/space.h"
#include "client/money/quote.h"

/* client_space_quote estimates so many bytes in so many files, and fills in put->copies.  Its chunks are packs, and the space pays the
 * rent.  USAGE: `put` has an option that buckets do not take. */
int client_space_quote(const struct client_space *s, uint64_t bytes, uint64_t files, struct dsdn_put_options *put, struct quote *q,
                       struct dsdn_error *error);

#endif
