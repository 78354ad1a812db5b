/* shares.h: the arithmetic of a pot of units that is divided into shares, and what else the files of roles/delegation share.
 *
 * Every rounding favours those who stay in the pot, so the value of a share falls only by a slash. */
#ifndef DSDN_ROLES_DELEGATION_SHARES_H
#define DSDN_ROLES_DELEGATION_SHARES_H

#include "roles/amount.h"
#include "roles/delegation/effects.h"
#include "roles/delegation/queries.h"

/* A slash leaves one unit for this many shares.  With at most DSDN_POOL_UNITS_MAX units, shares then fit 63 bits. */
#define DSDN_SHARES_PER_UNIT_MAX 64u
#define DSDN_POOL_UNITS_MAX      (UINT64_C(1) << 57)

/* dsdn_shares_value: the units that shares of a pot are worth. */
static inline uint64_t dsdn_shares_value(uint64_t shares, uint64_t pot_units, uint64_t pot_shares)
{
    return shares ? dsdn_part_of(pot_units, shares, pot_shares) : 0;
}

/* dsdn_shares_bought: the shares of a pot that units buy. */
static inline uint64_t dsdn_shares_bought(uint64_t units, uint64_t pot_units, uint64_t pot_shares)
{
    return pot_shares ? dsdn_mul_div(units, pot_shares, pot_units) : units;
}

/* dsdn_shares_floor: the fewest units that a pot with these shares can have. */
static inline uint64_t dsdn_shares_floor(uint64_t pot_shares)
{
    return pot_shares / DSDN_SHARES_PER_UNIT_MAX + (pot_shares % DSDN_SHARES_PER_UNIT_MAX != 0);
}

/* dsdn_pool_write returns a validator's pool for writing, and creates it if it is missing. */
static inline struct dsdn_row_delegation_pool *dsdn_pool_write(struct dsdn_state *s, const uint8_t validator[32])
{
    uint32_t row = dsdn_delegation_pool_find(s, validator);
    return dsdn_delegation_pool_edit(s, row == DSDN_NO_ROW ? dsdn_delegation_pool_insert(s, validator) : row);
}

#endif
