/* migration.h: notes what the migrations of new rules did, so that the verdict can tell of it.
 *
 * The notes depend only on the batch and its own rules, and not on later ones that the reader may know.  So a
 * range finds what one pass would. */
#ifndef DSDN_AUDIT_CHECK_MIGRATION_H
#define DSDN_AUDIT_CHECK_MIGRATION_H

#include "views/ledger_checks.h"

/* The engine has just applied the first batch of new rules.  Adds a NOTE_MIGRATION, and then a
 * NOTE_MIGRATED_ROWS for each table that was written.  NO_MEMORY. */
int migration_note(struct ledger_checks *checks, const struct dsdn_engine *engine, struct dsdn_error *error);

#endif
