#include "sinks/mirror/postgres.h"

#include "net/clock.h"
#include "sinks/mirror/advice.h"

#include <libpq-fe.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    PIECE = 1 << 20, /* bytes that libpq takes at a time */
    POLL_MS = 200,
    COLUMNS_MAX = 8
};

/* ---- what went wrong ---- */

/* Messages have several lines. */
static int failed(struct dsdn_postgres *p, const char *message, const char *state, struct dsdn_error *error)
{
    char text[360];
    size_t len = 0;
    for (const char *at = message; *at && len + 1 < sizeof text; at++) {
        bool blank = *at == '\n' || *at == '\t' || *at == ' ';
        if (blank && (!len || text[len - 1] == ' ')) continue;
        text[len++] = *at;
        if (blank) text[len - 1] = ' ';
    }
    while (len && (text[len - 1] == ' ' || text[len - 1] == '.')) len--;
    text[len] = 0;
    p->advice = dsdn_postgres_advice(state, message);
    return dsdn_fail(error, DSDN_E_AGAIN, "%s", len ? text : "the connection to PostgreSQL is lost");
}

static int failed_result(struct dsdn_postgres *p, const PGresult *r, struct dsdn_error *error)
{
    const char *message = r ? PQresultErrorField(r, PG_DIAG_MESSAGE_PRIMARY) : NULL;
    const char *state = r ? PQresultErrorField(r, PG_DIAG_SQLSTATE) : NULL;
    return failed(p, message ? message : PQerrorMessage(p->connection), state, error);
}

static int lost(struct dsdn_postgres *p, struct dsdn_error *error)
{
    return failed(p, PQerrorMessage(p->connection), NULL, error);
}

/* ---- waiting ---- */

/* Until everything is sent and, if one is wanted, a result is there. */
static int await(struct dsdn_postgres *p, bool result, struct dsdn_error *error)
{
    for (uint64_t begun = clock_ticks(), waited = 0;; waited = clock_ticks() - begun) {
        int unsent = PQflush(p->connection);
        if (unsent < 0) return lost(p, error);
        if (!unsent && !(result && PQisBusy(p->connection))) return DSDN_OK;
        int rc = p->waiting(p->self, waited, error);
        if (rc) return rc;
        struct pollfd socket = {.fd = PQsocket(p->connection), .events = unsent ? POLLIN | POLLOUT : POLLIN};
        if (poll(&socket, 1, POLL_MS) > 0 && !PQconsumeInput(p->connection)) return lost(p, error);
    }
}

/* Takes the results of what was sent.  *last: the last one, which the caller clears. */
static int results(struct dsdn_postgres *p, PGresult **last, struct dsdn_error *error)
{
    *last = NULL;
    for (;;) {
        int rc = await(p, true, error);
        PGresult *r = rc ? NULL : PQgetResult(p->connection);
        if (!r) return rc;
        PQclear(*last);
        *last = r;
        ExecStatusType status = PQresultStatus(r);
        if (status == PGRES_COPY_IN) return DSDN_OK;
        if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK) return failed_result(p, r, error);
    }
}

static int execute(struct dsdn_postgres *p, const char *statements, PGresult **last, struct dsdn_error *error)
{
    *last = NULL;
    return PQsendQuery(p->connection, statements) ? results(p, last, error) : lost(p, error);
}

/* ---- connecting ---- */

int dsdn_postgres_check(const char *to, struct dsdn_error *error)
{
    PQconninfoOption *options = PQconninfoParse(to, NULL); /* its message may repeat a password */
    int rc = DSDN_OK;
    if (!options)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--to is not a connection string: \"host=db dbname=dsdn\" or postgres://USER@HOST/DATABASE");
    for (const PQconninfoOption *o = options; o->keyword; o++)
        if (o->val && (strcmp(o->keyword, "password") == 0 || strcmp(o->keyword, "sslpassword") == 0))
            rc = dsdn_fail(
                error, DSDN_E_USAGE,
                "a password in --to is visible to all users of this machine: put it in ~/.pgpass, or the "
                "file that PGPASSFILE names");
    PQconninfoFree(options);
    return rc;
}

static void ignore_notice(void *self, const char *message)
{
    (void)self, (void)message;
}

/* In libpq's lists, what precedes dbname is a default and what follows it overrides the user; NULL says nothing. */
static int dial(struct dsdn_postgres *p, const char *to, const char *session, const PGconn *beside,
                struct dsdn_error *error)
{
    const char *const parameters[][2] = {{"connect_timeout", "10"},
                                         {"tcp_user_timeout", "60000"},
                                         {"keepalives_idle", "10"},
                                         {"keepalives_interval", "10"},
                                         {"target_session_attrs", session},
                                         {"dbname", to},
                                         {"fallback_application_name", "dsdn-mirror"},
                                         {"client_encoding", "UTF8"},
                                         {"connect_timeout", beside ? "2" : NULL},
                                         {"host", beside ? PQhost(beside) : NULL},
                                         {"hostaddr", beside ? PQhostaddr(beside) : NULL},
                                         {"port", beside ? PQport(beside) : NULL}};
    enum { CNT = sizeof parameters / sizeof *parameters };
    const char *names[CNT + 1] = {NULL}, *values[CNT + 1] = {NULL};
    for (size_t i = 0; i < CNT; i++) {
        names[i] = parameters[i][0];
        values[i] = parameters[i][1];
    }
    dsdn_postgres_close(p);
    p->connection = PQconnectdbParams(names, values, 1);
    if (!p->connection) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a connection");
    if (PQstatus(p->connection) != CONNECTION_OK || PQsetnonblocking(p->connection, 1) != 0) return lost(p, error);
    PQsetNoticeProcessor(p->connection, ignore_notice, NULL);
    return DSDN_OK;
}

int dsdn_postgres_open(struct dsdn_postgres *p, const char *to, struct dsdn_error *error)
{
    char idle[120];
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = dial(p, to, getenv("PGTARGETSESSIONATTRS") ? NULL : "read-write", NULL, &why);
    /* A pooler may go on reporting a promoted standby as read-only, so BEGIN has the last word. */
    if (rc == DSDN_E_AGAIN && strstr(PQerrorMessage(p->connection), "read-only")) rc = dial(p, to, NULL, NULL, &why);
    if (rc && error) *error = why;
    if (rc) return rc;
    const char *encoding = PQparameterStatus(p->connection, "server_encoding");
    if (!encoding || strcmp(encoding, "UTF8") != 0) {
        p->advice = DSDN_ADVICE_CREATEDB;
        return dsdn_fail(error, DSDN_E_AGAIN,
                         "the database's encoding is %.40s: it must be UTF8",
                         encoding ? encoding : "?");
    }
    /* The one setting of the session.  A pooler invents the process id, and its sessions are left alone. */
    snprintf(idle, sizeof idle, "SELECT set_config('idle_session_timeout', '0', false) WHERE pg_backend_pid() = %d",
             PQbackendPID(p->connection));
    return PQserverVersion(p->connection) >= 140000 ? dsdn_postgres_run(p, idle, error) : DSDN_OK;
}

int dsdn_postgres_open_beside(struct dsdn_postgres *p, const struct dsdn_postgres *first, const char *to,
                              struct dsdn_error *error)
{
    return dial(p, to, NULL, first->connection, error);
}

void dsdn_postgres_close(struct dsdn_postgres *p)
{
    if (p->connection) PQfinish(p->connection);
    p->connection = NULL;
    p->backend = 0;
}

/* ---- transactions ---- */

int dsdn_postgres_begin(struct dsdn_postgres *p, struct dsdn_error *error)
{
    int version = PQserverVersion(p->connection);
    char statements[400], backend[16] = "";
    bool found;
    /* With the check interval a server notices a mirror that is gone even while its statement waits for a lock. */
    snprintf(statements, sizeof statements,
             "BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE; %s SET LOCAL statement_timeout = 0; SET LOCAL "
             "lock_timeout = 0; SET LOCAL idle_in_transaction_session_timeout = 0; SET LOCAL "
             "standard_conforming_strings = on; %s SELECT pg_backend_pid()",
             version >= 170000 ? "SET LOCAL transaction_timeout = 0;" : "",
             version >= 140000 ? "SET LOCAL client_connection_check_interval = '2s';" : "");
    int rc = dsdn_postgres_ask(p, statements, backend, sizeof backend, &found, error);
    p->backend = (int)strtol(backend, NULL, 10);
    return rc;
}

int dsdn_postgres_commit(struct dsdn_postgres *p, struct dsdn_error *error)
{
    int rc = dsdn_postgres_run(p, "COMMIT", error);
    p->backend = 0;
    return rc;
}

/* ---- asking ---- */

int dsdn_postgres_run(struct dsdn_postgres *p, const char *statements, struct dsdn_error *error)
{
    PGresult *r;
    int rc = execute(p, statements, &r, error);
    PQclear(r);
    return rc;
}

int dsdn_postgres_ask(struct dsdn_postgres *p, const char *query, char *out, size_t cap, bool *found,
                      struct dsdn_error *error)
{
    PGresult *r;
    int rc = execute(p, query, &r, error);
    *found = !rc && PQntuples(r) > 0;
    for (int i = 0; *found && i < PQnfields(r); i++) {
        size_t len = (size_t)PQgetlength(r, 0, i) + 1;
        if (len > cap) {
            p->advice = DSDN_ADVICE_POSITION;
            rc = dsdn_fail(error, DSDN_E_AGAIN, "a value is longer than any that the mirror writes");
            break;
        }
        memcpy(out, PQgetvalue(r, 0, i), len);
        out += len;
        cap -= len;
    }
    PQclear(r);
    return rc;
}

int dsdn_postgres_rows(struct dsdn_postgres *p, const char *query, void (*each)(void *self, const char *const *row),
                       void *self, struct dsdn_error *error)
{
    PGresult *r;
    const char *row[COLUMNS_MAX] = {NULL};
    int rc = execute(p, query, &r, error);
    for (int i = 0; !rc && i < PQntuples(r); i++) {
        for (int k = 0; k < COLUMNS_MAX && k < PQnfields(r); k++) row[k] = PQgetvalue(r, i, k);
        each(self, row);
    }
    PQclear(r);
    return rc;
}

/* ---- copying ---- */

int dsdn_postgres_put(struct dsdn_postgres *p, const void *bytes, size_t len, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (const char *at = bytes; !rc && len;) {
        int piece = len < PIECE ? (int)len : PIECE;
        rc = PQputCopyData(p->connection, at, piece) == 1 ? await(p, false, error) : lost(p, error);
        at += piece;
        len -= (size_t)piece;
    }
    return rc;
}

int dsdn_postgres_copied(struct dsdn_postgres *p, struct dsdn_error *error)
{
    PGresult *r = NULL;
    int rc = PQputCopyEnd(p->connection, NULL) == 1 ? results(p, &r, error) : lost(p, error);
    PQclear(r);
    return rc;
}
