/* Whatever cursor a listener has, the messages lead it to the newest state, or it learns that they are gone.
 */
#include "log/store/system/remove_tree.h"
#include "products/ledger/service/change_files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

enum { DEPTH = 6, STEPS = 120, TEXT_MAX = 4096 };

static struct change_files files;

/* States form a binary tree: 1 is the genesis, and n has the children 2n and 2n + 1. */
static struct change_cursor cursor_of(uint64_t state)
{
    uint8_t hash[32] = {0};
    dsdn_store64(hash, state);
    return change_cursor_of((uint64_t)(63 - __builtin_clzll(state)), hash);
}

static int add(uint64_t state)
{
    const struct dsdn_view index = {(const uint8_t *)"\n\nindex", state % 2 ? 7 : 0};
    struct dsdn_text message;
    dsdn_text_init(&message, TEXT_MAX, 0);
    change_message_begin(&message, "batch", cursor_of(state));
    int rc = change_files_add(&files, cursor_of(state / 2), cursor_of(state), &message, index, NULL);
    dsdn_text_free(&message);
    return rc;
}

static bool has_message(uint64_t state)
{
    struct change_message m;
    return change_files_find(&files, cursor_of(state), &m);
}

static uint64_t follow(uint64_t state)
{
    struct change_message m;
    for (int steps = 0; change_files_find(&files, cursor_of(state), &m); steps++) {
        char text[TEXT_MAX] = "";
        const uint64_t to = dsdn_load64(m.to.hash);
        assert_true(steps <= 2 * DEPTH);
        struct change_file file;
        assert_true(change_file_map(&files, &m, &file));
        memcpy(text, file.text.bytes, file.text.len);
        assert_string_equal(text + m.len - 3, "}\n\n");
        assert_int_equal(file.index.len, to > state && to % 2 ? 7 : 0);
        change_file_unmap(&file);
        if (strstr(text, "\nevent: rollback\ndata: {\"type\":\"rollback\""))
            assert_true(to < state && state >> (m.from.next - m.to.next) == to);
        else
            assert_int_equal(to / 2, state);
        state = to;
    }
    return state;
}

static void every_old_cursor_leads_to_the_newest_state(void **unused)
{
    bool visited[2 << DEPTH] = {[1] = true};
    unsigned seed = 71;
    uint64_t head = 1;
    (void)unused;
    for (int step = 0; step < STEPS; step++) {
        const bool goes_back = head >> DEPTH || (head > 1 && rand_r(&seed) % 4 == 0);
        if (goes_back) head >>= 1 + (unsigned)rand_r(&seed) % cursor_of(head).next;
        if (goes_back && rand_r(&seed) % 2) {
            assert_int_equal(change_files_roll_back(&files, cursor_of(head), NULL), DSDN_OK);
        } else {
            head = 2 * head + (unsigned)rand_r(&seed) % 2;
            assert_int_equal(add(head), DSDN_OK);
        }
        visited[head] = true;
        for (uint64_t state = 1; state < sizeof visited; state++)
            if (visited[state]) assert_int_equal(follow(state), head);
    }
}

static void two_messages_are_never_joined(void **unused)
{
    struct change_message m;
    struct change_file file;
    (void)unused;
    assert_int_equal(add(2), DSDN_OK);
    assert_true(change_files_find(&files, cursor_of(1), &m));
    assert_true(change_file_map(&files, &m, &file));
    assert_int_equal(add(3), DSDN_OK);
    assert_memory_equal(file.text.bytes, "id: 1-02", 8);
    change_file_unmap(&file);
    assert_false(change_file_map(&files, &m, &file));
}

static void only_the_newest_are_kept(void **unused)
{
    struct change_message m;
    (void)unused;
    files.files_max = 4;
    for (int i = 1; i <= 12; i++) assert_int_equal(add(1u << i), DSDN_OK);
    for (int i = 0; i < 12; i++) assert_int_equal(has_message(1u << i), i >= 8);
    assert_true(change_files_find(&files, cursor_of(1 << 11), &m));
    files.files_max = 1000;
    files.bytes_max = 2 * m.len;
    assert_int_equal(change_files_open(&files, NULL), DSDN_OK);
    assert_true(has_message(1 << 10) && !has_message(1 << 9));
    assert_int_equal(add(1 << 13), DSDN_OK);
    assert_true(has_message(1 << 11) && !has_message(1 << 10));
}

static void a_cut_file_is_missing_and_a_failed_write_is_reported(void **unused)
{
    char path[PATH_MAX], name[CURSOR_TEXT_CAP];
    (void)unused;
    assert_int_equal(add(2), DSDN_OK);
    snprintf(path, sizeof path, "%s/%s", files.dir, change_cursor_text(cursor_of(1), name));
    assert_int_equal(truncate(path, 60), 0);
    assert_false(has_message(1));
    assert_int_equal(dsdn_remove_tree(files.dir, NULL), DSDN_OK);
    assert_int_not_equal(add(2), DSDN_OK);
}

static void only_whole_cursors_are_read(void **unused)
{
#define HASH "05000000000000000000000000000000"
    static const char *const wrong[] = {"",
                                        "2",
                                        "2-",
                                        "-" HASH,
                                        "2_" HASH,
                                        "2-" HASH "0",
                                        "+2-" HASH,
                                        "18446744073709551618-" HASH,
                                        "2-0g000000000000000000000000000000"};
    struct change_cursor cursor;
    (void)unused;
    assert_true(change_cursor_parse("2-" HASH, &cursor) && change_cursor_equal(cursor, cursor_of(5)));
    assert_true(change_cursor_parse("3-" HASH, &cursor) && !change_cursor_equal(cursor, cursor_of(5)));
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_false(change_cursor_parse(wrong[i], &cursor));
}

static int set_up(void **unused)
{
    const char *temporary = getenv("TMPDIR");
    (void)unused;
    files = (struct change_files){.files_max = 1000, .bytes_max = 1 << 20};
    snprintf(files.dir, sizeof files.dir, "%s/dsdn-changes-XXXXXX", temporary ? temporary : "/tmp");
    return !mkdtemp(files.dir) || change_files_open(&files, NULL);
}

static int tear_down(void **unused)
{
    (void)unused;
    (void)dsdn_remove_tree(files.dir, NULL);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_old_cursor_leads_to_the_newest_state, set_up, tear_down),
        cmocka_unit_test_setup_teardown(two_messages_are_never_joined, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_the_newest_are_kept, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_cut_file_is_missing_and_a_failed_write_is_reported, set_up,
                                        tear_down),
        cmocka_unit_test(only_whole_cursors_are_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
