/* payer.c: an account that renews a lease, and funds its owner within a limit (docs/rules/rent.md). */
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/rent/rent.h"

uint64_t dsdn_payer_available(const struct dsdn_state *s, const uint8_t payer[32], uint64_t time_ms)
{
    return dsdn_capped_sub(dsdn_chain_spendable(s, payer, time_ms), DSDN_PAYER_KEEPS);
}

static bool period_is_over(const struct dsdn_row_lease *lease, uint64_t time_ms)
{
    return !lease->drawn || time_ms >= dsdn_capped_add(lease->drawn_ms, DSDN_LIMIT_PERIOD_MS);
}

static void begin_period(struct dsdn_row_lease *lease, uint64_t time_ms)
{
    lease->drawn = 0;
    lease->drawn_ms = time_ms;
}

uint64_t dsdn_lease_drawable(const struct dsdn_row_lease *lease, uint64_t time_ms)
{
    if (!dsdn_lease_sponsored(lease)) return 0;
    return dsdn_capped_sub(lease->limit, period_is_over(lease, time_ms) ? 0 : lease->drawn);
}

/* Deleted replicas earn until they are removed, and locked objects return to the lease. */
uint64_t dsdn_rent_against_limit(const struct dsdn_state *s, const uint8_t owner[32], uint64_t bytes)
{
    uint32_t row = dsdn_lease_find(s, owner);
    if (row != DSDN_NO_ROW) {
        const struct dsdn_row_lease *lease = dsdn_lease_at(s, row);
        bytes = dsdn_capped_add(bytes, dsdn_capped_add(dsdn_lease_committed(s, lease, 0), lease->locked));
    }
    return dsdn_rent_cost(s, bytes, DSDN_LIMIT_PERIOD_MS / 1000);
}

dsdn_outcome dsdn_rent_within_limit(const struct dsdn_state *s, const uint8_t owner[32], uint64_t bytes)
{
    uint32_t row = dsdn_rent_renews(s) ? dsdn_lease_find(s, owner) : DSDN_NO_ROW;
    if (row == DSDN_NO_ROW || !dsdn_lease_sponsored(dsdn_lease_at(s, row))) return DSDN_RESULT(OK);
    const struct dsdn_row_lease *lease = dsdn_lease_at(s, row);
    uint64_t rent = dsdn_rent_against_limit(s, owner, bytes);
    if (rent <= lease->limit) return DSDN_RESULT(OK);
    return dsdn_blame_amounts(s, DSDN_UNMET(EXCEEDS_LIMIT), &lease->limit, "has a limit of", lease->limit, "but a month would cost", rent);
}

/* Returns what is still needed. */
static uint64_t take_rent(struct dsdn_context *c, struct dsdn_row_lease *lease, const uint8_t account[32],
                          uint64_t needed)
{
    uint64_t available = dsdn_payer_available(c->state, account, c->time_ms);
    if (available) dsdn_units_hold(c->state, account, &lease->funds, needed < available ? needed : available, DSDN_MOVE_rent_prepayment);
    return dsdn_capped_sub(needed, available);
}

/* The limit never stops a renewal, or files would be deleted while their payer has tokens.  The owner's
 * account comes last, because a gateway needs it for fees. */
void dsdn_lease_renew(struct dsdn_context *c, struct dsdn_row_lease *lease)
{
    struct dsdn_state *s = c->state;
    if (dsdn_zero32(lease->payer) || !dsdn_lease_debt(s, lease)) return;
    uint64_t seconds = dsdn_whole(DSDN_SETTING(s, rent_review_ms)) / 1000;
    uint64_t needed = dsdn_rent_lacks(s, lease->owner, 0, seconds, c->time_ms);
    needed = take_rent(c, lease, lease->payer, needed);
    if (needed) (void)take_rent(c, lease, lease->owner, needed);
}

static bool may_set(const struct dsdn_context *c, const struct dsdn_row_lease *lease,
                    const uint8_t *owner_sig)
{
    if (dsdn_equal32(c->author, lease->owner) || dsdn_equal32(c->author, lease->payer)) return true;
    return owner_sig && dsdn_embedded_valid(c, "owner_sig", lease->owner, owner_sig);
}

/* Otherwise a thief with the owner's key could dismiss the payer, and then withdraw all that it has prepaid.
 */
static void refund_payer(struct dsdn_state *s, struct dsdn_row_lease *lease)
{
    dsdn_lease_reprice(s, lease);
    dsdn_units_free(s, &lease->funds, lease->payer, dsdn_lease_spare(s, lease), DSDN_MOVE_refund);
}

/* Never later than it was due, or an owner could put off the end of its lease for ever. */
static void review_soon(struct dsdn_context *c, struct dsdn_row_lease *lease)
{
    uint64_t due = dsdn_capped_add(dsdn_clock(c), 1);
    if (!lease->review_ms || due < lease->review_ms) dsdn_lease_review_at(c, lease, due);
}

dsdn_outcome dsdn_reduce_payer_set(struct dsdn_context *c, const struct dsdn_ev_payer_set *e)
{
    static const uint8_t nobody[32];
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_lease_find_hashed(s, e->owner, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(LEASE_UNKNOWN);
    if (e->limit.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    struct dsdn_row_lease settled = *dsdn_lease_at(s, row);
    if (!may_set(c, &settled, e->owner_sig)) return DSDN_RESULT(BAD_SIGNATURE);
    dsdn_lease_settle(s, &settled, c->time_ms);
    const uint8_t *payer = e->limit.units ? c->author : nobody;
    bool same_payer = settled.drawn_ms && dsdn_equal32(payer, settled.payer);
    bool renews = e->limit.units && dsdn_lease_debt(s, &settled);
    if (same_payer && e->limit.units == settled.limit && !renews) return DSDN_RESULT(NO_EFFECT);

    struct dsdn_row_lease *lease = dsdn_lease_edit(s, row);
    *lease = settled;
    if (dsdn_lease_sponsored(lease) && !dsdn_equal32(c->author, lease->payer)) refund_payer(s, lease);
    if (!same_payer) begin_period(lease, c->time_ms);
    memcpy(lease->payer, payer, 32);
    lease->limit = e->limit.units;
    if (lease->limit && dsdn_account_find(s, payer) == DSDN_NO_ROW) dsdn_account_insert(s, payer);
    if (renews)
        review_soon(c, lease);
    else
        dsdn_lease_schedule(c, row);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_funds_drawn(struct dsdn_context *c, const struct dsdn_ev_funds_drawn *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_lease_find(s, c->author);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(LEASE_UNKNOWN);
    if (e->amount.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (!e->amount.units) return DSDN_UNMET(AMOUNT_ZERO);
    const struct dsdn_row_lease *known = dsdn_lease_at(s, row);
    if (!dsdn_lease_sponsored(known)) return DSDN_UNMET(PAYER_MISSING);
    uint64_t drawable = dsdn_lease_drawable(known, c->time_ms);
    if (e->amount.units > drawable)
        return dsdn_blame_amounts(s, DSDN_UNMET(EXCEEDS_LIMIT), &known->limit, "may still draw", drawable, "but the amount is", e->amount.units);
    if (e->amount.units > dsdn_payer_available(s, known->payer, c->time_ms))
        return dsdn_short_of(s, DSDN_UNMET(BALANCE_TOO_LOW), known->payer, c->time_ms, dsdn_capped_add(e->amount.units, DSDN_PAYER_KEEPS));

    struct dsdn_row_lease *lease = dsdn_lease_edit(s, row);
    uint64_t moving = 0;
    if (period_is_over(lease, c->time_ms)) begin_period(lease, c->time_ms);
    lease->drawn += e->amount.units;
    if (dsdn_account_find(s, c->author) == DSDN_NO_ROW) dsdn_account_insert(s, c->author);
    dsdn_units_hold(s, lease->payer, &moving, e->amount.units, DSDN_MOVE_sponsorship);
    dsdn_units_free(s, &moving, c->author, moving, DSDN_MOVE_sponsorship);
    return DSDN_RESULT(OK);
}
