/* link: --wrap=mdb_cursor_put --wrap=mdb_cursor_get */
/* The explorer's index against plain arrays, with runs so short that every lookup crosses many. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "log/hash.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"
#include "views/explorer/index.h"

#include <lmdb.h>
#include <dirent.h>

enum { IDS = 40, VALUES = 1500, RUN_WRITES = 97 };

static struct path directory;
static struct index *x;

static int open_index(void **unused)
{
    (void)unused;
    directory = scratch_make();
    return index_open(directory.text, RUN_WRITES, &x, NULL);
}

static int close_index(void **unused)
{
    (void)unused;
    int rc = index_status(x, NULL);
    index_close(x);
    scratch_remove(&directory);
    return rc;
}

static const uint8_t *id_of(uint32_t number)
{
    static uint8_t id[32];
    dsdn_tagged("test/id", &number, sizeof number, id);
    return id;
}

/* Low numbers get many values in each run, and high ones few. */
static uint32_t owner_of(uint32_t value)
{
    return value % 3 ? value % 2 : value * 7 % IDS;
}

static void test_values_are_paged_across_runs(void **unused)
{
    (void)unused;
    for (uint32_t value = 0; value < VALUES; value++) {
        index_add(x, INDEX_EVENTS, id_of(owner_of(value)), value);
        index_add(x, INDEX_EVENTS, id_of(owner_of(value)), value); /* an event can name a key twice */
        index_add(x, INDEX_ACCOUNT, id_of(0), value);
    }
    for (uint32_t owner = 0; owner <= IDS; owner++) {
        uint64_t page[7], before = UINT64_MAX;
        uint32_t cnt = 0, at = 0;
        for (uint32_t value = VALUES; value--;) {
            if (owner_of(value) != owner) continue;
            if (at == cnt) cnt = index_values(x, INDEX_EVENTS, id_of(owner), before, page, 7), at = 0;
            assert_true(at < cnt);
            assert_int_equal(before = page[at++], value);
        }
        assert_int_equal(at, cnt);
        assert_int_equal(index_values(x, INDEX_EVENTS, id_of(owner), before, page, 7), 0);
    }
}

static void test_prefixes_of_every_length(void **unused)
{
    (void)unused;
    static char texts[VALUES][65];
    static struct index_hit hits[VALUES];
    struct id_prefix prefix;
    for (uint32_t i = 0; i < VALUES; i++) {
        dsdn_hex_encode(id_of(i), 32, texts[i]);
        index_add(x, INDEX_TRANSACTION, id_of(i), i);
        index_add(x, INDEX_BATCH, id_of(i), VALUES);
    }
    for (uint32_t digits = 1; digits <= 64; digits++) {
        char text[65] = {0};
        uint32_t expected = 0;
        memcpy(text, texts[digits * 23], digits);
        for (uint32_t i = 0; i < VALUES; i++) expected += strncmp(texts[i], text, digits) == 0;
        assert_true(id_prefix_parse(text, &prefix));
        assert_int_equal(index_search(x, INDEX_TRANSACTION, &prefix, hits, VALUES), expected);
        for (uint32_t i = 0; i < expected; i++) {
            assert_memory_equal(texts[hits[i].value], text, digits);
            assert_memory_equal(hits[i].id, id_of((uint32_t)hits[i].value), 32);
        }
        assert_int_equal(index_search(x, INDEX_TRANSACTION, &prefix, hits, 1), 1);
        assert_int_equal(index_search(x, INDEX_FILE, &prefix, hits, VALUES), 0);
    }
    assert_false(id_prefix_parse("", &prefix));
    assert_false(id_prefix_parse("12g", &prefix));
}

static void test_series(void **unused)
{
    (void)unused;
    struct series a = {SERIES_DELEGATION, {1, 1}, 2}, b = {SERIES_DELEGATION, {1, 5}, 2}, other = {SERIES_DELEGATION, {2, 0}, 2};
    uint64_t at = 5, record = 0;
    assert_false(series_floor(x, &a, &at, &record, sizeof record));
    for (uint64_t i = 1; i <= 200; i++) {
        series_put(x, &a, i * 10, &record, sizeof record);
        series_put(x, &a, i * 10, &i, sizeof i);
        series_put(x, &other, i * 10, &record, sizeof record);
    }
    series_put(x, &b, 700, &record, sizeof record);
    for (uint64_t wanted = 0; wanted < 2100; wanted++) {
        at = wanted;
        assert_int_equal(series_floor(x, &a, &at, &record, sizeof record), wanted >= 10);
        if (wanted >= 10) assert_true(at == record * 10 && record == (wanted < 2000 ? wanted / 10 : 200));
        at = wanted;
        assert_int_equal(series_floor(x, &b, &at, &record, sizeof record), wanted >= 700);
    }
    at = UINT64_MAX;
    assert_true(series_floor(x, &other, &at, &record, sizeof record) && at == 2000);
    struct series walk = {SERIES_DELEGATION, {1, 0}, 2};
    assert_true(series_next(x, &walk, 1) && walk.subject[1] == 1);
    assert_true(series_next(x, &walk, 1) && walk.subject[1] == 5);
    assert_false(series_next(x, &walk, 1));
}

static void test_no_file_is_left(void **unused)
{
    (void)unused;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct index *none;
    DIR *listing = opendir(directory.text);
    for (const struct dirent *entry; (entry = readdir(listing));) assert_int_equal(entry->d_name[0], '.');
    closedir(listing);
    assert_int_equal(index_open("/nonexistent", RUN_WRITES, &none, &error), DSDN_E_NOT_FOUND);
    assert_non_null(strstr(error.message, "/nonexistent"));
}

static int failure; /* of the next call to LMDB */

static int take_failure(void)
{
    int rc = failure;
    failure = 0;
    return rc;
}

INSTEAD(int, mdb_cursor_put, (MDB_cursor * c, MDB_val *key, MDB_val *value, unsigned flags))
{
    return failure ? take_failure() : __real_mdb_cursor_put(c, key, value, flags);
}

INSTEAD(int, mdb_cursor_get, (MDB_cursor * c, MDB_val *key, MDB_val *value, MDB_cursor_op op))
{
    return failure ? take_failure() : __real_mdb_cursor_get(c, key, value, op);
}

static void test_a_failure_ends_all_use(void **state)
{
    (void)state;
    const struct series s = {.len = 0};
    for (int call = 0; call < 3; call++) {
        struct index *broken;
        uint64_t value = 1, at = 1;
        assert_int_equal(index_open(directory.text, RUN_WRITES, &broken, NULL), 0);
        series_put(broken, &s, 1, &value, 4);
        assert_false(series_floor(broken, &s, &at, &value, 8) || series_floor(broken, &s, &at, &value, 2));
        for (int again = 0; again < 2; again++) {
            failure = MDB_MAP_FULL;
            if (call == 0) index_add(broken, INDEX_EVENTS, id_of(0), 1);
            if (call == 1) series_put(broken, &s, 2, &value, 4);
            if (call == 2) assert_false(series_floor(broken, &s, &at, &value, 4));
            assert_int_equal(take_failure(), again ? MDB_MAP_FULL : 0);
            assert_int_equal(index_status(broken, NULL), DSDN_E_IO);
        }
        index_close(broken);
    }
}

static void test_an_odd_digit_must_be_equal(void **state)
{
    (void)state;
    struct id_prefix prefix;
    assert_true(id_prefix_parse("00005", &prefix));
    for (uint8_t id[32] = {0, 0, 0x4f}; id[2] <= 0x60; id[2]++)
        assert_int_equal(id_prefix_matches(&prefix, id), id[2] >> 4 == 5);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_index, close_index)
    const struct CMUnitTest tests[] = {TEST(test_values_are_paged_across_runs),
                                       TEST(test_prefixes_of_every_length),
                                       TEST(test_series),
                                       TEST(test_no_file_is_left),
                                       TEST(test_a_failure_ends_all_use),
                                       TEST(test_an_odd_digit_must_be_equal)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
