/* The tree over the bytes of a chunk, against the checks of reducers and the value of protocol version 2. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/chunk_tree.h"
#include "roles/storage/queries.h"

#include <stdlib.h>

static void fill(uint8_t *bytes, size_t len)
{
    for (size_t i = 0; i < len; i++) bytes[i] = (uint8_t)((uint64_t)i * i % 251);
}

static uint32_t leaf_hashes(const uint8_t *bytes, size_t len, uint8_t (*hashes)[32])
{
    uint32_t cnt = 0;
    for (size_t at = 0; at < len; at += DSDN_LEAF_BYTES, cnt++)
        dsdn_leaf_hash(bytes + at, len - at < DSDN_LEAF_BYTES ? len - at : DSDN_LEAF_BYTES, hashes[cnt]);
    return cnt;
}

static void known_root(void **state)
{
    (void)state;
    uint8_t bytes[20000], root[32], expected[32];
    fill(bytes, sizeof bytes);
    dsdn_leaf_hash(bytes, sizeof bytes, root);
    assert_true(
        dsdn_hex_decode("ff7ca3faf9909f0ca55418d0b5b3d19218d2b72b13961cf401b3195d04529ca9", 32, expected));
    assert_memory_equal(root, expected, 32);
}

/* Every drawn block and leaf of chunks around each boundary leads to the root by the rule of the reducers. */
static void paths(void **state)
{
    (void)state;
    static const size_t sizes[] = {1,
                                   1023,
                                   1024,
                                   1025,
                                   3 * 1024,
                                   DSDN_LEAF_BYTES - 1,
                                   DSDN_LEAF_BYTES,
                                   DSDN_LEAF_BYTES + 1,
                                   2 * DSDN_LEAF_BYTES,
                                   5 * DSDN_LEAF_BYTES + 2500,
                                   7 * DSDN_LEAF_BYTES};
    uint8_t *bytes = malloc(8 * DSDN_LEAF_BYTES), hashes[DSDN_LEAVES_MAX][32], root[32],
            path[DSDN_TREE_PATH][32];
    fill(bytes, 8 * DSDN_LEAF_BYTES);
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        size_t len = sizes[i];
        uint32_t leaves = leaf_hashes(bytes, len, hashes),
                 blocks = dsdn_leaf_count((uint32_t)len, DSDN_TREE_BLOCK);
        dsdn_leaves_root(hashes[0], leaves, root);
        for (uint32_t leaf = 0; leaf < leaves; leaf++) {
            uint32_t cnt = dsdn_leaf_path(hashes[0], leaves, leaf, path);
            const struct dsdn_list list = {path[0], cnt, cnt * 32};
            assert_true(dsdn_leaf_path_valid(&list, leaf, leaves, root));
        }
        for (uint32_t block = 0; block < blocks; block += block < 3 || block + 3 > blocks ? 1 : 37) {
            size_t at = (size_t)block * DSDN_TREE_BLOCK / DSDN_LEAF_BYTES * DSDN_LEAF_BYTES;
            uint32_t cnt =
                dsdn_block_path(bytes + at, len - at < DSDN_LEAF_BYTES ? len - at : DSDN_LEAF_BYTES, block,
                                hashes[0], leaves, path);
            const struct dsdn_list list = {path[0], cnt, cnt * 32};
            assert_true(dsdn_leaf_path_valid(&list, block, blocks, root));
            path[0][7] ^= 1;
            assert_false(dsdn_leaf_path_valid(&list, block, blocks, root));
        }
    }
    free(bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(known_root), cmocka_unit_test(paths)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
