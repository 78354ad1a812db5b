/* guard.h: what the engine does around each rule of a ledger: it undoes a failed one (undo.h), and compares
 * the balances that another one wrote with its movements (bookkeeping.h).
 *
 * The state's `undo` points into the guard.  Other catalogues have none, and pay nothing for it. */
#ifndef DSDN_STATEMACHINE_ENGINE_GUARD_H
#define DSDN_STATEMACHINE_ENGINE_GUARD_H

#include "statemachine/engine/books.h"
#include "statemachine/engine/print.h"
#include "statemachine/state/undo_log.h"
#include "statemachine/undo.h"

struct dsdn_guard {
    struct dsdn_undo log;
    bool undoes; /* false: the ledger does not record its rules */
    bool is_strict;
    bool repeats;                    /* the rule has run before in this batch, and now runs for an observer */
    struct dsdn_step step;           /* the rule that is running */
    bool has_failed;                 /* it called dsdn_rule_fail */
    size_t first_movement;           /* of that rule, or of its atomic transaction */
    size_t reconciled;               /* movements that were compared with the balances */
    struct dsdn_buffer faults;       /* of the batch */
    uint64_t fuel_owed, fuel_bundle; /* the transaction is known by its bundle_ordinal */
    struct dsdn_ledger_books books;
    struct dsdn_buffer terms; /* for dsdn_ledger_books_reconcile */
    uint64_t migrated_rows[DSDN_STATE_TABLES_MAX];
    struct dsdn_meter {
        uint64_t rule, batch;
        struct dsdn_buffer counters;
    } fuel;
    dsdn_printer *print;
    void *print_self;
};

static inline struct dsdn_guard *dsdn_guard_of(const struct dsdn_state *s)
{
    return (struct dsdn_guard *)s->undo;
}

/* Before each batch of a ledger.  NO_MEMORY. */
int dsdn_guard_prepare(struct dsdn_engine *e, const struct dsdn_prepared *batch, uint64_t version,
                       struct dsdn_error *error);
/* NO_MEMORY if a batch was abandoned. */
int dsdn_guard_status(const struct dsdn_state *s, struct dsdn_error *error);
void dsdn_guard_free(struct dsdn_state *s);

/* Around one rule, or the events of an atomic transaction; they do nothing without a guard.  Each rule is
 * followed by dsdn_guard_check, which returns its final outcome.  A deadline or migration passes OK. */
void dsdn_guard_begin(struct dsdn_context *c, enum dsdn_step_kind kind, uint32_t number, const uint8_t *key);
dsdn_outcome dsdn_guard_check(struct dsdn_context *c, const char *name, dsdn_outcome outcome);
void dsdn_guard_end(struct dsdn_context *c, dsdn_outcome outcome);
/* Ends like a failure, even if the ledger does not record its rules. */
void dsdn_guard_roll_back(struct dsdn_context *c);

#endif
