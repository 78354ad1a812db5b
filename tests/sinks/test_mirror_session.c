/* link: dsdn_mirror --wrap=dsdn_postgres_open --wrap=dsdn_postgres_open_beside --wrap=dsdn_postgres_begin
   --wrap=dsdn_postgres_commit --wrap=dsdn_postgres_run --wrap=dsdn_postgres_ask --wrap=dsdn_postgres_rows
   --wrap=dsdn_postgres_put --wrap=dsdn_postgres_copied --wrap=dsdn_engine_changes */
/* What the mirror makes of the server's answers and failures.  tests/e2e/test_mirror.sh runs its SQL. */
#include "tests/support/fail_call.h"

#include "sinks/mirror/advice.h"
#include "sinks/mirror/private.h"
#include "tests/support/roles_util.h"

/* The columns of the mirror's catalog query. */
enum {
    AT_TABLE,
    AT_IS_TABLE,
    AT_TABLE_DOC,
    AT_COLUMN,
    AT_TYPE,
    AT_IN_KEY,
    AT_NEEDS_VALUE,
    AT_COLUMN_DOC,
    FIELDS
};

/* Replaces fields in the catalog rows of some columns of a table. */
struct difference {
    const char *table;
    uint64_t columns; /* a bit for each */
    const char *fields[FIELDS];
    bool no_comment;
};

static struct dsdn_mirror *mirror;
static struct dsdn_mirror_position position;
static volatile sig_atomic_t stopped;

static struct {
    struct difference catalog;
    const char *sequence, *shape, *made; /* sequence NULL: `position` has no row */
    unsigned hash, genesis;
    const char *const *activity;
    struct dsdn_mirror_wait reported;
    struct dsdn_text sent;
    size_t copied;
    bool empty;      /* there is no schema yet */
    const char *row; /* answers a query for a hash, with | between its values */
} db;

static int execute(const char *statement, ERROR)
{
    assert_false(failing.failed); /* nothing may follow a failure */
    dsdn_text_format(&db.sent, "%s;", statement);
    return call_fails("the server", why);
}

INSTEAD(int, dsdn_postgres_open, (struct dsdn_postgres * p, const char *to, ERROR))
{
    (void)p;
    dsdn_text_clear(&db.sent);
    return execute(to, why);
}

INSTEAD(int, dsdn_postgres_open_beside,
        (struct dsdn_postgres * p, const struct dsdn_postgres *first, const char *to, ERROR))
{
    (void)first;
    assert_true(!p->waiting(p->self, 1999, NULL) && p->waiting(p->self, 2000, NULL));
    return execute(to, why);
}

INSTEAD(int, dsdn_postgres_begin, (struct dsdn_postgres * p, ERROR))
{
    assert_int_equal(p->backend, 0);
    p->backend = 77;
    return execute("BEGIN", why);
}

INSTEAD(int, dsdn_postgres_commit, (struct dsdn_postgres * p, ERROR))
{
    p->backend = 0;
    return execute("COMMIT", why);
}

INSTEAD(int, dsdn_postgres_run, (struct dsdn_postgres * p, const char *statements, ERROR))
{
    assert_true(p->backend);
    return execute(statements, why);
}

INSTEAD(int, dsdn_postgres_put, (struct dsdn_postgres * p, const void *bytes, size_t len, ERROR))
{
    db.copied += len;
    (void)bytes;
    return __wrap_dsdn_postgres_run(p, "rows", why);
}

INSTEAD(int, dsdn_postgres_copied, (struct dsdn_postgres * p, ERROR))
{
    return __wrap_dsdn_postgres_run(p, "copied", why);
}

INSTEAD(int, dsdn_postgres_ask,
        (struct dsdn_postgres * p, const char *query, char *out, size_t cap, bool *found, ERROR))
{
    *found = !strstr(query, "LIMIT 1") || strstr(query, "\"head\""); /* the other tables are empty */
    if (strstr(query, "md5(")) snprintf(out, cap, "%s", db.shape);
    if (strstr(query, "made FROM")) {
        *found = db.sequence != NULL;
        if (*found)
            snprintf(out, cap, "%s%c%064x%c%064x%ct%c%s", db.sequence, 0, db.hash, 0, db.genesis, 0, 0,
                     db.made);
    }
    if (db.row && strstr(query, "encode(")) {
        (void)snprintf(out, cap, "%s", db.row);
        while (strsep(&out, "|")) {
        }
    }
    if (db.empty && !strstr(query, "md5(")) *found = false;
    return __wrap_dsdn_postgres_run(p, query, why);
}

INSTEAD(int, dsdn_postgres_rows,
        (struct dsdn_postgres * p, const char *query, void (*each)(void *self, const char *const *row),
         void *self, ERROR))
{
    (void)p;
    if (db.activity) each(self, db.activity);
    for (uint32_t i = 0; !db.activity && !db.empty && i < DSDN_SCHEMA_OWN + mirror->tables.cnt; i++) {
        const struct dsdn_schema_layout l = dsdn_schema_layout(&mirror->tables, i);
        bool differs = db.catalog.table && strcmp(db.catalog.table, l.name) == 0;
        for (uint32_t k = 0; k < l.column_cnt; k++) {
            const struct dsdn_schema_column *c = &l.columns[k];
            const char *row[FIELDS] = {l.name,
                                       "t",
                                       db.catalog.no_comment ? "" : l.doc,
                                       c->name,
                                       c->type,
                                       k < l.key_cnt ? "t" : "f",
                                       "f",
                                       c->doc ? c->doc : ""};
            for (int f = 0; differs && db.catalog.columns >> k & 1 && f < FIELDS; f++)
                if (db.catalog.fields[f]) row[f] = db.catalog.fields[f];
            each(self, row);
        }
    }
    return execute(query, why);
}

/* Every batch changes the head twice and removes a node. */
INSTEAD(int, dsdn_engine_changes,
        (const struct dsdn_engine *e, const struct dsdn_old_value **rows, uint32_t *cnt, ERROR))
{
    static const struct dsdn_old_value changes[] = {
        {.table = dsdn_sys_TABLE_head}, {.table = dsdn_TABLE_node}, {.table = dsdn_sys_TABLE_head}};
    (void)e;
    *rows = changes;
    *cnt = 3;
    return call_fails("the engine", why);
}

static void take_report(void *self, const struct dsdn_mirror_wait *wait)
{
    (void)self;
    db.reported = *wait;
}

static int new_mirror(const char *schema)
{
    static const uint8_t genesis[32];
    const struct dsdn_mirror_options o = {.catalogue = &dsdn_catalogue,
                                          .to = "",
                                          .schema = schema,
                                          .genesis = genesis,
                                          .events = true,
                                          .stopped = &stopped,
                                          .waiting = take_report};
    return dsdn_mirror_new(&o, &mirror, &error);
}

static int begin(void **unused)
{
    (void)unused;
    memset(&db, 0, sizeof db);
    fail_call(0, DSDN_OK);
    dsdn_text_init(&db.sent, 1 << 24, 0);
    must(new_mirror("s"));
    db.sequence = "5";
    db.shape = "shape";
    db.made = mirror->made;
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_text_free(&db.sent);
    dsdn_mirror_free(mirror);
    return 0;
}

static void expect_call(int rc, int code, const char *part)
{
    if (rc != code || !strstr(rc ? error.message : db.sent.bytes, part))
        fail_msg("expected %d and %s, got %d: %s", code, part, rc, rc ? error.message : "");
}

static void a_schema_name_has_1_to_63_bytes(void **unused)
{
    char name[65] = "";
    (void)unused;
    assert_int_equal(new_mirror(""), DSDN_E_USAGE);
    assert_int_equal(new_mirror("\xff"), DSDN_E_USAGE);
    assert_int_equal(new_mirror(memset(name, 's', 64)), DSDN_E_USAGE);
    dsdn_mirror_free(mirror);
    must(new_mirror(name + 1));
}

static void only_its_own_tables_are_adopted(void **unused)
{
    static const struct {
        struct difference catalog;
        int code;
        const char *part;
    } cases[] = {
        {{"event", 0, {NULL}, true}, DSDN_OK, "pg_advisory_xact_lock"},
        {{"event", 0xff, {[AT_IS_TABLE] = "f"}, true}, DSDN_E_USAGE, "s.event exists"},
        {{"event", 0x04, {[AT_IN_KEY] = "f"}, false}, DSDN_E_USAGE, "primary key"},
        {{"event", 0x08, {[AT_IN_KEY] = "t"}, false}, DSDN_E_USAGE, "primary key"},
        {{"event", 0x08, {[AT_COLUMN] = "x", [AT_IN_KEY] = "t"}, false}, DSDN_E_USAGE, "primary key"},
        {{"event", 0x08, {[AT_COLUMN] = "x", [AT_NEEDS_VALUE] = "t"}, false}, DSDN_E_AGAIN, "NOT NULL"},
        {{"event", 0x80, {[AT_TYPE] = "json"}, false}, DSDN_E_AGAIN, "column code of s.event"},
        {{"event", 0xf0, {[AT_TYPE] = "json"}, true}, DSDN_E_USAGE, "s.event exists"},
        {{"event", 0xe0, {[AT_COLUMN] = "x"}, true}, DSDN_OK, "DELETE FROM \"s\".\"position\""},
        {{"event", 0xf0, {[AT_COLUMN] = "x"}, false}, DSDN_OK, "'100ms';ALTER TABLE \"s\".\"event\" ADD"},
        {{"choice", 0x08, {[AT_COLUMN] = "x"}, false}, DSDN_OK, "SET made = ''"},
        {{"choice", 0xff, {[AT_TABLE] = "x"}, false}, DSDN_OK, "CREATE TABLE \"s\".\"choice\""},
        {{"position", 0x80, {[AT_COLUMN] = "x"}, true}, DSDN_E_USAGE, "s.position exists"},
        {{"position", 0xff, {[AT_TABLE] = "x"}, true}, DSDN_E_USAGE, "s.batch exists"}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        db.catalog = cases[i].catalog;
        expect_call(dsdn_mirror_open(mirror, &position, &error), cases[i].code, cases[i].part);
        assert_int_equal(strstr(db.sent.bytes, "COMMIT;") != NULL, !cases[i].code);
        if (cases[i].code) continue;
        assert_int_equal(position.there, !strstr(db.sent.bytes, "DELETE FROM"));
        assert_int_equal(position.older, strstr(db.sent.bytes, "SET made") != NULL);
    }
    db.catalog = (struct difference){"node", 1, {[AT_COLUMN_DOC] = "outdated"}, false};
    db.made = "by another version";
    expect_call(dsdn_mirror_open(mirror, &position, &error), DSDN_OK,
                "'100ms';COMMENT ON COLUMN \"s\".\"node\"");
    assert_true(position.there && position.older && position.events && position.next == 5);
}

static void a_position_that_moved_is_noticed(void **unused)
{
    static const struct {
        const char *sequence, *shape;
        unsigned hash, genesis;
        int checking, committing;
        const char *part;
    } cases[] = {
        {"5", "shape", 0, 0, DSDN_OK, DSDN_OK, "BEGIN;LOCK TABLE \"s\".\"position\" IN SHARE ROW EXCLUSIVE"},
        {"6", "shape", 0, 0, DSDN_OK, DSDN_E_LOCKED, "another program"},
        {"5", "shape", 1, 0, DSDN_E_LOCKED, DSDN_E_LOCKED, "another program"},
        {"4", "shape", 0, 0, DSDN_E_AGAIN, DSDN_E_AGAIN, "from batch 5 to 4"},
        {NULL, "shape", 0, 0, DSDN_E_AGAIN, DSDN_E_AGAIN, "was deleted"},
        {"5x", "shape", 0, 0, DSDN_E_AGAIN, DSDN_E_AGAIN, "unexpected format"},
        {"5", "other", 0, 0, DSDN_E_AGAIN, DSDN_E_AGAIN, "altered or replaced"},
        {"5", "shape", 0, 1, DSDN_E_WRONG_GENESIS, DSDN_E_WRONG_GENESIS, "--schema"}};
    struct world *w = world_with((struct world_options){.level = 2});
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, end(unused), begin(unused)) {
        must(dsdn_mirror_open(mirror, &position, &error));
        db.sequence = cases[i].sequence;
        db.shape = cases[i].shape;
        db.hash = cases[i].hash;
        db.genesis = cases[i].genesis;
        assert_int_equal(dsdn_mirror_check(mirror, &error), cases[i].checking);
        dsdn_mirror_close(mirror);
        expect_call(dsdn_mirror_commit(mirror, w->engine, &error), cases[i].committing, cases[i].part);
    }
    world_free(w);
}

static void a_failure_at_any_call_ends_the_transaction(void **unused)
{
    struct world *w = world_with((struct world_options){.level = 2});
    int rc;
    (void)unused;
    db.catalog = (struct difference){"choice", 0x08, {[AT_COLUMN] = "x"}, false};
    for (unsigned call = 1;
         fail_call(call, DSDN_E_AGAIN), rc = dsdn_mirror_open(mirror, &position, &error), call_failed();
         call++)
        assert_int_equal(rc, DSDN_E_AGAIN);
    must(rc);
    for (unsigned whole = 0; whole < 2; whole++) {
        must(dsdn_mirror_open(mirror, &position, &error));
        for (unsigned call = 1;; call++) {
            dsdn_text_clear(&db.sent);
            mirror->counts = (struct dsdn_mirror_counts){.commits = 0};
            dsdn_mirror_begin(mirror, 3, 9, whole);
            assert_int_equal(dsdn_mirror_waits(mirror), whole);
            fail_call(call, DSDN_E_AGAIN);
            rc = dsdn_mirror_batch(mirror, w->engine, &w->prepared, &error);
            assert_true(dsdn_mirror_waits(mirror));
            if (!rc) rc = dsdn_mirror_commit(mirror, w->engine, &error);
            if (!call_failed()) break;
            assert_true(rc == DSDN_E_AGAIN && !mirror->counts.commits &&
                        mirror->counts.next == (whole ? 0 : 3));
            dsdn_mirror_close(mirror);
            assert_false(dsdn_mirror_waits(mirror) || mirror->batches.len || mirror->events.len ||
                         mirror->change_cnt);
        }
        expect_call(rc, DSDN_OK,
                    whole ? "\"event\" WHERE sequence >= 3;" : "DELETE FROM \"s\".\"node\" t USING");
        const struct dsdn_mirror_counts c = dsdn_mirror_counts(mirror);
        assert_true(c.commits == 1 && c.batches == 1 && c.events == w->prepared.op_cnt &&
                    (whole ? c.rows > 2 : c.rows == 2));
        assert_true(c.next == dsdn_head(state(w))->sequence && c.time_ms == dsdn_head(state(w))->time_ms);
        assert_false(dsdn_mirror_waits(mirror) || mirror->whole || mirror->cut || mirror->change_cnt);
    }
    world_free(w);
}

static void a_long_wait_is_explained_every_three_seconds(void **unused)
{
    static const struct {
        uint64_t ms;
        const char *activity[7], *message;
        bool advice;
    } cases[] = {{1999, {"", "", ""}, NULL, false},
                 {2000, {"", "", "idle"}, "has not responded for 2 s", true},
                 {4999, {"", "", ""}, NULL, false},
                 {5000, {"", "", "active"}, "one statement for 5 s", false},
                 {8000, {"IPC", "SyncRep", "active"}, "synchronous standby", true},
                 {0, {"", "", ""}, NULL, false},
                 {2000,
                  {"Lock", "", "active", "t", "9", "u", "a"},
                  "on t, held by process 9 (user u, application a)",
                  true},
                 {5000, {"Lock", "", "active", "", "", "", ""}, "on a row, held by process ?", true}};
    (void)unused;
    mirror->server.backend = 77;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        db.activity = cases[i].activity;
        db.reported = (struct dsdn_mirror_wait){.advice = NULL};
        must(mirror_waiting(mirror, cases[i].ms, &error));
        if (cases[i].message ? !strstr(db.reported.message, cases[i].message) : *db.reported.message != 0)
            fail_msg("case %zu: %s", i, db.reported.message);
        assert_int_equal(db.reported.advice != NULL, cases[i].advice);
    }
    assert_non_null(strstr(db.sent.bytes, "a.pid = 77;"));
    stopped = 1;
    assert_int_equal(mirror_waiting(mirror, 0, &error), DSDN_E_INTERRUPTED);
    stopped = 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

#define ZEROS63 "000000000000000000000000000000000000000000000000000000000000000"

static void stored_hashes_have_64_hex_digits(void **state)
{
    (void)state;
    static const char *const wrong[] = {"5|00" ZEROS63 "|0" ZEROS63 "|t|", "5|0" ZEROS63 "|00" ZEROS63 "|t|",
                                        "5|x" ZEROS63 "|0" ZEROS63 "|t|", "5|0" ZEROS63 "|x" ZEROS63 "|t|"};
    static const char *const hashes[] = {"00" ZEROS63, "x" ZEROS63, "a" ZEROS63};
    uint8_t hash[32];
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        db.row = wrong[i];
        assert_int_equal(dsdn_mirror_open(mirror, &position, &error), DSDN_E_AGAIN);
        assert_string_equal(dsdn_mirror_advice(mirror), DSDN_ADVICE_POSITION);
    }
    db.row = "5|0" ZEROS63 "|0" ZEROS63 "|f|";
    must(dsdn_mirror_open(mirror, &position, &error));
    assert_false(position.events || strstr(db.sent.bytes, "CREATE "));
    for (size_t i = 0; i < sizeof hashes / sizeof *hashes; i++) {
        db.row = hashes[i];
        assert_int_equal(dsdn_mirror_hash(mirror, 4, hash, &error), i < 2 ? DSDN_E_NOT_FOUND : DSDN_OK);
    }
    assert_true(*hash == 0xa0 && strstr(db.sent.bytes, "\"batch\" WHERE sequence = 4;COMMIT;"));
    db.empty = true;
    assert_int_equal(dsdn_mirror_hash(mirror, 4, hash, &error), DSDN_E_NOT_FOUND);
}

static void an_empty_database_gets_a_schema_and_a_long_load_is_sent_in_parts(void **state)
{
    (void)state;
    struct world *w = world_with((struct world_options){.level = 2});
    db.empty = true;
    mirror->options.events = false;
    expect_call(dsdn_mirror_open(mirror, &position, &error), 0, "CREATE SCHEMA \"s\";\nCREATE TABLE");
    expect_call(0, 0, "CREATE FUNCTION \"s\".\"at\"(");
    assert_false(position.there || strstr(db.sent.bytes, "FROM \"s\".\"position\""));
    dsdn_mirror_begin(mirror, 0, 0, false);
    while (!dsdn_mirror_due(mirror)) must(dsdn_mirror_batch(mirror, w->engine, &w->prepared, &error));
    assert_int_equal(mirror->counts.batches, (1 << 17) / 3 + 1);
    assert_in_range(db.copied, 4 << 20, (4 << 20) + 200);
    must(dsdn_mirror_check(mirror, &error));
    expect_call(dsdn_mirror_commit(mirror, w->engine, &error), 0, ", false, '");
    assert_false(dsdn_mirror_due(mirror));
    world_free(w);
}

static void a_wait_outside_a_transaction_asks_nothing(void **state)
{
    (void)state;
    mirror->options.stopped = NULL;
    must(mirror_waiting(mirror, 2000, &error));
    assert_true(!db.sent.len && strstr(db.reported.message, "has not responded for 2 s"));
    mirror->server.backend = 77;
    fail_call(1, DSDN_E_AGAIN);
    must(mirror_waiting(mirror, 5000, &error));
    assert_true(call_failed() && strstr(db.reported.message, "has not responded for 5 s"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_schema_name_has_1_to_63_bytes),
        TEST(only_its_own_tables_are_adopted),
        TEST(a_position_that_moved_is_noticed),
        TEST(a_failure_at_any_call_ends_the_transaction),
        TEST(a_long_wait_is_explained_every_three_seconds),
        TEST(stored_hashes_have_64_hex_digits),
        TEST(an_empty_database_gets_a_schema_and_a_long_load_is_sent_in_parts),
        TEST(a_wait_outside_a_transaction_asks_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
