/* A bucket's tier decides what redundancy it may have.  The gateway's default keeps its RPO. */
#include "tests/support/s3_rig.h"

#include "products/storage/buckets/tier.h"

static struct bucket *start_with(uint8_t tier)
{
    struct bucket *b;
    gw_stop();
    gw.options.defaults.copies = tier_copies(tier);
    gw.options.defaults.features.tier = tier;
    gw_start();
    ASK(200, "", "PUT /orders");
    side_flush(&rig.sides[0]);
    RIG_OK(space_find(gw.options.space, "orders", &b, &rig.error));
    return b;
}

static void gold_survives_the_gateway(void **state)
{
    (void)state;
    struct bucket *b = start_with(TIER_GOLD);
    struct bucket_settings settings = {.writer = rig.sides[1].options.writer};
    SEND(200, "x-dsdn-durability: nodes", "paid", "PUT /orders/1");
    bucket_release(b);
    gw_stop();
    struct side *elsewhere = side_start(1);
    RIG_OK(space_find(elsewhere->space, "orders", &b, &rig.error));
    RIG_OK(bucket_configure(b, BUCKET_SET_WRITER, &settings, NULL, &rig.error));
    side_flush(elsewhere);
    rig_expect(b, "1", "paid");
    assert_int_equal(bucket_settings(b)->features.tier, TIER_GOLD);
    bucket_release(b);
    gw_start();
}

static int change(struct bucket *b, unsigned which, struct bucket_settings to)
{
    int rc = bucket_tier_complete(bucket_settings(b), &which, &to, &rig.error);
    return rc ? rc : bucket_configure(b, which, &to, NULL, &rig.error);
}

static void settings_cannot_contradict_the_tier(void **state)
{
    const struct bucket_settings gold = {.features.tier = TIER_GOLD}, none = {.copies = 1};
    (void)state;
    struct bucket *b = start_with(TIER_SILVER);
    assert_int_equal(bucket_configure(b, BUCKET_SET_COPIES, &none, NULL, &rig.error), DSDN_E_USAGE);
    rig.net->operators = 3;
    assert_int_equal(change(b, BUCKET_SET_TIER, gold), DSDN_E_INCOMPLETE);
    rig.net->operators = 20;
    assert_int_equal(change(b, BUCKET_SET_TIER, gold), DSDN_OK);
    assert_int_equal(change(b, BUCKET_SET_TIER, none), DSDN_OK);
    assert_true(bucket_settings(b)->copies == 4 && !bucket_settings(b)->features.tier);
    assert_int_equal(change(b, BUCKET_SET_ERASURE, (struct bucket_settings){.features.erasure = {8, 2}}),
                     DSDN_OK);
    assert_int_equal(change(b, BUCKET_SET_TIER, gold), DSDN_E_USAGE);
    bucket_release(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {GW_TEST(gold_survives_the_gateway), GW_TEST(settings_cannot_contradict_the_tier)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
