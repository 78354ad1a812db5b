/* tables.h: the parts of an exported database whose columns come from the catalogue. */
#ifndef DSDN_AUDIT_BOOKS_TABLES_H
#define DSDN_AUDIT_BOOKS_TABLES_H

#include "audit/options.h"
#include "statemachine/engine.h"
#include "views/records.h"

static inline int check_stop(const struct audit_options *o, struct dsdn_error *error)
{
    return options_stopped(o) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again") : DSDN_OK;
}

/* Adds each table of the engine's state to the file of the table `events`, and a view of each type of event.
 */
int tables_export(struct database *events, const struct dsdn_engine *engine,
                  const struct audit_options *options, struct dsdn_error *error);

#endif
