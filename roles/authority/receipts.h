/* receipts.h: what the authority signs about receipts (docs/rules/receipts.md, "Receipts").
 *
 * The state knows what a receipt owes, so nobody who signs decides an amount: he says that he has looked.  dsdn_receipt_look is
 * that look, the same for an authority with one key and for each member of a committee. */
#ifndef DSDN_ROLES_AUTHORITY_RECEIPTS_H
#define DSDN_ROLES_AUTHORITY_RECEIPTS_H

#include "roles/events.h"
#include "statemachine/catalogue.h"

/* dsdn_receipt_look fills in what is to be signed of a receipt (a row) at time_ms: all but `signers` and `signature`.  What *e
 * points at lives until the state changes.  Otherwise why nobody signs it: it is not open, its epoch signs no receipts, or the
 * rest of the state says otherwise than the receipt does. */
dsdn_outcome dsdn_receipt_look(const struct dsdn_state *s, uint32_t receipt, uint64_t time_ms, struct dsdn_ev_receipt_signed *e);

/* dsdn_receipt_look_as: the same for the committee of another epoch, which may sign receipts as long as a hand-off lasts. */
dsdn_outcome dsdn_receipt_look_as(const struct dsdn_state *s, uint32_t receipt, uint64_t epoch, uint64_t time_ms,
                                  struct dsdn_ev_receipt_signed *e);

/* dsdn_receipt_digest: the 32 bytes that the group's key signs; they cover `signers`. */
int dsdn_receipt_digest(const struct dsdn_ev_receipt_signed *e, const uint8_t genesis[32], uint8_t digest[32],
                        struct dsdn_error *error);

#endif
