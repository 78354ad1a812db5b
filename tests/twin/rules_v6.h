/* rules_v6.h: the twin's rules of protocol 6.0.0. */
#ifndef DSDN_TESTS_TWIN_RULES_V6_H
#define DSDN_TESTS_TWIN_RULES_V6_H

#include "tests/twin/rules_v5.h"

static inline bool v6(struct twin *t)
{
    return get(head(t), "version") >= DSDN_PROTOCOL(6, 0, 0);
}

rule payer_set, funds_drawn, object_locked, row_erased;
effect retention_end, bar_end;

/* ---- objects (chunk.c, blocklist.c) ---- */

/* The object of that name; since 2.0.0, the author's own. */
struct fact *own_object(struct twin *t, const uint8_t *name);
/* NULL if the slot is empty. */
struct fact *chunk_in_slot(struct twin *t, const struct fact *object, uint64_t index);
bool is_blocked(struct twin *t, const struct fact *object);

/* ---- deposits and counts of rows (deposit.c) ---- */

/* The deposit for one row; 0 if rows cost a fee instead. */
uint64_t row_deposit(struct twin *t);
void deposit_taken(struct twin *t, struct fact *row, uint64_t units);
void deposit_returns(struct twin *t, const struct fact *row, const struct fact *object);
void settle_rows(struct twin *t);
void migrate_v6(struct twin *t);

/* ---- stake weights (spread.c, place.c) and GPU benchmarks (attestation.c) ---- */

void stake_will_change(struct twin *t, struct fact *stake);
uint64_t ring_distance(struct twin *t, uint64_t place, const struct fact *node);
uint64_t round_time(const struct fact *device);
void claims_become_due(struct twin *t);

/* ---- payers (payer.c, lease.c) ---- */

/* Whether a settled copy of the lease is behind. */
bool is_behind(struct twin *t, const struct fact *lease);
void review_at(struct twin *t, struct fact *lease, uint64_t due);
bool is_sponsored(const struct fact *lease);
void renew(struct twin *t, struct fact *lease);
/* The payer's limit allows the author to declare `size` more bytes. */
verdict limit_allows(struct twin *t, uint64_t size);
/* What a lease's funds lack to cover `needed` parts. */
static inline uint64_t lacking(const struct fact *lease, wide needed)
{
    return minus(capped((needed + parts - 1) / parts), get(lease, "funds"));
}

/* ---- locks (lock.c) ---- */

static inline bool is_fixed(const struct fact *lease)
{
    return !is_zero(get_bytes(lease, "fixed_for"));
}
/* The key of the lease that pays for an object. */
const uint8_t *lease_key_for(struct twin *t, const struct fact *object);
/* Erases a fixed lease that has served its purpose, and returns whether it did. */
bool fixed_lease_erased(struct twin *t, struct fact *lease);
/* A missing holding starts at the index of the lease, which must be settled. */
struct fact *holding_made(struct twin *t, const struct fact *lease, const uint8_t *node);

/* ---- compute faults (node.c) ---- */

/* As operator_slashed, but it records a compute fault. */
uint64_t worker_slashed(struct twin *t, const uint8_t *id, const uint8_t *operator, uint64_t bps);

#endif
