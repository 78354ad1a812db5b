/* chunks_rig.h: a chunk store whose disk and index can fail.  Each mock needs its --wrap. */
#ifndef DSDN_TESTS_SINKS_CHUNKS_RIG_H
#define DSDN_TESTS_SINKS_CHUNKS_RIG_H

#include "tests/support/chunks_util.h"

#include "log/index.h"
#include "tests/support/fail_call.h"

#include <lmdb.h>

FAILS(dsdn_index_check_file, (const char *path, ERROR), (path, why))
FAILS(dsdn_io_read_at,
      (const struct dsdn_io *io, int fd, void *to, size_t len, uint64_t at, const char *path, ERROR),
      (io, fd, to, len, at, path, why))
FAILS(dsdn_io_truncate, (const struct dsdn_io *io, int fd, uint64_t len, const char *path, ERROR),
      (io, fd, len, path, why))
FAILS(dsdn_io_sync, (const struct dsdn_io *io, int fd, const char *path, ERROR), (io, fd, path, why))
FAILS(dsdn_io_sync_parent, (const struct dsdn_io *io, const char *path, ERROR), (io, path, why))

enum { HEAD_TABLE, FILES_TABLE };

/* Applied to the next value that is written to a table of the index. */
static struct damage {
    uint8_t table, at, flip, cut;
    bool checksummed;
} damage;
static int put_error, get_error;

INSTEAD(int, mdb_put, (MDB_txn * txn, MDB_dbi dbi, MDB_val *key, MDB_val *value, unsigned flags))
{
    uint8_t *bytes = value->mv_data;
    if ((damage.flip || damage.cut) && *(uint8_t *)key->mv_data == damage.table) {
        bytes[damage.at] ^= damage.flip;
        value->mv_size -= damage.cut;
        size_t len = value->mv_size - 4;
        if (damage.checksummed)
            dsdn_store32(bytes + len, dsdn_crc32c(dsdn_crc32c(0, key->mv_data, key->mv_size), bytes, len));
        damage = (struct damage){0};
    }
    return put_error ? put_error : __real_mdb_put(txn, dbi, key, value, flags);
}

INSTEAD(int, mdb_get, (MDB_txn * txn, MDB_dbi dbi, MDB_val *key, MDB_val *value))
{
    return get_error ? get_error : __real_mdb_get(txn, dbi, key, value);
}

#define GIB ((uint64_t)1 << 30)

static struct world w;
static struct dsdn_chunks_disk disk;
static struct chunk small, big;
static enum dsdn_chunk_place place;

static inline int begin(void **unused)
{
    (void)unused;
    world_make(&w);
    disk = disk_of(&w);
    w.options.disk = &disk;
    world_reopen(&w);
    return 0;
}

static inline int end(void **unused)
{
    (void)unused;
    world_free(&w);
    return 0;
}

static inline struct dsdn_chunks_usage usage(void)
{
    struct dsdn_chunks_usage u;
    must(dsdn_chunks_usage(w.s, &u, test_error()));
    return u;
}

static inline void stage_first_leaf(bool sparse)
{
    must((sparse ? dsdn_chunks_expect : dsdn_chunks_reserve)(w.s, big.id, BIG, big.root, NOW, &place,
                                                             test_error()));
    must(dsdn_chunks_give_leaves(w.s, big.id, big.leaves[0], big.leaf_cnt, test_error()));
    must(put_leaf(w.s, &big, 0, test_error()));
}

static inline void write_zeros(struct path path, off_t size)
{
    int fd = open(path.text, O_WRONLY | O_CREAT, 0600);
    assert_true(fd >= 0 && ftruncate(fd, size) == 0 && close(fd) == 0);
}

static inline struct path numbered(const char *folder, int number, const char *suffix)
{
    char name[160];
    snprintf(name, sizeof name, "%s/%063d%s", folder, number, suffix);
    return sub(&w.dir, name);
}

static inline bool unwanted(void *self, const uint8_t chunk[32])
{
    return (void)self, (void)chunk, false;
}

static int allocate_error;

INSTEAD(int, fallocate, (int fd, int mode, off_t at, off_t len))
{
    return allocate_error ? (errno = allocate_error, -1) : __real_fallocate(fd, mode, at, len);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

#endif
