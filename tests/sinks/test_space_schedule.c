/* link: --wrap=attempt_build --wrap=upkeep_advance */
/* When a space repeats a commit that failed, what shares a transaction, and the order of rounds of upkeep. */
#include "tests/support/space_rig.h"

#include "sinks/buckets/upkeep_private.h"
#include "tests/support/fail_call.h"

enum { SECOND = 1000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE, MIB = 1 << 20 };

static struct {
    int build_code; /* 0: commits are built */
    uint32_t appended, builds;
    int round_codes[3]; /* of the first rounds */
    bool round_works;
    char rounds[8]; /* the initials of the buckets whose rounds have ended */
} script;

INSTEAD(int, attempt_build, (struct bucket * b, ERROR))
{
    if (!script.build_code) return __real_attempt_build(b, why);
    script.builds++;
    b->attempt->appended = script.appended;
    return dsdn_fail(why, script.build_code, "the commit is not built");
}

INSTEAD(int, upkeep_advance, (struct upkeep * u, ERROR))
{
    size_t cnt = strlen(script.rounds);
    int code = cnt < 3 ? script.round_codes[cnt] : DSDN_OK;
    assert_true(cnt + 1 < sizeof script.rounds);
    u->bucket->space->upkeep_work += script.round_works;
    u->report = (struct upkeep_report){
        .rewritten_packs = 1, .moved_bytes = 2, .expired_uploads = 3, .snapshot_bytes = 4};
    if (code != DSDN_E_AGAIN) script.rounds[cnt] = *u->bucket->settings.name;
    return code ? dsdn_fail(why, code, "round %zu", cnt) : DSDN_OK;
}

static void wait_ms(uint64_t ms)
{
    rig.now_ms += ms;
    rig_step();
}

static struct side *start(void)
{
    memset(&script, 0, sizeof script);
    side_flush(side_start(0));
    return &rig.sides[0];
}

static void create(const char *name)
{
    struct bucket_settings settings = {.copies = 1};
    (void)snprintf(settings.name, sizeof settings.name, "%s", name);
    RIG_OK(space_create(rig.sides[0].space, &settings, NULL, NULL, &rig.error));
}

static struct space_status status(void)
{
    struct space_status all;
    space_status(rig.sides[0].space, NULL, &all);
    return all;
}

/* ---- commits ---- */

static void make_a_commit_due(struct side *s)
{
    rig_delete(s->bucket, "key");
    assert_int_equal(space_reached(s->space, NULL, space_serial(s->space), BUCKET_LOG, NULL), DSDN_E_AGAIN);
    rig_step();
}

static void a_failed_commit_waits_five_seconds_and_ever_longer_if_it_wastes_over_a_mebibyte(void **state)
{
    static const uint64_t seconds[] = {5, 5, 5, 10, 20, 40, 80, 160, 320, 640, 1280, 2560, 2560};
    struct side *s = start();
    (void)state;
    script.build_code = DSDN_E_NO_SPACE;
    script.appended = MIB;
    make_a_commit_due(s);
    for (size_t i = 0; i < sizeof seconds / sizeof *seconds; i++) {
        script.appended = MIB + (i > 0);
        wait_ms(seconds[i] * SECOND - 1);
        assert_int_equal(script.builds, i + 1);
        wait_ms(1);
        assert_int_equal(script.builds, i + 2);
    }
    assert_int_equal(status().trouble.code, DSDN_E_NO_SPACE);
    script.build_code = 0;
    wait_ms(HOUR);
    assert_int_equal(status().trouble.code, DSDN_OK);
    side_flush(s);

    script.build_code = DSDN_E_NO_SPACE;
    script.builds = 0;
    make_a_commit_due(s);
    wait_ms(seconds[0] * SECOND);
    assert_int_equal(script.builds, 2);
}

static void a_declaration_waits_300_ms_for_its_commit_unless_the_transaction_is_full(void **state)
{
    struct side *s = start();
    struct bucket_span span;
    (void)state;
    script.build_code = DSDN_E_AGAIN;
    make_a_commit_due(s);
    for (int i = 0; i < 65; i++)
        RIG_OK(packs_append(bucket_packs(s->bucket), bucket_id(s->bucket), NULL, bucket_key_of("x"),
                            PACKS_LAST, &span, &rig.error));
    rig_step();
    assert_int_equal(s->writer->change_cnt, 64);
    fake_turn(rig.net);
    wait_ms(200);
    wait_ms(99);
    assert_int_equal(s->writer->change_cnt, 0);
    wait_ms(1);
    assert_int_equal(s->writer->change_cnt, 1);
}

static void at_most_64_heads_move_in_one_transaction(void **state)
{
    struct side *s = start();
    char name[16];
    (void)state;
    for (int i = 0; i < 65; i++) {
        (void)snprintf(name, sizeof name, "b-%d", i);
        create(name);
    }
    rig.net->nodes_slow = true;
    rig_turns(4);
    for (size_t i = 0; i < rig.net->state.cnt; i++) rig.net->state.rows[i].pack.live = 3;
    rig_turns(2);
    assert_int_equal(status().unpublished_cnt, 1);
    side_flush(s);
}

/* ---- rounds ---- */

static void a_request_for_all_buckets_goes_on_after_a_failure_and_reports_the_first(void **state)
{
    struct side *s = start();
    struct upkeep_report r;
    int rc;
    (void)state;
    create("one");
    create("second");
    side_flush(s);
    script.round_codes[0] = DSDN_E_CHECKSUM;
    script.round_codes[1] = DSDN_E_IO;
    RIG_AWAIT(rc, space_upkeep(s->space, NULL, UPKEEP_COMPACT, &r, &rig.error));
    assert_int_equal(rc, DSDN_E_CHECKSUM);
    assert_non_null(strstr(rig.error.message, "round 0"));
    assert_true(r.rewritten_packs == 3 && r.moved_bytes == 6 && r.expired_uploads == 9 &&
                r.snapshot_bytes == 12);
}

static void a_result_that_nobody_collected_does_not_answer_another_request(void **state)
{
    struct side *s = start();
    struct upkeep_report report;
    (void)state;
    create("other");
    script.round_codes[0] = DSDN_E_IO;
    assert_int_equal(space_upkeep(s->space, "test", UPKEEP_COMPACT, &report, NULL), DSDN_E_AGAIN);
    rig_step();
    RIG_OK(space_upkeep(s->space, "other", UPKEEP_COMPACT, &report, &rig.error));
    assert_string_equal(script.rounds, "to");
    assert_int_equal(report.rewritten_packs, 1);
}

static void due_rounds_wait_for_the_log_and_begin_with_the_longest_wait(void **state)
{
    static const char *const names[] = {"second", "test", "one"};
    struct upkeep_report report;
    (void)state;
    rig.sides[0].options.upkeep_every_ms = HOUR;
    struct side *s = start();
    create("one");
    create("second");
    side_flush(s);
    for (size_t i = 0; i < 3; i++, rig.now_ms++)
        RIG_OK(space_upkeep(s->space, names[i], UPKEEP_COMPACT, &report, &rig.error));
    rig.net->log_away = true;
    wait_ms(28 * (uint64_t)HOUR);
    assert_string_equal(script.rounds, "sto");
    rig.net->log_away = false;
    rig_step();
    assert_string_equal(script.rounds, "stosto");
}

static void a_round_lasts_while_it_makes_progress_or_has_a_caller(void **state)
{
    struct side *s = start();
    struct upkeep_report report;
    (void)state;
    script.round_codes[0] = DSDN_E_AGAIN;
    for (int i = 0; i < 62; i++, wait_ms(MINUTE))
        assert_int_equal(space_upkeep(s->space, "test", UPKEEP_COMPACT, &report, NULL), DSDN_E_AGAIN);
    script.round_works = true;
    wait_ms(HOUR);
    assert_int_equal(status().upkeep.code, DSDN_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(a_failed_commit_waits_five_seconds_and_ever_longer_if_it_wastes_over_a_mebibyte),
        RIG_TEST(a_declaration_waits_300_ms_for_its_commit_unless_the_transaction_is_full),
        RIG_TEST(at_most_64_heads_move_in_one_transaction),
        RIG_TEST(a_request_for_all_buckets_goes_on_after_a_failure_and_reports_the_first),
        RIG_TEST(a_result_that_nobody_collected_does_not_answer_another_request),
        RIG_TEST(due_rounds_wait_for_the_log_and_begin_with_the_longest_wait),
        RIG_TEST(a_round_lasts_while_it_makes_progress_or_has_a_caller),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
