/* A bucket keeps its invariants through a random life, and a locked night is sent once. */
#include "tests/support/bucket_invariants.h"

#include "products/storage/buckets/fill.h"
#include "products/storage/buckets/seal.h"
#include "tests/support/merge_rig.h"

static void lock_snapshot(struct side *s, unsigned number)
{
    RIG_OK(bucket_snapshot_create_locked(s->bucket, model_key(number), rig.net->time_ms + 3 * DAY, NULL,
                                         &rig.error));
    uint64_t serial = space_serial(s->space);
    RIG_OK(space_reached(s->space, NULL, serial, BUCKET_SEALED, &rig.error));
}

static void change_redundancy(struct side *s, uint64_t random)
{
    struct bucket_settings settings = {.copies = (uint8_t)(2 + random % 3)};
    if (random % 2) settings.features.erasure = (struct bucket_erasure){2, settings.copies};
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_COPIES | BUCKET_SET_ERASURE, &settings, NULL, &rig.error));
}

static void a_random_life(void **state)
{
    enum { STEPS = 150, KEYS = 12 };
    const char *given = getenv("DSDN_SEED");
    uint64_t seed = given ? strtoull(given, NULL, 10) : 1;
    struct side *s = start_small(DAY);
    (void)state;
    print_message("seed %" PRIu64 "\n", seed);
    for (unsigned step = 0; step < STEPS; step++) {
        uint64_t random = test_random(&seed);
        unsigned key = (unsigned)(random % KEYS);
        switch (test_random(&seed) % 12) {
        case 0: drop(s, key); break;
        case 1: change_redundancy(s, random); break;
        case 2: lock_snapshot(s, step); break;
        case 3: pass_time(2 * DAY); break;
        case 4: upkeep(s, "test", UPKEEP_COMPACT); break;
        case 5: upkeep(s, "test", UPKEEP_PURGE); break;
        case 6: restart(s); break;
        default: put(s, key, key ? 8 + (uint32_t)(random % 50000) : MIB);
        }
        side_flush(s);
    }
    expect_model();
    assert_true(rig.fewest_copies && rig.net->count.locks && rig.net->count.volume_deletes &&
                rig.net->count.deletes);
}

static void a_locked_night_is_sent_once(void **state)
{
    struct side *s = start_bucket((struct bucket_settings){.features.erasure = {6, 10}});
    (void)state;
    put(s, 0, MIB);
    side_flush(s);
    assert_int_equal(rig.net->count.volumes, 0);
    lock_snapshot(s, 0);
    space_expect_lock(s->space);
    for (unsigned night = 1; night <= 3; night++) {
        uint64_t before = rig.net->count.pushed_bytes;
        put(s, night, MIB);
        put(s, 10 + night, 300 * KIB);
        side_flush(s);
        lock_snapshot(s, night);
        assert_in_range(rig.net->count.pushed_bytes - before, MIB + 300 * KIB, MIB + 330 * KIB);
    }
    expect_model();
}

int main(void)
{
    const struct CMUnitTest tests[] = {RIG_TEST(a_random_life), RIG_TEST(a_locked_night_is_sent_once)};
    rig_check = check_bucket_invariants;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
