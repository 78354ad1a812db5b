/* Table `sets` has the key (run u32, set u8, ID) and sorted u64 values.  Table `series` has the key (kind u8, subject, position u64).
 * Numbers in keys and in set values are big-endian.  One write transaction is always open, and reads use it too. */
#include "views/explorer/index.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { SET_KEY_LEN = 4 + 1 + 32, SET_KEY_ID = 5, SERIES_KEY_MAX = 1 + INDEX_SUBJECT_MAX + 8 };
#define MAP_SPARE ((size_t)512 << 20) /* more than one run can write */

struct index {
    MDB_env *env;
    MDB_txn *txn;
    MDB_dbi sets_table, series_table;
    MDB_cursor *sets, *series;
    uint32_t run, writes, run_writes;
    int failure; /* an LMDB code or errno */
};

/* Returns whether a call succeeded, and remembers every failure except a missing key. */
static bool succeeded(struct index *x, int rc)
{
    if (rc && rc != MDB_NOTFOUND && !x->failure) x->failure = rc;
    return !rc;
}

static int begin_run(struct index *x)
{
    MDB_envinfo info;
    MDB_stat stat;
    int rc = mdb_env_info(x->env, &info);
    if (!rc) rc = mdb_env_stat(x->env, &stat);
    if (!rc) rc = mdb_env_set_mapsize(x->env, (info.me_last_pgno + 1) * stat.ms_psize + MAP_SPARE);
    if (!rc) rc = mdb_txn_begin(x->env, NULL, 0, &x->txn);
    if (!rc) rc = mdb_dbi_open(x->txn, "sets", MDB_CREATE | MDB_DUPSORT | MDB_DUPFIXED, &x->sets_table);
    if (!rc) rc = mdb_dbi_open(x->txn, "series", MDB_CREATE, &x->series_table);
    if (!rc) rc = mdb_cursor_open(x->txn, x->sets_table, &x->sets);
    return rc ? rc : mdb_cursor_open(x->txn, x->series_table, &x->series);
}

static void count_write(struct index *x)
{
    if (++x->writes < x->run_writes) return;
    int rc = mdb_txn_commit(x->txn);
    x->txn = NULL;
    x->writes = 0;
    x->run++;
    succeeded(x, rc ? rc : begin_run(x));
}

int index_open(const char *directory, uint32_t run_writes, struct index **index, struct dsdn_error *error)
{
    char path[PATH_MAX];
    *index = NULL;
    if ((size_t)snprintf(path, sizeof path, "%s/explorer-XXXXXX", directory) >= sizeof path)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of the directory for the explorer's index is too long");
    struct index *x = calloc(1, sizeof *x);
    if (!x) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the explorer's index");
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0) {
        int rc = dsdn_fail_errno(error, errno, "creating the explorer's index in %s", directory);
        free(x);
        return rc;
    }
    close(fd);
    x->run_writes = run_writes;
    int rc = mdb_env_create(&x->env);
    if (!rc) rc = mdb_env_set_maxdbs(x->env, 2);
    if (!rc) rc = mdb_env_open(x->env, path, MDB_NOSUBDIR | MDB_NOLOCK | MDB_NOSYNC | MDB_NORDAHEAD, 0600);
    unlink(path);
    succeeded(x, rc ? rc : begin_run(x));
    rc = index_status(x, error);
    if (rc)
        index_close(x);
    else
        *index = x;
    return rc;
}

void index_close(struct index *x)
{
    if (!x) return;
    if (x->txn) mdb_txn_abort(x->txn);
    if (x->env) mdb_env_close(x->env);
    free(x);
}

int index_status(const struct index *x, struct dsdn_error *error)
{
    if (!x->failure) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_IO, "the explorer's index failed: %s", mdb_strerror(x->failure));
}

/* ---- sets ---- */

static MDB_val set_key(uint8_t key[SET_KEY_LEN], uint32_t run, enum index_set set, const uint8_t id[32])
{
    dsdn_store32(key, __builtin_bswap32(run));
    key[4] = (uint8_t)set;
    memcpy(key + SET_KEY_ID, id, 32);
    return (MDB_val){SET_KEY_LEN, key};
}

static bool move(struct index *x, MDB_cursor *cursor, MDB_val *key, MDB_val *value, MDB_cursor_op op)
{
    return !x->failure && succeeded(x, mdb_cursor_get(cursor, key, value, op));
}

void index_add(struct index *x, enum index_set set, const uint8_t id[32], uint64_t value)
{
    uint8_t key_bytes[SET_KEY_LEN], value_bytes[8];
    MDB_val key = set_key(key_bytes, x->run, set, id), data = {sizeof value_bytes, value_bytes};
    dsdn_store64_be(value_bytes, value);
    if (!x->failure && succeeded(x, mdb_cursor_put(x->sets, &key, &data, 0))) count_write(x);
}

/* Positions the cursor at the key's greatest value below `before`. */
static bool seek_below(struct index *x, MDB_val key, uint64_t before, MDB_val *value)
{
    uint8_t bound[8];
    MDB_val found = key;
    if (!move(x, x->sets, &found, value, MDB_SET)) return false;
    if (dsdn_load64_be(value->mv_data) >= before) return false;
    if (!move(x, x->sets, &found, value, MDB_LAST_DUP)) return false;
    if (dsdn_load64_be(value->mv_data) < before) return true;
    dsdn_store64_be(bound, before);
    *value = (MDB_val){sizeof bound, bound};
    return move(x, x->sets, &key, value, MDB_GET_BOTH_RANGE) && move(x, x->sets, &key, value, MDB_PREV_DUP);
}

uint32_t index_values(struct index *x, enum index_set set, const uint8_t id[32], uint64_t before, uint64_t *values, uint32_t cap)
{
    uint32_t cnt = 0;
    for (uint32_t run = x->run + 1; run-- && cnt < cap;) {
        uint8_t key_bytes[SET_KEY_LEN];
        MDB_val key = set_key(key_bytes, run, set, id), value;
        bool more = seek_below(x, key, before, &value);
        for (; more && cnt < cap; more = move(x, x->sets, &key, &value, MDB_PREV_DUP)) {
            uint64_t found = dsdn_load64_be(value.mv_data);
            if (!cnt || values[cnt - 1] != found) values[cnt++] = found; /* a value may be the last of one run and the first of the next */
        }
    }
    return cnt;
}

bool id_prefix_parse(const char *text, struct id_prefix *prefix)
{
    char padded[64];
    size_t len = strlen(text);
    if (!len || len > sizeof padded) return false;
    memset(padded, '0', sizeof padded);
    memcpy(padded, text, len);
    prefix->digits = (uint32_t)len;
    return dsdn_hex_decode(padded, 32, prefix->bytes);
}

bool id_prefix_matches(const struct id_prefix *prefix, const uint8_t id[32])
{
    uint32_t whole = prefix->digits / 2;
    return memcmp(id, prefix->bytes, whole) == 0 && (prefix->digits % 2 == 0 || (id[whole] & 0xf0) == prefix->bytes[whole]);
}

uint32_t index_search(struct index *x, enum index_set set, const struct id_prefix *prefix, struct index_hit *hits, uint32_t cap)
{
    uint32_t cnt = 0;
    for (uint32_t run = x->run + 1; run-- && cnt < cap;) {
        uint8_t start[SET_KEY_LEN];
        MDB_val key = set_key(start, run, set, prefix->bytes), value;
        for (MDB_cursor_op op = MDB_SET_RANGE; cnt < cap && move(x, x->sets, &key, &value, op); op = MDB_NEXT) {
            const uint8_t *id = (const uint8_t *)key.mv_data + SET_KEY_ID;
            if (memcmp(key.mv_data, start, SET_KEY_ID) != 0 || !id_prefix_matches(prefix, id)) break;
            memcpy(hits[cnt].id, id, 32);
            hits[cnt++].value = dsdn_load64_be(value.mv_data);
        }
    }
    return cnt;
}

/* ---- series ---- */

static MDB_val series_key(uint8_t key[SERIES_KEY_MAX], const struct series *s, uint64_t at)
{
    key[0] = (uint8_t)s->kind;
    memcpy(key + 1, s->subject, s->len);
    dsdn_store64_be(key + 1 + s->len, at);
    return (MDB_val){1 + s->len + 8, key};
}

void series_put(struct index *x, const struct series *s, uint64_t at, const void *record, size_t size)
{
    uint8_t key_bytes[SERIES_KEY_MAX];
    MDB_val key = series_key(key_bytes, s, at), value = {size, NULL};
    if (x->failure || !succeeded(x, mdb_cursor_put(x->series, &key, &value, MDB_RESERVE))) return;
    memcpy(value.mv_data, record, size);
    count_write(x);
}

bool series_floor(struct index *x, const struct series *s, uint64_t *at, void *record, size_t size)
{
    uint8_t wanted[SERIES_KEY_MAX];
    MDB_val key = series_key(wanted, s, *at), value;
    size_t len = key.mv_size;
    bool found = move(x, x->series, &key, &value, MDB_SET_RANGE);
    if (!found || key.mv_size != len || memcmp(key.mv_data, wanted, len) != 0)
        found = move(x, x->series, &key, &value, found ? MDB_PREV : MDB_LAST);
    if (!found || key.mv_size != len || memcmp(key.mv_data, wanted, len - 8) != 0 || value.mv_size != size) return false;
    *at = dsdn_load64_be((const uint8_t *)key.mv_data + len - 8);
    memcpy(record, value.mv_data, size);
    return true;
}

bool series_next(struct index *x, struct series *s, uint32_t shared)
{
    uint8_t last[SERIES_KEY_MAX];
    MDB_val key = series_key(last, s, UINT64_MAX), value;
    size_t len = key.mv_size;
    if (!move(x, x->series, &key, &value, MDB_SET_RANGE) || key.mv_size != len || memcmp(key.mv_data, last, 1 + shared) != 0) return false;
    memcpy(s->subject, (const uint8_t *)key.mv_data + 1, s->len);
    return true;
}
