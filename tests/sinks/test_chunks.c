/* link: --wrap=mdb_txn_commit */
/* The chunk store: what comes in is checked, what was committed stays, and whatever goes wrong is told and
 * mended. */
#include "tests/support/chunks_util.h"

#include <lmdb.h>
#include <pthread.h>
#include <semaphore.h>

static const uint8_t other_id[32] = {8};

/* Commits of the index that fail as on a full disk. */
static int full_commits;
int __real_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn)
{
    if (!full_commits) return __real_mdb_txn_commit(txn);
    full_commits--;
    mdb_txn_abort(txn);
    return ENOSPC;
}

/* ---- the tests ---- */

static void test_life(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    struct chunk c = chunk_make(1, BIG);
    struct dsdn_chunk_have have;
    enum dsdn_chunk_place place;
    uint8_t leaves[DSDN_LEAVES_MAX][32], bytes[DSDN_LEAF_BYTES];
    uint32_t cnt;
    size_t len;
    must(dsdn_chunks_reserve(w.s, c.id, c.size, c.root, NOW, &place, test_error()));
    assert_int_equal(place, DSDN_CHUNK_STAGED);
    assert_int_equal(put_leaf(w.s, &c, 0, NULL), DSDN_E_USAGE); /* no leaf hashes yet */
    assert_int_equal(dsdn_chunks_give_leaves(w.s, c.id, c.leaves[1], 2, NULL), DSDN_E_PROOF);
    assert_int_equal(dsdn_chunks_give_leaves(w.s, c.id, c.bytes, 3, NULL), DSDN_E_PROOF);
    must(dsdn_chunks_give_leaves(w.s, c.id, c.leaves[0], 3, test_error()));
    must(put_leaf(w.s, &c, 2, test_error()));
    must(put_leaf(w.s, &c, 0, test_error()));
    must(put_leaf(w.s, &c, 0, test_error())); /* again */
    assert_int_equal(dsdn_chunks_put(w.s, c.id, 1, c.bytes, DSDN_LEAF_BYTES, NULL, NULL), DSDN_E_CHECKSUM);
    assert_int_equal(dsdn_chunks_put(w.s, c.id, 1, c.bytes, 100, NULL, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_chunks_put(w.s, c.id, 3, c.bytes, 100, NULL, NULL), DSDN_E_USAGE);
    must(dsdn_chunks_have(w.s, c.id, &have, test_error()));
    assert_int_equal(have.place, DSDN_CHUNK_STAGED);
    assert_int_equal(have.there[0], 5);
    assert_int_equal(have.there_cnt, 2);
    assert_int_equal(dsdn_chunks_commit(w.s, c.id, 1, NOW, NULL, NULL), DSDN_E_INCOMPLETE);
    must(dsdn_chunks_read(w.s, c.id, 2, bytes, &len, test_error())); /* passed on while it comes in */
    assert_int_equal(len, 777);
    assert_int_equal(dsdn_chunks_read(w.s, c.id, 1, bytes, &len, NULL), DSDN_E_NOT_FOUND);
    must(put_leaf(w.s, &c, 1, test_error()));
    must(dsdn_chunks_commit(w.s, c.id, 1, NOW, NULL, test_error()));
    must(dsdn_chunks_commit(w.s, c.id, 1, NOW, NULL, test_error())); /* again */
    must(read_back(w.s, &c, test_error()));
    must(leaves_in(w.s, c.id, leaves, &cnt, NULL, test_error()));
    assert_int_equal(cnt, 3);
    assert_memory_equal(leaves, c.leaves, 96);
    assert_int_equal(dsdn_chunks_read(w.s, c.id, 3, bytes, &len, NULL), DSDN_E_USAGE);
    must(dsdn_chunks_reserve(w.s, c.id, c.size, c.root, NOW, &place, test_error()));
    assert_int_equal(place, DSDN_CHUNK_STORED);
    assert_int_equal(dsdn_chunks_reserve(w.s, c.id, c.size, c.id, NOW, &place, NULL), DSDN_E_USAGE);
    struct stat is;
    assert_int_equal(stat(chunk_path(&w, &c, "objects").text, &is), 0);
    assert_int_equal(is.st_mode & 0777, 0400);
    assert_int_equal(count_files(&w, "staging").cnt, 0);
    check_usage(&w);
    world_reopen(&w);
    assert_false(w.report.unclean || w.report.index_rebuilt);
    must(read_back(w.s, &c, test_error()));
    must(dsdn_chunks_drop(w.s, c.id, DSDN_DROP_PURGE, NOW, test_error()));
    must(dsdn_chunks_drop(w.s, c.id, DSDN_DROP_PURGE, NOW, test_error()));
    assert_int_equal(place_of(w.s, &c), DSDN_CHUNK_ABSENT);
    assert_int_equal(read_back(w.s, &c, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(count_files(&w, "objects").cnt, 0);
    check_usage(&w);
    free(c.bytes);
    world_free(&w);
}

/* The log may declare a leaf root that belongs to other bytes: each leaf is right, and the chunk is not. */
static void test_false_root(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    for (uint32_t size = SMALL; size <= BIG; size += BIG - SMALL) {
        struct chunk c = chunk_make(1, size), other = chunk_make(2, size);
        memcpy(c.id, other.id, 32);
        assert_int_equal(store(w.s, &c, NOW, NULL), DSDN_E_MALFORMED);
        assert_int_equal(place_of(w.s, &c), DSDN_CHUNK_ABSENT);
        free(c.bytes);
        free(other.bytes);
    }
    assert_int_equal(count_files(&w, "staging").cnt, 0);
    world_free(&w);
}

static void test_identity(void **state)
{
    (void)state;
    struct world w;
    struct dsdn_chunks *second;
    struct dsdn_error error = DSDN_ERROR_INIT;
    world_make(&w);
    assert_int_equal(dsdn_chunks_create(w.dir.text, &w.options, NULL), DSDN_E_EXISTS);
    assert_int_equal(dsdn_chunks_open(w.dir.text, &w.options, &second, NULL, NULL), DSDN_E_LOCKED);
    dsdn_chunks_close(w.s);
    struct dsdn_chunks_options foreign = w.options;
    foreign.node = other_id;
    assert_int_equal(dsdn_chunks_open(w.dir.text, &foreign, &second, NULL, &error), DSDN_E_USAGE);
    assert_non_null(strstr(error.message, "mounted at /"));
    foreign = w.options;
    foreign.genesis = other_id;
    assert_int_equal(dsdn_chunks_open(w.dir.text, &foreign, &second, NULL, NULL), DSDN_E_WRONG_GENESIS);
    struct path empty = sub(&w.dir, "not/there");
    assert_int_equal(dsdn_chunks_open(empty.text, &w.options, &second, NULL, &error), DSDN_E_NOT_FOUND);
    assert_non_null(strstr(error.message, "mounted at /"));
    assert_false(exists(empty)); /* nothing is made on the wrong disk */
    flip(sub(&w.dir, "store.id"), 80);
    assert_int_equal(dsdn_chunks_open(w.dir.text, &w.options, &second, NULL, NULL), DSDN_E_CHECKSUM);
    flip(sub(&w.dir, "store.id"), 80);
    world_open(&w);
    assert_false(w.report.unclean); /* what was refused has changed nothing */
    world_free(&w);
}

static void test_resume(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    struct chunk c = chunk_make(1, BIG), small = chunk_make(2, SMALL), late = chunk_make(3, BIG);
    enum dsdn_chunk_place place;
    struct dsdn_chunk_have have;
    must(stage(w.s, &small, NOW, test_error()));
    must(dsdn_chunks_reserve(w.s, late.id, late.size, late.root, NOW, &place, test_error()));
    must(dsdn_chunks_reserve(w.s, c.id, c.size, c.root, NOW, &place, test_error()));
    must(dsdn_chunks_give_leaves(w.s, c.id, c.leaves[0], 3, test_error()));
    must(put_leaf(w.s, &c, 0, test_error()));
    must(put_leaf(w.s, &c, 2, test_error()));
    spew(sub(&w.dir, "staging/somebody's").text, c.bytes, 5);
    world_reopen(&w);
    assert_int_equal(w.report.staged_cnt, 2);
    assert_int_equal(w.report.removed_cnt, 2);
    must(dsdn_chunks_have(w.s, c.id, &have, test_error()));
    assert_int_equal(have.there[0], 5);
    assert_true(have.leaves_known);
    must(dsdn_chunks_have(w.s, late.id, &have, test_error()));
    assert_false(have.leaves_known);
    /* A leaf that a power loss took after its mark was written is asked for again, and only that one. */
    flip(chunk_path(&w, &c, "staging"), 9);
    must(put_leaf(w.s, &c, 1, test_error()));
    assert_int_equal(dsdn_chunks_commit(w.s, c.id, 1, NOW, NULL, NULL), DSDN_E_INCOMPLETE);
    must(dsdn_chunks_have(w.s, c.id, &have, test_error()));
    assert_int_equal(have.there[0], 6);
    must(put_leaf(w.s, &c, 0, test_error()));
    must(dsdn_chunks_commit(w.s, c.id, 1, NOW, NULL, test_error()));
    must(read_back(w.s, &c, test_error()));
    /* What nobody goes on with ends. */
    struct dsdn_chunks_expired expired;
    must(dsdn_chunks_expire(w.s, NOW + DAY - 1, &expired, test_error()));
    assert_int_equal(expired.staged_cnt, 0);
    must(dsdn_chunks_expire(w.s, NOW + DAY, &expired, test_error()));
    assert_int_equal(expired.staged_cnt, 1);
    assert_int_equal(count_files(&w, "staging").cnt, 0);
    check_usage(&w);
    free(c.bytes);
    free(small.bytes);
    free(late.bytes);
    world_free(&w);
}

/* A process that dies in a commit leaves a read-only staged file.  The mode is checked too, because root may write anyway. */
static void test_resume_interrupted_commit(void **state)
{
    (void)state;
    struct world w;
    struct stat status;
    struct chunk c = chunk_make(1, BIG);
    world_make(&w);
    struct path file = chunk_path(&w, &c, "staging");
    must(stage(w.s, &c, NOW, test_error()));
    assert_int_equal(chmod(file.text, 0400), 0);
    world_reopen(&w);
    assert_int_equal(stat(file.text, &status), 0);
    assert_int_equal(status.st_mode & 0777, 0600);
    must(dsdn_chunks_commit(w.s, c.id, 1, NOW, NULL, test_error()));
    must(read_back(w.s, &c, test_error()));
    free(c.bytes);
    world_free(&w);
}

/* Folders that somebody took away are made when the store is opened. */
static void test_folders(void **state)
{
    (void)state;
    struct world w;
    static const char *const names[] = {"objects/00", "objects/ff", "trash"};
    world_make(&w);
    for (size_t i = 0; i < 3; i++) assert_int_equal(rmdir(sub(&w.dir, names[i]).text), 0);
    world_reopen(&w);
    for (size_t i = 0; i < 3; i++) assert_true(exists(sub(&w.dir, names[i])));
    world_free(&w);
}

static void test_damage(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    struct chunk c[4];
    for (unsigned i = 0; i < 4; i++) {
        c[i] = chunk_make(i, BIG);
        must(store(w.s, &c[i], NOW + i, test_error()));
    }
    flip(chunk_path(&w, &c[0], "objects"), DSDN_LEAF_BYTES + 5);
    uint8_t bytes[DSDN_LEAF_BYTES];
    size_t len;
    must(dsdn_chunks_read(w.s, c[0].id, 0, bytes, &len, test_error())); /* this leaf is right */
    assert_int_equal(dsdn_chunks_read(w.s, c[0].id, 1, bytes, &len, NULL), DSDN_E_CHECKSUM);
    assert_int_equal(w.lost_cnt, 1);
    assert_memory_equal(w.lost, c[0].id, 32);
    assert_non_null(strstr(w.why, "bad/"));
    assert_true(exists(chunk_path(&w, &c[0], "bad")));
    assert_int_equal(place_of(w.s, &c[0]), DSDN_CHUNK_ABSENT);
    check_usage(&w);
    for (uint32_t leaf = 0; leaf < 3; leaf++) /* the other leaves may be the last good ones anywhere */
        assert_int_equal(dsdn_chunks_trash_read(w.s, c[0].id, leaf, bytes, &len, NULL), leaf == 1 ? DSDN_E_NOT_FOUND : 0);
    must(store(w.s, &c[0], NOW + 9, test_error())); /* fetched anew */
    must(read_back(w.s, &c[0], test_error()));

    flip(chunk_path(&w, &c[1], "objects"), BIG - 1);
    chmod(chunk_path(&w, &c[2], "objects").text, 0600);
    assert_int_equal(truncate(chunk_path(&w, &c[2], "objects").text, 100), 0);
    unlink(chunk_path(&w, &c[3], "objects").text);
    struct dsdn_chunks_scrubbed scrubbed;
    must(dsdn_chunks_scrub(w.s, NOW + DAY, UINT64_MAX, &scrubbed, test_error()));
    assert_int_equal(scrubbed.cnt, 1);
    assert_int_equal(scrubbed.lost_cnt, 3);
    assert_int_equal(w.lost_cnt, 4);
    must(dsdn_chunks_scrub(w.s, NOW + DAY, UINT64_MAX, &scrubbed, test_error()));
    assert_int_equal(scrubbed.cnt, 0); /* each once */
    struct dsdn_chunks_usage usage;
    must(dsdn_chunks_usage(w.s, &usage, test_error()));
    assert_int_equal(usage.stored_cnt, 1);
    assert_int_equal(usage.bad_cnt, 3);
    assert_int_equal(usage.oldest_check_ms, NOW + DAY);

    /* A disk that is gone is no damage: nobody is told that every chunk is lost. */
    struct path id = sub(&w.dir, "store.id"), away = sub(&w.dir, "store.away");
    struct path file = chunk_path(&w, &c[0], "objects"), hidden = sub(&w.dir, "hidden");
    rename(id.text, away.text);
    rename(file.text, hidden.text);
    assert_int_equal(read_back(w.s, &c[0], NULL), DSDN_E_IO);
    assert_int_equal(w.lost_cnt, 4);
    rename(hidden.text, file.text);
    rename(away.text, id.text);
    must(read_back(w.s, &c[0], test_error()));
    for (unsigned i = 0; i < 4; i++) free(c[i].bytes);
    world_free(&w);
}

static void test_damage_outside_the_store_is_never_served(void **state)
{
    static uint8_t bytes[DSDN_LEAF_BYTES];
    struct chunk c = chunk_make(1, BIG);
    uint8_t leaves[DSDN_LEAVES_MAX][32];
    uint32_t cnt, size;
    struct world w;
    size_t len;
    (void)state;
    world_make(&w);
    must(stage(w.s, &c, NOW, test_error()));
    must(leaves_in(w.s, c.id, leaves, &cnt, NULL, test_error()));
    assert_int_equal(cnt, 3);
    assert_memory_equal(leaves, c.leaves, 96);
    flip(chunk_path(&w, &c, "staging"), DSDN_LEAF_BYTES);
    for (uint32_t i = 0; i < 4; i++) assert_int_equal(dsdn_chunks_read(w.s, c.id, i, bytes, &len, NULL), i % 2 ? DSDN_E_NOT_FOUND : DSDN_OK);
    flip(chunk_path(&w, &c, "staging"), DSDN_LEAF_BYTES);

    must(dsdn_chunks_commit(w.s, c.id, 1, NOW, NULL, test_error()));
    flip(chunk_path(&w, &c, "objects"), DSDN_LEAF_BYTES);
    must(dsdn_chunks_drop(w.s, c.id, DSDN_DROP_TRASH, NOW, test_error()));
    must(leaves_in(w.s, c.id, leaves, &cnt, &size, test_error()));
    assert_true(cnt == 3 && size == BIG);
    assert_memory_equal(leaves, c.leaves, 96);
    for (uint32_t i = 0; i < 4; i++) assert_int_equal(dsdn_chunks_trash_read(w.s, c.id, i, bytes, &len, NULL), i % 2 ? DSDN_E_NOT_FOUND : DSDN_OK);
    assert_int_equal(len, 777);
    assert_int_equal(w.lost_cnt, 0);
    free(c.bytes);
    world_free(&w);
}

static void test_a_file_that_grew_is_damaged(void **state)
{
    struct chunk c = chunk_make(1, SMALL);
    struct world w;
    (void)state;
    world_make(&w);
    must(store(w.s, &c, NOW, test_error()));
    assert_int_equal(chmod(chunk_path(&w, &c, "objects").text, 0600), 0);
    assert_int_equal(truncate(chunk_path(&w, &c, "objects").text, SMALL + 1), 0);
    assert_int_equal(read_back(w.s, &c, NULL), DSDN_E_CHECKSUM);
    assert_int_equal(w.lost_cnt, 1);
    free(c.bytes);
    world_free(&w);
}

static void test_scrub_pace(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    struct chunk c[30];
    for (unsigned i = 0; i < 30; i++) {
        c[i] = chunk_make(i, 10000);
        must(store(w.s, &c[i], NOW, test_error()));
    }
    struct dsdn_chunks_scrubbed scrubbed;
    uint64_t cnt = 0, now = NOW;
    for (unsigned hour = 0; hour < 30 * 24; hour++) {
        now += HOUR;
        must(dsdn_chunks_scrub(w.s, now, dsdn_chunks_scrub_budget(w.s, HOUR), &scrubbed, test_error()));
        assert_true(scrubbed.cnt <= 1); /* evenly */
        cnt += scrubbed.cnt;
    }
    assert_int_equal(cnt, 30);
    struct dsdn_chunks_usage usage;
    must(dsdn_chunks_usage(w.s, &usage, test_error()));
    assert_true(usage.oldest_check_ms > NOW);
    for (unsigned i = 0; i < 30; i++) free(c[i].bytes);
    world_free(&w);
}

static void test_trash(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    struct chunk c[3];
    enum dsdn_chunk_place place;
    struct dsdn_chunks_expired expired;
    for (unsigned i = 0; i < 3; i++) {
        c[i] = chunk_make(i, SMALL);
        must(store(w.s, &c[i], NOW, test_error()));
        must(dsdn_chunks_drop(w.s, c[i].id, DSDN_DROP_TRASH, NOW + i * DAY, test_error()));
        assert_int_equal(place_of(w.s, &c[i]), DSDN_CHUNK_ABSENT);
    }
    check_usage(&w);
    must(dsdn_chunks_reserve(w.s, c[0].id, SMALL, c[0].root, NOW, &place, test_error()));
    assert_int_equal(place, DSDN_CHUNK_STORED); /* taken back: no byte is sent */
    must(read_back(w.s, &c[0], test_error()));
    must(dsdn_chunks_drop(w.s, c[0].id, DSDN_DROP_TRASH, NOW, test_error()));
    must(dsdn_chunks_expire(w.s, NOW + 7 * DAY - 1, &expired, test_error()));
    assert_int_equal(expired.trash_cnt, 0);
    must(dsdn_chunks_expire(w.s, NOW + 7 * DAY, &expired, test_error()));
    assert_int_equal(expired.trash_cnt, 1);
    check_usage(&w);
    must(dsdn_chunks_drop(w.s, c[1].id, DSDN_DROP_PURGE, NOW,
                          test_error())); /* the user's wish reaches the trash */
    assert_int_equal(count_files(&w, "trash").cnt, 1);
    check_usage(&w);
    for (unsigned i = 0; i < 3; i++) free(c[i].bytes);
    world_free(&w);
}

static bool is_other_than(void *chunk, const uint8_t id[32])
{
    return memcmp(chunk, id, 32) != 0;
}

static void test_kept_trash(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    dsdn_chunks_close(w.s);
    w.options.keeps_trash = true;
    world_open(&w);
    struct chunk c[3];
    struct dsdn_chunks_usage usage;
    uint8_t bytes[DSDN_LEAF_BYTES];
    size_t len;
    for (unsigned i = 0; i < 3; i++) {
        c[i] = chunk_make(i, SMALL);
        must(store(w.s, &c[i], NOW, test_error()));
        must(dsdn_chunks_drop(w.s, c[i].id, DSDN_DROP_TRASH, NOW + i * DAY, test_error()));
    }
    must(dsdn_chunks_empty_trash(w.s, NOW + 7 * DAY, is_other_than, c[1].id, test_error()));
    must(dsdn_chunks_expire(w.s, NOW + 100 * DAY, NULL, test_error()));
    assert_int_equal(count_files(&w, "trash").cnt, 3);
    must(dsdn_chunks_empty_trash(w.s, NOW + 100 * DAY, is_other_than, c[1].id, test_error()));
    assert_int_equal(dsdn_chunks_trash_read(w.s, c[1].id, 0, bytes, &len, NULL), DSDN_E_NOT_FOUND);

    must(dsdn_chunks_usage(w.s, &usage, test_error()));
    dsdn_chunks_set_quota(w.s, usage.reserve_bytes + usage.trash_bytes + 1); /* nearly full: the oldest goes */
    must(dsdn_chunks_expire(w.s, NOW + 100 * DAY, NULL, test_error()));
    assert_int_equal(dsdn_chunks_trash_read(w.s, c[0].id, 0, bytes, &len, NULL), DSDN_E_NOT_FOUND);
    must(dsdn_chunks_trash_read(w.s, c[2].id, 0, bytes, &len, test_error()));
    assert_int_equal(len, SMALL);
    assert_memory_equal(bytes, c[2].bytes, SMALL);
    check_usage(&w);
    for (unsigned i = 0; i < 3; i++) free(c[i].bytes);
    world_free(&w);
}

/* What may never come takes room as it comes; once it is wanted it has all of its room. */
static void test_expected(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    dsdn_chunks_close(w.s);
    struct dsdn_chunks_disk disk = disk_of(&w);
    struct dsdn_chunks_usage usage;
    enum dsdn_chunk_place place;
    w.options.disk = &disk;
    world_open(&w);
    struct chunk c = chunk_make(1, BIG);
    w.space.free_bytes = w.options.floor_bytes + DSDN_LEAF_BYTES;
    must(dsdn_chunks_expect(w.s, c.id, BIG, c.root, NOW, &place, test_error()));
    must(dsdn_chunks_give_leaves(w.s, c.id, c.leaves[0], c.leaf_cnt, test_error()));
    must(dsdn_chunks_usage(w.s, &usage, test_error()));
    assert_int_equal(usage.staged_bytes, 0);
    assert_int_equal(usage.room_bytes, DSDN_LEAF_BYTES);
    must(put_leaf(w.s, &c, 1, test_error()));
    w.space.free_bytes -= DSDN_LEAF_BYTES;
    assert_int_equal(put_leaf(w.s, &c, 0, NULL), DSDN_E_NO_SPACE);
    world_reopen(&w);
    must(dsdn_chunks_usage(w.s, &usage, test_error()));
    assert_int_equal(usage.staged_bytes, DSDN_LEAF_BYTES);
    assert_int_equal(dsdn_chunks_reserve(w.s, c.id, BIG, c.root, NOW, &place, NULL), DSDN_E_NO_SPACE);
    w.space.free_bytes += BIG - DSDN_LEAF_BYTES;
    w.allocate = ENOSPC;
    assert_int_equal(dsdn_chunks_reserve(w.s, c.id, BIG, c.root, NOW, &place, NULL), DSDN_E_NO_SPACE);
    must(dsdn_chunks_usage(w.s, &usage, test_error()));
    assert_true(usage.staged_bytes == DSDN_LEAF_BYTES && usage.room_bytes == BIG - DSDN_LEAF_BYTES);
    w.allocate = 0;
    must(dsdn_chunks_reserve(w.s, c.id, BIG, c.root, NOW, &place, test_error()));
    must(dsdn_chunks_usage(w.s, &usage, test_error()));
    assert_int_equal(usage.staged_bytes, BIG);
    must(put_leaf(w.s, &c, 0, test_error()));
    must(put_leaf(w.s, &c, 2, test_error()));
    must(dsdn_chunks_commit(w.s, c.id, 1, NOW, NULL, test_error()));
    must(read_back(w.s, &c, test_error()));
    must(dsdn_chunks_usage(w.s, &usage, test_error()));
    assert_int_equal(usage.staged_bytes, 0);
    free(c.bytes);
    world_free(&w);
}

static bool is_large(void *self, const uint8_t chunk[32])
{
    return dsdn_equal32(chunk, ((const struct chunk *)self)->id);
}

/* A log that names a tenth less than before is looked into; crumbs that somebody scattered do not look like
 * it. */
static void test_crumbs(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    struct chunk c[3] = {chunk_make(0, BIG), chunk_make(1, SMALL), chunk_make(2, SMALL)};
    struct dsdn_chunk_entry entries[3];
    struct dsdn_chunks_orphans orphans;
    for (int i = 0; i < 3; i++) must(store(w.s, &c[i], NOW, test_error()));
    must(dsdn_chunks_orphans(w.s, NOW + DAY, is_large, &c[0], entries, 3, &orphans, test_error()));
    assert_int_equal(orphans.cnt, 2);
    assert_false(orphans.too_many);
    must(dsdn_chunks_orphans(w.s, NOW + DAY, is_large, &c[1], entries, 3, &orphans, test_error()));
    assert_true(orphans.too_many);
    for (int i = 0; i < 3; i++) free(c[i].bytes);
    world_free(&w);
}

static void test_full(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    dsdn_chunks_close(w.s);
    struct dsdn_chunks_disk disk = disk_of(&w);
    struct dsdn_error error = DSDN_ERROR_INIT;
    enum dsdn_chunk_place place;
    w.options.disk = &disk;
    world_open(&w);
    struct chunk c = chunk_make(1, BIG), small = chunk_make(2, SMALL), old = chunk_make(3, BIG);

    w.space.free_bytes = w.options.floor_bytes + BIG - 1;
    assert_int_equal(dsdn_chunks_reserve(w.s, c.id, BIG, c.root, NOW, &place, &error), DSDN_E_NO_SPACE);
    assert_non_null(strstr(error.message, "stay free"));
    w.space.free_bytes++;
    w.space.free_inodes = 20000;
    assert_int_equal(dsdn_chunks_reserve(w.s, c.id, BIG, c.root, NOW, &place, &error), DSDN_E_NO_SPACE);
    assert_non_null(strstr(error.message, "inodes"));
    w.space.free_inodes = 900000;
    w.allocate = ENOSPC; /* the disk knows better */
    assert_int_equal(dsdn_chunks_reserve(w.s, c.id, BIG, c.root, NOW, &place, NULL), DSDN_E_NO_SPACE);
    assert_int_equal(count_files(&w, "staging").cnt, 0);
    w.allocate = 0;
    must(store(w.s, &c, NOW, test_error())); /* nothing was remembered */

    struct dsdn_chunks_usage usage;
    w.space.free_bytes = 1 << 29;
    must(dsdn_chunks_usage(w.s, &usage, test_error()));
    dsdn_chunks_set_quota(w.s, usage.stored_bytes + usage.reserve_bytes + BIG);
    must(store(w.s, &old, NOW, test_error()));
    assert_int_equal(stage(w.s, &small, NOW, &error), DSDN_E_NO_SPACE);
    assert_non_null(strstr(error.message, "quota"));
    must(read_back(w.s, &c, test_error()));
    must(dsdn_chunks_drop(w.s, old.id, DSDN_DROP_TRASH, NOW, test_error()));
    assert_int_equal(stage(w.s, &small, NOW, NULL), DSDN_E_NO_SPACE); /* trash takes room ... */
    must(dsdn_chunks_expire(w.s, NOW, NULL, test_error()));           /* ... until somebody needs it */
    must(store(w.s, &small, NOW, test_error()));

    /* Removing needs room in the index: the reserve gives it, and comes back. */
    assert_true(exists(sub(&w.dir, "reserve")));
    full_commits = 1;
    must(dsdn_chunks_drop(w.s, small.id, DSDN_DROP_PURGE, NOW, test_error()));
    assert_int_equal(full_commits, 0);
    assert_false(exists(sub(&w.dir, "reserve")));
    must(dsdn_chunks_expire(w.s, NOW, NULL, test_error()));
    assert_true(exists(sub(&w.dir, "reserve")));

    /* It is not for those who bring more.  Their commit can be repeated. */
    must(stage(w.s, &small, NOW, test_error()));
    full_commits = 1;
    assert_int_equal(dsdn_chunks_commit(w.s, small.id, 1, NOW, NULL, NULL), DSDN_E_NO_SPACE);
    assert_true(exists(sub(&w.dir, "reserve")));
    assert_int_equal(place_of(w.s, &small), DSDN_CHUNK_STAGED);
    must(dsdn_chunks_commit(w.s, small.id, 1, NOW, NULL, test_error()));
    must(read_back(w.s, &small, test_error()));
    w.space.free_bytes = 0; /* opening needs no room */
    world_reopen(&w);
    must(read_back(w.s, &c, test_error()));
    check_usage(&w);
    free(c.bytes);
    free(small.bytes);
    free(old.bytes);
    world_free(&w);
}

/* Whatever happens to the index, the chunks are there, and the counters are right. */
static void test_index(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    struct path data = sub(&w.dir, "index.lmdb/data.mdb");
    struct chunk c[40];
    uint64_t seed = 5;
    for (unsigned i = 0; i < 40; i++) {
        c[i] = chunk_make(i, i % 8 ? SMALL : BIG);
        must(store(w.s, &c[i], NOW, test_error()));
    }
    must(dsdn_chunks_drop(w.s, c[39].id, DSDN_DROP_TRASH, NOW, test_error()));
    for (unsigned round = 0; round < 40; round++) {
        struct stat is;
        dsdn_chunks_close(w.s);
        assert_int_equal(stat(data.text, &is), 0);
        if (round == 0)
            unlink(data.text);
        else if (round == 1)
            assert_int_equal(truncate(data.text, is.st_size / 2), 0);
        else if (round == 2)
            spew(sub(&w.dir, "rebuild").text, NULL, 0); /* it was being made again, and is not whole */
        else
            flip(data, (off_t)(test_random(&seed) % (uint64_t)is.st_size));
        world_open(&w);
        if (round < 3) assert_true(w.report.index_rebuilt && w.report.index_reason[0]);
        assert_false(exists(sub(&w.dir, "rebuild")));
        for (unsigned i = 0; i < 39; i++) must(read_back(w.s, &c[i], test_error()));
        must(dsdn_chunks_scrub(w.s, NOW + round * DAY, UINT64_MAX, NULL, test_error()));
        check_usage(&w);
    }
    assert_int_equal(w.lost_cnt, 0);
    for (unsigned i = 0; i < 40; i++) free(c[i].bytes);
    world_free(&w);
}

static bool is_even(void *self, const uint8_t chunk[32])
{
    ++*(unsigned *)self;
    return chunk[31] % 2 == 0;
}

static void test_many(void **state)
{
    (void)state;
    enum { CNT = 1000 };
    struct world w;
    world_make(&w);
    uint8_t(*ids)[32] = malloc(CNT * sizeof *ids);
    int *code = malloc(CNT * sizeof *code);
    unsigned odd = 0, asked = 0;
    assert_true(ids && code);
    for (unsigned i = 0; i < CNT; i++) {
        struct chunk c = chunk_make(i, 100);
        if (i != 500) must(stage(w.s, &c, NOW, test_error()));
        memcpy(ids[i], i == 501 ? ids[499] : c.id, 32); /* one not staged, one named twice */
        if (i != 500 && i != 501) odd += c.id[31] % 2;
        free(c.bytes);
    }
    assert_int_equal(dsdn_chunks_commit(w.s, ids[0], CNT, NOW, code, NULL), DSDN_E_NOT_FOUND);
    for (unsigned i = 0; i < CNT; i++) assert_int_equal(code[i], i == 500 ? DSDN_E_NOT_FOUND : 0);
    check_usage(&w);
    struct dsdn_chunk_entry entries[300];
    uint32_t cnt, all = 0;
    uint8_t last[32] = {0};
    for (must(dsdn_chunks_next(w.s, NULL, entries, 300, &cnt, test_error())); cnt;
         must(dsdn_chunks_next(w.s, last, entries, 300, &cnt, test_error())))
        for (uint32_t i = 0; i < cnt; i++, all++) {
            assert_true(memcmp(last, entries[i].chunk, 32) < 0);
            memcpy(last, entries[i].chunk, 32);
            assert_int_equal(entries[i].size, 100);
        }
    assert_int_equal(all, CNT - 2);
    struct dsdn_chunks_orphans orphans;
    must(dsdn_chunks_orphans(w.s, NOW + DAY - 1, is_even, &asked, entries, 300, &orphans, test_error()));
    assert_int_equal(orphans.cnt + asked, 0); /* too young */
    must(dsdn_chunks_orphans(w.s, NOW + DAY, is_even, &asked, entries, 300, &orphans, test_error()));
    assert_int_equal(orphans.cnt, odd);
    assert_int_equal(orphans.stored_cnt, CNT - 2);
    assert_true(orphans.too_many);
    /* Without an index nobody knows how old they are: their time begins anew. */
    dsdn_chunks_close(w.s);
    unlink(sub(&w.dir, "index.lmdb/data.mdb").text);
    world_open(&w);
    must(dsdn_chunks_orphans(w.s, NOW + 9 * DAY, is_even, &asked, entries, 300, &orphans, test_error()));
    assert_int_equal(orphans.cnt, 0);
    must(dsdn_chunks_scrub(w.s, NOW + 9 * DAY, UINT64_MAX, NULL, test_error()));
    must(dsdn_chunks_orphans(w.s, NOW + 10 * DAY, is_even, &asked, entries, 300, &orphans, test_error()));
    assert_int_equal(orphans.cnt, odd);
    free(ids);
    free(code);
    world_free(&w);
}

/* Threads that all bring the same chunks, and read and drop them too. */
struct worker {
    struct world *w;
    struct chunk *chunks;
    uint64_t seed;
    int failed;
};

static void *work(void *self)
{
    struct worker *k = self;
    uint8_t *bytes = malloc(DSDN_LEAF_BYTES);
    for (unsigned i = 0; i < 150 && !k->failed; i++) {
        const struct chunk *c = &k->chunks[test_random(&k->seed) % 6];
        struct dsdn_chunks *s = k->w->s;
        uint64_t what = test_random(&k->seed) % 8;
        size_t len;
        int rc;
        if (what == 0)
            rc = dsdn_chunks_drop(s, c->id, test_random(&k->seed) % 2 ? DSDN_DROP_PURGE : DSDN_DROP_TRASH,
                                  NOW, NULL);
        else if (what == 1)
            rc = dsdn_chunks_scrub(s, NOW + i, BIG, NULL, NULL);
        else if (what < 4)
            rc = dsdn_chunks_read(s, c->id, 0, bytes, &len, NULL);
        else
            rc = store(s, c, NOW, NULL);
        /* another thread may have dropped it, or begun it anew, in between */
        if (rc && rc != DSDN_E_NOT_FOUND && rc != DSDN_E_INCOMPLETE && rc != DSDN_E_USAGE && rc != DSDN_E_AGAIN)
            k->failed = rc;
    }
    free(bytes);
    return NULL;
}

/* A purge has found nothing staged; then the chunk comes and gets its name, and the purge goes on. */
static struct {
    struct world w;
    struct chunk c;
    pthread_t bringer;
    sem_t named, purged;
    int step, code;
} race;

static void *bring(void *self)
{
    race.code = store(race.w.s, &race.c, NOW, NULL);
    return self;
}

static int sync_in_race(void *self, const char *path)
{
    if (race.step == 1) {
        race.step = 2;
        if (pthread_create(&race.bringer, NULL, bring, NULL) == 0) sem_wait(&race.named);
    } else if (race.step == 2 && exists(chunk_path(&race.w, &race.c, "objects"))) {
        race.step = 3;
        sem_post(&race.named);
        sem_wait(&race.purged);
    }
    return dsdn_io_system.sync_dir(self, path);
}

static void test_purge_during_commit(void **state)
{
    (void)state;
    struct dsdn_io io = dsdn_io_system;
    io.sync_dir = sync_in_race;
    sem_init(&race.named, 0, 0);
    sem_init(&race.purged, 0, 0);
    world_make(&race.w);
    race.w.options.io = &io;
    world_reopen(&race.w);
    race.c = chunk_make(1, SMALL);
    race.step = 1;
    must(dsdn_chunks_drop(race.w.s, race.c.id, DSDN_DROP_PURGE, NOW, test_error()));
    sem_post(&race.purged);
    pthread_join(race.bringer, NULL);
    assert_int_equal(race.code, DSDN_E_NOT_FOUND);
    assert_int_equal(place_of(race.w.s, &race.c), DSDN_CHUNK_ABSENT);
    must(store(race.w.s, &race.c, NOW, test_error()));
    must(read_back(race.w.s, &race.c, test_error()));
    assert_int_equal(race.w.lost_cnt, 0);
    check_usage(&race.w);
    free(race.c.bytes);
    world_free(&race.w);
}

static void test_threads(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    struct chunk chunks[6];
    struct worker workers[4];
    pthread_t threads[4];
    for (unsigned i = 0; i < 6; i++) chunks[i] = chunk_make(i, i % 2 ? BIG : SMALL);
    for (unsigned i = 0; i < 4; i++) {
        workers[i] = (struct worker){&w, chunks, i + 1, 0};
        assert_int_equal(pthread_create(&threads[i], NULL, work, &workers[i]), 0);
    }
    for (unsigned i = 0; i < 4; i++) {
        pthread_join(threads[i], NULL);
        assert_int_equal(workers[i].failed, 0);
    }
    assert_int_equal(w.lost_cnt, 0);
    check_usage(&w);
    for (unsigned i = 0; i < 6; i++) {
        must(store(w.s, &chunks[i], NOW, test_error()));
        must(read_back(w.s, &chunks[i], test_error()));
        free(chunks[i].bytes);
    }
    assert_int_equal(count_files(&w, "staging").cnt, 0);
    check_usage(&w);
    world_free(&w);
}

/* A chunk of one leaf has no file until its bytes come, so the disk does not count it yet. */
static void test_reserved_room_is_not_given_twice(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    struct dsdn_chunks_disk disk = disk_of(&w);
    enum dsdn_chunk_place place;
    w.options.disk = &disk;
    world_reopen(&w);
    struct chunk a = chunk_make(1, SMALL), b = chunk_make(2, SMALL);
    w.space.free_bytes = w.options.floor_bytes + 2 * SMALL - 1;
    must(dsdn_chunks_reserve(w.s, a.id, SMALL, a.root, NOW, &place, test_error()));
    assert_int_equal(dsdn_chunks_reserve(w.s, b.id, SMALL, b.root, NOW, &place, NULL), DSDN_E_NO_SPACE);
    must(dsdn_chunks_abandon(w.s, a.id, test_error()));
    must(store(w.s, &b, NOW, test_error()));
    must(store(w.s, &a, NOW, test_error()));
    free(a.bytes);
    free(b.bytes);
    world_free(&w);
}

static void test_trash_that_was_emptied_by_hand(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    struct chunk c[3];
    char day[32];
    for (unsigned i = 0; i < 3; i++) {
        c[i] = chunk_make(i, SMALL);
        must(store(w.s, &c[i], NOW, test_error()));
        must(dsdn_chunks_drop(w.s, c[i].id, DSDN_DROP_TRASH, NOW, test_error()));
    }
    snprintf(day, sizeof day, "trash/%llu", (unsigned long long)(NOW / DAY));
    const struct path folder = sub(&w.dir, day);
    assert_true(exists(folder));
    scratch_remove(&folder);
    must(dsdn_chunks_drop(w.s, c[0].id, DSDN_DROP_PURGE, NOW, test_error()));
    must(store(w.s, &c[1], NOW + DAY, test_error()));
    must(dsdn_chunks_drop(w.s, c[1].id, DSDN_DROP_TRASH, NOW + DAY, test_error()));
    must(dsdn_chunks_expire(w.s, NOW + 7 * DAY, NULL, test_error()));
    assert_int_equal(count_files(&w, "trash").cnt, 1);
    check_usage(&w);
    for (unsigned i = 0; i < 3; i++) free(c[i].bytes);
    world_free(&w);
}

static void test_interrupted_move_to_a_day_that_is_gone(void **state)
{
    (void)state;
    struct world w;
    world_make(&w);
    struct chunk c = chunk_make(1, SMALL);
    char day[32];
    snprintf(day, sizeof day, "trash/%llu", (unsigned long long)(NOW / DAY));
    must(store(w.s, &c, NOW, test_error()));
    must(dsdn_chunks_drop(w.s, c.id, DSDN_DROP_TRASH, NOW, test_error()));
    dsdn_chunks_close(w.s);
    assert_int_equal(rename(chunk_path(&w, &c, day).text, chunk_path(&w, &c, "objects").text), 0);
    assert_int_equal(rmdir(sub(&w.dir, day).text), 0);
    assert_int_equal(unlink(sub(&w.dir, "closed").text), 0);
    world_open(&w);
    for (unsigned folder = 0; folder <= c.id[0]; folder++) must(dsdn_chunks_scrub(w.s, NOW, 0, NULL, test_error()));
    assert_true(exists(chunk_path(&w, &c, day)));
    check_usage(&w);
    free(c.bytes);
    world_free(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_life),     cmocka_unit_test(test_false_root),
        cmocka_unit_test(test_identity), cmocka_unit_test(test_resume),
        cmocka_unit_test(test_folders),  cmocka_unit_test(test_damage),   cmocka_unit_test(test_scrub_pace),
        cmocka_unit_test(test_trash),
        cmocka_unit_test(test_kept_trash),    cmocka_unit_test(test_full),
        cmocka_unit_test(test_expected), cmocka_unit_test(test_crumbs),
        cmocka_unit_test(test_index),    cmocka_unit_test(test_many),
        cmocka_unit_test(test_threads),
        cmocka_unit_test(test_damage_outside_the_store_is_never_served),
        cmocka_unit_test(test_a_file_that_grew_is_damaged),
        cmocka_unit_test(test_purge_during_commit),
        cmocka_unit_test(test_resume_interrupted_commit),
        cmocka_unit_test(test_reserved_room_is_not_given_twice),
        cmocka_unit_test(test_trash_that_was_emptied_by_hand),
        cmocka_unit_test(test_interrupted_move_to_a_day_that_is_gone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
