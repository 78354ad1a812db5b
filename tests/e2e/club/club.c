/* The ledger of test_ledger_mistakes.sh.  Its mistakes are on purpose. */
#define DSDN_CATALOGUE club
#include "statemachine/declare_catalogue.h"

#ifndef GIFT
#define GIFT 1000
#endif
#ifndef UNLUCKY
#define UNLUCKY 13
#endif
#ifndef RULES
#define RULES 1
#endif
enum { NO_MEMBER = 1 };
enum { SAVING = 0x1E01, REMINDER };
enum { CASH, SAVED };

static dsdn_outcome club_reduce_joined(struct dsdn_context *c, const struct club_ev_joined *e)
{
    if (club_member_find(c->state, &e->member) != DSDN_NO_ROW) return DSDN_OUTCOME_CONFLICT;
    club_member_edit(c->state, club_member_insert(c->state, &e->member))->cash = GIFT;
    dsdn_moved(c, DSDN_OUTSIDE, NULL, CASH, &e->member, GIFT);
    return DSDN_OUTCOME_OK;
}

/* It looks for the payee too late, and never at the payer's cash. */
static dsdn_outcome club_reduce_paid(struct dsdn_context *c, const struct club_ev_paid *e)
{
    const uint32_t from = club_member_find(c->state, &e->from), to = club_member_find(c->state, &e->to);
    if (from == DSDN_NO_ROW) return DSDN_PRECONDITION(NO_MEMBER);
    club_member_edit(c->state, from)->cash -= e->cents;
    dsdn_moved(c, CASH, &e->from, CASH, &e->to, e->cents);
    if (to == DSDN_NO_ROW) return DSDN_PRECONDITION(NO_MEMBER);
    club_member_edit(c->state, to)->cash += e->cents;
    return DSDN_OUTCOME_OK;
}

/* It accepts 0 parts. */
static dsdn_outcome club_reduce_pledged(struct dsdn_context *c, const struct club_ev_pledged *e)
{
    const uint8_t subject[] = {e->member, e->parts};
    if (club_member_find(c->state, &e->member) == DSDN_NO_ROW) return DSDN_PRECONDITION(NO_MEMBER);
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, c->time_ms, e->parts == 255 ? REMINDER : SAVING, subject,
                      sizeof subject);
    return DSDN_OUTCOME_OK;
}

static void save(struct dsdn_context *c, const uint8_t *number, uint64_t cents)
{
    struct club_row_member *member = club_member_edit(c->state, club_member_find(c->state, number));
    member->cash -= cents;
    member->saved += cents;
    dsdn_moved(c, CASH, number, SAVED, number, cents);
}

static void save_a_part(struct dsdn_context *c, const uint8_t subject[72])
{
    save(c, subject, club_member_at(c->state, club_member_find(c->state, subject))->cash / subject[1]);
}

/* Under rules 1, each reminder leads to two more, which are due at once. */
static void remind(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t number;
    memcpy(&number, subject, sizeof number);
    for (uint32_t next = 2 * number; c->version < DSDN_RULES(2) && next < 2 * number + 2; next++)
        dsdn_deadline_set(c, DSDN_CLOCK_TIME, next, REMINDER, &next, sizeof next);
}

/* With a step of 0 it never ends. */
static dsdn_outcome club_reduce_counted(struct dsdn_context *c, const struct club_ev_counted *e)
{
    for (uint8_t number = 1;; number += e->step)
        if (club_member_find(c->state, &number) == DSDN_NO_ROW) return DSDN_OUTCOME_OK;
}

/* It assumes that there are nine members. */
static void round_down(struct dsdn_context *c)
{
    for (uint8_t number = 1; number <= 9; number++)
        save(c, &number, club_member_at(c->state, club_member_find(c->state, &number))->cash % 16);
#ifdef BONUS
    club_member_edit(c->state, club_member_find(c->state, &(uint8_t){1}))->cash += BONUS;
#endif
}

static bool has_no_thirteen(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis,
                            char *detail, size_t cap)
{
    (void)genesis, (void)cap;
    *detail = 0;
    return club_member_find(s, &(uint8_t){UNLUCKY}) == DSDN_NO_ROW;
}

static const struct dsdn_deadline_kind deadlines[] = {
    {.kind = SAVING, .name = "saving", .doc = "a pledge is due", .fire = save_a_part},
    {.kind = REMINDER,
     .name = "reminder",
     .doc = "a pledge is too small",
     .fire = remind,
     .insert = {{dsdn_sys_TABLE_deadline, 2}}},
    {0}};
static const struct dsdn_migration migrations[] = {{.to = DSDN_RULES(2), .run = round_down}, {0}};
static const struct dsdn_code_name codes[] = {{NO_MEMBER, "NO_MEMBER", "there is no such member"}, {0}};
static const struct dsdn_invariant invariants[] = {{"luck", "nobody has number 13", has_no_thirteen}, {0}};
static const struct dsdn_balance balances[] = {DSDN_BALANCE(member, cash), DSDN_BALANCE(member, saved), {0}};
#ifndef DECIMALS
#define DECIMALS 2
#endif
static const struct dsdn_bookkeeping books = {.unit = "euros", .decimals = DECIMALS, .balances = balances};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(RULES), .migrations = RULES > 1 ? migrations : NULL,
                      .deadlines = deadlines, .codes = codes, .invariants = invariants,
                      .bookkeeping = &books);
