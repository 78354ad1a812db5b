/* The ledger of bank.py.  RULES is its number, STRICT that of its first strict rules or 0, and FAULTS a set
 * of bugs. */
#define DSDN_CATALOGUE bank
#include "statemachine/declare_catalogue.h"

#ifndef RULES
#define RULES  1
#define STRICT 0
#define FAULTS 0
#endif

enum {
    SELF_PAYMENT = 1,
    OVERDRAFT = 2,
    DOUBLE_REFUND = 4,
    REFUND_TRAPS = 8,
    SILENT_BONUS = 16,
    WRONG_PAYEE = 32
};
enum { PLAIN, LOUD, TRAPPING, ENDLESS }; /* marks */
enum { CASH, HELD };
enum { REFUND = 0x1E01, PURSES = 4, GIFT = 300 };

static bool has_fault(unsigned fault)
{
    return (FAULTS & fault) != 0;
}

static struct bank_row_purse *purse(struct dsdn_context *c, uint8_t number)
{
    return bank_purse_edit(c->state, bank_purse_find(c->state, &number));
}

static dsdn_outcome bank_reduce_opened(struct dsdn_context *c, const struct bank_ev_opened *e)
{
    bank_purse_edit(c->state, bank_purse_insert(c->state, &e->purse))->cash = GIFT;
    dsdn_moved(c, DSDN_OUTSIDE, NULL, CASH, &e->purse, GIFT);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome bank_reduce_paid(struct dsdn_context *c, const struct bank_ev_paid *e)
{
    struct bank_row_purse *from = purse(c, e->from), *to = purse(c, e->to);
    if (e->from == e->to && !has_fault(SELF_PAYMENT)) return DSDN_OUTCOME_NO_EFFECT;
    if (from->cash < e->cents && !has_fault(OVERDRAFT)) return DSDN_OUTCOME_LIMIT;
    const uint64_t left = from->cash - e->cents, sum = to->cash + e->cents;
    from->cash = left;
    to->cash = sum;
    dsdn_moved(c, CASH, &e->from, has_fault(WRONG_PAYEE) && e->cents % 4 == 0 ? HELD : CASH, &e->to,
               e->cents);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome bank_reduce_held(struct dsdn_context *c, const struct bank_ev_held *e)
{
    struct bank_row_purse *p = purse(c, e->purse);
    if (p->cash < e->cents) return DSDN_OUTCOME_LIMIT;
    p->cash -= e->cents;
    p->held += e->cents;
    dsdn_moved(c, CASH, &e->purse, HELD, &e->purse, e->cents);
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, c->time_ms + 1, REFUND, &e->purse, 1);
    return DSDN_OUTCOME_OK;
}

static void refund(struct dsdn_context *c, const uint8_t subject[72])
{
    struct bank_row_purse *p = purse(c, *subject);
    if (has_fault(REFUND_TRAPS) && p->held % 2) __builtin_trap();
    dsdn_moved(c, HELD, subject, CASH, subject, p->held);
    p->cash += has_fault(DOUBLE_REFUND) ? 2 * p->held : p->held;
    p->held = 0;
}

static void pay_bonus(struct dsdn_context *c)
{
    purse(c, 0)->cash++;
    if (!has_fault(SILENT_BONUS)) dsdn_moved(c, DSDN_OUTSIDE, NULL, CASH, &(uint8_t){0}, 1);
}

static dsdn_outcome bank_reduce_marked(struct dsdn_context *c, const struct bank_ev_marked *e)
{
    purse(c, e->purse)->mark = e->mark;
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome bank_reduce_grown(struct dsdn_context *c, const struct bank_ev_grown *e)
{
    uint8_t key[8];
    for (unsigned i = 0; i < e->rows; i++) {
        dsdn_store64_be(key, c->ordinal << 8 | i);
        bank_filler_insert(c->state, key);
    }
    return DSDN_OUTCOME_OK;
}

static int count_marked(const struct dsdn_state *s, uint8_t mark)
{
    int cnt = 0;
    for (unsigned number = 0; number < PURSES; number++) {
        const uint32_t row = bank_purse_find(s, &(uint8_t){(uint8_t)number});
        cnt += row != DSDN_NO_ROW && bank_purse_at(s, row)->mark == mark;
    }
    return cnt;
}

static bool is_quiet(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis, char *detail,
                     size_t cap)
{
    (void)genesis, (void)cap;
    memcpy(detail, "0 loud", sizeof "0 loud");
    *detail = (char)('0' + count_marked(s, LOUD));
    return *detail == '0';
}

static bool answers(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis, char *detail,
                    size_t cap)
{
    (void)genesis, (void)cap;
    *detail = 0;
    if (count_marked(s, TRAPPING)) __builtin_trap();
    for (volatile int endless = count_marked(s, ENDLESS); endless;) {
    }
    return true;
}

static const struct dsdn_deadline_kind deadlines[] = {
    {.kind = REFUND, .name = "refund", .doc = "a hold ends", .fire = refund}, {0}};
static const struct dsdn_migration migrations[] = {{.to = DSDN_RULES(RULES), .run = pay_bonus}, {0}};
static const struct dsdn_invariant invariants[] = {
    {"quiet", "no purse is loud", is_quiet}, {"answers", "it returns", answers}, {0}};
static const struct dsdn_balance balances[] = {DSDN_BALANCE(purse, cash), DSDN_BALANCE(purse, held), {0}};
static const struct dsdn_bookkeeping books = {.unit = "cents", .balances = balances};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(RULES), .strict_since = STRICT ? DSDN_RULES(STRICT) : 0,
                      .migrations = RULES > 1 ? migrations : NULL, .deadlines = deadlines,
                      .invariants = invariants, .bookkeeping = &books);
