/* A ledger whose rules go wrong when and where an event asks for it (test_fixture_runner.sh). */
#define DSDN_CATALOGUE        faulty
#define DSDN_CATALOGUE_EVENTS "tests/e2e/faulty/events.def"
#define DSDN_CATALOGUE_TABLES "tests/e2e/faulty/tables.def"
#include "statemachine/declare_catalogue.h"

#ifndef __wasm__
#include <stdio.h>
#include <stdlib.h>
#endif

#ifndef STEP
#define STEP 1 /* of every count but the first */
#endif

enum {
    ROW = 1,
    ABORT,
    EXIT,
    LOOP,
    STACK,
    MEMORY,
    PRINT,
    FLOOD,
    REJECT,
    BOOKS,
    ERASE,
    REMEMBER,
    INVARIANT = 1000
};
enum { IN_EVENT, IN_DEADLINE, IN_MIGRATION, IN_INVARIANT };
enum { LATER = 0x1E01 };

static const uint8_t first_box[4];

static uint32_t descend(uint32_t depth)
{
    volatile uint32_t frame[64] = {depth};
    return depth ? descend(depth + 1) + frame[0] : 0;
}

__attribute__((noinline)) static void go_wrong(const struct dsdn_state *s, volatile uint32_t fault)
{
    static const uint8_t absent[4] = {0, 0, 0, 99};
    if (fault == ROW && faulty_box_find(s, absent) == DSDN_NO_ROW) __builtin_trap();
    if (fault == STACK) fault = descend(1);
    while (fault == LOOP) continue;
#ifndef __wasm__
    if (fault == ABORT) abort();
    if (fault == EXIT) exit(0);
    for (int i = 0; fault == MEMORY; i += i < 256)
        if (i < 256) memset(malloc(1 << 20), 1, 1 << 20);
    if (fault == PRINT) printf("verdict: \033[2J<forged>");
    while (fault == FLOOD) puts("again");
#endif
}

static dsdn_outcome faulty_reduce_counted(struct dsdn_context *c, const struct faulty_ev_counted *e)
{
    static uint32_t remembered;
    uint8_t key[4], label[40] = {0};
    dsdn_store32_be(key, e->box);
    memcpy(label, e->label.bytes, e->label.len);
    if (e->label.len && faulty_tag_find(c->state, label) == DSDN_NO_ROW)
        faulty_tag_edit(c->state, faulty_tag_insert(c->state, label))->box = e->box;
    uint32_t row = faulty_box_find(c->state, key);
    if (row == DSDN_NO_ROW) row = faulty_box_insert(c->state, key);
    struct faulty_row_box *box = faulty_box_edit(c->state, row);
    box->names = box->names ? box->names + STEP : 1;
    box->fault = e->fault == REMEMBER ? ++remembered : e->fault;
    box->place = e->in;
    box->coins += e->fault == BOOKS;
    if (e->fault == ERASE && STEP == 1) faulty_box_erase(c->state, row);
    if (e->in == IN_EVENT) go_wrong(c->state, e->fault);
    if (e->in == IN_DEADLINE) dsdn_deadline_set(c, DSDN_CLOCK_TIME, c->time_ms + 1, LATER, key, sizeof key);
    return e->fault == REJECT ? DSDN_OUTCOME_CONFLICT : DSDN_OUTCOME_OK;
}

/* Returns the fault that box 0 has for this place, if the program survives it. */
static uint32_t go_wrong_in(const struct dsdn_state *s, uint8_t place)
{
    uint32_t row = faulty_box_find(s, first_box);
    uint32_t fault =
        row != DSDN_NO_ROW && faulty_box_at(s, row)->place == place ? faulty_box_at(s, row)->fault : 0;
    go_wrong(s, fault);
    return fault;
}

static void later(struct dsdn_context *c, const uint8_t subject[72])
{
    (void)subject;
    go_wrong_in(c->state, IN_DEADLINE);
}

static void migrate(struct dsdn_context *c)
{
    go_wrong_in(c->state, IN_MIGRATION);
}

static bool is_calm(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *g, char *detail,
                    size_t cap)
{
    (void)g, (void)cap;
    *detail = 0;
    return go_wrong_in(s, IN_INVARIANT) != INVARIANT;
}

static int found(struct dsdn_context *c, const struct dsdn_ev_genesis_declared *g, struct dsdn_error *error)
{
    (void)error;
    if (g->profile.len && g->profile.bytes[g->profile.len - 1] == '!') go_wrong(c->state, ROW);
    return DSDN_OK;
}

static const struct dsdn_deadline_kind deadlines[] = {
    {.kind = LATER, .name = "later", .doc = "goes wrong", .fire = later}, {0}};
static const struct dsdn_migration migrations[] = {{.to = DSDN_RULES(2), .run = migrate}, {0}};
static const struct dsdn_invariant invariants[] = {{"calm", "box 0 is calm", is_calm}, {0}};
static const struct dsdn_balance balances[] = {DSDN_BALANCE(box, coins), {0}};
static const struct dsdn_bookkeeping books = {.unit = "coins", .balances = balances};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(2), .deadlines = deadlines, .migrations = migrations,
                      .invariants = invariants, .genesis = found, .bookkeeping = &books);
