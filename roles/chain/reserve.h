/* reserve.h: the part of an operator's stake that pays for a lost last replica (docs/formats/v3-durability.md, "The reserve").
 *
 * From protocol 3.0.0 on, every live replica is backed by its node's reserve.  The reserve is not paid out while the node can
 * still be slashed for a replica, and a node whose reserve has been paid out cannot make a replica live again. */
#ifndef DSDN_ROLES_CHAIN_RESERVE_H
#define DSDN_ROLES_CHAIN_RESERVE_H

#include "roles/reducers.h"

/* dsdn_reserve_payable returns how much of a stake and its withdrawals may be paid out now; 2^64 - 1 if nothing is locked. */
uint64_t dsdn_reserve_payable(const struct dsdn_state *s, const uint8_t beneficiary[32], const uint8_t staker[32]);

/* dsdn_reserve_backs: the node has its reserve, so it may prove suspect replicas although it is not Active. */
bool dsdn_reserve_backs(const struct dsdn_state *s, const struct dsdn_row_node *node);

/* dsdn_reserve_slash_bps returns the share of the operator's stake and withdrawals that a lost last replica costs. */
uint64_t dsdn_reserve_slash_bps(const struct dsdn_state *s, const struct dsdn_row_node *node);

#endif
