/* sqlite.c: the events as rows of a table, scanned through a memory map, without mutexes. */
#include "bench/race/fold.h"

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

void sqlite_store(struct records records, const char *path)
{
    sqlite3_stmt *insert =
        open_statement(path, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
                       "PRAGMA page_size=16384; PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF;"
                       "CREATE TABLE events(seq INTEGER PRIMARY KEY, payload BLOB NOT NULL); BEGIN",
                       "INSERT INTO events(payload) VALUES(?)");
    sqlite3 *db = sqlite3_db_handle(insert);
    for (const uint8_t *record = records.begin; record < records.end; record = next_record(record)) {
        sqlite3_bind_blob(insert, 1, record + LENGTH_LEN, (int)event_len(record), SQLITE_STATIC);
        expect(db, sqlite3_step(insert), SQLITE_DONE);
        sqlite3_reset(insert);
    }
    sqlite3_finalize(insert);
    expect(db, sqlite3_exec(db, "COMMIT", NULL, NULL, NULL), SQLITE_OK);
    sqlite3_close(db);
}

void sqlite_replay(const char *path, struct fold *fold)
{
    sqlite3_stmt *scan = open_statement(path, SQLITE_OPEN_READONLY,
                                        "PRAGMA mmap_size=17179869184; PRAGMA locking_mode=EXCLUSIVE",
                                        "SELECT payload FROM events ORDER BY seq");
    int rc;
    while ((rc = sqlite3_step(scan)) == SQLITE_ROW) {
        const uint8_t *event = sqlite3_column_blob(scan, 0);
        size_t len = (size_t)sqlite3_column_bytes(scan, 0);
        fold_apply(fold, event, len, event_hash(event, len));
    }
    expect(sqlite3_db_handle(scan), rc, SQLITE_DONE);
}
