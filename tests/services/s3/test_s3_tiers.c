/* A bucket's tier decides when a gateway commits and acknowledges, and what redundancy the bucket
 * may have. */
#include "tests/support/s3_rig.h"

#include "sinks/buckets/tier.h"

enum { MINUTE_MS = 60000, DAY_MS = 86400000 };

static struct bucket *start_with(uint8_t tier)
{
    struct bucket *b;
    gw_stop();
    rig.sides[0].options.commit_every_ms = DAY_MS;
    gw.options.ack = S3_ACK_SPOOL;
    gw.options.defaults.copies = tier_copies(tier);
    gw.options.defaults.features.tier = tier;
    gw_start();
    ASK(200, "", "PUT /orders");
    side_flush(&rig.sides[0]);
    RIG_OK(space_find(gw.options.space, "orders", &b, &rig.error));
    return b;
}

static void pass(uint64_t ms)
{
    rig.now_ms += ms;
    rig.net->time_ms += ms;
    rig_step();
}

static uint64_t unpublished(const struct bucket *b)
{
    struct space_status status;
    space_status(gw.options.space, b, &status);
    return status.unpublished_cnt;
}

static void gold_is_acknowledged_in_the_log(void **state)
{
    (void)state;
    struct bucket *b = start_with(TIER_GOLD);
    SEND(200, "x-dsdn-durability: log", "paid", "PUT /orders/1");
    assert_int_equal(unpublished(b), 0);
    bucket_release(b);
    struct space *elsewhere = side_start(1)->space;
    RIG_OK(space_find(elsewhere, "orders", &b, &rig.error));
    assert_int_equal(bucket_settings(b)->features.tier, TIER_GOLD);
    bucket_release(b);
}

static void leave_write_unpublished(const struct bucket *b)
{
    while (!unpublished(b)) { /* the first few pauses cause a commit */
        SEND(200, "x-dsdn-durability: spool", "a", "PUT /orders/1");
        rig_turns(10);
    }
}

static void keeps_rpo(uint8_t tier, uint64_t rpo_ms)
{
    struct bucket *b = start_with(tier);
    leave_write_unpublished(b);
    pass(rpo_ms / 5 - 30000);
    rig_turns(10);
    assert_int_equal(unpublished(b), 1);
    rig_turns(20);
    assert_int_equal(unpublished(b), 0);

    SEND(200, "x-dsdn-durability: spool", "b", "PUT /orders/2");
    pass(rpo_ms / 2 - 10000); /* without a batch */
    SEND(200, "x-dsdn-durability: spool", "c", "PUT /orders/3");
    pass(10000);
    SEND(200, "x-dsdn-durability: log", "d", "PUT /orders/4");
    bucket_release(b);
}

static void silver_keeps_its_rpo(void **state)
{
    (void)state;
    keeps_rpo(TIER_SILVER, 10 * MINUTE_MS);
}

static void bronze_keeps_its_rpo(void **state)
{
    (void)state;
    keeps_rpo(TIER_BRONZE, 60 * MINUTE_MS);
}

static void a_write_ages_by(uint64_t *clock_ms)
{
    struct bucket *b = start_with(TIER_SILVER);
    leave_write_unpublished(b);
    *clock_ms += 5 * MINUTE_MS;
    rig_step();
    SEND(200, "x-dsdn-durability: log", "b", "PUT /orders/2");
    bucket_release(b);
}

/* As it does while a machine is suspended or restarted. */
static void the_rpo_holds_if_only_the_date_advances(void **state)
{
    (void)state;
    a_write_ages_by(&rig.net->time_ms);
}

static void the_rpo_holds_if_the_date_is_set_back(void **state)
{
    (void)state;
    a_write_ages_by(&rig.now_ms);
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
    const struct CMUnitTest tests[] = {GW_TEST(gold_is_acknowledged_in_the_log),
                                       GW_TEST(silver_keeps_its_rpo),
                                       GW_TEST(bronze_keeps_its_rpo),
                                       GW_TEST(the_rpo_holds_if_only_the_date_advances),
                                       GW_TEST(the_rpo_holds_if_the_date_is_set_back),
                                       GW_TEST(settings_cannot_contradict_the_tier)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
