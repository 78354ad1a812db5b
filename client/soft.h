/* soft.h: finds a client's transactions in soft batches (docs/reference/soft-confirmation.md). */
#ifndef DSDN_CLIENT_SOFT_H
#define DSDN_CLIENT_SOFT_H

#include "views/client/transaction.h"

struct dsdn;

/* Zeroed at first. */
struct client_soft {
    bool suffices; /* a submission returns once it is soft, and then has no outcome */
    struct transaction_promise promise; /* of the last submission, if it returned that way */
};

/* client_soft_allow sets `suffices`.  USAGE: the home has not joined a peer network. */
int client_soft_allow(struct dsdn *a, struct dsdn_error *error);

/* client_soft_check looks for a submitted transaction, and sets a->soft.promise.  If it is found, its nonce is recorded in the home,
 * because the log does not show it to the next command yet. */
int client_soft_check(struct dsdn *a, struct dsdn_view bundle, struct dsdn_error *error);
/* client_soft_nonce is the highest nonce of our key that was recorded in that way; 0: none.
 * A call that writes removes the record once the log has reached it. */
uint64_t client_soft_nonce(const struct dsdn *a);

/* client_soft_search gives the peers a moment to send their promises, and opens *tx if a soft batch has a transaction whose ID
 * begins with `prefix`.  Otherwise it leaves *tx alone. */
int client_soft_search(struct dsdn *a, const char *prefix, struct transaction *tx, struct dsdn_error *error);

#endif
