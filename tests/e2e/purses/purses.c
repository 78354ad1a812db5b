/* purses.c: payments, and an event that costs as much fuel as its author likes.  For the tests and the
 * benchmark of the pool. */
#define DSDN_CATALOGUE purses
#include "statemachine/declare_catalogue.h"

enum { COINS, FIRST_COINS = 1000000 };

static dsdn_outcome purses_reduce_opened(struct dsdn_context *c, const struct purses_ev_opened *e)
{
    uint8_t key[4];
    dsdn_store32_be(key, e->id);
    if (purses_purse_find(c->state, key) != DSDN_NO_ROW) return DSDN_OUTCOME_CONFLICT;
    purses_purse_edit(c->state, purses_purse_insert(c->state, key))->coins = FIRST_COINS;
    dsdn_moved(c, DSDN_OUTSIDE, NULL, COINS, key, FIRST_COINS);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome purses_reduce_paid(struct dsdn_context *c, const struct purses_ev_paid *e)
{
    uint8_t payer[4], payee[4];
    dsdn_store32_be(payer, e->payer);
    dsdn_store32_be(payee, e->payee);
    const uint32_t from = purses_purse_find(c->state, payer), to = purses_purse_find(c->state, payee);
    if (from == DSDN_NO_ROW || to == DSDN_NO_ROW || purses_purse_at(c->state, from)->coins < e->amount)
        return DSDN_OUTCOME_LIMIT;
    purses_purse_edit(c->state, from)->coins -= e->amount;
    purses_purse_edit(c->state, to)->coins += e->amount;
    dsdn_moved(c, COINS, payer, COINS, payee, e->amount);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome purses_reduce_spun(struct dsdn_context *c, const struct purses_ev_spun *e)
{
    (void)c;
    for (volatile uint32_t turn = 0; turn < e->turns; turn++) {
    }
    return DSDN_OUTCOME_OK;
}

static const struct dsdn_balance balances[] = {DSDN_BALANCE(purse, coins), {0}};
static const struct dsdn_bookkeeping books = {.unit = "coins", .balances = balances};

#ifdef WITH_INVARIANT
static bool keeps_all_coins(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis,
                            char *detail, size_t cap)
{
    const struct dsdn_table *purses = &s->tables[purses_TABLE_purse];
    uint64_t coins = 0;
    (void)genesis, (void)detail, (void)cap;
    for (uint32_t row = 0; row < purses->row_end; row++)
        if (dsdn_table_live(purses, row)) coins += purses_purse_at(s, row)->coins;
    return coins == (uint64_t)purses->live_cnt * FIRST_COINS;
}

static const struct dsdn_invariant invariants[] = {{"supply", "no coin is lost", keeps_all_coins}, {0}};
#define INVARIANTS invariants
#else
#define INVARIANTS NULL
#endif

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(1), .strict_since = DSDN_RULES(1), .bookkeeping = &books,
                      .invariants = INVARIANTS);
