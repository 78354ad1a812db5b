/* offer.c: the node offers slots in the order book, and collects what its contracts have earned (docs/rules/book.md).
 *
 * It keeps one offer for the slots that are not sold, and replaces it when the terms differ or it has expired.  Offers that the operator
 * made with `dsdn market offer` stay as long as the node takes workloads.  All of that follows from the state, so nothing is kept
 * across a restart.
 *
 * A buyer can renew any contract for ever unless its node objects, so the node also holds renewals to its present terms. */
#include "sinks/node/private.h"

#include "log/hash.h"
#include "roles/book/queries.h"
#include "roles/dsdn.h"
#include "roles/gas/queries.h"
#include "roles/protocol.h"
#include "roles/rules.h"
#include "roles/work/queries.h"

enum {
    OFFER_MS = 3600000, /* so long the offer of a node that has died stays in the book */
    CLAIM_PARTS = 2     /* an offer lasts at most half of claim_ms, so that our clock may be ahead */
};

static bool takes_workloads(const struct dsdn_node *n)
{
    return n->options.computes && !n->options.direct && !n->compute.rests;
}

/* The ID of the node's own offer follows from its expiry, which tells it apart from those of the operator. */
static void offer_id(uint64_t expiry, uint8_t id[32])
{
    uint8_t bytes[8];
    dsdn_store64(bytes, expiry);
    dsdn_tagged("dsdn/offer-id/5", bytes, sizeof bytes, id);
}

static bool is_manual(const struct dsdn_row_quote *q)
{
    uint8_t id[32], key[32];
    offer_id(q->expiry, id);
    dsdn_quote_key(q->owner, id, key);
    return !dsdn_equal32(key, q->quote);
}

static uint32_t slots_for_sale(const struct dsdn_node_options *o)
{
    if (!o->offer.price || o->direct || (o->offer.programs && !o->programs)) return 0;
    return o->offer.slots && o->offer.slots < o->computes ? o->offer.slots : o->computes;
}

/* The slots that the policy would offer now. */
static uint8_t slots_to_offer(const struct dsdn_node *n, const struct dsdn_state *s)
{
    const struct dsdn_node_options *o = &n->options;
    const struct dsdn_row_seller *seller = dsdn_seller_of(s, o->key->public_key);
    if (!takes_workloads(n) || dsdn_protocol_is_outdated(dsdn_head(s)->version)) return 0;
    uint32_t most = slots_for_sale(o), taken = seller ? seller->sold : 0;
    struct dsdn_walk walk;
    dsdn_quotes_of_owner(&walk, s, o->key->public_key);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW && dsdn_quote_at(s, row)->side == DSDN_QUOTE_OFFER;)
        if (is_manual(dsdn_quote_at(s, row))) taken += dsdn_quote_at(s, row)->slots;
    return most > taken ? (uint8_t)(most - taken) : 0;
}

static bool has_terms(const struct dsdn_row_quote *q, const struct dsdn_ev_offer_posted *e)
{
    return q->slots == e->slots && q->price == e->price.units && q->hours == e->hours && q->tier == e->tier &&
           q->programs == dsdn_programs_of(e->programs, e->images);
}

static void look_at_offers(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    const struct dsdn_state *s = v->state;
    const struct dsdn_node_offer *policy = &n->options.offer;
    const uint8_t *me = n->options.key->public_key;
    struct offers *o = &n->offers;
    uint64_t time_ms = node_time(v), least = dsdn_book_least_price(s), life_ms = (uint64_t)DSDN_SETTING(s, claim_ms) / CLAIM_PARTS;
    bool images = policy->images && node_takes_images(n, s);
    o->offer = (struct dsdn_ev_offer_posted){.id = o->id,
                                             .programs = policy->programs || images,
                                             .images = images,
                                             .tier = policy->tier,
                                             .slots = slots_to_offer(n, s),
                                             .hours = policy->hours,
                                             .price = {0, policy->price > least ? policy->price : least},
                                             .expiry = time_ms + (life_ms < OFFER_MS ? life_ms : OFFER_MS)};
    offer_id(o->offer.expiry, o->id);
    struct dsdn_walk walk;
    bool stands = false;
    dsdn_quotes_of_owner(&walk, s, me);
    for (uint32_t row; !o->cancels && (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct dsdn_row_quote *q = dsdn_quote_at(s, row);
        if (q->side != DSDN_QUOTE_OFFER) break;
        if (takes_workloads(n) && is_manual(q) && (q->programs != DSDN_PROGRAMS_IMAGES || node_takes_images(n, s))) continue;
        o->cancels = stands || !has_terms(q, &o->offer);
        memcpy(o->cancelled, q->quote, 32);
        stands = true;
    }
    if (stands || !o->offer.slots) return;
    o->refusal = dsdn_offer_refusal(s, me, &o->offer, time_ms);
    o->posts = !o->refusal && dsdn_gas_to_spare(s, me);
}

static bool within_policy(const struct dsdn_node_offer *policy, const struct dsdn_row_contract *k)
{
    return k->tier <= policy->tier && k->hours <= policy->hours &&
           k->programs <= dsdn_programs_of(policy->programs || policy->images, policy->images);
}

/* If more slots are sold than are for sale, the contracts that come first in the index keep theirs. */
static bool sells_again(const struct dsdn_node *n, const struct dsdn_state *s, const struct dsdn_row_contract *k)
{
    struct dsdn_walk walk;
    uint32_t left = slots_for_sale(&n->options);
    dsdn_contracts_of_node(&walk, s, k->node);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct dsdn_row_contract *other = dsdn_contract_at(s, row);
        bool can_renew = !other->declined || dsdn_contract_renewal(s, other) != DSDN_NO_ROW;
        bool fits = can_renew && other->slots <= left && within_policy(&n->options.offer, other);
        if (other == k) return fits;
        if (fits) left -= other->slots;
    }
    return false;
}

/* The price for a RenewalDeclined, or 0 if none is due.  A price that no buyer can accept lets the contract run to its end.  A contract
 * without a renewal is declined too, because its buyer could add one at the last moment. */
static uint64_t price_to_ask(const struct dsdn_node *n, const struct dsdn_state *s, const struct dsdn_row_contract *k)
{
    if (dsdn_protocol_is_outdated(dsdn_head(s)->version) || k->state != DSDN_CONTRACT_RUNNING || !dsdn_gas_to_spare(s, k->node)) return 0;
    uint64_t price = n->options.offer.price > k->price ? n->options.offer.price : k->price;
    if (!sells_again(n, s, k)) price = DSDN_BOOK_PRICE_MAX + 1;
    uint32_t renewal = dsdn_contract_renewal(s, k);
    bool settled = renewal == DSDN_NO_ROW ? k->declined || price == k->price : price == dsdn_renewal_at(s, renewal)->asked;
    return settled ? 0 : price;
}

static bool worth_collecting(const struct dsdn_node *n, const struct dsdn_state *s, const struct dsdn_row_contract *k)
{
    uint64_t fee = n->options.direct ? (uint64_t)DSDN_SETTING(s, direct_fee) : 0;
    return dsdn_contract_standing(k, dsdn_clock_latest(s)).due > fee;
}

static void look_at_contracts(struct dsdn_node *n, const struct dsdn_state *s)
{
    struct offers *o = &n->offers;
    struct dsdn_walk walk;
    dsdn_contracts_of_node(&walk, s, n->options.key->public_key);
    for (uint32_t row; o->due_cnt < CONTRACTS_AT_ONCE && (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct dsdn_row_contract *k = dsdn_contract_at(s, row);
        if (worth_collecting(n, s, k) || price_to_ask(n, s, k)) memcpy(o->due[o->due_cnt++], k->contract, 32);
    }
}

void node_offer_look(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    struct offers *o = &n->offers;
    const struct dsdn_row_seller *seller = dsdn_seller_of(v->state, n->options.key->public_key);
    o->sold = seller ? seller->sold : 0;
    o->cancels = o->posts = false;
    o->due_cnt = 0;
    if (n->bundle) return; /* it may contain these events */
    o->refusal = DSDN_OUTCOME(DSDN_OUTCOME_OK, 0);
    look_at_offers(n, v);
    look_at_contracts(n, v->state);
}

bool node_offer_presses(const struct dsdn_node *n)
{
    return n->offers.cancels || n->offers.posts || n->offers.due_cnt;
}

static uint32_t put_contract(const struct dsdn_node *n, struct saying *s, const uint8_t contract[32])
{
    const struct dsdn_state *state = s->v->state;
    uint32_t row = dsdn_contract_find(state, contract);
    if (row == DSDN_NO_ROW) return 0;
    bool collects = worth_collecting(n, state, dsdn_contract_at(state, row));
    uint64_t price = price_to_ask(n, state, dsdn_contract_at(state, row));
    if (collects) node_put(s, dsdn_EVENT_contract_collected, &(struct dsdn_ev_contract_collected){contract});
    if (price) node_put(s, dsdn_EVENT_renewal_declined, &(struct dsdn_ev_renewal_declined){contract, {0, price}});
    return (uint32_t)collects + (price != 0);
}

uint32_t node_offer_put(struct dsdn_node *n, struct saying *s)
{
    struct offers *o = &n->offers;
    uint32_t events = (uint32_t)o->cancels + o->posts;
    if (o->cancels) node_put(s, dsdn_EVENT_quote_cancelled, &(struct dsdn_ev_quote_cancelled){o->cancelled});
    if (o->posts) node_put(s, dsdn_EVENT_offer_posted, &o->offer);
    for (uint32_t i = 0; i < o->due_cnt; i++) events += put_contract(n, s, o->due[i]);
    o->cancels = o->posts = false;
    o->due_cnt = 0;
    return events;
}

dsdn_outcome dsdn_node_offer_refusal(const struct dsdn_node *n)
{
    return n->offers.refusal;
}
