/* undo.h: all or nothing, for ledgers that record their rules (rules.h).
 *
 * The engine takes back every write of an event that is not OK, and of a deadline or migration that fails.
 * Rules do nothing for that.  In an atomic transaction, the first event that is not OK keeps its outcome, and
 * all others are UNDONE.
 *
 * Under strict rules, a rule also fails if its movements do not explain its balances, and a deadline that
 * failed is kept until the next upgrade.  Under others it does not fire again. */
#ifndef DSDN_STATEMACHINE_UNDO_H
#define DSDN_STATEMACHINE_UNDO_H

#include "statemachine/engine.h"

/* Precondition codes that every ledger has.  The numbers are public and never change. */
enum dsdn_rule_code {
    DSDN_RULE_CODES = 0xFF00, /* a catalogue's own are below */
    DSDN_RULE_TRAPPED = DSDN_RULE_CODES,
    DSDN_RULE_OUT_OF_FUEL,
    DSDN_RULE_OUT_OF_ROOM, /* memory, stack, or the rows that the rule declared */
    DSDN_RULE_UNDONE
};

/* Walks the catalogue's codes, and then those above if it is a ledger's.  NULL begins and ends the walk. */
const struct dsdn_code_name *dsdn_code_next(const struct dsdn_catalogue *catalogue,
                                            const struct dsdn_code_name *previous);

/* Fails the running event, deadline or migration, and returns the outcome.  Both texts are copied, cut and
 * made printable.  They are for people, and no part of the state. */
dsdn_outcome dsdn_rule_fail(struct dsdn_context *c, enum dsdn_rule_code code, const char *function,
                            const char *detail);

/* The machine has no memory to run the rule, which must not become an outcome.  dsdn_engine_apply fails with
 * NO_MEMORY, and the engine refuses all further batches and roots. */
void dsdn_rule_abandon(struct dsdn_context *c);

/* Where WebAssembly rules count the fuel of the running transaction.  It begins at 0, and is never undone.
 * The catalogue must have `rules`. */
uint64_t *dsdn_rule_fuel_owed(const struct dsdn_context *c);

struct dsdn_rule_fault {
    enum dsdn_step_kind step;                    /* EVENT, DEADLINE, or SCHEDULE for a migration */
    uint32_t number;                             /* as in struct dsdn_step */
    uint8_t deadline[dsdn_sys_KEY_LEN_deadline]; /* its key */
    enum dsdn_rule_code code;
    char function[96], detail[192];
    bool unbalanced; /* the rule ran to its end, and strict books refused it */
    bool kept;       /* the deadline fires again after the next upgrade */
};

/* A kept deadline stays in its table with this added to its clock, so that it is never due. */
#define DSDN_CLOCK_KEPT 128u
/* Counts them, up to `limit`. */
uint32_t dsdn_deadlines_kept(const struct dsdn_state *s, uint32_t limit);

/* The calls of dsdn_rule_fail in the newest batch, in their order, valid until the engine runs another rule.
 */
const struct dsdn_rule_fault *dsdn_rule_faults(const struct dsdn_state *s, uint32_t *cnt);

/* Writes "function pay trapped: division by zero", and returns `out`. */
enum { DSDN_RULE_FAULT_TEXT = 320 };
const char *dsdn_rule_fault_text(const struct dsdn_rule_fault *fault, char out[DSDN_RULE_FAULT_TEXT]);

/* For an observer: how the rule of this step failed, or NULL. */
const struct dsdn_rule_fault *dsdn_rule_failure(const struct dsdn_state *s, const struct dsdn_step *step);
/* Whether the last rule wrote this row, even if that was undone. */
bool dsdn_rule_wrote(const struct dsdn_state *s, uint32_t table, const uint8_t *key);

/* Writes "event Paid", "deadline instalment" or "a migration", and returns `out`. */
enum { DSDN_RULE_NAME_TEXT = 80 };
const char *dsdn_rule_name(const struct dsdn_prepared *batch, enum dsdn_step_kind kind, uint32_t number,
                           char out[DSDN_RULE_NAME_TEXT]);

/* Of the outcomes of a transaction, the first that is neither OK nor UNDONE; `cnt` if all are OK. */
uint32_t dsdn_first_rejected(const dsdn_outcome *outcomes, uint32_t cnt);

#endif
