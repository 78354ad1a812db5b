/* books.h: the network's tokens as holders and movements (statemachine/movements.h).
 *
 * Rules name a balance by the address of its column.  Only while movements are recorded is that address
 * traced to its row, and so to an owner.  Tokens that pass through a local variable move straight from their
 * source to their destinations.  Fees are the exception: they pass through the holder `fees`, so that their
 * payer sees one movement however many share it.
 *
 * After every event and deadline, each holder's opening balance and movements add up to its balance. */
#ifndef DSDN_ROLES_CHAIN_BOOKS_H
#define DSDN_ROLES_CHAIN_BOOKS_H

#include "roles/chain/reasons.h"
#include "statemachine/movements.h"

extern const struct dsdn_holder_kind dsdn_books_account, dsdn_books_treasury;

/* Records that tokens moved between two columns or local variables.  NULL is the treasury, except as the
 * source of a mint or the destination of a burn.  s->movements must not be NULL. */
__attribute__((cold)) void dsdn_books_record(const struct dsdn_state *s, const uint64_t *from,
                                             const uint64_t *to, uint64_t units,
                                             enum dsdn_move_reason reason);

/* Shows every balance of a state as a movement out of the holder `issuance`, with the reason "genesis" before
 * batch 0 and "opening" later.  A holder may get several.  A result of `visit` other than 0 ends the walk,
 * and is returned. */
int dsdn_books_open(const struct dsdn_state *s,
                    int (*visit)(void *self, const struct dsdn_movement *m, struct dsdn_error *error),
                    void *self, struct dsdn_error *error);

#endif
