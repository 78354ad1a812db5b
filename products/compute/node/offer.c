/* offer.c: the operator's options for selling slots in the order book, and what the node says about it. */
#include "products/network/node/private.h"

#include "roles/book/queries.h"
#include "roles/codes.h"
#include "roles/protocol.h"
#include "statemachine/clock.h"
#include "views/amounts.h"

int offer_policy(const struct node_options *o, struct dsdn_node_offer *out, struct dsdn_error *error)
{
    struct amount price;
    uint16_t usual_hours = o->offer_images ? DSDN_BOOK_HOURS_MAX : 24; /* services stay for long */
    *out = (struct dsdn_node_offer){.slots = (uint8_t)o->offer_slots,
                                    .hours = o->offer_hours ? (uint16_t)o->offer_hours : usual_hours,
                                    .programs = o->offer_programs,
                                    .images = o->offer_images};
    if (!o->offer_price) {
        bool given = o->offer_slots || o->offer_hours || o->offer_tier || o->offer_programs || o->offer_images;
        return given ? dsdn_fail(error, DSDN_E_USAGE, "the other --offer options need --offer-price") : DSDN_OK;
    }
    int rc = amount_parse(o->offer_price, &price, error);
    if (rc) return rc;
    if (price.unit != AMOUNT_TOKENS || price.value > DSDN_BOOK_PRICE_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "--offer-price must be in NUSA, and at most 2814749");
    out->price = price.value;
    while (o->offer_tier && out->tier < DSDN_TIER_CNT && strcmp(o->offer_tier, dsdn_tier_name(out->tier)) != 0) out->tier++;
    if (out->tier == DSDN_TIER_CNT) return dsdn_fail(error, DSDN_E_USAGE, "--offer-tier must be bronze, silver or gold");
    if (out->hours != dsdn_book_term(out->hours)) return dsdn_fail(error, DSDN_E_USAGE, "--offer-hours must be 1, 24, 168 or 720");
    if (!o->computes || o->offer_slots > o->computes || o->compute_mb < DSDN_BOOK_MEMORY_MB)
        return dsdn_fail(error, DSDN_E_USAGE, "--offer-price needs --compute with at least the offered slots, and a --compute-memory of at least %u",
                         DSDN_BOOK_MEMORY_MB);
    if (o->offer_images && !o->images) return dsdn_fail(error, DSDN_E_USAGE, "--offer-images needs --compute-images");
    return o->offer_programs && !o->programs ? dsdn_fail(error, DSDN_E_USAGE, "--offer-linux needs --compute-linux") : DSDN_OK;
}

/* A contract in breach runs on to its end, so nothing else shows the seller that it has lost the holdback. */
static void tell_breaches(struct node_service *p)
{
    const struct dsdn_state *s = host_state(&p->host);
    struct told_breaches now = {.cnt = 0};
    struct dsdn_walk walk;
    char id[17];
    dsdn_contracts_of_node(&walk, s, p->key.public_key);
    for (uint32_t row; now.cnt < BREACHES_TOLD_MAX && (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct dsdn_row_contract *k = dsdn_contract_at(s, row);
        if (k->state != DSDN_CONTRACT_RUNNING) break;
        const struct dsdn_contract_standing standing = dsdn_contract_standing(k, dsdn_clock_latest(s));
        if (!standing.breached) continue;
        bool is_told = false;
        now.ids[now.cnt++] = dsdn_load64(k->contract);
        for (uint32_t i = 0; i < p->told_breaches.cnt; i++) is_told |= p->told_breaches.ids[i] == dsdn_load64(k->contract);
        dsdn_hex_encode(k->contract, 8, id);
        if (!is_told)
            dsdn_line(&p->host.lines, DSDN_WARN, "offer",
                      "contract %s is in breach: %u windows have failed, and %u may. This node loses the holdback, but still earns for the "
                      "windows that it serves",
                      id, standing.failed, k->allowed);
    }
    p->told_breaches = now;
}

void offer_tell(struct node_service *p)
{
    const struct dsdn_row_seller *seller = dsdn_seller_of(host_state(&p->host), p->key.public_key);
    const struct dsdn_row_seller now = seller ? *seller : (struct dsdn_row_seller){.sold = 0};
    if (now.offered != p->told_seller.offered || now.sold != p->told_seller.sold)
        dsdn_line(&p->host.lines, DSDN_INFO, "offer", "slots on offer: %u; in contracts: %u", now.offered, now.sold);
    p->told_seller = now;
    if (now.sold) tell_breaches(p);
    bool unlisted = dsdn_node_offer_refusal(p->node) == DSDN_PRECONDITION(DSDN_CODE_MARKET_UNLISTED);
    bool closed = p->options->offer_price && dsdn_protocol_is_outdated(dsdn_head(host_state(&p->host))->version);
    if ((unlisted || closed) && !p->told_no_offer)
        dsdn_line(&p->host.lines, DSDN_WARN, "offer", "no slots are offered: %s",
                  closed ? "this network must upgrade its protocol first" : "only listed operators can trade on this network, and the founders list one with `dsdn-validator decide admit`");
    p->told_no_offer = unlisted || closed;
}
