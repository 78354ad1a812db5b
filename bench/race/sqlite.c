/* sqlite.c: a table that is scanned through a memory map, without mutexes.  The unchecked peer has a row for
 * each event.  The verifying peer has one for the genesis, and one for each batch. */
#include "bench/race/ahead.h"
#include "bench/race/verifier.h"

#include <sqlite3.h>

static void expect(sqlite3 *db, int rc, int expected)
{
    if (rc != expected) give_up(sqlite3_errmsg(db));
}

static sqlite3 *open_database(const char *path, int flags, const char *setup)
{
    sqlite3 *db;
    int rc = sqlite3_open_v2(path, &db, flags | SQLITE_OPEN_NOMUTEX, NULL);
    if (!rc) rc = sqlite3_exec(db, setup, NULL, NULL, NULL);
    expect(db, rc, SQLITE_OK);
    return db;
}

/* ---- storing ---- */

static sqlite3_stmt *begin_inserts(const char *path)
{
    sqlite3_stmt *insert = NULL;
    sqlite3 *db = open_database(path, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
                                "PRAGMA page_size=16384; PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF;"
                                "CREATE TABLE log(seq INTEGER PRIMARY KEY, payload BLOB NOT NULL); BEGIN");
    expect(db, sqlite3_prepare_v2(db, "INSERT INTO log(payload) VALUES(?)", -1, &insert, NULL), SQLITE_OK);
    return insert;
}

static void insert_row(void *insert, struct bytes payload)
{
    sqlite3_bind_blob(insert, 1, payload.at, (int)payload.len, SQLITE_STATIC);
    expect(sqlite3_db_handle(insert), sqlite3_step(insert), SQLITE_DONE);
    sqlite3_reset(insert);
}

static void commit(sqlite3_stmt *insert)
{
    sqlite3 *db = sqlite3_db_handle(insert);
    sqlite3_finalize(insert);
    expect(db, sqlite3_exec(db, "COMMIT", NULL, NULL, NULL), SQLITE_OK);
    sqlite3_close(db);
}

void sqlite_store(struct bytes file, const char *path)
{
    struct records records = records_of(file);
    sqlite3_stmt *insert = begin_inserts(path);
    for (const uint8_t *record = records.begin; record < records.end; record = next_record(record))
        insert_row(insert, (struct bytes){record + LENGTH_LEN, event_len(record)});
    commit(insert);
}

void sqlite_store_batches(struct bytes file, const char *path)
{
    sqlite3_stmt *insert = begin_inserts(path);
    unpack_archive(file, insert_row, insert);
    commit(insert);
}

/* ---- scanning ---- */

typedef void row_function(sqlite3_context *context, int cnt, sqlite3_value **values);

static void no_result(sqlite3_context *) {}

/* The rows go to an aggregate function, because that is cheaper than a return from sqlite3_step for each. */
static void scan(const char *path, row_function *take, void *self)
{
    sqlite3 *db = open_database(path, SQLITE_OPEN_READONLY,
                                "PRAGMA mmap_size=17179869184; PRAGMA locking_mode=EXCLUSIVE");
    expect(db, sqlite3_create_function(db, "take", 1, SQLITE_UTF8, self, NULL, take, no_result), SQLITE_OK);
    expect(db, sqlite3_exec(db, "SELECT take(payload) FROM log", NULL, NULL, NULL), SQLITE_OK);
}

/* It lasts until the row's function returns. */
static inline struct bytes payload_of(sqlite3_value **values)
{
    const uint8_t *at = sqlite3_value_blob(values[0]);
    require(at, "a row is empty");
    return (struct bytes){at, (size_t)sqlite3_value_bytes(values[0])};
}

/* An event waits for its turn for longer than SQLite keeps it, so it is copied. */
struct waiting {
    struct ahead ahead;
    alignas(64) uint8_t copies[AHEAD_CAP][192];
};

static void take_event(sqlite3_context *context, int, sqlite3_value **values)
{
    struct waiting *w = sqlite3_user_data(context);
    struct bytes event = payload_of(values);
    require(event.len <= sizeof *w->copies, "an event has the wrong length");
    ahead_add_record(&w->ahead, memcpy(w->copies[w->ahead.added % AHEAD_CAP], event.at, event.len),
                     event.len);
}

void sqlite_replay(const char *path, struct fold *fold)
{
    struct waiting w = {.ahead.fold = fold};
    scan(path, take_event, &w);
    ahead_finish(&w.ahead);
}

struct verifying {
    struct fold *fold;
    struct verifier verifier; /* zero until the genesis has come */
};

static void take_batch(sqlite3_context *context, int, sqlite3_value **values)
{
    struct verifying *v = sqlite3_user_data(context);
    if (v->verifier.fold)
        verifier_add(&v->verifier, payload_of(values));
    else
        verifier_begin(&v->verifier, v->fold, payload_of(values));
}

void sqlite_verify(const char *path, struct fold *fold, struct findings *findings)
{
    struct verifying v = {.fold = fold};
    scan(path, take_batch, &v);
    require(v.verifier.fold, "the store has no genesis");
    *findings = v.verifier.findings;
    verifier_root(&v.verifier, findings->root);
}
