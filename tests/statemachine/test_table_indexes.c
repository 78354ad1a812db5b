/* link: --wrap=dsdn_ordered_new --wrap=dsdn_sha256_many */
/* The order of indexes and rings for each kind of column, with and without memory for an index. */
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

#include "log/hash.h"
#include "statemachine/ordered.h"
#include "statemachine/ring.h"
#include "statemachine/row_json.h"

#define DSDN_TABLES_DEF    "tests/statemachine/indexed_tables.def"
#define DSDN_TABLES_PREFIX t
#define DSDN_TABLES_BASE   0
#define DSDN_TABLES_DEFINE
#include "statemachine/declare_tables.h"

static struct dsdn_state state;
static struct dsdn_table *const texts = &state.tables[t_TABLE_text], *const scores =
                                                                         &state.tables[t_TABLE_score];
static bool no_index, hashes_collide;

INSTEAD(struct dsdn_ordered *, dsdn_ordered_new,
        (uint32_t key_len, dsdn_ordered_key_fn key, const void *context))
{
    return no_index ? NULL : __real_dsdn_ordered_new(key_len, key, context);
}

INSTEAD(void, dsdn_sha256_many, (const struct dsdn_sha256_job *jobs, size_t cnt))
{
    __real_dsdn_sha256_many(jobs, cnt);
    for (size_t i = 0; hashes_collide && i < cnt; i++) memset(jobs[i].out, 0x55, 32);
}

static void begin(bool without_index)
{
    const struct dsdn_table_desc *descs[] = {&t_tables[0], &t_tables[1]};
    no_index = without_index;
    hashes_collide = false;
    assert_int_equal(dsdn_state_init(&state, descs, 2, 1, 8, NULL), DSDN_OK);
}

/* The last byte of each key, in the order of the index. */
static const char *walk(const struct dsdn_table *t, uint32_t index, const uint8_t *prefix, uint32_t len)
{
    static char keys[16];
    struct dsdn_walk w;
    size_t cnt = 0;
    dsdn_state_settle(&state);
    dsdn_walk_begin(&w, t, index, prefix, len);
    dsdn_walk_fetch(&w, 2);
    for (uint32_t row; cnt < sizeof keys - 1 && (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        keys[cnt++] = (char)dsdn_row_at(t, row, t->row_size)[3];
    keys[cnt] = 0;
    return keys;
}

static uint32_t add_score(uint8_t key, int64_t value)
{
    uint32_t row = t_score_insert(&state, (const uint8_t[4]){0, 0, 0, key});
    struct t_row_score *score = t_score_edit_indexed(&state, row);
    score->value = value;
    score->active = 1;
    dsdn_state_settle(&state);
    return row;
}

/* Bytes beyond the length of a value do not count. */
static void test_text_is_ordered_by_its_bytes(void **unused)
{
    static const struct t_row_text rows[] = {
        {{0, 0, 0, 'a'}, 2, {'b', 'a'}, 3, {1, 1, 2}, {2, 1}},
        {{0, 0, 0, 'b'}, 1, {'b', 'z'}, 3, {1, 1, 1}, {1, [28] = 2}},
        {{0, 0, 0, 'c'}, 3, {'a', 'z', 'z'}, 1, {2}, {1, [28] = 1}},
        {{0, 0, 0, 'd'}, 1, {'b'}, 0, {9}, {3}},
    };
    (void)unused;
    for (int scan = 0; scan < 2; scan++) {
        begin(scan);
        for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
            *t_text_edit_indexed(&state, t_text_insert(&state, rows[i].number)) = rows[i];
        t_text_erase(&state, t_text_insert(&state, (const uint8_t[4]){1, 1, 1, 'e'}));
        assert_string_equal(walk(texts, 0, NULL, 0), "cbda");
        assert_string_equal(walk(texts, 0, (const uint8_t[3]){'b'}, 3), "bd");
        assert_string_equal(walk(texts, 1, NULL, 0), "dbac");
        assert_string_equal(walk(texts, 2, NULL, 0), "cbad");
        dsdn_state_free(&state);
    }
}

static void test_negative_numbers_come_first(void **unused)
{
    static const int64_t values[] = {256, -1, INT64_MAX, 0, INT64_MIN, 1};
    (void)unused;
    for (int scan = 0; scan < 2; scan++) {
        begin(scan);
        for (uint8_t i = 0; i < 6; i++) add_score((uint8_t)('a' + i), values[i]);
        assert_string_equal(walk(scores, 0, NULL, 0), "ebdfac");
        assert_string_equal(walk(scores, 1, (const uint8_t[12]){0, 0, 0, 'f', 0x80, [11] = 1}, 12), "f");
        assert_string_equal(walk(scores, 1, (const uint8_t[12]){0, 0, 0, 'f', 0x80, [11] = 2}, 12), "");
        add_score('g', -2);
        assert_string_equal(walk(scores, 0, NULL, 0), "egbdfac");
        assert_int_equal(dsdn_ring_places(scores), 7 * 4);
        dsdn_state_free(&state);
    }
}

static void test_equal_places_on_a_ring_are_ordered_by_key(void **unused)
{
    struct dsdn_ring_walk w;
    (void)unused;
    begin(false);
    hashes_collide = true;
    for (const char *key = "cadb"; *key; key++) add_score((uint8_t)*key, 0);
    t_score_erase(&state, 0);
    assert_int_equal(dsdn_table_index_all(scores, NULL), DSDN_OK); /* skips the erased row */
    dsdn_ring_begin(&w, scores, 0);
    for (const char *key = "aaaabbbbdddd"; *key; key++)
        assert_int_equal(t_score_at(&state, dsdn_ring_next(&w))->number[3], *key);
    assert_int_equal(dsdn_ring_next(&w), DSDN_NO_ROW);
    dsdn_state_free(&state);
}

static void test_a_reference_names_every_key_column(void **unused)
{
    struct dsdn_text text;
    (void)unused;
    dsdn_text_init(&text, 64, 0);
    dsdn_reference_text(&text, &t_tables[t_TABLE_pair], (const uint8_t[5]){'a', 'b', 0, 0, 7});
    assert_string_equal(text.bytes, "ab/7");
    dsdn_text_free(&text);
}

static void test_limits(void **unused)
{
    static const struct dsdn_table_desc *descs[DSDN_STATE_TABLES_MAX + 1];
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)unused;
    begin(false);
    assert_int_equal(dsdn_table_reserve(texts, UINT32_MAX / 2 + 1, &error), DSDN_E_NO_MEMORY);
    assert_non_null(strstr(error.message, "table text is full"));
    dsdn_state_free(&state);
    for (uint32_t i = 0; i <= DSDN_STATE_TABLES_MAX; i++) descs[i] = &t_tables[t_TABLE_pair];
    for (uint32_t over = 0; over < 2; over++) {
        assert_int_equal(dsdn_state_init(&state, descs, DSDN_STATE_TABLES_MAX + over, 1, 1, NULL),
                         over ? DSDN_E_USAGE : DSDN_OK);
        dsdn_state_free(&state);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_text_is_ordered_by_its_bytes),
        cmocka_unit_test(test_negative_numbers_come_first),
        cmocka_unit_test(test_equal_places_on_a_ring_are_ordered_by_key),
        cmocka_unit_test(test_a_reference_names_every_key_column),
        cmocka_unit_test(test_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
