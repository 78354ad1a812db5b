/* A ledger whose values are awkward to export: 18 decimals, free text and numbers as keys, and signed
 * columns. */
#define DSDN_CATALOGUE bank
#include "statemachine/declare_catalogue.h"

enum { PURSE, SAFE };

static dsdn_outcome bank_reduce_granted(struct dsdn_context *c, const struct bank_ev_granted *e)
{
    const uint64_t third = e->amount / 3;
    uint8_t name[24] = {0}, number[8], floor[8];
    memcpy(name, e->name.bytes, e->name.len);
    dsdn_store64_be(number, e->safe);
    uint32_t purse = bank_purse_find(c->state, name), safe = bank_safe_find(c->state, number);
    if (purse == DSDN_NO_ROW) purse = bank_purse_insert(c->state, name);
    if (safe == DSDN_NO_ROW) safe = bank_safe_insert(c->state, number);
    bank_purse_edit(c->state, purse)->balance += e->amount - third;
    bank_purse_edit(c->state, purse)->flow -= (int64_t)third;
    bank_safe_edit(c->state, safe)->coins += third;
    dsdn_store64_be(floor, e->safe - 10);
    if (bank_floor_find(c->state, floor) == DSDN_NO_ROW) bank_floor_insert(c->state, floor);
    dsdn_moved(c, DSDN_OUTSIDE, NULL, PURSE, name, e->amount);
    dsdn_moved(c, PURSE, name, SAFE, number, third);
    return DSDN_OUTCOME_OK;
}

static const struct dsdn_balance balances[] = {DSDN_BALANCE(purse, balance), DSDN_BALANCE(safe, coins), {0}};
static const struct dsdn_bookkeeping books = {.unit = "coins", .decimals = 18, .balances = balances};
DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(1), .bookkeeping = &books);
