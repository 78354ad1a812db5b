/* database.h: `export` to SQLite: a verification that keeps its events, movements, last state and verdict in
 * one file. */
#ifndef DSDN_AUDIT_BOOKS_DATABASE_H
#define DSDN_AUDIT_BOOKS_DATABASE_H

#include "products/audit/options.h"

/* Whether the options of `export` ask for a database instead of a copy of the log. */
bool export_is_database(const struct audit_options *options);

/* Reports and returns like audit_replay with `verify`.  The file is written whenever there is a verdict, good
 * or bad. */
int export_database(const struct audit_options *options, struct dsdn_error *error);

#endif
