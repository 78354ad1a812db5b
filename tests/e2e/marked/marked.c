/* The ledger of test_ledger_doors.sh.  Its names and texts have a marker, and it fails in every way that
 * makes a host say something. */
#ifndef RULES
#define RULES 1
#endif
#define DSDN_CATALOGUE        quaggamark
#define DSDN_CATALOGUE_EVENTS "tests/e2e/marked/events.def"
#define DSDN_CATALOGUE_TABLES "tests/e2e/marked/tables.def"
#include "statemachine/declare_catalogue.h"

#include <assert.h>
#include <stdio.h>

enum { REFUSED = 1, DOOM = 0x1E01, CASH = 0, HOLDER_LEN = 16, RICH = 1000 };
enum { BY_REJECTION, BY_PANIC, BY_DEADLINE };

static dsdn_outcome quaggamark_reduce_quaggamark_paid(struct dsdn_context *c,
                                                      const struct quaggamark_ev_quaggamark_paid *e)
{
    uint8_t key[HOLDER_LEN] = {0};
    memcpy(key, e->holder.bytes, e->holder.len);
    uint32_t row = quaggamark_quaggamark_purse_find(c->state, key);
    if (row == DSDN_NO_ROW) row = quaggamark_quaggamark_purse_insert(c->state, key);
    quaggamark_quaggamark_purse_edit(c->state, row)->quaggamark_cash += e->amount;
    if (!e->is_hidden) dsdn_moved(c, DSDN_OUTSIDE, NULL, CASH, key, e->amount);
    return DSDN_OUTCOME_OK;
}

static void panic(struct dsdn_context *c)
{
    assert(!c && "the quaggamark panics");
}

static dsdn_outcome quaggamark_reduce_quaggamark_failed(struct dsdn_context *c,
                                                        const struct quaggamark_ev_quaggamark_failed *e)
{
    if (e->how == BY_REJECTION) return DSDN_PRECONDITION(REFUSED);
    if (e->how == BY_PANIC) panic(c);
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, c->time_ms, DOOM, c->author, 32);
    return DSDN_OUTCOME_OK;
}

static void doom(struct dsdn_context *c, const uint8_t subject[72])
{
    (void)subject;
    panic(c);
}

static void migrate(struct dsdn_context *c)
{
    (void)c;
#ifdef FAULTY
    panic(c);
#endif
}

static bool has_nobody_rich(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis,
                            char *detail, size_t cap)
{
    (void)genesis;
    const uint8_t key[HOLDER_LEN] = "narwhalmark";
    const uint32_t row = quaggamark_quaggamark_purse_find(s, key);
    if (row == DSDN_NO_ROW || quaggamark_quaggamark_purse_at(s, row)->quaggamark_cash < RICH) return true;
    (void)snprintf(detail, cap, "%s is rich", (const char *)key);
    return false;
}

static const struct dsdn_deadline_kind deadlines[] = {
    {.kind = DOOM, .name = "quaggamark_doom", .doc = "it always fails", .fire = doom}, {0}};
static const struct dsdn_migration migrations[] = {{.to = DSDN_RULES(2), .run = migrate}, {0}};
static const struct dsdn_code_name codes[] = {{REFUSED, "QUAGGAMARK_REFUSED", "the quaggamark refuses"}, {0}};
static const struct dsdn_invariant invariants[] = {
    {"quaggamark_modesty", "no quaggamark is rich", has_nobody_rich}, {0}};
static const struct dsdn_balance balances[] = {DSDN_BALANCE(quaggamark_purse, quaggamark_cash), {0}};
static const struct dsdn_bookkeeping books = {.unit = "quaggamarks", .balances = balances};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(RULES), .migrations = RULES > 1 ? migrations : NULL,
                      .deadlines = deadlines, .codes = codes, .invariants = invariants,
                      .bookkeeping = &books);
