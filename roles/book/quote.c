/* quote.c: posting, cancelling and expiry of offers and orders (docs/rules/book.md, "The book"). */
#include "log/hash.h"
#include "roles/blame.h"
#include "roles/book/book.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/market/effects.h"
#include "roles/work/queries.h"

enum { SLOTS_MAX = 16 };

void dsdn_quote_key(const uint8_t author[32], const uint8_t id[32], uint8_t key[32])
{
    uint8_t message[64];
    memcpy(message, author, 32);
    memcpy(message + 32, id, 32);
    dsdn_tagged("dsdn/quote/5", message, sizeof message, key);
}

/* Each hour makes a receipt, which is as much work for the committee as that of a workload. */
uint64_t dsdn_book_least_price(const struct dsdn_state *s)
{
    uint64_t least = dsdn_work_least(s);
    return least ? least : 1;
}

/* OfferPosted and OrderPosted begin with the same fields. */
#define QUOTE_OF(e, which)                                                                                                         \
    ((struct dsdn_row_quote){.side = (which), .programs = dsdn_programs_of((e)->programs, (e)->images), .tier = (e)->tier, .slots = (e)->slots, .hours = (e)->hours, \
                             .price = (e)->price.units, .expiry = (e)->expiry})

static uint64_t escrow_needed(const struct dsdn_row_quote *q)
{
    return q->side == DSDN_QUOTE_ORDER ? dsdn_capped_mul((uint64_t)q->slots * q->hours, q->price) : 0;
}

/* The checks that both sides share.  Sets the key and the owner. */
static dsdn_outcome quote_refusal(const struct dsdn_state *s, struct dsdn_row_quote *q, const uint8_t author[32], const uint8_t id[32],
                                  bool known_asset, uint64_t time_ms)
{
    memcpy(q->owner, author, 32);
    dsdn_quote_key(author, id, q->quote);
    if (dsdn_quote_find(s, q->quote) != DSDN_NO_ROW) return DSDN_RESULT(CONFLICT);
    if (!known_asset) return DSDN_UNMET(ASSET_UNKNOWN);
    bool timely = !q->expiry || (q->expiry > time_ms && q->expiry <= dsdn_time_after(time_ms, DSDN_SETTING(s, claim_ms)));
    if (!q->slots || q->slots > SLOTS_MAX || !q->hours || q->hours > DSDN_BOOK_HOURS_MAX || q->price > DSDN_BOOK_PRICE_MAX || !timely)
        return DSDN_UNMET(QUOTE_SHAPE);
    return q->price < dsdn_book_least_price(s) ? DSDN_UNMET(REWARD_TOO_SMALL) : DSDN_RESULT(OK);
}

static dsdn_outcome offer_refusal(const struct dsdn_state *s, struct dsdn_row_quote *q, const uint8_t node[32],
                                  const struct dsdn_ev_offer_posted *e, uint64_t time_ms)
{
    *q = QUOTE_OF(e, DSDN_QUOTE_OFFER);
    dsdn_outcome outcome = quote_refusal(s, q, node, e->id, !e->price.asset, time_ms);
    if (outcome) return outcome;
    if (e->hours != dsdn_book_term(e->hours)) return DSDN_UNMET(QUOTE_SHAPE);
    if ((outcome = dsdn_seller_refusal(s, node, time_ms))) return outcome;
    uint32_t row = dsdn_worker_find(s, node);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(SLOTS_COMMITTED);
    const struct dsdn_row_worker *worker = dsdn_worker_at(s, row);
    const struct dsdn_row_seller *seller = dsdn_seller_of(s, node);
    uint32_t committed = seller ? (uint32_t)seller->offered + seller->sold : 0;
    bool covered = committed + e->slots <= worker->slots && worker->programs >= q->programs && worker->cpu &&
                   worker->memory_mb >= DSDN_BOOK_MEMORY_MB;
    return covered ? DSDN_RESULT(OK) : DSDN_UNMET(SLOTS_COMMITTED);
}

static dsdn_outcome order_refusal(const struct dsdn_state *s, struct dsdn_row_quote *q, const uint8_t buyer[32],
                                  const struct dsdn_ev_order_posted *e, uint64_t fee, uint64_t time_ms)
{
    *q = QUOTE_OF(e, DSDN_QUOTE_ORDER);
    dsdn_outcome outcome = quote_refusal(s, q, buyer, e->id, !e->price.asset, time_ms);
    if (outcome) return outcome;
    if (e->expiry && !dsdn_zero32(e->node)) return DSDN_UNMET(QUOTE_SHAPE);
    if (!dsdn_market_admits(s, buyer)) return DSDN_UNMET(MARKET_UNLISTED);
    uint64_t needs = dsdn_capped_add(escrow_needed(q), fee);
    return needs > dsdn_chain_spendable(s, buyer, time_ms) ? dsdn_short_of(s, DSDN_UNMET(BALANCE_TOO_LOW), buyer, time_ms, needs) : DSDN_RESULT(OK);
}

dsdn_outcome dsdn_offer_refusal(const struct dsdn_state *s, const uint8_t node[32], const struct dsdn_ev_offer_posted *e, uint64_t time_ms)
{
    struct dsdn_row_quote q;
    return offer_refusal(s, &q, node, e, time_ms);
}

dsdn_outcome dsdn_order_refusal(const struct dsdn_state *s, const uint8_t buyer[32], const struct dsdn_ev_order_posted *e, uint64_t time_ms)
{
    struct dsdn_row_quote q;
    return order_refusal(s, &q, buyer, e, 0, time_ms);
}

/* Gives back the slots or the escrow that a quote has left. */
static void release(struct dsdn_state *s, struct dsdn_row_quote *q)
{
    if (q->side == DSDN_QUOTE_OFFER && q->slots) dsdn_seller_add(s, q->owner, q->programs, -q->slots, 0);
    if (q->escrow) dsdn_units_free(s, &q->escrow, q->owner, q->escrow, DSDN_MOVE_refund);
}

void dsdn_quote_remove(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_quote *q = dsdn_quote_edit(c->state, row);
    dsdn_deadline_clear(c, DSDN_CLOCK_TIME, q->expiry, DSDN_DEADLINE_quote_end, q->quote, 32);
    release(c->state, q);
    dsdn_quote_erase(c->state, row);
}

/* Fills or removes the rows that were found, and leaves the rest of the quote in the book if it is to wait. */
/* The sellers' rows are far apart in memory, so all are fetched before the first is needed. */
__attribute__((always_inline)) static inline void fetch_sellers(const struct dsdn_state *s, const struct dsdn_matches *matches)
{
    const struct dsdn_table *sellers = &s->tables[dsdn_TABLE_seller];
    uint64_t hashes[DSDN_BOOK_ROWS];
    for (uint32_t i = 0; sellers->live_cnt && i < matches->cnt; i++) {
        hashes[i] = dsdn_key_hash(&s->hash_key, dsdn_quote_at(s, matches->list[i].row)->owner, 32);
        dsdn_table_prefetch_slot(sellers, hashes[i]);
    }
    for (uint32_t i = 0; sellers->live_cnt && i < matches->cnt; i++) dsdn_table_prefetch_row(sellers, hashes[i]);
}

static void trade(struct dsdn_context *c, struct dsdn_row_quote *q, const struct dsdn_matches *matches)
{
    struct dsdn_state *s = c->state;
    bool order = q->side == DSDN_QUOTE_ORDER;
    if (order) fetch_sellers(s, matches);
    for (uint32_t i = 0; i < matches->cnt; i++) {
        struct dsdn_row_quote *rests = dsdn_quote_edit(s, matches->list[i].row);
        uint8_t slots = matches->list[i].slots;
        if (slots) dsdn_contract_begin(c, order ? rests : q, order ? q : rests, slots, rests->price);
        if (!slots || !rests->slots) dsdn_quote_remove(c, matches->list[i].row);
    }
    if (!q->slots || !q->expiry || matches->more) {
        release(s, q);
        return;
    }
    uint64_t saved = dsdn_capped_sub(q->escrow, escrow_needed(q)); /* on offers below its price */
    if (saved) dsdn_units_free(s, &q->escrow, q->owner, saved, DSDN_MOVE_refund);
    q->ordinal = c->ordinal;
    dsdn_quote_sort(q);
    struct dsdn_row_quote *kept = dsdn_quote_edit_indexed(s, dsdn_quote_insert(s, q->quote));
    *kept = *q;
    kept->escrow = 0;
    dsdn_units_pass(s, &q->escrow, &kept->escrow, q->escrow, DSDN_MOVE_escrow);
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, q->expiry, DSDN_DEADLINE_quote_end, q->quote, 32);
}

dsdn_outcome dsdn_reduce_offer_posted(struct dsdn_context *c, const struct dsdn_ev_offer_posted *e)
{
    static const uint8_t any[32];
    struct dsdn_state *s = c->state;
    struct dsdn_row_quote q;
    struct dsdn_matches matches;
    dsdn_outcome outcome = offer_refusal(s, &q, c->author, e, c->time_ms);
    if (outcome) return outcome;
    dsdn_book_match(s, &q, any, c->time_ms, &matches);
    if (!matches.cnt && !q.expiry) return DSDN_RESULT(NO_EFFECT);

    dsdn_reputation_begin(c, c->author); /* a breach is found by a deadline, which cannot make the row */
    if (!dsdn_seller_of(s, c->author)) dsdn_seller_insert(s, c->author);
    dsdn_seller_add(s, c->author, q.programs, q.slots, 0);
    trade(c, &q, &matches);
    return DSDN_RESULT(OK);
}

/* An order pays for the most contracts that it can become.  A node has at most 16 offers, which are free. */
dsdn_outcome dsdn_reduce_order_posted(struct dsdn_context *c, const struct dsdn_ev_order_posted *e)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_quote q;
    struct dsdn_matches matches;
    dsdn_outcome outcome = order_refusal(s, &q, c->author, e, dsdn_price_of(c, e->slots), c->time_ms);
    if (outcome) return outcome;
    dsdn_book_match(s, &q, e->node, c->time_ms, &matches);
    if (!matches.cnt && !q.expiry) return DSDN_RESULT(NO_EFFECT);

    dsdn_price(c, e->slots); /* the balance covers it */
    dsdn_units_hold(s, c->author, &q.escrow, escrow_needed(&q), DSDN_MOVE_escrow);
    trade(c, &q, &matches);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_quote_cancelled(struct dsdn_context *c, const struct dsdn_ev_quote_cancelled *e)
{
    uint32_t row = dsdn_quote_find_hashed(c->state, e->quote, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(QUOTE_UNKNOWN);
    if (!dsdn_equal32(c->author, dsdn_quote_at(c->state, row)->owner))
        return DSDN_RESULT_BY(c->state, NOT_AUTHORISED, dsdn_quote_at(c->state, row)->owner);

    dsdn_quote_remove(c, row);
    return DSDN_RESULT(OK);
}

void dsdn_fire_quote_end(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_quote_find(c->state, subject);
    if (row == DSDN_NO_ROW) return;
    release(c->state, dsdn_quote_edit(c->state, row));
    dsdn_quote_erase(c->state, row);
}
