/* A ledger of loans that makes one ordinary mistake, or none.  The last byte of the genesis's profile chooses
 * it. */
#ifndef RULES
#define RULES 2
#endif
#define DSDN_CATALOGUE lender
#include "statemachine/declare_catalogue.h"

enum mistake {
    NONE,
    PAYS_ONESELF,
    SUM_OVERFLOWS,
    PRODUCT_OVERFLOWS,
    REFUNDS_TWICE,
    REFUNDS_AGAIN_AT_DEADLINE,
    DIVIDES_BY_ZERO,
    LOSES_THE_ODD_POINT,
    OVERFILLS_TEXT,
    COUNTER_WRAPS,
    MIGRATION_ERASES_POINTS,
    REDEEMS_TWICE,
    ONLY_UNDER_RULES_1
};
enum { OFFERED, CLOSED, TAKEN, OVERDUE, DISPUTED };
enum { FOR_LENDER, FOR_BORROWER, HALVES };
enum { PURSE, HELD };
enum { DUE = 0x1E01, HOUR_MS = 3600000, LEAST_LOAN = 100 };

static const uint8_t zero[1];

static const struct lender_row_office *office(const struct dsdn_state *s)
{
    return lender_office_at(s, lender_office_find(s, zero));
}

static struct lender_row_office *edit_office(struct dsdn_context *c)
{
    return lender_office_edit(c->state, lender_office_find(c->state, zero));
}

static bool makes(const struct dsdn_context *c, enum mistake mistake)
{
    return office(c->state)->mistake == mistake;
}

static struct lender_row_purse *purse_of(struct dsdn_context *c, const uint8_t member[32])
{
    const uint32_t row = lender_purse_find(c->state, member);
    return row == DSDN_NO_ROW ? NULL : lender_purse_edit(c->state, row);
}

static struct lender_row_loan *loan_of(struct dsdn_context *c, uint32_t number)
{
    uint8_t key[4];
    dsdn_store32_be(key, number);
    const uint32_t row = lender_loan_find(c->state, key);
    return row == DSDN_NO_ROW ? NULL : lender_loan_edit(c->state, row);
}

static void hold(struct dsdn_context *c, struct lender_row_loan *loan, uint64_t amount)
{
    purse_of(c, c->author)->points -= amount;
    loan->held += amount;
    dsdn_moved(c, PURSE, c->author, HELD, loan->id, amount);
}

static void release(struct dsdn_context *c, struct lender_row_loan *loan, const uint8_t to[32],
                    uint64_t amount)
{
    purse_of(c, to)->points += amount;
    loan->held = 0;
    loan->state = CLOSED;
    dsdn_moved(c, HELD, loan->id, PURSE, to, amount);
}

static dsdn_outcome lender_reduce_granted(struct dsdn_context *c, const struct lender_ev_granted *e)
{
    if (!dsdn_equal32(c->author, office(c->state)->founder)) return DSDN_OUTCOME_NOT_AUTHORISED;
    if (e->amount > UINT64_MAX - office(c->state)->supply && !makes(c, SUM_OVERFLOWS))
        return DSDN_OUTCOME_LIMIT;
    if (!purse_of(c, e->to)) lender_purse_insert(c->state, e->to);
    purse_of(c, e->to)->points += e->amount;
    edit_office(c)->supply += e->amount;
    dsdn_moved(c, DSDN_OUTSIDE, NULL, PURSE, e->to, e->amount);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome lender_reduce_paid(struct dsdn_context *c, const struct lender_ev_paid *e)
{
    struct lender_row_purse *payer = purse_of(c, c->author);
    const uint8_t *end = e->payees.items + e->payees.len;
    if (!payer || !e->payees.count || !e->amount) return DSDN_OUTCOME_NO_EFFECT;
    if (e->amount > UINT64_MAX / e->payees.count && !makes(c, PRODUCT_OVERFLOWS)) return DSDN_OUTCOME_LIMIT;
    if (e->amount * e->payees.count > payer->points) return DSDN_OUTCOME_LIMIT;
    const bool allows_oneself =
        makes(c, PAYS_ONESELF) || (makes(c, ONLY_UNDER_RULES_1) && c->version == DSDN_RULES(1));
    for (const uint8_t *to = e->payees.items; to < end; to += 32)
        if (!purse_of(c, to) || (dsdn_equal32(to, c->author) && !allows_oneself))
            return DSDN_OUTCOME_CONFLICT;

    const uint64_t left = payer->points - e->amount * e->payees.count;
    for (const uint8_t *to = e->payees.items; to < end; to += 32) {
        purse_of(c, to)->points += e->amount;
        dsdn_moved(c, PURSE, c->author, PURSE, to, e->amount);
    }
    payer->points = left;
    if (payer->payments < UINT8_MAX || makes(c, COUNTER_WRAPS)) payer->payments++;
    if (!payer->payments) __builtin_trap();
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome lender_reduce_offered(struct dsdn_context *c, const struct lender_ev_offered *e)
{
    const struct lender_row_purse *purse = purse_of(c, c->author);
    struct lender_row_loan *loan;
    uint8_t key[4];
    const bool fits = e->purpose.len <= sizeof loan->purpose;
    if (!purse || e->amount < LEAST_LOAN || e->amount > purse->points || e->until < c->time_ms + HOUR_MS)
        return DSDN_OUTCOME_LIMIT;
    if ((!e->parts && !makes(c, DIVIDES_BY_ZERO)) || (!fits && !makes(c, OVERFILLS_TEXT)))
        return DSDN_OUTCOME_LIMIT;
    dsdn_store32_be(key, ++edit_office(c)->loans);
    loan = lender_loan_edit(c->state, lender_loan_insert(c->state, key));
    memcpy(loan->lender, c->author, 32);
    memcpy(loan->purpose, e->purpose.bytes, fits ? e->purpose.len : sizeof loan->purpose);
    loan->purpose_len = (uint8_t)e->purpose.len;
    loan->amount = e->amount;
    loan->parts = e->parts;
    hold(c, loan, e->amount);
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, e->until, DUE, &office(c->state)->loans, sizeof(uint32_t));
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome lender_reduce_cancelled(struct dsdn_context *c, const struct lender_ev_cancelled *e)
{
    struct lender_row_loan *loan = loan_of(c, e->number);
    if (!loan || !dsdn_equal32(c->author, loan->lender)) return DSDN_OUTCOME_NOT_AUTHORISED;
    if (loan->state > (makes(c, REFUNDS_TWICE) ? CLOSED : OFFERED)) return DSDN_OUTCOME_CONFLICT;
    release(c, loan, loan->lender, loan->amount);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome lender_reduce_taken(struct dsdn_context *c, const struct lender_ev_taken *e)
{
    struct lender_row_loan *loan = loan_of(c, e->number);
    if (!loan || loan->state != OFFERED || loan->amount != e->sum) return DSDN_OUTCOME_CONFLICT;
    if (!purse_of(c, c->author) || dsdn_equal32(c->author, loan->lender)) return DSDN_OUTCOME_NOT_AUTHORISED;
    if (!dsdn_embedded_valid(c, "consent", loan->lender, e->consent)) return DSDN_OUTCOME_BAD_SIGNATURE;
    release(c, loan, c->author, loan->amount);
    memcpy(loan->borrower, c->author, 32);
    loan->state = TAKEN;
    return DSDN_OUTCOME_OK;
}

static void fall_due(struct dsdn_context *c, const uint8_t subject[72])
{
    struct lender_row_loan *loan = loan_of(c, dsdn_load32(subject));
    if (loan->state == TAKEN) {
        if (!loan->parts) __builtin_trap(); /* not every processor does */
        loan->instalment = loan->amount / loan->parts;
        loan->state = OVERDUE;
    } else if (loan->state == OFFERED || makes(c, REFUNDS_AGAIN_AT_DEADLINE)) {
        release(c, loan, loan->lender, loan->amount);
    }
}

static dsdn_outcome lender_reduce_disputed(struct dsdn_context *c, const struct lender_ev_disputed *e)
{
    struct lender_row_loan *loan = loan_of(c, e->number);
    if (!loan || loan->state != OVERDUE || !dsdn_equal32(c->author, loan->borrower))
        return DSDN_OUTCOME_CONFLICT;
    if (purse_of(c, c->author)->points < loan->instalment) return DSDN_OUTCOME_LIMIT;
    hold(c, loan, loan->instalment);
    loan->state = DISPUTED;
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome lender_reduce_judged(struct dsdn_context *c, const struct lender_ev_judged *e)
{
    struct lender_row_loan *loan = loan_of(c, e->number);
    if (!dsdn_equal32(c->author, office(c->state)->founder)) return DSDN_OUTCOME_NOT_AUTHORISED;
    if (!loan || loan->state != DISPUTED) return DSDN_OUTCOME_CONFLICT;
    const uint64_t deposit = loan->held,
                   shares[] = {[FOR_LENDER] = deposit, [FOR_BORROWER] = 0, [HALVES] = deposit / 2};
    release(c, loan, loan->lender, shares[e->verdict]);
    release(c, loan, loan->borrower,
            e->verdict == HALVES && makes(c, LOSES_THE_ODD_POINT) ? deposit / 2
                                                                  : deposit - shares[e->verdict]);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome lender_reduce_redeemed(struct dsdn_context *c, const struct lender_ev_redeemed *e)
{
    static const char secret[] = "open sesame";
    struct lender_row_purse *purse = purse_of(c, c->author);
    if (!purse || e->voucher.len != strlen(secret) || memcmp(e->voucher.bytes, secret, e->voucher.len) != 0)
        return DSDN_OUTCOME_NOT_AUTHORISED;
    if (purse->vouchers && !makes(c, REDEEMS_TWICE)) return DSDN_OUTCOME_NO_EFFECT;
    purse->vouchers++;
    dsdn_print(c, "voucher %d, module %d", purse->vouchers, RULES);
    return DSDN_OUTCOME_OK;
}

/* Everybody may redeem another voucher. */
static void migrate(struct dsdn_context *c)
{
    const struct dsdn_table *purses = &c->state->tables[lender_TABLE_purse];
    for (uint32_t row = 0; row < purses->row_end; row++) {
        struct lender_row_purse *purse = lender_purse_edit(c->state, row);
        purse->vouchers = 0;
        if (purse->payments && makes(c, MIGRATION_ERASES_POINTS)) purse->points = 0;
    }
}

static bool one_voucher_each(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis,
                             char *detail, size_t cap)
{
    (void)genesis, (void)detail, (void)cap;
    for (uint32_t row = 0; row < s->tables[lender_TABLE_purse].row_end; row++)
        if (lender_purse_at(s, row)->vouchers > 1) return false;
    return true;
}

static void genesis_rows(const struct dsdn_ev_genesis_declared *genesis, uint32_t *rows)
{
    (void)genesis;
    rows[lender_TABLE_office]++;
}

static int begin(struct dsdn_context *c, const struct dsdn_ev_genesis_declared *genesis,
                 struct dsdn_error *error)
{
    (void)error;
    lender_office_insert(c->state, zero);
    if (genesis->founder_keys.count) memcpy(edit_office(c)->founder, genesis->founder_keys.items, 32);
    edit_office(c)->mistake = genesis->profile.bytes[genesis->profile.len - 1];
    return DSDN_OK;
}

static const struct dsdn_migration migrations[] = {{.to = DSDN_RULES(2), .run = migrate}, {0}};
static const struct dsdn_deadline_kind deadlines[] = {
    {.kind = DUE, .name = "due", .doc = "an offer or a loan ends", .fire = fall_due}, {0}};
static const struct dsdn_invariant invariants[] = {
    {.name = "vouchers", .doc = "nobody has redeemed two", .holds = one_voucher_each}, {0}};
static const struct dsdn_balance balances[] = {DSDN_BALANCE(purse, points), DSDN_BALANCE(loan, held), {0}};
static const struct dsdn_bookkeeping books = {.unit = "points", .balances = balances};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(RULES), .strict_since = RULES > 1 ? DSDN_RULES(2) : 0,
                      .deadlines = deadlines, .invariants = invariants, .bookkeeping = &books,
                      .genesis = begin, .genesis_rows = genesis_rows,
                      .migrations = RULES > 1 ? migrations : NULL);
