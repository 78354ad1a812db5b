/* Parity pieces and leaf hashes, where a piece ends exactly with a leaf. */
#include "tests/support/scratch.h"

#include "products/storage/files/make.h"

enum { LEAF = DSDN_LEAF_BYTES };

static uint8_t data[2 * LEAF], expected[LEAF];

static void each_leaf_counts_once_and_in_its_turn(void **state)
{
    (void)state;
    static const struct {
        uint32_t index, leaf;
        bool counts;
    } steps[] = {{5, 1, false}, {6, 0, false}, {5, 0, true}, {5, 0, false},
                 {5, 1, true},  {5, 0, false}, {6, 0, true}, {6, 1, true}};
    struct dsdn_parity *p = dsdn_parity_new(&(struct dsdn_file){.chunk_bytes = 2 * LEAF, .erasure = {2, 1}});
    for (int round = 0; round < 2; round++) {
        uint8_t *output = memset(expected, 0, LEAF);
        dsdn_parity_select(p, 2);
        dsdn_parity_add(p, 2, 0, data, LEAF); /* an abandoned stripe leaves no trace */
        for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
            data[i] = 1;
            dsdn_parity_select(p, 5);
            assert_false(dsdn_parity_complete(p));
            dsdn_parity_add(p, steps[i].index, steps[i].leaf, data, LEAF);
            if (steps[i].counts && steps[i].leaf)
                dsdn_erasure_add(&p->encoder, steps[i].index - 5, data, LEAF, &output);
        }
        const struct dsdn_view leaf = dsdn_parity_leaf(p, 7, 1);
        assert_true(dsdn_parity_complete(p) && leaf.len == LEAF && memcmp(leaf.bytes, expected, LEAF) == 0);
    }
    dsdn_parity_free(p);
}

static void a_full_last_leaf_is_not_followed_by_an_empty_one(void **state)
{
    (void)state;
    uint8_t hashes[3 * 32];
    assert_int_equal(dsdn_make_hashes(data, 2 * LEAF, hashes), 2);
    dsdn_leaf_hash(data + LEAF, LEAF, expected);
    assert_memory_equal(hashes + 32, expected, 32);
}

static void a_segment_has_a_longest_form(void **state)
{
    (void)state;
    struct dsdn_file_cipher *c = dsdn_file_cipher_new(DSDN_FILE_AES, data, data);
    for (uint32_t over = 0; over < 2; over++) {
        dsdn_file_seal(c, 1, 2, true, data, DSDN_FILE_TEXT + over, expected);
        assert_int_equal(dsdn_file_open(c, 1, 2, true, expected, DSDN_FILE_SEGMENT + over), !over);
    }
    dsdn_file_cipher_free(c);
}

static void a_file_may_have_exactly_the_most_chunks(void **state)
{
    (void)state;
    struct dsdn_file f = {.size = (uint64_t)(DSDN_FILE_CHUNKS_MAX / 2 - 1) * (DSDN_CHUNK_MAX / 2),
                          .erasure = {1, 1}};
    assert_true(!dsdn_file_cut(&f, NULL) && dsdn_file_chunks(&f) == DSDN_FILE_CHUNKS_MAX);
    f.size++;
    assert_true(!dsdn_file_cut(&f, NULL) && dsdn_file_chunks(&f) == DSDN_FILE_CHUNKS_MAX / 2 + 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_leaf_counts_once_and_in_its_turn),
        cmocka_unit_test(a_full_last_leaf_is_not_followed_by_an_empty_one),
        cmocka_unit_test(a_segment_has_a_longest_form),
        cmocka_unit_test(a_file_may_have_exactly_the_most_chunks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
