/* link: dsdn_mirror
 * --wrap=PQconnectdbParams --wrap=PQfinish --wrap=PQstatus --wrap=PQerrorMessage
 * --wrap=PQsetnonblocking --wrap=PQsetNoticeProcessor --wrap=PQparameterStatus
 * --wrap=PQserverVersion --wrap=PQbackendPID --wrap=PQsendQuery --wrap=PQflush --wrap=PQisBusy
 * --wrap=PQgetResult --wrap=PQputCopyData --wrap=PQputCopyEnd
 * --wrap=PQhost --wrap=PQhostaddr --wrap=PQport --wrap=PQsocket --wrap=PQconsumeInput
 * --wrap=PQresultErrorField */
/* The connection to PostgreSQL, with a server of any version in place of libpq's network calls. */
#include "tests/support/scratch.h"

#include "sinks/mirror/postgres.h"
#include "tests/support/fail_call.h"

#include <libpq-fe.h>

static struct dsdn_postgres postgres;
static struct dsdn_error error;

static struct server {
    int version, connections, open, refusals, results, unsent;
    ExecStatusType status;
    const char *encoding;
    char message[512], parameters[512], query[512];
    const char *copied; /* the end of the last piece */
    int pieces, busy, socket;
    bool quiet, has_fields;
} db;

INSTEAD(PGconn *, PQconnectdbParams, (const char *const *names, const char *const *values, int expand))
{
    char *at = db.parameters;
    assert_true(expand);
    for (size_t i = 0; names[i]; i++)
        if (values[i]) at += sprintf(at, "%s=%s ", names[i], values[i]);
    db.connections++;
    db.open++;
    return (PGconn *)(void *)&db;
}

INSTEAD(void, PQfinish, (PGconn * c))
{
    (void)c;
    db.open--;
}

INSTEAD(ConnStatusType, PQstatus, (const PGconn *c))
{
    return (void)c, db.connections <= db.refusals ? CONNECTION_BAD : CONNECTION_OK;
}

INSTEAD(char *, PQerrorMessage, (const PGconn *c))
{
    return (void)c, db.message;
}

INSTEAD(int, PQsetnonblocking, (PGconn * c, int on))
{
    return (void)c, !on;
}

INSTEAD(PQnoticeProcessor, PQsetNoticeProcessor, (PGconn * c, PQnoticeProcessor f, void *self))
{
    db.quiet = f != NULL;
    return (void)c, (void)self, f;
}

INSTEAD(const char *, PQparameterStatus, (const PGconn *c, const char *name))
{
    return (void)c, strcmp(name, "server_encoding") == 0 ? db.encoding : NULL;
}

INSTEAD(int, PQserverVersion, (const PGconn *c))
{
    return (void)c, db.version;
}

INSTEAD(int, PQbackendPID, (const PGconn *c))
{
    return (void)c, 42;
}

INSTEAD(int, PQsendQuery, (PGconn * c, const char *query))
{
    (void)c, (void)snprintf(db.query, sizeof db.query, "%s", query);
    db.results = 2;
    return !call_fails("send", NULL);
}

INSTEAD(int, PQflush, (PGconn * c))
{
    return (void)c, call_fails("flush", NULL) ? -1 : db.unsent;
}

INSTEAD(int, PQisBusy, (PGconn * c))
{
    return (void)c, db.busy;
}

/* The first result has db.status and no row.  The second has the row ("77", "ab"). */
INSTEAD(PGresult *, PQgetResult, (PGconn * c))
{
    static char values[2][3] = {"77", "ab"};
    PGresAttDesc columns[2] = {{.name = values[0]}, {.name = values[1]}};
    (void)c;
    if (!db.results) return NULL;
    if (--db.results) return PQmakeEmptyPGresult(NULL, db.status);
    PGresult *r = PQmakeEmptyPGresult(NULL, PGRES_TUPLES_OK);
    assert_true(PQsetResultAttrs(r, 2, columns) && PQsetvalue(r, 0, 0, values[0], 2) &&
                PQsetvalue(r, 0, 1, values[1], 2));
    return r;
}

INSTEAD(int, PQputCopyData, (PGconn * c, const char *bytes, int len))
{
    (void)c;
    assert_ptr_equal(bytes, db.copied);
    db.copied += len;
    db.pieces++;
    return call_fails("copy", NULL) ? -1 : 1;
}

INSTEAD(int, PQputCopyEnd, (PGconn * c, const char *failure))
{
    (void)c;
    db.results = 2;
    return failure || call_fails("end", NULL) ? -1 : 1;
}

static int stop_waiting(void *self, uint64_t ms, ERROR)
{
    return (void)self, (void)ms, dsdn_fail(why, DSDN_E_INTERRUPTED, "stopped");
}

static int begin(void **unused)
{
    (void)unused;
    db = (struct server){.status = PGRES_COMMAND_OK, .encoding = "UTF8"};
    postgres = (struct dsdn_postgres){.waiting = stop_waiting};
    return unsetenv("PGTARGETSESSIONATTRS");
}

static int end(void **unused)
{
    (void)unused;
    dsdn_postgres_close(&postgres);
    return db.open || postgres.connection || postgres.backend;
}

static int connect_after(int refusals, const char *message)
{
    db.connections = 0;
    db.refusals = refusals;
    (void)snprintf(db.message, sizeof db.message, "%s", message);
    return dsdn_postgres_open(&postgres, "TO", &error);
}

static void it_asks_for_a_writable_server_unless_the_user_or_a_pooler_disagrees(void **unused)
{
    (void)unused;
    assert_int_equal(connect_after(0, ""), DSDN_OK);
    assert_string_equal(db.parameters,
                        "connect_timeout=10 tcp_user_timeout=60000 keepalives_idle=10 keepalives_interval=10 "
                        "target_session_attrs=read-write dbname=TO fallback_application_name=dsdn-mirror "
                        "client_encoding=UTF8 ");
    assert_int_equal(connect_after(1, "session is read-only"), DSDN_OK);
    assert_null(strstr(db.parameters, "read-write"));
    assert_int_equal(setenv("PGTARGETSESSIONATTRS", "any", 1), 0);
    assert_int_equal(connect_after(0, ""), DSDN_OK);
    assert_null(strstr(db.parameters, "read-write"));
}

static void a_refusal_is_one_line_with_advice(void **unused)
{
    char longer[400] = "";
    (void)unused;
    assert_int_equal(connect_after(1, " wrong\n\t password.\n"), DSDN_E_AGAIN);
    assert_string_equal(error.message, "wrong password");
    assert_non_null(strstr(postgres.advice, "pgpass"));
    assert_int_equal(connect_after(1, "\n"), DSDN_E_AGAIN);
    assert_string_equal(error.message, "the connection to PostgreSQL is lost");
    assert_int_equal(connect_after(1, memset(longer, 'x', sizeof longer - 1)), DSDN_E_AGAIN);
    for (int known = 0; known < 2; known++) {
        db.encoding = known ? "LATIN1" : NULL;
        assert_int_equal(connect_after(0, ""), DSDN_E_AGAIN);
        assert_true(strstr(error.message, "must be UTF8") && strstr(postgres.advice, "createdb"));
    }
}

static void each_version_gets_only_the_settings_that_it_has(void **unused)
{
    static const int versions[] = {139999, 140000, 169999, 170000};
    (void)unused;
    for (int i = 0; i < 4; i++) {
        db.version = versions[i];
        assert_int_equal(connect_after(0, ""), DSDN_OK);
        assert_int_equal(
            strstr(db.query, "'idle_session_timeout', '0', false) WHERE pg_backend_pid() = 42") != NULL,
            i > 0);
        assert_true(!dsdn_postgres_begin(&postgres, &error) && postgres.backend == 77);
        assert_int_equal(strstr(db.query, "client_connection_check_interval") != NULL, i > 0);
        assert_int_equal(strstr(db.query, "LOCAL transaction_timeout = 0") != NULL, i == 3);
        assert_true(strstr(db.query, "READ WRITE;") && strstr(db.query, "SELECT pg_backend_pid()"));
        assert_true(!dsdn_postgres_commit(&postgres, &error) && !postgres.backend);
    }
}

static void a_row_must_fit_and_any_failure_ends_a_query(void **unused)
{
    char row[6];
    bool found;
    (void)unused;
    assert_true(!dsdn_postgres_ask(&postgres, "", row, 6, &found, &error) && found);
    assert_memory_equal(row, "77\0ab", 6);
    assert_int_equal(dsdn_postgres_ask(&postgres, "", row, 5, &found, &error), DSDN_E_AGAIN);
    for (unsigned call = 1; call <= 4; call++) {
        fail_call(call, DSDN_E_IO);
        assert_true(dsdn_postgres_ask(&postgres, "", row, 6, &found, &error) == DSDN_E_AGAIN && !found);
    }
    db.status = PGRES_FATAL_ERROR;
    assert_int_equal(dsdn_postgres_commit(&postgres, &error), DSDN_E_AGAIN);
    assert_int_equal(dsdn_postgres_copied(&postgres, &error), DSDN_E_AGAIN);
    db.unsent = 1;
    assert_int_equal(dsdn_postgres_run(&postgres, "", &error), DSDN_E_INTERRUPTED);
}

static void rows_are_copied_in_pieces_of_a_mebibyte(void **unused)
{
    static char rows[(2 << 20) + 1];
    (void)unused;
    for (unsigned call = 0; call <= 2; call++) {
        db.copied = rows;
        db.pieces = 0;
        fail_call(call, DSDN_E_IO);
        assert_int_equal(dsdn_postgres_put(&postgres, rows, sizeof rows, &error),
                         call ? DSDN_E_AGAIN : DSDN_OK);
        assert_true(call ? db.pieces == 1 : db.pieces == 3 && db.copied == rows + sizeof rows);
        fail_call(call, DSDN_E_IO);
        assert_int_equal(dsdn_postgres_copied(&postgres, &error), call ? DSDN_E_AGAIN : DSDN_OK);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

static char peer[][8] = {"name", "address", "1"};

INSTEAD(char *, PQhost, (const PGconn *c))
{
    return (void)c, peer[0];
}

INSTEAD(char *, PQhostaddr, (const PGconn *c))
{
    return (void)c, peer[1];
}

INSTEAD(char *, PQport, (const PGconn *c))
{
    return (void)c, peer[2];
}

INSTEAD(int, PQsocket, (const PGconn *c))
{
    return (void)c, db.socket;
}

INSTEAD(int, PQconsumeInput, (PGconn * c))
{
    db.busy = db.unsent = 0;
    return (void)c, !call_fails("consume", NULL);
}

static void take_row(void *self, const char *const *row)
{
    assert_true(!strcmp(row[0], "77") && !strcmp(row[1], "ab") && !row[2]);
    ++*(int *)self;
}

static void a_second_connection_goes_to_the_same_server(void **state)
{
    (void)state;
    struct dsdn_postgres second = {.waiting = stop_waiting};
    int rows = 0;
    bool found;
    assert_int_equal(connect_after(0, ""), DSDN_OK);
    assert_int_equal(dsdn_postgres_open_beside(&second, &postgres, "TO", &error), DSDN_OK);
    assert_non_null(strstr(db.parameters, "UTF8 connect_timeout=2 host=name hostaddr=address port=1 "));
    assert_true(!dsdn_postgres_rows(&second, "SELECT", take_row, &rows, &error) && rows == 1);
    db.status = PGRES_COPY_IN;
    assert_true(!dsdn_postgres_ask(&second, "COPY", NULL, 0, &found, &error) && !found && db.results == 1);
    dsdn_postgres_close(&second);
}

static int wait_once(void *self, uint64_t ms, ERROR)
{
    return ++*(int *)self > 1 ? stop_waiting(self, ms, why) : DSDN_OK;
}

static void it_waits_until_the_socket_is_ready(void **state)
{
    (void)state;
    static int waits;
    int ends[2];
    assert_int_equal(connect_after(0, ""), DSDN_OK);
    assert_true(!pipe(ends) && write(ends[1], "x", 1) == 1);
    postgres.waiting = wait_once;
    postgres.self = &waits;
    for (int i = 0; i < 3; i++) { /* for a result, for room to send, and for a result that is lost */
        waits = 0;
        db.unsent = i == 1;
        db.busy = !db.unsent;
        db.socket = ends[db.unsent];
        if (i == 2) fail_named("consume", DSDN_E_IO);
        assert_int_equal(dsdn_postgres_run(&postgres, "SELECT", &error), i == 2 ? DSDN_E_AGAIN : DSDN_OK);
        assert_int_equal(waits, 1);
    }
    close(ends[0]);
    close(ends[1]);
}

INSTEAD(char *, PQresultErrorField, (const PGresult *r, int field))
{
    static char message[] = "cannot extend.", code[] = "53100";
    if (!db.has_fields) return __real_PQresultErrorField(r, field);
    return field == PG_DIAG_MESSAGE_PRIMARY ? message : field == PG_DIAG_SQLSTATE ? code : NULL;
}

static void a_failed_statement_has_its_own_message_and_advice(void **state)
{
    (void)state;
    assert_true(!connect_after(0, "of the connection") && db.quiet);
    db.has_fields = true;
    db.status = PGRES_FATAL_ERROR;
    assert_int_equal(dsdn_postgres_run(&postgres, "INSERT", &error), DSDN_E_AGAIN);
    assert_true(!strcmp(error.message, "cannot extend") && strstr(postgres.advice, "disk space"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(it_asks_for_a_writable_server_unless_the_user_or_a_pooler_disagrees),
        TEST(a_refusal_is_one_line_with_advice),
        TEST(each_version_gets_only_the_settings_that_it_has),
        TEST(a_row_must_fit_and_any_failure_ends_a_query),
        TEST(rows_are_copied_in_pieces_of_a_mebibyte),
        TEST(a_second_connection_goes_to_the_same_server),
        TEST(it_waits_until_the_socket_is_ready),
        TEST(a_failed_statement_has_its_own_message_and_advice),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
