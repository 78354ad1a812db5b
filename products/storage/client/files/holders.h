/* holders.h: what a writer asks the holders of its chunks above 64 MiB.  The log knows little about those:
 * copying one can take hours, and its first proof shows a single leaf. */
#ifndef DSDN_CLIENT_HOLDERS_H
#define DSDN_CLIENT_HOLDERS_H

#include "client/agent.h"

/* How far the assigned nodes are with their copies.  It starts as zeros, and is the `user` of its transfers.
 */
struct copy_watch {
    uint32_t pending;      /* questions */
    uint64_t leaves, most; /* in the answers of this round, and of the best one */
};

/* client_copies_ask starts a round of questions about one of our objects, unless one is under way. */
void client_copies_ask(struct dsdn *a, const uint8_t object[32], struct copy_watch *watch);
/* client_copies_take returns true if the output shows progress. */
bool client_copies_take(struct copy_watch *watch, const struct dsdn_client_out *out);

/* client_audit_holders succeeds once every copy of the object's large chunks has passed dsdn_client_audit.
 * Transfers must be open. */
int client_audit_holders(struct dsdn *a, const uint8_t object[32], struct dsdn_error *error);

#endif
