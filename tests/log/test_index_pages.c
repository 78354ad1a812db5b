/* Each rule that an LMDB file must meet before it is mapped, on a file built by hand.  The layout is
 * described in log/store/index/index_check.c. */
#include "log/hash.h"
#include "log/index.h"
#include "tests/support/scratch.h"

enum { PAGE = 512 };

/* Offsets of the pages.  Pages 8 and 9 are free, and page 10 is the last; none of the three is in the file.
 */
enum {
    OLD_META = 0,
    META_PAGE = 1 * PAGE,
    FREE_LEAF = 2 * PAGE,
    FREE_OVERFLOW = 3 * PAGE,
    BRANCH = 4 * PAGE,
    LEFT = 5 * PAGE,
    RIGHT = 6 * PAGE,
    ROW_OVERFLOW = 7 * PAGE,
    FILE_LEN = 8 * PAGE,
};

/* Offsets in a page, a meta page, a tree and a node. */
enum { FLAGS = 10, LOWER = 12, UPPER = 14, SLOTS = 16, NODE_0 = 400, NODE_1 = 480 };
enum { FREE_TREE = 40, ROW_TREE = 88, LAST_PAGE = 136, TRANSACTION = 144 };
enum { TREE_FLAGS = 4, DEPTH = 6, ENTRIES = 32, ROOT = 40 };
enum { NODE_FLAGS = 4, KEY_LEN = 6, KEY_BYTES = 8 };

static uint8_t file[FILE_LEN];

static void put(int at, int value)
{
    dsdn_store16(file + at, (uint16_t)value);
}

static void put_page(int page, int flags, int lower, int upper)
{
    put(page, page / PAGE);
    put(page + FLAGS, flags);
    put(page + LOWER, lower);
    put(page + UPPER, upper);
}

static void put_tree(int tree, int flags, int depth, int entries, int root)
{
    put(tree + TREE_FLAGS, flags);
    put(tree + DEPTH, depth);
    put(tree + ENTRIES, entries);
    put(tree + ROOT, root / PAGE);
}

static void put_meta(int page)
{
    put_page(page, 8, 0, 0);
    dsdn_store64(file + page + 16, 0x1beefc0de);
    put(page + FREE_TREE, PAGE);
    put_tree(page + FREE_TREE, 8, 1, 2, FREE_LEAF);
    put_tree(page + ROW_TREE, 0, 2, page == OLD_META ? 0 : 4, BRANCH); /* only the newer one is right */
    put(page + LAST_PAGE, 10);
    put(page + TRANSACTION, page / PAGE);
}

/* `number` is the length of the value, or in a branch the child.  `overflow` is the value's page, or 0. */
static void put_node(int node, int number, int key_len, int key, int overflow)
{
    put(node / PAGE * PAGE + SLOTS + (node % PAGE == NODE_1 ? 2 : 0), node % PAGE);
    put(node, number);
    put(node + NODE_FLAGS, overflow != 0);
    put(node + KEY_LEN, key_len);
    put(node + KEY_BYTES, key);
    put(node + KEY_BYTES + key_len, overflow / PAGE);
    if (overflow) put_page(overflow, 4, 1, 0);
}

static void put_row(int node, int key)
{
    put_node(node, 4, 2, key, 0);
    dsdn_store32(file + node + KEY_BYTES + 2, dsdn_crc32c(0, file + node + KEY_BYTES, 2));
}

static void make_file(void)
{
    memset(file, 0, sizeof file);
    put_meta(OLD_META);
    put_meta(META_PAGE);
    put_page(FREE_LEAF, 2, 20, NODE_0);
    put_node(FREE_LEAF + NODE_0, 16, 8, 1, FREE_OVERFLOW);
    put(FREE_OVERFLOW + 16, 1);
    put(FREE_OVERFLOW + 24, 8);
    put_node(FREE_LEAF + NODE_1, 16, 8, 256, 0); /* it ends with its page */
    put(FREE_LEAF + NODE_1 + 16, 1);
    put(FREE_LEAF + NODE_1 + 24, 9);
    put_page(BRANCH, 1, 20, NODE_0);
    put_node(BRANCH + NODE_0, LEFT / PAGE, 0, 0, 0);
    put_node(BRANCH + NODE_1, RIGHT / PAGE, 2, 'c', 0);
    put_page(LEFT, 2, 20, NODE_0);
    put_row(LEFT + NODE_0, 'a');
    put_row(LEFT + NODE_1, 'b');
    put_page(RIGHT, 2, 20, NODE_0);
    put_row(RIGHT + NODE_0, 'c');
    put_node(RIGHT + NODE_1, PAGE - 16, 2, 'd', ROW_OVERFLOW);
}

static const struct {
    int at, value;       /* 16 bits */
    const char *message; /* NULL: the file is good */
} changes[] = {
    {META_PAGE + LAST_PAGE, 9, NULL},
    {META_PAGE + LAST_PAGE, 8, "a free page is in use or out of range"},
    {META_PAGE + LAST_PAGE, 0, "a bad meta page"},
    {META_PAGE + LAST_PAGE + 2, 5, "far past the end"},
    {META_PAGE + TRANSACTION, 0, "rows are missing"},
    {META_PAGE + FLAGS, 0, "not an LMDB data file"},
    {META_PAGE + 16, 0, "not an LMDB data file"},
    {META_PAGE + 20, 2, "not an LMDB data file"},
    {META_PAGE + FREE_TREE, 256, "a bad meta page"},
    {META_PAGE + FREE_TREE, 768, "a bad meta page"},
    {META_PAGE + FREE_TREE + 1, 0x200, "a bad meta page"},
    {META_PAGE + FREE_TREE + 1, 0x100, "differ in page size"},
    {META_PAGE + FREE_TREE + TREE_FLAGS, 0, "a bad meta page"},
    {META_PAGE + ROW_TREE + TREE_FLAGS, 8, "a bad meta page"},
    {META_PAGE + ROW_TREE + DEPTH, 0, "a bad root"},
    {META_PAGE + ROW_TREE + DEPTH, 33, "a bad root"},
    {META_PAGE + ROW_TREE + DEPTH, 32, "a bad page header"},
    {META_PAGE + ROW_TREE + ENTRIES, 5, "rows are missing"},
    {META_PAGE + FREE_TREE + ROOT, 8, "a page in use is past the end"},
    {FREE_LEAF + NODE_0 + KEY_BYTES, 257, "keys are out of order"},
    {FREE_LEAF + NODE_0 + KEY_LEN, 7, "a bad key length"},
    {FREE_LEAF + NODE_0, 20, "a bad list of free pages"},
    {FREE_LEAF + NODE_1, 0, "a bad list of free pages"},
    {FREE_LEAF + NODE_1, 17, "does not fit its page"},
    {FREE_LEAF + NODE_1 + 16, 2, "a bad list of free pages"},
    {FREE_OVERFLOW + 24, 9, "a free page is in use"},
    {FREE_OVERFLOW + 24, 1, "a free page is in use"},
    {BRANCH + NODE_1, LEFT / PAGE, "a page is used twice"},
    {BRANCH + NODE_1 + 2, 1, "a page is used twice or out of range"},
    {BRANCH + NODE_1 + NODE_FLAGS, 1, "a page is used twice or out of range"},
    {BRANCH + NODE_1 + KEY_LEN, 0, "a bad key length"},
    {BRANCH + NODE_1 + KEY_LEN, 1, NULL},
    {BRANCH + NODE_1 + KEY_LEN, 24, "keys are out of order"},
    {BRANCH + NODE_1 + KEY_LEN, 25, "a key outside its page"},
    {BRANCH + NODE_1 + KEY_BYTES, 'b', "keys are out of order"},
    {LEFT, 6, "another page's number"},
    {LEFT + LOWER, 14, "a bad page header"},
    {LEFT + LOWER, 16, "a bad page header"},
    {LEFT + LOWER, 19, "a bad page header"},
    {LEFT + UPPER, 18, "a bad page header"},
    {LEFT + UPPER, 20, NULL},
    {LEFT + UPPER, PAGE + 1, "a bad page header"},
    {LEFT + UPPER, NODE_0 + 1, "a row outside its page"},
    {LEFT + SLOTS, PAGE - 7, "a row outside its page"},
    {LEFT + NODE_1 + NODE_FLAGS, 2, "does not fit its page"},
    {LEFT + NODE_1 + KEY_LEN, 25, "does not fit its page"},
    {LEFT + NODE_1, 3, "CRC32C"},
    {LEFT + NODE_0 + KEY_BYTES, 'A', "CRC32C"},
    {RIGHT + NODE_1 + KEY_LEN, 17, "does not fit its page"},
    {RIGHT + NODE_1, PAGE - 15, "an overflow page is used twice"},
    {RIGHT + NODE_1 + KEY_BYTES + 2, 10, "an overflow page is past the end"},
    {ROW_OVERFLOW, 6, "a bad overflow page"},
    {ROW_OVERFLOW + FLAGS, 2, "a bad overflow page"},
    {ROW_OVERFLOW + LOWER, 2, "a bad overflow page"},
    {ROW_OVERFLOW + LOWER, 0, "a bad overflow page"},
    {LEFT + FLAGS, 1, "a bad page header"},
    {LEFT + UPPER, PAGE, "a row outside its page"},
    {RIGHT + NODE_1, 4 * PAGE, "an overflow page is used twice"},
};

static void test_each_rule(void **state)
{
    struct path dir = scratch_make(), path = sub(&dir, "data.mdb");
    (void)state;
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        make_file();
        put(changes[i].at, changes[i].value);
        spew(path.text, file, sizeof file);
        int rc = dsdn_index_check_file(path.text, &error);
        if (changes[i].message ? !rc || !strstr(error.message, changes[i].message) : rc != DSDN_OK)
            fail_msg("case %zu: %s %s", i, dsdn_error_name(rc), error.message);
    }
    make_file();
    dsdn_store64(file + META_PAGE + ROW_TREE + ROOT, UINT64_MAX); /* a tree with a depth but no root */
    put(META_PAGE + ROW_TREE + ENTRIES, 0);
    for (size_t len = 0; len <= sizeof file; len += sizeof file) { /* LMDB initialises an empty file */
        spew(path.text, file, len);
        assert_int_equal(dsdn_index_check_file(path.text, NULL) == DSDN_OK, len == 0);
    }
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_rule),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
