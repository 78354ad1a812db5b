/* modules.h: the modules that the verdict on a ledger rests on. */
#ifndef DSDN_AUDIT_VERDICT_MODULES_H
#define DSDN_AUDIT_VERDICT_MODULES_H

#include "products/audit/decide/verdict.h"
#include "log/json.h"
#include "statemachine/engine.h"

/* Native rules run with the user's module.  Unless the ledger has recorded that one, the log is neither valid
 * nor false.  If the user vouches for it, the log can be valid, but another root is no proof of a fault.
 * `rest` is searched for later records, and may be NULL.  So may `engine`, here and below. */
void modules_review(const struct dsdn_engine *engine, struct dsdn_source *rest, struct verdict *verdict);

/* Appends the newest rules to a good verdict. */
void modules_clause(const struct dsdn_engine *engine, char *verdict, size_t cap);
/* The report's lines, and its JSON members; nothing for a log without modules. */
void modules_lines(const struct dsdn_engine *engine, const struct dsdn_genesis *genesis,
                   const struct ledger_checks *checks, struct dsdn_text *t);
void modules_members(const struct dsdn_engine *engine, const struct dsdn_genesis *genesis,
                     const struct ledger_checks *checks, struct dsdn_text *t);

#endif
