/* transaction.h: one signed transaction by itself, as a user submits it.
 *
 * Begin it in an empty builder with dsdn_batch_builder_begin, add its events, and then sign it here. */
#ifndef DSDN_LOG_TRANSACTION_H
#define DSDN_LOG_TRANSACTION_H

#include "log/batch.h"

/* Ends the open transaction with its author's signature.  *transaction is valid until the next call on the
 * builder. USAGE: the builder has other transactions, this one has no event, or the key is not its author's.
 * If an external signer fails, this returns its error, and the transaction stays open. */
int dsdn_transaction_sign(struct dsdn_batch_builder *b, const uint8_t genesis[32],
                          const struct dsdn_sign_key *key, struct dsdn_view *transaction,
                          struct dsdn_error *error);

#endif
