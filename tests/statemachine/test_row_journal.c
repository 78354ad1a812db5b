/* Readers of a table's journal learn of every change, also if one of them rewinds it. */
#include "statemachine/journal_rewind.h"
#include "tests/support/scratch.h"

#define DSDN_TABLES_DEF    "tests/statemachine/indexed_tables.def"
#define DSDN_TABLES_PREFIX t
#define DSDN_TABLES_BASE   0
#define DSDN_TABLES_DEFINE
#include "statemachine/declare_tables.h"

static struct dsdn_state state;
static const struct dsdn_table *const scores = &state.tables[t_TABLE_score];
static struct dsdn_journal_cursor first;

static uint32_t add_row(void)
{
    static uint32_t key;
    uint8_t bytes[4];
    dsdn_store32(bytes, key++);
    const uint32_t row = t_score_insert(&state, bytes);
    dsdn_state_settle(&state);
    return row;
}

static void expect_only(struct dsdn_journal_cursor *cursor, uint32_t row)
{
    assert_true(dsdn_journal_resume(cursor, scores));
    assert_int_equal(dsdn_journal_next(cursor, scores), row);
    assert_int_equal(dsdn_journal_next(cursor, scores), DSDN_NO_ROW);
}

static int set_up(void **unused)
{
    (void)unused;
    const struct dsdn_table_desc *descs[] = {&t_tables[0], &t_tables[1]};
    assert_int_equal(dsdn_state_init(&state, descs, 2, 1, 16, NULL), DSDN_OK);
    assert_false(dsdn_journal_resume(&first, scores));
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    dsdn_state_free(&state);
    return 0;
}

static void test_one_reader_uses_the_same_memory_again(void **unused)
{
    (void)unused;
    for (int i = 0; i < 5; i++) {
        const uint32_t row = add_row();
        dsdn_journal_rewind(&first, scores); /* too early */
        expect_only(&first, row);
        dsdn_journal_rewind(&first, scores);
        assert_int_equal(first.position % DSDN_JOURNAL_ROWS, 0);
    }
}

static void test_a_second_reader_keeps_its_place(void **unused)
{
    (void)unused;
    struct dsdn_journal_cursor second = {0};
    assert_false(dsdn_journal_resume(&second, scores));
    const uint32_t row = add_row();
    expect_only(&first, row);
    dsdn_journal_rewind(&first, scores);
    expect_only(&second, row);
}

static void test_a_copied_cursor_starts_anew(void **unused)
{
    (void)unused;
    struct dsdn_journal_cursor copy = first;
    expect_only(&first, add_row());
    dsdn_journal_rewind(&first, scores);
    assert_false(dsdn_journal_resume(&copy, scores));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_one_reader_uses_the_same_memory_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_second_reader_keeps_its_place, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_copied_cursor_starts_anew, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
