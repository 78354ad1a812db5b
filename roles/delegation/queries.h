/* queries.h: the value of delegations (docs/rules/delegation.md). */
#ifndef DSDN_ROLES_DELEGATION_QUERIES_H
#define DSDN_ROLES_DELEGATION_QUERIES_H

#include "roles/tables.h"

enum { DSDN_DELEGATIONS_MAX = 10, DSDN_UNDELEGATIONS_MAX = 16 }; /* of one delegator; of one delegator and validator */

/* dsdn_delegation_pool_of returns what is delegated to a validator, or NULL if it has no pool. */
static inline const struct dsdn_row_delegation_pool *dsdn_delegation_pool_of(const struct dsdn_state *s, const uint8_t validator[32])
{
    uint32_t row = dsdn_delegation_pool_find(s, validator);
    return row == DSDN_NO_ROW ? NULL : dsdn_delegation_pool_at(s, row);
}

/* The base units that the shares of a row are worth now.  Pending units are not included. */
uint64_t dsdn_delegation_value(const struct dsdn_state *s, const struct dsdn_row_delegation *delegation);
uint64_t dsdn_undelegation_value(const struct dsdn_state *s, const struct dsdn_row_undelegation *undelegation);

/* dsdn_delegation_of returns what an account has delegated to a validator, or NULL. */
const struct dsdn_row_delegation *dsdn_delegation_of(const struct dsdn_state *s, const uint8_t delegator[32], const uint8_t validator[32]);

/* dsdn_delegation_refusal returns the outcome (dsdn_outcome) that Delegated would have, apart from the check of the balance; 0 is OK.
 * *rows is set to the number of rows for which row_fee is due. */
uint32_t dsdn_delegation_refusal(const struct dsdn_state *s, const uint8_t delegator[32], const uint8_t validator[32], uint64_t units,
                                 uint32_t *rows);

/* dsdn_delegations_sound checks the totals of every pool against its rows, and sums the units of all pools.  Reads every row. */
bool dsdn_delegations_sound(const struct dsdn_state *s, uint64_t *units);

/* dsdn_validator_name returns the name from a validator's metadata, or else from the genesis.  It is the validator's own text. */
struct dsdn_view dsdn_validator_name(const struct dsdn_state *s, const uint8_t validator[32]);

#endif
