/* rent.h: arithmetic of leases and holdings (docs/rules/rent.md, "Rent").
 *
 * Rent runs by the second, by the byte and for each copy, so amounts are kept in units of 1 / DSDN_RENT_Q base units, 128 bits
 * in two columns.  Lease and holding are brought up to date when somebody looks; how often that is changes nothing. */
#ifndef DSDN_ROLES_RENT_RENT_H
#define DSDN_ROLES_RENT_RENT_H

#include "roles/amount.h"
#include "roles/economy/queries.h"
#include "roles/reducers.h"
#include "roles/rent/queries.h"

/* storage_price is for so many byte-seconds: a GiB for 30 days. */
#define DSDN_RENT_Q ((dsdn_u128)2592000 << 30)

/* What is used of a lease, or earned by a holding: dsdn_rent_used(row), dsdn_rent_use(row, used). */
#define dsdn_rent_used(row)      ((dsdn_u128)(row)->used_high << 64 | (row)->used_low)
#define dsdn_rent_use(row, used) ((row)->used_high = (uint64_t)((used) >> 64), (row)->used_low = (uint64_t)(used))

/* dsdn_rent_units: `used` in base units, rounded down, or up; at most 2^64 - 1. */
uint64_t dsdn_rent_units(dsdn_u128 used, bool up);

/* dsdn_rent_quotient: a / b, at most 2^64 - 1; b is not 0. */
uint64_t dsdn_rent_quotient(dsdn_u128 a, dsdn_u128 b);

/* dsdn_rent_less: a - b, at least 0. */
static inline dsdn_u128 dsdn_rent_less(dsdn_u128 a, dsdn_u128 b)
{
    return a > b ? a - b : 0;
}

/* dsdn_lease_settle brings a lease, or a copy of its row, up to date at a time; dsdn_holding_settle one of its holdings, once
 * the lease is. */
void dsdn_lease_settle(const struct dsdn_state *s, struct dsdn_row_lease *lease, uint64_t time_ms);
void dsdn_holding_settle(struct dsdn_row_holding *holding, const struct dsdn_row_lease *lease);

/* dsdn_lease_left: funds less what is used, in units of 1 / DSDN_RENT_Q; 0 when more is used. */
static inline dsdn_u128 dsdn_lease_left(const struct dsdn_row_lease *lease)
{
    dsdn_u128 funds = lease->funds * DSDN_RENT_Q, used = dsdn_rent_used(lease);
    return funds > used ? funds - used : 0;
}

/* dsdn_lease_reprice gives a settled lease the current storage_price, unless it is fixed.  From protocol 3.0.0 on settling
 * only lowers the price. */
static inline void dsdn_lease_reprice(const struct dsdn_state *s, struct dsdn_row_lease *lease)
{
    if (!dsdn_lease_fixed(lease)) lease->price = lease->over ? 0 : dsdn_storage_price(s);
}

/* dsdn_lease_deposit: the rent of `bytes` for rent_grace_ms at the lease's price. */
dsdn_u128 dsdn_lease_deposit(const struct dsdn_state *s, const struct dsdn_row_lease *lease, uint64_t bytes);

/* dsdn_lease_debt: what a settled lease lacks to cover the rent so far and the deposit for its live replicas, or, once
 * it is in arrears, for all that are declared; 0 at price 0, and for a fixed lease. */
dsdn_u128 dsdn_lease_debt(const struct dsdn_state *s, const struct dsdn_row_lease *lease);

/* dsdn_lease_grace_end: the fair clock reading at which the grace period ends if arrears begin at `reading`. */
uint64_t dsdn_lease_grace_end(const struct dsdn_state *s, const struct dsdn_row_lease *lease, uint64_t reading);

/* dsdn_lease_committed: the bytes that a lease answers for once `bytes` more are declared. */
uint64_t dsdn_lease_committed(const struct dsdn_state *s, const struct dsdn_row_lease *lease, uint64_t bytes);

/* dsdn_rent_declared_size: what a chunk adds to the column `declared` of its lease. */
static inline uint64_t dsdn_rent_declared_size(const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    return dsdn_rent_size(k->size, 1) * dsdn_object_at(s, k->object)->rf;
}

/* dsdn_lease_kept: what a settled lease keeps back while nodes keep something, and `bytes` more: the rent of rent_grace_ms. */
dsdn_u128 dsdn_lease_kept(const struct dsdn_state *s, const struct dsdn_row_lease *lease, uint64_t bytes);

/* dsdn_lease_spare: what its owner may take back of it, in base units. */
static inline uint64_t dsdn_lease_spare(const struct dsdn_state *s, const struct dsdn_row_lease *lease)
{
    dsdn_u128 left = dsdn_lease_left(lease), kept = dsdn_lease_kept(s, lease, 0);
    return left > kept ? dsdn_rent_units(left - kept, false) : 0;
}

/* dsdn_lease_take takes `used` off what is used of a lease, at most all of it: nobody earned it any more. */
static inline void dsdn_lease_take(struct dsdn_row_lease *lease, dsdn_u128 used)
{
    dsdn_u128 before = dsdn_rent_used(lease), after = before > used ? before - used : 0;
    dsdn_rent_use(lease, after);
}

/* dsdn_holding_row: what a node keeps for an owner, or DSDN_NO_ROW. */
uint32_t dsdn_holding_row(const struct dsdn_state *s, const uint8_t owner[32], const uint8_t node[32]);

/* dsdn_lease_expire_holdings removes up to 32 holdings of a settled lease whose end_ms has passed. */
void dsdn_lease_expire_holdings(struct dsdn_context *c, struct dsdn_row_lease *lease);

/* Erases one such holding under protocol 3.0.0, and credits what it earned to its node (gather.c). */
void dsdn_holding_expire(struct dsdn_context *c, struct dsdn_row_lease *lease, uint32_t holding);

/* dsdn_lease_wake has a lease looked at after rent_look_ms unless it is anyway.  Needs room for 1 deadline. */
void dsdn_lease_wake(struct dsdn_context *c, uint32_t lease);

/* dsdn_lease_schedule is what dsdn_lease_wake does from protocol 3.0.0 on: it ends arrears that are paid, and makes sure that
 * the lease is reviewed when it falls into arrears.  Call it after the lease's funds, bytes or price have changed. */
void dsdn_lease_schedule(struct dsdn_context *c, uint32_t lease);

/* Replaces the next review of a lease.  Needs room for 1 deadline. */
void dsdn_lease_review_at(struct dsdn_context *c, struct dsdn_row_lease *lease, uint64_t due);

/* Makes an owner's lease run, at the current price, and returns its row.  Needs room for 1 deadline, and the lease if it is new. */
uint32_t dsdn_lease_open(struct dsdn_context *c, const uint8_t owner[32]);

/* The rent of `bytes` for so many seconds at the current price, in units of 1 / DSDN_RENT_Q. */
dsdn_u128 dsdn_rent_of(const struct dsdn_state *s, uint64_t bytes, uint64_t seconds);

/* Tops up a settled and repriced lease from its payer, if it is behind. */
void dsdn_lease_renew(struct dsdn_context *c, struct dsdn_row_lease *lease);

/* These change the bytes for which a settled lease pays a node.  The first returns the holding, and needs room for one. */
uint32_t dsdn_holding_grow(struct dsdn_context *c, struct dsdn_row_lease *lease, const uint8_t node[32], uint64_t bytes);
void dsdn_holding_shrink(struct dsdn_context *c, struct dsdn_row_lease *lease, uint32_t holding, uint64_t bytes);

/* Erases a lease if it is fixed, its lock has ended and its nodes are paid, and returns whether it did.  Needs room for 1 deadline. */
bool dsdn_fixed_lease_erase(struct dsdn_context *c, uint32_t lease);

#endif
