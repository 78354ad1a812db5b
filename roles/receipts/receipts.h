/* receipts.h: what the reducers of receipts share. */
#ifndef DSDN_ROLES_RECEIPTS_RECEIPTS_H
#define DSDN_ROLES_RECEIPTS_RECEIPTS_H

#include "roles/receipts/effects.h"
#include "roles/receipts/pot.h"
#include "roles/receipts/queries.h"

/* dsdn_receipt_give_back ends a receipt: its reward goes back to where it came from, and the row goes.  Needs room for 1
 * deadline. */
void dsdn_receipt_give_back(struct dsdn_context *c, uint32_t receipt);

/* dsdn_claim_shown: does a claim show what its receipt (a row) asks for?  (shown.c) */
bool dsdn_claim_shown(struct dsdn_context *c, uint32_t receipt, const struct dsdn_ev_claim_submitted *e);

/* The committee has signed a pooled receipt: schedules its draw.  Needs room for 1 deadline.  (pot_draw.c) */
void dsdn_pot_signed(struct dsdn_context *c, const struct dsdn_row_receipt *r);

/* Returns the reward of a pooled receipt that has expired to the node's pot.  (pot.c) */
void dsdn_pot_expired(struct dsdn_state *s, struct dsdn_row_receipt *r);

/* The pending receipt of a pot has no open draw left: deducts losses and fines, and lets it be claimed.  (pot.c) */
void dsdn_pot_close(struct dsdn_state *s, struct dsdn_row_pot *pot);

/* Erases the draws of a chunk that have been challenged, and returns their number.  (pot_draw.c) */
uint8_t dsdn_draws_take(struct dsdn_state *s, struct dsdn_row_pot *pot, const uint8_t chunk[32]);

/* Erases all draws of a pot.  (pot_draw.c) */
void dsdn_draws_clear(struct dsdn_state *s, struct dsdn_row_pot *pot);

/* Makes the draws of a new receipt.  Needs room for 16 draws.  (pot_draw.c) */
void dsdn_draws_make(struct dsdn_state *s, struct dsdn_row_pot *pot, uint64_t reward);

#endif
