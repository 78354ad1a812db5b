/* tenancy.c: the life of a lease from protocol 3.0.0 on: declared bytes, arrears and the end (docs/rules/rent.md).
 *
 * A lease keeps back the rent of rent_grace_ms as a deposit.  It is in arrears while its funds do not cover both the rent
 * so far and that deposit, so the deposit pays the nodes during the grace period. */
#include "roles/chain/effects.h"
#include "roles/rent/effects.h"
#include "roles/rent/rent.h"
#include "roles/storage/queries.h"

/* ---- reviews ---- */

void dsdn_lease_review_at(struct dsdn_context *c, struct dsdn_row_lease *lease, uint64_t due)
{
    if (lease->review_ms) dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, lease->review_ms, DSDN_DEADLINE_lease_review, lease->owner, 32);
    lease->review_ms = due;
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, due, DSDN_DEADLINE_lease_review, lease->owner, 32);
}

static uint64_t next_regular_review(const struct dsdn_context *c)
{
    return dsdn_time_after(dsdn_clock(c), DSDN_SETTING(c->state, rent_review_ms));
}

/* The reading at which a settled lease will have used more than `amount`, or `latest` if that is earlier. */
static uint64_t spent_at(const struct dsdn_context *c, const struct dsdn_row_lease *lease, dsdn_u128 amount, uint64_t latest)
{
    dsdn_u128 rate = (dsdn_u128)lease->bytes * lease->price;
    uint64_t now = dsdn_clock(c), seconds = dsdn_capped_sub(latest, now) / 1000;
    if (!rate || amount >= rate * seconds) return latest;
    return now + (dsdn_rent_quotient(amount, rate) + 1) * 1000;
}

void dsdn_lease_schedule(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_lease *lease = dsdn_lease_edit(s, row);
    dsdn_lease_settle(s, lease, c->time_ms);
    if (dsdn_lease_fixed(lease)) {
        if (!lease->review_ms) dsdn_lease_review_at(c, lease, next_regular_review(c));
        return;
    }
    if (!lease->review_ms) dsdn_lease_reprice(s, lease);
    bool behind = dsdn_lease_debt(s, lease) != 0;
    if (!behind) lease->arrears_end_ms = 0;
    if (lease->arrears_end_ms || !(lease->holdings || lease->bytes)) return;
    dsdn_u128 surplus = dsdn_rent_less(dsdn_lease_left(lease), dsdn_lease_deposit(s, lease, lease->bytes));
    uint64_t due = behind ? dsdn_capped_add(dsdn_clock(c), 1) : spent_at(c, lease, surplus, next_regular_review(c));
    if (!lease->review_ms || due < lease->review_ms) dsdn_lease_review_at(c, lease, due);
}

static void lease_end(const struct dsdn_context *c, struct dsdn_row_lease *lease)
{
    lease->over = 1;
    lease->ended_ms = c->time_ms;
    lease->generation++;
    lease->price = lease->declared = lease->arrears_end_ms = 0;
}

/* When a lease in arrears is reviewed next; 0 if the grace period is over and the funds are used up. */
static uint64_t arrears_review(const struct dsdn_context *c, const struct dsdn_row_lease *lease)
{
    uint64_t regular = next_regular_review(c);
    if (dsdn_clock(c) < lease->arrears_end_ms) return lease->arrears_end_ms < regular ? lease->arrears_end_ms : regular;
    return dsdn_lease_left(lease) ? spent_at(c, lease, dsdn_lease_left(lease), regular) : 0;
}

void dsdn_fire_lease_review(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_lease_find(s, subject);
    if (row == DSDN_NO_ROW) return;
    struct dsdn_row_lease *lease = dsdn_lease_edit(s, row);
    lease->review_ms = 0;
    dsdn_lease_settle(s, lease, c->time_ms);
    dsdn_lease_expire_holdings(c, lease);
    if (dsdn_fixed_lease_erase(c, row)) return;
    dsdn_lease_reprice(s, lease);
    dsdn_lease_renew(c, lease);
    if (dsdn_lease_debt(s, lease)) {
        if (!lease->arrears_end_ms) lease->arrears_end_ms = dsdn_lease_grace_end(s, lease, dsdn_clock(c));
        uint64_t due = arrears_review(c, lease);
        if (due) {
            dsdn_lease_review_at(c, lease, due);
            return;
        }
        lease_end(c, lease);
    }
    dsdn_lease_schedule(c, row);
}

/* ---- declared bytes ---- */

uint32_t dsdn_lease_open(struct dsdn_context *c, const uint8_t owner[32])
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_lease_find(s, owner);
    if (row == DSDN_NO_ROW) row = dsdn_lease_insert(s, owner);
    struct dsdn_row_lease *lease = dsdn_lease_edit(s, row);
    dsdn_lease_settle(s, lease, c->time_ms);
    lease->over = 0;
    dsdn_lease_reprice(s, lease);
    dsdn_lease_schedule(c, row);
    return row;
}

void dsdn_rent_declare_object(struct dsdn_context *c, uint32_t object)
{
    if (!dsdn_rent_deposits(c->state)) return;
    struct dsdn_row_object *o = dsdn_object_edit(c->state, object);
    o->generation = dsdn_lease_at(c->state, dsdn_lease_open(c, o->owner))->generation;
    o->declared_bytes = 0;
}

void dsdn_rent_declare_chunk(struct dsdn_context *c, uint32_t chunk)
{
    struct dsdn_state *s = c->state;
    if (!dsdn_rent_deposits(s)) return;
    struct dsdn_row_object *o = dsdn_object_edit(s, dsdn_chunk_at(s, chunk)->object);
    struct dsdn_row_lease *lease = dsdn_lease_edit(s, dsdn_lease_open(c, o->owner));
    uint64_t bytes = dsdn_rent_declared_size(s, chunk);
    o->declared_bytes = dsdn_capped_add(o->declared_bytes, bytes);
    lease->declared = dsdn_capped_add(lease->declared, bytes);
}

static void release(struct dsdn_state *s, uint32_t object, uint64_t bytes)
{
    struct dsdn_row_object *o = dsdn_object_edit(s, object);
    uint32_t row = dsdn_lease_find(s, o->owner);
    o->declared_bytes = dsdn_capped_sub(o->declared_bytes, bytes);
    if (row == DSDN_NO_ROW) return; /* only in a checkpoint that nobody verified */
    struct dsdn_row_lease *lease = dsdn_lease_edit(s, row);
    lease->declared = dsdn_capped_sub(lease->declared, bytes);
}

void dsdn_rent_release_chunk(struct dsdn_state *s, uint32_t chunk)
{
    if (dsdn_rent_deposits(s) && !dsdn_chunk_to_go(s, chunk))
        release(s, dsdn_chunk_at(s, chunk)->object, dsdn_rent_declared_size(s, chunk));
}

void dsdn_rent_release_object(struct dsdn_state *s, uint32_t object)
{
    const struct dsdn_row_object *o = dsdn_object_at(s, object);
    if (dsdn_rent_deposits(s) && !dsdn_object_gone(s, o)) release(s, object, o->declared_bytes);
}
