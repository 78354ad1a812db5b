/* books.h: a ledger's bookkeeping (statemachine/bookkeeping.h), with its names resolved to tables and
 * columns.
 *
 * The books are checked in one place: dsdn_ledger_books_reconcile, after each rule.  Under strict rules the
 * guard undoes a breach.  Otherwise it stays among the batch's movements, for auditors, the sequencer and
 * fixtures to read. */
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
    /* Of the first columns, how many the running rules have, and must explain.  Only some readers know the
     * others, so no outcome may depend on those. */
    uint32_t declared_cnt, binding_cnt;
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

/* For the guard: the books of a batch of this version. */
int dsdn_ledger_books_follow(struct dsdn_ledger_books *books, const struct dsdn_engine *e, uint64_t version,
                             struct dsdn_error *error);
/* Adds the unexplained movements of the rule that has just run.  Returns the first that is a breach, or NULL.
 */
const struct dsdn_movement *dsdn_ledger_books_reconcile(const struct dsdn_state *s);
/* Writes "RULE leaves 5 more in purse.points than ...". */
void dsdn_ledger_books_describe(const struct dsdn_state *s, const struct dsdn_movement *breach,
                                const char *rule, char *text, size_t cap);

/* Walks the breaches of the newest batch, and writes what is wrong to `text`.  NULL begins and ends the walk.
 */
const struct dsdn_movement *dsdn_ledger_books_breach(const struct dsdn_engine *e,
                                                     const struct dsdn_prepared *batch,
                                                     const struct dsdn_movement *previous, char *text,
                                                     size_t cap);

#endif
