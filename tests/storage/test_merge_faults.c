/* Two writers merge, compact and purge, while they are killed and the log is rolled back at random steps. */
#include "tests/support/bucket_invariants.h"
#include "tests/support/merge_rig.h"

#include "tests/support/scale.h"

enum { SEEDS = 4, EPISODES = 12, KEYS = 24, SETTLE_LAG = 6 };

static uint64_t seed;

static unsigned pick(unsigned cnt)
{
    return (unsigned)(test_random(&seed) % cnt);
}

/* Each writer has its own keys, so the model needs no rule for conflicts. */
static void write_something(unsigned writer)
{
    struct side *s = &rig.sides[writer];
    unsigned key = writer * KEYS + pick(KEYS);
    if (pick(5))
        put(s, key, pick(8) ? 8 + pick(6000) : 70 * KIB);
    else
        drop(s, key);
    RIG_OK(space_reached(s->space, NULL, space_serial(s->space), BUCKET_SPOOL, &rig.error));
    (void)space_reached(s->space, NULL, space_serial(s->space), BUCKET_LOG, NULL);
}

static void disturb(bool may_write)
{
    unsigned writer = pick(2);
    switch (pick(4)) {
    case 0: restart(&rig.sides[writer]); break;
    case 1: fake_rollback(rig.net, 1 + pick(SETTLE_LAG)); break;
    case 2:
        side_stop(&rig.sides[writer]);
        fake_rollback(rig.net, 1 + pick(SETTLE_LAG));
        side_start((int)writer);
        break;
    default:
        if (may_write) write_something(writer);
    }
}

/* A round may fail here.  It must only lose nothing. */
static void run_disturbed(const char *name, enum upkeep_mode mode, unsigned writers)
{
    struct upkeep_report report;
    for (unsigned steps = 40 + pick(300); steps--;) {
        unsigned writer = pick(2);
        struct space *space = rig.sides[writer].space;
        if (writer < writers) (void)space_upkeep(space, name, mode, &report, &rig.error);
        (void)space_step(space, rig.now_ms += 100, rig.net->time_ms);
        if (!pick(2)) fake_serve(rig.net);
        if (!pick(6)) fake_turn(rig.net);
        if (!pick(50)) disturb(mode != UPKEEP_PURGE);
    }
    for (int i = 0; i < 2; i++) space_upkeep_cancel(rig.sides[i].space);
    for (int i = 0; i < 2; i++) side_flush(&rig.sides[i]);
}

static void run_episode(void)
{
    static const enum upkeep_mode modes[] = {UPKEEP_MERGE,   UPKEEP_MERGE,   UPKEEP_COMPACT,
                                             UPKEEP_COMPACT, UPKEEP_COMPACT, UPKEEP_PURGE};
    enum upkeep_mode mode = modes[pick(6)];
    struct side *s = &rig.sides[0];
    for (unsigned commits = pick(24); commits--;) {
        unsigned writer = pick(2);
        write_something(writer);
        side_flush(&rig.sides[writer]);
    }
    if (!pick(3))
        RIG_OK(bucket_configure(s->bucket, BUCKET_SET_COPIES,
                                &(struct bucket_settings){.copies = (uint8_t)(2 + pick(3))}, NULL,
                                &rig.error));
    side_flush(s);
    if (mode == UPKEEP_PURGE || !pick(3)) pass_time(DAY);
    run_disturbed(mode == UPKEEP_COMPACT && pick(2) ? NULL : "test", mode,
                  mode == UPKEEP_PURGE ? 1 : 1 + pick(2));
    rig_turns(8);
    expect_model();
}

static void nothing_is_lost_and_the_bucket_comes_to_rest(void **state)
{
    unsigned long only = !getenv("DSDN_SEED") ? 0 : test_environment("DSDN_SEED");
    uint64_t deleted = 0;
    for (unsigned long n = only ? only : 1; n <= (only ? only : SEEDS * test_scale()); n += test_stride()) {
        print_message("seed %lu\n", n);
        seed = n;
        rig.net->settle_lag = SETTLE_LAG;
        rig.net->limits = (struct remote_limits){.chunk_max = 256 * KIB, .volume_min = 64 * KIB};
        struct side *s = start_bucket((struct bucket_settings){.keep_ms = n % 2 * 2 * DAY});
        side_start(1);
        pass_time(1000);
        for (int i = 0; i < EPISODES; i++) run_episode();
        deleted += rig.net->count.volume_deletes;
        for (int i = 0; i < 2; i++) {
            pass_time(3 * DAY);
            upkeep(s, "test", UPKEEP_COMPACT);
        }
        assert_in_range(chunk_cnt(), 1, 49);
        expect_model();
        rig_teardown(state);
        rig_setup(state);
    }
    assert_true(deleted);
}

int main(void)
{
    const struct CMUnitTest tests[] = {RIG_TEST(nothing_is_lost_and_the_bucket_comes_to_rest)};
    rig_check = check_bucket_invariants;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
