#include "products/phantom/node/vertices.h"

#include "log/io.h"
#include "products/phantom/node/cache.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define MAP_ROOM ((size_t)64 << 30)

enum { PRUNE_KEYS = 1024, TRANSACTION_KEYS = 65536 };
enum table { VERTICES, EPOCHS, APPLIED, PRUNED, TABLE_CNT };

struct phantom_vertices {
    struct phantom_vertices_options options;
    char path[PATH_MAX];
    MDB_env *env;
    MDB_txn *txn; /* NULL after a sync */
    MDB_dbi tables[TABLE_CNT];
    struct phantom_cache headers, payloads;
};

static int result(const struct phantom_vertices *s, int status, struct dsdn_error *error)
{
    if (!status) return DSDN_OK;
    int code = status == MDB_NOTFOUND || status == ENOENT  ? DSDN_E_NOT_FOUND
               : status == ENOSPC || status == MDB_MAP_FULL ? DSDN_E_NO_SPACE
                                                            : DSDN_E_IO;
    return dsdn_fail_at(error, code, s->path, DSDN_NO_OFFSET, "cannot use the vertex store: %s", mdb_strerror(status));
}

/* The file cannot outgrow its map, and the map can only change between transactions. */
static int keep_room(struct phantom_vertices *s)
{
    MDB_envinfo info;
    MDB_stat stat;
    int status = mdb_env_info(s->env, &info);
    if (!status) status = mdb_env_stat(s->env, &stat);
    if (status) return status;
    size_t needed = (info.me_last_pgno + 1) * stat.ms_psize + s->options.room;
    return info.me_mapsize >= needed ? 0 : mdb_env_set_mapsize(s->env, needed + s->options.room);
}

static int begin(struct phantom_vertices *s)
{
    if (s->txn) return 0;
    int status = keep_room(s);
    return status ? status : mdb_txn_begin(s->env, NULL, s->options.write ? 0 : MDB_RDONLY, &s->txn);
}

static MDB_val value_of(const void *bytes, size_t len)
{
    return (MDB_val){len, (void *)(uintptr_t)bytes};
}

static int put(struct phantom_vertices *s, enum table table, MDB_val key, MDB_val value, struct dsdn_error *error)
{
    int status = begin(s);
    return result(s, status ? status : mdb_put(s->txn, s->tables[table], &key, &value, 0), error);
}

/* Finds the first row at or after a key that begins with this number. */
static int seek(struct phantom_vertices *s, enum table table, uint64_t number, MDB_val *key, MDB_val *value)
{
    uint8_t prefix[8];
    MDB_cursor *cursor;
    int status = begin(s);
    if (!status) status = mdb_cursor_open(s->txn, s->tables[table], &cursor);
    if (status) return status;
    dsdn_store64_be(prefix, number);
    MDB_val found = value_of(prefix, sizeof prefix);
    status = mdb_cursor_get(cursor, &found, value, MDB_SET_RANGE);
    if (!status) *key = found;
    mdb_cursor_close(cursor);
    return !status && key->mv_size < sizeof prefix ? MDB_CORRUPTED : status;
}

static int open_tables(struct phantom_vertices *s)
{
    static const char *const names[TABLE_CNT] = {"vertices", "epochs", "applied", "pruned"};
    bool write = s->options.write;
    int dead_readers, status = write && mkdir(s->path, 0777) != 0 && errno != EEXIST ? errno : mdb_env_create(&s->env);
    if (!status) status = mdb_env_set_maxdbs(s->env, TABLE_CNT);
    if (!status) status = mdb_env_set_mapsize(s->env, s->options.room);
    if (!status) status = mdb_env_open(s->env, s->path, MDB_NOTLS | (write ? 0 : MDB_RDONLY), 0666);
    if (!status && write) status = mdb_reader_check(s->env, &dead_readers);
    if (!status) status = begin(s);
    for (size_t i = 0; i < TABLE_CNT && !status; i++) status = mdb_dbi_open(s->txn, names[i], write ? MDB_CREATE : 0, &s->tables[i]);
    return status;
}

int phantom_vertices_open(const char *log_dir, const struct phantom_vertices_options *options, struct phantom_vertices **store,
                       struct dsdn_error *error)
{
    struct phantom_vertices *s = calloc(1, sizeof *s);
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the vertex store");
    s->options = *options;
    if (!options->room) s->options.room = MAP_ROOM;
    (void)snprintf(s->path, sizeof s->path, "%.4000s/vertices", log_dir);
    bool has_caches = phantom_cache_init(&s->headers, options->header_cache) && phantom_cache_init(&s->payloads, options->payload_cache);
    int rc = result(s, has_caches ? open_tables(s) : ENOMEM, error);
    if (!rc && options->write) rc = phantom_vertices_sync(s, error);
    if (!rc && options->write) rc = dsdn_io_sync_dir(&dsdn_io_system, s->path, error);
    if (!rc && options->write) rc = dsdn_io_sync_dir(&dsdn_io_system, log_dir, error);
    if (rc) phantom_vertices_close(s);
    *store = rc ? NULL : s;
    return rc;
}

void phantom_vertices_close(struct phantom_vertices *s)
{
    if (!s) return;
    if (s->txn) mdb_txn_abort(s->txn);
    if (s->env) mdb_env_close(s->env);
    phantom_cache_free(&s->headers);
    phantom_cache_free(&s->payloads);
    free(s);
}

int phantom_vertices_sync(struct phantom_vertices *s, struct dsdn_error *error)
{
    int status = s->txn ? mdb_txn_commit(s->txn) : 0;
    s->txn = NULL;
    return result(s, status, error);
}

/* ---- vertices ---- */

static struct phantom_cache *cache_of(struct phantom_vertices *s, const uint8_t key[PHANTOM_STORE_KEY_LEN])
{
    uint8_t kind = key[PHANTOM_STORE_AT_KIND];
    return kind == PHANTOM_STORE_HEADER ? &s->headers : kind == PHANTOM_STORE_PAYLOAD ? &s->payloads : NULL;
}

static void forget(struct phantom_vertices *s, const uint8_t key[PHANTOM_STORE_KEY_LEN])
{
    struct phantom_cache *cache = cache_of(s, key);
    if (cache) phantom_cache_drop(cache, key);
}

int phantom_vertices_put(struct phantom_vertices *s, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view value, struct dsdn_error *error)
{
    int rc = put(s, VERTICES, value_of(key, PHANTOM_STORE_KEY_LEN), value_of(value.bytes, value.len), error);
    forget(s, key);
    return rc;
}

static int read_vertex(struct phantom_vertices *s, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view *value, struct dsdn_error *error)
{
    MDB_val name = value_of(key, PHANTOM_STORE_KEY_LEN), found = {0};
    int status = begin(s);
    if (!status) status = mdb_get(s->txn, s->tables[VERTICES], &name, &found);
    *value = (struct dsdn_view){found.mv_data, found.mv_size};
    return result(s, status, error);
}

int phantom_vertices_get(struct phantom_vertices *s, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view *value, struct dsdn_error *error)
{
    struct phantom_cache *cache = cache_of(s, key);
    if (!cache) return read_vertex(s, key, value, error);
    uint64_t start_ns = phantom_clock_ns();
    bool hit = phantom_cache_get(cache, key, value);
    int rc = hit ? DSDN_OK : read_vertex(s, key, value, error);
    if (rc) return rc;
    if (!hit) phantom_cache_put(cache, key, *value);
    if (!s->options.stats) return DSDN_OK;
    struct phantom_reads *reads = cache == &s->headers ? &s->options.stats->headers : &s->options.stats->payloads;
    reads->hits += hit;
    reads->misses += !hit;
    phantom_histogram_add(&reads->time, phantom_clock_ns() - start_ns);
    return DSDN_OK;
}

int phantom_vertices_list(struct phantom_vertices *s, enum phantom_store_kind kind, size_t most, struct dsdn_buffer *keys, struct dsdn_error *error)
{
    MDB_cursor *cursor;
    MDB_val key, value;
    int rc = DSDN_OK, status = begin(s);
    if (!status) status = mdb_cursor_open(s->txn, s->tables[VERTICES], &cursor);
    if (status) return result(s, status, error);
    while (!rc && most && !(status = mdb_cursor_get(cursor, &key, &value, MDB_PREV))) {
        const uint8_t *bytes = key.mv_data;
        if (key.mv_size != PHANTOM_STORE_KEY_LEN || bytes[PHANTOM_STORE_AT_KIND] != kind) continue;
        rc = dsdn_buffer_add(keys, bytes, key.mv_size, error);
        most--;
    }
    mdb_cursor_close(cursor);
    return rc || status == MDB_NOTFOUND ? rc : result(s, status, error);
}

/* ---- epochs ---- */

int phantom_vertices_end_epoch(struct phantom_vertices *s, uint64_t epoch, uint64_t batches, struct dsdn_error *error)
{
    uint8_t key[8];
    dsdn_store64_be(key, epoch);
    return put(s, EPOCHS, value_of(key, sizeof key), value_of(&batches, sizeof batches), error);
}

/* Deletes the first key of the epochs from `first` to `last`; MDB_NOTFOUND if they have none. */
static int delete_oldest(struct phantom_vertices *s, uint64_t first, uint64_t last)
{
    uint8_t copy[PHANTOM_STORE_KEY_LEN];
    MDB_val key, value;
    int status = seek(s, VERTICES, first, &key, &value);
    if (status) return status;
    if (key.mv_size != sizeof copy) return MDB_CORRUPTED;
    if (dsdn_load64_be(key.mv_data) > last) return MDB_NOTFOUND;
    key.mv_data = memcpy(copy, key.mv_data, sizeof copy);
    forget(s, copy);
    return mdb_del(s->txn, s->tables[VERTICES], &key, NULL);
}

int phantom_vertices_first_epoch(struct phantom_vertices *s, uint64_t *epoch, struct dsdn_error *error)
{
    MDB_val key, value;
    int status = seek(s, PRUNED, 0, &key, &value);
    if (!status && value.mv_size != 8) status = MDB_CORRUPTED;
    *epoch = status ? 0 : dsdn_load64(value.mv_data);
    return result(s, status == MDB_NOTFOUND ? 0 : status, error);
}

static int note_pruned(struct phantom_vertices *s, uint64_t epoch, struct dsdn_error *error)
{
    static const uint8_t key[8];
    uint64_t first, next = epoch + 1;
    int rc = phantom_vertices_first_epoch(s, &first, error);
    return rc || first >= next ? rc : put(s, PRUNED, value_of(key, sizeof key), value_of(&next, sizeof next), error);
}

int phantom_vertices_prune(struct phantom_vertices *s, uint64_t batches, struct dsdn_error *error)
{
    uint8_t oldest[8];
    MDB_val key, value;
    int status = seek(s, EPOCHS, 0, &key, &value);
    if (status) return result(s, status == MDB_NOTFOUND ? 0 : status, error);
    if (value.mv_size != 8 || dsdn_load64_be(key.mv_data) == UINT64_MAX) return result(s, MDB_CORRUPTED, error);
    key = value_of(memcpy(oldest, key.mv_data, sizeof oldest), sizeof oldest);
    if (dsdn_load64(value.mv_data) > batches) return DSDN_OK;
    int rc = note_pruned(s, dsdn_load64_be(oldest), error);
    if (rc) return rc;
    for (size_t i = 0; i < PRUNE_KEYS && !status; i++) status = delete_oldest(s, 0, dsdn_load64_be(oldest));
    return result(s, status == MDB_NOTFOUND ? mdb_del(s->txn, s->tables[EPOCHS], &key, NULL) : status, error);
}

int phantom_vertices_finish_pruning(struct phantom_vertices *s, uint64_t epoch, struct dsdn_error *error)
{
    uint64_t intact;
    int rc = phantom_vertices_first_epoch(s, &intact, error);
    for (int status = 0; !rc && !status && epoch < intact;) {
        for (size_t i = 0; i < TRANSACTION_KEYS && !status; i++) status = delete_oldest(s, epoch, intact - 1);
        rc = status && status != MDB_NOTFOUND ? result(s, status, error) : phantom_vertices_sync(s, error);
    }
    return rc;
}

/* ---- applied events ---- */

int phantom_vertices_put_applied(struct phantom_vertices *s, uint64_t sequence, struct dsdn_view bitmap, struct dsdn_error *error)
{
    uint8_t key[8];
    dsdn_store64_be(key, sequence);
    return put(s, APPLIED, value_of(key, sizeof key), value_of(bitmap.bytes, bitmap.len), error);
}

int phantom_vertices_next_applied(struct phantom_vertices *s, uint64_t *sequence, struct dsdn_view *bitmap, struct dsdn_error *error)
{
    MDB_val key, value;
    int status = seek(s, APPLIED, *sequence, &key, &value);
    if (status) return result(s, status, error);
    *sequence = dsdn_load64_be(key.mv_data);
    *bitmap = (struct dsdn_view){value.mv_data, value.mv_size};
    return DSDN_OK;
}

/* ---- metrics ---- */

static void write_count(const char *kind, const char *what, uint64_t count, struct dsdn_text *t)
{
    char name[64];
    (void)snprintf(name, sizeof name, "pc_node_cache_%s_%s", kind, what);
    dsdn_text_format(t, "# TYPE %s counter\n# HELP %s The %s of the %s cache.\n%s_total %" PRIu64 "\n", name, name, what, kind, name, count);
}

static void write_reads(const struct phantom_reads *reads, const char *kind, struct dsdn_text *t)
{
    char name[64];
    write_count(kind, "hits", reads->hits, t);
    write_count(kind, "misses", reads->misses, t);
    (void)snprintf(name, sizeof name, "pc_node_store_%s_read_seconds", kind);
    phantom_histogram_write(&reads->time, name, "Time of a read, with or without the cache.", t);
}

void phantom_vertices_write_metrics(const struct phantom_vertices_stats *stats, struct dsdn_text *t)
{
    write_reads(&stats->headers, "header", t);
    write_reads(&stats->payloads, "payload", t);
}
