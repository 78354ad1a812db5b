/* contract.c: a contract from the match to its last payment (docs/rules/book.md, "Contracts"). */
#include "log/hash.h"
#include "roles/blame.h"
#include "roles/book/book.h"
#include "roles/book/effects.h"
#include "roles/chain/effects.h"
#include "roles/market/effects.h"
#include "roles/receipts/effects.h"
#include "roles/work/queries.h"

enum { BY_NODE, BY_BUYER };

void dsdn_contracts_of_node(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t node[32])
{
    dsdn_walk_begin(w, &s->tables[dsdn_TABLE_contract], BY_NODE, node, 32);
}

void dsdn_contracts_of_buyer(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t buyer[32])
{
    dsdn_walk_begin(w, &s->tables[dsdn_TABLE_contract], BY_BUYER, buyer, 32);
}

uint64_t dsdn_contract_ends(const struct dsdn_row_contract *k)
{
    return dsdn_capped_add(k->begun_ms, dsdn_capped_mul(k->window_ms, DSDN_CONTRACT_WINDOWS * k->hours));
}

void dsdn_seller_add(struct dsdn_state *s, const uint8_t node[32], uint8_t programs, int offered, int sold)
{
    uint32_t row = dsdn_seller_find(s, node);
    if (row == DSDN_NO_ROW) return; /* a checkpoint made up the offer or the contract */
    struct dsdn_row_seller *seller = dsdn_seller_edit(s, row);
    seller->offered = (uint8_t)(seller->offered + offered);
    seller->sold = (uint8_t)(seller->sold + sold);
    if (programs) seller->programs = (uint8_t)(seller->programs + offered + sold);
    if (programs == DSDN_PROGRAMS_IMAGES) seller->images = (uint8_t)(seller->images + offered + sold);
    if (!seller->offered && !seller->sold) dsdn_seller_erase(s, row);
}

static uint64_t price_of_hours(const struct dsdn_row_contract *k, uint32_t hours)
{
    return dsdn_capped_mul((uint64_t)k->slots * hours, k->price);
}

struct dsdn_row_contract *dsdn_contract_open(struct dsdn_context *c, const uint8_t key[32], const uint8_t node[32],
                                             const struct dsdn_row_quote *order, uint8_t slots, uint64_t price)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_contract *k = dsdn_contract_edit_indexed(s, dsdn_contract_insert(s, key));
    memcpy(k->node, node, 32);
    memcpy(k->buyer, order->owner, 32);
    memcpy(k->order_key, order->quote, 32);
    k->programs = order->programs;
    k->tier = order->tier;
    k->slots = slots;
    k->hours = order->hours;
    k->allowed = dsdn_tier_allowed(k->tier, k->hours);
    k->price = price;
    k->window_ms = dsdn_whole(DSDN_SETTING(s, contract_hour_ms)) / DSDN_CONTRACT_WINDOWS;
    k->begun_ms = dsdn_clock(c);
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, dsdn_contract_ends(k), DSDN_DEADLINE_contract_end, key, 32);
    return k;
}

void dsdn_contract_begin(struct dsdn_context *c, struct dsdn_row_quote *offer, struct dsdn_row_quote *order, uint8_t slots, uint64_t price)
{
    struct dsdn_state *s = c->state;
    uint8_t message[72], key[32];
    memcpy(message, offer->quote, 32);
    memcpy(message + 32, order->quote, 32);
    dsdn_store64(message + 64, c->ordinal);
    dsdn_tagged("dsdn/contract/5", message, sizeof message, key);
    if (dsdn_contract_find(s, key) != DSDN_NO_ROW) return; /* a checkpoint made it up */

    struct dsdn_row_contract *k = dsdn_contract_open(c, key, offer->owner, order, slots, price);
    dsdn_units_pass(s, &order->escrow, &k->escrow, dsdn_book_least(price_of_hours(k, k->hours), order->escrow), DSDN_MOVE_escrow);
    order->slots -= slots;
    offer->slots -= slots;
    dsdn_seller_add(s, k->node, k->programs, -slots, slots);
}

dsdn_outcome dsdn_reduce_contract_collected(struct dsdn_context *c, const struct dsdn_ev_contract_collected *e)
{
    struct dsdn_state *s = c->state;
    struct dsdn_receipt_place place;
    uint32_t row = dsdn_contract_find_hashed(s, e->contract, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(CONTRACT_UNKNOWN);
    const struct dsdn_row_contract *known = dsdn_contract_at(s, row);
    if (!dsdn_equal32(c->author, known->node)) return DSDN_RESULT_BY(s, NOT_AUTHORISED, known->node);
    const struct dsdn_contract_standing standing = dsdn_contract_standing(known, dsdn_clock(c));
    if (!standing.due) return DSDN_RESULT(NO_EFFECT);
    dsdn_receipt_place(c, known->contract, known->node, &place);
    if (!dsdn_receipt_free(s, &place)) return DSDN_RESULT(LIMIT);

    struct dsdn_row_contract *k = dsdn_contract_edit(s, row);
    const struct dsdn_receipt_made made = {.kind = DSDN_RECEIPT_COMPUTE,
                                           .workload = k->contract,
                                           .node = k->node,
                                           .payer = k->buyer,
                                           .commitment = k->contract,
                                           .reward = standing.due,
                                           .since_ms = c->time_ms,
                                           .market = true};
    dsdn_receipt_make(c, &place, &made, &k->escrow);
    k->collected += standing.due;
    k->billed = (uint16_t)(standing.windows / DSDN_CONTRACT_WINDOWS);
    return DSDN_RESULT(OK);
}

/* Column allowed stays as it is: otherwise a buyer could turn the failures so far into a breach. */
bool dsdn_contract_shorten(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_state *s = c->state;
    uint32_t hours = dsdn_contract_elapsed(dsdn_contract_at(s, row), dsdn_clock(c)) / DSDN_CONTRACT_WINDOWS + 1;
    if (hours >= dsdn_contract_at(s, row)->hours) return false;

    struct dsdn_row_contract *k = dsdn_contract_edit(s, row);
    dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, dsdn_contract_ends(k), DSDN_DEADLINE_contract_end, k->contract, 32);
    uint64_t refund = dsdn_book_least(price_of_hours(k, k->hours - hours), k->escrow);
    dsdn_units_free(s, &k->escrow, k->buyer, refund, DSDN_MOVE_refund);
    uint32_t renewal = dsdn_contract_renewal(s, k);
    if (renewal != DSDN_NO_ROW) {
        struct dsdn_row_renewal *r = dsdn_renewal_edit(s, renewal);
        r->spent = dsdn_capped_sub(r->spent, refund);
    }
    k->hours = (uint16_t)hours;
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, dsdn_contract_ends(k), DSDN_DEADLINE_contract_end, k->contract, 32);
    return true;
}

dsdn_outcome dsdn_reduce_contract_cancelled(struct dsdn_context *c, const struct dsdn_ev_contract_cancelled *e)
{
    uint32_t row = dsdn_contract_find_hashed(c->state, e->contract, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(CONTRACT_UNKNOWN);
    const struct dsdn_row_contract *known = dsdn_contract_at(c->state, row);
    if (!dsdn_equal32(c->author, known->buyer)) return DSDN_RESULT_BY(c->state, NOT_AUTHORISED, known->buyer);
    if (known->state != DSDN_CONTRACT_RUNNING) return DSDN_UNMET_BY(c->state, CONTRACT_ENDED, known->state);
    uint32_t renewal = dsdn_contract_renewal(c->state, known);
    if (renewal != DSDN_NO_ROW) dsdn_renewal_end(c, renewal);
    return dsdn_contract_shorten(c, row) || renewal != DSDN_NO_ROW ? DSDN_RESULT(OK) : DSDN_RESULT(NO_EFFECT);
}

/* The log cannot tell a node that refuses work from a workload that cannot be done.  So no window fails, and the buyer gets only what
 * it could have had by cancelling.  A Linux program may fail by itself, and so may any workload without inputs or time. */
void dsdn_contract_unserved(struct dsdn_context *c, const struct dsdn_row_workload *w)
{
    const struct dsdn_state *s = c->state;
    if (w->pricing != DSDN_PRICING_CONTRACT || !dsdn_contract_running(s, w->contract)) return;
    bool had_time = w->due_ms - w->assigned_ms >= dsdn_whole(DSDN_SETTING(s, answer_ms)) / 30;
    if (dsdn_programs_needed(w->kind) != DSDN_PROGRAMS_WASM || !had_time || dsdn_work_inputs_gone(s, w)) return;
    uint32_t row = dsdn_contract_find(s, w->contract), renewal = dsdn_contract_renewal(s, dsdn_contract_at(s, row));
    dsdn_contract_shorten(c, row);
    if (renewal != DSDN_NO_ROW) dsdn_renewal_edit(c->state, renewal)->term = 0; /* this node gets no further contract */
}

void dsdn_fire_contract_end(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_contract_find(s, subject);
    if (row == DSDN_NO_ROW || dsdn_contract_at(s, row)->state != DSDN_CONTRACT_RUNNING) return;
    dsdn_contract_excuse(c, row);
    dsdn_contract_busy(s, subject, -dsdn_contract_at(s, row)->busy);
    struct dsdn_row_contract *k = dsdn_contract_edit_indexed(s, row);
    const struct dsdn_contract_standing standing = dsdn_contract_standing(k, UINT64_MAX);
    k->state = standing.breached ? DSDN_CONTRACT_BREACHED : DSDN_CONTRACT_FULFILLED;
    if (standing.breached) dsdn_reputation_failed(c, k->node, price_of_hours(k, standing.failed) / DSDN_CONTRACT_WINDOWS);
    dsdn_units_free(s, &k->escrow, k->buyer, k->escrow - dsdn_contract_standing(k, UINT64_MAX).due, DSDN_MOVE_refund);
    dsdn_renewal_continue(c, k);
    dsdn_seller_add(s, k->node, k->programs, 0, -k->slots);
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, dsdn_time_after(c->time_ms, DSDN_SETTING(s, claim_ms)), DSDN_DEADLINE_contract_gone, subject, 32);
}

void dsdn_fire_contract_gone(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_contract_find(c->state, subject);
    if (row == DSDN_NO_ROW) return;
    struct dsdn_row_contract *k = dsdn_contract_edit(c->state, row);
    dsdn_units_free(c->state, &k->escrow, k->buyer, k->escrow, DSDN_MOVE_refund);
    dsdn_contract_erase(c->state, row);
}
