/* A ledger of loans, which the tests build with different macros. */
#ifndef RULES
#define RULES 1
#endif
#ifndef RENEWAL_TYPE
#define RENEWAL_TYPE 0x1F02
#endif
#ifndef FINE
#define FINE 5
#endif
#define DSDN_CATALOGUE library
#include "statemachine/declare_catalogue.h"

enum { OVERDUE = 0x1F01, LOAN_MS = 3600000 };

#ifdef MISTAKES
/* The first letter of the title chooses one. */
static void make_mistake(struct dsdn_context *c, const uint8_t *key)
{
    static const uint8_t emma[library_KEY_LEN_loan] = "Emma", absent[library_KEY_LEN_loan] = "?";
    uint32_t row = library_loan_find(c->state, emma);
    if (*key == 'R') library_loan_edit(c->state, row)->fine++;
    if (*key == 'D') library_loan_edit(c->state, row)->reader[0] = 0;
    if (*key == 'K') library_loan_edit(c->state, row)->title[0]++;
    if (*key == 'L') library_loan_edit(c->state, row)->note_len = 9;
    if (*key == 'T') dsdn_deadline_set(c, DSDN_CLOCK_TIME, c->time_ms, OVERDUE + 1, key, 1);
    if (*key == 'I') {
        library_loan_insert(c->state, key);
        library_loan_insert(c->state, absent);
    }
}
#endif

static dsdn_outcome library_reduce_book_lent(struct dsdn_context *c, const struct library_ev_book_lent *e)
{
    uint8_t key[library_KEY_LEN_loan] = {0};
    memcpy(key, e->title.bytes, e->title.len);
    if (library_loan_find(c->state, key) != DSDN_NO_ROW) return DSDN_OUTCOME_CONFLICT;
    if (*key == '!') __builtin_trap();
#ifdef MISTAKES
    if (*key != 'E') return make_mistake(c, key), DSDN_OUTCOME_OK;
#endif
#ifdef OTHER_OUTCOME
    if (*key == 'U') return DSDN_OUTCOME_LIMIT;
#endif
    struct library_row_loan *loan = library_loan_edit(c->state, library_loan_insert(c->state, key));
    memcpy(loan->reader, c->author, 32);
#ifdef OTHER_ROW
    loan->fine = *key == 'U'; /* `overdue` overwrites it */
#endif
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, c->time_ms + LOAN_MS, OVERDUE, key, sizeof key);
    return DSDN_OUTCOME_OK;
}

#if RULES >= 2
static dsdn_outcome library_reduce_loan_renewed(struct dsdn_context *c,
                                                const struct library_ev_loan_renewed *e)
{
    uint8_t key[library_KEY_LEN_loan] = {0};
    memcpy(key, e->title.bytes, e->title.len);
    uint32_t row = library_loan_find(c->state, key);
    if (row == DSDN_NO_ROW) return DSDN_OUTCOME_CONFLICT;
    library_loan_edit(c->state, row)->renewals++;
    if (library_renewer_find(c->state, c->author) == DSDN_NO_ROW)
        library_renewer_edit(c->state, library_renewer_insert(c->state, c->author))->first_ms = c->time_ms;
    return DSDN_OUTCOME_OK;
}
#endif

static void overdue(struct dsdn_context *c, const uint8_t key[72])
{
    library_loan_edit_indexed(c->state, library_loan_find(c->state, key))->fine = FINE;
}

#ifdef __wasm__ /* only native rules can have one */
#define CHECK
#else
#define CHECK .check = check
static int check(const uint8_t genesis[32], uint16_t type, uint8_t version, const uint8_t *payload,
                 uint32_t len, struct dsdn_error *error)
{
    (void)genesis, (void)type, (void)version, (void)payload;
    return len > 1 ? DSDN_OK : dsdn_fail(error, DSDN_E_MALFORMED, "a book needs a title");
}
#endif

static const struct dsdn_deadline_kind deadlines[] = {
    {.kind = OVERDUE, .name = "overdue", .doc = "a loan is overdue", .fire = overdue}, {0}};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(RULES), .deadlines = deadlines, CHECK);
