/* Which features a bucket may get. */
#include "tests/support/bucket_invariants.h"
#include "tests/support/lock_rig.h"

#define FEATURES(...) (&(struct bucket_settings){.features = {__VA_ARGS__}})

static void expect_change(unsigned which, const struct bucket_settings *settings)
{
    RIG_OK(bucket_configure(rig.sides[0].bucket, which, settings, NULL, &rig.error));
    side_flush(&rig.sides[0]);
}

static void expect_refusal(const char *text, unsigned which, const struct bucket_settings *settings)
{
    const struct side *s = &rig.sides[0];
    uint64_t serial = space_serial(s->space);
    int rc;
    RIG_AWAIT(rc, bucket_configure(s->bucket, which, settings, NULL, &rig.error));
    if (!rc || !strstr(rig.error.message, text)) fail_msg("%s: %d, %s", text, rc, rig.error.message);
    assert_int_equal(space_serial(s->space), serial);
}

static void an_old_bucket_gets_features_once_the_network_has_upgraded(void **state)
{
    const struct bucket_settings *all = FEATURES(.erasure = {2, 1}, .volume_size = BUCKET_VOLUME_SIZE_MIN,
                                                 .versioning = BUCKET_VERSIONING_ON, .lock.enabled = true);
    const unsigned each[] = {BUCKET_SET_ERASURE, BUCKET_SET_VOLUME_SIZE, BUCKET_SET_VERSIONING,
                             BUCKET_SET_LOCK};
    const size_t cnt = sizeof each / sizeof *each;
    (void)state;
    side_make_format_1(side_start(0), "test");
    rig.net->protocol = DSDN_PROTOCOL_OLDEST_FULL - 1;
    for (size_t i = 0; i < cnt; i++) expect_refusal("must upgrade", each[i], all);
    rig.net->protocol = DSDN_PROTOCOL_NEWEST;
    for (size_t i = 0; i < cnt; i++) expect_change(each[i], all);
    const struct bucket_features *seen = &bucket_settings(side_start(1)->bucket)->features;
    assert_true(seen->erasure.data == 2 && seen->volume_size == BUCKET_VOLUME_SIZE_MIN && seen->lock.enabled);
}

static void a_code_needs_two_spare_operators_and_allows_larger_volumes(void **state)
{
    const struct bucket_settings *coded =
        FEATURES(.erasure = {4, 2}, .volume_size = 4 * BUCKET_VOLUME_SIZE_MAX);
    const struct bucket_settings fresh = {.name = "new", .copies = 3, .features = coded->features};
    struct side *s = side_start(0);
    int rc;
    (void)state;
    rig.net->operators = 7;
    expect_refusal("8 operators", BUCKET_SET_ERASURE, coded);
    RIG_AWAIT(rc, space_create(s->space, &fresh, NULL, NULL, &rig.error));
    assert_int_equal(rc, DSDN_E_USAGE);
    expect_refusal("4 GiB", BUCKET_SET_VOLUME_SIZE, coded);

    rig.net->operators = 8;
    RIG_OK(space_create(s->space, &fresh, NULL, NULL, &rig.error));
    expect_change(BUCKET_SET_ERASURE | BUCKET_SET_VOLUME_SIZE, coded);
    expect_change(BUCKET_SET_ERASURE, FEATURES(.erasure = {0, 0}));
    assert_int_equal(bucket_settings(s->bucket)->features.volume_size, BUCKET_VOLUME_SIZE_MAX);
}

static void versioning_and_object_lock_cannot_be_turned_off(void **state)
{
    (void)state;
    side_start(0);
    expect_change(BUCKET_SET_VERSIONING, FEATURES(.versioning = BUCKET_VERSIONING_ON));
    expect_refusal("not turned off", BUCKET_SET_VERSIONING, FEATURES(.versioning = 0));
    expect_change(BUCKET_SET_VERSIONING, FEATURES(.versioning = BUCKET_VERSIONING_SUSPENDED));
    expect_refusal("--lock-max", BUCKET_SET_LOCK, FEATURES(.lock = {true, BUCKET_LOCK_COMPLIANCE, 0, 2}));
    expect_change(BUCKET_SET_LOCK, FEATURES(.lock = {true, BUCKET_LOCK_GOVERNANCE, 0, 2}));
    expect_refusal("stays on", BUCKET_SET_VERSIONING, FEATURES(.versioning = BUCKET_VERSIONING_SUSPENDED));
    expect_refusal("cannot be turned off", BUCKET_SET_LOCK, FEATURES(.lock.enabled = false));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LOCK_TEST(an_old_bucket_gets_features_once_the_network_has_upgraded),
        LOCK_TEST(a_code_needs_two_spare_operators_and_allows_larger_volumes),
        LOCK_TEST(versioning_and_object_lock_cannot_be_turned_off),
    };
    rig_check = check_bucket_invariants;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
