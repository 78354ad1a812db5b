/* books.h: a ledger's bookkeeping (statemachine/bookkeeping.h), with its names resolved to tables and
 * columns. */
#ifndef DSDN_STATEMACHINE_ENGINE_BOOKS_H
#define DSDN_STATEMACHINE_ENGINE_BOOKS_H

#include "statemachine/bookkeeping.h"

struct dsdn_balance_column {
    const struct dsdn_holder_kind *kind;
    const struct dsdn_table_desc *desc;
    uint32_t table, offset; /* the table's number in the state, and the column's place in a row */
};

struct dsdn_ledger_books {
    struct dsdn_balance_column columns[DSDN_BALANCES_MAX];
    uint32_t cnt; /* 0: the catalogue has no bookkeeping */
};

/* The catalogue whose balances the engine follows: the newest that it knows, even while older rules run. */
const struct dsdn_catalogue *dsdn_engine_books(const struct dsdn_engine *e);

/* CATALOGUE: as dsdn_bookkeeping_validate. */
int dsdn_ledger_books_init(struct dsdn_ledger_books *books, const struct dsdn_catalogue *catalogue,
                           struct dsdn_error *error);

struct dsdn_holder dsdn_balance_holder(const struct dsdn_balance_column *column, const void *key);
const uint8_t *dsdn_holder_key(const struct dsdn_holder *holder);
/* Of the holder's row, or 0 without one. */
uint64_t dsdn_balance_units(const struct dsdn_state *s, const struct dsdn_balance_column *column,
                            const struct dsdn_holder *holder);

/* Shows every balance as a movement out of the holder `issuance`, in the order of the keys.  A result of
 * `visit` other than 0 ends the walk, and is returned. */
typedef int dsdn_movement_visitor(void *self, const struct dsdn_movement *m, struct dsdn_error *error);
int dsdn_ledger_books_open(const struct dsdn_engine *e, dsdn_movement_visitor *visit, void *self,
                           struct dsdn_error *error);

/* For the guard: adds the unexplained movements of the rule that has just run. */
void dsdn_ledger_books_reconcile(const struct dsdn_state *s);

/* The first unexplained movement of the newest batch, if its rules must explain all; otherwise NULL.  It
 * writes what is wrong to `text`. */
const struct dsdn_movement *dsdn_ledger_books_unexplained(const struct dsdn_engine *e,
                                                          const struct dsdn_prepared *batch, char *text,
                                                          size_t cap);

#endif
