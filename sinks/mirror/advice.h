/* advice.h: from a failure that PostgreSQL, libpq or a pooler reports to what the operator can do about it. */
#ifndef DSDN_SINKS_MIRROR_ADVICE_H
#define DSDN_SINKS_MIRROR_ADVICE_H

#define DSDN_ADVICE_CREATEDB "create the database: createdb --encoding UTF8 --template template0 NAME"
#define DSDN_ADVICE_SCHEMA   "give the mirror a schema of its own with --schema"
#define DSDN_ADVICE_POSITION "delete the row of the table `position`, and the mirror compares all rows again"

/* dsdn_postgres_advice returns a static text.  state: the SQLSTATE, or NULL if there is none. */
const char *dsdn_postgres_advice(const char *state, const char *message);

#endif
