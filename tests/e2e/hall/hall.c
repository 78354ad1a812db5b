/* Rules for test_ledger_wasm.sh.  They use what the C headers for WebAssembly have to imitate, and MISTAKE is
 * a statement that is wrong. */
#define DSDN_CATALOGUE hall
#include "statemachine/declare_catalogue.h"

#include <assert.h>
#include <stdio.h>
#include <time.h>

#ifndef MEMBER
#define MEMBER
#endif
enum { SEATS = 10000, KEPT = 5 };

static uint32_t add_seat(struct dsdn_state *s, uint32_t number, int64_t price)
{
    uint8_t key[4];
    dsdn_store32_be(key, number);
    const uint32_t row = hall_seat_insert(s, key);
    hall_seat_edit(s, row)->price = price;
    return row;
}

static void genesis_rows(const struct dsdn_ev_genesis_declared *genesis, uint32_t *rows)
{
    (void)genesis;
    rows[hall_TABLE_seat] += SEATS;
    rows[hall_TABLE_member]++;
}

/* Adds many seats, sums their prices through one pointer, and keeps the last few. */
static int found(struct dsdn_context *c, const struct dsdn_ev_genesis_declared *genesis,
                 struct dsdn_error *error)
{
    const struct dsdn_table *seats = &c->state->tables[hall_TABLE_seat];
    if (genesis->feature_level)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a hall has no level %u", genesis->feature_level);
    for (uint32_t i = 1; i <= SEATS; i++) add_seat(c->state, i, SEATS - i);
    struct hall_row_member *total =
        hall_member_edit(c->state, hall_member_insert(c->state, genesis->coordinator));
    for (uint32_t row = 0; row < seats->row_end; row++) {
        if (!dsdn_table_live(seats, row)) continue;
        total->tally += hall_seat_at(c->state, row)->price;
        if (hall_seat_at(c->state, row)->price >= KEPT) hall_seat_erase(c->state, row);
    }
    return DSDN_OK;
}

static dsdn_outcome hall_reduce_joined(struct dsdn_context *c, const struct hall_ev_joined *e)
{
    if (!dsdn_embedded_valid(c, "consent", e->leader, e->consent) ||
        !dsdn_approvals_valid(c, &e->approvals, e->approvals.count))
        return DSDN_OUTCOME_BAD_SIGNATURE;
    hall_member_insert(c->state, e->leader);
    for (size_t i = 0; i < e->approvals.count; i++) hall_member_insert(c->state, e->approvals.items + 96 * i);
    return DSDN_OUTCOME_OK;
}

static int64_t sum_of_prices(const struct dsdn_state *s)
{
    const struct dsdn_table *seats = &s->tables[hall_TABLE_seat];
    int64_t sum = 0;
    for (uint32_t row = 0; row < seats->row_end; row++)
        if (dsdn_table_live(seats, row)) sum += hall_seat_at(s, row)->price;
    return sum;
}

static uint32_t cheapest(const struct dsdn_state *s)
{
    struct dsdn_walk walk;
    dsdn_walk_begin(&walk, &s->tables[hall_TABLE_seat], 0, NULL, 0);
    return dsdn_walk_next(&walk);
}

static dsdn_outcome hall_reduce_tried(struct dsdn_context *c, const struct hall_ev_tried *e)
{
    struct dsdn_state *s = c->state;
    struct hall_row_member *author = hall_member_edit(s, hall_member_find(s, c->author));
    const uint32_t seat = cheapest(s);
#ifdef MISTAKE
    MISTAKE;
#endif
    if (e->way == 1) { /* a walk misses new and moved rows */
        hall_seat_edit_indexed(s, seat)->price = -7;
        add_seat(s, 1, -9);
        author->tally = hall_seat_at(s, cheapest(s))->price;
    } else if (e->way == 2) { /* a second scan has the new row */
        author->tally = 1000 * sum_of_prices(s);
        add_seat(s, 2, 50);
        author->tally += sum_of_prices(s);
    } else { /* a key that comes back has a row of zeros */
        hall_seat_edit(s, seat)->label_len = 1;
        hall_seat_erase(s, seat);
        author->tally = hall_seat_at(s, add_seat(s, 1, 0))->label_len;
        author->tally += s->tables[hall_TABLE_seat].live_cnt;
    }
    return DSDN_OUTCOME_OK;
}

static bool is_affordable(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis,
                          char *detail, size_t cap)
{
    (void)snprintf(detail, cap, "%lld in %.*s", (long long)sum_of_prices(s), (int)genesis->network_id.len,
                   (const char *)genesis->network_id.bytes);
    return sum_of_prices(s) < 100;
}

static const struct dsdn_invariant invariants[] = {{"prices", "all seats cost less than 100", is_affordable},
                                                   {0}};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(1), .genesis = found, .genesis_rows = genesis_rows,
                      .invariants = invariants, MEMBER);
