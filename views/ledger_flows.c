#include "views/ledger_flows.h"

#include "statemachine/engine/books.h"
#include "statemachine/partial.h"
#include "views/denomination.h"
#include "views/flows.h"

#include <stdlib.h>

enum { KINDS_MAX = DSDN_BALANCES_MAX + 4 }; /* and issuance, burned, unknown and `other` */

/* Native code can add any number of kinds with dsdn_movement_add. */
static const struct dsdn_holder_kind other = {.name = "other"};

struct ledger_flows {
    struct denomination denomination; /* of the last batch */
    const struct dsdn_bookkeeping *declared;
    const struct dsdn_holder_kind *kinds[KINDS_MAX]; /* in the order of their first use */
    uint32_t kind_cnt;
    dsdn_u128 closing[KINDS_MAX], gain[KINDS_MAX]; /* a loss wraps around */
    struct {
        dsdn_u128 units;
        uint64_t movements;
    } sums[KINDS_MAX][KINDS_MAX]; /* from, to */
};

/* By name, because each upgrade has its own copy of a kind. */
static uint32_t number_of(struct ledger_flows *f, const struct dsdn_holder_kind *kind)
{
    for (uint32_t i = 0; i < f->kind_cnt; i++)
        if (strcmp(f->kinds[i]->name, kind->name) == 0) return i;
    if (f->kind_cnt == KINDS_MAX) return KINDS_MAX - 1;
    f->kinds[f->kind_cnt] = f->kind_cnt + 1 < KINDS_MAX ? kind : &other;
    return f->kind_cnt++;
}

static int read_totals(struct ledger_flows *f, const struct dsdn_engine *e, struct dsdn_error *error)
{
    struct dsdn_ledger_books books;
    int rc = dsdn_ledger_books_init(&books, dsdn_engine_books(e), error);
    for (const struct dsdn_balance_column *c = books.columns; c < books.columns + books.cnt; c++) {
        const struct dsdn_table *t = dsdn_table_whole(dsdn_engine_state(e), c->table);
        dsdn_u128 total = 0;
        for (uint32_t row = 0; row < t->row_end; row++)
            if (dsdn_table_live(t, row)) total += dsdn_load64(dsdn_row_at(t, row, t->row_size) + c->offset);
        f->closing[number_of(f, c->kind)] = total;
    }
    return rc;
}

static void add(struct ledger_flows *f, const struct dsdn_movement *m)
{
    const uint32_t from = number_of(f, m->from.kind), to = number_of(f, m->to.kind);
    f->sums[from][to].units += m->amount;
    f->sums[from][to].movements++;
    f->closing[from] -= m->amount;
    f->closing[to] += m->amount;
    f->gain[from] -= m->amount;
    f->gain[to] += m->amount;
}

int ledger_flows_batch(struct ledger_flows **flows, const struct dsdn_engine *e, struct dsdn_error *error)
{
    const struct dsdn_bookkeeping *declared = dsdn_engine_books(e)->bookkeeping;
    const struct dsdn_movement *list;
    size_t cnt;
    if (!declared) return DSDN_OK;
    if (!*flows) *flows = calloc(1, sizeof **flows);
    if (!*flows) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the ledger's books");
    (*flows)->denomination = denomination_of(e);
    int rc = dsdn_engine_movements(e, &list, &cnt, error);
    for (size_t i = 0; i < cnt; i++) add(*flows, &list[i]);
    if (rc || (*flows)->declared == declared) return rc;
    (*flows)->declared = declared;
    return read_totals(*flows, e, error);
}

static void put_balances(const struct ledger_flows *f, struct dsdn_text *t)
{
    dsdn_text_key(t, "balances");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < f->kind_cnt; i++) {
        if (!f->kinds[i]->pot) continue;
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "name", f->kinds[i]->name);
        flows_put_units(t, "opening", f->closing[i] - f->gain[i]);
        flows_put_units(t, "closing", f->closing[i]);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void put_sums(const struct ledger_flows *f, struct dsdn_text *t)
{
    dsdn_text_key(t, "flows");
    dsdn_text_open(t, '[');
    for (uint32_t from = 0; from < f->kind_cnt; from++)
        for (uint32_t to = 0; to < f->kind_cnt; to++) {
            if (!f->sums[from][to].movements) continue;
            dsdn_text_open(t, '{');
            dsdn_text_member_string(t, "from", f->kinds[from]->name);
            dsdn_text_member_string(t, "to", f->kinds[to]->name);
            dsdn_text_member_u64(t, "movements", f->sums[from][to].movements);
            flows_put_units(t, "units", f->sums[from][to].units);
            dsdn_text_close(t, '}');
        }
    dsdn_text_close(t, ']');
}

void ledger_flows_member(const struct ledger_flows *f, struct dsdn_text *t)
{
    if (!f || !f->declared) return;
    dsdn_text_key(t, "books");
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "unit", f->denomination.unit);
    dsdn_text_member_u64(t, "decimals", f->denomination.decimals);
    put_balances(f, t);
    put_sums(f, t);
    dsdn_text_close(t, '}');
}
