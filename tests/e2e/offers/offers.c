/* A ledger for the tests and the benchmark of queries.  Rules 2 are strict, and add a column with an index.
 */
#ifndef RULES
#define RULES 1
#endif
#define DSDN_CATALOGUE        offers
#define DSDN_CATALOGUE_EVENTS "tests/e2e/offers/events.def"
#define DSDN_CATALOGUE_TABLES "tests/e2e/offers/tables.def"
#include "statemachine/declare_catalogue.h"

enum { DOOM = 0x1E01 };

static uint32_t find(struct dsdn_context *c, int64_t price, uint32_t number,
                     uint8_t key[offers_KEY_LEN_offer])
{
    dsdn_store64_be(key, (uint64_t)price);
    dsdn_store32_be(key + 8, number);
    return offers_offer_find(c->state, key);
}

static dsdn_outcome offers_reduce_offered(struct dsdn_context *c, const struct offers_ev_offered *e)
{
    for (uint32_t i = 0; i < e->count; i++) {
        uint8_t key[offers_KEY_LEN_offer];
        uint32_t row = find(c, e->price, e->number + i, key);
        if (row == DSDN_NO_ROW) row = offers_offer_insert(c->state, key);
        struct offers_row_offer *offer = offers_offer_edit_indexed(c->state, row);
        memcpy(offer->owner, e->owner, 32);
        offer->gain = e->gain;
#if RULES >= 2
        memcpy(offer->label, e->label.bytes, e->label.len);
        offer->label_len = (uint8_t)e->label.len;
#endif
    }
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome offers_reduce_withdrawn(struct dsdn_context *c, const struct offers_ev_withdrawn *e)
{
    uint8_t key[offers_KEY_LEN_offer];
    uint32_t row = find(c, e->price, e->number, key);
    if (row == DSDN_NO_ROW) return DSDN_OUTCOME_CONFLICT;
    offers_offer_erase(c->state, row);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome offers_reduce_doomed(struct dsdn_context *c, const struct offers_ev_doomed *e)
{
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, c->time_ms + 1, DOOM, &e->subject, 1);
    return DSDN_OUTCOME_OK;
}

static void doom(struct dsdn_context *c, const uint8_t subject[72])
{
    (void)c, (void)subject;
    __builtin_trap();
}

static const struct dsdn_deadline_kind deadlines[] = {
    {.kind = DOOM, .name = "doom", .doc = "it traps", .fire = doom}, {0}};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(RULES), .deadlines = deadlines,
                      .strict_since = RULES >= 2 ? DSDN_RULES(2) : 0);
