/* link: --wrap=packs_read --wrap=packs_append --wrap=run_cursor_peek */
/* Surveys and rounds of upkeep while reads fail or wait, the head moves on, and the spool is short of room.
 */
#include "tests/support/space_rig.h"

#include "sinks/buckets/upkeep_private.h"
#include "tests/support/fail_call.h"

enum { MIB = 1 << 20, DAY = 86400000 };

FAILS(packs_read,
      (struct packs * p, const struct bucket_id *b, struct bucket_span span, uint32_t ahead, uint8_t *out,
       ERROR),
      (p, b, span, ahead, out, why))
FAILS(packs_append,
      (struct packs * p, const struct bucket_id *b, struct packs_lane *lane, struct dsdn_view bytes,
       enum packs_how how, struct bucket_span *span, ERROR),
      (p, b, lane, bytes, how, span, why))
FAILS(run_cursor_peek, (struct run_cursor * c, struct dsdn_view *key, struct dsdn_view *value, ERROR),
      (c, key, value, why))

static struct bucket_history history;

/* Returns the pack of the object. */
static uint64_t commit(struct side *s, const char *key)
{
    struct bucket_entry *e;
    rig_put(s->bucket, key, key);
    side_flush(s);
    RIG_OK(bucket_get(s->bucket, bucket_key_of(key), &e, &rig.error));
    uint64_t pack = e->extents[0].spans[0].pack;
    free(e);
    return pack;
}

static void store(struct bucket *b, struct bucket_entry e)
{
    e.kind = BUCKET_OBJECT;
    RIG_OK(bucket_write(b, &(struct bucket_change){.entry = &e}, 1, 0, NULL, &rig.error));
}

static struct bucket_survey *survey(struct side *s)
{
    struct bucket_survey *v;
    RIG_OK(survey_new(s->bucket, &v, &rig.error));
    RIG_OK(survey_step(v, &rig.error));
    return v;
}

static int upkeep(struct side *s, enum upkeep_mode mode, struct upkeep_report *report)
{
    int rc;
    RIG_AWAIT(rc, space_upkeep(s->space, "test", mode, report, &rig.error));
    return rc;
}

static void a_purge_that_meets_a_failure_loses_nothing(void **state)
{
    (void)state;
    struct upkeep_report report;
    for (unsigned n = 1, failed = 1; failed; n++) {
        struct side *s = side_start(0);
        rig_put(s->bucket, "stays", "1");
        uint64_t pack = commit(s, "goes");
        rig_delete(s->bucket, "goes");
        side_flush(s);
        fail_call(n, DSDN_E_IO);
        int rc = upkeep(s, UPKEEP_PURGE, &report);
        failed = call_failed();
        if (rc) {
            assert_non_null(strstr(rig.error.message, "was made to fail"));
            RIG_OK(upkeep(s, UPKEEP_PURGE, &report));
        }
        if (fake_find(rig.net, FAKE_PACK, bucket_id(s->bucket), pack))
            fail_msg("call %u, %s", n, failed_name);
        rig_expect(side_start(1)->bucket, "stays", "1");
        rig_teardown(NULL);
        rig_setup(NULL);
    }
}

static void a_survey_fails_or_waits_with_each_of_its_reads(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    bool names_snapshot = false, covers;
    commit(s, "a");
    RIG_OK(bucket_snapshot_create(s->bucket, "kept", NULL, &rig.error));
    commit(s, "b");
    rig_turns(3);
    for (unsigned n = 2, failed = 1; failed; n++) {
        struct bucket_survey *v;
        int code = n % 2 ? DSDN_E_IO : DSDN_E_AGAIN;
        RIG_OK(survey_new(s->bucket, &v, &rig.error));
        fail_call(n / 2, code);
        int rc = survey_step(v, &rig.error);
        if (!rc) rc = survey_covers_settled(v, &covers, &rig.error);
        failed = call_failed();
        assert_int_equal(rc, failed ? code : 0);
        names_snapshot |= strstr(rig.error.message, "snapshot kept: ") != NULL;
        if (code == DSDN_E_AGAIN)
            assert_true(!survey_step(v, NULL) && !survey_covers_settled(v, &covers, NULL) && covers);
        bucket_survey_free(v);
    }
    assert_true(names_snapshot);
    fail_call(1, DSDN_E_IO);
    assert_int_equal(bucket_history_read(s->bucket, &history, NULL), DSDN_E_IO);
    bucket_history_free(&history);
}

static void a_survey_catches_up_with_every_later_commit(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    struct bucket_entry *e;
    uint64_t pack = commit(s, "a");
    struct bucket_survey *v = survey(s);
    RIG_OK(bucket_get(s->bucket, bucket_key_of("a"), &e, &rig.error));
    store(s->bucket, *e);
    free(e);
    side_flush(s);
    commit(s, "a");
    commit(s, "b");
    fail_call(1, DSDN_E_AGAIN);
    assert_int_equal(survey_catch_up(v, &rig.error), DSDN_E_AGAIN);
    commit(s, "c");
    RIG_OK(survey_catch_up(v, &rig.error));
    assert_true(survey_pack(v, pack)->marks & MARK_LATER);
    assert_int_equal(v->generation, 5);

    v->root[31] ^= 1; /* it has seen another fifth commit */
    assert_int_equal(survey_catch_up(v, &rig.error), DSDN_E_EXISTS);
    commit(s, "d");
    assert_int_equal(survey_catch_up(v, &rig.error), DSDN_E_EXISTS);
    bucket_survey_free(v);
}

static void a_survey_compares_the_history_with_the_commits(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    commit(s, "a");
    commit(s, "b");
    for (int shift = -1; shift <= 1; shift++) {
        struct bucket_survey *v;
        RIG_OK(survey_new(s->bucket, &v, &rig.error));
        RIG_OK(bucket_history_read(s->bucket, &v->history, &rig.error));
        v->history.commits[0].generation += (uint64_t)shift;
        v->history.commits[0].root[0] ^= !shift;
        assert_int_equal(survey_step(v, &rig.error), shift ? DSDN_E_MALFORMED : DSDN_E_CHECKSUM);
        bucket_survey_free(v);
    }
}

static void an_unsettled_change_of_what_is_kept_is_not_covered(void **state)
{
    (void)state;
    static const struct {
        uint64_t days[2];
        bool new_snapshot, covers;
    } cases[] = {
        {{2, 3}, false, true}, {{3, 2}, false, false}, {{1, 2}, false, false}, {{2, 2}, true, false}};
    struct side *s = side_start(0);
    commit(s, "a");
    RIG_OK(bucket_snapshot_create(s->bucket, "kept", NULL, &rig.error));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        bool covers;
        for (int k = -1; k < 2; k++) {
            const struct bucket_settings settings = {.keep_ms = (k < 0 ? 2 : cases[i].days[k]) * DAY};
            rig.net->settle_lag = k < 0 ? 0 : 1000;
            RIG_OK(bucket_configure(s->bucket, BUCKET_SET_KEEP, &settings, NULL, &rig.error));
            if (k >= 0 && cases[i].new_snapshot)
                RIG_OK((k ? bucket_snapshot_create : bucket_snapshot_delete)(s->bucket, "kept", NULL,
                                                                             &rig.error));
            side_flush(s);
            rig_turns(3);
        }
        struct bucket_survey *v = survey(s);
        RIG_OK(survey_covers_settled(v, &covers, &rig.error));
        assert_int_equal(covers, cases[i].covers);
        bucket_survey_free(v);
    }
}

static void a_malformed_snapshot_fails_the_history(void **state)
{
    (void)state;
#define HEX63 "123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
    static const struct {
        const char *name;
        struct bucket_attribute attributes[2];
        int rc;
    } cases[] = {{"a", {{":root", "0" HEX63}, {":keep", "1"}}, DSDN_OK},
                 {"a", {{":root", "0" HEX63}, {":other", "1"}}, DSDN_E_MALFORMED},
                 {"a", {{":other", "0" HEX63}, {":keep", "1"}}, DSDN_E_MALFORMED},
                 {"a", {{":root", "00" HEX63}, {":keep", "1"}}, DSDN_E_MALFORMED},
                 {"a", {{":root", "x" HEX63}, {":keep", "1"}}, DSDN_E_MALFORMED},
                 {"1", {{":root", "0" HEX63}, {":keep", "1"}}, DSDN_E_MALFORMED},
                 {"a" HEX63 HEX63, {{":root", "0" HEX63}, {":keep", "1"}}, DSDN_E_MALFORMED}};
    struct side *s = side_start(0);
    char key[200];
    store(s->bucket, (struct bucket_entry){.key = bucket_key_of("\377i is for a later version")});
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(key, sizeof key, "\377%c%s", BUCKET_SNAPSHOTS, cases[i].name);
        store(s->bucket, (struct bucket_entry){.key = bucket_key_of(key),
                                               .attributes = cases[i].attributes,
                                               .attribute_cnt = 2});
        side_flush(s);
        assert_int_equal(bucket_history_read(s->bucket, &history, NULL), cases[i].rc);
        bucket_history_free(&history);
        rig_delete(s->bucket, key);
    }
}

static void a_key_that_resembles_an_upload_does_not_expire(void **state)
{
    (void)state;
#define ID "00000000000000000000000000000000"
    static const char *const keys[] = {"aukey" ID, "\377ckey" ID, "\377upx" ID, "\377up" ID};
    struct side *s = side_start(0);
    struct upkeep_report report;
    rig.net->time_ms += UINT64_C(8) * DAY;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) rig_put(s->bucket, keys[i], "1");
    side_flush(s);
    RIG_OK(upkeep(s, UPKEEP_PURGE, &report));
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        rig_expect(s->bucket, keys[i], i < 3 ? "1" : NULL);
}

static void a_rewrite_moves_long_spans_through_half_of_the_spool(void **state)
{
    (void)state;
    static uint8_t bytes[MIB + 5000];
    struct side *s = side_start(0);
    struct upkeep_report report;
    struct space_status status;
    int rc;
    for (size_t i = 0; i < sizeof bytes / sizeof *bytes; i++) bytes[i] = (uint8_t)(i % 251);
    for (char key[] = "a"; *key <= 'd'; ++*key)
        RIG_OK(rig_try_put(s->bucket, key, (struct dsdn_view){bytes, sizeof bytes}, (struct bucket_change){0},
                           0, NULL));
    rig_delete(s->bucket, "a");
    side_flush(s);
    rig_turns(3);
    s->space->options.spool_max = 2 * MIB;
    for (int turns = 0;
         (rc = space_upkeep(s->space, "test", UPKEEP_PURGE, &report, &rig.error)) == DSDN_E_AGAIN; turns++) {
        rig_turn();
        space_status(s->space, NULL, &status);
        assert_true(turns < 500 && status.packs.spool_bytes < 2 * MIB);
    }
    assert_true(!rc && report.moved_bytes > 3 * sizeof bytes);

    struct bucket_entry *e;
    struct bucket_download *d;
    struct dsdn_view tail;
    s = side_start(1);
    RIG_OK(bucket_get(s->bucket, bucket_key_of("d"), &e, &rig.error));
    RIG_OK(bucket_download_new(s->bucket, e, MIB, 5000, &d, &rig.error));
    RIG_OK(bucket_download_read(d, &tail, &rig.error));
    assert_memory_equal(tail.bytes, bytes + MIB, 5000);
    bucket_download_free(d);
    free(e);
}

int main(void)
{
    const struct CMUnitTest tests[] = {RIG_TEST(a_purge_that_meets_a_failure_loses_nothing),
                                       RIG_TEST(a_survey_fails_or_waits_with_each_of_its_reads),
                                       RIG_TEST(a_survey_catches_up_with_every_later_commit),
                                       RIG_TEST(a_survey_compares_the_history_with_the_commits),
                                       RIG_TEST(an_unsettled_change_of_what_is_kept_is_not_covered),
                                       RIG_TEST(a_malformed_snapshot_fails_the_history),
                                       RIG_TEST(a_key_that_resembles_an_upload_does_not_expire),
                                       RIG_TEST(a_rewrite_moves_long_spans_through_half_of_the_spool)};
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
