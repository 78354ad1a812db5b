/* Rows of the index that have a good checksum but a wrong shape, and a map that grows. */
#include "log/store/index/index_rows.h"
#include "tests/support/store_util.h"

#include <sys/wait.h>

static const uint8_t zeros[DSDN_EVIDENCE_BYTES_MAX];
static struct path dir;
static struct dsdn_index *rows;

static int reopen(bool write)
{
    if (rows) must(dsdn_index_commit(rows, test_error()));
    dsdn_index_close(rows);
    return dsdn_index_open(dir.text, test_genesis_hash, write, &rows, NULL);
}

static int begin(void **unused)
{
    (void)unused;
    dir = scratch_make();
    rows = NULL;
    return reopen(true);
}

static int end(void **unused)
{
    (void)unused;
    dsdn_index_close(rows);
    scratch_remove(&dir);
    return 0;
}

static void put(struct key key, const void *value, size_t len)
{
    must(dsdn_rows_put(rows, &key, NULL, 0, value, len, test_error()));
}

static void rows_of_a_wrong_shape_are_refused(void **unused)
{
    struct dsdn_position position;
    struct dsdn_checkpoint_row checkpoint;
    enum dsdn_finality level;
    size_t cnt;
    uint64_t found;
    (void)unused;
    put(sequence_key(POSITION, 1), zeros, 63);
    assert_int_equal(dsdn_index_position(rows, 1, &position, NULL), DSDN_E_CHECKSUM);
    put(sequence_key(FINALITY, 1), &(uint8_t){DSDN_FINALITY_SETTLED + 1}, 1);
    assert_int_equal(dsdn_index_finality(rows, 1, &level, NULL), DSDN_E_MALFORMED);
    assert_int_equal(level, DSDN_FINALITY_NONE);
    assert_int_equal(dsdn_index_finality_end(rows, DSDN_FINALITY_SETTLED, 1, 2, &found, NULL),
                     DSDN_E_MALFORMED);
    for (size_t len = 21; len <= 23; len++) {
        struct key key = sequence_key(REFERENCE, len);
        key.len = len;
        put(key, zeros, 32);
        assert_int_equal(dsdn_index_references(rows, len, NULL, 0, &cnt, NULL),
                         len == 22 ? DSDN_OK : DSDN_E_MALFORMED);
    }
    for (size_t over = 0; over < 2; over++) {
        put(sequence_key(CHECKPOINT, 1), zeros, 73 + DSDN_CHECKPOINT_FILE_MAX + over);
        assert_int_equal(dsdn_index_checkpoint_at_or_below(rows, 1, &checkpoint, NULL),
                         over ? DSDN_E_MALFORMED : DSDN_OK);
    }
}

static void a_position_without_its_hash_can_be_cut(void **unused)
{
    struct dsdn_position position;
    (void)unused;
    put(sequence_key(POSITION, 1), zeros, 64);
    must(dsdn_index_cut(rows, 1, test_error()));
    assert_int_equal(dsdn_index_position(rows, 1, &position, NULL), DSDN_E_NOT_FOUND);
}

static void the_shortest_and_the_longest_evidence_are_kept_once(void **unused)
{
    (void)unused;
    for (int i = 0; i < 4; i++)
        must(dsdn_index_put_evidence(rows, 1, 1, i % 2 ? zeros : NULL, i % 2 ? sizeof zeros : 0,
                                     test_error()));
    assert_int_equal(dsdn_index_pending(rows), 2);
}

static void an_index_needs_a_head_of_format_1(void **unused)
{
    (void)unused;
    for (uint8_t format = 0; format <= 2; format += 2) {
        put(table_key(META), (uint8_t[36]){format}, 36);
        assert_int_equal(reopen(true), DSDN_E_FORMAT);
        must(dsdn_index_drop(dir.text, test_error()));
        must(reopen(true));
    }
    put(sequence_key(FINALITY, 1), zeros, 1);
    assert_int_equal(mdb_del(rows->writer, rows->dbi, &(MDB_val){1, &(uint8_t){META}}, NULL), 0);
    assert_int_equal(reopen(true), DSDN_E_MALFORMED);
    assert_int_equal(reopen(false), DSDN_E_NOT_FOUND);
}

static void a_directory_that_cannot_be_made_or_emptied_is_reported(void **unused)
{
    struct dsdn_index *other;
    (void)unused;
    assert_int_not_equal(
        dsdn_index_open(sub(&dir, "a/b").text, test_genesis_hash, true, &other, test_error()), DSDN_OK);
    assert_non_null(strstr(test_error()->message, "cannot create the directory"));
    assert_int_not_equal(dsdn_index_drop(sub(&dir, "data.mdb").text, NULL), DSDN_OK);
}

enum { SMALL_MAP = 1 << 20, ROWS = 200, ROW_LEN = 8000 };

static int outgrow_the_map(void)
{
    static const uint8_t value[ROW_LEN];
    struct dsdn_index *writer;
    int rc = dsdn_index_open(dir.text, test_genesis_hash, true, &writer, NULL);
    if (!rc) rc = mdb_env_set_mapsize(writer->env, SMALL_MAP);
    for (uint64_t i = 1; !rc && i <= ROWS; i++) {
        const struct key key = sequence_key(POSITION, i);
        rc = dsdn_rows_put(writer, &key, value, sizeof value, NULL, 0, NULL);
        if (!rc && i % 20 == 0) rc = dsdn_index_commit(writer, NULL);
    }
    dsdn_index_close(writer);
    return rc;
}

static void the_map_grows_for_the_writer_and_for_a_reader_in_another_process(void **unused)
{
    struct dsdn_position position;
    int status;
    (void)unused;
    must(reopen(false));
    assert_int_equal(mdb_env_set_mapsize(rows->env, SMALL_MAP), 0);
    pid_t child = fork();
    if (!child) _exit(outgrow_the_map() != DSDN_OK);
    assert_true(waitpid(child, &status, 0) == child && status == 0);
    must(dsdn_index_position(rows, ROWS, &position, test_error()));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(rows_of_a_wrong_shape_are_refused),
        TEST(a_position_without_its_hash_can_be_cut),
        TEST(the_shortest_and_the_longest_evidence_are_kept_once),
        TEST(an_index_needs_a_head_of_format_1),
        TEST(a_directory_that_cannot_be_made_or_emptied_is_reported),
        TEST(the_map_grows_for_the_writer_and_for_a_reader_in_another_process),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
