/* auction.c: bids, their bonds, and the award of a workload. */
#include "roles/amount.h"
#include "roles/attestation/queries.h"
#include "roles/blame.h"
#include "roles/book/queries.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/market/effects.h"
#include "roles/registry/queries.h"
#include "roles/work/effects.h"
#include "roles/work/queries.h"

/* ---- bids ---- */

void dsdn_auctions_open(struct dsdn_walk *w, const struct dsdn_state *s)
{
    static const uint8_t stage = DSDN_AUCTION_OPEN;
    dsdn_walk_begin(w, &s->tables[dsdn_TABLE_auction], 0, &stage, 1);
}

uint64_t dsdn_bid_score(uint64_t price, uint32_t reputation)
{
    return dsdn_mul_div(price, 20000 - reputation, 10000);
}

uint64_t dsdn_bid_bond(uint64_t escrow, uint32_t reputation)
{
    return dsdn_mul_div(escrow, 20000 - reputation, 200000);
}

static uint64_t budget(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    return dsdn_capped_sub(w->escrow, dsdn_model_royalty(s, w->model));
}

static uint64_t score_to_reach(const struct dsdn_row_auction *a)
{
    return a->bids ? dsdn_bps_of(a->score, 9900) : UINT64_MAX;
}

uint64_t dsdn_bid_ceiling(const struct dsdn_state *s, const struct dsdn_row_auction *auction, uint32_t reputation)
{
    uint32_t row = dsdn_workload_find(s, auction->workload);
    uint64_t most = row == DSDN_NO_ROW ? 0 : budget(s, dsdn_workload_at(s, row));
    if (!auction->bids) return most;
    uint64_t leads = dsdn_mul_div_up(score_to_reach(auction) + 1, 10000, 20000 - reputation) - 1;
    return leads < most ? leads : most;
}

/* Auctions that the node leads count as workloads, because it may win them all. */
static bool has_room(const struct dsdn_state *s, const struct dsdn_row_worker *worker, bool leads)
{
    struct dsdn_open_slots open = dsdn_book_open_slots(s, worker);
    uint32_t row = dsdn_reputation_find(s, worker->node);
    uint64_t leading = row == DSDN_NO_ROW ? 0 : dsdn_reputation_at(s, row)->leading;
    return open.busy + leading + !leads <= DSDN_WORK_QUEUE * open.slots;
}

static dsdn_outcome bidder_refusal(const struct dsdn_state *s, const struct dsdn_row_workload *w, const uint8_t node[32], bool leads,
                                   uint64_t time_ms)
{
    uint32_t row = dsdn_node_find(s, node), worker = dsdn_worker_find(s, node);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    if (n->barred_until) return DSDN_UNMET_BY(s, NODE_COOLDOWN, n->barred_until);
    if (!dsdn_market_admits(s, n->operator)) return DSDN_UNMET(MARKET_UNLISTED);
    if (dsdn_chain_affinity(s, n->operator, w->submitter)) return DSDN_UNMET(SELF_DEALING);
    if (worker == DSDN_NO_ROW || !dsdn_worker_fits(dsdn_worker_at(s, worker), w) || !has_room(s, dsdn_worker_at(s, worker), leads) ||
        dsdn_gate_papers(n->tls_not_after, n->binding_expiry, time_ms) || w->disk_gb > n->capacity_gb || dsdn_equal32(node, w->node))
        return DSDN_UNMET(BIDDER_UNSUITED);
    return dsdn_work_needs_attestation(w->kind) ? dsdn_attestation_refusal(s, node, time_ms) : DSDN_RESULT(OK);
}

dsdn_outcome dsdn_bid_refusal(const struct dsdn_state *s, const uint8_t node[32], const struct dsdn_ev_bid_placed *e, uint64_t time_ms,
                              uint64_t reading)
{
    uint32_t row = dsdn_workload_find(s, e->workload);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(WORKLOAD_UNKNOWN);
    const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
    const struct dsdn_row_auction *a = dsdn_auction_of(s, e->workload);
    if (!a || a->stage != DSDN_AUCTION_OPEN || a->closes_ms <= reading) return DSDN_UNMET(AUCTION_CLOSED);
    if (e->price.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    bool leads = a->bids && dsdn_equal32(a->bidder, node);
    if (leads && a->price == e->price.units && a->needed_ms == e->needed_ms) return DSDN_RESULT(NO_EFFECT);
    dsdn_outcome outcome = bidder_refusal(s, w, node, leads, time_ms);
    if (outcome) return outcome;

    uint64_t price = e->price.units, left_ms = dsdn_capped_sub(w->deadline, dsdn_capped_add(time_ms, a->closes_ms - reading));
    if (!price || price < dsdn_work_least(s) || price > budget(s, w) || !e->needed_ms || e->needed_ms > left_ms)
        return DSDN_UNMET(BID_RANGE);
    uint32_t reputation = dsdn_reputation(s, node, time_ms);
    if (dsdn_bid_score(price, reputation) > score_to_reach(a)) return DSDN_UNMET(BID_BEATEN);
    uint64_t needs = dsdn_capped_sub(dsdn_bid_bond(w->escrow, reputation), leads ? a->bond : 0);
    return needs > dsdn_chain_spendable(s, node, time_ms) ? dsdn_short_of(s, DSDN_UNMET(BALANCE_TOO_LOW), node, time_ms, needs) : DSDN_RESULT(OK);
}

/* The best bid of an open auction is beaten, wins, or lapses. */
static void lead_ends(struct dsdn_context *c, const struct dsdn_row_auction *a)
{
    struct dsdn_row_reputation *record = a->bids ? dsdn_reputation_touch(c, a->bidder) : NULL;
    if (record && record->leading) record->leading--;
}

dsdn_outcome dsdn_reduce_bid_placed(struct dsdn_context *c, const struct dsdn_ev_bid_placed *e)
{
    struct dsdn_state *s = c->state;
    dsdn_outcome outcome = dsdn_bid_refusal(s, c->author, e, c->time_ms, dsdn_clock(c));
    if (outcome) return outcome;

    struct dsdn_row_auction *a = dsdn_auction_edit(s, dsdn_auction_find_hashed(s, e->workload, c->hash[0]));
    uint64_t escrow = dsdn_workload_at(s, dsdn_workload_find(s, e->workload))->escrow;
    uint32_t reputation = dsdn_reputation(s, c->author, c->time_ms);
    lead_ends(c, a);
    dsdn_units_free(s, &a->bond, a->bidder, a->bond, DSDN_MOVE_refund);
    memcpy(a->bidder, c->author, 32);
    dsdn_units_hold(s, c->author, &a->bond, dsdn_bid_bond(escrow, reputation), DSDN_MOVE_bond);
    a->price = e->price.units;
    a->score = dsdn_bid_score(a->price, reputation);
    a->needed_ms = e->needed_ms;
    a->bids++;
    dsdn_reputation_begin(c, c->author);
    dsdn_reputation_touch(c, c->author)->leading++;
    return DSDN_RESULT(OK);
}

/* ---- rounds ---- */

static uint32_t auction_row(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    return w->pricing == DSDN_PRICING_AUCTION ? dsdn_auction_find(s, w->workload) : DSDN_NO_ROW;
}

static void round_begins(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_auction *a = dsdn_auction_edit_indexed(c->state, row);
    a->stage = DSDN_AUCTION_OPEN;
    memset(a->bidder, 0, 32);
    a->price = a->score = a->needed_ms = a->bids = 0;
    a->closes_ms = dsdn_time_after(dsdn_clock(c), DSDN_SETTING(c->state, bid_ms));
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, a->closes_ms, DSDN_DEADLINE_auction_close, a->workload, 32);
}

void dsdn_auction_submitted(struct dsdn_context *c, const struct dsdn_row_workload *w)
{
    if (w->pricing == DSDN_PRICING_AUCTION) round_begins(c, dsdn_auction_insert(c->state, w->workload));
}

bool dsdn_auction_reopen(struct dsdn_context *c, struct dsdn_row_workload *w)
{
    if (w->pricing != DSDN_PRICING_AUCTION) return true;
    uint32_t row = auction_row(c->state, w);
    if (row == DSDN_NO_ROW || w->deadline <= dsdn_time_after(c->time_ms, DSDN_SETTING(c->state, bid_ms)) ||
        dsdn_work_inputs_gone(c->state, w))
        return false;
    w->price = 0;
    round_begins(c, row);
    return true;
}

void dsdn_fire_auction_close(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_auction_find(s, subject), work = dsdn_workload_find(s, subject);
    if (row == DSDN_NO_ROW || work == DSDN_NO_ROW || dsdn_auction_at(s, row)->stage != DSDN_AUCTION_OPEN) return;
    uint64_t left_ms = dsdn_capped_sub(dsdn_workload_at(s, work)->deadline, c->time_ms);
    if (!dsdn_auction_at(s, row)->bids || !left_ms) {
        dsdn_work_fail(c, work);
        return;
    }

    struct dsdn_row_auction *a = dsdn_auction_edit_indexed(s, row);
    lead_ends(c, a);
    a->stage = DSDN_AUCTION_AWARDED;
    /* The winner may be late by as much again, within the deadline, and always has the time that it asked for. */
    uint64_t spare_ms = dsdn_capped_sub(left_ms, a->needed_ms);
    uint64_t allowed_ms = a->needed_ms + (spare_ms < a->needed_ms ? spare_ms : a->needed_ms);
    dsdn_work_assign(c, work, a->bidder, dsdn_capped_add(c->time_ms, allowed_ms))->price = a->price;
}

void dsdn_auction_delivered(struct dsdn_context *c, const struct dsdn_row_workload *w)
{
    uint32_t row = auction_row(c->state, w);
    struct dsdn_row_reputation *record = row == DSDN_NO_ROW ? NULL : dsdn_reputation_touch(c, w->node);
    if (!record) return;
    record->results++;
    if (dsdn_clock(c) - w->begun_ms <= dsdn_auction_at(c->state, row)->needed_ms)
        record->timely++;
    else
        record->bad = dsdn_capped_add(record->bad, w->price);
}

/* A submitter that removes the inputs pays the bond in the winner's place.  If that were free, it could rescue its own shill.  Where
 * the log cannot tell who is to blame, both pay it, so that neither can cost the other more than it pays. */
void dsdn_auction_defaulted(struct dsdn_context *c, struct dsdn_row_workload *w, enum dsdn_blame blame)
{
    struct dsdn_state *s = c->state;
    if (w->pricing != DSDN_PRICING_AUCTION) return;
    if (w->state == DSDN_WORK_DONE) w->challenged = 1;
    bool excused = w->state != DSDN_WORK_DONE && dsdn_work_inputs_gone(s, w);
    if (!excused) dsdn_reputation_failed(c, w->node, w->price);
    uint32_t row = auction_row(s, w);
    if (row == DSDN_NO_ROW) return;
    struct dsdn_row_auction *a = dsdn_auction_edit(s, row);
    if (excused || blame == DSDN_BLAME_EITHER) dsdn_units_forfeit(s, &w->escrow, a->bond < w->escrow ? a->bond : w->escrow, DSDN_MOVE_forfeit);
    if (excused)
        dsdn_units_free(s, &a->bond, a->bidder, a->bond, DSDN_MOVE_refund);
    else
        dsdn_units_forfeit(s, &a->bond, a->bond, DSDN_MOVE_forfeit);
}

void dsdn_auction_end(struct dsdn_context *c, const struct dsdn_row_workload *w)
{
    uint32_t row = auction_row(c->state, w);
    if (row == DSDN_NO_ROW) return;
    struct dsdn_row_auction *a = dsdn_auction_edit(c->state, row);
    if (a->stage == DSDN_AUCTION_OPEN) {
        lead_ends(c, a);
        dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, a->closes_ms, DSDN_DEADLINE_auction_close, a->workload, 32);
    }
    dsdn_units_free(c->state, &a->bond, a->bidder, a->bond, DSDN_MOVE_refund);
    dsdn_auction_erase(c->state, row);
}
