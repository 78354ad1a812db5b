/* link: --wrap=mdb_env_open --wrap=mdb_env_sync --wrap=mdb_put --wrap=mdb_del --wrap=mdb_cursor_del
 * --wrap=mdb_txn_commit */
/* What the index asks of LMDB: a sync where one is promised, and nothing more behind a write that failed. */
#include "tests/support/fail_call.h"
#include "tests/support/store_util.h"

#include "log/store/index/index_rows.h"
#include "log/store/store_private.h"
#include "log/trim.h"

#include <errno.h>
#include <lmdb.h>

static int open_result;
static bool unsynced; /* something was committed since the last sync */

INSTEAD(int, mdb_env_open, (MDB_env * env, const char *path, unsigned flags, mdb_mode_t mode))
{
    assert_false(flags & (MDB_NOSYNC | MDB_MAPASYNC | MDB_NOLOCK)); /* a power loss leaves no half commit */
    return open_result ? open_result : __real_mdb_env_open(env, path, flags, mode);
}

INSTEAD(int, mdb_env_sync, (MDB_env * env, int force))
{
    if (call_fails("sync", NULL)) return EIO;
    unsynced = unsynced && !force;
    return __real_mdb_env_sync(env, force);
}

INSTEAD(int, mdb_put, (MDB_txn * txn, MDB_dbi dbi, MDB_val *key, MDB_val *value, unsigned flags))
{
    return call_fails("put", NULL) ? EIO : __real_mdb_put(txn, dbi, key, value, flags);
}

INSTEAD(int, mdb_del, (MDB_txn * txn, MDB_dbi dbi, MDB_val *key, MDB_val *value))
{
    return call_fails("del", NULL) ? EIO : __real_mdb_del(txn, dbi, key, value);
}

INSTEAD(int, mdb_cursor_del, (MDB_cursor * cursor, unsigned flags))
{
    return call_fails("del", NULL) ? EIO : __real_mdb_cursor_del(cursor, flags);
}

INSTEAD(int, mdb_txn_commit, (MDB_txn * txn))
{
    unsynced = true;
    if (!call_fails("commit", NULL)) return __real_mdb_txn_commit(txn);
    mdb_txn_abort(txn);
    return EIO;
}

/* Rows of every kind for two batches, of which the second is cut. */
static int write_rows(struct dsdn_index *index)
{
    int rc = DSDN_OK;
    for (uint8_t i = 0; !rc && i < 2; i++) {
        rc = dsdn_index_put_position(index, i, &(struct dsdn_position){.hash = {i}}, NULL);
        if (!rc) rc = dsdn_index_put_reference(index, i, &(struct dsdn_da_reference){.height = 1}, NULL);
        if (!rc) rc = dsdn_index_put_finality(index, i, DSDN_FINALITY_EMERGENCY, NULL);
        if (!rc) rc = dsdn_index_put_evidence(index, i, 1, &i, 1, NULL);
        if (!rc)
            rc = dsdn_index_put_checkpoint(index, &(struct dsdn_checkpoint_row){.sequence = i, .name = "a"},
                                           NULL);
    }
    if (!rc) rc = dsdn_index_remove_checkpoint(index, 0, NULL);
    if (!rc) rc = dsdn_index_cut(index, 1, NULL);
    return rc ? rc : dsdn_index_sync(index, NULL);
}

static void every_failure(void **state)
{
    (void)state;
    for (unsigned at = 1, failed = 1; failed; at++) {
        struct path dir = scratch_make();
        struct dsdn_index *index;
        struct dsdn_position position = {.len = 1};
        fail_call(at, DSDN_E_IO);
        int rc = dsdn_index_open(dir.text, test_genesis_hash, true, &index, NULL);
        assert_true(rc || !unsynced);
        if (!rc) rc = write_rows(index);
        failed = call_failed();
        assert_int_equal(rc, failed ? DSDN_E_IO : DSDN_OK);
        assert_true(rc || !unsynced);
        bool committed = index && (!failed || strcmp(failed_name, "sync") == 0);
        if (index && !committed) { /* nothing is written behind the gap */
            assert_int_equal(dsdn_index_pending(index), 0);
            assert_int_equal(dsdn_index_put_position(index, 5, &position, NULL), DSDN_E_IO);
            assert_int_equal(dsdn_index_sync(index, NULL), DSDN_E_IO);
        }
        dsdn_index_close(index);
        must(dsdn_index_open(dir.text, test_genesis_hash, true, &index, test_error()));
        assert_int_equal(dsdn_index_position(index, 0, &position, NULL),
                         committed ? DSDN_OK : DSDN_E_NOT_FOUND);
        assert_int_equal(dsdn_index_position(index, 1, &position, NULL), DSDN_E_NOT_FOUND);
        dsdn_index_close(index);
        scratch_remove(&dir);
    }
}

static void test_a_log_closes_an_index_that_cannot_commit(void **unused)
{
    (void)unused;
    for (int trimming = 0; trimming < 2; trimming++) {
        struct path dir = scratch_make();
        struct dsdn_position position;
        log_create(&dir);
        struct dsdn_store *store = log_open(&dir, true, 0, false, NULL);
        log_fill(store, 0, 2, 0, 8);
        must(dsdn_store_split(store, test_error()));
        log_fill(store, 2, 3, 0, 8);
        must(dsdn_store_seal(store, 2, test_error()));
        must(dsdn_store_trim(store, 2, test_error()));
        fail_named("commit", DSDN_E_IO);
        if (trimming)
            dsdn_store_trim_index(store);
        else
            log_fill(store, 3, 3 + DSDN_INDEX_COMMIT_EVERY, 0, 8);
        assert_true(call_failed());
        assert_null(dsdn_store_index(store));
        must(dsdn_store_position(store, 2, &position, test_error()));
        dsdn_store_close(store);
        scratch_remove(&dir);
    }
}

static void test_errors_of_lmdb_get_their_codes_and_the_file(void **state)
{
    static const int cases[][2] = {{MDB_NOTFOUND, DSDN_E_NOT_FOUND},
                                   {MDB_CORRUPTED, DSDN_E_CHECKSUM},
                                   {MDB_PAGE_NOTFOUND, DSDN_E_CHECKSUM},
                                   {MDB_PANIC, DSDN_E_CHECKSUM},
                                   {MDB_INVALID, DSDN_E_FORMAT},
                                   {MDB_VERSION_MISMATCH, DSDN_E_FORMAT},
                                   {MDB_MAP_FULL, DSDN_E_NO_SPACE},
                                   {MDB_BAD_TXN, DSDN_E_IO},
                                   {ENOSPC, DSDN_E_NO_SPACE}};
    struct path dir = scratch_make(), file = sub(&dir, "data.mdb");
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        struct dsdn_index *index;
        open_result = cases[i][0];
        assert_int_equal(dsdn_index_open(dir.text, test_genesis_hash, true, &index, &why), cases[i][1]);
        assert_string_equal(why.file, file.text);
    }
    open_result = 0;
    scratch_remove(&dir);
}

static void test_the_map_is_four_times_the_file_and_a_drop_removes_both_files(void **state)
{
    struct path dir = scratch_make();
    char long_name[PATH_MAX] = "";
    (void)state;
    for (int i = 0; i < 3; i++) {
        struct dsdn_index *index;
        MDB_envinfo info;
        if (i) assert_int_equal(truncate(sub(&dir, "data.mdb").text, (256 << 20) + (i - 1) * 65536), 0);
        must(dsdn_index_open(dir.text, test_genesis_hash, true, &index, test_error()));
        assert_int_equal(mdb_env_info(index->env, &info), 0);
        assert_int_equal(info.me_mapsize >> 30, i < 2 ? 1 : 2);
        dsdn_index_close(index);
    }
    assert_true(!dsdn_index_drop(dir.text, NULL) && !scratch_count(dir.text));
    assert_int_equal(dsdn_index_drop(memset(long_name, 'a', PATH_MAX - strlen("/data.mdb")), NULL),
                     DSDN_E_USAGE);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_failure),
        cmocka_unit_test(test_a_log_closes_an_index_that_cannot_commit),
        cmocka_unit_test(test_errors_of_lmdb_get_their_codes_and_the_file),
        cmocka_unit_test(test_the_map_is_four_times_the_file_and_a_drop_removes_both_files),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
