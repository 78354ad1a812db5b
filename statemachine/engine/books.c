#include "statemachine/engine/books.h"

#include "log/json.h"
#include "log/typed.h"
#include "statemachine/engine/engine_internal.h"
#include "statemachine/engine/guard.h"
#include "statemachine/engine/reducer_check.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum { UNIT_MAX = 32 };

static const struct dsdn_holder issuance = {.kind = &(const struct dsdn_holder_kind){.name = "issuance"}};
static const struct dsdn_holder burned = {.kind = &(const struct dsdn_holder_kind){.name = "burned"}};
static const struct dsdn_holder unknown = {.kind = &(const struct dsdn_holder_kind){.name = "unknown"}};
static const char unexplained[] = "unexplained";

/* ---- declarations ---- */

static bool resolve(const struct dsdn_catalogue *catalogue, const struct dsdn_balance *balance,
                    struct dsdn_balance_column *out)
{
    for (uint32_t i = 0; balance->column && balance->kind.name && i < catalogue->table_cnt; i++) {
        const struct dsdn_table_desc *desc = &catalogue->tables[i];
        if (strcmp(desc->name, balance->table) != 0) continue;
        const struct dsdn_column *column = dsdn_table_columns(desc);
        while (column->name && strcmp(column->name, balance->column) != 0) column++;
        *out = (struct dsdn_balance_column){&balance->kind, desc, DSDN_SYSTEM_TABLES + i, column->offset};
        return column->name && !column->key && column->kind == DSDN_COLUMN_u64 &&
               desc->key_len <= DSDN_BALANCE_KEY_MAX;
    }
    return false;
}

static int add_column(struct dsdn_ledger_books *books, const struct dsdn_catalogue *catalogue,
                      const struct dsdn_balance *balance, struct dsdn_error *error)
{
    struct dsdn_balance_column column;
    if (books->cnt == DSDN_BALANCES_MAX)
        return dsdn_fail(error, DSDN_E_CATALOGUE, "a catalogue can have at most %d balances",
                         DSDN_BALANCES_MAX);
    if (!resolve(catalogue, balance, &column))
        return dsdn_fail(
            error, DSDN_E_CATALOGUE,
            "the balance %s.%s must be a u64 column outside the key, in a table whose key has at "
            "most %d bytes",
            balance->table, balance->column ? balance->column : "", DSDN_BALANCE_KEY_MAX);
    for (uint32_t i = 0; i < books->cnt; i++)
        if (books->columns[i].table == column.table && books->columns[i].offset == column.offset)
            return dsdn_fail(error, DSDN_E_CATALOGUE, "the balance %s is listed twice", column.kind->name);
    books->columns[books->cnt++] = column;
    return DSDN_OK;
}

int dsdn_ledger_books_init(struct dsdn_ledger_books *books, const struct dsdn_catalogue *catalogue,
                           struct dsdn_error *error)
{
    int rc = DSDN_OK;
    books->cnt = books->declared_cnt = books->binding_cnt = 0;
    if (!catalogue->bookkeeping) return rc;
    for (const struct dsdn_balance *b = catalogue->bookkeeping->balances; !rc && b && b->table; b++)
        rc = add_column(books, catalogue, b, error);
    return rc;
}

static bool begins_with(const struct dsdn_ledger_books *books, const struct dsdn_ledger_books *first)
{
    for (uint32_t i = 0; i < first->cnt; i++)
        if (i == books->cnt || books->columns[i].table != first->columns[i].table ||
            books->columns[i].offset != first->columns[i].offset)
            return false;
    return true;
}

int dsdn_ledger_books_follow(struct dsdn_ledger_books *books, const struct dsdn_engine *e, uint64_t version,
                             struct dsdn_error *error)
{
    struct dsdn_ledger_books newest;
    int rc = dsdn_ledger_books_init(books, e->catalogue, error);
    const uint32_t declared = books->cnt;
    if (!rc && dsdn_engine_books(e) != e->catalogue) {
        rc = dsdn_ledger_books_init(&newest, dsdn_engine_books(e), error);
        if (!rc && begins_with(&newest, books)) *books = newest;
    }
    books->declared_cnt = declared;
    books->binding_cnt = declared && version >= e->catalogue->bookkeeping->since ? declared : 0;
    return rc;
}

static bool is_unit(const char *unit)
{
    char shown[UNIT_MAX + 1];
    if (!unit || !unit[0]) return false;
    (void)snprintf(shown, sizeof shown, "%s", unit);
    shown[dsdn_shown(shown, strlen(shown))] = 0;
    return strcmp(shown, unit) == 0;
}

int dsdn_bookkeeping_validate(const struct dsdn_catalogue *catalogue, struct dsdn_error *error)
{
    const struct dsdn_bookkeeping *declared = catalogue->bookkeeping;
    struct dsdn_ledger_books books;
    int rc = dsdn_ledger_books_init(&books, catalogue, error);
    if (rc || !declared) return rc;
    if (books.cnt && is_unit(declared->unit) && declared->decimals <= DSDN_DECIMALS_MAX) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_CATALOGUE,
        "the bookkeeping needs a balance, a printable unit of 1 to %d bytes, and at most %d decimals",
        UNIT_MAX, DSDN_DECIMALS_MAX);
}

/* ---- holders ---- */

enum { KEY_AT = offsetof(struct dsdn_holder, owner) };
_Static_assert(offsetof(struct dsdn_holder, subject) == KEY_AT + 32, "a key continues in the subject");

const uint8_t *dsdn_holder_key(const struct dsdn_holder *holder)
{
    return (const uint8_t *)holder + KEY_AT;
}

struct dsdn_holder dsdn_balance_holder(const struct dsdn_balance_column *column, const void *key)
{
    struct dsdn_holder holder = {.kind = column->kind};
    memcpy((uint8_t *)&holder + KEY_AT, key, column->desc->key_len);
    return holder;
}

uint64_t dsdn_balance_units(const struct dsdn_state *s, const struct dsdn_balance_column *column,
                            const struct dsdn_holder *holder)
{
    const struct dsdn_table *t = &s->tables[column->table];
    const uint32_t row = dsdn_state_row_of(s, column->table, dsdn_holder_key(holder));
    return row == DSDN_NO_ROW ? 0 : dsdn_load64(dsdn_row_at(t, row, t->row_size) + column->offset);
}

static int open_column(const struct dsdn_state *s, const struct dsdn_balance_column *column,
                       dsdn_movement_visitor *visit, void *self, struct dsdn_error *error)
{
    const struct dsdn_table *t = &s->tables[column->table];
    struct dsdn_movement m = {.from = issuance, .reason = dsdn_head(s)->sequence ? "opening" : "genesis"};
    uint32_t *rows = NULL;
    int rc = dsdn_table_sorted(t, &rows, error);
    for (uint32_t i = 0; !rc && i < t->live_cnt; i++) {
        const uint8_t *row = dsdn_row_at(t, rows[i], t->row_size);
        m.to = dsdn_balance_holder(column, row);
        m.amount = dsdn_load64(row + column->offset);
        if (m.amount) rc = visit(self, &m, error);
    }
    free(rows);
    return rc;
}

int dsdn_ledger_books_open(const struct dsdn_engine *e, dsdn_movement_visitor *visit, void *self,
                           struct dsdn_error *error)
{
    struct dsdn_ledger_books books;
    int rc = dsdn_ledger_books_init(&books, dsdn_engine_books(e), error);
    for (uint32_t i = 0; !rc && i < books.cnt; i++)
        rc = open_column(dsdn_engine_state(e), &books.columns[i], visit, self, error);
    return rc;
}

/* ---- movements ---- */

void dsdn_moved(struct dsdn_context *c, uint32_t from, const void *from_key, uint32_t to, const void *to_key,
                uint64_t amount)
{
    if (!c->state->movements || !c->state->undo) return;
    const struct dsdn_ledger_books *books = &dsdn_guard_of(c->state)->books;
    const bool mints = from == DSDN_OUTSIDE, burns = to == DSDN_OUTSIDE;
    if ((!mints && from >= books->declared_cnt) || (!burns && to >= books->declared_cnt) || (mints && burns))
        return;
    const struct dsdn_holder source = mints ? issuance : dsdn_balance_holder(&books->columns[from], from_key);
    const struct dsdn_holder target = burns ? burned : dsdn_balance_holder(&books->columns[to], to_key);
    dsdn_movement_add(c->state->movements, &source, &target, amount,
                      mints   ? "mint"
                      : burns ? "burn"
                              : "transfer");
}

/* A holder's terms add up to zero: new balance - old balance + sent - received. */
__extension__ typedef __int128 signed_units;
struct term {
    struct dsdn_holder holder;
    signed_units units;
};

static void add_term(const struct dsdn_state *s, struct dsdn_holder holder, int sign, uint64_t units)
{
    const struct term term = {holder, sign < 0 ? -(signed_units)units : (signed_units)units};
    if (!holder.kind->pot) return;
    if (dsdn_buffer_add(&dsdn_guard_of(s)->terms, (const uint8_t *)&term, sizeof term, NULL))
        s->movements->lost = true;
}

static void add_row(const struct dsdn_state *s, const struct dsdn_table *t, const uint8_t *row, int sign)
{
    const struct dsdn_ledger_books *books = &dsdn_guard_of(s)->books;
    for (const struct dsdn_balance_column *c = books->columns; c < books->columns + books->cnt; c++)
        if (c->table == t->number)
            add_term(s, dsdn_balance_holder(c, row), sign, dsdn_load64(row + c->offset));
}

static void list_terms(const struct dsdn_state *s)
{
    size_t cnt;
    const struct dsdn_write *writes = dsdn_undo_writes(s->undo, &cnt);
    for (size_t i = s->undo->marked; i < cnt; i++) {
        const struct dsdn_table *t = writes[i].table;
        if (!writes[i].is_first) continue;
        if (writes[i].kind != DSDN_WRITE_INSERT) add_row(s, t, s->undo->rows.bytes + writes[i].before, -1);
        if (dsdn_table_live(t, writes[i].row)) add_row(s, t, dsdn_row_at(t, writes[i].row, t->row_size), 1);
    }
    for (size_t i = dsdn_guard_of(s)->reconciled; i < s->movements->cnt; i++) {
        const struct dsdn_movement *m = &s->movements->list[i];
        add_term(s, m->from, 1, m->amount);
        add_term(s, m->to, -1, m->amount);
    }
}

static int by_holder(const void *a, const void *b)
{
    const struct dsdn_holder *x = a, *y = b;
    if (x->kind != y->kind) return strcmp(x->kind->name, y->kind->name);
    return memcmp(dsdn_holder_key(x), dsdn_holder_key(y), DSDN_BALANCE_KEY_MAX);
}

/* After an overflow, the difference is too large for one movement. */
static void add_unexplained(struct dsdn_movements *m, const struct dsdn_holder *holder, signed_units gain)
{
    for (signed_units left = gain < 0 ? -gain : gain; left > 0; left -= UINT64_MAX)
        dsdn_movement_add(m, gain < 0 ? holder : &unknown, gain < 0 ? &unknown : holder,
                          left > UINT64_MAX ? UINT64_MAX : (uint64_t)left, unexplained);
}

static const struct dsdn_holder *affected_by(const struct dsdn_movement *m)
{
    return m->from.kind == unknown.kind ? &m->to : &m->from;
}

/* NULL unless the movement is a breach. */
static const struct dsdn_balance_column *breached_column(const struct dsdn_state *s,
                                                         const struct dsdn_movement *m)
{
    const struct dsdn_ledger_books *books = &dsdn_guard_of(s)->books;
    for (uint32_t i = 0; m->reason == unexplained && i < books->binding_cnt; i++)
        if (books->columns[i].kind == affected_by(m)->kind) return &books->columns[i];
    return NULL;
}

static const struct dsdn_movement *breach_from(const struct dsdn_state *s, size_t first)
{
    for (size_t i = first; i < s->movements->cnt; i++)
        if (breached_column(s, &s->movements->list[i])) return &s->movements->list[i];
    return NULL;
}

const struct dsdn_movement *dsdn_ledger_books_reconcile(const struct dsdn_state *s)
{
    const size_t declared = s->movements->cnt;
    struct dsdn_buffer *buffer = &dsdn_guard_of(s)->terms;
    buffer->len = 0;
    list_terms(s);
    struct term *terms = (void *)buffer->bytes;
    const size_t cnt = buffer->len / sizeof *terms;
    if (cnt) qsort(terms, cnt, sizeof *terms, by_holder);
    for (size_t i = 0; i < cnt; i++) {
        if (i + 1 < cnt && dsdn_holder_equal(&terms[i].holder, &terms[i + 1].holder))
            terms[i + 1].units += terms[i].units;
        else
            add_unexplained(s->movements, &terms[i].holder, terms[i].units);
    }
    dsdn_undo_mark(s->undo);
    dsdn_guard_of(s)->reconciled = s->movements->cnt;
    return breach_from(s, declared);
}

void dsdn_ledger_books_describe(const struct dsdn_state *s, const struct dsdn_movement *breach,
                                const char *rule, char *text, size_t cap)
{
    char key[2 * DSDN_BALANCE_KEY_MAX + 1];
    const struct dsdn_holder *holder = affected_by(breach);
    const struct dsdn_balance_column *column = breached_column(s, breach);
    assert(column);
    dsdn_hex_encode(dsdn_holder_key(holder), column->desc->key_len, key);
    (void)snprintf(text, cap, "%s leaves %llu %s in %s than its movements explain, in the row %s", rule,
                   (unsigned long long)breach->amount, holder == &breach->to ? "more" : "less",
                   holder->kind->name, key);
}

const struct dsdn_movement *dsdn_ledger_books_breach(const struct dsdn_engine *e,
                                                     const struct dsdn_prepared *batch,
                                                     const struct dsdn_movement *previous, char *text,
                                                     size_t cap)
{
    char rule[DSDN_RULE_NAME_TEXT];
    const struct dsdn_state *s = dsdn_engine_state(e);
    if (!s->undo || !s->movements) return NULL;
    const struct dsdn_movement *m =
        breach_from(s, previous ? (size_t)(previous - s->movements->list) + 1 : 0);
    if (!m) return NULL;
    const enum dsdn_step_kind step = m->cause == DSDN_CAUSE_EVENT      ? DSDN_STEP_EVENT
                                     : m->cause == DSDN_CAUSE_DEADLINE ? DSDN_STEP_DEADLINE
                                                                       : DSDN_STEP_SCHEDULE;
    dsdn_ledger_books_describe(s, m, dsdn_rule_name(batch, step, m->number, rule), text, cap);
    return m;
}
