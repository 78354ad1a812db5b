#include "views/flows.h"

#include "log/array.h"
#include "roles/amount.h"
#include "roles/chain/books.h"
#include "roles/tables.h"

#include <stdlib.h>

enum { ACCOUNTS_SHOWN = 10, SENT = 0, RECEIVED = 1 };

/* Sums have 128 bits, because the same tokens can move any number of times. */
struct turnover {
    dsdn_u128 units[2];
    uint8_t account[32];
};

struct flow {
    dsdn_u128 units;
    uint64_t movements;
    const char *reason;
};

struct flows {
    struct flow reasons[DSDN_MOVE_CNT + 1]; /* the largest first, ended by a NULL reason */
    struct dsdn_row_supply opening, closing;
    struct turnover *accounts; /* by row: accounts are never removed */
    uint32_t account_cap;
};

static struct dsdn_row_supply supply_of(const struct dsdn_state *s)
{
    uint32_t row = dsdn_supply_find(s, "\0");
    return row == DSDN_NO_ROW ? (struct dsdn_row_supply){.issued = 0} : *dsdn_supply_at(s, row);
}

struct flows *flows_begin(struct dsdn_engine *e)
{
    struct flows *f = calloc(1, sizeof *f);
    if (!f) return NULL;
    f->opening = f->closing = supply_of(dsdn_engine_state(e));
    dsdn_engine_record_movements(e);
    return f;
}

void flows_free(struct flows *f)
{
    if (f) free(f->accounts);
    free(f);
}

static int make_room(struct flows *f, uint32_t accounts, struct dsdn_error *error)
{
    if (!ARRAY_RESERVE_ZEROED(f->accounts, f->account_cap, accounts))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the turnover of %u accounts", accounts);
    return DSDN_OK;
}

static void add_turnover(struct flows *f, const struct dsdn_state *s, const struct dsdn_holder *holder,
                         int side, uint64_t units)
{
    uint32_t row = holder->kind == &dsdn_books_account ? dsdn_account_find(s, holder->owner) : DSDN_NO_ROW;
    if (row == DSDN_NO_ROW) return;
    memcpy(f->accounts[row].account, holder->owner, 32);
    f->accounts[row].units[side] += units;
}

static void add_flow(struct flows *f, const struct dsdn_movement *m)
{
    struct flow *at = f->reasons;
    while (at->reason && at->reason != m->reason) at++;
    struct flow sum = {at->units + m->amount, at->movements + 1, m->reason};
    for (; at > f->reasons && at[-1].units < sum.units; at--) *at = at[-1];
    *at = sum;
}

int flows_batch(struct flows *f, const struct dsdn_engine *e, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    const struct dsdn_movement *list;
    size_t cnt;
    int rc = dsdn_engine_movements(e, &list, &cnt, error);
    if (!rc) rc = make_room(f, s->tables[dsdn_TABLE_account].row_end, error);
    if (rc) return rc;
    for (size_t i = 0; i < cnt; i++) {
        add_flow(f, &list[i]);
        add_turnover(f, s, &list[i].from, SENT, list[i].amount);
        add_turnover(f, s, &list[i].to, RECEIVED, list[i].amount);
    }
    f->closing = supply_of(s);
    return DSDN_OK;
}

void flows_put_units(struct dsdn_text *t, const char *name, dsdn_u128 units)
{
    char digits[40] = "", *first = digits + sizeof digits - 1;
    do {
        *--first = (char)('0' + units % 10);
        units /= 10;
    } while (units);
    dsdn_text_member_string(t, name, first);
}

static void put_supply(struct dsdn_text *t, const char *name, const struct dsdn_row_supply *supply)
{
    dsdn_text_key(t, name);
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "balances", supply->balances);
    dsdn_text_member_decimal(t, "staked", supply->staked);
    dsdn_text_member_decimal(t, "unbonding", supply->unbonding);
    dsdn_text_member_decimal(t, "delegated", supply->delegated);
    dsdn_text_member_decimal(t, "held", supply->held);
    dsdn_text_member_decimal(t, "treasury", supply->treasury);
    dsdn_text_member_decimal(t, "issued", supply->issued);
    dsdn_text_close(t, '}');
}

static bool ranks_before(const struct turnover *a, const struct turnover *b, int side)
{
    return a->units[side] != b->units[side] ? a->units[side] > b->units[side]
                                            : memcmp(a->account, b->account, 32) < 0;
}

static void put_largest(struct dsdn_text *t, const char *name, const struct flows *f, int side)
{
    const struct turnover *last = NULL;
    dsdn_text_key(t, name);
    dsdn_text_open(t, '[');
    for (int shown = 0; shown < ACCOUNTS_SHOWN; shown++) {
        const struct turnover *next = NULL;
        for (uint32_t i = 0; i < f->account_cap; i++) {
            const struct turnover *a = &f->accounts[i];
            if (a->units[side] && (!last || ranks_before(last, a, side)) &&
                (!next || ranks_before(a, next, side)))
                next = a;
        }
        if (!next) break;
        dsdn_text_open(t, '{');
        dsdn_text_member_hex(t, "account", next->account, 32);
        flows_put_units(t, "units", next->units[side]);
        dsdn_text_close(t, '}');
        last = next;
    }
    dsdn_text_close(t, ']');
}

void flows_member(const struct flows *f, struct dsdn_text *t)
{
    if (!f->opening.issued && !f->closing.issued) return;
    dsdn_text_key(t, "tokens");
    dsdn_text_open(t, '{');
    put_supply(t, "opening", &f->opening);
    put_supply(t, "closing", &f->closing);
    dsdn_text_key(t, "reasons");
    dsdn_text_open(t, '[');
    for (const struct flow *flow = f->reasons; flow->reason; flow++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "reason", flow->reason);
        dsdn_text_member_u64(t, "movements", flow->movements);
        flows_put_units(t, "units", flow->units);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    put_largest(t, "senders", f, SENT);
    put_largest(t, "receivers", f, RECEIVED);
    dsdn_text_close(t, '}');
}
