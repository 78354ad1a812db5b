/* Deleting the oldest segments of a log directory, and what its readers are told. */
#include "tests/support/io_calls.h"
#include "tests/support/store_util.h"

#include "log/store/index/index_rows.h"
#include "log/trim.h"

static struct dsdn_store *store;

/* Appends two batches and closes their segment. */
static void add_segment(uint64_t first)
{
    log_fill(store, first, first + 2, 0, 0);
    must(dsdn_store_split(store, test_error()));
    must(dsdn_store_seal(store, first + 2, test_error()));
}

static void begin(void)
{
    struct dsdn_store_options options = {.io = &calls_io, .write = true};
    calls.dir = scratch_make();
    calls_begin(0);
    log_create(&calls.dir);
    must(dsdn_store_open(calls.dir.text, &options, &store, NULL, test_error()));
    add_segment(0);
}

static void end(void)
{
    dsdn_store_close(store);
    scratch_remove(&calls.dir);
}

static void test_both_slots_are_durable_before_a_file_is_removed(void **state)
{
    struct dsdn_position position;
    (void)state;
    begin();
    must(dsdn_store_position(store, 0, &position, test_error()));
    int descriptors = calls.open;
    calls_begin(0);
    must(dsdn_store_split(store, test_error())); /* the last segment is empty */
    must(dsdn_store_trim(store, 2, test_error()));
    assert_string_equal(calls.done,
                        "write durable, sync durable, write durable, sync durable, remove 000000000000.seg");
    assert_int_equal(calls.open, descriptors - 1);
    assert_int_equal(dsdn_store_position(store, 1, &position, NULL), DSDN_E_NOT_FOUND);
    end();
}

static void test_a_failed_trim_removes_nothing_and_stops_writes(void **state)
{
    (void)state;
    for (unsigned at = 1; at <= 4; at++) {
        begin();
        calls_begin(at);
        assert_int_equal(dsdn_store_trim(store, 2, test_error()), DSDN_E_IO);
        assert_int_equal(dsdn_store_trim(store, 2, test_error()), DSDN_E_IO);
        assert_int_equal(dsdn_store_split(store, test_error()), DSDN_E_IO);
        assert_int_equal(batch_append(store, 2, 0, 0, NULL), DSDN_E_IO);
        assert_int_equal(scratch_count(sub(&calls.dir, "segments").text), 2);
        end();
    }
}

static void test_the_index_is_trimmed_only_when_the_log_is_synced(void **state)
{
    struct dsdn_position position;
    (void)state;
    begin();
    must(dsdn_store_trim(store, 2, test_error()));
    must(batch_append(store, 2, 0, 0, test_error()));
    dsdn_store_trim_index(store);
    must(dsdn_index_position(dsdn_store_index(store), 1, &position, test_error()));
    must(dsdn_store_sync(store, test_error()));
    dsdn_store_trim_index(store);
    assert_int_equal(dsdn_index_position(dsdn_store_index(store), 1, &position, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(dsdn_index_pending(dsdn_store_index(store)), 0);
    end();
}

static void test_only_numbered_files_below_the_limit_are_removed(void **state)
{
    static const char *const names[] = {"0.seg",       "009.seg", "010.seg", ".seg",
                                        "1.seg.saved", "1.txt",   "a1.seg"};
    struct path dir = scratch_make();
    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) spew(sub(&dir, names[i]).text, NULL, 0);
    dsdn_store_remove_below(&dsdn_io_system, dir.text, ".seg", 10);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        assert_int_equal(access(sub(&dir, names[i]).text, F_OK), i < 2 ? -1 : 0);
    scratch_remove(&dir);
}

static void test_a_reader_whose_last_segment_is_gone(void **state)
{
    (void)state;
    for (int trimmed = 0; trimmed < 2; trimmed++) {
        struct dsdn_source *reader;
        uint64_t next;
        int code = trimmed ? DSDN_E_CHAIN : DSDN_E_NOT_FOUND;
        begin();
        must(dsdn_store_source(store, &reader, test_error()));
        must(source_check(reader, 0, 0, UINT64_MAX, 0, &next, test_error()));
        add_segment(2);
        add_segment(4);
        must(dsdn_store_trim(store, trimmed ? 4 : 2, test_error()));
        if (!trimmed) assert_int_equal(unlink(sub(&calls.dir, "segments/000000000002.seg").text), 0);
        assert_int_equal(source_check(reader, 2, 0, UINT64_MAX, 0, &next, test_error()), code);
        assert_int_equal(dsdn_source_seek(reader, 5, test_error()), code);
        assert_int_equal(strstr(test_error()->message, "before batch 4 was deleted") != NULL, trimmed);
        dsdn_source_close(reader);
        end();
    }
}

static void test_an_index_that_cannot_be_trimmed_is_closed(void **unused)
{
    const struct key key = sequence_key(POSITION, 0);
    (void)unused;
    begin();
    must(dsdn_store_trim(store, 2, test_error()));
    must(dsdn_rows_put(dsdn_store_index(store), &key, "", 1, NULL, 0, test_error()));
    for (int i = 0; i < 2; i++) dsdn_store_trim_index(store);
    assert_null(dsdn_store_index(store));
    end();
}

/* Appends and trims without the index, which still ends at batch 1. */
static void leave_the_index_behind(uint64_t first)
{
    dsdn_store_close(store);
    store = log_open(&calls.dir, true, 0, true, NULL);
    add_segment(2);
    if (first) must(dsdn_store_trim(store, first, test_error()));
    dsdn_store_close(store);
}

static void test_an_index_that_ends_before_the_log_is_rebuilt(void **unused)
{
    struct dsdn_store_report report;
    (void)unused;
    begin();
    leave_the_index_behind(2);
    store = log_open(&calls.dir, true, 0, false, &report);
    assert_true(report.index_rebuilt);
    assert_int_equal(report.index_added, 2);
    assert_string_equal(report.index_reason, "the index ends before the log begins");
    end();
}

static void test_a_reader_keeps_an_index_that_is_behind(void **unused)
{
    struct dsdn_position position;
    (void)unused;
    begin();
    leave_the_index_behind(0);
    store = log_open(&calls.dir, false, 0, false, NULL);
    must(dsdn_store_position(store, 3, &position, test_error()));
    assert_int_equal(position.segment_first, 2);
    assert_non_null(dsdn_store_index(store));
    end();
}

static void test_a_damaged_hash_row_replaces_the_index(void **unused)
{
    (void)unused;
    for (int writer = 0; writer < 2; writer++) {
        struct dsdn_position position;
        struct key key = {.bytes = {HASH}, .len = 33};
        uint64_t sequence;
        begin();
        must(dsdn_store_position(store, 1, &position, test_error()));
        memcpy(key.bytes + 1, position.hash, 32);
        must(dsdn_rows_put(dsdn_store_index(store), &key, "", 1, NULL, 0, test_error()));
        must(dsdn_index_commit(dsdn_store_index(store), test_error()));
        dsdn_store_close(store);
        store = log_open(&calls.dir, writer, 0, false, NULL);
        assert_int_equal(dsdn_store_find(store, position.hash, &sequence, test_error()), DSDN_E_AGAIN);
        assert_non_null(strstr(test_error()->message, writer ? "rebuilt" : "closed"));
        assert_int_equal(dsdn_store_find(store, position.hash, &sequence, NULL),
                         writer ? DSDN_OK : DSDN_E_NOT_FOUND);
        end();
    }
}

static void test_other_errors_of_a_reader_are_not_blamed_on_trimming(void **unused)
{
    struct dsdn_source *reader;
    uint64_t next;
    (void)unused;
    begin();
    must(dsdn_store_source(store, &reader, test_error()));
    assert_int_equal(unlink(sub(&calls.dir, "segments/000000000000.seg").text), 0);
    assert_int_equal(source_check(reader, 0, 0, UINT64_MAX, 0, &next, test_error()), DSDN_E_NOT_FOUND);
    assert_int_equal(truncate(sub(&calls.dir, "durable").text, 0), 0);
    assert_int_equal(source_check(reader, 0, 0, UINT64_MAX, 0, &next, test_error()), DSDN_E_NOT_FOUND);
    assert_int_equal(dsdn_error_exit(dsdn_source_seek(reader, 1, test_error())), 4);
    dsdn_source_close(reader);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_both_slots_are_durable_before_a_file_is_removed),
        cmocka_unit_test(test_a_failed_trim_removes_nothing_and_stops_writes),
        cmocka_unit_test(test_the_index_is_trimmed_only_when_the_log_is_synced),
        cmocka_unit_test(test_only_numbered_files_below_the_limit_are_removed),
        cmocka_unit_test(test_a_reader_whose_last_segment_is_gone),
        cmocka_unit_test(test_an_index_that_cannot_be_trimmed_is_closed),
        cmocka_unit_test(test_an_index_that_ends_before_the_log_is_rebuilt),
        cmocka_unit_test(test_a_reader_keeps_an_index_that_is_behind),
        cmocka_unit_test(test_a_damaged_hash_row_replaces_the_index),
        cmocka_unit_test(test_other_errors_of_a_reader_are_not_blamed_on_trimming),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
