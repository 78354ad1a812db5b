/* queries.h: leases and what nodes earn by them: pure functions of the state and a time (ms, on the batch-time axis).  Amounts
 * are base units.  Rules: docs/rules/rent.md, "Rent". */
#ifndef DSDN_ROLES_RENT_QUERIES_H
#define DSDN_ROLES_RENT_QUERIES_H

#include "roles/rules.h"
#include "roles/tables.h"
#include "statemachine/clock.h"

/* dsdn_rent_known: the network has rent: feature level 2. */
static inline bool dsdn_rent_known(const struct dsdn_state *s)
{
    return dsdn_head(s)->feature_level >= 2;
}

/* dsdn_rent_deposits: the network has rent, and leases have a deposit and arrears (docs/rules/rent.md). */
static inline bool dsdn_rent_deposits(const struct dsdn_state *s)
{
    return dsdn_rent_known(s) && dsdn_state_v3(s);
}

/* dsdn_rent_size: as how many bytes `size` bytes in so many chunks count wherever rent does, for each copy: every chunk as
 * DSDN_RENT_LEAST at least, because what all who follow the log remember of it is the same however short it is
 * (docs/explanation/design-decisions.md). */
#define DSDN_RENT_LEAST (256u << 10)
static inline uint64_t dsdn_rent_size(uint64_t size, uint32_t chunks)
{
    uint64_t least = (uint64_t)chunks * DSDN_RENT_LEAST;
    return size > least ? size : least;
}

/* dsdn_rent_ended: when the owner's funds were used up last; what he declared before is to go.  0: never. */
uint64_t dsdn_rent_ended(const struct dsdn_state *s, const uint8_t owner[32]);

/* dsdn_rent_expired: the object's lease has ended since the object was declared, and it is not locked. */
bool dsdn_rent_expired(const struct dsdn_state *s, const struct dsdn_row_object *object);

/* dsdn_rent_covers: may the owner declare `bytes` (dsdn_rent_size) more, each copy counted?  OK, or RENT_MISSING. */
dsdn_outcome dsdn_rent_covers(const struct dsdn_state *s, const uint8_t owner[32], uint64_t bytes, uint64_t time_ms);

/* An owner's lease at a time. */
struct dsdn_lease_now {
    bool over;         /* his funds were used up */
    uint64_t funds;    /* what is in it */
    uint64_t left;     /* what of that is not used */
    uint64_t spare;    /* what of that he may take back */
    uint64_t bytes;    /* that he pays for, each copy counted */
    uint64_t price;    /* for a GiB and 30 days */
    uint64_t until_ms; /* when it is used up at the present rate; UINT64_MAX: never */
    /* From protocol 3.0.0 on; before that, declared and debt are 0 and both times equal until_ms. */
    uint64_t declared;    /* bytes of the declared chunks, each copy counted */
    uint64_t debt;        /* what must be paid to leave arrears; 0: the lease is not in arrears */
    uint64_t arrears_ms;  /* when arrears begin at the present rate; the present if they have begun */
    uint64_t deletion_ms; /* when the files end at the present rate, unless there is an outage before */
};
/* dsdn_rent_lease: false when the owner has none; *out is zero then. */
bool dsdn_rent_lease(const struct dsdn_state *s, const uint8_t owner[32], uint64_t time_ms, struct dsdn_lease_now *out);

/* dsdn_rent_cost: what `bytes` (dsdn_rent_size), each copy counted, cost for so many seconds at the present price; rounded up. */
uint64_t dsdn_rent_cost(const struct dsdn_state *s, uint64_t bytes, uint64_t seconds);

/* dsdn_rent_lacks: what has to be paid into the owner's lease now, so that it lasts for so many seconds with `bytes` more.
 * From protocol 3.0.0 on: so that it stays out of arrears for that long, with everything that is declared. */
uint64_t dsdn_rent_lacks(const struct dsdn_state *s, const uint8_t owner[32], uint64_t bytes, uint64_t seconds, uint64_t time_ms);

/* dsdn_rent_due: what `node` would get a receipt for if it collected from an owner now, and why it would be refused.  *reward
 * is also given with REWARD_TOO_SMALL and RENT_BEHIND.  RentCollected decides by the same function. */
dsdn_outcome dsdn_rent_due(const struct dsdn_state *s, const uint8_t owner[32], const uint8_t node[32], uint64_t time_ms,
                           uint64_t *reward);

/* dsdn_rent_earned: what a node earned from an owner and did not collect, whether it may now or not. */
uint64_t dsdn_rent_earned(const struct dsdn_state *s, const uint8_t owner[32], const uint8_t node[32], uint64_t time_ms);

/* What a holding (a row) has earned and its lease can pay now.  Protocol 3.0.0. */
uint64_t dsdn_rent_gatherable(const struct dsdn_state *s, uint32_t holding, uint64_t time_ms);

/* dsdn_rent_holdings begins a walk (dsdn_walk_next) through the rows `holding` of a node, by owner. */
void dsdn_rent_holdings(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t node[32]);

/* ---- payers (payer.c) ---- */

#define DSDN_PAYER_KEEPS     UINT64_C(100000000)  /* one token, for gas */
#define DSDN_LIMIT_PERIOD_MS UINT64_C(2592000000) /* 30 days */

/* Can a lease have a payer on this network? */
static inline bool dsdn_rent_renews(const struct dsdn_state *s)
{
    return dsdn_rent_known(s) && dsdn_state_rule(s, leases_have_payers);
}

/* Does an account other than its owner's pay for the lease?  Only then does its limit apply. */
static inline bool dsdn_lease_sponsored(const struct dsdn_row_lease *lease)
{
    return !dsdn_zero32(lease->payer) && !dsdn_equal32(lease->payer, lease->owner);
}

/* What renewals and draws can take from an account. */
uint64_t dsdn_payer_available(const struct dsdn_state *s, const uint8_t payer[32], uint64_t time_ms);

/* What the limit still allows the owner to draw. */
uint64_t dsdn_lease_drawable(const struct dsdn_row_lease *lease, uint64_t time_ms);

/* The rent that counts against the limit once the owner has declared `bytes` more. */
uint64_t dsdn_rent_against_limit(const struct dsdn_state *s, const uint8_t owner[32], uint64_t bytes);

/* Does the limit allow `bytes` (dsdn_rent_size) more, each copy counted?  OK or EXCEEDS_LIMIT. */
dsdn_outcome dsdn_rent_within_limit(const struct dsdn_state *s, const uint8_t owner[32], uint64_t bytes);

/* ---- retention locks (lock.c) ---- */

#define DSDN_LOCK_REPLICAS_MAX 256u                        /* chunk_count * rf */
#define DSDN_LOCK_MAX_MS       (3653 * UINT64_C(86400000)) /* ten years */

static inline bool dsdn_locks_known(const struct dsdn_state *s)
{
    return dsdn_rent_known(s) && dsdn_state_rule(s, objects_can_be_locked);
}

/* Is it the lease of a locked object, and not that of an account? */
static inline bool dsdn_lease_fixed(const struct dsdn_row_lease *lease)
{
    return !dsdn_zero32(lease->fixed_for);
}

/* The key of the fixed lease of the object with this key. */
void dsdn_lock_lease_key(const uint8_t object[32], uint8_t key[32]);

/* The row of the lease that pays for an object, or DSDN_NO_ROW. */
uint32_t dsdn_object_lease(const struct dsdn_state *s, const struct dsdn_row_object *o);

/* Why an object (a row, or DSDN_NO_ROW) cannot be locked until then, or OK and what that costs apart from gas. */
dsdn_outcome dsdn_lock_price(const struct dsdn_state *s, uint32_t object, uint64_t until_ms, uint64_t time_ms, uint64_t *price);

/* That price for an object that is yet to be stored, with `bytes` (dsdn_rent_size) in all copies. */
uint64_t dsdn_lock_estimate(const struct dsdn_state *s, uint64_t bytes, uint64_t until_ms, uint64_t time_ms);

#endif
