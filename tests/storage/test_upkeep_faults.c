/* link: --wrap=bucket_read --wrap=packs_append --wrap=run_cursor_peek */
/* Surveys and rounds of upkeep while reads fail or wait, the head moves on, and the spool is short of room.
 */
#include "tests/support/space_rig.h"

#include "products/storage/buckets/upkeep_private.h"
#include "tests/support/fail_call.h"
#include "products/storage/buckets/packs_private.h"

enum { MIB = 1 << 20, DAY = 86400000 };

FAILS(bucket_read, (struct bucket * b, struct bucket_span span, uint32_t ahead, uint8_t *out, ERROR),
      (b, span, ahead, out, why))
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
    RIG_OK(survey_new(s->bucket, (struct survey_scope){0}, &v, &rig.error));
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
        RIG_OK(survey_new(s->bucket, (struct survey_scope){0}, &v, &rig.error));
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
        RIG_OK(survey_new(s->bucket, (struct survey_scope){0}, &v, &rig.error));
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
    rig.sides[0].options.spool_max = 64 * MIB; /* the default follows the disk */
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

/* ---- single steps of a round ---- */

/* Adds a pack that no commit names and that is old enough to be deleted. */
static struct remote_pack *declare_unused(const struct bucket *b, uint64_t id)
{
    struct remote_pack *pack = &fake_put(rig.net, FAKE_PACK, &b->id, id)->pack;
    *pack = (struct remote_pack){.id = id, .size = (uint32_t)id};
    return pack;
}

static struct upkeep *advance_to_deletion(struct bucket *b, enum upkeep_mode mode)
{
    struct upkeep *u = upkeep_new(b, mode);
    for (int i = 0; i < 9 && u->phase != UPKEEP_DELETE; i++)
        assert_int_equal(upkeep_advance(u, &rig.error), DSDN_E_AGAIN);
    assert_int_equal(u->phase, UPKEEP_DELETE);
    return u;
}

static void deletions_are_proposed_in_portions_and_surveyed_again_after_a_rollback(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    struct remote_change changes[3];
    commit(s, "a");
    for (uint64_t id = 1; id <= 3; id++) declare_unused(s->bucket, id);
    for (int i = 0; i < 3; i++) {
        struct upkeep *u = advance_to_deletion(s->bucket, UPKEEP_COMPACT);
        assert_int_equal(upkeep_propose(u, changes, 2), 2);
        u->survey->log.sequence += i == 1;
        u->survey->history.head.time_ms -= i == 2; /* the same head was applied again */
        assert_int_equal(upkeep_advance(u, &rig.error), DSDN_E_AGAIN);
        assert_int_equal(u->phase, i ? UPKEEP_DRAIN : UPKEEP_DELETE);
        upkeep_free(u);
    }
}

static void a_report_keeps_the_deletions_that_a_rollback_has_left(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    commit(s, "a");
    for (uint64_t id = 1; id <= 4; id *= 2) declare_unused(s->bucket, id);
    struct upkeep *u = advance_to_deletion(s->bucket, UPKEEP_SWEEP);
    for (uint64_t id = 1; id <= 4; id *= 2) declare_unused(s->bucket, id)->deleted = true;
    assert_true(upkeep_advance(u, &rig.error) == DSDN_E_AGAIN && u->report.deleted_bytes == 7);
    assert_true(upkeep_advance(u, &rig.error) == DSDN_E_AGAIN && u->phase == UPKEEP_REMOVE);
    fake_erase(rig.net, fake_find(rig.net, FAKE_PACK, &s->bucket->id, 1));
    declare_unused(s->bucket, 4);
    u->deleted_in++; /* pack 2 is held by no node, so its deletion need not be settled */
    u->report.spared_packs = u->report.spared_bytes = u->report.snapshot_bytes = 9;
    assert_true(upkeep_advance(u, &rig.error) == DSDN_E_AGAIN && u->phase == UPKEEP_DRAIN);
    assert_memory_equal(&u->report, (&(struct upkeep_report){.deleted_packs = 2, .deleted_bytes = 3}),
                        sizeof u->report);
    upkeep_free(u);
}

static void a_purge_waits_for_unnamed_packs_and_a_hurried_round_not_for_settlement(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    struct bucket_span span;
    commit(s, "a");
    RIG_OK(packs_append(s->space->packs, &s->bucket->id, NULL, bucket_key_of("x"), PACKS_WHOLE, &span,
                        &rig.error));
    struct upkeep *u = upkeep_new(s->bucket, UPKEEP_PURGE);
    assert_true(upkeep_advance(u, &rig.error) == DSDN_E_AGAIN && u->phase == UPKEEP_DRAIN);
    rig_turns(4);
    s->space->lost[s->space->lost_cnt++] = u->serial; /* a write that lost does not stop it */
    assert_true(upkeep_advance(u, &rig.error) == DSDN_E_AGAIN && u->phase == UPKEEP_SURVEY);
    const uint64_t work = s->space->upkeep_work;
    assert_int_equal(upkeep_await_settlement(u, "it", NULL), DSDN_E_AGAIN);
    u->hurried = true;
    assert_int_equal(upkeep_await_settlement(u, "it", NULL), DSDN_E_IO);
    assert_int_equal(s->space->upkeep_work, work + 1);
    upkeep_free(u);
}

static void name_span(struct bucket *b, const char *key, struct bucket_span span)
{
    const struct bucket_extent x = {.size = span.len, .span_cnt = 1, .spans = &span};
    store(b,
          (struct bucket_entry){.key = bucket_key_of(key), .size = span.len, .extent_cnt = 1, .extents = &x});
}

static struct side *start_public(void)
{
    struct side *s = &rig.sides[0];
    RIG_OK(side_try_start(s));
    RIG_OK(space_create(s->space, &(struct bucket_settings){.name = "test", .copies = 3, .keep_ms = DAY},
                        &s->bucket, NULL, &rig.error));
    return s;
}

static void shared_spans_with_the_same_start_keep_their_lengths(void **state)
{
    (void)state;
    static const char *const keys[] = {"a", "b", "c", "d", "e", "f"}, *const texts[] = {"te", "t", "tex"};
    struct side *s = start_public();
    struct upkeep_report report;
    const uint64_t pack = commit(s, "text");
    rig_delete(s->bucket, "text");
    for (int i = 0; i < 6; i++)
        name_span(s->bucket, keys[i], (struct bucket_span){pack, 0, (uint32_t)strlen(texts[i % 3])});
    assert_int_equal(upkeep(s, UPKEEP_PURGE, &report), DSDN_OK);
    assert_int_equal(report.moved_bytes, 6);
    for (int i = 0; i < 6; i++) rig_expect(s->bucket, keys[i], texts[i % 3]);
}

static void compaction_leaves_half_of_the_memory_and_limits_the_backlog(void **state)
{
    (void)state;
    static const struct {
        uint64_t memory, spooled, unstored;
        bool moves;
    } cases[] = {{48 << 20, 0, 17 << 20, false},
                 {0, 0, 256 << 20, false},
                 {0, (UINT64_C(4) << 30) + 1, 17 << 20, false},
                 {(48 << 20) - 1, UINT64_C(4) << 30, (256 << 20) - 1, true}};
    rig.sides[0].options.spool_max = UINT64_C(8) << 30;
    struct side *s = side_start(0);
    struct upkeep_report report = {0};
    commit(s, "a");
    struct bucket_survey *v = survey(s);
    struct compaction *c = compaction_new(v, UPKEEP_PURGE, &report);
    struct packs_status *packs = &s->space->packs->status;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        s->space->pending_memory = cases[i].memory;
        packs->spool_bytes = cases[i].spooled;
        packs->unstored_bytes = cases[i].unstored;
        assert_int_equal(compaction_step(c, &rig.error), DSDN_E_AGAIN);
        assert_int_equal(report.moved_bytes != 0, cases[i].moves);
    }
    compaction_free(c);
    bucket_survey_free(v);
}

static void a_missing_commit_ends_the_history(void **state)
{
    (void)state;
    uint8_t key[HISTORY_KEY_LEN] = {BUCKET_INTERNAL, BUCKET_HISTORY};
    const struct bucket_entry gone = {.key = {key, sizeof key}, .kind = BUCKET_DELETED};
    struct side *s = side_start(0);
    for (int i = 0; i < 2; i++) commit(s, "a");
    dsdn_store64_be(key + 2, s->bucket->moved_ms);
    dsdn_store64_be(key + 10, 2);
    commit(s, "a");
    RIG_OK(bucket_write(s->bucket, &(struct bucket_change){.entry = &gone}, 1, 0, NULL, &rig.error));
    side_flush(s);
    RIG_OK(bucket_history_read(s->bucket, &history, &rig.error));
    assert_true(history.commit_cnt == 2 && history.commits[0].generation == 3);
    bucket_history_free(&history);
}

static void a_snapshot_is_not_changed_while_the_index_cannot_be_read(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    rig_put(s->bucket, "a", "1");
    side_flush(s);
    fail_named("bucket_read", DSDN_E_IO);
    assert_int_equal(bucket_snapshot_create(s->bucket, "s", NULL, &rig.error), DSDN_E_IO);
    assert_true(call_failed() && !s->bucket->unpublished);
}

static void a_bucket_without_a_commit_has_an_empty_survey(void **state)
{
    (void)state;
    struct bucket_survey *v = survey(side_start(0));
    assert_true(!survey_pack(v, 1) && !v->generation && !v->missing.cnt);
    bucket_survey_free(v);
}

static void a_long_history_is_surveyed_in_steps(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    struct bucket_survey *late;
    commit(s, "a");
    struct bucket_survey *early = survey(s);
    for (int i = 0; i < 70; i++) commit(s, "a");
    assert_int_equal(survey_catch_up(early, &rig.error), DSDN_E_AGAIN);
    RIG_OK(survey_catch_up(early, &rig.error));
    RIG_OK(survey_new(s->bucket, (struct survey_scope){0}, &late, &rig.error));
    assert_int_equal(survey_step(late, &rig.error), DSDN_E_AGAIN);
    RIG_OK(survey_step(late, &rig.error));
    assert_true(early->generation == 71 && late->pack_cnt == 71);
    for (size_t i = 0; i < late->pack_cnt; i++) assert_true(late->packs[i].marks & MARK_KEPT);
    bucket_survey_free(early);
    bucket_survey_free(late);
}

static void a_write_to_another_bucket_keeps_no_pack(void **state)
{
    (void)state;
    struct side *s = start_public();
    struct bucket *other;
    struct remote_change change;
    RIG_OK(space_create(s->space, &(struct bucket_settings){.name = "other", .copies = 1}, &other, NULL,
                        &rig.error));
    commit(s, "a");
    declare_unused(s->bucket, 1);
    s->space->rounds.current = advance_to_deletion(s->bucket, UPKEEP_COMPACT);
    for (int own = 0; own < 2; own++) {
        name_span(own ? s->bucket : other, "b", (struct bucket_span){1, 0, 1});
        assert_int_equal(upkeep_propose(s->space->rounds.current, &change, 1), !own);
    }
    bucket_release(other);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(a_purge_that_meets_a_failure_loses_nothing),
        RIG_TEST(a_survey_fails_or_waits_with_each_of_its_reads),
        RIG_TEST(a_survey_catches_up_with_every_later_commit),
        RIG_TEST(a_survey_compares_the_history_with_the_commits),
        RIG_TEST(an_unsettled_change_of_what_is_kept_is_not_covered),
        RIG_TEST(a_malformed_snapshot_fails_the_history),
        RIG_TEST(a_key_that_resembles_an_upload_does_not_expire),
        RIG_TEST(a_rewrite_moves_long_spans_through_half_of_the_spool),
        RIG_TEST(deletions_are_proposed_in_portions_and_surveyed_again_after_a_rollback),
        RIG_TEST(a_report_keeps_the_deletions_that_a_rollback_has_left),
        RIG_TEST(a_purge_waits_for_unnamed_packs_and_a_hurried_round_not_for_settlement),
        RIG_TEST(shared_spans_with_the_same_start_keep_their_lengths),
        RIG_TEST(compaction_leaves_half_of_the_memory_and_limits_the_backlog),
        RIG_TEST(a_missing_commit_ends_the_history),
        RIG_TEST(a_snapshot_is_not_changed_while_the_index_cannot_be_read),
        RIG_TEST(a_bucket_without_a_commit_has_an_empty_survey),
        RIG_TEST(a_long_history_is_surveyed_in_steps),
        RIG_TEST(a_write_to_another_bucket_keeps_no_pack)};
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
