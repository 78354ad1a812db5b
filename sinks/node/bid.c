/* bid.c: the node bids in auctions by its operator's policy (docs/reference/selling-compute.md).
 *
 * It bids its lowest price at once.  So it has nothing to add when it is outbid, and nothing is kept across a restart. */
#include "sinks/node/private.h"

#include "roles/amount.h"
#include "roles/book/queries.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/gas/queries.h"
#include "roles/market/queries.h"
#include "roles/matrix/queries.h"
#include "roles/protocol.h"
#include "roles/work/queries.h"

enum {
    SLACK_MS = 180000,      /* beyond the run, for fetching and for a restart ... */
    LEAST_SLACK_MS = 30000, /* ... and the least of it that a deadline must leave */
    STEPS_A_MS = 100000,    /* of WebAssembly, as the sequencer allows for an assignment */
    PRODUCTS_A_NS = 16,     /* multiplications of the C kernel ... */
    MATRIX_SLOWER = 8       /* ... which may take so many times as long */
};

/* The steps or nanoseconds to charge for.  A matrix product takes the time of its sides, whatever its submitter has declared. */
static uint64_t steps_of(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    const struct dsdn_row_matrix_task *task = w->kind == DSDN_WORK_MATRIX ? dsdn_matrix_task_of(s, w->workload) : NULL;
    return task ? (uint64_t)task->m * task->k * task->n / PRODUCTS_A_NS + 1 : w->steps_max;
}

static uint64_t price_of(const struct dsdn_node *n, const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    const struct dsdn_row_workload priced = {.kind = w->kind, .cpu = w->cpu, .steps_max = steps_of(s, w)};
    uint64_t price = dsdn_capped_mul(dsdn_work_worth(s, &priced), n->options.bid.percent) / 100, least = dsdn_work_least(s);
    return price > least ? price : least;
}

static uint64_t run_ms(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    uint64_t ms = steps_of(s, w) / (w->kind == DSDN_WORK_WASM ? STEPS_A_MS : 1000000);
    return w->kind == DSDN_WORK_MATRIX ? MATRIX_SLOWER * ms : ms;
}

static struct dsdn_ev_bid_placed event_of(const struct bid *bid)
{
    return (struct dsdn_ev_bid_placed){.workload = bid->workload, .price = {0, bid->price}, .needed_ms = bid->needed_ms};
}

/* Fills in the bid for an auction, or says what speaks against one. */
static enum dsdn_bid_hold make_bid(const struct dsdn_node *n, const struct dsdn_state *s, const struct dsdn_row_auction *a, struct bid *bid,
                                   dsdn_outcome *refusal)
{
    const uint8_t *me = n->options.key->public_key;
    uint32_t row = dsdn_workload_find(s, a->workload);
    const struct dsdn_row_workload *w = row == DSDN_NO_ROW ? NULL : dsdn_workload_at(s, row);
    if (!w || !node_compute_fits(n, w)) return DSDN_BID_CANNOT_RUN;
    if (w->kind == DSDN_WORK_VM && !n->options.bid.programs) return DSDN_BID_LINUX;

    uint64_t time_ms = dsdn_head(s)->time_ms, reading = dsdn_clock_latest(s), run = run_ms(s, w);
    uint64_t left_ms = dsdn_capped_sub(w->deadline, time_ms + dsdn_capped_sub(a->closes_ms, reading));
    uint64_t wanted_ms = run + SLACK_MS + (uint64_t)DSDN_SETTING(s, clock_step_ms); /* an outage of the log uses up one step */
    uint32_t reputation = dsdn_reputation(s, me, time_ms);
    *bid = (struct bid){.price = price_of(n, s, w),
                        .needed_ms = wanted_ms < left_ms ? wanted_ms : left_ms,
                        .bond = dsdn_bid_bond(w->escrow, reputation),
                        .rank = (dsdn_load64(w->workload) ^ dsdn_load64(me)) * 0x9e3779b97f4a7c15u};
    memcpy(bid->workload, w->workload, 32);
    if (bid->price > dsdn_bid_ceiling(s, a, reputation)) return DSDN_BID_TOO_CHEAP;
    if (left_ms < run + LEAST_SLACK_MS) return DSDN_BID_NO_TIME;
    const struct dsdn_ev_bid_placed e = event_of(bid);
    *refusal = dsdn_bid_refusal(s, me, &e, time_ms, reading);
    return *refusal ? DSDN_BID_REFUSED : DSDN_BID_NO_HOLD;
}

/* Keeps the `most` bids with the lowest ranks.  Nodes rank auctions differently, so that few of their bids collide. */
static void choose(struct bidding *b, const struct bid *bid, uint32_t most)
{
    uint32_t at = b->cnt;
    for (; at && b->bids[at - 1].rank > bid->rank; at--) b->bids[at] = b->bids[at - 1];
    b->bids[at] = *bid;
    b->cnt += b->cnt < most;
}

static void count_auctions(const struct dsdn_state *s, const uint8_t me[32], struct dsdn_node_bids *seen)
{
    const struct dsdn_table *auctions = &s->tables[dsdn_TABLE_auction];
    for (uint32_t row = 0; row < auctions->row_end; row++) {
        if (!dsdn_table_live(auctions, row)) continue;
        const struct dsdn_row_auction *a = dsdn_auction_at(s, row);
        seen->open += a->stage == DSDN_AUCTION_OPEN;
        if (!dsdn_equal32(a->bidder, me)) continue;
        seen->leading += a->stage == DSDN_AUCTION_OPEN;
        seen->bonds += a->bond;
    }
}

/* Below half of its allowance the node withholds its other results and confirmations.  So bids stop well before that. */
static bool has_gas(const struct dsdn_state *s, const uint8_t me[32])
{
    return dsdn_gas_left(s, me) >= dsdn_whole(DSDN_SETTING(s, duty_gas)) / 4 * 3;
}

static enum dsdn_bid_hold look_at_auctions(struct dsdn_node *n, const struct dsdn_state *s, uint32_t free_slots)
{
    struct bidding *b = &n->bidding;
    const uint8_t *me = n->options.key->public_key;
    uint64_t allowed = dsdn_capped_sub(n->options.bid.bonds, b->seen.bonds), funds = dsdn_chain_spendable(s, me, dsdn_head(s)->time_ms);
    enum dsdn_bid_hold worst = DSDN_BID_NO_HOLD;
    struct dsdn_walk walk;
    dsdn_auctions_open(&walk, s);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct dsdn_row_auction *a = dsdn_auction_at(s, row);
        struct bid bid = {.bond = 0};
        dsdn_outcome refusal = DSDN_OUTCOME(DSDN_OUTCOME_OK, 0);
        if (dsdn_equal32(a->bidder, me) || a->closes_ms <= dsdn_clock_latest(s)) continue; /* the award comes later than the close */
        if (!free_slots) return DSDN_BID_BUSY;
        enum dsdn_bid_hold hold = make_bid(n, s, a, &bid, &refusal);
        if (refusal) b->seen.refusal = refusal;
        if (!hold || refusal) hold = bid.bond > allowed ? DSDN_BID_BONDS : bid.bond > funds ? DSDN_BID_FUNDS : hold;
        if (!hold) choose(b, &bid, free_slots);
        if (hold > worst) worst = hold;
    }
    uint64_t room = allowed < funds ? allowed : funds;
    uint32_t cnt = 0;
    for (; cnt < b->cnt && b->bids[cnt].bond <= room; cnt++) room -= b->bids[cnt].bond;
    b->cnt = cnt;
    return cnt ? DSDN_BID_NO_HOLD : worst;
}

static enum dsdn_bid_hold look(struct dsdn_node *n, const struct dsdn_state *s)
{
    const uint8_t *me = n->options.key->public_key;
    struct dsdn_node_bids *seen = &n->bidding.seen;
    count_auctions(s, me, seen); /* bids from before a restart without --bid still bind the node */
    if (!n->options.bid.percent) return DSDN_BID_OFF;
    if (dsdn_protocol_is_outdated(dsdn_head(s)->version)) return DSDN_BID_NO_MARKET;
    if (n->bundle) return seen->hold; /* it may contain bids */

    uint32_t node = dsdn_node_find(s, me), row = dsdn_worker_find(s, me);
    if (node != DSDN_NO_ROW && dsdn_node_at(s, node)->barred_until) return DSDN_BID_BARRED;
    if (row == DSDN_NO_ROW || !dsdn_worker_at(s, row)->on_ring) return DSDN_BID_NO_SLOTS;
    if (!has_gas(s, me)) return DSDN_BID_ALLOWANCE;
    const struct dsdn_open_slots open = dsdn_book_open_slots(s, dsdn_worker_at(s, row));
    uint32_t slots = open.slots < n->options.computes ? open.slots : n->options.computes;
    return look_at_auctions(n, s, (uint32_t)dsdn_capped_sub(slots, open.busy + seen->leading));
}

void node_bid_look(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    struct bidding *b = &n->bidding;
    b->cnt = b->seen.open = b->seen.leading = 0;
    b->seen.bonds = 0;
    b->seen.hold = look(n, v->state);
}

uint32_t node_bid_put(struct dsdn_node *n, struct saying *s)
{
    struct bidding *b = &n->bidding;
    uint32_t cnt = b->cnt;
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_ev_bid_placed e = event_of(&b->bids[i]);
        node_put(s, dsdn_EVENT_bid_placed, &e);
    }
    b->cnt = 0;
    b->seen.placed += cnt;
    return cnt;
}

struct dsdn_node_bids dsdn_node_bids(const struct dsdn_node *n)
{
    return n->bidding.seen;
}
