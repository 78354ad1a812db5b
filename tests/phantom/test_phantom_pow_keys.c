/* Which RandomX keys are prepared, kept and allowed.  The linker replaces the library; its hash is the key.
 */
#include "tests/support/scratch.h"

#include "products/phantom/crypto/pow.h"
#include "tests/support/fail_call.h"

#include <randomx.h>

static struct {
    int prepared, caches, machines;
    int cache_failures, machine_failures; /* 1: generated code is forbidden; 2: there is no memory */
} library;

static bool fails(randomx_flags flags, int failures)
{
    if (!(flags & RANDOMX_FLAG_JIT)) return failures == 2;
    assert_true(flags & RANDOMX_FLAG_SECURE);
    return failures;
}

INSTEAD(randomx_flags, randomx_get_flags, (void))
{
    return RANDOMX_FLAG_JIT;
}

INSTEAD(randomx_cache *, randomx_alloc_cache, (randomx_flags flags))
{
    if (fails(flags, library.cache_failures)) return NULL;
    assert_in_range(++library.caches, 1, 2);
    return calloc(1, 32);
}

INSTEAD(void, randomx_init_cache, (randomx_cache * cache, const void *key, size_t len))
{
    library.prepared++;
    memcpy(cache, key, len);
}

INSTEAD(void, randomx_release_cache, (randomx_cache * cache))
{
    library.caches--;
    free(cache);
}

INSTEAD(randomx_vm *, randomx_create_vm,
        (randomx_flags flags, randomx_cache *cache, randomx_dataset *dataset))
{
    (void)dataset;
    if (fails(flags, library.machine_failures)) return NULL;
    assert_in_range(++library.machines, 1, library.caches);
    return (randomx_vm *)cache;
}

INSTEAD(void, randomx_destroy_vm, (randomx_vm * machine))
{
    (void)machine;
    library.machines--;
}

INSTEAD(void, randomx_calculate_hash, (randomx_vm * machine, const void *input, size_t len, void *out))
{
    (void)input, (void)len;
    memcpy(out, machine, 32);
}

static int hash_with(uint8_t last_byte, size_t len)
{
    uint8_t key[33] = {[31] = last_byte}, hash[32];
    int rc = phantom_pow_hash(PHANTOM_POW_RANDOMX, (struct dsdn_view){key, len}, (struct dsdn_view){key, 1},
                              hash, NULL);
    if (!rc) assert_int_equal(hash[31], len == 32 ? last_byte : 0);
    return rc;
}

/* Hashes with the key of each letter, and returns how many had to be prepared. */
static int prepared_for(const char *keys)
{
    library.prepared = 0;
    while (*keys) assert_int_equal(hash_with((uint8_t)*keys++, 32), DSDN_OK);
    return library.prepared;
}

static int tear_down(void **state)
{
    (void)state;
    phantom_pow_reset();
    return library.caches || library.machines;
}

static void an_excluded_key_is_refused_and_replaced_first(void **state)
{
    static const uint8_t allowed[96] = {[31] = 'a', [63] = 'c', [95] = 'b'}; /* only two count */
    (void)state;
    assert_int_equal(prepared_for("ab"), 2);
    phantom_pow_restrict(allowed, 3);
    assert_int_equal(hash_with('b', 32), DSDN_E_AGAIN);
    assert_int_equal(hash_with('a', 31), DSDN_E_AGAIN);
    assert_int_equal(prepared_for("ca"), 1);
    phantom_pow_restrict(allowed, 1);
    assert_int_equal(hash_with('c', 32), DSDN_E_AGAIN);
}

static void the_two_most_recent_keys_are_kept(void **state)
{
    (void)state;
    assert_int_equal(prepared_for("aaba"), 2);
    assert_int_equal(prepared_for("cac"), 1);
    assert_int_equal(prepared_for("bc"), 1);
    assert_int_equal(hash_with('b', 31), DSDN_OK);
    assert_int_equal(hash_with('b', 33), DSDN_E_USAGE);
}

static void it_falls_back_to_the_interpreter_and_recovers_from_a_lack_of_memory(void **state)
{
    static const int cases[][3] = {
        {2, 0, DSDN_E_NO_MEMORY}, {1, 2, DSDN_E_NO_MEMORY}, {0, 1, DSDN_OK}, {0, 0, DSDN_OK}};
    (void)state;
    library.prepared = 0;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        library.cache_failures = cases[i][0];
        library.machine_failures = cases[i][1];
        assert_int_equal(hash_with('a', 32), cases[i][2]);
        assert_int_equal(library.prepared, i > 0);
    }
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_excluded_key_is_refused_and_replaced_first),
        TEST(the_two_most_recent_keys_are_kept),
        TEST(it_falls_back_to_the_interpreter_and_recovers_from_a_lack_of_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
