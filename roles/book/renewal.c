/* renewal.c: buys one contract after another from a buyer's account (docs/rules/book.md, "Renewals").
 *
 * A renewal holds no tokens.  It either has a running contract, which is continued when it ends, or is vacant
 * and has a review scheduled.  Only deadlines buy, and each buys at most one contract. */
#include "log/hash.h"
#include "roles/blame.h"
#include "roles/book/book.h"
#include "roles/chain/effects.h"
#include "roles/chain/price.h"
#include "roles/registry/queries.h"
#include "roles/rent/queries.h"

enum {
    PERIOD_HOURS = 720,
    SILENT_WINDOWS = 2, /* an outage of the log can take one */
    AVOIDED_MAX = 16,
    BACKOFF = 4 /* a search waits for this part of the vacancy so far, so a period has about 35 */
};

/* ---- queries ---- */

uint32_t dsdn_renewal_row(const struct dsdn_state *s, const uint8_t order_key[32], uint8_t place)
{
    uint8_t key[dsdn_KEY_LEN_renewal] = {[32] = place};
    memcpy(key, order_key, 32);
    return dsdn_renewal_find(s, key);
}

uint32_t dsdn_contract_renewal(const struct dsdn_state *s, const struct dsdn_row_contract *k)
{
    for (uint8_t place = 0; place < DSDN_RENEWAL_PLACES; place++) {
        uint32_t row = dsdn_renewal_row(s, k->order_key, place);
        if (row != DSDN_NO_ROW && dsdn_equal32(dsdn_renewal_at(s, row)->contract, k->contract)) return row;
    }
    return DSDN_NO_ROW;
}

uint64_t dsdn_renewal_budget(const struct dsdn_state *s, const struct dsdn_row_renewal *r, uint64_t time_ms)
{
    uint64_t spent = dsdn_clock_at(s, time_ms) < r->period_end ? r->spent : 0;
    return dsdn_book_least(dsdn_capped_sub(r->limit, spent), dsdn_payer_available(s, r->buyer, time_ms));
}

static uint64_t window_ms(const struct dsdn_state *s)
{
    return dsdn_whole(DSDN_SETTING(s, contract_hour_ms)) / DSDN_CONTRACT_WINDOWS;
}

static uint64_t hours_ms(const struct dsdn_state *s, uint64_t hours)
{
    return dsdn_capped_mul(window_ms(s), DSDN_CONTRACT_WINDOWS * hours);
}

static uint64_t silent_from(const struct dsdn_row_contract *k)
{
    return dsdn_capped_add(k->begun_ms, dsdn_capped_mul(k->window_ms, (uint64_t)k->heard + SILENT_WINDOWS));
}

static uint64_t last_window(const struct dsdn_row_contract *k)
{
    return dsdn_capped_sub(dsdn_contract_ends(k), k->window_ms);
}

static uint64_t next_price(const struct dsdn_state *s, const struct dsdn_row_renewal *r)
{
    uint64_t least = dsdn_book_least_price(s);
    return r->asked > least ? r->asked : least;
}

/* Judged at the deadline's reading: later heartbeats may still wait for forced inclusion. */
static bool stays(const struct dsdn_context *c, const struct dsdn_row_renewal *r,
                  const struct dsdn_row_contract *k, uint64_t reading)
{
    const struct dsdn_state *s = c->state;
    uint32_t node = dsdn_node_find(s, k->node);
    if (reading >= silent_from(k) || node == DSDN_NO_ROW) return false;
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    if (reading < last_window(k)) return !dsdn_gate_papers(n->tls_not_after, n->binding_expiry, c->time_ms);
    bool same = k->programs == r->programs && k->tier == r->tier && k->slots == r->slots;
    return same && r->term && next_price(s, r) <= r->price && dsdn_renewal_accepts(s, r, k->node, c->time_ms);
}

/* ---- reviews ---- */

static void review_at(struct dsdn_context *c, struct dsdn_row_renewal *r, uint64_t due)
{
    if (r->review_ms)
        dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, r->review_ms, DSDN_DEADLINE_renewal_review, r,
                            dsdn_KEY_LEN_renewal);
    r->review_ms = due;
    if (due)
        dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, due, DSDN_DEADLINE_renewal_review, r,
                          dsdn_KEY_LEN_renewal);
}

/* Never later than it was due, or a node could put it off for ever. */
static void review_soon(struct dsdn_context *c, struct dsdn_row_renewal *r)
{
    uint64_t due = dsdn_capped_add(dsdn_clock(c), 1);
    if (!r->review_ms || due < r->review_ms) review_at(c, r, due);
}

/* The review in the last window gives a successor time to take over from a node that will not stay. */
static void watch(struct dsdn_context *c, struct dsdn_row_renewal *r, const struct dsdn_row_contract *k)
{
    review_at(c, r, dsdn_book_least(silent_from(k), last_window(k)));
}

void dsdn_renewal_end(struct dsdn_context *c, uint32_t row)
{
    review_at(c, dsdn_renewal_edit(c->state, row), 0);
    dsdn_renewal_erase(c->state, row);
}

/* ---- changing contracts ---- */

static void vacate(struct dsdn_context *c, struct dsdn_row_renewal *r)
{
    memset(r->contract, 0, 32);
    r->vacant_ms = dsdn_clock(c);
}

static void leave(struct dsdn_context *c, struct dsdn_row_renewal *r, const struct dsdn_row_contract *k)
{
    uint32_t node = dsdn_node_find(c->state, k->node), at = 0;
    while (at < r->avoided_cnt && r->avoided[at] != node) at++;
    if (node != DSDN_NO_ROW && at == r->avoided_cnt && at < AVOIDED_MAX) r->avoided[r->avoided_cnt++] = node;
    dsdn_contract_shorten(c, dsdn_contract_find(c->state, k->contract));
    vacate(c, r);
}

static void forgive(struct dsdn_row_renewal *r)
{
    memset(r->avoided, 0, sizeof r->avoided);
    r->avoided_cnt = 0;
}

/* Buys as many hours as the budget allows.  False, and nothing has changed, if that is none. */
static bool buy(struct dsdn_context *c, struct dsdn_row_renewal *r, const uint8_t node[32], uint64_t price,
                uint16_t term)
{
    struct dsdn_state *s = c->state;
    uint64_t fee = dsdn_row_price(s, 1), hourly = dsdn_capped_mul(r->slots, price);
    uint64_t affordable = hourly ? dsdn_capped_sub(dsdn_renewal_budget(s, r, c->time_ms), fee) / hourly : 0;
    uint16_t hours = (uint16_t)dsdn_book_least(affordable, dsdn_book_least(r->hours, term));
    uint8_t message[48], key[32];
    memcpy(message, r->order_key, 32);
    dsdn_store64(message + 32, r->ordinal);
    dsdn_store64(message + 40, r->bought);
    dsdn_tagged("dsdn/contract/7", message, sizeof message, key);
    if (!hours || dsdn_contract_find(s, key) != DSDN_NO_ROW) return false;

    struct dsdn_row_quote order = {.programs = r->programs, .tier = r->tier, .hours = hours};
    memcpy(order.quote, r->order_key, 32);
    memcpy(order.owner, r->buyer, 32);
    struct dsdn_row_contract *k = dsdn_contract_open(c, key, node, &order, r->slots, price);
    if (fee) dsdn_chain_charge(s, r->buyer, fee, DSDN_MOVE_row_fee);
    dsdn_units_hold(s, r->buyer, &k->escrow, hours * hourly, DSDN_MOVE_escrow);
    dsdn_seller_add(s, node, r->programs, 0, r->slots);
    if (dsdn_clock(c) >= r->period_end) {
        r->period_end = dsdn_capped_add(dsdn_clock(c), hours_ms(s, PERIOD_HOURS));
        r->spent = 0;
    }
    r->spent += fee + hours * hourly;
    r->bought++;
    r->asked = price;
    r->term = term;
    memcpy(r->contract, key, 32);
    watch(c, r, k);
    return true;
}

void dsdn_renewal_continue(struct dsdn_context *c, const struct dsdn_row_contract *k)
{
    uint32_t row = dsdn_contract_renewal(c->state, k);
    if (row == DSDN_NO_ROW) return;
    struct dsdn_row_renewal *r = dsdn_renewal_edit(c->state, row);
    if (!stays(c, r, k, dsdn_contract_ends(k)))
        leave(c, r, k);
    else if (buy(c, r, k->node, next_price(c->state, r), r->term))
        forgive(r);
    else
        vacate(c, r);
    if (dsdn_zero32(r->contract)) review_soon(c, r);
}

/* With a full list it waits, so that nodes which sell and decline cannot use up the limit at once. */
static bool take_offer(struct dsdn_context *c, struct dsdn_row_renewal *r)
{
    struct dsdn_state *s = c->state;
    uint32_t row = r->avoided_cnt < AVOIDED_MAX ? dsdn_contract_renewalfer(s, r, c->time_ms) : DSDN_NO_ROW;
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_row_quote *offer = dsdn_quote_at(s, row);
    if (!buy(c, r, offer->owner, offer->price, offer->hours)) return false;
    dsdn_seller_add(s, offer->owner, offer->programs, -r->slots, 0);
    dsdn_quote_edit(s, row)->slots -= r->slots;
    if (!dsdn_quote_at(s, row)->slots) dsdn_quote_remove(c, row);
    return true;
}

static void search(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_renewal *r = dsdn_renewal_edit(s, row);
    uint64_t now = dsdn_clock(c), vacant = dsdn_capped_sub(now, r->vacant_ms);
    if (vacant >= hours_ms(s, 1)) forgive(r);
    if (take_offer(c, r)) return;
    uint64_t due = dsdn_capped_add(now, vacant / BACKOFF > window_ms(s) ? vacant / BACKOFF : window_ms(s));
    if (vacant >= hours_ms(s, PERIOD_HOURS) || due == now)
        dsdn_renewal_end(c, row);
    else
        review_at(c, r, now < r->period_end ? dsdn_book_least(due, r->period_end) : due);
}

void dsdn_fire_renewal_review(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_renewal_find(c->state, subject);
    if (row == DSDN_NO_ROW) return;
    struct dsdn_row_renewal *r = dsdn_renewal_edit(c->state, row);
    const struct dsdn_row_contract *k = dsdn_contract_running(c->state, r->contract);
    uint64_t reading = r->review_ms;
    r->review_ms = 0;
    if (k && stays(c, r, k, reading)) {
        if (reading < last_window(k)) watch(c, r, k);
        return;
    }
    if (k) leave(c, r, k);
    search(c, row);
}

/* ---- events ---- */

static dsdn_outcome terms_refusal(const struct dsdn_context *c, const struct dsdn_ev_renewal_set *e)
{
    if (!e->slots || !e->hours || e->hours > DSDN_BOOK_HOURS_MAX || e->price.units > DSDN_BOOK_PRICE_MAX)
        return DSDN_UNMET(QUOTE_SHAPE);
    if (e->price.units < dsdn_book_least_price(c->state)) return DSDN_UNMET(REWARD_TOO_SMALL);
    if (!dsdn_market_admits(c->state, c->author)) return DSDN_UNMET(MARKET_UNLISTED);
    for (size_t i = 0; i < e->nodes.count; i++)
        if (dsdn_node_find(c->state, e->nodes.items + 32 * i) == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    return DSDN_RESULT(OK);
}

static dsdn_outcome adoption_refusal(const struct dsdn_state *s, const uint8_t contract[32],
                                     const uint8_t order_key[32], uint32_t renewal)
{
    uint32_t row = dsdn_contract_find(s, contract);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(CONTRACT_UNKNOWN);
    const struct dsdn_row_contract *k = dsdn_contract_at(s, row);
    if (!dsdn_equal32(k->order_key, order_key)) return DSDN_RESULT_BY(s, NOT_AUTHORISED, k->order_key);
    if (k->state != DSDN_CONTRACT_RUNNING) return DSDN_UNMET_BY(s, CONTRACT_ENDED, k->state);
    uint32_t other = dsdn_contract_renewal(s, k);
    bool taken = other == DSDN_NO_ROW ? k->declined : other != renewal;
    return taken ? DSDN_RESULT(CONFLICT) : DSDN_RESULT(OK);
}

static void set_terms(const struct dsdn_state *s, struct dsdn_row_renewal *r,
                      const struct dsdn_ev_renewal_set *e)
{
    r->limit = e->limit.units;
    r->price = e->price.units;
    r->programs = e->programs;
    r->tier = e->tier;
    r->slots = e->slots;
    r->hours = e->hours;
    r->cpu = e->cpu;
    r->memory_mb = e->memory_mb;
    r->apart = e->apart;
    memset(r->nodes, 0, sizeof r->nodes);
    r->nodes_cnt = (uint8_t)e->nodes.count;
    for (size_t i = 0; i < e->nodes.count; i++) r->nodes[i] = dsdn_node_find(s, e->nodes.items + 32 * i);
    static_assert(sizeof r->operators == 32 * DSDN_RENEWAL_OPERATORS);
    memset(r->operators, 0, sizeof r->operators);
    r->operators_len = (uint8_t)(32 * e->operators.count);
    if (r->operators_len) memcpy(r->operators, e->operators.items, r->operators_len);
    r->recommended = e->recommended;
    const struct dsdn_row_contract *k = dsdn_contract_running(s, e->contract);
    if (!k || dsdn_equal32(r->contract, k->contract)) return;
    memcpy(r->contract, k->contract, 32);
    r->asked = k->price;
    r->term = dsdn_book_term(k->hours);
}

/* A repeat has an effect, and costs the fee: it begins the search of a vacant renewal anew. */
dsdn_outcome dsdn_reduce_renewal_set(struct dsdn_context *c, const struct dsdn_ev_renewal_set *e)
{
    struct dsdn_state *s = c->state;
    uint8_t key[dsdn_KEY_LEN_renewal] = {[32] = e->place};
    dsdn_quote_key(c->author, e->id, key);
    uint32_t row = dsdn_renewal_find(s, key);
    if (e->limit.asset || e->price.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (!e->limit.units) {
        if (row == DSDN_NO_ROW) return DSDN_RESULT(NO_EFFECT);
        dsdn_renewal_end(c, row);
        return DSDN_RESULT(OK);
    }
    dsdn_outcome refused = terms_refusal(c, e);
    if (!refused && !dsdn_zero32(e->contract)) refused = adoption_refusal(s, e->contract, key, row);
    if (!refused) refused = dsdn_price(c, 1);
    if (refused) return refused;

    if (row == DSDN_NO_ROW) {
        row = dsdn_renewal_insert(s, key);
        memcpy(dsdn_renewal_edit_indexed(s, row)->buyer, c->author, 32);
        dsdn_renewal_edit(s, row)->ordinal = c->ordinal;
    }
    struct dsdn_row_renewal *r = dsdn_renewal_edit(s, row);
    set_terms(s, r, e);
    r->vacant_ms = dsdn_clock(c);
    review_soon(c, r);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_renewal_declined(struct dsdn_context *c, const struct dsdn_ev_renewal_declined *e)
{
    struct dsdn_state *s = c->state;
    uint32_t contract = dsdn_contract_find_hashed(s, e->contract, c->hash[0]);
    if (contract == DSDN_NO_ROW) return DSDN_UNMET(CONTRACT_UNKNOWN);
    const struct dsdn_row_contract *k = dsdn_contract_at(s, contract);
    if (!dsdn_equal32(c->author, k->node)) return DSDN_RESULT_BY(s, NOT_AUTHORISED, k->node);
    if (e->price.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (k->state != DSDN_CONTRACT_RUNNING) return DSDN_UNMET_BY(s, CONTRACT_ENDED, k->state);
    uint32_t row = dsdn_contract_renewal(s, k);
    if (k->declined && (row == DSDN_NO_ROW || e->price.units == dsdn_renewal_at(s, row)->asked))
        return DSDN_RESULT(NO_EFFECT);

    /* Otherwise the buyer could adopt it just before each end, and keep the old price for ever. */
    dsdn_contract_edit(s, contract)->declined = 1;
    if (row == DSDN_NO_ROW) return DSDN_RESULT(OK);
    struct dsdn_row_renewal *r = dsdn_renewal_edit(s, row);
    if (e->price.units)
        r->asked = e->price.units;
    else
        leave(c, r, k);
    review_soon(c, r);
    return DSDN_RESULT(OK);
}
