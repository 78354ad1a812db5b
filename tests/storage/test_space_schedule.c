/* link: --wrap=attempt_build --wrap=upkeep_advance --wrap=pending_add */
/* When a space repeats a commit that failed, what shares a transaction, and the order of rounds of upkeep. */
#include "tests/support/space_rig.h"

#include "products/storage/buckets/upkeep_private.h"
#include "tests/support/fail_call.h"
#include "products/storage/buckets/packs_private.h"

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
    for (int i = 0; i < 65; i++) {
        RIG_OK(packs_append(bucket_packs(s->bucket), bucket_id(s->bucket), NULL, bucket_key_of("x"),
                            PACKS_LAST, &span, &rig.error));
        packs_keep_loose(bucket_packs(s->bucket), bucket_id(s->bucket), span.pack);
    }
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

static void the_bucket_that_has_waited_longest_has_the_next_round(void **state)
{
    (void)state;
    struct side *s = start();
    create("one");
    create("six");
    side_flush(s);
    create("new"); /* it has no commit */
    s->writer->held_back = true;
    s->space->options.upkeep_every_ms = MINUTE;
    for (int reversed = 0; reversed < 2; reversed++) {
        memset(&script, 0, sizeof script);
        for (struct bucket *b = s->space->buckets; b; b = b->next)
            b->upkeep_ms = (uint64_t)(reversed ? 256 - *b->settings.name : *b->settings.name);
        for (int i = 0; i < 2; i++) wait_ms(2000);
        assert_string_equal(script.rounds, reversed ? "tso" : "ost");
    }
}

static void a_commit_begins_again_when_a_rollback_changes_the_time_of_its_head(void **state)
{
    (void)state;
    struct side *s = start();
    script.build_code = DSDN_E_AGAIN;
    rig_delete(s->bucket, "key");
    wait_ms(SECOND);
    assert_non_null(s->bucket->attempt);
    fake_find(rig.net, FAKE_HEAD, &s->bucket->id, 0)->head.moved_ms++;
    rig.net->stamp++;
    assert_int_equal(bucket_follow(s->bucket, NULL), DSDN_OK);
    assert_true(!s->bucket->attempt && s->bucket->wanted == space_serial(s->space));
}

static void a_commit_whose_pack_is_gone_is_built_again(void **state)
{
    (void)state;
    struct side *s = start();
    make_a_commit_due(s);
    assert_true(pack_set_add(&s->bucket->attempt->needs, 1));
    side_flush(s);
    assert_true(rig.net->count.declares == 3 && rig.net->count.moves == 2);
}

static void packs_of_a_bucket_that_has_left_the_log_are_discarded(void **state)
{
    (void)state;
    struct side *s = start();
    struct bucket_span span;
    fake_erase(rig.net, fake_find(rig.net, FAKE_HEAD, &s->bucket->id, 0));
    rig.net->stamp++;
    assert_int_equal(bucket_follow(s->bucket, NULL), DSDN_OK);
    RIG_OK(packs_append(s->space->packs, &s->bucket->id, NULL, bucket_key_of("x"), PACKS_LAST, &span,
                        &rig.error));
    rig_turns(2);
    assert_true(!status().packs.spool_bytes && rig.net->count.declares == 1);
}

static int submit_later(void *self, const struct remote_change *changes, uint32_t cnt,
                        struct dsdn_error *error)
{
    (void)self, (void)changes, (void)cnt;
    return dsdn_fail(error, DSDN_E_AGAIN, "not yet");
}

static void a_submission_that_must_wait_is_repeated_after_100_ms(void **state)
{
    (void)state;
    struct side *s = start();
    s->writer->remote.submit = submit_later;
    make_a_commit_due(s);
    s->writer->remote.submit = fake_submit;
    wait_ms(99);
    assert_int_equal(s->writer->change_cnt, 0);
    wait_ms(1);
    assert_int_equal(s->writer->change_cnt, 1);
}

static void a_delay_counts_from_the_oldest_write_or_owed_pack(void **state)
{
    (void)state;
    struct side *s = start();
    rig_delete(s->bucket, "key");
    s->space->time_ms += HOUR;
    assert_int_equal(status().trouble.code, DSDN_OK);
    assert_int_equal(owed_add(s->bucket, 2, 0, NULL) | owed_add(s->bucket, 1, 0, NULL), DSDN_OK);
    assert_int_equal(s->bucket->owed_cnt, 2);
    const struct space_status late = status();
    assert_non_null(strstr(late.trouble.message, "for 60 minutes: pack 0000000000000002 lacks copies"));
}

static void a_commit_merges_when_the_list_of_runs_is_full(void **state)
{
    (void)state;
    struct side *s = start();
    struct bucket_commit *c = &s->bucket->commit;
    rig_put(s->bucket, "a", "1");
    side_flush(s);
    c->runs[0].bytes = (uint64_t)1 << 50;
    for (; c->run_cnt < BUCKET_RUNS_MAX; c->run_cnt++) c->runs[c->run_cnt] = c->runs[0];
    c->runs[BUCKET_RUNS_MAX - 1].bytes = MIB / 2;
    rig_put(s->bucket, "b", "2");
    side_flush(s);
    assert_true(c->run_cnt == BUCKET_RUNS_MAX && c->runs[BUCKET_RUNS_MAX - 1].bytes < 1000);
    rig_expect(s->bucket, "b", "2");
}

static void a_space_passes_its_limits_on_and_has_defaults(void **state)
{
    (void)state;
    rig.sides[1].options.cache_max = 1000;
    rig.sides[1].options.memory_max = 4 << 20;
    const struct space *plain = start()->space, *small = side_start(1)->space;
    assert_true(plain->sizes_spool && plain->options.spool_max <= UINT64_C(12) << 30 && plain->options.commit_every_ms == MINUTE);
    assert_true(plain->packs->options.cache_max == 1 << 30 && plain->packs->options.memory_max == 48 << 20);
    assert_true(small->packs->options.cache_max == 1000 && small->packs->options.memory_max == 3 << 20);
    assert_memory_not_equal(plain->packs->hash_key, small->packs->hash_key, sizeof plain->packs->hash_key);
}

static void a_rescued_key_is_shortened_only_if_it_does_not_fit(void **state)
{
    (void)state;
    struct side *winner = start(), *loser = side_start(1);
    char keys[2][BUCKET_KEY_MAX] = {""}, rescued[2 * BUCKET_KEY_MAX];
    const size_t room = BUCKET_KEY_MAX - strlen(BUCKET_CONFLICTS "0123456789abcdef-1/");
    loser->writer->held_back = true;
    for (size_t i = 0; i < 2; i++) {
        memset(keys[i], 'k', room + i);
        rig_put(winner->bucket, keys[i], "won");
        rig_put(loser->bucket, keys[i], "lost");
    }
    side_flush(winner);
    loser->writer->held_back = false;
    side_flush(loser);
    for (int i = 0; i < 2; i++) {
        (void)snprintf(rescued, sizeof rescued, BUCKET_CONFLICTS "%016llx-%s/%s",
                       (unsigned long long)loser->space->origins[0], i ? "2-0" : "1", keys[0]);
        rescued[BUCKET_KEY_MAX] = 0;
        rig_expect(loser->bucket, rescued, "lost");
    }
}

INSTEAD(bool, pending_add, (struct pending * p, struct change *c))
{
    return !call_fails("pending_add", NULL) && __real_pending_add(p, c);
}

static void a_refused_write_is_neither_visible_nor_in_the_journal(void **state)
{
    (void)state;
    const struct bucket_entry entries[] = {{.key = bucket_key_of("a"), .kind = BUCKET_OBJECT},
                                           {.key = bucket_key_of("b"), .kind = BUCKET_OBJECT}};
    const struct bucket_change changes[] = {{.entry = &entries[0]}, {.entry = &entries[1]}};
    struct side *s = start();
    s->space->pending_memory = SPACE_PENDING_MAX;
    assert_int_equal(bucket_write(s->bucket, changes, 2, 0, NULL, NULL), DSDN_E_AGAIN);
    s->space->pending_memory = 0;
    fail_call(2, DSDN_E_NO_MEMORY);
    assert_int_equal(bucket_write(s->bucket, changes, 2, 0, NULL, NULL), DSDN_E_NO_MEMORY);
    assert_null(s->bucket->pending.first[0]);
    rig_put(s->bucket, "c", "3");
    side_stop(s);
    rig_expect(side_start(0)->bucket, "a", NULL);
}

static void the_result_of_the_newest_forgotten_write_is_unknown(void **state)
{
    (void)state;
    struct side *s = start();
    s->space->lost_forgotten = space_serial(s->space);
    assert_int_equal(space_reached(s->space, s->bucket, s->space->lost_forgotten, BUCKET_LOG, NULL),
                     DSDN_E_IO);
}

static void a_request_for_all_buckets_waits_for_their_heads_and_skips_new_ones(void **state)
{
    (void)state;
    struct upkeep_report report;
    start();
    create("one");
    side_flush(&rig.sides[0]);
    struct side *other = side_start(1);
    other->writer->held_back = true;
    RIG_OK(space_create(other->space, &(struct bucket_settings){.name = "new", .copies = 1}, NULL, NULL,
                        &rig.error));
    assert_int_equal(space_upkeep(other->space, NULL, UPKEEP_COMPACT, &report, &rig.error), DSDN_E_AGAIN);
    assert_null(other->space->rounds.current);
    RIG_OK(space_upkeep(other->space, NULL, UPKEEP_COMPACT, &report, &rig.error));
    assert_true(strlen(script.rounds) == 2 && !strchr(script.rounds, 'n'));
}

static void a_listing_may_begin_at_a_key_that_is_too_long_to_store(void **state)
{
    (void)state;
    static uint8_t key[2 * BUCKET_RAW_KEY_MAX];
    struct side *s = start();
    struct bucket_cursor *c = bucket_cursor_new(s->bucket);
    struct bucket_entry *e;
    rig_put(s->bucket, "a", "1");
    rig_put(s->bucket, "b", "2");
    bucket_cursor_seek(c, (struct dsdn_view){memset(key, 'a', sizeof key), sizeof key});
    RIG_OK(bucket_cursor_next(c, &e, &rig.error));
    assert_int_equal(e->key.bytes[0], 'b');
    free(e);
    bucket_cursor_free(c);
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
        RIG_TEST(the_bucket_that_has_waited_longest_has_the_next_round),
        RIG_TEST(a_commit_begins_again_when_a_rollback_changes_the_time_of_its_head),
        RIG_TEST(a_commit_whose_pack_is_gone_is_built_again),
        RIG_TEST(packs_of_a_bucket_that_has_left_the_log_are_discarded),
        RIG_TEST(a_submission_that_must_wait_is_repeated_after_100_ms),
        RIG_TEST(a_delay_counts_from_the_oldest_write_or_owed_pack),
        RIG_TEST(a_commit_merges_when_the_list_of_runs_is_full),
        RIG_TEST(a_space_passes_its_limits_on_and_has_defaults),
        RIG_TEST(a_rescued_key_is_shortened_only_if_it_does_not_fit),
        RIG_TEST(a_refused_write_is_neither_visible_nor_in_the_journal),
        RIG_TEST(the_result_of_the_newest_forgotten_write_is_unknown),
        RIG_TEST(a_request_for_all_buckets_waits_for_their_heads_and_skips_new_ones),
        RIG_TEST(a_listing_may_begin_at_a_key_that_is_too_long_to_store),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return RIG_RUN_LAYOUTS(tests, 1);
}
