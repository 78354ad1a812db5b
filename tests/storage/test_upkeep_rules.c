/* The rules of upkeep and history, on both sides of each limit: what is counted, deleted and rewritten, and when rounds run. */
#include "tests/support/space_rig.h"

#include "products/storage/buckets/history.h"
#include "products/storage/buckets/packs_volumes.h"
#include "products/storage/buckets/upkeep.h"

#include <inttypes.h>

enum { MINUTE = 60000, HOUR = 60 * MINUTE, DAY = 24 * HOUR, MIB = 1 << 20 };

/* One batch, after so long. */
static void pass(uint64_t ms)
{
    const uint64_t usual = rig.net->turn_ms;
    rig.net->turn_ms = ms;
    rig_turn();
    rig.net->turn_ms = usual;
}

/* A public bucket, whose objects take exactly their size. */
static struct side *start_public(uint64_t keep_ms)
{
    struct side *s = &rig.sides[0];
    RIG_OK(side_try_start(s));
    RIG_OK(space_create(s->space, &(struct bucket_settings){.name = "test", .copies = 3, .keep_ms = keep_ms}, &s->bucket, NULL, &rig.error));
    return s;
}

static void commit(struct side *s, const char *key, const char *text)
{
    rig_put(s->bucket, key, text);
    side_flush(s);
}

static void put_zeros(struct side *s, const char *key, size_t len)
{
    static const uint8_t zeros[MIB];
    RIG_OK(rig_try_put(s->bucket, key, (struct dsdn_view){zeros, len}, (struct bucket_change){0}, 0, NULL));
}

static void end_pack(struct side *s)
{
    packs_new_container(bucket_packs(s->bucket), bucket_id(s->bucket));
}

static struct fake_row *row_of(struct side *s, const char *key)
{
    struct bucket_entry *e;
    RIG_OK(bucket_get(s->bucket, bucket_key_of(key), &e, &rig.error));
    struct fake_row *row = fake_find(rig.net, FAKE_PACK, bucket_id(s->bucket), e->extents[0].spans[0].pack);
    free(e);
    assert_non_null(row);
    return row;
}

static struct space_status status_of(const struct side *s)
{
    struct space_status status;
    space_status(s->space, s->bucket, &status);
    return status;
}

static int try_upkeep(struct side *s, const char *name, enum upkeep_mode mode, struct upkeep_report *report)
{
    int rc;
    RIG_AWAIT(rc, space_upkeep(s->space, name, mode, report, &rig.error));
    return rc;
}

static struct upkeep_report upkeep(struct side *s, enum upkeep_mode mode)
{
    struct upkeep_report report;
    RIG_OK(try_upkeep(s, "test", mode, &report));
    return report;
}

static struct bucket_usage survey(struct side *s)
{
    struct bucket_survey *v = NULL;
    struct bucket_usage usage;
    RIG_OK(bucket_survey_run(s->bucket, &v, &usage, &rig.error));
    bucket_survey_free(v);
    return usage;
}

static void expect_refusal(int rc, int code, const char *reason)
{
    assert_int_equal(rc, code);
    if (!strstr(rig.error.message, reason)) fail_msg("'%s' lacks '%s'", rig.error.message, reason);
}

/* Stores a pack of 1,000 bytes that no commit names, and returns when it was declared. */
static uint64_t abandon_a_pack(struct side *s)
{
    static const uint8_t zeros[1000];
    struct bucket_span span;
    RIG_OK(packs_append(bucket_packs(s->bucket), bucket_id(s->bucket), NULL, (struct dsdn_view){zeros, sizeof zeros}, PACKS_LAST, &span, &rig.error));
    packs_keep_loose(bucket_packs(s->bucket), bucket_id(s->bucket), span.pack);
    rig_turns(3);
    return fake_find(rig.net, FAKE_PACK, bucket_id(s->bucket), span.pack)->pack.declared_ms;
}

/* ---- history ---- */

static void names_of_snapshots_cannot_be_taken_for_times(void **state)
{
    static const char *const valid[] = {"a", "Z9", "v1.2_rc-3"}, *const invalid[] = {"", "1a", ".a", "-a", "_a", "a b", "a/b", "a:b", "a\xc3\xa4"};
    char longest[BUCKET_SNAPSHOT_NAME_MAX + 2] = {0};
    struct side *s = side_start(0);
    (void)state;
    for (size_t i = 0; i < sizeof valid / sizeof *valid; i++) assert_int_equal(bucket_snapshot_name_check(valid[i], NULL), DSDN_OK);
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) assert_int_equal(bucket_snapshot_name_check(invalid[i], NULL), DSDN_E_USAGE);
    memset(longest, 'a', BUCKET_SNAPSHOT_NAME_MAX);
    RIG_OK(bucket_snapshot_create(s->bucket, longest, NULL, &rig.error));
    side_flush(s);
    assert_int_equal(survey(s).snapshots, 1);
    longest[BUCKET_SNAPSHOT_NAME_MAX] = 'a';
    assert_int_equal(bucket_snapshot_create(s->bucket, longest, NULL, NULL), DSDN_E_USAGE);
}

static void the_history_lists_commits_by_age_and_snapshots_by_name(void **state)
{
    struct side *s = start_public(DAY);
    struct space_status heads[3];
    struct bucket_history h = {0};
    const struct bucket_past *past;
    (void)state;
    commit(s, "key", "value");
    heads[0] = status_of(s);
    const uint64_t taken_ms = rig.net->time_ms;
    for (int i = 1; i < 3; i++) {
        RIG_OK(bucket_snapshot_create(s->bucket, i == 1 ? "zebra" : "apple", NULL, &rig.error));
        side_flush(s);
        heads[i] = status_of(s);
    }
    RIG_OK(bucket_history_read(s->bucket, &h, &rig.error));
    assert_int_equal(h.commit_cnt, 3);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(h.commits[i].generation, i + 1);
        assert_int_equal(h.commits[i].time_ms, heads[i].moved_ms);
        assert_int_equal(h.commits[i].keep_ms, DAY);
        assert_memory_equal(h.commits[i].root, heads[i].root, 32);
    }
    assert_int_equal(h.snapshot_cnt, 2);
    assert_string_equal(h.snapshots[0].name, "apple");
    RIG_OK(bucket_history_named(&h, "zebra", &past, &rig.error));
    assert_int_equal(past->generation, 1);
    assert_int_equal(past->time_ms, taken_ms);
    assert_memory_equal(past->root, heads[0].root, 32);
    expect_refusal(bucket_history_named(&h, "zeb", &past, &rig.error), DSDN_E_NOT_FOUND, "no snapshot named zeb");
    bucket_history_free(&h);
}

static void a_commit_is_kept_for_exactly_its_time_after_it_was_replaced(void **state)
{
    struct side *s = start_public(HOUR);
    (void)state;
    commit(s, "key", "old");
    commit(s, "key", "new");
    pass(HOUR - 1);
    assert_int_equal(survey(s).commits, 2);
    pass(1);
    assert_int_equal(survey(s).commits, 1);
}

static void only_a_published_head_has_a_history(void **state)
{
    struct side *s = start_public(DAY);
    struct bucket_history h = {0};
    const struct bucket_past *past;
    struct bucket *old;
    (void)state;
    RIG_OK(bucket_history_read(s->bucket, &h, &rig.error));
    expect_refusal(bucket_history_at(&h, &(struct bucket_moment){.time_ms = UINT64_MAX}, &past, &rig.error), DSDN_E_NOT_FOUND, "not in the log yet");
    bucket_history_free(&h);
    side_flush(s);
    RIG_OK(space_visit(s->space, bucket_id(s->bucket), status_of(s).root, &old, &rig.error));
    expect_refusal(bucket_history_read(old, &h, &rig.error), DSDN_E_USAGE, "only the head");
    bucket_history_free(&h);
    bucket_release(old);
}

static int cannot_tell(void *self, const uint8_t root[32], bool *later, struct dsdn_error *error)
{
    (void)self, (void)root;
    *later = true;
    return dsdn_fail(error, DSDN_E_IO, "the log cannot be read");
}

/* The time that a refusal names is rounded up, so that asking for it succeeds. */
static void a_moment_before_the_history_is_refused_with_its_beginning(void **state)
{
    struct bucket_past first = {.generation = 2, .time_ms = 5001};
    const struct bucket_history h = {.commits = &first, .commit_cnt = 1, .created_ms = 2000};
    const struct bucket_past *past;
    (void)state;
    expect_refusal(bucket_history_at(&h, &(struct bucket_moment){.time_ms = 1999}, &past, &rig.error), DSDN_E_NOT_FOUND, "did not exist");
    expect_refusal(bucket_history_at(&h, &(struct bucket_moment){.time_ms = 2000}, &past, &rig.error), DSDN_E_INCOMPLETE, "1970-01-01T00:00:06Z");
    first = (struct bucket_past){.generation = 1, .time_ms = 5000};
    expect_refusal(bucket_history_at(&h, &(struct bucket_moment){.time_ms = 4999}, &past, &rig.error), DSDN_E_NOT_FOUND, "1970-01-01T00:00:05Z");
    assert_int_equal(bucket_history_at(&h, &(struct bucket_moment){5000, cannot_tell, NULL}, &past, NULL), DSDN_E_IO);
    assert_int_equal(bucket_history_at(&h, &(struct bucket_moment){5001, cannot_tell, NULL}, &past, NULL), DSDN_OK);
}

/* ---- surveys ---- */

static void each_pack_counts_in_the_first_share_that_needs_it(void **state)
{
    struct side *s = start_public(DAY);
    uint64_t bytes;
    (void)state;
    put_zeros(s, "key", 100000);
    end_pack(s);
    RIG_OK(bucket_snapshot_create(s->bucket, "first", NULL, &rig.error));
    side_flush(s);
    put_zeros(s, "key", 200000);
    end_pack(s);
    side_flush(s);
    put_zeros(s, "key", 400000);
    end_pack(s);
    rig_put(s->bucket, "\xff" "cors", "internal");
    side_flush(s);
    abandon_a_pack(s);

    const struct bucket_usage u = survey(s);
    assert_int_equal(u.generation, 4);
    assert_memory_equal(u.root, status_of(s).root, 32);
    assert_int_equal(u.objects, 1);
    assert_int_equal(u.object_bytes, 400000);
    assert_in_range(u.live_bytes, 400100, u.head.bytes);
    assert_in_range(u.head.bytes, 400000, 410000);
    assert_in_range(u.snapshot.bytes, 100000, 110000);
    assert_in_range(u.history.bytes, 200000, 210000);
    assert_int_equal(u.unused.bytes, 1000);
    assert_int_equal(u.unused.rent_per_day, 3);
    assert_int_equal(u.head.packs + u.snapshot.packs + u.history.packs + u.unused.packs, fake_pack_cnt(rig.net, NULL, &bytes));
    assert_int_equal(u.head.bytes + u.snapshot.bytes + u.history.bytes + u.unused.bytes, bytes);
}

static void a_needed_pack_is_weak_short_or_deleted(void **state)
{
    struct side *s = start_public(DAY);
    (void)state;
    put_zeros(s, "key", 2000);
    end_pack(s);
    side_flush(s);
    rig.net->live_max = 2;
    abandon_a_pack(s);
    assert_int_equal(survey(s).weak, 2); /* the abandoned one does not count */
    rig.net->live_max = 0;
    rig_turn();
    struct remote_pack *pack = &row_of(s, "key")->pack;
    pack->live = 2;
    assert_int_equal(survey(s).first_weak, pack->id);
    assert_int_equal(survey(s).missing, 0);
    pack->size--;
    assert_int_equal(survey(s).first_missing, pack->id);
    pack->size++;
    pack->deleted = true;
    assert_int_equal(survey(s).missing, 1);
    assert_int_equal(survey(s).head.packs, 1);
}

/* ---- deleting ---- */

static void an_unnamed_pack_is_spared_for_a_day(void **state)
{
    struct side *s = start_public(DAY);
    (void)state;
    commit(s, "key", "value");
    const uint64_t declared_ms = abandon_a_pack(s);
    pass(declared_ms + DAY - 1 - rig.net->time_ms);
    rig.net->turn_ms = 0;
    struct upkeep_report report = upkeep(s, UPKEEP_COMPACT);
    assert_true(report.spared_packs == 1 && report.spared_bytes == 1000 && !report.deleted_packs);
    pass(1);
    report = upkeep(s, UPKEEP_COMPACT);
    assert_true(report.deleted_packs == 1 && report.deleted_bytes == 1000 && !report.spared_packs);
    assert_true(s->writer->changes[0].keep_container); /* the next pack goes there */
    assert_int_equal(status_of(s).packs.cache_bytes, row_of(s, "key")->pack.size);
}

static void a_sweep_deletes_what_the_purge_of_another_machine_had_to_leave(void **state)
{
    struct side *s = start_public(DAY);
    (void)state;
    commit(s, "key", "value");
    abandon_a_pack(s);
    assert_int_equal(upkeep(side_start(1), UPKEEP_PURGE).spared_bytes, 1000);
    const uint64_t moves = rig.net->count.moves;
    assert_int_equal(upkeep(s, UPKEEP_SWEEP).deleted_bytes, 1000);
    assert_int_equal(rig.net->count.moves, moves);
}

static void a_purge_ends_when_the_nodes_have_removed_the_packs(void **state)
{
    struct side *s = start_public(DAY);
    struct upkeep_report report;
    (void)state;
    commit(s, "key", "value");
    abandon_a_pack(s);
    rig.net->nodes_away = true;
    for (int i = 0; i < 5; i++, rig_turn()) assert_int_equal(space_upkeep(s->space, "test", UPKEEP_SWEEP, &report, &rig.error), DSDN_E_AGAIN);
    assert_non_null(strstr(rig.error.message, "waiting for 3 nodes to remove pack"));
    rig.net->nodes_away = false;
    assert_int_equal(upkeep(s, UPKEEP_SWEEP).deleted_packs, 1);
}

static void a_deletion_that_is_rolled_back_is_made_again(void **state)
{
    struct side *s = start_public(DAY);
    struct upkeep_report report;
    (void)state;
    commit(s, "key", "value");
    abandon_a_pack(s);
    rig.net->settle_lag = 2;
    rig.net->nodes_away = true;
    for (int i = 0; i < 10 && !rig.net->count.deletes; i++, rig_turn()) (void)space_upkeep(s->space, "test", UPKEEP_SWEEP, &report, NULL);
    expect_refusal(space_upkeep(s->space, "test", UPKEEP_SWEEP, &report, &rig.error), DSDN_E_AGAIN, "until the deletion is settled");
    assert_int_equal(fake_rollback(rig.net, 1), 1);
    rig.net->nodes_away = false;
    report = upkeep(s, UPKEEP_SWEEP);
    assert_int_equal(fake_pack_cnt(rig.net, NULL, NULL), 1);
    assert_int_equal(report.deleted_packs, 1);
    assert_int_equal(report.deleted_bytes, 1000);
}

static void a_shorter_retention_deletes_nothing_until_it_is_settled(void **state)
{
    struct side *s = start_public(30 * (uint64_t)DAY);
    struct upkeep_report report;
    (void)state;
    commit(s, "key", "first");
    commit(s, "key", "second");
    commit(s, "key", "third");
    pass(2 * DAY);
    rig.net->settle_lag = 20;
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_KEEP, &(struct bucket_settings){.keep_ms = HOUR}, NULL, &rig.error));
    side_flush(s);
    for (int i = 0; i < 10; i++, rig_turn()) (void)space_upkeep(s->space, "test", UPKEEP_COMPACT, &report, &rig.error);
    assert_non_null(strstr(rig.error.message, "until the latest commit is settled"));
    assert_int_equal(rig.net->count.deletes, 0);
    assert_int_equal(upkeep(s, UPKEEP_COMPACT).deleted_packs, 2);
}

static void a_purge_drops_a_history_that_cannot_be_read(void **state)
{
    struct side *s = start_public(DAY);
    struct upkeep_report report;
    (void)state;
    commit(s, "key", "old");
    const struct fake_row *row = row_of(s, "key");
    row->blob->bytes[row->pack.size - 10] ^= 1;
    commit(s, "key", "new");
    s = side_start(1);
    expect_refusal(try_upkeep(s, "test", UPKEEP_COMPACT, &report), DSDN_E_CHECKSUM, "upkeep of bucket test: commit 1");
    assert_int_equal(status_of(s).upkeep.code, DSDN_E_CHECKSUM);
    upkeep(s, UPKEEP_PURGE);
    assert_int_equal(status_of(s).upkeep.code, DSDN_OK);
    assert_int_equal(survey(s).commits, 1);
    rig_expect(s->bucket, "key", "new");
}

static void only_uploads_expire_and_only_after_their_seventh_day(void **state)
{
    struct side *s = start_public(DAY);
    const uint64_t start_ms = rig.net->time_ms;
    char upload[64], other[64];
    (void)state;
    snprintf(upload, sizeof upload, "\xffukname-%012" PRIx64 "%020d", start_ms, 0);
    snprintf(other, sizeof other, "\xffuxname-%012" PRIx64 "%020d", start_ms, 0);
    rig_put(s->bucket, other, "");
    commit(s, upload, "");
    rig.net->turn_ms = 0;
    pass(start_ms + 7 * DAY - rig.net->time_ms);
    assert_int_equal(upkeep(s, UPKEEP_COMPACT).expired_uploads, 0);
    pass(1);
    assert_int_equal(upkeep(s, UPKEEP_COMPACT).expired_uploads, 1);
    assert_int_equal(status_of(s).unpublished_cnt, 0);
    rig_expect(s->bucket, other, "");
}

static void an_expired_registry_upload_is_counted_and_a_part_is_not(void **state)
{
    static const uint8_t parts[][2] = {{0, 0}, {0, 1}, {1, 0}};
    struct side *s = start_public(DAY);
    char key[64];
    (void)state;
    for (int i = 0; i < 3; i++) {
        size_t len = (size_t)snprintf(key, sizeof key, "\xffup%012" PRIx64 "%020d", rig.net->time_ms, i);
        memcpy(key + len, parts[i], 2);
        const struct bucket_entry e = {.key = {(uint8_t *)key, len + 2}, .kind = BUCKET_OBJECT};
        RIG_OK(bucket_write(s->bucket, &(struct bucket_change){.entry = &e}, 1, 0, NULL, &rig.error));
    }
    side_flush(s);
    pass((uint64_t)8 * DAY);
    assert_int_equal(upkeep(s, UPKEEP_COMPACT).expired_uploads, 1);
}

/* ---- rewriting ---- */

static uint64_t fee;

/* A byte costs 1 a day. */
static void price_by_the_byte(void *self, uint32_t size, uint8_t copies, uint64_t *rent_per_day, uint64_t *fees)
{
    (void)self, (void)copies;
    *rent_per_day = size;
    *fees = fee;
}

/* A rewrite is reckoned with 32 KiB for its commit, and with two fees. */
static void a_pack_is_rewritten_if_it_is_mostly_dead_and_that_pays_in_30_days(void **state)
{
    enum { HALF = MIB / 2, SAVED = 30 * (MIB - 1000 - 32768), MARGIN = 100000 };
    static const struct {
        uint32_t alive, dead;
        uint64_t keep_ms, fee;
        bool snapshot, rewritten;
    } cases[] = {
        {HALF, HALF, 0, 0, false, false},
        {HALF - 1, HALF + 1, 0, 0, false, true},
        {HALF, HALF - 1, 0, 0, false, false}, /* a small one is merged instead */
        {1000, MIB - 1000, 0, SAVED / 2 - MARGIN, false, true},
        {1000, MIB - 1000, 0, SAVED / 2 + MARGIN, false, false},
        {HALF - 1, HALF + 1, 26 * (uint64_t)DAY, 0, false, true}, /* 30 * (1024 - 544) / 544 is 26.5 days */
        {HALF - 1, HALF + 1, 27 * (uint64_t)DAY, 0, false, false},
        {1000, MIB - 1000, 0, 0, true, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct side *s = start_public(cases[i].keep_ms);
        s->writer->remote.prices = price_by_the_byte;
        fee = cases[i].fee;
        put_zeros(s, "alive", cases[i].alive);
        put_zeros(s, "dead", cases[i].dead);
        end_pack(s);
        rig_delete(s->bucket, "dead");
        if (cases[i].snapshot) RIG_OK(bucket_snapshot_create(s->bucket, "kept", NULL, &rig.error));
        side_flush(s);
        const uint64_t before = row_of(s, "alive")->pack.id;
        assert_int_equal(upkeep(s, UPKEEP_COMPACT).moved_bytes, cases[i].rewritten ? cases[i].alive : 0);
        assert_int_equal(row_of(s, "alive")->pack.id != before, cases[i].rewritten);
        rig_teardown(state);
        rig_setup(state);
    }
}

static void a_purge_moves_only_out_of_packs_with_dead_bytes_and_keeps_versions(void **state)
{
    struct side *s = start_public(DAY);
    struct bucket_entry *before, *after;
    (void)state;
    put_zeros(s, "whole", 5000);
    end_pack(s);
    put_zeros(s, "moved", 3000);
    put_zeros(s, "dead", 1);
    end_pack(s);
    rig_delete(s->bucket, "dead");
    side_flush(s);
    RIG_OK(bucket_get(s->bucket, bucket_key_of("moved"), &before, &rig.error));
    const struct upkeep_report report = upkeep(s, UPKEEP_PURGE);
    assert_int_equal(report.rewritten_packs, 1);
    assert_int_equal(report.moved_bytes, 3000);
    RIG_OK(bucket_get(s->bucket, bucket_key_of("moved"), &after, &rig.error));
    assert_memory_equal(&after->version, &before->version, sizeof after->version);
    assert_int_equal(after->time_ms, before->time_ms);
    free(before);
    free(after);
}

/* ---- rounds ---- */

static void a_round_is_refused_with_its_reason(void **state)
{
    struct side *s = &rig.sides[0], *diskless = &rig.sides[2];
    struct upkeep_report report;
    (void)state;
    s->options.claims = true;
    side_flush(side_start(0));
    expect_refusal(try_upkeep(s, "No", UPKEEP_COMPACT, &report), DSDN_E_USAGE, "bucket name");
    expect_refusal(try_upkeep(s, "none", UPKEEP_COMPACT, &report), DSDN_E_NOT_FOUND, "no bucket named none");
    expect_refusal(try_upkeep(side_start(1), "test", UPKEEP_PURGE, &report), DSDN_E_LOCKED, "host-a");
    diskless->options.dir = NULL;
    expect_refusal(try_upkeep(side_start(2), "test", UPKEEP_COMPACT, &report), DSDN_E_LOCKED, "only open for reading");

    rig.net->log_away = true;
    assert_int_equal(space_upkeep(s->space, "test", UPKEEP_PURGE, &report, NULL), DSDN_E_AGAIN);
    rig_turn();
    expect_refusal(space_upkeep(s->space, "test", UPKEEP_PURGE, &report, &rig.error), DSDN_E_AGAIN, "newest state");
    expect_refusal(space_upkeep(s->space, "test", UPKEEP_COMPACT, &report, &rig.error), DSDN_E_LOCKED, "being compacted or purged");
    expect_refusal(space_upkeep(s->space, "other", UPKEEP_PURGE, &report, &rig.error), DSDN_E_LOCKED, "being compacted or purged");
    space_upkeep_cancel(s->space);
    rig.net->log_away = false;
    upkeep(s, UPKEEP_COMPACT);
}

static void a_caller_that_stays_away_for_ten_minutes_holds_up_nobody(void **state)
{
    struct side *s = start_public(DAY);
    struct upkeep_report report;
    (void)state;
    side_flush(s);
    rig.net->log_away = true;
    assert_int_equal(space_upkeep(s->space, "test", UPKEEP_PURGE, &report, NULL), DSDN_E_AGAIN);
    pass(10 * MINUTE - 1);
    assert_int_equal(space_upkeep(s->space, "test", UPKEEP_COMPACT, &report, NULL), DSDN_E_LOCKED);
    pass(1);
    assert_int_equal(space_upkeep(s->space, "test", UPKEEP_COMPACT, &report, NULL), DSDN_E_AGAIN);
}

static void a_round_that_nobody_waits_for_fails_after_an_hour_without_progress(void **state)
{
    struct side *s = start_public(DAY);
    struct upkeep_report report;
    (void)state;
    side_flush(s);
    rig.net->log_away = true;
    assert_int_equal(space_upkeep(s->space, "test", UPKEEP_PURGE, &report, NULL), DSDN_E_AGAIN);
    pass(HOUR - 1);
    assert_int_equal(status_of(s).upkeep.code, DSDN_OK);
    pass(1);
    assert_int_equal(status_of(s).upkeep.code, DSDN_E_IO);
}

static void a_round_over_all_buckets_adds_up_and_leaves_those_of_gateways(void **state)
{
    static const struct bucket_settings more[] = {{.name = "second", .copies = 1}, {.name = "claimed", .copies = 1}};
    struct side *s = start_public(DAY), view = *s;
    struct upkeep_report report;
    (void)state;
    commit(s, "key", "value");
    abandon_a_pack(s);
    for (int i = 0; i < 2; i++) {
        RIG_OK(space_create(s->space, &more[i], &view.bucket, NULL, &rig.error));
        if (i) RIG_OK(bucket_configure(view.bucket, BUCKET_SET_WRITER, &(struct bucket_settings){.writer = s->options.writer}, NULL, &rig.error));
        side_flush(s);
        abandon_a_pack(&view);
        bucket_release(view.bucket);
    }
    RIG_OK(try_upkeep(s, NULL, UPKEEP_PURGE, &report)); /* it only compacts */
    assert_true(report.spared_packs == 2 && report.spared_bytes == 2000 && !report.deleted_packs);
    pass(DAY);
    RIG_OK(try_upkeep(s, NULL, UPKEEP_COMPACT, &report));
    assert_true(report.deleted_packs == 2 && report.deleted_bytes == 2000 && !report.spared_packs);
}

static bool has_a_round_after(struct side *s, uint64_t ms)
{
    const uint64_t before = status_of(s).upkeep_work;
    pass(ms);
    return status_of(s).upkeep_work != before;
}

static void rounds_come_every_period_and_rarely_for_an_idle_bucket(void **state)
{
    enum { EVERY = 36 * MINUTE };
    struct side *s = &rig.sides[0], *other = &rig.sides[1];
    (void)state;
    s->options.claims = true;
    s->options.upkeep_every_ms = other->options.upkeep_every_ms = EVERY;
    commit(start_public(DAY), "key", "value");
    assert_false(has_a_round_after(s, MINUTE / 2)); /* a start is not slowed down */
    side_start(1);
    assert_true(has_a_round_after(s, MINUTE));
    assert_false(has_a_round_after(s, 28 * EVERY - MINUTE));
    assert_true(has_a_round_after(s, MINUTE));
    commit(s, "key", "new");
    assert_true(has_a_round_after(s, EVERY));
    assert_false(has_a_round_after(s, EVERY - MINUTE));
    assert_true(has_a_round_after(s, MINUTE)); /* a commit is still to expire */
    assert_int_equal(status_of(other).upkeep.code, DSDN_OK);
    assert_int_equal(status_of(other).upkeep_work, 0);
}

/* The pack is already chosen for deletion, and the write is still in the spool when the deletion is due. */
static void a_write_during_a_round_keeps_the_pack_that_it_names(void **state)
{
    struct side *s = start_public(0);
    struct upkeep_report report;
    struct bucket_entry *old;
    (void)state;
    put_zeros(s, "key", 5000);
    end_pack(s);
    side_flush(s);
    RIG_OK(bucket_get(s->bucket, bucket_key_of("key"), &old, &rig.error));
    pass(2 * DAY);
    rig.net->settle_lag = 100;
    rig_delete(s->bucket, "key");
    side_flush(s);
    for (int i = 0; i < 5; i++, rig_turn())
        (void)space_upkeep(s->space, "test", UPKEEP_SWEEP, &report, &rig.error);
    assert_non_null(strstr(rig.error.message, "until the latest commit is settled"));

    RIG_OK(bucket_write(s->bucket, &(struct bucket_change){.entry = old}, 1, 0, NULL, &rig.error));
    free(old);
    rig.net->turn_ms = 0;
    rig.net->settle_lag = 0;
    upkeep(s, UPKEEP_SWEEP);
    assert_int_equal(status_of(s).unpublished_cnt, 1);
    assert_false(row_of(s, "key")->pack.deleted);
}

static void a_pack_is_spared_while_a_transfer_holds_it(void **state)
{
    struct side *s = start_public(0);
    struct bucket_entry *old;
    (void)state;
    put_zeros(s, "key", 5000);
    end_pack(s);
    side_flush(s);
    RIG_OK(bucket_get(s->bucket, bucket_key_of("key"), &old, &rig.error));
    struct packs_hold hold = {.bucket = bucket_id(s->bucket), .extents = old->extents, .extent_cnt = 1};
    packs_hold(bucket_packs(s->bucket), &hold);
    rig_delete(s->bucket, "key");
    assert_int_equal(upkeep(s, UPKEEP_PURGE).spared_bytes, 5000);
    packs_unhold(&hold);
    free(old);
    assert_int_equal(upkeep(s, UPKEEP_SWEEP).deleted_bytes, 5000);
}

static int cannot_pay(void *self, const struct remote_change *changes, uint32_t cnt, struct dsdn_error *error)
{
    (void)self, (void)changes, (void)cnt;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the balance is too low");
}

static void a_deletion_that_cannot_be_paid_ends_the_round(void **state)
{
    struct side *s = start_public(DAY);
    struct upkeep_report report;
    (void)state;
    commit(s, "key", "value");
    abandon_a_pack(s);
    s->writer->remote.submit = cannot_pay;
    expect_refusal(try_upkeep(s, "test", UPKEEP_SWEEP, &report), DSDN_E_INCOMPLETE, "balance");
    s->writer->remote.submit = fake_submit;
    rig_turns(3);
    assert_int_equal(rig.net->count.deletes, 0);
    assert_int_equal(upkeep(s, UPKEEP_SWEEP).deleted_bytes, 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(names_of_snapshots_cannot_be_taken_for_times),
        RIG_TEST(the_history_lists_commits_by_age_and_snapshots_by_name),
        RIG_TEST(a_commit_is_kept_for_exactly_its_time_after_it_was_replaced),
        RIG_TEST(only_a_published_head_has_a_history),
        RIG_TEST(a_moment_before_the_history_is_refused_with_its_beginning),
        RIG_TEST(each_pack_counts_in_the_first_share_that_needs_it),
        RIG_TEST(a_needed_pack_is_weak_short_or_deleted),
        RIG_TEST(an_unnamed_pack_is_spared_for_a_day),
        RIG_TEST(a_sweep_deletes_what_the_purge_of_another_machine_had_to_leave),
        RIG_TEST(a_purge_ends_when_the_nodes_have_removed_the_packs),
        RIG_TEST(a_deletion_that_is_rolled_back_is_made_again),
        RIG_TEST(a_shorter_retention_deletes_nothing_until_it_is_settled),
        RIG_TEST(a_purge_drops_a_history_that_cannot_be_read),
        RIG_TEST(only_uploads_expire_and_only_after_their_seventh_day),
        RIG_TEST(a_pack_is_rewritten_if_it_is_mostly_dead_and_that_pays_in_30_days),
        RIG_TEST(a_purge_moves_only_out_of_packs_with_dead_bytes_and_keeps_versions),
        RIG_TEST(a_round_is_refused_with_its_reason),
        RIG_TEST(a_caller_that_stays_away_for_ten_minutes_holds_up_nobody),
        RIG_TEST(a_round_that_nobody_waits_for_fails_after_an_hour_without_progress),
        RIG_TEST(a_round_over_all_buckets_adds_up_and_leaves_those_of_gateways),
        RIG_TEST(rounds_come_every_period_and_rarely_for_an_idle_bucket),
        RIG_TEST(a_write_during_a_round_keeps_the_pack_that_it_names),
        RIG_TEST(a_pack_is_spared_while_a_transfer_holds_it),
        RIG_TEST(a_deletion_that_cannot_be_paid_ends_the_round),
        RIG_TEST(an_expired_registry_upload_is_counted_and_a_part_is_not),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
