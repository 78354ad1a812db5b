/* lmdb.c: the events under integer keys, scanned by a cursor, without locks. */
#include "bench/race/ahead.h"

#include <lmdb.h>

static void check(int rc)
{
    if (rc) give_up(mdb_strerror(rc));
}

/* map_len 0: that of the existing file. */
static MDB_cursor *open_cursor(const char *path, unsigned flags, size_t map_len)
{
    MDB_env *env;
    MDB_txn *txn;
    MDB_dbi table;
    MDB_cursor *cursor;
    check(mdb_env_create(&env));
    check(mdb_env_set_mapsize(env, map_len));
    check(mdb_env_open(env, path, flags | MDB_NOSUBDIR | MDB_NOLOCK, 0644));
    check(mdb_txn_begin(env, NULL, flags & MDB_RDONLY, &txn));
    check(mdb_dbi_open(txn, NULL, MDB_INTEGERKEY, &table));
    check(mdb_cursor_open(txn, table, &cursor));
    return cursor;
}

void lmdb_store(struct bytes file, const char *path)
{
    struct records records = records_of(file);
    MDB_cursor *cursor =
        open_cursor(path, MDB_NOSYNC | MDB_WRITEMAP, 3 * (size_t)(records.end - records.begin) + (64 << 20));
    uint64_t sequence = 0;
    for (const uint8_t *record = records.begin; record < records.end;
         record = next_record(record), sequence++) {
        MDB_val key = {sizeof sequence, &sequence}, event = {event_len(record), NULL};
        check(mdb_cursor_put(cursor, &key, &event, MDB_APPEND | MDB_RESERVE));
        memcpy(event.mv_data, record + LENGTH_LEN, event.mv_size);
    }
    check(mdb_txn_commit(mdb_cursor_txn(cursor)));
}

/* A value stays where it is for as long as the transaction lasts, so none is copied. */
void lmdb_replay(const char *path, struct fold *fold)
{
    MDB_cursor *cursor = open_cursor(path, MDB_RDONLY, 0);
    MDB_val key, event;
    struct ahead ahead = {.fold = fold};
    int rc;
    while ((rc = mdb_cursor_get(cursor, &key, &event, MDB_NEXT)) == 0) {
        prefetch_page_downwards(event.mv_data);
        ahead_add_record(&ahead, event.mv_data, event.mv_size);
    }
    if (rc != MDB_NOTFOUND) check(rc);
    ahead_finish(&ahead);
}
