/* link: --wrap=dsdn_cpu_has --wrap=dsdn_cpu_usable */
#include "products/storage/files/hash_thread.h"

#include "log/cpu.h"
#include "tests/support/store_util.h"

enum { LEAF = DSDN_LEAF_BYTES, LEAVES = 16, LARGE_FILE = 1 << 30 };

static bool has_sha;
static unsigned processors = 2;

__typeof__(dsdn_cpu_has) __real_dsdn_cpu_has, __wrap_dsdn_cpu_has;
__typeof__(dsdn_cpu_usable) __wrap_dsdn_cpu_usable;

bool __wrap_dsdn_cpu_has(unsigned features)
{
    return features & DSDN_CPU_SHA ? has_sha : __real_dsdn_cpu_has(features);
}

unsigned __wrap_dsdn_cpu_usable(void)
{
    return processors;
}

static void expect_equal(struct dsdn_sha256 a, struct dsdn_sha256 b)
{
    uint8_t hashes[2][32];
    dsdn_sha256_final(&a, hashes[0]);
    dsdn_sha256_final(&b, hashes[1]);
    assert_memory_equal(hashes[0], hashes[1], 32);
}

/* Long jobs fill the ring, and short ones the queue.  Each reuses the buffers of the one before. */
static void hash_file(struct hash_thread *thread, struct dsdn_sha256 hashes[2], struct midstate_list list)
{
    static uint8_t text[LEAF], stored[LEAF];
    uint64_t seed = 1;
    dsdn_sha256_init(&hashes[0]);
    dsdn_sha256_init(&hashes[1]);
    for (uint32_t i = 0; i < LEAVES + 100; i++) {
        const size_t len = test_random(&seed) % (i < LEAVES ? LEAF : 100);
        const size_t stored_len = i < LEAVES ? LEAF : len;
        hash_thread_add(thread,
                        &(struct hash_job){.whole = &hashes[0],
                                           .text = {memset(text, (int)i, len), len},
                                           .content = &hashes[1],
                                           .stored = {memset(stored, (int)i + 1, stored_len), stored_len},
                                           .midstates = list,
                                           .leaf = i});
    }
    hash_thread_wait(thread);
}

static void the_thread_gives_the_same_hashes_and_true_midstates(void **unused)
{
    static uint8_t stored[LEAF];
    struct path dir = scratch_make();
    struct dsdn_sha256 found[2], expected[2], linked;
    const struct midstate_list list = {midstate_file_new(sub(&dir, "journal").text), 0, 1};
    struct hash_thread *thread = hash_thread_new(LARGE_FILE);
    (void)unused;
    assert_non_null(thread);
    hash_file(thread, found, list);
    hash_thread_free(thread);
    hash_file(NULL, expected, (struct midstate_list){.file = NULL});
    expect_equal(found[0], expected[0]);
    expect_equal(found[1], expected[1]);
    dsdn_sha256_init(&linked);
    for (uint32_t i = 0; dsdn_midstates_are_faster() && i < LEAVES; i++) {
        struct dsdn_midstates midstates;
        assert_true(midstate_list_get(&list, i, &midstates));
        const struct dsdn_leaf_link link = dsdn_midstates_link(&midstates, memset(stored, (int)i + 1, LEAF));
        assert_true(dsdn_sha256_follow(&linked, &link));
    }
    midstate_file_free(list.file);
    scratch_remove(&dir);
}

static void there_is_no_thread_where_it_gains_nothing(void **unused)
{
    (void)unused;
    assert_null(hash_thread_new(1 << 20));
    processors = 1;
    assert_null(hash_thread_new(LARGE_FILE));
    processors = 2;
    has_sha = true;
    assert_null(hash_thread_new(LARGE_FILE));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_thread_gives_the_same_hashes_and_true_midstates),
        cmocka_unit_test(there_is_no_thread_where_it_gains_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
