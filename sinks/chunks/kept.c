#include "sinks/chunks/kept.h"

#include "log/hash.h"
#include "log/index.h"

#include <errno.h>
#include <limits.h>
#include <lmdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>

#define KEPT_FORMAT 1u
#define MAP_BYTES   ((size_t)1 << 20) /* at first; doubled whenever it is full */
#define HEAD_LEN    (4u + 32u + 16u * KEPT_KINDS)
#define ROW_LEN     24u
#define HEALTH_LEN  (12u + DSDN_LARGE_LEAVES_MAX / 8)
#define ROW_MAX     (ROW_LEN + 32u * DSDN_LEAVES_MAX + HEALTH_LEN + 4u)

enum table { HEAD, FILES, ORDER };

struct kept {
    MDB_env *env;
    MDB_dbi dbi;
    char path[PATH_MAX];
    uint8_t store[32];
    pthread_rwlock_t map; /* shared by transactions; exclusive while the map grows, which moves it */
    bool unmapped;        /* growing failed after the old map was given up */
    pthread_mutex_t lock; /* of totals */
    struct kept_total totals[KEPT_KINDS];
};

struct key {
    uint8_t bytes[2 + 8 + 32];
    size_t len;
};

static struct key file_key(enum kept_kind kind, const uint8_t chunk[32])
{
    struct key key = {.bytes = {FILES, (uint8_t)kind}, .len = 34};
    memcpy(key.bytes + 2, chunk, 32);
    return key;
}

static struct key order_key(enum kept_kind kind, uint64_t time_ms, const uint8_t chunk[32])
{
    struct key key = {.bytes = {ORDER, (uint8_t)kind}, .len = 42};
    for (int i = 0; i < 8; i++) key.bytes[2 + i] = (uint8_t)(time_ms >> (56 - 8 * i));
    memcpy(key.bytes + 10, chunk, 32);
    return key;
}

static int refused(struct kept *k, int rc, const char *what, struct dsdn_error *error)
{
    int code = DSDN_E_IO;
    if (rc == ENOSPC || rc == EDQUOT || rc == MDB_MAP_FULL) code = DSDN_E_NO_SPACE;
    if (rc == ENOMEM) code = DSDN_E_NO_MEMORY;
    if (rc == MDB_CORRUPTED || rc == MDB_PAGE_NOTFOUND) code = DSDN_E_CHECKSUM;
    if (rc == MDB_INVALID || rc == MDB_VERSION_MISMATCH) code = DSDN_E_FORMAT;
    return dsdn_fail_at(error, code, k->path, DSDN_NO_OFFSET, "the index of the chunk store: cannot %s: %s",
                        what, mdb_strerror(rc));
}

/* After success the caller ends the transaction and unlocks k->map. */
static int begin(struct kept *k, unsigned flags, MDB_txn **txn)
{
    pthread_rwlock_rdlock(&k->map);
    int rc = k->unmapped ? ENOMEM : mdb_txn_begin(k->env, NULL, flags, txn);
    if (rc) pthread_rwlock_unlock(&k->map);
    return rc;
}

static int grow(struct kept *k)
{
    MDB_envinfo info;
    pthread_rwlock_wrlock(&k->map);
    int rc = k->unmapped ? ENOMEM : mdb_env_info(k->env, &info);
    if (!rc) { /* LMDB unmaps first and cannot recover, so find out beforehand whether the address space is there */
        void *room = mmap(NULL, info.me_mapsize, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        rc = room == MAP_FAILED ? ENOMEM : munmap(room, info.me_mapsize);
    }
    if (!rc) k->unmapped = (rc = mdb_env_set_mapsize(k->env, 2 * info.me_mapsize)) != 0;
    pthread_rwlock_unlock(&k->map);
    return rc;
}

static uint32_t crc_of(const void *key, size_t key_len, const void *value, size_t len)
{
    return dsdn_crc32c(dsdn_crc32c(0, key, key_len), value, len);
}

static int put(struct kept *k, MDB_txn *txn, const struct key *key, uint8_t *value, size_t len)
{
    dsdn_store32(value + len, crc_of(key->bytes, key->len, value, len));
    MDB_val at = {key->len, (void *)(uintptr_t)key->bytes}, v = {len + 4, value};
    return mdb_put(txn, k->dbi, &at, &v, 0);
}

static int take(struct kept *k, MDB_txn *txn, const struct key *key)
{
    MDB_val at = {key->len, (void *)(uintptr_t)key->bytes};
    int rc = mdb_del(txn, k->dbi, &at, NULL);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

static bool whole(const MDB_val *key, const MDB_val *v)
{
    return v->mv_size >= 4 && dsdn_load32((const uint8_t *)v->mv_data + v->mv_size - 4) ==
                                  crc_of(key->mv_data, key->mv_size, v->mv_data, v->mv_size - 4);
}

static size_t row_len(const struct kept_row *row)
{
    return ROW_LEN + 32u * row->leaf_cnt + (dsdn_size_is_large(row->size) ? HEALTH_LEN : 0);
}

static bool row_decode(const MDB_val *key, const MDB_val *v, struct kept_row *row)
{
    const uint8_t *p = v->mv_data;
    if (v->mv_size < ROW_LEN + 4 || !whole(key, v)) return false;
    row->size = dsdn_load32(p);
    row->leaf_cnt = dsdn_load32(p + 4);
    row->time_ms = dsdn_load64(p + 8);
    row->stored_ms = dsdn_load64(p + 16);
    if (row->leaf_cnt > DSDN_LEAVES_MAX || v->mv_size != row_len(row) + 4) return false;
    memcpy(row->leaves, p + ROW_LEN, 32u * row->leaf_cnt);
    if (!dsdn_size_is_large(row->size)) return true;
    p += row_len(row) - HEALTH_LEN;
    row->health.section = dsdn_load32(p);
    row->health.begun_ms = dsdn_load64(p + 4);
    memcpy(row->health.holes, p + 12, sizeof row->health.holes);
    return row->size <= DSDN_CHUNK_LARGE_MAX && (!row->leaf_cnt || row->leaf_cnt == dsdn_sections(row->size));
}

static int row_put(struct kept *k, MDB_txn *txn, enum kept_kind kind, const uint8_t *chunk,
                   const struct kept_row *row)
{
    uint8_t value[ROW_MAX], none[4];
    struct key key = file_key(kind, chunk), order = order_key(kind, row->time_ms, chunk);
    dsdn_store32(value, row->size);
    dsdn_store32(value + 4, row->leaf_cnt);
    dsdn_store64(value + 8, row->time_ms);
    dsdn_store64(value + 16, row->stored_ms);
    memcpy(value + ROW_LEN, row->leaves, 32u * row->leaf_cnt);
    if (dsdn_size_is_large(row->size)) {
        uint8_t *p = value + row_len(row) - HEALTH_LEN;
        dsdn_store32(p, row->health.section);
        dsdn_store64(p + 4, row->health.begun_ms);
        memcpy(p + 12, row->health.holes, sizeof row->health.holes);
    }
    int rc = put(k, txn, &key, value, row_len(row));
    return rc ? rc : put(k, txn, &order, none, 0);
}

/* A damaged row is there, with size 0.  Its place in the order is not known, so it stays: see KEPT_FORGET. */
static int row_get(struct kept *k, MDB_txn *txn, enum kept_kind kind, const uint8_t *chunk,
                   struct kept_row *row, bool *there)
{
    struct key key = file_key(kind, chunk);
    MDB_val at = {key.len, key.bytes}, v;
    int rc = mdb_get(txn, k->dbi, &at, &v);
    *there = !rc;
    if (!rc && !row_decode(&at, &v, row)) *row = (struct kept_row){0};
    return rc == MDB_NOTFOUND ? 0 : rc;
}

/* Adds up the sizes in the intact rows of one kind. */
static int count_bytes(struct kept *k, MDB_txn *txn, enum kept_kind kind, uint64_t *bytes)
{
    uint8_t prefix[2] = {FILES, (uint8_t)kind};
    MDB_val key = {sizeof prefix, prefix}, v;
    MDB_cursor *cursor;
    struct kept_row row;
    int rc = mdb_cursor_open(txn, k->dbi, &cursor);
    if (rc) return rc;
    *bytes = 0;
    rc = mdb_cursor_get(cursor, &key, &v, MDB_SET_RANGE);
    while (!rc && key.mv_size > sizeof prefix && memcmp(key.mv_data, prefix, sizeof prefix) == 0) {
        if (row_decode(&key, &v, &row)) *bytes += row.size;
        rc = mdb_cursor_get(cursor, &key, &v, MDB_NEXT);
    }
    mdb_cursor_close(cursor);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

static int change_one(struct kept *k, MDB_txn *txn, const struct kept_change *change,
                      struct kept_total *total)
{
    struct kept_row row;
    struct key key = file_key(change->kind, change->chunk),
               order = order_key(change->kind, change->time_ms, change->chunk);
    bool there;
    if (change->op == KEPT_FORGET) return take(k, txn, &order);
    int rc = row_get(k, txn, change->kind, change->chunk, &row, &there);
    if (rc || (!there && change->op != KEPT_PUT)) return rc;
    if (there) {
        order = order_key(change->kind, row.time_ms, change->chunk);
        rc = take(k, txn, &order);
        total->cnt--;
        total->bytes -= row.size < total->bytes ? row.size : total->bytes;
        /* A damaged row does not say what it added to the total. */
        if (!rc && !row.size) rc = count_bytes(k, txn, change->kind, &total->bytes);
    }
    if (!rc && change->op == KEPT_REMOVE) return take(k, txn, &key);
    if (change->op == KEPT_TOUCH) row.time_ms = change->time_ms;
    if (change->op == KEPT_TOUCH && !row.stored_ms) row.stored_ms = change->time_ms;
    const struct kept_row *now = change->op == KEPT_PUT ? change->row : &row;
    total->cnt++;
    total->bytes += now->size;
    return rc ? rc : row_put(k, txn, change->kind, change->chunk, now);
}

static int head_put(struct kept *k, MDB_txn *txn, const struct kept_total totals[KEPT_KINDS])
{
    uint8_t value[HEAD_LEN + 4];
    struct key key = {.bytes = {HEAD}, .len = 1};
    dsdn_store32(value, KEPT_FORMAT);
    memcpy(value + 4, k->store, 32);
    for (size_t i = 0; i < KEPT_KINDS; i++) {
        dsdn_store64(value + 36 + 16 * i, totals[i].cnt);
        dsdn_store64(value + 44 + 16 * i, totals[i].bytes);
    }
    return put(k, txn, &key, value, HEAD_LEN);
}

static int change_all(struct kept *k, const struct kept_change *changes, size_t cnt, struct kept_total totals[KEPT_KINDS])
{
    MDB_txn *txn;
    dsdn_kept_totals(k, totals);
    int rc = begin(k, 0, &txn);
    if (rc) return rc;
    for (size_t i = 0; !rc && i < cnt; i++) rc = change_one(k, txn, &changes[i], &totals[changes[i].kind]);
    if (!rc) rc = head_put(k, txn, totals);
    if (rc)
        mdb_txn_abort(txn);
    else
        rc = mdb_txn_commit(txn);
    pthread_rwlock_unlock(&k->map);
    return rc;
}

int dsdn_kept_change(struct kept *k, const struct kept_change *changes, size_t cnt, struct dsdn_error *error)
{
    struct kept_total totals[KEPT_KINDS];
    int rc;
    while ((rc = change_all(k, changes, cnt, totals)) == MDB_MAP_FULL && !(rc = grow(k))) continue;
    if (rc) return refused(k, rc, "write", error);
    pthread_mutex_lock(&k->lock);
    memcpy(k->totals, totals, sizeof totals);
    pthread_mutex_unlock(&k->lock);
    return DSDN_OK;
}

void dsdn_kept_totals(struct kept *k, struct kept_total totals[KEPT_KINDS])
{
    pthread_mutex_lock(&k->lock);
    memcpy(totals, k->totals, sizeof k->totals);
    pthread_mutex_unlock(&k->lock);
}

int dsdn_kept_get(struct kept *k, enum kept_kind kind, const uint8_t chunk[32], struct kept_row *row,
                  struct dsdn_error *error)
{
    MDB_txn *txn;
    bool there;
    int rc = begin(k, MDB_RDONLY, &txn);
    if (rc) return refused(k, rc, "begin a read transaction", error);
    rc = row_get(k, txn, kind, chunk, row, &there);
    mdb_txn_abort(txn);
    pthread_rwlock_unlock(&k->map);
    if (rc) return refused(k, rc, "read", error);
    if (!there) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the store does not have this chunk");
    return row->size ? DSDN_OK
                     : dsdn_fail_at(error, DSDN_E_CHECKSUM, k->path, DSDN_NO_OFFSET,
                                    "a row of the index is damaged");
}

/* Rows from `key` on while their first two bytes are those of key. */
static int walk(struct kept *k, const struct key *from, struct kept_entry *entries, uint32_t cap,
                uint32_t *cnt, struct dsdn_error *error)
{
    MDB_txn *txn;
    MDB_cursor *cursor = NULL;
    MDB_val key = {from->len, (void *)(uintptr_t)from->bytes}, v;
    *cnt = 0;
    int rc = begin(k, MDB_RDONLY, &txn);
    if (rc) return refused(k, rc, "begin a read transaction", error);
    rc = mdb_cursor_open(txn, k->dbi, &cursor);
    if (!rc) rc = mdb_cursor_get(cursor, &key, &v, MDB_SET_RANGE);
    while (!rc && *cnt < cap && key.mv_size >= 34 && memcmp(key.mv_data, from->bytes, 2) == 0) {
        struct kept_entry *entry = &entries[*cnt];
        const uint8_t *at = key.mv_data, *p = v.mv_data;
        *entry = (struct kept_entry){0};
        memcpy(entry->chunk, at + key.mv_size - 32, 32);
        if (at[0] == ORDER)
            for (int i = 0; i < 8; i++) entry->time_ms = entry->time_ms << 8 | at[2 + i];
        else if (v.mv_size >= ROW_LEN + 4 && whole(&key, &v)) {
            entry->size = dsdn_load32(p);
            entry->time_ms = dsdn_load64(p + 8);
            entry->stored_ms = dsdn_load64(p + 16);
        }
        ++*cnt;
        rc = mdb_cursor_get(cursor, &key, &v, MDB_NEXT);
    }
    if (cursor) mdb_cursor_close(cursor);
    mdb_txn_abort(txn);
    pthread_rwlock_unlock(&k->map);
    return rc && rc != MDB_NOTFOUND ? refused(k, rc, "read", error) : DSDN_OK;
}

int dsdn_kept_list(struct kept *k, enum kept_kind kind, const uint8_t *after, struct kept_entry *entries,
                   uint32_t cap, uint32_t *cnt, struct dsdn_error *error)
{
    struct key from = {.bytes = {FILES, (uint8_t)kind}, .len = 2};
    if (after) {
        from = file_key(kind, after);
        from.bytes[from.len++] = 0; /* the key right behind */
    }
    return walk(k, &from, entries, cap, cnt, error);
}

int dsdn_kept_oldest(struct kept *k, enum kept_kind kind, struct kept_entry *entries, uint32_t cap,
                     uint32_t *cnt, struct dsdn_error *error)
{
    struct key from = {.bytes = {ORDER, (uint8_t)kind}, .len = 2};
    return walk(k, &from, entries, cap, cnt, error);
}

/* Read the head, or write it into an empty table. */
static int start(struct kept *k, bool *fresh, struct dsdn_error *error)
{
    struct key key = {.bytes = {HEAD}, .len = 1};
    MDB_val at = {key.len, key.bytes}, v;
    MDB_txn *txn;
    int rc = mdb_txn_begin(k->env, NULL, MDB_RDONLY, &txn);
    if (rc) return refused(k, rc, "begin a read transaction", error);
    rc = mdb_dbi_open(txn, NULL, 0, &k->dbi);
    if (!rc) rc = mdb_get(txn, k->dbi, &at, &v);
    *fresh = rc == MDB_NOTFOUND;
    int code = DSDN_OK;
    if (rc && !*fresh)
        code = refused(k, rc, "read", error);
    else if (!rc && (v.mv_size != HEAD_LEN + 4 || !whole(&at, &v) || dsdn_load32(v.mv_data) != KEPT_FORMAT))
        code = dsdn_fail_at(error, DSDN_E_FORMAT, k->path, DSDN_NO_OFFSET, "the index has a bad head");
    else if (!rc && !dsdn_equal32((const uint8_t *)v.mv_data + 4, k->store))
        code =
            dsdn_fail_at(error, DSDN_E_FORMAT, k->path, DSDN_NO_OFFSET, "the index belongs to a different chunk store");
    for (size_t i = 0; !rc && !code && i < KEPT_KINDS; i++) {
        k->totals[i].cnt = dsdn_load64((const uint8_t *)v.mv_data + 36 + 16 * i);
        k->totals[i].bytes = dsdn_load64((const uint8_t *)v.mv_data + 44 + 16 * i);
    }
    /* The number of the table is the environment's only after a commit. */
    rc = mdb_txn_commit(txn);
    return code || !rc ? code : refused(k, rc, "read", error);
}

int dsdn_kept_open(const char *dir, const uint8_t store[32], bool check, struct kept **out, bool *fresh,
                   struct dsdn_error *error)
{
    *out = NULL;
    if (mkdir(dir, 0755) < 0 && errno != EEXIST) return dsdn_fail_errno(error, errno, "cannot create %s", dir);
    struct kept *k = calloc(1, sizeof *k);
    if (!k) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the index of the chunk store");
    pthread_mutex_init(&k->lock, NULL);
    pthread_rwlockattr_t attributes; /* a stream of readers must not keep the map from growing */
    pthread_rwlockattr_init(&attributes);
    pthread_rwlockattr_setkind_np(&attributes, PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
    pthread_rwlock_init(&k->map, &attributes);
    pthread_rwlockattr_destroy(&attributes);
    memcpy(k->store, store, 32);
    int rc = DSDN_OK, len = snprintf(k->path, sizeof k->path, "%s/data.mdb", dir);
    if (len < 0 || len >= (int)sizeof k->path)
        rc = dsdn_fail(error, DSDN_E_USAGE, "the path %s is too long", dir);
    if (!rc && check) rc = dsdn_index_check_file(k->path, error);
    if (rc == DSDN_E_NOT_FOUND) rc = DSDN_OK;
    if (!rc) {
        int e = mdb_env_create(&k->env);
        if (!e) e = mdb_env_set_mapsize(k->env, MAP_BYTES); /* LMDB raises it to the size of the data */
        if (!e) e = mdb_env_open(k->env, dir, MDB_NOTLS | MDB_NORDAHEAD, 0644);
        if (!e) mdb_reader_check(k->env, NULL); /* of programs that looked in and were killed */
        rc = e ? refused(k, e, "open the file", error) : start(k, fresh, error);
    }
    if (rc)
        dsdn_kept_close(k);
    else
        *out = k;
    return rc;
}

void dsdn_kept_close(struct kept *k)
{
    if (!k) return;
    if (k->env) mdb_env_close(k->env);
    pthread_rwlock_destroy(&k->map);
    pthread_mutex_destroy(&k->lock);
    free(k);
}
