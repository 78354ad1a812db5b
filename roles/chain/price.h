/* price.h: what the ledger charges apart from gas, in base units and at most 2^64 - 1.  Reducers charge by
 * these functions, so a program that quotes a price must call them too. */
#ifndef DSDN_ROLES_CHAIN_PRICE_H
#define DSDN_ROLES_CHAIN_PRICE_H

#include "roles/tables.h"

/* The fee for creating permanent rows.  It is 0 under protocol 1.0.0 and at feature level 0. */
uint64_t dsdn_row_price(const struct dsdn_state *s, uint64_t rows);

/* Is a transfer large enough to mark its two wallets as related? */
bool dsdn_transfer_links(const struct dsdn_state *s, uint64_t units);

/* transfer_fee, and the price of the recipient's account and of the link if they are new. */
uint64_t dsdn_transfer_price(const struct dsdn_state *s, const uint8_t from[32], const uint8_t to[32],
                             uint64_t units);

/* What is deducted from a withdrawal of stake; 0 unless it is that of a jailed validator. */
uint64_t dsdn_withdrawal_penalty(const struct dsdn_state *s, const struct dsdn_row_stake *stake,
                                 uint64_t units);

#endif
