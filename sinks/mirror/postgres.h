/* postgres.h: a connection to PostgreSQL: the one place that knows libpq.
 *
 * The server and the user follow libpq's rules: a connection string, the environment (PGHOST, PGSERVICE ...),
 * ~/.pgpass.  A failure is AGAIN, in the server's words, with what to do about it in `advice`.  After a failure the
 * connection is good for closing only.  One thread.
 *
 * A pooler may give each transaction another server session.  So every statement belongs between
 * dsdn_postgres_begin and dsdn_postgres_commit, and nothing may outlast the transaction. */
#ifndef DSDN_SINKS_MIRROR_POSTGRES_H
#define DSDN_SINKS_MIRROR_POSTGRES_H

#include "log/error.h"

struct dsdn_postgres {
    void *connection;   /* NULL: there is none */
    const char *advice; /* static; what to do about the newest failure */
    int backend;        /* the server's process that runs the open transaction; 0: none is open */
    /* Called a few times a second while one call waits for the server, with the time that it has waited so far,
     * and first with less than a second.  An error ends the call. */
    int (*waiting)(void *self, uint64_t ms, struct dsdn_error *error);
    void *self;
};

/* dsdn_postgres_check: USAGE when this is no connection string, or has a password in it: everybody on the
 * machine can read a command line.  The text is not repeated. */
int dsdn_postgres_check(const char *to, struct dsdn_error *error);

/* dsdn_postgres_open connects, to the writable one of several hosts; `to` may be empty.  The database must hold
 * any text: UTF-8. */
int dsdn_postgres_open(struct dsdn_postgres *p, const char *to, struct dsdn_error *error);
/* dsdn_postgres_open_beside connects to the host that `first` is connected to, and gives up soon. */
int dsdn_postgres_open_beside(struct dsdn_postgres *p, const struct dsdn_postgres *first, const char *to,
                              struct dsdn_error *error);
void dsdn_postgres_close(struct dsdn_postgres *p);

/* dsdn_postgres_begin opens a transaction that may write and that none of the server's timeouts ends. */
int dsdn_postgres_begin(struct dsdn_postgres *p, struct dsdn_error *error);
int dsdn_postgres_commit(struct dsdn_postgres *p, struct dsdn_error *error);

/* dsdn_postgres_run runs statements separated by semicolons. */
int dsdn_postgres_run(struct dsdn_postgres *p, const char *statements, struct dsdn_error *error);

/* dsdn_postgres_ask runs a query for at most one row and writes its columns into out, as text, one behind the
 * other with a zero byte each; null is an empty text.  *found: there was a row.  More than cap bytes: AGAIN.
 */
int dsdn_postgres_ask(struct dsdn_postgres *p, const char *query, char *out, size_t cap, bool *found,
                      struct dsdn_error *error);

/* dsdn_postgres_rows runs a query of at most 8 columns and calls `each` for every row, with the values as text;
 * null is an empty text. */
int dsdn_postgres_rows(struct dsdn_postgres *p, const char *query, void (*each)(void *self, const char *const *row),
                       void *self, struct dsdn_error *error);

/* After "COPY ... FROM STDIN BINARY" was run, bytes follow in any number of pieces (copy.h), and
 * dsdn_postgres_copied ends it. */
int dsdn_postgres_put(struct dsdn_postgres *p, const void *bytes, size_t len, struct dsdn_error *error);
int dsdn_postgres_copied(struct dsdn_postgres *p, struct dsdn_error *error);

#endif
