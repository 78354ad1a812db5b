/* match.c: finds the rows of the book that a new offer or order meets (docs/rules/book.md, "Matching").
 *
 * The index has a shelf for each side, class, tier and term.  Every row on the shelves that a quote looks at suits it in all but the
 * price, so nobody can hide the book behind rows that cannot be filled. */
#include "roles/blame.h"
#include "roles/book/book.h"
#include "roles/book/effects.h"
#include "roles/chain/queries.h"
#include "roles/registry/queries.h"

enum { BY_PRIORITY, BY_OWNER };
enum { TERMS = 4, SHELF_SIDE = 128, SHELF_PROGRAMS = 16, SHELF_TIER = 4 };

static const uint16_t term_hours[TERMS] = {1, 24, 168, DSDN_BOOK_HOURS_MAX};

static uint32_t term_of(uint16_t hours)
{
    uint32_t term = 0;
    while (term < TERMS - 1 && hours > term_hours[term]) term++;
    return term;
}

uint16_t dsdn_book_term(uint16_t hours)
{
    return term_hours[term_of(hours)];
}

static uint8_t shelf_of(const struct dsdn_row_quote *q, bool order, uint32_t term)
{
    return (uint8_t)(SHELF_SIDE * order + SHELF_PROGRAMS * q->programs + SHELF_TIER * q->tier + (int)term);
}

void dsdn_quote_sort(struct dsdn_row_quote *q)
{
    q->shelf = shelf_of(q, q->side, term_of(q->hours));
    q->rank = q->side == DSDN_QUOTE_ORDER ? UINT64_MAX - q->price : q->price;
}

void dsdn_quotes_of_side(struct dsdn_walk *w, const struct dsdn_state *s, enum dsdn_quote_side side, uint8_t programs, enum dsdn_tier tier,
                         uint16_t hours)
{
    const struct dsdn_row_quote like = {.programs = programs, .tier = (uint8_t)tier};
    uint8_t shelf = shelf_of(&like, side == DSDN_QUOTE_ORDER, term_of(hours));
    dsdn_walk_begin(w, &s->tables[dsdn_TABLE_quote], BY_PRIORITY, &shelf, 1);
}

void dsdn_quotes_of_owner(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t owner[32])
{
    dsdn_walk_begin(w, &s->tables[dsdn_TABLE_quote], BY_OWNER, owner, 32);
}

dsdn_outcome dsdn_seller_refusal(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms)
{
    uint32_t row = dsdn_node_find(s, node);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    if (n->status != DSDN_NODE_ACTIVE || n->retiring) return DSDN_UNMET(NODE_STATUS);
    if (n->barred_until) return DSDN_UNMET_BY(s, NODE_COOLDOWN, n->barred_until);
    dsdn_outcome papers = dsdn_gate_papers(n->tls_not_after, n->binding_expiry, time_ms);
    if (papers) return papers;
    return dsdn_market_admits(s, n->operator) ? DSDN_RESULT(OK) : DSDN_UNMET(MARKET_UNLISTED);
}

/* Only a relation that both wallets have signed counts.  Anybody can create the others, and could clear the book so. */
static bool can_trade(const struct dsdn_state *s, const uint8_t node[32], const uint8_t buyer[32], uint64_t time_ms)
{
    if (dsdn_seller_refusal(s, node, time_ms) || !dsdn_market_admits(s, buyer)) return false;
    return !(dsdn_chain_affinity(s, dsdn_node_at(s, dsdn_node_find(s, node))->operator, buyer) & DSDN_AFFINE_SAME_OWNER);
}

/* The first row of each of some lists that are in order of priority.  A node has at most 16 offers, and each is a list of its own. */
struct heads {
    uint32_t rows[DSDN_BOOK_ROWS], cnt;
    struct dsdn_walk walks[TERMS];
    bool walking;
};

/* An offer suits the orders of its term and of shorter ones. */
static void heads_of_shelves(struct heads *h, const struct dsdn_state *s, const struct dsdn_row_quote *q)
{
    bool order = q->side == DSDN_QUOTE_ORDER;
    uint32_t own = term_of(q->hours);
    h->walking = true;
    h->cnt = 0;
    for (uint32_t term = order ? own : 0; term <= (order ? TERMS - 1 : own); term++, h->cnt++) {
        uint8_t shelf = shelf_of(q, !order, term);
        dsdn_walk_begin(&h->walks[h->cnt], &s->tables[dsdn_TABLE_quote], BY_PRIORITY, &shelf, 1);
        dsdn_walk_fetch(&h->walks[h->cnt], 4);
        h->rows[h->cnt] = dsdn_walk_next(&h->walks[h->cnt]);
    }
}

static void heads_of_node(struct heads *h, const struct dsdn_state *s, const struct dsdn_row_quote *q, const uint8_t node[32])
{
    uint8_t prefix[33] = {[32] = DSDN_QUOTE_OFFER};
    memcpy(prefix, node, 32);
    dsdn_walk_begin(h->walks, &s->tables[dsdn_TABLE_quote], BY_OWNER, prefix, sizeof prefix);
    h->walking = false;
    h->cnt = 0;
    for (uint32_t row; h->cnt < DSDN_BOOK_ROWS && (row = dsdn_walk_next(h->walks)) != DSDN_NO_ROW;) {
        const struct dsdn_row_quote *offer = dsdn_quote_at(s, row);
        if (offer->programs == q->programs && offer->tier == q->tier && offer->hours >= q->hours) h->rows[h->cnt++] = row;
    }
}

static bool precedes(const struct dsdn_row_quote *a, const struct dsdn_row_quote *b)
{
    return a->rank != b->rank ? a->rank < b->rank : a->ordinal < b->ordinal;
}

static uint32_t take_best(struct heads *h, const struct dsdn_state *s)
{
    uint32_t best = DSDN_NO_ROW, at = 0;
    for (uint32_t i = 0; i < h->cnt; i++)
        if (h->rows[i] != DSDN_NO_ROW && (best == DSDN_NO_ROW || precedes(dsdn_quote_at(s, h->rows[i]), dsdn_quote_at(s, best))))
            best = h->rows[at = i];
    if (best != DSDN_NO_ROW) h->rows[at] = h->walking ? dsdn_walk_next(&h->walks[at]) : DSDN_NO_ROW;
    return best;
}

void dsdn_book_match(const struct dsdn_state *s, const struct dsdn_row_quote *q, const uint8_t node[32], uint64_t time_ms,
                     struct dsdn_matches *out)
{
    struct heads heads;
    if (dsdn_zero32(node))
        heads_of_shelves(&heads, s, q);
    else
        heads_of_node(&heads, s, q, node);
    out->cnt = 0;
    out->more = false;
    for (uint32_t left = q->slots, row; left && (row = take_best(&heads, s)) != DSDN_NO_ROW;) {
        const struct dsdn_row_quote *rests = dsdn_quote_at(s, row);
        const struct dsdn_row_quote *order = q->side == DSDN_QUOTE_ORDER ? q : rests, *offer = order == q ? rests : q;
        if (offer->price > order->price) return;
        out->more = out->cnt == DSDN_BOOK_ROWS;
        if (out->more) return;
        bool trades = rests->expiry > time_ms && can_trade(s, offer->owner, order->owner, time_ms);
        uint8_t slots = trades ? (uint8_t)dsdn_book_least(left, rests->slots) : 0;
        out->list[out->cnt].row = row;
        out->list[out->cnt++].slots = slots;
        left -= slots;
    }
}

/* ---- offers for a renewal ---- */

static bool among(const uint32_t *rows, uint32_t cnt, uint32_t row)
{
    for (uint32_t i = 0; i < cnt; i++)
        if (rows[i] == row) return true;
    return false;
}

static bool is_wanted(const struct dsdn_state *s, const struct dsdn_row_renewal *r, uint32_t node)
{
    if (dsdn_renewal_takes_any_node(r) || among(r->nodes, r->nodes_cnt, node)) return true;
    if (node == DSDN_NO_ROW) return false;
    const uint8_t *operator = dsdn_node_at(s, node)->operator;
    for (uint32_t at = 0; at < r->operators_len; at += 32)
        if (dsdn_equal32(r->operators + at, operator)) return true;
    return r->recommended && dsdn_operator_allowed(s, operator);
}

bool dsdn_renewal_accepts(const struct dsdn_state *s, const struct dsdn_row_renewal *r, const uint8_t node[32], uint64_t time_ms)
{
    uint32_t row = dsdn_worker_find(s, node);
    if (row == DSDN_NO_ROW || dsdn_worker_at(s, row)->cpu < r->cpu || dsdn_worker_at(s, row)->memory_mb < r->memory_mb) return false;
    return is_wanted(s, r, dsdn_node_find(s, node)) && can_trade(s, node, r->buyer, time_ms);
}

struct vacancy {
    const struct dsdn_row_renewal *renewal;
    uint64_t time_ms;
    uint32_t others[DSDN_RENEWAL_PLACES], other_cnt; /* the nodes of the order's other renewals */
};

static bool fills(const struct dsdn_state *s, const struct vacancy *v, const struct dsdn_row_quote *offer)
{
    const struct dsdn_row_renewal *r = v->renewal;
    if (offer->slots < r->slots || offer->expiry <= v->time_ms || !dsdn_renewal_accepts(s, r, offer->owner, v->time_ms)) return false;
    uint32_t node = dsdn_node_find(s, offer->owner);
    for (uint32_t i = 0; r->apart && i < v->other_cnt; i++)
        if (dsdn_equal32(dsdn_node_at(s, v->others[i])->operator, dsdn_node_at(s, node)->operator)) return false;
    return !among(v->others, v->other_cnt, node) && !among(r->avoided, r->avoided_cnt, node);
}

/* No index leads from an operator to its offers, so a renewal that names operators has to look past those of all others. */
enum { SEARCHED_OFFERS = 256, SEARCHED_OFFERS_FOR_OPERATORS = 4096 };

static uint32_t first_to_fill(struct heads *h, const struct dsdn_state *s, const struct vacancy *v)
{
    const uint32_t most = dsdn_renewal_names_operators(v->renewal) ? SEARCHED_OFFERS_FOR_OPERATORS : SEARCHED_OFFERS;
    for (uint32_t left = most, row; left && (row = take_best(h, s)) != DSDN_NO_ROW; left--) {
        if (dsdn_quote_at(s, row)->price > v->renewal->price) break;
        if (fills(s, v, dsdn_quote_at(s, row))) return row;
    }
    return DSDN_NO_ROW;
}

uint32_t dsdn_contract_renewalfer(const struct dsdn_state *s, const struct dsdn_row_renewal *r, uint64_t time_ms)
{
    const struct dsdn_row_quote order = {.side = DSDN_QUOTE_ORDER, .programs = r->programs, .tier = r->tier, .hours = r->hours};
    struct vacancy v = {.renewal = r, .time_ms = time_ms};
    struct heads heads;
    for (uint8_t place = 0; place < DSDN_RENEWAL_PLACES; place++) {
        uint32_t other = dsdn_renewal_row(s, r->order_key, place);
        const struct dsdn_row_contract *k = other == DSDN_NO_ROW ? NULL : dsdn_contract_running(s, dsdn_renewal_at(s, other)->contract);
        uint32_t node = k ? dsdn_node_find(s, k->node) : DSDN_NO_ROW;
        if (node != DSDN_NO_ROW) v.others[v.other_cnt++] = node;
    }
    uint32_t best = DSDN_NO_ROW;
    if (!r->nodes_cnt || dsdn_renewal_names_operators(r)) {
        heads_of_shelves(&heads, s, &order);
        best = first_to_fill(&heads, s, &v);
    }
    for (uint32_t i = 0; i < r->nodes_cnt; i++) {
        heads_of_node(&heads, s, &order, dsdn_node_at(s, r->nodes[i])->id);
        uint32_t row = first_to_fill(&heads, s, &v);
        if (row != DSDN_NO_ROW && (best == DSDN_NO_ROW || precedes(dsdn_quote_at(s, row), dsdn_quote_at(s, best)))) best = row;
    }
    return best;
}

void dsdn_book_rows(const struct dsdn_state *s, uint32_t events, uint32_t *rows)
{
    uint32_t contracts = (uint32_t)dsdn_book_least(s->tables[dsdn_TABLE_quote].live_cnt, (uint64_t)events * DSDN_BOOK_ROWS);
    rows[dsdn_TABLE_contract] += contracts;
    rows[dsdn_sys_TABLE_deadline] += contracts;
}
