/* sqlite.c: a table that is scanned through a memory map, without mutexes.  The unchecked peer has a row for
 * each event.  The verifying peer has one for the genesis, and one for each batch. */
#include "bench/race/ahead.h"
#include "bench/race/verifier.h"

#include <sqlite3.h>

static void expect(sqlite3 *db, int rc, int expected)
{
    if (rc != expected) give_up(sqlite3_errmsg(db));
}

static sqlite3_stmt *open_statement(const char *path, int flags, const char *setup, const char *sql)
{
    sqlite3 *db;
    sqlite3_stmt *statement = NULL;
    int rc = sqlite3_open_v2(path, &db, flags | SQLITE_OPEN_NOMUTEX, NULL);
    if (!rc) rc = sqlite3_exec(db, setup, NULL, NULL, NULL);
    if (!rc) rc = sqlite3_prepare_v2(db, sql, -1, &statement, NULL);
    expect(db, rc, SQLITE_OK);
    return statement;
}

/* ---- storing ---- */

static sqlite3_stmt *begin_inserts(const char *path)
{
    return open_statement(path, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
                          "PRAGMA page_size=65536; PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF;"
                          "CREATE TABLE log(seq INTEGER PRIMARY KEY, payload BLOB NOT NULL); BEGIN",
                          "INSERT INTO log(payload) VALUES(?)");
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

static sqlite3_stmt *begin_scan(const char *path)
{
    return open_statement(path, SQLITE_OPEN_READONLY,
                          "PRAGMA mmap_size=17179869184; PRAGMA locking_mode=EXCLUSIVE",
                          "SELECT payload FROM log ORDER BY seq");
}

/* The row lasts until the next call.  False: there are no more. */
static inline bool next_row(sqlite3_stmt *scan, struct bytes *row)
{
    int rc = sqlite3_step(scan);
    if (rc != SQLITE_ROW) {
        expect(sqlite3_db_handle(scan), rc, SQLITE_DONE);
        return false;
    }
    sqlite3_value *value = sqlite3_column_value(scan, 0); /* one call less into the statement */
    row->at = sqlite3_value_blob(value);
    row->len = (size_t)sqlite3_value_bytes(value);
    return true;
}

/* An event waits for its rows for longer than SQLite keeps it, so it is copied. */
void sqlite_replay(const char *path, struct fold *fold)
{
    enum { EVENT_MAX = 192 };
    alignas(64) uint8_t copies[AHEAD_CAP][EVENT_MAX];
    struct ahead ahead = {.fold = fold};
    sqlite3_stmt *scan = begin_scan(path);
    for (struct bytes row; next_row(scan, &row);) {
        require(row.at && row.len <= EVENT_MAX, "an event has the wrong length");
        ahead_add_record(&ahead, memcpy(copies[ahead.added % AHEAD_CAP], row.at, row.len), row.len);
    }
    ahead_finish(&ahead);
}

void sqlite_verify(const char *path, struct fold *fold, struct findings *findings)
{
    struct verifier verifier;
    struct bytes row;
    sqlite3_stmt *scan = begin_scan(path);
    require(next_row(scan, &row), "the store has no genesis");
    verifier_begin(&verifier, fold, row);
    while (next_row(scan, &row)) verifier_add(&verifier, row);
    verifier_root(&verifier, verifier.findings.root);
    *findings = verifier.findings;
}
