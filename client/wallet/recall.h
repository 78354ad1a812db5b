/* recall.h: the payment that has used a reference, perhaps on another machine. */
#ifndef DSDN_CLIENT_WALLET_RECALL_H
#define DSDN_CLIENT_WALLET_RECALL_H

#include "client/once.h"
#include "client/wallet/history.h"
#include "client/wallet/plan.h"

/* Sets *tx to that payment, or closes it if the home's copy of the log begins later.  USAGE if the order asks
 * for another payment, and INCOMPLETE if that cannot be told. */
int wallet_recall(struct dsdn *a, const struct wallet_order *order, const struct dsdn_reference_use *use,
                  struct transaction *tx, struct dsdn_error *error);

#endif
