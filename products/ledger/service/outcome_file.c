#include "products/ledger/service/outcome_file.h"

#include "log/hash.h"
#include "log/index.h"
#include "log/io.h"
#include "log/private_dir.h"
#include "statemachine/engine/changed_rows.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <lmdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { FORMAT = 1, CRC_LEN = 4, ROW_LEN = 24, COVERAGE_LEN = 84, PLACE_LEN = 12 };

/* A transaction holds its changed pages in memory.  Each row can split a leaf and a few branches. */
enum { TRANSACTION_ROWS = 4096, PAGES_A_ROW = 8, SPARE_PAGES = 256 };
/* Changes are appended, so the room of one row is enough for BYTES_A_ROW of them. */
enum { TRANSACTION_BYTES = 8 << 20, BYTES_A_CHANGE = 32, BYTES_A_ROW = 4096 };

struct outcome_file {
    MDB_env *env;
    MDB_dbi table;
    pthread_mutex_t map; /* held while a row is read, and while the map is replaced */
    bool unmapped;       /* replacing it has failed, which LMDB cannot recover from */
    uint8_t genesis[32];
    char path[PATH_MAX];
};

static const uint8_t coverage_key[1] = {0};

static void data_path(const char *dir, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/data.mdb", dir);
}

static int fail_lmdb(const struct outcome_file *f, int rc, const char *action, struct dsdn_error *error)
{
    int code = rc < 0 ? DSDN_E_CHECKSUM : DSDN_E_IO; /* LMDB's own codes are negative */
    if (rc == ENOSPC || rc == EDQUOT || rc == MDB_MAP_FULL) code = DSDN_E_NO_SPACE;
    if (rc == ENOMEM) code = DSDN_E_NO_MEMORY;
    return dsdn_fail_at(error, code, f->path, DSDN_NO_OFFSET, "cannot %s the index of outcomes: %s", action,
                        mdb_strerror(rc));
}

/* ---- reading ---- */

static uint32_t crc_of(const MDB_val *key, const uint8_t *value, size_t len)
{
    return dsdn_crc32c(dsdn_crc32c(0, key->mv_data, key->mv_size), value, len);
}

static int step(MDB_cursor *cursor, MDB_val *key, MDB_val *value, MDB_cursor_op op)
{
    const int rc = mdb_cursor_get(cursor, key, value, op);
    if (rc) return rc;
    if (value->mv_size <= CRC_LEN) return MDB_CORRUPTED;
    const size_t len = value->mv_size - CRC_LEN;
    const uint8_t *bytes = value->mv_data;
    const bool fits = key->mv_size == PLACE_LEN             ? len <= DSDN_CHANGES_LEN_MAX
                      : key->mv_size == sizeof coverage_key ? len == COVERAGE_LEN
                                                            : len == ROW_LEN;
    return fits && dsdn_load32(bytes + len) == crc_of(key, bytes, len) ? 0 : MDB_CORRUPTED;
}

static int search(MDB_cursor *cursor, const MDB_val *wanted, MDB_val *value)
{
    MDB_txn *txn = mdb_cursor_txn(cursor);
    const MDB_dbi table = mdb_cursor_dbi(cursor);
    MDB_val key = *wanted;
    int rc = step(cursor, &key, value, MDB_SET_RANGE);
    if (rc && rc != MDB_NOTFOUND) return rc;
    const int order = rc ? 1 : mdb_cmp(txn, table, &key, wanted);
    if (order <= 0) return order ? MDB_CORRUPTED : 0;
    rc = step(cursor, &key, value, rc ? MDB_LAST : MDB_PREV);
    if (rc) return rc;
    return mdb_cmp(txn, table, &key, wanted) < 0 ? MDB_NOTFOUND : MDB_CORRUPTED;
}

/* `out` has room for the longest value of such a key.  `len` may be NULL. */
static int get(struct outcome_file *f, struct dsdn_view key, uint8_t *out, size_t *len,
               struct dsdn_error *error)
{
    const MDB_val wanted = {key.len, (void *)(uintptr_t)key.bytes};
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    MDB_val value;
    pthread_mutex_lock(&f->map);
    int rc = f->unmapped ? ENOMEM : mdb_txn_begin(f->env, NULL, MDB_RDONLY, &txn);
    if (!rc) rc = mdb_cursor_open(txn, f->table, &cursor);
    if (!rc) rc = search(cursor, &wanted, &value);
    if (!rc) memcpy(out, value.mv_data, value.mv_size - CRC_LEN);
    if (!rc && len) *len = value.mv_size - CRC_LEN;
    mdb_cursor_close(cursor);
    mdb_txn_abort(txn);
    pthread_mutex_unlock(&f->map);
    if (rc == MDB_NOTFOUND) return DSDN_E_NOT_FOUND;
    return rc ? fail_lmdb(f, rc, "read", error) : DSDN_OK;
}

int outcome_file_get(struct outcome_file *f, const uint8_t key[32], struct outcome_row *row,
                     struct dsdn_error *error)
{
    uint8_t value[ROW_LEN];
    const int rc = get(f, (struct dsdn_view){key, 32}, value, NULL, error);
    if (rc) return rc;
    memcpy(row->key, key, 32);
    row->sequence = dsdn_load64(value);
    row->nonces = (struct dsdn_nonces){dsdn_load64(value + 8), dsdn_load64(value + 16)};
    return DSDN_OK;
}

static struct dsdn_view place_key(uint64_t sequence, uint32_t bundle, uint8_t key[PLACE_LEN])
{
    dsdn_store64_be(key, sequence);
    dsdn_store32(key + sizeof sequence, __builtin_bswap32(bundle));
    return (struct dsdn_view){key, PLACE_LEN};
}

int outcome_file_get_changes(struct outcome_file *f, uint64_t sequence, uint32_t bundle,
                             struct dsdn_buffer *changes, struct dsdn_error *error)
{
    uint8_t key[PLACE_LEN];
    const int rc = dsdn_buffer_reserve(changes, DSDN_CHANGES_LEN_MAX, error);
    return rc ? rc : get(f, place_key(sequence, bundle, key), changes->bytes, &changes->len, error);
}

static int get_coverage(struct outcome_file *f, struct outcome_coverage *coverage, struct dsdn_error *error)
{
    uint8_t value[COVERAGE_LEN];
    const int rc = get(f, (struct dsdn_view){coverage_key, sizeof coverage_key}, value, NULL, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    if (dsdn_load32(value) != FORMAT || !dsdn_equal32(value + 4, f->genesis))
        return dsdn_fail_at(error, DSDN_E_CHECKSUM, f->path, DSDN_NO_OFFSET,
                            "the index of outcomes has another format, or belongs to another ledger");
    *coverage = (struct outcome_coverage){true, dsdn_load64(value + 36), dsdn_load64(value + 44), {0}};
    memcpy(coverage->hash, value + 52, 32);
    return DSDN_OK;
}

/* ---- writing ---- */

/* A new map also takes the pages of the last transaction out of the process's resident memory. */
static int map_with_room(struct outcome_file *f, size_t row_cnt)
{
    MDB_envinfo info;
    MDB_stat stat;
    int rc = f->unmapped ? ENOMEM : mdb_env_info(f->env, &info);
    if (!rc) rc = mdb_env_stat(f->env, &stat);
    if (rc) return rc;
    pthread_mutex_lock(&f->map);
    rc = mdb_env_set_mapsize(f->env,
                             (info.me_last_pgno + SPARE_PAGES + PAGES_A_ROW * row_cnt) * stat.ms_psize);
    f->unmapped = rc != 0;
    pthread_mutex_unlock(&f->map);
    return rc;
}

/* `value` has room for the CRC. */
static int put(MDB_cursor *cursor, struct dsdn_view key, uint8_t *value, size_t len)
{
    MDB_val k = {key.len, (void *)(uintptr_t)key.bytes}, v = {len + CRC_LEN, value};
    dsdn_store32(value + len, crc_of(&k, value, len));
    return mdb_cursor_put(cursor, &k, &v, 0);
}

static int put_row(MDB_cursor *cursor, const struct outcome_row *row)
{
    uint8_t value[ROW_LEN + CRC_LEN];
    dsdn_store64(value, row->sequence);
    dsdn_store64(value + 8, row->nonces.highest);
    dsdn_store64(value + 16, row->nonces.window);
    return put(cursor, (struct dsdn_view){row->key, 32}, value, ROW_LEN);
}

static int put_coverage(const struct outcome_file *f, MDB_cursor *cursor,
                        const struct outcome_coverage *coverage)
{
    uint8_t value[COVERAGE_LEN + CRC_LEN];
    dsdn_store32(value, FORMAT);
    memcpy(value + 4, f->genesis, 32);
    dsdn_store64(value + 36, coverage->first);
    dsdn_store64(value + 44, coverage->next);
    memcpy(value + 52, coverage->hash, 32);
    return put(cursor, (struct dsdn_view){coverage_key, sizeof coverage_key}, value, COVERAGE_LEN);
}

/* The coverage may be NULL. */
static int commit(struct outcome_file *f, const struct outcome_row *rows, size_t cnt,
                  const struct outcome_coverage *coverage)
{
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    int rc = map_with_room(f, cnt);
    if (!rc) rc = mdb_txn_begin(f->env, NULL, 0, &txn);
    if (!rc) rc = mdb_cursor_open(txn, f->table, &cursor);
    for (size_t i = 0; !rc && i < cnt; i++) rc = put_row(cursor, &rows[i]);
    if (!rc && coverage) rc = put_coverage(f, cursor, coverage);
    mdb_cursor_close(cursor);
    if (!rc) return mdb_txn_commit(txn);
    mdb_txn_abort(txn);
    return rc;
}

static int put_change(MDB_cursor *cursor, const struct outcome_changes *changes, size_t number)
{
    const struct outcome_change *c = &changes->list[number];
    uint8_t key[PLACE_LEN], value[DSDN_CHANGES_LEN_MAX + CRC_LEN];
    assert(c->len <= DSDN_CHANGES_LEN_MAX);
    memcpy(value, changes->bytes.bytes + c->at, c->len);
    return put(cursor, place_key(c->sequence, c->bundle, key), value, c->len);
}

/* Stores as many from *next on as one transaction should have, and moves *next past them. */
static int commit_changes(struct outcome_file *f, const struct outcome_changes *changes, size_t *next)
{
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    size_t end = *next, bytes = 0;
    while (end < changes->cnt && bytes < TRANSACTION_BYTES)
        bytes += BYTES_A_CHANGE + changes->list[end++].len;
    int rc = map_with_room(f, bytes / BYTES_A_ROW);
    if (!rc) rc = mdb_txn_begin(f->env, NULL, 0, &txn);
    if (!rc) rc = mdb_cursor_open(txn, f->table, &cursor);
    while (!rc && *next < end) rc = put_change(cursor, changes, (*next)++);
    mdb_cursor_close(cursor);
    if (!rc) return mdb_txn_commit(txn);
    mdb_txn_abort(txn);
    return rc;
}

int outcome_file_put_changes(struct outcome_file *f, const struct outcome_changes *changes,
                             struct dsdn_error *error)
{
    int rc = 0;
    for (size_t next = 0; !rc && next < changes->cnt;) rc = commit_changes(f, changes, &next);
    return rc ? fail_lmdb(f, rc, "write", error) : DSDN_OK;
}

/* Of rows with one key, the oldest is stored last. */
static int by_key(const void *a, const void *b)
{
    const struct outcome_row *x = a, *y = b;
    const int order = memcmp(x->key, y->key, 32);
    return order ? order : (x->sequence < y->sequence) - (x->sequence > y->sequence);
}

/* In sorted order, each leaf is written once. */
int outcome_file_put(struct outcome_file *f, struct outcome_row *rows, size_t cnt,
                     const struct outcome_coverage *coverage, struct dsdn_error *error)
{
    int rc = 0;
    if (cnt) qsort(rows, cnt, sizeof *rows, by_key);
    for (; !rc && cnt > TRANSACTION_ROWS; rows += TRANSACTION_ROWS, cnt -= TRANSACTION_ROWS)
        rc = commit(f, rows, TRANSACTION_ROWS, NULL);
    if (!rc) rc = commit(f, rows, cnt, coverage->exists ? coverage : NULL);
    return rc ? fail_lmdb(f, rc, "write", error) : DSDN_OK;
}

/* ---- opening ---- */

uint64_t outcome_file_bytes(const char *dir)
{
    char path[PATH_MAX];
    struct stat facts;
    data_path(dir, path);
    return stat(path, &facts) == 0 ? (uint64_t)facts.st_size : 0;
}

int outcome_file_delete(const char *dir, struct dsdn_error *error)
{
    return dsdn_index_drop(dir, error);
}

/* LMDB follows page numbers and offsets without a check, and would crash. */
static int check_pages(const char *path, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const int rc = dsdn_index_check_file(path, &why);
    if (!rc || rc == DSDN_E_NOT_FOUND || rc == DSDN_E_TOO_LARGE) return DSDN_OK;
    const bool is_damage =
        rc == DSDN_E_TRUNCATED || rc == DSDN_E_FORMAT || rc == DSDN_E_MALFORMED || rc == DSDN_E_CHECKSUM;
    return dsdn_fail_at(error, is_damage ? DSDN_E_CHECKSUM : rc, path, why.offset, "%s", why.message);
}

static int open_environment(struct outcome_file *f, const char *dir, struct dsdn_error *error)
{
    MDB_txn *txn = NULL;
    int rc = mdb_env_create(&f->env);
    if (!rc) rc = mdb_env_open(f->env, dir, MDB_NOTLS | MDB_NORDAHEAD, 0600);
    if (!rc) rc = mdb_txn_begin(f->env, NULL, MDB_RDONLY, &txn);
    if (!rc) rc = mdb_dbi_open(txn, NULL, 0, &f->table);
    mdb_txn_abort(txn);
    return rc ? fail_lmdb(f, rc, "open", error) : dsdn_io_sync_dir(&dsdn_io_system, dir, error);
}

int outcome_file_open(const char *dir, const uint8_t genesis[32], struct outcome_file **out,
                      struct outcome_coverage *coverage, struct dsdn_error *error)
{
    struct outcome_file *f = calloc(1, sizeof *f);
    *out = NULL;
    *coverage = (struct outcome_coverage){.exists = false};
    if (!f) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the index of outcomes");
    pthread_mutex_init(&f->map, NULL);
    memcpy(f->genesis, genesis, 32);
    data_path(dir, f->path);
    int rc = dsdn_private_dir_make(dir, error);
    if (!rc) rc = check_pages(f->path, error);
    if (!rc) rc = open_environment(f, dir, error);
    if (!rc) rc = get_coverage(f, coverage, error);
    if (rc)
        outcome_file_close(f);
    else
        *out = f;
    return rc;
}

void outcome_file_close(struct outcome_file *f)
{
    if (!f) return;
    mdb_env_close(f->env);
    pthread_mutex_destroy(&f->map);
    free(f);
}
