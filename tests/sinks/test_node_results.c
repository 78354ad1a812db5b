/* The results of workloads, as a node serves them beside its chunks. */
#include "tests/support/scratch.h"

#include "sinks/node/results.h"

enum { HEAD = 100, SIZE = DSDN_LEAF_BYTES + 7 };

static const uint8_t answer_key[32], store_key[32] = {[31] = 1};
static uint8_t content[SIZE], leaf[DSDN_LEAF_BYTES], hashes[DSDN_LEAVES_MAX][32];
static struct path dir, folder;
static struct dsdn_results results;
static int chunk_code; /* what the chunk store answers */

static int chunk_have(void *self, const uint8_t chunk[32], struct dsdn_have *have)
{
    (void)self, (void)chunk;
    *have = (struct dsdn_have){.place = chunk_code ? DSDN_HAVE_ABSENT : DSDN_HAVE_STAGED};
    return chunk_code == DSDN_E_NOT_FOUND ? DSDN_OK : chunk_code;
}

static int chunk_leaves(void *self, const uint8_t chunk[32], uint8_t (*out)[32], uint32_t *cnt)
{
    (void)self, (void)chunk, (void)out;
    *cnt = 0;
    return chunk_code;
}

static int chunk_read(void *self, const uint8_t chunk[32], uint32_t number, uint8_t *bytes, uint32_t *len,
                      uint8_t hash[32])
{
    (void)self, (void)chunk, (void)number;
    *len = *bytes = 0;
    *hash = 1;
    return chunk_code;
}

static int write_result(const char *name, size_t head, size_t size)
{
    return dsdn_result_write(sub(&folder, name).text, (struct dsdn_view){content, head},
                             (struct dsdn_view){content + head, size - head}, NULL);
}

static int begin(void **unused)
{
    static const struct dsdn_transfer_store chunks = {
        .have = chunk_have, .leaves = chunk_leaves, .read = chunk_read};
    char hex[65];
    (void)unused;
    for (size_t i = 0; i < SIZE; i++) content[i] = (uint8_t)(i % 251);
    dsdn_hex_encode(answer_key, 32, hex);
    dir = scratch_make();
    folder = sub(&dir, hex);
    chunk_code = DSDN_E_NOT_FOUND;
    dsdn_results_init(&results, dir.text, &chunks);
    return mkdir(folder.text, 0700) || write_result("answer", HEAD, SIZE) || write_result("after", 0, 5);
}

static int end(void **unused)
{
    (void)unused;
    scratch_remove(&dir);
    return 0;
}

/* size 0: every request gets the answer of the chunk store. */
static void expect_served(const uint8_t key[32], uint32_t size)
{
    struct dsdn_have have = {0};
    uint32_t cnt, len;
    uint8_t hash[32];
    assert_int_equal(results.store.have(&results, key, &have), chunk_code == DSDN_E_IO ? DSDN_E_IO : DSDN_OK);
    assert_int_equal(have.place == DSDN_HAVE_STORED ? have.size : 0, size);
    assert_int_equal(results.store.leaves(&results, key, hashes, &cnt), size ? DSDN_OK : chunk_code);
    assert_int_equal(cnt, dsdn_leaves(size));
    for (uint32_t i = 0; i < cnt; i++) {
        assert_int_equal(results.store.read(&results, key, i, leaf, &len, hash), DSDN_OK);
        assert_true(len == dsdn_leaf_size(size, i) && dsdn_zero32(hash));
        assert_memory_equal(leaf, content + (size_t)i * DSDN_LEAF_BYTES, len);
        dsdn_leaf_hash(leaf, len, hash);
        assert_memory_equal(hash, hashes[i], 32);
    }
    assert_int_equal(results.store.read(&results, key, cnt, leaf, &len, hash), chunk_code);
    assert_int_equal(len, 0);
}

static void both_files_are_served_unsigned_unless_withheld(void **unused)
{
    (void)unused;
    expect_served(answer_key, SIZE);
    expect_served(store_key, 5);
    spew_private(sub(&folder, DSDN_RESULT_WITHHELD).text, "x");
    expect_served(answer_key, 0);
    expect_served(store_key, 0);
}

static void a_chunk_or_an_error_comes_before_a_result(void **unused)
{
    (void)unused;
    chunk_code = DSDN_OK;
    expect_served(answer_key, 0);
    chunk_code = DSDN_E_IO;
    expect_served(answer_key, 0);
}

static void an_impossible_size_is_neither_written_nor_served(void **unused)
{
    (void)unused;
    assert_int_not_equal(write_result("answer", 0, 0), DSDN_OK);
    assert_int_not_equal(write_result("answer", 0, DSDN_CHUNK_MAX + 1), DSDN_OK);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(unlink(sub(&folder, "answer").text), 0);
        spew_private(sub(&folder, "answer").text, i ? "huge" : "cut");
        expect_served(answer_key, 0);
    }
}

static void the_head_and_the_body_need_not_be_adjacent(void **unused)
{
    static const uint8_t head[8] = {0, 1}, body[8] = {2, 3, 4};
    (void)unused;
    assert_int_equal(dsdn_result_write(sub(&folder, "answer").text, (struct dsdn_view){head, 2},
                                       (struct dsdn_view){body, 3}, NULL),
                     DSDN_OK);
    expect_served(answer_key, 5);
}

static void a_result_has_at_least_one_byte_and_at_most_a_chunk(void **unused)
{
    static const uint32_t sizes[] = {0, 1, DSDN_CHUNK_MAX, DSDN_CHUNK_MAX + 1};
    (void)unused;
    for (size_t i = 0; i < 4; i++) {
        struct dsdn_have have = {0};
        uint8_t bytes[4];
        dsdn_store32(bytes, sizes[i]);
        assert_int_equal(dsdn_io_write_file(&dsdn_io_system, sub(&folder, "answer").text, bytes, 4, NULL),
                         DSDN_OK);
        assert_int_equal(results.store.have(&results, answer_key, &have), DSDN_OK);
        assert_int_equal(have.place == DSDN_HAVE_STORED, i == 1 || i == 2);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(both_files_are_served_unsigned_unless_withheld),
        TEST(a_chunk_or_an_error_comes_before_a_result),
        TEST(an_impossible_size_is_neither_written_nor_served),
        TEST(the_head_and_the_body_need_not_be_adjacent),
        TEST(a_result_has_at_least_one_byte_and_at_most_a_chunk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
