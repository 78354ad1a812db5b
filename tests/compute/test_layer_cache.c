/* Which entry of the layer cache serves a request, and which one is evicted. */
#include "tests/support/scratch.h"

#include "products/compute/images/cache.h"

enum { SIZE = 100 };

static struct path dir;
static struct dsdn_layer_cache cache;

static void forget_all(void)
{
    while (cache.entries) dsdn_layer_cache_forget(&cache, cache.entries);
}

static int setup(void **unused)
{
    (void)unused;
    dir = scratch_make();
    return dsdn_layer_cache_open(&cache, dir.text, NULL);
}

static int teardown(void **unused)
{
    (void)unused;
    forget_all();
    scratch_remove(&dir);
    return 0;
}

static struct dsdn_cached *pin(uint8_t hash, uint8_t object, uint8_t key)
{
    return dsdn_layer_cache_pin(
        &cache, &(struct dsdn_layer){.object = {object}, .hash = {hash}, .size = SIZE, .key = {key}});
}

static struct dsdn_cached *fill(struct dsdn_cached *e)
{
    static const uint8_t bytes[SIZE];
    assert_int_equal(mkdir(e->scratch, 0700), 0);
    assert_int_equal(dsdn_io_write_file(&dsdn_io_system, e->file, bytes, SIZE, NULL), 0);
    e->file_bytes = SIZE;
    e->state = DSDN_CACHED_VERIFIED;
    return e;
}

static void only_a_complete_entry_serves_another_object(void **unused)
{
    (void)unused;
    struct dsdn_cached *wrong = pin(1, 1, 0), *right = pin(1, 2, 0);
    assert_ptr_not_equal(wrong, right);
    wrong->state = DSDN_CACHED_FALSE;
    dsdn_layer_cache_unpin(wrong, 1);
    dsdn_layer_cache_tidy(&cache, SIZE, DSDN_CACHE_FALSE_MS);
    assert_ptr_equal(pin(1, 1, 0), wrong);
    dsdn_layer_cache_unpin(wrong, 1);
    dsdn_layer_cache_tidy(&cache, SIZE, DSDN_CACHE_FALSE_MS + 1);
    assert_int_equal(wrong->state, DSDN_CACHED_OBSOLETE);
    fill(right);
    assert_ptr_equal(pin(1, 3, 0), right);
}

static void a_private_layer_needs_its_key_and_goes_with_its_last_user(void **unused)
{
    (void)unused;
    struct dsdn_cached *e = fill(pin(1, 1, 7));
    assert_ptr_not_equal(pin(1, 1, 0), e);
    assert_ptr_not_equal(pin(1, 1, 8), e);
    assert_ptr_equal(pin(1, 1, 7), e);
    dsdn_layer_cache_unpin(e, 1);
    assert_int_equal(e->state, DSDN_CACHED_VERIFIED);
    dsdn_layer_cache_unpin(e, 1);
    assert_int_equal(e->state, DSDN_CACHED_OBSOLETE);
}

static void a_slot_keeps_a_private_layer_until_its_contract_ends(void **unused)
{
    (void)unused;
    struct dsdn_cached *e = fill(pin(1, 1, 7)), *incomplete = pin(2, 2, 7);
    e->contract[0] = incomplete->contract[0] = 1;
    dsdn_layer_cache_unpin(e, 1);
    dsdn_layer_cache_unpin(incomplete, 1);
    assert_int_equal(incomplete->state, DSDN_CACHED_OBSOLETE);
    assert_ptr_not_equal(pin(1, 1, 8), e);
    assert_ptr_equal(pin(1, 1, 7), e);
    dsdn_layer_cache_unpin(e, 2);
    assert_int_equal(e->state, DSDN_CACHED_VERIFIED);
    dsdn_layer_cache_end_contract(e);
    assert_int_equal(e->state, DSDN_CACHED_OBSOLETE);
}

static void the_least_recently_used_goes_first(void **unused)
{
    (void)unused;
    struct dsdn_cached *recent = fill(pin(1, 1, 0)), *old = fill(pin(2, 2, 0)), *pinned = fill(pin(3, 3, 0));
    pinned->tree_bytes = SIZE;
    dsdn_layer_cache_unpin(old, 1);
    dsdn_layer_cache_unpin(recent, 2);
    assert_true(dsdn_layer_cache_shrink(&cache, 400));
    assert_false(dsdn_layer_cache_shrink(&cache, 199));
    assert_int_equal(old->state, DSDN_CACHED_VERIFIED);
    assert_true(dsdn_layer_cache_shrink(&cache, 300));
    assert_true(old->state == DSDN_CACHED_OBSOLETE && recent->state == DSDN_CACHED_VERIFIED);
    assert_int_equal(dsdn_layer_cache_bytes(&cache), 400); /* until it is erased */
    dsdn_layer_cache_tidy(&cache, 0, 3);
    assert_true(recent->state == DSDN_CACHED_OBSOLETE && pinned->state == DSDN_CACHED_VERIFIED);
}

static void only_complete_public_files_survive_a_crash(void **unused)
{
    (void)unused;
    dsdn_layer_cache_unpin(fill(pin(1, 1, 0)), 5000);
    const struct dsdn_cached partial = *fill(pin(2, 2, 0)), secret = *fill(pin(3, 3, 7));
    assert_int_equal(truncate(partial.file, SIZE - 1), 0);
    forget_all();
    assert_int_equal(dsdn_layer_cache_open(&cache, dir.text, NULL), 0);
    for (const struct dsdn_cached *e = cache.entries; e; e = e->next)
        if (e->state == DSDN_CACHED_OBSOLETE) assert_int_equal(dsdn_cached_erase(e, NULL), 0);
    assert_true(access(partial.file, F_OK) != 0 && access(secret.scratch, F_OK) != 0);
    const struct dsdn_cached *found = pin(1, 1, 0);
    assert_true(found->state == DSDN_CACHED_FOUND && found->used_ms == 5000 &&
                access(found->file, F_OK) == 0);
    assert_int_equal(dsdn_layer_cache_bytes(&cache), SIZE);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {TEST(only_a_complete_entry_serves_another_object),
                                       TEST(a_private_layer_needs_its_key_and_goes_with_its_last_user),
                                       TEST(a_slot_keeps_a_private_layer_until_its_contract_ends),
                                       TEST(the_least_recently_used_goes_first),
                                       TEST(only_complete_public_files_survive_a_crash)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
