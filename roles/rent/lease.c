/* lease.c: what owners pay for storage, what of it nodes collect, and what happens when it is used up. */
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/receipts/effects.h"
#include "roles/rent/effects.h"
#include "roles/rent/queries.h"
#include "roles/rent/rent.h"
#include "roles/rules.h"

/* ---- paying ---- */

void dsdn_lease_wake(struct dsdn_context *c, uint32_t row)
{
    if (dsdn_rule(c, lease_is_reviewed_when_due)) {
        dsdn_lease_schedule(c, row);
        return;
    }
    struct dsdn_row_lease *lease = dsdn_lease_edit(c->state, row);
    if (lease->look_ms) return;
    lease->look_ms = dsdn_time_after(c->time_ms, DSDN_SETTING(c->state, rent_look_ms));
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, lease->look_ms, DSDN_DEADLINE_lease_look, lease->owner, 32);
}

dsdn_outcome dsdn_reduce_rent_paid(struct dsdn_context *c, const struct dsdn_ev_rent_paid *e)
{
    struct dsdn_state *s = c->state;
    if (e->amount.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (!e->amount.units) return DSDN_UNMET(AMOUNT_ZERO);
    uint32_t row = dsdn_lease_find_hashed(s, e->owner, c->hash[0]);
    uint64_t all = dsdn_capped_add(e->amount.units, dsdn_price_of(c, row == DSDN_NO_ROW));
    if (all > dsdn_chain_spendable(s, c->author, c->time_ms)) return dsdn_author_short_of(c, all);

    dsdn_price(c, row == DSDN_NO_ROW); /* it is there */
    if (row == DSDN_NO_ROW) row = dsdn_lease_insert_hashed(s, e->owner, c->hash[0]);
    struct dsdn_row_lease *lease = dsdn_lease_edit(s, row);
    dsdn_lease_settle(s, lease, c->time_ms);
    if (dsdn_rule(c, payment_restarts_lease)) lease->over = 0;
    dsdn_lease_settle(s, lease, c->time_ms); /* from now on it has a price */
    dsdn_units_hold(s, c->author, &lease->funds, e->amount.units, DSDN_MOVE_rent_prepayment);
    dsdn_lease_wake(c, row);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_rent_withdrawn(struct dsdn_context *c, const struct dsdn_ev_rent_withdrawn *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_lease_find(s, c->author);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(LEASE_UNKNOWN);
    if (e->amount.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (!e->amount.units) return DSDN_UNMET(AMOUNT_ZERO);
    struct dsdn_row_lease now = *dsdn_lease_at(s, row);
    dsdn_lease_settle(s, &now, c->time_ms);
    dsdn_lease_reprice(s, &now);
    uint64_t spare = dsdn_lease_spare(s, &now);
    if (e->amount.units > spare)
        return dsdn_blame_amounts(s, DSDN_UNMET(RENT_TOO_LOW), &dsdn_lease_at(s, row)->funds, "can spare", spare, "but the event withdraws", e->amount.units);

    struct dsdn_row_lease *lease = dsdn_lease_edit(s, row);
    *lease = now;
    const uint8_t *payee = dsdn_lease_sponsored(lease) ? lease->payer : c->author;
    if (dsdn_account_find(s, payee) == DSDN_NO_ROW) dsdn_account_insert(s, payee); /* others paid for him */
    dsdn_units_free(s, &lease->funds, payee, e->amount.units, DSDN_MOVE_refund);
    if (dsdn_rule(c, lease_is_reviewed_when_due)) dsdn_lease_schedule(c, row);
    return DSDN_RESULT(OK);
}

void dsdn_rent_return(struct dsdn_context *c, const uint8_t owner[32], uint64_t *promise)
{
    uint32_t row = dsdn_lease_find(c->state, owner);
    if (row == DSDN_NO_ROW) { /* a checkpoint made the receipt up: leases stay */
        dsdn_units_free(c->state, promise, owner, *promise, DSDN_MOVE_refund);
        return;
    }
    struct dsdn_row_lease *lease = dsdn_lease_edit(c->state, row);
    dsdn_units_pass(c->state, promise, &lease->funds, *promise, DSDN_MOVE_refund);
    dsdn_lease_wake(c, row);
}

/* ---- collecting ---- */

/* Lease and holding as they are after a collection. */
struct collected {
    struct dsdn_row_lease lease;
    struct dsdn_row_holding holding;
    uint64_t reward;
};

static dsdn_outcome collect(const struct dsdn_state *s, const uint8_t owner[32], const uint8_t id[32], uint64_t time_ms,
                            struct collected *out)
{
    uint32_t node = dsdn_node_find(s, id), held = dsdn_holding_row(s, owner, id), row = dsdn_lease_find(s, owner);
    if (node == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    if (dsdn_node_at(s, node)->status == DSDN_NODE_CLOSED)
        return DSDN_UNMET_BY(s, NODE_CLOSED, dsdn_node_at(s, node)->status);
    if (dsdn_node_at(s, node)->status == DSDN_NODE_BANNED)
        return DSDN_UNMET_BY(s, NODE_BANNED, dsdn_node_at(s, node)->status);
    if (held == DSDN_NO_ROW || row == DSDN_NO_ROW) return DSDN_UNMET(HOLDING_UNKNOWN);
    struct dsdn_row_lease *lease = &out->lease;
    struct dsdn_row_holding *holding = &out->holding;
    *lease = *dsdn_lease_at(s, row);
    *holding = *dsdn_holding_at(s, held);
    dsdn_lease_settle(s, lease, time_ms);
    dsdn_holding_settle(holding, lease);
    dsdn_u128 earned = dsdn_rent_used(holding), all = dsdn_rent_used(lease);
    bool short_of = lease->funds * DSDN_RENT_Q < all;
    out->reward = dsdn_rent_units(earned, false);
    if (short_of && lease->over) /* all get the same part of what they earned, whoever comes first */
        out->reward = dsdn_part_of(lease->funds, out->reward, dsdn_rent_units(all, true));
    else
        earned = out->reward * DSDN_RENT_Q;
    if (short_of && !lease->over) return DSDN_UNMET(RENT_BEHIND);
    if (!out->reward || out->reward < dsdn_whole(DSDN_SETTING(s, receipt_min))) return DSDN_UNMET(REWARD_TOO_SMALL);
    dsdn_rent_use(holding, dsdn_rent_used(holding) - earned);
    dsdn_lease_take(lease, earned);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_rent_due(const struct dsdn_state *s, const uint8_t owner[32], const uint8_t node[32], uint64_t time_ms,
                           uint64_t *reward)
{
    struct collected now = {.reward = 0};
    dsdn_outcome outcome = collect(s, owner, node, time_ms, &now);
    *reward = now.reward;
    return outcome;
}

dsdn_outcome dsdn_reduce_rent_collected(struct dsdn_context *c, const struct dsdn_ev_rent_collected *e)
{
    struct dsdn_state *s = c->state;
    struct collected now;
    struct dsdn_receipt_place place;
    if (dsdn_rule(c, rent_is_pooled)) return DSDN_UNMET(RENT_POOLED);
    dsdn_receipt_place(c, e->owner, c->author, &place);
    dsdn_outcome outcome = collect(s, e->owner, c->author, c->time_ms, &now);
    if (outcome) return outcome;
    if (!dsdn_receipt_free(s, &place)) return DSDN_RESULT(LIMIT);

    const struct dsdn_receipt_made made = {.kind = DSDN_RECEIPT_STORAGE,
                                           .workload = e->owner,
                                           .node = c->author,
                                           .payer = e->owner,
                                           .reward = now.reward,
                                           .since_ms = now.holding.paid_ms};
    struct dsdn_row_lease *lease = dsdn_lease_edit(s, dsdn_lease_find(s, e->owner));
    now.holding.paid_ms = c->time_ms;
    *lease = now.lease;
    *dsdn_holding_edit(s, dsdn_holding_row(s, e->owner, c->author)) = now.holding;
    dsdn_receipt_make(c, &place, &made, &lease->funds);
    return DSDN_RESULT(OK);
}

/* ---- looking ---- */

/* What nodes kept nothing for any more, and did not collect in time, is the owner's again. */
void dsdn_lease_expire_holdings(struct dsdn_context *c, struct dsdn_row_lease *lease)
{
    enum { ENDS = 32 };
    struct dsdn_state *s = c->state;
    struct dsdn_walk w;
    uint32_t rows[ENDS], cnt = 0;
    uint8_t from[40];
    memcpy(from, lease->owner, 32);
    dsdn_store64_be(from + 32, 1); /* those that have an end */
    dsdn_walk_seek(&w, &s->tables[dsdn_TABLE_holding], 0, from, 32, from, sizeof from);
    for (uint32_t row; cnt < ENDS && (row = dsdn_walk_next(&w)) != DSDN_NO_ROW; rows[cnt++] = row)
        if (dsdn_holding_at(s, row)->end_ms > c->time_ms) break;
    for (uint32_t i = 0; i < cnt; i++) {
        if (dsdn_rule(c, rent_is_pooled)) {
            dsdn_holding_expire(c, lease, rows[i]);
            continue;
        }
        dsdn_lease_take(lease, dsdn_rent_used(dsdn_holding_at(s, rows[i])));
        lease->holdings -= lease->holdings != 0;
        dsdn_holding_erase(s, rows[i]);
    }
}

void dsdn_fire_lease_look(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_lease_find(s, subject);
    if (row == DSDN_NO_ROW) return;
    struct dsdn_row_lease *lease = dsdn_lease_edit(s, row);
    dsdn_lease_settle(s, lease, c->time_ms);
    dsdn_lease_expire_holdings(c, lease);
    /* After a silence of the log nobody could pay in time: he can until the next look. */
    bool heard = dsdn_head(s)->resumed_ms < lease->look_ms;
    if (!lease->over && lease->price && heard && !dsdn_lease_left(lease)) {
        lease->over = 1;
        lease->ended_ms = c->time_ms;
        lease->price = 0;
    }
    lease->look_ms = 0;
    if (lease->funds || lease->holdings) dsdn_lease_wake(c, row);
}
