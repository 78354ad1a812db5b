/* author.h: who may speak, who answers for it, and whose direct bundles cost nothing (docs/rules/README.md, "Direct
 * bundles"). */
#ifndef DSDN_ROLES_SYSTEM_AUTHOR_H
#define DSDN_ROLES_SYSTEM_AUTHOR_H

#include "roles/system/queries.h"
#include "roles/tables.h"
#include "statemachine/catalogue.h"

/* dsdn_system_registered: is the author known to the state as somebody who has a part in the network: a node
 * that has not left, a validator or candidate, a founder, a member of the quorum set or the emergency set, a
 * seat of a committee, who was drawn for the next one, or the key that signs batches or is about to?  All others, owners of objects and
 * operators of nodes among them, pay direct_fee from their account (docs/rules/README.md, "Direct bundles").
 */
bool dsdn_system_registered(const struct dsdn_state *s, const uint8_t author[32]);

/* dsdn_system_admits: OK, or AUTHOR_UNKNOWN where rows have a price and the author has neither nonce nor account nor a part in
 * the network: a stranger's bundle leaves no trace.  From protocol version 2 on. */
dsdn_outcome dsdn_system_admits(const struct dsdn_state *s, const uint8_t author[32]);

#endif
