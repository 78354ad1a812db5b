/* ledger_rules.h: finds a ledger's newest rules before its log is replayed.
 *
 * An engine follows upgrades by itself.  But a command names tables, columns and events before the first
 * batch, and so it needs the schema of the last one.  The search trusts nothing and reports no damage: that
 * is left to the engine, which also stops if the result does not fit the rules that it meets. */
#ifndef DSDN_VIEWS_LEDGER_RULES_H
#define DSDN_VIEWS_LEDGER_RULES_H

#include "log/store.h"
#include "statemachine/rules.h"
#include "views/catalogues.h"

/* The catalogue of the first --catalogue; NULL: there is none. */
const struct dsdn_catalogue *catalogue_given(void);

/* Zero it, and set `given` if the user has named a module. */
struct ledger_rules {
    const struct dsdn_catalogue *given;
    const struct dsdn_catalogue *first, *newest; /* of the WebAssembly modules; NULL: there is none */
    uint16_t number;                             /* of the newest record */
    struct dsdn_error contradicted;              /* `given` differs from the record of its number */
    struct dsdn_error unconfirmed; /* it would run recorded native rules, but no record names it */
};

/* Each adds the records that are newer than those it has. */
void ledger_rules_of_state(struct ledger_rules *r, const struct dsdn_state *s);
void ledger_rules_of_batch(struct ledger_rules *r, const uint8_t *bytes, size_t len);
void ledger_rules_of_story(struct ledger_rules *r, const char *directory);
/* Returns the number of batches before the checkpoint's state; 0 if it cannot be read. */
uint64_t ledger_rules_of_checkpoint(struct ledger_rules *r, const char *path);
/* The same for the newest checkpoint of a log directory.  `store` may be NULL. */
uint64_t ledger_rules_of_store(struct ledger_rules *r, struct dsdn_store *store, const char *dir);
/* Reads from batch `from` on, and leaves the source at its start.  A stream is not read. */
void ledger_rules_of_source(struct ledger_rules *r, struct dsdn_source *source, uint64_t from);

/* Replaces *catalogue by the one with the newest schema, if there is a WebAssembly module.  With `fixed`,
 * engines never change to other tables than those of the result. */
int ledger_rules_catalogue(const struct ledger_rules *r, bool fixed, const struct dsdn_catalogue **catalogue,
                           struct dsdn_error *error);

/* CATALOGUE: the ledger has approvers, and its native rules were run with a module that the search has found,
 * but that the engine has not seen published.  The sequencer alone may have chosen that one. */
int ledger_rules_check_past(const struct dsdn_engine *e, const struct dsdn_catalogue *given,
                            struct dsdn_error *error);

#endif
